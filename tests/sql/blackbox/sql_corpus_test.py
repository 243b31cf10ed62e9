"""The part of the SQL corpus that needs a server: tests/fixtures/sql/corpus/server.sql, through the shell."""

import re
import subprocess
import unittest
from pathlib import Path

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.databases.postgres import PASSWORD, PROGRAMS, USER, Postgres
from tests.harness.paths import BINARY, FIXTURES
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE

CORPUS = (FIXTURES / "sql/corpus/server.sql").read_text(encoding="utf-8")
BROKER = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}


@unittest.skipUnless(PROGRAMS, "PostgreSQL is not installed")
class SqlCorpus(unittest.TestCase):
    def test_each_statement_prints_what_the_corpus_expects(self):
        platform = self.enterContext(Platform(BINARY, BROKER))
        registry = platform.start("registry")
        worker = platform.start("connect", cluster_settings("corpus") | {"value.converter": "io.confluent.connect.avro.AvroConverter",
                                                                         "value.converter.schema.registry.url": registry.url})
        server = platform.start("sql-server", {"ksql.schema.registry.url": registry.url, "ksql.connect.url": worker.url,
                                               "ksql.streams.state.dir": f"{platform.folder}/state", "ksql.streams.commit.interval.ms": 50})
        Path(platform.folder, "script.sql").write_text("SHOW TYPES;")
        database = self.enterContext(Postgres())
        database.run("CREATE TABLE orders (id int PRIMARY KEY)")
        for group in CORPUS.replace("//localhost/shop", f"//{USER}:{PASSWORD}@127.0.0.1:{database.port}/postgres").split("\n\n"):
            with self.subTest(group.splitlines()[0]):
                done = subprocess.run([BINARY, "sql", "--url", server.url, "-e", group], cwd=platform.folder, capture_output=True, text=True,
                                      timeout=PATIENCE)
                self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
                expectations = re.findall(r"(?m)^-->(!?) (.*)", group)
                self.assertTrue(expectations)
                for negated, pattern in expectations:
                    (self.assertNotRegex if negated else self.assertRegex)(done.stdout, pattern)


if __name__ == "__main__":
    unittest.main()
