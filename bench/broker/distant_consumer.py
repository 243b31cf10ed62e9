"""How fast one consumer (kcat, with its defaults) reads a backlog over a link with a long round trip. The link delays IP packets, so
TCP's windows and the broker's send buffers limit the rate, which they do not behind a relay. Needs root.

The benchmark runs in a network namespace of its own. The brokers take turns, and each figure is the median of the rounds."""

import argparse
import collections
import fcntl
import os
import select
import statistics
import struct
import subprocess
import sys
import tempfile
import threading
import time
from contextlib import ExitStack

from tests.harness import servers
from tests.harness.node import Node
from tests.harness.wire.kafka_wire import Connection

NEAR, FAR, DEVICE = "192.0.2.1", "192.0.2.2", "distant"
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
MTU = 65000  # few packets, so that the link's own CPU time does not limit the rate
RECORD = b"x" * 999 + b"\n"
RECORDS_BY_PARTITIONS = {1: 60_000, 12: 300_000}


def reflect(device: int, delay: float) -> None:
    """Returns each packet after the delay, with its addresses exchanged, which leaves its checksums valid. So FAR leads to NEAR."""
    in_flight: collections.deque[tuple[float, bytes]] = collections.deque()
    while True:
        timeout = max(in_flight[0][0] - time.monotonic(), 0) if in_flight else None
        if select.select([device], [], [], timeout)[0]:
            packet = os.read(device, MTU)
            if packet[0] >> 4 == 4:
                in_flight.append((time.monotonic() + delay, packet[:12] + packet[16:20] + packet[12:16] + packet[20:]))
        while in_flight and in_flight[0][0] <= time.monotonic():
            os.write(device, in_flight.popleft()[1])


def start_link(round_trip: float) -> None:
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", DEVICE.encode(), IFF_TUN | IFF_NO_PI))
    for words in ("link set lo up", f"address add {NEAR} peer {FAR} dev {DEVICE}", f"link set {DEVICE} mtu {MTU} up"):
        subprocess.run(["ip", *words.split()], check=True)
    threading.Thread(target=reflect, args=(device, round_trip / 2), daemon=True).start()


class DistantBroker:
    def __init__(self, node: Node, stack: ExitStack) -> None:
        port = servers.free_port()
        self.address = f"{FAR}:{port}"
        node.add_settings({"listeners": f"PLAINTEXT://{node.bootstrap},CONTROLLER://{node.controller},DISTANT://{NEAR}:{port}",
                           "advertised.listeners": f"PLAINTEXT://{node.bootstrap},DISTANT://{self.address}",
                           "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,DISTANT:PLAINTEXT"})
        node.format()
        node.start()
        stack.callback(node.kill)
        for partitions, records in RECORDS_BY_PARTITIONS.items():
            with Connection(node.port) as connection:
                connection.create_topic(f"backlog-{partitions}", partitions)
            for partition in range(partitions):
                subprocess.run(["kcat", "-P", "-b", node.bootstrap, "-t", f"backlog-{partitions}", "-p", str(partition)],
                               input=RECORD * (records // partitions), check=True, timeout=120)

    def read(self, partitions: int) -> float:
        """MB/s, from the consumer's start to its last record."""
        records, began = RECORDS_BY_PARTITIONS[partitions], time.monotonic()
        read = subprocess.run(["kcat", "-C", "-q", "-b", self.address, "-t", f"backlog-{partitions}", "-o", "beginning", "-c", str(records), "-f", "."],
                              stdout=subprocess.PIPE, check=True, timeout=600)
        if len(read.stdout) != records:
            raise RuntimeError(f"the consumer read {len(read.stdout)} of {records} records")
        return records * len(RECORD) / (time.monotonic() - began) / 1e6


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True, help="the folder of highwater")
    parser.add_argument("--earlier", help="the folder of an earlier highwater, which is measured too")
    parser.add_argument("--jars", help="Apache Kafka's jars; with them it is measured too, after one round of warm-up")
    parser.add_argument("--round-trip-ms", type=float, default=50)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--isolated", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not options.isolated:
        os.execvp("unshare", ["unshare", "--net", sys.executable, "-B", "-m", "bench.broker.distant_consumer", *sys.argv[1:], "--isolated"])
    start_link(options.round_trip_ms / 1000)
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        nodes = {name: Node(f"{folder}/{name}", f"{programs}/highwater")
                 for name, programs in (("Highwater", options.bin), ("earlier", options.earlier)) if programs}
        if options.jars:
            nodes["Apache"] = Node(f"{folder}/Apache", "", apache=servers.Apache(options.jars, folder), kind="apache")
        brokers = {name: DistantBroker(node, stack) for name, node in nodes.items()}
        for partitions in RECORDS_BY_PARTITIONS:
            if options.jars:
                brokers["Apache"].read(partitions)
            rates: dict[str, list[float]] = {name: [] for name in brokers}
            for turn in range(options.rounds):
                for name in list(brokers)[::-1 if turn % 2 else 1]:
                    rates[name].append(brokers[name].read(partitions))
            for name, found in rates.items():
                print(f"{partitions} partitions, {name}: {statistics.median(found):.1f} MB/s ({min(found):.1f} to {max(found):.1f})", flush=True)


if __name__ == "__main__":
    main()
