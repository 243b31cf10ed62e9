"""The package index goes to three nodes by name, on XFS without io_uring, with two disks each, while the first of two name servers is down.
The active controller is killed and restarted, and then one disk hangs. The limits are in wall-clock time, so the machine should be idle.

Each partition has its own writer, which connects by address. The pauses are thus those of the cluster, not of a client's lookups."""

import itertools
import threading
import time
import unittest
from contextlib import closing, suppress
from pathlib import Path

from tests.broker.hosts.host import Host, logs_on_failure, partitions_in, wait_for_status
from tests.broker.hosts.ledger import TOPIC, Ledger
from tests.broker.hosts.named_cluster import NamedCluster, name_of
from tests.harness import corpus
from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import placements_of, placements_on
from tests.harness.faults import damage, name_servers
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection
from tests.harness.wire.keyed_records import Record, batch_of

HOST = Host("xfs", has_io_uring=False)
ASSIGNMENT = [[1, 2, 3], [2, 3, 1], [3, 1, 2]] * 4
RECORDS_PER_BATCH, BATCH_INTERVAL = 8, 0.1
FAILOVER_SECONDS_MAX, PAUSE_SECONDS_MAX = 3, 1


class Writer(threading.Thread):
    """Repeats its records at a steady rate until `finish`, and then sends at once those that it has not sent yet."""

    def __init__(self, cluster, ledger, index, records):
        super().__init__(daemon=True)
        self.cluster, self.ledger, self.index = cluster, ledger, index
        self.batches = [batch_of(records[at : at + RECORDS_PER_BATCH]) for at in range(0, len(records), RECORDS_PER_BATCH)]
        self.times, self.finishing = [], threading.Event()

    def is_done(self):
        return self.finishing.is_set() and len(self.times) >= len(self.batches)

    def run(self):
        nodes = itertools.cycle(self.cluster.nodes.values())
        while not self.is_done() and self.cluster.running():
            with suppress(OSError, LookupError):  # the node is down, or knows no leader
                self.write_to(self.cluster.nodes[placements_on(next(nodes), TOPIC)[self.index].leader])
            time.sleep(0.05)

    def write_to(self, leader):
        with Connection(leader.port, timeout=10) as connection:
            while not self.is_done():
                batches = {self.index: self.batches[len(self.times) % len(self.batches)]}
                self.ledger.send(connection, batches)
                if self.ledger.receive(connection, batches):
                    return
                self.times.append(time.monotonic())
                self.finishing.wait(BATCH_INTERVAL)

    def finish(self):
        self.finishing.set()

    def wait_done(self):
        while not self.is_done():
            count = len(self.times)
            self.join(PATIENCE)
            assert self.is_done() or len(self.times) > count, f"partition {self.index} takes no writes after {count} batches"
        self.join()

    def longest_pause(self, since):
        """Up to the second acknowledgement from now, since the first may have been on its way."""
        count = len(self.times) + 2
        until(PATIENCE, f"writes to partition {self.index}", lambda: len(self.times) >= count)
        return max(later - earlier for earlier, later in itertools.pairwise([since, *(at for at in self.times if at > since)]))


@unittest.skipUnless(name_servers.is_available(), "needs root and namespaces")
class PackageIndex(NodeTest):
    def setUp(self):
        super().setUp()
        self.names = self.enterContext(name_servers.NameServers())
        self.names.silent.add(name_servers.FIRST)
        self.cluster, self.second_disks = NamedCluster(self.folder, self.names), {}
        for node in self.cluster.nodes.values():
            first, second = (self.enterContext(HOST.disk(f"{node.folder}/{name}")) for name in ("data", "second"))
            node.add_settings({"log.dirs": f"{first.path},{second.path}"})
            HOST.adopt(node)
            self.second_disks[node.number] = second
        self.enterContext(closing(self.cluster))

    def start_writers(self):
        entries = Path(corpus.build(self.folder).path).read_bytes().split(corpus.RECORD_END)[:-1]
        self.assertTrue(entries, "the package index is empty; run apt-get update")
        self.records = [Record(*entry.split(corpus.FIELD_END, 1), int(time.time() * 1000)) for entry in entries]
        self.ledger = Ledger(len(ASSIGNMENT))
        self.writers = [Writer(self.cluster, self.ledger, index, self.records[index :: len(ASSIGNMENT)]) for index in range(len(ASSIGNMENT))]
        self.cluster.start()
        damage.create(self.cluster, TOPIC, ASSIGNMENT, {"internal.segment.bytes": str(256 << 10)})
        for writer in self.writers:
            writer.start()
        until(PATIENCE, "steady writes", lambda: all(len(writer.times) > 50 for writer in self.writers))
        damage.wait_in_sync(self.cluster, TOPIC)

    def kill_and_restart_controller(self):
        controller = self.cluster.leader()
        killed = time.monotonic()
        self.cluster.kill(controller)
        pause = max(writer.longest_pause(killed) for writer in self.writers)
        print(f"\nall partitions took writes again {pause:.2f} s after the kill of node {controller}")
        restarted = time.monotonic()
        self.cluster.start([controller])
        damage.wait_in_sync(self.cluster, TOPIC)
        in_restart = max(writer.longest_pause(restarted) for writer in self.writers)
        print(f"the longest pause during its restart was {in_restart:.2f} s")
        return max(pause, in_restart)

    def hang_one_disk(self):
        node = self.cluster.nodes[self.cluster.leader()]
        disk, bootstrap = self.second_disks[node.number], f"{name_of(node)}:{node.port}"
        affected = partitions_in(disk.path, TOPIC)
        self.addCleanup(disk.resume)
        hung = time.monotonic()
        disk.hang()
        moved = max(self.writers[index].longest_pause(hung) for index in affected)
        found = wait_for_status(bootstrap, lambda found: "log_dirs_stalled" in found)
        pause = max(writer.longest_pause(hung) for writer in self.writers if writer.index not in affected)
        print(f"a disk hung for {time.monotonic() - hung:.0f} s: its {len(affected)} partitions paused for {moved:.2f} s, the others for {pause:.2f} s")
        self.assertEqual([disk.path in name for name in found["log_dirs_stalled"]], [True], found)
        self.assertEqual(set(found), {"log_dirs_stalled", "under_replicated"}, found)
        self.assertEqual({index for index, one in enumerate(placements_of(self.cluster, TOPIC)) if len(one.in_sync) < 3}, affected)
        disk.resume()
        wait_for_status(bootstrap, lambda found: not found)
        return pause

    def test_writes_continue_and_all_records_read_back(self):
        with logs_on_failure(*self.cluster.nodes.values()):
            self.start_writers()
            failover = self.kill_and_restart_controller()
            pause = self.hang_one_disk()
            for writer in self.writers:
                writer.finish()
            for writer in self.writers:
                writer.wait_done()
            for index, placement in enumerate(damage.wait_in_sync(self.cluster, TOPIC)):
                with Connection(self.cluster.nodes[placement.leader].port) as connection:
                    self.assertEqual(self.ledger.lost_in(connection, index), [])
            print(f"all {len(self.records)} records read back; {self.names.unanswered} DNS queries got no answer")
            self.assertGreater(self.names.unanswered, 0)
            self.assertLess(failover, FAILOVER_SECONDS_MAX)
            self.assertLess(pause, PAUSE_SECONDS_MAX)


if __name__ == "__main__":
    unittest.main(verbosity=2)
