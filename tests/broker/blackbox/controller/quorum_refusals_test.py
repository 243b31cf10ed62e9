"""A voter whose directory is not what it was ends with a sentence that names the file, and leaves it as it is; the two others go
on without it."""

import os
import re
import shutil
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import CONTROLLER, Cluster
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.servers import Process
from tests.harness.wire.kafka_wire import Connection

IDS = (1, 2, 3)


def kept_files(folder: str) -> dict[str, bytes]:
    """What nobody can make anew."""
    found = {}
    for place, _, names in os.walk(folder):
        for name in names:
            if not name.endswith((".log", ".checkpoint", ".properties", "quorum-state")):
                continue
            with open(os.path.join(place, name), "rb") as file:
                found[os.path.relpath(file.name, folder)] = file.read()
    return found


def overwrite(path: str, text: str) -> None:
    with open(path, "w", encoding="utf-8") as file:
        file.write(text)


def text_of(path: str) -> str:
    with open(path, encoding="utf-8") as file:
        return file.read()


class Refusals(NodeTest):
    def quorum(self, dynamic: bool) -> Cluster:
        quorum = Cluster(self.folder, BINARY, None, dict.fromkeys(IDS, "highwater"), roles=BOTH, dynamic=dynamic)
        self.addCleanup(quorum.close)
        quorum.format()
        return quorum

    def refused_start(self, quorum: Cluster, number: int, *words: str) -> None:
        """Ends by itself with one sentence, and what lay there is as it was."""
        member = quorum.nodes[number]
        before = kept_files(member.data)
        log = os.path.join(self.folder, "refused.log")
        process = Process([BINARY, "server", member.config], log)
        self.addCleanup(process.kill)
        self.assertEqual(process.wait(), 1, process.output)
        told = re.findall(r"(?m)^highwater: (.*)$", process.output)
        self.assertEqual(len(told), 1, process.output)
        for word in words:
            self.assertIn(word, told[0])
        after = kept_files(member.data)
        self.assertEqual([name for name in before if after.get(name) != before[name]], [])
        os.remove(log)

    def goes_on(self, quorum: Cluster, topic: str) -> None:
        with Connection(quorum.running()[0].port) as client:
            self.assertEqual(client.create_topic(topic, 1), 0)

    def test_a_directory_id_that_was_changed(self) -> None:
        quorum = self.quorum(dynamic=True)
        quorum.start()
        quorum.end(2)
        properties = os.path.join(quorum.nodes[2].data, "meta.properties")
        whole = text_of(properties)
        other = run("format", "--random-uuid").stdout.strip()
        overwrite(properties, re.sub(r"(?m)^directory\.id=.*$", f"directory.id={other}", whole))
        self.refused_start(quorum, 2, "node 2 is a voter", other, "meta.properties")
        self.goes_on(quorum, "without")
        overwrite(properties, whole)
        quorum.start([2])

    def test_a_voter_of_another_cluster(self) -> None:
        quorum = self.quorum(dynamic=False)
        stranger = quorum.nodes[1]
        shutil.rmtree(stranger.data)
        other = stranger.format()
        quorum.start([2, 3])
        self.refused_start(quorum, 1, "belongs to another cluster", other)
        self.goes_on(quorum, "without")

    def test_a_controller_that_was_formatted_again_with_the_same_cluster_id(self) -> None:
        with Cluster(self.folder, BINARY, None, {1: "highwater"}) as cluster:
            controller, broker = cluster.nodes[CONTROLLER], cluster.nodes[1]
            cluster.create_topic("kept", [[1]])
            cluster.end(1)
            cluster.end(CONTROLLER)
            os.rename(controller.data, controller.data + ".backup")
            controller.format(cluster.cluster_id)
            controller.start()
            self.refused_start(cluster, 1, "the controllers have lost metadata", broker.metadata)

            cluster.end(CONTROLLER)
            shutil.rmtree(controller.data)
            os.rename(controller.data + ".backup", controller.data)
            cluster.start()
            cluster.create_topic("later", [[1]])
            self.assertIn("kept-0", os.listdir(broker.data))


if __name__ == "__main__":
    unittest.main(verbosity=2)
