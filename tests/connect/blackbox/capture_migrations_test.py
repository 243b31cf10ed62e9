"""In copy mode, an ordinary change of a table stops neither the capture nor its sinks, with the registry's defaults."""

import http.server
import threading
import unittest

from tests.connect.support.verify_fixture import VerifyTest
from tests.harness.connect.connect_api import wait_for_states
from tests.harness.waiting import PATIENCE, until

CONVERTERS = {"avro": "io.confluent.connect.avro.AvroConverter", "protobuf": "io.confluent.connect.protobuf.ProtobufConverter",
              "json": "io.confluent.connect.json.JsonSchemaConverter"}
COPY = {"highwater.copy": "true"}
TABLE = "CREATE TABLE {} (id int PRIMARY KEY, note varchar(20), name varchar(20) NOT NULL, n int NOT NULL, price decimal(6,2), seen {}(3))"
# For PostgreSQL, for MySQL, and what the next row sets.
STEPS = [
    ("ALTER note SET NOT NULL", "MODIFY note varchar(20) NOT NULL", {}),
    ("ADD size int NOT NULL DEFAULT 7; ALTER TABLE {} ALTER size DROP DEFAULT", "ADD size int NOT NULL", {"size": 8}),
    ("ALTER n SET DEFAULT 5", "ALTER n SET DEFAULT 5", {}),
    ("RENAME name TO title", "RENAME COLUMN name TO title", {"name": None, "title": "'t'"}),
    ("ALTER note DROP NOT NULL", "MODIFY note varchar(20)", {"note": "NULL"}),
    ("ALTER n TYPE bigint", "MODIFY n bigint NOT NULL", {"n": 3_000_000_000}),
    ("ALTER size TYPE numeric(12,1)", "MODIFY size decimal(12,1) NOT NULL", {"size": 8.5}),
    ("ALTER price TYPE numeric(12,4)", "MODIFY price decimal(12,4)", {"price": 1234567.8912}),
    ("ALTER note TYPE text", "MODIFY note text", {"note": "repeat('x', 300)"}),
    ("ALTER seen TYPE timestamp(6)", "MODIFY seen datetime(6)", {"seen": "'2024-02-29 13:25:00.123456'"}),
    ("DROP note", "DROP note", {"note": None}),
    ("ALTER id TYPE bigint", "MODIFY id bigint", {}),
    ("ADD line int NOT NULL DEFAULT 1; ALTER TABLE {0} ALTER line DROP DEFAULT, DROP CONSTRAINT {0}_pkey, ADD PRIMARY KEY (id, line)",
     "ADD line int NOT NULL DEFAULT 1, DROP PRIMARY KEY, ADD PRIMARY KEY (id, line)", {"line": 2}),
]


class OtherRegistry(http.server.BaseHTTPRequestHandler):
    """Passes requests on without Highwater's own parameter."""

    def forward(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))) or None
        response = self.server.registry.request(self.command, self.path.replace("&tableChanged=true", ""), body)
        self.send_response(response.status)
        self.send_header("Content-Length", str(len(response.body)))
        self.end_headers()
        self.wfile.write(response.body)

    do_GET = do_POST = do_PUT = do_DELETE = forward

    def log_message(self, *_):
        pass


