"""`highwater sql test`: our own query cases, the examples of the manual, and that wrong expectations fail."""

import copy
import json
import re
import unittest
from pathlib import Path

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.node_case import run
from tests.harness.paths import DOCS, FIXTURES

PAGE = (DOCS / "sql/sql-testing.md").read_text()
EXAMPLE = re.search(r"(?s)```json\n(.*?)```", PAGE)[1]
CASE = json.loads(EXAMPLE)["tests"][0]


class SqlLanguage(DocTest):
    def verdict(self, case):
        path = Path(self.folder, "case.json")
        path.write_text(json.dumps({"tests": [case]}))
        done = run("sql", "test", "--verbose", str(path))
        self.assertEqual(done.returncode, 0 if done.stdout.startswith("PASS") else 1, done)
        return done.stdout

    def test_the_query_cases_pass(self):
        done = run("sql", "test", *map(str, (FIXTURES / "sql").glob("*.json")))
        self.assertEqual([line for line in done.stdout.splitlines() if not line.startswith("PASS\t")], [])
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertGreater(done.stdout.count("PASS\t"), 20)

    def test_the_documented_example_passes_however_it_is_saved(self):
        command = re.search(r"(?s)```sh\n(.*?)```", PAGE)[1]
        for saved in (EXAMPLE.encode(), EXAMPLE.replace("\n", "\r\n").encode("utf-8-sig")):
            Path(self.folder, "revenue.json").write_bytes(saved)
            self.assertEqual(self.shell(command), "PASS\trevenue.json\trevenue per customer\n")

    def test_the_statements_of_the_manual_are_valid(self):
        for page in ("sql/sql.md", "sql/sql-replacing.md", "sql/sql-standard.md"):
            statements = re.findall(r"(?s)```sql\n(.*?)```", (DOCS / page).read_text())
            self.assertRegex(self.verdict({"name": page, "statements": statements}), "^PASS")

    def test_a_wrong_expectation_fails(self):
        wrong = {"value": {"TOTAL": 13}, "key": "b", "timestamp": 1, "window": {"start": 0, "end": 1, "type": "time"},
                 "headers": [{"KEY": "h", "VALUE": None}]}
        for member, value in wrong.items():
            case = copy.deepcopy(CASE)
            case["outputs"][1][member] = value
            self.assertRegex(self.verdict(case), f"^FAIL.*record 2: expected {member}")
        self.assertRegex(self.verdict({**CASE, "outputs": CASE["outputs"][:1]}), "^FAIL.*expected 1 records, got 2")
        self.assertRegex(self.verdict({**CASE, "expectedException": {}}), "^FAIL.*expected an error")
        self.assertRegex(self.verdict({**CASE, "post": {"sources": [{"name": "REVENUE", "type": "stream"}]}}), "^FAIL")
        self.assertRegex(self.verdict({"name": "x", "statements": ["SHOW STREAMS;"], "expectedException": {}}), "^FAIL.*not implemented")

    def test_a_case_without_outputs_checks_that_no_query_fails(self):
        case = {"name": "x", "statements": CASE["statements"], "inputs": [{"topic": "orders", "value": {"amount": "many"}}]}
        self.assertRegex(self.verdict(case), "^PASS")
        self.assertRegex(self.verdict({**case, "properties": {"ksql.fail.on.deserialization.error": True}}), "^FAIL.*query .* failed")
        self.assertRegex(self.verdict({**case, "output": []}), "^FAIL.*'output' but no 'outputs'")

    def test_declared_topics_agree_with_the_statements(self):
        create = "CREATE STREAM s WITH (kafka_topic='s', value_format='JSON_SR', partitions=3);"
        topic = {"name": "s", "valueFormat": "JSON", "valueSchema": {"type": "object", "properties": {"weight": {"type": "number"}}}}
        case = {"name": "x", "statements": [create, "CREATE STREAM o WITH (value_format='JSON') AS SELECT * FROM s;"], "topics": [topic],
                "inputs": [{"topic": "s", "value": {"weight": 2e10}}], "outputs": [{"topic": "O", "value": {"WEIGHT": 20000000000}}]}
        self.assertRegex(self.verdict(case), "^PASS")
        self.assertRegex(self.verdict({**case, "topics": [{**topic, "partitions": 1}]}), "^FAIL.*PARTITIONS=1")

    def test_two_topics_may_share_a_schema_with_a_reference(self):
        unit = {"name": "unit", "format": "AVRO", "schema": {"type": "enum", "name": "unit", "symbols": ["KG"]}}
        topics = [{"name": name, "valueFormat": "AVRO", "valueSchemaId": 9, "valueSchemaReferences": [unit],
                   "valueSchema": {"type": "record", "name": "load", "fields": [{"name": "u", "type": "unit"}]}} for name in "ab"]
        case = {"name": "x", "topics": topics, "statements": ["CREATE STREAM b WITH (kafka_topic='b', value_format='AVRO');"],
                "post": {"sources": [{"name": "B", "schema": "u STRING"}]}}
        self.assertRegex(self.verdict(case), "^PASS")

    def test_a_blacklist_finds_a_repartition_but_not_the_topics_of_a_foreign_key_join(self):
        tables = [f"CREATE TABLE {name} (k INT PRIMARY KEY, v INT) WITH (kafka_topic='{name}', value_format='JSON');" for name in "ab"]
        for query, verdict in (("SELECT a.k, b.v FROM a JOIN b ON a.v = b.k", "^PASS"), ("SELECT v, COUNT(*) FROM a GROUP BY v", "^FAIL.*blacklist")):
            case = {"name": "x", "statements": [*tables, f"CREATE TABLE o AS {query};"], "post": {"topics": {"blacklist": ".*-repartition"}}}
            self.assertRegex(self.verdict(case), verdict)

    def test_an_error_explains_a_habit_from_other_databases(self):
        create = "CREATE STREAM s (a {}) WITH ({}='s', value_format='{}');".format
        for statement, hint in ((create("CHAR", "kafka_topic", "JSON"), "Did you mean STRING"),
                                (create("INT", "topic", "JSON"), "Did you mean KAFKA_TOPIC"),
                                (create("INT", "kafka_topic", "CSV"), "The formats are .*DELIMITED"),
                                ('CREATE STREAM s AS SELECT * FROM orders WHERE customer = "bob";', "single quotes")):
            case = {"name": "x", "statements": [CASE["statements"][0], statement], "expectedException": {}}
            self.assertRegex(self.verdict(case), f"^PASS.*{hint}")

    def test_an_error_has_the_place_and_the_nearest_name(self):
        statements = [CASE["statements"][0], "CREATE STREAM s AS\nSELECT customer, amuont FROM orders;"]
        self.assertRegex(self.verdict({"name": "x", "statements": statements, "expectedException": {}}), "^PASS.*line 2:18: .*AMOUNT")


if __name__ == "__main__":
    unittest.main()
