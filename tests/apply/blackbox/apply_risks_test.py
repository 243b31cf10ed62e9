"""`apply` before a setting that expires records or lowers durability: a question on a terminal, a warning elsewhere."""

import os
import pty
import subprocess
import unittest
from contextlib import suppress
from pathlib import Path

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE


def topic(settings):
    return f"topics: {{orders: {{config: {{{settings}}}}}}}"


class Risks(NodeTest):
    def setUp(self):
        super().setUp()
        self.bootstrap = self.dev().bootstrap

    def apply(self, text, *options, typed=None, status=0):
        path = Path(self.folder, "cluster.yaml")
        path.write_text(text)
        ours, theirs = pty.openpty() if typed else os.pipe()
        self.addCleanup(os.close, ours)
        if typed:
            os.write(ours, typed)
        done = subprocess.run([BINARY, "apply", path, "-b", self.bootstrap, *options], stdin=theirs if typed else subprocess.DEVNULL,
                              stdout=theirs, stderr=theirs, timeout=PATIENCE)
        os.close(theirs)
        printed = ""
        with suppress(OSError):  # a terminal ends with EIO
            while data := os.read(ours, 4096):
                printed += data.decode()
        self.assertEqual(done.returncode, status, printed)
        return printed

    def test_a_terminal_is_asked_and_a_script_needs_yes(self):
        self.apply(topic("retention.ms: -1"))
        self.assertIn("records older than 10 minutes", self.apply(topic("retention.ms: 604800"), typed=b"n\n", status=1))
        self.assertIn("-1 -> 604800", self.apply(topic("retention.ms: 604800"), typed=b"y\n"))
        self.assertIn("Made 1 change", self.apply(topic("retention.ms: 500000"), "--yes", typed=b"n\n"))
        self.assertIn("Made 1 change", self.apply(topic("retention.ms: 1e+06"), typed=b"n\n"))
        self.assertRegex(self.apply(topic("retention.ms: 400000"), status=1), r"(?s)1000000 -> 400000.*topic orders can lose records.*Add --yes")

    def test_a_value_is_compared_with_the_one_in_effect(self):
        self.assertNotIn("min.insync.replicas", run("export", "-b", self.bootstrap).stdout)
        self.apply("settings: {min.insync.replicas: 2}\n" + topic(""))
        self.assertIn("min.insync.replicas: 2", run("export", "-b", self.bootstrap).stdout)
        risky = ("retention.ms: 604799999", "retention.bytes: 9", "cleanup.policy: compact", "min.insync.replicas: 1", "log.durability: page-cache",
                 "unclean.leader.election.enable: true")
        for text in (*map(topic, risky), "settings: {min.insync.replicas: 1}", "settings: {log.retention.ms: 604799999}"):
            self.assertIn("warning: ", self.apply(text, "--dry-run"))
        self.apply(topic("min.insync.replicas: 2"))
        self.assertIn("No changes", self.apply("settings: {}\n" + topic(""), "--prune", "settings"))
        self.assertNotRegex(run("export", "-b", self.bootstrap).stdout, r"\sreplicas:")
        harmless = topic("retention.ms: 604800000, retention.bytes: -1, cleanup.policy: delete, min.insync.replicas: 3, remote.storage.enable: false")
        self.assertNotIn("warning", self.apply("settings: {log.retention.ms: 604800000}\n" + harmless, "--dry-run"))


if __name__ == "__main__":
    unittest.main()
