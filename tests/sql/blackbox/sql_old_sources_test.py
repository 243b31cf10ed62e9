"""The source and the views of release 2.0.0 have PostgreSQL's answers, and continue. tests/fixtures/record/shared_rows.py describes them."""

import json
import shutil
import unittest
from pathlib import Path

from tests.fixtures.record import queries, shared_rows
from tests.harness.cases.node_case import NodeTest
from tests.harness.connect.connector_fixture import worker_settings
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.releases import unpack
from tests.harness.schema_registry import ok
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, delete_records
from tests.harness.wire.keyed_records import Record, batch_of
from tests.sql.support.postgres_client import Client

# Another version of ICU rebuilds what has a collation, and needs its input for that.
COLLATED = "cities"


def encoded(text: str | None) -> bytes | None:
    return None if text is None else text.encode()


class SharedRows(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        unpack("2.0.0", "shared_rows", self.folder)
        self.later = json.loads(Path(self.folder, "later.json").read_text())
        self.node = Node(self.folder, BINARY, queries.BROKER)
        self.addCleanup(self.node.kill)
        self.node.start()
        self.platform = self.enterContext(Platform(BINARY, bootstrap=self.node.bootstrap))
        self.worker = self.platform.start("connect", worker_settings("connect"))

    def expire_input(self) -> None:
        with Connection(self.node.port) as client:
            for topic in shared_rows.TOPICS:
                if COLLATED not in topic:
                    self.platform.tool("configs", "--alter", "--topic", topic, "--add-config", "cleanup.policy=delete")
                    until(PATIENCE, "the deletion", lambda topic=topic: delete_records(client, topic, 0, -1)[0] == 0)

    def write_later_records(self) -> None:
        """In the place of the connector, which stays stopped."""
        with Connection(self.node.port) as client:
            for one in self.later["records"]:
                headers = list(map(encoded, one.get("headers", [])))
                batch = batch_of([Record(encoded(one["key"]), encoded(one["payload"]), one["ts"])], list(zip(headers[::2], headers[1::2], strict=True)))
                until(PATIENCE, "a write", lambda one=one, batch=batch: client.produce_batch(one["topic"], 0, batch)[0] == 0)

    def continue_views(self) -> None:
        self.expire_input()
        self.server, port = shared_rows.start_server(self.platform, self.folder, self.worker)
        self.reader = Client(self, port)
        shared_rows.wait_for_recorded_state(self.reader, self.later["before"])
        self.write_later_records()
        shared_rows.wait_for_answers(self.reader, self.later["after"])

    def test_without_their_input_they_continue_from_their_databases(self) -> None:
        databases = {path: path.read_text() for path in Path(self.folder).glob("state/*/*/IDENTITY") if COLLATED.upper() not in str(path)}
        self.assertTrue(databases)
        self.continue_views()
        self.assertEqual({path: path.read_text() for path in databases}, databases, "a store was rebuilt")
        sources = ok(self.server.post("/ksql", {"ksql": "SHOW SOURCES;"}))[0]["sources"]
        self.assertEqual([(each["name"], each["tables"]) for each in sources], [("SHOP", 6)])
        for relation in "trial.parts", "marts.draft", "shop_audit.drafts":
            self.assertIn("does not exist", shared_rows.read(self.reader, relation)["error"])
        self.assertEqual(self.reader.query(shared_rows.ONLY_INDEXED), [["3"], ["4"]])
        self.reader.query("DROP INDEX by_part")
        self.reader.exchange(b"Q", shared_rows.ONLY_INDEXED + "\0")
        self.assertRegex(self.reader.error, "(?i)division by zero")

    def test_without_their_input_they_continue_from_their_changelogs(self) -> None:
        shutil.rmtree(Path(self.folder, "state"))
        self.continue_views()
        self.reader.query("CREATE MATERIALIZED VIEW newer AS SELECT * FROM marts.named")  # only the shared rows can fill it
        shared_rows.wait_for_answers(self.reader, {"newer": self.later["after"]["marts.named"]})


if __name__ == "__main__":
    unittest.main(verbosity=2)
