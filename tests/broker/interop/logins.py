"""Java, librdkafka, franz-go and our tools log in to Highwater with every SASL mechanism. Then Apache Kafka starts on the same
configuration and data, and our tools log in there. The KDC and the OAuth provider run on loopback."""

import argparse
import contextlib
import os
import socket
import subprocess
import tempfile
from pathlib import Path

from tests.broker.interop.clients import catalogue
from tests.harness.node import Node
from tests.harness.security.identity_providers import Kdc, OAuthProvider, SigningKey
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.sasl_client import SCRAM, SECURITY, client_settings, jaas, password_settings, scram_arguments

PASSWORDS = ("PLAIN", *SCRAM)
FRANZ_GO = catalogue.Client("franz_go_logins", "franz-go", "1.22.4", catalogue.go)
# Debian's librdkafka cannot fetch OAuth tokens, and the one in the wheel lacks Kerberos.
WHEEL = next(client for client in catalogue.CLIENTS if client.name == "confluent_kafka_python")
WHEEL_PROGRAM = """import sys, confluent_kafka
producer = confluent_kafka.Producer(dict(word.split("=", 1) for word in sys.argv[1:]))
producer.produce("wheel", b"x", on_delivery=lambda error, _: print(error or "delivered"))
producer.flush(60)"""


