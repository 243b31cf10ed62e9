"""One log directory passes between this build, the release in HIGHWATER_EARLIER and Apache Kafka, after clean stops and power cuts.

Each server must serve all that the others acknowledged, and know their idempotent producer. Each then writes, deletes and recreates
a topic, and compacts another, so that whatever the previous server noted about the logs is out of date. Nothing removed may return."""

import os
import tempfile
import unittest
from contextlib import closing

from tests.broker.interop import log_files
from tests.broker.interop.durability.disk_contents import EARLIER, apache_or_skip, cut_power, lacking, needs_disks, needs_earlier, replayed_copy
from tests.broker.interop.durability.index_producer import BACKLOG, PACED, IndexProducer
from tests.broker.interop.power_cuts import PACKAGES, SETTINGS, History, Removals, check_no_alarm
from tests.harness.cases.node_case import STARTED
from tests.harness.clusters import Cluster
from tests.harness.faults import damage
from tests.harness.faults.limited_disk import LimitedDisk
from tests.harness.node import BOTH, JOURNAL, LEVELS_OF_4_3, SINGLE_NODE, START_SECONDS, NodeProcess
from tests.harness.paths import BINARY
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import txn_client
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, record_batch

APACHE = "apache"
IDEMPOTENT, UNDECIDED = "idempotent", "undecided"
MANY_PARTITIONS = 2100  # a start opens fewer at once
LAZY_START = "cleanly closed logs at their first use"
QUICK_RESTART = {"broker.session.timeout.ms": "2000", "broker.heartbeat.interval.ms": "200"}


