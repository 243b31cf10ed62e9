"""Schemas, signed SQL commands, the owners of work and exported files of earlier releases keep their meaning. tests/fixtures/record/teams.py
has their content."""

import json
import shutil
import unittest
from pathlib import Path

from tests.fixtures.record import owners, teams
from tests.harness.connect.connect_api import status, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.releases import FIRST, unpack
from tests.harness.schema_registry import dump, ok, record, register
from tests.harness.security.ldap_platform import Company
from tests.harness.security.ldap_server import SLAPD
from tests.harness.waiting import PATIENCE, until


class RestoredCompany(Company):
    """Its directory lacks the team `gone`."""

    def __init__(self, release: str, archive: str = "teams") -> None:
        self.release, self.archive = release, archive
        super().__init__(BINARY, teams.entries("pay", "shop"), teams.BROKER)

    def set_up(self) -> None:
        super().set_up()
        shutil.rmtree(self.node.data)
        unpack(self.release, self.archive, self.folder)


@unittest.skipUnless(SLAPD, "needs Debian's slapd and ldap-utils")
class FirstRelease(unittest.TestCase):
    release = FIRST
    maxDiff = None

    @classmethod
    def setUpClass(cls) -> None:
        cls.company = cls.enterClassContext(RestoredCompany(cls.release))
        cls.company.tool("acls", "--add", "--deny-principal", "Group:shop", "--operation", "Write", "--topic", "shop.out", "--topic", "shop.gen")
        cls.services = teams.start_services(cls.company)

    def test_the_registry_has_the_same_schemas_and_gives_no_id_twice(self) -> None:
        registry, recorded = self.services["registry"], json.loads(Path(self.company.folder, "schemas.json").read_text())
        self.assertEqual(dump(registry), recorded)
        self.assertEqual(ok(register(registry, "new", record("New")))["id"], 7)

    def test_work_runs_unless_its_owner_has_left_or_lost_a_right(self) -> None:
        connect, sql = self.services["connect"], self.services["sql-server"]

        def work_of(team: str) -> list[dict]:
            return [status(connect, f"{team}.gen"), *(query for query in ok(sql.get("/highwater/owners")) if f"{team.upper()}_OUT" in query["id"])]

        for team, cause in (("gone", teams.owner_of("gone", self.release)), ("shop", "no longer has WRITE")):
            until(PATIENCE, f"the hold of {team}", lambda team=team, cause=cause: [cause in (work.get("problem") or {}).get("cause", "") for work in work_of(team)] == [True] * 2)
        wait_for_states(connect, "pay.gen", "RUNNING", "RUNNING")
        self.assertEqual([work["owner"] for work in work_of("pay")], [teams.owner_of("pay", self.release)] * 2)
        ok(sql.post("/ksql", {"ksql": "INSERT INTO pay_in VALUES (2);"}))
        until(PATIENCE, "the new result", lambda: {json.loads(line)["N"] for line in self.company.committed("pay.out").splitlines()} == {1, 2})

    def test_its_exported_file_changes_nothing(self) -> None:
        done = self.company.command("apply", f"{self.company.folder}/exported.yaml", "--dry-run", "--output", "json", *teams.options(self.company, self.services, self.release))
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertEqual(json.loads(done.stdout)["changes"], [])


class Release110(FirstRelease):
    release = "1.1.0"


@unittest.skipUnless(SLAPD, "needs Debian's slapd and ldap-utils")
class UncheckedOwners(unittest.TestCase):
    def test_a_user_is_checked_once_the_services_may_list_acls_and_a_super_user_is_not(self) -> None:
        company = self.enterContext(RestoredCompany("1.3.0", "owners"))
        company.allow("service", "Describe", "--cluster")
        for name in owners.USERS:
            company.tool("acls", "--add", "--deny-principal", f"User:{name}", "--operation", "Write", "--topic", f"{name}.out", "--topic", f"{name}.gen")
        sql, connect = owners.start_services(company)

        def work_of(name: str) -> list[dict]:
            return [status(connect, f"{name}.gen"), *(query for query in ok(sql.get("/highwater/owners")) if f"{name.upper()}_OUT" in query["id"])]

        causes = [f"User:ann no longer has WRITE on topic ann.{topic}." for topic in ("gen", "out")]
        until(PATIENCE, "the hold of Ann's work", lambda: [(work.get("problem") or {}).get("cause") for work in work_of("ann")] == causes)
        wait_for_states(connect, "admin.gen", "RUNNING", "RUNNING")
        self.assertEqual([(work["owner"], work.get("problem")) for work in work_of("admin")], [("User:admin", None)] * 2)
        ok(sql.post("/ksql", {"ksql": "INSERT INTO admin_in VALUES (1);"}))
        until(PATIENCE, "the result", lambda: company.committed("admin.out").split() == ['{"N":1}'])


if __name__ == "__main__":
    unittest.main(verbosity=2)
