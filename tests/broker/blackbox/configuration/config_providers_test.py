"""References to config providers in a node's file, in the settings of tools, and in dynamic broker settings."""

import os
import unittest
from pathlib import Path

from tests.harness.cases.node_case import run
from tests.harness.cases.sasl_case import ACCOUNTS, SaslTest
from tests.harness.security.certificates import Authority, connect_tls
from tests.harness.security.identity_providers import openssl
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.config_requests import BROKER, SET, incremental_alter
from tests.harness.wire.sasl_client import client_settings

INVALID_REQUEST = 42
PACKAGE = "org.apache.kafka.common.config.provider"
PREFIX = "listener.name.secure.ssl."


def declare(name, kind, **parameters):
    return {"config.providers": name, f"config.providers.{name}.class": f"{PACKAGE}.{kind}ConfigProvider"} | {
        f"config.providers.{name}.param.{key.replace('_', '.')}": value for key, value in parameters.items()}


class Files(SaslTest):
    def test_a_provider_of_any_name_supplies_a_password(self):
        reference = f"${{secrets:{self.write('store', 'app=app-secret')}:app}}"
        node = self.start({"PLAIN": ACCOUNTS | {"user_app": reference}}, declare("secrets", "File", allowed_paths=self.folder))
        self.assertTrue(self.connect().plain("app").is_served())
        self.login_fails(self.connect().plain, "app", reference)
        self.assertNotIn("config.providers", node.output)

    def test_a_provider_that_cannot_supply_it_stops_the_start(self):
        self.set_environment({"APP": "app-secret"})
        accounts = {"PLAIN": ACCOUNTS | {"user_app": "${secrets:APP}"}}
        self.start_fails(accounts, declare("secrets", "Vault"), "config.providers.secrets.class", "cannot run")
        self.start_fails(accounts, {"config.providers": "secrets"}, "sasl.jaas.config", "config.providers.secrets.class")
        self.start_fails(accounts, declare("secrets", "EnvVar", allowlist_pattern="KAFKA_.*"), "allowlist.pattern", "APP")

    def test_tools_resolve_their_file_and_their_command_line(self):
        self.start()
        self.set_environment({"PW": "ann-secret", "ACKS": "all", "RESET": "earliest", "SERVERS": f"localhost:{self.port}"})
        client = client_settings("PLAIN", username="ann", password="${vars:PW}") | declare("vars", "EnvVar")
        self.assertNotIn("config.providers", self.tool("topics", client, "--create", "--topic", "t"))
        self.tool("producer-perf-test", client, "--topic", "t", "--num-records", "1", "--record-size", "1", "--throughput", "-1",
                  "--command-property", "acks=${vars:ACKS}")
        self.assertIn("total of 1 messages", self.tool("console-consumer", client | {"auto.offset.reset": "${vars:RESET}"},
                                                       "--topic", "t", "--max-messages", "1"))
        done = run("topic", "list", "--command-config", self.properties(client | {"bootstrap.servers": "${vars:SERVERS}"}))
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn("allowlist.pattern", self.tool("topics", client | declare("vars", "EnvVar", allowlist_pattern="X"), "--list", status=1))


class Dynamic(SaslTest):
    def setUp(self):
        super().setUp()
        self.ca = Authority(f"{self.folder}/ca")
        os.mkdir(f"{self.folder}/allowed")
        self.store = f"{self.folder}/allowed/store"
        self.settings = self.ca.pem_settings(self.ca.issue("/CN=node")) | {"listener.security.protocol.map": "SECURE:SSL,CONTROLLER:PLAINTEXT"}
        self.declared = declare("secrets", "File", allowed_paths=f"{self.folder}/allowed")

    def renew(self, password):
        """Writes a key store with the next serial number, and its password."""
        path = f"{self.folder}/renewed.p12"
        Path(path).write_bytes(openssl("pkcs12", "-export", "-in", self.ca.issue("/CN=node"), "-passout", f"pass:{password}"))
        Path(self.store).write_text(f"password={password}\npath={path}\n", encoding="utf-8")
        return {f"{PREFIX}keystore.type": "PKCS12", f"{PREFIX}keystore.location": path,
                f"{PREFIX}keystore.password": f"${{secrets:{self.store}:password}}"}

    def alter(self, changes):
        with connect_tls(self.port, self.ca.context()) as connection:
            return incremental_alter(connection, [(BROKER, "1", [(key, SET, value) for key, value in changes.items()])])[0][2:]

    def serial(self):
        with connect_tls(self.port, self.ca.context()) as connection:
            return int(connection.socket.getpeercert()["serialNumber"], 16)

    def assert_refused(self, changes, words):
        error, message = self.alter(changes)
        self.assertEqual(error, INVALID_REQUEST)
        self.assertIn(words, message)
        self.assertNotIn("-secret", message)

    def test_a_key_store_and_its_password_are_followed_and_never_shown(self):
        node = self.start(changes=self.settings | self.declared)
        location = f"${{secrets:{self.store}:path}}"
        self.assertEqual(self.alter(self.renew("first-secret") | {f"{PREFIX}keystore.location": location}), (0, None))
        until(PATIENCE, "the second certificate", lambda: self.serial() == 2)
        described = self.tool("configs", {"security.protocol": "SSL"} | self.ca.pem_settings(), "--describe", "--broker", "1", "--all")
        self.assertIn(location, described)
        self.assertNotIn("renewed.p12", described)
        self.renew("second-secret")
        until(PATIENCE, "the third certificate", lambda: self.serial() == 3)
        node.stop()
        node = self.start(changes=self.settings | self.declared)
        self.assertEqual(self.serial(), 3)
        Path(self.store).write_text("password=x\npath=/none/third-secret\n", encoding="utf-8")
        node.wait_for("to a literal value")
        node.stop()
        os.remove(self.store)
        self.start(changes=self.settings | self.declared).wait_for("uses the key store of the configuration file")
        self.assertEqual(self.serial(), 1)

    def test_only_the_file_of_the_node_says_what_may_be_read(self):
        self.start(changes=self.settings | self.declared)
        changes, password = self.renew("first-secret"), f"{PREFIX}keystore.password"
        outside = self.write("outside", "password=first-secret")
        self.assert_refused(changes | {password: f"${{file:{outside}:password}}"}, "in the server's properties file")
        self.assert_refused(changes | declare("own", "File") | {password: f"${{own:{outside}:password}}"}, "in the server's properties file")
        self.assert_refused(changes | declare("secrets", "File", allowed_paths=self.folder) | {password: f"${{secrets:{outside}:password}}"},
                            "allowed.paths does not allow")
        for key in ("keystore.location", "keystore.type", "truststore.location"):
            self.assert_refused(changes | {PREFIX + key: changes[password]}, "to a literal value")
        self.assert_refused({f"{PREFIX}truststore.certificates": f"-----BEGIN CERTIFICATE----- {changes[password]}"}, "whole value")
        self.assert_refused({"log.retention.ms": changes[password]}, "log.retention.ms")
        self.assertEqual(self.serial(), 1)


if __name__ == "__main__":
    unittest.main()
