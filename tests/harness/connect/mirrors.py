"""Mirrors that keep offsets, driven through Connect's REST API, and the clusters on their two sides."""

import contextlib
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from tests.harness.connect.connect_api import consume, create, path_of, status, wait_for_states
from tests.harness.services import Service
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import errors, fields, succeed
from tests.harness.wire.group_client import Speaker, Value, commit, find_coordinator
from tests.harness.wire.kafka_wire import record_batch
from tests.harness.wire.keyed_records import whole_batches

CONNECTOR = "io.highwater.connect.MirrorConnector"
FAST = {"refresh.topics.interval.seconds": 1, "sync.group.offsets.interval.seconds": 1, "sync.topic.configs.interval.seconds": 1,
        "sync.topic.acls.interval.seconds": 1, "sync.schemas.interval.seconds": 1, "mirror.promote.quiet.ms": 0}


class Site:
    """A cluster of one node. Each call has its own connection, so the node may restart in between."""

    def __init__(self, port: int) -> None:
        self.port, self.bootstrap = port, f"127.0.0.1:{port}"

    def call(self, key: int, version: int, request: Value) -> Value:
        with contextlib.closing(Speaker(self.port)) as speaker:
            return speaker.call(key, version, request)

    def succeed(self, key: int, version: int, request: Value) -> Value:
        with contextlib.closing(Speaker(self.port)) as speaker:
            return succeed(speaker, key, version, request)

    def create(self, *topics: str, partitions: int = 1, settings: Mapping[str, str] | None = None) -> None:
        configs = [{"Name": key, "Value": value} for key, value in (settings or {}).items()]
        wishes = [{"Name": topic, "NumPartitions": partitions, "ReplicationFactor": 1, "Configs": configs} for topic in topics]
        self.succeed(19, 7, {"Topics": wishes, "timeoutMs": 60_000})

    def delete(self, topic: str) -> None:
        self.succeed(20, 5, {"TopicNames": [topic], "TimeoutMs": 60_000})

    def topics(self) -> set[str]:
        return {topic["Name"] for topic in self.call(3, 12, {"Topics": None})["Topics"]}

    def settings(self, topic: str) -> dict[str, str]:
        response = self.succeed(32, 4, {"Resources": [{"ResourceType": 2, "ResourceName": topic, "ConfigurationKeys": None}]})
        return {entry["Name"]: entry["Value"] for entry in response["Results"][0]["Configs"]}

    def configure(self, topic: str, key: str, value: str) -> None:
        self.succeed(44, 1, {"Resources": [{"ResourceType": 2, "ResourceName": topic, "Configs": [{"Name": key, "Value": value}]}]})

    @staticmethod
    def produce_request(topic: str, partition: int, batch: bytes) -> Value:
        return {"TransactionalId": None, "Acks": -1, "TimeoutMs": 60_000,
                "TopicData": [{"Name": topic, "PartitionData": [{"Index": partition, "Records": batch}]}]}

    def append(self, topic: str, batch: bytes, partition: int = 0) -> None:
        self.succeed(0, 9, self.produce_request(topic, partition, batch))

    def write(self, topic: str, *values: str, partition: int = 0, timestamp: int | None = None) -> None:
        self.append(topic, record_batch([value.encode() for value in values], timestamp), partition)

    def write_errors(self, topic: str) -> set[int]:
        """Of one attempt."""
        return errors(self.call(0, 9, self.produce_request(topic, 0, record_batch([b"new"]))))

    def delete_records(self, topic: str, below: int) -> None:
        self.succeed(21, 2, {"Topics": [{"Name": topic, "Partitions": [{"PartitionIndex": 0, "Offset": below}]}], "TimeoutMs": 60_000})

    def range(self, topic: str) -> tuple[int, int]:
        start, end = (next(fields(self.succeed(2, 5, {"ReplicaId": -1, "Topics": [{"Name": topic, "Partitions": [{"Timestamp": which}]}]}), "Offset"))
                      for which in (-2, -1))
        return start, end

    def records(self, topic: str) -> list[tuple[int, int, str | None, str | None, int]]:
        """The committed ones as librdkafka reads them: partition, offset, key, value and timestamp."""
        return sorted((one["partition"], one["offset"], one["key"], one["payload"], one["ts"]) for one in consume(self.bootstrap, topic))

    def batches(self, topic: str, offset: int = 0) -> list[bytes]:
        request = {"Topics": [{"Topic": topic, "Partitions": [{"FetchOffset": offset, "PartitionMaxBytes": 1 << 24}]}]}
        return list(whole_batches(next(fields(self.succeed(1, 12, request), "Records"))))

    def commit(self, group: str, topic: str, offsets: dict[int, int], metadata: str = "") -> None:
        with contextlib.closing(Speaker(self.port)) as speaker:
            commit(speaker, group, {topic: offsets}, metadata)

    def committed(self, group: str) -> dict[int, Value]:
        """By partition; the group reads one topic."""
        with contextlib.closing(Speaker(self.port)) as speaker:
            find_coordinator(speaker, group)
        topics = self.succeed(9, 7, {"GroupId": group, "Topics": None})["Topics"]
        return {one["PartitionIndex"]: one for topic in topics for one in topic["Partitions"]}

    def offsets(self, group: str) -> dict[int, int]:
        return {index: one["CommittedOffset"] for index, one in self.committed(group).items()}

    def wait_for_offsets(self, group: str, wanted: dict[int, int]) -> None:
        until(PATIENCE, f"{group} at {wanted}", lambda: self.offsets(group) == wanted)


