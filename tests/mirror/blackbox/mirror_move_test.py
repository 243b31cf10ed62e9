"""A mirror moves more than records: groups, connectors, schemas and ACLs, and its commands say what it leaves behind."""

import contextlib
import itertools
import json
import os
import subprocess
import threading
import unittest
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from tests.harness import schema_registry
from tests.harness.connect.connect_api import append, cluster_settings, create, offsets, path_of, produce, wait_for_lines, wait_for_states
from tests.harness.connect.mirrors import FAST, Site
from tests.harness.paths import BINARY
from tests.harness.services import Platform, Service, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import access_control
from tests.harness.wire.access_control import CREATE_ACLS, DELETE_ACLS, DENY, Kind, Op, Right, fields
from tests.harness.wire.group_client import ClassicMember, Speaker, find_coordinator, gather
from tests.harness.wire.share_session import ACCEPT, ShareSession
from tests.harness.wire.txn_client import Producer

BROKER = {"highwater.cores": "1", "transaction.state.log.num.partitions": "1", "offsets.topic.num.partitions": "1",
          "share.coordinator.state.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0", **access_control.SETTINGS}
GROUP_RESOURCE = 32


def configure_group(site: Site, group: str, key: str, value: str) -> None:
    site.succeed(44, 1, {"Resources": [{"ResourceType": GROUP_RESOURCE, "ResourceName": group, "Configs": [{"Name": key, "Value": value}]}]})
    until(PATIENCE, f"{key} of {group}", lambda: group_setting(site, group, key) == value)


def group_setting(site: Site, group: str, key: str) -> str:
    return str(next(fields(site.succeed(32, 4, {"Resources": [{"ResourceType": GROUP_RESOURCE, "ResourceName": group, "ConfigurationKeys": [key]}]}), "Value")))


def share_offsets(site: Site, group: str) -> dict[int, Any]:
    topics = site.succeed(90, 1, {"Groups": [{"GroupId": group, "Topics": None}]})["Groups"][0]["Topics"]
    return {one["PartitionIndex"]: one for topic in topics for one in topic["Partitions"]}


@contextlib.contextmanager
def repeating(step: Callable[[int], object]) -> Iterator[None]:
    """Runs the steps 1, 2, ... beside the block, which begins after the first."""
    is_over = threading.Event()
    step(1)
    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(lambda: [step(number) for number in itertools.takewhile(lambda _: not is_over.wait(0.02), itertools.count(2))])
        try:
            yield
        finally:
            is_over.set()
            running.result()


class MoveTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.there, cls.here = (cls.enterClassContext(Platform(BINARY, BROKER)) for _ in range(2))
        cls.source, cls.target = Site(cls.there.node.port), Site(cls.here.node.port)
        cls.files = {"highwater.file.allowed.paths": cls.there.folder}
        cls.worker = cls.here.start("connect", cluster_settings("connect") | cls.files)

    def start(self, platform: Platform, verb: str, settings: dict[str, object] | None = None) -> Service:
        service = platform.start(verb, settings)
        self.addCleanup(service.kill)
        return service

    def registries(self, name: str) -> tuple[Service, Service]:
        theirs, ours = (self.start(platform, "registry", {"kafkastore.topic": f"_schemas-{name}"}) for platform in (self.there, self.here))
        return theirs, ours

    def run_mirror(self, *words: str) -> Any:
        return self.here.command("mirror", *words, "--url", self.worker.url, stdin=subprocess.DEVNULL)

    def mirror(self, *words: str, status: int = 0) -> str:
        done = self.run_mirror(*words)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return str(done.stdout if "json" in words else done.stdout + done.stderr)

    def create(self, name: str, *words: str, registries: tuple[Service, Service] | None = None) -> str:
        """Of the topics and groups whose names begin with its name."""
        keys = {"bootstrap.servers": self.source.bootstrap} | ({"schema.registry.url": registries[0].url} if registries else {})
        file = write_properties(os.path.join(self.here.folder, f"{name}.properties"), keys)
        self.addCleanup(self.run_mirror, "delete", name, "--yes")
        return self.mirror("create", name, "--source", str(file), "--topics", f"{name}.*", "--groups", f"(connect-|console-consumer-)?{name}.*",
                           *(f"--set={key}={value}" for key, value in FAST.items()), *(["--target-registry", registries[1].url] if registries else []), *words)

    def wait_for_item(self, mirror: str, kind: str, name: str, state: str = "copied", reason: str = "") -> Any:
        """Returns the status."""
        def look() -> Any:
            status = json.loads(self.run_mirror("status", mirror, "-o", "json").stdout or "{}")
            return any((item["kind"], item["name"], item["state"]) == (kind, name, state) and reason in item.get("reason", "")
                       for item in status.get("inventory") or []) and status

        return until(PATIENCE, f"{kind} {name} being {state}", look)

    def findings(self, name: str, status: int = 1) -> dict[str, list[str]]:
        return {part["name"]: part["findings"] for part in json.loads(self.mirror("verify", name, "-o", "json", status=status)) if part["findings"]}

    def stop(self, worker: Service, name: str) -> None:
        worker.put(path_of(name, "stop"))
        wait_for_states(worker, name, "STOPPED")

    def file_source(self, worker: Service, topic: str) -> str:
        """Returns the file. The connector is named like the topic."""
        file = os.path.join(self.there.folder, f"{topic}.in")
        create(worker, topic, {"connector.class": "FileStreamSource", "file": file, "topic": topic})
        self.addCleanup(lambda: worker is self.worker and worker.delete(path_of(topic)))
        return file

    def test_connectors_continue_where_they_stopped(self) -> None:
        self.source.create("lines")
        theirs = self.start(self.there, "connect", cluster_settings("connect") | self.files)
        sink = {"connector.class": "FileStreamSink", "topics": "lines", "file": os.path.join(self.there.folder, "lines.out")}
        file = self.file_source(theirs, "lines")
        create(theirs, "lines-sink", sink)
        append(file, "a\nb\n")
        self.source.wait_for_offsets("connect-lines-sink", {0: 2})
        until(PATIENCE, "the source's offset", lambda: offsets(theirs, "lines") == [{"position": 4}])
        wait_for_states(theirs, "lines", "RUNNING", "RUNNING")
        until(PATIENCE, "its topic", lambda: theirs.get(path_of("lines", "topics")).json()["lines"]["topics"])
        self.source.commit("console-consumer-lines", "lines", {0: 1})
        self.assertIn("groups: console-consumer-lines is not copied: Excluded by groups.exclude", self.create("line"))

        unsafe = json.loads(self.mirror("promote", "line", "--dry-run", "-o", "json", status=1))
        self.assertEqual([one.get("connector") for one in unsafe["producers"]], ["lines"])
        self.assertEqual([one["group"] for one in unsafe["consumers"]], ["connect-lines-sink"])
        for name in "lines", "lines-sink":
            self.stop(theirs, name)
        until(PATIENCE, "a safe moment", lambda: "It is safe" in self.run_mirror("promote", "line", "--dry-run").stdout)
        self.assertIn("console-consumer-lines is not copied", self.mirror("promote", "line"))

        append(self.file_source(self.worker, "lines"), "c\n")
        create(self.worker, "lines-sink", sink)
        self.addCleanup(self.worker.delete, path_of("lines-sink"))
        self.assertEqual(wait_for_lines(sink["file"], 3), [*"abc"])
        self.assertEqual(self.findings("line", status=0), {})

    def test_the_gaps_of_a_sink_follow_its_topics(self) -> None:
        self.source.create("rows", "state-offset", "state-status")
        for sink, topic in ("mirrored", "rows"), ("other", "unmirrored"):
            produce(self.source.bootstrap, "state-status", [f"status-topic-{topic}:connector-{sink}|{{}}"], "-K|")
            produce(self.source.bootstrap, "state-offset", [f'["highwater.gaps:connect-{sink}",{{"table":"t"}}]|{{"reason":"lost"}}'], "-K|")
        self.create("rows", "--set=source.offset.storage.topic=state-offset")
        inventory = self.wait_for_item("rows", "connector", "highwater.gaps:connect-mirrored")["inventory"]
        self.assertEqual([item.get("reason") for item in inventory if item["name"].startswith("highwater.")], [None])
        self.assertIn('{"reason":"lost"}', self.here.committed("connect-offset"))

    def start_share_group(self, topic: str) -> None:
        """TOPIC-group, at the start of ten records."""
        self.source.create(topic)
        self.source.write(topic, *"0123456789")
        with contextlib.closing(Speaker(self.source.port)) as speaker:
            find_coordinator(speaker, f"{topic}-group")
        self.source.succeed(91, 0, {"GroupId": f"{topic}-group", "Topics": [{"TopicName": topic, "Partitions": [{"StartOffset": 0}]}]})

    def accept_all(self, site: Site, topic: str) -> None:
        session = ShareSession(site.port, f"{topic}-group", "member", site.call(3, 12, {"Topics": [{"Name": topic}]})["Topics"][0]["TopicId"])
        self.addCleanup(session.speaker.close)
        self.assertEqual(until(PATIENCE, "the records", session.take), [(0, 9, 1)])
        self.assertEqual(session.acknowledge((0, 9, ACCEPT)), 0)
        until(PATIENCE, "no lag", lambda: share_offsets(site, f"{topic}-group")[0]["Lag"] == 0)

    def test_a_share_group_gets_what_the_source_would_deliver(self) -> None:
        self.start_share_group("jobs")
        configure_group(self.source, "jobs-group", "share.auto.offset.reset", "earliest")
        self.accept_all(self.source, "jobs")
        self.create("jobs")
        self.mirror("promote", "jobs")
        self.assertEqual(share_offsets(self.target, "jobs-group")[0]["StartOffset"], 10)
        until(PATIENCE, "the setting", lambda: group_setting(self.target, "jobs-group", "share.auto.offset.reset") == "earliest")
        self.assertEqual(self.findings("jobs", status=0), {})

    def test_a_share_group_holds_up_a_promotion_while_it_has_members_and_follows_its_deletion(self) -> None:
        def heartbeat(epoch: int) -> None:
            self.source.succeed(76, 1, {"GroupId": "queue-group", "MemberId": "member", "MemberEpoch": epoch, "RackId": None,
                                        "SubscribedTopicNames": ["queue"] if epoch == 0 else None})

        self.start_share_group("queue")
        self.create("queue")
        self.wait_for_item("queue", "group", "queue-group")
        heartbeat(0)
        self.assertIn("Group queue-group still reads queue-0 on the source", self.mirror("promote", "queue", status=1))
        heartbeat(-1)
        self.assertEqual(share_offsets(self.target, "queue-group")[0]["StartOffset"], 0)
        self.source.succeed(42, 2, {"GroupsNames": ["queue-group"]})
        until(PATIENCE, "the deletion", lambda: not share_offsets(self.target, "queue-group"))

    def test_a_group_setting_that_only_the_target_has_stays_and_holds_up_a_promotion(self) -> None:
        self.start_share_group("own")
        configure_group(self.source, "own-group", "share.auto.offset.reset", "earliest")
        configure_group(self.target, "own-group", "share.isolation.level", "read_committed")
        self.create("own")
        self.assertRegex(self.mirror("promote", "own", status=1), "not promoted.*set only on the target")
        self.assertEqual(group_setting(self.target, "own-group", "share.isolation.level"), "read_committed")

    def test_what_a_drill_has_read_is_read_again_also_while_the_cut_waits(self) -> None:
        self.start_share_group("drill")
        self.source.commit("drill-app", "drill", {0: 4})
        self.source.create("drill-out")
        self.create("drill")
        self.mirror("status", "drill", "--wait")
        self.mirror("failover", "drill", "--yes")
        self.accept_all(self.target, "drill")
        self.target.commit("drill-app", "drill", {0: 10})
        other = Producer(self.enterContext(contextlib.closing(Speaker(self.source.port))), "drill-other", joins=True)
        self.assertEqual((other.begin(600_000), other.put("drill-out", 0, [b"open"])), (0, 0))
        self.create("drill", "--replace")
        self.target.wait_for_offsets("drill-app", {0: 4})
        until(PATIENCE, "the records being due again", lambda: share_offsets(self.target, "drill-group")[0]["Lag"] == 10)
        self.wait_for_item("drill", "group", "drill-app", "pending", "drill-out-0")
        self.assertEqual(other.end(False), 0)
        self.wait_for_item("drill", "group", "drill-app")

    def test_a_copy_that_was_deleted_on_the_target_is_not_taken_for_complete(self) -> None:
        self.source.create("gone")
        self.source.write("gone", *"abc")
        self.create("gone")
        self.mirror("status", "gone", "--wait")
        old_id = self.target.call(3, 12, {"Topics": [{"Name": "gone"}]})["Topics"][0]["TopicId"]
        self.target.delete("gone")
        until(PATIENCE, "the deletion", lambda: old_id not in fields(self.target.call(3, 12, {"Topics": None}), "TopicId"))
        self.mirror("status", "gone", "--wait")
        self.assertEqual(self.target.range("gone"), (0, 3))

        self.stop(self.worker, "gone")
        self.target.delete("gone")
        until(PATIENCE, "the deletion", lambda: "gone" not in self.target.topics())
        result = json.loads(self.mirror("failover", "gone", "--yes", "-o", "json", status=1))
        self.assertEqual([(row["end"], row["missing"]) for row in result["partitions"]], [(0, 3)])
        self.assertIn("gone: Its copy was deleted on the target", self.mirror("status", "gone", status=1))

    def test_a_connector_gets_its_offsets_back_after_a_drill(self) -> None:
        self.source.create("redo", "redo-out")
        theirs = self.start(self.there, "connect", cluster_settings("other-connect") | self.files)
        append(self.file_source(theirs, "redo"), "a\n")
        until(PATIENCE, "the source's offset", lambda: offsets(theirs, "redo") == [{"position": 2}])
        self.stop(theirs, "redo")
        words = ("red", "--set=source.offset.storage.topic=other-connect-offset")
        self.create(*words)
        self.wait_for_item("red", "connector", "redo")
        self.mirror("failover", "red", "--yes")
        append(self.file_source(self.worker, "redo"), "b\n")
        until(PATIENCE, "the drill's offset", lambda: offsets(self.worker, "redo") == [{"position": 4}])
        self.stop(self.worker, "redo")
        other = Producer(self.enterContext(contextlib.closing(Speaker(self.source.port))), "redo-other", joins=True)
        self.assertEqual((other.begin(600_000), other.put("redo-out", 0, [b"open"])), (0, 0))
        self.create(*words, "--replace", "--set-aside")
        self.assertIn("connectors: redo is not copied", self.mirror("failover", "red", "--yes", status=1))
        self.assertEqual(offsets(self.worker, "redo"), [{"position": 2}])

    def test_a_promotion_waits_for_old_members_on_the_target(self) -> None:
        group = "connect-left"
        self.source.create("left")
        self.source.write("left", *"abc")
        self.source.commit(group, "left", {0: 1})
        self.create("left")
        self.mirror("status", "left", "--wait")
        self.mirror("failover", "left", "--yes")
        self.target.commit(group, "left", {0: 3})
        member = ClassicMember(self.target.port, group, "killed", ["left"])
        self.addCleanup(member.speaker.close)
        gather([member], [{"left": [0]}])
        self.create("left", "--replace")
        self.wait_for_item("left", "group", group, "pending", "members on the target")
        self.assertIn(f"Group {group}: It has members on the target", self.mirror("promote", "left", "--dry-run", status=1))
        self.assertIn("the request is still in effect", self.mirror("promote", "left", "--timeout", "2", status=1))
        self.wait_for_item("left", "group", group, "pending", "members on the target")
        member.leave()
        self.mirror("promote", "left")
        self.assertEqual(self.target.offsets(group), {0: 1})

    def test_a_failover_leaves_no_group_behind_missing_output_and_names_what_was_never_copied(self) -> None:
        self.source.create("cut-in", "cut-out")
        self.source.commit("cut-app", "cut-in", {0: 0})
        self.create("cut")
        self.target.wait_for_offsets("cut-app", {0: 0})
        other = Producer(self.enterContext(contextlib.closing(Speaker(self.source.port))), "cut-other", joins=True)
        self.assertEqual((other.begin(600_000), other.put("cut-out", 0, [b"open"])), (0, 0))
        for topic in "cut-in", "cut-out":
            self.source.write(topic, *"0123456789")
        for group in "cut-app", "cut-new":
            self.source.commit(group, "cut-in", {0: 10})
        for site in self.target, self.source:
            site.create("cut-taken")
            site.write("cut-taken", site.bootstrap)
        self.wait_for_item("cut", "group", "cut-new", "pending", "cut-out-0")
        self.wait_for_item("cut", "topic", "cut-taken", "conflict")
        until(PATIENCE, "the copy of the input", lambda: self.target.range("cut-in") == (0, 10))
        self.assertIn("(transactional id cut-other) has an open transaction in cut-out", self.mirror("promote", "cut", "--dry-run", status=1))

        self.assertRegex(self.mirror("failover", "cut", "--yes", status=1), r"(?s)cut-taken: never copied.*cut-new is not copied")
        self.assertEqual((self.target.offsets("cut-app"), self.target.range("cut-in")), ({0: 0}, (0, 10)))
        self.assertIn("cut-taken: ", self.mirror("status", "cut", status=1))

    def test_a_group_that_was_deleted_on_the_source_begins_again(self) -> None:
        self.source.create("again", partitions=2)
        for partition in 0, 1:
            self.source.write("again", *"abcde", partition=partition)
        self.source.commit("again-group", "again", {0: 5, 1: 5})
        self.create("again")
        self.target.wait_for_offsets("again-group", {0: 5, 1: 5})
        self.source.succeed(42, 2, {"GroupsNames": ["again-group"]})
        self.target.wait_for_offsets("again-group", {})
        self.source.commit("again-group", "again", {0: 1})
        self.mirror("promote", "again")
        self.assertEqual(self.target.offsets("again-group"), {0: 1})

    def deny(self, site: Site, kind: Kind, name: str, operation: Op) -> None:
        site.succeed(CREATE_ACLS, 3, {"Creations": [Right(Op.ALL, kind, name).acl("*"), Right(operation, kind, name).acl("*", DENY)]})
        own = access_control.ANY_ACL | {"ResourceNameFilter": name}
        self.addCleanup(site.succeed, DELETE_ACLS, 3, {"Filters": [own]})
        until(PATIENCE, "the denial", lambda: DENY in fields(site.call(29, 3, own), "PermissionType"))

    def test_what_needs_more_rights_than_records_and_offsets_is_left_out(self) -> None:
        self.source.create("few")
        self.source.write("few", *"abc")
        denials = {"few-deleted": Op.DELETE, "few-fixed": Op.ALTER_CONFIGS, "few-hidden": Op.DESCRIBE_CONFIGS, "connect-few": Op.READ}
        for group, operation in denials.items():
            self.source.commit(group, "few", {0: 1})
            self.deny(self.target, Kind.GROUP, group, operation)
        for group in "few-fixed", "few-hidden":
            configure_group(self.source, group, "consumer.session.timeout.ms", "50000")
        self.create("few")
        self.wait_for_item("few", "group", "few-deleted")
        self.source.succeed(42, 2, {"GroupsNames": ["few-deleted"]})
        until(PATIENCE, "the refused deletion", lambda: "DELETE permission" in self.mirror("status", "few"))
        for words in ("status", "--wait"), ("verify",), ("promote", "--dry-run"):
            self.mirror(words[0], "few", *words[1:])
        promoted = self.mirror("promote", "few")
        for group, operation in denials.items():
            self.assertRegex(promoted, f"{group}.* is not copied: .*needs the {operation.name} permission on")
        self.assertEqual(self.target.offsets("few-fixed"), {0: 1})

    def test_verify_warns_of_what_it_cannot_access(self) -> None:
        registries = self.registries("blind")
        self.source.create("blind")
        self.source.commit("blind-group", "blind", {0: 0})
        self.create("blind", registries=registries)
        self.mirror("promote", "blind")
        self.deny(self.target, Kind.GROUP, "blind-group", Op.DESCRIBE)
        registries[1].kill()
        self.assertRegex(self.mirror("verify", "blind"), "(?s)groups were not compared.*schemas were not compared")
        self.mirror("verify", "blind", "--target-registry", registries[1].url, status=1)

    def test_a_stopped_sink_of_the_target_keeps_its_offsets(self) -> None:
        self.source.create("twin")
        self.source.write("twin", *"abc")
        self.source.commit("connect-twin", "twin", {0: 3})
        self.create("twin", "--set=groups.exclude=connect-.*")
        self.mirror("status", "twin", "--wait")
        self.target.commit("connect-twin", "twin", {0: 1})
        self.create("twin", "--replace")
        promoted = self.mirror("promote", "twin")
        self.assertEqual(self.target.offsets("connect-twin"), {0: 1})
        self.assertIn("A sink connector with this name has run on the target", promoted)

    def test_a_script_restarts_a_promoted_mirror_only_with_yes(self) -> None:
        self.source.create("done")
        self.source.write("done", "a")
        self.create("done")
        self.mirror("promote", "done")
        with self.assertRaisesRegex(AssertionError, "(?s)The mirror is promoted.*--yes"):
            self.create("done", "--replace")
        self.assertEqual(json.loads(self.mirror("status", "done", "-o", "json"))["state"], "promoted")
        self.assertIn("Restarted mirror", self.create("done", "--replace", "--yes"))

    def test_the_dry_run_names_a_resting_group_that_has_moved_on_the_target(self) -> None:
        self.source.create("tried")
        self.source.write("tried", *"abc")
        self.source.commit("tried-group", "tried", {0: 1})
        self.create("tried")
        self.wait_for_item("tried", "group", "tried-group")
        self.target.commit("tried-group", "tried", {0: 3})
        self.assertIn("offset 3 of tried-0 on the target, beyond its offset 1", self.mirror("promote", "tried", "--dry-run", status=1))
        self.target.commit("tried-group", "tried", {0: 1})
        self.wait_for_item("tried", "group", "tried-group")

    def test_an_acl_for_topics_that_do_not_exist_yet_is_named(self) -> None:
        self.source.create("pay")
        acls = [Right(Op.ALL, Kind.TOPIC, name).acl("*", pattern=access_control.PREFIXED) for name in ("pay-app", "unrelated")]
        self.source.succeed(CREATE_ACLS, 3, {"Creations": acls})
        self.create("pay", "--acls")
        promoted = self.mirror("promote", "pay")
        self.assertRegex(promoted, "topic prefix pay-app.*No mirrored topic matches it yet")
        self.assertNotIn("unrelated", promoted)

    def test_the_other_topics_of_a_paused_mirror_stay_paused_in_a_promotion(self) -> None:
        self.source.create("half-a", "half-b")
        self.create("half")
        self.mirror("pause", "half")
        for topic in "half-a", "half-b":
            self.source.write(topic, "late")
        self.mirror("promote", "half", "--topic", "half-a")
        self.assertEqual([self.target.range("half-a"), self.target.range("half-b")], [(0, 1), (0, 0)])
        self.assertEqual(json.loads(self.mirror("status", "half", "-o", "json"))["state"], "paused")
        self.mirror("resume", "half")
        until(PATIENCE, "the other topic's record", lambda: self.target.range("half-b") == (0, 1))

    def test_a_consumer_on_the_source_is_refused_or_named(self) -> None:
        self.source.create("busy")
        self.source.write("busy", *"abc")
        self.source.commit("busy-group", "busy", {0: 1})
        self.source.commit("busy-idle", "busy", {0: 3})
        members = [ClassicMember(self.source.port, group, "billing", ["busy"]) for group in ("busy-group", "busy-idle")]
        for member in members:
            self.addCleanup(member.speaker.close)
            gather([member], [{"busy": [0]}])
        self.create("busy")
        self.mirror("pause", "busy")
        self.assertIn("The mirror is paused", self.mirror("promote", "busy", "--dry-run", status=1))
        self.assertIn("Group busy-group still reads busy-0 on the source: billing at 127.0.0.1", self.mirror("promote", "busy", status=1))
        members[0].leave()
        self.assertIn("busy-idle: It still has members on the source: billing", self.mirror("promote", "busy"))
        self.assertEqual(self.findings("busy", status=0), {})
        self.source.commit("busy-group", "busy", {0: 3})
        self.assertEqual(self.findings("busy"), {"groups": ["busy-group is at offset 3 of busy-0 on the source, and at 1 on the target"]})

    def expect_remark(self, name: str, remark: str) -> None:
        """Each command before and at the move prints it, and succeeds."""
        for words in ("status", "--wait"), ("verify",), ("promote", "--dry-run"), ("promote",):
            self.assertIn(remark + "\n", self.mirror(words[0], name, *words[1:]))

    def test_offsets_in_topics_that_are_not_mirrored_are_named(self) -> None:
        self.source.create("part", "other-part")
        for topic in "part", "other-part":
            self.source.write(topic, "a")
            self.source.commit("part-reader", topic, {0: 1})
        self.source.commit("part-only", "part", {0: 1})
        self.create("part")
        self.expect_remark("part", "groups: part-reader: Its offsets in topics that this mirror does not copy stay on the source: other-part")

    def test_different_defaults_of_the_brokers_are_named(self) -> None:
        there = self.enterContext(Platform(BINARY, BROKER | {"compression.type": "zstd", "log.retention.ms": "123456789"}))
        self.source = Site(there.node.port)
        self.source.create("usual", "usual-too")
        self.source.create("usual-own", settings={"compression.type": "gzip"})
        remark = "The brokers' defaults differ: compression.type is zstd on the source, and producer on the target"
        # Without a later look at the settings.
        self.create("usual", "--set=sync.topic.configs.enabled=false")
        self.assertIn(f"settings: usual, usual-too: {remark}\n", self.mirror("status", "usual", "--wait"))
        self.create("usual", "--replace")
        self.source.configure("usual-too", "compression.type", "zstd")
        until(PATIENCE, "the end of one remark", lambda: f"settings: usual: {remark}" in self.mirror("status", "usual"))
        self.expect_remark("usual", f"settings: usual: {remark}")

    def test_the_registry_answers_as_the_sources(self) -> None:
        theirs, ours = registries = self.registries("same")
        schema_registry.ok(theirs.put("/config", {"compatibility": "NONE"}))
        for subject, schema in ("same-value", '"int"'), ("same-value", '"string"'), ("frozen", '"long"'), ("gone", '"bytes"'):
            schema_registry.ok(schema_registry.register(theirs, subject, schema))
        schema_registry.ok(theirs.put("/mode/frozen", {"mode": "READONLY"}))
        self.source.create("same")
        self.create("same", registries=registries)
        self.wait_for_item("same", "schema_setting", "mode of frozen")
        for path in "/subjects/same-value/versions/2", "/subjects/gone", "/subjects/gone?permanent=true", "/mode/frozen":
            schema_registry.ok(theirs.delete(path))
        schema_registry.ok(theirs.put("/config/frozen", {"compatibility": "FULL"}))
        self.assertIn("gone: Versions that the source has deleted permanently", self.mirror("promote", "same"))
        for path in "/config", "/config/frozen", "/mode/frozen", "/subjects", "/subjects/same-value/versions":
            self.assertEqual(ours.get(path).json(), theirs.get(path).json(), path)
        self.assertEqual(self.findings("same", status=0), {})

    def test_topics_move_one_by_one_while_both_registries_grow(self) -> None:
        theirs, ours = registries = self.registries("step")
        schema_registry.ok(schema_registry.register(theirs, "step-one-value", '"int"'))
        self.source.create("step-one", "step-two")
        self.create("step", registries=registries)
        self.mirror("promote", "step", "--topic", "step-one")
        self.assertGreater(schema_registry.ok(schema_registry.register(ours, "step-one-value", '"long"'))["id"], 100_000)
        new = schema_registry.ok(schema_registry.register(theirs, "step-two-value", '"string"'))["id"]
        self.source.write("step-two", "a")
        self.mirror("status", "step", "--wait")
        self.assertEqual((self.target.range("step-two"), ours.get(f"/schemas/ids/{new}/schema").text), ((0, 1), '"string"'))

        theirs.kill()
        self.source.write("step-two", "b")
        until(PATIENCE, "the registry's error", lambda: "The source's registry" in self.run_mirror("status", "step").stdout)
        self.assertIn("the source's registry", self.findings("step")["schemas"][0])
        self.assertEqual(self.target.range("step-two"), (0, 1))
        self.create("step", "--replace", "--set=sync.schemas.before.records=false", registries=registries)
        until(PATIENCE, "the record", lambda: self.target.range("step-two") == (0, 2))

    def test_verify_finds_a_difference_of_each_kind_and_none_under_load(self) -> None:
        theirs, ours = registries = self.registries("all")
        self.source.create("all", "all-load", "all-lines", "all-stream")
        self.source.write("all", *"abcde")
        self.source.commit("all-group", "all", {0: 3})
        configure_group(self.source, "all-group", "consumer.session.timeout.ms", "50000")
        for subject, schema in ("all-value", '"int"'), ("all-key", '"long"'):
            schema_registry.ok(schema_registry.register(theirs, subject, schema))
        acl = Right(Op.ALL, Kind.TOPIC, "all").acl("*")
        self.source.succeed(CREATE_ACLS, 3, {"Creations": [acl]})
        worker = self.start(self.there, "connect", cluster_settings("all-connect") | self.files)
        append(self.file_source(worker, "all-lines"), "a\n")
        stream = self.file_source(worker, "all-stream")
        self.create("all", "--acls", "--set=source.offset.storage.topic=all-connect-offset", "--exclude-topics", "all-connect-.*", registries=registries)

        def load(number: int) -> None:
            schema_registry.ok(schema_registry.register(theirs, f"all-load-R{number // 10}", schema_registry.record(f"R{number // 10}")))
            self.source.write("all-load", "x")
            self.source.commit("all-load-group", "all-load", {0: number})
            append(stream, "x\n")

        with repeating(load):
            for kind, name in ("connector", "all-lines"), ("connector", "all-stream"), ("group", "all-load-group"):
                self.wait_for_item("all", kind, name)
            self.mirror("status", "all", "--wait")
            for _ in range(3):
                parts = json.loads(self.mirror("verify", "all", "-o", "json"))
                self.assertEqual([part["name"] for part in parts[-5:]], ["settings", "groups", "connectors", "schemas", "acls"])

        self.mirror("pause", "all")
        self.target.configure("all", "retention.ms", "1000000000")
        self.target.commit("all-group", "all", {0: 1})
        configure_group(self.target, "all-group", "consumer.session.timeout.ms", "55000")
        create(self.worker, "all-lines", {"connector.class": "FileStreamSource", "file": os.path.join(self.there.folder, "none"), "topic": "none"})
        self.addCleanup(self.worker.delete, path_of("all-lines"))
        self.stop(self.worker, "all-lines")
        schema_registry.ok(self.worker.delete(path_of("all-lines", "offsets")))
        schema_registry.ok(ours.delete("/subjects/all-key/versions/1"))
        schema_registry.ok(ours.put("/config/all-value", {"compatibility": "NONE"}))
        self.target.succeed(DELETE_ACLS, 3, {"Filters": [access_control.ANY_ACL | {"ResourceNameFilter": "all"}]})
        until(PATIENCE, "the changes on the broker", lambda: self.target.settings("all")["retention.ms"] == "1000000000" and not self.target.call(
            29, 3, access_control.ANY_ACL | {"ResourceNameFilter": "all"})["Resources"])
        self.assertEqual(self.findings("all"), {
            "settings": [f"retention.ms of all is {self.source.settings('all')['retention.ms']} on the source, and 1000000000 on the target"],
            "groups": ["all-group is at offset 3 of all-0 on the source, and at 1 on the target",
                       "consumer.session.timeout.ms of all-group is 50000 on the source, and 55000 on the target"],
            "connectors": ["all-lines has no offsets on the target"],
            "schemas": ["all-key version 1 is deleted only on the target",
                        'the config of all-value is {"compatibilityLevel":"BACKWARD"} on the source, and {"compatibilityLevel":"NONE"} on the target'],
            "acls": [f"ALLOW {acl['Principal']} ALL on topic all is only on the source"]})


if __name__ == "__main__":
    unittest.main()
