"""`highwater accept-loss __cluster_metadata-0`, when no voter has a sound metadata log."""

import glob
import os
import shutil
import struct
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.clusters import CONTROLLER, Cluster
from tests.harness.faults import damage
from tests.harness.node import BOTH, Node
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, fetch_when_led, produce_when_led, record_batch

METADATA = "__cluster_metadata-0"
UNKNOWN_TOPIC = 3


def accept(node, *options):
    return run("accept-loss", "-c", node.config, METADATA, *options)


def bytes_of(batch):
    return damage.content(batch.path)[batch.position : batch.position + batch.size]


def creation_of(node, topic):
    return next((batch for batch in damage.batches(node, METADATA) if topic.encode() in bytes_of(batch)), None)


def files_in(folder):
    return {name: damage.content(os.path.join(folder, name)) for name in os.listdir(folder)}


def topic_error(node, topic):
    with Connection(node.port) as client:
        return client.metadata([topic], create=False)[1][topic][0]


class OnlyVoter(NodeTest):
    def setUp(self):
        super().setUp()
        self.node = Node(self.folder, BINARY, {"highwater.cores": "1"})
        self.addCleanup(self.node.kill)
        self.node.format()
        with self.node.start().connect() as client:
            for topic in ("kept", "damaged", "forgotten"):
                client.create_topic(topic, 1)
                produce_when_led(client, topic, 0, [b"first"])

    def test_the_sound_part_is_kept_and_the_rest_is_named_and_set_aside(self):
        self.node.stop()
        with self.node.start().connect() as client:
            produce_when_led(client, "kept", 0, [b"second"])
            producer, _ = client.producer_id()
        self.node.stop()
        batch, last = creation_of(self.node, "damaged"), damage.batches(self.node, METADATA)[-1]
        end = last.offset + struct.unpack_from(">i", bytes_of(last), 23)[0]
        damage.flip([damage.last_byte(batch)])
        refused = run("server", self.node.config)
        self.assertIn(f"highwater accept-loss -c CONFIG {METADATA}", refused.stdout + refused.stderr)

        before, former = self.tree(), files_in(self.node.metadata)
        preview = accept(self.node, "--dry-run").stdout
        self.assertEqual(self.tree(), before)
        report = accept(self.node).stdout
        for words in (f"{batch.path} is damaged at byte {batch.position}", f"is intact up to offset {batch.offset - 1} ",
                      f"Offsets {batch.offset} to {end} are lost", "1 ProducerIdsRecord", "-stray: forgotten\n"):
            self.assertIn(words, preview)
            self.assertIn(words, report)
        self.assertEqual(files_in(report.split()[-1]), former)
        self.assertIn("no loss was found", accept(self.node).stdout)

        with self.node.start().connect() as client:
            self.assertEqual(produce_when_led(client, "kept", 0, [b"third"]), (0, 2))
            self.assertIn(b"first", fetch_when_led(client, "kept", 0, 0)[2])
            self.assertGreater(client.producer_id()[0], producer)
            self.assertEqual(client.create_topic("new", 1), 0)
        self.assertEqual(topic_error(self.node, "forgotten"), UNKNOWN_TOPIC)
        self.node.stop()
        epochs = [struct.unpack_from(">i", bytes_of(one), 12)[0] for one in damage.batches(self.node, "kept-0")]
        self.assertEqual(epochs, sorted(set(epochs)))
        (stray,) = glob.glob(f"{self.data}/forgotten-0.*-stray/*.log")
        self.assertIn(b"first", damage.content(stray))
        with self.node.start().connect() as client:
            self.assertEqual(produce_when_led(client, "new", 0, [b"first"]), (0, 0))

    def test_a_missing_log_needs_a_copy_and_bad_input_changes_nothing(self):
        self.refused(accept(self.node), 1, "stop the node")
        self.node.stop()
        backup = shutil.copytree(self.node.metadata, os.path.join(self.folder, "backup"))
        self.assertIn("no loss was found", accept(self.node).stdout)
        self.node.start()
        self.node.stop()
        shutil.rmtree(self.node.metadata)
        before = self.tree()
        self.refused(accept(self.node), 1, "No metadata is left", "--from")
        self.refused(accept(self.node, "--from", backup + "-typo"), 1, "backup-typo has no intact part")
        self.refused(accept(self.node, "--from", f"{self.data}/kept-0"), 1, "kept-0/00000000000000000000.log cannot be applied")
        self.refused(accept(self.node, "kept-0"), 1, "alone")
        self.refused(run("accept-loss", "-c", self.node.config, "kept-0", "--from", backup), 1, f"only to {METADATA}")
        self.assertEqual(self.tree(), before)
        self.assertIn("the loss is accepted", accept(self.node, "--from", backup).stdout)
        with self.node.start().connect() as client:
            self.assertEqual(produce_when_led(client, "forgotten", 0, [b"second"]), (0, 1))


class Quorum(NodeTest):
    def test_one_command_on_one_of_three_damaged_voters_restores_the_cluster(self):
        roles = {1: BOTH, 2: BOTH, CONTROLLER: "controller", 3: "broker"}
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, dict.fromkeys(roles, "highwater"), {"highwater.cores": "1"}, roles=roles))
        nodes = cluster.nodes
        for topic in ("kept", "second", "third", "forgotten"):
            damage.create(cluster, topic, [[1, 2, 3]])
        damage.write(cluster, "kept", 0, [record_batch([b"first"])])
        for node in nodes.values():
            until(PATIENCE, "the last topic on disk", lambda node=node: creation_of(node, "forgotten"))
        cluster.end(3)
        for node in cluster.voters():
            node.kill()
        for number, topic in ((1, "second"), (2, "second"), (CONTROLLER, "third")):
            damage.flip([damage.last_byte(creation_of(nodes[number], topic))])
        self.refused(accept(nodes[1]), 1, "Start all controllers")
        for node in cluster.voters():
            node.launch()
        for node in cluster.voters():
            node.process.wait_for(f"highwater accept-loss --dry-run -c CONFIG {METADATA}")
        for node in cluster.voters():
            node.kill()

        self.refused(accept(nodes[3]), 1, "not a controller")
        self.assertIn("no loss was found", accept(nodes[3], "--dry-run").stdout)
        self.assertIn("-stray: third, forgotten\n", accept(nodes[1], "--dry-run").stdout)
        self.assertIn("-stray: forgotten\n", accept(nodes[CONTROLLER]).stdout)
        cluster.start()
        damage.write(cluster, "kept", 0, [record_batch([b"second"])])
        damage.wait_in_sync(cluster, "second")
        for node in cluster.brokers():
            self.assertEqual(damage.read_committed(node, "kept", 2), [b"first", b"second"])
            self.assertEqual(topic_error(node, "forgotten"), UNKNOWN_TOPIC)
            self.assertNotIn("is suspect", node.process.output)
        cluster.end(CONTROLLER)
        self.assertIn(cluster.leader(), (1, 2))
        damage.create(cluster, "new", [[1, 2, 3]])


if __name__ == "__main__":
    unittest.main(verbosity=2)
