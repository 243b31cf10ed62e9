"""The Iceberg sink against Apache's REST catalog, judged by pyiceberg and DuckDB. HIGHWATER names the broker's binary."""

import base64
import datetime
import decimal
import json
import math
import os
import random
import re
import signal
import subprocess
import threading
import unittest
import uuid

from tests.connect.support.iceberg_fixture import BROKER, IcebergTest
from tests.harness.connect.connect_api import path_of, wait_for_states
from tests.harness.connect.connector_mocks import losing_response
from tests.harness.connect.iceberg import use_readers
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE

use_readers()

import pyarrow  # noqa: E402
import pyarrow.parquet  # noqa: E402
from pyiceberg import expressions  # noqa: E402

WITH_SCHEMAS = {"value.converter.schemas.enable": "true"}
EPOCH = datetime.datetime(1970, 1, 1)
UTC = datetime.timezone.utc


def setUpModule():  # noqa: N802
    unittest.addModuleCleanup(IcebergTest.doClassCleanups)
    IcebergTest.start()


def envelope(fields, payload):
    return {"schema": {"type": "struct", "fields": [{"field": name} | schema for name, schema in fields.items()]}, "payload": payload}


def logical(kind, name, **more):
    return {"type": kind, "name": f"org.apache.kafka.connect.data.{name}", "optional": True} | more


def as_json(value):
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    return value if isinstance(value, (int, float, type(None))) else value.isoformat() if hasattr(value, "isoformat") else str(value)


def as_sql(value):
    if isinstance(value, bytes):
        return f"from_hex('{value.hex()}')"
    return "'" + str(value).replace("'", "''") + "'"


