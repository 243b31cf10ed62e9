"""Captured columns of types that have the form of text or of a number give PostgreSQL's answers in pull queries and views."""

import struct
import unittest

from tests.harness.databases.postgres import PASSWORD, USER
from tests.sql.support.captured_types import FIRST_ID, CapturedTypesTest
from tests.sql.support.postgres_client import Client
from tests.sql.support.postgres_port import Wire, needs_psql
from tests.sql.support.server import eventually

TEXT, FIRST_OWN_TYPE = 25, 16384
PULLS = [
    "SELECT * FROM tickets ORDER BY id",
    f"SELECT n, seats + 1, -seats, COALESCE(seats, 70000) FROM tickets WHERE id = '{{{FIRST_ID.upper()}}}'",
    f"SELECT n FROM tickets WHERE id IN ('{FIRST_ID}'::uuid) AND id = ANY(related)",
    """SELECT n FROM tickets WHERE attrs@>'{"color": "red"}' AND attrs ? 'box' AND attrs ?| ARRAY['tags', 'x'] AND sizes @> '{1}'""",
    "SELECT attrs->'box'->'w', attrs #>> '{tags,-1}', attrs - 'tags' || '{\"z\": 1}', raw->'a', (attrs->'size')::int FROM tickets ORDER BY n",
    "SELECT n FROM tickets WHERE attrs->'size' > '9' OR attrs->'box' = '{\"w\": 1.5}' ORDER BY n",
    "SELECT n FROM tickets ORDER BY attrs->'size', n",
    "SELECT n, jsonb_array_elements_text(attrs->'tags') FROM tickets ORDER BY 1, 2",
    "SELECT n, tag, tag.value FROM tickets, jsonb_array_elements(attrs->'tags') tag ORDER BY 1, 2",
    "SELECT n, e.* FROM tickets CROSS JOIN LATERAL jsonb_each(attrs) e ORDER BY 1, 2",
    "SELECT k, v, place FROM tickets, json_each_text(raw) WITH ORDINALITY e (k, v, place) ORDER BY n, place",
    "SELECT k, COUNT(*) FROM tickets, jsonb_object_keys(attrs) k GROUP BY k ORDER BY k",
    "SELECT json_agg(t ORDER BY n), jsonb_agg(DISTINCT rank) FROM (SELECT n, id, rank, attrs, sizes FROM tickets) t",
    "SELECT json_agg(t) FROM (SELECT n, raw FROM tickets ORDER BY n DESC LIMIT 3) t",
    "SELECT row_to_json(a), to_jsonb(b) FROM tickets a LEFT JOIN tickets b ON b.n = a.n + 3 ORDER BY a.n",
    "SELECT seats FROM tickets UNION ALL SELECT n * 70000 FROM tickets ORDER BY 1",
    "SELECT x * x FROM (SELECT 1000 AS x UNION ALL SELECT seats FROM tickets WHERE n = 2) t ORDER BY 1",
    "SELECT (SELECT attrs FROM tickets b WHERE b.n = a.n + 1), SUM(seats) OVER (ORDER BY n) FROM tickets a ORDER BY n",
    "SELECT n, (SELECT count(*) FROM jsonb_array_elements(attrs->'tags')), (SELECT max(key) FROM json_each(raw)) FROM tickets ORDER BY n",
    "SELECT n, (SELECT min(e::text) FROM jsonb_array_elements(d) e) FROM (VALUES (1, '[1.0]'::jsonb), (2, '[1]'::jsonb)) v (n, d) ORDER BY n",
    "SELECT n, (SELECT (min(b.n) * d)::text FROM tickets b WHERE d > interval '1 hour') "
    "FROM (VALUES (1, interval '1 day'), (2, interval '24 hours'), (3, interval '-1 mon 0.001 sec')) v (n, d) ORDER BY n",
    """SELECT json_agg(x ORDER BY x) FROM (SELECT '{"a":1}'::jsonb x UNION ALL SELECT '{}' UNION ALL SELECT '10' UNION ALL SELECT '9') v""",
    f"SELECT * FROM (VALUES (1, '{{\"a\":1}}', '{FIRST_ID.upper()}', '2024-01-31', '1 mon', '1.255', 't', '{{1}}'), "
    f"('2', '[]'::jsonb, '{FIRST_ID}'::uuid, date '2024-02-01', interval '1 day', 2.125, false, ARRAY[2])) v ORDER BY 1",
    """SELECT d[7], d['1'], d[-1], d[n] FROM (VALUES (1, '{"7": "x", "1": 2}'::jsonb), (0, '[4, 5]')) v (n, d) ORDER BY n""",
    "SELECT column_name::text, data_type::text FROM information_schema.columns WHERE table_name = 'tickets' AND column_name <> 'rank' ORDER BY ordinal_position"]
