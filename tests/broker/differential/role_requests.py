"""The requests whose response depends on a node's role, and the APIs for which it does not.

Each request holds the fields of all its versions; the encoder takes those that a version has."""

from dataclasses import dataclass, field

from tests.harness.wire.group_client import SESSION_MS, Value, subscription
from tests.harness.wire.kafka_wire import record_batch
from tests.harness.wire.txn_client import transactional_batch

OFFSETS, TRANSACTIONS, SHARE_STATE = STATE_TOPICS = ("__consumer_offsets", "__transaction_state", "__share_group_state")
LONG_MS = 600_000  # no request times out
CONSUMER, DEBUGGING_REPLICA = -1, -2
RECORDS = 8  # in each new topic

# By listener. These are answered from the metadata, the configuration or the connection.
INDEPENDENT = {
    "broker": {"ApiVersions", "DescribeAcls", "DescribeClientQuotas", "DescribeCluster", "DescribeConfigs", "DescribeDelegationToken",
               "DescribeUserScramCredentials", "GetTelemetrySubscriptions", "ListConfigResources", "PushTelemetry", "SaslAuthenticate", "SaslHandshake"},
    "controller": {"ApiVersions", "DescribeAcls", "DescribeConfigs", "DescribeDelegationToken", "DescribeUserScramCredentials", "SaslAuthenticate",
                   "SaslHandshake"},
}
# Every broker passes these to the active controller.
FORWARDED = {"AddRaftVoter", "AlterClientQuotas", "AlterConfigs", "AlterPartitionReassignments", "AlterUserScramCredentials", "CreateAcls",
             "CreateDelegationToken", "CreatePartitions", "CreateTopics", "DeleteAcls", "DeleteTopics", "DescribeQuorum", "ElectLeaders",
             "ExpireDelegationToken", "IncrementalAlterConfigs", "ListPartitionReassignments", "RemoveRaftVoter", "RenewDelegationToken",
             "UnregisterBroker", "UnregisterController", "UpdateFeatures"}
# On a controller's listener, these take part in elections, or need an authorizer or a login. Apache cannot encode its refusal of FetchSnapshot.
NOT_COMPARED = {"BeginQuorumEpoch", "EndQuorumEpoch", "Vote", "CreateAcls", "DeleteAcls", "CreateDelegationToken", "ExpireDelegationToken",
                "RenewDelegationToken", "FetchSnapshot"}

Requests = dict[str, Value]  # by the API's name, which may be followed by a comma and the variant


@dataclass
class Topic:
    """It has one partition."""

    name: str
    id: bytes

    def having(self, **partition: object) -> list[Value]:
        """A request's list of topics, under all names that the APIs have for its fields."""
        return [{"Name": self.name, "Topic": self.name, "TopicName": self.name, "TopicId": self.id, "Partitions": [partition],
                 "PartitionData": [partition], "PartitionIndexes": [0]}]

    def indexes(self) -> list[Value]:
        return [self.having()[0] | {"Partitions": [0]}]


@dataclass
class ClientState:
    """What the clients of one topic have learned, as fields of their requests."""

    topic: Topic
    transaction: Value
    members: dict[str, Value] = field(default_factory=dict)  # by group type


def produce(topic: Topic, transaction: Value | None = None, sequence: int = 0) -> Value:
    batch = transactional_batch([b"x"], (transaction["ProducerId"], transaction["ProducerEpoch"]), sequence) if transaction else record_batch([b"x"])
    return {"TransactionalId": None, "Acks": -1, "TimeoutMs": LONG_MS, "TopicData": topic.having(Records=batch)} | (transaction or {})


def fetch(topic: Topic, epoch: int, offset: int = 0, replica: int = CONSUMER) -> Value:
    return {"ReplicaId": replica, "ReplicaState": {"ReplicaId": replica}, "MinBytes": 1,
            "Topics": topic.having(CurrentLeaderEpoch=epoch, FetchOffset=offset, PartitionMaxBytes=1 << 20)}


def list_offsets(topic: Topic, epoch: int = -1, replica: int = CONSUMER) -> Value:
    return {"ReplicaId": replica, "TimeoutMs": LONG_MS, "Topics": topic.having(CurrentLeaderEpoch=epoch, Timestamp=-1)}


def share_fetch(topic: Topic, group: str, member: str) -> Value:
    return {"GroupId": group, "MemberId": member, "MinBytes": 1, "MaxRecords": 1, "BatchSize": 1, "Topics": topic.having()}


