// What Kafka 4.4 changed for consumer groups, share groups, offsets in transactions and compressed records.
// Where a case needs a certain version or epoch, it sends single requests with the client's own classes.
// Usage: CoordinatorCases HOST:PORT, with the settings of both_servers.py.

import java.io.DataInputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.function.Predicate;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.serialization.*;

public class CoordinatorCases {
  static final Set<Errors> RETRIED = EnumSet.of(Errors.COORDINATOR_LOAD_IN_PROGRESS, Errors.COORDINATOR_NOT_AVAILABLE,
      Errors.NOT_COORDINATOR, Errors.CONCURRENT_TRANSACTIONS);
  static String bootstrap;
  static Admin admin;

  interface Case {
    void run(String name) throws Exception;
  }

  public static void main(String[] arguments) {
    bootstrap = arguments[0];
    admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
    Map<String, Case> cases = new LinkedHashMap<>();
    cases.put("transaction", CoordinatorCases::transaction);
    cases.put("txn-errors", CoordinatorCases::transactionErrors);
    cases.put("recreated-topic", CoordinatorCases::recreatedTopic);
    cases.put("delete-groups", CoordinatorCases::deleteGroups);
    cases.put("empty-groups", CoordinatorCases::emptyGroups);
    cases.put("static-members", CoordinatorCases::staticMembers);
    cases.put("revocation", CoordinatorCases::revocation);
    cases.put("migration-disabled", CoordinatorCases::migrationDisabled);
    cases.put("decompressed-size", CoordinatorCases::decompressedSize);
    int status = 0;
    for (var each : cases.entrySet()) {
      try {
        each.getValue().run(each.getKey());
        System.out.println("ok " + each.getKey());
      } catch (Exception | AssertionError problem) {
        System.out.println("FAIL " + each.getKey() + ": " + problem);
        problem.printStackTrace();
        status = 1;
      }
    }
    System.exit(status);
  }

