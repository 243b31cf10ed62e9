"""remote.copy.lag.ms and remote.copy.lag.bytes (KIP-1241) delay uploads, but not beyond retention or the upload interval."""

import time
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.storage.tiering import LAST_UPLOADED, LOCAL_START, TIERED_TOPIC, Partition, intervals
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import leader_of, record_batch

HOUR_MS, VALUE = 3_600_000, bytes(600)
BATCH_BYTES = len(record_batch([VALUE]))
# Each batch gets its own segment.
TOPIC = {"remote.storage.enable": "true", "retention.ms": -1, "internal.segment.bytes": 1000, "file.delete.delay.ms": 0}


class CopyLag(NodeTest):
    def start(self, settings: dict[str, object] | None = None) -> None:
        self.node = self.dev("--tiered", *(word for key, text in (intervals(20) | (settings or {})).items() for word in ("--override", f"{key}={text}")))

    def fill(self, topic: str, configs: dict[str, object], ages_hours: list[int]) -> Partition:
        log = Partition(self.node.port, topic)
        log.create(TOPIC | configs)
        with self.node.connect() as connection:
            leader_of(connection, topic)
            for age in ages_hours:
                self.assertEqual(connection.produce_batch(topic, 0, record_batch([VALUE], int(time.time() * 1000) - age * HOUR_MS))[0], 0)
        return log

    def assert_uploads_end_at(self, log: Partition, offset: int) -> None:
        """A topic without a lag, which is written afterwards, shows that the broker has had time for more."""
        until(PATIENCE, f"the upload of offset {offset}", lambda: log.offset(LAST_UPLOADED) >= offset)
        self.fill(f"control-{time.monotonic_ns()}", TIERED_TOPIC | {"remote.copy.lag.bytes": 0}, [0] * 3).wait_tiered(1)
        self.assertEqual(log.offset(LAST_UPLOADED), offset)

    def test_a_segment_waits_for_its_age_also_after_a_restart(self) -> None:
        self.start()
        log = self.fill("aged", {"remote.copy.lag.ms": 2 * HOUR_MS}, [3, 3, 1, 3, 0, 0])
        self.assert_uploads_end_at(log, 1)
        self.node.stop()
        self.start()
        log = Partition(self.node.port, "aged")
        self.assert_uploads_end_at(log, 1)
        log.configure({"remote.copy.lag.ms": HOUR_MS // 2})
        self.assert_uploads_end_at(log, 3)
        log.configure({"remote.copy.lag.ms": 0})
        self.assert_uploads_end_at(log, 4)

    def test_a_segment_waits_for_newer_bytes_by_the_brokers_default(self) -> None:
        self.start({"log.remote.copy.lag.ms": -1, "log.remote.copy.lag.bytes": 3 * BATCH_BYTES})
        self.assert_uploads_end_at(self.fill("sized", {}, [0] * 6), 2)

    def test_the_longest_lag_uploads_what_local_retention_removes(self) -> None:
        self.start()
        log = self.fill("longest", {"remote.copy.lag.ms": -1, "local.retention.bytes": 2 * BATCH_BYTES}, [0] * 6)
        log.wait_tiered(3)
        self.assert_uploads_end_at(log, 3)
        self.assertEqual((log.offset(LOCAL_START), log.values()), (4, [VALUE] * 6))

    def test_the_upload_interval_overrides_a_lag_with_a_warning(self) -> None:
        self.start({"highwater.remote.upload.interval.ms": 200})
        log = self.fill("bounded", {"remote.copy.lag.ms": HOUR_MS}, [0] * 2)
        until(PATIENCE, "the upload of all records", lambda: log.offset(LAST_UPLOADED) == 1)
        self.node.wait_for("remote.copy.lag.bytes have no effect on bounded")


if __name__ == "__main__":
    unittest.main()
