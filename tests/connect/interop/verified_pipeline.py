"""Debian's package index goes from PostgreSQL or MySQL into the other database and into an upserted Iceberg table.

Two workers and three brokers run it under seeded updates, deletes, key changes and ALTER TABLE. A worker is killed during the snapshot; then each
worker, a broker, both targets and the source are killed in turn. `connector verify` runs all the time, and must never report a row. In the end the
database copy, DuckDB and, after its own compaction, Spark must read what the source holds.
"""

import argparse
import collections
import contextlib
import datetime
import itertools
import json
import random
import re
import subprocess
import threading

from tests.connect.interop.pipeline import LONG, Pipeline
from tests.harness import corpus
from tests.harness.connect.iceberg import Catalog, Spark
from tests.harness.databases import mysql, postgres
from tests.harness.databases.mysql_client import SqlError
from tests.harness.paths import BINARY

LAKE = "debian.packages"
COLUMNS = {"name": "varchar(200) PRIMARY KEY", "revision": "int NOT NULL", "version": "varchar(200)", "section": "varchar(100)", "priority": "varchar(20)",
           "size": "bigint", "maintainer": "text", "depends": "text", "description": "text"}
# For PostgreSQL and MySQL, and the assignment that updates have from then on.
ALTERATIONS = [("ADD reviewed timestamp(6)", "ADD reviewed datetime(6) AFTER revision", "reviewed = '2026-01-01 00:00:{n:09.6f}'"),
               ("ALTER revision TYPE bigint", "MODIFY revision bigint NOT NULL AFTER size", None),
               ("DROP priority", "DROP priority", None),
               ("ADD score numeric(8, 3)", "ADD score decimal(8, 3) FIRST", "score = {n:.3f}"),
               ("ALTER section TYPE text", "MODIFY section text", None)]
# No copy is declared, since a reread would hide a fault of the stream. So PostgreSQL's rewrite for the new type is a gap.
EVENT_STREAM = {"highwater.copy": "false"}
ALTERED_GAP = re.compile("the source source reports a gap.*: .*ALTER TABLE")


