"""Every API with the rights it needs, checked from outside against a broker and a controller of either implementation.

Each case is sent in every version: with all rights but one, for each right; with none; and with exactly those listed."""

import itertools
import struct
from collections.abc import Iterator
from contextlib import closing
from typing import Any, NamedTuple

from tests.harness.clusters import CONTROLLER, Cluster
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import (
    ANY_ACL,
    DENY,
    EVERYTHING,
    SETTINGS,
    Kind,
    Op,
    Right,
    acl_count,
    create_acls,
    errors,
    fields,
    lock_down,
    on_cluster,
    produce_request,
    succeed,
    topics_request,
)
from tests.harness.wire.group_client import Speaker, Value, apis
from tests.harness.wire.group_members import StreamsMember, counting_topology, start_offsets
from tests.harness.wire.kafka_wire import crc32c, record_batch

CLUSTER_SETTINGS = SETTINGS | {
    "offsets.topic.replication.factor": "1", "offsets.topic.num.partitions": "1", "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1", "transaction.state.log.num.partitions": "1",
    "share.coordinator.state.topic.replication.factor": "1", "share.coordinator.state.topic.min.isr": "1",
    "share.coordinator.state.topic.num.partitions": "1"}
TOPIC, GROUP, TRANSACTION = HIDDEN = "secret-topic", "secret-group", "secret-transaction"
SHARE_GROUP = "shared"
DENIED = {Kind.TOPIC: 29, Kind.GROUP: 30, Kind.CLUSTER: 31, Kind.TRANSACTIONAL_ID: 53}
# These need no right. Delegation tokens need a login: their matrix is in tests/broker/blackbox/security/token_rights_test.py.
NOT_IN_MATRIX = {"ApiVersions", "SaslHandshake", "SaslAuthenticate", "GetTelemetrySubscriptions", "PushTelemetry",
                 "CreateDelegationToken", "RenewDelegationToken", "ExpireDelegationToken", "DescribeDelegationToken"}


class Case(NamedTuple):
    api: str
    request: Value
    needs: list[Right | list[Right]]  # of a list, any one is enough, and the first decides the error code
    versions: range = range(100)
    listener: str | None = None
    code: int | None = None  # where it is not that of the resource type; 0 for a listing that is filtered


def topic(operation: Op, name: str = TOPIC) -> Right:
    return Right(operation, Kind.TOPIC, name)


def group(operation: Op, name: str = GROUP) -> Right:
    return Right(operation, Kind.GROUP, name)


def transaction(operation: Op) -> Right:
    return Right(operation, Kind.TRANSACTIONAL_ID, TRANSACTION)


def topics(topic_id: bytes, partition: Value | int) -> list[Value]:
    """Partition 0 of the topic under all field names that requests use; the encoder takes those of its version."""
    return [{"Name": TOPIC, "Topic": TOPIC, "TopicId": topic_id, "Partitions": [partition], "PartitionData": [partition], "PartitionIndexes": [0]}]


def log_cases(topic_id: bytes) -> Iterator[Case]:
    whole = {"Topics": topics(topic_id, {"PartitionMaxBytes": 1000, "Timestamp": -1, "Offset": 1}), "ReplicaId": -1}
    produce = {"Acks": 1, "TimeoutMs": 1000, "TopicData": topics(topic_id, {"Records": record_batch([b"x"])})}
    batch = record_batch([b"x"], producer=(77, 0, 0))
    tail = struct.pack(">h", 0x10) + batch[23:]
    transactional = topics(topic_id, {"Records": batch[:17] + struct.pack(">I", crc32c(tail)) + tail})
    yield Case("Produce", produce, [topic(Op.WRITE)], range(3, 100))
    yield Case("Produce", produce | {"TransactionalId": TRANSACTION, "TopicData": transactional}, [topic(Op.WRITE), transaction(Op.WRITE)], range(3, 100))
    yield Case("Fetch", whole, [topic(Op.READ)], listener="broker")
    yield Case("Fetch", whole | {"ReplicaId": 9, "ReplicaState": {"ReplicaId": 9}}, [on_cluster(Op.CLUSTER_ACTION)], listener="broker", code=29)
    yield Case("ListOffsets", whole, [topic(Op.DESCRIBE)])
    yield Case("DeleteRecords", whole, [topic(Op.DELETE)])
    yield Case("OffsetForLeaderEpoch", whole, [[topic(Op.DESCRIBE), on_cluster(Op.CLUSTER_ACTION)]])
    yield Case("DescribeProducers", whole, [topic(Op.READ)])
    yield Case("DescribeTopicPartitions", whole, [topic(Op.DESCRIBE)])
    yield Case("DescribeTopicPartitions", {}, [topic(Op.DESCRIBE)], code=0)
    yield Case("Metadata", {"Topics": [{"Name": TOPIC}]}, [topic(Op.DESCRIBE)])
    yield Case("Metadata", {"Topics": [{"Name": None, "TopicId": topic_id}]}, [topic(Op.DESCRIBE)], range(12, 100))
    yield Case("Metadata", {"Topics": None}, [topic(Op.DESCRIBE)], range(1, 100), code=0)
    yield Case("Metadata", {"Topics": [{"Name": "auto"}]}, [topic(Op.DESCRIBE, "auto"), [topic(Op.CREATE, "auto"), on_cluster(Op.CREATE)]])


