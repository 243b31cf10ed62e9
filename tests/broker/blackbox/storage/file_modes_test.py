"""A node with its own user: a write-protected backup on its disk, and a log directory that belongs to root and a group."""

import os
import shutil
import subprocess
import unittest
from pathlib import Path

from tests.harness.cases.node_case import STARTED, NodeTest
from tests.harness.faults import damage
from tests.harness.node import Node, format_directories
from tests.harness.paths import BINARY
from tests.harness.storage.tiering import Partition
from tests.harness.waiting import PATIENCE
from tests.harness.wire.kafka_wire import Connection, produce_when_led

USER = 65534
AS_USER = ("setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups")


@unittest.skipUnless(os.geteuid() == 0, "needs two users")
class FileModes(NodeTest):
    def setUp(self):
        super().setUp()
        os.chmod(self.folder, 0o777)
        os.mkdir(self.data)
        os.chown(self.data, 0, USER)
        os.chmod(self.data, 0o2775)  # as Kubernetes' fsGroup makes it
        self.program = shutil.copy(BINARY, self.folder)  # the tree may lie where that user cannot go
        self.backup = os.path.join(self.folder, "backup")
        self.node = Node(self.folder, BINARY, {"log.flush.offset.checkpoint.interval.ms": 3_600_000})
        self.addCleanup(self.node.kill)
        self.node.command = [*AS_USER, self.program, "server", self.node.config]
        format_directories([*AS_USER, self.program], self.node.config, None, "--standalone")
        self.node.start().wait_for(STARTED)
        self.log = Partition(self.node.port, "t")
        self.log.create({"internal.segment.bytes": 3000})
        self.values = []
        self.write(20)
        self.succeed("backup", "-c", self.node.config, self.backup)

    def command(self, *arguments, before=AS_USER):
        return subprocess.run([*before, self.program, *arguments], capture_output=True, text=True, timeout=PATIENCE)

    def succeed(self, *arguments):
        done = self.command(*arguments)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def write(self, count):
        with Connection(self.node.port) as client:
            for _ in range(count):
                self.values.append(b"%0500d" % len(self.values))
                self.assertEqual(produce_when_led(client, "t", 0, self.values[-1:])[0], 0)

    def protect(self, path):
        subprocess.run(["chmod", "-R", "a-w", path], check=True, timeout=PATIENCE)

    def start_and_check(self):
        self.node.start().wait_for(STARTED)
        self.write(3)
        self.assertEqual(self.log.values(), self.values)
        self.succeed("backup", "--verify", self.backup)

    def test_a_protected_backup_does_not_stop_the_node_and_stays_protected(self):
        self.node.stop()
        self.protect(self.backup)
        first = damage.segments(self.node, "t-0")[0]
        self.assertEqual(os.stat(first).st_mode & 0o222, 0)
        self.start_and_check()
        self.assertEqual(os.stat(first).st_nlink, 2)
        self.assertFalse([path for path in Path(self.backup).rglob("*") if path.stat().st_mode & 0o222])

    def test_protected_segments_that_recovery_or_producers_must_write_are_copied(self):
        self.node.kill()
        self.protect(self.backup)
        self.start_and_check()
        self.node.stop()
        self.protect(damage.segments(self.node, "t-0")[-1])
        self.start_and_check()

    def test_the_user_of_the_node_restores_into_a_directory_of_root_and_root_is_refused(self):
        self.node.stop()
        subprocess.run(["find", self.data, "-mindepth", "1", "-delete"], check=True, timeout=PATIENCE)
        self.refused(self.command("restore", "-c", self.node.config, self.backup, before=()), 1, f"ran as user id {USER}")
        self.assertEqual(os.listdir(self.data), [])
        self.succeed("restore", "-c", self.node.config, self.backup)
        self.start_and_check()


if __name__ == "__main__":
    unittest.main()
