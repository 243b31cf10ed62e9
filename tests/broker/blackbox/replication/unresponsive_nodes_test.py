"""Frozen and unreachable nodes keep their roles for Kafka's timeouts, unless highwater.node.silence.min.ms asks for early replacement."""

import re
import signal
import struct
import subprocess
import time
import unittest
from contextlib import closing

from tests.harness.cases.node_case import NodeTest
from tests.harness.faults.cut_network import CuttableQuorum
from tests.harness.leader_changes import create_led_by, in_sync, leader_on, takes_write, wait_for_new_leader, wait_in_sync
from tests.harness.monitoring import Scrape
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import errors
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, record_batch, string, uvarint
from tests.harness.wire.txn_client import ADD_PARTITIONS, END_TXN, Producer, find_coordinator

SETTINGS = {"min.insync.replicas": "2", "highwater.cores": "2", "transaction.state.log.num.partitions": "1"}
# None of Kafka's timeouts expires during a test, so only failure detection can replace a node.
EARLY_REPLACEMENT = {"broker.session.timeout.ms": "3600000", "controller.quorum.fetch.timeout.ms": "3600000", "replica.lag.time.max.ms": "3600000",
                     "highwater.node.silence.min.ms": "1000"}
# A session of 9 s begins at the last heartbeat, up to 2 s before a pause, or earlier on a busy machine.
SESSION_LEFT_SECONDS_MIN = 5
LIST_OFFSETS, API_VERSIONS, BROKER_HEARTBEAT, INVALID_REQUEST, OFFSET_NOT_AVAILABLE, NOT_COORDINATOR = 2, 18, 63, 42, 78, 16


def call_as(port, client_id, key, version, body):
    """The response to a flexible request, from after the correlation id."""
    with Connection(port) as connection:
        request = struct.pack(">hhi", key, version, 1) + string(client_id) + b"\0" + body
        connection.socket.sendall(struct.pack(">i", len(request)) + request)
        return bytes(connection.read(struct.unpack(">i", connection.read(4))[0])[4:])


class QuorumTest(NodeTest):
    timers = {}

    def start(self, roles=None, turned_off=None):
        self.http = {number: free_port() for number in roles or (1, 2, 3)}
        self.quorum = self.enterContext(CuttableQuorum(self.folder, BINARY, None, dict.fromkeys(self.http, "highwater"), roles))
        for number, member in self.quorum.members.items():
            own = {"highwater.node.silence.min.ms": "0"} if number == turned_off else {}
            self.quorum.configure(member, {**SETTINGS, **self.timers, **own, "highwater.http.listeners": f"http://127.0.0.1:{self.http[number]}"})
        self.quorum.start()

    def probed_by(self, number, role):
        samples = Scrape(self.http[number]).samples.get("highwater_peer_silent", [])
        return {int(labels["peer"]) for labels, _ in samples if labels["role"] == role}

    def prepare(self, topic, leader):
        """Returns when the brokers have found out that the others support probes, and probe the controller."""
        create_led_by(self.quorum, topic, leader)
        brokers = {member.number for member in self.quorum.brokers()}
        until(PATIENCE, "probes between all brokers", lambda: all(self.probed_by(one, "broker") == brokers - {one} for one in brokers))
        until(PATIENCE, "probes of the controller",
              lambda: sum(bool(self.probed_by(one, "controller")) for one in self.http) == len(self.http) - 1)

    def signal(self, number, which):
        self.quorum.members[number].process.send(which)


class DefaultTimers(QuorumTest):
    def check_kept_for_its_session(self, victim, witness, fault, heal):
        """`victim` leads one topic and follows another."""
        create_led_by(self.quorum, "followed", witness)
        self.prepare("led", victim)
        node = self.quorum.members[witness]

        def is_kept():
            with Connection(node.port) as connection:
                brokers, topics = connection.metadata(["led"])
            return victim in brokers and topics["led"][1][0] == (0, victim)

        begun = time.monotonic()
        fault()
        self.assertTrue(takes_write(node, "followed"))
        self.assertTrue(is_kept(), "the write waited until its follower was fenced")
        until(PATIENCE, "the end of the session", lambda: not is_kept())
        self.assertGreater(time.monotonic() - begun, SESSION_LEFT_SECONDS_MIN)
        wait_for_new_leader(self.quorum, "led", victim)
        heal()
        wait_in_sync(self.quorum, "led")

    def check_frozen(self, victim, witness):
        self.check_kept_for_its_session(victim, witness, lambda: self.signal(victim, signal.SIGSTOP), lambda: self.signal(victim, signal.SIGCONT))

    def test_a_frozen_broker_of_a_separate_controller(self):
        self.start({1: "controller", 2: "broker", 3: "broker", 4: "broker"})
        self.check_frozen(2, witness=3)
        self.assertEqual(Scrape(self.http[1]).sum("highwater_silent_brokers_fenced_total"), 0)

    def test_a_frozen_controller_that_leads_a_partition(self):
        self.start()
        frozen = self.quorum.leader()
        self.check_frozen(frozen, self.quorum.others(frozen)[0])

    def test_an_isolated_node(self):
        self.start()
        isolated, witness = self.quorum.others(self.quorum.leader())
        self.check_kept_for_its_session(isolated, witness, lambda: self.quorum.isolate(isolated), self.quorum.heal)


