"""A node near its memory limit refuses new state, serves what exists, and stays within the limit. Files state the cgroup's limit and use."""

import json
import os
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from tests.broker.support.memory_loads import peak_mib, write_zeros
from tests.broker.support.request_crowd import ADD_METADATA, OPEN_AUTHORIZER, RequestCrowd, allocated_bytes, topic_id_of
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.faults.memory_limit import in_full_cgroup, state_memory_use
from tests.harness.faults.power_cut import is_available
from tests.harness.monitoring import Scrape, get
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import COMMIT, JOIN, MEMBER_ID_REQUIRED, Speaker, apis, commit, subscription
from tests.harness.wire.kafka_wire import Connection, record_batch
from tests.harness.wire.wide_topics import end_offsets

MIB = 1 << 20
LIMIT = 256 * MIB
PARTITIONS = 100
FETCH, OFFSET_FETCH, CREATE_TOPICS, INIT_PRODUCER_ID, DESCRIBE_ACLS, CREATE_ACLS, DELETE_GROUPS, ALTER_CONFIGS = 1, 9, 19, 22, 29, 30, 42, 44
MESSAGE_TOO_LARGE, LOAD_IN_PROGRESS, NOT_ENOUGH_REPLICAS, THROTTLING_QUOTA_EXCEEDED = 10, 14, 19, 89
PERCENT_OF_PRESSURE = {0: 10, 2: 68, 4: 84, 5: 95}


