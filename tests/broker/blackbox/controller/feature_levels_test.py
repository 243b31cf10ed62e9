"""Where a cluster's feature levels come from, and that only an operator raises them. tests/fixtures/apache_formatted holds what
Apache Kafka 4.4.0's `kafka-storage format` wrote with the SCRAM user alice: `static` with `-r 4.3`, `dynamic` with `--standalone`."""

import contextlib
import pathlib
import re
import shutil
import unittest

from tests.broker.support.feature_levels import OF_4_3, OF_4_4, finalized_levels, scram_users
from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH, LEVELS_OF_4_3, Node
from tests.harness.paths import BINARY, FIXTURES
from tests.harness.waiting import PATIENCE, until

FIRST_SNAPSHOT = "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint"
STATIC = {"controller_quorum_voters": "1@127.0.0.1:9093", "controller_quorum_bootstrap_servers": None}


def bootstrap_levels(node: Node) -> dict[str, int]:
    dump = run("dump-log", "--cluster-metadata-decoder", "--files", f"{node.data}/bootstrap.checkpoint").stdout
    return {name: int(level) for name, level in re.findall(r'"name":"([\w.]+)","featureLevel":(\d+)', dump)}


class FormattedByApache(NodeTest):
    def place(self, fixture: str) -> None:
        shutil.rmtree(self.data, ignore_errors=True)
        shutil.copytree(pathlib.Path(FIXTURES, "apache_formatted", fixture), self.data)

    def test_the_first_start_takes_levels_and_users_from_the_snapshot(self) -> None:
        for fixture, settings, levels in (("static", STATIC, OF_4_3), ("dynamic", {}, OF_4_4)):
            self.place(fixture)
            config = self.config(**settings)
            checked = run("init", "--from", config)
            self.assertEqual(checked.returncode, 0, checked.stdout + checked.stderr)
            self.assertIn("formatted and not started yet", checked.stdout)
            for _ in range(2):
                node = self.server(config)
                self.assertEqual((finalized_levels(node.port), scram_users(node.port)), (levels, ["alice"]))
                self.assertEqual(node.stop(), 0)
            self.assertIn("stopped cleanly", run("init", "--from", config).stdout)

    def test_a_damaged_snapshot_is_refused_and_kept(self) -> None:
        self.place("static")
        snapshot = pathlib.Path(self.data, FIRST_SNAPSHOT)
        damaged = snapshot.read_bytes()[:-1]
        snapshot.write_bytes(damaged)
        done = run("server", self.config(**STATIC))
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(f"{snapshot} is damaged", done.stdout + done.stderr)
        self.assertEqual(snapshot.read_bytes(), damaged)


class Upgrade(NodeTest):
    def test_a_new_cluster_has_the_newest_levels(self) -> None:
        self.assertEqual(finalized_levels(self.dev().port), OF_4_4)

    def test_old_data_keeps_its_levels_until_the_operator_raises_them(self) -> None:
        shutil.copytree(pathlib.Path(FIXTURES, "data_format_1"), self.data)
        node = self.dev()
        self.assertEqual(finalized_levels(node.port), OF_4_3)
        self.assertEqual(node.stop(), 0)

        # The new directory comes first, and is formatted with the newest levels.
        config = self.config(log_dirs=f"{self.folder}/added,{self.data}", metadata_log_dir=self.data)
        (cluster_id,) = re.findall(r"cluster.id=(\S+)", pathlib.Path(self.data, "meta.properties").read_text(encoding="utf-8"))
        self.assertIn(f"Formatted {self.folder}/added ", run("format", "-t", cluster_id, "-c", config, "--standalone", "--ignore-formatted").stdout)
        node = self.server(config)
        self.assertEqual(finalized_levels(node.port), OF_4_3)

        raised = run("features", "--bootstrap-server", node.bootstrap, "upgrade", "--release-version", "4.4")
        self.assertEqual(raised.returncode, 0, raised.stdout + raised.stderr)
        until(PATIENCE, "the raised levels", lambda: finalized_levels(node.port) == OF_4_4)

    def test_a_replaced_controller_takes_the_levels_of_the_cluster_also_as_its_leader(self) -> None:
        with contextlib.closing(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), roles=BOTH)) as cluster:
            cluster.format(*LEVELS_OF_4_3)
            cluster.start((1, 2))
            replaced = cluster.nodes[3]
            shutil.rmtree(replaced.data)
            replaced.format(cluster.cluster_id)
            self.assertEqual(bootstrap_levels(replaced), OF_4_4)
            self.assertEqual(finalized_levels(cluster.nodes[1].port), OF_4_3)
            cluster.start([3])
            # Highwater 1.0.0 would not start on the file as it was.
            until(PATIENCE, "lowered bootstrap levels", lambda: bootstrap_levels(replaced) == OF_4_3)

            # Node 3 must win the election, because the only other voter lacks its last records.
            cluster.end(2)
            cluster.create_topic("newer", [[3]])
            cluster.kill(1)
            cluster.start([2])
            self.assertEqual(cluster.leader(), 3)
            self.assertEqual(finalized_levels(replaced.port), OF_4_3)


if __name__ == "__main__":
    unittest.main(verbosity=2)
