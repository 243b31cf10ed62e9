"""Connectors continue what earlier releases have written. tests/fixtures/record/connectors.py says what they had done."""

import json
import unittest
from pathlib import Path

from tests.connect.support.postgres_capture import COPY, CaptureTest
from tests.fixtures.record import captured_views, column_gaps, connectors, left_topic, migration, sink_progress
from tests.harness.cases.node_case import NodeTest
from tests.harness.connect.connect_api import offsets, path_of, status
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.releases import FIRST, fixture, unpack
from tests.harness.services import Platform


@unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
class FirstRelease(NodeTest):
    release = FIRST

    def resume(self, lab: Lab, name: str, config: dict[str, object]) -> None:
        """The stored settings have the ports and paths of the recording."""
        self.assertEqual(lab.worker.get(path_of(name, "config")).json()["connector.class"], config["connector.class"])
        lab.create(name, config)
        self.assertEqual(lab.worker.put(path_of(name, "resume")).status, 202)

    def start_worker(self, archive: str) -> Lab:
        unpack(self.release, archive, self.folder)
        node = Node(self.folder, BINARY, connectors.BROKER)
        self.addCleanup(node.kill)
        node.start()
        platform = self.enterContext(Platform(BINARY, bootstrap=node.bootstrap))
        return Lab(node.bootstrap, platform.start("connect", worker_settings("connect") | {"highwater.file.allowed.paths": self.folder}))

    def test_copies_files_and_generated_records_continue(self) -> None:
        lab, postgres = self.start_worker("connectors"), self.enterContext(Postgres())
        postgres.run(Path(self.folder, "copies.sql").read_text())
        configs = connectors.stopped_connectors(postgres, self.folder)
        configs["counter"]["iterations"] = 8
        for name, config in configs.items():
            self.resume(lab, name, config)

        lab.wait("the rows of orders_2 alone", lambda: postgres.run("SELECT id FROM orders ORDER BY id").split() == ["20", "21", "22"])
        if self.release != FIRST:
            lab.wait("the stored gap", lambda: any("truncate" in json.dumps(task.get("gaps")) for task in status(lab.worker, "kept")["tasks"]))
        files = lab.wait("the second file", lambda: len(found := sorted(Path(self.folder).glob("bucket/topics/counted/*/*.json"))) >= 2 and found)
        self.assertEqual([[json.loads(line)["n"] for line in path.read_text().splitlines()] for path in files], [[0, 1, 2, 3], [4, 5, 6, 7]])


class Release110(FirstRelease):
    release = "1.1.0"

    def test_a_sink_knows_its_table_and_how_far_it_had_read(self) -> None:
        lab, postgres = self.start_worker("sink_progress"), self.enterContext(Postgres())
        self.resume(lab, "copied", sink_progress.sink(postgres))
        for words in ("was dropped or replaced", "has not read all changes"):
            lab.wait_for_trouble("copied", words)

    def test_a_sink_knows_that_its_table_was_rebuilt_without_a_topic(self) -> None:
        lab, postgres = self.start_worker("left_topic"), self.enterContext(Postgres())
        self.resume(lab, "copied", left_topic.sink(postgres, "a"))
        lab.wait_for_trouble("copied", "after the sink had stopped reading topic pg.public.a")


@unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
class Protobuf(NodeTest):
    def test_a_sink_finds_the_types_in_the_schemas_of_1_4_0(self) -> None:
        unpack("1.4.0", "captured_views", self.folder)
        node = Node(self.folder, BINARY, connectors.BROKER)
        self.addCleanup(node.kill)
        node.start()
        platform, postgres = self.enterContext(Platform(BINARY, bootstrap=node.bootstrap)), self.enterContext(Postgres())
        lab = Lab(node.bootstrap, platform.start("connect", worker_settings("sinks")))
        lab.create("parcels", postgres.change_event_sink("parcels") | {"topics": captured_views.PARCELS} | captured_views.protobuf(platform.start("registry")))
        self.assertEqual(lab.wait("the row", lambda: postgres.rows("SELECT * FROM parcels")), [{"id": 1, "due": "2024-02-29", "doc": {}}])


class LeftOutColumns(CaptureTest):
    binary = BINARY

    def test_a_table_is_read_again_once_it_has_the_column_that_1_4_0_left_out(self) -> None:
        self.database.run(column_gaps.TABLE + "INSERT INTO t VALUES (1, 'a', 1)")
        self.stream("t", config=COPY | {"highwater.text.types": "tsvector"})
        self.stop("t")
        # The other members are valid only with the server of the recording.
        recorded = json.loads(json.loads(fixture("1.4.0", "connector_state.json").read_text())["postgres"]["table_ids"])[1]
        offset = self.offset("t")
        self.resume("t", offset | {"table_ids": json.dumps([json.loads(offset["table_ids"])[0][:15] + recorded[15:]])})
        self.wait_for_log("The earlier events of public.t lack a column that is published now")
        self.lab.wait("the row again", lambda: [event["after"]["words"] for _, event in self.records("t.public.t", 1) if event["op"] == "r"][:2] == ["'a'"] * 2)


class Migrations(NodeTest):
    def test_a_move_of_1_2_0_is_finished_and_undone(self) -> None:
        unpack("1.2.0", "migration", self.folder)
        node = Node(self.folder, BINARY, connectors.BROKER)
        self.addCleanup(node.kill)
        node.start()
        move = self.enterContext(migration.start_workers(self.enterContext(Platform(BINARY, bootstrap=node.bootstrap))))
        self.assertEqual([status(move.new, name)["migration"] for name in migration.NAMES], ["moved", "stopping"])
        stored = [offsets(move.old, name) for name in migration.NAMES]
        self.assertTrue(all(stored))
        move.run("--execute")
        self.assertEqual([offsets(move.new, name) for name in migration.NAMES], stored)
        move.run("--execute", "--back")
        self.assertEqual(move.new.get("/connectors").json(), [])
        self.assertEqual([status(move.old, name)["connector"]["state"] for name in migration.NAMES], ["PAUSED"] * 2)


if __name__ == "__main__":
    unittest.main(verbosity=2)
