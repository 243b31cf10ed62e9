"""Old segments on a real disk: readers share one check, bytes that come from the disk again are checked again, and a reader from the
disk does not fill the page cache."""

import ctypes
import fcntl
import mmap
import os
import struct
import unittest
from contextlib import closing
from pathlib import Path

from tests.harness.cases.node_case import NodeTest
from tests.harness.faults.damage import batches, content, flip, last_byte, segments
from tests.harness.faults.memory_limit import in_full_cgroup
from tests.harness.faults.power_cut import Disk, is_available
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.security.certificates import Authority, connect_tls
from tests.harness.servers import free_port, wait_for_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, fetch_when_led, produce_when_led, record_batch

TOPIC, PARTITION, BATCHES, VALUE_BYTES = "old", "old-0", 64, 60_000
OK, CORRUPT_MESSAGE, STORAGE_ERROR = 0, 2, 56
MIB = 1 << 20
FIBMAP, PROCESS_MADVISE, MADV_PAGEOUT = 1, 440, 21
LIBC = ctypes.CDLL(None, use_errno=True)


def page_out(pid: int, path: str) -> None:
    """Has the kernel evict the pages of the file that the process maps, as it does when memory is short."""
    process = os.pidfd_open(pid)
    try:
        for line in content(f"/proc/{pid}/maps").decode().splitlines():
            if line.endswith(path):
                begin, end = (int(address, 16) for address in line.split()[0].split("-"))
                if LIBC.syscall(PROCESS_MADVISE, process, struct.pack("NN", begin, end - begin), 1, MADV_PAGEOUT, 0) < 0:
                    raise OSError(ctypes.get_errno(), "process_madvise")
    finally:
        os.close(process)


def cached_bytes(path: str) -> int:
    with open(path, "rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY) as mapping:
        pages = ctypes.create_string_buffer(-(-len(mapping) // mmap.PAGESIZE))
        if LIBC.mincore(ctypes.byref(ctypes.c_char.from_buffer(mapping)), ctypes.c_size_t(len(mapping)), pages) != 0:
            raise OSError(ctypes.get_errno(), "mincore")
    return sum(page & 1 for page in pages.raw) * mmap.PAGESIZE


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
        server = self.server_process = self.node.start()
        self.pid = server.process.pid
        wait_for_port(self.tls_port, server.process, PATIENCE)
        self.plain = self.enterContext(server.connect())
        self.encrypted = self.enterContext(connect_tls(self.tls_port, self.authority.context()))
        self.assertEqual(self.copied_for(self.plain), 1)
        self.assertNotIn(self.segment.encode(), content(f"/proc/{self.pid}/maps"), "only a second reader maps the pages")
        self.assertEqual(self.copied_for(self.plain), 1)

    def copied_bytes(self) -> int:
        """Out of the page cache. sendfile counts as a read and as a write."""
        counts = dict(line.split(": ") for line in content(f"/proc/{self.pid}/io").decode().splitlines())
        return int(counts["rchar"]) - int(counts["wchar"])

    def copied_for(self, client: Connection) -> int:
        """How many times the broker copies the segment for one reader."""
        before = self.copied_bytes()
        self.assertTrue(fetch_when_led(client, TOPIC, 0, 0) == (OK, BATCHES, self.written))
        return round((self.copied_bytes() - before) / len(self.written))

    def assert_damage_is_not_served(self, client: Connection) -> None:
        self.assertTrue(client.fetch(TOPIC, 0, 0) == (OK, BATCHES, self.written[: self.middle.position]))
        self.assertIn(fetch_when_led(client, TOPIC, 0, self.middle.offset)[0], (STORAGE_ERROR, CORRUPT_MESSAGE))

    def test_further_readers_cost_no_copy_and_over_tls_one(self) -> None:
        self.assertEqual([self.copied_for(client) for client in (self.plain, self.encrypted, self.plain)], [0, 1, 0])
        self.assertEqual(self.plain.produce(TOPIC, 0, [b"appended"])[0], OK)
        before = self.copied_bytes()
        self.assertTrue(self.plain.fetch(TOPIC, 0, 0)[2].startswith(self.written))
        self.assertLess(self.copied_bytes() - before, len(self.written) / 2)

    def test_damage_on_the_disk_is_found_after_an_eviction_although_another_program_has_read_the_pages_again(self) -> None:
        _, position, _ = last_byte(self.middle)
        block_bytes = os.statvfs(self.segment).f_bsize
        with open(self.segment, "rb") as segment, open(self.disk.image, "r+b", buffering=0) as image:
            [block] = struct.unpack("i", fcntl.ioctl(segment, FIBMAP, struct.pack("i", position // block_bytes)))
            os.pwrite(image.fileno(), b"w", block * block_bytes + position % block_bytes)
            self.assertEqual(self.copied_for(self.plain), 0)  # the cached pages are still sound

            def has_come_from_the_disk() -> bool:
                page_out(self.pid, self.segment)
                os.posix_fadvise(segment.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)  # for pages that a socket still held
                return content(self.segment) != self.written

            until(PATIENCE, "the eviction of the page", has_come_from_the_disk)
        self.assert_damage_is_not_served(self.plain)

    def test_a_write_by_another_program_is_found(self) -> None:
        flip([last_byte(self.middle)])
        self.assert_damage_is_not_served(self.plain)

    def test_a_write_through_a_mapping_is_found(self) -> None:
        with open(self.segment, "r+b") as segment, mmap.mmap(segment.fileno(), 0) as mapping:
            mapping[last_byte(self.middle)[1]] ^= 1
        self.assert_damage_is_not_served(self.encrypted)

    def test_with_little_memory_a_reader_from_the_disk_gives_back_the_pages_that_it_has_loaded(self) -> None:
        end, batch = 10 * BATCHES, record_batch([b"w" * VALUE_BYTES])
        for _ in range(BATCHES, end):
            self.assertEqual(self.plain.produce_batch(TOPIC, 0, batch)[0], OK)
        self.server_process.stop()
        self.node.command = [*in_full_cgroup(Path(self.folder, "cgroups"), 64 * MIB), *self.node.command]
        with self.node.start().connect() as client, open(self.segment, "rb") as segment:
            fetch_when_led(client, TOPIC, 0, end)
            written, got, others = segment.read(), bytearray(), 8 * MIB
            os.posix_fadvise(segment.fileno(), others, 0, os.POSIX_FADV_DONTNEED)
            self.assertEqual(cached_bytes(self.segment), others)
            while len(got) < len(written):
                error, _, records = client.fetch(TOPIC, 0, struct.unpack_from(">q", written, len(got))[0], max_bytes=MIB)
                self.assertEqual(error, OK)
                got += records
            self.assertTrue(got == written)
            until(PATIENCE, "a page cache without most of what was loaded", lambda: cached_bytes(self.segment) < others + 10 * MIB)
            self.assertEqual(os.preadv(segment.fileno(), [bytearray(others)], 0, os.RWF_NOWAIT), others)

    def test_a_deleted_segment_is_not_kept_by_its_mappings(self) -> None:
        self.assertIn(self.segment.encode(), content(f"/proc/{self.pid}/maps"))
        self.assertEqual(self.plain.delete_topic(TOPIC), OK)
        until(PATIENCE, "the end of the mappings", lambda: f"/{PARTITION}".encode() not in content(f"/proc/{self.pid}/maps"))


if __name__ == "__main__":
    unittest.main()