def group_cases(topic_id: bytes) -> Iterator[Case]:
    member = {"GroupId": GROUP, "MemberId": "m", "Members": [{"MemberId": "m"}], "ProtocolType": "consumer", "ProtocolName": "range"}
    offsets = {"GroupId": GROUP, "Topics": topics(topic_id, {"CommittedOffset": 5})}
    all_offsets = {"GroupId": GROUP, "Topics": None}
    for api in ("JoinGroup", "Heartbeat", "LeaveGroup", "SyncGroup"):
        yield Case(api, member, [group(Op.READ)])
    yield Case("FindCoordinator", {"Key": GROUP, "CoordinatorKeys": [GROUP]}, [group(Op.DESCRIBE)])
    yield Case("OffsetCommit", offsets, [group(Op.READ), topic(Op.READ)])
    yield Case("OffsetFetch", offsets | {"Groups": [offsets]}, [group(Op.DESCRIBE), topic(Op.DESCRIBE)])
    yield Case("OffsetFetch", all_offsets | {"Groups": [all_offsets]}, [group(Op.DESCRIBE)], range(2, 100))
    yield Case("DescribeGroups", {"Groups": [GROUP]}, [group(Op.DESCRIBE)])
    yield Case("ListGroups", {}, [[group(Op.DESCRIBE), on_cluster(Op.DESCRIBE)]], code=0)
    yield Case("ConsumerGroupDescribe", {"GroupIds": [GROUP]}, [group(Op.DESCRIBE)])
    yield Case("ConsumerGroupHeartbeat", member | {"MemberEpoch": 5, "SubscribedTopicNames": [TOPIC]}, [group(Op.READ), topic(Op.DESCRIBE)])
    yield Case("ShareGroupHeartbeat", member | {"MemberEpoch": 5, "SubscribedTopicNames": [TOPIC]}, [group(Op.READ), topic(Op.DESCRIBE)])
    yield Case("ShareGroupDescribe", {"GroupIds": [GROUP]}, [group(Op.DESCRIBE)])
    # The rights are checked before the epoch.
    streams = StreamsMember(GROUP, "m", counting_topology(TOPIC, "app")).request() | {"MemberEpoch": 5}
    yield Case("StreamsGroupHeartbeat", streams, [group(Op.READ), *(topic(Op.DESCRIBE, name) for name in (TOPIC, "app-repartition", "app-changelog"))])
    yield Case("StreamsGroupDescribe", {"GroupIds": [GROUP]}, [group(Op.DESCRIBE)])
    yield Case("StreamsGroupTopologyDescriptionUpdate", {"GroupId": GROUP, "MemberId": "m", "TopologyDescription": {}}, [group(Op.READ)])
    shared = {"GroupId": SHARE_GROUP, "Topics": [{"TopicName": TOPIC, "Partitions": [0]}]}
    yield Case("DescribeShareGroupOffsets", {"Groups": [shared]}, [group(Op.DESCRIBE, SHARE_GROUP), topic(Op.DESCRIBE)])
    yield Case("AlterShareGroupOffsets", start_offsets(SHARE_GROUP, TOPIC, {0: 1}), [group(Op.READ, SHARE_GROUP), topic(Op.READ)])
    yield Case("DeleteShareGroupOffsets", shared, [group(Op.DELETE, SHARE_GROUP), topic(Op.READ)])
    yield Case("OffsetDelete", offsets, [group(Op.DELETE), topic(Op.READ)])
    yield Case("DeleteGroups", {"GroupsNames": [GROUP]}, [group(Op.DELETE)])


