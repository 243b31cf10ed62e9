"""Nodes whose listener SECURE needs a SASL login. Every test also checks that no secret reaches a log or a tool's error output."""

import os
import struct
import subprocess
from pathlib import Path
from unittest import mock

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.faults.relay import Relay
from tests.harness.paths import BINARY
from tests.harness.servers import Process, free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.sasl_client import SCRAM, Refused, SaslConnection, jaas, scram_arguments

ACCOUNTS = {"username": "node", "password": "node-secret"} | {f"user_{user}": f"{user}-secret" for user in ("node", "ann", "bob", "eve")}
PASSWORD_MECHANISMS = {"PLAIN": ACCOUNTS} | dict.fromkeys(SCRAM, {"username": "node", "password": "node-secret"})
AUTHENTICATION_FAILED = 58
PRODUCE, FETCH, SASL_HANDSHAKE, BROKER_HEARTBEAT = 0, 1, 17, 63


def listener_settings(listener, mechanisms):
    """`mechanisms`: the JAAS options of each."""
    return {f"listener.name.{listener}.sasl.enabled.mechanisms": ",".join(mechanisms)} | {
        f"listener.name.{listener}.{name.lower()}.sasl.jaas.config": jaas(name, **options) for name, options in mechanisms.items()}


def api_keys(sent):
    """Of the requests that a connection has carried."""
    keys, position = [], 0
    while position + 6 <= len(sent):
        size, key = struct.unpack_from(">ih", sent, position)
        keys.append(key)
        position += 4 + size
    return keys


def outlives_two_renewals(sent, key):
    """Whether the connection went on with such requests after its third login."""
    keys = api_keys(bytes(sent))
    logins = [index for index, each in enumerate(keys) if each == SASL_HANDSHAKE]
    return len(logins) >= 3 and keys[logins[2]:].count(key) >= 2


