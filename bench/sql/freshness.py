"""How fresh a view is: the time from a commit in PostgreSQL until a pull query of the third level of views shows it, at a fixed rate of transfers.

Also measures the CPU time of that load without a reader, the same beside idle views, and the rate of lookups. Several binaries take turns.
Needs Debian's postgresql and kcat. Build first: build_support/build.sh release highwater highwater-services"""

import argparse
import bisect
import collections
import contextlib
import random
import re
import signal
import statistics
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from tests.harness.cpu_time import cpu_seconds
from tests.harness.databases.postgres import PROGRAMS
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.sql.cuts.databases import Database
from tests.sql.cuts.deployment import Deployment, Layout
from tests.sql.cuts.readers import postgres_session, running

ACCOUNTS, BRANCHES, WARM_UP_SECONDS, POLL_SECONDS = 10_000, 100, 3, 0.005
VIEWS = {"branches": "SELECT branch, SUM(balance) AS balance, SUM(payments) AS payments FROM accounts GROUP BY branch",
         "regions": "SELECT branch / 10 AS region, SUM(balance) AS balance, SUM(payments) AS payments FROM branches GROUP BY branch / 10",
         "bank": "SELECT SUM(balance) AS balance, SUM(payments) AS payments FROM regions"}

Figures = dict[str, float]


class Lab:
    def __init__(self, stack: contextlib.ExitStack, layout: Layout, rate: float, seconds: int) -> None:
        self.rate, self.seconds = rate, seconds
        self.database, self.deployment = Database(stack), Deployment(stack, layout)
        self.database.run("CREATE TABLE accounts (id int PRIMARY KEY, branch int, balance int, payments int); CREATE TABLE quiet (id int PRIMARY KEY, kind int);"
                          f"INSERT INTO accounts SELECT seq, seq % {BRANCHES}, 0, 0 FROM {self.database.series(ACCOUNTS)};"
                          f"INSERT INTO quiet SELECT seq, seq % 10 FROM {self.database.series(100)}")
        self.deployment.capture(self.database, ["accounts", "quiet"])
        self.deployment.create_views(VIEWS)
        self.read = postgres_session(stack, self.deployment.ports[0])
        self.commits: list[float] = []  # their times
        self.await_commits()

    def transfer(self) -> None:
        payer, payee = random.sample(range(1, ACCOUNTS + 1), 2)
        self.database.run(f"UPDATE accounts SET balance = balance - 5, payments = payments + 1 WHERE id = {payer};"
                          f"UPDATE accounts SET balance = balance + 5 WHERE id = {payee}")
        self.commits.append(time.monotonic())

    def visible_commits(self) -> int:
        return int(self.read("SELECT payments FROM bank")[0][0][0] or 0)

    def await_commits(self) -> None:
        until(PATIENCE, "the last commit", lambda: self.visible_commits() == len(self.commits))

    @contextlib.contextmanager
    def loaded(self) -> Iterator[None]:
        with running([self.transfer], 1 / self.rate):
            time.sleep(WARM_UP_SECONDS)
            yield
        self.await_commits()

    def freshness(self) -> Figures:
        """A commit counts as visible when the first answer with it has arrived."""
        times, counts = [], [0]
        with self.loaded():
            first, begun, last = len(self.commits), time.monotonic(), None
            while last is None or counts[-1] < last:
                counts.append(max(counts[-1], self.visible_commits()))
                times.append(time.monotonic())
                if last is None and times[-1] > begun + self.seconds:
                    last = len(self.commits)
                time.sleep(POLL_SECONDS)
        delays = [1000 * (times[bisect.bisect_right(counts, number) - 1] - self.commits[number]) for number in range(first, last)]
        return {"transactions a second": len(delays) / self.seconds, "commit to view, median ms": statistics.median(delays),
                "commit to view, p99 ms": statistics.quantiles(delays, n=100)[-1]}

    def cpu_times(self) -> Figures:
        times: Figures = collections.defaultdict(float)
        for name, process in self.deployment.processes().items():
            times[name.partition("-")[0]] += cpu_seconds(process.process.pid)
        return times

    def cpu_use(self, when: str) -> Figures:
        before = self.cpu_times()
        time.sleep(self.seconds)
        after = self.cpu_times()
        return {f"{when}: % of a core, {kind}s": 100 * (after[kind] - before[kind]) / self.seconds for kind in ("server", "node", "worker")}

    def lookups(self, when: str) -> Figures:
        script = Path(self.deployment.platform.folder) / "lookup.sql"
        script.write_text(f"\\set branch random(0, {BRANCHES - 1})\nSELECT balance FROM branches WHERE branch = :branch;\n")
        done = subprocess.run([f"{PROGRAMS}/pgbench", "-n", "-c", "4", "-T", str(self.seconds), "-f", script, "-h", "127.0.0.1", "-p", str(self.deployment.ports[0]),
                               "-U", "bench"], capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stderr
        return {f"{when}: lookups a second": float(re.findall(r"tps = ([\d.]+)", done.stdout)[0])}

    def add_idle_views(self, count: int) -> None:
        views = {f"idle{number}": f"SELECT kind, SUM(id + {number}) AS total FROM quiet GROUP BY kind" for number in range(count)}
        self.deployment.create_views(views)
        for view in views:
            until(PATIENCE, view, lambda view=view: len(self.read(f"SELECT * FROM {view}")[0]) == 10)

    def measure(self, idle_views: int) -> Figures:
        figures = self.freshness() | self.lookups("quiet") | self.cpu_use("quiet")
        with self.loaded():
            figures |= self.cpu_use("load") | self.lookups("load")
        if idle_views:
            self.add_idle_views(idle_views)
            with self.loaded():
                figures |= self.cpu_use(f"load and {idle_views} idle views")
            figures |= self.cpu_use(f"quiet and {idle_views} idle views")
        return figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", nargs="+", default=[BINARY])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=10, help="of each measurement")
    parser.add_argument("--rate", type=float, default=200, help="transactions a second")
    parser.add_argument("--idle-views", type=int, default=50)
    parser.add_argument("--nodes", type=int, default=1)
    parser.add_argument("--servers", type=int, default=1)
    parser.add_argument("--partitions", type=int, default=4)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    results: list[list[Figures]] = [[] for _ in options.binary]
    for _ in range(options.rounds):
        for binary, rounds in zip(options.binary, results):
            with contextlib.ExitStack() as stack:
                lab = Lab(stack, Layout(binary, options.nodes, options.servers, options.partitions), options.rate, options.seconds)
                rounds.append(lab.measure(options.idle_views))
    print(f"| median (range) of {options.rounds} | {' | '.join(options.binary)} |\n|{'---|' * (len(results) + 1)}")
    for name in results[0][0]:
        columns = [[figures[name] for figures in rounds] for rounds in results]
        print(f"| {name} | {' | '.join(f'{statistics.median(it):.1f} ({min(it):.1f} to {max(it):.1f})' for it in columns)} |")


if __name__ == "__main__":
    main()
