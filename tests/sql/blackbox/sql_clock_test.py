"""Views that read the current time have the answers of PostgreSQL as that time passes."""

import datetime
import json
import random
import re
import tempfile
import time
import unittest
from typing import Any

from tests.harness.cases.node_case import run
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.sql.support.answers import AnswersTest
from tests.sql.support.postgres_client import Client
from tests.sql.support.results import ResultsTest
from tests.sql.support.server import eventually

HOUR = 3_600_000
# In these forms, C is a time that follows the clock, X one of the row, V an interval, B a condition and S any value with steps.
FORMS = {
    "C": ["(C - V)", "(C + V)", "(C - V)", "date_trunc('U', C)", "(C AT TIME ZONE 'America/New_York')", "C::timestamp", "C::timestamptz", "GREATEST(C, X)"],
    "B": ["C O X", "X O C", "X O C", "C::date O day", "C BETWEEN X AND X + V", "X BETWEEN C AND now()", "now() - at O V", "at - C O V", "age(now(), at) O V",
          "COALESCE(NULLIF(at, at), now()) - at O V", "extract(epoch FROM C - at) / 3600 O n", "current_date - day O n", "LOCALTIME O '02:30'",
          "extract(dow FROM C) IN (0, 6)", "NOT (B)", "(B OR B)", "date_trunc('month', at) = date_trunc('month', C)", "C::date IN (day, day + 2)"],
    "S": [*["B"] * 6, *["C O X"] * 8, "CASE WHEN B THEN n WHEN B THEN 0 END", "current_date - day", "date_trunc('U', C)", "C::date", "to_char(C, 'YYYY-MM-DD HH24')",
          "extract(hour FROM C)", "extract(week FROM C)", "extract(day FROM now() - at)", "extract(month FROM age(at))", "age(day)",
          "floor(extract(epoch FROM now() - at) / 7200)", "date_bin('90 minutes', now(), at)", "extract(day FROM age(now(), at))"]}
LEAVES = {"C": ["now()", "now()", "CURRENT_TIMESTAMP", "LOCALTIMESTAMP"], "X": ["at", "at", "(at AT TIME ZONE 'UTC')"], "O": ["<", "<=", ">", ">=", "=", "<>"],
          "U": ["hour", "day", "day", "week", "month"], "B": ["at < now()"],
          "V": ["interval '1 day'", "interval '1 month'", "interval '90 minutes'", "interval '24 hours'", "n * interval '1 day'", "interval '1 mon 1 hour'"]}
TASKS = "TABLE tasks (id INT PRIMARY KEY, owner INT, n INT, at TIMESTAMPTZ, day DATE)"
VIEWS = [
    "SELECT id FROM tasks WHERE at >= date_trunc('day', now())",
    "SELECT owner, COUNT(*) FILTER (WHERE at < now() - interval '1 day') AS old, SUM(n) FILTER (WHERE at > now()) AS ahead FROM tasks GROUP BY owner",
    "SELECT id, current_date - day AS overdue, CASE WHEN at < now() THEN 'past' WHEN at >= now() THEN 'ahead' END AS state FROM tasks",
    "SELECT at > now() AS ahead, current_date AS today, COUNT(*) AS c FROM tasks GROUP BY 1",
    "SELECT owner, current_date - MAX(day) AS idle FROM tasks GROUP BY owner HAVING MAX(at) < now() OR now() - MIN(at) > interval '1 month'",
    "SELECT t.id, p.id AS who FROM tasks t JOIN people p ON p.id = t.owner AND now() BETWEEN p.since AND t.at",
    "SELECT t.id, p.id AS who FROM tasks t FULL JOIN people p ON p.id = t.owner AND (t.at > now() OR p.since > now() - interval '1 month')",
    "SELECT d::date AS day, COUNT(t.id) AS c FROM generate_series(current_date - 3, current_date, interval '1 day') d "
    "LEFT JOIN tasks t ON t.day = d::date GROUP BY 1",
    "SELECT id, (SELECT current_date - MAX(day) FROM tasks WHERE owner = p.id AND NOT at > now()) AS idle FROM people p",
    "SELECT id, rank() OVER (PARTITION BY at < now() ORDER BY id) AS place, lag(at) OVER (ORDER BY id) < now() AS earlier FROM tasks",
    "SELECT DISTINCT owner, at < now() AS past FROM tasks WHERE current_date - n NOT IN (SELECT since::date FROM people)",
    "SELECT id, SUM(100 / (current_date - day)) FILTER (WHERE day <> current_date) AS share FROM tasks GROUP BY id"]


