"""The finalized feature levels that a node reports, and those that the releases begin with."""

from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.sasl_client import SaslConnection

OF_4_3 = {"metadata.version": 30, "eligible.leader.replicas.version": 1, "group.version": 1, "share.version": 1, "streams.version": 1,
          "transaction.version": 2}
OF_4_4 = {**OF_4_3, "metadata.version": 33, "share.version": 2}


def finalized_levels(port: int) -> dict[str, int]:
    """Without kraft.version, which depends on the kind of quorum. Waits until the node knows them."""

    def look() -> dict[str, int]:
        with SaslConnection(port) as connection:
            response = connection.request("ApiVersions", 4, ClientSoftwareName="test", ClientSoftwareVersion="1")
        levels = {feature["Name"]: feature["MaxVersionLevel"] for feature in response.get("FinalizedFeatures", [])}
        levels.pop("kraft.version", None)
        return levels

    return dict(until(PATIENCE, "finalized feature levels", look))


def scram_users(port: int) -> list[str]:
    with SaslConnection(port) as connection:
        return [result["User"] for result in connection.request("DescribeUserScramCredentials", 0, Users=None)["Results"]]
