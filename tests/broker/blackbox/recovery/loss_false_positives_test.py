"""Ordinary operations that resemble a loss of records, each beside the loss that must still be found."""

import base64
import contextlib
import glob
import os
import shutil
import unittest
import uuid

from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import CONTROLLER, Cluster, placement_of
from tests.harness.faults import damage
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import errors, succeed
from tests.harness.wire.config_requests import SET, TOPIC, incremental_alter
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, fetch_when_led, record_batch

ALTER_LOG_DIRS, REASSIGN, REGISTER_BROKER = 34, 45, 62
FEATURES = ("metadata.version", "kraft.version", "eligible.leader.replicas.version", "group.version", "share.version", "streams.version",
            "transaction.version")


class FalsePositives(NodeTest):
    def start(self, *brokers):
        settings = {"highwater.cores": "1", "log.cleaner.backoff.ms": "50"}
        self.cluster = self.enterContext(contextlib.closing(Cluster(self.folder, BINARY, None, dict.fromkeys(brokers, "highwater"), settings)))
        self.nodes = self.cluster.nodes

    def call(self, number, key, version, request):
        with contextlib.closing(Speaker(self.nodes[number].port)) as speaker:
            return succeed(speaker, key, version, request)

    def reassign(self, topic, replicas):
        self.call(CONTROLLER, REASSIGN, 0, {"TimeoutMs": 60_000, "Topics": [{"Name": topic, "Partitions": [{"Replicas": replicas}]}]})

    def wait_for_replicas(self, topic, replicas):
        until(PATIENCE, f"{topic} on {replicas}", lambda: placement_of(self.cluster, topic).replicas == replicas)
        damage.wait_in_sync(self.cluster, topic)

    def test_a_registration_without_a_start_does_not_make_a_directory_an_older_copy(self):
        self.start(1)
        self.cluster.start()
        node = self.nodes[1]
        damage.create(self.cluster, "t", [[1]])
        damage.write(self.cluster, "t", 0, [record_batch([b"first"])])
        self.cluster.end(1)
        older = shutil.copytree(node.data, os.path.join(self.folder, "older"))
        # As Apache Kafka does before it removes the clean-shutdown marker.
        with contextlib.closing(Speaker(self.nodes[CONTROLLER].port)) as controller:
            self.assertFalse(errors(controller.call(REGISTER_BROKER, 3, {
                "BrokerId": 1, "ClusterId": self.cluster.cluster_id, "IncarnationId": uuid.uuid4().bytes,
                "Listeners": [{"Name": "PLAINTEXT", "Host": "127.0.0.1", "Port": node.port}],
                "Features": [{"Name": name, "MaxSupportedVersion": 33} for name in FEATURES],
                "LogDirs": [base64.urlsafe_b64decode(node.directory_id() + "==")]})))
        node.start()
        damage.write(self.cluster, "t", 0, [record_batch([b"second"])])
        self.assertNotIn("is suspect", node.process.output)

        self.cluster.end(1)
        shutil.rmtree(node.data)
        shutil.copytree(older, node.data)
        node.start().wait_for(f"t-0 is suspect and will not lead: {node.data} is a copy from before")

    def test_a_replica_that_is_assigned_again_is_new(self):
        self.start(1, 2)
        self.cluster.start()
        node, topics = self.nodes[2], ("while-up", "while-down")
        for topic in topics:
            damage.create(self.cluster, topic, [[1, 2]])
            damage.write(self.cluster, topic, 0, [record_batch([b"first"])])
        self.cluster.end(2)
        self.reassign("while-down", [1])
        node.start()
        self.reassign("while-up", [1])
        until(PATIENCE, "the removal", lambda: not glob.glob(f"{node.data}/while-*-0"))
        self.cluster.end(2)
        for topic in topics:
            self.reassign(topic, [1, 2])
        node.start()
        for topic in topics:
            self.wait_for_replicas(topic, [1, 2])
        self.assertNotIn("is suspect", node.process.output)

        self.cluster.end(2)
        shutil.rmtree(f"{node.data}/while-up-0")
        node.start().wait_for("while-up-0 is suspect")

    def test_a_replaced_disk_is_no_error_while_another_broker_leads(self):
        self.start(1, 2)
        self.cluster.start()
        node = self.nodes[1]
        damage.create(self.cluster, "t", [[1, 2]])
        damage.write(self.cluster, "t", 0, [record_batch([b"first"])])
        self.cluster.end(1)
        shutil.rmtree(node.data)
        node.format(self.cluster.cluster_id)
        node.start().wait_for("t-0 is no longer suspect")
        self.assertIn("The replica fetches the records from its leader, broker 2", node.process.output)
        for each in self.nodes.values():
            self.assertNotRegex(each.process.output, " ERROR |accept-loss|may be lost")

    def test_the_gaps_of_a_topic_that_was_compacted_stay_readable_after_moves(self):
        self.start(1, 2)
        node, other = self.nodes[2], os.path.join(self.folder, "other")
        node.add_settings({"log.dirs": f"{node.data},{other}"})
        self.cluster.start()
        damage.create(self.cluster, "t", [[1]], {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"})
        damage.write(self.cluster, "t", 0, [damage.keyed_batch([(key, b"x" * 600)]) for key in [b"first"] + [b"again"] * 8])
        until(PATIENCE, "a compaction", lambda: len(damage.log_bytes(self.nodes[1], "t-0") or b"x" * 9000) < 2500)
        with Connection(self.nodes[1].port) as client:
            self.assertEqual(incremental_alter(client, [(TOPIC, "t", [("cleanup.policy", SET, "delete")])])[0][2], 0)
        self.cluster.end(2)
        self.reassign("t", [2])
        node.start()
        self.wait_for_replicas("t", [2])

        def restart_and_read():
            self.cluster.end(2)
            with node.start().connect() as client:
                for offset in range(9):
                    error, _, batches = fetch_when_led(client, "t", 0, offset)
                    self.assertEqual((error, bool(batches)), (0, True))
            self.assertNotIn("is damaged", node.process.output)

        restart_and_read()  # the gaps are in the active segment
        damage.write(self.cluster, "t", 0, [damage.keyed_batch([(b"later", b"x" * 600)])] * 4)
        restart_and_read()
        target = other if os.path.exists(f"{node.data}/t-0") else node.data
        self.call(2, ALTER_LOG_DIRS, 2, {"Dirs": [{"Path": target, "Topics": [{"Name": "t", "Partitions": [0]}]}]})
        node.process.wait_for(f"is in {target}/t-0 now")
        restart_and_read()

        self.cluster.end(2)
        os.truncate(f"{target}/t-0/{0:020}.log", len(damage.keyed_batch([(b"first", b"x" * 600)])))
        node.start().wait_for("is damaged")


if __name__ == "__main__":
    unittest.main(verbosity=2)
