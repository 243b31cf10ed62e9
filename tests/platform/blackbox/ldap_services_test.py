"""The services with the users and groups of Debian's slapd: rights through groups, people who leave, and gentle logins."""

import base64
import json
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.harness.connect.connect_api import cluster_settings, create, status, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok, record, register
from tests.harness.security.ldap_platform import SCRAM, Company, directory_entries, installed_packages
from tests.harness.security.ldap_server import SLAPD, user_dn
from tests.harness.waiting import PATIENCE
from tests.harness.wire.sasl_client import jaas
from tests.platform.support.ldap_scenarios import (
    GUARDED,
    PEOPLE,
    TEAMS,
    Departure,
    eventually,
    served_beside_waiting_users,
)
from tests.platform.support.ldap_settings import LOGIN, QUICK

OAUTH = "listener.name.sasl_ssl.oauthbearer."
TOKENS = {"sasl.enabled.mechanisms": f"{SCRAM},PLAIN,OAUTHBEARER", "highwater.oauthbearer.groups.claim.name": "groups",
          OAUTH + "sasl.jaas.config": jaas("OAUTHBEARER", unsecuredLoginStringClaim_sub="x"), OAUTH + "sasl.server.callback.handler.class":
          "org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler"}


def token(name, *groups):
    parts = ({"alg": "none"}, {"sub": name, "groups": groups, "iat": int(time.time()) - 60, "exp": time.time() + 600})
    return "".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") + "." for part in parts)


def session(console, name):
    """Returns the header of its cookie."""
    return {"Cookie": console.post("/api/login", {"user": name, "password": "secret"}).headers["Set-Cookie"].split(";")[0]}


def poll_until_refused(console, cookie, paths):
    """As tabs do, all at once."""
    with ThreadPoolExecutor(len(paths)) as pool:
        list(pool.map(lambda path: eventually("the session's end", lambda: console.as_user(None).get(path, cookie).status == 401), paths))


@unittest.skipUnless(SLAPD, "needs Debian's slapd and ldap-utils")
class Teams(Departure):
    @classmethod
    def setUpClass(cls):
        entries = directory_entries([*PEOPLE, "tabs"], TEAMS | {"team-b": ["eve", "tabs"]})
        cls.company = cls.enterClassContext(Company(BINARY, entries, QUICK | TOKENS))
        for team in "ab":
            cls.company.give_team(f"team-{team}", f"{team}.")
        cls.company.start_services(LOGIN)

    def deny(self, change, group, prefix):
        self.company.tool("acls", change, "--force", "--deny-principal", f"Group:{group}", "--operation", "All", "--topic", prefix,
                          "--group", f"connect-{prefix}", "--resource-pattern-type", "prefixed")

    def test_work_follows_its_owners_groups_and_pauses_when_she_leaves(self):
        packages = installed_packages()[:100]
        self.depart(packages)
        self.company.directory.change_member("delete", "analysts", user_dn("cat"))
        self.wait_for_pause("User:cat no longer has READ")
        self.assertEqual([code for code, _ in self.hand_over("dan")], [0, 0])
        eventually("the work", lambda: self.causes() == [None, None])
        self.deny("--add", "contractors", "a.")
        self.wait_for_pause("User:dan no longer has READ")
        eventually("the DENY in every service", lambda: self.statuses("dan") <= {403, 404})
        self.assertEqual(self.statuses("bob"), {200}, GUARDED)
        self.deny("--remove", "contractors", "a.")
        with self.company.stopped_directory():
            ok(self.company.services["rest"].post("/events/a.packages?key_field=package", packages[0]))
            self.wait_for_counts([*packages, packages[0]])
            refusal = eventually("the outage", lambda: (response := self.client("registry", "dan").get("/subjects")).status != 200 and response)
            self.assertEqual((refusal.status, "LDAP directory is unavailable" in refusal.text), (503, True), refusal)
            self.assertEqual(self.causes(), [None, None])
        eventually("the directory", lambda: self.statuses("dan") == {200})

    def sink(self, user, name):
        connect = self.company.services["connect"]
        self.company.services["rest"].post("/events/b.in", {})
        config = {"connector.class": "FileStreamSink", "topics": "b.in", "file": f"{self.company.files}/{name}/out"}
        create(connect.as_user(user), name, config)
        self.addCleanup(connect.delete, f"/connectors/{name}")
        wait_for_states(connect, name, "RUNNING", "RUNNING")
        return connect

    def test_a_deleted_scram_user_has_left_and_a_tokens_groups_give_its_work_no_right(self):
        sam = self.company.add_user("sam")
        self.company.allow("sam", "All", "--topic", "b.", "--group", "connect-b.", "--resource-pattern-type", "prefixed")
        eventually("the ACL", lambda: self.company.services["connect"].as_user(sam).get("/connectors/b.scram").status == 404)
        tom = token("tom", "team-b", "guests")
        refusal = self.company.services["connect"].as_user(tom).put(
            "/connectors/b.token/config", {"connector.class": "FileStreamSink", "topics": "b.in", "file": f"{self.company.files}/b.token/out"})
        self.assertEqual((refusal.status, "--owner Group:team-b" in refusal.text), (403, True), refusal)
        self.company.allow("tom", "All", "--topic", "b.", "--group", "connect-b.", "--resource-pattern-type", "prefixed")
        self.sink(tom, "b.token")
        connect = self.sink(sam, "b.scram")
        self.company.tool("configs", "--alter", "--user", "sam", "--delete-config", SCRAM)
        eventually("the list", lambda: ok(connect.get("/connectors?orphaned=true")) == ["b.scram"])
        wait_for_states(connect, "b.scram", "PAUSED", "PAUSED")
        self.assertEqual(status(connect, "b.token")["connector"]["state"], "RUNNING")  # the directory does not know tom either
        self.deny("--add", "guests", "b.")
        self.assertIn("User:tom no longer has", wait_for_states(connect, "b.token", "PAUSED", "PAUSED")["connector"]["trace"])
        self.company.add_user("sam")
        wait_for_states(connect, "b.scram", "RUNNING", "RUNNING")
        eventually("the list", lambda: ok(connect.get("/connectors?orphaned=true")) == [])

    def test_a_changed_password_fails_once_for_all_services_behind_the_console(self):
        console = self.company.services["console"]
        paths = ["/api/topics", "/api/proxy/registry/subjects", "/api/proxy/connect/connectors", "/api/proxy/sql/status"] * 2
        cookie = session(console, "tabs")
        self.assertEqual({console.as_user(None).get(path, cookie).status for path in paths}, {200})
        self.company.set_password("tabs", "new")
        poll_until_refused(console, cookie, paths)
        self.assertEqual(self.company.failed_binds("tabs"), 1)
        self.assertEqual(console.as_user(("tabs", "new")).get("/api/topics").status, 200)


