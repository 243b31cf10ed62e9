"""Generated queries over captured tables give PostgreSQL's answers, as pull queries and as views under changes."""

import unittest

from tests.sql.generated.columns import FAMILIES
from tests.sql.generated.run import GeneratedQueries, Options
from tests.sql.support.postgres_port import needs_psql

# Lower it when a refusal goes.
MAX_REFUSED_SHARE = 0.005


@needs_psql
class Generated(GeneratedQueries):
    def test_answers_equal_those_of_postgresql(self):
        # A libc locale would have to be compiled first.
        families = [it for it in FAMILIES if it not in ("libc", "numeric")]
        self.capture(Options(seed=1, queries=600, views=20, families=families))
        self.run_generated()
        self.assertEqual(self.report.differences, [])
        self.assertGreater(self.report.counts["pull with rows"], 300, self.report)
        self.assertLessEqual(self.report.refused_share(), MAX_REFUSED_SHARE, self.report)


if __name__ == "__main__":
    unittest.main()
