"""The CPU time of reading views, beside PostgreSQL's for the same statements on the tables that they copy.

The rows are Debian's package index, repeated. pgbench sends prepared statements on one connection, and PostgreSQL uses one process for each.
Needs Debian's postgresql and kcat. Build first: build_support/build.sh release highwater highwater-services"""

import argparse
import collections
import contextlib
import itertools
import os
import re
import signal
import statistics
import subprocess
from collections.abc import Callable
from pathlib import Path

from tests.harness import corpus
from tests.harness.cpu_time import cpu_seconds
from tests.harness.databases import postgres
from tests.harness.paths import BINARY
from tests.harness.waiting import until
from tests.sql.cuts.databases import Database
from tests.sql.cuts.deployment import LIMIT_SECONDS, Deployment, Layout
from tests.sql.cuts.readers import Refusal, postgres_session

TABLES = """CREATE TABLE packages (id int PRIMARY KEY, name text, version text, section text, maintainer int, bytes int, summary text);
            CREATE TABLE maintainers (id int PRIMARY KEY, name text, domain text)"""
VIEWS = {"all_packages": "SELECT * FROM packages", "all_maintainers": "SELECT * FROM maintainers"}
# :id is a random key.
READS = {
    "lookup": "SELECT * FROM all_packages WHERE id = :id",
    "page": "SELECT * FROM all_packages WHERE id > :id ORDER BY id LIMIT 20",
    "descending page": "SELECT * FROM all_packages WHERE id < :id ORDER BY id DESC LIMIT 20",
    "min and max": "SELECT MIN(id), MAX(id) FROM all_packages",
    "filter": "SELECT id, name FROM all_packages WHERE bytes = :id ORDER BY id",
    "grouping": "SELECT section, COUNT(*), SUM(bytes) FROM all_packages GROUP BY section ORDER BY section",
    "join": "SELECT m.domain, COUNT(*), SUM(p.bytes) FROM all_packages p JOIN all_maintainers m ON p.maintainer = m.id "
            "GROUP BY m.domain ORDER BY m.domain",
    "top ten": "SELECT id, name, bytes FROM all_packages ORDER BY bytes DESC, id LIMIT 10"}


def fill(database: Database, rows: int) -> None:
    packages = corpus.packages()
    maintainers = {name: number for number, name in enumerate(sorted({it["maintainer"] for it in packages}))}
    database.run(TABLES)
    values = {"maintainers": ((number, name, name.rpartition("@")[2].rstrip(">")) for name, number in maintainers.items()),
              "packages": ((number, it["package"], it["version"], it.get("section", ""), maintainers[it["maintainer"]], it.get("size", 0), it["description"])
                           for number, it in zip(range(1, rows + 1), itertools.cycle(packages)))}
    for table, remaining in values.items():
        while batch := list(itertools.islice(remaining, 5000)):
            database.run(f"INSERT INTO {table} VALUES " + ",".join(f"({','.join(postgres.literal(str(it)) for it in row)})" for row in batch))
    for name, select in VIEWS.items():
        database.run(f"CREATE VIEW {name} AS {select}")
    database.run("VACUUM ANALYZE")
    database.run(f"ALTER ROLE {postgres.USER} SET max_parallel_workers_per_gather = 0")


class Lab:
    def __init__(self, stack: contextlib.ExitStack, layout: Layout, rows: int) -> None:
        self.rows, self.database = rows, Database(stack)
        self.postmaster = self.database.server.server.process.pid
        fill(self.database, rows)
        self.deployment = Deployment(stack, layout)
        self.deployment.capture(self.database, ["packages", "maintainers"])
        self.deployment.create_views(VIEWS)
        self.ask = postgres_session(stack, self.deployment.ports[0])
        for read in READS.values():
            text = read.replace(":id", str(rows // 2))
            expected = self.database.run(text)
            until(LIMIT_SECONDS * (1 + rows // 100_000), f"PostgreSQL's answer to {text}", lambda text=text, expected=expected: self.answers(text, expected))

    def answers(self, text: str, expected: object) -> bool:
        with contextlib.suppress(Refusal):
            return self.ask(text) == (expected, False)
        return False

    def pgbench(self, port: int, read: str, seconds: int) -> int:
        """Returns the number of reads."""
        script = Path(self.deployment.platform.folder) / "read.sql"
        script.write_text(f"\\set id random(1, {self.rows})\n{read};\n")
        known = self.backends()
        done = subprocess.run([f"{postgres.PROGRAMS}/pgbench", "-n", "-M", "prepared", "-T", str(seconds), "-f", script, "-h", "127.0.0.1", "-p", str(port),
                               "-U", postgres.USER, "postgres"], capture_output=True, text=True, check=False, env=postgres.CLIENT)
        assert done.returncode == 0, done.stderr
        until(LIMIT_SECONDS, "the end of the backend", lambda: self.backends() <= known)
        return int(re.findall(r"actually processed: (\d+)", done.stdout)[0])

    def backends(self) -> set[str]:
        return set(Path(f"/proc/{self.postmaster}/task/{self.postmaster}/children").read_text().split())

    def own_seconds(self) -> float:
        return sum(cpu_seconds(server.process.pid) for server in self.deployment.servers)

    def peer_seconds(self) -> float:
        """Those of the backends that have ended."""
        ticks = Path(f"/proc/{self.postmaster}/stat").read_text().rpartition(")")[2].split()[13:15]
        return sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")

    def measure(self, read: str, seconds: int) -> tuple[float, float]:
        """The milliseconds of one read: ours, and PostgreSQL's."""
        def cost(port: int, clock: Callable[[], float]) -> float:
            before = clock()
            count = self.pgbench(port, read, seconds)
            return 1000 * (clock() - before) / count

        return cost(self.deployment.ports[0], self.own_seconds), cost(self.database.server.port, self.peer_seconds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--rows", type=int, default=100_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=2, help="of each measurement")
    parser.add_argument("--reads", nargs="+", choices=READS, default=list(READS))
    parser.add_argument("--servers", type=int, default=1)
    parser.add_argument("--partitions", type=int, default=1)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    results = collections.defaultdict(list)
    with contextlib.ExitStack() as stack:
        lab = Lab(stack, Layout(options.binary, servers=options.servers, partitions=options.partitions), options.rows)
        for _, name in itertools.product(range(options.rounds), options.reads):
            results[name].append(lab.measure(READS[name], options.seconds))
    print(f"| CPU ms at {options.rows:,} rows, median (range) of {options.rounds} | Highwater | PostgreSQL | ratio |\n|---|---|---|---|")
    for name, rounds in results.items():
        own, peer = zip(*rounds, strict=True)
        figures = " | ".join(f"{statistics.median(it):.3g} ({min(it):.3g} to {max(it):.3g})" for it in (own, peer))
        print(f"| {name} | {figures} | {statistics.median(own) / statistics.median(peer):.2f} |")


if __name__ == "__main__":
    main()
