"""Damage in the segments of a real cluster: found, never served, and repaired from other replicas."""

import contextlib
import itertools
import json
import os
import random
import shutil
import struct
import tempfile
import time
import unittest

from tests.harness.cases.node_case import run
from tests.harness.clusters import Cluster, placement_of
from tests.harness.faults import damage
from tests.harness.faults.damage import batches, flip, last_byte, log_bytes, verify, wait_in_sync
from tests.harness.faults.faulty_disk import FaultyDisk
from tests.harness.monitoring import Scrape
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client, txn_client
from tests.harness.wire.config_requests import SET, TOPIC, incremental_alter
from tests.harness.wire.kafka_wire import Connection, crc32c, record_batch

CORRUPT_MESSAGE = 2
ELECT_LEADERS = 43
OFFSETS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"


def numbered(count):
    return [record_batch([b"%05d" % number * 20] * 2) for number in range(count)]


def keyed(count):
    return [damage.keyed_batch([(b"%d" % number, b"%05d" % number * 40)]) for number in range(count)]


def values(count):
    return [b"%05d" % number * 40 for number in range(count)]


def crash(node):
    """Journal entries outlive the checkpoint for a moment. Replayed later, they would undo the damage before any repair."""
    node.kill()
    node.replay_journal()


class RepairTest(unittest.TestCase):
    def start(self, scrub, brokers=3, **more):
        folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, folder)
        settings = {"offsets.topic.num.partitions": "1", "transaction.state.log.num.partitions": "1", "highwater.cores": "1",
                    "highwater.scrub.interval.ms": "500", "highwater.scrub.bytes.per.second": "8000000" if scrub else "0",
                    **damage.QUICK_CHECKPOINTS, **{key.replace("_", "."): value for key, value in more.items()}}
        self.cluster = Cluster(folder, BINARY, None, dict.fromkeys(range(1, brokers + 1), "highwater"), settings)
        self.nodes = self.cluster.nodes
        self.metrics = {node.number: free_port() for node in self.cluster.brokers()}
        for number, port in self.metrics.items():
            self.configure(number, f"highwater.http.listeners=http://127.0.0.1:{port}")
        self.enterContext(self.cluster)

    def configure(self, number, line):
        with open(self.nodes[number].config, "a", encoding="utf-8") as file:
            file.write(line + "\n")

    def metric(self, name, *numbers):
        return Scrape(*(self.metrics[number] for number in numbers or self.metrics)).sum("highwater_" + name)

    def coordinator(self, topic, key_type):
        with contextlib.closing(group_client.Speaker(self.nodes[1].port)) as first:
            until(PATIENCE, f"the topic {topic}", lambda: first.call(group_client.FIND_COORDINATOR, 4, {
                "KeyType": key_type, "CoordinatorKeys": ["key"]})["Coordinators"][0]["ErrorCode"] == 0)
        return self.enterContext(contextlib.closing(group_client.Speaker(self.nodes[wait_in_sync(self.cluster, topic)[0].leader].port)))

    def committed(self, group):
        def attempt():
            leader = placement_of(self.cluster, OFFSETS).leader
            if leader < 0:
                return None
            with contextlib.closing(group_client.Speaker(self.nodes[leader].port)) as speaker:
                response = speaker.call(9, 5, {"GroupId": group, "Topics": None})
            return response["Topics"][0]["Partitions"][0]["CommittedOffset"] if response["ErrorCode"] == 0 else None

        return until(PATIENCE, f"the offset of {group}", attempt)

    def wait_restored(self, originals, numbers=(1, 2, 3)):
        for (partition, original), number in itertools.product(originals.items(), numbers):
            node = self.nodes[number]
            until(PATIENCE, f"{partition} restored on broker {number}",
                  lambda node=node, partition=partition, original=original: log_bytes(node, partition) == original)

    def originals(self, *partitions):
        """What every replica holds, once it is checkpointed."""
        logs = {}
        for partition in partitions:
            until(PATIENCE, f"equal replicas of {partition}",
                  lambda partition=partition: len({log_bytes(node, partition) for node in self.cluster.brokers()}) == 1)
            logs[partition] = log_bytes(self.nodes[1], partition)
            for node in self.cluster.brokers():
                damage.wait_checkpointed(node, partition)
        return logs

    def assert_equal_replicas(self, topic):
        wait_in_sync(self.cluster, topic)
        done = verify(self.cluster, topic, "-o", "json")
        self.assertEqual((done.returncode, {row["result"] for row in json.loads(done.stdout)}), (0, {"equal"}), done)

    def test_fifty_flipped_bits_in_data_and_internal_topics_are_all_repaired(self):
        self.start(scrub=True)
        damage.create(self.cluster, "events", [[1, 2, 3], [2, 3, 1], [3, 1, 2]])
        for index in range(3):
            damage.write(self.cluster, "events", index, numbered(35))
        groups, transactions = self.coordinator(OFFSETS, 0), self.coordinator(TRANSACTIONS, 1)
        for number in range(30):
            group_client.commit(groups, f"group-{number % 3}", {"events": {0: 971 + number}})
            self.assertEqual(txn_client.Producer(transactions, f"producer-{number}", False).begin(), 0)
        originals = self.originals("events-0", "events-1", "events-2", f"{OFFSETS}-0", f"{TRANSACTIONS}-0")

        # Broker 1 keeps running, 2 stops cleanly and 3 is killed. No batch is damaged twice.
        self.nodes[2].stop()
        self.nodes[3].kill()
        draws, fields, bits = random.Random(31), itertools.cycle(damage.FIELDS.values()), []
        for partition in originals:
            for number in draws.sample(range(30), 10):
                batch = batches(self.nodes[draws.randint(1, 3)], partition)[-1 - number]
                first, end = next(fields)
                bits.append((batch.path, batch.position + draws.randrange(first, end or batch.size), draws.randrange(8)))
        self.assertEqual(len(set(bits)), 50)
        flip(bits)
        self.nodes[2].start()
        self.nodes[3].start()

        self.wait_restored(originals)
        until(PATIENCE, "no damage left", lambda: self.metric("log_damaged_segments") == 0)
        for topic in ("events", OFFSETS, TRANSACTIONS):
            self.assert_equal_replicas(topic)
        self.assertEqual([self.committed(f"group-{number}") for number in range(3)], [998, 999, 1000])
        for name in ("log_damage_found_total", "log_repairs_total", "log_repair_bytes_total", "scrub_bytes_total", "scrub_passes_total"):
            self.assertGreater(self.metric(name), 0, name)

    def test_readers_find_damage_without_the_scrubber(self):
        self.start(scrub=False, highwater_tail_bytes="4096")
        damage.create(self.cluster, "events", [[1, 2, 3]], {"internal.segment.bytes": "1000000"})
        damage.write(self.cluster, "events", 0, [record_batch([b"x" * 2000])] * 60)
        groups = self.coordinator(OFFSETS, 0)
        group_client.commit(groups, "first", {"events": {0: 1000}})
        for _ in range(5):
            group_client.commit(groups, "second", {"events": {0: 1}}, metadata="m" * 4000)
        originals = self.originals("events-0", f"{OFFSETS}-0")

        with self.subTest("a follower with a new disk makes its leader check"):
            bad = batches(self.nodes[1], "events-0")[3]
            flip([last_byte(bad)])
            self.nodes[3].stop()
            shutil.rmtree(f"{self.nodes[3].data}/events-0")
            self.nodes[3].start()
            self.wait_restored(originals)
            self.assertIn(f"{bad.path} is damaged at byte {bad.position} (wrong checksum)", self.nodes[1].process.output)
            self.assertNotEqual(wait_in_sync(self.cluster, "events")[0].leader, 1)

        with self.subTest("coordinators do not load a wrong offset"):
            leader = self.nodes[wait_in_sync(self.cluster, OFFSETS)[0].leader]
            followers = [node for node in self.cluster.brokers() if node is not leader]
            for node in followers:
                node.stop()
                path = batches(node, f"{OFFSETS}-0")[0].path
                flip([(path, damage.content(path).index(struct.pack(">q", 1000)) + 6, 0)])  # 744
                node.start()
                wait_in_sync(self.cluster, OFFSETS)
            leader.stop()
            leader.start()
            self.assertEqual(self.committed("first"), 1000)
            self.assert_equal_replicas(OFFSETS)
            self.wait_restored(originals)

    def test_without_a_good_copy_nothing_changes_until_one_returns(self):
        self.start(scrub=True, brokers=2, log_cleaner_backoff_ms="100")
        damage.create(self.cluster, "table", [[1, 2]])
        damage.write(self.cluster, "table", 0, [damage.keyed_batch([(b"same", b"%03d" % n * 60), (b"%d" % n, b"v")]) for n in range(30)])
        self.originals("table-0")

        with self.subTest("verify finds a difference that has a valid checksum"):
            self.nodes[2].stop()
            batch = batches(self.nodes[2], "table-0")[4]
            whole = damage.content(batch.path)
            changed = bytearray(whole)
            changed[batch.position + batch.size - 2] ^= 1
            struct.pack_into(">I", changed, batch.position + 17, crc32c(changed[batch.position + 21 : batch.position + batch.size]))
            with open(batch.path, "wb") as file:
                file.write(changed)
            self.nodes[2].start()
            wait_in_sync(self.cluster, "table")  # as broker 1 sees it, which the tool asks for the addresses
            done = verify(self.cluster, "table")
            self.assertEqual(done.returncode, 1)
            self.assertIn("brokers 1 and 2 differ at offset 9", done.stdout)
            self.assertIn("Did you mean 'table'", verify(self.cluster, "tabel").stderr)
            self.nodes[2].stop()
            with open(batch.path, "wb") as file:
                file.write(whole)

        bad = batches(self.nodes[1], "table-0")[2]
        flip([last_byte(bad)])
        damaged = log_bytes(self.nodes[1], "table-0")
        self.configure(2, "log.cleaner.enable=false")
        with Connection(self.nodes[1].port) as connection:
            incremental_alter(connection, [(TOPIC, "table", [("cleanup.policy", SET, "compact")])])
        until(PATIENCE, "the damage being given up", lambda: self.metric("log_unrepairable_segments", 1) == 1)
        self.assertEqual(log_bytes(self.nodes[1], "table-0"), damaged)
        self.nodes[1].stop()
        self.nodes[1].start()  # empties its memory
        with Connection(self.nodes[1].port) as connection:
            until(PATIENCE, "an error", lambda: connection.fetch("table", 0, bad.offset)[0] == CORRUPT_MESSAGE)
            self.assertEqual(connection.fetch("table", 0, 0)[2], damaged[: bad.position])
            self.assertTrue(connection.fetch("table", 0, bad.offset + 2)[2].startswith(damaged[bad.position + bad.size :][: bad.size]))
        self.assertEqual(log_bytes(self.nodes[1], "table-0"), damaged)
        self.assertIn(f"broker 2 cannot be reached; the replica on broker 1 is damaged at offset {bad.offset}", verify(self.cluster, "table").stdout)

        self.nodes[2].start()
        until(PATIENCE, "broker 1 compacting again", lambda: len(log_bytes(self.nodes[1], "table-0") or damaged) < len(damaged))
        self.assert_equal_replicas("table")

        with self.subTest("a compacted replica is repaired from one that is not"):
            self.nodes[1].stop()
            flip([last_byte(batches(self.nodes[1], "table-0")[1])])
            self.nodes[1].start()
            until(PATIENCE, "the repair", lambda: self.metric("log_repairs_total", 1) == 1)
            self.assert_equal_replicas("table")

    def test_lost_batches_and_transaction_indexes_are_never_served_as_a_gap_or_as_committed(self):
        self.start(scrub=False, brokers=2, log_cleaner_enable="false", offsets_topic_replication_factor="2",
                   transaction_state_log_replication_factor="2")
        harms = {"empty": lambda second: os.truncate(second[0].path, 0),
                 "cut": lambda second: os.truncate(second[3].path, second[3].position),
                 "torn": lambda second: os.truncate(second[3].path, second[3].position + 70),
                 "gone": lambda second: [os.remove(second[0].path[:-3] + kind) for kind in ("log", "index", "timeindex", "snapshot")]}
        topics = {f"{policy}-{name}": harm for policy in ("delete", "compact") for name, harm in harms.items()}
        for topic in [*topics, "aborts"]:
            damage.create(self.cluster, topic, [[1, 2]], {"cleanup.policy": "compact" if topic.startswith("compact") else "delete"})
        producer = txn_client.Producer(self.coordinator(TRANSACTIONS, 1), "producer", False)
        damage.write_transaction(self.cluster, producer, "aborts", [[(b"key", b"aborted")]], commits=False)
        for topic in [*topics, "aborts"]:
            damage.write(self.cluster, topic, 0, keyed(40))
        originals = self.originals(*(f"{topic}-0" for topic in [*topics, "aborts"]))

        self.nodes[1].stop()
        for topic, harm in topics.items():
            second = damage.segments(self.nodes[1], f"{topic}-0")[1]
            harm([batch for batch in batches(self.nodes[1], f"{topic}-0") if batch.path == second])
        os.truncate(batches(self.nodes[1], "aborts-0")[1].path[:-3] + "txnindex", 0)
        self.nodes[1].start()
        for topic, end in {**dict.fromkeys(topics, 40), "aborts": 42}.items():
            self.assertEqual(damage.read_committed(self.nodes[1], topic, end), values(40), topic)
        self.wait_restored(originals, (1, 2))
        self.assertEqual(*([os.path.basename(path) for path in damage.segments(node, "delete-gone-0")] for node in self.cluster.brokers()))
        self.assert_equal_replicas("aborts")

    def test_a_segment_of_another_partition_is_never_served_and_is_repaired(self):
        self.start(scrub=False, brokers=2)
        now = int(time.time()) * 1000
        for number, topic in enumerate(("own", "other")):
            damage.create(self.cluster, topic, [[1, 2]], {"index.interval.bytes": "500"})
            stamped = [record_batch([value if topic == "own" else value[::-1]], timestamp_ms=now + 2 * offset + number)
                       for offset, value in enumerate(values(40))]
            damage.write(self.cluster, topic, 0, stamped)
        originals = self.originals("own-0")
        self.originals("other-0")
        self.nodes[1].stop()
        shutil.copy(*(damage.segments(self.nodes[1], partition)[1] for partition in ("other-0", "own-0")))
        self.nodes[1].start()
        self.assertEqual(damage.read_committed(self.nodes[1], "own", 40), values(40))
        self.wait_restored(originals, (1, 2))

    def test_a_marker_or_tombstone_that_the_peers_have_compacted_away_takes_its_records_along(self):
        self.start(scrub=True, log_cleaner_backoff_ms="50")
        self.nodes[1].stop()
        self.configure(1, "log.cleaner.enable=false")
        self.nodes[1].start()
        settings = {"cleanup.policy": "compact", "delete.retention.ms": "1", "min.cleanable.dirty.ratio": "0.01"}
        producer = txn_client.Producer(self.coordinator(TRANSACTIONS, 1), "producer", False)
        pairs = [[(b"%d" % number, value)] for number, value in enumerate(values(15))]
        # The damage is in a closed segment of the first two. In the third it keeps the log from opening.
        for topic in ("marker", "tombstone", "refused"):
            damage.create(self.cluster, topic, [[2, 3, 1]], settings)
        damage.write_transaction(self.cluster, producer, "marker", [[(b"key", b"aborted")]], commits=False)
        damage.write_transaction(self.cluster, producer, "marker", pairs, commits=True)
        deleted = [damage.keyed_batch([(b"key", b"deleted")]), damage.keyed_batch([(b"key", None)])]
        damage.write(self.cluster, "tombstone", 0, deleted + keyed(15))
        damage.write(self.cluster, "refused", 0, deleted + keyed(2))
        for topic, count in {"marker": 18, "tombstone": 17, "refused": 4}.items():
            until(PATIENCE, f"{topic} on broker 1", lambda topic=topic, count=count: len(batches(self.nodes[1], f"{topic}-0")) == count)
            damage.wait_checkpointed(self.nodes[1], f"{topic}-0")
        crash(self.nodes[1])
        flip([last_byte(batches(self.nodes[1], f"{topic}-0")[1]) for topic in ("marker", "tombstone", "refused")])

        fillers = itertools.count()  # with equal keys, broker 1 would meet a gap and copy the log instead of repairing it

        def has_compacted(topic):
            with Connection(self.nodes[2].port) as connection:
                connection.produce_batch(topic, 0, damage.keyed_batch([(b"filler-%d" % next(fillers), b"f" * 2000)]))
            logs = [log_bytes(self.nodes[number], f"{topic}-0") for number in (2, 3)]
            return all(log and struct.unpack_from(">q", log)[0] >= 2 for log in logs)

        for topic in ("marker", "tombstone", "refused"):
            until(PATIENCE, f"the compaction of {topic}", lambda topic=topic: has_compacted(topic))
        self.configure(1, "log.cleaner.enable=true")
        self.nodes[1].start()
        for topic, (count, end) in {"marker": (15, 18), "tombstone": (15, 17), "refused": (2, 4)}.items():
            until(PATIENCE, f"the repair of {topic}", lambda topic=topic: f"Repaired {self.nodes[1].data}/{topic}-0/" in self.nodes[1].process.output)
            read = damage.read_committed(self.nodes[1], topic, end)
            self.assertEqual([value for value in read if not value.startswith(b"f")], values(count), topic)
            self.assert_equal_replicas(topic)

    def test_a_replica_that_was_away_while_a_tombstone_was_removed_does_not_keep_the_key(self):
        self.start(scrub=False, brokers=2, log_cleaner_backoff_ms="50")
        away, leader = self.nodes[1], self.nodes[2]
        damage.create(self.cluster, "table", [[2, 1]], {"cleanup.policy": "compact", "delete.retention.ms": "1", "min.cleanable.dirty.ratio": "0.01"})
        damage.write(self.cluster, "table", 0, [damage.keyed_batch([(b"key", b"deleted")]), *keyed(15)])
        damage.wait_checkpointed(away, "table-0")
        away.stop()
        with Connection(leader.port) as connection:
            self.assertEqual(connection.produce_batch("table", 0, damage.keyed_batch([(b"key", None)]))[0], 0)

            def has_compacted():
                connection.produce_batch("table", 0, damage.keyed_batch([(b"filler", b"f" * 2000)]))
                return (log := log_bytes(leader, "table-0")) and b"\x06key" not in log

            until(PATIENCE, "the removal of the tombstone", has_compacted)
        # A further compaction during the copy would rightly start it again.
        leader.stop()
        self.configure(2, "log.cleaner.enable=false")
        leader.start()
        until(PATIENCE, "the leader's return", lambda: placement_of(self.cluster, "table").leader == 2)
        away.start()
        wait_in_sync(self.cluster, "table")
        self.assertEqual([value for value in damage.read_committed(away, "table", 16) if not value.startswith(b"f")], values(15))
        self.assertEqual(away.process.output.count("table-0 is copied again"), 1)
        self.assert_equal_replicas("table")

    def test_a_sole_replica_reports_lost_batches_until_the_loss_is_accepted(self):
        self.start(scrub=False, brokers=1, transaction_state_log_replication_factor="1", transaction_state_log_min_isr="1")
        node = self.nodes[1]
        damage.create(self.cluster, "events", [[1]])
        producer = txn_client.Producer(self.coordinator(TRANSACTIONS, 1), "producer", False)
        damage.write_transaction(self.cluster, producer, "events", [[(b"key", b"aborted")]], commits=False)
        damage.write_transaction(self.cluster, producer, "events", [[(b"key", value)] for value in values(40)], commits=True)
        node.stop()
        stored = batches(node, "events-0")
        flip([last_byte(stored[1])])
        os.truncate(stored[15].path, 0)
        lost = [batch.offset for batch in stored if batch.path == stored[15].path]
        node.start()
        with contextlib.closing(group_client.Speaker(node.port)) as speaker:
            for offset in (0, lost[0]):
                until(PATIENCE, "an error", lambda offset=offset: damage.fetch_committed(speaker, "events", offset)["ErrorCode"] == CORRUPT_MESSAGE)
        self.assertIn(f"{stored[15].path} is damaged at byte 0 (batches are missing): 0 bytes, offsets {lost[0]} to {lost[-1]}", node.process.output)
        node.stop()
        accepted = run("accept-loss", "-c", node.config, "events-0")
        self.assertEqual(accepted.returncode, 0, accepted)
        node.start()
        self.assertEqual(damage.read_committed(node, "events", 43), [value for offset, value in enumerate(values(40), 2) if offset not in lost])

    def test_a_loss_that_is_accepted_on_one_replica_reaches_the_other(self):
        self.start(scrub=True, brokers=2)
        damage.create(self.cluster, "events", [[1, 2]])
        damage.write(self.cluster, "events", 0, keyed(30))
        for node in self.cluster.brokers():
            damage.wait_checkpointed(node, "events-0")
        for node in self.cluster.brokers():
            node.stop()
            flip([last_byte(batches(node, "events-0")[2])])
        self.assertIn("offsets 2 to 2 are lost", run("accept-loss", "-c", self.nodes[1].config, "events-0").stdout)
        self.cluster.start([1, 2])
        self.nodes[2].process.wait_for(f"Repaired {self.nodes[2].data}/events-0/")
        self.assertEqual(log_bytes(self.nodes[2], "events-0"), log_bytes(self.nodes[1], "events-0"))

    def test_logs_that_are_all_refused_repair_one_another(self):
        self.start(scrub=False)
        damage.create(self.cluster, "events", [[1, 2, 3]], {"internal.segment.bytes": "1000000"})
        damage.write(self.cluster, "events", 0, keyed(12))
        originals = self.originals("events-0")
        for node in self.cluster.brokers():
            crash(node)
        flip([last_byte(batches(node, "events-0")[3 * node.number]) for node in self.cluster.brokers()])
        for node in self.cluster.brokers():
            node.start()
        self.wait_restored(originals)
        leader = self.nodes[wait_in_sync(self.cluster, "events")[0].leader]
        self.assertEqual(damage.read_committed(leader, "events", 12), values(12))

    def test_a_read_error_is_repaired_and_without_space_the_leader_gives_way_each_time(self):
        self.start(scrub=False, brokers=2, auto_leader_rebalance_enable="false")
        damage.create(self.cluster, "events", [[1, 2]], {"internal.segment.bytes": "14000"})
        damage.write(self.cluster, "events", 0, keyed(60))
        originals = self.originals("events-0")
        node = self.nodes[1]
        disk = FaultyDisk(node.folder)
        node.stop()
        node.environment = disk.environment
        node.start()
        path = damage.segments(node, "events-0")[0]
        disk.fail_reads(path, 5000)
        disk.fill(os.path.dirname(path))
        speaker = self.enterContext(contextlib.closing(group_client.Speaker(node.port)))

        def has_given_way(times):
            if node.process.output.count("Giving up the leadership of events-0") >= times:
                return True
            speaker.call(ELECT_LEADERS, 2, {"ElectionType": 0, "TopicPartitions": [{"Topic": "events", "Partitions": [0]}], "TimeoutMs": 60_000})
            self.assertFalse(damage.fetch_committed(speaker, "events", 20)["Records"])
            return False

        until(PATIENCE, "two handovers", lambda: has_given_way(2))
        self.assertIn("(read error)", node.process.output)
        self.assertEqual([name for name in os.listdir(os.path.dirname(path)) if ".log." in name], [])
        os.remove(os.path.join(disk.folder, "full"))
        self.assertEqual(damage.read_committed(node, "events", 60), values(60))
        self.wait_restored(originals, (1, 2))


if __name__ == "__main__":
    unittest.main()
