"""Connectors whose topics are deleted, recreated, extended or truncated, or whose group loses its offsets."""

import json
import os
import unittest

from tests.harness.cases.node_case import run
from tests.harness.connect.connect_api import (
    SINK,
    SOURCE,
    append,
    cluster_settings,
    consume,
    lines_in,
    offsets,
    path_of,
    produce,
    status,
    wait_for_states,
    wait_for_task,
)
from tests.harness.connect.connector_fixture import Lab
from tests.harness.connect.connector_mocks import Bucket, FileSystem, Mock, data_files, elasticsearch, hdfs, numbered, s3
from tests.harness.paths import BINARY
from tests.harness.services import Platform

TOLERANCE = "highwater.missing.records.tolerance"
LATEST = {"consumer.override.auto.offset.reset": "latest"}


class VersionedIndex:
    """Refuses a document whose external version is not newer."""

    def __init__(self):
        self.documents, self.versions = {}, {}

    def __call__(self, request):
        lines = [json.loads(line) for line in request.body.splitlines()] if request.path == "/_bulk" else []
        return 200, {"items": [{"index": self.apply(action["index"], document)} for action, document in zip(lines[::2], lines[1::2])]}

    def apply(self, action, document):
        if action.get("version", 1 << 60) <= self.versions.get(action["_id"], -1):
            return {"status": 409, "error": {"type": "version_conflict_engine_exception"}}
        self.documents[action["_id"]], self.versions[action["_id"]] = document["n"], action.get("version", -1)
        return {"status": 200}