@unittest.skipUnless(is_available(), "needs root and loop devices")
class MemoryGovernor(NodeTest):
    def start(self, limit=LIMIT, settings=None):
        self.http, self.cgroups = free_port(), Path(self.folder, "cgroups")
        self.node = Node(self.folder, BINARY, {"highwater.cores": 1, "highwater.http.listeners": f"http://127.0.0.1:{self.http}",
                                               "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1,
                                               "share.coordinator.state.topic.num.partitions": 1, **(settings or {})})
        self.node.environment = {**os.environ, "MALLOC_CONF": "tcache:false"}  # the allocator counts its threads' caches as allocated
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

    def test_large_decompression_windows_take_turns(self):
        self.start(limit=4096 * MIB)
        with ThreadPoolExecutor(8) as pool:
            self.assertEqual(list(pool.map(lambda index: write_zeros(self.node.port, "wide", index), range(8))), [0] * 8)
        if self.is_measurable():
            self.assertLess(peak_mib(self.node), 4 * 128)

    def test_a_window_is_refused_only_if_it_fills_more_than_there_is(self):
        self.start()
        self.press(5)
        self.assertEqual([write_zeros(self.node.port, "wide", 0, size) for size in (130 * MIB, 2 * MIB)], [NOT_ENOUGH_REPLICAS, 0])
        self.press(0)
        self.assertEqual([write_zeros(self.node.port, "wide", 0, size) for size in (130 * MIB, 16 * MIB)], [MESSAGE_TOO_LARGE, 0])

    def test_a_very_large_request_waits_for_memory_and_one_that_never_fits_is_closed(self):
        self.start(limit=128 * MIB, settings={"message.max.bytes": 100 * MIB})
        with Connection(self.node.port) as client, self.assertRaises(ConnectionError):
            client.produce_batch("wide", 0, record_batch([bytes(80 * MIB)]))
        self.node.process.wait_for("lacks the memory for a request of")
        state_memory_use(self.cgroups, 108 * MIB)
        until(PATIENCE, "the pressure", lambda: Scrape(self.http).sum("highwater_memory_pressure") == 4)
        with Connection(self.node.port) as client, ThreadPoolExecutor(1) as pool:
            written = pool.submit(client.produce_batch, "wide", 0, record_batch([bytes(8 * MIB)]))
            until(PATIENCE, "its beginning", lambda: Scrape(self.http).sum("highwater_memory_used_bytes", part="requests") > 0)
            self.assertEqual(self.client.produce_batch("wide", 0, record_batch([bytes(MIB)])), (0, 0))
            self.press(0)
            self.assertEqual(written.result(), (0, 1))

    def test_a_listing_that_does_not_fit_is_not_built(self):
        def fetch_offsets(count):
            with closing(Speaker(self.node.port)) as speaker:
                return len(speaker.call(OFFSET_FETCH, 8, {"Groups": [{"GroupId": "known", "Topics": None}] * count})["Groups"])

        self.start()
        commit(self.speaker, "known", {"wide": dict.fromkeys(range(PARTITIONS), 0)})
        self.press(4)
        self.assertEqual(fetch_offsets(10), 10)
        if self.is_measurable():
            before = peak_mib(self.node)
            self.assertRaises(ConnectionError, fetch_offsets, 4000)
            self.node.process.wait_for("OffsetFetch version 8: no memory for the reply")
            self.assertLess(peak_mib(self.node) - before, 40)

    def add_long_acls(self, mib):
        for first in range(0, 16 * mib, 16):
            acls = [{"ResourceType": 3, "ResourceName": f"{number:032000}", "Principal": f"User:{number:032000}", "Host": "*", "Operation": 3,
                     "PermissionType": 3} for number in range(first, first + 16)]
            self.assertEqual({one["ErrorCode"] for one in self.speaker.call(CREATE_ACLS, 3, {"Creations": acls})["Results"]}, {0})

    def test_listings_of_separate_pools_share_the_free_memory(self):
        every_acl = {"ResourceTypeFilter": 1, "ResourceNameFilter": None, "PatternTypeFilter": 1, "PrincipalFilter": None, "HostFilter": None,
                     "Operation": 1, "PermissionType": 1}
        self.start(settings=OPEN_AUTHORIZER)
        self.add_long_acls(LIMIT * 6 // 100 // MIB)
        self.press(4)  # 16 % are free, of which listings get half
        self.speaker.send(DESCRIBE_ACLS, 3, every_acl)
        length = int.from_bytes(self.speaker.read(4))
        with closing(Speaker(self.node.controller_port)) as other:
            self.assertRaises(ConnectionError, other.call, DESCRIBE_ACLS, 3, every_acl)
        self.speaker.read(length)
        self.assertEqual(self.speaker.call(DESCRIBE_ACLS, 3, every_acl)["ErrorCode"], 0)

    def test_a_start_does_not_hold_the_metadata_snapshot_beside_its_image(self):
        self.start(settings=OPEN_AUTHORIZER | {"metadata.log.max.record.bytes.between.snapshots": 47 * MIB})
        empty = peak_mib(self.node)
        self.add_long_acls(50)
        self.node.process.wait_for("Successfully wrote snapshot")
        self.node.stop()
        self.node.start()
        if self.is_measurable():
            self.assertLess(peak_mib(self.node), empty + 2 * 50 + 25)  # the image has each ACL and its index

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

    def growing_request_types(self, measure, seed, left_out=(), prepare=lambda: None):
        self.start(settings=OPEN_AUTHORIZER | {"group.initial.rebalance.delay.ms": 0})
        self.make_coordinators()
        topic = ("wide", topic_id_of(self.node.port, "wide"))
        crowds = [RequestCrowd(port, topic, seed) for port in (self.node.port, self.node.controller_port)]
        for key in crowds[0].keys():
            crowds[0].repeat(key, 1)  # creates the internal topics
        prepare()
        if not self.is_measurable():
            return []
        return [name for crowd in crowds for key in crowd.keys() if (name := apis()[key].name) not in left_out and crowd.grows(key, measure)]

    def test_all_that_a_request_type_leaves_behind_is_counted(self):
        self.assertEqual(self.growing_request_types(lambda: allocated_bytes(self.http, without_kinds=".*"), seed=0, left_out=ADD_METADATA), [])

    def test_no_request_type_makes_an_exhausted_node_grow(self):
        # The last minute's clients and the authorizer's cache have a fixed maximum, and count as connections.
        growing = self.growing_request_types(lambda: allocated_bytes(self.http, without_kinds="connections"), seed=1, prepare=lambda: self.press(5))
        self.assertEqual(growing, [])

    def test_metadata_is_changed_but_not_added_to_while_memory_is_short(self):
        def set_config(kind, name, key):
            resource = {"ResourceType": kind, "ResourceName": name, "Configs": [{"Name": key, "Value": "50000"}]}
            return self.speaker.call(ALTER_CONFIGS, 1, {"Resources": [resource]})["Responses"][0]["ErrorCode"]

        def add_acl(permission):
            acl = {"ResourceType": 2, "ResourceName": "wide", "Principal": "User:ann", "Host": "*", "Operation": 3, "PermissionType": permission}
            return self.speaker.call(CREATE_ACLS, 3, {"Creations": [acl]})["Results"][0]["ErrorCode"]

        group, topic, deny, allow, timeout = 32, 2, 2, 3, "consumer.session.timeout.ms"
        self.start(settings=OPEN_AUTHORIZER)
        self.assertEqual(set_config(group, "known", timeout), 0)
        self.press(4)
        self.assertEqual([set_config(group, "new", timeout), add_acl(allow)], [THROTTLING_QUOTA_EXCEEDED] * 2)
        self.assertEqual([set_config(group, "known", timeout), set_config(topic, "wide", "retention.ms"), add_acl(deny)], [0] * 3)

    def test_a_retry_of_the_oldest_of_many_producers_is_no_duplicate_after_a_restart(self):
        count, timestamp = 3000, int(time.time() * 1000)  # their snapshot is written and read in pieces

        def batch(producer):
            return record_batch([b"v"], timestamp, (producer, 0, 0))

        self.start()
        for first in range(0, count, 100):
            self.client.socket.sendall(b"".join(self.client.produce_frame("wide", 0, batch(first + index)) for index in range(100)))
            self.assertEqual([self.client.produced(self.client.correlation - 99 + index) for index in range(100)],
                             [(0, first + index) for index in range(100)])
        self.assertLess(Scrape(self.http).sum("highwater_memory_state_bytes", kind="producers"), 16 * count)
        self.node.stop()
        self.node.start()
        with Connection(self.node.port) as client:
            until(PATIENCE, "every partition", lambda: end_offsets(client, "wide", PARTITIONS))
            self.assertEqual([client.produce_batch("wide", 0, batch(producer)) for producer in (0, 1500, count - 1, count)],
                             [(0, 0), (0, 1500), (0, count - 1), (0, count)])


if __name__ == "__main__":
    unittest.main()
