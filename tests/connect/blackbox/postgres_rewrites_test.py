"""Changes that come and go between two checks of the PostgreSQL source, and events that the worker repeats or leaves out."""

import collections
import json
import unittest

from tests.connect.support.postgres_capture import COPY, CaptureTest
from tests.harness.paths import BINARY

VIA_ROOT = {"publish.via.partition.root": "true"}
ALL_TABLES = {"publication.autocreate.mode": "all_tables"}


def filled(name, partitions=0):
    """With the rows 1 to 4. The partitions are NAME_0 and so on, and the first has row 1."""
    parts = (f"CREATE TABLE {name}_{n} PARTITION OF {name} {'DEFAULT' if n == partitions - 1 else f'FOR VALUES IN ({n + 1})'};" for n in range(partitions))
    return f"""CREATE TABLE {name} (id int PRIMARY KEY, n int) {'PARTITION BY LIST (id)' * bool(partitions)}; {''.join(parts)}
               INSERT INTO {name} SELECT generate_series(1, 4), 0;"""


class Rewrites(CaptureTest):
    binary = BINARY

    def setUp(self):
        self.drop_idle_slots()

    def replay(self, name, table):
        """The rows that a consumer of Debezium's events has, and the number of truncate events."""
        rows, truncates = collections.defaultdict(list), 0
        for record in self.lab.consume(f"{name}.{table}"):
            event = json.loads(record["payload"] or "null") or {"op": "d", "after": None}
            if event["op"] == "t":
                rows, truncates = collections.defaultdict(list), truncates + 1
                continue
            if record["key"]:
                rows.pop(record["key"], None)
            rows[record["key"]] += [event["after"]] * bool(event["after"])
        return sorted((row for same in rows.values() for row in same), key=lambda row: row["id"]), truncates

    def wait_for_copy(self, name, table):
        rows = self.database.rows(f"SELECT * FROM {table} ORDER BY id")
        self.lab.wait(f"the copy of {table}", lambda: self.replay(name, table)[0] == rows, interval=0.2)

    def while_stopped(self, name, sql):
        self.stop(name)
        self.database.run(sql)
        self.resume(name)

    def test_rows_that_leave_between_two_checks_leave_a_copy_or_are_a_gap(self):
        unlogged = "ALTER TABLE {0} SET UNLOGGED; DELETE FROM {0} WHERE id = 1; ALTER TABLE {0} SET LOGGED;"
        cases = {"both": (2, "TRUNCATE {0}_0, {0}_1"), "single": (1, "TRUNCATE {0}_0"), "analyzed": (2, "TRUNCATE {0}_0; INSERT INTO {0} VALUES (9); ANALYZE {0}"),
                 "altered": (2, "TRUNCATE {0}_0; ALTER TABLE {0} ALTER n TYPE bigint"), "unlogged": (0, unlogged), "part": (2, unlogged.format("{0}_0")),
                 "loaded": (0, "BEGIN; TRUNCATE {0}; ALTER TABLE {0} SET UNLOGGED; INSERT INTO {0} VALUES (7); ALTER TABLE {0} SET LOGGED; COMMIT"),
                 "detached": (2, "ALTER TABLE {0} DETACH PARTITION {0}_0; DELETE FROM {0}_0; ALTER TABLE {0} ATTACH PARTITION {0}_0 FOR VALUES IN (1)"),
                 "brief": (2, "CREATE TABLE {0}_9 PARTITION OF {0} FOR VALUES IN (9); INSERT INTO {0} VALUES (9), (10); DROP TABLE {0}_9")}
        self.database.run("CREATE SCHEMA away;" + "".join(filled(f"away.t{name}", partitions) for name, (partitions, _) in cases.items()))
        for name, config in (("away", COPY), ("listed", {})):
            self.stream(name, r"away\.[a-z]+", VIA_ROOT | ALL_TABLES | config)
        self.stop("listed")
        self.while_stopped("away", "".join(f"{sql.format(f'away.t{name}')};" for name, (_, sql) in cases.items()))
        self.resume("listed")
        for name in cases:
            self.wait_for_copy("away", f"away.t{name}")
            self.wait_for_gap("listed", f"away.t{name}", "events")
        self.assertEqual(self.gaps("away"), {})

    def test_a_new_file_that_has_the_same_rows_needs_no_replacement(self):
        self.database.run("CREATE SCHEMA calm;" + filled("calm.plain") + filled("calm.cut") + filled("calm.parted", 6) + filled("calm.whole", 2) + filled("calm.zlast"))
        self.database.run("DELETE FROM calm.zlast WHERE id > 2")
        self.stream("calm", r"calm\.[a-z]+", VIA_ROOT | ALL_TABLES | COPY)
        self.while_stopped("calm", """VACUUM FULL calm.plain, calm.parted; CLUSTER calm.plain USING plain_pkey; TRUNCATE calm.cut;
                                      BEGIN; TRUNCATE calm.whole; INSERT INTO calm.whole VALUES (1); COMMIT; ALTER TABLE calm.zlast ALTER n TYPE int USING n + 1""")
        # The check and the reads take the tables by name.
        self.wait_for_copy("calm", "calm.zlast")
        self.assertEqual([self.replay("calm", f"calm.{table}")[1] for table in ("plain", "parted", "cut", "whole")], [0, 0, 1, 1])

    def test_a_table_is_followed_from_its_creation(self):
        self.database.run("CREATE SCHEMA new")
        self.stream("new", r"new\..*", ALL_TABLES | COPY)
        self.while_stopped("new", filled("new.dropped") + filled("new.again") + filled("new.wider") + """
            DROP TABLE new.dropped, new.again; CREATE TABLE new.again AS SELECT 7 AS id; ALTER TABLE new.wider ADD m int DEFAULT 7;
            CREATE UNLOGGED TABLE new.loaded AS SELECT 1 AS id; ALTER TABLE new.loaded SET LOGGED""")
        for table in ("again", "wider", "loaded"):
            self.wait_for_copy("new", f"new.{table}")
        self.lab.wait("the truncate event", lambda: self.replay("new", "new.dropped") == ([], 1))

    def test_a_publication_that_has_left_out_changes_for_a_while_causes_a_replacement(self):
        self.database.run(filled("leaf", 2) + "CREATE PUBLICATION leaf FOR TABLE leaf")
        self.stream("leaf", "public.leaf_1", COPY | {"publication.autocreate.mode": "disabled"})
        for key, (leave, come_back) in enumerate((
                ("TABLE leaf DETACH PARTITION leaf_1", "TABLE leaf ATTACH PARTITION leaf_1 DEFAULT"),
                ("PUBLICATION leaf SET (publish = 'insert')", "PUBLICATION leaf SET (publish = 'insert, update, delete, truncate')")), 2):
            self.database.run(f"BEGIN; ALTER {leave}; DELETE FROM leaf_1 WHERE id = {key}; ALTER {come_back}; COMMIT")
            self.wait_for_copy("leaf", "public.leaf_1")

    def test_a_table_that_was_a_partition_for_a_while_is_replaced_and_a_foreign_partition_is_a_gap(self):
        self.database.run(filled("guest") + """CREATE TABLE host (LIKE guest) PARTITION BY LIST (id); CREATE TABLE far (id int) PARTITION BY LIST (id);
            CREATE TABLE near PARTITION OF far DEFAULT; CREATE FOREIGN DATA WRAPPER idle; CREATE SERVER idle FOREIGN DATA WRAPPER idle""")
        self.stream("guest", "public.guest,public.far", VIA_ROOT | ALL_TABLES | COPY)
        self.database.run("""BEGIN; ALTER TABLE host ATTACH PARTITION guest DEFAULT; INSERT INTO host VALUES (5); ALTER TABLE host DETACH PARTITION guest; COMMIT;
                             CREATE FOREIGN TABLE away PARTITION OF far FOR VALUES IN (1) SERVER idle""")
        self.wait_for_copy("guest", "public.guest")
        self.wait_for_gap("guest", "public.far", "is a foreign table")

    def test_a_table_without_a_key_is_replaced_only_if_its_events_may_come_twice(self):
        self.database.run("CREATE TABLE twice AS SELECT 1 AS id")
        self.stream("twice", config=COPY)
        self.while_stopped("twice", "INSERT INTO twice VALUES (2)")
        self.wait_for_offset("twice")
        self.assertEqual(self.replay("twice", "public.twice"), ([{"id": 1}, {"id": 2}], 0))
        # A killed task leaves such an offset behind, and may have sent any later change.
        running = self.offset("twice")
        self.stop("twice")
        self.database.run("INSERT INTO twice VALUES (3)")
        self.resume("twice", self.offset("twice") | {"running": running["running"]})
        self.lab.wait("the replacement", lambda: self.replay("twice", "public.twice") == ([{"id": n} for n in (1, 2, 3)], 1))

    def test_a_copy_follows_a_reset_of_its_offsets_and_new_filters(self):
        self.database.run(filled("reset") + filled("added"))
        self.stream("reset", config=COPY | {"column.exclude.list": "public.reset.n"})
        self.stop("reset")
        self.wait_for_slot("reset", False)
        self.database.run("SELECT pg_drop_replication_slot('reset'); DELETE FROM reset WHERE id > 1")
        self.assertEqual(self.lab.worker.delete("/connectors/reset/offsets").status, 200)
        self.resume("reset")
        self.lab.wait("the replacement", lambda: self.replay("reset", "public.reset") == ([{"id": 1}], 1))
        self.lab.remove("reset")
        self.capture("reset", "public.reset,public.added", COPY)
        for table in ("public.reset", "public.added"):
            self.wait_for_copy("reset", table)

    def test_what_does_not_reach_the_topic_is_a_gap(self):
        self.database.run(filled("packed") + "CREATE TABLE odd (id int PRIMARY KEY, n numeric(5), i interval); INSERT INTO odd VALUES (1, 'NaN', NULL)")
        self.stream("flat", "public.packed", COPY | {"transforms": "flat", "transforms.flat.type": "io.debezium.transforms.ExtractNewRecordState"})
        self.stream("skipped", "public.odd", COPY | {"errors.tolerance": "all"})
        self.stream("lossy", "public.odd", COPY | {"column.exclude.list": "public.odd.n", "interval.handling.mode": "numeric"})
        self.database.run("TRUNCATE packed; INSERT INTO packed VALUES (5); INSERT INTO odd VALUES (2, 0, '1 month')")
        self.wait_for_gap("flat", "public.packed", "A transform has dropped a truncate event")
        self.wait_for_gap("skipped", "public.odd", "has skipped a row")
        self.wait_for_gap("lossy", "public.odd", "with interval.handling.mode=string")


if __name__ == "__main__":
    unittest.main()
