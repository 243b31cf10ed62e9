"""`group show`, `top`, the console and the resets agree on a group's lag, and say what they do not know."""

import json
import os
import subprocess
import time
import unittest
from typing import Any

from tests.console.index_application import AVRO_TOPIC, GROUP, JSON_TOPIC, STUCK
from tests.console.stuck_group import STUCK_PARTITION, TOPICS, StuckGroup
from tests.harness.paths import BINARY
from tests.harness.services import Platform, Service, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client, group_members, idle_members, txn_client, wide_topics
from tests.harness.wire.kafka_wire import Connection, delete_records, record_batch

HOUR_MS = 3_600_000


def now_ms() -> int:
    return int(time.time() * 1000)


def columns(rows: list[dict[str, Any]], *names: str) -> list[tuple[Any, ...]]:
    return [tuple(row[name] for name in names) for row in rows]


class LagTest(unittest.TestCase):
    platform: Platform
    console: Service

    def run_tool(self, *words: str, status: int = 0) -> subprocess.CompletedProcess[str]:
        done = subprocess.run([BINARY, *words, "--bootstrap-server", self.platform.bootstrap], capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, status, done.stderr)
        return done

    def json(self, *words: str) -> Any:
        return json.loads(self.run_tool(*words, "--json").stdout)

    def lag(self, group: str) -> Any:
        self.asked_ms = now_ms()
        return self.json("group", "show", group)["lag"]

    def assert_written_at(self, row: dict[str, Any], timestamp: int) -> None:
        """`row` was read after `asked_ms`."""
        self.assertEqual(row["age_state"], "known", row)
        self.assertTrue(self.asked_ms - timestamp <= row["age_ms"] <= now_ms() - timestamp, row)


class PackageIndex(LagTest):
    def test_a_member_is_stuck_on_its_first_record(self) -> None:
        group = self.enterContext(StuckGroup()).start()
        self.platform, console = group.platform, group.console
        self.assertEqual([topic["name"] for topic in console.get("/api/group-lags?search=indexers").json()["groups"][0]["topics"]], list(TOPICS))
        group.write_index()
        stuck = group.counts[STUCK_PARTITION]

        self.asked_ms = now_ms()
        shown, page = self.json("group", "show", GROUP), console.get(f"/api/group?id={GROUP}").json()
        (in_top,) = self.json("top", "--match", GROUP)["groups"]
        for lag in shown["lag"], page["lag"], in_top["lag"]:
            self.assertEqual(columns([lag], "unread", "complete", "ages_complete"), [(2 * stuck, True, True)])
            self.assertEqual(columns([lag["oldest"]], "topic", "partition", "basis", "clients"), [(JSON_TOPIC, STUCK_PARTITION, "no_commit", [STUCK])])
            self.assert_written_at(lag["oldest"], group.stuck_timestamp(JSON_TOPIC))
        self.assert_written_at(shown["lag"]["partitions"][STUCK_PARTITION], group.stuck_timestamp(AVRO_TOPIC))
        for rows in shown["partitions"], page["offsets"]:
            self.assertEqual([row["lag"] for row in rows], [0, 0, None] * 2)
        self.assertEqual(console.get("/api/group-lags?search=indexers").json()["groups"][0]["topics"],
                         [{"name": name, "lag": 0, "unread": stuck, "complete": True} for name in TOPICS])
        table = self.run_tool("group", "show", GROUP)
        lines = table.stdout.splitlines()
        self.assertRegex(lines[0], rf"^Stable, 2 members \({2 * stuck} unread, the oldest 3h0\dm old in packages-json-2\)$")
        self.assertEqual(lines[1].split(), ["TOPIC", "PARTITION", "COMMITTED", "END", "LAG", "CLIENT", "HOST", "UNREAD", "AGE", "MEMBER"])
        self.assertRegex(lines[7], rf"^packages-json +2 +- +{stuck} +- +{STUCK} +\S+ +{stuck} +3h0\dm +{STUCK}$")
        self.assertIn("no commit in packages-avro-2, packages-json-2", table.stderr)
        self.assertRegex(self.run_tool("top", "--once").stdout, rf"\n{GROUP} +Stable +{2 * stuck} +3h0\dm +packages-json-2 +{STUCK}\n")

        name, packages = group.maintainer_with_umlaut()
        for topic in TOPICS:
            found = self.run_tool("consume", topic, "-e", "--find", name, "--decode", "--registry", group.registry.url).stdout
            self.assertEqual({json.loads(line)["package"] for line in found.splitlines()}, packages, topic)

        group.stop_members()
        stopped = self.json("group", "show", GROUP)
        self.assertEqual((stopped["state"], stopped["lag"]["unread"], len(stopped["partitions"])), ("Empty", 2 * stuck, 4))
        everything = [(topic, index) for topic in TOPICS for index in range(3)]
        preview = console.post(f"/api/group/reset-preview?id={GROUP}", {"to": "earliest"}).json()
        self.assertEqual(columns(preview["offsets"], "topic", "partition"), everything)
        shift = console.post(f"/api/group/reset-preview?id={GROUP}", {"to": "shift", "value": -1}).json()
        self.assertEqual((len(shift["offsets"]), shift["left_out"]), (4, ["packages-avro-2", "packages-json-2"]))
        self.assertIn("leaves out packages-avro-2, packages-json-2", self.run_tool("group", "reset", GROUP, "--yes", "--shift-by", "-1").stderr)
        self.assertIn("no offset in packages-avro-2, packages-json-2", self.run_tool("group", "reset", GROUP, "--to", "earliest", status=1).stderr)
        reset = self.run_tool("group", "reset", GROUP, "--yes", "--to", "earliest", "--json")
        self.assertEqual(columns(json.loads(reset.stdout)["partitions"], "topic", "partition"), everything)
        self.assertEqual(group.read_from_the_end(), 2 * len(group.rows))


