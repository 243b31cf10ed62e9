"""Debian's package index is captured from PostgreSQL into a second PostgreSQL, an Iceberg table and an Elasticsearch index.

Rows are updated and deleted, with long values that the updates leave out. The table is truncated, and later replaced, so that the source reads it
again. Each worker, a broker, each target and the source are killed in turn, and the source then sends changes again. No task may fail or have a gap.
`connector verify` must find each copy equal.
"""

import argparse
import contextlib
import json
import subprocess
from typing import Any

from tests.connect.interop.pipeline import LONG, Pipeline
from tests.connect.support.search_copies import gaps_of
from tests.harness import corpus
from tests.harness.connect.iceberg import Catalog
from tests.harness.databases.postgres import Postgres, literal
from tests.harness.paths import BINARY
from tests.harness.storage.targets import Search

TOPIC = "debian.public.packages"
# It cannot be compressed, so PostgreSQL stores it out of line.
LONG_VALUE = "(SELECT string_agg(md5(name || k), '') FROM generate_series(1, 150) k)"
TRUNCATE = "BEGIN; CREATE TEMP TABLE kept AS SELECT * FROM packages WHERE {share} % 10 > 0; TRUNCATE packages; INSERT INTO packages TABLE kept; COMMIT"
REPLACE = """BEGIN; CREATE TABLE fresh (LIKE packages INCLUDING ALL); INSERT INTO fresh SELECT * FROM packages WHERE {share} % 10 > 0;
             DROP TABLE packages; ALTER TABLE fresh RENAME TO packages; COMMIT"""


class CopiesPipeline(Pipeline):
    def __init__(self, binary: str, limit: int | None, stack: contextlib.ExitStack) -> None:
        self.binary, self.round = binary, 0
        self.source, self.table = stack.enter_context(Postgres()), stack.enter_context(Postgres())
        self.catalog, self.search = stack.enter_context(Catalog()), stack.enter_context(Search())
        self.targets = {"table": self.table, "lake": self.catalog, "index": self.search}
        packages = [fields | {"name": fields["package"], "revision": 0} for fields in corpus.packages(limit)]
        self.source.run(f"""CREATE TABLE packages (name text PRIMARY KEY, revision int NOT NULL, version text, section text, size bigint, maintainer text,
                                                   depends text, description text, changelog text);
                            INSERT INTO packages SELECT * FROM json_populate_recordset(NULL::packages, {literal(json.dumps(packages))});
                            UPDATE packages SET changelog = {LONG_VALUE} WHERE abs(hashtext(name)) % 20 = 0""")
        super().__init__(binary, stack, {"highwater.file.allowed.paths": self.catalog.warehouse, "exactly.once.source.support": "disabled"})
        self.say(f"{len(packages)} packages")

    def source_config(self) -> dict[str, Any]:
        return {**self.source.source("debian", "public.packages"), "highwater.copy": "true", "status.update.interval.ms": 1000}

    def sink(self, name: str) -> dict[str, Any]:
        own = {"table": self.table.change_event_sink("packages"),
               "lake": self.catalog.sink("debian.packages") | {"iceberg.tables.upsert-mode-enabled": "true", "iceberg.control.commit.interval-ms": 3000},
               "index": self.search.sink() | {"bulk.size.bytes": 1 << 20}}
        return {**own[name], "topics": TOPIC, "tasks.max": 2}

    def trouble(self, name: str) -> str:
        return "PostgreSQL" if name == "table" else str(self.targets[name].url)

    def change(self) -> None:
        """Half of the deleted rows were just updated, so an update that is sent again finds no row."""
        self.round += 1
        share = f"abs(hashtext(name || {self.round}))"
        if statement := {2: TRUNCATE, 5: REPLACE}.get(self.round):
            self.source.run(statement.format(share=share))
        self.source.run(f"""UPDATE packages SET revision = revision + 1 WHERE {share} % 50 = 0;
                            UPDATE packages SET changelog = {self.round} || {LONG_VALUE} WHERE {share} % 500 = 2;
                            DELETE FROM packages WHERE {share} % 500 < 2;
                            INSERT INTO packages SELECT 'new-{self.round}-' || n, 0 FROM generate_series(1, 20) n""")

    def wait_for_source(self) -> None:
        end = int(self.source.run("SELECT pg_current_wal_lsn() - '0/0'"))
        self.lab.wait("the source's offset", lambda: (offset := self.source_offset()) and offset["lsn"] >= end, LONG, 1)

    def check(self) -> None:
        for name in self.targets:
            command = [self.binary, "connector", "verify", name, "--url", self.lab.worker.url]
            done = subprocess.run(command, capture_output=True, text=True, timeout=LONG, check=False)
            assert done.returncode == 0, done
            self.say(f"{name}: {done.stdout.strip()}")
        assert self.search.documents(TOPIC) == {row["name"]: row for row in self.source.rows("SELECT * FROM packages")}, "the documents differ"
        assert not (gaps := [gap for name in self.targets for gap in gaps_of(self.lab, name)]), gaps


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--rows", type=int, help="use only the first packages")
    arguments = parser.parse_args()
    with contextlib.ExitStack() as stack:
        pipeline = CopiesPipeline(arguments.binary, arguments.rows, stack)
        pipeline.start()
        pipeline.disturb()
        pipeline.check()


if __name__ == "__main__":
    main()
