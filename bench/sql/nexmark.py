"""Nexmark on the SQL server and on Flink, from topics to a topic of one Highwater node. docs/performance.md has the method.

Every result must equal a batch computation. Needs kcat, and for Flink Java 17 and Maven; DuckDB and Flink are downloaded once.
Build first: build_support/build.sh release highwater highwater-services"""

import argparse
import json
import re
import signal
import statistics
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

from bench.broker.windows import spread
from bench.sql.nexmark_flink import Flink
from bench.sql.nexmark_fixture import Lab, start_query
from bench.sql.nexmark_queries import QUERIES
from tests.harness.cpu_time import cpu_seconds
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import until
from tests.harness.wire.kafka_wire import Connection

PARTITIONS = 2
COMMIT_SECONDS = 2  # at least the commit interval of both engines


class Cost(NamedTuple):
    events: int  # in the topics that the query reads
    seconds: float
    broker_seconds: float
    mebibytes: float

    def total(self, has_broker: bool) -> float:
        return self.seconds + self.broker_seconds * has_broker


class Meter:
    """Counts the CPU time of an engine and of the broker from its creation on."""

    def __init__(self, lab: Lab, name: str, pid: int, clock: Callable[[], float]) -> None:
        self.events, self.pid = sum(lab.counts[topic] for topic in QUERIES[name].topics), pid
        self.clocks = clock, lambda: cpu_seconds(lab.platform.broker.process.pid)
        self.starts = [read() for read in self.clocks]

    def read(self) -> Cost:
        seconds, broker_seconds = (read() - start for read, start in zip(self.clocks, self.starts))
        peak = int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.pid}/status").read_text())[0])
        return Cost(self.events, seconds, broker_seconds, peak / 1024)

    def await_answer(self, difference: Callable[[], str], timeout: int) -> Cost:
        """For a query that never ends: the cost when the engine has become idle and its result is right."""
        deadline, cost = time.monotonic() + timeout, self.read()
        while True:
            time.sleep(COMMIT_SECONDS + 0.5)
            before, cost = cost, self.read()
            fault = difference() if cost.seconds - before.seconds < 0.1 else "the engine is still busy"
            if not fault:
                return cost
            assert time.monotonic() < deadline, fault


def measure_highwater(lab: Lab, name: str, number: int, timeout: int) -> Cost:
    output = f"out-highwater-{name}-{number}"
    server = lab.platform.start("sql-server", {"ksql.service.id": output, "ksql.streams.state.dir": lab.folder / "state"})
    lab.declare_sources(server)
    meter = Meter(lab, name, server.process.pid, lambda: cpu_seconds(server.process.pid))
    keys = start_query(server, name, output)
    try:
        return meter.await_answer(lambda: lab.difference(name, output, keys), timeout)
    finally:
        server.kill()


def measure_flink(flink: Flink, warm_up: Lab, lab: Lab, name: str, number: int, timeout: int) -> Cost:
    output, is_bounded = f"out-flink-{name}-{number}", not QUERIES[name].ends_by_clock
    for topic in (output, f"{output}-warm"):
        lab.create_topic(topic)

    def await_end() -> None:
        deadline = time.monotonic() + timeout
        while flink.state_of(job) != "FINISHED":
            assert time.monotonic() < deadline, f"{name} did not end"
            time.sleep(0.5)

    job = flink.submit(warm_up, name, f"{output}-warm", is_bounded=True)
    await_end()
    job = flink.submit(lab, name, output, is_bounded)
    until(timeout, f"the start of {name}", lambda: flink.has_started(job))
    meter = Meter(lab, name, flink.worker.process.pid, flink.cpu_seconds)
    if is_bounded:
        await_end()
        cost, fault = meter.read(), lab.difference(name, output, [])
        assert not fault, fault
    else:
        cost = meter.await_answer(lambda: lab.difference(name, output, []), timeout)
        flink.cancel(job)
    return cost


def delete_outputs(platform: Platform) -> None:
    with Connection(platform.node.port) as connection:
        for topic in re.findall(r"\S*out-\S*", platform.tool("topics", "--list")):
            connection.delete_topic(topic)


