"""`status`, the metrics and `balance` tell about a broker that is fenced, or was so recently."""

import json
import signal
import subprocess
import unittest
from contextlib import closing

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import CONTROLLER, Cluster, placement_of
from tests.harness.monitoring import Scrape
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until


class FencedBrokers(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}, {"highwater.cores": 1})))
        self.metrics_port = free_port()
        self.cluster.nodes[CONTROLLER].add_settings({"highwater.http.listeners": f"http://127.0.0.1:{self.metrics_port}"})
        self.cluster.start()
        self.server = ("-b", self.cluster.nodes[1].bootstrap)

    def wait_for_isr(self, *brokers: int) -> None:
        until(PATIENCE, f"the ISR {brokers}", lambda: set(placement_of(self.cluster, "t", not_through=2).in_sync) == set(brokers))

    def restart(self, how: int) -> None:
        self.cluster.end(2, how)
        self.wait_for_isr(1)
        self.cluster.start([2])
        self.wait_for_isr(1, 2)

    def notes(self) -> list[str]:
        return [note for note in json.loads(run("status", *self.server, "-o", "json").stdout)["notes"] if "fenced" in note]

    def test_status_counts_every_fencing_but_a_clean_stop(self) -> None:
        self.cluster.create_topic("t", [[2, 1]])
        self.wait_for_isr(1, 2)
        for _ in "as the leader", "leading nothing":
            self.restart(signal.SIGTERM)
        self.assertEqual(self.notes(), [])

        self.restart(signal.SIGKILL)
        self.assertIn("Broker 2 was fenced once in the last hour", "".join(self.notes()))
        paused = self.cluster.nodes[2].process
        paused.send(signal.SIGSTOP)
        until(PATIENCE, "the fencing", lambda: Scrape(self.metrics_port).sum("kafka_controller_kafkacontroller_fencedbrokercount") == 1)
        paused.send(signal.SIGCONT)
        self.wait_for_isr(1, 2)
        finding, _ = self.notes()
        self.assertRegex(finding, r"Broker 2 was fenced 2 times in the last hour without a clean stop, most recently \d+ s ago")
        self.assertEqual([Scrape(self.metrics_port).sum("highwater_broker_fencings_total", broker=broker) for broker in "12"], [0, 2])
        # The machine's disk may be slow or full.
        done = run("status", *self.server, "-o", "json")
        self.assertLessEqual({each["code"] for each in json.loads(done.stdout)["problems"]}, {"slow_disks", "disks_almost_full"})

        [remedy] = [note for note in json.loads(done.stdout)["notes"] if note.startswith("The leaders are uneven")]
        subprocess.run([BINARY, *remedy.partition("run: highwater ")[2].split()], capture_output=True, timeout=PATIENCE, check=True)
        until(PATIENCE, "the preferred leader", lambda: placement_of(self.cluster, "t").leader == 2)

    def test_balance_fails_while_a_broker_is_down(self) -> None:
        self.cluster.create_topic("t", [[1, 2]] * 8)
        self.wait_for_isr(1, 2)
        balance = ("balance", *self.server, "--sample-seconds", "0", "--max-disk-percent", "100")
        self.cluster.kill(2)
        self.wait_for_isr(1)
        self.assertEqual(run(*balance).returncode, 0)
        done = run(*balance, "--execute")
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn("not balanced, because broker 2 was down", done.stderr)
        self.cluster.start([2])
        self.wait_for_isr(1, 2)
        done = run(*balance, "--execute")
        self.assertEqual((done.returncode, done.stdout.endswith("Done.\n")), (0, True), done.stdout + done.stderr)

    def test_balance_fails_if_a_broker_has_no_space_for_its_share(self) -> None:
        self.cluster.create_topic("t", [[1]] * 6)
        self.wait_for_isr(1)
        done = run("balance", *self.server, "--sample-seconds", "0", "--max-disk-percent", "0", "--execute")
        self.assertEqual(done.returncode, 1, done.stdout)
        self.assertIn("not balanced, because broker 2 has no space", done.stderr)


if __name__ == "__main__":
    unittest.main()
