"""The stock dbt-postgres adapter builds, rebuilds, tests and documents a project over captured tables. Its models equal those on PostgreSQL."""

import json
import os
import subprocess
import sys
import unittest
from pathlib import Path

from tests.harness import downloads
from tests.harness.connect.connect_api import cluster_settings
from tests.harness.databases.postgres import PASSWORD, USER, Postgres
from tests.sql.support.converters import avro_converters
from tests.sql.support.postgres_port import PostgresTest, needs_psql
from tests.sql.support.server import eventually

DBT_SECONDS = 900
SHOP = """CREATE SCHEMA shop;
CREATE TABLE shop.customers (id int PRIMARY KEY, name text);
CREATE TABLE shop.orders (id int PRIMARY KEY, customer int, cents int, state text, placed date);
INSERT INTO shop.customers SELECT n, 'customer ' || n FROM generate_series(1, 20) n;
INSERT INTO shop.orders SELECT n, n % 17 + 1, n * 37 % 1000, (ARRAY['open', 'paid'])[n % 2 + 1], date '2024-01-01' + n FROM generate_series(1, 100) n"""
SPENDING = """{{ config(materialized='materialized_view') }}
with orders as (select * from {{ ref('stg_orders') }}),
totals as (select customer_id, %s as measure, min(placed) as first_order from orders group by 1)
select customers.customer_id, name, measure, first_order from {{ ref('stg_customers') }} customers left join totals using (customer_id)"""
FILES = {
    "dbt_project.yml": "{name: shop, profile: shop, config-version: 2}",
    "models/stg_customers.sql": "select id as customer_id, name from {{ source('shop', 'customers') }}",
    "models/stg_orders.sql": """with source as (select * from {{ source('shop', 'orders') }}),
                                renamed as (select id as order_id, customer as customer_id, cents / 100.0 as amount, state, placed from source)
                                select * from renamed -- a comment ends the model""",
    "models/spending.sql": SPENDING % "count(*)",
    "models/states.sql": "{{ config(materialized='materialized_view', schema='marts') }} select state, count(*) from {{ source('shop', 'orders') }} group by 1",
    "models/buyers.sql": "select * from {{ ref('spending') }} where measure is not null",
    "models/overview.sql": "{{ config(materialized='materialized_view') }} select sum(count) as orders from {{ ref('states') }}",
    "models/schema.yml": """
sources: [{name: shop, tables: [{name: customers}, {name: orders}]}]
models:
  - name: stg_orders
    columns:
      - {name: order_id, data_tests: [unique, not_null]}
      - {name: state, data_tests: [{accepted_values: {arguments: {values: [open, paid]}}}]}
      - {name: customer_id, data_tests: [{relationships: {arguments: {to: "ref('spending')", field: customer_id}}}]}
  - name: spending
    columns: [{name: customer_id, data_tests: [unique, not_null]}]
"""}


@needs_psql
class DbtTest(PostgresTest):
    """Runs the project in self.project on both servers."""

    def open_project(self, project: Path, profile: str) -> None:
        self.project = project
        self.database = self.enterContext(Postgres())
        self.registry = self.platform.start("registry")
        self.start({"ksql.schema.registry.url": self.registry.url})
        target = {"type": "postgres", "host": "127.0.0.1", "user": USER, "password": PASSWORD, "dbname": "postgres", "schema": "analytics", "threads": 4}
        outputs = {"ours": target | {"port": self.port}, "theirs": target | {"port": self.database.port}}
        (project / "profiles.yml").write_text(json.dumps({profile: {"target": "ours", "outputs": outputs}}))

    def ours(self, text: str) -> str:
        return str(self.database.run(text, port=self.port))

    def capture(self, schema: str) -> None:
        tables = self.database.run(f"SELECT schemaname || '.' || tablename FROM pg_tables WHERE schemaname = '{schema}'").split()
        worker = self.platform.start("connect", cluster_settings(schema))
        config = self.database.source("db", ",".join(tables)) | {"highwater.copy": "true"} | avro_converters(self.registry.url)
        self.assertEqual(worker.put("/connectors/db/config", config).status, 201)
        self.ours(f"CREATE SCHEMA {schema}")
        for table in tables:
            self.platform.tool("console-consumer", "--topic", f"db.{table}", "--from-beginning", "--max-messages", "1", "--formatter-property", "print.value=false")
            self.ours(f"CREATE SOURCE TABLE {table} WITH (kafka_topic='db.{table}', format='AVRO', envelope='DEBEZIUM')")
        for table in tables:
            self.await_equal(f"SELECT count(*) FROM {table}")

    def dbt(self, target: str, *arguments: str, status: int = 0) -> str:
        environment = os.environ | {"PYTHONPATH": downloads.installed("dbt"), "DO_NOT_TRACK": "1", "DBT_TARGET_PATH": f"target/{target}"}
        done = subprocess.run([sys.executable, "-c", "from dbt.cli.main import cli; cli()", "--no-version-check", "--no-use-colors", *arguments, "--target", target],
                              cwd=self.project, env=environment, capture_output=True, encoding="utf-8", timeout=DBT_SECONDS, check=False)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done.stdout

    def await_equal(self, query: str) -> None:
        expected = sorted(self.database.run(query).splitlines())
        eventually(f"PostgreSQL's rows of {query}", lambda: sorted(self.database.run(query, check=False, port=self.port).splitlines()) == expected)

    def compare_models(self) -> list[str]:
        """The same views exist on both, with the same rows."""
        listing = ("SELECT nspname || '.' || relname FROM pg_class JOIN pg_namespace n ON n.oid = relnamespace "
                   "WHERE relkind IN ('v', 'm') AND nspname NOT IN ('pg_catalog', 'information_schema')")
        self.await_equal(listing)
        models = self.ours(listing).split()
        for model in models:
            self.await_equal(f"SELECT * FROM {model}")
        return models

    def documented(self, target: str) -> dict[str, object]:
        """Types lack their precision, because a view's numeric always has one."""
        self.dbt(target, "docs", "generate")
        nodes = json.loads((self.project / "target" / target / "catalog.json").read_text())["nodes"]
        return {name: (node["metadata"]["type"], [(column["name"], column["type"].split("(")[0]) for column in node["columns"].values()])
                for name, node in nodes.items() if name.startswith("model.")}


class Project(DbtTest):
    def test_a_project_is_built_changed_tested_and_documented(self) -> None:
        project = Path(self.folder) / "shop"
        (project / "models").mkdir(parents=True)
        for name, text in FILES.items():
            (project / name).write_text(text)
        self.open_project(project, "shop")
        self.database.run(SHOP)
        self.capture("shop")
        self.dbt("theirs", "build")
        for _ in range(2):
            self.assertIn("PASS=12 WARN=0 ERROR=0", self.dbt("ours", "build"))
            self.assertEqual(len(self.compare_models()), 6)

        # Our views follow the database without dbt.
        self.database.run("UPDATE shop.orders SET state = 'lost', customer = 20 WHERE id < 9")
        self.dbt("theirs", "run")
        self.compare_models()
        self.assertIn("FAIL 1 accepted_values_stg_orders_state", self.dbt("ours", "test", status=1))

        (project / "models/spending.sql").write_text(SPENDING % "max(state)")
        for target in ("theirs", "ours", "ours"):
            self.dbt(target, "run", "--full-refresh")
        self.compare_models()
        self.assertEqual(self.documented("ours"), self.documented("theirs"))


if __name__ == "__main__":
    unittest.main()
