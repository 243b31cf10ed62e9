"""What the restores of earlier releases have left is continued. tests/fixtures/record/restored.py describes it."""

import unittest
from pathlib import Path

from tests.fixtures.record import queries, restored
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.cases.tiered_case import TOPIC
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.releases import unpack
from tests.harness.services import Platform
from tests.harness.storage.tiered_restore import rows_of, tiered
from tests.harness.storage.tiering import Partition
from tests.harness.waiting import PATIENCE, until

NEW = 4


class Release110(NodeTest):
    release = "1.1.0"

    def node_with_restored_topic(self) -> Node:
        unpack(self.release, "restored_topic", self.folder)
        node = Node(self.folder, BINARY, restored.settings(Path(self.folder)))
        self.addCleanup(node.kill)
        return node

    def start_with_a_new_record(self) -> Platform:
        node = self.node_with_restored_topic()
        node.start()
        restored.write(node, NEW)
        return self.enterContext(Platform(BINARY, bootstrap=node.bootstrap))

    def test_a_sink_writes_only_the_new_record(self) -> None:
        file = Path(self.folder, "lines")
        lab = restored.start_sink(self.start_with_a_new_record(), file)
        self.assertEqual(restored.lines_up_to(lab, file, NEW), [NEW])

    def test_queries_process_each_record_once(self) -> None:
        server = queries.start_server(self.start_with_a_new_record(), self.folder)
        for name in restored.QUERIES:
            with self.subTest(name):
                self.assertEqual(restored.results_up_to(server, name, NEW), [*restored.RECORDED, NEW])

    def test_a_restore_from_the_bucket_extends_the_saved_lineage(self) -> None:
        node = self.node_with_restored_topic()
        node.data += "-new"
        node.add_settings({})
        node.format()
        node.start()
        rows_of(tiered(BINARY, "restore", node.config, node.port))
        lineage = rf"highwater.continues=[\w-]{{22}} {len(restored.RECORDED)}\+{restored.SKIPPED};[\w-]{{22}} "
        self.assertRegex(run("configs", "--bootstrap-server", node.bootstrap, "--describe", "--topic", "numbers").stdout, lineage)

    def test_a_log_that_only_the_restored_metadata_has_gets_its_uploaded_records(self) -> None:
        unpack(self.release, "restored_cluster", self.folder)
        broker, controller = restored.broker_and_controller(BINARY, Path(self.folder))
        self.addCleanup(controller.kill)
        self.addCleanup(broker.kill)
        controller.start()
        broker.start().wait_for("became tiered after the backup")
        rows_of(tiered(BINARY, "restore", broker.config, broker.port, "--take-over"))
        values = until(PATIENCE, "the uploaded records", Partition(broker.port, TOPIC).values)
        self.assertEqual([int(value[:5]) for value in values], list(range(restored.UPLOADED)))


if __name__ == "__main__":
    unittest.main(verbosity=2)
