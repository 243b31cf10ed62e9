"""Tiered storage beside Apache Kafka with Aiven's plug-in, on one directory store: history read per CPU second, and a producer's
latency meanwhile. Then Highwater's memory with 100 readers at different offsets, and with many remote segments.

Both servers have the same settings, with the plug-in's chunk cache and prefetching, and their default durability. The history is larger
than the chunk cache, and lies in the page cache.

tiered.py --bin DIR --jars DIR --plug-in DIR [--megabytes N] [--segments N] [--rounds N] [--warm SECONDS] [--folder DIR]"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from typing import Any

from bench.broker.brokers import CLIENT_CPU, KEPT_TOPIC, Apache, Highwater
from bench.broker.loaded_cluster import end_on_sigterm
from tests.harness.storage.tiering import LATEST, PLUG_IN, TIERED_TOPIC, Partition, directory_store, intervals, plug_in

MIB = 1 << 20
CACHE_MIB, READERS, WINDOW_SECONDS, SMALL_PARTITIONS = 128, 100, 3, 20
HISTORY = {"mode": "history", "bytes": MIB, "window": 1}
PRODUCE = {"mode": "produce", "bytes": 900, "window": 5}
# The cache, and two responses for each reader.
READERS_MIB_MAX, SEGMENT_BYTES_MAX = CACHE_MIB + 2 * READERS, 1024

Figures = dict[str, float]


def settings(root: str, prefix: str, plug_in_jars: str) -> dict[str, object]:
    cache = {"class": PLUG_IN + "fetch.cache.MemoryChunkCache", "size": CACHE_MIB * MIB, "prefetch.max.size": 8 * MIB}
    return {**plug_in(1, 4 * MIB), **directory_store(root), **intervals(1000), "rsm.config.key.prefix": prefix + "/",
            "remote.log.storage.manager.class.path": f"{plug_in_jars}/*", **{f"rsm.config.fetch.chunk.cache.{key}": value for key, value in cache.items()}}


def fill(broker: Any, megabytes: int) -> None:
    """Afterwards every record is in the store only."""
    log = Partition(broker.port, KEPT_TOPIC)
    log.create(TIERED_TOPIC | {"segment.bytes": 64 * MIB})
    written = 0
    while written < megabytes * MIB:
        written += broker.load("produce", KEPT_TOPIC, 0.1, bytes=65536, window=4)["bytes"]
    log.configure({"local.retention.ms": 1})
    log.wait_tiered(log.offset(LATEST) - 1)
    os.sync()


def steady_p99(broker: Any) -> float:
    """From the moment at which a record is due until a consumer has it."""
    broker.topics += 1
    topic = f"steady-{broker.topics}"
    Partition(broker.port, topic).create({})
    figures = broker.load("steady", topic, WINDOW_SECONDS, rate=2000, value=1000)
    broker.delete(topic)
    return float(figures["p99_us"])


def window(broker: Any) -> Figures:
    read, alone = broker.measure(HISTORY, WINDOW_SECONDS), steady_p99(broker)
    # The reader shares the clients' CPU, and must not delay the producer there.
    reader = ["chrt", "--idle", "0", "taskset", "-c", CLIENT_CPU, broker.rawgen, "history", f"port={broker.port}", f"topic={KEPT_TOPIC}",
              f"bytes={MIB}", f"seconds={WINDOW_SECONDS + 0.5}"]
    with ThreadPoolExecutor(1) as pool:
        reading = pool.submit(subprocess.run, reader, stdout=subprocess.DEVNULL, check=True)
        meanwhile = steady_p99(broker)
        reading.result()
    return {"mb_per_s": read["mb_per_s"], "mb_per_cpu_s": read["bytes"] * 1e3 / read["cpu_ns"], "alone_us": alone, "meanwhile_us": meanwhile}


def gate(held: bool, line: str) -> bool:
    print(f"  {'held  ' if held else 'MISSED'} {line}", flush=True)
    return held


def compare(brokers: list[Any], arguments: argparse.Namespace) -> list[bool]:
    for broker in brokers:
        fill(broker, arguments.megabytes)
        if arguments.warm > 0:
            broker.warm(arguments.warm if broker.kind == "apache" else 3, [HISTORY, PRODUCE])
    windows: dict[str, list[Figures]] = {broker.name: [] for broker in brokers}
    for _ in range(arguments.rounds):
        for broker in brokers + brokers[::-1]:
            windows[broker.name].append(window(broker))
    found = {name: {figure: statistics.median(one[figure] for one in of_one) for figure in of_one[0]} for name, of_one in windows.items()}
    for name, figures in found.items():
        print(f"  {name:10} history: {figures['mb_per_s']:.0f} MB/s, {figures['mb_per_cpu_s']:.0f} MB per CPU second; "
              f"a producer's p99: {figures['alone_us']:.0f} us alone, {figures['meanwhile_us']:.0f} us meanwhile")
    ours = found["Highwater"]
    growth = ours["meanwhile_us"] / ours["alone_us"]
    gates = [gate(growth <= 2, f"a producer's p99 grows {growth:.2f}x, at most 2")]
    if "Apache" in found:
        ratio = ours["mb_per_cpu_s"] / found["Apache"]["mb_per_cpu_s"]
        gates.append(gate(ratio >= 2, f"history per CPU second: {ratio:.2f}x Apache's, at least 2"))
    return gates


def restart(broker: Any, topic: str, partitions: int) -> float:
    """The resident MiB once each partition has served a remote record."""
    broker.stop()
    broker.start()
    for index in range(partitions):
        next(Partition(broker.port, topic, index).records(max_bytes=1))
    return float(broker.memory("VmRSS"))


def many_readers(broker: Any) -> bool:
    before = restart(broker, KEPT_TOPIC, 1)
    read = broker.load("history", KEPT_TOPIC, 3 * WINDOW_SECONDS, bytes=MIB, connections=READERS)
    growth = broker.memory("VmHWM") - before
    return gate(growth <= READERS_MIB_MAX, f"{READERS} readers at {read['mb_per_s']:.0f} MB/s add {growth:.0f} MiB at the peak, at most {READERS_MIB_MAX}")


def many_segments(broker: Any, count: int) -> bool:
    """Each record is a segment."""
    logs = [Partition(broker.port, "small", index) for index in range(SMALL_PARTITIONS)]
    logs[0].create(TIERED_TOPIC | {"internal.segment.bytes": 1200}, [[1]] * len(logs))

    def add_until(wanted: int) -> int:
        while sum(ends := [log.offset(LATEST) for log in logs]) < wanted + len(logs) or min(ends) < 2:
            broker.load("produce", "small", 1, bytes=1200, window=len(logs), partitions=len(logs))
            for log, end in zip(logs, ends):
                log.wait_tiered(end - 2)
        for log, end in zip(logs, ends):
            log.wait_tiered(end - 2)
        return sum(ends) - len(logs)

    few, before = add_until(0), restart(broker, "small", len(logs))
    many, began = add_until(few + count), time.monotonic()
    after = restart(broker, "small", len(logs))
    seconds = time.monotonic() - began
    broker.load("history", "small", 3 * WINDOW_SECONDS, bytes=MIB, connections=READERS, partitions=len(logs))
    each = (after - before) * MIB / (many - few)
    print(f"  {many} remote segments: {after:.0f} MiB, {seconds:.1f} s from the stop to a remote record of each partition; "
          f"{broker.memory('VmHWM'):.0f} MiB at the peak with {READERS} readers")
    return gate(each <= SEGMENT_BYTES_MAX, f"a remote segment takes {each:.0f} bytes, at most {SEGMENT_BYTES_MAX}")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--jars", default="")
    parser.add_argument("--plug-in", default="", help="what `tests/harness/apache/jars.sh tiered` prints; it needs the --jars of 4.3")
    parser.add_argument("--megabytes", type=int, default=1024, help="of history")
    parser.add_argument("--segments", type=int, default=100_000, help="0 leaves that part out")
    parser.add_argument("--rounds", type=int, default=2, help="each is two windows of each server")
    parser.add_argument("--warm", type=float, default=30, help="the least seconds of load before Apache is measured")
    parser.add_argument("--folder", help="for the logs and the store")
    arguments = parser.parse_args()
    end_on_sigterm()
    rawgen = os.path.join(arguments.bin, "rawgen")
    with tempfile.TemporaryDirectory(prefix="highwater-tiered-", dir=arguments.folder) as folder, ExitStack() as running:
        root = os.path.join(folder, "store")
        os.mkdir(root)
        ours = Highwater(arguments.bin, os.path.join(folder, "highwater"), "fsync", rawgen, extra=settings(root, "highwater", arguments.plug_in))
        running.callback(ours.stop)
        with ExitStack() as comparing:
            brokers: list[Any] = [ours]
            if arguments.jars and arguments.plug_in:
                brokers.append(Apache(arguments.jars, os.path.join(folder, "apache"), "page-cache", rawgen, extra=settings(root, "apache", arguments.plug_in)))
                comparing.callback(brokers[-1].stop)
            else:
                print("NOT RUN: the comparison with Apache Kafka, which needs --jars and --plug-in")
            gates = compare(brokers, arguments)
        gates.append(many_readers(ours))
        if arguments.segments > 0:
            gates.append(many_segments(ours, arguments.segments))
    return 0 if all(gates) else 1


if __name__ == "__main__":
    sys.exit(main())
