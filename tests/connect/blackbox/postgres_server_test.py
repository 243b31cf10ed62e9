"""The PostgreSQL source while its server stops, falls silent, fails over or is restored; and TLS."""

import os
import shutil
import subprocess
import tempfile
import unittest
from unittest import mock

from tests.connect.support.postgres_capture import CaptureTest, Copy
from tests.harness.databases.postgres import PASSWORD, USER, Postgres
from tests.harness.faults.relay import Relay
from tests.harness.paths import BINARY
from tests.harness.security.certificates import Authority

IMPATIENT = {"highwater.silence.timeout.ms": 1000}
POSITION = "[0-9A-F]+/[0-9A-F]+"


class Server(CaptureTest):
    binary = BINARY

    @classmethod
    def setUpClass(cls):
        cls.workers_certificate = os.path.join(cls.enterClassContext(tempfile.TemporaryDirectory()), "worker.pem")
        with mock.patch.dict(os.environ, PGSSLCERT=cls.workers_certificate, PGSSLKEY=cls.workers_certificate):
            super().setUpClass()

    def begin(self, name, config=None):
        """A table whose row 1 is delivered."""
        self.database.run(f"CREATE TABLE {name} (id int PRIMARY KEY); INSERT INTO {name} VALUES (1)")
        self.capture(name, config=config)
        self.rows(name, 1)
        self.wait_for_offset(name)

    def ids(self, name, count):
        return [row["id"] for _, row in self.rows(name, count)]

    def back_up(self):
        self.database.stop()
        copy = self.enterContext(Copy(self.database))
        self.database.start()
        return copy

    def move(self, name, server, config=None):
        self.lab.delete_all()
        self.capture(name, config=config, server=server)

    def test_a_paused_source_lets_its_server_stop_and_continues_afterwards(self):
        self.begin("paused", IMPATIENT)
        self.lab.worker.put("/connectors/paused/pause")
        self.lab.wait("the pause", lambda: [task["state"] for task in self.lab.worker.get("/connectors/paused/status").json()["tasks"]] == ["PAUSED"])
        self.database.run("INSERT INTO paused VALUES (2)")
        self.database.stop()
        self.database.start()
        self.lab.worker.put("/connectors/paused/resume")
        self.assertEqual(self.ids("paused", 2), [1, 2])

    def test_a_change_wakes_an_idle_source(self):
        self.database.run("CREATE TABLE idle (id int PRIMARY KEY)")
        self.capture("idle", config={"status.update.interval.ms": 3600000, "highwater.silence.timeout.ms": 3600000})
        self.wait_for_log("Reading the replication slot idle")
        for count in (1, 2, 3):
            self.database.run(f"INSERT INTO idle VALUES ({count})")
            self.assertEqual(self.ids("idle", count)[-1], count)

    def test_a_silent_connection_is_replaced(self):
        relay = Relay(self.database.port, 0)
        self.addCleanup(relay.close)
        self.begin("silent", IMPATIENT | {"database.port": relay.port})
        self.wait_for_log("Reading the replication slot silent")  # a silence during the connect has another message
        relay.round_trip = 3600
        self.database.run("INSERT INTO silent VALUES (2)")
        self.wait_for_log(f"{relay.port} has not responded for 1000 ms")
        relay.round_trip = 0
        relay.drop()
        self.assertEqual(self.ids("silent", 2), [1, 2])

    def test_a_server_that_waits_for_a_transaction_is_not_silent(self):
        self.database.run("CREATE TABLE slow (id int PRIMARY KEY)")
        with self.database.transaction("INSERT INTO slow VALUES (1)"):
            self.capture("slow", config=IMPATIENT)
            self.wait_for_log("but is working; it waits for transactionid")
        self.assertEqual(self.ids("slow", 1), [1])

    def test_offsets_of_the_first_release_and_of_debezium_continue(self):
        self.begin("older")
        for count, members in ((2, {"open_commit": 0, "open_changes": 0}), (3, {"txId": 700, "messageType": "INSERT"})):
            self.lab.worker.put("/connectors/older/stop")
            self.wait_for_slot("older", False)
            lsn = self.offset("older")["lsn"]
            change = {"partition": {"server": "older"}, "offset": {"lsn": lsn, "lsn_commit": lsn, "lsn_proc": lsn, "ts_usec": 1} | members}
            self.assertEqual(self.lab.worker.request("PATCH", "/connectors/older/offsets", {"offsets": [change]}).status, 200)
            self.database.run(f"INSERT INTO older VALUES ({count})")
            self.lab.worker.put("/connectors/older/resume")
            self.wait_for_offset("older")
            self.assertEqual(self.ids("older", count), list(range(1, count + 1)))

    def test_a_switchover_continues_if_the_standby_has_the_slot(self):
        self.begin("switched")
        standby = self.back_up()
        standby.follow(f"host=127.0.0.1 port={self.database.port} user={USER} password={PASSWORD}")
        self.database.run("INSERT INTO switched VALUES (2)")
        self.wait_for_offset("switched")
        self.move("switched", standby)
        standby_streams = int(standby.run("SHOW server_version_num")) >= 16_00_00
        if standby_streams:
            self.wait_for_slot("switched", True, standby)
        else:
            self.lab.wait_for_trouble("switched", "is a standby")
        self.database.run("INSERT INTO switched VALUES (3)")
        self.lab.wait("the standby", lambda: standby.rows("SELECT 1 FROM switched WHERE id = 3"))
        standby.run("SELECT pg_promote(); INSERT INTO switched VALUES (4)")
        self.assertEqual(self.ids("switched", 4), [1, 2, 3, 4])
        self.wait_for_offset("switched", standby)
        if standby_streams:  # that stream has no timeline, so the next one tells it
            self.move("switched", standby)
            standby.run("INSERT INTO switched VALUES (5)")
            self.wait_for_offset("switched", standby)
        self.assertEqual(self.offset("switched")["timeline"], 2)

        self.move("switched", self.database)
        self.assertRegex(self.lab.wait_for_failure("switched"), f"offset {POSITION} is on timeline 2 .* not in the history of this server's timeline 1 .which ends at {POSITION}")
        self.lab.delete_all()
        self.wait_for_slot("switched", False, standby)
        standby.run("SELECT pg_drop_replication_slot('switched')")
        self.move("switched", standby)
        self.assertRegex(self.lab.wait_for_failure("switched"), f"offset {POSITION}: it does not exist on this server, whose log ends at {POSITION}")

    def test_a_restored_server_fails_the_task_also_after_its_log_has_passed_the_offset(self):
        self.begin("restored")
        restored = self.back_up()
        self.database.run("INSERT INTO restored VALUES (2)")
        self.wait_for_offset("restored")
        recovered = self.enterContext(Copy(restored))
        restored.start()
        recovered.follow()
        recovered.run("SELECT pg_promote()")
        other = self.enterContext(Postgres())
        for server in (restored, recovered):
            server.run("INSERT INTO restored VALUES (3); SELECT pg_switch_wal(); INSERT INTO restored VALUES (4)")
        for server, cause in ((recovered, f"offset {POSITION} is on timeline 1, which this server left at {POSITION}"),
                              (other, f"offset {POSITION} is from the database system \\d+, but this server is \\d+, and its log ends at {POSITION}"),
                              (restored, f"log differs at {POSITION} from the one that was read up to the connector's offset {POSITION}")):
            self.move("restored", server)
            self.assertRegex(self.lab.wait_for_failure("restored"), cause)
        self.move("restored", restored, {"snapshot.mode": "when_needed"})
        self.assertEqual(self.ids("restored", 5)[:5], [1, 2, 1, 3, 4])

    def test_tls_checks_the_server_and_presents_the_client(self):
        ours, foreign = (Authority(os.path.join(self.platform.folder, name)) for name in ("ours", "foreign"))
        data = f"{self.database.folder}/data"
        for source, name in ((ours.issue("/CN=server", "IP:127.0.0.1"), "server.pem"), (ours.certificate, "ca.pem")):
            shutil.copy(source, f"{data}/{name}")
            os.chmod(f"{data}/{name}", 0o600)
            subprocess.run(["chown", "--reference", data, f"{data}/{name}"], check=True)
        with open(f"{data}/pg_hba.conf", "r+", encoding="utf-8") as file:
            rules = file.read()
            file.seek(0)
            file.write("hostssl all certified 127.0.0.1/32 cert\n" + rules)
        self.database.run("""CREATE USER certified SUPERUSER; CREATE TABLE secure (id int PRIMARY KEY); INSERT INTO secure VALUES (1); ALTER SYSTEM SET ssl = on;
                             ALTER SYSTEM SET ssl_cert_file = 'server.pem'; ALTER SYSTEM SET ssl_key_file = 'server.pem'; ALTER SYSTEM SET ssl_ca_file = 'ca.pem'""")
        self.database.stop()
        self.database.start()
        client = ours.issue("/CN=certified")
        shutil.copy(client, self.workers_certificate)
        os.chmod(self.workers_certificate, 0o600)
        without_key = os.path.join(self.platform.folder, "public.pem")
        subprocess.run(["openssl", "x509", "-in", client, "-out", without_key], check=True)
        config = {"database.user": "certified", "database.password": None, "database.sslmode": "verify-full", "database.sslrootcert": ours.certificate,
                  "database.sslcert": client, "database.sslkey": client}
        for change, cause in (({"database.sslrootcert": foreign.certificate}, "certificate verify failed"), ({"database.hostname": "localhost"}, "does not match host name"),
                              ({"database.sslcert": None, "database.sslkey": None}, "requires a valid client certificate"),
                              ({"database.sslcert": without_key, "database.sslkey": None}, "private key file"),
                              ({"database.sslcert": "", "database.sslkey": ""}, "requires a valid client certificate"),
                              ({"database.sslkey": client + ":1"}, "must not contain a colon"),
                              (dict.fromkeys(("database.sslcert", "database.sslkey"), foreign.issue("/CN=certified")), "unknown ca")):
            self.move("secure", self.database, config | change)
            self.assertIn(cause, self.lab.wait_for_failure("secure"))
        self.move("secure", self.database, config)
        self.rows("secure", 1)
        self.database.run("INSERT INTO secure SELECT generate_series(2, 2000)")
        self.assertEqual(self.ids("secure", 2000), list(range(1, 2001)))


if __name__ == "__main__":
    unittest.main()
