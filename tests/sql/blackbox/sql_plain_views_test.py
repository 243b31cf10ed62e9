"""Plain views, schemas, renames and CASCADE: what a tool such as dbt needs to manage views."""

import unittest

from tests.sql.support.postgres_port import PostgresTest, Wire, needs_psql
from tests.sql.support.server import eventually

TABLE = """CREATE TABLE t (id INT PRIMARY KEY, k TEXT, v INT) WITH (kafka_topic='{0}', format='{1}', partitions=1);
INSERT INTO t VALUES (1, 'a', 10), (2, 'a', 20), (3, 'b', 5);
CREATE MATERIALIZED VIEW base AS SELECT * FROM t"""
RELATIONS = "SELECT nspname, relname, relkind FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace WHERE relkind IN ('v', 'm') ORDER BY 1, 2"
DEPENDENCIES = """SELECT ev_class::regclass::text, refobjid::regclass::text FROM pg_rewrite r JOIN pg_depend ON objid = r.oid
WHERE classid = 'pg_rewrite'::regclass AND deptype = 'n' ORDER BY 1, 2"""


@needs_psql
class ViewsTest(PostgresTest):
    def begin(self, kind="JSON", settings=None):
        self.prefix = self.id()[-20:]
        self.settings = {"ksql.output.topic.name.prefix": self.prefix} | (settings or {})
        self.server = self.start(self.settings)
        self.change(TABLE.format(self.prefix, kind))

    def change(self, *commands, **options):
        output = self.psql(*commands, **options)
        self.assertNotIn("ERROR", output)
        return output

    def expect(self, query, rows):
        eventually(f"{rows!r} from {query}", lambda: self.psql(query) == rows)

    def refused(self, text, words, **options):
        self.assertRegex(self.psql(text, **options), f"^ERROR: .*{words}")

    def restart(self):
        self.assertEqual(self.server.stop(), 0)
        self.server = self.sql = self.start(self.settings)


