"""What Connect's tasks cost while they wait, and what their status says about progress, rights and credentials."""

import base64
import json
import os
import re
import unittest

from tests.harness.connect.connect_api import (
    SINK,
    SOURCE,
    append,
    cluster_settings,
    consume,
    lines_in,
    offsets,
    path_of,
    produce,
    status,
    wait_for_task,
)
from tests.harness.connect.connector_fixture import Lab
from tests.harness.connect.connector_mocks import Mock, http_sink, numbered, s3
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until

BROKER = {"group.initial.rebalance.delay.ms": "0"}
AVRO = "io.confluent.connect.avro.AvroConverter"


def login(user, password="secret"):
    return f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{user}" password="{password}";'


class WaitingTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, BROKER))
        cls.worker = cls.platform.start("connect", cluster_settings("waiting") | {"highwater.file.allowed.paths": cls.platform.folder})
        cls.lab = Lab(cls.platform.bootstrap, cls.worker)

    def setUp(self):
        self.addCleanup(self.lab.delete_all)

    def tasks(self):
        return [task for about in self.worker.get("/connectors?expand=status").json().values() for task in about["status"]["tasks"]]

    def test_idle_tasks_and_those_in_an_outage_hold_no_thread(self):
        down = self.enterContext(Mock((503, ""), []))
        self.platform.tool("topics", "--create", "--topic", "many", "--partitions", "40")
        for partition in range(0, 40, 2):
            produce(self.platform.bootstrap, "many", ['{"n":1}'], "-p", str(partition))
        many = {"topics": "many", "tasks.max": 20}
        self.lab.create("idle", many | {"connector.class": SINK, "file": os.path.join(self.platform.folder, "many")})
        self.lab.create("hook", many | http_sink(down.url))
        self.lab.create("archive", many | s3(down.url))
        for number in range(20):
            self.lab.create(f"tail{number}", {"connector.class": SOURCE, "file": os.path.join(self.platform.folder, "none"), "topic": "none"})
        self.lab.wait("all tasks waiting", lambda: len(tasks := self.tasks()) == 80 and all(task.get("retrying") or task.get("lag") == 0 for task in tasks))
        metrics = self.worker.metrics
        self.lab.wait("a moment without a blocked thread", lambda: metrics()["highwater_runtime_blocked_threads"] == 0)
        self.assertGreaterEqual(metrics()["highwater_runtime_tasks"], 80)

    def test_a_sink_keeps_its_partitions_through_an_outage_and_repeats_nothing(self):
        accepted = []
        server = self.enterContext(Mock(lambda request: (503, "") if accepted and len(server.requests) < 9 else (accepted.append(request.body), (200, ""))[1], []))
        self.lab.produce("outage", numbered(3))
        self.lab.create("outage", http_sink(server.url) | {"topics": "outage", "errors.retry.delay.max.ms": 300, "consumer.override.max.poll.interval.ms": 1000})
        self.lab.wait("the commit", lambda: offsets(self.worker, "outage") == [{"kafka_offset": 3}])
        self.assertEqual([re.findall(rb"\d", body) for body in accepted], [[b"0"], [b"1"], [b"2"]])

    def test_a_sink_that_loses_its_partition_in_an_outage_drops_its_records(self):
        first, second = (self.enterContext(Mock(response, [])) for response in ((503, ""), (200, "")))
        self.lab.produce("moved", numbered(1))
        shared = {"topics": "moved", "errors.retry.delay.max.ms": 100, "consumer.override.group.id": "moved", "consumer.override.heartbeat.interval.ms": 100}
        self.lab.create("old", http_sink(first.url) | shared | {"consumer.override.client.id": "z"})
        wait_for_task(self.worker, "old", lambda task: task.get("retrying"))
        self.lab.create("new", http_sink(second.url) | shared | {"consumer.override.client.id": "a"})
        self.lab.wait("the takeover", lambda: second.requests)
        first.respond, refused = (200, ""), len(first.requests)
        wait_for_task(self.worker, "old", lambda task: "retrying" not in task)
        self.assertEqual(len(first.requests), refused)

    def test_the_status_has_the_time_of_the_last_progress(self):
        files = {name: os.path.join(self.platform.folder, name) for name in ("in", "out")}
        self.lab.create("out", {"connector.class": SINK, "file": files["out"], "topics": "progress"})
        self.assertIn("progress", wait_for_task(self.worker, "out", lambda task: task.get("retrying"))["last_error"])
        self.assertNotIn("last_progress_ms", status(self.worker, "out")["tasks"][0])
        append(files["in"], "one\n")
        self.lab.create("in", {"connector.class": SOURCE, "file": files["in"], "topic": "progress"})
        for name in files:
            shown = wait_for_task(self.worker, name, lambda task: task.get("last_progress_ms") and "retrying" not in task)["last_progress_ms"]

            def stored(name=name):
                records = [record for record in consume(self.platform.bootstrap, "waiting-status") if record["key"] == f"status-task-{name}-0"]
                return json.loads(records[-1]["payload"]).get("last_progress_ms")

            self.lab.wait("the status record", lambda shown=shown: stored() == shown, interval=0.3)
            self.assertRegex(self.platform.command("connector", "show", name, "--url", self.worker.url).stdout,
                             r"(?s)LAST PROGRESS.*task 0.* \d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ")


class RightsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = platform = cls.enterClassContext(Platform(BINARY, BROKER, secure=True))
        cls.input, cls.output = (os.path.join(platform.folder, name) for name in ("in", "out"))
        cls.worker = platform.start("connect", cluster_settings("rights") | {
            "highwater.file.allowed.paths": platform.folder, "connector.client.config.override.policy": "Principal"})
        cls.lab = Lab(platform.bootstrap, cls.worker)
        append(cls.input, "one\n")
        cls.source = {"connector.class": SOURCE, "file": cls.input, "topic": "t", "errors.tolerance": "all"}
        cls.sink = {"connector.class": SINK, "file": cls.output, "topics": "t", "errors.tolerance": "all"}
        for user in ("stranger", "viewer", "reader"):
            platform.add_user(user)
        for user in ("stranger", "viewer"):
            platform.allow(user, "Read", "--group", "*")
        platform.allow("viewer", "Describe", "--topic", "*")
        platform.allow("reader", "Read", "--topic", "t")
        cls.lab.create("fill", cls.source)
        cls.lab.wait("the record", lambda: offsets(cls.worker, "fill"))

    def setUp(self):
        self.addCleanup(self.lab.delete_all)

    def test_missing_rights_and_rejected_credentials_fail_the_task_with_the_cause(self):
        letters = self.sink | {"value.converter": "JsonConverter", "errors.deadletterqueue.topic.name": "letters"}
        cases = {"unseen": (self.sink, "consumer", login("stranger"), "Topic authorization failed"),
                 "unread": (self.sink, "consumer", login("viewer"), "Topic authorization failed"),
                 "no-group": (self.sink, "consumer", login("reader"), "Group authorization failed"),
                 "sink-login": (self.sink, "consumer", login("reader", "wrong"), "Authentication failed"),
                 "source-unseen": (self.source, "producer", login("stranger"), "authorization failed"),
                 "unwritten": (self.source, "producer", login("viewer"), "authorization failed"),
                 "source-login": (self.source, "producer", login("reader", "wrong"), "Authentication failed"),
                 "own-offsets": (self.source | {"offsets.storage.topic": "own"}, "producer", login("reader"), "authorization failed"),
                 "letters": (letters, "producer", login("viewer"), "dead letter queue.*authorization failed"),
                 "letters-topic": (letters | {"errors.deadletterqueue.topic.name": "new"}, "admin", login("viewer"), "Creating topic new"),
                 "letters-login": (letters, "producer", login("reader", "wrong"), "dead letter queue.*Authentication failed")}
        for name, (config, client, jaas, _) in cases.items():
            self.lab.create(name, config | {f"{client}.override.sasl.jaas.config": jaas, f"{client}.override.sasl.mechanism": "SCRAM-SHA-512"})
        for name, (*_, cause) in cases.items():
            with self.subTest(name):
                self.assertRegex(self.lab.wait_for_failure(name), cause)
        self.assertEqual([offsets(self.worker, name) for name in ("unwritten", "letters")] + [lines_in(self.output)], [[], [], []])
        self.platform.allow("reader", "Read", "--group", "connect-no-group")
        self.worker.post(path_of("no-group", "restart?includeTasks=true"))
        until(PATIENCE, "the line", lambda: lines_in(self.output))

    def test_sasl_inherit_sends_the_workers_password_to_no_other_registry(self):
        registry = self.enterContext(Mock((200, {"id": 1}), []))
        avro = self.source | {"topic": "avro", "value.converter": AVRO, "value.converter.schema.registry.url": registry.url,
                              "value.converter.basic.auth.credentials.source": "SASL_INHERIT"}
        self.assertIn("SASL_INHERIT needs a password", self.worker.put(path_of("avro", "config"), avro).text)
        self.lab.create("avro", avro | {"value.converter.sasl.jaas.config": login("own", "hunter2")})
        self.lab.wait("the request", lambda: registry.requests)
        self.lab.delete_all()
        inheriting = {"highwater.converter.schema.registry.url": registry.url, "highwater.converter.basic.auth.credentials.source": "SASL_INHERIT"}
        lab = Lab(self.platform.bootstrap, self.platform.start("connect", cluster_settings("inherit") | inheriting | {
            "highwater.file.allowed.paths": self.platform.folder}))
        lab.create("avro", self.source | {"topic": "inherited", "value.converter": AVRO})
        lab.wait("the request", lambda: registry.seen("inherited"))
        self.assertEqual([base64.b64decode(registry.seen(subject)[0].headers["Authorization"].split()[1]).decode() for subject in ("avro-", "inherited")],
                         ["own:hunter2", ":".join(self.platform.auth)])


if __name__ == "__main__":
    unittest.main()
