"""Elections without a sound eligible replica, and the records that a follower sets aside after an unclean one."""

import glob
import os
import re
import shutil
import signal
import unittest
from pathlib import Path

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run
from tests.harness.clusters import CONTROLLER, Cluster, placement_of, placements_of
from tests.harness.faults import damage
from tests.harness.faults.damage import log_bytes, wait_in_sync
from tests.harness.monitoring import Scrape
from tests.harness.node import BOTH
from tests.harness.paths import BINARY, DOCS
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import record_batch


def commands_of(page, pattern):
    return re.search(pattern, (DOCS / page).read_text(encoding="utf-8"))[1]


class LongestLogTest(DocTest):
    def start(self, *brokers, journal_bytes=None):
        settings = {"highwater.cores": "1", "highwater.journal.bytes": journal_bytes}
        self.cluster = self.enterContext(Cluster(self.folder, BINARY, None, dict.fromkeys(brokers, "highwater"), settings))
        self.nodes = self.cluster.nodes
        self.cluster.create_topic("orders", [list(brokers)])

    def controller_logs(self, words):
        until(PATIENCE, f"the controller logging '{words}'", lambda: words in self.nodes[CONTROLLER].process.output)

    def crash_three(self, settings=None):
        """Combined nodes, each of which leads a partition. Returns the logs."""
        settings = {"highwater.cores": "1", "min.insync.replicas": "2", "broker.session.timeout.ms": "2000",
                    "broker.heartbeat.interval.ms": "300", **(settings or {})}
        self.cluster = self.enterContext(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), settings, roles=BOTH))
        self.nodes = self.cluster.nodes
        self.cluster.create_topic("orders", [[1, 2, 3], [2, 3, 1], [3, 1, 2]])
        for index in range(3):
            damage.write(self.cluster, "orders", index, [record_batch([b"committed"])] * 5)
        written = self.logs_on(self.nodes[1])
        self.last_controller = self.cluster.leader()
        # No node may see another one die.
        for node in self.nodes.values():
            node.process.send(signal.SIGSTOP)
        self.cluster.close()
        return written

    def logs_on(self, node):
        return [log_bytes(node, f"orders-{index}") for index in range(3)]

    def output(self):
        return "".join(node.process.output for node in self.cluster.running())

    def test_two_of_three_nodes_serve_after_all_have_crashed(self):
        written = self.crash_three()
        absent = self.last_controller
        present = sorted(set(self.nodes) - {absent})
        self.cluster.start(present)
        until(PATIENCE, "leaders", lambda: [sorted(one.in_sync) for one in placements_of(self.cluster, "orders")] == [present] * 3
              and "Elected broker" in self.output())
        # The absent node is not named if it was fenced before the others registered.
        self.assertRegex(self.output(), f"Elected broker . for orders-[\\w ]+?( without brokers {absent})?: .* has all committed records")
        self.assertEqual([self.logs_on(self.nodes[number]) for number in present], [written, written])
        self.shell(f"echo later | highwater produce orders --partition 2 -b {self.nodes[present[0]].bootstrap}")
        self.nodes[absent].start()
        wait_in_sync(self.cluster, "orders")
        self.assertEqual(damage.verify(self.cluster, "orders").returncode, 0)
        self.assertNotIn("Unclean leader election", self.output())

    def test_status_names_the_node_that_may_have_committed_records_alone(self):
        self.crash_three({"min.insync.replicas": "1"})
        self.cluster.start([1, 2])
        advice = r"Cause: The controller waits for .*: orders-0 on broker 3, orders-1 on broker 3, orders-2 on broker 3\n +Remedy: Start"
        until(PATIENCE, "the advice", lambda: re.search(advice, run("status", "-b", self.nodes[1].bootstrap).stdout))
        self.nodes[3].start()
        until(PATIENCE, "a healthy cluster", lambda: run("status", "-b", self.nodes[1].bootstrap).returncode == 0)

    def restart_three(self):
        self.cluster.start()
        until(PATIENCE, "an election", lambda: "Elected broker" in self.output())
        wait_in_sync(self.cluster, "orders")

    def test_a_crash_of_all_nodes_raises_no_alarm(self):
        self.crash_three()
        ports = {number: free_port() for number in self.nodes}
        for number, port in ports.items():
            self.nodes[number].add_settings({"highwater.http.listeners": f"http://127.0.0.1:{port}"})
        self.restart_three()
        self.assertIn("has all committed records", self.output())
        self.assertNotIn("Unclean leader election", self.output())
        self.assertEqual(Scrape(ports[self.cluster.leader()]).sum("kafka_controller_controllerstats_uncleanleaderelections_total"), 0)

    def test_a_crash_of_all_nodes_that_did_not_sync_is_an_unclean_election(self):
        self.crash_three({"log.durability": "page-cache"})
        for node in self.nodes.values():
            node.add_settings({"log.durability": "fsync"})
        self.restart_three()
        until(PATIENCE, "the warning", lambda: "Unclean leader election for orders-0" in self.output())

    def test_an_old_copy_of_the_last_leader_does_not_lead_after_all_have_crashed(self):
        self.start(1, 2, 3, journal_bytes=0)  # a replay would add the late records to the old copy
        damage.write(self.cluster, "orders", 0, [record_batch([b"early"])] * 5)
        backup = os.path.join(self.folder, "backup")
        damage.copy_running(f"{self.nodes[1].data}/orders-0", backup)
        damage.write(self.cluster, "orders", 0, [record_batch([b"late"])] * 5)
        written = log_bytes(self.nodes[1], "orders-0")
        for number in (3, 2):
            self.nodes[number].kill()
            until(PATIENCE, f"broker {number} out of sync", lambda number=number: number not in placement_of(self.cluster, "orders").in_sync)
        self.nodes[1].kill()
        # Nothing on broker 1 tells that it had more.
        shutil.rmtree(f"{self.nodes[1].data}/orders-0")
        shutil.copytree(backup, f"{self.nodes[1].data}/orders-0")
        for checkpoint in glob.glob(f"{self.nodes[1].data}/*-offset-checkpoint"):
            Path(checkpoint).write_text("0\n0\n", encoding="utf-8")

        self.nodes[1].start()
        until(PATIENCE, "an election or a wait", lambda: placement_of(self.cluster, "orders").leader == 1
              or "No leader for orders-0: waiting for brokers 2," in self.nodes[CONTROLLER].process.output)
        self.assertEqual(placement_of(self.cluster, "orders").leader, -1)
        self.nodes[2].start()
        self.controller_logs("Elected broker 2 for orders-0")
        self.nodes[3].start()
        wait_in_sync(self.cluster, "orders")
        for node in self.cluster.brokers():
            until(PATIENCE, f"all records on broker {node.number}", lambda node=node: log_bytes(node, "orders-0") == written)

    def test_a_stale_replica_does_not_lead_while_the_only_copy_is_stopped_to_accept_a_loss(self):
        self.start(1, 2)
        damage.write(self.cluster, "orders", 0, [record_batch([b"on both"])])
        self.nodes[2].stop()
        until(PATIENCE, "broker 1 alone in sync", lambda: placement_of(self.cluster, "orders").in_sync == [1])
        for number in range(5):
            self.shell(f"echo {number} | highwater produce orders -b {self.nodes[1].bootstrap}")
        self.nodes[1].stop()
        last = damage.batches(self.nodes[1], "orders-0")[-1]
        os.truncate(last.path, last.position)
        left = log_bytes(self.nodes[1], "orders-0")

        controller = self.nodes[CONTROLLER].process
        self.cluster.start([2, 1])
        until(PATIENCE, "a decision", lambda: re.search("Elected broker|no replica is known to have all", controller.output))
        self.nodes[1].stop()
        self.assertIn("offsets 5 to 5 are lost", run("accept-loss", "-c", self.nodes[1].config, "orders-0").stdout)
        self.nodes[1].start()
        wait_in_sync(self.cluster, "orders")
        skipped = len(left) + 78  # a marker has the lost offset
        until(PATIENCE, "the marker", lambda: {len(log_bytes(node, "orders-0")) for node in self.cluster.brokers()} == {skipped})
        self.assertEqual([log_bytes(node, "orders-0")[: len(left)] for node in self.cluster.brokers()], [left, left])

    def test_records_that_an_unclean_election_drops_come_back_as_documented(self):
        self.start(1, 2)
        damage.write(self.cluster, "orders", 0, [record_batch([b"on both"])])
        self.nodes[2].stop()
        until(PATIENCE, "broker 1 alone in sync", lambda: placement_of(self.cluster, "orders").in_sync == [1])
        self.shell(f"printf 'a:1\\nb:2\\n' | highwater produce orders -k : -b {self.nodes[1].bootstrap}")
        read = f"highwater consume orders -e -o json -b {self.nodes[1].bootstrap}"
        before = self.shell(read)
        self.nodes[1].stop()
        self.nodes[2].start()
        self.controller_logs("No leader for orders-0: waiting for one of the eligible brokers 1")
        until(PATIENCE, "broker 2 serving", lambda: "Kafka Server started" in self.nodes[2].process.output)
        self.shell(commands_of("cluster/failures.md", "`(kafka-leader-election .* unclean .*)`").replace("localhost:9092", self.nodes[2].bootstrap))

        port = free_port()
        with open(self.nodes[1].config, "a", encoding="utf-8") as file:
            file.write(f"highwater.http.listeners=http://127.0.0.1:{port}\n")
        self.nodes[1].start()
        until(PATIENCE, "broker 1 in sync", lambda: sorted(placement_of(self.cluster, "orders", not_through=1).in_sync) == [1, 2])
        self.assertRegex(self.nodes[1].process.output, "ERROR .*The leader lacks offsets 1 to 2 of orders-0")
        until(PATIENCE, "the metric", lambda: Scrape(port).sum("highwater_log_set_asides_total") == 1)
        self.assertNotEqual(self.shell(read), before)

        self.assertIn("has no partition 1", self.shell(f"highwater produce orders --partition 1 -b {self.nodes[1].bootstrap} </dev/null", 1))
        script = commands_of("storage/set-aside.md", r"(?s)```sh\n(.*?)```").replace("localhost:9092", self.nodes[1].bootstrap)
        self.assertIn("key: b payload: 2", self.shell(f"cd {self.nodes[1].folder}\n{script}"))
        self.assertEqual(self.shell(read), before)


if __name__ == "__main__":
    unittest.main(verbosity=2)
