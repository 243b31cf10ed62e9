"""`highwater topic restore` on a node that runs alone, and the other commands of docs/storage that bring a partition back."""

import itertools
import json
import os
import re
import shutil
import signal
import subprocess
import time
import unittest
from collections.abc import Callable
from contextlib import closing
from pathlib import Path
from typing import Any

from tests.broker.support import recovery_page as page
from tests.broker.support.backup_manifest import edit_manifest, forget_log_ends
from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run
from tests.harness.faults import damage
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.storage.tiered_restore import committed_offset, rows_of, saved_objects, shown
from tests.harness.storage.tiering import EARLIEST, LATEST, TIERED_TOPIC, FetchError, Partition, intervals
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import STANDARD_AUTHORIZER, Kind, Op, Right, create_acls, errors, fields
from tests.harness.wire.group_client import ClassicMember, Speaker, commit, gather
from tests.harness.wire.kafka_wire import Connection, crc32c, delete_records, record_batch
from tests.harness.wire.txn_client import Producer

TOPIC, POLICY_VIOLATION = "orders", 44
DESCRIBE_CONFIGS, TOPIC_AUTHORIZATION_FAILED = 32, 29
SMALL_SEGMENTS = {"internal.segment.bytes": 4000}
HOUR_MS = 3_600_000
SKIPPED = 1_000_000_000
BASE_OFFSET_END, LAST_OFFSET_DELTA_END = 8, 27  # in a batch


def value(number: int) -> bytes:
    """Six fill a segment."""
    return b"%05d" % number * 114


def records(*numbers: range) -> list[tuple[int, bytes]]:
    return [(number, value(number)) for some in numbers for number in some]


class RestoreTest(DocTest):
    def setUp(self) -> None:
        super().setUp()
        self.backup = str(Path(self.folder, "backups", "monday"))
        self.node = self.start(self.folder)

    def settings(self) -> dict[str, object]:
        return {}

    def start(self, folder: str) -> Node:
        node = Node(folder, BINARY, {"highwater.cores": 1, "offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 1,
                                     "share.coordinator.state.topic.num.partitions": 1,
                                     "group.initial.rebalance.delay.ms": 0, **damage.QUICK_CHECKPOINTS, **self.settings()})
        self.addCleanup(node.kill)
        self.cluster_id = node.format()
        node.start()
        return node

    def log(self, index: int = 0, topic: str = TOPIC) -> Partition:
        return Partition(self.node.port, topic, index)

    def write(self, count: int, index: int = 0, time_ms: int | None = None) -> None:
        first = self.log(index).offset(LATEST)
        with Connection(self.node.port) as client:
            for number in range(first, first + count):
                self.assertEqual(client.produce_batch(TOPIC, index, record_batch([value(number)], time_ms)), (0, number))

    def back_up(self, name: str = "monday") -> str:
        path = str(Path(self.folder, "backups", name))
        done = run("backup", "-c", self.node.config, "--copy", path)
        self.assertEqual(done.returncode, 0, done.stderr)
        return path

    def delete_topic(self) -> None:
        with Connection(self.node.port) as client:
            self.assertEqual(client.delete_topic(TOPIC), 0)

    def run_block(self, block: str) -> str:
        return str(self.shell(block.replace("localhost:9092", self.node.bootstrap)))

    def tool(self, *options: str) -> subprocess.CompletedProcess[str]:
        """Skips no offsets unless the options say so, which shows where the copies are known to end."""
        skip = () if "--skip-offsets" in options else ("--skip-offsets", "0")
        done: subprocess.CompletedProcess[str] = run("topic", "restore", TOPIC, "-b", self.node.bootstrap, "-o", "json", *skip, *options)
        return done

    def restore(self, *options: str) -> list[tuple[str, int | None, int | None]]:
        self.rows = rows_of(self.tool(*options))
        return [(row["result"], row["first_offset"], row["last_offset"]) for row in self.rows]

    def not_restored(self, words: str, *options: str) -> None:
        done = self.tool(*options)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertIn(words, done.stderr)

    def shown_topic(self, topic: str = TOPIC) -> Any:
        done = run("topic", "show", topic, "-b", self.node.bootstrap, "-o", "json")
        return json.loads(done.stdout) if done.returncode == 0 else None


