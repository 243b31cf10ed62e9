"""Signals and incremental snapshots of the MySQL and MariaDB source."""

import base64
import contextlib
import json
import re
import threading
import unittest

from tests.connect.support.mysql_capture import IS_MARIADB, CaptureTest
from tests.harness.databases.mysql import literal
from tests.harness.paths import BINARY, DOCS
from tests.harness.waiting import PATIENCE

# Key columns: values in the order of the key, which is not that of their bytes or their text.
KEYS = {
    "varchar(9) COLLATE utf8mb4_unicode_ci": ["", "a", "B", "ç", "it's\\", "Z"],
    "char(2) CHARACTER SET latin1 COLLATE latin1_swedish_ci": ["a", "Z", "å", "Ä", "ö"],
    "varchar(4) CHARACTER SET utf16": ["a", "B", "c"],
    "varbinary(4)": [b"", b"\0", b"\0\0", b"a", b"\xff"],
    "enum('z', 'm', 'a')": ["z", "m", "a"],
    "bigint unsigned": [0, 2**53, 2**53 + 1, 2**63, 2**64 - 2, 2**64 - 1],
    "decimal(30, 2)": ["-1.5", "9", "10", "1" + "0" * 25, "1" + "0" * 25 + ".01"],
    "float": [-1.1, 0.1, 0.3, 16777216.0],
    "bit(9)": [0, 48, 49, 256],
    "timestamp(6)": ["2001-01-01 00:00:00.000001", "2001-01-01 00:00:00.000002", "2030-01-01 00:00:00"],
    "time": ["-100:00:00", "-01:00:00", "09:00:00", "100:00:00"],
}


