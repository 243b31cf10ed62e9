"""Consumer groups beside Apache Kafka: a rebalance of 100 members on 1,000 partitions, commits per second and what one
costs, and the start of a node that finds a million committed offsets. Ours syncs each commit, Apache leaves it in the page
cache, as both do by default.

The client is one thread that prepares its frames before a window begins, and holds an answer against the bytes of a right
one: it reads far more than either server writes."""

import os
import selectors
import statistics
import struct
import time
from typing import Any

from bench.broker.brokers import Apache, Highwater
from tests.harness.wire.group_client import (
    COMMIT,
    FETCH,
    HEARTBEAT,
    JOIN,
    SESSION_MS,
    SYNC,
    Speaker,
    apis,
    assignment,
    find_coordinator,
    subscription,
)
from tests.harness.wire.kafka_wire import Connection, leader_of

TOPIC, PARTITIONS, MEMBERS = "shared", 1000, 100
REBALANCES, WARM_REBALANCES = 40, 15
CONNECTIONS, IN_FLIGHT, WINDOWS, WINDOW_SECONDS, WARM_SECONDS = 128, 8, 5, 2.0, 10.0
RESTARTS = 5  # a start of the JVM takes one second more or less each time
KEPT_GROUPS = 1000  # each with an offset of every partition: a million
REBALANCE_IN_PROGRESS = 27


class Member:
    """Beats until it is told to join, joins, syncs: each answer leads to the next request at once."""

    def __init__(self, port: int) -> None:
        self.speaker, self.identity, self.generation = Speaker(port), "", -1
        self.step, self.leads, self.done = JOIN, False, False

    def join(self) -> None:
        self.step = JOIN
        self.speaker.send(JOIN, 3, {"GroupId": "members", "SessionTimeoutMs": SESSION_MS, "RebalanceTimeoutMs": SESSION_MS,
                                    "MemberId": self.identity, "ProtocolType": "consumer",
                                    "Protocols": [{"Name": "range", "Metadata": subscription([TOPIC])}]})

    def beat(self) -> None:
        self.step = HEARTBEAT
        self.speaker.send(HEARTBEAT, 2, {"GroupId": "members", "GenerationId": self.generation, "MemberId": self.identity})

    def answer(self) -> None:
        answer = self.speaker.receive(self.step, {JOIN: 3, HEARTBEAT: 2, SYNC: 2}[self.step])
        if self.step == HEARTBEAT:
            (self.join if answer["ErrorCode"] == REBALANCE_IN_PROGRESS else self.beat)()
        elif self.step == JOIN and answer["ErrorCode"] == 0:
            self.identity, self.generation, self.leads = answer["MemberId"], answer["GenerationId"], bool(answer["Members"])
            self.sync([one["MemberId"] for one in answer["Members"]])
        elif self.step == SYNC and answer["ErrorCode"] == 0:
            if not answer["Assignment"]:
                raise RuntimeError("a member got no assignment")
            self.done = True
        else:  # somebody else came meanwhile
            self.join()

    def sync(self, members: list[str]) -> None:
        self.step = SYNC
        places = [{"MemberId": one, "Assignment": assignment({TOPIC: list(range(at, PARTITIONS, len(members)))})} for at, one in enumerate(members)]
        self.speaker.send(SYNC, 2, {"GroupId": "members", "GenerationId": self.generation, "MemberId": self.identity, "Assignments": places})


def rebalance(members: list[Member], selector: selectors.BaseSelector) -> float:
    """Seconds from the leader's wish until the last member has its partitions."""
    for member in members:
        member.done = False
    began = time.perf_counter()
    leader = next((member for member in members if member.leads), None)
    for member in members:
        (member.join if leader in (None, member) else member.beat)()
    while not all(member.done for member in members):
        for key, _ in selector.select(60):
            key.data.answer()
    return time.perf_counter() - began


def measure_rebalances(port: int) -> list[float]:
    members = [Member(port) for _ in range(MEMBERS)]
    find_coordinator(members[0].speaker, "members")
    with selectors.DefaultSelector() as selector:
        for member in members:
            selector.register(member.speaker.socket, selectors.EVENT_READ, member)
        times = [rebalance(members, selector) for _ in range(1 + WARM_REBALANCES + REBALANCES)]
    for member in members:
        member.speaker.close()
    return sorted(times[-REBALANCES:])


class Committer:
    """One client of one group: a row of commits in flight, each begun when the one before is answered."""

    def __init__(self, port: int, number: int) -> None:
        self.speaker = Speaker(port)
        group = f"committer-{number}"
        value = {"GroupId": group, "Topics": [
            {"Name": TOPIC, "Partitions": [{"PartitionIndex": number, "CommittedOffset": 7, "CommittedMetadata": ""}]}]}
        find_coordinator(self.speaker, group)
        while self.speaker.call(COMMIT, 7, value)["Topics"][0]["Partitions"][0]["ErrorCode"] != 0:
            time.sleep(0.01)
        frame = apis()[COMMIT].frame(7, value)
        self.speaker.socket.sendall(frame)
        size = self.speaker.read(4)
        self.right = (size + self.speaker.read(struct.unpack(">i", size)[0])) * IN_FLIGHT
        self.frames, self.got = frame * IN_FLIGHT, b""

    def begin(self) -> None:
        self.speaker.socket.sendall(self.frames)

    def answer(self) -> int:
        """How many commits are acknowledged now."""
        self.got += self.speaker.socket.recv(1 << 16)
        if len(self.got) < len(self.right):
            return 0
        if self.got != self.right:
            raise RuntimeError("a commit was refused")
        self.got = b""
        return IN_FLIGHT


