"""Slow consumers, waiting writes, large batches and long responses fill a node's memory budgets without disturbing any client."""

import gzip
import select
import signal
import socket
import struct
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.broker.support.memory_loads import ask_for_all_metadata, create_topics, peak_mib, start_on_large_batches, write_large_batches
from tests.harness.cases.node_case import NodeTest
from tests.harness.cases.sasl_case import ACCOUNTS, SaslTest
from tests.harness.clusters import CONTROLLER, Cluster
from tests.harness.faults import damage
from tests.harness.faults.memory_limit import in_full_cgroup
from tests.harness.faults.power_cut import is_available
from tests.harness.monitoring import Scrape
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.security.certificates import Authority
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, crc32c, record_batch, string
from tests.harness.wire.keyed_records import Record, batch_of
from tests.harness.wire.sasl_client import SaslConnection
from tests.harness.wire.wide_topics import end_offsets, write_to_all

MIB = 1 << 20
BATCH = record_batch([b"v" * 50_000])
MESSAGE_TOO_LARGE = 10


def gzipped(batch):
    tail = struct.pack(">h", 1) + batch[23:61] + gzip.compress(batch[61:])
    return struct.pack(">qiibI", 0, 9 + len(tail), -1, 2, crc32c(tail)) + tail


class MemoryPressure(NodeTest):
    def limited_node(self, settings):
        """With one core, and a stated limit of 128 MiB."""
        self.http = free_port()
        node = Node(self.folder, BINARY, {"highwater.cores": 1, "highwater.http.listeners": f"http://127.0.0.1:{self.http}", **settings})
        self.addCleanup(node.kill)
        node.format()
        node.command = [*in_full_cgroup(Path(self.folder, "cgroups"), 128 * MIB), *node.command]
        node.start()
        return node

    def assert_within_limit(self, node):
        if "libjemalloc" in Path(f"/proc/{node.process.process.pid}/maps").read_text():  # a sanitizer keeps what was freed
            self.assertLess(peak_mib(node), 128)

    def read_slowly(self, partitions):
        """Twelve consumers ask for 5 MB each, with 16 MiB for responses. None reads until all responses have begun. Returns their sizes."""
        node = self.limited_node({"highwater.tail.bytes": MIB, "socket.send.buffer.bytes": 65536, "log.durability": "page-cache"})
        client = self.enterContext(Connection(node.port))
        self.assertEqual(client.create_topic("replay", partitions), 0)
        for number in range(100):
            until(PATIENCE, "a write", lambda number=number: client.produce_batch("replay", number % partitions, BATCH)[0] == 0)
        wanted = struct.pack(">i", partitions) + b"".join(struct.pack(">iqi", index, 0, 50 * MIB) for index in range(partitions))
        consumers = [self.enterContext(Connection(node.port)) for _ in range(12)]
        for consumer in consumers:
            consumer.send(1, 4, struct.pack(">iiiibi", -1, 0, 1, 50 * MIB, 0, 1) + string("replay") + wanted)
            consumer.socket.recv(1, socket.MSG_PEEK)
        self.assertNotIn("too much memory", node.process.output)
        return [len(consumer.receive().data) for consumer in consumers]

    @unittest.skipUnless(is_available(), "needs root and loop devices")
    def test_responses_from_files_take_no_memory(self):
        self.assertGreater(min(self.read_slowly(partitions=1)), 3 * MIB)

    @unittest.skipUnless(is_available(), "needs root and loop devices")
    def test_responses_from_memory_get_shorter(self):
        sizes = self.read_slowly(partitions=100)  # reads below 64 KiB are copied
        self.assertGreater(min(sizes), len(BATCH))
        self.assertLess(sizes[-1], sizes[0] / 2)

    def write_one(self, node, batch):
        """The error code."""
        with Connection(node.port) as client:
            self.assertEqual(client.create_topic("large", 1), 0)
            until(PATIENCE, "the partition", lambda: end_offsets(client, "large", 1))
            return client.produce_batch("large", 0, batch)[0]

    @unittest.skipUnless(is_available(), "needs root and loop devices")
    def test_recompression_stops_at_the_largest_batch(self):
        node = self.limited_node({"compression.type": "uncompressed"})
        self.assertEqual(self.write_one(node, gzipped(record_batch([bytes(130 * MIB)]))), MESSAGE_TOO_LARGE)
        self.assert_within_limit(node)

    @unittest.skipUnless(is_available(), "needs root and loop devices")
    def test_recompression_accepts_a_record_that_is_larger_than_the_memory(self):
        node = self.limited_node({"compression.type": "lz4"})
        self.assertEqual(self.write_one(node, gzipped(record_batch([bytes(130 * MIB)]))), 0)
        self.assert_within_limit(node)

    @unittest.skipUnless(is_available(), "needs root and loop devices")
    def test_compaction_does_not_decompress_a_record_that_is_larger_than_the_memory(self):
        node = self.limited_node({"log.cleanup.policy": "compact", "log.cleaner.backoff.ms": 20, "log.roll.ms": 1000})
        self.assertEqual(self.write_one(node, gzipped(batch_of([Record(b"key", bytes(130 * MIB), 1_700_000_000_000)]))), 0)
        with Connection(node.port) as client:
            self.assertEqual(client.produce_batch("large", 0, batch_of([Record(b"key", b"closes the segment", 1_700_000_002_000)]))[0], 0)
        until(PATIENCE, "a pass", lambda: "cleaned log" in node.process.output or "is not compacted" in node.process.output)
        self.assert_within_limit(node)
        self.assertIn("large-0 is not compacted until this node has more memory", node.process.output)

    @unittest.skipUnless(is_available(), "needs root and loop devices")
    def test_a_batch_above_the_share_leaves_the_tail_once_it_is_written(self):
        node = self.limited_node({"message.max.bytes": 20 * MIB})
        self.assertEqual(self.write_one(node, record_batch([bytes(16 * MIB)])), 0)
        self.assertLess(Scrape(self.http).sum("highwater_memory_used_bytes", part="tails"), 8 * MIB)
        self.assertIn(f"batches above {8 * MIB} bytes", node.process.output)

    @unittest.skipUnless(is_available(), "needs root and loop devices")
    def test_a_start_does_not_hold_a_batch_of_each_log_at_once(self):
        node = self.limited_node({"message.max.bytes": 6 * MIB})
        write_large_batches(node, 40, 5 * MIB)
        for stop in (node.kill, node.stop):
            stop()
            start_on_large_batches(node, 40)
            self.assert_within_limit(node)

    @unittest.skipUnless(is_available(), "needs root and loop devices")
    def test_a_start_after_a_kill_replays_the_journal_within_the_limit(self):
        node, batch = self.limited_node({}), record_batch([bytes(16_000)])
        with Connection(node.port) as client:
            self.assertEqual(client.create_topic("small", 40), 0)
            until(PATIENCE, "every partition", lambda: end_offsets(client, "small", 40))
            for _ in range(250):
                write_to_all(client, "small", 40, batch)
        node.kill()
        node.start()
        with Connection(node.port) as client:
            self.assertEqual(until(PATIENCE, "every partition", lambda: end_offsets(client, "small", 40)), [250] * 40)
        self.assert_within_limit(node)

    @unittest.skipUnless(is_available(), "needs root and loop devices")
    def test_a_burst_of_requests_for_all_metadata_waits_for_memory(self):
        node = self.limited_node({})
        create_topics(node.port, [f"topic-{number}" for number in range(200)], 10)
        sizes, _ = ask_for_all_metadata(node.port, 800)
        self.assertEqual((len(sizes), len(set(sizes))), (800, 1))
        self.assert_within_limit(node)
        metrics = Scrape(self.http)
        self.assertEqual(metrics.sum("highwater_memory_limit_bytes"), 128 * MIB)
        self.assertEqual(metrics.sum("highwater_memory_budget_bytes", part="listings"), 2 * 4 * MIB)  # the broker's and the controller's
        self.assertEqual(metrics.sum("highwater_memory_used_bytes", part="listings"), 0)

    @unittest.skipUnless(is_available(), "needs root and loop devices")
    def test_listings_that_wait_for_a_paused_controller_do_not_delay_metadata(self):
        cluster = Cluster(self.folder, BINARY, None, {1: "highwater"}, {"highwater.cores": 1})
        broker, http = cluster.nodes[1], free_port()
        broker.add_settings({"highwater.http.listeners": f"http://127.0.0.1:{http}"})
        broker.command = [*in_full_cgroup(Path(self.folder, "cgroups"), 128 * MIB), *broker.command]
        self.enterContext(cluster)
        create_topics(broker.port, [f"topic-{number}" for number in range(130)], 1)
        cluster.nodes[CONTROLLER].process.send(signal.SIGSTOP)
        admins = [self.enterContext(Connection(broker.port)) for _ in range(4)]
        for admin in admins:
            admin.send(46, 0, struct.pack(">bibb", 0, 60_000, 0, 0))  # ListPartitionReassignments, for all topics
        until(PATIENCE, "a listing that waits", lambda: Scrape(http).sum("highwater_memory_waits_total", part="listings") > 0)
        self.assertEqual(len(ask_for_all_metadata(broker.port, 1)[0]), 1)
        self.assertEqual(select.select([admin.socket for admin in admins], [], [], 0)[0], [])

    def test_writes_that_fill_the_memory_while_a_follower_pauses_are_acknowledged(self):
        settings = {"highwater.cores": 1, "socket.request.max.bytes": MIB, "queued.max.request.bytes": MIB, "min.insync.replicas": 2}
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}, settings))
        cluster.create_topic("busy", [[1, 2]])
        damage.write(cluster, "busy", 0, [BATCH])
        number = damage.wait_in_sync(cluster, "busy")[0].leader
        leader, follower = cluster.nodes[number], cluster.nodes[3 - number]
        producers = [self.enterContext(Connection(leader.port)) for _ in range(4)]

        def write(producer, count):
            first = producer.correlation + 1
            producer.socket.sendall(b"".join(producer.produce_frame("busy", 0, BATCH) for _ in range(count)))
            return {producer.produced(first + index)[0] for index in range(count)}

        self.assertEqual([write(producer, 1) for producer in producers], [{0}] * 4)
        full = len(damage.log_bytes(leader, "busy-0")) + MIB * 3 // 4
        follower.process.send(signal.SIGSTOP)
        with ThreadPoolExecutor(4) as pool:
            errors = pool.map(write, producers, [20] * 4)
            until(PATIENCE, "waiting writes", lambda: len(damage.log_bytes(leader, "busy-0")) > full)
            follower.process.send(signal.SIGCONT)
            self.assertEqual(list(errors), [{0}] * 4)

    def test_a_burst_of_new_producers_does_not_stop_replication(self):
        settings = {"highwater.cores": 1, "socket.request.max.bytes": MIB, "queued.max.request.bytes": MIB, "min.insync.replicas": 2}
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}, settings))
        cluster.create_topic("busy", [[1, 2]])
        damage.write(cluster, "busy", 0, [BATCH])
        number = damage.wait_in_sync(cluster, "busy")[0].leader
        leader, follower = cluster.nodes[number], cluster.nodes[3 - number]
        producers = [self.enterContext(Connection(leader.port)) for _ in range(150)]
        batch = record_batch([b"v" * 70_000])
        follower.process.send(signal.SIGSTOP)
        for producer in producers:
            producer.socket.sendall(producer.produce_frame("busy", 0, batch))
        follower.process.send(signal.SIGCONT)
        self.assertEqual({producer.produced(producer.correlation)[0] for producer in producers}, {0})
        self.assertEqual(damage.wait_in_sync(cluster, "busy")[0].leader, number)


