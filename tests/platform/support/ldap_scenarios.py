"""What ldap_services_test.py runs in small and tests/platform/interop/ldap in full."""

import collections
import json
import select
import time
import unittest
from contextlib import ExitStack, closing

from tests.harness.connect.connect_api import create, lines_in, status, wait_for_states
from tests.harness.schema_registry import ok, record, register
from tests.harness.security.ldap_platform import basic
from tests.harness.waiting import PATIENCE, until

# A route of each service that needs a right on the topics of team a.
GUARDED = {"registry": "/subjects/a.packages-value/versions", "rest": "/topics/a.packages/partitions", "connect": "/connectors/a.sink",
           "sql-server": "/status/table/A_SECTIONS/create", "console": "/api/topics/a.packages"}
TEAMS = {"team-a": ["bob", "analysts"], "analysts": ["ann", "cat", "dan"], "contractors": ["dan"], "team-b": ["eve"]}
PEOPLE = ["ann", "bob", "cat", "dan", "eve"]
# So that users wait for a frozen directory for as long as it is frozen.
PATIENT_BROKER = {f"{key}.timeout{unit}": PATIENCE * 1000 for key, unit in (
    ("ldap.com.sun.jndi.ldap.connect", ""), ("ldap.com.sun.jndi.ldap.read", ""), ("highwater.login", ".ms"))}
PATIENT_SERVICE = {"highwater.login.request.timeout.ms": PATIENCE * 1000, "highwater.login.socket.connection.setup.timeout.ms": PATIENCE * 1000}
QUERY = "CTAS_A_SECTIONS_1"


def eventually(what, attempt):
    return until(PATIENCE, what, lambda: time.sleep(0.05) or attempt())


def wait_until_idle(process):
    def ticks():
        with open(f"/proc/{process.process.pid}/stat", encoding="utf-8") as file:
            return sum(map(int, file.read().rpartition(")")[2].split()[11:13]))

    def is_idle():
        before = ticks()
        time.sleep(0.3)
        return ticks() - before <= 1

    until(PATIENCE, "an idle process", is_idle)


def served_beside_waiting_users(company, service, path, users, scram_user):
    """With the directory frozen, each of `users` sends a request. Once they only wait, the SCRAM user sends her first.

    Returns her status, her seconds, and how many of the others were still waiting then.
    """
    with company.frozen_directory(), ExitStack() as stack:
        waiting = [stack.enter_context(closing(service.connect())) for _ in users]
        for connection in waiting:
            connection.request("GET", "/healthz")  # so that later bytes on the socket are the response, not a session ticket
            connection.getresponse().read()
        for count, (connection, name) in enumerate(zip(waiting, users, strict=True), 1):
            connection.request("GET", path, headers={"Authorization": basic((name, "secret"))})
            if count % 10 == 0 or count == len(users):  # the broker closes a TLS handshake that waits 10 s behind others
                wait_until_idle(service)
        begun = time.monotonic()
        response = service.as_user(scram_user).get(path)
        seconds, poll = time.monotonic() - begun, select.poll()
        for connection in waiting:
            poll.register(connection.sock, select.POLLIN)
        return response.status, seconds, len(waiting) - len(poll.poll(0))