class SaslTest(NodeTest):
    def setUp(self):
        super().setUp()
        self.set_environment({"KAFKA_OPTS": "", "no_proxy": "127.0.0.1"})
        self.port = free_port()

    def tearDown(self):
        for log in Path(self.folder).glob("node*.log"):
            self.assertNotRegex(log.read_text(encoding="utf-8"), "-secret|eyJ")

    def set_environment(self, values):
        self.enterContext(mock.patch.dict(os.environ, values))

    def write(self, name, text):
        Path(self.folder, name).write_text(text, encoding="utf-8")
        return os.path.join(self.folder, name)

    def properties(self, settings):
        return self.write("client.properties", "".join(f"{key}={value}\n" for key, value in settings.items()))

    def node_settings(self, mechanisms, port, controller_port):
        return listener_settings("secure", mechanisms) | {
            "listeners": f"SECURE://127.0.0.1:{port},CONTROLLER://127.0.0.1:{controller_port}",
            "advertised.listeners": f"SECURE://localhost:{port}", "inter.broker.listener.name": "SECURE",
            "controller.quorum.bootstrap.servers": f"127.0.0.1:{controller_port}",
            "listener.security.protocol.map": "SECURE:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "sasl.mechanism.inter.broker.protocol": next(iter(mechanisms)), "connection.failed.authentication.delay.ms": "1",
            "highwater.login.timeout.ms": PATIENCE * 1000, "highwater.cores": 2, "delegation.token.secret.key": "token-key-secret"}

    def format_node(self, config, *arguments):
        done = run("format", "-t", "c2FzbC10ZXN0LWNsdXN0ZQ", "-c", config, *scram_arguments("node", "ann"), *arguments)
        self.assertEqual(done.returncode, 0, done.stderr)

    def secure_config(self, mechanisms, changes):
        if not os.path.exists(self.data):
            self.format_node(self.config(), "--standalone")
        return self.config(**self.node_settings(mechanisms, self.port, free_port()) | (changes or {}))

    def start(self, mechanisms=PASSWORD_MECHANISMS, changes=None):
        node = self.begin("server", self.secure_config(mechanisms, changes))
        node.port_of("SECURE")
        return node

    def start_pair(self, mechanisms, controller_mechanisms, changes, advertise=lambda listener, port: port):
        """Node 1 is controller and broker. Node 2, at self.port, is a broker. `advertise` returns the port that others connect to."""
        controller_port = free_port()
        controller = f"localhost:{advertise('CONTROLLER', controller_port)}"
        nodes = []
        for number, port in ((1, free_port()), (2, self.port)):
            settings = self.node_settings(mechanisms, port, controller_port) | listener_settings("controller", controller_mechanisms) | {
                "node.id": number, "log.dirs": f"{self.data}{number}", "controller.quorum.bootstrap.servers": None,
                "controller.quorum.voters": f"1@{controller}", "default.replication.factor": 2, "min.insync.replicas": 2,
                "listener.security.protocol.map": "SECURE:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
                "advertised.listeners": f"SECURE://localhost:{advertise('SECURE', port)}",
                "sasl.mechanism.controller.protocol": next(iter(controller_mechanisms))}
            if number == 2:
                settings |= {"process.roles": "broker", "listeners": f"SECURE://127.0.0.1:{port}"}
            else:
                settings["advertised.listeners"] += f",CONTROLLER://{controller}"
            config = self.config(f"{number}.properties", **settings | changes)
            self.format_node(config)
            nodes.append(self.begin("server", config))
            nodes[-1].port_of("SECURE")
        return nodes

    def check_renewals(self, mechanisms, controller_mechanisms, changes, client):
        """A producer, a follower and a broker's links to the controller each keep a connection beyond its first session. A stall
        may end any single session, so this watches the wire until each has done so. Returns the nodes."""
        relays = {"SECURE": [], "CONTROLLER": []}

        def advertise(listener, port):
            relays[listener].append(Relay(port, 0, record=True))
            self.addCleanup(relays[listener][-1].close)
            return relays[listener][-1].port

        short_sessions = {"connections.max.reauth.ms": 2000, "broker.heartbeat.interval.ms": 200}
        nodes = self.start_pair(mechanisms, controller_mechanisms, changes | short_sessions, advertise)
        self.tool("topics", client, "--create", "--topic", "steady", "--partitions", "1")
        producer = Process(self.tool_command("verifiable-producer", client | {"retries": 1000}, "--topic", "steady", "--throughput", "50"),
                           os.path.join(self.folder, "producer.log"))
        self.addCleanup(producer.kill)
        for listener, key in (("SECURE", PRODUCE), ("SECURE", FETCH), ("CONTROLLER", FETCH), ("CONTROLLER", BROKER_HEARTBEAT)):
            until(PATIENCE, f"two renewals between requests with key {key} at {listener}", lambda listener=listener, key=key: any(
                outlives_two_renewals(sent, key) for relay in relays[listener] for sent in relay.recorded))
        until(PATIENCE, "an acknowledged record", lambda: "producer_send_success" in producer.output)
        self.assertNotRegex(producer.output, "producer_send_error|-secret")
        producer.kill()
        for node in nodes:
            self.assertNotRegex(node.output, "Failed (re-)?authentication")
        return nodes

    def start_fails(self, mechanisms, changes, *words):
        done = run("server", self.secure_config(mechanisms, changes))
        self.assertEqual(done.returncode, 78, done.stdout + done.stderr)
        self.assertNotIn("-secret", done.stdout + done.stderr)
        for word in words:
            self.assertIn(word, done.stdout + done.stderr)

    def connect(self):
        return self.enterContext(SaslConnection(self.port))

    def login_fails(self, login, *arguments, code=AUTHENTICATION_FAILED, **options):
        """Returns the server's message. `login` is a method of a connection, which must then be closed."""
        with self.assertRaises(Refused) as caught:
            login(*arguments, **options)
        self.assertEqual(caught.exception.args[0], code)
        self.assertTrue(login.__self__.closes_silently())
        return caught.exception.args[1]

    def tool_command(self, name, settings, *arguments):
        return [os.path.join(os.path.dirname(BINARY), f"kafka-{name}"), "--bootstrap-server", f"localhost:{self.port}",
                "--command-config", self.properties(settings), *arguments]

    def tool(self, name, settings, *arguments, status=0):
        done = subprocess.run(self.tool_command(name, settings, *arguments), capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        self.assertNotIn("-secret", done.stdout + done.stderr)
        return done.stdout + done.stderr

    def user_of(self, settings):
        """The principal that the server sees: the owner of a new delegation token."""
        output = self.tool("delegation-tokens", settings, "--create", "--max-life-time-period", "-1")
        return next(word for word in output.split() if word.startswith("User:"))

    def produce_steadily(self, settings, seconds, retries=0):
        """Without retries, a lost connection loses records."""
        self.tool("topics", settings, "--create", "--topic", "steady", "--partitions", "1")
        self.tool("verifiable-producer", settings | {"retries": 100}, "--topic", "steady", "--max-messages", "1")
        output = self.tool("verifiable-producer", settings | {"retries": retries}, "--topic", "steady", "--max-messages", str(seconds * 50),
                           "--throughput", "50")
        self.assertEqual(output.count("producer_send_success"), seconds * 50, output[-2000:])
