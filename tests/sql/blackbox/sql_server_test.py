"""The SQL server and its shell: statements, queries, several servers, limits, permissions and the manual."""

import http.server
import json
import os
import pty
import re
import select
import signal
import subprocess
import threading
import unittest
from pathlib import Path

from tests.harness.cases.page_runner import PageTest, commands_of
from tests.harness.faults.relay import Relay
from tests.harness.paths import BINARY
from tests.harness.services import services_program, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.sql.support.server import EARLIEST, SqlTest, eventually, stream


class Statements(SqlTest):
    def test_a_query_can_read_from_its_creation_and_can_be_paused_replaced_and_dropped(self):
        self.start()
        self.ksql(stream("life") + "INSERT INTO life VALUES ('old', 1);")
        create = "CREATE OR REPLACE TABLE sums AS SELECT UCASE(k) AS k, SUM(v) AS n FROM life {} GROUP BY UCASE(k);"
        created = self.ksql(create.format("") + "INSERT INTO life VALUES ('a', 2);", streamsProperties={"auto.offset.reset": "latest"})[0]
        query = created["commandStatus"]["queryId"]
        self.assertEqual(self.sql.get("/status/table/SUMS/create").json()["queryId"], query)
        self.assert_rows("SELECT * FROM sums;", [["A", 2]])
        self.assertEqual(self.ksql(f"PAUSE {query}; SHOW QUERIES;")[1]["queries"][0]["state"], "PAUSED")
        self.ksql(create.format("WHERE v < 100"))
        self.insert("life", [("a", 100), ("a", 3)])
        self.assertEqual(self.rows("SELECT * FROM sums;"), [["A", 2]])
        self.ksql(f"RESUME {query};")
        self.assert_rows("SELECT n FROM sums WHERE k = 'A';", [[5]])
        self.assertIn("Sub-topology: 1", self.ksql(f"EXPLAIN {query};")[0]["queryDescription"]["topology"])
        self.assertIn(query, self.refusal("DROP STREAM life;"))
        self.ksql("DROP TABLE sums DELETE TOPIC;")
        eventually("no topics of the query", lambda: not any("SUMS" in name for name in self.topics()))
        self.assertEqual(list(Path(self.folder).glob("state*/*/*_*")), [])

    def test_servers_that_take_turns_send_no_fenced_write(self):
        earlier = len(self.platform.broker.output)
        for number, server in enumerate([self.start(), self.start()] * 2):
            self.ksql(f"CREATE TYPE turn{number} AS INT;", server)
        self.assertNotIn("INVALID_PRODUCER_EPOCH", self.platform.broker.output[earlier:])

    def test_inserts_follow_a_topic_that_was_replaced(self):
        self.start()
        for partitions, chosen in ((1, 0), (5, 4)):
            self.ksql("DROP STREAM IF EXISTS again DELETE TOPIC;" + stream("again", partitions) + "INSERT INTO again VALUES ('a', 1);")
            self.assertEqual(self.rows("SELECT ROWPARTITION FROM again;"), [[chosen]])

    def test_a_script_with_a_mistake_changes_nothing(self):
        self.start()
        message = self.refusal(stream("atomic") + "\nCREATE STREAM other AS SELECT k, vv FROM atomic;")
        self.assertRegex(message, r"line 2:34: .*Did you mean V\?")
        self.assertNotIn("atomic", self.topics())
        self.assertIn("auto.offset.reset", self.refusal("SET 'auto.offset.rest' = 'earliest';"))
        self.assertIn("not a query property", self.refusal("SHOW STREAMS;", streamsProperties={"bootstrap.servers": "x"}))
        self.assertIn("/query", self.refusal("SELECT * FROM x;"))
        self.assertIn("shell", self.refusal("RUN SCRIPT 'x.sql';"))
        self.assertIn("at most", self.refusal("SHOW TYPES;" * 10_001))
        for path in ("/ksql", "/query", "/query-stream", "/inserts-stream", "/close-query"):
            for body in ("", "[1]", "{", '{"ksql": 1}', '{"sql": "SHOW TYPES;", "properties": [1]}'):
                response = self.sql.post(path, body)
                self.assertEqual((response.status, response.json()["error_code"]), (400, 40000), (path, body))

    def test_variables_types_assertions_and_system_properties(self):
        self.start()
        results = self.ksql("DEFINE topic = 'defined'; CREATE TYPE pair AS STRUCT<a INT, b MAP<STRING, DECIMAL(4, 2)>>;"
                            "CREATE STREAM ${name} (p pair) WITH (KAFKA_TOPIC='${topic}', VALUE_FORMAT='JSON', PARTITIONS=3);"
                            "ASSERT TOPIC defined WITH (PARTITIONS=3); ASSERT NOT EXISTS TOPIC absent; SHOW VARIABLES; DESCRIBE s;",
                            sessionVariables={"name": "s"})
        self.assertEqual([entry["value"] for entry in results[-2]["variables"]], ["s", "defined"])
        self.assertEqual(results[-1]["sourceDescription"]["fields"][0]["schema"]["fields"][1]["schema"]["type"], "MAP")
        self.assertIn("PARTITIONS=3, not 2", self.refusal("ASSERT TOPIC defined WITH (PARTITIONS=2) TIMEOUT 1 MILLISECONDS;"))
        self.ksql("ALTER SYSTEM 'ksql.insert.into.values.enabled' = 'false';")
        self.assertIn("does not accept inserts", self.refusal("INSERT INTO s VALUES (NULL);"))

    def test_connector_statements_call_connect(self):
        calls = []

        class Connect(http.server.BaseHTTPRequestHandler):
            def respond(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                calls.append((self.command, self.path, body and json.loads(body)))
                self.send_response(201 if self.command == "POST" else 404)
                self.end_headers()
                self.wfile.write(body or b'{"message": "no such connector"}')

            do_GET = do_POST = do_DELETE = respond

            def log_message(self, *_):
                pass

        connect = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Connect))
        threading.Thread(target=connect.serve_forever).start()
        self.addCleanup(connect.shutdown)
        self.start({"ksql.connect.url": f"http://127.0.0.1:{connect.server_port}"})
        results = self.ksql("""CREATE SINK CONNECTOR `a/b` WITH ("tasks.max" = 2, 'file' = 'it''s'); DROP CONNECTOR IF EXISTS `a/b`;""")
        self.assertEqual([entity["@type"] for entity in results], ["connector_info", "warning_entity"])
        self.assertEqual(calls, [("POST", "/connectors", {"name": "a/b", "config": {"tasks.max": "2", "file": "it's", "name": "a/b"}}),
                                 ("DELETE", "/connectors/a%2Fb", b"")])
        self.assertIn("no such connector", self.refusal("DESCRIBE CONNECTOR c;"))

    def test_bad_records_are_logged_and_a_failed_query_restarts(self):
        self.start({"ksql.logging.processing.stream.auto.create": "true", "ksql.logging.processing.rows.include": "true",
                    "ksql.query.retry.backoff.initial.ms": 200})
        self.ksql(stream("dirty", 1) + "CREATE STREAM clean AS SELECT * FROM dirty;"
                  "CREATE STREAM raw (k STRING KEY, v STRING) WITH (KAFKA_TOPIC='dirty', VALUE_FORMAT='KAFKA');")
        self.insert("raw", [("a", "oops"), ("b", '{"v": 1}')])
        self.assert_rows("SELECT * FROM clean;", [["b", 1]])
        self.assert_rows("SELECT message->deserializationError->recordB64 FROM ksql_processing_log;", [["b29wcw=="]])
        self.assertEqual(self.sql.metrics()['highwater_sql_record_errors_total{kind="deserialization"}'], 1)
        created = self.ksql("CREATE STREAM strict AS SELECT * FROM dirty;",
                            streamsProperties=EARLIEST | {"ksql.fail.on.deserialization.error": True})
        explain = f"EXPLAIN {created[0]['commandStatus']['queryId']};"
        eventually("two failures", lambda: len(self.ksql(explain)[0]["queryDescription"]["queryErrors"]) > 1)

    def test_a_foreign_command_topic_is_not_written_to(self):
        topic = "_confluent-ksql-foreign_command_topic"
        self.start({"ksql.service.id": "foreign"})
        self.ksql(stream("before"))
        self.platform.tool("produce", topic, input='{"statement": "CREATE TYPE t AS INT;", "version": 14}\n')
        self.assertIn("ksql.service.id", self.refusal("CREATE TYPE u AS INT;", status=503))
        self.assertEqual(self.sql.get("/healthcheck").status, 503)
        self.assertEqual(self.rows("SELECT * FROM before;"), [])

    def test_a_bad_setting_stops_the_start(self):
        for key, value in (("ksql.streams.processing.guarantee", "twice"), ("ksql.service.id", "a b"), ("ksql.connect.url", "x")):
            file = write_properties(f"{self.folder}/bad.properties", {"listeners": "http://127.0.0.1:0", key: value})
            done = self.platform.command("sql-server", file)
            self.assertEqual(done.returncode, 78, done)
            self.assertIn(key, done.stdout + done.stderr)


