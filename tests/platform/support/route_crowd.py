"""A seeded crowd that calls every route of a service again and again, each time with new names, and abandons what it creates.

The routes and the members of their bodies come from the service, so a new route is called without an entry here. An entry in `values` makes a member
valid. Every other name alternates between a new one and that of an existing object.
"""

import base64
import http.client
import json
import random
import re
import socket
import struct
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from typing import Any

from tests.harness.waiting import PATIENCE
from tests.platform.support.crowded_services import KNOWN, PASSWORD, STOPPED, USERS, CrowdedServices
from tests.platform.support.routes import Members, Route

# The routes that leave a resource in the service, as a pattern of "SERVER METHOD PATH". SQL statements are told apart in `statements`.
LASTING = re.compile("|".join([
    r"registry POST .*/subjects/\{subject\}/versions(/\{version\}/tags)?", r"registry PUT .*/(config|mode|associations)\b.*",
    r"registry POST .*/associations(:batchMutate)?", r"rest POST /consumers/\{group\}", r"connect POST /connectors",
    r"connect (PUT|PATCH) /connectors/\{connector\}/config", r"connect PATCH /connectors/\{connector\}/offsets", r"connect PUT /admin/loggers/.*",
    r"connect PUT /migrations/\{name\}", r"sql-server PUT /highwater/definitions", r"console POST /api/login"]))
NUMBERED = {"partition": "0", "broker": "1", "replica": "1", "version": "1", "id": "1", "task": "0"}
ARRAYS = {"records", "headers", "offsets", "partitions", "associations", "requests", "entries", "data", "acls", "references"}
REFUSALS = (429, 503)


@dataclass(frozen=True)
class Action:
    name: str
    run: Callable[[], int]  # returns an HTTP status
    is_lasting: bool = False


class Postgres:
    """A connection in PostgreSQL's protocol. `status` is that of the last answer, as HTTP would have it."""

    def __init__(self, port: int, user: str, application: str) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE)
        self.input = self.socket.makefile("rb")
        self.status, self.is_open = 200, True
        self.exchange((b"", f"\0\3\0\0user\0{user}\0application_name\0{application}\0\0"))

    def send(self, kind: bytes, text: str) -> None:
        self.socket.sendall(kind + struct.pack(">i", len(text) + 4) + text.encode())

    def exchange(self, *messages: tuple[bytes, str]) -> int:
        self.status = 200
        for message in messages:
            self.send(*message)
        while head := self.input.read(5):
            body = self.input.read(int.from_bytes(head[1:]) - 4)
            if head[:1] == b"Z":
                return self.status
            if head[:1] == b"R" and body[3] == 3:
                self.send(b"p", PASSWORD + "\0")
            if head[:1] == b"E":
                self.status = 503 if b"\0C53" in body else 400
        self.close()
        return self.status

    def close(self) -> None:
        self.is_open = False
        self.input.close()
        self.socket.close()