def expand(chance: random.Random, form: str, depth: int) -> str:
    def term(found: re.Match[str]) -> str:
        forms = FORMS if found[0] in FORMS and (found[0] not in LEAVES or (depth > 0 and chance.random() < 0.7)) else LEAVES
        return expand(chance, chance.choice(forms[found[0]]), depth - 1)

    return re.sub(r"\b[BCOSUVX]\b", term, form)


def iso(milliseconds: int) -> str:
    return (datetime.datetime.fromtimestamp(0, datetime.UTC) + datetime.timedelta(milliseconds=milliseconds)).isoformat(timespec="milliseconds")[:-6] + "Z"


def simulated_case(chance: random.Random, database: Postgres) -> dict[str, Any]:
    """One value of one row, a millisecond around each half hour of days in which months end and clocks change."""
    zone, day = chance.choice([("Europe/Berlin", "2026-03-28"), ("Europe/Berlin", "2026-10-24"), ("America/New_York", "2026-10-30"),
                               ("America/Santiago", "2026-09-04"), ("Australia/Lord_Howe", "2026-04-03"), ("UTC", "2026-03-28"), ("UTC", "2026-01-28")])
    start = int(datetime.datetime.fromisoformat(day + "T00:00Z").timestamp()) * 1000
    at = start + chance.choice([0, 0, -24, 24, -28 * 24, -31 * 24, 30 * 24]) * HOUR + chance.randrange(4) * 24 * HOUR + chance.randrange(-8, 16) * HOUR // 2
    row = {"N": chance.randint(-1, 3), "AT": at, "DAY": at // (24 * HOUR)}
    times = [start - 2000 * HOUR, *(start + step * HOUR // 2 + side for step in range(240) for side in (-1, 1)), start + 2000 * HOUR]
    value = f"({expand(chance, 'S', 3)})::text"
    with_time = value
    for clock, replacement in (("now()", "t"), ("CURRENT_TIMESTAMP", "t"), ("LOCALTIMESTAMP", "t::timestamp"), ("LOCALTIME", "t::time"),
                               ("current_date", "t::date"), ("age(at)", "age(t::date, at)"), ("age(day)", "age(t::date, day)")):
        with_time = with_time.replace(clock, replacement)
    answers = json.loads(database.run(
        f"SET TIME ZONE '{zone}'; SELECT json_agg({with_time} ORDER BY t) FROM unnest('{{{','.join(map(iso, times))}}}'::timestamptz[]) t, "
        f"(SELECT {row['N']} AS n, '{iso(at)}'::timestamptz AS at, '{iso(at)}'::date AS day) r"))
    clocks: list[dict[str, Any]] = [{"clock": iso(it)} for it in times]
    return {"name": f"{value} in {zone} from {day} for {row['N']}, {iso(at)}", "properties": {"ksql.highwater.time.zone": zone},
            "statements": [f"CREATE {TASKS} WITH (kafka_topic='tasks', format='JSON'); CREATE TABLE o AS SELECT id, x FROM (SELECT id, {value} AS x FROM tasks);"],
            "inputs": [clocks[0], {"topic": "tasks", "key": 1, "value": row}, *clocks[1:]],
            "outputs": [{"topic": "O", "key": 1, "value": {"X": it}} for n, it in enumerate(answers) if n == 0 or it != answers[n - 1]]}


@unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
class Answers(AnswersTest):
    def setUp(self) -> None:
        super().setUp()
        self.database = self.enterContext(Postgres())

    def test_generated_values_on_a_simulated_clock(self) -> None:
        chance = random.Random(1)
        with tempfile.NamedTemporaryFile("w", suffix=".json") as file:
            json.dump({"tests": [simulated_case(chance, self.database) for _ in range(100)]}, file)
            file.flush()
            done = run("sql", "test", file.name)
        self.assertEqual(([it for it in done.stdout.splitlines() if it.startswith("FAIL")], done.returncode), ([], 0), done.stderr)

    def test_views_before_and_after_a_time_that_is_seconds_ahead(self) -> None:
        self.start()
        zone, chance = "Asia/Kolkata", random.Random(1)
        client = Client(self, self.port, zone)

        def in_database(text: str) -> str:
            return self.database.run(f"SET TIME ZONE '{zone}'; {text}")

        def insert(table: str, select: str) -> None:
            for row in json.loads(in_database(f"WITH r AS (INSERT INTO {table} {select} RETURNING *) SELECT json_agg(r) FROM r")):
                client.query(f"INSERT INTO {table} VALUES ({', '.join('NULL' if it is None else repr(it) for it in row.values())})")

        def add_task(number: int, at: str) -> None:
            insert("tasks", f"SELECT {number}, {number % 4}, {number % 3}, t, t FROM (SELECT date_trunc('second', {at}) AS t) s")

        def compare() -> None:
            for number, view in enumerate(VIEWS):
                def is_equal(number: int = number, view: str = view) -> bool:
                    found = sorted("|".join(it or "" for it in row) for row in client.query(f"SELECT '-', * FROM v{number}"))
                    return found == sorted(in_database(f"SELECT '-', * FROM ({view}) v").splitlines())
                eventually(view, is_equal)

        for table in (TASKS, "TABLE people (id INT PRIMARY KEY, since TIMESTAMPTZ)"):
            in_database(f"CREATE {table}")
            client.query(f"CREATE {table} WITH (kafka_topic='{table.split()[1]}', format='JSON', partitions=2)")
        insert("people", "SELECT i, date_trunc('second', now()) - i * interval '15 days' + interval '1 hour' FROM generate_series(1, 4) i")
        for number in range(12):
            add_task(number, f"now() + {chance.choice([-900, -50, -25, -3, 5, 70]) if number else 'NULL'} * interval '1 hour'")
        for number, view in enumerate(VIEWS):
            client.query(f"CREATE MATERIALIZED VIEW v{number} AS {view}")
        compare()
        both = "DELETE FROM tasks WHERE id = 5"
        in_database(both)
        client.query(both)
        add_task(13, "now() + interval '3 seconds'")
        add_task(14, "now() + interval '3 seconds' - interval '1 day'")
        eventually("the time", lambda: in_database("SELECT MAX(at) + interval '1 day' < now() FROM tasks WHERE id = 14") == "t")
        compare()


class Timers(AnswersTest, ResultsTest):
    def test_many_rows_change_at_once_also_if_the_server_dies(self) -> None:
        settings = {"ksql.streams.consumer.session.timeout.ms": 6000}
        self.start(settings)
        self.ksql("CREATE TABLE due (k STRING PRIMARY KEY, v INT, at BIGINT) WITH (KAFKA_TOPIC='due', VALUE_FORMAT='JSON', PARTITIONS=1);"
                  "CREATE MATERIALIZED VIEW late AS SELECT COUNT(*) FILTER (WHERE at < MZ_NOW()) AS late, COUNT(*) AS n, SUM(v) AS total FROM due;"
                  "CREATE MATERIALIZED VIEW early AS SELECT COUNT(*) AS n, SUM(v) AS total FROM due WHERE at >= MZ_NOW();")
        now = int(time.time() * 1000)
        # Half of the rows are copies of one.
        values = [max(it - 10_000, 0) for it in range(20_000)]
        for first in range(0, len(values), 5000):
            self.write("due", 0, *[(str(k), {"v": values[k], "at": now + 4000}, now) for k in range(first, first + 5000)])
        self.await_outcome("SELECT n FROM late", lambda rows, *_: rows == [["20000"]])
        eventually("the time", lambda: time.time() * 1000 > now + 4000)
        self.sql.kill()
        self.write("due", 0, ("0", {"v": 1, "at": now + HOUR}, now))
        self.sql = self.start(settings)
        self.await_answer("SELECT late, n, total FROM late", ["19999", "20000", str(sum(values) + 1)])
        self.await_answer("SELECT n, total FROM early", ["1", "1"])


if __name__ == "__main__":
    unittest.main()
