// Writes classic_histories.txt: random histories of one classic group, with what Apache Kafka's group coordinator
// answers and writes at each step. Members mostly behave; some crash, come back or speak another protocol, and the
// coordinator itself begins anew. Run with the jars of Apache Kafka on the class path; the output is deterministic.
// Arguments: the first history and the one after the last.
//
//   history N GROUP.MAX.SIZE
//   random STATE                          the next member id comes from splitmix64 in this state
//   join N VERSION REQUEST | sync N ... | beat N ... | leave N ...
//   time MS                               timers that are due then go off
//   load                                  another coordinator reads all records
//   describe RESPONSE
//     answer N RESPONSE                   heard at the end of the step above, by request N
//     record KEY VALUE                    written by that step
//
// Java yields the members of a group in the order of their hashes. Member ids are chosen so that this is their own order.
import java.lang.reflect.Method;
import java.net.InetAddress;
import java.nio.ByteBuffer;
import java.security.Provider;
import java.security.SecureRandomSpi;
import java.security.Security;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.Sensor;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.security.auth.*;
import org.apache.kafka.common.utils.*;
import org.apache.kafka.common.utils.internals.LogContext;
import org.apache.kafka.coordinator.common.runtime.*;
import org.apache.kafka.coordinator.group.*;
import org.apache.kafka.coordinator.group.classic.ClassicGroup;
import org.apache.kafka.coordinator.group.classic.ClassicGroupState;
import org.apache.kafka.coordinator.group.metrics.GroupCoordinatorMetricsShard;
import org.apache.kafka.coordinator.group.modern.share.ShareGroupConfig;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;
import org.apache.kafka.timeline.SnapshotRegistry;

public class ClassicGroupVectors {
    static final String GROUP = "g";
    static final String CLIENT = "c";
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

    // --- Member ids ---------------------------------------------------------------------------------------------

    // UUID.randomUUID() takes its bytes from here.
    public static class ChosenBytes extends SecureRandomSpi {
        static long state;
        static long next() {
            state += 0x9E3779B97F4A7C15L;
            long z = state;
            z = (z ^ (z >>> 30)) * 0xBF58476D1CE4E5B9L;
            z = (z ^ (z >>> 27)) * 0x94D049BB133111EBL;
            return z ^ (z >>> 31);
        }
        protected void engineSetSeed(byte[] seed) { }
        protected byte[] engineGenerateSeed(int count) { return new byte[count]; }
        protected void engineNextBytes(byte[] bytes) {
            ByteBuffer buffer = ByteBuffer.allocate(bytes.length + 8);
            while (buffer.position() < bytes.length) buffer.putLong(next());
            buffer.get(0, bytes);
        }
    }

    static class ChosenProvider extends Provider {
        ChosenProvider() {
            super("Chosen", "1", "");
            putService(new Service(this, "SecureRandom", "Chosen", ChosenBytes.class.getName(), null, null) {
                @Override public Object newInstance(Object parameter) { return new ChosenBytes(); }
            });
        }
    }

    // Java's maps of up to 12 members have 16 buckets. Ids that begin alike share some of them, in the order of the
    // beginnings, and the first digit behind is the number of the bucket.
    static int firstBucket(String instance) { return instance == null ? 0 : 8 + 2 * (instance.charAt(1) - '0'); }
    static int bucket(String id) { return (id.hashCode() ^ id.hashCode() >>> 16) & 15; }

    // False when no bucket is free.
    boolean chooseId(String instance) {
        String prefix = (instance == null ? CLIENT : instance) + "-";
        int first = firstBucket(instance);
        for (int bucket = first; bucket < (instance == null ? 8 : first + 2); bucket++) {
            String digit = prefix + Character.forDigit(bucket, 16);
            if (ids.stream().anyMatch(id -> id.startsWith(digit) && (group().hasMember(id) || group().isPendingMember(id)))) continue;
            for (long state = random.nextLong(); ; state++) {
                ChosenBytes.state = state;
                String id = prefix + UUID.randomUUID();
                if (!id.startsWith(digit) || bucket(id) != bucket) continue;
                ids.add(id);
                ChosenBytes.state = state;
                line("random", state);
                return true;
            }
        }
        return false;
    }

