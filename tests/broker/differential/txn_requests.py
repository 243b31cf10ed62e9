"""Draws the requests of a sequence about transactions: two transactional ids, and for each of them producers that come one
after the other. Clients of all ages speak for one and the same id. Mostly right, often nearly so: an epoch of before, a
partition that was not added, a second end."""

import time
from dataclasses import dataclass, field
from random import Random
from typing import Any

from tests.broker.differential import batches
from tests.broker.differential.environment import Environment, Symbol
from tests.broker.differential.mangle import mangle_value
from tests.broker.differential.request import Request
from tests.harness.wire.messages import Api

PRODUCE, FETCH, LIST_OFFSETS, FETCH_OFFSETS, FIND, INIT = 0, 1, 2, 9, 10, 22
ADD, ADD_OFFSETS, END, MARKERS, COMMIT_OFFSETS, DESCRIBE_PRODUCERS, DESCRIBE, LIST = 24, 25, 26, 27, 28, 61, 65, 66
WEIGHTS = {PRODUCE: 16, FETCH: 5, LIST_OFFSETS: 3, FETCH_OFFSETS: 4, FIND: 1, INIT: 8, ADD: 9, ADD_OFFSETS: 3, END: 13, MARKERS: 2,
           COMMIT_OFFSETS: 8, DESCRIBE_PRODUCERS: 4, DESCRIBE: 5, LIST: 4}
KEYS = sorted(WEIGHTS)
BY_NAME = {FETCH: 12, PRODUCE: 12, FETCH_OFFSETS: 9}  # later versions name topics by their ids
TRANSACTIONAL = 0x10
MINUTE_MS = 60_000
NOBODYS_ID = 123_456_789


@dataclass
class Life:
    """One producer, as its client believes it to be."""

    name: str
    identity: Any = -1
    epoch: int = -1
    sequences: dict[tuple[str, int], int] = field(default_factory=dict)  # (topic, partition) -> next


class TransactionalBatch:
    def __init__(self, count: int, identity: Any, epoch: int, sequence: int, attributes: int) -> None:
        self.count, self.identity, self.epoch, self.sequence, self.attributes = count, identity, epoch, sequence, attributes
        # The present time: after records older than segment.ms a marker begins a new segment, and Apache's answer to a fetch ends there.
        self.time = int(time.time() * 1000)

    def resolve(self, environment: Environment) -> bytes:
        identity = self.identity.resolve(environment) if isinstance(self.identity, Symbol) else self.identity
        records = [batches.record(delta, b"k", b"v" * 10) for delta in range(self.count)]
        return batches.batch(records, attributes=self.attributes, producer=(identity, self.epoch, self.sequence), time=self.time)

    def __repr__(self) -> str:
        return f"batch({self.count} records, {self.identity}, epoch {self.epoch}, sequence {self.sequence}, attributes {self.attributes})"


