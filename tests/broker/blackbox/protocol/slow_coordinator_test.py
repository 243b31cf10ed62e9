"""Transactional requests while the transaction coordinator, or its follower, is frozen."""

import signal
import unittest
from contextlib import ExitStack, contextmanager

from tests.broker.differential.role_requests import OFFSETS, TRANSACTIONS, add_partitions, produce
from tests.broker.differential.role_scenario import ALL, FORMER, SETTINGS, SLOW, Scenario, key_of
from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import Cluster
from tests.harness.paths import BINARY
from tests.harness.wire.access_control import errors
from tests.harness.wire.txn_client import AGAIN

LOAD_IN_PROGRESS, INVALID_PRODUCER_EPOCH = 14, 47


def errors_of(pending):
    name, version, connection = pending
    return errors(connection.receive(key_of(name), version))


class SlowCoordinator(NodeTest):
    def setUp(self):
        super().setUp()
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, dict.fromkeys(ALL, "highwater"), SETTINGS, roles={SLOW: "broker"}))
        self.scenario = Scenario(cluster, self.enterContext(ExitStack()))
        self.scenario.create(TRANSACTIONS, [FORMER, SLOW])
        self.scenario.create(OFFSETS, [FORMER])
        self.topic = self.scenario.create("orders", [FORMER], 1)

    @contextmanager
    def frozen(self):
        self.scenario.signal_slow(signal.SIGSTOP)
        yield
        self.scenario.signal_slow(signal.SIGCONT)

    def send(self, name, version, request):
        pending = self.scenario.send(name, version, self.scenario.connect(), request)
        self.scenario.wait_until_applied()
        return pending

    def move_coordinator(self):
        """Returns a producer that it has verified."""
        producer = self.scenario.init_producer("other")
        self.scenario.move([TRANSACTIONS], [SLOW])
        self.scenario.succeed("Produce", 12, produce(self.topic, producer))
        return producer

    def test_a_fenced_producer_is_not_verified_together_with_its_successor(self):
        fenced, successor = self.scenario.init_producer("copier"), self.scenario.init_producer("copier")
        other = self.move_coordinator()
        commit = {"GroupId": "readers", "Topics": self.topic.having()}
        with self.frozen():  # the first verification is under way, so the others share the next request
            pending = [self.send("TxnOffsetCommit", 5, producer | commit) for producer in (other, fenced, successor)]
        self.assertIn(errors_of(pending[1]), ({LOAD_IN_PROGRESS}, {INVALID_PRODUCER_EPOCH}))

    def test_a_write_can_be_retried_if_the_coordinator_does_not_know_one_of_its_topics_yet(self):
        known = self.scenario.create("old", [FORMER], 1)
        producer = self.move_coordinator()
        with self.frozen():
            request = produce(self.scenario.create("new", [FORMER], 1), producer)
            request["TopicData"] += produce(known, producer)["TopicData"]
            pending = self.send("Produce", 12, request)
        self.assertLessEqual(errors_of(pending), AGAIN)

    def test_a_list_of_transactions_is_not_incomplete_after_a_write_has_timed_out(self):
        producer = self.scenario.init_producer("copier")
        with self.frozen():
            self.send("AddPartitionsToTxn", 3, add_partitions(self.topic, producer))
            self.assertEqual(errors_of(self.send("ListTransactions", 0, {})), {LOAD_IN_PROGRESS})


if __name__ == "__main__":
    unittest.main()
