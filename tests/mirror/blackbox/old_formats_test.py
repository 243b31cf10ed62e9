"""Every user of our consumer reads a log that begins with entries of magic 0 and 1."""

import gzip
import json
import os
import struct
import tempfile
import time
import unittest
import zlib
from pathlib import Path

from tests.harness.connect.connect_api import SINK, cluster_settings, create, wait_for_lines
from tests.harness.paths import BINARY
from tests.harness.services import Service
from tests.mirror.support.mirror_maker import MirrorMaker, Site, numbered, write_file

NOW = int(time.time() * 1000)
VALUES = numbered(0, 10)
LINES = [value.decode() for value in VALUES]


def entry(magic, offset, value, codec=0):
    body = struct.pack(">bb", magic, codec) + (struct.pack(">q", NOW) if magic else b"") + struct.pack(">ii", -1, len(value)) + value
    return struct.pack(">qiI", offset, len(body) + 4, zlib.crc32(body)) + body


def old_entries(magic, first):
    """One plain entry, and three in a compressed one. From magic 1 on, inner offsets are relative."""
    inner = b"".join(entry(magic, index if magic else first + 1 + index, VALUES[first + 1 + index]) for index in range(3))
    return entry(magic, first, VALUES[first]) + entry(magic, first + 3, gzip.compress(inner), codec=1)


class OldFormats(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.a = cls.enterClassContext(Site(os.path.join(cls.folder, "a"), BINARY, {"share.coordinator.state.topic.num.partitions": 1}))
        cls.a.create("old", 1, "retention.ms=-1")
        cls.a.node.stop()
        Path(cls.a.node.data, "old-0", f"{0:020}.log").write_bytes(old_entries(0, 0) + old_entries(1, 4))
        cls.a.node.start()
        cls.a.reconnect()
        cls.a.write("old", VALUES[8:])

    def test_the_tools_read_from_the_start_and_from_inside_a_compressed_entry(self):
        records = [json.loads(line) for line in self.a.tool("consume", "old", "--end", "-o", "json").splitlines()]
        self.assertEqual([(one["offset"], one["value"]) for one in records], list(enumerate(LINES)))
        self.assertEqual([one["timestamp"] for one in records[:8]], [-1] * 4 + [NOW] * 4)
        printed = self.a.tool("console-consumer", "--topic", "old", "--partition", "0", "--offset", "2", "--max-messages", "3",
                              "--formatter-property", "print.timestamp=true")
        self.assertEqual(printed.splitlines(), ["NO_TIMESTAMP\tr2", "NO_TIMESTAMP\tr3", f"CreateTime:{NOW}\tr4"])

    def test_a_share_group_gets_every_record(self):
        self.a.tool("configs", "--alter", "--group", "queue", "--add-config", "share.auto.offset.reset=earliest")
        self.assertEqual(self.a.tool("console-share-consumer", "--topic", "old", "--group", "queue", "--max-messages", "10").split(), LINES)

    def test_a_sink_gets_every_record(self):
        worker = Service(BINARY, "connect", self.folder, cluster_settings("connect") | {
            "bootstrap.servers": self.a.bootstrap, "highwater.file.allowed.paths": self.folder})
        self.addCleanup(worker.kill)
        path = os.path.join(self.folder, "out")
        create(worker.wait_ready(), "sink", {"connector.class": SINK, "topics": "old", "file": path})
        self.assertEqual(wait_for_lines(path, len(LINES)), LINES)

    def test_mirror_maker_copies_every_record(self):
        with Site(os.path.join(self.folder, "b"), BINARY) as target:
            path = write_file(os.path.join(self.folder, "mm2.properties"), "A", self.a, target, {"topics": "old", "emit.heartbeats.enabled": "false"})
            process = MirrorMaker(BINARY, path)
            self.addCleanup(process.kill)
            target.wait_for("A.old", VALUES)


if __name__ == "__main__":
    unittest.main()
