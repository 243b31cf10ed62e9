"""Views on two servers show only states that their inputs have had, and no session goes back (docs/sql/sql-consistency.md).

tests/sql/interop/committed_states.py and large_transaction.py run the trials of captured tables in full."""

import contextlib
import itertools
import json
import time
import unittest

from tests.harness.databases.postgres import PROGRAMS
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection
from tests.harness.wire.keyed_records import Record, batch_of
from tests.sql.cuts.bank import Bank
from tests.sql.cuts.databases import Database
from tests.sql.cuts.deployment import Deployment, Layout
from tests.sql.cuts.readers import Refusal, describe, postgres_session, running
from tests.sql.cuts.trials import read_during_large_transaction, read_through_kills

# The short session ends the wait for a server that was killed.
LAYOUT = Layout(partitions=2, server_settings={"ksql.streams.consumer.session.timeout.ms": 3000, "ksql.streams.consumer.heartbeat.interval.ms": 200})


class Cuts(unittest.TestCase):
    def setUp(self):
        self.stack = self.enterContext(contextlib.ExitStack())
        self.deployment = Deployment(self.stack, LAYOUT)

    def consistency_of(self, view):
        (query,) = self.deployment.execute(f"DESCRIBE {view};")[0]["sourceDescription"]["writeQueries"]
        return self.deployment.execute(f"EXPLAIN {query['id']};")[0]["queryDescription"]["consistency"]

    def assert_none(self, faults):
        self.assertFalse(faults, "\n".join(describe(faults)))

    @unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
    def test_reads_and_topics_have_only_committed_states_through_a_kill(self):
        bank = Bank(Database(self.stack), {f"package{number}": f"section{number % 9}" for number in range(200)}, accounts=200)
        self.assert_none(read_through_kills(self.deployment, bank, 400, ["server-briefly"], (4, 100), print))

    @unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
    def test_a_large_transaction_shows_at_once_and_a_paused_view_delays_no_other(self):
        self.assert_none(read_during_large_transaction(self.deployment, Database(self.stack), 20_000, 200, print))

    @unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
    def test_a_view_of_views_with_every_version_shows_whole_transactions(self):
        database = Database(self.stack)
        database.run(f"CREATE TABLE accounts (id int PRIMARY KEY, balance int); INSERT INTO accounts SELECT seq, 0 FROM {database.series(2000)}")
        self.deployment.capture(database, ["accounts"])
        self.deployment.execute("SET 'highwater.cache.skips.versions' = 'false';"
                                "CREATE MATERIALIZED VIEW branches AS SELECT id / 4 AS branch, SUM(balance) AS balance FROM accounts GROUP BY id / 4;"
                                "CREATE MATERIALIZED VIEW bank AS SELECT SUM(balance) AS balance, MAX(balance) AS highest FROM branches;")
        session, seen = postgres_session(self.stack, self.deployment.ports[0]), set()

        def read():
            try:
                seen.update(session("SELECT balance, highest FROM bank")[0])
            except Refusal as refusal:
                self.assertTrue(refusal.is_temporary, refusal)
            self.assertLessEqual({balance for balance, _ in seen}, {"0"})

        for highest in range(4, 44, 4):
            database.run("UPDATE accounts SET balance = balance + CASE WHEN id <= 1000 THEN 1 ELSE -1 END")
            until(PATIENCE, "the transaction", lambda highest=highest: read() or ("0", str(highest)) in seen, is_timed=True)
        self.assertEqual(self.consistency_of("bank"), "CUTS")

    def test_views_of_a_plain_topic_agree(self):
        self.deployment.execute("CREATE STREAM clicks (page STRING KEY, visitor INT) WITH (kafka_topic='clicks', value_format='JSON', partitions=2);")
        self.deployment.create_views({
            "pages": "SELECT page, COUNT(*) AS n FROM clicks GROUP BY page",
            "visitors": "SELECT visitor, COUNT(*) AS n FROM clicks GROUP BY visitor",
            "odd": "SELECT page, visitor FROM clicks WHERE visitor % 2 = 1",
            "gap": "SELECT p.n - v.n AS n FROM (SELECT SUM(n) AS n FROM pages) p CROSS JOIN (SELECT SUM(n) AS n FROM visitors) v WHERE p.n <> v.n"})
        broker, batches = self.enterContext(Connection(self.deployment.cluster.brokers()[0].port)), itertools.count()
        sessions = [postgres_session(self.stack, port) for port in self.deployment.ports]
        counts = [[0], [0]]
        began = int(time.time() * 1000)  # the brokers would delete older records from the topic of the stream

        def write():
            number = next(batches)
            batch = batch_of([Record(f"page{number % 6}".encode(), json.dumps({"visitor": visitor}).encode(), began + number) for visitor in range(10)])
            until(PATIENCE, "a write", lambda: broker.produce_batch("clicks", number % 2, batch)[0] == 0)

        def read():
            for session, seen in zip(sessions, counts):
                try:
                    for view in "pages", "visitors":
                        seen.append(int(session("SELECT 2 * COUNT(*) FROM odd")[0][0][0]))
                        seen.append(int(session(f"SELECT COALESCE(SUM(n), 0) FROM {view}")[0][0][0]))
                    self.assertIn(session("SELECT (SELECT SUM(n) FROM pages) - (SELECT SUM(n) FROM visitors)")[0], ([("0",)], [(None,)]))
                    self.assertEqual(session("SELECT * FROM gap")[0], [])
                except Refusal as refusal:
                    self.assertTrue(refusal.is_temporary, refusal)

        with running([write], 0.02) as check:
            until(PATIENCE, "20 states", lambda: check() or read() or all(len(set(seen)) > 20 for seen in counts), is_timed=True)
            block, cursor = (postgres_session(self.stack, self.deployment.ports[0]) for _ in range(2))
            block("BEGIN ISOLATION LEVEL REPEATABLE READ")
            held = int(block("SELECT SUM(n) FROM pages")[0][0][0])
            cursor("BEGIN; DECLARE rows CURSOR FOR SELECT visitor FROM odd")
            declared = int(cursor("SELECT COUNT(*) FROM odd")[0][0][0])
            until(PATIENCE, "later states", lambda: check() or read() or counts[0][-1] > 2 * declared + 200)
            self.assertEqual(block("SELECT 2 * COUNT(*) FROM odd")[0], [(str(held),)])
            self.assertLessEqual(len(cursor("FETCH ALL FROM rows")[0]), declared)
        total = 10 * next(batches)
        until(PATIENCE, "the last state", lambda: read() or all(seen[-1] == total for seen in counts))
        for seen in counts:
            self.assertEqual(seen, sorted(seen))
        self.assertEqual(list(self.deployment.changes("gap")), [])
        self.assertIn(("odd",), sessions[0]("SELECT relname FROM pg_highwater_answers")[0])

    def test_a_view_in_event_time_is_read_at_a_cut(self):
        self.deployment.execute("CREATE STREAM clicks (page STRING KEY, visitor INT) WITH (kafka_topic='clicks', value_format='JSON', partitions=2);"
                                "CREATE TABLE visitors (id INT PRIMARY KEY, country STRING) WITH (kafka_topic='visitors', value_format='JSON', partitions=2);"
                                + "".join(f"INSERT INTO visitors (ROWTIME, id, country) VALUES (1, {visitor}, 'country{visitor}');" for visitor in range(10)))
        self.deployment.create_views({
            "countries": "SELECT country, COUNT(*) AS n FROM clicks JOIN visitors FOR SYSTEM_TIME AS OF clicks.ROWTIME ON visitor = id GROUP BY country",
            "total": "SELECT SUM(n) AS n FROM countries"})
        broker, batches = self.enterContext(Connection(self.deployment.cluster.brokers()[0].port)), itertools.count()
        sessions = [postgres_session(self.stack, port) for port in self.deployment.ports]
        counts = [[0], [0]]
        in_countries, in_total = (f"SELECT COALESCE(SUM(n), 0) FROM {view}" for view in ("countries", "total"))

        def write():
            number = next(batches)
            batch = batch_of([Record(b"page", json.dumps({"visitor": visitor}).encode(), number + 2) for visitor in range(10)])
            until(PATIENCE, "a write", lambda: broker.produce_batch("clicks", number % 2, batch)[0] == 0)

        def read():
            for session, seen in zip(sessions, counts):
                try:
                    seen.extend(int(session(query)[0][0][0]) for query in (in_countries, in_total))
                    self.assertEqual(session(f"SELECT ({in_countries}) - ({in_total})")[0], [("0",)])
                except Refusal as refusal:
                    self.assertTrue(refusal.is_temporary, refusal)

        with running([write], 0.02) as check:
            until(PATIENCE, "20 states", lambda: check() or read() or all(len(set(seen)) > 20 for seen in counts), is_timed=True)
            block = postgres_session(self.stack, self.deployment.ports[0])
            block("BEGIN ISOLATION LEVEL REPEATABLE READ")
            held = block(in_countries)[0]
            until(PATIENCE, "a later state", lambda: check() or read() or counts[0][-1] > int(held[0][0]))
            self.assertEqual([block(query)[0] for query in (in_countries, in_total)], [held, held])
        total = 10 * next(batches)
        self.assertEqual(self.consistency_of("countries"), "EVENT_TIME")
        sessions[0]("INSERT INTO clicks VALUES ('page', 3)")
        self.assertEqual([sessions[0](query)[0] for query in (in_total, in_countries)], [[(str(total + 1),)]] * 2)
        for seen in counts:
            self.assertEqual(seen, sorted(seen))


if __name__ == "__main__":
    unittest.main()
