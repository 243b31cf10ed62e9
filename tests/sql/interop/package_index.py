"""Spreads the Debian package index over ten days and 12 partitions, and runs queries with repartitions, joins and windows on two
servers. Their grace periods are a minute, so the tasks must advance together. The results must equal PostgreSQL's."""

import argparse
import re
import sys
import tempfile
from pathlib import Path

from tests.harness import corpus
from tests.harness.databases.postgres import Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.sql.oracle.batch import batch_results
from tests.sql.oracle.deployment import BROKER, EXACTLY_ONCE, Deployment
from tests.sql.oracle.model import DAY, HOUR, START, Column, Query, Relation, Row, Source, Type

PARTITIONS, SPAN = 12, 10 * DAY
PACKAGES = Source(name="packages", is_table=False, partitions=PARTITIONS,
                  columns=[Column("name", Type.STRING), Column("section", Type.STRING, is_label=True), Column("bytes", Type.BIGINT)])
DEPENDENCIES = Source(name="dependencies", is_table=False, partitions=PARTITIONS,
                      columns=[Column("package", Type.STRING), Column("target", Type.STRING, is_label=True)])
SOURCES = [PACKAGES, DEPENDENCIES]


def hourly(name: str, inputs: list[Relation], rows: str, batch_rows: str, is_final: bool) -> Query:
    columns = [Column("section", Type.STRING), *(Column(each, Type.BIGINT) for each in ("since", "before", "n", "bytes"))]
    return Query(
        name=name, is_table=True, columns=columns, partitions=PARTITIONS, inputs=inputs, window="TUMBLING", is_final=is_final, holds_rows=is_final,
        select=f"SELECT p.section AS section, WINDOWSTART AS since, WINDOWEND AS before, COUNT(*) AS n, SUM(p.bytes) AS bytes FROM {rows} "
               f"WINDOW TUMBLING (SIZE 1 HOUR, RETENTION 30 DAYS, GRACE PERIOD 1 MINUTE) GROUP BY p.section EMIT {'FINAL' if is_final else 'CHANGES'}",
        batch=f"SELECT section, ts / {HOUR} * {HOUR} AS since, (ts / {HOUR} + 1) * {HOUR} AS before, COUNT(*) AS n, SUM(bytes) AS bytes "
              f"FROM {batch_rows} GROUP BY section, ts / {HOUR}")


QUERIES = [
    hourly("uploads", [PACKAGES], "packages p", "packages", is_final=True),
    hourly("uses", [DEPENDENCIES, PACKAGES], "dependencies d JOIN packages p WITHIN 6 HOURS GRACE PERIOD 1 MINUTE ON d.target = p.name",
           "(SELECT section, bytes, GREATEST(d.ts, p.ts) AS ts FROM dependencies d JOIN packages p "
           f"ON d.target = p.name AND abs(d.ts - p.ts) <= {6 * HOUR}) pairs", is_final=False)]


def read_index(limit: int | None) -> list[Row]:
    with tempfile.TemporaryDirectory() as folder:
        entries = Path(corpus.build(folder, limit).path).read_bytes().split(corpus.RECORD_END)[:-1]
    assert entries, "apt has no package index"
    rows = []
    for number, entry in enumerate(entries):
        fields = dict(re.findall(r"(?m)^(Package|Section|Size|Depends): (.*)$", entry.split(corpus.FIELD_END)[1].decode()))
        name, time = fields["Package"], START + SPAN * number // len(entries)
        partition = PACKAGES.partition_of(name)
        rows.append(Row(PACKAGES, partition, name, time, {"section": fields.get("Section", "none"), "bytes": int(fields.get("Size", 0))}))
        rows += [Row(DEPENDENCIES, partition, name, time, {"target": target})
                 for target in re.findall(r"(?:^|[,|] )([\w.+-]+)", fields.get("Depends", ""))]
    return rows


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--packages", type=int, help="default: all")
    options = parser.parse_args()
    rows = read_index(options.packages)
    with Postgres() as database:
        expected = batch_results(database, SOURCES, rows, QUERIES)
    with Platform(options.binary, BROKER) as platform:
        deployment = Deployment(platform, SOURCES, QUERIES, START + SPAN)
        for _ in range(2):
            deployment.start_server(EXACTLY_ONCE)
        deployment.create_sources()
        deployment.create_queries()
        with deployment.paused():
            deployment.topics.write(rows + deployment.markers)
        deployment.open_push_queries()
        deployment.finish()
        deployment.compare({query: [result] for query, result in expected.items()})
    failures = deployment.report()
    sizes = ", ".join(f"{query.name} counts {sum(int(row[3] or 0) for row in result)} in {len(result)} rows" for query, result in expected.items())
    packages = sum(row.source is PACKAGES for row in rows)
    print(*failures, f"{'FAIL' if failures else 'PASS'}: {packages} packages and {len(rows) - packages} dependencies; {sizes}", sep="\n")
    return int(bool(failures))


if __name__ == "__main__":
    sys.exit(main())
