"""Files and folders that a stopped broker has lost: other replicas keep the records, and only the operator accepts a loss."""

import glob
import os
import shutil
import signal
import struct
import tempfile
import unittest
from contextlib import closing

from tests.harness.cases.node_case import STARTED, NodeTest, run
from tests.harness.clusters import CONTROLLER, Cluster, placement_of
from tests.harness.faults import damage
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.config_requests import SET, TOPIC, incremental_alter
from tests.harness.wire.kafka_wire import Connection, fetch_when_led, produce_when_led, record_batch, string

NONE, OFFSET_OUT_OF_RANGE, CORRUPT_MESSAGE, NOT_LEADER, STORAGE_ERROR = 0, 1, 2, 6, 56
RECORDS = 12
# Four batches fill a segment.
BATCHES = [record_batch([b"#%02d" % number + b"x" * 600]) for number in range(RECORDS)]
NO_CHECKPOINTS = {"replica.high.watermark.checkpoint.interval.ms": "86400000"}


def segments(folder):
    return sorted(os.path.join(folder, name) for name in os.listdir(folder) if name.endswith(".log"))


def empty(folder, but=()):
    for name in set(os.listdir(folder)) - set(but):
        path = os.path.join(folder, name)
        (shutil.rmtree if os.path.isdir(path) else os.remove)(path)


def change_topic_id(folder):
    path = os.path.join(folder, "partition.metadata")
    text = damage.content(path)
    with open(path, "wb") as file:
        file.write(text[:-10] + (b"B" if text[-10:-9] == b"A" else b"A") + text[-9:])


def delete_records(port, topic, before):
    with Connection(port) as connection:
        answer = connection.call(21, 1, struct.pack(">i", 1) + string(topic) + struct.pack(">iiqi", 1, 0, before, 60_000))
    answer.take("ii"), answer.string(), answer.take("i")
    return answer.take("iqh")[2]


# What happens to a partition folder, by the name of the topic.
HARMS = {
    "removed": shutil.rmtree,
    "emptied": empty,
    "first-segment-removed": lambda folder: os.remove(segments(folder)[0]),
    "bit-in-last-segment": lambda folder: damage.flip([(segments(folder)[-1], 1000, 0)]),
    "topic-id-removed": lambda folder: os.remove(os.path.join(folder, "partition.metadata")),
    "topic-id-changed": change_topic_id,
}
# After a crash only a comparison with the other replicas shows these.
HARMS_AT_THE_END = {
    "segments-removed": lambda folder: [os.remove(path) for path in segments(folder)],
    "last-segment-removed": lambda folder: os.remove(segments(folder)[-1]),
    "last-segment-cut": lambda folder: os.truncate(segments(folder)[-1], 1000),
}


