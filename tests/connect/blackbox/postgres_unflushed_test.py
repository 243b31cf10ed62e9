"""The PostgreSQL and JDBC sources with synchronous_commit=off, where queries see a commit before it is flushed and streamed."""

import contextlib
import json
import os
import signal
import unittest

from tests.connect.support.postgres_capture import COPY, CaptureTest
from tests.harness.databases.postgres import PASSWORD, USER
from tests.harness.paths import BINARY
from tests.harness.servers import is_stopped

UNFLUSHED = "SET synchronous_commit = off;"
BEATING = {"heartbeat.interval.ms": 500}
LISTENING = {"signal.enabled.channels": "kafka", "signal.kafka.topic": "signals", "snapshot.mode": "no_data"}


class Unflushed(CaptureTest):
    binary = BINARY

    @contextlib.contextmanager
    def paused_wal_writer(self, then=signal.SIGCONT):
        """After SIGKILL, the server starts again without the commits that were not flushed."""
        query = "SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter' AND wait_event = 'WalWriterMain'"

        def pause():
            pid = int(self.lab.wait("the WAL writer", lambda: self.database.run(query, check=False)))
            os.kill(pid, signal.SIGSTOP)
            self.lab.wait("its pause", lambda: is_stopped(pid))
            return pid if self.database.run(query) else os.kill(pid, signal.SIGCONT)  # it may hold a lock

        writer = self.lab.wait("an idle WAL writer", pause)
        try:
            yield
        finally:
            os.kill(writer, then)

    def let_task_run(self, name):
        """For several checks of the catalog."""
        topic = f"__debezium-heartbeat.{name}"
        self.records(topic, len(self.lab.consume(topic)) + 6)

    def let_snapshot_run(self, name: str) -> None:
        """Until it waits, or has sent a row."""
        self.lab.wait("the snapshot", lambda: "has flushed its log" in self.lab.worker.get(f"/connectors/{name}/status").text or self.lab.consume(f"{name}.public.{name}"))

    def assert_only_the_surviving_row(self, name: str) -> None:
        self.lab.wait("the server", lambda: self.database.run("SELECT 1", check=False))
        self.assertEqual([row for _, row in self.rows(name, 1)], self.lab.wait("the table", lambda: self.database.rows(f"TABLE {name}")))

    def ask_for_rows(self, name):
        self.lab.produce("signals", [(name, {"type": "execute-snapshot", "data": {"data-collections": [f"public.{name}"]}})])

    def replaced_rows(self, name):
        """Those after the last truncate event, once the table has been read again."""
        self.wait_for_log(f"snapshot of public.{name} is complete")
        self.lab.wait("the commit of its rows", lambda: "snapshot_queue" not in self.offset(name))
        self.database.run(f"INSERT INTO {name} VALUES (-1)")
        self.wait_for_offset(name)
        events = [json.loads(record["payload"]) for record in self.lab.consume(f"{name}.public.{name}")]
        last = max(place for place, event in enumerate(events) if event["op"] == "t")
        return [event["after"]["id"] for event in events[last + 1:-1]]

    def test_rows_that_are_read_after_alter_table_follow_older_changes(self):
        self.database.run("CREATE TABLE altered (id int PRIMARY KEY, n int)")
        self.stream("altered", config=COPY | BEATING)
        with self.paused_wal_writer():
            self.database.run(f"{UNFLUSHED} INSERT INTO altered VALUES (1, 1); ALTER TABLE altered RENAME n TO m")
            self.wait_for_log("may have changed values of public.altered")
            self.let_task_run("altered")
        self.assertEqual(self.rows("altered", 2), [("c", {"id": 1, "n": 1}), ("r", {"id": 1, "m": 1})])

    def test_the_truncate_event_of_a_renamed_table_follows_its_last_change(self):
        self.database.run("CREATE TABLE renamed (id int PRIMARY KEY)")
        self.stream("renamed", config=COPY | BEATING)
        with self.paused_wal_writer():
            self.database.run(f"{UNFLUSHED} INSERT INTO renamed VALUES (1); ALTER TABLE renamed RENAME TO elsewhere")
            self.let_task_run("renamed")
        self.assertEqual(self.rows("renamed", 2)[:2], [("c", {"id": 1}), ("t", None)])

    def test_a_chunk_follows_the_changes_that_it_has_seen(self):
        self.database.run("CREATE TABLE asked (id int PRIMARY KEY, n int); INSERT INTO asked VALUES (1, 0)")
        self.stream("asked", config=LISTENING | BEATING)
        with self.paused_wal_writer():
            self.database.run(f"{UNFLUSHED} UPDATE asked SET n = 1; UPDATE asked SET n = 2")
            self.ask_for_rows("asked")
            self.let_task_run("asked")
        self.assertEqual([(operation, row["n"]) for operation, row in self.rows("asked", 3)], [("u", 1), ("u", 2), ("r", 2)])

    def test_a_chunk_has_no_change_that_a_crash_undoes(self):
        self.database.run("CREATE TABLE undone (id int PRIMARY KEY, n int); INSERT INTO undone VALUES (1, 0)")
        self.stream("undone", config=LISTENING | BEATING)
        with self.paused_wal_writer(then=signal.SIGKILL):
            self.database.run(f"{UNFLUSHED} UPDATE undone SET n = 1")
            self.ask_for_rows("undone")
            self.let_task_run("undone")
        rows = self.rows("undone", 1)
        self.lab.wait("the server", lambda: self.database.rows("TABLE undone"))
        self.assertEqual([row for _, row in rows[-1:]], self.database.rows("TABLE undone"))

    def test_a_snapshot_without_a_slot_has_no_row_that_a_crash_undoes(self) -> None:
        self.database.run("CREATE TABLE once (id int PRIMARY KEY); INSERT INTO once VALUES (1)")
        with self.paused_wal_writer(then=signal.SIGKILL):
            self.database.run(f"{UNFLUSHED} UPDATE once SET id = 2")
            self.capture("once", config={"snapshot.mode": "initial_only"})
            self.let_snapshot_run("once")
        self.assert_only_the_surviving_row("once")

    def test_a_snapshot_beside_an_existing_slot_has_no_row_that_a_crash_undoes(self) -> None:
        self.drop_idle_slots()
        self.database.run("CREATE TABLE slotted (id int PRIMARY KEY); INSERT INTO slotted VALUES (1); CREATE PUBLICATION slotted FOR TABLE slotted")
        self.database.run("SELECT pg_create_logical_replication_slot('slotted', 'pgoutput')")
        with self.paused_wal_writer(then=signal.SIGKILL):
            self.database.run(f"{UNFLUSHED} UPDATE slotted SET id = 2")
            self.capture("slotted", config={"publication.autocreate.mode": "disabled"})
            self.let_snapshot_run("slotted")
        self.assert_only_the_surviving_row("slotted")

    def test_a_snapshot_without_a_slot_needs_no_right_to_see_the_log(self) -> None:
        self.database.run("""CREATE TABLE blind (id int PRIMARY KEY); INSERT INTO blind VALUES (1);
                             CREATE USER blind PASSWORD 'blind'; GRANT SELECT ON blind TO blind;
                             REVOKE EXECUTE ON FUNCTION pg_current_wal_insert_lsn FROM PUBLIC""")
        self.addCleanup(self.database.run, "GRANT EXECUTE ON FUNCTION pg_current_wal_insert_lsn TO PUBLIC")
        self.capture("blind", config={"snapshot.mode": "initial_only", "database.user": "blind", "database.password": "blind"})
        self.assertEqual(self.rows("blind", 1), [("r", {"id": 1})])
        self.wait_for_log("may have commits that the server has not flushed")

    def test_a_table_without_a_key_keeps_no_row_that_a_crash_undoes(self):
        self.database.run("CREATE TABLE loose (id int); INSERT INTO loose VALUES (1); CREATE PUBLICATION loose")
        self.stream("loose", "public.loos.", COPY | BEATING | {"publication.autocreate.mode": "disabled"})
        with contextlib.ExitStack() as paused:
            with self.database.transaction(f"{UNFLUSHED} INSERT INTO loose VALUES (2)"):
                self.database.run("ALTER PUBLICATION loose ADD TABLE loose")
                self.lab.wait_for_trouble("loose", "the end of a transaction that has written to the table")
                paused.enter_context(self.paused_wal_writer(then=signal.SIGKILL))
            self.let_task_run("loose")
        rows = self.lab.wait("the server", lambda: "database system was interrupted" in self.database.server.output and self.database.rows("TABLE loose"))
        self.assertEqual(self.replaced_rows("loose"), [row["id"] for row in rows])

    def test_a_table_without_a_key_is_replaced_if_the_stream_repeats_a_row_of_its_snapshot(self):
        self.database.run("CREATE TABLE twice (id int); CREATE PUBLICATION twice FOR TABLE twice")
        self.stream("twice", config=COPY | BEATING | {"snapshot.mode": "always", "publication.autocreate.mode": "disabled"})
        self.stop("twice")
        self.wait_for_slot("twice", False)
        with self.paused_wal_writer():
            self.database.run(f"{UNFLUSHED} INSERT INTO twice VALUES (1)")
            self.resume("twice")
            self.let_snapshot_run("twice")
        self.assertEqual(self.replaced_rows("twice"), [1])

    def test_chunks_do_not_wait_for_the_log_that_their_own_queries_write(self):
        # The first query that reads a page prunes it.
        self.database.run("""CREATE TABLE pruned (id int PRIMARY KEY, body char(500)) WITH (autovacuum_enabled = off);
                             INSERT INTO pruned SELECT generate_series(1, 3000), ''; DELETE FROM pruned WHERE id % 2 = 0""")
        self.stream("pruned", config=LISTENING | {"incremental.snapshot.chunk.size": 15})
        first = int(self.database.run("SELECT txid_current()"))
        self.ask_for_rows("pruned")
        self.rows("pruned", 1500)
        self.assertLess(int(self.database.run("SELECT txid_current()")) - first, 20, "transaction ids for 100 chunks")

    def poll(self, name, mode, **config):
        self.lab.create(name, {"connector.class": "io.confluent.connect.jdbc.JdbcSourceConnector", "mode": mode, "topic.prefix": name, "table.whitelist": "polled",
                               "connection.url": f"jdbc:postgresql://127.0.0.1:{self.database.port}/postgres", "connection.user": USER, "connection.password": PASSWORD,
                               "poll.interval.ms": 600_000, "errors.retry.delay.max.ms": 100} | ({"timestamp.column.name": "at"} if "timestamp" in mode else {}) | config)

    def create_polled(self):
        self.database.run("DROP TABLE IF EXISTS polled; CREATE TABLE polled (id serial PRIMARY KEY, at timestamp NOT NULL DEFAULT '2020-01-01', n int); "
                          "INSERT INTO polled (n) VALUES (1)")

    def first_polled(self, name):
        return json.loads(self.lab.wait_for_records(f"{name}polled", 1)[0]["payload"])["n"]

    def test_a_poll_has_no_row_that_a_crash_undoes(self):
        self.create_polled()
        modes = ("bulk", "incrementing", "timestamp")
        with self.paused_wal_writer(then=signal.SIGKILL):
            self.database.run(f"{UNFLUSHED} UPDATE polled SET n = 2")
            for mode in modes:
                self.poll(mode, mode)
            for mode in modes:
                self.lab.wait("the poll", lambda mode=mode: "flush of its log" in self.lab.worker.get(f"/connectors/{mode}/status").text or self.lab.consume(f"{mode}polled"))
        rows = self.lab.wait("the server", lambda: self.database.run("SELECT 1", check=False) and self.database.rows("SELECT n FROM polled"))
        self.assertEqual([self.first_polled(mode) for mode in modes], [rows[0]["n"]] * 3)

    def test_a_poll_does_not_wait_for_the_log_of_an_open_transaction(self):
        self.create_polled()
        with self.database.transaction("CREATE TABLE uncommitted (id int)"):
            self.poll("beside", "bulk")
            self.assertEqual(self.first_polled("beside"), 1)

    def test_polls_cause_one_flush_for_all_that_an_open_transaction_writes(self):
        self.create_polled()
        with self.database.transaction("CREATE TABLE growing (id int)") as run:
            first = int(self.database.run("SELECT txid_snapshot_xmax(txid_current_snapshot())"))
            self.poll("often", "bulk", **{"poll.interval.ms": 20})
            for _ in range(30):
                run("INSERT INTO growing VALUES (1)")
                self.lab.wait_for_records("oftenpolled", len(self.lab.consume("oftenpolled")) + 2)
            self.assertLess(int(self.database.run("SELECT txid_current()")) - first, 20, "transaction ids, with those of autovacuum")

    def test_a_poll_needs_no_right_to_see_the_log(self):
        self.create_polled()
        self.database.run("CREATE USER poller PASSWORD 'poller'; GRANT SELECT ON polled TO poller; REVOKE EXECUTE ON FUNCTION pg_current_wal_flush_lsn FROM PUBLIC")
        self.addCleanup(self.database.run, "GRANT EXECUTE ON FUNCTION pg_current_wal_flush_lsn TO PUBLIC")
        self.poll("unseeing", "bulk", **{"connection.user": "poller", "connection.password": "poller"})
        self.assertEqual(self.first_polled("unseeing"), 1)
        self.wait_for_log("a crash of the server can undo rows that were read")


if __name__ == "__main__":
    unittest.main()
