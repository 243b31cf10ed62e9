"""A read waits for a view that fills, fails while the answer would be wrong, and warns while it is old."""

import functools
import json
import re
import signal
import subprocess
import threading
import unittest

from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE
from tests.sql.support.answers import AnswersTest
from tests.sql.support.results import table
from tests.sql.support.server import eventually, stream

ACCEPT_LOSS = {"highwater.accept.loss": "true"}


class ViewsTest(AnswersTest):
    def create_views(self, name):
        """The view `doubled` reads `total`, whose query this returns."""
        self.ksql(stream(name, 1))
        self.insert(name, [("a", 2), ("b", 3)])
        query = self.create(f"CREATE MATERIALIZED VIEW total WITH (kafka_topic='{name}.total') AS SELECT SUM(v) AS n FROM {name};")
        self.ksql(f"CREATE MATERIALIZED VIEW doubled WITH (kafka_topic='{name}.doubled') AS SELECT 2 * n AS n FROM total;")
        return query

    def send(self, topic, *lines):
        self.platform.tool("console-producer", "--topic", topic, "--reader-property", "parse.key=true", input="".join(f"{it}\n" for it in lines))

    def follow_advice(self, error):
        self.ksql(re.search(r"run: (ALTER .*?;)", error)[1])


class Filling(ViewsTest):
    def test_the_first_answer_of_a_view_is_complete(self):
        self.start({"highwater.sql.pull.timeout.ms": PATIENCE * 1000})
        self.ksql(stream("many", 1))
        self.produce("many", 200_000)
        self.ksql("CREATE MATERIALIZED VIEW counted AS SELECT k, COUNT(*) AS n FROM many GROUP BY k;"
                  "CREATE MATERIALIZED VIEW summed AS SELECT SUM(n) AS n FROM counted;")
        self.assertEqual(self.read("SELECT n FROM summed"), ([["200000"]], ""))

    def test_a_view_that_cannot_fill_is_refused_also_after_a_restart(self):
        settings = {"highwater.sql.pull.timeout.ms": 1000}
        self.start(settings)
        self.ksql(stream("large", 1))
        self.produce("large", 300_000)
        query = self.create("CREATE MATERIALIZED VIEW part AS SELECT COUNT(*) AS n FROM large;")
        self.ksql(f"PAUSE {query}; CREATE MATERIALIZED VIEW of_part AS SELECT 2 * n AS n FROM part;")
        for _ in range(2):
            for view, whole in ("part", "300000"), ("of_part", "600000"):
                rows, _, error = self.attempt(f"SELECT n FROM {view}")
                self.assertTrue(rows == [[whole]] or (not rows and "would be incomplete" in error), (rows, error))
            self.replace_server(settings)
        self.ksql(f"RESUME {query};")
        self.assertEqual(self.await_outcome("SELECT n FROM of_part", lambda _rows, _warnings, error: not error)[0], [["600000"]])

    def test_a_replaced_view_that_is_behind_after_a_pause_or_a_restart_warns(self):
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

    def test_a_new_table_covers_all_records_unless_its_author_has_chosen(self):
        self.start()
        self.ksql(stream("started"))
        self.insert("started", [("a", 1)] * 3)
        create = "CREATE TABLE {} AS SELECT k, COUNT(*) AS n FROM started GROUP BY k;"
        self.assertEqual(self.ksql(create.format("whole"))[0]["warnings"], [])
        self.assertEqual(self.rows("SELECT n FROM whole;"), [[3]])
        self.create(create.format("recent"), {"auto.offset.reset": "latest"})
        self.insert("started", [("a", 1)])
        self.assert_rows("SELECT n FROM whole;", [[4]])
        self.assert_rows("SELECT n FROM recent;", [[1]])


