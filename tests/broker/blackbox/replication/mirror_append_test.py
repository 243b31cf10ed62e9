"""The broker's side of a mirror that keeps offsets: appends at stated offsets, and the read-only topic."""

import contextlib
import os
import signal
import struct
import tempfile
import time
import unittest
from pathlib import Path

from tests.harness.cases.node_case import run
from tests.harness.cases.tiered_case import OneNodeTest
from tests.harness.clusters import Cluster, placement_of
from tests.harness.faults import damage
from tests.harness.paths import BINARY
from tests.harness.storage.tiering import LATEST
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import access_control, txn_client
from tests.harness.wire.access_control import Kind, Op, Right
from tests.harness.wire.config_requests import DELETE, SET, TOPIC, incremental_alter
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, delete_records, record_batch
from tests.harness.wire.keyed_records import Record, batch_of, offset_after, records_in, whole_batches
from tests.harness.wire.mirror_appends import KEY, RETRIABLE, WIDEST_GAP, append, append_all, at, create_topic, gap, gaps, sealed

OUT_OF_RANGE, CORRUPT, TIMED_OUT, TOO_LARGE, DENIED, INVALID_CONFIG, INVALID_REQUEST, POLICY, INVALID_RECORD = 1, 2, 7, 18, 29, 40, 42, 44, 87
SETTINGS = {"highwater.cores": 2, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1,
            "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1, "log.cleaner.backoff.ms": 50,
            "highwater.scrub.interval.ms": 200, **damage.QUICK_CHECKPOINTS}


def one(offset, value=b"value"):
    return at(offset, record_batch([value]))


def without_epochs(batches):
    return [batch[:12] + batch[16:] for batch in whole_batches(batches)]


class MirrorTest(unittest.TestCase):
    cluster: Cluster

    def speaker(self, node=1, **options):
        return self.enterContext(contextlib.closing(Speaker(self.cluster.nodes[node].port, **options)))

    def create(self, assignment=((1,),), **settings):
        self.topic = self.id().rpartition(".")[2]
        settings = {KEY: "m", "retention.ms": "-1"} | {key.replace("_", "."): value for key, value in settings.items()}
        self.topic_id = create_topic(self.speaker(), self.topic, assignment, settings)
        damage.wait_in_sync(self.cluster, self.topic)
        self.assertEqual(self.append(b""), (0, 0))

    def append(self, batches, mirror="m"):
        return append(self.cluster, self.topic, self.topic_id, mirror, batches)

    def set_key(self, value, topic=None):
        with Connection(self.cluster.nodes[1].port) as connection:
            return incremental_alter(connection, [(TOPIC, topic or self.topic, [(KEY, DELETE if value is None else SET, value)])])[0][2]

    def log(self, node=1):
        def read():
            content = damage.log_bytes(self.cluster.nodes[node], f"{self.topic}-0")
            return None if content is None else [content]

        return until(PATIENCE, "the end of a compaction's renames", read)[0]


