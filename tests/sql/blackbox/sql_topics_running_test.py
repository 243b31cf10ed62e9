"""SQL queries whose topics are deleted, recreated, extended or trimmed while they run."""

import http.client
import json
import unittest

from tests.sql.support.server import eventually, stream
from tests.sql.support.topics import COUNT, TopicsTest


class WhileRunning(TopicsTest):
    def test_a_deleted_source_is_an_error_until_it_is_read_again_from_its_start(self):
        self.start()
        self.ksql(stream("gone", 1))
        queries = self.three_queries("gone", {"processing.guarantee": "exactly_once_v2"})
        self.insert("gone", [("a", 1)] * 6)  # the server's producer must not bring the topic back
        self.assert_counts("gone", 6)
        eventually("the commits", lambda: all(self.has_committed(query, 6) for query in queries))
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

    def test_new_partitions_are_read_also_if_they_move_keys_whose_history_is_gone(self):
        self.start({"ksql.query.retry.backoff.max.ms": 200})
        self.ksql(stream("grown", 1))
        count, *others = self.three_queries("grown")
        pushed, _ = self.follow("SELECT k, ROWPARTITION FROM grown EMIT CHANGES;")
        self.insert("grown", [("a", 1)])
        self.assert_counts("grown", 1)
        self.assertEqual(json.loads(pushed.readline()), ["a", 0])
        eventually("the commits", lambda: all(self.has_committed(query, 1) for query in (count, *others)))
        self.remove_records("grown", 1)
        self.topic("--alter", "grown", "--partitions", "5")
        self.insert("grown", [("a", 1)])
        self.assertEqual(json.loads(pushed.readline()), ["a", 4])
        self.assert_rows("SELECT n FROM grown_r;", [[2]])
        self.assert_rows("SELECT v FROM grown_c;", [[1]] * 2)
        self.assert_rows("SELECT n FROM grown_n;", [[2]])
        self.stop()
        self.restart()
        self.insert("grown", [("a", 1)])
        self.assert_rows("SELECT n FROM grown_r;", [[3]])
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


if __name__ == "__main__":
    unittest.main()
