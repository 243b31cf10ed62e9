"""Three combined nodes: the active controller's disk fails, a voter's metadata log is damaged, a broker's listener is cut off."""

import contextlib
import glob
import os
import time
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.faults.cut_network import CuttableQuorum
from tests.harness.faults.faulty_disk import FaultyDisk
from tests.harness.leader_changes import create_led_by, in_sync, leader_on, takes_write, wait_for_new_leader, wait_in_sync
from tests.harness.monitoring import Scrape
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

IDS = (1, 2, 3)
BROKER_CLIENTS = -1
TOPIC_ALREADY_EXISTS = 36


class ListenerCut(CuttableQuorum):
    """What any node sends to a broker's listener counts as sent by BROKER_CLIENTS, so that it can be cut alone."""

    def forward(self, source, sink, way):
        is_to_broker = False
        with contextlib.suppress(OSError):  # the connection is closed already
            is_to_broker = sink.getpeername()[1] in {node.port for node in self.brokers()}
        super().forward(source, sink, (BROKER_CLIENTS, way[1]) if is_to_broker else way)


class ControllerFaults(NodeTest):
    def start(self, **settings):
        self.disk = FaultyDisk(self.folder)
        self.http = {number: free_port() for number in IDS}
        self.quorum = self.enterContext(ListenerCut(self.folder, BINARY, None, dict.fromkeys(IDS, "highwater")))
        self.addCleanup(self.disk.heal)
        self.members = self.quorum.nodes
        for number, member in self.members.items():
            member.environment = self.disk.environment
            self.quorum.configure(member, {"min.insync.replicas": "2", "highwater.cores": "1",
                                           "highwater.http.listeners": f"http://127.0.0.1:{self.http[number]}",
                                           **{key.replace("_", "."): value for key, value in settings.items()}})
        self.quorum.start()

    def wait_logged(self, number, words):
        until(PATIENCE, f"node {number} logging '{words}'", lambda: words in self.members[number].process.output)

    def test_a_controller_with_a_hung_disk_resigns_and_its_damaged_log_is_repaired(self):
        self.start()
        sick = self.quorum.leader()
        other = sick % 3 + 1
        create_led_by(self.quorum, "before", other)
        self.disk.hang(self.members[sick].data)
        self.wait_logged(sick, "The metadata disk is unusable: a write to")
        self.assertNotEqual(wait_for_new_leader(self.quorum, "before", sick), sick)
        until(PATIENCE, "the sick node knowing that it left the ISR", lambda: sick not in in_sync(self.members[sick], "before"))
        self.disk.heal()
        self.wait_logged(sick, "The metadata disk is usable again")
        wait_in_sync(self.quorum, "before")

        self.quorum.kill(sick)
        metadata = os.path.join(self.members[sick].data, "__cluster_metadata-0")
        os.truncate(os.path.join(metadata, f"{0:020}.log"), 500)
        self.quorum.start([sick])
        self.wait_logged(sick, "The metadata log is repaired")
        [kept] = glob.glob(metadata + ".*-stray")
        self.assertEqual(os.path.getsize(os.path.join(kept, f"{0:020}.log")), 500)
        # The repaired voter is needed for a majority.
        self.quorum.kill(other)
        with Connection(self.members[sick].port) as client:
            until(PATIENCE, "a new topic", lambda: client.create_topic("after", 1) in (0, TOPIC_ALREADY_EXISTS))

    def cut_a_leaders_listener(self):
        cut = self.quorum.leader()
        create_led_by(self.quorum, "orders", cut)
        for number in set(IDS) - {cut}:
            until(PATIENCE, f"probes from broker {number}", lambda number=number: any(
                labels["role"] == "broker" and labels["peer"] == str(cut)
                for labels, _ in Scrape(self.http[number]).samples.get("highwater_peer_silent", [])))
        self.quorum.cut([BROKER_CLIENTS], [cut])
        return cut

    def test_by_default_a_broker_that_no_peer_reaches_leads_for_the_time_of_a_session(self):
        self.start()
        cut = self.cut_a_leaders_listener()
        begun = time.monotonic()
        wait_for_new_leader(self.quorum, "orders", cut)
        self.assertGreater(time.monotonic() - begun, 5)  # of 9 s; a busy machine may have delayed the last probes

    def test_with_early_replacement_a_broker_that_no_peer_reaches_leads_again_only_when_they_do(self):
        self.start(highwater_node_silence_min_ms="1000")
        cut = self.cut_a_leaders_listener()
        self.assertNotEqual(wait_for_new_leader(self.quorum, "orders", cut), cut)
        self.quorum.heal()
        until(PATIENCE, f"broker {cut} leading again", lambda: leader_on(self.members[cut], "orders") == cut and takes_write(self.members[cut], "orders"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
