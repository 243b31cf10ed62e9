"""Queries and tasks share their process's memory. Files state the cgroup's limit and use."""

import http.client
import json
import time
import unittest
from contextlib import ExitStack, closing
from pathlib import Path

from tests.broker.hosts.memory_limit.busy_services import STREAM, rows_of, start_file_sinks, start_sql, write_records
from tests.harness.connect.connect_api import produce
from tests.harness.faults.memory_limit import in_full_cgroup, state_memory_use
from tests.harness.faults.power_cut import is_available
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until

LIMIT = 128 << 20
FIRST_ROW = "SELECT amount FROM t LIMIT 1;"


@unittest.skipUnless(is_available(), "needs root and loop devices")
class ServiceGovernor(unittest.TestCase):
    def setUp(self):
        self.platform = self.enterContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": 0}))
        self.platform.tool("topic", "create", "t", "--partitions", "2")
        self.cgroups = Path(self.platform.folder, "cgroups")

    def restart_with_limit(self, service, limit=LIMIT, percent=1):
        service.stop()
        service.command = [*in_full_cgroup(self.cgroups, limit), *service.command]
        state_memory_use(self.cgroups, limit * percent // 100)
        return service.start().wait_ready()

    def write(self, topic, rows, *options):
        """A value of None is a tombstone."""
        produce(self.platform.bootstrap, topic, (f"{key}|{json.dumps(value) if value else ''}" for key, value in rows), "-K|", "-Z", *options)

    def test_a_scan_is_refused_while_memory_is_short_but_a_lookup_is_not(self):
        server = self.restart_with_limit(start_sql(self.platform, [STREAM, "CREATE TABLE sums AS SELECT k, SUM(amount) AS total FROM t GROUP BY k;"]))
        write_records(self.platform, 1, 0)
        state_memory_use(self.cgroups, LIMIT * 84 // 100)
        until(PATIENCE, "the pressure", lambda: server.metrics()["highwater_memory_pressure"] == 4)
        response = server.post("/query-stream", {"sql": FIRST_ROW})
        self.assertEqual(response.status, 429)
        self.assertIn("short of memory", response.text)
        until(PATIENCE, "the lookup", lambda: rows_of(server, "SELECT total FROM sums WHERE k = 'k0';") == [[1]])
        state_memory_use(self.cgroups, 1 << 20)
        until(PATIENCE, "the row", lambda: rows_of(server, FIRST_ROW) == [[1]])

    def test_the_limit_bounds_the_queries_that_read_topics(self):
        server = self.restart_with_limit(start_sql(self.platform, [STREAM]))
        write_records(self.platform, 2000, 0)
        # The rows fill the socket, so a query stays open.
        body = json.dumps({"sql": "SELECT RPAD(k, 30000, 'x') FROM t;"})
        with ExitStack() as stack:
            for _ in range(4):
                connection = stack.enter_context(closing(http.client.HTTPConnection("127.0.0.1", server.port, timeout=PATIENCE)))
                connection.request("POST", "/query-stream", body, {"Content-Type": "application/json"})
                self.assertEqual(stack.enter_context(connection.getresponse()).status, 200)
            response = server.post("/query-stream", {"sql": FIRST_ROW})
            self.assertEqual(response.status, 429)
            self.assertIn("reading topics", response.text)
        until(PATIENCE, "the row", lambda: rows_of(server, FIRST_ROW) == [[1]])

    def test_a_tombstone_keeps_its_place_in_event_time_when_memory_is_short(self):
        """It takes the time of the next row, which is further behind it than the query's share of memory reaches."""
        for topic in ("events", "prices"):
            self.platform.tool("topic", "create", topic, "--partitions", "1")
        tombstones = [(key, None) for key in ("a", *range(15_000))]
        self.write("prices", [("a", {"ts": 1000, "price": 7}), *tombstones, ("b", {"ts": 2000, "price": 8})])
        self.write("events", [("a", {"ts": ms}) for ms in (*[500] * 20_000, 1500, 3000)])
        server = self.restart_with_limit(start_sql(self.platform, [
            "CREATE STREAM events (k STRING KEY, ts BIGINT) WITH (KAFKA_TOPIC='events', VALUE_FORMAT='JSON', TIMESTAMP='ts');",
            "CREATE TABLE prices (k STRING PRIMARY KEY, ts BIGINT, price INT) WITH (KAFKA_TOPIC='prices', VALUE_FORMAT='JSON', TIMESTAMP='ts');",
        ]), limit=16 << 20, percent=75)
        query = "SELECT e.ts, p.price FROM events e LEFT JOIN prices p ON e.k = p.k WHERE e.ts > 500 EMIT CHANGES LIMIT 2;"
        self.assertEqual(rows_of(server, query, {"auto.offset.reset": "earliest"}), [[1500, 7], [3000, None]])

    def test_a_scan_that_drops_batches_returns_each_row_in_order(self):
        for partition in (0, 1):
            self.write("t", (("k", {"amount": 2 * number + partition, "pad": "x" * 200}) for number in range(10_000)), "-p", str(partition))
        server = self.restart_with_limit(start_sql(self.platform, [STREAM]), limit=16 << 20, percent=75)
        amounts = [amount for amount, in rows_of(server, "SELECT amount FROM t;")]
        self.assertEqual(amounts, [*range(0, 20_000, 2), *range(1, 20_000, 2)])

    def test_queries_that_take_turns_find_no_record_late(self):
        views = [f"CREATE TABLE w{view} AS SELECT part, COUNT(*) AS n FROM timed WINDOW TUMBLING (SIZE 10 SECONDS, RETENTION 1 HOUR, GRACE PERIOD 0 SECONDS) "
                 "GROUP BY part;"
                 for view in range(4)]
        stream = "CREATE STREAM timed (k STRING KEY, ts BIGINT, part INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON', TIMESTAMP='ts');"
        server = start_sql(self.platform, [stream, *views])
        server.stop()
        first = (int(time.time()) - 600) // 10 * 10_000
        for partition in (0, 1):
            self.write("t", (("k", {"ts": first + number, "part": number % 2}) for number in range(40_000)), "-p", str(partition))
        self.restart_with_limit(server)
        # The queries that have begun by then drop their input.
        until(PATIENCE, "a first record", lambda: any(value for name, value in server.metrics().items() if "query_consumed_total" in name))
        state_memory_use(self.cgroups, LIMIT * 75 // 100)
        for view in range(4):
            until(PATIENCE, f"view {view}", lambda view=view: rows_of(server, f"SELECT n FROM w{view};") == [[10_000]] * 8)

    def test_file_sinks_end_their_files_when_their_share_is_full(self):
        self.restart_with_limit(start_file_sinks(self.platform, range(4), rotation_ms=86_400_000), percent=75)
        write_records(self.platform, 20_000, 970)
        for sink in range(4):
            until(PATIENCE, f"a file of sink {sink}", lambda sink=sink: list(Path(self.platform.folder).glob(f"bucket/sink{sink}/t/*/*.json")))


if __name__ == "__main__":
    unittest.main()