class Queries(SqlTest):
    def test_a_push_query_sends_new_rows_until_it_is_closed(self):
        self.start({"ksql.max.push.queries": 1})
        self.ksql(stream("live") + "INSERT INTO live VALUES ('a', 100);")
        response, query = self.follow("SELECT k, SUM(v) FROM live GROUP BY k EMIT CHANGES;")
        self.insert("live", [("a", 1), ("a", 2)])
        self.assertEqual([json.loads(response.readline()) for _ in range(2)], [["a", 1], ["a", 3]])
        self.assertEqual(self.ksql("SHOW QUERIES;")[0]["queries"][0]["id"], query)
        self.assertEqual(self.sql.post("/query", {"ksql": "SELECT * FROM live EMIT CHANGES;"}).status, 429)
        self.assertEqual(self.sql.post("/close-query", {"queryId": query}).status, 200)
        self.assertEqual(response.read(), b"")
        self.follow("SELECT * FROM live EMIT CHANGES;")[0].close()
        eventually("the end of the query", lambda: self.sql.metrics()['highwater_sql_open_queries{type="push"}'] == 0)

    def test_a_push_query_merges_partitions_by_event_time(self):
        self.start()
        self.ksql(stream("timed", 4).replace("PARTITIONS", "TIMESTAMP='v', PARTITIONS").replace("INT", "BIGINT"))
        self.insert("timed", [(str(n % 16), n) for n in range(5001)])
        self.assertEqual(self.rows("SELECT COUNT(*) FROM timed WINDOW TUMBLING (SIZE 1 SECOND) EMIT FINAL LIMIT 5;", properties=EARLIEST),
                         [[1000]] * 5)

    def test_a_slow_reader_delays_nobody_and_state_is_limited(self):
        self.start({"highwater.sql.push.max.state.bytes": 200_000})
        self.ksql(stream("wide"))
        self.insert("wide", [(str(n), n) for n in range(3000)])
        slow, query = self.follow("SELECT RPAD(k, 50000, 'x') FROM wide EMIT CHANGES;", EARLIEST)
        self.assertEqual(len(self.rows("SELECT * FROM wide;")), 3000)
        large, _ = self.follow("SELECT COLLECT_LIST(RPAD(k, 1000, 'x')) FROM wide GROUP BY k HAVING COUNT(*) > 1 EMIT CHANGES;", EARLIEST)
        self.assertIn("highwater.sql.push.max.state.bytes", json.load(large)["message"])
        self.assertEqual(len(slow.readline()), 50005)
        self.ksql(f"TERMINATE {query};")
        eventually("the end of the query", lambda: not self.ksql("SHOW QUERIES;")[0]["queries"])

    def test_result_formats_and_bad_inserts(self):
        self.start()
        self.ksql(stream("formats"))
        acks = self.sql.post("/inserts-stream", '[{"target": "formats"}, {"k": "\\"}",\n "v": 1}, {"v": "x"}, {"v": 3}]',
                             {"Accept": "application/json"}).json()
        self.assertEqual([(ack["status"], ack["seq"]) for ack in acks], [("ok", 0), ("error", 1)])
        body = {"sql": "SELECT * FROM formats;"}
        self.assertEqual(self.sql.post("/query", body).json()[1:], [{"row": {"columns": ['"}', 1]}}, {"finalMessage": "Query Completed"}])
        header, row = self.sql.post("/query-stream", body, {"Accept": "application/json"}).json()
        self.assertEqual((header["columnTypes"], row), (["STRING", "INTEGER"], ['"}', 1]))
        header, row, _ = self.sql.post("/query-stream", body, {"Accept": "application/vnd.ksql.v1+protobuf"}).json()
        self.assertIn("int32 V = 2;", header["header"]["protoSchema"])
        self.assertEqual(row, {"row": {"protobufBytes": "CgIifRAB"}})
        self.assertEqual(self.sql.post("/query", body, {"Accept": "text/html"}).status, 406)
        self.assertRegex(self.sql.post("/query", {"ksql": "PRINT formats FROM BEGINNING LIMIT 1;"}).text,
                         r'Value format: JSON\nrowtime: .* Z, key: "}, value: \{"V":1\}, partition: \d\n$')

    def test_two_servers_share_statements_work_and_pull_queries(self):
        settings = {"ksql.streams.processing.guarantee": "exactly_once_v2", "ksql.streams.consumer.session.timeout.ms": 6000}
        servers = [self.start(settings), self.start(settings)]
        writers = [threading.Thread(target=self.ksql, args=("".join(f"CREATE TYPE t{index}{n} AS INT;" for n in range(3)), server))
                   for index, server in enumerate(servers)]
        for step in (threading.Thread.start, threading.Thread.join):
            list(map(step, writers))
        self.assertEqual([len(self.ksql("SHOW TYPES;", server)[0]["types"]) for server in servers], [6, 6])
        self.ksql(stream("shared", 4))
        self.ksql("CREATE TABLE counts AS SELECT k, COUNT(*) AS n FROM shared GROUP BY k;", servers[1])
        eventually("shared tasks", lambda: [len(self.ksql("SHOW QUERIES EXTENDED;", server)[0]["queryDescriptions"][0]["tasksMetadata"])
                                            for server in servers] == [4, 4])
        keys = [str(n) for n in range(20)]
        self.insert("shared", [(key, 0) for key in keys])
        for server in servers:
            self.assert_rows("SELECT * FROM counts;", [[key, 1] for key in keys], server)
            self.assertEqual(self.rows(f"SELECT k FROM counts WHERE k IN {(*keys[:9], 'none')};", server), [[key] for key in keys[:9]])
            self.assertEqual(len(self.rows("SELECT * FROM counts LIMIT 17;", server)), 17)
            self.assertTrue(any("/highwater/pull" in series for series in servers[0].metrics() | servers[1].metrics()))
        servers[1].kill()
        self.insert("shared", [(key, 0) for key in keys])
        self.assert_rows("SELECT * FROM counts;", [[key, 2] for key in keys])
        self.assertEqual(servers[0].stop(), 0, servers[0].output)
        self.assert_rows("SELECT * FROM counts;", [[key, 2] for key in keys], servers[1].start())


