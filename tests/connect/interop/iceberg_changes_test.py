"""Upserts and deletes of the Iceberg sink against Apache's REST catalog, judged by DuckDB and Spark. HIGHWATER names the broker's binary."""

import hashlib
import json
import os
import random
import subprocess
import unittest
import uuid

from tests.connect.support.iceberg_fixture import IcebergTest
from tests.connect.support.key_orders import overtaken_key
from tests.harness.connect.connect_api import JSON, path_of, status, wait_for_states
from tests.harness.connect.connector_mocks import losing_response
from tests.harness.connect.iceberg import Spark
from tests.harness.databases.postgres import Postgres
from tests.harness.waiting import PATIENCE

UPSERTS = {"iceberg.tables.upsert-mode-enabled": "true", "key.converter": JSON, "key.converter.schemas.enable": "false"}
WITH_SCHEMAS = {"key.converter": JSON, "value.converter.schemas.enable": "true"}
TRANSFORM = {"transforms": "cdc", "transforms.cdc.type": "org.apache.iceberg.connect.transforms.DebeziumTransform", "iceberg.tables.cdc-field": "_cdc.op"}
UNWRAP = {"transforms": "unwrap", "transforms.unwrap.type": "io.debezium.transforms.ExtractNewRecordState"}
PLACEHOLDER = "__debezium_unavailable_value"


def setUpModule():  # noqa: N802
    unittest.addModuleCleanup(IcebergTest.doClassCleanups)
    IcebergTest.start()
    IcebergTest.spark = IcebergTest.enterClassContext(Spark(IcebergTest.catalog))


def event(operation, before=None, after=None):
    return {"before": before, "after": after, "source": {"connector": "postgresql", "db": "d", "table": "t"}, "op": operation, "ts_ms": 1}


class Test(IcebergTest):
    def send(self, *records, partition=0):
        """Pairs of key and value. Waits until the sink has committed them."""
        self.put(*records, partition=partition)
        self.wait_for_offsets(self.produced)

    def put(self, *records, partition=0):
        lines = "".join("\x1f".join("" if part is None else json.dumps(part) for part in record) + "\n" for record in records)
        subprocess.run(["kcat", "-P", "-Z", "-K", "\x1f", "-b", self.lab.bootstrap, "-t", self.name, "-p", str(partition)], input=lines.encode(), check=True,
                       timeout=PATIENCE)
        self.produced += len(records)

    def upsert(self, *rows):
        self.send(*(({"id": row["id"]}, row) for row in rows))

    def create_topic(self, partitions):
        self.platform.tool("topic", "create", self.name, "--partitions", str(partitions))

    def assert_rows(self, expected, spark=False):
        readers = [self.catalog.duckdb_rows] + [lambda table: self.spark.sql(f"SELECT * FROM lake.{table}")] * spark
        for read in readers:
            self.assertCountEqual([{name: value for name, value in row.items() if value is not None and name != "_cdc"} for row in read(self.table)], expected)

    def summary(self):
        return self.load().current_snapshot().summary

    def reset_offsets(self):
        self.stop()
        self.assertEqual(self.lab.worker.request("DELETE", path_of(self.name, "offsets")).status, 200)
        self.lab.worker.put(path_of(self.name, "resume"))
        wait_for_states(self.lab.worker, self.name, "RUNNING", "RUNNING")

    def resume(self):
        self.restart()
        wait_for_states(self.lab.worker, self.name, "RUNNING", "RUNNING")


