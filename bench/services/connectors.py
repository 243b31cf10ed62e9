"""Connectors, with the CPU time of the worker, the registry, the brokers and PostgreSQL. Each runs on the rows of bench.sql.reads, with Avro."""

import contextlib
import functools
import itertools
import os
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from bench.services.lab import Lab, expect
from bench.services.table import Case
from bench.sql.reads import fill
from tests.harness import downloads
from tests.harness.connect import connector_fixture, mirrors
from tests.harness.cpu_time import cpu_seconds
from tests.harness.databases import postgres
from tests.harness.services import Platform
from tests.sql.cuts.databases import Database
from tests.sql.support.converters import avro_converters

UPSERT_ROWS = 500
COLUMNS = ("name", "version", "section", "maintainer", "bytes", "summary")


def family_seconds(pid: int) -> float:
    """Of a process and its children, also those that have ended."""
    while True:
        with contextlib.suppress(OSError):  # a child has ended meanwhile
            children = Path(f"/proc/{pid}/task/{pid}/children").read_text().split()
            ticks = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[13:15]
            return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK") + sum(map(cpu_seconds, (pid, *map(int, children))))


class Connectors:
    def __init__(self, stack: contextlib.ExitStack, binary: str, rows: int) -> None:
        self.lab = lab = Lab(stack, binary)
        self.rows, self.database, self.numbers = rows, Database(stack), itertools.count()
        fill(self.database, rows)
        self.run, self.server = self.database.run, self.database.server
        self.connect = connector_fixture.Lab(lab.bootstrap, lab.worker)
        self.avro = avro_converters(lab.registry.url)
        # This session prepares and checks the work, so its time does not count.
        self.session = int(self.run("SELECT pg_backend_pid()")[0][0] or 0)
        lab.other_clocks.append(lambda: family_seconds(self.server.server.process.pid) - cpu_seconds(self.session))

    def new_name(self) -> str:
        return f"run{next(self.numbers)}"

    def has_records(self, topic: str, count: int) -> bool:
        return topic in self.lab.site.topics() and self.lab.site.range(topic)[1] >= count

    def running(self, name: str, config: Mapping[str, object], is_done: Callable[[], object]) -> float:
        """From the connector's creation until it has done its work."""
        seconds = self.lab.seconds(lambda: (self.connect.create(name, config), self.connect.wait(name, is_done)))
        self.connect.remove(name)
        return seconds

    def capture(self, name: str) -> float:
        seconds = self.running(name, self.server.source(name, "public.packages") | self.avro, lambda: self.has_records(f"{name}.public.packages", self.rows))
        self.drop_slot(name)
        return seconds

    def drop_slot(self, name: str) -> None:
        self.connect.wait("an idle slot", lambda: self.run(f"SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '{name}' AND NOT active"))

    @functools.cached_property
    def topic(self) -> str:
        self.capture("events")
        return "events.public.packages"

    def in_session(self, statements: str) -> float:
        before = cpu_seconds(self.session)
        self.run(statements)
        return cpu_seconds(self.session) - before

    def copy_out(self) -> float:
        path = Path(self.server.folder, "packages.copy")
        seconds = self.in_session(f"COPY packages TO '{path}'")
        expect(path.read_bytes(), "\n", self.rows)
        return seconds

    def stream(self) -> float:
        name = self.new_name()
        topic = f"{name}.public.{name}"
        self.run(f"CREATE TABLE {name} (LIKE packages INCLUDING ALL); INSERT INTO {name} (id) VALUES (0)")
        self.connect.create(name, self.server.source(name, f"public.{name}") | self.avro)
        self.connect.wait("the snapshot", lambda: self.has_records(topic, 1))
        seconds = self.lab.seconds(lambda: (self.run(f"INSERT INTO {name} SELECT * FROM packages"), self.connect.wait(name, lambda: self.has_records(topic, 1 + self.rows))))
        self.connect.remove(name)
        self.drop_slot(name)
        return seconds

    def receive_logical(self) -> float:
        name = self.new_name()
        self.run(f"CREATE TABLE {name} (LIKE packages INCLUDING ALL)")
        self.run(f"SELECT pg_create_logical_replication_slot('{name}', 'test_decoding')")
        self.run(f"INSERT INTO {name} SELECT * FROM packages")
        command = ["env", f"PGPASSWORD={postgres.PASSWORD}", f"{postgres.PROGRAMS}/pg_recvlogical", "-h", "127.0.0.1", "-p", self.server.port, "-U", postgres.USER,
                   "-d", "postgres", "--slot", name, "--start", "--endpos", self.run("SELECT pg_current_wal_lsn()")[0][0], "-f", "-"]
        seconds = self.lab.printing(lambda: command, "INSERT:", self.rows)()
        self.drop_slot(name)
        return seconds

    def holds_all_rows(self, table: str) -> bool:
        return (self.run(f"SELECT to_regclass('{table}')") != [(None,)] and bool(self.run(f"SELECT 1 FROM {table} WHERE id = {self.rows}"))
                and self.run(f"SELECT COUNT(*) FROM {table}") == [(str(self.rows),)])

    def jdbc_sink(self) -> float:
        name = self.new_name()
        return self.running(name, self.server.change_event_sink(name) | self.avro | {"topics": self.topic}, lambda: self.holds_all_rows(name))

    def upsert(self) -> float:
        name = self.new_name()
        self.run(f"CREATE TABLE {name} (LIKE packages INCLUDING ALL)")
        rows = [f"({','.join(postgres.literal(value or '') for value in row)})" for row in self.run("SELECT * FROM packages")]
        update = ", ".join(f"{column} = excluded.{column}" for column in COLUMNS)
        seconds = sum(self.in_session(f"INSERT INTO {name} VALUES {','.join(rows[first:first + UPSERT_ROWS])} ON CONFLICT (id) DO UPDATE SET {update}")
                      for first in range(0, self.rows, UPSERT_ROWS))
        assert self.holds_all_rows(name)
        return seconds

    @functools.cached_property
    def duckdb(self) -> Any:
        downloads.make_importable("duckdb")
        import duckdb

        return self.lab.stack.enter_context(duckdb.connect(config={"threads": 1, "temp_directory": str(self.lab.folder / "spill")}))

    def archive(self, kind: str) -> tuple[float, list[str]]:
        """Also returns the files. A worker that is short of memory writes several."""
        name = self.new_name()
        bucket = self.lab.folder / name
        bucket.mkdir()

        def files() -> list[str]:
            return [str(path) for path in bucket.glob(f"topics/{self.topic}/*/*.{kind}")]

        def count() -> int:
            if kind == "json":
                return sum(Path(path).read_bytes().count(b"\n") for path in files())
            return int(self.duckdb.execute("SELECT COUNT(*) FROM read_parquet(?)", [files()]).fetchone()[0]) if files() else 0

        config = {"connector.class": "io.confluent.connect.s3.S3SinkConnector", "topics": self.topic, "store.url": f"file://{self.lab.folder}", "s3.bucket.name": name,
                  "flush.size": self.rows, "format.class": f"io.confluent.connect.s3.format.{kind}.{kind.capitalize()}Format"}
        return self.running(name, config | self.avro, lambda: count() == self.rows), files()

    def write_with_duckdb(self, kind: str) -> float:
        """The same events, from memory."""
        if not self.duckdb.execute("SHOW TABLES").fetchall():
            self.duckdb.execute("CREATE TABLE events AS FROM read_parquet(?)", [self.archive("parquet")[1]])
        before = time.process_time()
        written = self.duckdb.execute(f"COPY events TO '{self.lab.folder}/events.{kind}' (FORMAT {kind})").fetchone()
        assert written == (self.rows,)
        return time.process_time() - before

    @functools.cached_property
    def source(self) -> mirrors.Site:
        platform = self.lab.stack.enter_context(Platform(self.lab.binary))
        self.lab.other_clocks.append(lambda: cpu_seconds(platform.broker.process.pid))
        return mirrors.Site(platform.node.port)

    def source_topic(self) -> str:
        name = self.new_name()
        self.source.create(name)
        self.copy_out()
        self.lab.run(["kcat", "-P", "-b", self.source.bootstrap, "-t", name, "-l", Path(self.server.folder, "packages.copy")])
        return name

    def mirror(self) -> float:
        name = self.source_topic()
        config = {"connector.class": mirrors.CONNECTOR, "source.cluster.bootstrap.servers": self.source.bootstrap, "topics": name}
        return self.running(name, config, lambda: self.has_records(name, self.rows))

    def copy_with_kcat(self) -> float:
        name = self.source_topic()
        self.lab.site.create(name)
        pipe = f"kcat -Ceq -X fetch.wait.max.ms=10 -b {self.source.bootstrap} -t {name} | kcat -P -b {self.lab.bootstrap} -t {name}"
        seconds = self.lab.seconds(lambda: self.lab.run(["sh", "-c", pipe]))
        assert self.has_records(name, self.rows)
        return seconds


def cases(stack: contextlib.ExitStack, binary: str, rows: int) -> list[Case]:
    lab, size = Connectors(stack, binary, rows), f"{rows:,} rows"

    def archive(kind: str) -> Case:
        return Case(f"S3 sink to a directory, {kind}", size, lambda: lab.archive(kind)[0], "DuckDB", lambda: lab.write_with_duckdb(kind))

    return [Case("PostgreSQL source, snapshot", size, lambda: lab.capture(lab.new_name()), "`COPY TO`", lab.copy_out),
            Case("PostgreSQL source, changes", size, lab.stream, "`pg_recvlogical`", lab.receive_logical),
            Case("JDBC sink", size, lab.jdbc_sink, f"upserts of {UPSERT_ROWS} rows", lab.upsert),
            archive("json"), archive("parquet"), Case("mirror", size, lab.mirror, "two kcats", lab.copy_with_kcat)]
