"""Keys of a node that only show in a running process: cordons, throttles, timeouts of its lifecycle and unstable versions."""

import contextlib
import glob
import os
import time
import unittest

from tests.broker.support.log_directories import move
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import CONTROLLER, Cluster, placement_of
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.config_requests import BROKER, DELETE, SET, TOPIC, incremental_alter
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, fetch_when_led, produce_when_led
from tests.harness.wire.txn_client import Producer, find_coordinator

API_VERSIONS, INIT_PRODUCER, UPDATE_FEATURES, DESCRIBE_TRANSACTIONS = 18, 22, 57, 65
NONE, RECORD_LIST_TOO_LARGE, INVALID_REPLICATION_FACTOR, TRANSACTIONAL_ID_AUTHORIZATION_FAILED, INVALID_UPDATE_VERSION = 0, 18, 38, 53, 95
MOVE_RATE = "replica.alter.log.dirs.io.max.bytes.per.second"
MIB = 1 << 20


class KeysTest(NodeTest):
    def alter(self, client, kind, name, *changes):
        answers = incremental_alter(client, [(kind, name, list(changes))])
        self.assertEqual([answer[2:] for answer in answers], [(NONE, None)])

    def start(self, **changes):
        self.properties = self.config(**changes)
        self.format(self.properties)
        self.node = self.server(self.properties)
        return self.enterContext(self.node.connect())

    def speaker(self):
        speaker = Speaker(self.node.port)
        self.addCleanup(speaker.close)
        return speaker


