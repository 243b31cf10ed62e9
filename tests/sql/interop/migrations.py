"""An application's migrations are applied one by one while generated writes go on. After each, every table of a source and a few views
of each must equal the database's, with no manual step. A view may only fail if the migration has removed a column that it uses.

FOLDER has a file NAME.sql or NAME/up.sql for each migration, in the order of their names. Without it, the package index is migrated."""

import argparse
import contextlib
import dataclasses
import pathlib
import random
import re
import signal
import sys
import threading
import time

from tests.harness.connect.connect_api import cluster_settings, create
from tests.harness.databases import postgres
from tests.harness.databases.mysql import DATABASE, MySql, SqlError
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.sql.interop import package_migrations
from tests.sql.support.converters import avro_converters
from tests.sql.support.postgres_client import Client
from tests.sql.support.server import BROKER, eventually

COLUMNS = """SELECT c.table_name, column_name, data_type, is_nullable, character_maximum_length FROM information_schema.columns c
    JOIN information_schema.tables t ON t.table_schema = c.table_schema AND t.table_name = c.table_name
    WHERE c.table_schema = '{}' AND table_type = 'BASE TABLE' ORDER BY c.table_name, ordinal_position"""
PARENTS = {"postgresql": """SELECT child.relname, a.attname, parent.relname, b.attname FROM pg_constraint JOIN pg_class child ON child.oid = conrelid
               JOIN pg_class parent ON parent.oid = confrelid JOIN pg_attribute a ON (a.attrelid, a.attnum) = (conrelid, conkey[1])
               JOIN pg_attribute b ON (b.attrelid, b.attnum) = (confrelid, confkey[1]) WHERE contype = 'f'""",
           "mariadb": """SELECT table_name, column_name, referenced_table_name, referenced_column_name FROM information_schema.key_column_usage
               WHERE table_schema = database() AND referenced_table_name IS NOT NULL"""}
MAX_ROWS = 30  # of each table, roughly


class Refused(Exception):
    pass


@dataclasses.dataclass(frozen=True)
class Column:
    name: str
    type: str
    is_nullable: bool
    length: int
    parent: tuple[str, str] | None


class Database:
    """One session. Its statements quote names as PostgreSQL does."""

    def __init__(self, stack, server):
        self.is_postgres = isinstance(server, postgres.Postgres)
        if self.is_postgres:
            self.client = Client(stack, server.port, user=postgres.USER, password=postgres.PASSWORD)
        else:
            self.session = stack.enter_context(server.session())

    def run(self, text, as_written=False):
        if self.is_postgres:
            rows = self.client.exchange(b"Q", text + "\0")
            if self.client.error:
                raise Refused(self.client.error)
            return rows
        try:
            return self.session.sql(text if as_written else text.replace('"', "`"))
        except SqlError as error:
            raise Refused(str(error)) from None

    def catalog(self):
        parents = {(table, column): tuple(parent) for table, column, *parent in self.run(PARENTS["postgresql" if self.is_postgres else "mariadb"])}
        tables = {}
        for table, name, kind, nullable, length in self.run(COLUMNS.format("public" if self.is_postgres else DATABASE)):
            tables.setdefault(table, []).append(Column(name, kind, nullable == "YES", int(length or 99), parents.get((table, name))))
        return tables


class Writer(threading.Thread):
    """Writes while nobody holds its lock. The database refuses some of the writes, as for a unique key."""

    def __init__(self, database, seed):
        super().__init__(daemon=True)
        self.database, self.random, self.lock, self.tables, self.done = database, random.Random(seed), threading.Lock(), {}, 0

    def value(self, column):
        pick = self.random.randrange
        if column.is_nullable and pick(5) == 0:
            return "NULL"
        if column.parent:
            return f'(SELECT "{column.parent[1]}" FROM "{column.parent[0]}" ORDER BY {"random" if self.database.is_postgres else "rand"}() LIMIT 1)'
        kinds = {"bool|tinyint": lambda: pick(2), "int$|integer": lambda: pick(5) if pick(2) else pick(30000), "numeric|decimal|real|double|float": lambda: pick(40) / 4,
                 "^date$": lambda: f"2024-02-{1 + pick(29):02}", "time": lambda: f"2024-02-{1 + pick(29):02} 13:{pick(60):02}:07.{pick(999999):06}",
                 "json": lambda: f"[{pick(9)}]", "uuid": lambda: f"00000000-0000-4000-8000-{pick(10 ** 12):012}"}
        make = next((make for pattern, make in kinds.items() if re.search(pattern, column.type)), lambda: f"{pick(16 ** 8):08x}é"[:column.length])
        return f"'{make()}'"

    def write(self, table):
        columns = self.tables[table]
        count = int(self.database.run(f'SELECT COUNT(*) FROM "{table}"')[0][0])
        row = f'"{columns[0].name}" = (SELECT k FROM (SELECT "{columns[0].name}" AS k FROM "{table}" LIMIT 1 OFFSET {self.random.randrange(count + 1)}) one)'
        column = self.random.choice(columns)
        if self.random.randrange(MAX_ROWS) >= count or (count > 2 * MAX_ROWS and self.random.randrange(4) == 0):
            names = ", ".join(f'"{it.name}"' for it in columns)
            self.database.run(f'INSERT INTO "{table}" ({names}) VALUES ({", ".join(map(self.value, columns))})')
        elif self.random.randrange(3):
            self.database.run(f'UPDATE "{table}" SET "{column.name}" = {self.value(column)} WHERE {row}')
        else:
            self.database.run(f'DELETE FROM "{table}" WHERE {row}')
        self.done += 1

    def run(self):
        with contextlib.suppress(OSError, ValueError, AssertionError):  # the database has stopped
            while True:
                with self.lock, contextlib.suppress(Refused):
                    if not self.tables or self.random.randrange(20) == 0:
                        self.tables = self.database.catalog()
                    for table in self.random.sample(sorted(self.tables), min(1, len(self.tables))):
                        self.write(table)
                time.sleep(0.005)

    def await_writes(self, count):
        goal = self.done + count
        eventually("the writes", lambda: self.done >= goal or not self.tables)


