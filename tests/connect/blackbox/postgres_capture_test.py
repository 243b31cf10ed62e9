"""Which tables, rows, columns, keys and values the PostgreSQL source sends."""

import base64
import unittest

from tests.connect.support.postgres_capture import DEFAULT_MODE, EVENTS, STRICT, CaptureTest, large
from tests.harness.databases.postgres import PASSWORD
from tests.harness.paths import BINARY

PLACEHOLDER = "__debezium_unavailable_value"
EXISTING = {"publication.autocreate.mode": "disabled"}


def partitioned(name):
    return f"""CREATE TABLE {name} (id int PRIMARY KEY) PARTITION BY RANGE (id);
               CREATE TABLE {name}_low PARTITION OF {name} FOR VALUES FROM (0) TO (100); INSERT INTO {name} VALUES (1), (2);"""


class Capture(CaptureTest):
    binary = BINARY

    def test_a_partitioned_table_has_one_topic_for_its_snapshot_and_changes(self):
        self.database.run(partitioned("given") + partitioned("made") + "CREATE PUBLICATION given FOR TABLE given WITH (publish_via_partition_root)")
        self.capture("given", "public.given.*", EXISTING)
        self.capture("made", config={"publish.via.partition.root": "true"})
        for name in ("given", "made"):
            self.rows(name, 2)
            self.database.run(f"INSERT INTO {name} VALUES (3)")
            self.assertEqual(self.rows(name, 3), [("r", {"id": 1}), ("r", {"id": 2}), ("c", {"id": 3})])
        self.assertNotIn("given_low", self.lab.worker.output)

    def test_partitions_have_their_own_topics_also_if_they_are_created_later(self):
        self.database.run(partitioned("parts"))
        self.capture("parts", "public.parts.*")
        self.assertEqual(len(self.rows("parts", 2, "parts_low")), 2)
        self.database.run("CREATE TABLE parts_high PARTITION OF parts DEFAULT; INSERT INTO parts VALUES (200)")
        self.assertEqual(self.rows("parts", 1, "parts_high"), [("c", {"id": 200})])

    def test_changes_that_are_published_under_a_name_that_is_not_captured_are_a_gap(self):
        self.database.run(partitioned("root") + partitioned("leaf") + "CREATE PUBLICATION leaf FOR TABLE leaf WITH (publish_via_partition_root)")
        self.capture("root")
        self.capture("leaf", "public.leaf_low", EXISTING)
        self.wait_for_gap("root", "public.root", "publish.via.partition.root=true")
        self.wait_for_gap("leaf", "public.leaf_low", "published as those of public.leaf;")

    def test_a_snapshot_reads_only_what_is_published_and_captured(self):
        self.database.run(f"""CREATE TABLE part (id int PRIMARY KEY, withheld int, secret int); INSERT INTO part VALUES (1, 1, 1), (11, 1, 1);
                              CREATE UNLOGGED TABLE part_cache (id int); INSERT INTO part_cache VALUES (5);
                              CREATE PUBLICATION part FOR TABLE part (id, secret) WHERE (id > 10);
                              CREATE USER narrow REPLICATION PASSWORD '{PASSWORD}'; GRANT SELECT (id) ON part, part_cache TO narrow""")
        self.capture("part", "public.part,public.part_cache", EXISTING | {"database.user": "narrow", "column.exclude.list": "public.part.secret",
                                                                              "highwater.incomplete.tables": "public.part_cache"})
        self.assertEqual(self.rows("part", 1, "part_cache"), [("r", {"id": 5})])
        self.database.run("INSERT INTO part VALUES (2, 1, 1), (12, 1, 1)")
        self.assertEqual(self.rows("part", 2), [("r", {"id": 11}), ("c", {"id": 12})])
        self.assertIn("public.part_cache is unlogged", self.lab.worker.output)

    def test_a_table_that_is_no_longer_captured_leaves_the_publication_unless_another_slot_may_read_it(self):
        self.lab.wait("the end of other streams", lambda: not self.database.rows("SELECT 1 FROM pg_replication_slots WHERE active"))
        self.database.run("""SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots;
                             CREATE TABLE kept (id int PRIMARY KEY); CREATE TABLE gone (id int); SELECT pg_create_logical_replication_slot('other', 'pgoutput')""")
        members = "SELECT tablename FROM pg_publication_tables WHERE pubname = 'kept'"
        self.capture("kept", "public.kept,public.gone")
        self.wait_for_offset("kept")
        self.capture("kept")
        self.wait_for_log("stays published: another consumer, with the replication slot other, may read the publication too")
        self.assertEqual(len(self.database.rows(members)), 2)
        self.database.run("SELECT pg_drop_replication_slot('other')")
        self.capture("kept", config={"max.batch.size": 1})
        self.lab.wait("one member", lambda: self.database.rows(members) == [{"tablename": "kept"}])
        self.database.run("UPDATE gone SET id = 1")

    def test_the_default_publication_leaves_tables_without_a_key_writable(self):
        self.database.run("CREATE TABLE mild (id int PRIMARY KEY); CREATE TABLE mild_log (n int); CREATE TABLE bystander (n int); INSERT INTO mild_log VALUES (1)")
        self.stream("mild", "public.mild.*", {"publication.autocreate.mode": None})
        self.database.run("UPDATE mild_log SET n = 2; UPDATE bystander SET n = 2")
        self.wait_for_gap("mild", "public.mild_log", "give it a primary key")
        self.stop("mild")
        self.resume("mild")
        self.database.run("CREATE TABLE mild_later (id int PRIMARY KEY); INSERT INTO mild_later VALUES (1)")
        self.assertEqual(self.rows("mild", 1, "mild_later")[0][1], {"id": 1})

    def test_a_hidden_column_is_in_no_key_and_no_offset(self):
        self.database.run("""CREATE TABLE people (mail text PRIMARY KEY, id int NOT NULL UNIQUE); ALTER TABLE people REPLICA IDENTITY FULL;
                             INSERT INTO people SELECT n || '@example.com', n FROM generate_series(1, 3) n""")
        config = self.database.source("people", "public.people")
        for key in "column.mask.with.8.chars", "column.truncate.to.2.chars", "column.exclude.list":
            for mode in {}, EVENTS:
                self.assertIn("key would show it", str(self.lab.errors(config | mode | {key: "public.people.mail"})))
        self.stream("people", config=DEFAULT_MODE | {"column.mask.with.8.chars": "public.people.mail", "message.key.columns": "public.people:id",
                                                     "signal.enabled.channels": "kafka"})
        self.lab.produce("people-signal", [("people", {"type": "execute-snapshot", "data": {"data-collections": ["public.people"], "surrogate-key": "mail"}})])
        self.wait_for_log("surrogate-key is not a NOT NULL column that events show in full")
        self.database.run("UPDATE people SET id = 4 WHERE id = 1")
        self.assertNotIn("example.com", str((self.lab.wait_for_records("people.public.people", 6), self.offset("people"), self.lab.worker.output)))

    def test_no_event_has_a_part_of_a_key(self):
        self.database.run("""CREATE TABLE coded (maybe int UNIQUE, code text NOT NULL UNIQUE); ALTER TABLE coded REPLICA IDENTITY FULL; INSERT INTO coded VALUES (1, 'a');
                             CREATE TABLE folded (shop int, name text, low text GENERATED ALWAYS AS (lower(name)) STORED, PRIMARY KEY (shop, low));
                             INSERT INTO folded VALUES (1, 'A')""")
        self.capture("coded")
        self.assertEqual(self.records("coded.public.coded", 1)[0][0], {"code": "a"})
        self.capture("folded")
        self.assertIn("generated column low", self.lab.wait_for_failure("folded"))
        self.lab.delete_all()
        self.capture("folded", config={"message.key.columns": "public.other:x; public.folded:name,shop"})
        self.assertEqual(list(self.records("folded.public.folded", 1)[0][0].items()), [("name", "A"), ("shop", 1)])
        self.database.run("DELETE FROM folded")
        self.lab.wait("the gap", lambda: "did not send the key's column name" in self.gaps("folded").get("public.folded", ""))

    def test_every_item_of_message_key_columns_that_matches_adds_to_the_key(self):
        self.database.run("CREATE TABLE shared (id int, tenant int); INSERT INTO shared VALUES (1, 7)")
        self.capture("shared", config={"message.key.columns": "public.*:tenant;public.shared:id,tenant"})
        self.assertEqual(list(self.records("shared.public.shared", 1)[0][0].items()), [("tenant", 7), ("id", 1)])

    def test_money_keeps_its_value_at_any_scale(self):
        self.database.run("CREATE TABLE paid (sum money); INSERT INTO paid VALUES ('12.34')")
        self.capture("paid", config={"money.fraction.digits": 3, "decimal.handling.mode": "string"})
        self.assertEqual(self.rows("paid", 1), [("r", {"sum": "12.340"})])

    def test_changes_from_before_a_constraint_or_a_new_name_keep_their_nulls_and_keys(self):
        self.database.run("CREATE TABLE late (id int PRIMARY KEY, n int); ALTER TABLE late REPLICA IDENTITY FULL")
        self.capture("late")
        self.wait_for_offset("late")
        self.database.run("BEGIN; INSERT INTO late VALUES (1); UPDATE late SET n = 5; ALTER TABLE late ALTER n SET NOT NULL; ALTER TABLE late RENAME id TO code; COMMIT")
        self.assertEqual([(key, event["after"]["n"]) for key, event in self.records("late.public.late", 2)], [({"id": 1}, None), ({"id": 1}, 5)])

    def test_a_value_without_a_form_is_a_bad_record_unless_its_type_is_sent_as_text(self):
        self.database.run("CREATE TABLE odd (id int PRIMARY KEY, n numeric(10, 2) NOT NULL, a int[]); INSERT INTO odd VALUES (1, 'NaN', '[0:0]={7}')")
        self.capture("odd", config=STRICT)
        self.assertIn("highwater.text.types=numeric", self.lab.wait_for_failure("odd"))
        self.lab.delete_all()
        self.capture("odd", config={"decimal.handling.mode": "string", "highwater.text.types": "_int4"})
        self.assertEqual(self.rows("odd", 1), [("r", {"id": 1, "n": "NAN", "a": "[0:0]={7}"})])

    def test_an_unchanged_large_value_has_a_placeholder_unless_its_row_gets_another_key(self):
        self.database.run(f"""CREATE TABLE big (id int PRIMARY KEY, n int, body text, numbers float8[] NOT NULL);
                              INSERT INTO big SELECT 1, 0, {large(1)}, array_agg(sin(n)) FROM generate_series(1, 3000) n""")
        self.capture("big")
        row = self.rows("big", 1)[0][1]
        self.database.run("UPDATE big SET n = 1; UPDATE big SET id = 2")
        self.assertEqual(self.rows("big", 5)[1:], [("u", {"id": 1, "n": 1, "body": PLACEHOLDER, "numbers": list(PLACEHOLDER.encode())}),
                                                   ("d", None), ("c", row | {"id": 2, "n": 1})])

    def test_a_file_for_an_older_debezium_acts(self):
        self.database.run("""CREATE EXTENSION hstore;
                             CREATE TABLE older (id int PRIMARY KEY, "a b" hstore, at point, raw bytea, pin int, note text, hidden int, omitted int NOT NULL);
                             INSERT INTO older VALUES (1, 'a=>1', '(1,2)', '\\xff', 1234, 'grüße', 0, 0), (2, '', NULL, NULL, NULL, NULL, 0, 0)""")
        self.capture("older", config={
            "topic.prefix": None, "database.server.name": "older", "table.include.list": None, "table.whitelist": "public.older", "plugin.name": "wal2json",
            "column.blacklist": "public.older.hidden", "database.history.kafka.topic": "history", "snapshot.mode": "exported", "sanitize.field.names": "true",
            "binary.handling.mode": "hex", "column.mask.with.2.chars": "public.older.pin", "column.truncate.to.3.chars": "public.older.note",
            "snapshot.select.statement.overrides": "public.older", "database.initial.statements": "SET my.wanted = 1",
            "snapshot.select.statement.overrides.public.older": 'SELECT id, "a b", at, raw, note FROM older WHERE id = current_setting(\'my.wanted\')::int;',
            "replica.identity.autoset.values": "public.older:FULL", "skip.messages.without.change": "true", "truncate.handling.mode": "include"})
        point = {"x": 1, "y": 2, "wkb": base64.b64encode(bytes.fromhex("0101000000000000000000f03f0000000000000040")).decode(), "srid": None}
        self.assertEqual(self.rows("older", 1), [("r", {"id": 1, "a_b": '{"a":"1"}', "at": point, "raw": "ff", "pin": "**", "note": "grü", "omitted": None})])
        self.database.run("UPDATE older SET hidden = 1; UPDATE older SET omitted = 1 WHERE id = 2; TRUNCATE older")
        self.assertEqual([(event["op"], (event["before"] or {}).get("omitted")) for _, event in self.records("older.public.older", 3)[1:]], [("u", 0), ("t", None)])
        self.assertIn("The setting database.history.kafka.topic has no effect", self.lab.worker.output)

    def test_keys_that_would_change_the_result_are_refused_with_a_way_out(self):
        refused = {"column.mask.hash.SHA-256.with.salt.pepper": "a.b.c", "database.ssl": "true", "database.requireAuth": "scram-sha-256", "topic.delimiter": "_"}
        harmless = {"snapshot.delay.ms": 5, "snapshot.max.threads": 4, "errors.max.retries": 3, "flush.lsn.source": "true", "slot.drop.on.stop": "true"}
        errors = self.lab.errors(self.database.source("s", "t") | harmless | refused)
        self.assertEqual(set(errors), set(refused))
        self.assertIn("database.sslmode", errors["database.ssl"])
        self.assertIn("column.mask.with.chars", self.lab.errors(self.database.source("s", "t") | {"column.mask.with.chars": "a"}))


if __name__ == "__main__":
    unittest.main()
