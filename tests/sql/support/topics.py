"""The queries and the changes of topics that the sql_topics tests share."""

import json
from pathlib import Path

from tests.sql.support.server import SqlTest, eventually

QUICK = {"metadata.max.age.ms": 200, "ksql.query.retry.backoff.initial.ms": 200}
COUNT = "CREATE TABLE {0}_n AS SELECT k, COUNT(*) AS n FROM {0} GROUP BY k;"
# Its GROUP BY needs a repartition topic.
REGROUP = "CREATE TABLE {0}_r AS SELECT UCASE(k) AS k, COUNT(*) AS n FROM {0} GROUP BY UCASE(k);"
COPY = "CREATE STREAM {0}_c AS SELECT * FROM {0};"


class TopicsTest(SqlTest):
    def start(self, settings=None):
        return super().start(QUICK | (settings or {}))

    def create(self, text, properties=None):
        return self.ksql(text, streamsProperties=properties or {})[0]["commandStatus"]["queryId"]

    def explain(self, query):
        return self.ksql(f"EXPLAIN {query};")[0]["queryDescription"]

    def has_committed(self, query, count):
        offsets = [entry for task in self.explain(query)["tasksMetadata"] for entry in task["topicOffsets"]]
        return offsets and all(entry["committedOffset"] >= count for entry in offsets)

    def await_error(self, query, cause, phase="RETRYING"):
        def has_it():
            found = self.explain(query)
            return (found["state"], found.get("phase")) == ("ERROR", phase) and cause in found["lastError"]
        eventually(f"'{cause}' in {query}", has_it)

    def await_warning(self, query, text):
        eventually(f"'{text}' in {query}", lambda: any(text in entry["message"] for entry in self.explain(query).get("queryWarnings", [])))

    def topic(self, action, name, *more):
        self.platform.tool("topics", action, "--topic", name, *more)

    def recreate(self, name, partitions=1):
        self.topic("--delete", name)
        self.topic("--create", name, "--partitions", str(partitions))

    def produce(self, topic, count):
        self.platform.tool("console-producer", "--topic", topic, "--reader-property", "parse.key=true", input='a\t{"v": 1}\n' * count)

    def remove_records(self, topic, below):
        plan = Path(self.folder, "delete.json")
        plan.write_text(json.dumps({"partitions": [{"topic": topic, "partition": 0, "offset": below}], "version": 1}))
        self.platform.tool("delete-records", "--offset-json-file", str(plan))

    def stop(self):
        self.assertEqual(self.sql.stop(), 0, self.sql.output)

    def restart(self):
        self.sql.start().wait_ready()

    def assert_counts(self, name, count):
        self.assert_rows(f"SELECT n FROM {name}_n;", [[count]])
        self.assert_rows(f"SELECT n FROM {name}_r;", [[count]])
        self.assert_rows(f"SELECT v FROM {name}_c;", [[1]] * count)

    def three_queries(self, name, properties=None):
        return [self.create(text.format(name), properties) for text in (COUNT, REGROUP, COPY)]

    def rows(self, text, server=None, properties=None):
        """Nothing while a table is unavailable."""
        response = self.sql.post("/query-stream", {"sql": text, "properties": properties})
        self.assertIn(response.status, (200, 503), response)
        return sorted(map(json.loads, response.text.splitlines()[1:])) if response.status == 200 else None
