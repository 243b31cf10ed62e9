"""The tools when something is wrong: a reader that has gone, ^C, a server that is silent, text that would move a terminal."""

import os
import pty
import select
import signal
import socket
import subprocess
import termios
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until


def tool(name: str) -> str:
    return os.path.join(os.path.dirname(BINARY), name)


class ToolErrors(NodeTest):
    def run_tool(self, name: str, *arguments: str, data: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([tool(name), *arguments], input=data, capture_output=True, text=True, timeout=PATIENCE)

    def test_a_reader_that_has_gone_is_no_failure(self) -> None:
        node = self.dev()
        with node.connect() as connection:
            self.assertEqual(connection.create_topic("orders", 1), 0)
        reader, writer = os.pipe()
        os.close(reader)
        for arguments in (["--list"], ["--describe"]):
            ended = subprocess.run([tool("kafka-topics"), "--bootstrap-server", f"127.0.0.1:{node.port}", *arguments],
                                   stdout=writer, stderr=subprocess.PIPE, text=True, timeout=PATIENCE)
            self.assertEqual((ended.returncode, ended.stderr), (0, ""))
        os.close(writer)

    def test_interrupted_tools_end_as_interrupted(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as silent:
            place = f"127.0.0.1:{silent.getsockname()[1]}"
            for name, arguments in (("kafka-topics", ["--list"]), ("kafka-acls", ["--list"]), ("kafka-transactions", ["list"]),
                                    ("kafka-console-consumer", ["--topic", "orders"])):
                running = subprocess.Popen([tool(name), "--bootstrap-server", place, *arguments], stdout=subprocess.PIPE,
                                           stderr=subprocess.PIPE, text=True)
                silent.accept()[0].close()
                running.send_signal(signal.SIGINT)
                out, err = running.communicate(timeout=PATIENCE)
                # A shell tells both as 130.
                self.assertIn(running.returncode, (-signal.SIGINT, 128 + signal.SIGINT), name)
                self.assertEqual(out, "")
                self.assertLessEqual(len(err.splitlines()), 2, err)

    def test_names_with_control_characters_stay_text(self) -> None:
        node = self.dev()
        place = f"127.0.0.1:{node.port}"
        bold = "\x1b[1mreaders\n"
        self.run_tool("kafka-topics", "--bootstrap-server", place, "--create", "--topic", "orders")
        reset = self.run_tool("kafka-consumer-groups", "--bootstrap-server", place, "--group", bold, "--reset-offsets",
                              "--to-earliest", "--topic", "orders", "--execute")
        self.assertEqual(reset.returncode, 0, reset.stdout + reset.stderr)
        for arguments in (["--list"], ["--list", "--state"], ["--describe", "--group", bold]):
            told = self.run_tool("kafka-consumer-groups", "--bootstrap-server", place, *arguments)
            self.assertIn("\\x1b[1mreaders\\x0a", told.stdout + told.stderr)
            self.assertNotIn("\x1b", told.stdout + told.stderr)
        self.assertIn("\\x1b[1mreaders\\x0a", self.run_tool("kafka-groups", "--bootstrap-server", place, "--list").stdout)


class MetadataShell(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        node = self.dev()
        with node.connect() as connection:
            self.assertEqual(connection.create_topic("orders", 2), 0)
        self.snapshot = os.path.join(self.data, "__cluster_metadata-0", "00000000000000000000.log")
        self.refused_while_it_runs()
        self.assertEqual(node.stop(), 0)

    def shell(self, *command: str, data: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run([tool("kafka-metadata-shell"), "--snapshot", self.snapshot, *command], input=data,
                              capture_output=True, text=True, timeout=PATIENCE)

    def refused_while_it_runs(self) -> None:
        refused = self.shell("ls")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("Unable to lock", refused.stderr)

    def test_one_command(self) -> None:
        self.assertEqual(self.shell("ls", "/image/topics/byName/*").stdout, "0\n1\nid\nname\n")
        self.assertEqual(self.shell("cat", "/image/topics/byName/orders/name").stdout, "orders\n")

    def test_a_session_that_is_read_from_a_file(self) -> None:
        told = self.shell(data="cd /image/topics/byName\npwd\nls\ncd nowhere\nhistory 2\nexit\nls\n")
        self.assertEqual(told.returncode, 0)
        self.assertEqual(told.stdout.split("[ Kafka Metadata Shell ]\n")[1],
                         "/image/topics/byName\norders\ncd: nowhere: no such directory.\n"
                         "    3  cd nowhere\n    4  history 2\n")

    def test_a_session_at_a_terminal(self) -> None:
        ours, theirs = pty.openpty()
        termios.tcsetwinsize(theirs, (24, 80))
        running = subprocess.Popen([tool("kafka-metadata-shell"), "--snapshot", self.snapshot], stdin=theirs, stdout=theirs,
                                   stderr=theirs, preexec_fn=lambda: os.login_tty(theirs))
        os.close(theirs)
        said = [""]  # behind the last words that were waited for

        def wait_for(words: str) -> None:
            def look() -> bool:
                if select.select([ours], [], [], 0.01)[0]:
                    said[0] += os.read(ours, 4096).decode()
                return words in said[0]

            until(PATIENCE, f"the shell saying {words!r}", look)
            said[0] = said[0].split(words, 1)[1]

        wait_for(">> ")
        os.write(ours, b"half a li\x03")
        wait_for(">> ")
        os.write(ours, b"ls /image/topics/byName/orders\n")
        wait_for("0  1  id  name")
        os.write(ours, b"\x04")
        self.assertEqual(running.wait(PATIENCE), 0)
        os.close(ours)


if __name__ == "__main__":
    unittest.main(verbosity=2)
