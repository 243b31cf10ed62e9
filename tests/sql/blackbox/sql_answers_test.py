"""An answer is PostgreSQL's, or says why it may not be."""

import re
import unittest

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.services import Service
from tests.sql.support.answers import AnswersTest
from tests.sql.support.converters import avro_converters
from tests.sql.support.postgres_client import ZONES
from tests.sql.support.postgres_port import Wire
from tests.sql.support.results import table
from tests.sql.support.server import eventually


class Rules(AnswersTest):
    def test_the_port_and_views_have_postgresqls_rules_and_the_http_api_keeps_its_own(self) -> None:
        self.start(), self.start()
        self.ksql(table("ruled", 4) + "CREATE TABLE kept AS SELECT * FROM ruled; INSERT INTO ruled VALUES ('a', 5, NULL);")
        view = self.create("CREATE MATERIALIZED VIEW ratio AS SELECT SUM(CAST(v AS BIGINT)) / 2 AS half FROM ruled;")
        self.await_answer("SELECT half FROM ratio", ["2.5000000000000000"])
        terms = "SELECT CAST(w AS STRING) || '!', CAST(v / 3.0 AS INT) FROM kept"
        self.assert_rows(terms + ";", [["!", 1]])
        self.await_answer(terms, [None, "2"])
        self.assertEqual(Wire(self, self.port).run("SELECT v * 1000000000 FROM kept"), ["22000"])
        self.assertEqual(self.explain(view)["rules"], "PostgreSQL's, because it is a materialized view")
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
                ("SELECT x / 2 AS x FROM (SELECT 1 AS x) a LEFT JOIN (SELECT 2.0 AS x) b USING (x)", ["0.50000000000000000000"]),
                (f"SELECT x + '1 day' AS x FROM ({midnight}) a", ["2024-04-01 00:00:00+02"])):
            self.assertEqual(self.read(f"SELECT x FROM ({query}) q ORDER BY x", "Europe/Berlin")[0], [[it] for it in rows], query)

    def test_a_column_or_function_of_a_user_does_not_mix_with_the_catalogs(self) -> None:
        self.start()
        self.ksql(table("logins") + """INSERT INTO logins VALUES ('ann', 1, 1); CREATE MATERIALIZED VIEW named AS SELECT k AS `USER` FROM logins;
            CREATE FUNCTION quote_ident(x STRING) RETURNS STRING RETURN 'mine'; CREATE FUNCTION bitwise_and(x INT, y INT) RETURNS INT RETURN 42;""")
        self.await_answer("""SELECT "user" FROM named WHERE EXISTS (SELECT 1 FROM pg_namespace WHERE "user" = 'ann')""", ["ann"])
        self.await_answer("SELECT quote_ident(relname), 6 & 3 FROM pg_class WHERE relname = 'named'", ["named", "2"])

    def test_what_would_differ_is_refused(self) -> None:
        self.start()
        self.ksql(table("commas"))
        self.assertIn("cannot follow a comma",
                      self.refusal("CREATE MATERIALIZED VIEW c AS SELECT COUNT(*) AS n FROM commas c, commas a RIGHT JOIN commas b ON a.k = b.k;"))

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
        self.read("CREATE MATERIALIZED VIEW copied AS SELECT * FROM posts")
        self.read("CREATE SOURCE TABLE stored WITH (kafka_topic='blog.public.posts', format='AVRO', envelope='DEBEZIUM')")
        for name in "copied", "stored":
            self.await_answer(f"SELECT row_to_json(t) FROM {name} t WHERE id = 1 AND authorid = 7", ['{"id":1,"authorId":7}'])
        self.await_answer('SELECT "authorId", count(*) FROM authors a JOIN stored s USING ("authorId") WHERE s."authorId" = a."authorId" GROUP BY 1', ["7", "2"])
        self.await_answer("""SELECT s.* FROM stored s JOIN stored USING (id) ORDER BY "authorId", id LIMIT 1""", ["1", "7"])
        self.await_answer('SELECT 0 AS "authorId" FROM (SELECT * FROM stored) s, LATERAL (SELECT 1 FROM stored WHERE "authorId" = s."authorId") x '
                          'GROUP BY s."authorId"', ["0"])
        self.await_answer("SELECT column_name FROM information_schema.columns WHERE table_name = 'stored' AND ordinal_position = 2", ["authorId"])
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
        self.ksql(declare.format("series").replace("TABLE", "SOURCE TABLE"))
        self.await_answer("SELECT at FROM series", ["00:00:00.000001"])
        terms = ", ".join(f"{term} AS c{number}" for number, term in enumerate(self.TERMS))
        self.ksql(declare.format("t") + "CREATE MATERIALIZED VIEW whole AS SELECT * FROM t;"
                  f"CREATE MATERIALIZED VIEW terms AS SELECT id, {terms} FROM t;")
        for zone in ZONES:
            for ours, theirs in ((f"SELECT id, {terms}, {', '.join(self.SESSION_TERMS)} FROM whole ORDER BY id", None),
                                 ("SELECT SUM(cents) / 100, SUM(took), MAX(seen) FROM whole", None),
                                 ("SELECT * FROM terms ORDER BY id", f"SELECT id, {terms} FROM t ORDER BY id")):
                expected = database.run(f"SET TIME ZONE '{zone}'; {theirs or ours.replace('whole', 't')}")
                eventually("the first fill", lambda ours=ours: not self.read(ours)[1])
                self.assertEqual("\n".join("|".join(it or "" for it in row) for row in self.read(ours, zone)[0]), expected, (zone, ours))


if __name__ == "__main__":
    unittest.main()
