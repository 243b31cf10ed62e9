// Runs each line of its input as Spark SQL, and prints the rows as one JSON array or the error as one JSON string.
// Arguments: Spark's settings as KEY=VALUE.
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import org.apache.spark.sql.SparkSession;

public class SparkSql {
  public static void main(String[] arguments) throws Exception {
    var builder = SparkSession.builder().master("local[1]");
    for (String argument : arguments) builder.config(argument.split("=", 2)[0], argument.split("=", 2)[1]);
    var spark = builder.getOrCreate();
    spark.sparkContext().setLogLevel("ERROR");
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null; ) {
      String result;
      try {
        result = "[" + String.join(",", spark.sql(line).toJSON().collectAsList()) + "]";
      } catch (Exception error) {
        result = new ObjectMapper().writeValueAsString(error.toString());
      }
      System.out.write((result + "\n").getBytes(StandardCharsets.UTF_8));
      System.out.flush();
    }
    spark.stop();
  }
}
