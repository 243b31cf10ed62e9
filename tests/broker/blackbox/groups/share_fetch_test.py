"""ShareFetch and ShareAcknowledge over the wire, on a node with two cores."""

import re
import time
import unittest

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import NodeTest
from tests.harness.monitoring import Scrape
from tests.harness.paths import DOCS
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import txn_client
from tests.harness.wire.access_control import Kind, Op, Right, create_acls, succeed
from tests.harness.wire.group_client import FIND_COORDINATOR, Speaker
from tests.harness.wire.kafka_wire import leader_of, record_batch
from tests.harness.wire.share_session import ACCEPT, GAP, REJECT, RELEASE, RENEW, ShareSession, acquired_in, partitions_in

METADATA, DELETE_RECORDS, ALTER_CONFIGS, ALTER_QUOTAS, INITIALIZE, SUMMARY = 3, 21, 44, 49, 83, 87
UNKNOWN_PARTITION, NOT_LEADER, TOPIC_DENIED, INVALID_REQUEST, UNKNOWN_TOPIC_ID = 3, 6, 29, 42, 100
INVALID_RECORD_STATE, SESSION_NOT_FOUND, INVALID_SESSION_EPOCH, SESSION_LIMIT = 121, 122, 123, 133
SETTINGS = {
    "highwater.cores": "2", "group.share.max.share.sessions": "4", "group.share.max.size": "4", "group.share.min.record.lock.duration.ms": "1000",
    "group.share.record.lock.duration.ms": "600000", "group.share.max.record.lock.duration.ms": "600000",
    "share.coordinator.state.topic.num.partitions": "1", "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1", "transaction.state.log.num.partitions": "1",
    "transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1", "highwater.http.listeners": "http://127.0.0.1:0",
    "highwater.http.allow.anonymous": "true", "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true"}