class TxnGenerator:
    def __init__(self, random: Random, prefix: str, apis: dict[int, Api], served: dict[int, tuple[int, int]], topics: dict[str, int]) -> None:
        """`topics`: name -> number of partitions."""
        self.random, self.prefix, self.apis, self.served, self.topics = random, prefix, apis, served, topics
        self.keys = [key for key in KEYS if key in served]
        self.names = [f"{prefix}a", f"{prefix}b"]
        self.groups = [f"{prefix}g", f"{prefix}h"]
        self.lives = [Life(name) for name in self.names]
        self.drawn = 0

    def bent(self, value: Any, *others: Any) -> Any:
        """The value itself, nearly always."""
        return self.random.choice(others) if self.random.random() < 0.07 else value

    def life(self) -> Life:
        """Mostly the newest one of an id."""
        newest = [next(life for life in reversed(self.lives) if life.name == name) for name in self.names]
        return self.random.choice(self.lives if self.random.random() < 0.12 else newest)

    def forget_old_lives(self) -> None:
        """Three of each id stay, and none that never got an id."""
        kept: list[Life] = []
        for name in self.names:
            of_name = [life for life in self.lives if life.name == name]
            kept += [life for life in of_name if life.epoch >= 0][-3:] or of_name
        self.lives = kept

    def who(self, life: Life) -> tuple[Any, Any, Any]:
        """(transactional id, producer id, epoch)"""
        other = self.random.choice(self.lives)
        return (self.bent(life.name, other.name, "", f"{self.prefix}missing"), self.bent(life.identity, other.identity, -1, NOBODYS_ID),
                self.bent(life.epoch, life.epoch + 1, life.epoch - 1, -1, 0, 32767))

    def topic(self) -> str:
        return str(self.bent(self.random.choice(sorted(self.topics)), f"{self.prefix}missing", ""))

    def partition(self, topic: str) -> int:
        return int(self.bent(self.random.randrange(self.topics.get(topic, 1)), 99, -1))

    def group(self) -> str:
        return str(self.bent(self.random.choice(self.groups), ""))

    # -- one request -----------------------------------------------------------------------------------------------------------

    def next(self) -> Request:
        self.drawn += 1
        if self.drawn <= len(self.names):
            return self.make(INIT, self.lives[self.drawn - 1])
        return self.make(self.random.choices(self.keys, [WEIGHTS[key] for key in self.keys])[0], None)

    def make(self, key: int, first: Life | None) -> Request:
        low, high = self.served[key]
        high = min(high, BY_NAME.get(key, high))
        request = Request(key, high if self.random.random() < 0.4 else self.random.randint(low, high), {})
        request.about = first or self.life()
        MAKERS[key](self, request, request.about)
        if first is None and self.random.random() < 0.05:
            done = mangle_value(self.random, self.apis[key].request, request.version, request.value)
            if done:
                request.mangled.append(done)
        return request

    def init(self, request: Request, life: Life) -> None:
        random = self.random
        request.value = {"TransactionalId": life.name, "TransactionTimeoutMs": self.bent(MINUTE_MS, 0, -1, 900_001, (1 << 31) - 1)}
        if request.version >= 3:
            renews = life.epoch >= 0 and random.random() < 0.4
            _, identity, epoch = self.who(life) if renews else (None, -1, -1)
            request.value |= {"ProducerId": identity, "ProducerEpoch": epoch}
        request.learns = ("producer id", self.drawn, "ProducerId")

    def add(self, request: Request, life: Life) -> None:
        name, identity, epoch = self.who(life)
        wanted: dict[str, set[int]] = {}
        for _ in range(self.random.choice([1, 1, 2])):
            topic = self.bent(self.topic(), "__consumer_offsets", "__transaction_state")
            wanted.setdefault(topic, set()).add(self.partition(topic))
        topics = [{"Name": topic, "Partitions": sorted(indexes)} for topic, indexes in sorted(wanted.items())]
        if request.version >= 4:
            request.value = {"Transactions": [{"TransactionalId": name, "ProducerId": identity, "ProducerEpoch": epoch,
                                               "VerifyOnly": self.random.random() < 0.6, "Topics": topics}]}
        else:
            request.value = {"V3AndBelowTransactionalId": name, "V3AndBelowProducerId": identity, "V3AndBelowProducerEpoch": epoch,
                             "V3AndBelowTopics": topics}

    def produce(self, request: Request, life: Life) -> None:
        name, identity, epoch = self.who(life)
        topic = self.topic()
        index = self.partition(topic)
        following = life.sequences.get((topic, index), 0)
        count = self.random.randint(1, 3)
        records = TransactionalBatch(count, identity, epoch, self.bent(following, following + 1, max(following - count, 0)),
                                     self.bent(TRANSACTIONAL, 0))
        request.value = {"TransactionalId": self.bent(name, None), "Acks": -1, "TimeoutMs": MINUTE_MS,
                         "TopicData": [{"Name": topic, "PartitionData": [{"Index": index, "Records": records}]}]}

    def add_offsets(self, request: Request, life: Life) -> None:
        name, identity, epoch = self.who(life)
        request.value = {"TransactionalId": name, "ProducerId": identity, "ProducerEpoch": epoch, "GroupId": self.group()}

    def commit_offsets(self, request: Request, life: Life) -> None:
        name, identity, epoch = self.who(life)
        topic = self.topic()
        offsets = [{"PartitionIndex": self.partition(topic), "CommittedOffset": self.random.randrange(100),
                    "CommittedMetadata": self.bent("", None, "x" * 5000)}]
        request.value = {"TransactionalId": name, "GroupId": self.group(), "ProducerId": identity, "ProducerEpoch": epoch,
                         "Topics": [{"Name": topic, "TopicId": Symbol("topic id", topic), "Partitions": offsets}]}
        if request.version >= 3:
            request.value |= {"GenerationIdOrMemberEpoch": self.bent(-1, 0, 5), "MemberId": self.bent("", "forged"),
                              "GroupInstanceId": self.bent(None, "i")}

    def end(self, request: Request, life: Life) -> None:
        name, identity, epoch = self.who(life)
        request.value = {"TransactionalId": name, "ProducerId": identity, "ProducerEpoch": epoch, "Committed": self.random.random() < 0.6}

    def markers(self, request: Request, life: Life) -> None:
        """Of an operator who ends what hangs. A higher epoch than the producer's would keep Apache's coordinator from ever ending
        the transaction."""
        topic = self.topic()
        request.value = {"Markers": [{"ProducerId": life.identity, "ProducerEpoch": max(life.epoch, 0), "TransactionResult": False,
                                      "Topics": [{"Name": topic, "PartitionIndexes": [self.partition(topic)]}], "CoordinatorEpoch": 0}]}

    # -- questions -------------------------------------------------------------------------------------------------------------

    def describe(self, request: Request, life: Life) -> None:
        request.value = {"TransactionalIds": [self.bent(life.name, "", f"{self.prefix}missing") for _ in range(self.random.choice([1, 1, 2]))]}

    def list(self, request: Request, life: Life) -> None:
        random = self.random
        states = ["Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort", "Dead", "PrepareEpochFence", "asleep"]
        request.value = {"StateFilters": random.sample(states, random.choice([0, 0, 1, 2])),
                         "ProducerIdFilters": random.choice([[], [], [life.identity]])}
        if request.version >= 1:
            request.value["DurationFilter"] = random.choice([-1, -1, 100_000_000])
        if request.version >= 2:
            request.value["TransactionalIdPattern"] = random.choice([None, "", f"{self.prefix}.*", f"{self.prefix}[ab]", "(", self.prefix])

    def describe_producers(self, request: Request, life: Life) -> None:
        topic = self.topic()
        request.value = {"Topics": [{"Name": topic, "PartitionIndexes": [self.partition(topic)]}]}

    def fetch(self, request: Request, life: Life) -> None:
        topic = self.topic()
        partition = {"Partition": self.partition(topic), "FetchOffset": self.random.choice([0, 0, 1, 5]), "PartitionMaxBytes": 1 << 20,
                     "LogStartOffset": -1, "CurrentLeaderEpoch": -1, "LastFetchedEpoch": -1}
        request.value = {"ReplicaId": -1, "MaxWaitMs": 0, "MinBytes": 0, "MaxBytes": 1 << 24, "IsolationLevel": self.random.choice([1, 1, 0]),
                         "SessionId": 0, "SessionEpoch": -1, "RackId": "", "Topics": [{"Topic": topic, "Partitions": [partition]}]}

    def list_offsets(self, request: Request, life: Life) -> None:
        topic = self.topic()
        request.value = {"ReplicaId": -1, "IsolationLevel": self.random.choice([1, 1, 0]), "TimeoutMs": 1000, "Topics": [
            {"Name": topic, "Partitions": [{"PartitionIndex": self.partition(topic), "CurrentLeaderEpoch": -1,
                                            "Timestamp": self.random.choice([-1, -1, -2])}]}]}

    def fetch_offsets(self, request: Request, life: Life) -> None:
        topics = self.random.choice([None, [{"Name": topic, "PartitionIndexes": list(range(count))} for topic, count in sorted(self.topics.items())]])
        if request.version < 2 and topics is None:
            topics = []
        group = self.group()
        request.value = {"GroupId": group, "Topics": topics, "RequireStable": self.random.random() < 0.6}
        if request.version >= 8:
            request.value = {"Groups": [{"GroupId": group, "MemberId": None, "MemberEpoch": -1, "Topics": topics}],
                             "RequireStable": request.value["RequireStable"]}

    def find(self, request: Request, life: Life) -> None:
        if request.version < 4:
            request.value = {"Key": life.name, "KeyType": 1 if request.version >= 1 else 0}
        else:
            request.value = {"CoordinatorKeys": [life.name, ""], "KeyType": 1}


MAKERS = {PRODUCE: TxnGenerator.produce, FETCH: TxnGenerator.fetch, LIST_OFFSETS: TxnGenerator.list_offsets,
          FETCH_OFFSETS: TxnGenerator.fetch_offsets, FIND: TxnGenerator.find, INIT: TxnGenerator.init, ADD: TxnGenerator.add,
          ADD_OFFSETS: TxnGenerator.add_offsets, END: TxnGenerator.end, MARKERS: TxnGenerator.markers,
          COMMIT_OFFSETS: TxnGenerator.commit_offsets, DESCRIBE_PRODUCERS: TxnGenerator.describe_producers,
          DESCRIBE: TxnGenerator.describe, LIST: TxnGenerator.list}
