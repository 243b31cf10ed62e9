// Writes consumer_histories.txt: random histories of consumer groups (KIP-848), with what Apache Kafka's group coordinator
// answers and writes at each step. Members mostly behave, forget things and come back, and some speak the classic
// protocol. Run with the jars of Apache Kafka on the class path; the output is deterministic. Arguments: the first
// history and the one after the last.
//
//   history N
//   topic NAME ID PARTITIONS | untopic ID | image OFFSET     the cluster's topics; `image` publishes them
//   time MS                                                  timers that are due then go off
//   patterns                                                 the worker has resolved what waited
//   describe
//     answer RESPONSE
//   heartbeat VERSION REQUEST | join VERSION REQUEST | sync ... | beat ... | leave ...
//     answer RESPONSE
//   load                                                     the next records come from the log
//   record KEY VALUE                                         written by the step above; `-`: a tombstone
//
// Ids are chosen so that Java's maps yield them in ascending order; assignments are sorted.
import java.lang.reflect.Method;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.metadata.*;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.Sensor;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.security.auth.*;
import org.apache.kafka.common.utils.*;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.coordinator.common.runtime.*;
import org.apache.kafka.coordinator.group.*;
import org.apache.kafka.coordinator.group.generated.*;
import org.apache.kafka.coordinator.group.metrics.GroupCoordinatorMetricsShard;
import org.apache.kafka.coordinator.group.modern.share.ShareGroupConfig;
import org.apache.kafka.image.*;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;
import org.apache.kafka.server.common.ApiMessageAndVersion;
import org.apache.kafka.timeline.SnapshotRegistry;

public class ConsumerGroupVectors {
    static final String GROUP = "g";
    static final StringBuilder out = new StringBuilder();

    static void line(Object... words) {
        for (int i = 0; i < words.length; i++) out.append(i == 0 ? "" : " ").append(words[i]);
        out.append('\n');
    }

    static String hex(byte[] bytes) {
        return bytes == null ? "-" : bytes.length == 0 ? "." : HexFormat.of().formatHex(bytes);
    }

    static String hex(ApiMessage message, short version) {
        ByteBuffer buffer = MessageUtil.toByteBufferAccessor(message, version).buffer();
        byte[] bytes = new byte[buffer.remaining()];
        buffer.get(bytes);
        return hex(bytes);
    }

    static class Clock implements Time {
        long now = 1_000_000;
        public long milliseconds() { return now; }
        public long nanoseconds() { return now * 1_000_000; }
        public void sleep(long ms) { now += ms; }
        public void waitObject(Object o, Supplier<Boolean> condition, long deadline) { }
    }

    record Timer(long deadline, long number, String key, CoordinatorTimer.TimeoutOperation<CoordinatorRecord> operation) { }

    static class Timers implements CoordinatorTimer<CoordinatorRecord> {
        final Clock clock;
        final Map<String, Timer> byKey = new HashMap<>();
        long last = 0;
        Timers(Clock clock) { this.clock = clock; }
        public void schedule(String key, long delay, TimeUnit unit, boolean retry, TimeoutOperation<CoordinatorRecord> operation) {
            byKey.put(key, new Timer(clock.now + delay, ++last, key, operation));
        }
        public void schedule(String key, long delay, TimeUnit unit, boolean retry, long backoff, TimeoutOperation<CoordinatorRecord> operation) {
            schedule(key, delay, unit, retry, operation);
        }
        public void scheduleIfAbsent(String key, long delay, TimeUnit unit, boolean retry, TimeoutOperation<CoordinatorRecord> operation) {
            if (!byKey.containsKey(key)) schedule(key, delay, unit, retry, operation);
        }
        public void cancel(String key) { byKey.remove(key); }
        public boolean isScheduled(String key) { return byKey.containsKey(key); }
        Timer takeDue(long until) {
            Optional<Timer> next = byKey.values().stream().filter(t -> t.deadline <= until)
                .min(Comparator.comparingLong(Timer::deadline).thenComparingLong(Timer::number));
            next.ifPresent(t -> byKey.remove(t.key));
            return next.orElse(null);
        }
    }

