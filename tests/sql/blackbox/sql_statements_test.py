"""DELETE, defined functions, read-only topics, the command key, and what clients and scripts expect of the SQL server."""

import base64
import json
import os
import socket
import struct
import unittest
from pathlib import Path

from tests.harness.waiting import PATIENCE
from tests.sql.support.server import EARLIEST, SqlTest, eventually, stream
from tests.sql.support.statements import table


def data_frames(port, body):
    """The payloads of the HTTP/2 response to POST /query-stream."""
    def frame(kind, flags, stream_id, payload):
        return struct.pack(">I", len(payload))[1:] + struct.pack(">BBI", kind, flags, stream_id) + payload

    headers = b"\x83\x86\x04\x0d/query-stream\x01\x09localhost"
    with socket.create_connection(("127.0.0.1", port), PATIENCE) as connection, connection.makefile("rb") as reader:
        connection.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, b"") + frame(1, 4, 1, headers) + frame(0, 1, 1, json.dumps(body).encode()))
        while True:
            head = reader.read(9)
            payload = reader.read(int.from_bytes(head[:3]))
            if head[3] == 0 and payload:
                yield payload
            if head[3] == 0 and head[4] & 1:
                return


class Statements(SqlTest):
    def shell_run(self, *arguments, **options):
        return self.platform.command("sql", "--url", self.sql.url, "--output", "json", *arguments, **options)

    def tombstones(self, topic):
        lines = self.sql.post("/query", {"ksql": f"PRINT '{topic}' FROM BEGINNING LIMIT {len(self.platform.tool('consume', topic, '--end').splitlines())};"})
        return [line.split("key: ")[1] for line in lines.text.splitlines() if "value: <null>" in line]

    def test_delete_removes_rows_that_insert_wrote(self):
        self.start()
        self.ksql(table("own", 4) + "CREATE TABLE own_sum AS SELECT 'all' AS k, SUM(v) AS total FROM own GROUP BY 'all';")
        self.insert("own", [(key, 1) for key in "abcdef"])
        self.assertEqual(self.ksql("DELETE FROM own WHERE k IN ('a', 'b', 'c'); DELETE FROM own WHERE k = 'd' OR k = 'absent';"), [])
        self.assert_rows("SELECT k FROM own_all;", [["e"], ["f"]])
        self.assert_rows("SELECT total FROM own_sum;", [[2]])
        self.assertIn("primary key column (K)", self.refusal("DELETE FROM own WHERE k = 'e'; DELETE FROM own WHERE v = 1;"))
        self.assertEqual(len(self.tombstones("own")), 5)
        self.assertIn("at most 10000 keys", self.refusal("DELETE FROM own WHERE k IN (" + "'x'," * 10_000 + "'y');"))

    def test_delete_finds_rows_that_another_producer_placed_or_spelled_differently(self):
        self.start()
        self.ksql(table("other", 4, "a INT PRIMARY KEY, b INT PRIMARY KEY", "FORMAT='JSON'"))
        self.platform.tool("produce", "other", "--keys", "|", "--partition", "3", input="".join(f'{{"b": 0, "a": {a}}}|{{"v": 1}}\n' for a in range(5)))
        self.ksql("DELETE FROM other WHERE a IN (0, 1, 2, 3, 9) AND b = 0;")
        self.assertEqual([line for line in self.tombstones("other") if '"b"' in line],
                         [f'{{"b": 0, "a": {a}}}, value: <null>, partition: 3' for a in range(4)])
        self.assert_rows("SELECT a FROM other_all;", [[4]])

    def test_a_query_keeps_its_functions_over_a_restart(self):
        self.start({"highwater.sql.command.signing": "true"})
        definition = "CREATE FUNCTION scaled(n INT) RETURNS BIGINT RETURN n * 10;"
        self.ksql(stream("plain") + definition + "CREATE STREAM tens AS SELECT k, scaled(v) AS v FROM plain;")
        described = self.ksql("DESCRIBE FUNCTION scaled;")[0]
        self.assertEqual((described["description"], described["functions"][0]["description"]), (definition, "SCALED(N INTEGER) BIGINT"))
        self.assertIn({"name": "SCALED", "type": "SCALAR", "category": "USER-DEFINED"}, self.ksql("SHOW FUNCTIONS;")[0]["functions"])
        self.ksql("CREATE OR REPLACE FUNCTION scaled(n INT) RETURNS BIGINT RETURN n * 100;")
        self.assertEqual(self.sql.stop(), 0)
        self.sql.start().wait_ready()
        self.insert("plain", [("a", 1)])
        self.assert_rows("SELECT v FROM tens;", [[10]])
        self.assertEqual(self.rows("SELECT scaled(v) FROM plain;"), [[100]])
        self.ksql("DROP FUNCTION scaled;")
        self.assertIn("Unknown function", self.refusal("DESCRIBE FUNCTION scaled;"))

    def test_read_only_topics_take_no_writes(self):
        self.start()
        query = self.ksql(stream("open", 1) + stream("guarded_s", 1) + table("guarded_t", 1) + "INSERT INTO guarded_s SELECT * FROM open;")[-1]["commandStatus"]["queryId"]
        self.assertEqual(self.sql.stop(), 0)
        self.sql = self.start({"ksql.readonly.topics": "other, guarded.*", "ksql.query.pull.max.allowed.offset.lag": 100})
        for text in ("INSERT INTO guarded_s VALUES ('a', 1);", "DELETE FROM guarded_t WHERE k = 'a';", "INSERT INTO guarded_s SELECT * FROM open;",
                     "CREATE STREAM more WITH (KAFKA_TOPIC='guarded_new') AS SELECT * FROM open;", f"RESUME {query};",
                     f"TERMINATE {query}; DROP STREAM guarded_s DELETE TOPIC;"):
            self.assertIn("ksql.readonly.topics", self.refusal(text), text)
        self.assertIn("ksql.readonly.topics", self.sql.post("/inserts-stream", '{"target": "guarded_s"} {"v": 1}').text)
        self.assertIn("internal topic", self.refusal("CREATE STREAM more WITH (KAFKA_TOPIC='_schemas') AS SELECT * FROM open;"))
        self.assertNotIn("guarded_new", self.topics())
        self.assertNotIn("no effect", self.sql.output)
        eventually("the pause", lambda: "ksql.readonly.topics" in self.ksql(f"EXPLAIN {query};")[0]["queryDescription"].get("holdReason", ""))
        self.ksql("INSERT INTO open VALUES ('a', 1);")

    def test_a_server_with_the_wrong_command_key_is_not_ready(self):
        self.start({"ksql.service.id": "keyed", "highwater.sql.command.signing": "true"})
        self.ksql("CREATE TYPE one AS INT;")
        self.assertEqual(self.sql.stop(), 0)
        topic = "_confluent-ksql-keyed_command_key"
        right = self.platform.tool("consume", topic, "--end")

        def start_with(key):
            self.platform.tool("topics", "--delete", "--topic", topic)
            self.platform.tool("topics", "--create", "--topic", topic, "--partitions", "1", "--config", "retention.ms=-1")
            self.platform.tool("produce", topic, input=key)
            self.sql.start()

        start_with(json.dumps(json.loads(right) | {"secret": base64.urlsafe_b64encode(os.urandom(32)).decode().rstrip("=")}) + "\n")
        for text in ("SHOW TYPES;", "CREATE TYPE two AS INT;"):
            self.assertIn("verifies none of the commands", self.refusal(text, status=503))
        self.assertEqual(self.sql.get("/readyz").status, 503)
        self.assertEqual(self.sql.stop(), 0)
        start_with(right)
        self.assertEqual(list(self.ksql("SHOW TYPES;")[0]["types"]), ["ONE"])

    def test_clients_get_the_forms_that_they_expect(self):
        self.start({"ksql.logging.processing.stream.auto.create": "true"})
        self.assertEqual(self.rows("SELECT * FROM KSQL_PROCESSING_LOG;"), [])
        self.ksql(stream("five", 1))
        warning = self.ksql(stream("five", 1).replace("STREAM", "STREAM IF NOT EXISTS"))[0]
        self.assertEqual((warning["@type"], warning["message"][:10]), ("warning_entity", "Cannot add"))
        self.insert("five", [("a", n) for n in range(5)])
        frames = list(data_frames(self.sql.port, {"sql": "SELECT v FROM five EMIT CHANGES LIMIT 5;", "properties": EARLIEST}))
        self.assertEqual(frames[1:], [b"[%d]\n" % n for n in range(5)])

    def test_print_shows_windowed_keys(self):
        self.start()
        self.ksql(stream("timed", 1) + "".join(f"CREATE TABLE {name} AS SELECT k, COUNT(*) AS n FROM timed WINDOW {window} GROUP BY k;"
                                               for name, window in (("tumbled", "TUMBLING (SIZE 1 SECOND)"), ("sessions", "SESSION (1 SECOND)")))
                  + "INSERT INTO timed (ROWTIME, k) VALUES (1700000000500, 'abc');")
        for _declared in (True, False):
            for topic, key in (("TUMBLED", "[abc@1700000000000/-]"), ("SESSIONS", "[abc@1700000000500/1700000000500]")):
                self.assertIn(f"key: {key},", self.sql.post("/query", {"ksql": f"PRINT '{topic}' FROM BEGINNING LIMIT 1;"}).text)
            self.ksql("DROP TABLE IF EXISTS tumbled; DROP TABLE IF EXISTS sessions;")

    def test_a_piped_script_may_end_with_exit(self):
        self.start()
        for arguments, ending in (((), "exit"), (("-f", "-"), "EXIT;\nnonsense;"), (("--file", "-"), "quit\r\nnonsense;")):
            done = self.shell_run(*arguments, input=f"SHOW TYPES;\n{ending}\n")
            self.assertEqual((done.returncode, json.loads(done.stdout)["@type"]), (0, "type_list"), done)

    def test_a_script_from_windows_gives_the_same_rows_or_names_the_cause(self):
        self.start()
        self.ksql(stream("saved", 1))
        text, path = "-- Zürich\nINSERT INTO saved VALUES ('Zürich\n€', 1);\n", Path(self.folder, "saved.sql")
        windows = text.replace("\n", "\r\n")
        encodings = ("utf-8", "utf-8-sig")
        for encoding in encodings:
            path.write_bytes(windows.encode(encoding))
            for arguments in (("-f", str(path)), ("-e", f"RUN SCRIPT '{path}';")):
                self.assertEqual(self.shell_run(*arguments).stderr, "")
        self.ksql("\ufeff" + windows.replace("h\r\n€", "h\n€"))
        self.assertEqual(self.sql.post("/ksql", json.dumps({"ksql": text}, ensure_ascii=False).encode("utf-8-sig")).status, 200)
        path.write_bytes(windows.encode("utf-16"))
        self.assertIn("iconv -f UTF-16", self.shell_run("-f", str(path)).stderr)
        path.write_bytes(windows.encode("cp1252"))
        self.assertIn("line 2 is not UTF-8", self.shell_run("-f", str(path)).stderr)
        for encoding in ("utf-16", "utf-8-sig"):
            self.assertIn("Save it as plain UTF-8", self.refusal(windows.encode(encoding).decode("latin-1")))
        for encoding in ("utf-16", "cp1252"):
            self.assertIn("UTF-8", self.sql.post("/ksql", json.dumps({"ksql": text}, ensure_ascii=False).encode(encoding)).text)
        self.assertEqual(self.rows("SELECT k FROM saved;"), [["Zürich\n€"]] * (2 * len(encodings) + 2))


if __name__ == "__main__":
    unittest.main()
