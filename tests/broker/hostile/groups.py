"""Groups: forged members, stale generations, commits of others, too much of everything. A case that attacks a group with
members ends with what it was told and the offset that the group has committed afterwards."""

import itertools
import os
import struct

from tests.broker.hostile.excessive_requests import answer_on, ask
from tests.broker.hostile.raw_wire import CLOSED, Connection, array, i16, i32, text
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.messages import Raw, load_apis

APIS = load_apis()
COMMIT, FETCH, FIND, JOIN, HEARTBEAT, LEAVE, SYNC, DELETE, DELETE_OFFSETS, CONSUMER = 8, 9, 10, 11, 12, 13, 14, 42, 47, 68
UNKNOWN_ERROR, NONE, UNKNOWN_TOPIC, TOO_MUCH_METADATA, STALE, BAD_GROUP, UNKNOWN_MEMBER = -1, 0, 3, 12, 22, 24, 25
BAD_SESSION, NOT_EMPTY, MEMBER_ID_REQUIRED, GROUP_IS_FULL, FENCED_INSTANCE, SUBSCRIBED = 26, 68, 79, 81, 82, 86
FENCED_EPOCH, STALE_EPOCH, BAD_PATTERN, BAD_REQUEST = 110, 113, 128, 42
COORDINATOR_CODES = (14, 15, 16)
TOPIC, COMMITTED = "plain", 5
SIZE_MAX = 50
SETTINGS = {"group.max.size": str(SIZE_MAX), "group.consumer.max.size": str(SIZE_MAX), "offsets.topic.num.partitions": "3"}
MIB = 1 << 20

SUBSCRIPTION = i16(0) + array([text(TOPIC)]) + i32(-1)

names = (f"g{os.getpid()}-{number}" for number in itertools.count())


def coordinated(server, group):
    """The group's coordinator has loaded its partition."""
    def attempt():
        groups = [{"GroupId": group, "Topics": []}]
        return ask(server, FETCH, 8, {"Groups": groups, "RequireStable": False})["Groups"][0]["ErrorCode"] == NONE

    ask(server, FIND, 4, {"KeyType": 0, "CoordinatorKeys": [group]})
    until(PATIENCE, "a coordinator", attempt)


def committed(server, group):
    topics = [{"Name": TOPIC, "PartitionIndexes": [0]}]
    got = ask(server, FETCH, 8, {"Groups": [{"GroupId": group, "Topics": topics}], "RequireStable": False})
    return got["Groups"][0]["Topics"][0]["Partitions"][0]["CommittedOffset"]


def join_value(group, **fields):
    protocols = [{"Name": "range", "Metadata": SUBSCRIPTION}]
    return {"GroupId": group, "SessionTimeoutMs": 30_000, "RebalanceTimeoutMs": 30_000, "MemberId": "",
            "ProtocolType": "consumer", "Protocols": protocols, **fields}


def commit_value(group, offset=COMMITTED, **fields):
    metadata = fields.pop("metadata", "")
    partition = {"PartitionIndex": 0, "CommittedOffset": offset, "CommittedMetadata": metadata}
    return {"GroupId": group, "Topics": [{"Name": TOPIC, "Partitions": [partition]}], **fields}


def code_of_commit(answer):
    return answer["Topics"][0]["Partitions"][0]["ErrorCode"] if isinstance(answer, dict) else answer


class ClassicGroup:
    """One member in its second generation, which has committed an offset."""

    def __init__(self, server, instance=None):
        self.server, self.name = server, next(names)
        coordinated(server, self.name)
        with Connection(server.port) as connection:
            self.member, self.generation = "", 0
            for _ in range(2):
                value = join_value(self.name, MemberId=self.member, GroupInstanceId=instance)
                joined = answer_on(connection, JOIN, 5, value)
                if joined["ErrorCode"] == MEMBER_ID_REQUIRED:
                    joined = answer_on(connection, JOIN, 5, {**value, "MemberId": joined["MemberId"]})
                assert joined["ErrorCode"] == NONE, joined
                self.member, self.generation = joined["MemberId"], joined["GenerationId"]
                assignments = [{"MemberId": self.member, "Assignment": bytes(10)}]
                synced = answer_on(connection, SYNC, 3, {**self.caller(), "Assignments": assignments})
                assert synced["ErrorCode"] == NONE, synced
            assert code_of_commit(answer_on(connection, COMMIT, 7, self.commit())) == NONE

    def caller(self, **fields):
        return {"GroupId": self.name, "GenerationId": self.generation, "MemberId": self.member, **fields}

    def commit(self, offset=COMMITTED, **fields):
        who = {"MemberId": self.member, "GenerationIdOrMemberEpoch": self.generation, **fields}
        return commit_value(self.name, offset, **who)