class ByKey(Test):
    def test_the_last_change_of_a_key_counts(self):
        self.put(({"id": 9}, None), ({"id": 1}, {"id": 1, "v": "a"}), ({"id": 2}, {"id": 2, "v": "a"}), ({"id": 1}, {"id": 1, "v": "b"}), ({"id": 2}, None))
        self.create_sink(UPSERTS)
        self.send(({"id": 3}, {"id": 3, "v": "a"}))
        self.assert_rows([{"id": 1, "v": "b"}, {"id": 3, "v": "a"}])
        self.assertEqual(self.load().schema().identifier_field_names(), {"id"})
        self.send(({"id": 1}, None), ({"id": 1}, {"id": 1, "v": "c", "new": 1}), (3, None), ({"id": 2}, {"id": 2, "v": "b"}))
        self.assert_rows([{"id": 1, "v": "c", "new": 1}, {"id": 2, "v": "b"}], spark=True)

    def test_random_changes_through_lost_responses_rebalances_and_compactions(self):
        for format_version, partitioning in ((2, "region"), (3, "bucket(id, 2)")):
            with self.subTest(partitioning):
                self.name, self.table, self.produced = f"random{format_version}", f"db.random{format_version}", 0
                self.check_random_changes(random.Random(format_version), UPSERTS | {
                    "iceberg.tables.default-partition-by": partitioning, "iceberg.tables.auto-create-props.format-version": format_version,
                    "iceberg.tables.auto-create-props.commit.manifest.min-count-to-merge": 3, "consumer.override.heartbeat.interval.ms": 200})

    def check_random_changes(self, draw, settings):
        rows = {}
        for step, tasks in enumerate((1, 3, 3, 2, 2)):
            self.on_commit((lambda request: self.spark.compact(self.table) and self.forward(request)) if step == 2 else losing_response(self.forward))
            for partition in range(3):
                changes = [(key := 3 * draw.randrange(15) + partition, draw.choice([None] + [{"id": key, "region": region, "n": n} for region in "abc"]))
                           for n in range(20)]
                self.put(*(({"id": key}, row) for key, row in changes), partition=partition)
                rows |= changes
            self.create_sink(settings | {"tasks.max": tasks})
            self.wait_for_offsets(self.produced)
            self.assert_rows([row for row in rows.values() if row])
        self.assertEqual(self.relay.faults, [])
        self.assert_rows([row for row in rows.values() if row], spark=True)
        self.assertEqual(len(self.load().specs()), 2 if "region" in settings.values() else 1)

    def test_a_compaction_that_began_before_a_commit_keeps_its_deletes(self):
        self.create_sink(UPSERTS)
        self.upsert({"id": 1, "v": "a"}, {"id": 2, "v": "a"})
        self.upsert({"id": 3, "v": "a"})
        self.spark.sql(f"CALL lake.system.rewrite_manifests('{self.table}')")
        self.catalog_of_spark_waits_for(lambda: self.send(({"id": 1}, None), ({"id": 2}, {"id": 2, "v": "b"})))
        self.upsert({"id": 4, "v": "a"})
        self.assert_rows([{"id": 2, "v": "b"}, {"id": 3, "v": "a"}, {"id": 4, "v": "a"}], spark=True)

    def catalog_of_spark_waits_for(self, action):
        """Compacts through the relay, which delays Spark's commit."""
        for key, value in {"": "org.apache.iceberg.spark.SparkCatalog", ".type": "rest", ".uri": self.relay.url}.items():
            self.spark.sql(f"SET spark.sql.catalog.relayed{key}={value}")
        self.on_commit(lambda request: action() or self.forward(request))
        result, = self.spark.sql(f"CALL relayed.system.rewrite_data_files(table => '{self.table}', options => map('rewrite-all', 'true'))")
        self.assertEqual((result["rewritten_data_files_count"], self.relay.faults), (2, []))

    def test_the_status_asks_for_compaction_which_ends_the_delete_files(self):
        self.create_sink(UPSERTS | {"highwater.iceberg.compaction.delete.files": 3, "iceberg.tables.default-partition-by": "v",
                                    "iceberg.tables.auto-create-props.commit.manifest.min-count-to-merge": 3})
        for n in range(4):
            self.assertNotIn("Compaction", json.dumps(status(self.lab.worker, self.name)))
            self.upsert({"id": 1, "v": n})
        self.lab.wait_for_trouble(self.name, f"Compaction is due: the table {self.table} has 3 delete files")
        wait_for_states(self.lab.worker, self.name, "RUNNING", "RUNNING")
        self.spark.compact(self.table)
        self.upsert({"id": 2, "v": 0})
        self.assertEqual([self.summary()[f"total-{name}"] for name in ("delete-files", "equality-deletes", "records")], ["1", "1", "2"])
        self.assertEqual(self.spark.sql(f"SELECT count(*) AS n FROM lake.{self.table}.delete_files"), [{"n": 1}])
        self.spark.sql(f"CALL lake.system.expire_snapshots(table => '{self.table}', older_than => TIMESTAMP '9999-01-01')")
        self.assertEqual(sum(name.endswith("-deletes.parquet") for *_, names in os.walk(self.load().location()[7:]) for name in names), 1)
        self.assert_rows([{"id": 1, "v": 3}, {"id": 2, "v": 0}], spark=True)

    def test_the_loss_of_deletes_for_all_partitions_fails_the_task(self):
        self.create_sink(UPSERTS | {"iceberg.tables.default-partition-by": "v"})
        self.upsert({"id": 1, "v": "a"})
        self.upsert({"id": 1, "v": "b"}, {"id": 2, "v": "c"})
        self.spark.sql(f"CALL lake.system.rewrite_data_files(table => '{self.table}', where => 'v = \"c\"', "
                       "options => map('rewrite-all', 'true', 'remove-dangling-deletes', 'true'))")
        self.assertEqual(len(self.catalog.duckdb_rows(self.table, "id = 1")), 2, "Spark no longer has this fault")
        self.put(({"id": 3}, {"id": 3, "v": "c"}))
        before = self.load().current_snapshot().parent_snapshot_id
        self.assertIn(f"Roll the table back to the snapshot {before}", self.lab.wait_for_failure(self.name))
        self.spark.sql(f"CALL lake.system.rollback_to_snapshot('{self.table}', {before})")
        self.resume()
        self.wait_for_offsets(4)
        self.assert_rows([{"id": 1, "v": "b"}, {"id": 2, "v": "c"}, {"id": 3, "v": "c"}])

    def start_case(self, name, settings=None):
        self.lab.delete_all()
        self.name, self.table, self.produced = name, f"db.{name}", 0
        self.create_sink(UPSERTS | {"iceberg.tables.default-partition-by": "v"} | (settings or {}))
        self.upsert({"id": 1, "v": "a"})
        self.upsert({"id": 1, "v": "b"}, {"id": 2, "v": "c"})

    def remove_dangling_deletes(self, where):
        self.spark.sql(f"CALL lake.system.rewrite_data_files(table => '{self.table}', where => '{where}', "
                       "options => map('rewrite-all', 'true', 'remove-dangling-deletes', 'true'))")

    def test_the_loss_of_deletes_is_found_behind_expired_snapshots(self):
        for name, compacts, keeps_files in (("compacted_afterwards", True, True), ("without_history", False, False)):
            with self.subTest(name):
                self.start_case(name)
                self.remove_dangling_deletes('v = "c"')
                self.spark.compact(self.table) if compacts else self.spark.sql(f"INSERT INTO lake.{self.table} VALUES (7, 'c')")
                self.expire_history(keeps_files)
                self.assertEqual(len(self.catalog.duckdb_rows(self.table, "id = 1")), 2, "Spark no longer has this fault")
                self.put(({"id": 3}, {"id": 3, "v": "c"}))
                self.assertIn("old rows may be back", self.lab.wait_for_failure(self.name))

    def test_a_full_compaction_behind_expired_snapshots_is_no_loss(self):
        for name, keeps_files in (("compacted_with_files", True), ("compacted_without_files", False)):
            with self.subTest(name):
                self.start_case(name)
                self.remove_dangling_deletes("id > 0")
                self.expire_history(keeps_files)
                self.upsert({"id": 3, "v": "c"})
                self.assert_rows([{"id": 1, "v": "b"}, {"id": 2, "v": "c"}, {"id": 3, "v": "c"}])

    def test_a_rollback_of_changes_is_found_without_any_history_although_others_add_rows(self):
        self.start_case("rolled_back", {"iceberg.tables.default-partition-by": None})
        self.update({"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": self.load().current_snapshot().parent_snapshot_id})
        for key in (7, 8):
            self.spark.sql(f"INSERT INTO lake.{self.table} VALUES ({key}, 'c')")
        self.expire_history(keeps_files=False)
        self.put(({"id": 3}, {"id": 3, "v": "c"}))
        self.assertIn("old rows may be back", self.lab.wait_for_failure(self.name))

    def test_changes_that_a_rollback_removed_are_applied_again(self):
        self.create_sink(UPSERTS)
        self.upsert({"id": 1, "v": "a"}, {"id": 2, "v": "a"})
        first = self.load().current_snapshot().snapshot_id
        self.send(({"id": 1}, None), ({"id": 2}, {"id": 2, "v": "b"}))
        self.update({"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": first})
        self.upsert({"id": 3, "v": "a"})
        self.assert_rows([{"id": 2, "v": "b"}, {"id": 3, "v": "a"}])

    def test_a_new_partition_spec_does_not_hide_old_rows_from_deletes(self):
        self.create_sink(UPSERTS | {"iceberg.tables.default-partition-by": "bucket(id, 2)"})
        self.upsert({"id": 1, "v": "a"}, {"id": 2, "v": "a"})
        self.on_commit(lambda request: self.spark.sql(f"ALTER TABLE lake.{self.table} REPLACE PARTITION FIELD id_bucket WITH bucket(3, id)") or self.forward(request))
        self.upsert({"id": 1, "v": "b"})
        self.upsert({"id": 1, "v": "c"}, {"id": 2, "v": "c"})
        self.assert_rows([{"id": 1, "v": "c"}, {"id": 2, "v": "c"}], spark=True)

    def test_the_delete_of_one_uuid_applies_to_a_file_of_spark(self):
        low, high = str(uuid.UUID(int=1)), str(uuid.UUID(int=3 << 126))
        self.create_table({"id": "uuid", "n": "long"})
        self.create_sink(UPSERTS | {"iceberg.tables.default-id-columns": "id"})
        self.upsert({"id": low, "n": 1}, {"id": high, "n": 2})
        self.spark.compact(self.table)
        self.upsert({"id": low, "n": 3})
        self.assertCountEqual([row["n"] for row in self.spark.sql(f"SELECT * FROM lake.{self.table}")], [2, 3])

    def test_keys_of_each_type(self):
        values = {"int": -1, "string": "ü" * 40, "uuid": str(uuid.UUID(int=1 << 127)), "date": "1969-12-31", "timestamp": "2024-01-01T00:00:00.000001",
                  "timestamptz": "2024-01-01T00:00:00.000001Z", "decimal(30, 2)": "-1.25", "binary": "AP8=", "boolean": True}
        for kind, value in values.items():
            with self.subTest(kind):
                self.name, self.produced = f"key_{kind[:11].partition('(')[0]}", 0
                self.table = f"db.{self.name}"
                self.create_table({"n": "long", "k": kind, "part": "int"})
                self.create_sink(UPSERTS | {"iceberg.tables.default-id-columns": "part,k"})
                for rows in ([(0, 1), (1, 2)], [(2, 1)]):
                    self.send(*(("any", {"n": n, "k": value, "part": part}) for n, part in rows))
                self.assertCountEqual([row["n"] for row in self.catalog.duckdb_rows(self.table)], [1, 2])
                self.assertCountEqual([row["n"] for row in self.spark.sql(f"SELECT * FROM lake.{self.table}")], [1, 2])
                self.lab.delete_all()

    def test_a_large_commit_finds_the_stored_keys_of_each_type(self):
        values = {"int": lambda n: n - 500, "string": lambda n: f"{'ü' * 40}{n}", "uuid": lambda n: str(uuid.UUID(int=n << 118)), "date": lambda n: f"{1500 + n}-01-01",
                  "time": lambda n: f"00:00:00.{n:06}", "timestamp": lambda n: f"{1500 + n}-01-01T00:00:00.000001", "timestamptz": lambda n: f"{1500 + n}-01-01T00:00:00Z",
                  "decimal(30, 2)": lambda n: f"{n - 500}.5", "decimal(5, 1)": lambda n: n - 500, "binary": lambda n: f"{'/' * 40}{n:04}", "fixed[3]": lambda n: f"{n:04}"}
        for index, (kind, value) in enumerate(values.items()):
            with self.subTest(kind):
                self.name, self.table, self.produced = f"large{index}", f"db.large{index}", 0
                self.create_table({"k": kind})
                for first in (0, 990):
                    self.put(*(("any", {"k": value(n % 1020)}) for n in range(first, first + 1000)))
                    self.create_sink(UPSERTS | {"iceberg.tables.default-id-columns": "k", "iceberg.control.commit.interval-ms": 1000})
                    self.wait_for_offsets(self.produced)
                    self.lab.delete_all()
                self.assertGreaterEqual(int(self.summary()["total-equality-deletes"]), 980)  # more if a commit was smaller

    def test_a_recreated_table_fails_the_task_until_the_offsets_are_reset(self):
        self.create_sink(UPSERTS)
        self.upsert({"id": 1})
        self.catalog.pyiceberg.drop_table(self.table)
        self.put(({"id": 2}, {"id": 2}))
        self.assertIn("it was recreated, so it lacks the rows", self.lab.wait_for_failure(self.name))
        self.reset_offsets()
        self.wait_for_offsets(2)
        self.assert_rows([{"id": 1}, {"id": 2}])

    def test_a_cdc_field_and_an_id_column_that_an_update_changes(self):
        self.create_topic(1)
        self.create_sink(UPSERTS | TRANSFORM | {"iceberg.tables.upsert-mode-enabled": None, "iceberg.tables.default-id-columns": "mail"})
        first, second = {"id": 1, "mail": "a"}, {"id": 2, "mail": "b"}
        self.send(({"id": 1}, event("c", after=first)), ({"id": 2}, event("r", after=second)))
        self.send(({"id": 1}, event("u", first, first | {"mail": "c"})), ({"id": 2}, event("r", after=second)))
        self.assert_rows([first | {"mail": "c"}, second])
        self.send(({"id": 2}, event("d", second)), ({"id": 2}, None))
        self.assertEqual(self.catalog.duckdb_rows(self.table), [first | {"mail": "c", "_cdc": {"op": "U", "ts": 1, "offset": 2, "source": "d.t", "target": "d.t",
                                                                                               "key": {"id": 1}}}])

    def test_an_unchanged_value_comes_from_the_table_or_from_an_earlier_record(self):
        self.create_sink(UPSERTS | {"iceberg.tables.default-partition-by": "n"})
        self.upsert({"id": 1, "big": "one", "list": [1], "n": 0}, {"id": 2, "big": "two", "n": 0})
        self.upsert({"id": 2, "big": "TWO", "n": 0})
        self.spark.compact(self.table)
        self.upsert({"id": 1, "big": PLACEHOLDER, "list": list(PLACEHOLDER.encode()), "n": 1}, {"id": 3, "big": "three", "n": 0},
                    {"id": 3, "big": PLACEHOLDER, "n": 1}, {"id": 2, "big": PLACEHOLDER, "n": 1}, {"id": 2, "big": PLACEHOLDER, "n": 2})
        expected = [{"id": 1, "big": "one", "list": [1], "n": 1}, {"id": 2, "big": "TWO", "n": 2}, {"id": 3, "big": "three", "n": 1}]
        self.assert_rows(expected)
        loads = len(self.relay.requests)
        self.put(({"id": 4}, {"id": 4, "big": PLACEHOLDER, "n": 1}))
        self.lab.wait("the search for the row", lambda: len(self.relay.requests) > loads + 1)
        self.send(({"id": 4}, None))
        self.assert_rows(expected)

    def test_a_key_that_has_changed_its_schema_and_partition_is_a_gap(self):
        overtaken_key(self.platform, self.lab, self.name, self.catalog.sink(self.table) | {"iceberg.tables.upsert-mode-enabled": "true"})
        self.lab.wait_for_trouble(self.name, "have changed their schema")

    def test_a_truncate_removes_the_rows_before_it(self):
        self.create_topic(1)
        self.create_sink(UPSERTS | {"iceberg.tables.default-partition-by": "v"})
        self.send(*(({"id": key}, event("c", after={"id": key, "v": "a"})) for key in (1, 2)))
        self.upsert({"id": 2, "v": "b"})
        self.spark.sql(f"INSERT INTO lake.{self.table} VALUES (7, 'c')")
        self.send(({"id": 3}, {"id": 3, "v": "a"}), (None, event("t")), ({"id": 2}, {"id": 2, "v": "c"}))
        self.assert_rows([{"id": 2, "v": "c"}], spark=True)
        self.assertEqual([self.summary()[f"total-{name}"] for name in ("delete-files", "data-files", "records")], ["0", "1", "1"])
        self.send((None, event("t")))
        self.assert_rows([], spark=True)
        self.upsert({"id": 1, "v": "d"})
        self.assertEqual(self.catalog.pyiceberg_rows(self.table), [{"id": 1, "v": "d"}])

    def test_changes_that_cannot_be_applied_correctly_fail_the_task_despite_the_tolerance(self):
        row = ({"id": 1}, {"id": 1, "to": "db.routed"})
        routed = {"iceberg.tables": None, "iceberg.tables.dynamic-enabled": "true", "iceberg.tables.route-field": "to"}
        cases = {"truncated": ([row, (None, event("t"))], {}, "has 3 partitions"),
                 "keyless": ([("text", {"id": 1})], {}, "default-id-columns"),
                 "unordered": ([(None, {"id": 1})], {"iceberg.tables.default-id-columns": "id"}, "records without a key"),
                 "wider_key": ([({"id": 1}, event("c", after={"id": 1, "mail": "a"}))], {"iceberg.tables.default-id-columns": "mail"}, "partitioned by (id)"),
                 "other_keys": ([(5, {"id": 1}), (5, None)], {"iceberg.tables.default-id-columns": "id"}, "not the values of the id column"),
                 "routed": ([row, ({"id": 1}, None)], routed, "has no route-field")}
        for self.name, (records, settings, _) in cases.items():
            self.table = f"db.{self.name}"
            self.put(*records)
            self.create_sink(UPSERTS | {"errors.tolerance": "all"} | settings)
        for name, (*_, words) in cases.items():
            self.assertIn(words, self.lab.wait_for_failure(name))

    def test_more_partitions_fail_the_task_until_the_offsets_are_set(self):
        self.create_topic(1)
        self.create_sink(UPSERTS | {"consumer.override.metadata.max.age.ms": 200})
        self.upsert({"id": 1, "v": "a"})
        self.platform.tool("topics", "--alter", "--topic", self.name, "--partitions", "2")
        self.put(({"id": 1}, {"id": 1, "v": "b"}), partition=1)
        self.assertRegex(self.lab.wait_for_failure(self.name), "now has more partitions.* to 0 with PATCH")
        self.stop()
        offsets = [{"partition": {"kafka_topic": self.name, "kafka_partition": 1}, "offset": {"kafka_offset": 0}}]
        self.assertEqual(self.lab.worker.request("PATCH", path_of(self.name, "offsets"), {"offsets": offsets}).status, 200)
        self.lab.worker.put(path_of(self.name, "resume"))
        wait_for_states(self.lab.worker, self.name, "RUNNING", "RUNNING")
        self.wait_for_offsets(2)
        self.assert_rows([{"id": 1, "v": "b"}])

    def test_a_recreated_topic_fails_the_task_until_the_offsets_are_reset(self):
        self.create_topic(1)
        self.create_sink(UPSERTS | {"consumer.override.metadata.max.age.ms": 200})
        self.upsert({"id": 1, "v": "a"}, {"id": 2, "v": "a"})
        self.platform.tool("topics", "--delete", "--topic", self.name)
        self.create_topic(1)
        self.put(({"id": 1}, {"id": 1, "v": "b"}))
        self.assertRegex(self.lab.wait_for_failure(self.name), "was recreated, so changes.* with DELETE")
        self.reset_offsets()
        self.wait_for_offsets(1)
        self.assert_rows([{"id": 1, "v": "b"}, {"id": 2, "v": "a"}])


