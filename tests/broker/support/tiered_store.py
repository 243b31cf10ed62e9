"""A cluster that tiers a topic, and others that restore it."""

import json
import shutil
import signal
import subprocess
from contextlib import closing
from pathlib import Path
from typing import Any

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run
from tests.harness.node import SINGLE_NODE
from tests.harness.paths import BINARY
from tests.harness.storage.tiered_restore import rows_of, saved_objects, tiered
from tests.harness.storage.tiering import (
    LAST_UPLOADED,
    LATEST,
    TIERED_TOPIC,
    Partition,
    directory_store,
    intervals,
    objects_in,
    plug_in,
)
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import record_batch
from tests.harness.wire.txn_client import Producer

TOPIC, METADATA = "history", "__remote_log_metadata"
SMALL_SEGMENTS = TIERED_TOPIC | {"internal.segment.bytes": 4000}


def value(number: int) -> bytes:
    """Six fill a segment."""
    return b"%05d" % (number % 100_000) * 114


def records(*numbers: range) -> list[tuple[int, bytes]]:
    return [(number, value(number)) for some in numbers for number in some]


class StoreTest(DocTest):
    def setUp(self) -> None:
        super().setUp()
        self.root = Path(self.folder, "store")
        self.root.mkdir()
        self.clusters = 0
        self.new_cluster()

    def new_cluster(self, *settings: str, prefix: str = "") -> None:
        """The node before it is gone for good."""
        if self.clusters > 0:
            self.node.stop(signal.SIGKILL)
        self.clusters += 1
        self.data = str(Path(self.folder, f"data-{self.clusters}"))
        store = {"highwater.remote.storage.url": f"file://{self.root}", "rlmm.config.remote.log.metadata.topic.num.partitions": 2}
        self.properties = self.config(**SINGLE_NODE, **intervals(20), **{
            **(plug_in(1, 1024) | directory_store(self.root) | {"rsm.config.key.prefix": prefix} if prefix else store),
            "remote.log.manager.task.retry.backoff.ms": 20, "offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 1})
        self.cluster_id = self.format(self.properties)
        self.start(*settings)

    def start(self, *settings: str) -> None:
        self.node = self.server(self.properties, *(word for setting in settings for word in ("--override", setting)))
        self.log = Partition(self.node.port, TOPIC)

    def restart(self, *settings: str) -> None:
        self.node.stop(signal.SIGKILL)
        self.start(*settings)

    def write(self, count: int, make: Any = value) -> None:
        first = self.log.offset(LATEST)
        with self.node.connect() as client:
            for number in range(first, first + count):
                self.assertEqual(client.produce_batch(TOPIC, 0, record_batch([make(number)])), (0, number))

    def fill(self) -> None:
        """Offsets 0 to 23 are in four remote segments only, and two more are local. An upload interval would close segments at other offsets."""
        self.log.create(SMALL_SEGMENTS)
        self.write(26)
        self.log.wait_tiered(23)
        self.wait_saved(24)

    def wait_saved(self, end: int, topic: str = TOPIC) -> None:
        until(PATIENCE, "the saved settings", lambda: any(
            (saved["clusterId"], saved["topic"]) == (self.cluster_id, topic) and saved["uploadedEndOffset"] >= end for saved in saved_objects(self.root, "topics")))

    def wait_groups(self, count: int) -> None:
        def are_saved() -> bool:
            groups = saved_objects(self.root, "groups")
            return (len(groups), sum(len(saved["offsets"]) for saved in groups)) == (2, count)

        until(PATIENCE, "the saved offsets", lambda: are_saved() and {saved["offsetsPartitions"] for saved in saved_objects(self.root, "topics")} == {2})

    def run_block(self, block: str) -> str:
        return str(self.shell(block.replace("localhost:9092", self.node.bootstrap)))

    def write_transactions(self) -> list[tuple[int, bytes]]:
        """An abort has its marker two segments later, and the last uploaded segment ends within two transactions. Returns what may be shown."""
        with closing(Speaker(self.node.port)) as speaker:
            a, b = (Producer(speaker, name, joins=True) for name in "ab")
            self.assertEqual([a.begin(), b.begin(), a.put(TOPIC, 0, [value(0)])], [0, 0, 0])
            self.assertEqual({b.put(TOPIC, 0, [value(number)]) for number in range(1, 14)}, {0})
            self.assertEqual([a.end(False), b.end(True)], [0, 0])
            until(PATIENCE, "both markers", lambda: self.log.offset(LATEST) == 16)
            self.assertEqual([a.put(TOPIC, 0, [value(16)]), b.put(TOPIC, 0, [value(17)])], [0, 0])
            self.write(3)
            self.assertEqual([a.end(False), b.end(True)], [0, 0])
        self.log.wait_tiered(17)
        return records(range(1, 14), range(18, self.log.offset(LAST_UPLOADED) + 1))

    def tool(self, command: str, *options: str) -> subprocess.CompletedProcess[str]:
        return tiered(BINARY, command, self.properties, self.node.port, *options)

    def restore(self, *options: str) -> list[tuple[str, int | None, int | None]]:
        self.rows = rows_of(self.tool("restore", *options))
        return [(row["result"], row["first_offset"], row["last_offset"]) for row in self.rows]

    def not_restored(self, words: str, *options: str) -> None:
        done = self.tool("restore", *options)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertIn(words, done.stderr + done.stdout)

    def object_at(self, offset: int, suffix: str) -> Path:
        return next(path for path in objects_in(self.root, TOPIC) if int(path.name[:20]) == offset and path.suffix == suffix)

    def hide(self, *offsets: int) -> dict[Path, bytes]:
        """Removes whole segments, and returns their objects."""
        hidden = {path: content for path, content in self.contents().items() if int(path.name[:20]) in offsets}
        for path in hidden:
            path.unlink()
        return hidden

    def strip_manifests(self, keeps: str) -> None:
        for path in objects_in(self.root, TOPIC):
            if path.suffix == ".rsm-manifest":
                manifest = json.loads(path.read_bytes())
                manifest["remoteLogSegmentMetadata"] = {key: kept for key, kept in manifest["remoteLogSegmentMetadata"].items() if keeps in key}
                path.write_text(json.dumps(manifest))

    def contents(self) -> dict[Path, bytes]:
        return {path: path.read_bytes() for path in objects_in(self.root, TOPIC)}

    def delete_topic(self, name: str = TOPIC) -> None:
        with self.node.connect() as client:
            self.assertEqual(client.delete_topic(name), 0)

    def lose_metadata(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        for folder in Path(self.data).glob(f"{METADATA}-*"):
            shutil.rmtree(folder)
        self.start()
        self.node.wait_for("is suspect")
        self.assertEqual(self.node.stop(), 0)
        self.assertEqual(run("accept-loss", "-c", self.properties, "--all").returncode, 0)
        self.start()
