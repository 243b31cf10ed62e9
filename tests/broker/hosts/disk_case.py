"""Checks of a single node whose last disk hangs, is frozen, fails or fills."""

import os
import select
import tempfile
import unittest
from contextlib import ExitStack, contextmanager

from tests.broker.hosts.host import logs_on_failure, partitions_in, wait_for_status
from tests.broker.hosts.ledger import TOPIC, Ledger, unique_batch
from tests.harness.faults import damage
from tests.harness.faults.limited_disk import UNLIMITED
from tests.harness.faults.small_disks import KAFKA_STORAGE_ERROR, MIB, PROMPT_DELETION, occupy
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, delete_records, settle

PARTITIONS = 8
SIZES = (1000, 100_000, 600_000, 600_000)  # through the journal, past it, and into a new segment


class DiskCase(unittest.TestCase):
    @contextmanager
    def running(self, host, disk_count, size=512 * MIB, segment_bytes=MIB):
        """At the end, the node must have every acknowledged record and take new ones."""
        with ExitStack() as stack:
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-hosts-"))
            disks = [stack.enter_context(host.disk(f"{folder}/{name}", size, limits=UNLIMITED)) for name in ("data", "second")[:disk_count]]
            self.node = Node(folder, BINARY, {**PROMPT_DELETION, "log.dirs": ",".join(disk.path for disk in disks), "highwater.cores": 1,
                                              "log.segment.bytes": segment_bytes})
            self.disk, self.ledger = disks[-1], Ledger(PARTITIONS)
            host.adopt(self.node)
            for cleanup in (self.node.kill, self.disk.thaw, self.disk.resume):
                stack.callback(cleanup)
            stack.enter_context(logs_on_failure(self.node))
            self.node.format()
            self.client = stack.enter_context(self.node.start().connect())
            self.assertEqual(self.client.create_topic(TOPIC, PARTITIONS), 0)
            self.ledger.wait_writable(self.client)
            self.affected = partitions_in(self.disk.path, TOPIC)
            self.sound = set(range(PARTITIONS)) - self.affected
            self.assertEqual(len(self.affected), PARTITIONS // disk_count)
            yield
            with Connection(self.node.port) as connection:
                self.ledger.wait_writable(connection)
                self.assertEqual(self.ledger.lost(connection), {})
            wait_for_status(self.node.bootstrap, lambda found: not found)

    def check_only_one_disk_has(self, code):
        self.check_sound_disk_works()
        found = wait_for_status(self.node.bootstrap, lambda found: code in found)
        self.assertEqual([self.disk.path in name for name in found[code]], [True], found)
        self.assertLessEqual(set(found), {code, "unwritable_partitions", "offline_partitions", "under_replicated", "slow_disks"}, found)
        self.check_sound_disk_works()

    def check_sound_disk_works(self):
        partition = f"{TOPIC}-{min(self.sound)}"
        segments = len(damage.segments(self.node, partition))
        for size in SIZES:
            self.assertEqual(self.ledger.write(self.client, self.sound, size), {})
        self.assertGreater(len(damage.segments(self.node, partition)), segments)
        self.assertEqual(self.ledger.lost_in(self.client, min(self.sound)), [])

    @contextmanager
    def blocked_write(self, block, release):
        with Connection(self.node.port) as waiting:
            block()
            batches = dict(zip(self.affected, map(unique_batch, SIZES)))
            self.ledger.send(waiting, batches, timeout_ms=1000 * PATIENCE)
            yield
            if is_answered := select.select([waiting.socket], [], [], 0)[0]:
                self.assertEqual(self.ledger.receive(waiting, batches).keys(), batches.keys())
            release()
            if not is_answered:
                self.ledger.receive(waiting, batches)

    def check_hang(self, host):
        with self.running(host, 2), self.blocked_write(self.disk.hang, self.disk.resume):
            self.check_only_one_disk_has("log_dirs_stalled")

    def check_freeze(self, host):
        with self.running(host, 2), self.blocked_write(self.disk.freeze, self.disk.thaw):
            self.check_only_one_disk_has("log_dirs_stalled")

    def check_pause_of_only_disk(self, host):
        with self.running(host, 1):
            for block, release in ((self.disk.hang, self.disk.resume), (self.disk.freeze, self.disk.thaw)):
                with self.blocked_write(block, release):
                    wait_for_status(self.node.bootstrap, lambda found: "log_dirs_stalled" in found)
                self.ledger.wait_writable(self.client)

    def check_failure(self, host):
        with self.running(host, 2):
            self.disk.cut()
            self.assertEqual(set(self.ledger.write(self.client, self.affected, 1000)), self.affected)
            self.check_only_one_disk_has("log_dirs_offline")
            settle(self.client)
            self.node.kill()
            self.disk.restore()
            self.node.start()

    def check_filled_by_another_program(self, host):
        with self.running(host, 2, size=320 * MIB):
            occupy(f"{self.disk.path}/other")
            errors = until(PATIENCE, "a refusal", lambda: self.ledger.write(self.client, self.affected, 600_000))
            self.assertEqual(set(errors.values()), {KAFKA_STORAGE_ERROR})
            self.check_only_one_disk_has("disks_almost_full")
            os.remove(f"{self.disk.path}/other")

    def check_filled_by_records(self, host):
        """XFS allocates ahead of growing files, and releases that space on demand."""
        with self.running(host, 1, size=1024 * MIB, segment_bytes=1024 * MIB):
            written = 0
            while not (errors := self.ledger.write(self.client, self.affected, 100_000)):
                written += PARTITIONS * 100_000
            print(f"\n{host}: the first refusal came after {written // MIB} MiB of records on 1 GiB")
            self.assertEqual(set(errors.values()), {KAFKA_STORAGE_ERROR})
            self.assertGreater(written // MIB, 750)
            for index in range(PARTITIONS // 2):
                self.assertEqual(self.ledger.lost_in(self.client, index), [])
                self.assertEqual(delete_records(self.client, TOPIC, index, -1)[0], 0)
                self.ledger.acknowledged[index].clear()
