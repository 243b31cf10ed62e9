"""Delegation tokens, on the wire and through kafka-delegation-tokens."""

import base64
import hmac
import unittest

from tests.harness.cases.sasl_case import ACCOUNTS, PASSWORD_MECHANISMS, SaslTest
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import fetch_when_led
from tests.harness.wire.sasl_client import APIS, SCRAM, Refused, client_settings, password_settings

DISABLED, NOT_FOUND, OWNER_MISMATCH, NOT_ALLOWED, AUTHORIZATION_FAILED, EXPIRED, INVALID_PRINCIPAL_TYPE = range(61, 68)
TOPIC_AUTHORIZATION_FAILED = 29
DAY_MS = 86_400_000


def principal(name, kind="User"):
    return {"PrincipalType": kind, "PrincipalName": name}


def create(client, **fields):
    return client.request("CreateDelegationToken", 3, **fields)


def renew(client, token, period=-1):
    return client.request("RenewDelegationToken", 2, Hmac=token["Hmac"], RenewPeriodMs=period)


def expire(client, token, period=-1):
    return client.request("ExpireDelegationToken", 2, Hmac=token["Hmac"], ExpiryTimePeriodMs=period)


def visible(client, owners=None):
    return [token["TokenId"] for token in client.request("DescribeDelegationToken", 3, Owners=owners)["Tokens"]]


def error_codes(client, token):
    responses = (create(client), renew(client, token), expire(client, token), client.request("DescribeDelegationToken", 3, Owners=None))
    return {response["ErrorCode"] for response in responses}


def login(token, mechanism=SCRAM[0]):
    return token["TokenId"], base64.b64encode(token["Hmac"]).decode(), mechanism, ",tokenauth=true"


def start_long_fetch(client):
    client.socket.sendall(APIS["Fetch"].frame(4, {"ReplicaId": -1, "MaxWaitMs": 3_600_000, "MinBytes": 1, "Topics": [
        {"Topic": "idle", "Partitions": [{"Partition": 0, "FetchOffset": 0, "PartitionMaxBytes": 1000}]}]}, 0))
    return client


class Revocation(SaslTest):
    def alter(self, user, *change, admin=("PLAIN", "node")):
        self.tool("configs", password_settings(*admin), "--alter", "--user", user, *change)

    def test_a_deleted_user_loses_her_connections_and_tokens_but_a_new_password_ends_nothing(self):
        self.start()
        node = self.connect().scram("node")
        self.assertEqual(node.create_topic("idle", 1), 0)
        fetch_when_led(node, "idle", 0, 0)
        ann, other_mechanism = (self.connect().scram("ann", mechanism=mechanism) for mechanism in SCRAM)
        waiting = start_long_fetch(self.connect().scram("ann"))
        token, foreign = create(ann), create(node)
        until(PATIENCE, "the tokens", lambda: len(visible(node)) == 2)
        holder = self.connect().scram(*login(token))
        self.alter("ann", "--add-config", f"{SCRAM[0]}=[password=new-secret]")
        until(PATIENCE, "the new password", lambda: self.logs_in("ann", "new-secret"))
        self.assertTrue(ann.is_served())

        self.alter("ann", "--delete-config", SCRAM[0])
        self.assertTrue(ann.closes_silently())
        self.assertTrue(waiting.closes_silently())
        self.assertTrue(other_mechanism.is_served() and holder.is_served())
        self.alter("ann", "--delete-config", SCRAM[1], admin=(SCRAM[1], "ann"))
        self.assertTrue(other_mechanism.closes_silently())
        self.assertTrue(holder.closes_silently())
        until(PATIENCE, "only the other user's token", lambda: visible(node) == [foreign["TokenId"]])

    def logs_in(self, user, password):
        try:
            return self.connect().scram(user, password).is_served()
        except Refused:
            return False

    def test_a_token_that_is_deleted_or_expires_loses_its_connections(self):
        self.start()
        ann = self.connect().scram("ann")
        tokens = [create(ann) for _ in range(3)]
        until(PATIENCE, "the tokens", lambda: len(visible(ann)) == 3)
        deleted, expired, renewed = (self.connect().scram(*login(token)) for token in tokens)
        self.assertEqual([renew(ann, tokens[2])["ErrorCode"], expire(ann, tokens[0])["ErrorCode"], expire(ann, tokens[1], 1)["ErrorCode"]], [0] * 3)
        self.assertTrue(deleted.closes_silently())
        self.assertTrue(expired.closes_silently())
        self.assertTrue(renewed.is_served() and ann.is_served())


