"""`highwater status` names each partition that cannot be written or read, and is healthy again after the remedy."""

import json
import os
import shutil
import signal
import unittest
from contextlib import closing

from tests.harness.cases.node_case import STARTED, NodeTest, run
from tests.harness.clusters import Cluster, placement_of
from tests.harness.faults import damage
from tests.harness.faults.faulty_disk import FaultyDisk
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, record_batch

CORRUPT_MESSAGE, STORAGE_ERROR = 2, 56
BATCH = record_batch([b"x" * 600])


class StatusTest(NodeTest):
    def start(self, brokers=(1,), settings=None, roles=BOTH, disk=None):
        settings = {"highwater.cores": "1", "highwater.scrub.bytes.per.second": "0", **(settings or {})}
        self.cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, dict.fromkeys(brokers, "highwater"), settings, roles=roles)))
        self.node = self.cluster.nodes[1]
        if disk is not None:
            self.node.environment = disk.environment
        self.cluster.start()

    def restart(self):
        """The log also holds the earlier starts."""
        with open(self.node.log, encoding="utf-8") as log:
            before = log.read().count(STARTED)
        process = self.node.start()
        until(PATIENCE, "the start", lambda: process.output.count(STARTED) > before)

    def findings(self):
        """The exit status, and the critical problems: (problem, cause) -> names of partitions with their brokers."""
        done = run("status", "-b", self.node.bootstrap, "-o", "json")
        self.assertIn(done.returncode, (0, 2, 3), done.stderr)
        found = {}
        for problem in json.loads(done.stdout)["problems"]:
            if problem["severity"] == "critical" and not problem["causes"]:
                found[problem["code"], None] = problem["examples"]
            for cause in problem["causes"]:
                found[problem["code"], cause["code"]] = {"{topic}-{partition}@{broker}".format(**one) for one in cause["partitions"]}
        return done.returncode, found

    def wait_for(self, status, found):
        until(PATIENCE, f"status {status} with {found}", lambda: self.findings() == (status, found))

    def test_a_sole_replica_without_its_folder_is_offline_until_the_loss_is_accepted(self):
        self.start()
        self.cluster.create_topic("lost", [[1]] * 12)
        self.cluster.create_topic("kept", [[1]])
        for index in range(12):
            damage.write(self.cluster, "lost", index, [BATCH])
        self.wait_for(0, {})
        self.cluster.end(1)
        for index in range(12):
            shutil.rmtree(os.path.join(self.node.data, f"lost-{index}"))
        self.restart()
        self.assertEqual(self.findings(), (3, {("offline_partitions", "suspect_log"): {f"lost-{index}@1" for index in range(12)}}))
        text = run("status", "-b", self.node.bootstrap).stdout
        self.assertRegex(text, r"(?s)is critical.*Cause: .*lost-0 on broker 1, .* and 2 more\n +Remedy: .*highwater accept-loss")
        self.node.stop()
        self.assertEqual(run("accept-loss", "-c", self.node.config, "--all").returncode, 0)
        self.node.start()
        self.wait_for(0, {})

    def test_damage_without_a_good_copy_makes_a_partition_unreadable(self):
        self.start()
        damage.create(self.cluster, "t", [[1], [1]])
        damage.write(self.cluster, "t", 0, [BATCH] * 12)
        self.cluster.end(1)
        damage.flip([damage.last_byte(damage.batches(self.node, "t-0")[0])])
        self.restart()
        with Connection(self.node.port) as connection:
            until(PATIENCE, "a read of the damage", lambda: connection.fetch("t", 0, 0)[0] in (CORRUPT_MESSAGE, STORAGE_ERROR))
        self.wait_for(3, {("unreadable_partitions", "no_good_copy"): {"t-0@1"}})

    def test_each_fault_of_a_disk_is_blamed_for_its_own_partitions(self):
        disk = FaultyDisk(self.folder)
        first, second, metadata = (os.path.join(self.folder, name) for name in ("first", "second", "metadata"))
        self.start(settings={"log.dirs": f"{first},{second}", "metadata.log.dir": metadata, "highwater.disk.stall.max.ms": "500"}, disk=disk)
        self.cluster.create_topic("t", [[1], [1]])
        for index in (0, 1):
            damage.write(self.cluster, "t", index, [BATCH])
        (index,) = (index for index in (0, 1) if os.path.isdir(os.path.join(second, f"t-{index}")))
        affected = {f"t-{index}@1"}

        disk.fill(second)
        self.wait_for(3, {("unwritable_partitions", "disk_full"): affected})
        disk.heal()
        self.wait_for(0, {})

        disk.fill(metadata)
        self.wait_for(3, {("controller_cannot_commit", None): ["1"]})
        disk.heal()
        self.cluster.create_topic("committed", [[1]])
        self.wait_for(0, {})
        with Connection(self.node.port) as connection:
            self.assertEqual(connection.delete_topic("committed"), 0)

            disk.hang(second)
            connection.socket.sendall(connection.produce_frame("t", index, BATCH))
            until(PATIENCE, "the stalled disk", lambda: self.findings()[1].get(("unwritable_partitions", "disk_stalled")) == affected)
            disk.heal()
            self.wait_for(0, {})

        disk.fail_writes(second)
        with Connection(self.node.port) as connection:
            self.assertNotEqual(connection.produce_batch("t", index, BATCH)[0], 0)
        self.wait_for(3, {("offline_partitions", "log_dir_offline"): affected})

    def test_a_frozen_leader_is_critical_and_a_change_of_leader_is_not(self):
        # The subject is the time before the session ends, and `status` itself waits 5 s for the frozen broker.
        self.start((1, 2), {"broker.session.timeout.ms": "120000"}, roles=None)
        self.cluster.nodes[2].process.wait_for(STARTED)  # a fenced broker would not become the leader
        self.cluster.create_topic("t", [[2, 1]])
        self.wait_for(0, {})
        until(PATIENCE, "broker 2 leading", lambda: placement_of(self.cluster, "t").leader == 2)
        self.cluster.nodes[2].process.send(signal.SIGSTOP)
        self.assertEqual(self.findings(), (3, {("offline_partitions", "broker_unreachable"): {"t-0@2"}}))
        self.cluster.kill(2)
        self.assertEqual(self.findings(), (2, {}))


if __name__ == "__main__":
    unittest.main(verbosity=2)
