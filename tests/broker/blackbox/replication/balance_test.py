"""`highwater balance` and highwater.auto.balance, with the commands of docs/cluster/balancing.md."""

import re
import unittest
from pathlib import Path

from tests.broker.support.balance_fixture import TOPIC, Lab, poll
from tests.harness.cases.doc_runner import DocTest
from tests.harness.clusters import CONTROLLER
from tests.harness.paths import BINARY, DOCS
from tests.harness.waiting import PATIENCE

PAGE = DOCS / "cluster/balancing.md"


class Balance(DocTest):
    def lab(self, partitions, extra=None):
        # A throttle cannot stop a log that one fetch copies.
        lab = self.enterContext(Lab(self.folder, BINARY, extra={"replica.fetch.max.bytes": "20000"} | (extra or {})))
        lab.fill(partitions, 3)
        lab.start_load(0.02)
        return lab

    def test_three_brokers_become_five_and_then_four(self):
        lab = self.lab(40)
        before = [each.replicas for each in lab.placements()]
        self.assertIn("replication factor 3", lab.balance("--drain", "3", "--execute", status=1).stderr)
        lab.add_brokers(4)
        for words, reason in [(["--drain", "3"], "racks"), (["--drain", "1", "--max-disk-percent", "0"], "too full"),
                              (["--drain", "9"], "nothing to drain"), (["--drain", "1,x"], "broker ids"), (["--throttle", "0"], "at least")]:
            self.assertIn(reason, lab.balance("--execute", *words, status=1).stderr)
        lab.add_brokers(5)
        self.assertRegex(lab.balance().stdout, r"\n5 +d +0 B -> .* 0 -> \d+ +0 -> 8 ")
        self.assertEqual([each.replicas for each in lab.placements()], before)
        _, output = lab.change_to([1, 2, 3, 4, 5])
        self.assertRegex(output.stderr, r"(\d+) of \1 partitions")
        _, output = lab.change_to([2, 3, 4, 5], "--drain", "1")
        self.assertIn("Broker 1 is cordoned", output.stderr)
        self.assertEqual(lab.lost_records(), [])

        for block in re.findall(r"(?s)```sh\n(.*?)```", PAGE.read_text(encoding="utf-8")):
            # The page drains broker 4 of a cluster at the default address.
            block = block.replace("--drain 4", "--drain 1").replace("--entity-name 4", "--entity-name 1")
            block = block.replace("highwater balance", "highwater balance -b localhost:9092")
            self.shell(block.replace("localhost:9092", lab.nodes[2].bootstrap))

    def test_the_controller_fills_brokers_after_manual_moves_and_replaces_a_dead_one(self):
        lab = self.lab(20, {"highwater.auto.balance.interval.ms": "500", "highwater.auto.balance.max.disk.percent": "100"})

        def configure(settings):
            lab.tool("configs", "--alter", "--entity-type", "brokers", "--entity-default", "--add-config", settings)

        def brokers_in(placements):
            return {broker for each in placements for broker in each.replicas}

        lab.add_brokers(4, 5)
        lab.tool("configs", "--alter", "--broker", "5", "--add-config", "cordoned.log.dirs=*")
        # This move lasts until the broker is back.
        lab.nodes[4].stop()
        lab.reassign({1: [2, 4]})
        self.assertIn("is being reassigned", lab.balance("--execute", status=1).stderr)
        configure("highwater.auto.balance=full,highwater.auto.balance.throttle.bytes.per.second=1024")
        lab.nodes[4].start()
        poll("throttled moves", lambda: "follower.replication.throttled.rate" in " ".join(lab.throttles()))
        lab.nodes[CONTROLLER].kill()
        lab.nodes[CONTROLLER].start()
        configure("highwater.auto.balance.throttle.bytes.per.second=50000000")
        lab.raise_rates(1, 2, 3, 4)
        lab.wait_for_rest(lambda placements: sum(4 in each.replicas for each in placements) >= 8)
        self.assertEqual(brokers_in(lab.placements()), {1, 2, 3, 4})

        lab.tool("configs", "--alter", "--broker", "5", "--delete-config", "cordoned.log.dirs")
        lab.wait_for_rest(lambda placements: 5 in brokers_in(placements))
        lab.nodes[3].kill()
        configure("highwater.auto.balance.dead.broker.ms=5000")
        lab.wait_for_rest(lambda placements: brokers_in(placements) == {1, 2, 4, 5})
        self.assertEqual(lab.lost_records(), [])

    def test_the_controller_removes_the_throttle_of_an_interrupted_run(self):
        lab = self.lab(10)
        lab.add_brokers(4)
        with lab.slow_run():
            pass
        self.assertIn("follower.replication.throttled.rate=1024", lab.throttles())
        self.assertIn("Reassignments in progress", lab.balance().stdout)
        lab.tool("configs", "--alter", "--entity-type", "brokers", "--entity-default", "--add-config",
                 "leader.replication.throttled.rate=50000000,follower.replication.throttled.rate=50000000")
        poll("the end of the throttle", lambda: not lab.throttles())

    def test_the_throttle_allows_for_writes_and_a_second_run_changes_it(self):
        lab = self.lab(10)
        lab.add_brokers(4)
        with lab.slow_run("--sample-seconds", "2"):
            rate = poll("the throttle", lambda: re.search(r"follower.replication.throttled.rate=(\d+)", " ".join(lab.throttles())))
        self.assertGreater(int(rate[1]), 1024)
        self.assertIn("running reassignments is now 47.7 MiB/s", lab.balance("--execute", "--throttle", "50000000").stderr)
        poll("the end of the throttle", lambda: not lab.throttles())

    def test_a_list_that_an_operator_sets_during_a_run_outlasts_it(self):
        lab = self.lab(10)
        lab.add_brokers(4)
        own = "leader.replication.throttled.replicas=999:1"
        with lab.slow_run() as run:
            lab.tool("configs", "--alter", "--topic", TOPIC, "--add-config", own)
            lab.raise_rates(1, 2, 3, 4)
            run.communicate(timeout=PATIENCE)
        self.assertEqual(run.returncode, 0)
        poll("the end of the throttle", lambda: lab.throttles() == [own])

    def test_moves_can_be_cancelled_and_do_not_wait_for_a_dead_destination(self):
        lab = self.lab(10)
        lab.add_brokers(4)
        factors = [len(each.replicas) for each in lab.placements()]
        # Only the moves onto broker 4 are slow.
        lab.raise_rates(1, 2, 3)
        entries = ",".join(f"{index}:1" for index in range(10))
        lab.tool("configs", "--alter", "--topic", TOPIC, "--add-config", f"leader.replication.throttled.replicas=[{entries}]")

        def check_restored():
            poll("the end of the moves", lambda: [len(each.replicas) for each in lab.placements() if 4 not in each.replicas] == factors)
            poll("the end of the throttle", lambda: lab.throttles() == [f"leader.replication.throttled.replicas={entries}"])

        with lab.slow_run():
            pass
        self.assertIn("cannot be combined with --execute", lab.balance("--cancel", "--execute", status=1).stderr)
        self.assertRegex(lab.balance("--cancel").stdout, r"cancelled: [1-9]")
        check_restored()

        with lab.slow_run("--dead-broker-seconds", "1") as run:
            lab.nodes[4].kill()
            errors = run.communicate(timeout=2 * PATIENCE)[1]
        self.assertRegex(errors, r"(?s)Waiting for broker 4.*The moves onto it are cancelled")
        self.assertEqual(run.returncode, 1)
        check_restored()

        lab.reassign({1: [2, 4]})
        poll("the move", lambda: 4 in lab.placements()[1].replicas)
        self.assertIn("other tools, which continue: 1", lab.balance("--cancel").stdout)
        self.assertIn("that the drain cancels: 1", lab.balance("--drain", "4").stdout)
        self.assertIn("onto broker 4 cancelled: 1", lab.balance("--drain", "4", "--execute").stderr)
        poll("the end of the move", lambda: all(4 not in each.replicas for each in lab.placements()))
        self.assertEqual(lab.lost_records(), [])

    def test_the_replicas_of_a_failed_directory_are_replaced(self):
        lab = Lab(self.folder, BINARY, extra={"highwater.auto.balance.interval.ms": "500", "highwater.auto.balance.max.disk.percent": "100",
                                              "highwater.auto.balance.dead.broker.ms": "1000"})
        failing = {number: lab.add_directory(number) for number in (1, 3)}
        self.enterContext(lab)
        lab.create_topic(TOPIC, [[2, 1]] * 8 + [[2, 3]] * 8)
        poll("the topic", lab.placements)
        lab.start_load(0.02)

        def fail_directory(number):
            poll("the directories of all replicas", lab.knows_directories)
            failing[number].rename(f"{failing[number]}.gone")
            failing[number].touch()
            lab.create_topic(f"probe-{number}", [[number]] * 8)
            poll("offline replicas", lambda: f"Offline replicas on broker {number}" in lab.balance().stdout)
            # Its only replicas may lie in the failed directory, and then no run can balance the cluster.
            lab.tool("topics", "--delete", "--topic", f"probe-{number}")
            poll("the deletion", lambda: "probe" not in lab.balance().stdout)
            self.assertFalse(is_replicated())

        def has_log(number, index):
            return any(Path(lab.nodes[number].data + suffix, f"{TOPIC}-{index}").is_dir() for suffix in ("", "-second"))

        def is_replicated():
            return all(len(each.in_sync) == len(each.replicas) == 2 and all(has_log(number, index) for number in each.replicas)
                       for index, each in enumerate(lab.placements()))

        fail_directory(1)
        lab.balance("--execute")
        poll("the replacement by the command", is_replicated)
        fail_directory(3)
        lab.tool("configs", "--alter", "--entity-type", "brokers", "--entity-default", "--add-config", "highwater.auto.balance=full")
        poll("the replacement by the controller", is_replicated)
        self.assertEqual(lab.lost_records(), [])


if __name__ == "__main__":
    unittest.main()
