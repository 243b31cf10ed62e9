"""The journal of one node. A power cut is imitated: kill -9, and the segment loses what only the journal has synced.
tests/broker/interop/power_cuts.py has real ones."""

import ctypes
import glob
import os
import shutil
import struct
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.faults.damage import content, copy_running, flip
from tests.harness.node import JOURNAL
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import fetch_when_led, leader_of, produce_when_led, record_batch
from tests.harness.wire.keyed_records import records_in


def dirty_bytes(path: str) -> int:
    """Those that the page cache has not sent to the disk yet, from cachestat(2)."""
    whole_file, pages = (ctypes.c_uint64 * 2)(), (ctypes.c_uint64 * 5)()
    with open(path, "rb") as file:
        if ctypes.CDLL(None).syscall(451, file.fileno(), whole_file, pages, 0) != 0:
            raise unittest.SkipTest("cachestat needs Linux 6.5")
    return pages[1] * os.sysconf("SC_PAGESIZE")


class Journal(NodeTest):
    def write_and_crash(self, **settings: str) -> None:
        self.properties = self.config(broker_session_timeout_ms="1000", broker_heartbeat_interval_ms="100", **settings)
        self.journal = os.path.join(self.data, JOURNAL)
        self.segment = os.path.join(self.data, "t-0", f"{0:020}.log")
        self.values: list[bytes] = []
        self.cluster_id = self.format(self.properties)
        node = self.server(self.properties)
        with node.connect() as client:
            leader_of(client, "t")

            def write() -> bytes:
                self.values.append(f"record {len(self.values)};".encode())
                self.assertEqual(produce_when_led(client, "t", 0, self.values[-1:])[0], 0)
                return self.values[-1]

            # The first writes sync their segment, until the journal's files exist.
            until(PATIENCE, "a journalled write", lambda: self.file_with(write()) or settings)
            self.synced = os.path.getsize(self.segment)
            self.older = copy_running(self.journal, os.path.join(self.folder, "older")) if not settings else ""
            for _ in range(5):
                write()
        self.refused(self.replay(), 1, f"{self.data} is in use")
        node.kill()
        self.whole = content(self.segment)

    def cut_power(self) -> None:
        self.write_and_crash()
        os.truncate(self.segment, self.synced)

    def file_with(self, value: bytes) -> str | None:
        return next((path for path in glob.glob(f"{self.journal}/*.journal") if value in content(path)), None)

    def replay(self):
        return run("journal", "replay", "-c", self.properties)

    def assert_serves(self, values: list[bytes]) -> None:
        node = self.server(self.properties)
        with node.connect() as client:
            self.assertEqual([record.value for record in records_in(fetch_when_led(client, "t", 0, 0)[2])], values)
        self.assertEqual(node.stop(), 0)
        self.assertFalse(os.path.exists(self.journal))
        self.assertTrue(os.path.isfile(os.path.join(self.data, ".kafka_cleanshutdown")))

    def test_a_start_restores_the_acknowledged_records(self) -> None:
        self.cut_power()
        self.assert_serves(self.values)

    def test_the_files_stay_as_spare_files_until_the_journal_is_turned_off(self) -> None:
        self.cut_power()
        self.assert_serves(self.values)
        spares = glob.glob(f"{self.data}/highwater-journal-spare-*")
        space = shutil.disk_usage(self.data)
        if space.free < min(3 << 30, space.total // 6):
            self.skipTest("an almost full volume keeps no spare files")
        self.assertTrue(any(self.values[-1] in content(path) for path in spares), spares)
        self.assertEqual(self.replay().stdout, f"{self.data}: there is no journal\n")
        self.server(self.config(highwater_journal_bytes="0"))
        until(PATIENCE, "the removal of the spare files", lambda: not any(map(os.path.exists, spares)))

    def test_other_commands_name_the_journal_until_the_command_has_replayed_it(self) -> None:
        self.cut_power()
        self.assertIn("highwater journal replay", run("dump-log", "--files", self.segment).stderr)
        self.assertIn("1 partitions and the metadata log, not stopped cleanly: it has a journal", run("init", "--from", self.properties).stdout)
        self.assertEqual(run("format", "-t", self.cluster_id, "-c", self.properties, "--standalone", "--ignore-formatted").returncode, 0)
        done = self.replay()
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("into 1 log, and removed the journal", done.stdout)
        self.assertEqual(content(self.segment), self.whole)
        self.assertFalse({JOURNAL, ".kafka_cleanshutdown"} & set(os.listdir(self.data)))
        self.assertEqual(run("dump-log", "--files", self.segment).stderr, "")
        again = run("journal", "replay", self.data)
        self.assertEqual((again.returncode, again.stdout), (0, f"{self.data}: there is no journal\n"))
        self.assert_serves(self.values)

    def test_accept_loss_replays_the_journal_before_it_looks_for_a_loss(self) -> None:
        self.cut_power()
        self.assertIn("t-0: no loss was found", run("accept-loss", "-c", self.properties, "t-0").stdout)
        self.assertEqual(content(self.segment), self.whole)

    def test_a_damaged_journal_stays_until_the_loss_is_accepted(self) -> None:
        self.cut_power()
        lost = self.values[-3]
        path = self.file_with(lost) or ""
        flip([(path, content(path).index(lost), 0)])
        done = self.replay()
        self.refused(done, 1, "Start Highwater", f"highwater accept-loss -c {self.properties} --all")
        self.assertIn(f"{self.data}/t-0 may lack records", done.stdout)
        self.assertTrue(os.path.exists(self.journal))
        offset = self.values.index(lost)
        self.assertIn(f"t-0: offsets {offset} to {offset} are lost", run("accept-loss", "-c", self.properties, "--all").stdout)
        self.assertFalse(os.path.exists(self.journal))
        self.assert_serves([value for value in self.values if value != lost])

    def assert_reports_a_loss(self, words: str) -> None:
        done = self.replay()
        self.refused(done, 1, "Acknowledged records may be lost")
        self.assertIn(words, done.stdout)
        self.server(self.properties).wait_for("t-0 is suspect")

    def test_a_journal_that_is_zeroed_at_its_end_is_not_taken_for_a_torn_one(self) -> None:
        self.cut_power()
        path = self.file_with(self.values[-1]) or ""
        with open(path, "r+b") as file:
            file.seek(content(path).index(self.values[-1]) // 4096 * 4096)
            file.write(bytes(4096))
        self.assert_reports_a_loss(f"{path} ends before block")

    def test_an_older_copy_of_the_journal_is_noticed(self) -> None:
        self.cut_power()
        shutil.rmtree(self.journal)
        os.rename(self.older, self.journal)
        self.assert_reports_a_loss("which was synced")

    def test_a_journal_without_its_end_file_may_lack_records(self) -> None:
        self.cut_power()
        for path in glob.glob(f"{self.data}/*-journal-end-*"):
            os.remove(path)
        self.assert_reports_a_loss("which shows where the journal (the write-ahead log) ended, is missing or damaged")

    def test_the_end_files_that_an_earlier_release_leaves_are_named_with_the_remedy(self) -> None:
        self.cut_power()
        ends = {path: content(path) for path in glob.glob(f"{self.data}/*-journal-end-*")}
        self.assertEqual(self.replay().returncode, 0)
        for path, end in ends.items():
            with open(path, "wb") as file:
                file.write(end)
        node = self.server(self.properties)
        node.wait_for("the earlier release has replayed the journal without an error, nothing is lost")
        node.stop()
        self.assertEqual(run("accept-loss", "-c", self.properties, "--all").returncode, 0)
        self.assert_serves(self.values)

    def test_the_entries_of_a_missing_folder_show_its_loss_although_no_other_file_names_it(self) -> None:
        self.cut_power()
        shutil.rmtree(os.path.dirname(self.segment))
        for name in ("highwater-replicas", "recovery-point-offset-checkpoint", "replication-offset-checkpoint"):
            with open(os.path.join(self.data, name), "wb"):
                pass
        self.assertEqual(self.replay().returncode, 0)  # for all that it knows, the topic was deleted
        self.server(self.properties).wait_for(f"t-0 is suspect and will not lead: {self.data}/t-0 is missing")

    def test_a_replay_restores_a_damaged_base_offset(self) -> None:
        self.write_and_crash()
        flip([(self.segment, self.synced + 2, 2)])
        self.assertEqual(self.replay().returncode, 0)
        self.assertEqual(content(self.segment), self.whole)

    def test_the_command_finds_a_folder_that_was_moved_to_another_directory(self) -> None:
        self.cut_power()
        other = os.path.join(self.folder, "other")
        os.mkdir(other)
        os.rename(os.path.join(self.data, "t-0"), os.path.join(other, "t-0"))
        done = run("journal", "replay", "-c", self.config(log_dirs=f"{self.data},{other}"))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(content(self.segment.replace(self.data, other)), self.whole)

    def test_five_requests_in_flight_share_their_syncs_and_the_segment_is_written_back_meanwhile(self) -> None:
        def blocks() -> int:
            slots = content(os.path.join(self.data, "highwater-disk-check-journal-end-0")).ljust(56, b"\0")
            return max(struct.unpack(">20xQ20xQ", slots))

        properties = self.config(highwater_cores="1")
        self.format(properties)
        rounds, batch = 50, record_batch([bytes(16_000)])
        with self.server(properties).connect() as client:
            leader_of(client, "t")
            until(PATIENCE, "a journalled write", lambda: produce_when_led(client, "t", 0, [b"first"]) and
                  os.path.isdir(os.path.join(self.data, ".kafka_cleanshutdown")) and blocks() > 0)
            before = blocks()
            for _ in range(rounds):
                client.socket.sendall(b"".join(client.produce_frame("t", 0, batch) for _ in range(5)))
                self.assertEqual([client.produced(client.correlation - behind)[0] for behind in (4, 3, 2, 1, 0)], [0] * 5)
            self.assertIn(blocks() - before, range(rounds, 2 * rounds + 1))
            segment = os.path.join(self.data, "t-0", f"{0:020}.log")
            until(PATIENCE, "the write-back of 4 MB", lambda: dirty_bytes(segment) <= 512 << 10)

    def test_a_size_of_0_turns_the_journal_off(self) -> None:
        self.write_and_crash(highwater_journal_bytes="0")
        self.assertFalse({JOURNAL, ".kafka_cleanshutdown"} & set(os.listdir(self.data)))
        self.assertIn("there is no journal", self.replay().stdout)

    def test_the_command_refuses_what_is_no_log_directory(self) -> None:
        self.refused(run("journal", "replay"), 1, "-c server.properties")
        self.refused(run("journal", "replay", self.folder), 1, "is not a log directory")
        self.refused(run("journal", "replay", "-c", self.config()), 1, "No log directory exists")
        self.assertEqual(os.listdir(self.folder), ["server.properties"])


if __name__ == "__main__":
    unittest.main(verbosity=2)
