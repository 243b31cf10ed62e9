"""The services continue on what an earlier release stored. Commit fed8f75 wrote tests/fixtures/services_format_1, with the
settings below and without login:

1. The schema of `orders` was registered. Its partition 0 got a=1, and partition 1 got b=2.
2. The table COUNTS was created to count `orders` by key from the start, and the stream RECENT to copy it from `latest`.
3. Partition 0 got a=3, and both queries committed it. RECENT has not read a record of partition 1.
4. The connectors `read` and `write` copied "one" and "two" from in.txt through the topic `lines` to out.txt.
5. The services stopped. Then `orders` got a=4 and b=6, in.txt got "three", and the broker stopped.

`data` is the log directory and `state` the SQL server's state directory, without lock files and RocksDB's empty LOG."""

import contextlib
import json
import shutil
import struct
import unittest
from pathlib import Path

from tests.harness.cases.node_case import NodeTest
from tests.harness.connect.connect_api import append, cluster_settings, consume, lines_in, produce, wait_for_lines, wait_for_states
from tests.harness.node import Node
from tests.harness.paths import BINARY, FIXTURES
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until

FIXTURE = FIXTURES / "services_format_1"
# Neither records nor offsets expire, however old the fixture is.
BROKER = {"log.retention.ms": -1, "offsets.retention.minutes": 2**31 - 1,
          "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
CONNECT = cluster_settings("connect") | {"offset.storage.partitions": 1, "status.storage.partitions": 1}
SQL = {"ksql.service.id": "old", "ksql.streams.state.dir": "state", "ksql.streams.commit.interval.ms": 50}
SCHEMA = {"type": "record", "name": "Order", "fields": [{"name": "v", "type": "int"}]}
PARTITIONS = {"a": "0", "b": "1"}


class OldServicesData(NodeTest):
    def setUp(self):
        super().setUp()
        shutil.copytree(FIXTURE, self.folder, dirs_exist_ok=True)
        self.enterContext(contextlib.chdir(self.folder))  # the connectors' paths are relative
        self.node = Node(self.folder, BINARY, BROKER)
        self.addCleanup(self.node.kill)
        self.node.start()
        self.platform = self.enterContext(Platform(BINARY, bootstrap=self.node.bootstrap))

    def order(self, key, value):
        """In Avro with schema 1."""
        produce(self.node.bootstrap, "orders", [f"{key}:" + struct.pack(">bib", 0, 1, 2 * value).decode()], "-K:", "-p", PARTITIONS[key])

    def results(self, topic, column):
        return sorted((record["key"], json.loads(record["payload"])[column]) for record in consume(self.node.bootstrap, topic))

    def stop_without_warnings(self, service):
        self.assertEqual(service.stop(), 0, service.output)
        self.assertNotRegex(service.output, "WARN|ERROR")

    def continue_queries(self):
        registry = self.platform.start("registry")
        stored = registry.get("/subjects/orders-value/versions/latest").json()
        self.assertEqual((stored["id"], stored["version"], json.loads(stored["schema"])), (1, 1, SCHEMA))
        counts, recent = {"a": 3, "b": 2}, [("a", 3), ("a", 4), ("b", 6)]
        # The second run reads what the first has added to the old data.
        for value in (7, 8):
            sql = self.platform.start("sql-server", SQL | {"ksql.schema.registry.url": registry.url})
            for key in counts:
                self.order(key, value)
                counts[key] += 1
                recent.append((key, value))
            until(PATIENCE, "the new records in RECENT", lambda: set(recent[-2:]) <= set(self.results("RECENT", "V")))
            until(PATIENCE, f"the counts {counts}", lambda: set(counts.items()) <= set(self.results("COUNTS", "N")))
            table = sql.post("/query-stream", {"sql": "SELECT k, n FROM counts;"})
            self.assertEqual(dict(map(json.loads, table.text.splitlines()[1:])), counts, table)
            queries = sql.post("/ksql", {"ksql": "SHOW QUERIES EXTENDED;"}).json()[0]["queryDescriptions"]
            self.assertEqual([(query["state"], query["queryErrors"], query.get("queryWarnings", [])) for query in queries], [("RUNNING", [], [])] * 2)
            self.stop_without_warnings(sql)
            self.assertEqual(self.results("RECENT", "V"), sorted(recent))
            updates = self.results("COUNTS", "N")
            self.assertEqual((dict(updates), len(set(updates))), (counts, len(updates)))
        self.stop_without_warnings(registry)

    def test_queries_continue_with_their_state_directory(self):
        def databases():
            return {path: path.read_text() for path in Path("state").glob("*/*/IDENTITY")}

        before = databases()
        self.continue_queries()
        self.assertEqual((len(before), databases()), (2, before), "the databases were rebuilt")

    def test_queries_continue_from_their_changelog(self):
        shutil.rmtree("state")
        self.continue_queries()

    def test_connectors_continue_at_their_offsets(self):
        lines = ["one", "two", "three"]
        for line in ("four", "five"):
            worker = self.platform.start("connect", CONNECT | {"highwater.file.allowed.paths": self.folder})
            append("in.txt", line + "\n")
            lines.append(line)
            self.assertEqual(wait_for_lines("out.txt", len(lines)), lines)
            for name in ("read", "write"):
                self.assertNotIn("last_error", wait_for_states(worker, name, "RUNNING", "RUNNING")["tasks"][0])
            self.stop_without_warnings(worker)
            self.assertEqual(lines_in("out.txt"), lines)
            self.assertEqual([record["payload"] for record in consume(self.node.bootstrap, "lines")], lines)


if __name__ == "__main__":
    unittest.main(verbosity=2)
