"""The request log (docs/cluster/request-log.md). SaslTest also fails a test if a log contains "-secret"."""

import base64
import json
import re
import time
import unittest
from contextlib import closing

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.page_runner import commands_of
from tests.harness.cases.sasl_case import SaslTest
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import errors, fetch_request, fetched, fields, succeed, topics_request
from tests.harness.wire.config_requests import BROKER, BROKER_LOGGER
from tests.harness.wire.group_client import Speaker, apis
from tests.harness.wire.kafka_wire import produce_when_led, record_batch

LOGGER = "kafka.request.logger"
FETCH, API_VERSIONS, CREATE_TOPICS, DESCRIBE_CONFIGS, ALTER_CONFIGS = 1, 18, 19, 32, 44
INVALID_CONFIG = 40


def logged(node):
    return [json.loads(text) for text in re.findall(rf"DEBUG Completed request:(.*) \({LOGGER}\)\n", node.output)]


def change(values, kind=BROKER_LOGGER):
    return {"Resources": [{"ResourceType": kind, "ResourceName": "1", "Configs": [{"Name": name, "Value": value} for name, value in values.items()]}]}


class Filters(DocTest):
    def setUp(self):
        super().setUp()
        self.node = self.dev()
        self.admin = self.speaker("admin")

    def speaker(self, client):
        return self.enterContext(closing(Speaker(self.node.port, client)))

    def test_the_manuals_commands_log_one_client_on_its_open_connection(self):
        add, delete = commands_of("cluster/request-log.md").replace("localhost:9092", self.node.bootstrap).splitlines()
        succeed(self.admin, ALTER_CONFIGS, 1, change({"root": "TRACE"}))
        clients = [self.speaker(name) for name in ("billing", "billing.other")]
        for version, command in enumerate(("true", add, delete)):
            self.shell(command)
            listed = self.admin.call(DESCRIBE_CONFIGS, 4, {"Resources": [{"ResourceType": BROKER_LOGGER, "ResourceName": "1", "ConfigurationKeys": None}]})
            self.assertEqual(f"{LOGGER}.client.billing" in fields(listed, "Name"), command == add)
            for client in clients:
                client.call(API_VERSIONS, version, {})
        too_many = change({f"{LOGGER}.client.{number}": "DEBUG" for number in range(101)})
        self.assertEqual(errors(self.admin.call(ALTER_CONFIGS, 1, too_many)), {INVALID_CONFIG})
        self.node.stop()
        (line,) = logged(self.node)
        self.assertEqual(line["requestHeader"], {"requestApiKey": API_VERSIONS, "requestApiVersion": 1, "correlationId": 1, "clientId": "billing",
                                                 "requestApiKeyName": "API_VERSIONS"})
        self.assertEqual(line["connection"], f"127.0.0.1:{clients[0].socket.getsockname()[1]}")
        self.assertAlmostEqual(line["totalTimeMs"], sum(line[f"{each}TimeMs"] for each in ("requestQueue", "local", "remote", "responseQueue", "send")), 1)

    def test_the_slow_log_leaves_out_long_polls_and_escapes_client_ids(self):
        succeed(self.admin, CREATE_TOPICS, 7, topics_request("orders"))
        succeed(self.admin, ALTER_CONFIGS, 1, change({f"{LOGGER}.slow": "DEBUG"}))
        succeed(self.speaker("poll"), FETCH, 12, fetch_request("orders") | {"MaxWaitMs": 600, "MinBytes": 1})
        slow = self.speaker("")
        frame = apis()[FETCH].frame(12, fetch_request("orders"), client='a"\n\x1b\x9b')
        # The response to the first request shows that the node has read the beginning of the second.
        slow.socket.sendall(apis()[API_VERSIONS].frame(0, {}) + frame[:10])
        slow.receive(API_VERSIONS, 0)
        time.sleep(0.6)
        slow.socket.sendall(frame[10:])
        (line,) = until(PATIENCE, "the slow request", lambda: [each for each in logged(self.node) if each["receiveTimeMs"] >= 500])
        self.assertEqual((line["requestHeader"]["clientId"], line["request"]["topics"]), (r'a"\x0a\x1b\x9b', ["orders"]))
        for each in logged(self.node):
            is_poll = each["requestHeader"]["clientId"] == "poll" and each["response"]["errorCode"] == 0
            self.assertGreater(each["totalTimeMs"] + each["receiveTimeMs"], 1099 if is_poll else 499)


class Secrets(SaslTest):
    def test_no_password_token_setting_or_record_is_logged(self):
        node = self.start(changes={"delegation.token.secret.key": "token-secret"})
        admin = self.connect().plain("node")
        self.assertEqual(errors(admin.request("IncrementalAlterConfigs", 1, **change({LOGGER: "TRACE"}))), set())
        raw = self.connect()
        raw.handshake_version = 0
        self.assertTrue(raw.plain("bob").is_served())
        self.login_fails(self.connect().plain, "eve", "wrong-secret")
        ann = self.connect().scram("ann")
        token = ann.request("CreateDelegationToken", 2, MaxLifetimeMs=-1)["Hmac"]
        ann.request("RenewDelegationToken", 2, Hmac=token, RenewPeriodMs=-1)
        ann.request("IncrementalAlterConfigs", 1, **change({"listener.name.secure.ssl.key.password": "key-secret"}, BROKER))
        ann.request("AlterUserScramCredentials", 0, Upsertions=[
            {"Name": "new", "Mechanism": 1, "Iterations": 4096, "Salt": b"salt-secret", "SaltedPassword": b"salted-secret"}])
        ann.create_topic("orders", 1)
        produce_when_led(ann, "orders", 0, [b"record-secret"])
        ann.produce_batch("orders", 0, record_batch([b"rejected-secret"])[:-1] + b"\xff")
        self.assertIn(b"record-secret", fetched(ann.request("Fetch", 12, **fetch_request("orders"))))
        report = admin.request("DescribeCluster", 0, IncludeDiagnostics=True, ActivityWindowMs=60_000)
        self.assertIn(b"was rejected with CORRUPT_MESSAGE", report["Log"])
        self.assertNotIn(b"Completed request", report["Log"])
        self.assertIn(b"User:ann", report["Activity"])
        node.stop()
        for secret in (token, b"record-secret", b"salted-secret", b"\0bob\0bob-secret"):
            for text in ("-secret", secret.hex(), base64.b64encode(secret).decode()):
                self.assertNotIn(text, node.output + str(report))
        of_ann = [each for each in logged(node) if (each["principal"], each["securityProtocol"]) == ("User:ann", "SASL_PLAINTEXT")]
        self.assertLessEqual({"SASL_AUTHENTICATE", "CREATE_DELEGATION_TOKEN", "RENEW_DELEGATION_TOKEN", "INCREMENTAL_ALTER_CONFIGS",
                              "ALTER_USER_SCRAM_CREDENTIALS", "PRODUCE", "FETCH"}, set(fields(of_ann, "requestApiKeyName")))
        self.assertEqual([each["request"]["topics"] for each in of_ann if each["response"]["error"] == "CORRUPT_MESSAGE"], [["orders"]])


if __name__ == "__main__":
    unittest.main()
