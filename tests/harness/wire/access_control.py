"""Requests for ACLs and quotas. Clients are told apart by the loopback address they connect from, so no login is needed."""

from collections.abc import Iterable, Iterator
from enum import IntEnum
from typing import Any, NamedTuple

from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker, Value

STANDARD_AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
# Open until lock_down() has covered every resource with an ACL.
SETTINGS = {"authorizer.class.name": STANDARD_AUTHORIZER, "allow.everyone.if.no.acl.found": "true"}
DESCRIBE_ACLS, CREATE_ACLS, DELETE_ACLS = 29, 30, 31
DENY, ALLOW = 2, 3
LITERAL, PREFIXED = 3, 4
ANY_ACL: Value = {"ResourceTypeFilter": 1, "ResourceNameFilter": None, "PatternTypeFilter": 1, "PrincipalFilter": None,
                  "HostFilter": None, "Operation": 1, "PermissionType": 1}

Op = IntEnum("Op", "ALL READ WRITE CREATE DELETE ALTER DESCRIBE CLUSTER_ACTION DESCRIBE_CONFIGS ALTER_CONFIGS IDEMPOTENT_WRITE", start=2)
Kind = IntEnum("Kind", "TOPIC GROUP CLUSTER TRANSACTIONAL_ID", start=2)


class Right(NamedTuple):
    operation: Op
    kind: Kind
    name: str

    def acl(self, host: str, permission: int = ALLOW, pattern: int = LITERAL) -> Value:
        return {"ResourceType": self.kind, "ResourceName": self.name, "ResourcePatternType": pattern, "Principal": "User:ANONYMOUS",
                "Host": host, "Operation": self.operation, "PermissionType": permission}


def on_cluster(operation: Op) -> Right:
    return Right(operation, Kind.CLUSTER, "kafka-cluster")


EVERYTHING = [on_cluster(Op.ALL), *(Right(Op.ALL, kind, "*") for kind in Kind if kind != Kind.CLUSTER)]


def fields(value: Any, *names: str) -> Iterator[Any]:
    """The values of these fields at any depth of a message."""
    if isinstance(value, list):
        for item in value:
            yield from fields(item, *names)
    elif isinstance(value, dict):
        for name, item in value.items():
            yield from [item] if name in names else fields(item, *names)


def errors(response: Value) -> set[int]:
    return set(fields(response, "ErrorCode", "PartitionErrorCode")) - {0}


def succeed(speaker: Speaker, key: int, version: int, request: Value) -> Value:
    """Repeats a request while leaders and coordinators start."""
    def attempt() -> Value | None:
        response = speaker.call(key, version, request)
        return None if errors(response) else response

    response: Value = until(PATIENCE, f"the success of API {key}", attempt)
    return response


def acl_count(admin: Speaker) -> int:
    return sum(map(len, fields(admin.call(DESCRIBE_ACLS, 3, ANY_ACL), "Acls")))


def create_acls(admin: Speaker, acls: Iterable[Value]) -> None:
    """Returns when the node has applied them. They must be new."""
    creations = list(acls)
    expected = acl_count(admin) + len(creations)
    response = admin.call(CREATE_ACLS, 3, {"Creations": creations})
    assert not errors(response), response
    until(PATIENCE, "the new ACLs being listed", lambda: acl_count(admin) == expected)


def lock_down(admin: Speaker) -> None:
    """Allows everything to 127.0.0.1, where nodes and administrators connect from, and nothing to other addresses."""
    create_acls(admin, (right.acl("127.0.0.1") for right in EVERYTHING))


def set_quota(admin: Speaker, client: str | None, key: str, value: float | None) -> None:
    """For a client id, or the default one. Returns when the node has applied it."""
    entity = [{"EntityType": "client-id", "EntityName": client}]
    succeed(admin, 49, 1, {"Entries": [{"Entity": entity, "Ops": [{"Key": key, "Value": value or 0.0, "Remove": value is None}]}]})

    def applied() -> bool:
        entries = admin.call(48, 1, {})["Entries"]
        return {one["Key"]: one["Value"] for entry in entries if entry["Entity"] == entity for one in entry["Values"]}.get(key) == value

    until(PATIENCE, f"the quota {key}", applied)


def topics_request(*names: str, partitions: int = 1) -> Value:
    return {"Topics": [{"Name": name, "NumPartitions": partitions, "ReplicationFactor": 1} for name in names], "timeoutMs": 60_000}


def produce_request(topic: str, batch: bytes, acks: int = 1) -> Value:
    return {"TransactionalId": None, "Acks": acks, "TimeoutMs": 60_000, "TopicData": [{"Name": topic, "PartitionData": [{"Records": batch}]}]}


def fetch_request(topic: str, offset: int = 0) -> Value:
    return {"Topics": [{"Topic": topic, "Partitions": [{"FetchOffset": offset, "PartitionMaxBytes": 1 << 20}]}]}


def fetched(response: Value) -> bytes:
    return b"".join(records or b"" for records in fields(response, "Records"))
