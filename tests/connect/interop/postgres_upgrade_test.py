"""PostgreSQL sources of an earlier release continue from their offsets, also where 1.0.0 has failed.

HIGHWATER_EARLIER names the `highwater` of that release, with `highwater-services` beside it.
"""

import json
import os
import unittest

from tests.harness.connect.connect_api import offsets, status
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.postgres import Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.platform.interop.earlier_release import is_first_release

EARLIER = os.environ.get("HIGHWATER_EARLIER")


@unittest.skipUnless(EARLIER, "needs HIGHWATER_EARLIER")
class Upgrade(unittest.TestCase):
    def events(self, name, table, count):
        events = (json.loads(record["payload"])["payload"] for record in self.lab.wait_for_records(f"{name}.public.{table}", count))
        return [(event["op"], *(event["after"] or {}).values()) for event in events]

    def wait_for_offsets(self):
        end = int(self.database.run("SELECT pg_current_wal_lsn() - '0/0'"))
        for name in self.lab.names:
            self.lab.wait(f"the offset of {name}", lambda name=name: any(
                offset["lsn"] >= end and "snapshot_queue" not in offset for offset in offsets(self.lab.worker, name)))

    def test_connectors_continue_after_an_upgrade(self):
        self.database = self.enterContext(Postgres())
        new = self.enterContext(Platform(BINARY))
        old = self.enterContext(Platform(EARLIER, bootstrap=new.bootstrap))
        settings = worker_settings("upgrade") | {"offset.flush.interval.ms": 100}
        self.lab = Lab(new.bootstrap, old.start("connect", settings))
        self.database.run("""CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t VALUES (1, 1); CREATE PUBLICATION archive FOR TABLE t;
                             CREATE TABLE whole (id int PRIMARY KEY) PARTITION BY LIST (id); CREATE TABLE part PARTITION OF whole FOR VALUES IN (1);
                             CREATE TABLE rest PARTITION OF whole DEFAULT; INSERT INTO whole VALUES (1), (2)""")
        copy = {"skipped.operations": "none"}
        configs = {"plain": ("t", {}), "copied": ("t", copy), "archive": ("t", copy), "stopped": ("whole", copy | {"publish.via.partition.root": "true"})}
        configs = {name: self.database.source(name, f"public.{table}") | more | {"status.update.interval.ms": 100} for name, (table, more) in configs.items()}
        is_first, only_inserts = is_first_release(EARLIER), "ALTER PUBLICATION archive SET (publish = 'insert')"
        if is_first:  # later releases refuse a new copy of such a publication
            self.database.run(only_inserts)
        for name, config in configs.items():
            self.lab.create(name, config)
        self.wait_for_offsets()
        if is_first:
            self.database.run("DROP TABLE part")
            self.assertIn("has lost a partition", self.lab.wait_for_failure("stopped"))
            self.lab.remove("stopped")
        else:  # it would handle the lost partition, and leave nothing to this build
            self.database.run(only_inserts)
            self.lab.wait_for_trouble("archive", "leaves out updates and deletes")
            self.wait_for_offsets()
            self.lab.remove("stopped")
            self.database.run("DROP TABLE part")
        self.wait_for_offsets()
        self.lab.worker.stop()
        self.database.run("INSERT INTO t VALUES (2, 2); ALTER TABLE t RENAME a TO b")
        self.lab.worker = new.start("connect", settings)
        self.lab.create("stopped", configs["stopped"])
        self.assertEqual({name: status(self.lab.worker, name)["capture"]["mode"] for name in configs},
                         {name: "events" if name == "plain" else "copy" for name in configs})
        self.assertEqual(self.events("stopped", "whole", 4), [("r", 1), ("r", 2), ("t",), ("r", 2)])
        self.assertEqual(self.events("copied", "t", 4), [("r", 1, 1), ("c", 2, 2), ("r", 1, 1), ("r", 2, 2)])
        self.lab.wait_for_trouble("plain", "may have changed values of public.t")
        self.lab.wait_for_trouble("archive", "leaves out updates and deletes")


if __name__ == "__main__":
    unittest.main()