ORDERED = [
    "SELECT n, rank FROM tickets ORDER BY rank DESC, n",
    "SELECT n FROM tickets WHERE rank > 'low' AND rank BETWEEN 'normal' AND 'high' ORDER BY COALESCE(rank, 'low'), n LIMIT 3",
    "SELECT MIN(rank), MAX(rank), string_agg(n::text, '' ORDER BY rank, n), percentile_disc(0.5) WITHIN GROUP (ORDER BY rank) FROM tickets",
    "SELECT rank, COUNT(*) FROM tickets GROUP BY rank ORDER BY 1",
    "SELECT array_agg(DISTINCT rank)::text, array_agg(DISTINCT -seats), array_agg(DISTINCT n) FILTER (WHERE n > 9) FROM tickets",
    "SELECT n, RANK() OVER (ORDER BY rank), GREATEST(rank, 'normal'), MAX(rank) OVER (ORDER BY n) FROM tickets ORDER BY n",
    "SELECT n, 'high'::priority > 'low'::priority, rank::text::priority < 'high' FROM tickets WHERE rank = ANY('{low,high}'::priority[]) ORDER BY n",
    "SELECT rank FROM tickets UNION ALL SELECT 'normal' ORDER BY 1",
    "SELECT 'high' AS rank UNION SELECT rank FROM tickets ORDER BY 1",
    "SELECT n FROM tickets ORDER BY rank::text, n"]
VIEWS = {
    "whole": ("SELECT * FROM tickets", "SELECT * FROM whole ORDER BY rank, n"),
    "extremes": ("SELECT n % 2 AS odd, MIN(rank) AS low, MAX(rank) AS high, MAX(seats) AS seats FROM tickets GROUP BY 1", "SELECT * FROM extremes ORDER BY high, odd"),
    "first": ("SELECT n, rank FROM whole WHERE rank > 'low' ORDER BY rank, n LIMIT 2", "SELECT n, rank FROM first ORDER BY n"),
    "united": ("SELECT MAX(rank) AS high FROM (SELECT rank FROM tickets UNION ALL SELECT 'normal' FROM tickets) t", "SELECT high FROM united"),
    "colors": ("SELECT attrs->'color' AS color, jsonb_agg(id ORDER BY n) AS ids, json_object_agg(n, seats ORDER BY n) AS seats FROM tickets "
               "WHERE attrs ? 'color' GROUP BY 1", "SELECT * FROM colors ORDER BY color"),
    "tags": ("SELECT tag, COUNT(*) AS n FROM tickets, jsonb_array_elements_text(attrs->'tags') tag GROUP BY tag", "SELECT * FROM tags ORDER BY n, tag"),
    "tagged": ("SELECT n FROM tickets WHERE EXISTS (SELECT 1 FROM jsonb_array_elements(attrs->'tags') e WHERE e #>> '{}' = 'a')", "SELECT n FROM tagged ORDER BY n"),
    "sizes": ("SELECT MAX(n) AS n, size FROM (SELECT n, attrs['size'] AS size FROM tickets UNION ALL SELECT n + 9, '9.0' FROM tickets) t GROUP BY size",
              "SELECT n FROM sizes ORDER BY size"),
    "members": ("SELECT key, COUNT(value) AS n FROM tickets, jsonb_each(attrs) GROUP BY key", "SELECT * FROM members ORDER BY key")}

