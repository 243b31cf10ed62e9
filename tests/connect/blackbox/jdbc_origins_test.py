"""The JDBC sink removes only the rows of the origin concerned. MariaDB or MySQL is captured into copies in itself and in PostgreSQL.

Its sinks accept gaps, so that a test can go on after one. sink_defaults_test.py has those that stop."""

import contextlib
import json
import subprocess
import unittest
from collections.abc import Callable
from typing import Any

from tests.connect.support.key_orders import overtaken_key
from tests.connect.support.lost_commits import CommitLoser
from tests.harness.connect.connect_api import offsets, path_of, produce, wait_for_states
from tests.harness.connect.connector_fixture import ACCEPTS_GAPS, Lab, worker_settings
from tests.harness.databases.mysql import MARIADB, MySql
from tests.harness.databases.postgres import PASSWORD, PROGRAMS, Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE
from tests.harness.wire.group_client import ClassicMember, Speaker, commit, gather
from tests.harness.wire.kafka_wire import Connection, delete_records
from tests.harness.wire.wide_topics import end_offsets

ROUTER = {"transforms": "merge", "transforms.merge.type": "org.apache.kafka.connect.transforms.RegexRouter", "transforms.merge.regex": r"(.*)_\d+",
          "transforms.merge.replacement": "$1"}
FLATTEN = {"transforms": "row", "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState"}
APPEND = {"insert.mode": "insert", "primary.key.mode": "none", "delete.enabled": "false"}


