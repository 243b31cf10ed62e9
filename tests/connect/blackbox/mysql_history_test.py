"""How the MySQL source follows schema changes, and its schema history."""

import json
import unittest

from tests.connect.support.mysql_capture import CaptureTest
from tests.harness.connect.connect_api import produce
from tests.harness.paths import BINARY

ONLY_CAPTURED = {"schema.history.internal.store.only.captured.tables.ddl": "true"}


class History(CaptureTest):
    binary = BINARY

    def test_each_row_has_the_columns_of_its_time(self):
        self.database.sql("CREATE TABLE evolving (id int PRIMARY KEY)")
        self.stream("evolving")
        self.database.sql("ALTER TABLE evolving ADD a int; INSERT INTO evolving VALUES (1, 1); CREATE USER hidden IDENTIFIED BY 'x'")
        self.rows("evolving", 1)
        self.stop("evolving")
        self.database.sql(b"""INSERT INTO evolving VALUES (2, 2); SET NAMES latin1, sql_mode = 'ANSI_QUOTES'; ALTER TABLE evolving CHANGE a "\xe4" int FIRST;
                              INSERT INTO evolving VALUES (30, 3)""")
        self.resume("evolving")
        self.rows("evolving", 3)
        self.stop("evolving")
        self.database.sql("INSERT INTO evolving VALUES (40, 4); DROP TABLE evolving; CREATE TABLE evolving AS SELECT 5 AS id")
        self.resume("evolving")
        self.assertEqual([row for _, row in self.rows("evolving", 5)], [{"id": 1, "a": 1}, {"id": 2, "a": 2}, {"ä": 30, "id": 3}, {"ä": 40, "id": 4}, {"id": 5}])
        changes = [(key, value) for key, value in self.records("evolving", 1) if value["source"]["table"] == "evolving"]
        self.assertEqual([value["tableChanges"][0]["type"] for _, value in changes], ["DROP", "CREATE", "ALTER", "ALTER", "DROP", "CREATE"])
        self.assertEqual((changes[2][0], changes[2][1]["ddl"]), ({"databaseName": "shop"}, "ALTER TABLE evolving ADD a int"))
        self.assertNotIn("hidden", str(self.lab.consume("evolving-schema-history")))

    def test_tables_are_captured_after_a_rename_or_a_change_of_the_filter(self):
        self.database.sql("CREATE TABLE live (id int PRIMARY KEY); CREATE TABLE later (id int PRIMARY KEY)")
        configs = {"whole": {}, "narrow": ONLY_CAPTURED}
        for name, config in configs.items():
            self.stream(name, "shop.live", config | {"snapshot.mode": "no_data"})
        self.database.sql("""CREATE TABLE ghost LIKE live; ALTER TABLE ghost ADD a int; RENAME TABLE live TO old, ghost TO live; ALTER TABLE later ADD b int;
                             INSERT INTO live VALUES (1, 2)""")
        for name in configs:
            self.assertEqual(self.rows(name, 1, "live"), [("c", {"id": 1, "a": 2})])
            self.remove(name)
        self.wait_for_log("shop.ghost became shop.live")
        self.assertNotIn("later", str(self.lab.consume("narrow-schema-history")))
        self.database.sql("INSERT INTO later VALUES (3, 4)")
        for name, config in configs.items():
            self.capture(name, "shop.live,shop.later", config)
            self.assertEqual(self.rows(name, 1, "later"), [("c", {"id": 3, "b": 4})])

    def test_a_table_inherits_the_character_set_of_a_database_that_the_history_lacks(self):
        self.database.sql("CREATE DATABASE western CHARACTER SET latin1")
        self.stream("western", "shop.none", ONLY_CAPTURED | {"database.include.list": "shop"})
        self.remove("western")
        self.database.sql("CREATE TABLE western.t (word text); INSERT INTO western.t VALUES ('Ã¤')")
        self.capture("western", "western.t", ONLY_CAPTURED)
        self.assertEqual(self.records("western.western.t", 1)[0][1]["after"], {"word": "Ã¤"})

    def test_changes_that_the_binlog_lacks_get_a_warning(self):
        self.database.sql("CREATE TABLE parts (id int PRIMARY KEY) PARTITION BY RANGE (id) (PARTITION p VALUES LESS THAN (9)); CREATE TABLE parent (id int PRIMARY KEY)")
        self.stream("parts", "shop.parts,shop.child")
        self.database.sql("ALTER TABLE parts TRUNCATE PARTITION p; CREATE TABLE child (id int, foreign key (id) references parent (id) on delete cascade)")
        self.wait_for_log("TRUNCATE PARTITION has changed the rows of shop.parts")
        self.wait_for_log("A foreign key of shop.child changes its rows")

    def test_rows_without_a_certain_definition_fail_the_task(self):
        self.database.sql("CREATE TABLE unlogged (id int PRIMARY KEY); CREATE TABLE unknown (id int PRIMARY KEY)")
        self.stream("unknown", "shop.none", ONLY_CAPTURED)
        self.remove("unknown")
        self.stream("unlogged", config={"errors.tolerance": "all"})
        self.database.sql("""SET sql_log_bin = 0; ALTER TABLE unlogged ADD n int; SET sql_log_bin = 1; INSERT INTO unlogged VALUES (1, 2);
                             INSERT INTO unknown VALUES (1); ALTER TABLE unknown CHANGE id code int""")
        self.fails("unlogged", "shop.unlogged", "the rows have 2 columns, and the definition has 1")
        self.capture("unlogged", config={"snapshot.mode": "recovery"})
        self.assertEqual(self.rows("unlogged", 1), [("c", {"id": 1, "n": 2})])
        self.capture("unknown", config=ONLY_CAPTURED)
        self.fails("unknown", "The definition of shop.unknown", "the table was changed at binlog.")

    def test_a_lost_or_shortened_history_fails_the_task_until_it_is_recovered(self):
        self.database.sql("CREATE TABLE lost (id int PRIMARY KEY)")
        self.stream("lost")
        self.remove("lost")
        history = [record["payload"] for record in self.lab.consume("lost-schema-history")]
        for topic, records, words in (("empty", [], "has no records"), ("late", history[1:], "lacks a record that"), ("early", history[:-1], "lacks the last record")):
            produce(self.lab.bootstrap, topic, records, "-p", "0")
            self.capture("lost", config={"schema.history.internal.kafka.topic": topic})
            self.fails("lost", f"The schema history topic {topic} {words}", "snapshot.mode=recovery")
        self.database.sql("INSERT INTO lost VALUES (1)")
        recovery = {"schema.history.internal.kafka.topic": "empty", "snapshot.mode": "recovery"}
        self.capture("lost", config=recovery)
        self.assertEqual(self.rows("lost", 1), [("c", {"id": 1})])
        self.remove("lost")
        self.database.sql("ALTER TABLE lost ADD n int; INSERT INTO lost VALUES (2, 2)")
        self.capture("lost", config=recovery | {"schema.history.internal.kafka.topic": "another"})
        self.fails("lost", "cannot be rebuilt, because shop.lost was changed")
        self.capture("lost", config=recovery)
        self.assertEqual(self.rows("lost", 2)[1], ("c", {"id": 2, "n": 2}))

    def test_a_history_that_is_deleted_meanwhile_is_reported_and_created_without_limits(self):
        self.database.sql("CREATE TABLE deleted (id int PRIMARY KEY)")
        self.stream("deleted")
        self.platform.tool("topics", "--delete", "--topic", "deleted-schema-history")
        self.database.sql("ALTER TABLE deleted ADD n int; INSERT INTO deleted VALUES (1, 2)")
        self.assertEqual(self.rows("deleted", 1), [("c", {"id": 1, "n": 2})])
        self.wait_for_log("deleted-schema-history has lost its records")
        self.assertIn("retention.ms=-1", self.platform.tool("topics", "--describe", "--topic", "deleted-schema-history"))
        self.assertNotIn("Topic deleted-schema-history has", self.lab.worker.output)

    def test_a_history_that_will_expire_gets_a_warning(self):
        self.platform.tool("topics", "--create", "--topic", "expiring-schema-history")
        self.stream("expiring")
        self.wait_for_log("Topic expiring-schema-history has retention.ms=604800000, but the connector needs retention.ms=-1")

    def test_an_earlier_offset_gets_the_definitions_of_its_position(self):
        self.database.sql("CREATE TABLE rewound (id int PRIMARY KEY)")
        self.stream("rewound")
        file, position = self.database.position()
        self.database.sql("INSERT INTO rewound VALUES (1); ALTER TABLE rewound ADD n int; INSERT INTO rewound VALUES (2, 2)")
        first = self.rows("rewound", 2)
        self.set_offset("rewound", {"file": file, "pos": position})
        self.resume("rewound")
        self.assertEqual(self.rows("rewound", 4), first * 2)
        self.stop("rewound")
        self.database.sql("INSERT INTO rewound VALUES (3, 3)")
        self.resume("rewound")
        self.assertEqual(self.rows("rewound", 5)[4:], [("c", {"id": 3, "n": 3})])

    def test_a_temporary_table_is_told_from_the_captured_one_of_its_name(self):
        self.database.sql("""CREATE TABLE masked (id int PRIMARY KEY, a int);
                             CREATE PROCEDURE refill() BEGIN CREATE TEMPORARY TABLE scratch (n int); TRUNCATE masked; ALTER TABLE masked CHANGE a c int; END""")
        self.stream("masked", config={"skipped.operations": "none", "highwater.snapshot.altered.tables": "none"})
        with self.database.session() as session:
            session.sql("SET binlog_format = STATEMENT; CREATE TEMPORARY TABLE draft (id int, a int); ALTER TABLE draft RENAME masked")
            self.wait_for_offset("masked")
            self.stop("masked")
            self.resume("masked")
            session.sql("ALTER TABLE masked CHANGE a b int; TRUNCATE masked")
            self.database.sql("INSERT INTO masked VALUES (1, 1)")
            self.assertEqual(self.rows("masked", 1), [("c", {"id": 1, "a": 1})])
            session.sql("INSERT INTO masked VALUES (7, 7)")
            session.sql("RENAME TABLE masked TO draft" if self.database.is_mariadb else "ALTER TABLE masked RENAME draft")
            session.sql("DROP TABLE draft")
            # These statements on the captured table have the flag of those on a temporary one.
            self.database.sql("CALL refill(); INSERT INTO masked VALUES (2, 2)")
            self.assertEqual(self.rows("masked", 3)[1:], [("t", None), ("c", {"id": 2, "c": 2})])
            self.wait_for_offset("masked")
            self.assertNotIn("temporary_tables", self.offset("masked"))
            self.database.sql("DROP TABLE masked")
            session.sql("CREATE TEMPORARY TABLE draft (n int); CREATE TABLE masked LIKE draft")
        self.fails("masked", "shop.masked", "both temporary and other tables")

    def test_debeziums_offset_and_history_are_continued(self):
        history = []
        for ddl in ("CREATE TABLE taken (id int PRIMARY KEY)", "ALTER TABLE taken ADD a int", "ALTER TABLE taken ADD b int"):
            self.database.sql(ddl)
            position = dict(zip(("file", "pos"), self.database.position()))
            history.append({"source": {"server": "taken"}, "position": position, "databaseName": "shop", "ddl": ddl, "tableChanges": []})
        produce(self.lab.bootstrap, "of-debezium", [json.dumps(history[index] | {"ts_ms": time}) for time, index in enumerate((0, 1, 2, 1, 2))], "-p", "0")
        self.stream("taken")
        self.set_offset("taken", history[1]["position"] | {"event": 1, "server_id": 1})
        self.remove("taken")
        self.database.sql("INSERT INTO taken VALUES (1, 2, 3)")
        self.capture("taken", config={"schema.history.internal.kafka.topic": "of-debezium"})
        self.assertEqual(self.rows("taken", 1), [("c", {"id": 1, "a": 2, "b": 3})])
        self.assertNotIn("Took the definition of shop.taken", self.lab.worker.output)


if __name__ == "__main__":
    unittest.main()
