"""Debian's package index goes from MySQL through a topic to PostgreSQL and to an Iceberg table.

Two workers and three brokers run it while rows are updated and deleted, and a column is added. A worker is killed during the snapshot; then
each worker, a broker, PostgreSQL, the catalog and MySQL are killed in turn. The PostgreSQL table must equal the source, and DuckDB and
pyiceberg must each read every change once, with all of its values.
"""

import argparse
import collections
import contextlib
import itertools
import subprocess

from tests.connect.interop.pipeline import LONG, Pipeline
from tests.harness import corpus
from tests.harness.connect.iceberg import Catalog
from tests.harness.databases.mysql import MySql, literal
from tests.harness.databases.postgres import Postgres
from tests.harness.paths import BINARY

TOPIC, HISTORY = "debian.shop.packages", "debian.package_changes"
COLUMNS = {"name": "VARCHAR(200) COLLATE utf8mb4_bin PRIMARY KEY", "revision": "INT NOT NULL", "version": "VARCHAR(200)", "section": "VARCHAR(100)",
           "size": "BIGINT", "maintainer": "TEXT", "depends": "MEDIUMTEXT", "description": "TEXT"}
NEW_COLUMN, NEW_COLUMN_ROUND = "reviewed_in", 2  # while a worker is down


def values_of(row):
    return tuple(row.get(name) for name in (*COLUMNS, NEW_COLUMN))


def load_packages(database, limit):
    database.sql(f"CREATE TABLE packages ({', '.join(f'{name} {kind}' for name, kind in COLUMNS.items())})")
    rows = (fields | {"name": fields["package"], "revision": 0} for fields in corpus.packages(limit))
    while batch := [", ".join(literal(row.get(name)) for name in COLUMNS) for row in itertools.islice(rows, 2000)]:
        database.sql(f"INSERT INTO packages VALUES ({'), ('.join(batch)})")


class MySqlPipeline(Pipeline):
    def __init__(self, arguments, stack):
        self.round, self.expected = 0, collections.Counter()
        self.source = stack.enter_context(MySql(arguments.flavor, gtids=arguments.gtids))
        load_packages(self.source, arguments.rows)
        self.expect("r", "true")
        self.table, self.catalog = stack.enter_context(Postgres()), stack.enter_context(Catalog())
        self.targets = {"postgres": self.table, "catalog": self.catalog}
        super().__init__(arguments.binary, stack, {"highwater.file.allowed.paths": self.catalog.warehouse})
        self.say(f"{len(self.expected)} packages in {self.source.flavor} {self.source.value('SELECT version()')}")

    def source_config(self):
        return self.source.source("debian", "shop.packages") | {"exactly.once.support": "required", "transaction.boundary": "connector"}

    def sink(self, name):
        if name == "postgres":
            return self.table.change_event_sink("packages") | {"topics": TOPIC, "tasks.max": 2}
        return self.catalog.sink(HISTORY) | {"topics": TOPIC, "tasks.max": 2, "iceberg.tables.default-partition-by": "op",
                                             "iceberg.control.commit.interval-ms": 1000}

    def trouble(self, name):
        return "PostgreSQL" if name == "postgres" else self.catalog.url

    def expect(self, operation, condition):
        self.expected.update((operation, values_of(row)) for row in self.source.rows(f"SELECT * FROM packages WHERE {condition}"))

    def change(self):
        """Updates 1% of the rows, deletes 0.2% and adds some."""
        self.round += 1
        if self.round == NEW_COLUMN_ROUND:
            self.source.sql(f"ALTER TABLE packages ADD COLUMN {NEW_COLUMN} INT AFTER revision")
        share = f"crc32(md5(concat(name, {self.round})))"
        review = f", {NEW_COLUMN} = {self.round}" if self.round >= NEW_COLUMN_ROUND else ""
        self.source.sql(f"UPDATE packages SET revision = revision + 1, version = concat(version, '+b'){review} WHERE {share} % 100 = 0")
        self.expect("u", f"{share} % 100 = 0")
        self.expect("d", f"{share} % 500 = 1")
        self.source.sql(f"DELETE FROM packages WHERE {share} % 500 = 1")
        self.source.sql("INSERT INTO packages (name, revision) VALUES " + ", ".join(f"('new-{self.round}-{n}', 0)" for n in range(1, 21)))
        self.expect("c", f"name LIKE 'new-{self.round}-%'")

    def wait_for_source(self):
        """Until the snapshot, or the last row of the round, is committed to the topic."""

        def has_last_row():
            command = ["kcat", "-Cqe", "-b", self.lab.bootstrap, "-t", TOPIC, "-o", "-100", "-X", "isolation.level=read_committed", "-f", "%k\n"]
            return f'"new-{self.round}-20"'.encode() in subprocess.run(command, capture_output=True, timeout=LONG, check=False).stdout

        if self.round == 0:
            self.lab.wait("the snapshot's commit", lambda: (offset := self.source_offset()) and not offset.get("snapshot"), LONG, 1)
        else:
            self.lab.wait(f"the changes of round {self.round}", has_last_row, LONG, 1)

    def verify(self):
        rows = {values_of(row) for row in self.source.rows("SELECT * FROM packages")}
        assert any(row[-1] for row in rows), "no row has the new column"
        self.lab.wait("an equal table", lambda: {values_of(row) for row in self.table.rows("SELECT * FROM packages")} == rows, LONG, 5)
        self.say(f"PostgreSQL: equals the source's {len(rows)} rows")

        self.lab.wait("all changes in Iceberg", lambda: self.catalog.row_count(HISTORY) >= self.expected.total(), LONG, 2)
        self.lab.delete_all()
        for reader, read in {"pyiceberg": self.catalog.pyiceberg_rows, "DuckDB": self.catalog.duckdb_rows}.items():
            # The second snapshot may begin with a truncate event.
            found = collections.Counter((event["op"], values_of(event["after"] or event["before"])) for event in read(HISTORY) if event["op"] != "t")
            missing, extra = self.expected - found, found - self.expected
            assert found == self.expected, f"{reader} lacks {missing.total()} changes and has {extra.total()} others: {list(missing)[:3]}, {list(extra)[:3]}"
            self.say(f"{reader}: reads each of {found.total()} changes once, from {len(self.catalog.metadata(HISTORY)['snapshots'])} snapshots")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--rows", type=int, help="use only the first packages")
    parser.add_argument("--flavor", choices=["mysql", "mariadb"], default="mysql")
    parser.add_argument("--gtids", action="store_true", help="for MySQL; MariaDB always has them")
    with contextlib.ExitStack() as stack:
        pipeline = MySqlPipeline(parser.parse_args(), stack)
        pipeline.start()
        pipeline.disturb()
        pipeline.verify()


if __name__ == "__main__":
    main()
