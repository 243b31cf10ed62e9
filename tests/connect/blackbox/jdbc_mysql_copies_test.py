"""The JDBC sink keeps a copy through repeats and changed columns, and skips no record for a fault of its table. Each test runs on
PostgreSQL, and on MariaDB or MySQL."""

import base64
import json
import re
import struct
import unittest

from tests.connect.support.mysql_jdbc import JdbcTest
from tests.connect.support.search_copies import gaps_of
from tests.harness.connect.connect_api import offsets
from tests.harness.connect.connector_fixture import Lab, with_schema, worker_settings
from tests.harness.databases.postgres import PASSWORD, PROGRAMS, Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform

CONNECT, DEBEZIUM = "org.apache.kafka.connect.data.", "io.debezium."
PLACEHOLDER = "__debezium_unavailable_value"
INT, TEXT = {"type": "int32"}, {"type": "string"}


def event(key, op=None, **fields):
    """Each field is its schema and its value, or a plain value. Without fields it is a delete."""
    fields = {name: field if isinstance(field, tuple) else (TEXT if isinstance(field, str) else INT, field) for name, field in fields.items()}
    row = {"type": "struct", "name": "t.Value", "optional": True, "fields": [{"field": name} | kind for name, (kind, _) in fields.items()]}
    schema = {"type": "struct", "name": "t.Envelope", "fields": [row | {"field": "after"}, TEXT | {"field": "op"}]}
    return with_schema({"id": key}), {"schema": schema, "payload": {"after": {name: value for name, (_, value) in fields.items()} or None,
                                                                    "op": op or ("u" if fields else "d")}}


def tenant_event(key, tenant, kind=TEXT, **fields):
    """The key has a second column."""
    schema = {"type": "struct", "fields": [kind | {"field": "tenant"}, {"field": "id", "type": "int64"}]}
    return {"schema": schema, "payload": {"tenant": tenant, "id": key}}, event(key, tenant=(kind, tenant), **fields)[1]


def named(kind, name, **more):
    return {"type": kind, "name": name} | more


