"""Drills and the way back: a mirror continues the topics that the target has already. Also Kafka Streams' purged topics."""

import contextlib
import glob
import json
import os
import subprocess
import time
import unittest

from tests.harness import schema_registry
from tests.harness.connect.connect_api import cluster_settings, path_of
from tests.harness.connect.mirrors import FAST, Mirror, Site
from tests.harness.paths import BINARY
from tests.harness.services import Platform, Service, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import access_control
from tests.harness.wire.access_control import CREATE_ACLS, DELETE_ACLS, Kind, Op, Right, fields
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import record_batch
from tests.harness.wire.keyed_records import Record, batch_of
from tests.harness.wire.txn_client import Producer
from tests.mirror.support.old_broker import OldBroker

BROKER = {"highwater.cores": "1", "transaction.state.log.num.partitions": "1", "offsets.topic.num.partitions": "1", "auto.create.topics.enable": "false",
          "log.cleaner.backoff.ms": "50", "share.coordinator.state.topic.num.partitions": "1", **access_control.SETTINGS}
QUICK = [f"--set={key}={value}" for key, value in FAST.items()]


class Cluster(Site):
    def __init__(self, platform: Platform) -> None:
        super().__init__(platform.node.port)
        self.platform = platform
        self.worker: Service = platform.start("connect", cluster_settings("connect"))
        self.file = str(write_properties(os.path.join(platform.folder, "site.properties"), {"bootstrap.servers": self.bootstrap}))

    def values(self, topic: str) -> list[str | None]:
        return [one[3] for one in self.records(topic)]

    def set_aside(self, topic: str) -> bytes:
        data = b""
        for path in glob.glob(os.path.join(self.platform.node.data, f"*.{topic}-0.*.set-aside.log")):
            with open(path, "rb") as file:
                data += file.read()
        return data


