"""Transactions of the PostgreSQL port, a session's own changes, and real_time_recency (docs/sql/sql-postgres.md)."""

import json
import re
import subprocess
import unittest

from tests.harness.connect.connect_api import cluster_settings, create
from tests.harness.databases.postgres import CLIENT, PASSWORD, USER, Postgres
from tests.harness.waiting import PATIENCE
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.txn_client import Producer
from tests.sql.support.postgres_client import Client
from tests.sql.support.postgres_port import PostgresTest, Wire, needs_psql
from tests.sql.support.server import eventually, stream

VIEWS = ("CREATE MATERIALIZED VIEW shown AS SELECT * FROM items; CREATE MATERIALIZED VIEW sums AS SELECT v % 2 AS odd, SUM(v) AS n FROM items GROUP BY v % 2;"
         "CREATE MATERIALIZED VIEW total AS SELECT SUM(n) AS n FROM sums")
ALL = "SELECT id FROM shown ORDER BY id"
LEVEL = "SHOW transaction_isolation"


def put(*ids):
    return "; ".join(f"INSERT INTO items VALUES ({it}, {it})" for it in ids)


# Each is one message of a session.
SCRIPTS = [
    ["BEGIN", put(1), "ROLLBACK", "BEGIN", put(2), put(3), "COMMIT", ALL, "BEGIN", "DELETE FROM items WHERE id IN (2, 3)", "ABORT", ALL, "BEGIN", put(4)],
    ["BEGIN", put(5), "SELECT absent FROM shown", put(6), "COMMIT", f"{put(7)}; SELECT absent FROM shown", f"{put(8, 9)}; SELECT 1", put(10), ALL],
    ["BEGIN", put(11), "SAVEPOINT a", put(12), "DELETE FROM items WHERE id = 11", "SAVEPOINT b", "INSERT INTO absent VALUES (1)", "ROLLBACK TO b", put(13),
     "ROLLBACK TO a", put(14), "SAVEPOINT c", put(15), "RELEASE c", "DELETE FROM items WHERE id IN (14, 2)", "END", ALL, "SELECT n FROM total"],
    [f"{put(16)}; BEGIN; {put(17)}", "ROLLBACK", f"BEGIN; {put(18)}; COMMIT; {put(19)}; SELECT absent FROM shown", ALL],
    ["BEGIN", f"DECLARE c CURSOR WITH HOLD FOR {ALL}", f"DECLARE d CURSOR FOR {ALL}", put(20), "FETCH ALL d", "COMMIT", ALL, "FETCH ALL c"],
    [LEVEL, "BEGIN ISOLATION LEVEL REPEATABLE READ, READ ONLY", LEVEL, "SELECT 1", "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ",
     "SET TRANSACTION READ WRITE", "ROLLBACK", LEVEL, "BEGIN", "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE", "RESET ALL", LEVEL, ALL,
     "SET transaction_isolation = 'read committed'", "COMMIT", "BEGIN", "SAVEPOINT a", "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE"],
    [f"SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL REPEATABLE READ; {LEVEL}", LEVEL, "SHOW default_transaction_isolation",
     "START TRANSACTION ISOLATION LEVEL READ UNCOMMITTED", LEVEL, "COMMIT", "SET default_transaction_isolation = serializable", put(21), ALL,
     "SET default_transaction_isolation = 'none'", "RESET default_transaction_isolation", LEVEL]]


def table(topic):
    return f"CREATE TABLE items (id INT PRIMARY KEY, v INT) WITH (kafka_topic='{topic}', format='JSON', partitions=3)"


def refusal(client, text):
    client.exchange(b"Q", text + "\0")
    return client.error


