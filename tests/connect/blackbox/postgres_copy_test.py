"""A small run of the copy oracle in tests/connect/support/postgres_copy.py."""

import unittest

from tests.connect.support.postgres_copy import check_copies
from tests.harness.databases.pgbouncer import PGBOUNCER
from tests.harness.databases.postgres import PROGRAMS
from tests.harness.paths import BINARY


@unittest.skipUnless(PROGRAMS and PGBOUNCER, "needs Debian's postgresql and pgbouncer")
class Copy(unittest.TestCase):
    def test_both_copies_equal_the_original_after_kills(self):
        print(check_copies(BINARY, seed=1, victims=["worker", "pooler", "sessions"], transactions=40, large_bytes=20_000))


if __name__ == "__main__":
    unittest.main()
