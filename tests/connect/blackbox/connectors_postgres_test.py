"""The PostgreSQL sink and source against a private server."""

import json
import unittest

from tests.harness.connect.connector_fixture import Lab, with_schema, worker_settings
from tests.harness.databases.postgres import PASSWORD, PROGRAMS, Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform

SHORT = {"key.converter": "JsonConverter", "key.converter.schemas.enable": "false", "value.converter": "JsonConverter",
         "value.converter.schemas.enable": "false", "errors.retry.delay.max.ms": 100, "status.update.interval.ms": 100}


def keyed(key, **fields):
    return with_schema({"id": key}), with_schema(fields) if fields else None


def changes(records):
    events = (record["payload"] and json.loads(record["payload"]) for record in records)
    return [event and (event["op"], (event["after"] or event["before"])["id"]) for event in events]


@unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
class Tables(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.database = cls.enterClassContext(Postgres())
        cls.platform = platform = cls.enterClassContext(Platform(BINARY))
        cls.lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("tables") | {"exactly.once.source.support": "enabled"}))

    def tearDown(self):
        self.lab.delete_all()
        self.assertNotIn(PASSWORD, self.lab.worker.output)

    def wait_for_rows(self, query, rows):
        self.lab.wait(f"{query} = {str(rows)[:500]}", lambda: self.database.rows(query) == rows)

    def feed(self, name, records, **config):
        self.lab.produce(name, records)
        self.lab.create_sink(name, self.database.sink() | {"pk.mode": "record_key"} | config)

    def capture(self, name, **config):
        self.lab.create(name, self.database.source(name, f"public.{name}") | SHORT | config)

    def release_slot(self, name):
        self.lab.delete_all()
        self.wait_for_rows(f"SELECT active FROM pg_replication_slots WHERE slot_name = '{name}'", [{"active": False}])

    def test_the_sink_creates_evolves_upserts_and_deletes_with_any_names_and_values(self):
        odd = "a\"; DROP TABLE x; --"
        self.feed("Odd", [keyed(9), keyed(1, n=1), keyed(2, n=2), keyed(1, n=3, **{odd: "'); --\\"}), keyed(2), keyed(3, n=4)],
                  **{"auto.create": "true", "auto.evolve": "true"})
        self.wait_for_rows('SELECT * FROM "Odd" ORDER BY id', [{"id": 1, "n": 3, odd: "'); --\\"}, {"id": 3, "n": 4, odd: None}])

    def test_the_sink_refuses_only_the_rows_that_the_server_or_its_limits_refuse(self):
        self.database.run("CREATE TABLE limits (id int PRIMARY KEY, name varchar(3) UNIQUE DEFERRABLE INITIALLY DEFERRED)")
        bad = {3: {"name": "long"}, 4: {"name": "a\0"}, 50: {"name": "1"}, 70: {"x" * 64: 1}, 1 << 40: {"name": "b"}}
        self.feed("limits", [keyed(n, **bad.get(n, {"name": str(n)})) for n in [1 << 40, *range(100)]], **{"highwater.missing.row.timeout.ms": 0})
        self.assertEqual({json.loads(key)["payload"]["id"] for key in self.lab.refused_keys("limits", 5)}, set(bad))
        self.wait_for_rows("SELECT id FROM limits ORDER BY id", [{"id": n} for n in range(100) if n not in bad])

    def test_a_missing_table_and_a_wrong_password_fail_the_task(self):
        self.feed("missing", [keyed(1, n=1)])
        self.assertIn('topic missing, partition 0, offset 0: the table "missing" does not exist', self.lab.wait_for_failure("missing"))
        self.feed("denied", [keyed(1, n=1)], **{"connection.password": PASSWORD + "x"})
        self.assertIn("password authentication failed", self.lab.wait_for_failure("denied"))
        self.assertEqual(list(self.lab.errors(self.database.source("s", "t") | {"database.hostname": "/tmp", "slot.name": "a b"})),
                         ["database.hostname", "slot.name"])

    def test_a_missing_column_names_the_first_record_that_has_it(self):
        self.database.run("CREATE TABLE narrow (id int PRIMARY KEY, n int)")
        self.feed("narrow", [keyed(1, n=1), keyed(2, n=2, more=2), keyed(3, n=3, more=3)])
        self.assertIn('topic narrow, partition 0, offset 1: the table "narrow" has no column "more"', self.lab.wait_for_failure("narrow"))

    def test_offsets_of_a_recreated_topic_do_not_become_primary_keys(self):
        self.feed("placed", [keyed(1, n=1)], **{"pk.mode": "kafka", "auto.create": "true", "delete.enabled": "false"})
        self.lab.wait("the table", lambda: self.database.rows("SELECT 1 FROM pg_tables WHERE tablename = 'placed'"))
        self.wait_for_rows("SELECT n FROM placed", [{"n": 1}])
        self.platform.tool("topics", "--delete", "--topic", "placed")
        self.lab.produce("placed", [keyed(2, n=2)])
        self.assertRegex(self.lab.wait_for_failure("placed"), "placed was recreated.*primary keys")
        self.assertEqual(self.database.rows("SELECT n FROM placed"), [{"n": 1}])

    def test_a_connector_boundary_keeps_a_snapshot_and_a_transaction_whole(self):
        self.database.run("CREATE TABLE whole (id int PRIMARY KEY); INSERT INTO whole SELECT generate_series(1, 5000)")
        self.capture("whole", **{"transaction.boundary": "connector"})
        self.lab.wait_for_records("whole.public.whole", 5000)
        self.database.run("INSERT INTO whole SELECT generate_series(5001, 10000)")
        # Each takes several polls. The marker that ends a Kafka transaction takes an offset.
        offsets = [record["offset"] for record in self.lab.wait_for_records("whole.public.whole", 10000)]
        self.assertEqual((len(offsets), offsets[4999], offsets[5000], offsets[-1]), (10000, 4999, 5001, 10000))

    def test_a_table_is_copied_through_schema_changes_and_a_restart_of_the_server(self):
        self.database.run("""CREATE TABLE items (id int PRIMARY KEY, price numeric(8, 2), exact numeric, seen timestamptz, day date, at timestamp,
                                                 tags text[], raw bytea, uid uuid, span interval);
                             INSERT INTO items VALUES (1, 1.50, 0.001, now(), '0044-03-15 BC', 'infinity', '{a,NULL,"b\\""}', '\\x00ff',
                                                       gen_random_uuid(), '1.5 seconds'), (2, DEFAULT, DEFAULT, DEFAULT, DEFAULT, now(), '{}', '', NULL, NULL)""")
        retry = {"errors.retry.delay.max.ms": 100}
        self.lab.create("items", self.database.source("items", "public.items") | retry)
        self.lab.create("copy", self.database.change_event_sink("copy") | {"topics": "items.public.items"} | retry)
        for sql in ("SELECT", "ALTER TABLE items ADD note text; UPDATE items SET note = E'a\\tb', id = id + 10", None,
                    "INSERT INTO items (id) VALUES (3); DELETE FROM items WHERE id = 12"):
            if sql is None:
                self.database.stop()
                self.lab.wait_for_trouble("items", "PostgreSQL")
                self.database.start()
                continue
            self.database.run(sql)
            self.wait_for_rows("SELECT * FROM copy ORDER BY id", self.database.rows("SELECT * FROM items ORDER BY id"))

    def test_events_become_rows_with_added_fields(self):
        self.database.run("CREATE TABLE flat (id int PRIMARY KEY); INSERT INTO flat VALUES (1)")
        self.capture("flat", **{"transforms": "row", "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState", "transforms.row.add.fields": "op,table",
                                "transforms.row.delete.handling.mode": "rewrite", "transforms.row.drop.tombstones": "false"})
        self.lab.wait_for_records("flat.public.flat", 1)
        self.database.run("DELETE FROM flat")
        self.assertEqual([json.loads(record["payload"] or "null") for record in self.lab.wait_for_records("flat.public.flat", 3)],
                         [{"id": 1, "__deleted": "false", "__op": "r", "__table": "flat"}, {"id": 1, "__deleted": "true", "__op": "d", "__table": "flat"}, None])

    def test_the_source_resumes_within_a_transaction(self):
        self.database.run("CREATE TABLE resumed (id int PRIMARY KEY, cube int[]); INSERT INTO resumed VALUES (0)")
        self.capture("resumed", **{"highwater.copy": "true"})
        self.lab.wait_for_records("resumed.public.resumed", 1)
        self.database.run("INSERT INTO resumed SELECT n, CASE n WHEN 4000 THEN '{{1}}'::int[] END FROM generate_series(1, 5000) n")
        self.assertIn("column cube", self.lab.wait_for_failure("resumed"))
        self.assertGreater(self.lab.worker.get("/connectors/resumed/offsets").json()["offsets"][0]["offset"]["open_changes"], 0)
        self.release_slot("resumed")
        self.capture("resumed", **{"highwater.copy": "true", "errors.tolerance": "all"})
        self.assertEqual(changes(self.lab.wait_for_records("resumed.public.resumed", 5000)), [("r", 0), *(("c", n) for n in range(1, 5001) if n != 4000)])

    def test_the_slot_advances_while_only_other_tables_change(self):
        self.database.run("CREATE TABLE quiet (id int PRIMARY KEY); CREATE TABLE busy (id int); INSERT INTO quiet VALUES (1)")
        self.capture("quiet")
        self.lab.wait_for_records("quiet.public.quiet", 1)
        end = self.database.run("INSERT INTO busy VALUES (1); SELECT pg_current_wal_lsn()")
        self.wait_for_rows(f"SELECT slot_name FROM pg_replication_slots WHERE slot_name = 'quiet' AND confirmed_flush_lsn >= '{end}'", [{"slot_name": "quiet"}])

    def test_a_slot_that_another_connector_reads_is_refused(self):
        self.database.run("CREATE TABLE shared (id int PRIMARY KEY); INSERT INTO shared VALUES (1)")
        self.capture("shared")
        self.wait_for_rows("SELECT active FROM pg_replication_slots WHERE slot_name = 'shared' AND confirmed_flush_lsn IS NOT NULL", [{"active": True}])
        self.lab.wait("the stream", lambda: "Reading the replication slot shared" in self.lab.worker.output)
        self.lab.create("second", self.database.source("shared", "public.shared") | SHORT | {"snapshot.mode": "no_data"})
        self.assertIn("belongs to another connector", self.lab.wait_for_failure("second"))

    def test_a_slot_that_lost_changes_fails_the_task_unless_a_snapshot_is_allowed(self):
        self.database.run("CREATE TABLE gap (id int PRIMARY KEY); INSERT INTO gap VALUES (1)")
        self.capture("gap")
        self.lab.wait("the snapshot's offset", lambda: self.lab.worker.get("/connectors/gap/offsets").json().get("offsets"))
        self.release_slot("gap")
        for sql in ("INSERT INTO gap VALUES (2); SELECT pg_replication_slot_advance('gap', pg_current_wal_lsn())", "SELECT pg_drop_replication_slot('gap')"):
            self.database.run(sql)
            self.capture("gap")
            self.assertIn("no longer has the changes", self.lab.wait_for_failure("gap"))
            self.lab.delete_all()
        self.capture("gap", **{"snapshot.mode": "when_needed", "highwater.copy": "false"})
        self.assertEqual(changes(self.lab.wait_for_records("gap.public.gap", 3)), [("r", 1), ("r", 1), ("r", 2)])

    def test_an_offset_of_another_server_or_before_the_slot_fails_the_task(self):
        self.database.run("CREATE TABLE moved (id int PRIMARY KEY); INSERT INTO moved VALUES (1)")
        before_slot = int(self.database.run("SELECT pg_current_wal_lsn() - '0/0'")) - 1
        self.capture("moved")
        self.lab.wait("the snapshot's offset", lambda: self.lab.worker.get("/connectors/moved/offsets").json().get("offsets"))
        for lsn, cause in ((1 << 40, "offset 100/0 is beyond the end of this server's log, 0/"), (before_slot, "no longer has the changes")):
            self.lab.worker.put("/connectors/moved/stop")
            change = {"offsets": [{"partition": {"server": "moved"}, "offset": {"lsn": lsn}}]}
            self.assertEqual(self.lab.worker.request("PATCH", "/connectors/moved/offsets", change).status, 200)
            self.lab.worker.put("/connectors/moved/resume")
            self.assertIn(cause, self.lab.wait_for_failure("moved"))


if __name__ == "__main__":
    unittest.main()
