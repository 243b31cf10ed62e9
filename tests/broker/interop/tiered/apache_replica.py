"""The takeover of a replica that Apache Kafka has built from the store inside an aborted transaction:
`apache_replica.py --binary PATH --jars DIR --classes DIR --plug-in DIR`.

Apache Kafka replaces the producer snapshot that it has downloaded by an empty one (KAFKA-14467). Its transaction index then lacks the
transaction's remote records."""

import argparse
import sys
from contextlib import closing
from pathlib import Path

from tests.broker.interop.rolling_takeover import replace
from tests.broker.interop.tiered.tiered_fixture import PLUG_IN_RELEASE
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import Cluster, placement_of
from tests.harness.node import BOTH
from tests.harness.storage.tiered_restore import rows_of, tiered
from tests.harness.storage.tiering import LATEST, LOCAL_START, TIERED_TOPIC, Partition, directory_store, intervals, plug_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, record_batch
from tests.harness.wire.txn_client import Producer

# Where the segment with the abort marker is when Highwater starts.
TOPICS = ("local", "uploaded")
# Six records fill a segment.
PLAIN, ABORTED = b"p" * 590, b"a" * 590


def write_plain(log, count):
    with Connection(log.port) as client:
        for _ in range(count):
            assert client.produce_batch(log.topic, 0, record_batch([PLAIN]))[0] == 0


def abort_across_segments(log):
    """Offsets 3 to 7 are aborted, and the local log starts at 6."""
    log.create(TIERED_TOPIC | {"internal.segment.bytes": 4000}, [[1]])
    log.offset(LATEST)
    write_plain(log, 3)
    with closing(Speaker(log.port)) as speaker:
        producer = Producer(speaker, log.topic, joins=True)
        assert producer.begin() == 0
        for _ in range(5):
            assert producer.put(log.topic, 0, [ABORTED]) == 0
        assert producer.end(commits=False) == 0
    log.wait_tiered(5)
    assert log.offset(LOCAL_START) == 6


def move(cluster, topic, number):
    log = Partition(cluster.nodes[number].port, topic)
    log.reassign([number])
    until(PATIENCE, f"the move of {topic}", lambda: placement_of(cluster, topic).replicas == [number])
    return log


def run(binary, apache, folder, plug_in_jars):
    root = Path(folder, "store")
    root.mkdir()
    settings = plug_in(1, 1024) | directory_store(root) | intervals(100) | {"remote.log.storage.manager.class.path": f"{plug_in_jars}/*"}
    settings |= {"transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1}
    kinds, roles = {1: "highwater", 2: "apache"}, {1: BOTH, 2: "broker"}
    with closing(Cluster(folder, binary, apache.of_release(PLUG_IN_RELEASE), kinds, settings, roles=roles)) as cluster:
        cluster.format("--release-version", PLUG_IN_RELEASE)
        cluster.start([1])
        for topic in TOPICS:
            abort_across_segments(Partition(cluster.nodes[1].port, topic))
        cluster.start([2])
        cluster.nodes[2].process.wait_for("Kafka Server started")
        local, uploaded = (move(cluster, topic, 2) for topic in TOPICS)
        assert local.values() == uploaded.values() == [PLAIN] * 3 + [ABORTED] * 3, "Apache Kafka no longer has this fault"
        write_plain(uploaded, 6)
        uploaded.wait_tiered(8)
        replace(cluster, 2)
        assert local.values() == [PLAIN] * 3
        write_plain(local, 6)
        local.wait_tiered(8)
        assert local.values() == [PLAIN] * 9
        # Apache Kafka's unencrypted indexes have no checksum, so Highwater reads the markers instead.
        assert uploaded.values() == [PLAIN] * 9
        node = cluster.nodes[1]
        rows_of(tiered(binary, "verify", node.config, node.port, "--content", "--topic", "local"), 0)
        (row,) = rows_of(tiered(binary, "verify", node.config, node.port, "--content", "--topic", "uploaded"), 1)
        assert "its transaction index contradicts the batch at offset 8" in " ".join(row["findings"]), row
    return "Highwater hides the aborted records that Apache Kafka showed on the same replica"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--plug-in", required=True, help="the folder with the jars of Aiven's plug-in")
    sys.exit(run_alone("tiered-replica", parser, lambda given, apache, folder: run(given.binary, apache, folder, given.plug_in)))
