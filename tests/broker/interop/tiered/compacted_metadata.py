"""Retention churns through segments until `__remote_log_metadata` is compacted. After a crash, and then with Apache Kafka, a topic whose
only records in it are the copies is read: `compacted_metadata.py --binary PATH --jars DIR --classes DIR --plug-in DIR [--released PATH]`."""

import argparse
import os
import sys
from pathlib import Path

from tests.broker.interop.tiered.tiered_fixture import PLUG_IN_RELEASE
from tests.harness.apache.interop_node import run_alone
from tests.harness.cases.tiered_case import METADATA, SETTINGS
from tests.harness.node import Node
from tests.harness.servers import Apache
from tests.harness.storage.tiering import EARLIEST, LATEST, TIERED_TOPIC, Partition, directory_store, objects_in, plug_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, produce_when_led

SEGMENT_PER_RECORD = TIERED_TOPIC | {"internal.segment.bytes": 1000}


def write(log: Partition, count: int) -> list[bytes]:
    values = [b"%0600d" % number for number in range(count)]
    with Connection(log.port) as client:
        ends = [produce_when_led(client, log.topic, 0, [value]) for value in values]
    assert {error for error, _ in ends} == {0}, ends
    log.wait_tiered(ends[-1][1] - 1)
    return values


def run(given: argparse.Namespace, apache: Apache, folder: str) -> str:
    root = os.path.join(folder, "store")
    os.mkdir(root)
    settings = plug_in(1, 1024) | directory_store(root) | SETTINGS | {"remote.log.storage.manager.class.path": f"{given.plug_in}/*"}
    node = Node(os.path.join(folder, "node"), given.binary, settings, apache=apache.of_release(PLUG_IN_RELEASE))
    kept, churned, metadata = (Partition(node.port, topic) for topic in ("kept", "churned", METADATA))
    try:
        node.format(None, "--release-version", PLUG_IN_RELEASE)
        node.start()
        kept.create(SEGMENT_PER_RECORD)
        churned.create(SEGMENT_PER_RECORD | {"retention.bytes": 50_000})
        values = write(kept, 20)
        while metadata.offset(EARLIEST) == 0:
            write(churned, 50)
        start, end = metadata.offset(EARLIEST), metadata.offset(LATEST)
        node.kill()
        for kind, binary in [("highwater", given.binary), ("highwater", given.released), ("apache", given.binary), ("highwater", given.binary)]:
            if binary is None:
                continue
            node.binary = os.path.abspath(binary)
            node.start(kind)
            values += write(kept, 2)
            assert kept.values() == values, f"{kind} reads other records"
            node.stop()
        node.start()
        churned.configure({"retention.bytes": 1})
        until(PATIENCE, "the deletion of all expired objects", lambda: not objects_in(root, "churned"))
    finally:
        node.kill()
    assert "second writer" not in Path(node.log).read_text()
    return f"{METADATA} keeps {end - start} of {end} records, and both servers read it"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--plug-in", required=True, help="the folder with the jars of Aiven's plug-in")
    parser.add_argument("--released", help="the program of an earlier release, which then reads it too")
    sys.exit(run_alone("compacted-metadata", parser, run))
