"""The library's consumer while topics and permissions change. The cases are in topic_events_api.cc."""

import os
import subprocess
import unittest

from tests.harness.cases.sasl_case import SaslTest
from tests.harness.paths import built_program
from tests.harness.waiting import PATIENCE


class TopicEvents(SaslTest):
    def test_the_library(self):
        self.start(changes={
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:node;User:ANONYMOUS",
            "auto.create.topics.enable": "false", "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1,
            "offsets.topic.replication.factor": 1, "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
            "group.initial.rebalance.delay.ms": 0, "group.consumer.min.heartbeat.interval.ms": 100,
            "group.consumer.heartbeat.interval.ms": 100})
        done = subprocess.run([built_program("topic_events_api")], capture_output=True, text=True,
                              env={**os.environ, "SERVERS": f"127.0.0.1:{self.port}"}, timeout=3 * PATIENCE)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
