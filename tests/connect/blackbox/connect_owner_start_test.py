"""A Connect worker checks the owners of its connectors before it starts their tasks."""

import unittest

from tests.harness.connect.connect_api import cluster_settings, create, lines_in, offsets, wait_for_lines, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until


class Start(unittest.TestCase):
    def test_a_sink_whose_owner_left_while_the_worker_was_down_delivers_nothing(self):
        platform = self.enterContext(Platform(BINARY, {"offsets.topic.num.partitions": 1}, secure=True))
        files, sid = f"{platform.folder}/files", platform.add_user("sid")
        platform.allow("sid", "All", "--topic", "in", "--group", "connect-sink")
        platform.tool("topics", "--create", "--topic", "in")
        platform.tool("produce", "in", input="before\n")
        worker = platform.start("connect", cluster_settings("connect") | {"highwater.file.restricted.path": files})
        create(worker.as_user(sid), "sink", {"connector.class": "FileStreamSink", "topics": "in", "file": f"{files}/sink/out"})
        wait_for_lines(f"{files}/sink/out", 1)
        until(PATIENCE, "the commit", lambda: offsets(worker, "sink"))
        worker.stop()
        platform.tool("configs", "--alter", "--user", "sid", "--delete-config", "SCRAM-SHA-512")
        until(PATIENCE, "the deletion", lambda: "sid" not in platform.tool("configs", "--describe", "--entity-type", "users"))
        platform.tool("produce", "in", input="after\n")
        worker.start().wait_ready()
        self.assertIn("User:sid has left", wait_for_states(worker, "sink", "PAUSED", "PAUSED")["connector"]["trace"])
        self.assertEqual(lines_in(f"{files}/sink/out"), ["before"])


if __name__ == "__main__":
    unittest.main()
