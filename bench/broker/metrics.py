"""What metrics cost. `overhead` compares throughput and CPU per request with a baseline, in alternating windows. `scrape` times a
scrape of many partitions beside Apache Kafka with jmx_exporter, and measures a producer's latency during scrapes.
`accounting` compares small requests per CPU second with a --baseline that has no client accounting, such as 1.1.0."""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from pathlib import Path

from bench.broker import brokers
from tests.harness.monitoring import get, wait_ready
from tests.harness.servers import free_port
from tests.harness.waiting import until
from tests.harness.wire.kafka_wire import Connection, record_batch

WORKS = [("produce", 100, 64), ("produce", 100, 1), ("produce", 65536, 16), ("fetch", 1 << 20, 2)]


class Monitored(brokers.Highwater):
    def settings(self) -> dict[str, str]:
        self.http = free_port()
        return {**super().settings(), "highwater.http.listeners": f"http://127.0.0.1:{self.http}"}


class Exported(brokers.Apache):
    """With few rules and the rule cache on, which favours the exporter."""

    def __init__(self, agent: str, *rest: str) -> None:
        self.agent, self.http = agent, free_port()
        super().__init__(*rest)

    def prepare(self) -> None:
        super().prepare()
        tags = [(", topic=(.+), partition=(.+)", {"topic": "$4", "partition": "$5"}), (r", (\w+)=(.+)", {"$4": "$5"}), ("", {})]
        rules = [{"pattern": rf"^kafka.(\w+)<type=(\w+), name=(\w+){tag}><>(?:Value|Count):", "name": "kafka_$1_$2_$3", "labels": labels,
                  "cache": True} for tag, labels in tags]
        path = Path(self.folder, "exporter.yml")
        path.write_text(json.dumps({"lowercaseOutputName": True, "rules": rules}))
        assert self.apache is not None
        self.apache.server_flags = [*brokers.JVM_FLAGS, "-Xmx2g", f"-javaagent:{self.agent}=127.0.0.1:{self.http}:{path}"]


@contextmanager
def scraping(port: int, pause: float) -> Iterator[None]:
    """With curl, so that reading a large response does not delay this process."""
    done = threading.Event()

    def loop() -> None:
        while not done.is_set():
            subprocess.run(["nice", "-n", "19", "curl", "-sSf", "--noproxy", "*", "-o", os.devnull, f"http://127.0.0.1:{port}/metrics"], check=True)
            done.wait(pause)

    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(loop)
        try:
            yield
        finally:
            done.set()
        running.result()


def overhead(options: argparse.Namespace, folder: str, stack: ExitStack) -> bool:
    base = brokers.Highwater(options.baseline or options.bin, f"{folder}/base", "page-cache", options.rawgen)
    stack.callback(base.server.kill)
    ours = Monitored(options.bin, f"{folder}/ours", "page-cache", options.rawgen)
    stack.callback(ours.server.kill)
    for broker in (base, ours):
        broker.load("produce", brokers.KEPT_TOPIC, 0.3, bytes=65536, window=16)
    stack.enter_context(scraping(ours.http, 5))
    passed = True
    for mode, size, window in WORKS:
        runs: dict[brokers.Broker, list[dict[str, float]]] = {base: [], ours: []}
        for turn in range(options.rounds):
            for broker in (base, ours) if turn % 2 else (ours, base):
                runs[broker].append(broker.measure({"mode": mode, "bytes": size, "window": window}, 0.5))
        low, cost, high = statistics.quantiles([1 - new["requests_per_s"] / old["requests_per_s"] for old, new in zip(runs[base], runs[ours])])
        before, after = (statistics.median(run["cpu_ns"] / run["requests"] for run in each) for each in runs.values())
        print(f"{mode} {size} B, {window} in flight: metrics cost {cost:.1%} of throughput (quartiles {low:.1%} to {high:.1%}; gate: 2 %); "
              f"CPU per request {before:.0f} ns without, {after:.0f} ns with")
        passed &= cost <= 0.02
    return passed


