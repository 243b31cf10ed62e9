"""The CPU time of filling and following views of captured tables, beside PostgreSQL's for loading the tables and computing the same results.

Our time is that of the SQL server and the broker, from the declaration of the tables until the views have PostgreSQL's answers. The events are in their topics by then.
The rows are Debian's package index, repeated. Needs Debian's postgresql and kcat. Build first: build_support/build.sh release highwater highwater-services"""

import argparse
import contextlib
import itertools
import random
import signal
import time
from collections.abc import Callable, Mapping, Sequence

from bench.sql.reads import fill
from tests.harness.cpu_time import cpu_seconds
from tests.harness.paths import BINARY
from tests.harness.waiting import until
from tests.sql.cuts.databases import Database
from tests.sql.cuts.deployment import LIMIT_SECONDS, Deployment, Layout
from tests.sql.cuts.readers import Refusal, postgres_session, running

JOIN = {"joined": "SELECT p.id, p.name, p.version, p.bytes, m.name AS maintainer FROM packages p JOIN maintainers m ON p.maintainer = m.id"}
SUMS = "SELECT section, COUNT(*) AS n, SUM(bytes + {}) AS bytes FROM {} GROUP BY section"
COPIES = {"small": 10_000, "busy": 1000}  # of the first packages
SETTLING_SECONDS = 3
CHECKPOINT_SECONDS = 12  # by then, each view has written its state to its disk
COMPACTION_SECONDS = 60  # the lag of the topic of rows, and two passes of the cleaner


def sums(table: str, numbers: range) -> dict[str, str]:
    return {f"{table}_{number}": SUMS.format(number, table) for number in numbers}