class ConsumerGroup:
    """One member that the coordinator assigns to, which has committed an offset."""

    def __init__(self, server):
        self.server, self.name, self.member = server, next(names), "a-member-of-this-group"
        coordinated(server, self.name)
        joined = ask(server, CONSUMER, 0, self.heartbeat(0, SubscribedTopicNames=[TOPIC], TopicPartitions=[], RebalanceTimeoutMs=30_000))
        assert joined["ErrorCode"] == NONE, joined
        self.epoch = joined["MemberEpoch"]
        assert code_of_commit(ask(server, COMMIT, 9, self.commit())) == NONE

    def heartbeat(self, epoch, **fields):
        return {"GroupId": self.name, "MemberId": self.member, "MemberEpoch": epoch, **fields}

    def commit(self, offset=COMMITTED, **fields):
        who = {"MemberId": self.member, "GenerationIdOrMemberEpoch": self.epoch, **fields}
        return commit_value(self.name, offset, **who)


# -- members that are none --------------------------------------------------------------------------------------------

def joins(**fields):
    def run(server):
        group = next(names)
        coordinated(server, group)
        got = ask(server, JOIN, 5, join_value(group, **fields))
        return got["ErrorCode"] if isinstance(got, dict) else got
    return run


def negative_offset(server):
    group = ClassicGroup(server)
    return code_of_commit(ask(server, COMMIT, 7, group.commit(-5))), committed(server, group.name)


def classic(key, version, **fields):
    """A request to a group by somebody who is not its member, or not now."""
    def run(server):
        group = ClassicGroup(server)
        if key == COMMIT:
            got = code_of_commit(ask(server, COMMIT, version, group.commit(99, **fields)))
        else:
            got = ask(server, key, version, group.caller(**fields))["ErrorCode"]
        return got, committed(server, group.name)
    return run


def of_another_instance(key, version):
    def run(server):
        group = ClassicGroup(server, instance="till-1")
        fields = {"GroupInstanceId": "till-1", "MemberId": "till-1-forged"}
        if key == COMMIT:
            got = code_of_commit(ask(server, COMMIT, version, group.commit(99, **fields)))
        else:
            got = ask(server, key, version, group.caller(**fields))["ErrorCode"]
        return got, committed(server, group.name)
    return run


def leaves_for_another(server):
    group = ClassicGroup(server)
    got = ask(server, LEAVE, 3, {"GroupId": group.name, "Members": [{"MemberId": "forged", "GroupInstanceId": None}]})
    alive = ask(server, HEARTBEAT, 3, group.caller())["ErrorCode"]
    return got["Members"][0]["ErrorCode"], alive


def consumer_heartbeat(epoch_off, **fields):
    def run(server):
        group = ConsumerGroup(server)
        got = ask(server, CONSUMER, 0, {**group.heartbeat(group.epoch + epoch_off), **fields})
        return got["ErrorCode"], committed(server, group.name)
    return run


def consumer_commit(epoch_off, **fields):
    def run(server):
        group = ConsumerGroup(server)
        value = {**group.commit(99, GenerationIdOrMemberEpoch=group.epoch + epoch_off), **fields}
        return code_of_commit(ask(server, COMMIT, 9, value)), committed(server, group.name)
    return run


def deleted(kind):
    def run(server):
        group = kind(server)
        got = ask(server, DELETE, 1, {"GroupsNames": [group.name]})["Results"][0]["ErrorCode"]
        topics = [{"Name": TOPIC, "Partitions": [{"PartitionIndex": 0}]}]
        offsets = ask(server, DELETE_OFFSETS, 0, {"GroupId": group.name, "Topics": topics})
        code = offsets["ErrorCode"] or offsets["Topics"][0]["Partitions"][0]["ErrorCode"]
        return got, code, committed(server, group.name)
    return run


# -- too much ---------------------------------------------------------------------------------------------------------

def with_metadata(size, version=7):
    def run(server):
        group = ClassicGroup(server)
        got = code_of_commit(ask(server, COMMIT, version, group.commit(99, metadata="m" * size)))
        return got, committed(server, group.name)
    return run


