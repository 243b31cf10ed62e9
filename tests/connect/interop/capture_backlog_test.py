"""A source of change events is not reported as current while it catches up, although its server answers or its socket is empty."""

import contextlib
import json
import subprocess
import time
import unittest

from tests.connect.support import mysql_capture, postgres_capture
from tests.harness.faults.relay import Relay, hang_up
from tests.harness.paths import BINARY

STATUS_TOPIC = "__highwater_captures"


class SlowLink(Relay):
    """At most 200 kB/s. Once `unanswered` is a list, it gets the new connections."""

    unanswered = None

    def serve(self, client):
        if self.unanswered is None:
            super().serve(client)
            return
        self.unanswered.append(client)
        with client, contextlib.suppress(OSError):
            client.recv(1)

    @staticmethod
    def write(chunks, sink):
        with contextlib.suppress(OSError):
            while data := chunks.get()[1]:
                for start in range(0, len(data), 2000):
                    sink.sendall(data[start:start + 2000])
                    time.sleep(0.01)
        hang_up(sink)


class Backlog:
    binary = BINARY
    name = "slow"

    def states(self):
        statuses = [json.loads(record["payload"]) for record in self.lab.consume(STATUS_TOPIC) if record["key"].startswith("state:")]
        return [status["state"] for status in statuses if status["connector"] == self.name]

    def wait_for_state(self, state):
        self.lab.wait(f"the state {state}", lambda: self.states()[-1:] == [state], interval=0.2)

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        subprocess.run([BINARY, "topic", "create", STATUS_TOPIC, "--bootstrap-server", cls.lab.bootstrap], check=True, capture_output=True)

    def check(self, config, write_backlog, position):
        """The backlog takes minutes to read."""
        self.stream("slow", config=config)
        self.wait_for_state("current")
        self.stop("slow")
        self.wait_for_state("stopped")
        write_backlog()
        first, positions = len(self.states()), {self.offset("slow")[position]}
        self.resume("slow")
        self.lab.wait("three further offsets", lambda: positions.add(self.offset("slow")[position]) or len(positions) > 3, interval=0.2)
        self.assertEqual(set(self.states()[first:]) - {"stopped"}, {"behind"})


class Postgres(Backlog, postgres_capture.CaptureTest):
    def test_a_server_that_decodes_a_backlog_without_events(self):
        # The filter passes no row, and takes tens of milliseconds for each.
        self.database.run("CREATE TABLE slow (id int PRIMARY KEY); CREATE PUBLICATION slow FOR TABLE slow WHERE (md5(repeat('x', 10000000 + id)) = '')")
        self.check({"publication.autocreate.mode": "disabled"},
                   lambda: self.database.run("DO $$ BEGIN FOR id IN 1..10000 LOOP INSERT INTO slow VALUES (id); COMMIT; END LOOP; END $$"), "lsn")


class MySql(Backlog, mysql_capture.CaptureTest):
    def setUp(self):
        self.database.sql("CREATE TABLE IF NOT EXISTS slow (id int PRIMARY KEY); CREATE TABLE IF NOT EXISTS other (text text)")
        self.link = self.enterContext(contextlib.closing(SlowLink(self.database.port, 0)))
        self.config = {"database.port": self.link.port}

    def write(self, count, size):
        """Transactions of an hour ago."""
        self.database.sql("SET timestamp = unix_timestamp() - 3600;" + f"INSERT INTO other VALUES (repeat('x', {size}));" * count)

    def test_a_backlog_that_arrives_more_slowly_than_it_is_read(self):
        self.check(self.config, lambda: self.write(1000, 30000), "pos")

    def test_a_later_backlog_and_then_a_steady_load_without_heartbeats(self):
        self.name = "later"
        self.stream(self.name, "shop.slow", config=self.config)
        self.wait_for_state("current")
        self.write(130, 30000)
        self.wait_for_state("behind")
        self.lab.wait("the state current", lambda: self.write(1, 1) or self.states()[-1] == "current", interval=0.1)

    def test_the_stream_goes_on_while_new_connections_hang(self):
        self.name = "hanging"
        self.stream(self.name, "shop.slow", config=self.config)
        self.wait_for_state("current")
        self.link.unanswered, positions = [], set()
        self.lab.wait("a probe", lambda: self.write(1, 1) or self.link.unanswered, interval=0.1)
        self.lab.wait("three further offsets", lambda: self.write(1, 1) or positions.add(self.offset(self.name)["pos"]) or len(positions) > 3, interval=0.1)
        self.assertEqual(len(self.link.unanswered), 1)
        self.write(130, 30000)
        self.wait_for_state("behind")


if __name__ == "__main__":
    unittest.main()
