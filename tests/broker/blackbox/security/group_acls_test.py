"""ACLs for groups, which come from Debian's slapd or from a token's claim."""

import signal
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.broker.support.group_acls import AUTHORIZER, NODE, RULES, DirectoryGroupTest, GroupTest
from tests.harness.security.identity_providers import OAuthProvider, SigningKey
from tests.harness.security.ldap_server import USERS, group, person, user_dn
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import Op, errors, fetch_request, fetched
from tests.harness.wire.group_rights import (
    ABSENT,
    CLUSTER_DENIED,
    DISABLED,
    NO_DIRECTORY,
    PRESENT,
    TOPIC_DENIED,
    UNAVAILABLE,
    acl,
    grant,
    look_up,
    may_write,
    own_groups,
)
from tests.harness.wire.sasl_client import SCRAM, SaslConnection

ANN = ["engineering", "payments"]


class DirectoryGroups(DirectoryGroupTest):
    def test_nested_groups_allow_and_deny_and_are_reported(self):
        node = self.start_with()
        ann, bob, eve, root = (self.connect().plain(name) for name in ("ann", "bob", "eve", "root"))
        self.assertEqual([self.writable(user) for user in (ann, bob, eve)], [["team", "open", "staff"], ["open", "staff"], ["open"]])
        self.assertEqual((own_groups(ann), own_groups(bob)), (ANN, []))
        self.assertEqual(own_groups(self.connect().scram("ann")), [])
        node.wait_for("principal=Group:contractors")
        self.assertEqual(ann.request("DescribeCluster", 0, Principals=["User:bob"])["ErrorCode"], CLUSTER_DENIED)
        for principal, expected in (("User:ann", (PRESENT, ANN)), ("User:nobody", (ABSENT, [])), ("User:guest", (DISABLED, [])),
                                    ("User:*", (ABSENT, [])), ("Group:engineering", (PRESENT, ["ann", "eve"])), ("Group:Admins", (ABSENT, [])),
                                    ("User:ANN", (PRESENT, [])), ("ann", (NO_DIRECTORY, []))):
            self.assertEqual(look_up(root, principal), expected, principal)
        grant(root, acl("Group:Payments", Op.READ, "x"), acl("group:payments", Op.READ, "x"), acl("User:ann", Op.READ, "x", host="10.0.0.*"))
        for cause in "has no group with exactly this name", "must begin with User: or Group:", "a host must be":
            node.wait_for(cause)
        self.assertEqual(node.output.count("matches nobody"), 3)

    def test_open_connections_follow_the_directory(self):
        self.start_with({"highwater.cores": 1, "highwater.ldap.cache.ms": 3_600_000})
        ann, bob, eve, root, waiting = (self.connect().plain(name) for name in ("ann", "bob", "eve", "root", "ann"))
        with ThreadPoolExecutor() as pool:
            self.assertEqual(self.writable(eve), ["open"])
            fetch = pool.submit(waiting.request, "Fetch", 12, MaxWaitMs=PATIENCE * 1000, MinBytes=1, MaxBytes=1 << 20, **fetch_request("team", 1))
            self.directory.change_member("delete", "payments", user_dn("ann"))
            self.directory.change_member("add", "engineering", user_dn("bob"))
            self.directory.change(f"dn: {user_dn('eve')}\nchangetype: modify\ndelete: employeeType\n")
            until(PATIENCE, "ann's loss", lambda: own_groups(ann) == [])
            until(PATIENCE, "bob's gain", lambda: own_groups(bob) == ANN)
            self.assertTrue(eve.closes_silently())
            # With one core, this later end shows that the waiting connection has seen the changes too.
            self.directory.change(f"dn: {user_dn('root')}\nchangetype: delete\n")
            self.assertTrue(root.closes_silently())
            self.assertEqual((may_write(ann, "team"), may_write(bob, "team")), (False, True))
            self.assertEqual((errors(fetch.result()), fetched(fetch.result())), ({TOPIC_DENIED}, b""))
        self.assertIn("no enabled account", self.login_fails(self.connect().plain, "root"))

    def test_an_outage_keeps_known_groups_for_a_time_and_never_lifts_a_deny(self):
        node = self.start_with({"highwater.ldap.groups.for": SCRAM[0], "ldap.retry.timeout.ms": 2000, "ldap.com.sun.jndi.ldap.read.timeout": 500})
        eve, ann = self.connect().plain("eve"), self.connect().scram("ann")
        self.assertEqual(own_groups(ann), ANN)
        self.directory.send(signal.SIGSTOP)
        until(PATIENCE, "unknown groups", lambda: self.assertEqual(self.writable(eve), ["open"]) or own_groups(eve) is None)
        node.wait_for("Users keep their last known account status and groups")
        until(PATIENCE, "unknown groups", lambda: own_groups(ann) is None)
        self.assertEqual([self.writable(user) for user in (eve, ann, self.connect().scram("ann"))], [["open"]] * 3)
        self.assertEqual(look_up(self.admin, "User:nobody")[0], UNAVAILABLE)
        self.directory.send(signal.SIGCONT)
        try:
            until(PATIENCE, "ann's groups", lambda: may_write(ann, "team"))
        except AssertionError as error:
            self.fail(f"{error}\nThe node:\n{node.output[-2000:]}\nThe directory:\n{self.directory.output[-2000:]}")

    def test_groups_that_the_account_cannot_see_are_unknown(self):
        node = self.start_with({"ldap.group.object.class": "groupOfUniqueNames"})
        self.assertEqual(self.writable(self.connect().plain("eve")), ["open"])
        node.wait_for("no group with members is readable")

    def test_member_uid_may_hold_names_and_dns(self):
        self.directory.change(f"dn: cn=contractors,{USERS}\nobjectClass: posixGroup\ncn: contractors\ngidNumber: 1\n"
                              f"memberUid: bob\nmemberUid: {user_dn('eve')}\n")
        self.start_with({"ldap.group.search.base": USERS, "ldap.group.object.class": "posixGroup", "ldap.group.member.attribute": "memberUid"})
        self.assertEqual([own_groups(self.connect().plain(name)) for name in ("ann", "bob", "eve")], [[], ["contractors"], ["contractors"]])
        self.assertEqual(look_up(self.admin, "Group:contractors"), (PRESENT, ["bob", "eve"]))

    def test_a_user_whose_searches_fail_does_not_keep_others_from_leaving(self):
        node = self.start_with({"highwater.cores": 1})
        self.directory.change(person("zoe", "employeeType: staff"))
        connections = {name: self.connect().plain(name) for name in ("ann", "eve", "bob", "root", "zoe")}
        # Its second name exceeds the limit of a search's response.
        self.directory.change(group("large", *(user_dn(name) for name in connections if name != "bob")).rstrip() + f"\ncn: {'x' * 1_100_000}\n")
        node.wait_for("Users keep their last known account status and groups")
        self.directory.change(f"dn: {user_dn('bob')}\nchangetype: delete\n")
        self.assertTrue(connections["bob"].closes_silently())

    def test_a_refused_search_account_is_not_tried_at_each_lookup(self):
        self.start_with({"ldap.java.naming.security.credentials": "old"})
        self.assertEqual(look_up(self.admin, "User:ann")[0], UNAVAILABLE)
        until(PATIENCE, "the failed bind", lambda: "err=49" in self.directory.output)
        for number in range(20):
            self.assertEqual(look_up(self.admin, f"User:{number}")[0], UNAVAILABLE)
        # The review of the ACLs and the refresh may have begun their binds at the same time as the first lookup.
        self.assertLessEqual(self.directory.output.count("err=49"), 3)

    def test_a_delegation_token_sheds_no_deny(self):
        node = self.start_with()
        tokens = [self.delegation_token(self.connect().plain(name)) for name in ("eve", "bob")]
        of_scram_user = self.delegation_token(self.connect().scram("ann"))
        self.assertEqual(self.writable(self.connect().scram(*tokens[0])), ["open"])
        node.wait_for("delegation tokens stay valid when their owner leaves")
        node.stop()
        self.start(NODE | {"PLAIN": {}}, self.settings({"highwater.ldap.groups.for": "DELEGATION_TOKEN"}))
        eve, bob = (self.connect().scram(*token) for token in tokens)
        self.assertEqual((self.writable(eve), self.writable(bob)), (["open"], ["open", "staff"]))
        self.assertEqual(self.writable(self.connect().scram(*of_scram_user)), ["open"])
        self.directory.change(f"dn: {user_dn('bob')}\nchangetype: delete\n")
        self.assertTrue(bob.closes_silently())
        self.login_fails(self.connect().scram, *tokens[1])

    def test_a_certificate_gets_the_groups_of_its_name(self):
        port, controller = free_port(), free_port()
        self.start_with(self.authority.pem_settings(self.authority.issue("/CN=node")) | {
            "listeners": f"SECURE://127.0.0.1:{self.port},TLS://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller}",
            "advertised.listeners": f"SECURE://localhost:{self.port},TLS://localhost:{port}", "controller.quorum.bootstrap.servers": f"127.0.0.1:{controller}",
            "listener.security.protocol.map": "SECURE:SASL_PLAINTEXT,TLS:SSL,CONTROLLER:PLAINTEXT", "ssl.client.auth": "required",
            "ssl.principal.mapping.rules": "RULE:CN=(.*)/$1/", "listener.name.tls.highwater.ldap.groups.for": "SSL"})
        for name, expected in ("ann", ["team", "open", "staff"]), ("eve", ["open"]), ("robot", ["open", "staff"]), ("ANN", ["open"]):
            with SaslConnection(port) as connection:
                connection.socket = self.authority.context(self.authority.issue(f"/CN={name}")).wrap_socket(connection.socket, server_hostname="127.0.0.1")
                self.assertEqual(self.writable(connection), expected, name)

    def test_a_refused_password_reaches_the_directory_once(self):
        self.start_with()
        with ThreadPoolExecutor(12) as pool:
            list(pool.map(lambda connection: self.login_fails(connection.plain, "ann", "old"), [self.connect() for _ in range(24)]))
        self.assertTrue(self.connect().plain("ann").is_served())
        self.assertEqual(self.directory.output.count("err=49"), 1)


