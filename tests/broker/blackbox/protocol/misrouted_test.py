"""A client that names another broker or cluster in ApiVersions is told to bootstrap again (KIP-1242)."""

import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.wire.sasl_client import SaslConnection, jaas

NONE, INVALID_REQUEST, REBOOTSTRAP_REQUIRED = 0, 42, 129


def error_of(connection: SaslConnection, cluster_id: str | None, node_id: int) -> int:
    response = connection.request("ApiVersions", 5, ClientSoftwareName="test", ClientSoftwareVersion="1", ClusterId=cluster_id, NodeId=node_id)
    return int(response["ErrorCode"])


class Misrouted(NodeTest):
    def test_the_ids_are_compared_only_after_the_login(self) -> None:
        config = self.config(listeners="PLAINTEXT://127.0.0.1:0,SASL://127.0.0.1:0,CONTROLLER://127.0.0.1:0", sasl_enabled_mechanisms="PLAIN",
                             listener_security_protocol_map="PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                             listener_name_sasl_plain_sasl_jaas_config=jaas("PLAIN", user_alice="alice-secret"))
        cluster_id = self.format(config)
        with SaslConnection(self.server(config).port_of("SASL")) as connection:
            self.assertEqual(error_of(connection, None, 1), INVALID_REQUEST)
            self.assertEqual(error_of(connection, "other", 2), NONE)
            connection.plain("alice")
            self.assertEqual(error_of(connection, cluster_id, 1), NONE)
            self.assertEqual(error_of(connection, cluster_id, 2), REBOOTSTRAP_REQUIRED)
            self.assertEqual(error_of(connection, "other", 1), REBOOTSTRAP_REQUIRED)


if __name__ == "__main__":
    unittest.main(verbosity=2)
