"""Runs a command on a pseudo-terminal."""

import os
import pty
import select
import subprocess
import unittest

from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until


class Terminal:
    """A command whose input and output are a terminal."""

    def __init__(self, test: unittest.TestCase, *arguments: str) -> None:
        self.descriptor, theirs = pty.openpty()
        self.process = subprocess.Popen([BINARY, *arguments], stdin=theirs, stdout=theirs, stderr=theirs)
        self.text = ""
        test.addCleanup(os.close, theirs)
        test.addCleanup(os.close, self.descriptor)
        test.addCleanup(self.process.wait)
        test.addCleanup(self.process.kill)

    def wait_for(self, words: str) -> str:
        def sees() -> bool:
            while select.select([self.descriptor], [], [], 0)[0]:
                self.text += os.read(self.descriptor, 65536).decode()
            return words in self.text

        until(PATIENCE, words, sees)
        return self.text
