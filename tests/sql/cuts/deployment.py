"""A cluster, a registry, a Connect worker and SQL servers that follow a database."""

import contextlib
import json
import shutil
import subprocess
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from tests.harness.clusters import Cluster
from tests.harness.connect.connect_api import cluster_settings, create
from tests.harness.faults.memory_limit import EnforcedLimit
from tests.harness.node import BOTH
from tests.harness.paths import BINARY
from tests.harness.servers import Apache, Process, free_port
from tests.harness.services import Platform, Service
from tests.harness.waiting import PATIENCE, until
from tests.sql.cuts.databases import Database, Row
from tests.sql.support.converters import avro_converters

LIMIT_SECONDS = 5 * PATIENCE


@dataclass
class Layout:
    binary: str = BINARY
    nodes: int = 1
    servers: int = 2
    partitions: int = 4
    jars: str | None = None  # makes the nodes Apache Kafka's
    memory: int | None = None  # the enforced limit of each process
    logs: str | None = None  # a folder that gets them at the end
    server_settings: dict[str, object] = field(default_factory=dict)


def as_text(value: object) -> str | None:
    return None if value is None else str(value)


class Deployment:
    def __init__(self, stack: contextlib.ExitStack, layout: Layout) -> None:
        self.stack, self.layout = stack, layout
        self.limits: list[EnforcedLimit] = []
        stack.callback(lambda: [limit.close() for limit in self.limits])
        self.cluster = self.start_cluster(stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-cuts-", ignore_cleanup_errors=True)))
        self.platform = stack.enter_context(Platform(layout.binary, bootstrap=",".join(node.bootstrap for node in self.cluster.brokers())))
        stack.callback(self.keep_logs)
        self.registry = self.start("registry", {})
        replicas = {f"{kind}.storage.replication.factor": layout.nodes for kind in ("config", "offset", "status")}
        # With the default interval, a worker that was killed repeats the most events.
        self.worker = self.start("connect", cluster_settings("cuts") | replicas | {"offset.flush.interval.ms": None})
        self.ports = [free_port() for _ in range(layout.servers)]
        self.servers = [self.start("sql-server", {
            "ksql.streams.state.dir": f"{self.platform.folder}/state{port}", "ksql.schema.registry.url": self.registry.url,
            "highwater.sql.postgres.listener": f"127.0.0.1:{port}"} | layout.server_settings) for port in self.ports]

    def limited(self, command: list[str]) -> list[str]:
        if self.layout.memory is None:
            return command
        self.limits.append(EnforcedLimit(self.layout.memory))
        return self.limits[-1].around(command)

    def start_cluster(self, folder: str) -> Cluster:
        count, jars = self.layout.nodes, self.layout.jars
        settings = {"group.initial.rebalance.delay.ms": 0, "group.min.session.timeout.ms": 1000,
                    "offsets.topic.num.partitions": count, "transaction.state.log.num.partitions": count}
        settings |= dict.fromkeys(("default.replication.factor", "offsets.topic.replication.factor", "transaction.state.log.replication.factor"), count)
        settings |= dict.fromkeys(("min.insync.replicas", "transaction.state.log.min.isr"), count // 2 + 1)
        apache = Apache(jars, folder, ["-XX:TieredStopAtLevel=1"]) if jars else None
        cluster = Cluster(folder, self.layout.binary, apache, dict.fromkeys(range(1, count + 1), "apache" if jars else "highwater"), settings, roles=BOTH)
        for node in cluster.brokers():
            node.command = self.limited(node.command)
        return self.stack.enter_context(cluster)

    def start(self, verb: str, settings: dict[str, object]) -> Service:
        service = self.platform.start(verb, settings)
        if self.layout.memory is not None:
            service.stop()
            service.command = self.limited(service.command)
            service.start().wait_ready()
        return service

    def processes(self) -> dict[str, Process]:
        return ({f"node-{node.number}": node.process for node in self.cluster.brokers() if node.process} | {"registry": self.registry, "worker": self.worker}
                | {f"server-{number}": server for number, server in enumerate(self.servers)})

    def keep_logs(self) -> None:
        if self.layout.logs:
            Path(self.layout.logs).mkdir(parents=True, exist_ok=True)
            for path in Path(self.platform.folder).glob("*.log"):
                shutil.copy(path, self.layout.logs)
            for node in self.cluster.brokers():
                shutil.copy(node.log, f"{self.layout.logs}/node-{node.number}.log")

    def execute(self, statements: str) -> list[dict]:
        response = self.servers[0].post("/ksql", {"ksql": statements})
        assert response.status == 200, f"{statements}\n{response}"
        return response.json()

    def capture(self, database: Database, tables: Sequence[str]) -> None:
        """Declares each table as soon as it has a schema, so the snapshot may still be under way."""
        topics = {table: f"db.{database.schema}.{table}" for table in tables}
        create(self.worker, "db", database.server.source("db", ",".join(f"{database.schema}.{table}" for table in tables)) | avro_converters(self.registry.url)
               | {"topic.creation.default.partitions": self.layout.partitions, "topic.creation.default.replication.factor": self.layout.nodes})
        for table, topic in topics.items():
            until(LIMIT_SECONDS, f"an event of {table}", lambda topic=topic: self.has_record(topic))
            self.execute(f"CREATE TABLE {table} WITH (kafka_topic='{topic}', format='AVRO', envelope='DEBEZIUM');")

    def has_record(self, topic: str) -> bool:
        return f"{topic}-value" in self.registry.get("/subjects").json() and bool(self.kcat(topic, "-c", "1", "-f", "%o").stdout)

    def create_views(self, views: Mapping[str, str]) -> dict[str, str]:
        """Returns their queries' ids. Each topic has its view's name."""
        results = self.execute("".join(f"CREATE MATERIALIZED VIEW {name} WITH (kafka_topic='{name}', format='JSON', partitions={self.layout.partitions}) AS {select};"
                                       for name, select in views.items()))
        for server in self.servers[1:]:
            server.post("/ksql", {"ksql": "SHOW QUERIES;", "commandSequenceNumber": results[-1]["commandSequenceNumber"]})
        return {name: result["commandStatus"]["queryId"] for name, result in zip(views, results, strict=True)}

    def kcat(self, topic: str, *options: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(["kcat", "-Ceq", "-b", self.platform.bootstrap, "-t", topic, "-X", "isolation.level=read_committed", "-X", "fetch.wait.max.ms=10",
                               *options], capture_output=True, text=True, timeout=LIMIT_SECONDS, check=False)

    def changes(self, view: str) -> Iterator[tuple[int, str, Row | None]]:
        """The partition, key and row of each committed record in a view's topic, whose first segment is never compacted."""
        fields = [field["name"] for field in self.execute(f"DESCRIBE {view};")[0]["sourceDescription"]["fields"] if field["name"] != "ROWKEY"]
        done = self.kcat(view, "-f", r"%p\t%k\t%s\n")
        assert done.returncode == 0, done.stderr
        for partition, key, value in (line.split("\t") for line in done.stdout.splitlines()):
            columns = json.loads(key) | json.loads(value or "{}")
            yield int(partition), key, tuple(as_text(columns[name]) for name in fields) if value else None
