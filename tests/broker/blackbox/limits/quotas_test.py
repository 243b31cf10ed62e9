"""Client quotas from outside. The windows are long, so that no usage expires while a busy machine runs a test."""

import time
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import CONTROLLER, Cluster
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import errors, fetch_request, fetched, fields, produce_request, set_quota, succeed, topics_request
from tests.harness.wire.group_client import Speaker, apis
from tests.harness.wire.kafka_wire import record_batch

# A rate is measured over 1,000 seconds.
WINDOWS = {"quota.window.num": "1001", "highwater.cores": "2"}
PRODUCE = produce_request("orders", record_batch([bytes(4_000)]))


class Quotas(NodeTest):
    def speaker(self, client, port=None):
        speaker = Speaker(port or self.node.port, client)
        self.addCleanup(speaker.close)
        return speaker

    def start(self, **settings):
        config = self.config(**WINDOWS | settings)
        self.format(config)
        self.node = self.server(config)
        self.admin = self.speaker("admin")
        succeed(self.admin, 19, 7, topics_request("orders"))
        succeed(self.admin, 0, 9, PRODUCE)

    def pause_of(self, client):
        response = self.speaker(client).call(0, 9, PRODUCE)
        self.assertEqual(errors(response), set())
        return response["ThrottleTimeMs"]

    def test_connections_share_a_produce_quota_and_a_default_is_per_name(self):
        self.start()
        set_quota(self.admin, None, "producer_byte_rate", 40)
        self.assertEqual([self.pause_of("a") > 0 for _ in range(10)], [False] * 9 + [True])
        self.assertEqual(self.pause_of("b"), 0)
        set_quota(self.admin, None, "producer_byte_rate", None)
        self.assertEqual(self.pause_of("a"), 0)

    def test_a_client_that_ignores_its_pause_is_muted(self):
        self.start(quota_window_num="2")
        for acks in (1, 0):
            client = self.speaker(f"acks{acks}")
            set_quota(self.admin, client.client, "producer_byte_rate", 2_500)
            begun = time.monotonic()
            client.socket.sendall(b"".join(apis()[0].frame(9, PRODUCE | {"Acks": each}, client=client.client) for each in (acks, 1)))
            for _ in range(1 + acks):
                self.assertEqual(errors(client.receive(0, 9)), set())
            self.assertGreater(time.monotonic() - begun, 0.5)

    def test_the_loggers_of_throttling_and_of_failed_requests_have_kafkas_names(self):
        self.start(quota_window_num="2")
        names = ("org.apache.kafka.server.quota.ClientQuotaManager$ThrottledChannelReaper", "kafka.server.KafkaRequestHandler")
        succeed(self.admin, 44, 1, {"Resources": [{"ResourceType": 8, "ResourceName": "1", "Configs": [{"Name": name, "Value": "DEBUG"} for name in names]}]})
        self.speaker("lost").send(0, 9, produce_request("missing", record_batch([b"x"])) | {"Acks": 0})
        self.node.wait_for("failed without a response")
        set_quota(self.admin, "a", "producer_byte_rate", 1)
        self.speaker("a").socket.sendall(apis()[0].frame(9, PRODUCE, client="a") * 2)
        self.node.wait_for("because of a quota")

    def test_a_muted_client_delays_neither_others_nor_the_stop(self):
        self.start()
        set_quota(self.admin, "a", "producer_byte_rate", 1)
        client = self.speaker("a")
        self.assertGreater(client.call(0, 9, PRODUCE)["ThrottleTimeMs"], 3_000_000)
        client.socket.sendall(apis()[18].frame(0, {}) * 1_000)
        self.assertEqual(self.pause_of("b"), 0)
        self.assertEqual(self.node.stop(), 0)

    def test_a_fetch_is_cut_to_its_quota_and_then_empty(self):
        self.start()
        for _ in range(4):
            succeed(self.admin, 0, 9, PRODUCE)
        set_quota(self.admin, "a", "consumer_byte_rate", 10)
        client = self.speaker("a")
        first = client.call(1, 12, fetch_request("orders") | {"SessionEpoch": 0})
        self.assertTrue(8_000 < len(fetched(first)) <= 10_000)
        second = client.call(1, 12, fetch_request("orders", 2) | {"SessionId": first["SessionId"], "SessionEpoch": 1})
        self.assertEqual((second["Responses"], second["ErrorCode"], second["SessionId"]), ([], 0, first["SessionId"]))
        self.assertGreater(second["ThrottleTimeMs"], 0)
        self.assertGreater(len(fetched(self.admin.call(1, 12, fetch_request("orders")))), 20_000)

    def test_request_time_pauses_a_client_for_one_sample_at_most(self):
        self.start()
        set_quota(self.admin, "a", "request_percentage", 1e-9)
        client = self.speaker("a")
        self.assertEqual(until(PATIENCE, "a pause", lambda: client.call(3, 9, {"Topics": None})["ThrottleTimeMs"]), 1_000)
        self.assertEqual(self.admin.call(3, 9, {"Topics": None})["ThrottleTimeMs"], 0)

    def test_mutations_are_counted_at_the_controller(self):
        with Cluster(self.folder, BINARY, None, {1: "highwater"}) as cluster:
            broker, controller = cluster.nodes[1].port, cluster.nodes[CONTROLLER].port
            set_quota(self.speaker("admin", broker), "a", "controller_mutation_rate", 0.001)
            invalid = {"Topics": [{"Name": "x", "NumPartitions": 5, "ReplicationFactor": 9}], "timeoutMs": 60_000}
            self.assertEqual(errors(self.speaker("a", broker).call(19, 7, invalid)), {38})
            response = self.speaker("a", controller).call(19, 7, topics_request("one", "two"))
            self.assertEqual(list(fields(response, "ErrorCode")), [0, 89])
            grow = {"Topics": [{"Name": "one", "Count": 2, "Assignments": None}], "TimeoutMs": 60_000}
            delete = {"TopicNames": ["one"], "TimeoutMs": 60_000}
            for key, strict, request in ((19, 6, topics_request("two")), (37, 3, grow), (20, 5, delete)):
                for version, expected in ((strict, {89}), (strict - 1, set())):
                    response = self.speaker("a", broker).call(key, version, request)
                    self.assertEqual(errors(response), expected)
                    self.assertGreater(response["ThrottleTimeMs"], 500_000)


if __name__ == "__main__":
    unittest.main()
