"""Flipped bits in the segments of a real cluster: found, never served, and repaired from other replicas."""

import contextlib
import itertools
import json
import random
import shutil
import struct
import tempfile
import unittest

from harness import BINARY

import damage
import group_client
import txn_client
from clusters import Cluster, placement_of
from damage import batches, flip, last_byte, log_bytes, verify, wait_in_sync
from kafka_wire import Connection, crc32c, record_batch
from monitoring import Scrape
from servers import free_port
from waiting import PATIENCE, until

CORRUPT_MESSAGE = 2
OFFSETS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"


def numbered(count):
    return [record_batch([b"%05d" % number * 20] * 2) for number in range(count)]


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
            wait_in_sync(self.cluster, topic)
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
            damage.incremental_alter(connection, [(damage.TOPIC, "table", [("cleanup.policy", damage.SET, "compact")])])
        until(PATIENCE, "the damage being given up", lambda: self.metric("log_unrepairable_segments", 1) == 1)
        self.assertEqual(log_bytes(self.nodes[1], "table-0"), damaged)
        self.nodes[1].stop()
        self.nodes[1].start()  # empties its memory
        with Connection(self.nodes[1].port) as connection:
            until(PATIENCE, "an error", lambda: connection.fetch("table", 0, bad.offset)[0] == CORRUPT_MESSAGE)
            self.assertEqual(connection.fetch("table", 0, 0)[2], damaged[: bad.position])
            self.assertTrue(connection.fetch("table", 0, bad.offset + 2)[2].startswith(damaged[bad.position + bad.size :][: bad.size]))
        self.assertEqual(log_bytes(self.nodes[1], "table-0"), damaged)

        self.nodes[2].start()
        until(PATIENCE, "broker 1 compacting again", lambda: len(log_bytes(self.nodes[1], "table-0") or damaged) < len(damaged))
        self.assert_equal_replicas("table")

        with self.subTest("a compacted replica is repaired from one that is not"):
            self.nodes[1].stop()
            flip([last_byte(batches(self.nodes[1], "table-0")[1])])
            self.nodes[1].start()
            until(PATIENCE, "the repair", lambda: self.metric("log_repairs_total", 1) == 1)
            self.assert_equal_replicas("table")


if __name__ == "__main__":
    unittest.main()
