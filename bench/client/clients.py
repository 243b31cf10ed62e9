"""Our client beside librdkafka, against one Highwater node: records for each CPU second of the client's process.

`clients.py --bin build/release/bin [--records N] [--rounds N]`. The two take turns, and each turn writes to a topic of its own,
which is read back and deleted. Every figure is the median of the rounds; the gate is the ratio of ours to theirs.
"""

import argparse
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time

from tests.harness.node import Node
from tests.harness.paths import BUILD

OURS, THEIRS = "client_load", "rdkafka_load"
NAMES = {OURS: "Highwater's client", THEIRS: "librdkafka"}
LOADS = [("100 bytes", 100, "none", 1.0), ("100 bytes, lz4", 100, "lz4", 1.0), ("1000 bytes", 1000, "none", 0.3)]


def cpu_seconds(command: list[str]) -> tuple[float, float]:
    """Of a process that must end well; and how long it took."""
    began = time.monotonic()
    process = subprocess.Popen(command)
    _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode != 0:
        raise RuntimeError(f"{' '.join(command)} ended with {process.returncode}")
    return usage.ru_utime + usage.ru_stime, time.monotonic() - began


def measure(binaries: str, highwater: str, server: str, records: int, rounds: int) -> list[str]:
    missed = []
    number = 0
    for name, size, codec, share in LOADS:
        count = int(records * share)
        rates: dict[tuple[str, str], list[float]] = {}
        for turn in range(rounds):
            for program in (OURS, THEIRS) if turn % 2 == 0 else (THEIRS, OURS):
                number += 1
                topic = f"clients-{number}"
                subprocess.run([highwater, "topic", "create", topic, "-p", "3", "-b", server], check=True, stdout=subprocess.DEVNULL)
                for verb in ("produce", "consume"):
                    command = [os.path.join(binaries, program), verb, server, topic, str(count), str(size), codec]
                    cpu, _ = cpu_seconds(command)
                    rates.setdefault((verb, program), []).append(count / cpu)
                subprocess.run([highwater, "topic", "delete", topic, "-b", server], check=True, stdout=subprocess.DEVNULL)
        for verb in ("produce", "consume"):
            ours, theirs = (statistics.median(rates[verb, program]) for program in (OURS, THEIRS))
            held = ours >= theirs
            print(f"  {'held  ' if held else 'MISSED'} {verb} {name}: {ours:,.0f} records per CPU second, librdkafka {theirs:,.0f}, "
                  f"ratio {ours / theirs:.2f} >= 1", flush=True)
            if not held:
                missed.append(f"{verb} {name}")
    return missed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", default=str(BUILD / "bin"))
    parser.add_argument("--server", help="a Highwater binary from elsewhere")
    parser.add_argument("--records", type=int, default=2_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    if not os.path.exists(os.path.join(options.bin, THEIRS)):
        print("NOT RUN: librdkafka is missing (apt install librdkafka-dev, then build the target clients_bench)")
        return 0
    highwater = options.server or os.path.join(options.bin, "highwater")
    folder = tempfile.mkdtemp(prefix="highwater_clients_")
    try:
        node = Node(folder, highwater,
                         {"log.durability": "page-cache", "log.segment.delete.delay.ms": "500"})
        node.format()
        server = node.start()
        try:
            print(f"records per CPU second of the client, {options.rounds} rounds of {options.records:,} records each:")
            missed = measure(options.bin, highwater, server.bootstrap, options.records, options.rounds)
        finally:
            server.stop()
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
