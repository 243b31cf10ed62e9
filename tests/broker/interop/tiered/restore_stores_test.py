"""`highwater tiered verify` and `restore` on MinIO and the emulators of Google's and Azure's stores. HIGHWATER names the binary."""

import json
import os
import tempfile
import unittest
import unittest.mock
from contextlib import closing

from tests.broker.interop.tiered.tiered_fixture import TOPIC, s3_store
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.storage.cloud_mocks import isolated
from tests.harness.storage.emulators import Azurite, FakeGcs
from tests.harness.storage.targets import Minio
from tests.harness.storage.tiered_restore import committed_offset, rows_of, shown, tiered
from tests.harness.storage.tiering import SUFFIXES, TIERED_TOPIC, Partition, intervals, plug_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker, commit
from tests.harness.wire.kafka_wire import produce_when_led

VALUES = [b"%03d" % number * 200 for number in range(20)]
COMMON = intervals(50) | {"highwater.remote.upload.interval.ms": 500, "offsets.topic.num.partitions": 1,
                          "rlmm.config.remote.log.metadata.topic.num.partitions": 1}


class Stores(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="highwater-restore-"))
        self.enterContext(unittest.mock.patch.dict(os.environ, isolated(self.folder), clear=True))

    def start(self, name, settings):
        node = Node(os.path.join(self.folder, name), BINARY, settings | COMMON)
        self.addCleanup(node.kill)
        node.format()
        node.start()
        return node, Partition(node.port, TOPIC)

    def check(self, store, settings):
        def saved(kind):
            return [json.loads(store.read(path)) for path in store.paths("tiered") if f"highwater/{kind}/" in path and path.endswith(".json")]

        def tool(command, *options):
            return [(row["result"], row.get("last_offset")) for row in rows_of(tiered(BINARY, command, node.config, node.port, *options))]

        node, log = self.start("original", settings)
        log.create(TIERED_TOPIC | {"internal.segment.bytes": 4000})
        with node.process.connect() as client, closing(Speaker(node.port)) as speaker:
            for value in VALUES:
                self.assertEqual(produce_when_led(client, TOPIC, 0, [value])[0], 0)
            commit(speaker, "readers", {TOPIC: {0: 7}})
        until(PATIENCE, "the saved state", lambda: [(one["uploadedEndOffset"], one["offsetsPartitions"]) for one in saved("topics")] == [(20, 1)]
              and any(one["offsets"] for one in saved("groups")))
        self.assertEqual(tool("verify", "--content"), [("equal", None)])
        node.kill()

        node, log = self.start("restored", settings)
        self.assertEqual(tool("restore", "--take-over"), [("restored", 19)])
        self.assertEqual(list(shown(log)), list(enumerate(VALUES)))
        self.assertEqual(committed_offset(log, "readers"), (7, ""))
        self.assertEqual(tool("verify", "--content"), [("equal", None)])
        with node.process.connect() as client:
            self.assertEqual(client.delete_topic(TOPIC), 0)
        until(PATIENCE, "the deletion of all segments", lambda: not any(path.endswith(SUFFIXES) for path in store.paths("tiered")))

    def test_s3(self):
        minio = self.enterContext(Minio())
        self.check(minio, plug_in(1, 1024) | s3_store(minio))

    def test_gcs(self):
        gcs = self.enterContext(FakeGcs())
        self.check(gcs, {"highwater.remote.storage.url": f"gs://bucket/tiered/?endpoint={gcs.url}",
                         "rsm.config.storage.gcs.credentials.json": json.dumps({"access_token": "token"})})

    def test_azure(self):
        azurite = self.enterContext(Azurite())
        self.check(azurite, {"highwater.remote.storage.url": f"azblob://bucket/tiered/?account={azurite.ACCOUNT}&endpoint={azurite.url}",
                             "rsm.config.storage.azure.account.key": azurite.KEY})


if __name__ == "__main__":
    unittest.main()