@unittest.skipUnless(SLAPD, "needs Debian's slapd and ldap-utils")
class OtherLoginsWithTheDirectorysGroups(unittest.TestCase):
    def test_work_follows_the_entry_of_an_owner_who_has_one(self):
        settings = QUICK | TOKENS | {"highwater.oauthbearer.groups.claim.name": "", "highwater.ldap.groups.for": f"{SCRAM},OAUTHBEARER",
                                     "ldap.user.search.filter": "(sn=x)"}
        company = self.enterContext(Company(BINARY, directory_entries(["ann", "sam", "bob"], {"team": ["ann"], "guests": []}), settings))
        company.tool("topics", "--create", "--topic", "b.in")
        company.allow("*", "All", "--topic", "b.", "--group", "connect-b.", "--resource-pattern-type", "prefixed")
        company.tool("acls", "--add", "--deny-principal", "Group:guests", "--operation", "Read", "--topic", "b.in")
        connect = company.start("connect", LOGIN | cluster_settings("connect") | {"highwater.file.restricted.path": company.files})
        for name, user in ("b.robot", token("robot")), ("b.sam", company.add_user("sam")), ("b.bob", token("bob")):
            eventually("the login", lambda name=name, user=user: connect.as_user(user).get(f"/connectors/{name}").status == 404)
            create(connect.as_user(user), name, {"connector.class": "FileStreamSink", "topics": "b.in", "file": f"{company.files}/{name}/out"})
        company.directory.change(f"dn: {user_dn('sam')}\nchangetype: modify\nreplace: sn\nsn: disabled\n")
        company.directory.change_member("add", "guests", user_dn("bob"))
        self.assertIn("User:bob no longer has READ", wait_for_states(connect, "b.bob", "PAUSED", "PAUSED")["connector"]["trace"])
        eventually("the departure", lambda: "b.sam" in ok(connect.get("/connectors?orphaned=true")))
        self.assertEqual(ok(connect.get("/connectors?orphaned=true")), ["b.sam"])
        wait_for_states(connect, "b.robot", "RUNNING", "RUNNING")