    // --- Apache's coordinator -----------------------------------------------------------------------------------

    static class Clock implements Time {
        long now = 1_000_000;
        public long milliseconds() { return now; }
        public long nanoseconds() { return now * 1_000_000; }
        public void sleep(long ms) { now += ms; }
        public void waitObject(Object o, Supplier<Boolean> condition, long deadline) { }
    }

    record Timer(long deadline, long number, String key, CoordinatorTimer.TimeoutOperation<CoordinatorRecord> operation) { }

    class Timers implements CoordinatorTimer<CoordinatorRecord> {
        final Map<String, Timer> byKey = new HashMap<>();
        long last = 0;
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
        public <R> boolean schedule(String key, TaskRunnable<R> task, TaskOperation<CoordinatorRecord, R> operation) { return false; }
        public boolean isScheduled(String key) { return false; }
        public void cancel(String key) { }
    }

    record Context(short version) implements AuthorizableRequestContext {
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
        public String clientId() { return CLIENT; }
        public int correlationId() { return 0; }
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

    GroupMetadataManager newManager() throws Exception {
        timers = new Timers();
        var snapshots = new SnapshotRegistry(new LogContext());
        GroupCoordinatorConfig config = GroupCoordinatorConfig.fromProps(Map.of("group.max.size", sizeMax));
        ShareGroupConfig share = ShareGroupConfig.fromProps(Map.of());
        Metrics metrics = new Metrics();
        Map<String, Sensor> sensors = new HashMap<>() {
            @Override public Sensor get(Object name) { return metrics.sensor((String) name); }
        };
        Object builder = new GroupMetadataManager.Builder();
        set(builder, "withSnapshotRegistry", snapshots);
        set(builder, "withTime", clock);
        set(builder, "withTimer", timers);
        set(builder, "withExecutor", new Worker());
        set(builder, "withConfig", config);
        set(builder, "withGroupConfigManager", new GroupConfigManager(config, share));
        set(builder, "withGroupCoordinatorMetricsShard",
            new GroupCoordinatorMetricsShard(snapshots, sensors, new TopicPartition("__consumer_offsets", 0)));
        Method build = builder.getClass().getDeclaredMethod("build");
        build.setAccessible(true);
        return (GroupMetadataManager) build.invoke(builder);
    }

    void replay(CoordinatorRecord record) {
        manager.replay((org.apache.kafka.coordinator.group.generated.GroupMetadataKey) record.key(),
            (org.apache.kafka.coordinator.group.generated.GroupMetadataValue) record.value().message());
    }

    void write(CoordinatorResult<?, CoordinatorRecord> result) {
        for (CoordinatorRecord record : result.records()) {
            if (result.replayRecords()) replay(record);
            log.add(record);
            records.add("record " + hex(serde.serializeKey(record)) + " " + hex(serde.serializeValue(record)));
        }
        if (result.appendFuture() != null) result.appendFuture().complete(null);
    }

    record Waiting(short version, CompletableFuture<? extends ApiMessage> answer) { }

    // The step is over: what was heard and written.
    void endStep() {
        waiting.entrySet().removeIf(entry -> {
            ApiMessage answer = entry.getValue().answer.getNow(null);
            if (answer == null) return false;
            short version = entry.getValue().version;
            if (answer instanceof JoinGroupResponseData join) new JoinGroupResponse(join, version);  // mends the answer
            line("answer", entry.getKey(), hex(answer, version));
            return true;
        });
        records.forEach(record -> out.append(record).append('\n'));
        records.clear();
    }

