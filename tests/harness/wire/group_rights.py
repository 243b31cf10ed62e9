"""ACLs for named principals, and Highwater's own fields of DescribeCluster, on connections that have logged in."""

from typing import Any

from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import ALLOW, ANY_ACL, LITERAL, Kind, Op, fields
from tests.harness.wire.sasl_client import SaslConnection

NO_DIRECTORY, PRESENT, ABSENT, DISABLED, UNAVAILABLE = range(5)
TOPIC_DENIED, CLUSTER_DENIED, POLICY_VIOLATION = 29, 31, 44


def acl(principal: str, operation: Op, topic: str, permission: int = ALLOW, pattern: int = LITERAL, host: str = "*") -> dict[str, Any]:
    """The topic "kafka-cluster" stands for the cluster."""
    return {"ResourceType": Kind.CLUSTER if topic == "kafka-cluster" else Kind.TOPIC, "ResourceName": topic, "ResourcePatternType": pattern,
            "Principal": principal, "Host": host, "Operation": operation, "PermissionType": permission}


def count_acls(admin: SaslConnection) -> int:
    return sum(map(len, fields(admin.request("DescribeAcls", 3, **ANY_ACL), "Acls")))


def grant(admin: SaslConnection, *acls: dict[str, Any]) -> None:
    """Returns when the broker has applied them. They must be new."""
    expected = count_acls(admin) + len(acls)
    results = admin.request("CreateAcls", 3, Creations=list(acls))["Results"]
    assert not any(result["ErrorCode"] for result in results), results
    until(PATIENCE, "the new ACLs being listed", lambda: count_acls(admin) == expected)


def own_groups(connection: SaslConnection) -> list[str] | None:
    """The names; None if they are unknown."""
    login = connection.request("DescribeCluster", 0, IncludeLogin=True)["Login"]
    return [name.removeprefix("Group:") for name in login["Groups"]] if login["AreGroupsKnown"] else None


def look_up(admin: SaslConnection, principal: str) -> tuple[int, list[str]]:
    """The state in the directory, and the names of the user's groups or the group's users."""
    found = admin.request("DescribeCluster", 0, Principals=[principal])["Principals"][0]
    return found["State"], [name.split(":", 1)[1] for name in found["Related"]]


def may_write(connection: SaslConnection, topic: str) -> bool:
    return bool(connection.produce(topic, 0, [b"x"])[0] != TOPIC_DENIED)
