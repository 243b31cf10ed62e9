"""State that clients create and abandon, on one node of 256 MiB. Another client goes on writing, and the node starts again after a kill."""

import random
import signal
import struct
import time
from base64 import urlsafe_b64encode
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, contextmanager

from tests.broker.hosts.memory_limit.limited_cluster import LimitedCluster
from tests.broker.hosts.memory_limit.options import Options
from tests.broker.hosts.memory_limit.watch import Watch
from tests.broker.support.memory_loads import create_topics, peak_mib
from tests.broker.support.request_crowd import ADD_METADATA, CONNECTIONS, OPEN_AUTHORIZER, RequestCrowd, gauge_sum, topic_id_of
from tests.harness.monitoring import get
from tests.harness.node import Node
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import LIST, Speaker, apis, commit
from tests.harness.wire.kafka_wire import Connection, record_batch, string
from tests.harness.wire.wide_topics import end_offsets

REFUSES_NEW_STATE = 4
# These fill the memory. The others come once from each connection, since long listings would take most of the time.
LASTING = ADD_METADATA | {"Produce", "Fetch", "OffsetCommit", "JoinGroup", "InitProducerId", "ConsumerGroupHeartbeat", "ShareGroupHeartbeat",
                          "StreamsGroupHeartbeat", "InitializeShareGroupState", "AlterShareGroupOffsets"}
Step = Callable[[], None]  # lets the other client write


@contextmanager
def watched_node(options: Options, partitions: int, figures: list[str], http: int = 0) -> Iterator[tuple[Node, Step]]:
    with LimitedCluster(options, 1, 256, {"highwater.http.listeners": f"http://127.0.0.1:{http or free_port()}"}) as cluster:
        node, waits = cluster.nodes[1], list[float]()
        create_topics(node.port, ["wide"], partitions)
        create_topics(node.port, ["other"], 1)
        with Connection(node.port) as other:
            until(PATIENCE, "every partition", lambda: end_offsets(other, "wide", partitions) and end_offsets(other, "other", 1))

            def step() -> None:
                began = time.monotonic()
                assert other.produce_batch("other", 0, record_batch([b"v"], producer=(1 << 50, 0, len(waits)))) == (0, len(waits))
                waits.append(time.monotonic() - began)

            step()
            yield node, step
        figures.append(f"{peak_mib(node)} MiB, longest write {1000 * max(waits):.0f} ms")
        node.kill()
        began = time.monotonic()
        node.start()
        with Connection(node.port) as other:
            assert until(PATIENCE, "the other client's records", lambda: end_offsets(other, "other", 1)) == [len(waits)]
            until(PATIENCE, "every partition", lambda: end_offsets(other, "wide", partitions))
        start_seconds = time.monotonic() - began
        with closing(Speaker(node.port)) as speaker:
            until(PATIENCE, "every group", lambda: speaker.call(LIST, 4, {"StatesFilter": ["Stable"]})["ErrorCode"] == 0)
        figures.append(f"{peak_mib(node)} MiB at the next start, which took {start_seconds:.1f} s")


def short_lived_producers(options: Options) -> str:
    """Each writes one record to 20 of 50 partitions."""
    figures: list[str] = []
    refused = 0
    with watched_node(options, 50, figures) as (node, step), Connection(node.port) as client:
        for first in options.clients(400):
            for producer in range(100 * first, 100 * first + 100):
                batch = record_batch([b"v"], producer=(producer, 0, 0))
                parts = b"".join(struct.pack(">ii", (producer + index) % 50, len(batch)) + batch for index in range(20))
                client.send(0, 3, struct.pack(">hhii", -1, 1, 30_000, 1) + string("wide") + struct.pack(">i", 20) + parts)
            for behind in range(99, -1, -1):
                response = client.receive(client.correlation - behind)
                response.bytes(len(string("wide")) + 12)
                refused += response.take("h") != 0
            step()
    return ", ".join([*figures, f"{refused} producers refused"])


