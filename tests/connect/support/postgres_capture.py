"""What the tests of the PostgreSQL source share: a server, a worker, and events as plain JSON."""

import json
import os
import subprocess
import unittest

from tests.harness.connect.connect_api import JSON, offsets, status, wait_for_states
from tests.harness.connect.connector_fixture import Lab
from tests.harness.databases.postgres import PROGRAMS, Postgres, unprivileged_folder
from tests.harness.servers import free_port
from tests.harness.services import Platform

SETTINGS = {"key.converter": JSON, "key.converter.schemas.enable": "false", "value.converter": JSON, "value.converter.schemas.enable": "false",
            "offset.flush.interval.ms": 100}
COPY = {"highwater.copy": "true"}
EVENTS = {"highwater.copy": "false"}
DEFAULT_MODE = {"highwater.copy": None}  # for capture()
STRICT = {"event.converting.failure.handling.mode": "fail"}


def large(seed):
    """An SQL expression for a text that is stored out of line."""
    return f"(SELECT string_agg(md5(n || '{seed}'), '') FROM generate_series(1, 300) n)"


class Copy(Postgres):
    """The files of a stopped server, with its slots. It is not started."""

    def __init__(self, original):
        self.folder, self.port, self.server = unprivileged_folder(), free_port(), None
        subprocess.run(["cp", "-a", f"{original.folder}/data", self.folder], check=True)

    def follow(self, conninfo=""):
        """Starts it as a standby."""
        with open(f"{self.folder}/data/postgresql.auto.conf", "a", encoding="utf-8") as file:
            file.write(f"primary_conninfo = '{conninfo}'\n")
        subprocess.run(["cp", "-a", "postgresql.auto.conf", "standby.signal"], check=True, cwd=f"{self.folder}/data")
        self.start()


@unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")
class CaptureTest(unittest.TestCase):
    """A connector has one name for itself, its slot, its publication and its topics' prefix."""

    binary = None

    @classmethod
    def setUpClass(cls):
        cls.database = cls.enterClassContext(Postgres())
        cls.platform = platform = cls.enterClassContext(Platform(cls.binary))
        files = {"offset.storage.file.filename": os.path.join(platform.folder, "offsets"), "highwater.file.allowed.paths": platform.folder}
        cls.lab = Lab(platform.bootstrap, platform.start("connect", SETTINGS | files, alias="connect-standalone"))

    def tearDown(self):
        self.lab.delete_all()

    def capture(self, name, tables=None, config=None, server=None):
        """An event stream, unless `config` chooses a mode or asks for truncate events."""
        settings = (server or self.database).source(name, tables or f"public.{name}") | {"errors.retry.delay.max.ms": 100, "status.update.interval.ms": 100}
        settings |= COPY if (config or {}).get("skipped.operations") == "none" else EVENTS
        self.lab.create(name, {key: value for key, value in (settings | (config or {})).items() if value is not None})

    def stream(self, name, tables=None, config=None):
        self.capture(name, tables, config)
        self.wait_for_offset(name)

    def stop(self, name):
        self.lab.worker.put(f"/connectors/{name}/stop")
        wait_for_states(self.lab.worker, name, "STOPPED")

    def resume(self, name, offset=None):
        if offset:
            response = self.lab.worker.request("PATCH", f"/connectors/{name}/offsets", {"offsets": [{"partition": {"server": name}, "offset": offset}]})
            self.assertEqual(response.status, 200, response)
        self.lab.worker.put(f"/connectors/{name}/resume")

    def gaps(self, name):
        """The reasons, by table."""
        found = {}
        for task in status(self.lab.worker, name)["tasks"]:
            for gap in task.get("gaps", []):
                found[gap["table"]] = found.get(gap["table"], "") + gap["reason"]
        return found

    def wait_for_gap(self, name, table, words=""):
        return self.lab.wait(f"a gap of {table} with '{words}'", lambda: words in (reasons := self.gaps(name).get(table, "")) and reasons)

    def drop_idle_slots(self):
        """For a class that needs more slots than the server has. One of an ending task may still become active."""
        self.database.run("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE NOT active", check=False)

    def records(self, topic, count):
        """Pairs of key and value."""
        return [(json.loads(record["key"] or "null"), json.loads(record["payload"] or "null")) for record in self.lab.wait_for_records(topic, count)]

    def rows(self, name, count, table=None):
        """Pairs of operation and new row, without tombstones."""
        return [(event["op"], event["after"]) for _, event in self.records(f"{name}.public.{table or name}", count) if event]

    def offset(self, name):
        return next((offset for offset in offsets(self.lab.worker, name) if "lsn" in offset), {})

    def wait_for_log(self, words):
        self.lab.wait(f"'{words}' in the log", lambda: words in self.lab.worker.output)

    def wait_for_offset(self, name, server=None):
        """Until it covers all that the server has committed."""
        end = int((server or self.database).run("SELECT pg_current_wal_lsn() - '0/0'"))
        self.lab.wait(f"the offset of {name}", lambda: self.offset(name).get("lsn", 0) >= end)

    def wait_for_slot(self, name, active, server=None):
        query = f"SELECT 1 FROM pg_replication_slots WHERE slot_name = '{name}' AND active = {active}"
        self.lab.wait(f"the slot {name} being active: {active}", lambda: (server or self.database).rows(query))