class ThreeReplicas(unittest.TestCase):
    def start(self, topics, settings=None, release=None, **layout):
        self.folder = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.folder)
        settings = {"highwater.cores": "1", "highwater.scrub.bytes.per.second": "0", **(settings or {})}
        self.cluster = self.enterContext(closing(Cluster(self.folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), settings, **layout)))
        self.cluster.format(*(["--release-version", release] if release else []))
        self.cluster.start()
        for node in self.cluster.brokers():
            node.process.wait_for(STARTED)
        self.nodes, self.first = self.cluster.nodes, self.cluster.nodes[1]
        self.written = {}
        for topic in topics:
            damage.create(self.cluster, topic, [[1, 2, 3]], {"min.insync.replicas": "2"})
            self.write(topic)

    def write(self, topic):
        damage.write(self.cluster, topic, 0, BATCHES)
        until(PATIENCE, f"equal replicas of {topic}", lambda: len(self.logs(topic)) == 1)
        (self.written[topic],) = self.logs(topic)

    def logs(self, topic):
        return {damage.log_bytes(node, f"{topic}-0") for node in self.cluster.brokers()}

    def stop_all(self):
        """Broker 1 is the last leader."""
        for number in (3, 2, 1):
            self.nodes[number].stop()

    def start_all(self):
        for number in (1, 2, 3):
            self.nodes[number].start()

    def assert_nothing_is_lost(self):
        for topic, written in self.written.items():
            with self.subTest(topic):
                damage.wait_in_sync(self.cluster, topic)
                for offset in range(1, RECORDS):
                    until(PATIENCE, f"offset {offset}", lambda offset=offset, topic=topic: self.serves(topic, offset))
                self.assertIn(written, self.logs(topic))
                until(PATIENCE, "the end of the suspicion",
                      lambda topic=topic: not os.path.exists(os.path.join(self.first.data, f"{topic}-0", "highwater-suspect")))

    def serves(self, topic, offset):
        leader = placement_of(self.cluster, topic).leader
        if leader < 0:
            return False
        with Connection(self.nodes[leader].port) as connection:
            error, _, batches = connection.fetch(topic, 0, offset)
        self.assertNotEqual(error, OFFSET_OUT_OF_RANGE)
        return b"#%02d" % offset in batches

    def test_the_last_leader_does_not_make_the_others_lose_what_it_lost(self):
        harms = {**HARMS, **HARMS_AT_THE_END}
        self.start([*harms, "start-changed"])
        self.assertEqual(delete_records(self.first.port, "start-changed", 1), NONE)
        self.stop_all()
        for topic, harm in harms.items():
            harm(os.path.join(self.first.data, f"{topic}-0"))
        checkpoint = os.path.join(self.first.data, "log-start-offset-checkpoint")
        damage.flip([(checkpoint, damage.content(checkpoint).index(b" 0 1\n") + 3, 3)])  # to 9

        for _ in range(2):
            self.first.stop()
            self.first.start()
            self.assertEqual([placement_of(self.cluster, topic).leader for topic in ("removed", "last-segment-cut")], [-1, -1])
        self.nodes[2].start()
        self.nodes[3].start()
        self.assert_nothing_is_lost()

    def test_the_same_after_a_crash_before_any_checkpoint(self):
        self.start(HARMS, NO_CHECKPOINTS)
        for number in (CONTROLLER, 1, 2, 3):
            self.nodes[number].kill()
        for topic, harm in HARMS.items():
            harm(os.path.join(self.first.data, f"{topic}-0"))
        for number in (CONTROLLER, 3, 2, 1):
            self.nodes[number].start()
        self.assert_nothing_is_lost()

    def test_a_raised_offset_at_the_end_of_a_compacted_log_makes_no_follower_skip_records(self):
        self.start([], {**NO_CHECKPOINTS, "highwater.journal.bytes": "0"})
        damage.create(self.cluster, "t", [[1, 2, 3]], {"cleanup.policy": "compact", "min.compaction.lag.ms": "3600000"})
        batches = [damage.keyed_batch([(b"%d" % number, b"x")]) for number in range(12)]
        damage.write(self.cluster, "t", 0, batches[:2])
        until(PATIENCE, "equal replicas", lambda: len(self.logs("t")) == 1)
        self.nodes[3].kill()
        last = damage.batches(self.nodes[3], "t-0")[-1]
        damage.flip([(last.path, last.position + 7, 2)])  # from 1 to 5
        damage.write(self.cluster, "t", 0, batches[2:])
        self.nodes[3].start()
        damage.wait_in_sync(self.cluster, "t")
        self.assertEqual(self.logs("t"), {damage.log_bytes(self.first, "t-0")})

    def start_on_a_snapshot(self, stop_all, **layout):
        """It is of the broker's last run, so nothing on the disk shows its age."""
        self.start(["t"], **layout)
        damage.create(self.cluster, "lone", [[1, 2, 3]], {"min.insync.replicas": "1"})
        self.first.process.send(signal.SIGSTOP)
        os.waitid(os.P_PID, self.first.process.process.pid, os.WSTOPPED)
        snapshot = shutil.copytree(self.first.data, os.path.join(self.folder, "snapshot"), ignore=shutil.ignore_patterns("highwater-reserve"))
        self.first.process.send(signal.SIGCONT)
        damage.create(self.cluster, "later", [[1, 2, 3]])
        for topic in ("t", "lone", "later"):
            self.write(topic)
        stop_all()
        shutil.rmtree(self.first.data)
        shutil.move(snapshot, self.first.data)

    def test_the_last_leader_does_not_lead_on_a_snapshot_while_the_others_are_away(self):
        self.start_on_a_snapshot(self.stop_all)
        for _ in range(2):
            self.first.stop()
            self.first.start()
            self.assertEqual([placement_of(self.cluster, topic).leader for topic in self.written], [-1] * 3)
        self.nodes[3].start()
        self.nodes[2].start()
        self.assert_nothing_is_lost()

    def test_the_same_without_eligible_leader_replicas_and_with_another_controller(self):
        self.start_on_a_snapshot(self.stop_all, release="3.9")
        self.first.start().wait_for(STARTED)
        self.nodes[CONTROLLER].stop()
        self.nodes[CONTROLLER].start()
        self.nodes[3].start().wait_for(STARTED)
        self.assertEqual([placement_of(self.cluster, topic).leader for topic in self.written], [-1] * 3)
        self.nodes[2].start()
        self.assert_nothing_is_lost()

    def test_a_voter_does_not_lead_on_a_snapshot_after_a_power_cut(self):
        self.start_on_a_snapshot(lambda: [node.kill() for node in self.nodes.values()], roles=BOTH)
        self.cluster.start([1, 3])
        self.cluster.start([2])
        self.assert_nothing_is_lost()

    def test_an_older_or_emptied_directory_and_a_loss_on_all_replicas(self):
        self.start(["t"])
        self.first.stop()
        older = shutil.copytree(self.first.data, os.path.join(self.folder, "older"))
        self.first.start()
        self.write("t")
        for words, harm in (("is a copy from before", lambda: (shutil.rmtree(self.first.data), shutil.copytree(older, self.first.data))),
                            ("was emptied", lambda: empty(self.first.data, but=["meta.properties"]))):
            self.stop_all()
            harm()
            self.start_all()
            until(PATIENCE, "the reason", lambda words=words: words in self.first.process.output)
            self.assert_nothing_is_lost()
            self.assertEqual(self.logs("t"), {self.written["t"]})

        self.stop_all()
        for number in (1, 2):
            shutil.rmtree(os.path.join(self.nodes[number].data, "t-0"))
        last = damage.batches(self.nodes[3], "t-0")[-1]
        os.truncate(last.path, last.position)
        self.start_all()
        self.assertEqual(placement_of(self.cluster, "t").leader, -1)
        self.nodes[3].stop()
        self.assertIn("offsets 23 to 23 are lost", run("accept-loss", "-c", self.nodes[3].config, "t-0").stdout)
        self.nodes[3].start()
        kept = self.written["t"][: -last.size]
        # A marker of 78 bytes has the lost offset.
        self.written["t"] = until(PATIENCE, "the skipped offset", lambda: next((log for log in self.logs("t") if log[:-78] == kept), None))
        self.assert_nothing_is_lost()