    static class Worker implements CoordinatorExecutor<CoordinatorRecord> {
        final Map<String, Supplier<CoordinatorResult<Void, CoordinatorRecord>>> tasks = new LinkedHashMap<>();
        public <R> boolean schedule(String key, TaskRunnable<R> task, TaskOperation<CoordinatorRecord, R> operation) {
            if (tasks.containsKey(key)) return false;
            R result;
            try {
                result = task.run();
            } catch (Throwable e) {
                throw new IllegalStateException(e);
            }
            tasks.put(key, () -> operation.onComplete(result, null));
            return true;
        }
        public boolean isScheduled(String key) { return tasks.containsKey(key); }
        public void cancel(String key) { tasks.remove(key); }
    }

    record Context(short version, String clientId) implements AuthorizableRequestContext {
        public String listenerName() { return "PLAINTEXT"; }
        public SecurityProtocol securityProtocol() { return SecurityProtocol.PLAINTEXT; }
        public KafkaPrincipal principal() { return KafkaPrincipal.ANONYMOUS; }
        public InetAddress clientAddress() {
            try {
                return InetAddress.getByAddress(new byte[]{127, 0, 0, 1});
            } catch (Exception e) {
                throw new IllegalStateException(e);
            }
        }
        public int requestType() { return 0; }
        public int requestVersion() { return version; }
        public int correlationId() { return 0; }
    }

    // Apache's coordinator with everything that it needs around it.
    static class Coordinator {
        final Clock clock = new Clock();
        final Timers timers = new Timers(clock);
        final Worker worker = new Worker();
        final SnapshotRegistry snapshots = new SnapshotRegistry(new LogContext());
        final GroupMetadataManager manager;
        final GroupCoordinatorRecordSerde serde = new GroupCoordinatorRecordSerde();
        MetadataImage image = MetadataImage.EMPTY;
        MetadataDelta delta = new MetadataDelta.Builder().setImage(image).build();
        long offset = 10;
        long written = 0;

        Coordinator() throws Exception {
            GroupCoordinatorConfig config = GroupCoordinatorConfig.fromProps(Map.of());
            ShareGroupConfig share = ShareGroupConfig.fromProps(Map.of());
            Metrics metrics = new Metrics();
            Map<String, Sensor> sensors = new HashMap<>() {
                @Override public Sensor get(Object name) { return metrics.sensor((String) name); }
            };
            Object builder = new GroupMetadataManager.Builder();
            set(builder, "withSnapshotRegistry", snapshots);
            set(builder, "withTime", clock);
            set(builder, "withTimer", timers);
            set(builder, "withExecutor", worker);
            set(builder, "withConfig", config);
            set(builder, "withGroupConfigManager",
                new GroupConfigManager(config, share));
            set(builder, "withGroupCoordinatorMetricsShard",
                new GroupCoordinatorMetricsShard(snapshots, sensors, new TopicPartition("__consumer_offsets", 0)));
            Method build = builder.getClass().getDeclaredMethod("build");
            build.setAccessible(true);
            manager = (GroupMetadataManager) build.invoke(builder);
            snapshots.idempotentCreateSnapshot(0);
        }

        static void set(Object builder, String name, Object value) throws Exception {
            for (Method method : builder.getClass().getDeclaredMethods()) {
                if (!method.getName().equals(name)) continue;
                method.setAccessible(true);
                method.invoke(builder, value);
                return;
            }
            throw new IllegalStateException(name);
        }

        void replay(CoordinatorRecord record) {
            ApiMessage key = record.key();
            ApiMessage value = record.value() == null ? null : record.value().message();
            try {
                for (Method method : GroupMetadataManager.class.getDeclaredMethods()) {
                    if (method.getName().equals("replay") && method.getParameterTypes()[0] == key.getClass()) {
                        method.invoke(manager, key, value);
                    }
                }
            } catch (java.lang.reflect.InvocationTargetException e) {
                throw new IllegalStateException(e.getCause());
            } catch (IllegalAccessException e) {
                throw new IllegalStateException(e);
            }
            snapshots.idempotentCreateSnapshot(++written);
        }

