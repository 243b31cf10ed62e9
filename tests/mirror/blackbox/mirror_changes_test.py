"""Mirrors of both kinds while things change around them: leaders, logs, rights and registries."""

import contextlib
import http.server
import signal
import tempfile
import threading
import time
import unittest
from collections.abc import Mapping

from tests.harness import schema_registry
from tests.harness.clusters import Cluster, placement_of
from tests.harness.connect.connect_api import cluster_settings, create, offsets, path_of, wait_for_states, wait_for_task
from tests.harness.connect.mirrors import Mirror, Site
from tests.harness.faults import damage
from tests.harness.node import BOTH, Node
from tests.harness.paths import BINARY
from tests.harness.services import Platform, Service
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import access_control
from tests.harness.wire.access_control import CREATE_ACLS, DELETE_ACLS, DENY, DESCRIBE_ACLS, Kind, Op, Right, fields
from tests.harness.wire.keyed_records import Record, batch_of
from tests.mirror.support.old_broker import OldBroker

BROKER = {"highwater.cores": "1", "offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1", "group.initial.rebalance.delay.ms": "0",
          "group.min.session.timeout.ms": "2000", "auto.create.topics.enable": "false", **access_control.SETTINGS}
HOUR_MS = 3_600_000


def now_ms() -> int:
    return int(time.time() * 1000)


@contextlib.contextmanager
def denied(site: Site, operation: Op, name: str, kind: Kind = Kind.TOPIC):
    site.succeed(CREATE_ACLS, 3, {"Creations": [Right(Op.ALL, kind, name).acl("*"), Right(operation, kind, name).acl("*", DENY)]})
    try:
        yield
    finally:
        site.succeed(DELETE_ACLS, 3, {"Filters": [access_control.ANY_ACL | {"ResourceNameFilter": name}]})


def topic_error(report) -> str:
    return "".join(topic["error"] or "" for topic in report["topics"])


class MirrorTest(unittest.TestCase):
    source: Site
    target: Site
    worker: Service

    def mirror(self, name: str, settings: Mapping[str, object] | None = None, source: str | None = None) -> Mirror:
        mirror = Mirror(self.worker, name, source or self.source.bootstrap, name, settings)
        self.addCleanup(mirror.delete)
        return mirror

    def values(self, topic: str) -> list[str | None]:
        return [one[3] for one in self.target.records(topic)]

    @contextlib.contextmanager
    def stopped(self, *names: str):
        for name in names:
            self.worker.put(path_of(name, "stop"))
            wait_for_states(self.worker, name, "STOPPED")
        yield
        for name in names:
            self.worker.put(path_of(name, "resume"))


