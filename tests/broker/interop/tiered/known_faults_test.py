"""Situations in which Apache Kafka's or Redpanda's tiered storage has failed, on real nodes and a directory. The comments name the
reports. HIGHWATER names the binary."""

import os
import socket
import subprocess
import tempfile
import unittest
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

from tests.broker.interop.tiered.tiered_fixture import SHORT_TIMEOUT, s3_store
from tests.harness.clusters import CONTROLLER, Cluster, placement_of
from tests.harness.monitoring import Scrape
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.storage.tiering import (
    EARLIEST,
    FETCH,
    LAST_UPLOADED,
    LATEST,
    LOCAL_START,
    TIERED_TOPIC,
    Partition,
    directory_store,
    intervals,
    objects_in,
    plug_in,
)
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import succeed
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, delete_records, produce_when_led
from tests.harness.wire.keyed_records import whole_batches

TOPIC, METADATA_TOPIC, ALTER_LOG_DIRS = "history", "__remote_log_metadata", 34
BATCH_BYTES = 660  # of one record; six fill a segment
SETTINGS = intervals(50) | SHORT_TIMEOUT | {"broker.session.timeout.ms": 2000, "broker.heartbeat.interval.ms": 300, "auto.leader.rebalance.enable": "false",
                            "rlmm.config.remote.log.metadata.topic.num.partitions": 1}


