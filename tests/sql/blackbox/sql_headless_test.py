"""A SQL server with a queries file: restarts, edits of the file, several servers, and files that it refuses."""

import json
import re
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.paths import BINARY
from tests.harness.services import write_properties
from tests.sql.support.server import NUMBERS, SqlTest, eventually, stream

COUNT = "CREATE TABLE {0}_n AS SELECT k, COUNT(*) AS n FROM {0} GROUP BY k;"
SUM = "CREATE TABLE {0}_sum AS SELECT k, SUM(v) AS n FROM {0} GROUP BY k;"


class Headless(SqlTest):
    def save(self, text, encoding="utf-8"):
        path = Path(self.folder, f"queries{next(NUMBERS)}.sql")
        path.write_bytes(text.encode(encoding))
        return str(path)

    def run_file(self, text, encoding="utf-8"):
        """Replaces the running server."""
        self.stop()
        self.server = self.start({"ksql.queries.file": self.save(text, encoding)})
        return self.server

    def stop(self):
        if server := self.__dict__.pop("server", None):
            self.assertEqual(server.stop(), 0, server.output)

    def refused(self, text, status=1):
        """The output of a server that does not start."""
        self.stop()
        settings = self.platform.settings("sql-server") | {
            "listeners": "http://127.0.0.1:0", "ksql.service.id": self.id()[-30:], "ksql.streams.state.dir": f"{self.folder}/refused"}
        done = self.platform.command("sql-server", write_properties(f"{self.folder}/server.properties", settings), "--queries-file", self.save(text))
        self.assertEqual(done.returncode, status, done)
        return done.stdout + done.stderr

    def produce(self, topic, *values):
        self.platform.tool("produce", topic, "--keys", "|", input="".join(f'a|{{"v": {value}}}\n' for value in values))

    def values(self, topic):
        return [json.loads(line) for line in self.platform.committed(topic).splitlines()]

    def await_last(self, topic, value):
        eventually(f"{value} in {topic}", lambda: self.values(topic)[-1:] == [value])

    def commands(self):
        return self.values(f"_confluent-ksql-{self.id()[-30:]}_command_topic")

    def test_queries_keep_their_state_when_the_file_is_reordered_or_loses_one(self):
        source, count, total = stream("a", 1), COUNT.format("a"), SUM.format("a")
        server = self.run_file(source + count + total)
        self.assertIn("queries file", self.refusal("SHOW STREAMS;", server, 403))
        self.produce("a", 10, 20)
        self.await_last("A_SUM", {"N": 30})
        commands = self.commands()
        self.run_file("\r\n-- a comment\r\n".join([source, total.lower().replace("create", "create or replace"), count]), "utf-8-sig")
        self.assertEqual(self.commands(), commands)
        self.assertIn("CTAS_A_N_1 is paused", self.run_file(source + total).output)
        self.produce("a", 40)
        self.await_last("A_SUM", {"N": 70})
        self.assertEqual(self.values("A_N")[-1], {"N": 2})
        self.run_file(source + total + count)
        self.await_last("A_N", {"N": 3})

    def test_an_edit_is_applied_in_place_or_refused(self):
        source = stream("b", 1) + "CREATE FUNCTION least_v() RETURNS INT RETURN {};\n"
        count = "CREATE TABLE b_n AS SELECT k, {} AS n FROM b WHERE v >= least_v() GROUP BY k;"
        self.run_file(source.format(0) + count.format("COUNT(*)"))
        self.produce("b", 1)
        self.await_last("B_N", {"N": 1})
        self.run_file(source.format(5) + count.format("COUNT(*)"))
        self.produce("b", 1, 5, 1, 1, 5)
        self.await_last("B_N", {"N": 3})
        commands = self.commands()
        edited = source.format(0) + count.format("SUM(CAST(v AS BIGINT))")
        hint = re.search(r"line 2:\d+: This statement cannot replace query .*aggregate functions differ.*(TERMINATE \w+;)", self.refused(edited))
        self.assertEqual(self.commands(), commands)
        for expected in (114, 214):
            self.run_file(hint[1] + edited)
            self.produce("b", 100)
            self.await_last("B_N", {"N": expected})

    def test_a_table_that_the_file_starts_again_loses_its_earlier_rows(self):
        source = stream("again", 1)
        self.run_file(source + COUNT.format("again"))
        self.produce("again", 1)
        self.await_last("AGAIN_N", {"N": 1})
        server = self.run_file("TERMINATE CTAS_AGAIN_N_1;" + source + COUNT.format("again"))
        eventually("the new query", lambda: "Created query" in server.output)
        self.assertIn("Deleted 1 rows", server.output)

    def test_an_edited_insert_continues_where_it_was(self):
        sources = "SET 'auto.offset.reset' = 'earliest';" + stream("c", 1) + stream("c_out", 1)
        insert = "INSERT INTO c_out SELECT k, v + {} AS v FROM c WHERE v = {};".format
        self.run_file(sources + insert(10, 1) + insert(20, 2))
        self.produce("c", 1, 2)
        eventually("two rows", lambda: len(self.values("c_out")) == 2)
        self.assertIn("Change one at a time", self.refused(sources + insert(30, 1) + insert(40, 2)))
        self.produce("c", 1)
        self.run_file(sources + insert(20, 2) + insert(30, 1))
        self.await_last("c_out", {"V": 31})
        self.assertEqual(sorted(value["V"] for value in self.values("c_out")), [11, 22, 31])

    def test_servers_that_start_together_define_each_query_once(self):
        settings = {"ksql.queries.file": self.save(stream("d") + COUNT.format("d") + SUM.format("d"))}
        with ThreadPoolExecutor(2) as pool:
            list(pool.map(self.start, [settings, settings]))
        self.assertEqual([command["queryId"] for command in self.commands()], ["", "CTAS_D_N_1", "CTAS_D_SUM_2"])

    def test_a_command_whose_writer_was_fenced_does_not_count(self):
        prefix = f"_confluent-ksql-{self.id()[-30:]}"
        topic = f"{prefix}_command_topic"
        self.platform.tool("topics", "--create", "--topic", topic, "--partitions", "1", "--config", "retention.ms=-1")
        options = ["--command-config", write_properties(f"{self.folder}/writer.properties", {"transactional.id": prefix})]
        with subprocess.Popen([BINARY, "produce", topic, "--bootstrap-server", self.platform.bootstrap, *options], text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as writer:
            print(json.dumps({"format": 1, "statement": "CREATE TYPE t AS INT;", "queryId": "", "properties": {}}), file=writer.stdin, flush=True)
            eventually("the uncommitted command", lambda: self.platform.tool("consume", topic, "--end", "--uncommitted"))
            self.platform.tool("produce", topic, *options, input="")
        self.run_file("CREATE TYPE t AS STRING;" + stream("g") + COUNT.format("g"))
        self.assertEqual([command["statement"] for command in self.commands()], ["CREATE TYPE t AS STRING;", stream("g"), COUNT.format("g")])

    def test_the_queries_of_an_interactive_server_are_left_alone(self):
        self.server = self.start()
        self.ksql(stream("e", 1) + COUNT.format("e"))
        self.assertIn("CTAS_E_N_1 was not created by a queries file", self.refused(stream("e", 1) + SUM.format("e")))
        self.assertEqual(len(self.commands()), 2)

    def test_a_bad_file_stops_the_start(self):
        source, count = stream("f") + "\n", COUNT.format("f")
        for text, cause in ((source, "no persistent query"), (count, "does not define F"), (source + count + count, "F_N twice"),
                            (source + count[:-1], "line 2:1: .*semicolon"), (source + "INSERT INTO f VALUES ('a', 1);", "takes only"),
                            ("SET 'nonsense' = '1';", "not a query property"), (source + "CREATE TABEL x;", "line 2:8: Syntax error")):
            self.assertRegex(self.refused(text, 78), cause)
        self.assertRegex(self.refused(source + count.replace("COUNT(*)", "SUM(w)")), r"queries\d+.sql: line 2:\d+: .*W cannot be resolved")
        self.assertNotIn("f", self.platform.tool("topics", "--list").split())


if __name__ == "__main__":
    unittest.main()