class Logins:
    def __init__(self, binary: str, jars: str, classes: str, folder: str, kdc: Kdc, provider: OAuthProvider) -> None:
        self.binary, self.folder, self.kdc, self.provider = os.path.abspath(binary), folder, kdc, provider
        self.environment = os.environ | kdc.environment | {"no_proxy": "127.0.0.1"}
        self.files: dict[str, str] = {}  # of client settings, by mechanism
        self.token: list[str] = []  # id and HMAC
        self.count = 0
        hosts = Path(folder, "hosts")
        hosts.write_text(f"127.0.0.1 localhost {socket.gethostname()}\n", encoding="utf-8")
        self.apache = Apache(jars, classes, [
            "-XX:TieredStopAtLevel=1", f"-Djdk.net.hosts.file={hosts}", f"-Djava.security.krb5.conf={kdc.environment['KRB5_CONFIG']}",
            f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={provider.url}/keys,{provider.url}/token"])
        self.node = Node(folder, binary, apache=self.apache)
        self.node.environment = self.environment
        self.bootstrap = f"localhost:{self.node.port}"

    def expect(self, wanted: str, *command: str) -> str:
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=2 * PATIENCE, env=self.environment)
        if done.returncode != 0 or wanted not in done.stdout:
            raise RuntimeError(f"{command[0]} ... {command[-5:]}: status {done.returncode}\n{done.stdout[-1500:]}{done.stderr[-1500:]}")
        return done.stdout

    def connection(self, mechanism: str) -> list[str]:
        return ["--bootstrap-server", self.bootstrap, "--command-config", self.files[mechanism]]

    def add_client(self, name: str, settings: dict[str, str]) -> None:
        self.files[name] = os.path.join(self.folder, f"{name}.properties")
        Path(self.files[name]).write_text("".join(f"{key}={value}\n" for key, value in settings.items()), encoding="utf-8")

    def configure(self) -> None:
        prefix = "listener.name.sasl_plaintext"
        service = {"sasl.kerberos.service.name": "kafka"}
        entries = {"PLAIN": {"username": "ann", "password": "ann-secret", "user_ann": "ann-secret"}, SCRAM[0]: {}, SCRAM[1]: {},
                   "OAUTHBEARER": {}, "GSSAPI": self.kdc.options("kafka/localhost")}
        self.node.configure(self.provider.broker_settings() | service | {
            "advertised.listeners": f"SASL_PLAINTEXT://{self.bootstrap}", "inter.broker.listener.name": "SASL_PLAINTEXT",
            "listener.security.protocol.map": "SASL_PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            "sasl.enabled.mechanisms": ",".join(entries), "sasl.mechanism.inter.broker.protocol": "PLAIN",
            "connections.max.reauth.ms": "3000", "delegation.token.secret.key": "token-key-secret",
            f"{prefix}.oauthbearer.sasl.server.callback.handler.class": f"{SECURITY}.oauthbearer.OAuthBearerValidatorCallbackHandler",
        } | {f"{prefix}.{name.lower()}.sasl.jaas.config": jaas(name, **options) for name, options in entries.items()})
        self.node.format(None, *scram_arguments("ann"))
        for name in PASSWORDS:
            self.add_client(name, password_settings(name, "ann"))
        self.add_client("GSSAPI", client_settings("GSSAPI", **self.kdc.options("ann")) | service)
        self.add_client("OAUTHBEARER", client_settings("OAUTHBEARER", clientId="ann", clientSecret="ann-secret") | {
            "sasl.oauthbearer.token.endpoint.url": f"{self.provider.url}/token",
            "sasl.login.callback.handler.class": f"{SECURITY}.oauthbearer.OAuthBearerLoginCallbackHandler"})

    def create_token(self) -> str:
        """With Apache's tool. Returns the table that it printed."""
        output = self.expect("User:ann", *self.apache.java, "org.apache.kafka.tools.DelegationTokenCommand", *self.connection("GSSAPI"),
                             "--create", "--max-life-time-period", "-1", "--renewer-principal", "User:bob")
        self.token = output.strip().splitlines()[-1].split()[:2]
        self.add_client("TOKEN", client_settings(SCRAM[1], username=self.token[0], password=self.token[1], tokenauth="true"))
        return output[output.index("TOKENID"):]

    def our_tools(self, token_table: str) -> None:
        """Each producer outlives its first session."""
        self.expect(token_table, self.binary, "delegation-tokens", *self.connection("PLAIN"), "--describe")
        for name in self.files:
            self.expect('"acked":40', self.binary, "verifiable-producer", *self.connection(name), "--topic", "ours", "--max-messages", "40",
                        "--throughput", "10")
            self.count += 1

    def java(self) -> None:
        self.count += self.expect("TOKEN", *self.apache.java, "Logins", self.bootstrap, *self.files.values()).count("renewed ")

    def librdkafka(self) -> None:
        def settings(name: str, *more: str) -> list[str]:
            return [f"bootstrap.servers={self.bootstrap}", "broker.address.family=v4", "security.protocol=SASL_PLAINTEXT",
                    f"sasl.mechanism={name}", *more]

        passwords = [settings(name, "sasl.username=ann", "sasl.password=ann-secret") for name in PASSWORDS]
        self.kdc.kinit("ann")
        for words in (*passwords, settings("GSSAPI", "sasl.kerberos.min.time.before.relogin=0", "sasl.kerberos.principal=ann")):
            self.expect("hello", "kcat", "-C", "-t", "java", "-c1", *(f"-X{word}" for word in words))
            self.count += 1
        oidc = ("method=oidc", "client.id=ann", "client.secret=ann-secret", f"token.endpoint.url={self.provider.url}/token")
        for words in (*passwords, settings("OAUTHBEARER", *(f"sasl.oauthbearer.{word}" for word in oidc))):
            self.expect("delivered", catalogue.build(WHEEL)[0], "-c", WHEEL_PROGRAM, *words)
            self.count += 1

    def franz_go(self) -> None:
        credentials = {name: ["ann", "ann-secret"] for name in PASSWORDS} | {
            "OAUTHBEARER": ["ann", self.provider.token("ann")], "GSSAPI": ["ann", self.kdc.keytab("ann")], "TOKEN": self.token}
        for name, words in credentials.items():
            self.expect("hello", *catalogue.build(FRANZ_GO), self.bootstrap, name, *words)
            self.count += 1


def run(binary: str, jars: str, classes: str, folder: str) -> str:
    with contextlib.ExitStack() as stack:
        kdc = stack.enter_context(contextlib.closing(Kdc(folder, "kafka/localhost", "ann")))
        provider = stack.enter_context(contextlib.closing(OAuthProvider(SigningKey(folder, "key", "RS256"))))
        logins = Logins(binary, jars, classes, folder, kdc, provider)
        logins.configure()
        ours = logins.node.start()
        stack.callback(ours.kill)
        table = logins.create_token()
        logins.java()
        not_run = ""
        for client in (logins.librdkafka, logins.franz_go):
            try:
                client()
            except catalogue.Missing as why:
                not_run += f"; NOT RUN: {client.__name__}, {why}"
        logins.our_tools(table)
        ours.stop()
        at_highwater = logins.count

        logins.node.log, logins.node.environment = os.path.join(folder, "apache.log"), None
        theirs = logins.node.start("apache")
        stack.callback(theirs.kill)
        until(PATIENCE, "Apache Kafka's start", lambda: "Kafka Server started" in theirs.output)
        logins.our_tools(table)
        for action in (("--renew", "--renew-time-period"), ("--expire", "--expiry-time-period")):
            logins.expect("Completed", logins.binary, "delegation-tokens", *logins.connection("GSSAPI"), *action, "-1", "--hmac", logins.token[1])
        return f"SASL: {at_highwater} pairs of client and mechanism log in to Highwater, {logins.count - at_highwater} to Apache{not_run}"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    for option in ("--binary", "--jars", "--classes"):
        parser.add_argument(option, required=True)
    with tempfile.TemporaryDirectory(prefix="highwater-logins-") as scratch:
        print(run(**vars(parser.parse_args()), folder=scratch))
