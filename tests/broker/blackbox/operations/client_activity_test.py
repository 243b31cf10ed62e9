"""What a node reports of its clients, its log and its metrics through DescribeCluster."""

import json
import re
import unittest
from contextlib import closing
from pathlib import Path

from tests.broker.support.faulty_cluster import faulty_cluster
from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import (
    SETTINGS,
    Kind,
    Op,
    Right,
    create_acls,
    errors,
    fetch_request,
    lock_down,
    on_cluster,
    produce_request,
    set_quota,
    succeed,
    topics_request,
)
from tests.harness.wire.group_client import ClassicMember, ConsumerMember, Speaker, apis, find_coordinator, gather
from tests.harness.wire.kafka_wire import record_batch

PRODUCE, FETCH, API_VERSIONS, CREATE_TOPICS, INIT_PRODUCER_ID, DESCRIBE_CLUSTER, CONSUMER_HEARTBEAT = 0, 1, 18, 19, 22, 60, 68
CLUSTER_DENIED, INVALID_REQUEST = 31, 42
BATCH = record_batch([b"a", b"b", b"c"])
CORRUPT = BATCH[:-1] + b"\xff"
MINUTE, DIAGNOSTICS = {"ActivityWindowMs": 60_000}, {"IncludeDiagnostics": True}


def activity(speaker):
    return json.loads(speaker.call(DESCRIBE_CLUSTER, 0, MINUTE)["Activity"])


