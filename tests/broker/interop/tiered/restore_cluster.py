"""The package index, with transactions and a consumer group, on three nodes and MinIO. All nodes are killed and their disks erased, and a new
cluster is restored from the bucket: `restore_cluster.py --binary PATH --jars DIR --classes DIR`.

It must return every uploaded record at its offset, show no aborted one, and let the group resume without a gap. The first time, uploads
stop amid the load, so the logs end within transactions and the offsets of the group lie beyond them. Then the restored cluster is lost too."""

import argparse
import json
import os
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from tests.broker.interop.tiered.tiered_fixture import CLUSTER, TOPIC, s3_store
from tests.broker.interop.word_count import await_in_sync
from tests.harness import corpus as corpora
from tests.harness.apache.interop_node import Conversation, run_alone
from tests.harness.clusters import Cluster, placements_of
from tests.harness.node import BOTH
from tests.harness.servers import Apache
from tests.harness.storage.targets import Minio
from tests.harness.storage.tiered_restore import rows_of, tiered
from tests.harness.storage.tiering import LAST_UPLOADED, LATEST, TIERED_TOPIC, Partition, intervals, plug_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

ASSIGNMENT = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]


def offsets(cluster: Cluster, which: int) -> list[int]:
    running = {node.number for node in cluster.running()}
    places = until(PATIENCE, "the leaders", lambda: len(found := placements_of(cluster, TOPIC)) == 3 and {one.leader for one in found} <= running and found)
    return [Partition(cluster.nodes[place.leader].port, TOPIC, index).offset(which) for index, place in enumerate(places)]


def tool(cluster: Cluster, command: str, *options: str) -> list[dict[str, object]]:
    node = cluster.running()[0]
    return rows_of(tiered(cluster.binary, command, node.config, node.port, *options, timeout=10 * PATIENCE))


def wait_saved(minio: Minio, committed: str) -> None:
    """A restore needs an object of every coordinator, and each saves at its own time."""
    def has_group(path: str) -> bool:
        entries = json.loads(minio.read(path))["offsets"]
        return [entry[3] for entry in entries if entry[0] == "readers"] == [int(word) for word in committed.split()]

    def is_saved() -> bool:
        folders = [os.path.dirname(path) for path in minio.paths("tiered/highwater/groups") if has_group(path)]
        return any(len(minio.paths(folder)) == CLUSTER["offsets.topic.num.partitions"] for folder in folders)

    until(PATIENCE, "the saved offsets of the group", is_saved)


def erase(cluster: Cluster) -> None:
    cluster.close()
    for node in cluster.nodes.values():
        shutil.rmtree(node.data)


def restore(cluster: Cluster, load: Conversation, uploaded: list[int], *options: str) -> list[int]:
    """Returns the last offsets."""
    with Connection(cluster.nodes[1].port) as connection:
        until(PATIENCE, "three brokers", lambda: len(connection.metadata([])[0]) == 3)
    rows = tool(cluster, "restore", "--accept-partial-transactions", *options)
    last = [int(str(row["last_offset"])) for row in rows]
    assert [row["first_offset"] for row in rows] == [0, 0, 0] and all(got >= wanted for got, wanted in zip(last, uploaded, strict=True)), (rows, uploaded)
    assert all(len(place.replicas) == 3 for place in placements_of(cluster, TOPIC))
    for row in rows:
        print(f"     partition {row['partition']}: offsets 0 to {row['last_offset']} in {row['segments']} segments; {row['notes']}", flush=True)
    load("restored", *last)
    load("connect", ",".join(node.bootstrap for node in cluster.brokers()))
    print(f"     {load('check')}", flush=True)
    load("lag")
    return last


def run(binary: str, apache: Apache, folder: str) -> str:
    corpus = corpora.build(folder)
    with Minio() as minio, closing(Conversation(apache, os.path.join(folder, "load.log"), "RestoreLoad", TOPIC, 3, corpus.path)) as load:
        settings = CLUSTER | plug_in(3, 256 << 10) | s3_store(minio) | intervals(200)
        settings |= {"highwater.remote.upload.interval.ms": 3000, "group.initial.rebalance.delay.ms": 0}

        def new_cluster(name: str) -> Cluster:
            return Cluster(os.path.join(folder, name), binary, None, dict.fromkeys((1, 2, 3), "highwater"), settings, roles=BOTH)

        with new_cluster("original") as cluster:
            Partition(cluster.nodes[1].port, TOPIC).create(TIERED_TOPIC | {"segment.bytes": 1 << 20}, ASSIGNMENT)
            load("connect", ",".join(node.bootstrap for node in cluster.brokers()))
            load("write", corpus.records // 4)
            cluster.kill(1)
            load("write", corpus.records // 2)
            cluster.start([1])
            await_in_sync(cluster)
            before = offsets(cluster, LATEST)
            with ThreadPoolExecutor(1) as pool:
                writing = pool.submit(load, "write", corpus.records * 3 // 4)
                until(PATIENCE, "uploads amid the load", lambda: all(now > then for now, then in zip(offsets(cluster, LAST_UPLOADED), before)))
                Partition(cluster.nodes[1].port, TOPIC).configure({"local.retention.bytes": -2, "remote.log.copy.disable": "true"})
                writing.result()
            wait_saved(minio, load("consume"))
            uploaded = offsets(cluster, LAST_UPLOADED)
            erase(cluster)
        originals = set(minio.paths("tiered"))

        with new_cluster("restored") as cluster:
            restore(cluster, load, uploaded, "--set", "remote.log.copy.disable=false", "--set", "local.retention.bytes=1")
            load("write", corpus.records * 7 // 8)
            committed = load("consume")
            cluster.kill(2)
            load("write", corpus.records)
            load("check")
            ends = offsets(cluster, LATEST)
            until(PATIENCE, "the upload of all records", lambda: all(last + 1 >= end for last, end in zip(offsets(cluster, LAST_UPLOADED), ends)))
            wait_saved(minio, committed)
            assert {row["result"] for row in tool(cluster, "verify", "--content")} == {"equal"}
            assert originals <= set(minio.paths("tiered"))
            second = str(cluster.cluster_id)
            erase(cluster)

        with new_cluster("again") as cluster:
            restore(cluster, load, [end - 1 for end in ends], "--from-cluster", second)
            load("consume")
            load("gaps")
            found = load("check")
    return f"{corpus.records} packages; two restores from the bucket alone: {found}; the group skipped none"


if __name__ == "__main__":
    sys.exit(run_alone("tiered-restore", argparse.ArgumentParser(description=__doc__), lambda given, apache, folder: run(given.binary, apache, folder)))
