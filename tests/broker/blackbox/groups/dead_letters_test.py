"""Dead-letter topics of share groups, over the wire, on a node with two cores."""

import json
import re
import unittest

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.monitoring import Scrape
from tests.harness.node import format_directories
from tests.harness.paths import BINARY, DOCS
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import DENY, Kind, Op, Right, create_acls, succeed
from tests.harness.wire.group_client import FIND_COORDINATOR, Speaker
from tests.harness.wire.kafka_wire import delete_records, produce_when_led
from tests.harness.wire.keyed_records import records_in
from tests.harness.wire.share_session import ACCEPT, REJECT, ShareSession

METADATA, CREATE_TOPICS, ALTER_CONFIGS, INITIALIZE, READ_STATE, DELETE_STATE = 3, 19, 44, 83, 84, 86
TOPIC, BROKER, GROUP = 2, 4, 32
ACKNOWLEDGED, ARCHIVING, ARCHIVED = 2, 3, 4
SETTINGS = {
    "highwater.cores": "2", "share.coordinator.state.topic.num.partitions": "1", "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1", "highwater.http.listeners": "http://127.0.0.1:0", "highwater.http.allow.anonymous": "true",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "allow.everyone.if.no.acl.found": "true"}


class DeadLetters(NodeTest):
    def prepare(self, share_version=2):
        """Returns a member that holds the offsets 0 to 3."""
        self.file = self.config(**SETTINGS)
        format_directories([BINARY], self.file, None, "--standalone", "--feature", f"share.version={share_version}")
        self.start()
        self.configure(GROUP, "workers", {"topic.name": "dlq.jobs", "copy.record.enable": "true"})
        self.assertEqual(self.connection.create_topic("jobs", 1), 0)
        produce_when_led(self.connection, "jobs", 0, [b"a", b"b", b"c", b"d"])
        self.topic_id = self.admin.call(METADATA, 12, {"Topics": [{"Name": "jobs"}]})["Topics"][0]["TopicId"]
        self.admin.call(FIND_COORDINATOR, 6, {"KeyType": 2, "CoordinatorKeys": ["workers:AAAAAAAAAAAAAAAAAAAABw:0"]})
        self.ask_coordinator(INITIALIZE, StateEpoch=1, StartOffset=0)
        member = self.member()
        self.assertEqual(member.take(), [(0, 3, 1)])
        return member

    def start(self):
        self.node = self.server(self.file)
        self.admin, self.connection = Speaker(self.node.port), self.node.connect()
        self.addCleanup(self.admin.close)
        self.addCleanup(self.connection.socket.close)

    def member(self):
        session = ShareSession(self.node.port, "workers", "ann", self.topic_id)
        self.addCleanup(session.speaker.close)
        return session

    def configure(self, kind, name, settings):
        configs = [{"Name": "errors.deadletterqueue." + key, "Value": value} for key, value in settings.items()]
        succeed(self.admin, ALTER_CONFIGS, 1, {"Resources": [{"ResourceType": kind, "ResourceName": name, "Configs": configs}]})

    def ask_coordinator(self, key, **fields):
        request = {"GroupId": "workers", "Topics": [{"TopicId": self.topic_id, "Partitions": [{"Partition": 0, **fields}]}]}
        return succeed(self.admin, key, 0, request)["Results"][0]["Partitions"][0]

    def stored(self):
        """The states of the offsets 1 to 3. Offset 0 stays unacknowledged, so they are kept."""
        epoch = self.admin.call(METADATA, 12, {"Topics": [{"Name": "jobs"}]})["Topics"][0]["Partitions"][0]["LeaderEpoch"]
        batches = self.ask_coordinator(READ_STATE, LeaderEpoch=epoch)["StateBatches"]
        return [batch["DeliveryState"] for batch in batches for _ in range(max(batch["FirstOffset"], 1), batch["LastOffset"] + 1)]

    def scrape(self):
        return Scrape(int(re.search(r"Metrics are at \S+:(\d+)/metrics", self.node.output)[1]))

    def problems(self):
        """Those of the disk depend on the machine."""
        status = json.loads(run("status", "-b", f"127.0.0.1:{self.node.port}", "-o", "json").stdout)
        return {one["code"]: one["examples"] for one in status["problems"] if one["code"] != "disks_almost_full"}

    def await_pending(self, count, obstacle):
        until(PATIENCE, obstacle, lambda: self.scrape().sum("highwater_share_dead_letters_pending", group="workers", topic="jobs", obstacle=obstacle) == count)

    def await_letters(self, count):
        until(PATIENCE, "dead letters", lambda: self.scrape().sum("kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total", group="workers") == count)
        return [record.value for record in records_in(self.connection.fetch("dlq.jobs", 0, 0)[2])]

    def test_dead_letters_wait_for_their_topic_and_outlast_a_kill_and_the_deletion_of_their_record(self):
        self.assertEqual(self.prepare().acknowledge((1, 3, [REJECT, ACCEPT, REJECT])), 0)
        self.await_pending(2, "topic_missing")
        self.node.wait_for("2 records are waiting to be written to the dead-letter topic. The topic dlq.jobs does not exist")
        self.assertEqual(self.stored(), [ARCHIVING, ACKNOWLEDGED, ARCHIVING])
        self.assertEqual(delete_records(self.connection, "jobs", 0, 2), (0, 2))
        self.node.kill()
        self.start()
        self.assertEqual(self.connection.create_topic("dlq.jobs", 1), 0)
        produce_when_led(self.connection, "jobs", 0, [b"e"])
        self.assertEqual(until(PATIENCE, "records", self.member().take), [(4, 4, 1)])
        self.await_pending(2, "topic_not_enabled")
        self.configure(TOPIC, "dlq.jobs", {"group.enable": "true"})
        self.assertEqual(self.await_letters(2), [None, b"d"])
        self.assertEqual(self.scrape().sum("highwater_share_dead_letters_without_copy_total", group="workers"), 1)

    def test_the_broker_creates_the_topic_when_it_may(self):
        self.assertEqual(self.prepare().acknowledge((1, 3, REJECT)), 0)
        self.configure(BROKER, "", {"auto.create.topics.enable": "true", "topic.name.prefix": "dead."})
        self.await_pending(3, "invalid_name")
        self.configure(BROKER, "", {"topic.name.prefix": ""})
        self.assertEqual(self.await_letters(3), [b"b", b"c", b"d"])
        until(PATIENCE, "archived records", lambda: self.stored() == [ARCHIVED] * 3)

    def test_refused_dead_letters_stay_pending_until_the_name_is_cleared(self):
        member = self.prepare()
        create_acls(self.admin, [Right(Op.WRITE, Kind.TOPIC, "dlq.jobs").acl("*", DENY)])
        enabled = [{"Name": "errors.deadletterqueue.group.enable", "Value": "true"}]
        succeed(self.admin, CREATE_TOPICS, 7, {"Topics": [{"Name": "dlq.jobs", "NumPartitions": 1, "ReplicationFactor": 1, "Configs": enabled}], "TimeoutMs": 60_000})
        self.assertEqual(member.acknowledge((1, 3, REJECT)), 0)
        self.node.wait_for("The brokers' principal needs WRITE")
        self.await_pending(3, "produce_failed")
        self.assertGreater(self.scrape().sum("kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total"), 0)
        self.assertEqual(self.stored(), [ARCHIVING] * 3)
        problems = until(PATIENCE, "a problem in the status", self.problems)
        self.assertEqual(problems, {"dead_letters_stuck": ["jobs-0 on broker 1"]})
        self.configure(GROUP, "workers", {"topic.name": ""})
        until(PATIENCE, "archived records", lambda: self.stored() == [ARCHIVED] * 3)
        self.assertEqual(self.problems(), {})
        until(PATIENCE, "a second warning within a minute", lambda: "Dead letters are discarded" in self.node.output)

    def test_a_compacted_topic_gets_dead_letters_with_a_key_and_a_value(self):
        member = self.prepare()
        configs = [{"Name": "errors.deadletterqueue.group.enable", "Value": "true"}, {"Name": "cleanup.policy", "Value": "compact"}]
        succeed(self.admin, CREATE_TOPICS, 7, {"Topics": [{"Name": "dlq.jobs", "NumPartitions": 1, "ReplicationFactor": 1, "Configs": configs}], "TimeoutMs": 60_000})
        self.assertEqual(delete_records(self.connection, "jobs", 0, 3), (0, 3))
        self.assertEqual(member.acknowledge((2, 3, REJECT)), 0)
        self.assertEqual(self.await_letters(2), [b"", b"d"])
        self.assertEqual([record.key for record in records_in(self.connection.fetch("dlq.jobs", 0, 0)[2])], [b"workers:jobs:0:2", b"workers:jobs:0:3"])

    def test_share_version_1_archives_at_once(self):
        self.assertEqual(self.prepare(share_version=1).acknowledge((1, 3, REJECT)), 0)
        self.assertEqual(self.stored(), [ARCHIVED] * 3)
        self.node.wait_for("no dead letters until the feature share.version is raised to 2")

    def test_deleting_the_source_topic_reports_the_discarded_dead_letters(self):
        self.assertEqual(self.prepare().acknowledge((1, 3, REJECT)), 0)
        self.connection.delete_topic("jobs")
        self.node.wait_for("3 pending dead letters are discarded")

    def test_resetting_the_offsets_reports_the_discarded_dead_letters(self):
        self.assertEqual(self.prepare().acknowledge((1, 3, [REJECT, ACCEPT, REJECT])), 0)
        self.ask_coordinator(INITIALIZE, StateEpoch=2, StartOffset=4)
        self.node.wait_for("are reset, so 2 pending dead letters are discarded")

    def test_deleting_the_offsets_reports_the_discarded_dead_letters(self):
        self.assertEqual(self.prepare().acknowledge((1, 3, REJECT)), 0)
        self.ask_coordinator(DELETE_STATE)
        self.node.wait_for("are deleted, so 3 pending dead letters are discarded")

    def test_a_group_that_consumes_its_dead_letter_topic_is_reported(self):
        member = self.prepare()
        self.configure(BROKER, "", {"topic.name.prefix": ""})
        self.configure(TOPIC, "jobs", {"group.enable": "true"})
        self.configure(GROUP, "workers", {"topic.name": "jobs"})
        self.assertEqual(member.acknowledge((1, 1, REJECT)), 0)
        self.node.wait_for("The group consumes its own dead-letter topic")


class Page(DocTest):
    def test_the_commands_of_the_manual_work_on_a_development_node(self):
        script = re.search(r"## Dead letters\n.*?```sh\n(.*?)```", (DOCS / "clients/share-groups.md").read_text(), re.S)[1]
        output = self.shell(script.replace(":9092", f":{self.dev().port}"))
        self.assertRegex(output, r"__dlq.errors.offset:0,.*Offset rejected by client.\tbroken")


if __name__ == "__main__":
    unittest.main()
