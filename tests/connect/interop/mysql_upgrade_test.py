"""MySQL sources of an earlier release continue from their offsets, also where 1.0.0 has failed.

HIGHWATER_EARLIER names the `highwater` of that release, with `highwater-services` beside it.
"""

import json
import os
import unittest

from tests.harness.connect.connect_api import offsets, status
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.mysql import MySql
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.platform.interop.earlier_release import is_first_release

EARLIER = os.environ.get("HIGHWATER_EARLIER")


@unittest.skipUnless(EARLIER, "needs HIGHWATER_EARLIER")
class Upgrade(unittest.TestCase):
    def events(self, name, table, count):
        events = (json.loads(record["payload"])["payload"] for record in self.lab.wait_for_records(f"{name}.shop.{table}", count))
        return [(event["op"], *(event["after"] or {}).values()) for event in events]

    def wait_for_offsets(self):
        end = self.database.position()
        for name in self.lab.names:
            self.lab.wait(f"the offset of {name}", lambda name=name: any(
                (offset["file"], offset["pos"]) >= end and "snapshot_queue" not in offset for offset in offsets(self.lab.worker, name)))

    def test_connectors_continue_after_an_upgrade(self):
        self.database = self.enterContext(MySql("mysql"))
        new = self.enterContext(Platform(BINARY))
        old = self.enterContext(Platform(EARLIER, bootstrap=new.bootstrap))
        settings = worker_settings("upgrade") | {"offset.flush.interval.ms": 100}
        self.lab = Lab(new.bootstrap, old.start("connect", settings))
        self.database.sql("""CREATE TABLE t (id int PRIMARY KEY, a int); INSERT INTO t VALUES (1, 1); CREATE TABLE up (id int PRIMARY KEY); INSERT INTO up VALUES (1), (2);
                             CREATE TABLE child (id int PRIMARY KEY); INSERT INTO child VALUES (1), (2)""")
        cascade = "ALTER TABLE child ADD FOREIGN KEY (id) REFERENCES up (id) ON DELETE CASCADE"
        if is_first_release(EARLIER):  # later ones refuse a new copy of such a table
            self.database.sql(cascade)
        copy = {"skipped.operations": "none"}
        configs = {"plain": self.database.source("plain", "shop.t"), "linked": self.database.source("linked", "shop.child") | copy,
                   "stopped": self.database.source("stopped", "shop.t") | copy}
        for name, config in configs.items():
            self.lab.create(name, config)
        self.events("plain", "t", 1), self.events("stopped", "t", 1), self.events("linked", "child", 2)
        change = "ALTER TABLE t RENAME COLUMN a TO b; INSERT INTO t VALUES (2, 2)"
        if is_first_release(EARLIER):
            self.database.sql(change)
            self.assertIn("gtid_mode=ON", self.lab.wait_for_failure("stopped"))
            self.lab.remove("stopped")
        else:  # it would handle the change, and leave nothing to this build
            self.database.sql(cascade)
            self.wait_for_offsets()
            self.lab.remove("stopped")
            self.database.sql(change)
        self.wait_for_offsets()
        self.lab.worker.stop()
        self.lab.worker = new.start("connect", settings)
        self.lab.create("stopped", configs["stopped"])
        self.assertEqual({name: status(self.lab.worker, name)["capture"]["mode"] for name in configs},
                         {name: "events" if name == "plain" else "copy" for name in configs})
        self.assertEqual(self.events("stopped", "t", 4), [("r", 1, 1), ("c", 2, 2), ("r", 1, 1), ("r", 2, 2)])
        self.database.sql("INSERT INTO t VALUES (3, 3); DELETE FROM up WHERE id = 1")
        self.assertEqual(self.events("linked", "child", 4), [("r", 1), ("r", 2), ("t",), ("r", 2)])
        self.database.sql("TRUNCATE t")
        self.lab.wait_for_trouble("plain", "shop.t was truncated")


if __name__ == "__main__":
    unittest.main()
