"""The package index over TLS to three nodes on limited disks (tests/harness/faults/limited_disk.py), through a power cut of all nodes amid the load. Four
groups read at the end of the logs, and a fifth catches up from the disks. All must read each record at its acknowledged offset. Needs root."""

import argparse
import glob
import os
import sys
from contextlib import ExitStack, closing

from tests.broker.interop.power_cuts import freeze, require
from tests.harness import corpus
from tests.harness.apache.interop_node import Conversation, run_alone
from tests.harness.clusters import Cluster
from tests.harness.faults import damage
from tests.harness.faults.limited_disk import LimitedDisk, is_available
from tests.harness.node import BOTH
from tests.harness.security.certificates import Authority, write_properties
from tests.harness.servers import Apache, free_port

TOPIC, LATE = "packages", "late"
ASSIGNMENT = [[1, 2, 3], [2, 3, 1], [3, 1, 2]] * 4
SETTINGS = {"min.insync.replicas": 2, "offsets.topic.num.partitions": 6, "group.initial.rebalance.delay.ms": 0,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT", "inter.broker.listener.name": "SSL"}


def add_tls(cluster: Cluster, authority: Authority) -> str:
    """For clients and for replication. Returns the bootstrap servers."""
    addresses = []
    for node in cluster.nodes.values():
        addresses.append(f"127.0.0.1:{free_port()}")
        listeners = f"PLAINTEXT://{node.bootstrap},SSL://{addresses[-1]}"
        node.add_settings({"listeners": f"{listeners},CONTROLLER://{node.controller}", "advertised.listeners": listeners,
                           **authority.pem_settings(authority.issue("/CN=broker"))})
    return ",".join(addresses)


def evict_segments(cluster: Cluster) -> None:
    for node in cluster.nodes.values():
        for path in glob.glob(f"{node.data}/{TOPIC}-*/*.log"):
            with open(path, "rb") as file:
                os.fdatasync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def run(binary: str, apache: Apache, folder: str, seed: int = 1) -> str:
    index = corpus.build(folder)
    tenth = index.records // 10
    with ExitStack() as stack:
        cluster = Cluster(folder, binary, None, dict.fromkeys((1, 2, 3), "highwater"), SETTINGS, roles=BOTH)
        disks = [stack.enter_context(LimitedDisk(node.data)) for node in cluster.nodes.values()]
        authority = Authority(os.path.join(folder, "ca"))
        client = {"bootstrap.servers": add_tls(cluster, authority), "security.protocol": "SSL", **authority.pem_settings()}
        stack.enter_context(cluster)
        damage.create(cluster, TOPIC, ASSIGNMENT, {"internal.segment.bytes": str(1 << 20)})
        config = write_properties(os.path.join(folder, "client.properties"), client)
        load = stack.enter_context(closing(Conversation(apache, os.path.join(folder, "load.log"), "IndexGroups", config, TOPIC, index.path)))
        groups = {f"{protocol}-{number}": protocol for protocol in ("classic", "consumer") for number in (1, 2)}
        for group, protocol in groups.items():
            load("join", group, protocol)
        load("send", 5 * tenth)
        for group in groups:
            load("read", group, 5 * tenth)

        evict_segments(cluster)
        read_before = sum(disk.counts().bytes_read for disk in disks)
        load("hold", LATE, 2 * tenth)
        load("join", LATE, "consumer")
        load("send", tenth)
        behind = int(load("read", LATE, 2 * tenth))
        from_disk = sum(disk.counts().bytes_read for disk in disks) - read_before
        require(from_disk > os.path.getsize(index.path) // 10, f"the late group has read only {from_disk} bytes from the disks")

        load("send", 3 * tenth)
        acknowledged = int(load("acknowledged", 7 * tenth))
        freeze(cluster.nodes.values())
        for disk in disks:
            disk.cut(seed)
        cluster.close()
        for disk in disks:
            disk.restore()
        cluster.start()
        load("hold", LATE, 2 * index.records)
        load("send", index.records)
        result = load("check")
        damage.wait_in_sync(cluster, TOPIC)
    return (f"{result}; the power was cut after {acknowledged} acknowledgements, "
            f"when the late group had {behind} records and the disks had read {from_disk / 1e6:.0f} MB for it")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="chooses the unsynced blocks that the cut loses; 0 loses all")

    def work(given: argparse.Namespace, apache: Apache, folder: str) -> str:
        require(is_available(), "limited disks need root, FUSE and loop devices")
        return run(given.binary, apache, folder, given.seed)

    return int(run_alone("cloud-disks", parser, work))


if __name__ == "__main__":
    sys.exit(main())
