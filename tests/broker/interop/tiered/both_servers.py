"""A tiered cluster of Apache Kafka with Aiven's plug-in is taken over node by node and given back, with an unchanged server.properties:
`both_servers.py --binary PATH --jars DIR --classes DIR --plug-in DIR [--transformed]`.

After each step the replaced node leads one partition of three replicas, and a partition of one replica is reassigned to it, so that
it builds that replica from the store. It then uploads new segments and serves all older ones, whichever server uploaded them."""

import argparse
import os
import sys
from contextlib import closing

from tests.broker.interop.rolling_takeover import NODES, SETTINGS, Operator, replace
from tests.broker.interop.tiered.tiered_fixture import CLUSTER, PLUG_IN_RELEASE, TOPIC, Lab, check_manifest
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import Cluster, placements_of
from tests.harness.node import BOTH
from tests.harness.servers import Apache
from tests.harness.storage.tiering import LATEST, Partition, directory_store, encryption, intervals, objects_in, plug_in
from tests.harness.waiting import PATIENCE, until

ASSIGNMENT = [[1, 2, 3], [2, 3, 1], [3, 1, 2], [3, 1, 2]]
MOVING, ENTRIES = 3, 14_000
ELECT_LEADERS = 43


def lead(cluster: Cluster, number: int) -> None:
    """That node gets the moving partition, and all partitions get their first replica as leader."""
    Partition(cluster.nodes[number].port, TOPIC, MOVING).reassign([number])

    def elected() -> bool:
        Partition(cluster.nodes[number].port, TOPIC).call(ELECT_LEADERS, 2, {"TopicPartitions": None, "TimeoutMs": 60_000})
        places = placements_of(cluster, TOPIC)
        return [place.leader for place in places] == [*NODES, number] and places[MOVING].replicas == [number]

    until(PATIENCE, f"node {number} leading its partitions", elected)


def tier_everything(lab: Lab) -> None:
    """Makes the moving partition's local log start outside a transaction. Apache Kafka deletes the producer snapshot that it has downloaded
    for a new replica (KAFKA-14467), and then shows the aborted records of a transaction that was open there."""
    moving = lab.leaders()[MOVING]
    moving.configure({"local.retention.ms": 1})
    moving.wait_tiered(moving.offset(LATEST) - 1)
    moving.configure({"local.retention.ms": -2})


def run(binary: str, apache: Apache, folder: str, plug_in_jars: str, transformed: bool) -> str:
    root = os.path.join(folder, "store")
    os.mkdir(root)
    settings = SETTINGS | CLUSTER | plug_in(3, 64 << 10) | directory_store(root) | intervals(500)
    settings["remote.log.storage.manager.class.path"] = f"{plug_in_jars}/*"
    if transformed:
        settings |= encryption(os.path.join(folder, "key")) | {"rsm.config.compression.enabled": "true", "rsm.config.key.prefix": "cluster/a-",
                                                               "rsm.config.custom.metadata.fields.include": "REMOTE_SIZE,OBJECT_PREFIX,OBJECT_KEY"}
    steps = (None, *NODES, *NODES)
    with Cluster(folder, binary, apache.of_release(PLUG_IN_RELEASE), dict.fromkeys(NODES, "apache"), settings, roles=BOTH) as cluster:
        with closing(Lab(cluster, apache, ASSIGNMENT, {"internal.segment.bytes": 200_000}, len(steps), ENTRIES)) as lab:
            for number in steps:
                if number is not None:
                    replace(cluster, number)
                    Operator(cluster).until_whole()
                    if cluster.nodes[number].kind == "apache":
                        tier_everything(lab)
                lead(cluster, number or NODES[-1])
                ends = lab.ends()
                lab.begin()
                found = lab.finish()
                lab.wait_tiered(ends)
                print(f"     {' '.join(node.kind for node in cluster.nodes.values())}: {found}", flush=True)
    manifests = [path for path in objects_in(root, TOPIC) if path.suffix == ".rsm-manifest" and path.stat().st_size > 0]
    for path in manifests:
        check_manifest(path.read_bytes(), settings)
    return f"a tiered cluster is taken over and given back, {'compressed and encrypted' if transformed else 'plain'}: {len(manifests)} remote segments"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--plug-in", required=True, help="the folder with the jars of Aiven's plug-in")
    parser.add_argument("--transformed", action="store_true", help="compress and encrypt, with a key prefix and custom metadata")
    sys.exit(run_alone("tiered-takeover", parser, lambda given, apache, folder: run(given.binary, apache, folder, given.plug_in, given.transformed)))
