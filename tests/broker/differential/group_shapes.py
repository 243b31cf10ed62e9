"""Requests about groups in every version and every shape that Kafka's coordinator tells apart and answers at once, as in
shapes.py. Members of KIP-848 name themselves; what names classic members by chance is left to the random sequences."""

from tests.broker.differential.group_requests import (
    BEAT,
    COMMIT,
    DELETE,
    DESCRIBE,
    DESCRIBE_CONSUMERS,
    FETCH,
    FIND,
    HEARTBEAT,
    JOIN,
    LEAVE,
    LIST,
    OFFSET_DELETE,
    SYNC,
    subscription,
)
from tests.broker.differential.shapes import BROKER, NO_ID, STRANGE_ID, create_topics, new_topic

MIB = 1 << 20
NAMES = ["plain", "absent", "", "x" * 249, "x" * 3000, "a b", "ünï/cödé"]
SESSION_MS = 60_000


def offsets(name, *partitions, topic_id=NO_ID):
    return {"Name": name, "TopicId": topic_id, "Partitions": [
        {"PartitionIndex": index, "CommittedOffset": offset, "CommittedMetadata": metadata} for index, offset, metadata in partitions]}


def commit(version, group, topics, member="", epoch=-1, instance=None):
    return COMMIT, version, BROKER, {"GroupId": group, "GenerationIdOrMemberEpoch": epoch, "MemberId": member, "GroupInstanceId": instance,
                                     "Topics": topics}


def coordinators():
    for version in range(7):
        for kind in (0, 9, -1) if version >= 1 else (0,):
            for names in [[name] for name in NAMES] + [[], ["plain", "plain", "absent"]] * (version >= 4):
                yield FIND, version, BROKER, {"Key": names[0] if names else "", "CoordinatorKeys": names, "KeyType": kind}


def commits():
    good = [offsets("one", (0, 5, "note"), (1, 7, None))]
    odd = [[], [offsets("one")], [offsets("absent", (0, 1, ""))], [offsets("", (0, 1, ""))], [offsets("one", (99, 1, ""), (-1, 1, ""), (0, 1, ""))],
           [offsets("one", (0, -1, ""), (1, -5, ""))], [offsets("one", (0, 1, "")), offsets("one", (0, 2, ""))],
           [offsets("one", (0, 3, "x" * 4096), (1, 3, "x" * 4097))], [offsets("one", (0, 3, "é" * 2048), (1, 3, "é" * 4096))]]
    for version in range(2, 10):
        for topics in [good, *odd]:
            yield commit(version, "plain", topics)
        for name in NAMES:
            yield commit(version, name, good)
        for member, epoch, instance in (("forged", -1, None), ("", 0, None), ("forged", 5, None), ("", -1, "static"), ("", -2, None)):
            yield commit(version, "plain", good, member, epoch, instance if version >= 7 else None)
        yield from fetches(version)
    for topic_id in (NO_ID, STRANGE_ID):
        yield commit(10, "plain", [offsets("", (0, 5, ""), topic_id=topic_id)])
    yield commit(9, "plain", [offsets("one", (0, 4, "x" * 10 * MIB))])
    yield commit(9, "plain", [offsets("one", *((index, 4, "") for index in range(100_000)))])
    yield from fetches(9)


def fetches(version):
    topics = [None, [], [("one", [0, 1, 99, -1])], [("absent", [0])], [("one", [])], [("one", [0]), ("one", [1])], [("", [0])]]
    for names in topics[version < 2:]:
        asked = None if names is None else [{"Name": name, "PartitionIndexes": indexes} for name, indexes in names]
        for group in ("plain", "absent", ""):
            for member, epoch in ((None, -1), ("", -1), ("forged", 1)) if version >= 9 else ((None, -1),):
                groups = [{"GroupId": group, "Topics": asked, "MemberId": member, "MemberEpoch": epoch}]
                yield FETCH, version, BROKER, {"GroupId": group, "Topics": asked, "Groups": groups, "RequireStable": version % 2 == 1}
    if version >= 8:
        yield FETCH, version, BROKER, {"Groups": []}
        yield FETCH, version, BROKER, {"Groups": [{"GroupId": name, "Topics": None} for name in ("plain", "absent", "plain")]}


def joins():
    """Only what is refused."""
    protocols = [{"Name": "range", "Metadata": subscription(["one"])}]

    def join(version, **more):
        return JOIN, version, BROKER, {"GroupId": "classic", "SessionTimeoutMs": SESSION_MS, "RebalanceTimeoutMs": SESSION_MS, "MemberId": "",
                                       "ProtocolType": "consumer", "Protocols": protocols} | more

    for version in range(10):
        for session in (0, -1, 5999, 1_800_001, (1 << 31) - 1, -(1 << 31)):
            yield join(version, SessionTimeoutMs=session)
        yield join(version, MemberId="forged")
        yield join(version, GroupId="")
        yield join(version, Protocols=[])
        yield join(version, ProtocolType="")
        yield join(version, MemberId="forged", GroupId="absent")
        if version >= 5:
            yield join(version, MemberId="forged", GroupInstanceId="static")
            yield join(version, GroupInstanceId="", MemberId="forged")


