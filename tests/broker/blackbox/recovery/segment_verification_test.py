"""Old segments on a real disk: threads check what the disk returns, and the event loop only sends it."""

import fcntl
import os
import struct
import unittest
from contextlib import closing

from tests.harness.cases.node_case import NodeTest
from tests.harness.cpu_time import thread_names
from tests.harness.faults.damage import batches, content, flip, last_byte, segments
from tests.harness.faults.power_cut import Disk, is_available
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.security.certificates import Authority, connect_tls
from tests.harness.servers import free_port, wait_for_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, fetch_when_led, produce_when_led, record_batch

TOPIC, PARTITION, BATCHES, VALUE_BYTES = "old", "old-0", 64, 60_000
OK, CORRUPT_MESSAGE, STORAGE_ERROR = 0, 2, 56
FIBMAP = 1


@unittest.skipUnless(is_available(), "needs root and loop devices")
class SegmentVerification(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.disk = self.enterContext(closing(Disk(self.data, 256 << 20)))
        self.node = Node(self.folder, BINARY, {"highwater.scrub.bytes.per.second": "0"})
        self.addCleanup(self.node.kill)
        self.authority, self.tls_port = Authority(os.path.join(self.folder, "ca")), int(free_port())
        listeners = f"PLAINTEXT://127.0.0.1:{self.node.port},SSL://127.0.0.1:{self.tls_port}"
        self.node.add_settings({"listeners": f"{listeners},CONTROLLER://127.0.0.1:{self.node.controller_port}", "advertised.listeners": listeners,
                                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
                                **self.authority.pem_settings(self.authority.issue("/CN=broker"))})
        self.node.format()
        server = self.node.start()
        with server.connect() as client:
            self.assertEqual(client.create_topic(TOPIC, 1), OK)
            produce_when_led(client, TOPIC, 0, [b"first"])
            batch = record_batch([b"v" * VALUE_BYTES])
            for _ in range(BATCHES - 1):
                self.assertEqual(client.produce_batch(TOPIC, 0, batch)[0], OK)
        server.stop()
        [self.segment] = segments(self.node, PARTITION)
        self.middle, self.written = batches(self.node, PARTITION)[BATCHES // 2], content(self.segment)
        server = self.node.start()
        self.pid = server.process.pid
        wait_for_port(self.tls_port, server.process, PATIENCE)
        self.plain = self.enterContext(server.connect())
        self.encrypted = self.enterContext(connect_tls(self.tls_port, self.authority.context()))

    def copied_bytes(self, threads: tuple[str, ...]) -> int:
        """Out of the page cache. sendfile counts as a read and as a write."""
        tasks = [task for task, name in thread_names(self.pid).items() if name in threads]
        counts = [dict(line.split(": ") for line in (task / "io").read_text().splitlines()) for task in tasks]
        return sum(int(one["rchar"]) - int(one["wchar"]) for one in counts)

    def read_all(self, client: Connection) -> None:
        self.assertTrue(fetch_when_led(client, TOPIC, 0, 0) == (OK, BATCHES, self.written))

    def evict(self) -> None:
        with open(self.segment, "rb") as segment:
            os.posix_fadvise(segment.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def assert_damage_is_not_served(self, client: Connection) -> None:
        self.assertTrue(fetch_when_led(client, TOPIC, 0, 0) == (OK, BATCHES, self.written[: self.middle.position]))
        self.assertIn(fetch_when_led(client, TOPIC, 0, self.middle.offset)[0], (STORAGE_ERROR, CORRUPT_MESSAGE))

    def test_a_thread_loads_and_checks_the_pages_and_the_loop_copies_none(self) -> None:
        fetch_when_led(self.plain, TOPIC, 0, BATCHES)  # the log is open
        self.evict()
        before = self.copied_bytes(("highwater",))
        self.read_all(self.plain)
        self.assertLess(self.copied_bytes(("highwater",)) - before, len(self.written) / 10)
        self.assertGreater(self.copied_bytes(("hw-load", "hw-check")), len(self.written) * 0.9)
        self.read_all(self.encrypted)

    def test_damage_on_the_disk_is_found_after_an_eviction_although_another_program_has_read_the_pages_again(self) -> None:
        _, position, _ = last_byte(self.middle)
        block_bytes = os.statvfs(self.segment).f_bsize
        with open(self.segment, "rb") as segment, open(self.disk.image, "r+b", buffering=0) as image:
            [block] = struct.unpack("i", fcntl.ioctl(segment, FIBMAP, struct.pack("i", position // block_bytes)))
            os.pwrite(image.fileno(), b"w", block * block_bytes + position % block_bytes)
        until(PATIENCE, "the eviction of the page", lambda: self.evict() or content(self.segment) != self.written)
        self.assert_damage_is_not_served(self.plain)

    def test_an_earlier_check_does_not_hide_a_write_by_another_program(self) -> None:
        self.read_all(self.encrypted)
        flip([last_byte(self.middle)])
        until(PATIENCE, "the end of the check", lambda: len(self.encrypted.fetch(TOPIC, 0, 0)[2]) < len(self.written))
        self.assert_damage_is_not_served(self.encrypted)


if __name__ == "__main__":
    unittest.main()
