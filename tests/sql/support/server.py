"""A SQL server under test."""

import itertools
import json
import time

from tests.harness.cases.doc_runner import DocTest
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until

BROKER = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
EARLIEST = {"auto.offset.reset": "earliest"}
NUMBERS = itertools.count()


def eventually(what, attempt):
    return until(PATIENCE, what, lambda: time.sleep(0.05) or attempt())


def stream(name, partitions=2):
    return f"CREATE STREAM {name} (k STRING KEY, v INT) WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', PARTITIONS={partitions});"


class SqlTest(DocTest):
    secure = False

    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, BROKER, secure=cls.secure))

    def start(self, settings=None):
        """A server of this test's own service id. The first becomes self.sql."""
        server = self.platform.start("sql-server", {
            "ksql.service.id": self.id()[-30:], "ksql.streams.state.dir": f"{self.folder}/state{next(NUMBERS)}",
            "ksql.streams.commit.interval.ms": 50, "ksql.streams.consumer.heartbeat.interval.ms": 200} | (settings or {}))
        self.addCleanup(server.kill)
        self.sql = getattr(self, "sql", server)
        return server

    def start_with_stored(self, text, *topics, settings=None):
        """As an earlier release has stored the statements: their queries do not repartition these topics. Returns the last query."""
        author = self.start({"ksql.service.id": f"{topics[0]}-author"})
        query = self.ksql(text)[-1]["commandStatus"]["queryId"]
        self.assertEqual(author.stop(), 0)
        lines = self.platform.committed(f"_confluent-ksql-{topics[0]}-author_command_topic", "--keys", "|").splitlines()
        commands = [(key, json.loads(value) | {"javaPartitioned": topics}) for key, value in (line.split("|", 1) for line in lines)]
        stored = f"_confluent-ksql-{self.id()[-30:]}_command_topic"
        self.platform.tool("topics", "--create", "--topic", stored, "--partitions", "1", "--config", "retention.ms=-1")
        self.platform.tool("produce", stored, "--keys", "|", input="".join(f"{key}|{json.dumps(value)}\n" for key, value in commands))
        self.sql = self.start(settings)
        self.assertNotIn("repartition", self.ksql(f"EXPLAIN {query};")[0]["queryDescription"]["topology"])
        return query

    def ksql(self, text, server=None, status=200, **body):
        response = (server or self.sql).post("/ksql", {"ksql": text} | body)
        self.assertEqual(response.status, status, response)
        return response.json()

    def refusal(self, text, server=None, status=400, **body):
        return self.ksql(text, server, status, **body)["message"]

    def rows(self, text, server=None, properties=None):
        response = (server or self.sql).post("/query-stream", {"sql": text, "properties": properties})
        self.assertEqual(response.status, 200, response)
        return sorted(map(json.loads, response.text.splitlines()[1:]))

    def assert_rows(self, text, expected, server=None):
        """An answer that is refused for now is asked for again."""
        last = [None]

        def is_met():
            try:
                last[0] = self.rows(text, server)
            except self.failureException as refusal:
                if "The answer would be" not in str(refusal):
                    raise
                last[0] = refusal
            return last[0] == sorted(expected)

        try:
            eventually(f"{text} = {expected}", is_met)
        except AssertionError as error:
            raise AssertionError(f"{error}: {last[0]}") from None

    def insert(self, name, rows):
        body = "\n".join(map(json.dumps, [{"target": name}, *({"k": key, "v": value} for key, value in rows)]))
        self.assertEqual(self.sql.post("/inserts-stream", body).text.count('"ok"'), len(rows))

    def follow(self, text, properties=None):
        """An open push query and its id."""
        response = self.enterContext(self.sql.open("POST", "/query-stream", {"sql": text, "properties": properties}))
        return response, json.loads(response.readline())["queryId"]

    def topics(self):
        return [topic["name"] for topic in self.ksql("SHOW ALL TOPICS;")[0]["topics"]]