class Replicas(MirrorTest):
    """Node 1 of each side has the controller and the internal topics."""

    @classmethod
    def start_first_node(cls, size: int) -> Cluster:
        numbers = range(1, size + 1)
        cluster = Cluster(cls.enterClassContext(tempfile.TemporaryDirectory()), BINARY, None, dict.fromkeys(numbers, "highwater"),
                          BROKER | {"unclean.leader.election.enable": "true"}, roles=dict.fromkeys(numbers, "broker") | {1: BOTH})
        cls.addClassCleanup(cluster.close)
        cluster.start([1])
        return cluster

    @classmethod
    def setUpClass(cls) -> None:
        cls.there, cls.here = cls.start_first_node(2), cls.start_first_node(3)
        cls.source, cls.target = Site(cls.there.nodes[1].port), Site(cls.here.nodes[1].port)
        cls.worker = cls.enterClassContext(Platform(BINARY, bootstrap=cls.target.bootstrap)).start("connect", cluster_settings("connect"))
        # The first connector makes the worker create its topics.
        first = Mirror(cls.worker, "first", cls.source.bootstrap, "first")
        first.wait("its check", lambda report: report["checked"])
        first.delete()

    def place(self, cluster: Cluster, topic: str, replicas: list[int]) -> None:
        cluster.start([number for number in replicas if cluster.nodes[number].process is None])
        until(PATIENCE, "the brokers", lambda: set(replicas) <= {one["NodeId"] for one in Site(cluster.nodes[1].port).call(3, 12, {"Topics": []})["Brokers"]})
        cluster.create_topic(topic, [replicas])
        damage.wait_in_sync(cluster, topic)

    def wait_for_leader(self, cluster: Cluster, topic: str, number: int) -> None:
        until(PATIENCE, f"leader {number}", lambda: placement_of(cluster, topic).leader == number)

    def copy_with_a_tail_on_one_replica(self, topic: str) -> Mirror:
        self.place(self.there, topic, [1])
        self.place(self.here, topic, [2, 3])
        self.source.write(topic, "a")
        mirror = self.mirror(topic)
        mirror.wait_for(topic, end=1)
        self.here.end(3)
        self.source.write(topic, "b", "c")
        mirror.wait_for(topic, end=3)
        return mirror

    def lose_the_tail(self, topic: str) -> None:
        self.here.end(2)
        self.here.start([3])
        self.wait_for_leader(self.here, topic, 3)

    def test_after_leader_changes_no_more_is_deleted_than_on_the_source(self) -> None:
        self.place(self.there, "trim", [2, 1])
        self.place(self.here, "trim", [2, 1])
        for values in ("ab", "cde"):
            Site(self.there.nodes[2].port).write("trim", *values)
        mirror = self.mirror("trim", {"mirror.follow.deletions": True})
        mirror.wait_for("trim", end=5)
        for cluster in (self.here, self.there):
            cluster.end(2)
            self.wait_for_leader(cluster, "trim", 1)
        self.source.delete_records("trim", 3)
        until(PATIENCE, "the deletion", lambda: self.target.range("trim") != (0, 5))
        self.source.write("trim", "f")
        mirror.wait_for("trim", end=6, lost=[])
        self.assertEqual((self.target.range("trim"), self.values("trim")), ((3, 6), [*"def"]))

    def test_what_the_target_loses_is_copied_again_while_the_source_is_idle(self) -> None:
        self.copy_with_a_tail_on_one_replica("idle")
        self.lose_the_tail("idle")
        until(PATIENCE, "the tail", lambda: Site(self.here.nodes[3].port).range("idle") == (0, 3))

    def test_a_failover_leaves_no_group_beyond_what_the_target_still_has(self) -> None:
        mirror = self.copy_with_a_tail_on_one_replica("short")
        self.source.commit("short-group", "short", {0: 3})
        self.target.wait_for_offsets("short-group", {0: 3})
        mirror.move("pause")
        self.lose_the_tail("short")
        mirror.move("failover")
        mirror.wait_for("short", end=1, source_end=3)
        self.assertEqual(self.target.offsets("short-group"), {0: 1})

    def test_a_promotion_is_refused_if_the_target_loses_records_after_its_check(self) -> None:
        mirror = self.copy_with_a_tail_on_one_replica("late")
        with denied(self.target, Op.ALTER_CONFIGS, "late"):
            mirror.change({"mirror.state": "promote"})
            mirror.wait("the attempt to fence", lambda report: "highwater.mirror" in topic_error(report))
            self.lose_the_tail("late")
        report = mirror.wait("the outcome", lambda report: report["refused"] or report["state"] == "promoted")
        self.assertIn("offsets 1 to 2 of late-0", report["refused"] or "")
        self.assertEqual(mirror.move("promote")["state"], "promoted")
        self.assertEqual(self.values("late"), [*"abc"])


