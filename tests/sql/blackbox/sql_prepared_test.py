"""A prepared query keeps its plan, and still follows its parameters, the catalog, the session's settings and the user's rights."""

import unittest

from tests.sql.support.postgres_port import PostgresTest, Wire
from tests.sql.support.server import eventually

RUNS = 4  # the second makes the plan
LOOKUP = "SELECT v FROM shown WHERE id = $1"


class PreparedTest(PostgresTest):
    def create(self, wire, topic, count=3):
        rows = ", ".join(f"({n}, 'v{n}', {n % 5}, '2024-01-{n % 28 + 1:02}')" for n in range(count))
        for text in (f"CREATE TABLE base (id INT PRIMARY KEY, v STRING, g BIGINT, day DATE) WITH (kafka_topic='{topic}', format='JSON', partitions=4)",
                     f"CREATE MATERIALIZED VIEW shown WITH (kafka_topic='{topic}_shown') AS SELECT * FROM base",
                     f"INSERT INTO base VALUES {rows}"):
            self.assertEqual(wire.run(text), [])
        self.assertEqual(wire.run("SELECT count(*) FROM shown"), [str(count)])

    def prepare(self, wire, text, values, expected):
        for _ in range(RUNS):
            self.assertEqual(wire.run(text, *values), expected, text)


