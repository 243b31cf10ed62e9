"""Loads a captured PostgreSQL database into its own schema through one JDBC sink, with and without the foreign keys.

The arguments are SQL files, such as pagila-schema.sql and pagila-data.sql of github.com/devrimgunduz/pagila. The sink's user may only read and write the
tables. The time runs from the sink's creation until the copy has all rows; the topics have them before.

Build first: build_support/build.sh release highwater highwater-services"""

import argparse
import time
from pathlib import Path

from tests.harness.connect.connector_fixture import Lab, worker_settings
from tests.harness.databases.postgres import PASSWORD, Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform

TABLES = "SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'p') AND NOT relispartition"
DROP_KEYS = r"SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname) FROM pg_constraint WHERE contype = 'f' AND conparentid = 0 \gexec"


def load(lab: Lab, database: Postgres, name: str, tasks: int) -> float:
    tables = database.run(TABLES).split()
    count = "SELECT " + " + ".join(f"(SELECT count(*) FROM {table})" for table in tables)
    content = "".join(f"SELECT md5(string_agg(t::text, '' ORDER BY t::text)) FROM {table} t;" for table in tables)
    rows, begun = database.run(count), time.monotonic()
    lab.create(name, database.change_event_sink("${source.table}") | {
        "topics.regex": r"shop\.public\..*", "connection.url": f"jdbc:postgresql://127.0.0.1:{database.port}/{name}", "connection.username": "loader",
        "schema.evolution": "none", "tasks.max": tasks})
    lab.wait("the rows", lambda: database.run(count, database=name) == rows, seconds=300, interval=0.3)
    seconds = time.monotonic() - begun
    lab.remove(name)
    if database.run(content) != database.run(content, database=name):
        raise SystemExit(f"{name} differs")
    rollbacks = database.run(f"SELECT xact_rollback FROM pg_stat_database WHERE datname = '{name}'")
    print(f"{name}: {rows} equal rows in {seconds:.1f} s, {rollbacks} rollbacks", flush=True)
    return seconds


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("schema", type=Path)
    parser.add_argument("data", type=Path)
    parser.add_argument("--tasks", type=int, default=1)
    parser.add_argument("--rounds", type=int, default=3)
    given = parser.parse_args()
    with Postgres() as database, Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}) as platform:
        database.run("CREATE ROLE postgres", check=False)  # dumps name it as the owner
        database.run(f"{given.schema.read_text()}; CREATE USER loader PASSWORD '{PASSWORD}'; GRANT SELECT, INSERT, UPDATE, DELETE ON ALL TABLES IN SCHEMA public TO loader")
        database.run("CREATE DATABASE empty TEMPLATE postgres")
        database.run(given.data.read_text())
        lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("keys")))
        lab.create("shop", database.source("shop", r"public\..*") | {"highwater.copy": "true", "publish.via.partition.root": "true", "highwater.text.types": "tsvector"})
        lab.wait("the snapshot", lambda: database.run("SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'") == "1", interval=0.5)
        without = with_keys = 0.0
        for number in range(given.rounds):
            database.run(f"CREATE DATABASE without{number} TEMPLATE empty; CREATE DATABASE with{number} TEMPLATE empty")
            database.run(DROP_KEYS, database=f"without{number}")
            without += load(lab, database, f"without{number}", given.tasks)
            with_keys += load(lab, database, f"with{number}", given.tasks)
        print(f"With foreign keys, the load takes {with_keys / without:.1f} times as long")


if __name__ == "__main__":
    main()
