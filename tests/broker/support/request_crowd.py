"""A seeded crowd that sends every request type of schemas/ again and again, each time with new ids and names, and abandons what it creates."""

import random
from collections.abc import Iterator
from contextlib import closing
from typing import Any

from tests.harness.wire.group_client import Speaker, Value, apis, subscription
from tests.harness.wire.kafka_wire import record_batch
from tests.harness.wire.messages import default_of, has

API_VERSIONS, METADATA = 18, 3
# They need an administrator's rights, and must work on a full node: a DENY, a new password or a lower retention may be the remedy.
ADMINISTRATION = {"CreateAcls", "AlterConfigs", "IncrementalAlterConfigs", "AlterClientQuotas", "AlterUserScramCredentials"}
# They would end the node or the topic that the others need.
DESTRUCTIVE = {"UnregisterBroker", "UnregisterController", "DeleteTopics", "RemoveRaftVoter", "AddRaftVoter", "UpdateFeatures"}
TOPIC_FIELDS = {"Topic", "TopicName", "SubscribedTopicNames", "SourceTopics"}
# With these, a request is valid enough to create its state, and does not wait.
USUAL: Value = {"SessionTimeoutMs": 300_000, "RebalanceTimeoutMs": 1, "TransactionTimeoutMs": 60_000, "TimeoutMs": 1000, "Acks": 1,
                "ProtocolType": "consumer", "NumPartitions": 1, "ReplicationFactor": 1, "MaxBytes": 1000, "PartitionMaxBytes": 1000,
                "MaxRecords": 1, "BatchSize": 1, "SessionEpoch": 0, "Assignments": [], "Configs": [], "TopicPartitions": [], "ActiveTasks": [],
                "StandbyTasks": [], "WarmupTasks": [], "SourceTopicRegex": [], "StateChangelogTopics": [], "RepartitionSinkTopics": [],
                "RepartitionSourceTopics": [], "CopartitionGroups": [], "AcknowledgementBatches": [], "ForgottenTopicsData": []}
OF_ONE_API: dict[str, Value] = {"JoinGroup": {"MemberId": ""}, "OffsetCommit": {"MemberId": ""}, "TxnOffsetCommit": {"MemberId": ""},
                                "GetTelemetrySubscriptions": {"ClientInstanceId": bytes(16)}}
NULLABLE_BUT_NEEDED = {"TransactionalId", "GroupId", "MemberId", "ProcessId", "SubscribedTopicNames", "Topology", "Records", "Topics"}


class RequestCrowd:
    def __init__(self, port: int, topic: str, seed: int, name_bytes: int = 200) -> None:
        """Partition 0 of `topic` must exist."""
        self.port, self.topic, self.random, self.name_bytes = port, topic, random.Random(seed), name_bytes
        with closing(Speaker(port)) as speaker:
            served = speaker.call(API_VERSIONS, 0, {})["ApiKeys"]
            self.topic_id = speaker.call(METADATA, 12, {"Topics": [{"Name": topic}]})["Topics"][0]["TopicId"]
        self.versions = {one["ApiKey"]: min(one["MaxVersion"], apis()[one["ApiKey"]].request.versions.highest) for one in served
                         if one["ApiKey"] in apis() and apis()[one["ApiKey"]].name not in ADMINISTRATION | DESTRUCTIVE}

    def keys(self) -> Iterator[int]:
        """Every request type once, in the seed's order."""
        yield from self.random.sample(sorted(self.versions), len(self.versions))

    def new_name(self) -> str:
        return self.random.randbytes(self.name_bytes // 2).hex()

    def scalar(self, api: str, struct: Any, field: Any) -> Any:
        if field.type == "string":
            names_topic = field.name in TOPIC_FIELDS or (field.name == "Name" and "Topic" in struct.name)
            return self.topic if names_topic and api not in ("CreateTopics", "Metadata") else self.new_name()
        if field.type == "uuid":
            return self.topic_id if field.name == "TopicId" and api != "Metadata" else self.random.randbytes(16)
        if field.type == "records":
            return record_batch([b"v"], producer=(self.random.randrange(1 << 40), 0, 0))
        if field.type == "bytes":
            return subscription([self.topic])
        return 0 if field.is_array else default_of(field)

    def filled(self, api: str, struct: Any, version: int) -> Value:
        value: Value = {}
        for field in struct.fields:
            if not has(field.untagged, version):
                continue
            if field.name in (fixed := USUAL | OF_ONE_API.get(api, {})):
                value[field.name] = fixed[field.name]
            elif has(field.nullable, version) and field.name not in NULLABLE_BUT_NEEDED and not (api == "Metadata" and field.name == "Name"):
                value[field.name] = None
            else:
                one = self.filled(api, field.struct, version) if field.struct is not None else self.scalar(api, struct, field)
                value[field.name] = [one] if field.is_array else one
        if api == "Produce" and "TransactionalId" in value:
            value["TransactionalId"] = None
        return value

    def repeat(self, key: int, times: int) -> None:
        """Each connection has a new client id, and carries a few requests. The node may close it."""
        api, version = apis()[key], self.versions[key]
        while times > 0:
            with closing(Speaker(self.port, self.new_name())) as speaker:
                count = min(times, 20)
                times -= count
                try:
                    for _ in range(count):
                        speaker.send(key, version, self.filled(api.name, api.request.body, version))
                    for _ in range(count):
                        speaker.read(int.from_bytes(speaker.read(4)))
                except ConnectionError:
                    continue
