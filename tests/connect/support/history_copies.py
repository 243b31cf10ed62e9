"""Runs the histories of histories.py through capture and the JDBC sink, many at once, and kills the worker meanwhile. They share four sources, and
each has its own sink. The sink creates the copy, or it has the original's first DDL, which nobody keeps up to date. A history must end with an equal copy,
or, in at most 2 % of them, with a failed task whose error names the cause. The server mysql has no GTIDs, and its user only the manual's rights.
errors.tolerance is all, so a record that is skipped shows as a difference."""

import argparse
import collections
import contextlib
import decimal
import json
import os
import re
import struct
import subprocess
import sys
import time

from tests.connect.support.histories import History
from tests.harness.connect.connect_api import JSON
from tests.harness.connect.connector_fixture import Lab
from tests.harness.databases.mysql import DATABASE, MySql
from tests.harness.databases.mysql_client import SqlError
from tests.harness.databases.postgres import CLIENT, PASSWORD, Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE

COPY = "copied"
FIRST_MARKER = 100
SERVERS = ["postgres", "mariadb", "mysql", "mysql-gtids"]
MOST_STOPS = 0.02
OLDER_COPY, DECLARED_COPY = {"skipped.operations": "none"}, {"highwater.copy": "true"}
ROUTER = {"transforms": "merge", "transforms.merge.type": "org.apache.kafka.connect.transforms.RegexRouter", "transforms.merge.regex": r"(.*)_\d+",
          "transforms.merge.replacement": "$1"}
# By the seed, as History.rewrites is. Without a router, the sink merges the shards.
SOURCES = [OLDER_COPY | ROUTER, DECLARED_COPY | ROUTER | {"highwater.snapshot.altered.tables": ".*", "column.propagate.source.type": ".*"},
           DECLARED_COPY | {"time.precision.mode": "isostring", "tombstones.on.delete": "false"},
           OLDER_COPY | {"highwater.snapshot.altered.tables": ".*", "time.precision.mode": "microseconds"}]
# Of a copy that has the original's first DDL, after that was altered.
OUTDATED = re.compile(r"(; try ALTER TABLE |CONSTRAINT `\S+` failed).*The table is at fault", re.S)


class PostgresServer:
    schema, is_postgres = "public", True

    def __init__(self, stack, _):
        self.server = stack.enter_context(Postgres())
        self.server.run(f"CREATE SCHEMA {COPY}")

    def run(self, statements, schema=None):
        """Returns the number of those that were refused."""
        script = f"\\set ON_ERROR_STOP off\n\\set ON_ERROR_ROLLBACK on\n\\set VERBOSITY sqlstate\nSET search_path = {schema or self.schema};\n" + ";\n".join(statements)
        errors = subprocess.run(self.server.psql(), input=script, capture_output=True, encoding="utf-8", timeout=PATIENCE, env=CLIENT, check=True).stderr
        assert set(re.findall(r"ERROR: +(\w+)", errors)) <= {"23503", "23505"}, errors
        return errors.count("ERROR")

    def read(self, tables, schema):
        """The text of the rows of each pair of name and table, unless it lacks a column."""
        text = "CASE WHEN {0} IS NOT NULL THEN concat({0}) END".format
        queries = (f"SELECT '{name}', coalesce(json_agg(ARRAY[{', '.join(map(text, table.families()))}]), '[]') FROM {schema}.{name};" for name, table in tables)
        lines = self.server.run("\\set ON_ERROR_STOP off\nSET TimeZone = 'UTC';" + "\n".join(queries)).replace(", \n ", ", ").splitlines()
        return {name: json.loads(rows) for name, rows in (line.split("|", 1) for line in lines)}

    def prepare(self, history):
        return [f"ALTER TABLE {name} REPLICA IDENTITY FULL" for table in history.tables if history.rng.random() < 0.3 and not history.is_partitioned
                for name in table.names()]

    def source(self, name, tables):
        return self.server.source(name, tables) | {"status.update.interval.ms": 2000, "publish.via.partition.root": "true"}

    def sink(self, table):
        return self.server.change_event_sink(f"{COPY}.{table}")

    def release(self):
        while self.server.run("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active; SELECT count(*) FROM pg_replication_slots") != "0":
            time.sleep(0.05)