HOSTS = r"""CREATE EXTENSION citext; CREATE TYPE "RunStatus" AS ENUM ('new', 'done'); CREATE TYPE reply AS ENUM ('no,thanks', 'yes', '', 'no');
CREATE TABLE hosts (id int PRIMARY KEY, mail citext, ip inet, net cidr, words tsvector, span numrange, price money, status "RunStatus", token uuid,
                    doc jsonb, wait interval, waits interval[], tokens uuid[]);
INSERT INTO hosts VALUES
  (1, 'Ann@x', '10.0.0.9', '10.0.0.9', $$'it''s':1A,2 'a\\b c' fat$$, '[1,5]', 1.25, 'done', md5('1')::uuid, '{"a": 1.0}', '1 mon -1 day 0.000001 s',
   '{36 hours,NULL}', ARRAY[md5('1')::uuid]),
  (2, 'ann@X', '9.0.0.1/8', '9.0.0.0/8', '', 'empty', 2, 'new', md5('2')::uuid, 'null', '0', '{}', '{}'),
  (3, 'Bo', '::1', '::/0', NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL);
ALTER TABLE hosts ADD reply reply, ADD codes char(3)[] DEFAULT '{a}'; UPDATE hosts SET reply = ('{"",yes,"no,thanks"}'::reply[])[id]"""
OF_HOSTS = [
    "SELECT id FROM hosts WHERE mail = 'ANN@X' AND mail LIKE 'a%' AND mail::text <> 'ann@X'",
    "SELECT id, COUNT(*) OVER (PARTITION BY mail), LOWER(mail) FROM hosts ORDER BY mail, id",
    "SELECT ip, ip::text AS long, ip || '', net, words FROM hosts WHERE ip <> '::0:1/128' ORDER BY ip",
    "SELECT a.id FROM hosts a JOIN hosts b ON a.ip = b.net WHERE b.net = '10.0.0.9'",
    "SELECT (SELECT words FROM hosts b WHERE b.mail = a.mail AND b.id > a.id) FROM hosts a ORDER BY id",
    "SELECT words, COUNT(*) FROM hosts GROUP BY id ORDER BY id",
    "SELECT id, '{9.0.0.1/32}'::inet[] AS list FROM hosts WHERE ARRAY[ip] < '{10.0.0.1}'::inet[]",
    "SELECT SUM(price)::numeric / 2 > 1 FROM hosts",
    """SELECT id, COALESCE(tokens, '{}'::uuid[]) FROM hosts WHERE status > 'new'::"RunStatus" OR status = ANY('{new}'::text[]::"RunStatus"[]) ORDER BY id""",
    "SELECT waits, waits[1] AS one, (SELECT COUNT(*) FROM hosts b WHERE b.waits < a.waits) FROM hosts a ORDER BY waits",
    "SELECT ARRAY[mail] @> '{ANN@x}', ARRAY[mail] && '{bO}', array_position(ARRAY[mail], 'bo'), array_remove(ARRAY[mail, NULL], 'ANN@X')::text, "
    """waits @> '{"1 day 12:00"}', array_position(waits, '1 day 12:00'), ARRAY[doc] <@ ARRAY['{"a": 1}'::jsonb] FROM hosts ORDER BY id""",
    "SELECT cardinality(array_agg(DISTINCT mail)), lower(mode() WITHIN GROUP (ORDER BY mail DESC)), 'É'::citext = 'é' FROM hosts",
    "SELECT mode() WITHIN GROUP (ORDER BY id / 3), lower(mode() WITHIN GROUP (ORDER BY mail)) FROM hosts",
    "SELECT SUM(DISTINCT d) = '25 hours', mode() WITHIN GROUP (ORDER BY d) = '1 day' FROM (VALUES (interval '1 day'), ('24 hours'), ('1 hour')) v (d)",
    "SELECT id, mail LIKE upper(mail), CASE WHEN id = 1 THEN ARRAY[id] ELSE '{2}'::int[] END FROM hosts",
    "WITH RECURSIVE r (x) AS (SELECT mail FROM hosts UNION SELECT upper(x)::citext FROM r) SELECT COUNT(*) FROM r",
    "SELECT id FROM hosts ORDER BY reply, id",
    "SELECT codes::text, 'a ' = ANY(codes), codes = '{\"a  \"}' FROM hosts ORDER BY id"]
