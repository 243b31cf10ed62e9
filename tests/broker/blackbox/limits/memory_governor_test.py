"""A node near its memory limit refuses new state, serves what exists, and stays within the limit. Files state the cgroup's limit and use."""

import json
import struct
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from tests.broker.support.memory_loads import peak_mib
from tests.broker.support.request_crowd import RequestCrowd
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.faults.memory_limit import in_full_cgroup, state_memory_use
from tests.harness.faults.power_cut import is_available
from tests.harness.monitoring import Scrape, get
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import COMMIT, JOIN, MEMBER_ID_REQUIRED, Speaker, apis, commit, subscription
from tests.harness.wire.kafka_wire import Connection, crc32c, record_batch, varint
from tests.harness.wire.wide_topics import end_offsets

MIB = 1 << 20
LIMIT = 256 * MIB
PARTITIONS = 100
FETCH, CREATE_TOPICS, INIT_PRODUCER_ID, DELETE_GROUPS = 1, 19, 22, 42
LOAD_IN_PROGRESS, NOT_ENOUGH_REPLICAS, THROTTLING_QUOTA_EXCEEDED = 14, 19, 89
PERCENT_OF_PRESSURE = {0: 10, 2: 68, 4: 84, 5: 95}


def zeros_in_a_large_window(size):
    """A zstd batch of one record. Its frame asks for a window of 128 MiB, and has blocks of the types raw (0) and repeated byte (1)."""
    def block(kind, length, content, is_last=False):
        return (length << 3 | kind << 1 | is_last).to_bytes(3, "little") + content

    head = b"\0" + varint(0) + varint(0) + varint(-1) + varint(size)
    head = varint(len(head) + size + 1) + head
    frame = b"\x28\xb5\x2f\xfd\0" + bytes([17 << 3]) + block(0, len(head), head) + block(1, 1 << 17, b"\0") * (size >> 17) + block(0, 1, b"\0", True)
    tail = struct.pack(">h", 4) + record_batch([b""])[23:61] + frame
    return struct.pack(">qiibI", 0, 9 + len(tail), -1, 2, crc32c(tail)) + tail