class MySqlServer:
    schema, is_postgres = DATABASE, False

    def __init__(self, stack, flavor):
        self.server = stack.enter_context(MySql(flavor.removesuffix("-gtids"), gtids=flavor.endswith("-gtids"), options=["--max-connections=500", f"--binlog-ignore-db={COPY}"]))
        self.server.sql(f"""CREATE DATABASE {COPY}; CREATE USER reader IDENTIFIED BY '{PASSWORD}';
                            GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO reader""")

    def run(self, statements, schema=None):
        refused = 0
        with self.server.session(schema or self.schema) as session:
            for sql in statements:
                try:
                    session.sql(sql)
                except SqlError as error:
                    # Duplicates and foreign keys.
                    assert error.code in (1062, 1451, 1452, 1761) and not sql.startswith(("ALTER", "CREATE")), f"{sql}: {error}"
                    refused += 1
        return refused

    def read(self, tables, schema):
        def text(name, family):
            return f"hex({name})" if family == "bytes" else f"concat({name} + 0e0)" if family == "single" else f"concat({name})"

        with self.server.session(schema) as session:
            rows = {}
            for name, table in tables:
                with contextlib.suppress(SqlError):
                    rows[name] = session.sql(f"SELECT {', '.join(text(*entry) for entry in table.families().items())} FROM {name}")
            return rows

    def prepare(self, _):
        return []

    def source(self, name, tables):
        return self.server.source(name, tables) | {"bigint.unsigned.handling.mode": "precise", "database.user": "reader"}

    def sink(self, table):
        return self.server.change_event_sink(table, COPY)

    def release(self):
        pass


def comparable(text, family):
    """The copy's column may be of a wider type."""
    if text is None or family in ("text", "bytes"):
        return text
    if family == "time":
        return re.sub(r"(\.\d*[1-9])0+$", r"\1", re.sub(r"\.0+$", "", text.removesuffix("+00"))).removesuffix(" 00:00:00")
    number = decimal.Decimal({"t": 1, "f": 0}.get(text, text))
    return "NaN" if number.is_nan() else struct.pack("f", number) if family == "single" else number