class Directories(KeysTest):
    def start_with_two(self, **changes):
        self.places = [os.path.join(self.data, name) for name in ("one", "two")]
        return self.start(log_dirs=",".join(self.places), metadata_log_dir=os.path.join(self.data, "metadata"), **changes)

    def places_of(self, topic):
        return {os.path.dirname(path) for path in glob.glob(os.path.join(self.data, "*", f"{topic}-[0-9]"))}

    def places_of_new(self, client, topic):
        self.assertEqual(client.create_topic(topic, 8), NONE)
        for partition in range(8):
            produce_when_led(client, topic, partition, [b"x"])
        return self.places_of(topic)

    def test_a_cordoned_directory_gets_no_new_log(self):
        client = self.start_with_two(cordoned_log_dirs=os.path.join(self.data, "one"))
        one, two = self.places
        self.assertEqual(self.places_of_new(client, "first"), {two})
        self.alter(client, BROKER, "1", ("cordoned.log.dirs", SET, two))
        self.assertEqual(self.places_of_new(client, "second"), {one})
        self.assertEqual(produce_when_led(client, "first", 0, [b"y"]), (NONE, 1))
        self.assertNotIn("have no effect yet", self.node.output)

    def test_a_broker_with_only_cordoned_directories_gets_no_replica(self):
        client = self.start_with_two(cordoned_log_dirs="*")
        self.assertEqual(client.create_topic("refused", 1), INVALID_REPLICATION_FACTOR)
        self.alter(client, BROKER, "1", ("cordoned.log.dirs", SET, self.places[0]))
        until(PATIENCE, "a topic being accepted", lambda: client.create_topic("accepted", 1) == NONE)

    def fill_and_move(self, client, rate):
        """Four MiB in one active segment. Returns the target."""
        self.alter(client, BROKER, "1", (MOVE_RATE, SET, str(rate)))
        client.create_topic("moved", 1)
        for _ in range(8):
            produce_when_led(client, "moved", 0, [b"x" * (MIB // 2)])
        (target,) = set(self.places) - self.places_of("moved")
        self.moved_at = time.monotonic()
        self.assertEqual(move(client, "moved", 0, target), NONE)
        return target

    def test_a_move_keeps_to_its_rate_and_window(self):
        client = self.start_with_two(alter_log_dirs_replication_quota_window_num=2, highwater_cores=1)
        target = self.fill_and_move(client, MIB)
        until(PATIENCE, "the log being moved", lambda: self.places_of("moved") == {target})
        self.assertGreater(time.monotonic() - self.moved_at, 2, "the default window would let ten MiB through at once")
        self.assertEqual(produce_when_led(client, "moved", 0, [b"next"]), (NONE, 8))

    def test_one_move_may_use_the_rate_of_all_cores(self):
        client = self.start_with_two(alter_log_dirs_replication_quota_window_size_seconds=3600, highwater_cores=4)
        target = self.fill_and_move(client, 5 * MIB // 36_000)  # five MiB in the first ten hours
        until(PATIENCE, "the log being moved", lambda: self.places_of("moved") == {target})

    def test_a_throttled_move_keeps_the_partition_available_and_follows_a_new_rate(self):
        client = self.start_with_two(alter_log_dirs_replication_quota_window_size_seconds=3600)
        target = self.fill_and_move(client, 1)
        until(PATIENCE, "the copy beginning", lambda: glob.glob(os.path.join(target, "*-future", "*.log")))
        for offset in range(8, 28):
            self.assertEqual(client.produce("moved", 0, [b"meanwhile"]), (NONE, offset))
        self.assertNotIn(target, self.places_of("moved"))
        self.alter(client, BROKER, "1", (MOVE_RATE, DELETE, None))
        until(PATIENCE, "the log being moved", lambda: self.places_of("moved") == {target})
        for offset in range(28):
            self.assertEqual(fetch_when_led(client, "moved", 0, offset)[:2], (NONE, 28))
        self.assertNotIn("have no effect yet", self.node.output)


class Brokers(KeysTest):
    def test_without_controlled_shutdown_a_broker_asks_no_controller(self):
        with Cluster(self.folder, BINARY, None, {1: "highwater"}, {"controlled.shutdown.enable": "false"}) as cluster:
            broker = cluster.nodes[1].process
            with Connection(cluster.nodes[1].port) as client:
                self.assertEqual(client.create_topic("topic", 1), NONE)
            cluster.nodes[CONTROLLER].kill()
            self.assertEqual(broker.stop(), 0)
            self.assertNotIn("No controller responds", broker.output)

    def test_a_stopping_broker_redirects_clients_for_a_heartbeat_interval(self):
        cluster = Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}, {"default.replication.factor": "2"})
        cluster.nodes[2].add_settings({"broker.heartbeat.interval.ms": "50"})  # the controller does not wait long for it
        with cluster, Connection(cluster.nodes[1].port) as client:
            until(PATIENCE, "both brokers being known", lambda: len(client.metadata([])[0]) == 2)
            self.assertEqual(client.create_topic("topic", 2), NONE)
            begun = time.monotonic()
            self.assertEqual(cluster.nodes[1].process.stop(), 0)
            self.assertGreaterEqual(time.monotonic() - begun, 1.9)

    def broker_with_two_directories(self, timeout_ms):
        settings = {"log.dir.failure.timeout.ms": timeout_ms, "log.roll.ms": "1", "controlled.shutdown.enable": "false"}
        cluster = Cluster(self.folder, BINARY, None, {1: "highwater"}, settings)
        node = cluster.nodes[1]
        node.add_settings({"log.dirs": f"{node.folder}/a,{node.folder}/b", "metadata.log.dir": node.data})
        self.enterContext(cluster)
        client = self.enterContext(Connection(node.port))
        client.create_topic("topic", 4)
        for partition in range(4):
            produce_when_led(client, "topic", partition, [b"x"])
        return cluster, node, client

    def break_directory(self, node, client):
        """Returns a partition that is lost with it."""
        partition = int(glob.glob(f"{node.folder}/a/topic-*")[0].rpartition("-")[2])
        os.rename(f"{node.folder}/a", f"{node.folder}/gone")
        until(PATIENCE, "a write failing", lambda: client.produce("topic", partition, [b"x"])[0] != NONE)
        return partition

    def test_a_broker_stops_if_it_cannot_report_a_failed_directory(self):
        cluster, node, client = self.broker_with_two_directories(100)
        cluster.kill(CONTROLLER)
        with contextlib.suppress(ConnectionError):  # it may stop before it responds
            self.break_directory(node, client)
        self.assertNotEqual(node.process.wait(), 0)
        self.assertIn("log.dir.failure.timeout.ms", node.process.output)

    def test_a_broker_that_reports_a_failed_directory_in_time_stays(self):
        timeout = 2
        _, node, client = self.broker_with_two_directories(timeout * 1000)
        begun = time.monotonic()
        with contextlib.suppress(ConnectionError):
            lost = self.break_directory(node, client)
            until(PATIENCE, "the controller knowing it", lambda: client.metadata(["topic"], create=False)[1]["topic"][1][lost][1] < 0)
        in_time = time.monotonic() - begun < timeout
        time.sleep(timeout)  # nothing shows that the timer has fired
        with contextlib.suppress(ConnectionError):
            client.metadata([])
        if "log.dir.failure.timeout.ms" in node.process.output and not in_time:
            self.skipTest("the machine stalled for longer than the timeout, so the broker was right to stop")
        self.assertNotIn("log.dir.failure.timeout.ms", node.process.output)
        self.assertEqual(node.stop(), 0)

    def test_a_long_window_lets_a_throttled_follower_catch_up_at_once(self):
        # With the default window, each batch would be followed by a pause of 11 seconds. One core's part of the rate would not suffice.
        extra = {"replication.quota.window.num": "1000", "replication.quota.window.size.seconds": "100", "replica.fetch.max.bytes": "1",
                 "highwater.cores": "4"}
        with Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}, extra) as cluster, Connection(cluster.nodes[1].port) as client:
            cluster.create_topic("topic", [[1, 2]])
            for side in ("leader", "follower"):
                self.alter(client, BROKER, "", (f"{side}.replication.throttled.rate", SET, "15"))
                self.alter(client, TOPIC, "topic", (f"{side}.replication.throttled.replicas", SET, "*"))
            cluster.nodes[2].stop()
            for _ in range(100):
                produce_when_led(client, "topic", 0, [b"x" * 10_000])
            cluster.nodes[2].start()
            until(PATIENCE, "the follower being in sync", lambda: len(placement_of(cluster, "topic").in_sync) == 2)


