"""What a view does within a commit and across commits, and what it says about the records that it skips."""

import json
import random
import sqlite3
import unittest

from tests.sql.support.results import ResultsTest, table
from tests.sql.support.server import EARLIEST, eventually, stream

START, DAY = 1_700_006_400_000, 86_400_000
SUMS = "(SELECT w, SUM(v) AS s FROM t GROUP BY w)"
QUERIES = ["SELECT w, RANK() OVER (ORDER BY SUM(v) DESC) AS r FROM t GROUP BY w",
           f"SELECT w, SUM(s) OVER (PARTITION BY s % 3 ORDER BY s) AS r, LEAD(s) OVER (ORDER BY w) AS l, COUNT(*) OVER (ORDER BY w) AS c FROM {SUMS} x",
           f"SELECT s, DENSE_RANK() OVER (ORDER BY s) AS r FROM {SUMS} x",
           f"SELECT s, COUNT(*) AS n FROM {SUMS} x WHERE s > 4 GROUP BY s",
           f"SELECT t.w AS w, MAX(t.v * x.s) AS m FROM t LEFT JOIN {SUMS} x ON t.w = x.w AND x.s > 6 GROUP BY t.w",
           f"SELECT w, s FROM {SUMS} x WHERE s * 20 > (SELECT SUM(v) FROM t)"]


