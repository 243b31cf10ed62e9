"""The JDBC source against a private MariaDB or MySQL."""

import concurrent.futures
import json
import random
import re
import subprocess
import unittest

from tests.connect.support.mysql_jdbc import JdbcTest
from tests.connect.support.refused_queries import QueryRefuser
from tests.harness.connect.connect_api import offsets, wait_for_states
from tests.harness.databases.postgres import PASSWORD, USER
from tests.harness.paths import BINARY


class Source(JdbcTest):
    binary = BINARY

    def poll(self, name, mode, query_string="", **config):
        self.lab.create(name, {"connector.class": "io.confluent.connect.jdbc.JdbcSourceConnector", "mode": mode, "topic.prefix": "q-",
                               "connection.url": f"jdbc:mysql://127.0.0.1:{self.database.port}/shop?{query_string}", "connection.user": "reader",
                               "connection.password": PASSWORD, "poll.interval.ms": 50, "errors.retry.delay.max.ms": 100, "db.timezone": "+02:00"} |
                        ({"timestamp.column.name": "at"} if "timestamp" in mode else {}) | ({} if "query" in config else {"table.whitelist": name}) | config)

    def polled(self, name, count):
        return [json.loads(record["payload"])["payload"] for record in self.lab.wait_for_records(f"q-{name}", count)]

    def ids(self, name, count):
        return [row["id"] for row in self.polled(name, count)]

    def test_rows_have_confluents_schema_and_offset(self):
        self.database.sql("""CREATE TABLE typed (id tinyint AUTO_INCREMENT PRIMARY KEY, at datetime(6) NOT NULL, ip int unsigned, flag tinyint(1), f float, n decimal(6, 2),
                                                 ts timestamp NULL, day date, zero datetime NOT NULL, y year, t time(3), b bit(12), raw varbinary(3), j json, e set('x', 'y'),
                                                 word varchar(3) CHARACTER SET latin1 COLLATE latin1_bin);
                             INSERT INTO typed VALUES (1, '1970-01-01 02:00:01.002003', 3707109316, 2, 1.2345678, 1.5, '1970-01-01 02:00:05', '1855-10-11', 0, 1971,
                                                       '00:00:01.5', 2049, X'ff00', '[1]', 'x,y', 'é')""")
        self.poll("typed", "timestamp+incrementing", "zeroDateTimeBehavior=convertToNull")
        event = json.loads(self.lab.wait_for_records("q-typed", 1)[0]["payload"])
        self.assertEqual(event["payload"], {"id": 1, "at": 1002, "ip": 3707109316, "flag": 2, "f": 1.2345678, "n": "AJY=", "ts": 5000, "day": -41720, "zero": None,
                                            "y": 365, "t": 1500, "b": 2049, "raw": "/wA=", "j": "[1]", "e": "x,y", "word": "é"})
        fields = event["schema"]["fields"]
        self.assertEqual(([field["type"] for field in fields[:5]], fields[5]["parameters"]),
                         (["int8", "int64", "int64", "int8", "float"], {"scale": "2", "connect.decimal.precision": "6"}))
        stored = self.lab.wait("the offset", lambda: self.lab.worker.get("/connectors/typed/offsets").json()["offsets"])
        stored[0]["offset"].pop("highwater.recent", None)
        self.assertEqual(stored, [{"partition": {"protocol": "1", "table": "shop.typed"}, "offset": {"timestamp": 1002, "timestamp_nanos": 2003000, "incrementing": 1}}])
        self.poll("some", "bulk", **{"query": "SELECT f, b FROM typed", "topic.prefix": "q-some", "poll.interval.ms": 600_000})
        self.assertEqual(self.polled("some", 1), [{"f": 1.2345678, "b": 2049}])
        self.poll("zeros", "bulk", **{"query": "SELECT zero FROM typed", "topic.prefix": "q-zeros"})
        self.assertIn("zeroDateTimeBehavior", self.lab.wait_for_failure("zeros"))

    def test_a_row_that_a_crash_undoes_is_not_sent(self):
        self.database.sql("CREATE TABLE undone (id int AUTO_INCREMENT PRIMARY KEY, v text); INSERT INTO undone (v) VALUES ('first')")
        self.poll("undone", "incrementing")
        self.polled("undone", 1)
        try:
            self.database.sql("SET GLOBAL innodb_flush_log_at_trx_commit = 0, GLOBAL innodb_flush_log_at_timeout = 2700; INSERT INTO undone (v) VALUES ('doubtful')")
            self.lab.wait("the wait or the row", lambda: "flush of its redo log" in self.lab.worker.get("/connectors/undone/status").text or
                          len(self.lab.consume("q-undone")) > 1, interval=0.2)
        finally:
            self.database.kill()
            self.database.start()
        self.database.sql("INSERT INTO undone (v) VALUES ('last')")
        rows = self.database.rows("SELECT * FROM undone")
        self.assertEqual(self.polled("undone", len(rows)), rows)
        self.assertNotRegex(self.lab.worker.output, r"\[undone.*a crash can undo")

    def test_a_server_that_hides_its_redo_log_or_its_settings_is_reported(self):
        self.database.sql("CREATE TABLE hidden (id int AUTO_INCREMENT PRIMARY KEY); INSERT INTO hidden () VALUES ()")
        log, settings = b"'Innodb_lsn_current'", b"'innodb_flush_log_at_trx_commit'"
        for name, refused, words in (("no_log", [log], "has innodb_flush_log_at_trx_commit=2 and sync_binlog=0, so a crash can undo"),
                                     ("no_settings", [log, settings], "does not show whether it syncs commits")):
            relay = QueryRefuser(self.database.port, *refused)
            self.addCleanup(relay.close)
            self.poll(name, "incrementing", **{"table.whitelist": "hidden", "topic.prefix": f"q-{name}-",
                                               "connection.url": f"jdbc:mysql://127.0.0.1:{relay.port}/shop?sslMode=DISABLED&allowPublicKeyRetrieval=true"})
            self.assertEqual(self.ids(f"{name}-hidden", 1), [1])
            self.assertIn(words, self.lab.worker.output)

    def test_a_server_whose_flushed_position_stands_still_is_reported(self) -> None:
        self.database.sql("CREATE TABLE still (id int AUTO_INCREMENT PRIMARY KEY); INSERT INTO still () VALUES ()")
        relay = QueryRefuser(self.database.port, b"SHOW GLOBAL STATUS WHERE Variable_name IN ('Innodb_lsn_current'",
                             instead=b"SELECT 'end', 2 UNION SELECT 'flushed', 1 -- ")
        self.addCleanup(relay.close)
        self.poll("still", "incrementing", **{"connection.url": f"jdbc:mysql://127.0.0.1:{relay.port}/shop?sslMode=DISABLED&allowPublicKeyRetrieval=true"})
        self.lab.wait("the warning", lambda: re.search(r"\[still.*a crash can undo", self.lab.worker.output))
        self.assertEqual(self.ids("still", 1), [1])

    def test_a_row_that_a_crash_undoes_behind_an_uncommitted_one_is_no_sign_of_a_restore(self) -> None:
        self.database.sql("CREATE TABLE held (id int AUTO_INCREMENT PRIMARY KEY, v text); INSERT INTO held (v) VALUES ('first')")
        self.poll("held", "incrementing")
        self.polled("held", 1)
        with self.database.session() as session:
            try:
                self.database.sql("SET GLOBAL innodb_flush_log_at_trx_commit = 0, GLOBAL innodb_flush_log_at_timeout = 2700")
                session.sql("BEGIN; INSERT INTO held (v) VALUES ('open')")
                self.database.sql("INSERT INTO held (v) VALUES ('doubtful')")
                self.lab.wait("the wait or the sample", lambda: "flush of its redo log" in self.lab.worker.get("/connectors/held/status").text or
                              ";3," in self.lab.worker.get("/connectors/held/offsets").text, interval=0.2)
            finally:
                self.database.kill()
                self.database.start()
        self.database.sql("INSERT INTO held (v) VALUES ('second'), ('third')")
        rows = self.database.rows("SELECT * FROM held")
        self.assertEqual(self.polled("held", len(rows)), rows)

    def poll_in_each_mode(self, table, **config):
        """Returns the names of the topics."""
        self.database.sql(f"CREATE TABLE {table} (id int AUTO_INCREMENT PRIMARY KEY, at timestamp(2) NOT NULL DEFAULT now(2), n int)")
        for number, mode in enumerate(("incrementing", "timestamp", "timestamp+incrementing")):
            source = {"query": f"SELECT * FROM {table} -- all", "topic.prefix": f"q-2{table}", "incrementing.column.name": "id"} if number == 2 else {}
            self.poll(f"{number}{table}", mode, **(source or {"table.whitelist": table, "topic.prefix": f"q-{number}"}), **config)
        return [f"{number}{table}" for number in range(3)]

    def test_an_uncommitted_row_holds_back_later_ones_for_a_user_with_only_select(self):
        names = self.poll_in_each_mode("late", **{"highwater.open.transaction.wait.ms": 0})
        with self.database.transaction("INSERT INTO late () VALUES ()"):
            self.database.sql("INSERT INTO late () VALUES ()")
            for name in names:
                self.lab.wait_for_trouble(name, "wait for the end of a transaction")
        self.assertEqual([sorted(self.ids(name, 2)) for name in names], [[1, 2]] * 3)

    def test_an_update_that_waited_for_a_lock_is_read(self):
        self.database.sql("CREATE TABLE locked (id int PRIMARY KEY, at datetime(6) NOT NULL); INSERT INTO locked VALUES (1, 0), (2, '2020-01-01')")
        config = {"table.whitelist": "locked", "query_string": "zeroDateTimeBehavior=round"}
        self.poll("blind", "timestamp", **config)
        self.poll("seeing", "timestamp", **config, **{"topic.prefix": "q-seen-", "connection.user": USER, "highwater.open.transaction.wait.ms": 0})
        with concurrent.futures.ThreadPoolExecutor() as pool, self.database.transaction("SELECT * FROM locked WHERE id = 1 FOR UPDATE"):
            self.assertEqual([self.ids(name, 2) for name in ("locked", "seen-locked")], [[1, 2]] * 2)
            pool.submit(self.database.sql, "UPDATE locked SET at = now(6) WHERE id = 1")
            self.lab.wait("the update", lambda: self.database.sql("SELECT 1 FROM information_schema.processlist WHERE info LIKE 'UPDATE locked%'"))
            self.database.sql("INSERT INTO locked VALUES (3, now(6))")
            self.ids("locked", 3)
        self.assertEqual([self.ids(name, 4) for name in ("locked", "seen-locked")], [[1, 2, 3, 1], [1, 2, 1, 3]])

    def test_a_row_that_is_written_after_the_wait_for_its_transaction_is_read(self):
        names = self.poll_in_each_mode("slow", **{"highwater.open.transaction.wait.ms": 0})
        for count, row in enumerate(("1, '2020-01-01'", "3, '2020-01-03'", "5, '2020-01-05'", "2, '2020-01-02'"), 1):
            self.database.sql(f"INSERT INTO slow (id, at) VALUES ({row})")
            found = [self.ids(name, count) for name in names]
        self.assertEqual(found, [[1, 3, 5, 2]] * 3)

    def stop(self, name):
        self.lab.worker.put(f"/connectors/{name}/stop")
        wait_for_states(self.lab.worker, name, "STOPPED")

    def test_a_row_that_commits_below_the_offset_of_a_stopped_source_is_read(self):
        names = self.poll_in_each_mode("slept")
        self.database.sql("INSERT INTO slept (id, at) VALUES (1, '2020-01-01'), (3, '2020-01-03')")
        for name in names:
            self.ids(name, 2)
            self.stop(name)
        self.database.sql("INSERT INTO slept (id, at) VALUES (2, '2020-01-02'), (4, '2020-01-04')")
        for name in names:
            self.lab.worker.put(f"/connectors/{name}/resume")
        self.assertEqual([self.ids(name, 4) for name in names], [[1, 3, 2, 4]] * 3)

    def test_restored_files_fail_the_source_and_a_restart_of_the_server_does_not(self):
        def restart(command):
            self.database.stop()
            subprocess.run(command, shell=True, check=True, cwd=self.database.folder)
            self.database.start()

        self.database.sql("CREATE TABLE restored (id int AUTO_INCREMENT PRIMARY KEY, v text); INSERT INTO restored (v) VALUES ('a')")
        self.poll("restored", "incrementing", **{"connection.user": USER})
        self.ids("restored", 1)
        restart("cp -a --sparse=always data backup")
        self.database.sql("INSERT INTO restored (v) VALUES ('b'), ('c')")
        self.ids("restored", 3)
        self.stop("restored")
        self.lab.wait("another second", lambda: self.database.sql("SHOW GLOBAL STATUS LIKE 'Uptime'")[0][1] != "0")
        restart("rm -r data && mv backup data")
        self.database.sql("INSERT INTO restored (v) VALUES ('x'), ('y'), ('z')")
        self.lab.worker.put("/connectors/restored/resume")
        self.assertIn("the row with id 3 has changed", self.lab.wait_for_failure("restored"))

    def test_a_new_row_below_the_offset_fails_the_source_where_writers_choose_the_ids(self):
        self.database.sql("CREATE TABLE chosen (id int PRIMARY KEY); INSERT INTO chosen VALUES (1), (5)")
        self.poll("chosen", "incrementing", **{"incrementing.column.name": "id"})
        stored = self.lab.wait("the offset", lambda: offsets(self.lab.worker, "chosen"))[0].get("highwater.storage")
        self.database.sql("DELETE FROM chosen WHERE id = 5")
        self.lab.wait("the deletion", lambda: offsets(self.lab.worker, "chosen")[0].get("highwater.storage") != stored)
        self.database.sql("INSERT INTO chosen VALUES (2), (6)")
        self.assertIn("a new row has the id 2", self.lab.wait_for_failure("chosen"))

    def test_rows_with_the_earlier_time_of_the_server_are_read(self):
        self.database.sql("CREATE TABLE west (id int, at datetime(6) NOT NULL DEFAULT now(6))")
        self.poll("west", "timestamp", **{"db.timezone": "+09:00", "timestamp.initial": -1})
        self.lab.wait("the offset", lambda: offsets(self.lab.worker, "west"))
        self.database.sql("INSERT INTO west (id) VALUES (1)")
        self.ids("west", 1)
        self.database.sql("INSERT INTO west VALUES (2, now(6) + INTERVAL 7 HOUR)")
        self.assertEqual(self.ids("west", 2), [1, 2])

    def test_concurrent_writers_lose_and_repeat_no_row_in_any_mode(self):
        names = self.poll_in_each_mode("raced", **{"batch.max.rows": 2})

        def write(seed):
            chance = random.Random(seed)
            with self.database.session() as session:
                for _ in range(25):
                    session.sql(f"BEGIN; INSERT INTO raced (n) VALUES (SLEEP({chance.random() / 50})); DO SLEEP({chance.random() / 25}); "
                                f"{'ROLLBACK' if chance.random() < 0.1 else 'COMMIT'}")

        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            list(pool.map(write, range(6)))
        expected = [number for number, in self.database.sql("SELECT id FROM raced ORDER BY id")]
        self.assertEqual([sorted(self.ids(name, len(expected))) for name in names], [expected] * 3)

    def test_rows_of_one_timestamp_survive_a_limit(self):
        self.database.sql("CREATE TABLE tied (id int, at datetime NOT NULL); INSERT INTO tied VALUES " + ",".join(f"({n}, '2020-01-0{1 + n // 10}')" for n in range(40)))
        self.poll("tied", "timestamp", **{"batch.max.rows": 3, "query.suffix": "LIMIT 14"})
        self.poll("computed", "timestamp", **{"query": "SELECT *, uuid() AS new FROM tied", "topic.prefix": "q-computed"})
        self.assertEqual([sorted(self.ids(name, 40)) for name in ("tied", "computed")], [list(range(40))] * 2)

    def test_a_table_that_is_refilled_fails_the_source_and_one_that_is_rebuilt_does_not(self):
        refill = "TRUNCATE {0}; INSERT INTO {0} (v) VALUES ('w'), ('x'), ('y'), ('z')"
        cases = {"refilled": (refill, {}, "its first and last rows have changed"),
                 "renewed": (refill, {"connection.user": USER, "query": "SELECT id FROM renewed", "topic.prefix": "q-renewed", "incrementing.column.name": "id"},
                             "the table was recreated or reloaded"),
                 "shortened": ("TRUNCATE {0}; INSERT INTO {0} (v) VALUES ('a')", {}, "its next id is 2"),
                 "rebuilt": ("ALTER TABLE {0} ADD w int FIRST, FORCE; DELETE FROM {0} WHERE id = 3; INSERT INTO {0} (v) VALUES ('d')", {"connection.user": USER}, None)}
        for name, (_, config, _) in cases.items():
            self.database.sql(f"CREATE TABLE {name} (id int AUTO_INCREMENT PRIMARY KEY, v text); INSERT INTO {name} (v) VALUES ('a'), ('b'), ('c')")
            self.poll(name, "incrementing", **config)
        for name in cases:
            self.lab.wait("the offset", lambda name=name: offsets(self.lab.worker, name))
            self.lab.worker.put(f"/connectors/{name}/stop")
        for name, (change, _, words) in reversed(cases.items()):
            wait_for_states(self.lab.worker, name, "STOPPED")
            self.database.sql(change.format(name))
            self.lab.worker.put(f"/connectors/{name}/resume")
            if words:
                self.assertIn(f"the offset is 3, but {words}", self.lab.wait_for_failure(name))
            else:
                self.assertEqual(self.ids(name, 4), [1, 2, 3, 4])

    def test_a_table_of_another_database_is_read_only_if_it_is_named(self):
        self.database.sql("CREATE DATABASE far; CREATE TABLE far.twin AS SELECT 1 AS id; CREATE TABLE far.lone AS SELECT 2 AS id; CREATE TABLE twin AS SELECT 3 AS id")
        self.poll("twin", "bulk", **{"table.whitelist": "twin,far.lone", "connection.user": USER, "poll.interval.ms": 600_000})
        self.assertEqual([self.ids("twin", 1), self.ids("lone", 1)], [[3], [2]])

    def test_a_shifted_offset_of_confluents_is_refused(self):
        self.database.sql("CREATE TABLE moved (id int, at timestamp NOT NULL); INSERT INTO moved VALUES (1, '2020-01-01 02:00:00'), (2, '2020-01-01 03:00:00')")
        self.poll("moved", "timestamp", **{"db.timezone": "UTC", "table.whitelist": "none"})
        self.lab.worker.put("/connectors/moved/stop")
        change = {"offsets": [{"partition": {"protocol": "1", "table": "shop.moved"}, "offset": {"timestamp": 1577844000000}}]}
        self.assertEqual(self.lab.worker.request("PATCH", "/connectors/moved/offsets", change).status, 200)
        self.poll("moved", "timestamp", **{"db.timezone": "UTC"})
        self.lab.worker.put("/connectors/moved/resume")
        self.assertIn("subtract 7200000", self.lab.wait_for_failure("moved"))

    def test_a_result_is_not_held_in_memory(self):
        self.database.sql("CREATE TABLE fifty (n int); INSERT INTO fifty VALUES " + ",".join(f"({n})" for n in range(50)))
        self.poll("huge", "bulk", **{"query": "SELECT a.n * 50 + b.n AS id, repeat('x', 100000) AS body FROM fifty a, fifty b", "topic.prefix": "q-huge",
                                     "poll.interval.ms": 600_000, "transforms": "id", "transforms.id.include": "id",
                                     "transforms.id.type": "org.apache.kafka.connect.transforms.ReplaceField$Value"})
        self.assertEqual(sorted(self.ids("huge", 2500)), list(range(2500)))
        with open(f"/proc/{self.lab.worker.process.pid}/status", encoding="ascii") as status:
            self.assertLess(next(int(line.split()[1]) for line in status if line.startswith("VmHWM")), 200_000)


if __name__ == "__main__":
    unittest.main()