class RouteCrowd(ExitStack):
    """For one thread. Closing it ends its connections."""

    def __init__(self, services: CrowdedServices, name: str, seed: int, text_bytes: int = 1000) -> None:
        """Names have 200 bytes, which every service takes. Values and other texts have `text_bytes`."""
        super().__init__()
        self.services, self.name, self.random, self.text_bytes = services, name, random.Random(seed), text_bytes
        self.server = services.start(name)
        self.connection: http.client.HTTPConnection = self.server.connect()
        self.callback(self.connection.close)
        self.turn, self.resource = 0, ""
        self.cluster = json.loads(self.server.get("/v3/clusters").body)["data"][0]["cluster_id"] if name == "rest" else ""
        self.session: Postgres | None = None
        self.last_body = b""

    def actions(self) -> list[Action]:
        """In the seed's order."""
        actions = [Action(str(route), partial(self.call_route, route), bool(LASTING.fullmatch(str(route)))) for route in self.services.routes[self.name]]
        actions += [Action(f"{self.name}: {action.name}", action.run, action.is_lasting) for action in self.further_actions()]
        return self.random.sample(actions, len(actions))

    def new_name(self) -> str:
        return "n" + self.random.randbytes(99).hex()

    def new_text(self) -> str:
        return self.new_name().ljust(self.text_bytes, "x")

    def some_name(self, known: str = KNOWN) -> str:
        return known if self.turn % 2 else self.new_name()

    def call(self, method: str, path: str, body: Any = None, user: str = USERS[0], headers: dict[str, str] | None = None) -> int:
        """Leaves a response that has no end."""
        fields = {"Authorization": "Basic " + base64.b64encode(f"{user}:{PASSWORD}".encode()).decode(), "Content-Type": "application/json",
                  "User-Agent": self.new_name(), "Cookie": f"highwater_session_{self.server.port}={self.new_name()}", f"X-{self.new_name()}": "1"}
        text = None if body is None else json.dumps(body)
        was_open = self.connection.sock is not None
        try:
            self.connection.request(method, path, text, fields | (headers or {}))
            self.response = self.connection.getresponse()
        except ConnectionError:
            self.connection.close()
            # A server closes an idle connection, and one whose request it has refused before reading it.
            return self.call(method, path, body, user, headers) if was_open else 503
        if self.response.status == 200 and (path.partition("?")[0].endswith("/tail") or "EMIT CHANGES" in (text or "")):
            self.connection.close()
            return 200
        try:
            self.last_body = self.response.read()
        except http.client.IncompleteRead:  # an error after the status
            self.connection.close()
        return self.response.status

    def call_route(self, route: Route) -> int:
        self.turn, self.resource = self.turn + 1, self.new_name()
        method = route.method.replace("*", "GET")
        path = re.sub(r"\{(\w+)\.*\}", lambda match: self.path_value(route, match[1]), route.pattern)
        is_v2_write = route.server == "rest" and route.pattern.startswith("/topics/")
        headers = {"Content-Type": "application/vnd.kafka.avro.v2+json"} if is_v2_write else {}
        return self.call(method, path + self.query_of(route), self.body_of(route), headers=headers)

    def path_value(self, route: Route, parameter: str) -> str:
        if parameter == "cluster":
            return self.cluster
        if route.pattern.startswith("/api/brokers/"):  # the console waits for an unknown broker
            return "1"
        if parameter in NUMBERED:
            return str(self.random.randrange(2, 1 << 30)) if self.turn % 4 == 3 else NUMBERED[parameter]
        if parameter == "resource":
            return self.resource
        if parameter == "context":
            return "." + self.new_name()[:40] if self.turn % 4 == 2 else "."
        if route.method == "DELETE":  # the known objects stay
            return self.new_name()
        if route.method == "PATCH" and parameter == "connector":
            return STOPPED
        return self.some_name({"plugin": "FileStreamSink", "step": "check", "config": "retention.ms", "logger": "root"}.get(parameter, KNOWN))

    def query_of(self, route: Route) -> str:
        """The parameters that make a request valid and short, and in every third request one more."""
        declared = [word.partition(":") for word in route.parameters.split()]
        usual = {"id": self.new_name() if route.method == "DELETE" else self.some_name(), "timeout": "0", "partition": "0", "offset": "0"}
        query = {name: usual[name] for name, _, _ in declared if name in usual}
        if declared and self.turn % 3 == 0:
            name, _, kind = self.random.choice(declared)
            query.setdefault(name.replace("*", "any"), "false" if kind == "bool" else self.new_name())
        return "?" + "&".join(f"{name}={value}" for name, value in query.items()) if query else ""

    def schema(self) -> str:
        """Each is compatible with all others."""
        return json.dumps({"type": "string", "note": self.new_text()})

    def connector(self, kind: str = "Sink") -> dict[str, str]:
        return self.services.file_connector(kind) | {"note": self.new_text()}

    def values(self, route: Route) -> dict[str, Callable[[], Any]]:
        """By the name of a member, at any level. Those that name a host have this one."""
        constants: dict[str, Any] = {
            "compatibility": "NONE", "mode": "READWRITE", "resourceType": "topic", "associationType": "value", "lifecycle": "WEAK", "opType": "CREATE",
            "partition": 0, "offset": 0, "partitions_count": 1, "replication_factor": 1, "level": "ERROR", "host": "127.0.0.1", "old_workers": [], "apache": {},
            "resource_type": "TOPIC", "pattern_type": "LITERAL", "operation": "READ", "permission": "ALLOW", "type": "STRING", "password": PASSWORD,
            "sample_seconds": 0, "to": "earliest", "mechanism": "SCRAM-SHA-256", "total": 1, "properties": {}, "target": KNOWN}
        values: dict[str, Callable[[], Any]] = {name: partial(constants.get, name) for name in constants}
        values |= dict.fromkeys(("name", "resourceName", "resourceNamespace", "resource_name", "topic_name", "queryId"), self.new_name)
        values |= dict.fromkeys(("value", "data", "text"), self.new_text)
        values["phase"] = lambda: self.new_text()[:60_000]
        values |= {"topic": self.some_name, "topics": lambda: [self.some_name()], "principal": lambda: f"User:{self.new_name()}", "value_schema": lambda: self.schema() if self.turn % 15 == 1 else '"string"',

                   "user": lambda: self.random.choice(USERS), "sessionVariables": lambda: {self.new_name(): self.new_text()}}
        if route.server == "registry":
            return values | {"schema": self.schema, "subject": self.some_name, "compatibilityGroup": self.new_text, "resourceId": lambda: self.resource}
        if route.server == "connect":
            return values | {"config": self.connector, "partition": lambda: {"filename": self.new_text()}, "offset": lambda: {"position": 1}}
        if route.server == "sql-server":
            text = f"SELECT '{self.new_text()}' AS {self.new_name()} FROM {self.some_name()} LIMIT 1;"
            if route.pattern == "/ksql":
                text = f"EXPLAIN {text}"
            return values | {"ksql": lambda: self.new_stream() if route.method == "PUT" else text,
                             "scripts": lambda: [self.new_stream()]}
        if route.server == "console":
            return values | {"format": lambda: "text", "resource": lambda: "topic", "entity": lambda: {"user": self.new_name()}, "brokers": lambda: [1],
                             "quotas": lambda: {"producer_byte_rate": 1000}, "config": lambda: {"retention.ms": str(self.random.randrange(1 << 40, 1 << 41))}}
        if route.pattern.endswith(":alter"):
            return values | {"operation": lambda: "SET"}
        return values | ({"id": lambda: self.new_name()[:80]} if route.pattern.endswith(":batch") else {})

    def filled(self, members: Members, values: dict[str, Callable[[], Any]]) -> dict[str, Any]:
        body: dict[str, Any] = {}
        for name, inner in members.items():
            if inner is None and name in values:
                body[name] = values[name]()
            elif inner is not None and name in ARRAYS - {"references", "headers"}:
                body[name] = [self.filled(inner, values)]
            elif inner is not None and name == "value":
                body[name] = self.filled({key: None for key in inner if key != "subject"}, values)
        return body

    def body_of(self, route: Route) -> Any:
        members = route.member_tree()
        if "*" in members:
            if route.server == "connect":
                return self.connector("Source" if route.method == "PATCH" else "Sink")
            return None if route.method == "*" else {"value": self.new_text()}
        if not members:
            return None
        body = self.filled(members, self.values(route))
        if self.turn % 5 == 0:  # mostly an error
            body.setdefault(self.random.choice(list(members)), self.new_name())
        return body

    def new_stream(self, name: str = "") -> str:
        return f"CREATE STREAM {name or self.new_name()} (`{self.new_text()}` STRING) WITH (KAFKA_TOPIC='{KNOWN}', VALUE_FORMAT='JSON');"

    def further_actions(self) -> list[Action]:
        """What a route's declaration does not tell: users, statements, PostgreSQL's protocol, and objects that are deleted again."""
        paths = {"registry": "/subjects", "rest": "/topics", "connect": "/connectors", "sql-server": "/highwater/definitions", "console": "/api/topics"}
        path = paths.get(self.name, "/status")
        actions = [Action("unknown paths", lambda: self.call("GET", f"/{self.new_name()}")), Action("unknown methods", lambda: self.call("LOCK", path)),
                   Action("new users", lambda: self.call("GET", path, user=self.random.choice(USERS))),
                   Action("unknown users", lambda: self.call("GET", path, user=self.new_name()))]
        if self.name in paths:
            actions.append(Action("create and delete", self.create_and_delete))
        if self.name == "rest":
            actions.append(Action("consumers that subscribe", self.subscribe, True))
        return actions + (self.statements() if self.name == "sql-server" else [])

    def subscribe(self) -> int:
        name = self.new_name()
        if (status := self.call("POST", f"/consumers/{name}", {"name": name})) != 200:
            return status
        return self.call("POST", f"/consumers/{name}/instances/{name}/subscription", {"topics": [self.new_name() for _ in range(self.text_bytes // 200)]})

    def create_and_delete(self) -> int:
        name = self.new_name()
        if self.name == "console":
            self.call("POST", "/api/login", {"user": self.random.choice(USERS), "password": PASSWORD})
            return self.call("POST", "/api/logout", headers={"Cookie": self.response.getheader("Set-Cookie", "").partition(";")[0]})
        steps: dict[str, list[tuple[str, str, Any]]] = {
            "registry": [("POST", f"/subjects/{name}/versions", {"schema": self.schema()}), ("DELETE", f"/subjects/{name}", None),
                         ("DELETE", f"/subjects/{name}?permanent=true", None)],
            "rest": [("POST", f"/consumers/{name}", {"name": name}), ("DELETE", f"/consumers/{name}/instances/{name}", None)],
            "connect": [("PUT", f"/connectors/{name}/config", self.connector()), ("DELETE", f"/connectors/{name}", None)],
            "sql-server": [("POST", "/ksql", {"ksql": f"{self.new_stream(name)} DROP STREAM {name};"})]}
        return max(self.call(*step) for step in steps[self.name])

    def statements(self) -> list[Action]:
        def statement(title: str, text: Callable[[], str], is_lasting: bool = False, path: str = "/ksql") -> Action:
            return Action(title, lambda: self.call("POST", path, {"ksql": text()}), is_lasting)

        name, text = self.new_name, self.new_text
        return [
            statement("CREATE STREAM", self.new_stream, True),
            statement("CREATE TYPE", lambda: f"CREATE TYPE {name()} AS STRUCT<`{text()}` INT>;", True),
            statement("CREATE FUNCTION", lambda: f"CREATE FUNCTION {name()}(a STRING) RETURNS STRING RETURN CONCAT(a, '{text()}');", True),
            statement("CREATE STREAM AS", lambda: f"CREATE STREAM {name()[:40]} AS SELECT CONCAT(v, '{text()}') AS v FROM {KNOWN};", True),
            statement("INSERT", lambda: f"INSERT INTO {KNOWN} VALUES ('{name()}');"),
            statement("DROP", lambda: f"DROP STREAM IF EXISTS {name()};"),
            statement("SHOW", lambda: "SHOW STREAMS; SHOW QUERIES;"),
            statement("push queries", lambda: f"SELECT REGEXP_EXTRACT('{name()}', v) FROM {KNOWN} EMIT CHANGES;", path="/query"),
            Action("PostgreSQL, connections that end", self.connect_and_leave),
            Action("PostgreSQL, connections that stay", lambda: self.connect().status, True),
            Action("PostgreSQL, queries", lambda: self.in_session((b"Q", f"SELECT '{text()}' AS {name()}\0"))),
            Action("PostgreSQL, settings", lambda: self.in_session((b"Q", f"SET application_name = '{name()}'\0"))),
            Action("PostgreSQL, prepared statements", lambda: self.in_session((b"P", f"{name()}\0SELECT '{text()}'\0\0\0"), (b"S", "")), True),
            Action("PostgreSQL, cursors", lambda: self.in_session((b"Q", f"DECLARE {name()[:60]} CURSOR WITH HOLD FOR SELECT '{text()}'\0")), True)]

    def connect(self) -> Postgres:
        connection = Postgres(self.services.postgres_port, USERS[0], self.new_name())
        self.callback(connection.close)
        return connection

    def connect_and_leave(self) -> int:
        connection = self.connect()
        connection.close()
        return connection.status

    def in_session(self, *messages: tuple[bytes, str]) -> int:
        if self.session is None or not self.session.is_open:
            self.session = self.connect()
        try:
            return self.session.exchange(*messages) if self.session.is_open else self.session.status
        except ConnectionError:  # a new connection has taken its place
            self.session.close()
            return 503
