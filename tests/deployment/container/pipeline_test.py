"""The package index goes from PostgreSQL through three nodes and all services into views and a file, under Compose and memory limits."""

import json
import unittest
from collections import Counter
from typing import Any

from tests.deployment.container.docker import IMAGE, EngineTest, Project
from tests.deployment.container.peers import postgres_image
from tests.harness import corpus
from tests.harness.databases.postgres import literal
from tests.harness.waiting import PATIENCE, until

NODES = [f"node-{number}" for number in (1, 2, 3)]
BOOTSTRAP = ",".join(f"{node}:9092" for node in NODES)
REGISTRY = "http://registry:8081"
FILE = "/var/lib/highwater/packages.jsonl"
COLUMNS = ["package", "version", "section", "maintainer", "description"]
SERVICES = {
    "registry": {"SCHEMA_REGISTRY_KAFKASTORE_BOOTSTRAP_SERVERS": BOOTSTRAP},
    "rest": {"KAFKA_REST_BOOTSTRAP_SERVERS": BOOTSTRAP, "KAFKA_REST_SCHEMA_REGISTRY_URL": REGISTRY},
    "connect": {"CONNECT_BOOTSTRAP_SERVERS": BOOTSTRAP, "CONNECT_GROUP_ID": "connect", "CONNECT_HIGHWATER_FILE_ALLOWED_PATHS": "/var/lib/highwater"},
    "sql": {"KSQL_BOOTSTRAP_SERVERS": BOOTSTRAP, "KSQL_KSQL_SCHEMA_REGISTRY_URL": REGISTRY},
    "console": {"CONTROL_CENTER_BOOTSTRAP_SERVERS": BOOTSTRAP, "CONTROL_CENTER_SCHEMA_REGISTRY_URL": REGISTRY,
                "CONTROL_CENTER_CONNECT_CLUSTER": "http://connect:8083", "CONTROL_CENTER_KSQL_URL": "http://sql:8088"},
}
SOURCE = {"connector.class": "io.debezium.connector.postgresql.PostgresConnector", "highwater.copy": "true", "database.hostname": "postgres",
          "database.user": "postgres", "database.password": "secret", "database.dbname": "postgres", "topic.prefix": "debian",
          "table.include.list": "public.packages", "publication.autocreate.mode": "filtered",
          "key.converter": "io.confluent.connect.avro.AvroConverter", "key.converter.schema.registry.url": REGISTRY,
          "value.converter": "io.confluent.connect.avro.AvroConverter", "value.converter.schema.registry.url": REGISTRY}
VIEWS = """
CREATE TABLE packages WITH (kafka_topic='debian.public.packages', format='AVRO', envelope='DEBEZIUM');
CREATE MATERIALIZED VIEW listing WITH (kafka_topic='listing', value_format='JSON') AS
  SELECT package, AS_VALUE(package) AS name, version, section, maintainer, description FROM packages;
CREATE MATERIALIZED VIEW sections AS SELECT section, COUNT(*) AS total FROM packages GROUP BY section;
"""
SINK = {"connector.class": "FileStreamSink", "topics": "listing", "file": FILE, "key.converter": "org.apache.kafka.connect.storage.StringConverter",
        "value.converter": "org.apache.kafka.connect.storage.StringConverter"}


def compose_file(subnet: str) -> str:
    """It has no depends_on, so everything starts and stops at once."""
    def service(image: str, mebibytes: int, **keys: Any) -> dict[str, Any]:
        return {"image": image, "mem_limit": f"{mebibytes}m", "memswap_limit": f"{mebibytes}m", **keys}

    services = {name: service(IMAGE, 256, environment=variables) for name, variables in SERVICES.items()}
    services["connect"]["volumes"] = ["connect:/var/lib/highwater"]
    services["postgres"] = service(postgres_image(), 512, volumes=["postgres:/var/lib/postgresql/data"])
    for number, node in enumerate(NODES, 1):
        services[node] = service(IMAGE, 512, volumes=[f"{node}:/var/lib/kafka/data"], environment={
            "CLUSTER_ID": "cGFja2FnZS1pbmRleC0wMQ", "KAFKA_NODE_ID": number, "KAFKA_PROCESS_ROLES": "broker,controller",
            "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@node-1:9093,2@node-2:9093,3@node-3:9093", "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
            "KAFKA_LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093", "KAFKA_ADVERTISED_LISTENERS": f"PLAINTEXT://{node}:9092",
            "KAFKA_DEFAULT_REPLICATION_FACTOR": 3, "KAFKA_MIN_INSYNC_REPLICAS": 2, "KAFKA_NUM_PARTITIONS": 3})
    return json.dumps({"services": services, "volumes": {name: {} for name in (*NODES, "connect", "postgres")},
                       "networks": {"default": {"ipam": {"config": [{"subnet": subnet}]}}}})


