"""A table of PostgreSQL with jsonb, json, uuid, smallint and an enum, which a connector captures for the SQL server."""

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.databases.postgres import Postgres
from tests.sql.support.converters import avro_converters
from tests.sql.support.postgres_client import Client
from tests.sql.support.postgres_port import PostgresTest
from tests.sql.support.server import eventually

FIRST_ID = "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"
TICKETS = f"""CREATE TYPE priority AS ENUM ('low', 'normal', 'so, so', 'high');
CREATE TABLE tickets (id uuid PRIMARY KEY, n int, seats smallint, rank priority, attrs jsonb, raw json, related uuid[], sizes smallint[], notes jsonb[]);
INSERT INTO tickets VALUES
  ('{FIRST_ID}', 1, 32767, 'high', '{{"color": "red", "box": {{"w": 1.50}}, "tags": ["a", "é"]}}', '{{"b" : 1,"a": [1, 2]}}', '{{{FIRST_ID},NULL}}', '{{1,-2}}',
   ARRAY['{{"a": "x y"}}'::jsonb, NULL]),
  (md5('2')::uuid, 2, -3, 'normal', '{{"color": "blue", "tags": []}}', '{{}}', '{{}}', '{{}}', '{{}}'),
  (md5('3')::uuid, 3, 7, 'low', '{{"color": "red", "size": 10, "tags": ["b", "a"]}}', '{{"a": null}}', NULL, NULL, NULL),
  (md5('4')::uuid, 4, 7, 'so, so', '{{"size": 9, "gift": true}}', NULL, NULL, NULL, NULL),
  (md5('5')::uuid, 5, NULL, NULL, NULL, NULL, NULL, NULL, NULL)"""


class CapturedTypesTest(PostgresTest):
    def capture_tickets(self) -> None:
        self.capture_table("tickets", TICKETS, 5)

    def capture_table(self, name: str, script: str, rows: int) -> None:
        self.database = self.enterContext(Postgres())
        self.database.run(script)
        registry, worker = self.platform.start("registry"), self.platform.start("connect", cluster_settings(name))
        config = self.database.source("desk", f"public.{name}") | {"highwater.copy": "true"} | avro_converters(registry.url)
        self.assertEqual(worker.put("/connectors/desk/config", config).status, 201)
        self.settings = {"ksql.schema.registry.url": registry.url}
        self.server = self.start(self.settings)
        self.platform.tool("console-consumer", "--topic", f"desk.public.{name}", "--from-beginning", "--max-messages", str(rows),
                           "--formatter-property", "print.value=false")
        client = Client(self, self.port)
        client.query(f"CREATE SOURCE TABLE {name} WITH (kafka_topic='desk.public.{name}', format='AVRO', envelope='DEBEZIUM')")
        eventually("the rows", lambda: client.query(f"SELECT COUNT(*) FROM {name}") == [[str(rows)]])
