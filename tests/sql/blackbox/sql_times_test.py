"""Intervals, microseconds and time zones give the answers of PostgreSQL, in zones with summer time."""

import random
import re
import unittest

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.databases.postgres import PROGRAMS, Postgres, literal
from tests.sql.support.converters import avro_converters
from tests.sql.support.postgres_client import ZONES, Client
from tests.sql.support.postgres_port import PostgresTest, Wire
from tests.sql.support.server import eventually
from tests.sql.support.topics import TopicsTest

BERLIN = ZONES[1]
DAYS = "DATE '2024-10-25', DATE '2024-10-29'"
QUERIES = [
    "SELECT ('2024-10-26'::timestamptz + i * interval '1 day')::date FROM generate_series(0, 2) i",
    "SELECT '2024-04-02'::timestamptz - i * interval '1 day', '2024-01-31'::timestamptz + i * interval '1 month' FROM generate_series(0, 3) i",
    "SELECT date_bin('15 minutes', timestamptz '2024-10-27 02:44+01', timestamptz '2001-01-01'), date_bin('36 hours', DATE '2024-10-27', TIMESTAMP '2024-01-01')",
    "SELECT date_bin('1 minute', t - interval '1 microsecond', t), make_time(1, 2, 3.000004), to_timestamp('2024 000123', 'YYYY US') "
    "FROM (SELECT timestamp '2024-01-01 00:00:00.000002' AS t) s",
    "SELECT '2024-01-01 23:59:59.9999999'::timestamp, '2024-01-01 00:00:00.123456789'::timestamptz, timestamp '2024-01-01' < '2024-01-01 00:00:00.0000009'",
    "SELECT time '23:59:59.9999999', time '12:00' + interval '12 hours', time '23:00' + interval '2 hours', time '01:00' - interval '1 hour'",
    "SELECT t::timestamp(3), t::timestamp(4), t::timestamptz(5), to_timestamp(1700000000.1234565) "
    "FROM (VALUES (timestamp '1969-12-31 23:59:59.9995'), ('2024-01-01 00:00:00.000055')) v (t)",
    f"SELECT generate_series({DAYS}, interval '1 day')::date",
    f"SELECT generate_series({DAYS}, '24 hours')",
    f"SELECT g FROM generate_series({DAYS}, make_interval(days => 1, hours => 12)) g",
    f"SELECT g, t.day FROM generate_series({DAYS}, interval '1 day') g LEFT JOIN (SELECT DATE '2024-10-28' AS day) t ON t.day = g",
    "SELECT DATE '2024-09-08'::timestamptz, TIMESTAMP '2024-09-08 10:00'::date, INTERVAL '36 hours'::text, '90'::interval",
    "SELECT make_interval(days => days), make_interval(1, 2, secs => 0.5, mins := days), make_interval() FROM (SELECT 3 AS days) t",
    "SELECT to_char(interval '1 year 2 mons 3 days 104:05:06.7', 'YYYY MM DD HH24:MI:SS.MS HH12 FMMI SSSS')",
    "SELECT EXTRACT(year FROM age(DATE '2024-02-28', DATE '2000-02-29')), age(CURRENT_DATE - 3), age(TIMESTAMP '2024-01-31', '2024-03-01 12:00')",
    "SELECT '{1 day,24 hours}'::interval[], interval '1 mon' = ANY('{30 days}'), interval '24 hours' IN ('1 day', '2 days')",
    "SELECT COUNT(*), COUNT(DISTINCT x) FROM (SELECT interval '1 day' AS x UNION ALL SELECT interval '24 hours' UNION ALL SELECT NULL) t",
    "SELECT COUNT(*) FROM (SELECT interval '1 day' AS x UNION SELECT interval '24 hours' UNION SELECT interval '1 mon') t",
    "SELECT x FROM (SELECT interval '1 day' AS x UNION ALL SELECT interval '36 hours' UNION ALL SELECT NULL) t",
    "SELECT a.x, b.x FROM (SELECT interval '1 day' AS x) a JOIN (SELECT interval '24 hours' AS x) b ON a.x = b.x",
    "SELECT x, rank() OVER (ORDER BY x), to_jsonb(x) FROM (SELECT interval '1 day' AS x UNION ALL SELECT interval '24 hours' UNION ALL SELECT interval '1 mon') t",
    "SELECT lag(i * interval '20 hours', 1, interval '1 day') OVER (ORDER BY i), SUM(i * interval '20 hours') OVER (ORDER BY i) FROM generate_series(1, 3) i"]
TABLES = """CREATE TABLE readings (device int, at timestamptz, n int, took interval, day date, PRIMARY KEY (device, at));
    CREATE TABLE notes (device int, at timestamptz, note text, PRIMARY KEY (device, at)); CREATE TABLE shifts (began timestamp PRIMARY KEY, n int)"""
