"""Where `highwater consume` starts and ends, its JSON, and what the short commands and `dev` do on a terminal."""

import json
import os
import re
import select
import subprocess
import unittest
from pathlib import Path
from typing import Any

from tests.cli.support.terminal import Terminal
from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY, DOCS
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE


class ShortCommands(unittest.TestCase):
    platform: Platform

    @classmethod
    def setUpClass(cls) -> None:
        cls.platform = cls.enterClassContext(Platform(BINARY, {
            "group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}))

    def write(self, topic: str, data: bytes, *options: str) -> None:
        subprocess.run(["kcat", "-P", "-b", self.platform.bootstrap, "-t", topic, *options], input=data, check=True, timeout=PATIENCE,
                       capture_output=True)

    def read(self, topic: str, *options: str) -> list[str]:
        return sorted(self.platform.tool("consume", topic, *options).split())

    def json(self, *words: str) -> Any:
        return json.loads(self.platform.tool(*words, "-o", "json"))

    def refusal(self, *words: str) -> str:
        done = subprocess.run([BINARY, *words, "-b", self.platform.bootstrap], capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        return done.stderr

    def test_consume_starts_at_an_offset_a_time_or_the_last_records(self) -> None:
        self.assertEqual(self.json("topic", "create", "places", "-p", "3"), {"topic": "places", "created": True})
        self.write("places", b"a\nb\nc\n", "-p", "0")
        for value in (b"x", b"y", b"z"):  # a marker follows each
            self.write("places", value, "-p", "1", "-X", "transactional.id=t")
        last = self.json("consume", "places", "-p", "1", "--last", "1", "-c", "1")
        self.assertEqual((last["value"], last["offset"]), ("z", 4))
        for options, expected in (("-p 0 --offset 1", "bc"), ("-p 0 --offset 3", ""), ("-p 1 -p 2", "xyz"), ("--last 2", "bcyz"), ("--last 9", "abcxyz"),
                                  ("--last 0", ""), (f"--since {last['timestamp']}", "z"), ("--since 1h", "abcxyz"), ("--since 2999-01-01", "")):
            self.assertEqual(self.read("places", "-e", *options.split()), list(expected), options)
        for options, words in (("--offset 1", "needs --partition"), ("-p 3", "no partition 3"), ("-p 0 --offset 4", "ends at 3"), ("--last -1", "from 0"),
                               ("-p 0 --offset -1", "--last"), ("--since 5", "15m"), ("--last 1 --new", "not allowed"), ("-g g --last 1", "group reset")):
            self.assertIn(words, self.refusal("consume", "places", *options.split()))

    def test_a_group_reads_to_the_end_and_skips_nothing(self) -> None:
        self.platform.tool("topic", "create", "jobs", "-p", "3")
        self.write("jobs", b"a\nb\n", "-p", "0")
        self.assertEqual(self.read("jobs", "-g", "workers", "-e"), ["a", "b"])
        self.assertEqual(self.read("jobs", "-g", "workers", "-e"), [])
        self.write("jobs", b"c\n", "-p", "1")
        self.assertEqual(self.read("jobs", "-g", "workers", "-e"), ["c"])
        self.assertEqual({row["lag"] for row in self.json("group", "describe", "workers")["partitions"]}, {0})

    def test_a_group_keeps_the_records_that_could_not_be_printed(self) -> None:
        self.platform.tool("topic", "create", "unprinted")
        self.write("unprinted", b"a\nb\n")
        for words in ["consume", "unprinted", "-e"], ["console-consumer", "--topic", "unprinted", "--from-beginning"]:
            with self.subTest(words[0]), open("/dev/full", "wb") as full:
                subprocess.run([BINARY, *words, "--group", words[0], "--bootstrap-server", self.platform.bootstrap], stdout=full,
                               stderr=subprocess.DEVNULL, timeout=PATIENCE)
                self.assertEqual(self.read("unprinted", "-g", words[0], "-e"), ["a", "b"])

    def test_consume_fails_if_records_before_its_end_disappear(self) -> None:
        offsets = Path(self.platform.folder, "offsets.json")
        offsets.write_text(json.dumps({"version": 1, "partitions": [{"topic": "purged", "partition": 0, "offset": 39}]}))
        changes = {"purged": ([["delete-records", "--offset-json-file", str(offsets)]], "were removed before they were read"),
                   "replaced": ([["topic", "delete", "replaced", "--yes"], ["topic", "create", "replaced"]], "was deleted")}
        for topic, (commands, words) in changes.items():
            self.platform.tool("topic", "create", topic)
            self.write(topic, (b"x" * 300_000 + b"\n") * 40)
            with self.subTest(topic), subprocess.Popen([BINARY, "consume", topic, "-e", "-b", self.platform.bootstrap], text=True,
                                                       stdout=subprocess.PIPE, stderr=subprocess.PIPE) as reader:
                try:
                    select.select([reader.stdout], [], [], PATIENCE)  # it now waits for room in the pipe
                    for command in commands:
                        self.platform.tool(*command)
                    errors = reader.communicate(timeout=PATIENCE)[1]
                finally:
                    reader.kill()
                self.assertEqual(reader.returncode, 1)
                self.assertIn("The output is incomplete", errors)
                self.assertIn(words, errors)

    def test_json_loses_no_bytes(self) -> None:
        self.write("bytes", b"\xfc:\xfe\n\xc3\xa4:text\n", "-K", ":", "-H", "h\udcff=\udcfd")
        first, second = map(json.loads, self.platform.tool("consume", "bytes", "-e", "-o", "json").splitlines())
        self.assertEqual([first[name] for name in ("key", "key_encoding", "value", "value_encoding")], ["/A==", "base64", "/g==", "base64"])
        self.assertEqual(first["headers"], [{"key": "aP8=", "key_encoding": "base64", "value": "/Q==", "value_encoding": "base64"}])
        self.assertEqual((second["key"], second["value"], [name for name in second if "encoding" in name]), ("ä", "text", []))

    def test_a_terminal_asks_before_an_internal_topic_is_deleted(self) -> None:
        for name in ("_schemas", "__remote_log_metadata", "docker-connect-configs", "connect-offsets", "disconnect-status",
                     "__highwater_captures", "sales.__highwater_captures", "app-counts-changelog", "app-by-key-repartition", "sales-changelog"):
            self.platform.tool("topic", "create", name)
        server = ("-b", self.platform.bootstrap)
        listed = Terminal(self, "topic", *server).wait_for("--all")
        self.assertEqual(re.findall(r"\S*(?:schemas|connect|remote)\S*", listed), ["disconnect-status"])
        self.assertEqual(re.findall(r"\S*(?:schemas|captures|changelog|repartition)", self.platform.tool("topic")), ["sales-changelog"])
        for all_topics in ("topic", "list", "--all"), ("topics", "--list"):
            self.assertIn("app-counts-changelog", self.platform.tool(*all_topics))
        for answer, status in ((b"\n", 1), (b"y\n", 0)):
            terminal = Terminal(self, "topic", "delete", "_schemas", *server)
            self.assertIn("would lose all schemas", terminal.wait_for("[y/N]"))
            os.write(terminal.descriptor, answer)
            self.assertEqual(terminal.process.wait(PATIENCE), status)
        Terminal(self, "topic", "delete", "docker-connect-configs", "--yes", *server).wait_for("Deleted")
        Terminal(self, "topic", "delete", "disconnect-status", *server).wait_for("Deleted")
        script = subprocess.run([BINARY, "topic", "delete", "connect-offsets", *server], input="y\n", capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual((script.returncode, "Add --yes" in script.stderr), (1, True), script.stderr)


class Page(DocTest):
    def test_the_commands_of_the_manual(self) -> None:
        page = (DOCS / "tools/tools.md").read_text(encoding="utf-8")
        script = page.split("## Short commands")[1].split("```sh\n")[1].split("```")[0]
        alias = f'highwater() {{ command highwater "$@" -b localhost:{self.dev().port}; }}\n'
        self.assertIn("hello:water\nwater\nwater\n", self.shell(alias + script))


class DevOnTerminal(NodeTest):
    def test_the_addresses_stay_in_view(self) -> None:
        terminal = Terminal(self, "dev", "--data", self.data, "--port", "0", "--no-services")
        address = terminal.wait_for("Stop the node").split("Clients connect to ")[1].split(",")[0]
        for words in (("produce", "first"), ("consume", "first", "-g", "readers", "-e")):
            subprocess.run([BINARY, *words, "-b", address], input=b"a", check=True, capture_output=True, timeout=PATIENCE)
        terminal.process.terminate()
        self.assertEqual(terminal.process.wait(PATIENCE), 0)
        self.assertLess(terminal.wait_for("Metrics").count("\n"), 24, terminal.text)


if __name__ == "__main__":
    unittest.main()
