// Iceberg's Java library, with which Spark and Trino plan and maintain tables. The argument is the catalog's URL.
// Each line of input is a command, a table and arguments, separated by tabs. Each gets one line of output.
import java.io.BufferedReader;
import java.io.File;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import org.apache.hadoop.conf.Configuration;
import org.apache.iceberg.FileMetadata;
import org.apache.iceberg.Table;
import org.apache.iceberg.catalog.TableIdentifier;
import org.apache.iceberg.expressions.Expressions;
import org.apache.iceberg.rest.RESTCatalog;

public class IcebergClient {
  static Object run(Table table, String[] words) throws Exception {
    switch (words[0]) {
      case "plan" -> {  // COLUMN VALUE: for each file that may have the value, its path and its number of delete files
        Object value = words[3].matches("-?\\d+") ? (Object) Long.valueOf(words[3]) : words[3];
        var found = new StringBuilder();
        try (var tasks = table.newScan().filter(Expressions.equal(words[2], value)).planFiles()) {
          for (var task : tasks) found.append(task.file().location() + "," + task.deletes().size() + " ");
        }
        return found;
      }
      case "delete" -> {  // N PATH: adds position deletes to the partition of the row with that n
        try (var tasks = table.newScan().filter(Expressions.equal("n", Long.valueOf(words[2]))).planFiles()) {
          var task = tasks.iterator().next();
          var deletes = FileMetadata.deleteFileBuilder(task.spec()).ofPositionDeletes().withPath("file://" + words[3]);
          deletes.withPartition(task.partition()).withRecordCount(1).withFileSizeInBytes(new File(words[3]).length());
          table.newRowDelta().addDeletes(deletes.build()).commit();
        }
      }
      case "partition" -> table.updateSpec().addField(Expressions.bucket(words[2], 4)).commit();
      case "rewrite" -> table.rewriteManifests().clusterBy(file -> "").commit();
      case "expire" -> table.expireSnapshots().expireOlderThan(Long.MAX_VALUE).commit();
      default -> throw new IllegalArgumentException(words[0]);
    }
    return "";
  }

  public static void main(String[] arguments) throws Exception {
    var hadoop = new Configuration();
    hadoop.set("fs.file.impl", "org.apache.hadoop.fs.RawLocalFileSystem");
    var catalog = new RESTCatalog();
    catalog.setConf(hadoop);
    catalog.initialize("test", Map.of("uri", arguments[0]));
    var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = input.readLine()) != null;) {
      var words = line.split("\t");
      System.out.println("ok " + run(catalog.loadTable(TableIdentifier.parse(words[1])), words));
    }
  }
}
