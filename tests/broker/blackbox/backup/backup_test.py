"""Backups of running nodes, their restores, and their command blocks of docs/storage."""

import contextlib
import fcntl
import glob
import itertools
import os
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from tests.broker.support.backup_load import Load, command, create, fetch_when_ready, node_in, read_all
from tests.broker.support.recovery_page import (ACCEPT_ALL, ACCEPT_METADATA, BACK_UP, DEV_SETTINGS, FROM_SNAPSHOT, RESTORE, RESTORE_ALL, RESTORE_TIERED,
                                                TAKE_OVER_ALL)
from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run
from tests.harness.clusters import Cluster, placement_of
from tests.harness.faults import damage
from tests.harness.faults.power_cut import Disk, is_available
from tests.harness.faults.small_disks import MIB, occupy
from tests.harness.node import BOTH, JOURNAL, Node
from tests.harness.paths import BINARY
from tests.harness.storage.tiering import TIERED_TOPIC, Partition, intervals, objects_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, delete_records, produce_when_led, record_batch

NOBODY = 65534


def numbered(first, end):
    return [b"%0200d" % number for number in range(first, end)]


def write(node, topic, values):
    with Connection(node.port) as client:
        fetch_when_ready(client, topic, 0)
        for value in values:
            assert produce_when_led(client, topic, 0, [value])[0] == 0


def values_on(node, topic, offset=0):
    with Connection(node.port) as client:
        return [record.value for record in read_all(client, topic, offset)]


def files_in(folder):
    return {str(path): (path.stat().st_size, path.stat().st_mtime_ns) for path in Path(folder).rglob("*")}


