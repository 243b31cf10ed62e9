"""A Connect worker names the right that an owner has lost, also if the ACLs change while it checks the connector."""

import unittest

from tests.harness.connect.connect_api import cluster_settings, create, wait_for_states
from tests.harness.faults.relay import Relay
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until


class Review(unittest.TestCase):
    def test_a_group_that_is_denied_while_the_topics_are_listed_is_named_as_the_cause(self):
        platform = self.enterContext(Platform(BINARY, {"offsets.topic.num.partitions": 1}, secure=True))
        sid = platform.add_user("sid")
        platform.allow("sid", "All", "--topic", "in.", "--group", "connect-sink", "--resource-pattern-type", "prefixed")
        # The worker lists the topics of another node, so that the relay delays nothing else.
        relay = Relay(0, 0, record=True)
        self.addCleanup(relay.close)
        address = f"127.0.0.1:{relay.port}"
        relay.target_port = self.enterContext(Platform(BINARY, {"advertised.listeners": f"PLAINTEXT://{address}"})).node.port
        files = f"{platform.folder}/files"
        worker = platform.start("connect", cluster_settings("connect") | {
            "highwater.file.restricted.path": files, "highwater.login.cache.ms": 100,
            "admin.bootstrap.servers": address, "admin.security.protocol": "PLAINTEXT"})
        create(worker.as_user(sid), "sink", {"connector.class": "FileStreamSink", "topics.regex": r"in\..*", "file": f"{files}/sink/out"})
        wait_for_states(worker, "sink", "RUNNING", "RUNNING")

        relay.round_trip = 2
        sent = sum(map(len, relay.recorded))
        until(PATIENCE, "a listing of the topics", lambda: sum(map(len, relay.recorded)) > sent)
        platform.tool("acls", "--add", "--deny-principal", "User:sid", "--operation", "Read", "--group", "connect-sink")
        until(PATIENCE, "the pause", lambda: "Pausing connector sink" in worker.output)
        first = next(line for line in worker.output.splitlines() if "Pausing connector sink" in line)
        self.assertIn("User:sid no longer has READ on group connect-sink.", first)


if __name__ == "__main__":
    unittest.main()
