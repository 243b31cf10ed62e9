// Prints seeded ACL histories with the decisions of Apache's StandardAuthorizer, for machines/access.
// Columns: kind, number, name, principal, host, resource type, pattern type, operation, permission. Kinds and their number:
//   n  a new authorizer; allow.everyone.if.no.acl.found      + -  an ACL is added or removed; its id
//   d  authorize; 1 if allowed      t  authorizeByResourceType; 1 if allowed      f  a filter ("-" is null); its matches
import java.net.InetAddress;
import java.util.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.metrics.Metrics;
import org.apache.kafka.common.metrics.internals.PluginMetricsImpl;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.security.auth.*;
import org.apache.kafka.common.utils.internals.SecurityUtils;
import org.apache.kafka.metadata.authorizer.*;
import org.apache.kafka.server.authorizer.*;

public class AclVectors {
    record Client(KafkaPrincipal principal, InetAddress clientAddress, String listenerName, SecurityProtocol securityProtocol,
                  int requestType, int requestVersion, String clientId, int correlationId) implements AuthorizableRequestContext {}

    static final Random random = new Random(1);
    static final StringBuilder out = new StringBuilder();
    static boolean withRanges;

    @SafeVarargs
    static <T> T pick(T... choices) {
        return choices[random.nextInt(choices.length)];
    }

    static void print(Object... columns) {
        out.append(String.join(" ", Arrays.stream(columns).map(column -> Objects.toString(column, "-")).toList())).append('\n');
    }

    static void printAcl(String kind, int id, StandardAcl acl) {
        print(kind, id, acl.resourceName(), acl.principal(), acl.host(), acl.resourceType().code(), acl.patternType().code(),
              acl.operation().code(), acl.permissionType().code());
    }

    // Few letters, so that names are often prefixes of each other.
    static String name(int longest) {
        StringBuilder name = new StringBuilder();
        for (int left = random.nextInt(longest); left >= 0; left--) name.append(pick("a", "a", "a", "b", "b", "h", "*"));
        return name.toString();
    }

    static ResourceType type() {
        return ResourceType.fromCode(pick(2, 2, 2, 2, 2, 2, 3, 4 + random.nextInt(4)).byteValue());
    }

    static AclOperation operation() {
        return AclOperation.fromCode(pick(3, 4, 8, pick(6, 7, 10, 11), 3 + random.nextInt(13)).byteValue());
    }

    static String aclHost() {
        if (!withRanges) return pick("*", "*", "*", "10.0.0.1", pick("::1", "0:0:0:0:0:0:0:1"));
        return pick("10.0.0.1", "10.0.0.0/24", "10.0.0.77/24", "10.0.0.0/31", "10.0.0.1/32", "10.0.0.128/25", "10.0.0.0/7", "0.0.0.0/0",
            "128.0.0.0/1", "::/0", "::1/128", "2001:db8::/32", "2001:DB8:0:0:0:0:0:5/127", "2001:db8:8000::/33", "fe80::/10",
            // Not valid, but a release before 4.4 stores any host.
            pick("10.0.0.0/33", "10.0.0/24", "10.0.0.0/", "/0", "::/129", "*/0"));
    }

    static String clientHost() {
        if (!withRanges) return pick("10.0.0.1", "10.0.0.1", "10.0.0.2", "::1");
        return pick("10.0.0.0", "10.0.0.1", "10.0.0.2", "10.0.0.127", "10.0.0.128", "10.0.0.255", "10.0.1.0", "9.255.255.255", "11.255.255.255",
            "12.0.0.0", "192.168.0.1", "::1", "::2", "2001:db8::4", "2001:db8::6", "2001:db8:8000::", "2001:db9::", "febf::1");
    }

    static void change(StandardAuthorizer authorizer, TreeMap<Integer, StandardAcl> acls, int id) {
        if (!acls.isEmpty() && random.nextInt(5) == 0) {
            int old = pick(acls.keySet().toArray(new Integer[0]));
            authorizer.removeAcl(new Uuid(1, old));
            printAcl("-", old, acls.remove(old));
            return;
        }
        var acl = new StandardAcl(type(), name(3), pick(PatternType.LITERAL, PatternType.PREFIXED),
            pick("User:a", "User:a", "User:b", "User:*", "User:*", pick("User:root", "Group:a", "Group:*")),
            aclHost(), pick(operation(), operation(), AclOperation.ALL),
            pick(AclPermissionType.ALLOW, AclPermissionType.ALLOW, AclPermissionType.DENY));
        if (acls.containsValue(acl)) return;
        acls.put(id, acl);
        authorizer.addAcl(new Uuid(1, id), acl);
        printAcl("+", id, acl);
    }

    static void decide(StandardAuthorizer authorizer, String kind) throws Exception {
        String principal = pick("User:a", "User:a", "User:a", "User:b", pick("User:c", "User:root", "Group:a"));
        InetAddress host = InetAddress.getByName(clientHost());
        var client = new Client(SecurityUtils.parseKafkaPrincipal(principal), host, "", SecurityProtocol.PLAINTEXT, 0, 0, "", 0);
        // Apache skips wildcard ACLs, DENY included, for a longer name that starts with '*'. Highwater applies them.
        var resource = new ResourcePattern(type(), name(4).replaceFirst("^[*].+", "*"), PatternType.LITERAL);
        AclOperation operation = operation();
        AuthorizationResult result = kind.equals("t")
            ? authorizer.authorizeByResourceType(client, operation, resource.resourceType())
            : authorizer.authorize(client, List.of(new Action(operation, resource, 1, false, false))).get(0);
        print(kind, result == AuthorizationResult.ALLOWED ? 1 : 0, resource.name(), principal, host.getHostAddress(),
              resource.resourceType().code(), 3, operation.code());
    }

    static void filter(StandardAuthorizer authorizer) {
        var pattern = new ResourcePatternFilter(pick(type(), ResourceType.ANY), pick(name(3), null),
                                                PatternType.fromCode((byte) (1 + random.nextInt(4))));
        var entry = new AccessControlEntryFilter(pick(null, null, "User:a", "User:*"), withRanges ? pick(null, aclHost(), clientHost()) : pick(null, null, "*"),
            pick(AclOperation.ANY, AclOperation.ANY, operation()), AclPermissionType.fromCode(pick(1, 1, 2, 3).byteValue()));
        int count = 0;
        for (AclBinding unused : authorizer.acls(new AclBindingFilter(pattern, entry))) count++;
        print("f", count, pattern.name(), entry.principal(), entry.host(), pattern.resourceType().code(), pattern.patternType().code(),
              entry.operation().code(), entry.permissionType().code());
    }

    public static void main(String[] arguments) throws Exception {
        for (int history = 0; history < 52; history++) {
            withRanges = history >= 40;
            var authorizer = new StandardAuthorizer();
            authorizer.configure(Map.of("super.users", "User:root", "allow.everyone.if.no.acl.found", history % 2 == 1));
            authorizer.withPluginMetrics(new PluginMetricsImpl(new Metrics(), Map.of()));
            authorizer.completeInitialLoad();
            print("n", history % 2);
            var acls = new TreeMap<Integer, StandardAcl>();
            for (int step = 0; step < 25; step++) {
                for (int i = 0; i < 3; i++) change(authorizer, acls, 3 * step + i);
                for (int i = 0; i < 12; i++) decide(authorizer, i < 10 ? "d" : "t");
                filter(authorizer);
            }
        }
        System.out.print(out);
    }
}