class VerifiedPipeline(Pipeline):
    def __init__(self, arguments, stack):
        self.binary, self.is_postgres, self.random = arguments.binary, arguments.source == "postgres", random.Random(arguments.seed)
        databases = [stack.enter_context(postgres.Postgres()), stack.enter_context(mysql.MySql(arguments.flavor))]
        self.source, self.table = databases if self.is_postgres else reversed(databases)
        self.catalog = stack.enter_context(Catalog())
        self.targets = {"database": self.table, "catalog": self.catalog}
        self.names, self.assignments, self.alterations = self.load(arguments.rows), [], iter(ALTERATIONS)
        self.changes, self.results, self.reports = collections.Counter(), collections.Counter(), []
        self.is_done, self.threads = threading.Event(), []
        # Without exactly-once delivery, a killed source sends changes again.
        super().__init__(arguments.binary, stack, {"highwater.file.allowed.paths": self.catalog.warehouse,
                                                   "exactly.once.source.support": "enabled" if self.is_postgres else "disabled"})
        stack.callback(self.is_done.set)
        self.say(f"{len(self.names)} packages in {arguments.source}")

    def sql(self, statements):
        self.source.run(statements) if self.is_postgres else self.source.sql(statements)

    def load(self, limit):
        def literal(value):
            return mysql.literal(value) if value is None or not self.is_postgres else postgres.literal(value)

        self.sql(f"CREATE TABLE packages ({', '.join(f'{name} {kind}' for name, kind in COLUMNS.items())})")
        self.sql("ALTER TABLE packages REPLICA IDENTITY FULL" if self.is_postgres else "ALTER TABLE packages MODIFY depends mediumtext")
        packages = corpus.packages(limit)
        rows = (fields | {"name": fields["package"], "revision": "0"} for fields in packages)
        while batch := [", ".join(literal(row.get(name)) for name in COLUMNS) for row in itertools.islice(rows, 2000)]:
            self.sql(f"INSERT INTO packages VALUES ({'), ('.join(batch)})")
        return [fields["package"] for fields in packages]

    def source_config(self):
        if self.is_postgres:
            return self.source.source("debian", "public.packages") | {"transaction.boundary": "connector", "status.update.interval.ms": 1000} | EVENT_STREAM
        return self.source.source("debian", "shop.packages") | EVENT_STREAM

    def sink(self, name):
        common = {"topics": f"debian.{'public' if self.is_postgres else 'shop'}.packages", "tasks.max": 2, "highwater.incomplete.tables": ".*"}
        if name == "database":
            return self.table.change_event_sink("packages") | common
        return self.catalog.sink(LAKE) | common | {"iceberg.tables.upsert-mode-enabled": "true", "iceberg.control.commit.interval-ms": 3000}

    def trouble(self, name):
        return self.catalog.url if name == "catalog" else "MySQL" if self.is_postgres else "PostgreSQL"

    def statement(self):
        """A tenth of them are for three rows, which so have always changed since they were read."""
        place = self.random.randrange(3 if self.random.random() < 0.1 else len(self.names))
        name, kind = self.names[place], self.random.choices(["update", "delete", "key change", "insert"], [14, 2, 2, 2])[0]
        if kind in ("key change", "insert"):
            self.names[place] = f"{name[:100].swapcase()}~{self.random.getrandbits(40):x}"
        assignments = "".join(", " + text.format(n=self.random.uniform(0, 59)) for text in self.assignments)
        return kind, {"update": f"UPDATE packages SET revision = 1 - revision{assignments} WHERE name = '{name}'",
                      "delete": f"DELETE FROM packages WHERE name = '{name}'",
                      "key change": f"UPDATE packages SET name = '{self.names[place]}' WHERE name = '{name}'",
                      "insert": f"INSERT INTO packages (name, revision) VALUES ('{self.names[place]}', 0)"}[kind]

    def write(self):
        while not self.is_done.wait(0.2):
            kinds, statements = zip(*(self.statement() for _ in range(20)))
            with contextlib.suppress(AssertionError, OSError, SqlError):  # the server is down
                self.sql(f"BEGIN; {'; '.join(statements)}; COMMIT")
                self.changes.update(kinds)

    def verify_once(self, sink):
        command = [self.binary, "connector", "verify", sink, "-o", "json", "--url", self.lab.worker.url]
        done = subprocess.run(command, capture_output=True, text=True, timeout=LONG, check=False)
        if not done.stdout:  # its worker was killed
            return "interrupted"
        (table,) = json.loads(done.stdout)
        if not all(map(ALTERED_GAP.match, table["findings"])):
            self.reports.append(table)
        return table["result"]

    def keep_verifying(self, sink):
        while not self.is_done.wait(1):
            self.results[sink, self.verify_once(sink)] += 1

    def start(self):
        super().start()
        self.threads = [threading.Thread(target=self.write), *(threading.Thread(target=self.keep_verifying, args=[sink]) for sink in self.targets)]
        for thread in self.threads:
            thread.start()

    def change(self):
        if alteration := next(self.alterations, None):
            self.sql(f"ALTER TABLE packages {alteration[0 if self.is_postgres else 1]}")
            self.assignments += filter(None, alteration[2:])
            self.changes["ALTER TABLE"] += 1

    def wait_for_source(self):
        before = self.source_offset() if self.threads else None
        self.lab.wait("a commit of the source", lambda: (offset := self.source_offset()) and offset != before and not offset.get("snapshot"), LONG, 1)

    def wait_for_verifications(self):
        before = self.results.copy()
        self.lab.wait("a verification of each copy", lambda: self.reports or all(self.results[sink, "equal"] > before[sink, "equal"] for sink in self.targets), LONG, 1)

    def kill_worker(self, victim, while_down):
        super().kill_worker(victim, while_down)
        if self.threads:
            self.wait_for_verifications()

    def check(self):
        self.wait_for_verifications()
        self.is_done.set()
        for thread in self.threads:
            thread.join()
        self.say(f"changes: {dict(self.changes)}; verifications: {dict(self.results)}")
        assert not self.reports, self.reports[:3]
        assert [self.verify_once(sink) for sink in self.targets] == ["equal", "equal"], self.reports
        self.lab.delete_all()

        source_rows = self.source.rows("SELECT * FROM packages")
        names = list(source_rows[0])

        def plain(name, value):
            if value is None or name not in ("reviewed", "score"):
                return value
            return float(value) if name == "score" else datetime.datetime.fromisoformat(str(value)).replace(tzinfo=None)

        def contents(rows):
            return collections.Counter(tuple(plain(name, row[name]) for name in names) for row in rows)

        def compare(reader, rows):
            found = contents(rows)
            assert found == expected, f"{reader} lacks {list(expected - found)[:3]} and has {list(found - expected)[:3]}"
            self.say(f"{reader}: reads the source's {found.total()} rows")

        expected = contents(source_rows)
        compare("the other database", self.table.rows("SELECT * FROM packages"))
        compare("DuckDB", self.catalog.duckdb_rows(LAKE))
        with Spark(self.catalog) as spark:
            (compaction,) = spark.compact(LAKE)
            self.say(f"Spark has compacted {compaction['rewritten_data_files_count']} data files")
            # Spark's JSON has only milliseconds.
            columns = ", ".join(f"string({name}) AS {name}" if name == "reviewed" else name for name in names)
            compare("Spark", spark.sql(f"SELECT {columns} FROM lake.{LAKE}"))
        self.lab.create("source", self.source_config())
        self.lab.create("catalog", self.sink("catalog"))
        assert self.verify_once("catalog") == "equal", self.reports
        self.say("verify: reads Spark's files as equal")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--source", choices=["postgres", "mysql"], default="postgres")
    parser.add_argument("--flavor", choices=["mysql", "mariadb"], default="mysql")
    parser.add_argument("--rows", type=int, help="use only the first packages")
    parser.add_argument("--seed", type=int, default=1)
    with contextlib.ExitStack() as stack:
        pipeline = VerifiedPipeline(parser.parse_args(), stack)
        pipeline.start()
        pipeline.disturb()
        pipeline.check()


if __name__ == "__main__":
    main()
