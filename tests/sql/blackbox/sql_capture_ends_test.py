"""What the sources state about their transactions and their databases reaches the readers of views."""

import itertools
import json
import unittest

from tests.harness.connect.connect_api import cluster_settings, create, path_of, wait_for_states
from tests.harness.databases.mysql import MARIADB, MySql
from tests.harness.databases.postgres import PASSWORD, PROGRAMS, USER, Postgres
from tests.sql.support.answers import AnswersTest
from tests.sql.support.server import eventually

JSON = {f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter" for part in ("key", "value")}
DECLARE = """CREATE TABLE t (id INT PRIMARY KEY, v INT) WITH (kafka_topic='{0}', format='JSON', envelope='DEBEZIUM');
    CREATE MATERIALIZED VIEW total WITH (kafka_topic='{0}_total') AS SELECT SUM(v) AS n FROM t;"""
TOTAL = "SELECT n FROM total"
RECENT = "SET real_time_recency = true; " + TOTAL


class Statements(AnswersTest):
    def capture(self, config, topic, worker_settings=None):
        self.worker = self.platform.start("connect", cluster_settings(self._testMethodName) | (worker_settings or {}))
        self.addCleanup(self.worker.kill)
        self.name = config["topic.prefix"]
        create(self.worker, self.name, config | JSON)
        wait_for_states(self.worker, self.name, "RUNNING", "RUNNING")
        self.start()
        eventually(topic, lambda: topic in self.topics())
        self.ksql(DECLARE.format(topic))
        self.await_answer(TOTAL, ["1"])

    def write(self, topic, records):
        self.platform.tool("produce", topic, "--keys", "|", input="".join(f"{key}|{json.dumps(value)}\n" for key, value in records.items()))

    def write_event(self, topic, key, value):
        self.write(topic, {json.dumps({"id": key}): {"op": "c", "before": None, "after": {"id": key, "v": value}, "source": {}}})

    def check_recent_reads(self, run):
        for value in range(2, 7):
            run(f"UPDATE t SET v = {value} WHERE id = 0")
            self.assertEqual(self.read(RECENT)[0], [[str(value)]])

    @unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
    def test_a_transaction_of_many_kafka_transactions_shows_at_once(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (0, 1)")
        self.capture(database.source("once", "public.t"), "once.public.t", {"exactly.once.source.support": "enabled"})
        self.check_recent_reads(database.run)
        database.run("INSERT INTO t SELECT generate_series(1, 10000), 1")

        def is_whole():
            rows = self.read(TOTAL)[0]
            self.assertIn(rows, ([["6"]], [["10006"]]))
            return rows == [["10006"]]

        eventually("the transaction", is_whole)
        self.worker.put(path_of(self.name, "stop"))
        self.await_failure(RECENT, "has been stopped")
        self.replace_server()
        self.await_outcome(TOTAL, lambda rows, *_: rows == [["10006"]])

    @unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
    def test_an_alarm_stays_silent_while_one_of_its_tables_is_read_again(self):
        database = self.enterContext(Postgres())
        database.run("""CREATE TABLE t (id int PRIMARY KEY, v int); CREATE TABLE u (id int PRIMARY KEY);
            INSERT INTO t SELECT n, (n = 0)::int FROM generate_series(0, 5000) n; INSERT INTO u SELECT id FROM t""")
        self.capture(database.source("again", "public.t,public.u"), "again.public.t")
        self.ksql("""CREATE TABLE u (id INT PRIMARY KEY) WITH (kafka_topic='again.public.u', format='JSON', envelope='DEBEZIUM');
            CREATE MATERIALIZED VIEW alarm AS SELECT t.id, t.v FROM t LEFT JOIN u ON u.id = t.id WHERE u.id IS NULL;""")
        self.await_answer("SELECT id FROM alarm")
        database.run("ALTER TABLE u ADD COLUMN c int DEFAULT 1")
        ids = itertools.count(5001)

        def is_read_again():
            key = next(ids)
            database.run(f"BEGIN; INSERT INTO t VALUES ({key}, 0); INSERT INTO u VALUES ({key}); COMMIT")
            return int(self.platform.tool("get-offsets", "--topic", "again.public.u").rpartition(":")[2]) > 5000 + key

        eventually("the second reading", is_read_again)
        self.await_answer("SET real_time_recency = true; SELECT id FROM alarm")
        self.assertEqual(self.platform.tool("consume", "ALARM", "--end"), "")

    @unittest.skipUnless(MARIADB, "needs Debian's mariadb-server")
    def test_a_replica_that_is_stopped_is_not_current(self):
        primary, replica = self.enterContext(MySql()), self.enterContext(MySql(server_id=2, options=["--log-slave-updates"]))
        replica.sql(f"""CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = {primary.port}, MASTER_USER = '{USER}', MASTER_PASSWORD = '{PASSWORD}';
            START SLAVE""")
        primary.sql("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (0, 1)")
        eventually("the row", lambda: replica.rows("SELECT * FROM t"))
        self.capture(replica.source("replica", "shop.t"), "replica.shop.t")
        self.check_recent_reads(replica.sql)
        replica.sql("STOP SLAVE")
        primary.sql("INSERT INTO t VALUES (1, 1)")
        self.failure("SET statement_timeout = 1000; " + RECENT)
        self.await_warning_of(TOTAL, "reads a replica that has stopped replicating")
        replica.sql("START SLAVE")
        self.await_answer(TOTAL, ["7"])
        self.write_event("replica.shop.t", 2, 1)
        self.await_answer(TOTAL, ["8"])

    def test_the_statements_in_a_mirror_do_not_count(self):
        for name in "copy.t", "copy.__highwater_captures":
            self.topic("--create", name, "--partitions", "1")
        self.write("copy.__highwater_captures", {
            "outputs:g/c": {"prefix": "copy", "topics": ["copy.t"]}, "ends:g/c": {"topics": [["copy.t", "AAAAAAAAAAAAAAAAAAAAAg", 500]]},
            "state:g/c": {"connector": "c", "state": "current", "statesEnds": True}})
        self.write_event("copy.t", 0, 1)
        self.start()
        self.ksql(DECLARE.format("copy.t"))
        self.await_outcome(TOTAL, lambda rows, *_: rows == [["1"]])


if __name__ == "__main__":
    unittest.main()