class OneBroker(LagTest):
    @classmethod
    def setUpClass(cls) -> None:
        transactions = {"transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1, "transaction.state.log.num.partitions": 1}
        cls.platform = cls.enterClassContext(Platform(BINARY, idle_members.SETTINGS | transactions))

    def setUp(self) -> None:
        self.port, self.old_ms = self.platform.node.port, now_ms() - HOUR_MS
        self.connection = self.enterContext(Connection(self.port))
        self.speaker = group_client.Speaker(self.port)
        self.addCleanup(self.speaker.close)

    def create(self, topic: str, partitions: int = 1) -> None:
        self.assertEqual(self.connection.create_topic(topic, partitions), 0)
        until(PATIENCE, "the leaders", lambda: wide_topics.end_offsets(self.connection, topic, partitions))

    def write(self, topic: str, partition: int, values: list[bytes], timestamp: int) -> None:
        self.assertEqual(self.connection.produce_batch(topic, partition, record_batch(values, timestamp))[0], 0)

    def commit(self, group: str, topic: str, offsets: dict[int, int]) -> None:
        group_client.find_coordinator(self.speaker, group)
        group_client.commit(self.speaker, group, {topic: offsets})


class Cases(OneBroker):
    @classmethod
    def setUpClass(cls) -> None:
        super().setUpClass()
        cls.console = cls.platform.start("console")

    def test_consumer_and_streams_groups_that_have_never_committed(self) -> None:
        console = self.console
        self.create("fresh", 2)
        self.write("fresh", 1, [b"x"] * 3, self.old_ms)
        member = group_client.ConsumerMember(self.port, "modern", "one", SubscribedTopicNames=["fresh"])
        self.addCleanup(member.speaker.close)
        group_client.settle([member], 2)
        idle_members.StreamsMember(self.speaker, "app", "thread", "fresh")
        for group, route in ("modern", "group"), ("app", "streams-group"):
            for lag in self.lag(group), console.get(f"/api/{route}?id={group}").json()["lag"]:
                self.assertEqual((lag["unread"], lag["oldest"]["partition"], len(lag["oldest"]["clients"])), (3, 1, 1))
                self.assert_written_at(lag["oldest"], self.old_ms)
            self.assertIn({"name": "fresh", "lag": None, "unread": 3, "complete": True},
                          console.get(f"/api/group-lags?search={group}").json()["groups"][0]["topics"])
            preview = console.post(f"/api/group/reset-preview?id={group}", {"to": "latest"}).json()["offsets"]
            self.assertEqual(columns(preview, "topic", "offset")[-2:], [("fresh", 0), ("fresh", 3)])

    def test_a_share_group_has_an_age_and_a_reset_of_every_partition(self) -> None:
        self.create("jobs", 2)
        for partition in 0, 1:
            self.write("jobs", partition, [b"x"] * 3, self.old_ms)
        self.run_tool("share-groups", "--reset-offsets", "--group", "queue", "--topic", "jobs:0", "--to-earliest", "--execute")
        lag = self.lag("queue")
        self.assertEqual((lag["unread"], lag["complete"]), (3, False))
        self.assert_written_at(lag["oldest"], self.old_ms)
        self.run_tool("group", "reset", "queue", "--yes", "--to", "1")
        self.assertEqual(columns([self.lag("queue")], "unread", "complete"), [(4, True)])

    def test_a_group_that_chooses_its_partitions_names_the_others(self) -> None:
        self.create("chosen", 2)
        for partition in 0, 1:
            self.write("chosen", partition, [b"x"] * 3, self.old_ms)
        self.commit("chooser", "chosen", {0: 3})
        shown = self.run_tool("group", "show", "chooser")
        self.assertIn("(at least 0 unread)", shown.stdout)
        self.assertIn("The total leaves out chosen-1 (", shown.stderr)
        reset = self.run_tool("group", "reset", "chooser", "--yes", "--to", "earliest", "--json")
        self.assertEqual(columns(json.loads(reset.stdout)["partitions"], "partition", "new_offset"), [(0, 0)])
        self.assertIn("The reset leaves out chosen-1", reset.stderr)
        for topic, covered, left_out in (None, 1, ["chosen-1"]), ("chosen", 2, []):
            preview = self.console.post("/api/group/reset-preview?id=chooser", {"to": "earliest", "topic": topic}).json()
            self.assertEqual((len(preview["offsets"]), preview["left_out"]), (covered, left_out))

    def test_a_rebalancing_group_has_no_complete_total(self) -> None:
        self.create("moving")
        self.write("moving", 0, [b"x"], self.old_ms)
        stuck, new = (group_client.ClassicMember(self.port, "movers", name, ["moving"]) for name in ("stuck", "new"))
        for member in stuck, new:
            self.addCleanup(member.speaker.close)
        group_client.gather([stuck], [{"moving": [0]}])
        self.assertEqual(columns([self.lag("movers")], "unread", "complete"), [(1, True)])
        new.join()
        group_client.receive_member_id(new)
        until(PATIENCE, "the rebalance", lambda: group_client.state_of(self.speaker, "movers") == "PreparingRebalance")
        lag = self.lag("movers")
        self.assertFalse(lag["complete"])
        self.assertIn("it is rebalancing", lag["notes"][0])

    def test_a_task_reads_only_the_partitions_that_its_topics_have(self) -> None:
        self.create("four", 4)
        self.create("two", 2)
        member = group_members.StreamsMember("merge", "thread", {"Epoch": 0, "Subtopologies": [{"SubtopologyId": "0", "SourceTopics": ["four", "two"]}]})
        group_client.find_coordinator(self.speaker, "merge")
        member.beat_until(self.speaker.call, "the tasks", lambda _: member.count() == 4)
        member.beat(self.speaker.call)
        lag = self.lag("merge")
        self.assertEqual((lag["complete"], [len(row["clients"]) for row in lag["partitions"]]), (True, [1] * 6))

    def test_offsets_outside_the_log(self) -> None:
        self.create("trimmed", 2)
        for second in range(5):
            self.write("trimmed", 0, [b"x", b"y"], self.old_ms + 600_000 * second)
        self.commit("late", "trimmed", {0: 1, 1: 7})
        self.assertEqual(delete_records(self.connection, "trimmed", 0, 5), (0, 5))
        lag = self.lag("late")
        self.assertEqual(columns(lag["partitions"], "basis", "unread"), [("deleted", 5), ("beyond_end", 0)])
        self.assert_written_at(lag["oldest"], self.old_ms + 1_200_000)
        self.assertRegex(" ".join(lag["notes"]), "beyond the end of trimmed-1.*starts after the group's offset in trimmed-0")
        self.assertEqual(columns(self.json("group", "show", "late")["partitions"], "lag"), [(9,), (-7,)])

    def test_markers_have_no_age(self) -> None:
        self.create("paid")
        producer = txn_client.Producer(self.speaker, "payer", joins=False)
        self.assertEqual((producer.begin(), producer.put("paid", 0, [b"x"]), producer.end(True)), (0, 0, 0))
        self.commit("clerks", "paid", {0: 1})
        lag = until(PATIENCE, "the marker", lambda: (found := self.lag("clerks"))["unread"] == 1 and found)
        self.assertEqual((lag["partitions"][0]["age_state"], lag["oldest"], lag["ages_complete"], lag["notes"]), ("only_markers", None, True, []))
        self.assertEqual(self.json("top", "--match", "clerks")["groups"], [])
        self.write("paid", 0, [b"y"], self.old_ms)
        self.assert_written_at(self.lag("clerks")["oldest"], self.old_ms)

    def test_aborted_records_are_unread_and_the_guides_command_prints_none(self) -> None:
        self.create("undone")
        self.write("undone", 0, [b"x"], self.old_ms)
        self.commit("auditors", "undone", {0: 1})
        producer = txn_client.Producer(self.speaker, "undoer", joins=False)
        self.assertEqual((producer.begin(), producer.put("undone", 0, [b"y"]), producer.end(False)), (0, 0, 0))
        lag = until(PATIENCE, "the marker", lambda: (found := self.lag("auditors"))["unread"] == 2 and found)
        self.assertEqual(lag["partitions"][0]["age_state"], "known")
        self.assertEqual(self.run_tool("consume", "undone", "-p", "0", "--offset", "1", "-e").stdout, "")

    def test_timestamps_that_are_missing_or_ahead(self) -> None:
        self.create("clocks", 2)
        self.write("clocks", 0, [b"x"], -1)
        self.write("clocks", 1, [b"x"], now_ms() + HOUR_MS // 2)
        self.commit("timers", "clocks", {0: 0, 1: 0})
        self.assertEqual(columns(self.lag("timers")["partitions"], "age_state", "age_ms"), [("no_timestamp", None), ("known", 0)])

    def test_groups_that_lag_in_the_same_partition_have_their_own_ages(self) -> None:
        self.create("common")
        for offset in range(3):
            self.write("common", 0, [b"x" * 5000], self.old_ms + 600_000 * offset)
            self.commit(f"common-{offset}", "common", {0: offset})
        self.asked_ms = now_ms()
        groups = self.json("top", "--match", "common-")["groups"]
        self.assertEqual([each["group"] for each in groups], ["common-0", "common-1", "common-2"])
        for offset, each in enumerate(groups):
            self.assert_written_at(each["lag"]["oldest"], self.old_ms + 600_000 * offset)


class Limits(OneBroker):
    """On a broker of their own, because they spend the budget that `top` has for all groups."""

    def test_the_ages_of_thousands_of_partitions_are_limited(self) -> None:
        self.create("wide", 2100)
        wide_topics.write_to_all(self.connection, "wide", 2100, record_batch([b"x"], self.old_ms))
        self.write("wide", 2099, [b"x"], self.old_ms)
        self.commit("many", "wide", dict.fromkeys(range(2100), 0))
        lag = self.lag("many")
        states = [row["age_state"] for row in lag["partitions"]]
        self.assertEqual((lag["unread"], lag["complete"], lag["ages_complete"]), (2101, True, False))
        self.assertEqual((states.count("known"), states.count("not_read"), states[2099]), (2000, 100, "known"))
        self.assertIn("and 96 more (not read within the limits", lag["notes"][0])

    def test_the_bytes_that_are_fetched_for_ages_are_limited(self) -> None:
        self.create("heavy", 48)
        wide_topics.write_to_all(self.connection, "heavy", 48, record_batch([os.urandom(1_000_000)], self.old_ms))
        self.commit("lifters", "heavy", dict.fromkeys(range(48), 0))
        states = [row["age_state"] for row in self.lag("lifters")["partitions"]]
        self.assertEqual((states.count("known"), states.count("not_read")), (34, 14))  # 32 MiB and the rest of a batch


class Rights(LagTest):
    def test_the_counts_need_no_right_to_read(self) -> None:
        self.platform = platform = self.enterContext(Platform(BINARY, secure=True))
        for topic in "open", "closed", "hidden":  # the coordinator omits the last from her answers
            platform.tool("topic", "create", topic)
            platform.tool("produce", topic, input="a\nb\n")
            platform.tool("group", "reset", "readers", "--yes", "--topic", topic, "--to", "earliest")
        platform.allow("ann", "Describe", "--topic", "closed", "--group", "readers")
        platform.allow("ann", "Read", "--topic", "open")
        platform.add_user("ann")
        login = 'org.apache.kafka.common.security.scram.ScramLoginModule required username="ann" password="secret";'
        config = write_properties(os.path.join(platform.folder, "ann.properties"),
                                  platform.client | {"sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": login})
        ann = platform.start("console").as_user(("ann", "secret"))
        until(PATIENCE, "her login", lambda: ann.get("/api/group?id=readers").status == 200)
        for lag in self.json("group", "show", "readers", "--command-config", config)["lag"], ann.get("/api/group?id=readers").json()["lag"]:
            self.assertEqual(columns(lag["partitions"], "topic", "unread", "age_state"), [("closed", 2, "denied"), ("open", 2, "known")])
            self.assertEqual((lag["complete"], lag["ages_complete"], lag["notes"]),
                             (True, False, ["The age is unknown in closed-0 (you need READ on the topic)."]))
        # Neither has tried to read: the broker's first denial is that of a write.
        ann.post("/api/topics/open/records", {"value": "c"})
        denials = until(PATIENCE, "a denial", lambda: [line for line in platform.broker.output.splitlines() if "User:ann" in line and "Denied" in line])
        self.assertEqual([line for line in denials if "closed" in line], [])


if __name__ == "__main__":
    unittest.main()