class Signals(CaptureTest):
    binary = BINARY

    def listen(self, name, tables=None, config=None):
        """A connector without a snapshot, and with the signal table NAME_signals."""
        self.database.sql(f"CREATE TABLE IF NOT EXISTS {name}_signals (id varchar(42) PRIMARY KEY, type varchar(32) NOT NULL, data text)")
        own = {"signal.data.collection": f"shop.{name}_signals", "snapshot.mode": "no_data", "incremental.snapshot.chunk.size": 10}
        self.stream(name, tables, own | (config or {}))

    def signal(self, name, kind, data):
        self.database.sql(f"INSERT INTO {name}_signals VALUES (UUID(), '{kind}', {literal(data if isinstance(data, str) else json.dumps(data))})")

    def fill(self, table, count, row="{n}, 0"):
        self.database.sql(f"INSERT INTO {table} VALUES " + ", ".join(f"({row.format(n=n)})" for n in range(1, count + 1)))

    @contextlib.contextmanager
    def held_chunk(self, name, row, kind="execute-snapshot"):
        """Starts or resumes a snapshot, and holds the query that reads the row with this id."""
        gate = {"data-collection": f"shop.{name}", "filter": f"IF(id = {row}, GET_LOCK('{name}', {PATIENCE}) AND RELEASE_LOCK('{name}'), true)"}
        with self.database.session() as session:
            session.sql(f"DO GET_LOCK('{name}', 0)")
            self.signal(name, kind, {"data-collections": [f"shop.{name}"], "additional-conditions": [gate]})
            self.wait_for_state("User lock")
            yield

    def wait_for_state(self, state):
        self.lab.wait(state, lambda: self.database.sql(f"SELECT 1 FROM information_schema.processlist WHERE state LIKE '{state}'"))

    @contextlib.contextmanager
    def in_background(self, sql):
        thread = threading.Thread(target=self.database.sql, args=[sql])
        thread.start()
        yield
        thread.join(PATIENCE)

    def all_rows(self, name, marker="0, 0"):
        """Pairs of operation and row, once the snapshot is complete. A last insert shows that there are no more."""
        self.wait_for_log(f"incremental snapshot of shop.{name} is complete")
        self.database.sql(f"INSERT INTO {name} VALUES ({marker})")

        def read():
            rows = [(event["op"], event["after"] or event["before"]) for _, event in self.records(f"{name}.shop.{name}", 1) if event]
            return str(rows[-1][1]["id"]) == "0" and [rows[:-1]]

        return self.lab.wait("the last insert", read)[0]

    def test_the_documented_signal_reads_a_table(self):
        page = (DOCS / "connect/connectors.md").read_text(encoding="utf-8")
        self.database.sql("CREATE TABLE refunds (id int PRIMARY KEY); INSERT INTO refunds VALUES (1)")
        self.stream("refunds", config={"signal.data.collection": "shop.signals", "snapshot.mode": "no_data"})
        self.database.sql(re.search(r"```sql\n(CREATE TABLE signals.*?)```", page, re.S)[1].strip())
        self.assertEqual(self.rows("refunds", 1), [("r", {"id": 1})])

    def test_a_table_starts_again_when_another_takes_its_name(self):
        for name, only_captured in (("swapped", "false"), ("replaced", "true")):
            self.database.sql(f"CREATE TABLE {name} (id int PRIMARY KEY, n int); CREATE TABLE spare LIKE {name}")
            self.fill(name, 30)
            self.fill("spare", 35, "{n}, 1")
            self.listen(name, config={"schema.history.internal.store.only.captured.tables.ddl": only_captured})
            with contextlib.ExitStack() as later, self.held_chunk(name, 15):
                later.enter_context(self.in_background(f"RENAME TABLE {name} TO {name}_retired, spare TO {name}"))
                self.wait_for_state("Waiting for table metadata lock")
            self.assertEqual([row["id"] for _, row in self.all_rows(name) if row["n"] == 1], list(range(1, 36)))
        self.wait_for_log("shop.spare became shop.replaced")

    def test_the_stream_passes_a_slow_chunk_whose_rows_then_overwrite_no_change(self):
        self.database.sql("CREATE TABLE slow (id int PRIMARY KEY, n int)")
        self.fill("slow", 30)
        self.listen("slow")
        with self.held_chunk("slow", 15):
            self.database.sql("UPDATE slow SET n = 1 WHERE id IN (16, 26); DELETE FROM slow WHERE id = 17; UPDATE slow SET id = 99 WHERE id = 18")
            self.records("slow.shop.slow", 17)
        expected = [*(("r", n, 0) for n in range(1, 11)), ("u", 16, 1), ("u", 26, 1), ("d", 17, 0), ("d", 18, 0), ("c", 99, 0),
                    *(("r", n, int(n == 26)) for n in range(11, 31) if n not in (16, 17, 18))]
        self.assertEqual([(operation, row["id"], row["n"]) for operation, row in self.all_rows("slow")], expected)
        self.assertEqual(self.records("slow.shop.slow", 1)[0][1]["source"]["snapshot"], "incremental")
        marks = dict(self.database.sql("SELECT type, COUNT(*) FROM slow_signals GROUP BY type"))
        self.assertEqual(marks, {"execute-snapshot": 1, "snapshot-window-open": 3, "snapshot-window-close": 3})

    def test_a_table_that_is_added_later_gets_its_old_rows_once_across_a_kill(self):
        self.database.sql("CREATE TABLE first (id int PRIMARY KEY); CREATE TABLE added (id int, word varchar(9), PRIMARY KEY (word, id))")
        self.fill("added", 95, "{n}, IF({n} < 34, 'a', 'B')")
        config = {"schema.history.internal.store.only.captured.tables.ddl": "true", "incremental.snapshot.watermarking.strategy": "insert_delete"}
        self.listen("added", "shop.first", config)
        self.remove("added")
        self.listen("added", "shop.first,shop.added", config)
        with self.held_chunk("added", 45):
            self.lab.wait("four chunks", lambda: base64.b64encode(b"40").decode() in self.offset("added").get("snapshot_queue", ""))
            self.lab.worker.kill()
        self.database.sql("DELETE FROM added WHERE id = 90")
        self.lab.worker.start().wait_ready()
        self.listen("added", "shop.first,shop.added", config)
        rows = self.all_rows("added")
        self.assertEqual([row["id"] for operation, row in rows if operation == "r"], [n for n in range(1, 96) if n != 90])
        self.assertEqual(self.database.value("SELECT COUNT(*) FROM added_signals"), 2)  # with the watermark of the killed chunk

    def test_each_row_is_read_once_whatever_the_types_and_collations_of_its_key(self):
        for number, (kind, values) in enumerate(KEYS.items()):
            rows = ", ".join(f"({literal(value)}, {part}, {2 * n + part})" for n, value in enumerate(values) for part in (0, 1))
            self.database.sql(f"CREATE TABLE keyed{number:02} (k {kind} NOT NULL, part int, n int, PRIMARY KEY (k, part)); INSERT INTO keyed{number:02} VALUES {rows}")
        self.listen("keyed", r"shop.keyed\d+", {"incremental.snapshot.chunk.size": 1, "read.only": "true", "bigint.unsigned.handling.mode": "precise",
                                                "transforms": "one", "transforms.one.regex": r"keyed\.shop.*",
                                                "transforms.one.type": "org.apache.kafka.connect.transforms.RegexRouter", "transforms.one.replacement": "all-keys"})
        self.signal("keyed", "execute-snapshot", {"data-collections": ["shop.keyed.*"]})
        expected = [(f"keyed{number:02}", n) for number, values in enumerate(KEYS.values()) for n in range(2 * len(values))]
        self.wait_for_log(f"shop.{expected[-1][0]} is complete")
        self.assertNotIn("Aborting the incremental snapshot of shop.keyed", self.lab.worker.output)
        self.assertEqual([(event["source"]["table"], event["after"]["n"]) for _, event in self.records("all-keys", len(expected))], expected)
        self.assertEqual(self.database.value("SELECT COUNT(*) FROM keyed_signals"), 1)

    def test_chunks_follow_a_new_column_and_start_again_when_the_order_of_the_key_changes(self):
        self.database.sql("CREATE TABLE altered (id int, word varchar(9) COLLATE utf8mb4_bin PRIMARY KEY, gone int)")
        self.fill("altered", 40, "{n}, CONCAT(IF({n} <= 20, 'B', 'a'), 100 + {n}), 0")
        self.listen("altered")
        with contextlib.ExitStack() as later, self.held_chunk("altered", 15):
            later.enter_context(self.in_background("ALTER TABLE altered MODIFY word varchar(9) COLLATE utf8mb4_general_ci, DROP gone, ADD added int DEFAULT 7"))
            self.wait_for_state("Waiting for table metadata lock")
        rows = [row for _, row in self.all_rows("altered", "0, '', 0")]
        self.assertEqual([(row["id"], row["added"]) for row in rows if "gone" not in row], [(n, 7) for n in (*range(21, 41), *range(1, 21))])

    def test_rows_that_change_all_the_time_never_go_back(self):
        self.database.sql("CREATE TABLE busy (id int PRIMARY KEY, n int)")
        self.fill("busy", 200)
        self.listen("busy", config={"read.only": "true"})
        self.signal("busy", "execute-snapshot", {"data-collections": ["shop.busy"]})
        self.database.sql("".join(f"UPDATE busy SET n = n + 1 WHERE id % 20 = {n % 19};" for n in range(285)))
        last = {}
        for _, row in self.all_rows("busy"):
            self.assertIn(row["n"] - last.get(row["id"], 0), (0, 1))
            last[row["id"]] = row["n"]
        self.assertEqual(last, {n: 0 if n % 20 == 19 else 15 for n in range(1, 201)})

    def test_a_chunk_waits_for_a_commit_that_is_streamed_but_not_visible(self):
        if self.database.is_mariadb:
            switch = "rpl_semi_sync_master"
        else:
            switch = "rpl_semi_sync_source"
            self.database.sql(f"INSTALL PLUGIN {switch} SONAME 'semisync_source.so'")
        for name, is_read_only in (("unseen", True), ("marked", False)):
            self.database.sql(f"CREATE TABLE {name} (id int PRIMARY KEY, n int); INSERT INTO {name} VALUES (1, 0)")
            self.listen(name, config={"signal.enabled.channels": "source,kafka", "read.only": str(is_read_only)})
            self.database.sql(f"SET GLOBAL {switch}_wait_point = AFTER_SYNC, GLOBAL {switch}_timeout = {PATIENCE * 1000}, GLOBAL {switch}_enabled = ON")
            self.addCleanup(self.database.sql, f"SET GLOBAL {switch}_enabled = OFF")
            with self.in_background(f"UPDATE {name} SET n = 1"):
                self.rows(name, 1)
                self.lab.produce(f"{name}-signal", [(name, {"type": "execute-snapshot", "data": {"data-collections": [f"shop.{name}"]}})])
                if is_read_only:
                    self.lab.wait_for_trouble(name, "waits for a commit to become visible")
                else:
                    self.lab.wait("the watermark", lambda: self.database.sql("SELECT 1 FROM information_schema.processlist WHERE info LIKE 'INSERT%window-open%'"))
                self.assertEqual(self.database.value(f"SELECT n FROM {name}"), 0)
                self.database.sql(f"SET GLOBAL {switch}_enabled = OFF")
            self.assertEqual(self.all_rows(name), [("u", {"id": 1, "n": 1}), ("r", {"id": 1, "n": 1})])

    @contextlib.contextmanager
    def unseen_xa_commit(self, name):
        """The state within MariaDB's XA COMMIT, which nothing can hold: the binlog has it, and the transaction is still prepared."""
        prepare = f"XA START 'é', 'b', 7; UPDATE {name} SET n = 1; XA END 'é', 'b', 7; XA PREPARE 'é', 'b', 7"
        with self.database.session() as session:
            session.sql(f"{prepare}; XA COMMIT 'é', 'b', 7; SET sql_log_bin = 0; UPDATE {name} SET n = 0; {prepare}")
            try:
                yield
            finally:
                session.sql("XA COMMIT 'é', 'b', 7")

    @unittest.skipUnless(IS_MARIADB, "MySQL's positions are those of visible commits")
    def test_a_chunk_waits_for_an_xa_commit_that_is_not_visible(self):
        self.database.sql("CREATE TABLE decided (id int PRIMARY KEY, n int); INSERT INTO decided VALUES (1, 0)")
        self.listen("decided")
        with self.unseen_xa_commit("decided"):
            self.signal("decided", "execute-snapshot", {"data-collections": ["shop.decided"]})
            self.lab.wait("two chunks or a row", lambda: self.database.value("SELECT COUNT(*) FROM decided_signals") > 3 or len(self.rows("decided", 1)) > 1)
        self.assertEqual(self.all_rows("decided"), [("u", {"id": 1, "n": 1}), ("r", {"id": 1, "n": 1})])

    @unittest.skipUnless(IS_MARIADB, "MySQL's positions are those of visible commits")
    def test_a_snapshot_without_a_lock_is_followed_by_an_xa_commit_that_it_did_not_see(self):
        self.database.sql("CREATE TABLE missed (id int PRIMARY KEY, n int); INSERT INTO missed VALUES (1, 0)")
        with self.unseen_xa_commit("missed"):
            self.database.sql("FLUSH BINARY LOGS")
            self.stream("missed", config={"snapshot.locking.mode": "none"})
        self.database.sql("INSERT INTO missed VALUES (2, 2)")
        self.assertEqual([(operation, row["n"]) for operation, row in self.rows("missed", 2)[:2]], [("r", 0), ("u", 1)])

    def test_a_snapshot_is_paused_resumed_and_stopped_while_its_query_runs(self):
        self.database.sql("CREATE TABLE paused (id int PRIMARY KEY, n int)")
        self.fill("paused", 30)
        self.listen("paused")
        with self.held_chunk("paused", 15):
            self.signal("paused", "pause-snapshot", {})
            self.lab.wait("the pause", lambda: '"paused":true' in self.offset("paused").get("snapshot_queue", ""))
        self.lab.wait("the end of the query", lambda: not self.database.sql("SELECT 1 FROM information_schema.processlist WHERE state = 'User lock'"))
        with self.held_chunk("paused", 15, "resume-snapshot"):
            self.signal("paused", "stop-snapshot", {"data-collections": ["shop.paused"]})
            self.lab.wait("the stop", lambda: "snapshot_queue" not in self.offset("paused"))
        self.signal("paused", "execute-snapshot", {"data-collections": ["shop.paused"], "additional-condition": "id > 28"})
        self.assertEqual([row["id"] for _, row in self.all_rows("paused")], [*range(1, 11), 29, 30])

    def test_wrong_signals_are_logged_and_a_table_without_a_key_needs_a_surrogate(self):
        self.database.sql("CREATE TABLE loose (id int NOT NULL, body mediumtext, n int)")
        self.fill("loose", 60, "1 + {n} DIV 4, REPEAT('x', 100000), NULL")
        self.listen("loose", config={"incremental.snapshot.chunk.size": 500, "column.truncate.to.1.chars": "shop.loose.body"})
        wanted = {"data-collections": ["shop.loose"]}
        for data, words in (("{", "malformed JSON"), ({"data-collections": ["shop.none"]}, "names no captured table"), (wanted, "it has no key"),
                            (wanted | {"surrogate-key": "n"}, "n may be null"), (wanted | {"surrogate-key": "body"}, "that events show in full"),
                            (wanted | {"surrogate-key": "id", "additional-condition": "absent"}, "Unknown column")):
            self.signal("loose", "execute-snapshot", data)
            self.wait_for_log(words)
        self.signal("loose", "execute-snapshot", wanted | {"surrogate-key": "id"})
        self.assertEqual([row["id"] for _, row in self.all_rows("loose", "0, 0, 0")], [1 + n // 4 for n in range(1, 61)])

    def test_rows_that_share_the_key_of_a_change_precede_it(self):
        self.database.sql("CREATE TABLE grouped (id int PRIMARY KEY, n int, team int NOT NULL)")
        self.fill("grouped", 4, "{n}, 0, 1")
        self.listen("grouped", config={"message.key.columns": "shop.grouped:team"})
        with self.held_chunk("grouped", 1):
            self.database.sql("UPDATE grouped SET n = 1 WHERE id = 2")
        self.assertEqual([(operation, row["id"]) for operation, row in self.all_rows("grouped", "0, 0, 0")], [*(("r", n) for n in range(1, 5)), ("u", 2)])

    def test_a_signal_in_a_topic_acts_once_and_needs_no_right_to_write(self):
        self.database.sql("""CREATE TABLE told (id int PRIMARY KEY, n int); INSERT INTO told VALUES (1, 0);
                             CREATE USER reader IDENTIFIED BY 'reader'; GRANT SELECT, RELOAD, SHOW DATABASES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO reader""")
        config = {"signal.enabled.channels": "source,kafka", "database.user": "reader", "database.password": "reader"}
        self.listen("told", config=config)
        self.database.sql("FLUSH BINARY LOGS")
        self.wait_for_offset("told")
        wanted = {"type": "execute-snapshot", "data": {"data-collections": ["shop.told"]}}
        self.lab.produce("told-signal", [("other", wanted), ("told", wanted)])
        self.rows("told", 1)
        self.wait_for_log("continue as with read.only=true")
        self.remove("told")
        self.listen("told", config=config)
        self.lab.produce("told-signal", [("told", {"type": "log", "data": {"message": "all signals are read"}})])
        self.wait_for_log("all signals are read")
        self.assertEqual(self.all_rows("told"), [("r", {"id": 1, "n": 0})])


if __name__ == "__main__":
    unittest.main()
