"""The package index on three nodes with limited disks, through power cuts of one node and of all, under backlog and paced.

After a cut, each disk is checked by itself, before its peers can repair it: an acknowledged batch must be on min.insync.replicas disks,
which for one of the two topics is all three. Before most cuts one disk syncs slowly, so that the others do not hide a replica that
reports records before they are synced."""

import collections
import random
import tempfile
import unittest
from collections.abc import Mapping, Sequence
from contextlib import closing
from dataclasses import astuple, replace

from tests.broker.interop.durability.disk_contents import EARLIER, apache_or_skip, cut_power, lacking, needs_disks, needs_earlier, replayed_copy
from tests.broker.interop.durability.index_producer import BACKLOG, PACED, IndexProducer, Load
from tests.broker.interop.power_cuts import History, Partition, check_no_alarm
from tests.harness.clusters import Cluster, placements_of
from tests.harness.faults import damage
from tests.harness.faults.limited_disk import LimitedDisk
from tests.harness.monitoring import Scrape
from tests.harness.node import BOTH, LEVELS_OF_4_3
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until

ALL = (1, 2, 3)
UNCACHED = 2  # its disk has no volatile cache
ROTATED = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]
ON_THREE, ON_TWO = "on-three", "on-two"
MIN_IN_SYNC = {ON_THREE: 3, ON_TWO: 2}
SEGMENT_BYTES = {ON_THREE: 64 << 20, ON_TWO: 2 << 20}
BYTES_BEFORE_CUT = {BACKLOG: 16_000_000, PACED: 3_000_000}
SLOW_SYNC_NS = 100_000_000
SETTINGS = {"auto.create.topics.enable": "false", "leader.imbalance.check.interval.seconds": 1,
            "broker.session.timeout.ms": 3000, "broker.heartbeat.interval.ms": 300}
# Node 3 reuses its journal between two cuts.
NODE_SETTINGS = {1: {"highwater.cores": 2}, 2: {"highwater.cores": 1}, 3: {"highwater.cores": 4, "highwater.journal.bytes": 4 << 20}}


