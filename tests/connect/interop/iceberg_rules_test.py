"""The Iceberg sink follows the table specification and Apache's library: types, defaults, format 3, maintenance and logins."""

import datetime
import decimal
import json
import re
import subprocess
import unittest
import urllib.parse
import uuid

from tests.connect.support.iceberg_fixture import IcebergTest
from tests.harness import downloads
from tests.harness.connect.connect_api import wait_for_states
from tests.harness.connect.connector_fixture import with_schema
from tests.harness.connect.iceberg import Spark, use_readers
from tests.harness.waiting import PATIENCE

use_readers()
downloads.make_importable("avro")
downloads.make_importable("botocore")

import avro.datafile  # noqa: E402
import avro.io  # noqa: E402
import avro.schema  # noqa: E402
import botocore.auth  # noqa: E402
import botocore.awsrequest  # noqa: E402
import botocore.credentials  # noqa: E402
import mmh3  # noqa: E402
import pyarrow  # noqa: E402
import pyarrow.parquet  # noqa: E402

UTC = datetime.timezone.utc
TOLERANT = {"errors.tolerance": "all"}


def setUpModule():  # noqa: N802
    unittest.addModuleCleanup(IcebergTest.doClassCleanups)
    IcebergTest.start()
    IcebergTest.spark = IcebergTest.enterClassContext(Spark(IcebergTest.catalog))


class Test(IcebergTest):
    def commit(self, *values):
        self.produce(values)
        self.produced += len(values)
        self.wait_for_offsets(self.produced)

    def commit_numbers(self):
        self.commit(*({"n": self.produced + n} for n in range(10)))
        return self.load().current_snapshot().snapshot_id

    def set_columns(self, *fields):
        schema = {"type": "struct", "fields": [{"id": index + 1, "required": False} | field for index, field in enumerate(fields)]}
        self.update({"action": "add-schema", "schema": schema}, {"action": "set-current-schema", "schema-id": -1})

    def rows(self):
        return sorted(self.catalog.duckdb_rows(self.table), key=lambda row: row["n"])

    def files(self):
        return [task.file for task in self.load().scan().plan_files()]


