"""An answer is PostgreSQL's, or says why it may not be."""

import functools
import json
import re
import subprocess
import threading
import unittest
from typing import Any

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Service
from tests.harness.waiting import PATIENCE
from tests.sql.support.converters import avro_converters
from tests.sql.support.postgres_client import ZONES, Client
from tests.sql.support.postgres_port import PostgresTest, Wire
from tests.sql.support.results import table
from tests.sql.support.server import eventually, stream
from tests.sql.support.topics import TopicsTest

ACCEPT_LOSS = {"highwater.accept.loss": "true"}


class AnswersTest(PostgresTest, TopicsTest):
    def read(self, text: str, zone: str = "UTC") -> tuple[list[list[str | None]], str]:
        """The rows and the warnings."""
        client = Client(self, self.port, zone)
        with client.socket, client.input:
            return client.query(text), " ".join(client.notices)

    def replace_server(self, settings: dict[str, str] | None = None) -> None:
        self.stop()
        self.sql = self.start(settings)

    def await_answer(self, text: str, *rows: list[str | None], zone: str = "UTC") -> None:
        eventually(f"{text} = {rows}", lambda: self.read(text, zone) == (list(rows), ""))

    def await_condition(self, text: str, condition: str) -> None:
        eventually(f"'{condition}' for {text}", lambda: condition in self.read(text)[1])