LENGTHS = ["1 day", "24 hours", "36 hours", "1 mon", "30 days", "-1 day 2 hours", "1 year -3 days 00:00:00.25", "90 minutes", "0"]
MOMENT = "'2024-10-26 12:00:00.000002+00'"
# In these forms, A is a captured key, I an instant, V an interval, N a number and B a condition.
FORMS = {
    "I": ["(I + V)", "(I - V)", "date_trunc('second', A)", "COALESCE(I, I)"],
    "V": ["(V + V)", "(V - V)", "(V * 2)", "(-V)", "(n * INTERVAL '1 day')", "make_interval(hours => n * 9)", "(I - I)", "age(I, I)", "justify_interval(V)",
          "COALESCE(V, '25 hours')", "CASE WHEN B THEN V ELSE V END", "NULLIF(V, '1 day')", "date_trunc('day', V)"],
    "N": ["EXTRACT(day FROM V)", "EXTRACT(hour FROM V)", "EXTRACT(month FROM V)", "EXTRACT(epoch FROM V)", "EXTRACT(hour FROM A)"],
    "B": ["(V < V)", "(V = V)", "(V >= '1 day')", "(I < I)", f"(A > {MOMENT})", f"(A <= {MOMENT}::timestamptz)", f"(A IN ({MOMENT}, '2024-03-30'))", "(A::date = day)"]}
LEAVES = {"I": ["at", "date_trunc('second', at)"], "V": ["took", "took", "INTERVAL '1 day'", "INTERVAL '1 mon 2 hours'"], "A": ["at"], "N": ["n"], "B": ["(n > 0)"]}
SHAPES = ["SELECT device, at, I AS x FROM readings WHERE B", "SELECT device, at, V AS x, V / 7 AS y FROM readings", "SELECT at, n, N AS x, B AS y FROM readings",
          "SELECT device, SUM(V) AS x, AVG(V) AS y, COUNT(DISTINCT V) AS z, MAX(at) AS latest FROM readings WHERE B GROUP BY device",
          "SELECT justify_interval(g) AS g, c FROM (SELECT V AS g, COUNT(*) AS c FROM readings GROUP BY 1) t", "SELECT at, at::text AS x, to_char(V, 'DD HH24:MI') AS y FROM readings"]
KEY_QUERIES = [
    "SELECT * FROM shifts", "SELECT at, COUNT(*) AS n FROM readings GROUP BY at",
    f"SELECT device, at, n FROM readings WHERE device = 1 AND at = {MOMENT}", "SELECT n FROM shifts WHERE began = TIMESTAMP '2024-03-31 02:30:00.000001'",
    "SELECT r.device, r.at, note FROM readings r JOIN notes o ON r.device = o.device AND r.at = o.at",
    "SELECT device, at FROM readings WHERE at = (SELECT MAX(at) FROM readings)", "SELECT at FROM readings UNION SELECT at FROM notes",
    "SELECT device, at, lag(at) OVER (PARTITION BY device ORDER BY at) AS before FROM readings",
    "SELECT at FROM readings UNION SELECT date_trunc('day', at AT TIME ZONE 'UTC') AT TIME ZONE 'UTC' FROM notes",
    f"SELECT device, at, LEAST(at, date_trunc('second', at) + '1 day') AS x FROM readings WHERE at BETWEEN {MOMENT} AND date_trunc('second', at) + '1 day'",
    "SELECT device, at, jsonb_build_object('at', at, 'took', took) AS x FROM readings",
    "SELECT device, array_agg(n ORDER BY at) AS x FROM readings GROUP BY device", "SELECT COUNT(*) AS n FROM readings WHERE at < now() - INTERVAL '1 day'"]


def expand(chance: random.Random, form: str, depth: int) -> str:
    def term(found: re.Match[str]) -> str:
        forms = FORMS if depth > 0 and found[0] in FORMS and chance.random() < 0.8 else LEAVES
        return expand(chance, chance.choice(forms[found[0]]), depth - 1)

    return re.sub(r"\b[AIVNB]\b", term, form)


def insert_rows(chance: random.Random, device: int) -> str:
    """Several keys lie in one millisecond, a day before the clocks change."""
    keys = [f"{day} 12:00:00.{fraction}+00" for day in ("2024-03-30", "2024-10-26", "2024-11-02") for fraction in ("0", "000001", "000002", "0015")]
    rows = [f"({device}, '{key}', {chance.randint(-2, 3)}, {chance.choice([*map(literal, LENGTHS), 'NULL'])}, '{key[:10]}')" for key in keys]
    return f"INSERT INTO readings VALUES {', '.join(rows)};"


