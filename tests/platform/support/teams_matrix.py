"""Two teams share a secured cluster and every service.

Both run the tour at once. Then each call of rights_matrix.py is made by users who lack one of its rights, and by a user who has no
others. The routes come from the services' routers and the statements from the parser, so a new one fails until it has an entry.
"""

import collections
import functools
import http.client
import json
import os
import re
import ssl
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.harness.cases.page_runner import commands_of
from tests.harness.connect.connect_api import cluster_settings, create, lines_in, wait_for_states
from tests.harness.paths import BINARY, ROOT
from tests.harness.schema_registry import ok, record, register
from tests.harness.security.rights_matrix import MATRIX, OFFSETS, OWNER, SCHEMA, sink
from tests.harness.services import Http, Platform, write_properties
from tests.harness.waiting import PATIENCE, until

BROKER = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
COMMANDS = "_confluent-ksql-default__command_topic"
PROCESSING_LOG = "default_ksql_processing_log"
TEAM_RESOURCES = ("topic", "group", "connector")


class Client(Http):
    """Shares its TLS context, which takes longer to make than a call."""

    context_for = staticmethod(functools.cache(lambda ca: ssl.create_default_context(cafile=ca)))

    def connect(self):
        return http.client.HTTPSConnection(self.url.removeprefix("https://"), timeout=PATIENCE, context=self.context_for(self.ca))


def acls(user, team, right, permission="ALLOW"):
    kind, operation = right.split(":")
    resources = {"topic": [("TOPIC", f"{team}.", "PREFIXED"), ("TOPIC", f":.{team}.", "PREFIXED")], "group": [("GROUP", f"{team}.", "PREFIXED")],
                 "connector": [("GROUP", f"connect-{team}.", "PREFIXED")], "commands": [("TOPIC", COMMANDS, "LITERAL")],
                 "cluster": [("CLUSTER", "kafka-cluster", "LITERAL")]}
    return [{"resource": resource, "name": name, "pattern": pattern, "principal": f"User:{user}", "host": "*", "operation": operation,
             "permission": permission} for resource, name, pattern in resources[kind]]


def holder(call):
    """The user who has the call's rights and no others."""
    return "team-b" if call.needs == OWNER else "only-" + "-".join(sorted(call.needs.replace(":", ".").split())) if call.needs else "guest"


def lacker(right):
    """The user who has everything of team-b except that right."""
    return "teammate" if right == OWNER else "without-" + right.replace(":", ".")


def outsiders(call):
    rights = call.needs.split()
    is_open_to_teams = all(right == "commands:WRITE" for right in rights)
    return [*map(lacker, rights), *([] if is_open_to_teams else ["team-a"]), *(["guest"] if rights else [])]


def users_and_acls():
    everything = [f"{kind}:ALL" for kind in TEAM_RESOURCES]
    users = {"guest": []} | {f"team-{team}": [acl for right in (*everything, "commands:WRITE") for acl in acls(f"team-{team}", team, right)]
                             for team in "ab"}
    for call in (call for calls in MATRIX.values() for call in calls):
        if call.needs != OWNER:
            users[holder(call)] = [acl for right in call.needs.split() for acl in acls(holder(call), "b", right)]
        for right in call.needs.split():
            # Rights on the cluster can stand in for others.
            kept = [*everything, "commands:ALL", *(["cluster:ALL"] if right.startswith("cluster:") else [])]
            users[lacker(right)] = [acl for each in kept for acl in acls(lacker(right), "b", each)]
            for denied in {right, right.replace("group:", "connector:")} - {OWNER}:  # a sink has a group too
                users[lacker(right)] += acls(lacker(right), "b", denied, "DENY")
    return users


