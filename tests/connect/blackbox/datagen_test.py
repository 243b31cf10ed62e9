"""The Datagen source in a worker: validation, schema files, offsets and the documented examples."""

import json
import re
import unittest
from pathlib import Path

from tests.harness.connect.connect_api import cluster_settings, offsets, path_of, wait_for_states
from tests.harness.connect.connector_fixture import PLAIN, Lab
from tests.harness.paths import BINARY, DOCS
from tests.harness.services import Platform

DATAGEN = {"connector.class": "io.confluent.kafka.connect.datagen.DatagenConnector", "max.interval": 0} | PLAIN
SECTION = (DOCS / "connect/connectors.md").read_text(encoding="utf-8").split("\n## Datagen\n")[1]
TYPES = (DOCS / "dev/formats/connector-types.md").read_text(encoding="utf-8")
EXAMPLE = re.findall(r"(?s)```json\n(.*?)```", SECTION)[0]
(SCHEMA,) = re.findall(r"(?s)```avro\n(.*?)```", TYPES)
COUNTER = {"type": "long", "arg.properties": {"iteration": {"start": 0}}}
NESTED = json.dumps({"type": "record", "name": "r", "fields": [
    {"name": "id", "type": COUNTER}, {"name": "noise", "type": "string"},
    {"name": "serials", "type": {"type": "array", "items": COUNTER, "arg.properties": {"length": {"min": 1, "max": 4}}}}]})


def values(records):
    return [json.loads(record["payload"]) for record in records]


class Datagen(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}))
        cls.worker = cls.platform.start("connect", cluster_settings("datagen") | {"highwater.file.allowed.paths": cls.platform.folder})
        cls.lab = Lab(cls.platform.bootstrap, cls.worker)

    def setUp(self):
        self.addCleanup(self.lab.delete_all)

    def generate(self, name, count, config):
        """Returns the records once the offset says that there are `count`."""
        self.lab.create(name, DATAGEN | {"kafka.topic": name, "iterations": count} | config)
        self.lab.wait(f"offset {count}", lambda: [offset["current.iteration"] for offset in offsets(self.worker, name)] == [count])
        return self.lab.consume(name)

    def test_the_documented_quickstart_writes_keyed_records_until_it_is_deleted(self):
        example = json.loads(EXAMPLE)
        self.lab.create(example["name"], example["config"])
        records = self.lab.wait_for_records("pageviews", 3)[:3]
        self.assertEqual([record["key"] for record in records], ["1", "11", "21"])
        self.assertEqual(list(values(records)[0]), ["viewtime", "userid", "pageid"])
        self.assertEqual(records[2]["headers"], ["task.generation", "0", "task.id", "0", "current.iteration", "2"])

    def test_a_restarted_task_continues_as_if_it_had_never_stopped(self):
        seeded = {"schema.string": NESTED, "random.seed": -7}
        whole = values(self.generate("whole", 1500, seeded))
        self.assertEqual([row["id"] for row in whole], list(range(1500)))
        self.assertEqual(len(self.generate("parts", 10, seeded)), 10)
        self.lab.wait_for_trouble("parts", "Generated 10 records")
        self.assertEqual(values(self.generate("parts", 1500, seeded)), whole)

    def test_each_task_has_its_own_records(self):
        self.lab.create("two", DATAGEN | {"kafka.topic": "two", "quickstart": "USERS", "iterations": 5, "random.seed": 1, "tasks.max": 2})
        self.assertEqual(len({record["payload"] for record in self.lab.wait_for_records("two", 10)}), 10)

    def test_a_user_can_set_the_offset(self):
        self.generate("moved", 2, {"quickstart": "orders"})
        self.worker.put(path_of("moved", "stop"))
        wait_for_states(self.worker, "moved", "STOPPED")
        for offset, status in (({"position": 1}, 400), ({"current.iteration": 1}, 200)):
            response = self.worker.request("PATCH", path_of("moved", "offsets"), {"offsets": [{"partition": {"task.id": 0}, "offset": offset}]})
            self.assertEqual(response.status, status, response)
        self.worker.put(path_of("moved", "resume"))
        self.assertEqual([record["key"] for record in self.lab.wait_for_records("moved", 3)], ["0", "1", "1"])

    def test_a_schema_file_reads_the_same_however_it_is_saved(self):
        results = []
        for name, saved in (("plain", SCHEMA.encode()), ("windows", ("// readings\n" + SCHEMA).replace("\n", "\r\n").encode("utf-8-sig"))):
            path = Path(self.platform.folder, name + ".avsc")
            path.write_bytes(saved)
            records = self.generate(name, 3, {"schema.filename": path, "schema.keyfield": "sensor", "random.seed": 1})
            self.assertEqual([record["key"] for record in records], [row["sensor"] for row in values(records)])
            results.append(values(records))
        self.assertEqual(results[0], results[1])

    def test_mistakes_are_named(self):
        for config, key, words in (({}, "quickstart", "set one of"),
                                   ({"quickstart": "user"}, "quickstart", "one of: users,"),
                                   ({"quickstart": "users", "schema.string": NESTED}, "schema.string", "combined with quickstart"),
                                   ({"quickstart": "users", "schema.keyfield": "user_id"}, "schema.keyfield", "did you mean userid"),
                                   ({"schema.string": NESTED.replace("start", "from")}, "schema.string", "r.id: iteration needs a start"),
                                   ({"schema.filename": __file__}, "schema.filename", "highwater.file.allowed.paths")):
            self.assertIn(words, self.lab.errors(DATAGEN | {"kafka.topic": "t"} | config)[key])
        self.lab.create("missing", DATAGEN | {"kafka.topic": "t", "schema.filename": Path(self.platform.folder, "none.avsc")})
        self.assertIn("none.avsc: No such file", self.lab.wait_for_failure("missing"))

    def test_the_manual_lists_the_quickstarts(self):
        known = self.lab.errors(DATAGEN | {"kafka.topic": "t", "quickstart": "?"})["quickstart"].split("one of: ")[1].split(", ")
        table = TYPES.split("| quickstarts |")[1].split("\n\n")[0]
        self.assertEqual(sorted(re.findall(r"`(\w+)`", table)), sorted(known))


if __name__ == "__main__":
    unittest.main()
