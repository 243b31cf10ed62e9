"""This build continues the replacement of a table that an earlier release has left in the middle of its chunks.

HIGHWATER_EARLIER names the `highwater` of that release, with `highwater-services` beside it.
"""

import json
import os
import unittest

from tests.harness.connect.connect_api import offsets
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.mysql import MySql
from tests.harness.databases.postgres import Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.platform.interop.earlier_release import is_first_release

EARLIER = os.environ.get("HIGHWATER_EARLIER")
ROWS = 10_000
SHIFT = 100_000


@unittest.skipUnless(EARLIER, "needs HIGHWATER_EARLIER")
class Upgrade(unittest.TestCase):
    def setUp(self):
        if is_first_release(EARLIER):
            self.skipTest("1.0.0 replaces no table")

    def queue(self):
        return json.loads(next(iter(offsets(self.lab.worker, "copy")), {}).get("snapshot_queue", "{}"))

    def check_replacement(self, config, topic, replace_rows):
        """With chunks of one row, the earlier worker is stopped long before the end."""
        new = self.enterContext(Platform(BINARY))
        old = self.enterContext(Platform(EARLIER, bootstrap=new.bootstrap))
        settings = worker_settings("upgrade") | {"offset.flush.interval.ms": 100, "value.converter.schemas.enable": "false"}
        config |= {"highwater.copy": "true", "incremental.snapshot.chunk.size": 1}
        self.lab = Lab(new.bootstrap, old.start("connect", settings))
        self.lab.create("copy", config)
        self.lab.wait_for_records(topic, ROWS)
        replace_rows()
        self.lab.wait("a chunk", lambda: self.queue().get("last"))
        self.lab.worker.stop()
        self.lab.worker = new.start("connect", settings)
        self.assertIn("replacement", self.queue())
        self.lab.create("copy", config | {"incremental.snapshot.chunk.size": 1000})
        self.lab.wait("the last chunk", lambda: not self.queue())
        begin, *rows = self.lab.consume(topic)[ROWS:]
        self.assertEqual(json.loads(begin["payload"])["op"], "t")
        self.assertEqual([json.loads(row["payload"])["after"]["id"] for row in rows], list(range(SHIFT + 1, SHIFT + ROWS + 1)))
        first, last = (dict(zip(record["headers"][::2], record["headers"][1::2], strict=True)) for record in (begin, rows[-1]))
        self.assertEqual(first["__highwater.reread.begin"], last["__highwater.reread.end"])

    def test_postgres(self):
        database = self.enterContext(Postgres())
        database.run(f"CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, {ROWS})")
        self.check_replacement(database.source("copy", "public.t") | {"status.update.interval.ms": 100}, "copy.public.t",
                               lambda: database.run(f"ALTER TABLE t ALTER id TYPE int USING id + {SHIFT}"))

    def test_mysql(self):
        database = self.enterContext(MySql())
        for table, shift in (("t", 0), ("fresh", SHIFT)):
            rows = ", ".join(f"({shift + number})" for number in range(1, ROWS + 1))
            database.sql(f"CREATE TABLE {table} (id int PRIMARY KEY); INSERT INTO {table} VALUES {rows}")
        self.check_replacement(database.source("copy", "shop.t"), "copy.shop.t", lambda: database.sql("RENAME TABLE t TO former, fresh TO t"))


if __name__ == "__main__":
    unittest.main()
