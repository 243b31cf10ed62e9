"""Five views over the captured Debian package index are read ten times a second, while the connector meets each kind of trouble.

No answer may differ from PostgreSQL's for more than 15 s without a warning, and none may be a partial count. Within 15 s of being
right again, none may warn. A quiet database must cause no warning."""

import argparse
import contextlib
import os
import signal
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from typing import Any

from tests.harness import corpus
from tests.harness.connect.connect_api import cluster_settings, create, path_of
from tests.harness.databases.postgres import Postgres, literal
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.sql.oracle.deployment import BROKER
from tests.sql.support.converters import avro_converters
from tests.sql.support.postgres_client import Client

LIMIT_SECONDS = 15
INTERVAL_SECONDS = 0.1
VIEWS = {
    "size": "SELECT COUNT(*) AS n FROM packages",
    "by_section": "SELECT section, COUNT(*) AS n, SUM(bytes) AS bytes FROM packages GROUP BY section",
    "libraries": "SELECT 1000000 * COUNT(*) FILTER (WHERE section = 'libs') / COUNT(*) AS share FROM packages",
    "by_shelf": "SELECT s.shelf, SUM(p.bytes) AS bytes FROM packages p JOIN sections s ON p.section = s.section GROUP BY s.shelf",
    "largest": "SELECT MAX(n) AS most, SUM(n) AS n FROM by_section"}
COLUMNS = {"size": "n", "by_section": "section, n, bytes", "libraries": "share", "by_shelf": "shelf, bytes", "largest": "most, n"}

Rows = list[tuple[str | None, ...]]


@dataclass(frozen=True)
class Reading:
    time: float
    is_right: bool
    is_partial: bool  # a count that the database never had
    warning: str


def longest_run(readings: list[Reading], condition: Callable[[Reading], bool]) -> float:
    longest, since = 0.0, None
    for reading in readings:
        if since is not None:
            longest = max(longest, reading.time - since)
        since = (reading.time if since is None else since) if condition(reading) else None
    return longest


@dataclass
class Truth:
    answers: dict[str, Rows] = field(default_factory=dict)
    counts: set[str | None] = field(default_factory=set)


