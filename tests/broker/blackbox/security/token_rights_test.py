"""The access matrix of the delegation token APIs: every version, at a forwarding broker and at the controller."""

import base64
import itertools
import unittest

from tests.harness.cases.sasl_case import ACCOUNTS, SaslTest
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import ALLOW, DENY, LITERAL, STANDARD_AUTHORIZER, Kind, Op, errors, fields
from tests.harness.wire.sasl_client import SCRAM, SaslConnection

OWNER_MISMATCH, NOT_ALLOWED, AUTHORIZATION_FAILED = 63, 64, 65
TOKEN, USER = 6, 7
CREATE_TOKENS, DESCRIBE_TOKENS = 13, 14
FOR_ANN = {"OwnerPrincipalType": "User", "OwnerPrincipalName": "ann"}
USERS = ("ann", "renewer", "creator", "token-reader", "owner-reader", "stranger", "withheld")
CHANGES = list(itertools.product(("RenewDelegationToken", "ExpireDelegationToken"), (1, 2)))


def acl(user, operation, kind, name, permission=ALLOW):
    return {"ResourceType": kind, "ResourceName": name, "ResourcePatternType": LITERAL, "Principal": f"User:{user}", "Host": "*",
            "Operation": operation, "PermissionType": permission}


def tokens(client, version=3):
    return client.request("DescribeDelegationToken", version, Owners=None)["Tokens"]


def change_errors(client, token):
    return {client.request(api, version, Hmac=token["Hmac"], RenewPeriodMs=3_600_000, ExpiryTimePeriodMs=3_600_000)["ErrorCode"]
            for api, version in CHANGES}


class TokenRights(SaslTest):
    def clients(self, *users):
        return [self.enterContext(SaslConnection(port)).plain(user) for user in users for port in self.ports]

    def setUp(self):
        super().setUp()
        mechanisms = {"PLAIN": ACCOUNTS | {f"user_{user}": f"{user}-secret" for user in USERS}, SCRAM[0]: ACCOUNTS}
        settings = {"authorizer.class.name": STANDARD_AUTHORIZER, "super.users": "User:node", "highwater.cores": 1}
        controller, _ = self.start_pair(mechanisms, mechanisms, settings)
        self.ports = self.port, controller.port_of("CONTROLLER")
        self.admin = self.clients("node")[1]
        self.token = self.admin.request("CreateDelegationToken", 3, Renewers=[{"PrincipalType": "User", "PrincipalName": "renewer"}], **FOR_ANN)
        rights = {"creator": (CREATE_TOKENS, USER, "User:ann"), "token-reader": (Op.DESCRIBE, TOKEN, self.token["TokenId"]),
                  "owner-reader": (DESCRIBE_TOKENS, USER, "User:ann")}
        acls = [acl(user, *right) for user, right in rights.items()] + [acl("withheld", *right, DENY) for right in rights.values()]
        acls += [acl("withheld", Op.ALL, kind, name) for kind, name in ((TOKEN, "*"), (USER, "*"), (Kind.CLUSTER, "kafka-cluster"))]
        self.assertEqual(errors(self.admin.request("CreateAcls", 3, Creations=acls)), set())
        readers = self.clients("token-reader")
        until(PATIENCE, "both nodes applying the ACLs", lambda: all(map(tokens, readers)))

    def test_without_its_right_a_request_changes_and_reveals_nothing(self):
        before = tokens(self.admin)
        for client in self.clients("stranger", "withheld", "renewer", "token-reader", "owner-reader"):
            response = client.request("CreateDelegationToken", 3, **FOR_ANN)
            self.assertEqual((response["ErrorCode"], response["TokenId"], response["Hmac"]), (AUTHORIZATION_FAILED, "", b""))
        for client in self.clients("stranger", "withheld", "creator"):
            self.assertEqual([tokens(client, version) for version in (1, 2, 3)], [[]] * 3)
        # Neither an ACL, nor being a super user or the requester, allows a change.
        for client in self.clients("stranger", "withheld", "creator", "token-reader", "owner-reader", "node"):
            self.assertEqual(change_errors(client, self.token), {OWNER_MISMATCH})
        password = base64.b64encode(self.token["Hmac"]).decode()
        for port in self.ports:
            holder = self.enterContext(SaslConnection(port)).scram(self.token["TokenId"], password, extensions=",tokenauth=true")
            self.assertEqual(change_errors(holder, self.token), {NOT_ALLOWED})
            for api, version in itertools.product(("CreateDelegationToken", "DescribeDelegationToken"), (1, 2, 3)):
                self.assertEqual(holder.request(api, version, Owners=None)["ErrorCode"], NOT_ALLOWED)
        self.assertEqual(tokens(self.admin), before)

    def test_one_right_is_enough(self):
        for client, version in itertools.product(self.clients("ann", "renewer", "token-reader", "owner-reader"), (1, 2, 3)):
            self.assertEqual(list(fields(tokens(client, version), "Hmac")), [self.token["Hmac"]])
        for client in self.clients("ann", "renewer"):
            self.assertEqual(change_errors(client, self.token), {0})
        for client in self.clients("creator"):
            response = client.request("CreateDelegationToken", 3, **FOR_ANN)
            self.assertEqual((response["ErrorCode"], response["PrincipalName"], response["TokenRequesterPrincipalName"]), (0, "ann", "creator"))
        for client, version in itertools.product(self.clients("stranger"), (1, 2, 3)):
            response = client.request("CreateDelegationToken", version)
            self.assertEqual((response["ErrorCode"], response["PrincipalName"]), (0, "stranger"))


if __name__ == "__main__":
    unittest.main()
