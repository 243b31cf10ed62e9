// Checks address ranges in ACLs (KIP-1276) and the unregistration of a controller (KIP-1312) through the Java client.
// Reads one step per line, and answers "ok" or "FAIL why". Node 1 is the active controller; node 2 does not vote.
import static org.apache.kafka.common.acl.AclPermissionType.ALLOW;
import static org.apache.kafka.common.acl.AclPermissionType.DENY;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.serialization.StringSerializer;

public class ControllerAdmin {
    static String bootstrap;
    static Admin viaBroker, viaController;

    public static void main(String[] args) throws Exception {
        bootstrap = args[0];
        viaBroker = Admin.create(Map.of("bootstrap.servers", bootstrap));
        viaController = Admin.create(Map.of("bootstrap.controllers", args[1]));
        System.out.println("ok");
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            try {
                switch (words[0]) {
                    case "levels" -> levels();
                    case "forms" -> forms();
                    case "matching" -> matching(words[1], words[2]);
                    case "idempotence" -> idempotence();
                    case "unregister-running" -> unregisterRunning();
                    case "unregister-stopped" -> unregisterStopped();
                    default -> throw new IllegalArgumentException("unknown step");
                }
                System.out.println("ok");
            } catch (Exception problem) {
                problem.printStackTrace();
                System.out.println("FAIL " + line + ": " + problem);
            }
        }
    }

    static void levels() throws Exception {
        awaitControllers(1, 2);
        expect("a range at level 30", "UnsupportedVersionException", outcome(create(topicAcl("early", "10.0.0.0/8", ALLOW))));
        expect("level 32", "ok", setLevel(32, FeatureUpdate.UpgradeType.UPGRADE));
        expect("a range at level 32", "ok", outcome(create(topicAcl("early", "10.0.0.0/8", ALLOW))));
        expect("unregistering at level 32", "UnsupportedVersionException", unregister(viaBroker, 2));
        expect("back to 31", "InvalidUpdateVersionException", setLevel(31, FeatureUpdate.UpgradeType.SAFE_DOWNGRADE));
        expect("level 33", "ok", setLevel(33, FeatureUpdate.UpgradeType.UPGRADE));
        expect("back to 32", "InvalidUpdateVersionException", setLevel(32, FeatureUpdate.UpgradeType.UNSAFE_DOWNGRADE));
    }

    static void forms() throws Exception {
        List<String> valid = List.of("0.0.0.0/0", "10.9.8.7/8", "010.0.0.0/08", "10.0.0.1/32", "::/0", "2001:DB8::/32", "[2001:db8::]/+032",
                "fe80::%1/64", "64:ff9b::1.2.3.0/120", "1::/-0", "0:0:0:0:0:0:0:1/128", "a-name");
        for (String host : valid) expect(host, "ok", outcome(create(topicAcl("forms", host, ALLOW))));
        for (String host : List.of("", "/", "10.0.0.0/", "10.0.0/8", "256.0.0.0/8", "10.0.0.0/33", "10.0.0.0/-1", "10.0.0.0/008", "10.0.0.0/8/8",
                "10.0.0.0/255.0.0.0", "::/129", "::/-1", "1::2::3/64", "1:2:3:4:5:6:7/64", "1:2:3:4::5:6:7:8/64", "10000::/8", "::ffff:10.0.0.0/104"))
            expect("'" + host + "'", "InvalidRequestException", outcome(create(topicAcl("forms", host, ALLOW))));
        await("the hosts as they were written", () -> hosts("forms", null).equals(Set.copyOf(valid)));
        expect("a filter for an address", Set.of(), hosts("forms", "10.0.0.1"));
        expect("a filter for another spelling", Set.of(), hosts("forms", "10.0.0.0/8"));
        expect("a deletion", 1, viaBroker.deleteAcls(List.of(filter("forms", "10.9.8.7/8"))).all().get().size());
    }

    // A null DENY is none.
    record Case(String allow, String deny, boolean allowsIpv4, boolean allowsIpv6) {}

    // The client's address is 127.0.0.1 or ::1.
    static void matching(String server, String family) throws Exception {
        List<Case> cases = List.of(
                new Case("127.0.0.0/8", null, true, false), new Case("127.0.0.1/32", null, true, false),
                new Case("127.0.0.0/31", null, true, false), new Case("127.0.0.2/31", null, false, false),
                new Case("127.0.0.200/24", null, true, false), new Case("0.0.0.0/0", null, true, false),
                new Case("::/0", null, false, true), new Case("::1/128", null, false, true), new Case("::2/127", null, false, false),
                new Case("*", "127.0.0.0/30", false, true), new Case("*", "::/64", true, false),
                new Case("127.0.0.1", "127.0.0.0/8", false, false), new Case("127.0.0.0/8", "127.0.0.1", false, false),
                new Case("127.0.0.0/8", "127.0.1.0/24", true, false));
        try (Admin client = Admin.create(Map.of("bootstrap.servers", server))) {
            for (int i = 0; i < cases.size(); i++) {
                Case each = cases.get(i);
                String topic = "match-" + family + "-" + i;
                grant(topicAcl(topic, each.allow, ALLOW));
                if (each.deny != null) grant(topicAcl(topic, each.deny, DENY));
                boolean allowed = family.equals("4") ? each.allowsIpv4 : each.allowsIpv6;
                expect(each.toString(), allowed ? "UnknownTopicOrPartitionException" : "TopicAuthorizationException",
                        outcome(client.describeTopics(List.of(topic)).allTopicNames()));
            }
        }
    }

    // Without IDEMPOTENT_WRITE, a producer id needs WRITE on some topic.
    static void idempotence() throws Exception {
        viaBroker.createTopics(List.of(new NewTopic("orders", 1, (short) 1))).all().get();
        viaBroker.deleteAcls(List.of(AclBindingFilter.ANY)).all().get();
        ResourcePattern cluster = new ResourcePattern(ResourceType.CLUSTER, "kafka-cluster", PatternType.LITERAL);
        grant(new AclBinding(cluster, new AccessControlEntry("User:*", "*", AclOperation.ALL, ALLOW)));
        grant(new AclBinding(cluster, new AccessControlEntry("User:*", "*", AclOperation.IDEMPOTENT_WRITE, DENY)));
        grant(topicAcl("*", "10.0.0.0/8", ALLOW));
        // Topics may be described, so that only the producer id can be refused.
        grant(new AclBinding(topicAcl("*", "*", ALLOW).pattern(), new AccessControlEntry("User:*", "*", AclOperation.DESCRIBE, ALLOW)));
        expect("a producer outside the range", true, produce().contains("ClusterAuthorizationException"));
        grant(topicAcl("orders", "127.0.0.0/8", ALLOW));
        expect("a producer inside the range", "ok", produce());
        grant(new AclBinding(topicAcl("orders", "*", DENY).pattern(), new AccessControlEntry("User:*", "127.0.0.0/24", AclOperation.WRITE, DENY)));
        expect("a producer inside a denied range", true, produce().contains("ClusterAuthorizationException"));
    }

    static void unregisterRunning() throws Exception {
        for (Admin admin : List.of(viaBroker, viaController)) {
            expect("the active controller", "InvalidRequestException", unregister(admin, 1));
            expect("an unknown controller", "ControllerIdNotRegisteredException", unregister(admin, 9));
        }
        expect("a running controller", "ok", unregister(viaController, 2));
        grant(topicAcl("marker", "*", ALLOW)); // the node has now applied the removal
        awaitControllers(1, 2);
    }

    static void unregisterStopped() throws Exception {
        expect("a stopped controller", "ok", unregister(viaBroker, 2));
        awaitControllers(1);
        expect("a second time", "ControllerIdNotRegisteredException", unregister(viaController, 2));
        ResourcePattern cluster = new ResourcePattern(ResourceType.CLUSTER, "kafka-cluster", PatternType.LITERAL);
        create(new AclBinding(cluster, new AccessControlEntry("User:*", "127.0.0.0/8", AclOperation.ALTER, DENY))).get();
        await("the refusal without ALTER", () -> unregister(viaBroker, 2).equals("ClusterAuthorizationException"));
    }

    static String produce() {
        try (Producer<String, String> producer =
                new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", bootstrap), new StringSerializer(), new StringSerializer())) {
            producer.send(new ProducerRecord<>("orders", "x")).get();
            return "ok";
        } catch (Exception problem) {
            String causes = "";
            for (Throwable cause = problem; cause != null; cause = cause.getCause()) causes += cause.getClass().getSimpleName() + " ";
            return causes;
        }
    }

    static AclBinding topicAcl(String topic, String host, AclPermissionType permission) {
        return new AclBinding(new ResourcePattern(ResourceType.TOPIC, topic, PatternType.LITERAL),
                new AccessControlEntry("User:ANONYMOUS", host, AclOperation.ALL, permission));
    }

    static AclBindingFilter filter(String topic, String host) {
        return new AclBindingFilter(new ResourcePatternFilter(ResourceType.TOPIC, topic, PatternType.LITERAL),
                new AccessControlEntryFilter(null, host, AclOperation.ANY, AclPermissionType.ANY));
    }

    static Set<String> hosts(String topic, String host) throws Exception {
        return viaBroker.describeAcls(filter(topic, host)).values().get().stream().map(acl -> acl.entry().host()).collect(Collectors.toSet());
    }

    static Future<Void> create(AclBinding acl) {
        return viaBroker.createAcls(List.of(acl)).all();
    }

    // Returns when the broker has applied it.
    static void grant(AclBinding acl) throws Exception {
        create(acl).get();
        await(acl.toString(), () -> !viaBroker.describeAcls(acl.toFilter()).values().get().isEmpty());
    }

    static String setLevel(int level, FeatureUpdate.UpgradeType type) throws Exception {
        return outcome(viaBroker.updateFeatures(Map.of("metadata.version", new FeatureUpdate((short) level, type)), new UpdateFeaturesOptions()).all());
    }

    static String unregister(Admin admin, int id) throws Exception {
        return outcome(admin.unregisterController(id).all());
    }

    static void awaitControllers(Integer... ids) throws Exception {
        await("the controllers " + Arrays.toString(ids),
                () -> viaController.describeCluster().nodes().get().stream().map(Node::id).collect(Collectors.toSet()).equals(Set.of(ids)));
    }

    static String outcome(Future<?> future) throws InterruptedException {
        try {
            future.get();
            return "ok";
        } catch (ExecutionException problem) {
            return problem.getCause().getClass().getSimpleName();
        }
    }

    static void expect(String what, Object expected, Object found) {
        if (!expected.equals(found)) throw new IllegalStateException(what + ": expected " + expected + ", found " + found);
    }

    static void await(String what, Callable<Boolean> condition) throws Exception {
        for (long deadline = System.nanoTime() + 60_000_000_000L; !condition.call(); Thread.sleep(20))
            if (System.nanoTime() > deadline) throw new IllegalStateException("timed out waiting for " + what);
    }
}