class OneBroker(MirrorTest):
    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.cluster = cls.enterClassContext(Cluster(folder, BINARY, None, {1: "highwater"}, SETTINGS | access_control.SETTINGS))

    def setUp(self):
        self.client = self.enterContext(Connection(self.cluster.nodes[1].port))

    def test_batches_keep_their_offsets_and_bytes_whatever_the_topic_asks_of_producers(self):
        self.create(cleanup_policy="compact", max_message_bytes="100", compression_type="gzip", message_timestamp_type="LogAppendTime",
                    message_timestamp_before_max_ms="1")
        from_later_epoch = (batch := one(5, b"x" * 5000))[:12] + struct.pack(">i", 77) + batch[16:]
        batches = at(0, record_batch([b"a", b"b"], 1000), span=5) + from_later_epoch + gap(6, 10**6) + at(10**6 + 6, record_batch([b"c"], 2**60))
        self.assertEqual(self.append(batches), (0, 10**6 + 7))
        _, watermark, stored = self.client.fetch(self.topic, 0, 0)
        self.assertEqual((watermark, without_epochs(stored)), (10**6 + 7, without_epochs(batches)))
        self.assertEqual({batch[12:16] for batch in whole_batches(stored)}, {bytes(4)})

    def test_another_offset_is_refused_with_the_log_end_in_that_partition_only(self):
        self.create([[1]] * 8)
        speaker = self.speaker()
        until(PATIENCE, "all partitions", lambda: not any(answer["ErrorCode"] for answer in append_all(speaker, self.topic_id, "m", [b""] * 8)))
        append_all(speaker, self.topic_id, "m", [one(0) + one(1)] * 8)
        answers = append_all(speaker, self.topic_id, "m", [one(offset) for offset in (0, 1, 2, 3, -1, 2**63 - 1, 2, 2)])
        refused, taken = (OUT_OF_RANGE, 2), (0, 3)
        self.assertEqual([(answer["ErrorCode"], answer["BaseOffset"]) for answer in answers], [refused] * 2 + [taken] + [refused] * 3 + [taken] * 2)

    def test_one_bad_batch_refuses_the_whole_append(self):
        self.create(segment_bytes="1048576", internal_segment_bytes="3000")

        def changed(position, data):
            return sealed(one(1)[:position] + data + one(1)[position + len(data) :])

        cases = {
            "a hole": (one(2), INVALID_RECORD), "an overlap": (one(0), INVALID_RECORD),
            "a producer id": (at(1, record_batch([b"v"], None, (0, 0, 0))), INVALID_RECORD),
            "transactional": (changed(22, b"\x10"), INVALID_RECORD),
            "an unknown codec": (changed(22, b"\x07"), INVALID_RECORD), "magic 1": (changed(16, b"\x01"), INVALID_RECORD),
            "a negative range": (changed(23, b"\xff" * 4), INVALID_RECORD), "too wide": (gap(1, 2**31), INVALID_RECORD),
            "more records than offsets": (changed(60, b"\x02"), INVALID_RECORD), "a negative count": (changed(57, b"\xff"), INVALID_RECORD),
            "too many segments": (gaps(1, 2**40 + 1), INVALID_RECORD), "larger than a segment": (one(1, bytes(3000)), TOO_LARGE),
            "a checksum": (one(1)[:-1] + b"\x01", CORRUPT), "cut": (one(1)[:-1], CORRUPT),
        }
        for name, (bad, error) in cases.items():
            self.assertEqual(self.append(one(0) + bad), (error, 0), name)
        self.assertEqual(self.append(one(0)), (0, 1))

    def test_producers_and_transactions_neither_write_nor_take_offsets(self):
        self.create()
        request = access_control.produce_request(self.topic, record_batch([b"foreign"]))
        answer = self.speaker().call(0, 9, request)["Responses"][0]["PartitionResponses"][0]
        self.assertEqual(answer["ErrorCode"], POLICY)
        self.assertIn("read-only mirror (highwater.mirror=m)", answer["ErrorMessage"])
        for joins, commits in ((False, False), (False, True), (True, False)):
            producer = txn_client.Producer(self.speaker(), f"foreign-{joins}-{commits}", joins)
            self.assertEqual((producer.begin(), producer.put(self.topic, 0, [b"foreign"]), producer.end(commits)), (0, POLICY, 0))
            self.assertEqual(producer.begin(), 0)  # waits for the markers
        self.assertEqual(self.append(b""), (0, 0))

    def test_a_transaction_from_before_the_key_still_ends(self):
        self.create()
        self.assertEqual(self.set_key(None), 0)
        until(PATIENCE, "the removal", lambda: self.append(b"")[0] == POLICY)
        producer = txn_client.Producer(self.speaker(), "earlier", True)
        self.assertEqual((producer.begin(), producer.put(self.topic, 0, [b"earlier"]), self.set_key("m")), (0, 0, 0))
        until(PATIENCE, "the key", lambda: self.append(b"") == (0, 1))
        self.assertEqual(producer.end(True), 0)
        until(PATIENCE, "the marker", lambda: txn_client.read(self.speaker(), self.topic) == {"values": [b"earlier"], "stable": 2, "end": 2})

    def test_a_stale_task_is_fenced_and_the_first_producer_after_it_loses_nothing(self):
        self.create()
        self.assertEqual((self.append(one(0, b"copied")), self.append(one(1), "other")), ((0, 1), (POLICY, 1)))
        self.assertEqual(self.set_key("m stopped"), 0)
        until(PATIENCE, "the new value", lambda: self.append(b"", "m stopped") == (0, 1))
        self.assertEqual((self.append(one(1)), self.client.produce(self.topic, 0, [b"early"])[0]), ((POLICY, 1), POLICY))
        self.assertEqual(self.set_key(None), 0)
        until(PATIENCE, "the removal", lambda: self.append(b"", "m stopped")[0] == POLICY)
        self.assertEqual((self.append(one(1)), self.append(one(1), "")), ((POLICY, 1), (POLICY, 1)))
        producer = txn_client.Producer(self.speaker(), "later", True)
        self.assertEqual((producer.begin(), producer.put(self.topic, 0, [b"new"]), producer.end(True)), (0, 0, 0))
        until(PATIENCE, "the commit", lambda: txn_client.read(self.speaker(), self.topic)["values"] == [b"copied", b"new"])

    def test_the_key_needs_a_value_and_an_ordinary_topic(self):
        self.create()
        txn_client.find_coordinator(self.speaker(), "any")
        self.assertEqual([self.set_key(" "), self.set_key("x" * 1025), self.set_key("m", "__transaction_state")], [INVALID_CONFIG] * 3)

    def test_the_right_to_alter_is_needed_and_the_right_to_write_is_not(self):
        self.create()
        rights = {"127.0.0.1": Op.ALL, "127.0.0.2": Op.WRITE, "127.0.0.3": Op.ALTER}
        access_control.create_acls(self.speaker(), [Right(operation, Kind.TOPIC, self.topic).acl(host) for host, operation in rights.items()])
        errors = [append_all(self.speaker(source=host), self.topic_id, "m", [one(0)])[0]["ErrorCode"] for host in ("127.0.0.2", "127.0.0.3")]
        self.assertEqual(errors, [DENIED, 0])

    def test_the_produce_quota_applies(self):
        self.create()
        access_control.set_quota(self.speaker(), "limited", "producer_byte_rate", 1000)
        request = {"TransactionalId": "m", "Acks": -1001, "TimeoutMs": 60_000,
                   "TopicData": [{"TopicId": self.topic_id, "PartitionData": [{"Records": one(0, bytes(50_000))}]}]}
        self.assertGreater(self.speaker(client="limited").call(0, 13, request)["ThrottleTimeMs"], 0)

    def test_a_consumer_gets_an_empty_batch_alone_only_at_the_end_of_the_log(self):
        self.create(internal_segment_bytes="3000")
        self.append(one(0, bytes(2000)) + gap(1, 5) + one(6, bytes(2000)) + gap(7, 3) + one(10, bytes(500)) + gap(11, 2))

        def first_offsets(offset, max_bytes):
            return [int.from_bytes(batch[:8]) for batch in whole_batches(self.client.fetch(self.topic, 0, offset, 0, max_bytes)[2])]

        self.assertEqual([first_offsets(3, 100), first_offsets(7, 100), first_offsets(11, 100)], [[6], [10], [11]])
        self.cluster.end(1)  # the next reads come from the files, one segment at a time
        self.cluster.start([1])
        self.setUp()
        self.append(b"")
        self.assertEqual([first_offsets(1, 10_000), first_offsets(7, 10_000)], [[6, 7, 10, 11], [7, 10, 11]])

    def test_a_lookup_by_time_passes_the_gaps(self):
        self.create()
        self.append(at(0, record_batch([b"a"], 1000)) + gaps(1, 2**32) + at(2**32, record_batch([b"b"], 2000)) + gap(2**32 + 1, 5))
        for timestamp, offset in ((1000, 0), (1001, 2**32), (-3, 2**32), (2001, -1)):
            query = {"ReplicaId": -1, "Topics": [{"Name": self.topic, "Partitions": [{"Timestamp": timestamp}]}]}
            self.assertEqual(self.speaker().call(2, 7, query)["Topics"][0]["Partitions"][0]["Offset"], offset)

    def test_the_cleaner_compacts_across_gaps(self):
        self.create(cleanup_policy="compact", min_cleanable_dirty_ratio="0", internal_segment_bytes="3000")
        end, now = 0, int(time.time() * 1000)
        for number in range(12):
            batches = at(end, batch_of([Record(b"key", b"%02d" % number * 500, now)]), span=3) + gap(end + 3, 2**30)
            end = self.append(batches)[1]
        until(PATIENCE, "the compaction", lambda: (log := self.log()) and b"0303" not in log and b"0505" not in log)
        self.assertEqual(list(records_in(self.log()))[-1].value, b"11" * 500)
        self.assertEqual(self.append(b""), (0, end))


