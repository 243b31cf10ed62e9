"""The Iceberg sink on MinIO: docs/connect/iceberg.md as written, vended credentials, an outage, and `connector verify`. HIGHWATER names the broker's binary."""

import json
import os
import subprocess
import unittest

from tests.connect.support.iceberg_fixture import IcebergTest
from tests.harness.cases.page_runner import PageTest, commands_of
from tests.harness.connect.connect_api import JSON
from tests.harness.databases.postgres import Postgres
from tests.harness.faults.relay import Relay
from tests.harness.paths import BINARY
from tests.harness.storage.targets import Minio
from tests.harness.waiting import PATIENCE


def setUpModule():  # noqa: N802
    unittest.addModuleCleanup(IcebergTest.doClassCleanups)
    IcebergTest.minio = IcebergTest.enterClassContext(Minio())
    IcebergTest.start(IcebergTest.minio)


class Page(PageTest):
    def test_the_commands_run(self):
        script = commands_of("connect/iceberg.md").replace("http://localhost:8181", IcebergTest.catalog.url).replace("http://localhost:9000", IcebergTest.minio.url)
        self.run_with_services(f"export KEY={Minio.KEY} SECRET={Minio.SECRET}\n{script}")
        self.assertEqual(len(IcebergTest.catalog.duckdb_rows("shop.orders")), 2)


class Storage(IcebergTest):
    def forward(self, request):
        """Adds temporary credentials, as a catalog that vends them does."""
        status, body = super().forward(request)
        if status != 200 or request.headers["X-Iceberg-Access-Delegation"] != "vended-credentials" or b'"metadata"' not in body:
            return status, body
        keys = self.minio.temporary_keys("s3:GetObject", "s3:PutObject")
        config = dict(zip(("s3.access-key-id", "s3.secret-access-key", "s3.session-token"), keys))
        return status, json.loads(body) | {"storage-credentials": [{"prefix": "s3://bucket/warehouse", "config": config}]}

    def test_vended_credentials_and_an_outage_of_the_store(self):
        store = Relay(self.minio.port, 0)
        self.addCleanup(store.close)
        self.create_sink({"iceberg.catalog.s3.access-key-id": None, "iceberg.catalog.s3.secret-access-key": None,
                          "iceberg.catalog.s3.endpoint": f"http://127.0.0.1:{store.port}", "iceberg.tables.default-partition-by": "bucket(n, 4)",
                          "iceberg.catalog.header.X-Iceberg-Access-Delegation": "vended-credentials",
                          "iceberg.tables.auto-create-props.commit.manifest.min-count-to-merge": 2})
        for _ in range(3):
            self.produce_numbers()
            self.wait_for_rows(self.produced)
        store.refusing = True
        store.drop()
        self.produce_numbers()
        self.lab.wait_for_trouble(self.name, "Cannot write s3://")
        store.refusing = False
        self.assert_each_once()