class Old(ViewsTest):
    def test_every_client_of_an_open_push_query_learns_of_a_pause_and_a_drop(self):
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

        def read_until(streams, text):
            for lines in streams:
                eventually(text, functools.partial(lambda it: text in it.readline().decode(), lines))

        errors = [program.stderr for program in programs]
        self.ksql(f"PAUSE {query};")
        read_until(asking + errors, f"The answer may be old. Query {query} is paused.")
        self.assertIn("is paused", self.ksql(f"EXPLAIN {plain_id};")[0]["queryDescription"]["condition"])
        self.ksql(f"RESUME {query};")
        read_until(asking, '{"notice":"","mayBeWrong":false}')
        read_until(errors, "no longer applies")
        self.ksql("DROP MATERIALIZED VIEW doubled;")
        read_until(asking + errors, "DOUBLED was dropped")
        *rows, error = map(json.loads, plain.read().splitlines())
        self.assertTrue(all(isinstance(row, list) for row in rows), rows)
        self.assertIn("DOUBLED was dropped", error["message"])

    def test_an_answer_has_an_age_and_warns_while_a_server_hangs(self):
        settings = {"ksql.streams.consumer.session.timeout.ms": 600_000}
        other = self.start(settings)
        self.sql = self.start(settings)
        self.ksql(stream("aging", 2))
        query = self.create("CREATE MATERIALIZED VIEW aged AS SELECT k, COUNT(*) AS n FROM aging GROUP BY k;")
        eventually("shared tasks", lambda: all(self.ksql(f"EXPLAIN {query};", it)[0]["queryDescription"]["tasksMetadata"] for it in (self.sql, other)))
        listed = "SELECT age_ms, condition FROM pg_highwater_answers WHERE relname = 'aged'"
        self.await_answer(listed, ["0", None])
        eventually("the header", lambda: self.sql.post("/query", {"ksql": "SELECT * FROM aged;"}).headers.get("Highwater-Age-Ms") == "0")
        self.assertRegex(self.shell(f"highwater sql --url {self.sql.url} -e 'SHOW QUERIES;'"), r"(?s)Age.*RUNNING.* \d+\.\d s")
        other.process.send_signal(signal.SIGSTOP)
        try:
            self.insert("aging", [("a", 1)])
            [[age, warning]] = self.await_outcome(listed, lambda rows, *_: "is behind" in (rows[0][1] or ""))[0]
            self.assertGreater(int(age), 10_000)
            self.assertRegex(warning, rf"^The answer may be old. Query {query} is behind its input. The answer's age is \d+ s.$")
            self.assertRegex(self.sql.get("/metrics").text, rf'highwater_sql_query_age_seconds{{query="{query}"[^}}]*}} \d\d')
            self.assertIn(f"{query} is old: ", self.shell(f"highwater status --bootstrap-server {self.platform.bootstrap} --sql {self.sql.url}", 2))
        finally:
            other.process.send_signal(signal.SIGCONT)
        self.await_answer("SELECT n FROM aged", ["1"])
        self.await_answer(listed, ["0", None])

    def test_a_pending_replacement_is_listed(self):
        self.start()
        query = self.create_views("pending")
        self.ksql(f"PAUSE {query}; CREATE OR REPLACE MATERIALIZED VIEW total WITH (kafka_topic='pending.total') AS SELECT SUM(2 * v) AS n FROM pending;")
        self.assertIn("2 * v", self.ksql("DESCRIBE total;")[0]["sourceDescription"]["writeQueries"][0]["replacement"])
        self.assertIn(f"{query} is being replaced.", self.shell(f"highwater sql --url {self.sql.url} -e 'SHOW QUERIES;'"))

    def test_readers_learn_that_a_view_is_paused_or_terminated(self):
        self.start()
        query = self.create_views("paused")
        self.await_answer("SELECT n FROM doubled", ["10"])
        self.ksql(f"PAUSE {query};")
        for view in ("total", "doubled"):
            self.assertIn(f"The answer may be old. Query {query} is paused.", self.read(f"SELECT n FROM {view}")[1])
        self.assertIn("is paused", self.sql.post("/query", {"ksql": "SELECT n FROM doubled;"}).headers["Highwater-Notice"])
        self.assertEqual(["is paused" in it["condition"] for it in self.ksql("SHOW QUERIES;")[0]["queries"]], [True, True])
        self.assertRegex(self.platform.tool("status", "--sql", self.sql.url), f"DOUBLED.* is incomplete: .*{query} is paused")
        self.replace_server()
        self.await_warning_of("SELECT n FROM doubled", f"{query} is paused")
        self.ksql(f"RESUME {query};")
        self.await_answer("SELECT n FROM doubled", ["10"])
        self.ksql(f"TERMINATE {query};")
        self.assertIn("was terminated", self.read("SELECT n FROM doubled")[1])

    def test_readers_learn_that_a_view_is_held(self):
        self.start()
        query = self.create_views("held")
        self.await_answer("SELECT n FROM doubled", ["10"])
        self.replace_server({"ksql.readonly.topics": "held.total"})
        self.await_warning_of("SELECT n FROM doubled", f"{query} is held")

    def test_readers_learn_that_a_view_has_failed(self):
        self.start()
        self.ksql(stream("failing", 1))
        query = self.create("CREATE MATERIALIZED VIEW strict AS SELECT SUM(v) AS n FROM failing;", {"ksql.fail.on.deserialization.error": "true"})
        self.ksql("CREATE MATERIALIZED VIEW behind AS SELECT 2 * n AS n FROM strict;")
        self.await_answer("SELECT n FROM behind", [None])
        self.platform.tool("console-producer", "--topic", "failing", input="no JSON\n")
        self.await_warning_of("SELECT n FROM behind", f"{query} has failed")
        self.replace_server()
        self.assertIn("Query ", "".join(self.attempt("SELECT n FROM behind")[1:]))
        self.await_warning_of("SELECT n FROM behind", f"{query} has failed")

    def test_readers_learn_that_a_table_below_their_view_was_terminated(self):
        self.start()
        self.ksql(stream("below", 1))
        query = self.create("CREATE TABLE per_key AS SELECT k, COUNT(*) AS n FROM below GROUP BY k;")
        self.ksql(f"CREATE MATERIALIZED VIEW above AS SELECT SUM(n) AS n FROM per_key; TERMINATE {query};")
        self.assertIn("was terminated", self.read("SELECT n FROM above")[1])


