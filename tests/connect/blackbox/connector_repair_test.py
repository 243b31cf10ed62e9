"""`highwater connector verify --repair` harms no right row and fails no task."""

import unittest

from tests.connect.support.damaged_copies import Repair
from tests.connect.support.verify_fixture import VerifyTest
from tests.harness.connect.connect_api import wait_for_states
from tests.harness.connect.connector_fixture import ACCEPTS_GAPS
from tests.harness.waiting import PATIENCE, until

EQUAL = ("equal",)


class Repairs(VerifyTest):
    def ids(self, table):
        return [row["id"] for row in self.postgres.rows(f"SELECT id FROM {table} ORDER BY id")]

    def test_damaged_copies_beside_another_writer_and_under_load(self):
        for seed in range(2):
            Repair(self, seed).check()

    def test_a_key_with_padding(self):
        self.postgres.run("""CREATE TABLE codes (k char(5), id int, n int, PRIMARY KEY (k, id)); CREATE TABLE codes_copy (LIKE codes INCLUDING ALL);
                             INSERT INTO codes SELECT 'é', n, 0 FROM generate_series(1, 9) n""")
        self.capture("codes", **{"topic.creation.default.partitions": 6, "topic.creation.default.replication.factor": 1})
        self.lab.wait("the topic", lambda: "codes.public.codes" in self.lab.worker.get("/connectors/codes/topics").text)
        self.lab.create("codes-copy", self.postgres.change_event_sink("codes_copy") | {"topics": "codes.public.codes"})
        self.lab.wait("the copy", lambda: len(self.ids("codes_copy")) == 9)
        self.postgres.run("UPDATE codes_copy SET n = 1 WHERE id < 9; UPDATE codes_copy SET id = 10 WHERE id = 9")
        self.assertEqual(self.result("codes-copy", "--repair", "--delete-other-rows", "1")[0], "equal")
        self.assertEqual(self.ids("codes_copy"), list(range(1, 10)))

    def test_an_archive_keeps_the_rows_whose_deletes_are_not_published(self):
        self.postgres.run("""CREATE TABLE log (id int PRIMARY KEY); INSERT INTO log VALUES (1), (2), (3);
                             CREATE PUBLICATION log FOR TABLE log WITH (publish = 'insert, update')""")
        self.capture("log", **{"publication.autocreate.mode": "disabled", "highwater.copy": "false"})
        self.lab.create("archive", self.postgres.change_event_sink("archive") | ACCEPTS_GAPS | {"topics": "log.public.log"})
        self.lab.wait("the archive", lambda: self.ids("archive") == [1, 2, 3])
        self.postgres.run("DELETE FROM log WHERE id < 3")
        self.assertEqual(self.result("archive", "--repair", "--delete-other-rows", "9")[:2],
                         ("equal", "rows that are only in the copy do not count, because the publication leaves out deletes"))
        self.assertEqual(self.ids("archive"), [1, 2, 3])

    def test_the_rows_of_another_sink_stay_in_every_copy(self):
        self.postgres.run("""CREATE TABLE eu (id int PRIMARY KEY, n int); CREATE TABLE us (LIKE eu INCLUDING ALL); CREATE TABLE world (LIKE eu INCLUDING ALL);
                             INSERT INTO eu VALUES (1, 0), (2, 0); INSERT INTO us VALUES (3, 0)""")
        self.capture("regions", "public.eu,public.us")
        for sink, region, table in (("eu", "eu", "world"), ("us", "us", "public.world"), ("only-eu", "eu", "only_eu")):
            self.lab.create(sink, self.postgres.change_event_sink(table) | {"topics": f"regions.public.{region}"})
        self.lab.wait("the copies", lambda: (self.ids("world"), self.ids("only_eu")) == ([1, 2, 3], [1, 2]))
        self.assertEqual(self.verify("eu", "--repair"), {"public.eu + public.us -> world": EQUAL})

        self.postgres.run("INSERT INTO only_eu VALUES (3, 0), (4, 0)")
        kept = "the repair keeps 2 rows that this pipeline is not known to have written; to delete such rows, add --delete-other-rows 2 (the maximum number to delete)"
        self.assertEqual(self.result("only-eu", "--repair", "--delete-other-rows", "1")[:2], ("different", kept))
        self.assertEqual(self.result("only-eu", "--repair", "--delete-other-rows", "2")[0], "equal")
        self.postgres.run("INSERT INTO eu VALUES (5, 0)")
        self.lab.wait("the record after the deletes", lambda: 5 in self.ids("world"))
        self.assertEqual(self.ids("world"), [1, 2, 3, 5])

    def test_keys_that_differ_only_in_case_and_more_rows_than_a_list_takes(self):
        self.mysql.sql("CREATE TABLE users (k varchar(20) PRIMARY KEY, n int); CREATE TABLE users_copy LIKE users; INSERT INTO users VALUES " +
                       ", ".join(f"('User{n}', {n})" for n in range(5120)))
        self.lab.create("users", self.mysql.source("users", "shop.users") | {"topic.creation.default.partitions": 6, "topic.creation.default.replication.factor": 1})
        self.lab.wait("the topic", lambda: "users.shop.users" in self.lab.worker.get("/connectors/users/topics").text)
        self.lab.create("users-copy", self.mysql.change_event_sink("users_copy") | {"topics": "users.shop.users"})
        self.lab.wait("the copy", lambda: self.mysql.value("SELECT count(*) FROM users_copy") == 5120)
        for damage, options in (("UPDATE users_copy SET k = lower(k) WHERE n < 20", []), ("UPDATE users_copy SET k = lower(k) WHERE n < 20", ["--delete-other-rows", "20"]),
                                ("DELETE FROM users_copy WHERE n >= 20", [])):
            self.mysql.sql(damage)
            self.assertEqual(self.result("users-copy", "--repair", *options)[0], "equal")
            self.assertEqual(*(self.mysql.sql(f"SELECT * FROM {table} ORDER BY n") for table in ("users", "users_copy")))

    def test_a_parent_is_sent_first_and_a_refused_row_fails_no_task(self):
        self.postgres.run("""CREATE TABLE sales (id int PRIMARY KEY, n int); CREATE TABLE lines (id int PRIMARY KEY, sale int);
                             INSERT INTO sales VALUES (1, 0), (2, 0); INSERT INTO lines VALUES (1, 1), (2, 2)""")
        self.capture("sales", "public.sales,public.lines")
        self.lab.create("books", self.postgres.change_event_sink("${source.table}_copy") | {"topics": "sales.public.sales,sales.public.lines"})
        self.lab.wait("the copies", lambda: self.ids("sales_copy") == self.ids("lines_copy") == [1, 2])
        self.postgres.run("ALTER TABLE lines_copy ADD FOREIGN KEY (sale) REFERENCES sales_copy ON DELETE CASCADE; DELETE FROM sales_copy WHERE id = 2")
        self.assertEqual(self.result("books", "--table", "public.lines", "--repair", "--dry-run"), (
            "different", "plan: 1. public.sales -> sales_copy: send 1 row of public.sales again, because a foreign key refers to this table",
            "plan: 2. send 1 row of public.lines again", "id=2: missing in the copy"))
        self.assertEqual(self.ids("sales_copy"), [1])
        self.assertEqual(self.result("books", "--table", "public.lines", "--repair"), ("equal", "id=2: missing in the copy (repaired)"))

        self.postgres.run("UPDATE sales_copy SET n = 1; ALTER TABLE sales_copy ADD CHECK (n > 0 OR id = 1)")
        self.assertEqual(self.result("books", "--table", "public.sales", "--repair"), (
            "different", "some rows were not repaired; see the logs of the source and the sink", "id=1: differs in n (repaired)", "id=2: differs in n"))

    def test_no_row_is_sent_for_a_generated_column_that_the_copy_lacks(self):
        self.postgres.run("CREATE TABLE sizes (id int PRIMARY KEY, n int); INSERT INTO sizes VALUES (1, 1)")
        self.capture("sizes", **{"highwater.copy": "false"})
        self.lab.create("sizes-copy", self.postgres.change_event_sink("sizes_copy") | {"topics": "sizes.public.sizes"})
        self.lab.wait("the copy", lambda: self.ids("sizes_copy") == [1])
        column = "ADD twice int GENERATED ALWAYS AS (2 * n) STORED"
        self.postgres.run(f"ALTER TABLE sizes {column}")
        self.assertIn("the source does not send the generated column twice", str(self.result("sizes-copy", "--repair")))
        self.assertEqual(len(self.lab.consume("sizes.public.sizes")), 1)
        self.postgres.run(f"ALTER TABLE sizes_copy {column}; DELETE FROM sizes_copy")
        self.assertEqual(self.result("sizes-copy", "--repair")[0], "equal")

    def test_added_partitions_are_a_gap_until_a_repair(self):
        self.postgres.run("CREATE TABLE spread (id int PRIMARY KEY); INSERT INTO spread VALUES (1)")
        self.platform.tool("topic", "create", "spread.public.spread", "--partitions", "1")
        self.capture("spread", **{"producer.override.metadata.max.age.ms": 200})
        self.lab.create("spread-copy", self.postgres.change_event_sink("spread_copy") | {"topics": "spread.public.spread", "consumer.override.metadata.max.age.ms": 200})
        self.lab.wait("the copy", lambda: self.ids("spread_copy") == [1])
        self.platform.tool("topics", "--alter", "--topic", "spread.public.spread", "--partitions", "2")

        def has_stopped():
            self.postgres.run("INSERT INTO spread SELECT max(id) + 1 FROM spread")
            return self.lab.failure("spread-copy")

        self.assertIn("now has more partitions", self.lab.wait("the stop", has_stopped))
        self.assertIn("now has more partitions", str(self.result("spread-copy")))
        self.assertEqual(self.result("spread-copy", "--repair"), EQUAL)
        wait_for_states(self.lab.worker, "spread-copy", "RUNNING", "RUNNING")

    def test_a_gap_of_the_source_is_listed_and_a_repair_closes_it_for_that_copy(self):
        self.mysql.sql("""CREATE TABLE events (id int PRIMARY KEY) PARTITION BY RANGE (id) (PARTITION old VALUES LESS THAN (2), PARTITION new VALUES LESS THAN (9));
                          INSERT INTO events VALUES (1), (2)""")
        self.lab.create("events", self.mysql.source("events", "shop.events") | {"highwater.copy": "false"})
        for name, table in (("events-copy", "events"), ("events-other", "other_events")):
            self.lab.create(name, self.postgres.change_event_sink(table) | {"topics": "events.shop.events"})
        self.lab.wait("the copies", lambda: self.ids("events") == self.ids("other_events") == [1, 2])
        self.mysql.sql("ALTER TABLE events DROP PARTITION old")
        for name in ("events-copy", "events-other"):
            self.lab.wait_for_failure(name)
        result, gap, finding = self.result("events-copy")
        self.assertEqual((result, gap.split(":")[0], finding), ("different", "the source events reports a gap (changes may be missing)", "id=1: only in the copy"))
        self.assertEqual(self.result("events-copy", "--repair")[0], "equal")
        until(PATIENCE, "the end of the gap", lambda: '"gaps"' not in self.lab.worker.get("/connectors/events/status").text)
        until(PATIENCE, "the other sink's gap", lambda: "only the table of another sink was repaired" in self.lab.wait_for_failure("events-other"))
        self.assertIn("has stopped at a gap", self.result("events-other")[1])
        self.assertNotIn("only the table of another sink", str(self.result("events-other", "--repair")))
        for name in ("events-copy", "events-other"):
            wait_for_states(self.lab.worker, name, "RUNNING", "RUNNING")


if __name__ == "__main__":
    unittest.main()