def in_any_order(rows: list[list[str | None]]) -> list[str]:
    """A numeric may have other zeros at its end."""
    return sorted("|".join(re.sub(r"^(-?\d+)\.0+$|^(-?\d+\.\d*?)0+$", r"\1\2", it or "") for it in row) for row in rows)


class Sessions(PostgresTest):
    def test_a_zone_is_applied_or_the_session_warns(self) -> None:
        self.start()
        for zone, shown in (("JST-9", "09:00:00+09"), ("EST5", "19:00:00-05"), ("IST-5:30", "05:30:00+05:30"), ("japan", "09:00:00+09")):
            client = Client(self, self.port, zone)
            self.assertEqual((client.notices, client.query("SELECT to_timestamp(0)")[0][0][11:]), ([], shown), zone)
        client = Client(self, self.port, "Europe/Berln")
        self.assertIn("'Europe/Berln' is unknown, so this session uses UTC", client.notices[0])

    def test_parameters_keep_their_parts(self) -> None:
        self.start()
        wire = Wire(self, self.port)
        self.assertEqual(wire.run("SELECT $1::interval * 2", "1 mon 1 day 13:00:00.000001"), ["2 mons 2 days 26:00:00.000002"])
        self.assertEqual(wire.run("SELECT make_interval(years => $1, hours => $2)", "1", "36"), ["1 year 36:00:00"])

    def test_what_has_no_answer_is_refused(self) -> None:
        self.start()
        client = Client(self, self.port)
        for expression, error in (("make_interval(dais => 1)", "takes each of"), ("make_interval(1, years => 1)", "at most once"),
                                  ("make_interval(days => 1, 2)", "needs a name"), ("to_char(interval '1 day', 'Month')", "does not apply to an interval"),
                                  ("date_bin('1 month', now(), now())", "no fixed length"), ("interval '1 day' * 1e10", "out of range"),
                                  ("now() + 'soon'", "Cannot convert 'soon'"), ("interval '1 day' / 0", "Division by zero")):
            self.assertIn(error, str(client.evaluate([expression])[0].text), expression)

    def test_a_view_has_the_zone_of_its_session_and_the_columns_of_its_select(self) -> None:
        self.start()
        berlin, utc = Client(self, self.port, BERLIN), Client(self, self.port)
        berlin.query("CREATE TABLE visits (id INT PRIMARY KEY, seen TIMESTAMPTZ) WITH (kafka_topic='visits', format='JSON', partitions=1)")
        berlin.query("INSERT INTO visits VALUES (1, '2024-06-30 23:30:00+00')")
        for name, select in {"days": "COUNT(*), seen::date AS day FROM visits GROUP BY 2", "hours": "EXTRACT(hour FROM seen)::int AS hour FROM visits",
                             "stored": "* FROM visits"}.items():
            berlin.query(f"CREATE MATERIALIZED VIEW {name} AS SELECT {select}")
            self.assertNotIn("WARNING", str(berlin.notices))
        eventually("the day", lambda: utc.query("SELECT * FROM days") == [["1", "2024-07-01"]])
        self.assertEqual(utc.query("SELECT count FROM days"), [["1"]])
        eventually("the hour", lambda: utc.query("SELECT * FROM hours") == [["1"]])
        frame = "SELECT COUNT(*) OVER (ORDER BY seen RANGE BETWEEN INTERVAL '1 day' PRECEDING AND CURRENT ROW) FROM stored"
        self.assertEqual(utc.query(frame), [["1"]])
        berlin.exchange(b"Q", frame + "\0")
        self.assertIn("Days have no fixed length", berlin.error)

    def test_a_cursor_computes_in_the_zone_of_its_declaration(self) -> None:
        self.start()
        client = Client(self, self.port)
        client.query("BEGIN; SET LOCAL TIME ZONE 'Asia/Tokyo'; DECLARE c CURSOR WITH HOLD FOR SELECT (timestamptz '2024-01-01 20:00+00')::date; COMMIT")
        self.assertEqual(client.query("FETCH c"), [["2024-01-02"]])

    def test_apply_finds_no_change_in_a_stream_with_an_instant(self) -> None:
        self.start()
        text = ("CREATE STREAM s (id INT, seen TIMESTAMPTZ) WITH (KAFKA_TOPIC='applied', VALUE_FORMAT='JSON', PARTITIONS=1);"
                "ALTER STREAM s ADD COLUMN paid TIMESTAMPTZ;")
        outputs = [self.platform.tool("apply", "-", "--sql", self.sql.url, input=f"sql: |\n  {text}\n") for _ in range(2)]
        self.assertEqual(["No changes" in it for it in outputs], [False, True])


@unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
class Answers(PostgresTest, TopicsTest):
    def setUp(self) -> None:
        super().setUp()
        self.database = self.enterContext(Postgres())

    def expected(self, query: str, zone: str) -> list[str]:
        return in_any_order([list(line.split("|")) for line in self.database.run(f"SET TIME ZONE '{zone}'; SELECT '', * FROM ({query}) q").splitlines()])

    def found(self, client: Client, query: str) -> list[str]:
        return in_any_order([["", *row] for row in client.query(query)])

    def test_series_bins_and_intervals(self) -> None:
        self.start()
        for zone in ZONES:
            client = Client(self, self.port, zone)
            for query in QUERIES:
                with self.subTest(query=query, zone=zone):
                    self.assertEqual(self.found(client, query), self.expected(query, zone))

    def capture(self) -> None:
        registry, worker = self.platform.start("registry"), self.platform.start("connect", cluster_settings("times"))
        for service in (registry, worker):
            self.addCleanup(service.stop)
        config = self.database.source("plant", "public.*") | {"highwater.copy": "true", "interval.handling.mode": "string"} | avro_converters(registry.url)
        self.assertEqual(worker.put("/connectors/plant/config", config).status, 201)
        self.start({"ksql.schema.registry.url": registry.url})
        eventually("the topic of the empty table", lambda: "plant.public.notes" in self.topics())
        for name in ("readings", "shifts"):
            self.platform.tool("console-consumer", "--topic", f"plant.public.{name}", "--from-beginning", "--max-messages", "1",
                               "--formatter-property", "print.value=false")
        for name in ("readings", "notes", "shifts"):
            declaration = f"TABLE {name}_events WITH (kafka_topic='plant.public.{name}', format='AVRO', envelope='DEBEZIUM');"
            self.ksql(f"CREATE {declaration} CREATE MATERIALIZED VIEW {name} AS SELECT * FROM {name}_events; CREATE OR REPLACE {declaration}")

    def test_captured_keys_and_intervals_in_pull_queries_and_views(self) -> None:
        chance = random.Random(1)
        self.database.run(f"""{TABLES}; {insert_rows(chance, 1)} {insert_rows(chance, 2)}
            INSERT INTO shifts VALUES ('2024-03-31 02:30:00.000001', 1), ('2024-03-31 02:30:00.000002', 2), ('1969-12-31 23:59:59.9995', 3)""")
        self.capture()
        queries = [expand(chance, shape, 2) for _ in range(25) for shape in SHAPES]
        views, client = [*KEY_QUERIES, *queries[:len(SHAPES)]], Client(self, self.port)
        reads = {f"SELECT * FROM {name}": f"SELECT * FROM {name}" for name in ("shifts", "notes", "readings")}
        for number, query in enumerate(views):
            client.query(f"CREATE MATERIALIZED VIEW v{number} AS " + re.sub(r"\b(readings|notes|shifts)\b", r"\1_events", query))
            names = self.database.run(f"CREATE VIEW v{number} AS {query}; SELECT string_agg(quote_ident(attname), ', ' ORDER BY attnum) "
                                      f"FROM pg_attribute WHERE attrelid = 'v{number}'::regclass")
            reads[f"SELECT {names} FROM v{number}"] = query
        self.database.run(f"""{insert_rows(chance, 3)} DELETE FROM readings WHERE device = 2 AND at = {MOMENT};
            UPDATE readings SET took = took * 2, at = at + '3 microseconds' WHERE device = 2 AND n > 1;
            INSERT INTO notes SELECT device, at, 'note ' || n FROM readings WHERE n > 0""")
        for read, query in reads.items():
            expected = self.expected(query, "UTC")
            eventually(f"{query} = {expected}", lambda read=read, expected=expected: self.found(client, read) == expected and not client.notices)
        for number, zone in enumerate(ZONES[1:]):
            client = Client(self, self.port, zone)
            for query in (*KEY_QUERIES, *queries[number::2]):
                with self.subTest(query=query, zone=zone):
                    self.assertEqual((self.found(client, query), client.notices), (self.expected(query, zone), []))
        self.assertEqual(Wire(self, self.port).run("SELECT at FROM readings WHERE device = 1 AND at = $1", MOMENT[1:-1]), [MOMENT[1:-1]])
        # The HTTP API has a time and an interval as text.
        self.assert_rows("SELECT began, n FROM shifts WHERE began = '2024-03-31T02:30:00.000002';", [["2024-03-31T02:30:00.000002", 2]])
        self.ksql("CREATE MATERIALIZED VIEW lengths AS SELECT n, n * INTERVAL '1 day' + INTERVAL '25 hours' AS x FROM shifts_events WHERE n = 1 GROUP BY n;")
        self.assert_rows("SELECT * FROM lengths;", [[1, "1 day 25:00:00"]])


if __name__ == "__main__":
    unittest.main()