class FailedValues(ViewsTest):
    def test_reads_fail_while_a_row_fails_through_views_and_servers_and_without_local_state(self):
        self.start()
        self.ksql(table("shares") + "INSERT INTO shares VALUES ('a', 1, 1);")
        self.ksql("""CREATE MATERIALIZED VIEW percent AS SELECT 100 * COUNT(*) FILTER (WHERE v > 0) / COUNT(*) AS n FROM shares;
            CREATE MATERIALIZED VIEW ratios AS SELECT SUM(10 / v) AS n FROM shares WHERE 10 / w IS DISTINCT FROM 0;
            CREATE MATERIALIZED VIEW twice AS SELECT 2 * n AS n FROM ratios;""")
        self.await_answer("SELECT n FROM twice", ["20"])
        self.ksql("INSERT INTO shares VALUES ('b', 0, 1); INSERT INTO shares VALUES ('c', 0, 1); INSERT INTO shares VALUES ('d', 1, 0);")
        self.ksql("INSERT INTO shares VALUES ('b', 5, 1);")
        self.await_answer("SELECT n FROM percent", ["75"])
        failed = "has 2 rows in which a value fails"
        self.assertRegex(self.await_failure("SELECT n FROM twice", failed), "C22000 .*(?i:division by zero).*Correct or delete the row")
        response = self.sql.post("/query", {"ksql": "SELECT n FROM ratios;"})
        self.assertEqual((response.status, failed in response.text), (400, True))
        self.assertIn(failed, self.sql.post("/query", {"ksql": "SELECT n FROM twice EMIT CHANGES;"}).text)
        self.sql.stop(signal.SIGKILL)
        self.sql = self.start()
        self.assertIn("The answer would be", self.failure("SELECT n FROM twice"))
        self.await_failure("SELECT n FROM twice", failed)
        self.start()
        self.assertIn("The answer would be", self.failure("SELECT n FROM twice"))
        self.await_failure("SELECT n FROM twice", failed)
        self.ksql("DELETE FROM shares WHERE k = 'c';")
        self.await_failure("SELECT n FROM twice", "has 1 row in")
        self.ksql("INSERT INTO shares VALUES ('d', 2, 1);")
        self.assertEqual(self.await_outcome("SELECT n FROM twice", lambda _rows, _warnings, error: not error)[0], [["34"]])
        self.assert_rows("SELECT n FROM twice;", [[34]])

    def test_a_paused_view_does_not_bring_back_the_state_in_which_a_row_failed(self):
        self.start()
        self.ksql(table("mended") + "INSERT INTO mended VALUES ('a', 2, 1); INSERT INTO mended VALUES ('b', 0, 1);"
                  "CREATE MATERIALIZED VIEW fifths AS SELECT SUM(10 / v) AS n FROM mended;")
        query = self.create("CREATE MATERIALIZED VIEW mended_rows AS SELECT COUNT(*) AS size FROM mended;")
        self.await_answer("SELECT size FROM mended_rows", ["2"])
        self.await_failure("SELECT n FROM fifths", "has 1 row in")
        self.ksql(f"PAUSE {query};")
        eventually("the pause", lambda: self.explain(query)["phase"] == "PAUSED")
        self.ksql("INSERT INTO mended VALUES ('b', 5, 1);")
        self.await_answer("SELECT n FROM fifths", ["7"])
        both = "SELECT n, size FROM fifths, mended_rows"
        self.assertIn("is paused", self.failure(both))
        self.ksql(f"RESUME {query};")
        self.await_answer(both, ["7", "2"])

    def test_the_topic_of_a_view_lacks_a_row_while_it_fails(self):
        self.start()
        self.ksql(table("parted") + "INSERT INTO parted VALUES ('a', 2, 1); INSERT INTO parted VALUES ('b', 0, 1);")
        view = "CREATE OR REPLACE MATERIALIZED VIEW tenths AS SELECT k, 10 / v AS n FROM parted{};"
        self.ksql(view.format("") + "CREATE STREAM seen (n INT) WITH (kafka_topic='TENTHS', format='JSON');")
        self.await_failure("SELECT n FROM tenths", "has 1 row in")
        self.follow_advice(self.failure("SELECT n FROM tenths"))
        self.await_answer("SELECT * FROM tenths", ["a", "5"])
        self.ksql("INSERT INTO parted VALUES ('a', 0, 1); INSERT INTO parted VALUES ('b', 5, 1);")
        self.await_answer("SELECT * FROM tenths", ["b", "2"])
        self.ksql(view.format(" WHERE w > 0").replace(" AS S", " WITH (ON_ERROR='SKIP') AS S") + "INSERT INTO parted VALUES ('b', 0, 1); INSERT INTO parted VALUES ('a', 1, 1);")
        self.await_answer("SELECT * FROM tenths", ["a", "10"])
        self.await_answer("SELECT COUNT(*) - COUNT(n), MAX(n) FROM seen", ["0", "10"])

    def test_each_kind_of_step_recovers_with_its_row(self):
        self.start()
        self.ksql(table("parts") + "INSERT INTO parts VALUES ('a', 1, 1); INSERT INTO parts VALUES ('b', 2, 1);")
        selects = ["SELECT COUNT(*) AS n FROM parts l JOIN parts r ON l.w = r.w AND 10 / l.v > r.v",
                   "SELECT MAX(x) AS n FROM (SELECT SUM(10 / v) OVER (PARTITION BY w ORDER BY k) AS x FROM parts) s",
                   "SELECT v AS n FROM parts ORDER BY 10 / v LIMIT 1",
                   "SELECT COUNT(*) AS n FROM (SELECT 10 / v AS x FROM parts GROUP BY 10 / v) s",
                   "SELECT 10 / MIN(v) AS n FROM parts"]
        self.ksql("".join(f"CREATE MATERIALIZED VIEW step{number} AS {select};" for number, select in enumerate(selects)))
        for _ in range(2):
            for number, answer in enumerate(("4", "15", "2", "2", "10")):
                self.await_answer(f"SELECT n FROM step{number}", [answer])
            self.ksql("INSERT INTO parts VALUES ('c', 0, 1);")
            for number in range(len(selects)):
                self.await_failure(f"SELECT n FROM step{number}", "in which a value fails")
            self.ksql("DELETE FROM parts WHERE k = 'c';")

    def test_a_failed_value_of_a_stream_stays_until_the_view_avoids_or_accepts_it(self):
        self.start()
        self.ksql(stream("rates", 1))
        self.insert("rates", [("a", 5), ("a", 0)])
        view = "CREATE OR REPLACE MATERIALIZED VIEW {} AS SELECT SUM(100 / {}) AS n FROM rates;"
        self.ksql(view.format("avoids", "v") + view.format("accepts", "v") + "CREATE MATERIALIZED VIEW later AS SELECT 2 * n AS n FROM avoids;")
        self.assertIn("The answer would be wrong", self.failure("SELECT n FROM later"))
        self.follow_advice(self.failure("SELECT n FROM accepts"))
        self.assertEqual(self.read("SELECT n FROM accepts"), ([["20"]], ""))
        self.ksql(view.format("avoids", "GREATEST(v, 1)"))
        self.assertEqual(self.await_outcome("SELECT n FROM later", lambda _rows, _warnings, error: not error)[0], [["240"]])