class Conditions(AnswersTest):
    def create_views(self, name: str) -> str:
        """The view `doubled` reads `total`, whose query this returns."""
        self.ksql(stream(name, 1))
        self.insert(name, [("a", 2), ("b", 3)])
        query: str = self.create(f"CREATE MATERIALIZED VIEW total WITH (kafka_topic='{name}.total') AS SELECT SUM(v) AS n FROM {name};")
        self.ksql(f"CREATE MATERIALIZED VIEW doubled WITH (kafka_topic='{name}.doubled') AS SELECT 2 * n AS n FROM total;")
        return query

    def test_a_new_view_is_complete_or_warns(self) -> None:
        self.start()
        self.ksql(stream("many", 1))
        self.produce("many", 200_000)
        self.ksql("CREATE MATERIALIZED VIEW counted AS SELECT k, COUNT(*) AS n FROM many GROUP BY k;"
                  "CREATE MATERIALIZED VIEW summed AS SELECT SUM(n) AS n FROM counted;")

        def is_complete() -> bool:
            rows, warnings = self.read("SELECT n FROM summed")
            self.assertTrue(rows == [["200000"]] or "is still reading its input" in warnings, (rows, warnings))
            return not warnings

        is_complete()
        self.replace_server()
        eventually("the first fill", is_complete)

    def test_every_client_of_an_open_push_query_learns_of_a_pause_and_a_drop(self) -> None:
        self.start()
        query = self.create_views("followed")
        self.await_answer("SELECT n FROM doubled", ["10"])
        push = "SELECT n FROM doubled EMIT CHANGES;"
        headers = {"Accept": "application/vnd.ksqlapi.delimited.v1", "Highwater-Accept-Notices": "true"}
        asking = [self.enterContext(self.sql.open("POST", path, {"sql": push}, headers=headers)) for path in ("/query", "/query-stream")]
        plain, plain_id = self.follow(push)
        programs = [self.enterContext(subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)) for command in (
            ["psql", "-X", f"host=127.0.0.1 port={self.port} user=ann", "-c", push], [BINARY, "sql", "--url", self.sql.url, "-e", push])]
        for program in programs:
            self.addCleanup(program.kill)
            watchdog = threading.Timer(PATIENCE, program.kill)
            watchdog.start()
            self.addCleanup(watchdog.cancel)
        eventually("five queries", lambda: [it["queryType"] for it in self.ksql("SHOW QUERIES;")[0]["queries"]].count("PUSH") == 5)

        def read_until(streams: list[Any], text: str) -> None:
            for lines in streams:
                eventually(text, functools.partial(lambda it: text in it.readline().decode(), lines))

        errors = [program.stderr for program in programs]
        self.ksql(f"PAUSE {query};")
        read_until(asking + errors, f"The answer may be wrong. Query {query} is paused.")
        self.assertIn("is paused", self.ksql(f"EXPLAIN {plain_id};")[0]["queryDescription"]["condition"])
        self.ksql(f"RESUME {query};")
        read_until(asking, '{"notice":"","mayBeWrong":false}')
        read_until(errors, "no longer applies")
        self.ksql("DROP MATERIALIZED VIEW doubled;")
        read_until(asking + errors, "DOUBLED was dropped")
        *rows, error = map(json.loads, plain.read().splitlines())
        self.assertTrue(all(isinstance(row, list) for row in rows), rows)
        self.assertIn("DOUBLED was dropped", error["message"])

    def test_a_pending_replacement_is_listed(self) -> None:
        self.start()
        query = self.create_views("pending")
        self.ksql(f"PAUSE {query}; CREATE OR REPLACE MATERIALIZED VIEW total WITH (kafka_topic='pending.total') AS SELECT SUM(2 * v) AS n FROM pending;")
        self.assertIn("2 * v", self.ksql("DESCRIBE total;")[0]["sourceDescription"]["writeQueries"][0]["replacement"])
        self.assertIn(f"{query} is being replaced.", self.shell(f"highwater sql --url {self.sql.url} -e 'SHOW QUERIES;'"))

    def test_readers_learn_that_a_view_is_paused_or_terminated(self) -> None:
        self.start()
        query = self.create_views("paused")
        self.await_answer("SELECT n FROM doubled", ["10"])
        self.ksql(f"PAUSE {query};")
        for view in ("total", "doubled"):
            self.assertIn(f"The answer may be wrong. Query {query} is paused.", self.read(f"SELECT n FROM {view}")[1])
        self.assertIn("is paused", self.sql.post("/query", {"ksql": "SELECT n FROM doubled;"}).headers["Highwater-Notice"])
        self.assertEqual(["is paused" in it["condition"] for it in self.ksql("SHOW QUERIES;")[0]["queries"]], [True, True])
        self.assertRegex(self.platform.tool("status", "--sql", self.sql.url), f"DOUBLED.* is incomplete: .*{query} is paused")
        self.replace_server()
        self.assertIn(f"{query} is paused", self.read("SELECT n FROM doubled")[1])
        self.ksql(f"RESUME {query};")
        self.await_answer("SELECT n FROM doubled", ["10"])
        self.ksql(f"TERMINATE {query};")
        self.assertIn("was terminated", self.read("SELECT n FROM doubled")[1])

    def test_skipped_records_are_known_after_a_restart_and_on_other_servers(self) -> None:
        self.start()
        query = self.create_views("skipping")
        self.platform.tool("console-producer", "--topic", "skipping", input="no JSON\n")
        self.await_condition("SELECT n FROM doubled", f"{query} has skipped records")
        self.start()
        self.await_condition("SELECT n FROM doubled", f"{query} has skipped records")
        self.stop()
        self.await_condition("SELECT n FROM total", f"{query} has skipped records")

    def test_a_record_without_a_key_is_named_and_known_after_a_restart(self) -> None:
        self.start()
        self.topic("--create", "keyless", "--partitions", "1")
        self.ksql(table("keyless", 1) + "INSERT INTO keyless VALUES ('a', 1, 1);")
        query = self.create("CREATE MATERIALIZED VIEW keyed AS SELECT COUNT(*) AS n FROM keyless;")
        self.platform.tool("console-producer", "--topic", "keyless", input='{"v":2}\n')
        self.await_condition("SELECT n FROM keyed", f"{query} has skipped records")
        self.assertEqual(self.explain(query)["lastRecordError"]["message"], "A record without a key was skipped. (input keyless-0, offset 1)")
        self.replace_server()
        self.await_condition("SELECT n FROM keyed", f"{query} has skipped records")

    def test_readers_learn_that_a_view_has_failed(self) -> None:
        self.start()
        self.ksql(stream("failing", 1))
        query = self.create("CREATE MATERIALIZED VIEW strict AS SELECT SUM(v) AS n FROM failing;", {"ksql.fail.on.deserialization.error": "true"})
        self.ksql("CREATE MATERIALIZED VIEW behind AS SELECT 2 * n AS n FROM strict;")
        self.platform.tool("console-producer", "--topic", "failing", input="no JSON\n")
        self.await_condition("SELECT n FROM behind", f"{query} has failed")
        self.replace_server()
        self.assertIn("The answer may be wrong. Query ", self.read("SELECT n FROM behind")[1])
        self.await_condition("SELECT n FROM behind", f"{query} has failed")

    def test_readers_learn_that_a_view_is_held(self) -> None:
        self.start()
        query = self.create_views("held")
        self.await_answer("SELECT n FROM doubled", ["10"])
        self.replace_server({"ksql.readonly.topics": "held.total"})
        self.await_condition("SELECT n FROM doubled", f"{query} is held")

    def test_a_column_that_no_record_has_is_named(self) -> None:
        self.start()
        self.topic("--create", "spelt", "--partitions", "1")
        self.platform.tool("console-producer", "--topic", "spelt", input='{"userId":1,"n":2}\n')
        declare = "CREATE OR REPLACE STREAM spelt (n INT, {} INT) WITH (kafka_topic='spelt', value_format='JSON');"
        [warning] = self.ksql(declare.format("user_id"))[0]["warnings"]
        self.assertRegex(warning["message"], "has USER_ID, which will be NULL. Their other fields: userId")
        self.assertEqual(self.ksql("DROP STREAM spelt;" + declare.format("userId"))[1]["warnings"], [])

    def test_a_view_of_expired_rows_is_refused_or_warns(self) -> None:
        self.start()
        self.topic("--create", "expiring", "--partitions", "1")
        self.ksql(table("expiring", 1))
        self.insert("expiring", [("a", 1), ("b", 1), ("c", 1)])
        self.remove_records("expiring", 2)
        view = "CREATE MATERIALIZED VIEW left_over AS SELECT COUNT(*) AS n FROM expiring;"
        self.assertRegex(self.refusal(view), "would lack .* 'expiring'.*highwater.accept.loss")
        self.create(view, ACCEPT_LOSS)
        self.ksql("CREATE MATERIALIZED VIEW of_left_over AS SELECT 2 * n AS n FROM left_over;")
        self.assertIn("lacks input that had expired", self.read("SELECT n FROM left_over")[1])
        self.replace_server()
        self.assertIn("lacks input that had expired", self.read("SELECT n FROM of_left_over")[1])

    def test_readers_learn_of_input_that_was_removed_before_it_was_read(self) -> None:
        self.start()
        query = self.create_views("overtaken")
        self.await_answer("SELECT n FROM doubled", ["10"])
        self.ksql(f"PAUSE {query};")
        self.replace_server()
        self.insert("overtaken", [("a", 1), ("a", 1), ("a", 1)])
        self.remove_records("overtaken", 4)
        self.ksql(f"RESUME {query};")
        self.await_condition("SELECT n FROM doubled", f"{query} has skipped records")
        self.start()
        self.await_condition("SELECT n FROM doubled", f"{query} has skipped records")

    def test_a_replaced_view_that_is_behind_after_a_pause_or_a_restart_warns(self) -> None:
        self.start()
        self.ksql(stream("again", 1) + "CREATE MATERIALIZED VIEW size_again AS SELECT COUNT(*) AS n FROM again WHERE v < 0;")
        self.insert("again", [("a", 1)])
        query = self.create("CREATE OR REPLACE MATERIALIZED VIEW size_again AS SELECT COUNT(*) AS n FROM again;")
        self.await_answer("SELECT n FROM size_again", ["1"])
        for total, interlude in (("200001", lambda: None), ("400001", self.replace_server)):
            self.ksql(f"PAUSE {query};")
            self.produce("again", 200_000)
            interlude()
            self.ksql(f"RESUME {query};")
            rows, warnings = self.read("SELECT n FROM size_again")
            self.assertTrue(rows == [[total]] or "is still reading its input" in warnings, (rows, warnings))

    def test_readers_learn_that_a_table_below_their_view_was_terminated(self) -> None:
        self.start()
        self.ksql(stream("below", 1))
        query = self.create("CREATE TABLE per_key AS SELECT k, COUNT(*) AS n FROM below GROUP BY k;")
        self.ksql(f"CREATE MATERIALIZED VIEW above AS SELECT SUM(n) AS n FROM per_key; TERMINATE {query};")
        self.assertIn("was terminated", self.read("SELECT n FROM above")[1])

    def test_a_terminated_view_loses_no_history_unasked(self) -> None:
        self.start()
        query = self.create_views("ended")
        self.await_answer("SELECT n FROM total", ["5"])
        self.remove_records("ended", 1)
        self.ksql(f"TERMINATE {query};")
        view = "CREATE OR REPLACE MATERIALIZED VIEW total AS SELECT SUM(v) AS n, COUNT(*) AS size FROM ended;"
        self.assertIn("highwater.accept.loss", self.refusal(view))
        self.create(view, ACCEPT_LOSS)
        self.assertEqual(self.ksql("DESCRIBE total;")[0]["sourceDescription"]["topic"], "ended.total")

    def test_a_table_that_starts_behind_records_says_so(self) -> None:
        self.start()
        self.ksql(stream("started"))
        create = "CREATE TABLE {} AS SELECT k, COUNT(*) AS n FROM started GROUP BY k;"
        self.assertNotIn("auto.offset.reset", str(self.ksql(create.format("early"))[0]["warnings"]))
        self.insert("started", [("a", 1)])
        self.assertIn("auto.offset.reset", str(self.ksql(create.format("late"))[0]["warnings"]))


