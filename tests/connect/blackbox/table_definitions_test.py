"""A capture describes its tables in the status topic, and a table's topic gives the database's rows under each definition."""

import json
import subprocess
import unittest
import urllib.parse

from tests.connect.support.verify_fixture import VerifyTest
from tests.harness.connect.connect_api import JSON, wait_for_states
from tests.harness.waiting import PATIENCE

STATUS = "__highwater_captures"
AVRO = "io.confluent.connect.avro.AvroConverter"
# For PostgreSQL, for MySQL, the ids that then differ from their names, and whether the rows are replaced.
STEPS = [
    ("ADD note text", "ADD note text", {}, False),
    ("ADD size int NOT NULL DEFAULT 7", "ADD size int NOT NULL DEFAULT 7", {}, False),
    ("RENAME a TO title", "RENAME COLUMN a TO title", {"title": "a"}, False),
    ("RENAME title TO x; ALTER TABLE {0} RENAME b TO title; ALTER TABLE {0} RENAME x TO b", "CHANGE title b varchar(9), CHANGE b title varchar(9)",
     {"b": "a", "title": "b"}, False),
    ("DROP note; ALTER TABLE {0} ADD note int", "DROP note, ADD note int", {"note": "note#2"}, False),
    ("ADD wide bigint; UPDATE {0} SET wide = n; ALTER TABLE {0} DROP n; ALTER TABLE {0} RENAME wide TO n",
     "ADD wide bigint; UPDATE {0} SET wide = n; ALTER TABLE {0} DROP n; ALTER TABLE {0} RENAME COLUMN wide TO n", {"n": "?"}, False),
    ("ALTER size TYPE bigint", "MODIFY size bigint NOT NULL DEFAULT 7", {}, None),
    ("ALTER price TYPE numeric(12,4)", "MODIFY price decimal(12,4)", {}, None),
    ("ALTER price TYPE numeric", "MODIFY price decimal(14,4)", {}, False),
    ("ALTER title TYPE int USING title::int", "MODIFY title int", {}, None),
    ("ALTER seen TYPE timestamp(6)", "MODIFY seen datetime(6)", {}, False),
    ("ALTER seen TYPE timestamptz", "MODIFY seen timestamp(6) NULL", {}, None),
    ("RENAME id TO code", "RENAME COLUMN id TO code", {"code": "id"}, True),
    ("ALTER code TYPE bigint", "MODIFY code bigint", {}, True),
    ("DROP CONSTRAINT {0}_pkey, ADD PRIMARY KEY (code, size)", "DROP PRIMARY KEY, ADD PRIMARY KEY (code, size)", {}, True),
]


def ids_in(types):
    entries = (word.split("=", 1) for word in types.split()[1:])
    return {urllib.parse.unquote(field): urllib.parse.unquote(kind[3:]) for field, kind in entries if kind.startswith("id:")}


def fields_of(envelope):
    return {field["field"]: field for field in next(field for field in envelope["fields"] if field["field"] == "after")["fields"]}


def form_of(field):
    return field["type"].rstrip("0123456789"), field.get("name"), field.get("parameters", {}).get("scale")