class Trial(contextlib.ExitStack):
    def __init__(self, platform: Platform, database: Postgres, packages: list[dict[str, str]]) -> None:
        super().__init__()
        self.database, self.port, self.truth, self.added = database, free_port(), Truth(), 0
        self.readings: dict[str, list[Reading]] = {view: [] for view in VIEWS}
        self.is_over = threading.Event()
        rows = {each["package"]: f"({literal(each['package'])}, {literal(each.get('section', 'none'))}, {int(each.get('size', 0))})" for each in packages}
        database.run(f"""CREATE TABLE packages (name text PRIMARY KEY, section text, bytes bigint, note text, rank int);
            INSERT INTO packages VALUES {','.join(rows.values())};
            CREATE TABLE sections (section text PRIMARY KEY, shelf int);
            INSERT INTO sections SELECT DISTINCT section, length(section) FROM packages;""")
        self.change("")
        registry = platform.start("registry").url
        self.config = database.source("debian", "public.packages,public.sections") | avro_converters(registry) | {"highwater.copy": "true"}
        self.worker = platform.start("connect", cluster_settings("debian"))
        create(self.worker, "debian", self.config)
        self.server = platform.start("sql-server", {"ksql.streams.state.dir": f"{platform.folder}/state", "ksql.schema.registry.url": registry,
                                                    "highwater.sql.postgres.listener": f"127.0.0.1:{self.port}"})

    def enterContext(self, manager: Any) -> Any:  # noqa: N802
        """Client expects a test."""
        return self.enter_context(manager)

    def connect(self) -> Client:
        test: Any = self
        return Client(test, self.port)

    def create_views(self) -> None:
        client = self.connect()
        for name in "packages", "sections":
            statement = f"CREATE TABLE {name} WITH (kafka_topic='debian.public.{name}', format='AVRO', envelope='DEBEZIUM')\0"
            until(10 * PATIENCE, f"the topic of {name}", lambda text=statement: client.exchange(b"Q", text) or not client.error or time.sleep(0.5))
            assert "will not warn" not in str(client.notices), client.notices
        for view, select in VIEWS.items():
            client.query(f"CREATE MATERIALIZED VIEW {view} AS {select}")

    def change(self, statement: str) -> None:
        selects = (f"SELECT '#'; WITH by_section AS ({VIEWS['by_section']}) {select};" for select in VIEWS.values())
        answers = self.database.run(statement + ";" + "".join(selects)).split("#")[1:]
        rows: list[Rows] = [sorted(tuple(line.split("|")) for line in text.split()) for text in answers]
        self.truth.counts.add(rows[0][0][0])
        self.truth.answers = dict(zip(VIEWS, rows, strict=True))

    def add_package(self, note: str = "NULL") -> None:
        """It changes every view."""
        self.added += 1
        self.truth.counts.add(str(int(self.truth.answers["size"][0][0] or 0) + 1))
        self.change(f"INSERT INTO packages VALUES ('added {self.added}', 'libs', 1000, {note})")

    def read(self, view: str) -> None:
        client, due = None, time.monotonic()
        while not self.is_over.wait(max(0.0, due - time.monotonic())):
            due = max(due + INTERVAL_SECONDS, time.monotonic())
            try:
                client = client or self.connect()
                rows = sorted(map(tuple, client.query(f"SELECT {COLUMNS[view]} FROM {view}")), key=str)
            except (OSError, AssertionError) as error:  # an error misleads nobody
                client = None
                self.readings[view].append(Reading(time.monotonic(), False, False, f"error: {error}"))
                continue
            is_partial = view in ("size", "largest") and (not rows or rows[0][-1] not in self.truth.counts)
            is_right = rows == sorted(self.truth.answers[view], key=str)
            self.readings[view].append(Reading(time.monotonic(), is_right, is_partial, " ".join(client.notices)))

    @contextlib.contextmanager
    def reading(self) -> Iterator[None]:
        with ThreadPoolExecutor(len(VIEWS)) as pool:
            readers = [pool.submit(self.read, view) for view in VIEWS]
            try:
                yield
            finally:
                self.is_over.set()
                for reader in readers:
                    reader.result()

    def await_all(self, what: str, condition: Callable[[Reading], bool]) -> None:
        since = time.monotonic()

        def is_met() -> bool:
            time.sleep(INTERVAL_SECONDS)
            return all(each and each[-1].time > since and condition(each[-1]) for each in self.readings.values())

        try:
            until(10 * PATIENCE, what, is_met)
        except AssertionError as error:
            raise AssertionError(f"{error}: {[each[-1:] for each in self.readings.values()]}") from None

    def event(self, name: str, cause: str, begin: Callable[[], object], repair: Callable[[], object] = lambda: None) -> bool:
        """Returns whether the limits have held."""
        began = time.monotonic()
        begin()
        if cause:
            self.await_all(f"the warning '{cause}'", lambda reading: cause in reading.warning)
        repair()
        repaired = time.monotonic()
        self.add_package()
        self.await_all(f"right answers after: {name}", lambda reading: reading.is_right and not reading.warning)
        views = [[it for it in readings if it.time >= began] for readings in self.readings.values()]
        silent = max(longest_run(each, lambda it: not it.is_right and not it.warning) for each in views)
        needless = max(longest_run(each, lambda it: it.time >= repaired and it.is_right and bool(it.warning)) for each in views)
        partial = [it for each in views for it in each if it.is_partial]
        print(f"{name}: {sum(map(len, views))} reads in {time.monotonic() - began:.0f} s; wrong without a warning for {silent:.1f} s, "
              f"right with one for {needless:.1f} s; {len(partial)} partial counts", flush=True)
        return silent <= LIMIT_SECONDS and needless <= LIMIT_SECONDS and not partial

    def with_change(self, action: Callable[[], object]) -> Callable[[], None]:
        def run() -> None:
            action()
            self.add_package()
        return run

    def control(self, action: str) -> Callable[[], object]:
        return lambda: self.worker.put(path_of("debian", action))

    def configure(self, **more: str) -> None:
        self.config |= {key.replace("_", "."): value for key, value in more.items()}
        create(self.worker, "debian", self.config)

    def hang(self) -> bool:
        sender = int(self.database.run("SELECT active_pid FROM pg_replication_slots"))
        try:
            return self.event("the database hangs", "gets no answer", self.with_change(lambda: os.kill(sender, signal.SIGSTOP)),
                              lambda: os.kill(sender, signal.SIGCONT))
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.kill(sender, signal.SIGCONT)

    def run_events(self) -> bool:
        def restart_server() -> None:
            self.server.stop()
            self.add_package()
            self.server.start().wait_ready()

        return all([
            self.event("the first fill", "", lambda: None),
            self.event("paused", "has been paused", self.with_change(self.control("pause")), self.control("resume")),
            self.event("stopped", "has been stopped", self.with_change(self.control("stop")), self.control("resume")),
            self.event("failed", "has failed", lambda: self.add_package("repeat('x', 1100000)"),
                       lambda: self.configure(column_exclude_list="public.packages.note")),
            self.event("deleted", "was deleted", self.with_change(lambda: self.worker.delete(path_of("debian"))), self.configure),
            self.event("the database is down", "cannot reach its database", self.database.stop, self.database.start),
            self.hang(),
            self.event("the worker is killed", "has lost its worker", self.with_change(self.worker.kill), lambda: self.worker.start().wait_ready()),
            self.event("the table is rewritten", "", lambda: self.change("ALTER TABLE packages ALTER rank TYPE bigint, ALTER bytes TYPE bigint USING bytes + 1")),
            self.event("the SQL server restarts", "", restart_server)])

    def stay_quiet(self, seconds: float) -> bool:
        began = time.monotonic()
        time.sleep(seconds)
        readings = [it for each in self.readings.values() for it in each if it.time >= began]
        bad = [it for it in readings if it.warning or not it.is_right]
        print(f"quiet for {seconds:.0f} s: {len(readings)} reads, {len(bad)} wrong or with a warning", *bad[:1], flush=True)
        return bool(readings) and not bad


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--packages", type=int, help="default: all")
    parser.add_argument("--quiet-seconds", type=float, default=600)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    packages = corpus.packages(options.packages)
    with Postgres() as database, Platform(options.binary, BROKER) as platform, Trial(platform, database, packages) as trial:
        trial.create_views()
        with trial.reading():
            results = trial.run_events(), trial.stay_quiet(options.quiet_seconds)
    assert all(results), "a limit was exceeded"
    print(f"PASS: {len(packages)} packages")


if __name__ == "__main__":
    main()
