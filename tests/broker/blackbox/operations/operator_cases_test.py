"""First requests, replaced disks and data that Apache Kafka left: situations in which a node must act or say why not."""

import os
import shutil
import unittest
from pathlib import Path

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster, placement_of
from tests.harness.paths import BINARY, ROOT
from tests.harness.servers import free_ports
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker

LIST_OFFSETS, OFFSET_COMMIT, LIST_GROUPS, INIT_PRODUCER_ID = 2, 8, 16, 22


class OperatorCases(NodeTest):
    def speaker(self, node):
        speaker = Speaker(node.port)
        self.addCleanup(speaker.close)
        return speaker

    def test_the_first_request_to_a_new_coordinator_succeeds(self):
        node = self.dev("--override", "highwater.cores=2")
        speaker = self.speaker(node)
        speaker.call(LIST_GROUPS, 5, {})  # loads the schemas, which takes longer than the node's work
        commit = {"GroupId": "c", "GenerationIdOrMemberEpoch": -1,
                  "Topics": [{"Name": "t", "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 1}]}]}
        init = {"TransactionalId": "c", "TransactionTimeoutMs": 1000, "ProducerId": -1, "ProducerEpoch": -1}
        # Another client has just caused the topic to be created. "c" hashes to partition 99, which opens last.
        with node.connect() as client:
            self.assertEqual(client.create_topic("t", 1), 0)
            self.assertEqual(client.create_topic("__consumer_offsets", 100), 0)
            self.assertEqual(speaker.call(OFFSET_COMMIT, 8, commit)["Topics"][0]["Partitions"][0]["ErrorCode"], 0)
            self.assertEqual(client.create_topic("__transaction_state", 100), 0)
            self.assertEqual(speaker.call(INIT_PRODUCER_ID, 4, init)["ErrorCode"], 0)

    def test_the_first_requests_to_a_new_topic_succeed(self):
        node = self.dev()
        speaker = self.speaker(node)
        last = {"PartitionIndex": 199, "CurrentLeaderEpoch": -1, "Timestamp": -1}
        request = {"ReplicaId": -1, "Topics": [{"Name": "listed", "Partitions": [last]}]}
        speaker.call(LIST_OFFSETS, 5, request)  # loads the schemas, which takes longer than the node's work
        with node.connect() as client:
            self.assertEqual(client.create_topic("written", 200), 0)
            self.assertEqual(client.produce("written", 199, [b"first"])[0], 0)
            self.assertEqual(client.create_topic("listed", 200), 0)
            self.assertEqual(speaker.call(LIST_OFFSETS, 5, request)["Topics"][0]["Partitions"][0]["ErrorCode"], 0)

    def test_the_only_replica_leads_again_on_a_new_disk_once_the_loss_is_accepted(self):
        with Cluster(self.folder, BINARY, None, {1: "highwater", 3: "highwater"}) as cluster:
            cluster.create_topic("solo", [[3]])
            node = cluster.nodes[3]
            until(PATIENCE, "a leader", lambda: placement_of(cluster, "solo").leader == 3)
            node.kill()
            until(PATIENCE, "no leader", lambda: placement_of(cluster, "solo").leader == -1)
            cluster_id = Path(node.data, "meta.properties").read_text().partition("cluster.id=")[2].split()[0]
            shutil.rmtree(node.data)
            node.format(cluster_id)
            node.start()
            until(PATIENCE, "the loss being logged", lambda: "solo-0 is suspect" in node.process.output)
            self.assertEqual(placement_of(cluster, "solo").leader, -1)
            node.stop()
            self.assertIn("solo-0: the loss is accepted", run("accept-loss", "-c", node.config, "--all").stdout)
            node.start()
            until(PATIENCE, "a leader again", lambda: placement_of(cluster, "solo").leader == 3)

    def test_dev_starts_all_nodes_of_a_stored_cluster(self):
        port = str(free_ports(6))
        cluster = self.begin("dev", "--data", self.data, "--port", port, "--nodes", "3")
        cluster.wait_for("Highwater is ready")
        cluster.stop()
        cluster = self.begin("dev", "--data", self.data, "--port", port)
        cluster.wait_for("Highwater is ready: 3 nodes")
        self.assertIn("starting with --nodes 3", cluster.output)
        cluster.stop()

    def test_the_service_does_not_format_a_directory_that_it_used_before(self):
        config = self.config(controller_quorum_bootstrap_servers=None, controller_quorum_voters="1@127.0.0.1:9093")

        def service():
            return self.begin("server", "--format-empty", config, before=["env", f"STATE_DIRECTORY={self.folder}"])

        first = service().wait_ready()
        self.assertIn("creating a new, empty cluster", first.output)
        first.stop()
        service().wait_ready().stop()
        shutil.rmtree(self.data)
        refused = service()
        self.assertEqual(refused.wait(), 1)
        self.assertIn(f"{self.data} is empty, but this service has stored data there", refused.output)
        self.assertFalse(os.path.exists(self.data))
        os.remove(os.path.join(self.folder, "used-log-dirs"))
        service().wait_ready()

    def test_the_unit_has_no_private_tmp(self):
        self.assertNotRegex(ROOT.joinpath("packaging/highwater.service").read_text(), "(?m)^PrivateTmp")

    def test_an_empty_checkpoint_causes_no_warning(self):
        self.dev().stop()
        Path(self.data, "cleaner-offset-checkpoint").write_bytes(b"")
        self.assertNotIn("cannot be used", self.dev().output)

    def test_a_replica_of_a_tiered_topic_stops_a_start_without_tiered_storage(self):
        node = self.dev("--tiered")
        created = run("topics", "--bootstrap-server", f"localhost:{node.port}", "--create", "--topic", "archive",
                      "--config", "remote.storage.enable=true")
        self.assertEqual(created.returncode, 0, created.stderr)
        node.kill()
        self.refused(run("dev", "--data", self.data, "--port", "0"), 1, "topic archive", "tiered storage")


if __name__ == "__main__":
    unittest.main(verbosity=2)
