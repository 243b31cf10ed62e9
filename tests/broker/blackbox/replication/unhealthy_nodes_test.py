"""A broker that cannot write gives way and returns; and what a leader that is cut off serves."""

import unittest

from tests.broker.support.faulty_cluster import Writer, faulty_cluster
from tests.harness.cases.node_case import NodeTest
from tests.harness.leader_changes import create_led_by, in_sync, wait_for_new_leader
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

# The session does not end during the test, so only the lease and early replacement act.
EARLY_REPLACEMENT = {"broker.session.timeout.ms": "3600000", "highwater.node.silence.min.ms": "1000"}
NOT_LEADER_OR_FOLLOWER = 6


class UnhealthyNodes(NodeTest):
    def start(self, **settings):
        self.cluster = self.enterContext(faulty_cluster(self.folder, BINARY, {"highwater.cores": "2", **settings}))
        self.quorum, self.nodes, self.disk = self.cluster.quorum, self.cluster.nodes, self.cluster.disk
        self.controller = self.quorum.leader()
        self.victim, self.third = self.quorum.others(self.controller)

    def check_gives_way(self, harm, cause):
        create_led_by(self.quorum, "led", self.victim)
        create_led_by(self.quorum, "followed", self.third)
        with Writer(self.cluster, "led", -1, self.victim) as led, Writer(self.cluster, "followed", -1, self.third) as followed:
            led.wait_for(3)
            harm(self.nodes[self.victim].data)
            for writer in (led, followed):
                until(PATIENCE, f"{writer.topic} without the victim", lambda w=writer: self.victim not in in_sync(self.nodes[self.third], w.topic))
                writer.wait_for(3)
            until(PATIENCE, "the warning", lambda: f"cannot be written: {cause}" in self.nodes[self.victim].process.output)
            self.assertEqual(self.cluster.metric("highwater_log_dir_unwritable", self.victim), 1)
            self.disk.heal()
        self.assertEqual((self.cluster.lost(led), self.cluster.lost(followed)), ([], []))
        until(PATIENCE, "a writable directory", lambda: self.cluster.metric("highwater_log_dir_unwritable", self.victim) == 0)

    def test_a_broker_with_a_full_disk_gives_way_and_returns(self):
        self.start()
        self.check_gives_way(self.disk.fill, "it is full")

    def test_a_broker_whose_syncs_hang_gives_way_and_returns(self):
        self.start(**{"highwater.disk.stall.max.ms": "2000"})
        self.check_gives_way(self.disk.hang, "no sync has completed")

    def test_by_default_a_leader_that_is_cut_off_refuses_no_client(self):
        self.start()
        create_led_by(self.quorum, "quick", self.victim)
        with self.cluster.cut_off(self.victim), Connection(self.nodes[self.victim].port) as connection:
            wait_for_new_leader(self.quorum, "quick", self.victim)
            self.assertEqual(connection.fetch("quick", 0, 0)[0], 0)
            self.assertEqual(connection.produce("quick", 0, [b"value"], acks=1)[0], 0)

    def test_with_early_replacement_a_leader_that_is_cut_off_loses_no_acks_one_record_and_stops_serving(self):
        self.start(**EARLY_REPLACEMENT)
        create_led_by(self.quorum, "quick", self.victim)
        create_led_by(self.quorum, "durable", self.victim)
        with Writer(self.cluster, "quick", 1, self.victim) as writer:
            writer.wait_for(100)
            with self.cluster.cut_off(self.victim):
                wait_for_new_leader(self.quorum, "durable", self.victim)
                with Connection(self.nodes[self.victim].port) as connection:
                    until(PATIENCE, "a refused read", lambda: connection.fetch("durable", 0, 0)[0] == NOT_LEADER_OR_FOLLOWER)
            writer.wait_for(10)
        self.assertEqual(self.cluster.lost(writer), [])


if __name__ == "__main__":
    unittest.main()