class Tables(IcebergTest):
    def test_every_type_of_a_schema(self):
        text = {"type": "string", "optional": True}
        fields = {"n": {"type": "int8"}} | {kind: {"type": kind, "optional": True} for kind in ("boolean", "int16", "int32", "int64", "float", "double", "bytes")}
        fields |= {"a b.ü": text, "uuid": text | {"name": "uuid"}, "date": logical("int32", "Date"), "time": logical("int32", "Time"),
                   "timestamp": logical("int64", "Timestamp"), "decimal": logical("bytes", "Decimal", parameters={"scale": "3"}),
                   "list": {"type": "array", "optional": True, "items": {"type": "struct", "fields": [{"field": "s"} | text]}},
                   "map": {"type": "map", "optional": True, "keys": {"type": "int32"}, "values": {"type": "array", "items": text}}}
        key = uuid.UUID(int=(1 << 127) + 5)
        same = {"n": 1, "boolean": True, "int16": -32768, "int32": 2**31 - 1, "int64": -2**63, "float": 1.5, "double": 1e-300, "a b.ü": "\U0010ffff" * 300,
                "list": [{"s": "x"}, {"s": None}]}
        self.produce([envelope(fields, {"n": 0}), None,
                      envelope(fields, same | {"bytes": "AP8=", "uuid": str(key), "date": -1, "time": 86_399_999, "timestamp": -1, "map": [[7, ["y", None]]],
                                               "decimal": as_json((1 - 10**38).to_bytes(16, "big", signed=True))})])
        self.create_sink(WITH_SCHEMAS)
        self.wait_for_rows(2)
        full = same | {"bytes": b"\0\xff", "uuid": key, "date": datetime.date(1969, 12, 31), "time": datetime.time(23, 59, 59, 999_000),
                       "timestamp": datetime.datetime(1969, 12, 31, 23, 59, 59, 999_000, UTC), "decimal": decimal.Decimal(f"-{'9' * 35}.999")}
        empty = dict.fromkeys(fields) | {"n": 0}
        # pyiceberg 0.12 reads a null list of structs as an empty one.
        self.assertEqual(self.catalog.pyiceberg_rows(self.table), [empty | {"list": []}, full | {"map": [(7, ["y", None])]}])
        self.assertEqual(self.catalog.duckdb_rows(self.table), [empty, full | {"map": {7: ["y", None]}}])
        self.assertEqual([field.name for field in self.load().schema().fields if field.required], ["n"])

    def test_every_transform_and_bound_prunes_correctly(self):
        draw = random.Random(1)

        def moment():
            return EPOCH + datetime.timedelta(microseconds=draw.randrange(-10**15, 2 * 10**15))

        times, plain = ["identity", "bucket[7]", "year", "month", "day"], ["identity", "bucket[7]"]
        cases = {"boolean": (lambda: draw.random() < 0.5, ["identity", "void"]),
                 "int": (lambda: draw.randrange(-1000, 1000), [*plain, "truncate[10]"]),
                 "long": (lambda: draw.randrange(-2**62, 2**62), [*plain, "truncate[1000]"]),
                 "float": (lambda: draw.randrange(-99, 99) / 4, ["identity"]),
                 "double": (lambda: draw.randrange(-99, 99) / 8, ["identity"]),  # pyiceberg 0.12 reads a manifest's double as a float
                 "decimal(9, 2)": (lambda: decimal.Decimal(draw.randrange(-10**6, 10**6)).scaleb(-2), [*plain, "truncate[50]"]),
                 "decimal(27, 4)": (lambda: decimal.Decimal(draw.randrange(-10**26, 10**26)).scaleb(-4), [*plain, "truncate[3]"]),
                 "date": (lambda: moment().date(), times),
                 "time": (lambda: moment().time(), plain),
                 "timestamp": (moment, [*times, "hour"]),
                 "timestamptz": (lambda: moment().replace(tzinfo=UTC), [*times, "hour"]),
                 "string": (lambda: "".join(draw.choices("aZ/ %'ü€😀", k=draw.randrange(30))), [*plain, "truncate[2]"]),
                 "uuid": (lambda: uuid.UUID(int=draw.getrandbits(128)), plain),
                 "fixed[3]": (lambda: draw.randbytes(3), plain),
                 "binary": (lambda: draw.randbytes(draw.randrange(1, 30)), [*plain, "truncate[2]"])}
        columns = {f"{re.sub(r'[^a-z0-9]', '', kind)}_{index}": (kind, make, transform)
                   for kind, (make, transforms) in cases.items() for index, transform in enumerate([*transforms, None])}
        self.create_table({"n": "int"} | {name: kind for name, (kind, _, _) in columns.items()},
                          [(name, transform) for name, (_, _, transform) in columns.items() if transform], {"commit.manifest.min-count-to-merge": "3"})
        rows = [{"n": n} | {name: make() if n != 3 else None for name, (_, make, _) in columns.items()} for n in range(12)]
        self.create_sink({"iceberg.tables.evolve-schema-enabled": "false"})
        for first in range(0, 12, 3):
            self.produce([{name: as_json(value) for name, value in row.items()} for row in rows[first:first + 3]])
            self.wait_for_rows(first + 3)
        table = self.load()
        self.assertLess(len(table.current_snapshot().manifests(table.io)), 3)
        for read in (self.catalog.pyiceberg_rows, self.catalog.duckdb_rows):
            self.assertEqual(sorted(read(self.table), key=lambda row: row["n"]), rows)
        files = {int.from_bytes(task.file.lower_bounds[1], "little"): task.file for task in table.scan().plan_files()}
        for index, field in enumerate(table.spec().fields):
            column = table.schema().find_field(field.source_id)
            transform = field.transform.transform(column.field_type)
            for row in rows:
                value, found = row[column.name], files[row["n"]].partition[index]
                expected = None if value is None else transform(expressions.literals.literal(value).to(column.field_type).value)
                self.assertEqual(getattr(found, "bytes", found), expected, column.name)
        for name, (kind, _, transform) in columns.items():
            with self.subTest(name):
                self.check_filter(table, rows, name, (kind, transform))

    def check_filter(self, table, rows, name, partitioning):
        """Each row has its own file. The exceptions are faults of the readers' pruning; the partition values are checked above."""
        value = max(row[name] for row in rows if row[name] is not None)  # DuckDB 1.5 rounds times before 1970 up
        expected = [row["n"] for row in rows if row[name] == value]
        if partitioning != ("uuid", "identity"):  # pyiceberg 0.12 compares a UUID with bytes
            planned = table.scan(expressions.EqualTo(name, value)).plan_files()
            self.assertEqual(sorted(int.from_bytes(task.file.lower_bounds[1], "little") for task in planned), expected)
        if partitioning not in (("uuid", "bucket[7]"), ("decimal(27, 4)", "truncate[3]")):  # DuckDB 1.5 computes other values than the specification
            self.assertEqual(sorted(row["n"] for row in self.catalog.duckdb_rows(self.table, f"{name} = {as_sql(value)}")), expected)
        self.assertEqual([row["n"] for row in self.catalog.duckdb_rows(self.table, f"{name} IS NULL")], [3])

    def test_statistics_of_files_with_many_rows(self):
        self.create_table({"n": "long", "x": "double", "s": "string", "secret": "string"}, properties={"write.metadata.metrics.column.secret": "none"})
        self.create_sink()
        for part in range(3):
            self.produce([{"n": 100 * part + n, "x": "NaN" if (part, n) == (1, 0) else -0.5 * n, "s": f"{part}{'ü' * 20}{n:02}", "secret": "s"} for n in range(100)])
            self.wait_for_rows(100 * part + 100)
        table = self.load()
        for condition, count in (("n >= 199", 101), ("n < 100", 100), (f"s = '1{'ü' * 20}99'", 1), ("x < -49", 3)):
            self.assertEqual(len(self.catalog.pyiceberg_rows(self.table, condition)), count)
            self.assertEqual(len(self.catalog.duckdb_rows(self.table, condition)), count)
        self.assertEqual([len(list(table.scan(condition).plan_files())) for condition in ("n < 100", "s > '2'", "x is nan", "s is null")], [1, 1, 1, 0])
        self.assertTrue(math.isnan(self.catalog.duckdb_rows(self.table, "isnan(x)")[0]["x"]))
        self.assertEqual(sorted(next(iter(table.scan().plan_files())).file.lower_bounds), [1, 2, 3])

    def test_json_without_a_schema_creates_and_evolves_a_partitioned_table(self):
        self.table = "nested.db.json"
        self.produce([{"n": 0, "at": {"time": "2024-03-04T01:00:00+02:00"}, "tags": []}, {"N": 1, "at": {"zone": "x"}, "tags": [1, 2.5]}, {"n": 1.5}, [1],
                      {"n": 2, "at.zone": "this name is taken"}])
        self.create_sink({"iceberg.tables.default-partition-by": "day(at.time), bucket(n, 4)", "iceberg.tables.schema-case-insensitive": "true",
                          "iceberg.tables.auto-create-props.owner": "test", "iceberg.tables.write-props.write.parquet.compression-codec": "gzip",
                          "errors.tolerance": "all", "errors.deadletterqueue.topic.name": f"{self.name}-refused"})
        self.wait_for_offsets(5)
        expected = [{"n": 0, "at": {"time": datetime.datetime(2024, 3, 3, 23, tzinfo=UTC), "zone": None}, "tags": None},
                    {"n": 1, "at": {"time": None, "zone": "x"}, "tags": [1.0, 2.5]}]
        for read in (self.catalog.pyiceberg_rows, self.catalog.duckdb_rows):
            self.assertEqual(sorted(read(self.table), key=lambda row: row["n"]), expected)
        self.assertEqual(len(self.lab.refused_keys(self.name, 3)), 3)
        self.assertEqual(self.load().properties["owner"], "test")
        self.assertTrue(any("/at.time_day=2024-03-03/n_bucket=" in task.file.file_path for task in self.load().scan().plan_files()))

    def test_a_schema_promotes_a_partition_column(self):
        self.produce([envelope({"n": {"type": "int32"}, "x": {"type": "float"}}, {"n": 0, "x": 0.5}),
                      envelope({"n": {"type": "int64"}, "x": {"type": "double", "optional": True}, "y": {"type": "string"}}, {"n": 2**40, "y": "new"})])
        self.create_sink(WITH_SCHEMAS | {"iceberg.tables.default-partition-by": "bucket(n, 2)"})
        self.wait_for_rows(2)
        self.assert_numbers([0, 2**40])
        self.assertEqual([(str(field.field_type), field.required) for field in self.load().schema().fields], [("long", True), ("double", False), ("string", False)])

    def test_nested_fields_evolve_even_if_they_are_null(self):
        """Issues 15344, 15395 and 17555 of apache/iceberg."""
        def record(n, name, value):
            inner = {"type": "struct", "fields": [{"field": name, "type": "int32"}]}
            return envelope({"n": logical("int64", "Timestamp"), "key": inner, "list": {"type": "array", "items": inner},
                             "map": {"type": "map", "optional": True, "keys": {"type": "string"}, "values": inner}},
                            {"n": n, "key": {name: 1}, "list": [{name: 2}], "map": value})

        self.create_table({"n": "long"})
        self.produce([record(0, "a", {"k": {"a": 3}}), record(1, "b", None)])
        self.create_sink(WITH_SCHEMAS | {"iceberg.tables.schema-force-optional": "true"})
        self.wait_for_rows(2)
        self.assertEqual(sorted(self.catalog.duckdb_rows(self.table), key=lambda row: row["n"]),
                         [{"n": 0, "key": {"a": 1, "b": None}, "list": [{"a": 2, "b": None}], "map": {"k": {"a": 3, "b": None}}},
                          {"n": 1, "key": {"a": None, "b": 1}, "list": [{"a": None, "b": 2}], "map": None}])

    def test_without_evolution_a_new_field_needs_a_column(self):
        self.create_table({"n": "long"})
        self.create_sink({"iceberg.tables.evolve-schema-enabled": "false"})
        self.produce([{"n": 0}])
        self.wait_for_rows(1)
        self.produce([{"n": 1, "x": "kept"}])
        self.assertIn("the field x has no column", self.lab.wait_for_failure(self.name))
        with self.load().update_schema() as update:
            update.union_by_name(pyarrow.schema([("x", pyarrow.string())]))
        self.restart()
        wait_for_states(self.lab.worker, self.name, "RUNNING", "RUNNING")
        self.wait_for_rows(2)
        self.assertEqual(self.catalog.duckdb_rows(self.table, "n = 1"), [{"n": 1, "x": "kept"}])

    def test_a_table_of_version_1_is_written_after_its_upgrade(self):
        self.create_table({"n": "long"}, properties={"format-version": "1"})
        self.load().append(pyarrow.table({"n": [-1]}))
        self.produce_numbers()
        self.create_sink()
        self.assertIn("format version 1", self.lab.wait_for_failure(self.name))
        self.update({"action": "upgrade-format-version", "format-version": 2})
        self.restart()
        wait_for_states(self.lab.worker, self.name, "RUNNING", "RUNNING")
        self.wait_for_rows(31)
        self.assert_numbers(range(-1, 30))

    def test_a_branch_starts_at_main_and_keeps_its_retention(self):
        self.create_table({"n": "long"})
        self.load().append(pyarrow.table({"n": [-1]}))
        self.create_sink({f"iceberg.table.{self.table}.commit-branch": "audit"})
        self.produce_numbers()
        self.wait_for_rows(31, branch="audit")
        self.update({"action": "set-snapshot-ref", "ref-name": "audit", "min-snapshots-to-keep": 5} | self.catalog.metadata(self.table)["refs"]["audit"])
        self.produce_numbers()
        self.wait_for_rows(61, branch="audit")
        self.assert_numbers([-1])
        table = self.load()
        self.assertEqual(table.refs()["audit"].min_snapshots_to_keep, 5)
        self.assertEqual(sorted(table.scan(snapshot_id=table.refs()["audit"].snapshot_id).to_arrow()["n"].to_pylist()), list(range(-1, 60)))

    def test_buffered_records_outlast_their_topic_with_its_idle_partitions(self):
        self.produce({"n": n} for n in range(10))
        self.create_sink({"iceberg.control.commit.interval-ms": None})
        self.lab.wait("all records", lambda: any("records_written" in series and self.name in series and value == 10 for series, value in self.lab.worker.metrics().items()))
        self.platform.tool("topic", "delete", self.name, "--yes")
        self.wait_for_rows(10)
        self.assert_numbers(range(10))

    def test_memory_is_bounded_with_1000_open_partitions(self):
        count, draw = 500_000, random.Random(1)
        self.produce({"n": n, "key": n % 1000, "text": draw.randbytes(200).hex(), "price": draw.random(), "user": f"user-{draw.randrange(10_000)}"}
                     for n in range(count))
        lab = self.new_worker(self.platform, "memory")
        self.addCleanup(lab.worker.kill)

        def peak_mib():
            with open(f"/proc/{lab.worker.process.pid}/status", encoding="ascii") as file:
                return int(re.search(r"VmHWM:\s*(\d+)", file.read())[1]) // 1024

        idle = peak_mib()
        self.create_sink({"iceberg.tables.default-partition-by": "key", "iceberg.control.commit.interval-ms": None}, lab)
        lab.wait("all records", lambda: any("records_written" in series and value == count for series, value in lab.worker.metrics().items()), 10 * PATIENCE, 0.5)
        self.assertEqual(self.catalog.row_count(self.table), 0)
        self.platform.tool("topic", "delete", self.name, "--yes")  # makes the task commit
        self.wait_for_rows(count, lab=lab)
        summary = self.load().current_snapshot().summary
        print(f"\n1,000 partitions: the worker's peak is {peak_mib()} MiB ({idle} MiB idle), for {count} rows in {summary['total-data-files']} files of "
              f"{int(summary['total-files-size']) >> 20} MiB")
        self.assertLess(peak_mib() - idle, 160)
        self.assertEqual([row["n"] for row in sorted(self.catalog.duckdb_rows(self.table, "key = 7"), key=lambda row: row["n"])], list(range(7, count, 1000)))


