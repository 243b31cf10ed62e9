"""A small run of the copy oracle in tests/connect/support/mysql_copy.py."""

import unittest

from tests.connect.support.mysql_copy import check_copy
from tests.harness.databases.mysql import MARIADB
from tests.harness.paths import BINARY


@unittest.skipUnless(MARIADB, "needs Debian's mariadb-server")
class Copy(unittest.TestCase):
    def test_the_copy_equals_the_original_after_kills_and_a_failover(self):
        print(check_copy(BINARY, seed=3, victims=["sessions", "server", "failover"], transactions=40, large_bytes=20_000))


if __name__ == "__main__":
    unittest.main()
