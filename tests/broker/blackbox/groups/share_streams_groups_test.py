"""Share groups and streams groups over the wire: what needs other brokers, the controller, ACLs or metrics."""

import json
import unittest
from contextlib import closing

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.monitoring import MonitoredCluster
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import SETTINGS, Kind, Op, Right, create_acls, errors, fields, lock_down, succeed, topics_request
from tests.harness.wire.group_client import Speaker, find_coordinator
from tests.harness.wire.group_members import (
    ALTER_SHARE_OFFSETS,
    DELETE_SHARE_OFFSETS,
    STREAMS_DESCRIBE,
    ShareMember,
    StreamsMember,
    counting_topology,
    share_starts,
    start_offsets,
)
from tests.harness.wire.share_session import ShareSession

DELETE_RECORDS, CREATE_PARTITIONS, DELETE_GROUPS, ALTER_CONFIGS = 21, 37, 42, 44
UNSUPPORTED_VERSION, NON_EMPTY_GROUP, INVALID_TOPOLOGY = 35, 68, 130
METRICS = "kafka_server_group_coordinator_metrics_"


def status_text(response):
    return " ".join(status["StatusDetail"] for status in response["Status"])


def configure_group(speaker, group, settings):
    configs = [{"Name": key, "Value": value} for key, value in settings.items()]
    succeed(speaker, ALTER_CONFIGS, 1, {"Resources": [{"ResourceType": 32, "ResourceName": group, "Configs": configs}]})