class PlainViews(ViewsTest):
    def test_a_plain_view_stands_for_its_query(self):
        self.begin()
        self.change('CREATE VIEW "db"."public"."large" AS (SELECT * FROM "db"."public"."base" WHERE v > 5 -- why\n)',
                    "CREATE VIEW sums (k, total) AS SELECT k, sum(v) FROM large GROUP BY k", "CREATE MATERIALIZED VIEW kept AS SELECT * FROM sums",
                    "CREATE VIEW one AS SELECT 1 AS n")
        self.expect("SELECT * FROM kept", "a|30")
        self.assertEqual(self.psql("SELECT large.id, total, n FROM large JOIN sums s USING (k) CROSS JOIN one ORDER BY 1"), "1|30|1\n2|30|1")
        self.assertEqual(self.psql("WITH base AS (SELECT 0 AS v) SELECT count(*), (SELECT max(v) FROM db.public.base) FROM large"), "2|20")
        self.assertEqual(Wire(self, self.port).run("SELECT total FROM sums WHERE total > $1", "7"), ["30"])
        self.assertEqual(self.rows("SELECT total FROM sums;"), [[30]])
        self.assertEqual(self.ksql("DESCRIBE sums;")[0]["sourceDescription"]["type"], "VIEW")
        self.assertEqual(self.psql("SELECT column_name, data_type FROM information_schema.columns WHERE table_name = 'sums'"), "k|text\ntotal|bigint")
        self.assertEqual(self.psql(DEPENDENCIES), "base|t\nkept|sums\nlarge|base\nsums|large")
        for text, words in (("CREATE VIEW bad AS SELECT absent FROM base", "ABSENT"), ("CREATE VIEW base AS SELECT 1", "already exists"),
                            ("CREATE VIEW bad AS SELECT k, k FROM base", "K"), ("CREATE MATERIALIZED VIEW one AS SELECT * FROM t", "already exists"),
                            ("CREATE OR REPLACE VIEW one AS SELECT * FROM one", "cannot read itself"), ("INSERT INTO one VALUES (2)", "plain view"),
                            ("CREATE OR REPLACE VIEW large AS SELECT id FROM base", "would fail"), ("DROP VIEW IF EXISTS kept", "DROP MATERIALIZED VIEW"),
                            ("CREATE OR REPLACE VIEW large AS SELECT * FROM base", "persistent query reads it"), ("DROP TABLE one", "DROP VIEW"),
                            ("DROP VIEW large", "SUMS, or add CASCADE"), ("DROP VIEW sums", "CTAS_KEPT")):
            with self.subTest(text):
                self.refused(text, words)
        self.restart()
        self.change("INSERT INTO t VALUES (4, 'b', 6)", "CREATE OR REPLACE VIEW one AS SELECT 2 AS n")
        self.expect("SELECT k, total, n FROM kept, one ORDER BY 1", "a|30|2\nb|6|2")

    def test_a_star_keeps_its_columns_and_depth_is_limited(self):
        self.begin()
        self.change("CREATE VIEW v0 AS SELECT 1 AS a", "CREATE VIEW v1 AS SELECT * FROM v0", "CREATE OR REPLACE VIEW v0 AS SELECT 1 AS a, 2 AS b")
        self.assertEqual(self.psql("SELECT * FROM v1"), "1")
        self.assertIn("Make one of them a MATERIALIZED VIEW", self.psql(*(f"CREATE VIEW v{n + 1} AS SELECT x.a FROM v{n} x, v{n} y" for n in range(1, 9))))

    def test_readers_follow_a_renamed_view(self):
        self.begin()
        self.change("CREATE VIEW plain AS WITH fresh AS (SELECT 1) SELECT base.k, v FROM base",
                    "CREATE MATERIALIZED VIEW sums AS SELECT plain.k, sum(plain.v) FROM plain JOIN base b ON b.v = plain.v GROUP BY 1")
        self.expect("SELECT * FROM sums ORDER BY 1", "a|30\nb|5")
        self.change("ALTER MATERIALIZED VIEW base RENAME TO fresh", 'ALTER TABLE db.public.plain RENAME TO "Other"', "ALTER VIEW IF EXISTS absent RENAME TO x")
        self.assertIn("BASE_2", self.change("CREATE MATERIALIZED VIEW base AS SELECT id FROM t WHERE id = 3"))
        for text, words in (("SELECT * FROM plain", "does not exist"), ("ALTER VIEW fresh RENAME TO sums", "already exists"), ("ALTER TABLE t RENAME TO u", "not supported")):
            self.refused(text, words)
        for number in (4, 5):
            self.change(f"INSERT INTO t VALUES ({number}, 'c', {number * 100})")
            self.expect('SELECT count(*), (SELECT sum(sum) FROM sums), (SELECT id FROM base) FROM "Other"', "4|435|3" if number == 4 else "5|935|3")
            self.assertEqual(self.psql(DEPENDENCIES), '"Other"|fresh\nbase|t\nfresh|t\nsums|"Other"\nsums|fresh')
            if number == 4:
                self.restart()
        self.refused("DROP MATERIALIZED VIEW fresh", "CTAS_SUMS")
        self.assertIn("also dropped SUMS, `Other`", self.change("DROP MATERIALIZED VIEW fresh CASCADE"))
        self.assertEqual(self.psql(RELATIONS), "public|base|m")

    def test_a_schema_has_its_own_names(self):
        self.begin()
        self.refused("CREATE VIEW marts.base AS SELECT 1", "CREATE SCHEMA MARTS")
        self.change("CREATE SCHEMA marts", "CREATE SCHEMA IF NOT EXISTS public", 'CREATE VIEW marts."Few" AS SELECT id FROM base WHERE id < 3',
                    'CREATE MATERIALIZED VIEW db.marts.base AS SELECT count(*) FROM marts."Few"', "CREATE VIEW outside AS SELECT * FROM marts.base")
        self.expect("SELECT base.count, marts.base.count, db.marts.base.* FROM marts.base", "2|2|2")
        self.assertEqual(self.psql(RELATIONS), "marts|Few|v\nmarts|base|m\npublic|base|m\npublic|outside|v")
        self.assertEqual(self.psql("""SELECT 'marts."Few"'::regclass, pg_table_is_visible('marts.base'::regclass), to_regclass('"Few"')"""), 'marts."Few"|f|')
        self.assertIn("Write marts.name", self.psql("SET search_path = marts, public", "SELECT * FROM base"))
        listed = [entry["id"] for entry in self.sql.get("/highwater/definitions").json()]
        self.assertEqual([it for it in listed if "MARTS" in it], ["schema MARTS", "source MARTS.Few", "source MARTS.BASE"])
        self.refused("DROP SCHEMA marts", "not empty")
        self.change("ALTER MATERIALIZED VIEW marts.base RENAME TO counted", "REFRESH MATERIALIZED VIEW marts.counted")
        self.expect("SELECT * FROM outside, marts.counted", "2|2")
        self.change("DROP SCHEMA marts CASCADE")
        self.assertEqual(self.psql(RELATIONS), "public|base|m")

    def test_cascade_drops_nothing_unless_it_can_drop_all(self):
        self.begin()
        self.change(*(f"CREATE STREAM {name} (n INT) WITH (kafka_topic='{self.prefix}{name}', value_format='JSON', partitions=1)" for name in "ab"),
                    "CREATE VIEW first AS SELECT n FROM a", "INSERT INTO b SELECT n FROM a")
        self.refused("DROP STREAM a CASCADE", "First terminate INSERTQUERY")
        self.assertIn("first", self.psql(RELATIONS))

    def test_a_dropped_view_can_have_other_types(self):
        self.begin("AVRO", {"ksql.schema.registry.url": self.platform.start("registry").url})
        for measure, topic, result in (("count(*)", "", "2"), ("sum(v)", "", "30"), ("max(k)", "M_2", "a"), ("count(*)", "", "2")):
            output = self.change("DROP MATERIALIZED VIEW IF EXISTS m CASCADE", f"CREATE MATERIALIZED VIEW m AS SELECT k, {measure} AS x FROM t GROUP BY k",
                                 "CREATE MATERIALIZED VIEW reader AS SELECT x FROM m WHERE k = 'a'")
            self.assertEqual(f"writes to topic '{self.prefix}{topic}" in output, bool(topic), output)
            self.expect("SELECT * FROM reader", result)

    def test_a_view_is_paused_by_its_name(self):
        self.begin()
        for text, paused in (("ALTER MATERIALIZED VIEW base PAUSE", True), ("RESUME base", False), ("PAUSE base", True), ("ALTER MATERIALIZED VIEW base RESUME", False)):
            self.change(text)
            self.assertEqual([it["paused"] for it in self.sql.get("/highwater/definitions").json() if "paused" in it], [paused])
        self.refused("PAUSE t", "No query defines T")


