"""What a start does about intact batches behind a torn write, damage that was found before, and a clock that is far ahead."""

import glob
import re
import time
import unittest
from contextlib import closing
from pathlib import Path

from tests.harness.cases.node_case import STARTED, NodeTest, run
from tests.harness.faults import damage
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.storage.tiering import EARLIEST, FetchError, Partition
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, crc32c, leader_of, record_batch
from tests.harness.wire.txn_client import Producer

DAY_MS = 86_400_000


class RestartFindings(NodeTest):
    def start(self, settings, configs, batches):
        self.node = Node(self.folder, BINARY, settings)
        self.addCleanup(self.node.kill)
        self.node.format()
        self.restart()
        self.log = Partition(self.node.port, "t")
        self.log.create(configs)
        self.write("t", batches)

    def restart(self):
        self.node.stop()
        self.node.start().wait_for(STARTED)

    def write(self, topic, batches):
        with Connection(self.node.port) as client:
            leader_of(client, topic)
            for batch in batches:
                until(PATIENCE, "a write", lambda batch=batch: client.produce_batch(topic, 0, batch)[0] == 0)

    def status(self):
        return run("status", "-b", self.node.bootstrap, "-o", "json")

    def test_intact_batches_behind_a_zeroed_block_are_set_aside_and_can_be_written_again(self):
        values = [b"%02d" % number * 10_000 for number in range(20)]
        batches = [record_batch([value]) for value in values]
        self.start({"replica.high.watermark.checkpoint.interval.ms": 3_600_000, "log.flush.offset.checkpoint.interval.ms": 3_600_000,
                    "highwater.journal.bytes": 0}, {}, batches)
        self.node.kill()
        with open(damage.segments(self.node, "t-0")[0], "r+b") as file:
            file.seek((5 * len(batches[0]) // 4096 + 1) * 4096)
            file.write(bytes(4096))
        self.restart()
        self.assertEqual(self.log.values(), values[:5])
        [path] = glob.glob(f"{self.data}/{6:020}.t-0.*.set-aside.log")
        self.node.process.wait_for(f"with offsets 6 to 19, and are set aside in {path}")
        self.assertNotIn("suspect", self.node.process.output)
        done = run("produce", "t", "--partition", "0", "--segment", path, "-b", self.node.bootstrap)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(self.log.values(), values[:5] + values[6:])

    def test_a_segment_is_written_again_without_its_aborted_and_open_transactions(self):
        self.start({"transaction.state.log.num.partitions": 1}, {}, [record_batch([b"plain"])])
        with closing(Speaker(self.node.port)) as speaker:
            producer = Producer(speaker, "writer", joins=True)
            self.assertEqual([producer.begin(), producer.put("t", 0, [b"aborted"]), producer.end(False), producer.put("t", 0, [b"committed"]),
                              producer.end(True), producer.put("t", 0, [b"open"])], [0] * 6)
        copy = Partition(self.node.port, "copy")
        copy.create({})
        done = run("produce", "copy", "--partition", "0", "--segment", damage.segments(self.node, "t-0")[0], "-b", self.node.bootstrap)
        self.assertEqual((done.returncode, copy.values()), (1, [b"plain", b"committed"]), done.stderr)
        self.assertIn("1 others were not", done.stderr)

    def test_damage_is_remembered_until_the_segment_is_sound_again(self):
        self.start({"highwater.scrub.bytes.per.second": 0}, {"internal.segment.bytes": 3000}, [record_batch([bytes(500)])] * 20)
        self.node.stop()
        segment, manifest = Path(damage.segments(self.node, "t-0")[0]), Path(self.data, "highwater-replicas")
        sound = segment.read_bytes()
        segment.write_bytes(sound[:200] + b"!" + sound[201:])
        self.restart()
        self.assertRaises(FetchError, self.log.values)
        self.node.process.wait_for("cannot be repaired for now")
        self.restart()
        self.assertNotEqual(self.status().returncode, 0)
        until(PATIENCE, "the finding", lambda: "no_good_copy" in self.status().stdout)
        done = run("backup", "-c", self.node.config, "--copy", f"{self.folder}/backup")
        self.assertEqual(done.returncode, 2, done.stdout + done.stderr)
        self.node.stop()
        segment.write_bytes(sound)
        self.restart()
        until(PATIENCE, "a healthy node", lambda: self.status().returncode == 0)
        until(PATIENCE, "the end of the note", lambda: re.findall(rb"(?m)^damaged t-0(.*)$", manifest.read_bytes())[-1:] in ([], [b""]))
        self.assertEqual(len(self.log.values()), 20)

    def test_a_start_ten_days_after_the_last_run_lets_only_older_records_expire(self):
        now = int(time.time() * 1000)
        ages = (20, 8)  # only the first had expired at the last run
        self.start({"log.initial.task.delay.ms": 3_600_000}, {"internal.segment.bytes": 3000},
                   [record_batch([bytes(2000)], now - days * DAY_MS) for days in ages])
        self.node.stop()
        manifest = Path(self.data, "highwater-replicas")
        [believed] = re.findall(rb"(?m)^clock 1 (\d+) \d+ 0$", manifest.read_bytes())

        def move_last_run(days):
            line = b"clock 1 %d %d 0\n" % ((int(believed) - days * DAY_MS,) * 2)
            manifest.write_bytes(manifest.read_bytes() + line + b"checksum %08x\n" % crc32c(line))

        move_last_run(10)
        self.node.configure({"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50})
        for _ in range(2):
            self.restart()
            self.node.process.wait_for("hours ahead of this node's last run")
            self.assertEqual(until(PATIENCE, "a retention check", lambda: self.log.offset(EARLIEST)), 1)
        self.node.stop()
        move_last_run(0)
        self.restart()
        until(PATIENCE, "the expiry", lambda: self.log.offset(EARLIEST) == 2)


if __name__ == "__main__":
    unittest.main()
