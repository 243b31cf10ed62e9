"""Large writes leave exactly the acknowledged batches in the segment file, and those of different partitions overlap."""

import os
import random
import shutil
import signal
import struct
import tempfile
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.faults.faulty_disk import FaultyDisk
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import fetch_when_led, produce_when_led, record_batch

# Around the block size, the default of highwater.large.write.bytes, and far above.
VALUE_SIZES = (10, 4000, 70_000, 140_001, 300_000)
STAMPED_BYTES = 16  # of a batch: its offset, its length and the leader epoch


class LargeWrites(NodeTest):
    def write_kill_and_compare(self, **settings):
        draws = random.Random(1)
        kinds = [record_batch([draws.randbytes(size)]) for size in VALUE_SIZES]
        batches = draws.choices(kinds, k=200)
        properties = self.config(**settings)
        self.format(properties)
        node = self.server(properties)
        path = os.path.realpath(os.path.join(self.data, "large-0", "00000000000000000000.log"))
        with node.connect() as client:
            client.create_topic("large", 1)
            produce_when_led(client, "large", 0, [b"first"])
            first_bytes = os.path.getsize(path)
            # All at once, so that batches collect during syncs.
            client.socket.sendall(b"".join(client.produce_frame("large", 0, batch) for batch in batches))
            numbers = range(client.correlation - len(batches) + 1, client.correlation + 1)
            self.assertEqual([tuple(client.produced(number)) for number in numbers], [(0, offset + 1) for offset in range(len(batches))])
        node.stop(signal.SIGKILL)
        expected = b"".join(struct.pack(">q4si", offset + 1, batch[8:12], 0) + batch[STAMPED_BYTES:] for offset, batch in enumerate(batches))
        with open(path, "rb") as file:
            self.assertTrue(file.read()[first_bytes:] == expected, "the file differs from the batches")
        with self.server(properties).connect() as client:
            self.assertEqual(fetch_when_led(client, "large", 0, len(batches))[1], len(batches) + 1)

    def test_the_file_has_exactly_the_batches(self):
        self.write_kill_and_compare()

    def test_they_can_be_turned_off(self):
        self.write_kill_and_compare(highwater_large_write_bytes="0")

    @unittest.skipUnless(os.access("/dev/shm", os.W_OK), "needs a tmpfs")
    def test_a_file_system_without_direct_writes_works(self):
        memory = tempfile.mkdtemp(prefix="highwater_test_", dir="/dev/shm")
        self.addCleanup(shutil.rmtree, memory, True)
        self.data = os.path.join(memory, "data")
        self.write_kill_and_compare()

    def test_without_io_uring_a_write_does_not_wait_for_the_syncs_of_other_partitions(self) -> None:
        disk = FaultyDisk(self.folder)  # it also refuses io_uring
        node = Node(self.folder, BINARY, {"highwater.cores": "1"})
        node.environment = disk.environment
        node.format()
        self.addCleanup(node.kill)
        process, batch = node.start(), record_batch([bytes(300_000)])
        clients = {topic: self.enterContext(process.connect()) for topic in ("hung1", "hung2", "hung3", "sound")}
        for topic, client in clients.items():
            client.create_topic(topic, 1)
            produce_when_led(client, topic, 0, [b"first"])
        sound = clients.pop("sound")

        disk.hang(os.path.join(node.data, "hung"))
        for topic, client in clients.items():
            client.socket.sendall(client.produce_frame(topic, 0, batch))
        segments = [os.path.join(node.data, f"{topic}-0", f"{0:020}.log") for topic in clients]
        until(PATIENCE, "the writes before the hung syncs", lambda: min(map(os.path.getsize, segments)) > len(batch))
        self.assertEqual(tuple(sound.produce_batch("sound", 0, batch)), (0, 1))
        disk.heal()
        self.assertEqual([tuple(client.produced()) for client in clients.values()], [(0, 1)] * len(clients))


if __name__ == "__main__":
    unittest.main(verbosity=2)
