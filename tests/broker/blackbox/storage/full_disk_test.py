"""One node on a small file system: whoever fills it, space can be freed through the API, and writes resume without a restart."""

import os
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.faults.power_cut import Disk, is_available
from tests.harness.faults.small_disks import KAFKA_STORAGE_ERROR, MIB, PROMPT_DELETION, RESERVE, fill, free_bytes, occupy, usable_bytes, wait_writable
from tests.harness.monitoring import Scrape, wait_ready
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.storage.tiering import EARLIEST, LAST_UPLOADED, LOCAL_START, TIERED_TOPIC, Partition
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import txn_client
from tests.harness.wire.group_client import Speaker, commit
from tests.harness.wire.kafka_wire import Connection, delete_records, fetch_when_led, record_batch
from tests.harness.wire.keyed_records import Record, batch_of, records_in

LARGE, SMALL = record_batch([bytes(200_000)]), record_batch([b"small"])
NO_SPACE = "no space left"
ALTER_REPLICA_LOG_DIRS = 34


@unittest.skipUnless(is_available(), "needs root and loop devices")
class FullDisk(NodeTest):
    def start(self, settings=None, size=32 * MIB):
        self.http = free_port()
        self.disk = self.enterContext(closing(Disk(self.data, size)))
        self.node = Node(self.folder, BINARY, {**PROMPT_DELETION, "highwater.http.listeners": f"http://127.0.0.1:{self.http}", **(settings or {})})
        self.nodes = {1: self.node}
        self.addCleanup(self.node.kill)
        self.node.format()
        self.node.start()
        wait_ready(self.http)
        until(PATIENCE, "the reserve file", lambda: all(self.metric("reserve_file_bytes")))

    def metric(self, name):
        return Scrape(self.http).values("highwater_log_dir_" + name)

    def create(self, topic, partitions=1, configs=None, batch=SMALL):
        Partition(self.node.port, topic).create(configs or {}, [[1]] * partitions)
        wait_writable(self.nodes, topic, range(partitions), batch)

    def delete(self, topic):
        with Connection(self.node.port) as client:
            self.assertEqual(client.delete_topic(topic), 0)

    def assert_no_write_failed(self):
        self.assertNotIn(NO_SPACE, self.node.process.output.lower())

    def test_producers_are_warned_and_refused_while_all_else_works_and_a_deletion_ends_it(self):
        self.start({"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1"})
        self.create("big")
        self.create("kept")
        speaker = self.enterContext(closing(Speaker(self.node.port)))
        producer = txn_client.Producer(speaker, "open", joins=False)
        self.assertEqual((producer.begin(), producer.add("kept", 0), producer.write("kept", 0, [b"open"])), (0, 0, 0))
        while usable_bytes(self.node) > 3 * MIB:
            wait_writable(self.nodes, "big", [0], LARGE)
        self.node.process.wait_for(f"The disk of {self.data} will be full in about")
        until(PATIENCE, "a forecast", lambda: any(self.metric("time_until_full_seconds")))

        fill(self.nodes, "big", 1, [LARGE])
        self.node.process.wait_for(f"The disk of {self.data} is full. Producers are refused")
        request = {"Acks": -1, "TimeoutMs": 60_000, "TopicData": [{"Name": "kept", "PartitionData": [{"Index": 0, "Records": SMALL}]}]}
        [refusal] = speaker.call(txn_client.PRODUCE, 9, request)["Responses"][0]["PartitionResponses"]
        self.assertEqual(refusal["ErrorCode"], KAFKA_STORAGE_ERROR)
        self.assertIn("The disk of broker 1 is full", refusal["ErrorMessage"])
        self.assertEqual(self.metric("usable_bytes"), [0])
        commit(speaker, "readers", {"kept": {0: 1}})
        self.assertEqual(producer.end(commits=True), 0)
        until(PATIENCE, "the committed record", lambda: txn_client.read(speaker, "kept")["values"] == [b"small", b"open"])

        self.delete("big")
        wait_writable(self.nodes, "kept", [0], LARGE)
        self.node.process.wait_for("is no longer full")
        self.assert_no_write_failed()

    def test_retention_rolls_and_deletes_the_active_segments(self):
        self.start()
        self.create("aging", 4, {"retention.ms": 1500, "message.timestamp.type": "LogAppendTime"})
        ends = {index: offset + 1 for index, offset, _ in fill(self.nodes, "aging", 4, [LARGE])}
        for index, end in ends.items():
            until(PATIENCE, "expired records", lambda index=index, end=end: Partition(self.node.port, "aging", index).offset(EARLIEST) == end)
        wait_writable(self.nodes, "aging", range(4), LARGE)
        self.assert_no_write_failed()

    def test_every_deletion_frees_its_space_without_the_configured_waits(self):
        hour = "3600000"
        self.start({"log.segment.delete.delay.ms": hour, "log.retention.check.interval.ms": hour})
        self.create("kept")
        client = self.enterContext(Connection(self.node.port))
        remedies = {"records": lambda: self.assertEqual([delete_records(client, "records", index, -1)[0] for index in range(3)], [0] * 3),
                    "topic": lambda: self.delete("topic"),
                    "retention": lambda: Partition(self.node.port, "retention").configure({"retention.ms": 1})}
        for topic, remedy in remedies.items():
            self.create(topic, 3)
            fill(self.nodes, topic, 3, [LARGE])
            remedy()
            until(PATIENCE, f"all the space of {topic}", lambda: usable_bytes(self.node) > 14 * MIB)
            wait_writable(self.nodes, "kept", [0], SMALL)
        self.assert_no_write_failed()

    def test_compaction_frees_a_disk_that_an_active_segment_has_filled(self):
        self.start({"log.cleaner.backoff.ms": "2000"})
        update = batch_of([Record(b"key", bytes(200_000), int(time.time() * 1000))])
        self.create("table", 1, {"cleanup.policy": "compact"}, update)
        wait_writable(self.nodes, "table", [0] * (32 * MIB // len(update)), update)
        self.node.process.wait_for("is no longer full")
        self.assert_no_write_failed()

    def test_new_partitions_avoid_a_full_directory(self):
        self.start({"log.dirs": f"{self.data},{self.folder}/roomy", "metadata.log.dir": f"{self.folder}/roomy"})
        occupy(os.path.join(self.data, "other"))
        self.node.process.wait_for(f"The disk of {self.data} is full")
        self.create("t", 8)

    def test_moves_and_new_partitions_leave_space_for_a_deletion(self):
        self.start({"log.dirs": f"{self.data}/a,{self.data}/b"})
        self.create("big")
        fill(self.nodes, "big", 1, [LARGE])
        other = self.data + ("/b" if os.path.exists(f"{self.data}/a/big-0") else "/a")
        with closing(Speaker(self.node.port)) as speaker:
            moved = speaker.call(ALTER_REPLICA_LOG_DIRS, 2, {"Dirs": [{"Path": other, "Topics": [{"Name": "big", "Partitions": [0]}]}]})
        self.assertEqual(moved["Results"][0]["Partitions"][0]["ErrorCode"], KAFKA_STORAGE_ERROR)
        with open(os.path.join(self.data, "other"), "wb") as file:  # leaves half of the reserve, and room for a few partitions
            os.posix_fallocate(file.fileno(), 0, free_bytes(self.data) - MIB - 100_000)
        with Connection(self.node.port) as client:
            self.assertEqual(client.create_topic("many", 100), 0)
        self.node.process.wait_for("are offline until there is space")
        self.delete("big")
        wait_writable(self.nodes, "many", range(100), SMALL)
        self.assert_no_write_failed()

    def test_fast_producers_on_two_cores_and_two_directories_leave_the_reserve(self):
        self.start({"log.dirs": f"{self.data}/a,{self.data}/b", "highwater.cores": "2"}, 64 * MIB)
        self.create("wide", 8)

        def write_until_refused(index):
            with Connection(self.node.port) as client:
                while (error := client.produce_batch("wide", index, LARGE)[0]) == 0:
                    pass
                return error

        with ThreadPoolExecutor(8) as pool:
            self.assertEqual(set(pool.map(write_until_refused, range(8))), {KAFKA_STORAGE_ERROR})
        self.assertGreater(free_bytes(self.data), MIB)
        self.assert_no_write_failed()
        self.assertEqual(self.node.stop(), 0)
        self.node.start()
        wait_ready(self.http)
        self.delete("wide")
        self.create("next")

    def test_a_topic_is_deleted_after_another_program_has_filled_the_disk(self):
        self.start()
        self.create("big")
        wait_writable(self.nodes, "big", [0] * 40, LARGE)
        occupy(os.path.join(self.data, "other"))
        self.node.process.wait_for("Released 1.0 MiB")
        self.assertEqual(usable_bytes(self.node), 0)
        with Connection(self.node.port) as client:
            until(PATIENCE, "the deletion", lambda: client.delete_topic("big") == 0)
        self.create("next")
        until(PATIENCE, "a whole reserve file", lambda: self.metric("reserve_file_bytes")[0] >= 3 * MIB)

    def test_uploads_free_a_full_disk(self):
        os.mkdir(f"{self.folder}/store")
        self.start({"highwater.remote.storage.url": f"file://{self.folder}/store", "remote.log.manager.task.interval.ms": "100",
                    "rlmm.config.remote.log.metadata.topic.num.partitions": "1"})
        self.create("history", 1, {"segment.bytes": 4 * MIB})
        written = fill(self.nodes, "history", 1, [LARGE])
        log = Partition(self.node.port, "history")
        log.configure(TIERED_TOPIC)
        log.wait_tiered(written[-1][1] // 2)
        wait_writable(self.nodes, "history", [0], SMALL)
        self.assertEqual(len(log.values()), len(written) + 2)
        self.assert_no_write_failed()

    def test_a_disk_that_has_filled_while_the_store_was_down_is_freed_when_it_returns(self):
        store = f"{self.folder}/store"
        os.mkdir(store)
        self.start({"highwater.remote.storage.url": f"file://{store}", "remote.log.manager.task.interval.ms": "100",
                    "remote.log.manager.task.retry.backoff.max.ms": "500", "rlmm.config.remote.log.metadata.topic.num.partitions": "1"})
        self.create("history", 1, TIERED_TOPIC | {"segment.bytes": 4 * MIB})
        until(PATIENCE, "the store's marker", lambda: os.path.exists(f"{store}/highwater/claims"))
        os.rename(store, f"{store}.away")
        written = fill(self.nodes, "history", 1, [LARGE])
        self.node.process.wait_for("is delayed")
        os.rename(f"{store}.away", store)
        wait_writable(self.nodes, "history", [0], LARGE)
        self.assertEqual(len(Partition(self.node.port, "history").values()), len(written) + 2)
        self.assert_no_write_failed()

    def start_tiered(self, settings=None):
        """With the default delays of retention and of deletions."""
        self.store = f"{self.folder}/store"
        os.mkdir(self.store)
        self.start({"highwater.remote.storage.url": f"file://{self.store}", "remote.log.manager.task.interval.ms": "100",
                    "remote.log.manager.task.retry.backoff.max.ms": "500", "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
                    "log.retention.check.interval.ms": None, "log.segment.delete.delay.ms": None, **(settings or {})}, 48 * MIB)

    def test_expired_records_go_without_an_upload_while_the_store_fails(self):
        self.start_tiered()
        self.create("history", 1, {"remote.storage.enable": "true", "segment.bytes": MIB})
        log = Partition(self.node.port, "history")
        wait_writable(self.nodes, "history", [0] * 12, LARGE)
        until(PATIENCE, "an upload", lambda: log.offset(LAST_UPLOADED) > 0)
        os.rename(self.store, f"{self.store}.away")
        end = fill(self.nodes, "history", 1, [LARGE])[-1][1] + 1
        log.configure({"retention.ms": 1})
        until(PATIENCE, "expired records", lambda: log.offset(EARLIEST) >= end)
        wait_writable(self.nodes, "history", [0], LARGE)
        self.assert_no_write_failed()

    def test_the_oldest_uploaded_segments_make_room_before_producers_are_refused(self):
        self.start_tiered({"highwater.cores": "1"})
        logs = [Partition(self.node.port, topic) for topic in ("old", "new")]
        for age, log in zip((60_000, 0), logs, strict=True):
            batch = record_batch([bytes(200_000)], int(time.time() * 1000) - age)
            self.create(log.topic, 1, {"remote.storage.enable": "true", "segment.bytes": MIB}, batch)
            wait_writable(self.nodes, log.topic, [0] * 30, batch)
            until(PATIENCE, "the uploads", lambda log=log: log.offset(LAST_UPLOADED) == 29)
        old, new = logs
        self.assertEqual([log.offset(LOCAL_START) for log in logs], [0, 0])
        with open(os.path.join(self.data, "other"), "wb") as file:
            os.posix_fallocate(file.fileno(), 0, usable_bytes(self.node) - 11 * MIB)
        until(PATIENCE, "the oldest segments to go", lambda: old.offset(LOCAL_START) > (25 if new.offset(LOCAL_START) > 0 else 0))
        self.assertNotIn("Producers are refused", self.node.process.output)
        wait_writable(self.nodes, "new", [0] * 150, LARGE)  # more than is left
        self.assertEqual([len(log.values()) for log in logs], [31, 181])
        self.assert_no_write_failed()

    def test_the_mount_point_of_a_lost_disk_gets_no_reserve_file(self):
        self.start({"log.dirs": f"{self.data}/a,{self.data}/b"}, 64 * MIB)
        os.remove(f"{self.data}/b/meta.properties")
        os.remove(f"{self.data}/b/{RESERVE}")
        until(PATIENCE, "one reserve", lambda: len(self.metric("reserve_file_bytes")) == 1)
        self.assertFalse(os.path.exists(f"{self.data}/b/{RESERVE}"))

    def lose_power_and_space(self):
        """Returns the acknowledged values, which only the journal has."""
        self.start(size=64 * MIB)
        self.create("t")
        values = [b"small"]

        def is_journalled(value):
            before = sum(Scrape(self.http).values("highwater_journal_entries_total"))
            wait_writable(self.nodes, "t", [0], record_batch([value]))
            values.append(value)
            return sum(Scrape(self.http).values("highwater_journal_entries_total")) > before

        # The first writes sync their segment, until the journal's files exist.
        until(PATIENCE, "a journalled write", lambda: is_journalled(b"small"))
        for _ in range(25):  # fits into one journal file
            self.assertTrue(is_journalled(b"v" * 50_000))
        self.disk.cut()
        self.node.kill()
        self.disk.restore()
        segment = os.path.join(self.data, "t-0", f"{0:020}.log")
        os.truncate(segment, min(os.path.getsize(segment), MIB - 4096))  # a cut may keep or lose what was written back without a sync
        occupy(os.path.join(self.data, "other"))
        return values

    def assert_serves(self, values):
        self.node.start()
        wait_ready(self.http)
        with Connection(self.node.port) as client:
            self.assertEqual([record.value for record in records_in(fetch_when_led(client, "t", 0, 0)[2])], values)
        self.delete("t")

    def test_a_start_replays_the_journal_on_a_disk_that_another_program_has_filled(self):
        self.assert_serves(self.lose_power_and_space())

    def test_the_command_replays_it_too_and_a_dry_run_keeps_the_reserve(self):
        values = self.lose_power_and_space()
        self.assertIn("nothing was changed", run("accept-loss", "-c", self.node.config, "__cluster_metadata-0", "--dry-run").stdout)
        self.assertGreater(os.path.getsize(os.path.join(self.data, RESERVE)), 0)
        self.assertIn("removed the journal", self.node.replay_journal())
        self.assert_serves(values)


class ReserveFile(NodeTest):
    def test_it_has_blocks_returns_after_a_removal_and_goes_when_turned_off(self):
        path = os.path.join(self.data, RESERVE)

        def wait_allocated():
            until(PATIENCE, "an allocated file", lambda: os.path.exists(path) and os.stat(path).st_blocks * 512 >= 6 * MIB)

        config = self.config(highwater_disk_reserve_bytes=64 * MIB)
        self.format(config)
        subprocess.run(["truncate", "--size", str(6 * MIB), path], check=True)  # as a sparse copy
        node = self.server(config)
        wait_allocated()
        os.remove(path)
        wait_allocated()
        self.assertEqual(node.stop(), 0)
        self.server(self.config(highwater_disk_reserve_bytes=0))
        self.assertFalse(os.path.exists(path))
        self.refused(run("server", self.config(highwater_disk_reserve_bytes=-2)), 78, "highwater.disk.reserve.bytes")


if __name__ == "__main__":
    unittest.main()
