"""The decisions of tiered storage on one node: lost metadata, deleted topics, disabling and the upload quota."""

import signal
import unittest
from contextlib import closing
from pathlib import Path

from tests.harness.cases.node_case import NodeTest
from tests.harness.storage.tiering import (
    ALTER_CONFIGS,
    EARLIEST,
    LAST_UPLOADED,
    LATEST,
    LOCAL_START,
    TIERED_TOPIC,
    FetchError,
    Partition,
    directory_store,
    intervals,
    objects_in,
    plug_in,
)
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import succeed
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import record_batch

TOPIC, METADATA = "history", "__remote_log_metadata"
PARTITIONS_KEY = "rlmm.config.remote.log.metadata.topic.num.partitions"


class TieredMetadata(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.root = Path(self.folder, "store")
        self.root.mkdir()
        self.properties = self.config(**plug_in(1, 1024), **directory_store(self.root), **intervals(20),
                                      **{"remote.log.manager.task.retry.backoff.ms": 20})
        self.format(self.properties)
        self.start()
        self.log.create(TIERED_TOPIC | {"internal.segment.bytes": 4000})
        self.written: list[bytes] = []
        self.write(20)
        self.log.wait_tiered(17)

    def start(self, *settings: str) -> None:
        self.node = self.server(self.properties, *(word for setting in settings for word in ("--override", setting)))
        self.log = Partition(self.node.port, TOPIC)

    def write(self, count: int) -> None:
        """Six records fill a segment."""
        self.log.offset(LATEST)
        with self.node.connect() as client:
            for number in range(len(self.written), len(self.written) + count):
                self.written.append(b"%05d" % number * 118)
                self.assertEqual(client.produce_batch(TOPIC, 0, record_batch(self.written[-1:])), (0, number))

    def delete_topic(self, name: str) -> None:
        with self.node.connect() as client:
            self.assertEqual(client.delete_topic(name), 0)

    def starts(self) -> list[int]:
        return sorted({int(path.name[:20]) for path in objects_in(self.root, TOPIC)})

    def test_a_deleted_metadata_topic_is_written_again(self) -> None:  # KAFKA-19858
        self.delete_topic(METADATA)
        self.node.wait_for("are lost")
        self.assertEqual(self.log.values(), self.written)
        self.write(6)
        self.log.wait_tiered(23)
        self.node.stop(signal.SIGKILL)
        self.start()
        self.assertEqual(self.log.values(), self.written)
        self.assertEqual(len(objects_in(self.root, TOPIC)), 4 * 3)

    def test_metadata_that_nobody_remembers_is_an_error_and_deletes_nothing(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        self.start(f"{PARTITIONS_KEY}=2")
        self.delete_topic(METADATA)
        self.node.wait_for(f"Offsets 0 to 17 of {TOPIC}-0")
        self.assertRegex(self.node.output, "Offsets 0 to 17 .*highwater tiered restore.*DeleteRecords")
        with self.assertRaises(FetchError) as caught:
            self.log.fetch(0)
        self.assertEqual(caught.exception.code, 56)  # KAFKA_STORAGE_ERROR: OFFSET_OUT_OF_RANGE would make consumers skip
        self.write(6)
        self.log.wait_tiered(23)
        self.assertEqual(self.log.offset(EARLIEST), 0)
        self.assertEqual(self.starts(), [0, 6, 12, 18])

    def test_a_needed_copy_whose_last_record_is_lost_is_finished_again(self) -> None:
        records = [value for index in range(3) for value in Partition(self.node.port, METADATA, index).values() if value and TOPIC.encode() in value]
        self.assertEqual(len(records), 6)
        self.assertEqual(self.node.stop(), 0)
        self.start(f"{PARTITIONS_KEY}=1", "rsm.config.storage.s3.api.call.timeout=200")
        self.delete_topic(METADATA)
        self.node.wait_for(f"Offsets 0 to 17 of {TOPIC}-0")
        with self.node.connect() as client:
            self.assertEqual(client.produce(METADATA, 0, records[:-1])[0], 0)
        until(PATIENCE, "the last record", lambda: sum(TOPIC.encode() in value for value in Partition(self.node.port, METADATA).values()) == 6)
        self.node.wait_for("is the only copy")
        self.assertEqual(self.starts(), [0, 6, 12])

    def test_a_deleted_topic_is_collected_after_a_restart_and_other_objects_stay(self) -> None:  # RP #6683
        ours = objects_in(self.root, TOPIC)[0]
        foreign = Path(self.root, f"{TOPIC}-{'B' * 21}A", "0", ours.name)
        foreign.parent.mkdir(parents=True)
        foreign.write_text("of another cluster")
        unrecorded = ours.with_name(f"{99:020}-{'C' * 21}A.log")
        unrecorded.write_text("perhaps another writer's upload")
        self.assertEqual(self.node.stop(), 0)
        self.start(f"{PARTITIONS_KEY}=2")  # so that this process cannot delete anything
        self.delete_topic(TOPIC)
        self.node.stop(signal.SIGKILL)
        self.assertEqual(len(objects_in(self.root, TOPIC)), 3 * 3 + 2)
        self.start()
        until(PATIENCE, "the collection", lambda: set(objects_in(self.root, TOPIC)) == {foreign, unrecorded})

    def disable_and_write(self) -> None:
        self.log.configure({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        until(PATIENCE, "an empty store", lambda: not self.starts())
        self.assertEqual(self.log.offset(EARLIEST), 18)
        self.write(6)

    def enable_and_check(self) -> None:
        self.log.configure({"remote.storage.enable": "true"})
        self.log.wait_tiered(23)
        self.assertEqual(self.starts(), [18])
        self.assertEqual(self.log.values(18), self.written[18:])

    def test_disabling_deletes_the_objects_and_enabling_uploads_again(self) -> None:
        self.disable_and_write()
        self.enable_and_check()

    def test_the_first_upload_after_enabling_again_does_not_delay_local_retention(self) -> None:
        self.disable_and_write()
        self.assertEqual(self.node.stop(), 0)  # seals the rolled segment, which the first check must find
        self.start("remote.log.manager.task.interval.ms=3600000")  # the upload ends before the next periodic check
        self.enable_and_check()

    def test_without_copies_remote_segments_are_read_and_expire(self) -> None:
        self.log.configure({"remote.log.copy.disable": "true", "local.retention.bytes": -2})
        self.write(12)
        self.assertEqual(self.log.values(), self.written)
        self.log.configure({"retention.bytes": 15_000})
        until(PATIENCE, "retention by size", lambda: self.starts() == [6, 12])
        self.assertEqual([self.log.offset(at) for at in (EARLIEST, LOCAL_START, LAST_UPLOADED)], [6, 18, 17])

    def test_uploads_wait_for_the_quota(self) -> None:
        def set_quota(bytes_per_second: int) -> None:
            change = {"Name": "remote.log.manager.copy.max.bytes.per.second", "Value": str(bytes_per_second)}
            with closing(Speaker(self.node.port)) as speaker:
                succeed(speaker, ALTER_CONFIGS, 1, {"Resources": [{"ResourceType": 4, "ResourceName": "", "Configs": [change]}]})

        set_quota(1)
        self.write(12)
        self.node.wait_for("throttled by remote.log.manager.copy.max.bytes.per.second")
        self.assertNotIn(24, self.starts())
        set_quota(1 << 30)
        self.log.wait_tiered(29)


if __name__ == "__main__":
    unittest.main(verbosity=2)
