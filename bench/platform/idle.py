"""What idle connectors and queries cost: threads, descriptors, resident memory and CPU time of the services.

One node serves a Connect worker with N file sinks and a SQL server with N persistent queries, all with default settings. Each has processed
one record. The window starts after their first commits and after idle threads have ended.

Build first: build_support/build.sh release highwater highwater-services"""

import argparse
import os
import re
import resource
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.harness.connect.connect_api import SINK, STRING, create, lines_in, produce
from tests.harness.cpu_time import cpu_seconds
from tests.harness.paths import BINARY
from tests.harness.services import Platform

LIMIT_SECONDS = 900
TOPIC = "idle"


def wait_for(what: str, condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + LIMIT_SECONDS
    while not condition():
        assert time.monotonic() < deadline, f"not within {LIMIT_SECONDS} s: {what}"
        time.sleep(0.5)


def create_all(label: str, count: int, create_one: Callable[[int], None], are_running: Callable[[], bool]) -> None:
    """Equal times for the quarters show that the cost of one does not depend on the number."""
    times = [time.monotonic()]
    for quarter in range(4):
        for number in range(count * quarter // 4, count * (quarter + 1) // 4):
            create_one(number)
        times.append(time.monotonic())
    wait_for(f"the {label}", are_running)
    quarters = ", ".join(f"{end - start:.1f}" for start, end in zip(times, times[1:]))
    print(f"{count:,} {label}: running after {time.monotonic() - times[0]:.1f} s; the quarters of the requests took {quarters} s", flush=True)


def start_sinks(platform: Any, count: int) -> Any:
    worker = platform.start("connect", {"value.converter": STRING, "key.converter": STRING, "highwater.file.allowed.paths": platform.folder})
    files = [os.path.join(platform.folder, f"sink{number}") for number in range(count)]
    create_all("file sinks", count, lambda number: create(worker, f"sink{number}", {"connector.class": SINK, "file": files[number], "topics": TOPIC}),
               lambda: all(map(lines_in, files)))
    return worker


def start_queries(platform: Any, count: int) -> Any:
    server = platform.start("sql-server", {"ksql.streams.state.dir": os.path.join(platform.folder, "state"),
                                           "ksql.query.persistent.active.limit": count, "ksql.streams.auto.offset.reset": "earliest"})

    def run(statement: str) -> Any:
        response = server.post("/ksql", {"ksql": statement})
        assert response.status == 200, response
        return response.json()[0]

    def have_written() -> bool:
        ends = platform.tool("get-offsets", "--topic", "COPY.*").splitlines()
        return sum(not line.endswith(":0") for line in ends) == count

    run(f"CREATE STREAM source (v INT) WITH (KAFKA_TOPIC='{TOPIC}', VALUE_FORMAT='JSON');")
    create_all("queries", count, lambda number: run(f"CREATE STREAM copy{number} AS SELECT * FROM source WHERE v > 0;"), have_written)
    return server


def usage(pid: int) -> list[float]:
    """Threads, descriptors and resident MiB."""
    status = Path(f"/proc/{pid}/status").read_text()
    threads, kibibytes = (int(re.findall(field + r":\s*(\d+)", status)[0]) for field in ("Threads", "VmRSS"))
    return [threads, len(os.listdir(f"/proc/{pid}/fd")), kibibytes / 1024]


def measure(pids: dict[str, int], seconds: int) -> dict[str, list[float]]:
    """The highest usage in the window, and the percentage of a core."""
    before = {name: cpu_seconds(pid) for name, pid in pids.items()}
    start = time.monotonic()
    samples: dict[str, list[list[float]]] = {name: [] for name in pids}
    for _ in range(seconds):
        time.sleep(1)
        for name, pid in pids.items():
            samples[name].append(usage(pid))
    elapsed = time.monotonic() - start
    return {name: [*map(max, zip(*samples[name])), 100 * (cpu_seconds(pid) - before[name]) / elapsed] for name, pid in pids.items()}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--count", type=int, default=1000, help="N")
    parser.add_argument("--only", choices=["connect", "sql"])
    parser.add_argument("--settle-seconds", type=int, default=100)
    parser.add_argument("--seconds", type=int, default=60, help="of the window")
    arguments = parser.parse_args()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    with Platform(arguments.binary, {"group.initial.rebalance.delay.ms": "0"}) as platform:
        produce(platform.bootstrap, TOPIC, ['{"v":1}'])
        starts = {"connect": start_sinks, "sql": start_queries}
        pids = {name: start(platform, arguments.count).process.pid for name, start in starts.items() if arguments.only in (None, name)}
        time.sleep(arguments.settle_seconds)
        results = measure(pids | {"broker": platform.broker.process.pid}, arguments.seconds)
    rows = {name: results[name] for name in pids}
    rows |= {"services": [sum(column) for column in zip(*rows.values())], "broker": results["broker"]}
    print(f"{'':10}{'threads':>9}{'descriptors':>13}{'RSS MiB':>9}{'% of a core':>13}")
    for name, (threads, descriptors, mebibytes, share) in rows.items():
        print(f"{name:10}{threads:9.0f}{descriptors:13.0f}{mebibytes:9.0f}{share:13.2f}")


if __name__ == "__main__":
    main()
