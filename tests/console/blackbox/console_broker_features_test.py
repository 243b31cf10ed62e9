"""The console on brokers with ACLs, LDAP logins and tiered storage."""

import unittest

from tests.broker.blackbox import tiered_restore_test
from tests.broker.blackbox.ldap_test import LdapTest
from tests.harness.cases.tiered_case import TOPIC, OneNodeTest
from tests.harness.paths import BINARY
from tests.harness.security.ldap_server import USERS
from tests.harness.services import Platform
from tests.harness.storage.tiered_restore import SKIPPED
from tests.harness.waiting import PATIENCE, until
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


class RestoredTopic(tiered_restore_test.StoreTest):
    def test_the_console_finds_the_newest_records_across_the_skipped_offsets(self) -> None:
        self.fill()
        self.new_cluster()
        self.restore()
        self.write(2)
        console = self.enterContext(Platform(BINARY, bootstrap=self.node.bootstrap)).start("console")
        page = console.get(f"/api/topics/{tiered_restore_test.TOPIC}/records?limit=5").json()
        self.assertEqual([record["offset"] for record in page["records"]], [SKIPPED + 25, SKIPPED + 24, 23, 22, 21])


if __name__ == "__main__":
    unittest.main()