class OneNode(DocTest):
    def setUp(self):
        super().setUp()
        self.backup = os.path.join(self.folder, "backups", "monday")
        self.node = Node(self.folder, BINARY, {"highwater.cores": 1, "log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50,
                                               "log.segment.delete.delay.ms": 0, **damage.QUICK_CHECKPOINTS})
        self.addCleanup(self.node.kill)
        self.node.format()
        self.node.start()
        with Connection(self.node.port) as client:
            create(client, "orders", 1, {"internal.segment.bytes": "3000"})
        write(self.node, "orders", numbered(0, 40))

    def producer_id(self):
        def look():
            with Connection(self.node.port) as client, contextlib.suppress(AssertionError):  # until it has a block of ids
                return client.producer_id()

        return until(PATIENCE, "a producer id", look)[0]

    def restore(self, backup=None, **options):
        return run("restore", "-c", self.node.config, backup or self.backup, **options)

    def test_a_restore_has_the_records_of_the_backup_and_gives_no_producer_id_twice(self):
        with Connection(self.node.port) as client:
            self.assertEqual(delete_records(client, "orders", 0, 3), (0, 3))
        self.assertIn("Verified the backup of node 1", self.shell(BACK_UP))
        links = [os.stat(path).st_nlink for path in damage.segments(self.node, "orders-0")]
        self.assertEqual(links, [2] * (len(links) - 1) + [1])
        self.assertIn(" 0 bytes linked", command(self.node, "backup", "--copy", self.backup + "-copied"))
        self.assertEqual([os.stat(path).st_nlink for path in damage.segments(self.node, "orders-0")], links)
        write(self.node, "orders", numbered(40, 50))
        given = self.producer_id()
        self.assertEqual(self.node.stop(), 0)
        self.shell(RESTORE)
        self.node.start()
        write(self.node, "orders", [b"later"])
        self.assertEqual(values_on(self.node, "orders", 3), [*numbered(3, 40), b"later"])
        with Connection(self.node.port) as client:
            self.assertEqual(client.fetch("orders", 0, 2)[0], 1)
        self.assertGreater(self.producer_id(), given)
        self.assertEqual(self.node.stop(), 0)
        self.assertNotRegex(damage.content(self.node.log).decode(), r"suspect|\] ERROR")

    def test_a_restore_does_not_hand_its_records_to_retention(self):
        self.assertEqual(self.node.stop(), 0)
        self.node.add_settings({"log.retention.ms": -1})
        self.node.start()
        with Connection(self.node.port) as client:
            create(client, "old")
            until(PATIENCE, "a write", lambda: client.produce_batch("old", 0, record_batch([b"last year"], 1_700_000_000_000))[0] == 0)
        self.shell(BACK_UP)
        self.assertEqual(self.node.stop(), 0)
        shutil.rmtree(os.path.join(self.data, "old-0"))
        self.node.start().wait_for("old-0 is suspect")
        self.assertEqual(self.node.stop(), 0)
        self.node.add_settings({"log.retention.ms": 86_400_000})
        refill = ("accept-loss", "-c", self.node.config, "old-0", "--backup", self.backup)
        self.refused(run(*refill), 1, "older than the topic's retention", "--accept-expiry")
        self.assertIn("offsets 0 to 0 are restored", run(*refill, "--accept-expiry").stdout)
        shutil.rmtree(self.data)
        refused = self.restore()
        self.assertEqual((refused.returncode, os.path.exists(self.data)), (1, False))
        self.assertIn("the retention of these topics: old. To keep them, raise log.retention.ms", refused.stderr)
        command(self.node, "restore", "--accept-expiry", self.backup)
        shutil.rmtree(self.data)
        self.node.add_settings({"log.retention.ms": -1})
        command(self.node, "restore", self.backup)
        self.node.start()
        self.assertEqual(values_on(self.node, "old"), [b"last year"])

    def test_retention_does_not_shrink_a_large_segment_that_a_backup_has_linked(self):
        batch = record_batch([b"x" * 200_000])
        with Connection(self.node.port) as client:
            create(client, "large", 1, {"segment.bytes": str(34 << 20)})
            ends = [client.produce_batch("large", 0, batch)[1] for _ in range(185)]
            first = damage.segments(self.node, "large-0")[0]
            self.shell(BACK_UP)
            self.assertEqual(os.stat(first).st_nlink, 2)
            self.assertEqual(delete_records(client, "large", 0, ends[-1])[0], 0)
        self.node.process.wait_for(f"Deleted log {first}.deleted")

        def has_it_open():
            with contextlib.suppress(FileNotFoundError):
                return any(os.readlink(path).startswith(first) for path in glob.glob(f"/proc/{self.node.process.process.pid}/fd/*"))
            return True

        until(PATIENCE, "the end of the removal", lambda: not has_it_open())
        self.assertEqual(run("backup", "--verify", self.backup).returncode, 0)

    def test_an_interrupted_or_damaged_backup_is_refused(self):
        self.shell(BACK_UP)
        self.node.kill()
        shutil.rmtree(self.data)
        other = self.backup + "-damaged"
        first, *_, last = sorted(path.replace(self.backup, other) for path in glob.glob(f"{self.backup}/dir-0/orders-0/*.log"))
        manifest = f"{other}/highwater-backup"
        for spoil, words in [(lambda: os.remove(manifest), "interrupted"), (lambda: os.truncate(manifest, 200), "checksum"),
                             (lambda: os.remove(first), "is missing"), (lambda: os.truncate(last, 10), "has 10 bytes"),
                             (lambda: damage.flip([(first, 400, 0)]), "no valid batch at byte 270"),
                             (lambda: damage.flip([(last, 14, 0)]), "wrong checksum")]:
            shutil.copytree(self.backup, other)
            spoil()
            self.refused(run("backup", "--verify", other), 1, words)
            self.refused(self.restore(other), 1, words)
            self.assertFalse(os.path.exists(self.data))
            shutil.rmtree(other)
        os.makedirs(f"{self.data}/highwater-restore-unfinished/orders-7")  # of an interrupted restore
        self.assertEqual(self.restore().returncode, 0)
        self.assertEqual([name for name in os.listdir(self.data) if name.startswith(("orders", "highwater-restore"))], ["orders-0"])

    def test_a_command_that_is_refused_changes_nothing(self):
        self.shell(BACK_UP)
        self.refused(self.restore(), 1, "is in use")
        self.refused(run("backup", "-c", self.node.config, self.backup), 1, "is not empty")
        self.refused(run("backup", "-c", self.node.config, f"{self.data}/inside"), 1, "is inside the log directory")
        self.refused(run("backup", self.backup + "-new"), 1, "needs -c")
        self.node.kill()
        before = files_in(self.folder)
        self.refused(self.restore(), 1, "is not empty", "overwrites nothing")
        self.refused(run("backup", "-c", self.node.config, self.backup + "-new"), 1, "highwater journal replay")
        self.assertEqual(files_in(self.folder), before)
        with open(f"{self.data}/.lock", "w", encoding="utf-8") as lock:  # as a node that starts after a power cut
            fcntl.lockf(lock, fcntl.LOCK_EX)
            for path in glob.glob(f"{self.data}/{JOURNAL}/*"):
                os.utime(path, (1, 1))
            self.refused(run("backup", "-c", self.node.config, self.backup + "-new"), 1, "Wait until it has started")
        shutil.rmtree(f"{self.data}/{JOURNAL}")  # the backup must not hide that loss
        self.refused(run("backup", "-c", self.node.config, self.backup + "-new"), 1, "highwater journal replay")

        shutil.rmtree(self.data)
        for settings, words in [({"node.id": 2}, "node.id=2"), ({"log.dirs": f"{self.data},{self.data}2"}, "2 entries"),
                                ({"metadata.log.dir": f"{self.data}2"}, "a separate metadata.log.dir")]:
            self.node.configure(settings)
            self.refused(self.restore(), 1, words)
        self.assertEqual(glob.glob(f"{self.data}*"), [])
        os.symlink(self.data, link := os.path.join(self.folder, "link"))
        self.node.configure({"log.dirs": link})
        self.refused(self.restore(), 1, "symbolic link whose target is missing")
        if os.geteuid() == 0:
            os.mkdir(self.data)
            os.chown(self.data, NOBODY, NOBODY)
        self.node.configure({"log.dirs": self.data if os.geteuid() == 0 else "/"})
        self.refused(self.restore(), 1, "as the node's user")
        self.assertEqual(files_in(self.data), {})

    def test_a_user_who_cannot_read_the_files_gets_no_backup(self):
        place = os.path.join(self.folder, "open")
        os.mkdir(place)
        for path, mode in ((place, 0o777), (self.folder, 0o755), (f"{self.data}/orders-0", 0)):
            os.chmod(path, mode)
        self.addCleanup(os.chmod, f"{self.data}/orders-0", 0o755)
        self.refused(run("backup", "-c", self.node.config, f"{place}/backup", user=NOBODY if os.geteuid() == 0 else None), 1, "orders-0")
        self.assertEqual(os.listdir(place), [])

    def test_a_backup_of_another_user_is_refused_with_the_remedy(self):
        self.shell(BACK_UP)
        for path, mode in ((self.folder, 0o755), (f"{self.backup}/dir-0", 0)):
            os.chmod(path, mode)
        self.addCleanup(os.chmod, f"{self.backup}/dir-0", 0o700)
        self.refused(self.restore(user=NOBODY if os.geteuid() == 0 else None), 1, "sudo chown -R", self.backup)

    def test_tiered_topics_are_restored_only_for_the_owner_of_the_store(self):
        store = os.path.join(self.folder, "store")
        os.mkdir(store)
        self.node.stop()
        self.node.add_settings({"highwater.remote.storage.url": f"file://{store}", **intervals(20)})
        self.node.start()
        log = Partition(self.node.port, "history")
        log.create({**TIERED_TOPIC, "internal.segment.bytes": 3000})
        write(self.node, "history", numbered(0, 40))
        log.wait_tiered(25)
        self.shell(BACK_UP)
        objects = [path for path in objects_in(store, "history") if int(path.name[:20]) <= 25]
        self.node.stop()
        shutil.rmtree(self.data)
        self.refused(self.restore(), 1, "would delete objects in remote storage", "--own-remote-storage")
        self.assertFalse(os.path.exists(self.data))
        self.shell(RESTORE_TIERED)
        self.node.start()
        self.shell(TAKE_OVER_ALL.replace("localhost:9092", self.node.bootstrap))
        write(self.node, "history", numbered(40, 80))
        log.wait_tiered(60)
        self.assertEqual(log.values(), numbered(0, 80))
        self.assertLessEqual(set(objects), set(objects_in(store, "history")))

    def test_a_snapshot_starts_and_can_be_made_a_backup(self):
        snapshot = Node(os.path.join(self.folder, "snapshot"), BINARY, {"highwater.cores": 1})
        self.addCleanup(snapshot.kill)
        self.node.process.send(signal.SIGSTOP)
        os.waitid(os.P_PID, self.node.process.process.pid, os.WSTOPPED)
        for target in (snapshot.data, f"{self.data}.snapshot"):
            shutil.copytree(self.data, target, ignore=shutil.ignore_patterns("highwater-reserve"))
        self.node.kill()
        snapshot.start()
        self.assertEqual(values_on(snapshot, "orders"), numbered(0, 40))
        self.shell("sed 's|^log.dirs=.*|&.snapshot|' server.properties > snapshot.properties\n" + FROM_SNAPSHOT)
        self.shell("mv backups/snapshot backups/monday\n" + RESTORE)
        self.node.start()
        self.assertEqual(values_on(self.node, "orders"), numbered(0, 40))

    def copy_early(self):
        for name in ("__cluster_metadata-0", "orders-0"):
            damage.copy_running(f"{self.data}/{name}", f"{self.data}.copy/{name}")

    def copy_the_rest_and_open(self):
        """As the message of the refused start says."""
        copy = f"{self.data}.copy"
        self.node.kill()
        for name in set(os.listdir(self.data)) - set(os.listdir(copy)):
            os.rename(f"{self.data}/{name}", f"{copy}/{name}")
        shutil.rmtree(self.data)
        os.rename(copy, self.data)
        refusal = subprocess.run(self.node.command, capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(refusal.returncode, 1)
        self.assertIn(ACCEPT_METADATA.strip().replace("server.properties", "CONFIG") + ". Also use that command if the files are a copy", refusal.stdout + refusal.stderr)
        self.shell(ACCEPT_METADATA)
        return self.node.start()

    def test_one_command_opens_a_plain_copy_of_an_idle_node(self):
        self.copy_early()
        with Connection(self.node.port) as client:
            create(client, "later")
        process = self.copy_the_rest_and_open()
        write(self.node, "orders", numbered(40, 41))
        self.assertEqual(values_on(self.node, "orders"), numbered(0, 41))
        self.assertNotIn("suspect", process.output)

    def test_the_messages_of_a_plain_copy_name_the_steps_that_open_it(self):
        self.copy_early()
        with Connection(self.node.port) as client:
            create(client, "later")
        write(self.node, "orders", numbered(40, 50))
        damage.wait_checkpointed(self.node, "orders-0")
        self.copy_the_rest_and_open().wait_for("highwater accept-loss -c CONFIG orders-0")
        self.node.stop()
        self.shell(ACCEPT_ALL)
        self.node.start()
        self.assertEqual(values_on(self.node, "orders")[:40], numbered(0, 40))


class Dev(DocTest):
    def test_the_data_of_highwater_dev_is_backed_up_and_restored(self):
        Path(self.folder, "server.properties").write_text(DEV_SETTINGS.replace("highwater-data", self.data), encoding="utf-8")
        node = self.dev()
        with Connection(node.port) as client:
            create(client, "orders")
        write(node, "orders", numbered(0, 3))
        self.shell(BACK_UP)
        node.stop()
        self.shell(RESTORE)
        self.assertEqual(values_on(self.dev(), "orders"), numbered(0, 3))


class UnderLoad(DocTest):
    def test_each_backup_has_all_that_was_acknowledged_and_whole_transactions(self):
        node = node_in(os.path.join(self.folder, "node"), BINARY)
        self.addCleanup(node.kill)
        node.format()
        node.start()
        taken = {}
        with Load(node, (numbered(at, at + 2) for at in itertools.count(0, 2)), 20_000) as load:
            for number in range(1, 5):
                load.wait_until("more load", lambda done, number=number: min(done.expiring // 40, done.moving, *done.transactions.values()) >= number)
                backup = os.path.join(self.folder, f"backup-{number}")
                taken[backup] = load.back_up(backup)
        node.kill()
        for backup, before in taken.items():
            load.check_restore(backup, before, backup + "-restored")


class InCluster(DocTest):
    def start(self, count, **options):
        settings = {"highwater.cores": 1, **damage.QUICK_CHECKPOINTS}
        self.cluster = self.enterContext(Cluster(self.folder, BINARY, None, dict.fromkeys(range(1, count + 1), "highwater"), settings, **options))
        self.nodes = self.cluster.nodes

    def on(self, number, script):
        return self.shell(f"cd {self.nodes[number].folder}\n{script}")

    def write(self, topic, first, end):
        damage.write(self.cluster, topic, 0, [record_batch([value]) for value in numbered(first, end)])

    def wait_values(self, topic, end):
        leader = self.nodes[damage.wait_in_sync(self.cluster, topic)[0].leader]
        self.assertEqual(damage.read_committed(leader, topic, end), numbered(0, end))

    def test_a_restored_node_neither_leads_nor_votes_with_its_old_data(self):
        self.start(3, roles=BOTH, dynamic=True)
        restored = self.nodes[1]
        damage.create(self.cluster, "shared", [[1, 2]], {"unclean.leader.election.enable": "true"})
        damage.create(self.cluster, "sole", [[1]])
        for topic in ("shared", "sole"):
            self.write(topic, 0, 5)
        self.on(1, BACK_UP)
        damage.create(self.cluster, "younger", [[1]])
        for topic in ("shared", "sole", "younger"):
            self.write(topic, 5, 10)
        self.cluster.end(2)
        restored.kill()  # as the last in-sync replica
        self.assertIn("does not vote", self.on(1, RESTORE))
        restored.launch().wait_for("will not be a candidate")
        self.nodes[2].start()
        restored.wait_listening()
        self.wait_values("shared", 10)
        for topic in ("sole", "younger"):
            restored.process.wait_for(f"{topic}-0 is suspect")
            with Connection(restored.port) as client:
                self.assertNotEqual(client.produce(topic, 0, [b"refused"])[0], 0)
        restored.process.wait_for("shared-0 is no longer suspect")
        self.assertEqual([path for node in self.nodes.values() for path in glob.glob(f"{node.data}/*.set-aside.log")], [])
        restored.stop()
        self.on(1, ACCEPT_ALL)
        restored.start()
        with Connection(restored.port) as client:  # a group may have committed the offsets that came after the backup
            self.assertEqual(produce_when_led(client, "sole", 0, [b"new"]), (0, 1_000_000_000))
        self.assertEqual(Partition(restored.port, "sole").values(), [*numbered(0, 5), b"new"])

    def test_a_whole_cluster_is_restored_from_backups_of_different_ages(self):
        self.start(2)
        damage.create(self.cluster, "orders", [[1, 2]])
        for count, number in enumerate((1, 2, 100)):
            self.write("orders", 5 * count, 5 * count + 5)
            self.on(number, BACK_UP)
        self.cluster.close()
        for number in self.nodes:
            self.on(number, "rm -r data\n" + RESTORE_ALL)
        self.cluster.start()
        self.wait_values("orders", 10)
        self.assertEqual(damage.verify(self.cluster, "orders").returncode, 0)

    def test_a_follower_that_truncates_a_linked_segment_leaves_the_backup_as_it_is(self):
        self.start(2)
        damage.create(self.cluster, "orders", [[1, 2]], {"unclean.leader.election.enable": "true"})
        self.write("orders", 0, 5)
        self.cluster.end(2)
        write(self.nodes[1], "orders", numbered(100, 130))
        self.on(1, BACK_UP)
        self.assertEqual(os.stat(damage.segments(self.nodes[1], "orders-0")[0]).st_nlink, 2)
        self.cluster.end(1)
        self.nodes[2].start()
        until(PATIENCE, "the unclean election", lambda: placement_of(self.cluster, "orders").leader == 2)
        write(self.nodes[2], "orders", numbered(5, 8))
        self.nodes[1].start()
        until(PATIENCE, "equal logs", lambda: damage.log_bytes(self.nodes[1], "orders-0") == damage.log_bytes(self.nodes[2], "orders-0"))
        self.on(1, "highwater backup --verify backups/monday")

    @unittest.skipUnless(is_available(), "needs root and loop devices")
    def test_a_follower_waits_for_space_to_truncate_a_linked_segment(self):
        data = os.path.join(self.folder, "disk", "data")
        self.enterContext(contextlib.closing(Disk(os.path.dirname(data), 64 * MIB)))
        self.cluster = Cluster(self.folder, BINARY, None, {1: "highwater", 2: "highwater"}, {"highwater.cores": 1})
        follower, leader = self.cluster.nodes[1], self.cluster.nodes[2]
        follower.add_settings({"log.dirs": data, "metadata.log.dir": follower.data})
        self.enterContext(self.cluster)
        damage.create(self.cluster, "orders", [[1, 2]], {"unclean.leader.election.enable": "true", "internal.segment.bytes": str(12 * MIB)})
        damage.write(self.cluster, "orders", 0, [record_batch([b"x" * 1_000_000])] * 12)
        self.cluster.end(2)
        write(follower, "orders", [b"only here", b"y" * 1_000_000])
        backup = os.path.join(self.folder, "disk", "backup")
        command(follower, "backup", backup)
        first = f"{data}/orders-0/{0:020}.log"
        self.assertEqual(os.stat(first).st_nlink, 2)
        self.cluster.end(1)
        leader.start()
        until(PATIENCE, "the unclean election", lambda: placement_of(self.cluster, "orders").leader == 2)
        write(leader, "orders", numbered(5, 8))
        filler = os.path.join(self.folder, "disk", "filler")
        occupy(filler)
        os.truncate(filler, os.path.getsize(filler) - 4 * MIB)
        self.refused(run("backup", "-c", follower.config, backup + "-second"), 1, "shares a disk with the node")
        follower.start().wait_for(f"{first} is not truncated yet")
        os.remove(filler)
        damage.wait_in_sync(self.cluster, "orders")
        self.assertEqual(damage.content(first), damage.log_bytes(leader, "orders-0"))
        self.assertNotIn("offline", follower.process.output)
        self.assertEqual(run("backup", "--verify", backup).returncode, 0)


if __name__ == "__main__":
    unittest.main()
