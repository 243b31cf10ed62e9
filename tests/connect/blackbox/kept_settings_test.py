"""A connector that is older than a change of the defaults keeps the former ones."""

import json
import os
import unittest
from pathlib import Path

from tests.connect.support.migrations import Migration
from tests.fixtures.record import connectors, kept_settings, queries
from tests.harness.cases.node_case import NodeTest
from tests.harness.connect.connect_api import cluster_settings, consume, create, path_of, produce, status, wait_for_records, wait_for_states
from tests.harness.connect.connector_fixture import worker_settings
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.releases import unpack
from tests.harness.schema_registry import record
from tests.harness.services import Platform, write_properties
from tests.harness.waiting import PATIENCE, until

OPTIONAL = "value.converter.optional.for.nullables"
KEPT = {OPTIONAL: "false"}


def source(name):
    return {"name": name, "connector.class": "DatagenConnector", "kafka.topic": name, "iterations": "1", "schema.string": record(n=["null", "int"])}


def config_of(worker, name):
    return worker.get(path_of(name, "config")).json()


def stored_records(bootstrap, topic, name):
    return [json.loads(entry["payload"]) for entry in consume(bootstrap, topic) if entry["key"] == f"connector-{name}"]


class KeptSettings(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}))
        cls.registry = cls.platform.start("registry")
        cls.protobuf = {"value.converter": "io.confluent.connect.protobuf.ProtobufConverter", "value.converter.schema.registry.url": cls.registry.url}

    def start(self, group):
        return self.platform.start("connect", cluster_settings(group) | self.protobuf)

    def store(self, group, name):
        """As Apache's worker and release 1.4 do."""
        self.platform.tool("topic", "create", f"{group}-config", "--partitions", "1", "--config", "cleanup.policy=compact")
        value = json.dumps({"properties": source(name)})
        produce(self.platform.bootstrap, f"{group}-config", [f"connector-{name}|{value}", f"task-{name}-0|{value}", f'commit-{name}|{{"tasks": 1}}'], "-K|")

    def keeps_null(self, name):
        wait_for_records(self.platform.bootstrap, name, 1)
        return "optional int32 n" in self.registry.get(f"/subjects/{name}-value/versions/1").json()["schema"]

    def test_they_are_written_once_and_last_until_the_user_sets_others(self):
        self.store("stored", "old")
        workers = [self.start("stored") for _ in range(2)]
        self.assertFalse(self.keeps_null("old"))
        create(workers[0], "new", source("new"))
        self.assertTrue(self.keeps_null("new"))
        for worker in workers:
            worker.stop()
        worker = self.start("stored")
        wait_for_states(worker, "old", "RUNNING", "RUNNING")
        self.assertEqual([config_of(worker, name) for name in ("old", "new")], [source("old") | KEPT, source("new")])
        self.assertEqual([entry["properties"] for entry in stored_records(self.platform.bootstrap, "stored-config", "old")],
                         [source("old"), source("old") | KEPT])

        def shown_and_used():
            return config_of(worker, "old").get(OPTIONAL), worker.get(path_of("old", "tasks")).json()[0]["config"].get(OPTIONAL)

        for method, body, expected in (("PUT", source("old"), (None, "false")), ("PATCH", {"iterations": "2"}, (None, "false")),
                                       ("PUT", source("old") | KEPT, ("false", "false")), ("PUT", source("old"), (None, "false"))):
            self.assertEqual(worker.request(method, path_of("old", "config"), body).status, 200)
            self.assertEqual((shown_and_used(), status(worker, "old")["kept_settings"]), (expected, KEPT))
        self.assertIn(f"{OPTIONAL}=false", self.platform.command("connector", "show", "old", "--url", worker.url).stdout)
        worker.request("PATCH", path_of("old", "config"), {OPTIONAL: None})
        create(worker, "old", source("old"))
        self.assertEqual(shown_and_used(), (None, None))

    def test_they_move_with_a_connector(self):
        self.store("from", "moved")
        old, new = self.start("from"), self.start("to")
        until(PATIENCE, "the connector", lambda: status(old, "moved")["tasks"])
        create(old, "moved", source("moved"))
        create(old, "recent", source("recent"))
        for name in ("moved", "recent"):
            wait_for_states(old, name, "RUNNING", "RUNNING")
        with Migration(old, new) as migration:
            migration.run("--execute")
            create(new, "moved", source("moved") | self.protobuf | {"key.converter": cluster_settings("to")["key.converter"]})
            self.assertEqual([status(new, name).get("kept_settings") for name in ("moved", "recent")], [KEPT, None])
            migration.run("--execute", "--back")
        self.assertEqual(new.post("/migrations/any/defaults", {"config": source("any")}).json(), KEPT)

    def test_a_standalone_worker_tells_by_the_offsets(self):
        offset_file = Path(self.platform.folder, "offsets")
        file = write_properties(os.path.join(self.platform.folder, "alone.properties"), source("alone"))
        settings = {"offset.storage.file.filename": str(offset_file), "offset.flush.interval.ms": 100} | self.protobuf
        worker = self.platform.start("connect", settings, file, alias="connect-standalone")
        self.assertTrue(self.keeps_null("alone"))
        for is_from_earlier_release, kept in ((False, None), (True, KEPT), (False, KEPT)):
            worker.stop()
            if is_from_earlier_release:
                offset_file.write_bytes(offset_file.read_bytes().replace(b"highwater.kept:", b"something.else:"))
            worker.start()
            self.assertEqual(wait_for_states(worker, "alone", "RUNNING", "RUNNING").get("kept_settings"), kept)


class StoredByRelease110(NodeTest):
    def test_a_table_sink_does_not_become_a_copy(self):
        unpack("1.1.0", "connectors", self.folder)
        node = Node(self.folder, BINARY, connectors.BROKER)
        self.addCleanup(node.kill)
        node.start()
        worker = self.enterContext(Platform(BINARY, bootstrap=node.bootstrap)).start("connect", worker_settings("connect"))
        written = until(PATIENCE, "the new record", lambda: (records := stored_records(node.bootstrap, "connect-config", "kept"))[-1].get("kept") and records)
        self.assertEqual(written[-1]["properties"], written[-2]["properties"] | {"highwater.copy": "false"})
        self.assertEqual(config_of(worker, "kept"), written[-1]["properties"])
        self.assertNotIn("kept_settings", status(worker, "counter"))


class StoredByRelease200(NodeTest):
    def test_only_the_connectors_that_had_kept_settings_have_them(self):
        unpack("2.0.0", "kept_settings", self.folder)
        node = Node(self.folder, BINARY, queries.BROKER)
        self.addCleanup(node.kill)
        node.start()
        platform = self.enterContext(Platform(BINARY, bootstrap=node.bootstrap))
        registry = platform.start("registry")
        worker = kept_settings.start_worker(platform, registry)
        for name, shown, kept in ("shown", KEPT, KEPT), ("omitted", {}, KEPT), ("recent", {}, {}):
            self.assertEqual(worker.put(path_of(name, "resume")).status, 202)
            self.assertEqual(wait_for_states(worker, name, "RUNNING", "RUNNING").get("kept_settings", {}), kept)
            self.assertEqual(config_of(worker, name), kept_settings.source(name) | shown)
            self.assertEqual(worker.get(path_of(name, "tasks")).json()[0]["config"].get(OPTIONAL), kept.get(OPTIONAL))
        standalone = kept_settings.start_standalone(platform, registry, self.folder)
        self.assertNotIn("kept_settings", wait_for_states(standalone, "alone", "RUNNING", "RUNNING"))


if __name__ == "__main__":
    unittest.main(verbosity=2)
