"""Results with old event times stay in their topic, a pull query says that windows expire, and DELETE finds every row."""

import json
import time
import unittest
import zlib

from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.storage import tiering
from tests.harness.wire.keyed_records import murmur2
from tests.sql.support.results import ResultsTest, table
from tests.sql.support.server import BROKER, EARLIEST, eventually, stream

HOUR, DAY = 3_600_000, 86_400_000
NOW = int(time.time()) * 1000


class OldData(ResultsTest):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, BROKER | {"log.retention.check.interval.ms": 100, "log.initial.task.delay.ms": 0,
                                                                      "log.cleaner.backoff.ms": 100}))

    def declare_old(self, name):
        self.ksql(f"CREATE STREAM {name} (k STRING KEY, t BIGINT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', TIMESTAMP='t', PARTITIONS=1);")
        self.write(name, 0, *[("a", {"t": NOW - 30 * DAY + n}, NOW) for n in range(100)])

    def retention(self, topic):
        return int(self.platform.tool("configs", "--describe", "--topic", topic).split("retention.ms=")[1].split()[0])

    def has_committed(self, query, count):
        return sum(entry["committedOffset"] for task in self.explain(query)["tasksMetadata"] for entry in task["topicOffsets"]) >= count

    def test_results_with_old_event_times_outlive_a_retention_check(self):
        self.start()
        self.declare_old("aged")
        kept = self.create("CREATE STREAM kept AS SELECT * FROM aged; CREATE STREAM kept_too AS SELECT * FROM kept;", EARLIEST)
        eventually("the copy of the copy", lambda: self.has_committed(kept, 100))
        brief = self.create("CREATE STREAM brief WITH (RETENTION_MS=86400000) AS SELECT * FROM aged;", EARLIEST)
        log = tiering.Partition(self.platform.node.port, "BRIEF")
        eventually("a retention check", lambda: self.has_committed(brief, 100) and log.offset(tiering.EARLIEST) >= 100)
        for name in ("kept", "kept_too"):
            self.assertEqual(len(self.rows(f"SELECT t FROM {name};")), 100)
            self.assertEqual(self.retention(name.upper()), 36 * DAY + 23 * HOUR)
        self.assertEqual(self.explain(kept)["queryWarnings"], [])

    def test_compaction_leaves_the_versions_that_a_later_join_needs(self):
        self.start()
        self.ksql("".join(f"CREATE STREAM {name} (k STRING KEY, t BIGINT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', TIMESTAMP='t', PARTITIONS=1);"
                          for name in ("prices", "orders")))
        times = [NOW - 40 * DAY + offset for offset in (0, 2, 10 * DAY, 20 * DAY)]
        self.write("prices", 0, ("a", {"t": times[0]}, NOW))
        self.write("orders", 0, ("a", {"t": times[0] + 1}, NOW))
        for topic in ("COMPACTED", "bare"):
            self.platform.tool("topics", "--create", "--topic", topic, "--partitions", "1", "--config", "cleanup.policy=compact")
        without_markers = {"processing.guarantee": "at_least_once"}  # whose time would decide when a segment begins
        queries = [self.create(f"CREATE TABLE {name} AS SELECT k, MAX(t) AS t FROM prices GROUP BY k;", without_markers) for name in ("versions", "compacted")]
        self.assertIn("may miss old versions", self.ksql("CREATE TABLE again WITH (KAFKA_TOPIC='bare') AS SELECT * FROM versions;")[0]["commandStatus"]["message"])
        # Each batch that is a week later begins a segment.
        for count, later in enumerate(times[1:], 2):
            self.write("prices", 0, ("a", {"t": later}, NOW))
            eventually("the version", lambda count=count: all(self.has_committed(query, count) for query in queries))
        eventually("a compaction", lambda: str(times[0]) not in self.platform.tool("consume", "COMPACTED", "--end"))
        self.assertEqual(self.rows("SELECT v.t FROM orders o LEFT JOIN versions v ON o.k = v.k EMIT CHANGES LIMIT 1;", properties=EARLIEST), [[times[0]]])
        self.assertIn(f"min.compaction.lag.ms={47 * DAY}", self.platform.tool("configs", "--describe", "--topic", "VERSIONS"))

    def test_a_query_warns_of_results_that_their_topic_does_not_keep(self):
        self.start()
        self.declare_old("stale")
        query = self.create("CREATE STREAM lost WITH (RETENTION_MS=86400000) AS SELECT * FROM stale;", EARLIEST)
        eventually("the results", lambda: self.has_committed(query, 100))
        [warning] = self.explain(query)["queryWarnings"]
        self.assertRegex(warning["message"], "LOST.*retention.ms")

    def test_one_outlier_does_not_change_the_retention(self):
        self.start()
        self.ksql("CREATE STREAM fresh (t BIGINT) WITH (KAFKA_TOPIC='fresh', VALUE_FORMAT='JSON', TIMESTAMP='t', PARTITIONS=1);")
        self.write("fresh", 0, *[("a", {"t": n and NOW - n}, NOW) for n in range(100)])
        self.create("CREATE STREAM usual AS SELECT * FROM fresh;")
        self.assertEqual(self.retention("USUAL"), 7 * DAY)

    def test_a_pull_query_says_that_windows_have_expired(self):
        self.start()
        self.ksql(stream("hours", 1))
        self.write("hours", 0, *[("a", {"v": 1}, NOW - (120 - n) * HOUR) for n in range(120)])
        for name, retention, count in (("recent", "", 24), ("whole", ", RETENTION 10 DAYS", 120)):
            query = self.create(f"CREATE TABLE {name} AS SELECT k, COUNT(*) AS n FROM hours WINDOW TUMBLING (SIZE 1 HOUR{retention}) GROUP BY k;", EARLIEST)
            eventually("all windows", lambda query=query: self.has_committed(query, 120))
            done = self.platform.command("sql", "--url", self.sql.url, "--output", "json", "-e", f"SELECT n FROM {name};")
            self.assertEqual(list(map(json.loads, done.stdout.splitlines())), [{"N": 1}] * count)
            self.assertRegex(done.stderr, "^$" if retention else "expired.*RETENTION")

    def test_delete_finds_rows_of_another_partitioner_behind_many_usual_ones(self):
        self.start()
        self.ksql(table("mixed", 4) + "CREATE TABLE mixed_all AS SELECT * FROM mixed;")
        usual = [f"u{n}" for n in range(60_000)]
        for partition, keys in enumerate([[key for key in usual if murmur2(key.encode()) % 4 == each] for each in range(4)]):
            self.write("mixed", partition, *[(key, {"v": 0}, NOW) for key in keys])
        for first in (0, 20):
            keys = [f"r{n}" for n in range(first, first + 20)]
            for key in keys:
                self.write("mixed", zlib.crc32(key.encode()) % 4, (key, {"v": 1}, NOW))
            self.assert_rows("SELECT k FROM mixed_all WHERE v = 1;", [[key] for key in keys])
            # The second statement must still find the rows that the first has passed.
            for part in (keys[:10], keys[10:]):
                self.ksql(f"DELETE FROM mixed WHERE k IN ({', '.join(map(repr, part))});")
            self.assert_rows("SELECT k FROM mixed_all WHERE v = 1;", [])


if __name__ == "__main__":
    unittest.main()