class Rules(AnswersTest):
    def test_the_port_and_views_have_postgresqls_rules_and_the_http_api_keeps_its_own(self) -> None:
        self.start(), self.start()
        self.ksql(table("ruled", 4) + "CREATE TABLE kept AS SELECT * FROM ruled; INSERT INTO ruled VALUES ('a', 5, NULL);")
        view = self.create("CREATE MATERIALIZED VIEW ratio AS SELECT SUM(CAST(v AS BIGINT)) / 2 AS half FROM ruled;")
        self.await_answer("SELECT half FROM ratio", ["2.5"])
        terms = "SELECT CAST(w AS STRING) || '!', CAST(v / 3.0 AS INT) FROM kept"
        self.assert_rows(terms + ";", [["!", 1]])
        self.await_answer(terms, [None, "2"])
        self.assertEqual(Wire(self, self.port).run("SELECT v * 1000000000 FROM kept"), ["22000"])
        self.assertEqual(self.explain(view)["rules"], "PostgreSQL's, because it is a materialized view (plan version 7)")
        self.assertIn("ksqlDB's, because", self.explain("SELECT * FROM kept EMIT CHANGES")["rules"])
        self.assertIn("because it was sent over PostgreSQL's protocol", str(self.read("EXPLAIN SELECT * FROM kept")[0]))

    def test_union_using_cross_join_and_grouping_by_a_key(self) -> None:
        self.start()
        self.ksql(table("lefts") + table("rights") + """
            INSERT INTO lefts VALUES ('a', 1, 7); INSERT INTO lefts VALUES ('b', 1, 8);
            INSERT INTO rights VALUES ('a', 1, 0); INSERT INTO rights VALUES ('c', 2, 0);
            CREATE MATERIALIZED VIEW l AS SELECT * FROM lefts; CREATE MATERIALIZED VIEW r AS SELECT * FROM rights;""")
        for number, (query, rows) in enumerate((
                ("SELECT v AS x FROM l UNION SELECT v FROM r", ["1", "2"]),
                ("SELECT k AS x FROM l FULL JOIN r USING (k)", ["a", "b", "c"]),
                ("SELECT l.w + COUNT(*) AS x FROM l JOIN r USING (v) GROUP BY l.k", ["8", "9"]),
                ("SELECT l.k || r.k AS x FROM l CROSS JOIN r", ["aa", "ac", "ba", "bc"]),
                ("SELECT COUNT(l.k || r.k) + COUNT(CONCAT(l.k, r.k)) AS x FROM l FULL JOIN r ON l.k = r.k", ["4"]))):
            self.ksql(f"CREATE MATERIALIZED VIEW form{number} AS {query};")
            for source in (f"({query}) q", f"form{number}"):
                self.await_answer(f"SELECT x FROM {source} ORDER BY x", *([it] for it in rows))

    def test_union_and_using_have_the_common_type(self) -> None:
        self.start()
        midnight = "SELECT TIMESTAMPTZ '2024-03-31 00:00+01' AS x"
        for query, rows in (  # as PostgreSQL 15 answers
                (f"{midnight} UNION ALL SELECT NULL", ["2024-03-31 00:00:00+01", None]),
                (f"SELECT TIMESTAMP '2024-03-31 00:00' AS x UNION {midnight}", ["2024-03-31 00:00:00+01"]),
                ("SELECT NULL AS x UNION ALL SELECT INTERVAL '1 hour'", ["01:00:00", None]),
                ("SELECT 0.1::real AS x UNION ALL SELECT 1", ["0.1", "1"]),
                ("SELECT 0.1::real AS x UNION ALL SELECT 1::float8", ["0.10000000149011612", "1"]),
                ("SELECT x / 2 AS x FROM (SELECT 1 AS x) a LEFT JOIN (SELECT 2.0 AS x) b USING (x)", ["0.5"]),
                (f"SELECT x + '1 day' AS x FROM ({midnight}) a", ["2024-04-01 00:00:00+02"])):
            self.assertEqual(self.read(f"SELECT x FROM ({query}) q ORDER BY x", "Europe/Berlin")[0], [[it] for it in rows], query)

    def test_a_column_or_function_of_a_user_does_not_mix_with_the_catalogs(self) -> None:
        self.start()
        self.ksql(table("logins") + """INSERT INTO logins VALUES ('ann', 1, 1); CREATE MATERIALIZED VIEW named AS SELECT k AS `USER` FROM logins;
            CREATE FUNCTION quote_ident(x STRING) RETURNS STRING RETURN 'mine'; CREATE FUNCTION bitwise_and(x INT, y INT) RETURNS INT RETURN 42;""")
        self.await_answer("""SELECT "user" FROM named WHERE EXISTS (SELECT 1 FROM pg_namespace WHERE "user" = 'ann')""", ["ann"])
        self.await_answer("SELECT quote_ident(relname), 6 & 3 FROM pg_class WHERE relname = 'named'", ["named", "2"])

    def test_what_would_differ_is_refused_or_warns(self) -> None:
        self.start()
        self.ksql(table("commas"))
        self.assertIn("cannot follow a comma",
                      self.refusal("CREATE MATERIALIZED VIEW c AS SELECT COUNT(*) AS n FROM commas c, commas a RIGHT JOIN commas b ON a.k = b.k;"))
        created = self.ksql("CREATE MATERIALIZED VIEW monthly AS SELECT k, v FROM commas WHERE FROM_UNIXTIME(v) > NOW() - INTERVAL '1' MONTH;")
        self.assertIn("near the end of a month", str(created[0]["warnings"]))
        created = self.ksql("CREATE MATERIALIZED VIEW made AS SELECT k, v FROM commas WHERE FROM_UNIXTIME(v) > NOW() - MAKE_INTERVAL(months => 1);")
        self.assertIn("near the end of a month", str(created[0]["warnings"]))

    def test_only_a_view_that_depends_on_a_zone_warns_of_utc(self) -> None:
        self.start()
        self.ksql("CREATE STREAM zoned (note STRING, seen TIMESTAMPTZ) WITH (kafka_topic='zoned', value_format='JSON', partitions=1);")
        for number, (term, warns) in enumerate((("note", False), ("date_trunc('day', seen AT TIME ZONE 'Asia/Tokyo')", False), ("date_trunc('day', seen)", True))):
            warnings = self.read(f"CREATE MATERIALIZED VIEW zoned{number} AS SELECT {term} AS x FROM zoned", "Europe/Berlin")[1]
            self.assertEqual("in UTC" in warnings, warns, (term, warnings))

    def test_parameters_and_now_are_instants(self) -> None:
        self.start()
        wire = Wire(self, self.port)
        self.assertEqual(wire.run("SET TIME ZONE 'America/New_York'") + wire.run("SHOW TimeZone"), ["America/New_York"])
        self.assertRegex(wire.run("SELECT now()")[0], "-0[45]$")
        moment = "2024-01-01 12:00:00+02"
        for form in ("CAST($1 AS timestamptz)", "$1::timestamptz", "LEAST($1, now())"):
            self.assertEqual(wire.run(f"SELECT {form}", moment), ["2024-01-01 05:00:00-05"], form)
        for form, values in (("$1", [moment]), (f"'{moment}'", [])):
            self.assertEqual(wire.run(f"SELECT TIMESTAMP '2024-01-01 12:00:00' = {form}", *values), ["t"], form)


@unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
class Captured(AnswersTest):
    TERMS = ("seen", "seen > '2024-03-31 03:00'", "took", "took > INTERVAL '2 hours'", "seen + took", "weight", "ROUND(weight::numeric, 1)",
             "cents / 100", "CAST(seen AT TIME ZONE 'Asia/Tokyo' AS date)", "planned")
    SESSION_TERMS = ("date_trunc('day', seen)", "planned < seen", "'on ' || CAST(seen AS date)")

    def start_services(self, group: str) -> tuple[Service, Service]:
        services = self.platform.start("registry"), self.platform.start("connect", cluster_settings(group))
        for service in services:
            self.addCleanup(service.stop)
        return services

    def test_a_copy_keeps_its_events_and_its_names(self) -> None:
        database = self.enterContext(Postgres())
        database.run('''CREATE TABLE posts (id int PRIMARY KEY, "authorId" int); INSERT INTO posts VALUES (1, 7), (2, 7)''')
        registry, worker = self.start_services("names")
        config = database.source("blog", "public.posts") | {"highwater.copy": "true", "heartbeat.interval.ms": 100} | avro_converters(registry.url)
        self.assertEqual(worker.put("/connectors/blog/config", config).status, 201)
        self.start({"ksql.schema.registry.url": registry.url})
        eventually("the topics", lambda: {"blog.public.posts", "__debezium-heartbeat.blog"} <= set(self.topics()))
        self.assertIn("retention.ms=-1", self.platform.tool("configs", "--describe", "--topic", "blog.public.posts"))
        self.assertNotIn("retention.ms", self.platform.tool("configs", "--describe", "--topic", "__debezium-heartbeat.blog"))
        status = ("status", "--connect", worker.url)
        self.assertNotIn("Retention", self.platform.tool(*status))
        self.platform.tool("topic", "alter", "blog.public.posts", "-c", "retention.ms=604800000", "--yes")
        remedy = eventually("the warning", lambda: re.search(r"connector blog: Retention deletes .* run: highwater (.*)", self.platform.tool(*status)))
        self.platform.tool(*remedy[1].split())
        eventually("no warning", lambda: "Retention" not in self.platform.tool(*status))

        self.read("""CREATE TABLE posts WITH (kafka_topic='blog.public.posts', format='AVRO', envelope='DEBEZIUM');
            CREATE MATERIALIZED VIEW authors AS SELECT "authorId", COUNT(*) AS "Total pieces" FROM posts GROUP BY "authorId";
            CREATE MATERIALIZED VIEW again AS SELECT "authorId", "Total pieces" + 1 AS more FROM authors""")
        self.await_answer('SELECT "authorId", "Total pieces" FROM authors', ["7", "2"])
        self.await_answer('SELECT more FROM again WHERE "authorId" = 7', ["3"])
        sink = database.sink() | {"topics": "AUTHORS", "auto.create": "true", "pk.mode": "record_key"} | avro_converters(registry.url)
        self.assertEqual(worker.put("/connectors/authors/config", sink).status, 201)
        eventually("the copy", lambda: database.run('SELECT * FROM "AUTHORS"', check=False) == "7|2")

    def test_an_empty_table_of_a_copy_is_declared_like_any_other(self) -> None:
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE visits (id int PRIMARY KEY, seen timestamptz, land char(3))")
        registry, worker = self.start_services("empty")
        config = database.source("site", "public.visits") | {"highwater.copy": "true"} | avro_converters(registry.url)
        self.assertEqual(worker.put("/connectors/site/config", config).status, 201)
        self.start({"ksql.schema.registry.url": registry.url})
        eventually("the topic", lambda: "site.public.visits" in self.topics())
        self.read("""CREATE TABLE visits WITH (kafka_topic='site.public.visits', format='AVRO', envelope='DEBEZIUM');
            CREATE MATERIALIZED VIEW german AS SELECT id, seen FROM visits WHERE land = 'DE '""")
        self.await_answer("SELECT COUNT(*) FROM german", ["0"])
        # The registry would refuse this change if the topic's own subject had a schema already.
        database.run("ALTER TABLE visits ADD note text NOT NULL; INSERT INTO visits VALUES (1, '2024-07-01 10:00+00', 'DE', '')")
        self.await_answer("SELECT * FROM german", ["1", "2024-07-01 12:00:00+02"], zone="Europe/Berlin")

    def test_instants_intervals_and_reals_equal_the_databases(self) -> None:
        database = self.enterContext(Postgres())
        database.run("""CREATE TABLE t (id int PRIMARY KEY, seen timestamptz, planned timestamp, took interval, weight real, cents bigint);
            INSERT INTO t VALUES (1, '2024-03-31 07:13:00.5+00', '2024-03-31 08:00', '90 minutes', 7.45, 1749), (2, NULL, NULL, NULL, NULL, NULL),
                                 (3, '2024-03-30 23:30+00', '2024-03-30 20:00', '3 hours 0.25 seconds', 0.1, -1);
            CREATE TABLE series (device int, at time, PRIMARY KEY (device, at)); INSERT INTO series VALUES (1, '00:00:00.000001')""")
        registry, worker = self.start_services("instants")
        config = database.source("shop", "public.t,public.series") | avro_converters(registry.url)
        self.assertEqual(worker.put("/connectors/shop/config", config).status, 201)
        self.start({"ksql.schema.registry.url": registry.url})
        for name in ("t", "series"):
            self.platform.tool("console-consumer", "--topic", f"shop.public.{name}", "--from-beginning", "--max-messages", "1",
                               "--formatter-property", "print.value=false")
        declare = "CREATE TABLE {0} WITH (kafka_topic='shop.public.{0}', format='AVRO', envelope='DEBEZIUM');"
        self.assertRegex(self.refusal(declare.format("series")), r"Declare the key as \(DEVICE INTEGER PRIMARY KEY, .?AT.? STRING PRIMARY KEY\)")
        terms = ", ".join(f"{term} AS c{number}" for number, term in enumerate(self.TERMS))
        self.ksql(declare.format("t") + "CREATE MATERIALIZED VIEW whole AS SELECT * FROM t;"
                  f"CREATE MATERIALIZED VIEW terms AS SELECT id, {terms} FROM t;")
        for zone in ZONES:
            for ours, theirs in ((f"SELECT id, {terms}, {', '.join(self.SESSION_TERMS)} FROM whole ORDER BY id", None),
                                 ("SELECT SUM(cents) / 100, SUM(took), MAX(seen) FROM whole", None),
                                 ("SELECT * FROM terms ORDER BY id", f"SELECT id, {terms} FROM t ORDER BY id")):
                expected = database.run(f"SET TIME ZONE '{zone}'; {theirs or ours.replace('whole', 't')}").replace("17.4800000000000000", "17.48")
                eventually("the first fill", lambda ours=ours: not self.read(ours)[1])
                self.assertEqual("\n".join("|".join(it or "" for it in row) for row in self.read(ours, zone)[0]), expected, (zone, ours))


if __name__ == "__main__":
    unittest.main()
