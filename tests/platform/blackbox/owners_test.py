"""SQL and Connect act with their own credentials, but only within the rights of the users who asked. team-a has ALL on the prefix a."""

import base64
import hashlib
import hmac
import json
import os
import struct
import unittest
from pathlib import Path

from tests.harness.connect.connect_api import append, cluster_settings, create, lines_in, status, wait_for_lines, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok, record, register
from tests.harness.services import Platform
from tests.platform.support.teams import BROKER, PREFIXED, copy, eventually, stream

LOGIN = {"highwater.login.cache.ms": 200}
ROUTER = "org.apache.kafka.connect.transforms.RegexRouter"


def unsigned(statement):
    return json.dumps({"format": 1, "statement": statement, "queryId": "", "properties": {}})


class Owners(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = platform = cls.enterClassContext(Platform(BINARY, BROKER, secure=True))
        cls.a, cls.b = platform.add_user("team-a"), platform.add_user("team-b")
        for team in "ab":
            platform.allow(f"team-{team}", "Write", *(word for name in ("main", "new", "old") for word in ("--topic", f"_confluent-ksql-{name}_command_topic")))
            platform.allow(f"team-{team}", "All", "--topic", f"{team}.", "--group", f"connect-{team}.", *PREFIXED)
        cls.registry = platform.start("registry", LOGIN)
        eventually("the ACLs", lambda: cls.registry.as_user(cls.b).get("/subjects/b.x/versions").status == 404)
        cls.rest = platform.start("rest", {"schema.registry.url": ""})
        cls.sql = cls.start_sql("main", {f"highwater.sql.max.{kind}.queries.per.user": 2 for kind in ("persistent", "push")})
        cls.files = f"{platform.folder}/files"
        append(f"{platform.folder}/secrets", "password=hunter2\n")
        cls.worker = platform.start("connect", LOGIN | cluster_settings("connect") | {
            "highwater.file.allowed.paths": platform.folder, "highwater.file.restricted.path": cls.files, "config.providers": "file",
            "config.providers.file.class": "FileConfigProvider", "config.providers.file.param.allowed.paths": platform.folder,
            "connector.client.config.override.policy": "All", "highwater.connect.max.connectors.per.user": 2, "highwater.connect.max.tasks.per.user": 3,
            "highwater.converter.schema.registry.url": cls.registry.url, "highwater.converter.schema.registry.ssl.truststore.location": platform.ca,
            "highwater.converter.basic.auth.user.info": ":".join(platform.auth), "highwater.converter.sasl.jaas.config": platform.client["sasl.jaas.config"]})
        cls.team = cls.worker.as_user(cls.a)

    @classmethod
    def start_sql(cls, name, settings=None):
        return cls.platform.start("sql-server", LOGIN | (settings or {}) | {
            "ksql.service.id": name, "ksql.streams.state.dir": f"{cls.platform.folder}/state{len(cls.platform.processes)}",
            "ksql.streams.commit.interval.ms": 100, "ksql.schema.registry.url": cls.registry.url,
            "ksql.schema.registry.ssl.truststore.location": cls.platform.ca, "ksql.schema.registry.basic.auth.credentials.source": "SASL_INHERIT"})

    def ksql(self, text, user=None, status=200, server=None):
        response = (server or self.sql).as_user(user or self.platform.auth).post("/ksql", {"ksql": text})
        self.assertEqual(response.status, status, (text[:200], response))
        return response

    def types(self, server):
        return sorted(self.ksql("SHOW TYPES;", server=server).json()[0]["types"])

    def write(self, topic, value, key=None, user=None):
        fields = {name: base64.b64encode(data if isinstance(data, bytes) else data.encode()).decode()
                  for name, data in (("key", key), ("value", value)) if data is not None}
        ok(self.rest.as_user(user or self.platform.auth).post(f"/topics/{topic}", {"records": [fields]}, {"Content-Type": "application/vnd.kafka.binary.v2+json"}))

    def read(self, topic):
        return self.platform.committed(topic).splitlines()

    def deny(self, verb, operation, *resource):
        """`verb` is --add or --remove."""
        self.platform.tool("acls", verb, "--deny-principal", "User:team-a", "--operation", operation, *resource, *(["--force"] if verb == "--remove" else []))

    def restart(self, server):
        server.kill()
        return server.start().wait_ready()

    def test_a_record_that_no_server_wrote_neither_runs_nor_blocks(self):
        topic = "_confluent-ksql-new_command_topic"
        first, second = self.start_sql("new"), self.start_sql("new")
        self.ksql("CREATE TYPE gone AS INT; DROP TYPE gone;", self.b, server=first)
        *_, created, dropped = self.read(topic)
        strays = [(None, '{"hello":1}'), ("k", None), ("k", b"\x00"), ("k", unsigned("CREATE TYPE forged AS INT;")), ("k", '{"format":99}'),
                  ("type/`GONE`/create", created), ("type/`GONE`/drop", dropped.replace("DROP TYPE gone", "CREATE TYPE forged AS INT"))]
        for key, value in strays:
            self.write(topic, value, key, self.a)
        self.ksql("CREATE TYPE kept AS INT;", self.b, server=second)
        for server in (first, self.restart(second)):
            self.assertEqual((self.types(server), server.get("/readyz").status), (["KEPT"], 200))
            self.assertEqual(server.metrics()["highwater_sql_stray_records_total"], len(strays))
            self.assertIn("Skipped the stray record at offset", server.output)

        secret = base64.urlsafe_b64decode(json.loads(self.read("_confluent-ksql-new_command_key")[0])["secret"] + "=")
        rest = f'"format":3,"previous":"{json.loads(self.read(topic)[-1])["signature"]}"}}'
        signature = base64.urlsafe_b64encode(hmac.digest(secret, f"1\nk{rest}".encode(), hashlib.sha256)).decode().rstrip("=")
        self.write(topic, f'{{"signature":"{signature}",{rest}', "k")
        self.assertIn("Upgrade this server", self.ksql("CREATE TYPE late AS INT;", status=503, server=first).text)
        first.kill()
        second.kill()
        oldest = json.loads(self.platform.committed(topic, "--output", "json").splitlines()[0])["offset"]
        Path(offsets := f"{self.platform.folder}/delete.json").write_text(json.dumps({"partitions": [{"topic": topic, "partition": 0, "offset": oldest + 1}], "version": 1}))
        self.platform.tool("delete-records", "--offset-json-file", offsets)
        first.start()
        eventually("the gap", lambda: "Commands before it are missing" in first.get("/readyz").text)
        first.kill()

    def test_an_unsigned_topic_is_kept_and_then_sealed(self):
        topic = "_confluent-ksql-old_command_topic"
        old = self.start_sql("old", {"highwater.sql.command.signing": "false"})
        self.ksql("CREATE TYPE one AS INT;", server=old)
        self.write(topic, '{"hello":1}', user=self.a)
        self.ksql("CREATE TYPE two AS INT;", server=old)
        self.assertEqual({json.loads(line).get("format") for line in self.read(topic)}, {19, None})
        new = self.start_sql("old")
        eventually("the seal", lambda: "signature" in self.read(topic)[-1])
        self.write(topic, unsigned("DROP TYPE one;"), "k", self.a)
        self.ksql("CREATE TYPE three AS INT;", server=old)
        for server in (old, self.restart(new)):
            self.assertEqual(self.types(server), ["ONE", "THREE", "TWO"])
        old.kill()
        new.kill()
        self.platform.tool("topics", "--delete", "--topic", "_confluent-ksql-old_command_key")
        new.start()
        eventually("the failure", lambda: "Restore that topic" in new.get("/readyz").text)
        new.kill()

    def test_a_server_without_its_command_topic_is_degraded(self):
        server = self.start_sql("deleted")
        self.addCleanup(server.kill)
        self.ksql("CREATE TYPE one AS INT;", server=server)
        self.platform.tool("topics", "--delete", "--topic", "_confluent-ksql-deleted_command_topic")
        eventually("the status", lambda: "DEGRADED" in server.get("/info").text)
        self.assertEqual(server.get("/healthcheck").status, 503)

    def explain(self, query):
        return self.ksql(f"EXPLAIN {query};", self.a).json()[0]["queryDescription"]

    def start_query(self, text):
        self.addCleanup(self.ksql, "TERMINATE ALL;")
        return self.ksql(text, self.a).json()[-1]["commandStatus"]["queryId"]

    def test_a_query_is_paused_while_its_owner_lacks_a_right(self):
        query = self.start_query(stream("src", "a.src") + copy("dst", "a.dst", "src"))
        self.ksql("INSERT INTO src VALUES ('k', 1);")
        eventually("the first row", lambda: self.read("a.dst"))
        self.deny("--add", "Read", "--topic", "a.src")
        eventually("the pause", lambda: self.explain(query)["state"] == "PAUSED")
        self.sql.stop()
        self.write("a.src", '{"v": 2}')
        self.sql.start().wait_ready()
        eventually("the cause", lambda: "User:team-a no longer has READ on topic a.src" in json.dumps(self.explain(query)))
        self.assertIn("no longer has READ", self.ksql(f"RESUME {query};", status=403).text)
        self.assertEqual(len(self.read("a.dst")), 1)
        self.deny("--remove", "Read", "--topic", "a.src")
        eventually("the second row", lambda: len(self.read("a.dst")) == 2)

    def test_a_query_reads_only_the_schemas_of_its_owner(self):
        foreign = ok(register(self.registry, "b.pay-value", record("Pay", V="int")))["id"]
        query = self.start_query(stream("typed", "a.typed", more="VALUE_FORMAT='AVRO'") + copy("decoded", "a.decoded", "typed") + "INSERT INTO typed VALUES ('k', 1);")
        eventually("the row", lambda: self.read("a.decoded"))
        self.write("a.typed", struct.pack(">bib", 0, foreign, 14), user=self.a)
        eventually("the refusal", lambda: "User:team-a needs DESCRIBE" in json.dumps(self.explain(query)["queryErrors"]))
        self.assertEqual(len(self.read("a.decoded")), 1)

    def test_a_user_has_a_share_of_the_queries(self):
        self.start_query(stream("s", "a.s") + copy("s1", "a.s1", "s") + copy("s2", "a.s2", "s"))
        self.assertIn("persistent.queries.per.user", self.ksql(copy("s3", "a.s3", "s"), self.a, 403).text)
        self.ksql(copy("s2", "a.s2", "s").replace("CREATE", "CREATE OR REPLACE"), self.a)
        self.ksql(copy("s3", "a.s3", "s"))
        push = {"sql": "SELECT * FROM s EMIT CHANGES;"}
        opened = [self.enterContext(self.sql.as_user(user).open("POST", "/query-stream", push)) for user in (self.a, self.a, self.a, self.platform.auth)]
        self.assertEqual([response.status for response in opened], [200, 200, 429, 200])
        self.assertIn(b"push.queries.per.user", opened[2].read())

    def test_changes_and_denials_are_audited_with_their_object(self):
        self.ksql(stream("audited", "b.audited"), self.b)
        self.ksql("SHOW TYPES; DROP STREAM audited;", self.a, 403)
        self.ksql("DROP STREAM audited;", self.b)
        self.team.post("/connectors", {"name": "b.audited", "config": {}})
        for service, words in ((self.sql, ("team-a", "DROP STREAM", "AUDITED", "denied")), (self.sql, ("team-b", "DROP STREAM", "AUDITED", "done")),
                               (self.worker, ("team-a", "/connectors/b.audited", "denied"))):
            eventually(str(words), lambda service=service, words=words: any(all(word in line for word in words) for line in service.output.splitlines()))

    def test_a_team_sees_neither_the_functions_nor_the_records_of_another(self):
        self.ksql("CREATE FUNCTION salt() RETURNS STRING RETURN 'pepper';", self.b)
        for user, sees in ((self.a, False), (self.b, True), (self.platform.auth, True)):
            self.assertEqual("SALT" in self.ksql("SHOW FUNCTIONS;", user).text, sees)
            self.assertEqual("pepper" in self.ksql("DESCRIBE FUNCTION salt;", user, 200 if sees else 403).text, sees)
            self.assertEqual("pepper" in json.dumps(ok(self.sql.as_user(user).get("/highwater/definitions"))), sees)
        self.ksql(stream("pay", "b.pay", "(v STRING)") + """SET 'auto.offset.reset' = 'earliest';
                  CREATE STREAM paid WITH (KAFKA_TOPIC='b.paid') AS SELECT CAST(v AS INT) AS n FROM pay;""", self.b)
        # The query's group, which the team cannot see, does not keep the topic.
        self.addCleanup(self.ksql, "DROP STREAM paid; DROP STREAM pay DELETE TOPIC;", self.b)
        self.write("b.pay", '{"v": "confidential"}')
        eventually("the cause", lambda: "confidential" in self.ksql("SHOW QUERIES EXTENDED;", self.b).text)
        logged = eventually("the entry", lambda: [line for line in self.read("mainksql_processing_log") if "PAID" in line])
        self.assertNotIn("confidential", str(logged))

    def test_the_results_of_a_request_are_bounded(self):
        many = "DEFINE v = '" + "x" * 100_000 + "';" + "SHOW VARIABLES;" * 9000
        refusal = self.ksql(many, self.a, 413)
        self.assertIn("exceed 16 MiB", refusal.json()["message"])
        self.assertLess(len(refusal.body), 17 << 20)
        small = self.start_sql("small", {"highwater.http.max.memory.bytes": 32 << 20})
        self.addCleanup(small.kill)
        for text in (many, "a;" * 2_000_000, "SELECT " + "1," * 400_000 + "1 FROM s;"):
            self.assertIn("memory", self.ksql(text, self.a, 413, small).json()["message"])
        self.ksql("SHOW FUNCTIONS;", self.a, server=small)

    def sink(self, name, **more):
        return {"connector.class": "FileStreamSink", "file": f"{self.files}/{name}/out"} | {key.replace("_", "."): value for key, value in more.items()}

    def create(self, client, name, config):
        create(client, name, config)
        self.addCleanup(self.worker.delete, f"/connectors/{name}")

    def test_a_connector_needs_its_users_rights_and_gets_none_of_the_workers(self):
        self.platform.tool("topics", "--create", "--topic", "a.denied.x")
        self.deny("--add", "Read", "--topic", "a.denied.x")
        sink = self.sink("a.c", topics="a.in")
        source = {"connector.class": "FileStreamSource", "file": f"{self.files}/a.c/in", "topic": "a.in"}
        routed = {"transforms": "r", "transforms.r.type": ROUTER, "transforms.r.regex": "a(.*)", "transforms.r.replacement": "b$1"}
        changes = {"connector.class": "PostgresConnector", "topic.prefix": "a.db", "database.hostname": "127.0.0.1", "database.user": "u", "database.dbname": "d"}
        for config, code, words in (
                (sink | {"topics": "a.in,b.in"}, 403, "READ on topic b.in"), (self.sink("a.c", topics_regex="a.*"), 403, "topic a<any>"),
                (self.sink("a.c", topics_regex=r"a\.x|b\..+"), 403, "topic b.<any>"), (self.sink("a.c", topics_regex=r"a\.denied\.\w"), 403, "every topic"),
                (sink | {"errors.deadletterqueue.topic.name": "b.dead"}, 403, "WRITE on topic b.dead"),
                (sink | {"consumer.override.group.id": "b.group"}, 403, "READ on group b.group"), (source | routed, 403, "WRITE on topic b.in"),
                (source | {"offsets.storage.topic": "b.offsets"}, 403, "b.offsets"),
                (changes | routed | {"database.password": "p", "transforms.r.replacement": "$1"}, 403, "topic <any>"), (changes, 400, "database.password"),
                (changes | {"database.password": "p", "heartbeat.interval.ms": 1}, 403, "WRITE on topic __debezium-heartbeat.a.db"),
                (changes | {"database.password": "p", "signal.enabled.channels": "kafka", "signal.kafka.topic": "b.in"}, 403, "READ on topic b.in"),
                (changes | {"connector.class": "MySqlConnector", "database.password": "p", "schema.history.internal.kafka.topic": "b.in"}, 403, "on topic b.in"),
                (source | {"file": f"{self.platform.folder}/secrets"}, 400, "restricted.path"), (source | {"file": f"{self.files}/a.c/../b.c/out"}, 400, "restricted.path"),
                (sink | {"topics": f"a.${{file:{self.platform.folder}/secrets:password}}"}, 400, "config providers"),
                (sink | {"consumer.override.bootstrap.servers": self.platform.bootstrap}, 400, "cannot set it"),
                ({"connector.class": "S3Sink", "topics": "a.in", "s3.bucket.name": "bucket", "store.url": self.rest.url}, 400, "aws.access.key.id"),
                (sink | {"value.converter": "AvroConverter", "value.converter.basic.auth.credentials.source": "SASL_INHERIT"}, 400, "needs a password"),
                (sink | {"tasks.max": 4, "highwater.restricted": "false"}, 403, "max.tasks.per.user")):
            response = self.team.put("/connectors/a.c/config", config)
            self.assertEqual((response.status, words in response.text, "hunter2" in response.text), (code, True, False), (config, response))
        for config, errors in (({"connector.class": "HttpSink", "http.api.url": self.rest.url}, 0),
                               ({"connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector", "connection.url": "jdbc:postgresql://127.0.0.1/d?user=u"}, 1)):
            checked = ok(self.team.put(f"/connector-plugins/{config['connector.class']}/config/validate", config | {"name": "a.c", "topics": "a.in"}))
            self.assertEqual(checked["error_count"], errors, config)
        self.create(self.team, "a.c", sink)
        self.assertEqual(ok(self.team.request("PATCH", "/connectors/a.c/config", {"highwater.restricted": None}))["config"]["highwater.restricted"], "true")
        ok(self.worker.request("PATCH", "/connectors/a.c/config", {"tasks.max": 2}))
        self.assertEqual(status(self.team, "a.c")["owner"], "User:team-a")
        shown = self.platform.command("connector", "show", "a.c", "--url", self.worker.url, "--user", ":".join(self.a), "--cacert", self.platform.ca)
        self.assertIn("Owner: User:team-a", shown.stdout)
        self.create(self.team, "a.d", self.sink("a.d", topics="a.in"))
        self.assertIn("max.connectors.per.user", self.team.put("/connectors/a.e/config", self.sink("a.e", topics="a.in")).text)
        ok(self.worker.put("/connectors/a.c/config", sink))  # now an operator's
        self.assertEqual(ok(self.team.get("/connectors")), ["a.d"])
        for response in (self.team.get("/connectors/a.c"), self.team.put("/connectors/a.c/config", sink), self.team.delete("/connectors/a.c")):
            self.assertEqual(response.status, 403)

    def test_a_right_on_every_group_opens_no_connector(self):
        self.create(self.team, "a.private", self.sink("a.private", topics="a.in"))
        user = self.platform.add_user("reader")
        self.platform.allow("reader", "All", "--group", "*", "--topic", "reader.in")
        eventually("the ACL", lambda: self.registry.as_user(user).get("/subjects/reader.in/versions").status == 404)
        client = self.worker.as_user(user)
        self.assertEqual(client.get("/connectors/a.private").status, 403)
        self.assertNotIn("a.private", client.get("/connectors").text)
        self.assertEqual(client.put("/connectors/own/config", self.sink("own", topics="reader.in")).status, 403)

    def test_a_connector_brings_its_own_login_to_the_registry(self):
        schema = ok(register(self.registry, "a.avro-value", record(n="int")))["id"]
        self.write("a.avro", struct.pack(">bib", 0, schema, 14))
        config = self.sink("a.avro", topics="a.avro", value_converter="AvroConverter")
        self.create(self.team, "a.avro", config)
        eventually("the refusal", lambda: "401" in json.dumps(status(self.team, "a.avro")))
        create(self.team, "a.avro", config | {"value.converter.basic.auth.user.info": ":".join(self.a)})
        self.assertIn("7", wait_for_lines(config["file"], 1)[0])

    def test_a_connector_is_paused_while_its_owner_lacks_a_right(self):
        config = self.sink("a.held", topics_regex=r"a\.held\.[a-z]+")
        self.write("a.held.x", "one")
        self.create(self.team, "a.held", config)
        wait_for_lines(config["file"], 1)
        for resource, cause in ((("--topic", "a.held.x"), "every topic"), (("--group", "connect-a.held"), "no longer has READ on group")):
            written = len(lines_in(config["file"]))
            self.deny("--add", "Read", *resource)
            self.assertIn(cause, wait_for_states(self.team, "a.held", "PAUSED", "PAUSED")["connector"]["trace"])
            self.write("a.held.x", "more")
            self.assertIn(cause, self.team.put("/connectors/a.held/resume").text)
            self.assertEqual(len(lines_in(config["file"])), written)
            self.deny("--remove", "Read", *resource)
            wait_for_lines(config["file"], written + 1)

    def test_stray_records_in_connects_topics_are_reported_and_change_nothing(self):
        path = os.path.join(self.platform.folder, "lines")
        append(path, "one\n")
        self.create(self.worker, "lines", {"connector.class": "FileStreamSource", "file": path, "topic": "lines"})
        offsets = eventually("the offset", lambda: ok(self.worker.get("/connectors/lines/offsets"))["offsets"])
        keys = {"config": "connector-lines", "status": "status-connector-lines", "offset": json.dumps(["lines", offsets[0]["partition"]])}
        for kind, key in keys.items():
            self.write(f"connect-{kind}", "not JSON", key)
            self.write(f"connect-{kind}", '{"hello":1}', "hello")
            eventually("the count", lambda kind=kind: self.worker.metrics()[f'highwater_connect_stray_records_total{{topic="{kind}"}}'] == 2)
            self.assertRegex(self.worker.output, rf"stray record at offset \d+ of connect-{kind}")
        self.assertEqual(ok(self.worker.get("/connectors/lines/offsets"))["offsets"], offsets)
        self.assertEqual(self.worker.post("/connectors/lines/restart?includeTasks=true").status, 202)
        append(path, "two\n")
        self.assertEqual(eventually("the next line", lambda: len(lines := self.read("lines")) > 1 and lines), ["one", "two"])


if __name__ == "__main__":
    unittest.main()