def transaction_cases(topic_id: bytes) -> Iterator[Case]:
    writer = {"TransactionalId": TRANSACTION, "ProducerId": 77, "GroupId": GROUP}
    writes = transaction(Op.WRITE)
    yield Case("FindCoordinator", {"KeyType": 1, "Key": TRANSACTION, "CoordinatorKeys": [TRANSACTION]}, [transaction(Op.DESCRIBE)], range(1, 100))
    yield Case("InitProducerId", {"TransactionalId": None}, [[on_cluster(Op.IDEMPOTENT_WRITE), topic(Op.WRITE), topic(Op.WRITE, "*")]])
    yield Case("InitProducerId", {"TransactionalId": TRANSACTION, "TransactionTimeoutMs": 1000}, [writes])
    yield Case("AddPartitionsToTxn", {"V3AndBelowTransactionalId": TRANSACTION, "V3AndBelowProducerId": 77, "V3AndBelowTopics": topics(topic_id, 0)},
               [writes, topic(Op.WRITE)], range(4))
    yield Case("AddPartitionsToTxn", {"Transactions": [writer | {"Topics": topics(topic_id, 0)}]}, [on_cluster(Op.CLUSTER_ACTION)], range(4, 100))
    yield Case("AddOffsetsToTxn", writer, [writes, group(Op.READ)])
    yield Case("TxnOffsetCommit", writer | {"Topics": topics(topic_id, {})}, [writes, group(Op.READ), topic(Op.READ)])
    yield Case("EndTxn", writer, [writes])
    yield Case("WriteTxnMarkers", {"Markers": [writer | {"Topics": topics(topic_id, 0)}]}, [[on_cluster(Op.ALTER), on_cluster(Op.CLUSTER_ACTION)]])
    yield Case("DescribeTransactions", {"TransactionalIds": [TRANSACTION]}, [transaction(Op.DESCRIBE)])
    yield Case("ListTransactions", {}, [transaction(Op.DESCRIBE)], code=0)


def share_state_cases(topic_id: bytes) -> Iterator[Case]:
    for api in ("InitializeShareGroupState", "ReadShareGroupState", "WriteShareGroupState", "ReadShareGroupStateSummary", "DeleteShareGroupState"):
        yield Case(api, {"GroupId": "state", "Topics": topics(topic_id, {})}, [on_cluster(Op.CLUSTER_ACTION)])


def share_partition_cases(topic_id: bytes) -> Iterator[Case]:
    member = {"GroupId": GROUP, "MemberId": "m"}
    yield Case("ShareFetch", member | {"Topics": topics(topic_id, {})}, [group(Op.READ), topic(Op.READ)])
    # A member without a session gets no further than its group. tests/broker/blackbox/groups/share_fetch_test.py covers the right on the topic.
    yield Case("ShareAcknowledge", member | {"Topics": topics(topic_id, {})}, [group(Op.READ)])


def config_cases() -> Iterator[Case]:
    for kind, name, key, right in ((2, TOPIC, "retention.ms", topic), (32, GROUP, "consumer.session.timeout.ms", group),
                                   (4, "", "max.connections", on_cluster), (16, "metrics", "interval.ms", on_cluster)):
        request = {"Resources": [{"ResourceType": kind, "ResourceName": name, "ConfigurationKeys": [key], "Configs": [{"Name": key, "Value": "50000"}]}]}
        yield Case("DescribeConfigs", request, [right(Op.DESCRIBE_CONFIGS)])
        yield Case("AlterConfigs", request, [right(Op.ALTER_CONFIGS)])
        yield Case("IncrementalAlterConfigs", request, [right(Op.ALTER_CONFIGS)])
    for listener, node, operation in (("broker", 1, Op.ALTER_CONFIGS), ("controller", CONTROLLER, Op.CLUSTER_ACTION)):
        logger = {"ResourceType": 8, "ResourceName": str(node), "Configs": [{"Name": "root", "Value": "INFO"}]}
        yield Case("IncrementalAlterConfigs", {"Resources": [logger]}, [on_cluster(operation)], listener=listener)


