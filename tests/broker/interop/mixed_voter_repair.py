"""A voter that lost its metadata log copies it from an Apache leader, follows that leader while its disk hangs, and is then replaced
by Apache Kafka: `mixed_voter_repair.py --binary PATH --jars DIR --classes DIR`."""

import argparse
import os
import sys

from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import Cluster, placements_on
from tests.harness.faults.faulty_disk import FaultyDisk
from tests.harness.node import BOTH
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

APACHE, HARMED, LAGGING = 1, 2, 3
TOPIC_ALREADY_EXISTS = 36


def create(quorum: Cluster, topic: str) -> None:
    with Connection(quorum.nodes[APACHE].port) as connection:
        until(PATIENCE, f"the creation of {topic}", lambda: connection.create_topic(topic, 1) in (0, TOPIC_ALREADY_EXISTS))


def wait_known(quorum: Cluster, topic: str) -> None:
    until(PATIENCE, f"{topic} on node {HARMED}", lambda: bool(placements_on(quorum.nodes[HARMED], topic)))


def run(binary: str, apache: Apache, folder: str) -> str:
    disk = FaultyDisk(folder)
    with Cluster(folder, binary, apache, {APACHE: "apache", HARMED: "highwater", LAGGING: "highwater"}, roles=BOTH, dynamic=True) as quorum:
        harmed = quorum.nodes[HARMED]
        quorum.kill(LAGGING)
        create(quorum, "before")
        quorum.kill(HARMED)
        os.truncate(os.path.join(harmed.metadata, f"{0:020}.log"), 0)
        harmed.environment = disk.environment
        quorum.start([HARMED, LAGGING])
        harmed.environment = None
        wait_known(quorum, "before")
        if quorum.leader() != APACHE:
            raise RuntimeError("a voter that lacked records was elected")

        disk.hang(harmed.data)
        create(quorum, "unwritten")
        create(quorum, "in-memory")
        wait_known(quorum, "in-memory")
        disk.heal()

        quorum.end(HARMED)
        harmed.kind = "apache"
        quorum.start([HARMED])
        wait_known(quorum, "in-memory")
    return "a voter is repaired from an Apache leader, follows it without its disk, and is taken over"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    return int(run_alone("mixed-voter-repair", parser, lambda given, apache, folder: run(given.binary, apache, folder)))


if __name__ == "__main__":
    sys.exit(main())
