import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.StreamsGroupDescription;
import org.apache.kafka.clients.admin.StreamsGroupTopologyDescriptionStatus;
import org.apache.kafka.common.GroupState;
import org.apache.kafka.common.errors.InvalidConfigurationException;
import org.apache.kafka.common.errors.UnreleasedInstanceIdException;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.CloseOptions.GroupMembershipOperation;
import org.apache.kafka.streams.KeyQueryMetadata;
import org.apache.kafka.streams.state.HostInfo;

/** What Kafka 4.4 adds to streams groups: {@code StreamsGroups BOOTSTRAP STATE_DIRECTORY apache|highwater SCENARIO...}. */
public final class StreamsGroups extends CountingApplication {
    private StreamsGroups(String servers, String folder, String id) throws Exception {
        super(servers, folder, id);
    }

    public static void main(String[] args) {
        boolean isHighwater = args[2].equals("highwater");
        for (String scenario : List.of(args).subList(3, args.length)) {
            try (StreamsGroups app = new StreamsGroups(args[0], args[1], scenario)) {
                switch (scenario) {
                    case "static" -> app.staticMembers();
                    case "standby" -> app.standbys();
                    case "restart" -> app.restart(isHighwater);
                    case "tags" -> app.tags(isHighwater);
                    case "warmup" -> app.warmup(isHighwater);
                    default -> throw new IllegalArgumentException(scenario);
                }
            } catch (Exception | AssertionError problem) {
                problem.printStackTrace();
                Runtime.getRuntime().halt(1);
            }
            System.out.println("     " + args[2] + ": " + scenario);
        }
    }

    /** A restart moves nothing, an instance id has one owner, and leaving for good frees the tasks. */
    private void staticMembers() throws Exception {
        start("a", "group.instance.id", "a");
        start("b", "group.instance.id", "b");
        StreamsGroupDescription before = awaitBalance(0);
        checkCounting();
        stop("a", GroupMembershipOperation.DEFAULT);
        awaitGroup("a member that left for a while", group -> member(group, "a").memberEpoch() == -2);
        start("a", "group.instance.id", "a");
        StreamsGroupDescription after = awaitBalance(0);
        var former = member(before, "a");
        var successor = member(after, "a");
        check(after.groupEpoch() == before.groupEpoch(), "no rebalance: " + before + " " + after);
        check(!successor.memberId().equals(former.memberId()) && successor.instanceId().isPresent()
            && successor.instanceId().equals(former.instanceId()) && successor.assignment().equals(former.assignment()), "the same tasks: " + after);
        checkCounting();

        start("twin", "group.instance.id", "b");
        until("the refusal of a second owner", () -> failures.containsKey("twin"));
        Throwable cause = failures.remove("twin");
        while (cause.getCause() != null) {
            cause = cause.getCause();
        }
        check(cause instanceof UnreleasedInstanceIdException, "an unreleased instance id, not " + cause);
        stop("twin", GroupMembershipOperation.DEFAULT);
        stop("a", GroupMembershipOperation.LEAVE_GROUP);
        awaitBalance(0);
        checkCounting();
    }