def cluster_cases(topic_id: bytes) -> Iterator[Case]:
    # A foreign cluster id and an unknown node keep the permitted requests from disturbing the cluster.
    foreign = {"ClusterId": "foreign", "BrokerId": 9, "ControllerId": 9, "VoterId": 9, "TimeoutMs": 60_000,
               "Topics": [{"TopicName": "__cluster_metadata", "Name": "__cluster_metadata", "Topic": "__cluster_metadata", "Partitions": [{}]}]}
    for api in ("Fetch", "Vote", "BeginQuorumEpoch", "EndQuorumEpoch", "FetchSnapshot", "AlterPartition", "Envelope", "BrokerRegistration",
                "BrokerHeartbeat", "AllocateProducerIds", "ControllerRegistration", "AssignReplicasToDirs", "UpdateRaftVoter"):
        yield Case(api, foreign, [on_cluster(Op.CLUSTER_ACTION)], range(12 if api == "Fetch" else 0, 100), "controller")
    alters = [on_cluster(Op.ALTER)]
    for api in ("UnregisterBroker", "UnregisterController", "AddRaftVoter", "RemoveRaftVoter", "UpdateFeatures", "AlterPartitionReassignments"):
        yield Case(api, foreign, [*alters])
    yield Case("DescribeCluster", {"EndpointType": 2}, [*alters], listener="controller")
    yield Case("DescribeCluster", {}, [], listener="broker")
    yield Case("ElectLeaders", {"TopicPartitions": topics(topic_id, 0)}, [*alters])
    yield Case("AlterReplicaLogDirs", {"Dirs": [{"Path": "/none", "Topics": topics(topic_id, 0)}]}, [*alters])
    user = {"Name": "u", "Mechanism": 1, "Iterations": 4096, "Salt": b"s", "SaltedPassword": bytes(32)}
    yield Case("AlterUserScramCredentials", {"Upsertions": [user]}, [*alters])
    yield Case("CreateAcls", {"Creations": [topic(Op.READ).acl("other")]}, [*alters])
    yield Case("DeleteAcls", {"Filters": [ANY_ACL | {"HostFilter": "unused"}]}, [*alters])
    describes = on_cluster(Op.DESCRIBE)
    yield Case("DescribeAcls", ANY_ACL | {"HostFilter": "unused"}, [describes])
    yield Case("DescribeQuorum", foreign, [describes])
    yield Case("ListPartitionReassignments", {}, [describes])
    yield Case("DescribeUserScramCredentials", {}, [describes], listener="broker")
    yield Case("DescribeLogDirs", {"Topics": None}, [describes], range(3, 100))
    yield Case("DescribeClientQuotas", {}, [on_cluster(Op.DESCRIBE_CONFIGS)])
    yield Case("ListConfigResources", {}, [on_cluster(Op.DESCRIBE_CONFIGS)])
    quota = {"Entity": [{"EntityType": "user", "EntityName": "u"}], "Ops": [{"Key": "producer_byte_rate", "Value": 1000.0}]}
    yield Case("AlterClientQuotas", {"Entries": [quota]}, [on_cluster(Op.ALTER_CONFIGS)])


def topic_cases(topic_id: bytes) -> Iterator[Case]:
    deletes = [topic(Op.DELETE), on_cluster(Op.DELETE)]
    yield Case("CreateTopics", topics_request("new"), [[topic(Op.CREATE, "new"), on_cluster(Op.CREATE)]])
    yield Case("CreatePartitions", {"Topics": [{"Name": TOPIC, "Count": 2, "Assignments": None}], "TimeoutMs": 60_000}, [topic(Op.ALTER)])
    yield Case("DeleteTopics", {"Topics": [{"TopicId": topic_id}], "TimeoutMs": 60_000}, [deletes], range(6, 100))
    yield Case("DeleteTopics", {"Topics": [{"Name": TOPIC}], "TopicNames": [TOPIC], "TimeoutMs": 60_000}, [deletes])


def choices(need: Right | list[Right]) -> list[Right]:
    return need if isinstance(need, list) else [need]