        // Topics and partitions come in the order of Java's maps and sets, which means nothing.
        static void sort(ApiMessage message) {
            if (message instanceof ConsumerGroupTargetAssignmentMemberValue target) {
                target.topicPartitions().forEach(topic -> Collections.sort(topic.partitions()));
                target.topicPartitions().sort(Comparator.comparing(topic -> topic.topicId()));
            } else if (message instanceof ConsumerGroupCurrentMemberAssignmentValue current) {
                for (var topics : List.of(current.assignedPartitions(), current.partitionsPendingRevocation())) {
                    topics.sort(Comparator.comparing(topic -> topic.topicId()));
                    for (var topic : topics) {
                        var epochs = new TreeMap<Integer, Integer>();
                        for (int i = 0; i < topic.partitions().size(); i++)
                            epochs.put(topic.partitions().get(i), topic.assignmentEpochs().get(i));
                        topic.setPartitions(new ArrayList<>(epochs.keySet())).setAssignmentEpochs(new ArrayList<>(epochs.values()));
                    }
                }
            } else if (message instanceof ConsumerGroupDescribeResponseData described) {
                for (var group : described.groups()) {
                    group.members().sort(Comparator.comparing(member -> member.memberId()));
                    for (var member : group.members()) {
                        Collections.sort(member.subscribedTopicNames());
                        for (var assignment : List.of(member.assignment(), member.targetAssignment())) {
                            assignment.topicPartitions().sort(Comparator.comparing(topic -> topic.topicId()));
                            assignment.topicPartitions().forEach(topic -> Collections.sort(topic.partitions()));
                        }
                    }
                }
            } else if (message instanceof GroupMetadataValue classic && !classic.members().isEmpty()) {
                classic.members().sort(Comparator.comparing(member -> member.memberId()));
                classic.setLeader(classic.members().get(0).memberId());
            } else if (message instanceof ConsumerGroupHeartbeatResponseData response && response.assignment() != null) {
                response.assignment().topicPartitions().forEach(topic -> Collections.sort(topic.partitions()));
                response.assignment().topicPartitions().sort(Comparator.comparing(topic -> topic.topicId()));
            }
        }

        static void flush(List<String> run) {
            run.stream().sorted(Comparator.comparing(record -> record.substring(0, record.indexOf(' '))))
                .forEach(record -> line("record", record));
            run.clear();
        }

        void write(CoordinatorResult<?, CoordinatorRecord> result) {
            List<String> run = new ArrayList<>();  // records of one type in a row come in the order of a Java map
            for (CoordinatorRecord record : result.records()) {
                if (result.replayRecords()) replay(record);
                if (record.value() != null) sort(record.value().message());
                String key = hex(serde.serializeKey(record));
                if (!run.isEmpty() && !run.get(0).startsWith(key.substring(0, 4))) flush(run);
                run.add(key + " " + hex(record.value() == null ? null : serde.serializeValue(record)));
            }
            flush(run);
            if (result.appendFuture() != null) result.appendFuture().complete(null);
        }

        void topic(String name, Uuid id, int partitions) {
            TopicImage known = image.topics().getTopic(id);
            if (known == null) delta.replay(new TopicRecord().setName(name).setTopicId(id));
            for (int i = known == null ? 0 : known.partitions().size(); i < partitions; i++) {
                delta.replay(new PartitionRecord().setTopicId(id).setPartitionId(i).setReplicas(List.of(1)).setIsr(List.of(1))
                    .setLeader(1).setDirectories(List.of(new Uuid(7, 7))));
            }
            line("topic", name, id.getLeastSignificantBits(), partitions);
        }

        void publish() {
            image = delta.apply(new MetadataProvenance(++offset, 1, clock.now, true));
            manager.onMetadataUpdate(new KRaftCoordinatorMetadataDelta(delta), new KRaftCoordinatorMetadataImage(image));
            delta = new MetadataDelta.Builder().setImage(image).build();
            line("image", offset);
        }

        void pass(long ms) {
            long until = clock.now + ms;
            line("time", ms);
            for (Timer due = timers.takeDue(until); due != null; due = timers.takeDue(until)) {
                clock.now = Math.max(clock.now, due.deadline);
                write(due.operation.generateRecords());
            }
            clock.now = until;
        }

