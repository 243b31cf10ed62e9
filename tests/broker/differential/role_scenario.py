"""Moves the roles of a cluster of either kind, and collects what their former holder responds on connections that stay open."""

import signal
from base64 import urlsafe_b64decode
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing

from tests.broker.differential import role_requests as requests
from tests.broker.differential.role_requests import LONG_MS, OFFSETS, RECORDS, SHARE_STATE, STATE_TOPICS, TRANSACTIONS, ClientState, Requests, Topic
from tests.broker.differential.role_responses import Responses, normalize
from tests.harness.clusters import Cluster, placements_on
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import errors, fields, succeed
from tests.harness.wire.group_client import Speaker, Value
from tests.harness.wire.group_members import ShareMember, StreamsMember
from tests.harness.wire.sasl_client import APIS
from tests.harness.wire.share_session import ACCEPT, acquired_in

# Nodes 1 and 2 are also the voters. Writes wait for SLOW while it is frozen.
FORMER, SUCCESSOR, SLOW = ALL = [1, 2, 3]
SETTINGS = {
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "share.coordinator.state.topic.num.partitions": 1,
    "group.initial.rebalance.delay.ms": 0,
    "group.share.assignment.interval.ms": 0,
    "replica.fetch.backoff.ms": 20,
    "replica.fetch.wait.max.ms": 100,
    # Only the scenario moves a role or ends a wait. These timers would end the waits for SLOW, which are its subject.
    "auto.leader.rebalance.enable": "false",
    "broker.session.timeout.ms": LONG_MS,
    "replica.lag.time.max.ms": LONG_MS,
    "offsets.commit.timeout.ms": LONG_MS,
    "share.coordinator.write.timeout.ms": LONG_MS,
    "group.share.max.record.lock.duration.ms": LONG_MS,
    "group.share.record.lock.duration.ms": LONG_MS,
    "highwater.follower.silence.max.ms": 0,
    # Several cores learn of a move at different times, so a leader hint could be either one.
    "highwater.cores": 1,
}
Pending = tuple[str, int, Speaker]  # request, version, connection
Prepared = tuple[str, int, Speaker, Value]


def api_of(request: str) -> str:
    return request.partition(",")[0]


def key_of(request: str) -> int:
    return int(APIS[api_of(request)].key)


def served_by(connection: Speaker) -> dict[str, range]:
    names = {api.key: name for name, api in APIS.items()}
    served = {names.get(one["ApiKey"], str(one["ApiKey"])): range(one["MinVersion"], one["MaxVersion"] + 1)
              for one in connection.call(key_of("ApiVersions"), 0, {})["ApiKeys"]}
    if "Produce" in served:  # advertised from version 0 for old releases of librdkafka
        served["Produce"] = range(APIS["Produce"].request.versions.lowest, served["Produce"].stop)
    return served


