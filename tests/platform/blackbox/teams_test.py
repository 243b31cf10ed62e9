"""Two teams on one secured cluster: neither reads or changes what belongs to the other through a service.

team-a has ALL on the topics with the prefix a., team-b on b., and guest has no ACL.
"""

import base64
import json
import struct
import unittest
from contextlib import closing

from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok, record, register
from tests.harness.services import Platform
from tests.platform.support.teams import BROKER, PREFIXED, assert_fails_for_login, copy, eventually, stream

LOGIN = {"highwater.login.cache.ms": 500}
COMMANDS = "_confluent-ksql-teams_command_topic"


def refers(name, version=1):
    return [{"name": name, "subject": name, "version": version}]


class Teams(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = platform = cls.enterClassContext(Platform(BINARY, BROKER, secure=True))
        cls.a, cls.b, cls.guest = (platform.add_user(name) for name in ("team-a", "team-b", "guest"))
        for team in "ab":
            platform.allow(f"team-{team}", "Write", "--topic", COMMANDS)
            platform.allow(f"team-{team}", "Read", "--topic", "b.shared", *PREFIXED)
            platform.allow(f"team-{team}", "All", "--topic", f"{team}.", "--group", f"{team}.", *PREFIXED)
        cls.registry = platform.start("registry", LOGIN)
        eventually("the ACLs", lambda: cls.registry.as_user(cls.b).get("/subjects/b.x/versions").status == 404)
        cls.sql = cls.start_sql("teams")
        cls.rest = platform.start("rest", LOGIN | {"schema.registry.url": "", "highwater.rest.max.consumers": 4})

    @classmethod
    def start_sql(cls, name, settings=None):
        return cls.platform.start("sql-server", LOGIN | (settings or {}) | {
            "ksql.service.id": name, "ksql.streams.state.dir": f"{cls.platform.folder}/{name}", "ksql.schema.registry.url": cls.registry.url,
            "ksql.schema.registry.ssl.truststore.location": cls.platform.ca, "ksql.schema.registry.basic.auth.credentials.source": "USER_INFO",
            "ksql.schema.registry.basic.auth.user.info": ":".join(cls.platform.auth)})

    def ksql(self, user, text, status=200, path="/ksql"):
        response = self.sql.as_user(user).post(path, {"ksql": text})
        self.assertEqual(response.status, status, (text, response))
        return response

    def start_query(self, user, text):
        return self.ksql(user, text).json()[-1]["commandStatus"]["queryId"]

    def follow(self, user, text):
        """An open push query and its id."""
        response = self.enterContext(self.sql.as_user(user).open("POST", "/query-stream", {"sql": text}))
        return response, json.loads(response.readline())["queryId"]

    def queries(self):
        return {query["id"]: query for query in self.ksql(self.platform.auth, "SHOW QUERIES;").json()[0]["queries"]}

    def subjects(self):
        return ok(self.registry.get("/subjects"))

    def test_sql_registers_a_schema_only_for_a_writer(self):
        self.platform.tool("topics", "--create", "--topic", "b.shared.new", "--partitions", "1")
        create = stream("fresh", "b.shared.new", "(x INT)", "VALUE_FORMAT='AVRO'")
        self.assertIn("WRITE on topic b.shared.new", self.ksql(self.a, create, 403).text)
        self.ksql(self.a, create.replace("CREATE", "CREATE SOURCE"))
        self.assertNotIn("b.shared.new-value", self.subjects())
        owner = self.registry.as_user(self.b)
        first = ok(register(owner, "b.shared.new-value", record(y="string")))["id"]
        ok(register(owner, "b.shared.new-value", record(y="string", z=("int", 0))))
        self.ksql(self.a, stream("inferred", "b.shared.new", "", "VALUE_FORMAT='AVRO'"))
        self.ksql(self.a, stream("older", "b.shared.new", "", f"VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID={first}"))
        self.ksql(self.b, stream("wider", "b.shared.new", "(y STRING, w INT)", "VALUE_FORMAT='AVRO'"))
        self.ksql(self.a, "INSERT INTO wider VALUES ('a', 1);", 403)
        self.assertEqual(ok(owner.get("/subjects/b.shared.new-value/versions")), [1, 2])
        self.ksql(self.b, "INSERT INTO inferred VALUES ('a', 1);")
        self.assertIn('["a",1]', self.ksql(self.a, "SELECT * FROM inferred;", path="/query").text)

    def test_sql_reads_a_schema_only_for_those_who_may(self):
        schema = ok(register(self.registry, "b.pay-value", record("Pay", salary="int")))["id"]
        by_id = f"VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID={schema}"
        self.ksql(self.b, stream("pay", "b.pay", "", by_id))  # the server now has the schema in its cache
        self.ksql(self.a, stream("planted", "a.planted", "(salary INT)", "VALUE_FORMAT='AVRO'"))
        ok(self.registry.put("/config/a.alias-value", {"alias": "b.pay-value"}))
        for text in (stream("p", "a.p", "", by_id), f"CREATE STREAM p WITH (KAFKA_TOPIC='a.p', {by_id}) AS SELECT * FROM planted;",
                     f"EXPLAIN CREATE STREAM p WITH (KAFKA_TOPIC='a.p', {by_id}) AS SELECT * FROM planted;",
                     stream("p", "a.alias", "", "VALUE_FORMAT='AVRO'"), f"ASSERT SCHEMA ID {schema};", "ASSERT SCHEMA SUBJECT 'b.pay-value';"):
            self.assertNotIn("`salary`", self.ksql(self.a, text, 403).text)
        self.assertNotIn("a.p-value", self.subjects())
        self.ksql(self.b, f"ASSERT SCHEMA SUBJECT 'b.pay-value' ID {schema};")
        value = base64.b64encode(struct.pack(">bib", 0, schema, 14)).decode()
        ok(self.rest.post("/topics/a.planted", {"records": [{"value": value}]}, {"Content-Type": "application/vnd.kafka.binary.v2+json"}))
        show = "PRINT 'a.planted' FROM BEGINNING LIMIT 1;"
        self.assertIn("salary", self.ksql(self.platform.auth, show, path="/query").text)
        self.assertIn("value: 0x", self.ksql(self.a, show, path="/query").text)
        self.assertIn("needs DESCRIBE", self.ksql(self.a, "SELECT * FROM planted;", path="/query").text)

    def test_a_team_controls_only_its_own_sources_and_queries(self):
        self.ksql(self.b, stream("b_in", "b.in") + stream("b_idle", "b.idle") + stream("b_open", "b.shared.open"))
        hidden = self.start_query(self.b, copy("b_out", "b.out", "b_in"))
        shown = self.start_query(self.b, copy("b_copy", "b.shared.copy", "b_open"))
        own = self.start_query(self.a, copy("a_copy", "a.copy", "b_open"))
        _, their_push = self.follow(self.b, "SELECT * FROM b_open EMIT CHANGES;")
        own_push, _ = self.follow(self.a, "SELECT * FROM b_open EMIT CHANGES;")
        for text in (*(f"{verb} {query};" for verb in ("TERMINATE", "PAUSE", "RESUME") for query in (hidden, shown)),
                     "DROP STREAM b_idle;", "DROP STREAM IF EXISTS b_out;", "DROP STREAM b_copy;", f"TERMINATE {their_push};",
                     "ALTER SYSTEM 'ksql.pull.queries.enable' = 'false';"):
            self.ksql(self.a, text, 403)
        self.ksql(self.a, "PAUSE ALL;")
        queries = self.queries()
        self.assertEqual([queries[query]["state"] == "PAUSED" for query in (hidden, shown, own)], [False, False, True])
        self.assertEqual([queries[query]["creator"] for query in (hidden, own, their_push)], ["User:team-b", "User:team-a", "User:team-b"])
        self.ksql(self.b, f"PAUSE {hidden};")
        self.ksql(self.a, "RESUME ALL;")
        self.assertEqual([self.queries()[query]["state"] == "PAUSED" for query in (hidden, own)], [True, False])
        self.assertNotIn("A_COPY", self.ksql(self.b, "DROP STREAM b_open;", 400).text)
        self.ksql(self.a, "TERMINATE ALL; DROP STREAM a_copy; TERMINATE ALL;")
        own_push.read()
        self.assertEqual([query in self.queries() for query in (hidden, shown, their_push, own)], [True, True, True, False])
        self.sql.kill()
        self.sql.start().wait_ready()
        self.assertEqual(self.ksql(self.b, f"EXPLAIN {hidden};").json()[0]["queryDescription"]["creator"], "User:team-b")
        self.assertEqual([query in self.queries() for query in (shown, own)], [True, False])
        self.ksql(self.b, f"TERMINATE {shown}; DROP STREAM b_idle;")
        self.ksql(self.a, "DROP STREAM b_copy;", 403)
        self.ksql(self.platform.auth, "TERMINATE ALL;")
        self.assertEqual(self.queries(), {})

    def test_a_subquery_needs_the_rights_on_its_source(self):
        self.platform.allow("team-a", "Describe", "--topic", "b.listed")
        self.ksql(self.b, stream("listed", "b.listed") + stream("unlisted", "b.unlisted"))
        self.ksql(self.a, stream("decoy", "a.decoy"))
        eventually("the ACL", lambda: self.sql.as_user(self.a).post("/ksql", {"ksql": "DESCRIBE listed;"}).status == 200)
        for name in ("listed", "unlisted"):
            named = f"WITH own AS (SELECT * FROM decoy), other AS (SELECT * FROM (SELECT * FROM {name})) "
            self.ksql(self.a, named + "SELECT * FROM other;", 403, "/query")
            self.ksql(self.a, named + "SELECT * FROM own JOIN other ON own.k = other.k EMIT CHANGES;", 403, "/query")
            self.ksql(self.a, f"INSERT INTO decoy {named} SELECT * FROM other;", 403)
        self.ksql(self.a, f"EXPLAIN {named} SELECT * FROM other EMIT CHANGES;", 403)
        self.ksql(self.b, "CREATE STREAM nested WITH (KAFKA_TOPIC='b.shared.nested') AS SELECT * FROM (SELECT * FROM unlisted);")
        self.assertNotIn("unlisted", self.ksql(self.a, "DESCRIBE nested EXTENDED;").text.lower())
        self.ksql(self.b, "DROP STREAM nested; DROP STREAM listed; DROP STREAM unlisted;")
        self.ksql(self.a, "DROP STREAM decoy;")

    def test_sql_tells_no_names_that_the_user_may_not_see(self):
        self.ksql(self.b, stream("payroll", "b.wages", "(k STRING KEY, salary INT)"))
        query = self.start_query(self.b, "CREATE STREAM staff WITH (KAFKA_TOPIC='b.shared.staff') AS SELECT k, 1 AS one FROM payroll WHERE salary > 0;")
        self.ksql(self.b, f"PAUSE {query};")
        self.ksql(self.a, stream("mine", "a.mine"))
        join = "SELECT salar FROM mine m JOIN {} p WITHIN 1 HOUR ON m.k = p.k EMIT CHANGES;"
        statements = ["DESCRIBE {};", "DROP TABLE {};", "ALTER STREAM {} ADD COLUMN k INT;", "INSERT INTO {} (salar) VALUES (1);",
                      "SHOW TYPES; INSERT INTO {} (salar) VALUES (1);", "INSERT INTO {} SELECT * FROM mine;",
                      "EXPLAIN SELECT salar FROM {} EMIT CHANGES;", "CREATE STREAM c AS SELECT salar FROM {};", "EXPLAIN " + join]
        for name, status in (("payrol", 400), ("payroll", 403)):
            responses = [self.ksql(self.a, text.format(name), status) for text in statements]
            responses += [self.ksql(self.a, text.format(name), status, "/query") for text in (join, "SELECT salar FROM {};")]
            responses.append(self.sql.as_user(self.a).post("/inserts-stream", {"target": name}))
            for response in responses:
                self.assertNotRegex(response.json()["message"], "Did you mean|SALARY|wages")
        for text, status in ((f"EXPLAIN {query}X;", 400), (f"PAUSE {query}X;", 400), (f"EXPLAIN {query};", 403),
                             (stream("payroll", "a.mine").replace("CREATE", "CREATE OR REPLACE"), 403)):
            self.assertNotRegex(self.ksql(self.a, text, status).json()["message"], "Did you mean|SALARY|wages")
        self.assertNotIn("payroll", self.ksql(self.a, "DESCRIBE staff EXTENDED;").text)
        self.assertIn("payroll", self.ksql(self.b, "DESCRIBE staff;").text)
        self.assertIn("Did you mean PAYROLL?", self.ksql(self.b, "DESCRIBE payrol;", 400).text)
        self.assertIn(f"Did you mean {query}?", self.ksql(self.b, f"EXPLAIN {query}X;", 400).text)
        self.ksql(self.b, "DROP STREAM staff; DROP STREAM payroll;")
        self.assertNotRegex(self.sql.as_user(self.guest).get("/status").text, "PAYROLL|STAFF|MINE")
        self.assertRegex(self.sql.as_user(self.b).get("/status").text, f"pause/{query}.*PAYROLL`/drop")
        self.assertEqual([self.sql.as_user(user).get("/status/stream/PAYROLL/create").status for user in (self.a, self.b)], [404, 200])

    def test_statements_can_be_allowed_without_write_on_the_command_topic(self):
        self.platform.allow("team-a", "Describe", "--topic", "_confluent-ksql-closed_command_topic")
        server = self.start_sql("closed", {"highwater.sql.command.permission": "DESCRIBE"})
        self.addCleanup(server.kill)
        eventually("the stream", lambda: server.as_user(self.a).post("/ksql", {"ksql": stream("s", "a.closed")}).status == 200)
        self.assertEqual(server.as_user(self.b).post("/ksql", {"ksql": stream("t", "b.closed")}).status, 403)
        self.assertEqual(self.rest.as_user(self.a).post("/events/_confluent-ksql-closed_command_topic", {"hello": 1}).status, 403)

    def test_imports_and_aliases_need_the_right_on_what_they_affect(self):
        team = self.registry.as_user(self.a)
        self.assertEqual(team.put("/mode/a.x-value", {"mode": "import"}).status, 403)
        ok(self.registry.put("/mode/a.x-value", {"mode": "IMPORT"}))
        self.assertIn("on the cluster", register(team, "a.x-value", '"bytes"', id=2147483647).text)
        ok(register(self.registry, "a.x-value", '"bytes"', id=5000))
        ok(team.put("/mode/a.x-value", {"mode": "READWRITE"}))
        self.assertEqual(ok(register(self.registry.as_user(self.b), "b.x-value", '"float"'))["id"], 5001)
        self.assertEqual([team.put("/config/a.y-value", {"alias": target}).status for target in ("b.shared.x-value", "a.x-value")], [403, 200])

    def test_who_may_read_a_schema_may_read_what_it_refers_to(self):
        city, address, order = record("City", label="string"), record("Address", city="City"), record(to="Address")
        inner = ok(register(self.registry, "City", city))
        ok(register(self.registry, "Address", address, references=refers("City")))
        team, other = self.registry.as_user(self.a), self.registry.as_user(self.b)
        self.assertEqual(register(team, "a.orders-value", order, references=refers("Address")).status, 403)
        ok(register(self.registry, "a.orders-value", order, references=refers("Address")))
        paths = ["/subjects/Address/versions/1?deleted=true", "/subjects/Address/versions/latest", "/subjects/City/versions/1/schema",
                 f"/schemas/ids/{inner['id']}", f"/schemas/guids/{inner['guid']}"]
        for client, status in ((team, 200), (other, 403)):
            self.assertEqual([client.get(path).status for path in paths], [status] * len(paths))
            self.assertEqual(client.post("/subjects/City", {"schema": city}).status, status)
        ok(team.post("/subjects/a.orders-value", {"schema": order, "references": refers("Address")}))
        ok(register(team, "a.orders-value", record(to="Address", n=("int", 0)), references=refers("Address", -1)))
        newer = record("City", label="string", zip=("int", 0))
        ok(register(self.registry, "City", newer))
        for response in (team.get("/subjects/City/versions/2"), team.get("/subjects/City/versions/latest"), team.get("/subjects/City/versions/9"),
                         team.get("/subjects/City/versions"), team.post("/subjects/City", {"schema": newer}),
                         team.post("/subjects/City", {"schema": '"int"'}), team.delete("/subjects/City/versions/1"), register(team, "City", city),
                         register(team, "a.other-value", address, references=refers("City", 2))):
            self.assertEqual(response.status, 403, response)

    def open_upload(self, service, user, path, first):
        """The response to a chunked request that stays open."""
        connection = self.enterContext(closing(service.connect()))
        connection.putrequest("POST", path)
        connection.putheader("Authorization", "Basic " + base64.b64encode(":".join(user).encode()).decode())
        connection.putheader("Content-Type", "application/json")
        connection.putheader("Transfer-Encoding", "chunked")
        connection.endheaders(f"{len(first):x}\r\n{first}\r\n".encode())
        return self.enterContext(connection.getresponse())

    def test_the_streams_of_a_deleted_user_end(self):
        self.ksql(self.a, stream("live", "a.live"))
        user = self.platform.add_user("leaver")
        self.platform.allow("leaver", "All", "--topic", "a.live")
        eventually("the ACL", lambda: self.sql.as_user(user).post("/ksql", {"ksql": "DESCRIBE live;"}).status == 200)
        cluster = ok(self.rest.get("/v3/clusters"))["data"][0]["cluster_id"]
        staying, _ = self.follow(self.a, "SELECT v FROM live WHERE k = 'last' EMIT CHANGES;")
        streams = [self.follow(user, "SELECT * FROM live EMIT CHANGES;")[0],
                   self.enterContext(self.sql.as_user(user).open("POST", "/query", {"ksql": "PRINT 'a.live';"})),
                   self.open_upload(self.sql, user, "/inserts-stream", '{"target": "live"} {"k": "a", "v": 1}'),
                   self.open_upload(self.rest, user, f"/v3/clusters/{cluster}/topics/a.live/records", '{"value": {"type": "JSON", "data": {}}}\n')]
        for response in streams:
            self.assertEqual((response.status, bool(response.readline())), (200, True))
        self.platform.tool("configs", "--alter", "--user", "leaver", "--delete-config", "SCRAM-SHA-512")
        for response in streams:
            assert_fails_for_login(response)
        self.ksql(self.a, "INSERT INTO live VALUES ('last', 7);")
        self.assertEqual(json.loads(staying.readline()), [7])

    def test_a_consumer_needs_its_group_and_a_user_has_a_share(self):
        self.assertIn("READ on group any", self.rest.as_user(self.guest).post("/consumers/any", {}).text)
        first, second, refused = (self.rest.as_user(self.a).post("/consumers/a.g", {}) for _ in range(3))
        self.assertEqual((first.status, second.status, refused.status), (200, 200, 429))
        ok(self.rest.as_user(self.b).post("/consumers/b.g", {}))
        self.rest.as_user(self.a).delete(first.json()["base_uri"].removeprefix(self.rest.url))
        ok(self.rest.as_user(self.a).post("/consumers/a.g", {}))

    def test_a_refused_connector_statement_does_not_repeat_its_password(self):
        for start, config in (("CREATE SINK CONNECTOR c ", "WITH ('a.password' = 'hunter2')"), ("CREATE SINK CONNECTOR c ", "WITH ('a.password' 'hunter2')"),
                              ("create connector `c` ", "('a.password' = 'hunter2)"), ("SHOW TYPES CREATE SINK CONNECTOR c ", "WITH (a = 'hunter2')")):
            for path in ("/ksql", "/query"):
                response = self.ksql(self.a, start + config + ";", 400, path)
                self.assertNotIn("hunter2", response.text)
                self.assertEqual(response.json()["statementText"], start + "WITH (...);")
        other = "CREATE STREAM connector (a INT) WITH (X='y');"
        self.assertEqual(self.ksql(self.a, other, 400).json()["statementText"], other)


if __name__ == "__main__":
    unittest.main()
