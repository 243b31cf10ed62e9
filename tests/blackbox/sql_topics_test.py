"""SQL queries while their topics are deleted, recreated, extended or trimmed, and while their group loses its offsets."""

import http.client
import json
import shutil
import unittest
from pathlib import Path

from sql_server_test import EARLIEST, SqlTest, eventually, stream

QUICK = {"metadata.max.age.ms": 200, "ksql.query.retry.backoff.initial.ms": 200}
COUNT = "CREATE TABLE {0}_n AS SELECT k, COUNT(*) AS n FROM {0} GROUP BY k;"
# Its GROUP BY needs a repartition topic.
REGROUP = "CREATE TABLE {0}_r AS SELECT UCASE(k) AS k, COUNT(*) AS n FROM {0} GROUP BY UCASE(k);"
COPY = "CREATE STREAM {0}_c AS SELECT * FROM {0};"


class TopicsTest(SqlTest):
    def start(self, settings=None):
        return super().start(QUICK | (settings or {}))

    def create(self, text, properties=None):
        return self.ksql(text, streamsProperties=properties or {})[0]["commandStatus"]["queryId"]

    def explain(self, query):
        return self.ksql(f"EXPLAIN {query};")[0]["queryDescription"]

    def await_error(self, query, cause, phase="RETRYING"):
        def has_it():
            found = self.explain(query)
            return (found["state"], found.get("phase")) == ("ERROR", phase) and cause in found["lastError"]
        eventually(f"'{cause}' in {query}", has_it)

    def await_warning(self, query, text):
        eventually(f"'{text}' in {query}", lambda: any(text in entry["message"] for entry in self.explain(query).get("queryWarnings", [])))

    def topic(self, action, name, *more):
        self.platform.tool("topics", action, "--topic", name, *more)

    def recreate(self, name, partitions=1):
        self.topic("--delete", name)
        self.topic("--create", name, "--partitions", str(partitions))

    def produce(self, topic, count):
        self.platform.tool("console-producer", "--topic", topic, "--reader-property", "parse.key=true", input='a\t{"v": 1}\n' * count)

    def remove_records(self, topic, below):
        plan = Path(self.folder, "delete.json")
        plan.write_text(json.dumps({"partitions": [{"topic": topic, "partition": 0, "offset": below}], "version": 1}))
        self.platform.tool("delete-records", "--offset-json-file", str(plan))

    def stop(self):
        self.assertEqual(self.sql.stop(), 0, self.sql.output)

    def restart(self):
        self.sql.start().wait_ready()

    def assert_counts(self, name, count):
        self.assert_rows(f"SELECT n FROM {name}_n;", [[count]])
        self.assert_rows(f"SELECT n FROM {name}_r;", [[count]])
        self.assert_rows(f"SELECT v FROM {name}_c;", [[1]] * count)

    def three_queries(self, name, properties=None):
        return [self.create(text.format(name), properties) for text in (COUNT, REGROUP, COPY)]

    def rows(self, text, server=None, properties=None):
        """Nothing while a table is unavailable."""
        response = self.sql.post("/query-stream", {"sql": text, "properties": properties})
        self.assertIn(response.status, (200, 503), response)
        return sorted(map(json.loads, response.text.splitlines()[1:])) if response.status == 200 else None


