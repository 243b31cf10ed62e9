"""Five controllers do without any two of them, whoever they are, and go on from there when these come back."""

import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

IDS = (1, 2, 3, 4, 5)
NO_ERROR, TOPIC_EXISTS = 0, 36


class FiveControllers(NodeTest):
    def make(self, quorum: Cluster, name: str) -> None:
        """Through a node that lives, as soon as there is a controller."""
        with Connection(quorum.running()[0].port) as client:
            until(PATIENCE, f"topic {name}", lambda: client.create_topic(name, 1, 10_000) in (NO_ERROR, TOPIC_EXISTS))

    def test_two_of_five_die_one_after_the_other(self) -> None:
        for dynamic in (False, True):
            quorum = Cluster(f"{self.folder}/{dynamic}", BINARY, None, dict.fromkeys(IDS, "highwater"), roles=BOTH, dynamic=dynamic)
            with self.subTest(dynamic=dynamic), quorum:
                names = ["first"]
                self.make(quorum, names[0])
                for _ in range(2):
                    dead = []
                    for _ in range(2):
                        dead.append(quorum.leader())
                        quorum.kill(dead[-1])
                        names.append(f"without-{'-'.join(map(str, dead))}-{len(names)}")
                        self.make(quorum, names[-1])
                    quorum.start(dead)
                for member in quorum.running():
                    with Connection(member.port) as client:
                        until(PATIENCE, f"node {member.number} knowing every topic", lambda client=client: all(
                            error == NO_ERROR for error, _ in client.metadata(names, create=False)[1].values()))


if __name__ == "__main__":
    unittest.main(verbosity=2)
