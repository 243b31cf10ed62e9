"""Each server starts on directories that the other formatted and that never ran."""

import contextlib
import os
import unittest

from tests.broker.support.feature_levels import OF_4_3, OF_4_4, finalized_levels, scram_users
from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH, LEVELS_OF_4_3, OTHER
from tests.harness.paths import BINARY
from tests.harness.servers import Apache, apache_jars
from tests.harness.wire.sasl_client import scram_arguments

APART = {1: "controller", 2: "controller", 3: "broker"}


class Formatting(NodeTest):
    def check(self, formatter: str, roles: dict[int, str], levels: dict[str, int], *options: str, release: tuple[str, ...] = ()) -> None:
        apache = Apache(apache_jars(*release), self.folder, ["-XX:TieredStopAtLevel=1"])
        for dynamic in (False, True):
            folder = os.path.join(self.folder, f"dynamic-{dynamic}")
            kinds = dict.fromkeys(roles, formatter)
            with self.subTest(dynamic=dynamic), contextlib.closing(Cluster(folder, BINARY, apache, kinds, roles=roles, dynamic=dynamic)) as cluster:
                cluster.format(*options, *scram_arguments("alice"))
                for node in cluster.nodes.values():
                    node.kind = OTHER[formatter]
                cluster.start()
                port = cluster.brokers()[0].port
                self.assertEqual((finalized_levels(port), scram_users(port)), (levels, ["alice"]))

    def test_highwater_starts_on_what_apache_formatted(self) -> None:
        self.check("apache", APART, OF_4_4)

    def test_apache_starts_on_what_highwater_formatted(self) -> None:
        self.check("highwater", {1: BOTH}, OF_4_4)

    def test_apache_4_3_starts_on_what_was_formatted_for_it(self) -> None:
        self.check("highwater", {1: BOTH}, OF_4_3, *LEVELS_OF_4_3, release=("4.3",))


if __name__ == "__main__":
    unittest.main(verbosity=2)
