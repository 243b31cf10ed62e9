"""Files and connector configurations with the habits and slips of those that people run on Apache's MirrorMaker."""

import os
import tempfile
import unittest

from tests.harness.connect.connect_api import cluster_settings, create, path_of
from tests.harness.paths import BINARY
from tests.harness.services import Service
from tests.mirror.support.mirror_maker import MirrorMaker, Site, numbered, write_file

IDENTITY = "org.apache.kafka.connect.mirror.IdentityReplicationPolicy"
NO_PREFIX = {"source.cluster.alias": "", "target.cluster.alias": "", "replication.policy.separator": ""}


class Files(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.a, cls.b = (cls.enterClassContext(Site(os.path.join(cls.folder, name), BINARY)) for name in "ab")

    def start(self, alias, settings):
        process = MirrorMaker(BINARY, write_file(os.path.join(self.folder, f"{alias}.properties"), alias, self.a, self.b, settings))
        self.addCleanup(process.kill)
        return process

    def test_an_empty_alias_and_separator_keep_names_and_positions(self):
        self.a.create("Bills")
        for turn, policy in enumerate((None, IDENTITY)):
            self.a.write("Bills", numbered(5 * turn, 5 * turn + 5))
            process = self.start("source", NO_PREFIX | {"topics": "Bills", "replication.policy.class": policy})
            self.b.wait_for("Bills", numbered(0, 5 * turn + 5))
            self.assertEqual(process.stop(), 0)
            self.assertNotIn("no effect", process.output)
        self.assertIn("checkpointsinternal", self.b.tool("topics", "--list").split())

    def test_keys_without_effect_get_a_warning_and_the_copy_runs(self):
        self.a.create("orders")
        self.a.write("orders", numbered(0, 5))
        slips = {"topic.exclude": "orders", "A->B.topics.exlude": "orders", "B->A.enabled": "false # passive", "ssl.truststore.location": "/none",
                 "B.ssl.keystore.location": "/none", "B.sasl.mechanism": "PLAIN", "A.ssl.client.auth": "required"}
        process = self.start("A", slips | {"clusters": "A, B, A", "topics": "orders"})
        self.b.wait_for("A.orders", numbered(0, 5))
        for key in slips:
            self.assertRegex(process.output, f"WARN.*{key.removeprefix('A.').removeprefix('B.')}")
        self.assertIn("Did you mean topics.exclude?", process.output)

    def test_the_bare_key_enabled_starts_no_flow_that_would_copy_back(self):
        self.a.create("once")
        self.a.write("once", numbered(0, 5))
        process = self.start("bare", {"enabled": "true", "topics": "once", "replication.policy.class": IDENTITY})
        self.b.wait_for("once", numbered(0, 5))
        self.assertRegex(process.output, "WARN.*enabled=true has no effect on B->bare")
        self.assertEqual(process.stop(), 0)
        self.assertEqual(self.a.values("once"), numbered(0, 5))

    def test_a_worker_takes_overrides_that_have_no_effect_but_no_misspelled_one(self):
        self.a.create("clicks")
        self.a.write("clicks", numbered(0, 5))
        worker = Service(BINARY, "connect", self.folder, cluster_settings("connect") | {"bootstrap.servers": self.b.bootstrap})
        self.addCleanup(worker.kill)
        unused = {f"producer.override.{key}": 33554432 for key in ("send.buffer.bytes", "receive.buffer.bytes", "message.max.bytes")}
        config = unused | {f"{part}.converter": "org.apache.kafka.connect.converters.ByteArrayConverter" for part in ("key", "value")} | {
            "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector", "replication.policy.class": IDENTITY, "clusters": "one,two",
            "source.cluster.alias": "one", "source.cluster.bootstrap.servers": self.a.bootstrap, "source.cluster.message.max.bytes": 37755000,
            "topics": "clicks", "replication.factor": 1, "offset-syncs.topic.replication.factor": 1, "producer.override.max.poll.records": 20000}
        refused = worker.wait_ready().put(path_of("copy", "config"), config | {"producer.override.compresion.type": "gzip"})
        self.assertEqual(refused.status, 400)
        self.assertIn("Did you mean compression.type", refused.text)
        create(worker, "copy", config)
        self.b.wait_for("clicks", numbered(0, 5))
        for key in unused:
            self.assertIn(f"{key} has no effect", worker.output)


if __name__ == "__main__":
    unittest.main()