def join(group: str) -> Value:
    return {"GroupId": group, "SessionTimeoutMs": SESSION_MS, "RebalanceTimeoutMs": SESSION_MS, "ProtocolType": "consumer", "ProtocolName": "range",
            "Protocols": [{"Name": "range", "Metadata": subscription([])}]}


def add_partitions(topic: Topic, transaction: Value, verify_only: bool = False) -> Value:
    fields = transaction | {"Topics": topic.indexes(), "VerifyOnly": verify_only}
    return {"Transactions": [fields]} | {f"V3AndBelow{name}": value for name, value in fields.items()}


def partition_requests(state: ClientState, log_dir: str, follower: int) -> Requests:
    """For a topic in leader epoch 1."""
    topic = state.topic
    requests = {
        "Produce": produce(topic),
        "Produce, acks=1": produce(topic) | {"Acks": 1},
        "Produce, transactional": produce(topic, state.transaction, 1),
        "Fetch, read_committed": fetch(topic, -1) | {"IsolationLevel": 1},
        "Fetch, beyond the end": fetch(topic, -1, 1000),
        "ListOffsets, debugging": list_offsets(topic, replica=DEBUGGING_REPLICA),
        "DeleteRecords": {"Topics": topic.having(Offset=1), "TimeoutMs": LONG_MS},
        "DescribeProducers": {"Topics": topic.indexes()},
        "DescribeLogDirs": {"Topics": topic.indexes()},
        "AlterReplicaLogDirs": {"Dirs": [{"Path": log_dir, "Topics": topic.indexes()}]},
        "Metadata": {"Topics": [{"Name": topic.name}]},
        "DescribeTopicPartitions": {"Topics": [{"Name": topic.name}]},
        "WriteTxnMarkers": {"Markers": [state.transaction | {"Topics": topic.indexes()}]},
    }
    for name, epoch in {"no epoch": -1, "old epoch": 0, "current epoch": 1, "future epoch": 9}.items():
        requests |= {f"Fetch, {name}": fetch(topic, epoch),
                     f"Fetch, follower, {name}": fetch(topic, epoch, replica=follower),
                     f"ListOffsets, {name}": list_offsets(topic, epoch),
                     f"OffsetForLeaderEpoch, {name}": {"ReplicaId": CONSUMER, "Topics": topic.having(CurrentLeaderEpoch=epoch)}}
    return requests


def group_requests(state: ClientState) -> Requests:
    classic, consumer, share, streams = (state.members[kind] for kind in ("classic", "consumer", "share", "streams"))
    group, topic = classic["GroupId"], state.topic
    commit = classic | {"GenerationIdOrMemberEpoch": classic["GenerationId"], "Topics": topic.having(CommittedOffset=1)}
    some, every = {"GroupId": group, "Topics": topic.indexes()}, {"GroupId": group, "Topics": None}
    return {
        "FindCoordinator, group": {"Key": group, "CoordinatorKeys": [group]},
        "JoinGroup": classic,
        "JoinGroup, new member": join(group),
        "SyncGroup": classic,
        "Heartbeat": classic,
        "LeaveGroup": classic | {"Members": [classic]},
        "OffsetCommit": commit,
        "TxnOffsetCommit": commit | state.transaction,
        "WriteTxnMarkers, offsets": {"Markers": [state.transaction | {"Topics": [{"Name": OFFSETS, "PartitionIndexes": [0]}]}]},
        "OffsetFetch": some | {"Groups": [some]},
        "OffsetFetch, all stable": some | {"Groups": [every], "RequireStable": True},
        "OffsetDelete": commit,
        "DescribeGroups": {"Groups": [group], "IncludeAuthorizedOperations": True},
        "ListGroups": {},
        "DeleteGroups": {"GroupsNames": [group]},
        "ConsumerGroupHeartbeat": consumer,
        "ConsumerGroupHeartbeat, leaving": consumer | {"MemberEpoch": -1},
        "ConsumerGroupDescribe": {"GroupIds": [consumer["GroupId"]], "IncludeAuthorizedOperations": True},
        "ShareGroupHeartbeat": share,
        "ShareGroupDescribe": {"GroupIds": [share["GroupId"]], "IncludeAuthorizedOperations": True},
        "DescribeShareGroupOffsets, all": {"Groups": [share | {"Topics": None}]},
        "AlterShareGroupOffsets": share | {"Topics": topic.having()},
        "DeleteShareGroupOffsets": share | {"Topics": topic.having()},
        "StreamsGroupHeartbeat": streams,
        "StreamsGroupDescribe": {"GroupIds": [streams["GroupId"]], "IncludeAuthorizedOperations": True},
        "StreamsGroupTopologyDescriptionUpdate": streams,
    }