class Mirror:
    def __init__(self, worker: Service, name: str, source: str, topics: str, settings: Mapping[str, object] | None = None) -> None:
        self.worker, self.name, self.requests = worker, name, 0
        self.config: dict[str, object] = {"connector.class": CONNECTOR, "source.cluster.bootstrap.servers": source, "topics": topics,
                                          "groups": f"{name}-.*"} | FAST
        self.change(settings or {})

    def change(self, settings: Mapping[str, object]) -> None:
        """Later reports are those of the task that has these settings."""
        self.requests += 1
        self.config |= {**settings, "mirror.request": str(self.requests)}
        create(self.worker, self.name, self.config)

    def wait(self, what: str, condition: Callable[[Any], object]) -> Any:
        """Returns the report."""
        seen: list[Any] = []

        def look() -> bool:
            response = self.worker.get(path_of(self.name, "report"))
            seen[:] = [response.json()]
            if response.status != 200:
                assert not self.failure(), self.failure()
            return response.status == 200 and seen[0]["request"] == str(self.requests) and bool(condition(seen[0]))

        try:
            until(PATIENCE, what, look)
        except AssertionError as error:
            raise AssertionError(f"{error}: {str(seen)[:3000]}\n{self.worker.output[-3000:]}") from None
        return seen[0]

    def wait_for(self, topic: str, partition: int = 0, **wanted: object) -> Any:
        """Returns the partition's part of the report, once it has these members."""

        def part(report: Any) -> Any:
            return next((one for entry in report["topics"] if entry["topic"] == topic for one in entry["partitions"] if one["partition"] == partition), {})

        return part(self.wait(f"{topic}-{partition} with {wanted}", lambda report: part(report) and wanted.items() <= part(report).items()))

    def wait_for_groups(self) -> None:
        """Until the task has read the offsets that the source has now."""
        now_ms = self.wait("its clock", lambda report: True)["now_ms"]
        self.wait("a reading of the groups", lambda report: (report["groups_ms"] or 0) > now_ms)

    @contextlib.contextmanager
    def stopped(self) -> Iterator[None]:
        self.worker.put(path_of(self.name, "stop"))
        wait_for_states(self.worker, self.name, "STOPPED")
        yield
        self.worker.put(path_of(self.name, "resume"))

    def move(self, state: str, topics: Sequence[str] = ()) -> Any:
        """Returns the report once the mirror, or each of the topics, has done what `state` asks, or has refused."""
        self.change({"mirror.state": state, "mirror.state.topics": ",".join(topics)})
        result = {"mirror": "mirroring", "pause": "paused", "promote": "promoted", "failover": "failed_over"}[state]
        return self.wait(result, lambda report: report["refused"] or (
            {entry["state"] for entry in report["topics"] if entry["topic"] in topics} == {result} if topics else report["state"] == result))

    def failure(self) -> str:
        return "".join(task.get("trace", "") for task in status(self.worker, self.name)["tasks"])

    def wait_for_failure(self) -> str:
        return str(until(PATIENCE, f"the failure of {self.name}", self.failure))

    def delete(self) -> None:
        self.worker.delete(path_of(self.name))
