"""The package index in transactions on three nodes and MinIO, with 1 MiB segments and almost no local retention:
`kills.py --binary PATH --jars DIR --classes DIR`.

Each broker and the store are killed in turn, while a transaction is open and readers are amid remote segments. A read_committed consumer
and a share consumer must get exactly the committed records. In the end the topic is deleted, and the bucket must become empty."""

import argparse
import os
import sys
from contextlib import closing

from tests.broker.interop.tiered.tiered_fixture import CLUSTER, SHORT_TIMEOUT, TOPIC, Lab, check_manifest, s3_store
from tests.broker.interop.word_count import await_in_sync
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH
from tests.harness.servers import Apache
from tests.harness.storage.targets import Minio
from tests.harness.storage.tiering import LAST_UPLOADED, LOCAL_START, intervals, plug_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

VICTIMS = (None, 1, "store", 2, "store", 3, None)
ASSIGNMENT = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]


def without_store(lab: Lab, minio: Minio) -> None:
    """Writes go on, and no local segment is deleted that is not uploaded."""
    ends = lab.ends()
    minio.kill()
    lab.load("resume")
    until(PATIENCE, "further segments without the store", lambda: all(now > end + 1500 for now, end in zip(lab.ends(), ends)))
    for partition, end in zip(lab.leaders(), ends):
        assert partition.offset(LOCAL_START) <= partition.offset(LAST_UPLOADED) + 1 <= end
    minio.start()


def run(binary: str, apache: Apache, folder: str) -> str:
    with Minio() as minio:
        settings = CLUSTER | SHORT_TIMEOUT | plug_in(3, 256 << 10) | s3_store(minio) | intervals(200)
        with Cluster(folder, binary, None, dict.fromkeys((1, 2, 3), "highwater"), settings, roles=BOTH) as cluster:
            with closing(Lab(cluster, apache, ASSIGNMENT, {"segment.bytes": 1 << 20}, len(VICTIMS), None)) as lab:
                for victim in VICTIMS:
                    await_in_sync(cluster)
                    ends = lab.ends()
                    lab.begin()
                    if victim == "store":
                        without_store(lab, minio)
                    elif victim is not None:
                        lab.load("resume")
                        cluster.kill(victim)
                    found = lab.finish()
                    lab.wait_tiered(ends)
                    if isinstance(victim, int):
                        cluster.start([victim])
                    print(f"     killed: {victim}; {found}", flush=True)
            manifests = [path for path in minio.paths("tiered") if path.endswith(".rsm-manifest")]
            check_manifest(minio.read(manifests[0]), settings)
            local = max(sum(entry.name.endswith(".log") for entry in os.scandir(f"{cluster.nodes[1].data}/{TOPIC}-{index}")) for index in range(3))
            with Connection(cluster.nodes[1].port) as connection:
                assert connection.delete_topic(TOPIC) == 0
            until(PATIENCE, "an empty bucket", lambda: not [path for path in minio.paths("tiered") if TOPIC in path])
    return f"brokers and the store are killed in turn: {found}; {len(manifests)} remote segments, at most {local} local ones in a log"


if __name__ == "__main__":
    sys.exit(run_alone("tiered-kills", argparse.ArgumentParser(description=__doc__), lambda given, apache, folder: run(given.binary, apache, folder)))
