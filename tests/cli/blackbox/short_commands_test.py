"""The short commands as a person types them: topic, produce, consume, group."""

import json
import os
import pty
import re
import select
import subprocess
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until


class ShortCommands(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.node = self.dev()

    def command(self, name: str, *arguments: str, data: str = "") -> subprocess.CompletedProcess[str]:
        command = [BINARY, name, *arguments, "-b", f"127.0.0.1:{self.node.port}"]
        return subprocess.run(command, input=data, capture_output=True, text=True, timeout=PATIENCE)

    def said(self, name: str, *arguments: str, data: str = "") -> str:
        done = self.command(name, *arguments, data=data)
        self.assertEqual(done.returncode, 0, done.stderr + self.node.output)
        return done.stdout

    def test_records_travel_and_a_group_knows_how_far_it_is(self) -> None:
        self.assertEqual(self.said("topic"), "There are no topics yet: highwater topic create NAME\n")
        self.said("topic", "create", "orders", "-p", "1", "-c", "retention.ms=-1")
        written = self.command("produce", "orders", "-k", ":", data="a:1\nb:2\nplain\n")
        self.assertEqual(written.returncode, 1)
        self.assertIn("2 records written to 'orders'\nLine 3 has no ':'", written.stderr)
        self.assertEqual(self.command("produce", "orders", data="plain\n").returncode, 0)
        self.assertEqual(self.said("consume", "orders", "-e", "-k", ":"), "a:1\nb:2\nnull:plain\n")
        self.assertEqual(self.said("consume", "orders", "-g", "readers", "-c", "2"), "1\n2\n")
        self.assertEqual(self.said("consume", "orders", "-g", "readers", "-c", "1"), "plain\n")
        shown = json.loads(self.said("group", "show", "readers", "-o", "json"))
        self.assertEqual([(one["topic"], one["committed"], one["lag"]) for one in shown["partitions"]], [("orders", 3, 0)])
        self.assertEqual(self.said("topic").split("\n")[1].split(), ["orders", "1", "1", "3"])
        self.assertIn("retention.ms=-1\n", self.said("topic", "show", "orders"))

    def test_json_holds_what_was_stored(self) -> None:
        self.said("topic", "create", "odd")
        self.said("produce", "odd", data="\x1b[31m\t\"red\"\n")
        record = json.loads(self.said("consume", "odd", "--end", "--output", "json"))
        self.assertEqual((record["key"], record["value"], record["offset"]), (None, "\x1b[31m\t\"red\"", 0))

    def test_long_work_is_seen_on_a_terminal(self) -> None:
        ours, theirs = pty.openpty()
        running = subprocess.Popen([BINARY, "produce", "many", "-b", f"127.0.0.1:{self.node.port}"], stdin=subprocess.PIPE, stderr=theirs)
        os.close(theirs)
        seen = [""]
        written = 0

        def sees(words: str) -> bool:
            if select.select([ours], [], [], 0.01)[0]:
                seen[0] += os.read(ours, 4096).decode()
            return words in seen[0]

        def writes_on() -> bool:
            nonlocal written
            assert running.stdin
            running.stdin.write(b"line\n")
            running.stdin.flush()
            written += 1
            return sees("records written")

        until(PATIENCE, "progress", writes_on)
        running.communicate(timeout=PATIENCE)
        self.assertEqual(running.returncode, 0)
        until(PATIENCE, "the end", lambda: sees(f"\r\x1b[K{written} records written to 'many'"))
        os.close(ours)

    def test_what_is_not_there_is_told_with_the_nearest_name(self) -> None:
        self.said("topic", "create", "orders")
        for verb in (["topic", "show"], ["topic", "delete"], ["consume"]):
            self.refused(self.command(*verb, "ordres"), 1, "There is no topic 'ordres'. Did you mean 'orders'?")
        self.refused(self.command("group", "show", "nobody"), 1, "There is no group 'nobody'.")
        self.said("topic", "delete", "orders")
        self.assertEqual(json.loads(self.said("topic", "list", "-o", "json")), [])

    def test_help_names_every_command(self) -> None:
        told = subprocess.run([BINARY, "topic", "--help"], capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(told.returncode, 0)
        for word in ("list", "show", "create", "delete"):
            self.assertIn(f"\n  {word}\n", told.stdout)


class Words(unittest.TestCase):
    """What `highwater` itself says of its commands and tools."""

    def test_help_lists_every_command_and_tool(self) -> None:
        verbs, _, tools = run("--help").stdout.partition("also available as kafka-NAME:")
        told, listed = (set(re.findall(r"(?m)^  ([a-z0-9-]+) +\S.*$", part)) for part in (verbs, tools))
        links = {name.removeprefix("kafka-") for name in os.listdir(os.path.dirname(BINARY))
                 if name.startswith("kafka-") and not name.endswith(".sh")}
        self.assertEqual(listed, links - {"run-class", "server-start", "server-stop", "storage", "rest-start"})
        for name in ("topic", "produce", "consume", "group"):
            self.assertIn(name, told)

    def test_words_that_come_near_are_told(self) -> None:
        for word, near in (("topc", "topic"), ("producer", "produce"), ("consumer", "consume"), ("consumer-group", "consumer-groups"),
                           ("config", "configs"), ("get-ofsets", "get-offsets")):
            done = run(word, "--list")
            self.assertEqual((done.returncode, done.stderr), (1, f"highwater: there is no {word}; did you mean {near}?\n"))
        self.assertIn("highwater --help", run("fly").stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