class Replicas(MirrorTest):
    def setUp(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        self.cluster = self.enterContext(Cluster(folder, BINARY, None, {1: "highwater", 2: "highwater"}, SETTINGS))

    def assert_replicas_agree(self):
        damage.wait_in_sync(self.cluster, self.topic)
        until(PATIENCE, "equal replicas", lambda: self.log(1) and self.log(1) == self.log(2))
        for node in self.cluster.brokers():
            self.assertNotIn("is copied again", node.process.output)

    def test_a_compacted_mirror_starts_far_above_zero_and_its_follower_takes_the_gaps_as_they_come(self):
        self.create([[1, 2]], cleanup_policy="compact", delete_retention_ms="0", min_compaction_lag_ms="3600000")
        start = 10 * WIDEST_GAP + 5
        self.assertEqual(self.append(gaps(0, start)), (0, start))
        with Connection(self.cluster.nodes[placement_of(self.cluster, self.topic).leader].port) as leader:
            self.assertEqual(delete_records(leader, self.topic, 0, start), (0, start))
            end = start
            for _ in range(5):
                end = self.append(at(end, batch_of([Record(b"key", b"value", int(time.time() * 1000))]), span=2) + gap(end + 2, 3))[1]
            self.assertEqual((end, len(list(records_in(leader.fetch(self.topic, 0, start)[2])))), (start + 25, 5))
        self.cluster.kill(1)
        self.cluster.start([1])
        damage.wait_in_sync(self.cluster, self.topic)
        self.assertEqual(self.append(b""), (0, end))
        self.assertNotIn("is copied again", self.cluster.nodes[2].process.output)

    def test_a_tail_is_set_aside_and_cut_also_on_a_follower_that_was_away(self):
        def truncate(end):
            return self.append(struct.pack(">q", end), "m (truncating)")

        self.create([[1, 2]])
        self.assertEqual(self.append(one(0) + at(1, record_batch([b"tail", b"tail"])) + one(3, b"last")), (0, 4))
        self.cluster.end(2)
        self.assertEqual((truncate(2)[0], self.set_key("m (truncating)")), (POLICY, 0))
        until(PATIENCE, "the new value", lambda: self.append(b"", "m (truncating)") == (0, 4))
        self.assertEqual((self.append(one(4))[0], self.append(one(4), "m (truncating)")[0]), (POLICY, INVALID_REQUEST))
        self.assertEqual((truncate(2), truncate(2)), ((0, 1), (0, 1)))
        (saved,) = Path(self.cluster.nodes[1].data).glob("*.set-aside.log")
        self.assertEqual([record.value for record in records_in(saved.read_bytes())], [b"tail", b"tail", b"last"])
        self.set_key("m")
        until(PATIENCE, "the usual value", lambda: self.append(b"") == (0, 1))
        self.assertEqual((self.append(b"".join(one(offset, b"new") for offset in range(1, 6))), truncate(1)[0]), ((0, 6), POLICY))
        self.cluster.kill(1)
        self.cluster.start([1, 2])
        self.assert_replicas_agree()
        self.assertNotIn(b"tail", self.log(2))

    def test_a_truncation_waits_for_the_in_sync_follower_and_cuts_into_no_compacted_part(self):
        self.create([[1, 2]], cleanup_policy="compact", segment_ms="1", min_cleanable_dirty_ratio="0")
        for offset in range(3):
            self.append(at(offset, batch_of([Record(b"key", b"value %d" % offset, 1000 * (offset + 1))])))
        for node in self.cluster.brokers():
            until(PATIENCE, "the compaction", lambda node=node: "cleaned log" in node.process.output and b"value 0" not in self.log(node.number))
        self.set_key("m (truncating)")
        until(PATIENCE, "the new value", lambda: self.append(b"", "m (truncating)") == (0, 3))
        self.assertEqual(self.append(struct.pack(">q", 1), "m (truncating)"), (OUT_OF_RANGE, 3))
        self.assertEqual(self.append(struct.pack(">q", 2), "m (truncating)"), (0, 2))
        self.assertNotIn(b"value 2", self.log(1) + self.log(2))
        self.assertEqual(self.append(struct.pack(">q", 0), "m (truncating)"), (0, 0))

    def test_one_response_never_spans_more_offsets_than_a_segment(self):
        self.create([[1]])
        self.append(one(0) + gaps(1, 2**32) + one(2**32))
        with Connection(self.cluster.nodes[1].port) as leader:
            self.assertLessEqual(offset_after(list(whole_batches(leader.fetch(self.topic, 0, 0)[2]))[-1]), 2**31)

    def test_an_uncommitted_tail_is_not_confirmed_and_is_replaced_after_a_leader_change(self):
        self.create([[1, 2]], min_insync_replicas="2")
        self.assertEqual(self.append(one(0) + gap(1, 9)), (0, 10))
        leader = placement_of(self.cluster, self.topic).leader
        follower = self.cluster.nodes[3 - leader]
        follower.process.send(signal.SIGSTOP)
        speaker = self.speaker(leader)
        for batches in (one(10, b"lost"), b""):
            self.assertIn(append_all(speaker, self.topic_id, "m", [batches], timeout_ms=0)[0]["ErrorCode"], (TIMED_OUT, 19, 20))
        self.cluster.kill(leader)
        follower.process.send(signal.SIGCONT)
        until(PATIENCE, "the new leader", lambda: placement_of(self.cluster, self.topic).leader == follower.number)
        self.cluster.start([leader])
        error, end = self.append(b"")  # 11 if the follower's socket had the batch
        self.assertEqual((error, self.append(one(end) + gap(end + 1, 4))), (0, (0, end + 5)))
        self.assert_replicas_agree()

    def test_a_lost_segment_with_gaps_is_repaired_and_a_follower_that_was_away_catches_up(self):
        self.create([[1, 2]], internal_segment_bytes="1000")

        def fill(first):
            self.assertEqual(self.append(b"".join(one(offset, bytes(200)) + gap(offset + 1, 9) for offset in range(first, first + 200, 10)))[0], 0)

        fill(0)
        node = self.cluster.nodes[2]
        damage.wait_checkpointed(node, f"{self.topic}-0")
        self.cluster.end(2)
        os.truncate(damage.segments(node, f"{self.topic}-0")[1], 0)
        fill(200)
        node.start()
        self.assert_replicas_agree()
        self.assertNotIn("ERROR", self.cluster.nodes[1].process.output)
        self.assertEqual(damage.verify(self.cluster, self.topic).returncode, 0)


class Copies(OneNodeTest):
    def test_only_the_local_tail_of_a_tiered_mirror_is_cut(self):
        self.start({KEY: "m", "local.retention.bytes": 1})
        self.log.offset(LATEST)
        topic_id = self.log.call(3, 12, {"Topics": [{"Name": self.log.topic}]})["Topics"][0]["TopicId"]
        speaker, far = self.enterContext(contextlib.closing(Speaker(self.node.port))), 3 * 2**31

        def send(mirror, records):
            def attempt():
                answer = append_all(speaker, topic_id, mirror, [records])[0]
                return answer["ErrorCode"] not in RETRIABLE | {POLICY} and (answer["ErrorCode"], answer["BaseOffset"])

            return until(PATIENCE, f"an answer for {mirror}", attempt)

        def set_key(value):
            with Connection(self.node.port) as connection:
                self.assertEqual(incremental_alter(connection, [(TOPIC, self.log.topic, [(KEY, SET, value)])])[0][2], 0)

        self.assertEqual(send("m", one(0, b"remote") + gaps(1, far) + one(far, b"kept") + one(far + 1, b"tail")), (0, far + 2))
        self.log.wait_tiered(1)
        set_key("m (truncating)")
        self.assertEqual(send("m (truncating)", struct.pack(">q", 0)), (INVALID_REQUEST, far + 2))
        self.assertEqual(send("m (truncating)", struct.pack(">q", far + 1)), (0, far + 1))
        set_key("m")
        self.assertEqual(send("m", one(far + 1, b"new") + gaps(far + 2, 2 * far) + one(2 * far)), (0, 2 * far + 1))
        self.log.wait_tiered(far + 1)
        for offset, value in ((0, b"remote"), (far + 1, b"new")):
            fetched = until(PATIENCE, f"offset {offset}", lambda offset=offset: self.log.fetch(offset)["Records"])
            self.assertEqual(next(records_in(fetched)).value, value)

    def test_a_mirror_with_wide_gaps_is_tiered_and_backed_up(self):
        self.start({KEY: "m", "local.retention.bytes": 1})
        self.log.offset(LATEST)
        topic_id = self.log.call(3, 12, {"Topics": [{"Name": self.log.topic}]})["Topics"][0]["TopicId"]
        values, far = [b"first", b"far", b"last"], 3 * 2**31
        batches = at(0, record_batch(values[:1], 1000)) + gaps(1, far) + at(far, record_batch(values[1:2], 2000)) + gaps(far + 1, 2 * far)
        with contextlib.closing(Speaker(self.node.port)) as speaker:
            self.assertEqual(append_all(speaker, topic_id, "m", [batches + at(2 * far, record_batch(values[2:], 3000))])[0]["ErrorCode"], 0)
        self.log.wait_tiered(far)
        for offset, value in zip((0, 1, far + 1), values, strict=True):
            fetched = until(PATIENCE, f"offset {offset}", lambda offset=offset: self.log.fetch(offset)["Records"])
            self.assertEqual(next(records_in(fetched)).value, value)
        self.assertEqual(self.log.offset(1001), far)
        backup = os.path.join(self.folder, "backup")
        for arguments in (["-c", self.node.config, backup], ["--verify", backup]):
            done = run("backup", *arguments)
            self.assertEqual(done.returncode, 0, done.stderr)


if __name__ == "__main__":
    unittest.main()
