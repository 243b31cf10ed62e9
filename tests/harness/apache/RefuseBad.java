import java.util.Map;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.errors.DataException;
import org.apache.kafka.connect.transforms.Transformation;

/** A transform that only a Java worker can run. It fails on the value "bad". */
public class RefuseBad<R extends ConnectRecord<R>> implements Transformation<R> {
  public R apply(R record) {
    if ("bad".equals(record.value())) throw new DataException("the value is bad");
    return record;
  }

  public ConfigDef config() {
    return new ConfigDef();
  }

  public void configure(Map<String, ?> settings) {}

  public void close() {}
}