class Rights(ViewsTest):
    secure = True

    def test_a_plain_view_lends_no_rights(self):
        self.begin()
        ann = self.platform.add_user("ann")
        self.platform.allow("ann", "Write", "--topic", f"_confluent-ksql-{self.id()[-30:]}_command_topic")
        self.change("CREATE VIEW secret AS SELECT v FROM base", "CREATE VIEW constant AS SELECT 1 AS n", "CREATE SCHEMA marts")
        self.assertEqual(self.psql(RELATIONS, login=ann), "public|constant|v")
        for text in ("SELECT * FROM secret", "DESCRIBE secret", "CREATE VIEW mine AS SELECT * FROM secret", "DROP VIEW constant", "DROP SCHEMA marts",
                     "CREATE OR REPLACE VIEW constant AS SELECT 2 AS n", "ALTER VIEW constant RENAME TO mine", "ALTER VIEW base RENAME TO mine"):
            with self.subTest(text):
                self.refused(text, "42501", login=ann)
        self.change("CREATE VIEW mine AS SELECT 1 AS n", login=ann)
        self.change("CREATE VIEW hidden AS SELECT * FROM mine, base")
        for text in ("DROP VIEW mine", "DROP VIEW mine CASCADE"):
            self.refused(text, "you may not see", login=ann)
        self.platform.allow("ann", "Describe", "--topic", f"{self.prefix}BASE")
        eventually("the denial of READ", lambda: "READ" in self.psql("SELECT * FROM secret", login=ann))


if __name__ == "__main__":
    unittest.main()