class Verify(IcebergTest):
    def verify(self, *options):
        command = [BINARY, "connector", "verify", self.name, "-o", "json", *options]
        output = subprocess.run(command, stdout=subprocess.PIPE, env=os.environ | {"HIGHWATER_CONNECT_URL": self.lab.worker.url}, timeout=PATIENCE).stdout
        table, = json.loads(output)
        return table["result"], *table["findings"]

    def test_a_copy_with_infinite_times_is_verified_and_repaired(self):
        database = self.enterContext(Postgres())
        database.run("""CREATE TABLE t (id int PRIMARY KEY, day date, at timestamp(3), stamp timestamptz, tags text[], big text, place point);
                        ALTER TABLE t ALTER big SET STORAGE EXTERNAL;
                        INSERT INTO t SELECT n, time::date, time::timestamp, time::timestamptz, ARRAY[time, NULL], repeat(time, 2000), point(n, 0.1)
                        FROM unnest('{infinity,-infinity,2024-03-04 12:30:00.123}'::text[]) WITH ORDINALITY times (time, n)""")
        self.lab.create("shop", database.source("shop", "public.t") | {"highwater.copy": "false", "status.update.interval.ms": 100})
        self.create_sink({"topics": "shop.public.t", "highwater.copy": "false", "iceberg.tables.upsert-mode-enabled": "true", "key.converter": JSON, "key.converter.schemas.enable": "true",
                          "value.converter.schemas.enable": "true", "iceberg.tables.default-partition-by": "month(stamp)"})
        self.assertEqual(self.verify(), ("equal",))
        self.assertEqual([row["id"] for row in self.catalog.duckdb.execute(
            f"SELECT id FROM iceberg_scan('{self.load().metadata_location}') ORDER BY stamp").to_arrow_table().to_pylist()], [2, 3, 1])
        database.run("UPDATE t SET day = '2025-01-01' WHERE id = 3")  # its large value is read from the store
        self.assertEqual(self.verify(), ("equal",))
        database.run("ALTER TABLE t ADD n int DEFAULT 7")
        self.assertEqual(self.verify()[0], "different")
        self.assertEqual(self.verify("--repair")[0], "equal")
        database.run("""BEGIN; ALTER PUBLICATION shop SET (publish = ''); DELETE FROM t WHERE id = 1; UPDATE t SET place = point(0, 0) WHERE id = 2;
                        ALTER PUBLICATION shop SET (publish = 'insert,update,delete,truncate'); COMMIT""")
        result = self.verify("--repair")
        self.assertEqual((result[0], *result[-2:]), ("equal", "id=1: only in the copy (repaired)", "id=2: differs in place (repaired)"))

    def test_the_least_change_of_each_type_is_a_difference(self):
        columns = {"ok": ("bool", "true", "false"), "small": ("smallint", "-1", "1"), "large": ("bigint", "9007199254740992", "9007199254740993"),
                   "single": ("real", "0.1", "0.10000001"), "double": ("float8", "0.1", "0.10000000000000002"), "nan": ("float8", "NaN", "Infinity"),
                   "price": ("numeric(9, 2)", "-1.50", "-1.51"), "free": ("numeric", "1.5", "1.500000000000000001"), "day": ("date", "1969-12-31", "1970-01-01"),
                   "clock": ("time", "00:01:00.000001", "00:01"), "at": ("timestamp", "1969-12-31 23:59:59.999999", "1969-12-31 23:59:59.999998"),
                   "note": ("text", "é", "é "), "token": ("uuid", "8" * 32, "8" * 31 + "9"), "raw": ("bytea", r"\x00ff", r"\x00ff00"),
                   "doc": ("jsonb", '{"a": [1, null]}', '{"a": [null, 1]}'), "counts": ("int[]", "{}", "{NULL}"), "tags": ("text[]", '{"a,b"}', "{a,b}"),
                   "nulls": ("text[]", "{NULL}", '{"NULL"}'), "blobs": ("bytea[]", r'{"\\x00",NULL}', r'{"\\x01",NULL}'), "labels": ("hstore", "a=>1,b=>NULL", "a=>1")}
        database = self.enterContext(Postgres())
        database.run(f"""CREATE EXTENSION hstore; CREATE TABLE t (id int PRIMARY KEY, {", ".join(f"{name} {kind}" for name, (kind, _, _) in columns.items())});
                         INSERT INTO t VALUES (1, {", ".join(f"'{value}'" for _, value, _ in columns.values())}); INSERT INTO t (id) VALUES (2)""")
        self.lab.create("types", database.source("types", "public.t") | {"highwater.copy": "false", "status.update.interval.ms": 100, "hstore.handling.mode": "map"})
        self.create_sink({"topics": "types.public.t", "highwater.copy": "false", "iceberg.tables.upsert-mode-enabled": "true", "key.converter": JSON, "key.converter.schemas.enable": "true",
                          "value.converter.schemas.enable": "true"})
        self.assertEqual(self.verify(), ("equal",))
        note = self.load().schema().find_field("note").field_id
        self.update({"action": "set-properties", "updates": {"schema.name-mapping.default": json.dumps([{"field-id": note, "names": ["note", "remark"]}])}})
        with self.load().update_schema() as update:
            update.rename_column("note", "remark")
        self.assertEqual(self.verify(), ("equal",))
        database.run(f"""BEGIN; ALTER PUBLICATION types SET (publish = '');
                         UPDATE t SET {", ".join(f"{name} = '{value}'" for name, (_, _, value) in columns.items())} WHERE id = 1;
                         ALTER PUBLICATION types SET (publish = 'insert,update,delete,truncate'); COMMIT""")
        result = self.verify()
        self.assertEqual((result[0], result[-1]), ("different", "id=1: differs in " + ", ".join(columns)))


if __name__ == "__main__":
    unittest.main(warnings="ignore")
