"""SQL queries whose topics change, or whose group loses its offsets, while the server is stopped."""

import shutil
import unittest
from pathlib import Path

from tests.sql.support.server import EARLIEST, stream
from tests.sql.support.topics import COUNT, TopicsTest


class WhileStopped(TopicsTest):
    def test_a_recreated_source_is_read_from_its_start(self):
        self.start()
        self.ksql(stream("anew", 1))
        self.produce("anew", 2)
        queries = self.three_queries("anew", {"auto.offset.reset": "latest"})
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

    def test_a_changelog_that_is_lost_with_the_state_directory_gives_a_warning(self):
        self.start()
        self.ksql(stream("both", 1))
        query = self.create(COUNT.format("both"))
        self.produce("both", 2)
        self.assert_rows("SELECT n FROM both_n;", [[2]])
        self.assertEqual(self.explain(query)["queryWarnings"], [])
        changelog = next(name for name in self.topics() if "BOTH_N" in name and name.endswith("-changelog"))
        self.stop()
        self.topic("--delete", changelog)
        shutil.rmtree(next(Path(self.folder).glob("state*")))
        self.restart()
        self.await_warning(query, "starts empty")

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