    <T extends ApiMessage> CompletableFuture<T> ask(String name, ApiMessage request, int version, CompletableFuture<T> future, T onError,
                                                    Supplier<CoordinatorResult<?, CoordinatorRecord>> call) {
        line(name, ++lastRequest, version, hex(request, (short) version));
        waiting.put(lastRequest, new Waiting((short) version, future));
        try {
            CoordinatorResult<?, CoordinatorRecord> result = call.get();
            write(result);
            if (!future.isDone() && result.response() instanceof ApiMessage answer) future.complete((T) answer);
        } catch (Exception e) {
            try {
                onError.getClass().getMethod("setErrorCode", short.class).invoke(onError, Errors.forException(e).code());
            } catch (ReflectiveOperationException r) {
                throw new IllegalStateException(r);
            }
            future.complete(onError);
        }
        endStep();
        return future;
    }

    // An unknown group is like an empty one.
    ClassicGroup group() {
        try {
            return manager.classicGroup(GROUP, Long.MAX_VALUE);
        } catch (Exception e) {
            return new ClassicGroup(new LogContext(), GROUP, ClassicGroupState.EMPTY, clock);
        }
    }

    void pass(long ms) {
        long until = clock.now + ms;
        line("time", ms);
        for (Timer due = timers.takeDue(until); due != null; due = timers.takeDue(until)) {
            clock.now = Math.max(clock.now, due.deadline);
            write(due.operation.generateRecords());
        }
        clock.now = until;
        endStep();
    }

    void load() throws Exception {
        line("load");
        waiting.clear();
        manager = newManager();
        log.forEach(this::replay);
        manager.onLoaded();
        endStep();
        for (Client client : clients) {
            client.joins = null;
            client.syncs = null;
        }
    }

    void describe() {
        var response = new DescribeGroupsResponseData();
        response.groups().addAll(manager.describeGroups(new Context((short) 6), List.of(GROUP), Long.MAX_VALUE));
        line("describe", hex(response, (short) 6));
    }

    // --- Clients ------------------------------------------------------------------------------------------------

    static class Client {
        String id = "";
        String instance;
        int generation = -1;
        int version;
        int rebalanceTimeout;
        List<String> protocols;
        String protocol = "";
        int metadata = 0;
        CompletableFuture<JoinGroupResponseData> joins;
        CompletableFuture<SyncGroupResponseData> syncs;
        boolean consumes;
    }

    final Random random;
    final int sizeMax;
    final Clock clock = new Clock();
    final GroupCoordinatorRecordSerde serde = new GroupCoordinatorRecordSerde();
    final List<CoordinatorRecord> log = new ArrayList<>();
    final List<String> records = new ArrayList<>();
    final Map<Integer, Waiting> waiting = new TreeMap<>();
    final List<Client> clients = new ArrayList<>();
    final List<String> ids = new ArrayList<>();
    Timers timers;
    GroupMetadataManager manager;
    int lastRequest = 0;

    ClassicGroupVectors(int history) throws Exception {
        random = new Random(history);
        sizeMax = history % 5 == 4 ? 3 : Integer.MAX_VALUE;
        line("history", history, sizeMax);
        manager = newManager();
    }

    boolean chance(int percent) { return random.nextInt(100) < percent; }

    <T> T any(List<T> choices) { return choices.get(random.nextInt(choices.size())); }

