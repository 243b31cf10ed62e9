"""The section of table.py on three replicas: ordinary producers at a steady rate and flat out, beside the bare loop (bare_replica.cc)."""

import os
import statistics
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass

from bench.broker.brokers import process_cpu_ns
from bench.broker.loaded_cluster import BROKERS, LoadedCluster
from bench.broker.producers import RECORDS_PER_SECOND, VALUE_BYTES, Load, Metered, Steady, flat_out, open_clients, opened, steady
from bench.broker.table_run import CLUSTER, JitMeter, Run, head, row
from tests.harness.apache.interop_node import Conversation
from tests.harness.servers import free_port

TITLE = "Three replicas"
SECONDS = 200
SHARES = (CLUSTER, "client")
CLIENT_NAMES = {"java": "Java", "librdkafka": "librdkafka"}
KEYS = 1 << 62
WARM_SECONDS, LEAD_IN_SECONDS, WINDOW_SECONDS, WINDOWS, FLOOD_SECONDS = 80, 1.0, 1.5, 3, 3.0


@dataclass
class BareCluster:
    folder: str
    pids: list[int]

    def cpu_seconds(self) -> float:
        return float(sum(map(process_cpu_ns, self.pids))) / 1e9


@contextmanager
def opened_bare(binaries: str, parent: str, load: Load) -> Iterator[BareCluster]:
    """Three new bare loops, and the clients on their topic."""
    ports = {node: free_port() for node in BROKERS}
    words = [f"partitions={load.partitions}", *(f"port{node}={port}" for node, port in ports.items())]
    with ExitStack() as stack:
        cluster = BareCluster(stack.enter_context(tempfile.TemporaryDirectory(prefix="bare-", dir=parent)), [])
        for node in BROKERS:
            directory = os.path.join(cluster.folder, str(node))
            os.mkdir(directory)
            command = [os.path.join(binaries, "bare_replica"), "serve", f"node={node}", f"directory={directory}", *words]
            cluster.pids.append(stack.enter_context(closing(Conversation(None, f"{directory}.log", *command))).process.pid)
        load.client("open", ",".join(f"127.0.0.1:{port}" for port in ports.values()), "bare", VALUE_BYTES, load.keys)
        yield cluster
        load.client("close")


def lead_in(run: Run, load: Load) -> None:
    load.client("steady", RECORDS_PER_SECOND, run.seconds(LEAD_IN_SECONDS))


def steady_windows(run: Run, cluster: Metered, load: Load) -> list[Steady]:
    return [steady(cluster, load, run.seconds(WINDOW_SECONDS)) for _ in range(1 if run.smoke else WINDOWS)]


def warm(run: Run, cluster: LoadedCluster, loads: list[Load]) -> None:
    """On open topics, since creating one takes Apache longer than a window."""
    with ExitStack() as stack:
        for load in loads:
            stack.enter_context(opened(cluster, load))
        run.warm(cluster.broker_pids(), lambda: [load.client("steady", 2 * RECORDS_PER_SECOND, 2) for load in loads], WARM_SECONDS)


def cell(servers: list[list[Steady]], figure: str, digits: int) -> str:
    return " / ".join(f"{statistics.median(getattr(one, figure) for one in windows):.{digits}f}" for windows in servers)


def shared_client(run: Run, name: str) -> Conversation:
    return run.shared("client", name, lambda _: open_clients(run.binaries, run.apache, [name]))[name]


def measure(run: Run) -> Iterator[str]:
    names = list(CLIENT_NAMES) if run.apache else ["librdkafka"]
    clients = {name: shared_client(run, name) for name in names}
    clusters = [run.cluster(kind) for kind in run.kinds]
    many = 10 if run.smoke else 100
    for peer in clusters[1:]:
        warm(run, peer, [Load(client, many, KEYS) for client in clients.values()])
    jit = JitMeter(pid for peer in clusters[1:] for pid in peer.broker_pids())

    yield "Three brokers and the clients share the disk and the CPUs. Producers use `acks=all` and otherwise their defaults. They send"
    yield f"{RECORDS_PER_SECOND:,} keyed records of 1 KiB per second, and latency runs until a consumer has the record. Each cell has"
    yield f"Highwater (synced) / a bare loop (synced){' / Apache Kafka (not synced)' * len(clusters[1:])}."
    yield head("client", "partitions", "CPU of the three brokers per record, µs", "p50, ms", "p99, ms")
    floods: dict[str, list[str]] = {name: [] for name in names}
    for partitions in (1, many):
        for name, client in clients.items():
            load, servers = Load(client, partitions, KEYS), []
            for cluster in clusters:
                with opened(cluster, load) as topic:
                    lead_in(run, load)
                    with jit:
                        servers.append(steady_windows(run, cluster, load))
                    if partitions == many:
                        flood = flat_out(cluster, load, topic, run.seconds(FLOOD_SECONDS))
                        floods[name].append(f"{flood.mb_per_s:.0f} MB/s at {flood.cpu_us:.0f} µs of CPU per record")
            with opened_bare(run.binaries, run.folder, load) as bare:
                lead_in(run, load)
                servers.insert(1, steady_windows(run, bare, load))
            yield row(CLIENT_NAMES[name], partitions, cell(servers, "cpu_us", 0), cell(servers, "p50_ms", 1), cell(servers, "p99_ms", 1))
    if run.apache:
        yield f"\n{jit.sentence()}"

    yield f"\nOne unthrottled producer on {many} partitions, without a consumer:"
    yield head("client", "Highwater, synced", *["Apache Kafka, not synced"] * len(clusters[1:]))
    for name, cells in floods.items():
        yield row(CLIENT_NAMES[name], *cells)