@dataclasses.dataclass
class View:
    name: str
    table: str
    columns: list[str]  # by their present names
    query: str  # with {0} for the table and {1} for the columns

    def text(self, table=None):
        return self.query.format(table or f'"{self.table}"', ", ".join(f'"{it}"' for it in self.columns))


def comparable(rows, is_postgres):
    def text(value):
        if is_postgres or value is None:
            return value
        value = "\\x" + value.hex() if isinstance(value, bytes) else str(value)
        return {"t": "1", "f": "0"}.get(value) or re.sub(r"(:\d\d)(\.\d*?[1-9])?\.?0*(\+00)?$", r"\1\2", value)

    return sorted((tuple(map(text, row)) for row in rows), key=repr)


class Trial:
    def __init__(self, stack, options):
        self.options, self.random, self.views, self.made, self.faults = options, random.Random(options.seed), [], 0, []
        server = stack.enter_context(postgres.Postgres() if options.database == "postgresql" else MySql())
        self.database, self.writer = Database(stack, server), Writer(Database(stack, server), options.seed)
        if not self.database.is_postgres:
            self.database.run("SET foreign_key_checks = 0")  # as tools for migrations do
        platform = stack.enter_context(Platform(options.binary, BROKER))
        registry = platform.start("registry")
        worker = platform.start("connect", cluster_settings("workers") | {"highwater.converter.schema.registry.url": registry.url})
        sql = platform.start("sql-server", {"ksql.connect.url": worker.url, "ksql.schema.registry.url": registry.url, "ksql.streams.state.dir": f"{platform.folder}/state",
                                            "highwater.sql.postgres.listener": "127.0.0.1:0"})
        if options.logs:
            stack.callback(lambda: [pathlib.Path(options.logs, name).write_text(it.output, "utf-8") for name, it in (("connect.log", worker), ("sql.log", sql))])
        self.ours = Client(stack, int(eventually("the port", lambda: re.search(r"can connect to 127.0.0.1:(\d+)", sql.output))[1]))
        self.ours.query("SET real_time_recency = true")
        kind, name = ("postgres", "postgres") if self.database.is_postgres else ("mysql", DATABASE)
        self.create = f"CREATE SOURCE app FROM {kind} '{kind}://{postgres.USER}:{postgres.PASSWORD}@127.0.0.1:{server.port}/{name}'"
        self.schema, self.declared = "public" if self.database.is_postgres else DATABASE, set()
        self.create_connector = lambda: create(worker, "app", server.source("app", f"{self.schema}[.].*") | avro_converters(registry.url))
        self.writer.start()

    def name_of(self, table):
        if not self.options.declare:
            return f'app."{table}"'
        if table not in self.declared:
            declaration = f"CREATE SOURCE TABLE \"app_{table}\" WITH (kafka_topic='app.{self.schema}.{table}', format='AVRO', envelope='DEBEZIUM')\0"
            eventually(f"the topic of {table}", lambda: not self.ours.exchange(b"Q", declaration) and not self.ours.error)
            self.declared.add(table)
        return f'"app_{table}"'

    def apply(self, script):
        """PostgreSQL runs it as one transaction. Generated rows may break a new constraint, so the last attempt is on empty tables."""
        pieces = re.findall(r"(?s)(?:--[^\n]*|'[^']*'|[^;])+", script)
        for statement in [script] if self.database.is_postgres else (it for it in pieces if re.sub(r"--[^\n]*", "", it).strip()):
            for _ in range(3):
                with contextlib.suppress(Refused):
                    self.database.run(statement, as_written=True)
                    break
            else:
                with self.writer.lock:
                    for table in (it for it in self.database.catalog() if re.search(rf"\b{it}\b", statement)):
                        self.database.run(f'TRUNCATE "{table}"' + " CASCADE" * self.database.is_postgres)
                    self.database.run(statement, as_written=True)

    def follow_renames(self, script):
        plain = re.sub(r'--[^\n]*|["`]', "", script)
        for table, clauses in re.findall(r"(?is)ALTER\s+TABLE\s+(\w+)([^;]*)", plain):
            names = dict(re.findall(r"(?i)(?:RENAME|CHANGE)\s+(?:COLUMN\s+)?(?!TO\b)(\w+)\s+(?:TO\s+)?(\w+)", clauses))
            for view in (it for it in self.views if it.table == table):
                view.columns = [names.get(it, it) for it in view.columns]

    def difference(self, ours, theirs):
        rows = self.ours.exchange(b"Q", ours + "\0")
        if self.ours.error:
            return self.ours.error
        got, expected = (comparable(it, self.database.is_postgres) for it in (rows, self.database.run(theirs)))
        return None if got == expected else f"only here {[it for it in got if it not in expected][:2]}, only there {[it for it in expected if it not in got][:2]}"

    def compare(self, migration, ours, theirs):
        """A new table and a rebuilt view may take a moment."""
        began, first = time.monotonic(), self.difference(ours, theirs)
        last = first
        while last and time.monotonic() < began + self.options.patience:
            time.sleep(0.3)
            last = self.difference(ours, theirs)
        if first:
            print(f"  {'FAIL' if last else f'after {time.monotonic() - began:.1f} s'}: {ours}: {last or first}"[:700], flush=True)
        if last:
            self.faults.append((migration, ours))
        return not last

    def check(self, migration, script):
        tables = self.database.catalog()
        equal = {table for table in tables if self.compare(migration, f"SELECT * FROM {self.name_of(table)}", f'SELECT * FROM "{table}"')}
        for view in list(self.views):
            read = f"SELECT * FROM {view.name}"
            is_whole = set(view.columns) <= {it.name for it in tables.get(view.table, [])}
            was_dropped = re.search(rf'(?i)DROP\s+TABLE\s+(IF\s+EXISTS\s+)?["`]?{view.table}\b', script)
            self.ours.exchange(b"Q", read + "\0")
            if is_whole and not (was_dropped and self.ours.error) and self.compare(migration, read, view.text()):
                continue
            if not is_whole and not self.ours.error:
                print(f"  FAIL: {read} answers, although a column of {view.text()} is gone", flush=True)
                self.faults.append((migration, read))
            self.ours.query(f"DROP MATERIALIZED VIEW {view.name}")
            self.views.remove(view)
        for table in sorted(equal - {view.table for view in self.views}):
            self.add_views(table, tables[table])

    def add_views(self, table, columns):
        groups = [it.name for it in columns if re.search("int|char|text|bool", it.type)]
        shapes = [([it.name for it in columns], "SELECT {1} FROM {0}")]
        shapes += [([self.random.choice(groups)], "SELECT {1}, COUNT(*) AS n FROM {0} GROUP BY {1}")] if groups else []
        for names, query in shapes:
            self.made += 1
            self.views.append(view := View(f"view_{self.made}", table, names, query))
            self.ours.query(f"CREATE MATERIALIZED VIEW {view.name} AS {view.text(self.name_of(table))}")

    def run(self, scripts):
        for number, (name, script) in enumerate(scripts):
            self.apply(script)
            self.follow_renames(script)
            if number < self.options.skip:
                continue
            if number == self.options.skip and self.options.declare:
                self.create_connector()
            elif number == self.options.skip:
                self.ours.query(self.create)
            # Half of the checks find a change that no event has followed.
            self.writer.await_writes(40 * (number % 2))
            with self.writer.lock:
                print(time.strftime("%T"), f"{name}: {len(self.views)} views, {self.writer.done} writes", flush=True)
                self.check(name, script)
            self.writer.await_writes(40)


