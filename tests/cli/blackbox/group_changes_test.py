"""The tools that reset offsets and delete groups change what was named, and nothing after a refusal."""

import time
import unittest

from tests.cli.support.tools import ToolTest
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client, group_members, idle_members
from tests.harness.wire.kafka_wire import Connection, produce_when_led, record_batch

HOUR_MS = 3_600_000


class GroupChanges(ToolTest):
    def setUp(self) -> None:
        super().setUp()
        self.port = self.dev(*(f"--override={key}={value}" for key, value in idle_members.SETTINGS.items())).port
        self.speaker = group_client.Speaker(self.port)
        self.addCleanup(self.speaker.close)
        for topic in "jobs", "mails":
            self.write(topic, [b"x"] * 9)

    def offsets(self, group: str) -> dict[str, int]:
        answer = self.speaker.call(9, 5, {"GroupId": group, "Topics": None})
        return {f"{topic['Name']}-{one['PartitionIndex']}": one["CommittedOffset"] for topic in answer["Topics"] for one in topic["Partitions"]}

    def group_ids(self) -> list[str]:
        return sorted(group["GroupId"] for group in self.speaker.call(16, 5, {})["Groups"])

    def topics(self) -> list[str]:
        """A broker applies changes in order, so it has applied all earlier deletions when it lists a new topic."""
        with Connection(self.port) as connection:
            connection.create_topic(f"marker-{time.monotonic_ns()}", 1)
        return [name for name in self.tool("topics", "--list").stdout.split() if not name.startswith(("__", "marker-"))]

    def streams(self, *words: str) -> str:
        return self.tool("streams-groups", *words).stdout

    def stopped_application(self, group: str) -> None:
        member = idle_members.StreamsMember(self.speaker, group, "thread", "jobs")
        member.leave()
        group_client.commit(self.speaker, group, {"jobs": {0: 5}, f"{group}-words-repartition": {0: 0}})

    def test_each_scenario_of_a_reset_stays_within_the_log(self) -> None:
        with Connection(self.port) as connection:
            connection.create_topic("timed", 1)
            old = record_batch([b"old"] * 3, int(time.time() * 1000) - 3 * HOUR_MS)
            until(PATIENCE, "the old records", lambda: connection.produce_batch("timed", 0, old)[0] == 0)
            produce_when_led(connection, "timed", 0, [b"new"] * 3)
        for scenario, offset in (("--to-current", 2), ("--by-duration=PT1H", 3), ("--by-duration=PT4H", 0), ("--shift-by=-9", 0),
                                 (f"--shift-by={2**63 - 1}", 6), ("--by-duration=P36500D", 0),
                                 ("--to-datetime=1969-12-31T23:59:59.999Z", 0)):  # -1 ms, which means "latest" to a broker
            with self.subTest(scenario):
                group_client.commit(self.speaker, "g", {"timed": {0: 2}, "jobs": {0: 4}})
                self.groups("--reset-offsets", "--group", "g", "--topic", "timed", scenario, "--execute")
                self.assertEqual(self.offsets("g"), {"timed-0": offset, "jobs-0": 4})

    def test_a_consumer_group_loses_only_what_is_named_and_unused(self) -> None:
        with Connection(self.port) as connection:
            connection.create_topic("wide", 3)
        for group in "active", "stopped":
            group_client.commit(self.speaker, group, {"jobs": {0: 4}, "mails": {0: 5}, "wide": {0: 0, 1: 0, 2: 0}})
        member = group_client.ClassicMember(self.port, "active", "client", ["jobs"])
        self.addCleanup(member.speaker.close)
        group_client.gather([member], [{"jobs": [0]}])
        self.stopped_application("count")

        self.assertIn("the current state is Stable", self.groups("--reset-offsets", "--group", "active", "--all-topics", "--to-latest", "--execute"))
        printed = self.groups("--delete-offsets", "--group", "active", *(f"--topic={name}" for name in ("jobs", "mails", "wide:0,2", "jbos")))
        self.assertRegex(printed, r"jbos +- +Error: .*\njobs +0 +Error: .*GroupSubscribedToTopic.*\nmails +0 +Successful")
        self.tool("consumer-groups", "--delete-offsets", "--group", "active", "--topic", "wide:1", "--topic", "wide:x", status=1)
        self.assertEqual((self.offsets("active"), len(self.offsets("stopped"))), ({"jobs-0": 4, "wide-1": 0}, 5))

        self.assertRegex(self.groups("--delete", "--all-groups"), r"(?s)'active' could not be deleted.*successfully: 'stopped'\n")
        self.assertEqual(self.group_ids(), ["active", "count"])

    def test_a_streams_group_takes_along_only_its_own_internal_topics(self) -> None:
        group_client.commit(self.speaker, "plain", {"jobs": {0: 4}})
        idle_members.StreamsMember(self.speaker, "active", "thread", "jobs")
        for group in "count", "count-2":
            self.stopped_application(group)
        # Its topology names the topics of another application.
        borrower = group_members.StreamsMember("borrower", "thread", group_members.counting_topology("jobs", "shared"))
        borrower.beat_until(self.speaker.call, "tasks", lambda _: borrower.count())
        borrower.beat(self.speaker.call, MemberEpoch=-1)
        before = self.topics()

        printed = self.streams("--delete", "--delete-all-internal-topics", *(f"--group={name}" for name in ("plain", "active", "count", "borrower")))
        for words in "'plain' does not exist or is not a streams group", "'active' is not EMPTY", "'shared-changelog' is not inferred as internal":
            self.assertIn(words, printed)
        self.assertEqual(self.group_ids(), ["active", "count-2", "plain"])
        self.assertEqual(set(before) - set(self.topics()), {"count-counts-changelog", "count-words-repartition"})

        self.streams("--delete-offsets", "--group", "count-2", "--all-input-topics")
        self.assertEqual(self.offsets("count-2"), {"count-2-words-repartition-0": 0})
        self.streams("--delete", "--all-groups")
        self.assertEqual((self.group_ids(), len(self.topics())), (["active", "plain"], len(before) - 2))

    def test_a_streams_group_keeps_its_state_unless_it_is_reset(self) -> None:
        idle_members.StreamsMember(self.speaker, "active", "thread", "jobs")
        for group in "count", "unread":
            self.stopped_application(group)
        self.streams("--delete-offsets", "--group", "unread", "--input-topic", "jobs")
        before = self.topics()

        def reset(group: str, *words: str) -> str:
            return self.streams("--reset-offsets", "--execute", "--delete-all-internal-topics", "--group", group, *words)

        of_another_group = ("--from-file", self.file("offsets.csv", "other,jobs,0,0\n"))
        for group, words, cause in (("active", ("--all-input-topics", "--to-earliest"), "can only be reset if"),
                                    ("count", ("--input-topic", "mails", "--to-earliest"), "not part of the group"),
                                    ("count", of_another_group, "No reset plan"), ("count", ("--all-input-topics", *of_another_group), "No reset plan")):
            with self.subTest(words):
                self.assertIn(cause, reset(group, *words))
                self.assertEqual((self.topics(), self.offsets("count")["jobs-0"]), (before, 5))

        reset("count", "--input-topic", "jobs", "--to-earliest")
        reset("unread", "--all-input-topics", "--to-earliest")
        self.assertEqual((self.topics(), self.offsets("count")["jobs-0"]), (["active-counts-changelog", "active-words-repartition", "jobs", "mails"], 0))


if __name__ == "__main__":
    unittest.main()
