"""Connectors move from Debezium to our source and back, with their offsets and schema history topics, and each change arrives once.

Columns change while each side runs and while neither does, so each needs the definitions that the other has recorded.
"""

import argparse
import contextlib
import json

from tests.harness import downloads
from tests.harness.apache.apache_connect import START_SECONDS, ApacheWorker
from tests.harness.connect.connect_api import offsets, wait_for_states
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.mysql import MySql
from tests.harness.paths import BINARY
from tests.harness.services import Platform

SERVERS = {"mysql-gtids": ("mysql", True), "mysql-files": ("mysql", False), "mariadb": ("mariadb", True)}


class Capture:
    """A connector, and the events that its table's topic must have."""

    def __init__(self, name, database):
        self.name, self.database, self.table = name, database, name.replace("-", "_")
        self.columns, self.last_id, self.changes = ["c0"], 0, 0
        database.sql(f"CREATE TABLE {self.table} (id int PRIMARY KEY, c0 varchar(20)); INSERT INTO {self.table} VALUES (0, 'old')")
        self.expected = [("r", {"id": 0, "c0": "old"})]

    def create(self, lab):
        lab.create(self.name, self.database.source(self.name, f"shop.{self.table}") | {
            "schema.history.internal.kafka.topic": f"{self.name}-history", "schema.history.internal.kafka.bootstrap.servers": lab.bootstrap,
            "heartbeat.interval.ms": 200, "tombstones.on.delete": "false", "highwater.copy": "false"})

    def write(self):
        """One transaction."""
        kept, deleted = ({"id": self.last_id + n} | {column: f"{column} é {self.last_id}" for column in self.columns} for n in (1, 2))
        self.last_id += 2
        values = ", ".join(f"({', '.join(repr(value) for value in row.values())})" for row in (kept, deleted))
        self.database.sql(f"""BEGIN; INSERT INTO {self.table} ({", ".join(kept)}) VALUES {values}; DELETE FROM {self.table} WHERE id = {deleted["id"]};
                              UPDATE {self.table} SET {self.columns[0]} = 'new' WHERE id = {kept["id"]}; COMMIT""")
        self.expected += [("c", kept), ("c", deleted), ("d", deleted), ("u", kept | {self.columns[0]: "new"})]

    def alter(self):
        """Applying one of these twice, or not at all, gives wrong rows."""
        self.changes += 1
        old, renamed, added = self.columns[0], f"r{self.changes}", f"c{self.changes}"
        self.database.sql(f"ALTER TABLE {self.table} CHANGE {old} {renamed} varchar(20), ADD {added} varchar(20) CHARACTER SET latin1 FIRST")
        self.columns = [added, renamed, *self.columns[1:]]

    def change(self):
        self.write()
        self.alter()
        self.write()

    def check(self, lab):
        def events():
            values = [json.loads(record["payload"])["payload"] for record in lab.consume(f"{self.name}.shop.{self.table}")]
            found = [(event["op"], event["after"] or event["before"]) for event in values]
            return self.expected[-1] in found and found

        found = lab.wait(f"the events of {self.name}", events, START_SECONDS, 0.5)
        assert found == self.expected, f"{self.name}: {[event for event in found if found.count(event) != self.expected.count(event)]} are too many, of {len(found)}"

    def stop(self, lab):
        """Once the offset is after the last transaction; Debezium's gets there with a heartbeat."""
        end = self.database.position()
        lab.wait(f"the offset of {self.name}", lambda: any((offset["file"], offset["pos"]) >= end for offset in offsets(lab.worker, self.name)), START_SECONDS, 0.5)
        lab.worker.put(f"/connectors/{self.name}/stop")
        wait_for_states(lab.worker, self.name, "STOPPED")


def run(lab, resumed, created):
    for capture in resumed:
        lab.names.append(capture.name)
        lab.worker.put(f"/connectors/{capture.name}/resume")
    for capture in created:
        capture.create(lab)
    captures = resumed + created
    for step in (Capture.check, lambda capture, _: capture.change(), Capture.check, Capture.stop):
        for capture in captures:
            step(capture, lab)
    lab.worker.stop()
    for capture in captures:
        capture.change()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--jars", required=True)
    arguments = parser.parse_args()
    with contextlib.ExitStack() as stack:
        servers = {name: stack.enter_context(MySql(*kind)) for name, kind in SERVERS.items()}
        platform = stack.enter_context(Platform(arguments.binary, {"group.initial.rebalance.delay.ms": "0"}))
        settings = worker_settings("handover")

        def debezium():
            return Lab(platform.bootstrap, ApacheWorker(platform, arguments.jars, settings | {"plugin.path": downloads.installed("debezium-mysql")}))

        old, new = ([Capture(f"{origin}-{name}", server) for name, server in servers.items()] for origin in ("debezium", "highwater"))
        run(debezium(), [], old)
        run(Lab(platform.bootstrap, platform.start("connect", settings)), old, new)
        run(debezium(), old + new, [])
        run(Lab(platform.bootstrap, platform.start("connect", settings)), old + new, [])
    events = sum(len(capture.expected) - 8 for capture in old + new)
    print(f"{', '.join(SERVERS)}: Debezium {downloads.DEBEZIUM}, Highwater, Debezium, Highwater; {events} events arrived once")


if __name__ == "__main__":
    main()
