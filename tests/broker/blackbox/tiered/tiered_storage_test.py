"""Tiered storage on one node and a directory: uploads, reads after local deletion, and a store that is damaged or wrong."""

import os
import signal
import socket
import struct
import subprocess
import unittest
from contextlib import closing, suppress
from pathlib import Path

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.storage.tiering import (
    EARLIEST,
    FIRST_PENDING,
    LAST_UPLOADED,
    LATEST,
    LOCAL_START,
    SUFFIXES,
    TIERED_TOPIC,
    FetchError,
    Partition,
    directory_store,
    intervals,
    objects_in,
    plug_in,
    wait_removed,
)
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import crc32c, delete_records, record_batch
from tests.harness.wire.txn_client import Producer

TOPIC, OUT_OF_RANGE, FIRST_TIMESTAMP = "history", 1, 1_700_000_000_000
SMALL_SEGMENTS = TIERED_TOPIC | {"internal.segment.bytes": 4000}


def value(number: int) -> bytes:
    return b"%05d" % number * 118


def overrides(settings: dict[str, object]) -> list[str]:
    return [word for key, text in settings.items() for word in ("--override", f"{key}={text}")]


class Dev(NodeTest):
    def start(self) -> None:
        self.node = self.dev("--tiered", *overrides(intervals(20)))
        self.log = Partition(self.node.port, TOPIC)

    def write_transactions(self) -> list[bytes]:
        """Two producers interleave, and each transaction spans segments. Returns the committed values."""
        committed = []
        with closing(Speaker(self.node.port)) as speaker:
            producers = [Producer(speaker, name, joins=True) for name in ("a", "b")]
            self.assertEqual([producer.begin() for producer in producers], [0, 0])
            for turn, outcomes in enumerate(((True, False), (True, True), (False, True), (False, False), (True, True))):
                for number in range(12 * turn, 12 * turn + 12):
                    self.assertEqual(producers[number % 2].put(TOPIC, 0, [value(number)]), 0)
                    committed += [value(number)] * outcomes[number % 2]
                self.assertEqual([producer.end(commits) for producer, commits in zip(producers, outcomes)], [0, 0])
        return committed

    def test_a_store_that_never_answers_holds_up_neither_start_nor_stop(self) -> None:
        with socket.create_server(("127.0.0.1", 0)) as silent:
            silent.settimeout(PATIENCE)
            storage = {"aws.access.key.id": "id", "aws.secret.access.key": "sesame", "s3.api.call.timeout": 3_600_000}
            node = self.dev(*overrides({"highwater.remote.storage.url": f"s3://bucket?endpoint=http://127.0.0.1:{silent.getsockname()[1]}"}
                                       | {f"rsm.config.storage.{key}": text for key, text in storage.items()}))
            with silent.accept()[0]:
                configs = run("configs", "--bootstrap-server", node.bootstrap, "--describe", "--all", "--broker", "1")
                self.assertIn("remote.log.storage.system.enable=true", configs.stdout)
                self.assertEqual(node.stop(), 0)
        self.assertNotIn("sesame", configs.stdout + node.output)

    def test_committed_records_are_read_from_the_store_also_after_a_kill(self) -> None:
        self.start()
        self.log.create(SMALL_SEGMENTS)
        committed = self.write_transactions()
        self.log.wait_tiered(55)
        wait_removed(self.data, TOPIC, 55)
        first = [path.suffix[1:] for path in objects_in(self.data + "-remote", TOPIC) if path.name.startswith("0" * 20)]
        self.assertEqual(first, list(SUFFIXES))
        kcat = subprocess.run(["kcat", "-C", "-b", self.node.bootstrap, "-t", TOPIC, "-e", "-q", "-X", "isolation.level=read_committed",
                               "-X", "fetch.wait.max.ms=10"], capture_output=True, timeout=PATIENCE, check=True)
        self.assertEqual(kcat.stdout.split(), committed)
        for how in (signal.SIGKILL, signal.SIGTERM):  # KAFKA-15351, KAFKA-16146
            self.node.stop(how)
            self.start()
            self.assertEqual(self.log.offset(EARLIEST), 0)
            self.assertGreater(self.log.offset(LOCAL_START), 55)
            self.assertEqual(self.log.values(), committed)
            self.assertEqual(self.log.values(max_bytes=1), committed)  # KAFKA-17801: each fetch begins within a transaction

    def test_aborted_records_stay_hidden_after_a_kill_and_the_loss_of_the_snapshots(self) -> None:
        self.start()
        self.log.create(SMALL_SEGMENTS)
        committed = [value(number) for number in range(1, 9)]
        with closing(Speaker(self.node.port)) as speaker:
            aborter, committer = (Producer(speaker, name, joins=True) for name in ("a", "b"))
            self.assertEqual([aborter.begin(), committer.begin(), aborter.put(TOPIC, 0, [value(0)])], [0, 0, 0])
            self.assertEqual({committer.put(TOPIC, 0, [one]) for one in committed}, {0})
            self.assertEqual([committer.end(True), aborter.end(False)], [0, 0])
        folder = next(Path(self.data).rglob(f"{TOPIC}-0"))
        until(PATIENCE, "the removal of the first segment", lambda: not (folder / f"{0:020}.log").exists())
        self.node.stop(signal.SIGKILL)
        for path in list(folder.glob("*.snapshot")):
            path.unlink()
        self.start()
        self.assertEqual(self.log.values(), committed)
        self.node.wait_for("Restored the producer snapshot")

    def test_aborted_records_stay_hidden_on_a_replica_that_apache_kafka_has_built_inside_the_transaction(self) -> None:
        """KAFKA-14467: offsets 3 to 7 are aborted, the snapshot at the local start 6 is empty, and the index begins there."""
        self.start()
        self.log.create(SMALL_SEGMENTS)
        self.log.offset(LATEST)

        def write(values: list[bytes]) -> list[bytes]:
            with self.node.connect() as client:
                self.assertEqual({client.produce(TOPIC, 0, [one])[0] for one in values}, {0})
            return values

        committed = write([value(number) for number in range(3)])
        with closing(Speaker(self.node.port)) as speaker:
            aborter = Producer(speaker, "a", joins=True)
            self.assertEqual({aborter.begin(), *(aborter.put(TOPIC, 0, [value(number)]) for number in range(3, 8)), aborter.end(False)}, {0})
        folder = next(Path(self.data).rglob(f"{TOPIC}-0"))
        until(PATIENCE, "the marker", lambda: self.log.offset(LATEST) == 9)
        until(PATIENCE, "the removal of the first segment", lambda: not (folder / f"{0:020}.log").exists())
        self.node.stop(signal.SIGTERM)
        (folder / "local-start.deleted").unlink()
        (folder / f"{6:020}.snapshot").write_bytes(struct.pack(">hIi", 1, crc32c(bytes(4)), 0))
        index = folder / f"{6:020}.txnindex"
        version, producer, first, marker, stable = struct.unpack(">hqqqq", index.read_bytes())
        self.assertEqual((first, marker), (3, 8))
        index.write_bytes(struct.pack(">hqqqq", version, producer, 6, marker, stable))
        self.start()
        self.log.offset(LATEST)
        # These make the segment with the marker due for its upload.
        committed += write([value(number) for number in range(9, 15)])
        self.assertEqual(self.log.values(), committed)
        self.log.wait_tiered(8)
        self.assertEqual(self.log.values(max_bytes=1), committed)

    def test_local_retention_does_not_rely_on_segments_whose_deletion_may_be_under_way(self) -> None:
        self.start()
        self.log.create(SMALL_SEGMENTS | {"local.retention.bytes": -2})
        self.log.offset(LATEST)
        with self.node.connect() as client:  # a segment each, and more than are deleted at once
            for number in range(66):
                self.assertEqual(client.produce_batch(TOPIC, 0, record_batch([value(number) * 4], FIRST_TIMESTAMP)), (0, number))
        until(PATIENCE, "the uploads", lambda: self.log.offset(LAST_UPLOADED) == 64)
        stuck = objects_in(self.data + "-remote", TOPIC)[0]
        stuck.unlink()
        stuck.mkdir()
        self.log.configure({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        # Not the log's "is delayed": an audit that replaces the stuck segment before the disabling causes that too.
        until(PATIENCE, "the first deletions", lambda: len(objects_in(self.data + "-remote", TOPIC)) < 100)
        old = set(objects_in(self.data + "-remote", TOPIC))
        self.log.configure(TIERED_TOPIC)
        self.log.wait_tiered(64)  # while that deletion keeps failing
        self.assertEqual(len({path.name[:20] for path in objects_in(self.data + "-remote", TOPIC) if path not in old}), 65)
        self.assertEqual([self.log.offset(EARLIEST), self.log.values()], [0, [value(number) * 4 for number in range(66)]])


class DirectoryStore(NodeTest):
    def setUp(self) -> None:
        super().setUp()
        self.root = Path(self.folder, "store")
        self.root.mkdir()
        self.properties = self.config(**plug_in(1, 1024), **directory_store(self.root), **intervals(20))
        self.format(self.properties)
        self.start()
        self.log.create(SMALL_SEGMENTS)
        self.written: list[bytes] = []
        self.write(40)
        self.log.wait_tiered(35)

    def start(self, settings: dict[str, object] | None = None) -> None:
        self.node = self.server(self.properties, *overrides(settings or {}))
        self.log = Partition(self.node.port, TOPIC)

    def restart(self, settings: dict[str, object] | None = None) -> None:
        """Empties the caches."""
        self.assertEqual(self.node.stop(), 0)
        self.start(settings)

    def write(self, count: int) -> None:
        """Six records fill a segment."""
        self.log.offset(LATEST)
        with self.node.connect() as client:
            for number in range(len(self.written), len(self.written) + count):
                self.assertEqual(client.produce_batch(TOPIC, 0, record_batch([value(number)], FIRST_TIMESTAMP + 10 * number)), (0, number))
                self.written.append(value(number))

    def object(self, start: int, suffix: str) -> Path:
        return next(path for path in objects_in(self.root, TOPIC) if path.name.startswith(f"{start:020}") and path.suffix[1:] == suffix)

    def starts(self) -> list[int]:
        return sorted({int(path.name[:20]) for path in objects_in(self.root, TOPIC)})

    def read_all(self) -> list[bytes | None] | None:
        with suppress(FetchError):
            return self.log.values()
        return None

    def assert_reading_stops(self, path: Path, offsets: range) -> None:
        """At one of the offsets, with an error that makes no consumer reset its position."""
        read = []
        with self.assertRaises(FetchError) as caught:
            for record in self.log.records():
                read.append(record.value)
        self.assertNotEqual(caught.exception.code, OUT_OF_RANGE)
        self.assertIn(caught.exception.offset, offsets)
        self.assertEqual(read, self.written[:caught.exception.offset])
        until(PATIENCE, f"a warning about {path.name}",
              lambda: any(path.name in line and (" WARN " in line or " ERROR " in line) for line in self.node.lines))

    def test_offsets_are_found_in_the_store(self) -> None:
        expected = {EARLIEST: 0, LOCAL_START: 36, LAST_UPLOADED: 35, FIRST_PENDING: 36, LATEST: 40, 0: 0, FIRST_TIMESTAMP + 135: 14,
                    FIRST_TIMESTAMP + 175: 18, FIRST_TIMESTAMP + 380: 38, FIRST_TIMESTAMP + 391: -1}
        self.assertEqual({question: self.log.offset(question) for question in expected}, expected)

    def test_objects_go_with_their_records_and_with_their_topic(self) -> None:
        with self.node.connect() as client:
            self.assertEqual(delete_records(client, TOPIC, 0, 8), (0, 8))
            until(PATIENCE, "the deletion of the first segment", lambda: self.starts() == [6, 12, 18, 24, 30])
            self.assertEqual(self.log.values(8), self.written[8:])
            self.assertEqual(client.fetch(TOPIC, 0, 7)[0], OUT_OF_RANGE)
            self.log.configure({"retention.bytes": 10_000})
            until(PATIENCE, "retention by size", lambda: self.starts() == [24, 30])
            self.assertEqual(self.log.offset(EARLIEST), 24)
            self.assertEqual(self.log.values(24), self.written[24:])
            self.assertEqual(client.delete_topic(TOPIC), 0)
        until(PATIENCE, "an empty store", lambda: not self.starts())

    def test_a_damaged_or_missing_object_is_an_error_until_it_is_restored(self) -> None:
        harms = (("log", lambda data: data[:1000] + bytes([data[1000] ^ 1]) + data[1001:]), ("log", lambda data: data[:2000]),
                 ("log", None), ("rsm-manifest", lambda data: data[:50]), ("rsm-manifest", None))
        for number, (suffix, harm) in enumerate(harms):
            with self.subTest(number=number, suffix=suffix):
                path = self.object(12, suffix)
                sound = path.read_bytes()
                if harm:
                    path.write_bytes(harm(sound))
                else:
                    path.unlink()
                self.restart()
                try:
                    self.assert_reading_stops(path, range(12, 18))
                    self.assertEqual(self.log.values(18), self.written[18:])
                finally:
                    path.write_bytes(sound)
                self.assertEqual(until(PATIENCE, "a read without errors", self.read_all), self.written)  # RP #15422, KAFKA-15511

    def test_a_sole_replica_is_repaired_from_the_store(self) -> None:
        self.log.configure({"local.retention.bytes": -2})
        self.write(20)
        until(PATIENCE, "three more uploads", lambda: self.log.offset(LAST_UPLOADED) == 53)
        first, second = (next(Path(self.data).rglob(f"{TOPIC}-0/{base:020}.log")) for base in (36, 42))
        self.assertEqual(self.node.stop(), 0)
        sound = {path: path.read_bytes() for path in (first, second)}
        second.write_bytes(sound[second][:1000] + b"?" + sound[second][1001:])
        for name in (".kafka_cleanshutdown", "recovery-point-offset-checkpoint"):  # so that recovery refuses the log
            (first.parent.parent / name).unlink()
        self.start()
        self.node.wait_for(f"Repaired {second}")
        until(PATIENCE, "a read without errors", self.read_all)
        self.assertEqual(self.node.stop(), 0)
        for path in first.parent.glob(f"{first.stem}.*"):  # as if local retention had removed the segment
            path.unlink()
        self.start()
        self.node.wait_for(f"Repaired {first}")
        self.assertEqual({path: path.read_bytes() for path in sound}, sound)
        self.assertEqual(self.log.values(), self.written)

    def test_verify_reads_the_remote_segments(self) -> None:
        done = run("verify", TOPIC, "-b", self.node.bootstrap)
        self.assertEqual((done.returncode, "equal" in done.stdout), (0, True), done.stdout + done.stderr)
        path = self.object(12, "log")
        path.write_bytes(path.read_bytes()[:-1] + b"x")
        self.restart()
        done = run("verify", TOPIC, "-b", self.node.bootstrap)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        self.assertIn("the remote segment with offset 17 is damaged", done.stdout)

    def test_a_root_that_is_no_directory_is_named(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        before = self.tree()
        done = run("server", self.properties, *overrides(directory_store(self.properties)))
        self.assertEqual(done.returncode, 78, done.stdout + done.stderr)
        for word in ("rsm.config.storage.root", self.properties):
            self.assertIn(word, done.stdout + done.stderr)
        self.assertEqual(self.tree(), before)

    def test_another_root_gives_errors_and_loses_nothing(self) -> None:
        other = Path(self.folder, "other")
        other.mkdir()
        self.restart(directory_store(other))
        self.assert_reading_stops(self.object(0, "rsm-manifest").with_suffix(""), range(1))
        self.restart()
        self.assertEqual(self.log.values(), self.written)

    def test_local_segments_stay_while_uploads_fail(self) -> None:
        away = Path(self.folder, "away")
        self.root.rename(away)
        self.root.write_text("a file in place of the directory")
        self.write(20)
        self.node.wait_for("rsm.config.storage.root")
        self.assertEqual([self.log.offset(LOCAL_START), self.log.offset(LAST_UPLOADED)], [36, 35])
        self.assertEqual(self.log.values(36), self.written[36:])
        os.remove(self.root)
        away.rename(self.root)
        self.log.wait_tiered(53)
        self.assertEqual(self.log.values(), self.written)
        self.assertEqual(len(objects_in(self.root, TOPIC)), 9 * len(SUFFIXES))


if __name__ == "__main__":
    unittest.main(verbosity=2)
