"""The task of a mirror that keeps offsets: what it copies, what it refuses, and what it does when the source changes."""

import contextlib
import functools
import json
import shutil
import time
import unittest
from collections.abc import Mapping

from tests.harness import schema_registry
from tests.harness.connect.connect_api import cluster_settings, path_of, produce, wait_for_states, wait_for_task
from tests.harness.connect.mirrors import Mirror, Site
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import access_control
from tests.harness.wire.access_control import DENY, PREFIXED, Kind, Op, Right, create_acls, fields
from tests.harness.wire.group_client import ClassicMember, Speaker, gather
from tests.harness.wire.kafka_wire import record_batch
from tests.harness.wire.keyed_records import Record, batch_of
from tests.harness.wire.txn_client import Producer
from tests.mirror.support.old_broker import OldBroker, legacy_message

BROKER = {"highwater.cores": "1", "log.cleaner.backoff.ms": "50", "transaction.state.log.num.partitions": "1", "offsets.topic.num.partitions": "1",
          "share.coordinator.state.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0", "auto.create.topics.enable": "false",
          **access_control.SETTINGS}
POLICY_VIOLATION = 44


def now_ms() -> int:
    return int(time.time() * 1000)


class MirrorCopyTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.there = cls.enterClassContext(Platform(BINARY, BROKER | {"log.retention.ms": "-1"}))
        cls.here = cls.enterClassContext(Platform(BINARY, BROKER))
        cls.source, cls.target = Site(cls.there.node.port), Site(cls.here.node.port)
        # Only what the task itself commits outlasts a crash.
        cls.worker = cls.here.start("connect", cluster_settings("connect") | {"offset.flush.interval.ms": 3_600_000, "session.timeout.ms": 6000})

    def mirror(self, name: str, settings: Mapping[str, object] | None = None, source: str | None = None) -> Mirror:
        """Of the topics whose names begin with its name."""
        mirror = Mirror(self.worker, name, source or self.source.bootstrap, f"{name}.*", settings)
        self.addCleanup(mirror.delete)
        return mirror

    def speaker(self, site: Site) -> Speaker:
        return self.enterContext(contextlib.closing(Speaker(site.port)))

    def transaction(self, site: Site, topic: str, values: list[bytes], commits: bool | None) -> Producer:
        producer = Producer(self.speaker(site), f"{topic}-{values[0].decode()}", joins=True)
        self.assertEqual((producer.begin(), producer.put(topic, 0, values)), (0, 0))
        if commits is not None:
            _, end = site.range(topic)
            self.assertEqual(producer.end(commits), 0)
            until(PATIENCE, "the marker", lambda: site.range(topic)[1] > end)
        return producer

    def assert_copied(self, topic: str) -> None:
        self.assertEqual(self.target.records(topic), self.source.records(topic))

    def test_batches_keep_their_offsets_and_bytes_and_a_promoted_topic_takes_new_producers(self) -> None:
        self.source.create("txn")
        self.transaction(self.source, "txn", [b"aborted first"], False)  # offsets 0 and 1
        self.transaction(self.source, "txn", [b"a", b"b"], True)
        self.transaction(self.source, "txn", [b"aborted"], False)
        produce(self.source.bootstrap, "txn", ["x" * 500], "-z", "zstd", "-X", "enable.idempotence=true")  # offset 7
        pending = self.transaction(self.source, "txn", [b"open"], None)
        mirror = self.mirror("txn")
        self.assertGreater(mirror.wait_for("txn", end=8, source_end=9, lag=1)["lag_ms"], 0)
        self.assertEqual(self.worker.metrics()['highwater_mirror_lag_records{mirror="txn",topic="txn"}'], 1)
        self.assertEqual(self.target.write_errors("txn"), {POLICY_VIOLATION})
        self.assertEqual(pending.end(True), 0)
        mirror.wait_for("txn", end=9, position=10, lag=0, lag_ms=0)
        self.assert_copied("txn")
        self.assertEqual(self.target.range("txn"), (2, 9))
        batches = self.target.batches("txn", 2)
        self.assertEqual([(int.from_bytes(one[:8]), int.from_bytes(one[57:61])) for one in batches], [(2, 2), (4, 0), (7, 1), (8, 1)])
        self.assertEqual((batches[2][22] & 7, batches[2][61:]), (4, self.source.batches("txn", 7)[0][61:]))

        self.source.commit("txn-group", "txn", {0: 10})
        self.assertEqual(mirror.move("promote")["topics"][0]["partitions"][0]["end"], 10)
        self.assertEqual(self.target.offsets("txn-group"), {0: 10})
        # The target gives out the producer ids that the source has used.
        for number in range(3):
            self.transaction(self.target, "txn", [f"new {number}".encode()], True)
        self.assertEqual([one[3] for one in self.target.records("txn")][-3:], ["new 0", "new 1", "new 2"])
        mirror.change({"mirror.state": "mirror"})
        mirror.wait("still being promoted", lambda report: report["state"] == "promoted")

    def test_topics_partitions_settings_and_acls_follow_the_source(self) -> None:
        self.source.create("grow", settings={"segment.ms": "7000", "min.insync.replicas": "1", "highwater.continues": "original 0"})
        acls = [Right(operation, Kind.TOPIC, "gr").acl("*", pattern=PREFIXED) for operation in (Op.ALL, Op.WRITE)]
        create_acls(self.speaker(self.source), [*acls, Right(Op.ALL, Kind.TOPIC, "unrelated").acl("*")])
        create_acls(self.speaker(self.target), acls[:1])
        mirror = self.mirror("grow", {"sync.topic.acls.enabled": True})
        report = mirror.wait("the ACL", lambda report: report["acls"]["copied"] == 2)
        self.assertEqual(list(report["topics"][0]["skipped_settings"]), ["highwater.continues", "min.insync.replicas"])
        settings = self.target.settings("grow")
        self.assertNotIn("highwater.continues", settings)
        self.assertEqual((settings["segment.ms"], settings["retention.ms"]), ("7000", "-1"))

        self.source.create("grow-later")
        self.source.write("grow-later", "a")
        self.source.succeed(37, 3, {"Topics": [{"Name": "grow", "Count": 3, "Assignments": None}], "TimeoutMs": 60_000})
        self.source.write("grow", "b", partition=2)
        self.source.configure("grow", "segment.ms", "9000")
        self.source.succeed(31, 3, {"Filters": [access_control.ANY_ACL | {"ResourceNameFilter": "gr"}]})
        mirror.wait_for("grow-later", end=1)
        mirror.wait_for("grow", 2, end=1)
        until(PATIENCE, "the new setting", lambda: self.target.settings("grow")["segment.ms"] == "9000")
        mirror.wait("the deleted ACL", lambda report: report["acls"]["copied"] == 0)
        left = self.target.call(29, 3, access_control.ANY_ACL | {"ResourceNameFilter": "gr"})
        self.assertEqual(list(fields(left, "Operation")), [Op.ALL])

        mirror.move("failover", ["grow-later"])
        self.assertEqual((self.target.write_errors("grow-later"), self.target.write_errors("grow")), (set(), {POLICY_VIOLATION}))

    def test_groups_are_clamped_never_go_back_and_do_not_depend_on_times_or_on_each_other(self) -> None:
        self.source.create("groups", partitions=2)
        for timestamp in (5000, 5000, 1000, 5000, 3000):
            self.source.write("groups", *"ab", timestamp=timestamp)
        self.source.commit("groups-a-reset", "groups", {0: -5})
        self.source.commit("groups-behind", "groups", {0: 1}, "note")
        self.source.commit("groups-ahead", "groups", {0: 50, 1: 7})
        self.source.commit("groups-busy", "groups", {0: 3})
        self.source.succeed(91, 0, {"GroupId": "groups-share", "Topics": [{"TopicName": "groups", "Partitions": [{"StartOffset": 4}]}]})
        member = ClassicMember(self.target.port, "groups-busy", "member", ["groups"])
        self.addCleanup(member.speaker.close)
        gather([member], [{}])
        mirror = self.mirror("groups")
        self.target.wait_for_offsets("groups-ahead", {0: 10, 1: 0})
        self.target.wait_for_offsets("groups-behind", {0: 1})
        copied = self.target.committed("groups-behind")[0]
        self.assertEqual((copied["Metadata"], copied["CommittedLeaderEpoch"]), ("note", -1))
        report = mirror.wait("three groups", lambda report: report["groups"]["copied"] == 3 and report["groups"]["skipped"])
        self.assertEqual((list(report["groups"]["skipped"]), self.target.offsets("groups-busy")), (["groups-busy"], {}))
        shared = self.target.succeed(90, 0, {"Groups": [{"GroupId": "groups-share", "Topics": None}]})
        self.assertEqual(list(fields(shared, "StartOffset")), [4])

        # Consumers have moved on on the target, and the task restarts.
        self.target.commit("groups-behind", "groups", {0: 8})
        self.source.commit("groups-behind", "groups", {0: 5})
        self.source.write("groups", "c")
        member.leave()
        mirror.change({})
        self.target.wait_for_offsets("groups-busy", {0: 3})
        self.target.wait_for_offsets("groups-ahead", {0: 11, 1: 0})
        self.assertEqual((self.target.offsets("groups-behind"), self.target.offsets("groups-a-reset")), ({0: 8}, {}))

    def test_a_group_that_is_reset_on_the_source_follows_unless_it_has_moved_on_the_target(self) -> None:
        self.source.create("rewind")
        self.source.write("rewind", *"abcdefgh")
        groups = ("rewind-running", "rewind-paused", "rewind-moved")
        for group in groups:
            self.source.commit(group, "rewind", {0: 6})
        mirror = self.mirror("rewind")
        mirror.wait("the groups", lambda report: report["groups"]["copied"] == 3)
        for group in groups:
            self.target.wait_for_offsets(group, {0: 6})
        self.source.commit("rewind-running", "rewind", {0: 1})
        self.target.wait_for_offsets("rewind-running", {0: 1})
        mirror.move("pause")
        self.target.commit("rewind-moved", "rewind", {0: 7})
        for group in groups:
            self.source.commit(group, "rewind", {0: 2})
        report = mirror.move("promote")
        self.assertEqual([self.target.offsets(group)[0] for group in groups], [2, 2, 7])
        self.assertEqual(report["groups"]["skipped"], {"rewind-moved": "It is at offset 7 of rewind-0 on the target, beyond its offset 2 on the source"})

    def test_offsets_that_wait_for_their_records_do_not_undo_a_reset(self) -> None:
        self.source.create("undo", "undo-first", "undo-second")
        self.source.write("undo", *"abcdefgh")
        self.source.commit("undo-reset", "undo", {0: 3})
        mirror = self.mirror("undo")
        self.target.wait_for_offsets("undo-reset", {0: 3})
        first = self.transaction(self.source, "undo-first", [b"open"], None)
        for group in "undo-reset", "undo-witness":
            self.source.commit(group, "undo", {0: 6})
        mirror.wait_for_groups()
        second = self.transaction(self.source, "undo-second", [b"open"], None)
        self.source.commit("undo-reset", "undo", {0: 1})
        self.target.wait_for_offsets("undo-reset", {0: 1})
        self.assertEqual(first.end(True), 0)
        self.target.wait_for_offsets("undo-witness", {0: 6})
        mirror.move("failover")
        self.assertEqual(self.target.offsets("undo-reset"), {0: 1})
        self.assertEqual(second.end(False), 0)

    def test_a_promotion_is_refused_while_a_consumer_without_a_membership_commits(self) -> None:
        self.source.create("assigned")
        self.source.write("assigned", *"abc")
        self.source.commit("assigned-group", "assigned", {0: 1})
        pending = self.transaction(self.source, "assigned", [b"open"], None)
        mirror = self.mirror("assigned", {"mirror.state": "promote"})
        mirror.wait("the groups", lambda report: report["groups_ms"])
        self.source.commit("assigned-group", "assigned", {0: 2})
        self.assertEqual(pending.end(False), 0)
        report = mirror.wait("the outcome", lambda report: report["refused"] or report["state"] == "promoted")
        self.assertIn("Group assigned-group still commits offsets of assigned", report["refused"] or "")

    def test_a_source_that_hides_all_groups_is_not_taken_for_one_without_groups(self) -> None:
        source = Site(self.enterContext(Platform(BINARY, BROKER)).node.port)
        source.create("hidden")
        source.commit("hidden-group", "hidden", {0: 0})
        denials = [Right(Op.DESCRIBE, Kind.GROUP, "*"), access_control.on_cluster(Op.DESCRIBE)]
        source.succeed(access_control.CREATE_ACLS, 3, {"Creations": [right.acl("*", DENY) for right in denials]})
        until(PATIENCE, "the denials", lambda: not source.call(16, 4, {})["Groups"])
        self.assertIn("DESCRIBE", self.mirror("hidden", source=source.bootstrap).move("promote")["groups"]["skipped"]["*"])

    def test_the_copy_starts_where_the_source_or_the_user_says(self) -> None:
        self.source.create("inside", "timed", "late")
        begun = now_ms()
        for topic in ("inside", "timed", "late"):
            self.source.write(topic, *"abcd", timestamp=begun - 2000)
        self.source.delete_records("inside", 2)
        self.source.write("timed", "e")
        starts = {"inside": ("earliest", 2), "timed": (begun - 1000, 4), "late": (now_ms() + 3_600_000, 4)}
        mirrors = {topic: self.mirror(topic, {"mirror.start": start}) for topic, (start, _) in starts.items()}
        for topic, (_, first) in starts.items():
            mirrors[topic].wait_for(topic, state="copying", lag=0)
            self.source.write(topic, "f")
            mirrors[topic].wait_for(topic, end=self.source.range(topic)[1])
            self.assertEqual(self.target.records(topic), [one for one in self.source.records(topic) if one[1] >= first])
            self.assertEqual(self.target.range(topic)[0], first)

    def test_a_copy_that_starts_at_the_end_gets_all_of_later_partitions_and_topics(self) -> None:
        self.source.create("recent")
        self.source.write("recent", "old")
        mirror = self.mirror("recent", {"mirror.start": "latest"})
        mirror.wait_for("recent", state="copying", position=1)
        with mirror.stopped():
            self.source.write("recent", "a")
            self.source.succeed(37, 3, {"Topics": [{"Name": "recent", "Count": 2, "Assignments": None}], "TimeoutMs": 60_000})
            self.source.write("recent", "b", partition=1)
            self.source.create("recent-new")
            self.source.write("recent-new", "c")
        for topic, partition in ("recent", 0), ("recent", 1), ("recent-new", 0):
            mirror.wait_for(topic, partition, state="copying", lag=0)
        self.assertEqual([one[3] for topic in ("recent", "recent-new") for one in self.target.records(topic)], [*"abc"])

    def test_a_source_that_overtakes_the_mirror_is_reported_until_the_loss_is_accepted(self) -> None:
        self.source.create("lost", partitions=2)
        self.source.write("lost", "a")
        mirror = self.mirror("lost")
        mirror.wait_for("lost", end=1)
        mirror.move("pause")
        for value in "bcd":
            self.source.write("lost", value)
        self.source.write("lost", "other", partition=1)
        mirror.wait_for("lost", state="paused", end=1, lag=3)
        self.source.delete_records("lost", 3)
        mirror.move("mirror")
        failed = mirror.wait_for("lost", fault="overtaken", accept="lost-0@3")
        self.assertIn("offsets 1 to 2 of lost-0", failed["error"])
        mirror.wait_for("lost", 1, end=1)
        wait_for_task(self.worker, "lost", lambda task: "offsets 1 to 2 of lost-0" in json.dumps(task))
        self.assertIn("offsets 1 to 2", mirror.move("promote")["refused"])
        mirror.change({"mirror.state": "mirror", "mirror.accept.loss": "lost-0@3"})
        mirror.wait_for("lost", end=4, lost=[[1, 3]])
        self.assertEqual([one[:4:3] for one in self.target.records("lost")], [(0, "a"), (0, "d"), (1, "other")])

    def test_a_recreated_topic_is_not_mixed_in_and_is_copied_again_on_request(self) -> None:
        self.source.create("again")
        self.source.write("again", "old")
        mirror = self.mirror("again")
        mirror.wait_for("again", end=1)
        self.source.delete("again")
        self.source.create("again", settings={"retention.ms": "86400000"})
        self.source.write("again", *"abc")
        self.source.commit("again-group", "again", {0: 2})
        mirror.wait_for("again", fault="recreated", fault_offset=1, lag=None)
        self.assertEqual([one[3] for one in self.target.records("again")], ["old"])
        self.assertEqual((self.target.offsets("again-group"), self.target.settings("again")["retention.ms"]), ({}, "-1"))
        self.target.delete("again")
        mirror.wait_for("again", end=3)
        self.assert_copied("again")
        self.target.wait_for_offsets("again-group", {0: 2})

    def test_a_topic_that_is_recreated_before_it_had_records_is_copied(self) -> None:
        self.source.create("unused-quick", "unused-slow")
        mirror = self.mirror("unused")
        for topic in "unused-quick", "unused-slow":
            mirror.wait_for(topic, state="copying")
            self.source.delete(topic)
            if topic == "unused-slow":
                mirror.wait_for(topic, fault="deleted")
                mirror.wait("the conflict", lambda report: any(item["state"] == "conflict" for item in report["inventory"]))
            self.source.create(topic)
            self.source.write(topic, "a")
            mirror.wait_for(topic, end=1, fault=None)

    def test_another_cluster_at_the_sources_address_is_not_copied(self) -> None:
        other = Site(self.enterContext(Platform(BINARY, BROKER)).node.port)
        other.create("moved", "moved-other")
        other.write("moved", "a", "other")
        self.source.create("moved")
        self.source.write("moved", "a")
        mirror = self.mirror("moved")
        mirror.wait_for("moved", end=1)
        mirror.change({"source.cluster.bootstrap.servers": other.bootstrap})
        mirror.wait("the refusal", lambda report: "The source is now cluster" in (report["message"] or ""))
        self.source.write("moved", "b")
        mirror.change({"source.cluster.bootstrap.servers": self.source.bootstrap})
        mirror.wait_for("moved", end=2, fault=None)
        self.assert_copied("moved")
        self.assertNotIn("moved-other", self.target.topics())

    def test_missed_tombstones_are_reported_but_other_compaction_is_not(self) -> None:
        def write(topic: str, key: bytes, value: bytes | None) -> None:
            self.source.append(topic, batch_of([Record(key, value, now_ms())]))

        def is_compacted(topic: str) -> bool:
            write(topic, b"filler", b"")
            return [one[3] for one in self.source.records(topic) if one[2] == "key"] == (["second"] if topics[topic] else [])

        topics = {"table-updated": b"second", "table-deleted": None}
        self.source.create(*topics, settings={"segment.ms": "1", "min.cleanable.dirty.ratio": "0", "delete.retention.ms": "1"})
        mirror = self.mirror("table")
        for topic in topics:
            write(topic, b"key", b"first")
            mirror.wait_for(topic, end=1)
        self.worker.put(path_of("table", "stop"))
        wait_for_states(self.worker, "table", "STOPPED")
        for topic, value in topics.items():
            self.source.configure(topic, "cleanup.policy", "compact")
            write(topic, b"key", value)
            until(PATIENCE, "the compaction", functools.partial(is_compacted, topic))
        self.worker.put(path_of("table", "resume"))
        failed = mirror.wait_for("table-deleted", fault="tombstones", fault_offset=0)
        mirror.wait_for("table-updated", state="copying", lag=0, checks_tombstones=False)
        mirror.change({"mirror.accept.loss": failed["accept"]})
        mirror.wait_for("table-deleted", state="copying", lag=0, checks_tombstones=False)

    def test_an_old_source_is_converted_and_checked_without_topic_ids(self) -> None:
        def start(name: str, values: str) -> tuple[OldBroker, Mirror]:
            broker = self.enterContext(contextlib.closing(OldBroker(name)))
            broker.log = [(-1, legacy_message(offset, b"legacy")) for offset in range(2)]
            for value in values:
                broker.append(record_batch([value.encode()]))
            broker.throttled_fetches = 4
            return broker, self.mirror(name, source=broker.bootstrap)

        sources = {name: start(name, "abc") for name in ("elected", "replaced", "damaged")}
        for name, (broker, mirror) in sources.items():
            mirror.wait_for(name, end=5)
            with broker.lock:
                if name == "damaged":
                    broker.append(record_batch([b"d"])[:-2] + b"e\0")
                    continue
                # An unclean election, or a new topic whose epochs begin again.
                broker.log, broker.epoch = (broker.log[:3], 1) if name == "elected" else ([], 0)
                while len(broker.log) < 8:
                    broker.append(record_batch([b"other"]))
                if name == "replaced":
                    broker.drop_connections()
        for name, fault, offset in (("elected", "truncated", 3), ("replaced", "truncated", 4), ("damaged", "corrupt", 5)):
            sources[name][1].wait_for(name, fault=fault, fault_offset=offset, end=5)
            self.assertEqual([one[3] for one in self.target.records(name)], ["legacy", "legacy", *"abc"])
        skipped = sources["elected"][1].wait("a report", bool)["topics"][0]["skipped_settings"]
        self.assertIn("redpanda.remote.read", skipped)

    def test_crashes_lose_nothing_and_a_source_restored_meanwhile_is_reported(self) -> None:
        other = self.enterContext(Platform(BINARY, BROKER))
        source, node = Site(other.node.port), other.node
        source.create("crash", "crash-kept")
        source.write("crash", "a")
        for value in "abc":
            source.write("crash-kept", value)
        mirror = self.mirror("crash", {"mirror.follow.deletions": True}, source.bootstrap)
        mirror.wait_for("crash-kept", end=3)
        node.stop()
        shutil.copytree(node.data, node.data + "-saved")
        other.start_broker()
        source.delete_records("crash-kept", 1)
        source.write("crash", "b", "c")
        mirror.wait_for("crash", end=3)
        until(PATIENCE, "the deletion", lambda: self.target.range("crash-kept") != (0, 3))
        self.assertEqual(self.target.range("crash-kept"), (1, 3))

        self.worker.kill()
        node.stop()
        shutil.rmtree(node.data)
        shutil.move(node.data + "-saved", node.data)
        other.start_broker()
        source.write("crash", *"xyz")
        source.write("crash-kept", "d")
        self.worker.start().wait_ready()
        self.assertLessEqual(mirror.wait_for("crash", fault="truncated", end=3)["fault_offset"], 2)
        mirror.wait_for("crash-kept", end=4)
        self.assertEqual([one[3] for one in self.target.records("crash-kept")], [*"bcd"])

        mirror.move("pause")
        source.write("crash-kept", "never copied")
        mirror.wait_for("crash-kept", lag=1)
        node.kill()
        mirror.wait_for("crash-kept", state="waiting")
        mirror.move("failover")
        mirror.wait_for("crash-kept", state="ended", end=4, source_end=5)
        self.assertEqual(self.target.write_errors("crash-kept"), set())

    def test_other_data_loops_and_missing_rights_are_refused_before_anything_is_written(self) -> None:
        self.source.create("no-data", "no-fine", "no-read", "no-alter", "no-configs", "no-owned", "no-wide")
        self.source.create("no-loop", settings={"highwater.mirror": "back cluster"})
        self.target.create("no-data", "no-loop")
        self.target.create("no-owned", settings={"highwater.mirror": "other cluster"})
        self.target.create("no-wide", partitions=2)
        self.target.write("no-data", "other")
        for site, operation, topic in ((self.source, Op.READ, "no-read"), (self.target, Op.ALTER, "no-alter"), (self.target, Op.ALTER_CONFIGS, "no-configs")):
            create_acls(self.speaker(site), [Right(Op.ALL, Kind.TOPIC, topic).acl("*"), Right(operation, Kind.TOPIC, topic).acl("*", DENY)])
        create_acls(self.speaker(self.source), [Right(Op.ALL, Kind.GROUP, "no-group").acl("*", DENY)])
        refusal = self.mirror("no", {"groups": "no-group"}).wait_for_failure()
        for words in ("no-data-0 ends at offset 1", "loop of mirrors", "source needs the READ permission on topic no-read",
                      "target needs the ALTER permission on topic no-alter", "DESCRIBE permission on group no-group",
                      "target needs the ALTER_CONFIGS permission on topic no-configs", "no-owned belongs to another mirror", "no-wide has 2 partitions"):
            self.assertIn(words, refusal)
        self.assertEqual({topic for topic in self.target.topics() if topic.startswith("no-")}, {"no-data", "no-loop", "no-owned", "no-wide"})
        self.assertNotIn("highwater.mirror", self.target.settings("no-loop"))
        self.assertIn("the same cluster", self.mirror("same", source=self.target.bootstrap).wait_for_failure())

    def test_a_mirror_whose_state_was_deleted_continues_its_topics_and_a_stale_task_is_fenced(self) -> None:
        self.source.create("reset")
        self.source.write("reset", "a")
        mirror = self.mirror("reset")
        mirror.wait_for("reset", end=1)
        with mirror.stopped():
            self.assertEqual(self.worker.delete(path_of("reset", "offsets")).status, 200)
        # A worker of another group runs the same mirror, as one that was cut off would.
        other = self.here.start("connect", cluster_settings("stale"))
        self.addCleanup(other.kill)
        stale = Mirror(other, "reset", self.source.bootstrap, "reset")
        stale.wait_for("reset", state="copying")
        for value in "bcdefgh":
            self.source.write("reset", value)
        mirror.wait_for("reset", end=8)
        self.assert_copied("reset")
        mirror.move("failover")
        self.source.write("reset", "late")
        stale.wait_for("reset", state="waiting", source_end=9)
        self.assertEqual(self.target.range("reset"), (0, 8))

    def test_a_failover_without_state_and_source_releases_its_own_topics_and_no_others(self) -> None:
        self.source.create("blank", "blank-fenced")
        self.source.write("blank", *"ab")
        mirror = self.mirror("blank")
        mirror.wait_for("blank", end=2)
        mirror.wait_for("blank-fenced", state="copying")
        with mirror.stopped():
            self.assertEqual(self.worker.delete(path_of("blank", "offsets")).status, 200)
            self.target.configure("blank-fenced", "highwater.mirror", self.target.settings("blank")["highwater.mirror"] + " (stopped)")
            self.target.create("blank-foreign", settings={"highwater.mirror": "blanket cluster"})
            mirror.change({"mirror.state": "failover", "source.cluster.bootstrap.servers": f"127.0.0.1:{free_port()}"})
        report = mirror.wait("the failover", lambda report: report["state"] == "failed_over")
        self.assertEqual({one["topic"]: one["partitions"][0]["end"] for one in report["topics"]}, {"blank": 2, "blank-fenced": 0})
        self.assertEqual([self.target.write_errors(topic) for topic in ("blank", "blank-fenced", "blank-foreign")], [set(), set(), {POLICY_VIOLATION}])

    def test_the_source_needs_only_rights_to_read(self) -> None:
        self.source.create("rights")
        self.source.write("rights", "a")
        self.source.commit("rights-group", "rights", {0: 1})
        rights = [Right(Op.READ, Kind.TOPIC, "rights"), Right(Op.DESCRIBE_CONFIGS, Kind.TOPIC, "rights"), Right(Op.DESCRIBE, Kind.GROUP, "rights-group")]
        create_acls(self.speaker(self.source), [right.acl("*") for right in rights])
        self.assertEqual(self.mirror("rights").move("promote")["state"], "promoted")
        self.assertEqual((self.target.range("rights"), self.target.offsets("rights-group")), ((0, 1), {0: 1}))

    def test_a_promotion_is_refused_while_the_source_grows_and_the_way_back_continues_the_old_topic(self) -> None:
        self.source.create("back")
        self.transaction(self.source, "back", [b"a"], True)
        mirror = self.mirror("back", {"mirror.state": "promote", "mirror.promote.quiet.ms": 3_600_000})
        mirror.wait("the wait for the source", lambda report: "receives no new records" in (report["message"] or ""))
        self.source.write("back", "b")
        self.assertIn("back-0 went from offset 2 to 3", mirror.wait("the refusal", lambda report: report["refused"])["refused"])
        mirror.config["mirror.promote.quiet.ms"] = 0
        mirror.move("promote")
        self.target.write("back", "c")

        worker = self.there.start("connect", cluster_settings("connect"))
        self.addCleanup(worker.kill)
        reverse = Mirror(worker, "back", self.target.bootstrap, "back", {"mirror.continue.at": '{"back":[3]}'})
        reverse.wait_for("back", end=4)
        self.assert_copied("back")
        # Whichever has the task, the other one forwards.
        second = self.there.start("connect", cluster_settings("connect"))
        self.addCleanup(second.kill)
        for reverse.worker in (second, worker):
            reverse.wait_for("back", end=4)

    def test_a_chain_goes_on_when_its_middle_is_promoted(self) -> None:
        first = self.enterContext(Platform(BINARY, BROKER))
        origin = Site(first.node.port)
        origin.create("chain")
        self.transaction(origin, "chain", [b"a"], True)
        upstream = self.mirror("chain", source=origin.bootstrap)
        upstream.wait_for("chain", end=1)
        worker = first.start("connect", cluster_settings("chain") | {"bootstrap.servers": self.source.bootstrap, "exactly.once.source.support": "enabled"})
        downstream = Mirror(worker, "chain", self.target.bootstrap, "chain")
        downstream.wait_for("chain", end=1)
        upstream.move("promote")
        self.transaction(self.target, "chain", [b"b"], True)
        downstream.wait_for("chain", end=3)
        self.assertEqual([one[1::2] for one in self.source.records("chain")], [(0, "a"), (2, "b")])

    def test_a_failover_of_many_topics_resumes_after_the_task_is_replaced(self) -> None:
        topics = [f"many-{number}" for number in range(120)]
        self.source.create(*topics)
        self.source.write(topics[-1], "a")
        mirror = self.mirror("many")
        mirror.wait("all topics", lambda report: len(report["topics"]) == len(topics) and report["lag"] == 0)
        mirror.change({"mirror.state": "failover"})
        mirror.wait("the decision", lambda report: report["state"] in ("failing_over", "failed_over"))
        mirror.change({"mirror.state": "mirror"})
        report = mirror.wait("the failover", lambda report: report["state"] == "failed_over")
        self.assertEqual(sum(entry["partitions"][0]["end"] for entry in report["topics"]), 1)
        self.assertEqual([topic for topic in topics if self.target.write_errors(topic)], [])

    def test_schemas_are_imported_before_their_records_and_a_conflict_holds_back_its_topic(self) -> None:
        theirs, ours = self.there.start("registry"), self.here.start("registry")
        self.addCleanup(theirs.kill)
        self.addCleanup(ours.kill)

        def register(subject: str, schema: str, **members: object) -> int:
            return int(schema_registry.ok(schema_registry.register(theirs, subject, schema, **members))["id"])

        register("z-address", schema_registry.record("Address", city="string"))
        order = register("a-order", schema_registry.record(to="Address"), references=[{"name": "Address", "subject": "z-address", "version": 1}])
        register(":.team:old", '"int"')
        theirs.delete("/subjects/:.team:old")
        self.source.create("typed", "typed-other")
        self.source.write("typed", "a")
        mirror = self.mirror("typed", {"source.schema.registry.url": theirs.url, "target.schema.registry.url": ours.url})
        mirror.wait_for("typed", end=1)
        for path in (f"/schemas/ids/{order}/schema", "/subjects?subjectPrefix=:*:", "/subjects?deleted=true&subjectPrefix=:*:", "/mode/a-order"):
            self.assertEqual(ours.get(path).text, theirs.get(path).text)

        taken = register("unused", '"bytes"') + 1
        schema_registry.ok(ours.put("/mode/local", {"mode": "IMPORT"}))
        schema_registry.ok(schema_registry.register(ours, "local", '"long"', id=taken))
        self.assertEqual(register("typed-value", '"string"'), taken)
        for topic in "typed", "typed-other":
            self.source.write(topic, "b")
        conflict = f"Schema {taken} (typed-value version 1) cannot keep its id"
        mirror.wait("the conflict", lambda report: conflict in (report["schemas"]["error"] or ""))
        mirror.wait_for("typed-other", end=1)
        mirror.wait_for("typed", end=1, lag=1)
        self.assertIn(conflict, mirror.move("promote")["refused"])
        ours.delete("/subjects/local")
        ours.delete("/subjects/local?permanent=true")
        mirror.wait_for("typed", end=2)
        self.assertEqual(ours.get(f"/schemas/ids/{taken}/schema").text, '"string"')

    def test_a_paused_connector_copies_nothing_and_bad_settings_are_named(self) -> None:
        self.source.create("held")
        mirror = self.mirror("held")
        mirror.wait_for("held", state="copying")
        self.worker.put(path_of("held", "pause"))
        mirror.wait_for("held", state="paused")
        self.source.write("held", "a")
        self.source.write("held", "b")
        mirror.wait_for("held", source_end=2, end=0)
        self.worker.put(path_of("held", "resume"))
        mirror.wait_for("held", end=2)
        for key, value in {"mirror.start": "-7", "mirror.continue.at": "[1]", "mirror.accept.loss": "all", "source.schema.registry.url": "here"}.items():
            response = self.worker.put(path_of("bad", "config"), mirror.config | {key: value})
            self.assertEqual(response.status, 400)
            self.assertIn(key, response.text)


if __name__ == "__main__":
    unittest.main()
