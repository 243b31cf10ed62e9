"""Two teams keep their work in their own files. The package index passes through a mirror, and each team's query and connector."""

import collections
import json
import unittest
from pathlib import Path

from tests.harness.connect.connect_api import create, lines_in, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.schema_registry import ok
from tests.harness.security.ldap_platform import Company, directory_entries, package_index
from tests.harness.services import Platform, write_properties
from tests.harness.wire.sasl_client import jaas
from tests.platform.support.ldap_scenarios import eventually
from tests.platform.support.ldap_settings import LOGIN, QUICK

AUTHORS, COLLEAGUES = {"pay": "ann", "shop": "eve"}, {"pay": "bob", "shop": "fay"}
GROUPS = {"pay": ["pay-developers"], "pay-developers": ["ann", "bob"], "shop": ["eve", "fay"], "platform": ["oli"]}
KINDS = "topics,settings,groups,schemas,connectors,sql"


def rights_of(team, *guests):
    acls = [{"principal": f"User:{name}", "allow": ["Read"], "topic": f"{team}.sections"} for name in guests]
    acls += [{"principal": f"Group:{team}", "allow": ["All"], kind: name, "pattern": "prefixed"}
             for kind, name in (("topic", f"{team}."), ("group", f"{team}."), ("group", f"connect-{team}."))]
    return {"scope": [f"{team}.*"], "acls": acls, "groups": {}}  # only an operator may list the groups that have settings


