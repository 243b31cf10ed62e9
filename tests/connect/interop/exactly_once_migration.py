"""Exactly-once sources with finished signals move from Apache's worker with Debezium 3.6 and back, under writes, and each event arrives once.

The last transaction before each move is large, and the second move to our worker finds the sources idle.
All sources but `mysql` have transaction metadata. That one ends with a DDL statement before it is idle.
"""

import argparse
import collections
import concurrent.futures
import contextlib
import functools
import json
import threading
from collections.abc import Callable, Iterator
from typing import Any

from tests.connect.support.migrations import Migration
from tests.harness import downloads
from tests.harness.apache.apache_connect import START_SECONDS, ApacheWorker
from tests.harness.connect.connect_api import offsets
from tests.harness.connect.connector_fixture import PLAIN, Lab, worker_settings
from tests.harness.databases.mysql import MySql
from tests.harness.databases.postgres import Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform, write_properties

SERVERS: dict[str, Callable[[], Any]] = {"postgres": Postgres, "mysql": lambda: MySql("mysql", True), "mysql-files": lambda: MySql("mysql"),
                                         "mariadb": lambda: MySql("mariadb"),
                                         "mysql-compressed": lambda: MySql("mysql", True, ["--binlog-transaction-compression=ON"])}
STILL_ROWS = 5
SNAPSHOT_MEMBERS = {"incremental_snapshot_collections", "snapshot_queue"}


class Source:
    """A connector. Its table `busy` is written, and signals read its table `still`."""

    def __init__(self, name: str, database: Any) -> None:
        self.name, self.database = name, database
        self.is_postgres = isinstance(database, Postgres)
        self.sql, self.schema = (database.run, "public") if self.is_postgres else (database.sql, "shop")
        self.last_id, self.reads = 0, 1
        self.expected: list[tuple[str, int]] = []
        self.sql("CREATE TABLE busy (id int PRIMARY KEY, n int); CREATE TABLE still (id int PRIMARY KEY);"
                 "CREATE TABLE signals (id varchar(64) PRIMARY KEY, type varchar(32), data varchar(2048));"
                 f"INSERT INTO still VALUES {', '.join(f'({n})' for n in range(STILL_ROWS))}")

    def create(self, lab: Lab) -> None:
        settings = {"exactly.once.support": "required", "signal.enabled.channels": "source,kafka", "signal.data.collection": f"{self.schema}.signals",
                    "signal.kafka.topic": f"{self.name}-signal", "signal.kafka.bootstrap.servers": lab.bootstrap, "signal.poll.interval.ms": 500,
                    "provide.transaction.metadata": str(self.name != "mysql").lower()}
        if not self.is_postgres:
            settings |= {"include.schema.changes": "true"}
            settings |= {"schema.history.internal.kafka.topic": f"{self.name}-history", "schema.history.internal.kafka.bootstrap.servers": lab.bootstrap}
        tables = ",".join(f"{self.schema}.{table}" for table in ("busy", "still", "signals"))
        lab.create(self.name, self.database.source(self.name, tables) | PLAIN | settings)

    def write(self, rows: int = 3) -> None:
        """One transaction."""
        ids = range(self.last_id + 1, self.last_id + rows + 1)
        self.last_id += rows
        # After a vacuum, only an index scan updates the rows in the order of their ids.
        plan = "SET LOCAL enable_seqscan = off; SET LOCAL enable_bitmapscan = off;" if self.is_postgres else ""
        self.sql(f"BEGIN; {plan} INSERT INTO busy VALUES {', '.join(f'({n}, 0)' for n in ids)}; DELETE FROM busy WHERE id = {ids[0]};"
                 f"UPDATE busy SET n = 1 WHERE id > {ids[0]}; COMMIT")
        self.expected += [("c", n) for n in ids] + [("d", ids[0])] + [("u", n) for n in ids[1:]]

    def events(self, lab: Lab, table: str) -> list[tuple[str, int]]:
        """Those that are committed."""
        values = [json.loads(record["payload"]) for record in lab.consume(f"{self.name}.{self.schema}.{table}") if record["payload"]]
        return [(event["op"], (event["after"] or event["before"])["id"]) for event in values]

    def signal(self, lab: Lab) -> None:
        """Signals run in order, so an earlier one that ran again would be counted."""
        self.reads += 1
        lab.produce(f"{self.name}-signal", [(self.name, {"type": "execute-snapshot", "data": {"data-collections": [f"{self.schema}.still"]}})])
        self.await_reads(lab)

    def await_reads(self, lab: Lab) -> None:
        lab.wait(f"read {self.reads} of {self.name}", lambda: len(self.events(lab, "still")) >= self.reads * STILL_ROWS, START_SECONDS, 0.5)

        def has_ended() -> bool:
            self.write()  # Debezium's offset changes only with an event
            return not any(SNAPSHOT_MEMBERS & set(offset) for offset in offsets(lab.worker, self.name))

        lab.wait(f"the end of the read of {self.name}", has_ended, START_SECONDS, 0.5)

    def alterations(self, lab: Lab) -> int:
        return sum("before the move" in json.loads(record["payload"])["ddl"] for record in lab.consume(self.name))

    def check(self, lab: Lab) -> None:
        self.write(500)
        found = lab.wait(f"the events of {self.name}", lambda: self.expected[-1] in (events := self.events(lab, "busy")) and events, START_SECONDS, 0.5)
        repeated, lost = (collections.Counter(one) - collections.Counter(other) for one, other in ((found, self.expected), (self.expected, found)))
        assert found == self.expected, f"{self.name}: {repeated.total()} repeated, as {list(repeated)[:3]}; {lost.total()} lost, as {list(lost)[:3]}"
        reads = self.events(lab, "still")
        assert reads == [("r", n) for n in range(STILL_ROWS)] * self.reads, f"{self.name}: {len(reads)} rows from {self.reads} reads"
        if self.name != "mysql":
            bounds = [json.loads(record["payload"]) for record in lab.consume(f"{self.name}.transaction")]
            ends = [bound["id"].split(":")[0] if self.is_postgres else bound["id"] for bound in bounds if bound["status"] == "END"]
            assert len(ends) == len(set(ends)) > 0, f"{self.name}: {len(ends)} END records for {len(set(ends))} transactions"


