"""examples/transfer copies the machine's Debian package index exactly once on three brokers, while its instances die with
offsets pending in open transactions and the group's coordinator is killed. kcat writes the input and reads the output.

transfer_test.py [--whole-index]    without the flag, the first 2000 packages"""

import contextlib
import os
import signal
import subprocess
import sys
import unittest
from collections import Counter

from tests.harness import corpus
from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import Cluster
from tests.harness.paths import BINARY, built_program
from tests.harness.servers import Process
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import FETCH, FIND_COORDINATOR, Speaker

TRANSFER = built_program("transfer_example")
LIMIT = None if "--whole-index" in sys.argv else 2000
GROUP, PARTITIONS, PARTS, UNSTABLE_OFFSET_COMMIT = "copy", 6, 4, 88
SETTINGS = {"offsets.topic.num.partitions": "2", "transaction.state.log.num.partitions": "2", "min.insync.replicas": "2",
            "offsets.topic.replication.factor": "3", "transaction.state.log.replication.factor": "3",
            "group.initial.rebalance.delay.ms": "0", "auto.create.topics.enable": "false"}


class Transfer(NodeTest):
    def setUp(self):
        super().setUp()
        with open(corpus.build(self.folder, LIMIT).path, "rb") as file:
            self.input = file.read().split(corpus.RECORD_END)[:-1]
        if len(self.input) < 200:
            self.skipTest("this machine has no package index: apt-get update")
        self.cluster = self.enterContext(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), SETTINGS))
        for topic in ("packages", "copies"):
            self.cluster.create_topic(topic, [[(index + step) % 3 + 1 for step in range(3)] for index in range(PARTITIONS)])

    def running(self):
        return [node for node in self.cluster.brokers() if node.process]

    def servers(self):
        return ",".join(node.bootstrap for node in self.running())

    def kcat(self, *words, data=None):
        done = subprocess.run(["kcat", "-b", self.servers(), "-K", "\x1f", "-D", "\x1e", *words], input=data, capture_output=True,
                              timeout=PATIENCE)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def produce(self, part):
        data = b"".join(record + corpus.RECORD_END for record in self.input[part::PARTS])
        self.kcat("-P", "-t", "packages", "-X", "enable.idempotence=true", data=data)

    def start(self, name, *words):
        self.begun += 1
        instance = Process([TRANSFER, self.servers(), GROUP, "packages", "copies", "--copy", "--instance", name, *words],
                           os.path.join(self.folder, f"{name}{self.begun}.log"))
        self.addCleanup(instance.kill)
        return instance

    def wait_for_share(self, instance, count):
        def has_it():
            self.assertIsNone(instance.process.poll(), instance.output)
            return [line for line in instance.lines if line.startswith("reading")][-1:] == [f"reading {count} partitions"]

        until(PATIENCE, f"an instance with {count} partitions", has_it)

    def coordinator(self):
        def find():
            with contextlib.closing(Speaker(self.running()[0].port)) as speaker:
                found = speaker.call(FIND_COORDINATOR, 4, {"KeyType": 0, "CoordinatorKeys": [GROUP]})["Coordinators"][0]
            return next((node for node in self.running() if node.number == found["NodeId"]), None)

        return until(PATIENCE, "a coordinator", find)

    def offsets(self):
        topics = [{"Name": "packages", "PartitionIndexes": list(range(PARTITIONS))}]
        with contextlib.closing(Speaker(self.coordinator().port)) as speaker:
            response = speaker.call(FETCH, 7, {"GroupId": GROUP, "Topics": topics, "RequireStable": True})
        return [partition for topic in response["Topics"] for partition in topic["Partitions"]]

    def wait_until_copied(self, parts):
        count = sum(len(self.input[part::PARTS]) for part in range(parts))
        until(PATIENCE, f"{count} committed records", lambda: sum(one["CommittedOffset"] for one in self.offsets()) == count)

    def test_the_output_equals_the_input(self):
        survivor = self.start("a")
        self.produce(0)
        for part, name in ((1, "b"), (2, "c")):
            self.wait_until_copied(part)
            victim = self.start(name, "--crash")
            for instance in (victim, survivor):
                self.wait_for_share(instance, PARTITIONS // 2)
            self.produce(part)
            self.assertEqual(victim.wait(), -signal.SIGKILL, victim.output)
            if part == 2:
                self.coordinator().kill()
                self.produce(3)
            # The survivor inherits partitions whose offsets are pending, until the victim's successor aborts them.
            self.wait_for_share(survivor, PARTITIONS)
            until(PATIENCE, "pending offsets", lambda: any(one["ErrorCode"] == UNSTABLE_OFFSET_COMMIT for one in self.offsets()))
            successor = self.start(name)
            self.wait_for_share(successor, PARTITIONS // 2)
            self.assertEqual(survivor.stop(signal.SIGINT), 0, survivor.output)
            survivor = successor
            self.wait_for_share(survivor, PARTITIONS)
        self.wait_until_copied(PARTS)
        self.assertEqual(survivor.stop(signal.SIGINT), 0, survivor.output)

        def read(isolation):
            output = self.kcat("-C", "-t", "copies", "-e", "-X", f"isolation.level={isolation}").split(corpus.RECORD_END)[:-1]
            return len(output) >= len(self.input) and Counter(output)

        output, expected = until(PATIENCE, "all copies", lambda: read("read_committed")), Counter(self.input)
        self.assertEqual({"missing": (expected - output).total(), "surplus": (output - expected).total()}, {"missing": 0, "surplus": 0})
        aborted = read("read_uncommitted").total() - len(self.input)
        self.assertGreater(aborted, 0)
        print(f"{len(self.input)} packages, {sum(map(len, self.input))} bytes copied exactly once; {aborted} records aborted")


if __name__ == "__main__":
    unittest.main(argv=[word for word in sys.argv if word != "--whole-index"], verbosity=2)
