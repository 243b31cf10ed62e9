"""Apache Kafka with Aiven's plug-in continues on a node whose `__remote_log_metadata` has fences, claims and replaced segments:
`fences.py --binary PATH --jars DIR --classes DIR --plug-in DIR`."""

import argparse
import sys
from pathlib import Path

from tests.broker.interop.tiered.tiered_fixture import PLUG_IN_RELEASE, TOPIC
from tests.harness.apache.interop_node import run_alone
from tests.harness.node import Node
from tests.harness.servers import Apache
from tests.harness.storage.tiering import LAST_UPLOADED, LATEST, TIERED_TOPIC, Partition, directory_store, intervals, objects_in, plug_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, delete_records, record_batch


def run(binary: str, apache: Apache, folder: str, plug_in_jars: str) -> str:
    root = Path(folder, "store")
    root.mkdir()
    settings = plug_in(1, 1024) | directory_store(root) | intervals(100) | {"remote.log.storage.manager.class.path": f"{plug_in_jars}/*"}
    node = Node(f"{folder}/node", binary, settings, apache=apache.of_release(PLUG_IN_RELEASE))
    log, written = Partition(node.port, TOPIC), list[bytes]()

    def write(count: int) -> None:
        """Six records fill a segment."""
        log.offset(LATEST)
        with Connection(node.port) as client:
            for number in range(len(written), len(written) + count):
                written.append(b"%05d" % number * 118)
                assert client.produce_batch(TOPIC, 0, record_batch(written[-1:])) == (0, number)

    try:
        node.format(None, "--release-version", PLUG_IN_RELEASE)
        node.start()
        log.create(TIERED_TOPIC | {"internal.segment.bytes": 4000, "local.retention.bytes": -2})
        write(26)
        until(PATIENCE, "the uploads", lambda: log.offset(LAST_UPLOADED) == 23)
        log.configure({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        until(PATIENCE, "an empty store", lambda: not objects_in(root, TOPIC))
        log.configure({"remote.storage.enable": "true"})
        until(PATIENCE, "the uploads", lambda: log.offset(LAST_UPLOADED) == 23)
        objects = objects_in(root, TOPIC)
        for path in (objects[1], *objects[6:9]):  # one replaced segment is deleted, and the record of the other stays
            path.unlink()
        log.configure({"local.retention.bytes": 1})
        log.wait_tiered(23)
        until(PATIENCE, "the deletion of the replaced segment", lambda: not objects[0].exists())
        assert node.stop() == 0
        metadata = b"".join(path.read_bytes() for path in Path(node.data).glob("__remote_log_metadata-*/*.log"))
        assert b"highwater.fence" in metadata and b"highwater.claim" in metadata
        # Until it has read the metadata, Apache Kafka answers remote fetches with UNKNOWN_SERVER_ERROR.
        node.start("apache").wait_for("Initialized for all the 1 assigned user-partitions")
        assert log.values() == written
        write(6)
        log.wait_tiered(29)
        with Connection(node.port) as client:
            assert delete_records(client, TOPIC, 0, 24) == (0, 24)
        until(PATIENCE, "Apache's deletions", lambda: {int(path.name[:20]) for path in objects_in(root, TOPIC)} == {24})
        node.stop()
        node.start("highwater")
        assert log.values(24) == written[24:]
    finally:
        node.kill()
    return "Apache Kafka reads, uploads and deletes beside fences, claims and replaced segments"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--plug-in", required=True, help="the folder with the jars of Aiven's plug-in")
    sys.exit(run_alone("tiered-fences", parser, lambda given, apache, folder: run(given.binary, apache, folder, given.plug_in)))