def wide_consumers(options: Options) -> str:
    """Each asks for a session of 1,000 idle partitions, and fetches three times. All wait at once."""
    figures: list[str] = []
    wanted = struct.pack(">i", 1) + string("wide") + struct.pack(">i", 1000) + b"".join(struct.pack(">iqqi", index, 0, -1, 1 << 20) for index in range(1000))
    with watched_node(options, 1000, figures) as (node, step), ExitStack() as stack:
        sessions = {stack.enter_context(Connection(node.port)): (0, 0) for _ in options.clients(300)}
        for _ in range(3):
            for consumer, (session, epoch) in sessions.items():
                head = struct.pack(">iiiibii", -1, 500, 1, 50 << 20, 0, session, epoch)
                consumer.send(1, 7, head + (struct.pack(">i", 0) if session else wanted) + struct.pack(">i", 0))
            for consumer, (_, epoch) in sessions.items():
                _, error, session = consumer.receive().take("ihi")
                sessions[consumer] = (session, epoch + 1) if session and not error else (0, 0)
                step()
    return ", ".join([*figures, f"{sum(session != 0 for session, _ in sessions.values())} sessions"])


def abandoned_groups(options: Options) -> str:
    """Each commits offsets in 100 partitions. Then /metrics is scraped."""
    figures: list[str] = []
    refused, http = 0, free_port()
    offsets = struct.pack(">i", 1) + string("wide") + struct.pack(">i", 100) + b"".join(struct.pack(">iqh", index, 0, 0) for index in range(100))
    with watched_node(options, 100, figures, http) as (node, step), Connection(node.port) as client, closing(Speaker(node.port)) as speaker:
        commit(speaker, "first", {"wide": {0: 0}})
        for first in options.clients(50):
            for group in range(100 * first, 100 * first + 100):
                client.send(8, 2, string(f"abandoned-{group}") + struct.pack(">ihq", -1, 0, -1) + offsets)
            refused += sum(client.receive(client.correlation - behind).data[-2:] != bytes(2) for behind in range(99, -1, -1))
            step()
        status, text = get(http, "/metrics")
        assert status == 200, text
    return ", ".join([*figures, f"{refused} groups refused, a scrape of {len(text) >> 20} MiB"])


def request_crowd(options: Options, seed: int) -> str:
    """Every request type, until the nodes refuse new state. Then a node is killed, and loads its groups again."""
    draw = random.Random(seed)
    nodes, name_bytes = draw.choice([1, 1, 1, 1, 3]), draw.choice([16_000, 30_000])
    settings = OPEN_AUTHORIZER | {"group.initial.rebalance.delay.ms": 0, "highwater.cores": draw.choice([1, 2])}
    cluster, http = LimitedCluster(options, nodes, 256, settings), free_port()
    cluster.nodes[1].add_settings({"highwater.http.listeners": f"http://127.0.0.1:{http}"})
    with cluster, Watch(cluster) as watch:
        watch.create_topic("wide", cluster.spread(1))
        topic = ("wide", topic_id_of(cluster.nodes[1].port, "wide"))
        crowds = [RequestCrowd(port, topic, seed, name_bytes) for node in cluster.nodes.values() for port in (node.port, node.controller_port)]
        for kind in range(3):
            with closing(Speaker(cluster.nodes[1].port)) as speaker:
                request = {"KeyType": kind, "CoordinatorKeys": [f"first:{urlsafe_b64encode(topic[1]).decode().rstrip('=')}:0"]}
                watch.wait("a coordinator", lambda speaker=speaker, request=request: not speaker.call(10, 6, request)["Coordinators"][0]["ErrorCode"])
        rounds_under_pressure = 0
        for _ in options.clients(12):
            for crowd in crowds:
                for key in crowd.keys():
                    crowd.repeat(key, 120 // nodes if apis()[key].name in LASTING else CONNECTIONS, seconds=1)
                watch.check()
            pressure = gauge_sum(get(http, "/metrics")[1], "highwater_memory_pressure")
            rounds_under_pressure += pressure >= REFUSES_NEW_STATE
            if rounds_under_pressure >= options.factor:
                break
        watch.restart(1, signal.SIGKILL)
        with closing(Speaker(cluster.nodes[1].port)) as speaker:
            watch.wait("every group", lambda: speaker.call(LIST, 4, {"StatesFilter": ["Dead"]})["ErrorCode"] == 0)
        return f"{nodes} nodes, names of {name_bytes} bytes, pressure {pressure:.0f}: {watch.figures()}"


ABANDONED = {load.__name__.replace("_", "-"): load for load in (short_lived_producers, wide_consumers, abandoned_groups)}