class Scenario:
    def __init__(self, cluster: Cluster, connections: ExitStack) -> None:
        self.cluster, self.connections = cluster, connections
        self.former = self.connect()
        self.versions = served_by(self.former)
        self.responses: Responses = {}
        self.names: dict[object, object] = {}  # for the values that differ from run to run
        for node in cluster.nodes.values():
            self.names |= {("Port", node.port): f"of {node.number}", node.data: "data"}

    def connect(self, port: int | None = None) -> Speaker:
        return self.connections.enter_context(closing(Speaker(port or self.cluster.nodes[FORMER].port)))

    def succeed(self, api: str, version: int, request: Value) -> Value:
        return succeed(self.former, key_of(api), version, request)

    def receive(self, situation: str, pending: Pending) -> None:
        name, version, connection = pending
        response = connection.receive(key_of(name), version)
        self.responses[situation, name, version] = normalize(APIS[api_of(name)].response.body, response, self.names)

    def send(self, name: str, version: int, connection: Speaker, request: Value) -> Pending:
        connection.send(key_of(name), version, request)
        return name, version, connection

    def ask(self, situation: str, asked: Requests, connection: Speaker | None = None) -> None:
        """In every version."""
        connection = connection or self.former
        versions = served_by(connection)
        for name, request in asked.items():
            for version in versions[api_of(name)]:
                self.receive(situation, self.send(name, version, connection, request))

    def wait_for(self, topics: list[str], replicas: list[int], leader: int | None = None) -> None:
        def is_placed(topic: str) -> bool:
            return any(one.replicas == replicas and set(one.in_sync) == set(replicas) and leader in (None, one.leader)
                       for one in placements_on(self.cluster.nodes[FORMER], topic))

        until(PATIENCE, f"{topics} on {replicas}", lambda: all(map(is_placed, topics)))

    def move(self, topics: list[str], replicas: list[int]) -> None:
        """The first replica becomes the leader."""
        self.succeed("AlterPartitionReassignments", 0, {"Topics": [{"Name": topic, "Partitions": [{"Replicas": replicas}]} for topic in topics]})
        self.wait_for(topics, replicas)
        self.former.call(key_of("ElectLeaders"), 2, {"TopicPartitions": [{"Topic": topic, "Partitions": [0]} for topic in topics]})
        self.wait_for(topics, replicas, replicas[0])
        self.wait_until_applied()

    def wait_until_applied(self) -> None:
        """Apache shows new metadata before it acts on it, but it applies one change after the other."""
        name = f"barrier-{len(self.names)}"
        self.create(name, [FORMER])

    def create(self, name: str, replicas: list[int], records: int = 0) -> Topic:
        self.cluster.create_topic(name, [replicas])
        self.wait_for([name], replicas, replicas[0])
        topic = Topic(name, self.succeed("Metadata", 12, {"Topics": [{"Name": name}]})["Topics"][0]["TopicId"])
        self.names[topic.id] = name
        for _ in range(records):
            self.succeed("Produce", 9, requests.produce(topic))
        return topic

    def log_end(self, topic: str) -> int:
        response = self.succeed("ListOffsets", 8, requests.list_offsets(Topic(topic, b""), replica=requests.DEBUGGING_REPLICA))
        return int(response["Topics"][0]["Partitions"][0]["Offset"])

    def init_producer(self, name: str) -> Value:
        response = self.succeed("InitProducerId", 4, {"TransactionalId": name, "TransactionTimeoutMs": LONG_MS})
        self.names["ProducerId", response["ProducerId"]] = name
        return {"TransactionalId": name, "ProducerId": response["ProducerId"], "ProducerEpoch": response["ProducerEpoch"]}

    def join_alone(self, group: str) -> Value:
        response = self.succeed("JoinGroup", 3, requests.join(group))
        return requests.join(group) | {"MemberId": response["MemberId"], "GenerationId": response["GenerationId"]}

    def join_share_group(self, topic: Topic) -> Value:
        member = ShareMember(f"{topic.name}-share", "member", [topic.name])
        self.succeed("IncrementalAlterConfigs", 1, {"Resources": [
            {"ResourceType": 32, "ResourceName": member.group, "Configs": [{"Name": "share.auto.offset.reset", "Value": "earliest"}]}]})
        self.wait_until_applied()
        member.beat_until(self.former.call, "a share partition", lambda _: member.partitions)
        return member.request()

    def start_clients(self, topic: Topic) -> ClientState:
        """A member in each type of group, and an open transaction with a record and an offset."""
        state = ClientState(topic, self.init_producer(topic.name))
        consumer = {"GroupId": f"{topic.name}-consumer", "MemberId": "member"}
        joined = self.succeed("ConsumerGroupHeartbeat", 1, consumer | {"RebalanceTimeoutMs": LONG_MS, "SubscribedTopicNames": [topic.name],
                                                                       "TopicPartitions": []})
        streams = StreamsMember(f"{topic.name}-streams", "member", {"Subtopologies": [{"SubtopologyId": "0", "SourceTopics": [topic.name]}]})
        streams.beat_until(self.former.call, "a streams member", bool)
        state.members = {"classic": self.join_alone(f"{topic.name}-classic"), "consumer": consumer | {"MemberEpoch": joined["MemberEpoch"]},
                         "share": self.join_share_group(topic), "streams": streams.request()}
        self.succeed("SyncGroup", 5, state.members["classic"])
        self.succeed("Produce", 12, requests.produce(topic, state.transaction))
        self.succeed("TxnOffsetCommit", 5, requests.group_requests(state)["TxnOffsetCommit"])
        return state

    def open_sessions(self, state: ClientState) -> Iterator[Prepared]:
        """Yields the next request of each session. Each share session has acquired a record."""
        for version in range(7, self.versions["Fetch"].stop):
            connection = self.connect()
            opened = succeed(connection, key_of("Fetch"), version, requests.fetch(state.topic, 0, RECORDS + 1) | {"SessionEpoch": 0})
            self.names["SessionId", opened["SessionId"]] = "same"
            yield "Fetch, session", version, connection, {"SessionId": opened["SessionId"], "SessionEpoch": 1}
        for number, name in enumerate(("ShareFetch, session", "ShareFetch, acknowledging", "ShareAcknowledge", "ShareAcknowledge, closing")):
            for version in self.versions[api_of(name)]:
                connection = self.connect()
                request = requests.share_fetch(state.topic, state.members["share"]["GroupId"], f"member-{number}-{version}")
                ((first, last, _),) = acquired_in(succeed(connection, key_of("ShareFetch"), version, request | {"MaxWaitMs": LONG_MS}))
                accepted = state.topic.having(AcknowledgementBatches=[{"FirstOffset": first, "LastOffset": last, "AcknowledgeTypes": [ACCEPT]}])
                yield name, version, connection, request | {"ShareSessionEpoch": -1 if "closing" in name else 1, "Topics": accepted if number else []}

    def park_reads(self, empty: Topic) -> Iterator[Pending]:
        for version in self.versions["Fetch"]:
            yield self.send("Fetch, waiting", version, self.connect(), requests.fetch(empty, 0) | {"MaxWaitMs": LONG_MS})
        group = self.join_share_group(empty)["GroupId"]
        for version in self.versions["ShareFetch"]:
            # Apache does not end this wait early.
            wait_ms = 15_000 if self.cluster.apache else LONG_MS
            yield self.send("ShareFetch, waiting", version, self.connect(), requests.share_fetch(empty, group, f"member-{version}") | {"MaxWaitMs": wait_ms})

    def join_second(self, first: Value, version: int) -> Speaker:
        """Returns the connection of a new member that waits for the first one."""
        connection, request = self.connect(), requests.join(first["GroupId"])
        self.succeed("SyncGroup", 5, first)
        if version >= 4:
            request["MemberId"] = connection.call(key_of("JoinGroup"), version, request)["MemberId"]
        connection.send(key_of("JoinGroup"), version, request)
        until(PATIENCE, "a rebalance", lambda: errors(self.former.call(key_of("Heartbeat"), 4, first)))
        return connection

    def park_joins(self, prefix: str) -> Iterator[Pending]:
        for version in self.versions["JoinGroup"]:
            yield "JoinGroup, waiting", version, self.join_second(self.join_alone(f"{prefix}-join-{version}"), version)

    def park_syncs(self, prefix: str) -> Iterator[tuple[Pending, Value]]:
        """Also yields the leader's request, which would end the wait."""
        for version in self.versions["SyncGroup"]:
            first = self.join_alone(f"{prefix}-sync-{version}")
            connection = self.join_second(first, 3)
            first["GenerationId"] = self.succeed("JoinGroup", 3, first)["GenerationId"]
            second = first | {"MemberId": connection.receive(key_of("JoinGroup"), 3)["MemberId"]}
            yield self.send("SyncGroup, waiting", version, connection, second), first

    def park_writes(self, topic: Topic) -> Iterator[Pending]:
        """Each is in the leader's log, and waits for the frozen follower."""
        writes: list[tuple[str, str, Callable[[int], Value]]] = [
            ("Produce", topic.name, lambda _: requests.produce(topic)),
            ("OffsetCommit", OFFSETS, lambda version: {"GroupId": topic.name, "Topics": topic.having(CommittedOffset=version)}),
            ("InitializeShareGroupState", SHARE_STATE, lambda _: {"GroupId": topic.name, "Topics": topic.having()}),
        ]
        for api, log, request in writes:
            for version in self.versions[api]:
                end = self.log_end(log)
                yield self.send(f"{api}, waiting", version, self.connect(), request(version))
                until(PATIENCE, f"an append to {log}", lambda log=log, end=end: self.log_end(log) > end)

    def signal_slow(self, number: int) -> None:
        process = self.cluster.nodes[SLOW].process
        assert process is not None
        process.send(number)

    def lose_roles(self, situation: str, replicas: list[int]) -> None:
        self.move(list(STATE_TOPICS), ALL)
        topic, empty = self.create(situation, ALL, RECORDS), self.create(f"{situation}-empty", ALL)
        written = self.create(f"{situation}-written", ALL, 1)
        state = self.start_clients(topic)
        sessions = list(self.open_sessions(state))
        parked = [*self.park_joins(situation), *(pending for pending, _ in self.park_syncs(situation)), *self.park_reads(empty)]
        self.signal_slow(signal.SIGSTOP)
        parked += self.park_writes(written)
        self.move([topic.name, empty.name, written.name, *STATE_TOPICS], replicas)
        self.signal_slow(signal.SIGCONT)
        for pending in parked:
            self.receive(situation, pending)
        for prepared in sessions:
            self.receive(situation, self.send(*prepared))
        self.ask(situation, requests.partition_requests(state, self.cluster.nodes[FORMER].data, SLOW) | requests.group_requests(state)
                 | requests.transaction_requests(state) | requests.share_state_requests(state)
                 | {"ShareFetch": requests.share_fetch(topic, state.members["share"]["GroupId"], "new")})

    def lose_follower(self, situation: str) -> None:
        """The leader stays, in a new epoch."""
        self.move(list(STATE_TOPICS), ALL)
        topic, written = self.create(situation, ALL, RECORDS), self.create(f"{situation}-written", ALL, 1)
        state = self.start_clients(topic)
        sessions = [prepared for prepared in self.open_sessions(state) if api_of(prepared[0]) != "ShareFetch"]
        syncs = list(self.park_syncs(situation))
        self.signal_slow(signal.SIGSTOP)
        parked = list(self.park_writes(written))
        self.move([topic.name, written.name, *STATE_TOPICS], [FORMER, SUCCESSOR])
        self.signal_slow(signal.SIGCONT)
        for pending, of_leader in syncs:
            self.former.call(key_of("SyncGroup"), 5, of_leader)
            parked.append(pending)
        for pending in parked:
            self.receive(situation, pending)
        for prepared in sessions:
            self.receive(situation, self.send(*prepared))

    def stop_successor(self, situation: str) -> Topic:
        """A partition and the transaction coordinator have no leader, so no write can be verified."""
        self.move([OFFSETS], [FORMER])
        self.move([TRANSACTIONS], ALL)
        led, gone = self.create(situation, [FORMER], 1), self.create(f"{situation}-gone", [FORMER], 1)
        state = ClientState(gone, self.init_producer(situation))
        self.succeed("OffsetCommit", 8, {"GroupId": situation, "Topics": led.having()})
        self.move([gone.name, TRANSACTIONS], [SLOW])
        self.cluster.end(SLOW)
        until(PATIENCE, "a fenced broker", lambda: SLOW not in fields(self.succeed("Metadata", 12, {"Topics": []}), "NodeId"))
        self.wait_until_applied()
        self.ask(situation, requests.partition_requests(state, self.cluster.nodes[FORMER].data, SUCCESSOR) | requests.transaction_requests(state) | {
            "Produce, unverified": requests.produce(led, state.transaction),
            "TxnOffsetCommit, unverified": state.transaction | {"GroupId": situation, "Topics": led.having()}})
        return led

    def remove_controller(self, situation: str, topic: Topic) -> set[str]:
        """Returns the APIs of its listener."""
        quorum = self.succeed("DescribeQuorum", 2, {"Topics": [{"TopicName": "__cluster_metadata", "Partitions": [{}]}]})
        active = self.cluster.nodes[quorum["Topics"][0]["Partitions"][0]["LeaderId"]]
        (successor,) = (node for node in self.cluster.voters() if node is not active)
        connection = self.connect(active.controller_port)
        succeed(connection, key_of("RemoveRaftVoter"), 0, {"ClusterId": self.cluster.cluster_id, "VoterId": active.number,
                                                           "VoterDirectoryId": urlsafe_b64decode(active.directory_id() + "==")})
        forwarded = APIS["UnregisterBroker"].frame(0, {"BrokerId": 9})[4:]
        asked = requests.controller_requests(topic, str(self.cluster.cluster_id), forwarded)

        def leader() -> Value:
            return dict(connection.call(key_of("Fetch"), 15, asked["Fetch"])["Responses"][0]["Partitions"][0]["CurrentLeader"])

        until(PATIENCE, "another active controller", lambda: leader().get("LeaderId") == successor.number)
        self.wait_until_applied()
        self.names |= {self.cluster.cluster_id: "cluster", ("LeaderEpoch", leader()["LeaderEpoch"]): "current"}
        for node, name in ((active, "former"), (successor, "active")):
            self.names |= {(field, node.number): name for field in ("LeaderId", "NodeId", "BrokerId", "ControllerId")}
            self.names["Port", node.controller_port] = f"of {name}"
        self.ask(situation, asked, connection)
        return set(served_by(connection))

    def asked_apis(self, situation: str) -> set[str]:
        return {api_of(name) for where, name, _ in self.responses if where == situation}


