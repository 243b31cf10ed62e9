import java.nio.charset.StandardCharsets;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Copies the feed exactly once, with a checkpoint every two seconds. */
class FlinkApplication extends Application {
  static class RestartReporter extends RichMapFunction<String, String> {
    @Override
    public void open(OpenContext context) {
      if (getRuntimeContext().getTaskInfo().getAttemptNumber() > 0) System.out.println("flink error the job restarted");
    }

    @Override
    public String map(String value) {
      return value;
    }
  }

  @Override
  void run() throws Exception {
    var configuration = new Configuration();
    for (var key : new String[] {"rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host"}) configuration.setString(key, "127.0.0.1");
    configuration.setString("security.delegation.tokens.enabled", "false");
    var environment = StreamExecutionEnvironment.createLocalEnvironment(1, configuration).enableCheckpointing(2000);
    var source = KafkaSource.<String>builder().setProperties(settings("group.id", name, "isolation.level", "read_committed"))
        .setTopics(FEED).setValueOnlyDeserializer(new SimpleStringSchema()).build();
    var serializer = KafkaRecordSerializationSchema.<String>builder().setTopic(name)
        .setKeySerializationSchema((String value) -> value.split(" ", 2)[0].getBytes(StandardCharsets.UTF_8))
        .setValueSerializationSchema(new SimpleStringSchema()).build();
    // Flink's default of an hour exceeds the brokers' transaction.max.timeout.ms.
    var sink = KafkaSink.<String>builder().setKafkaProducerConfig(settings("transaction.timeout.ms", "900000"))
        .setRecordSerializer(serializer).setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE).setTransactionalIdPrefix(name).build();
    environment.fromSource(source, WatermarkStrategy.noWatermarks(), FEED).map(new RestartReporter()).sinkTo(sink);
    environment.execute(name);
  }
}