def accounting(options: argparse.Namespace, folder: str, stack: ExitStack) -> bool:
    pair = []
    for name, programs in (("base", options.baseline), ("ours", options.bin)):
        pair.append(brokers.Highwater(programs, f"{folder}/{name}", "page-cache", options.rawgen))
        stack.callback(pair[-1].server.kill)
    passed = True
    for window in (1, 5, 64):
        times: dict[brokers.Broker, list[float]] = {broker: [] for broker in pair}
        for turn in range(options.rounds):
            for broker in pair if turn % 2 else pair[::-1]:
                run = broker.measure({"mode": "produce", "bytes": 100, "window": window}, 0.25)
                times[broker].append(run["cpu_ns"] / run["requests"])
        low, cost, high = statistics.quantiles([1 - old / new for old, new in zip(*times.values())])
        before, after = map(statistics.median, times.values())
        print(f"produce 100 B, {window} in flight: {cost:.1%} fewer requests per CPU second (quartiles {low:.1%} to {high:.1%}; gate: 2 %); "
              f"{before:.0f} ns each without accounting, {after:.0f} ns with")
        passed &= cost <= 0.02
    return passed


def scrape_seconds(broker: Monitored | Exported, partitions: int) -> float:
    with Connection(broker.port) as connection:
        for first in range(0, partitions, 100):
            until(120, "a new topic", lambda: connection.create_topic(f"wide-{first}", min(100, partitions - first)) == 0)
            until(120, "its first record", lambda: connection.produce(f"wide-{first}", 0, [b"x"])[0] == 0)
    times = []
    for attempt in range(8):
        started = time.monotonic()
        status, text = get(broker.http, "/metrics")
        if attempt < 3:  # the JIT compiler warms up, and the last logs open
            time.sleep(1)
            continue
        times.append(time.monotonic() - started)
        ends = [float(line.split()[-1]) for line in text.split("\n") if line.startswith("kafka_log_log_logendoffset{") and '"wide-' in line]
        if (len(ends), sum(ends)) != (partitions, len(range(0, partitions, 100))):
            raise RuntimeError(f"{broker.name} reports {len(ends)} partitions with {sum(ends)} records; status {status}: {text[:500]}")
    print(f"{broker.name}: {statistics.median(times) * 1000:.1f} ms for {len(text.splitlines())} lines")
    return statistics.median(times)


def producer_latency(port: int, seconds: float, label: str) -> float:
    batch, times, end = record_batch([bytes(100)]), [], time.monotonic() + seconds
    with Connection(port) as connection:
        while (started := time.monotonic()) < end:
            if connection.produce_batch("wide-0", 1, batch)[0] != 0:
                raise RuntimeError("a write failed")
            times.append(1000 * (time.monotonic() - started))
            time.sleep(0.001)
    print(f"producer {label}: median {statistics.median(times):.2f} ms, p99 {statistics.quantiles(times, n=100)[98]:.2f} ms, max {max(times):.2f} ms")
    return max(times)


def scrape(options: argparse.Namespace, folder: str, stack: ExitStack) -> bool:
    ours = Monitored(options.bin, f"{folder}/ours", "page-cache", options.rawgen)
    stack.callback(ours.server.kill)
    wait_ready(ours.http)
    own = scrape_seconds(ours, options.partitions)
    alone = producer_latency(ours.port, options.rounds / 2, "alone")
    with scraping(ours.http, 0.2):
        passed = producer_latency(ours.port, options.rounds / 2, "during scrapes (gate: max at most 10 ms higher)") <= alone + 10
    ours.server.kill()
    if not options.jars or not options.agent:
        print("jmx_exporter: NOT RUN, pass --jars and --agent")
        return passed
    apache = Exported(options.agent, options.jars, f"{folder}/apache", "page-cache", options.rawgen)
    stack.callback(apache.server.kill)
    ratio = scrape_seconds(apache, options.partitions) / own
    print(f"jmx_exporter takes {ratio:.1f} times as long (gate: 10)")
    return passed and ratio >= 10


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    lines = {"overhead": overhead, "scrape": scrape, "accounting": accounting}
    parser.add_argument("line", choices=lines)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--baseline", help="directory of a build without metrics (default: --bin with metrics off)")
    parser.add_argument("--rawgen", help="default: in --bin")
    parser.add_argument("--jars", help="of Apache Kafka; see tests/harness/apache/jars.sh")
    parser.add_argument("--agent", help="the jar of io.prometheus.jmx:jmx_prometheus_javaagent")
    parser.add_argument("--partitions", type=int, default=10_000)
    parser.add_argument("--rounds", type=int, default=20)
    options = parser.parse_args()
    if options.line == "accounting" and not options.baseline:
        parser.error("accounting needs --baseline")
    options.rawgen = options.rawgen or os.path.join(options.bin, "rawgen")
    os.sched_setaffinity(0, {int(brokers.CLIENT_CPU)})
    with tempfile.TemporaryDirectory(prefix="highwater-metrics-") as folder, ExitStack() as stack:
        return 0 if lines[options.line](options, folder, stack) else 1


if __name__ == "__main__":
    sys.exit(main())
