"""Input in chosen partitions and at chosen times, for the tests of push and pull queries."""

import json

from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection
from tests.harness.wire.keyed_records import Record, batch_of
from tests.sql.support.server import SqlTest

MINUTE = 60_000
TABLE = "CREATE {0} {1} (k STRING PRIMARY KEY, v INT, w INT) WITH (KAFKA_TOPIC='{1}', VALUE_FORMAT='JSON', PARTITIONS={2});"


def table(name, partitions=2, kind="TABLE"):
    return TABLE.format(kind, name, partitions)


class ResultsTest(SqlTest):
    def write(self, topic, partition, *records):
        """Each record is a key, the columns (None deletes) and a timestamp."""
        batch = batch_of([Record(key.encode(), row and json.dumps(row).encode(), time) for key, row, time in records])
        with Connection(self.platform.node.port) as broker:
            until(PATIENCE, "a write", lambda: broker.produce_batch(topic, partition, batch)[0] == 0)

    def create(self, text, properties=None, server=None):
        return self.ksql(text, server, streamsProperties=properties or {})[-1]["commandStatus"]["queryId"]

    def explain(self, query, server=None):
        return self.ksql(f"EXPLAIN {query};", server)[0]["queryDescription"]

    def result(self, text, properties=None, server=None):
        """The rows in their order. A deletion ends with "deleted"."""
        items = (server or self.sql).post("/query", {"ksql": text, "streamsProperties": properties}).json()
        self.assertIsInstance(items, list, items)
        self.assertFalse([item for item in items if "errorMessage" in item])
        return [item["row"]["columns"] + ["deleted"] * ("tombstone" in item["row"]) for item in items if "row" in item]

    def next_row(self, response):
        return json.loads(response.readline())
