"""A service accepts no work whose owner it cannot check, and checks stored work as soon as it can."""

import json
import unittest
from pathlib import Path

from tests.harness.connect.connect_api import cluster_settings, create, lines_in, status, wait_for_lines, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok
from tests.harness.services import Platform, Service
from tests.platform.support.teams import BROKER, PREFIXED, copy, eventually, stream
from tests.platform.support.topic_use import run

LOSS = "User:ann no longer has READ on topic b.pay."
SERVICE_LOGIN = {"sasl.mechanism": "SCRAM-SHA-512", "highwater.login.mechanisms": "SCRAM-SHA-512,PLAIN",
                 "sasl.jaas.config": 'org.apache.kafka.common.security.scram.ScramLoginModule required username="service" password="secret";'}


class UncheckedOwners(unittest.TestCase):
    def setUp(self) -> None:
        self.platform = platform = self.enterContext(Platform(BINARY, BROKER, secure=True))
        self.ann = platform.add_user("ann")
        platform.allow("ann", "All", "--topic", "a.", "--topic", "_confluent-ksql-", "--group", "connect-a.", *PREFIXED)
        platform.allow("ann", "Read", "--topic", "b.pay")
        platform.tool("topics", "--create", "--topic", "b.pay", "--partitions", "1")
        self.file = f"{platform.folder}/files/a.sink/out"
        self.sink = {"connector.class": "FileStreamSink", "topics": "b.pay", "file": self.file}

    def start(self, login: dict[str, str]) -> tuple[Service, Service]:
        platform, shared = self.platform, login | {"highwater.login.cache.ms": 200}
        return (platform.start("sql-server", shared | {"ksql.streams.state.dir": f"{platform.folder}/state", "ksql.streams.commit.interval.ms": 100}),
                platform.start("connect", shared | cluster_settings("connect") | {
                    "highwater.file.allowed.paths": platform.folder, "highwater.file.restricted.path": f"{platform.folder}/files"}))

    def create_view(self, sql: Service) -> None:
        ok(sql.as_user(self.ann).post("/ksql", {"ksql": stream("pay", "b.pay") + copy("seen", "a.seen", "pay"),
                                                "streamsProperties": {"auto.offset.reset": "earliest"}}))

    def pay(self) -> None:
        self.platform.tool("produce", "b.pay", input='{"v": 1}\n')

    def wait_for_copies(self, count: int) -> None:
        eventually("the view's rows", lambda: len(self.platform.committed("a.seen").splitlines()) == count)
        wait_for_lines(self.file, count)

    def withdraw(self) -> None:
        self.platform.tool("acls", "--remove", "--force", "--allow-principal", "User:ann", "--operation", "Read", "--topic", "b.pay")

    def wait_until_held(self, sql: Service, worker: Service) -> None:
        eventually("the query's pause", lambda: LOSS in sql.get("/highwater/owners").text)
        self.assertEqual(wait_for_states(worker, "a.sink", "PAUSED", "PAUSED")["problem"]["cause"], LOSS)

    def cluster_status(self, sql: Service, worker: Service) -> str:
        return str(run(self.platform, "status", "--sql", sql.url, "--connect", worker.url, "-o", "json").stdout)

    def test_a_service_without_describe_is_reported_and_accepts_work_once_it_has_the_right(self) -> None:
        self.platform.add_user("service")
        self.platform.allow("service", "All", "--topic", "*", "--group", "*", "--transactional-id", "*")
        sql, worker = self.start(SERVICE_LOGIN)
        ok(sql.as_user(self.ann).post("/ksql", {"ksql": stream("early", "b.pay")}))
        for response in (sql.as_user(self.ann).post("/ksql", {"ksql": copy("unchecked", "a.unchecked", "early")}),
                         worker.as_user(self.ann).put("/connectors/a.sink/config", self.sink)):
            self.assertEqual((response.status, "User:service needs DESCRIBE on the cluster" in response.text), (403, True), response)
        self.assertNotIn("a.unchecked", self.platform.tool("topics", "--list"))
        report = json.loads(self.cluster_status(sql, worker))
        self.assertLessEqual({each["code"] for each in report["problems"]}, {"slow_disks", "disks_almost_full"})  # those of the machine

        self.platform.allow("service", "Describe", "--cluster")
        self.create_view(sql)
        create(worker.as_user(self.ann), "a.sink", self.sink)
        self.pay()
        self.wait_for_copies(1)
        self.withdraw()
        self.wait_until_held(sql, worker)
        self.assertIn("owners", report["skipped"])
        for name in ("SQL", "Connect"):
            self.assertRegex("\n".join(report["notes"]), f"{name} cannot check owners.*DESCRIBE on the cluster")
        self.assertNotIn("owners", json.loads(self.cluster_status(sql, worker))["skipped"])

    def test_work_that_was_stored_without_grants_is_checked(self) -> None:
        # For the user of a password file, a service stores what 1.2.0 did for a user with a token or a static password.
        passwords = Path(self.platform.folder, "passwords")
        passwords.write_text("".join(f"{name}: {password}\n" for name, password in (self.ann, self.platform.auth)))
        sql, worker = self.start({"highwater.login.password.file": str(passwords)})
        self.withdraw()  # no ACL applies to such a user
        self.create_view(sql)
        create(worker, "of-admin", self.sink | {"file": f"{self.platform.folder}/files/other"})
        # For a user with SCRAM, it stored her account.
        account = {"directory": False, "scram": True, "hasLeft": False, "groupsKnown": True, "groups": []}
        record = {"properties": self.sink | {"name": "a.sink", "highwater.restricted": "true"}, "owner": "User:ann",
                  "ownerAccount": {"principal": "User:ann", "allowsIfNoAcl": False, "grants": [], "account": account}}
        self.platform.allow("ann", "Read", "--topic", "b.pay")
        self.platform.tool("produce", "connect-config", "-k", "|", input=f"connector-a.sink|{json.dumps(record)}\n")
        self.pay()
        self.wait_for_copies(1)
        eventually("the commit", lambda: ok(worker.get("/connectors/a.sink/offsets"))["offsets"])
        self.assertNotIn("Pausing", sql.output + worker.output)
        sql.stop()
        worker.stop()

        self.withdraw()
        self.pay()
        sql, worker = self.start({})
        self.wait_until_held(sql, worker)
        self.assertEqual((len(self.platform.committed("a.seen").splitlines()), len(lines_in(self.file))), (1, 1))
        wait_for_lines(f"{self.platform.folder}/files/other", 2)
        self.assertNotIn("problem", status(worker, "of-admin"))
        self.platform.allow("ann", "Read", "--topic", "b.pay")
        self.wait_for_copies(2)


if __name__ == "__main__":
    unittest.main()
