"""A node in 512 MiB starts on many large batches, or responds to a burst of requests for all metadata."""

import time

from tests.broker.hosts.memory_limit.limited_cluster import LimitedCluster
from tests.broker.hosts.memory_limit.options import Options
from tests.broker.support.memory_loads import ask_for_all_metadata, create_topics, peak_mib, start_on_large_batches, write_large_batches
from tests.harness.waiting import PATIENCE

RECORD_BYTES = 10_000_000


def start(options: Options, partitions: int) -> str:
    with LimitedCluster(options, 1, 512, {"message.max.bytes": 2 * RECORD_BYTES}) as cluster:
        node = cluster.nodes[1]
        write_large_batches(node, partitions, RECORD_BYTES)
        figures = [f"{peak_mib(node)} MiB while writing"]
        for after, stop in (("a kill", node.kill), ("a clean stop", node.stop)):
            stop()
            began = time.monotonic()
            start_on_large_batches(node, partitions, 5 * PATIENCE)
            figures.append(f"{peak_mib(node)} MiB and {time.monotonic() - began:.1f} s after {after}")
        return ", ".join(figures)


def burst(options: Options, topics: int, clients: int) -> str:
    clients = len(options.clients(clients))
    with LimitedCluster(options, 3, 512) as cluster:
        node = cluster.nodes[1]
        cluster.create_topic("one", [[1, 2, 3]])
        create_topics(node.port, [f"application-topic-{number}" for number in range(topics)], 2)
        before, began = peak_mib(node), time.monotonic()
        sizes, longest = ask_for_all_metadata(node.port, clients)
        assert len(sizes) == clients and min(sizes) > 60 * topics
        return f"from {before} to {peak_mib(node)} MiB in {time.monotonic() - began:.0f} s; a short request waited {longest:.2f} s at most"
