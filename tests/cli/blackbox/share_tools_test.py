"""The tools of share groups and streams groups. tests/cli/interop/share_tools.py compares them with Apache's."""

import json
import unittest

from tests.cli.support.tools import ToolTest
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client, idle_members


class ShareTools(ToolTest):
    def setUp(self) -> None:
        super().setUp()
        self.port = self.dev(*(f"--override={key}={value}" for key, value in idle_members.SETTINGS.items())).port
        for topic in "jobs", "mails":
            self.write(topic, [b"x"] * 9)

    def reset(self, *words: str) -> str:
        return self.tool("share-groups", "--reset-offsets", "--group", "queue", "--export", *words).stdout

    def test_a_share_group_starts_at_the_offsets_of_a_consumer_group(self) -> None:
        exported = self.groups("--reset-offsets", "--group", "old", "--topic", "jobs", "--to-offset", "4", "--execute", "--export")
        self.assertEqual(self.reset("--from-file", self.file("offsets.csv", exported), "--execute"), "jobs,0,4\n\n")
        self.assertEqual(self.reset("--topic", "jobs", "--topic", "mails", "--to-current", "--dry-run"), "jobs,0,4\nmails,0,9\n\n")
        self.assertIn("line 2: topic 'jbos' does not exist", self.reset("--from-file", self.file("wrong.csv", "jobs,0,1\njbos,0,1\n"), "--execute"))
        self.assertEqual(self.reset("--all-topics", "--to-offset", "99", "--dry-run"), "jobs,0,9\n\n")
        self.assertEqual(self.reset("--all-topics", "--to-current", "--dry-run"), "jobs,0,4\n\n")
        # Apache's tool refuses two scopes since 4.4.
        self.assertEqual(self.reset("--all-topics", "--topic", "mails", "--to-earliest", "--dry-run"), "mails,0,0\n\n")

    def test_a_group_is_shown_with_its_dead_letter_topic_and_what_that_lacks(self) -> None:
        self.reset("--topic", "jobs", "--to-earliest", "--execute")
        self.assertNotIn("Dead-letter", self.tool("group", "show", "queue").stdout)
        self.tool("configs", "--alter", "--group", "queue", "--add-config", "errors.deadletterqueue.topic.name=dlq.jobs")
        until(PATIENCE, "the warning", lambda: "topic dlq.jobs does not exist" in self.tool("group", "show", "queue").stderr)
        self.tool("topic", "create", "dlq.jobs", "-c", "errors.deadletterqueue.group.enable=true")
        until(PATIENCE, "the end of the warning", lambda: not self.tool("group", "show", "queue").stderr)
        self.assertIn("Dead-letter topic: dlq.jobs\n", self.tool("group", "show", "queue").stdout)
        self.assertEqual(json.loads(self.tool("group", "show", "queue", "--output", "json").stdout)["dead_letter_topic"], "dlq.jobs")

    def verify(self, topic: str, *words: str) -> list[dict]:
        lines = self.tool("verifiable-share-consumer", "--topic", topic, "--group-id", topic, "--offset-reset-strategy", "earliest", *words).stdout
        return [json.loads(line) for line in lines.splitlines()]

    def test_the_verifiable_share_consumer_reports_records_and_acknowledgements(self) -> None:
        events = self.verify("jobs", "--max-messages", "9", "--verbose")
        self.assertEqual([one["name"] for one in events], ["startup_complete", "offset_reset_strategy_set", *["record_data"] * 9, "records_consumed",
                                                           "offsets_acknowledged", "shutdown_complete", "shutdown_requested"])
        self.assertEqual([(one["offset"], one["value"]) for one in events[2:11]], [(offset, "x") for offset in range(9)])
        for event in events[11:13]:
            self.assertEqual(event["partitions"], [{"topic": "jobs", "partition": 0, "count": 9, "offsets": list(range(9))}])

    def test_the_verifiable_share_consumer_follows_its_pattern(self) -> None:
        events = self.verify("mails", "--max-messages", "12", "--acknowledgement-mode", "sync", "--ack-pattern", "accept,renew,reject")
        self.assertEqual([one["ackTypeCounts"] for one in events if one["name"] == "offsets_acknowledged"],
                         [{"ACCEPT": 3, "REJECT": 3, "RENEW": 3}, {"REJECT": 3}])
        for mode, pattern in ("auto", "accept"), ("sync", "renew"), ("sync", "gap"), ("soon", ""):
            refused = self.tool("verifiable-share-consumer", "--topic", "mails", "--group-id", "g", "--acknowledgement-mode", mode, "--ack-pattern", pattern, status=1)
            self.assertIn("error: --ack", refused.stderr)

    def test_a_streams_group_has_an_assignor_and_no_stored_topology(self) -> None:
        speaker = group_client.Speaker(self.port)
        self.addCleanup(speaker.close)
        idle_members.StreamsMember(speaker, "count", "thread", "jobs")
        describe = ("streams-groups", "--describe", "--group", "count")
        self.assertRegex(self.tool(*describe, "--state").stdout, r"ASSIGNOR +STATE.*\n.* sticky ")
        self.assertIn("No topology description is stored", self.tool(*describe, "--topology", status=1).stdout)


if __name__ == "__main__":
    unittest.main()
