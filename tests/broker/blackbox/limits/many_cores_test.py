"""What a request costs does not grow with the reactors of a node. bench/broker/reactors.py prints such counts."""

import time
import unittest
from functools import partial

from tests.broker.support.reactor_counts import PARTITIONS, counted_leader
from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY

REACTORS = 16
# Of one visit to every other core. A fetch without a standing watch makes more than two. The exact counts are in session_watch_test.cc.
MESSAGES_MAX = 2 * (REACTORS - 1)
# Timers and expiring fetches visit all cores 13 times a second, however slowly the requests run.
PERIODIC_PER_SECOND_MAX = 15 * MESSAGES_MAX


class ManyCores(NodeTest):
    def messages_per_request(self, leader, load):
        load(PARTITIONS)
        begun, before = time.monotonic(), leader.messages()
        load(2 * PARTITIONS)
        messages = leader.messages() - before
        return (messages - PERIODIC_PER_SECOND_MAX * (time.monotonic() - begun)) / (2 * PARTITIONS)

    def test_a_waiting_consumer_costs_messages_only_to_the_core_that_has_records(self):
        with counted_leader(self.folder, BINARY, REACTORS, 1) as leader, leader.consumer() as consumer:
            self.assertLessEqual(self.messages_per_request(leader, partial(leader.write_to_consumer, consumer)), MESSAGES_MAX)

    def test_so_do_followers_whose_fetches_cover_all_cores(self):
        with counted_leader(self.folder, BINARY, REACTORS, 3) as leader:
            self.assertLessEqual(self.messages_per_request(leader, leader.write_in_turn), 2 * MESSAGES_MAX)


if __name__ == "__main__":
    unittest.main()