class TwoTeams(unittest.TestCase):
    def setUp(self):
        self.company = self.enterContext(Company(BINARY, directory_entries(["ann", "bob", "eve", "fay", "oli"], GROUPS), QUICK))
        self.source = self.enterContext(Platform(BINARY))
        self.company.tool("acls", "--add", "--allow-principal", "Group:platform", "--operation", "All", "--cluster", "--topic", "*", "--group", "*")
        for team in AUTHORS:
            self.company.give_team(team, f"{team}.")
        self.services = self.company.start_services(LOGIN)
        self.connect, self.sql = self.services["connect"], self.services["sql-server"]

    def run_as(self, user, verb, *arguments, code=0):
        login = self.company.client | {"sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas("PLAIN", username=user, password="secret")}
        done = self.company.command(verb, *arguments, "--command-config", write_properties(f"{self.company.folder}/{user}.properties", login))
        self.assertEqual(done.returncode, code, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def apply(self, user, state, *arguments):
        path = Path(self.company.folder, "state.yaml")
        path.write_text(json.dumps(state, indent=1), encoding="utf-8")
        return self.run_as(user, "apply", str(path), *arguments, "-b", self.company.bootstrap, "--registry", self.services["registry"].url,
                           "--connect", self.connect.url, "--sql", self.sql.url)

    def sink(self, name, topic):
        return {"connector.class": "FileStreamSink", "topics": topic, "file": f"{self.company.files}/{name}/out"}

    def lasting_work(self, team):
        """It declares no topic, although the mirror and the query write to some in its scope."""
        return {"scope": [f"{team}.*"], "owner": f"Group:{team}", "topics": {}, "groups": {}, "schemas": {},
                "connectors": {f"{team}.sink": {"config": self.sink(f"{team}.sink", f"{team}.sections")}},
                "sql": [{"statements": f"""SET 'auto.offset.reset' = 'earliest';
                    CREATE SOURCE STREAM {team}_packages (package STRING, section STRING) WITH (KAFKA_TOPIC='{team}.packages', VALUE_FORMAT='JSON');
                    CREATE TABLE {team}_sections WITH (KAFKA_TOPIC='{team}.sections') AS
                      SELECT section, AS_VALUE(section) AS name, COUNT(*) AS total FROM {team}_packages GROUP BY section;"""}]}

    def with_trials(self, team):
        state = self.lasting_work(team)
        state["topics"] = {f"{team}.old": {"partitions": 1}}
        state["groups"] = {f"{team}.old": {"config": {"share.auto.offset.reset": "earliest"}}}
        state["schemas"] = {f"{team}.old-value": {"versions": [{"schema": '"string"'}]}}
        state["connectors"][f"{team}.old"] = {"config": self.sink(f"{team}.old", f"{team}.sections")}
        state["sql"][0]["statements"] += f"CREATE STREAM {team}_libs WITH (KAFKA_TOPIC='{team}.libs') AS SELECT * FROM {team}_packages WHERE section = 'libs';"
        return state

    def objects(self):
        """Everything in the cluster, as the super user sees it."""
        return {*(f"topic {name}" for name in self.company.tool("topics", "--list").split()),
                *(f"connector {name}" for name in ok(self.connect.get("/connectors"))),
                *(f"query {each['id']}" for each in ok(self.sql.get("/highwater/owners"))),
                *(f"subject {name}" for name in ok(self.services["registry"].get("/subjects"))),
                *(f"settings of {team}.old" for team in AUTHORS if "earliest" in self.company.tool("configs", "--describe", "--group", f"{team}.old")),
                *(f"guest of {team}" for team in AUTHORS if f"User:{team}-guest" in self.company.tool("acls", "--list"))}

    def produce(self, packages):
        for team in AUTHORS:
            self.source.tool("produce", f"{team}.packages", input="".join(json.dumps(package) + "\n" for package in packages))

    def wait_for_counts(self, packages):
        expected = collections.Counter(package["section"] for package in packages)
        for team in AUTHORS:
            path = f"{self.company.files}/{team}.sink/out"
            eventually(f"the counts of {team}", lambda path=path: {row["NAME"]: row["TOTAL"] for row in map(json.loads, lines_in(path))} == expected)

    def test_each_prunes_only_its_own_and_the_work_outlasts_its_authors(self):
        packages = package_index()
        third = len(packages) // 3
        self.produce(packages[:third])
        source = write_properties(f"{self.source.folder}/source", {"bootstrap.servers": self.source.bootstrap})
        self.run_as("oli", "mirror", "create", "index", "--source", source, "--topics", r".*\.packages", "--owner", "Group:platform", "--url", self.connect.url)
        for team, author in AUTHORS.items():
            self.apply("oli", rights_of(team, f"{team}-guest"))
            self.apply(author, self.with_trials(team))
        self.wait_for_counts(packages[:third])

        for team, author in AUTHORS.items():
            before = self.objects()
            print(self.apply(author, self.lasting_work(team), "--prune", KINDS, "--yes"), self.apply("oli", rights_of(team), "--prune", "acls,groups", "--yes"))
            (libs,) = [name for name in before if name.startswith(f"query CSAS_{team.upper()}_LIBS")]
            kept = before - {f"topic {team}.old", f"topic {team}.libs", f"connector {team}.old", libs, f"subject {team}.old-value",
                             f"settings of {team}.old", f"guest of {team}"}
            self.assertEqual(len(before) - len(kept), 7)
            self.assertEqual(self.objects(), kept)
        self.produce(packages[third:2 * third])
        self.wait_for_counts(packages[:2 * third])

        for user, name in (("ann", "pay.own"), ("eve", "shop.own"), ("oli", "pay.operator")):
            create(self.connect.as_user((user, "secret")), name, self.sink(name, name.split(".")[0] + ".sections") | {"highwater.restricted": "true"})
            self.company.remove_user(user)
            self.assertIn(f"User:{user} has left", wait_for_states(self.connect, name, "PAUSED", "PAUSED")["problem"]["cause"])
            self.connect.delete(f"/connectors/{name}")
        for service in (self.connect, self.sql):
            service.stop()
            service.start().wait_ready()
        self.produce(packages[2 * third:])
        self.wait_for_counts(packages)
        statuses = [entry["status"] for entry in ok(self.connect.get("/connectors?expand=status")).values()] + ok(self.sql.get("/highwater/owners"))
        self.assertEqual(sorted((each["owner"], each.get("problem")) for each in statuses),
                         [(f"Group:{name}", None) for name in ("pay", "pay", "platform", "shop", "shop")])
        for team, colleague in COLLEAGUES.items():
            lines = lines_in(f"{self.company.files}/{team}.sink/out")
            self.assertEqual(len(lines), len(set(lines)))  # a count is repeated if the query or the sink has lost its position
            self.assertIn("No changes.", self.apply(colleague, self.lasting_work(team), "--prune", KINDS, "--yes"))
        print(f"{len(packages)} packages were counted by both teams")