        void resolvePatterns() {
            line("patterns");
            var tasks = new ArrayList<>(worker.tasks.values());
            worker.tasks.clear();
            tasks.forEach(task -> write(task.get()));
        }

        ConsumerGroupHeartbeatResponseData heartbeat(ConsumerGroupHeartbeatRequestData request, short version) {
            line("heartbeat", version, hex(request, version));
            ConsumerGroupHeartbeatResponseData response;
            CoordinatorResult<ConsumerGroupHeartbeatResponseData, CoordinatorRecord> result = null;
            try {
                result = manager.consumerGroupHeartbeat(new Context(version, "client"), request);
                response = result.response();
            } catch (Exception e) {
                ApiError error = ApiError.fromThrowable(e);
                response = new ConsumerGroupHeartbeatResponseData().setErrorCode(error.error().code()).setErrorMessage(error.message());
            }
            sort(response);
            line("answer", hex(response, version));
            if (result != null) write(result);
            return response;
        }

        void describe() {
            line("describe");
            var response = new ConsumerGroupDescribeResponseData().setGroups(manager.consumerGroupDescribe(List.of(GROUP), written));
            sort(response);
            line("answer", hex(response, (short) 1));
        }

        // The classic requests answer through a future, once their records are written.
        <T extends ApiMessage> T classic(String name, ApiMessage request, short version, CompletableFuture<T> future,
                                         Supplier<CoordinatorResult<?, CoordinatorRecord>> call, T onError, Method setError) {
            line(name, version, hex(request, version));
            int start = out.length();
            try {
                CoordinatorResult<?, CoordinatorRecord> result = call.get();
                write(result);
                if (!future.isDone() && result.response() instanceof ApiMessage answer) future.complete((T) answer);
            } catch (Exception e) {
                try {
                    setError.invoke(onError, Errors.forException(e).code());
                } catch (ReflectiveOperationException r) {
                    throw new IllegalStateException(r);
                }
                future.complete(onError);
            }
            T response = future.getNow(null);
            if (response instanceof JoinGroupResponseData join) new JoinGroupResponse(join, version);  // mends the answer
            if (response != null) out.insert(start, "answer " + hex(response, version) + "\n");
            return response;
        }

        <T extends ApiMessage> Method errorOf(Class<T> type) {
            try {
                return type.getMethod("setErrorCode", short.class);
            } catch (NoSuchMethodException e) {
                throw new IllegalStateException(e);
            }
        }

        JoinGroupResponseData join(JoinGroupRequestData request) {
            var future = new CompletableFuture<JoinGroupResponseData>();
            return classic("join", request, (short) 9, future,
                () -> manager.classicGroupJoin(new Context((short) 9, "client"), request, future, true),
                new JoinGroupResponseData(), errorOf(JoinGroupResponseData.class));
        }

        SyncGroupResponseData sync(SyncGroupRequestData request) {
            var future = new CompletableFuture<SyncGroupResponseData>();
            return classic("sync", request, (short) 5, future,
                () -> manager.classicGroupSync(new Context((short) 5, "client"), request, future),
                new SyncGroupResponseData(), errorOf(SyncGroupResponseData.class));
        }

        HeartbeatResponseData beat(HeartbeatRequestData request) {
            return classic("beat", request, (short) 4, new CompletableFuture<HeartbeatResponseData>(),
                () -> manager.classicGroupHeartbeat(new Context((short) 4, "client"), request),
                new HeartbeatResponseData(), errorOf(HeartbeatResponseData.class));
        }

        LeaveGroupResponseData leave(LeaveGroupRequestData request) {
            return classic("leave", request, (short) 5, new CompletableFuture<LeaveGroupResponseData>(),
                () -> manager.classicGroupLeave(new Context((short) 5, "client"), request),
                new LeaveGroupResponseData(), errorOf(LeaveGroupResponseData.class));
        }

        // A classic member that claims an id makes Apache's coordinator forget an empty group, but not in the log.
        boolean hasMembers() {
            try {
                return !manager.group(GROUP).isEmpty();
            } catch (Exception e) {
                return false;
            }
        }

