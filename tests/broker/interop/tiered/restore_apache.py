"""What Apache Kafka has uploaded with Aiven's plug-in, compressed and encrypted, is restored into a new Highwater node. Apache Kafka then takes
that node over and reads the restored topic: `restore_apache.py --binary PATH --jars DIR --classes DIR --plug-in DIR`."""

import argparse
import os
import sys
from contextlib import closing

from tests.broker.interop.tiered.tiered_fixture import PLUG_IN_RELEASE, TOPIC
from tests.harness import corpus as corpora
from tests.harness.apache.interop_node import Conversation, run_alone
from tests.harness.node import Node
from tests.harness.servers import Apache
from tests.harness.storage.tiered_restore import rows_of, tiered
from tests.harness.storage.tiering import EARLIEST, LATEST, TIERED_TOPIC, Partition, directory_store, encryption, intervals, plug_in
from tests.harness.waiting import PATIENCE, until

ENTRIES = 3000


def run(binary: str, apache: Apache, folder: str, plug_in_jars: str) -> str:
    root = os.path.join(folder, "store")
    os.mkdir(root)
    settings = plug_in(1, 64 << 10) | directory_store(root) | intervals(500) | encryption(os.path.join(folder, "key"))
    settings |= {"remote.log.storage.manager.class.path": f"{plug_in_jars}/*", "rsm.config.compression.enabled": "true", "rsm.config.key.prefix": "a/b-",
                 "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
    corpus = corpora.build(folder, ENTRIES)
    server = apache.of_release(PLUG_IN_RELEASE)
    original, restored = (Node(os.path.join(folder, kind), binary, settings, apache=server, kind=kind) for kind in ("apache", "highwater"))
    try:
        with closing(Conversation(apache, os.path.join(folder, "load.log"), "RestoreLoad", TOPIC, 1, corpus.path)) as load:
            original.format()
            original.start()
            log = Partition(original.port, TOPIC)
            log.create(TIERED_TOPIC | {"internal.segment.bytes": 200_000})
            load("connect", original.bootstrap)
            load("write", ENTRIES * 2 // 3)
            log.wait_tiered(ENTRIES // 2)
            original.kill()

            restored.format(None, "--release-version", PLUG_IN_RELEASE)
            restored.start()
            (row,) = rows_of(tiered(binary, "restore", restored.config, restored.port, "--accept-loss",
                                    "--set", "internal.segment.bytes=200000", "--set", "local.retention.bytes=1"))
            assert row["first_offset"] == 0 and row["last_offset"] >= ENTRIES // 2, row
            load("restored", row["last_offset"])
            load("connect", restored.bootstrap)
            found = load("check")
            assert restored.stop() == 0

            restored.start("apache")
            log = Partition(restored.port, TOPIC)
            end = log.offset(LATEST)
            assert load("check") == found
            load("lag")
            load("write", ENTRIES)
            log.wait_tiered(end)
            load("check")
            assert [row["result"] for row in rows_of(tiered(binary, "verify", restored.config, restored.port, "--content"))] == ["equal"]
            # Its retention passes the skipped offsets.
            log.configure({"retention.ms": 1})
            until(PATIENCE, "the expiry of the restored records", lambda: log.offset(EARLIEST) >= end)
    finally:
        original.kill()
        restored.kill()
    return f"the objects of Aiven's plug-in are restored, and Apache Kafka reads the restored topic: {found}"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--plug-in", required=True, help="the folder with the jars of Aiven's plug-in")
    sys.exit(run_alone("tiered-restore-apache", parser, lambda given, apache, folder: run(given.binary, apache, folder, given.plug_in)))