class WhileRunning(TopicsTest):
    def test_a_deleted_source_is_an_error_until_it_is_read_again_from_its_start(self):
        self.start()
        self.ksql(stream("gone", 1))
        queries = self.three_queries("gone", {"processing.guarantee": "exactly_once_v2"})
        self.produce("gone", 6)
        self.assert_counts("gone", 6)
        eventually("progress", lambda: all(self.explain(query)["lastProgressTime"] for query in queries))
        self.topic("--delete", "gone")
        for query in queries:
            self.await_error(query, "'gone' does not exist")
        self.assertIn("'gone' does not exist", self.sql.post("/query", {"ksql": "SELECT * FROM gone_n;"}).text)
        shown = self.platform.command("sql", "-e", f"EXPLAIN {queries[0]};", self.sql.url).stdout
        self.assertRegex(shown, r"Phase +: RETRYING\nLast progress: 2\d+-.*Z\nLast error +: Source topic 'gone' does not exist")
        self.topic("--create", "gone", "--partitions", "1")
        self.produce("gone", 10)
        self.assert_counts("gone", 16)
        for query in queries:
            self.await_warning(query, "'gone' was recreated")
            eventually("the recovery", lambda query=query: self.explain(query)["state"] == "RUNNING")

    def test_new_partitions_are_read_unless_they_move_the_keys_of_a_store(self):
        self.start({"ksql.query.retry.backoff.max.ms": 200})
        self.ksql(stream("grown", 1))
        count, _, _ = self.three_queries("grown")
        pushed, _ = self.follow("SELECT k, ROWPARTITION FROM grown EMIT CHANGES;")
        self.insert("grown", [("a", 1)])
        self.assert_counts("grown", 1)
        self.topic("--alter", "grown", "--partitions", "5")
        self.insert("grown", [("a", 1)])
        self.assertEqual([json.loads(pushed.readline()) for _ in range(2)], [["a", 0], ["a", 4]])
        self.assert_rows("SELECT n FROM grown_r;", [[2]])
        self.assert_rows("SELECT v FROM grown_c;", [[1]] * 2)
        self.await_error(count, "now has 5 partitions instead of 1", "FAILED")
        self.stop()
        self.restart()
        self.insert("grown", [("a", 1)])
        self.assert_rows("SELECT n FROM grown_r;", [[3]])
        self.await_error(count, "inputs now have 5", "FAILED")
        self.recreate("grown")
        self.ksql(f"RESUME {count};")
        self.produce("grown", 2)
        self.assert_rows("SELECT n FROM grown_n;", [[3]])

    def test_a_deleted_sink_does_not_come_back_with_defaults(self):
        self.start()
        self.ksql(stream("sunk", 1))
        query = self.create(COUNT.format("sunk"))
        self.produce("sunk", 1)
        eventually("progress", lambda: self.explain(query).get("lastProgressTime"))
        self.topic("--delete", "SUNK_N")
        self.produce("sunk", 1)
        self.await_error(query, "Sink topic 'SUNK_N' does not exist")
        self.assertNotIn("SUNK_N", self.topics())
        self.topic("--create", "SUNK_N", "--partitions", "1")
        self.await_warning(query, "'SUNK_N' was recreated")
        self.assertEqual(self.rows("SELECT n FROM sunk_n EMIT CHANGES LIMIT 1;"), [[2]])

    def test_a_recreated_changelog_fails_the_query_also_after_a_restart(self):
        self.start()
        self.ksql(stream("logged", 1))
        query = self.create(COUNT.format("logged"))
        self.produce("logged", 1)
        eventually("progress", lambda: self.explain(query).get("lastProgressTime"))
        self.recreate(next(name for name in self.topics() if "LOGGED" in name and name.endswith("-changelog")))
        self.produce("logged", 1)
        self.await_error(query, "-changelog' was deleted or recreated", "FAILED")
        self.stop()
        self.restart()
        self.await_error(query, "-changelog' was deleted or recreated", "FAILED")

    def test_push_queries_and_print_end_with_the_cause(self):
        self.start()
        self.ksql(stream("pushed", 1) + stream("trimmed", 1))
        pushed, _ = self.follow("SELECT v FROM pushed EMIT CHANGES;")
        printed = self.enterContext(self.sql.open("POST", "/query", {"ksql": "PRINT pushed;"}))
        self.recreate("pushed")
        self.assertRegex(json.load(pushed)["message"], "pushed.*deleted")
        with self.assertRaises(http.client.IncompleteRead) as aborted:
            printed.read()
        self.assertRegex(aborted.exception.partial.decode(), "^Error: .*pushed.*deleted")
        # The client does not read, so the pull query falls behind the removal.
        self.insert("trimmed", [("a" * 100_000, n) for n in range(300)])
        pulled, _ = self.follow("SELECT k FROM trimmed;")
        pulled.readline()
        self.remove_records("trimmed", 299)
        self.assertRegex(json.loads(pulled.readlines()[-1])["message"], "trimmed.*299")


class WhileStopped(TopicsTest):
    def test_a_recreated_source_is_read_from_its_start(self):
        self.start()
        self.ksql(stream("anew", 1))
        self.produce("anew", 2)
        queries = self.three_queries("anew")
        self.produce("anew", 1)
        self.assert_counts("anew", 1)
        self.stop()
        self.recreate("anew")
        self.produce("anew", 5)
        # Only the command and the changelogs remember the old topic.
        shutil.rmtree(next(Path(self.folder).glob("state*")))
        self.restart()
        self.assert_counts("anew", 6)
        for query in queries:
            self.await_warning(query, "'anew' was recreated")

    def test_lost_offsets_repeat_nothing(self):
        self.start()
        self.ksql(stream("lost", 1))
        queries = self.three_queries("lost")
        groups = [word for query in queries for word in ("--group", self.explain(query)["consumerGroupId"])]
        self.produce("lost", 5)
        self.assert_counts("lost", 5)
        self.stop()
        self.platform.tool("consumer-groups", "--delete", *groups)
        self.produce("lost", 1)
        self.restart()
        for query in queries:
            self.await_warning(query, "lost its offset for lost-0. It continues at offset 5")
        self.assert_counts("lost", 6)
        self.stop()
        self.platform.tool("consumer-groups", "--delete", *groups)
        shutil.rmtree(next(Path(self.folder).glob("state*")))
        self.restart()
        self.await_error(queries[1], "lost its offset for lost-0", "FAILED")
        self.platform.tool("consumer-groups", "--reset-offsets", *groups[2:4], "--topic", "lost", "--to-offset", "6", "--execute")
        self.ksql(f"RESUME {queries[1]};")
        self.produce("lost", 1)
        self.assert_rows("SELECT n FROM lost_n;", [[7]])
        self.assert_rows("SELECT n FROM lost_r;", [[7]])

    def test_removed_records_are_reported_and_deleted_internal_topics_fail(self):
        self.start()
        self.ksql(stream("kept", 1))
        count, regroup, copy = self.three_queries("kept", EARLIEST)
        self.produce("kept", 2)
        self.assert_counts("kept", 2)
        internal = [name for name in self.topics() if ("KEPT_N" in name and name.endswith("-changelog"))
                    or ("KEPT_R" in name and name.endswith("-repartition"))]
        self.stop()
        self.produce("kept", 100)
        self.remove_records("kept", 92)
        for name in internal:
            self.topic("--delete", name)
        self.restart()
        self.await_error(count, "-changelog' was deleted", "FAILED")
        self.await_error(regroup, "-repartition' was deleted", "FAILED")
        self.await_warning(copy, "92")
        self.assert_rows("SELECT v FROM kept_c;", [[1]] * 12)
        self.assertEqual(self.sql.metrics()[f'highwater_sql_query_warnings_total{{query="{copy}"}}'], 1)


if __name__ == "__main__":
    unittest.main()