REFUSED = {"words > 'a'": "cast it to TEXT", "span = '[1,5.0]'": "cast it to TEXT", "span @> '3'": "cast it to TEXT", "(price + price) / 3 > 1": "Cast it to NUMERIC",
           "mail ~ 'ann'": "ignores case", "token = status": "UUID and RunStatus have no common type", "ip = 'a'": "to INET",
           "reply < 'no'": "beside a comma", "mail IN ('BO', ip::text)": "one by one", "'b a'::tsvector IS NULL": "TSVECTOR"}
KEPT = "SELECT id, mail, ip, net, words, status, token, doc, wait, waits, tokens FROM {}"


class ComparedTest(CapturedTypesTest):
    def expected(self, query):
        """The types and the rows. An enum is sent as text."""
        rows = self.theirs.query(query)
        return [TEXT if it >= FIRST_OWN_TYPE else it for it in self.theirs.types], rows

    def answer(self, query):
        rows = self.ours.exchange(b"Q", query + "\0")
        return self.ours.error or (self.ours.types, rows)

    def await_equal(self, queries):
        for query in queries:
            expected = self.expected(query)
            try:
                eventually("an equal answer", lambda query=query, expected=expected: self.answer(query) == expected)
            except AssertionError:
                self.assertEqual(self.answer(query), expected, query)


@needs_psql
class CapturedTypes(ComparedTest):
    def test_answers_equal_those_of_the_database_also_after_a_new_label_or_order(self):
        self.capture_tickets()
        self.ours, self.theirs = Client(self, self.port), Client(self, self.database.port, user=USER, password=PASSWORD)
        for query in (*PULLS, *ORDERED):
            with self.subTest(query):
                self.assertEqual(self.answer(query), self.expected(query))
        wire = Wire(self, self.port)
        self.assertEqual(wire.run("SELECT (attrs - $1) -> $2 FROM tickets WHERE attrs @> $3 AND id = $4", "tags", "color", '{"box":{}}', FIRST_ID), ['"red"'])
        optional = "SELECT n FROM tickets WHERE ($1 = '' OR id = $1::uuid) AND ($2 = '' OR rank = $2::priority) AND related && $3"
        for values in ("", "high"), (FIRST_ID.upper(), ""):
            self.assertEqual(wire.run(optional, *values, f"{{{FIRST_ID}}}"), ["1"])
        self.assertIn("need parentheses", self.answer("SELECT attrs || attrs ->> 'color' FROM tickets"))
        self.assertIn("to UUID", self.answer("SELECT n FROM tickets WHERE id = 'a0'"))
        self.assertEqual(self.rows("SELECT n FROM tickets ORDER BY rank LIMIT 2;"), [[2], [3]])
        self.assertEqual(self.rows("SELECT n FROM tickets ORDER BY attrs->'size' LIMIT 1;"), [[4]])
        self.ksql("CREATE TABLE above AS SELECT id, n FROM tickets WHERE rank > 'low';")
        expected = self.database.run("SELECT COUNT(*) FROM tickets WHERE rank > 'low'")
        eventually("the rows", lambda: self.ours.query("SELECT COUNT(*) FROM above") == [[expected]] and not self.ours.notices)
        for name, (select, _) in VIEWS.items():
            self.database.run(f"CREATE VIEW {name} AS {select}")
            self.ours.query(f"CREATE MATERIALIZED VIEW {name} AS {select}")
        reads = [read for _, read in VIEWS.values()]
        self.await_equal(reads)
        self.database.run("""UPDATE tickets SET rank = 'low', attrs = attrs || '{"color": "blue"}' WHERE n = 1""")
        self.await_equal(reads)
        self.database.run("ALTER TYPE priority ADD VALUE 'urgent' BEFORE 'normal'")
        self.database.run("UPDATE tickets SET rank = 'urgent' WHERE n = 5")
        self.await_equal([*ORDERED, *reads])
        self.database.run("DROP VIEW " + ", ".join(VIEWS) + "; ALTER TYPE priority RENAME TO former;"
                          "CREATE TYPE priority AS ENUM ('low', 'normal', 'so, so', 'high', 'urgent');"
                          "ALTER TABLE tickets ALTER rank TYPE priority USING rank::text::priority;"
                          + "".join(f"CREATE VIEW {name} AS {select};" for name, (select, _) in VIEWS.items()))
        self.database.run("UPDATE tickets SET seats = seats + 1 WHERE n = 2")
        self.await_equal([*ORDERED, *reads])
        eventually("no warning", lambda: all(self.answer(it) and not self.ours.notices for it in (*ORDERED, *reads)))
        self.server.stop()
        self.start(self.settings)
        self.ours = Client(self, self.port)
        self.await_equal([*ORDERED, *reads])