class Commits(ResultsTest):
    def values(self, topic):
        return [json.loads(line) for line in self.platform.committed(topic).splitlines()]

    def test_combined_changes_give_the_answers_of_sqlite(self):
        self.start()
        self.ksql(table("t", 2) + "".join(f"CREATE MATERIALIZED VIEW v{n} AS {query};" for n, query in enumerate(QUERIES)))
        database, chance = sqlite3.connect(":memory:"), random.Random(1)
        self.addCleanup(database.close)
        database.execute("CREATE TABLE t (k PRIMARY KEY, v, w)")
        for turn, count in enumerate((300, 2, 30, 300, 10)):
            changes = [(str(chance.randrange(40)), chance.choice([None, *[{"v": chance.randrange(8), "w": chance.randrange(20)}] * 3]), START + turn)
                       for _ in range(count)]
            self.write("t", 0, *changes)
            for key, row, _ in changes:
                database.execute(*(("REPLACE INTO t VALUES (?, ?, ?)", (key, *row.values())) if row else ("DELETE FROM t WHERE k = ?", (key,))))
            for number, query in enumerate(QUERIES):
                cursor = database.execute(query)
                self.assert_rows(f"SELECT {', '.join(column[0] for column in cursor.description)} FROM v{number};", list(map(list, cursor)))

    def test_a_rank_gets_one_change_of_a_sum_per_commit(self):
        self.start()
        self.ksql(stream("scores", 1))
        self.write("scores", 0, *((str(n % 2), {"v": 1 + n % 2}, START + n) for n in range(2000)))
        self.create("CREATE MATERIALIZED VIEW places AS SELECT k, SUM(v) AS s, RANK() OVER (ORDER BY SUM(v) DESC) AS r FROM scores GROUP BY k;", EARLIEST)
        self.assert_rows("SELECT * FROM places;", [["0", 1000, 2], ["1", 2000, 1]])
        [topic] = [name for name in self.topics() if "PLACES" in name and "-over-" in name and name.endswith("repartition")]
        self.ksql(f"CREATE STREAM sent (v BYTES) WITH (kafka_topic='{topic}', format='KAFKA');")
        self.assertLess(max(self.rows("SELECT ROWOFFSET FROM sent;")), [500])

    def test_the_work_of_one_record_spans_commits_and_a_crash(self):
        settings = {"ksql.streams.commit.interval.ms": 10, "ksql.streams.state.dir": f"{self.folder}/kept",
                    "ksql.streams.consumer.session.timeout.ms": 6000}
        self.start(settings)
        # Equal rows are stored as copies of one entry. The second join multiplies the work.
        amounts, factors = [*range(3000), *[7] * 3000], range(1, 41)
        self.ksql(table("orders", 1) + table("rates", 1) + table("factors", 1))
        self.write("orders", 0, *((str(n), {"v": v, "w": 1}, START) for n, v in enumerate(amounts)))
        self.write("factors", 0, *((str(v), {"v": v, "w": 1}, START) for v in factors))
        self.create("CREATE MATERIALIZED VIEW worth AS SELECT o.w AS w, SUM(o.v * r.v * f.v) AS s FROM orders o JOIN rates r ON o.w = r.w"
                    " JOIN factors f ON o.w = f.w GROUP BY o.w;", EARLIEST)
        total = sum(amounts) * sum(factors)
        self.write("rates", 0, ("EUR", {"v": 1, "w": 1}, START + 1))
        eventually("the first sum", lambda: self.values("WORTH")[-1:] == [{"S": total}])
        written = len(self.values("WORTH"))
        self.write("rates", 0, *(("EUR" if rate == 2 else str(rate), {"v": rate, "w": 1}, START + rate) for rate in (2, 3, 4)))
        eventually("the next sum", lambda: self.rows("SELECT s FROM worth;") != [[total]])
        self.sql.kill()
        self.sql = self.start(settings)
        eventually("the last sum", lambda: self.values("WORTH")[-1] == {"S": 9 * total})
        self.assertLessEqual({row["S"] for row in self.values("WORTH")[written:]}, {2 * total, 5 * total, 9 * total})
        stored = set()
        for number, topic in enumerate(name for name in self.topics() if "WORTH" in name and "-join-" in name and name.endswith("changelog")):
            self.ksql(f"CREATE STREAM log{number} (k BYTES KEY, v BYTES) WITH (kafka_topic='{topic}', format='KAFKA');")
            stored |= {key for [key] in self.rows(f"SELECT FROM_BYTES(k, 'hex') FROM log{number} WHERE LEN(k) = 3;")}
        self.assertLessEqual({b"e\xfdj", b"e\xfdo"}, set(map(bytes.fromhex, stored)), "a commit had a deferred change and a held result")

    def test_the_windows_of_a_view_take_records_of_any_age(self):
        self.start()
        self.ksql(stream("sales", 1))
        self.write("sales", 0, *((str(shop), {"v": 1}, START + day * DAY) for shop in range(10) for day in range(30)))
        self.create("CREATE MATERIALIZED VIEW daily AS SELECT window_start, COUNT(*) AS n FROM TUMBLE(sales, ROWTIME, INTERVAL '1' DAY)"
                    " GROUP BY window_start;", EARLIEST)
        self.assert_rows("SELECT n FROM daily;", [[10]] * 30)

    def test_skipped_records_and_failed_values_are_in_the_status_of_all_servers(self):
        servers = [self.start(), self.start()]
        query = self.create(stream("odd", 3) + "CREATE MATERIALIZED VIEW large AS SELECT COUNT(*) AS n, SUM(v * 5000) AS s FROM odd;")
        self.ksql("ALTER MATERIALIZED VIEW large SET (ON_ERROR='SKIP');")
        self.assert_rows("SELECT n, s FROM large;", [[0, None]])
        self.assertIsNone(self.explain(query)["lastRecordError"])
        self.write("odd", 0, ("a", {"v": "n/a"}, START), ("a", {"v": 1}, START))
        self.assert_rows("SELECT n, s FROM large;", [[1, 5000]])
        for server in servers:
            eventually("both servers in the status", lambda server=server: len(self.explain(query, server)["ksqlHostQueryStatus"]) == 2)
            self.assertGreater(self.explain(query, server)["droppedRecords"]["unreadable"], 0)
            self.assertIn("odd-0, offset 0", self.explain(query, server)["lastRecordError"]["message"])
        self.write("odd", 1, ("a", {"v": 1_000_000}, START))
        self.assert_rows("SELECT n, s FROM large;", [[2, 5000]])
        self.assertEqual(self.explain(query)["failedValues"], 1)
        self.assertNotIn("odd-0", self.explain(query)["lastRecordError"]["message"])


if __name__ == "__main__":
    unittest.main()
