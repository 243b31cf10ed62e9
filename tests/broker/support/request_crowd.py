"""A seeded crowd that sends every request type of schemas/ again and again, each time with new ids and names, and abandons what it creates.

The seed draws the order of the types, their versions, and the groups that the requests share, so that members and offsets grow too."""

import math
import random
import re
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing, suppress
from typing import Any

from tests.harness.monitoring import get
from tests.harness.wire.group_client import Speaker, Value, apis, subscription
from tests.harness.wire.kafka_wire import record_batch
from tests.harness.wire.messages import default_of, has

API_VERSIONS, METADATA = 18, 3
CONNECTIONS = 10
ROUNDS, REPEATS, LEAKED_BYTES_MIN = 12, 50, 64
# The crowd's node has an authorizer, so that it accepts ACLs.
OPEN_AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS",
                   "highwater.http.allow.anonymous": "true"}
# They add to the cluster's metadata, which the governor measures but no container counts.
ADD_METADATA = {"CreateTopics", "CreateAcls", "AlterConfigs", "IncrementalAlterConfigs", "AlterClientQuotas", "AlterUserScramCredentials",
                "ControllerRegistration"}
TOPIC_FIELDS = {"Topic", "TopicName", "SubscribedTopicNames", "SourceTopics"}
NAME_NEW_TOPICS = {"CreateTopics", "DeleteTopics", "Metadata"}
NODE_FIELDS = {"BrokerId", "ControllerId", "VoterId"}
TOPIC_NAME_BYTES = 200
# With these, a request is valid enough to create its state, and does not wait.
USUAL: Value = {"SessionTimeoutMs": 300_000, "RebalanceTimeoutMs": 1, "TransactionTimeoutMs": 60_000, "TimeoutMs": 1000, "Acks": 1,
                "ProtocolType": "consumer", "NumPartitions": 1, "ReplicationFactor": 1, "MaxBytes": 1000, "PartitionMaxBytes": 1000,
                "MaxRecords": 1, "BatchSize": 1, "SessionEpoch": 0, "Assignments": [], "Configs": [], "TopicPartitions": [], "ActiveTasks": [],
                "StandbyTasks": [], "WarmupTasks": [], "SourceTopicRegex": [], "StateChangelogTopics": [], "RepartitionSinkTopics": [],
                "RepartitionSourceTopics": [], "CopartitionGroups": [], "AcknowledgementBatches": [], "ForgottenTopicsData": [],
                "AllowAutoTopicCreation": False, "Host": "127.0.0.1",
                # Without filters, a listing has all that the crowd has created.
                "StatesFilter": [], "TypesFilter": [], "StateFilters": [], "ProducerIdFilters": [], "ResourceTypes": [], "Components": []}
GROUP_CONFIG: Value = {"ResourceType": 32, "Configs": [{"Name": "consumer.session.timeout.ms", "Value": "50000"}]}
OF_ONE_API: dict[str, Value] = {
    "JoinGroup": {"MemberId": ""}, "OffsetCommit": {"MemberId": ""}, "TxnOffsetCommit": {"MemberId": ""}, "Produce": {"TransactionalId": None},
    "GetTelemetrySubscriptions": {"ClientInstanceId": bytes(16)}, "AlterConfigs": GROUP_CONFIG, "IncrementalAlterConfigs": GROUP_CONFIG,
    "CreateAcls": {"ResourceType": 3, "Principal": "User:crowd", "Operation": 3, "PermissionType": 3},
    "AlterClientQuotas": {"EntityType": "client-id", "Key": "producer_byte_rate", "Value": 1e9},
    "AlterUserScramCredentials": {"Deletions": [], "Mechanism": 1, "Iterations": 4096, "SaltedPassword": bytes(32)},
    "DescribeAcls": {"ResourceTypeFilter": 1, "PatternTypeFilter": 1, "Operation": 1, "PermissionType": 1},
    "DeleteTopics": {"TopicId": bytes(16)}}
NULLABLE_BUT_NEEDED = {"TransactionalId", "GroupId", "MemberId", "ProcessId", "SubscribedTopicNames", "Topology", "Records", "Topics", "Name",
                       "EntityName", "CommittedMetadata"}


def gauge_sum(metrics: str, name: str) -> float:
    values = re.findall(rf"\n{name}(?:{{.*}})? (.+)", metrics)
    assert values, f"the metric {name} is missing"
    return sum(map(float, values))


def allocated_bytes(http_port: int, without_kinds: str) -> float:
    """What a node has allocated outside the parts that have a share, such as its caches, and outside the kinds of state that match."""
    metrics = get(http_port, "/metrics")[1]
    return (gauge_sum(metrics, "highwater_allocator_allocated_bytes") - gauge_sum(metrics, "highwater_memory_used_bytes")
            - gauge_sum(metrics, f'highwater_memory_state_bytes{{kind="{without_kinds}"}}'))


