"""A node with ACLs for groups, and a directory that has those groups."""

import base64
import unittest

from tests.harness.cases.sasl_case import SaslTest
from tests.harness.security.certificates import Authority
from tests.harness.security.ldap_server import GROUPS, HANDLER, PASSWORD, READER, SLAPD, USERS, LdapServer, group, group_dn, person, user_dn
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import DENY, PREFIXED, STANDARD_AUTHORIZER, Op
from tests.harness.wire.group_rights import (
    acl,
    grant,
    may_write,
)
from tests.harness.wire.kafka_wire import produce_when_led
from tests.harness.wire.sasl_client import SCRAM

NODE = {SCRAM[0]: {"username": "node", "password": "node-secret"}}
AUTHORIZER = {"authorizer.class.name": STANDARD_AUTHORIZER, "super.users": "User:node;User:ANONYMOUS;Group:admins"}
# payments is in engineering, and the two contain each other.
ENTRIES = ("".join(person(name, "employeeType: staff") for name in ("ann", "bob", "eve", "root")) + person("guest") +
           group("payments", user_dn("ann"), user_dn("eve"), group_dn("engineering")) + group("engineering", group_dn("payments")) +
           group("contractors", user_dn("eve")) + group("admins", user_dn("root")))
RULES = (acl("Group:engineering", Op.ALL, "team", pattern=PREFIXED), acl("User:*", Op.ALL, "open"), acl("User:*", Op.ALL, "staff"),
         acl("Group:contractors", Op.ALL, "team", DENY, PREFIXED), acl("Group:contractors", Op.ALL, "staff", DENY))


class GroupTest(SaslTest):
    def set_rules(self):
        self.admin = self.connect().scram("node")
        for topic in "team", "open", "staff":
            self.assertEqual(self.admin.create_topic(topic, 1), 0)
            produce_when_led(self.admin, topic, 0, [b"first"])
        grant(self.admin, *RULES)

    def writable(self, connection):
        return [topic for topic in ("team", "open", "staff") if may_write(connection, topic)]

    def delegation_token(self, owner):
        """The arguments of scram() for a new token of this connection's user."""
        token = owner.request("CreateDelegationToken", 2, MaxLifetimeMs=-1)
        until(PATIENCE, "the token", lambda: any(each["TokenId"] == token["TokenId"] for each in owner.request("DescribeDelegationToken", 2, Owners=None)["Tokens"]))
        return token["TokenId"], base64.b64encode(token["Hmac"]).decode(), SCRAM[0], ",tokenauth=true"


@unittest.skipUnless(SLAPD, "needs Debian's slapd and ldap-utils")
class DirectoryGroupTest(GroupTest):
    def setUp(self):
        super().setUp()
        self.authority = Authority(f"{self.folder}/authority")
        self.directory = LdapServer(f"{self.folder}/directory", self.authority.issue("/CN=directory"), ENTRIES)
        self.addCleanup(self.directory.kill)

    def settings(self, changes):
        return AUTHORIZER | {"listener.name.secure.plain.sasl.server.callback.handler.class": HANDLER, "ldap.java.naming.provider.url": self.directory.url,
                             "ldap.java.naming.security.principal": READER, "ldap.java.naming.security.credentials": PASSWORD,
                             "ldap.user.search.base": USERS, "ldap.user.search.filter": "(employeeType=staff)", "ldap.group.search.base": GROUPS,
                             "ldap.refresh.interval.ms": 100} | changes

    def start_with(self, changes=None):
        node = self.start(NODE | {"PLAIN": {}}, self.settings(changes or {}))
        self.set_rules()
        return node
