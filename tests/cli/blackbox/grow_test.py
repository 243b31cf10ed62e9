"""`highwater grow`: the manual's steps on the package's single node, and an interrupted run on a static quorum."""

import json
import re
import unittest
from contextlib import closing
from pathlib import Path

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run
from tests.harness.clusters import Cluster, placement_of
from tests.harness.node import BOTH
from tests.harness.paths import BINARY, DOCS, ROOT
from tests.harness.servers import free_ports
from tests.harness.waiting import PATIENCE, until

SMALL = "offsets.topic.num.partitions=3\ntransaction.state.log.num.partitions=3\ngroup.initial.rebalance.delay.ms=0\n"


class Grow(DocTest):
    def test_groups_and_transactions_survive_the_first_node_after_the_steps_of_the_manual(self):
        port = free_ports(6)

        def with_ports(path):
            return re.sub(r"\b909\d\b", lambda found: str(port + int(found[0]) - 9092), path.read_text(encoding="utf-8"))

        def blocks(heading):
            return re.findall(r"(?s)```sh\n(.*?)```", (with_ports(DOCS / "guide/operations.md") + with_ports(DOCS / "cluster/membership.md")).split(f"## {heading}\n")[1].split("\n## ")[0])

        def pass_on(word, through):
            self.shell(f"echo {word} | highwater produce orders -b localhost:{through} --command-config transactional")
            self.assertEqual(run("consume", "orders", "-g", "billing", "--count", "1", "-b", f"localhost:{through}").stdout, word + "\n")

        Path(self.folder, "transactional").write_text("transactional.id=shop\n")
        Path(self.folder, "node-1.properties").write_text(with_ports(ROOT / "packaging/server.properties").replace("/var/lib/highwater/data", "data-1") + SMALL)
        alone = self.serve("highwater server node-1.properties --format-empty").wait_ready()
        pass_on("first", port)
        self.refused(run("grow", "-b", alone.bootstrap), 1, "Start the other nodes")
        self.refused(run("grow", "-b", alone.bootstrap, "--min-in-sync", "4"), 1, "1 to 3")
        self.assertEqual(alone.stop(), 0)

        set_up, servers, *_ = blocks("Set up a cluster")
        format_others, steps = blocks("Grow one node into three")
        self.shell(set_up.split("highwater format")[0].replace("\nEND", f"\n{SMALL}END") + format_others)
        nodes = [self.serve(line).wait_ready() for line in servers.splitlines()]
        plan, execute, balance = steps.splitlines()
        until(PATIENCE, "a plan for three nodes", lambda: "Add --execute" in self.shell(plan + " || true"))
        self.assertRegex(self.shell(execute), r"(?s)node 2 a voter.*node 3 a voter.*__consumer_offsets.*of the cluster from 1 to 2.*Done")
        self.assertEqual(self.shell(execute), "Nothing to add.\n")
        self.shell(balance)
        topics = self.shell(f"highwater topics --bootstrap-server localhost:{port} --describe")
        self.assertEqual(re.findall(r"ReplicationFactor: (\d).*min.insync.replicas=(\d)", topics), [("3", "2")] * 3)
        nodes[0].kill()
        pass_on("second", nodes[1].port)

    def test_a_second_run_completes_an_interrupted_one_on_a_static_quorum(self):
        cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), roles=BOTH, guests=(2, 3))))
        first = cluster.nodes[1]
        for number in cluster.guests:
            cluster.nodes[number].format_options = ["--no-initial-controllers"]
            cluster.nodes[number].add_settings({"controller.quorum.voters": None, "controller.quorum.bootstrap.servers": first.controller})
        cluster.start()
        cluster.create_topic("orders", [[1]])
        self.shell(f"head -c 6000000 /dev/urandom | base64 -w 9999 | highwater produce orders -b {first.bootstrap}")

        interrupted = self.serve(f"highwater grow -b {first.bootstrap} --execute --throttle 1024")
        until(PATIENCE, "the copy", lambda: len(placement_of(cluster, "orders").replicas) == 3 or interrupted.process.poll() is not None)
        interrupted.kill()
        self.assertIn("Make the quorum dynamic", interrupted.output)
        self.assertEqual(placement_of(cluster, "orders").in_sync, [1])
        self.shell(f"echo meanwhile | highwater produce orders -b {first.bootstrap}")

        done = run("grow", "-b", first.bootstrap, "--execute", "--throttle", "100000000", "--output", "json")
        self.assertEqual(done.returncode, 0, done.stderr)
        plan = json.loads(done.stdout)
        self.assertEqual((plan["new_voters"], plan["partitions"], plan["min_insync_replicas"]), ([], [], [{"topic": None, "current": 1, "value": 2}]))
        self.assertNotIn("default.replication.factor", done.stderr)
        self.assertEqual(sorted(placement_of(cluster, "orders").in_sync), [1, 2, 3])
        self.assertEqual(len(json.loads(cluster.describe()["CurrentVoters"])), 3)
        self.assertNotIn("throttled", self.shell(f"highwater configs --bootstrap-server {first.bootstrap} --describe --topic orders"))


if __name__ == "__main__":
    unittest.main()