class KnownFaults(unittest.TestCase):
    def start(self, brokers, assignment, settings=None, configs=None):
        folder = self.enterContext(tempfile.TemporaryDirectory(prefix="highwater-tiered-"))
        self.root = Path(folder, "store")
        self.root.mkdir()
        settings = plug_in(brokers, 1024) | directory_store(self.root) | SETTINGS | (settings or {})
        self.cluster = self.enterContext(closing(Cluster(folder, BINARY, None, dict.fromkeys(range(1, brokers + 1), "highwater"), settings)))
        self.http, first = free_port(), self.cluster.nodes[1]
        first.add_settings({"log.dirs": f"{first.data},{first.data}-2", "highwater.http.listeners": f"http://127.0.0.1:{self.http}"})
        self.cluster.nodes[CONTROLLER].add_settings({"unclean.leader.election.interval.ms": 200})
        self.cluster.start()
        self.on(1).create(TIERED_TOPIC | {"internal.segment.bytes": 4000} | (configs or {}), assignment)
        self.written = []

    def on(self, broker, index=0):
        return Partition(self.cluster.nodes[broker].port, TOPIC, index)

    def write(self, broker, count, mark=b"-", index=0):
        self.on(broker, index).offset(LATEST)
        with Connection(self.cluster.nodes[broker].port) as client:
            for _ in range(count):
                self.written.append((b"%04d" % len(self.written) + mark) * 118)
                self.assertEqual(produce_when_led(client, TOPIC, index, self.written[-1:])[0], 0)

    def wait_in_sync(self, *brokers, topic=TOPIC):
        until(PATIENCE, f"the ISR {brokers} of {topic}", lambda: sorted(placement_of(self.cluster, topic).in_sync) == list(brokers))

    def lag(self, kind):
        return Scrape(self.http).sum(f"kafka_server_brokertopicmetrics_remote{kind}lagsegments", topic=TOPIC)

    def starts(self):
        return [int(path.name[:20]) for path in objects_in(self.root, TOPIC) if path.suffix == ".log"]

    def test_new_replicas_start_from_the_store_and_serve_it_as_leaders(self):
        """KAFKA-15695, KAFKA-16105, KAFKA-16146."""
        self.start(3, [[1], [2]])
        self.write(2, 8, index=1)
        self.on(2, 1).wait_tiered(5)  # broker 2 reads the metadata partition already
        self.written.clear()
        self.write(1, 20)
        self.on(1).wait_tiered(17)
        for broker in (2, 3):
            self.on(1).reassign([broker])
            self.wait_in_sync(broker)
            self.assertEqual(self.on(broker).offset(EARLIEST), 0)
            self.assertEqual(self.on(broker).values(), self.written)
            self.write(broker, 12)
            self.on(broker).wait_tiered(len(self.written) - 7)
        self.assertEqual(self.starts(), [*range(0, 42, 6), 0])

    def test_an_unclean_election_keeps_the_uploaded_records_and_serves_no_other_lost_one(self):
        """KAFKA-15241."""
        self.start(4, [[1, 2]], {"rlmm.config.remote.log.metadata.topic.replication.factor": 4}, {"unclean.leader.election.enable": "true"})
        self.write(1, 9)
        self.on(1).wait_tiered(5)
        self.wait_in_sync(1, 2)
        self.cluster.end(2)
        self.wait_in_sync(1)
        self.write(1, 18, b"x")
        self.on(1).wait_tiered(23)
        self.cluster.end(1)
        self.cluster.start([2])
        self.wait_in_sync(2)
        del self.written[24:]
        self.write(2, 30)
        self.on(2).wait_tiered(47)
        self.assertEqual(self.on(2).values(), self.written)
        self.cluster.start([1])
        self.wait_in_sync(1, 2)
        self.cluster.end(2)
        self.assertEqual(self.on(1).values(), self.written)

    def test_overlapping_segments_are_read_once_and_expire(self):
        """KAFKA-16511, KAFKA-16890, RP #7502."""
        self.start(3, [[1, 2]])
        self.cluster.end(2)
        self.cluster.nodes[2].add_settings({"log.roll.ms": 1})  # so that the replicas roll at different offsets
        self.cluster.start([2])
        for leader, other in ((1, 2), (2, 1), (1, 2)):
            self.wait_in_sync(1, 2)
            self.write(leader, 15)
            self.on(leader).wait_tiered(len(self.written) - 7)
            self.cluster.end(leader)
            self.assertEqual(self.on(other).values(), self.written)
            self.cluster.start([leader])
        self.on(2).configure({"retention.bytes": 20 * BATCH_BYTES})
        until(PATIENCE, "retention by size", lambda: self.on(2).offset(EARLIEST) > len(self.written) - 26)
        self.assertEqual(self.on(2).values(len(self.written) - 20), self.written[-20:])
        self.on(2).configure({"retention.ms": 1})
        until(PATIENCE, "an empty store", lambda: self.on(2).offset(EARLIEST) == len(self.written) and not self.starts())

    def test_nothing_is_deleted_while_the_metadata_has_one_copy(self):
        """KAFKA-19858."""
        self.start(2, [[1]])
        self.write(1, 8)
        self.on(1).wait_tiered(5)
        self.cluster.end(2)
        self.wait_in_sync(1, topic=METADATA_TOPIC)
        self.write(1, 12)
        self.cluster.nodes[1].process.wait_for("NOT_ENOUGH_REPLICAS")
        self.assertEqual([self.on(1).offset(LOCAL_START), self.starts()], [6, [0]])
        self.cluster.start([2])
        self.on(1).wait_tiered(17)
        self.assertEqual(self.on(1).values(), self.written)

    def test_metadata_that_an_unclean_election_has_lost_is_written_again(self):
        """KAFKA-19858."""
        self.start(3, [[1]], {"rlmm.config.remote.log.metadata.topic.min.isr": 1})
        self.write(1, 8)
        self.on(1).wait_tiered(5)
        metadata = Partition(self.cluster.nodes[1].port, METADATA_TOPIC)
        metadata.configure({"unclean.leader.election.enable": "true"})
        metadata.reassign([2, 3])
        self.wait_in_sync(2, 3, topic=METADATA_TOPIC)
        self.cluster.end(3)
        self.write(1, 12)
        self.on(1).wait_tiered(17)
        self.cluster.end(2)
        self.cluster.start([3])
        self.cluster.nodes[1].process.wait_for("are lost")
        self.write(1, 6)
        self.on(1).wait_tiered(23)
        self.cluster.kill(1)
        self.cluster.start([1])
        self.assertEqual([self.on(1).values(), self.starts()], [self.written, [0, 6, 12, 18]])

    def test_the_objects_of_a_topic_that_is_deleted_without_a_leader_go(self):
        """RP #6683. Those of another cluster stay."""
        self.start(3, [[3]])
        self.write(3, 20)
        self.on(3).wait_tiered(17)
        foreign = self.root / f"other-{'A' * 21}g" / "0" / f"{0:020}-{'B' * 21}g.log"
        foreign.parent.mkdir(parents=True)
        foreign.write_bytes(b"of another cluster")
        self.cluster.kill(3)
        until(PATIENCE, "no leader", lambda: placement_of(self.cluster, TOPIC).leader == -1)
        with Connection(self.cluster.nodes[1].port) as client:
            self.assertEqual(client.delete_topic(TOPIC), 0)
        until(PATIENCE, "an empty store", lambda: not objects_in(self.root, TOPIC))
        self.assertTrue(foreign.exists())

    def test_uploads_continue_in_another_log_directory(self):
        """KAFKA-16711."""
        self.start(1, [[1]])
        self.write(1, 20)
        self.on(1).wait_tiered(17)
        node = self.cluster.nodes[1]
        source, target = sorted((node.data, f"{node.data}-2"), key=lambda root: not os.path.exists(f"{root}/{TOPIC}-0"))
        with closing(Speaker(node.port)) as speaker:
            succeed(speaker, ALTER_LOG_DIRS, 2, {"Dirs": [{"Path": target, "Topics": [{"Name": TOPIC, "Partitions": [0]}]}]})
        until(PATIENCE, "the move", lambda: os.path.exists(f"{target}/{TOPIC}-0") and not os.path.exists(f"{source}/{TOPIC}-0"))
        self.write(1, 20)
        self.on(1).wait_tiered(35)
        self.cluster.kill(1)
        self.cluster.start([1])
        self.assertEqual(self.on(1).values(), self.written)

    def test_uploads_resume_after_records_were_deleted_inside_a_segment(self):
        """RP #26052. Then tiering is switched off."""
        self.start(1, [[1]], configs={"local.retention.bytes": -2})
        log = self.on(1)
        self.write(1, 8)
        until(PATIENCE, "the first upload", lambda: log.offset(LAST_UPLOADED) == 5)
        log.configure({"remote.log.copy.disable": "true"})
        self.write(1, 18)
        with Connection(log.port) as client:
            self.assertEqual(delete_records(client, TOPIC, 0, 15), (0, 15))
        until(PATIENCE, "an empty store", lambda: not self.starts())
        log.configure({"remote.log.copy.disable": "false", "local.retention.bytes": 1})
        log.wait_tiered(23)
        self.assertEqual([log.offset(EARLIEST), log.values(15)], [15, self.written[15:]])
        log.configure({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        until(PATIENCE, "an empty store", lambda: not self.starts())
        self.assertEqual([log.offset(EARLIEST), log.values(24)], [24, self.written[24:]])

    def test_a_committed_read_needs_no_index_of_segments_without_aborts(self):
        """KAFKA-16780."""
        self.start(1, [[1]])
        self.write(1, 40)
        self.on(1).wait_tiered(35)
        self.cluster.end(1)
        for path in objects_in(self.root, TOPIC)[3:]:
            path.unlink()
        self.cluster.start([1])
        self.assertEqual(len(list(whole_batches(self.on(1).fetch(0, 3 * BATCH_BYTES)["Records"]))), 3)

    def test_one_fetch_of_many_remote_partitions_keeps_its_limit(self):
        """KAFKA-19462, KAFKA-19763."""
        count, limit = 20, 10 * BATCH_BYTES
        self.start(1, [[1]] * count)
        for index in range(count):
            self.write(1, 7, index=index)
        for index in range(count):
            self.on(1, index).wait_tiered(5)
        positions = dict.fromkeys(range(count), 0)

        def are_read():
            wanted = [{"Partition": index, "FetchOffset": offset, "PartitionMaxBytes": 1 << 20} for index, offset in positions.items() if offset < 6]
            response = self.on(1).call(FETCH, 11, {"ReplicaId": -1, "MaxWaitMs": 500, "MinBytes": 1, "MaxBytes": limit, "SessionEpoch": -1,
                                                   "Topics": [{"Topic": TOPIC, "Partitions": wanted}]})
            parts = response["Responses"][0]["Partitions"]
            self.assertEqual({part["ErrorCode"] for part in parts}, {0})
            self.assertLessEqual(sum(len(part["Records"] or b"") for part in parts), limit)
            for part in parts:
                positions[part["PartitionIndex"]] += len(list(whole_batches(part["Records"] or b"")))
            return min(positions.values()) >= 6

        until(PATIENCE, "all remote records", are_read)

    def test_an_upload_that_is_never_answered_is_repeated_and_shows_as_lag(self):
        """Aiven #820, KAFKA-19530. The store accepts connections and reads nothing."""
        store = self.enterContext(socket.create_server(("127.0.0.1", 0), backlog=128))
        settings = s3_store(SimpleNamespace(url=f"http://127.0.0.1:{store.getsockname()[1]}", KEY="key", SECRET="secret"))
        self.start(1, [[1]], settings | {"rsm.config.storage.root": None, "rsm.config.storage.s3.api.call.timeout": 300})
        self.write(1, 20)

        def metric(name):
            return Scrape(self.http).sum(f"kafka_server_brokertopicmetrics_{name}", topic=TOPIC) or 0

        until(PATIENCE, "repeated uploads", lambda: metric("remotecopyerrors_total") >= 2)
        self.assertEqual([metric("remotecopylagsegments"), metric("remotecopylagbytes")], [3, 18 * BATCH_BYTES])
        self.assertEqual([self.on(1).offset(LOCAL_START), self.on(1).values()], [0, self.written])

    def test_a_new_leader_counts_segments_in_both_tiers_once(self):
        """KAFKA-20732, KAFKA-15479. Each segment has several leader epochs."""
        self.start(3, [[1, 2]], configs={"local.retention.bytes": -2, "retention.bytes": 30 * BATCH_BYTES})
        for leader, other in ((1, 2), (2, 1)) * 3:
            self.wait_in_sync(1, 2)
            self.write(leader, 4)
            self.cluster.end(leader)
            self.on(other).offset(LATEST)
            self.cluster.start([leader])
        self.write(1, 2)
        until(PATIENCE, "the uploads", lambda: self.on(1).offset(LAST_UPLOADED) == 23)
        self.assertEqual(self.on(1).values(), self.written)
        self.on(1).configure({"retention.bytes": 13 * BATCH_BYTES})
        # Around a change of leader, both may finish a copy of the same segment.
        until(PATIENCE, "retention by size", lambda: set(self.starts()) == {12, 18})
        self.assertEqual(self.on(1).offset(EARLIEST), 12)
        self.assertEqual(self.on(1).values(12), self.written[12:])

    def test_the_copy_lag_rises_while_uploads_fail_and_returns_to_zero(self):
        """KAFKA-19995; KAFKA-20977, with one record in each segment."""
        self.start(1, [[1]], configs={"internal.segment.bytes": BATCH_BYTES + 1})
        self.write(1, 2)
        self.on(1).wait_tiered(0)
        folder = objects_in(self.root, TOPIC)[0].parent
        folder.rename(self.root / "away")
        folder.touch()
        self.write(1, 3)
        until(PATIENCE, "a lag of three segments", lambda: self.lag("copy") == 3)
        folder.unlink()
        (self.root / "away").rename(folder)
        self.on(1).wait_tiered(3)
        until(PATIENCE, "no lag", lambda: self.lag("copy") == 0)

    def test_a_former_leader_reports_no_deletion_lag(self):
        """KAFKA-21098."""
        self.start(3, [[1, 2]])
        self.write(1, 20)
        self.on(1).wait_tiered(17)
        stuck = objects_in(self.root, TOPIC)[0]
        stuck.unlink()
        (stuck / "file").mkdir(parents=True)
        with Connection(self.cluster.nodes[1].port) as client:
            self.assertEqual(delete_records(client, TOPIC, 0, 12), (0, 12))
        until(PATIENCE, "a deletion lag", lambda: self.lag("delete") > 0)
        self.on(1).reassign([2, 1])
        subprocess.run([BINARY, "leader-election", "--bootstrap-server", self.cluster.nodes[2].bootstrap, "--election-type", "preferred",
                        "--all-topic-partitions"], check=True, capture_output=True, timeout=PATIENCE)
        until(PATIENCE, "no lag on the follower", lambda: self.lag("delete") == 0)

    def test_old_segments_without_producer_snapshots_are_uploaded(self):
        """Aiven #649, #699, #707: tiering is enabled on a topic with a long history."""
        self.start(1, [[1]], configs={"remote.storage.enable": "false"})
        for _ in range(3):
            self.write(1, 7)
            self.cluster.end(1)
            snapshots = list(Path(self.cluster.nodes[1].data).parent.glob(f"data*/{TOPIC}-0/*.snapshot"))
            self.assertTrue(snapshots)
            for path in sorted(snapshots)[:-1]:
                path.unlink()
            self.cluster.start([1])
        self.on(1).configure({"remote.storage.enable": "true"})
        self.on(1).wait_tiered(17)
        self.assertEqual((self.starts(), self.on(1).values()), ([0, 6, 12], self.written))


if __name__ == "__main__":
    unittest.main(verbosity=2)
