"""After a table is replaced or created again, its readers have the rows that a pull query finds in it."""

import unittest

from tests.sql.support.results import ResultsTest, table
from tests.sql.support.server import EARLIEST, eventually, stream

SUMS = "CREATE OR REPLACE TABLE {0}_x AS SELECT k, SUM(v) AS n FROM {0} {1} GROUP BY k {2};"
ROWS = [[f"k{n}", n] for n in range(1, 9)]


class Replace(ResultsTest):
    def create_sums(self, name):
        self.start()
        self.ksql(stream(name))
        self.insert(name, ROWS)
        query = self.create(SUMS.format(name, "", ""), EARLIEST)
        # Unlike a pull query, this shows that the rows are in the topic.
        self.assertEqual(self.rows(f"SELECT * FROM {name}_x EMIT CHANGES LIMIT {len(ROWS)};", properties=EARLIEST), ROWS)
        return query

    def copy(self, name):
        self.create(f"CREATE TABLE {name}_y AS SELECT * FROM {name}_x;")

    def test_a_table_that_is_dropped_and_created_again_loses_its_earlier_rows(self):
        self.create_sums("dropped")
        self.ksql("DROP TABLE dropped_x;")
        other = self.start()  # it learns from the commands who wrote the topic
        created = self.ksql(SUMS.format("dropped", "WHERE v < 4", ""), other, streamsProperties=EARLIEST)[0]
        self.assertIn("Deleted 8 rows", created["commandStatus"]["message"])
        self.assertEqual(created["warnings"], [])
        self.assertEqual(other.stop(), 0)
        self.copy("dropped")
        self.assert_rows("SELECT * FROM dropped_y;", ROWS[:3])

    def test_a_running_top_n_loses_the_rows_of_a_terminated_query(self):
        query = self.create_sums("ranked")
        self.create("CREATE TABLE ranked_top AS SELECT r, k FROM (SELECT *, ROW_NUMBER() OVER (ORDER BY n DESC) AS r FROM ranked_x) WHERE r <= 1;")
        self.assert_rows("SELECT * FROM ranked_top;", [[1, "k8"]])
        self.ksql(f"TERMINATE {query};")
        self.create(SUMS.format("ranked", "WHERE v < 4", ""), EARLIEST)
        self.assert_rows("SELECT * FROM ranked_top;", [[1, "k3"]])
        self.copy("ranked")
        self.assert_rows("SELECT * FROM ranked_y;", ROWS[:3])

    def test_the_records_of_another_producer_stay_with_a_warning(self):
        self.create_sums("foreign")
        self.ksql("DROP TABLE foreign_x;")
        self.platform.tool("topics", "--delete", "--topic", "FOREIGN_X")
        eventually("no topic", lambda: "FOREIGN_X" not in self.topics())
        self.platform.tool("topics", "--create", "--topic", "FOREIGN_X", "--partitions", "2")
        self.write("FOREIGN_X", 0, ("mine", {"N": 1}, 0))
        eventually("the topic", lambda: "FOREIGN_X" in self.topics())
        created = self.ksql(SUMS.format("foreign", "WHERE v < 0", ""))[0]
        self.assertIn("keeps its earlier records", created["warnings"][0]["message"])
        self.copy("foreign")
        self.assert_rows("SELECT * FROM foreign_y;", [["mine", 1]])

    def test_a_view_refuses_a_topic_with_other_records(self):
        self.start()
        self.ksql(stream("used"))
        self.insert("used", ROWS)
        self.platform.tool("topics", "--create", "--topic", "USED_X", "--partitions", "2")
        self.write("USED_X", 0, ("mine", {"N": 1}, 0))
        for select in "SELECT k, SUM(v) AS n FROM used GROUP BY k", "SELECT * FROM used":
            self.assertIn("Topic 'USED_X' already has records", self.refusal(f"CREATE MATERIALIZED VIEW used_x AS {select};"))
        self.create("CREATE MATERIALIZED VIEW used_x WITH (kafka_topic='used_other') AS SELECT k, SUM(v) AS n FROM used GROUP BY k;")
        self.assert_rows("SELECT * FROM used_x;", ROWS)

    def assert_kept(self, name):
        for _ in range(2):
            created = self.ksql(SUMS.format(name, "", ""))[0]
            self.assertIn("keeps its earlier records", created["warnings"][0]["message"])
            self.assertNotIn("Deleted", created["commandStatus"]["message"])
            self.ksql(f"DROP TABLE {name}_x;")

    def test_a_row_that_was_written_after_the_query_ended_is_never_deleted(self):
        self.create_sums("later")
        self.ksql("DROP TABLE later_x;")
        self.write("LATER_X", 0, ("mine", {"N": 1}, 0))
        self.assert_kept("later")

    def test_an_inserted_row_is_never_deleted(self):
        self.create_sums("inserted")
        self.ksql("INSERT INTO inserted_x VALUES ('mine', 1); DROP TABLE inserted_x;")
        self.assert_kept("inserted")

    def test_the_rows_of_a_second_query_are_never_deleted(self):
        self.create_sums("shared")
        self.ksql("CREATE TABLE shared_too WITH (kafka_topic='SHARED_X') AS SELECT k, MAX(v) AS n FROM shared GROUP BY k;"
                  "DROP TABLE shared_too; DROP TABLE shared_x;")
        self.assert_kept("shared")

    def test_an_extended_query_is_exactly_once_also_after_a_replacement(self):
        self.start()
        self.ksql(stream("clicks"))
        view = "CREATE OR REPLACE MATERIALIZED VIEW {} AS SELECT k, COUNT(*) AS n FROM clicks GROUP BY k;"
        queries = [self.create(view.format("counted")), self.create(view.format("counted")),
                   self.create(view.format("chosen"), {"processing.guarantee": "at_least_once"}),
                   self.create("CREATE MATERIALIZED VIEW copied AS SELECT * FROM clicks;")]
        self.assertEqual([self.explain(query)["processingGuarantee"] for query in queries], ["exactly_once_v2"] * 2 + ["at_least_once", "exactly_once_v2"])

    def test_a_new_having_reaches_readers(self):
        self.create_sums("kept")
        self.copy("kept")
        self.assert_rows("SELECT * FROM kept_y;", ROWS)
        self.ksql(SUMS.format("kept", "", "HAVING SUM(v) < 4"))
        self.assert_rows("SELECT * FROM kept_y;", ROWS[:3])
        self.ksql(SUMS.format("kept", "", "HAVING SUM(v) > 6"))
        self.assert_rows("SELECT * FROM kept_y;", ROWS[6:])

    def test_a_new_filter_and_a_new_column_reach_readers(self):
        self.start()
        self.ksql(table("people", 1) + "CREATE TABLE people_x AS SELECT k, v FROM people WHERE v < 2;")
        self.write("people", 0, *((f"k{n}", {"v": n, "w": -n}, n) for n in range(3)))
        self.copy("people")
        self.assert_rows("SELECT * FROM people_y;", [["k0", 0], ["k1", 1]])
        self.ksql("CREATE OR REPLACE TABLE people_x AS SELECT k, v, w FROM people WHERE v > 0;")
        self.assert_rows("SELECT * FROM people_y;", [["k1", 1], ["k2", 2]])
        self.create("CREATE TABLE people_z AS SELECT k, w FROM people_x;")
        self.assert_rows("SELECT * FROM people_z;", [["k1", -1], ["k2", -2]])


if __name__ == "__main__":
    unittest.main()