class Copies:
    def copy(self, name, records, **config):
        self.lab.produce(self.prefix + name, records)
        self.lab.create_sink(self.prefix + name, self.target.change_event_sink(name) | config)

    def expect(self, query, rows):
        def found():
            return [tuple(row.values()) for row in self.target.rows(query)]

        try:
            self.lab.wait(query, lambda: found() == rows)
        except AssertionError as error:
            raise AssertionError(f"{found()} is not {rows}: {error}") from None

    def expect_all_written(self, name, count):
        self.lab.wait("the last offset", lambda: offsets(self.lab.worker, self.prefix + name) == [{"kafka_offset": count}])
        self.assertEqual(self.lab.consume(f"{self.prefix}{name}-refused"), [])

    def failure(self, name):
        trace = self.lab.wait_for_failure(self.prefix + name)
        self.lab.delete_all()
        self.assertNotIn("errors.tolerance", trace)
        return trace

    def test_repeated_records_pass_a_unique_index(self):
        self.run_sql("CREATE TABLE again (id int PRIMARY KEY, email varchar(50) UNIQUE, body text); INSERT INTO again VALUES (2, 'a', 'two'), (3, 'c', 'old')")
        # The update of row 3 takes its large value from the record before it, which can never be written.
        records = [event(1, email="a", body="one"), event(1), event(3, email="a", body="new"), event(3, email="c", body=PLACEHOLDER), event(2, email="a", body="two")]
        self.copy("again", records)
        self.expect_all_written("again", len(records))
        self.expect("SELECT * FROM again ORDER BY id", [(2, "a", "two"), (3, "c", "new")])

    def test_the_sink_extends_its_own_primary_key(self):
        numbered = INT | {"default": 1}
        self.copy("rekeyed", [event(1, n=0), event(1, n=1, tenant="a"), tenant_event(1, "b", n=2), tenant_event(1, "a", n=3)])
        self.expect("SELECT tenant, id, n FROM rekeyed ORDER BY n", [("b", 1, 2), ("a", 1, 3)])
        self.copy("defaulted", [event(1, n=0), tenant_event(1, 2, numbered, n=1)])
        self.expect("SELECT tenant, id, n FROM defaulted ORDER BY n", [(1, 1, 0), (2, 1, 1)])

    def test_another_change_of_a_primary_key_is_advised_at_once(self):
        self.run_sql("CREATE TABLE theirs (id bigint PRIMARY KEY, n int, tenant varchar(9))")
        for name, first in (("theirs", event(1, n=0, tenant="a")), ("unfilled", event(1, n=0))):
            with self.subTest(name):
                self.copy(name, [first, tenant_event(1, "b", n=1)], **{"highwater.missing.row.timeout.ms": 3_600_000})
                trace = self.failure(name)
                self.run_sql(f"UPDATE {name} SET tenant = 'a'; {trace[trace.rindex('ALTER TABLE'):]}")
                self.copy(name, [])
                self.expect(f"SELECT tenant, id, n FROM {name} ORDER BY n", [("a", 1, 0), ("b", 1, 1)])

    def test_the_advice_for_a_renamed_key_column_is_complete(self):
        key = {"schema": {"type": "struct", "fields": [{"field": "code", "type": "int64"}]}, "payload": {"code": 2}}
        self.copy("new_key_name", [event(1, n=0), (key, event(2, n=1)[1])])
        *added, replaced = re.findall(r"run: (ALTER TABLE .*?);", self.failure("new_key_name"))
        self.run_sql("; ".join([*added, "UPDATE new_key_name SET code = id", replaced]))
        self.copy("new_key_name", [])
        self.expect("SELECT code, n FROM new_key_name ORDER BY n", [(1, 0), (2, 1)])

    def test_a_change_waits_for_the_rows_of_a_foreign_key(self):
        self.run_sql("""CREATE TABLE parent (id int PRIMARY KEY, n int); CREATE TABLE child (id int PRIMARY KEY, up int, FOREIGN KEY (up) REFERENCES parent (id));
                        INSERT INTO parent VALUES (1, 0); INSERT INTO child VALUES (1, 1)""")
        self.copy("child", [event(1, up=2), event(5, up=(INT | {"optional": True}, None))])
        self.lab.wait_for_trouble(self.prefix + "child", "waits for changes of other rows")
        self.assertNotIn({"kafka_offset": 2}, offsets(self.lab.worker, self.prefix + "child"))
        self.copy("parent", [event(1), event(2, n=0)])
        self.expect_all_written("child", 2)
        self.expect_all_written("parent", 2)
        self.expect("SELECT parent.id FROM parent LEFT JOIN child ON up = parent.id", [(2,)])
        self.assertNotIn("CASCADE", str(gaps_of(self.lab, self.prefix + "parent")))

    def test_a_changed_key_that_two_constraints_block_fails_with_both_and_a_remedy(self):
        self.run_sql("""CREATE TABLE member (id int PRIMARY KEY, email varchar(50)); CREATE UNIQUE INDEX one_email ON member (email);
                        CREATE TABLE post (id int PRIMARY KEY, up int, CONSTRAINT its_member FOREIGN KEY (up) REFERENCES member (id));
                        INSERT INTO member VALUES (1, 'a'); INSERT INTO post VALUES (1, 1)""")
        self.copy("post", [event(1, up=2)])
        self.copy("member", [event(1), event(2, op="c", email="a")], **{"highwater.missing.row.timeout.ms": 500})
        trace = self.failure("member")
        for words in ("its_member", "one_email" if self.prefix == "pg-" else "unique", "Drop that index"):
            self.assertIn(words, trace)
        self.run_sql("DROP INDEX one_email" + ("" if self.prefix == "pg-" else " ON member"))
        for name in ("member", "post"):
            self.copy(name, [])
        self.expect("SELECT member.id, email, up FROM member LEFT JOIN post ON up = member.id", [(2, "a", 2)])

    def test_a_delete_or_truncate_that_can_cascade_is_a_gap(self):
        for name, rule, removal in (("erased", "CASCADE", event(1)), ("emptied", "SET NULL", ("", event(1, op="t")[1]))):
            with self.subTest(name):
                self.copy(name, [event(1, n=0)])
                self.expect_all_written(name, 1)
                self.run_sql(f"CREATE TABLE of_{name} (up bigint, FOREIGN KEY (up) REFERENCES {name} (id) ON DELETE {rule}); INSERT INTO of_{name} VALUES (1)")
                self.lab.produce(self.prefix + name, [removal])
                self.assertRegex(self.failure(name), "stopped at a gap.*ON DELETE CASCADE")

    def test_children_beyond_the_memory_limit_wait_unread_for_their_parents(self):
        self.run_sql("CREATE TABLE buyer (id int PRIMARY KEY, n int); CREATE TABLE sale (id int PRIMARY KEY, up int, FOREIGN KEY (up) REFERENCES buyer (id))")
        sales, buyers, count = self.prefix + "sale", self.prefix + "buyer", 800
        long = INT | {"doc": "x" * 100_000}
        self.lab.produce(buyers, [event(-1, n=0)])
        self.copy("sale", [*(event(n, up=(long, n)) for n in range(count)), event(0), event(1, up=2)], **{
            "topics": f"{sales},{buyers}", "collection.name.format": "${topic}", "transforms": "plain", "transforms.plain.regex": f"{self.prefix}(.*)",
            "transforms.plain.type": "org.apache.kafka.connect.transforms.RegexRouter", "transforms.plain.replacement": "$1"})
        self.lab.wait_for_trouble(sales, "is not read meanwhile")
        self.lab.produce(buyers, [event(n, n=0) for n in range(count)])
        self.expect("SELECT id, up FROM sale ORDER BY id", [(1, 2), *((n, n) for n in range(2, count))])

    def test_rows_wait_for_later_rows_of_their_own_table(self):
        self.run_sql("CREATE TABLE staff (id int PRIMARY KEY, boss int, body varchar(3), FOREIGN KEY (boss) REFERENCES staff (id))")
        records = [*(event(n, boss=99, body="old") for n in range(20)), event(7, boss=8, body=PLACEHOLDER), event(9), event(99, boss=99, body="wider")]
        self.copy("staff", records)
        self.expect_all_written("staff", len(records))
        self.expect("SELECT * FROM staff ORDER BY id", [*((n, 8 if n == 7 else 99, "old") for n in range(20) if n != 9), (99, 99, "wider")])

    def test_many_rows_without_a_parent_fail_the_task(self):
        self.run_sql("CREATE TABLE orphan (id int PRIMARY KEY, up int, FOREIGN KEY (up) REFERENCES orphan (id))")
        self.copy("orphan", [event(n, up=99) for n in range(20)], **{"highwater.missing.row.timeout.ms": 1})
        self.assertIn("offset 0", self.failure("orphan"))

    def test_columns_that_the_sink_created_follow_the_source(self):
        day, moment = named("int32", DEBEZIUM + "time.Date"), named("int64", DEBEZIUM + "time.MicroTimestamp")
        old = event(1, gone=(TEXT | {"parameters": {"__debezium.source.column.type": "VARCHAR"}}, "x"), n=1, f=({"type": "float"}, 0.5), at=(day, 1), code=7, strict=1, ok=({"type": "int16"}, 0), flag=({"type": "boolean"}, True))
        new = event(2, n=({"type": "int64"}, 1 << 40), f=({"type": "double"}, 0.123456789012), at=(moment, 3_600_000_000), code="007",
                    strict=(INT | {"optional": True}, None), ok=({"type": "boolean"}, True), flag=({"type": "int16"}, 300))
        self.copy("grown", [old])
        self.expect("SELECT id FROM grown", [(1,)])
        self.lab.produce(self.prefix + "grown", [new, old])
        self.expect_all_written("grown", 3)
        self.expect("SELECT gone, n, concat(f) AS f, concat(extract(hour FROM at)) AS at, code, strict, ok, flag FROM grown ORDER BY id",
                    [("x", 1, "0.5", "0", "7", 1, 0, 1), (None, 1 << 40, "0.123456789012", "1", "007", None, 1, 300)])

    def test_a_column_that_the_user_has_changed_keeps_its_type(self):
        self.copy("tuned", [event(1, n="1")])
        self.expect("SELECT n FROM tuned", [("1",)])
        self.lab.remove(self.prefix + "tuned")
        self.run_sql(self.retype_sql)
        self.copy("tuned", [event(2, n="2")])
        self.expect("SELECT n FROM tuned ORDER BY id", [(1,), (2,)])

    def test_a_table_that_is_unlike_the_original_fails_the_task_and_the_error_has_the_remedy(self):
        cases = {"dropped": ("n int, a int NOT NULL", 1), "required": ("n int NOT NULL", (INT | {"optional": True}, None)),
                 "narrow": ("n int", ({"type": "int64"}, 1 << 40)), "short": ("n varchar(2)", "long"), "rounding": ("n decimal(4, 1)", ({"type": "double"}, 0.25)),
                 "padded": ("n int", "007")}
        for name, (columns, value) in cases.items():
            self.run_sql(f"CREATE TABLE {name} (id int PRIMARY KEY, {columns})")
            self.copy(name, [event(1, n=value)], **{"schema.evolution": "none"})
            self.run_sql(self.failure(name).split("; try ")[1].split(". The table is at fault")[0])
            self.copy(name, [], **{"schema.evolution": "none"})
            self.expect_all_written(name, 1)
            self.expect(f"SELECT id FROM {name}", [(1,)])

    def test_a_column_that_has_always_got_text_does_not_become_text(self):
        self.run_sql("CREATE TABLE parsed (id int PRIMARY KEY, n int)")
        self.copy("parsed", [event(1, n="1"), event(2, n="two")])
        self.assertIn("The table is at fault", self.failure("parsed"))

    def test_a_row_of_the_copy_that_stays_in_the_way_fails_the_task(self):
        self.run_sql("CREATE TABLE stale (id int PRIMARY KEY, n int UNIQUE); INSERT INTO stale VALUES (9, 1)")
        self.copy("stale", [event(1, n=1)], **{"highwater.missing.row.timeout.ms": 0})
        self.assertIn("The table is at fault", self.failure("stale"))

    def test_a_table_that_refuses_any_record_fails_the_task(self):
        self.run_sql("CREATE TABLE wanting (id int PRIMARY KEY, n int, a int NOT NULL); " + self.faulty_tables)
        for name in ("wanting", "parted", "exhausted"):
            self.copy(name, [(with_schema({"id": 50}), with_schema({"n": 1}))], **{"insert.mode": "insert"})
            self.assertIn("The table is at fault", self.failure(name))

    def test_a_value_that_no_column_holds_is_skipped(self):
        self.copy("odd", [event(1, v=self.impossible[0]), event(2, v=self.impossible[1])])
        self.assertEqual([json.loads(key)["payload"] for key in self.lab.refused_keys(self.prefix + "odd", 1)], [{"id": 1}])
        self.expect("SELECT id FROM odd", [(2,)])

    def test_an_update_without_a_new_row_deletes_nothing_and_leaves_a_gap(self) -> None:
        self.copy("hollow", [event(1, n=1), event(1, op="u"), event(2, n=2)])
        self.assertEqual([json.loads(key)["payload"] for key in self.lab.refused_keys(self.prefix + "hollow", 1)], [{"id": 1}])
        self.expect("SELECT id FROM hollow ORDER BY id", [(1,), (2,)])
        self.lab.wait_for_trouble(self.prefix + "hollow", "skipped bad records")

    def test_generated_columns_are_left_to_the_server(self):
        self.run_sql("CREATE TABLE computed (id int PRIMARY KEY, g int GENERATED ALWAYS AS (a * 2) STORED, a int UNIQUE, body text)")
        self.copy("computed", [event(1, g=2, a=1, body="x"), event(1, g=4, a=2, body="y"), event(1, g=6, a=3, body=PLACEHOLDER)])
        self.expect_all_written("computed", 3)
        self.expect("SELECT * FROM computed", [(1, 6, 3, "y")])

    def test_a_timestamp_of_connect_is_not_moved(self):
        self.copy("noon", [event(1, at=(named("int64", CONNECT + "Timestamp"), 43_200_000), iso=(named("string", DEBEZIUM + "time.IsoTimestamp"), "2020-01-01T12:00:00Z"),
                                 day=(named("string", DEBEZIUM + "time.IsoDate"), "2020-01-02Z"), t=(named("string", DEBEZIUM + "time.IsoTime"), "12:00:00.5Z"))],
                  **{"use.time.zone": "Asia/Shanghai"})
        self.expect("SELECT extract(hour FROM at) AS at, extract(hour FROM iso) AS iso, day, extract(hour FROM t) AS t FROM noon", [(12, 12, "2020-01-02", 12)])

    def test_an_adjusted_field_goes_to_the_column_of_the_original(self):
        price = INT | {"parameters": {"__debezium.source.column.name": "unit price"}}
        self.run_sql(f"CREATE TABLE spaced (id int PRIMARY KEY, {self.quoted('unit price')} int); CREATE TABLE older (id int PRIMARY KEY, unit_price int)")
        for name, column in (("spaced", "unit price"), ("older", "unit_price"), ("created", "unit price")):
            self.copy(name, [event(1, unit_price=(price, 20))], **{"quote.identifiers": "true"})
            self.lab.wait(name, lambda name=name, column=column: self.target.rows(f"SELECT * FROM {name}") == [{"id": 1, column: 20}])

    def test_each_of_debeziums_placeholders_keeps_the_value(self):
        pairs, ids = named("string", DEBEZIUM + "data.Json"), {"type": "array", "items": named("string", DEBEZIUM + "data.Uuid")}
        uuid = "00000000-0000-0000-0000-000000000001"
        self.copy("kept", [event(1, n=1, pairs=(pairs, '{"a":"b"}'), ids=(ids, [uuid])), event(1, n=2, pairs=(pairs, PLACEHOLDER), ids=(ids, [PLACEHOLDER])),
                           event(1, n=3, pairs=(pairs, json.dumps({PLACEHOLDER: PLACEHOLDER}, separators=(",", ":"))), ids=(ids, ["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]))])
        self.expect_all_written("kept", 3)
        self.expect(f"SELECT n FROM kept WHERE concat(pairs) LIKE '%\"b\"%' AND concat(ids) LIKE '%{uuid}%'", [(3,)])


class InMySql(Copies, JdbcTest):
    binary = BINARY
    prefix, retype_sql, impossible = "my-", "ALTER TABLE tuned MODIFY n int NOT NULL COMMENT 'JDBC sink: longtext NOT NULL'", [({"type": "double"}, "NaN"), ({"type": "double"}, 1)]
    faulty_tables = """CREATE TABLE parted (id int, n int) PARTITION BY RANGE (id) (PARTITION p VALUES LESS THAN (10));
                       CREATE TABLE exhausted (serial tinyint AUTO_INCREMENT PRIMARY KEY, id int, n int); INSERT INTO exhausted VALUES (127, 0, 0)"""

    def setUp(self):
        self.target, self.run_sql, self.quoted = self.database, self.database.sql, "`{}`".format

    def test_a_time_beyond_the_range_of_timestamp_widens_the_column(self):
        zoned = named("string", DEBEZIUM + "time.ZonedTimestamp")
        self.copy("far", [event(1, due=(zoned, "2024-01-01T10:00:00Z")), event(2, due=(zoned, "1960-12-31T00:00:00Z"))])
        self.expect("SELECT year(due), hour(due) FROM far ORDER BY id", [(2024, 10), (1960, 0)])

    def test_a_user_with_rights_only_on_tables_sees_a_cascade(self):
        self.run_sql(f"""CREATE TABLE head (id int PRIMARY KEY); CREATE TABLE tail (up int, FOREIGN KEY (up) REFERENCES head (id) ON DELETE CASCADE);
                         CREATE USER narrow IDENTIFIED BY '{PASSWORD}'; GRANT SELECT, DELETE ON head TO narrow; GRANT INSERT ON tail TO narrow""")
        self.copy("head", [event(1)], **{"connection.username": "narrow", "collection.name.format": "shop.head"})
        self.assertIn("ON DELETE CASCADE", self.failure("head"))

    def test_a_truncate_among_several_partitions_fails_the_task(self):
        self.run_sql("CREATE TABLE spread (id int PRIMARY KEY); INSERT INTO spread VALUES (1)")
        self.platform.tool("topics", "--create", "--topic", "my-spread", "--partitions", "2")
        self.copy("spread", [event(0, op="t")])
        self.assertIn("the topic has 2 partitions", self.failure("spread"))
        self.expect("SELECT id FROM spread", [(1,)])


@unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
class InPostgres(Copies, unittest.TestCase):
    prefix, retype_sql, impossible = "pg-", "ALTER TABLE tuned ALTER n TYPE int USING n::int", ["a\0", "a"]
    faulty_tables = """CREATE TABLE parted (id int, n int) PARTITION BY RANGE (id); CREATE TABLE p PARTITION OF parted FOR VALUES FROM (0) TO (10);
                       CREATE TABLE exhausted (serial serial PRIMARY KEY, id int, n int); INSERT INTO exhausted VALUES (1, 0, 0)"""

    @classmethod
    def setUpClass(cls):
        cls.target = cls.enterClassContext(Postgres())
        platform = cls.enterClassContext(Platform(BINARY))
        cls.lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("copies")))

    def tearDown(self):
        self.lab.delete_all()

    def setUp(self):
        self.run_sql, self.quoted = self.target.run, '"{}"'.format

    def test_rows_that_reference_each_other_are_written_together(self):
        self.run_sql("CREATE TABLE ring (id int PRIMARY KEY, next int REFERENCES ring DEFERRABLE INITIALLY DEFERRED)")
        self.copy("ring", [event(n, next=(n + 1) % 30) for n in range(30)], **{"batch.size": 5})
        self.expect_all_written("ring", 30)

    def test_a_pause_before_the_deletes_of_orphans_ends_with_advice(self):
        self.run_sql("CREATE TABLE purged (id int PRIMARY KEY); CREATE TABLE late (id int PRIMARY KEY, up int CONSTRAINT up REFERENCES purged)")
        records = [*(event(n, up=(INT | {"doc": "x" * 500_000}, n)) for n in range(160)), *(event(n) for n in range(160))]
        self.copy("late", records, **{"highwater.missing.row.timeout.ms": 250})
        # On a slow machine, the ordinary timeout precedes the pause.
        self.assertRegex(self.lab.wait_for_failure("pg-late"), "offset 0.*(Drop the foreign key|correct the table)")
        self.run_sql("ALTER TABLE late DROP CONSTRAINT up")
        self.lab.remove("pg-late")
        self.copy("late", [])
        self.expect_all_written("late", len(records))
        self.expect("SELECT * FROM late", [])

    def test_identity_columns_get_the_values_of_the_original(self):
        self.run_sql("CREATE TABLE counted (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, seq int GENERATED ALWAYS AS IDENTITY, n int)")
        records = [event(7, seq=5, n=1), event(7), event(7, seq=9, n=2), event(7, seq=9, n=3)] * 2
        self.copy("counted", records, **{"highwater.missing.row.timeout.ms": 1000})
        self.expect_all_written("counted", len(records))
        self.expect("SELECT * FROM counted", [(7, 9, 3)])
        self.lab.produce("pg-counted", [event(7, seq=10, n=3)])
        self.assertIn("GENERATED BY DEFAULT", self.failure("counted"))

    def test_a_trigger_that_is_broken_fails_the_task_and_one_that_refuses_a_row_does_not(self):
        self.run_sql("""CREATE TABLE guarded (id int PRIMARY KEY, n int);
                        CREATE FUNCTION guard() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN IF NEW.n = 1 THEN RAISE ''no''; END IF; PERFORM 1 / 0; END';
                        CREATE TRIGGER guard BEFORE INSERT ON guarded FOR EACH ROW EXECUTE FUNCTION guard()""")
        self.copy("guarded", [(with_schema({"id": n}), with_schema({"n": n})) for n in (1, 2)])
        self.assertIn("offset 1: PostgreSQL: division by zero", self.failure("guarded"))

    def test_vectors_and_geometries_get_the_types_of_the_extensions_that_the_server_has(self):
        self.target.run("CREATE EXTENSION ltree; CREATE EXTENSION vector", check=False)
        self.target.run("CREATE SCHEMA gis; CREATE EXTENSION postgis SCHEMA gis", check=False)
        installed = self.target.run("SELECT extname FROM pg_extension").split()
        wkb = base64.b64encode(struct.pack("<BIdd", 1, 1, 1.5, 2.5)).decode()
        shape = {"fields": [{"field": "wkb", "type": "bytes"}, INT | {"field": "srid"}]}
        sparse = {"fields": [{"field": "dimensions", "type": "int16"}, {"field": "vector", "type": "map", "keys": {"type": "int16"}, "values": {"type": "double"}}]}
        self.copy("extended", [event(1, path=(named("string", DEBEZIUM + "data.Ltree"), "a.b"),
                                     v=(named("array", DEBEZIUM + "data.FloatVector", items={"type": "float"}), [0.1234567, 2]),
                                     s=(named("struct", DEBEZIUM + "data.SparseDoubleVector", **sparse), {"dimensions": 5, "vector": [[2, 0.5]]}),
                                     g=(named("struct", DEBEZIUM + "data.geometry.Geometry", **shape), {"wkb": wkb, "srid": 3857}),
                                     h=(named("struct", DEBEZIUM + "data.geometry.Geography", **shape), {"wkb": wkb, "srid": 4326}))])
        self.expect("SELECT pg_typeof(path) AS path, v::text FROM extended", [("ltree", "[0.1234567,2]" if "vector" in installed else "{0.1234567,2}")])
        if "vector" in installed:
            self.expect("SELECT s::text FROM extended", [("{2:0.5}/5",)])
        if "postgis" in installed:
            self.expect("SELECT gis.ST_AsEWKT(g) AS g, gis.ST_AsEWKT(h::gis.geometry) AS h FROM extended", [("SRID=3857;POINT(1.5 2.5)", "SRID=4326;POINT(1.5 2.5)")])
        else:
            self.expect("SELECT g->>'srid' FROM extended", [("3857",)])


if __name__ == "__main__":
    unittest.main()