@unittest.skipUnless(is_available(), "needs root and loop devices")
class MemoryGovernor(NodeTest):
    def start(self, limit=LIMIT):
        self.http, self.cgroups = free_port(), Path(self.folder, "cgroups")
        self.node = Node(self.folder, BINARY, {"highwater.cores": 1, "highwater.http.listeners": f"http://127.0.0.1:{self.http}",
                                               "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1})
        self.addCleanup(self.node.kill)
        self.node.format()
        self.node.command = [*in_full_cgroup(self.cgroups, limit), *self.node.command]
        state_memory_use(self.cgroups, MIB)
        self.node.start()
        self.client = self.enterContext(Connection(self.node.port))
        self.speaker = self.enterContext(closing(Speaker(self.node.port)))
        self.assertEqual(self.client.create_topic("wide", PARTITIONS), 0)
        until(PATIENCE, "every partition", lambda: end_offsets(self.client, "wide", PARTITIONS))

    def press(self, level):
        state_memory_use(self.cgroups, LIMIT * PERCENT_OF_PRESSURE[level] // 100)
        until(PATIENCE, f"pressure {level}", lambda: Scrape(self.http).sum("highwater_memory_pressure") == level)

    def commit_once(self, group, partitions=(0,)):
        topics = [{"Name": "wide", "Partitions": [{"PartitionIndex": index, "CommittedOffset": 0} for index in partitions]}]
        response = self.speaker.call(COMMIT, 9, {"GroupId": group, "GenerationIdOrMemberEpoch": -1, "Topics": topics})
        return response["Topics"][0]["Partitions"][0]["ErrorCode"]

    def join(self, group):
        return self.speaker.call(JOIN, 7, {"GroupId": group, "SessionTimeoutMs": 60_000, "ProtocolType": "consumer",
                                           "Protocols": [{"Name": "range", "Metadata": subscription(["wide"])}]})["ErrorCode"]

    def init_producer(self, name):
        return self.speaker.call(INIT_PRODUCER_ID, 2, {"TransactionalId": name, "TransactionTimeoutMs": 60_000})["ErrorCode"]

    def create_topic(self, name):
        topic = {"Name": name, "NumPartitions": 1, "ReplicationFactor": 1}
        return self.speaker.call(CREATE_TOPICS, 7, {"Topics": [topic], "TimeoutMs": 60_000})["Topics"][0]["ErrorCode"]

    def make_coordinators(self):
        commit(self.speaker, "known", {"wide": {0: 0}})
        self.speaker.call(10, 4, {"KeyType": 1, "CoordinatorKeys": ["known"]})
        until(PATIENCE, "a transaction coordinator", lambda: self.init_producer("known") == 0)

    def test_new_state_is_refused_with_retriable_errors_and_known_state_is_served(self):
        self.start()
        self.make_coordinators()
        commit(self.speaker, "unused", {"wide": {0: 0}})
        self.press(4)
        self.assertEqual([self.commit_once("new"), self.join("new"), self.init_producer("new")], [LOAD_IN_PROGRESS] * 3)
        self.assertEqual(self.create_topic("new"), THROTTLING_QUOTA_EXCEEDED)
        self.assertEqual([self.commit_once("known"), self.init_producer("known"), self.join("known")], [0, 0, MEMBER_ID_REQUIRED])
        status = run("status", "--json", "-b", self.node.bootstrap)
        self.assertIn("memory_short", json.dumps(json.loads(status.stdout)))
        self.press(5)
        self.assertEqual([self.join("known"), self.commit_once("known")], [LOAD_IN_PROGRESS, 0])
        self.assertEqual(self.client.produce_batch("wide", 0, record_batch([bytes(500_000)])), (0, 0))
        self.assertGreater(len(self.client.fetch("wide", 0, 0)[2]), 500_000)
        self.assertEqual(self.speaker.call(DELETE_GROUPS, 2, {"GroupsNames": ["unused"]})["Results"][0]["ErrorCode"], 0)
        self.press(0)
        self.assertEqual([self.commit_once("new"), self.init_producer("new"), self.create_topic("new")], [0] * 3)
        self.assertEqual(self.node.process.output.count("Memory is short"), 1)

    def test_a_refused_producer_keeps_its_order_and_a_known_one_goes_on(self):
        def write(producer, sequence):
            return self.client.produce_batch("wide", 0, record_batch([b"v"], producer=(producer, 0, sequence)))

        self.start()
        self.assertEqual(write(1, 0), (0, 0))
        self.press(5)
        self.assertEqual([write(2, 0)[0], write(1, 0), write(1, 1)], [NOT_ENOUGH_REPLICAS, (0, 0), (0, 1)])
        self.press(0)
        self.assertEqual([write(2, 1)[0], write(2, 0), write(2, 1)], [NOT_ENOUGH_REPLICAS, (0, 2), (0, 3)])

    def test_a_coordinator_whose_state_does_not_fit_says_so_and_loads_it_later(self):
        self.start()
        commit(self.speaker, "known", {"wide": {0: 0}})
        for number in range(300):
            self.assertEqual(self.commit_once(f"group-{number}", range(PARTITIONS)), 0)
        self.node.stop()
        state_memory_use(self.cgroups, LIMIT * PERCENT_OF_PRESSURE[5] // 100)
        self.node.start()
        self.node.process.wait_for("are not served until this node has memory for them")
        self.press(0)
        until(PATIENCE, "the offsets", lambda: Scrape(self.http).sum("kafka_server_group_coordinator_metrics_offset_count") == 30_001)

    def fetch_all(self, wait_ms):
        partitions = [{"Partition": index, "PartitionMaxBytes": MIB} for index in range(PARTITIONS)]
        return self.speaker.call(FETCH, 12, {"MaxWaitMs": wait_ms, "MinBytes": 1, "MaxBytes": MIB, "SessionEpoch": 0,
                                             "Topics": [{"Topic": "wide", "Partitions": partitions}]})

    def test_a_wide_consumer_polls_without_a_session_while_memory_is_short(self):
        self.start()
        self.assertNotEqual(self.fetch_all(0)["SessionId"], 0)
        self.assertGreater(Scrape(self.http).sum("highwater_memory_state_bytes", kind="fetch_sessions"), 100 * PARTITIONS)
        self.press(4)
        until(PATIENCE, "the eviction", lambda: Scrape(self.http).sum("highwater_memory_state_bytes", kind="fetch_sessions") == 0)
        self.assertEqual(self.fetch_all(3_600_000)["SessionId"], 0)
        self.assertEqual(self.client.produce_batch("wide", 7, record_batch([b"news"])), (0, 0))
        self.assertIn(b"news", self.fetch_all(3_600_000)["Responses"][0]["Partitions"][7]["Records"])

    def is_measurable(self):
        """A sanitizer keeps what was freed."""
        return "libjemalloc" in Path(f"/proc/{self.node.process.process.pid}/maps").read_text()

    def write_zeros(self, index, size=130 * MIB):
        partition = {"Index": index, "Records": zeros_in_a_large_window(size)}
        with closing(Speaker(self.node.port)) as speaker:
            response = speaker.call(0, 9, {"Acks": 1, "TimeoutMs": 600_000, "TopicData": [{"Name": "wide", "PartitionData": [partition]}]})
        return response["Responses"][0]["PartitionResponses"][0]["ErrorCode"]

    def test_large_decompression_windows_take_turns(self):
        self.start(limit=4096 * MIB)
        with ThreadPoolExecutor(8) as pool:
            self.assertEqual(list(pool.map(self.write_zeros, range(8))), [0] * 8)
        if self.is_measurable():
            self.assertLess(peak_mib(self.node), 4 * 128)

    def test_a_window_is_refused_only_if_it_fills_more_than_there_is(self):
        self.start()
        self.press(5)
        self.assertEqual([self.write_zeros(0), self.write_zeros(0, 2 * MIB)], [NOT_ENOUGH_REPLICAS, 0])

    def test_a_scrape_is_not_held_whole(self):
        self.start()
        commit(self.speaker, "first", {"wide": {0: 0}})
        for number in range(1000):
            self.assertEqual(self.commit_once(f"{number:0200}", range(PARTITIONS)), 0)
        before = peak_mib(self.node)
        status, text = get(self.http, "/metrics")
        self.assertEqual((status, text.count("\nkafka_consumergroup_lag{"), text.count("# TYPE kafka_consumergroup_lag ")), (200, 100_001, 1))
        self.assertGreater(len(text), 80 * MIB)
        if self.is_measurable():
            self.assertLess(peak_mib(self.node) - before, 20)

    def test_no_request_type_makes_an_exhausted_node_grow(self):
        self.start()
        self.make_coordinators()
        crowd, repeats = RequestCrowd(self.node.port, "wide", seed=1), 400
        for key in crowd.keys():
            crowd.repeat(key, 2)  # creates the internal topics
        self.press(5)

        def growth(key):
            def allocated():
                metrics = Scrape(self.http)
                return metrics.sum("highwater_allocator_allocated_bytes") - metrics.sum("highwater_memory_used_bytes")

            before = allocated()
            crowd.repeat(key, repeats)
            return allocated() - before

        if self.is_measurable():
            # The allocator's caches and the bounded tables fill once. A leak grows in every round.
            growing = [apis()[key].name for key in crowd.keys() if all(growth(key) > repeats * crowd.name_bytes for _ in range(5))]
            self.assertEqual(growing, [])


if __name__ == "__main__":
    unittest.main()