class DelegationTokens(SaslTest):
    def test_the_life_of_a_token_through_a_forwarding_broker(self):
        self.start_pair(PASSWORD_MECHANISMS, {"PLAIN": ACCOUNTS}, {"highwater.cores": 1})
        ann, bob, eve = (self.connect().plain(user) for user in ("ann", "bob", "eve"))
        token = create(ann, Renewers=[principal("bob")], MaxLifetimeMs=2**63 - 1)
        self.assertEqual((token["ErrorCode"], token["PrincipalName"], token["TokenRequesterPrincipalName"]), (0, "ann", "ann"))
        self.assertEqual([token[end] - token["IssueTimestampMs"] for end in ("ExpiryTimestampMs", "MaxTimestampMs")], [DAY_MS, 7 * DAY_MS])
        self.assertEqual(token["Hmac"], hmac.digest(b"token-key-secret", token["TokenId"].encode(), "sha512"))
        until(PATIENCE, "the token", lambda: visible(ann, [principal("bob")]) == [token["TokenId"]])
        self.assertEqual(visible(ann, [principal("eve")]) + visible(ann, []), [])
        for mechanism in SCRAM:
            holder = self.connect().scram(*login(token, mechanism))
            self.assertAlmostEqual(holder.lifetime_ms, DAY_MS, delta=PATIENCE * 1000)
            self.assertEqual(error_codes(holder, token), {NOT_ALLOWED})
        self.login_fails(self.connect().scram, *login(token)[:3])
        self.login_fails(self.connect().scram, *login(token | {"Hmac": b"guess"}))
        self.assertEqual({renew(eve, token)["ErrorCode"], expire(eve, token)["ErrorCode"]}, {OWNER_MISMATCH})
        self.assertLess(renew(bob, token, 3_600_000)["ExpiryTimestampMs"], token["ExpiryTimestampMs"])
        self.assertEqual(expire(bob, token, 2**63 - 1)["ExpiryTimestampMs"], token["MaxTimestampMs"])
        self.assertEqual(expire(ann, token)["ErrorCode"], 0)
        self.assertEqual(renew(ann, token)["ErrorCode"], NOT_FOUND)
        until(PATIENCE, "the removal", lambda: not visible(ann))
        self.login_fails(self.connect().scram, *login(token))
        self.assertEqual(create(ann, Renewers=[principal("ops", "Group")])["ErrorCode"], INVALID_PRINCIPAL_TYPE)

    def test_expired_tokens_are_refused_and_swept_and_others_survive_a_restart(self):
        node = self.start()
        ann = self.connect().plain("ann")
        lasting, brief = create(ann), create(ann, MaxLifetimeMs=1)
        until(PATIENCE, "the expiry", lambda: renew(ann, brief)["ErrorCode"] == EXPIRED)
        self.login_fails(self.connect().scram, *login(brief))
        node.stop()
        self.start(changes={"delegation.token.expiry.check.interval.ms": 50})
        ann = self.connect().plain("ann")
        until(PATIENCE, "the sweep", lambda: visible(ann) == [lasting["TokenId"]])
        self.assertEqual(renew(ann, lasting)["ErrorCode"], 0)
        self.assertTrue(self.connect().scram(*login(lasting)).is_served())

    def test_tokens_need_a_secret_key_and_an_authenticated_caller(self):
        self.start(changes={"delegation.token.secret.key": None})
        self.assertEqual(error_codes(self.connect().plain("ann"), {"Hmac": b"x"}), {DISABLED})
        self.data += "-plaintext"
        self.port = self.dev().port
        self.assertEqual(error_codes(self.connect(), {"Hmac": b"x"}), {NOT_ALLOWED})

    def test_acls_decide_about_the_tokens_of_others(self):
        self.start(changes={"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "highwater.cores": 1,
                            "super.users": "User:node;User:ann;User:ANONYMOUS"})
        bob, eve = self.connect().plain("bob"), self.connect().plain("eve")
        for_ann = {"OwnerPrincipalType": "User", "OwnerPrincipalName": "ann"}
        self.assertEqual(create(bob, **for_ann)["ErrorCode"], AUTHORIZATION_FAILED)
        grant = ("acls", password_settings("PLAIN", "node"), "--add", "--user-principal", "User:ann", "--allow-principal")
        self.tool(*grant, "User:bob", "--operation", "CreateTokens")
        token = create(bob, **for_ann)
        self.assertEqual((visible(bob), visible(eve)), ([token["TokenId"]], []))
        self.assertEqual(bob.create_topic("mine", 1), TOPIC_AUTHORIZATION_FAILED)
        self.assertEqual(self.connect().scram(*login(token)).create_topic("mine", 1), 0)
        self.tool(*grant, "User:eve", "--operation", "DescribeTokens")
        self.assertEqual(visible(eve), [token["TokenId"]])

    def test_the_tool_creates_describes_renews_and_expires(self):
        def tokens(*arguments, status=0):
            return self.tool("delegation-tokens", password_settings("PLAIN", "ann"), *arguments, status=status)

        self.start()
        row = tokens("--create", "--max-life-time-period", "-1", "--renewer-principal", "User:bob").splitlines()[-1]
        identifier, secret, *principals = row.split()[:5]
        self.assertEqual(principals, ["User:ann", "User:ann", "[User:bob]"])
        self.assertIn(row, tokens("--describe"))
        self.assertIn("Total number of tokens : 0", tokens("--describe", "--owner-principal", "User:eve"))
        self.tool("topics", client_settings(SCRAM[1], username=identifier, password=secret, tokenauth="true"), "--list")
        self.assertIn("Completed renew", tokens("--renew", "--hmac", secret, "--renew-time-period", "-1"))
        self.assertIn("Completed expire", tokens("--expire", "--hmac", secret, "--expiry-time-period", "-1"))
        self.assertIn("DelegationTokenNotFoundException", tokens("--renew", "--hmac", secret, "--renew-time-period", "-1", status=1))
        self.assertIn("base64", tokens("--renew", "--hmac", "!", "--renew-time-period", "-1", status=1))
        self.assertIn("exactly one action", tokens(status=1))


if __name__ == "__main__":
    unittest.main()