def members():
    """Of groups and members that are not there."""
    for group in ("classic", "absent", "", "plain"):
        for member, generation, instance in (("", -1, None), ("forged", 1, None), ("forged", 0, "static"), ("", 1, "static")):
            for version in range(5):
                static = instance if version >= 3 else None
                yield HEARTBEAT, version, BROKER, {"GroupId": group, "GenerationId": generation, "MemberId": member, "GroupInstanceId": static}
            for version in range(6):
                static = instance if version >= 3 else None
                yield SYNC, version, BROKER, {"GroupId": group, "GenerationId": generation, "MemberId": member, "GroupInstanceId": static,
                                              "ProtocolType": "consumer", "ProtocolName": "range", "Assignments": []}
                leaving = [{"MemberId": member, "GroupInstanceId": static}]
                yield LEAVE, version, BROKER, {"GroupId": group, "MemberId": member, "Members": leaving * (1 + version % 2)}
    for version in range(3, 6):
        yield LEAVE, version, BROKER, {"GroupId": "plain", "Members": []}


def beat(**more):
    return BEAT, 1, BROKER, {"GroupId": "modern", "MemberId": "me", "MemberEpoch": 0, "RebalanceTimeoutMs": SESSION_MS,
                             "SubscribedTopicNames": ["one"], "TopicPartitions": []} | more


def consumers():
    refused = [{"GroupId": ""}, {"MemberId": ""}, {"MemberEpoch": -3}, {"MemberEpoch": 5}, {"MemberEpoch": -1}, {"MemberEpoch": -2},
               {"RebalanceTimeoutMs": -1}, {"RebalanceTimeoutMs": 0}, {"SubscribedTopicNames": None}, {"TopicPartitions": None},
               {"InstanceId": ""}, {"InstanceId": " "}, {"RackId": ""}, {"ServerAssignor": "sticky"}, {"ServerAssignor": ""},
               {"TopicPartitions": [{"TopicId": STRANGE_ID, "Partitions": [0]}]}, {"SubscribedTopicRegex": "(", "SubscribedTopicNames": None},
               {"SubscribedTopicRegex": "(?=a)", "SubscribedTopicNames": None}, {"SubscribedTopicRegex": "a\\1", "SubscribedTopicNames": None},
               {"SubscribedTopicRegex": "x" * 10_000 + "[", "SubscribedTopicNames": None}, {"MemberId": "x" * 3000, "MemberEpoch": 7}]
    for more in refused:
        yield beat(**more)
        if more != {"MemberId": ""}:  # version 0 gives a name by chance
            key, _, where, value = beat(**more)
            yield key, 0, where, value
    yield beat(GroupId="plain", MemberEpoch=3)
    yield beat()
    for more in refused:
        if more.get("MemberEpoch", 0) not in (-1,):
            yield beat(**({"MemberEpoch": 1} | more))
    yield beat(MemberId="other", InstanceId="static")
    yield beat(MemberId="third", InstanceId="static")
    yield beat(MemberId="third", InstanceId="static", MemberEpoch=2)
    yield beat(MemberId="other", InstanceId="static", MemberEpoch=-2)
    yield beat(MemberId="third", InstanceId="static")
    for version in (8, 9):
        for member, epoch in (("me", 1), ("me", 2), ("me", 99), ("me", -1), ("other", 2), ("", -1)):
            yield commit(version, "modern", [offsets("one", (0, 5, ""))], member, epoch)
    for member, epoch in (("me", 1), ("me", 99), ("forged", 2), (None, -1)):
        yield FETCH, 9, BROKER, {"Groups": [{"GroupId": "modern", "Topics": None, "MemberId": member, "MemberEpoch": epoch}]}


def questions():
    for names in [[name] for name in (*NAMES, "modern", "classic")] + [[], ["plain", "plain", "modern"]]:
        for version in range(7):
            yield DESCRIBE, version, BROKER, {"Groups": names, "IncludeAuthorizedOperations": version % 2 == 1}
        for version in range(2):
            yield DESCRIBE_CONSUMERS, version, BROKER, {"GroupIds": names, "IncludeAuthorizedOperations": version == 1}
    for version in range(6):
        for states in ([], ["Empty"], ["stable", "EMPTY"], ["nothing"]) if version >= 4 else ([],):
            for types in ([], ["classic"], ["CONSUMER"], ["share", "planet"]) if version >= 5 else ([],):
                yield LIST, version, BROKER, {"StatesFilter": states, "TypesFilter": types}


def deletions():
    wishes = [[], [("one", [0, 99])], [("absent", [0])], [("one", [])], [("", [0])], [("one", [1]), ("one", [0])]]
    for group in ("plain", "absent", "", "modern"):
        for wish in wishes:
            topics = [{"Name": name, "Partitions": [{"PartitionIndex": index} for index in indexes]} for name, indexes in wish]
            yield OFFSET_DELETE, 0, BROKER, {"GroupId": group, "Topics": topics}
    for version in range(4):
        for names in (["modern"], [], ["absent", "a b"], ["plain", "plain"], [""], ["x" * 249]):
            yield DELETE, version, BROKER, {"GroupsNames": names}
    yield LIST, 5, BROKER, {}


GROUPS = [lambda: [create_topics([new_topic("one", 2), new_topic("two", 2)])],
          coordinators, commits, joins, members, consumers, questions, deletions]
