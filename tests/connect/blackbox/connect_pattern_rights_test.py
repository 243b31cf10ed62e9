"""`highwater status` names a topic that matches a sink's pattern, but that its consumer may not read."""

import unittest

from tests.harness.connect.connect_api import cluster_settings, create, wait_for_states
from tests.harness.paths import BINARY
from tests.harness.services import Platform


class PatternRights(unittest.TestCase):
    def test_a_topic_that_is_left_out_is_named(self):
        platform = self.enterContext(Platform(BINARY, {"offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}, secure=True))
        user, password = platform.add_user("reader")
        platform.allow(user, "Read", "--topic", "in.open", "--group", "connect-sink")
        for topic in ("in.open", "in.closed"):
            platform.tool("topics", "--create", "--topic", topic)
        worker = platform.start("connect", cluster_settings("connect") | {"highwater.file.allowed.paths": platform.folder,
                                                                          "connector.client.config.override.policy": "All"})
        login = f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{user}" password="{password}";'
        create(worker, "sink", {"connector.class": "FileStreamSink", "topics.regex": r"in\..*", "file": f"{platform.folder}/out",
                                "consumer.override.sasl.mechanism": "SCRAM-SHA-512", "consumer.override.sasl.jaas.config": login})
        wait_for_states(worker, "sink", "RUNNING", "RUNNING")

        def report():
            return platform.tool("status", "--connect", worker.url)

        self.assertIn("matches the topic in.closed, which its consumer may not read", report())
        platform.allow(user, "Read", "--topic", "in.closed")
        self.assertNotIn("may not read", report())


if __name__ == "__main__":
    unittest.main()
