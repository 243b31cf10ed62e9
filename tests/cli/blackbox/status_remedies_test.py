"""`highwater status` names what stops or delays applications, and the remedies work as they are printed."""

import glob
import json
import os
import re
import shutil
import subprocess
import unittest
from contextlib import closing

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster, placements_on
from tests.harness.faults import damage, power_cut, small_disks
from tests.harness.faults.faulty_disk import FaultyDisk
from tests.harness.monitoring import Scrape, wait_ready
from tests.harness.node import BOTH, SINGLE_NODE
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker, find_coordinator
from tests.harness.wire.kafka_wire import record_batch
from tests.harness.wire.txn_client import FIND_COORDINATOR, Producer

BATCH = record_batch([b"x"])
SMALL = {"highwater.cores": 1, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
# These depend on the machine that runs the test.
OF_THE_HOST = {"disks_almost_full", "slow_disks", "sync_time", "file_system", "open_file_limit", "memory_limit", "cpu_throttled"}


class RemediesTest(NodeTest):
    def prepare(self, count, settings, **options):
        kinds = dict.fromkeys(range(1, count + 1), "highwater")
        self.cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, kinds, SMALL | settings, roles=BOTH, **options)))
        self.node = self.cluster.nodes[1]

    def start(self):
        self.cluster.start()
        until(PATIENCE, "all brokers", lambda: [one["state"] for one in self.status().get("brokers", [])] == ["up"] * len(self.cluster.nodes))

    def restart_with(self, settings):
        self.cluster.end(1)
        self.node.add_settings(settings)
        self.start()

    def status(self, *options):
        done = run("status", "-b", self.node.bootstrap, "-o", "json", *options)
        return json.loads(done.stdout or "{}") | {"exit": done.returncode}

    def findings(self, *options):
        status = self.status(*options)
        return {one["code"]: one for one in status["problems"] + status["advice"]}

    def wait_for(self, codes, *options):
        """Until exactly these are reported."""
        seen = []

        def matches():
            seen[:] = [self.findings(*options)]
            return set(seen[0]) - OF_THE_HOST == set(codes)

        try:
            until(PATIENCE, f"the findings {codes}", matches)
        except AssertionError as error:
            error.add_note(str(seen))
            raise
        return seen[0]

    def apply(self, finding, *options):
        """Runs its commands, and returns their output."""
        printed = [line.strip() for line in run("status", "-b", self.node.bootstrap, *options).stdout.splitlines()]
        self.assertTrue(finding["commands"])
        self.assertLessEqual(set(finding["commands"]), set(printed))
        done = subprocess.run(["bash", "-ec", "\n".join(finding["commands"])], capture_output=True, text=True, timeout=PATIENCE, cwd=self.folder,
                              env=os.environ | {"PATH": f"{os.path.dirname(os.path.abspath(BINARY))}:{os.environ['PATH']}"})
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def wait_known(self, topic):
        """Each command may ask another broker."""
        until(PATIENCE, f"{topic} on all brokers", lambda: all(placements_on(node, topic) for node in self.cluster.brokers()))

    def speaker(self):
        return self.enterContext(closing(Speaker(self.node.port)))

    def test_too_few_brokers_for_groups_are_advice_until_a_group_tries_to_start(self):
        self.prepare(1, {"highwater.cores": 2})
        self.start()
        found = self.wait_for({"groups_cannot_start", "transactions_cannot_start"})
        until(PATIENCE, "exit status 0", lambda: self.status()["exit"] == 0)
        self.assertEqual(self.status("--production")["exit"], 4)
        self.speaker().call(FIND_COORDINATOR, 4, {"KeyType": 0, "CoordinatorKeys": ["readers"]})
        until(PATIENCE, "the problem", lambda: self.findings()["groups_cannot_start"]["severity"] == "critical")
        self.assertEqual((self.status()["exit"], self.findings()["transactions_cannot_start"]["severity"]), (3, "advice"))
        self.restart_with(dict(re.findall(r"([a-z.]+)=(\d+)", " ".join(one["remedy"] for one in found.values()))))
        find_coordinator(self.speaker(), "readers")
        self.assertEqual(Producer(self.speaker(), "pay", joins=True).begin(), 0)
        self.wait_for(())

    def test_a_stored_minimum_hides_that_of_the_file(self):
        self.prepare(1, SINGLE_NODE)
        self.start()
        self.wait_for(())
        self.restart_with({"min.insync.replicas": 2})
        self.node.process.wait_for("min.insync.replicas in this node's configuration has no effect")
        hidden = self.wait_for({"setting_hidden"})["setting_hidden"]
        self.assertEqual(hidden["examples"], ["min.insync.replicas is 1, but 2 in the properties file of broker 1"])
        self.apply(hidden)
        self.wait_for(())

    def test_open_and_hanging_transactions_are_named_and_aborted(self):
        port = free_port()
        self.prepare(1, SINGLE_NODE | {"highwater.http.listeners": f"http://127.0.0.1:{port}", "transaction.partition.verification.enable": "false"})
        self.start()
        wait_ready(port)
        self.cluster.create_topic("t", [[1], [1]])
        known, hanging = Producer(self.speaker(), "-pay's $(id)\x1b", joins=False), Producer(self.speaker(), "lost", joins=False)
        self.assertEqual([known.begin(900_000), known.put("t", 0, [b"open"]), hanging.begin(), hanging.write("t", 1, [b"never added"])], [0] * 4)
        damage.write(self.cluster, "t", 0, [record_batch([b"x"] * 100)])
        lag = "kafka_cluster_partition_laststableoffsetlag"
        self.assertEqual(Scrape(port).values(lag, topic="t"), [101, 1])
        found = self.wait_for({"open_transaction", "unknown_transaction"})
        self.assertRegex(found["open_transaction"]["examples"][0], r"(?i)^'-pay's \$\(id\)\\x1b' for \d+ s, at t-0 from offset 0 \(101 behind\)$")
        self.assertRegex(found["unknown_transaction"]["examples"][0], rf"^producer {hanging.id}, idle for \d+ s, at t-1 ")
        self.apply(found["open_transaction"])
        self.apply(found["unknown_transaction"])
        self.wait_for(())
        until(PATIENCE, "no withheld records", lambda: Scrape(port).sum(lag) == 0)

    def test_of_two_disks_the_slow_one_is_named(self):
        disk = FaultyDisk(self.folder)
        first, second = (os.path.join(self.folder, name) for name in ("first", "second"))
        self.prepare(1, SINGLE_NODE | {"log.dirs": f"{first},{second}"})
        self.node.environment = disk.environment
        self.start()
        self.cluster.create_topic("t", [[1], [1]])

        def slow_disks():
            for index in (0, 1):
                damage.write(self.cluster, "t", index, [BATCH])
            return [name.split(" (")[0] for one in self.status()["problems"] if one["code"] == "slow_disks" for name in one["examples"]]

        self.assertEqual(slow_disks(), [])
        disk.slow(second, 550)
        until(PATIENCE, "the slow disk", lambda: slow_disks() == [f"{second} on broker 1"])
        disk.heal()
        until(PATIENCE, "its recovery", lambda: not slow_disks())

    def test_the_remedies_make_three_nodes_survive_a_loss_and_replace_a_voter(self):
        self.prepare(3, {"default.replication.factor": 3}, dynamic=True, guests=(2, 3))
        for number, node in self.cluster.nodes.items():
            node.add_settings({"broker.rack": f"zone-{number}"})
        self.start()
        for topic in ("__consumer_offsets", "orders"):
            self.cluster.create_topic(topic, [[1]])
            self.wait_known(topic)
        found = self.wait_for({"internal_topics_unreplicated", "controllers_not_voting"})
        self.assertIn("node_loss_stops_quorum", self.findings("--production"))
        self.apply(found["internal_topics_unreplicated"])
        self.wait_for(())
        self.assertIs(self.status("--production")["survives_node_loss"], False)
        self.apply(self.findings("--production")["node_loss_stops_topics"], "--production")
        self.wait_for((), "--production")

        settings = ("--config", "min.insync.replicas=1", "--config", "unclean.leader.election.enable=true")
        self.assertEqual(run("topic", "create", "lax", "-b", self.node.bootstrap, *settings).returncode, 0)
        self.wait_known("lax")
        found = self.wait_for({"min_isr_one", "unclean_election"}, "--production")
        self.apply(found["min_isr_one"], "--production")
        self.apply(found["unclean_election"], "--production")
        self.wait_for((), "--production")
        until(PATIENCE, "survival", lambda: self.status("--production")["survives_rack_loss"])

        third = self.cluster.nodes[3]
        self.cluster.end(3)
        shutil.rmtree(third.data)
        third.format(self.cluster.cluster_id)
        third.start()
        until(PATIENCE, "the new disk", lambda: self.findings().get("controllers_behind", {}).get("commands"))
        self.apply(self.wait_for({"controllers_behind"})["controllers_behind"])
        self.wait_for((), "--production")

    def test_production_shows_the_limits_and_the_file_system_of_a_host(self):
        self.prepare(1, SINGLE_NODE)
        self.node.command = ["prlimit", "--nofile=2048:2048", *self.node.command]
        self.start()
        self.wait_for(())
        self.assertEqual(self.findings("--production")["open_file_limit"]["examples"], ["1 (2048)"])
        mounted = subprocess.check_output(["findmnt", "-no", "FSTYPE", "-T", self.node.data], text=True).split()[-1]
        self.assertEqual(self.status("--production")["hosts"][0]["directories"], [{"path": self.node.data, "file_system": mounted, "sync_us": None}])

    @unittest.skipUnless(power_cut.is_available(), "needs root and loop devices")
    def test_a_backup_that_holds_deleted_segments_is_named(self):
        mount = os.path.join(self.folder, "disk")
        self.enterContext(closing(power_cut.Disk(mount, 48 * small_disks.MIB)))
        self.prepare(1, SINGLE_NODE | small_disks.PROMPT_DELETION | {"log.dirs": f"{mount}/data", "log.segment.bytes": small_disks.MIB})
        self.start()
        batch = record_batch([bytes(500_000)])
        self.cluster.create_topic("old", [[1]])
        damage.write(self.cluster, "old", 0, [batch] * 40)
        self.assertEqual(run("backup", "-c", self.node.config, f"{mount}/monday").returncode, 0)
        with self.node.process.connect() as connection:
            self.assertEqual(connection.delete_topic("old"), 0)
        until(PATIENCE, "the removal of its folder", lambda: not glob.glob(f"{mount}/data/old-0*"))
        self.cluster.create_topic("t", [[1]])
        small_disks.fill(self.cluster.nodes, "t", 1, [batch])
        full = self.findings()["disks_almost_full"]
        self.assertIn("remove other files first", full["remedy"])
        self.assertRegex(self.apply(full), rf"(?m)^(19|2\d)M\t{mount}/monday$")
        shutil.rmtree(f"{mount}/monday")
        until(PATIENCE, "free space", lambda: self.status()["exit"] == 0)


if __name__ == "__main__":
    unittest.main(verbosity=2)
