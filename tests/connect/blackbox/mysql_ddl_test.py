"""The MySQL source's table definitions agree with MariaDB after random DDL. Longer runs and MySQL: tests/connect/support/mysql_ddl.py."""

import unittest

from tests.connect.support.mysql_ddl import compare, start
from tests.harness.databases.mysql import MARIADB


@unittest.skipUnless(MARIADB, "needs Debian's mariadb-server")
class RandomDdl(unittest.TestCase):
    def test_the_catalog_agrees_with_the_server(self):
        with start("mariadb") as server:
            statements, row_events = compare(server, seed=1, count=200)
        self.assertGreater(statements, 50)
        self.assertGreater(row_events, 20)


if __name__ == "__main__":
    unittest.main()