class TwoTeams(unittest.TestCase):
    MECHANISM, LOGIN_MODULE = "SCRAM-SHA-512", "scram.ScramLoginModule"

    @classmethod
    def start_platform(cls, users):
        return Platform(BINARY, BROKER, secure=True)

    @classmethod
    def add_users(cls, console, users):
        ok(console.post("/api/acls", {"acls": [acl for entries in users.values() for acl in entries]}))
        for name in users:
            ok(console.put("/api/users", {"name": name, "password": "secret", "mechanism": cls.MECHANISM}))

    @classmethod
    def setUpClass(cls):
        users = users_and_acls()
        cls.platform = platform = cls.enterClassContext(cls.start_platform(users))
        cls.files, cls.services = f"{platform.folder}/files", {}

        def start(verb, settings):
            cls.services[verb] = platform.start(verb, settings, "--log-level", "debug")

        def link(prefix, verb):
            return {prefix + "url": cls.services[verb].url, prefix + "ssl.truststore.location": platform.ca}

        start("registry", {})
        registry = link("schema.registry.", "registry")
        start("rest", registry)
        start("connect", cluster_settings("connect") | {"highwater.file.restricted.path": cls.files})
        start("sql-server", link("ksql.schema.registry.", "registry") | link("ksql.connect.", "connect") | {
            "ksql.schema.registry.basic.auth.credentials.source": "SASL_INHERIT", "ksql.streams.state.dir": f"{platform.folder}/state",
            "highwater.sql.postgres.listener": "127.0.0.1:0",
            "ksql.streams.commit.interval.ms": 200, "ksql.logging.processing.stream.auto.create": "true", "ksql.logging.processing.rows.include": "true"})
        start("console", registry | link("connect.", "connect") | link("ksql.", "sql-server"))
        cls.add_users(cls.services["console"], users)
        until(PATIENCE, "the last user", lambda: cls.client("console", list(users)[-1]).get("/api/session").status == 200)

    @classmethod
    def client(cls, service, user):
        return Client(cls.services[service].url, cls.platform.ca, (user, "secret"))

    def test_every_route_and_statement_has_an_entry(self):
        for verb, service in self.services.items():
            with self.subTest(verb):
                self.assertEqual({call.route for call in MATRIX[verb]}, set(re.findall(r"Route (\S+ /[^\s\"]*)", service.output)))
        header = (ROOT / "src/sql/syntax/statement.h").read_text()
        kinds = re.findall(r"(?m)^  (\w+),", header.split("enum class StatementKind")[1].split("};")[0])
        self.assertEqual({call.statement for call in MATRIX["sql-server"]} - {""}, set(kinds))

    def run_tour(self, team):
        """With the team's login, and its prefix before every name."""
        folder, user = Path(self.platform.folder, team), f"team-{team}"
        folder.mkdir()
        login = f'org.apache.kafka.common.security.{self.LOGIN_MODULE} required username="{user}" password="secret";'
        config = write_properties(folder / "client.properties", self.platform.client | {"sasl.mechanism": self.MECHANISM, "sasl.jaas.config": login})
        script = commands_of("guide/tour.md", without="Archive the topic as Parquet")  # it needs DuckDB
        if not subprocess.getoutput("apt-cache dumpavail | head -1"):  # container images often have no index
            print("NOT RUN: the whole package index, which this machine lacks; the installed packages replace it")
            script = script.replace("apt-cache dumpavail", "cat /var/lib/dpkg/status")
        script = re.sub(r"(register |create |events/|consume |TOPIC='|topics=|name=)(packages|sections|arrivals)", rf"\1{team}.\2", script)
        script = re.sub(r"(STREAM|TABLE|VIEW|FROM|\\d) (packages|sections|arrivals)", rf"\1 {team}_\2", script)
        script = script.replace("http://localhost:8082", self.services["rest"].url)
        address = until(PATIENCE, "psql's port", lambda: re.search(r"clients can connect to (\S+)", self.services["sql-server"].output))[1]
        script = script.replace("localhost:5488", f"{user}:secret@{address}")
        script = script.replace("$PWD/highwater-data-services/connect", f"{self.files}/{team}.sections-file")
        prelude = f"""curl() {{ command curl --cacert {self.platform.ca} -u {user}:secret "$@"; }}
            highwater() {{ case $1 in topic|consume) set -- "$@" -b {self.platform.bootstrap};; esac; {BINARY} "$@" --command-config {config}; }}\n"""
        urls = {f"HIGHWATER_{verb.split('-')[0].upper()}_URL": service.url for verb, service in self.services.items()}
        done = subprocess.run(["bash", "-ec", prelude + script], cwd=folder, env=os.environ | urls, capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        posted = (folder / "packages.jsonl").read_text().splitlines()
        self.assertGreater(len(posted), 100)
        expected = collections.Counter(json.loads(line)["section"] for line in posted) + collections.Counter(food=1)
        counts = f"{self.files}/{team}.sections-file/sections.jsonl"
        until(PATIENCE, "every section's count", lambda: {row["NAME"]: row["TOTAL"] for row in map(json.loads, lines_in(counts))} == expected)

    def test_both_teams_run_the_tour_at_once(self):
        with ThreadPoolExecutor() as pool:
            list(pool.map(self.run_tour, "ab"))
        for team, other in ("ab", "ba"):
            for verb, calls in MATRIX.items():
                for call in (call for call in calls if call.shows == "hush" and 200 in call.refusal and "{broker}" not in call.route):
                    values = {"cluster": self.cluster_id(), "subject": f"{team}.packages-value", "resource": "known"}
                    text = self.send(verb, call, f"team-{team}", values)[1]
                    self.assertNotRegex(text, rf"{other}[._](packages|sections)", call)

    def cluster_id(self):
        return ok(self.services["rest"].get("/v3/clusters"))["data"][0]["cluster_id"]

    def send(self, verb, call, user, values):
        """Returns the status, and the body in lower case."""
        def filled(text):
            return re.sub(r"\{(\w+)\}", lambda match: str(values[match[1]]), text)

        method, pattern = call.route.replace("*", "GET").split()
        body = None if call.body is None else filled(call.body if isinstance(call.body, str) else json.dumps(call.body))
        with self.client(verb, user).open(method, filled(call.path or pattern), body, {"Content-Type": call.media_type}) as response:
            return response.status, "" if call.is_stream and response.status == 200 else response.read().decode(errors="replace").lower()

    def create_objects(self):
        """Those of team-b that the matrix names. Returns the values for its patterns."""
        registry, rest, connect, sql, console = (self.client(verb, "team-b") for verb in MATRIX)
        for topic in ("data", "hush", "spare1", "spare2", "spare3"):
            ok(console.post("/api/topics", {"name": f"b.{topic}", "partitions": 1}))
        schema = ok(register(registry, "b.typed-value", record(hush="int"), metadata={"properties": {"k": "v"}}))
        for subject in ("b.plain-value", "b.spare-value", "b.hush-value", ":.b.hush:x"):
            ok(register(registry, subject, SCHEMA["schema"]))
        ok(registry.put("/config/b.hush-value", {"compatibility": "FULL"}))
        ok(registry.post("/associations", {"resourceName": "b.typed", "resourceNamespace": "hush", "resourceId": "known",
                                           "associations": [{"subject": "b.typed-value"}]}))
        ok(rest.post("/events/b.data?key=k", {"hush": 1}))
        ok(rest.post("/events/b.data?key=k", {"hush": "hush is no number"}))
        for group in ("b.idle", "b.spare", "b.hush"):
            ok(console.put(f"/api/group/offsets?id={group}", OFFSETS))
        for name in ("b.sink", "b.stopped"):
            create(connect, name, sink(name) | {"file": f"{self.files}/{name}/hush"})
            wait_for_states(connect, name, "RUNNING", "RUNNING")
        create(connect, "b.hush", {"connector.class": "FileStreamSource", "topic": "b.hush", "file": f"{self.files}/b.hush/in"})
        # It is never started and has no source, so nothing connects to its address.
        created = connect.post("/connectors", {"name": "b.tables", "initial_state": "STOPPED", "config": {
            "connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector", "topics": "b.data", "connection.url": "jdbc:postgresql://127.0.0.1/unused",
            "connection.user": "unused", "connection.password": "never sent"}})
        self.assertEqual(created.status, 201, created)
        self.assertEqual(connect.post("/connectors/b.tables/verification", {}).status, 202)
        self.assertEqual(connect.put("/connectors/b.stopped/stop").status, 204)
        wait_for_states(connect, "b.stopped", "STOPPED")
        ok(sql.post("/ksql", {"ksql": "SET 'auto.offset.reset' = 'earliest'; CREATE TYPE b_type AS INT;" + "".join(
            f"CREATE STREAM b_{name} (k STRING KEY, hush INT) WITH (KAFKA_TOPIC='b.{name}', PARTITIONS=1, VALUE_FORMAT='JSON');"
            for name in ("data", "hush", "copy", "spare")) + """INSERT INTO b_copy WITH (QUERY_ID='B_QUERY') SELECT * FROM b_data;
            CREATE FUNCTION b_function() RETURNS INT RETURN 1;
            CREATE TABLE b_rows (k STRING PRIMARY KEY, hush INT) WITH (KAFKA_TOPIC='b.data', VALUE_FORMAT='JSON');
            CREATE VIEW b_view AS SELECT k FROM b_data; CREATE SCHEMA b_schema;
            CREATE MATERIALIZED VIEW b_keys WITH (KAFKA_TOPIC='b.keys') AS SELECT k FROM b_data;
            CREATE MATERIALIZED VIEW b_counts WITH (KAFKA_TOPIC='b.counts') AS SELECT k, COUNT(*) AS n FROM b_data GROUP BY k;
            CREATE INDEX b_index ON b_counts (n, k);
            CREATE SOURCE TABLE b_table (k STRING PRIMARY KEY, hush INT) WITH (KAFKA_TOPIC='b.data', VALUE_FORMAT='JSON');"""}))
        until(PATIENCE, "the processing log", lambda: "B_QUERY" in self.services["console"].get(f"/api/topics/{PROCESSING_LOG}/records").text)
        push = self.enterContext(sql.open("POST", "/query-stream", {"sql": "SELECT * FROM b_data EMIT CHANGES;"}))
        instance, v3 = "/consumers/b.group/instances/one", f"/v3/clusters/{self.cluster_id()}"
        ok(rest.post("/consumers/b.group", {"name": "one", "auto.offset.reset": "earliest"}))
        rest.post(instance + "/subscription", {"topics": ["b.data"]})
        until(PATIENCE, "the records", lambda: ok(rest.get(instance + "/records")))
        ok(rest.post(instance + "/offsets"))
        broker = ok(rest.get("/brokers"))["brokers"][0]
        return {"subject": "b.typed-value", "version": 1, "id": schema["id"], "guid": schema["guid"], "context": ".unused", "cluster": self.cluster_id(),
                "topic": "b.data", "partition": 0, "broker": broker, "replica": broker, "group": "b.group", "instance": "one",
                "consumer": ok(rest.get(v3 + "/consumer-groups/b.group/consumers"))["data"][0]["consumer_id"], "files": self.files,
                "connector": "b.sink", "task": 0, "plugin": "FileStreamSink", "logger": "root", "name": "auto.offset.reset",
                "resource": "known", "push": json.loads(push.readline())["queryId"]}

    def state(self):
        """Everything that a refused call could have changed, as the administrator sees it."""
        paths = {"registry": ["/schemas?deleted=true", "/config", "/mode", "/config/b.typed-value", "/mode/b.typed-value", "/associations/resources/-/-"],
                 "rest": ["/topics/b.data", "/topics/b.data/partitions/0/offsets", "/topics/b.spare1", "/topics/b.spare2"],
                 "connect": ["/connectors?expand=info", "/connectors/b.stopped/offsets", "/admin/loggers"], "sql-server": ["/status"],
                 "console": ["/api/acls", "/api/users", "/api/quotas", "/api/group?id=b.idle", "/api/group?id=b.spare"]}
        # The age of unread records grows by itself.
        state = {(verb, path): re.sub(r'"age_ms":\d+', "", self.services[verb].get(path).text) for verb in paths for path in paths[verb]}
        state["topics"] = sorted(name for name in ok(self.services["rest"].get("/topics")) if not name.startswith("_"))
        state["sink"] = ok(self.services["connect"].get("/connectors/b.sink/status"))["connector"]["state"]
        return state

    def test_each_call_needs_exactly_its_rights(self):
        values = self.create_objects()
        before = self.state()
        refused = [(verb, call, user) for verb, calls in MATRIX.items() for call in calls for user in outsiders(call)]
        with ThreadPoolExecutor(4) as pool:
            responses = list(pool.map(lambda each: self.send(*each, values), refused))
        for (verb, call, user), (status, text) in zip(refused, responses, strict=True):
            with self.subTest(f"{user} at {verb}: {call.route} {call.body or ''}"):
                self.assertIn(status, call.refusal, text[:500])
                self.assertNotRegex(text, r"hush|b[._](packages|sections)" + (f"|{call.shows}" if call.shows else ""))
        for part, after in self.state().items():
            with self.subTest(part):
                self.assertEqual(after, before[part])
        for text in ("SELECT * FROM KSQL_PROCESSING_LOG;", f"PRINT '{PROCESSING_LOG}' FROM BEGINNING LIMIT 1;"):
            self.assertEqual(self.client("sql-server", "team-a").post("/query", {"ksql": text}).status, 403)
        for verb, calls in MATRIX.items():
            for call in calls:
                with self.subTest(f"{holder(call)} at {verb}: {call.route} {call.body or ''}"):
                    status, text = self.send(verb, call, holder(call), values)
                    self.assertIn(status, call.status, text[:500])
                    self.assertIn(call.shows, text) if call.needs else self.assertNotIn("hush", text)
