"""The public share consumer, and the tools of share groups and streams groups. tests/cli/interop/share_tools.py compares the tools
with Apache's."""

import os
import subprocess
import unittest

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run
from tests.harness.paths import built_program
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker, commit
from tests.harness.wire.idle_members import SETTINGS, ShareMember, StreamsMember
from tests.harness.wire.kafka_wire import leader_of, record_batch

COUNTED = ("--formatter-property", "print.delivery=true")


def rows(text):
    """The words of each line below the titles."""
    return [line.split() for line in text.splitlines() if line.strip()][1:]


class ShareClients(DocTest):
    def setUp(self):
        super().setUp()
        self.node = self.dev(*(word for key, value in SETTINGS.items() for word in ("--override", f"{key}={value}")))
        self.servers = f"127.0.0.1:{self.node.port}"
        self.speaker = Speaker(self.node.port)
        self.addCleanup(self.speaker.close)

    def tool(self, name, *words, status=0):
        done = run(name, "--bootstrap-server", self.servers, *words)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout if status == 0 else done.stdout + done.stderr

    def create(self, topic, values=()):
        with self.node.connect() as connection:
            connection.create_topic(topic, 1)
            leader_of(connection, topic)
            if values:
                self.assertEqual(connection.produce_batch(topic, 0, record_batch(list(values)))[0], 0)

    def start_at_earliest(self, group):
        self.tool("configs", "--alter", "--group", group, "--add-config", "share.auto.offset.reset=earliest")

    def consume(self, count, *words, status=0):
        return self.tool("console-share-consumer", "--topic", "jobs", "--group", "queue", "--max-messages", str(count), *words, status=status)

    def topics(self):
        return self.tool("topics", "--list", "--exclude-internal").split()

    def test_the_library(self):
        for group in "implicit", "explicit":
            self.start_at_earliest(group)
        done = subprocess.run([built_program("share_api")], env={**os.environ, "SERVERS": self.servers},
                              capture_output=True, text=True, timeout=3 * PATIENCE)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_console_consumer_acknowledges_only_what_it_printed(self):
        self.create("jobs", [b"a", b"b", b"c"])
        self.start_at_earliest("queue")
        self.assertEqual(self.consume(1, "--reject"), "a\n")
        self.assertEqual(self.consume(1, "--release"), "b\n")
        self.assertIn("Unknown error", self.consume(1, "--value-deserializer", "org.apache.kafka.common.serialization.LongDeserializer", status=1))
        self.assertRegex(self.consume(2, *COUNTED), r"^Delivery:[2-4]\tb\nDelivery:\d\tc\n$")
        self.assertEqual(rows(self.tool("share-groups", "--describe", "--group", "queue"))[0][-1], "0")

    def test_the_console_consumer_uses_no_delivery_of_a_record_that_it_does_not_print(self):
        values = [str(number).encode() for number in range(8)]
        self.create("jobs", values)
        self.start_at_earliest("queue")
        self.assertEqual([self.consume(1, *COUNTED) for _ in values], [f"Delivery:1\t{number}\n" for number in range(8)])

    def test_share_offsets_change_only_in_an_empty_group(self):
        self.create("jobs", [b"a", b"b"])
        member = ShareMember(self.speaker, "queue", "\x1b[1m", "jobs")
        self.assertEqual(rows(self.tool("share-groups", "--list", "--state")), [["queue", "Stable"]])
        members = rows(self.tool("share-groups", "--describe", "--group", "queue", "--members"))
        self.assertEqual((members[0][1], members[0][-1]), ("\\x1b[1m", "jobs:0"))
        reset = ("share-groups", "--reset-offsets", "--group", "queue", "--topic", "jobs", "--to-earliest", "--execute")
        self.assertIn("is not empty", self.tool(*reset, status=1))
        self.assertIn("is not EMPTY", self.tool("share-groups", "--delete", "--group", "queue"))
        member.leave()
        self.assertEqual(rows(self.tool(*reset)), [["queue", "jobs", "0", "0"]])
        self.assertEqual(rows(self.tool("share-groups", "--describe", "--group", "queue")), [["queue", "jobs", "0", "0", "2"]])
        self.assertEqual(rows(self.tool("share-groups", "--delete-offsets", "--group", "queue", "--topic", "jobs")), [["jobs", "Successful"]])
        self.assertIn("was successful", self.tool("share-groups", "--delete", "--all-groups"))
        self.assertEqual(self.tool("share-groups", "--list"), "")

    def test_a_running_streams_application_keeps_its_offsets_and_topics(self):
        self.create("words", [b"a", b"b", b"c"])
        member = StreamsMember(self.speaker, "count", "thread", "words")
        commit(self.speaker, "count", {"words": {0: 2}}, member=member.member, epoch=member.epoch)
        self.assertIn(["count", "words", "0", "1"], rows(self.tool("streams-groups", "--describe", "--group", "count")))
        self.assertIn("ACTIVE: 0:[0]; 1:[0];", self.tool("streams-groups", "--describe", "--group", "count", "--members"))
        reset = ("streams-groups", "--reset-offsets", "--group", "count", "--all-input-topics", "--to-earliest", "--execute",
                 "--delete-all-internal-topics")
        self.assertIn("is inactive", self.tool(*reset))
        self.assertIn("is still active", self.tool("streams-application-reset", "--application-id", "count", "--force", status=1))
        self.assertEqual(self.topics(), ["count-counts-changelog", "count-words-repartition", "words"])
        member.leave()
        self.assertEqual(rows(self.tool(*reset)), [["count", "words", "0", "0"]])
        until(PATIENCE, "the internal topics being deleted", lambda: self.topics() == ["words"])

    def test_an_application_reset_checks_everything_before_it_changes_anything(self):
        self.create("words", [b"a", b"b", b"c"])
        kept = ["app-output", "application-store-changelog", "words"]
        for topic in (*kept[:2], "app-store-changelog", "app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic"):
            self.create(topic)
        commit(self.speaker, "app", {"words": {0: 2}})

        def committed():
            return rows(self.tool("consumer-groups", "--describe", "--group", "app"))[0][3]

        reset = ("streams-application-reset", "--application-id", "app", "--input-topics", "words")
        self.assertIn("Topic: words Partition: 0 Offset: 1", self.tool(*reset, "--shift-by", "-1", "--dry-run"))
        self.assertIn("Invalid topic", self.tool(*reset, "--internal-topics", "app-output", status=1))
        self.assertEqual((committed(), len(self.topics())), ("2", 5))
        self.tool(*reset)
        self.assertEqual(committed(), "0")
        until(PATIENCE, "the internal topics being deleted", lambda: self.topics() == kept)


if __name__ == "__main__":
    unittest.main()