def large_subscription(server):
    """A member that says ten megabytes of itself. The group's record would not fit into the log."""
    group = next(names)
    coordinated(server, group)
    with Connection(server.port) as connection:
        joined = answer_on(connection, JOIN, 3, join_value(group, Protocols=[{"Name": "range", "Metadata": bytes(10 * MIB)}]))
        if not isinstance(joined, dict) or joined["ErrorCode"] != NONE:
            return joined if not isinstance(joined, dict) else joined["ErrorCode"]
        who = {"GroupId": group, "GenerationId": joined["GenerationId"], "MemberId": joined["MemberId"]}
        synced = answer_on(connection, SYNC, 2, {**who, "Assignments": [{"MemberId": joined["MemberId"], "Assignment": b"a"}]})
        answer_on(connection, LEAVE, 2, who)
    return synced["ErrorCode"] if isinstance(synced, dict) else synced


def million_partitions(server):
    """Offsets for a million partitions that do not exist, in one request."""
    group = ClassicGroup(server)
    count = 1_000_000
    partitions = b"".join(struct.pack(">iqih", index, 99, -1, 0) for index in range(1, count + 1))
    value = {**group.commit(), "Topics": [{"Name": TOPIC, "Partitions": Raw(i32(count) + partitions)}]}
    with Connection(server.port) as connection:
        connection.send(APIS[COMMIT].frame(7, value))
        body = connection.receive()
    if not isinstance(body, bytes):
        return body, committed(server, group.name)
    codes = {code for _, code in struct.iter_unpack(">ih", body[-6 * count:])}
    return codes, committed(server, group.name)


def answers(server, frames, position, at_once=1000):
    """How often each code was told that lies at this position of an answer."""
    codes, buffered, at, waiting = [], b"", 0, 0
    with Connection(server.port) as connection:
        while batch := list(itertools.islice(frames, at_once)):
            connection.send(b"".join(batch))
            waiting += len(batch)
            while waiting:
                if len(buffered) - at < 4 or len(buffered) - at < 4 + struct.unpack_from(">i", buffered, at)[0]:
                    more = connection.socket.recv(1 << 16)
                    if not more:
                        return CLOSED
                    buffered, at = buffered[at:] + more, 0
                    continue
                codes.append(struct.unpack_from(">h", buffered, at + 8 + position)[0])
                at += 4 + struct.unpack_from(">i", buffered, at)[0]
                waiting -= 1
    return {code: codes.count(code) for code in set(codes)}


def crowd_that_asks_for_ids(server):
    """A hundred thousand new members of one classic group: each is given an id, and none joins."""
    group = next(names)
    coordinated(server, group)
    frame = APIS[JOIN].frame(5, join_value(group, SessionTimeoutMs=6000))
    return answers(server, itertools.repeat(frame, 100_000), position=4)


def crowd_that_joins(server):
    """A hundred thousand members of one consumer group, of which it takes as many as it may have."""
    group = next(names)
    coordinated(server, group)
    mark = b"member-number-000000"
    value = {"GroupId": group, "MemberId": mark.decode(), "MemberEpoch": 0, "SubscribedTopicNames": [TOPIC],
             "TopicPartitions": [], "RebalanceTimeoutMs": 30_000}
    frame = APIS[CONSUMER].frame(0, value)
    frames = (frame.replace(mark, b"member-number-%06d" % number) for number in range(100_000))
    return answers(server, frames, position=5)


# -- patterns ---------------------------------------------------------------------------------------------------------

def pattern(text):
    def run(server):
        group = next(names)
        coordinated(server, group)
        value = {"GroupId": group, "MemberId": "m", "MemberEpoch": 0, "SubscribedTopicRegex": text, "TopicPartitions": [],
                 "RebalanceTimeoutMs": 30_000}
        got = ask(server, CONSUMER, 1, value)
        return got["ErrorCode"] if isinstance(got, dict) else got
    return run


