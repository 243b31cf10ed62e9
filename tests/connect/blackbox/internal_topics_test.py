"""A worker that may not create its topics, and connect-internal-topics."""

import os
import subprocess
import unittest

from tests.harness.connect.connect_api import SOURCE, append, cluster_settings, create, status, wait_for_records, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.services import Platform, write_properties
from tests.harness.waiting import PATIENCE


class InternalTopics(unittest.TestCase):
    def setUp(self) -> None:
        self.platform = self.enterContext(Platform(BINARY))
        self.settings = self.platform.settings("connect") | cluster_settings("w") | {
            "internal.topics.automatic.creation.enable": "false", "offset.storage.segment.ms": 99_000, "highwater.file.allowed.paths": self.platform.folder}

    def file(self, changes: dict[str, object]) -> str:
        return write_properties(os.path.join(self.platform.folder, "worker.properties"), self.settings | changes)

    def create_topics(self, path: str) -> subprocess.CompletedProcess[str]:
        script = os.path.join(os.path.dirname(BINARY), "connect-internal-topics.sh")
        return subprocess.run([script, "create", "--worker-config", path], capture_output=True, text=True, timeout=PATIENCE)

    def test_a_worker_uses_the_topics_of_the_tool_and_creates_none(self) -> None:
        stopped = self.platform.command("connect", self.file({"listeners": "http://127.0.0.1:0"}))
        self.assertEqual(stopped.returncode, 1, stopped)
        self.assertRegex(stopped.stdout + stopped.stderr, r"Topic w-\w+ does not exist.*connect-internal-topics")
        self.assertNotIn("w-", self.platform.tool("topics", "--list"))
        for words in "Created internal topic", "Internal topic already exists":
            done = self.create_topics(self.file({}))
            self.assertEqual((done.returncode, done.stdout.count(f"{words}: w-"), done.stderr), (0, 3, ""))
        self.assertRegex(self.platform.tool("topics", "--describe", "--topic", "w-offset"), r"PartitionCount: 2.*cleanup.policy=compact.*segment.ms=99000")

        worker = self.platform.start("connect", self.settings)
        self.assertNotIn("no effect", worker.output)
        source = {"connector.class": SOURCE, "file": os.path.join(self.platform.folder, "in.txt"), "topic": "lines"}
        append(source["file"], "one\n")
        create(worker, "own", source | {"offsets.storage.topic": "own-offsets"})
        wait_for_states(worker, "own", "RUNNING", "FAILED")
        self.assertIn("Topic own-offsets does not exist", status(worker, "own")["tasks"][0]["trace"])
        self.platform.tool("topics", "--create", "--topic", "own-offsets", "--config", "cleanup.policy=compact")
        worker.post("/connectors/own/restart?includeTasks=true")
        wait_for_records(self.platform.bootstrap, "lines", 1)

    def test_a_bad_file_and_an_unsuitable_topic_have_their_exit_statuses(self) -> None:
        self.assertEqual(self.create_topics(os.path.join(self.platform.folder, "absent")).returncode, 2)
        done = self.create_topics(self.file({"status.storage.topic": "w-config"}))
        self.assertEqual((done.returncode, "must differ" in done.stderr), (2, True), done)
        self.platform.tool("topics", "--create", "--topic", "w-config")
        done = self.create_topics(self.file({}))
        self.assertEqual((done.returncode, "set cleanup.policy=compact" in done.stderr), (3, True), done)


if __name__ == "__main__":
    unittest.main()
