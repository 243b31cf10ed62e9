"""The times that the manual states for a departure and for a directory that hangs, with the whole package index."""


from tests.harness.paths import BINARY
from tests.harness.security.ldap_platform import Company, directory_entries, package_index
from tests.platform.support.ldap_scenarios import PATIENT_BROKER, PATIENT_SERVICE, PEOPLE, TEAMS, Departure, eventually, served_beside_waiting_users

CROWD = [f"user{index}" for index in range(100)]
PATHS = {"registry": "/subjects", "rest": "/topics", "connect": "/connectors", "sql-server": "/info", "console": "/api/topics"}
SLACK = 3  # for tasks to stop


class DefaultTimes(Departure):
    @classmethod
    def setUpClass(cls):
        cls.company = cls.enterClassContext(Company(BINARY, directory_entries(PEOPLE + [f"{each}-{verb}" for each in CROWD for verb in PATHS], TEAMS), PATIENT_BROKER))
        for team in "ab":
            cls.company.give_team(f"team-{team}", f"{team}.")
        cls.company.start_services(PATIENT_SERVICE)

    def test_a_removed_user_loses_her_access_and_her_work_pauses(self):
        packages = package_index()
        access, work = self.depart(packages)
        print(f"\n{len(packages)} packages; no access after {access:.1f} s, work paused after {work:.1f} s")
        self.assertLess(access, 15 + SLACK)
        self.assertLess(work, 72 + SLACK)

    def test_a_scram_user_is_served_while_the_directory_hangs(self):
        for verb, path in PATHS.items():
            name, service = f"scram-{verb}", self.company.services[verb]
            user = self.company.add_user(name)
            eventually("the user", lambda name=name: name in self.company.tool("configs", "--describe", "--entity-type", "users"))
            eventually("the directory", lambda service=service, path=path: service.as_user(("eve", "secret")).get(path).status == 200)
            crowd = [f"{each}-{verb}" for each in CROWD]
            status, seconds, waiting = served_beside_waiting_users(self.company, service, path, crowd, user)
            print(f"\n{verb}: served after {seconds:.2f} s while {waiting} were waiting")
            self.assertEqual((status, waiting), (200, 100))