@contextlib.contextmanager
def writing(sources: list[Source]) -> Iterator[None]:
    is_over = threading.Event()

    def keep_writing() -> None:
        while not is_over.wait(0.2):
            for source in sources:
                source.write()

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(keep_writing)
        try:
            yield
        finally:
            is_over.set()
        writer.result()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jars", required=True)
    parser.add_argument("--servers", nargs="+", choices=SERVERS, default=list(SERVERS))
    arguments = parser.parse_args()
    with contextlib.ExitStack() as stack:
        sources = [Source(name, stack.enter_context(SERVERS[name]())) for name in arguments.servers]
        platform = stack.enter_context(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}))
        exactly_once = {"exactly.once.source.support": "enabled"}
        settings = worker_settings("apache") | exactly_once | {"plugin.path": downloads.installed("debezium-3.6")}
        old = Lab(platform.bootstrap, ApacheWorker(platform, arguments.jars, settings))
        new = Lab(platform.bootstrap, platform.start("connect", worker_settings("highwater") | exactly_once))
        worker_file = write_properties(f"{platform.folder}/apache.properties", settings)
        migration = stack.enter_context(Migration(old.worker, new.worker, "--worker-config", worker_file, seconds=START_SECONDS))
        for source in sources:
            platform.tool("topics", "--create", "--topic", f"{source.name}-signal")
            source.create(old)
        for step in (Source.await_reads, Source.signal, Source.signal, Source.check):
            for source in sources:
                step(source, old)
        new.names += old.names
        for lab, direction, written in ((new, (), sources), (old, ("--back",), sources), (new, (), [])):
            altered = [source for source in sources if source.name == "mysql" and not written]
            for source in altered:
                source.sql("ALTER TABLE still COMMENT 'before the move'")
                old.wait("the DDL statement", functools.partial(source.alterations, old), START_SECONDS, 0.5)
            with writing(written):
                print(migration.run("--execute", *direction), flush=True)
            for step in (Source.signal, Source.check):
                for source in sources:
                    step(source, lab)
            assert all(source.alterations(lab) == 1 for source in altered), "the DDL statement is repeated"
    for source in sources:
        print(f"{source.name}: {len(source.expected)} changes and {source.reads - 1} signals arrived once, through three moves")


if __name__ == "__main__":
    main()
