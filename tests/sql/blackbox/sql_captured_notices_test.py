"""Times have their microseconds, and a label that no event has shown equals no row. Neither causes a notice."""

import unittest

from tests.harness.connect.connect_api import cluster_settings, create
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.sql.support.postgres_client import Client
from tests.sql.support.postgres_port import PostgresTest
from tests.sql.support.server import eventually
from tests.sql.support.topics import TopicsTest

SCHEMA = """CREATE TYPE state AS ENUM ('new', 'paid');
CREATE TABLE t (id uuid PRIMARY KEY, n smallint, status state, doc jsonb, placed timestamptz, seen timestamp, exact timestamptz(3), tag text);
INSERT INTO t SELECT md5(n::text)::uuid, n, 'paid', '{"a": 1}', '2026-01-31 10:00:00.123Z', '2026-01-31 10:00:00.5', now(), (n % 3)::text FROM generate_series(1, 40) n ORDER BY n"""
CHANGES = """UPDATE t SET placed = '2026-01-31 10:00:00.123456Z' WHERE n = 1;
UPDATE t SET status = 'new' WHERE n > 10"""
LATEST = "VIEW latest AS SELECT MAX(placed) AS last, COUNT(DISTINCT placed) AS times, COUNT(*) AS total FROM t"
DECLARE = """CREATE SOURCE TABLE t (id uuid PRIMARY KEY, n smallint, status text, doc jsonb, placed timestamptz, seen timestamp, exact timestamptz, tag text)
WITH (kafka_topic='shop.public.t', format='JSON', envelope='DEBEZIUM')"""
TIMES = [
    "SELECT n, placed, seen, exact FROM t", "SELECT MAX(placed) FROM t", "SELECT placed::text FROM t", "SELECT placed - exact FROM t", "SELECT to_json(placed) FROM t",
    "SELECT COUNT(DISTINCT placed) FROM t", "SELECT COUNT(*) FROM t GROUP BY placed", "SELECT n FROM t ORDER BY placed DESC LIMIT 1",
    "SELECT n FROM t WHERE placed = '2026-01-31 10:00:00.123Z'", "SELECT n FROM t WHERE placed > '2026-01-31 10:00:00.123Z'",
    "SELECT n FROM t WHERE placed < '2026-01-31 10:00:00.1235Z'", "SELECT (EXTRACT(second FROM placed) * 1000000)::int FROM t",
    "SELECT to_char(placed, 'SS.US') FROM t", "SELECT placed::time, placed::timestamptz(3) FROM t", "SELECT * FROM latest"]
EXACT = [
    "SELECT n FROM t WHERE '' = '' OR status = ''::state",
    "SELECT n, seen, exact FROM t", "SELECT date_trunc('second', placed), placed::date, EXTRACT(hour FROM placed), to_char(placed, 'HH24:MI') FROM t",
    "SELECT COUNT(placed) FROM t WHERE placed IS NOT NULL", "SELECT n FROM t WHERE placed >= '2026-01-31' AND placed < '2026-02-01'",
    "SELECT n FROM t WHERE placed > now() - interval '1 day'", "SELECT n FROM (SELECT * FROM t) s", "SELECT total, last::date FROM latest",
    "SELECT n FROM t WHERE status = 'paid' OR status::text = 'payed' OR status LIKE 'p%' OR status = ANY('{new,paid}')"]
UNSEEN = {"status = 'sent'": "0", "status <> 'sent'": "40", "status IN ('new', 'sent')": "30", "status = ANY('{new,sent}')": "30"}


@unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
class Notices(PostgresTest, TopicsTest):
    def notices(self, query):
        self.client.query(query)
        return self.client.notices

    def test_answers_are_exact(self):
        database = self.enterContext(Postgres())
        database.run(SCHEMA)
        self.start()
        worker = self.platform.start("connect", cluster_settings("shop"))
        self.addCleanup(worker.kill)
        converters = {f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter" for part in ("key", "value")}
        create(worker, "shop", database.source("shop", "public.t") | converters | {"highwater.copy": "true"})
        eventually("the topic", lambda: "shop.public.t" in self.topics())
        self.platform.tool("console-consumer", "--topic", "shop.public.t", "--from-beginning", "--max-messages", "40")
        self.client = Client(self, self.port)
        self.client.query(DECLARE)
        self.client.query(f"CREATE MATERIALIZED {LATEST}")
        eventually("the rows", lambda: self.client.query("SELECT total FROM latest") == [["40"]] and not self.client.notices)
        eventually("no notice for whole milliseconds", lambda: not self.notices("SELECT * FROM t"))
        self.assertEqual(self.client.types[:4], [2950, 21, 25, 3802])
        self.assertEqual(self.client.query("SELECT string_agg(DISTINCT (40 - n % 3)::text, ',') FROM t"), [["38,39,40"]])

        database.run(f"{CHANGES}; CREATE {LATEST}")
        for query in TIMES:
            expected = sorted(database.run(f"SET TIME ZONE 'UTC'; {query}").splitlines())
            eventually(f"{query} = {expected}", lambda query=query, expected=expected: sorted(map("|".join, self.client.query(query))) == expected)
            self.assertEqual(self.client.notices, [], query)
        for query in EXACT:
            with self.subTest(query):
                self.assertEqual(self.notices(query), [])
        self.assert_rows("SELECT last FROM latest;", [["2026-01-31T10:00:00.123456"]])

        database.run("ALTER TYPE state ADD VALUE 'sent'")
        for condition, count in UNSEEN.items():
            with self.subTest(condition):
                self.assertEqual((self.client.query(f"SELECT COUNT(*) FROM t WHERE {condition}"), self.client.notices), ([[count]], []))
        sent = "SELECT COUNT(*) FROM t WHERE status = 'sent'"
        database.run("UPDATE t SET status = 'sent' WHERE n = 2")
        eventually("the new label", lambda: self.client.query(sent) == [["1"]] and not self.client.notices)


if __name__ == "__main__":
    unittest.main()
