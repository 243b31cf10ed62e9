"""Signals, incremental snapshots, heartbeats and transaction metadata of the PostgreSQL source."""

import json
import subprocess
import unittest

from tests.connect.support.postgres_capture import STRICT, CaptureTest, large
from tests.harness.databases.postgres import CLIENT, literal
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE


class Signals(CaptureTest):
    binary = BINARY

    def listen(self, name, tables=None, config=None):
        """A connector without a snapshot, and with the signal table NAME_signals."""
        self.database.run(f"CREATE TABLE IF NOT EXISTS {name}_signals (id serial PRIMARY KEY, type text, data text)")
        self.capture(name, tables, {"signal.data.collection": f"public.{name}_signals", "snapshot.mode": "no_data", "incremental.snapshot.chunk.size": 10} | (config or {}))

    def signal(self, name, kind, data):
        self.database.run(f"INSERT INTO {name}_signals (type, data) VALUES ('{kind}', {literal(data if isinstance(data, str) else json.dumps(data))})")

    def test_a_table_that_is_added_later_gets_its_old_rows_once_across_a_kill(self):
        self.database.run("""CREATE TABLE first (id int PRIMARY KEY); CREATE TABLE added (word text, id int, PRIMARY KEY (word, id));
                             INSERT INTO added SELECT E'it''s\\\\', generate_series(1, 95)""")
        self.listen("added", "public.first")
        self.wait_for_offset("added")
        self.listen("added", "public.first,public.added")
        self.lab.wait("the new table", lambda: self.database.rows("SELECT 1 FROM pg_publication_tables WHERE pubname = 'added' AND tablename = 'added'"))
        # In the order of the index, only the fifth chunk reaches the row that waits for the lock.
        self.database.run("ALTER DATABASE postgres SET enable_sort = off")
        self.addCleanup(self.database.run, "ALTER DATABASE postgres RESET enable_sort")
        with self.database.transaction("SELECT pg_advisory_xact_lock(1)"):
            gate = {"data-collection": "public.added", "filter": "CASE id WHEN 45 THEN pg_advisory_xact_lock_shared(1)::text = '' ELSE true END"}
            self.signal("added", "execute-snapshot", {"data-collections": ["public.added"], "additional-conditions": [gate]})
            self.lab.wait("four chunks", lambda: '"40"' in self.offset("added").get("snapshot_queue", ""))
            self.lab.worker.kill()
        self.database.run("DELETE FROM added WHERE id = 90; INSERT INTO added VALUES ('z', 0)")
        self.lab.worker.start().wait_ready()
        self.listen("added", "public.first,public.added")
        self.wait_for_log("incremental snapshot of public.added is complete")
        events = [event for _, event in self.records("added.public.added", 97) if event]
        self.assertEqual([event["after"]["id"] for event in events if event["source"]["snapshot"] == "incremental"], [n for n in range(1, 96) if n != 90])
        self.assertEqual([event["op"] for event in events if event["op"] != "r"], ["d", "c"])

    def test_an_incremental_snapshot_starts_again_when_the_order_of_its_key_changes(self):
        self.database.run("CREATE TABLE retyped (id int PRIMARY KEY); INSERT INTO retyped SELECT generate_series(1, 120)")
        self.database.run("ALTER DATABASE postgres SET enable_sort = off")  # so that only the fifth chunk reaches the lock
        self.addCleanup(self.database.run, "ALTER DATABASE postgres RESET enable_sort")
        self.listen("retyped")
        self.wait_for_offset("retyped")
        with self.database.transaction("SELECT pg_advisory_xact_lock(1)"):
            gate = {"data-collection": "public.retyped", "filter": "CASE id::int WHEN 45 THEN pg_advisory_xact_lock_shared(1)::text = '' ELSE true END"}
            self.signal("retyped", "execute-snapshot", {"data-collections": ["public.retyped"], "additional-conditions": [gate]})
            self.lab.wait("four chunks", lambda: '"40"' in self.offset("retyped").get("snapshot_queue", ""))
            self.database.run("ALTER TABLE retyped ALTER id TYPE text")
        self.wait_for_log("incremental snapshot of public.retyped is complete")
        self.database.run("INSERT INTO retyped VALUES (0)")
        rows = self.lab.wait("the insert", lambda: (rows := self.rows("retyped", 1))[-1][0] == "c" and rows)
        self.assertEqual({int(row["id"]) for _, row in rows}, set(range(121)))

    def test_rows_that_change_during_an_incremental_snapshot_end_with_their_last_values(self):
        self.database.run("CREATE TABLE busy (id int PRIMARY KEY, n int); INSERT INTO busy SELECT generate_series(1, 200), 0")
        self.listen("busy")
        self.wait_for_offset("busy")
        updates = [f"UPDATE busy SET n = n + 1 WHERE id % 20 = {n % 20};" for n in range(300)]
        updates.insert(10, """INSERT INTO busy_signals (type, data) VALUES ('execute-snapshot', '{"data-collections": ["public.busy"]}');""")
        self.database.run("".join(updates))
        self.wait_for_log("incremental snapshot of public.busy is complete")
        last = {}
        for operation, row in self.rows("busy", 3200):
            if operation == "r":
                self.assertGreaterEqual(row["n"], last.get(row["id"], 0))
            last[row["id"]] = row["n"]
        self.assertEqual(last, dict.fromkeys(range(1, 201), 15))

    def test_a_chunk_waits_for_a_commit_that_is_streamed_but_not_visible(self):
        self.database.run("""CREATE TABLE synced (id int PRIMARY KEY, n int); INSERT INTO synced VALUES (1, 0);
                             ALTER DATABASE postgres SET synchronous_commit = local; ALTER SYSTEM SET synchronous_standby_names = 'absent'""")
        self.database.stop()
        self.database.start()
        self.listen("synced")
        self.wait_for_offset("synced")
        with subprocess.Popen([*self.database.psql(), "-c", "SET synchronous_commit = on; UPDATE synced SET n = 1"], env=CLIENT) as writer:
            try:
                self.rows("synced", 1)
                self.signal("synced", "execute-snapshot", {"data-collections": ["public.synced"]})
                self.lab.wait_for_trouble("synced", "waits for a commit to become visible")
            finally:
                self.database.run("ALTER SYSTEM RESET synchronous_standby_names; SELECT pg_reload_conf()")
            writer.wait(PATIENCE)
        self.assertEqual(self.rows("synced", 2), [("u", {"id": 1, "n": 1}), ("r", {"id": 1, "n": 1})])

    def test_wrong_signals_are_logged_and_a_table_without_a_key_needs_a_surrogate(self):
        self.database.run(f"CREATE TABLE loose (n int NOT NULL, body text); INSERT INTO loose SELECT n / 4, {large(1)} FROM generate_series(1, 600) n")
        self.listen("loose", config={"incremental.snapshot.chunk.size": 500})
        self.wait_for_offset("loose")
        wanted = {"data-collections": ["public.loose"]}
        for data, words in (("{", "malformed JSON"), ({"data-collections": ["public.none"]}, "names no captured table"), (wanted, "it has no key"),
                            (wanted | {"surrogate-key": "n", "additional-condition": "true)) TO STDOUT; COMMIT; COPY (SELECT n FROM loose WHERE (true"}, "multiple commands")):
            self.signal("loose", "execute-snapshot", data)
            self.wait_for_log(words)
        self.signal("loose", "execute-snapshot", wanted | {"surrogate-key": "n"})
        self.assertEqual([row["n"] for _, row in self.rows("loose", 600)], [n // 4 for n in range(1, 601)])

    def test_a_signal_in_a_topic_acts_once(self):
        self.database.run("CREATE TABLE told (id int PRIMARY KEY); INSERT INTO told VALUES (1)")
        config = {"signal.enabled.channels": "kafka", "signal.kafka.topic": "signals", "snapshot.mode": "no_data", "status.update.interval.ms": 3600000}
        self.capture("told", config=config)
        self.wait_for_log("Reading the replication slot told")
        wanted = {"type": "execute-snapshot", "data": {"data-collections": ["public.told"]}}
        self.lab.produce("signals", [("other", wanted), ("told", wanted)])
        self.rows("told", 1)
        self.lab.delete_all()
        self.capture("told", config=config)
        self.lab.produce("signals", [("told", {"type": "log", "data": {"message": "all signals are read"}})])
        self.wait_for_log("all signals are read")
        self.database.run("INSERT INTO told VALUES (2)")
        self.assertEqual(self.rows("told", 2), [("r", {"id": 1}), ("c", {"id": 2})])

    def test_a_heartbeat_has_a_record_and_runs_its_query(self):
        self.database.run("CREATE TABLE beats (id serial PRIMARY KEY)")
        self.capture("beats", config={"heartbeat.interval.ms": 100, "heartbeat.action.query": "INSERT INTO beats DEFAULT VALUES"})
        key, value = self.records("__debezium-heartbeat.beats", 2)[0]
        self.assertEqual((key, list(value)), ({"serverName": "beats"}, ["ts_ms"]))
        self.assertEqual(self.rows("beats", 1)[0], ("c", {"id": 1}))
        self.database.run("DROP TABLE beats")
        self.assertIn("heartbeat.action.query failed", self.lab.wait_for_failure("beats"))

    def test_a_transaction_keeps_its_numbers_and_bounds_when_the_task_resumes_within_it(self):
        self.database.run("CREATE TABLE counted (id int PRIMARY KEY, cube int[]); CREATE TABLE counted_too (id int PRIMARY KEY); INSERT INTO counted_too VALUES (1)")
        config = STRICT | {"provide.transaction.metadata": "true", "snapshot.mode": "no_data"}
        self.capture("counted", "public.counted.*", config)
        self.wait_for_offset("counted")
        self.database.run("BEGIN; DELETE FROM counted_too; INSERT INTO counted SELECT n, CASE n WHEN 2500 THEN '{{1}}'::int[] END FROM generate_series(1, 2501) n; COMMIT")
        self.lab.wait_for_failure("counted")
        self.assertGreater(self.offset("counted")["open_changes"], 0)
        self.lab.delete_all()
        self.capture("counted", "public.counted.*", config | {"event.processing.failure.handling.mode": "warn"})
        (_, begin), (key, end) = self.records("counted.transaction", 2)
        self.assertEqual((begin["status"], begin["event_count"], end["status"], end["event_count"], key["id"]), ("BEGIN", None, "END", 2501, end["id"]))
        self.assertEqual(end["data_collections"], [{"data_collection": "public.counted", "event_count": 2500}, {"data_collection": "public.counted_too", "event_count": 1}])
        blocks = [event["transaction"] for _, event in self.records("counted.public.counted", 2500)]
        self.assertEqual([(block["total_order"], block["data_collection_order"]) for block in blocks], [(n + 1, n) for n in range(1, 2501)])
        self.assertEqual({part["id"].split(":")[0] for part in (begin, *blocks)}, {end["id"].split(":")[0]})


if __name__ == "__main__":
    unittest.main()
