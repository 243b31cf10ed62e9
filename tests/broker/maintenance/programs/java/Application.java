import java.util.Properties;

/** Runs each named application on a thread; see applications.py. The class of NAME-copier is CopierApplication. */
abstract class Application {
  static final String FEED = "feed";
  /** The probe measures the brokers' share of a pause, so it hardly waits by itself. */
  static final boolean IS_PROBE = Boolean.getBoolean("probe");
  static int openMs;
  private static String servers;
  private static String authority;

  String name;

  abstract void run() throws Exception;

  void report(String event, Object detail) {
    System.out.println(name + " " + event + " " + detail.toString().replace('\n', ' '));
  }

  void reportError(Throwable error) {
    error.printStackTrace();
    while (error.getCause() != null) error = error.getCause();
    report("error", error.getClass().getSimpleName() + ": " + error.getMessage());
  }

  Properties settings(String... pairs) {
    var settings = new Properties();
    settings.put("bootstrap.servers", servers);
    settings.put("security.protocol", "SSL");
    settings.put("ssl.truststore.type", "PEM");
    settings.put("ssl.truststore.location", authority);
    if (IS_PROBE) {
      for (var wait : new String[] {"retry.backoff", "retry.backoff.max", "reconnect.backoff", "reconnect.backoff.max", "fetch.max.wait"})
        settings.put(wait + ".ms", "10");
    }
    for (int at = 0; at < pairs.length; at += 2) settings.put(pairs[at], pairs[at + 1]);
    return settings;
  }

  private void supervise() {
    while (true) {
      try {
        run();
      } catch (Exception error) {
        reportError(error);
      }
      try {
        Thread.sleep(1000);
      } catch (InterruptedException interrupted) {
        return;
      }
    }
  }

  public static void main(String[] arguments) throws Exception {
    servers = arguments[0];
    authority = arguments[1];
    openMs = Integer.parseInt(arguments[2]);
    for (int at = 3; at < arguments.length; at++) {
      String role = arguments[at].substring(arguments[at].lastIndexOf('-') + 1);
      var type = Class.forName(Character.toUpperCase(role.charAt(0)) + role.substring(1) + "Application");
      var application = (Application) type.getDeclaredConstructor().newInstance();
      application.name = arguments[at];
      new Thread(application::supervise, application.name).start();
    }
  }
}