class Run:
    def __init__(self, stack, binary, flavor):
        self.database = (PostgresServer if flavor == "postgres" else MySqlServer)(stack, flavor)
        platform = stack.enter_context(Platform(binary, {"group.initial.rebalance.delay.ms": "0"}))
        settings = {"key.converter": JSON, "value.converter": JSON, "value.converter.replace.null.with.default": "false", "offset.flush.interval.ms": 3000,
                    "offset.storage.file.filename": os.path.join(platform.folder, "offsets"), "connector.client.config.override.policy": "All",
                    "consumer.metadata.max.age.ms": 1000}
        self.lab = Lab(platform.bootstrap, platform.start("connect", settings, alias="connect-standalone"))
        self.counts, self.failures, self.faults, self.log = collections.Counter(), {}, {}, collections.defaultdict(list)

    def execute(self, scripts):
        """Each is a history and its statements."""
        for history, statements in scripts:
            self.log[history.seed] += statements
        statements = [sql for _, script in scripts for sql in script]
        self.counts.update({"statements": len(statements), "of them DDL": sum(sql.startswith(("ALTER", "TRUNCATE", "RENAME", "DROP")) for sql in statements),
                            "refused by the server": self.database.run(statements)})

    def source_of(self, history):
        return f"s{self.counts['waves']}_{history.seed % len(SOURCES)}"

    def patterns(self, history):
        return [f"{self.database.schema}.{table.name}{'_[0-9]+' * history.is_sharded}" for table in history.tables]

    def connectors(self, histories):
        common, connectors = {"errors.tolerance": "all", "errors.retry.delay.max.ms": 200}, {}
        for history in histories:
            name = self.source_of(history)
            tables = [pattern for other in histories if self.source_of(other) == name for pattern in self.patterns(other)]
            connectors[name] = self.database.source(name, ",".join(tables)) | common | SOURCES[history.seed % len(SOURCES)]
        for history in histories:
            name = self.source_of(history)
            topics = {"topics": ",".join(f"{name}.{self.database.schema}.{table.name}" for table in history.tables)}
            if history.is_sharded and "transforms" not in connectors[name]:
                topics = {"topics.regex": f"{name}.{self.patterns(history)[0]}"}
            connectors[history.name] = self.database.sink(history.tables[0].name if history.is_sharded else "${source.table}") | common | topics | {
                "truncate.enabled": "true",
                "batch.size": history.rng.choice([1, 7, 3000]), "consumer.override.group.instance.id": history.name}
        return connectors

    def read_copies(self, tables):
        return self.database.read([(table.name, table) for table in tables], COPY)

    def has_stopped(self, history):
        return history.seed in self.failures

    def follow(self, histories, is_done, seconds=PATIENCE):
        """Until each is done or has a failed task. Returns the others."""
        deadline = time.monotonic() + seconds
        while True:
            histories = [history for history in histories if not self.has_stopped(history)]
            copies = self.read_copies([table for history in histories for table in history.tables])
            histories = [history for history in histories if not all(table.name in copies and is_done(table, copies[table.name]) for table in history.tables)]
            if not histories or time.monotonic() > deadline:
                return histories
            states = self.lab.worker.get("/connectors?expand=status").json()
            for history in histories:
                tasks = [task for name in (self.source_of(history), history.name) for task in states[name]["status"]["tasks"]]
                self.failures |= {history.seed: task["trace"] for task in tasks if task["state"] == "FAILED"}
            time.sleep(0.3)

    def mark(self, histories, number):
        """Waits until the copies have a new row of each table, and so all that precedes it."""
        markers = {table.name: table.markers(number) for history in histories for table in history.tables}
        self.execute([(history, [sql for table in history.tables for sql in markers[table.name].values()]) for history in histories])
        for history in self.follow(histories, lambda table, rows: set(markers[table.name]) <= {row[0] for row in rows}):
            self.failures[history.seed] = "it makes no progress: " + self.lab.worker.get(f"/connectors/{history.name}/status").text

    def work(self, histories, steps):
        self.execute([(history, history.step()) for _ in range(steps) for history in histories])

    def compare(self, histories):
        tables = [table for history in histories for table in history.tables]
        parts = self.database.read([(name, table) for table in tables for name in table.names()], self.database.schema)
        originals, differences = {table.name: [row for name in table.names() for row in parts[name]] for table in tables}, {}

        def cells(table, rows):
            return {(row[0], name, comparable(text, family)) for row in rows for (name, family), text in zip(table.families().items(), row)}

        def is_equal(table, rows):
            original, copy = cells(table, originals[table.name]), cells(table, rows)
            differences[table.name] = f"only the original has {str(original - copy)[:300]}, and only the copy {str(copy - original)[:300]}"
            return original == copy

        # A record may still wait for another row, and the source may still read a table again.
        for history in self.follow(histories, is_equal, seconds=PATIENCE / 4):
            self.faults[history.seed] = "the copy differs: " + "; ".join(differences.get(table.name, "") for table in history.tables)
        self.counts["rows"] += sum(map(len, originals.values()))

    def run_together(self, histories, kills, steps):
        given = [history for history in histories if history.has_given_copy]
        self.database.run([table.definition() for history in given for table in history.tables], COPY)
        self.execute([(history, [*(sql for table in history.tables for sql in table.create()), *self.database.prepare(history), *history.first_rows()]) for history in histories])
        connectors = self.connectors(histories)
        for number in range(kills + 1):
            if number > 0:
                self.lab.worker.kill()
                self.counts["kills"] += 1
                self.work(histories, steps // 2)
                self.lab.worker.start()
                self.lab.worker.wait_ready()
            for name, config in connectors.items():
                self.lab.create(name, config)
            self.work(histories, steps)
            self.mark(histories, FIRST_MARKER + number)
            if number < kills:
                self.work(histories, steps // 2)
        self.compare(histories)
        self.lab.delete_all()
        self.database.release()
        for history in histories:
            trace = self.failures.get(history.seed)
            if trace and not (history in given and any(table.is_altered for table in history.tables) and OUTDATED.search(trace)):
                self.faults[history.seed] = self.failures.pop(history.seed)
        self.counts.update({"copies with the original's DDL": len(given), "merged copies": sum(history.is_sharded for history in histories), "waves": 1})


def check_histories(binary, flavor, seeds, together=50, kills=2, steps=8, is_verbose=False):
    """Returns a summary, what went wrong by seed, and the errors of the histories that have stopped."""
    with contextlib.ExitStack() as stack:
        run = Run(stack, binary, flavor)
        for first in range(0, len(seeds), together):
            run.run_together([History(seed, run.database.is_postgres) for seed in seeds[first:first + together]], kills, steps)
        if is_verbose:
            print(*(sql[:200] for seed in run.faults | run.failures for sql in run.log[seed]), run.lab.worker.output, sep="\n")
    return (f"{flavor}: {len(seeds)} histories, {len(seeds) - len(run.failures) - len(run.faults)} equal, {len(run.failures)} stopped with what an "
            f"outdated copy needs, {len(run.faults)} wrong; " + ", ".join(f"{count} {what}" for what, count in run.counts.items())), run.faults, run.failures


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--servers", nargs="+", default=SERVERS, choices=SERVERS)
    parser.add_argument("--seeds", type=int, nargs="+", default=range(1, 201))
    parser.add_argument("--verbose", action="store_true", help="print the statements of wrong and stopped histories, and the worker's log")
    given, has_faults = parser.parse_args(), False
    for flavor in given.servers:
        begun = time.monotonic()
        summary, faults, stops = check_histories(given.binary, flavor, given.seeds, is_verbose=given.verbose)
        print(*(f"seed {seed} is wrong: {fault}" for seed, fault in faults.items()), *(f"seed {seed} has stopped: {trace}" for seed, trace in stops.items()),
              f"{summary}; {time.monotonic() - begun:.0f} s", sep="\n", flush=True)
        has_faults |= bool(faults) or len(stops) > MOST_STOPS * len(given.seeds)
    sys.exit(has_faults)


if __name__ == "__main__":
    main()
