"""This build takes over the work of HIGHWATER_EARLIER. In 1.0.0, no group owns work."""

import os
import unittest

from tests.harness.connect.connect_api import wait_for_states
from tests.harness.paths import BINARY
from tests.harness.security.ldap_platform import Company, directory_entries, installed_packages
from tests.harness.services import services_program
from tests.platform.interop.earlier_release import is_first_release
from tests.platform.support.ldap_scenarios import PEOPLE, TEAMS, Departure, eventually
from tests.platform.support.ldap_settings import LOGIN, QUICK

EARLIER = os.environ.get("HIGHWATER_EARLIER")


@unittest.skipUnless(EARLIER, "needs HIGHWATER_EARLIER")
class EarlierOwners(Departure):
    def upgrade_services(self):
        for verb in ("connect", "sql-server"):
            service = self.company.services[verb]
            service.stop()
            service.command[0] = services_program(BINARY, verb)
            service.start().wait_ready()

    def test_work_goes_to_a_group_after_an_upgrade_and_stays_within_its_rights(self):
        self.company = company = self.enterContext(Company(EARLIER, directory_entries(PEOPLE, TEAMS), QUICK))
        company.start_services(LOGIN)
        company.binary = BINARY  # only the servers are of the earlier release
        company.give_team("team-a", "a.")
        packages = installed_packages()[:60]
        self.start_pipeline(packages[:30])
        self.upgrade_services()
        # A broker of 1.0.0 does not tell that the group is in team-a.
        self.assertEqual([code for code, _ in self.hand_over("ann", "--to", "Group:analysts")], [1, 1] if is_first_release(EARLIER) else [0, 0])
        self.assertEqual([code for code, _ in self.hand_over("ann", "--to", "Group:team-a")], [0, 0])

        company.broker.stop()
        company.node.binary = BINARY
        company.start_broker()
        eventually("the new broker", lambda: [code for code, _ in self.hand_over("ann", "--to", "Group:analysts")] == [0, 0])
        company.remove_user("ann")
        self.post("bob", packages[30:])
        self.wait_for_counts(packages)
        self.assertEqual(wait_for_states(company.services["connect"], "a.sink", "RUNNING", "RUNNING")["owner"], "Group:analysts")
        company.tool("acls", "--add", "--deny-principal", "Group:team-a", "--operation", "Read", "--topic", "a.", "--resource-pattern-type", "prefixed")
        self.wait_for_pause("Group:analysts no longer has READ")