class Page(PageTest):
    def test_the_commands_run(self):
        output = self.run_with_services(commands_of("sql/sql-server.md"))
        self.assertIn(" TOTAL\n-------\n 5\n(1 row)\n", output)
        self.assertRegex(output, r'(?s)\n\{"CUSTOMER":"b","AMOUNT":7\}\n.*RUNNING.*STRING \(key\).*Committed.*key: a, value: \{"AMOUNT":5\}')
        self.assertRegex(output, r'(?s)"TOTALS".*"status":"ok".*\["c",9\]')


class Shell(SqlTest):
    def test_a_file_stops_at_its_first_error_however_it_is_saved(self):
        self.start()
        text = "SHOW TYPES;\nSHOW TOPICS; DESCRIBE\n  FUNCTION ucasee;\nCREATE TYPE t AS INT;\n"
        for saved in (text.encode(), text.replace("\n", "\r\n").encode("utf-8-sig")):
            Path(self.folder, "a.sql").write_bytes(saved)
            done = self.platform.command("sql", "-e", "RUN SCRIPT 'a.sql';", self.sql.url, cwd=self.folder)
            self.assertEqual(done.returncode, 1)
            self.assertRegex(done.stderr, r"a.sql: line 3:12: .*Did you mean UCASE\?\n    FUNCTION ucasee;\n {13}\^\n")
        self.assertEqual(self.ksql("SHOW TYPES;")[0]["types"], {})

    def test_errors_point_to_their_cause(self):
        self.start()
        done = self.platform.command("sql", "-e", "SELECT '日本' FORM s;", self.sql.url)
        self.assertTrue(done.stderr.endswith("\n  SELECT '日本' FORM s;\n" + " " * 21 + "^\n"), done.stderr)
        for statement in ("SHOW TYPES;", "SELECT * FROM s;"):
            self.assertIn("Check --url", self.platform.command("sql", "-e", statement, f"{self.sql.url}/other").stderr)

    def open_shell(self, url):
        """The process, and a function that types keys and waits for a pattern in the output."""
        terminal, device = pty.openpty()
        self.addCleanup(os.close, terminal)
        shell = subprocess.Popen(["setsid", "--ctty", services_program(BINARY, "sql"), "sql", url], stdin=device, stdout=device,
                                 stderr=device, env={"HOME": self.folder, "TERM": "xterm"})
        self.addCleanup(os.close, device)
        self.addCleanup(shell.kill)

        def send(keys, expected):
            os.write(terminal, keys.encode())
            output = ""
            while not re.search(expected, output, re.S):
                self.assertTrue(select.select([terminal], [], [], PATIENCE)[0], (expected, output))
                output += os.read(terminal, 65536).decode()

        send("", "sql> ")
        return shell, send

    def test_one_ctrl_c_discards_the_line_while_the_editor_is_not_reading(self):
        self.start()
        relay = Relay(self.sql.port, 0, record=True)
        self.addCleanup(relay.close)
        shell, send = self.open_shell(f"http://127.0.0.1:{relay.port}")
        self.sql.send(signal.SIGSTOP)
        self.addCleanup(self.sql.send, signal.SIGCONT)
        send("SELECT * FROM t\t", "FROM t")
        until(PATIENCE, "the request for completion", lambda: any(b"SHOW STREAMS" in sent for sent in relay.recorded))
        send("\x03", "sql> ")
        send("exit\n", "exit")
        self.assertEqual(shell.wait(PATIENCE), 0)

    def test_a_terminal_has_completion_history_and_live_tables(self):
        self.start()
        self.ksql(stream("typed_words"))
        shell, send = self.open_shell(self.sql.url)
        send("SELECT * FROM t\t", "YPED_WORDS")  # not TABLE or TRIM
        send("\n", r"\.\.\.> ")
        send("exit\n", r"not complete.*\.\.\.> ")
        send("\x03", "sql> ")
        send("SELECT k, SUM(v) AS total FROM typed_w\t", "TYPED_WORDS|ORDS")
        send("\n", r"\.\.\.> ")
        send("GROUP BY k EMIT CHANGES;\n", "0 changes")
        self.insert("typed_words", [("a", 1), ("a", 2)])
        send("", r"\x1b\[\dA.* a \| 3\r\n2 changes")
        send("\x03", "sql> ")
        send("\x1b[A", "EMIT CHANGES")
        send("\x03", "sql> ")
        send("exit\n", "exit")
        self.assertEqual(shell.wait(PATIENCE), 0)
        history = Path(self.folder, ".highwater_sql_history")
        self.assertIn("TYPED_WORDS", history.read_text())
        self.assertEqual(history.stat().st_mode & 0o77, 0)