CASES = [
    ("a session of 0 ms", joins(SessionTimeoutMs=0), [BAD_SESSION]),
    ("a session of 2^31-1 ms", joins(SessionTimeoutMs=(1 << 31) - 1), [BAD_SESSION]),
    ("a session of -5 ms", joins(SessionTimeoutMs=-5), [BAD_SESSION]),
    ("a join with a forged member id", joins(MemberId="forged"), [UNKNOWN_MEMBER]),
    ("a join without protocols", joins(Protocols=[]), [23]),
    ("a heartbeat with a forged member id", classic(HEARTBEAT, 3, MemberId="forged"), [(UNKNOWN_MEMBER, COMMITTED)]),
    ("a heartbeat of the last generation", classic(HEARTBEAT, 3, GenerationId=1), [(STALE, COMMITTED)]),
    ("a heartbeat of the next generation", classic(HEARTBEAT, 3, GenerationId=3), [(STALE, COMMITTED)]),
    ("a sync with a forged member id", classic(SYNC, 3, MemberId="forged", Assignments=[]), [(UNKNOWN_MEMBER, COMMITTED)]),
    ("a sync of the last generation", classic(SYNC, 3, GenerationId=1, Assignments=[]), [(STALE, COMMITTED)]),
    ("a commit with a forged member id", classic(COMMIT, 7, MemberId="forged"), [(UNKNOWN_MEMBER, COMMITTED)]),
    ("a commit of the last generation", classic(COMMIT, 7, GenerationIdOrMemberEpoch=1), [(STALE, COMMITTED)]),
    ("a commit by nobody", classic(COMMIT, 7, MemberId="", GenerationIdOrMemberEpoch=-1), [(UNKNOWN_MEMBER, COMMITTED)]),
    ("a heartbeat for another's instance id", of_another_instance(HEARTBEAT, 3), [(FENCED_INSTANCE, COMMITTED)]),
    ("a commit for another's instance id", of_another_instance(COMMIT, 7), [(FENCED_INSTANCE, COMMITTED)]),
    ("a goodbye for another", leaves_for_another, [(UNKNOWN_MEMBER, NONE)]),
    ("the deletion of a classic group that lives", deleted(ClassicGroup), [(NOT_EMPTY, SUBSCRIBED, COMMITTED)]),
    ("the deletion of a consumer group that lives", deleted(ConsumerGroup), [(NOT_EMPTY, SUBSCRIBED, COMMITTED)]),
    ("an assigned member's heartbeat with a forged id", consumer_heartbeat(0, MemberId="forged"), [(UNKNOWN_MEMBER, COMMITTED)]),
    ("an assigned member's heartbeat, an epoch ahead", consumer_heartbeat(1), [(FENCED_EPOCH, COMMITTED)]),
    ("an assigned member's commit with a forged id", consumer_commit(0, MemberId="forged"), [(UNKNOWN_MEMBER, COMMITTED)]),
    ("an assigned member's commit, an epoch ahead", consumer_commit(1), [(STALE_EPOCH, COMMITTED)]),
    ("a classic commit to an assigned group", consumer_commit(0, MemberId="", GenerationIdOrMemberEpoch=-1), [(UNKNOWN_MEMBER, COMMITTED)]),
    ("4097 bytes of metadata", with_metadata(4097), [(TOO_MUCH_METADATA, COMMITTED)]),
    ("32767 bytes of metadata", with_metadata(32_767), [(TOO_MUCH_METADATA, COMMITTED)]),
    ("10 MiB of metadata", with_metadata(10 * MIB, version=8), [(CLOSED, COMMITTED)]),
    ("offset -5", negative_offset, [(NONE, -5)]),  # as Apache Kafka does
    ("a subscription of 10 MiB", large_subscription, [UNKNOWN_ERROR]),
    ("a million partitions", million_partitions, [({UNKNOWN_TOPIC}, COMMITTED)]),
    ("a hundred thousand members that ask for ids", crowd_that_asks_for_ids, [{MEMBER_ID_REQUIRED: 100_000}]),
    ("a hundred thousand members that join", crowd_that_joins, [{NONE: SIZE_MAX, GROUP_IS_FULL: 100_000 - SIZE_MAX}]),
    ("a pattern that explodes elsewhere", pattern("(a+)+$"), [NONE]),
    ("a pattern of many choices", pattern("(" + "|".join(["a*"] * 200) + "){1,5}!"), [NONE, BAD_PATTERN]),
    ("a pattern without an end", pattern("(a"), [BAD_PATTERN]),
    ("a pattern that looks ahead", pattern("a(?=b)"), [BAD_PATTERN]),
    ("a pattern that looks back", pattern("(a)\\1"), [BAD_PATTERN]),
]

__all__ = ["CASES", "SETTINGS"]