    /** The description has the standbys' offsets, queries find the standbys, and they take over. */
    private void standbys() throws Exception {
        configure("streams.num.standby.replicas", "1");
        configure("streams.assignor.name", "sticky");
        try {
            configure("streams.assignor.name", "other");
            throw new AssertionError("an unknown assignor was accepted");
        } catch (ExecutionException problem) {
            check(problem.getCause() instanceof InvalidConfigurationException, "an invalid configuration, not " + problem);
        }
        start("a");
        checkCounting();
        start("b");
        awaitBalance(1);
        checkCounting();
        StreamsGroupDescription described = awaitGroup("the offsets of all standbys", group -> group.members().stream().allMatch(member ->
            member.taskOffsets().stream().filter(task -> task.offset() == 200).count() == 3 && member.taskEndOffsets().size() == 3));
        check(described.assignorName().orElse("").equals("sticky")
            && described.topologyDescriptionStatus() == StreamsGroupTopologyDescriptionStatus.NOT_STORED, "the assignor and no description: " + described);
        until("both hosts of a key", () -> {
            KeyQueryMetadata hosts = instances.get("a").queryMetadataForKey(STORE, "key", new StringSerializer());
            if (hosts == null) {
                return false;
            }
            boolean isAtA = active(member(described, "a")).contains(hosts.partition());
            return hosts.activeHost().host().equals(isAtA ? "a" : "b") && hosts.standbyHosts().equals(Set.of(new HostInfo(isAtA ? "b" : "a", 80)));
        });
        stop("a", GroupMembershipOperation.LEAVE_GROUP);
        awaitBalance(0);
        checkCounting();
    }

    /** After a stop of all instances, tasks return to the state on disk. */
    private void restart(boolean isHighwater) throws Exception {
        List<String> names = List.of("a", "b", "c");
        names.forEach(this::start);
        StreamsGroupDescription before = awaitBalance(0);
        checkCounting();
        // Paused instances do not restore the tasks of those that stop before them.
        names.forEach(name -> instances.get(name).pause());
        configure("streams.initial.rebalance.delay.ms", "10000");
        names.forEach(name -> stop(name, GroupMembershipOperation.LEAVE_GROUP));
        awaitGroup("an empty group", group -> group.groupState() == GroupState.EMPTY && group.targetAssignmentEpoch() == group.groupEpoch());
        // An instance has empty state for a task that it had briefly. Apache Kafka may prefer that to the full state.
        if (!isHighwater) {
            for (String name : names) {
                deleteStateExcept(name, active(member(before, name)));
            }
        }
        names.forEach(this::start);
        StreamsGroupDescription after = awaitBalance(0);
        for (String name : names) {
            check(active(member(after, name))
                .equals(active(member(before, name))), "the same tasks: " + before + " " + after);
        }
        checkCounting();
    }

    /** Tags start a rebalance, and a member that lacks one keeps running. Only Highwater places standbys by them. */
    private void tags(boolean isHighwater) throws Exception {
        configure("streams.num.standby.replicas", "1");
        Map.of("a", "east", "b", "east", "c", "west").forEach((name, zone) -> start(name, "client.tag.zone", zone));
        int epoch = awaitBalance(1).groupEpoch();
        configure("streams.rack.aware.assignment.tags", "zone,missing");
        awaitGroup("a rebalance", group -> group.groupEpoch() > epoch);
        StreamsGroupDescription group = awaitBalance(1);
        var west = member(group, "c");
        check(west.clientTags().equals(Map.of("zone", "west")), "the member's tags: " + west);
        Set<Integer> inWest = new HashSet<>(active(west));
        inWest.addAll(standby(west));
        check(!isHighwater || inWest.size() == PARTITIONS, "each task in both zones: " + group);
        checkCounting();
    }

    /** A new instance gets its share. Only Highwater lets it warm up first, here one task at a time. */
    private void warmup(boolean isHighwater) throws Exception {
        configure("streams.num.warmup.replicas", "1");
        configure("streams.acceptable.recovery.lag", "0");
        // Longer than the test waits: only reported offsets may end a warm-up.
        configure("streams.task.offset.interval.ms", "600000");
        start("a");
        checkCounting();
        start("b");
        AtomicInteger most = new AtomicInteger();
        awaitGroup("three tasks at the new instance", group -> {
            most.accumulateAndGet(group.members().stream().mapToInt(member -> partitions(member.assignment().warmupTasks()).size()).sum(),
                Math::max);
            return group.members().stream().allMatch(member -> active(member).size() == 3);
        });
        check(most.get() == (isHighwater ? 1 : 0), "another number of warm-up tasks than " + most);
        awaitBalance(0);
        checkCounting();
    }
}
