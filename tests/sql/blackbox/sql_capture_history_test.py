"""A captured table's topic is compacted after seven days, which these tests shorten, and its readers still get the database's rows.

With ROWS=1000 and UPDATES=1000 in the environment, the test of the size prints the manual's figure."""

import os
import subprocess
import unittest
from pathlib import Path

from tests.harness.connect.connect_api import consume, wait_for_states
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.mysql import MARIADB, MySql
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.sql.support.answers import AnswersTest
from tests.sql.support.converters import avro_converters
from tests.sql.support.server import BROKER

WEEK = 7 * 86_400_000
LARGE = "(SELECT string_agg(md5(n::text), '') FROM generate_series(1, 300) n)"
ROWS, UPDATES = int(os.environ.get("ROWS", "50")), int(os.environ.get("UPDATES", "50"))


def partitions(count):
    return {"topic.creation.default.partitions": count, "topic.creation.default.replication.factor": 1}


@unittest.skipUnless(PROGRAMS and MARIADB, "needs Debian's postgresql and mariadb-server")
class History(AnswersTest):
    @classmethod
    def setUpClass(cls):
        cls.postgres, cls.mysql = cls.enterClassContext(Postgres()), cls.enterClassContext(MySql())
        cls.platform = cls.enterClassContext(Platform(BINARY, BROKER | {"log.cleaner.backoff.ms": 100, "log.segment.delete.delay.ms": 0}))
        cls.registry = cls.platform.start("registry")
        cls.lab = Lab(cls.platform.bootstrap, cls.platform.start("connect", worker_settings("history")))

    def setUp(self):
        super().setUp()
        self.addCleanup(self.lab.delete_all)

    def topics(self):
        return self.platform.tool("topics", "--list").split()

    def records(self, topic):
        return consume(self.platform.bootstrap, topic)

    def await_records(self, topic, what, is_expected):
        self.lab.wait(f"{what} in {topic}", lambda: is_expected("".join(str(it["payload"]) for it in self.records(topic))), interval=0.2)

    def settings(self, topic):
        return self.platform.tool("configs", "--describe", "--topic", topic)

    def pause_for(self, connector, action):
        self.lab.worker.put(f"/connectors/{connector}/stop")
        wait_for_states(self.lab.worker, connector, "STOPPED")
        action()
        self.lab.worker.put(f"/connectors/{connector}/resume")

    def age(self, *topics):
        self.addCleanup(self.keep, *topics)
        for topic in topics:
            self.platform.tool("topic", "alter", topic, "-c", "min.compaction.lag.ms=1", "max.compaction.lag.ms=200", "--yes")

    def keep(self, *topics):
        for topic in topics:
            self.platform.tool("topic", "alter", topic, "-c", f"min.compaction.lag.ms={WEEK}", f"max.compaction.lag.ms={WEEK}", "--yes")

    def copy(self, name, topic, config=None):
        self.lab.create(name, self.postgres.change_event_sink(name) | {"topics": topic} | (config or {}))

    def await_copy(self, name, rows, columns="id, name"):
        self.lab.wait(f"{rows} in {name}", lambda: [[str(value) for value in it.values()] for it in self.postgres.rows(
            f"SELECT {columns} FROM {name} ORDER BY id")] == rows)

    def verify(self, sink):
        done = subprocess.run([BINARY, "connector", "verify", sink], capture_output=True, text=True, timeout=PATIENCE,
                              env=os.environ | {"HIGHWATER_CONNECT_URL": self.lab.worker.url})
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def view(self, name, topic, columns="id, name"):
        self.read(f"""CREATE TABLE {name}_events WITH (kafka_topic='{topic}', format='AVRO', envelope='DEBEZIUM');
                      CREATE MATERIALIZED VIEW {name} AS SELECT {columns} FROM {name}_events""")

    def test_new_and_stopped_readers_get_the_rows_of_a_compacted_topic(self):
        topic, avro, columns = "shop.public.people", avro_converters(self.registry.url), "id, name, length(body) AS size"
        self.postgres.run(f"""CREATE TABLE people (id int PRIMARY KEY, name text, body text); ALTER TABLE people ALTER body SET STORAGE EXTERNAL;
                              INSERT INTO people SELECT n, 'first', {LARGE} FROM generate_series(0, 5) n""")
        self.lab.create("shop", self.postgres.source("shop", "public.people") | avro | partitions(3))
        self.start({"ksql.schema.registry.url": self.registry.url})
        self.copy("stopped", topic, avro)
        first = [[str(n), "first", "9600"] for n in range(6)]
        self.await_copy("stopped", first, columns)
        self.view("early", topic, columns)
        self.await_answer("SELECT * FROM early ORDER BY id", *first)
        self.assertIn(f"min.compaction.lag.ms={WEEK}", self.settings(topic))
        self.stop()

        def change_and_compact():
            self.postgres.run(f"""UPDATE people SET body = body || 'x' WHERE id = 1; UPDATE people SET name = 'second' WHERE id < 4;
                                  UPDATE people SET id = 7 WHERE id = 2; DELETE FROM people WHERE id > 2 AND id < 7;
                                  INSERT INTO people VALUES (8, 'last', {LARGE})""")
            self.await_records(topic, "a placeholder", lambda text: "last" in text and "unavailable" in text)
            self.pause_for("shop", lambda: self.age(topic))  # the rows that lack values are in its offset
            self.await_records(topic, "only whole rows", lambda text: "first" not in text and "unavailable" not in text)

        self.pause_for("stopped", change_and_compact)
        rows = [["0", "second", "9600"], ["1", "second", "9601"], ["7", "second", "9600"], ["8", "last", "9600"]]
        self.copy("fresh", topic, avro)
        self.sql = self.start({"ksql.schema.registry.url": self.registry.url})
        self.view("late", topic, columns)
        for name in "stopped", "fresh":
            self.await_copy(name, rows, columns)
            self.verify(name)
        for name in "early", "late":
            self.await_answer(f"SELECT * FROM {name} ORDER BY id", *rows)

    def test_a_reread_and_a_truncate_outlast_compaction_until_the_source_removes_what_preceded_them(self):
        topic, avro = "parts.public.parts", avro_converters(self.registry.url)
        self.postgres.run("""CREATE TABLE parts (id int PRIMARY KEY, name text) PARTITION BY RANGE (id);
            CREATE TABLE low PARTITION OF parts FOR VALUES FROM (0) TO (10); CREATE TABLE high PARTITION OF parts FOR VALUES FROM (10) TO (20);
            INSERT INTO parts VALUES (9, 'truncated')""")
        self.lab.create("parts", self.postgres.source("parts", "public.parts") | avro | partitions(2) | {"publish.via.partition.root": "true"})
        self.await_records(topic, "the snapshot", lambda text: "truncated" in text)
        self.postgres.run("TRUNCATE parts; INSERT INTO parts VALUES (0, 'first'), (1, 'first'), (11, 'detached')")
        self.copy("running", topic, avro)
        self.await_copy("running", [["0", "first"], ["1", "first"], ["11", "detached"]])
        self.postgres.run("ALTER TABLE parts DETACH PARTITION high")
        self.await_copy("running", [["0", "first"], ["1", "first"]])
        self.postgres.run("UPDATE parts SET name = 'second'")
        rows = [["0", "second"], ["1", "second"]]
        self.await_copy("running", rows)
        self.start({"ksql.schema.registry.url": self.registry.url})

        def read_anew(name):
            self.copy(name, topic, avro)
            self.view(name, topic)
            self.await_copy(name, rows)
            self.await_answer(f"SELECT * FROM {name} ORDER BY id", *rows)

        def compact():
            self.age(topic)
            self.await_records(topic, "no old version", lambda text: "first" not in text and "detached" in text)
            self.keep(topic)

        self.pause_for("parts", compact)
        read_anew("compacted")
        self.pause_for("parts", lambda: self.age(topic))
        self.await_records(topic, "no removed row", lambda text: "truncated" not in text and "detached" not in text)
        read_anew("trimmed")
        for name in "running", "compacted", "trimmed":
            self.verify(name)

    def test_a_sink_that_was_stopped_before_an_old_truncate_has_a_gap(self):
        topic = "maria.shop.notes"
        self.mysql.sql("CREATE TABLE notes (id varchar(9) PRIMARY KEY, name text); INSERT INTO notes VALUES ('a', 'truncated')")
        self.lab.create("maria", self.mysql.source("maria", ".*[.]notes"))
        self.copy("behind", topic)
        self.await_copy("behind", [["a", "truncated"]])

        def change_and_compact():
            self.mysql.sql("""INSERT INTO notes VALUES ('b', 'truncated'); TRUNCATE notes; INSERT INTO notes VALUES ('', 'kept'), ('c', 'deleted');
                              DELETE FROM notes WHERE id = 'c'; INSERT INTO notes VALUES ('d', 'last')""")
            self.await_records(topic, "all events", lambda text: "last" in text)
            self.pause_for("maria", lambda: self.age(topic))
            self.await_records(topic, "no removed row", lambda text: "truncated" not in text and "deleted" not in text)
            self.copy("ahead", topic)
            self.await_copy("ahead", [["", "kept"], ["d", "last"]])

        self.pause_for("behind", change_and_compact)
        self.assertIn("has not read all changes", self.lab.wait_for_failure("behind"))

    def test_a_table_without_a_key_keeps_its_rows(self):
        self.postgres.run("""CREATE TABLE keyless (id int, name text); CREATE TABLE unkeyed (id int PRIMARY KEY, name text);
                             ALTER TABLE keyless REPLICA IDENTITY FULL; ALTER TABLE unkeyed REPLICA IDENTITY FULL""")
        self.lab.create("bags", self.postgres.source("bags", "public.keyless,public.unkeyed"))
        topics = "bags.public.keyless", "bags.public.unkeyed"
        self.lab.wait("the topics", lambda: set(topics) <= set(self.topics()))
        self.assertEqual(["cleanup.policy=compact" in self.settings(topic) for topic in topics], [False, True])
        self.postgres.run("ALTER TABLE unkeyed DROP CONSTRAINT unkeyed_pkey")
        for topic in topics:
            name = topic.split(".")[-1]
            self.postgres.run(f"INSERT INTO {name} VALUES (1, 'truncated'); TRUNCATE {name}; INSERT INTO {name} VALUES (2, 'twin'), (2, 'twin')")
            self.await_records(topic, "all events", lambda text: "twin" in text)
        self.pause_for("bags", lambda: self.age(*topics))
        for topic in topics:
            self.await_records(topic, "no truncated row", lambda text: "truncated" not in text)
            name = topic.replace(".", "_")
            self.copy(name, topic, {"primary.key.mode": "none", "insert.mode": "insert", "delete.enabled": "false", "truncate.enabled": "true"})
            self.await_copy(name, [["2", "twin"]] * 2)

    def test_earlier_connectors_and_routed_topics_keep_all_events_and_refuse_compaction(self):
        self.postgres.run("CREATE TABLE old (id int PRIMARY KEY); INSERT INTO old VALUES (1)")
        self.lab.create("routed", self.postgres.source("routed", "public.old") | {
            "transforms": "r", "transforms.r.type": "org.apache.kafka.connect.transforms.RegexRouter", "transforms.r.regex": "routed.public.(.*)",
            "transforms.r.replacement": "$1"})
        self.lab.create("earlier", self.postgres.source("earlier", "public.old,public.later"))
        self.lab.wait("an offset", lambda: self.lab.worker.get("/connectors/earlier/offsets").json().get("offsets"))
        entry = next(it for it in self.records("history-offset") if "highwater.history:earlier" in it["key"])
        self.pause_for("earlier", lambda: subprocess.run(
            ["kcat", "-P", "-Z", "-K", "\t", "-b", self.platform.bootstrap, "-t", "history-offset", "-p", str(entry["partition"])],
            input=f"{entry['key']}\t\n".encode(), check=True, timeout=PATIENCE))
        self.postgres.run("CREATE TABLE later (id int PRIMARY KEY); INSERT INTO later VALUES (1)")
        for topic in "old", "earlier.public.later":
            self.lab.wait_for_records(topic, 1)
            self.assertNotIn("compact", self.settings(topic))
            with self.assertRaisesRegex(AssertionError, "has the events of a captured table"):
                self.platform.tool("topic", "alter", topic, "-c", "cleanup.policy=compact", "--yes")

    def test_the_size_of_a_topic_follows_that_of_its_table(self):
        topic = "size.public.counters"
        self.postgres.run(f"""CREATE TABLE counters (id int PRIMARY KEY, n int, name text);
                              INSERT INTO counters SELECT n, 0, md5(n::text) FROM generate_series(1, {ROWS}) n""")
        self.lab.create("size", self.postgres.source("size", "public.counters") | avro_converters(self.registry.url))

        def has_events(count):
            return topic in self.topics() and self.platform.tool("get-offsets", "--topic", topic).strip().endswith(f":{count}")

        def size():
            try:
                return sum(it.stat().st_size for it in Path(self.platform.node.data).glob(f"**/{topic}-0/*.log"))
            except FileNotFoundError:
                return size()

        self.lab.wait("the snapshot", lambda: has_events(ROWS))
        snapshot = size()
        for done in range(0, UPDATES, 50):
            self.postgres.run("UPDATE counters SET n = n + 1;" * 50)
            self.lab.wait("the updates", lambda done=done: has_events(ROWS * (done + 51)))
        history = size()
        self.age(topic)
        until(PATIENCE, "the compaction", lambda: size() <= 3 * snapshot and len(self.records(topic)) == ROWS)
        print(f"snapshot: {snapshot} bytes, with {UPDATES} updates of {ROWS} rows: {history}, compacted: {size()}")


if __name__ == "__main__":
    unittest.main()
