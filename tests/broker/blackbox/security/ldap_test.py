"""PLAIN logins that Debian's slapd checks."""

import re
import signal
import socket
import struct
import unittest

from tests.broker.support.ldap_logins import CREDENTIALS, HANDLER, MECHANISMS, URL, LdapTest
from tests.harness.paths import DOCS
from tests.harness.security.certificates import Authority
from tests.harness.security.ldap_server import PASSWORD, SUFFIX, USERS, person
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.sasl_client import SCRAM, Refused, client_settings, password_settings

NO_ACCOUNT = dict.fromkeys(("ldap.java.naming.security.principal", CREDENTIALS, "ldap.user.search.base"))
NETWORK_EXCEPTION = 13
INVALID = "Authentication failed: Invalid username or password"


class Ldap(LdapTest):
    def refusal(self, user, password="", **options):
        return self.login_fails(self.connect().plain, user, password, **options)

    def assert_unavailable(self, node, cause):
        self.assertIn("LDAP directory is unavailable", self.refusal("ann", code=NETWORK_EXCEPTION))
        node.wait_for(cause)

    def logs_in(self, user):
        try:
            return self.connect().plain(user).is_served()
        except Refused:
            return False

    def test_only_the_password_of_exactly_one_entry_logs_in(self):
        node = self.start_with({"ldap.group.search.base": "ou=groups", "ldap.java.naming.referral": "follow"})
        self.assertEqual(self.user_of(password_settings("PLAIN", "ann")), "User:ann")
        self.assertTrue(self.logs_in("a*(b),c\\"))
        for user, password in (("ann", "wrong"), ("nobody", ""), ("twin", ""), ("*", "ann-secret"), ("an*", "ann-secret"),
                               ("ann)(uid=ann", "ann-secret"), ("\\61nn", "ann-secret"), ("ann\n", "ann-secret")):
            self.assertEqual(self.refusal(user, password), INVALID, user)
        connection = self.connect()
        connection.handshake("PLAIN")
        self.assertIn("password not specified", self.login_fails(connection.exchange, "\0ann\0"))
        self.assertIn("authorization id", self.refusal("ann", act_as="Bob"))
        for user in "ANN", " ann", "ann ", "\uff41nn":
            self.assertIn("log in as ann", self.refusal(user, "ann-secret"))
        for user in "many", "alias":
            self.assertIn("no unique user name", self.refusal(user, "many-secret"))
        warnings = re.findall(r"Configuration '(\S*ldap\S*)' has no effect", node.output)
        self.assertEqual(warnings, ["ldap.group.search.base", "ldap.java.naming.referral"])
        self.assertIn("without TLS; use ldaps", node.output)
        self.assertIn(f"{CREDENTIALS}=null sensitive=true", self.tool("configs", password_settings("PLAIN", "ann"), "--describe", "--all", "--broker", "1"))

    def test_the_example_of_the_manual_works_and_maps_names(self):
        page = (DOCS / "security/security.md").read_text(encoding="utf-8")
        example = re.search(r"(?s)## LDAP.*?```properties\n(.*?)```", page)[1]
        settings = dict(line.split("=", 1) for line in example.replace("dc=com", "dc=test").splitlines())
        self.start(MECHANISMS, settings | {URL: f"ldaps://127.0.0.1:{free_port()} {self.directory.tls_url}", CREDENTIALS: PASSWORD,
                                           "ldap.ssl.truststore.location": self.authority.certificate, "ldap.principal.mapping": "ldap",
                                           "sasl.mechanism.inter.broker.protocol": SCRAM[0],
                                           "listener.name.secure.sasl.enabled.mechanisms": f"{SCRAM[0]},PLAIN"})
        self.assertEqual(self.user_of(client_settings("PLAIN", username=" bOB ", password="Bob-secret")), "User:Bob")

    def test_a_template_needs_no_account_and_obeys_the_filter(self):
        self.start_with(NO_ACCOUNT | {"highwater.ldap.user.dn.template": "uid={0}," + USERS, "ldap.user.search.filter": "employeeType=kafka"})
        self.assertTrue(self.logs_in("ann"))
        for user, password in ("ann", "wrong"), ("Bob", ""), (f"ann,{USERS}", "ann-secret"):
            self.assertEqual(self.refusal(user, password), INVALID)
        self.assertIn("log in as ann", self.refusal("Ann", "ann-secret"))

    def test_a_password_attribute_is_compared_unless_it_is_a_hash(self):
        self.start_with({"ldap.user.password.attribute": "userPassword", URL: f"{self.directory.url}/{SUFFIX}", "ldap.user.search.base": "ou=users"})
        self.assertTrue(self.logs_in("clear"))
        for user, password in ("clear", "wrong"), ("hashed", "{SHA}text"):
            self.assertEqual(self.refusal(user, password), INVALID)

    def test_tls_checks_the_authority_and_the_host_name(self):
        trust = {"ldap.ssl.truststore.location": self.authority.certificate, "highwater.ldap.starttls": "true"}
        node = self.start_with(trust)
        self.assertTrue(self.logs_in("ann"))
        until(PATIENCE, "an encrypted bind", lambda: re.search(r'BIND dn="uid=ann.* ssf=[1-9]', self.directory.output))
        binds = self.directory.output.count("method=128")
        for changes, cause in (({URL: self.directory.tls_url.replace("127.0.0.1", "localhost")}, "is not valid for the host localhost"),
                               ({"ldap.ssl.truststore.location": Authority(f"{self.folder}/other").certificate}, "is not trusted")):
            node.stop()
            node = self.start_with(trust | changes)
            self.assert_unavailable(node, cause)
        self.assertEqual(self.directory.output.count("method=128"), binds)

    def test_a_wrong_search_account_and_a_referral_are_no_verdict_on_the_user(self):
        node = self.start_with({CREDENTIALS: "wrong-secret"})
        self.assert_unavailable(node, "ldap.java.naming.security.principal: bind: Invalid credentials")
        node.stop()
        elsewhere = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        elsewhere.setblocking(False)
        self.directory.change(f"dn: ou=moved,{SUFFIX}\nobjectClass: referral\nobjectClass: extensibleObject\nou: moved\n"
                              f"ref: ldap://127.0.0.1:{elsewhere.getsockname()[1]}/{USERS}\n")
        self.assert_unavailable(self.start_with({"ldap.user.search.base": f"ou=moved,{SUFFIX}"}), "Referral")
        self.assertRaises(BlockingIOError, elsewhere.accept)

    def test_a_directory_without_users_is_no_verdict_on_the_user(self):
        base = f"ou=restored,{SUFFIX}"
        self.directory.change(f"dn: {base}\nobjectClass: organizationalUnit\nou: restored\n")
        self.assert_unavailable(self.start_with({"ldap.user.search.base": base}), "no user entry can be read")
        self.directory.change(person("ann", under=base))
        self.assertTrue(self.logs_in("ann"))
        self.assertEqual(self.refusal("nobody"), INVALID)

    def test_a_hung_directory_delays_neither_other_logins_nor_the_stop(self):
        node = self.start_with({"highwater.ldap.cache.ms": 3_600_000})
        established = self.connect().plain("ann")
        self.directory.send(signal.SIGSTOP)
        message = b"\0Bob\0Bob-secret"
        for _ in range(20):
            waiting = self.connect()
            waiting.handshake_version = 0
            waiting.handshake("PLAIN")
            waiting.socket.sendall(struct.pack(">i", len(message)) + message)
        self.assertTrue(established.is_served())
        self.assertTrue(self.connect().scram("ann").is_served())
        self.assertTrue(self.logs_in("ann"))
        self.assertEqual(node.stop(), 0)

    def test_a_server_that_hangs_or_sends_nonsense_is_passed_over(self):
        hung = self.start_directory("hung")
        hung.send(signal.SIGSTOP)
        self.start_with({URL: f"{hung.url} ldap://127.0.0.1:{self.port} {self.directory.url}", "ldap.com.sun.jndi.ldap.read.timeout": 500})
        until(PATIENCE, "a login", lambda: self.logs_in("ann"))

    def test_settings_that_would_not_protect_stop_the_start(self):
        for changes, word in (({"ldap.user.search.filtre": "(a=b)"}, "did you mean ldap.user.search.filter"), ({CREDENTIALS: None}, CREDENTIALS),
                              ({"ldap.java.naming.security.authentication": "GSSAPI"}, "use simple or none"),
                              ({"sasl.server.callback.handler.class": HANDLER}, "only PLAIN")):
            self.start_fails(MECHANISMS, self.settings(changes), word)


if __name__ == "__main__":
    unittest.main()
