// Writes cluster_histories.txt: random lives of a cluster, with what the control managers of Apache Kafka's controller
// answer and write at each step. Brokers come, go, stop and start anew; leaders propose ISRs; partitions move, are elected
// and deleted. Run with the jars of Apache Kafka on the class path; the output is deterministic.
// Arguments: the first history and the one after the last.
//
//   history N ELR
//   given                        records that the history begins with, or that are not asked for
//   register V REQUEST | heartbeat V REQUEST | alter V REQUEST | elect V REQUEST | move V REQUEST | assign V REQUEST |
//   configure V REQUEST | grow V REQUEST | unregister V REQUEST
//   time MS                      sessions that run out end then
//   balance | rescue             preferred leaders, and leaders for partitions that have none, by themselves
//     answer ...                 the response, or of a heartbeat: caught up, fenced, may stop; or `error CODE`
//     record FRAME               written by that step
import java.lang.reflect.*;
import java.nio.ByteBuffer;
import java.security.Provider;
import java.security.SecureRandomSpi;
import java.security.Security;
import java.util.*;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.apache.kafka.clients.admin.AlterConfigOp.OpType;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.metadata.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.utils.*;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.controller.*;
import org.apache.kafka.metadata.*;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.timeline.SnapshotRegistry;

public class ClusterVectors {
    static final String CLUSTER = "cluster";
    static final int BROKERS = 6;
    static final int CONTROLLER = 100;
    static final short METADATA_VERSION = 30;
    static final StringBuilder out = new StringBuilder();
    static final java.io.PrintStream histories = System.out;
    static {
        System.setOut(System.err);  // where Apache's classes log
    }

    static void line(Object... words) {
        for (int i = 0; i < words.length; i++) out.append(i == 0 ? "" : " ").append(words[i]);
        out.append('\n');
    }