class EarlyReplacement(QuorumTest):
    timers = EARLY_REPLACEMENT

    def check_replaced(self, topic, victim, fault, heal):
        self.prepare(topic, victim)
        fault()
        self.assertNotEqual(wait_for_new_leader(self.quorum, topic, victim), victim)
        heal()
        wait_in_sync(self.quorum, topic)

    def check_frozen(self, topic, victim):
        self.check_replaced(topic, victim, lambda: self.signal(victim, signal.SIGSTOP), lambda: self.signal(victim, signal.SIGCONT))

    def test_a_frozen_broker_of_a_separate_controller(self):
        self.start({1: "controller", 2: "broker", 3: "broker", 4: "broker"})
        self.check_frozen("orders", 2)
        self.assertRegex(self.quorum.members[1].process.output, r"Fenced broker 2: it has sent no report for \d+ ms, .* either: [34]")
        self.assertGreaterEqual(Scrape(self.http[1]).sum("highwater_silent_brokers_fenced_total"), 1)
        self.assertGreaterEqual(Scrape(self.http[3], self.http[4]).sum("highwater_peer_silences_total"), 1)

    def test_a_write_waits_for_a_paused_broker_that_it_needs_while_another_one_restarts(self):
        self.start({1: "controller", 2: "broker", 3: "broker", 4: "broker"})
        self.prepare("orders", 2)
        members = self.quorum.members
        self.quorum.end(4)
        until(PATIENCE, "a smaller ISR", lambda: in_sync(members[2], "orders") == {2, 3})
        leader = leader_on(members[2], "orders")
        client = self.enterContext(Connection(members[leader].port))
        for paused in (5 - leader, leader):
            self.signal(paused, signal.SIGSTOP)
            client.socket.sendall(client.produce_frame("orders", 0, record_batch([b"once"])))
            until(PATIENCE, "a verdict", lambda paused=paused: re.search(f"Broker {paused} is unresponsive|Fenced broker {paused}:", members[1].process.output))
            self.signal(paused, signal.SIGCONT)
            self.assertEqual(client.produced()[0], 0)

    def test_an_idempotent_producer_notices_no_pause_of_its_leader(self):
        self.start()
        paused = self.quorum.others(self.quorum.leader())[0]
        self.prepare("orders", paused)
        kcat = ["kcat", "-b", ",".join(member.bootstrap for member in self.quorum.brokers()), "-t", "orders"]
        values = [f"{number:0999}" for number in range(60)]

        def read():
            output = subprocess.run([*kcat, "-C", "-e", "-q"], capture_output=True, text=True, check=True, timeout=PATIENCE).stdout
            return [value for value in output.split() if value.isdigit()]

        producer = self.enterContext(subprocess.Popen([*kcat, "-P", "-X", "enable.idempotence=true"], stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        self.addCleanup(producer.kill)
        print(*values[:30], sep="\n", file=producer.stdin, flush=True)
        until(PATIENCE, "the first records", read)
        self.signal(paused, signal.SIGSTOP)
        print(*values[30:], sep="\n", file=producer.stdin, flush=True)
        wait_for_new_leader(self.quorum, "orders", paused)
        self.signal(paused, signal.SIGCONT)
        errors = producer.communicate(timeout=PATIENCE)[1]
        self.assertEqual(producer.returncode, 0, errors)
        self.assertEqual(read(), values)

    def test_a_frozen_transaction_coordinator_fences_no_producer_of_its_successor(self):
        self.start({1: "controller", 2: "broker", 3: "broker", 4: "broker"})
        self.prepare("orders", 2)
        state, members = "__transaction_state", self.quorum.members

        def connect(number):
            return self.enterContext(closing(Speaker(members[number].port)))

        find_coordinator(connect(2), "first")
        wait_in_sync(self.quorum, state)
        victim = leader_on(members[2], state)
        producers = [Producer(connect(victim), name, joins=True) for name in ("first", "second")]
        self.assertEqual([producer.begin() for producer in producers], [0, 0])
        former = [producer.speaker for producer in producers]
        verifier = connect(victim)
        find_coordinator(verifier, "first")
        self.signal(victim, signal.SIGSTOP)
        others = [member for member in self.quorum.brokers() if member.number != victim]
        successor = until(PATIENCE, "another coordinator", lambda: next((one.number for one in others if leader_on(one, state) == one.number), None))
        for producer in producers:
            producer.speaker = connect(successor)
        # The victim knows neither the new epoch of the first producer nor the transaction of the second.
        self.assertEqual([producers[0].end(commits=False), *(producer.add("orders", 0) for producer in producers)], [0, 0, 0])
        for producer, speaker in zip(producers, former):
            speaker.send(END_TXN, 5, {"TransactionalId": producer.identity, "ProducerId": producer.id, "ProducerEpoch": producer.epoch, "Committed": True})
        verifier.send(ADD_PARTITIONS, 5, {"Transactions": [
            {"TransactionalId": one.identity, "ProducerId": one.id, "ProducerEpoch": one.epoch, "VerifyOnly": True,
             "Topics": [{"Name": "orders", "Partitions": [0]}]} for one in producers]})
        self.signal(victim, signal.SIGCONT)
        self.assertEqual(errors(verifier.receive(ADD_PARTITIONS, 5)), {NOT_COORDINATOR})
        self.assertEqual([speaker.receive(END_TXN, 5)["ErrorCode"] for speaker in former], [NOT_COORDINATOR] * 2)
        self.assertEqual([producer.end(commits=True) for producer in producers], [0, 0])

    def test_a_frozen_controller_that_leads_a_partition(self):
        self.start()
        self.check_frozen("orders", self.quorum.leader())

    def test_a_frozen_controller_that_holds_up_writes_as_a_follower(self):
        self.start()
        frozen = self.quorum.leader()
        self.prepare("orders", self.quorum.others(frozen)[0])
        self.signal(frozen, signal.SIGSTOP)
        witness = self.quorum.members[self.quorum.others(frozen)[0]]
        until(PATIENCE, "a write", lambda: takes_write(self.quorum.members.get(leader_on(witness, "orders"), witness), "orders"))
        until(PATIENCE, "a smaller ISR", lambda: frozen not in in_sync(witness, "orders"))

    def test_a_node_that_is_cut_off_in_one_direction(self):
        self.start()
        quorum = self.quorum
        deaf = quorum.leader()
        self.check_replaced("deaf", deaf, lambda: quorum.cut(quorum.others(deaf), [deaf]), quorum.heal)
        mute = quorum.others(quorum.leader())[0]
        self.check_replaced("mute", mute, lambda: quorum.cut([mute], quorum.others(mute)), quorum.heal)

    def test_an_isolated_leader_reports_no_outdated_end_offset(self):
        self.start()
        isolated = self.quorum.others(self.quorum.leader())[0]
        self.prepare("orders", isolated)
        speaker = self.enterContext(closing(Speaker(self.quorum.members[isolated].port)))

        def error():
            request = {"ReplicaId": -1, "Topics": [{"Name": "orders", "Partitions": [{"CurrentLeaderEpoch": -1, "Timestamp": -1}]}]}
            return speaker.call(LIST_OFFSETS, 5, request)["Topics"][0]["Partitions"][0]["ErrorCode"]

        until(PATIENCE, "an end offset", lambda: error() == 0)
        self.quorum.isolate(isolated)
        until(PATIENCE, "a refusal", lambda: error() == OFFSET_NOT_AVAILABLE)

    def test_only_probe_connections_of_a_node_with_detection_see_the_feature(self):
        self.start({1: "broker,controller", 2: "broker", 3: "broker"}, turned_off=3)

        def lists_feature(number, client_id):
            return b"highwater.probes" in call_as(self.quorum.members[number].port, client_id, API_VERSIONS, 3, b"\2a\0021\0")

        self.assertEqual([lists_feature(2, "highwater-probe"), lists_feature(2, "tests"), lists_feature(3, "highwater-probe")], [True, False, False])
        create_led_by(self.quorum, "orders", 1)
        until(PATIENCE, "probes of broker 2 alone", lambda: self.probed_by(1, "broker") == {2})
        self.assertEqual(self.probed_by(3, "broker"), set())

        # The list of silent brokers ends in the middle of one.
        report = struct.pack(">iqqbb", 2, 0, 0, 0, 0) + uvarint(1) + uvarint(0x4857) + uvarint(5) + bytes(5)
        response = call_as(self.quorum.members[1].controller_port, "highwater-probe", BROKER_HEARTBEAT, 0, report)
        self.assertEqual(struct.unpack(">bih", response[:7])[2], INVALID_REQUEST)


if __name__ == "__main__":
    unittest.main()
