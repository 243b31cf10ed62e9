"""kafka-cluster and kafka-metadata-quorum: API versions, and the registrations of controllers."""

import re
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH, LEVELS_OF_4_3, Node
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until


class ClusterTools(NodeTest):
    def test_api_versions_replaces_the_deprecated_tool_and_a_low_level_is_named(self) -> None:
        node = Node(self.folder, BINARY)
        node.format(None, *LEVELS_OF_4_3)
        self.addCleanup(node.kill)
        node.start()
        new, old = (run(*tool, "--bootstrap-server", node.bootstrap) for tool in (("cluster", "api-versions"), ("broker-api-versions",)))
        self.assertIn("\tProduce(0): 0 to ", new.stdout)
        self.assertEqual((old.returncode, old.stdout, new.stderr), (0, new.stdout, ""))
        self.assertIn("'kafka-cluster.sh api-versions'", old.stderr)
        self.assertRegex(run("cluster", "api-versions", "--bootstrap-controller", node.controller).stdout, r"(?s)Produce\(0\): UNSUPPORTED.*Vote\(52\): 0")
        refused = run("cluster", "unregister-controller", "--bootstrap-server", node.bootstrap, "--id", "9")
        self.assertEqual(("does not support" in refused.stdout, "metadata.version 4.4-IV2" in refused.stderr), (True, True), refused)

    def test_a_removed_controller_is_unregistered(self) -> None:
        roles = {1: BOTH, 2: "controller", 3: "controller"}
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, dict.fromkeys(roles, "highwater"), roles=roles, dynamic=True))
        controller = ("--bootstrap-controller", cluster.nodes[1].controller)

        def is_registered(*numbers: str) -> bool:
            return tuple(sorted(re.findall(r"(?m)^\d+", run("cluster", "list-endpoints", *controller).stdout))) == numbers

        until(PATIENCE, "three registrations", lambda: is_registered("1", "2", "3"))
        gone = 2 if cluster.leader() == 3 else 3
        cluster.kill(gone)
        remove = ("metadata-quorum", *controller, "remove-controller", "-i", str(gone), "-d", cluster.nodes[gone].directory_id(), "--unregister")
        self.assertIn(f"DRY RUN of unregistering KRaft controller {gone}\n", run(*remove, "--dry-run").stdout)
        done = run(*remove)
        self.assertRegex(done.stdout, f"^Removed KRaft controller {gone} with .*\nUnregistered KRaft controller {gone}\n$", done.stderr)
        until(PATIENCE, "the end of the registration", lambda: is_registered("1", str(5 - gone)))
        self.refused(run(*remove), 1, "Failed to remove KRaft voter", f"unregister-controller --id {gone}")
        again = run("cluster", "unregister-controller", *controller, "--id", str(gone))
        self.assertEqual((again.returncode, "ControllerIdNotRegisteredException" in again.stderr), (1, True), again)


if __name__ == "__main__":
    unittest.main()
