"""The consuming tools and the library's consumer against real nodes: open transactions, assignors, fencing, patterns, damaged
batches, missing leaders and unclean elections."""

import contextlib
import os
import subprocess
import time
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster, placement_of, placements_of
from tests.harness.paths import BINARY, built_program
from tests.harness.servers import Process
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import DESCRIBE, FETCH, Speaker, commit
from tests.harness.wire.kafka_wire import Connection, record_batch
from tests.harness.wire.txn_client import Producer

PROGRAMS = os.path.dirname(BINARY)
CONSUMER_GROUP_DESCRIBE = 69


def numbers(*bounds):
    return [str(number) for number in range(*bounds)]


class ConsumingTest(NodeTest):
    port = 0

    def write(self, topic, values, port=None):
        with Connection(port or self.port) as connection:
            until(PATIENCE, f"a write to {topic}", lambda: connection.produce(topic, 0, [value.encode() for value in values])[0] == 0)

    def console(self, words, **settings):
        self.begun += 1
        command = [os.path.join(PROGRAMS, "kafka-console-consumer"), "--bootstrap-server", f"127.0.0.1:{self.port}", *words.split()]
        for key, value in settings.items():
            command += ["--command-property", f"{key.replace('_', '.')}={value}"]
        consumer = Process(command, os.path.join(self.folder, f"consumer{self.begun}.log"))
        self.addCleanup(consumer.kill)
        return consumer

    def values(self, consumer, status=0):
        self.assertEqual(consumer.wait(), status, consumer.output)
        return [line for line in consumer.lines if line.isdigit()]

    def consume(self, *words):
        return run("consume", *words, "-b", f"127.0.0.1:{self.port}")


class OneNode(ConsumingTest):
    def setUp(self):
        super().setUp()
        self.settings = self.config(offsets_topic_num_partitions=1, transaction_state_log_num_partitions=1,
                                    offsets_topic_replication_factor=1, transaction_state_log_replication_factor=1,
                                    transaction_state_log_min_isr=1, group_initial_rebalance_delay_ms=0,
                                    group_consumer_min_heartbeat_interval_ms=100, group_consumer_heartbeat_interval_ms=100)
        self.format(self.settings)
        self.node = self.server(self.settings)
        self.port = self.node.port
        self.speaker = self.enterContext(contextlib.closing(Speaker(self.port)))
        self.create("orders", numbers(10))

    def create(self, topic, values):
        with self.node.connect() as connection:
            connection.create_topic(topic, 1)
        self.write(topic, values)

    def test_the_library(self):
        done = subprocess.run([built_program("consumer_api")], env={**os.environ, "SERVERS": f"127.0.0.1:{self.port}"},
                              capture_output=True, text=True, timeout=3 * PATIENCE)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_a_consumer_waits_for_offsets_in_an_open_transaction(self):
        cases = []
        for group, protocol, commits, expected in (("earliest", "classic", False, numbers(5, 10)), ("latest", "consumer", True, numbers(7, 10))):
            commit(self.speaker, group, {"orders": {0: 5}})
            producer = Producer(self.speaker, group, joins=True)
            self.assertEqual((producer.begin(600_000), producer.put_offset(group, "orders", 0, 7)), (0, 0))
            consumer = self.console(f"--topic orders --group {group} --max-messages {len(expected)}", auto_offset_reset=group,
                                    group_protocol=protocol)
            cases.append((producer, commits, consumer, expected))
        for producer, commits, consumer, expected in cases:
            self.assertIn("offsets pending", until(PATIENCE, "the reason for waiting", lambda consumer=consumer: consumer.output))
            self.assertEqual(producer.end(commits), 0)
            self.assertEqual(self.values(consumer), expected)

    def test_members_agree_on_an_assignor_or_say_why_not(self):
        package = "org.apache.kafka.clients.consumer."
        for group, first, second in (("roundrobin", "RoundRobinAssignor", {"partition_assignment_strategy": "sticky,roundrobin"}),
                                     ("cooperative-sticky", "CooperativeStickyAssignor", {})):
            for settings in ({"partition_assignment_strategy": package + first}, second):
                self.console(f"--topic orders --group {group}", heartbeat_interval_ms=100, **settings)

            def protocol(group=group):
                described = self.speaker.call(DESCRIBE, 5, {"Groups": [group]})["Groups"][0]
                return described["GroupState"] == "Stable" and len(described["Members"]) == 2 and described["ProtocolData"]

            self.assertEqual(until(PATIENCE, "two members", protocol), group)
        refused = self.console("--topic orders --group roundrobin")
        self.assertEqual(refused.wait(), 1)
        self.assertIn("InconsistentGroupProtocolException: Joining group 'roundrobin' with protocol range or cooperative-sticky",
                      refused.output)

    def test_the_older_of_two_static_members_ends(self):
        words, settings = "--topic orders --group g --from-beginning", {"group_instance_id": "one", "heartbeat_interval_ms": 100}
        older = self.console(words, **settings)
        until(PATIENCE, "records", lambda: "9" in older.lines)
        newer = self.console(words, **settings)
        self.assertEqual(older.wait(), 1)
        self.assertIn("FencedInstanceIdException", older.output)
        self.write("orders", ["10"])
        until(PATIENCE, "the next record", lambda: "10" in newer.lines)

    def test_the_remote_assignor_reaches_the_broker(self):
        consumer = self.console("--topic orders --group g --from-beginning", group_protocol="consumer", group_remote_assignor="range")
        until(PATIENCE, "records", lambda: "9" in consumer.lines)
        self.assertEqual(self.speaker.call(CONSUMER_GROUP_DESCRIBE, 0, {"GroupIds": ["g"]})["Groups"][0]["AssignorName"], "range")
        refused = self.console("--topic orders --group g", group_protocol="consumer", group_remote_assignor="nobody")
        self.assertEqual(refused.wait(), 1)
        self.assertIn("nobody", refused.output)

    def test_a_pattern_with_look_ahead_finds_new_topics(self):
        self.create("bills", ["100"])
        consumers = [self.console(f"--include ^(?!ord).* --from-beginning --max-messages 2 {group}", metadata_max_age_ms=200, **settings)
                     for group, settings in (("", {}), ("--group a", {}), ("--group b", {"group_protocol": "consumer"}))]
        until(PATIENCE, "the first topic", lambda: all(consumer.lines for consumer in consumers))
        self.create("refunds", ["200"])
        self.assertEqual([self.values(consumer) for consumer in consumers], [["100", "200"]] * 3)

    def test_reset_by_duration(self):
        with self.node.connect() as connection:
            connection.create_topic("aged", 1)
            for hours in (72, 36, 1):
                batch = record_batch([str(hours).encode()], int((time.time() - hours * 3600) * 1000))
                until(PATIENCE, "a leader", lambda batch=batch: connection.produce_batch("aged", 0, batch)[0] == 0)
        for duration, first in (("P900D", "72"), ("P2D", "36"), ("PT1H30M", "1")):
            self.assertEqual(self.values(self.console("--topic aged --max-messages 1", auto_offset_reset=f"by_duration:{duration}")), [first])

    def test_consume_reads_to_the_end_in_full_polls_and_names_an_overridden_setting(self):
        path = os.path.join(self.folder, "client.properties")
        with open(path, "w", encoding="utf-8") as file:
            file.write("max.poll.records=5\nauto.offset.reset=latest\n")
        done = self.consume("orders", "-e", "--command-config", path)
        self.refused(done, 0, "auto.offset.reset=latest has no effect")
        self.assertEqual(done.stdout.split(), numbers(10))

    def test_without_a_reset_policy_a_missing_offset_is_an_error(self):
        consumer = self.console("--topic orders --group g", auto_offset_reset="none")
        self.assertEqual(self.values(consumer, 1), [])
        self.assertIn("NoOffsetForPartitionException: orders-0", consumer.output)

    def test_a_damaged_batch_ends_the_tools(self):
        self.write("orders", ["7777777"])
        # Enough behind it that a start after a clean shutdown does not check this batch.
        for _ in range(4):
            self.write("orders", ["8" * 10_000])
        self.assertEqual(self.node.stop(), 0)
        with open(os.path.join(self.data, "orders-0", f"{0:020}.log"), "r+b") as segment:
            segment.seek(segment.read(4096).index(b"7777777"))
            segment.write(b"6")
        self.port = self.server(self.settings).port
        sentence = "orders-0 at offset 10 is corrupt"
        consumer = self.console("--topic orders --from-beginning")
        self.assertEqual(self.values(consumer, 1), numbers(10))
        self.assertIn(sentence, consumer.output)
        done = self.consume("orders", "-e")
        self.refused(done, 1, sentence)
        self.assertEqual(done.stdout.split(), numbers(10))