    void join(Client client) {
        ClassicGroup group = group();
        if (client.id.isEmpty() && !chooseId(client.instance)) return;
        // Apache remembers for the next life of a group that its first rebalance saw new members; that delays another one.
        if (group.isInState(ClassicGroupState.EMPTY)) group.setNewMemberAdded(false);
        String replaced = client.id.isEmpty() && client.instance != null ? group.staticMemberId(client.instance) : null;
        boolean owesSync = replaced != null && group.allPendingSyncMembers().contains(replaced);

        var protocols = new JoinGroupRequestData.JoinGroupRequestProtocolCollection();
        for (String name : client.protocols) {
            byte[] metadata = chance(2) ? new byte[]{1} : subscription("t" + client.metadata);
            protocols.add(new JoinGroupRequestData.JoinGroupRequestProtocol().setName(name).setMetadata(metadata));
        }
        var request = new JoinGroupRequestData().setGroupId(GROUP).setMemberId(client.id).setGroupInstanceId(client.instance)
            .setSessionTimeoutMs(10_000).setRebalanceTimeoutMs(client.rebalanceTimeout)
            .setProtocolType(chance(99) ? "consumer" : "connect").setProtocols(protocols);
        if (client.version >= 8 && chance(30)) request.setReason("because");
        var future = new CompletableFuture<JoinGroupResponseData>();
        client.consumes = false;
        client.syncs = null;
        client.joins = ask("join", request, client.version, future, new JoinGroupResponseData(), () -> {
            var result = manager.classicGroupJoin(new Context((short) client.version), request, future, true);
            return isRefused(future) ? completeWhenJoined() : result;
        });

        // Apache goes on to wait for a sync of the id that was replaced, and rebalances when none comes.
        String successor = client.instance == null ? null : group.staticMemberId(client.instance);
        if (owesSync && !Objects.equals(successor, replaced) && group.allPendingSyncMembers().remove(replaced)) {
            group.allPendingSyncMembers().add(successor);
        }
    }

    static boolean isRefused(CompletableFuture<JoinGroupResponseData> future) {
        return future.isDone() && future.join().errorCode() == Errors.GROUP_MAX_SIZE_REACHED.code();
    }

