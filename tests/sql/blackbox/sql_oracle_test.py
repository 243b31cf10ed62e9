"""Seeded queries on the live SQL server give PostgreSQL's results. tests/sql/interop/oracle.py runs more, and repeats one."""

import unittest

from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.paths import BINARY
from tests.sql.oracle.chains import Chain, run_together
from tests.sql.oracle.scenario import Arrival, Scenario

UNION_WITH_A_JOINED_SOURCE = 450  # a seed


@unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
class Oracle(unittest.TestCase):
    @classmethod
    def setUpClass(cls) -> None:
        cls.database = cls.enterClassContext(Postgres())

    def check(self, scenario: Scenario) -> None:
        outcome = scenario.run(BINARY, self.database)
        if outcome.failures:
            self.fail("\n".join(outcome.failures))
        self.assertLess(outcome.empty_results, outcome.queries / 5)

    def test_old_records_and_more_after_a_pause(self) -> None:
        self.check(Scenario(1, Arrival.PAUSED))

    def test_partitions_that_are_days_apart(self) -> None:
        self.check(Scenario(7, Arrival.SKEWED))

    def test_chains_of_queries(self) -> None:
        outcomes = list(run_together(BINARY, self.database, [Chain(seed) for seed in (*range(10), UNION_WITH_A_JOINED_SOURCE)]))
        if failures := [text for outcome in outcomes for text in outcome.failures]:
            self.fail("\n".join(failures))
        self.assertLess(sum(each.empty_results for each in outcomes), sum(each.queries for each in outcomes) / 5)


if __name__ == "__main__":
    unittest.main()