class Plans(PreparedTest):
    def assert_same_as_written(self, wire):
        numbers, texts = ["3", "0", "39", "-1", "17", "2147483647"], ["v3", "", "v1", "' OR ''='", "v39"]
        cases = [("SELECT v FROM shown WHERE id = $1", numbers), ("SELECT v FROM shown WHERE id > $1 ORDER BY id LIMIT 3", numbers),
                 ("SELECT v FROM shown WHERE id IN ($1, 5) OR id BETWEEN 36 AND $1 ORDER BY id DESC", numbers),
                 ("SELECT id FROM shown WHERE v >= $1 ORDER BY v LIMIT 2", texts), ("SELECT id FROM shown WHERE v LIKE $1 || '%' ORDER BY 1", texts),
                 ("SELECT count(*) FROM shown WHERE g = $1", [*numbers, "5000000000"]), ("SELECT max(id) FROM shown WHERE id <= $1 AND id > -9 HAVING count(*) > 0", numbers),
                 ("SELECT id FROM shown WHERE day = $1 ORDER BY 1", ["2024-01-02", "2024-01-09", "2023-01-01", "2024-01-28", "infinity"]),
                 ("SELECT id FROM shown ORDER BY id LIMIT $1", ["1", "1", "1", "2", "0", "1"]), ("SELECT v || $1 FROM shown WHERE id = 1", texts),
                 ("SELECT id FROM shown WHERE id = ANY($1) ORDER BY 1", ["{1}", "{1}", "{1}", "{2,3}", "{}"]),
                 ("SELECT b.id FROM shown a JOIN shown b ON a.g = b.g WHERE a.id = $1 ORDER BY 1", numbers),
                 ("SELECT a.id FROM shown a LEFT JOIN shown b ON a.id = b.g WHERE a.id < 7 AND (b.id IS NULL OR b.id = $1) ORDER BY 1", numbers),
                 ("SELECT id FROM shown a WHERE EXISTS (SELECT 1 FROM shown b WHERE b.g = a.id AND b.id > $1) ORDER BY 1", numbers)]
        for text, values in cases:
            for value in values * 2:
                with self.subTest(text, value=value):
                    literal = value if values[0].isdigit() else "'" + value.replace("'", "''") + "'"
                    self.assertEqual(wire.run(text, value), wire.run(text.replace("$1", literal)))

    def test_a_kept_plan_gives_the_answers_of_the_written_values(self):
        first = self.start()
        writer = Wire(self, self.port)
        self.create(writer, "values", 40)
        self.assertEqual(writer.run("CREATE INDEX ON shown (v)"), [])
        wire = Wire(self, self.port)
        self.assert_same_as_written(wire)
        self.prepare(wire, LOOKUP, ["1"], ["v1"])
        self.assertEqual(wire.run(None, "x") + wire.run(None, "2"), ["22P02", "v2"])
        self.prepare(wire, "SELECT id FROM shown WHERE id = 1 AND 10 / $1 > 0", ["1"], ["1"])
        self.assertEqual(wire.run(None, "0"), ["22000"])
        servers, query = (first, self.start()), self.ksql("SHOW QUERIES;")[0]["queries"][0]["id"]
        eventually("shared tasks", lambda: all(self.ksql(f"EXPLAIN {query};", it)[0]["queryDescription"]["tasksMetadata"] for it in servers))
        self.assert_same_as_written(wire)

    def test_limit_0_waits_for_a_view_as_any_query_does(self):
        self.start()
        wire = Wire(self, self.port)
        self.create(wire, "limited")
        self.assertEqual(wire.run("CREATE MATERIALIZED VIEW filling AS SELECT id, v FROM base") + wire.run("SELECT id FROM filling LIMIT $1", "0"), [])
        self.assertEqual(wire.run(None, "-1"), ["2201W"])

    def test_a_kept_plan_follows_the_catalog_and_the_session(self):
        self.start()
        other, wire = Wire(self, self.port), Wire(self, self.port)
        self.create(other, "followed")
        self.prepare(wire, LOOKUP, ["1"], ["v1"])
        self.assertEqual(other.run("INSERT INTO base (id, v) VALUES (1, 'new')"), [])
        eventually("the change", lambda: wire.run(None, "1") == ["new"])
        self.assertEqual(other.run("CREATE OR REPLACE MATERIALIZED VIEW shown WITH (kafka_topic='followed_shown') AS SELECT id, upper(v) AS v, g, day FROM base"), [])
        eventually("the replacement", lambda: wire.run(None, "1") == ["NEW"])
        self.assertEqual(other.run("CREATE VIEW plain AS SELECT id, v FROM shown"), [])
        self.prepare(wire, "SELECT v FROM plain WHERE id = $1", ["2"], ["V2"])
        self.assertEqual(other.run("CREATE OR REPLACE VIEW plain AS SELECT id, v || '!' AS v FROM shown") + wire.run(None, "2"), ["V2!"])
        self.assertEqual(other.run("DROP VIEW plain") + wire.run(None, "2"), ["42P01"])
        zoned = "SELECT day::timestamptz FROM shown WHERE id = $1"
        self.prepare(wire, zoned, ["0"], ["2024-01-01 00:00:00+00"])
        self.assertEqual(wire.run("SET TIME ZONE 'Asia/Tokyo'") + wire.run(zoned, "0"), ["2024-01-01 00:00:00+09"])
        scan = "SELECT id FROM shown WHERE v = $1"
        self.prepare(wire, scan, ["V2"], ["2"])
        self.assertEqual(wire.run("SET 'ksql.query.pull.table.scan.enabled' = 'false'") + wire.run(scan, "V2"), ["42000"])
        self.assertEqual(wire.run("RESET ALL"), [])
        # A session reads its own changes.
        self.prepare(wire, LOOKUP, ["2"], ["V2"])
        self.assertEqual(wire.run("INSERT INTO base (id, v) VALUES (2, 'own')") + wire.run(LOOKUP, "2"), ["OWN"])
        self.assertEqual(other.run("DROP MATERIALIZED VIEW shown") + wire.run(None, "2"), ["42P01"])
        self.assertEqual(other.run("CREATE MATERIALIZED VIEW shown AS SELECT id, g AS v FROM base") + wire.run(None, "0"), ["0A000"])


class Rights(PreparedTest):
    secure = True

    def test_a_kept_plan_ends_with_the_right_to_read(self):
        login = self.platform.add_user("ann")
        self.platform.allow("ann", "Describe", "--topic", "guarded_shown")
        self.platform.allow("ann", "Read", "--topic", "guarded_shown")
        self.start({"highwater.login.cache.ms": 300})
        self.create(Wire(self, self.port, self.platform.auth), "guarded")
        wires = {LOOKUP: Wire(self, self.port, login), "SELECT max(v) FROM shown WHERE g = $1": Wire(self, self.port, login)}
        for text, wire in wires.items():
            self.prepare(wire, text, ["1"], ["v1"])
        self.platform.tool("acls", "--remove", "--force", "--allow-principal", "User:ann", "--operation", "Read", "--topic", "guarded_shown")
        for wire in wires.values():
            eventually("the refusal", lambda wire=wire: wire.run(None, "1") == ["42501"])
            self.assertEqual([wire.run(None, "2") for _ in range(RUNS)], [["42501"]] * RUNS)
        self.assertRegex(self.sql.output, 'User:ann.*"SHOWN" outcome=denied')


if __name__ == "__main__":
    unittest.main()
