"""The life of a view: where it starts, how it is replaced, and how it follows its sources."""

import json
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.sql.oracle.topics import Topics
from tests.sql.support.results import table
from tests.sql.support.server import EARLIEST, eventually, stream
from tests.sql.support.topics import TopicsTest

VIEW = "CREATE OR REPLACE MATERIALIZED VIEW {0}_v AS SELECT k, {1} FROM {0} {2} GROUP BY k {3};"
ROWS = [[f"k{n:02}", n] for n in range(40)]
LARGE = 5_000_000_000


def view(name, columns="SUM(v) AS total", where="", having=""):
    return VIEW.format(name, columns, where, having)


def replacing(text):
    return text.replace("CREATE", "CREATE OR REPLACE")


class Views(TopicsTest):
    def broker(self):
        topics = Topics(self.platform.node.port)
        self.addCleanup(topics.speaker.close)
        return topics

    def await_replaced(self, query):
        eventually("the end of the replacement", lambda: self.explain(query)["replacement"] is None)

    def written(self, topic):
        """The committed values of a topic with one partition."""
        topics = self.broker()
        return [each.value and json.loads(each.value) for each in topics.read(topic, 0, topics.ends({topic: 1}, is_committed=True)[topic, 0])]

    def warnings(self, text):
        return " ".join(each["message"] for each in self.ksql(text)[-1]["warnings"])

    def test_a_replaced_view_and_its_reader_agree(self):
        self.start()
        self.ksql(stream("agree", 1))
        self.insert("agree", ROWS)
        self.create(view("agree"))
        self.create("CREATE MATERIALIZED VIEW agree_all AS SELECT SUM(total) AS total FROM agree_v;")
        difference = "SELECT (SELECT SUM(total) FROM agree_v) - total, total FROM agree_all;"
        self.assert_rows(difference, [[0, 780]])

        def has_changed():
            (row,) = self.rows(difference)
            self.assertEqual(row[0], 0)
            return row[1] != 780

        with ThreadPoolExecutor(1) as pool:
            replaced = pool.submit(self.ksql, view("agree", where="WHERE v < 10"))
            while not has_changed():
                assert not replaced.done() or replaced.result()

    def sum_expired(self, name):
        """A view with the total 10, whose stream has only two of its records left."""
        self.start()
        self.ksql(stream(name, 1))
        self.insert(name, [("a", 1)] * 10)
        query = self.create(view(name), EARLIEST)
        self.assert_rows(f"SELECT total FROM {name}_v;", [[10]])
        self.remove_records(name, 8)
        return query

    def test_a_view_covers_all_its_input_unless_a_start_is_set(self):
        self.start()
        self.ksql(stream("early", 1))
        self.insert("early", [("a", 5), ("a", 7)])
        select = "AS SELECT k, SUM(v) AS total FROM early GROUP BY k;"
        self.ksql(f"CREATE MATERIALIZED VIEW whole {select} CREATE TABLE as_ksql {select}")
        query = self.create(view("early"), {"auto.offset.reset": "latest"})
        self.insert("early", [("a", 100)])
        for name, total in ("whole", 112), ("as_ksql", 112), ("early_v", 100):
            self.assert_rows(f"SELECT total FROM {name};", [[total]])
        self.create(view("early", "COUNT(*) AS n"), {"auto.offset.reset": "latest"})
        self.await_replaced(query)
        self.assertEqual(self.rows("SELECT * FROM early_v;"), [["a", 1]])

    def test_expired_history_is_kept_in_place_and_lost_only_with_consent(self):
        query = self.sum_expired("old")
        self.ksql(view("old", "SUM(v) * 2 AS twice, SUM(v) AS total"))
        self.assertEqual(self.rows("SELECT * FROM old_v;"), [["a", 20, 10]])
        eventually("the new row in the topic", lambda: self.written("OLD_V")[-1:] == [{"TWICE": 20, "TOTAL": 10}])
        self.assertEqual(self.explain(query)["queryWarnings"], [])
        counting = view("old", "SUM(v) AS total, COUNT(*) AS n")
        self.assertIn("would lose the records that expired", self.refusal(counting, streamsProperties=EARLIEST))
        self.ksql("SET 'highwater.accept.loss' = 'true';" + counting)
        self.await_replaced(query)
        self.assertEqual(self.rows("SELECT * FROM old_v;"), [["a", 2, 2]])

    def test_groups_of_a_table_get_another_having_in_place(self):
        self.start()
        self.ksql(table("grouped", 1))
        self.insert("grouped", ROWS)
        query = self.create(view("grouped", where="WHERE v < 30", having="HAVING SUM(v) < 3"))
        group = self.explain(query)["consumerGroupId"]
        self.assert_rows("SELECT * FROM grouped_v;", ROWS[:3])
        self.ksql(view("grouped", where="WHERE v < 30", having="HAVING SUM(v) > 27"))
        self.assert_rows("SELECT * FROM grouped_v;", ROWS[28:30])
        self.insert("grouped", [("k28", 35), ("k29", 1), ("k00", 29)])
        self.assert_rows("SELECT * FROM grouped_v;", [["k00", 29]])
        self.assertEqual(self.explain(query)["consumerGroupId"], group)

    def test_readers_keep_the_old_answer_until_the_switch_also_across_a_crash(self):
        self.start({"ksql.streams.consumer.session.timeout.ms": 6000})
        self.ksql(stream("raw", 1))
        feeder = self.create("CREATE MATERIALIZED VIEW fed AS SELECT * FROM raw;")
        query = self.create(view("fed"))
        self.create("CREATE MATERIALIZED VIEW fed_all AS SELECT SUM(total) AS total FROM fed_v;")
        self.insert("raw", [("a", 1), ("b", 2), ("c", 1), ("c", 3)])
        self.assert_rows("SELECT total FROM fed_all;", [[7]])
        before, old_group = self.written("FED_V"), self.explain(query)["consumerGroupId"]
        # The rebuild cannot catch up while the feeder has a record to read.
        self.ksql(f"PAUSE {feeder}; PAUSE {query};")
        eventually("the pause", lambda: self.explain(feeder)["phase"] == "PAUSED")
        self.insert("raw", [("b", 0)])
        self.assertIn("is being rebuilt", self.warnings(view("fed", where="WHERE v > 1")))
        self.ksql(f"RESUME {query};")
        eventually("the wait", lambda: "queries that write" in self.explain(query)["replacementProgress"])
        self.assertEqual(self.rows("SELECT * FROM fed_v;"), [["a", 1], ["b", 2], ["c", 4]])
        self.assertEqual(self.written("FED_V"), before)
        self.sql.kill()
        self.restart()
        self.ksql(f"RESUME {feeder};")
        self.await_replaced(query)
        self.assertEqual(self.rows("SELECT * FROM fed_v;"), [["b", 2], ["c", 3]])
        self.assert_rows("SELECT total FROM fed_all;", [[5]])
        # The earlier query may have repeated the row of b.
        self.assertEqual([row for row in self.written("FED_V")[len(before):] if row != {"TOTAL": 2}], [None, {"TOTAL": 3}])
        self.insert("raw", [("c", 10)])
        self.assert_rows("SELECT total FROM fed_all;", [[15]])
        topics = self.broker()
        left = (f"{old_group}-", f"{self.explain(query)['consumerGroupId']}-staged")
        eventually("the cleanup", lambda: not any(name.startswith(left) for name in topics.partition_counts()))

    def test_one_script_adds_a_column_to_a_chain_of_views(self):
        self.start()
        self.ksql(stream("chain"))
        self.insert("chain", ROWS)
        top = "CREATE OR REPLACE MATERIALIZED VIEW chain_top AS SELECT SUM(total) AS total {} FROM chain_v;"
        first, second = self.create(view("chain")), self.create(top.format(""))
        self.assertIn("while a query reads it", self.refusal(view("chain", "COUNT(*) AS n")))
        self.ksql(f"PAUSE {first}; PAUSE {second};" + view("chain", "SUM(v) AS total, COUNT(*) AS n") + top.format(", SUM(n) AS n") + "RESUME ALL;")
        self.await_replaced(second)
        self.assertEqual(self.rows("SELECT total, n FROM chain_top;"), [[780, 40]])

    def test_views_follow_a_column_that_becomes_wider(self):
        self.sum_expired("wide")
        self.ksql("CREATE MATERIALIZED VIEW wide_max AS SELECT k, MAX(v) AS most FROM wide GROUP BY k;"
                  "CREATE MATERIALIZED VIEW wide_top AS SELECT MAX(most) AS most FROM wide_max;"
                  "CREATE MATERIALIZED VIEW wide_mean AS SELECT AVG(v) AS mean FROM wide;")
        self.assert_rows("SELECT mean FROM wide_mean;", [[1]])
        self.assertEqual(self.warnings(replacing(stream("wide", 1)).replace("INT", "BIGINT")), "")
        self.insert("wide", [("a", LARGE + 2)])
        self.assert_rows("SELECT total FROM wide_v;", [[LARGE + 12]])
        self.assert_rows("SELECT mean FROM wide_mean;", [[(LARGE + 4) / 3]])
        self.assert_rows("SELECT most FROM wide_top;", [[LARGE + 2]])

    def test_a_source_table_and_a_copy_get_what_the_records_already_have(self):
        self.start()
        declared = "{} (k STRING PRIMARY KEY, {}) WITH (kafka_topic='rich', value_format='JSON', partitions=1);"
        few, many = "s STRUCT<a INT>", "s STRUCT<a INT, b INT>, w INT"
        self.ksql(declared.format("CREATE TABLE rich", many) + "INSERT INTO rich VALUES ('a', STRUCT(a := 1, b := 2), 3);")
        self.ksql(declared.format("CREATE SOURCE TABLE poor", few) + "CREATE MATERIALIZED VIEW poor_v AS SELECT SUM(s->a) AS a FROM poor;")
        copy = "CREATE OR REPLACE TABLE poor_copy AS SELECT * FROM poor;"
        self.ksql(copy)
        self.assert_rows("SELECT * FROM poor_copy;", [["a", {"A": 1}]])
        for name, text in ("poor", declared.format("CREATE OR REPLACE SOURCE TABLE poor", many)), ("poor_copy", copy):
            self.await_replaced(query := self.create(text))
            self.assertEqual(self.rows(f"SELECT * FROM {name};"), [["a", {"A": 1, "B": 2}, 3]])
            self.assertEqual(self.explain(query)["queryWarnings"], [])
        self.ksql("INSERT INTO rich VALUES ('b', STRUCT(a := 4, b := 5), 6);")
        self.assert_rows("SELECT a FROM poor_v;", [[5]])

    def test_tables_go_on_after_partitions_are_added(self):
        self.start()
        self.ksql(table("more") + stream("events"))
        self.insert("more", ROWS)
        self.ksql(table("more", kind="SOURCE TABLE").replace("TABLE more", "TABLE more_t"))
        self.insert("events", [("before", 1)])
        self.ksql("CREATE MATERIALIZED VIEW more_v AS SELECT COUNT(*) AS n, SUM(v) AS total FROM more;")
        self.create("CREATE TABLE sums AS SELECT k, SUM(v) AS total FROM events GROUP BY k;", {"auto.offset.reset": "latest"})
        self.insert("events", ROWS)
        self.assert_rows("SELECT n, total FROM more_v;", [[40, 780]])
        self.assert_rows("SELECT * FROM sums;", ROWS)
        for name in "more", "events":
            self.topic("--alter", name, "--partitions", "3")
            self.insert(name, [(key, 1) for key, _ in ROWS])
        self.assert_rows("SELECT n, total FROM more_v;", [[40, 40]])
        self.assert_rows("SELECT v FROM more_t;", [[1]] * 40)
        self.assert_rows("SELECT * FROM sums;", [[key, value + 1] for key, value in ROWS])

    def test_a_stream_that_is_created_again_warns_of_its_earlier_rows(self):
        self.start()
        copy = "CREATE STREAM again_c AS SELECT * FROM again;"
        self.assertEqual(self.warnings(stream("again", 1) + copy), "")
        self.insert("again", [("a", 1)])
        self.assert_rows("SELECT v FROM again_c;", [[1]])
        self.assertIn("rows of an earlier query", self.warnings("DROP STREAM again_c;" + copy))
        self.assertEqual(self.warnings("DROP STREAM again_c DELETE TOPIC;" + copy), "")


if __name__ == "__main__":
    unittest.main()
