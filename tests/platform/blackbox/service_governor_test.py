"""Queries and tasks share their process's memory. Files state the cgroup's limit and use."""

import http.client
import json
import unittest
from contextlib import ExitStack, closing
from pathlib import Path

from tests.broker.hosts.memory_limit.busy_services import STREAM, rows_of, start_file_sinks, start_sql, write_records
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

    def restart_with_limit(self, service):
        service.stop()
        service.command = [*in_full_cgroup(self.cgroups, LIMIT), *service.command]
        state_memory_use(self.cgroups, 1 << 20)
        return service.start().wait_ready()

    def test_a_query_is_refused_while_memory_is_short(self):
        server = self.restart_with_limit(start_sql(self.platform, [STREAM]))
        write_records(self.platform, 1, 0)
        state_memory_use(self.cgroups, LIMIT * 84 // 100)
        until(PATIENCE, "the pressure", lambda: server.metrics()["highwater_memory_pressure"] == 4)
        response = server.post("/query-stream", {"sql": FIRST_ROW})
        self.assertEqual(response.status, 429)
        self.assertIn("short of memory", response.text)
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

    def test_file_sinks_end_their_files_when_their_share_is_full(self):
        self.restart_with_limit(start_file_sinks(self.platform, range(4), rotation_ms=86_400_000))
        write_records(self.platform, 20_000, 970)
        for sink in range(4):
            until(PATIENCE, f"a file of sink {sink}", lambda sink=sink: list(Path(self.platform.folder).glob(f"bucket/sink{sink}/t/*/*.json")))


if __name__ == "__main__":
    unittest.main()