class Departure(unittest.TestCase):
    """Needs `company` with TEAMS and all services. Team a has the prefix `a.`."""

    def client(self, verb, name):
        return self.company.services[verb].as_user((name, "secret"))

    def statuses(self, name):
        return {self.client(verb, name).get(path).status for verb, path in GUARDED.items()}

    def post(self, name, packages):
        ok(self.client("rest", name).post("/events/a.packages?key_field=package", "".join(json.dumps(package) + "\n" for package in packages)))

    def counts(self):
        return {row["NAME"]: row["TOTAL"] for row in map(json.loads, lines_in(f"{self.company.files}/a.sink/out"))}

    def wait_for_counts(self, packages):
        expected = collections.Counter(package["section"] for package in packages)
        eventually("every section's count", lambda: self.counts() == expected)

    def query(self):
        return ok(self.company.services["sql-server"].post("/ksql", {"ksql": f"EXPLAIN {QUERY};"}))[0]["queryDescription"]

    def causes(self):
        """Why the query and the connector are paused."""
        connector = status(self.company.services["connect"], "a.sink")
        is_paused = {job["state"] for job in (connector["connector"], *connector["tasks"])} == {"PAUSED"}
        query = self.query()
        return [query["holdReason"] if query["phase"] == "PAUSED" else None, connector["connector"].get("trace") if is_paused else None]

    def wait_for_pause(self, cause):
        eventually(f"a pause because of '{cause}'", lambda: all(cause in (found or "") for found in self.causes()))

    def command(self, name, verb, *arguments):
        url = self.company.services["connect" if verb == "connector" else "sql-server"].url
        done = self.company.command(verb, *arguments, "--url", url, "--user", f"{name}:secret", "--cacert", self.company.ca)
        return done.returncode, done.stdout + done.stderr

    def hand_over(self, name, *arguments):
        return [self.command(name, "sql", "hand-over", QUERY, *arguments), self.command(name, "connector", "hand-over", "a.sink", *arguments)]

    def start_pipeline(self, packages):
        """As ann, who is in the team through a nested group."""
        eventually("the ACLs", lambda: self.client("console", "ann").post("/api/topics", {"name": "a.packages", "partitions": 2}).status == 200)
        ok(register(self.client("registry", "ann"), "a.packages-value", record("Package", package="string", section="string")))
        self.post("ann", packages)
        ok(self.client("sql-server", "ann").post("/ksql", {"ksql": """SET 'auto.offset.reset' = 'earliest';
            CREATE STREAM a_packages WITH (KAFKA_TOPIC='a.packages', VALUE_FORMAT='AVRO');
            CREATE TABLE a_sections WITH (KAFKA_TOPIC='a.sections', VALUE_FORMAT='JSON') AS
              SELECT section, AS_VALUE(section) AS name, COUNT(*) AS total FROM a_packages GROUP BY section;"""}))
        create(self.client("connect", "ann"), "a.sink",
               {"connector.class": "FileStreamSink", "topics": "a.sections", "file": f"{self.company.files}/a.sink/out"})
        self.wait_for_counts(packages)

    def depart(self, packages):
        """Returns for how many seconds after ann's removal she still had access, and her work still ran. A slow look adds nothing to them."""
        company, (first, second) = self.company, (packages[:len(packages) // 2], packages[len(packages) // 2:])
        sql, connect = company.services["sql-server"], company.services["connect"]
        self.start_pipeline(first)
        self.assertEqual((self.statuses("bob"), self.statuses("eve") - {404}), ({200}, {403}))

        company.remove_user("ann")
        begun, seconds = time.monotonic(), {"access": 0.0, "work": 0.0}

        def look():
            elapsed = time.monotonic() - begun
            lasts = {"access": self.statuses("ann") != {401}, "work": not all("ann has left" in (c or "") for c in self.causes())}
            seconds.update({name: elapsed for name in seconds if lasts[name]})
            return not any(lasts.values())

        eventually("the departure", look)
        before = lines_in(f"{company.files}/a.sink/out")
        self.post("bob", second)
        eventually("the lists", lambda: ok(connect.get("/connectors?orphaned=true")) and ok(sql.get("/highwater/owners?orphaned=true")))
        self.assertRegex(self.command("bob", "connector", "list", "--orphaned")[1], r"a\.sink +sink +PAUSED .* User:ann\n")
        self.assertRegex(self.command("bob", "sql", "owners", "--orphaned")[1], rf"{QUERY} +User:ann +User:ann has left")
        self.assertEqual([ok(self.client("connect", "eve").get("/connectors?orphaned=true")), ok(self.client("sql-server", "eve").get("/highwater/owners"))],
                         [[], []])
        with company.stopped_directory():
            for service in (sql, connect):
                service.stop()
                service.start().wait_ready()
            self.wait_for_pause("ann has left")
            self.assertEqual([sql.post("/ksql", {"ksql": f"RESUME {QUERY};"}).status, connect.put("/connectors/a.sink/resume").status], [403, 403])
        eventually("the directory", lambda: self.statuses("bob") == {200})
        for name, arguments, words in (("eve", (), "User:eve needs"), ("admin", ("--to", "User:eve"), "User:eve needs"),
                                       ("admin", ("--to", "User:ann"), "neither in the LDAP directory"), ("bob", ("--to", "User:cat"), "ALTER on the cluster")):
            for code, text in self.hand_over(name, *arguments):
                self.assertEqual((code, words in text), (1, True), text)
        self.assertEqual(lines_in(f"{company.files}/a.sink/out"), before)

        self.assertEqual([code for code, _ in self.hand_over("admin", "--to", "User:cat")], [0, 0])
        self.wait_for_counts(packages)
        lines = lines_in(f"{company.files}/a.sink/out")
        self.assertEqual(len(lines), len(set(lines)))  # a count is repeated if either has lost its position
        self.assertEqual((self.query()["creator"], wait_for_states(connect, "a.sink", "RUNNING", "RUNNING")["owner"]), ("User:cat", "User:cat"))
        self.assertEqual([ok(connect.get("/connectors?orphaned=true")), ok(sql.get("/highwater/owners?orphaned=true"))], [[], []])
        for service, name in ((sql, QUERY), (connect, "a.sink")):
            self.assertRegex(service.output, rf'user="User:admin" .*action="HAND OVER" object="{name} from User:ann to User:cat" outcome=done')
            self.assertRegex(service.output, r'user="User:admin" .*action="HAND OVER" object=".* to User:eve" outcome=denied')
        return seconds["access"], seconds["work"]
