"""Bursts on one node: a fleet of producers on one partition, TLS handshakes, topics that come and go, and large decompression windows."""

import errno
import os
import resource
import selectors
import socket
import ssl
import struct
import time
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from tests.broker.hosts.memory_limit.abandoned import watched_node
from tests.broker.hosts.memory_limit.limited_cluster import LimitedCluster
from tests.broker.hosts.memory_limit.options import Options
from tests.broker.hosts.memory_limit.watch import Watch
from tests.broker.support.memory_loads import create_topics, write_zeros
from tests.harness.node import Node
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, record_batch, string
from tests.harness.wire.wide_topics import end_offsets

NOT_ENOUGH_REPLICAS, DELETE_TOPICS = 19, 20
FLEET_STEP = 4096  # a power of two
IP_BIND_ADDRESS_NO_PORT = 24


def one_partition_fleet(options: Options) -> str:
    """A million producers write one record each to one partition. Then the first one retries."""
    figures: list[str] = []
    timestamp = int(time.time() * 1000)

    def batch(producer: int) -> bytes:
        return bytes(record_batch([b"v"], timestamp, (producer, 0, 0)))

    with watched_node(options, 1, figures) as (node, step), Connection(node.port) as client, client.socket.makefile("rb") as responses:
        head = client.produce_frame("wide", 0, batch(0), acks=1)[:-len(batch(0))]
        # A CRC is linear, so the frames of a step differ from those of the first by one mask.
        first_step = int.from_bytes(b"".join(head + batch(producer) for producer in range(FLEET_STEP)))
        steps = options.clients(245)
        for number in steps:
            mask = (int.from_bytes(batch(number * FLEET_STEP)) ^ int.from_bytes(batch(0))).to_bytes(len(head) + len(batch(0))) * FLEET_STEP
            client.socket.sendall((first_step ^ int.from_bytes(mask)).to_bytes(len(mask)))
            answers = struct.iter_unpack(">22x4xhq12x", responses.read(48 * FLEET_STEP))
            assert list(answers) == [(0, number * FLEET_STEP + index) for index in range(FLEET_STEP)], f"a producer of step {number} was refused"
            step()
        assert client.produce_batch("wide", 0, batch(0)) == (0, 0), "a retry was not recognized"
    return ", ".join([*figures, f"{len(steps) * FLEET_STEP} producers"])


def cpu_seconds(node: Node) -> float:
    assert node.process is not None
    fields = Path(f"/proc/{node.process.process.pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


class TlsClients:
    """Each connects until it has the response to one request. It tries again a second after it is disconnected."""

    def __init__(self, port: int, context: ssl.SSLContext) -> None:
        self.port, self.context, self.selector = port, context, selectors.DefaultSelector()
        self.retries = deque[float]()  # when each waiting client is due
        self.admitted = 0

    def connect(self) -> None:
        plain = socket.socket()
        plain.setblocking(False)
        # From a single address, the kernel takes milliseconds to find each further port.
        plain.setsockopt(socket.IPPROTO_IP, IP_BIND_ADDRESS_NO_PORT, 1)
        plain.bind((f"127.0.0.{plain.fileno() % 16 + 1}", 0))
        assert plain.connect_ex(("127.0.0.1", self.port)) in (0, errno.EINPROGRESS)
        self.selector.register(plain, selectors.EVENT_WRITE, "connecting")

    def advance(self, client: socket.socket, state: str) -> None:
        self.selector.unregister(client)
        try:
            if state == "connecting":
                client, state = self.context.wrap_socket(client, server_hostname="127.0.0.1", do_handshake_on_connect=False), "handshake"
            if state == "handshake" and isinstance(client, ssl.SSLSocket):
                client.do_handshake()
                client.send(struct.pack(">ihhih", 10, 18, 0, 1, -1))
                state = "asked"
            if not client.recv(1):
                raise ConnectionError
            self.admitted += 1
        except (ssl.SSLWantReadError, ssl.SSLWantWriteError):
            self.selector.register(client, selectors.EVENT_READ, state)
            return
        except OSError:
            self.retries.append(time.monotonic() + 1)
        client.close()

    def step(self) -> None:
        for key, _ in self.selector.select(0.005):
            assert isinstance(key.fileobj, socket.socket)
            self.advance(key.fileobj, key.data)
        # In portions, since this one process must answer the node as promptly as separate clients would.
        for _ in range(20):
            if self.retries and self.retries[0] <= time.monotonic():
                self.retries.popleft()
                self.connect()

    def open_count(self) -> int:
        return len(self.selector.get_map()) + len(self.retries)


def tls_storm(options: Options) -> str:
    """3,000 clients connect at once to one core with an RSA key of 4,096 bits. Those beyond the limit on open files follow as others end."""
    count, at_once = len(options.clients(3000)), resource.getrlimit(resource.RLIMIT_NOFILE)[0] - 200
    with LimitedCluster(options, 1, 256, {"highwater.cores": 1}, tls_key=("rsa:4096",)) as cluster, Watch(cluster) as watch:
        clients, node = TlsClients(cluster.tls_ports[1], cluster.tls_context), cluster.nodes[1]
        cpu_before, progress = cpu_seconds(node), (0, time.monotonic())
        while clients.admitted < count:
            clients.retries.extendleft([0.0] * (min(at_once, count - clients.admitted) - clients.open_count()))
            clients.step()
            if clients.admitted > progress[0]:
                progress = (clients.admitted, time.monotonic())
            assert time.monotonic() - progress[1] < PATIENCE, f"no client has got in since the first {clients.admitted}"
        return f"{watch.figures()}; {count} clients got in, at {1000 * (cpu_seconds(node) - cpu_before) / count:.1f} ms of CPU time each"


def deleted_topics(options: Options) -> str:
    """2,500 topics of six partitions are created, written and deleted. Then the node is killed."""
    figures: list[str] = []
    batch = record_batch([b"v"])
    partitions = struct.pack(">i", 6) + b"".join(struct.pack(">ii", index, len(batch)) + batch for index in range(6))
    with watched_node(options, 1, figures) as (node, step), Connection(node.port) as client, closing(Speaker(node.port)) as speaker:
        for first in options.clients(25):
            names = [f"brief-{first}-{number}" for number in range(100)]
            create_topics(node.port, names, 6)
            until(PATIENCE, "the last topic", lambda names=names: end_offsets(client, names[-1], 6))
            client.call(0, 3, struct.pack(">hhii", -1, 1, 60_000, len(names)) + b"".join(string(name) + partitions for name in names))
            response = speaker.call(DELETE_TOPICS, 5, {"TopicNames": names, "TimeoutMs": 60_000})
            assert not any(one["ErrorCode"] for one in response["Responses"])
            step()
    return ", ".join(figures)


def large_windows(options: Options) -> str:
    """Eight connections each send 130 MiB of zeros in a zstd window of 128 MiB. The node has 1,100 MiB, which allows that."""
    clients = options.clients(8)
    with LimitedCluster(options, 1, 1100) as cluster, Watch(cluster) as watch, ThreadPoolExecutor(len(clients)) as pool:
        watch.create_topic("zeros", cluster.spread(len(clients)))
        errors = list(pool.map(lambda index: write_zeros(cluster.nodes[1].port, "zeros", index), clients))
        assert set(errors) <= {0, NOT_ENOUGH_REPLICAS} and 0 in errors, errors
        return f"{watch.figures()}; {errors.count(0)} of {len(errors)} batches accepted"


BURSTS = {load.__name__.replace("_", "-"): load for load in (one_partition_fleet, tls_storm, deleted_topics, large_windows)}
