"""Large writes leave exactly the acknowledged batches in the segment file, with direct I/O and without."""

import os
import random
import shutil
import signal
import struct
import subprocess
import tempfile
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.wire.kafka_wire import fetch_when_led, produce_when_led, record_batch

# Around the block size, the default of highwater.large.write.bytes, and far above.
VALUE_SIZES = (10, 4000, 70_000, 140_001, 300_000)
STAMPED_BYTES = 16  # of a batch: its offset, its length and the leader epoch


def has_direct_descriptor(pid, path):
    for number in os.listdir(f"/proc/{pid}/fd"):
        try:
            if os.readlink(f"/proc/{pid}/fd/{number}") == path:
                with open(f"/proc/{pid}/fdinfo/{number}", encoding="ascii") as info:
                    if any(line.startswith("flags:") and int(line.split()[1], 8) & os.O_DIRECT for line in info):
                        return True
        except FileNotFoundError:
            pass  # closed meanwhile
    return False


def offers_direct_writes(folder):
    """The node asks statx for the alignment, which ext4 and XFS tell since Linux 6.1."""
    release = tuple(int(part) for part in os.uname().release.split(".")[:2])
    kind = subprocess.run(["stat", "-f", "-c", "%T", folder], capture_output=True, text=True, check=True).stdout.strip()
    return release >= (6, 1) and kind in ("ext2/ext3", "xfs")


class LargeWrites(NodeTest):
    def write_kill_and_compare(self, sizes=VALUE_SIZES, **settings):
        """Returns whether the node used direct I/O."""
        draws = random.Random(1)
        kinds = [record_batch([draws.randbytes(size)]) for size in sizes]
        batches = draws.choices(kinds, k=200)
        properties = self.config(**settings)
        self.format(properties)
        node = self.server(properties)
        path = os.path.realpath(os.path.join(self.data, "large-0", "00000000000000000000.log"))
        with node.connect() as client:
            client.create_topic("large", 1)
            produce_when_led(client, "large", 0, [b"first"])
            first_bytes = os.path.getsize(path)
            # All at once, so that writes and syncs overlap.
            client.socket.sendall(b"".join(client.produce_frame("large", 0, batch) for batch in batches))
            numbers = range(client.correlation - len(batches) + 1, client.correlation + 1)
            self.assertEqual([tuple(client.produced(number)) for number in numbers], [(0, offset + 1) for offset in range(len(batches))])
        was_direct = has_direct_descriptor(node.process.pid, path)
        node.stop(signal.SIGKILL)
        expected = b"".join(struct.pack(">q4si", offset + 1, batch[8:12], 0) + batch[STAMPED_BYTES:] for offset, batch in enumerate(batches))
        with open(path, "rb") as file:
            self.assertTrue(file.read()[first_bytes:] == expected, "the file differs from the batches")
        with self.server(properties).connect() as client:
            self.assertEqual(fetch_when_led(client, "large", 0, len(batches))[1], len(batches) + 1)
        return was_direct

    def test_direct_writes_add_no_padding(self):
        was_direct = self.write_kill_and_compare()
        if offers_direct_writes(self.folder):
            self.assertTrue(was_direct)

    def test_batches_that_the_log_shares_with_the_connection_arrive_whole(self):
        self.write_kill_and_compare(sizes=(65_000, 140_001, 500_003))

    def test_they_can_be_turned_off(self):
        self.assertFalse(self.write_kill_and_compare(highwater_large_write_bytes="0"))

    @unittest.skipUnless(os.access("/dev/shm", os.W_OK), "needs a tmpfs")
    def test_a_file_system_without_direct_writes_works(self):
        memory = tempfile.mkdtemp(prefix="highwater_test_", dir="/dev/shm")
        self.addCleanup(shutil.rmtree, memory, True)
        self.data = os.path.join(memory, "data")
        self.write_kill_and_compare()


if __name__ == "__main__":
    unittest.main(verbosity=2)