def commit_for(committers: list[Committer], selector: selectors.BaseSelector, seconds: float) -> float:
    """Commits per second."""
    began = time.perf_counter()
    count, busy = 0, len(committers)
    for committer in committers:
        committer.begin()
    while busy:
        for key, _ in selector.select(60):
            if done := key.data.answer():
                count += done
                if time.perf_counter() - began < seconds:
                    key.data.begin()
                else:
                    busy -= 1
    return count / (time.perf_counter() - began)


def measure_commits(broker: Any) -> tuple[float, float]:
    """(commits per second, microseconds of the server's CPU for each), medians."""
    committers = [Committer(broker.port, number) for number in range(CONNECTIONS)]
    rates, costs = [], []
    with selectors.DefaultSelector() as selector:
        for committer in committers:
            selector.register(committer.speaker.socket, selectors.EVENT_READ, committer)
        commit_for(committers, selector, WARM_SECONDS)
        for _ in range(WINDOWS):
            before, began = broker.cpu_ns(), time.perf_counter()
            rates.append(commit_for(committers, selector, WINDOW_SECONDS))
            costs.append((broker.cpu_ns() - before) / 1e3 / (rates[-1] * (time.perf_counter() - began)))
    for committer in committers:
        committer.speaker.close()
    return statistics.median(rates), statistics.median(costs)


def keep_offsets(port: int) -> None:
    speaker = Speaker(port)
    topics = [{"Name": TOPIC, "Partitions": [{"PartitionIndex": index, "CommittedOffset": index, "CommittedMetadata": ""}
                                             for index in range(PARTITIONS)]}]
    for number in range(KEPT_GROUPS):
        answer = speaker.call(COMMIT, 7, {"GroupId": f"kept-{number}", "Topics": topics})
        if any(one["ErrorCode"] for one in answer["Topics"][0]["Partitions"]):
            raise RuntimeError("an offset to keep was refused")
    speaker.close()


def until_loaded(port: int, last_offset: int) -> None:
    """Every coordinator answers; the groups fall to all of them."""
    speaker = Speaker(port)
    left = [f"kept-{number}" for number in range(KEPT_GROUPS)]
    topics = [{"Name": TOPIC, "PartitionIndexes": [PARTITIONS - 1]}]
    while left:
        answer = speaker.call(FETCH, 8, {"Groups": [{"GroupId": group, "Topics": topics} for group in left]})
        ready = {group["GroupId"] for group in answer["Groups"] if group["ErrorCode"] == 0}
        if any(topic["Partitions"][0]["CommittedOffset"] != last_offset for group in answer["Groups"] if group["GroupId"] in ready
               for topic in group["Topics"]):
            raise RuntimeError("a committed offset is not what it was")
        left = [group for group in left if group not in ready]
    speaker.close()


def restart(broker: Any, last_offset: int) -> float:
    """Seconds from the start of the process until all offsets are there."""
    broker.stop()
    began = time.perf_counter()
    broker.start()
    until_loaded(broker.port, last_offset)
    return time.perf_counter() - began


def measure(broker: Any) -> dict[str, float]:
    with Connection(broker.port) as connection:
        connection.create_topic(TOPIC, PARTITIONS)
        leader_of(connection, TOPIC, PARTITIONS - 1)
    times = measure_rebalances(broker.port)
    rate, cost = measure_commits(broker)
    empty = statistics.median(restart(broker, -1) for _ in range(RESTARTS))
    keep_offsets(broker.port)
    full = statistics.median(restart(broker, PARTITIONS - 1) for _ in range(RESTARTS))
    return {"p99 of a rebalance, ms": times[int(0.99 * len(times))] * 1e3, "commits/s": rate, "CPU of a commit, us": cost,
            "loading a million offsets, s": max(full - empty, 0.001)}


# (figure, relation to Apache's, bound)
GATES = [("p99 of a rebalance, ms", "<=", 1 / 2), ("commits/s", ">=", 4), ("CPU of a commit, us", "<=", 1 / 6),
         ("loading a million offsets, s", "<=", 1 / 4)]


def measure_groups(binaries: str, jars: str, folder: str) -> list[str]:
    """Prints the figures; gives the gates that were missed."""
    print(f"\nconsumer groups: {MEMBERS} members on {PARTITIONS} partitions, {CONNECTIONS} committing clients, {KEPT_GROUPS * PARTITIONS} offsets")
    rawgen = os.path.join(binaries, "rawgen")
    found = {}
    for name, start in (("Highwater", lambda path: Highwater(binaries, path, "fsync", rawgen)),
                        ("Apache", lambda path: Apache(jars, path, "page-cache", rawgen))):
        if name == "Apache" and not jars:
            continue
        broker = start(os.path.join(folder, f"groups-{name}"))
        try:
            found[name] = measure(broker)
        finally:
            broker.stop()
        print(f"  {name:10} " + ", ".join(f"{figure}: {value:.4g}" for figure, value in found[name].items()), flush=True)
    missed = []
    for figure, relation, limit in GATES if len(found) == 2 else []:
        ratio = found["Highwater"][figure] / found["Apache"][figure]
        held = ratio >= limit if relation == ">=" else ratio <= limit
        print(f"  {'held  ' if held else 'MISSED'} {figure}: {ratio:.3f} of Apache's, {relation} {limit:.3g}")
        if not held:
            missed.append(figure)
    return missed