        // The group waits for the time of its next assignment. Who joins now without names of topics would make Apache's
        // coordinator take all subscriptions for equal, and give partitions to members that do not want them.
        boolean owesAssignment() {
            try {
                var group = manager.consumerGroup(GROUP, Long.MAX_VALUE);
                return group.groupEpoch() > group.assignmentEpoch();
            } catch (Exception e) {
                return false;
            }
        }

        boolean isConsumerGroup() {
            try {
                return manager.group(GROUP).type() == Group.GroupType.CONSUMER;
            } catch (Exception e) {
                return true;  // none yet
            }
        }
    }

    static class Member {
        final String id;
        String instance;
        boolean classic;
        boolean alive;
        boolean mustJoin;
        boolean hasJoined;
        int epoch;
        List<String> topics = List.of();
        String pattern;
        Map<Uuid, List<Integer>> owned = new TreeMap<>();
        Map<Uuid, List<Integer>> assigned = new TreeMap<>();
        Member(String id) { this.id = id; }
    }

    final Random random;
    final Coordinator coordinator = new Coordinator();
    final Map<String, Member> members = new TreeMap<>();
    final Map<String, Uuid> topics = new TreeMap<>();
    final boolean withPatterns;
    final boolean withClassic;
    final boolean withStatic;
    final boolean withRanges;
    long lastTopic = 1;

    ConsumerGroupVectors(int history) throws Exception {
        random = new Random(history);
        withPatterns = history % 4 == 1;
        withClassic = history % 4 == 2;
        withStatic = history % 4 == 3;
        withRanges = history % 3 == 0;
        line("history", history);
    }

    boolean chance(int percent) { return random.nextInt(100) < percent; }

    <T> T any(Collection<T> choices) { return new ArrayList<>(choices).get(random.nextInt(choices.size())); }

    void createTopic() {
        String name = "t" + lastTopic;
        Uuid id = new Uuid(0, ++lastTopic);
        topics.put(name, id);
        coordinator.topic(name, id, 1 + random.nextInt(6));
    }

    List<String> subscription() {
        List<String> names = new ArrayList<>(topics.keySet());
        if (chance(75)) return names.subList(0, Math.min(2, names.size()));
        names.removeIf(name -> chance(50));
        if (names.isEmpty() || chance(10)) names.add("nowhere");
        return names;
    }

    List<ConsumerGroupHeartbeatRequestData.TopicPartitions> partitions(Map<Uuid, List<Integer>> owned) {
        List<ConsumerGroupHeartbeatRequestData.TopicPartitions> list = new ArrayList<>();
        owned.forEach((id, indexes) -> list.add(
            new ConsumerGroupHeartbeatRequestData.TopicPartitions().setTopicId(id).setPartitions(indexes)));
        return list;
    }

    void subscribe(Member member, ConsumerGroupHeartbeatRequestData request) {
        if (withPatterns && chance(60) && !coordinator.owesAssignment()) {
            member.pattern = any(List.of("t.*.*", "t1|t2", "t2|t3"));
            request.setSubscribedTopicRegex(member.pattern);
            if (chance(30)) request.setSubscribedTopicNames(subscription());
        } else {
            request.setSubscribedTopicNames(subscription());
            if (withPatterns && chance(50)) request.setSubscribedTopicRegex("");
        }
    }

    void join(Member member) {
        member.owned.clear();
        member.classic = withClassic && chance(50) && coordinator.hasMembers();
        if (withStatic && !member.hasJoined && chance(60)) member.instance = "i" + member.id;
        member.hasJoined = true;
        member.alive = true;
        if (member.classic) {
            joinClassic(member);
            return;
        }
        var request = new ConsumerGroupHeartbeatRequestData().setGroupId(GROUP).setMemberId(member.id).setMemberEpoch(0)
            .setRebalanceTimeoutMs(20_000 + random.nextInt(3) * 10_000).setTopicPartitions(List.of()).setInstanceId(member.instance);
        if (withRanges && chance(20)) request.setServerAssignor("range");  // of equal wishes Apache takes any
        if (chance(20)) request.setRackId("r" + random.nextInt(2));
        subscribe(member, request);
        hear(member, coordinator.heartbeat(request, (short) 1));
    }