class ClientActivity(NodeTest):
    def start(self, **settings):
        config = self.config(highwater_cores=2, offsets_topic_num_partitions=1, offsets_topic_replication_factor=1, **settings)
        self.format(config)
        self.node = self.server(config)
        self.admin = self.speaker("admin")

    def create(self, *topics):
        succeed(self.admin, CREATE_TOPICS, 7, topics_request(*topics))
        for topic in topics:
            succeed(self.admin, FETCH, 12, fetch_request(topic))

    def speaker(self, client, source=None, port=None):
        return self.enterContext(closing(Speaker(port or self.node.port, client, source)))

    def client(self, name):
        (found,) = (each for each in activity(self.admin)["clients"] if each["client_id"] == name)
        return found

    def test_traffic_is_exact_while_connections_move_between_cores(self):
        self.start(log_durability="page-cache")  # 200 syncs on a busy disk could outlast the minute that is reported
        self.create("one", "two")
        writer = self.speaker("writer", "127.0.0.7")
        writer.call(API_VERSIONS, 3, {"ClientSoftwareName": "tool", "ClientSoftwareVersion": "1.2"})
        for topic in ("one", "two"):
            for _ in range(100):
                self.assertEqual(errors(writer.call(PRODUCE, 9, produce_request(topic, BATCH))), set())
        writer.close()
        self.speaker("reader").call(FETCH, 12, fetch_request("one"))
        traffic = {"records_in": 300, "bytes_in": 100 * len(BATCH), "bytes_out": 0, "rejected_writes": 0}
        expected = {"user": "User:ANONYMOUS", "address": "127.0.0.7", "software": "tool 1.2", "is_node": False, "requests": 201, "records_in": 600,
                    "new_connections": 1, "apis": {"ApiVersions": 1, "Produce": 200}, "errors": {}, "topics": {"one": traffic, "two": traffic}}
        found = self.client("writer")
        self.assertEqual({key: found[key] for key in expected}, expected)
        self.assertEqual(self.client("reader")["topics"]["one"]["bytes_out"], traffic["bytes_in"])
        self.assertEqual(activity(self.admin)["partitions"],
                         [traffic | {"topic": "one", "partition": 0, "bytes_out": traffic["bytes_in"]}, traffic | {"topic": "two", "partition": 0}])

    def test_rejected_writes_producer_ids_and_throttling_name_their_clients(self):
        self.start()
        self.create("orders")
        broken = self.speaker("broken\n\x1b[2J")
        for _ in range(200):
            broken.call(PRODUCE, 9, produce_request("orders", CORRUPT))
        broken.call(PRODUCE, 9, produce_request("missing", BATCH))
        found = self.client(broken.client)
        self.assertEqual((found["rejected_writes"], found["records_in"]), (200, 0))
        self.assertEqual(found["errors"], {"CORRUPT_MESSAGE": 200, "UNKNOWN_TOPIC_OR_PARTITION": 1})
        for _ in range(3):
            succeed(self.speaker("wasteful"), INIT_PRODUCER_ID, 4, {"TransactionalId": None})
        self.assertEqual([self.client("wasteful")[key] for key in ("new_producer_ids", "new_connections")], [3, 3])
        set_quota(self.admin, "limited", "producer_byte_rate", 1)
        pause = until(PATIENCE, "a pause", lambda: self.speaker("limited").call(PRODUCE, 9, produce_request("orders", BATCH))["ThrottleTimeMs"])
        self.assertEqual(self.client("limited")["throttled_ms"], pause)
        self.node.wait_for("Client 'limited' of User:ANONYMOUS at 127.0.0.1: a Produce request exceeded a quota")
        line = r"Client 'broken\x0a\x1b[2J' of User:ANONYMOUS at 127.0.0.1: a write to orders-0 was rejected with CORRUPT_MESSAGE"
        self.assertIn(self.node.output.count(line), range(1, 15))

    def test_members_are_counted_and_their_waits_are_not_slow(self):
        self.start(group_initial_rebalance_delay_ms=600)
        self.create("orders")
        find_coordinator(self.admin, "classic")
        classic = ClassicMember(self.node.port, "classic", "member", ["orders"])
        self.addCleanup(classic.speaker.close)
        for _ in range(2):
            gather([classic], [{"orders": [0]}])
        classic.leave()
        self.assertEqual(self.client("member")["groups"], {"classic": {"joins": 1, "leaves": 1}})
        self.assertNotIn("JoinGroup", [each["api"] for each in activity(self.admin)["slow_requests"] if each["processing_ms"]])
        modern = ConsumerMember(self.node.port, "modern", "m", SubscribedTopicNames=["orders"])
        self.addCleanup(modern.speaker.close)
        modern.beat()
        modern.beat()
        modern.speaker.call(CONSUMER_HEARTBEAT, 1, {"GroupId": "modern", "MemberId": "m", "MemberEpoch": -1})
        self.assertEqual(self.client("client-of-m")["groups"], {"modern": {"joins": 1, "leaves": 1}})

    def test_a_reader_gets_only_what_its_rights_cover(self):
        self.start(**SETTINGS)
        lock_down(self.admin)
        self.create("public", "private")
        for topic in ("public", "private"):
            succeed(self.admin, PRODUCE, 9, produce_request(topic, BATCH))
        find_coordinator(self.admin, "private")
        member = ConsumerMember(self.node.port, "private", "m", SubscribedTopicNames=["public"])
        self.addCleanup(member.speaker.close)
        member.beat()
        reader = self.speaker("reader", "127.0.0.2")
        self.assertEqual(errors(reader.call(DESCRIBE_CLUSTER, 0, MINUTE)), {CLUSTER_DENIED})
        create_acls(self.admin, [right.acl("127.0.0.2") for right in (on_cluster(Op.DESCRIBE), Right(Op.DESCRIBE, Kind.TOPIC, "public"))])
        succeed(reader, DESCRIBE_CLUSTER, 0, MINUTE)
        for speaker, is_hidden in ((reader, True), (self.admin, False)):
            report = activity(speaker)
            self.assertEqual((report["has_hidden_names"], "private" not in str(report), "public" in str(report)), (is_hidden, is_hidden, True))
        refusal = reader.call(DESCRIBE_CLUSTER, 0, DIAGNOSTICS)
        self.assertEqual((errors(refusal), refusal.get("Log", b"")), ({CLUSTER_DENIED}, b""))
        self.assertEqual(errors(reader.call(DESCRIBE_CLUSTER, 0, {"ActivityWindowMs": -1})), {INVALID_REQUEST})

    def test_a_node_without_an_http_listener_reports_its_log_and_metrics(self):
        self.start()
        self.create("orders")
        for _ in range(2):
            found = self.admin.call(DESCRIBE_CLUSTER, 0, DIAGNOSTICS)
            self.assertIn(f"Highwater {found['Release']} ".encode(), found["Log"])
            self.assertIn(b'topic="orders"', found["Metrics"])
        self.admin.send(DESCRIBE_CLUSTER, 0, DIAGNOSTICS)
        self.assertEqual(self.node.stop(), 0)

    def test_a_million_client_ids_leave_memory_level_and_hide_nobody(self):
        self.start()
        self.create("orders")
        flood = self.speaker("flood", "127.0.0.9")
        head, tail = apis()[PRODUCE].frame(9, {"TransactionalId": None, "Acks": 0, "TopicData": []}, client="#" * 20).split(b"#" * 20)

        def memory_after(first, end):
            # Larger bursts would measure the memory of requests in flight.
            for begin in range(first, end, 500):
                flood.socket.sendall(b"".join(b"%b%020d%b" % (head, number, tail) for number in range(begin, begin + 500)))
                flood.call(API_VERSIONS, 0, {})
            return int(re.search(r"RssAnon:\s+(\d+)", Path(f"/proc/{self.node.process.pid}/status").read_text())[1]) << 10

        before = memory_after(0, 100_000)
        memory_after(100_000, 990_000)
        flood.client = "broken"
        flood.call(PRODUCE, 9, produce_request("orders", CORRUPT))
        growth = memory_after(990_000, 1_000_000) - before
        print(f"memory grew by {growth >> 10} KiB")
        self.assertLess(growth, 10 << 20)
        self.assertEqual(self.client("broken")["rejected_writes"], 1)
        busiest = max(activity(self.admin)["clients"], key=lambda each: each["requests"])
        self.assertEqual((busiest["address"], busiest["is_others"]), ("127.0.0.9", True))

    def test_a_slow_write_names_the_leaders_disk_or_the_follower(self):
        settings = {"highwater.cores": "2", "min.insync.replicas": "3"}
        cluster = self.enterContext(faulty_cluster(self.folder, BINARY, settings))
        cluster.quorum.create_topic("orders", [[1, 2, 3], [1, 2, 3]])
        request = produce_request("orders", BATCH, -1)
        request["TopicData"][0]["PartitionData"].append({"Index": 1, "Records": BATCH})  # on the other core
        for node, phase in ((3, "replication_ms"), (2, "replication_ms"), (1, "disk_ms")):
            speaker = self.speaker("healthy", port=cluster.nodes[1].port)
            succeed(speaker, PRODUCE, 9, request)
            speaker.client = f"slow-{node}"
            cluster.disk.slow(cluster.nodes[node].data, 700)

            def attributed(speaker=speaker, phase=phase):
                speaker.call(PRODUCE, 9, request)
                return [each for each in activity(speaker)["slow_requests"] if each["client_id"] == speaker.client and 2 * each[phase] > each["total_ms"]]

            slow = until(PATIENCE, f"a request with mostly {phase}", attributed)[0]
            cluster.disk.heal()
            self.assertEqual((slow["node"], slow["api"], slow["topic"]), (1, "Produce", "orders"))
            self.assertEqual(slow["total_ms"], sum(slow[f"{each}_ms"] for each in ("queue", "disk", "replication", "processing", "network")))
            if node != 1:
                self.assertEqual(slow["follower"], node)
        self.assertLessEqual({"broker-2-fetcher-0", "highwater-probe"}, {each["client_id"] for each in activity(speaker)["clients"] if each["is_node"]})


if __name__ == "__main__":
    unittest.main()
