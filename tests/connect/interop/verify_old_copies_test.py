"""Builds before 1.0.0 left three kinds of wrong copies while their tasks were RUNNING. After an upgrade, `connector verify` must find and repair each.

HIGHWATER_EARLIER names the `highwater` of a release, with `highwater-services` beside it. It lacks those faults, so each case leads it to write the same events.
"""

import json
import os
import subprocess
import unittest

from tests.harness.connect.connect_api import wait_for_states
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.mysql import MySql
from tests.harness.databases.postgres import Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE

EARLIER = os.environ.get("HIGHWATER_EARLIER")
SIGNALS = {"signal.enabled.channels": "kafka"}


@unittest.skipUnless(EARLIER, "needs HIGHWATER_EARLIER")
class OldCopies(unittest.TestCase):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.postgres, cls.mysql = cls.enterClassContext(Postgres()), cls.enterClassContext(MySql("mysql", gtids=True))
        cls.platform = cls.enterClassContext(Platform(BINARY))
        cls.old = cls.enterClassContext(Platform(EARLIER, bootstrap=cls.platform.bootstrap))

    def setUp(self):
        self.settings = worker_settings(self.id().rpartition(".")[2]) | {"consumer.metadata.max.age.ms": 200}
        self.lab = Lab(self.platform.bootstrap, self.old.start("connect", self.settings))
        self.addCleanup(lambda: self.lab.worker.stop())

    def upgrade(self):
        self.lab.worker.stop()
        self.lab.worker = self.platform.start("connect", self.settings)

    def verify(self, *options):
        done = subprocess.run([BINARY, "connector", "verify", "copy", "-o", "json", "--url", self.lab.worker.url, *options], capture_output=True, text=True,
                              timeout=PATIENCE, check=False)
        self.assertEqual([line for line in done.stderr.splitlines() if not line.startswith("Still ")], [])
        return [(table["result"], *(finding for finding in table["findings"] if "reports a gap" not in finding)) for table in json.loads(done.stdout)]

    def wait_for_rows(self, table, rows):
        self.lab.wait(f"{table} = {rows}", lambda: self.postgres.rows(f"SELECT * FROM {table} ORDER BY id") == rows)

    def test_columns_that_the_schema_history_has_swapped(self):
        self.mysql.sql("CREATE TABLE goods (id int PRIMARY KEY, price int, cost int)")
        source = self.mysql.source("swap", "shop.goods") | SIGNALS
        self.lab.create("source", source)
        self.lab.wait("the snapshot", lambda: "Reading the binlog" in self.lab.worker.output)
        # Those builds believed a CREATE TABLE IF NOT EXISTS that had changed nothing, so their history had another order too.
        self.mysql.sql("SET sql_log_bin = 0; ALTER TABLE goods MODIFY cost int AFTER id; SET sql_log_bin = 1; INSERT INTO goods (id, price, cost) VALUES (1, 100, 60)")
        self.lab.create("copy", self.postgres.change_event_sink("goods") | {"topics": "swap.shop.goods"})
        self.wait_for_rows("goods", [{"id": 1, "price": 60, "cost": 100}])
        self.lab.worker.put("/connectors/source/stop")
        wait_for_states(self.lab.worker, "source", "STOPPED")
        stored = self.lab.worker.get("/connectors/source/offsets").json()
        del stored["offsets"][0]["offset"]["history_filter"]  # which their offsets lack
        self.assertEqual(self.lab.worker.request("PATCH", "/connectors/source/offsets", stored).status, 200)
        self.upgrade()
        self.lab.worker.put("/connectors/source/resume")
        self.lab.wait_for_trouble("source", "snapshot.mode=recovery")
        self.lab.create("source", source | {"snapshot.mode": "recovery"})
        self.lab.worker.post("/connectors/source/restart?includeTasks=true")
        wait_for_states(self.lab.worker, "source", "RUNNING", "RUNNING")
        self.assertEqual(self.verify(), [("different", "id=1: differs in cost, price")])
        self.assertEqual(self.verify("--repair"), [("equal", "id=1: differs in cost, price (repaired)")])
        self.assertEqual(self.postgres.rows("TABLE goods"), [{"id": 1, "price": 100, "cost": 60}])
        self.mysql.sql("UPDATE goods SET price = 110")
        self.assertEqual(self.verify(), [("equal",)])

    def test_two_tables_that_shared_a_topic(self):
        self.mysql.sql("".join(f"CREATE TABLE {name} (id int PRIMARY KEY, n int); INSERT INTO {name} VALUES (1, {n});" for n, name in enumerate(["用户", "订单"])))
        source = self.mysql.source("names", "shop.订单,shop.用户") | SIGNALS
        self.lab.create("source", source | {"highwater.incomplete.tables": ".*"})
        self.lab.create("copy", self.postgres.change_event_sink("${topic}") | {"topics.regex": r"names\.shop\..*"})
        self.wait_for_rows("names_shop___", [{"id": 1, "n": 1}])
        self.upgrade()
        wait_for_states(self.lab.worker, "source", "RUNNING", "RUNNING")
        self.assertEqual(self.verify(), [("different", "several tables write rows with the same key to names_shop___",
                                          "id=1: rows with this key: 2 in the source, 1 in the copy")])
        self.lab.create("source", source | {"topic.naming.strategy": "io.debezium.schema.DefaultUnicodeTopicNamingStrategy"})
        self.assertEqual([(result[0], result[-1]) for result in self.verify("--repair", "--table", "shop.订单", "--table", "shop.用户")],
                         2 * [("equal", "id=1: missing in the copy (repaired)")])
        self.assertEqual([self.postgres.rows(f"TABLE names_shop_{name}") for name in ("_u7528_u6237", "_u8ba2_u5355")], [[{"id": 1, "n": 0}], [{"id": 1, "n": 1}]])

    def test_rows_that_a_deferrable_key_has_lost(self):
        # Those builds did not order the events by a DEFERRABLE key, and no release does by message.key.columns.
        self.postgres.run("CREATE TABLE moved (id int NOT NULL, n int); ALTER TABLE moved REPLICA IDENTITY FULL; INSERT INTO moved VALUES (1, 1), (2, 2), (3, 3)")
        source = self.postgres.source("moved", "public.moved") | SIGNALS | {"status.update.interval.ms": 100}
        self.lab.create("source", source | {"message.key.columns": "public.moved:id"})
        self.lab.create("copy", self.postgres.change_event_sink("moved_copy") | {"topics": "moved.public.moved"})
        self.wait_for_rows("moved_copy", [{"id": n, "n": n} for n in (1, 2, 3)])
        self.postgres.run("UPDATE moved SET id = id + 1")
        self.wait_for_rows("moved_copy", [{"id": 4, "n": 3}])
        self.postgres.run("ALTER TABLE moved ADD PRIMARY KEY (id) DEFERRABLE")
        self.lab.create("source", source)
        self.upgrade()
        self.assertEqual(self.verify(), [("different", "id=2: missing in the copy", "id=3: missing in the copy")])
        self.assertEqual(self.verify("--repair")[0][0], "equal")
        self.assertEqual(self.postgres.rows("TABLE moved_copy ORDER BY id"), self.postgres.rows("TABLE moved ORDER BY id"))


if __name__ == "__main__":
    unittest.main()
