"""Members of consumer groups as tests need them: each step of the classic protocol and of KIP-848 is one call, on a
connection of its own, so that a test decides who waits for whom."""

import socket
import struct
from typing import Any

from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.messages import Api, load_apis

FIND_COORDINATOR, JOIN, HEARTBEAT, LEAVE, SYNC, DESCRIBE, LIST, COMMIT, FETCH = 10, 11, 12, 13, 14, 15, 16, 8, 9
CONSUMER_HEARTBEAT, CONSUMER_DESCRIBE = 68, 69
NO_ERROR, MEMBER_ID_REQUIRED = 0, 79
COORDINATOR_ERRORS = {14, 15, 16}  # loading, not available, not here: clients ask again
SESSION_MS = 300_000  # longer than any test: members here beat only when they are told to

Value = dict[str, Any]
Places = dict[str, list[int]]
APIS: dict[int, Api] = {}


def apis() -> dict[int, Api]:
    if not APIS:
        APIS.update(load_apis())
    return APIS


def string(text: str) -> bytes:
    return struct.pack(">h", len(text.encode())) + text.encode()


def subscription(topics: list[str]) -> bytes:
    """ConsumerProtocolSubscription, version 0."""
    return struct.pack(">hi", 0, len(topics)) + b"".join(map(string, topics)) + struct.pack(">i", -1)


def assignment(places: Places) -> bytes:
    """ConsumerProtocolAssignment, version 0."""
    out = struct.pack(">hi", 0, len(places))
    for topic, indexes in places.items():
        out += string(topic) + struct.pack(f">i{len(indexes)}i", len(indexes), *indexes)
    return out + struct.pack(">i", -1)