class ThreeBrokers(ConsumingTest):
    def setUp(self):
        super().setUp()
        settings = {"unclean.leader.election.enable": "true", "offsets.topic.num.partitions": "1", "group.initial.rebalance.delay.ms": "0"}
        self.cluster = self.enterContext(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), settings))
        self.nodes, self.port = self.cluster.nodes, self.cluster.nodes[1].port

    def wait_for_leaders(self, *leaders):
        until(PATIENCE, f"leaders {leaders}", lambda: tuple(one.leader for one in placements_of(self.cluster, "orders")) == leaders)

    def test_reading_to_the_end_names_a_partition_without_a_leader(self):
        self.cluster.create_topic("orders", [[1], [3]])
        self.write("orders", numbers(10))
        self.nodes[3].kill()
        self.wait_for_leaders(1, -1)
        done = self.consume("orders", "-e")
        self.refused(done, 1, "no leader for orders-1")
        self.assertEqual(done.stdout.split(), numbers(10))

    def test_a_group_skips_nothing_after_an_unclean_election(self):
        self.cluster.create_topic("__consumer_offsets", [[1]])
        self.cluster.create_topic("orders", [[2, 3]])
        until(PATIENCE, "two replicas in sync", lambda: len(placement_of(self.cluster, "orders").in_sync) == 2)
        self.write("orders", numbers(5), port=self.nodes[placement_of(self.cluster, "orders").leader].port)
        self.nodes[3].stop()
        self.write("orders", numbers(5, 10), port=self.nodes[2].port)
        self.assertEqual(self.consume("orders", "-g", "g", "-c", "10").stdout.split(), numbers(10))
        with contextlib.closing(Speaker(self.port)) as speaker:
            committed = speaker.call(FETCH, 7, {"GroupId": "g", "Topics": None})["Topics"][0]["Partitions"][0]
        self.assertGreaterEqual(committed["CommittedLeaderEpoch"], 0)
        self.nodes[2].stop()
        self.nodes[3].start()
        self.wait_for_leaders(3)
        self.write("orders", numbers(100, 120), port=self.nodes[3].port)
        self.assertEqual(self.consume("orders", "-g", "g", "-c", "10").stdout.split(), numbers(100, 110))


if __name__ == "__main__":
    unittest.main(verbosity=2)