class JavaLibrary(IcebergTest):
    def setUp(self):
        super().setUp()
        source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "IcebergClient.java")
        command = ["timeout", str(10 * PATIENCE), "java", "-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", self.catalog.class_path]
        self.client = self.enterContext(subprocess.Popen([*command, source, self.catalog.url], stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8"))
        self.rows, self.draw = [], random.Random(1)

    def java(self, command, *arguments):
        print(command, self.table, *arguments, sep="\t", file=self.client.stdin, flush=True)
        words = self.client.stdout.readline().split()
        self.assertEqual(words[:1], ["ok"])
        return words[1:]

    def append(self, commits):
        """Each has two files of three rows."""
        draw = self.draw
        for _ in range(commits):
            for _ in range(2):
                shared = {"tenant": str(uuid.UUID(int=draw.getrandbits(128))), "price": f"{draw.randrange(-999, 999)}.25",
                          "time": (EPOCH + datetime.timedelta(hours=draw.randrange(-10**5, 10**6))).replace(tzinfo=UTC).isoformat()}
                for _ in range(3):
                    self.rows.append(shared | {"n": len(self.rows), "id": str(uuid.UUID(int=draw.getrandbits(128))),
                                               "text": "".join(draw.choices("aü\uffee😀", k=20))})
            self.produce(self.rows[-6:])
            self.wait_for_rows(len(self.rows))

    def check_plans(self):
        for row in self.rows[::5]:
            own, = self.java("plan", "n", row["n"])
            for column, value in row.items():
                with self.subTest(column):
                    self.assertIn(own, self.java("plan", column, value))

    def test_it_plans_and_maintains_a_table_between_appends(self):
        self.create_table({"n": "long", "tenant": "uuid", "id": "uuid", "text": "string", "time": "timestamptz", "price": "decimal(9, 2)"},
                          [("tenant", "identity"), ("time", "day"), ("price", "truncate[50]")], {"commit.manifest.min-count-to-merge": "3"})
        self.create_sink()
        self.append(2)
        path, deletes = self.java("plan", "n", 0)[0].removesuffix(",0"), f"{self.catalog.warehouse}/deletes.parquet"
        fields = [pyarrow.field(name, kind, False, {"PARQUET:field_id": str(number)})
                  for name, kind, number in (("file_path", pyarrow.string(), 2147483546), ("pos", pyarrow.int64(), 2147483545))]
        pyarrow.parquet.write_table(pyarrow.table([[path], [0]], schema=pyarrow.schema(fields)), deletes)
        self.java("delete", 0, deletes)
        self.append(2)
        self.java("expire")
        self.check_plans()
        self.java("partition", "tenant")
        self.append(1)
        self.java("rewrite")
        self.java("expire")
        self.append(3)
        self.java("expire")
        self.check_plans()
        self.assertEqual(self.java("plan", "n", 0), [f"{path},1"])
        self.assertEqual(sorted(row["n"] for row in self.catalog.duckdb_rows(self.table)), list(range(1, len(self.rows))))


class ExactlyOnce(IcebergTest):
    """The numbers are issues of apache/iceberg."""

    def test_17551_a_stale_task_cannot_rewind_the_offsets(self):
        session = {"consumer.override.session.timeout.ms": 2000, "consumer.override.heartbeat.interval.ms": 200}
        stale, outcomes, taken_over = self.new_worker(self.platform, "stale"), [], threading.Event()
        self.addCleanup(stale.worker.kill)

        def freeze(request):
            stale.worker.send(signal.SIGSTOP)
            outcomes.append("frozen")
            taken_over.wait(PATIENCE)
            outcomes.append(self.forward(request))
            return outcomes[-1]

        self.on_commit(freeze)
        self.produce_numbers()
        self.create_sink(session, stale)
        self.lab.wait("the commit", lambda: outcomes)
        self.produce_numbers()
        self.create_sink(session)
        self.wait_for_offsets(60)
        taken_over.set()
        stale.worker.send(signal.SIGCONT)
        self.lab.wait("the stale task's failure", lambda: "changed by another task" in stale.worker.output)
        self.assertEqual(outcomes[1][0], 409)
        self.produce_numbers()
        self.wait_for_offsets(90)
        self.assert_each_once()

    def test_17340_rebalances_commit_no_file_twice(self):
        for tasks in (1, 3, 2, 1):
            self.produce_numbers()
            self.on_commit(losing_response(self.forward))
            self.create_sink({"tasks.max": tasks, "iceberg.control.commit.interval-ms": 300_000, "consumer.override.heartbeat.interval.ms": 200})
            wait_for_states(self.lab.worker, self.name, "RUNNING", *["RUNNING"] * tasks)
            self.lab.wait("the table", lambda: self.catalog.metadata(self.table))
        self.create_sink()
        self.wait_for_offsets(self.produced)
        self.assert_each_once()
        self.assertLess(len(self.relay.faults), 4)

    def test_17637_two_tasks_with_the_same_partitions_write_each_record_once(self):
        twin = self.new_worker(self.platform, "twin")
        self.addCleanup(twin.worker.kill)
        both = threading.Barrier(2)

        def together(request):
            both.wait(PATIENCE)
            return self.forward(request)

        self.on_commit(together)
        self.on_commit(together)
        self.produce_numbers()
        self.create_sink()
        self.create_sink({"consumer.override.group.id": "twin-sink"}, twin)
        for _ in range(5):
            self.wait_for_rows(self.produced)
            self.produce_numbers()
        for lab in (self.lab, twin):
            self.wait_for_offsets(self.produced, lab)
        self.assert_each_once()
        self.assertFalse(both.broken or self.relay.faults)

    def test_16360_a_recreated_cluster_or_topic_is_written_from_its_start(self):
        with Platform(BINARY, BROKER) as earlier:
            lab = self.new_worker(earlier, "first")
            self.produce_numbers(lab)
            self.produce_numbers(lab)
            self.create_sink(lab=lab)
            self.assert_each_once(lab)
        self.produce_numbers()
        self.create_sink()
        self.assert_each_once()
        self.platform.tool("topic", "delete", self.name, "--yes")
        self.produce_numbers()
        self.assert_each_once()

    def test_a_commit_without_a_response_counts_once(self):
        self.create_sink()
        for fault in (losing_response(self.forward), lambda request: self.forward(request) and (504, ""), (500, ""), None,
                      lambda request: self.forward(request) and self.forward(request)):
            self.on_commit(fault)
            self.produce_numbers()
            self.wait_for_offsets(self.produced)
        self.assertEqual(self.relay.faults, [])
        self.assert_each_once()

    def test_a_crash_between_the_commits_of_two_tables(self):
        lab, second = self.new_worker(self.platform, "crash"), self.table + "_2"
        self.addCleanup(lab.worker.kill)
        self.on_commit(lambda _: lab.worker.kill(), second)
        self.produce([{"n": n, "to": "both" if n % 2 else "first"} for n in range(10)])
        settings = {"iceberg.tables": f"{self.table},{second}", "iceberg.tables.route-field": "to", f"iceberg.table.{self.table}.route-regex": ".*",
                    f"iceberg.table.{second}.route-regex": "both", "consumer.override.session.timeout.ms": 2000, "consumer.override.heartbeat.interval.ms": 200}
        self.create_sink(settings, lab)
        lab.worker.wait()
        self.assertEqual([self.catalog.row_count(table) for table in (self.table, second)], [10, 0])
        self.create_sink(settings)
        self.wait_for_offsets(10)
        self.assert_numbers(range(10))
        self.assert_numbers(range(1, 10, 2), second)

    def test_dynamic_routing_by_a_renamed_topic_after_a_reset_of_the_offsets(self):
        self.produce_numbers()
        self.create_sink({"iceberg.tables": None, "iceberg.tables.dynamic-enabled": "true", "iceberg.tables.route-field": "to", "transforms": "rename,insert",
                          "transforms.rename.type": "org.apache.kafka.connect.transforms.RegexRouter", "transforms.rename.regex": "(.*)",
                          "transforms.rename.replacement": "DB.$1", "transforms.insert.type": "org.apache.kafka.connect.transforms.InsertField$Value",
                          "transforms.insert.topic.field": "to"})
        self.wait_for_offsets(30)
        self.stop()
        self.assertEqual(self.lab.worker.delete(path_of(self.name, "offsets")).status, 200)
        self.produce_numbers()
        self.lab.worker.put(path_of(self.name, "resume"))
        self.wait_for_offsets(60)
        self.assert_each_once()
        self.assertEqual([topic["name"] for topic in json.loads(self.load().current_snapshot().summary[f"highwater.offsets.{self.name}"])["topics"]], [self.name])

    def test_it_continues_at_the_offsets_of_another_connectors_group(self):
        self.create_table({"n": "long"})
        self.load().append(pyarrow.table({"n": range(4)}))
        self.produce([{"n": n} for n in range(10)])
        self.platform.tool("consumer-groups", "--group", f"connect-{self.name}", "--topic", f"{self.name}:0", "--reset-offsets", "--to-offset", "4", "--execute")
        self.create_sink()
        self.wait_for_offsets(10)
        self.assert_numbers(range(10))

    def test_other_writers_and_the_expiry_of_all_its_snapshots(self):
        self.create_sink({"iceberg.tables.auto-create-props.commit.manifest.min-count-to-merge": 3})
        for _ in range(3):
            self.produce_numbers()
            self.wait_for_rows(self.produced)
        self.on_commit(lambda request: self.load().delete("n < 5") or self.forward(request))
        self.produce_numbers()
        self.wait_for_offsets(120)
        self.stop()
        table = self.load()
        table.overwrite(table.scan().to_arrow())
        self.update({"action": "remove-snapshots", "snapshot-ids": [snapshot.snapshot_id for snapshot in table.snapshots() if snapshot != table.current_snapshot()]})
        self.assertEqual(self.lab.worker.delete(path_of(self.name, "offsets")).status, 200)
        self.produce_numbers()
        self.lab.worker.put(path_of(self.name, "resume"))
        self.wait_for_offsets(150)
        self.assert_numbers(range(5, 150))

    def test_rows_that_a_rollback_removed_are_appended_again(self):
        self.create_table({"n": "long"})
        self.load().append(pyarrow.table({"n": [0]}))
        foreign = self.load().current_snapshot().snapshot_id
        self.create_sink()
        self.produce([{"n": 1}])
        self.wait_for_rows(2)
        own, self.produced = self.load().current_snapshot().snapshot_id, 2
        self.produce_numbers()
        self.wait_for_offsets(31)
        for notice in (lambda: self.produce([{"n": 32}]), self.restart):
            self.update({"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": own})
            notice()
            self.produced = 33
            self.assert_each_once()
        self.update({"action": "set-snapshot-ref", "ref-name": "main", "type": "branch", "snapshot-id": foreign})
        self.produce([{"n": 1}])
        key = re.search(r"remove the table property (\S+)\. ", self.lab.wait_for_failure(self.name))[1]
        self.stop()
        self.update({"action": "remove-properties", "removals": [key]})
        path = path_of(self.name, "offsets")
        self.assertEqual(self.lab.worker.request("PATCH", path, self.lab.worker.get(path).json()).status, 200)
        self.lab.worker.put(path_of(self.name, "resume"))
        wait_for_states(self.lab.worker, self.name, "RUNNING", "RUNNING")
        self.wait_for_rows(2)
        self.assert_numbers([0, 1])

    def test_a_table_that_is_recreated_during_a_commit_gets_no_files_of_the_old_one(self):
        def recreate(request):
            self.catalog.pyiceberg.drop_table(self.table)
            self.create_table({"other": "string", "n": "long"})
            return self.forward(request)

        self.on_commit(recreate)
        self.produce_numbers()
        self.create_sink()
        self.wait_for_offsets(30)
        self.assert_each_once()


if __name__ == "__main__":
    unittest.main()
