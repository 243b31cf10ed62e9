"""Former leaders, replicas, coordinators and controllers give the responses that were recorded from Apache Kafka."""

import unittest

from tests.broker.differential.role_responses import load, unexplained
from tests.broker.differential.role_scenario import play
from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY


class FormerRoles(NodeTest):
    maxDiff = None

    def test_every_version_of_every_request_gets_the_response_of_apache_kafka(self):
        responses, unlisted = play(self.folder, BINARY)
        self.assertEqual(unlisted, set(), "add these APIs to role_requests.py")
        self.assertEqual(unexplained(load(), responses), [])


if __name__ == "__main__":
    unittest.main()
