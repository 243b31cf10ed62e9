"""Runs the histories of histories.py through Debezium on Apache's worker and through our source on ours, both with their default settings, on one
server. Our source must not stop on a history that Debezium survives. Five histories share a connector, so a failure of Debezium's counts only for the
history whose table its error names, and any failure of ours counts unless Debezium has failed on the same table."""

import argparse
import contextlib
import re
import sys
import time

from tests.connect.support.histories import History
from tests.connect.support.history_copies import FIRST_MARKER, MySqlServer, PostgresServer
from tests.harness import downloads
from tests.harness.apache.apache_connect import ApacheWorker
from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until

PER_CONNECTOR, STEPS = 5, 32


class Side:
    """A worker, whose connector NAME_N captures the group N of histories, and its table N_end."""

    def __init__(self, name, lab, database, groups):
        self.name, self.lab, self.database, self.groups, self.failures = name, lab, database, groups, {}
        for number, group in enumerate(groups):
            tables = [f"{table.name}{'_[0-9]+' * history.is_sharded}" for history in group for table in history.tables] + [f"end_{number}"]
            config = database.server.source(f"{name}_{number}", ",".join(f"{database.schema}.{table}" for table in tables))
            if database.is_postgres:
                config["publication.autocreate.mode"] = "all_tables"  # Debezium's default
            else:
                config |= {"schema.history.internal.kafka.topic": f"{name}_{number}-history", "schema.history.internal.kafka.bootstrap.servers": lab.bootstrap}
            lab.create(f"{name}_{number}", config | {"highwater.copy": "false"})

    def wait_for(self, mark):
        """Until each connector has sent that row, or has failed."""
        for number in range(len(self.groups)):
            name = f"{self.name}_{number}"

            def is_done(name=name, number=number):
                if failure := self.lab.failure(name):
                    self.failures[number] = failure
                return failure or any(mark in (record["payload"] or "") for record in self.lab.consume(f"{name}.{self.database.schema}.end_{number}")) or time.sleep(0.5)

            until(10 * PATIENCE, f"{mark} of {name}", is_done)

    def stopped(self):
        """The names of histories, with the errors. A connector's name stands for one that the error does not name."""
        return {history: trace for number, trace in self.failures.items()
                for history in set(re.findall(r"\b(h\d+)[ab]", trace)) or [f"connector {number}"]}


def check(database, labs, seeds):
    """Returns a summary, and our errors on what Debezium has survived."""
    histories = [History(seed, database.is_postgres) for seed in seeds]
    groups = [histories[first:first + PER_CONNECTOR] for first in range(0, len(histories), PER_CONNECTOR)]

    def mark(text):
        database.run([f"INSERT INTO end_{number} VALUES ('{text}')" for number in range(len(groups))])

    database.run([f"CREATE TABLE end_{number} (mark varchar(20) PRIMARY KEY)" for number in range(len(groups))])
    database.run([sql for history in histories for sql in (*(sql for table in history.tables for sql in table.create()), *database.prepare(history), *history.first_rows())])
    mark("the snapshot")
    sides = [Side(name, lab, database, groups) for name, lab in labs.items()]
    steps = [sql for _ in range(STEPS) for history in histories for sql in history.step()]
    steps += [sql for history in histories for table in history.tables for sql in table.markers(FIRST_MARKER).values()]
    for side in sides:
        side.wait_for("the snapshot")
        assert not side.failures, f"{side.name}: {side.failures}"
    database.run(steps)
    mark("the end")
    for side in sides:
        side.wait_for("the end")
    if database.is_postgres:
        # Our source finds DDL in the catalog, and a new task compares that before it streams.
        for name in labs["ours"].names:
            labs["ours"].worker.post(f"/connectors/{name}/tasks/0/restart")
        mark("the restart")
        sides[1].wait_for("the restart")
    theirs, ours = (side.stopped() for side in sides)
    for lab in labs.values():
        lab.delete_all()
    ddl = sum(sql.startswith(("ALTER", "TRUNCATE", "RENAME", "DROP", "CREATE")) for sql in steps)
    summary = f"{len(seeds)} histories with {len(steps)} statements, {ddl} of them DDL; Debezium {downloads.DEBEZIUM} stopped on {len(theirs)}, ours on {len(ours)}"
    return summary + "".join(f"\n  Debezium, {name}: {trace.partition('Caused by: ')[2][:200]}" for name, trace in theirs.items()), {
        name: trace for name, trace in ours.items() if name not in theirs or not name.startswith("h")}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--jars", required=True)
    parser.add_argument("--servers", nargs="+", default=["postgres", "mysql"], choices=["postgres", "mariadb", "mysql"])
    parser.add_argument("--seeds", type=int, nargs="+", default=range(1, 51))
    given, has_faults = parser.parse_args(), False
    for flavor in given.servers:
        with contextlib.ExitStack() as stack:
            database = (PostgresServer if flavor == "postgres" else MySqlServer)(stack, flavor)
            platform = stack.enter_context(Platform(given.binary))
            plugins = downloads.installed("debezium" if database.is_postgres else "debezium-mysql")
            apache = ApacheWorker(platform, given.jars, worker_settings("theirs") | {"plugin.path": plugins, "offset.flush.interval.ms": 5000})
            labs = {"theirs": Lab(platform.bootstrap, apache), "ours": Lab(platform.bootstrap, platform.start("connect", worker_settings("ours")))}
            summary, faults = check(database, labs, given.seeds)
        print(f"{flavor}: {summary}", *(f"  only ours, {name}: {trace}" for name, trace in faults.items()), sep="\n", flush=True)
        has_faults |= bool(faults)
    return has_faults


if __name__ == "__main__":
    sys.exit(main())
