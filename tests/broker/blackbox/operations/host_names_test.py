"""Names that do not resolve or that move, and wildcard listeners, in a network namespace with mock name servers."""

import socket
import unittest
from pathlib import Path

from tests.broker.hosts.host import logs_on_failure
from tests.broker.hosts.named_cluster import NamedCluster, listeners, name_of
from tests.harness.cases.node_case import NodeTest
from tests.harness.faults import name_servers
from tests.harness.leader_changes import create_led_by, in_sync, leader_on, wait_for_new_leader
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

DISABLE_IPV6 = Path("/proc/sys/net/ipv6/conf/all/disable_ipv6")
needs_namespaces = unittest.skipUnless(name_servers.is_available(), "needs root and namespaces")


@needs_namespaces
class Names(NodeTest):
    def setUp(self):
        super().setUp()
        self.names = self.enterContext(name_servers.NameServers())
        self.cluster = self.enterContext(NamedCluster(self.folder, self.names, {"highwater.cores": 1, "leader.imbalance.check.interval.seconds": 1}))
        self.controller = self.cluster.nodes[self.cluster.leader()]
        self.others = [node for node in self.cluster.nodes.values() if node is not self.controller]
        create_led_by(self.cluster, "orders", self.controller.number)

    def fail_over(self):
        self.controller.kill()
        return self.cluster.nodes[wait_for_new_leader(self.cluster, "orders", self.controller.number)]

    def test_a_failover_needs_no_name_server_and_slow_lookups_are_logged(self):
        with logs_on_failure(*self.others):
            self.names.silent |= {name_servers.FIRST, name_servers.SECOND}
            self.fail_over()
            until(PATIENCE, "a lookup", lambda: self.names.unanswered)
            self.names.silent.clear()
            until(PATIENCE, "a warning", lambda: any('Slow DNS lookup: "node-' in node.process.output for node in self.others))

    def test_failed_lookups_keep_the_last_addresses(self) -> None:
        with logs_on_failure(*self.others):
            self.names.is_failing = True
            self.fail_over()

    def test_a_name_is_followed_to_a_new_address_while_the_old_one_is_silent(self):
        with logs_on_failure(*self.cluster.nodes.values()):
            moved, leader = self.controller, self.fail_over()
            for port in (moved.port, moved.controller_port):
                # The kernel drops handshakes while the accept queue is full.
                self.enterContext(socket.create_server(("127.0.0.1", port), backlog=0))
                filler = self.enterContext(socket.socket())
                filler.setblocking(False)
                filler.connect_ex(("127.0.0.1", port))
            self.names.addresses[name_of(moved)] = "127.0.0.2"
            moved.add_settings({"listeners": listeners(moved, "127.0.0.2")})
            moved.launch()
            until(PATIENCE, "its return", lambda: len(in_sync(leader, "orders")) == 3 and leader_on(leader, "orders") == moved.number)
            with Connection(moved.port, "127.0.0.2") as connection:
                until(PATIENCE, "a write that its followers fetch", lambda: connection.produce("orders", 0, [b"value"])[0] == 0)


@needs_namespaces
@unittest.skipUnless(DISABLE_IPV6.exists(), "needs IPv6")
class Wildcards(NodeTest):
    def setUp(self):
        super().setUp()
        self.enterContext(name_servers.NameServers())
        self.node = Node(self.folder, BINARY, {"listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SIX:PLAINTEXT"})
        self.addCleanup(self.node.kill)

    def start(self, further=""):
        self.node.add_settings({"listeners": f"PLAINTEXT://0.0.0.0:{self.node.port},CONTROLLER://{self.node.controller}{further}",
                                "advertised.listeners": f"PLAINTEXT://{self.node.bootstrap}{further}"})
        self.node.format()
        self.node.start().wait_ready()

    def advertised_at(self, address):
        with Connection(self.node.port, address) as connection:
            return until(PATIENCE, "a registered broker", lambda: connection.metadata([])[0])[1][0]

    def test_it_serves_both_families(self):
        self.start()
        self.assertEqual([self.advertised_at("127.0.0.1"), self.advertised_at("::1")], ["127.0.0.1"] * 2)

    def test_it_starts_with_ipv6_disabled(self):
        DISABLE_IPV6.write_text("1")  # of this namespace
        self.start()
        self.assertEqual(self.advertised_at("127.0.0.1"), "127.0.0.1")

    def test_it_leaves_ipv6_to_another_listener_on_its_port(self):
        self.start(f",SIX://[::1]:{self.node.port}")
        self.assertEqual([self.advertised_at("127.0.0.1"), self.advertised_at("::1")], ["127.0.0.1", "::1"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
