"""A replication slot has one connector, and outlives it. The commands that the product advises work as they are printed."""

import json
import os
import signal
import subprocess
import unittest

from tests.connect.support.postgres_capture import SETTINGS, CaptureTest
from tests.harness.connect.connect_api import status, wait_for_states
from tests.harness.connect.connector_fixture import Lab
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE


class Slots(CaptureTest):
    binary = BINARY

    def shell(self, command):
        environment = os.environ | {"HIGHWATER_CONNECT_URL": self.lab.worker.url,
                                    "PATH": f"{os.path.dirname(BINARY)}:{os.environ['PATH']}"}
        done = subprocess.run(["sh", "-c", command], env=environment, capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def start(self, name, config=None):
        """Returns the configuration of a second connector on its slot."""
        self.database.run(f"CREATE TABLE {name} (id int PRIMARY KEY)")
        self.stream(name, config=config)
        self.wait_for_slot(name, True)
        return self.database.source(name, f"public.{name}") | {"topic.prefix": f"{name}2"}

    def test_a_second_connector_is_refused_while_the_first_is_stopped(self):
        second = self.start("first") | {"database.hostname": "localhost"}
        self.stop("first")
        self.database.run("INSERT INTO first VALUES (1)")
        self.lab.create("second", second)
        self.assertIn("belongs to another connector, which is in this Connect cluster", self.lab.wait_for_failure("second"))
        self.lab.names.remove("second")
        self.resume("first")
        self.assertEqual(self.rows("first", 1), [("c", {"id": 1})])

        self.lab.remove("first")
        self.database.run("INSERT INTO first VALUES (2)")
        self.capture("first")
        self.assertEqual(self.rows("first", 2), [("c", {"id": 1}), ("c", {"id": 2})])

        self.lab.remove("first")
        self.lab.worker.post("/connectors/second/restart?includeTasks=true")
        wait_for_states(self.lab.worker, "second", "RUNNING", "RUNNING")
        self.lab.names.append("second")
        self.assertEqual(self.rows("first2", 2, "first")[:2], [("r", {"id": 1}), ("r", {"id": 2})])

    def other_worker(self, platform, offsets):
        settings = SETTINGS | {"offset.storage.file.filename": os.path.join(platform.folder, offsets)}
        return Lab(platform.bootstrap, platform.start("connect", settings, alias="connect-standalone"))

    def test_a_task_without_an_offset_waits_for_its_own_old_connection(self):
        self.database.run("CREATE TABLE own (id int PRIMARY KEY)")
        config = self.database.source("own", "public.own") | {"errors.retry.delay.max.ms": 100}
        # Like a dead host, a frozen worker closes no connection. Its offsets do not reach the next worker.
        dead = self.other_worker(self.platform, "lost-offsets")
        self.addCleanup(dead.worker.kill)
        dead.create("own", config)
        dead.wait("the stream", lambda: "Reading the replication slot own" in dead.worker.output)
        dead.worker.send(signal.SIGSTOP)
        self.database.run("INSERT INTO own VALUES (1)")
        self.lab.create("own", config)
        self.lab.wait_for_trouble("own", "is active for another connection")

        elsewhere = self.other_worker(self.enterContext(Platform(BINARY)), "offsets")
        elsewhere.create("own", config)
        self.assertIn("belongs to another connector, which is reading it", elsewhere.wait_for_failure("own"))

        dead.worker.kill()
        self.assertEqual(self.rows("own", 1)[0][1], {"id": 1})

    def test_a_connector_of_another_cluster_is_refused(self):
        second = self.start("here")
        other = self.other_worker(self.platform, "other-offsets")
        other.create("here", second)
        self.assertIn("belongs to another connector, which is reading it", other.wait_for_failure("here"))

    def test_a_connector_cannot_change_to_the_slot_of_another(self):
        self.start("one")
        response = self.lab.worker.put("/connectors/two/config", self.start("two") | {"slot.name": "one"})
        self.assertEqual(response.status, 400)
        self.assertIn("Another connector has the same slot.name", response.text)

    def test_a_deletion_names_the_slot_and_how_to_drop_it(self):
        self.start("gone")
        file = os.path.join(self.platform.folder, "empty.yaml")
        with open(file, "w", encoding="utf-8") as declared:
            declared.write("connectors: {}\n")
        self.assertIn("pg_drop_replication_slot('gone')", self.shell(f"highwater apply {file} --prune connectors --dry-run --bootstrap-server {self.lab.bootstrap}"))
        printed = self.shell("highwater connector delete gone")
        self.assertIn("Deleted connector gone. The replication slot gone stays", printed)
        self.wait_for_log("pg_drop_replication_slot('gone')")
        self.wait_for_slot("gone", False)
        self.database.run(printed[printed.index("SELECT"):])
        self.assertEqual(self.database.rows("SELECT 1 FROM pg_replication_slots WHERE slot_name = 'gone'"), [])

    def test_a_deletion_does_not_advise_to_drop_the_slot_of_another_connector(self):
        second = self.start("kept")
        self.stop("kept")
        for host, words in (("localhost", "if that is the same server, do not drop"), (second["database.hostname"], "another connector uses it")):
            self.lab.create("refused", second | {"database.hostname": host})
            self.lab.wait_for_failure("refused")
            self.lab.names.remove("refused")
            printed = self.shell("highwater connector delete refused")
            self.assertIn(words, printed)
        self.assertNotIn("pg_drop_replication_slot", printed)

    def advice_for_a_gap(self, name, config=None):
        self.start(name, config)
        self.database.run(f"DROP TABLE {name}")
        self.wait_for_gap(name, f"public.{name}")
        return status(self.lab.worker, name)["problem"]["remedy"]

    def test_the_advice_for_a_gap_has_the_statement_for_the_signal_table(self):
        self.database.run('CREATE TABLE "Signals" (id varchar(42) PRIMARY KEY, type varchar(32) NOT NULL, data text)')
        advice = self.advice_for_a_gap("signalled", {"signal.data.collection": "public.Signals"})
        self.database.run(advice[advice.index("INSERT"):])
        self.lab.wait("the end of the gap", lambda: not self.gaps("signalled"))

    def test_the_advice_for_a_gap_has_the_missing_setting(self):
        advice = self.advice_for_a_gap("mute")
        self.assertIn("set signal.enabled.channels=source,kafka", advice)
        self.lab.worker.request("PATCH", "/connectors/mute/config", {"signal.enabled.channels": "source,kafka"})
        self.wait_for_gap("mute", "public.mute")
        self.assertNotIn("signal.enabled.channels", json.dumps(status(self.lab.worker, "mute")))
        self.shell(f"{advice[advice.index('echo'):]} --bootstrap-server {self.lab.bootstrap}")
        self.wait_for_log("Received the signal")
        self.lab.wait("the end of the gap", lambda: not self.gaps("mute"))


if __name__ == "__main__":
    unittest.main()
