"""Requests about transactions in every version and every shape that Kafka's coordinator refuses, as in shapes.py; and what
both kinds of coordinators say before the topics that keep their state exist. What ids were given is left to the random
sequences."""

from collections.abc import Iterator
from typing import Any

from tests.broker.differential.group_requests import (
    COMMIT,
    DELETE,
    DESCRIBE as DESCRIBE_GROUPS,
    FETCH,
    HEARTBEAT,
    LEAVE,
    LIST as LIST_GROUPS,
    OFFSET_DELETE,
    SYNC,
)
from tests.broker.differential.shapes import BROKER, NO_ID, STRANGE_ID
from tests.broker.differential.txn_requests import ADD, ADD_OFFSETS, COMMIT_OFFSETS, DESCRIBE, END, INIT, LIST, MARKERS

FOREIGN = 123_456
Shape = tuple[int, int, str, dict[str, Any]]
Places = list[tuple[str, list[int]]]


def init(version: int, name: str = "shapes", timeout_ms: int = 60_000, producer: int = -1, epoch: int = -1) -> Shape:
    return INIT, version, BROKER, {"TransactionalId": name, "TransactionTimeoutMs": timeout_ms, "ProducerId": producer, "ProducerEpoch": epoch}


def add(version: int, topics: Places, name: str = "shapes", verify: bool = False) -> Shape:
    wanted = [{"Name": topic, "Partitions": indexes} for topic, indexes in topics]
    if version >= 4:
        return ADD, version, BROKER, {"Transactions": [{"TransactionalId": name, "ProducerId": FOREIGN, "ProducerEpoch": 0, "VerifyOnly": verify,
                                                        "Topics": wanted}]}
    return ADD, version, BROKER, {"V3AndBelowTransactionalId": name, "V3AndBelowProducerId": FOREIGN, "V3AndBelowProducerEpoch": 0,
                                  "V3AndBelowTopics": wanted}


def commit_offsets(version: int, group: str, topics: Places, name: str = "shapes") -> Shape:
    """From version 6 on, topics are named by ids: here the null id for "one", and else one that no topic has."""
    offsets = [{"Name": topic, "TopicId": NO_ID if topic == "one" else STRANGE_ID,
                "Partitions": [{"PartitionIndex": index, "CommittedOffset": 1, "CommittedMetadata": ""} for index in indexes]}
               for topic, indexes in topics]
    return COMMIT_OFFSETS, version, BROKER, {"TransactionalId": name, "GroupId": group, "ProducerId": FOREIGN, "ProducerEpoch": 0,
                                             "Topics": offsets}


def before_coordinators() -> Iterator[Shape]:
    offsets = [{"Name": "one", "Partitions": [{"PartitionIndex": 0, "CommittedOffset": 1, "CommittedMetadata": ""}]}]
    yield from refusals()
    yield COMMIT, 8, BROKER, {"GroupId": "plain", "GenerationIdOrMemberEpoch": -1, "MemberId": "", "Topics": offsets}
    yield FETCH, 8, BROKER, {"Groups": [{"GroupId": "plain", "Topics": None}]}
    yield HEARTBEAT, 4, BROKER, {"GroupId": "plain", "GenerationId": 1, "MemberId": "me"}
    yield SYNC, 5, BROKER, {"GroupId": "plain", "GenerationId": 1, "MemberId": "me", "Assignments": []}
    yield LEAVE, 5, BROKER, {"GroupId": "plain", "Members": [{"MemberId": "me"}]}
    yield DESCRIBE_GROUPS, 5, BROKER, {"Groups": ["plain"]}
    yield LIST_GROUPS, 5, BROKER, {}
    yield DELETE, 2, BROKER, {"GroupsNames": ["plain"]}
    yield OFFSET_DELETE, 0, BROKER, {"GroupId": "plain", "Topics": []}


def refusals() -> Iterator[Shape]:
    topics: list[Places] = [[], [("one", [0])], [("one", [0, 99])], [("absent", [0])], [("one", [0]), ("absent", [0])], [("__consumer_offsets", [0])], [("", [0])]]
    for version in range(6):
        for timeout_ms in (0, -1, 900_001, (1 << 31) - 1):
            yield init(version, timeout_ms=timeout_ms)
        yield init(version, "")
        if version >= 3:
            yield init(version, producer=5)
            yield init(version, epoch=3)
    for version in range(6):
        for wish in topics:
            for name in ("shapes", ""):
                yield add(version, wish, name, verify=version == 5)
    for version in range(5):
        for name, group in (("shapes", "plain"), ("", "plain"), ("shapes", "")):
            yield ADD_OFFSETS, version, BROKER, {"TransactionalId": name, "ProducerId": FOREIGN, "ProducerEpoch": 0, "GroupId": group}
    for version in range(6):
        for name in ("shapes", ""):
            for commits in (True, False):
                yield END, version, BROKER, {"TransactionalId": name, "ProducerId": FOREIGN, "ProducerEpoch": 0, "Committed": commits}
    for version in range(7):
        for group in ("plain", ""):
            for wish in topics[:5]:
                yield commit_offsets(version, group, wish)
    for version in (1, 2):
        wishes: list[list[tuple[int, int, Places]]] = [[], [(FOREIGN, 0, [])], [(FOREIGN, 0, [("absent", [0])])], [(-1, 0, [("absent", [0])])],
                                                       [(FOREIGN, 0, [("absent", [0])]), (FOREIGN, 0, [("absent", [1])])]]
        for markers in wishes:
            yield MARKERS, version, BROKER, {"Markers": [
                {"ProducerId": producer, "ProducerEpoch": epoch, "TransactionResult": True, "CoordinatorEpoch": 0,
                 "Topics": [{"Name": topic, "PartitionIndexes": indexes} for topic, indexes in wish]} for producer, epoch, wish in markers]}
    for names in ([], ["shapes"], [""], ["shapes", "shapes"]):
        yield DESCRIBE, 0, BROKER, {"TransactionalIds": names}
    for version in range(3):
        for states in ([], ["Ongoing"], ["ongoing", "asleep"], ["Dead", "PrepareEpochFence"]):
            yield LIST, version, BROKER, {"StateFilters": states, "ProducerIdFilters": []}
    for pattern in ("(", "", ".*", "[a-"):
        yield LIST, 2, BROKER, {"StateFilters": [], "ProducerIdFilters": [], "TransactionalIdPattern": pattern}


GROUPS = [refusals]
