"""The package index is written again and again to three nodes with equal small disks. They fill three times; retention, the deletion
of a topic and DeleteRecords each get them out without a restart. Every acknowledged batch is read while the disks are full. At the end
they are filled once more, and Apache Kafka and the release in HIGHWATER_EARLIER each take over a node. Needs root."""

import argparse
import os
import sys
import time
from collections.abc import Callable
from contextlib import ExitStack

from tests.broker.interop.power_cuts import CHECKSUM_AT, read_index, require
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import Cluster, placements_of
from tests.harness.faults import damage
from tests.harness.faults.power_cut import is_available
from tests.harness.faults.small_disks import MIB, fill, free_bytes, start_cluster, usable_bytes, wait_writable
from tests.harness.node import LEVELS_OF_4_3
from tests.harness.servers import Apache
from tests.harness.storage.tiering import Partition
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, delete_records
from tests.harness.wire.keyed_records import batch_of, whole_batches

ASSIGNMENT = [[(index + shift) % 3 + 1 for shift in range(3)] for index in range(6)]
RECORDS_PER_BATCH = 100
Written = list[tuple[int, int, bytes]]


def check_readable(cluster: Cluster, topic: str, written: Written) -> None:
    for index in range(len(ASSIGNMENT)):
        expected = {offset: batch[CHECKSUM_AT:] for partition, offset, batch in written if partition == index}

        def read_more(index: int = index, expected: dict[int, bytes] = expected) -> bool:
            leader = cluster.nodes.get(placements_of(cluster, topic)[index].leader)
            if leader is not None:
                with Connection(leader.port) as connection:
                    batches = connection.fetch(topic, index, min(expected))[2]
                for batch in whole_batches(batches):
                    offset, content = int.from_bytes(batch[:8]), batch[CHECKSUM_AT:]
                    require(expected.pop(offset, content) == content, f"{topic}-{index} has another batch at offset {offset}")
            return not expected

        until(PATIENCE, f"every acknowledged batch of {topic}-{index}", read_more)


def expire(cluster: Cluster, topic: str) -> None:
    Partition(cluster.nodes[1].port, topic).configure({"retention.ms": 1000})


def delete_topic(cluster: Cluster, topic: str) -> None:
    with Connection(cluster.nodes[1].port) as connection:
        require(connection.delete_topic(topic) == 0, f"{topic} was not deleted")


def delete_all_records(cluster: Cluster, topic: str) -> None:
    def is_deleted(index: int) -> bool:
        with Connection(cluster.nodes[placements_of(cluster, topic)[index].leader].port) as connection:
            return bool(delete_records(connection, topic, index, -1)[0] == 0)

    for index in range(len(ASSIGNMENT)):
        until(PATIENCE, f"DeleteRecords on {topic}-{index}", lambda index=index: is_deleted(index))


def fill_topic(cluster: Cluster, topic: str, batches: list[bytes]) -> Written:
    cluster.create_topic(topic, ASSIGNMENT)
    damage.wait_in_sync(cluster, topic)
    written = fill(cluster.nodes, topic, len(ASSIGNMENT), batches)
    check_readable(cluster, topic, written)
    return written


def fill_and_free(cluster: Cluster, topic: str, batches: list[bytes], remedy: Callable[[Cluster, str], None], disk_bytes: int) -> str:
    written = fill_topic(cluster, topic, batches)
    free = ", ".join(f"{free_bytes(node.data) / MIB:.1f}" for node in cluster.nodes.values())
    begun = time.monotonic()
    remedy(cluster, topic)
    wait_writable(cluster.nodes, "probe", range(len(ASSIGNMENT)), batches[0])
    seconds = time.monotonic() - begun
    until(PATIENCE, "free disks", lambda: all(usable_bytes(node) > disk_bytes // 2 for node in cluster.nodes.values()))
    damage.wait_in_sync(cluster, "probe")
    size = sum(len(batch) for _, _, batch in written)
    return f"{topic}: full after {size / sum(map(len, batches)):.1f} times the index, with {free} MiB free; writable after {seconds:.1f} s"


def hand_over(cluster: Cluster, batches: list[bytes], earlier: str | None) -> str:
    """Each of the other servers must lead, and serve what was written."""
    written = fill_topic(cluster, "handed-over", batches)
    cluster.end(1)
    cluster.nodes[1].start("apache")
    if earlier:
        cluster.end(2)
        cluster.nodes[2].binary = earlier
        cluster.nodes[2].start()
    damage.wait_in_sync(cluster, "handed-over")
    cluster.end(3)
    until(PATIENCE, "leaders on the other nodes", lambda: all(one.leader in (1, 2) for one in placements_of(cluster, "handed-over")))
    check_readable(cluster, "handed-over", written)
    return "Apache Kafka" + (" and the earlier release" if earlier else "") + " took over full directories"


def run(binary: str, earlier: str | None, apache: Apache, folder: str, disk_bytes: int = 192 * MIB) -> str:
    records = read_index(folder, None)
    batches = [batch_of(records[at : at + RECORDS_PER_BATCH]) for at in range(0, len(records), RECORDS_PER_BATCH)]
    with ExitStack() as stack:
        cluster = start_cluster(stack, folder, binary, dict.fromkeys((1, 2, 3), disk_bytes), {}, *LEVELS_OF_4_3)
        cluster.create_topic("probe", ASSIGNMENT)
        lines = [fill_and_free(cluster, topic, batches, remedy, disk_bytes)
                 for topic, remedy in (("retention", expire), ("topic-deletion", delete_topic), ("delete-records", delete_all_records))]
        for node in cluster.nodes.values():
            output = damage.content(node.log).decode(errors="replace")
            require(output.count("Kafka Server started") == 1 and "no space left" not in output.lower(), f"node {node.number}: {output[-3000:]}")
            node.apache = apache
        lines.append(hand_over(cluster, batches, earlier))
    return f"{len(records)} packages; " + "; ".join(lines)


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--disk-mib", type=int, default=192)

    def work(given: argparse.Namespace, apache: Apache, folder: str) -> str:
        require(is_available(), "small disks need root and loop devices")
        return run(given.binary, os.environ.get("HIGHWATER_EARLIER"), apache, folder, given.disk_mib * MIB)

    return int(run_alone("full-disks", parser, work))


if __name__ == "__main__":
    sys.exit(main())
