"""What an existing installation brings along: Java classes, files of Confluent's sink, and a registry with its defaults."""

import json
import time
import unittest

from tests.harness.connect.connect_api import cluster_settings, consume, offsets, produce, wait_for_records, wait_for_states
from tests.harness.connect.connector_fixture import Lab
from tests.harness.connect.connector_mocks import FileSystem, Mock, data_files, hdfs, numbered
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform

FIELDS = {"partitioner.class": "io.confluent.connect.storage.partitioner.FieldPartitioner", "partition.field.name": "n"}


def written(files):
    return sorted(n for numbers in data_files(files).values() for n in numbers)


class Takeover(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY))
        cls.lab = Lab(cls.platform.bootstrap, cls.platform.start("connect", cluster_settings("connect")))

    def tearDown(self):
        self.lab.delete_all()

    def test_the_offsets_of_java_classes_can_be_read(self):
        for topic in ("old-config", "old-offset"):
            self.platform.tool("topics", "--create", "--topic", topic, "--partitions", "1", "--config", "cleanup.policy=compact")
        configs = {"in": {"connector.class": "com.example.QueueSourceConnector", "topics": "queue"}, "out": {"connector.class": "com.example.Mail", "topics": "mail"}}
        produce(self.lab.bootstrap, "old-config", [f"connector-{name}|" + json.dumps({"properties": config | {"name": name}}) for name, config in configs.items()], "-K|")
        produce(self.lab.bootstrap, "old-offset", ['["in",{"queue":"a"}]|{"id":7}'], "-K|")
        self.lab.produce("mail", numbered(2))
        self.platform.tool("consume", "mail", "-g", "connect-out", "-e")
        worker = self.platform.start("connect", cluster_settings("old"))
        wait_for_states(worker, "in", "FAILED")
        self.assertEqual([offsets(worker, name) for name in configs], [[{"id": 7}], [{"kafka_offset": 2}]])

    def test_an_hdfs_sink_without_a_commit_continues_after_the_files(self):
        for topic, directory, config in (("plain", "partition=0", {}), ("nested", "year=2024/month=03", FIELDS)):
            files = FileSystem()
            for name in ("0+0000000000+0000000005.json", "1+0000000000+0000000099.json", "0+0000000000+0000000099.avro"):
                files.files[f"topics/{topic}/{directory}/{topic}+{name}"] = b""
            self.lab.produce(topic, numbered(8))
            files.modified_ms = int(time.time() * 1000)
            self.lab.create(topic, hdfs(self.enterContext(Mock(files, [])).url) | config | {"topics": topic})
            self.lab.wait("the last records", lambda files=files: written(files)[-2:] == [6, 7])
            self.assertEqual(written(files), [6, 7])

    def test_an_hdfs_sink_skips_nothing_for_the_files_of_an_earlier_topic(self):
        files = FileSystem()
        files.files["topics/again/partition=0/again+0+0000000000+0000000005.json"] = b""
        files.modified_ms = int(time.time() - 60) * 1000
        self.lab.produce("again", numbered(8))
        self.lab.create("again", hdfs(self.enterContext(Mock(files, [])).url) | {"topics": "again"})
        self.assertIn("choose another topics.dir", self.lab.wait_for_failure("again"))
        self.assertEqual(written(files), [])

    def test_the_iceberg_sink_has_the_class_name_of_tabular(self):
        self.assertEqual(self.lab.worker.get("/connector-plugins/io.tabular.iceberg.connect.IcebergSinkConnector/config").status, 200)

    @unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
    def test_a_schema_that_the_registry_refuses_skips_no_change(self):
        database, registry = self.enterContext(Postgres()), self.platform.start("registry")
        database.run("CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)")
        config = database.source("shop", "public.t") | {"name": "shop", "highwater.copy": "false", "errors.tolerance": "all",
                                                        "value.converter": "io.confluent.connect.avro.AvroConverter", "value.converter.schema.registry.url": registry.url}
        self.lab.create("shop", config)
        wait_for_records(self.lab.bootstrap, "shop.public.t", 1)
        database.run("ALTER TABLE t ADD z int NOT NULL DEFAULT 7; ALTER TABLE t ALTER z DROP DEFAULT; INSERT INTO t VALUES (2, 8)")
        trace = self.lab.wait_for_failure("shop")
        self.assertIn("shop.public.t-value) to NONE", trace)
        self.assertNotIn("tolerance", trace)
        self.assertEqual(registry.put("/config/shop.public.t-value", {"compatibility": "NONE"}).status, 200)
        self.lab.worker.post("/connectors/shop/restart?includeTasks=true")
        wait_for_states(self.lab.worker, "shop", "RUNNING", "RUNNING")
        self.lab.wait("the new row", lambda: any("id=2" in (record["key"] or "") for record in consume(self.lab.bootstrap, "shop.public.t")))

    def test_a_registry_without_transactions_names_the_settings_of_the_brokers(self):
        platform = self.enterContext(Platform(BINARY, {"transaction.state.log.replication.factor": 3}))
        registry = platform.start("registry", {"highwater.registry.write.timeout.ms": 3000})
        # On a busy machine, the short timeout may end an attempt before it reaches the coordinator.
        self.lab.wait("the cause", lambda: "transaction.state.log.replication.factor" in registry.post("/subjects/a/versions", {"schema": '"int"'}).json()["message"])


if __name__ == "__main__":
    unittest.main()
