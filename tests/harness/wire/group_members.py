"""Members of share and streams groups, one heartbeat at a time. Each adopts its assignment at once."""

from collections.abc import Callable, Iterable

from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import COORDINATOR_ERRORS, Value

SHARE_HEARTBEAT, SHARE_DESCRIBE, STREAMS_HEARTBEAT, STREAMS_DESCRIBE = 76, 77, 88, 89
DESCRIBE_SHARE_OFFSETS, ALTER_SHARE_OFFSETS, DELETE_SHARE_OFFSETS = 90, 91, 92
TASK_LISTS = ("ActiveTasks", "StandbyTasks", "WarmupTasks")
Call = Callable[[int, int, Value], Value]


def counting_topology(source: str, prefix: str, replicas: int = 0) -> Value:
    """source -> subtopology 0 -> PREFIX-repartition -> subtopology 1, which has a store."""
    repartition = {"Name": f"{prefix}-repartition", "ReplicationFactor": replicas}
    changelog = {"Name": f"{prefix}-changelog", "TopicConfigs": [{"Key": "cleanup.policy", "Value": "compact"}]}
    return {"Epoch": 0, "Subtopologies": [
        {"SubtopologyId": "0", "SourceTopics": [source], "RepartitionSinkTopics": [repartition["Name"]]},
        {"SubtopologyId": "1", "RepartitionSourceTopics": [repartition], "StateChangelogTopics": [changelog]}]}


class Member:
    key, version = 0, 0

    def __init__(self, group: str, name: str) -> None:
        self.group, self.name, self.epoch = group, name, 0

    def request(self) -> Value:
        return {"GroupId": self.group, "MemberId": self.name, "MemberEpoch": self.epoch}

    def adopt(self, response: Value) -> None:
        self.epoch = max(response["MemberEpoch"], 0)

    def beat(self, call: Call, **changes: object) -> Value:
        response = call(self.key, self.version, self.request() | changes)
        if response["ErrorCode"] == 0:
            self.adopt(response)
        return response

    def beat_until(self, call: Call, what: str, holds: Callable[[Value], object]) -> None:
        """Any error but a coordinator's absence fails."""
        def attempt() -> object:
            response = self.beat(call)
            assert response["ErrorCode"] in {0, *COORDINATOR_ERRORS}, response
            return response["ErrorCode"] == 0 and holds(response)

        until(PATIENCE, what, attempt)


class ShareMember(Member):
    key, version = SHARE_HEARTBEAT, 1

    def __init__(self, group: str, name: str, topics: Iterable[str]) -> None:
        super().__init__(group, name)
        self.topics, self.partitions = list(topics), 0

    def request(self) -> Value:
        return super().request() | {"SubscribedTopicNames": self.topics if self.epoch == 0 else None}

    def adopt(self, response: Value) -> None:
        super().adopt(response)
        if response["Assignment"] is not None:
            self.partitions = sum(len(topic["Partitions"]) for topic in response["Assignment"]["TopicPartitions"])


class StreamsMember(Member):
    key, version = STREAMS_HEARTBEAT, 0

    def __init__(self, group: str, name: str, topology: Value) -> None:
        super().__init__(group, name)
        self.topology = topology
        self.tasks: Value = {role: [] for role in TASK_LISTS}

    def count(self, role: str = "ActiveTasks") -> int:
        return sum(len(ids["Partitions"]) for ids in self.tasks[role])

    def request(self) -> Value:
        if self.epoch != 0:
            return super().request() | self.tasks
        return super().request() | {role: [] for role in TASK_LISTS} | {
            "RebalanceTimeoutMs": 300_000, "Topology": self.topology, "ProcessId": f"process-{self.name}", "ClientTags": []}

    def adopt(self, response: Value) -> None:
        super().adopt(response)
        if response["ActiveTasks"] is not None:
            self.tasks = {role: response[role] for role in TASK_LISTS}


def share_starts(call: Call, group: str) -> dict[tuple[str, int], tuple[int, int]]:
    """Start offset and lag of each partition that has state."""
    (found,) = call(DESCRIBE_SHARE_OFFSETS, 1, {"Groups": [{"GroupId": group, "Topics": None}]})["Groups"]
    return {(topic["TopicName"], one["PartitionIndex"]): (one["StartOffset"], one["Lag"]) for topic in found["Topics"] for one in topic["Partitions"]}


def start_offsets(group: str, topic: str, offsets: dict[int, int]) -> Value:
    """A request for AlterShareGroupOffsets."""
    return {"GroupId": group, "Topics": [{"TopicName": topic, "Partitions": [{"PartitionIndex": index, "StartOffset": offset}
                                                                             for index, offset in offsets.items()]}]}
