"""Our reader of Iceberg tables, on files that pyarrow, pyiceberg and DuckDB wrote. SCAN names the program iceberg_scan_print."""

import datetime
import decimal
import json
import logging
import os
import random
import subprocess
import unittest
import uuid

from tests.harness.connect.iceberg import Catalog, use_readers
from tests.harness.paths import built_program
from tests.harness.waiting import PATIENCE

use_readers()

import pyarrow as pa  # noqa: E402
import pyarrow.parquet as pq  # noqa: E402
from pyiceberg.manifest import DataFile, DataFileContent, FileFormat  # noqa: E402
from pyiceberg.typedef import Record  # noqa: E402
from pyiceberg.types import DoubleType, LongType, StringType  # noqa: E402

logging.getLogger("pyiceberg").setLevel(logging.ERROR)  # it names each column without statistics

SCAN = os.environ.get("SCAN", built_program("iceberg_scan_print"))
EPOCH, MICROSECOND = datetime.datetime(1970, 1, 1), datetime.timedelta(microseconds=1)


def plain(value):
    """As iceberg_scan_print shows it."""
    if isinstance(value, dict):
        return [plain(item) for item in value.values()]
    if isinstance(value, list):
        return [plain(part) for item in value for part in (item if isinstance(item, tuple) else [item])]
    if isinstance(value, datetime.datetime):
        return (value.replace(tzinfo=None) - EPOCH) // MICROSECOND
    if isinstance(value, datetime.date):
        return (value - EPOCH.date()).days
    if isinstance(value, datetime.time):
        return plain(datetime.datetime.combine(EPOCH, value))
    if isinstance(value, (bytes, uuid.UUID)):
        return getattr(value, "bytes", value).hex()
    return format(value, "f") if isinstance(value, decimal.Decimal) else value


def random_table(seed, rows):
    draw = random.Random(seed)

    def maybe(value):
        return None if draw.random() < 0.15 else value

    def some(make):
        return [make() for _ in range(draw.choice([0, 1, 2, 5]))]

    def text():
        return draw.choice(["", "prefix-", "prefix-é𝄞"]) + "x" * draw.randrange(20)

    def moment():
        return EPOCH + datetime.timedelta(milliseconds=draw.randrange(-10**12, 4 * 10**12))

    columns = {
        "flag": (pa.bool_(), lambda: draw.random() < 0.5),
        "small": (pa.int32(), lambda: draw.choice([-2**31, 2**31 - 1, draw.randrange(100)])),
        "large": (pa.int64(), lambda: draw.choice([-2**63, 2**63 - 1, draw.randrange(2**40)])),
        "single": (pa.float32(), lambda: draw.randrange(-1000, 1000) / 8),
        "double": (pa.float64(), draw.random),
        "price": (pa.decimal128(9, 2), lambda: decimal.Decimal(draw.randrange(-10**8, 10**8)).scaleb(-2)),
        "wide": (pa.decimal128(38, 10), lambda: decimal.Decimal(draw.randrange(-10**27, 10**27)).scaleb(-10)),
        "day": (pa.date32(), lambda: moment().date()),
        "clock": (pa.time64("us"), lambda: moment().time()),
        "local": (pa.timestamp("us"), moment),
        "instant": (pa.timestamp("ms", "UTC"), moment),
        "text": (pa.string(), text),
        "blob": (pa.binary(), lambda: draw.randbytes(draw.randrange(30))),
        "code": (pa.binary(3), lambda: draw.randbytes(3)),
        "grid": (pa.list_(pa.list_(pa.int32())), lambda: some(lambda: maybe(some(lambda: maybe(draw.randrange(9)))))),
        "tags": (pa.map_(pa.string(), pa.list_(pa.string())), lambda: [(f"k{n}", maybe(some(text))) for n in range(draw.randrange(3))]),
        "parts": (pa.list_(pa.struct([("a", pa.int64()), ("b", pa.struct([("c", pa.string())]))])),
                  lambda: some(lambda: maybe({"a": maybe(draw.randrange(9)), "b": maybe({"c": maybe(text())})}))),
    }
    return pa.table({"id": range(seed * rows, (seed + 1) * rows)} |
                    {name: pa.array([maybe(make()) for _ in range(rows)], kind) for name, (kind, make) in columns.items()})