@needs_disks
class Releases(unittest.TestCase):
    def prepare(self, first: str, apache: Apache | None = None, partitions: int = 30) -> None:
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="highwater-releases-"))
        settings = SETTINGS | SINGLE_NODE | QUICK_RESTART | {"min.insync.replicas": "1", "highwater.cores": "2", "transaction.state.log.num.partitions": "1"}
        self.cluster = Cluster(folder, first, apache, {1: "highwater"}, settings, roles=BOTH)
        self.node = self.cluster.nodes[1]
        self.disk = self.enterContext(LimitedDisk(self.node.data))
        self.enterContext(closing(self.cluster))
        self.history, self.runs, self.sequence = History(), 0, 0
        self.producer = IndexProducer(self.cluster.nodes, self.history, {PACKAGES: 1})
        self.cluster.format(*LEVELS_OF_4_3)
        self.assertTrue(self.launch(first))
        damage.create(self.cluster, PACKAGES, [[1]] * partitions, {"internal.segment.bytes": str(1 << 20)})
        self.cluster.create_topic(IDEMPOTENT, [[1]])
        self.removals = Removals(self.cluster, self.history)
        with Connection(self.node.port) as connection:
            self.identity = connection.producer_id()
        self.write()

    def launch(self, server: str) -> bool:
        """`server` is APACHE or a program. False if it refuses to start."""
        self.runs += 1
        self.node.log = os.path.join(self.node.folder, f"run-{self.runs}.log")
        self.node.kind, self.node.binary = (APACHE, BINARY) if server == APACHE else ("highwater", server)
        # Node.launch would replay a journal for Apache Kafka.
        process = self.node.process = NodeProcess(self.node.command, self.node.log, self.node.port)
        started = "Kafka Server started" if server == APACHE else STARTED
        until(START_SECONDS, f"the start of {server}", lambda: process.process.poll() is not None or started in process.output)
        self.assertNotEqual(process.process.poll(), 0, process.output)
        return process.process.poll() is None

    def output(self) -> str:
        """Of the latest run."""
        return damage.content(self.node.log).decode(errors="replace")

    def serve(self, server: str) -> None:
        self.assertTrue(self.launch(server), self.output()[-3000:])
        self.check()

    def check(self) -> None:
        self.history.check_served(self.cluster.nodes)
        self.removals.check_segments()
        batch, offset = self.last_idempotent
        self.assertEqual(self.removals.at_leader(IDEMPOTENT, lambda connection: connection.produce_batch(IDEMPOTENT, 0, batch)), offset)
        if self.node.kind != APACHE:
            check_no_alarm([self.node])

    def write(self) -> None:
        self.removals.compact(self.runs)
        self.removals.recreate(self.runs)
        # Apache Kafka does not store the start of a log before it responds.
        if self.node.kind != APACHE:
            self.removals.trim(self.runs)
        batch = record_batch([f"run {self.runs}".encode()], producer=(*self.identity, self.sequence))
        self.last_idempotent, self.sequence = (batch, self.removals.write(IDEMPOTENT, batch)), self.sequence + 1
        with self.producer.running(BACKLOG):
            self.producer.advance(2_000_000)

    def stop(self) -> None:
        self.cluster.end(1)

    def cut(self) -> None:
        with self.producer.running(PACED):
            try:
                self.producer.advance(500_000)
                until(PATIENCE, "a journal", self.node.has_journal)
                cut_power([self.node], [self.disk], seed=self.runs % 2 * self.runs)
            finally:
                self.node.kill()
        self.disk.restore()

    def cut_until_segments_lack_records(self) -> None:
        """A cut can come when every acknowledged batch is in a synced segment, and then tests no journal."""
        for _ in range(10):
            self.cut()
            if lacking(self.node.data, self.history, [PACKAGES]):
                return
            self.serve(self.node.binary)
        self.fail("no power cut left records that only the journal has")

    @needs_earlier
    def test_an_earlier_release_and_this_one_follow_each_other_after_clean_stops(self) -> None:
        self.prepare(EARLIER)
        for server, writes in ((BINARY, True), (EARLIER, True), (BINARY, False), (EARLIER, False), (BINARY, True), (EARLIER, False), (BINARY, True)):
            self.stop()
            self.serve(server)
            if writes:
                self.write()
        self.cut()
        self.serve(BINARY)

    @needs_earlier
    def test_this_release_recovers_what_an_earlier_one_wrote_before_a_power_cut(self) -> None:
        self.prepare(EARLIER)
        for _ in range(2):  # the second time, among the files of our clean stop
            self.cut_until_segments_lack_records()
            self.serve(BINARY)
            self.write()
            self.stop()
            self.serve(EARLIER)
            self.write()

    @needs_earlier
    def test_after_our_power_cut_an_earlier_release_recovers_everything_or_refuses(self) -> None:
        self.prepare(BINARY)
        for end in (self.stop, self.cut):
            self.cut_until_segments_lack_records()
            with replayed_copy(self.node, EARLIER) as (copy, replay):
                if replay.returncode == 0:
                    self.assertEqual(lacking(copy, self.history, [PACKAGES]), set(), replay.stdout)
            if self.launch(EARLIER):
                self.check()
            else:
                self.node.binary = BINARY
                self.node.replay_journal()
                self.serve(EARLIER)
            self.write()
            end()
            self.serve(BINARY)
            self.stop()
            self.serve(BINARY)
            self.write()

    def test_apache_kafka_starts_after_a_clean_stop_and_after_the_replay_of_a_journal(self) -> None:
        self.prepare(BINARY, apache_or_skip())
        for end in (self.stop, self.node.kill):
            self.stop()
            self.serve(APACHE)
            self.write()
            end()
            self.serve(BINARY)
            self.write()
        self.cut_until_segments_lack_records()
        self.assertFalse(self.launch(APACHE))
        self.assertIn(JOURNAL, self.output())
        self.node.replay_journal()
        self.assertFalse(os.path.exists(os.path.join(self.node.data, ".kafka_cleanshutdown")), "Apache Kafka would skip its recovery")
        self.serve(APACHE)
        self.write()
        self.stop()
        self.serve(BINARY)

    def check_leader_epochs(self, server: str, allows_bare: bool) -> None:
        """A server that has not noticed their absence would truncate wrongly after the next election."""
        ends_in_bare_logs = {}
        for topic, index in self.history.sent:
            if topic in (PACKAGES, IDEMPOTENT):
                folder = os.path.join(self.node.data, f"{topic}-{index}")
                checkpoint, end = os.path.join(folder, "leader-epoch-checkpoint"), log_files.log_end(folder)
                starts = {int.from_bytes(batch[12:16]): int.from_bytes(batch[:8]) for batch in reversed(log_files.batches(folder))}
                if allows_bare and not os.path.exists(checkpoint):
                    for epoch, start in starts.items():
                        ends_in_bare_logs[topic, index, epoch] = min((later for later in starts.values() if later > start), default=end)
                else:
                    self.assertEqual(log_files.epoch_entries(checkpoint, end), sorted(starts.items()), folder)
        if ends_in_bare_logs:
            self.serve(server)
            with Connection(self.node.port) as connection:
                for asked, end in ends_in_bare_logs.items():
                    self.assertEqual(connection.epoch_end(*asked), (0, end), asked)
            self.stop()

    def hand_over_after_lazy_start(self, server: str) -> None:
        """The logs that a start has not opened must be as complete for another server as those that it has closed."""
        self.cluster.create_topic(UNDECIDED, [[1]])
        with closing(Speaker(self.node.port)) as speaker:
            producer = txn_client.Producer(speaker, "undecided", joins=False)
            self.assertEqual((producer.begin(timeout_ms=900_000), producer.put(UNDECIDED, 0, [b"value"])), (0, 0))
        self.stop()
        self.assertTrue(self.launch(BINARY))
        self.stop()
        self.assertIn(LAZY_START, self.output())
        for topic in (IDEMPOTENT, UNDECIDED):  # bare, so the next server must derive their producers and epochs
            self.assertEqual(sorted(os.listdir(os.path.join(self.node.data, f"{topic}-0"))), [f"{0:020}.log", "partition.metadata"])
        self.serve(server)
        with closing(Speaker(self.node.port)) as producer.speaker:
            seen = until(PATIENCE, "the open transaction", lambda: (read := txn_client.read(producer.speaker, UNDECIDED))["end"] == 1 and read)
            self.assertEqual((seen["stable"], seen["values"]), (0, []))
            self.assertEqual(producer.end(commits=True), 0)
            until(PATIENCE, "the commit", lambda: txn_client.read(producer.speaker, UNDECIDED)["values"] == [b"value"])
        self.write()
        self.stop()
        knows_manifest = LAZY_START in self.output()  # neither Apache Kafka nor 1.0.0 does
        self.check_leader_epochs(server, allows_bare=knows_manifest)
        self.serve(BINARY)
        self.assertEqual(LAZY_START in self.output(), knows_manifest)

    def test_logs_that_are_opened_lazily_survive_a_power_cut(self) -> None:
        self.prepare(BINARY, partitions=MANY_PARTITIONS)
        self.stop()
        self.assertTrue(self.launch(BINARY))
        self.cut()
        self.assertIn(LAZY_START, self.output())
        self.serve(BINARY)
        self.stop()
        self.serve(BINARY)

    def test_logs_that_are_opened_lazily_pass_to_apache_kafka(self) -> None:
        self.prepare(BINARY, apache_or_skip(), MANY_PARTITIONS)
        self.hand_over_after_lazy_start(APACHE)

    @needs_earlier
    def test_logs_that_are_opened_lazily_pass_to_an_earlier_release(self) -> None:
        self.prepare(BINARY, partitions=MANY_PARTITIONS)
        self.hand_over_after_lazy_start(EARLIER)


if __name__ == "__main__":
    unittest.main(verbosity=2)