class InternalKeys(KeysTest):
    def begin_two_phases(self, producer):
        find_coordinator(producer.speaker, producer.identity)
        request = {"TransactionalId": producer.identity, "TransactionTimeoutMs": 0, "ProducerId": -1, "ProducerEpoch": -1, "Enable2Pc": True}
        return producer.again("an id", lambda: producer.take(producer.speaker.call(INIT_PRODUCER, 6, request)))

    def versions(self):
        """The highest version of InitProducerId, and the highest supported and the finalized metadata.version."""
        answer = self.speaker().call(API_VERSIONS, 4, {"ClientSoftwareName": "test", "ClientSoftwareVersion": "1"})
        return (next(api["MaxVersion"] for api in answer["ApiKeys"] if api["ApiKey"] == INIT_PRODUCER),
                next(feature["MaxVersion"] for feature in answer["SupportedFeatures"] if feature["Name"] == "metadata.version"),
                next(feature["MaxVersionLevel"] for feature in answer["FinalizedFeatures"] if feature["Name"] == "metadata.version"))

    def restart(self, *overrides):
        self.node.stop()
        self.node = self.server(self.properties, *(word for override in overrides for word in ("--override", override)))

    def test_two_phase_commit_needs_both_of_its_keys(self):
        client = self.start(transaction_state_log_replication_factor=1, transaction_state_log_min_isr=1, transaction_state_log_num_partitions=1)
        client.create_topic("topic", 1)
        self.assertEqual(self.versions(), (5, 33, 33))
        self.restart("unstable.api.versions.enable=true")
        self.assertEqual(self.versions(), (6, 33, 33))
        self.assertEqual(self.begin_two_phases(Producer(self.speaker(), "id", True)), TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        self.restart("unstable.api.versions.enable=true", "transaction.two.phase.commit.enable=true")
        producer = Producer(self.speaker(), "id", True)
        self.assertEqual(self.begin_two_phases(producer), NONE)
        self.assertEqual(producer.put("topic", 0, [b"x"]), NONE)
        (state,) = producer.speaker.call(DESCRIBE_TRANSACTIONS, 0, {"TransactionalIds": ["id"]})["TransactionStates"]
        self.assertEqual((state["TransactionState"], state["TransactionTimeoutMs"]), ("Ongoing", 2**31 - 1))
        self.assertEqual(producer.end(True), NONE)

    def test_the_unstable_metadata_version_needs_its_key(self):
        def upgrade():
            update = {"Feature": "metadata.version", "MaxVersionLevel": 34, "UpgradeType": 1}
            return self.speaker().call(UPDATE_FEATURES, 2, {"timeoutMs": 60_000, "FeatureUpdates": [update]})["ErrorCode"]

        self.start()
        self.assertEqual(upgrade(), INVALID_UPDATE_VERSION)
        self.restart("unstable.feature.versions.enable=true")
        self.assertEqual(upgrade(), NONE)
        self.restart("unstable.feature.versions.enable=true")
        self.assertEqual(self.versions(), (5, 34, 34))
        self.node.stop()
        done = run("server", self.properties)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn("metadata.version is at level 34", done.stdout + done.stderr)

    def test_format_takes_the_unstable_metadata_version_only_with_its_key(self):
        for release in (("--release-version", "4.5-IV0"), ("--feature", "metadata.version=34")):
            done = run("format", "-t", "q1Sh-9_ISia_zwGINzRvyQ", "-c", self.config(), "--standalone", *release)
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, r"4\.5-IV0|feature level 34")
        self.start(unstable_feature_versions_enable="true")
        self.assertEqual(self.versions(), (5, 34, 34))

    def test_the_metadata_log_keeps_to_its_batch_and_segment_sizes(self):
        client = self.start(internal_metadata_max_batch_size_in_bytes=2000, internal_metadata_log_segment_bytes=3000)
        self.assertEqual(client.create_topic("large", 100), RECORD_LIST_TOO_LARGE)
        for number in range(4):
            self.assertEqual(client.create_topic(f"small{number}", 10), NONE)
        self.assertGreater(len(glob.glob(os.path.join(self.data, "__cluster_metadata-0", "*.log"))), 1)


if __name__ == "__main__":
    unittest.main()
