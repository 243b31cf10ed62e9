"""One identity per request: principals, token renewals, deleted users, owners, the audit log and each user's share."""

import base64
import json
import re
import time
import unittest
from contextlib import closing

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok, record, register
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.platform.support.teams import assert_fails_for_login

OAUTH = "listener.name.sasl_ssl.oauthbearer."
BROKER = {
    "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-512,OAUTHBEARER", "connection.failed.authentication.delay.ms": 0,
    "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0,
    OAUTH + "connections.max.reauth.ms": 3_600_000,  # so that a session ends with its token
    OAUTH + "sasl.jaas.config": 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="x" '
                                'unsecuredValidatorPrincipalClaimName="name";',
    OAUTH + "sasl.server.callback.handler.class":
        "org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"}
LOGIN = {"highwater.login.cache.ms": 300, "highwater.http.read.timeout.ms": PATIENCE * 1000}
PREFIXED = ("--resource-pattern-type", "prefixed")
AUDIT_LINE = re.compile(r'INFO service=(\S+) user=(".*") address=(\S+) action=(".*") object=(".*") outcome=(\w+)( status=\d+)? \(highwater\.audit\)$')
V2_JSON = {"Content-Type": "application/vnd.kafka.json.v2+json"}
V2_AVRO = {"Content-Type": "application/vnd.kafka.avro.v2+json"}


def token(name, lifetime=600.0):
    """All tokens have one subject: the broker goes by another claim."""
    parts = ({"alg": "none"}, {"sub": "same", "name": name, "iat": int(time.time()) - 60, "exp": time.time() + lifetime})
    return "".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") + "." for part in parts)


def eventually(what, attempt):
    return until(PATIENCE, what, lambda: time.sleep(0.05) or attempt())


def audited(service):
    """(user, action, object, outcome) of each line."""
    matches = [match for line in service.lines if (match := AUDIT_LINE.search(line)) and match[3] == "127.0.0.1"]
    return [(json.loads(match[2]), json.loads(match[4]), json.loads(match[5]), match[6]) for match in matches]