class Migrations(VerifyTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.registry = cls.platform.start("registry")
        cls.postgres.run("CREATE DATABASE copy")

    def converters(self, kind, url=None):
        settings = {"": CONVERTERS[kind], ".schema.registry.url": url or self.registry.url} | ({".optional.for.nullables": "true"} if kind == "protobuf" else {})
        return {f"{part}.converter{key}": value for part in ("key", "value") for key, value in settings.items()}

    def migrate(self, server, run, schema, time_type):
        is_postgres = server is self.postgres
        table, row = f"orders_{schema}", {"note": "'a'", "name": "'b'", "n": 1, "price": 1.25, "seen": "'2024-02-29 13:25:00.123'"}
        names = [f"{schema}_{kind}" for kind in CONVERTERS]

        def write(number):
            run(f"INSERT INTO {table} (id, {', '.join(row)}) VALUES ({number}, {', '.join(map(str, row.values()))})")

        def wait_for_copies(number):
            for name in names:
                self.lab.wait(f"row {number} in {name}", lambda name=name: self.postgres.rows(f"SELECT id FROM {name} WHERE id = {number}", database="copy"))

        run(TABLE.format(table, time_type))
        write(0)
        for name, kind in zip(names, CONVERTERS, strict=True):
            self.lab.create(name, server.source(name, f"{schema}.{table}") | COPY | self.converters(kind) | ({"status.update.interval.ms": 100} if is_postgres else {}))
            self.lab.create(f"{name}-copy", self.postgres.change_event_sink(name) | self.converters(kind) | {
                "topics": f"{name}.{schema}.{table}", "truncate.enabled": "true", "connection.url": f"jdbc:postgresql://127.0.0.1:{self.postgres.port}/copy"})
        wait_for_copies(0)
        for number, (*statements, values) in enumerate(STEPS, 1):
            run(f"ALTER TABLE {table} " + statements[not is_postgres].format(table))
            row = {column: value for column, value in (row | values).items() if value is not None}
            write(number)
            if "line" in values:
                self.follow_new_key(names)
            wait_for_copies(number)
        for name in names:
            self.assertEqual(self.result(f"{name}-copy"), ("equal",))
            self.assertIn("line", self.registry.get(f"/subjects/{name}.{schema}.{table}-key/versions/latest").json()["schema"])
            self.assertEqual(self.registry.get(f"/config/{name}.{schema}.{table}-value").status, 404)

    def follow_new_key(self, names):
        """Unless the schema has a default for the new column, only the owner of a copy can fill it."""
        for name in names:
            def outcome(name=name):
                return self.lab.failure(f"{name}-copy") or self.postgres.rows(f"SELECT id FROM {name} WHERE id = {len(STEPS)}", database="copy")

            trace = until(PATIENCE, f"the new key in {name}", outcome)
            if not isinstance(trace, str):
                continue
            self.assertIn("fill any nulls in the key's columns", trace)
            self.postgres.run(f"UPDATE {name} SET line = 1; {trace[trace.rindex('ALTER TABLE'):]}", database="copy")
            self.lab.worker.post(f"/connectors/{name}-copy/restart?includeTasks=true")
            wait_for_states(self.lab.worker, f"{name}-copy", "RUNNING", "RUNNING")

    def test_postgres(self):
        self.migrate(self.postgres, self.postgres.run, "public", "timestamp")

    def test_mysql(self):
        self.migrate(self.mysql, self.mysql.sql, "shop", "datetime")

    def constrain(self, name, config, url=None, prepare=lambda: None):
        """Makes a column NOT NULL after the first row. Returns whether the subject has the new version."""
        self.postgres.run(f"CREATE TABLE {name} (id int PRIMARY KEY, note text); INSERT INTO {name} VALUES (1, 'a')")
        self.capture(name, **config, **self.converters("avro", url))
        self.lab.wait_for_records(f"{name}.public.{name}", 1)
        prepare()
        self.postgres.run(f"ALTER TABLE {name} ALTER note SET NOT NULL; INSERT INTO {name} VALUES (2, 'b')")
        return lambda: self.registry.get(f"/subjects/{name}.public.{name}-value/versions").json() == [1, 2]

    def test_another_registry_has_the_level_none_for_one_request(self):
        other = self.enterContext(http.server.ThreadingHTTPServer(("127.0.0.1", 0), OtherRegistry))
        other.registry = self.registry
        threading.Thread(target=other.serve_forever, daemon=True).start()
        self.addCleanup(other.shutdown)
        has_new_version = self.constrain("other", COPY, f"http://127.0.0.1:{other.server_port}")
        self.lab.wait_for_records("other.public.other", 2)
        self.assertTrue(has_new_version())
        self.assertEqual(self.registry.get("/config/other.public.other-value").status, 404)

    def check_chosen_level(self, name, config, place):
        self.addCleanup(self.registry.delete, config)
        has_new_version = self.constrain(name, COPY, prepare=lambda: self.registry.put(config, {"compatibility": "BACKWARD"}))
        failure = self.lab.wait_for_failure(name)
        self.assertIn(f"{name}.public.{name}-value) to NONE", failure)
        self.assertIn(f"The level BACKWARD was set {place}", failure)
        self.assertFalse(has_new_version())
        self.assertEqual(self.registry.get(config).json()["compatibilityLevel"], "BACKWARD")
        self.registry.put(f"/config/{name}.public.{name}-value", {"compatibility": "NONE"})
        self.lab.worker.post(f"/connectors/{name}/restart?includeTasks=true")
        wait_for_states(self.lab.worker, name, "RUNNING", "RUNNING")
        self.lab.wait("the new version", has_new_version)

    def test_a_level_that_was_chosen_for_the_subject_applies(self):
        self.check_chosen_level("chosen", "/config/chosen.public.chosen-value", "for the subject")

    def test_a_level_that_was_chosen_globally_applies(self):
        self.check_chosen_level("everywhere", "/config", "globally")

    def test_a_level_in_the_registrys_settings_applies(self):
        strict = self.platform.start("registry", {"kafkastore.topic": "_strict", "schema.compatibility.level": "BACKWARD"})
        self.constrain("strict", COPY, strict.url)
        self.assertIn("was set in the registry's setting schema.compatibility.level", self.lab.wait_for_failure("strict"))
        self.lab.remove("strict")

    def test_protobuf_rows_that_the_source_flattens_fit_the_columns_of_their_numbers(self):
        self.postgres.run("CREATE TABLE flat (id int PRIMARY KEY, seen timestamp); INSERT INTO flat VALUES (1, '2024-01-01 12:00:00')")
        self.postgres.run("CREATE TABLE flat_copy (id int PRIMARY KEY, seen bigint); COMMENT ON COLUMN flat_copy.seen IS 'JDBC sink: bigint'")
        self.capture("flat", **COPY, **self.converters("protobuf"), **{"transforms": "row", "transforms.row.type": "io.debezium.transforms.ExtractNewRecordState"})
        self.lab.create("flat_copy", self.postgres.change_event_sink("flat_copy") | self.converters("protobuf") | {"topics": "flat.public.flat"})
        self.lab.wait("the row", lambda: self.postgres.rows("SELECT 1 FROM flat_copy"))
        self.assertEqual(self.postgres.run("SELECT concat(pg_typeof(seen), ' ', seen) FROM flat_copy"), "bigint 1704110400000000")


if __name__ == "__main__":
    unittest.main()
