"""Where the binlog leaves a doubt or lacks rows, the MySQL source asks the server, sends the rows itself, or lists a gap."""

import json
import unittest

from tests.connect.support.mysql_capture import COPY, DEFAULT_MODE, IS_MARIADB, CaptureTest
from tests.harness.databases.postgres import PASSWORD
from tests.harness.paths import BINARY

ONLY_CAPTURED = {"schema.history.internal.store.only.captured.tables.ddl": "true"}
TRUNCATES = {"skipped.operations": "none"}
ACCEPT = "highwater.incomplete.tables"
STATEMENTS = "SET binlog_format = STATEMENT;"


class Gaps(CaptureTest):
    binary = BINARY

    def test_create_table_if_not_exists_counts_only_if_it_has_created_the_table(self):
        create = "CREATE TABLE IF NOT EXISTS {} (id int PRIMARY KEY, price int, cost int);"
        self.database.sql(create.format("priced") + "ALTER TABLE priced MODIFY cost int AFTER id")
        self.stream("priced", "shop.none", ONLY_CAPTURED)
        self.remove("priced")
        # MariaDB logs nothing for a table that exists, unless it is a replica.
        repeated = "SET sql_log_bin = 0; RENAME TABLE priced TO aside; SET sql_log_bin = 1; {} SET sql_log_bin = 0; DROP TABLE priced; RENAME TABLE aside TO priced"
        self.database.sql((repeated if IS_MARIADB else "{}").format(create.format("priced")))
        self.database.sql(f"""INSERT INTO priced (id, price, cost) VALUES (1, 100, 60);
                              {create.format("fresh")} INSERT INTO fresh VALUES (1, 100, 60); ALTER TABLE fresh MODIFY cost int AFTER id""")
        config = ("priced", "shop.priced,shop.fresh,shop.brief", ONLY_CAPTURED)
        self.capture(*config)
        for table in ("priced", "fresh"):
            self.assertEqual(self.rows("priced", 1, table), [("c", {"id": 1, "price": 100, "cost": 60})])
        # After a start that has found no unknown table, the history is enough.
        for statements in ("INSERT INTO fresh VALUES (2, 0, 0)", create.format("brief") + "INSERT INTO brief VALUES (1, 2, 3); DROP TABLE brief"):
            self.wait_for_offset("priced")
            self.stop("priced")
            self.database.sql(statements)
            self.resume("priced")
        self.assertEqual(self.rows("priced", 1, "brief"), [("c", {"id": 1, "price": 2, "cost": 3})])

    def test_a_history_of_an_earlier_release_is_checked_against_the_server(self):
        self.database.sql("CREATE TABLE misled (id int PRIMARY KEY, price int, cost int)")
        self.stream("misled", config=TRUNCATES)
        self.stop("misled")
        self.set_offset("misled", {name: value for name, value in self.offset("misled").items() if name != "history_filter"})
        self.database.sql("SET sql_log_bin = 0; ALTER TABLE misled MODIFY cost int AFTER id; SET sql_log_bin = 1; INSERT INTO misled VALUES (1, 60, 100)")
        self.resume("misled")
        self.fails("misled", "different columns for shop.misled", "snapshot.mode=recovery")
        self.capture("misled", config={"snapshot.mode": "recovery"})
        self.assertEqual(self.rows("misled", 1), [("c", {"id": 1, "price": 100, "cost": 60})])

    def test_tables_with_one_topic_fail_a_copy_unless_their_names_are_escaped(self):
        self.database.sql("CREATE DATABASE cn; CREATE TABLE cn.订单 (id int PRIMARY KEY); INSERT INTO cn.订单 VALUES (1)")
        self.stream("names", r"cn\..*", COPY)
        self.database.sql("CREATE TABLE cn.用户 (id int PRIMARY KEY); INSERT INTO cn.用户 VALUES (2)")
        self.fails("names", "cn.订单 and cn.用户 have the same topic, names.cn.__")
        self.capture("both", r"cn\..*")
        self.has_gap("both", "cn.订单", "have the same topic", "topic.naming.strategy")
        self.remove("both")
        self.database.sql("CREATE TABLE cn.`a_éЖ` (id int); INSERT INTO cn.`a_éЖ` VALUES (3)")
        self.capture("escaped", r"cn\..*", {"topic.naming.strategy": "io.debezium.schema.DefaultUnicodeTopicNamingStrategy"})
        for row, table in enumerate(("_u8ba2_u5355", "_u7528_u6237", "a_u005f_u00e9_u416"), 1):
            self.assertEqual([event["after"] for _, event in self.records(f"escaped.cn.{table}", 1)], [{"id": row}])

    def test_a_table_that_is_dropped_or_replaced_is_truncated_and_gets_its_new_rows(self):
        self.database.sql("""CREATE TABLE loaded (id int PRIMARY KEY); INSERT INTO loaded VALUES (1), (2);
                             CREATE TABLE rebuilt LIKE loaded; INSERT INTO rebuilt VALUES (3)""")
        self.stream("loaded", config=TRUNCATES)
        self.database.sql("DROP TABLE IF EXISTS loaded; CREATE TABLE loaded (id int PRIMARY KEY); INSERT INTO loaded VALUES (1)")
        self.assertEqual(self.rows("loaded", 4)[2:], [("t", None), ("c", {"id": 1})])
        self.database.sql("RENAME TABLE loaded TO swap, rebuilt TO loaded, swap TO rebuilt")
        self.assertEqual(self.rows("loaded", 6)[4:], [("t", None), ("r", {"id": 3})])
        self.database.sql("""CREATE TABLE _loaded_gho LIKE loaded; INSERT INTO _loaded_gho SELECT * FROM loaded;
                             RENAME TABLE loaded TO _loaded_del, _loaded_gho TO loaded""")
        self.assertEqual(self.rows("loaded", 8)[6:], [("t", None), ("r", {"id": 3})])
        self.database.sql("CREATE TABLE keyless (id int); INSERT INTO keyless VALUES (5); DROP TABLE loaded; ALTER TABLE keyless RENAME loaded")
        self.assertEqual(self.rows("loaded", 11)[8:], [("t", None), ("t", None), ("r", {"id": 5})])

    def test_a_listed_table_is_read_again_when_alter_table_changes_its_values(self):
        self.database.sql("CREATE TABLE altered (id int PRIMARY KEY, a decimal(5, 2), b varchar(5)); INSERT INTO altered VALUES (1, 1.25, 'x')")
        self.stream("altered", config={"highwater.snapshot.altered.tables": "shop.altered", "decimal.handling.mode": "string"})
        self.database.sql("ALTER TABLE altered MODIFY b varchar(9), MODIFY id bigint; UPDATE altered SET b = 'y'")
        self.wait_for_offset("altered")
        self.assertNotIn("shop.altered has rows that were not sent", self.lab.worker.output)
        for count, (change, row) in enumerate((("MODIFY a decimal(5, 1)", {"a": "1.3", "b": "y"}), ("RENAME COLUMN b TO c", {"a": "1.3", "c": "y"}),
                                               ("DROP a, ADD a int", {"a": None, "c": "y"})), 3):
            self.database.sql(f"ALTER TABLE altered {change}")
            self.assertEqual(self.rows("altered", count)[count - 1], ("r", {"id": 1} | row))

    def test_a_source_that_sends_truncates_reads_a_table_again_after_ddl_that_changes_its_rows(self):
        self.database.sql("CREATE TABLE kept (id int PRIMARY KEY, a int); INSERT INTO kept VALUES (1, 7), (2, 7)")
        self.stream("kept", config=TRUNCATES)
        swap = """CREATE TABLE _kept_new LIKE kept; ALTER TABLE _kept_new {}; INSERT IGNORE INTO _kept_new SELECT * FROM kept ORDER BY id;
                  RENAME TABLE kept TO _kept_old, _kept_new TO kept; DROP TABLE _kept_old"""
        expected = [("r", {"id": n, "a": 7}) for n in (1, 2)]
        for statements, events in (("ALTER TABLE kept CHANGE a b int", [("r", {"id": n, "b": 7}) for n in (1, 2)]),
                                   (swap.format("CHANGE b c int"), [("t", None), *(("r", {"id": n, "c": 7}) for n in (1, 2))]),
                                   (swap.format("ADD UNIQUE (c)"), [("t", None), ("r", {"id": 1, "c": 7})]),
                                   ("ALTER TABLE kept DROP c; ALTER TABLE kept ADD c int", [("r", {"id": 1, "c": None})])):
            self.database.sql(statements)
            expected += events
            self.assertEqual(self.rows("kept", len(expected)), expected)
            self.wait_for_rereads("kept")

    def test_a_foreign_key_counts_until_the_stream_has_passed_its_drop(self):
        key = "CONSTRAINT {0} FOREIGN KEY ({0}) REFERENCES {0} (id) ON DELETE CASCADE"
        self.database.sql(f"""CREATE TABLE pa (id int PRIMARY KEY); CREATE TABLE pb LIKE pa; INSERT INTO pa VALUES (1), (2); INSERT INTO pb VALUES (1), (2);
                              CREATE TABLE freed (id int PRIMARY KEY, pa int, pb int, {key.format("pa")}, {key.format("pb")})""")
        self.stream("freed")
        self.has_gap("freed", "shop.freed", "A foreign key of shop.freed")
        self.stop("freed")
        self.database.sql("""ALTER TABLE freed DROP FOREIGN KEY pa; DELETE FROM pa WHERE id = 2; INSERT INTO freed VALUES (1, 1, 1);
                             DELETE FROM pb WHERE id = 1; ALTER TABLE freed DROP FOREIGN KEY pb""")
        self.resume("freed")
        self.has_gap("freed", "shop.freed", "The delete of shop.pb")

    def test_a_dropped_table_is_not_truncated_if_a_consumer_would_apply_that_to_others(self):
        self.database.sql("CREATE TABLE shard1 (id int PRIMARY KEY); CREATE TABLE shard2 LIKE shard1")
        self.stream("shard", "shop.shard.", TRUNCATES | {"highwater.merged.tables": "true"})
        self.database.sql("DROP TABLE shard1")
        self.fails("shard", "shop.shard1 was dropped", "highwater.merged.tables", ACCEPT)

    def test_a_source_that_only_asks_for_truncate_events_starts_with_a_cascading_key(self):
        self.database.sql("""CREATE TABLE shelf (id int PRIMARY KEY); INSERT INTO shelf VALUES (1), (2);
                             CREATE TABLE jar (id int PRIMARY KEY, FOREIGN KEY (id) REFERENCES shelf (id) ON DELETE CASCADE); INSERT INTO jar VALUES (1), (2)""")
        self.stream("jar", config=TRUNCATES)
        self.database.sql("DELETE FROM shelf WHERE id = 1")
        self.assertEqual(self.rows("jar", 4)[2:], [("t", None), ("r", {"id": 2})])

    def test_a_change_of_a_parent_counts_only_if_a_foreign_key_can_pass_it_on(self):
        self.database.sql("""CREATE TABLE land (id int PRIMARY KEY, n int); INSERT INTO land VALUES (1, 0), (2, 0), (3, 0), (4, 0);
                             CREATE TABLE town (id int PRIMARY KEY, land int, n int, FOREIGN KEY (land) REFERENCES land (id) ON DELETE CASCADE);
                             CREATE TABLE street (id int PRIMARY KEY, town int, CONSTRAINT k FOREIGN KEY (town) REFERENCES town (id) ON UPDATE CASCADE);
                             INSERT INTO town VALUES (1, 1, 0); INSERT INTO street VALUES (1, 1)""")
        self.stream("street", config=COPY)
        expected = [("r", 1, 1)]
        for statements, events in (
                ("UPDATE town SET n = 1; UPDATE land SET id = 9 WHERE id = 2; DELETE FROM land WHERE id = 4; INSERT INTO street VALUES (2, 1)", [("c", 2, 1)]),
                ("UPDATE town SET id = 2", [("t",), ("r", 1, 2), ("r", 2, 2)]),
                ("ALTER TABLE street DROP FOREIGN KEY k; DELETE FROM land WHERE id = 3", []),
                ("""ALTER TABLE street ADD FOREIGN KEY (town) REFERENCES town (id) ON DELETE SET NULL;
                    SET foreign_key_checks = 0; DELETE FROM land WHERE id = 9""", []),
                ("DELETE FROM land", [("t",), ("r", 1, None), ("r", 2, None)])):
            self.database.sql(statements)
            self.wait_for_rereads("street")
            expected += events
            self.assertEqual([(operation, *(row or {}).values()) for operation, row in self.rows("street", len(expected))], expected)

    def test_a_statement_on_a_temporary_table_from_before_the_start_is_checked_against_the_server(self):
        self.database.sql("CREATE TABLE hidden (id int PRIMARY KEY, a varchar(20), b varchar(20))")
        with self.database.session() as session, self.database.session() as other:
            for one in (session, other):
                one.sql(f"{STATEMENTS} CREATE TEMPORARY TABLE hidden (id int PRIMARY KEY, a varchar(20), b varchar(20))")
            self.stream("hidden", config=TRUNCATES)
            self.stop("hidden")
            session.sql("ALTER TABLE hidden MODIFY b varchar(20) AFTER id; ALTER TABLE hidden DROP a; TRUNCATE hidden")
            self.database.sql("INSERT INTO hidden VALUES (1, 'a', 'b'); ALTER TABLE hidden ADD c int")
            self.resume("hidden")
            self.assertEqual(self.rows("hidden", 1), [("c", {"id": 1, "a": "a", "b": "b"})])
            other.sql("TRUNCATE hidden")
            self.assertEqual(self.rows("hidden", 3)[1:], [("t", None), ("r", {"id": 1, "a": "a", "b": "b", "c": None})])
            self.stop("hidden")
            other.sql("ALTER TABLE hidden MODIFY b varchar(20) AFTER id")
            self.database.sql("DROP TABLE hidden")
            self.resume("hidden")
            self.fails("hidden", "either shop.hidden or a temporary table")

    def test_a_logged_statement_is_a_gap_only_if_it_can_write_a_captured_table(self):
        self.database.sql(f"""SET GLOBAL log_bin_trust_function_creators = 1;
            CREATE TABLE written (id int PRIMARY KEY, m int); CREATE TABLE report (k int, n int); INSERT INTO report VALUES (1, 0), (1, 0);
            CREATE TABLE fired (n int); CREATE TRIGGER fire AFTER INSERT ON fired FOR EACH ROW INSERT INTO written VALUES (100, 0);
            CREATE VIEW seen AS SELECT * FROM written; CREATE FUNCTION put() RETURNS int BEGIN INSERT INTO written VALUES (101, 0); RETURN 1; END;
            CREATE USER reader IDENTIFIED BY '{PASSWORD}'; GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO reader""")
        self.stream("written")
        self.database.sql(f"""INSERT INTO written VALUES (1, 0); {STATEMENTS} UPDATE report r JOIN written t ON t.id = r.k SET r.n = 1;
                              UPDATE written, report SET n = 2 WHERE id = k; DELETE r FROM report r JOIN written ON id = k""")
        self.database.sql("INSERT INTO written VALUES (2, 0)")
        self.assertEqual(self.ids("written", 2), [1, 2])
        self.assertNotIn("change of shop.report", self.lab.worker.output)
        self.remove("written")
        for number, (statement, words, config) in enumerate((
                ("INSERT INTO fired VALUES (1)", "it has triggers", {}), ("UPDATE seen SET m = 1", "it is a view", {}),
                ("INSERT INTO report VALUES (put(), 0)", "the stored function put", {}), ("UPDATE report, written SET m = 2", "shop.written at", {}),
                ("DELETE FROM report", "the TRIGGER privilege", {"database.user": "reader"}))):
            self.stream(f"logged{number}", "shop.written", config | {"snapshot.mode": "no_data"})
            self.database.sql(STATEMENTS + statement)
            self.has_gap(f"logged{number}", "shop.written" if words == "shop.written at" else "*", "as a statement", words)
            self.remove(f"logged{number}")

    def test_the_statement_that_empties_a_memory_table_is_a_truncate(self):
        self.database.sql("CREATE TABLE volatile (id int PRIMARY KEY) ENGINE = MEMORY; INSERT INTO volatile VALUES (1)")
        self.stream("volatile", config=TRUNCATES)
        self.database.sql(f"{STATEMENTS} DELETE FROM `shop`.`volatile`")
        self.assertEqual(self.rows("volatile", 2)[1:], [("t", None)])

    def test_a_column_that_is_redefined_as_bool_keeps_its_type_also_after_a_restart(self):
        self.database.sql("CREATE TABLE flagged (id int PRIMARY KEY, ok bool)")
        self.stream("flagged")
        self.database.sql("ALTER TABLE flagged MODIFY ok bool NOT NULL DEFAULT 0, ADD fresh bool; INSERT INTO flagged VALUES (1, 1, 1)")
        self.rows("flagged", 1)
        self.stop("flagged")
        self.resume("flagged")
        self.database.sql("INSERT INTO flagged VALUES (2, 1, 1)")
        self.assertEqual([json.dumps([row["ok"], row["fresh"]]) for _, row in self.rows("flagged", 2)], ["[1, true]"] * 2)

    def test_a_date_with_a_zero_part_is_a_bad_record_for_a_copy_and_otherwise_a_gap(self):
        self.database.sql("CREATE TABLE born (id int PRIMARY KEY, d date NOT NULL)")
        self.stream("born", config=COPY)
        self.stream("lenient", "shop.born")
        self.database.sql("SET sql_mode = ''; INSERT INTO born VALUES (1, '1987-05-00')")
        self.fails("born", "shop.born", "the column d", "is zero")
        self.assertEqual(self.rows("lenient", 1, "born"), [("c", {"id": 1, "d": 0})])
        self.has_gap("lenient", "shop.born", "the column d", "is zero")

    def test_a_zero_date_is_a_gap_unless_it_is_accepted(self):
        self.database.sql("""SET sql_mode = ''; CREATE TABLE zero1 (id int PRIMARY KEY, d date NOT NULL, t datetime, s timestamp NULL); CREATE TABLE zero2 LIKE zero1;
                             INSERT INTO zero1 VALUES (1, 0, 0, 0); CREATE TABLE zero3 LIKE zero1; INSERT INTO zero3 VALUES (1, '1970-01-01', NULL, NULL)""")
        self.stream("zero", "shop.zero.", DEFAULT_MODE)
        self.stream("nulled", "shop.zero.", DEFAULT_MODE | {"driver.zeroDateTimeBehavior": "CONVERT_TO_NULL"})
        self.database.sql("SET sql_mode = ''; INSERT INTO zero3 SELECT 2, d, t, s FROM zero3; INSERT INTO zero2 SELECT * FROM zero1")
        for table in ("shop.zero1", "shop.zero2"):
            self.has_gap("zero", table, "1970-01-01 where the column d", "null where the column t", "null where the column s", "CONVERT_TO_NULL")
        self.assertNotIn("shop.zero3", self.gaps("zero"))
        self.assertEqual(self.rows("nulled", 1, "zero2"), [("c", {"id": 1, "d": 0, "t": None, "s": None})])
        self.wait_for_offset("nulled")
        self.assertNotIn("gaps", self.offset("nulled"))

    def test_without_a_copy_neither_temporary_tables_nor_a_key_that_does_not_fit_stop_the_stream(self):
        self.database.sql("CREATE TABLE lax (d date PRIMARY KEY)")
        self.stream("lax", "shop.lax.*")
        with self.database.session() as session:
            session.sql(STATEMENTS + "".join(f"CREATE TEMPORARY TABLE s{n} (n int) ENGINE = MEMORY;" for n in range(1002)) + "CREATE TABLE lax2 LIKE s999")
            self.database.sql("SET sql_mode = ''; INSERT INTO lax VALUES ('1987-05-00')")
            self.assertEqual(self.records("lax.shop.lax", 1)[0][0], {"d": 0})
        self.has_gap("lax", "shop.lax", "the column d")
        self.has_gap("lax", "shop.lax2", "both temporary and other tables")

    def test_the_temporary_tables_of_a_crashed_server_are_forgotten(self):
        self.stream("crashed")
        with self.database.session() as session:
            session.sql(f"{STATEMENTS} CREATE TEMPORARY TABLE crashed (n int)")
            self.lab.wait("the temporary table", lambda: "temporary_tables" in self.offset("crashed"))
            self.database.kill()
        self.database.start()
        self.lab.wait("its end", lambda: "temporary_tables" not in self.offset("crashed"))

    def test_a_year_that_the_adjuster_changes_is_a_gap_of_a_copy(self):
        self.database.sql("CREATE TABLE aged1 (id int PRIMARY KEY, d date); CREATE TABLE aged2 LIKE aged1; INSERT INTO aged1 VALUES (1, '0001-01-01')")
        self.stream("aged", "shop.aged.", COPY | {"enable.time.adjuster": "true"})
        self.database.sql("INSERT INTO aged2 SELECT * FROM aged1")
        for table in ("shop.aged1", "shop.aged2"):
            self.has_gap("aged", table, "enable.time.adjuster=false")

    def test_the_offset_tells_sinks_of_a_key_that_rows_share(self):
        self.database.sql("CREATE TABLE teamed (id int PRIMARY KEY, team int)")
        self.stream("teamed", config=DEFAULT_MODE | {"message.key.columns": "shop.teamed:team"})
        self.lab.wait("the key's gap", lambda: "No unique index of shop.teamed" in self.offset("teamed").get("key_gaps", ""))
        self.assertEqual(self.gaps("teamed"), {})
        self.database.sql("CREATE UNIQUE INDEX one ON teamed (team)")
        self.has_gap("teamed", "shop.teamed", "did not identify its rows")
        self.lab.wait("the end of the key's gap", lambda: "key_gaps" not in self.offset("teamed"))

    def test_a_key_has_those_of_message_key_columns_that_exist(self):
        self.database.sql("CREATE TABLE own1 (id int PRIMARY KEY, tenant int); CREATE TABLE own2 (id int); CREATE TABLE own3 (code int PRIMARY KEY);"
                          "INSERT INTO own1 VALUES (1, 7); INSERT INTO own2 VALUES (2); INSERT INTO own3 VALUES (3)")
        self.capture("own", "shop.own.", {"message.key.columns": "shop.(.*):tenant,id"})
        self.assertEqual([self.records(f"own.shop.own{n}", 1)[0][0] for n in (1, 2, 3)], [{"tenant": 7, "id": 1}, {"id": 2}, {"code": 3}])
        self.wait_for_log("names tenant, which is not a column of shop.own2")

    def test_a_signal_with_keys_reads_their_rows_and_deletes_those_without_one(self):
        self.database.sql("""CREATE TABLE fixed (word varchar(9) CHARACTER SET latin1, raw varbinary(4), at datetime NOT NULL, n int, PRIMARY KEY (word, raw));
                             INSERT INTO fixed VALUES ('é', X'00FF', NOW(), 1), ('ABC', '', NOW(), 2), ('other', '', NOW(), 3)""")
        self.stream("fixed", config={"snapshot.mode": "no_data", "signal.enabled.channels": "kafka", "incremental.snapshot.chunk.size": 1})
        keys = {"columns": ["raw", "word"], "values": [["\\x00ff", "é"], ["\\x", "abc"], ["\\x01", "it's"]]}
        self.lab.produce("fixed-signal", [("fixed", {"type": "execute-snapshot", "data": {"data-collections": ["shop.fixed"], "keys": keys}})])
        self.wait_for_log("snapshot of shop.fixed is complete")
        self.assertEqual([(key["word"], event and event["op"]) for key, event in self.records("fixed.shop.fixed", 6)],
                         [("abc", "d"), ("abc", None), ("it's", "d"), ("it's", None), ("ABC", "r"), ("é", "r")])


if __name__ == "__main__":
    unittest.main()