def skip_response(speaker: Speaker) -> None:
    left = int.from_bytes(speaker.read(4))
    while left > 0:
        left -= len(speaker.read(min(left, 1 << 16)))


def topic_id_of(port: int, topic: str) -> bytes:
    with closing(Speaker(port)) as speaker:
        found: bytes = speaker.call(METADATA, 12, {"Topics": [{"Name": topic}]})["Topics"][0]["TopicId"]
    return found


class RequestCrowd:
    def __init__(self, port: int, topic: tuple[str, bytes], seed: int, name_bytes: int = 200) -> None:
        """`port` is a broker's or a controller's. `topic` has a name and an id, and a partition 0. Seed 0 draws no versions and groups."""
        self.port, (self.topic, self.topic_id), self.random, self.name_bytes = port, topic, random.Random(seed), name_bytes
        with closing(Speaker(port)) as speaker:
            served = speaker.call(API_VERSIONS, 0, {})["ApiKeys"]
        self.versions: dict[int, int] = {}
        self.shared_groups: dict[str, str] = {}
        for one in (one for one in served if one["ApiKey"] in apis()):
            api = apis()[one["ApiKey"]]
            highest = min(one["MaxVersion"], api.request.versions.highest)
            lowest = max(one["MinVersion"], api.request.versions.lowest)
            self.versions[one["ApiKey"]] = self.random.choice([highest, self.random.randint(lowest, highest)]) if seed else highest
            if seed and self.random.random() < 0.3:
                self.shared_groups[api.name] = self.new_name()

    def keys(self) -> Iterator[int]:
        """Every request type once, in the seed's order."""
        yield from self.random.sample(sorted(self.versions), len(self.versions))

    def new_name(self) -> str:
        return self.random.randbytes(self.name_bytes // 2).hex()

    def text(self, api: str, struct: Any, field: Any) -> str:
        if field.name in TOPIC_FIELDS or field.name == "TopicNames" or (field.name == "Name" and "Topic" in struct.name):
            return self.new_name()[:TOPIC_NAME_BYTES] if api in NAME_NEW_TOPICS else self.topic
        return self.shared_groups[api] if field.name == "GroupId" and api in self.shared_groups else self.new_name()

    def scalar(self, api: str, struct: Any, field: Any) -> Any:
        if field.type == "string":
            return self.text(api, struct, field)
        if field.type == "uuid":
            return self.topic_id if field.name == "TopicId" and api not in NAME_NEW_TOPICS else self.random.randbytes(16)
        if field.type == "records":
            return record_batch([b"v"], producer=(self.random.randrange(1 << 40), 0, 0))
        if field.type == "bytes":
            return subscription([self.topic])
        if field.name in NODE_FIELDS:
            return self.random.randrange(1000, 1 << 30)
        if field.name == "Port":
            return self.port
        return 0 if field.is_array else default_of(field)

    def filled(self, api: str, struct: Any, version: int) -> Value:
        value: Value = {}
        fixed = USUAL | OF_ONE_API.get(api, {})
        for field in struct.fields:
            if not has(field.untagged, version):
                continue
            if field.name in fixed:
                value[field.name] = fixed[field.name]
            elif has(field.nullable, version) and field.name not in NULLABLE_BUT_NEEDED:
                value[field.name] = None
            else:
                one = self.filled(api, field.struct, version) if field.struct is not None else self.scalar(api, struct, field)
                value[field.name] = [one] if field.is_array else one
        return value

    def repeat(self, key: int, times: int, seconds: float = math.inf) -> None:
        """On several new connections at once, each with a new client id. The node may close them. None is sent after so many seconds."""
        api, version, deadline = apis()[key], self.versions[key], time.monotonic() + seconds
        with ExitStack() as stack:
            speakers = [stack.enter_context(closing(Speaker(self.port, self.new_name()))) for _ in range(min(times, CONNECTIONS))]
            while times > 0 and speakers and time.monotonic() < deadline:
                asked, speakers = speakers[:times], []
                times -= len(asked)
                for speaker in asked:
                    with suppress(ConnectionError):
                        speaker.send(key, version, self.filled(api.name, api.request.body, version))
                for speaker in asked:
                    with suppress(ConnectionError):
                        skip_response(speaker)
                        speakers.append(speaker)

    def grows(self, key: int, measure: Callable[[], float]) -> bool:
        """A bounded table fills once, and background work comes and goes. A leak grows in every round."""
        before = measure()
        for _ in range(ROUNDS):
            self.repeat(key, REPEATS)
            if (after := measure()) - before < REPEATS * LEAKED_BYTES_MIN:
                return False
            before = after
        return True
