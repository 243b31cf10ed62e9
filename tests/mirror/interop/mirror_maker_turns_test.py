"""Apache's MirrorMaker and ours take turns on one file while the source is written to. run.sh sets the environment."""

import os
import tempfile
import unittest

from tests.harness.paths import BINARY
from tests.harness.servers import Apache, Process
from tests.harness.waiting import PATIENCE, until
from tests.mirror.support.mirror_maker import MirrorMaker, Site, numbered, write_file

APACHE = Apache(os.environ["APACHE_JARS"], os.environ["APACHE_CLASSES"], ["-XX:TieredStopAtLevel=1"])
PARTITIONS = range(3)
SETTINGS = {"tasks.max": 2, "topics": "orders", "sync.group.offsets.enabled": "true", "offset.lag.max": 10, "A->B.emit.heartbeats.enabled": "false",
            "A.plugin.discovery": "service_load", "B.plugin.discovery": "service_load", "sync.topic.configs.interval.seconds": 600,
            "sync.topic.acls.enabled": "false"}
EXACTLY_ONCE = {"B.exactly.once.source.support": "enabled", "A.consumer.isolation.level": "read_committed", "emit.heartbeats.enabled": "false",
                "dedicated.mode.enable.internal.rest": "true", "listeners": "http://127.0.0.1:0"}


class Turns(unittest.TestCase):
    def take_turns(self, kinds, settings, turns):
        """Returns the values of each partition of the copy."""
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.a, self.b = (self.enterContext(Site(os.path.join(folder, kind), BINARY, apache=APACHE, kind=kind)) for kind in kinds)
        self.a.create("orders", len(PARTITIONS), "retention.ms=-1", *(["log.durability=page-cache"] if kinds[0] == "highwater" else []))
        path = write_file(os.path.join(folder, "mm2.properties"), "A", self.a, self.b, SETTINGS | settings)
        self.written = 0
        for number, turn in enumerate(turns):
            self.write()
            self.a.commit("readers", "orders", self.written, metadata=turn)
            if turn == "ours":
                process = MirrorMaker(BINARY, path)
            else:
                process = Process([*APACHE.java, "org.apache.kafka.connect.mirror.MirrorMaker", path], os.path.join(folder, f"apache{number}.log"))
            self.addCleanup(process.kill)
            try:
                self.wait_for_copy()
                self.write()
                self.wait_for_copy()
                self.a.commit("readers", "orders", self.written, metadata=turn)
                self.check_group()
            except AssertionError as error:
                raise AssertionError(f"turn {number}, {turn}: {error}\n{process.output[-6000:]}") from None
            if number + 1 < len(turns):
                self.write()  # in flight while it stops
            self.assertEqual(process.stop(), 0 if turn == "ours" else 143)
        self.assertEqual(self.b.settings("A.orders")["retention.ms"], "-1")
        return [self.b.values("A.orders", partition) for partition in PARTITIONS]

    def write(self):
        for partition in PARTITIONS:
            self.a.write("orders", numbered(self.written, self.written + 100), partition)
        self.written += 100

    def wait_for_copy(self):
        last = numbered(self.written - 1, self.written)
        until(2 * PATIENCE, "the copy", lambda: all(self.b.values("A.orders", partition)[-1:] == last for partition in PARTITIONS))

    def check_group(self):
        """The group, which has read everything, gets the offset after the last record."""
        end = self.b.last_offset("A.orders") + 1
        self.assertEqual(self.b.wait_for_offset("readers", "A.orders", end), end)
        until(PATIENCE, "the checkpoint", lambda: self.b.checkpoints("A", "readers")[-1:] == [(self.written, end)])

    def test_at_least_once_from_apache_kafka(self):
        for values in self.take_turns(("apache", "highwater"), {}, ("apache", "ours", "apache", "ours")):
            self.assertEqual(list(dict.fromkeys(values)), numbered(0, self.written))
            self.assertLessEqual(len(values), self.written + 200, "each resumes where the other has stopped")
        done = APACHE.run("TranslateOffsets", self.b.bootstrap, "A", "readers", text=True)
        self.assertEqual(done.stdout.splitlines(), ["upstream [A]", "hops 1", f"A.orders-0 {self.b.last_offset('A.orders') + 1} ours"], done.stderr)

    def test_exactly_once_to_apache_kafka(self):
        for values in self.take_turns(("highwater", "apache"), EXACTLY_ONCE, ("ours", "apache", "ours")):
            self.assertEqual(values, numbered(0, self.written))


if __name__ == "__main__":
    unittest.main()
