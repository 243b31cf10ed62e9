"""A broker, a worker and Apache's REST catalog behind a relay that can inject errors. Each test has its own connector, topic and table."""

import json
import subprocess
import unittest

from tests.harness.connect.connect_api import offsets, path_of, wait_for_states
from tests.harness.connect.connector_fixture import PLAIN, Lab, worker_settings
from tests.harness.connect.connector_mocks import Mock
from tests.harness.connect.iceberg import Catalog
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE

PARTITIONS = 3
BROKER = {"num.partitions": PARTITIONS, "group.min.session.timeout.ms": 1000, "group.initial.rebalance.delay.ms": 0}


class IcebergTest(unittest.TestCase):
    @classmethod
    def start(cls, minio=None):
        cls.catalog = cls.enterClassContext(Catalog(minio))
        cls.platform = cls.enterClassContext(Platform(BINARY, BROKER))
        cls.lab = cls.new_worker(cls.platform, "first")

    @classmethod
    def new_worker(cls, platform, group):
        return Lab(platform.bootstrap, platform.start("connect", worker_settings(group) | {"highwater.file.allowed.paths": cls.catalog.warehouse}))

    def setUp(self):
        self.name = self.id().rpartition(".test_")[2][:60]
        self.table, self.produced = f"db.{self.name}", 0
        self.relay = self.enterContext(Mock(self.forward, []))
        self.addCleanup(self.lab.delete_all)

    def forward(self, request):
        response = self.catalog.request(request.method, request.target, request.body or None)
        return response.status, response.body

    def on_commit(self, response, table=None):
        """Replaces the next commit to the table."""
        self.relay.faults.append((f"^POST {self.catalog.path(table or self.table)}$", response))

    def create_sink(self, settings=None, lab=None):
        common = {"topics": self.name, "iceberg.catalog.uri": self.relay.url, "errors.retry.delay.max.ms": 100}
        config = PLAIN | self.catalog.sink(self.table) | common | (settings or {})
        (lab or self.lab).create(self.name, {key: value for key, value in config.items() if value is not None})

    def produce(self, values, partition=0, lab=None):
        lines = "".join(f"k\x1f{'' if value is None else json.dumps(value)}\n" for value in values)
        subprocess.run(["kcat", "-P", "-Z", "-K", "\x1f", "-b", (lab or self.lab).bootstrap, "-t", self.name, "-p", str(partition)], input=lines.encode(),
                       check=True, timeout=PATIENCE)

    def produce_numbers(self, lab=None):
        """The next ten for each partition."""
        for partition in range(PARTITIONS):
            self.produce([{"n": self.produced + n} for n in range(10)], partition, lab)
            self.produced += 10

    def wait_for_rows(self, count, table=None, lab=None, branch="main"):
        (lab or self.lab).wait(f"{count} rows", lambda: self.catalog.row_count(table or self.table, branch) >= count, interval=0.2)

    def wait_for_offsets(self, total, lab=None):
        """Until the consumer group has committed that many records, after which none of them can be added."""
        lab = lab or self.lab
        lab.wait(f"the group's offsets at {total}", lambda: sum(entry["kafka_offset"] for entry in offsets(lab.worker, self.name)) == total, interval=0.2)

    def assert_numbers(self, expected, table=None):
        for read in (self.catalog.pyiceberg_rows, self.catalog.duckdb_rows):
            self.assertEqual(sorted(row["n"] for row in read(table or self.table)), list(expected), read.__name__)

    def assert_each_once(self, lab=None):
        self.wait_for_rows(self.produced, lab=lab)
        self.assert_numbers(range(self.produced))

    def create_table(self, columns, transforms=(), properties=None):
        """`columns` maps names to types, and `transforms` are pairs of column and transform."""
        fields = [{"id": index + 1, "name": name, "type": kind, "required": False} for index, (name, kind) in enumerate(columns.items())]
        spec = [{"name": f"p{index}", "source-id": list(columns).index(name) + 1, "field-id": 1000 + index, "transform": transform}
                for index, (name, transform) in enumerate(transforms)]
        self.catalog.post("/v1/namespaces", {"namespace": ["db"]})
        response = self.catalog.post("/v1/namespaces/db/tables", {"name": self.table[3:], "schema": {"type": "struct", "fields": fields},
                                                                  "partition-spec": {"spec-id": 0, "fields": spec}, "properties": properties or {}})
        self.assertEqual(response.status, 200, response)

    def update(self, *updates):
        response = self.catalog.post(self.catalog.path(self.table), {"requirements": [], "updates": updates})
        self.assertEqual(response.status, 200, response)

    def expire_history(self, keeps_files=True):
        """All snapshots but the head expire, and the metadata log has none that had them."""
        properties = {"write.metadata.previous-versions-max": "1", "write.metadata.delete-after-commit.enabled": str(not keeps_files)}
        self.update({"action": "set-properties", "updates": properties})
        self.spark.sql(f"CALL lake.system.expire_snapshots('{self.table}', TIMESTAMP '9999-01-01')")
        self.update({"action": "set-properties", "updates": {"changed": str(self.produced)}})

    def load(self):
        return self.catalog.pyiceberg.load_table(self.table)

    def restart(self):
        self.assertEqual(self.lab.worker.post(path_of(self.name, "tasks/0/restart")).status, 204)

    def stop(self):
        self.lab.worker.put(path_of(self.name, "stop"))
        wait_for_states(self.lab.worker, self.name, "STOPPED")
