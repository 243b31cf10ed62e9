"""The manual's recipe for Active Directory, and its variants, against Samba."""

import re
import tempfile
import time
import unittest

from tests.broker.interop.active_directory.samba_domain import DISABLED, DOMAIN, PEOPLE, URL, Domain, group, user
from tests.harness.cases.sasl_case import SaslTest
from tests.harness.paths import DOCS
from tests.harness.security.ldap_server import HANDLER
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_rights
from tests.harness.wire.access_control import DENY, STANDARD_AUTHORIZER, Op
from tests.harness.wire.group_rights import ABSENT, PRESENT, acl, grant, look_up, may_write, own_groups
from tests.harness.wire.sasl_client import SCRAM

MECHANISMS = {SCRAM[0]: {"username": "node", "password": "node-secret"}, "PLAIN": {}}
TEMPLATE, ACCOUNT, CREDENTIALS = "highwater.ldap.user.dn.template", "ldap.java.naming.security.principal", "ldap.java.naming.security.credentials"
NO_ACCOUNT = {ACCOUNT: None, CREDENTIALS: None, "ldap.group.authorization.enable": None, "ldap.refresh.interval.ms": None}
INVALID = "Authentication failed: Invalid username or password"
ENTRIES = (user("Kafka Reader", "kafka") + user("Smith\\, John", "JSmith", "userPrincipalName: john.smith@corp.test") + user("Eve Temp", "eve") +
           user("Old Timer", "old", control=DISABLED) + user("Lea Ver", "leaver") + user("Ex Pired", "expired") + user("Mo Ver", "mover") +
           group("payments", "Smith\\, John", "Eve Temp", "Old Timer") + group("engineering", "payments") + group("contractors", "Eve Temp") +
           group("rotation", "Mo Ver"))
JOHN = ["Domain Users", "Users", "engineering", "payments"]


class ActiveDirectory(SaslTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.domain = Domain(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="highwater-samba-")))
        cls.addClassCleanup(cls.domain.kill)
        cls.domain.change(ENTRIES)

    def start_with(self, changes=None):
        page = (DOCS / "security/identity-providers.md").read_text(encoding="utf-8")
        recipe = dict(line.split("=", 1) for line in re.search(r"(?s)## Active Directory.*?```properties\n(.*?)```", page)[1].replace("example.com", "test").splitlines())
        node = self.start(MECHANISMS, recipe | {
            "ldap.java.naming.provider.url": URL, "ldap.ssl.truststore.location": self.domain.authority.certificate, CREDENTIALS: "kafka-secret",
            "listener.name.secure.sasl.enabled.mechanisms": ",".join(MECHANISMS), "listener.name.secure.plain.sasl.server.callback.handler.class": HANDLER,
            "authorizer.class.name": STANDARD_AUTHORIZER, "super.users": "User:node;User:ANONYMOUS", "ldap.refresh.interval.ms": 1000,
            "ldap.com.sun.jndi.ldap.connect.timeout": PATIENCE * 1000, "ldap.com.sun.jndi.ldap.read.timeout": PATIENCE * 1000} | (changes or {}))
        self.assertNotRegex(node.output, "ldap.*has no effect")
        self.admin = self.connect().scram("node")
        return node

    def principal(self, name, password):
        return self.connect().plain(name, password).request("DescribeCluster", 0, IncludeLogin=True)["Login"]["Principal"]

    def test_a_template_needs_no_search_account(self):
        self.start_with(NO_ACCOUNT)
        for name in "JSmith", "jsmith", "john.smith":
            self.assertEqual(self.principal(name, "JSmith-secret"), "User:JSmith")
        for name, password in ("JSmith", "wrong"), ("old", "old-secret"), ("nobody", "x"), ("*", "JSmith-secret"):
            self.assertEqual(self.login_fails(self.connect().plain, name, password), INVALID)
        self.assertIn("without a domain", self.login_fails(self.connect().plain, "JSmith@corp.test", "JSmith-secret"))

    def test_a_login_name_of_one_entry_never_gives_the_name_of_another(self):
        self.domain.change(user("The Boss", "boss", "userPrincipalName: chief@mail.test") + user("An Intern", "intern", "userPrincipalName: boss@mail.test"))
        self.start_with(NO_ACCOUNT | {TEMPLATE: "{0}@mail.test", "ldap.user.search.base": PEOPLE})
        self.assertEqual(self.principal("boss", "intern-secret"), "User:intern")

    def test_nested_and_primary_groups_allow_and_deny(self):
        self.start_with()
        grant(self.admin, acl("Group:engineering", Op.ALL, "team"), acl("Group:contractors", Op.ALL, "team", DENY), acl("Group:Domain Users", Op.ALL, "all"))
        john, eve = self.connect().plain("jsmith", "JSmith-secret"), self.connect().plain("eve")
        self.assertEqual(own_groups(john), JOHN)
        self.assertEqual([may_write(who, topic) for who in (john, eve) for topic in ("team", "all")], [True, True, False, True])
        self.assertEqual(look_up(self.admin, "Group:engineering"), (PRESENT, ["JSmith", "eve"]))
        self.assertIn("JSmith", look_up(self.admin, "Group:Domain Users")[1])
        self.assertEqual([look_up(self.admin, f"User:{name}")[0] for name in ("old", "nobody")], [group_rights.DISABLED, ABSENT])

    def test_confluents_keys_with_member_of_give_the_same_groups(self):
        self.start_with({TEMPLATE: None, "ldap.user.search.base": PEOPLE, "ldap.user.object.class": "user", "ldap.user.name.attribute": "sAMAccountName",
                         "ldap.search.mode": "USERS", "ldap.user.memberof.attribute.pattern": f"CN=(.*?),.*{DOMAIN}"})
        self.assertEqual(own_groups(self.connect().plain("JSmith")), JOHN)
        self.assertIn("log in as JSmith", self.login_fails(self.connect().plain, "jsmith", "JSmith-secret"))

    def test_open_connections_follow_the_directory(self):
        self.start_with()
        leaver, expired, mover = (self.connect().plain(name) for name in ("leaver", "expired", "mover"))
        self.assertIn("rotation", own_groups(mover))
        self.domain.replace("Lea Ver", "userAccountControl", DISABLED)
        self.domain.replace("Ex Pired", "accountExpires", 130_000_000_000_000_000)
        self.domain.change(f"dn: CN=rotation,{PEOPLE}\nchangetype: delete\n")
        begun = time.monotonic()
        self.assertTrue(leaver.closes_silently() and expired.closes_silently())
        until(PATIENCE, "the loss of the group", lambda: "rotation" not in own_groups(mover))
        print(f"with a refresh interval of 1 s, the changes took effect after {time.monotonic() - begun:.1f} s")


if __name__ == "__main__":
    unittest.main()
