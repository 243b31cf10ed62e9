"""A worker between a private PostgreSQL and MariaDB, for tests of `highwater connector verify`. No source has a signal table or topic."""

import json
import os
import subprocess
import unittest

from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.mysql import MARIADB, MySql
from tests.harness.databases.postgres import PASSWORD, PROGRAMS, Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE


@unittest.skipUnless(PROGRAMS and MARIADB, "needs Debian's postgresql and mariadb-server")
class VerifyTest(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.postgres, cls.mysql = cls.enterClassContext(Postgres()), cls.enterClassContext(MySql())
        cls.platform = cls.enterClassContext(Platform(BINARY))
        cls.lab = Lab(cls.platform.bootstrap, cls.platform.start("connect", worker_settings("verify")))
        cls.environment = os.environ | {"HIGHWATER_CONNECT_URL": cls.lab.worker.url, "PATH": f"{os.path.dirname(os.path.abspath(BINARY))}:{os.environ['PATH']}"}

    def tearDown(self):
        failures = {name: failure for name in self.lab.names if (failure := self.lab.failure(name))}
        self.lab.delete_all()
        self.assertEqual(failures, {})
        self.assertNotIn(PASSWORD, self.lab.worker.output)

    def capture(self, name, tables=None, **config):
        self.lab.create(name, self.postgres.source(name, tables or f"public.{name}") | {"status.update.interval.ms": 100} | config)

    def command(self, sink, *options):
        return subprocess.Popen([BINARY, "connector", "verify", sink, "-o", "json", *options], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                                env=self.environment)

    def verify(self, sink, *options, process=None):
        """The result and the findings of each table."""
        process = process or self.command(sink, *options)
        try:
            output, errors = process.communicate(timeout=PATIENCE)
        except subprocess.TimeoutExpired:
            process.kill()
            process.communicate()
            self.fail(f"{self.lab.worker.get(f'/connectors/{sink}/verification').text}\n{self.lab.worker.output[-3000:]}")
        self.assertEqual([line for line in errors.splitlines() if not line.startswith("Still ")], [])
        self.assertNotIn(PASSWORD, output)
        tables = {table["name"]: (table["result"], *table["findings"]) for table in json.loads(output)}
        self.assertEqual(process.returncode, int(any(result[0] != "equal" for result in tables.values())))
        return tables

    def result(self, sink, *options):
        (result,) = self.verify(sink, *options).values()
        return result