class Identity(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = platform = cls.enterClassContext(Platform(BINARY, BROKER, secure=True))
        cls.ann = platform.add_user("ann")
        platform.allow("ann", "All", "--topic", "a.", "--group", "a.", *PREFIXED)
        cls.sample = platform.start("sample", LOGIN | {"thread.pool.max": 4, "request.queue.capacity": 2, "highwater.http.max.streams": 4})
        cls.registry = platform.start("registry", LOGIN)
        cls.rest = platform.start("rest", LOGIN | {
            "schema.registry.url": cls.registry.url, "schema.registry.ssl.truststore.location": platform.ca,
            "schema.registry.basic.auth.user.info": ":".join(platform.auth), "consumer.fetch.max.wait.ms": 100,
            "consumer.heartbeat.interval.ms": 100})
        cls.console = platform.start("console", LOGIN)
        cls.cluster = ok(cls.rest.get("/v3/clusters"))["data"][0]["cluster_id"]
        eventually("the ACL", lambda: cls.sample.as_user(cls.ann).get("/check/topic/a.x").status == 200)

    def create_topic(self, name):
        self.assertEqual(self.sample.put(f"/topics/{name}").status, 201)

    def produce(self, topic, value):
        ok(self.rest.post(f"/topics/{topic}", {"records": [{"value": value}]}, V2_JSON))

    def open_consumer(self, user, group, topic, form="json"):
        client = self.rest.as_user(user)
        path = ok(client.post(f"/consumers/{group}", {"format": form, "auto.offset.reset": "earliest"}))["base_uri"].removeprefix(self.rest.url)
        self.assertEqual(client.post(f"{path}/subscription", {"topics": [topic]}).status, 204)
        return path

    def read(self, user, path):
        return [entry["value"] for entry in eventually("records", lambda: ok(self.rest.as_user(user).get(f"{path}/records")))]

    def members(self, group):
        return [entry["consumer_id"] for entry in ok(self.rest.get(f"/v3/clusters/{self.cluster}/consumer-groups/{group}/consumers"))["data"]]

    def wait_for_line(self, service, *line):
        until(PATIENCE, f"the audit line {line}", lambda: line in audited(service))

    def test_the_principal_is_the_one_that_the_broker_uses(self):
        names = [ok(self.sample.as_user(auth).get("/user")) for auth in (self.ann, token("ann"), token("bob"))]
        self.assertEqual(names, ["User:ann", "User:ann", "User:bob"])
        self.assertIn("User:bob needs READ", self.sample.as_user(token("bob")).get("/check/topic/a.x").text)

    def test_a_consumer_survives_the_renewal_of_its_token(self):
        self.create_topic("a.renewed")
        self.produce("a.renewed", 1)
        first, second = token("ann", 5), token("ann")
        path = self.open_consumer(first, "a.renewed", "a.renewed")
        self.assertEqual(self.read(second, path), [1])
        members = self.members("a.renewed")
        eventually("the first token's end", lambda: self.rest.as_user(first).get("/topics").status == 401)
        self.produce("a.renewed", 2)
        self.assertEqual((self.read(second, path), self.members("a.renewed")), ([2], members))
        self.assertEqual([self.rest.as_user(user).delete(path).status for user in (token("bob"), self.ann)], [404, 204])

    def test_a_consumer_whose_token_has_expired_continues_with_the_next(self):
        self.create_topic("a.expired")
        self.produce("a.expired", 1)
        first = token("ann", 4)
        path = self.open_consumer(first, "a.expired", "a.expired")
        self.assertEqual(self.read(first, path), [1])
        eventually("the token's end", lambda: self.rest.as_user(first).get("/topics").status == 401)
        self.produce("a.expired", 2)
        self.assertEqual(self.read(token("ann"), path), [2])

    def test_a_consumer_that_was_opened_with_a_token_continues_with_a_password(self):
        """A broker refuses to renew a session with another mechanism, and that must not count as a wrong password."""
        self.create_topic("a.switched")
        self.produce("a.switched", 1)
        first = token("ann", 5)
        path = self.open_consumer(first, "a.switched", "a.switched")
        self.assertEqual(self.read(first, path), [1])
        self.assertEqual(ok(self.rest.as_user(self.ann).get(f"{path}/subscription")), {"topics": ["a.switched"]})
        eventually("the token's end", lambda: self.rest.as_user(first).get("/topics").status == 401)
        self.produce("a.switched", 2)
        self.assertEqual(self.read(self.ann, path), [2])
        self.assertEqual(self.rest.as_user(self.ann).delete(path).status, 204)
        self.assertNotIn("the mechanism changed", self.platform.broker.output)
        ok(self.rest.as_user(self.ann).get("/topics"))

    def open_request(self, service, user, method, path, chunk=None):
        """A connection whose request is sent. With `chunk`, its body stays open."""
        connection = self.enterContext(closing(service.connect()))
        connection.putrequest(method, path)
        connection.putheader("Authorization", "Basic " + base64.b64encode(":".join(user).encode()).decode())
        if chunk:
            connection.putheader("Content-Type", "application/json")
            connection.putheader("Transfer-Encoding", "chunked")
        connection.endheaders(chunk and f"{len(chunk):x}\r\n{chunk}\r\n".encode())
        return connection

    def test_the_open_requests_of_a_deleted_user_end_in_every_service(self):
        sql = self.platform.start("sql-server", LOGIN | {"ksql.streams.state.dir": f"{self.platform.folder}/sql"})
        connect = self.platform.start("connect", LOGIN | cluster_settings("connect"))
        ok(sql.post("/ksql", {"ksql": "CREATE STREAM live (v INT) WITH (KAFKA_TOPIC='live', PARTITIONS=1, VALUE_FORMAT='JSON');"}))
        self.create_topic("live.quiet")
        user = self.platform.add_user("leaver")
        self.platform.allow("leaver", "All", "--topic", "live", "--group", "live", *PREFIXED)
        eventually("the ACL", lambda: self.sample.as_user(user).get("/check/group/live").status == 200)
        cookie = {"Cookie": self.console.post("/api/login", {"user": "leaver", "password": "secret"}).headers["Set-Cookie"].split(";")[0]}
        tail = self.enterContext(self.console.as_user(None).open("POST", "/api/topics/live/tail", {}, cookie))
        streams = [self.enterContext(response) for response in (
            sql.as_user(user).open("POST", "/query-stream", {"sql": "SELECT * FROM live EMIT CHANGES;"}),
            self.open_request(self.rest, user, "POST", f"/v3/clusters/{self.cluster}/topics/live/records",
                              '{"value": {"type": "JSON", "data": {}}}\n').getresponse())]
        self.assertEqual([response.status for response in (tail, *streams)], [200] * 3)
        path = self.open_consumer(user, "live", "live.quiet")
        for service, target in ((self.registry, "/subjects"), (connect, "/connectors")):
            self.assertNotEqual(service.as_user(user).get(target).status, 401)
        pending = [self.open_request(self.rest, user, "GET", f"{path}/records?timeout=120000"),
                   self.open_request(self.registry, user, "POST", "/subjects/live-value/versions", "{"),
                   self.open_request(connect, user, "POST", "/connectors", "{")]
        eventually("the consumer's membership", lambda: "consumer_id" in self.rest.get(f"/v3/clusters/{self.cluster}/consumer-groups/live/consumers").text)

        self.platform.tool("configs", "--alter", "--user", "leaver", "--delete-config", "SCRAM-SHA-512")
        self.assertEqual([self.enterContext(connection.getresponse()).status for connection in pending[1:]], [401, 401])
        self.assertIn(self.enterContext(pending[0].getresponse()).status, (200, 401))  # 200: the consumer was closed first
        for response in streams:
            assert_fails_for_login(response)
        tail.read()
        eventually("the consumer's end", lambda: "group live: its user's password is no longer valid" in self.rest.output)
        eventually("an empty group", lambda: not self.members("live"))

    def test_the_proxy_does_not_lend_its_rights_on_the_registry(self):
        self.create_topic("a.typed")
        hidden = ok(register(self.registry, "b.pay-value", record("Pay", salary="int")))["id"]
        ok(self.registry.put("/config/a.typed-key", {"alias": "b.pay-value"}))
        client, records = self.rest.as_user(self.ann), [{"value": {"salary": 7}}]
        for body in ({"value_schema_id": hidden, "records": records},
                     {"key_schema": record("Pay", salary="int", more=("int", 0)), "records": [{"key": {"salary": 7, "more": 1}}]}):
            self.assertEqual(client.post("/topics/a.typed", body, V2_AVRO).status, 403)
        self.assertEqual(ok(self.registry.get("/subjects/b.pay-value/versions")), [1])
        ok(client.post("/topics/a.typed", {"value_schema": record(own="int"), "records": [{"value": {"own": 1}}]}, V2_AVRO))
        ok(self.rest.post("/topics/a.typed", {"value_schema_id": hidden, "records": records}, V2_AVRO))
        path = self.open_consumer(self.ann, "a.typed", "a.typed", "avro")
        self.assertEqual(self.read(self.ann, path), [{"own": 1}])
        refusal = eventually("the refusal", lambda: (response := client.get(f"{path}/records")).text != "[]" and response)
        self.assertIn("needs DESCRIBE", refusal.text)

    def test_changes_denials_and_failed_logins_are_audited(self):
        ann = self.registry.as_user(self.ann)
        ok(register(ann, "a.audited-value", record(x="int")))
        ok(ann.post("/subjects/a.audited-value", {"schema": record(x="int")}))
        ok(ann.delete("/subjects/a.audited-value/versions/1"))
        self.assertEqual(ann.get("/subjects/b.audited-value/versions?limit=hunter2").status, 403)
        forged = 'b.x" outcome=done\nINFO user="User:admin'
        self.assertEqual(register(ann, forged, record(x="int")).status, 403)
        self.assertEqual(self.registry.as_user(("mallory", "hunter2")).get("/subjects").status, 401)
        self.wait_for_line(self.registry, "User:mallory", "LOGIN", "/subjects", "denied")
        self.assertEqual([line for line in audited(self.registry) if "audited" in line[2] or "b.x" in line[2]], [
            ("User:ann", "POST /subjects/{subject}/versions", "a.audited-value", "done"),
            ("User:ann", "DELETE /subjects/{subject}/versions/1", "a.audited-value", "done"),
            ("User:ann", "GET", "/subjects/b.audited-value/versions", "denied"),
            ("User:ann", "POST /subjects/{subject}/versions", forged.replace("\n", "\\x0a"), "denied")])

        self.assertEqual(self.console.as_user(None).post("/api/login", {"user": "ann", "password": "hunter2"}).status, 401)
        self.wait_for_line(self.console, "User:ann", "LOGIN", "/api/login", "denied")
        self.create_topic("a.audited")
        self.assertEqual([self.rest.as_user(self.ann).post(f"/events/{topic}", {}).status for topic in ("a.audited", "b.audited")], [200, 403])
        ok(self.console.as_user(self.ann).delete("/api/topics/a.audited?confirm=true"))
        until(PATIENCE, "the console's line", lambda: any(line[0] == "User:ann" and "a.audited" in line[2] for line in audited(self.console)))
        self.wait_for_line(self.rest, "User:ann", "POST", "/events/b.audited", "denied")
        self.assertNotIn("/events/a.audited", self.rest.output)
        self.assertNotIn("hunter2", self.registry.output + self.console.output)

    def test_an_owner_loses_only_what_the_acls_explained(self):
        owner, lister = self.platform.add_user("owner"), self.platform.add_user("unprivileged")
        for name in ("owner", "admin"):
            self.platform.allow(name, "Read", "--topic", "owned")
        eventually("the ACL", lambda: self.sample.as_user(owner).get("/check/topic/owned").status == 200)
        grants, of_super_user = (ok(self.sample.as_user(user).get("/grants/owned")) for user in (owner, self.platform.auth))
        login = f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{lister[0]}" password="{lister[1]}";'
        blind = self.platform.start("sample", {"client.sasl.mechanism": "SCRAM-SHA-512", "client.sasl.jaas.config": login})
        self.assertIn("needs DESCRIBE on the cluster", blind.as_user(owner).get("/grants/owned").text)
        self.assertEqual((ok(self.sample.post("/loss", grants)), ok(blind.as_user(owner).post("/loss", grants))), ("", ""))
        self.platform.tool("acls", "--remove", "--force", "--topic", "owned")
        self.assertEqual(eventually("the loss", lambda: ok(self.sample.post("/loss", grants))), "User:owner no longer has READ on topic owned.")
        self.assertEqual(ok(self.sample.post("/loss", of_super_user)), "")

    def test_one_user_cannot_take_all_clients_of_the_proxy(self):
        self.create_topic("a.shared")
        rest = self.platform.start("rest", {"schema.registry.url": "", "highwater.rest.max.users": 2})
        stream = self.open_request(rest, self.ann, "POST", f"/v3/clusters/{self.cluster}/topics/a.shared/records", " ")
        self.assertEqual(self.enterContext(stream.getresponse()).status, 200)
        self.assertEqual([rest.as_user(user).get("/topics").status for user in (token("ann"), token("bob"), token("bob"))], [429, 200, 200])

    def test_one_user_cannot_take_all_threads_or_streams(self):
        ann = self.sample.as_user(self.ann)
        with ann.open("GET", "/endless") as first, ann.open("GET", "/endless") as second, self.sample.open("GET", "/endless") as other:
            self.assertEqual([first.status, second.status, ann.get("/endless").status, other.status], [200, 200, 429, 200])
        eventually("the streams' end", lambda: self.sample.metrics()["sample_waiting"] == 0)
        waiting = [self.open_request(self.sample, self.ann, "GET", "/wait") for _ in range(2)]
        eventually("two handlers", lambda: self.sample.metrics()["sample_waiting"] == 2)
        # One of these takes the user's place in the queue.
        waiting += [self.open_request(self.sample, self.ann, "GET", "/user") for _ in range(2)]
        eventually("a refusal", lambda: 'highwater_http_requests_total{method="GET",route="/user",status="429"}' in self.sample.metrics())
        waiting[0].close()
        self.assertEqual(sorted(self.enterContext(connection.getresponse()).status for connection in waiting[2:]), [200, 429])


class OpenResources(unittest.TestCase):
    def test_an_owner_loses_a_resource_that_gets_its_first_acl(self):
        platform = self.enterContext(Platform(BINARY, {"allow.everyone.if.no.acl.found": "true"}, secure=True))
        owner = platform.add_user("owner")
        platform.allow("other", "Read", "--topic", "closed")  # its denial shows that the owner is no super user
        sample = platform.start("sample", LOGIN)
        eventually("the ACL", lambda: sample.as_user(owner).get("/check/topic/closed").status == 403)
        grants = ok(sample.as_user(owner).get("/grants/open"))
        self.assertEqual(ok(sample.post("/loss", grants)), "")
        platform.allow("other", "Read", "--topic", "open")
        self.assertIn("READ on topic open", eventually("the loss", lambda: ok(sample.post("/loss", grants))))


if __name__ == "__main__":
    unittest.main()