@unittest.skipUnless(PROGRAMS and MARIADB, "needs Debian's postgresql and mariadb-server")
class Origins(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.postgres, cls.mysql = cls.enterClassContext(Postgres()), cls.enterClassContext(MySql(options=["--binlog-ignore-db=copies"]))
        cls.mysql.sql("CREATE DATABASE copies")
        cls.platform = cls.enterClassContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": 0}))
        cls.lab = Lab(cls.platform.bootstrap, cls.platform.start("connect", worker_settings("origins") | {"consumer.heartbeat.interval.ms": 200}))
        cls.add_late_topic()

    @classmethod
    def add_late_topic(cls):
        """A pattern finds it within seconds, which pass during the other tests."""
        cls.late = Lab(cls.lab.bootstrap, cls.lab.worker)
        cls.mysql.sql("CREATE TABLE late_1 (id int PRIMARY KEY); INSERT INTO late_1 VALUES (1)")
        cls.platform.tool("topic", "create", "late.shop.late_1")
        cls.late.create("late", cls.mysql.source("late", "shop.late_."))
        cls.late.create("late-copy", cls.postgres.change_event_sink("late") | {"topics.regex": r"late\.shop\..*"})
        cls.late.wait("the first row", lambda: len(cls.postgres.rows("SELECT id FROM late")) == 1)
        cls.mysql.sql("CREATE TABLE late_2 LIKE late_1; INSERT INTO late_2 VALUES (2)")

    def setUp(self):
        self.sinks = {}  # their topics
        self.partitions = 1  # of each of those

    def tearDown(self):
        self.lab.delete_all()

    def capture(self, name, tables, topics, partitions=1, **config):
        self.partitions = partitions
        for topic in topics:
            self.platform.tool("topic", "create", f"{name}.shop.{topic}", "--partitions", str(partitions))
        self.lab.create(name, self.mysql.source(name, f"shop.{tables}") | {"highwater.copy": "true"} | config)

    def copy(self, table, topics, suffix="", **config):
        for server, sink in (("pg", self.postgres.change_event_sink(table)), ("my", self.mysql.change_event_sink(table, "copies"))):
            name = f"{table}-{server}{suffix}"
            self.sinks[name] = [f"{table}.shop.{topic}" for topic in topics]
            self.lab.create(name, sink | ACCEPTS_GAPS | {"topics": ",".join(self.sinks[name]), "truncate.enabled": "true"} | config)

    def copy_through_relays(self, table, **config):
        relays = [CommitLoser(server.port) for server in (self.postgres, self.mysql)]
        sinks = (self.postgres.change_event_sink(table), self.mysql.change_event_sink(table, "copies"))
        for server, sink, relay in zip(("pg", "my"), sinks, relays, strict=True):
            self.addCleanup(relay.close)
            url = sink["connection.url"].replace(f":{relay.target_port}/", f":{relay.port}/").partition("?")[0]
            url += "?sslMode=DISABLED&allowPublicKeyRetrieval=true" * (server == "my")
            self.sinks[f"{table}-{server}"] = [f"{table}.shop.{table}"]
            self.lab.create(f"{table}-{server}", sink | ACCEPTS_GAPS | {"topics": f"{table}.shop.{table}", "connection.url": url, "errors.retry.delay.max.ms": 100} | config)
        return relays

    def in_copies(self, sql):
        self.postgres.run(sql)
        self.mysql.sql(sql, "copies")

    def copies(self, query):
        return [sorted(tuple(row.values()) for row in rows) for rows in (self.postgres.rows(query), self.mysql.rows(query, "copies"))]

    def expect(self, query, rows):
        """After the sinks have committed all that their topics have."""

        def is_committed(name):
            committed = sum(offset["kafka_offset"] for offset in offsets(self.lab.worker, name))
            with Connection(int(self.lab.bootstrap.rpartition(":")[2])) as connection:
                ends = [end_offsets(connection, topic, self.partitions) for topic in self.sinks[name]]
            return all(ends) and committed == sum(map(sum, ends))

        try:
            self.lab.wait(query, lambda: self.copies(query) == [rows, rows] and all(map(is_committed, self.sinks)))
        except AssertionError as error:
            raise AssertionError(f"{self.copies(query)} are not {rows}: {error}") from None
        self.assertEqual(self.copies(query), [rows, rows])

    def repair(self, name):
        """Returns what the command prints, which has the gaps that remain."""
        done = subprocess.run([BINARY, "connector", "verify", name, "--repair", "--url", self.lab.worker.url], capture_output=True, text=True, timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return done.stdout

    def expect_gap(self, words):
        for name in self.sinks:
            self.lab.wait_for_trouble(name, words)

    def change_shards(self, name):
        """Its tables are from create_shards(), and are being copied."""
        query = f"SELECT * FROM {name}"
        self.expect(query, [(1, 1), (2, 1), (3, 1), (4, 2), (5, 2), (6, 2)])
        self.mysql.sql(f"DROP TABLE {name}_3; UPDATE {name}_1 SET n = 0 WHERE id = 1; INSERT INTO {name}_2 VALUES (1, 2); DELETE FROM {name}_1 WHERE id = 1")
        self.expect(query, [(1, 2), (2, 1), (3, 1), (4, 2), (5, 2), (6, 2)])
        self.mysql.sql(f"TRUNCATE {name}_1; INSERT INTO {name}_1 VALUES (3, 3), (7, 3)")
        self.expect(query, [(1, 2), (3, 3), (4, 2), (5, 2), (6, 2), (7, 3)])
        self.mysql.sql(f"DROP TABLE {name}_2")
        self.expect(query, [(3, 3), (7, 3)])

    def create_shards(self, name):
        self.mysql.sql("".join(f"CREATE TABLE {name}_{shard} (id int PRIMARY KEY, n int);" for shard in (1, 2, 3)) +
                       f"INSERT INTO {name}_1 VALUES (1, 1), (2, 1), (3, 1); INSERT INTO {name}_2 VALUES (4, 2), (5, 2), (6, 2)")

    def copy_two_rows(self, name, **config):
        self.mysql.sql(f"CREATE TABLE {name} (id int PRIMARY KEY, n int); INSERT INTO {name} VALUES (1, 0), (2, 0)")
        self.capture(name, name, [name])
        self.copy(name, [name], **config)
        self.expect(f"SELECT * FROM {name}", [(1, 0), (2, 0)])

    def stop_sinks(self):
        for name in self.sinks:
            self.lab.worker.put(path_of(name, "stop"))
            wait_for_states(self.lab.worker, name, "STOPPED")

    def patch(self, name, offset):
        """None removes it. Returns the response's status."""
        entry = {"partition": {"kafka_topic": self.sinks[name][0], "kafka_partition": 0}, "offset": None if offset is None else {"kafka_offset": offset}}
        return self.lab.worker.request("PATCH", path_of(name, "offsets"), {"offsets": [entry]}).status

    def resume_sinks(self, *offsets):
        for name in self.sinks:
            for offset in offsets:
                self.assertEqual(self.patch(name, offset), 200)
            self.lab.worker.put(path_of(name, "resume"))

    def stored_positions(self, name: str) -> list[dict[str, Any]]:
        key = f'"highwater.group:connect-{name}",{{"kafka_partition":0,'
        return [record for record in self.lab.consume("origins-offset") if key in record["key"]]

    def replace_position(self, name: str, **members: int | None) -> None:
        """None removes a member."""
        last = self.stored_positions(name)[-1]
        position = json.loads(last["payload"])
        position = {key: value for key, value in (position | {"read_topic_id": position["topic_id"]} | members).items() if value is not None}
        produce(self.lab.bootstrap, "origins-offset", [f"{last['key']}|{json.dumps(position)}"], "-K|", f"-p{last['partition']}")

    def remove_position(self, name: str) -> None:
        last = self.stored_positions(name)[-1]
        produce(self.lab.bootstrap, "origins-offset", [f"{last['key']}|"], "-K|", "-Z", f"-p{last['partition']}")

    def move_group(self, name: str, offset: int, metadata: str = "") -> None:
        with contextlib.closing(Speaker(int(self.lab.bootstrap.rpartition(":")[2]))) as speaker:
            commit(speaker, f"connect-{name}", {self.sinks[name][0]: {0: offset}}, metadata)

    def reconfigure(self, name: str, changes: dict[str, str]) -> None:
        self.assertEqual(self.lab.worker.put(path_of(name, "config"), self.lab.worker.get(path_of(name, "config")).json() | changes).status, 200)

    def assert_no_gap(self):
        """Of those that were ever stored, since the status shows one only later."""
        stored = [record for record in self.lab.consume("origins-offset") if record["payload"]]
        self.assertEqual([record for record in stored for name in self.sinks if f'"highwater.gaps:connect-{name}"' in record["key"]], [])

    def update_both_rows(self, name, removed_below=0):
        """At the offsets 2 and 3."""
        self.mysql.sql(f"UPDATE {name} SET n = 1 ORDER BY id")
        self.lab.wait_for_records(f"{name}.shop.{name}", 4)
        with Connection(int(self.lab.bootstrap.rpartition(":")[2])) as connection:
            self.assertEqual(delete_records(connection, f"{name}.shop.{name}", 0, removed_below), (0, removed_below))

    def expect_repair(self, name, words, rows):
        self.expect_gap(words)
        for sink in self.sinks:
            self.assertNotIn("reports a gap", self.repair(sink))
        self.expect(f"SELECT * FROM {name}", rows)

    def test_a_copy_that_is_dropped_under_a_running_sink_has_a_gap(self):
        self.copy_two_rows("dropped")
        self.in_copies("DROP TABLE dropped")
        self.mysql.sql("INSERT INTO dropped VALUES (3, 0)")
        self.expect("SELECT * FROM dropped", [(3, 0)])
        self.expect_repair("dropped", "was dropped or replaced", [(1, 0), (2, 0), (3, 0)])

    def test_a_dropped_copy_has_a_gap_if_its_next_row_is_from_the_repair_of_another(self):
        self.copy_two_rows("beside")
        self.postgres.run("DROP TABLE beside")
        self.mysql.sql("DELETE FROM beside WHERE id = 1", "copies")
        self.repair("beside-my")
        self.lab.wait_for_trouble("beside-pg", "was dropped or replaced")

    def test_a_copy_that_is_replaced_under_a_stopped_sink_has_a_gap_unless_the_topic_is_read_again(self):
        self.copy_two_rows("renewed")
        self.stop_sinks()
        self.in_copies("DROP TABLE renewed")
        self.resume_sinks(0)
        self.expect("SELECT * FROM renewed", [(1, 0), (2, 0)])
        self.assert_no_gap()
        self.stop_sinks()
        self.in_copies("DROP TABLE renewed; CREATE TABLE renewed (id int PRIMARY KEY, n int)")
        self.resume_sinks()
        self.mysql.sql("INSERT INTO renewed VALUES (3, 0)")
        self.expect_gap("was dropped or replaced")

    def test_a_copy_that_is_dropped_after_its_offset_was_set_has_a_gap(self):
        self.copy_two_rows("patched")
        self.stop_sinks()
        self.resume_sinks(2)
        self.in_copies("DROP TABLE patched")
        self.mysql.sql("INSERT INTO patched VALUES (3, 0)")
        self.expect_gap("was dropped or replaced")

    def test_a_copy_that_is_rebuilt_from_a_topic_without_its_first_records_has_a_gap(self):
        self.copy_two_rows("partial")
        self.update_both_rows("partial", 3)
        self.expect("SELECT * FROM partial", [(1, 1), (2, 1)])
        self.stop_sinks()
        self.in_copies("DROP TABLE partial")
        self.resume_sinks(0)
        self.expect("SELECT * FROM partial", [(2, 1)])
        self.expect_gap("was dropped or replaced")

    def copy_with_a_task_for_each_topic(self, name):
        """Only the first of the two topics has a row."""
        self.mysql.sql(f"CREATE TABLE {name}_1 (id int PRIMARY KEY); CREATE TABLE {name}_2 LIKE {name}_1; INSERT INTO {name}_1 VALUES (1)")
        self.capture(name, f"{name}_.", [f"{name}_1", f"{name}_2"])
        self.copy(name, [f"{name}_1", f"{name}_2"], **{
            "tasks.max": 2, "consumer.override.partition.assignment.strategy": "org.apache.kafka.clients.consumer.RoundRobinAssignor"})
        self.expect(f"SELECT * FROM {name}", [(1,)])

    def test_a_dropped_copy_has_a_gap_if_a_task_that_has_not_written_it_comes_first(self):
        self.copy_with_a_task_for_each_topic("unseen")
        self.in_copies("DROP TABLE unseen")
        self.mysql.sql("INSERT INTO unseen_2 VALUES (2)")
        self.expect_gap("was dropped or replaced")

    def test_a_copy_that_is_rebuilt_after_its_group_was_deleted_has_no_gap(self):
        self.copy_with_a_task_for_each_topic("rebuilt")
        self.mysql.sql("INSERT INTO rebuilt_2 VALUES (2)")
        self.expect("SELECT * FROM rebuilt", [(1,), (2,)])
        self.stop_sinks()
        self.in_copies("DROP TABLE rebuilt")
        for name in self.sinks:
            self.platform.tool("group", "delete", f"connect-{name}", "--yes")
        self.resume_sinks()
        self.expect("SELECT * FROM rebuilt", [(1,), (2,)])
        self.assert_no_gap()
        self.in_copies("DROP TABLE rebuilt")
        self.mysql.sql("INSERT INTO rebuilt_1 VALUES (3)")
        self.expect_gap("was dropped or replaced")

    def test_removed_changes_leave_a_gap_if_they_are_tolerated(self):
        self.copy_two_rows("tolerated", **{"highwater.missing.records.tolerance": "all"})
        self.stop_sinks()
        self.update_both_rows("tolerated", 3)
        self.resume_sinks()
        self.expect("SELECT * FROM tolerated", [(1, 0), (2, 1)])
        self.expect_repair("tolerated", "has not read all changes", [(1, 1), (2, 1)])

    def test_removed_changes_leave_a_gap_if_the_offset_was_set_before_them_or_removed(self):
        for name, offset in (("chosen", 2), ("zero", 0), ("nulled", None)):
            with self.subTest(name):
                self.sinks.clear()
                self.copy_two_rows(name)
                self.stop_sinks()
                self.update_both_rows(name, 3)
                self.resume_sinks(offset)
                self.expect_gap("has not read all changes")

    def test_a_group_that_another_tool_moves_forward_leaves_a_gap(self):
        self.copy_two_rows("forward")
        self.stop_sinks()
        self.update_both_rows("forward")
        for name in self.sinks:
            self.platform.tool("consumer-groups", "--group", f"connect-{name}", "--reset-offsets", "--all-topics", "--to-latest", "--execute")
        self.resume_sinks()
        self.expect_repair("forward", "has not read all changes", [(1, 1), (2, 1)])

    def expect_no_gap_after(self, table: str, change: Callable[[str], object], *offsets: int) -> None:
        """The change gets each sink's name, when that has committed the offset 2 and is stopped."""
        self.copy_two_rows(table)
        self.stop_sinks()
        for name in self.sinks:
            change(name)
        self.resume_sinks(*offsets)
        self.update_both_rows(table)
        self.expect(f"SELECT * FROM {table}", [(1, 1), (2, 1)])
        self.assert_no_gap()

    def test_a_position_behind_the_sinks_own_commit_leaves_no_gap(self) -> None:
        """As after a crash between the two, a former task's late write, or a mirror's failback."""
        self.expect_no_gap_after("behind", lambda name: self.replace_position(name, kafka_offset=1, read_offset=1))

    def test_a_position_behind_the_sinks_own_commit_leaves_no_gap_if_that_offset_is_set(self) -> None:
        self.expect_no_gap_after("confirmed", lambda name: self.replace_position(name, kafka_offset=1, read_offset=1), 2)

    def test_a_position_of_the_first_release_behind_its_commit_leaves_no_gap(self) -> None:
        def change(name: str) -> None:
            self.replace_position(name, kafka_offset=1, read_offset=None, read_topic_id=None)
            self.move_group(name, 2)

        self.expect_no_gap_after("first", change)

    def test_a_crash_before_the_first_commit_leaves_no_gap_if_the_first_offsets_had_no_records(self) -> None:
        def change(name: str) -> None:
            self.replace_position(name, read_offset=0)
            self.platform.tool("group", "delete", f"connect-{name}", "--yes")
            self.reconfigure(name, {"consumer.override.auto.offset.reset": "latest"})

        self.expect_no_gap_after("aborted", change)

    def test_a_group_that_is_moved_forward_with_its_metadata_leaves_a_gap(self) -> None:
        self.copy_two_rows("clamped")
        self.stop_sinks()
        self.update_both_rows("clamped")
        for name in self.sinks:
            self.move_group(name, 3, "highwater.read=2")
        self.resume_sinks()
        self.expect_gap("has not read all changes")

    def expect_gap_after_a_failover(self, table: str, *offsets: int) -> None:
        """A mirror copies no position, and raises the group's offset to the start of the copy."""
        self.copy_two_rows(table)
        self.stop_sinks()
        self.update_both_rows(table, removed_below=3)
        for name in self.sinks:
            self.remove_position(name)
            self.move_group(name, 3, "highwater.read=2")
        self.resume_sinks(*offsets)
        self.expect_gap("has not read all changes")

    def test_a_sink_without_a_position_has_a_gap_if_it_begins_beyond_its_own_commit(self) -> None:
        self.expect_gap_after_a_failover("raised")

    def test_a_sink_without_a_position_has_a_gap_if_an_offset_beyond_its_own_commit_is_set(self) -> None:
        self.expect_gap_after_a_failover("raised_again", 3)

    def test_a_sink_without_a_position_has_no_gap_if_it_begins_at_its_own_commit(self) -> None:
        self.expect_no_gap_after("failed_over", self.remove_position)

    def test_a_removed_offset_leaves_no_position_that_the_first_release_would_continue_at(self) -> None:
        def change(name: str) -> None:
            self.assertEqual(self.patch(name, None), 200)
            self.assertIsNone(self.stored_positions(name)[-1]["payload"])

        self.expect_no_gap_after("cleared", change)

    def test_a_copy_that_is_rebuilt_from_another_topic_has_no_gap(self) -> None:
        self.mysql.sql("CREATE TABLE switched_1 (id int PRIMARY KEY); CREATE TABLE switched_2 LIKE switched_1; "
                       "INSERT INTO switched_1 VALUES (1); INSERT INTO switched_2 VALUES (2)")
        self.capture("switched", "switched_.", ["switched_1", "switched_2"])
        self.copy("switched", ["switched_1"])
        self.expect("SELECT * FROM switched", [(1,)])
        self.stop_sinks()
        self.in_copies("DROP TABLE switched")
        self.platform.tool("topic", "delete", "switched.shop.switched_1", "--yes")
        self.subscribe("switched", 2)
        self.resume_sinks()
        self.expect("SELECT * FROM switched", [(2,)])
        self.assert_no_gap()

    def subscribe(self, table: str, *shards: int) -> None:
        for name in self.sinks:
            self.sinks[name] = [f"{table}.shop.{table}_{shard}" for shard in shards]
            self.reconfigure(name, {"topics": ",".join(self.sinks[name])})

    def return_to_a_topic_after_a_rebuild(self, table: str, *offsets: int) -> None:
        self.mysql.sql(f"CREATE TABLE {table}_1 (id int PRIMARY KEY); CREATE TABLE {table}_2 LIKE {table}_1; "
                       f"INSERT INTO {table}_1 VALUES (1); INSERT INTO {table}_2 VALUES (2)")
        self.capture(table, f"{table}_.", [f"{table}_1", f"{table}_2"])
        self.copy(table, [f"{table}_1"])
        self.expect(f"SELECT * FROM {table}", [(1,)])
        self.stop_sinks()
        self.in_copies(f"DROP TABLE {table}")
        self.subscribe(table, 2)
        self.resume_sinks()
        self.lab.wait("the new copies", lambda: self.copies(f"SELECT * FROM {table}") == [[(2,)]] * 2)
        self.stop_sinks()
        self.assert_no_gap()
        self.subscribe(table, 1, 2)
        self.resume_sinks(*offsets)

    def test_a_topic_that_returns_to_a_copy_that_was_rebuilt_without_it_leaves_a_gap(self) -> None:
        self.return_to_a_topic_after_a_rebuild("returned")
        self.expect_repair("returned", "replaced after the sink had stopped reading topic returned.shop.returned_1", [(1,), (2,)])
        self.stop_sinks()
        self.resume_sinks()
        self.mysql.sql("INSERT INTO returned_1 VALUES (3)")
        self.expect("SELECT * FROM returned", [(1,), (2,), (3,)])
        self.assertEqual(self.lab.worker.output.count("had stopped reading topic returned.shop.returned_1"), len(self.sinks))

    def test_a_topic_that_returns_from_its_start_leaves_no_gap(self) -> None:
        self.return_to_a_topic_after_a_rebuild("reread_whole", 0)
        self.expect("SELECT * FROM reread_whole", [(1,), (2,)])
        self.assert_no_gap()

    def test_offsets_that_are_refused_or_taken_back_leave_no_gap(self):
        self.copy_two_rows("refused")
        self.stop_sinks()
        self.update_both_rows("refused", 2)
        for name, topics in self.sinks.items():
            member = ClassicMember(int(self.lab.bootstrap.rpartition(":")[2]), f"connect-{name}", "other", topics)
            self.addCleanup(member.speaker.close)
            gather([member], [{}])
            self.assertEqual(self.patch(name, 4), 500)
            member.leave()
        self.assert_no_gap()
        self.resume_sinks(4, 1)
        self.expect("SELECT * FROM refused", [(1, 1), (2, 1)])
        self.assert_no_gap()

    def test_an_offset_that_skips_changes_leaves_a_gap(self):
        self.copy_two_rows("skipped")
        self.stop_sinks()
        self.update_both_rows("skipped")
        self.resume_sinks(3)
        self.expect("SELECT * FROM skipped", [(1, 0), (2, 1)])
        self.expect_repair("skipped", "has not read all changes", [(1, 1), (2, 1)])

    def test_the_gap_of_a_recreated_topic_shows_before_its_first_row(self):
        self.copy_two_rows("again")
        self.platform.tool("topic", "delete", "again.shop.again", "--yes")
        self.platform.tool("topic", "create", "again.shop.again")
        self.mysql.sql("INSERT INTO again VALUES (3, 0)")
        self.lab.wait("the row", lambda: all((3, 0) in rows for rows in self.copies("SELECT * FROM again")))
        self.assertEqual(self.lab.worker.output.count("The copy of again.shop.again has a gap"), 2)
        self.expect_gap("was recreated, and its last changes")

    def test_shards_that_the_source_merges_into_several_partitions(self):
        self.create_shards("routed")
        self.capture("routed", "routed_.", ["routed"], partitions=3, **ROUTER)
        self.copy("routed", ["routed"], **{"tasks.max": 2})
        self.change_shards("routed")

    def test_two_sinks_on_one_table(self):
        self.create_shards("two")
        self.capture("two", "two_.", ["two_1", "two_2", "two_3"])
        self.copy("two", ["two_1"])
        self.copy("two", ["two_2", "two_3"], "-other")
        self.change_shards("two")

    def test_a_row_that_moved_before_the_sink_saw_its_first_table_stays_with_a_gap_until_a_repair(self):
        self.mysql.sql("CREATE TABLE eu (id int PRIMARY KEY, n int); CREATE TABLE us LIKE eu; INSERT INTO us VALUES (1, 1)")
        self.capture("moved", "(eu|us)", ["eu", "us"])
        self.lab.wait_for_records("moved.shop.us", 1)
        self.mysql.sql("INSERT INTO eu VALUES (1, 2); DELETE FROM us")
        self.copy("moved", ["eu"])
        self.expect("SELECT * FROM moved", [(1, 2)])
        self.lab.wait_for_records("moved.shop.us", 3)
        self.copy("moved", ["eu", "us"])
        self.expect("SELECT * FROM moved", [(1, 1)])
        for name in self.sinks:
            self.lab.worker.put(path_of(name, "stop"))
            wait_for_states(self.lab.worker, name, "STOPPED")
            self.lab.worker.put(path_of(name, "resume"))
            wait_for_states(self.lab.worker, name, "RUNNING", "RUNNING")
            self.lab.wait_for_trouble(name, "row has moved between two source tables")
        for name in self.sinks:
            self.repair(name)
            self.lab.wait("the end of the gap", lambda name=name: "has moved" not in self.lab.worker.get(path_of(name, "status")).text)
        self.expect("SELECT * FROM moved", [(1, 2)])

    def test_a_delete_of_a_row_that_another_origin_may_have_is_a_gap_until_a_repair(self):
        self.mysql.sql("CREATE TABLE north (id int PRIMARY KEY); CREATE TABLE south LIKE north; INSERT INTO north VALUES (1), (2), (3); INSERT INTO south VALUES (1), (4)")
        self.in_copies("CREATE TABLE adopted (id int PRIMARY KEY); INSERT INTO adopted VALUES (1), (2), (3), (4)")
        self.capture("adopted", "(north|south)", ["north", "south"], **{"snapshot.mode": "no_data"})
        self.lab.wait("the source's offset", lambda: offsets(self.lab.worker, "adopted"))
        self.copy("adopted", ["north", "south"])
        self.mysql.sql("DELETE FROM north WHERE id = 1")
        self.expect_gap("whose source table the sink does not know")
        for name in self.sinks:
            self.assertNotIn("reports a gap", self.repair(name))
        self.expect("SELECT * FROM adopted", [(1,), (2,), (3,), (4,)])
        self.mysql.sql("DELETE FROM north WHERE id = 2; DELETE FROM south WHERE id = 4")
        self.expect("SELECT * FROM adopted", [(1,), (3,)])
        for name in self.sinks:
            self.assertNotIn("send all rows", self.repair(name))
        # A move that is given up.
        self.mysql.sql("INSERT INTO south VALUES (3); TRUNCATE south")
        self.expect_gap("which source table still contains")

    def test_null_stays_null_without_a_declared_copy(self):
        self.mysql.sql("CREATE TABLE unset (id int PRIMARY KEY, n int DEFAULT 5); INSERT INTO unset VALUES (1, NULL)")
        self.capture("unset", "unset", ["unset"], **{"highwater.copy": "false"})
        self.copy("unset", ["unset"], **FLATTEN | {"transforms.row.delete.tombstone.handling.mode": "rewrite"})
        self.expect("SELECT id, n FROM unset", [(1, None)])

    def test_null_stays_null_and_an_added_column_has_its_default(self):
        self.mysql.sql("CREATE TABLE filled (id int PRIMARY KEY, n int DEFAULT 5); INSERT INTO filled VALUES (1, NULL), (2, 2)")
        self.capture("filled", "filled", ["filled"])
        self.copy("filled", ["filled"])
        self.expect("SELECT * FROM filled", [(1, None), (2, 2)])
        self.mysql.sql("ALTER TABLE filled ADD s varchar(9) DEFAULT 'new', ADD d decimal(4, 1) DEFAULT 1.5; UPDATE filled SET s = NULL, d = NULL WHERE id = 2")
        self.expect("SELECT id, n, s, CASE WHEN d = 1.5 THEN 1 END AS d FROM filled", [(1, None, "new", 1), (2, 2, None, None)])

    def test_the_records_before_a_renamed_key_are_not_read_again(self):
        self.mysql.sql("CREATE TABLE keyed (id int PRIMARY KEY, n int); INSERT INTO keyed VALUES (1, 1), (2, 2)")
        self.capture("keyed", "keyed", ["keyed"])
        self.lab.wait_for_records("keyed.shop.keyed", 2)
        self.mysql.sql("DELETE FROM keyed WHERE id = 1; ALTER TABLE keyed RENAME COLUMN id TO pid; UPDATE keyed SET n = 0")
        self.lab.wait_for_records("keyed.shop.keyed", 5)
        self.copy("keyed", ["keyed"])
        for name in self.sinks:
            wait_for_states(self.lab.worker, name, "RUNNING", "FAILED")
            self.lab.wait_for_trouble(name, "at topic keyed.shop.keyed, partition 0, offset")
            self.assertNotRegex(self.lab.worker.get(path_of(name, "status")).text, r"offset \d+: Cannot write")
        self.in_copies("ALTER TABLE keyed RENAME COLUMN id TO pid")
        for name in self.sinks:
            self.lab.worker.post(path_of(name, "tasks/0/restart"))
            wait_for_states(self.lab.worker, name, "RUNNING", "RUNNING")
        self.expect("SELECT pid, n FROM keyed", [(2, 0)])

    def test_keys_that_change_their_partitions_in_a_backlog_are_a_gap(self):
        self.mysql.sql("CREATE TABLE wide (id int PRIMARY KEY, n int); INSERT INTO wide VALUES " + ", ".join(f"({n}, 0)" for n in range(30)))
        self.capture("wide", "wide", ["wide"], partitions=3)
        self.lab.wait_for_records("wide.shop.wide", 30)
        self.mysql.sql("ALTER TABLE wide MODIFY id bigint; UPDATE wide SET n = 1; DELETE FROM wide WHERE id >= 10")
        self.lab.wait_for_records("wide.shop.wide", 100)
        self.copy("wide", ["wide"])
        for name in self.sinks:
            self.lab.wait_for_trouble(name, "have changed their schema")
            self.repair(name)
        self.expect("SELECT * FROM wide", [(n, 1) for n in range(10)])

    def test_tasks_remember_the_schema_of_the_keys_across_a_restart(self):
        self.mysql.sql("CREATE TABLE grown (id int PRIMARY KEY, n int); INSERT INTO grown VALUES (1, 0)")
        self.capture("grown", "grown", ["grown"], partitions=3)
        self.copy("grown", ["grown"], **{"tasks.max": 2})
        self.expect("SELECT * FROM grown", [(1, 0)])
        for name in self.sinks:
            self.assertNotIn("have changed their schema", self.lab.worker.get(path_of(name, "status")).text)
            self.lab.worker.put(path_of(name, "stop"))
            wait_for_states(self.lab.worker, name, "STOPPED")
        self.mysql.sql("ALTER TABLE grown MODIFY id bigint; UPDATE grown SET n = 1")
        for name in self.sinks:
            self.lab.worker.put(path_of(name, "resume"))
            self.lab.wait_for_trouble(name, "have changed their schema")

    def test_a_key_that_another_writer_has_overtaken_is_a_gap(self):
        overtaken_key(self.platform, self.lab, "overtaken", self.postgres.change_event_sink("overtaken"))
        self.lab.wait_for_trouble("overtaken", "have changed their schema")

    def test_a_change_that_the_sink_cannot_apply_is_a_gap(self):
        self.mysql.sql("CREATE TABLE notes (n int); CREATE TABLE tags (id int PRIMARY KEY); INSERT INTO notes VALUES (1), (2)")
        self.capture("notes", "(notes|tags)", ["notes", "tags"])
        self.copy("notes", ["notes"], **APPEND)
        self.expect("SELECT * FROM notes", [(1,), (2,)])
        for name, topic, config in (("plain", "notes", APPEND), ("flat", "notes", APPEND | FLATTEN), ("tags", "tags", {}), ("flat_tags", "tags", FLATTEN)):
            self.lab.create(name, self.postgres.change_event_sink(name) | {"topics": f"notes.shop.{topic}", "highwater.copy": "false"} | config)
        self.mysql.sql("UPDATE notes SET n = 3 WHERE n = 1")
        for name in (*self.sinks, "plain", "flat"):
            self.lab.wait_for_trouble(name, "some source rows were updated or deleted")
        self.mysql.sql("TRUNCATE notes; INSERT INTO tags VALUES (1); TRUNCATE tags; INSERT INTO notes VALUES (4)")
        self.expect("SELECT * FROM notes", [(4,)])
        for name in self.sinks:
            self.lab.wait("the end of the gap", lambda name=name: '"gaps"' not in self.lab.worker.get(path_of(name, "status")).text)
        self.lab.wait_for_trouble("tags", "does not apply truncate events")
        self.lab.wait_for_trouble("flat_tags", "ExtractNewRecordState drops truncate events")

    def test_rows_without_a_key_that_are_delivered_again_are_a_gap(self):
        self.mysql.sql("CREATE TABLE twice (n int); INSERT INTO twice VALUES (1)")
        self.capture("twice", "twice", ["twice"])
        self.copy("twice", ["twice"], **APPEND)
        self.expect("SELECT * FROM twice", [(1,)])
        for name in self.sinks:
            self.lab.worker.put(path_of(name, "stop"))
            wait_for_states(self.lab.worker, name, "STOPPED")
            self.platform.tool("group", "delete", f"connect-{name}", "--yes")
            self.lab.worker.put(path_of(name, "resume"))
        self.expect_gap("may have written some records twice")

    def test_a_lost_response_to_a_commit_of_rows_without_a_key_is_a_gap(self):
        self.mysql.sql("CREATE TABLE unsure (n int); INSERT INTO unsure VALUES (1)")
        self.capture("unsure", "unsure", ["unsure"])
        relays = self.copy_through_relays("unsure", **APPEND)
        self.expect("SELECT * FROM unsure", [(1,)])
        for relay in relays:
            relay.armed = True
        self.mysql.sql("INSERT INTO unsure VALUES (2)")
        self.expect("SELECT * FROM unsure", [(1,), (2,), (2,)])
        self.expect_gap("may have written some records twice")

    def test_a_lost_response_to_the_commit_of_another_spelling_keeps_its_gap(self):
        self.postgres.run("CREATE EXTENSION IF NOT EXISTS citext; CREATE TABLE spelled (k citext PRIMARY KEY)")
        self.mysql.sql("CREATE TABLE spelled (k varchar(9) PRIMARY KEY)", "copies")
        self.mysql.sql("CREATE TABLE spelled (k varchar(9) COLLATE utf8mb4_bin PRIMARY KEY); INSERT INTO spelled VALUES ('a')")
        self.capture("spelled", "spelled", ["spelled"])
        relays = self.copy_through_relays("spelled")
        self.expect("SELECT * FROM spelled", [("a",)])
        for relay in relays:
            relay.armed = True
        self.mysql.sql("INSERT INTO spelled VALUES ('A')")
        self.expect("SELECT * FROM spelled", [("A",)])
        self.assertEqual([relay.lost for relay in relays], [1, 1])
        self.expect_gap("equal by collation only")

    def test_refused_rows_without_a_key_and_lost_connections_are_no_gap(self):
        self.mysql.sql("CREATE TABLE once (n int); INSERT INTO once VALUES (1), (2), (3)")
        self.postgres.run("CREATE TABLE allowed (n int PRIMARY KEY); INSERT INTO allowed VALUES (1);"
                          "CREATE TABLE once (n int CONSTRAINT small REFERENCES allowed DEFERRABLE INITIALLY DEFERRED)")
        self.mysql.sql("CREATE TABLE once (n int, CONSTRAINT small CHECK (n < 2)) ENGINE = MyISAM", "copies")
        self.capture("once", "once", ["once"])
        relays = self.copy_through_relays("once", **APPEND)
        for name in self.sinks:
            self.lab.wait_for_failure(name)
        self.in_copies("ALTER TABLE once DROP CONSTRAINT small")
        for name in self.sinks:
            self.lab.worker.post(path_of(name, "tasks/0/restart"))
            wait_for_states(self.lab.worker, name, "RUNNING", "RUNNING")
        self.expect("SELECT * FROM once", [(1,), (2,), (3,)])
        relays[0].drop()
        self.mysql.sql("INSERT INTO once VALUES (4)")
        self.expect("SELECT count(*) FROM once", [(4,)])
        for name in self.sinks:
            self.lab.worker.put(path_of(name, "stop"))
            wait_for_states(self.lab.worker, name, "STOPPED")
            self.lab.worker.put(path_of(name, "resume"))
        self.mysql.sql("INSERT INTO once VALUES (5)")
        self.expect("SELECT count(*) FROM once", [(5,)])
        self.assertNotRegex(self.lab.worker.output, r"The table .once. has a gap")

    def test_another_sink_of_an_adopted_table_makes_a_delete_a_gap(self):
        rows = "CREATE TABLE sales (id int PRIMARY KEY); INSERT INTO sales VALUES (1), (2)"
        self.mysql.sql(rows)
        self.in_copies(rows)
        self.capture("sales", "sales", ["sales", "legacy"], **{"snapshot.mode": "no_data"})
        self.lab.wait("the source's offset", lambda: offsets(self.lab.worker, "sales"))
        self.copy("sales", ["sales"])
        self.mysql.sql("DELETE FROM sales WHERE id = 1")
        self.expect("SELECT * FROM sales", [(2,)])
        for name in self.sinks:
            self.assertNotIn('"gaps"', self.lab.worker.get(path_of(name, "status")).text)
            self.lab.worker.put(path_of(name, "stop"))
            wait_for_states(self.lab.worker, name, "STOPPED")
        deleters = list(self.sinks)
        self.copy("sales", ["legacy"], "-idle")
        self.mysql.sql("DELETE FROM sales")
        for name in deleters:
            self.lab.worker.put(path_of(name, "resume"))
            self.lab.wait_for_trouble(name, "whose source table the sink does not know")

    def test_a_row_is_verified_in_the_columns_of_its_own_shard(self):
        self.create_shards("uneven")
        self.capture("uneven", "uneven_.", ["uneven"], **ROUTER)
        self.copy("uneven", ["uneven"])
        self.expect("SELECT count(*) FROM uneven", [(6,)])
        self.mysql.sql("ALTER TABLE uneven_1 ADD c int DEFAULT 9; UPDATE uneven_1 SET n = 0; ALTER TABLE uneven_2 DROP n")
        for name in self.sinks:
            self.repair(name)

    def test_a_user_who_may_only_write_rows_learns_the_origins_from_the_topic(self):
        self.in_copies("CREATE TABLE bare (id int PRIMARY KEY, n int)")
        self.postgres.run(f"CREATE USER writer PASSWORD '{PASSWORD}'; GRANT SELECT, INSERT, UPDATE, DELETE ON bare TO writer")
        self.mysql.sql(f"CREATE USER writer IDENTIFIED BY '{PASSWORD}'; GRANT SELECT, INSERT, UPDATE, DELETE, CREATE TEMPORARY TABLES ON copies.* TO writer")
        self.create_shards("bare")
        self.capture("bare", "bare_.", ["bare"], **ROUTER)
        self.copy("bare", ["bare"], **{"connection.username": "writer"})
        self.mysql.sql("INSERT INTO bare_2 VALUES (7, 2)")
        self.expect("SELECT count(*) FROM bare", [(7,)])
        self.mysql.sql("DROP TABLE bare_3; TRUNCATE bare_2")
        self.expect("SELECT * FROM bare", [(1, 1), (2, 1), (3, 1)])

    def test_a_table_that_is_replaced_loses_only_the_rows_that_are_gone(self):
        self.mysql.sql("CREATE TABLE swapped (id int PRIMARY KEY, n int UNIQUE); INSERT INTO swapped VALUES (1, 1), (2, 2), (3, 3)")
        # No statement could remove the row 1 even for a moment.
        self.in_copies("""CREATE TABLE swapped (id int PRIMARY KEY, n int UNIQUE);
                          CREATE TABLE pinned (id int, FOREIGN KEY (id) REFERENCES swapped (id))""")
        self.capture("swapped", "swapped", ["swapped"], partitions=2)
        self.copy("swapped", ["swapped"])
        self.expect("SELECT * FROM swapped", [(1, 1), (2, 2), (3, 3)])
        self.in_copies("INSERT INTO pinned VALUES (1), (3)")
        self.mysql.sql("CREATE TABLE staged LIKE swapped; INSERT INTO staged VALUES (1, 10), (4, 2); RENAME TABLE swapped TO former, staged TO swapped")
        self.lab.wait("the new rows", lambda: self.copies("SELECT n FROM swapped WHERE id = 1") == [[(10,)]] * 2)
        self.in_copies("DELETE FROM pinned WHERE id = 3")
        self.expect("SELECT * FROM swapped", [(1, 10), (4, 2)])
        for table in ('"swapped"', "`swapped`"):
            self.lab.wait("the warning", lambda table=table: f"Removed 2 rows from the table {table}" in self.lab.worker.output)

    def test_a_key_that_changes_its_case_keeps_its_row(self):
        self.postgres.run("CREATE EXTENSION IF NOT EXISTS citext; CREATE TABLE cased (k citext PRIMARY KEY, n int)")
        for database in ("shop", "copies"):
            self.mysql.sql("CREATE TABLE cased (k varchar(20) PRIMARY KEY, n int)", database)
        self.mysql.sql("INSERT INTO cased VALUES " + ", ".join(f"('user{n}', {n})" for n in range(20)))
        self.capture("cased", "cased", ["cased"], partitions=6)
        self.lab.wait_for_records("cased.shop.cased", 20)
        self.mysql.sql("UPDATE cased SET k = upper(k)")
        # In a backlog, the partitions are read in any order.
        self.lab.wait_for_records("cased.shop.cased", 80)
        self.copy("cased", ["cased"])
        self.expect("SELECT * FROM cased", sorted((f"USER{n}", n) for n in range(20)))
        self.in_copies("UPDATE cased SET k = 'User0' WHERE n = 0")
        self.mysql.sql("UPDATE cased SET n = 100 WHERE n = 0")
        self.expect("SELECT k FROM cased WHERE n = 100", [("USER0",)])
        self.expect_gap("equal by collation only")

    def test_a_copy_that_a_user_has_created_follows_migrations(self):
        columns = "id int PRIMARY KEY, name varchar(4) DEFAULT 'none', price decimal(4, 1), code int, needed int NOT NULL, old int NOT NULL"
        self.mysql.sql(f"CREATE TABLE given ({columns}); INSERT INTO given VALUES (1, 'a', 1.5, 7, 1, 1)")
        self.in_copies(f"CREATE TABLE given ({columns}); CREATE INDEX by_name ON given (name)")
        self.capture("given", "given", ["given"])
        self.copy("given", ["given"])
        self.expect("SELECT id FROM given", [(1,)])
        self.mysql.sql("""ALTER TABLE given MODIFY id bigint, MODIFY name varchar(40), MODIFY price decimal(12, 3), MODIFY code varchar(9), MODIFY needed int NULL,
                                            RENAME COLUMN old TO new;
                          INSERT INTO given VALUES (5000000000, 'a longer name', 1234567.125, 'x7', NULL, 2)""")
        self.expect("SELECT id, name, concat(price) AS price, code, needed, new FROM given WHERE id > 1", [(5000000000, "a longer name", "1234567.125", "x7", None, 2)])
        defaults = "SELECT count(*) FROM information_schema.columns WHERE table_name = 'given' AND table_schema <> 'shop' AND column_default LIKE '%none%'"
        self.assertEqual(self.copies(defaults), [[(1,)]] * 2)

    def test_an_invalid_label_stays_the_empty_string(self):
        for database in ("shop", "copies"):
            self.mysql.sql("CREATE TABLE labelled (id int PRIMARY KEY, e enum('a', 'b'))", database)
        self.mysql.sql("INSERT IGNORE INTO labelled VALUES (1, 'a'), (2, 'invalid')")
        self.capture("labelled", "labelled", ["labelled"])
        self.copy("labelled", ["labelled"])
        self.expect("SELECT * FROM labelled", [(1, "a"), (2, "")])
        self.assertEqual(self.mysql.rows("SHOW COLUMNS FROM labelled LIKE 'e'", "copies")[0]["Type"], "enum('a','b')")

    def test_with_a_pattern_the_sink_soon_finds_a_new_topic(self):
        self.late.wait("the second row", lambda: len(self.postgres.rows("SELECT id FROM late")) == 2)


if __name__ == "__main__":
    unittest.main()