class SingleNodes(MirrorTest):
    @classmethod
    def setUpClass(cls) -> None:
        cls.there = cls.enterClassContext(Platform(BINARY, BROKER | {"log.retention.ms": "-1", "log.message.timestamp.after.max.ms": 48 * HOUR_MS}))
        cls.here = cls.enterClassContext(Platform(BINARY, BROKER))
        cls.source, cls.target = Site(cls.there.node.port), Site(cls.here.node.port)
        cls.worker = cls.here.start("connect", cluster_settings("connect") | {"session.timeout.ms": 4000, "heartbeat.interval.ms": 500})

    def mirror_maker(self, topic: str, source: str | None = None) -> str:
        """Returns the connector's name. It copies to A.TOPIC."""
        config = {f"{part}.converter": "org.apache.kafka.connect.converters.ByteArrayConverter" for part in ("key", "value", "header")}
        create(self.worker, f"mm2-{topic}", config | {
            "connector.class": "org.apache.kafka.connect.mirror.MirrorSourceConnector", "topics": topic, "source.cluster.alias": "A",
            "source.cluster.bootstrap.servers": source or self.source.bootstrap, "replication.factor": 1, "emit.offset-syncs.enabled": False,
            "refresh.topics.interval.seconds": 1, "sync.topic.acls.enabled": False})
        self.addCleanup(self.worker.delete, path_of(f"mm2-{topic}"))
        return f"mm2-{topic}"

    def wait_for_copy(self, name: str, topic: str, end: int) -> None:
        def look(task) -> bool:
            assert task["state"] != "FAILED", task
            return f"A.{topic}" in self.target.topics() and self.target.range(f"A.{topic}")[1] == end

        wait_for_task(self.worker, name, look)

    def test_records_as_large_as_the_topic_allows_are_copied(self) -> None:
        self.source.create("large", settings={"max.message.bytes": "4000000", "segment.bytes": "4000000"})
        for value in "abc":
            self.source.write("large", value * 1_500_000)
        self.mirror("large", {"source.consumer.max.partition.fetch.bytes": 8_000_000}).wait_for("large", end=3)
        self.wait_for_copy(self.mirror_maker("large"), "large", 3)

    def test_records_of_any_time_are_copied_or_refused_aloud(self) -> None:
        self.source.create("times")
        for timestamp in (now_ms() - 9000 * HOUR_MS, -1, now_ms() + 24 * HOUR_MS):
            self.source.write("times", "a", timestamp=timestamp)
        self.mirror("times").wait_for("times", end=3)
        self.assertEqual(self.target.records("times"), self.source.records("times"))
        wait_for_task(self.worker, self.mirror_maker("times"), lambda task: "imestamp" in task.get("last_error", ""))

    def test_batches_that_wait_for_a_frozen_target_arrive_in_order(self) -> None:
        self.source.create("frozen")
        mirror = self.mirror("frozen")
        mirror.wait_for("frozen", state="copying")
        self.here.broker.send(signal.SIGSTOP)
        try:
            for end, value in enumerate("abcde", 1):
                self.source.write("frozen", value)
                mirror.wait_for("frozen", source_end=end)
        finally:
            self.here.broker.send(signal.SIGCONT)
        mirror.wait_for("frozen", end=5)
        self.assertEqual(self.target.batches("frozen"), self.source.batches("frozen"))

    def test_a_promotion_is_refused_if_a_group_cannot_be_committed(self) -> None:
        self.source.create("barred")
        self.source.write("barred", "a")
        self.source.commit("barred-group", "barred", {0: 1})
        with denied(self.target, Op.READ, "barred-group", Kind.GROUP):
            mirror = self.mirror("barred")
            self.assertRegex(mirror.move("promote")["refused"] or "", "barred-group.*add it to groups.exclude")
        self.assertEqual((mirror.move("promote")["state"], self.target.offsets("barred-group")), ("promoted", {0: 1}))

    def test_an_acl_that_the_target_refuses_holds_back_its_topic_and_keeps_no_revoked_permission_in_force(self) -> None:
        """The target is too old for an ACL with a network."""
        node = Node(self.enterContext(tempfile.TemporaryDirectory()), BINARY, BROKER)
        node.format(None, "--release-version", "4.3")
        node.start()
        self.addCleanup(node.kill)
        target = Site(node.port)
        worker = self.enterContext(Platform(BINARY, bootstrap=target.bootstrap)).start("connect", cluster_settings("connect"))

        def principals() -> set[str]:
            return set(fields(target.call(DESCRIBE_ACLS, 3, access_control.ANY_ACL), "Principal"))

        def grant(topic: str, principal: str, host: str = "*", permission: int = access_control.ALLOW) -> None:
            self.source.succeed(CREATE_ACLS, 3, {"Creations": [Right(Op.ALL, Kind.TOPIC, topic).acl(host, permission) | {"Principal": principal}]})

        def revoke(principal: str) -> None:
            self.source.succeed(DELETE_ACLS, 3, {"Filters": [access_control.ANY_ACL | {"PrincipalFilter": principal}]})

        self.source.create("acl-a", "acl-b")
        for topic in "acl-a", "acl-b":
            grant(topic, "User:ANONYMOUS")
        grant("acl-a", "User:earlier")
        grant("acl-a", "User:spy", permission=DENY)
        mirror = Mirror(worker, "acl", self.source.bootstrap, "acl-.*", {"sync.topic.acls.enabled": True})
        mirror.wait("the ACLs", lambda report: report["acls"]["copied"] == 4)
        grant("acl-b", "User:office", "127.0.0.0/8")
        grant("acl-a", "User:later")
        until(PATIENCE, "the later ACL", lambda: "User:later" in principals())
        mirror.wait("the refusal", lambda report: "CIDR" in (report["acls"]["error"] or ""))
        self.source.create("acl-new")
        for topic in "acl-b", "acl-new":
            self.source.write(topic, "a")
        mirror.wait_for("acl-new", end=1)
        mirror.wait("the topic that waits", lambda report: "Topic acl-b waits for the ACL ALLOW User:office" in (report["message"] or ""))
        self.assertEqual(target.range("acl-b"), (0, 0))
        until(PATIENCE, "a state without the refused ACL",
              lambda: not any("User:office" in one["partition"].get("acl", "") for one in worker.get(path_of("acl", "offsets")).json()["offsets"]))
        for name in "spy", "earlier", "later":
            revoke(f"User:{name}")
        # What the target has refused might have replaced the denial.
        until(PATIENCE, "the revocations", lambda: principals() == {"User:ANONYMOUS", "User:spy"})
        revoke("User:office")
        mirror.wait("no error", lambda report: not report["acls"]["error"])
        until(PATIENCE, "the end of the denial", lambda: principals() == {"User:ANONYMOUS"})
        mirror.wait_for("acl-b", end=1)

    def test_a_failover_notices_a_topic_that_was_recreated_while_no_task_ran(self) -> None:
        self.source.create("unseen")
        self.source.write("unseen", "a")
        mirror = self.mirror("unseen")
        mirror.wait_for("unseen", end=1)
        with mirror.stopped():
            self.source.delete("unseen")
            self.source.create("unseen")
            mirror.change({"mirror.state": "failover"})
        mirror.wait_for("unseen", state="ended", fault="recreated")
        mirror.change({})
        mirror.wait_for("unseen", state="ended", fault="recreated", lag=None)

    def test_mirror_maker_reports_a_short_retention_that_only_the_copy_still_has(self) -> None:
        """As Apache's does, it leaves a setting alone that the original takes from its broker's file."""
        self.source.create("brief", settings={"retention.ms": str(HOUR_MS)})
        self.source.write("brief", "a")
        name = self.mirror_maker("brief")
        self.wait_for_copy(name, "brief", 1)
        with self.stopped(name):
            self.source.succeed(33, 2, {"Resources": [{"ResourceType": 2, "ResourceName": "brief", "Configs": []}]})
            until(PATIENCE, "the broker's retention", lambda: self.source.settings("brief")["retention.ms"] == "-1")
        wait_for_task(self.worker, name, lambda task: f"retention.ms={HOUR_MS}, but the original has retention.ms=-1" in task.get("last_error", ""))

    def test_a_topic_that_the_source_hides_is_reported_until_it_is_back(self) -> None:
        self.source.create("hidden")
        self.source.write("hidden", "a")
        mirror = self.mirror("hidden")
        mirror.wait_for("hidden", end=1)
        with denied(self.source, Op.ALL, "hidden"):
            mirror.wait("the missing right", lambda report: "source needs the READ permission on topic hidden" in topic_error(report))
            self.assertIn("READ permission on topic hidden", mirror.move("promote")["refused"])
        self.source.write("hidden", "b")
        mirror.wait_for("hidden", end=2)
        mirror.wait("no error", lambda report: not topic_error(report))

    def test_mirror_maker_reports_a_hidden_topic_also_after_a_restart(self) -> None:
        def is_reported(task) -> bool:
            return "no longer lists topic unlisted" in str(task)

        self.source.create("unlisted")
        self.source.write("unlisted", "a")
        name = self.mirror_maker("unlisted")
        self.wait_for_copy(name, "unlisted", 1)
        with denied(self.source, Op.ALL, "unlisted"):
            wait_for_task(self.worker, name, is_reported)
            with self.stopped(name):
                pass
            wait_for_task(self.worker, name, is_reported)
        self.source.write("unlisted", "b")
        self.wait_for_copy(name, "unlisted", 2)

    def test_a_group_that_the_source_hides_is_listed(self) -> None:
        self.source.create("team")
        self.source.commit("team-group", "team", {0: 0})
        mirror = self.mirror("team")
        mirror.wait("the group", lambda report: report["groups"]["copied"] == 1)
        with denied(self.source, Op.DESCRIBE, "kafka-cluster", Kind.CLUSTER), denied(self.source, Op.ALL, "team-group", Kind.GROUP):
            mirror.wait("the missing right", lambda report: "DESCRIBE" in report["groups"]["skipped"].get("team-group", ""))
        mirror.wait("the group", lambda report: report["groups"]["copied"] == 1 and not report["groups"]["skipped"])

    def test_a_copy_that_the_target_hides_is_not_taken_for_a_deleted_one(self) -> None:
        self.source.create("kept")
        self.source.write("kept", "a")
        mirror = self.mirror("kept")
        mirror.wait_for("kept", end=1)
        with denied(self.target, Op.ALL, "kept"):
            report = mirror.wait("the missing right", lambda report: "on the target needs the READ permission" in topic_error(report))
            self.assertEqual([one["end"] for one in report["topics"][0]["partitions"]], [1])
        self.source.write("kept", "b")
        mirror.wait_for("kept", end=2)

    def test_a_topic_without_an_id_is_recognized_without_its_last_copied_record(self) -> None:
        def fill(broker: OldBroker, keys: str, value: bytes) -> None:
            """A dot is a compacted offset."""
            for key in keys:
                broker.append(batch_of([Record(key.encode(), value, 1000)]))
                if key == ".":
                    broker.log[-1] = (broker.epoch, b"")

        # The copied keys, those of the source afterwards, whether it is a new topic, and the fault.
        cases = {"other-content": ("abc", "a..bc", True, "truncated"), "other-offsets": ("a.c", ".b.ac", True, "truncated"),
                 "other-keys": ("abc", "...xy", True, "tombstones"), "lower-epoch": ("abc", "...abc", True, "truncated"),
                 "partly-compacted": ("abc", "a..bc", False, None), "compacted": ("abc", "...abc", False, None), "expired": ("abc", "...x", False, None)}
        sources = {}
        for name, (keys, *_) in cases.items():
            broker = self.enterContext(contextlib.closing(OldBroker(name)))
            broker.policy = "delete" if name in ("lower-epoch", "expired") else "compact"
            broker.epoch = 0 if name.startswith("other") else 2
            fill(broker, keys, b"old")
            sources[name] = broker, self.mirror(name, source=broker.bootstrap)
        for name, (_, mirror) in sources.items():
            mirror.wait_for(name, end=3)
        with self.stopped(*cases):
            for name, (_, keys, is_new, _) in cases.items():
                broker = sources[name][0]
                broker.log, broker.epoch, broker.start = [], 0 if is_new else 2, 3 if broker.policy == "delete" else 0
                fill(broker, keys, b"new" if is_new else b"old")
        for name, (_, keys, _, fault) in cases.items():
            with self.subTest(name):
                report = sources[name][1].wait("the check", lambda report, end=len(keys): report["failed_partitions"] or any(
                    one["end"] == end and not one["checks_tombstones"] for topic in report["topics"] for one in topic["partitions"]))
                self.assertEqual(report["topics"][0]["partitions"][0]["fault"], fault)

    def test_a_topic_without_an_id_that_was_seen_deleted_is_not_continued_by_chance(self) -> None:
        broker = self.enterContext(contextlib.closing(OldBroker("gone")))
        broker.append(batch_of([Record(b"a", b"old", 1000)]))
        mirror = self.mirror("gone", source=broker.bootstrap)
        mirror.wait_for("gone", end=1)
        broker.has_topic = False
        broker.drop_connections()
        mirror.wait_for("gone", fault="deleted")
        broker.append(batch_of([Record(b"a", b"new", 1000)]))
        broker.start, broker.has_topic = 1, True
        mirror.wait_for("gone", fault="truncated", end=1)

    def test_mirror_maker_notices_other_keys_in_a_compacted_topic_without_an_id(self) -> None:
        broker = self.enterContext(contextlib.closing(OldBroker("table")))
        broker.policy = "compact"
        broker.append(batch_of([Record(b"old", b"value", now_ms())]))
        name = self.mirror_maker("table", broker.bootstrap)
        self.wait_for_copy(name, "table", 1)
        with self.stopped(name):
            broker.log = [(0, b"")]
            broker.append(batch_of([Record(b"new", b"value", now_ms())]))
        wait_for_task(self.worker, name, lambda task: "still has the key at its offset 0" in str(task))

    def test_a_task_stores_what_it_has_reported_when_it_stops(self) -> None:
        self.source.create("last")
        mirror = self.mirror("last")
        for end in range(1, 4):
            mirror.wait_for("last", state="copying")
            self.source.write("last", "a")
            mirror.wait_for("last", end=end)
            with self.stopped("last"):
                until(PATIENCE, "the checkpoint", lambda end=end: any(one.get("end") == end for one in offsets(self.worker, "last")))

    def test_subjects_get_their_modes_back_after_a_crash_during_an_import(self) -> None:
        theirs, ours = self.there.start("registry"), self.here.start("registry")
        self.addCleanup(theirs.kill)
        self.addCleanup(ours.kill)
        is_importing, has_crashed = threading.Event(), threading.Event()
        self.addCleanup(has_crashed.set)

        class Proxy(http.server.BaseHTTPRequestHandler):
            def forward(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                if self.command == "POST" and "second" in self.path:
                    is_importing.set()
                    has_crashed.wait()
                    return
                response = ours.request(self.command, self.path, body or None)
                self.send_response_only(response.status)
                self.send_header("Content-Length", str(len(response.body)))
                self.send_header("Connection", "close")
                self.end_headers()
                self.wfile.write(response.body)

            do_GET = do_PUT = do_POST = do_DELETE = forward

        proxy = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy))
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        self.addCleanup(proxy.shutdown)
        for subject, schema in (("first", '"int"'), ("guarded", '"long"'), ("second", '"string"')):
            schema_registry.ok(schema_registry.register(theirs, subject, schema))
        schema_registry.ok(ours.put("/mode/guarded", {"mode": "READONLY"}))
        self.source.create("modes")
        mirror = self.mirror("modes", {"source.schema.registry.url": theirs.url, "target.schema.registry.url": f"http://127.0.0.1:{proxy.server_port}"})
        self.assertTrue(is_importing.wait(PATIENCE))
        self.worker.kill()
        theirs.kill()
        has_crashed.set()
        self.worker.start().wait_ready()
        mirror.move("failover")
        self.assertEqual([ours.get(f"/mode/{subject}?defaultToGlobal=true").json()["mode"] for subject in ("first", "guarded", "second")],
                         ["READWRITE", "READONLY", "READWRITE"])


if __name__ == "__main__":
    unittest.main()