class Lab:
    def __init__(self, stack: contextlib.ExitStack, layout: Layout, rows: int) -> None:
        self.database, self.rows = Database(stack), rows
        fill(self.database, rows)
        for table, count in COPIES.items():
            self.database.run(f"CREATE TABLE {table} (LIKE packages INCLUDING ALL); INSERT INTO {table} SELECT * FROM packages WHERE id <= {count}")
        self.deployment = Deployment(stack, layout)
        self.ask = postgres_session(stack, self.deployment.ports[0])
        tables = ["packages", "maintainers", *COPIES]
        self.deployment.capture(self.database, tables)
        counts = {f"{table}_count": f"SELECT COUNT(*) AS bytes FROM {table}" for table in tables}
        self.fill_views(counts)
        self.drop(tables)

    def drop(self, tables: Sequence[str]) -> None:
        self.deployment.execute("".join(f"DROP TABLE {table} CASCADE;" for table in tables))
        time.sleep(SETTLING_SECONDS)

    def fill_with_tables(self, tables: Sequence[str], views: Mapping[str, str]) -> None:
        self.deployment.execute("".join(f"CREATE TABLE {table} WITH (kafka_topic='db.public.{table}', format='AVRO', envelope='DEBEZIUM');" for table in tables))
        self.fill_views(views)

    def await_views(self, views: Mapping[str, str]) -> None:
        """A view has no answer before it has filled, so one row shows that."""
        def has_answer(view: str, expected: object) -> bool:
            with contextlib.suppress(Refusal):
                return self.ask(f"SELECT bytes FROM {view} {clause}") == (expected, False)
            return False

        for view, select in views.items():
            clause = f"WHERE id = {self.rows}" if view in JOIN else "ORDER BY bytes"
            expected = self.database.run(f"SELECT bytes FROM ({select}) v {clause}")
            until(LIMIT_SECONDS * (1 + self.rows // 100_000), view, lambda view=view, expected=expected: has_answer(view, expected))

    def fill_views(self, views: Mapping[str, str]) -> None:
        self.deployment.create_views(views)
        self.await_views(views)

    def own_seconds(self, work: Callable[[], object]) -> float:
        pids = [process.process.pid for name, process in self.deployment.processes().items() if name.startswith(("server", "node"))]
        before = sum(map(cpu_seconds, pids))
        work()
        return sum(map(cpu_seconds, pids)) - before

    def peer_seconds(self, tables: Sequence[str], views: Mapping[str, str]) -> float:
        run = self.database.run
        folder, pid = run("SELECT current_setting('data_directory'), pg_backend_pid()")[0]
        for table in tables:
            run(f"COPY {table} TO '{folder}/{table}.copy'")
        run("CREATE SCHEMA peer; SET search_path = peer; SET max_parallel_workers_per_gather = 0; SET max_parallel_maintenance_workers = 0")
        before = cpu_seconds(int(pid or 0))
        for table in tables:
            run(f"CREATE TABLE {table} (LIKE public.{table} INCLUDING ALL); COPY {table} FROM '{folder}/{table}.copy'")
        for view, select in views.items():
            run(f"CREATE TABLE {view} AS {select}; CREATE UNIQUE INDEX ON {view} ({'id' if view in JOIN else 'section'})")
        seconds = cpu_seconds(int(pid or 0)) - before
        run("RESET search_path; DROP SCHEMA peer CASCADE")
        return seconds

    def compare(self, name: str, tables: Sequence[str], views: Mapping[str, str]) -> None:
        peer = self.peer_seconds(tables, views)
        own = self.own_seconds(lambda: self.fill_with_tables(tables, views))
        print(f"| {name}, with the tables | {own:.2f} s | {peer:.2f} s | {own / peer:.1f} |", flush=True)

    def join(self) -> None:
        self.compare(f"a join view of {self.rows:,} rows", ["packages", "maintainers"], JOIN)
        self.deployment.execute("DROP MATERIALIZED VIEW joined DELETE TOPIC;")
        time.sleep(SETTLING_SECONDS)
        print(f"| the same view of tables that are stored | {self.own_seconds(lambda: self.fill_views(JOIN)):.2f} s | | |", flush=True)
        self.drop(["packages", "maintainers"])

    def small_views(self, first: int, total: int, rate: float, seconds: int) -> None:
        self.compare(f"{first} views with sums", ["small"], sums("small", range(first)))
        self.fill_views(sums("small", range(first, total)))
        count = itertools.count()

        def update() -> None:
            self.database.run(f"UPDATE small SET bytes = bytes + 1 WHERE id = {random.randint(1, min(self.rows, COPIES['small']))}")
            next(count)

        checkpoints = self.own_seconds(lambda: time.sleep(CHECKPOINT_SECONDS))
        print(f"| the first checkpoints of {total} views | {checkpoints:.2f} s | | |")
        idle = self.own_seconds(lambda: time.sleep(seconds))
        with running([update], 1 / rate):
            time.sleep(SETTLING_SECONDS)
            before = next(count)
            busy = self.own_seconds(lambda: time.sleep(seconds))
            updates = next(count) - before - 1
        self.await_views(sums("small", range(total)))
        print(f"| {total} views, idle | {100 * idle / seconds:.1f} % of a core | | |")
        print(f"| {total} views, {updates / seconds:.0f} updates a second | {100 * busy / seconds:.1f} % of a core | | |", flush=True)
        self.drop(["small"])

    def history(self, updates: int, pause: int) -> None:
        def fill_time(number: int) -> float:
            return self.own_seconds(lambda: self.fill_views(sums("busy", range(number, number + 1))))

        first = self.own_seconds(lambda: self.fill_with_tables(["busy"], sums("busy", range(1))))
        second = fill_time(1)
        print(f"| a view of {COPIES['busy']:,} rows, with the table; of the stored table | {first:.2f} s; {second:.2f} s | | |", flush=True)
        for _ in range(updates):
            self.database.run("UPDATE busy SET bytes = bytes + 1")
        self.await_views(sums("busy", range(2)))
        print(f"| a new view after {updates:,} updates of each row | {(later := fill_time(2)):.2f} s | | {later / second:.1f} |", flush=True)
        time.sleep(pause)
        print(f"| the same {pause} s later | {(later := fill_time(3)):.2f} s | | {later / second:.1f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--parts", nargs="+", choices=("join", "small", "history"), default=("join", "small", "history"))
    parser.add_argument("--rows", type=int, default=100_000, help="of the join")
    parser.add_argument("--views", type=int, nargs=2, default=(20, 50), help="that fill together, and that follow the updates")
    parser.add_argument("--rate", type=float, default=20, help="updates a second")
    parser.add_argument("--seconds", type=int, default=10, help="of those updates")
    parser.add_argument("--updates", type=int, default=1000, help="of each row, before a new view fills")
    parser.add_argument("--pause", type=int, default=COMPACTION_SECONDS, help="seconds before the last view fills")
    parser.add_argument("--partitions", type=int, default=1)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    with contextlib.ExitStack() as stack:
        lab = Lab(stack, Layout(options.binary, servers=1, partitions=options.partitions), options.rows)
        print("| CPU time | Highwater | PostgreSQL | ratio |\n|---|---|---|---|", flush=True)
        if "join" in options.parts:
            lab.join()
        if "small" in options.parts:
            lab.small_views(options.views[0], options.views[1], options.rate, options.seconds)
        if "history" in options.parts:
            lab.history(options.updates, options.pause)


if __name__ == "__main__":
    main()