def read_scripts(folder):
    paths = [*folder.glob("*/up.sql"), *(it for it in folder.glob("*.sql") if not it.name.endswith(".down.sql"))]
    return sorted((it.relative_to(folder).parts[0], it.read_text("utf-8")) for it in paths)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=pathlib.Path, nargs="?")
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--database", choices=("postgresql", "mariadb"), default="postgresql")
    parser.add_argument("--postgres-programs", default=postgres.PROGRAMS, help="the folder with initdb and postgres")
    parser.add_argument("--declare", action="store_true", help="create a connector and declare each table, instead of CREATE SOURCE")
    parser.add_argument("--skip", type=int, default=0, help="apply so many migrations before the source is created")
    parser.add_argument("--count", type=int, help="stop after so many migrations")
    parser.add_argument("--patience", type=float, default=30, help="seconds until an answer must be right")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--logs", help="a folder for the servers' logs")
    options = parser.parse_args()
    postgres.PROGRAMS = options.postgres_programs
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    scripts = (read_scripts(options.folder) if options.folder else package_migrations.scripts(options.database == "postgresql"))[:options.count]
    if len(scripts) <= options.skip:
        parser.error("there are no migrations to check")
    with contextlib.ExitStack() as stack:
        trial = Trial(stack, options)
        trial.run(scripts)
    print(f"{'FAIL' if trial.faults else 'PASS'}: {len(scripts) - options.skip} migrations, {trial.made} views and {trial.writer.done} writes; {len(trial.faults)} faults")
    return int(bool(trial.faults))


if __name__ == "__main__":
    sys.exit(main())
