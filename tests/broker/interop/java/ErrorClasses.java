import org.apache.kafka.common.errors.InvalidMetadataException;
import org.apache.kafka.common.errors.RefreshRetriableException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.protocol.Errors;

/** Prints how the Java client classifies every error code: the content of tests/fixtures/java_error_classes.txt. */
public class ErrorClasses {
  public static void main(String[] arguments) {
    for (Errors error : Errors.values()) System.out.println(error.code() + " " + error.name() + " " + kind(error.exception()));
  }

  private static String kind(Exception exception) {
    if (exception == null) return "None";
    if (exception instanceof InvalidMetadataException) return "InvalidMetadata";
    if (exception instanceof RefreshRetriableException) return "RefreshRetriable";
    return exception instanceof RetriableException ? "Retriable" : "Final";
  }
}
