"""ACLs whose host is an address range (KIP-1276). Clients are told apart by the loopback address they connect from."""

import json
import unittest
from contextlib import closing

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.node import LEVELS_OF_4_3, Node
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import (
    ANY_ACL,
    CREATE_ACLS,
    DELETE_ACLS,
    DENY,
    DESCRIBE_ACLS,
    SETTINGS,
    Kind,
    Op,
    Right,
    create_acls,
    errors,
    fields,
    lock_down,
    produce_request,
    succeed,
    topics_request,
)
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import record_batch

PRODUCE, CREATE_TOPICS, INIT_PRODUCER_ID = 0, 19, 22
TOPIC_DENIED, CLUSTER_DENIED, UNSUPPORTED_VERSION, INVALID_REQUEST = 29, 31, 35, 42
WRITE = Right(Op.WRITE, Kind.TOPIC, "orders")


class AddressRanges(NodeTest):
    def start(self, *format_options):
        self.node = Node(self.folder, BINARY, SETTINGS | {"highwater.cores": 1})
        self.addCleanup(self.node.kill)
        self.node.format(None, *format_options)
        self.node.start()
        self.admin = self.connect("127.0.0.1")
        lock_down(self.admin)
        succeed(self.admin, CREATE_TOPICS, 7, topics_request("orders"))
        succeed(self.admin, PRODUCE, 9, produce_request("orders", record_batch([b"x"])))

    def connect(self, source):
        return self.enterContext(closing(Speaker(self.node.port, source=source)))

    def may_write(self, client):
        found = errors(client.call(PRODUCE, 9, produce_request("orders", record_batch([b"x"]))))
        self.assertLessEqual(found, {TOPIC_DENIED})
        return not found

    def create(self, *hosts):
        return [result["ErrorCode"] for result in self.admin.call(CREATE_ACLS, 3, {"Creations": [WRITE.acl(host) for host in hosts]})["Results"]]

    def explain(self, *options):
        done = run("acl", "explain", "--bootstrap-server", self.node.bootstrap, "--topic", "orders", "--user", "ANONYMOUS", "--operation", "Write",
                   "--output", "json", *options)
        self.assertEqual(done.stderr, "")
        report = json.loads(done.stdout)
        return dict(zip(fields(report, "host"), zip(fields(report, "answer"), fields(report, "reason"))))

    def test_ranges_allow_and_deny_on_open_connections_and_are_explained(self):
        self.start()
        clients = {last: self.connect(f"127.0.0.{last}") for last in (15, 16, 23, 24, 31, 32)}

        def writers():
            return [last for last, client in clients.items() if self.may_write(client)]

        self.assertEqual(writers(), [])
        create_acls(self.admin, [WRITE.acl("127.0.0.20/28"), WRITE.acl("127.0.0.24/29", DENY), WRITE.acl("127.0.0.31"), WRITE.acl("::/0", DENY)])
        self.assertEqual(writers(), [16, 23])

        producer = {"TransactionalId": None, "ProducerId": -1, "ProducerEpoch": -1}
        succeed(clients[16], INIT_PRODUCER_ID, 4, producer)
        for last in 15, 24:
            self.assertEqual(errors(clients[last].call(INIT_PRODUCER_ID, 4, producer)), {CLUSTER_DENIED})

        self.assertEqual({host: answer for host, (answer, _) in self.explain().items()},
                         {"*": "denied", "127.0.0.1": "allowed", "127.0.0.20/28": "allowed", "127.0.0.24/29": "denied"})
        self.assertEqual(self.explain("--host", "127.0.0.31"),
                         {"127.0.0.31": ("denied", "DENY User:ANONYMOUS WRITE on TOPIC 'orders' from 127.0.0.24/29")})
        self.assertEqual(run("acl", "check", "--bootstrap-server", self.node.bootstrap).returncode, 0)
        self.assertNotIn("matches nobody", self.node.process.output)

        # A filter compares the text of the host.
        for host, expected in ("127.0.0.17", []), ("127.0.0.16/28", []), ("127.0.0.20/28", ["127.0.0.20/28"]):
            self.assertEqual(list(fields(self.admin.call(DESCRIBE_ACLS, 3, ANY_ACL | {"HostFilter": host}), "Host")), expected)
        succeed(self.admin, DELETE_ACLS, 3, {"Filters": [ANY_ACL | {"HostFilter": "127.0.0.24/29"}]})
        until(PATIENCE, "the end of the DENY", lambda: writers() == [16, 23, 24, 31])

        self.assertEqual(self.node.stop(), 0)
        self.node.start()
        succeed(self.connect("127.0.0.24"), PRODUCE, 9, produce_request("orders", record_batch([b"x"])))
        self.assertFalse(self.may_write(self.connect("127.0.0.32")))

    def test_a_range_needs_its_metadata_version_and_a_valid_form(self):
        self.start(*LEVELS_OF_4_3)
        self.assertEqual(self.create("127.0.0.0/24", "127.0.0.9", ""), [UNSUPPORTED_VERSION, 0, INVALID_REQUEST])
        done = run("features", "--bootstrap-server", self.node.bootstrap, "upgrade", "--feature", "metadata.version=32")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertEqual(self.create("127.0.0.0/24", "127.0.0.0/33", "::ffff:127.0.0.0/104"), [0, INVALID_REQUEST, INVALID_REQUEST])
        client = self.connect("127.0.0.2")
        until(PATIENCE, "the grant", lambda: self.may_write(client))


if __name__ == "__main__":
    unittest.main()
