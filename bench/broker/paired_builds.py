"""Compares the durable write rates of two builds, also on a machine whose speed varies.

Both brokers run side by side and take turns of a fraction of a second, so that both turns of a pair meet nearly the same conditions.
Build first: build_support/build.sh release highwater bench"""

import argparse
import contextlib
import math
import os
import statistics
import subprocess
import tempfile

from bench.broker.brokers import Highwater

# The options of rawgen, after the loads of `make bench-table`.
LOADS = {"serial-1": {"bytes": 1024, "window": 1},
         "serial-16": {"bytes": 1024, "window": 1, "connections": 16, "partitions": 6},
         "small-batches": {"bytes": 1024, "window": 5, "connections": 50, "partitions": 6},
         "batches-6": {"bytes": 15 << 10, "window": 5, "partitions": 6, "batches": 6},
         "batches-32": {"bytes": 15 << 10, "window": 5, "partitions": 32, "batches": 32},
         "flat-out": {"bytes": 256 << 10, "window": 5, "connections": 4, "partitions": 6}}
CROWD = {"bytes": 1024, "window": 64, "partitions": 500, "gap_us": 500}


def median_with_interval(ratios: list[float]) -> str:
    """The interval has the true median with a confidence of about 95 %, whatever the distribution."""
    ordered = sorted(ratios)
    outside = max(0, round(len(ordered) / 2 - 0.98 * math.sqrt(len(ordered))) - 1)
    return f"{statistics.median(ordered):.2f} ({ordered[outside]:.2f} to {ordered[-1 - outside]:.2f})"


def compare(brokers: list[Highwater], name: str, pairs: int, seconds: float) -> str:
    rates: list[list[float]] = [[], []]
    for pair in range(pairs):
        for index in (0, 1) if pair % 2 == 0 else (1, 0):
            result = brokers[index].load("produce", name, seconds, **LOADS[name])
            rates[index].append(result["bytes"] / result["seconds"] / 1e6)
    for broker in brokers:
        broker.delete(name)
    ratios = [new / old for new, old in zip(*rates, strict=True)]
    return f"| {name} | {statistics.median(rates[0]):.3g} | {statistics.median(rates[1]):.3g} | {median_with_interval(ratios)} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("earlier", help="the folder of the other highwater")
    parser.add_argument("--bin", default="build/release/bin", help="the folder of highwater and rawgen")
    parser.add_argument("--loads", nargs="+", choices=LOADS, default=list(LOADS))
    parser.add_argument("--pairs", type=int, default=40)
    parser.add_argument("--seconds", type=float, default=0.2, help="of each turn")
    parser.add_argument("--crowd", action="store_true", help="each broker also gets up to 2,000 records a second on 500 partitions")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        brokers = []
        for programs in (options.bin, options.earlier):
            folder = stack.enter_context(tempfile.TemporaryDirectory())
            brokers.append(Highwater(os.path.abspath(programs), folder, "fsync", os.path.abspath(f"{options.bin}/rawgen"), cpus="0,1"))
            stack.callback(brokers[-1].node.kill)
        for broker in brokers if options.crowd else []:
            broker.load("produce", "crowd", options.seconds, **CROWD)
            crowd = stack.enter_context(subprocess.Popen([broker.rawgen, "produce", f"port={broker.port}", "topic=crowd", "seconds=3600",
                                                          *(f"{key}={value}" for key, value in CROWD.items())], stdout=subprocess.DEVNULL))
            stack.callback(crowd.kill)
        print("| load | MB/s | earlier | median ratio of a pair |\n|---|---|---|---|")
        for name in options.loads:
            print(compare(brokers, name, options.pairs, options.seconds), flush=True)


if __name__ == "__main__":
    main()
