"""A table sink without optional settings keeps a correct copy, or stops."""

import json
import subprocess
import unittest

from tests.connect.support.verify_fixture import VerifyTest
from tests.harness.connect.connect_api import offsets, path_of, wait_for_states
from tests.harness.connect.connector_fixture import with_schema
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, delete_records

FLATTEN = {"transforms": "row", "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState"}
CREATES = {"pk.mode": "record_key", "auto.create": "true", "auto.evolve": "true"}
COPY = {"highwater.copy": "true"}


def without(config, *keys):
    return {key: value for key, value in config.items() if key not in keys}


class Defaults(VerifyTest):
    def sink(self, name, topic, config):
        self.lab.create(name, without(config, "delete.enabled") | {"topics": topic})

    def expect(self, query, rows, database=None):
        def found():
            return sorted(tuple(row.values()) for row in (database or self.postgres).rows(query))

        try:
            self.lab.wait(query, lambda: found() == rows)
        except AssertionError as error:
            raise AssertionError(f"{found()} is not {rows}: {error}") from None

    def wait_for_commit(self, name, topic):
        self.lab.wait(f"the offsets of {name}", lambda: sum(entry["kafka_offset"] for entry in offsets(self.lab.worker, name)) == len(self.lab.consume(topic)))

    def stop(self, name):
        self.lab.worker.put(path_of(name, "stop"))
        wait_for_states(self.lab.worker, name, "STOPPED")

    def test_copies_follow_deletes_truncates_and_dropped_columns_and_other_tables_keep_their_rows(self):
        self.postgres.run("""CREATE TABLE t (id int PRIMARY KEY, n int, secret text); INSERT INTO t SELECT n, 0, 's' FROM generate_series(1, 9) n;
                             CREATE TABLE given (LIKE t INCLUDING ALL, mine int DEFAULT 7)""")
        topic = "t.public.t"
        self.platform.tool("topic", "create", topic, "--partitions", "3")
        self.capture("t", **COPY)
        copies = {"events": self.postgres, "flat": self.postgres, "valued": self.postgres, "other": self.mysql}
        self.sink("events", topic, self.postgres.change_event_sink("events") | {"tasks.max": 2})
        self.sink("flat", topic, self.postgres.sink() | CREATES | FLATTEN | {"table.name.format": "flat"})
        self.sink("valued", topic, self.postgres.sink() | CREATES | FLATTEN | {"table.name.format": "valued", "pk.mode": "record_value", "pk.fields": "id"})
        self.sink("other", topic, self.mysql.change_event_sink("other") | FLATTEN)
        self.sink("given", topic, without(self.postgres.change_event_sink("given"), "schema.evolution"))
        self.sink("history", topic, without(self.postgres.change_event_sink("history"), "primary.key.mode") | {"insert.mode": "insert"})
        self.sink("former", topic, self.postgres.change_event_sink("former") | {"highwater.copy": "false"})
        self.sink("archive", topic, self.postgres.change_event_sink("archive") | FLATTEN | {"transforms.row.delete.tombstone.handling.mode": "drop"})
        for sql, rows in (("DELETE FROM t WHERE id > 2", [(1, 0, "s"), (2, 0, "s")]),
                          ("TRUNCATE t; INSERT INTO t VALUES (10, 0, 's'), (11, 0, 's')", [(10, 0, "s"), (11, 0, "s")]),
                          ("ALTER TABLE t DROP secret; UPDATE t SET n = 1", [(10, 1), (11, 1)])):
            self.expect("SELECT count(*) > 0 FROM given", [(True,)])
            self.postgres.run(sql)
            for name, database in copies.items():
                self.expect(f"SELECT * FROM {name}", rows, database)
        self.expect("SELECT * FROM given", [(10, 1, None, 7), (11, 1, None, 7)])
        self.wait_for_commit("archive", topic)
        for name in ("history", "former", "archive"):
            self.expect(f"SELECT count(DISTINCT id), count(DISTINCT id) FILTER (WHERE n = 1) AS updated, count(secret) AS kept FROM {name}", [(11, 2, 11)])

    def test_a_dropped_column_is_found_after_a_restart_and_one_that_old_records_lack_stays(self):
        self.mysql.sql("CREATE TABLE r (id int PRIMARY KEY, a int); INSERT INTO r VALUES (1, 1), (2, 2)")
        self.lab.create("r", self.mysql.source("r", "shop.r") | {"highwater.copy": "false"})
        # In an event stream, a column that reuses an earlier one's name is a gap, at which the sink would stop.
        self.sink("r-copy", "r.shop.r", self.postgres.change_event_sink("r") | {"highwater.incomplete.tables": "r.shop.r"})
        self.expect("TABLE r", [(1, 1), (2, 2)])
        self.stop("r-copy")
        self.mysql.sql("ALTER TABLE r DROP a; INSERT INTO r VALUES (3)")
        self.lab.worker.put(path_of("r-copy", "resume"))
        self.expect("TABLE r", [(1,), (2,), (3,)])
        self.mysql.sql("ALTER TABLE r ADD a int; INSERT INTO r VALUES (4, 4)")
        self.expect("TABLE r", [(1, None), (2, None), (3, None), (4, 4)])
        self.stop("r-copy")
        entry = {"partition": {"kafka_topic": "r.shop.r", "kafka_partition": 0}, "offset": {"kafka_offset": 2}}
        self.assertEqual(self.lab.worker.request("PATCH", path_of("r-copy", "offsets"), {"offsets": [entry]}).status, 200)
        self.lab.worker.put(path_of("r-copy", "resume"))
        self.wait_for_commit("r-copy", "r.shop.r")
        self.expect("TABLE r", [(1, None), (2, None), (3, None), (4, 4)])

    def test_a_sink_stops_at_removed_records_until_a_repair_or_an_acceptance(self):
        self.postgres.run("CREATE TABLE g (id int PRIMARY KEY, n int); INSERT INTO g VALUES (1, 0), (2, 0)")
        self.capture("g", **COPY)
        sinks = ("repaired", "accepted")
        for name in sinks:
            self.sink(name, "g.public.g", self.postgres.change_event_sink(name))
            self.expect(f"TABLE {name}", [(1, 0), (2, 0)])
            self.stop(name)
        self.postgres.run("UPDATE g SET n = 1 WHERE id = 1; UPDATE g SET n = 1 WHERE id = 2")
        self.lab.wait_for_records("g.public.g", 4)
        with Connection(int(self.lab.bootstrap.rpartition(":")[2])) as connection:
            self.assertEqual(delete_records(connection, "g.public.g", 0, 3), (0, 3))
        for name in sinks:
            self.lab.worker.put(path_of(name, "resume"))
            self.assertRegex(self.lab.wait_for_failure(name), f"has not read all changes.*verify {name} --repair.*add g.public.g to the sink's highwater.incomplete.tables")
            self.assertRegex(self.lab.worker.get(path_of(name, "status")).json()["problem"]["remedy"], f"highwater connector verify {name} --repair$")
        self.assertIn("has stopped at a gap", str(self.result("repaired", "--repair", "--dry-run")))
        self.assertEqual(self.postgres.run("SELECT sum(n) FROM (TABLE repaired UNION ALL TABLE accepted) c"), "0")

        self.sink("accepted", "g.public.g", self.postgres.change_event_sink("accepted") | {"highwater.incomplete.tables": "g.public.g"})
        until(PATIENCE, "the remaining change", lambda: self.postgres.run("SELECT n FROM accepted ORDER BY id").split() == ["0", "1"])
        self.assertEqual(self.result("repaired", "--repair"), ("equal", "id=1: differs in n (repaired)"))
        for name in sinks:
            wait_for_states(self.lab.worker, name, "RUNNING", "RUNNING")
        self.postgres.run("INSERT INTO g VALUES (3, 3)")
        self.expect("TABLE repaired", [(1, 1), (2, 1), (3, 3)])

    def test_a_sink_stops_at_the_gap_of_an_event_stream_and_again_after_a_repair_that_leaves_a_difference(self):
        self.mysql.sql("CREATE TABLE s (id int PRIMARY KEY); INSERT INTO s VALUES (1), (2)")
        self.lab.create("s", self.mysql.source("s", "shop.s") | {"highwater.copy": "false"})
        self.sink("s-copy", "s.shop.s", self.postgres.change_event_sink("s"))
        self.expect("TABLE s", [(1,), (2,)])
        self.postgres.run("INSERT INTO s VALUES (9)")
        self.mysql.sql("TRUNCATE s")
        self.assertRegex(self.lab.wait_for_failure("s-copy"), "The source s has missed changes.*verify s-copy --repair")
        self.assertEqual(self.result("s-copy", "--repair")[0], "different")
        self.assertIn("The source s has missed changes", self.lab.wait_for_failure("s-copy"))
        self.assertEqual(self.result("s-copy", "--repair", "--delete-other-rows", "1")[0], "equal")
        wait_for_states(self.lab.worker, "s-copy", "RUNNING", "RUNNING")
        self.mysql.sql("INSERT INTO s VALUES (3)")
        self.expect("TABLE s", [(3,)])

    def test_rows_without_a_key_are_a_gap_that_a_primary_key_and_a_repair_close(self):
        self.postgres.run("CREATE TABLE k (n int); INSERT INTO k VALUES (1), (2)")
        self.capture("k", **COPY)
        self.sink("k-copy", "k.public.k", self.postgres.change_event_sink("k_copy"))
        self.assertRegex(self.lab.wait_for_failure("k-copy"), "records of k.public.k that have none. Give the source table a primary key.*verify k-copy --repair")
        self.postgres.run("INSERT INTO k VALUES (3), (4); ALTER TABLE k REPLICA IDENTITY FULL; DELETE FROM k WHERE n = 4")
        self.lab.wait_for_records("k.public.k", 6)
        self.postgres.run("ALTER TABLE k ADD id serial PRIMARY KEY")
        self.assertEqual(self.result("k-copy", "--repair")[0], "equal")
        wait_for_states(self.lab.worker, "k-copy", "RUNNING", "RUNNING")
        self.postgres.run("DELETE FROM k WHERE n = 2")
        self.expect("SELECT n, id FROM k_copy", [(1, 1), (3, 3)])

    def test_a_new_sink_stops_at_keys_that_have_moved_to_added_partitions(self):
        topic = "v.public.v"
        self.postgres.run("CREATE TABLE v (id int PRIMARY KEY, n int); INSERT INTO v SELECT n, 0 FROM generate_series(1, 30) n")
        self.capture("v", **COPY)
        self.lab.wait_for_records(topic, 30)
        self.add_partitions("v", topic)
        self.postgres.run("UPDATE v SET n = 1")
        self.lab.wait_for_records(topic, 60)
        self.sink("v-copy", topic, self.postgres.change_event_sink("v_copy"))
        self.assertIn("from before it got more partitions", self.lab.wait_for_failure("v-copy"))
        self.assertEqual(self.result("v-copy", "--repair")[0], "equal")
        wait_for_states(self.lab.worker, "v-copy", "RUNNING", "RUNNING")
        self.postgres.run("DELETE FROM v WHERE id > 9")
        self.expect("TABLE v_copy", [(n, 1) for n in range(1, 10)])

    def add_partitions(self, source, topic):
        self.stop(source)
        self.platform.tool("topics", "--alter", "--topic", topic, "--partitions", "4")
        self.lab.worker.put(path_of(source, "resume"))

    def test_a_repair_compares_only_after_the_backlog_whose_deletes_have_overtaken_it(self):
        topic = "b.public.b"
        self.postgres.run("CREATE TABLE b (id int PRIMARY KEY, n int); INSERT INTO b SELECT n, 0 FROM generate_series(1, 1000) n")
        self.capture("b", **COPY)
        self.sink("b-copy", topic, self.postgres.change_event_sink("b_copy"))
        self.expect("SELECT count(*) FROM b_copy", [(1000,)])
        # The slow target lets a comparison that starts at once end before the backlog's inserts.
        self.postgres.run("""CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.1); RETURN NEW; END';
                             CREATE TRIGGER slow BEFORE UPDATE ON b_copy FOR EACH ROW WHEN (NEW.id % 200 = 0) EXECUTE FUNCTION slow()""")
        self.wait_for_commit("b-copy", topic)
        self.stop("b-copy")
        self.postgres.run("UPDATE b SET n = n + 1;" * 5 + "INSERT INTO b SELECT n, -1 FROM generate_series(9001, 9050) n")
        self.lab.wait_for_records(topic, 6050)
        self.add_partitions("b", topic)
        self.postgres.run("DELETE FROM b WHERE n < 0")
        self.lab.wait_for_records(topic, 6150)
        self.lab.worker.put(path_of("b-copy", "resume"))
        self.lab.wait_for_failure("b-copy")
        self.assertEqual(self.result("b-copy", "--repair")[0], "equal")
        self.wait_for_commit("b-copy", topic)
        self.assertEqual([tuple(row.values()) for row in self.postgres.rows("SELECT n, count(*) FROM b_copy GROUP BY n")], [(5, 1000)])

    def test_a_new_sink_applies_a_truncate_from_before_the_topic_got_more_partitions(self):
        topic = "w.public.w"
        self.postgres.run("CREATE TABLE w (id int PRIMARY KEY, n int); INSERT INTO w SELECT n, 0 FROM generate_series(1, 30) n")
        self.capture("w", **COPY)
        self.lab.wait_for_records(topic, 30)
        self.postgres.run("TRUNCATE w; INSERT INTO w SELECT n, 1 FROM generate_series(21, 40) n")
        self.lab.wait_for_records(topic, 51)
        self.add_partitions("w", topic)
        self.postgres.run("UPDATE w SET n = 2")
        self.lab.wait_for_records(topic, 71)
        self.sink("w-copy", topic, self.postgres.change_event_sink("w_copy"))
        self.lab.wait_for_failure("w-copy")
        self.assertEqual(self.result("w-copy", "--repair")[0], "equal")
        self.expect("TABLE w_copy", [(n, 2) for n in range(21, 41)])

    def test_the_gap_of_a_topic_that_the_sink_no_longer_reads_does_not_stop_it(self):
        self.postgres.run("CREATE TABLE x (id int PRIMARY KEY); CREATE TABLE y (LIKE x INCLUDING ALL); INSERT INTO x SELECT generate_series(1, 30); INSERT INTO y VALUES (1)")
        self.capture("x", **COPY)
        self.capture("y", **COPY)
        self.lab.wait_for_records("x.public.x", 30)
        self.add_partitions("x", "x.public.x")
        self.postgres.run("DELETE FROM x")
        self.lab.wait_for_records("x.public.x", 90)
        self.sink("xy", "x.public.x", self.postgres.change_event_sink("x_copy"))
        self.lab.wait_for_failure("xy")
        self.stop("xy")
        self.sink("xy", "y.public.y", self.postgres.change_event_sink("y_copy"))
        self.lab.worker.put(path_of("xy", "resume"))
        self.expect("TABLE y_copy", [(1,)])

    def test_plain_inserts_stop_at_an_update_unless_they_are_a_declared_history(self):
        self.mysql.sql("CREATE TABLE p (id int PRIMARY KEY, n int); INSERT INTO p VALUES (1, 0)")
        self.lab.create("p", self.mysql.source("p", "shop.p") | COPY)
        config = without(self.postgres.change_event_sink("p"), "insert.mode", "primary.key.mode")
        self.sink("p-copy", "p.shop.p", config)
        self.expect("TABLE p", [(1, 0)])
        self.mysql.sql("UPDATE p SET n = 1")
        self.assertIn("set insert.mode=insert", self.lab.wait_for_failure("p-copy"))
        self.sink("p-copy", "p.shop.p", config | {"insert.mode": "insert"})
        wait_for_states(self.lab.worker, "p-copy", "RUNNING", "RUNNING")
        self.mysql.sql("UPDATE p SET n = 2")
        self.expect("TABLE p", [(1, 0), (1, 1), (1, 2)])

    def test_a_row_that_is_marked_as_deleted_keeps_its_values(self):
        self.postgres.run("CREATE TABLE m (id int PRIMARY KEY, name text NOT NULL, n int NOT NULL); INSERT INTO m VALUES (1, 'pen', 5), (2, 'ink', 6)")
        self.capture("m", **COPY)
        marks = CREATES | FLATTEN | {"transforms.row.delete.tombstone.handling.mode": "rewrite", "transforms.row.add.fields": "op", "table.name.format": "marked"}
        for name, database in (("marked-pg", self.postgres), ("marked-my", self.mysql)):
            self.sink(name, "m.public.m", database.sink() | marks)
        self.lab.wait_for_records("m.public.m", 2)
        self.postgres.run("DELETE FROM m WHERE id = 1")
        for database in (self.postgres, self.mysql):
            self.expect("SELECT * FROM marked", [(1, "pen", 5, "true", "d"), (2, "ink", 6, "false", "r")], database)

    def test_a_topic_with_dots_names_the_setting_for_the_table(self):
        self.lab.produce("shop.public.orders", [(with_schema({"id": 1}), with_schema({"id": 1}))])
        for name, database in (("dots-pg", self.postgres), ("dots-my", self.mysql)):
            self.sink(name, "shop.public.orders", database.sink() | CREATES | {"errors.tolerance": "all"})
            self.assertIn("set table.name.format", self.lab.wait_for_failure(name))
        self.lab.delete_all()

    def test_avros_microseconds_are_times(self):
        registry = self.platform.start("registry")
        for unit, row in (("millis", {"id": 1, "at": 1709528767000}), ("micros", {"id": 2, "at": -1})):
            fields = [{"name": "id", "type": "int"}, {"name": "at", "type": {"type": "long", "logicalType": f"timestamp-{unit}"}}]
            schema_id = registry.post("/subjects/fine-value/versions", {"schema": json.dumps({"type": "record", "name": "r", "fields": fields})}).json()["id"]
            produce_bytes(self.lab.bootstrap, "fine", b"\0" + schema_id.to_bytes(4, "big") + zigzag(row["id"]) + zigzag(row["at"]))
        avro = {"value.converter": "io.confluent.connect.avro.AvroConverter", "value.converter.schema.registry.url": registry.url,
                "pk.mode": "record_value", "pk.fields": "id"}
        for name, database, text in (("fine-pg", self.postgres, "to_char(at, 'YYYY-MM-DD HH24:MI:SS.US')"), ("fine-my", self.mysql, "concat(at)")):
            self.sink(name, "fine", database.sink() | CREATES | avro)
            self.expect(f"SELECT id, {text} FROM fine", [(1, "2024-03-04 05:06:07.000000"), (2, "1969-12-31 23:59:59.999999")], database)


def zigzag(number):
    rest, encoded = (number << 1) ^ (number >> 63), bytearray()
    while rest > 0x7F:
        encoded.append(rest & 0x7F | 0x80)
        rest >>= 7
    return bytes([*encoded, rest])


def produce_bytes(bootstrap, topic, value):
    subprocess.run(["kcat", "-P", "-b", bootstrap, "-t", topic, "-p", "0", "-D", "END"], input=value, check=True, timeout=PATIENCE)


if __name__ == "__main__":
    unittest.main()
