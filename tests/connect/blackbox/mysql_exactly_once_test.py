"""The MySQL source with exactly-once support and transaction.boundary=connector."""

import json
import unittest

from tests.connect.support.mysql_capture import SETTINGS, CaptureTest, numbers
from tests.harness.connect.connect_api import cluster_settings, consume, produce
from tests.harness.paths import BINARY

ROWS = 300  # of 10 kB, which makes several batches
BOUNDARY = {"exactly.once.support": "required", "transaction.boundary": "connector"}
QUERY = "snapshot.select.statement.overrides"


class ConnectorBoundary(CaptureTest):
    binary = BINARY
    broker_settings = {"transaction.abort.timed.out.transaction.cleanup.interval.ms": "100"}

    @classmethod
    def start_worker(cls):
        return cls.platform.start("connect", cluster_settings("exact") | SETTINGS | {"exactly.once.source.support": "enabled"})

    def hold_snapshot(self, name, config):
        """Returns when rows of the table were sent. The snapshot then waits in a second table until the returned session ends."""
        gate = self.enterContext(self.database.session())
        gate.sql(f"""CREATE TABLE {name} (id int PRIMARY KEY, note text); INSERT INTO {name} SELECT n, repeat('a', 10000) FROM {numbers(ROWS)};
                     CREATE TABLE {name}_gate (id int); INSERT INTO {name}_gate VALUES (1); DO GET_LOCK('{name}', 0)""")
        waiting = {QUERY: f"shop.{name}_gate", f"{QUERY}.shop.{name}_gate": f"SELECT id FROM {name}_gate WHERE GET_LOCK(concat('{name}', left('', id)), 600)"}
        self.capture(name, f"shop.{name}.*", BOUNDARY | waiting | config)
        self.lab.wait("uncommitted rows", lambda: consume(self.lab.bootstrap, f"{name}.shop.{name}", "-c1", "-X", "isolation.level=read_uncommitted"))
        return gate

    def test_consumers_see_a_repeated_snapshot_once_and_each_transaction_whole(self):
        gate = self.hold_snapshot("whole", {})
        self.assertEqual(self.lab.consume("whole.shop.whole"), [])
        self.database.kill_sessions()
        gate.close()
        self.assertEqual(self.ids("whole", 1), list(range(1, ROWS + 1)))
        self.database.sql("UPDATE whole SET note = repeat('b', 10000)")
        self.database.kill_sessions()
        self.assertEqual([(operation, row["id"]) for operation, row in self.rows("whole", ROWS + 1)[ROWS:]], [("u", n) for n in range(1, ROWS + 1)])

    def test_a_snapshot_that_outlasts_the_transaction_names_the_setting(self):
        gate = self.hold_snapshot("slow", {"producer.override.transaction.timeout.ms": 1000})
        # It becomes visible when the broker has aborted the transaction.
        produce(self.lab.bootstrap, "slow.shop.slow", [json.dumps("later")])
        self.assertEqual(self.records("slow.shop.slow", 1), [(None, "later")])
        gate.close()
        self.wait_for_log("open for more than 1000 ms; raise producer.override.transaction.timeout.ms")


if __name__ == "__main__":
    unittest.main()