class ShareAndStreamsGroups(NodeTest):
    def speaker(self, port, **options):
        return self.enterContext(closing(Speaker(port, **options)))

    def coordinator(self, cluster, group):
        found = succeed(self.speaker(cluster.nodes[1].port), 10, 4, {"KeyType": 0, "CoordinatorKeys": [group]})
        speaker = self.speaker(found["Coordinators"][0]["Port"])
        find_coordinator(speaker, group)
        return speaker

    def single(self, settings):
        overrides = [word for pair in ({"offsets.topic.num.partitions": "1"} | settings).items() for word in ("--override", "=".join(pair))]
        node = self.dev(*overrides)
        admin = self.speaker(node.port)
        find_coordinator(admin, "any")
        return node, admin

    def test_share_offsets_lag_and_deletion_across_brokers(self):
        cluster = self.enterContext(MonitoredCluster(self.folder, BINARY, {"share.coordinator.state.topic.num.partitions": "3"}))
        cluster.create_orders()
        cluster.transfer(10)
        speaker = self.coordinator(cluster, "work")
        succeed(speaker, ALTER_SHARE_OFFSETS, 0, start_offsets("work", "orders", {0: 1, 1: 2}))
        member = ShareMember("work", "a", ["orders"])
        member.beat_until(speaker.call, "an assignment", lambda _: member.partitions == 3)
        self.assertEqual(share_starts(speaker.call, "work"), {("orders", 0): (1, 9), ("orders", 1): (2, 8), ("orders", 2): (-1, -1)})
        shown = json.loads(run("group", "show", "work", "-o", "json", "-b", f"127.0.0.1:{cluster.nodes[1].port}").stdout)
        self.assertEqual([(row["start"], row["end"], row["lag"], len(row["clients"])) for row in shown["partitions"]],
                         [(1, 10, 9, 1), (2, 10, 8, 1), (None, 10, None, 1)])
        # At least one of the two has another leader than the coordinator.
        deletion = {"Topics": [{"Name": "orders", "Partitions": [{"PartitionIndex": index, "Offset": 7} for index in (0, 1)]}], "TimeoutMs": 60_000}
        for broker in succeed(speaker, 3, 12, {"Topics": []})["Brokers"]:
            self.speaker(broker["Port"]).call(DELETE_RECORDS, 2, deletion)
        self.assertEqual(share_starts(speaker.call, "work"), {("orders", 0): (1, 3), ("orders", 1): (2, 3), ("orders", 2): (-1, -1)})
        self.assertEqual(errors(speaker.call(ALTER_SHARE_OFFSETS, 0, start_offsets("work", "orders", {0: 5}))), {NON_EMPTY_GROUP})
        self.assertEqual(errors(speaker.call(DELETE_GROUPS, 2, {"GroupsNames": ["work"]})), {NON_EMPTY_GROUP})
        scrape = cluster.scrape()
        self.assertEqual(scrape.sum(METRICS + "group_count", protocol="share"), 1)
        self.assertEqual(scrape.sum(METRICS + "share_group_count", state="Stable"), 1)
        self.assertGreater(scrape.sum(METRICS + "share_group_rebalance_count_total"), 0)

        member.beat(speaker.call, MemberEpoch=-1)
        listed = {"Groups": [{"GroupId": "work", "Topics": [{"TopicName": "orders", "Partitions": [0, 1]}]}]}
        for api, version, request in ((DELETE_SHARE_OFFSETS, 0, {"GroupId": "work", "Topics": [{"TopicName": "orders"}]}),
                                      (DELETE_GROUPS, 2, {"GroupsNames": ["work"]})):
            succeed(speaker, ALTER_SHARE_OFFSETS, 0, start_offsets("work", "orders", {0: 5}))
            self.assertEqual(errors(speaker.call(api, version, request)), set())
            self.assertEqual(list(fields(speaker.call(90, 1, listed), "StartOffset")), [-1, -1])
        self.assertEqual(speaker.call(16, 5, {})["Groups"], [])

    def test_an_added_partition_starts_at_zero_and_deleted_records_are_no_lag(self):
        node, admin = self.single({})
        succeed(admin, 19, 7, topics_request("jobs", partitions=1))
        configure_group(admin, "work", {"share.assignment.interval.ms": "0"})
        member = ShareMember("work", "a", ["jobs"])
        member.beat_until(admin.call, "an assignment", lambda _: member.partitions == 1)
        succeed(admin, CREATE_PARTITIONS, 2, {"Topics": [{"Name": "jobs", "Count": 2, "Assignments": None}], "TimeoutMs": 60_000})
        with node.connect() as client:
            until(PATIENCE, "a write", lambda: client.produce("jobs", 1, [b"job"] * 100)[0] == 0)
        member.beat_until(admin.call, "the new partition", lambda _: member.partitions == 2)
        self.assertEqual(share_starts(admin.call, "work"), {("jobs", 0): (-1, -1), ("jobs", 1): (0, 100)})
        succeed(admin, DELETE_RECORDS, 2, {"Topics": [{"Name": "jobs", "Partitions": [{"PartitionIndex": 1, "Offset": 40}]}], "TimeoutMs": 60_000})
        self.assertEqual(share_starts(admin.call, "work")["jobs", 1], (0, 60))
        topic_id = admin.call(3, 12, {"Topics": [{"Name": "jobs"}]})["Topics"][0]["TopicId"]
        session = ShareSession(node.port, "work", "a", topic_id, [1])
        self.addCleanup(session.speaker.close)
        self.assertEqual(until(PATIENCE, "records", session.take), [(40, 99, 1)])

    def test_internal_topics_are_created_with_the_rights_of_the_member(self):
        node, admin = self.single(SETTINGS)
        succeed(admin, 19, 7, topics_request("in", partitions=3))
        configure_group(admin, "app", {"streams.initial.rebalance.delay.ms": "0", "streams.num.standby.replicas": "1",
                                       "streams.assignment.interval.ms": "0", "streams.heartbeat.interval.ms": "6000"})
        lock_down(admin)
        host = "127.0.0.9"
        create_acls(admin, [Right(Op.READ, Kind.GROUP, "app").acl(host), Right(Op.DESCRIBE, Kind.TOPIC, "*").acl(host)])
        client = self.speaker(node.port, source=host)
        first, second = (StreamsMember("app", name, counting_topology("in", "app")) for name in "ab")
        response = first.beat(client.call)
        self.assertEqual(response["HeartbeatIntervalMs"], 6000)
        self.assertIn("Unauthorized to CREATE on topics app-repartition, app-changelog", status_text(response))
        self.assertEqual(list(fields(admin.call(STREAMS_DESCRIBE, 0, {"GroupIds": ["app"]}), "GroupState")), ["NotReady"])

        create_acls(admin, [Right(Op.CREATE, Kind.TOPIC, "*").acl(host)])
        first.beat_until(client.call, "all tasks", lambda _: first.count() == 6)
        changelog = admin.call(32, 4, {"Resources": [{"ResourceType": 2, "ResourceName": "app-changelog", "ConfigurationKeys": ["cleanup.policy"]}]})
        self.assertEqual(list(fields(changelog, "Value")), ["compact"])

        def is_balanced():
            for member in (second, first):
                member.beat(client.call)
            return (first.count(), second.count(), first.count("StandbyTasks") + second.count("StandbyTasks")) == (3, 3, 3)

        until(PATIENCE, "balanced tasks with standbys", is_balanced)
        shown = json.loads(run("group", "show", "app", "-o", "json", "-b", f"127.0.0.1:{node.port}").stdout)
        self.assertEqual((shown["type"], shown["members"], [row["topic"] for row in shown["partitions"] if row["client"] is not None]),
                         ("Streams", 2, ["app-repartition"] * 3 + ["in"] * 3))

    def test_a_member_learns_why_its_topology_cannot_run(self):
        _, admin = self.single({})
        succeed(admin, 19, 7, topics_request("in"))
        member = StreamsMember("app", "a", counting_topology("in", "app", replicas=3))
        member.beat_until(admin.call, "the controller's refusal", lambda response: "Creation failed: app-repartition (" in status_text(response))
        for source in ("__consumer_offsets", "no/name", "x" * 30_000):
            self.assertEqual(errors(StreamsMember("other", "a", counting_topology(source, "other")).beat(admin.call)), {INVALID_TOPOLOGY})

    def test_the_features_switch_the_protocols_off(self):
        node, admin = self.single({})
        for feature, member in (("share", ShareMember("s", "a", ["in"])), ("streams", StreamsMember("t", "a", counting_topology("in", "t")))):
            self.assertEqual(errors(member.beat(admin.call)), set())
            done = run("features", "--bootstrap-server", f"127.0.0.1:{node.port}", "disable", "--feature", f"{feature}.version")
            self.assertEqual(done.returncode, 0, done.stderr)
            until(PATIENCE, "the refusal", lambda member=member: errors(member.beat(admin.call)) == {UNSUPPORTED_VERSION})


if __name__ == "__main__":
    unittest.main(verbosity=2)
