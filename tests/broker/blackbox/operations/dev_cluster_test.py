"""`highwater dev --nodes 3`: any of the nodes may die, and a single node grows into such a cluster."""

import json
import os
import re
import shutil
import signal
import unittest
from pathlib import Path
from types import SimpleNamespace

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import placements_on
from tests.harness.node import NodeProcess
from tests.harness.servers import free_ports
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

NODES = (1, 2, 3)


class DevCluster(NodeTest):
    def cluster(self, port: int) -> NodeProcess:
        node = self.begin("dev", "--data", self.data, "--port", str(port), "--nodes", "3")
        node.wait_for("Highwater is ready")
        return node

    def ports(self, first: int) -> dict[int, int]:
        """For clients: the second one is a controller's."""
        return {1: first, 2: first + 2, 3: first + 3}

    def processes(self, cluster: NodeProcess) -> dict[int, int]:
        """The latest of each node."""
        told = re.findall(r"(?m)^  node (\d) +process (\d+)|^Node (\d) is back as process (\d+)", cluster.output)
        return {int(first or again): int(process or new) for first, process, again, new in told}

    def leader(self, port: int) -> int | None:
        told = run("metadata-quorum", "--bootstrap-server", f"127.0.0.1:{port}", "describe", "--status").stdout
        found = re.search(r"LeaderId: +(\d+)", told)
        return int(found[1]) if found else None

    def test_the_active_controller_dies_and_another_takes_over(self) -> None:
        first = free_ports(2 * len(NODES))
        cluster = self.cluster(first)
        ports = self.ports(first)
        with Connection(ports[1]) as client:
            self.assertEqual(client.create_topic("before", 1), 0)
        for turn in range(2):
            active = until(PATIENCE, "an active controller", lambda: self.leader(ports[2]) or self.leader(ports[3]))
            process = self.processes(cluster)[active]
            os.kill(process, signal.SIGKILL)
            with Connection(ports[next(node for node in NODES if node != active)]) as client:
                self.assertEqual(client.create_topic(f"without-{turn}", 1), 0)
            until(PATIENCE, f"node {active} being back", lambda active=active, process=process: self.processes(cluster)[active] != process)
        for node in NODES:
            with Connection(ports[node]) as client:
                until(PATIENCE, f"node {node} knowing all topics", lambda client=client: all(
                    error == 0 for error, _ in client.metadata(["before", "without-0", "without-1"], create=False)[1].values()))
        self.assertEqual(cluster.stop(), 0)

    @staticmethod
    def sees(client: Connection, topic: str) -> bool:
        brokers, topics = client.metadata([topic], create=False)
        return set(brokers) == set(NODES) and topics[topic][0] == 0

    def test_a_directory_that_was_removed_is_filled_again(self) -> None:
        first = free_ports(2 * len(NODES))
        cluster = self.cluster(first)
        with Connection(first) as client:
            self.assertEqual(client.create_topic("kept", 1), 0)
        self.assertEqual(cluster.stop(), 0)
        shutil.rmtree(self.data)
        cluster = self.cluster(first)
        with Connection(first) as client:
            until(PATIENCE, "the topic being there again", lambda: self.sees(client, "kept"))
        told = run("metadata-quorum", "--bootstrap-server", f"127.0.0.1:{first}", "describe", "--status").stdout
        self.assertEqual(len(re.findall('"id": [123],', told)), 3, told)
        self.assertEqual(cluster.stop(), 0)

    def test_a_single_node_gets_company(self) -> None:
        first = free_ports(2 * len(NODES))
        node = self.begin("dev", "--data", self.data, "--port", str(first)).wait_ready()
        with node.connect() as client:
            self.assertEqual(client.create_topic("alone", 1), 0)
        self.assertEqual(node.stop(), 0)
        cluster = self.cluster(first)
        for number, port in self.ports(first).items():
            with Connection(port) as client:
                until(PATIENCE, f"node {number} seeing all nodes and the topic", lambda client=client: self.sees(client, "alone"))
        self.assertEqual(cluster.stop(), 0)

    def with_free_ports(self, name: str, *options: str) -> tuple[NodeProcess, list[SimpleNamespace]]:
        path = Path(self.folder, "addresses.json")
        path.unlink(missing_ok=True)
        cluster = self.begin("dev", "--data", f"{self.folder}/{name}", "--port", "0", "--addresses-file", str(path), *options)
        until(PATIENCE, "the addresses", lambda: path.exists() or cluster.process.poll() is not None)
        self.assertTrue(path.exists(), cluster.output)
        return cluster, [SimpleNamespace(**node, port=int(node["address"].split(":")[1])) for node in json.loads(path.read_text())["nodes"]]

    def test_a_single_node_that_has_grown_fails_over(self) -> None:
        alone, (node,) = self.with_free_ports("data")
        with Connection(node.port) as client:
            self.assertEqual(client.create_topic("alone", 1), 0)
        self.assertEqual(alone.stop(), 0)
        cluster, nodes = self.with_free_ports("data/", "--nodes", "3")
        os.kill(nodes[0].pid, signal.SIGSTOP)  # after a kill, it would come back
        try:
            until(PATIENCE, "another leader", lambda: placements_on(nodes[1], "alone")[0].leader in (2, 3))
        finally:
            os.kill(nodes[0].pid, signal.SIGKILL)
        cluster.wait_for("Node 1 is back")
        path = Path(self.folder, "addresses.json")
        self.assertEqual(json.loads(path.read_text())["nodes"][0]["pid"], self.processes(cluster)[1])
        self.assertEqual((cluster.stop(), path.exists()), (0, False))

        cluster, again = self.with_free_ports("data")
        self.assertEqual([node.port for node in again], [node.port for node in nodes])
        self.assertNotIn("Adding voters", cluster.output)
        beside, others = self.with_free_ports("other", "--nodes", "3")
        self.assertEqual(placements_on(others[0], "alone"), [])
        self.assertEqual((beside.stop(), cluster.stop()), (0, 0))
        self.refused(run("dev", "--data", self.data, "--nodes", "3", "--port", str(free_ports(6))), 1, f"--port {nodes[0].port}")

    def test_the_voters_keep_their_ports_when_a_broker_is_added(self) -> None:
        listeners = []
        for count in ("3", "4"):
            cluster, nodes = self.with_free_ports("data", "--nodes", count)
            settings = run("configs", "--bootstrap-server", nodes[2].address, "--describe", "--all", "--broker", "3").stdout
            listeners.append(re.search(r"  listeners=\S+", settings)[0])
            self.assertEqual(cluster.stop(), 0)
        self.assertEqual(*listeners)

    def test_an_address_file_that_cannot_be_written_stops_the_start(self) -> None:
        for path in (self.folder, f"{self.folder}/absent/addresses.json"):
            self.refused(run("dev", "--data", self.data, "--port", "0", "--addresses-file", path), 1, "--addresses-file", path)


if __name__ == "__main__":
    unittest.main(verbosity=2)