class SecuredBurst(SaslTest):
    def check_burst(self, changes, wrap):
        """60 producers log in and write four times the memory for requests, while the follower shares their listener."""
        small = {"highwater.cores": 1, "socket.request.max.bytes": MIB, "queued.max.request.bytes": MIB}
        leader, follower = reversed(self.start_pair({"PLAIN": ACCOUNTS}, {"PLAIN": ACCOUNTS}, small | changes))
        producers = [self.enterContext(SaslConnection(self.port)) for _ in range(60)]
        for producer in producers:
            producer.socket = wrap(producer.socket)
            producer.plain("ann")
        admin = producers[0]
        until(PATIENCE, "both brokers", lambda: len(admin.metadata([])[0]) == 2)
        assignment = struct.pack(">ihiiiiii", -1, -1, 1, 0, 2, 2, 1, 0)  # partition 0 on brokers 2 and 1, no settings
        admin.call(19, 2, struct.pack(">i", 1) + string("busy") + assignment + struct.pack(">ib", 60_000, 0))
        until(PATIENCE, "a write", lambda: admin.produce_batch("busy", 0, BATCH)[0] == 0)
        batch = record_batch([b"v" * 70_000])
        follower.send(signal.SIGSTOP)
        for producer in producers:
            producer.socket.sendall(producer.produce_frame("busy", 0, batch))
        follower.send(signal.SIGCONT)
        self.assertEqual({producer.produced()[0] for producer in producers}, {0})
        self.assertNotIn("too much memory", leader.output)

    def test_with_sasl(self):
        self.check_burst({}, lambda plain: plain)

    def test_with_sasl_over_tls(self):
        authority = Authority(f"{self.folder}/ca")
        stores = authority.pem_settings(authority.issue("/CN=machine", "DNS:localhost"))
        context = authority.context()
        self.check_burst(stores | {"listener.security.protocol.map": "SECURE:SASL_SSL,CONTROLLER:SASL_SSL"},
                         lambda plain: context.wrap_socket(plain, server_hostname="localhost"))


if __name__ == "__main__":
    unittest.main()