    void hear(Member member, ConsumerGroupHeartbeatResponseData response) {
        if (response.errorCode() != 0) {
            member.alive = false;
            return;
        }
        member.epoch = response.memberEpoch();
        if (response.assignment() == null) return;
        member.assigned = new TreeMap<>();
        response.assignment().topicPartitions().forEach(topic -> member.assigned.put(topic.topicId(), topic.partitions()));
    }

    void heartbeat(Member member) {
        if (member.classic) {
            heartbeatClassic(member);
            return;
        }
        var request = new ConsumerGroupHeartbeatRequestData().setGroupId(GROUP).setMemberId(member.id).setMemberEpoch(member.epoch)
            .setInstanceId(member.instance);
        if (chance(80)) {
            if (chance(80)) member.owned = member.assigned;  // all revoked, all taken
            request.setTopicPartitions(partitions(member.owned));
        }
        if (chance(5)) subscribe(member, request);
        if (chance(5)) request.setRebalanceTimeoutMs(25_000);
        if (chance(4)) request.setMemberEpoch(Math.max(1, member.epoch + random.nextInt(5) - 3));
        hear(member, coordinator.heartbeat(request, (short) 1));
    }

    void leave(Member member) {
        member.alive = false;
        if (member.classic) {
            coordinator.leave(new LeaveGroupRequestData().setGroupId(GROUP).setMembers(List.of(
                new LeaveGroupRequestData.MemberIdentity().setMemberId(member.id).setGroupInstanceId(member.instance))));
            return;
        }
        int epoch = member.instance != null && chance(70) ? -2 : -1;
        coordinator.heartbeat(new ConsumerGroupHeartbeatRequestData().setGroupId(GROUP).setMemberId(member.id)
            .setMemberEpoch(epoch).setInstanceId(member.instance), (short) 1);
    }

    static byte[] bytes(ByteBuffer buffer) {
        byte[] bytes = new byte[buffer.remaining()];
        buffer.get(bytes);
        return bytes;
    }

    void joinClassic(Member member) {
        if (member.topics.isEmpty() || chance(10)) member.topics = subscription();
        var subscription = new ConsumerProtocolSubscription().setTopics(member.topics).setGenerationId(member.epoch);
        member.owned = member.assigned;
        member.owned.forEach((id, indexes) -> topics.forEach((name, topic) -> {
            if (topic.equals(id)) subscription.ownedPartitions().add(
                new ConsumerProtocolSubscription.TopicPartition().setTopic(name).setPartitions(indexes));
        }));
        byte[] metadata = bytes(MessageUtil.toVersionPrefixedByteBuffer((short) 3, subscription));
        var protocols = new JoinGroupRequestData.JoinGroupRequestProtocolCollection();
        protocols.add(new JoinGroupRequestData.JoinGroupRequestProtocol().setName("range").setMetadata(metadata));
        JoinGroupResponseData response = coordinator.join(new JoinGroupRequestData().setGroupId(GROUP).setMemberId(member.id)
            .setGroupInstanceId(member.instance).setSessionTimeoutMs(30_000).setRebalanceTimeoutMs(40_000)
            .setProtocolType("consumer").setProtocols(protocols));
        member.mustJoin = false;
        if (response == null || response.errorCode() != 0) {
            member.alive = false;
            return;
        }
        member.epoch = response.generationId();
        if (chance(95)) syncClassic(member);
    }

    void syncClassic(Member member) {
        SyncGroupResponseData response = coordinator.sync(new SyncGroupRequestData().setGroupId(GROUP).setMemberId(member.id)
            .setGroupInstanceId(member.instance).setGenerationId(member.epoch).setProtocolType("consumer").setProtocolName("range"));
        if (response == null || response.errorCode() != 0) {
            member.mustJoin = true;
            return;
        }
        ByteBuffer assignment = ByteBuffer.wrap(response.assignment());
        short version = assignment.getShort();
        member.assigned = new TreeMap<>();
        new ConsumerProtocolAssignment(new ByteBufferAccessor(assignment), version).assignedPartitions()
            .forEach(topic -> member.assigned.put(topics.get(topic.topic()), topic.partitions()));
    }