    // Where the last member that a rebalance waits for finds no room, Apache lets the others wait until the rebalance
    // times out.
    CoordinatorResult<?, CoordinatorRecord> completeWhenJoined() {
        try {
            Method complete = GroupMetadataManager.class.getDeclaredMethod("maybeCompleteJoinPhase", ClassicGroup.class);
            complete.setAccessible(true);
            return (CoordinatorResult<?, CoordinatorRecord>) complete.invoke(manager, group());
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    static byte[] subscription(String topic) {
        ByteBuffer buffer = MessageUtil.toVersionPrefixedByteBuffer((short) 1, new ConsumerProtocolSubscription().setTopics(List.of(topic)));
        byte[] bytes = new byte[buffer.remaining()];
        buffer.get(bytes);
        return bytes;
    }

    void sync(Client client, JoinGroupResponseData joined) {
        var request = new SyncGroupRequestData().setGroupId(GROUP).setMemberId(client.id).setGroupInstanceId(client.instance)
            .setGenerationId(chance(98) ? client.generation : client.generation - 1)
            .setProtocolType("consumer").setProtocolName(chance(98) ? client.protocol : "other");
        if (joined.leader().equals(joined.memberId())) {
            int share = 0;
            for (var member : joined.members()) {
                if (chance(5)) continue;
                request.assignments().add(new SyncGroupRequestData.SyncGroupRequestAssignment().setMemberId(member.memberId())
                    .setAssignment(new byte[]{(byte) ++share}));
            }
        }
        var future = new CompletableFuture<SyncGroupResponseData>();
        client.syncs = ask("sync", request, 5, future, new SyncGroupResponseData(),
            () -> manager.classicGroupSync(new Context((short) 5), request, future));
    }

    void heartbeat(Client client) {
        var request = new HeartbeatRequestData().setGroupId(GROUP).setMemberId(client.id).setGroupInstanceId(client.instance)
            .setGenerationId(chance(98) ? client.generation : client.generation - 1);
        var future = new CompletableFuture<HeartbeatResponseData>();
        ask("beat", request, 4, future, new HeartbeatResponseData(),
            () -> manager.classicGroupHeartbeat(new Context((short) 4), request));
        onError(client, future.join().errorCode());
    }

    void onError(Client client, short code) {
        Errors error = Errors.forCode(code);
        if (error == Errors.NONE) return;
        if (error == Errors.FENCED_INSTANCE_ID || error == Errors.INCONSISTENT_GROUP_PROTOCOL || error == Errors.GROUP_MAX_SIZE_REACHED) {
            clients.remove(client);
            return;
        }
        if (error == Errors.UNKNOWN_MEMBER_ID || error == Errors.UNKNOWN_SERVER_ERROR) client.id = "";
        join(client);
    }

    void leave(Client client) {
        clients.remove(client);
        var request = new LeaveGroupRequestData().setGroupId(GROUP);
        boolean byAdmin = client.instance != null && chance(50);
        request.members().add(new LeaveGroupRequestData.MemberIdentity().setMemberId(byAdmin ? "" : client.id)
            .setGroupInstanceId(client.instance).setReason(chance(50) ? "tired" : null));
        if (chance(20)) request.members().add(new LeaveGroupRequestData.MemberIdentity().setMemberId("nobody"));
        if (chance(10) && !clients.isEmpty()) {
            Client other = clients.remove(0);
            request.members().add(new LeaveGroupRequestData.MemberIdentity().setMemberId(other.id).setGroupInstanceId(other.instance));
        }
        var future = new CompletableFuture<LeaveGroupResponseData>();
        ask("leave", request, 5, future, new LeaveGroupResponseData(),
            () -> manager.classicGroupLeave(new Context((short) 5), request));
    }

    void arrive() {
        Client client = new Client();
        if (chance(40)) {
            client.instance = "i" + random.nextInt(4);
            // Two processes with one instance id are a mistake that happens.
            if (chance(95) && clients.stream().anyMatch(one -> client.instance.equals(one.instance))) return;
        }
        client.version = client.instance == null ? 2 + random.nextInt(8) : 5 + random.nextInt(5);
        client.rebalanceTimeout = any(List.of(8_000, 20_000, 60_000));
        client.protocols = any(List.of(List.of("range"), List.of("range", "sticky"), List.of("sticky", "range"),
            List.of("range", "cooperative-sticky"), List.of("cooperative-sticky", "sticky", "range")));
        client.metadata = random.nextInt(3);
        clients.add(client);
        join(client);
    }

    void act(Client client) {
        if (client.consumes) {
            heartbeat(client);
        } else if (client.syncs != null) {
            if (!client.syncs.isDone()) return;
            client.consumes = client.syncs.join().errorCode() == 0;
            onError(client, client.syncs.join().errorCode());
        } else if (client.joins != null) {
            if (!client.joins.isDone()) return;
            JoinGroupResponseData joined = client.joins.join();
            Errors error = Errors.forCode(joined.errorCode());
            if (error == Errors.NONE || error == Errors.MEMBER_ID_REQUIRED) client.id = joined.memberId();
            if (error != Errors.NONE) {
                onError(client, joined.errorCode());
                return;
            }
            client.generation = joined.generationId();
            client.protocol = joined.protocolName();
            sync(client, joined);
        } else {
            join(client);
        }
    }

    void step() throws Exception {
        int what = random.nextInt(200);
        if (what < 1) load();
        else if (what < 12 && clients.size() < 8) arrive();
        else if (what < 60) pass(random.nextInt(3_000));
        else if (what < 62) pass(random.nextInt(30_000));
        else if (what < 70) describe();
        else if (clients.isEmpty()) arrive();
        else if (what < 74) clients.remove(any(clients));  // it crashes
        else if (what < 77) leave(any(clients));
        else if (what < 80) {
            Client client = any(clients);
            client.metadata++;
            join(client);
        } else act(any(clients));
    }

    public static void main(String[] args) throws Exception {
        Security.insertProviderAt(new ChosenProvider(), 1);
        int first = args.length < 2 ? 0 : Integer.parseInt(args[0]);
        int end = args.length < 2 ? 20 : Integer.parseInt(args[1]);
        for (int history = first; history < end; history++) {
            var vectors = new ClassicGroupVectors(history);
            for (int i = 0; i < 200; i++) vectors.step();
        }
        System.out.print(out);
    }
}
