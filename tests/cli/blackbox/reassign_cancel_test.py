"""kafka-reassign-partitions with moves that cannot finish, because their target is down or their throttle is 1 byte/s."""

import json
import os
import subprocess
import unittest
from pathlib import Path

from tests.cli.support.tools import ToolTest
from tests.harness.clusters import Cluster, placement_of
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.storage.tiering import Partition
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, produce_when_led


class Cancel(ToolTest):
    def reassign(self, action: str, moves: list[dict[str, object]], *words: str, status: int = 0) -> str:
        plan = self.file("plan.json", json.dumps({"partitions": [{"partition": 0} | move for move in moves]}))
        return self.tool("reassign-partitions", action, "--reassignment-json-file", plan, *words, status=status).stdout

    def running(self) -> list[str]:
        return self.tool("reassign-partitions", "--list").stdout.splitlines()[1:]

    def test_only_the_reassignments_in_the_file_are_cancelled(self) -> None:
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}, roles={1: BOTH, 2: "broker"}))
        self.port = cluster.nodes[1].port
        cluster.end(2)
        for topic in "jobs", "mails":
            cluster.create_topic(topic, [[1]])
            Partition(self.port, topic).reassign([2])
        both = [f"{topic}-0: replicas: 2,1. adding: 2. removing: 1." for topic in ("jobs", "mails")]
        self.assertEqual(self.running(), both)
        jobs = [{"topic": "jobs", "replicas": [2]}]
        self.assertIn("Use --additional", self.reassign("--execute", [{"topic": "jobs", "replicas": [1]}], status=1))
        self.assertNotIn("Clearing", self.reassign("--verify", jobs))

        # The file of --generate, which is easily mistaken for the plan, has no partitions.
        cancel = ("reassign-partitions", "--cancel", "--preserve-throttles", "--reassignment-json-file")
        self.assertIn("None of the specified partition reassignments are active", self.tool(*cancel, self.file("empty.json", '{"partitions": []}')).stdout)
        done = self.tool(*cancel, self.file("topics.json", '{"version": 1, "topics": [{"topic": "jobs"}]}'), status=1)
        self.assertIn('the field "topics" is none of', done.stdout + done.stderr)
        self.assertEqual(self.running(), both)
        # Under Apache's name, the opposite mistake keeps Apache's result.
        done = subprocess.run([Path(BINARY).with_name("kafka-reassign-partitions"), "--bootstrap-server", f"127.0.0.1:{self.port}", "--generate",
                               "--broker-list", "1", "--topics-to-move-json-file", self.file("empty.json", '{"partitions": []}')],
                              capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual((done.returncode, 'the field "partitions" is none of' in done.stderr), (0, True), done.stderr)

        self.assertIn("Successfully cancelled partition reassignment for: jobs-0\n", self.reassign("--cancel", jobs))
        self.assertEqual(self.running(), both[1:])
        until(PATIENCE, "the former replicas", lambda: placement_of(cluster, "jobs").replicas == [1])
        until(PATIENCE, "the report", lambda: "replica set is 1 rather than 2" in self.reassign("--verify", jobs))

    def test_a_cancelled_move_between_directories_leaves_the_log_where_it_was(self) -> None:
        directories = [os.path.join(self.folder, name) for name in ("first", "second")]
        cluster = self.enterContext(Cluster(self.folder, BINARY, None, {1: "highwater"}, {"log.dirs": ",".join(directories)}, roles=BOTH))
        self.port = cluster.nodes[1].port
        cluster.create_topic("jobs", [[1]])
        with Connection(self.port) as connection:
            for _ in range(8):
                produce_when_led(connection, "jobs", 0, [b"x" * 900_000])
        source, target = sorted(directories, key=lambda path: not os.path.isdir(os.path.join(path, "jobs-0")))
        move = [{"topic": "jobs", "replicas": [1], "log_dirs": [target]}]

        def is_throttled() -> bool:
            return "replica.alter.log.dirs.io.max.bytes.per.second=1 " in self.tool("configs", "--describe", "--broker", "1").stdout

        # The broker must have the throttle before the move begins.
        self.reassign("--execute", [move[0] | {"log_dirs": [source]}], "--replica-alter-log-dirs-throttle", "1")
        until(PATIENCE, "the throttle", is_throttled)
        self.assertIn(f"Successfully started moving log directory to {target}", self.reassign("--execute", move))
        until(PATIENCE, "the move", lambda: "jobs-0-1 is still in progress" in self.reassign("--verify", move, "--preserve-throttles"))
        self.assertNotIn("Clearing", self.reassign("--verify", move))

        self.assertIn(f"Successfully started moving log directory to {source}", self.reassign("--cancel", move))
        until(PATIENCE, "the end of the move", lambda: f"is not being moved from log dir {source}" in self.reassign("--verify", move, "--preserve-throttles"))
        until(PATIENCE, "the end of the throttle", lambda: not is_throttled())
        self.assertEqual(self.tool("get-offsets", "--topic", "jobs").stdout, "jobs:0:8\n")


if __name__ == "__main__":
    unittest.main()
