import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.OffsetSpec;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;

/** Each round needs a leader, a group coordinator, the controller and every broker. */
class AdminApplication extends Application {
  private int round;

  @Override
  void run() throws Exception {
    var topic = new ConfigResource(ConfigResource.Type.TOPIC, FEED);
    try (var admin = Admin.create(settings())) {
      while (true) {
        admin.describeCluster().nodes().get();
        admin.describeTopics(List.of(FEED)).allTopicNames().get();
        var partition = new TopicPartition(FEED, round % 3);
        long end = admin.listOffsets(Map.of(partition, OffsetSpec.latest())).partitionResult(partition).get().offset();
        admin.alterConsumerGroupOffsets(name, Map.of(partition, new OffsetAndMetadata(end))).all().get();
        long stored = admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get().get(partition).offset();
        if (stored != end) throw new IllegalStateException("committed " + end + " but read " + stored);
        admin.describeConsumerGroups(List.of(name)).all().get();
        admin.listGroups().all().get();
        var retention = new ConfigEntry("retention.ms", String.valueOf(604_800_000 + round));
        admin.incrementalAlterConfigs(Map.of(topic, List.of(new AlterConfigOp(retention, AlterConfigOp.OpType.SET)))).all().get();
        admin.describeConfigs(List.of(topic)).all().get();
        report("done", round++);
        Thread.sleep(1000);
      }
    }
  }
}