    static String hex(ByteBuffer buffer) {
        byte[] bytes = new byte[buffer.remaining()];
        buffer.get(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    static String hex(ApiMessage message, int version) {
        return hex(MessageUtil.toByteBufferAccessor(message, (short) version).buffer());
    }

    static String hex(ApiMessageAndVersion record) {
        var serde = new MetadataRecordSerde();
        var cache = new ObjectSerializationCache();
        ByteBuffer buffer = ByteBuffer.allocate(serde.recordSize(record, cache));
        serde.write(record, cache, new ByteBufferAccessor(buffer));
        buffer.flip();
        return hex(buffer);
    }

    // Topic ids are made of these bytes, the same in every run.
    public static class ChosenBytes extends SecureRandomSpi {
        static final Random bytes = new Random(7);
        protected void engineSetSeed(byte[] seed) { }
        protected byte[] engineGenerateSeed(int count) { return new byte[count]; }
        protected void engineNextBytes(byte[] into) { bytes.nextBytes(into); }
    }

    static class ChosenProvider extends Provider {
        ChosenProvider() {
            super("Chosen", "1", "");
            putService(new Service(this, "SecureRandom", "Chosen", ChosenBytes.class.getName(), null, null) {
                @Override public Object newInstance(Object parameter) { return new ChosenBytes(); }
            });
        }
    }

    // --- Apache's control managers, most of them closed to other packages ----------------------------------------------

    static Object call(Object object, String name, Object... arguments) {
        for (Method method : object.getClass().getDeclaredMethods()) {
            if (!method.getName().equals(name) || method.getParameterCount() != arguments.length) continue;
            boolean fits = true;
            for (int i = 0; i < arguments.length; i++) {
                Class<?> type = method.getParameterTypes()[i];
                fits &= type.isPrimitive() || arguments[i] == null || type.isInstance(arguments[i]);
            }
            if (!fits) continue;
            method.setAccessible(true);
            try {
                return method.invoke(object, arguments);
            } catch (InvocationTargetException e) {
                if (e.getCause() instanceof RuntimeException thrown) throw thrown;
                throw new IllegalStateException(e);
            } catch (IllegalAccessException e) {
                throw new IllegalStateException(e);
            }
        }
        throw new IllegalStateException(name);
    }

    static Object builderOf(Class<?> type) throws Exception {
        for (Class<?> nested : type.getDeclaredClasses()) {
            if (!nested.getSimpleName().equals("Builder")) continue;
            Constructor<?> constructor = nested.getDeclaredConstructor();
            constructor.setAccessible(true);
            return constructor.newInstance();
        }
        throw new IllegalStateException(type.getName());
    }

    static class Clock implements Time {
        long now = 1_000_000;
        public long milliseconds() { return now; }
        public long nanoseconds() { return now * 1_000_000; }
        public void sleep(long ms) { now += ms; }
        public void waitObject(Object o, Supplier<Boolean> condition, long deadline) { }
    }

    final Random random;
    final boolean elr;
    final Clock clock = new Clock();
    final FeatureControlManager features;
    final ClusterControlManager cluster;
    final ConfigurationControlManager configurations;
    final ReplicationControlManager replication;
    long nextOffset = 0;

    ClusterVectors(int history) throws Exception {
        random = new Random(history);
        elr = history % 4 != 3;
        line("history", history, elr ? 1 : 0);
        var registry = new SnapshotRegistry(new LogContext());
        Object builder = builderOf(FeatureControlManager.class);
        call(builder, "setSnapshotRegistry", registry);
        call(builder, "setQuorumFeatures", new QuorumFeatures(CONTROLLER, QuorumFeatures.defaultSupportedFeatureMap(false), List.of(CONTROLLER)));
        features = (FeatureControlManager) call(builder, "build");

        builder = builderOf(ConfigurationControlManager.class);
        call(builder, "setSnapshotRegistry", registry);
        call(builder, "setKafkaConfigSchema", kafka.server.KafkaRaftServer.configSchema());
        call(builder, "setNodeId", CONTROLLER);
        call(builder, "setFeatureControl", features);
        configurations = (ConfigurationControlManager) call(builder, "build");

        builder = builderOf(ClusterControlManager.class);
        call(builder, "setSnapshotRegistry", registry);
        call(builder, "setTime", clock);
        call(builder, "setClusterId", CLUSTER);
        call(builder, "setFeatureControlManager", features);
        Class<?> handler = Class.forName("org.apache.kafka.controller.ClusterControlManager$BrokerShutdownHandler");
        call(builder, "setBrokerShutdownHandler", Proxy.newProxyInstance(handler.getClassLoader(), new Class<?>[]{handler},
            (proxy, method, arguments) -> call(replication(), "handleBrokerShutdown", arguments)));
        cluster = (ClusterControlManager) call(builder, "build");

        builder = builderOf(ReplicationControlManager.class);
        call(builder, "setSnapshotRegistry", registry);
        call(builder, "setConfigurationControl", configurations);
        call(builder, "setClusterControl", cluster);
        call(builder, "setFeatureControl", features);
        replication = (ReplicationControlManager) call(builder, "build");
        cluster.activate();
        for (int i = 1; i <= BROKERS; i++) brokers.add(new Broker(i));
    }

    Object replication() { return replication; }

    void replay(ApiMessage record) {
        if (record instanceof RegisterBrokerRecord registered) {
            cluster.replay(registered, nextOffset);
        } else if (record instanceof FeatureLevelRecord level) {
            features.replay(level);
        } else if (record instanceof ConfigRecord config) {
            configurations.replay(config);
        } else if (record instanceof UnregisterBrokerRecord) {
            call(cluster, "replay", record);
        } else if (record instanceof BrokerRegistrationChangeRecord change) {
            // Apache forgets how far a broker has read when its registration changes, and lets others wait for it.
            Object heartbeats = call(cluster, "heartbeatManager");
            long seen = offsetOf(heartbeats, change.brokerId());
            cluster.replay(change);
            call(heartbeats, "touch", change.brokerId(), cluster.registration(change.brokerId()).fenced(), seen);
        } else if (record instanceof RemoveTopicRecord removed) {
            forgetDirectories(removed.topicId());
            call(replication, "replay", record);
        } else {
            call(replication, "replay", record);
            if (record instanceof ClearElrRecord) forgetEligibleLeaders();
        }
    }

    // Apache goes on to look for them under their brokers, and its controller ends when the topic is deleted by then.
    void forgetEligibleLeaders() {
        Object byBroker = call(replication, "brokersToElrs");
        for (String topic : topics) {
            for (int id = 1; id <= BROKERS; id++) {
                boolean eligible = false;
                for (int i = 0; i < partitions(topic); i++) {
                    for (int member : partition(topic, i).elr) eligible |= member == id;
                }
                if (!eligible) call(byBroker, "removeTopicEntryForBroker", topicId(topic), id);
            }
        }
    }

    // The same of a deleted partition without an ISR, when a directory fails that held it.
    void forgetDirectories(Uuid topic) {
        for (int i = 0; ; i++) {
            var partition = (PartitionRegistration) call(replication, "getPartition", topic, i);
            if (partition == null) return;
            if (partition.isr.length == 0) call(replication, "updatePartitionDirectories", topic, i, partition.directories, null);
        }
    }

    static long offsetOf(Object heartbeats, int broker) {
        for (Object state : (Collection<?>) call(heartbeats, "brokers")) {
            if ((Integer) call(state, "id") == broker) return (Long) call(state, "metadataOffset");
        }
        throw new IllegalStateException("broker " + broker);
    }

    // Apache keeps replicas eligible that a reassignment takes away, and elects them when they are back without their log.
    void keepEligibleReplicas(PartitionChangeRecord change) {
        var partition = (PartitionRegistration) call(replication, "getPartition", change.topicId(), change.partitionId());
        List<Integer> before = Replicas.toList(partition.elr);
        List<Integer> replicas = change.replicas() != null ? change.replicas() : Replicas.toList(partition.replicas);
        List<Integer> eligible = change.eligibleLeaderReplicas() != null ? change.eligibleLeaderReplicas() : before;
        List<Integer> held = eligible.stream().filter(replicas::contains).toList();
        if (!held.equals(eligible)) change.setEligibleLeaderReplicas(held.equals(before) ? null : held);
    }

    void write(List<ApiMessageAndVersion> records) {
        for (ApiMessageAndVersion record : records) {
            if (record.message() instanceof PartitionChangeRecord change) keepEligibleReplicas(change);
            line("record", hex(record));
            replay(record.message());
            nextOffset++;
        }
    }

    static List<ApiMessageAndVersion> recordsOf(Object result) {
        return (List<ApiMessageAndVersion>) call(superOf(result), "records");
    }
    static Object responseOf(Object result) { return call(superOf(result), "response"); }
    static Object superOf(Object result) {
        if (result.getClass().getSimpleName().equals("ControllerResult")) return result;
        throw new IllegalStateException(result.getClass().getName());
    }

    // The records come behind the answer, which is `error CODE` when the request was refused as a whole.
    Object ask(String name, int version, ApiMessage request, Supplier<Object> decide, Consumer<Object> answer) {
        clock.now++;
        line(name, version, hex(request, version));
        Object result;
        try {
            result = decide.get();
        } catch (org.apache.kafka.common.errors.ApiException e) {
            line("answer error", Errors.forException(e).code());
            return null;
        }
        answer.accept(responseOf(result));
        write(recordsOf(result));
        return responseOf(result);
    }

    static Consumer<Object> message(int version) {
        return response -> line("answer", hex((ApiMessage) response, version));
    }

    static ControllerRequestContext context(ApiKeys key, int version) {
        var header = new RequestHeaderData().setRequestApiKey(key.id).setRequestApiVersion((short) version);
        return new ControllerRequestContext(header, KafkaPrincipal.ANONYMOUS, OptionalLong.empty());
    }

    // --- Brokers -------------------------------------------------------------------------------------------------------

    static class Broker {
        final int id;
        final List<Uuid> directories = new ArrayList<>();
        int life = 0;
        long epoch = -1;
        long seen = -1;
        boolean runs = false;
        boolean stops = false;
        boolean fences = false;
        long stoppedCleanlyAt = -1;
        Broker(int id) { this.id = id; }
    }

    final List<Broker> brokers = new ArrayList<>();
    final List<String> topics = new ArrayList<>();
    int topicsMade = 0;

    boolean chance(int percent) { return random.nextInt(100) < percent; }
    <T> T any(List<T> choices) { return choices.get(random.nextInt(choices.size())); }
    Broker anyRunning() {
        List<Broker> running = brokers.stream().filter(b -> b.runs && b.epoch >= 0).toList();
        return running.isEmpty() ? null : any(running);
    }

    void register(Broker broker) {
        if (!broker.runs || chance(90)) broker.life++;
        if (broker.directories.isEmpty()) {
            for (int i = 0; i < (broker.id % 2 == 0 ? 2 : 1); i++) broker.directories.add(new Uuid(1000 + broker.id, i + 1));
        }
        var request = new BrokerRegistrationRequestData().setBrokerId(broker.id).setClusterId(CLUSTER)
            .setIncarnationId(new Uuid(broker.id, broker.life)).setRack(broker.id % 3 == 0 ? null : "r" + broker.id % 3)
            .setLogDirs(broker.directories).setPreviousBrokerEpoch(chance(5) ? 1 : broker.stoppedCleanlyAt);
        QuorumFeatures.defaultSupportedFeatureMap(false).entrySet().stream().sorted(Map.Entry.comparingByKey()).forEach(f ->
            request.features().add(new BrokerRegistrationRequestData.Feature().setName(f.getKey())
                .setMinSupportedVersion(f.getValue().min()).setMaxSupportedVersion(f.getValue().max())));
        request.listeners().add(new BrokerRegistrationRequestData.Listener().setName("PLAINTEXT").setHost("h").setPort(9092));
        Object reply = ask("register", 4, request, () -> {
            Map<String, Short> levels = new HashMap<>(((FinalizedControllerFeatures) call(features, "finalizedFeatures", Long.MAX_VALUE)).featureMap());
            return call(cluster, "registerBroker", request, nextOffset, new FinalizedControllerFeatures(levels, Long.MAX_VALUE), true);
        }, response -> line("answer", ((BrokerRegistrationReply) response).epoch()));
        if (reply == null) return;
        broker.epoch = ((BrokerRegistrationReply) reply).epoch();
        broker.runs = true;
        broker.stops = false;
        broker.fences = false;
        broker.seen = broker.epoch - 1;
        broker.stoppedCleanlyAt = -1;
    }

    // Apache lets a broker that it allowed to stop wait for the end of its session when it comes again.
    void forgetSession(Broker broker) {
        Object tracker = call(call(cluster, "heartbeatManager"), "tracker");
        try {
            Field times = tracker.getClass().getDeclaredField("contactTimes");
            times.setAccessible(true);
            ((Map<?, ?>) times.get(tracker)).remove(idAndEpoch(broker.id, broker.epoch));
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    void heartbeat(Broker broker) {
        if (chance(90)) broker.seen = nextOffset - 1;
        var request = new BrokerHeartbeatRequestData().setBrokerId(broker.id)
            .setBrokerEpoch(chance(99) ? broker.epoch : broker.epoch - 1).setCurrentMetadataOffset(broker.seen)
            .setWantFence(broker.fences).setWantShutDown(broker.stops);
        if (broker.directories.size() > 1 && chance(1)) {
            request.setOfflineLogDirs(List.of(broker.directories.remove(random.nextInt(2))));
        }
        if (chance(30)) request.setCordonedLogDirs(List.of());
        Object before = call(cluster, "heartbeatManager");
        call(call(before, "tracker"), "updateContactTime", idAndEpoch(request.brokerId(), request.brokerEpoch()), (clock.now + 1) * 1_000_000);
        Object reply = ask("heartbeat", 2, request, () -> {
            call(cluster, "checkBrokerEpoch", request.brokerId(), request.brokerEpoch());
            long registered = cluster.registerBrokerRecordOffset(broker.id).getAsLong();
            return call(replication, "processBrokerHeartbeat", request, registered);
        }, response -> {
            var r = (BrokerHeartbeatReply) response;
            line("answer", r.isCaughtUp() ? 1 : 0, r.isFenced() ? 1 : 0, r.shouldShutDown() ? 1 : 0);
        });
        if (reply == null) return;
        var answer = (BrokerHeartbeatReply) reply;
        if (answer.inControlledShutdown()) call(before, "maybeUpdateControlledShutdownOffset", broker.id, nextOffset - 1);
        if (!answer.shouldShutDown()) return;
        forgetSession(broker);
        broker.runs = false;
        broker.stoppedCleanlyAt = chance(90) ? broker.epoch : -1;
    }

    static Object idAndEpoch(int id, long epoch) {
        try {
            Constructor<?> constructor = Class.forName("org.apache.kafka.controller.BrokerIdAndEpoch").getDeclaredConstructors()[0];
            constructor.setAccessible(true);
            return constructor.newInstance(id, epoch);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    // Apache fences a broker again whose session ends while it is fenced.
    boolean repeatsItself(List<ApiMessageAndVersion> records) {
        return records.size() == 1 && records.get(0).message() instanceof BrokerRegistrationChangeRecord change
            && cluster.registration(change.brokerId()).fenced();
    }

    void pass(int ms) {
        line("time", ms);
        for (int i = 0; i < ms; i++) {
            clock.now++;
            while (true) {
                Object result = call(replication, "maybeFenceOneStaleBroker");
                if (!repeatsItself(recordsOf(result))) write(recordsOf(result));
                if (!(Boolean) responseOf(result)) break;
            }
        }
    }

    // --- Topics --------------------------------------------------------------------------------------------------------

    List<Integer> replicas(int most) {
        List<Integer> ids = new ArrayList<>();
        for (Broker broker : brokers) {
            if (broker.epoch >= 0 && cluster.registration(broker.id) != null) ids.add(broker.id);
        }
        if (chance(2)) ids.add(77);
        Collections.shuffle(ids, random);
        return new ArrayList<>(ids.subList(0, Math.min(ids.size(), 1 + random.nextInt(most))));
    }

    // Apache bounds the minimum ISR of every partition by the number of replicas that partition 0 has. Topics of several
    // partitions have so many that no minimum is bounded.
    static final int MINIMUM_MAX = 3;
    boolean mayHave(String topic, int replicas) { return partitions(topic) == 1 || replicas >= MINIMUM_MAX; }

    // Its ids are Apache's choice, and so the records are given to the reader.
    void create() {
        String name = "t" + topicsMade++;
        var topic = new CreateTopicsRequestData.CreatableTopic().setName(name).setNumPartitions(-1).setReplicationFactor((short) -1);
        int factor = 0;
        for (int i = 0; i < 1 + random.nextInt(3); i++) {
            List<Integer> on = replicas(4);
            if (on.isEmpty()) return;
            if (factor == 0) factor = on.size();
            while (on.size() > factor) on.remove(0);
            if (on.size() < factor || (i > 0 && factor < MINIMUM_MAX)) break;
            topic.assignments().add(new CreateTopicsRequestData.CreatableReplicaAssignment().setPartitionIndex(i).setBrokerIds(on));
        }
        var request = new CreateTopicsRequestData();
        request.topics().add(topic);
        Object result = call(replication, "createTopics", context(ApiKeys.CREATE_TOPICS, 7), request, Set.of(name), false);
        if (recordsOf(result).isEmpty()) return;
        line("given");
        write(recordsOf(result));
        topics.add(name);
    }

    Uuid topicId(String name) { return (Uuid) call(replication, "getTopicId", name); }
    PartitionRegistration partition(String topic, int index) {
        return (PartitionRegistration) call(replication, "getPartition", topicId(topic), index);
    }
    int partitions(String topic) {
        int count = 0;
        while (partition(topic, count) != null) count++;
        return count;
    }

    void alter() {
        String topic = any(topics);
        int index = random.nextInt(partitions(topic));
        PartitionRegistration partition = partition(topic, index);
        Broker caller = brokers.get(Math.max(partition.leader, 1) - 1);
        if (chance(3)) caller = any(brokers);
        if (caller.epoch < 0) return;
        int version = chance(80) ? 3 : 2;
        var proposal = new AlterPartitionRequestData.PartitionData().setPartitionIndex(chance(98) ? index : index + 1)
            .setLeaderEpoch(partition.leaderEpoch + (chance(97) ? 0 : random.nextInt(3) - 1))
            .setPartitionEpoch(partition.partitionEpoch + (chance(97) ? 0 : random.nextInt(3) - 1))
            .setLeaderRecoveryState(chance(95) ? (byte) 0 : (byte) 1);
        List<Integer> isr = new ArrayList<>();
        boolean grows = chance(60);
        for (int id : partition.replicas) {
            boolean in = Arrays.stream(partition.isr).anyMatch(member -> member == id);
            boolean lives = id <= BROKERS && cluster.isActive(id);
            if (id == partition.leader ? chance(99) : grows ? in || (lives ? chance(80) : chance(5)) : in && chance(60)) isr.add(id);
        }
        if (chance(1)) isr.add(1);
        if (version == 2) {
            proposal.setNewIsr(isr);
        } else {
            List<AlterPartitionRequestData.BrokerState> states = new ArrayList<>();
            for (int id : isr) {
                states.add(new AlterPartitionRequestData.BrokerState().setBrokerId(id)
                    .setBrokerEpoch(id > BROKERS || chance(5) ? -1 : brokers.get(id - 1).epoch - (chance(3) ? 1 : 0)));
            }
            proposal.setNewIsrWithEpochs(states);
        }
        var request = new AlterPartitionRequestData().setBrokerId(caller.id).setBrokerEpoch(caller.epoch - (chance(1) ? 1 : 0));
        request.topics().add(new AlterPartitionRequestData.TopicData()
            .setTopicId(chance(99) ? topicId(topic) : new Uuid(5, 5)).setPartitions(List.of(proposal)));
        ask("alter", version, request, () -> call(replication, "alterPartition", context(ApiKeys.ALTER_PARTITION, version), request),
            message(version));
    }

    void elect() {
        var request = new ElectLeadersRequestData().setElectionType((byte) random.nextInt(2))
            .setTopicPartitions(new ElectLeadersRequestData.TopicPartitionsCollection());
        String topic = any(topics);
        request.topicPartitions().add(new ElectLeadersRequestData.TopicPartitions().setTopic(topic)
            .setPartitions(chance(50) ? List.of(0) : List.of(2, 1)));
        // Kafka's codes come with its standard texts, which are compared elsewhere.
        ask("elect", 2, request, () -> call(replication, "electLeaders", request), response -> {
            StringBuilder codes = new StringBuilder();
            ((ElectLeadersResponseData) response).replicaElectionResults().forEach(
                r -> r.partitionResult().forEach(p -> codes.append(' ').append(p.errorCode())));
            line("answer" + codes);
        });
    }

    void move() {
        String topic = any(topics);
        int index = random.nextInt(partitions(topic));
        var partition = new AlterPartitionReassignmentsRequestData.ReassignablePartition().setPartitionIndex(index)
            .setReplicas(chance(25) ? null : replicas(4));
        if (partition.replicas() != null && !mayHave(topic, partition.replicas().size())) return;
        var request = new AlterPartitionReassignmentsRequestData().setAllowReplicationFactorChange(chance(80));
        request.topics().add(new AlterPartitionReassignmentsRequestData.ReassignableTopic().setName(topic).setPartitions(List.of(partition)));
        ask("move", 1, request, () -> call(replication, "alterPartitionReassignments", request), message(1));
    }

    void assign() {
        Broker broker = anyRunning();
        if (broker == null) return;
        String topic = any(topics);
        var request = new AssignReplicasToDirsRequestData().setBrokerId(broker.id).setBrokerEpoch(broker.epoch);
        var partitions = new ArrayList<AssignReplicasToDirsRequestData.PartitionData>();
        for (int i = 0; i < partitions(topic); i++) {
            partitions.add(new AssignReplicasToDirsRequestData.PartitionData().setPartitionIndex(i));
        }
        Uuid directory = chance(95) ? any(broker.directories) : new Uuid(0, 2);
        request.directories().add(new AssignReplicasToDirsRequestData.DirectoryData().setId(directory).setTopics(List.of(
            new AssignReplicasToDirsRequestData.TopicData().setTopicId(topicId(topic)).setPartitions(partitions))));
        ask("assign", 0, request, () -> call(replication, "handleAssignReplicasToDirs", request), message(0));
    }

    void configure() {
        boolean ofTopic = chance(70);
        String name = ofTopic ? any(topics) : "";
        boolean minimum = chance(50);
        String key = minimum ? "min.insync.replicas" : "unclean.leader.election.enable";
        String value = minimum ? String.valueOf(1 + random.nextInt(MINIMUM_MAX)) : String.valueOf(chance(40));
        var type = ofTopic ? ConfigResource.Type.TOPIC : ConfigResource.Type.BROKER;
        var request = new IncrementalAlterConfigsRequestData();
        var resource = new IncrementalAlterConfigsRequestData.AlterConfigsResource().setResourceType(type.id()).setResourceName(name);
        resource.configs().add(new IncrementalAlterConfigsRequestData.AlterableConfig().setName(key).setValue(value));
        request.resources().add(resource);
        ask("configure", 1, request, () -> call(configurations, "incrementalAlterConfigs",
            Map.of(new ConfigResource(type, name), Map.of(key, Map.entry(OpType.SET, value))), false, false), response -> { });
        rescue();
    }

    void grow() {
        String name = any(topics);
        int count = partitions(name);
        if (partition(name, 0).replicas.length < MINIMUM_MAX) return;
        var topic = new CreatePartitionsRequestData.CreatePartitionsTopic().setName(name).setCount(count + 1).setAssignments(
            List.of(new CreatePartitionsRequestData.CreatePartitionsAssignment().setBrokerIds(replicas(4))));
        var request = new CreatePartitionsRequestData();
        request.topics().add(topic);
        ask("grow", 3, request, () -> call(replication, "createPartitions", context(ApiKeys.CREATE_PARTITIONS, 3), List.of(topic)),
            response -> line("answer", ((List<CreatePartitionsResponseData.CreatePartitionsTopicResult>) response).get(0).errorCode()));
    }

    void delete() {
        String name = topics.remove(random.nextInt(topics.size()));
        line("given");
        write(recordsOf(call(replication, "deleteTopics", context(ApiKeys.DELETE_TOPICS, 6), List.of(topicId(name)))));
    }

    void unregister() {
        Broker broker = any(brokers);
        var request = new UnregisterBrokerRequestData().setBrokerId(broker.id);
        if (cluster.registration(broker.id) == null) return;
        ask("unregister", 0, request, () -> call(replication, "unregisterBroker", broker.id), response -> { });
        broker.epoch = -1;
        broker.runs = false;
        broker.stoppedCleanlyAt = -1;
    }

    void byItself(String name, String method) {
        line(name);
        write(recordsOf(call(replication, method)));
    }
    void balance() { byItself("balance", "maybeBalancePartitionLeaders"); }
    void rescue() { byItself("rescue", "maybeElectUncleanLeaders"); }

    // --- A life --------------------------------------------------------------------------------------------------------

    static ApiMessageAndVersion level(String name, int level) {
        return new ApiMessageAndVersion(new FeatureLevelRecord().setName(name).setFeatureLevel((short) level), (short) 0);
    }

    void live(int steps) {
        line("given");
        write(List.of(level("metadata.version", METADATA_VERSION)));
        if (elr) {
            write(List.of(level("eligible.leader.replicas.version", 1), new ApiMessageAndVersion(new ConfigRecord()
                .setResourceType(ConfigResource.Type.BROKER.id()).setResourceName("").setName("min.insync.replicas").setValue("1"), (short) 0)));
        }
        for (Broker broker : brokers.subList(0, 4)) {
            register(broker);
            broker.seen = nextOffset - 1;
            heartbeat(broker);
        }
        create();
        create();
        for (int i = 0; i < steps; i++) step();
    }

    void step() {
        int what = random.nextInt(100);
        Broker broker = any(brokers);
        if (what < 12) {
            if (broker.runs && chance(70)) broker.runs = false;  // it dies, and may come before its session is over
            else if (!broker.runs || chance(10)) register(broker);
        } else if (what < 17) {
            if (broker.runs) broker.stops = true;
        } else if (what < 19) {
            broker.fences = !broker.fences;
        } else if (what < 36) {
            int ms = 500 + random.nextInt(4000);
            pass(ms);
        } else if (what < 40 || topics.isEmpty()) {
            create();
        } else if (what < 66) {
            alter();
        } else if (what < 72) {
            elect();
        } else if (what < 80) {
            move();
        } else if (what < 84) {
            assign();
        } else if (what < 88) {
            configure();
        } else if (what < 91) {
            grow();
        } else if (what < 93) {
            if (topics.size() > 1) delete();
        } else if (what < 94) {
            unregister();
        } else if (what < 97) {
            balance();
        } else {
            rescue();
        }
        for (Broker each : brokers) {
            if (each.runs && each.epoch >= 0 && chance(40)) heartbeat(each);
        }
    }

    public static void main(String[] arguments) throws Exception {
        Security.insertProviderAt(new ChosenProvider(), 1);
        int first = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 0;
        int end = arguments.length > 1 ? Integer.parseInt(arguments[1]) : 30;
        for (int history = first; history < end; history++) {
            ChosenBytes.bytes.setSeed(history);
            new ClusterVectors(history).live(60);
        }
        histories.print(out);
    }
}