@unittest.skipUnless(SLAPD, "needs Debian's slapd and ldap-utils")
class Logins(unittest.TestCase):
    """The broker remembers no refusal, so each failed login of a service shows in the directory."""

    CROWD = [f"user{index}" for index in range(100)]

    @classmethod
    def setUpClass(cls):
        entries = directory_entries(["ann", "bob", "JSmith", *cls.CROWD], {"team-a": ["ann", "bob"]})
        cls.company = company = cls.enterClassContext(Company(BINARY, entries, QUICK | {"highwater.ldap.refusal.cache.ms": 0}))
        company.give_team("team-a", "a.")
        company.tool("topics", "--create", "--topic", "a.in")
        plain_first = {"highwater.login.mechanisms": f"PLAIN,{SCRAM}"}
        cls.registry = company.start("registry", LOGIN | plain_first | {"highwater.login.outage.reads.ms": PATIENCE * 10_000})
        cls.console = company.start("console", LOGIN | {"highwater.login.refusal.ms": 0})

    def test_the_first_refusal_ends_every_session_with_that_password(self):
        cookie, idle = session(self.console, "ann"), session(self.console, "ann")
        tail = self.enterContext(self.console.as_user(None).open("POST", "/api/topics/a.in/tail", {}, cookie))
        self.assertEqual(tail.status, 200)
        self.company.set_password("ann", "new")
        poll_until_refused(self.console, cookie, ["/api/topics", "/api/groups", "/api/session"] * 2)
        tail.read()
        self.company.set_password("ann", "secret")  # a session that tried again would now succeed
        self.assertEqual([self.console.as_user(None).get("/api/session", each).status for each in (cookie, idle)], [401, 401])
        self.assertEqual(self.company.failed_binds("ann"), 1)
        eventually("a new login", lambda: self.console.as_user(("ann", "secret")).get("/api/topics").status == 200)

    def test_neither_a_users_clients_nor_her_requests_repeat_a_refused_password(self):
        rest = self.company.start("rest", {"schema.registry.url": "", "highwater.login.cache.ms": PATIENCE * 10_000})
        self.addCleanup(rest.kill)
        bob = rest.as_user(("bob", "secret"))
        paths = [f"/consumers/a.group/instances/{ok(bob.post('/consumers/a.group', {}))['instance_id']}" for _ in range(3)]
        self.company.set_password("bob", "new")
        with ThreadPoolExecutor() as pool:  # each consumer now opens its first connection
            list(pool.map(lambda path: bob.post(f"{path}/subscription", {"topics": ["a.in"]}) and bob.get(f"{path}/records"), paths))
        eventually("three checks of the login", lambda: self.assertEqual(bob.get("/topics").status, 401) or rest.output.count("Login of bob") >= 3)
        self.assertEqual(self.company.failed_binds("bob"), 1)

    def test_a_directory_that_hangs_delays_only_its_own_users(self):
        for service, path, name in ((self.registry, "/subjects", "sam"), (self.console, "/api/session", "sue")):
            user = self.company.add_user(name)
            eventually("the user", lambda name=name: name in self.company.tool("configs", "--describe", "--entity-type", "users"))
            code, _, waiting = served_beside_waiting_users(self.company, service, path, self.CROWD, user)
            self.assertEqual((code, waiting), (200, 100))

    def test_nor_does_it_delay_others_through_users_who_are_logged_in(self):
        console = self.company.start("console", LOGIN | {"highwater.login.cache.ms": PATIENCE * 10_000, "thread.pool.max": 2})
        self.addCleanup(console.kill)
        for user in [(name, "secret") for name in self.CROWD[:4]]:
            self.assertEqual(console.as_user(user).get("/api/session").status, 200)
        code, _, waiting = served_beside_waiting_users(self.company, console, "/api/topics", self.CROWD[:4], self.company.auth)
        self.assertEqual((code, waiting), (200, 4))  # their clients have yet to connect

    def test_a_user_learns_how_to_spell_her_name(self):
        self.assertIn("log in as JSmith", self.registry.as_user(("jsmith", "secret")).get("/subjects").text)
        self.assertIn("log in as JSmith", self.console.post("/api/login", {"user": "jsmith", "password": "secret"}).text)
        self.assertNotIn("JSmith", self.registry.as_user(("jsmith", "wrong")).get("/subjects").text)

    def test_with_the_setting_the_last_verdict_on_a_read_outlasts_the_cluster(self):
        user = self.company.add_user("reader")
        self.company.allow("reader", "All", "--topic", "kept")
        reader = self.registry.as_user(user)
        paths = [f"/schemas/ids/{ok(register(self.registry, 'kept-value', record('kept', n='int')))['id']}", "/metrics"]
        eventually("the ACL", lambda: [reader.get(path).status for path in paths] == [200, 403])
        self.assertEqual(self.console.as_user(user).get("/api/session").status, 200)
        self.company.broker.kill()
        self.addCleanup(lambda: (self.company.start_broker(), self.registry.wait_ready(), self.console.wait_ready()))
        eventually("the outage", lambda: "Kafka cluster is unavailable" in register(reader, "kept-value", record("kept", n="int")).text)
        eventually("the default", lambda: self.console.as_user(user).get("/api/session").status == 503)
        self.assertEqual([reader.get(path).status for path in (*paths, "/subjects/unasked-value/versions")], [200, 403, 503])
        self.assertEqual(self.registry.as_user(("reader", "wrong")).get(paths[0]).status, 503)


if __name__ == "__main__":
    unittest.main()