class ShareFetch(NodeTest):
    def setUp(self):
        super().setUp()
        self.file = self.config(**SETTINGS)
        self.format(self.file)
        self.start()
        self.assertEqual(self.connection.create_topic("jobs", 2), 0)
        leader_of(self.connection, "jobs")
        self.topic_id = self.admin.call(METADATA, 12, {"Topics": [{"Name": "jobs"}]})["Topics"][0]["TopicId"]
        self.admin.call(FIND_COORDINATOR, 6, {"KeyType": 2, "CoordinatorKeys": ["workers:AAAAAAAAAAAAAAAAAAAABw:0"]})
        self.initialize("workers", 0)

    def start(self):
        self.node = self.server(self.file)
        self.admin, self.connection = Speaker(self.node.port), self.node.connect()
        self.addCleanup(self.admin.close)
        self.addCleanup(self.connection.socket.close)

    def initialize(self, group, start, epoch=1):
        partitions = [{"Partition": index, "StateEpoch": epoch, "StartOffset": start} for index in (0, 1)]
        succeed(self.admin, INITIALIZE, 0, {"GroupId": group, "Topics": [{"TopicId": self.topic_id, "Partitions": partitions}]})

    def configure(self, group, **settings):
        """Returns when sessions see the settings, which the lock duration among them shows."""
        settings = {"record_lock_duration_ms": 500_000} | settings
        configs = [{"Name": "share." + key.replace("_", "."), "Value": str(value)} for key, value in settings.items()]
        succeed(self.admin, ALTER_CONFIGS, 1, {"Resources": [{"ResourceType": 32, "ResourceName": group, "Configs": configs}]})
        probe = self.session("probe", group, partitions=())
        until(PATIENCE, "the settings", lambda: probe.fetch()["AcquisitionLockTimeoutMs"] == settings["record_lock_duration_ms"])
        probe.fetch(ShareSessionEpoch=-1)

    def produce(self, batches, partition=0, size=10, timestamp_ms=None):
        for _ in range(batches):
            batch = record_batch([b"job".ljust(size)] * 10, timestamp_ms)
            until(PATIENCE, "a write", lambda batch=batch: self.connection.produce_batch("jobs", partition, batch)[0] == 0)

    def session(self, member, group="workers", **options):
        session = ShareSession(self.node.port, group, member, self.topic_id, **options)
        self.addCleanup(session.speaker.close)
        return session

    def scrape(self):
        return Scrape(int(re.search(r"Metrics are at \S+:(\d+)/metrics", self.node.output)[1]))

    def test_members_share_a_partition_and_confirmed_acknowledgements_survive_a_kill(self):
        self.produce(4)
        ann, bob = self.session("ann"), self.session("bob", version=1)
        first = ann.fetch(MaxRecords=15)
        self.assertEqual(acquired_in(first), [(0, 19, 1)])
        self.assertEqual(len(partitions_in(first)[0]["Records"]), 2 * len(record_batch([b"job".ljust(10)] * 10)))
        self.assertEqual(bob.take(10), [(20, 29, 1)])
        self.assertEqual(ann.take(3, ShareAcquireMode=1), [(30, 32, 1)])
        self.assertEqual(ann.acknowledge((0, 9, ACCEPT), (10, 12, [RELEASE, REJECT, GAP]), (13, 19, ACCEPT)), 0)
        second = bob.fetch({0: [(20, 29, ACCEPT)]}, MaxRecords=1)
        self.assertEqual((acquired_in(second), partitions_in(second)[0]["AcknowledgeErrorCode"]), ([(10, 10, 2)], 0))
        seen = self.scrape()
        self.assertEqual(seen.sum("kafka_server_sharegroupmetrics_recordacknowledgements_total", ackType="Accept"), 27)
        self.assertEqual(seen.sum("kafka_server_sharepartitionmetrics_inflightmessagecount", group="workers", topic="jobs"), 30)
        self.assertEqual(seen.sum("kafka_server_sharesessioncache_sharesessionscount"), 2)
        self.node.kill()
        self.start()
        self.assertEqual(until(PATIENCE, "records", self.session("cat").take), [(10, 10, 2), (30, 39, 1)])

    def test_bad_requests_get_their_codes_and_change_nothing(self):
        self.produce(2)
        ann, bob = self.session("ann"), self.session("bob")
        self.assertEqual(ann.acknowledge((0, 9, ACCEPT), ShareSessionEpoch=1), SESSION_NOT_FOUND)
        self.assertEqual((ann.take(10), bob.take(10)), ([(0, 9, 1)], [(10, 19, 1)]))
        for batches, code in (([(0, 10, ACCEPT)], INVALID_RECORD_STATE), ([(0, 4, ACCEPT), (4, 9, ACCEPT)], INVALID_RECORD_STATE),
                              ([(0, 5, ACCEPT), (4, 9, ACCEPT)], INVALID_REQUEST), ([(0, 2**63 - 1, ACCEPT)], INVALID_REQUEST),
                              ([(5, 4, ACCEPT)], INVALID_REQUEST), ([(0, 9, [ACCEPT, ACCEPT])], INVALID_REQUEST),
                              ([(0, 9, [])], INVALID_REQUEST), ([(0, 9, 5)], INVALID_REQUEST), ([(0, 9, RENEW)], INVALID_REQUEST)):
            self.assertEqual(ann.acknowledge(*batches), code, batches)
        self.assertEqual(ann.acknowledge((0, 9, ACCEPT), partition=7), UNKNOWN_PARTITION)
        for epoch in (0, ann.epoch - 1, ann.epoch + 1, -2):
            self.assertEqual(ann.acknowledge((0, 9, ACCEPT), ShareSessionEpoch=epoch), INVALID_SESSION_EPOCH)
        for fields in ({"GroupId": None}, {"MemberId": ""}, {"MemberId": "m" * 37}, {"ShareSessionEpoch": 0}, {"IsRenewAck": True}, {"ShareAcquireMode": 2}):
            self.assertEqual(ann.fetch({0: [(0, 9, ACCEPT)]}, **fields)["ErrorCode"], INVALID_REQUEST, fields)
        stranger = self.session("stranger")
        stranger.topic_id = bytes(range(16))
        self.assertEqual(partitions_in(stranger.fetch())[0]["ErrorCode"], UNKNOWN_TOPIC_ID)
        self.assertEqual(self.session("fourth").fetch(MaxWaitMs=0)["ErrorCode"], 0)
        self.assertEqual(self.session("fifth").fetch(MaxWaitMs=0)["ErrorCode"], SESSION_LIMIT)
        self.assertEqual((ann.acknowledge((0, 9, RELEASE)), bob.take()), (0, [(0, 9, 2)]))

    def test_records_are_released_by_a_close_a_disconnect_and_an_expired_lock(self):
        self.produce(1)
        ann, bob, cat = self.session("ann"), self.session("bob"), self.session("cat")
        self.assertEqual(ann.take(), [(0, 9, 1)])
        # Without any member, the state would be loaded again, with other ranges.
        self.assertEqual(acquired_in(cat.fetch(MaxWaitMs=0)), [])
        self.assertEqual(ann.acknowledge((0, 9, RENEW), IsRenewAck=True), 0)
        bob.send_fetch()
        self.assertEqual(ann.acknowledge((0, 4, ACCEPT), ShareSessionEpoch=-1), 0)
        self.assertEqual(acquired_in(bob.receive()), [(5, 9, 2)])
        self.configure("workers", record_lock_duration_ms=1000, delivery_count_limit=4)
        bob.speaker.close()
        self.assertEqual(cat.take(), [(5, 9, 3)])
        self.assertEqual([cat.take() for _ in range(5)], [[(offset, offset, 4)] for offset in range(5, 10)])
        key = {"GroupId": "workers", "Topics": [{"TopicId": self.topic_id, "Partitions": [{"Partition": 0}]}]}

        def is_complete():
            state = self.admin.call(SUMMARY, 1, key)["Results"][0]["Partitions"][0]
            return state["StartOffset"] + state["DeliveryCompleteCount"] == 10

        until(PATIENCE, "the delivery limit", is_complete)
        self.assertEqual(cat.take(MaxWaitMs=0), [])

    def test_waiting_fetches_get_records_of_any_core_within_their_limits(self):
        members = [self.session(name, partitions=(0, 1)) for name in ("ann", "bob", "cat")]
        for member in members:
            member.send_fetch(MaxRecords=10)
        self.produce(1, partition=1)
        self.produce(2)
        self.assertEqual(sorted(acquired_in(member.receive()) for member in members), [[(0, 9, 1)], [(0, 9, 1)], [(10, 19, 1)]])
        self.produce(4)
        self.produce(4, partition=1)
        ann = members[0]
        for fields, records in (({"MaxBytes": 1}, 10), ({"MaxRecords": 45, "ShareAcquireMode": 1}, 45)):
            self.assertEqual(sum(last - first + 1 for first, last, _ in acquired_in(ann.fetch(**fields))), records)
        ann.take()
        ann.send_fetch(MinBytes=3000)
        self.produce(2, size=200)
        self.assertEqual(acquired_in(ann.receive()), [(60, 79, 1)])

    def test_a_fetch_that_waits_for_loads_returns_one_partition(self):
        self.produce(1)
        self.produce(1, partition=1)
        ann = self.session("ann", partitions=(0, 1))
        self.assertEqual([ann.take(), ann.take()], [[(0, 9, 1)]] * 2)

    def test_the_in_flight_limit_holds_until_the_start_moves(self):
        self.configure("workers", partition_max_record_locks=100, renew_acknowledge_enable="false")
        self.produce(30)
        ann, bob = self.session("ann"), self.session("bob")
        self.assertEqual(ann.take(BatchSize=60), [(0, 59, 1), (60, 99, 1)])
        self.assertEqual(ann.acknowledge((0, 0, RENEW), IsRenewAck=True), INVALID_RECORD_STATE)
        self.assertEqual((ann.acknowledge((10, 99, ACCEPT)), ann.take(MaxWaitMs=0)), (0, []))
        bob.send_fetch()
        self.assertEqual(ann.acknowledge((0, 9, ACCEPT)), 0)
        self.assertEqual(acquired_in(bob.receive()), [(100, 199, 1)])
        succeed(self.admin, DELETE_RECORDS, 2, {"Topics": [{"Name": "jobs", "Partitions": [{"Offset": 255}]}], "TimeoutMs": 60_000})
        self.assertEqual(ann.take(), [(255, 299, 1)])

    def test_a_group_starts_where_its_settings_say(self):
        self.produce(1, timestamp_ms=int(time.time() * 1000) - 7_200_000)
        self.produce(1)
        for group, first in (("earliest", 0), ("by_duration:PT1H", 10)):
            self.configure(group, auto_offset_reset=group)
            self.initialize(group, -1)
            self.assertEqual(self.session("ann", group).take(), [(first, 19, 1)])
        self.initialize("latest", -1)
        late = self.session("ann", "latest")
        self.assertEqual(partitions_in(late.fetch(MinBytes=0, MaxWaitMs=600_000))[0]["AcquiredRecords"], [])
        self.produce(1)
        self.node.kill()
        self.start()
        self.assertEqual(until(PATIENCE, "records", self.session("ann", "latest").take), [(20, 29, 1)])

    def test_a_reset_fences_the_old_state(self):
        self.produce(2)
        ann = self.session("ann")
        self.assertEqual(ann.take(10), [(0, 9, 1)])
        self.initialize("workers", 5, epoch=2)
        self.assertEqual(ann.acknowledge((0, 9, ACCEPT)), NOT_LEADER)
        self.assertEqual(ann.take(), [(5, 19, 1)])

    def test_read_committed_skips_aborted_records_and_waits_for_open_transactions(self):
        self.configure("workers", isolation_level="read_committed")
        producer = txn_client.Producer(self.admin, "writer", joins=False)
        self.assertEqual((producer.begin(), producer.put("jobs", 0, [b"aborted"] * 3), producer.end(False)), (0, 0, 0))
        self.assertEqual(producer.put("jobs", 0, [b"open"] * 2), 0)
        ann = self.session("ann")
        self.assertEqual((ann.take(1), ann.take(MaxWaitMs=0)), ([(3, 3, 1)], []))
        self.initialize("everything", 0)
        self.assertEqual(self.session("bob", "everything").take(), [(0, 5, 1)])
        ann.send_fetch()
        self.assertEqual(producer.end(True), 0)
        self.assertEqual(acquired_in(ann.receive()), [(4, 6, 1)])

    def test_a_revoked_right_on_the_topic_stops_acknowledgements_and_waiting_fetches(self):
        self.produce(1)
        ann, bob = self.session("ann"), self.session("bob")
        self.assertEqual(ann.take(), [(0, 9, 1)])
        bob.send_fetch()
        create_acls(self.admin, [Right(Op.WRITE, Kind.TOPIC, "jobs").acl("*")])
        until(PATIENCE, "the denial", lambda: ann.acknowledge((0, 9, RENEW), IsRenewAck=True) == TOPIC_DENIED)
        self.produce(1)
        self.assertEqual([(one["ErrorCode"], one["Records"]) for one in partitions_in(bob.receive())], [(TOPIC_DENIED, b"")])

    def test_a_fetch_quota_delays_a_member_without_costing_deliveries(self):
        quota = {"Entity": [{"EntityType": "client-id", "EntityName": "ann"}], "Ops": [{"Key": "consumer_byte_rate", "Value": 100.0}]}
        succeed(self.admin, ALTER_QUOTAS, 1, {"Entries": [quota]})
        ann = self.session("ann")

        def is_throttled():
            self.produce(1, size=1000)
            response = ann.fetch()
            self.assertEqual([count for _, _, count in acquired_in(response)], [1])
            return response["ThrottleTimeMs"] > 0

        until(PATIENCE, "a throttled response", is_throttled)


class Page(DocTest):
    def test_the_commands_of_the_manual_work_on_a_development_node(self):
        script = re.search(r"```sh\n(.*?)```", (DOCS / "clients/share-groups.md").read_text(), re.S)[1]
        output = self.shell(script.replace(":9092", f":{self.dev().port}"))
        self.assertIn("resize\nencode\n", output)
        self.assertRegex(output, r"workers +jobs +0 ")


if __name__ == "__main__":
    unittest.main()