class UnreadableRecords(ViewsTest):
    def test_reads_fail_until_the_source_skips_them_which_needs_no_rebuild(self):
        self.start()
        query = self.create_views("skipping")
        self.send("skipping", 'a\t{"v": "12,5"}', 'a\t{"v": 1}')
        failed = f"{query} cannot read a record of SKIPPING (input skipping-0, offset 2)"
        self.await_failure("SELECT n FROM doubled", failed)
        self.assertIn("ALTER STREAM SKIPPING", self.failure("SELECT SUM(v) FROM skipping"))
        self.start()
        self.await_failure("SELECT n FROM doubled", failed)
        self.replace_server()
        error = self.await_failure("SELECT n FROM total", failed)
        group = self.explain(query)["consumerGroupId"]
        self.follow_advice(error)
        self.await_answer("SELECT n FROM doubled", ["12"])
        self.await_answer("SELECT SUM(v) FROM skipping", ["6"])
        self.assertEqual(self.explain(query)["consumerGroupId"], group)
        self.ksql("ALTER STREAM skipping SET (ON_ERROR='FAIL');")
        self.await_failure("SELECT n FROM doubled", failed)

    def test_a_source_can_be_declared_to_skip_them(self):
        self.start()
        self.assertIn("ON_ERROR", self.refusal(stream("lax", 1).replace("WITH (", "WITH (ON_ERROR='maybe', ")))
        self.ksql(stream("lax", 1).replace("WITH (", "WITH (ON_ERROR='SKIP', "))
        self.send("lax", "a\tno JSON", 'a\t{"v": 1}')
        query = self.create("CREATE MATERIALIZED VIEW lax_sum AS SELECT SUM(v) AS n FROM lax;")
        self.assertEqual(self.read("SELECT n FROM lax_sum"), ([["1"]], ""))
        self.assertEqual(self.explain(query)["droppedRecords"]["unreadable"], 1)

    def test_the_row_of_a_table_is_readable_again_once_it_is_written_again(self):
        self.start()
        self.ksql(table("healing", 1) + "CREATE MATERIALIZED VIEW healed AS SELECT SUM(v) AS n FROM healing;")
        self.send("healing", 'a\t{"v": 1}', "a\tno JSON", "b\tno JSON")
        self.await_failure("SELECT n FROM healed", "Write the row again")
        self.send("healing", 'b\t{"v": 2}')
        self.replace_server()
        self.await_failure("SELECT n FROM healed", "offset 1")
        self.ksql("DELETE FROM healing WHERE k = 'a';")
        self.send("healing", 'a\t{"v": 4}')
        self.await_answer("SELECT n FROM healed", ["6"])

    def test_a_row_without_a_key_is_one(self):
        self.start()
        self.topic("--create", "keyless", "--partitions", "1")
        self.ksql(table("keyless", 1) + "INSERT INTO keyless VALUES ('a', 1, 1);")
        query = self.create("CREATE MATERIALIZED VIEW keyed AS SELECT COUNT(*) AS n FROM keyless;")
        self.platform.tool("console-producer", "--topic", "keyless", input='{"v":2}\n')
        self.await_failure("SELECT n FROM keyed", f"{query} cannot read a record of KEYLESS (input keyless-0, offset 1)")
        self.assertEqual(self.explain(query)["lastRecordError"]["message"], "A record without a key was skipped. (input keyless-0, offset 1)")
        self.replace_server()
        self.await_failure("SELECT n FROM keyed", f"{query} cannot read a record")

    def test_lost_digits_fail_views_and_pull_queries_alike(self):
        self.start()
        for name, kind, whole, cut, total in ("ints", "INT", "1.0", "19.99", "20"), ("cents", "DECIMAL(9, 2)", "12.34", "0.0049", "12.34"):
            self.ksql(f"CREATE STREAM {name} (price {kind}) WITH (kafka_topic='{name}', value_format='JSON', partitions=1);"
                      f"CREATE MATERIALIZED VIEW {name}_sum AS SELECT SUM(price) AS n FROM {name};")
            reads = f"SELECT n FROM {name}_sum", f"SELECT SUM(price) FROM {name}"
            self.send(name, f'a\t{{"price": {whole}}}')
            for read in reads:
                self.await_answer(read, [whole.removesuffix(".0")])
            self.send(name, f'a\t{{"price": {cut}}}')
            errors = [self.await_failure(read, "PRICE") for read in reads]
            self.follow_advice(errors[0])
            for read in reads:
                self.await_answer(read, [total])

    def test_ksqldbs_dialect_skips_them_and_says_so_but_a_view_of_its_result_fails(self):
        self.start()
        self.ksql(stream("tolerant", 1) + "CREATE TABLE sums AS SELECT k, SUM(v) AS n FROM tolerant GROUP BY k;"
                  "CREATE MATERIALIZED VIEW all_sums AS SELECT SUM(n) AS n FROM sums;")
        self.send("tolerant", "a\tno JSON", 'a\t{"v": 1}')
        self.assert_rows("SELECT n FROM sums;", [[1]])
        self.assertIn("cannot read a record of TOLERANT", self.sql.post("/query", {"ksql": "SELECT n FROM sums;"}).headers["Highwater-Notice"])
        for name in "sums", "all_sums":
            self.await_failure(f"SELECT n FROM {name}", "cannot read a record of TOLERANT")

    def test_a_column_that_no_record_has_is_named(self):
        self.start()
        self.topic("--create", "spelt", "--partitions", "1")
        self.platform.tool("console-producer", "--topic", "spelt", input='{"userId":1,"n":2}\n')
        declare = "CREATE OR REPLACE STREAM spelt (n INT, {} INT) WITH (kafka_topic='spelt', value_format='JSON');"
        [warning] = self.ksql(declare.format("user_id"))[0]["warnings"]
        self.assertRegex(warning["message"], "has USER_ID, which will be NULL. Their other fields: userId")
        self.assertEqual(self.ksql("DROP STREAM spelt;" + declare.format("userId"))[1]["warnings"], [])