@needs_psql
class OtherTypes(ComparedTest):
    def binary_copy(self, client, query):
        client.socket.sendall(b"Q" + struct.pack(">i", len(text := f"COPY ({query}) TO STDOUT (FORMAT binary)\0".encode()) + 4) + text)
        data = b""
        while (head := client.input.read(5))[:1] != b"Z":
            data += client.input.read(int.from_bytes(head[1:]) - 4) * (head[:1] in b"dE")
        client.input.read(1)
        return data

    def test_values_are_compared_as_in_the_database_or_not_at_all_and_topics_keep_them(self):
        self.capture_table("hosts", HOSTS, 3)
        self.ours, self.theirs = Client(self, self.port), Client(self, self.database.port, user=USER, password=PASSWORD)
        for query in OF_HOSTS:
            with self.subTest(query):
                self.assertEqual(self.answer(query), self.expected(query))
                # The connector may still be catching up.
                eventually("no warning", lambda query=query: self.answer(query) and not self.ours.notices)
        for condition, error in REFUSED.items():
            with self.subTest(condition):
                self.assertIn(error, self.answer(f"SELECT id FROM hosts WHERE {condition}"))
        binary = "SELECT ip, net, words, waits FROM hosts ORDER BY id"
        self.assertEqual(self.binary_copy(self.ours, binary), self.binary_copy(self.theirs, binary))
        self.ksql("CREATE TABLE mails AS SELECT mail, COUNT(*) AS n FROM hosts GROUP BY mail;")
        self.assert_rows("SELECT n FROM mails WHERE mail = 'ANN@X';", [[2]])
        spellings = "SELECT cardinality(array_agg(DISTINCT mail)) AS n, length(string_agg(DISTINCT mail::text, '')) AS exact FROM hosts"
        self.database.run(f"CREATE VIEW spellings AS {spellings}")
        self.ours.query(f"CREATE MATERIALIZED VIEW spellings AS {spellings}")
        reads = ["SELECT * FROM spellings"]
        for name in "JSON", "AVRO", "PROTOBUF":
            # The second view reads the topic of the first.
            for view, select in {f"{name}_1": KEPT.format("hosts"), f"{name}_2": KEPT.format(f"{name}_1") + " WHERE status IS DISTINCT FROM 'new'::\"RunStatus\""}.items():
                self.database.run(f"CREATE VIEW {view} AS {select}")
                self.ours.query(f"CREATE MATERIALIZED VIEW {view} WITH (value_format='{name}') AS {select}")
                reads.append(KEPT.format(view) + " ORDER BY ip")
        self.await_equal(reads)
        self.database.run("""ALTER TYPE "RunStatus" RENAME VALUE 'new' TO 'fresh'; UPDATE hosts SET id = id""")
        eventually("the refusal", lambda: "the label 'new' of JSON_1.STATUS, which the database has renamed" in self.answer("SELECT status FROM json_2"))
        self.ours.query(f"CREATE OR REPLACE MATERIALIZED VIEW json_2 AS {KEPT.format('json_1')} WHERE status IS DISTINCT FROM 'fresh'")
        self.await_equal(reads[:3])
        for id_ in 1, 2:
            self.database.run(f"DELETE FROM hosts WHERE id = {id_}")
            self.await_equal(reads[:1])


if __name__ == "__main__":
    unittest.main()
