"""Confluent's JDBC class behind ExtractNewRecordState writes Debezium's decimals and times as such, unless a column was made for their encoding."""

import unittest

from tests.connect.support.verify_fixture import VerifyTest

FLATTEN = {"pk.mode": "record_key", "auto.create": "true", "auto.evolve": "true", "transforms": "row",
           "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState", "transforms.row.delete.tombstone.handling.mode": "tombstone"}
COLUMNS = "day date, at timestamp, price numeric, stamp timestamptz, clock time, PRIMARY KEY (day, at)"
ROWS = """('2024-02-29', '2024-01-01 12:00:00.000001', 12.345, '1960-01-01 00:00:00.5+00', '23:59:59.999999'),
          ('1960-01-02', '1960-01-02 03:04:05', -7, NULL, NULL)"""
# What the sink created up to 1.3.0, for PostgreSQL and for MariaDB.
ENCODED = {"day": ("integer", "int"), "at": ("bigint", "bigint"), "price": ("jsonb", "json"), "stamp": ("text", "text"), "clock": ("bigint", "bigint")}


class FlattenedTypes(VerifyTest):
    def source(self, name, columns=COLUMNS, rows=ROWS):
        self.postgres.run(f"CREATE TABLE {name} ({columns}); INSERT INTO {name} VALUES {rows}")
        self.capture(name, **{"highwater.copy": "true"})

    def copy(self, name, database, table, config=None):
        self.lab.create(table, database.sink() | FLATTEN | {"topics": f"{name}.public.{name}", "table.name.format": table} | (config or {}))

    def postgres_types(self, table):
        return self.postgres.run(f"SELECT string_agg(format_type(atttypid, NULL), ',' ORDER BY attnum) FROM pg_attribute WHERE attrelid = '{table}'::regclass AND attnum > 0")

    def mysql_types(self, table):
        return [column[1].replace("int(11)", "int").replace("bigint(20)", "bigint") for column in self.mysql.sql(f"SHOW COLUMNS FROM {table}")]

    def test_new_and_existing_columns_get_numbers_and_times(self):
        self.source("typed")
        self.postgres.run(f"CREATE TABLE own ({COLUMNS})")
        self.mysql.sql("CREATE TABLE my_own (day date, at datetime(6), price decimal(9, 3), stamp datetime(6), clock time(6), PRIMARY KEY (day, at))")
        sinks = {"created": self.postgres, "own": self.postgres, "my_created": self.mysql, "my_own": self.mysql}
        for table, database in sinks.items():
            self.copy("typed", database, table, {"auto.evolve": "false"} if "own" in table else {})
        self.lab.wait("the snapshot", lambda: len(self.postgres.rows("SELECT 1 FROM created")) == 2)
        self.postgres.run("DELETE FROM typed WHERE price < 0")
        for table in sinks:
            self.assertEqual(self.result(table), ("equal",), table)
        self.assertEqual(self.postgres_types("created"), self.postgres_types("typed"))
        self.assertEqual(self.mysql_types("my_created"), ["date", "datetime(6)", "decimal(65,30)", "datetime(6)", "time(6)"])

    def test_added_and_retyped_columns_get_them_too(self):
        self.source("grown", "id int PRIMARY KEY, n int, day text", "(1, 1, '2024-02-29')")
        self.copy("grown", self.postgres, "grown_copy")
        self.copy("grown", self.mysql, "grown_mysql")
        self.lab.wait("the row", lambda: self.postgres.rows("SELECT 1 FROM grown_copy") and self.mysql.rows("SELECT 1 FROM grown_mysql"))
        self.postgres.run("""ALTER TABLE grown ALTER n TYPE numeric, ALTER day TYPE date USING day::date, ADD at timestamp;
                             INSERT INTO grown VALUES (2, 2.5, '2024-03-01', '2024-01-01 12:00:00.25')""")
        for sink in ("grown_copy", "grown_mysql"):
            self.assertEqual(self.result(sink)[0], "equal", sink)
        # PostgreSQL has rewritten the table, so the source replaces it.
        self.lab.wait("the replacement", lambda: any("__highwater.reread.end" in str(record) for record in self.lab.consume("grown.public.grown")))
        for sink in ("grown_copy", "grown_mysql"):
            self.assertEqual(self.result(sink), ("equal",), sink)
        self.assertEqual(self.postgres_types("grown_copy"), "integer,numeric,text,timestamp without time zone")

    def test_a_time_column_takes_mysqls_durations(self):
        self.mysql.sql("CREATE TABLE spans (id int, lap time, clock time, back time(6) NOT NULL DEFAULT '01:00:00', spent time, "
                       "quota time DEFAULT '100:00:00', PRIMARY KEY (id, lap))")
        self.mysql.sql("INSERT INTO spans VALUES (1, '01:00:00', '24:00:00', '02:00:00', '03:00:00', '04:00:00')")
        self.lab.create("spans", self.mysql.source("spans", "shop.spans") | {"highwater.copy": "true"})
        topic = {"topics": "spans.shop.spans"}
        self.copy("spans", self.postgres, "flat", topic | {"auto.evolve": "false"})
        self.lab.create("whole", self.postgres.change_event_sink("whole") | topic)
        for number, row in enumerate(("'01:00:00', NULL, '-00:00:01.5', NULL", "'01:00:00', NULL, '00:00:00', '838:59:59'", "'-25:00:00', NULL, '-838:59:59', NULL"), 2):
            self.mysql.sql(f"INSERT INTO spans (id, lap, clock, back, spent) VALUES ({number}, {row})")
        for table in ("flat", "whole"):
            self.lab.wait(f"the rows of {table}", lambda table=table: len(self.postgres.rows(f"SELECT 1 FROM {table}")) == 4)
            self.assertEqual(self.result(table), ("equal",), table)
            self.assertEqual(self.postgres_types(table), "integer,interval,time without time zone,interval,interval,interval")

    def test_columns_that_were_made_for_the_encoding_keep_it(self):
        self.source("kept")
        self.postgres.run(f"CREATE TABLE encoded ({', '.join(f'{name} {types[0]}' for name, types in ENCODED.items())}, PRIMARY KEY (day, at));"
                          + "".join(f"COMMENT ON COLUMN encoded.{name} IS 'JDBC sink: {types[0]}';" for name, types in ENCODED.items())
                          + f"CREATE TABLE texts ({', '.join(f'{name} text' for name in ENCODED)}, PRIMARY KEY (day, at))")
        own = ", ".join(f"{name} {types[1]} COMMENT 'JDBC sink: {types[1]}'" for name, types in ENCODED.items())
        self.mysql.sql(f"CREATE TABLE my_encoded ({own}, PRIMARY KEY (day, at))")
        before = self.postgres_types("encoded"), self.mysql_types("my_encoded")
        expected = {"day": "19782", "at": "1704110400000001", "price": '{"scale":3,"value":"MDk="}', "stamp": "1960-01-01T00:00:00.500000Z", "clock": "86399999999"}
        for table, database in (("encoded", self.postgres), ("texts", self.postgres), ("my_encoded", self.mysql)):
            self.copy("kept", database, table)
            query = "SELECT " + ", ".join(f"replace(concat({name}), ' ', '') AS {name}" for name in ENCODED) + f" FROM {table} WHERE clock IS NOT NULL"
            self.assertEqual(self.lab.wait(f"the row of {table}", lambda database=database, query=query: database.rows(query)), [expected], table)
            self.lab.wait_for_trouble(table, "JSON objects of a scale")
        self.assertEqual((self.postgres_types("encoded"), self.mysql_types("my_encoded")), before)


if __name__ == "__main__":
    unittest.main()
