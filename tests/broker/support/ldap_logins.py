"""A node that checks passwords against a directory."""

import unittest

from tests.harness.cases.sasl_case import SaslTest
from tests.harness.security.certificates import Authority
from tests.harness.security.ldap_server import PASSWORD, READER, SLAPD, USERS, LdapServer, person
from tests.harness.waiting import PATIENCE
from tests.harness.wire.sasl_client import SCRAM

HANDLER = "io.confluent.security.auth.provider.ldap.LdapAuthenticateCallbackHandler"
MECHANISMS = {SCRAM[0]: {"username": "node", "password": "node-secret"}, "PLAIN": {}}
URL, CREDENTIALS = "ldap.java.naming.provider.url", "ldap.java.naming.security.credentials"
ENTRIES = (person("ann", "employeeType: kafka") + person("Bob") + person("a*(b),c\\", cn="odd") + person("twin", cn="one") +
           person("twin", cn="two") + person("many", "uid: alias") + person("clear", password="clear-secret") +
           person("hashed", password="{SHA}text"))


@unittest.skipUnless(SLAPD, "needs Debian's slapd and ldap-utils")
class LdapTest(SaslTest):
    def setUp(self):
        super().setUp()
        self.authority = Authority(f"{self.folder}/authority")
        self.directory = self.start_directory("directory")

    def start_directory(self, name):
        directory = LdapServer(f"{self.folder}/{name}", self.authority.issue("/CN=directory", "IP:127.0.0.1"), ENTRIES)
        self.addCleanup(directory.kill)
        return directory

    def settings(self, changes):
        return {"listener.name.secure.plain.sasl.server.callback.handler.class": HANDLER, URL: self.directory.url,
                "ldap.java.naming.security.principal": READER, CREDENTIALS: PASSWORD, "ldap.user.search.base": USERS,
                "ldap.com.sun.jndi.ldap.connect.timeout": PATIENCE * 1000, "ldap.com.sun.jndi.ldap.read.timeout": PATIENCE * 1000,
                "highwater.ldap.cache.ms": 0} | (changes or {})

    def start_with(self, changes=None):
        return self.start(MECHANISMS, self.settings(changes))
