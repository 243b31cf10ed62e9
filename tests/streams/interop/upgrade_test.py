"""Queries keep their state and repeat nothing in an upgrade.

HIGHWATER_EARLIER names the earlier `highwater`, with its `highwater-services` beside it."""

import os
import unittest
from collections import Counter

from tests.harness.services import services_program
from tests.sql.support.event_time import EXACTLY_ONCE, WINDOW, EventTimeTest, counts, ten_days
from tests.sql.support.server import EARLIEST, eventually
from tests.sql.support.topics import TopicsTest

EARLIER = os.environ.get("HIGHWATER_EARLIER")
PER_STEP = 30_000


@unittest.skipUnless(EARLIER, "HIGHWATER_EARLIER is not set")
class Upgrade(TopicsTest):
    declare, write = EventTimeTest.declare, EventTimeTest.write

    def start_earlier(self):
        server = self.start({"ksql.streams.consumer.session.timeout.ms": 6000})
        self.current = server.command[0]
        server.stop()
        server.command[0] = services_program(EARLIER, "sql-server")
        server.start().wait_ready()
        return server

    def upgrade(self, server):
        server.command[0] = self.current
        server.start().wait_ready()

    def test_servers_that_are_upgraded_together_repeat_nothing(self):
        first, second = self.start_earlier(), self.start_earlier()
        events = ten_days(2 * PER_STEP, 2)
        steps = iter(range(0, len(events), PER_STEP))

        def write_more():
            start = next(steps)
            self.write("mixed", events[start:start + PER_STEP])
            return events[:start + PER_STEP]

        def assert_totals(written):
            self.assert_rows("SELECT shop, n FROM totals;", [list(row) for row in Counter(event["shop"] for event in written).items()])

        self.declare("mixed")
        self.create("CREATE TABLE totals AS SELECT shop, COUNT(*) AS n FROM mixed GROUP BY shop;", EARLIEST | EXACTLY_ONCE)
        assert_totals(write_more())
        written = write_more()
        first.stop()
        second.stop()
        self.upgrade(first)
        self.upgrade(second)
        assert_totals(written)

    def test_a_window_that_is_stopped_in_its_backlog_goes_on_where_it_was(self):
        server = self.start_earlier()
        events = ten_days(8 * PER_STEP, 2)
        self.declare("backlog")
        self.write("backlog", events)
        query = self.create(f"CREATE TABLE windows AS SELECT shop, COUNT(*) AS n FROM backlog {WINDOW} GROUP BY shop;", EARLIEST | EXACTLY_ONCE)
        eventually("a commit", lambda: any(entry["committedOffset"] > 1000 for task in self.explain(query)["tasksMetadata"]
                                           for entry in task["topicOffsets"] if entry["topicPartitionEntity"]["topic"] != "backlog"))
        server.stop()
        self.upgrade(server)
        self.assert_rows("SELECT shop, WINDOWSTART, n FROM windows;", counts(events))
        self.assertEqual(self.explain(query)["lateRecords"], 0)


if __name__ == "__main__":
    unittest.main()