def transaction_requests(state: ClientState) -> Requests:
    transaction, name = state.transaction, state.transaction["TransactionalId"]
    return {
        "FindCoordinator, transaction": {"KeyType": 1, "Key": name, "CoordinatorKeys": [name]},
        "InitProducerId": transaction | {"TransactionTimeoutMs": LONG_MS},
        "AddPartitionsToTxn": add_partitions(state.topic, transaction),
        "AddPartitionsToTxn, verification": add_partitions(state.topic, transaction, verify_only=True),
        "AddOffsetsToTxn": transaction | {"GroupId": "any"},
        "EndTxn, commit": transaction | {"Committed": True},
        "EndTxn, abort": transaction,
        "DescribeTransactions": {"TransactionalIds": [name]},
        "ListTransactions": {},
    }


def share_state_requests(state: ClientState) -> Requests:
    names = ("InitializeShareGroupState", "ReadShareGroupState", "WriteShareGroupState", "DeleteShareGroupState", "ReadShareGroupStateSummary")
    return dict.fromkeys(names, state.members["share"] | {"Topics": state.topic.having(StateEpoch=9, LeaderEpoch=1)})


def controller_requests(topic: Topic, cluster_id: str, forwarded: bytes) -> Requests:
    """`forwarded` is a request for the envelope."""
    node = {"ClusterId": cluster_id, "BrokerId": 9, "ControllerId": 9, "VoterId": 9, "IncarnationId": b"i" * 16, "VoterDirectoryId": b"d" * 16,
            "Listeners": [{"Name": "CONTROLLER", "Host": "127.0.0.1", "Port": 1}], "TimeoutMs": LONG_MS, "timeoutMs": LONG_MS}
    log = Topic("__cluster_metadata", bytes(15) + b"\1")
    configs = {"Resources": [{"ResourceType": 2, "ResourceName": topic.name, "Configs": [{"Name": "retention.ms", "Value": "-1"}]}]}
    requests: Requests = {
        "AlterClientQuotas": {"Entries": [{"Entity": [{"EntityType": "user", "EntityName": "u"}], "Ops": [{"Key": "producer_byte_rate", "Value": 9}]}]},
        "AlterConfigs": configs,
        "IncrementalAlterConfigs": configs,
        "AlterPartition": {"Topics": topic.having()},
        "AlterPartitionReassignments": {"Topics": topic.having(Replicas=[1])},
        "ListPartitionReassignments": {"Topics": topic.indexes()},
        "AlterUserScramCredentials": {"Deletions": [{"Name": "u", "Mechanism": 1}]},
        "CreatePartitions": {"Topics": [{"Name": topic.name, "Count": 2, "Assignments": None}]},
        "CreateTopics": {"Topics": [{"Name": "new", "NumPartitions": 1, "ReplicationFactor": 1}]},
        "DeleteTopics": {"TopicNames": [topic.name], "Topics": [{"Name": topic.name}]},
        "DescribeCluster": {"EndpointType": 2},
        "DescribeQuorum": {"Topics": log.having()},
        "ElectLeaders": {"TopicPartitions": topic.indexes()},
        "Envelope": {"RequestData": forwarded, "RequestPrincipal": b"\0\0\5User\2u\0\0", "ClientHostAddress": bytes([127, 0, 0, 1])},
        "Fetch": fetch(log, 0) | {"Topics": log.having(CurrentLeaderEpoch=0, LastFetchedEpoch=0)},
        "UpdateFeatures": {"FeatureUpdates": [{"Feature": "group.version", "MaxVersionLevel": 1}]},
    }
    about_node = ("AddRaftVoter", "AllocateProducerIds", "AssignReplicasToDirs", "BrokerHeartbeat", "BrokerRegistration", "ControllerRegistration",
                  "RemoveRaftVoter", "UnregisterBroker", "UnregisterController", "UpdateRaftVoter")
    return {name: node | fields for name, fields in requests.items()} | dict.fromkeys(about_node, node)
