"""A group of Debian's slapd owns connectors, queries and mirrors; held work shows; accounts expire."""

import unittest

from tests.harness.connect.connect_api import create, lines_in, status, wait_for_lines, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok
from tests.harness.security.ldap_platform import Company, directory_entries
from tests.harness.security.ldap_server import SLAPD, group, group_dn, user_dn
from tests.harness.servers import Process
from tests.harness.services import Platform, write_properties
from tests.harness.wire.sasl_client import jaas
from tests.platform.support.ldap_scenarios import eventually
from tests.platform.support.ldap_settings import LOGIN, QUICK

USERS = ["ann", "bob", "dan", "eve", "oli", "sam", "tom", "una"]
GROUPS = {"pay": ["ann", "juniors"], "juniors": ["bob", "dan"], "readers": ["pay"], "contractors": ["dan"], "shop": ["eve", "sam", "tom"],
          "platform": ["oli"], "short": ["una"], "unused": []}
PREFIXED = ("--resource-pattern-type", "prefixed")


def created(response):
    assert response.status == 201, response
    return response.json()


@unittest.skipUnless(SLAPD, "needs Debian's slapd and ldap-utils")
class GroupOwners(unittest.TestCase):
    """Group:pay reads the topics `shared.` only as a member of Group:readers."""

    @classmethod
    def setUpClass(cls):
        cls.company = company = cls.enterClassContext(Company(BINARY, directory_entries(USERS, GROUPS), QUICK))
        for team in ("pay", "shop", "short"):
            company.give_team(team, f"{team}.")
        cls.acl("allow", "Group:readers", "Read", "--topic", "shared.", *PREFIXED)
        cls.acl("deny", "Group:contractors", "All", "--topic", "shared.", *PREFIXED)
        cls.acl("allow", "Group:platform", "Alter", "--cluster")
        cls.acl("allow", "User:bob", "Read", "--topic", "private")
        cls.acl("allow", "User:eve", "All", "--topic", "pay.", "--topic", "shared.", "--group", "connect-pay.", *PREFIXED)
        company.start_services(LOGIN)
        cls.connect, cls.sql = company.services["connect"], company.services["sql-server"]
        eventually("the ACLs", lambda: cls.connect.as_user(("eve", "secret")).get("/connectors/pay.none").status == 404)

    @classmethod
    def acl(cls, permission, principal, operation, *resource):
        cls.company.tool("acls", "--add", f"--{permission}-principal", principal, "--operation", operation, *resource)

    def write(self, topic, number):
        ok(self.company.services["rest"].post(f"/events/{topic}", {"n": number}))

    def sink(self, name, topic):
        self.addCleanup(self.connect.delete, f"/connectors/{name}")
        return {"connector.class": "FileStreamSink", "topics": topic, "file": f"{self.company.files}/{name}/out"}

    def post(self, user, name, topic, owner):
        return self.connect.as_user((user, "secret")).post("/connectors", {"name": name, "config": self.sink(name, topic), "owner": owner})

    def ksql(self, user, text):
        return self.sql.as_user((user, "secret")).post("/ksql", {"ksql": text})

    def copy(self, user, topic, result, owner=None, verb="CREATE"):
        source, name = topic.replace(".", "_"), result.replace(".", "_")
        ok(self.ksql("admin", f"CREATE STREAM IF NOT EXISTS {source} (n INT) WITH (KAFKA_TOPIC='{topic}', VALUE_FORMAT='JSON');"))
        return self.ksql(user, (f"SET 'highwater.owner' = '{owner}';" if owner else "") + f"""SET 'auto.offset.reset' = 'earliest';
            {verb} STREAM {name} WITH (KAFKA_TOPIC='{result}') AS SELECT * FROM {source};""")

    def start_copy(self, *arguments):
        query = ok(self.copy(*arguments))[-1]["commandStatus"]["queryId"]
        self.addCleanup(self.ksql, "admin", f"TERMINATE {query};")
        return query

    def query(self, name, user="admin"):
        (found,) = [each for each in ok(self.sql.as_user((user, "secret")).get("/highwater/owners")) if each["id"] == name]
        return found

    def wait_for_hold(self, query, connector, cause):
        def problems():
            return [self.query(query)["problem"] or {}, status(self.connect, connector).get("problem", {})]

        eventually(f"the cause '{cause}'", lambda: all(each.get("kind") == "held" and cause in each["cause"] for each in problems()))
        return problems()

    def assert_refused(self, response, code, words):
        self.assertEqual((response.status, words in response.text), (code, True), response)

    def test_work_outlasts_its_author_and_follows_the_groups_around_its_owner(self):
        company = self.company
        self.write("shared.a", 1)
        query = self.start_copy("ann", "shared.a", "pay.a", "Group:pay")
        self.assertEqual(created(self.post("ann", "pay.a", "shared.a,pay.a", "Group:pay"))["owner"], "Group:pay")
        create(self.connect.as_user(("ann", "secret")), "pay.own", self.sink("pay.own", "pay.a"))
        company.remove_user("ann")
        self.assertIn("User:ann has left", wait_for_states(self.connect, "pay.own", "PAUSED", "PAUSED")["problem"]["cause"])
        self.write("shared.a", 2)
        wait_for_lines(f"{company.files}/pay.a/out", 4)

        ok(self.copy("bob", "shared.a", "pay.a", verb="CREATE OR REPLACE"))
        with company.stopped_directory():
            create(self.connect, "pay.a", self.sink("pay.a", "shared.a,pay.a") | {"errors.log.enable": "true"})
            eventually("the outage", lambda: self.connect.put("/connectors/pay.own/owner", {"owner": "Group:unused"}).status == 503)
            self.write("shared.a", 3)
            wait_for_lines(f"{company.files}/pay.a/out", 6)
        eventually("the directory", lambda: self.connect.as_user(("bob", "secret")).get("/connectors/pay.a").status == 200)
        self.assertEqual([self.query(query)["owner"], status(self.connect, "pay.a")["owner"]], ["Group:pay"] * 2)
        self.assertNotIn("highwater.owner", self.ksql("bob", f"EXPLAIN {query};").text)

        company.directory.change_member("delete", "readers", group_dn("pay"))
        self.addCleanup(eventually, "the rights", lambda: self.post("admin", "pay.probe", "shared.a", "Group:pay").status == 201)
        self.addCleanup(company.directory.change_member, "add", "readers", group_dn("pay"))
        remedies = [each["remedy"] for each in self.wait_for_hold(query, "pay.a", "Group:pay no longer has READ on topic shared.a")]
        self.assertEqual([each.partition(": ")[2] for each in remedies],
                         [f"highwater sql hand-over {query} --to Group:NAME", "highwater connector hand-over pay.a --to Group:NAME"])
        self.assertEqual([self.sql.metrics()[f'highwater_sql_query_held{{query="{query}",owner="Group:pay"}}'],
                          self.connect.metrics()['highwater_connect_connector_held{connector="pay.a",owner="Group:pay"}']], [1, 1])
        self.assertEqual(self.query(query, "bob")["state"], "PAUSED")
        ok(self.ksql("bob", "DROP STREAM pay_a;"))

    def test_both_the_caller_and_the_group_need_the_rights(self):
        for topic in ("shared.b", "private"):
            self.write(topic, 1)
        for user, topic, owner, code, words in (
                ("bob", "private", "Group:pay", 403, "Group:pay needs"), ("admin", "private", "Group:pay", 403, "Group:pay needs"),
                ("dan", "shared.b", "Group:pay", 403, "User:dan needs"), ("eve", "shared.b", "Group:pay", 403, "User:eve is not in Group:pay"),
                ("admin", "shared.b", "Group:Pay", 400, "has no group"), ("admin", "shared.b", "Group:*", 400, "has no group"),
                ("bob", "shared.b", "pay", 400, "Group:NAME"), ("bob", "shared.b", "User:eve", 403, "ALTER on the cluster")):
            self.assert_refused(self.post(user, "pay.b", topic, owner), code, words)
            self.assert_refused(self.copy(user, topic, "pay.b", owner), code, words)
        self.assertNotIn("pay.b", self.company.tool("topics", "--list").split())
        self.assert_refused(self.ksql("admin", "ALTER SYSTEM 'highwater.owner' = 'Group:pay';"), 400, "SET")

        query = self.start_copy("bob", "shared.b", "pay.b")
        self.assertEqual(created(self.post("admin", "pay.b", "shared.b", "Group:pay"))["config"]["highwater.restricted"], "true")
        routes = ((self.sql, f"/highwater/owners/{query}"), (self.connect, "/connectors/pay.b/owner"))
        for service, path in routes:
            self.assert_refused(service.as_user(("dan", "secret")).put(path, {"owner": "Group:pay"}), 403, "User:dan needs")
            ok(service.as_user(("bob", "secret")).put(path, {"owner": "Group:pay"}))
        self.assertNotIn(query, self.ksql("dan", "SHOW QUERIES;").text)
        self.assert_refused(self.copy("eve", "shared.b", "pay.b", verb="CREATE OR REPLACE"), 403, "Change the owner first")
        for user, topic, words in (("eve", "shared.b", "Change the owner first"), ("bob", "private", "Group:pay needs"), ("admin", "private", "Group:pay needs")):
            self.assert_refused(self.connect.as_user((user, "secret")).put("/connectors/pay.b/config", self.sink("pay.b", topic)), 403, words)
        for service, path in routes:
            self.assertEqual(ok(service.as_user(("eve", "secret")).put(path, {}))["owner"], "User:eve")

    def test_an_empty_group_keeps_its_work_and_a_removed_one_does_not(self):
        company = self.company
        self.write("short.in", 1)
        query = self.start_copy("una", "short.in", "short.out", "Group:short")
        created(self.post("una", "short.sink", "short.out", "Group:short"))
        create(self.connect.as_user(("una", "secret")), "short.own", self.sink("short.own", "short.out"))
        company.directory.change_member("delete", "short", user_dn("una"))
        wait_for_states(self.connect, "short.own", "PAUSED", "PAUSED")
        self.write("short.in", 2)
        wait_for_lines(f"{company.files}/short.sink/out", 2)
        company.remove_group("short")
        self.wait_for_hold(query, "short.sink", "Group:short was removed from the LDAP directory")
        eventually("the lists", lambda: self.query(query)["orphaned"] and status(self.connect, "short.sink").get("orphaned"))
        self.assert_refused(self.connect.put("/connectors/short.sink/config", self.sink("short.sink", "short.in")), 400, "Change the owner first")
        self.write("short.in", 3)
        company.directory.change(group("short"))
        eventually("all records", lambda: len(set(lines_in(f"{company.files}/short.sink/out"))) == 3)

    def test_a_mirror_is_held_when_its_author_leaves_until_a_group_of_operators_owns_it(self):
        company, source = self.company, self.enterContext(Platform(BINARY))
        source.tool("produce", "copied", input="one\n")

        def mirror(user, *arguments):
            done = company.command("mirror", *arguments, "--url", self.connect.url, "--user", f"{user}:secret", "--cacert", company.ca)
            return done.returncode, done.stdout + done.stderr

        def state():
            return [series for series in self.connect.metrics() if series.startswith("highwater_mirror_state")]

        self.addCleanup(self.connect.delete, "/connectors/site")
        creation = ("create", "site", "--topics", "copied", "--source", write_properties(f"{source.folder}/source", {"bootstrap.servers": source.bootstrap}))
        self.assertEqual(mirror("oli", *creation)[0], 0)
        company.remove_user("oli")
        eventually("the metric", lambda: state() == ['highwater_mirror_state{mirror="site",state="paused"}'])
        wait_for_states(self.connect, "site", "PAUSED", "PAUSED")
        for arguments, code, words in ((("status", "site"), 1, "User:oli has left"), (("hand-over", "site", "--to", "Group:pay"), 1, "a group of operators"),
                                       (("hand-over", "site", "--to", "Group:platform"), 0, "to Group:platform")):
            result = mirror("admin", *arguments)
            self.assertEqual((result[0], words in result[1]), (code, True), result)
        source.tool("produce", "copied", input="two\n")
        eventually("the copy", lambda: company.committed("copied").split() == ["one", "two"])
        source.tool("topics", "--delete", "--topic", "copied")
        source.tool("produce", "copied", input="other\n")
        eventually("the recreation", lambda: "created again" in mirror("admin", "status", "site")[1])
        self.assertIn("copied", eventually("the problem", lambda: self.connect.get("/connectors/site/report").json().get("problem"))["cause"])
        with company.stopped_directory():
            code, output = mirror("admin", "failover", "site", "--yes")
            self.assertEqual((code, "no record of the source's new topic" in output, "can now be written to" in output), (1, True, True), output)
        eventually("the directory", lambda: self.connect.as_user(("bob", "secret")).get("/connectors").status == 200)
        self.assertEqual(status(self.connect, "site")["owner"], "Group:platform")

    def test_an_account_that_has_expired_loses_its_connections_and_its_work(self):
        company = self.company
        self.write("shop.in", 1)
        for user, change in (("sam", "add: pwdEndTime\npwdEndTime: 20200101000000Z\n"),
                             ("tom", "add: objectClass\nobjectClass: shadowAccount\n-\nadd: shadowExpire\nshadowExpire: 18000\n")):
            create(self.connect.as_user((user, "secret")), f"shop.{user}", self.sink(f"shop.{user}", "shop.in"))
            login = company.client | {"sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas("PLAIN", username=user, password="secret")}
            consumer = Process([BINARY, "consume", "shop.in", "-b", company.bootstrap, "--command-config", write_properties(f"{company.folder}/{user}", login)],
                               f"{company.folder}/{user}.log")
            self.addCleanup(consumer.kill)
            eventually("the record", lambda consumer=consumer: '"n"' in consumer.output)
            company.directory.change(f"dn: {user_dn(user)}\nchangetype: modify\n{change}")
            self.assertIn("has left", wait_for_states(self.connect, f"shop.{user}", "PAUSED", "PAUSED")["problem"]["cause"])
            self.assertNotEqual(consumer.wait(), 0)
            eventually("the refusal", lambda user=user: self.connect.as_user((user, "secret")).get("/connectors").status == 401)


if __name__ == "__main__":
    unittest.main()
