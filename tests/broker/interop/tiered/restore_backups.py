"""The package index, with transactions and a consumer group, in a tiered and a local topic on three nodes and MinIO. All nodes are backed up,
as much is written again, and every disk is erased: `restore_backups.py --binary PATH --jars DIR --classes DIR`.

The procedure of docs/storage/restore-node.md for the whole cluster must return all that a backup or the bucket has, at its offsets. Then the local topic
is deleted, and restored while the tiered one is written."""

import argparse
import json
import os
import shutil
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from tests.broker.interop.tiered.tiered_fixture import CLUSTER, s3_store
from tests.broker.support import recovery_page as page
from tests.harness import corpus as corpora
from tests.harness.apache.interop_node import Conversation, run_alone
from tests.harness.clusters import Cluster, placements_of
from tests.harness.node import BOTH, Node
from tests.harness.servers import Apache
from tests.harness.storage.targets import Minio
from tests.harness.storage.tiered_restore import shown
from tests.harness.storage.tiering import LAST_UPLOADED, LATEST, TIERED_TOPIC, Partition, intervals, plug_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

TIERED, LOCAL = "packages", "orders"
ASSIGNMENT = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]


def leaders(cluster: Cluster, topic: str) -> list[Partition]:
    places = until(PATIENCE, f"the leaders of {topic}", lambda: len(found := placements_of(cluster, topic)) == 3 and all(one.leader >= 0 for one in found) and found)
    return [Partition(cluster.nodes[place.leader].port, topic, index) for index, place in enumerate(places)]


def offsets(cluster: Cluster, topic: str, which: int = LATEST) -> list[int]:
    return [partition.offset(which) for partition in leaders(cluster, topic)]


def shell(node: Node, script: str, check: bool = True) -> str:
    """In the node's folder, which has `server.properties` and `data`. Empty after a failure, unless that is raised."""
    environment = {**os.environ, "PATH": f"{os.path.dirname(node.binary)}:{os.environ['PATH']}"}
    done = subprocess.run(["bash", "-ec", script.replace("localhost:9092", node.bootstrap)], cwd=node.folder, env=environment,
                          capture_output=True, text=True, timeout=10 * PATIENCE)
    if check and done.returncode != 0:
        raise RuntimeError(f"{script}ended with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout + done.stderr if done.returncode == 0 else ""


def last_in_bucket(minio: Minio) -> list[int]:
    last = [-1] * len(ASSIGNMENT)
    for path in minio.paths("tiered"):
        if f"/{TIERED}-" in path and path.endswith(".rsm-manifest"):
            index = int(path.split("/")[-2])
            last[index] = max(last[index], json.loads(minio.read(path))["remoteLogSegmentMetadata"]["endOffset"])
    return last


def run(binary: str, apache: Apache, folder: str) -> str:
    corpus = corpora.build(folder)
    part = corpus.records * 2 // 5
    with (Minio() as minio, ThreadPoolExecutor(2) as pool,
          closing(Conversation(apache, os.path.join(folder, "tiered.log"), "RestoreLoad", TIERED, 3, corpus.path)) as tiered,
          closing(Conversation(apache, os.path.join(folder, "local.log"), "RestoreLoad", LOCAL, 3, corpus.path)) as local):
        settings = CLUSTER | plug_in(3, 256 << 10) | s3_store(minio) | intervals(200) | {"group.initial.rebalance.delay.ms": 0}

        def both(*words: object) -> list[str]:
            return list(pool.map(lambda load: load(*words), (tiered, local)))

        with Cluster(folder, binary, None, dict.fromkeys((1, 2, 3), "highwater"), settings, roles=BOTH) as cluster:
            first, servers = cluster.nodes[1], ",".join(node.bootstrap for node in cluster.brokers())
            Partition(first.port, TIERED).create(TIERED_TOPIC | {"segment.bytes": 1 << 20}, ASSIGNMENT)
            Partition(first.port, LOCAL).create({"segment.bytes": 1 << 20}, ASSIGNMENT)
            both("connect", servers)
            both("write", part // 2)
            for load in (tiered, local):
                load("consume")
            both("write", part)
            both("check")  # its read_committed consumer waits for the last markers
            backed_up = {topic: offsets(cluster, topic) for topic in (TIERED, LOCAL)}
            for node in cluster.nodes.values():
                shell(node, page.BACK_UP)
            both("write", 2 * part)
            until(PATIENCE, "uploads behind the backup", lambda: all(last > end for last, end in zip(offsets(cluster, TIERED, LAST_UPLOADED), backed_up[TIERED])))
            cluster.close()
            uploaded = last_in_bucket(minio)

            began = time.monotonic()
            for node in cluster.nodes.values():
                shutil.rmtree(node.data)
                shell(node, page.RESTORE_ALL.replace("--whole-cluster", "--whole-cluster --own-remote-storage"))
            cluster.start()
            print(shell(first, page.TAKE_OVER_ALL), flush=True)
            until(PATIENCE, "a healthy cluster", lambda: shell(first, "highwater status -b localhost:9092", check=False))
            print(f"     the cluster was healthy after {time.monotonic() - began:.1f} s. The backups ended at {backed_up}, the bucket at {uploaded}", flush=True)
            tiered("restored", *uploaded)
            local("restored", *(end - 1 for end in backed_up[LOCAL]))
            both("connect", servers)
            print("".join(f"     {found}\n" for found in both("check")), end="", flush=True)
            tiered("consume")
            tiered("gaps")

            with Connection(first.port) as connection:
                assert connection.delete_topic(LOCAL) == 0
            backups = " ".join(f"--backup {node.folder}/backups/monday" for node in cluster.nodes.values())
            writing, began = pool.submit(tiered, "write", corpus.records), time.monotonic()
            print(shell(first, page.RESTORE_TOPIC.splitlines()[-1].replace("--backup backups/monday", backups)), flush=True)
            print(f"     the topic was restored in {time.monotonic() - began:.1f} s; the other was {'written' if writing.done() else 'still being written'}", flush=True)
            writing.result()
            assert offsets(cluster, LOCAL) == [end + 1_000_000_000 for end in backed_up[LOCAL]]
            local("copied")
            local("connect", servers)
            local("write", corpus.records)
            for load in (tiered, local):
                found = load("check")
                load("consume")
                load("gaps")

            shell(first, f"highwater topic restore {TIERED} -c server.properties {backups} --to copy -b localhost:9092")
            for original, copy, last in zip(leaders(cluster, TIERED), leaders(cluster, "copy"), uploaded):
                wanted, copied = ([record for record in shown(log) if record[0] <= last] for log in (original, copy))
                assert wanted == copied, (len(wanted), len(copied))
            assert "equal" in shell(first, page.VERIFY)
    return f"{corpus.records} packages in each topic; the restored local topic: {found}; the groups skipped none"


if __name__ == "__main__":
    sys.exit(run_alone("restore-backups", argparse.ArgumentParser(description=__doc__), lambda given, apache, folder: run(given.binary, apache, folder)))