    void heartbeatClassic(Member member) {
        if (!coordinator.hasMembers()) {
            member.alive = false;
            return;
        }
        if (member.mustJoin && chance(80)) {
            joinClassic(member);
            return;
        }
        HeartbeatResponseData response = coordinator.beat(new HeartbeatRequestData().setGroupId(GROUP).setMemberId(member.id)
            .setGroupInstanceId(member.instance).setGenerationId(chance(97) ? member.epoch : member.epoch - 1));
        if (response == null) return;
        Errors error = Errors.forCode(response.errorCode());
        if (error == Errors.REBALANCE_IN_PROGRESS) member.mustJoin = true;
        else if (error != Errors.NONE) member.alive = false;
    }

    // A group that classic members have had until now.
    void loadClassicGroup() {
        var value = new GroupMetadataValue().setProtocolType("consumer").setGeneration(5).setProtocol("range").setLeader("a")
            .setCurrentStateTimestamp(coordinator.clock.now);
        List<String> names = List.copyOf(topics.keySet()).subList(0, 1);
        int partitions = 0;
        for (String id : List.of("a", "b")) {
            Member member = members.computeIfAbsent(id, Member::new);
            member.classic = member.alive = true;
            member.epoch = 5;
            member.topics = names;
            var assignment = new ConsumerProtocolAssignment();
            assignment.assignedPartitions().add(
                new ConsumerProtocolAssignment.TopicPartition().setTopic(names.get(0)).setPartitions(List.of(partitions)));
            member.assigned = new TreeMap<>(Map.of(topics.get(names.get(0)), List.of(partitions++)));
            value.members().add(new GroupMetadataValue.MemberMetadata().setMemberId(id).setClientId("old").setClientHost("/127.0.0.1")
                .setRebalanceTimeout(40_000).setSessionTimeout(30_000)
                .setSubscription(bytes(MessageUtil.toVersionPrefixedByteBuffer((short) 3, new ConsumerProtocolSubscription().setTopics(names))))
                .setAssignment(bytes(MessageUtil.toVersionPrefixedByteBuffer((short) 3, assignment))));
        }
        CoordinatorRecord record = CoordinatorRecord.record(new GroupMetadataKey().setGroup(GROUP), new ApiMessageAndVersion(value, (short) 3));
        line("load");
        coordinator.write(new CoordinatorResult<>(List.of(record)));
        coordinator.manager.onLoaded();
    }

    void step() {
        List<Member> alive = members.values().stream().filter(member -> member.alive).toList();
        int what = random.nextInt(100);
        if (alive.isEmpty() || what < 10) {
            join(members.computeIfAbsent(any(List.of("a", "b", "c", "d", "e", "f", "g", "h")), Member::new));
        } else if (what < 72) {
            heartbeat(any(alive));
        } else if (what < 77) {
            leave(any(alive));
        } else if (what < 92) {
            coordinator.pass(200 + random.nextInt(1500));
        } else if (what < 94) {
            coordinator.pass(15_000 + random.nextInt(20_000));
        } else if (what < 97) {
            if (chance(70) && topics.size() < 6) {
                createTopic();
            } else if (topics.size() > 2) {
                String name = any(topics.keySet());
                Uuid id = topics.remove(name);
                coordinator.delta.replay(new RemoveTopicRecord().setTopicId(id));
                line("untopic", id.getLeastSignificantBits());
            }
            coordinator.publish();
        } else {
            coordinator.resolvePatterns();
        }
        if (withPatterns && chance(30)) coordinator.resolvePatterns();
        if (chance(10) && coordinator.isConsumerGroup()) coordinator.describe();
    }

    void run(int steps) {
        createTopic();
        createTopic();
        coordinator.publish();
        if (withClassic && chance(50)) loadClassicGroup();
        for (int i = 0; i < steps; i++) {
            // A group that became classic goes on with another coordinator, which has histories of its own.
            if (i > 0 && !coordinator.isConsumerGroup()) break;
            step();
        }
    }

    public static void main(String[] args) throws Exception {
        int first = args.length < 2 ? 0 : Integer.parseInt(args[0]);
        int end = args.length < 2 ? 28 : Integer.parseInt(args[1]);
        for (int history = first; history < end; history++) new ConsumerGroupVectors(history).run(60);
        System.out.print(out);
    }
}
