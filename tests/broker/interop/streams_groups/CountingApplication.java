import java.io.File;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.function.Predicate;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.DescribeStreamsGroupsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.StreamsGroupDescription;
import org.apache.kafka.clients.admin.StreamsGroupMemberAssignment.TaskIds;
import org.apache.kafka.clients.admin.StreamsGroupMemberDescription;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.GroupIdNotFoundException;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Utils;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.CloseOptions.GroupMembershipOperation;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Materialized;

/** Instances of an application that counts the records of each partition of its own topic. An instance's name is its endpoint's host. */
abstract class CountingApplication implements AutoCloseable {
    static final int PARTITIONS = 6;
    static final String STORE = "counts";
    private static final int BATCH = 100;
    private static final Duration PATIENCE = Duration.ofSeconds(120);

    final Map<String, KafkaStreams> instances = new HashMap<>();
    final Map<String, Throwable> failures = new ConcurrentHashMap<>();
    private final Map<String, Long> counts = new ConcurrentHashMap<>();
    private final String servers, folder, id;
    private final Admin admin;
    private long written;

    CountingApplication(String servers, String folder, String id) throws Exception {
        this.servers = servers;
        this.folder = folder;
        this.id = id;
        admin = Admin.create(Map.of("bootstrap.servers", servers));
        admin.createTopics(List.of(new NewTopic(id, PARTITIONS, (short) 1))).all().get();
    }

    void configure(String key, String value) throws Exception {
        AlterConfigOp set = new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, id), List.of(set))).all().get();
    }

    /** `settings` are keys and values in turn. An instance that starts again finds its state directory. */
    void start(String name, String... settings) {
        Properties properties = new Properties();
        properties.putAll(Map.of("bootstrap.servers", servers, "application.id", id, "group.protocol", "streams", "state.dir", folder + "/" + name,
            "application.server", name + ":80", "commit.interval.ms", "100", "statestore.cache.max.bytes", "0"));
        for (int i = 0; i < settings.length; i += 2) {
            properties.put(settings[i], settings[i + 1]);
        }
        StreamsBuilder builder = new StreamsBuilder();
        builder.stream(id, Consumed.with(Serdes.String(), Serdes.String())).groupByKey().count(Materialized.as(STORE)).toStream().foreach(counts::put);
        KafkaStreams streams = new KafkaStreams(builder.build(), properties);
        streams.setUncaughtExceptionHandler(problem -> {
            failures.put(name, problem);
            return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        instances.put(name, streams);
        streams.start();
    }

    void stop(String name, GroupMembershipOperation how) {
        instances.remove(name).close(CloseOptions.groupMembershipOperation(how).withTimeout(PATIENCE));
    }

    void deleteStateExcept(String name, Set<Integer> tasks) throws Exception {
        for (int task = 0; task < PARTITIONS; task++) {
            if (!tasks.contains(task)) {
                Utils.delete(new File(folder + "/" + name + "/" + id + "/0_" + task));
            }
        }
    }

    /** Writes to every partition, and waits until each count includes exactly what was ever written. */
    void checkCounting() throws Exception {
        try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", servers), new StringSerializer(), new StringSerializer())) {
            for (int i = 0; i < PARTITIONS * BATCH; i++) {
                producer.send(new ProducerRecord<>(id, i % PARTITIONS, "key" + i % PARTITIONS, "value"));
            }
        }
        written += BATCH;
        until("counts of " + written, () -> counts.size() == PARTITIONS && counts.values().stream().allMatch(count -> count >= written));
        check(counts.values().stream().allMatch(count -> count == written), "counts of " + written + ", not " + counts);
    }

    StreamsGroupDescription describe() throws Exception {
        return admin.describeStreamsGroups(List.of(id), new DescribeStreamsGroupsOptions().includeTopologyDescription(true)).all().get().get(id);
    }

    StreamsGroupDescription awaitGroup(String what, Predicate<StreamsGroupDescription> holds) throws Exception {
        StreamsGroupDescription[] last = {null};
        try {
            until(what, () -> {
                check(failures.isEmpty(), "no failure, but " + failures);
                try {
                    last[0] = describe();
                } catch (ExecutionException problem) {
                    if (problem.getCause() instanceof GroupIdNotFoundException) {
                        return false;
                    }
                    throw problem;
                }
                return holds.test(last[0]);
            });
        } catch (AssertionError problem) {
            throw new AssertionError(problem.getMessage() + ": " + last[0]);
        }
        return last[0];
    }

    /** Waits until the running instances have equal shares of the active tasks, and all standbys exist. */
    StreamsGroupDescription awaitBalance(int standbys) throws Exception {
        int size = instances.size();
        return awaitGroup("a balanced group", group -> group.groupState() == GroupState.STABLE && group.members().size() == size
            && group.members().stream().allMatch(member -> active(member).size() == PARTITIONS / size)
            && group.members().stream().mapToInt(member -> standby(member).size()).sum() == standbys * PARTITIONS);
    }

    static StreamsGroupMemberDescription member(StreamsGroupDescription group, String name) {
        return group.members().stream().filter(member -> member.userEndpoint().orElseThrow().host().equals(name)).findAny().orElseThrow();
    }

    static Set<Integer> active(StreamsGroupMemberDescription member) {
        return partitions(member.assignment().activeTasks());
    }

    static Set<Integer> standby(StreamsGroupMemberDescription member) {
        return partitions(member.assignment().standbyTasks());
    }

    static Set<Integer> partitions(List<TaskIds> tasks) {
        Set<Integer> all = new TreeSet<>();
        tasks.forEach(ids -> all.addAll(ids.partitions()));
        return all;
    }

    static void check(boolean holds, String what) {
        if (!holds) {
            throw new AssertionError("expected " + what);
        }
    }

    static void until(String what, Callable<Boolean> holds) throws Exception {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (!holds.call()) {
            check(System.nanoTime() < deadline, what);
            Thread.sleep(50);
        }
    }

    @Override
    public void close() {
        new ArrayList<>(instances.keySet()).forEach(name -> stop(name, GroupMembershipOperation.LEAVE_GROUP));
        admin.close();
    }
}
