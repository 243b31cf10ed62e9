"""The MySQL source reads a table again on a server as it comes, with few rights, or lists a gap where no copy is declared."""

import collections
import json
import threading
import unittest

from tests.connect.support.mysql_capture import COPY, DEFAULT_MODE, EVENTS, CaptureTest, numbers
from tests.harness.databases.postgres import PASSWORD
from tests.harness.paths import BINARY

READER = {"database.user": "reader", "incremental.snapshot.chunk.size": 20}
BEGIN, END = "__highwater.reread.begin", "__highwater.reread.end"


class Rereads(CaptureTest):
    binary = BINARY

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.database.sql(f"CREATE USER reader IDENTIFIED BY '{PASSWORD}'; GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO reader")

    def check_copy(self, name, table=None, has_key=True):
        """Applies the events as a consumer that knows only Debezium's, and compares. Returns the marks."""
        self.wait_for_rereads(name)
        keyed, counted, early, marks = {}, collections.Counter(), [], []
        for record in self.lab.consume(f"{name}.shop.{table or name}"):
            event = json.loads(record["payload"] or "null")
            marks += [header for header in record.get("headers", []) if header in (BEGIN, END)]
            if not event:
                continue
            if event["op"] == "t":
                keyed, counted, early = {}, collections.Counter(), []
            if event["before"]:
                keyed.pop(record["key"], None)
                counted[tuple(event["before"].values())] -= 1
                early += [event] * (not has_key and counted[tuple(event["before"].values())] < 0)
            if event["after"]:
                keyed[record["key"]] = tuple(event["after"].values())
                counted[keyed[record["key"]]] += 1
        self.assertEqual(sorted(keyed.values() if has_key else counted.elements()), sorted(self.database.sql(f"SELECT * FROM {table or name}")))
        self.assertEqual(early, [], "changes precede their rows")
        return marks

    def test_ordinary_migrations_need_no_manual_step(self):
        self.database.sql("""CREATE TABLE post (id int PRIMARY KEY, a int) PARTITION BY RANGE (id) (PARTITION p VALUES LESS THAN (2), PARTITION q VALUES LESS THAN (9));
                             INSERT INTO post VALUES (1, 1), (2, 2), (3, 2)""")
        self.stream("post", config=READER | {"skipped.operations": "none"})
        for statements, replacements in (("ALTER TABLE post ADD n int DEFAULT 7 NOT NULL; ALTER TABLE post ALTER n DROP DEFAULT", 0),
                                         ("ALTER TABLE post RENAME COLUMN a TO b, MODIFY n bigint NOT NULL", 0), ("ALTER TABLE post DROP PARTITION p", 1),
                                         ("""CREATE TABLE _post_gho (id int PRIMARY KEY, b int UNIQUE, n int); INSERT IGNORE INTO _post_gho SELECT * FROM post;
                                             RENAME TABLE post TO _post_del, _post_gho TO post""", 2),
                                         ("SET binlog_format = STATEMENT; UPDATE post SET n = 8", 3), ("SET binlog_row_image = MINIMAL; DELETE FROM post", 4)):
            self.database.sql(statements)
            self.assertEqual(self.check_copy("post"), [BEGIN, END] * replacements, statements)
        self.assertEqual(self.gaps("post"), {})

    def test_no_truncate_event_is_sent_for_a_table_that_cannot_be_read(self):
        self.database.sql(f"""CREATE TABLE closed (id int PRIMARY KEY); INSERT INTO closed VALUES (1); CREATE TABLE spare LIKE closed; INSERT INTO spare VALUES (2);
                              CREATE USER narrow IDENTIFIED BY '{PASSWORD}'; GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO narrow;
                              GRANT SELECT ON shop.closed TO narrow; GRANT SELECT ON shop.spare TO narrow""")
        self.stream("closed", config=COPY | {"database.user": "narrow"})
        self.database.sql("REVOKE SELECT ON shop.closed FROM narrow; RENAME TABLE closed TO former, spare TO closed")
        self.fails("closed", "shop.closed has rows that were not sent", "denied")
        self.assertEqual(self.rows("closed", 1), [("r", {"id": 1})])
        self.database.sql("GRANT SELECT ON shop.closed TO narrow")
        self.capture("closed", config=COPY | {"database.user": "narrow"})
        self.assertEqual(self.check_copy("closed"), [BEGIN, END])

    def test_a_replacement_under_writes_continues_after_a_kill(self):
        for name, key in (("keyed", "PRIMARY KEY"), ("loose", "")):
            self.database.sql(f"""CREATE TABLE {name} (id int {key}, n int); INSERT INTO {name} VALUES (0, 0);
                                  CREATE TABLE {name}2 LIKE {name}; INSERT INTO {name}2 SELECT n, 0 FROM {numbers(1500)}""")
        self.stream("busy", "shop.keyed,shop.loose", READER | COPY)
        self.database.sql("RENAME TABLE keyed TO keyed1, keyed2 TO keyed, loose TO loose1, loose2 TO loose")
        is_done = threading.Event()

        def write():
            with self.database.session() as session:
                for n in range(1, 700):
                    session.sql("".join(f"UPDATE {table} SET n = n + 1 WHERE id = {n * 37 % 1500}; DELETE FROM {table} WHERE id = {n * 2};" for table in ("keyed", "loose")))
                    if is_done.wait(0.002):
                        return

        writer = threading.Thread(target=write)
        writer.start()
        self.lab.wait_for_records("busy.shop.keyed", 100)
        self.lab.worker.kill()
        self.lab.worker.start().wait_ready()
        self.capture("busy", "shop.keyed,shop.loose", READER | COPY)
        self.wait_for_rereads("busy")
        is_done.set()
        writer.join()
        self.assertEqual(self.check_copy("busy", "keyed")[-1], END)
        self.assertEqual(self.check_copy("busy", "loose", has_key=False)[-1], END)

    def test_a_table_without_a_key_is_replaced_only_if_its_events_may_come_twice(self):
        self.database.sql("CREATE TABLE twice (n int); CREATE TABLE twice_idle (n int)")
        self.stream("twice", "shop.twice.*", READER | COPY)
        self.stop("twice")
        self.database.sql("INSERT INTO twice VALUES (1)")
        self.resume("twice")
        self.assertEqual(self.check_copy("twice", has_key=False), [])
        # A killed task leaves such an offset behind.
        earlier = self.offset("twice")
        self.database.sql("INSERT INTO twice VALUES (2); UPDATE twice SET n = n + 1")
        self.wait_for_offset("twice")
        self.set_offset("twice", earlier)
        self.resume("twice")
        self.assertEqual(self.check_copy("twice", has_key=False), [BEGIN, END])
        self.assertEqual(self.check_copy("twice", "twice_idle", has_key=False), [])

    def test_an_interrupted_snapshot_does_not_double_rows_without_a_key(self):
        self.database.sql(f"CREATE TABLE halted (n bigint unsigned); INSERT INTO halted SELECT IF(n = 1500, ~0, n) FROM {numbers(1500)} ORDER BY n")
        self.capture("halted", config=READER | COPY)
        self.fails("halted", "bigint.unsigned.handling.mode")
        self.database.sql("SET sql_log_bin = 0; DELETE FROM halted WHERE n > 1400")
        self.stream("halted", config=READER | COPY)
        self.assertEqual(self.check_copy("halted", has_key=False), [BEGIN, END])

    def test_rows_that_a_tool_leaves_out_are_removed_or_a_gap(self):
        self.database.sql("CREATE TABLE thinned (id int PRIMARY KEY); INSERT INTO thinned VALUES (1), (2)")
        self.stream("thinned", config=READER | COPY)
        self.stream("listed", "shop.thinned", READER)
        self.database.sql("""CREATE TABLE _thinned_new LIKE thinned; INSERT INTO _thinned_new SELECT * FROM thinned WHERE id > 1;
                             RENAME TABLE thinned TO _thinned_old, _thinned_new TO thinned""")
        self.assertEqual(self.check_copy("thinned"), [BEGIN, END])
        self.has_gap("listed", "shop.thinned", "left out rows")

    def test_a_copy_follows_a_reset_of_its_offsets_and_new_filters(self):
        self.database.sql("CREATE TABLE reset (id int PRIMARY KEY, n int); INSERT INTO reset VALUES (1, 1), (2, 2); CREATE TABLE added AS SELECT 1 AS id")
        self.stream("reset", config=READER | COPY | {"column.exclude.list": "shop.reset.n"})
        self.stop("reset")
        self.database.sql("DELETE FROM reset WHERE id = 1")
        self.assertEqual(self.lab.worker.delete("/connectors/reset/offsets").status, 200)
        self.resume("reset")
        self.assertEqual(self.rows("reset", 4)[2:], [("t", None), ("r", {"id": 2})])
        self.remove("reset")
        self.database.sql("INSERT INTO reset VALUES (3, 3)")
        self.capture("reset", "shop.reset,shop.added", READER | COPY)
        self.assertEqual(self.check_copy("reset"), [BEGIN, END])
        self.check_copy("reset", "added", has_key=False)
        self.assertEqual(self.gaps("reset"), {})

    def test_validation_names_all_obstacles_at_once(self):
        child = "CREATE TABLE fk_{} (id int PRIMARY KEY, up int, FOREIGN KEY (up) REFERENCES fk_up (id) ON {});"
        self.database.sql("CREATE TABLE fk_up (id int PRIMARY KEY);" + child.format("a", "DELETE CASCADE") + child.format("b", "DELETE SET NULL") + child.format("c", "UPDATE CASCADE"))
        config = self.database.source("fk", "shop.fk_.*") | READER
        error = self.lab.errors(config | COPY | {"skipped.operations": "d", "message.key.columns": "shop.fk_a:up"})["highwater.copy"]
        self.assertRegex(error, "skipped.operations.*No unique index of shop.fk_a")
        self.assertIn("key would show it", str(self.lab.errors(config | EVENTS | {"column.mask.with.8.chars": "shop.fk_a.id"})))
        self.assertEqual(self.lab.errors(config), {})

    def test_a_source_without_optional_settings_is_a_copy(self):
        self.database.sql("""CREATE TABLE usual_up (id int PRIMARY KEY); INSERT INTO usual_up VALUES (1), (2);
                             CREATE TABLE usual (id int PRIMARY KEY, up int, n int DEFAULT 7, day date, at datetime(6), gone int,
                                                 FOREIGN KEY (up) REFERENCES usual_up (id) ON DELETE CASCADE);
                             INSERT INTO usual (id, up) VALUES (1, 1), (2, 1)""")
        self.stream("usual", config=DEFAULT_MODE)
        self.database.sql("INSERT INTO usual VALUES (3, 2, NULL, '0001-01-01', '1970-01-01 00:00:00.000001', 3); DELETE FROM usual_up WHERE id = 1")
        row = {"id": 3, "up": 2, "n": None, "day": -719162, "at": 1}
        self.assertEqual(self.rows("usual", 5)[2:5], [("c", row | {"gone": 3}), ("t", None), ("r", row | {"gone": 3})])
        self.database.sql("ALTER TABLE usual DROP gone")
        self.lab.wait("the row without the column", lambda: self.rows("usual", 6)[-1] == ("r", row))
        self.assertEqual(self.gaps("usual"), {})

    def test_an_event_stream_keeps_running_and_lists_its_gaps(self):
        self.database.sql("""CREATE DATABASE blog; USE blog; CREATE TABLE post (id int); CREATE TABLE tag (id int PRIMARY KEY); INSERT INTO tag VALUES (1), (2);
                             CREATE TABLE note (id int PRIMARY KEY, tag int, FOREIGN KEY (tag) REFERENCES tag (id) ON DELETE CASCADE);
                             CREATE TABLE log (id int); INSERT INTO log VALUES (1)""")
        self.stream("blog", r"blog\..*", READER | {"signal.enabled.channels": "kafka"})
        self.database.sql("USE blog; RENAME TABLE post TO article, log TO journal, tag TO label; DELETE FROM label WHERE id = 2")
        self.wait_for_rereads("blog")
        self.assertIn(("r", {"id": 1}), [(event["op"], event["after"]) for _, event in self.records("blog.blog.label", 1) if event])
        self.remove("blog")
        self.capture("blog", r"blog\..*", READER | {"signal.enabled.channels": "kafka"})
        self.has_gap("blog", "blog.note", "The delete of blog.label", "A foreign key of blog.note")
        self.assertEqual(set(self.gaps("blog")), {"blog.post", "blog.log", "blog.tag", "blog.journal", "blog.note"})
        self.lab.produce("blog-signal", [("blog", {"type": "close-gaps", "data": {}})])
        self.lab.wait("only the foreign key's gap", lambda: set(self.gaps("blog")) == {"blog.note"})

    def test_a_signal_that_fails_does_not_stop_the_stream(self):
        self.database.sql("CREATE TABLE huge (id int PRIMARY KEY, n bigint unsigned); INSERT INTO huge VALUES (1, 1), (2, ~0)")
        self.stream("huge", config=READER | COPY | {"snapshot.mode": "no_data", "signal.enabled.channels": "kafka", "incremental.snapshot.chunk.size": 1})
        self.lab.produce("huge-signal", [("huge", {"type": "execute-snapshot", "data": {"data-collections": ["shop.huge"]}})])
        self.wait_for_log("Aborting the incremental snapshot of shop.huge")
        self.database.sql("INSERT INTO huge VALUES (3, 3)")
        self.assertEqual(self.ids("huge", 2), [1, 3])

    def test_the_stream_goes_on_while_the_server_refuses_the_connection_for_a_signal(self):
        self.database.sql(f"""CREATE TABLE few (id int PRIMARY KEY); CREATE USER locked IDENTIFIED BY '{PASSWORD}';
                              GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO locked""")
        self.stream("few", config={"database.user": "locked", "signal.enabled.channels": "kafka"})
        self.database.sql("INSERT INTO few VALUES (1)")
        self.rows("few", 1)
        self.database.sql("ALTER USER locked ACCOUNT LOCK")
        self.lab.produce("few-signal", [("few", {"type": "execute-snapshot", "data": {"data-collections": ["shop.few"]}})])
        self.lab.wait_for_trouble("few", "incremental snapshot of shop.few")
        self.database.sql("INSERT INTO few VALUES (2)")
        self.assertEqual(self.ids("few", 2), [1, 2])


if __name__ == "__main__":
    unittest.main()
