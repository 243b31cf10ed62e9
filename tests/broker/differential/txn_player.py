"""Plays a sequence of requests about transactions against both nodes. How long a transaction takes to end is each node's own
matter: what is answered with "later" is asked again, and the next request waits until nothing is ending."""

import time
from random import Random
from typing import Any

from tests.broker.differential.environment import Symbol
from tests.broker.differential.normal import Normal, differences
from tests.broker.differential.request import Request
from tests.broker.differential.txn_requests import DESCRIBE, END, FIND, INIT, LIST, PRODUCE, Life, TxnGenerator

CREATE_TOPICS, DELETE_TOPICS = 19, 20
TOPICS = {"t": 2, "u": 1}
LATER = {14, 51}  # loading, concurrent transactions
LATER_TO_WRITERS = LATER | {19}  # what producers of before 4.0 are told instead: not enough replicas
PATIENCE_SECONDS = 10
FENCED = {47, 90}
FENCED_FIRST = "a producer that was fenced is refused at once; Apache lets it abort its successor's transaction before"
INVALID_REQUIRED_ACKS = 21
ADDED_ALTHOUGH_REFUSED = "a write with invalid acks changes nothing; Apache adds its partition to the transaction"


def codes(answer: Any) -> set[int]:
    """Every error code of an answer."""
    if isinstance(answer, dict):
        return {value for name, value in answer.items() if name.endswith("ErrorCode")}.union(*map(codes, answer.values()))
    found: set[int] = set()
    return found.union(*map(codes, answer)) if isinstance(answer, list) else found


