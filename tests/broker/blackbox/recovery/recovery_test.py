"""What a start after a crash has to do is bounded by what was written, not only by the time since the last checkpoint."""

import os
import signal
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import fetch_when_led, produce_when_led

DAY_MS = 86_400_000


class Recovery(NodeTest):
    def recovery_point(self) -> int:
        try:
            with open(os.path.join(self.data, "recovery-point-offset-checkpoint"), encoding="utf-8") as file:
                lines = [line.split() for line in file.read().splitlines()]
        except FileNotFoundError:
            return 0
        return next((int(line[2]) for line in lines if line[:2] == ["grown", "0"]), 0)

    def test_recovery_points_are_written_after_so_many_bytes(self) -> None:
        for durability in ("fsync", "page-cache"):
            with self.subTest(durability=durability):
                self.data = os.path.join(self.folder, durability)
                properties = self.config(log_flush_offset_checkpoint_interval_ms=str(DAY_MS), highwater_recovery_bytes=str(2 << 20),
                                         highwater_cores="1", log_durability=durability)
                self.format(properties)
                node = self.server(properties)
                with node.connect() as client:
                    client.create_topic("grown", 1)
                    for _ in range(3):
                        produce_when_led(client, "grown", 0, [b"x" * 500_000])
                    self.assertEqual(self.recovery_point(), 0)
                    for _ in range(3):
                        produce_when_led(client, "grown", 0, [b"x" * 500_000])
                    until(PATIENCE, "a recovery point", lambda: self.recovery_point() >= 4)
                node.stop(signal.SIGKILL)
                node = self.server(properties)
                with node.connect() as client:
                    self.assertEqual(fetch_when_led(client, "grown", 0, 5)[1], 6)
                node.stop()


if __name__ == "__main__":
    unittest.main(verbosity=2)