@needs_psql
class Sessions(PostgresTest):
    def start(self, settings=None):
        return super().start({"ksql.output.topic.name.prefix": self.id()[-20:]} | (settings or {}))

    def test_transactions_answer_as_in_postgresql(self):
        database = self.enterContext(Postgres())
        database.run(f"CREATE TABLE items (id int PRIMARY KEY, v int); {VIEWS.replace('MATERIALIZED ', '')}")
        self.start()
        writer = Client(self, self.port)
        writer.query(f"{table('compared')}; {VIEWS}")
        for script in SCRIPTS:
            with self.subTest(script):
                ours, theirs = (subprocess.run([*database.psql(port=port), "-vON_ERROR_STOP=0", "-vQUIET=0", "-vVERBOSITY=sqlstate", *(f"-c{it}" for it in script)],
                                               env=CLIENT, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, encoding="utf-8", timeout=PATIENCE, check=False).stdout
                                for port in (self.port, None))
                self.assertEqual(ours, theirs)
        pairs = (writer, Client(self, self.port)), [Client(self, database.port, user=USER, password=PASSWORD) for _ in range(2)]
        ours, theirs = (list(self.read_beside_writes(*pair)) for pair in pairs)
        self.assertEqual(ours, theirs)

    @staticmethod
    def read_beside_writes(reader, writer):
        def write(number):
            writer.query(put(number))
            return writer.query("SELECT (SELECT n FROM total), count(*) FROM shown")

        reader.query(put(100))
        yield reader.query("SELECT n FROM total")
        reader.query("BEGIN ISOLATION LEVEL REPEATABLE READ")
        yield reader.query(ALL)
        for number in range(101, 121):
            yield write(number)
        yield reader.query(ALL), reader.query("SELECT * FROM sums ORDER BY 1"), reader.query("SELECT n FROM total")
        reader.query(f"DECLARE c CURSOR WITH HOLD FOR {ALL}; COMMIT")
        reader.query(put(121))
        yield reader.query("FETCH 2 c"), write(122), reader.query("FETCH ALL c"), reader.query("SELECT count(*) FROM shown WHERE id < 122")

    def test_what_cannot_be_right_is_refused(self):
        self.start()
        client = Client(self, self.port)
        client.query(f"{table('refused')}; {VIEWS}; {stream('events')} CREATE TABLE counts AS SELECT k, COUNT(*) AS n FROM events GROUP BY k")
        event, repeatable = "INSERT INTO events VALUES ('a', 1)", "BEGIN ISOLATION LEVEL REPEATABLE READ"
        for text, expected in ((f"BEGIN; {put(1)}; SELECT * FROM total", "0A000.*send COMMIT before"), (f"{event}; SELECT * FROM events", "0A000.*send COMMIT"),
                               (f"BEGIN; {event}; SELECT * FROM counts EMIT CHANGES", "0A000.*send COMMIT"), (f"BEGIN; {event}; {ALL}", "^$"),
                               (f"{repeatable}; SELECT * FROM events", "0A000.*EVENTS cannot be read twice"), (f"{repeatable}; SELECT * FROM counts", "0A000"),
                               (f"{repeatable}; {ALL}; {put(1)}", "0A000.*after a read"), (f"{repeatable}; {ALL}; {event}", "^$"),
                               (f"BEGIN ISOLATION LEVEL SERIALIZABLE; {event}", "0A000"), (f"{event}; CREATE STREAM bad AS SELECT absent FROM events", "42703"),
                               (f"BEGIN; {event}; CREATE TYPE kept AS INT; ROLLBACK", "0A000.*already applied: 1")):
            with self.subTest(text):
                self.assertRegex(refusal(client, text), expected)
                client.query("ROLLBACK")
        client.query(f"{stream('gone')} BEGIN; {event}; INSERT INTO gone VALUES ('a', 1); DROP STREAM gone DELETE TOPIC; {stream('gone')}")
        self.assertIn("Nothing was written", refusal(client, "COMMIT"))
        self.assertEqual(client.query("SELECT * FROM events") + client.query("SELECT * FROM gone"), [])
        wire = Wire(self, self.port)
        self.assertEqual(wire.run("BEGIN") + wire.run("INSERT INTO events VALUES ($1, 1)", "x" * 900_000), [])
        self.assertEqual(next(filter(None, (wire.run(None, "x" * 900_000) for _ in range(80)))), ["54000"])

    def test_a_session_sees_its_changes_through_any_query(self):
        self.start()
        self.start()
        client = Client(self, self.port)
        client.query(f"{stream('own', 4)} {stream('apart')} CREATE STREAM doubled AS SELECT k, v * 2 AS v FROM own;"
                     "CREATE TABLE counts AS SELECT k, COUNT(*) AS n FROM own GROUP BY k; CREATE MATERIALIZED VIEW sums AS SELECT SUM(v) AS n FROM doubled;"
                     "CREATE MATERIALIZED VIEW direct AS SELECT COUNT(*) AS n FROM own; CREATE MATERIALIZED VIEW other AS SELECT COUNT(*) AS n FROM apart")
        readers = ["SELECT SUM(n) FROM counts", "SELECT n / 2 FROM sums", "SELECT n FROM direct", "SELECT count(*) FROM doubled", "SELECT count(*) FROM own"]
        for number, reader in enumerate(readers * 2, 1):
            client.query(f"INSERT INTO own VALUES ('a{number}', 1); INSERT INTO own VALUES ('b{number}', 1)")
            self.assertEqual(client.query(reader), [[str(2 * number)]], reader)
        script = "INSERT INTO own VALUES ('c', 1); SELECT n FROM direct; INSERT INTO own VALUES ('c', 1); SELECT n FROM counts WHERE k = 'c';"
        self.assertEqual(self.shell(f'highwater sql --url {self.sql.url} --output json -e "{script}"').split(), ['{"N":21}', '{"N":2}'])
        self.assertIn("writtenOffsets", self.refusal("SHOW STREAMS;", writtenOffsets={"own": 1}))

        # The records of a transaction that another producer keeps open hide all later ones.
        speaker = Speaker(self.platform.node.port)
        self.addCleanup(speaker.close)
        producer = Producer(speaker, "own", joins=True)
        self.assertEqual([producer.begin(), *(producer.put("own", it, [json.dumps({"v": 1}).encode()]) for it in range(4))], [0] * 5)
        client.query("INSERT INTO own VALUES ('d', 1)")
        self.assertEqual(client.query("SELECT n FROM other"), [["0"]])
        self.assertIn("57014", refusal(client, "SET statement_timeout = 200; SELECT n FROM direct"))
        self.assertEqual(producer.end(commits=False), 0)
        self.assertEqual(client.query("SELECT n FROM direct"), [["23"]])

        query = next(it["id"] for it in self.ksql("SHOW QUERIES;")[0]["queries"] if "DIRECT" in it["id"])
        client.query(f"PAUSE {query}")
        eventually("the pause", lambda: client.query("INSERT INTO own VALUES ('e', 1)") or
                   re.search("58000.*this session's changes.*DIRECT.* is paused", refusal(client, "SELECT n FROM direct")))
        self.assertEqual(client.query("SELECT n FROM other"), [["0"]])

    def test_a_session_does_not_go_back_to_a_paused_view(self):
        self.start()
        client = Client(self, self.port)
        client.query(stream("back") + "".join(f"CREATE MATERIALIZED VIEW {name} AS SELECT COUNT(*) AS n FROM back;" for name in ("halted", "going")))
        self.assertEqual(client.query("SELECT n FROM halted"), [["0"]])
        query = next(it["id"] for it in self.ksql("SHOW QUERIES;")[0]["queries"] if "HALTED" in it["id"])
        self.ksql(f"PAUSE {query};")
        eventually("the pause", lambda: self.ksql(f"EXPLAIN {query};")[0]["queryDescription"]["phase"] == "PAUSED")
        self.insert("back", [("a", 1)])
        eventually("the record", lambda: client.query("SELECT n FROM going") == [["1"]])
        self.assertRegex(refusal(client, "SELECT n FROM halted"), "58000.*older than what this session has seen.* is paused")
        self.assertEqual(Client(self, self.port).exchange(b"Q", "SELECT n FROM halted\0"), [["0"]])

    def test_a_restart_keeps_the_age_of_a_paused_view_and_refuses_no_block(self):
        server = self.start()
        client = Client(self, self.port)
        client.query(stream("aged") + "".join(f"CREATE MATERIALIZED VIEW {name} AS SELECT COUNT(*) AS n FROM aged;" for name in ("halted", "going")))
        self.insert("aged", [("a", 1)])
        eventually("the record", lambda: client.query("SELECT n FROM halted") == [["1"]])
        query = next(it["id"] for it in self.ksql("SHOW QUERIES;")[0]["queries"] if "HALTED" in it["id"])
        self.ksql(f"PAUSE {query};")
        eventually("the pause", lambda: self.ksql(f"EXPLAIN {query};")[0]["queryDescription"]["phase"] == "PAUSED")
        self.insert("aged", [("a", 2)])
        age = "SELECT age_ms FROM pg_highwater_answers WHERE relname = 'halted'"
        eventually("an old answer", lambda: int(client.query(age)[0][0] or 0) > 20_000)
        server.kill()
        self.start()
        client = Client(self, self.port)
        client.query("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT n FROM going; COMMIT")
        self.assertGreater(int(eventually("an age", lambda: Client(self, self.port).query(age)[0][0])), 20_000)

    def test_a_recent_read_outlasts_the_replacement_of_an_upstream_view(self):
        self.start()
        client = Client(self, self.port)
        counts = "MATERIALIZED VIEW counts AS SELECT COUNT(*) AS n FROM renewed"
        client.query(f"{stream('renewed')} {stream('gate')} CREATE {counts}; CREATE MATERIALIZED VIEW gated AS SELECT COUNT(*) AS n FROM gate;"
                     "CREATE MATERIALIZED VIEW summed AS SELECT counts.n + gated.n AS n FROM counts, gated")
        client.query("INSERT INTO renewed VALUES ('a', 1), ('b', 2)")
        self.assertEqual(client.query("SELECT n FROM summed"), [["2"]])
        # The read waits for as long as this transaction is open.
        speaker = Speaker(self.platform.node.port)
        self.addCleanup(speaker.close)
        producer = Producer(speaker, "gate", joins=True)
        self.assertEqual([producer.begin(), producer.put("gate", 0, [b'{"v": 1}'])], [0, 0])
        reader = self.open_psql("SELECT n FROM summed", options="options=-creal_time_recency=true")
        eventually("the read", lambda: 'highwater_sql_open_queries{type="pull"} 1' in self.sql.get("/metrics").text)
        client.query(f"CREATE OR REPLACE {counts} WHERE v > 1")
        eventually("the replacement", lambda: client.query("SELECT n FROM summed") == [["1"]])
        self.assertEqual(producer.end(commits=False), 0)
        self.assertEqual(reader.communicate(timeout=PATIENCE)[0].strip(), "1")

    def test_real_time_recency_waits_for_the_latest_commit(self):
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE items (id int PRIMARY KEY, v int); INSERT INTO items VALUES (0, 0)")
        self.start()
        worker = self.platform.start("connect", cluster_settings("recent"))
        self.addCleanup(worker.kill)
        converters = {f"{part}.converter": "org.apache.kafka.connect.json.JsonConverter" for part in ("key", "value")}
        create(worker, "recent", database.source("recent", "public.items") | converters)
        eventually("the topic", lambda: "recent.public.items" in self.topics())
        client = Client(self, self.port)
        client.query(f"CREATE SOURCE TABLE items (id int PRIMARY KEY, v int) WITH (kafka_topic='recent.public.items', format='JSON', envelope='DEBEZIUM'); {VIEWS};"
                     f"{stream('plain')} CREATE MATERIALIZED VIEW counted AS SELECT COUNT(*) AS n FROM plain")
        self.assertEqual(self.psql("SHOW real_time_recency", "RESET ALL", "SET LOCAL real_time_recency = 0; SHOW real_time_recency", "SHOW real_time_recency",
                                   options="options=-creal_time_recency=true").split(), ["on", "RESET", "SET", "off", "on"])
        client.query("SET real_time_recency = true")
        source = Client(self, database.port, user=USER, password=PASSWORD)
        for number in range(1, 6):
            source.query(f"INSERT INTO items VALUES ({number}, 1)")
            self.assertEqual(client.query("SELECT n FROM total"), [[str(number)]])
            self.insert("plain", [("a", 1)])
            self.assertEqual(self.rows("SELECT n FROM counted;", properties={"real_time_recency": True}), [[number]])
        source.query("INSERT INTO items VALUES (6, 1)")
        block = "ROLLBACK; BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT n FROM counted; SELECT n FROM total; COMMIT\0"
        # A block does not wait long for the views that its first query does not read.
        rows = eventually("a block without a serialization failure", lambda: [client.exchange(b"Q", block)] * ("C40001" not in client.error))
        self.assertEqual(rows, [[["5"], ["6"]]], client.error)
        self.assertEqual(worker.put("/connectors/recent/stop").status // 100, 2)
        eventually("the refusal", lambda: re.search("58000.*could lack the latest commits", refusal(client, "SELECT n FROM total")))
        self.assertEqual(client.query("SELECT n FROM counted"), [["5"]])


@needs_psql
class Rights(PostgresTest):
    secure = True

    def test_a_transaction_needs_only_the_right_to_write(self):
        ann = self.platform.add_user("ann")
        self.platform.allow("ann", "Write", "--topic", "granted")
        self.start()
        self.psql(stream("granted"), stream("denied"))
        insert = "INSERT INTO granted VALUES ('a', 1)"
        self.assertEqual(self.psql("BEGIN", insert, insert, "COMMIT", f"{insert}; {insert}", login=ann).splitlines()[-3:], ["COMMIT", "INSERT 0 1", "INSERT 0 1"])
        self.assertRegex(self.psql("BEGIN", insert, insert.replace("granted", "denied"), "COMMIT", login=ann), "(?s)42501.*ROLLBACK$")
        self.assertEqual(self.psql("SET real_time_recency = on", "SELECT count(*) FROM granted"), "SET\n4")
        eventually("the audit log", lambda: re.search('User:ann.*COMMIT.*outcome=done', self.sql.output))


if __name__ == "__main__":
    unittest.main()