def report(costs: dict[str, dict[str, list[Cost]]]) -> None:
    pairs = {name: (runs, costs["flink"][name]) for name, runs in costs["highwater"].items() if name in costs["flink"]}
    if not pairs:
        return
    print("| query | Highwater, 1,000 events per CPU second | Flink | Highwater with the broker | Flink with the broker | Highwater's MiB |\n|---|---|---|---|---|---|")
    for name, (ours, theirs) in pairs.items():
        assert len({cost.events for cost in ours + theirs}) == 1, f"the runs of {name} had different inputs"
        rates = [spread([cost.events / cost.total(has_broker) / 1000 for cost in runs]) for has_broker in (False, True) for runs in (ours, theirs)]
        print(f"| {name} | {' | '.join(rates)} | {spread([cost.mebibytes for cost in ours])} |")

    def mean_ratio(has_broker: bool) -> float:
        medians = ([statistics.median(cost.total(has_broker) for cost in runs) for runs in pair] for pair in pairs.values())
        return statistics.geometric_mean(theirs / ours for ours, theirs in medians)

    own_peak, their_peak = (max(cost.mebibytes for runs in side for cost in runs) for side in zip(*pairs.values()))
    print(f"geometric mean of {len(pairs)} queries: {mean_ratio(False):.2f} times Flink's rate, {mean_ratio(True):.2f} with the broker's CPU time; "
          f"peak memory {own_peak:.0f} MiB, {own_peak / their_peak:.2f} of Flink's {their_peak:.0f}")


def read_costs(path: Path | None) -> dict[str, dict[str, list[Cost]]]:
    """Files of earlier releases have one run instead of a list."""
    stored = json.loads(path.read_text()) if path and path.exists() else {"highwater": {}, "flink": {}}
    return {engine: {name: [Cost(*run) for run in (runs if isinstance(runs[0], list) else [runs])] for name, runs in queries.items()}
            for engine, queries in stored.items()}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--engines", nargs="+", choices=["highwater", "flink"], default=["highwater", "flink"])
    parser.add_argument("--queries", nargs="+", choices=QUERIES, default=list(QUERIES), metavar="QUERY")
    parser.add_argument("--events", type=int, default=500_000)
    parser.add_argument("--rounds", type=int, default=3, help="the runs of each engine on each query")
    parser.add_argument("--flink-state", choices=["rocksdb", "hashmap"], default="rocksdb")
    parser.add_argument("--costs", type=Path, help="a file that collects the costs of several runs, such as one per engine, for the table")
    parser.add_argument("--timeout", type=int, default=900, help="seconds per query")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    costs, failed = read_costs(options.costs), list[str]()

    def run(engine: str, name: str, number: int) -> None:
        if number == 0:
            costs[engine].pop(name, None)
        try:
            cost = (measure_flink(flink, warm_up, lab, name, number, options.timeout) if engine == "flink"
                    else measure_highwater(lab, name, number, options.timeout))
        except AssertionError as error:
            print(f"{name:4}{engine:10}FAILED: {error}", flush=True)
            failed.append(name)
            return
        costs[engine].setdefault(name, []).append(cost)
        print(f"{name:4}{engine:10}{cost.events / cost.seconds:12,.0f} events/CPU s {cost.seconds:6.2f} s, broker {cost.broker_seconds:5.2f} s, "
              f"{cost.mebibytes:5.0f} MiB, results equal", flush=True)
        if options.costs:
            options.costs.write_text(json.dumps(costs))
        delete_outputs(platform)

    with Platform(options.binary) as platform, ExitStack() as stack:
        lab = Lab(platform, options.events, PARTITIONS)
        if "flink" in options.engines:
            warm_up = Lab(platform, options.events // 10, PARTITIONS, seed=2, prefix="warm-")
            flink = stack.enter_context(Flink(lab, options.flink_state))
            flink.start()
        for name in options.queries:
            for number in range(options.rounds):
                for engine in reversed(options.engines) if number % 2 else options.engines:
                    run(engine, name, number)
    report(costs)
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
