"""`highwater status` tells a node that is cut off, misaddressed or kept out from one that is down, and its remedies work."""

import json
import shlex
import socket
import socketserver
import struct
import threading
import unittest
from contextlib import closing
from pathlib import Path

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster, placement_of
from tests.harness.faults.cut_network import CuttableQuorum
from tests.harness.monitoring import Scrape, get
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until

THREE = dict.fromkeys((1, 2, 3), "highwater")
# Version 2, without a client id, for the brokers including the fenced ones.
DESCRIBE_CLUSTER = struct.pack(">hhihb?b?b", 60, 2, 0, -1, 0, False, 1, True, 0)


def framed(message: bytes) -> bytes:
    return struct.pack(">i", len(message)) + message


def exchange(port: int, request: bytes) -> bytes:
    with socket.create_connection(("127.0.0.1", port), PATIENCE) as connection, connection.makefile("rb") as stream:
        connection.sendall(framed(request))
        return stream.read(int.from_bytes(stream.read(4)))


class StoppingBroker(socketserver.ThreadingTCPServer):
    """Answers one DescribeCluster with `view`, and nothing after it. Until then, the broker at `live_port` answers the rest."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, port: int, live_port: int, view: bytes) -> None:
        super().__init__(("127.0.0.1", port), LastAnswer)
        self.live_port, self.view, self.has_answered = live_port, view, False


class LastAnswer(socketserver.StreamRequestHandler):
    server: StoppingBroker

    def handle(self) -> None:
        while (request := self.rfile.read(int.from_bytes(self.rfile.read(4)))) and not self.server.has_answered:
            if request[:4] == DESCRIBE_CLUSTER[:4]:
                self.server.has_answered = True
                self.wfile.write(framed(request[4:8] + self.server.view[4:]))
            else:
                self.wfile.write(framed(exchange(self.server.live_port, request)))


class StatusViews(NodeTest):
    def wait_for(self, servers: str, code: str | None = None) -> dict:
        """The first report with this problem; without one, the first of a healthy cluster."""

        def look() -> dict | None:
            done = run("status", "-b", servers, "-o", "json")
            report = json.loads(done.stdout or '{"problems": []}')
            report["exit"] = done.returncode
            report["by_code"] = {problem["code"]: problem for problem in report["problems"]}
            return report if (code in report["by_code"] if code else done.returncode == 0) else None

        return dict(until(PATIENCE, f"a status with {code or 'no problem'}", look))

    def test_a_node_that_is_cut_off_is_named_whichever_server_is_asked(self) -> None:
        cluster = self.enterContext(CuttableQuorum(self.folder, BINARY, None, THREE))
        cluster.start()
        self.wait_for(cluster.nodes[1].bootstrap)
        lost = cluster.leader()
        other = cluster.others(lost)[0]
        cluster.create_topic("orders", [[lost, *cluster.others(lost)]])
        self.wait_for(cluster.nodes[lost].bootstrap)
        cluster.isolate(lost)
        until(PATIENCE, "a new leader", lambda: placement_of(cluster, "orders", not_through=lost).leader in cluster.others(lost))
        for first in (lost, other):
            report = self.wait_for(cluster.nodes[first].bootstrap, "brokers_cut_off")
            self.assertEqual((report["exit"], report["by_code"]["brokers_cut_off"]["examples"]), (2, [str(lost)]), report)
            self.assertNotIn("brokers_down", report["by_code"])
            self.assertIn(report["controller"], cluster.others(lost))
            self.assertEqual([one["leaders"] for one in report["brokers"] if one["id"] == lost], [0])
        cluster.heal()
        self.wait_for(cluster.nodes[lost].bootstrap)

    def test_a_broker_that_stops_before_it_learns_of_its_fencing_is_down(self) -> None:
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}))
        live, stopped = cluster.nodes[1], cluster.nodes[2]
        self.wait_for(stopped.bootstrap)
        view = exchange(stopped.port, DESCRIBE_CLUSTER)
        cluster.end(stopped.number)
        self.wait_for(live.bootstrap, "brokers_down")
        stopping = self.enterContext(StoppingBroker(stopped.port, live.port, view))
        threading.Thread(target=stopping.serve_forever, daemon=True).start()
        self.addCleanup(stopping.shutdown)
        report = json.loads(run("status", "-b", live.bootstrap, "-o", "json").stdout)
        self.assertTrue(stopping.has_answered)
        self.assertEqual([(one["code"], one["examples"]) for one in report["problems"]], [("brokers_down", ["2"])])

    def test_an_address_that_brokers_share_on_another_listener_is_advice(self) -> None:
        cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, THREE, roles=BOTH)))
        bound = {number: free_port() for number in THREE}
        advertised = {1: bound[1], 2: bound[2], 3: bound[1]}
        for number, node in cluster.nodes.items():
            node.add_settings({
                "listeners": f"PLAINTEXT://{node.bootstrap},HOST://127.0.0.1:{bound[number]},CONTROLLER://{node.controller}",
                "advertised.listeners": f"PLAINTEXT://{node.bootstrap},HOST://127.0.0.1:{advertised[number]}",
                "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT"})
        cluster.start()

        def shared() -> list[list[str]]:
            return [one["examples"] for one in self.wait_for(cluster.nodes[2].bootstrap)["advice"] if one["code"] == "shared_address"]

        self.assertEqual(shared(), [[f"{number} at HOST://127.0.0.1:{bound[1]} (like broker {other})" for number, other in ((1, 3), (3, 1))]])
        cluster.end(3)
        cluster.nodes[3].add_settings({"advertised.listeners": f"PLAINTEXT://{cluster.nodes[3].bootstrap},HOST://127.0.0.1:{bound[3]}"})
        cluster.nodes[3].launch()
        self.assertEqual(shared(), [])

    def test_loopback_addresses_that_lead_nowhere_or_to_another_broker_are_the_cause(self) -> None:
        """As in a container of node 2, where the ports that are published on the host mean something else."""
        cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, THREE, roles=BOTH)))
        bound = {number: free_port() for number in THREE}
        advertised = {1: bound[2], 2: free_port(), 3: free_port()}
        for number, node in cluster.nodes.items():
            node.add_settings({
                "listeners": f"PLAINTEXT://{node.bootstrap},HOST://127.0.0.1:{bound[number]},CONTROLLER://{node.controller}",
                "advertised.listeners": f"PLAINTEXT://{node.bootstrap},HOST://127.0.0.1:{advertised[number]}",
                "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT"})
        cluster.start()
        cluster.create_topic("orders", [[1, 2, 3], [2, 3, 1], [3, 1, 2]])
        self.wait_for(cluster.nodes[2].bootstrap)
        report = self.wait_for(f"127.0.0.1:{bound[2]}", "advertised_address")
        self.assertEqual((report["exit"], list(report["by_code"])), (2, ["advertised_address"]), report)
        problem = report["by_code"]["advertised_address"]
        self.assertEqual(problem["examples"], [f"{number} at 127.0.0.1:{advertised[number]} ({who} answers there)"
                                               for number, who in ((1, "broker 2"), (2, "nothing"), (3, "nothing"))])
        (command,) = problem["commands"]
        self.assertIn("is healthy", run(*shlex.split(command)[1:]).stdout)

    def test_a_voter_whose_id_a_duplicate_has_taken_degrades_the_cluster(self) -> None:
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, THREE, roles=BOTH, dynamic=True))
        leader = cluster.nodes[cluster.leader()]
        real = cluster.nodes[leader.number % 3 + 1]
        duplicate = cluster.new_node(real.number, "highwater", "broker", "duplicate")
        self.addCleanup(duplicate.kill)
        cluster.configure(duplicate, {})
        duplicate.format(cluster.cluster_id)
        process = duplicate.launch()
        process.wait_for("Check that no other node has this node.id")
        cluster.end(real.number)
        process.wait_for("Kafka Server started")
        http = free_port()
        real.add_settings({"highwater.http.listeners": f"http://127.0.0.1:{http}"})
        real.launch()
        report = self.wait_for(leader.bootstrap, "broker_kept_out")
        self.assertEqual((report["exit"], report["by_code"]["broker_kept_out"]["examples"]), (2, [f"{real.number} (taken by {duplicate.bootstrap})"]))
        until(PATIENCE, "the reason", lambda: f"Another broker is registered with node.id {real.number}" in get(http, "/readyz")[1])
        duplicate.stop()
        self.wait_for(real.bootstrap)

    def test_two_brokers_with_one_id_degrade_the_cluster(self) -> None:
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, {1: "highwater"}))
        real, duplicate = cluster.nodes[1], cluster.new_node(1, "highwater", "broker", "duplicate")
        self.addCleanup(duplicate.kill)
        cluster.configure(duplicate, {})
        duplicate.format(cluster.cluster_id)
        duplicate.launch()
        report = self.wait_for(real.bootstrap, "broker_kept_out")
        self.assertEqual(report["by_code"]["broker_kept_out"]["examples"], [f"1 (registered at {real.bootstrap})"])
        duplicate.stop()
        self.wait_for(real.bootstrap)

    def test_a_user_without_rights_learns_no_release_and_gets_no_error(self) -> None:
        cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, {1: "highwater"}, roles=BOTH)))
        node, users = cluster.nodes[1], f"127.0.0.1:{free_port()}"
        module = "org.apache.kafka.common.security.plain.PlainLoginModule required"
        node.add_settings({
            "listeners": f"PLAINTEXT://{node.bootstrap},USERS://{users},CONTROLLER://{node.controller}",
            "advertised.listeners": f"PLAINTEXT://{node.bootstrap},USERS://{users}",
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,USERS:SASL_PLAINTEXT",
            "sasl.enabled.mechanisms": "PLAIN", "listener.name.users.plain.sasl.jaas.config": f'{module} user_ann="secret";',
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"})
        cluster.start()
        login = Path(self.folder, "ann.properties")
        login.write_text(f'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config={module} username="ann" password="secret";\n')
        done = run("status", "-b", users, "--command-config", str(login), "-o", "json")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertEqual([(one["state"], one["release"]) for one in json.loads(done.stdout)["brokers"]], [("up", None)])

    def test_the_release_of_each_node_is_shown(self) -> None:
        cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, {1: "highwater"})))
        broker, controller, http = cluster.nodes[1], cluster.voters()[0], free_port()
        broker.add_settings({"highwater.http.listeners": f"http://127.0.0.1:{http}"})
        cluster.start()
        release = Scrape(http).samples["highwater_node_info"][0][0]["version"]
        command = ("status", "-b", broker.bootstrap, "--controllers", controller.controller)
        until(PATIENCE, "the controller's registration", lambda: "CONTROLLER" in run(*command).stdout)
        report = json.loads(run(*command, "-o", "json").stdout)
        self.assertEqual((report["brokers"][0]["release"], report["controllers"]), (release, [{"id": controller.number, "release": release}]))
        self.assertRegex(run(*command).stdout, rf"RELEASE\n1 +up .* {release}\n\nCONTROLLER +RELEASE\n{controller.number} +{release}\n")


if __name__ == "__main__":
    unittest.main()