class TwoSites(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.a, cls.b = (Cluster(cls.enterClassContext(Platform(BINARY, BROKER))) for _ in range(2))

    def command(self, site: Cluster, *words: str, status: int = 0) -> str:
        done = site.platform.command("mirror", *words, "--url", site.worker.url, stdin=subprocess.DEVNULL)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return str(done.stdout + done.stderr)

    def create(self, name: str, *words: str, status: int = 0) -> str:
        return self.command(self.b, "create", name, "--source", self.a.file, "--topics", name, "--groups", f"{name}-.*", *QUICK, *words, status=status)

    def fail_over(self, name: str) -> None:
        self.command(self.b, "status", name, "--wait")
        self.command(self.b, "failover", name, "--yes")

    def fail_back(self, name: str, *words: str, status: int = 0) -> str:
        return self.command(self.b, "failback", name, "--to-url", self.a.worker.url, "--source", self.b.file, *words, status=status)

    def start(self, name: str, *words: str) -> None:
        """The copy has the source's records when this returns."""
        self.create(name, *words)
        self.addCleanup(self.b.worker.delete, path_of(name))
        self.addCleanup(self.a.worker.delete, path_of(f"{name}-back"))
        self.wait_until_equal(name)

    def wait_until_equal(self, topic: str) -> None:
        try:
            until(PATIENCE, f"equal copies of {topic}", lambda: self.a.records(topic) == self.b.records(topic))
        except AssertionError as error:
            raise AssertionError("\n".join([str(error), *(f"{site.records(topic)}\n{site.worker.output[-2000:]}" for site in (self.a, self.b))])) from None

    def producer(self, site: Site, name: str) -> Producer:
        producer = Producer(self.enterContext(contextlib.closing(Speaker(site.port))), name, False)
        self.assertEqual(producer.begin(), 0)
        return producer

    def test_after_a_drill_the_copy_continues_and_what_it_wrote_is_set_aside_on_request(self) -> None:
        self.a.create("drill")
        self.a.write("drill", *"abc")
        self.a.commit("drill-both", "drill", {0: 1})
        self.start("drill")
        self.fail_over("drill")
        self.a.write("drill", "d")
        self.b.configure("drill", "compression.type", "gzip")
        until(PATIENCE, "the drill's setting", lambda: self.b.settings("drill")["compression.type"] == "gzip")
        self.assertIn("Restarted mirror 'drill' with 1 topic", self.create("drill", "--replace", "--set=sync.topic.configs.interval.seconds=3600"))
        until(PATIENCE, "the source's setting", lambda: self.b.settings("drill")["compression.type"] == "producer")
        self.wait_until_equal("drill")
        self.assertEqual(self.b.set_aside("drill"), b"")

        self.fail_over("drill")
        self.b.write("drill", "rehearsed", "too")
        for group in ("drill-only", "drill-both"):
            self.b.commit(group, "drill", {0: 6})
        self.b.succeed(91, 0, {"GroupId": "drill-share", "Topics": [{"TopicName": "drill", "Partitions": [{"StartOffset": 6}]}]})
        self.a.write("drill", "e")
        self.assertRegex(self.create("drill", "--replace", status=1), r"(?s)offsets 4 to 5 of drill-0.*--set-aside.*was not changed")
        self.assertEqual(self.b.worker.get(path_of("drill") + "/report").json()["state"], "failed_over")
        self.b.write("drill", "still writable")
        self.assertIn("drill-0: offsets 4 to 6 are set aside", self.create("drill", "--replace", "--set-aside"))
        self.wait_until_equal("drill")
        self.assertEqual((self.b.values("drill"), self.b.offsets("drill-only")), ([*"abcde"], {0: 4}))
        self.assertRegex(self.b.set_aside("drill"), b"(?s)rehearsed.*too.*still writable")
        self.assertEqual(list(fields(self.b.succeed(90, 0, {"Groups": [{"GroupId": "drill-share", "Topics": None}]}), "StartOffset")), [4])
        self.b.wait_for_offsets("drill-both", {0: 1})

    def test_a_replace_does_not_pass_for_a_restart_if_the_stopped_mirror_had_ended(self) -> None:
        self.a.create("halted")
        self.a.write("halted", "a")
        self.start("halted")
        self.fail_over("halted")
        self.b.worker.put(path_of("halted", "stop"))
        until(PATIENCE, "the end of the task", lambda: not self.b.worker.get(path_of("halted", "status")).json()["tasks"])
        self.a.write("halted", "b")
        self.assertIn("has ended, and copies nothing", self.create("halted", "--replace", status=1))
        self.assertIn("Restarted mirror", self.create("halted", "--replace"))
        self.wait_until_equal("halted")

    def test_a_drill_may_purge_a_repartition_topic_and_compact_a_changelog(self) -> None:
        purged, table = "app-by-key-repartition", "app-counts-changelog"

        def put(site: Site, key: bytes, value: bytes) -> None:
            site.append(table, batch_of([Record(key, value, int(time.time() * 1000))]))

        def is_compacted() -> bool:
            put(self.b, b"key", b"rehearsed")
            return "first" not in self.b.values(table)

        self.a.create(purged)
        self.a.create(table, settings={"cleanup.policy": "compact", "segment.ms": "1", "min.cleanable.dirty.ratio": "0"})
        self.a.write(purged, *"ab")
        put(self.a, b"key", b"first")
        self.create("app", "--topics", "app-.*")
        self.addCleanup(self.b.worker.delete, path_of("app"))
        for topic in (purged, table):
            self.wait_until_equal(topic)
        self.fail_over("app")
        for value in ("consumed", "unread"):
            self.b.write(purged, value)
        self.b.delete_records(purged, 3)
        until(PATIENCE, "the compaction", is_compacted)
        self.a.write(purged, "c")
        self.create("app", "--topics", "app-.*", "--replace", "--set-aside")
        for topic in (purged, table):
            self.wait_until_equal(topic)
        self.assertEqual((self.b.values(purged), self.b.values(table)), ([*"abc"], ["first"]))
        self.assertIn(b"unread", self.b.set_aside(purged))

    def test_a_new_mirror_finds_the_common_prefix_by_itself(self) -> None:
        self.a.create("anew")
        self.a.write("anew", *"abc")
        self.start("anew")
        for own in ([], ["own"]):
            self.fail_over("anew")
            self.command(self.b, "delete", "anew", "--yes")
            self.a.write("anew", "more")
            if own:
                self.b.write("anew", *own)
                self.assertIn("offsets 4 to 4 of anew-0", self.create("anew", status=1))
            self.create("anew", *["--set-aside"] * len(own))
            self.wait_until_equal("anew")
        self.assertEqual(self.b.values("anew"), [*"abc", "more", "more"])

    def test_a_later_task_completes_a_cut_that_was_begun(self) -> None:
        self.a.create("begun")
        self.a.write("begun", "a")
        self.start("begun")
        owner = self.b.settings("begun")["highwater.mirror"]
        self.fail_over("begun")
        self.command(self.b, "delete", "begun", "--yes")
        self.b.write("begun", "own")
        self.a.write("begun", "b")
        self.b.configure("begun", "highwater.mirror", f"{owner} (truncating)")
        until(PATIENCE, "the setting", lambda: self.b.settings("begun").get("highwater.mirror"))
        self.create("begun")
        self.wait_until_equal("begun")
        self.assertIn(b"own", self.b.set_aside("begun"))

    def test_a_mirror_follows_a_truncated_source_once_for_each_consent(self) -> None:
        broker = self.enterContext(contextlib.closing(OldBroker("elected")))

        def replace_from(offset: int, *values: str) -> None:
            with broker.lock:
                broker.log, broker.epoch = broker.log[:offset], broker.epoch + 1
                for value in values:
                    broker.append(record_batch([value.encode()]))

        replace_from(0, *"abc")
        mirror = Mirror(self.b.worker, "elected", broker.bootstrap, "elected")
        self.addCleanup(mirror.delete)
        mirror.wait_for("elected", end=3)
        replace_from(1, *"xyz")
        mirror.wait_for("elected", fault="truncated", fault_offset=1)
        mirror.change({"mirror.set.aside": "once"})
        mirror.wait_for("elected", end=4, fault=None, set_aside=[1, 3])
        replace_from(2, *"uvw")
        mirror.wait_for("elected", fault="truncated", fault_offset=2)
        mirror.change({})
        mirror.wait("a look at the topics", lambda report: report["checked"])
        self.assertEqual(self.b.values("elected"), [*"axyz"])

    def test_a_failback_cuts_off_an_aborted_transaction_without_a_question(self) -> None:
        self.a.create("aborted")
        self.a.write("aborted", "a")
        self.start("aborted")
        self.fail_over("aborted")
        producer = self.producer(self.a, "aborted")
        self.assertEqual((producer.put("aborted", 0, [b"never"]), producer.end(False)), (0, 0))
        until(PATIENCE, "the marker", lambda: self.a.range("aborted") == (0, 3))
        self.b.write("aborted", *"bcd")
        self.fail_back("aborted")
        self.wait_until_equal("aborted")

    def test_a_transaction_that_ends_in_the_tail_is_copied_again_and_an_open_one_is_set_aside(self) -> None:
        for site in (self.a, self.b):
            site.create("open")
            site.write("open", "a", timestamp=1000)
        spanning, undecided = self.producer(self.b, "spanning"), self.producer(self.b, "undecided")
        self.assertEqual(spanning.put("open", 0, [b"b"]), 0)
        self.a.write("open", "b", timestamp=int.from_bytes(self.b.batches("open", 1)[0][27:35]))
        self.b.write("open", "own")
        self.assertEqual((spanning.end(True), undecided.put("open", 0, [b"undecided"])), (0, 0))
        until(PATIENCE, "the marker", lambda: self.b.range("open") == (0, 5))
        self.a.write("open", *"cd")
        self.assertIn("--set-aside", self.create("open", status=1))
        self.start("open", "--set-aside")
        self.assertEqual((self.b.values("open"), undecided.end(True)), ([*"abcd"], 0))
        self.assertRegex(self.b.set_aside("open"), b"undecided")

    def test_a_failback_keeps_the_options_and_revokes_what_was_revoked(self) -> None:
        def hosts(site: Site) -> set[str]:
            return set(fields(site.call(29, 3, access_control.ANY_ACL | {"ResourceNameFilter": "kept"}), "Host"))

        def grant(site: Site, *names: str) -> None:
            site.succeed(CREATE_ACLS, 3, {"Creations": [Right(Op.ALL, Kind.TOPIC, "kept").acl(host) for host in names]})

        theirs, ours = self.a.platform.start("registry"), self.b.platform.start("registry")
        self.addCleanup(theirs.kill)
        self.addCleanup(ours.kill)
        self.a.create("kept")
        grant(self.a, "*", "revoked", "provisioned")
        grant(self.b, "*", "provisioned")
        self.start("kept", "--acls", "--set=mirror.follow.deletions=true", "--set=replication.factor=1",
                   f"--set=source.schema.registry.url={theirs.url}", f"--set=target.schema.registry.url={ours.url}")
        self.command(self.b, "promote", "kept")
        grant(self.b, "granted")
        self.b.succeed(DELETE_ACLS, 3, {"Filters": [access_control.ANY_ACL | {"HostFilter": host} for host in ("revoked", "provisioned")]})
        schema = schema_registry.ok(schema_registry.register(ours, "kept-value", '"int"'))["id"]
        self.assertIn("not carried over: replication.factor.", self.fail_back("kept"))
        self.assertEqual(self.a.worker.get(path_of("kept-back", "config")).json()["mirror.follow.deletions"], "true")
        until(PATIENCE, "the rights", lambda: hosts(self.a) == {"*", "granted"})
        until(PATIENCE, "the schema", lambda: theirs.get(f"/schemas/ids/{schema}").status == 200)

    def test_purged_records_are_no_loss_and_are_purged_in_the_copy_behind_its_group(self) -> None:
        topics = purged, unread = "my-app-by-key-repartition", "my-app-unread-repartition"
        self.a.create(*topics, settings={"retention.ms": "-1"})
        mirror = Mirror(self.b.worker, "streams", self.a.bootstrap, "my-app-.*", {"groups": "my-app"})
        self.addCleanup(mirror.delete)
        for topic in topics:
            self.a.write(topic, *"ab")
            mirror.wait_for(topic, end=2)
        mirror.move("pause")
        for topic, consumed in zip(topics, (5, 3), strict=True):
            for value in "cdef":
                self.a.write(topic, value)
            self.a.commit("my-app", topic, {0: consumed})
            self.a.delete_records(topic, 5)
        mirror.move("mirror")
        mirror.wait_for(purged, end=6, fault=None, lost=[])
        failed = mirror.wait_for(unread, fault="overtaken")
        # The stopped partition holds the group back, and the group the purge.
        self.assertEqual(self.b.values(purged), [*"abf"])
        self.a.commit("my-app", unread, {0: 5})
        mirror.change({})
        until(PATIENCE, "the purge of the copy", lambda: self.b.range(purged) == (5, 6))
        self.assertEqual((failed["accept"], mirror.move("promote")["state"]), (f"{unread}-0@5", "promoted"))
        results = json.loads(self.b.platform.command("mirror", "verify", "streams", "--url", self.b.worker.url, "-o", "json").stdout)
        self.assertEqual({part["result"] for part in results if part["name"].startswith("my-app-")}, {"equal"})


if __name__ == "__main__":
    unittest.main()