@needs_disks
class Replicas(unittest.TestCase):
    def prepare(self, apache_node: int | None = None) -> None:
        """Apache Kafka does not sync, so it gets the machine's disk, and a cut only kills it."""
        apache = apache_or_skip() if apache_node else None
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="highwater-replicas-"))
        kinds = {number: "apache" if number == apache_node else "highwater" for number in ALL}
        self.cluster = Cluster(folder, BINARY, apache, kinds, SETTINGS, roles=BOTH)
        self.nodes = self.cluster.nodes
        self.disks = {number: self.enterContext(LimitedDisk(node.data, has_cache=number != UNCACHED))
                      for number, node in self.nodes.items() if number != apache_node}
        self.enterContext(closing(self.cluster))
        self.http = {number: free_port() for number in self.disks}
        for number, port in self.http.items():
            self.nodes[number].add_settings(NODE_SETTINGS[number] | {"highwater.http.listeners": f"http://127.0.0.1:{port}"})
        self.waits_for_groups = False
        self.history, self.random = History(), random.Random(self.id())
        self.producer = IndexProducer(self.nodes, self.history, MIN_IN_SYNC)

    def start(self, assignment: list[list[int]]) -> None:
        self.cluster.format(*LEVELS_OF_4_3)
        self.cluster.start()
        for topic, minimum in MIN_IN_SYNC.items():
            damage.create(self.cluster, topic, assignment, {"min.insync.replicas": str(minimum), "internal.segment.bytes": str(SEGMENT_BYTES[topic])})
        # Afterwards every broker has applied the settings, and has a replica of each partition.
        damage.create(self.cluster, "barrier", ROTATED)
        for index in range(len(ROTATED)):
            damage.write(self.cluster, "barrier", index, [damage.keyed_batch([(b"key", b"value")])])

    def wait_for_preferred_leaders(self) -> None:
        for topic in MIN_IN_SYNC:
            until(PATIENCE, f"the preferred leaders of {topic}",
                  lambda topic=topic: all(each.leader == each.replicas[0] for each in damage.wait_in_sync(self.cluster, topic)))

    def slow_down(self, disk: LimitedDisk) -> None:
        """Returns just after an acknowledgement that had to wait for the slow disk."""
        before = disk.command("limit", *astuple(replace(disk.limits, sync_ns=SLOW_SYNC_NS)))
        until(PATIENCE, "slow syncs", lambda: (since := disk.counts() - before).syncs >= 3 or not disk.has_cache and since.writes >= 30)
        self.producer.advance(1, ON_THREE)

    def wait_for_failover(self, victim: int) -> None:
        def is_out() -> bool:
            return all(victim not in each.in_sync for each in placements_of(self.cluster, ON_TWO, not_through=victim))

        until(PATIENCE, f"the removal of node {victim} from the ISR", is_out)

    def cut(self, load: Load, victims: Sequence[int], slow: int | None) -> Mapping[int, set[tuple[Partition, int]]]:
        """Returns what each disk that was cut lacks."""
        self.wait_for_preferred_leaders()
        disks = {number: self.disks[number] for number in sorted(victims, key=lambda number: number != slow) if number in self.disks}
        with self.producer.running(load):
            try:
                self.producer.advance(int(BYTES_BEFORE_CUT[load] * self.random.uniform(1, 1.5)))
                if slow and load is BACKLOG and self.waits_for_groups:
                    until(PATIENCE, "segments synced in groups", lambda: Scrape(self.http[slow]).sum("highwater_disk_group_syncs_total"))
                if slow:
                    self.slow_down(disks[slow])
                cut_power((self.nodes[number] for number in victims), disks.values(), self.random.choice((0, self.random.randrange(1, 1000))))
                if len(victims) == 1:
                    self.wait_for_failover(victims[0])
                    self.producer.advance(BYTES_BEFORE_CUT[load] // 4)
            finally:
                for number in victims:
                    self.cluster.kill(number)
        absent = {}
        for number, disk in disks.items():
            disk.restore()
            with disk.unlimited(), replayed_copy(self.nodes[number], self.nodes[number].binary) as (copy, replay):
                self.assertEqual(replay.returncode, 0, f"node {number}: {replay.stdout}{replay.stderr}")
                absent[number] = lacking(copy, self.history, MIN_IN_SYNC)
        return absent

    def survive_cut(self, load: Load, victims: Sequence[int] = ALL, slow: int | None = None) -> None:
        absent = self.cut(load, victims, slow)
        counts = collections.Counter(batch for batches in absent.values() for batch in batches)
        lost = {(partition, offset) for (partition, offset), count in counts.items() if len(ALL) - count < MIN_IN_SYNC[partition[0]]}
        by_node = {number: sorted(batches & lost)[:5] for number, batches in absent.items()}
        self.assertEqual(len(lost), 0, f"{load.name}, cut of {victims}, slow disk {slow}: acknowledged batches are missing, first {by_node}")
        self.cluster.start(victims)
        if len(victims) == 1:
            with self.producer.running(load):
                self.producer.advance(BYTES_BEFORE_CUT[load] // 4)
        self.wait_for_preferred_leaders()
        self.history.check_served(self.nodes)
        check_no_alarm(self.nodes[number] for number in self.disks)

    def restart_cleanly(self) -> None:
        """The power fails once the nodes have stopped. The next writes meet the files that a clean stop leaves."""
        for number in ALL:
            self.cluster.end(number)
        for disk in self.disks.values():
            disk.cut()
            disk.restore()
        self.cluster.start()

    def finish(self) -> None:
        with self.producer.running(BACKLOG):
            while self.producer.never_acknowledged:
                self.producer.advance(1)

        def is_equal(folder: str) -> bool:
            return len({damage.log_bytes(node, folder) for node in self.nodes.values()}) == 1

        for topic, index in self.history.sent:
            until(PATIENCE, f"equal replicas of {topic}-{index}", lambda folder=f"{topic}-{index}": is_equal(folder))
        # Apache Kafka first, since it does not stop without a quorum.
        for number, node in reversed(self.nodes.items()):
            self.cluster.end(number)
            self.assertEqual(lacking(node.data, self.history, MIN_IN_SYNC), set(), f"node {number}")
        check_no_alarm(self.nodes[number] for number in self.disks)

    def survive_cuts(self, assignment: list[list[int]], waits_for_groups: bool = False) -> None:
        self.prepare()
        self.waits_for_groups = waits_for_groups
        self.start(assignment)
        self.survive_cut(BACKLOG, slow=1)
        self.survive_cut(PACED, slow=3)
        self.survive_cut(BACKLOG, [3], slow=3)
        self.restart_cleanly()
        self.survive_cut(BACKLOG)
        self.survive_cut(PACED, [2], slow=2)
        self.finish()

    def test_few_partitions_lose_nothing(self) -> None:
        self.survive_cuts(ROTATED)

    def test_many_partitions_lose_nothing(self) -> None:
        self.survive_cuts(ROTATED * 50, waits_for_groups=True)

    @needs_earlier
    def test_nothing_is_lost_beside_apache_kafka_and_an_earlier_release(self) -> None:
        self.prepare(apache_node=3)
        self.nodes[2].binary = EARLIER
        self.start(ROTATED * 4)
        self.survive_cut(BACKLOG, slow=1)
        self.survive_cut(BACKLOG, [2], slow=2)
        self.survive_cut(PACED, [1], slow=1)
        self.finish()

    def test_a_follower_that_reports_unsynced_records_is_noticed(self) -> None:
        self.prepare()
        self.nodes[3].add_settings({"log.durability": "page-cache"})
        self.start([[1, 2, 3], [2, 1, 3]])
        absent = self.cut(PACED, ALL, slow=None)
        self.assertEqual({number for number, batches in absent.items() if any(topic == ON_THREE for (topic, _), _ in batches)}, {3})


if __name__ == "__main__":
    unittest.main(verbosity=2)