class Types(Test):
    def test_logical_types_of_avro(self):
        registry = self.platform.start("registry")
        self.addCleanup(registry.kill)
        moment = datetime.datetime(2024, 3, 4, 12, 30, 0, 123456)
        micros, tag = int(moment.replace(tzinfo=UTC).timestamp()) * 10**6 + 123456, uuid.UUID(int=5)
        cases = {"time-micros": (60_000_000, datetime.time(0, 1)), "timestamp-micros": (micros, moment.replace(tzinfo=UTC)),
                 "timestamp-nanos": (1000 * micros + 999, moment.replace(tzinfo=UTC)), "local-timestamp-micros": (micros, moment),
                 "local-timestamp-millis": (micros // 1000, moment.replace(microsecond=123000)), "uuid": (str(tag), tag)}
        fields = [{"name": name.replace("-", "_"), "type": {"type": "string" if name == "uuid" else "long", "logicalType": name}} for name in cases]
        schema = {"type": "record", "name": "r", "fields": fields}
        number = registry.post(f"/subjects/{self.name}-value/versions", {"schema": json.dumps(schema)}).json()["id"]
        with open(f"{self.platform.folder}/record", "wb") as file:
            file.write(b"\0" + number.to_bytes(4, "big"))
            encoder = avro.io.BinaryEncoder(file)
            for value, _ in cases.values():
                (encoder.write_utf8 if isinstance(value, str) else encoder.write_long)(value)
        subprocess.run(["kcat", "-P", "-b", self.lab.bootstrap, "-t", self.name, file.name], check=True, timeout=PATIENCE)
        self.create_table({"time_micros": "time", "timestamp_micros": "timestamptz", "timestamp_nanos": "long"})
        self.create_sink({"value.converter": "io.confluent.connect.avro.AvroConverter", "value.converter.schema.registry.url": registry.url,
                          "iceberg.tables": f"{self.table},{self.table}_new"})
        self.wait_for_offsets(1)
        expected = {name.replace("-", "_"): value for name, (_, value) in cases.items()}
        self.assertEqual(self.catalog.pyiceberg_rows(f"{self.table}_new"), [expected])
        self.assertEqual(self.catalog.pyiceberg_rows(self.table), [expected | {"timestamp_nanos": 1000 * micros + 999}])

    def test_nanoseconds_are_cut_and_numbers_get_the_chosen_type(self):
        self.create_sink({"iceberg.tables.default-partition-by": "day(time), bucket(n, 2)", "highwater.iceberg.number.type": "decimal(20, 2)"})
        self.commit({"n": 0, "time": "2024-03-04T12:30:00.123456789Z", "total": 10}, {"n": 1, "time": "1969-12-31T23:59:59.9999999Z", "total": 9.5})
        self.assertEqual(self.rows(), [{"n": 0, "time": datetime.datetime(2024, 3, 4, 12, 30, 0, 123456, UTC), "total": 10},
                                       {"n": 1, "time": datetime.datetime(1969, 12, 31, 23, 59, 59, 999999, UTC), "total": decimal.Decimal("9.5")}])
        self.assertEqual(str(self.load().schema().find_type("n")), "long")

    def test_no_two_columns_differ_only_in_letter_case(self):
        self.create_sink(TOLERANT)
        self.commit({"n": 0, "N": 0}, {"n": 1, "userId": 1, "Ä": 1}, {"n": 2, "userid": 2}, {"n": 3, "ä": 1})
        self.assertEqual(self.rows(), [{"n": 1, "userId": 1, "Ä": 1}])

    def test_id_columns_become_identifier_fields(self):
        record = with_schema({"n": 0})
        record["schema"]["fields"][0]["optional"] = False
        self.create_sink({"iceberg.tables.default-id-columns": "n", "value.converter.schemas.enable": "true"})
        self.commit(record, record)
        self.assertEqual((self.load().schema().identifier_field_names(), len(self.rows())), ({"n"}, 2))


class Schemas(Test):
    def test_a_new_column_joins_the_name_mapping(self):
        mapping = [{"field-id": 1, "names": ["n"]}, {"field-id": 2, "names": ["x"]}]
        self.create_table({"n": "long", "x": "string"}, properties={"schema.name-mapping.default": json.dumps(mapping)})
        self.set_columns({"name": "n", "type": "long"})
        self.create_sink()
        self.commit({"n": 0, "x": 1, "at": {"y": 2}})
        path = f"{self.catalog.warehouse}/{self.name}.parquet"
        pyarrow.parquet.write_table(pyarrow.table({"n": [1], "x": [3], "at": [{"y": 4}]}), path)
        self.load().add_files([f"file://{path}"])
        for read in (self.catalog.pyiceberg_rows, self.catalog.duckdb_rows):
            self.assertCountEqual(read(self.table), [{"n": 0, "x": 1, "at": {"y": 2}}, {"n": 1, "x": 3, "at": {"y": 4}}])

    def test_an_earlier_schema_becomes_current_again(self):
        self.create_table({"n": "long", "x": "long"})
        self.set_columns({"name": "n", "type": "long"}, {"name": "x", "type": "long", "required": True})
        self.create_sink(TOLERANT)
        self.commit({"n": 0})
        self.assertEqual((self.rows(), self.load().schema().schema_id), ([{"n": 0, "x": None}], 0))

    def test_defaults_are_written_and_kept(self):
        for version in ("2", "3"):
            self.name, self.table, self.produced = f"defaults{version}", f"db.defaults{version}", 0
            self.create_table({"n": "long"}, properties={"format-version": version})
            columns = [{"name": "currency", "type": "string", "write-default": "EUR"}, {"name": "day", "type": "date", "write-default": "2024-03-04"},
                       {"name": "rate", "type": "decimal(4, 2)", "write-default": "1.50", "required": True} | ({"initial-default": "1.00"} if version == "3" else {})]
            self.set_columns({"name": "n", "type": "long"}, *columns)
            self.create_sink()
            self.commit({"n": 0}, {"n": 1, "currency": None, "new": 1})
            common = {"day": datetime.date(2024, 3, 4), "rate": decimal.Decimal("1.5")}
            self.assertEqual(self.rows(), [common | {"n": 0, "currency": "EUR", "new": None}, common | {"n": 1, "currency": None, "new": 1}])
            for field, column in zip(self.catalog.metadata(self.table)["schemas"][-1]["fields"][1:], columns):
                self.assertLessEqual(column.items(), field.items())

    def test_a_fault_of_the_table_or_the_catalog_skips_no_record(self):
        self.create_table({"n": "long"})
        self.produce([with_schema({"n": 0, "x": 1})])
        settings = TOLERANT | {"value.converter.schemas.enable": "true"}
        self.create_sink(settings | {"iceberg.tables.evolve-schema-enabled": "false"})
        self.assertIn("the field x has no column", self.lab.wait_for_failure(self.name))
        self.lab.delete_all()
        self.on_commit((400, {"error": {"message": "schemas are frozen"}}))
        self.create_sink(settings)
        self.assertIn("schemas are frozen", self.lab.wait_for_failure(self.name))


class Files(Test):
    def test_statistics_prefer_top_level_and_sorted_columns(self):
        self.create_sink()
        record = {"attrs": {f"a{index}": 1 for index in range(100)}, "n": 5}
        self.commit(record)
        self.assertEqual(set(self.files()[0].lower_bounds), set(range(2, 102)))
        order = {"order-id": 1, "fields": [{"source-id": 102, "transform": "identity", "direction": "asc", "null-order": "nulls-first"}]}
        self.update({"action": "add-sort-order", "sort-order": order}, {"action": "set-default-sort-order", "sort-order-id": -1},
                    {"action": "set-properties", "updates": {"write.metadata.metrics.max-inferred-column-defaults": "0"}})
        self.commit(record)
        self.assertEqual(set(self.files()[0].lower_bounds), {102})

    def test_the_layout_for_object_stores(self):
        self.create_table({"n": "long"}, [("n", "identity")], {"write.object-storage.enabled": "true"})
        self.create_sink()
        own, shared = self.load().location() + "/data", f"file://{self.catalog.warehouse}/shared"
        for properties, prefix, rest in (({}, own, "/(p0=0/[^/]*)"), ({"write.object-storage.partitioned-paths": "false"}, own, "-([^/]*)"),
                                         ({"write.data.path": shared}, shared, f"/db/{self.name}/([^/]*)")):
            self.update({"action": "set-properties", "updates": properties})
            self.commit({"n": 0})
            found = re.fullmatch(re.escape(prefix) + "/([01]{4})/([01]{4})/([01]{4})/([01]{8})" + rest, self.files()[0].file_path)
            self.assertEqual(int("".join(found.groups()[:4]), 2), mmh3.hash(found[5]) & 0xfffff)

    def test_a_manifest_list_of_version_1_without_counts(self):
        self.create_table({"n": "long"}, properties={"format-version": "1"})
        self.load().append(pyarrow.table({"n": [-2, -1]}))
        path = self.load().current_snapshot().manifest_list.removeprefix("file://")
        with avro.datafile.DataFileReader(open(path, "rb"), avro.io.DatumReader()) as reader:
            schema, entries = json.loads(reader.schema), list(reader)
        schema["fields"] = [field for field in schema["fields"] if not field["name"].endswith("_count")]
        with avro.datafile.DataFileWriter(open(path, "wb"), avro.io.DatumWriter(), avro.schema.parse(json.dumps(schema))) as writer:
            writer.append({field["name"]: entries[0][field["name"]] for field in schema["fields"]})
        self.update({"action": "upgrade-format-version", "format-version": 2})
        self.create_sink()
        self.commit_numbers()
        self.assert_numbers(range(-2, 10))
        table = self.load()
        self.assertEqual([manifest.added_rows_count for manifest in table.current_snapshot().manifests(table.io)], [10, 2])

    def test_rows_keep_their_ids_in_format_3(self):
        def ids():
            return {row["n"]: row["id"] for row in self.spark.sql(f"SELECT n, _row_id AS id FROM lake.{self.table}")}

        self.create_sink({"iceberg.tables.auto-create-props.commit.manifest.min-count-to-merge": 3})
        self.commit_numbers()
        self.on_commit(lambda request: self.update({"action": "upgrade-format-version", "format-version": 3}) or self.forward(request))
        self.commit_numbers()
        self.commit_numbers()
        self.spark.sql(f"ALTER TABLE lake.{self.table} SET TBLPROPERTIES ('write.delete.mode' = 'merge-on-read')")
        self.spark.sql(f"DELETE FROM lake.{self.table} WHERE n = 25")
        earlier = ids()
        for _ in range(4):
            self.commit_numbers()
        later = ids()
        self.assertLessEqual(earlier.items(), later.items())
        self.assertEqual(len(set(later.values()) - {None}), 69)
        self.assertLess(max(later.values()), self.catalog.metadata(self.table)["next-row-id"])
        self.assertLess(self.spark.sql(f"SELECT count(*) AS n FROM lake.{self.table}.manifests")[0]["n"], 6)
        self.assertEqual([row["n"] for row in self.rows()], [n for n in range(70) if n != 25])

    def test_nanosecond_columns_of_format_3(self):
        self.create_table({"n": "long", "at": "timestamp_ns"}, [("at", "day")], {"format-version": "3"})
        self.create_sink()
        self.commit({"n": 0, "at": "2024-03-04T12:30:00.123456789"})
        self.assertEqual(len(self.catalog.duckdb_rows(self.table, "\"at\"::text = '2024-03-04 12:30:00.123456789'")), 1)
        self.assertIn("/p0=2024-03-04/", self.files()[0].file_path)


class Maintenance(Test):
    def call(self, procedure, *arguments):
        return self.spark.sql(f"CALL lake.system.{procedure}('{self.table}', {', '.join(map(str, arguments))})")

    def rewrite_and_expire(self):
        for _ in range(2):
            self.spark.compact(self.table)
        self.call("expire_snapshots", "TIMESTAMP '9999-01-01'")

    def test_a_rollback_is_found_behind_expired_snapshots(self):
        self.create_sink()
        first, *_ = [self.commit_numbers() for _ in range(3)]
        self.call("rollback_to_snapshot", first)
        self.rewrite_and_expire()
        self.commit({"n": 30})
        self.assert_numbers(range(31))

    def test_a_rollback_is_found_in_compressed_files_that_the_log_has_dropped(self):
        self.create_sink({"iceberg.tables.auto-create-props.write.metadata.compression-codec": "gzip"})
        first, _ = self.commit_numbers(), self.commit_numbers()
        self.call("rollback_to_snapshot", first)
        for start in (-20, -10):
            self.spark.sql(f"INSERT INTO lake.{self.table} SELECT * FROM range({start}, {start + 10})")
        self.expire_history()
        self.commit({"n": 20})
        self.assertEqual(sorted(row["n"] for row in self.catalog.pyiceberg_rows(self.table)), list(range(-20, 21)))

    def test_deleting_old_rows_without_any_history_is_no_rollback(self):
        self.create_sink()
        self.commit_numbers()
        self.commit_numbers()
        for bound in (5, 10):
            self.spark.sql(f"DELETE FROM lake.{self.table} WHERE n < {bound}")
        self.expire_history(keeps_files=False)
        self.commit({"n": 20})
        self.assert_numbers(range(10, 21))

    def test_lost_rows_without_any_history_fail_the_task(self):
        self.create_sink()
        self.commit_numbers()
        self.rewrite_and_expire()
        self.expire_history(keeps_files=False)
        self.commit_numbers()
        self.spark.sql(f"DELETE FROM lake.{self.table} WHERE n < 5")
        self.rewrite_and_expire()
        self.expire_history(keeps_files=False)
        self.produce([{"n": 20}])
        self.assertIn("may have been rolled back", self.lab.wait_for_failure(self.name))
        self.create_sink({"highwater.iceberg.expired.commits": "trust"})
        wait_for_states(self.lab.worker, self.name, "RUNNING", "RUNNING")
        self.wait_for_offsets(21)
        self.assert_numbers(range(5, 21))

    def test_a_cherry_pick_repeats_no_row(self):
        self.create_sink()
        first, second, third = [self.commit_numbers() for _ in range(3)]
        self.call("rollback_to_snapshot", first)
        self.call("cherrypick_snapshot", third)
        self.produce([{"n": 30}])
        self.assertIn(f"its snapshot {third} was cherry-picked", self.lab.wait_for_failure(self.name))
        self.call("rollback_to_snapshot", first)
        self.spark.compact(self.table)
        self.call("cherrypick_snapshot", second)
        self.restart()
        wait_for_states(self.lab.worker, self.name, "RUNNING", "RUNNING")
        self.wait_for_offsets(31)
        self.assert_numbers(range(31))


class Catalogs(Test):
    def test_a_missing_file_or_a_renamed_table_skips_no_record(self):
        self.create_table({"n": "long", "to": "string"})
        missing = 404, {"error": {"type": "NotFoundException", "message": "Failed to open input stream", "code": 404}}
        self.relay.faults += [("^GET .*/tables/", missing)] * 3
        self.create_sink(TOLERANT | {"iceberg.tables": None, "iceberg.tables.dynamic-enabled": "true", "iceberg.tables.route-field": "to",
                                     "iceberg.tables.auto-create-enabled": "false"})
        self.commit({"n": 0, "to": self.table}, {"n": 1, "to": "db.unknown"})
        self.assert_numbers([0])
        self.catalog.pyiceberg.rename_table(self.table, f"{self.table}_2")
        self.produce([{"n": 2, "to": self.table}])
        self.assertIn("does not exist", self.lab.wait_for_failure(self.name))

    def test_the_catalogs_defaults_and_overrides_apply_to_a_new_table(self):
        config = {"defaults": {"table-default.a": "default", "table-default.b": "default", "table-default.format-version": "3"},
                  "overrides": {"table-override.c": "override"}}
        self.relay.faults.append(("/v1/config", (200, config)))
        self.create_sink({f"iceberg.tables.auto-create-props.{name}": "own" for name in "bc"})
        self.commit({"n": 0})
        metadata = self.catalog.metadata(self.table)
        self.assertEqual([metadata["format-version"], *map(metadata["properties"].get, "abc")], [3, "default", "own", "override"])

    def test_signatures_equal_those_of_botocore(self):
        bucket = "arn:aws:s3tables:eu-west-1:111122223333:bucket/a b+c"
        prefix, self.table = urllib.parse.quote(bucket, safe=""), "signed.ü.table"
        signer = botocore.auth.SigV4Auth(botocore.credentials.Credentials("key", "secret", "session"), "s3tables", "eu-west-1")

        def check_and_forward(request):
            names, signature = re.fullmatch(r"AWS4-HMAC-SHA256 Credential=key/\d{8}/eu-west-1/s3tables/aws4_request,\s*SignedHeaders=(.*),\s*Signature=(.*)",
                                            request.headers["Authorization"]).groups()
            assert {name.lower() for name in request.headers if name.lower().startswith(("x-amz-", "host"))} <= set(names.split(";"))
            copy = botocore.awsrequest.AWSRequest(request.method, self.relay.url + request.target, {name: request.headers[name] for name in names.split(";")},
                                                  request.body)
            copy.context["timestamp"] = request.headers["x-amz-date"]
            if signer.signature(signer.string_to_sign(copy, signer.canonical_request(copy)), copy) != signature or \
                    signer.payload(copy) != request.headers["x-amz-content-sha256"]:
                return 403, {"message": "The request signature does not match"}
            if request.path == "/v1/config":
                return 200, {"overrides": {"prefix": prefix}}
            return self.forward(request._replace(target=request.target.replace(f"/{prefix}", "")))

        self.relay.respond = check_and_forward
        keys = {"sigv4-enabled": "true", "signing-name": "s3tables", "signing-region": "eu-west-1", "access-key-id": "key", "secret-access-key": "secret",
                "session-token": "session"}
        settings = {f"iceberg.catalog.rest.{key}": value for key, value in keys.items()} | {"iceberg.catalog.warehouse": bucket, "iceberg.catalog.token": "t"}
        self.create_sink(settings)
        self.commit({"n": 0})
        self.assertEqual({(request.headers["Original-Authorization"], request.headers["x-amz-security-token"]) for request in self.relay.requests},
                         {("Bearer t", "session")})
        self.create_sink(settings | {"iceberg.catalog.rest.secret-access-key": "wrong"})
        self.assertIn("signature does not match", self.lab.wait_for_failure(self.name))


if __name__ == "__main__":
    unittest.main()
