"""The services for a crowd of requests: each has a login, and one object of every kind that a request can name."""

from collections.abc import Callable
from pathlib import Path
from typing import Any

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.servers import free_port
from tests.harness.services import Platform, Service
from tests.platform.support.routes import Route, routes_of

SERVERS = ("registry", "rest", "connect", "sql-server", "console", "mirror-maker")
NEEDED = {"rest": ["registry"], "console": ["registry", "connect", "sql-server"]}
KNOWN = "known"  # a topic, subject, group, consumer, connector and stream
STOPPED = "stopped"  # a source connector
PASSWORD = "secret"
USERS = [f"user{number}" for number in range(2000)]
BROKER_SETTINGS = {"group.initial.rebalance.delay.ms": 0, "auto.create.topics.enable": "false", "offsets.topic.num.partitions": 1,
                   "transaction.state.log.num.partitions": 1}


class CrowdedServices:
    def __init__(self, platform: Platform, limited: Callable[[str, list[str]], list[str]]) -> None:
        """`limited` puts the command of the service with that name under its limit."""
        self.platform, self.limited = platform, limited
        self.servers: dict[str, Service] = {}
        self.routes: dict[str, list[Route]] = {}
        self.postgres_port = free_port()
        self.users = Path(platform.folder, "users")
        self.users.write_text("".join(f"{user}: {PASSWORD}\n" for user in USERS))
        platform.tool("topic", "create", KNOWN, "--partitions", "1")
        platform.tool("produce", KNOWN, input='{"v":"x"}\n')

    def file_connector(self, kind: str) -> dict[str, str]:
        return {"connector.class": f"org.apache.kafka.connect.file.FileStream{kind}Connector", "file": f"{self.platform.folder}/files/{kind}",
                "topics" if kind == "Sink" else "topic": KNOWN}

    def settings(self, name: str) -> dict[str, Any]:
        folder, bootstrap = self.platform.folder, self.platform.bootstrap
        urls = {key: self.servers[other].url for other, key in (("registry", "schema.registry.url"), ("connect", "connect.url"), ("sql-server", "ksql.url"))
                if other in NEEDED.get(name, [])}
        if name == "mirror-maker":
            return {"clusters": "A, B", "A.bootstrap.servers": bootstrap, "B.bootstrap.servers": bootstrap, "A->B.enabled": "true", "topics": "none",
                    "replication.factor": 1}
        own: dict[str, dict[str, Any]] = {
            # Otherwise, this fixed share of the limit would refuse first.
            "registry": {"highwater.registry.max.state.bytes": 1 << 40},
            "rest": {"producer.max.block.ms": 0},
            "connect": cluster_settings("crowd") | {"highwater.file.allowed.paths": f"{folder}/files", "offset.flush.interval.ms": 60_000},
            "sql-server": {"ksql.streams.state.dir": f"{folder}/state", "highwater.sql.postgres.listener": f"127.0.0.1:{self.postgres_port}"},
            # Its charts grow with time, up to a bound.
            "console": {"highwater.console.metrics.interval.ms": 600_000}}
        return dict(self.platform.settings(name)) | own.get(name, {}) | urls | {"highwater.login.password.file": self.users, "highwater.login.cache.ms": 500}

    def start(self, name: str) -> Service:
        if name in self.servers:
            return self.servers[name]
        for other in NEEDED.get(name, []):
            self.start(other)
        Path(self.platform.folder, "files").mkdir(exist_ok=True)
        server = Service(self.platform.binary, name, self.platform.folder, self.settings(name), "--log-level", "debug", auth=(USERS[0], PASSWORD))
        self.platform.processes.append(server)
        self.routes[name] = routes_of(name, server, server)
        server.kill()
        # A process keeps its recent log lines, which would look like growth until their buffer is full.
        server.command = self.limited(name, [*server.command[:-1], "error"])
        self.servers[name] = server.start()
        if name != "mirror-maker":
            server.wait_ready()
        for path, body in self.known_objects(name):
            response = server.post(path, body)
            assert response.status < 300, response
        return server

    def known_objects(self, name: str) -> list[tuple[str, Any]]:
        objects: dict[str, list[tuple[str, Any]]] = {
            "registry": [(f"/subjects/{KNOWN}/versions", {"schema": '"string"'})],
            "rest": [(f"/consumers/{KNOWN}", {"name": KNOWN})],
            "connect": [("/connectors", {"name": KNOWN, "config": self.file_connector("Sink")}),
                        ("/connectors", {"name": STOPPED, "config": self.file_connector("Source"), "initial_state": "STOPPED"})],
            "sql-server": [("/ksql", {"ksql": f"CREATE STREAM {KNOWN} (v STRING) WITH (KAFKA_TOPIC='{KNOWN}', VALUE_FORMAT='JSON');"})]}
        return objects.get(name, [])