class Speaker:
    """Any request by field names, over one connection."""

    def __init__(self, port: int, client: str = "tests", source: str | None = None) -> None:
        """`source` is the loopback address to connect from."""
        self.client = client
        self.socket = socket.create_connection(("127.0.0.1", port), PATIENCE, None if source is None else (source, 0))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def close(self) -> None:
        self.socket.close()

    def read(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            part = self.socket.recv(size - len(data))
            if not part:
                raise ConnectionError("the server closed the connection")
            data += part
        return data

    def send(self, key: int, version: int, value: Value) -> None:
        self.socket.sendall(apis()[key].frame(version, value, client=self.client))

    def receive(self, key: int, version: int) -> Value:
        (size,) = struct.unpack(">i", self.read(4))
        return apis()[key].read(version, self.read(size)[4:])

    def call(self, key: int, version: int, value: Value) -> Value:
        self.send(key, version, value)
        return self.receive(key, version)


def find_coordinator(speaker: Speaker, group: str) -> None:
    """Waits until the group has a coordinator that knows it; the first question of all makes its topic."""

    def found() -> bool:
        answer = speaker.call(FIND_COORDINATOR, 4, {"KeyType": 0, "CoordinatorKeys": [group]})
        if answer["Coordinators"][0]["ErrorCode"] != NO_ERROR:
            return False
        return speaker.call(DESCRIBE, 5, {"Groups": [group]})["Groups"][0]["ErrorCode"] not in COORDINATOR_ERRORS

    until(PATIENCE, f"a coordinator of {group}", found)


def commit(speaker: Speaker, group: str, offsets: dict[str, dict[int, int]], metadata: str = "", member: str = "",
           epoch: int = -1, retention_ms: int | None = None) -> None:
    """Commits, and waits for the coordinator where it still loads. Old versions may say when the offsets expire."""
    topics = [{"Name": topic, "Partitions": [{"PartitionIndex": index, "CommittedOffset": offset, "CommittedMetadata": metadata}
                                             for index, offset in partitions.items()]} for topic, partitions in offsets.items()]
    find_coordinator(speaker, group)

    def done() -> bool:
        answer = speaker.call(COMMIT, 9 if retention_ms is None else 4, {
            "GroupId": group, "GenerationIdOrMemberEpoch": epoch, "MemberId": member, "Topics": topics, "RetentionTimeMs": retention_ms})
        errors = {one["ErrorCode"] for topic in answer["Topics"] for one in topic["Partitions"]}
        if errors - COORDINATOR_ERRORS - {NO_ERROR}:
            raise RuntimeError(f"a commit of {group} was answered with {errors}")
        return errors <= {NO_ERROR}

    until(PATIENCE, f"{group} taking a commit", done)


class ClassicMember:
    """`join` sends only: a join is answered when the others have come."""

    def __init__(self, port: int, group: str, client: str, topics: list[str], instance: str | None = None, kind: str = "consumer",
                 protocols: tuple[str, ...] = ("range",)) -> None:
        self.speaker = Speaker(port, client)
        self.group, self.topics, self.instance, self.kind, self.protocols = group, topics, instance, kind, protocols
        self.member, self.generation = "", -1
        self.members: list[str] = []

    def join(self) -> None:
        metadata = subscription(self.topics)
        self.speaker.send(JOIN, 7, {
            "GroupId": self.group, "SessionTimeoutMs": SESSION_MS, "RebalanceTimeoutMs": SESSION_MS, "MemberId": self.member,
            "GroupInstanceId": self.instance, "ProtocolType": self.kind,
            "Protocols": [{"Name": name, "Metadata": metadata} for name in self.protocols]})

    def joined(self) -> None:
        answer = self.speaker.receive(JOIN, 7)
        if answer["ErrorCode"] == MEMBER_ID_REQUIRED:
            self.member = answer["MemberId"]
            self.join()
            answer = self.speaker.receive(JOIN, 7)
        if answer["ErrorCode"] != NO_ERROR:
            raise RuntimeError(f"joining {self.group} was answered with {answer['ErrorCode']}")
        self.member, self.generation = answer["MemberId"], answer["GenerationId"]
        self.members = [one["MemberId"] for one in answer["Members"]]

    def sync(self, assignments: dict[str, Places]) -> None:
        """Sends only, as `join`."""
        self.speaker.send(SYNC, 3, {"GroupId": self.group, "GenerationId": self.generation, "MemberId": self.member,
                                    "GroupInstanceId": self.instance, "Assignments": [
                                        {"MemberId": member, "Assignment": assignment(places)} for member, places in assignments.items()]})

    def synced(self) -> None:
        answer = self.speaker.receive(SYNC, 3)
        if answer["ErrorCode"] != NO_ERROR:
            raise RuntimeError(f"syncing with {self.group} was answered with {answer['ErrorCode']}")

    def leave(self) -> None:
        answer = self.speaker.call(LEAVE, 3, {"GroupId": self.group, "Members": [{"MemberId": self.member, "GroupInstanceId": self.instance}]})
        if answer["ErrorCode"] != NO_ERROR:
            raise RuntimeError(f"leaving {self.group} was answered with {answer['ErrorCode']}")


def gather(members: list[ClassicMember], places: list[Places]) -> None:
    """One generation of all of them; `places[i]` is what member i gets. The first one leads."""
    first = members[0]
    find_coordinator(first.speaker, first.group)
    first.join()
    first.joined()
    for count, new in enumerate(members[1:], 1):
        new.join()
        if new.instance is None:
            receive_member_id(new)
        # Who joins again before the new one is there is answered at once, and would have to come a third time.
        until(PATIENCE, f"a rebalance of {first.group}", lambda: state_of(first.speaker, first.group) == "PreparingRebalance")
        for member in members[:count]:
            member.join()
        for member in members[: count + 1]:
            member.joined()
    assignments = {member.member: place for member, place in zip(members, places, strict=True)}
    for member in members:
        member.sync(assignments if member.members else {})
    for member in members:
        member.synced()


def state_of(speaker: Speaker, group: str) -> str:
    return str(speaker.call(DESCRIBE, 5, {"Groups": [group]})["Groups"][0]["GroupState"])


def receive_member_id(member: ClassicMember) -> None:
    """The first join of a dynamic member only gives it its id."""
    answer = member.speaker.receive(JOIN, 7)
    if answer["ErrorCode"] != MEMBER_ID_REQUIRED:
        raise RuntimeError(f"a first join of {member.group} was answered with {answer['ErrorCode']}")
    member.member = answer["MemberId"]
    member.join()


class ConsumerMember:
    """A member of KIP-848 that takes what it is given and gives back what it must."""

    def __init__(self, port: int, group: str, member: str, **subscribed: Any) -> None:
        self.speaker = Speaker(port, f"client-of-{member}")
        self.group, self.member, self.subscribed = group, member, subscribed
        self.epoch = 0
        self.owned: list[Value] = []

    def beat(self) -> Value:
        value: Value = {"GroupId": self.group, "MemberId": self.member, "MemberEpoch": self.epoch}
        if self.epoch == 0:
            value |= self.subscribed | {"RebalanceTimeoutMs": SESSION_MS}
        value["TopicPartitions"] = self.owned
        answer = self.speaker.call(CONSUMER_HEARTBEAT, 1, value)
        if answer["ErrorCode"] in COORDINATOR_ERRORS:
            return answer
        if answer["ErrorCode"] != NO_ERROR:
            raise RuntimeError(f"a heartbeat of {self.group} was answered with {answer['ErrorCode']}, {answer['ErrorMessage']}")
        self.epoch = answer["MemberEpoch"]
        if answer["Assignment"] is not None:
            self.owned = answer["Assignment"]["TopicPartitions"]
        return answer

    def count(self) -> int:
        return sum(len(one["Partitions"]) for one in self.owned)


def settle(members: list[ConsumerMember], partitions: int) -> None:
    """Beats until the group is stable and the members own that many partitions together."""
    find_coordinator(members[0].speaker, members[0].group)

    def settled() -> bool:
        for member in members:
            member.beat()
        described = members[0].speaker.call(CONSUMER_DESCRIBE, 0, {"GroupIds": [members[0].group]})["Groups"][0]
        return described["GroupState"] == "Stable" and sum(member.count() for member in members) == partitions

    until(PATIENCE, f"{members[0].group} being stable", settled)
