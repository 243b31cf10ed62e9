"""PostgreSQL to a topic to a second table, on our Connect worker and on Apache's with Debezium.

Both get the same connector JSON, JsonConverter with schemas and lz4, and one Highwater node. A snapshot of --rows rows warms the worker up.
Then as many rows are changed, and the worker is charged its CPU time until the second table has them. Memory is the peak resident size.

Build first: build_support/build.sh release highwater highwater-services"""

import argparse

from bench.connect.debezium_comparison import Cost, argument_parser, compare, cost_of  # also sets the path for the others
from tests.harness.connect.connector_fixture import Lab
from tests.harness.databases.postgres import Postgres
from tests.harness.services import Platform

TABLE = """CREATE TABLE orders (id bigint PRIMARY KEY, customer int NOT NULL, amount numeric(10, 2), placed timestamp, note text, revision int);
           INSERT INTO orders SELECT n, n % 1000, n / 100.0, '2026-01-01'::timestamp + n * interval '1 s', md5(n::text), 0 FROM generate_series(1, {}) n"""


def wait_for_revision(lab: Lab, database: Postgres, rows: int, revision: int) -> None:
    query = f"SELECT 1 FROM copy WHERE id = {rows} AND revision = {revision}"
    lab.wait("the last row", lambda: database.rows(query), seconds=900, interval=0.5)


def measure(platform: Platform, lab: Lab, arguments: argparse.Namespace) -> Cost:
    with Postgres() as database:
        database.run(TABLE.format(arguments.rows))
        platform.tool("topics", "--create", "--topic", "shop.public.orders", "--partitions", "1")
        lab.create("source", database.source("shop", "public.orders"))
        lab.create("sink", database.change_event_sink("copy") | {"topics": "shop.public.orders"})
        wait_for_revision(lab, database, arguments.rows, 0)

        def update() -> None:
            database.run("".join(f"UPDATE orders SET revision = 1 WHERE id BETWEEN {first} AND {first + 99};" for first in range(1, arguments.rows + 1, 100)))
            wait_for_revision(lab, database, arguments.rows, 1)

        cost = cost_of(lab, arguments.rows, update)
        different = database.run("SELECT count(*) FROM orders o FULL JOIN copy c USING (id) WHERE o::text IS DISTINCT FROM c::text")
        if different != "0":
            raise SystemExit(f"{different} rows differ")
        return cost


if __name__ == "__main__":
    compare(argument_parser(__doc__).parse_args(), "debezium", measure)
