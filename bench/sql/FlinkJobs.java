import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.apache.flink.configuration.GlobalConfiguration;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.TableFunction;

// FlinkJobs LABELS: submits one job for each line of the input, which has statements separated by semicolons, and prints its id.
public class FlinkJobs {
  // The lookup join of q13. Flink 2's file connector has no lookup; the one of Flink 1 also read its file into a hash map.
  public static class LabelOf extends TableFunction<String> {
    public String path;
    private transient Map<Long, String> labels;

    @Override
    public void open(FunctionContext context) throws Exception {
      labels = new HashMap<>();
      for (String line : Files.readAllLines(Path.of(path))) labels.put((long) labels.size(), line.split("\"")[5]);
    }

    public void eval(Long id) {
      String label = labels.get(id);
      if (label != null) collect(label);
    }
  }

  public static void main(String[] arguments) throws Exception {
    var labels = new LabelOf();
    labels.path = arguments[0];
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      try {
        var tables = TableEnvironment.create(GlobalConfiguration.loadConfiguration());
        tables.createTemporarySystemFunction("label_of", labels);
        for (String statement : line.split(";"))
          tables.executeSql(statement).getJobClient().ifPresent(job -> System.out.println(job.getJobID()));
      } catch (Exception error) {
        error.printStackTrace();
        System.out.println("failed");
      }
    }
  }
}
