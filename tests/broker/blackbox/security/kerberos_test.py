"""GSSAPI against a KDC that the test runs."""

import subprocess
import unittest

from tests.harness.cases.sasl_case import SaslTest
from tests.harness.paths import BINARY
from tests.harness.security.identity_providers import Kdc
from tests.harness.wire.sasl_client import client_settings

SERVICE = {"sasl.kerberos.service.name": "kafka"}
RULES = "sasl.kerberos.principal.to.local.rules"


class Kerberos(SaslTest):
    def setUp(self):
        super().setUp()
        self.kdc = Kdc(self.folder, "kafka/localhost", "web/localhost", "Ann")
        self.addCleanup(self.kdc.close)
        self.set_environment(self.kdc.environment)
        self.own = {"GSSAPI": self.kdc.options("kafka/localhost")}

    def client(self, principal):
        return client_settings("GSSAPI", **self.kdc.options(principal)) | SERVICE

    def test_keytabs_and_ticket_caches_log_in_under_the_mapped_name(self):
        node = self.start(self.own, SERVICE | {RULES: "RULE:[1:$1]/L,RULE:[2:$1](kafka)"})
        self.assertEqual(self.user_of(self.client("Ann")), "User:ann")
        cached = client_settings("GSSAPI", useTicketCache="true", serviceName="kafka")
        self.assertIn("No Kerberos credentials", self.tool("topics", cached, "--list", status=1))
        self.kdc.new_key("kafka/localhost")  # the running broker must pick it up
        self.kdc.kinit("Ann")
        self.assertEqual(self.user_of(cached), "User:ann")
        self.assertIn("invalid credentials", self.tool("topics", self.client("web/localhost"), "--list", status=1))
        node.wait_for(f"none of {RULES} applies to 'web/localhost@")
        self.assertEqual(node.stop(), 0)

    def test_garbage_and_tickets_for_other_services_are_refused(self):
        self.start(self.own, SERVICE)
        self.assertIn("invalid credentials", self.tool("topics", self.client("Ann") | {"sasl.kerberos.service.name": "web"}, "--list", status=1))
        for garbage in ("", "`\x05hello", "x" * 100_000):
            client = self.connect()
            client.handshake("GSSAPI")
            self.login_fails(client.exchange, garbage)

    def test_an_unavailable_kdc_is_retried_until_the_timeout(self):
        self.start(self.own, SERVICE)
        self.kdc.kinit("Ann")
        self.kdc.close()
        for client in (self.client("Ann"), client_settings("GSSAPI", useTicketCache="true", serviceName="kafka")):
            output = self.tool("topics", client | {"default.api.timeout.ms": 3000, "request.timeout.ms": 3000}, "--list", status=1)
            self.assertIn("TimeoutException", output)
            self.assertIn("Cannot contact any KDC", output)

    def test_nodes_replicate_and_renew_with_kerberos(self):
        self.check_renewals(self.own, self.own, SERVICE, self.client("Ann"))

    def test_a_bad_setting_stops_the_start(self):
        self.start_fails(self.own, {}, "sasl.kerberos.service.name")
        self.start_fails(self.own, SERVICE | {RULES: "RULE:[1:$2]"}, RULES)
        for principal, cause in (("nobody", "No such file"), ("Ann", "kafka/localhost")):
            self.start_fails({"GSSAPI": self.own["GSSAPI"] | {"keyTab": self.kdc.keytab(principal)}}, SERVICE, "gssapi.sasl.jaas.config", cause)


class Start(unittest.TestCase):
    def test_heavy_libraries_are_not_loaded_at_the_start(self):
        self.assertNotRegex(subprocess.check_output(["ldd", BINARY], text=True), "libcurl|krb5")


if __name__ == "__main__":
    unittest.main()