class OneReplica(NodeTest):
    def setUp(self):
        super().setUp()
        # A replay would raise the recovery points, and restore the damaged end.
        self.properties = self.config(**NO_CHECKPOINTS, highwater_journal_bytes="0")
        self.format(self.properties)
        self.node = self.server(self.properties)
        with self.node.connect() as client:
            client.create_topic("t", 3)
            self.assertEqual(incremental_alter(client, [(TOPIC, "t", [("internal.segment.bytes", SET, "3000")])])[0][2], NONE)
            for partition in range(3):
                for number in range(RECORDS):
                    produce_when_led(client, "t", partition, [b"#%02d" % number + b"x" * 600])
        self.node.stop(signal.SIGKILL)

    def accept(self, *arguments):
        return run("accept-loss", "-c", self.properties, *arguments)

    def assert_refuses(self, partition, *words):
        self.node = self.server(self.properties)
        with self.node.connect() as client:
            self.assertEqual(client.fetch("t", partition, 0)[0], NOT_LEADER)  # the storage error of Fetch before version 6
            self.assertEqual(client.produce("t", partition, [b"y"])[0], STORAGE_ERROR)
            self.assertEqual(fetch_when_led(client, "t", 2, 0)[1], RECORDS)
            until(PATIENCE, "no leader", lambda: client.metadata(["t"])[1]["t"][1][partition][1] == -1)
        for word in (*words, f"highwater accept-loss -c CONFIG t-{partition}"):
            self.node.wait_for(word)

    def test_a_missing_folder_is_an_error_until_the_loss_is_accepted(self):
        shutil.rmtree(os.path.join(self.data, "t-0"))
        self.assert_refuses(0, f"{self.data}/t-0 is missing")
        self.refused(self.accept("t-0"), 1, "stop the broker")
        self.node.stop(signal.SIGTERM)
        self.assert_refuses(0)
        self.node.stop(signal.SIGTERM)
        before = self.tree()
        self.refused(self.accept(), 1, "--all")
        self.refused(self.accept("t-0", "t-9"), 1, "no partition directory t-9")
        self.assertIn("nothing was changed", self.accept("t-1").stdout)
        self.assertEqual(self.tree(), before)
        self.assertIn("t-0: the loss is accepted; the log ends at offset 0\n", self.accept("--all").stdout)
        with self.server(self.properties).connect() as client:
            self.assertEqual(produce_when_led(client, "t", 0, [b"y"])[0], NONE)

    def test_the_offsets_of_a_removed_folder_are_named_and_not_given_out_again(self):
        self.stop_cleanly()
        shutil.rmtree(os.path.join(self.data, "t-0"))
        for _ in range(2):  # the checkpoints forget the folder
            self.assert_refuses(0)
            self.node.stop(signal.SIGTERM)
        before = self.tree()
        plan = f"t-0: offsets 0 to {RECORDS - 1} are lost\nt-0: writing continues at offset {RECORDS}\n"
        self.assertIn(plan, self.accept("--all", "--dry-run").stdout)
        self.assertEqual(self.tree(), before)
        self.assertIn(plan, self.accept("--all").stdout)
        with self.server(self.properties).connect() as client:
            self.assertEqual(produce_when_led(client, "t", 0, [b"y"]), (NONE, RECORDS))

    def test_a_backup_gives_back_a_folder_a_segment_a_batch_and_the_end(self):
        self.stop_cleanly()
        backup = os.path.join(os.path.dirname(self.properties), "backup")
        self.assertEqual(run("backup", "-c", self.properties, "--copy", backup).returncode, 0)
        shutil.rmtree(os.path.join(self.data, "t-0"))
        first, second, last = segments(os.path.join(self.data, "t-1"))
        os.remove(second)
        damage.flip([(first, 1000, 0), (last, os.path.getsize(last) - 5, 0)])
        self.assert_refuses(0)
        self.node.stop(signal.SIGTERM)
        before = self.tree()
        for options in (["--dry-run"], []):
            self.assertEqual(self.tree(), before)
            done = self.accept("--backup", backup, "t-0", "t-1", *options)
            for offsets in ("t-0: offsets 0 to 11", "t-1: offsets 1 to 1", "t-1: offsets 4 to 7", "t-1: offsets 11 to 11"):
                self.assertIn(f"{offsets} are restored from a backup", done.stdout, done.stderr)
            self.assertNotIn("are lost", done.stdout)
        with self.server(self.properties).connect() as client:
            for partition in (0, 1):
                self.assertEqual(produce_when_led(client, "t", partition, [b"y"]), (NONE, RECORDS))
                served = b"".join(fetch_when_led(client, "t", partition, offset)[2] for offset in range(RECORDS))
                self.assertEqual([number for number in range(RECORDS) if b"#%02d" % number in served], list(range(RECORDS)))

    def test_a_linked_backup_with_the_same_damage_gives_way_to_another_or_to_the_loss(self):
        self.stop_cleanly()
        linked, copied = (os.path.join(os.path.dirname(self.properties), name) for name in ("linked", "copied"))
        for options in ([linked], ["--copy", copied]):
            self.assertEqual(run("backup", "-c", self.properties, *options).returncode, 0)
        for root in (self.data, os.path.join(linked, "dir-0")):
            for partition in (0, 1):
                with open(segments(os.path.join(root, f"t-{partition}"))[0], "r+b") as file:
                    file.seek(1000)
                    file.write(b"damage")
        for options in (["--dry-run"], []):
            done = self.accept("--backup", linked, "t-0", *options)
            self.assertEqual([done.returncode, "are restored" in done.stdout, "t-0: offsets 1 to 1 are lost" in done.stdout], [0, False, True], done)
        done = self.accept("--backup", linked, "--backup", copied, "t-1")
        self.assertEqual([done.returncode, "offsets 1 to 1 are restored" in done.stdout, "are lost" in done.stdout], [0, True, False], done)

    def test_a_backup_of_another_topic_id_gives_nothing_back(self):
        self.stop_cleanly()
        backup = os.path.join(os.path.dirname(self.properties), "backup")
        self.assertEqual(run("backup", "-c", self.properties, "--copy", backup).returncode, 0)
        folder = os.path.join(self.data, "t-1")
        os.remove(segments(folder)[1])
        with open(os.path.join(folder, "partition.metadata"), "w", encoding="ascii") as file:
            file.write("version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAABw")
        self.refused(self.accept("--backup", backup, "t-1"), 1, "has the topic id")
        self.assertEqual(len(segments(folder)), 2)

    def test_a_folder_without_any_topic_id_is_served_after_the_steps_that_the_log_names(self):
        self.stop_cleanly()
        folder = os.path.join(self.data, "t-1")
        os.remove(os.path.join(folder, "partition.metadata"))
        os.remove(os.path.join(self.data, "highwater-replicas"))
        node = self.server(self.properties)
        node.wait_for("t-1 is suspect")
        self.assertIn("copy the new directory's partition.metadata into the stray directory", node.output)
        self.assertEqual(node.stop(), 0)
        (stray,) = glob.glob(f"{folder}.*-stray")
        shutil.copy(os.path.join(folder, "partition.metadata"), stray)
        shutil.rmtree(folder)
        os.rename(stray, folder)
        with self.server(self.properties).connect() as client:
            self.assertIn(b"#11", fetch_when_led(client, "t", 1, 11)[2])

    def test_accepting_a_loss_keeps_the_records_behind_the_damage(self):
        first, second, last = segments(os.path.join(self.data, "t-1"))
        os.remove(second)
        damage.flip([(first, 1000, 0), (last, os.path.getsize(last) - 5, 0)])
        damaged = damage.content(first)
        self.assert_refuses(1, f"{first} is damaged at byte 673 (wrong checksum), where offset 1 should be")
        self.node.stop(signal.SIGTERM)
        self.assertEqual(damage.content(first), damaged)
        report = self.accept("t-1").stdout
        for words in ("offsets 1 to 1 are lost", "offsets 4 to 7 are lost", "offsets from 11 on are lost"):
            self.assertIn(words, report)
        self.assertIn(damaged, self.tree().values())
        with self.server(self.properties).connect() as client:
            self.assertEqual(produce_when_led(client, "t", 1, [b"y"]), (NONE, 11))
            served = b"".join(fetch_when_led(client, "t", 1, offset)[2] for offset in range(11))
        self.assertEqual([number for number in range(RECORDS) if b"#%02d" % number in served], [0, 2, 3, 8, 9, 10])

    def stop_cleanly(self):
        self.assertEqual(self.server(self.properties).stop(), 0)

    def test_a_log_whose_oldest_segments_were_removed_fails_there_until_the_loss_is_accepted(self):
        self.stop_cleanly()
        folder = os.path.join(self.data, "t-0")
        for name in os.listdir(folder):
            if name < f"{8:020}":
                os.remove(os.path.join(folder, name))
        for is_first in (True, False):
            self.node = self.server(self.properties)
            with self.node.connect() as client:
                self.assertIn(b"#08", fetch_when_led(client, "t", 0, 8)[2])
                self.assertEqual(client.fetch("t", 0, 0)[0], CORRUPT_MESSAGE)
            self.assertEqual("with offsets 0 to 7; an empty segment takes its place" in self.node.output, is_first)
            self.assertEqual(self.node.stop(), 0)
        self.assertIn("offsets 0 to 7 are lost", self.accept("t-0").stdout)
        with self.server(self.properties).connect() as client:
            self.assertEqual(fetch_when_led(client, "t", 0, 0)[0], NONE)

    def test_all_takes_the_logs_that_the_broker_has_refused(self):
        self.stop_cleanly()
        for partition in (0, 1):
            os.truncate(segments(os.path.join(self.data, f"t-{partition}"))[-1], 1000)
        for partition in (0, 1):
            self.assert_refuses(partition)
            self.assertEqual(self.node.stop(), 0)
        report = self.accept("--all").stdout
        self.assertEqual([f"t-{partition}: the loss is accepted" in report for partition in range(3)], [True, True, False])
        self.assertIn("No log is suspect", self.accept("--all").stdout)
        with self.server(self.properties).connect() as client:
            for partition in (0, 1):
                self.assertEqual(produce_when_led(client, "t", partition, [b"y"]), (NONE, RECORDS))

    def test_a_raised_offset_at_the_end_of_a_compacted_log_needs_the_operator(self):
        self.node = self.server(self.properties)
        with self.node.connect() as client:
            self.assertEqual(incremental_alter(client, [(TOPIC, "t", [("cleanup.policy", SET, "compact")])])[0][2], NONE)
            fetch_when_led(client, "t", 0, 0)
            self.assertEqual(client.produce_batch("t", 0, damage.keyed_batch([(b"key", b"x" * 600)])), (NONE, RECORDS))
        self.node.stop(signal.SIGKILL)
        damage.flip([(segments(os.path.join(self.data, "t-0"))[-1], 7, 4)])
        self.assert_refuses(0, f"begins above offset {RECORDS}")
        self.node.stop()
        self.assertIn("keeps its offsets", self.accept("--all").stdout)
        with self.server(self.properties).connect() as client:
            self.assertEqual(fetch_when_led(client, "t", 0, RECORDS + 16)[1], RECORDS + 17)

    @unittest.skipUnless(os.geteuid() == 0, "needs two users")
    def test_a_remedy_of_another_user_changes_nothing(self):
        self.node = self.server(self.properties)
        self.node.stop()
        os.truncate(segments(os.path.join(self.data, "t-0"))[-1], 1000)
        os.chmod(self.folder, 0o755)
        for folder, _, files in os.walk(self.data):
            for path in (folder, *(os.path.join(folder, name) for name in files)):
                shutil.chown(path, "nobody")
        before = self.tree()
        for command in (("accept-loss", "t-0"), ("accept-loss", "__cluster_metadata-0"), ("journal", "replay")):
            self.refused(run(*command, "-c", self.properties), 1, "belong to the user nobody", "sudo -u 'nobody'")
        self.assertEqual(self.tree(), before)
        done = run("accept-loss", "-c", self.properties, "t-0", user=os.stat(self.data).st_uid)
        self.assertIn("t-0: the loss is accepted", done.stdout, done.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
