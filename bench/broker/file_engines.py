"""What synced writes cost without io_uring, and on a node with several volumes. One broker has one CPU, and a raw client the other.
The variants take turns; each figure is the median of their ratios to a node with io_uring and one volume."""

import argparse
import os
import statistics
import tempfile
from contextlib import ExitStack

from bench.broker import brokers
from tests.harness.faults.no_io_uring import without_io_uring

LOADS = ((900, 1), (900, 40), (65536, 16))  # bytes, and requests in flight
WINDOW_SECONDS = 0.3


class Threaded(brokers.Highwater):
    def prepare(self) -> None:
        super().prepare()
        self.node.command = without_io_uring(self.node.command)


def compare(variants: list[brokers.Broker], size: int, window: int, rounds: int) -> None:
    rates: dict[str, list[float]] = {each.name: [] for each in variants}
    times: dict[str, list[float]] = {each.name: [] for each in variants}
    for turn in range(rounds):
        for broker in variants if turn % 2 else variants[::-1]:
            run = broker.measure({"mode": "produce", "bytes": size, "window": window}, WINDOW_SECONDS)
            rates[broker.name].append(run["requests_per_s"])
            times[broker.name].append(run["cpu_ns"] / run["requests"])
    first = variants[0].name
    print(f"{size} B, {window} in flight: {statistics.median(rates[first]):,.0f}/s, {statistics.median(times[first]) / 1000:.1f} CPU µs each")
    for broker in variants[1:]:
        rate, cpu = (statistics.median(own / base for own, base in zip(figures[broker.name], figures[first], strict=True)) for figures in (rates, times))
        print(f"  {broker.name}: {rate:.2f} times the rate, {cpu:.2f} times the CPU", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True, help="the folder of highwater and rawgen")
    parser.add_argument("--earlier", help="the folder of an earlier highwater, as a further variant")
    parser.add_argument("--rounds", type=int, default=9)
    options = parser.parse_args()
    os.sched_setaffinity(0, {int(brokers.CLIENT_CPU)})
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryDirectory(dir="/dev/shm") as other_volume, ExitStack() as stack:

        def start(kind: type[brokers.Highwater], name: str, programs: str, extra: dict[str, str]) -> brokers.Broker:
            broker = kind(programs, f"{folder}/{name.replace(' ', '-')}", "fsync", os.path.join(options.bin, "rawgen"), name=name,
                          extra={"log.segment.delete.delay.ms": "0", **extra})
            stack.callback(broker.server.kill)
            return broker

        variants = [start(brokers.Highwater, "io_uring", options.bin, {}), start(Threaded, "without io_uring", options.bin, {}),
                    start(brokers.Highwater, "two volumes", options.bin, {"metadata.log.dir": other_volume})]
        if options.earlier:
            variants.append(start(brokers.Highwater, "earlier", options.earlier, {}))
        for size, window in LOADS:
            compare(variants, size, window, options.rounds)


if __name__ == "__main__":
    main()
