"""What the tests of the MySQL source share: a server, a worker, and events as plain JSON."""

import json
import os
import unittest

from tests.harness.connect.connect_api import JSON, offsets, wait_for_states
from tests.harness.connect.connector_fixture import Lab
from tests.harness.databases.mysql import FLAVOR, MARIADB, MySql
from tests.harness.services import Platform

SETTINGS = {"key.converter": JSON, "key.converter.schemas.enable": "false", "value.converter": JSON, "value.converter.schemas.enable": "false",
            "offset.flush.interval.ms": 50}
COPY = {"highwater.copy": "true"}
EVENTS = {"highwater.copy": "false"}
DEFAULT_MODE = {"highwater.copy": None}  # for capture()
STRICT = {"event.converting.failure.handling.mode": "fail"}
IS_MARIADB = FLAVOR == "mariadb"


def numbers(count):
    """A derived table with the column n, from 1 to `count`, which is at most a million."""
    thousand = "(WITH RECURSIVE s(n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < 999) SELECT n FROM s)"
    return f"(SELECT a.n * 1000 + b.n + 1 AS n FROM {thousand} a, {thousand} b WHERE a.n <= {count // 1000} AND a.n * 1000 + b.n < {count}) numbers"


@unittest.skipUnless(MARIADB or not IS_MARIADB, "needs Debian's mariadb-server")
class CaptureTest(unittest.TestCase):
    """A connector has one name for itself, its topics' prefix and, by default, its table."""

    binary = None
    gtids = False
    broker_settings = {}

    @classmethod
    def setUpClass(cls):
        cls.database = cls.enterClassContext(MySql(gtids=cls.gtids))
        cls.platform = cls.enterClassContext(Platform(cls.binary, {"group.initial.rebalance.delay.ms": "0"} | cls.broker_settings))
        cls.lab = Lab(cls.platform.bootstrap, cls.start_worker())

    @classmethod
    def start_worker(cls):
        folder = cls.platform.folder
        files = {"offset.storage.file.filename": os.path.join(folder, "offsets"), "highwater.file.allowed.paths": folder}
        return cls.platform.start("connect", SETTINGS | files, alias="connect-standalone")

    def tearDown(self):
        self.lab.delete_all()

    def capture(self, name, tables=None, config=None, server=None):
        """An event stream, unless `config` chooses a mode or asks for truncate events."""
        settings = (server or self.database).source(name, tables or f"shop.{name}") | {"errors.retry.delay.max.ms": 100}
        settings |= COPY if (config or {}).get("skipped.operations") == "none" else EVENTS
        self.lab.create(name, {key: value for key, value in (settings | (config or {})).items() if value is not None})

    def stream(self, name, tables=None, config=None, server=None):
        """Returns when the snapshot is complete."""
        self.capture(name, tables, config, server)
        self.lab.wait(f"the snapshot of {name}", lambda: (offset := self.offset(name)) and "snapshot" not in offset)

    def remove(self, name):
        self.lab.remove(name)

    def stop(self, name):
        self.lab.worker.put(f"/connectors/{name}/stop")
        wait_for_states(self.lab.worker, name, "STOPPED")

    def resume(self, name):
        self.lab.worker.put(f"/connectors/{name}/resume")

    def set_offset(self, name, offset):
        self.stop(name)
        response = self.lab.worker.request("PATCH", f"/connectors/{name}/offsets", {"offsets": [{"partition": {"server": name}, "offset": offset}]})
        self.assertEqual(response.status, 200, response)

    def fails(self, name, *words):
        """Removes the connector."""
        trace = self.lab.wait_for_failure(name)
        for word in words:
            self.assertIn(word, trace)
        self.remove(name)

    def gaps(self, name):
        """The reasons in the status, by table."""
        found = {}
        for task in self.lab.worker.get(f"/connectors/{name}/status").json().get("tasks", []):
            for gap in task.get("gaps", []):
                found[gap["table"]] = found.get(gap["table"], "") + gap["reason"]
        return found

    def has_gap(self, name, table, *words):
        self.lab.wait(f"a gap of {table} with {words}", lambda: all(word in self.gaps(name).get(table, "") for word in words))

    def records(self, topic, count):
        """Pairs of key and value."""
        return [(json.loads(record["key"] or "null"), json.loads(record["payload"] or "null")) for record in self.lab.wait_for_records(topic, count)]

    def events(self, name, count, table=None):
        """`count` includes tombstones, and the result does not."""
        return [event for _, event in self.records(f"{name}.shop.{table or name}", count) if event]

    def rows(self, name, count, table=None):
        """Pairs of operation and new row."""
        return [(event["op"], event["after"]) for event in self.events(name, count, table)]

    def ids(self, name, count):
        return [row["id"] for _, row in self.rows(name, count)]

    def offset(self, name):
        return next(iter(offsets(self.lab.worker, name)), {})

    def wait_for_offset(self, name, server=None):
        """Until it covers all that the server has committed."""
        end = (server or self.database).position()
        self.lab.wait(f"the offset of {name}", lambda: ((offset := self.offset(name)).get("file", ""), offset.get("pos", 0)) >= end)

    def wait_for_rereads(self, name):
        """Until the tables that the committed statements call for are read."""
        self.wait_for_offset(name)
        self.lab.wait(f"the incremental snapshots of {name}", lambda: "snapshot_queue" not in self.offset(name))

    def wait_for_log(self, words):
        self.lab.wait(f"'{words}' in the log", lambda: words in self.lab.worker.output)