class Permissions(SqlTest):
    secure = True

    def test_the_registry_login_can_be_inherited_from_sasl(self):
        registry = self.platform.start("registry")
        self.addCleanup(registry.kill)
        self.start({"ksql.schema.registry.url": registry.url, "ksql.schema.registry.ssl.truststore.location": self.platform.ca,
                    "ksql.schema.registry.basic.auth.credentials.source": "SASL_INHERIT"})
        self.ksql("CREATE STREAM inherited (x INT) WITH (KAFKA_TOPIC='inherited', PARTITIONS=1, VALUE_FORMAT='AVRO');")
        self.assertEqual(registry.get("/subjects").json(), ["inherited-value"])

    def test_the_acls_of_the_cluster_decide(self):
        settings = {"ksql.service.id": "acl", "highwater.login.cache.ms": 100}
        servers = [self.start(settings), self.start(settings)]
        self.ksql(stream("public") + stream("private") + "CREATE TABLE seen AS SELECT k, COUNT(*) AS n FROM public GROUP BY k;")
        self.insert("public", [("a", 1), ("b", 1), ("d", 1)])
        credentials = self.platform.add_user("alice")
        self.platform.allow("alice", "Read", "--topic", "public", "--topic", "SEEN")
        alice = self.sql.as_user(credentials)
        self.assertEqual(self.sql.as_user(None).post("/ksql", {"ksql": "SHOW STREAMS;"}).status, 401)
        eventually("her stream", lambda: "PUBLIC" in alice.post("/ksql", {"ksql": "SHOW STREAMS;"}).text)
        self.assertEqual([entry["name"] for entry in self.ksql("SHOW STREAMS;", alice)[0]["streams"]], ["PUBLIC"])
        self.assertEqual(len(self.rows("SELECT * FROM public;", alice)), 3)
        eventually("shared tasks", lambda: all(
            self.ksql("SHOW QUERIES EXTENDED;", server)[0]["queryDescriptions"][0]["tasksMetadata"] for server in servers))
        self.assert_rows("SELECT k FROM seen;", [["a"], ["b"], ["d"]], alice)
        for text in ("SELECT * FROM private;", "PRINT private;",
                     "SELECT * FROM public a JOIN private b WITHIN 1 HOUR ON a.k = b.k EMIT CHANGES;"):
            self.assertEqual(alice.post("/query", {"ksql": text}).status, 403, text)
        self.assertEqual(alice.post("/inserts-stream", {"target": "public"}).status, 403)
        self.assertEqual(alice.post("/close-query", {"queryId": self.follow("SELECT * FROM public EMIT CHANGES;")[1]}).status, 400)
        for text in ("DESCRIBE private;", "INSERT INTO public VALUES ('x', 1);", "TERMINATE ALL;", "DROP TABLE seen;"):
            self.refusal(text, alice, 403)
        self.platform.allow("alice", "Write", "--topic", "_confluent-ksql-acl_command_topic", "--topic", "COPY")
        self.platform.allow("alice", "Describe", "--topic", "private")
        copy = "CREATE STREAM copy AS SELECT * FROM {};"
        eventually("her new rights", lambda: "READ on topic private" in self.refusal(copy.format("private"), alice, 403))
        self.assertIn("Cannot create topic", self.refusal(copy.format("public"), alice, 403))
        self.assertIn("WRITE on topic SEEN", self.refusal("DROP TABLE seen;", alice, 403))
        self.platform.allow("alice", "Write", "--topic", "SEEN")
        eventually("her right to drop", lambda: "DELETE" in self.refusal("DROP TABLE seen DELETE TOPIC;", alice, 403))
        self.platform.allow("alice", "Create", "--topic", "COPY")
        eventually("her query", lambda: alice.post("/ksql", {"ksql": copy.format("public")}).status == 200)


if __name__ == "__main__":
    unittest.main()