  // A consumer's position is committed with the transaction, and a stale member cannot commit.
  static void transaction(String name) throws Exception {
    createTopic(name, 1, Map.of());
    var partition = new TopicPartition(name, 0);
    Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", name, "group.protocol", "consumer",
        "auto.offset.reset", "earliest", "enable.auto.commit", false);
    try (var producer = producer(Map.of("transactional.id", name));
         var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      producer.initTransactions();
      producer.beginTransaction();
      producer.send(new ProducerRecord<>(name, new byte[1]));
      producer.commitTransaction();
      consumer.subscribe(List.of(name));
      until(() -> consumer.poll(Duration.ofMillis(100)).count(), count -> count > 0);
      for (long offset : new long[] {1, 2}) {
        producer.beginTransaction();
        producer.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(offset)), consumer.groupMetadata());
        if (offset == 1) producer.commitTransaction();
        else producer.abortTransaction();
      }
      equal(1L, consumer.committed(Set.of(partition)).get(partition).offset());
      ConsumerGroupMetadata member = consumer.groupMetadata();
      @SuppressWarnings("removal")
      var stale = new ConsumerGroupMetadata(name, member.generationId() - 1, member.memberId(), Optional.empty());
      producer.beginTransaction();
      try {
        producer.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(3)), stale);
        throw new AssertionError("a stale member has committed");
      } catch (CommitFailedException expected) {
        producer.abortTransaction();
      }
    }
  }

  static void transactionErrors(String name) throws Exception {
    Uuid topic = createTopic(name, 1, Map.of());
    var producer = initProducer(name);
    equal(Errors.UNKNOWN_TOPIC_ID, commit(6, producer, name, Uuid.randomUuid(), 0, "", -1));
    equal(Errors.UNKNOWN_TOPIC_ID, commit(6, producer, name, Uuid.ZERO_UUID, 0, "", -1));
    equal(Errors.UNKNOWN_TOPIC_OR_PARTITION, commit(6, producer, name, topic, 1, "", -1));
    equal(Errors.ILLEGAL_GENERATION, commit(5, producer, name, topic, 0, "m", 1));
    equal(Errors.GROUP_ID_NOT_FOUND, commit(6, producer, name, topic, 0, "m", 1));
    int epoch = beat(joining(name, "m")).memberEpoch();
    for (int wrong : new int[] {epoch - 1, epoch + 1}) {
      equal(Errors.ILLEGAL_GENERATION, commit(5, producer, name, topic, 0, "m", wrong));
      equal(Errors.STALE_MEMBER_EPOCH, commit(6, producer, name, topic, 0, "m", wrong));
    }
    equal(Errors.UNKNOWN_MEMBER_ID, commit(6, producer, name, topic, 0, "other", epoch));
    equal(Errors.NONE, commit(6, producer, name, topic, 0, "m", epoch));
  }

  static void recreatedTopic(String name) throws Exception {
    Uuid old = createTopic(name, 1, Map.of());
    var producer = initProducer(name);
    equal(Errors.NONE, commit(5, producer, name, old, 0, "", -1));
    admin.deleteTopics(List.of(name)).all().get();
    Uuid topic = createTopic(name, 1, Map.of());
    equal(Errors.UNKNOWN_TOPIC_ID, commit(6, producer, name, old, 0, "", -1));
    EndTxnResponseData ended = call(5, new EndTxnRequestData().setTransactionalId(name).setCommitted(true)
        .setProducerId(producer.producerId()).setProducerEpoch(producer.producerEpoch()));
    equal(Errors.NONE, Errors.forCode(ended.errorCode()));
    var fetch = new OffsetFetchRequestData().setRequireStable(true).setGroups(List.of(
        new OffsetFetchRequestData.OffsetFetchRequestGroup().setGroupId(name).setTopics(List.of(
            new OffsetFetchRequestData.OffsetFetchRequestTopics().setTopicId(topic).setPartitionIndexes(List.of(0))))));
    var fetched = until(() -> CoordinatorCases.<OffsetFetchResponseData>call(10, fetch).groups().get(0).topics().get(0).partitions().get(0),
        partition -> partition.errorCode() == 0);
    equal(-1L, fetched.committedOffset());
  }

  static void deleteGroups(String name) throws Exception {
    createTopic(name, 1, Map.of());
    beat(joining(name, "m"));
    equal("NON_EMPTY_GROUP null", delete(name));
    beat(leaving(name, "m", -1));
    equal("NONE null", delete(name));
    equal("GROUP_ID_NOT_FOUND null", delete(name));
    equal("GroupIdNotFoundException", causeOf(admin.deleteConsumerGroups(List.of(name)).all()).getClass().getSimpleName());
  }

  // KAFKA-20442
  static void emptyGroups(String name) throws Exception {
    createTopic(name, 1, Map.of());
    int epoch = beat(joining(name, "m")).memberEpoch();
    beat(leaving(name, "m", -1));
    equal(List.of(epoch + 1, epoch + 1), epochs(name));

    String share = name + "-share";
    for (int step : new int[] {0, -1}) {
      ShareGroupHeartbeatResponseData response = call(1, new ShareGroupHeartbeatRequestData().setGroupId(share).setMemberId("m")
          .setMemberEpoch(step).setSubscribedTopicNames(List.of(name)));
      equal(Errors.NONE, Errors.forCode(response.errorCode()));
    }
    var group = until(() -> admin.describeShareGroups(List.of(share)).all().get().get(share), one -> one.members().isEmpty());
    equal(group.groupEpoch(), group.targetAssignmentEpoch());
  }

  // They return to a full group (KAFKA-20601), and change its assignor once they are the majority (KAFKA-20434).
  static void staticMembers(String name) throws Exception {
    createTopic(name, 3, Map.of());
    for (String instance : List.of("a", "b", "c")) beat(joining(name, instance).setInstanceId(instance).setServerAssignor("uniform"));
    ConsumerGroupHeartbeatResponseData refused = call(1, joining(name, "d").setInstanceId("d"));
    equal(Errors.GROUP_MAX_SIZE_REACHED, Errors.forCode(refused.errorCode()));
    int before = epochs(name).get(0);
    for (String instance : List.of("a", "b", "c")) {
      beat(leaving(name, instance, -2).setInstanceId(instance));
      beat(joining(name, instance + "2").setInstanceId(instance).setServerAssignor("range"));
      int epoch = instance.equals("a") ? before : before + 1;
      equal(List.of(epoch, epoch), epochs(name));
    }
    equal("range", describe(name).partitionAssignor());
  }

  // A partition belongs to its member until the member has revoked it (KAFKA-20431).
  static void revocation(String name) throws Exception {
    createTopic(name, 2, Map.of());
    int epoch = beat(joining(name, "first")).memberEpoch();
    beat(joining(name, "second"));
    var response = beat(new ConsumerGroupHeartbeatRequestData().setGroupId(name).setMemberId("first").setMemberEpoch(epoch));
    equal(1, response.assignment().topicPartitions().get(0).partitions().size());
    for (MemberDescription member : describe(name).members())
      equal(member.consumerId().equals("first") ? 2 : 0, member.assignment().topicPartitions().size());
  }

  // KAFKA-20640
  static void migrationDisabled(String name) throws Exception {
    createTopic(name, 1, Map.of());
    beat(joining(name, "m"));
    Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", name, "group.protocol", "classic");
    try (var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      consumer.subscribe(List.of(name));
      consumer.poll(Duration.ofSeconds(60));
      throw new AssertionError("a classic member has joined");
    } catch (org.apache.kafka.common.errors.InconsistentGroupProtocolException expected) {
      equal(1, describe(name).members().size());
    }
  }

  static void decompressedSize(String name) throws Exception {
    String key = "max.decompressed.message.bytes";
    createTopic(name, 1, Map.of(key, "1007"));  // a value of 1000 bytes and the record's other fields
    for (String codec : List.of("gzip", "snappy", "lz4", "zstd")) {
      try (var producer = producer(Map.of("compression.type", codec))) {
        producer.send(new ProducerRecord<>(name, new byte[1000])).get();
        Throwable cause = causeOf(producer.send(new ProducerRecord<>(name, new byte[1001])));
        equal("InvalidRecordException", cause.getClass().getSimpleName());
      }
    }
    try (var producer = producer(Map.of())) {
      equal(4L, producer.send(new ProducerRecord<>(name, new byte[5000])).get().offset());
    }
    var raise = new AlterConfigOp(new ConfigEntry(key, "5000"), AlterConfigOp.OpType.SET);
    admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, name), List.of(raise))).all().get();
    try (var producer = producer(Map.of("compression.type", "gzip", "enable.idempotence", false))) {
      until(() -> causeOf(producer.send(new ProducerRecord<>(name, new byte[2000]))), Objects::isNull);
    }
  }

  // Returns when the broker leads every partition of the new topic.
  static Uuid createTopic(String name, int partitions, Map<String, String> configs) throws Exception {
    Uuid id = admin.createTopics(List.of(new NewTopic(name, partitions, (short) 1).configs(configs))).topicId(name).get();
    var request = new MetadataRequestData().setAllowAutoTopicCreation(false)
        .setTopics(List.of(new MetadataRequestData.MetadataRequestTopic().setName(name)));
    until(() -> CoordinatorCases.<MetadataResponseData>call(12, request).topics().find(name).topicId(), id::equals);
    for (int index = 0; index < partitions; index++)
      admin.listOffsets(Map.of(new TopicPartition(name, index), OffsetSpec.latest())).all().get();
    return id;
  }

  static KafkaProducer<byte[], byte[]> producer(Map<String, Object> more) {
    Map<String, Object> settings = new HashMap<>(more);
    settings.put("bootstrap.servers", bootstrap);
    return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
  }

  static InitProducerIdResponseData initProducer(String name) throws Exception {
    return call(4, new InitProducerIdRequestData().setTransactionalId(name).setTransactionTimeoutMs(60_000));
  }

  // `name` is the transactional id, the group and the topic.
  static Errors commit(int version, InitProducerIdResponseData producer, String name, Uuid id, int partition, String member, int epoch)
      throws Exception {
    var topic = new TxnOffsetCommitRequestData.TxnOffsetCommitRequestTopic().setName(name).setTopicId(id).setPartitions(List.of(
        new TxnOffsetCommitRequestData.TxnOffsetCommitRequestPartition().setPartitionIndex(partition).setCommittedOffset(5)));
    TxnOffsetCommitResponseData response = call(version, new TxnOffsetCommitRequestData().setTransactionalId(name).setGroupId(name)
        .setProducerId(producer.producerId()).setProducerEpoch(producer.producerEpoch()).setMemberId(member)
        .setGenerationIdOrMemberEpoch(epoch).setTopics(List.of(topic)));
    var result = response.topics().get(0);
    equal(version >= 6 ? id : name, version >= 6 ? result.topicId() : result.name());
    return Errors.forCode(result.partitions().get(0).errorCode());
  }

  static String delete(String group) throws Exception {
    DeleteGroupsResponseData response = call(3, new DeleteGroupsRequestData().setGroupsNames(List.of(group)));
    var result = response.results().find(group);
    return Errors.forCode(result.errorCode()).name() + " " + result.errorMessage();
  }

  static ConsumerGroupHeartbeatRequestData joining(String name, String member) {
    return new ConsumerGroupHeartbeatRequestData().setGroupId(name).setMemberId(member).setRebalanceTimeoutMs(60_000)
        .setSubscribedTopicNames(List.of(name)).setTopicPartitions(List.of());
  }

  static ConsumerGroupHeartbeatRequestData leaving(String name, String member, int epoch) {
    return new ConsumerGroupHeartbeatRequestData().setGroupId(name).setMemberId(member).setMemberEpoch(epoch);
  }

  static ConsumerGroupHeartbeatResponseData beat(ConsumerGroupHeartbeatRequestData request) throws Exception {
    ConsumerGroupHeartbeatResponseData response = call(1, request);
    equal(Errors.NONE, Errors.forCode(response.errorCode()));
    return response;
  }

  static ConsumerGroupDescription describe(String group) throws Exception {
    return admin.describeConsumerGroups(List.of(group)).all().get().get(group);
  }

  static List<Integer> epochs(String group) throws Exception {
    ConsumerGroupDescription described = describe(group);
    return List.of(described.groupEpoch().get(), described.targetAssignmentEpoch().get());
  }

  // Repeats the request while the coordinator is not ready.
  @SuppressWarnings("unchecked")
  static <T extends ApiMessage> T call(int version, ApiMessage request) throws Exception {
    var header = new RequestHeader(ApiKeys.forId(request.apiKey()), (short) version, "cases", 1);
    ByteBuffer bytes = RequestUtils.serialize(header.data(), header.headerVersion(), request, (short) version);
    String[] address = bootstrap.split(":");
    try (var socket = new Socket(address[0], Integer.parseInt(address[1]))) {
      socket.setSoTimeout(60_000);
      var in = new DataInputStream(socket.getInputStream());
      byte[] frame = ByteBuffer.allocate(4 + bytes.remaining()).putInt(bytes.remaining()).put(bytes).array();
      return (T) until(() -> {
        socket.getOutputStream().write(frame);
        return AbstractResponse.parseResponse(ByteBuffer.wrap(in.readNBytes(in.readInt())), header);
      }, response -> Collections.disjoint(response.errorCounts().keySet(), RETRIED)).data();
    }
  }

  // Null if it succeeds.
  static Throwable causeOf(Future<?> future) throws InterruptedException {
    try {
      future.get();
      return null;
    } catch (ExecutionException problem) {
      return problem.getCause();
    }
  }

  static <T> T until(Callable<T> attempt, Predicate<T> holds) throws Exception {
    for (long deadline = System.nanoTime() + 60_000_000_000L;; Thread.sleep(20)) {
      T value = attempt.call();
      if (holds.test(value)) return value;
      if (System.nanoTime() > deadline) throw new AssertionError("still " + value + " after a minute");
    }
  }

  static void equal(Object expected, Object actual) {
    if (!Objects.equals(expected, actual)) throw new AssertionError("expected " + expected + ", got " + actual);
  }
}