class LostInput(ViewsTest):
    def test_a_view_of_expired_rows_is_refused_unless_the_loss_is_accepted(self):
        self.start()
        self.topic("--create", "expiring", "--partitions", "1")
        self.ksql(table("expiring", 1))
        self.insert("expiring", [("a", 1), ("b", 1), ("c", 1)])
        self.remove_records("expiring", 2)
        view = "CREATE MATERIALIZED VIEW left_over AS SELECT COUNT(*) AS n FROM expiring;"
        self.assertRegex(self.refusal(view), "would lack .* 'expiring'.*highwater.accept.loss")
        self.create(view, ACCEPT_LOSS)
        self.assertEqual(self.read("SELECT n FROM left_over"), ([["1"]], ""))

    def test_reads_fail_for_input_that_was_removed_before_it_was_read(self):
        self.start()
        query = self.create_views("overtaken")
        self.await_answer("SELECT n FROM doubled", ["10"])
        self.ksql(f"PAUSE {query};")
        self.replace_server()
        self.insert("overtaken", [("a", 1), ("a", 1), ("a", 1)])
        self.remove_records("overtaken", 4)
        self.ksql(f"RESUME {query};")
        self.await_failure("SELECT n FROM doubled", f"{query} cannot read a record of OVERTAKEN")
        self.start()
        self.await_failure("SELECT n FROM doubled", f"{query} cannot read a record of OVERTAKEN")

    def test_a_terminated_view_loses_no_history_unasked(self):
        self.start()
        query = self.create_views("ended")
        self.await_answer("SELECT n FROM total", ["5"])
        self.remove_records("ended", 1)
        self.ksql(f"TERMINATE {query};")
        view = "CREATE OR REPLACE MATERIALIZED VIEW total AS SELECT SUM(v) AS n, COUNT(*) AS size FROM ended;"
        self.assertIn("highwater.accept.loss", self.refusal(view))
        self.create(view, ACCEPT_LOSS)
        self.assertEqual(self.ksql("DESCRIBE total;")[0]["sourceDescription"]["topic"], "ended.total")


if __name__ == "__main__":
    unittest.main()