def play(folder: str, binary: str, apache: Apache | None = None) -> tuple[Responses, set[str]]:
    """On Apache Kafka if it is given. Also returns the served APIs that were neither sent nor are listed in role_requests.py."""
    kinds = dict.fromkeys(ALL, "apache" if apache else "highwater")
    with Cluster(folder, binary, apache, kinds, SETTINGS, roles={SLOW: "broker"}, dynamic=True) as cluster, ExitStack() as connections:
        scenario = Scenario(cluster, connections)
        until(PATIENCE, "three brokers", lambda: len(scenario.succeed("Metadata", 12, {"Topics": []})["Brokers"]) == len(ALL))
        for name in STATE_TOPICS:
            scenario.create(name, ALL)
        scenario.lose_roles("former-leader", [SUCCESSOR, FORMER, SLOW])
        scenario.lose_roles("former-replica", [SUCCESSOR, SLOW])
        scenario.lose_follower("same-leader")
        topic = scenario.stop_successor("no-leader")
        of_controller = scenario.remove_controller("former-controller", topic)
        unlisted = set(scenario.versions) - scenario.asked_apis("former-replica") - requests.INDEPENDENT["broker"] - requests.FORWARDED
        unlisted |= of_controller - scenario.asked_apis("former-controller") - requests.INDEPENDENT["controller"] - requests.NOT_COMPARED
        return scenario.responses, unlisted
