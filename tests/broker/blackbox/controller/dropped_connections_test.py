"""A proxy in front of the controller drops the connections of live brokers."""

import glob
import re
import subprocess
import unittest
from collections.abc import Mapping
from contextlib import closing

from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import Cluster, placement_of
from tests.harness.faults.relay import Relay
from tests.harness.monitoring import Scrape
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, produce_when_led

# No session expires and no regular heartbeat is sent during a test, however busy the machine is.
SETTINGS = {"broker.session.timeout.ms": "3600000", "broker.heartbeat.interval.ms": "1200000"}
# As for Apache Kafka's brokers, no peer reports whether it reaches a broker, so only the grace period protects it.
NO_PROBES = {"highwater.node.silence.min.ms": "0"}
FENCED, UNFENCED = 1, -1


class DroppedConnections(NodeTest):
    def start(self, controller_roles: str, remote_brokers: int, round_trip: float, settings: Mapping[str, str] | None = None) -> None:
        roles = {1: controller_roles, **dict.fromkeys(range(2, 2 + remote_brokers), "broker")}
        self.quorum = self.enterContext(closing(Cluster(self.folder, BINARY, None, dict.fromkeys(roles, "highwater"), {**SETTINGS, **(settings or {})}, roles=roles)))
        self.relay = Relay(self.quorum.nodes[1].controller_port, round_trip)
        self.addCleanup(self.relay.close)
        address = f"127.0.0.1:{self.relay.port}"
        for member in self.quorum.nodes.values():
            advertised = [f"PLAINTEXT://{member.bootstrap}"] * member.is_broker + [f"CONTROLLER://{address}"] * member.is_controller
            member.add_settings({"controller.quorum.voters": f"1@{address}", "advertised.listeners": ",".join(advertised)})
        self.http = free_port()
        self.quorum.nodes[1].add_settings({"highwater.http.listeners": f"http://127.0.0.1:{self.http}"})
        self.quorum.start()
        self.wait_for_metadata("before")

    def wait_for_metadata(self, topic: str) -> None:
        """Returns when every broker has fetched a new record from the controller."""
        first = self.quorum.brokers()[0]
        with Connection(first.port) as client:
            until(PATIENCE, "the topic's creation", lambda: client.create_topic(topic, 1) == 0 or self.has_fenced())
        for member in self.quorum.brokers():
            with Connection(member.port) as client:
                until(PATIENCE, "the topic's metadata", lambda: client.metadata([topic], create=False)[1][topic][0] == 0 or self.has_fenced())

    def fencing_changes(self, broker: int) -> list[int]:
        files = ",".join(sorted(glob.glob(f"{self.quorum.nodes[1].metadata}/*.log")))
        dump = subprocess.run([BINARY, "dump-log", "--cluster-metadata-decoder", "--files", files], capture_output=True, text=True, timeout=PATIENCE)
        return [int(change) for change in re.findall(rf'"brokerId":{broker},"brokerEpoch":\d+,"fenced":(-?1)', dump.stdout)]

    def has_fenced(self) -> bool:
        return any(FENCED in self.fencing_changes(member.number) for member in self.quorum.brokers())

    def check_that_a_drop_fences_nobody(self) -> None:
        self.relay.drop()
        self.wait_for_metadata("after")
        for member in self.quorum.brokers():
            self.assertEqual(self.fencing_changes(member.number), [UNFENCED], f"broker {member.number}")

    def test_all_brokers(self) -> None:
        self.start("controller", remote_brokers=3, round_trip=0.1, settings=NO_PROBES)
        self.check_that_a_drop_fences_nobody()

    def test_all_remote_brokers_of_a_combined_controller(self) -> None:
        self.start(BOTH, remote_brokers=2, round_trip=0.1, settings=NO_PROBES)
        self.check_that_a_drop_fences_nobody()

    def test_one_distant_broker(self) -> None:
        # The grace leaves five round trips to spare, which must be enough for a busy machine.
        self.start(BOTH, remote_brokers=1, round_trip=0.4, settings=NO_PROBES)
        self.check_that_a_drop_fences_nobody()

    def test_a_fenced_broker_does_not_wait_for_its_next_heartbeat(self) -> None:
        self.start(BOTH, remote_brokers=1, round_trip=0, settings=NO_PROBES)
        self.relay.refusing = True
        self.relay.drop()
        until(PATIENCE, "the broker being fenced", self.has_fenced)
        self.relay.refusing = False
        until(PATIENCE, "the broker being unfenced", lambda: self.fencing_changes(2) == [UNFENCED, FENCED, UNFENCED])

    def refuse_broker_2(self) -> None:
        """Returns when its grace period has ended. Broker 1 is in the controller's process, and needs no connection."""
        until(PATIENCE, "broker 1 probing broker 2", lambda: "highwater_peer_silent" in Scrape(self.http).samples)
        self.relay.refusing = True
        self.relay.drop()
        controller = self.quorum.nodes[1].process
        until(PATIENCE, "the end of the grace period", lambda: re.search("Fencing broker 2|Broker 2 has lost its connections", controller.output))

    def test_a_broker_that_its_peers_reach_keeps_leading_and_loses_no_record(self) -> None:
        self.start(BOTH, remote_brokers=1, round_trip=0)
        self.quorum.create_topic("kept", [[2, 1]])
        with Connection(self.quorum.nodes[2].port) as client:
            produce_when_led(client, "kept", 0, [b"first"])
            self.refuse_broker_2()
            for offset in range(1, 21):
                self.assertEqual(client.produce("kept", 0, [b"during"], acks=1), (0, offset))
            self.relay.refusing = False
            self.wait_for_metadata("after")
            self.assertEqual(self.fencing_changes(2), [UNFENCED])
            self.assertEqual(placement_of(self.quorum, "kept").leader, 2)
            until(PATIENCE, "the replication of all records", lambda: client.fetch("kept", 0, 0)[1] == 21)
            self.assertEqual(client.fetch("kept", 0, 0)[2].count(b"during"), 20)

    def test_a_broker_that_dies_while_it_is_refused_is_fenced_before_its_session_ends(self) -> None:
        self.start(BOTH, remote_brokers=1, round_trip=0)
        self.refuse_broker_2()
        self.assertEqual(self.fencing_changes(2), [UNFENCED])
        self.quorum.kill(2)
        until(PATIENCE, "the broker being fenced", self.has_fenced)
        self.assertRegex(self.quorum.nodes[1].process.output, "Fencing broker 2: .*highwater.lost.connection.grace.ms")

    def test_brokers_that_die_together_do_not_keep_each_other_unfenced(self) -> None:
        self.start("controller", remote_brokers=3, round_trip=0)
        for number in (2, 3):
            self.quorum.kill(number)
        until(PATIENCE, "both being fenced", lambda: all(FENCED in self.fencing_changes(number) for number in (2, 3)))


if __name__ == "__main__":
    unittest.main()
