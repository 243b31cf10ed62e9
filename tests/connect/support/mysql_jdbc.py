"""One server and one worker for tests of the JDBC connectors: MariaDB, or MySQL with HIGHWATER_MYSQL_FLAVOR=mysql."""

import unittest

from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.mysql import MARIADB, MySql
from tests.harness.databases.postgres import PASSWORD
from tests.harness.services import Platform


@unittest.skipUnless(MARIADB, "needs Debian's mariadb-server")
class JdbcTest(unittest.TestCase):
    binary = ""

    @classmethod
    def setUpClass(cls):
        # The server is lenient, and is not in UTC.
        cls.database = cls.enterClassContext(MySql(options=["--sql-mode=", "--default-time-zone=+02:00", "--max-allowed-packet=128K"]))
        cls.platform = platform = cls.enterClassContext(Platform(cls.binary))
        cls.lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("jdbc") | {"highwater.file.allowed.paths": platform.folder}))
        cls.database.sql(f"""CREATE USER reader IDENTIFIED BY '{PASSWORD}'; GRANT SELECT ON shop.* TO reader;
                             CREATE USER writer IDENTIFIED BY '{PASSWORD}'; GRANT SELECT, INSERT, UPDATE, DELETE ON shop.* TO writer""")

    def tearDown(self):
        self.lab.delete_all()
        self.assertNotIn(PASSWORD, self.lab.worker.output)
