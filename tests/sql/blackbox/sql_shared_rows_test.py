"""A captured table is stored once, and its views read its rows (docs/dev/decisions/0048-captured-tables-once.md)."""

import json
import time
import unittest
from unittest import mock

from tests.harness.wire.kafka_wire import Connection
from tests.harness.wire.keyed_records import Record, batch_of
from tests.sql.support.answers import AnswersTest
from tests.sql.support.server import BROKER, eventually

TABLE = "CREATE TABLE t (id INT PRIMARY KEY, kind STRING, n INT) WITH (kafka_topic='{}', format='JSON', partitions=1, envelope='DEBEZIUM');"
RELIED_LAG_SECONDS = 10  # for so long, a reader takes the records beyond its cut to be uncompacted


class SharedRows(AnswersTest):
    @classmethod
    def setUpClass(cls):
        with mock.patch.dict(BROKER, {"log.cleaner.backoff.ms": 100}):
            super().setUpClass()

    def declare(self):
        self.start()
        self.name = self._testMethodName[-20:]
        return self.create(TABLE.format(self.name))

    def view(self, name, select):
        return self.create(f"CREATE OR REPLACE MATERIALIZED VIEW {name} WITH (kafka_topic='{self.name}_{name}', format='JSON') AS {select};")

    def send(self, rows, partition=0):
        """One batch, which is never divided by a cut. None deletes."""
        records = [Record(json.dumps({"id": key}).encode(), json.dumps({"op": "u" if row else "d", "after": row, "source": {}}).encode(), int(time.time() * 1000))
                   for key, row in rows.items()]
        with Connection(self.platform.node.port) as broker:
            eventually("a write", lambda: broker.produce_batch(self.name, partition, batch_of(records))[0] == 0)

    def internal_topics(self, query):
        prefix = f"_confluent-ksql-{self.id()[-30:]}query_{query}-"
        return {name.removeprefix(prefix): name for name in self.topics() if name.startswith(prefix)}

    def test_views_need_no_events_and_no_repartitions(self):
        table = self.declare()
        self.send({1: {"kind": "a", "n": 1}, 2: {"kind": "a", "n": 2}, 3: {"kind": "b", "n": 4}})
        self.await_answer("SELECT * FROM t ORDER BY id DESC LIMIT 2", ["3", "b", "4"], ["2", "a", "2"])
        self.assertEqual(set(self.internal_topics(table)), {"capture-1-changelog", "table-changelog", "rows-changelog"})
        self.remove_records(self.name, 3)
        view = self.view("shares", "SELECT kind, SUM(n) * 100 / (SELECT SUM(n) FROM t) AS share FROM t GROUP BY kind")
        self.await_answer("SELECT * FROM shares ORDER BY kind", ["a", "42"], ["b", "57"])
        self.assertFalse([name for name in self.internal_topics(view) if "repartition" in name or "capture" in name])
        self.topic("--alter", self.name, "--partitions", "2")
        self.send({4: {"kind": "b", "n": 1}, 1: None}, partition=1)
        self.await_answer("SELECT * FROM shares ORDER BY kind", ["a", "28"], ["b", "71"])
        self.replace_server()
        self.await_answer("SELECT n FROM t WHERE id = 4", ["1"])
        self.ksql("DROP TABLE t CASCADE;")
        eventually("the deletion of the topics", lambda: not self.internal_topics(table))

    def test_a_value_fails_only_its_readers_and_a_new_column_rebuilds_no_view(self):
        self.declare()
        self.send({1: {"kind": "a", "n": "x", "note": "first"}, 2: {"kind": "b", "n": 2, "note": "second"}})
        kinds = self.view("kinds", "SELECT id, kind FROM t WHERE kind = 'a'")
        self.view("total", "SELECT SUM(n) AS n FROM t")
        self.await_answer("SELECT * FROM kinds", ["1", "a"])
        self.await_answer("SELECT kind FROM t ORDER BY id", ["a"], ["b"])
        for text in ("SELECT n FROM total", "SELECT SUM(n) FROM t"):
            self.assertIn(f"{self.name}-0, offset 0", self.await_failure(text, "column N: "))
        group = self.explain(kinds)["consumerGroupId"]
        self.ksql("ALTER TABLE t ADD COLUMN note STRING;")
        self.view("notes", "SELECT id, note FROM t")
        self.await_answer("SELECT note FROM notes ORDER BY id", ["first"], ["second"])
        self.send({1: {"kind": "a", "n": 1, "note": "third"}})
        self.await_answer("SELECT n FROM total", ["3"])
        self.await_answer("SELECT note FROM t WHERE id = 1", ["third"])
        self.view("kinds", "SELECT id, kind FROM t WHERE kind = 'b'")
        self.await_answer("SELECT * FROM kinds", ["2", "b"])
        self.assertEqual(self.explain(kinds)["consumerGroupId"], group)

    def test_a_late_view_skips_a_cut_that_compaction_has_changed(self):
        table = self.declare()
        self.send({1: {"kind": "a", "n": 0}})
        view = self.view("total", "SELECT SUM(n) AS n, COUNT(*) AS size FROM t")
        self.await_answer("SELECT * FROM total", ["0", "1"])
        rows = self.internal_topics(table)["rows-changelog"]
        self.platform.tool("configs", "--alter", "--topic", rows, "--add-config", "min.compaction.lag.ms=0,max.compaction.lag.ms=100")
        self.ksql(f"PAUSE {view};")
        self.send({2: {"kind": "earlier", "n": 5}, 3: {"kind": "a", "n": -5}})
        self.await_answer("SELECT COUNT(*) FROM t", ["3"])
        self.replace_server()  # so the view's order is for this cut, of which it has fetched nothing
        self.await_answer("SELECT COUNT(*) FROM t", ["3"])
        eventually("the view's start", lambda: self.explain(view).get("phase") == "PAUSED")
        self.send({2: {"kind": "later", "n": 5}})
        self.await_answer("SELECT kind FROM t WHERE id = 2", ["later"])
        late_at = time.monotonic() + RELIED_LAG_SECONDS
        eventually("the compaction", lambda: time.monotonic() > late_at and self.platform.committed(rows, "--json").count('"offset"') == 4)
        self.ksql(f"RESUME {view};")
        self.await_answer("SELECT * FROM total", ["0", "3"])
        self.assertEqual({json.loads(line)["N"] for line in self.platform.committed(f"{self.name}_total").splitlines()}, {0})


if __name__ == "__main__":
    unittest.main()