class Definitions(VerifyTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.registry = cls.platform.start("registry")
        cls.postgres.run("ALTER DATABASE postgres SET timezone = 'UTC'")
        cls.platform.tool("topic", "create", STATUS, "--partitions", "1")

    def run_sql(self, server, statements):
        return server.run(statements) if server is self.postgres else server.sql(statements)

    def schema_of(self, server):
        return "public" if server is self.postgres else "shop"

    def start(self, server, name, config=None, tables=None):
        """With the default interval between the checks of the catalog."""
        self.lab.create(name, server.source(name, f"{self.schema_of(server)}.{tables or name}") | (config or {}))
        return f"{name}.{self.schema_of(server)}.{name}"

    def records(self, key, topic=STATUS):
        return [json.loads(record["payload"]) for record in self.lab.consume(topic) if record["key"] == key and record["payload"]]

    def definition(self, topic, is_wanted=bool, status=STATUS):
        return self.lab.wait(f"the definition of {topic}", lambda: next((one for one in self.records(f"table:{topic}", status)[-1:] if is_wanted(one)), None))

    def present(self, name, topic):
        """What a reader with real_time_recency gets: the definition and the end of the topic at the first statement that may answer it."""
        def request():
            subprocess.run(["kcat", "-P", "-K", "=", "-b", self.lab.bootstrap, "-t", STATUS], input=f"request:verify/{name}=\n".encode(), check=True, timeout=PATIENCE)

        def answer():
            definition, asked, is_answered = None, None, False
            for record in self.lab.consume(STATUS):
                if record["key"] == f"table:{topic}":
                    definition = json.loads(record["payload"])
                elif record["key"] == f"request:verify/{name}" and record["offset"] >= start and asked is None:
                    asked = record["offset"]
                elif record["key"] == f"ends:verify/{name}" and asked is not None:
                    statement = json.loads(record["payload"])
                    is_answered = is_answered or statement.get("answered", -1) >= asked
                    if is_answered and topic not in statement.get("held", []):
                        return definition, next((sum(ends[2:]) for ends in statement["topics"] if ends[0] == topic), 0)
            return None if is_answered else request()

        start = max((record["offset"] + 1 for record in self.lab.consume(STATUS)), default=0)
        request()
        return self.lab.wait(f"the answer of {name}", answer)

    def replay(self, topic, definition, end):
        """The rows by the ids of their columns, and the number of truncate events. No row has a value or a key in another form than the definition."""
        rows, truncates = {}, 0
        for record in self.lab.consume(topic)[:end]:
            event = json.loads(record["payload"] or "null")
            if event and event["payload"]["op"] == "t":
                rows, truncates = {}, truncates + 1
            elif event and event["payload"]["after"]:
                headers = dict(zip(record.get("headers", [])[::2], record.get("headers", [])[1::2], strict=True))
                ids = ids_in(headers.get("__highwater.types", ""))
                rows[record["key"]] = {ids.get(name, name): (form_of(field), event["payload"]["after"][name]) for name, field in fields_of(event["schema"]).items()}
            else:
                rows.pop(record["key"], None)
        ids, fields, found = ids_in(definition["types"]), fields_of(definition["envelope"]), []
        for key, row in rows.items():
            self.assertEqual(json.loads(key)["schema"], definition["key"])
            cells = {name: row.get(ids.get(name, name), (form_of(field), None)) for name, field in fields.items()}
            self.assertEqual({name: form for name, (form, _) in cells.items()}, {name: form_of(field) for name, field in fields.items()})
            found.append({name: value for name, (_, value) in cells.items()})
        return found, truncates

    def check(self, server, name, topic):
        definition, end = self.present(name, topic)
        rows, truncates = self.replay(topic, definition, end)
        expected = server.rows(f"SELECT * FROM {name}")
        self.assertEqual(list(fields_of(definition["envelope"])), list(expected[0]))

        def plain(some):
            return sorted([str(value) for column, value in row.items() if column not in ("price", "seen")] for row in some)

        self.assertEqual(plain(rows), plain(expected))
        return ids_in(definition["types"]), truncates

    def migrate(self, server, name, time_type):
        self.run_sql(server, f"CREATE TABLE {name} (id int PRIMARY KEY, a varchar(9), b varchar(9), n int, price decimal(6,2), seen {time_type}(3));"
                             f"INSERT INTO {name} VALUES (0, 'a', '5', 1, 1.25, '2024-02-29 13:25:00.123')")
        topic = self.start(server, name)
        avro = {f"{part}.converter{key}": value for part in ("key", "value") for key, value in {"": AVRO, ".schema.registry.url": self.registry.url}.items()}
        self.start(server, f"{name}_avro", avro, tables=name)
        avro_topic = topic.replace(name, f"{name}_avro", 1)
        expected_ids, truncates = self.check(server, name, topic)
        self.assertEqual(self.definition(avro_topic)["valueFormat"], "AVRO")
        for number, (*statements, new_ids, is_replaced) in enumerate(STEPS, 1):
            with self.subTest(statements[0]):
                key = "code" if "code" in expected_ids else "id"
                self.run_sql(server, f"INSERT INTO {name} ({key}) VALUES ({number})")
                self.run_sql(server, f"ALTER TABLE {name} " + statements[server is self.mysql].format(name))
                before, (ids, truncates) = truncates, self.check(server, name, topic)
                expected_ids = {column: id_ for column, id_ in expected_ids.items() if column in ids} | new_ids
                if new_ids.get("n") == "?":
                    self.assertIn(ids["n"], ("wide", "n#2"))  # PostgreSQL's source may never have seen the first name
                    expected_ids["n"] = ids["n"]
                self.assertEqual(ids, expected_ids)
                self.assertIn(is_replaced, (None, truncates > before))
                self.present(f"{name}_avro", avro_topic)
        definitions = self.records(f"table:{topic}")
        self.assertTrue(all(one != other for one, other in zip(definitions, definitions[1:], strict=False)))

    def test_postgres_follows_each_migration(self):
        self.migrate(self.postgres, "pg", "timestamp")

    def test_mysql_follows_each_migration(self):
        self.migrate(self.mysql, "my", "datetime")

    def outlast_stop(self, server, name):
        self.run_sql(server, f"CREATE TABLE {name} (id int PRIMARY KEY, a text, b text); INSERT INTO {name} VALUES (1, 'a', 'b');"
                             f"CREATE TABLE {name}_other (id int PRIMARY KEY)")
        topic = self.start(server, name, tables=f"{name}(_other)?")
        self.check(server, name, topic)
        self.run_sql(server, f"ALTER TABLE {name} RENAME COLUMN a TO c")
        self.check(server, name, topic)
        self.definition(f"{topic}_other")
        self.lab.worker.put(f"/connectors/{name}/stop")
        wait_for_states(self.lab.worker, name, "STOPPED")
        self.run_sql(server, f"INSERT INTO {name} VALUES (2, 'a', 'b'); ALTER TABLE {name} RENAME COLUMN b TO d; DELETE FROM {name} WHERE id = 1;"
                             f"ALTER TABLE {name} RENAME COLUMN d TO a")
        self.start(server, name)
        self.lab.worker.put(f"/connectors/{name}/resume")
        self.assertEqual(self.check(server, name, topic)[0], {"c": "a", "a": "b"})
        tombstone = next(record for record in self.lab.consume(topic) if not record["payload"])
        self.assertEqual(ids_in(tombstone["headers"][1]), {"c": "a", "d": "b"})
        self.assertEqual(self.definition(f"{topic}_other", lambda one: one.get("dropped"))["tableName"], f"{name}_other")
        self.run_sql(server, f"CREATE TABLE next_{name} (c text, id int PRIMARY KEY, b int); INSERT INTO next_{name} VALUES ('c', 3, 4);"
                             f"ALTER TABLE {name} RENAME TO old_{name}; ALTER TABLE next_{name} RENAME TO {name}")
        self.definition(topic, lambda one: "envelope" in one and "b" in fields_of(one["envelope"]))
        self.assertEqual(self.check(server, name, topic)[0], {"c": "a", "b": "b#2"})
        for resets in True, False:
            self.lab.worker.put(f"/connectors/{name}/stop")
            wait_for_states(self.lab.worker, name, "STOPPED")
            if resets:
                self.assertEqual(self.lab.worker.delete(f"/connectors/{name}/offsets").status, 200)
            self.lab.worker.put(f"/connectors/{name}/resume")
            self.assertEqual(self.check(server, name, topic)[0], {"c": "a", "b": "b#2"})
        self.run_sql(server, f"DROP TABLE {name}")
        self.assertTrue(self.present(name, topic)[0]["dropped"])

    def test_postgres_keeps_ids_over_a_stop_a_swap_and_a_reset(self):
        self.outlast_stop(self.postgres, "pg_stop")

    def test_mysql_keeps_ids_over_a_stop_a_swap_and_a_reset(self):
        self.outlast_stop(self.mysql, "my_stop")

    def test_later_and_empty_tables_get_their_topics(self):
        for server, name, mode in ((self.postgres, "pg_later", "true"), (self.mysql, "my_later", "false")):
            self.run_sql(server, f"CREATE TABLE {name}_first (id int PRIMARY KEY)")
            topic = self.start(server, name, {"highwater.copy": mode, "value.converter.schemas.enable": "false", "value.converter": JSON}, f"{name}.*")
            self.present(name, topic)
            self.run_sql(server, f"CREATE TABLE {name} (id int PRIMARY KEY)")
            definition = self.definition(topic)
            self.assertEqual([definition[member] for member in ("connector", "schemaName", "tableName", "keyFormat", "hasSchemas")],
                             [name, self.schema_of(server), name, "JSON", False])
            self.platform.tool("topic", "describe", topic)

    def test_labels_and_collations_need_no_event(self):
        self.postgres.run("CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE parts (id int PRIMARY KEY, m mood, t text) PARTITION BY RANGE (id);"
                          "CREATE TABLE parts_1 PARTITION OF parts DEFAULT; INSERT INTO parts VALUES (1, 'sad')")
        topic = self.start(self.postgres, "parts", {"publish.via.partition.root": "true"})
        for statement, labels in (("", "sad"), ("ALTER TYPE mood ADD VALUE 'ok' BEFORE 'sad'", "ok,sad"), ("ALTER TYPE mood RENAME VALUE 'sad' TO 'low'", "ok,low")):
            self.postgres.run(statement)
            self.definition(topic, lambda one, labels=labels: fields_of(one["envelope"])["m"]["parameters"]["allowed"] == labels)
            self.check(self.postgres, "parts", topic)
        self.postgres.run('ALTER TABLE parts ALTER t TYPE text COLLATE "de-x-icu"')
        self.assertIn("t=collate:de-x-icu", self.present("parts", topic)[0]["types"])

    def test_definitions_follow_the_transforms_and_reach_a_later_status_topic(self):
        self.postgres.run("CREATE TABLE routed (id int PRIMARY KEY)")
        self.start(self.postgres, "flat", {"transforms": "t", "transforms.t.type": "io.debezium.transforms.ExtractNewRecordState"}, tables="routed")
        self.start(self.postgres, "routed", {"transforms": "t", "transforms.t.type": "org.apache.kafka.connect.transforms.RegexRouter",
                                             "transforms.t.regex": r"routed\.public\.(.*)", "transforms.t.replacement": "team.$1"})
        self.assertIsNone(self.present("flat", "flat.public.routed")[0])
        definition = self.definition("team.routed")
        self.platform.tool("topic", "create", f"team.{STATUS}", "--partitions", "1")
        self.assertEqual(self.definition("team.routed", status=f"team.{STATUS}"), definition)
        keys = [record["key"] for record in self.lab.consume(f"team.{STATUS}")]
        self.assertNotIn("ends:verify/routed", keys[:keys.index("table:team.routed")])


if __name__ == "__main__":
    unittest.main()