class Scan(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.catalog = cls.enterClassContext(Catalog())
        cls.catalog.pyiceberg.create_namespace("db")
        cls.catalog.duckdb.execute(f"ATTACH '' AS lake (TYPE iceberg, ENDPOINT '{cls.catalog.url}', AUTHORIZATION_TYPE 'none')")

    def setUp(self):
        self.name = "db." + self.id().rpartition(".test_")[2][:40]

    def scan(self):
        location = self.catalog.get(self.catalog.path(self.name)).json()["metadata-location"]
        return subprocess.run([SCAN, location], capture_output=True, encoding="utf-8", timeout=PATIENCE)

    def assert_rows(self, rows):
        result = self.scan()
        self.assertEqual(result.stderr, "")
        found = sorted(map(json.loads, result.stdout.splitlines()), key=lambda row: row[0])
        expected = sorted(map(plain, rows), key=lambda row: row[0])
        self.assertEqual(len(found), len(expected))
        for row, wanted in zip(found, expected):
            self.assertEqual(row, wanted)

    def test_added_files_in_every_encoding_codec_and_page_version(self):
        delta = {"use_dictionary": False, "column_encoding": {
            "id": "DELTA_BINARY_PACKED", "small": "DELTA_BINARY_PACKED", "large": "DELTA_BINARY_PACKED", "text": "DELTA_BYTE_ARRAY",
            "code": "DELTA_BYTE_ARRAY", "blob": "DELTA_LENGTH_BYTE_ARRAY", "flag": "RLE", "single": "BYTE_STREAM_SPLIT",
            "double": "BYTE_STREAM_SPLIT", "wide": "BYTE_STREAM_SPLIT", "local": "BYTE_STREAM_SPLIT"}}
        variants = [{"compression": codec, "data_page_version": version} | more
                    for codec in ("none", "snappy", "gzip", "zstd", "lz4") for version in ("1.0", "2.0")
                    for more in ({}, delta, {"dictionary_pagesize_limit": 200, "write_page_checksum": True, "store_decimal_as_integer": True})]
        table, rows, paths = self.catalog.pyiceberg.create_table(self.name, random_table(0, 1).schema), [], []
        for seed, options in enumerate(variants):
            content = random_table(seed, 700)
            rows += content.to_pylist()
            paths.append(f"{self.catalog.warehouse}/{seed}.parquet")
            pq.write_table(content, paths[-1], row_group_size=400, data_page_size=500, write_batch_size=150, write_statistics=False, **options)
        table.add_files(paths)
        self.assert_rows(rows)
        with open(paths[2], "r+b") as file:
            file.seek(100)
            file.write(b"damage")
        self.assertIn(f"the file {paths[2]} cannot be read: column id: a page has a wrong checksum", self.scan().stderr)

    def test_old_files_after_changes_of_the_schema_and_the_partitions(self):
        first = pa.table({"id": pa.array([1, 2], pa.int32()), "a": pa.array([0.5, None], pa.float32()), "b": ["x", "y"], "c": ["old", "old"]})
        table = self.catalog.pyiceberg.create_table(self.name, first.schema)
        self.assert_rows([])
        table.append(first)
        with table.update_schema() as update:
            update.update_column("id", LongType()).update_column("a", DoubleType()).rename_column("b", "region").delete_column("c")
        with table.update_schema() as update:
            update.add_column("c", StringType())
        with table.update_spec() as update:
            update.add_identity("region")
        table.append(pa.table({"id": [3, 4], "a": [0.1, 0.2], "region": ["x", "z"], "c": ["new", "new"]}))
        table.delete("id = 4")
        self.assert_rows([[1, 0.5, "x", None], [2, None, "y", None], [3, 0.1, "x", "new"]])

    def test_hives_timestamps_and_unsigned_integers(self):
        table = self.catalog.pyiceberg.create_table(self.name, pa.schema({"id": pa.int64(), "at": pa.timestamp("us")}))

        def add(ids, nanoseconds):
            schema = pa.schema([pa.field("id", ids.type, metadata={"PARQUET:field_id": "1"}), pa.field("at", pa.timestamp("ns"), metadata={"PARQUET:field_id": "2"})])
            path = f"{self.catalog.warehouse}/{ids.type}.parquet"
            pq.write_table(pa.table([ids, nanoseconds], schema=schema), path, use_deprecated_int96_timestamps=True)
            with table.transaction() as transaction, transaction.update_snapshot().fast_append() as append:
                append.append_data_file(DataFile.from_args(content=DataFileContent.DATA, file_path=path, file_format=FileFormat.PARQUET, partition=Record(),
                                                           record_count=len(ids), file_size_in_bytes=os.path.getsize(path)))

        add(pa.array([1, 2**32 - 1], pa.uint32()), [-1, 1_700_000_000_123_456_789])
        self.assert_rows([[1, -1], [2**32 - 1, 1_700_000_000_123_456]])
        add(pa.array([2**63], pa.uint64()), [0])
        self.assertIn("a value of id is out of range", self.scan().stderr)

    def delete_with_duckdb(self, version):
        sql = self.catalog.duckdb.execute
        sql(f"CREATE TABLE lake.{self.name} (id BIGINT, text VARCHAR, token UUID) WITH ('format-version' = {version})")
        sql(f"INSERT INTO lake.{self.name} SELECT n, 'row ' || n, uuid() FROM range(200000) AS numbers(n)")
        for condition in ("id < 60000 AND id % 1000 = 7", "id BETWEEN 70000 AND 130000 AND id % 3 <> 0", "id > 140000"):
            sql(f"DELETE FROM lake.{self.name} WHERE {condition}")
        sql(f"UPDATE lake.{self.name} SET text = 'changed' WHERE id % 5000 = 0")
        metadata = self.catalog.metadata(self.name)
        self.assertEqual(metadata["format-version"], version)
        self.assertEqual(self.catalog.row_count(self.name) // 1000, 200, "the deleted rows are still in the data file")
        self.assert_rows(self.catalog.duckdb_rows(self.name))

    def test_position_deletes(self):
        self.delete_with_duckdb(2)

    def test_deletion_vectors(self):
        self.delete_with_duckdb(3)


if __name__ == "__main__":
    unittest.main()
