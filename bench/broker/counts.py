"""What a produce load costs the disk, in a few seconds for each row. Unlike rates and times, counts mean something on a busy machine.
Each broker has a limited disk (tests/harness/faults/limited_disk.py). One producer with acks=all and otherwise its defaults sends keyed
records of 1 KiB to a topic with a replica on every broker. The figures are those of the disk that wrote most, with the write-back of
what the window left in the page cache.

MB/s        of values, for orientation
B/B         bytes written per byte of values
ops/MB      reads, writes and syncs of the device per MB of values
syncs/MB    a device without a cache gets none
KB/write    the mean size of a write
later       the share of the bytes that were written after the window
limit       the MB/s that a cloud disk allows at these counts
CPU         of all brokers, in microseconds per record"""

import argparse
import itertools
import os
import sys
import tempfile
from contextlib import ExitStack

from bench.broker.clients import CLIENT_NAMES, VALUE_BYTES
from bench.broker.loaded_cluster import BROKERS, LoadedCluster, end_on_sigterm
from bench.broker.producers import Client, check_growth, create_topic, high_watermarks, open_clients
from tests.harness.faults.limited_disk import CLOUD_DISK, UNLIMITED, LimitedDisk, is_available, unlimited, write_back
from tests.harness.servers import Apache, apache_jars

DEVICES = {"cached": (CLOUD_DISK, True), "uncached": (CLOUD_DISK, False), "unlimited": (UNLIMITED, True)}
HEADER = (f"{'device':10}{'client':11}{'partitions':>10}{'MB/s':>7}{'B/B':>6}{'ops/MB':>8}{'syncs/MB':>9}{'KB/write':>9}{'later':>6}"
          f"{'limit':>6}{'CPU':>6}")


def measure(cluster: LoadedCluster, disks: list[LimitedDisk], client: Client, partitions: int, arguments: argparse.Namespace) -> str:
    def send(seconds: float) -> dict[str, float]:
        return client.steady(arguments.rate * 1e6 / VALUE_BYTES, seconds) if arguments.rate else client.flood(seconds)

    with unlimited(disks):
        topic = create_topic(cluster, partitions)
        client.open(cluster, topic)
        client.steady(10_000, 0.5)  # the first write to a log creates files
    send(arguments.lead_in)
    write_back(disks)
    offsets, cpu, before = high_watermarks(cluster, topic), cluster.cpu_seconds(), [disk.counts() for disk in disks]
    sent = send(arguments.seconds)
    cpu, during = cluster.cpu_seconds() - cpu, [disk.counts() - earlier for disk, earlier in zip(disks, before, strict=True)]
    write_back(disks)
    total = [disk.counts() - earlier for disk, earlier in zip(disks, before, strict=True)]
    check_growth(cluster, topic, offsets, sent["records"])
    client.close()
    counts, early = max(zip(total, during, strict=True), key=lambda pair: pair[0].bytes_written)
    mb = sent["records"] * VALUE_BYTES / 1e6
    return (f"{arguments.rate or sent['mb_per_s']:7.1f}{counts.bytes_written / mb / 1e6:6.2f}{counts.operations / mb:8.1f}{counts.syncs / mb:9.2f}"
            f"{counts.bytes_written / counts.writes / 1e3:9.0f}{1 - early.bytes_written / counts.bytes_written:6.0%}"
            f"{mb / CLOUD_DISK.seconds_for(counts):6.0f}{cpu / sent['records'] * 1e6:6.1f}"
            + (f"  p50 {sent['p50_ms']:.1f} ms, p99 {sent['p99_ms']:.1f} ms" if arguments.rate else ""))


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", required=True, help="the folder of highwater and rdkafka_clients")
    parser.add_argument("--broker-bin", help="the folder of another highwater, such as an earlier one")
    parser.add_argument("--folder", help="where the disks' content lies; the system's folder for temporary files without it")
    parser.add_argument("--clients", nargs="+", choices=CLIENT_NAMES, default=["librdkafka"])
    parser.add_argument("--partitions", type=int, nargs="+", default=[100])
    parser.add_argument("--devices", nargs="+", choices=DEVICES, default=["cached"], help="a cloud disk with or without a volatile cache, or no limits")
    parser.add_argument("--nodes", type=int, choices=(1, 3), default=1)
    parser.add_argument("--rate", type=float, default=0, help="MB/s, with a consumer and its latencies; flat out without it")
    parser.add_argument("--lead-in", type=float, default=1, help="seconds of the same load before the window")
    parser.add_argument("--seconds", type=float, default=2, help="of the window")
    parser.add_argument("--set", nargs="+", default=[], metavar="KEY=VALUE", help="further settings of all brokers")
    return parser.parse_args()


def main() -> int:
    arguments = parse()
    if not is_available():
        print("NOT RUN: the limited disk needs root, FUSE and loop devices")
        return 1
    end_on_sigterm()
    # A client that lives for seconds gains nothing from the second compiler.
    apache = Apache(apache_jars(), ".", ["-XX:TieredStopAtLevel=1"]) if "java" in arguments.clients else None
    settings = {"min.insync.replicas": str(min(arguments.nodes, 2)), "highwater.cores": "1"} | dict(one.split("=", 1) for one in arguments.set)
    print(HEADER, flush=True)
    with open_clients(arguments.bin, apache, arguments.clients) as clients:
        for device, partitions, name in itertools.product(arguments.devices, arguments.partitions, clients):
            limits, has_cache = DEVICES[device]
            with ExitStack() as stack:
                folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-counts-", dir=arguments.folder))
                cluster = LoadedCluster("highwater", folder, os.path.abspath(arguments.broker_bin or arguments.bin), None, BROKERS[:arguments.nodes], settings)
                disks = [stack.enter_context(LimitedDisk(node.data, limits=limits, has_cache=has_cache)) for node in cluster.brokers()]
                figures = measure(stack.enter_context(cluster), disks, clients[name], partitions, arguments)
                print(f"{device:10}{name:11}{partitions:10,}{figures}", flush=True)
    return 0


if __name__ == "__main__":
    sys.exit(main())