class TxnPlayer:
    """Borrows from the player of other sequences what both need: the nodes, the harness's own questions, wanted differences."""

    def __init__(self, player: Any) -> None:
        self.player, self.pair, self.apis = player, player.pair, player.apis

    def prepare(self) -> None:
        """The topic of transactions is there, and both nodes coordinate."""
        for node in self.pair.nodes():
            self.player.until(lambda node=node: self.coordinates(node), f"{node.name} coordinating transactions")

    def coordinates(self, node: Any) -> bool:
        found = self.player.ask(node, FIND, 4, {"CoordinatorKeys": ["x"], "KeyType": 1})["Coordinators"][0]["ErrorCode"]
        return bool(found == 0 and self.player.ask(node, LIST, 0, {"StateFilters": [], "ProducerIdFilters": []})["ErrorCode"] == 0)

    def play(self, seed: int, prefix: str, count: int, outcome: Any) -> Any:
        topics = {prefix + name: partitions for name, partitions in TOPICS.items()}
        try:
            for node in self.pair.nodes():
                node.begin_sequence()
                self.make_topics(node, topics)
            generator = TxnGenerator(Random(seed), prefix, self.apis, self.player.served, topics)
            while len(outcome.played) < count and not outcome.differences and not outcome.ended:
                self.step(generator, outcome)
            for node in self.pair.nodes():
                self.player.ask(node, DELETE_TOPICS, 5, {"TopicNames": sorted(topics), "TimeoutMs": 10_000})
        except (RuntimeError, OSError) as trouble:
            outcome.trouble = str(trouble)
        return outcome

    def make_topics(self, node: Any, topics: dict[str, int]) -> None:
        wished = [{"Name": name, "NumPartitions": partitions, "ReplicationFactor": 1} for name, partitions in topics.items()]
        self.player.ask(node, CREATE_TOPICS, 5, {"Topics": wished, "timeoutMs": 30_000})
        for name, partitions in topics.items():
            for index in range(partitions):
                self.player.until(lambda name=name, index=index: self.player.describe(node, name) and self.player.leads(node, name, index),
                                  f"{node.name} leading {name}-{index}")
            node.environment.learn("topic id", name, self.player.describe(node, name)["TopicId"])

    def step(self, generator: TxnGenerator, outcome: Any) -> None:
        request = generator.next()
        raw = [self.send(node, request) for node in self.pair.nodes()]
        for node, answer in zip(self.pair.nodes(), raw, strict=True):
            self.player.learn(node, request, answer)
        normal = [Normal(node, request.key).answer(self.own(generator, request, answer)) if isinstance(answer, dict) else answer
                  for node, answer in zip(self.pair.nodes(), raw, strict=True)]
        outcome.played.append((request, normal[0]))
        outcome.by_key[request.key] = outcome.by_key.get(request.key, 0) + 1
        outcome.answers = tuple(normal)
        outcome.differences = [one for one in differences({"answer": normal[0]}, {"answer": normal[1]})
                               if not self.player.is_expected(request, one, normal, outcome)]
        if outcome.differences or not isinstance(raw[0], dict):
            return
        self.observe(generator, request, raw[0])
        if request.key == INIT and raw[0]["ErrorCode"] in FENCED:
            # Before it says so, Apache aborts the transaction of whoever has the id now; ours leaves it alone.
            outcome.ended = True
            outcome.wanted[FENCED_FIRST] = outcome.wanted.get(FENCED_FIRST, 0) + 1
            return
        if request.key == PRODUCE and INVALID_REQUIRED_ACKS in codes(raw[0]):
            outcome.ended = True
            outcome.wanted[ADDED_ALTHOUGH_REFUSED] = outcome.wanted.get(ADDED_ALTHOUGH_REFUSED, 0) + 1
            return
        for node in self.pair.nodes():
            self.player.until(lambda node=node: self.is_quiet(node, generator.names), f"{node.name} ending a transaction")

    def send(self, node: Any, request: Request) -> Any:
        """Until the answer is one that stays."""
        deadline = time.monotonic() + PATIENCE_SECONDS
        while True:
            self.player.correlation = (self.player.correlation + 1) & 0x7FFFFFFF
            frame = self.apis[request.key].frame(request.version, request.value, self.player.correlation, request.client, node.environment)
            data = node.call(frame, 2 if request.mangled else 15)
            answer = self.player.read(request, data[4:]) if isinstance(data, bytes) else data
            later = LATER_TO_WRITERS if request.key == PRODUCE else LATER
            if not codes(answer) & later or time.monotonic() > deadline:
                return answer
            time.sleep(0.01)

    def is_quiet(self, node: Any, names: list[str]) -> bool:
        states = self.player.ask(node, DESCRIBE, 0, {"TransactionalIds": names})["TransactionStates"]
        return not any(state["TransactionState"].startswith("Prepare") for state in states)

    @staticmethod
    def own(generator: TxnGenerator, request: Request, answer: Any) -> Any:
        """Without the ids of other sequences."""
        if request.key != LIST:
            return answer
        return answer | {"TransactionStates": [one for one in answer["TransactionStates"] if one["TransactionalId"].startswith(generator.prefix)]}

    def observe(self, generator: TxnGenerator, request: Request, answer: Any) -> None:
        """What clients believe afterwards: it only steers the generator."""
        life = request.about
        if request.mangled or codes(answer) - {0}:
            return
        if request.key == INIT and answer["ProducerId"] >= 0:
            name = self.pair.apache.environment.names["producer id", answer["ProducerId"]]
            generator.lives.append(Life(request.value["TransactionalId"], Symbol("producer id", name), answer["ProducerEpoch"]))
            generator.forget_old_lives()
        elif request.key == END and answer.get("ProducerEpoch", -1) >= 0:
            name = self.pair.apache.environment.names.get(("producer id", answer["ProducerId"]))
            life.identity = Symbol("producer id", name) if name is not None else life.identity
            life.epoch, life.sequences = answer["ProducerEpoch"], {}
        elif request.key == PRODUCE:
            topic = request.value["TopicData"][0]
            part = topic["PartitionData"][0]
            life.sequences[topic["Name"], part["Index"]] = part["Records"].sequence + part["Records"].count