class TokenGroups(GroupTest):
    def setUp(self):
        super().setUp()
        self.provider = OAuthProvider(SigningKey(self.folder, "key"))
        self.addCleanup(self.provider.close)
        self.settings = AUTHORIZER | self.provider.broker_settings() | {"highwater.oauthbearer.groups.claim.name": "groups"}

    def log_in(self, **claims):
        return self.connect().bearer(self.provider.token("ann", **claims))

    def test_a_claim_gives_groups_and_an_overage_lifts_no_deny(self):
        node = self.start(NODE | {"OAUTHBEARER": {}}, self.settings)
        self.set_rules()
        for claims, expected in (({"groups": ["engineering"]}, ["team", "open", "staff"]), ({}, ["open", "staff"]), ({"groups": "contractors"}, ["open"]),
                                 ({"_claim_names": {"groups": "src1"}}, ["open"]), ({"hasgroups": True}, ["open"]), ({"groups": [{"id": 1}]}, ["open"])):
            self.assertEqual(self.writable(self.log_in(**claims)), expected, claims)
        node.wait_for("as it does for a user in too many groups")
        ann = self.log_in(groups=["engineering"])
        self.assertGreater(ann.producer_id()[0], -1)
        self.assertEqual(self.writable(ann.bearer(self.provider.token("ann", groups=["contractors"]))), ["open"])
        self.assertEqual(self.writable(self.connect().scram(*self.delegation_token(ann))), ["open"])

    def test_groups_reach_the_controller(self):
        accounts = {"PLAIN": {"username": "node", "password": "node-secret", "user_node": "node-secret"}}
        self.start_pair(NODE | {"OAUTHBEARER": {}}, accounts, self.settings)
        grant(self.connect().scram("node"), *RULES)
        self.assertEqual(self.log_in(groups=["engineering"]).create_topic("team-1", 1), 0)
        self.assertEqual(self.log_in(groups=["admins"]).create_topic("other", 1), 0)
        self.assertEqual(self.log_in().create_topic("staff", 1), 0)
        self.assertEqual(self.log_in(groups=["engineering", "contractors"]).create_topic("team-2", 1), TOPIC_DENIED)

    def test_a_group_acl_without_a_source_of_groups_gets_a_warning(self):
        node = self.start(NODE, AUTHORIZER)
        grant(self.connect().scram("node"), RULES[0])
        node.wait_for("matches nobody, because no user has groups")


if __name__ == "__main__":
    unittest.main()
