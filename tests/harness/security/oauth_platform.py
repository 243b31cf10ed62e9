"""A cluster whose every listener has only OAUTHBEARER, all services on it, and a pipeline through them that users own."""

import json
import os
import re
import threading
import time

from tests.harness.connect.connect_api import SINK, cluster_settings, create, lines_in, status
from tests.harness.node import Node
from tests.harness.security.openid_provider import OpenIdProvider
from tests.harness.servers import free_port
from tests.harness.services import Http, Platform, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.sasl_client import client_settings, jaas

INHERIT = {"bearer.auth.credentials.source": "SASL_OAUTHBEARER_INHERIT"}
AVRO = "io.confluent.connect.avro.AvroConverter"


def prefixed(prefix, settings):
    return {prefix + key: value for key, value in settings.items()}


def fetch_token(url, client, secret):
    origin, path = re.fullmatch("(https?://[^/]*)(.*)", url).groups()
    response = Http(origin, auth=(client, secret)).post(path, "grant_type=client_credentials", {"Content-Type": "application/x-www-form-urlencoded"})
    assert response.status == 200, response
    return response.json()["access_token"]


class OAuthPlatform(Platform):
    """`broker` has the keys that check tokens, `client` the login of the nodes, the services and the tools, and `console` the
    keys of single sign-on."""

    def __init__(self, binary, broker, client, console, console_port):
        super().__init__(binary, bootstrap="not yet known")
        try:
            self.client = client
            self.client_file = write_properties(f"{self.folder}/client.properties", client)
            registry_port = free_port()
            self.registry_url = f"http://127.0.0.1:{registry_port}"
            self.start_node(broker)
            self.registry = self.start("registry", port=registry_port)
            registry = {"url": self.registry_url} | INHERIT
            self.rest = self.start("rest", prefixed("schema.registry.", registry))
            self.sql = self.start("sql-server", prefixed("ksql.schema.registry.", registry) | {
                "ksql.streams.state.dir": f"{self.folder}/state", "ksql.streams.commit.interval.ms": 200, "highwater.login.cache.ms": 1000})
            self.worker = self.start("connect", cluster_settings("connect") | prefixed("highwater.converter.", INHERIT) | {
                "highwater.converter.schema.registry.url": self.registry_url, "highwater.file.allowed.paths": self.folder,
                "highwater.file.restricted.path": f"{self.folder}/restricted"})
            self.console = self.start("console", console | {"schema.registry.url": self.registry_url, "ksql.url": self.sql.url,
                                                            "connect.url": self.worker.url}, port=console_port)
        except BaseException:
            self.close()
            raise

    def start_node(self, settings):
        login = {key: value for key, value in self.client.items() if key.startswith("sasl.oauthbearer.")}
        for listener in "secure", "controller":
            login[f"listener.name.{listener}.oauthbearer.sasl.jaas.config"] = self.client["sasl.jaas.config"]
        settings = settings | login | prefixed("confluent.", INHERIT | {"schema.registry.url": self.registry_url}) | {
            "listener.security.protocol.map": "SECURE:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT", "inter.broker.listener.name": "SECURE",
            "sasl.enabled.mechanisms": "OAUTHBEARER", "sasl.mechanism.inter.broker.protocol": "OAUTHBEARER",
            "sasl.mechanism.controller.protocol": "OAUTHBEARER", "offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2,
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
        self.node = Node(f"{self.folder}/node1", self.binary, settings)
        self.cluster_id, self.bootstrap = self.node.format(), self.node.bootstrap
        self.processes.append(self.node.start())

    def add_second_broker(self):
        node = Node(f"{self.folder}/node2", self.binary, self.node.settings | {"controller.quorum.bootstrap.servers": self.node.controller},
                    number=2, roles="broker")
        node.format_options = []
        node.format(self.cluster_id)
        self.processes.append(node.start())
        until(PATIENCE, "the second broker", lambda: "Kafka Server started" in node.process.output)

    def grant(self, principal, *resources):
        self.tool("acls", "--add", "--allow-principal", principal, "--operation", "All", *resources)

    def grant_pipelines(self, principal, prefix):
        """What the owner of a Pipeline with that name needs."""
        self.grant(principal, "--cluster")
        self.grant(principal, "--topic", prefix, "--topic", "_confluent-ksql-", "--group", f"connect-{prefix}", "--resource-pattern-type", "prefixed")


class ShortTokens(OAuthPlatform):
    """With oidc-provider. The super user is the client "highwater". Each of `users` is both a client and an account."""

    def __init__(self, binary, build, folder, users, seconds, *, refresh_ms=None, skew_seconds=0):
        port = free_port()
        self.console_url = f"http://localhost:{port}"
        self.provider = provider = OpenIdProvider(build, folder, {"console": self.console_url}, ("highwater", *users), seconds)
        for user in users:
            provider.set_account(user, {})
        self.token_url = f"{provider.url}/token"
        broker = prefixed("sasl.oauthbearer.", {"jwks.endpoint.url": f"{provider.url}/jwks", "expected.issuer": provider.url,
                                                "expected.audience": "kafka", "clock.skew.seconds": skew_seconds})
        console = {"highwater.console.external.url": self.console_url} | prefixed("highwater.console.oidc.", {
            "issuer": provider.url, "client.id": "console", "client.secret": provider.SECRET, "parameter.resource": "urn:kafka",
            "scope": "openid kafka", "refresh.ms": refresh_ms})
        super().__init__(binary, broker | {"super.users": "User:highwater"}, self.login_of("highwater"), console, port)

    def login_of(self, client):
        return client_settings("OAUTHBEARER") | {"sasl.jaas.config": jaas("OAUTHBEARER", clientId=client, clientSecret=f"{client}-secret"),
                                                 "sasl.oauthbearer.token.endpoint.url": self.token_url}

    def own_client(self, client):
        """The keys of a registry client."""
        return prefixed("bearer.auth.", {"credentials.source": "OAUTHBEARER", "issuer.endpoint.url": self.token_url, "client.id": client,
                                         "client.secret": f"{client}-secret"})

    def token(self, client):
        return fetch_token(self.token_url, client, f"{client}-secret")

    def close(self):
        super().close()
        self.provider.kill()


class Lines:
    """Reads a streamed response in the background."""

    def __init__(self, response):
        assert response.status == 200, response.read()
        self.headers, self.lines, self.failure = response.headers, [], None
        self.thread = threading.Thread(target=self.read, args=(response,), daemon=True)
        self.thread.start()

    def read(self, response):
        with response:
            pending = b""
            try:
                while data := response.read1():
                    *whole, pending = (pending + data).split(b"\n")
                    self.lines += [line.decode() for line in whole if line.strip()]
            except Exception as failure:  # noqa: BLE001
                self.failure = failure

    def numbers(self, pattern):
        return [int(number) for line in list(self.lines) for number in re.findall(pattern, line)]

    def wait_for_numbers(self, pattern, count):
        until(PATIENCE, f"{count} rows", lambda: len(self.numbers(pattern)) >= count or not self.thread.is_alive())
        assert self.thread.is_alive(), (self.failure, self.lines[-3:])
        return self.numbers(pattern)

    def last_line(self):
        """Of a response that ends properly."""
        self.thread.join(PATIENCE)
        assert not self.thread.is_alive() and self.failure is None, (self.failure, self.lines[-3:])
        return self.lines[-1]


class Pipeline:
    """Packages go through the proxy into the topic NAME, whose schemas the broker validates. A query copies them to NAME_out, and a
    sink writes both topics to a file. `token` returns a new token of their owner."""

    def __init__(self, platform, name, token):
        self.platform, self.name, self.token = platform, name, token
        self.file, self.sent, self.version = os.path.join(platform.folder, f"{name}.txt"), [], 0
        platform.tool("topics", "--create", "--topic", name, "--config", "confluent.value.schema.validation=true")
        until(PATIENCE, "the owner's rights", lambda: platform.registry.as_user(token()).get(f"/subjects/{name}-value/versions").status == 404)
        self.change_schema()
        # A server's first statement also creates its topics, which may outlast a token.
        self.execute(f"CREATE STREAM {name} WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='AVRO');")
        self.execute(f"SET 'auto.offset.reset'='earliest'; CREATE STREAM {name}_out WITH (KAFKA_TOPIC='{name}_out') AS SELECT n, name, size FROM {name};")
        create(platform.worker.as_user(token()), name, {"connector.class": SINK, "topics": f"{name},{name}_out", "file": self.file, "value.converter": AVRO})

    def execute(self, sql):
        response = self.platform.sql.as_user(self.token()).post("/ksql", {"ksql": sql})
        assert response.status == 200, response
        return response.json()

    def change_schema(self):
        """Each reader and the broker then have to ask the registry again."""
        self.version += 1
        fields = [{"name": "n", "type": "long"}, {"name": "name", "type": "string"}, {"name": "size", "type": "long"},
                  {"name": f"added{self.version}", "type": "int", "default": 0}]
        schema = json.dumps({"type": "record", "name": "Package", "fields": fields})
        response = self.platform.registry.as_user(self.token()).post(f"/subjects/{self.name}-value/versions", {"schema": schema})
        assert response.status == 200, response

    def send(self, packages, token=None):
        """Each is a name and a size."""
        events = [{"n": len(self.sent) + i, "name": name, "size": size} for i, (name, size) in enumerate(packages)]
        response = self.platform.rest.as_user(token or self.token()).post(f"/events/{self.name}?schema={self.version}", events)
        assert response.status == 200 and response.json()["stored"] == len(events), response
        self.sent += packages

    def check(self):
        """The file has every package once from each topic, and nothing has failed."""
        def task():
            return status(self.platform.worker.as_user(self.token()), self.name)["tasks"]

        deadline = time.monotonic() + PATIENCE
        while len(lines := lines_in(self.file)) < 2 * len(self.sent):
            assert time.monotonic() < deadline, (len(lines), task(), self.platform.sql.output[-2000:])
            time.sleep(0.1)
        for pattern in r"\bn=(\d+),name=([^,]*),size=(\d+)", r"\bN=(\d+),NAME=([^,]*),SIZE=(\d+)":
            found = [(int(n), name, int(size)) for n, name, size in re.findall(pattern, "\n".join(lines))]
            assert found == [(n, *package) for n, package in enumerate(self.sent)], (len(found), len(self.sent), lines[:2])
        assert [each["state"] for each in task()] == ["RUNNING"], task()
