"""Pull queries: ORDER BY, replaced tables, and keys in unexpected partitions."""

import unittest

from tests.harness.wire.keyed_records import murmur2
from tests.sql.support.results import ResultsTest, table
from tests.sql.support.server import eventually, stream


class Pull(ResultsTest):
    def test_a_replaced_query_applies_to_the_rows_that_it_has(self):
        self.start()
        self.ksql(table("people", 1) + "CREATE TABLE copy AS SELECT k, v FROM people; CREATE TABLE ids AS SELECT k, UUID() AS id FROM people;")
        self.write("people", 0, ("a", {"v": 0, "w": 30}, 0), ("b", {"v": 1, "w": 40}, 0))
        self.assert_rows("SELECT * FROM copy;", [["a", 0], ["b", 1]])
        self.assert_rows("SELECT * FROM ids;", self.result("SELECT * FROM ids EMIT CHANGES LIMIT 2;"))
        self.ksql("CREATE OR REPLACE TABLE copy AS SELECT k, v, w FROM people;")
        self.assertEqual(self.rows("SELECT * FROM copy;"), [["a", 0, 30], ["b", 1, 40]])
        self.ksql("CREATE OR REPLACE TABLE copy AS SELECT k, v, w FROM people WHERE v > 0;")
        self.assertEqual(self.rows("SELECT k FROM copy WHERE k IN ('a', 'b');"), [["b"]])
        self.write("people", 0, ("never", {"v": 0}, 0), ("never", None, 0), ("a", None, 0), ("c", {"v": 2}, 0))
        self.assert_rows("SELECT k FROM copy;", [["b"], ["c"]])
        eventually("the last row in the topic", lambda: '"V":2' in self.platform.committed("COPY"))
        self.assertNotIn("never", self.platform.committed("COPY", "--keys", ":"))

    def test_two_servers_find_keys_of_another_partitioner_and_sort_them(self):
        servers = [self.start(), self.start()]
        query = self.create(table("placed", 4, "SOURCE TABLE"))
        eventually("shared tasks", lambda: [len(self.explain(query, server)["tasksMetadata"]) for server in servers] == [4, 4])
        rows = [[f"k{n}", None if n % 5 == 0 else n % 3, n] for n in range(20)]
        for key, v, w in rows:
            self.write("placed", (murmur2(key.encode()) + w) % 4, (key, {"v": v, "w": w}, 0))
        keys = tuple(row[0] for row in rows)
        by_v = sorted(rows, key=lambda row: (row[1] is None, row[1], -row[2]))
        for server in servers:
            self.assert_rows("SELECT * FROM placed;", rows, server)
            self.assertEqual([self.rows(f"SELECT * FROM placed WHERE k = '{key}';", server) for key in keys], [[row] for row in rows])
            self.assertEqual(self.rows(f"SELECT * FROM placed WHERE k IN {(*keys, 'none')};", server), sorted(rows))
            self.assertEqual(self.result("SELECT * FROM placed ORDER BY v, w DESC;", server=server), by_v)
            self.assertEqual(self.result("SELECT k FROM placed ORDER BY v + 1, w DESC LIMIT 7;", server=server), [row[:1] for row in by_v[:7]])
            self.assertEqual(self.result("SELECT * FROM placed WHERE k > 'k10' ORDER BY k LIMIT 3 OFFSET 1;", server=server), sorted(rows)[4:7])
            self.assertEqual(self.result("SELECT * FROM placed WHERE k LIKE 'k1%' ORDER BY k DESC LIMIT 2;", server=server), [rows[19], rows[18]])

    def test_a_server_without_memory_for_its_first_rows_sends_them_all(self):
        servers = [self.start(), self.start({"highwater.sql.push.max.state.bytes": 1})]
        query = self.create(table("spread", 2, "SOURCE TABLE"))
        eventually("shared tasks", lambda: all(self.explain(query, server)["tasksMetadata"] for server in servers))
        for partition in range(2):
            self.write("spread", partition, *[(str(n), {"v": n}, 0) for n in range(partition, 20, 2)])
        eventually("the first rows", lambda: self.result("SELECT v FROM spread ORDER BY v DESC LIMIT 6;") == [[n] for n in range(19, 13, -1)])
        refused = servers[1].post("/query", {"ksql": "SELECT v FROM spread ORDER BY v;"})
        self.assertEqual(refused.status, 400)
        self.assertIn("highwater.sql.push.max.state.bytes", refused.text)

    def test_order_by_on_a_stream(self):
        self.start({"highwater.sql.push.max.state.bytes": 20_000})
        self.ksql(stream("sorted") + stream("large"))
        self.assertEqual(self.result("SELECT * FROM sorted ORDER BY v LIMIT 9;"), [])
        self.assertIn("needs a LIMIT", self.sql.post("/query", {"ksql": "SELECT * FROM sorted ORDER BY v;"}).text)
        self.insert("sorted", [("a", 2), ("b", None), ("c", -1), ("d", 2)])
        for order, keys in (("v, k LIMIT 9", "cadb"), ("v DESC, 1 DESC LIMIT 9", "bdac"), ("v NULLS FIRST, k LIMIT 9", "bcad"),
                            ("v DESC NULLS LAST, k LIMIT 3", "adc"),
                            ("ABS(v), sorted.k LIMIT 2", "ca"), ("k LIMIT 0", "")):
            self.assertEqual(self.result(f"SELECT k FROM sorted ORDER BY {order};"), [[key] for key in keys], order)
        self.assertEqual(self.result("SELECT -v AS v FROM sorted ORDER BY v LIMIT 3;"), [[-2], [-2], [1]])
        for order, cause in (("2", "from 1 to 1"), ("'v'", "from 1 to 1"), ("nothing", "NOTHING"), ("ARRAY[v]", "be ordered"), ("SUM(v)", "SUM"),
                             ("EXPLODE(ARRAY[v])", "EXPLODE"), ("v EMIT CHANGES", "A push query cannot")):
            self.assertIn(cause, self.sql.post("/query", {"ksql": f"SELECT k FROM sorted ORDER BY {order} LIMIT 9;"}).json()["message"])
        self.assertIn("A stream cannot", self.refusal("CREATE STREAM more AS SELECT * FROM sorted EMIT CHANGES ORDER BY v;"))

        self.insert("large", [(str(n), n) for n in range(1000)])
        self.assertIn("The rows to sort exceed", self.sql.post("/query", {"ksql": "SELECT * FROM large ORDER BY v LIMIT 1000;"}).text)
        self.assertEqual(self.result("SELECT v FROM large ORDER BY v DESC LIMIT 2;"), [[999], [998]])
        self.assertEqual(self.sql.metrics()["highwater_sql_push_state_bytes"], 0)


if __name__ == "__main__":
    unittest.main()
