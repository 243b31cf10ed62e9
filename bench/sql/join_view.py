"""The SQL server's CPU seconds for a view that joins captured orders with their customers, and for pull queries on a million rows:
python3 -m bench.sql.join_view. Needs Debian's postgresql."""

import argparse
import signal
import subprocess
import time

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.cpu_time import cpu_seconds
from tests.harness.databases.postgres import PROGRAMS, Postgres
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.services import Platform, Service
from tests.harness.waiting import until
from tests.sql.blackbox.sql_answers_test import avro_converters
from tests.sql.oracle.deployment import BROKER
from tests.sql.oracle.topics import Topics

TIMEOUT = 900
TABLES = """CREATE TABLE customers{0} (id int PRIMARY KEY, name text, country text);
CREATE TABLE orders{0} (id bigint PRIMARY KEY, customer int, cents bigint, status text, placed timestamp);
INSERT INTO customers{0} SELECT n, 'Customer ' || n, 'country ' || n % 40 FROM generate_series(1, {0} / 10) n;
INSERT INTO orders{0} SELECT n, 1 + abs(hashint4(n)) % ({0} / 10), n % 9973, 'state ' || n % 5, timestamp '2024-01-01' + n * interval '1 second'
  FROM generate_series(1, {0}) n;"""
JOIN = "SELECT o.id, o.cents, o.status, o.placed, c.name, c.country FROM {customers} c JOIN {orders} o ON o.customer = c.id"


class Trial:
    """A new SQL server, which may be of another release."""

    def __init__(self, platform: Platform, binary: str, registry: str, name: str) -> None:
        self.port, self.name, self.topics = free_port(), name, Topics(platform.node.port)
        self.server = Service(binary, "sql-server", platform.folder, platform.settings("sql-server") | {
            "ksql.service.id": name, "ksql.streams.state.dir": f"{platform.folder}/{name}", "ksql.schema.registry.url": registry,
            "highwater.sql.postgres.listener": f"127.0.0.1:{self.port}"})
        platform.processes.append(self.server)
        self.server.wait_ready()

    def psql(self, text: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([f"{PROGRAMS}/psql", "-XqAt", "-h", "127.0.0.1", "-p", str(self.port), "-c", text],
                              capture_output=True, encoding="utf-8", timeout=TIMEOUT, check=False)

    def cpu(self) -> float:
        return cpu_seconds(self.server.process.pid)

    def fill(self, view: str, select: str, rows: int) -> float:
        before, topic = self.cpu(), f"{self.name}.{view}"
        created = self.psql(f"CREATE MATERIALIZED VIEW {view} WITH (kafka_topic='{topic}') AS {select}")
        assert created.returncode == 0, created.stderr
        await_records(self.topics, topic, rows)
        return self.cpu() - before

    def pull(self, what: str, text: str, rows: int) -> None:
        before, done = self.cpu(), self.psql(text)
        is_complete = done.returncode == 0 and done.stdout.count("\n") == rows
        print(f"  {what}: {f'{self.cpu() - before:.2f} s' if is_complete else done.stderr.strip() or 'incomplete'}", flush=True)

    def run(self, rows: int, pulls: bool) -> None:
        names = {table: f"{table}{rows}" for table in ("customers", "orders")}
        for name in names.values():
            self.psql(f"CREATE TABLE {name} WITH (kafka_topic='shop.public.{name}', format='AVRO', envelope='DEBEZIUM')")
        print(f"  the view of {rows} rows: {self.fill('joined', JOIN.format(**names), rows):.2f} s", flush=True)
        if pulls:
            self.pull("its sorted export", "SELECT * FROM joined ORDER BY id", rows)
            self.pull("11 keys by BETWEEN", "SELECT * FROM joined WHERE id BETWEEN 500 AND 510", 11)
            self.fill("c", f"SELECT * FROM {names['customers']}", rows // 10)
            self.fill("o", f"SELECT * FROM {names['orders']}", rows)
            self.pull("the join as a pull query", JOIN.format(customers="c", orders="o"), rows)
        self.server.kill()


def await_records(topics: Topics, topic: str, count: int) -> None:
    def is_there() -> bool:
        time.sleep(0.2)
        return topic in topics.partition_counts() and sum(topics.ends({topic: 1}, is_committed=True).values()) >= count

    until(TIMEOUT, f"{count} records in {topic}", is_there)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binaries", nargs="*", default=[BINARY], help="each gets the same input")
    parser.add_argument("--rows", type=int, nargs="+", default=[100_000, 1_000_000])
    parser.add_argument("--pulls", action="store_true", help="also time pull queries on the largest view")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    with Postgres() as database, Platform(BINARY, BROKER) as platform:
        database.run("".join(TABLES.format(rows) for rows in options.rows))
        registry = platform.start("registry").url
        config = database.source("shop", "public.customers.*,public.orders.*") | {"highwater.copy": "true"} | avro_converters(registry)
        assert platform.start("connect", cluster_settings("shop")).put("/connectors/shop/config", config).status == 201
        for rows in options.rows:
            for table, count in ("customers", rows // 10), ("orders", rows):
                await_records(Topics(platform.node.port), f"shop.public.{table}{rows}", count)
        for number, binary in enumerate(options.binaries):
            print(binary, flush=True)
            for rows in options.rows:
                Trial(platform, binary, registry, f"trial{number}-{rows}").run(rows, options.pulls and rows == max(options.rows))


if __name__ == "__main__":
    main()