class FromPostgres(Test):
    def test_each_pipeline_keeps_a_copy_with_the_sources_types(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int PRIMARY KEY, created timestamp NOT NULL, day date, clock time, moment timestamptz, amount numeric, tag uuid, big text);"
                     "ALTER TABLE t ALTER big SET STORAGE EXTERNAL;"
                     "INSERT INTO t SELECT n, '2024-03-04 12:30:00.123456', '2024-03-04', '00:01:00.000001', '2024-03-04 12:30:00.5+01', 1.5 * n,"
                     " md5(n::text)::uuid, repeat(n::text, 9000) FROM generate_series(1, 4) n")
        topic = "shop.public.t"
        self.platform.tool("topic", "create", topic, "--partitions", "1")
        self.lab.create("shop", database.source("shop", "public.t") | {"topic.prefix": "shop", "skipped.operations": "none"})
        pipelines = {"envelopes": UPSERTS, "unwrapped": UPSERTS | UNWRAP,
                     "rewritten": UNWRAP | {"transforms.unwrap.delete.tombstone.handling.mode": "rewrite", "iceberg.tables.cdc-field": "__deleted"},
                     "routed_t": TRANSFORM | {"transforms.cdc.cdc.target.pattern": "db.routed_{table}", "iceberg.tables": None,
                                              "iceberg.tables.dynamic-enabled": "true", "iceberg.tables.route-field": "_cdc.target"}}
        for self.name, settings in pipelines.items():
            self.table = f"db.{self.name}"
            self.create_sink(settings | WITH_SCHEMAS | {"topics": topic, "key.converter.schemas.enable": "true", "iceberg.tables.default-partition-by": "day(created)"})

        def wait_for_copies(*names):
            expected = json.loads(database.run("SELECT coalesce(json_agg(json_build_array(id, created::text, day::text, clock::text, extract(epoch FROM moment), amount,"
                                               " tag, md5(big)) ORDER BY id), '[]') FROM t").replace("\n", ""))
            for name in names:
                self.lab.wait(f"the copy {name}", lambda name=name: self.catalog.metadata(f"db.{name}") and expected == [
                    [row["id"], str(row["created"]), str(row["day"]), str(row["clock"]), row["moment"].timestamp(), row["amount"], str(row["tag"]),
                     hashlib.md5(row["big"].encode()).hexdigest()] for row in sorted(self.catalog.duckdb_rows(f"db.{name}"), key=lambda row: row["id"])], interval=0.3)

        wait_for_copies(*pipelines)
        self.assertEqual([str(field.field_type) for field in self.load().schema().fields[:8]],
                         ["int", "timestamp", "date", "time", "timestamptz", "decimal(38, 18)", "uuid", "string"])
        database.run("UPDATE t SET created = '2025-01-01 00:00:00.000001' WHERE id = 1; DELETE FROM t WHERE id = 2; UPDATE t SET id = 5 WHERE id = 3")
        wait_for_copies(*pipelines)
        database.run("TRUNCATE t; INSERT INTO t VALUES (4, '2026-01-01 00:00:01', '2026-01-01', '01:00', now(), 0.25, md5('')::uuid, 'small')")
        wait_for_copies(*pipelines)
        database.run("ALTER TABLE t ADD secret text; UPDATE t SET secret = 's'")
        for self.table in (f"db.{name}" for name in pipelines):
            self.lab.wait("the new column", lambda: "secret" in self.load().schema().column_names, interval=0.3)
        database.run("ALTER TABLE t DROP secret; UPDATE t SET amount = 0.5")
        for self.table in (f"db.{name}" for name in pipelines):
            self.lab.wait("the end of the column", lambda: "secret" not in self.load().schema().column_names, interval=0.3)
        wait_for_copies(*pipelines)
        database.run("ALTER TABLE t DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (id, day)")
        database.run("INSERT INTO t (id, created, day) VALUES (4, now(), '2027-01-01')")
        self.assertIn("the source's primary key is (id, day)", self.lab.wait_for_failure("envelopes"))

    def test_merged_shards_lose_only_the_rows_of_the_one_that_is_truncated_or_dropped(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE s_1 (id int PRIMARY KEY, n int); CREATE TABLE s_2 (LIKE s_1 INCLUDING ALL); CREATE TABLE s_3 (LIKE s_1 INCLUDING ALL);"
                     "INSERT INTO s_1 VALUES (1, 1), (2, 1), (3, 1); INSERT INTO s_2 VALUES (4, 2), (5, 2), (6, 2)")
        self.platform.tool("topic", "create", "shards.public.s", "--partitions", "3")
        self.lab.create("shards", database.source("shards", "public.s_.") | {
            "highwater.copy": "true", "status.update.interval.ms": 100, "transforms": "merge", "transforms.merge.regex": r"(.*)_\d+",
            "transforms.merge.type": "org.apache.kafka.connect.transforms.RegexRouter", "transforms.merge.replacement": "$1"})
        pipelines = {"merged": UPSERTS | {"tasks.max": 2}, "merged_rows": TRANSFORM}
        for self.name, settings in pipelines.items():
            self.table = f"db.{self.name}"
            self.create_sink(settings | WITH_SCHEMAS | {"topics": "shards.public.s", "key.converter.schemas.enable": "true"})

        def expect(rows):
            for name in pipelines:
                self.lab.wait(f"{rows} in {name}", lambda name=name: self.catalog.metadata(f"db.{name}") and rows == {
                    row["id"]: row["n"] for row in self.catalog.duckdb_rows(f"db.{name}")}, interval=0.3)

        expect({1: 1, 2: 1, 3: 1, 4: 2, 5: 2, 6: 2})
        self.spark.compact("db.merged")
        database.run("DROP TABLE s_3; INSERT INTO s_2 VALUES (1, 2); DELETE FROM s_1 WHERE id = 1; TRUNCATE s_1; INSERT INTO s_1 VALUES (3, 3)")
        expect({1: 2, 3: 3, 4: 2, 5: 2, 6: 2})
        database.run("CREATE TABLE staged (LIKE s_2 INCLUDING ALL); INSERT INTO staged VALUES (4, 4); BEGIN; DROP TABLE s_2; ALTER TABLE staged RENAME TO s_2; COMMIT")
        expect({3: 3, 4: 4})
        self.assertCountEqual([row["id"] for row in self.spark.sql("SELECT id FROM lake.db.merged")], [3, 4])

    def test_a_column_that_is_too_narrow_fails_the_task_and_the_error_has_the_remedy(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE prices (id int PRIMARY KEY, price numeric(8, 2)); INSERT INTO prices VALUES (1, 1.5), (2, 2.5)")
        self.platform.tool("topic", "create", "narrow.public.prices", "--partitions", "1")
        self.lab.create("narrow", database.source("narrow", "public.prices"))
        self.create_sink(UPSERTS | WITH_SCHEMAS | {"topics": "narrow.public.prices", "key.converter.schemas.enable": "true", "errors.tolerance": "all"})
        self.wait_for_offsets(2)
        database.run("ALTER TABLE prices ALTER price TYPE numeric(12, 4); UPDATE prices SET price = 1.2345 WHERE id = 1")
        for statement in self.lab.wait_for_failure(self.name).split("as in Spark with ")[1].split(". Then restart")[0].split("; "):
            self.spark.sql(statement.replace(self.table, f"lake.{self.table}"))
        self.resume()
        self.wait_for_offsets(3)
        self.assertEqual({row["id"]: str(row["price"]) for row in self.catalog.duckdb_rows(self.table)}, {1: "1.2345", 2: "2.5000"})


if __name__ == "__main__":
    unittest.main()