class PositionsTest(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0", "auto.create.topics.enable": "false"}))
        cls.worker = cls.platform.start("connect", cluster_settings("positions") | {
            "highwater.file.allowed.paths": cls.platform.folder, "consumer.metadata.max.age.ms": 300, "consumer.heartbeat.interval.ms": 300})
        cls.lab = Lab(cls.platform.bootstrap, cls.worker)

    def setUp(self):
        self.name = self._testMethodName
        self.file = os.path.join(self.platform.folder, self.name)
        self.sink = {"connector.class": SINK, "file": self.file, "topics": self.name}
        self.addCleanup(self.lab.delete_all)
        self.topic("--create")

    def topic(self, *arguments):
        self.platform.tool("topics", "--topic", self.name, *arguments)

    def recreate(self):
        self.topic("--delete")
        self.topic("--create")

    def send(self, lines, partition=0):
        produce(self.platform.bootstrap, self.name, lines, "-p", str(partition))

    def remove_records_below(self, offset):
        with open(self.file + ".json", "w", encoding="utf-8") as file:
            json.dump({"version": 1, "partitions": [{"topic": self.name, "partition": 0, "offset": offset}]}, file)
        self.platform.tool("delete-records", "--offset-json-file", self.file + ".json")

    def expect(self, lines):
        self.lab.wait(lines, lambda: len(lines_in(self.file)) >= len(lines))
        self.assertEqual("".join(lines_in(self.file)), lines)

    def copy(self, lines, config=None):
        self.send(lines)
        self.lab.create(self.name, self.sink | (config or {}))
        self.expect(lines)

    def stop(self):
        self.worker.put(path_of(self.name, "stop"))
        wait_for_states(self.worker, self.name, "STOPPED")

    def resume(self):
        self.worker.put(path_of(self.name, "resume"))

    def set_offset(self, offset):
        change = {"offsets": [{"partition": {"kafka_topic": self.name, "kafka_partition": 0}, "offset": {"kafka_offset": offset}}]}
        self.assertEqual(self.worker.request("PATCH", path_of(self.name, "offsets"), change).status, 200)

    def lose_offsets(self):
        self.platform.tool("consumer-groups", "--delete", "--group", f"connect-{self.name}")

    def start_at_latest(self):
        """Returns when the sink has written "a", after a record that it skips."""
        self.send("-")
        self.lab.create(self.name, self.sink | LATEST)
        wait_for_task(self.worker, self.name, lambda task: task.get("lag") == 0)
        self.send("a")
        self.expect("a")

    def last_error(self):
        return status(self.worker, self.name)["tasks"][0].get("last_error", "")

    def test_a_deleted_topic_is_awaited_and_its_successor_read_from_the_start(self):
        self.copy("ab")
        self.topic("--delete")
        self.lab.wait("the warning", lambda: f"Topic '{self.name}' was deleted" in self.worker.output)
        self.assertIn(self.name, wait_for_task(self.worker, self.name, lambda task: task.get("retrying"))["last_error"])
        self.topic("--create")
        self.send("cde")
        self.expect("abcde")
        wait_for_task(self.worker, self.name, lambda task: "retrying" not in task)

    def test_a_topic_recreated_or_extended_while_stopped_is_read_whole_despite_latest(self):
        self.start_at_latest()
        self.stop()
        self.recreate()
        self.send("bcd")
        self.resume()
        self.expect("abcd")
        self.assertIn("recreated", self.last_error())
        self.stop()
        self.topic("--alter", "--partitions", "2")
        self.send("e", 1)
        self.resume()
        self.expect("abcde")

    def back_up(self, name):
        done = run("backup", "-c", self.platform.node.config, "--copy", f"{self.file}.{name}")
        self.assertEqual(done.returncode, 0, done.stderr)

    def restore(self, name, *options, status=0):
        done = run("topic", "restore", self.name, "--backup", f"{self.file}.{name}", "-b", self.platform.bootstrap, *options)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr

    def test_a_running_sink_waits_for_a_restore_and_repeats_nothing(self):
        self.send("ab")
        self.send(["c" * 9000])
        self.back_up("first")
        # This worker commits only when a topic is deleted.
        worker = self.platform.start("connect", cluster_settings("seldom") | {"highwater.file.allowed.paths": self.platform.folder, "offset.flush.interval.ms": 600_000})
        self.addCleanup(worker.kill)
        self.lab = Lab(self.platform.bootstrap, worker)
        self.lab.create(self.name, self.sink | {"consumer.override.group.id": "other-name", "errors.retry.delay.max.ms": 100})
        written = ["a", "b", "c" * 9000]

        def add(line):
            self.send(line)
            written.append(line)
            self.lab.wait(line, lambda: line in lines_in(self.file))
            self.assertEqual(lines_in(self.file), written)

        add("d")
        self.topic("--delete")
        small = ("--set", "internal.segment.bytes=5000")  # the long line does not fit
        self.assertIn("run the command again", self.restore("first", *small, status=1))
        self.lab.wait_for_trouble(self.name, "is being restored")
        self.platform.tool("configs", "--alter", "--topic", self.name, "--add-config", "internal.segment.bytes=1000000")
        self.lab.wait("the larger segments", lambda: "=1000000 " in self.platform.tool("configs", "--describe", "--topic", self.name))
        self.restore("first", *small)
        add("e")
        self.back_up("second")
        add("f")
        self.recreate()
        add("g")
        self.topic("--delete")
        self.restore("second", "--skip-active-groups", "--skip-offsets", "100")
        add("h")
        self.topic("--delete")
        self.restore("first")
        add("i")

    def test_a_restored_topic_is_continued_at_the_last_commit_or_at_its_end(self):
        def restore(name, lines):
            self.topic("--delete")
            self.assertIn("their own positions", self.restore(name))
            self.send(lines)
            self.resume()

        self.copy("ab")
        self.stop()
        self.send("cd")
        self.back_up("behind")
        self.resume()
        self.expect("abcd")
        self.send("e")
        self.expect("abcde")
        self.stop()
        restore("behind", "f")
        self.expect("abcdef")
        self.stop()
        self.send("gh")
        self.back_up("ahead")
        restore("ahead", "i")
        self.expect("abcdefghi")

    def test_lost_offsets_skip_nothing_despite_latest(self):
        self.start_at_latest()
        self.stop()
        self.lose_offsets()
        self.send("b")
        self.resume()
        self.expect("ab")
        self.assertIn("continuing at the stored offset 2", self.last_error())

    def test_lost_offsets_repeat_the_topic_and_fail_after_retention(self):
        self.copy("ab")
        self.stop()
        self.lose_offsets()
        self.resume()
        self.expect("abab")
        self.assertIn("from offset 0 to 1 again", self.last_error())
        self.stop()
        self.lose_offsets()
        self.send("cd")
        self.remove_records_below(3)
        self.resume()
        self.assertIn(TOLERANCE, self.lab.wait_for_failure(self.name))
        self.stop()
        self.assertEqual(self.worker.delete(path_of(self.name, "offsets")).status, 200)
        self.resume()
        self.expect("ababd")

    def test_removed_records_fail_a_sink_until_its_user_decides(self):
        self.copy("a", {"errors.tolerance": "all"})
        self.stop()
        self.send("bcd")
        self.remove_records_below(3)
        self.resume()
        self.assertRegex(self.lab.wait_for_failure(self.name), f"{self.name}.*offset to 3 with PATCH.*{TOLERANCE}=all")
        self.stop()
        self.set_offset(0)
        self.resume()
        self.expect("ad")
        self.stop()
        self.send("ef")
        self.remove_records_below(5)
        self.lab.create(self.name, self.sink | LATEST | {TOLERANCE: "all"})
        self.resume()
        self.expect("adf")
        self.assertIn("continuing because of", self.last_error())

    def test_a_removed_transaction_marker_is_no_loss(self):
        produce(self.platform.bootstrap, self.name, "a", "-X", "transactional.id=marker")
        self.lab.create(self.name, self.sink)
        self.lab.wait("the offset after the marker", lambda: offsets(self.worker, self.name) == [{"kafka_offset": 2}])
        self.lab.remove(self.name)
        self.remove_records_below(1)
        # An earlier release leaves the offset of the marker, and no stored position.
        self.platform.tool("consumer-groups", "--group", "earlier", "--reset-offsets", "--topic", self.name, "--to-offset", "1", "--execute")
        self.remove_records_below(2)
        self.send("b")
        self.lab.create(self.name, self.sink | {"consumer.override.group.id": "earlier"})
        self.expect("ab")
        self.assertIn("transaction marker", self.last_error())

    def test_where_an_idle_partition_starts_is_committed_and_reported_if_it_may_skip(self):
        self.topic("--alter", "--partitions", "2")
        self.send("--", 1)
        self.platform.tool("consumer-groups", "--group", f"connect-{self.name}", "--reset-offsets", "--topic", f"{self.name}:0", "--to-offset", "0", "--execute")
        self.lab.create(self.name, self.sink | LATEST)
        self.lab.wait("the start", lambda: {"kafka_offset": 2} in offsets(self.worker, self.name))
        self.assertIn("partition 1, but has offsets of other partitions", self.last_error())

    def archive(self, sink, store):
        config = sink(self.enterContext(Mock(store, [])).url) | {"topics": self.name}
        self.lab.produce(self.name, numbered(3))
        self.lab.create(self.name, config)
        self.lab.wait("the first file", lambda: offsets(self.worker, self.name) == [{"kafka_offset": 2}])
        return config

    def test_s3_files_of_an_earlier_topic_are_kept_and_nothing_is_skipped(self):
        bucket = Bucket()
        config = self.archive(s3, bucket)
        self.stop()
        for name, body in dict(bucket.files).items():
            if "_commits" in name:  # as an earlier release wrote it
                bucket.files[name] = json.dumps({key: value for key, value in json.loads(body).items() if key != "topic_id"}).encode()
        self.resume()
        self.lab.wait("the adopted id", lambda: any(b"topic_id" in body for body in dict(bucket.files).values()))
        self.stop()
        self.recreate()
        self.lab.produce(self.name, numbered(14)[10:])
        self.resume()
        self.assertRegex(self.lab.wait_for_failure(self.name), "was recreated.*another topics.dir")
        self.stop()
        self.lab.create(self.name, config | {"topics.dir": "second"})
        self.resume()
        self.lab.wait("the new files", lambda: list(data_files(bucket).values()) == [[0, 1], [10, 11], [12, 13]])

    def test_hdfs_saves_the_open_file_of_a_deleted_topic_and_fails_on_its_successor(self):
        files = FileSystem()
        self.archive(hdfs, files)
        self.topic("--delete")
        self.lab.wait("the open file", lambda: list(data_files(files).values()) == [[0, 1], [2]])
        self.topic("--create")
        self.lab.produce(self.name, numbered(16)[10:])
        self.assertIn("was recreated", self.lab.wait_for_failure(self.name))
        self.assertEqual(list(data_files(files).values()), [[0, 1], [2]])

    def test_a_sink_that_stops_right_after_its_topic_was_deleted_saves_its_open_file(self):
        bucket = Bucket()
        self.archive(s3, bucket)
        # Without fetches, only the next request for metadata would tell it of the deletion.
        self.worker.put(path_of(self.name, "pause"))
        wait_for_states(self.worker, self.name, "PAUSED", "PAUSED")
        self.topic("--delete")
        self.stop()
        self.assertEqual(list(data_files(bucket).values()), [[0, 1], [2]])

    def index(self, config):
        index = VersionedIndex()
        self.lab.produce(self.name, [("k", {"n": 0}), ("k", {"n": 1})])
        self.lab.create(self.name, elasticsearch(self.enterContext(Mock(index, [])).url) | {"topics": self.name, "write.method": "insert"} | config)
        self.lab.wait("the documents", lambda: 1 in index.documents.values())
        return index

    def test_elasticsearch_versions_fail_after_a_recreation_until_the_offsets_are_reset(self):
        index = self.index({})
        self.stop()
        self.recreate()
        self.lab.produce(self.name, [("k", {"n": 2})])
        self.resume()
        self.assertRegex(self.lab.wait_for_failure(self.name), f"was recreated.*document versions.*DELETE /connectors/{self.name}/offsets")
        self.stop()
        index.versions.clear()
        self.assertEqual(self.worker.delete(path_of(self.name, "offsets")).status, 200)
        self.resume()
        self.lab.wait("the new document", lambda: index.documents == {"k": 2})
        self.topic("--alter", "--partitions", "2")
        self.assertRegex(self.lab.wait_for_failure(self.name), "more partitions.*write.method=upsert")

    def test_elasticsearch_ids_allow_more_partitions_but_no_recreation(self):
        index = self.index({"key.ignore": "true"})
        self.topic("--alter", "--partitions", "2")
        self.send(['{"n":2}'], 1)
        self.lab.wait("the new partition", lambda: len(index.documents) == 3)
        self.recreate()
        self.send(['{"n":3}'])
        self.assertRegex(self.lab.wait_for_failure(self.name), "was recreated.*document ids")
        self.assertEqual(sorted(index.documents.values()), [0, 1, 2])

    def test_sources_name_a_deleted_topic_and_write_to_its_successor(self):
        def payloads(topic):
            return {record["payload"] for record in consume(self.platform.bootstrap, topic)}

        rules = {"topic.creation.default.partitions": 1, "topic.creation.default.replication.factor": 1}
        spread = {"producer.override.batch.size": 0}
        for topic in ("created", "narrowed"):
            self.platform.tool("topics", "--create", "--topic", topic, "--partitions", "4")
        append(self.file, "a\n")
        for topic, more in ((self.name, {}), ("created", rules), ("narrowed", spread)):
            self.lab.create(topic, {"connector.class": SOURCE, "file": self.file, "topic": topic, "errors.retry.delay.max.ms": 300} | more)
        for topic in self.lab.names:
            self.lab.wait("the offset", lambda topic=topic: offsets(self.worker, topic))
            self.platform.tool("topics", "--delete", "--topic", topic)
        self.platform.tool("topics", "--create", "--topic", "narrowed", "--partitions", "1")
        lines = {str(number) for number in range(50)}
        append(self.file, "".join(f"{line}\n" for line in lines))
        wait_for_task(self.worker, self.name, lambda task: task.get("retrying") and f"Topic {self.name} does not exist" in task["last_error"])
        self.topic("--create")
        for topic in self.lab.names:
            self.lab.wait(f"the lines in {topic}", lambda topic=topic: payloads(topic) == lines, interval=0.2)


if __name__ == "__main__":
    unittest.main()
