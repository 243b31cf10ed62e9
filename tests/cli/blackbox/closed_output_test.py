"""No command aborts because its output cannot be written."""

import os
import subprocess
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE


class ClosedOutput(NodeTest):
    def status(self, output: int, *words: str, inherits_ignored_sigpipe: bool = False) -> int:
        return subprocess.run([BINARY, *words], cwd=self.folder, stdin=subprocess.DEVNULL, stdout=output, stderr=output, timeout=PATIENCE,
                              restore_signals=not inherits_ignored_sigpipe).returncode

    def test_the_status_is_that_without_the_pipe(self) -> None:
        node = self.dev()
        reader, closed = os.pipe()
        os.close(reader)
        self.addCleanup(os.close, closed)
        second_dev = ("dev", "--data", self.data, "--port", "0", "--no-services")
        self.assertEqual(self.status(closed, *second_dev), 1)
        for words in (second_dev, ("server", "absent"), ("keys",), ("format",), ("storage", "info", "-c", "absent"), ("init", "--from", "absent"),
                      ("backup", "absent", "--verify"), ("restore", "absent", "-c", "absent"), ("accept-loss", "-c", "absent", "--all"),
                      ("journal", "replay", "absent"), ("absent",), ("--help",), ("topic", "-b", node.bootstrap), ("topics", "--absent")):
            with self.subTest(words=words):
                self.assertEqual(self.status(closed, *words, inherits_ignored_sigpipe=True), self.status(subprocess.DEVNULL, *words))

    def test_a_full_disk_is_an_error(self) -> None:
        with open("/dev/full", "wb") as full:
            for words in (("keys",), ("format", "--random-uuid")):
                self.assertEqual(self.status(full.fileno(), *words), 1, words)


if __name__ == "__main__":
    unittest.main()
