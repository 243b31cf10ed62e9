"""On a cluster with only OAuth and short tokens, the clients of the registry, streams and long operations outlast their tokens.
tests/platform/interop/oauth has the long form."""

import json
import os
import shutil
import subprocess
import tempfile
import unittest

from tests.harness.connect.connect_api import SINK, cluster_settings, create, status, wait_for_lines
from tests.harness.connect.mirrors import Mirror
from tests.harness.paths import BINARY, BUILD
from tests.harness.security.oauth_platform import AVRO, INHERIT, Lines, Pipeline, ShortTokens, prefixed
from tests.harness.security.openid_provider import Browser
from tests.harness.services import Http, Platform, write_properties
from tests.harness.waiting import PATIENCE, until

DELIMITED = {"Accept": "application/vnd.ksqlapi.delimited.v1"}
BULK = 16_000  # records of 1 kB: more than the sockets hold
COUNT = "SELECT COUNT(*) FROM packages EMIT CHANGES;"
SELECT, SELECTED = "SELECT n FROM packages EMIT CHANGES;", r'"columns":\[(\d+)\]'
PRINT, PRINTED = "PRINT packages FROM BEGINNING;", r'"n":(\d+)'
TAILED = r'n\\": ?(\d+)'


@unittest.skipUnless(shutil.which("npm"), "needs npm")
class Renewal(unittest.TestCase):
    """All work begins before the tests, so that they wait only once for the first tokens to expire."""

    @classmethod
    def setUpClass(cls):
        folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.platform = platform = cls.enterClassContext(
            ShortTokens(BINARY, BUILD, folder, ("ann", "bob", "cy", "dee"), 5, refresh_ms=1000, skew_seconds=1))
        for user in "bob", "cy", "dee":
            platform.grant(f"User:{user}", "--topic", "packages", "--group", f"connect-{user}")
        platform.grant_pipelines("User:ann", "packages")
        cls.pipeline = Pipeline(platform, "packages", lambda: platform.token("ann"))
        cls.pipeline.send([("first", 1), ("second", 2)])
        cls.browsers = {user: cls.log_in(user) for user in ("ann", "bob", "cy", "dee")}
        cls.streams = {user: {"select": cls.query(user, SELECT), "print": cls.query(user, PRINT),
                              "tail": Lines(cls.open(user, "/api/topics/packages/tail", {"cursor": [[0, 0, 0]]}))} for user in ("bob", "cy", "dee")}
        cls.count = cls.query("bob", COUNT)
        cls.unrenewed = Lines(platform.sql.as_user(platform.token("bob")).open("POST", "/query", {"ksql": SELECT}, DELIMITED))
        cls.begin_slow_move()
        export = cls.enterClassContext(cls.open("ann", "/api/topics/packages_bulk/export", None))
        token = platform.token("ann")
        until(PATIENCE, "the expiry of the first tokens", lambda: platform.sql.as_user(token).get("/info").status == 401)
        cls.export = Lines(export)  # not only in its test, because a server gives up on a client that reads nothing for a minute
        cls.pipeline.change_schema()
        cls.pipeline.send([("third", 3), ("fourth", 4)])

    @classmethod
    def log_in(cls, user):
        browser = Browser()
        browser.arrive(browser.authorize(f"{cls.platform.console_url}/api/oidc/login", user))
        return browser

    @classmethod
    def open(cls, user, path, body, headers=None):
        url = cls.platform.console_url
        return Http(url).open("GET" if body is None else "POST", path, body, {"Cookie": cls.browsers[user].cookie_header(url + path)} | (headers or {}))

    @classmethod
    def query(cls, user, sql):
        return Lines(cls.open(user, "/api/proxy/sql/query", {"ksql": sql, "streamsProperties": {"auto.offset.reset": "earliest"}}, DELIMITED))

    @classmethod
    def balance(cls, method, body=None):
        response = cls.browsers["ann"].request(method, f"{cls.platform.console_url}/api/balance", body)
        assert response.status == 200, response
        return response.json()

    @classmethod
    def begin_slow_move(cls):
        """Broker 2 is drained at a rate that would take hours."""
        cls.platform.add_second_broker()
        cls.platform.tool("topics", "--create", "--topic", "packages_bulk", "--replica-assignment", "2")
        cls.platform.tool("produce", "packages_bulk", input="".join(os.urandom(500).hex() + "\n" for _ in range(BULK)))
        cls.platform.grant("User:ann", "--topic", "*")
        until(PATIENCE, "her rights", lambda: "_schemas" in cls.browsers["ann"].request("GET", f"{cls.platform.console_url}/api/topics").text)
        cls.balance("POST", {"drain": [2], "throttle": 1024, "sample_seconds": 0})

    def test_a_pipeline_outlives_the_token_of_its_owner(self):
        self.pipeline.check()

    def test_streams_of_the_console_lose_and_repeat_no_row(self):
        for name, pattern in ("select", SELECTED), ("print", PRINTED), ("tail", TAILED):
            with self.subTest(name):
                self.assertEqual(self.streams["bob"][name].wait_for_numbers(pattern, 4), [0, 1, 2, 3])
        until(PATIENCE, "the count", lambda: 4 in self.count.wait_for_numbers(SELECTED, 1))
        counts = self.count.numbers(SELECTED)
        self.assertEqual(counts, sorted(set(counts)))

    def test_streams_end_with_the_cause_when_the_account_is_removed(self):
        self.platform.provider.set_account("cy", None)
        for name, stream in self.streams["cy"].items():
            self.assertRegex(stream.last_line(), "(?i)error.*The login cannot be renewed.*invalid_grant", name)

    def test_streams_end_with_the_cause_when_the_right_is_removed(self):
        self.platform.tool("acls", "--remove", "--force", "--allow-principal", "User:dee", "--operation", "All", "--topic", "packages")
        for name, stream in self.streams["dee"].items():
            stream.last_line()
            self.assertRegex("\n".join(stream.lines), "(?i)error.*authoriz", name)

    def test_only_its_owner_renews_a_query_and_without_that_it_ends(self):
        query = {"queryId": self.count.headers["Highwater-Query-Id"]}
        for user, code in ("ann", 400), ("highwater", 400), ("bob", 200):
            self.assertEqual(self.platform.sql.as_user(self.platform.token(user)).post("/renew-query", query).status, code, user)
        self.unrenewed.thread.join(PATIENCE)
        self.assertFalse(self.unrenewed.thread.is_alive())

    def test_an_export_waits_for_a_slow_reader_across_tokens(self):
        self.export.last_line()
        self.assertEqual([json.loads(line)["offset"] for line in self.export.lines], list(range(BULK)))

    def test_a_balancing_plan_goes_on_with_new_tokens(self):
        self.assertEqual(self.balance("GET")["state"], "running")
        for broker in "12":
            self.platform.tool("configs", "--alter", "--broker", broker, "--add-config",
                               "leader.replication.throttled.rate=1000000000,follower.replication.throttled.rate=1000000000")
        self.addCleanup(self.balance, "DELETE")
        progress = until(PATIENCE, "the plan's end", lambda: (now := self.balance("GET"))["state"] != "running" and now)
        self.assertEqual((progress["state"], progress["error"]), ("done", ""))

    def test_the_tools_fetch_tokens_with_their_file(self):
        own = self.platform.login_of("cy") | prefixed("schema.registry.", self.platform.own_client("bob"))
        wrong = own | {"schema.registry.bearer.auth.client.secret": "wrong"}
        for settings, code, text in (self.platform.login_of("bob"), 0, "packages-value"), (own, 0, "packages-value"), (wrong, 1, "invalid_client"):
            path = write_properties(f"{self.platform.folder}/tool.properties", settings)
            done = self.platform.command("schema", "list", "--url", self.platform.registry_url, "--command-config", path)
            self.assertEqual(done.returncode, code, done.stderr)
            self.assertIn(text, done.stdout + done.stderr)
        done = subprocess.run([BINARY, "consume", "packages", "--schema", "--end", "--registry", self.platform.registry_url, "--bootstrap-server",
                               self.platform.bootstrap, "--command-config", self.platform.client_file], capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual([json.loads(line)["n"] for line in done.stdout.splitlines()], [0, 1, 2, 3], done.stderr)

    def test_a_connector_has_its_own_client_and_never_the_workers_secret(self):
        def sink(login):
            return {"connector.class": SINK, "topics": "packages", "value.converter": AVRO} | prefixed("value.converter.", login)

        elsewhere = "http://127.0.0.1:1"
        for user, login, word in (("highwater", {"bearer.auth.issuer.endpoint.url": elsewhere}, "needs bearer.auth.credentials.source"),
                                  ("highwater", INHERIT | {"bearer.auth.issuer.endpoint.url": elsewhere}, "login does not apply"),
                                  ("highwater", INHERIT | {"schema.registry.url": elsewhere}, "login does not apply"),
                                  ("highwater", {"sasl.oauthbearer.token.endpoint.url": elsewhere}, "use the bearer.auth"),
                                  ("bob", INHERIT, "login does not apply")):
            response = self.platform.worker.as_user(self.platform.token(user)).put("/connectors/bob/config", sink(login))
            self.assertEqual((response.status, word in response.text), (400, True), response)
        file = f"{self.platform.folder}/restricted/bob/out"
        os.makedirs(os.path.dirname(file))
        config = sink(self.platform.own_client("bob")) | {"file": file}
        create(self.platform.worker.as_user(self.platform.token("bob")), "bob", config | {"value.converter.bearer.auth.client.secret": "wrong"})
        until(PATIENCE, "the cause", lambda: "invalid_client" in str(status(self.platform.worker.as_user(self.platform.token("bob")), "bob")))
        create(self.platform.worker.as_user(self.platform.token("bob")), "bob", config)
        self.assertIn("fourth", wait_for_lines(file, 4)[-1])
        self.assertNotIn("-secret", self.platform.worker.output)

    def test_a_broker_and_a_sql_server_have_their_own_client(self):
        login = self.platform.own_client("bob")
        other = self.enterContext(Platform(BINARY, prefixed("confluent.", login | {"schema.registry.url": self.platform.registry_url})))
        other.tool("topics", "--create", "--topic", "packages", "--config", "confluent.value.schema.validation=true")
        sql = other.start("sql-server", prefixed("ksql.schema.registry.", login | {"url": self.platform.registry_url}) | {
            "ksql.streams.state.dir": f"{other.folder}/state"})
        response = sql.post("/ksql", {"ksql": "CREATE STREAM packages WITH (KAFKA_TOPIC='packages', VALUE_FORMAT='AVRO', VALUE_SCHEMA_ID=1);"
                                              "INSERT INTO packages (`n`, `name`, `size`, `added1`) VALUES (1, 'valid', 1, 1);"})
        self.assertEqual(response.status, 200, response)

    def test_a_mirror_copies_schemas_with_the_login_of_its_source(self):
        target = self.enterContext(Platform(BINARY))
        registry = target.start("registry")
        worker = target.start("connect", cluster_settings("target"))
        Mirror(worker, "copy", self.platform.bootstrap, "packages", prefixed("source.cluster.", self.platform.client) | prefixed(
            "source.schema.registry.", INHERIT | {"url": self.platform.registry_url}) | {"target.schema.registry.url": registry.url})
        until(PATIENCE, "the schemas", lambda: registry.get("/subjects/packages-value/versions").json() == [1, 2])


if __name__ == "__main__":
    unittest.main()
