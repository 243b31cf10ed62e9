"""The events of the MySQL source, its snapshots and its keys."""

import json
import re
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.connect.support.mysql_capture import COPY, IS_MARIADB, CaptureTest, numbers
from tests.harness.databases.mysql import MySql
from tests.harness.databases.postgres import PASSWORD
from tests.harness.paths import BINARY, DOCS
from tests.harness.servers import free_port

PAGE = (DOCS / "connect/connectors-mysql.md").read_text(encoding="utf-8")


class Capture(CaptureTest):
    binary = BINARY

    def test_the_documented_user_and_connector_capture_a_table(self):
        self.database.sql("CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1);" + re.search(r"(?s)```sql\n(.*?);\n```", PAGE)[1])
        example = json.loads(re.search(r"(?s)```json\n(.*?)```", PAGE)[1])
        example["config"] |= {"database.hostname": "127.0.0.1", "database.port": str(self.database.port)}
        done = self.platform.command("connector", "create", "-", "--url", self.lab.worker.url, input=json.dumps(example))
        self.lab.names.append(example["name"])
        self.assertEqual((done.returncode, done.stderr), (0, ""))
        self.records("store.shop.orders", 1)
        self.database.sql("INSERT INTO orders VALUES (2)")
        self.assertEqual([event["source"]["connector"] for _, event in self.records("store.shop.orders", 2)], ["mysql"] * 2)

    def test_a_snapshot_and_changes_have_debeziums_envelope(self):
        self.database.sql("CREATE TABLE basic (id int PRIMARY KEY, name varchar(9)); INSERT INTO basic VALUES (1, 'a'), (2, 'b')")
        start = self.database.position()
        self.stream("basic", config={"include.query": "true", "skipped.operations": "none"})
        self.database.sql(f"""SET {"binlog_annotate_row_events" if IS_MARIADB else "binlog_rows_query_log_events"} = ON;
                              UPDATE basic SET name = 'ü'; UPDATE basic SET id = 3 WHERE id = 2; TRUNCATE basic""")
        records = self.records("basic.shop.basic", 8)
        self.assertEqual([(key and key["id"], event and event["op"]) for key, event in records],
                         [(1, "r"), (2, "r"), (1, "u"), (2, "u"), (2, "d"), (2, None), (3, "c"), (None, "t")])
        first, last, _, update = (event for _, event in records[:4])
        self.assertEqual([(event["source"]["snapshot"], event["source"]["file"], event["source"]["pos"]) for event in (first, last)],
                         [("first", *start), ("last", *start)])
        self.assertEqual((update["before"], update["after"]), ({"id": 2, "name": "b"}, {"id": 2, "name": "ü"}))
        source = update["source"]
        self.assertEqual([source[name] for name in ("name", "db", "table", "server_id", "row", "snapshot", "query")],
                         ["basic", "shop", "basic", 1, 1, "false", "UPDATE basic SET name = 'ü'"])
        self.assertIn("Update_rows", self.database.sql(f"SHOW BINLOG EVENTS IN '{source['file']}' FROM {source['pos']} LIMIT 1")[0][2])

    def test_transactions_have_bounds_and_heartbeats_run_their_query(self):
        self.database.sql("CREATE TABLE bounds (id int PRIMARY KEY); CREATE TABLE beats (n int)")
        self.stream("bounds", config={"provide.transaction.metadata": "true", "heartbeat.interval.ms": 100,
                                      "heartbeat.action.query": "INSERT INTO shop.beats VALUES (1)"})
        self.database.sql("BEGIN; INSERT INTO bounds VALUES (1); INSERT INTO bounds VALUES (2); COMMIT")
        begin, end = (value for _, value in self.records("bounds.transaction", 2))
        self.assertEqual((begin["status"], end["event_count"], end["data_collections"]), ("BEGIN", 2, [{"data_collection": "shop.bounds", "event_count": 2}]))
        self.assertEqual([(event["transaction"]["id"], event["transaction"]["total_order"]) for event in self.events("bounds", 2)], [(end["id"], 1), (end["id"], 2)])
        self.records("__debezium-heartbeat.bounds", 2)
        self.assertGreaterEqual(self.database.value("SELECT count(*) FROM beats"), 2)

    def test_snapshot_modes_choose_between_rows_and_changes(self):
        self.database.sql("CREATE TABLE modes (id int PRIMARY KEY); INSERT INTO modes VALUES (1)")
        expected = {"initial_only": "r", "schema_only": "c", "never": "cc", "always": "rc"}
        for mode in expected:
            self.stream(mode, "shop.modes", {"snapshot.mode": mode})
        self.database.sql("INSERT INTO modes VALUES (2)")
        for mode, operations in reversed(expected.items()):
            self.assertEqual("".join(operation for operation, _ in self.rows(mode, len(operations), "modes")), operations, mode)
        self.stop("always")
        self.database.sql("DELETE FROM modes WHERE id = 1; ALTER TABLE modes ADD n int")
        self.resume("always")
        self.assertEqual(self.rows("always", 5, "modes")[2:], [("r", {"id": 2, "n": None}), ("d", None)])

    def test_a_snapshot_takes_a_query_and_older_keys(self):
        self.database.sql("CREATE TABLE chosen (id int PRIMARY KEY, big text NOT NULL, flag tinyint(1), card text); INSERT INTO chosen VALUES (1, '', 0, ''), (2, '', 1, '')")
        self.capture("chosen", config={
            "topic.prefix": None, "database.server.name": "chosen", "table.include.list": None, "table.whitelist": "shop.chosen", "database.whitelist": "shop",
            "column.blacklist": "shop.chosen.card", "database.history.kafka.topic": "older", "database.history.kafka.bootstrap.servers": "unused",
            "converters": "boolean", "boolean.type": "io.debezium.connector.binlog.converters.TinyIntOneToBooleanConverter",
            "snapshot.select.statement.overrides": "shop.chosen", "snapshot.select.statement.overrides.shop.chosen": "SELECT flag, id FROM chosen WHERE id > 1;"})
        self.assertEqual(json.dumps(self.rows("chosen", 1)), '[["r", {"id": 2, "big": null, "flag": true}]]')
        self.assertEqual(self.records("older", 1)[0][1]["source"], {"server": "chosen"})

    def test_a_snapshot_reads_tables_that_resemble_a_sequence_or_a_system_table(self):
        self.database.sql("""CREATE TABLE similar (id int) COMMENT 'SEQUENCE=1 comes first'; INSERT INTO similar VALUES (1);
                             CREATE DATABASE Sys; CREATE TABLE Sys.t (id int); INSERT INTO Sys.t VALUES (1)""")
        self.stream("similar", "shop.similar,Sys.t")
        self.database.sql("INSERT INTO similar VALUES (2); INSERT INTO Sys.t VALUES (2)")
        self.assertEqual([self.records(topic, 1)[0][1]["op"] for topic in ("similar.shop.similar", "similar.Sys.t")], ["r", "r"])

    def test_validation_names_the_setting_of_a_failed_login_or_a_missing_table(self):
        config = self.database.source("named", "shop.absent")
        self.assertIn("shop.absent", self.lab.warnings(config)["table.include.list"])
        self.assertIn("database.password", self.lab.warnings(config | {"database.password": "mistyped"}))
        self.assertIn("database.port may be wrong", self.lab.warnings(config | {"database.port": free_port()})["database.hostname"])
        self.assertIn("write DATABASE.named", self.lab.errors(config | {"table.include.list": "named"})["table.include.list"])

    def test_the_query_of_a_snapshot_may_quote_its_table_and_gets_a_warning_if_it_has_none(self):
        self.database.sql("CREATE TABLE quoted (id int PRIMARY KEY); INSERT INTO quoted VALUES (1), (2)")
        key = "snapshot.select.statement.overrides"
        self.stream("quoted", config={key: "`shop`.`quoted`,shop.typo", f"{key}.`shop`.`quoted`": "SELECT 2 AS id", f"{key}.shop.typo": "SELECT 1"})
        self.assertEqual(self.ids("quoted", 1), [2])
        self.wait_for_log(f"{key} has no effect for shop.typo")

    def test_an_update_that_logs_only_the_changed_values_of_the_new_row_is_complete(self):
        self.database.sql("CREATE TABLE sparse (id int, n int, PRIMARY KEY (id, n))")
        self.stream("sparse")
        # With all columns in the key, these are the images of MariaDB 11.4's FULL_NODUP.
        self.database.sql("INSERT INTO sparse VALUES (1, 1), (2, 1); SET binlog_row_image = 'MINIMAL'; UPDATE sparse SET n = 5")
        self.assertEqual(self.rows("sparse", 8)[2:], [("d", None), ("c", {"id": 1, "n": 5}), ("d", None), ("c", {"id": 2, "n": 5})])

    def test_no_commit_is_missed_however_the_snapshot_locks(self):
        self.database.sql(f"""CREATE TABLE busy (id int PRIMARY KEY); INSERT INTO busy SELECT n FROM {numbers(2000)};
                              CREATE USER unlocked IDENTIFIED BY '{PASSWORD}'; GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO unlocked;
                              CREATE USER locker IDENTIFIED BY '{PASSWORD}'; GRANT SELECT, LOCK TABLES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO locker""")
        configs = {"minimal": {}, "none": {"snapshot.locking.mode": "none"}, "extended": {"snapshot.locking.mode": "extended", "database.user": "locker"},
                   "unlocked": {"database.user": "unlocked"}, "locker": {"database.user": "locker"}}
        last = 2000
        with self.database.session() as session:
            for name, config in configs.items():
                self.capture(name, "shop.busy", config)

                def write(name=name):
                    nonlocal last
                    session.sql("".join(f"INSERT INTO busy VALUES ({last + n});" for n in range(1, 21)))
                    last += 20
                    return (offset := self.offset(name)) and "snapshot" not in offset

                self.lab.wait(f"the snapshot of {name}", write, interval=0)
        self.database.sql("INSERT INTO busy VALUES (0)")
        for name in configs:
            ids = self.lab.wait(f"the last row of {name}", lambda name=name: (ids := [row["id"] for _, row in self.rows(name, 1, "busy")])[-1] == 0 and ids)
            is_exact = IS_MARIADB or name not in ("none", "unlocked")
            self.assertEqual(sorted(ids if is_exact else set(ids)), list(range(last + 1)), name)

    def test_a_commit_that_is_in_the_binlog_but_not_yet_visible_is_not_missed(self):
        role = "master" if IS_MARIADB else "source"
        for name, server in [("late", self.database), *([] if IS_MARIADB else [("late_gtid", self.enterContext(MySql(gtids=True)))])]:
            if not IS_MARIADB:
                server.sql("INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'")
            server.sql("CREATE TABLE late (id int PRIMARY KEY)")
            start, setting = server.position(), f"GLOBAL rpl_semi_sync_{role}"
            server.sql(f"SET {setting}_wait_point = AFTER_SYNC, {setting}_timeout = 600000, {setting}_enabled = ON")
            with ThreadPoolExecutor() as pool:
                try:
                    insert = pool.submit(server.sql, "INSERT INTO late VALUES (1)")
                    self.lab.wait("the binlog", lambda server=server, start=start: server.position() > start)
                    self.stream(name, "shop.late", {"snapshot.locking.mode": "none"}, server)
                    self.assertFalse(insert.done())
                finally:
                    server.sql(f"SET {setting}_enabled = OFF")
            self.assertEqual(self.rows(name, 1, "late"), [("c", {"id": 1})])
            self.remove(name)

    def test_a_table_without_transactions_and_one_with_versions_are_captured(self):
        self.database.sql("CREATE TABLE plain (id int PRIMARY KEY) ENGINE = MyISAM; INSERT INTO plain VALUES (1)")
        self.stream("plain", "shop.plain,shop.versions")
        self.database.sql("BEGIN; INSERT INTO plain VALUES (2); ROLLBACK")
        self.assertEqual(self.ids("plain", 2), [1, 2])
        self.wait_for_log("shop.plain is not transactional")
        if IS_MARIADB:
            self.database.sql("""CREATE TABLE versions (id int PRIMARY KEY, n int) WITH SYSTEM VERSIONING; INSERT INTO versions VALUES (1, 1);
                                 UPDATE versions SET n = 2; DELETE FROM versions; DELETE HISTORY FROM versions; INSERT INTO versions VALUES (2, 1)""")
            self.assertEqual([operation for operation, _ in self.rows("plain", 5, "versions")], ["c", "u", "d", "c"])

    def test_a_new_column_with_a_default_needs_neither_gtids_nor_a_signal_table(self):
        self.database.sql("CREATE TABLE grown (id int PRIMARY KEY)")
        self.stream("grown", config={"skipped.operations": "none"})
        self.database.sql("ALTER TABLE grown ADD n int NOT NULL DEFAULT 7; INSERT INTO grown (id) VALUES (1)")
        self.assertEqual(self.rows("grown", 1)[0], ("c", {"id": 1, "n": 7}))
        self.wait_for_log("shop.grown has rows that were not sent")

    def test_a_listed_table_that_the_user_cannot_see_is_a_gap_or_prevents_a_copy(self):
        self.database.sql(f"""CREATE TABLE seen (id int); CREATE TABLE unseen (id int); CREATE USER narrow IDENTIFIED BY '{PASSWORD}';
                              GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO narrow; GRANT SELECT ON shop.seen TO narrow""")
        config = self.database.source("seen", "shop.seen,shop.unseen") | {"database.user": "narrow"}
        self.assertIn("would leave out shop.unseen", self.lab.errors(config | COPY)["highwater.copy"])
        self.stream("seen", config=config)
        self.has_gap("seen", "shop.unseen", "would leave out shop.unseen")
        self.wait_for_log("No known table matches shop.unseen")
        self.assertNotIn("No known table matches shop.seen", self.lab.worker.output)

    def test_the_session_of_a_paused_snapshot_may_be_idle_for_an_hour(self):
        self.database.sql("CREATE TABLE idle (id bigint)")
        key = "snapshot.select.statement.overrides"
        self.stream("idle", config={"database.initial.statements": "SET wait_timeout = 30", key: "shop.idle", f"{key}.shop.idle": "SELECT @@wait_timeout AS id"})
        self.assertEqual(self.ids("idle", 1), [3600])

    def test_a_transform_turns_the_rows_of_a_snapshot_into_inserts(self):
        self.database.sql("CREATE TABLE inserts (id int PRIMARY KEY); INSERT INTO inserts VALUES (1)")
        self.stream("inserts", config={"transforms": "a", "transforms.a.type": "io.debezium.connector.mysql.transforms.ReadToInsertEvent"})
        self.database.sql("DELETE FROM inserts")
        self.assertEqual(self.rows("inserts", 3), [("c", {"id": 1}), ("d", None)])

    def test_a_large_row_fails_the_task_until_both_limits_are_raised(self):
        self.database.sql("CREATE TABLE large (id int PRIMARY KEY, data longblob)")
        self.stream("large")
        self.database.sql("INSERT INTO large VALUES (1, repeat(X'00FF80', 1000000))")
        self.fails("large", "producer.override.max.request.size and the topic's max.message.bytes")
        self.platform.tool("topics", "--create", "--topic", "raised", "--config", "max.message.bytes=5000000")
        self.capture("large", config={"producer.override.max.request.size": 5000000, "transforms": "a", "transforms.a.regex": "large.shop.large",
                                      "transforms.a.type": "org.apache.kafka.connect.transforms.RegexRouter", "transforms.a.replacement": "raised"})
        self.assertTrue(self.records("raised", 1)[0][1]["after"]["data"] == "AP+A" * 1000000)

    def test_wrong_and_unsupported_keys_are_refused(self):
        config = self.database.source("keys", "shop.t") | {"driver.serverTimezone": "UTC", "driver.characterEncoding": "UTF-8", "driver.useSSL": "false"}
        self.assertEqual(self.lab.errors(config), {})
        for key, value in [("database.hostname", "/var/run/mysqld.sock"), ("database.server.id", 0), ("database.ssl.truststore", "/etc/hostname"),
                           ("database.useSSL", "true"), ("gtid.source.excludes", "a"), ("converters", "own"), ("snapshot.mode", "custom"),
                           ("time.precision.mode", "adaptive"), ("schema.history.internal.kafka.topic", "keys"), ("database.include.list", "("),
                           ("driver.allowLoadLocalInfile", "true"), ("driver.useSSL", "true"), ("column.exclude.lis", "x")]:
            self.assertEqual(list(self.lab.errors(config | {key: value})), [key])


if __name__ == "__main__":
    unittest.main()