class FromBackups(RestoreTest):
    def test_a_deleted_topic_returns_with_its_settings_its_committed_records_and_its_groups(self) -> None:
        self.log().create(SMALL_SEGMENTS | {"retention.ms": 99 * HOUR_MS}, [[1], [1]])
        self.write(3, 1, int(time.time() * 1000) - 3 * HOUR_MS)
        self.write(2, 1)
        with closing(Speaker(self.node.port)) as speaker, Connection(self.node.port) as client:
            self.assertEqual(delete_records(client, TOPIC, 1, 1), (0, 1))
            a, b = (Producer(speaker, name, joins=True) for name in "ab")
            self.assertEqual([a.begin(900_000), b.begin(900_000), a.put(TOPIC, 0, [value(0)])], [0, 0, 0])
            self.assertEqual({b.put(TOPIC, 0, [value(number)]) for number in range(1, 14)}, {0})
            self.assertEqual([b.put_offset("copiers", TOPIC, 0, 5, find=True), a.put_offset("copiers", TOPIC, 0, 9), a.end(False), b.end(True)], [0] * 4)
            until(PATIENCE, "both markers", lambda: self.log().offset(LATEST) == 16)
            until(PATIENCE, "the offset of the transaction", lambda: committed_offset(self.log(), "copiers")[0] == 5)
            self.assertEqual(a.put(TOPIC, 0, [value(16)]), 0)
            commit(speaker, "readers", {TOPIC: {0: 7, 1: 0}}, "kept")
        self.write(1)
        self.back_up()
        self.delete_topic()

        member = ClassicMember(self.node.port, "readers", "client", ["other"])
        with closing(member.speaker):
            gather([member], [{}])
            self.not_restored("have members", "--backup", self.backup)
            member.leave()
        self.assertIsNone(self.shown_topic())
        printed = self.run_block(page.RESTORE_TOPIC)
        self.assertIn("offsets 0 to 17 come from the backup backups/monday", printed)
        self.assertIn("from offset 16 on, with 1 records, is left out", printed)
        self.write(1)
        self.assertEqual(list(shown(self.log())), records(range(1, 14), range(17, 18), range(18 + SKIPPED, 19 + SKIPPED)))
        self.assertEqual((self.log(1).offset(EARLIEST), list(shown(self.log(1), 1))), (1, records(range(1, 5))))
        self.assertEqual([committed_offset(self.log(), "readers"), committed_offset(self.log(1), "readers"), committed_offset(self.log(), "copiers")],
                         [(7, "kept"), (1, ""), (5, "")])
        self.assertIn(str(99 * HOUR_MS), json.dumps(self.shown_topic()))
        self.assertEqual(self.restore("--backup", self.backup), [("unchanged", 0, 17), ("unchanged", 1, 4)])

        self.run_block(page.RESTORE_EARLIER.replace("--partition 0", "--partition 1"))
        self.assertEqual(list(shown(self.log(1, "orders-before"), 1)), records(range(1, 3)))
        ends = [self.log(index, "orders-before").offset(which) for index in (0, 1) for which in (EARLIEST, LATEST)]
        self.assertEqual(ends, [18, 18, 1, 5])

    def test_a_reader_that_was_ahead_of_the_backup_skips_and_repeats_nothing(self) -> None:
        self.log().create({})
        self.write(3)
        with closing(Speaker(self.node.port)) as speaker:
            commit(speaker, "readers", {TOPIC: {0: 3}})
        self.back_up()
        self.write(4)
        self.delete_topic()
        self.run_block(page.RESTORE_TOPIC)
        end = self.log().offset(LATEST)
        self.write(5)
        for position in (7, committed_offset(self.log(), "readers")[0]):
            self.assertEqual(list(shown(self.log(), position)), records(range(end, end + 5)))

    def test_records_that_retention_would_delete_again_are_restored_only_with_a_decision(self) -> None:
        self.log().create({"retention.ms": -1})
        self.write(3, time_ms=int(time.time() * 1000) - 200 * HOUR_MS)
        forever = ("--backup", self.back_up("forever"))
        self.delete_topic()
        self.not_restored("To keep them, add --set retention.bytes=-1", *forever, "--set", "retention.bytes=100")
        self.restore(*forever)
        self.assertEqual(self.node.stop(), 0)
        self.node.add_settings({"log.initial.task.delay.ms": HOUR_MS})
        self.node.start()
        altered = run("configs", "--bootstrap-server", self.node.bootstrap, "--alter", "--topic", TOPIC, "--delete-config", "retention.ms")
        self.assertEqual(altered.returncode, 0, altered.stderr)
        backup = ("--backup", self.back_up())
        self.delete_topic()
        self.not_restored(f"those of orders-0 exceed retention.ms={168 * HOUR_MS}", *backup)
        self.assertIsNone(self.shown_topic())
        self.assertEqual(self.restore(*backup, "--accept-expiry", "--to", "passing"), [("restored", 0, 2)])
        self.restore(*backup, "--set", "retention.ms=-1")
        self.assertEqual(list(shown(self.log())), records(range(3)))

    def test_an_interrupted_restore_keeps_producers_away_and_continues(self) -> None:
        self.log().create({})
        self.log().offset(LATEST)
        small, large = record_batch([b"s" * 100_000]), record_batch([b"l" * 200_000])
        with Connection(self.node.port) as client:
            self.assertEqual({client.produce_batch(TOPIC, 0, batch)[0] for batch in [small] * 45 + [large]}, {0})
            options = ("--backup", self.back_up(), "--set", "internal.segment.bytes=150000")
            self.delete_topic()
            self.not_restored("run the command again", *options)
            self.assertIn(self.log().offset(LATEST), range(1, 45))
            self.assertEqual(client.produce_batch(TOPIC, 0, small)[0], POLICY_VIOLATION)
            self.assertIn("restore_unfinished", run("status", "-b", self.node.bootstrap, "-o", "json").stdout)
            self.not_restored("the backups have changed since", *options, "--until", "1h")
            self.log().configure({"internal.segment.bytes": 1 << 20})
            until(PATIENCE, "the larger segments", lambda: str(1 << 20) in json.dumps(self.shown_topic()))
            self.assertEqual(self.restore(*options), [("restored", 0, 45)])
            self.assertEqual(client.produce_batch(TOPIC, 0, small), (0, 46))
        self.assertNotIn("restore_unfinished", run("status", "-b", self.node.bootstrap, "-o", "json").stdout)
        self.assertEqual([len(stored or b"") for _, stored in shown(self.log())], [100_000] * 45 + [200_000, 100_000])

    def test_copies_fill_each_others_damage_but_other_topics_and_clusters_are_never_mixed(self) -> None:
        self.log().create(SMALL_SEGMENTS)
        self.write(10)
        with closing(Speaker(self.node.port)) as speaker:
            commit(speaker, "gone", {TOPIC: {0: 3}})
        older = self.back_up("older")
        self.assertEqual(run("group", "delete", "gone", "--yes", "-b", self.node.bootstrap).returncode, 0)
        self.write(10)
        damage.flip([(str(Path(self.back_up(), "dir-0", "orders-0", f"{6:020}.log")), 800, 0)])
        self.delete_topic()
        Path(older, "dir-0", "orders-0", f"{0:020}.log").unlink()
        self.not_restored("no backup or remote segment has offsets 7 to 7", "--backup", self.backup)
        self.assertEqual(self.restore("--backup", self.backup, "--accept-loss", "--to", "rest"), [("restored", 0, 19)])
        self.assertEqual(list(shown(self.log(0, "rest"))), records(range(7), range(8, 20)))
        self.restore("--backup", self.backup, "--backup", older, "--to", "whole")
        self.assertEqual(list(shown(self.log(0, "whole"))), records(range(20)))
        self.assertEqual(committed_offset(self.log(0, "whole"), "gone"), (3, ""))

        self.log().create({})
        self.write(12, time_ms=int(time.time() * 1000) - HOUR_MS)
        self.not_restored("another topic 'orders'", "--backup", older)
        self.not_restored("Choose one with --topic-id", "--backup", older, "--backup", self.back_up("newer"), "--to", "mixed")
        self.assertEqual(self.node.stop(), 0)
        self.node = self.start(str(Path(self.folder, "other")))
        self.not_restored("backups of only one cluster", "--backup", older, "--backup", self.back_up("other"))
        self.not_restored("no backup or remote segment has offsets 0 to 5", "--backup", older)
        self.assertEqual(self.restore("--backup", older, "--accept-loss"), [("restored", 6, 9)])

    def test_an_old_backup_that_has_lost_its_end_names_the_file_and_the_offsets_that_it_knows(self) -> None:
        self.log().create({})
        self.write(9)
        self.assertEqual(self.node.stop(), 0)
        self.node.start()
        forget_log_ends(self.back_up())
        file = Path(self.backup, "dir-0", "orders-0", f"{0:020}.log")
        os.truncate(file, file.stat().st_size // 9)
        self.delete_topic()
        self.not_restored("no backup or remote segment has offsets 1 to 8", "--backup", self.backup)
        self.assertEqual(self.restore("--backup", self.backup, "--accept-loss"), [("restored", 0, 0)])
        self.assertRegex(" ".join(self.rows[0]["notes"]), f"{file} is missing, cut short or damaged.*offsets from 9 on may be lost too")
        self.assertEqual(self.log().offset(LATEST), 9)

        self.write(5)
        with closing(Speaker(self.node.port)) as speaker:
            commit(speaker, "reader", {TOPIC: {0: 12}})
        later = self.back_up("later")
        forget_log_ends(later)
        for path in Path(later, "dir-0").glob("re*-offset-checkpoint"):
            path.unlink()
        os.truncate(max(Path(later, "dir-0", "orders-0").glob("*.log")), 10)
        self.not_restored(" to 11. Add other backups", "--backup", later, "--to", "read")

    def test_a_partition_of_a_live_topic_is_only_appended_to(self) -> None:
        self.log().create(SMALL_SEGMENTS, [[1]] * 2)
        for index in (0, 1):
            self.write(4, index)
        self.assertEqual(self.node.stop(), 0)
        shutil.copytree(self.data, self.data + ".early", ignore=shutil.ignore_patterns("highwater-journal"))
        self.node.start()
        for index in (0, 1):
            self.write(10, index)
        self.back_up()
        self.assertEqual(self.node.stop(), 0)
        shutil.rmtree(self.data)
        shutil.move(self.data + ".early", self.data)
        self.node.start()
        self.write(1, 1, int(time.time() * 1000) - HOUR_MS)
        self.not_restored("orders-1 differs from the backup or remote store at offset 4", "--backup", self.backup)
        self.assertEqual(self.restore("--backup", self.backup, "--partition", "0"), [("restored", 0, 13)])
        self.write(1)
        self.write(1, 1)
        self.assertEqual([list(shown(self.log(index))) for index in (0, 1)], [records(range(15)), records(range(6))])

    def test_nothing_is_written_from_a_wrong_backup_or_into_a_wrong_topic(self) -> None:
        without_topic = self.back_up("sunday")
        self.log().create({"retention.ms": HOUR_MS})
        self.write(9)
        backup = ("--backup", self.back_up())
        with Connection(self.node.port) as client:
            self.assertEqual(delete_records(client, TOPIC, 0, 4), (0, 4))
        self.log(0, "mirrored").create({"highwater.mirror": "east"})
        until(PATIENCE, "the mirrored topic", lambda: self.shown_topic("mirrored"))
        for words, options in [("There is no topic 'orders' in", ("--backup", without_topic)),
                               ("There is no topic 'orders' with the id", (*backup, "--topic-id", "A" * 21 + "Q")),
                               ("last partition is 0", (*backup, "--partition", "1")),
                               ("an internal topic cannot be written", (*backup, "--to", "__consumer_offsets")),
                               ("a mirror or another restore writes", (*backup, "--to", "mirrored")),
                               ("does not change its settings", (*backup, "--set", "retention.ms=1")),
                               ("cannot be inserted before its log start offset", backup)]:
            with self.subTest(words):
                self.not_restored(words, *options)
        self.assertEqual((list(shown(self.log(), 4)), self.log(0, "mirrored").offset(LATEST)), (records(range(4, 9)), 0))

        self.log().configure({"highwater.mirror": "east", "retention.ms": 1})
        until(PATIENCE, "the settings", lambda: "east" in json.dumps(self.shown_topic()))
        done = run("topic", "restore", TOPIC, "-b", self.node.bootstrap, *backup, "--backup", without_topic, "--backup", self.back_up("tuesday"),
                   "--to", "copy", "--dry-run")
        for note in f"{without_topic} is not used", "the original was read-only", "exceed retention.ms=1.":
            self.assertIn(note, done.stdout + done.stderr)

        for name, words in [("meta.properties", "names no cluster"), ("__cluster_metadata-0/*.log", "is missing or cut short")]:
            (file,) = Path(self.backup).glob(f"*/{name}")
            file.write_bytes(b"#" * file.stat().st_size if name == "meta.properties" else b"")
            self.not_restored(words, *backup, "--to", "copy")
        self.assertIsNone(self.shown_topic("copy"))

    def test_a_live_topic_that_ends_in_an_open_transaction_is_not_appended_to(self) -> None:
        self.log().create({})
        with closing(Speaker(self.node.port)) as speaker:
            producer = Producer(speaker, "slow", joins=True)
            self.assertEqual([producer.begin(900_000), producer.put(TOPIC, 0, [value(0)])], [0, 0])
        self.assertEqual(self.node.stop(), 0)
        shutil.copytree(self.data, self.data + ".early", ignore=shutil.ignore_patterns("highwater-journal"))
        self.node.start()
        self.write(3)
        self.back_up()
        self.assertEqual(self.node.stop(), 0)
        shutil.rmtree(self.data)
        shutil.move(self.data + ".early", self.data)
        self.node.start()
        self.not_restored("ends in an open transaction", "--backup", self.backup)
        self.assertEqual(self.log().offset(LATEST), 1)

    def test_a_partition_that_no_backup_has_is_a_loss(self) -> None:
        self.log().create({}, [[1], [1]])
        for index in (0, 1):
            self.write(2, index)
        forget_log_ends(self.back_up())
        edit_manifest(self.backup, rb"(?m)^.* orders-1(/.*)?\n", b"")
        shutil.rmtree(Path(self.backup, "dir-0", "orders-1"))
        self.delete_topic()
        self.not_restored("orders-1: no backup has this partition, which was on the brokers 1", "--backup", self.backup)
        self.assertIsNone(self.shown_topic())
        self.assertEqual(self.restore("--backup", self.backup, "--accept-loss")[0], ("restored", 0, 1))

    def test_a_segment_of_another_partition_is_replaced_from_the_backup_or_given_up(self) -> None:
        self.log().create(SMALL_SEGMENTS | {"index.interval.bytes": 100}, [[1]] * 4)
        now = int(time.time() * 1000)
        for number in range(20):
            self.write(1, 2, now + 2 * number + 1)
            self.write(1, 3, now + 2 * number)
        self.back_up()
        for block, expected in [(page.FILL_FROM_BACKUP, records(range(20))), (page.ACCEPT_LOSS, records(range(6), range(12, 20)))]:
            self.assertEqual(self.node.stop(), 0)
            shutil.copy(*(damage.segments(self.node, partition)[1] for partition in ("orders-2", "orders-3")))
            self.shell(block)
            self.node.start()
            self.assertEqual(list(shown(self.log(3))), expected)
            self.assertEqual(self.log(3).offset(now + 13), 7 if block == page.FILL_FROM_BACKUP else 12)

    def test_a_share_group_resumes_at_its_start_offset(self) -> None:
        def share_groups(*words: str) -> str:
            command = [str(Path(BINARY).with_name("kafka-share-groups")), "--bootstrap-server", self.node.bootstrap, "--group", "workers", *words]
            return subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE, check=False).stdout

        def start_offsets() -> list[str]:
            return re.findall(rf"workers +{TOPIC} +0 +(\d+)", share_groups("--describe", "--offsets"))

        self.log().create({})
        self.write(9)
        with Connection(self.node.port) as client:
            self.assertEqual(delete_records(client, TOPIC, 0, 4), (0, 4))
        share_groups("--reset-offsets", "--topic", TOPIC, "--to-earliest", "--execute")
        until(PATIENCE, "the start offset", lambda: start_offsets() == ["4"])
        self.back_up()
        self.delete_topic()
        self.restore("--backup", self.backup)
        self.assertIn("group workers resumes at offset 4", self.rows[0]["notes"])
        self.assertEqual(start_offsets(), ["4"])

    def test_a_lost_first_segment_is_reported_until_it_is_filled_given_up_or_expired(self) -> None:
        self.node.add_settings({"log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50})
        self.log().create(SMALL_SEGMENTS, [[1]] * 4)
        self.write(14, 3, int(time.time() * 1000) - 2 * HOUR_MS)
        self.back_up()

        def status() -> subprocess.CompletedProcess[str]:
            done: subprocess.CompletedProcess[str] = run("status", "-b", self.node.bootstrap, "-o", "json")
            return done

        for stop, block, expected in [(signal.SIGKILL, page.FILL_FROM_BACKUP, records(range(14))), (signal.SIGTERM, page.ACCEPT_LOSS, records(range(6, 14)))]:
            if stop == signal.SIGKILL:  # a restart leaves nothing of the segment in the journal
                self.assertEqual(self.node.stop(), 0)
                self.node.start()
                self.write(1, 0)
            self.node.stop(stop)
            for path in Path(self.data, "orders-3").glob(f"{0:020}.*"):
                path.unlink()
            for _ in range(2):
                self.node.start()
                until(PATIENCE, "the finding", lambda: "no_good_copy" in status().stdout)
                self.assertRaises(FetchError, self.log(3).fetch, 0)
                self.assertEqual(self.node.stop(), 0)
            self.assertEqual(run("backup", "-c", self.node.config, f"{self.backup}-{len(expected)}").returncode, 2)
            self.shell(block)
            self.node.start()
            until(PATIENCE, "a healthy node", lambda: status().returncode == 0)
            self.assertEqual(list(shown(self.log(3))), expected)
        os.utime(damage.segments(self.node, "orders-3")[1], (time.time() - 7200,) * 2)
        self.log().configure({"retention.ms": HOUR_MS})
        until(PATIENCE, "the expiry", lambda: self.log(3).offset(EARLIEST) >= 12)


class DamagedBackups(RestoreTest):
    """The segments begin at 0, 6 and 12, the log ends at 17, and no checkpoint shows that."""

    def settings(self) -> dict[str, object]:
        return dict.fromkeys(damage.QUICK_CHECKPOINTS, HOUR_MS)

    def setUp(self) -> None:
        super().setUp()
        self.log().create(SMALL_SEGMENTS, [[1]] * 4)
        self.write(17, 3)
        self.segments = sorted(Path(self.back_up(), "dir-0", "orders-3").glob("*.log"))
        self.batch = self.segments[0].stat().st_size // 6

    def test_the_plan_names_every_offset_of_a_segment_that_is_cut_or_missing(self) -> None:
        def lost() -> list[str]:
            done = self.tool("--backup", self.backup, "--dry-run", "--accept-loss")
            self.assertNotIn("may be lost", done.stdout)
            notes = rows_of(done)[3]["notes"]
            self.assertIn("writing continues at offset 17", notes)
            return [note for note in notes if note.endswith("are lost")]

        self.delete_topic()
        self.assertEqual(lost(), [])
        for file, (base, last) in zip(self.segments, [(0, 5), (6, 11), (12, 16)], strict=True):
            sound = file.read_bytes()
            for size in (None, 0, 2 * self.batch, 2 * self.batch + 100):
                file.unlink()
                if size is not None:
                    file.write_bytes(sound[:size])
                with self.subTest(base=base, size=size):
                    self.assertEqual(lost(), [f"offsets {base + (size or 0) // self.batch} to {last} are lost"])
                file.write_bytes(sound)
        shutil.rmtree(self.segments[0].parent)
        self.not_restored("no backup or remote segment has offsets 0 to 16", "--backup", self.backup, "--dry-run")
        self.restore("--backup", self.backup, "--accept-loss")
        self.assertEqual(self.log(3).offset(LATEST), 17)

    def test_a_damaged_header_in_the_last_segment_costs_only_its_batch(self) -> None:
        sound = self.segments[2].read_bytes()
        fields = {"offset": BASE_OFFSET_END - 2, "length": BASE_OFFSET_END, "delta": LAST_OFFSET_DELTA_END - 4}
        for has_end in (True, False):
            if not has_end:
                forget_log_ends(self.backup)
            for offset, field in itertools.product((13, 16), fields):
                self.segments[2].write_bytes(sound)
                damage.flip([(str(self.segments[2]), offset % 6 * self.batch + fields[field], 7)])
                with self.subTest(has_end=has_end, offset=offset, field=field):
                    self.not_restored(f"no backup or remote segment has offsets {offset} to {offset}.", "--backup", self.backup, "--to", "rest", "--dry-run")
                    name = f"{field}-{offset}-{has_end}"
                    self.restore("--backup", self.backup, "--accept-loss", "--to", name)
                    self.assertEqual(list(shown(self.log(3, name))), records(range(offset), range(offset + 1, 17)))

    def test_the_commands_for_a_stopped_node_name_the_whole_lost_end(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        shutil.rmtree(self.data)
        self.assertEqual(run("restore", "-c", self.node.config, self.backup).returncode, 0)
        for path in Path(self.data, "orders-3").glob(f"{12:020}.*"):
            path.unlink()
        sound = self.segments[2].read_bytes()
        self.segments[2].write_bytes(sound[:2 * self.batch].ljust(len(sound), b"\0"))
        fill = ("accept-loss", "-c", self.node.config, "orders-3", "--backup", self.backup)
        for command in [("restore", "-c", self.node.config, self.backup, "--dry-run"), (*fill, "--dry-run"), fill]:
            with self.subTest(command=command):
                self.assertIn("orders-3: offsets 14 to 16 are lost", run(*command).stdout)
        self.node.start()
        until(PATIENCE, "the skipped offsets", lambda: self.log(3).offset(LATEST) == 17)
        self.assertEqual(list(shown(self.log(3))), records(range(14)))
        self.assertEqual(list(Path(self.data).glob("orders-3/highwater-end-*")), [])

    def test_offsets_behind_a_gap_in_the_backup_are_not_given_out_again(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        shutil.rmtree(self.data)
        self.assertEqual(run("restore", "-c", self.node.config, self.backup).returncode, 0)
        for base in (6, 12):
            for path in Path(self.data, "orders-3").glob(f"{base:020}.*"):
                path.unlink()
        self.segments[1].write_bytes(bytes(self.segments[1].stat().st_size))
        fill = ("accept-loss", "-c", self.node.config, "orders-3", "--backup", self.backup)
        for command in [(*fill, "--dry-run"), fill]:
            with self.subTest(command=command):
                self.assertRegex(run(*command).stdout, "(?s)offsets 12 to 16 stay in the backup.*offsets 6 to 16 are lost")
        self.node.start()
        until(PATIENCE, "the skipped offsets", lambda: self.log(3).offset(LATEST) == 17)
        self.assertEqual(list(shown(self.log(3))), records(range(6)))

    def test_a_damaged_offset_in_the_backup_does_not_change_a_sound_log(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        sound = self.segments[2].read_bytes()
        for field_end in (LAST_OFFSET_DELTA_END, BASE_OFFSET_END):
            for from_end in (2, 1):
                content = bytearray(sound)
                content[-from_end * self.batch + field_end - 2] ^= 1
                self.segments[2].write_bytes(content)
                with self.subTest(field_end=field_end, from_end=from_end):
                    self.assertIn("no loss was found", run("accept-loss", "-c", self.node.config, "orders-3", "--backup", self.backup).stdout)

    def move_batches(self, offsets: list[int], by: int) -> None:
        """Damages base offsets in the backup. The node's file may be a link to the same content."""
        for offset in offsets:
            file = self.segments[offset // 6]
            content, at = bytearray(file.read_bytes()), offset % 6 * self.batch
            content[at:at + BASE_OFFSET_END] = (offset + by).to_bytes(BASE_OFFSET_END, "big")
            file.unlink()
            file.write_bytes(content)

    def test_damaged_base_offsets_do_not_change_a_sound_log_even_if_the_backup_lacks_its_end(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        for has_end in (True, False):
            if not has_end:
                forget_log_ends(self.backup)
            for offsets, by in itertools.product(([16], [15], [15, 16], [14, 15]), (1, 256)):
                self.move_batches(offsets, by)
                with self.subTest(has_end=has_end, offsets=offsets, by=by):
                    done = run("accept-loss", "-c", self.node.config, "orders-3", "--backup", self.backup)
                    self.assertIn("no loss was found", done.stdout)
                self.move_batches(offsets, 0)

    def assert_records_at_their_offsets(self, at_least: range) -> None:
        until(PATIENCE, "the end of the log", lambda: self.log(3).offset(LATEST) == 17)
        found = list(shown(self.log(3)))
        self.assertEqual(found[:len(at_least)], records(at_least))
        self.assertEqual([record for record in found if record not in records(range(17))], [])

    def test_a_lost_end_gets_no_batch_at_the_offset_of_its_successor(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        shutil.rmtree(self.data)
        self.assertEqual(run("restore", "-c", self.node.config, self.backup).returncode, 0)
        for path in Path(self.data, "orders-3").glob(f"{12:020}.*"):
            path.unlink()
        self.move_batches([14], 1)
        self.assertIn("offsets 14 to 16 are lost", run("accept-loss", "-c", self.node.config, "orders-3", "--backup", self.backup).stdout)
        self.node.start()
        self.assert_records_at_their_offsets(range(14))

    def test_a_lost_segment_gets_no_batch_at_the_offset_of_its_successor(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        for path in Path(self.data, "orders-3").glob(f"{6:020}.*"):
            path.unlink()
        self.move_batches([10], 1)
        self.assertIn("is damaged at byte", run("accept-loss", "-c", self.node.config, "orders-3", "--backup", self.backup).stdout)

    def test_a_restored_topic_gets_no_batch_at_the_offset_of_its_successor(self) -> None:
        self.delete_topic()
        self.move_batches([10, 15], 1)
        self.restore("--backup", self.backup, "--accept-loss")
        self.assert_records_at_their_offsets(range(10))

    def leave_gap(self, file: Path) -> bytes:
        """Removes the third and fourth batch, as if compaction had done so before the backup. Returns what is left."""
        content = file.read_bytes()
        content = content[:2 * self.batch] + content[4 * self.batch:]
        file.write_bytes(content)
        edit_manifest(self.backup, rb"file \d+ \d+(?= .* orders-3/%s\n)" % file.name.encode(), b"file %d %d" % (len(content), crc32c(content)))
        return content

    def test_a_batch_that_has_moved_within_a_gap_is_reported(self) -> None:
        file = self.segments[1]
        sound = self.leave_gap(file)
        self.assertEqual(self.node.stop(), 0)
        for path in Path(self.data, "orders-3").glob(f"{6:020}.*"):
            path.unlink()
        self.node.start()
        restore = ("topic", "restore", TOPIC, "-b", self.node.bootstrap, "-o", "json", "--to", "other", "--accept-loss")
        changes = {"none": (0, b"\0"), "a value": (self.batch - 4, b"bad!"),
                   "up": (self.batch, (8).to_bytes(BASE_OFFSET_END, "big")), "down": (2 * self.batch, (9).to_bytes(BASE_OFFSET_END, "big"))}
        for command in (restore, ("accept-loss", "-c", self.node.config, "orders-3")):
            for name, (at, changed) in changes.items():
                file.write_bytes(sound[:at] + changed + sound[at + len(changed):])
                with self.subTest(command=command[0], change=name):
                    done = run(*command, "--backup", self.backup, "--dry-run")
                    self.assertEqual([done.returncode, f"{file} is damaged: its records are intact" in done.stdout], [0, name in ("up", "down")], done)
            if command is restore:
                self.assertEqual(self.node.stop(), 0)

    def test_a_damaged_value_costs_one_batch_of_a_last_segment_with_a_gap(self) -> None:
        forget_log_ends(self.backup)
        sound = self.leave_gap(self.segments[2])
        self.segments[2].write_bytes(sound[:self.batch - 4] + b"bad!" + sound[self.batch:])
        self.delete_topic()
        self.restore("--backup", self.backup, "--accept-loss")
        self.assertEqual(list(shown(self.log(3))), records(range(12), range(13, 14), range(16, 17)))

    def test_a_last_base_offset_that_was_damaged_before_the_backup_is_reported(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        file, later = Path(self.data, "orders-3", self.segments[2].name), self.backup + "-later"
        flipped_bit = [(str(file), 4 * self.batch + BASE_OFFSET_END - 2, 0)]
        damage.flip(flipped_bit)
        done = run("backup", "-c", self.node.config, "--copy", later)
        damage.flip(flipped_bit)
        with self.subTest("backup"):
            self.assertEqual([done.returncode, "offset too high" in done.stdout + done.stderr], [2, True], done)
            self.assertEqual(run("backup", "--verify", later).returncode, 1)
        self.node.start()
        self.delete_topic()
        self.not_restored("no backup or remote segment has offsets 16 to 16", "--backup", later)
        self.restore("--backup", later, "--backup", self.backup)
        self.assert_records_at_their_offsets(range(17))

    def test_a_sinks_tag_stays_only_where_it_shows_records_that_the_sink_has_not_read(self) -> None:
        groups = {"connect-behind": (2, 2), "connect-within": (8, 8), "connect-done": (17, 17), "connect-raised": (17, 9)}
        with closing(Speaker(self.node.port)) as speaker:
            for group, (offset, read) in groups.items():
                commit(speaker, group, {TOPIC: {3: offset}}, f"highwater.read={read}")
        with Connection(self.node.port) as connection:
            self.assertEqual(delete_records(connection, TOPIC, 3, 6), (0, 6))
        backup = self.back_up("tuesday")
        self.delete_topic()
        self.restore("--backup", backup, "--skip-offsets", "10")
        self.assertEqual([committed_offset(self.log(3), group) for group in groups],
                         [(6, "highwater.read=2"), (8, "highwater.read=8"), (27, ""), (27, "highwater.read=9")])

    def test_an_empty_log_that_gets_a_damaged_last_batch_gives_no_offset_out_again(self) -> None:
        self.fill_empty_log(lambda: self.segments[2].write_bytes(self.segments[2].read_bytes()[:-4] + b"bad!"))

    def test_an_empty_log_gets_no_last_batch_with_a_damaged_base_offset(self) -> None:
        self.fill_empty_log(lambda: self.move_batches([16], 256))

    def test_an_empty_log_gets_no_two_last_batches_that_have_moved_together(self) -> None:
        self.fill_empty_log(lambda: self.move_batches([15, 16], 256), first_lost=15)

    def fill_empty_log(self, damage_end: Callable[[], object], first_lost: int = 16) -> None:
        self.assertEqual(self.node.stop(), 0)
        shutil.rmtree(self.data)
        self.assertEqual(run("restore", "-c", self.node.config, self.backup).returncode, 0)
        for path in Path(self.data, "orders-3").glob("0*"):
            path.unlink()
        Path(self.data, "orders-3", f"{0:020}.log").touch()
        fill = ("accept-loss", "-c", self.node.config, "orders-3", "--backup", self.backup)
        self.assertNotIn("are lost", run(*fill, "--dry-run").stdout)
        damage_end()
        self.assertIn(f"offsets {first_lost} to 16 are lost", run(*fill).stdout)
        self.node.start()
        until(PATIENCE, "the skipped offset", lambda: self.log(3).offset(LATEST) == 17)
        self.assertEqual(list(shown(self.log(3))), records(range(first_lost)))


class WithAcls(RestoreTest):
    def settings(self) -> dict[str, object]:
        return {"authorizer.class.name": STANDARD_AUTHORIZER, "allow.everyone.if.no.acl.found": "true"}

    def test_a_reader_may_see_the_lineage_and_no_other_setting(self) -> None:
        self.log().create({})
        self.write(3)
        self.back_up()
        self.delete_topic()
        self.restore("--backup", self.backup, "--skip-offsets", "10")
        with closing(Speaker(self.node.port)) as speaker:
            def describe(keys: list[str] | None) -> Any:
                return speaker.call(DESCRIBE_CONFIGS, 4, {"Resources": [{"ResourceType": 2, "ResourceName": TOPIC, "ConfigurationKeys": keys}]})

            create_acls(speaker, [Right(Op.WRITE, Kind.TOPIC, TOPIC).acl("*") | {"Principal": "User:other"}])
            self.assertEqual(errors(describe(["highwater.continues"])), {TOPIC_AUTHORIZATION_FAILED})
            create_acls(speaker, [Right(Op.READ, Kind.TOPIC, TOPIC).acl("*")])
            (lineage,) = fields(describe(["highwater.continues"]), "Value")
            self.assertRegex(lineage, r"^[\w-]{22} 3\+10$")
            for keys in (None, [], ["retention.ms"], ["highwater.continues", "retention.ms"]):
                self.assertEqual(errors(describe(keys)), {TOPIC_AUTHORIZATION_FAILED})


class FromBackupsAndBucket(RestoreTest):
    def settings(self) -> dict[str, object]:
        self.root = Path(self.folder, "store")
        self.root.mkdir()
        return {"highwater.remote.storage.url": f"file://{self.root}", "rlmm.config.remote.log.metadata.topic.num.partitions": 1, **intervals(20)}

    def test_the_bucket_adds_what_was_uploaded_before_and_after_the_backup(self) -> None:
        self.log().create(TIERED_TOPIC | SMALL_SEGMENTS)
        self.write(14)
        until(PATIENCE, "one local segment", lambda: [Path(path).stem for path in damage.segments(self.node, "orders-0")] == [f"{12:020}"])
        self.back_up()
        self.write(12)
        until(PATIENCE, "the saved state", lambda: any(saved["uploadedEndOffset"] >= 24 for saved in saved_objects(self.root, "topics")))
        self.log().configure({"local.retention.bytes": -2, "remote.log.copy.disable": "true"})
        options = ("--backup", self.backup, "--to", "copy", "--set", "remote.storage.enable=false")
        self.not_restored("no backup or remote segment has offsets 0 to 11", *options)
        self.not_restored("may need a trailing slash", *options, "-c", self.node.config, "--from-prefix", "old")
        ((result, first, last),) = self.restore(*options, "-c", self.node.config)
        self.assertEqual((result, first), ("restored", 0))
        self.assertIn(last, (23, 25))  # local retention may have closed the last segment
        self.assertEqual(self.rows[0]["notes"][:2], ["offsets 0 to 11 come from the bucket", f"offsets 12 to 13 come from the backup {self.backup}"])
        self.assertEqual(list(shown(self.log(0, "copy"))), records(range((last or 0) + 1)))

        # In a copy of the store, which the node does not repair.
        config, store = Path(self.folder, "copy.properties"), Path(self.folder, "copy")
        self.assertEqual(self.node.stop(), 0)
        shutil.copytree(self.root, store)
        self.node.start()
        config.write_text(Path(self.node.config).read_text().replace(str(self.root), str(store)))
        (description,) = store.glob("highwater/topics/*/*.json")
        from_store = ("-c", str(config), "--to", "second", "--dry-run")
        description.write_text(description.read_text().replace(self.cluster_id, "A" * 22))
        self.not_restored("but the bucket has the topic from cluster", *from_store, "--backup", self.backup)
        description.unlink()
        self.not_restored("the bucket has no settings for the topic", *from_store)

    def test_a_restored_node_gets_the_later_uploads_and_the_later_topics(self) -> None:
        self.log().create(TIERED_TOPIC | SMALL_SEGMENTS)
        self.write(4)
        until(PATIENCE, "the first use of the store", lambda: saved_objects(self.root, "topics"))  # so that the backup knows its marker
        self.back_up()
        self.write(10)
        self.log(0, "later").create(TIERED_TOPIC)
        until(PATIENCE, "the saved state", lambda: {saved["topic"]: saved["uploadedEndOffset"] >= 12 for saved in saved_objects(self.root, "topics")}
              == {TOPIC: True, "later": False})
        self.node.kill()
        shutil.rmtree(self.data)
        self.shell(page.RESTORE_TIERED)
        self.node.start()
        self.run_block(page.TAKE_OVER_ALL)
        self.assertEqual(list(shown(self.log()))[:12], records(range(12)))
        self.assertIsNotNone(self.shown_topic("later"))


if __name__ == "__main__":
    unittest.main()
