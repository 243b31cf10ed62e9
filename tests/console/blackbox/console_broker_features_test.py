"""The console on brokers with ACLs, LDAP logins and tiered storage."""

import unittest

from tests.broker.support.ldap_logins import LdapTest
from tests.broker.support.tiered_store import StoreTest
from tests.harness.cases.tiered_case import TOPIC, OneNodeTest
from tests.harness.paths import BINARY
from tests.harness.security.ldap_server import USERS
from tests.harness.services import Platform
from tests.harness.storage.tiered_restore import SKIPPED
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client, group_members, idle_members
from tests.harness.wire.sasl_client import SCRAM, password_settings


class Acls(unittest.TestCase):
    def test_the_console_explains_and_warns(self):
        platform = self.enterContext(Platform(BINARY, secure=True))
        console = platform.start("console")
        platform.allow("shop", "Read", "--topic", "orders")
        platform.tool("acls", "--add", "--deny-principal", "Group:shop", "--topic", "orders")
        (warning,) = until(PATIENCE, "the warning", lambda: console.get("/api/acls/warnings").json())
        self.assertIn("no user has groups", warning)
        (verdict,) = console.get("/api/acls/explanation?resource=TOPIC&name=orders&user=shop&operation=DESCRIBE").json()["verdicts"]
        self.assertEqual((verdict["answer"], verdict["reason"]), ("allowed", "ALLOW User:shop READ on TOPIC 'orders'"))
        for query in ("resource=ANY&name=a", "resource=TOPIC", "resource=TOPIC&name=a&operation=X", "resource=TOPIC&name=a&host=::1"):
            self.assertEqual(console.get(f"/api/acls/explanation?{query}").status, 400, query)

    def test_a_host_may_be_an_address_range(self):
        console = self.enterContext(Platform(BINARY, secure=True)).start("console")
        acl = {"principal": "User:shop", "permission": "ALLOW", "operation": "READ", "resource": "TOPIC", "name": "orders", "pattern": "LITERAL"}
        refused = console.post("/api/acls", {"acls": [acl | {"host": "10.1.0.0/33"}]})
        self.assertEqual((refused.status, "10.1.0.0/33" in refused.text), (400, True), refused)
        self.assertEqual(console.post("/api/acls", {"acls": [acl | {"host": "10.1.0.0/16"}]}).status, 200)
        until(PATIENCE, "the ACL", lambda: console.get("/api/acls").json())
        self.assertEqual(console.get("/api/acls/warnings").json(), [])
        for host, answer in ("10.1.2.3", "allowed"), ("10.2.2.3", "denied"):
            (verdict,) = console.get(f"/api/acls/explanation?resource=TOPIC&name=orders&user=shop&operation=READ&host={host}").json()["verdicts"]
            self.assertEqual(verdict["answer"], answer)


class Groups(unittest.TestCase):
    def setUp(self):
        self.platform = self.enterContext(Platform(BINARY, idle_members.SETTINGS))
        self.console = self.platform.start("console")
        self.platform.tool("topic", "create", "jobs", "-p", "1")

    def test_a_group_and_its_dead_letter_topic_name_each_other(self):
        def wait_for(expected):
            until(PATIENCE, str(expected), lambda: self.console.get("/api/share-group?id=queue").json()["dead_letters"] == expected)

        self.platform.tool("share-groups", "--reset-offsets", "--group", "queue", "--topic", "jobs", "--to-earliest", "--execute")
        wait_for(None)
        self.platform.tool("topic", "create", "dlq.jobs", "-p", "1")
        for group, topic in ("queue", "dlq.jobs"), ("other", "dlq.other"):
            self.platform.tool("configs", "--alter", "--group", group, "--add-config", f"errors.deadletterqueue.topic.name={topic}")
        wait_for({"topic": "dlq.jobs", "problem": "topic dlq.jobs needs errors.deadletterqueue.group.enable=true"})
        self.assertEqual(self.console.get("/api/topics/dlq.jobs/dead-letter-groups").json(), {"enabled": False, "groups": []})
        self.platform.tool("configs", "--alter", "--topic", "dlq.jobs", "--add-config", "errors.deadletterqueue.group.enable=true")
        wait_for({"topic": "dlq.jobs", "problem": None})
        self.assertEqual(self.console.get("/api/topics/dlq.jobs/dead-letter-groups").json(), {"enabled": True, "groups": ["queue"]})

    def test_a_streams_member_has_its_instance_id_and_tags(self):
        speaker = group_client.Speaker(self.platform.node.port)
        self.addCleanup(speaker.close)
        group_client.find_coordinator(speaker, "count")
        member = group_members.StreamsMember("count", "thread", group_members.counting_topology("jobs", "count"))
        until(PATIENCE, "the join", lambda: member.beat(speaker.call, InstanceId="pod-0", ClientTags=[{"Key": "zone", "Value": "a"}])["ErrorCode"] == 0)
        group = self.console.get("/api/streams-group?id=count").json()
        self.assertEqual([group["assignor"], *(group["members"][0][key] for key in ("instance_id", "tags", "warmup"))], ["sticky", "pod-0", {"zone": "a"}, []])


class Ldap(LdapTest):
    def test_a_service_tells_an_outage_from_a_deleted_user(self):
        self.start_with()
        platform = self.enterContext(Platform(BINARY, bootstrap=f"localhost:{self.port}"))
        settings = password_settings(SCRAM[0], "node") | {"highwater.login.mechanisms": "PLAIN", "highwater.login.cache.ms": 100}
        console = platform.start("console", settings)
        ann, bob = (console.as_user((name, f"{name}-secret")) for name in ("ann", "Bob"))
        self.assertEqual([user.get("/api/session").json()["user"] for user in (ann, bob)], ["User:ann", "User:Bob"])
        self.assertEqual(console.as_user(("ann", "wrong")).get("/api/session").status, 401)
        self.directory.change(f"dn: uid=Bob,{USERS}\nchangetype: delete\n")
        until(PATIENCE, "the deleted user's refusal", lambda: bob.get("/api/session").status == 401)
        self.directory.kill()
        self.assertEqual(until(PATIENCE, "the outage", lambda: {ann.get("/api/session").status} - {200}), {503})


class LostObjects(OneNodeTest):
    def test_the_console_shows_a_finding(self) -> None:
        self.start({"local.retention.bytes": 1})
        self.write(14)
        self.log.wait_tiered(11)
        self.objects()[1].unlink()
        console = self.enterContext(Platform(BINARY, bootstrap=self.node.bootstrap)).start("console")
        [cause] = until(PATIENCE, "a cause", lambda: [one for problem in console.get("/api/health").json()["problems"] for one in problem["causes"]])
        self.assertEqual([cause["code"], cause["examples"]], ["remote_records_missing", [f"{TOPIC}-0 on broker 1"]])


class RestoredTopic(StoreTest):
    def test_the_console_finds_the_newest_records_across_the_skipped_offsets(self) -> None:
        self.fill()
        self.new_cluster()
        self.restore()
        self.write(2)
        console = self.enterContext(Platform(BINARY, bootstrap=self.node.bootstrap)).start("console")
        page = console.get(f"/api/topics/{TOPIC}/records?limit=5").json()
        self.assertEqual([record["offset"] for record in page["records"]], [SKIPPED + 25, SKIPPED + 24, 23, 22, 21])


if __name__ == "__main__":
    unittest.main()
