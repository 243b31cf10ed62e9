"""A node in a cgroup of 512 MiB starts on many large batches, and responds to a burst of requests for all metadata. Needs root, 16 GB of
disk and 20,000 file descriptors."""

import argparse
import resource
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, closing

from tests.broker.support.memory_loads import ask_for_all_metadata, create_topics, peak_mib, start_on_large_batches, write_large_batches
from tests.harness.clusters import Cluster
from tests.harness.faults.memory_limit import EnforcedLimit
from tests.harness.node import BOTH, Node
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE

RECORD_BYTES = 10_000_000


def start(folder: str, limit: EnforcedLimit, partitions: int) -> str:
    with ExitStack() as stack:
        node = Node(folder, BINARY, {"message.max.bytes": 2 * RECORD_BYTES})
        stack.callback(node.kill)
        node.format()
        node.command = limit.around(node.command)
        node.start()
        write_large_batches(node, partitions, RECORD_BYTES)
        figures = [f"{peak_mib(node)} MiB while writing"]
        for after, stop in (("a kill", node.kill), ("a clean stop", node.stop)):
            stop()
            began = time.monotonic()
            start_on_large_batches(node, partitions, 5 * PATIENCE)
            figures.append(f"{peak_mib(node)} MiB and {time.monotonic() - began:.1f} s after {after}")
        return ", ".join(figures)


def burst(folder: str, limit: EnforcedLimit, topics: int, clients: int) -> str:
    cluster = Cluster(folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), {}, roles=BOTH)
    node = cluster.nodes[1]
    node.command = limit.around(node.command)
    with cluster:
        cluster.create_topic("one", [[1, 2, 3]])
        create_topics(node.port, [f"application-topic-{number}" for number in range(topics)], 2)
        before, began = peak_mib(node), time.monotonic()
        sizes, longest = ask_for_all_metadata(node.port, clients)
        assert len(sizes) == clients and min(sizes) > 60 * topics
        return f"from {before} to {peak_mib(node)} MiB in {time.monotonic() - began:.0f} s; a short request waited {longest:.2f} s at most"


CASES: dict[str, Callable[[str, EnforcedLimit], str]] = {
    "160-partitions": lambda folder, limit: start(folder, limit, 160),
    "1600-partitions": lambda folder, limit: start(folder, limit, 1600),
    "3000-topics-1500-clients": lambda folder, limit: burst(folder, limit, 3000, 1500),
    "3000-topics-15000-clients": lambda folder, limit: burst(folder, limit, 3000, 15_000),
    "30000-topics-1500-clients": lambda folder, limit: burst(folder, limit, 30_000, 1500),
}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", action="append", choices=CASES)
    parser.add_argument("--limit-mib", type=int, default=512)
    given = parser.parse_args()
    descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
    status = 0
    for name in given.only or CASES:
        with closing(EnforcedLimit(given.limit_mib << 20)) as limit, tempfile.TemporaryDirectory(prefix="highwater-memory-") as folder:
            try:
                figures = CASES[name](folder, limit)
                assert limit.kills() == 0
                print(f"ok   {name}: {figures}", flush=True)
            except (AssertionError, OSError, RuntimeError) as problem:
                print(f"FAIL {name}: {problem}; the kernel has killed {limit.kills()} process(es)", flush=True)
                status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