class Matrix:
    """`problems` is empty after run() if the cluster behaved."""

    def __init__(self, cluster: Cluster) -> None:
        self.ports = {"broker": cluster.nodes[1].port, "controller": cluster.nodes[CONTROLLER].port}
        self.keys = {api.name: key for key, api in apis().items()}
        self.served: dict[str, dict[int, range]] = {}
        self.cases: list[Case] = []
        self.acls = [topic(Op.READ).acl("unused")]
        self.hosts = (f"127.0.{high}.{low}" for high in range(1, 250) for low in range(1, 250))
        self.problems: list[str] = []
        self.requests = 0

    def host_with(self, allowed: list[Right], denied: list[Right]) -> str:
        host = next(self.hosts)
        self.acls += [right.acl(host) for right in allowed] + [right.acl(host, DENY) for right in denied]
        return host

    def responses(self, case: Case, host: str) -> Iterator[tuple[str, bytes, Value]]:
        key = self.keys[case.api]
        for listener, port in self.ports.items():
            if case.listener in (None, listener) and key in self.served[listener]:
                with closing(Speaker(port, source=host)) as speaker:
                    for version in (one for one in self.served[listener][key] if one in case.versions):
                        self.requests += 1
                        yield f"{case.api} v{version} at the {listener}", apis()[key].frame(version, case.request), speaker.call(key, version, case.request)

    def prepare(self, admin: Speaker) -> None:
        for listener, port in self.ports.items():
            with closing(Speaker(port)) as speaker:
                self.served[listener] = {one["ApiKey"]: range(one["MinVersion"], one["MaxVersion"] + 1) for one in speaker.call(18, 0, {})["ApiKeys"]}
        lock_down(admin)
        topic_id = succeed(admin, 19, 7, topics_request(TOPIC))["Topics"][0]["TopicId"]
        succeed(admin, 0, 9, produce_request(TOPIC, record_batch([b"first"])))
        succeed(admin, 10, 3, {"Key": GROUP})
        succeed(admin, 10, 3, {"Key": TRANSACTION, "KeyType": 1})
        succeed(admin, 8, 8, {"GroupId": GROUP, "Topics": topics(topic_id, {"CommittedOffset": 1})})
        succeed(admin, 91, 0, start_offsets(SHARE_GROUP, TOPIC, {0: 0}))
        succeed(admin, 22, 4, {"TransactionalId": TRANSACTION, "TransactionTimeoutMs": 60_000})
        self.cases = [*log_cases(topic_id), *group_cases(topic_id), *transaction_cases(topic_id), *config_cases(), *cluster_cases(topic_id),
                      *share_state_cases(topic_id), *share_partition_cases(topic_id), *topic_cases(topic_id)]

    def state(self, admin: Speaker) -> list[Any]:
        """Everything that a case could change."""
        configs = [case.request["Resources"][0] for case in self.cases if case.api == "DescribeConfigs"]
        ends = [admin.call(2, 5, {"ReplicaId": -1, "Topics": topics(bytes(16), {"Timestamp": end})}) for end in (-1, -2)]
        return [acl_count(admin), admin.call(75, 0, {}), ends, admin.call(32, 4, {"Resources": configs}), admin.call(48, 1, {}), admin.call(50, 0, {}),
                admin.call(9, 7, {"GroupId": GROUP, "Topics": None}), admin.call(15, 5, {"Groups": [GROUP]}),
                admin.call(90, 1, {"Groups": [{"GroupId": SHARE_GROUP, "Topics": None}]}),
                admin.call(65, 0, {"TransactionalIds": [TRANSACTION]})]

    def check_withheld(self, case: Case, right: Right, host: str) -> None:
        expected = {DENIED[right.kind] if case.code is None else case.code} - {0}
        for where, _, response in self.responses(case, host):
            if errors(response) != expected or any(fields(response, "Records")) or (case.code == 0 and right.name in str(response)):
                self.problems.append(f"{where} without {right}: expected {expected}, got {response}")

    def check_hidden_names(self, case: Case, host: str) -> None:
        for where, request, response in self.responses(case, host):
            if any(name in str(response) and name.encode() not in request for name in HIDDEN):
                self.problems.append(f"{where} reveals a name: {response}")

    def check_granted(self, case: Case, rights: tuple[Right, ...], host: str) -> None:
        for where, _, response in self.responses(case, host):
            if errors(response) & set(DENIED.values()) or (case.code == 0 and choices(case.needs[0])[0].name not in str(response)):
                self.problems.append(f"{where} is denied despite {rights}: {response}")

    def run(self) -> None:
        with closing(Speaker(self.ports["broker"])) as admin, closing(Speaker(self.ports["controller"])) as controller:
            self.prepare(admin)
            withheld = [(case, choices(need)[0], self.host_with(EVERYTHING, choices(need))) for case in self.cases for need in case.needs]
            granted = [(case, rights, self.host_with(list(rights), [])) for case in self.cases for rights in itertools.product(*map(choices, case.needs))]
            create_acls(admin, self.acls)
            until(PATIENCE, "the controller applying the ACLs", lambda: acl_count(controller) == acl_count(admin))
            before = self.state(admin)
            for case, right, host in withheld:
                self.check_withheld(case, right, host)
            for case in self.cases:
                self.check_hidden_names(case, self.host_with([], []))
            self.problems += [f"denied requests changed {old} to {new}" for old, new in zip(before, self.state(admin), strict=True) if old != new]
            for case, rights, host in granted:
                self.check_granted(case, rights, host)

    def missing_apis(self) -> set[str]:
        """Advertised APIs without a case."""
        return {apis()[key].name for served in self.served.values() for key in served} - {case.api for case in self.cases} - NOT_IN_MATRIX
