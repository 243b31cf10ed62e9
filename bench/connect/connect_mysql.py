"""MySQL to a topic, on our Connect worker and on Apache's with Debezium.

Both get the same connector JSON, JsonConverter with schemas and lz4, and one Highwater node. A snapshot of --rows rows and --warm-ups
updates of every row warm the worker up. Then every row is updated once more, 100 to a transaction, and the worker is charged its CPU time
until the topic has the events. Memory is the peak resident size, with the snapshot.

Build first: build_support/build.sh release highwater highwater-services"""

import argparse
import json
import subprocess

from bench.connect.debezium_comparison import Cost, argument_parser, compare, cost_of  # also sets the path for the others
from tests.harness.connect.connector_fixture import Lab
from tests.harness.databases.mysql import MySql
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE

TOPIC = "shop.shop.orders"
TABLE = "CREATE TABLE orders (id bigint PRIMARY KEY, customer int NOT NULL, amount decimal(10, 2), placed datetime(6), note text, revision int)"
ROWS = """INSERT INTO orders WITH RECURSIVE numbers (n) AS (SELECT {} UNION ALL SELECT n + 1 FROM numbers WHERE n < {})
          SELECT n, n % 1000, n / 100, '2026-01-01' + INTERVAL n SECOND, md5(n), 0 FROM numbers"""


def wait_for_revision(lab: Lab, rows: int, revision: int) -> None:
    """Until the topic ends with that revision of the last row. It must then have one event for each change."""

    def last_offset() -> list[int]:
        command = ["kcat", "-C", "-b", lab.bootstrap, "-t", TOPIC, "-o", "-1", "-c", "1", "-e", "-q", "-f", "%o %s"]
        offset, _, value = subprocess.run(command, capture_output=True, check=True, text=True, timeout=PATIENCE).stdout.partition(" ")
        row = json.loads(value)["payload"]["after"] if value else None
        return [int(offset)] if row and (row["id"], row["revision"]) == (rows, revision) else []

    events = lab.wait("the last row", last_offset, seconds=900, interval=0.5)[0] + 1
    if events != rows * (revision + 1):
        raise SystemExit(f"{events} events for {rows * (revision + 1)} changes")


def measure(platform: Platform, lab: Lab, arguments: argparse.Namespace) -> Cost:
    rows = arguments.rows
    with MySql(arguments.flavor) as database, database.session() as session:
        session.sql(TABLE)
        for first in range(1, rows + 1, 1000):
            session.sql(ROWS.format(first, min(first + 999, rows)))
        platform.tool("topics", "--create", "--topic", TOPIC, "--partitions", "1")
        history = {"schema.history.internal.kafka.bootstrap.servers": platform.bootstrap, "schema.history.internal.kafka.topic": "history"}
        lab.create("source", database.source("shop", "shop.orders") | history)
        wait_for_revision(lab, rows, 0)

        def update(revision: int) -> None:
            for first in range(1, rows + 1, 100):
                session.sql(f"UPDATE orders SET revision = {revision} WHERE id BETWEEN {first} AND {first + 99}")
            wait_for_revision(lab, rows, revision)

        for revision in range(1, arguments.warm_ups + 1):
            update(revision)
        return cost_of(lab, rows, lambda: update(arguments.warm_ups + 1))


if __name__ == "__main__":
    parser = argument_parser(__doc__)
    parser.add_argument("--flavor", choices=("mysql", "mariadb"), default="mysql")
    parser.add_argument("--warm-ups", type=int, default=2)
    compare(parser.parse_args(), "debezium-mysql", measure)
