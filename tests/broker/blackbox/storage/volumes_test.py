"""What a node assumes of its file systems: one that hangs beside a sound one, ext4 after a failed commit, and FUSE."""

import ctypes
import glob
import os
import shutil
import subprocess
import tempfile
import unittest
from contextlib import closing, contextmanager
from pathlib import Path

from tests.harness.cases.node_case import NodeTest
from tests.harness.faults import limited_disk, power_cut
from tests.harness.faults.faulty_disk import FaultyDisk
from tests.harness.faults.small_disks import DESCRIBE_LOG_DIRS, PROMPT_DELETION
from tests.harness.node import NodeProcess
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import produce_when_led, record_batch

WRITE_AND_WAIT = 7  # all flags of sync_file_range
needs_devices = unittest.skipUnless(limited_disk.is_available(), "needs root, FUSE and loop devices")


class FaultyVolume(NodeTest):
    def start(self, **settings):
        config = self.config(**settings)
        self.format(config)
        self.faults = FaultyDisk(self.folder)
        node = NodeProcess([BINARY, "server", config], os.path.join(self.folder, "node.log"), environment=self.faults.environment)
        self.addCleanup(node.kill)
        return node.wait_ready()

    def send_without_waiting(self, node, topic, partition):
        client = self.enterContext(node.connect())
        client.socket.sendall(client.produce_frame(topic, partition, record_batch([b"waits"])))
        return client

    def test_checkpoints_retention_and_new_topics_go_on_beside_a_hung_volume(self):
        hung = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm"))
        if os.stat(hung).st_dev == os.stat(self.folder).st_dev:
            self.skipTest("needs two file systems")
        node = self.start(log_dirs=f"{hung},{self.data}", metadata_log_dir=self.data, highwater_cores=1, highwater_disk_reserve_bytes=0,
                          highwater_journal_bytes=0, replica_high_watermark_checkpoint_interval_ms=100, log_retention_ms=1000, **PROMPT_DELETION)
        client = self.enterContext(node.connect())
        client.create_topic("old", 4)
        for partition in range(4):
            produce_when_led(client, "old", partition, [b"expires during the hang"])
        self.faults.hang(hung)
        self.send_without_waiting(node, "old", int(glob.glob(f"{hung}/old-?")[0][-1]))
        node.wait_for(f"The log directory {hung} cannot be written")

        client.create_topic("new", 4)
        for partition in range(4):
            produce_when_led(client, "new", partition, [b"expires"])
        checkpoint = Path(self.data, "replication-offset-checkpoint")
        until(PATIENCE, "a checkpoint", lambda: all(f"new {partition} 1\n" in checkpoint.read_text() for partition in range(4)))
        until(PATIENCE, "retention", lambda: not glob.glob(f"{self.data}/new-?/{0:020}.log"))
        with closing(Speaker(node.port)) as speaker:
            def measured():
                return [one["LogDir"] for one in speaker.call(DESCRIBE_LOG_DIRS, 4, {"Topics": None})["Results"] if one["TotalBytes"] > 0]

            until(PATIENCE, "the size of the sound volume alone", lambda: measured() == [self.data])
        self.faults.heal()
        node.wait_for(f"The log directory {hung} can be written again")
        self.assertEqual(node.stop(), 0)

    @needs_devices
    def test_a_record_is_not_acknowledged_when_ext4_has_told_only_another_program_of_its_failed_commit(self):
        disk = self.enterContext(limited_disk.LimitedDisk(self.data, 256 << 20, has_cache=False))
        node = self.start(metadata_log_dir=os.path.join(self.folder, "metadata"), highwater_journal_bytes=0, highwater_disk_reserve_bytes=0,
                          replica_high_watermark_checkpoint_interval_ms=600_000)
        with node.connect() as client:
            client.create_topic("orders", 1)
            produce_when_led(client, "orders", 0, [b"first"])
        segment = f"{self.data}/orders-0/{0:020}.log"
        size = os.path.getsize(segment)
        self.faults.hang(segment)
        client = self.send_without_waiting(node, "orders", 0)
        until(PATIENCE, "the write", lambda: os.path.getsize(segment) > size)
        with open(segment, "rb") as written, open(f"{self.data}/other", "wb") as other:
            self.assertEqual(ctypes.CDLL(None).sync_file_range(written.fileno(), ctypes.c_long(0), ctypes.c_long(0), WRITE_AND_WAIT), 0)
            disk.cut()
            os.fchmod(other.fileno(), 0o600)
            self.assertRaises(OSError, os.fsync, other.fileno())
        self.faults.heal()
        self.assertNotEqual(client.produced()[0], 0)


@needs_devices
@unittest.skipUnless(shutil.which("bindfs"), "needs bindfs")
class Fuse(NodeTest):
    @contextmanager
    def node_on_fuse(self, below):
        os.mkdir(self.data)
        with subprocess.Popen(["setpriv", "--pdeathsig", "TERM", "bindfs", "-f", below, self.data]) as server:
            try:
                until(PATIENCE, "the mount", lambda: os.path.ismount(self.data))
                # The last sync of the metadata log would also commit the other files of its file system.
                config = self.config(metadata_log_dir=os.path.join(self.folder, "metadata"), highwater_cores=1, **PROMPT_DELETION)
                self.format(config)
                node = self.server(config)
                with node.connect() as client:
                    yield client
                self.assertEqual(node.stop(), 0)
                self.assertNotIn("Removing", Path(self.folder, "node1.log").read_text())
            finally:
                server.terminate()

    def test_the_files_of_a_clean_stop_survive_a_power_cut(self):
        disk = self.enterContext(closing(power_cut.Disk(os.path.join(self.folder, "disk"), 256 << 20)))

        def files():
            return {str(path): path.read_bytes() for path in Path(disk.path).glob("orders-*/*")}

        with self.node_on_fuse(disk.path) as client:
            client.create_topic("orders", 8)
            for partition in range(8):
                produce_when_led(client, "orders", partition, [b"record"])
        before = files()
        self.assertGreater(len(before), 8)
        disk.cut()
        disk.restore()
        self.assertEqual(files(), before)

    def test_a_deleted_topic_with_a_large_segment_leaves_no_folder(self):
        below = os.path.join(self.folder, "below")
        os.mkdir(below)
        with self.node_on_fuse(below) as client:
            client.create_topic("orders", 1)
            produce_when_led(client, "orders", 0, [b"first"])
            batch = record_batch([bytes(1_000_000)])
            for _ in range(35):
                self.assertEqual(client.produce_batch("orders", 0, batch)[0], 0)
            client.delete_topic("orders")
            until(PATIENCE, "the removal", lambda: not glob.glob(f"{below}/orders-*"))


if __name__ == "__main__":
    unittest.main()
