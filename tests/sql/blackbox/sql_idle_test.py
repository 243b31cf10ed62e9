"""What idle SQL queries hold, and what a query's status says while the cluster is away."""

import json
import os
import unittest
from pathlib import Path

from tests.sql.support.server import SqlTest, eventually, stream

QUERIES = 30


class Idle(SqlTest):
    def descriptions(self):
        return self.ksql("SHOW QUERIES EXTENDED;")[0]["queryDescriptions"]

    def open_files(self):
        names = []
        for link in Path(f"/proc/{self.sql.process.pid}/fd").iterdir():
            try:
                names.append(os.readlink(link))
            except FileNotFoundError:
                continue
        return names

    def test_idle_queries_hold_no_thread_and_no_database(self):
        self.start({"ksql.streams.state.checkpoint.interval.ms": 100})
        self.ksql(stream("idle", 1) + "".join(f"CREATE TABLE t{n} AS SELECT k, COUNT(*) AS n FROM idle GROUP BY k;" for n in range(QUERIES)))
        pushed = [self.follow("SELECT v FROM idle EMIT CHANGES;")[0] for _ in range(QUERIES)]
        for count in (1, 2):
            self.insert("idle", [(str(count), count)])
            self.assertEqual([json.loads(response.readline()) for response in pushed], [[count]] * QUERIES)
            eventually("all databases", lambda: len(list(Path(self.folder).glob("state*/*/0_0/*.sst"))) >= count * QUERIES)
            eventually("closed databases", lambda: not any("/0_0" in name for name in self.open_files()))
            self.assertEqual(self.rows("SELECT n FROM t0;"), [[1]] * count)
        # The runtime and the HTTP server may have some threads for each core.
        limit = QUERIES + 3 * min(len(os.sched_getaffinity(0)), 8)
        eventually("few threads", lambda: len(os.listdir(f"/proc/{self.sql.process.pid}/task")) < limit)
        eventually("few descriptors", lambda: len(self.open_files()) < 100 + 5 * QUERIES)
        self.assertEqual(self.sql.stop(), 0, self.sql.output)

    def test_a_query_is_not_running_while_the_broker_is_down(self):
        self.start()
        self.ksql(stream("away", 1) + "CREATE STREAM copied AS SELECT * FROM away;")
        eventually("the start", lambda: self.descriptions()[0]["phase"] == "RUNNING")
        self.assertIsNone(self.descriptions()[0]["lastProgressTime"])
        self.platform.broker.kill()
        eventually("the error", lambda: self.sql.metrics()['highwater_sql_persistent_queries{state="ERROR"}'] == 1)
        self.platform.start_broker()
        self.insert("away", [("a", 1)])
        eventually("progress", lambda: (found := self.descriptions()[0])["state"] == "RUNNING" and found["lastProgressTime"])
        self.assertTrue(self.descriptions()[0]["lastError"])


if __name__ == "__main__":
    unittest.main()