class PipelineTest(EngineTest):
    def up(self, subnet: str) -> Project:
        project = self.project(compose_file(subnet))
        project.up()
        self.containers = project.containers()
        return project

    def addresses(self) -> set[str]:
        return {network["IPAddress"] for container in self.containers.values() for network in container.inspect()["NetworkSettings"]["Networks"].values()}

    def psql(self, statements: str) -> str:
        return self.containers["postgres"].check("psql", "-XqAt", "-v", "ON_ERROR_STOP=1", text=statements)

    def insert(self, packages: list[dict[str, str]]) -> None:
        for first in range(0, len(packages), 5000):
            rows = (", ".join(literal(package.get(name, "")) for name in COLUMNS) for package in packages[first:first + 5000])
            self.psql(f"INSERT INTO packages VALUES ({'), ('.join(rows)})")

    def http(self, url: str, body: Any = None) -> str:
        """The response's body, whatever its status."""
        options = [] if body is None else ["--header", "Content-Type: application/json", "--data-binary", "@-"]
        return self.containers["console"].check("curl", "-sS", *options, url, text=json.dumps(body))

    def select(self, query: str) -> list[Any]:
        return [json.loads(line) for line in self.http("sql:8088/query-stream", {"sql": query}).splitlines()[1:] if line]

    def add_connector(self, name: str, config: dict[str, str]) -> None:
        self.assertIn('"tasks"', self.http("connect:8083/connectors", {"name": name, "config": config}))

    def rows_of_file(self) -> dict[str, list[str]]:
        """The last row of each package. A deletion is the line `null`, and the sink may be writing the last line."""
        rows = map(json.loads, self.containers["connect"].check("cat", FILE).split("\n")[:-1])
        return {row["NAME"]: list(row.values()) for row in rows if row}

    def stop(self, project: Project) -> None:
        statuses = project.stop()
        self.assertEqual(statuses, dict.fromkeys([*NODES, *SERVICES, "postgres"], 0), project.compose("logs", "--tail=5"))
        self.assertEqual([name for name, container in self.containers.items() if container.state["OOMKilled"]], [])

    def test_every_copy_is_complete_after_a_stop_under_load_and_a_start_with_new_addresses(self) -> None:
        packages = corpus.packages()
        third = len(packages) // 3
        project = self.up("172.30.1.0/24")
        self.psql(f"CREATE TABLE packages ({' text, '.join(COLUMNS)} text, PRIMARY KEY (package))")
        self.insert(packages[:third])
        self.add_connector("capture", SOURCE)
        until(PATIENCE, "the table's schema", lambda: "debian.public.packages-value" in self.http(f"{REGISTRY}/subjects"))
        self.assertNotIn("error_code", self.http("sql:8088/ksql", {"ksql": VIEWS}))
        self.add_connector("file", SINK)
        until(PATIENCE, "the file's first line", lambda: self.containers["connect"].run("test", "-s", FILE).returncode == 0)
        self.insert(packages[third:2 * third])
        self.psql("UPDATE packages SET section = 'moved' WHERE section = 'libs'")
        old_addresses = self.addresses()
        self.stop(project)
        project.compose("down")

        project = self.up("172.30.2.0/24")
        self.assertFalse(old_addresses & self.addresses())
        self.insert(packages[2 * third:])
        deleted = set(self.psql("DELETE FROM packages WHERE section = 'doc' RETURNING package").split())
        table = {row[0]: row for row in map(json.loads, self.psql(f"SELECT json_build_array({', '.join(COLUMNS)}) FROM packages").split("\n")[:-1])}
        self.assertEqual(len(table) + len(deleted), len(packages))
        sections = sorted(map(list, Counter(row[2] for row in table.values()).items()))
        until(PATIENCE, "the counts", lambda: sorted(self.select("SELECT section, total FROM sections;")) == sections)
        until(PATIENCE, "the view", lambda: sorted(self.select(f"SELECT {', '.join(COLUMNS)} FROM listing;")) == sorted(table.values()))
        until(PATIENCE, "the file", lambda: {name: row for name, row in self.rows_of_file().items() if name not in deleted} == table)
        self.assertIn("listing", json.loads(self.http("rest:8082/topics")))
        self.assertCountEqual(json.loads(self.http("console:9021/api/proxy/connect/connectors")), ["capture", "file"])
        until(PATIENCE, "a healthy cluster", lambda: self.containers["node-2"].run("highwater", "status").returncode == 0)
        self.stop(project)


if __name__ == "__main__":
    unittest.main()
