"""Five Java share consumers work through the package index on one partition of three nodes: `share_queue.py --binary PATH --jars DIR
--classes DIR [--entries N]`.

Consumers, the share coordinator, the partition's leader and the group coordinator are killed while records are in flight. Every record must
be accepted, none may return after a confirmed accept, and poison records, which are always released, must stop at the delivery limit."""

import argparse
import base64
import itertools
import os
import subprocess
import sys
import time
import zlib
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from typing import NamedTuple, TextIO

from tests.broker.interop.programs import Programs
from tests.broker.interop.word_count import LONG, await_in_sync
from tests.harness import corpus as corpora
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import succeed
from tests.harness.wire.group_client import FIND_COORDINATOR, Speaker, Value

METADATA, CREATE_TOPICS, ALTER_CONFIGS, STATE_SUMMARY = 3, 19, 44, 87
TOPIC, WORKERS, POISON_EVERY, DELIVERY_LIMIT = "packages", 5, 3001, 5
SETTINGS = {"min.insync.replicas": "2", "offsets.topic.num.partitions": "3", "share.coordinator.state.topic.num.partitions": "3",
            "share.coordinator.state.topic.replication.factor": "3", "share.coordinator.state.topic.min.isr": "2",
            "offsets.topic.replication.factor": "3", "group.share.min.heartbeat.interval.ms": "500", "group.share.heartbeat.interval.ms": "500"}
VICTIMS = ("consumer", "share coordinator", "leader", "consumer", "group coordinator")


class Delivery(NamedTuple):
    time: int
    number: int  # the record's delivery count
    crc: int


class Workers(Programs):
    """The consumers, and what their journals say by offset."""

    def __init__(self, apache: Apache, folder: str, servers: str, group: str) -> None:
        super().__init__()
        self.command = [apache.java[0], "-Xmx128m", *(word for word in apache.java[1:] if not word.startswith("-Xmx")), "ShareWorker", servers, group, TOPIC]
        self.folder = folder
        self.read_to: dict[str, int] = {}
        self.events: dict[str, dict[int, list[Delivery]]] = {"delivered": defaultdict(list), "confirmed": defaultdict(list)}

    def start(self) -> None:
        journal = os.path.join(self.folder, f"worker-{len(self.read_to)}")
        with open(journal, "x", encoding="ascii"):
            self.read_to[journal] = 0
        self.begin(journal, [*self.command, journal, str(POISON_EVERY)], journal + ".log")

    def delivered(self) -> int:
        """Reads the journals, and returns how many different records were delivered."""
        self.check_alive()
        for journal, position in self.read_to.items():
            with open(journal, "rb") as file:
                file.seek(position)
                lines = file.read().split(b"\n")[:-1]
            for line in lines:
                self.read_to[journal] += len(line) + 1
                event, moment, *entries = line.decode().split()
                for offset, number, crc in (map(int, entry.split(":")) for entry in entries):
                    self.events[event][offset].append(Delivery(int(moment), number, crc))
        return len(self.events["delivered"])


class Queue:
    """The topic, and where its leader and coordinators are."""

    def __init__(self, quorum: Cluster) -> None:
        self.quorum = quorum
        self.servers = ",".join(member.bootstrap for member in quorum.brokers())
        self.ask(CREATE_TOPICS, 7, {"Topics": [{"Name": TOPIC, "NumPartitions": 1, "ReplicationFactor": 3}], "TimeoutMs": 60_000})
        self.topic_id = self.topic()["TopicId"]
        # So that the coordinator is killed apart from the leader.
        for number in itertools.count():
            self.group = f"workers-{number}"
            if self.node("share coordinator") != self.node("leader"):
                break
        earliest = [{"Name": "share.auto.offset.reset", "Value": "earliest"}]
        self.ask(ALTER_CONFIGS, 1, {"Resources": [{"ResourceType": 32, "ResourceName": self.group, "Configs": earliest}]})

    def ask(self, key: int, version: int, request: Value, node: int | None = None) -> Value:
        with closing(Speaker(next(member.port for member in self.quorum.running() if node in (None, member.number)))) as speaker:
            return succeed(speaker, key, version, request)

    def topic(self) -> Value:
        topic: Value = self.ask(METADATA, 12, {"Topics": [{"Name": TOPIC}]})["Topics"][0]
        return topic

    def node(self, role: str) -> int:
        if role == "leader":
            return int(self.topic()["Partitions"][0]["LeaderId"])
        state_key = f"{self.group}:{base64.urlsafe_b64encode(self.topic_id).decode().rstrip('=')}:0"
        kind, key = (2, state_key) if role == "share coordinator" else (0, self.group)
        return int(self.ask(FIND_COORDINATOR, 6, {"KeyType": kind, "CoordinatorKeys": [key]})["Coordinators"][0]["NodeId"])

    def write(self, records: list[bytes]) -> None:
        subprocess.run(["kcat", "-P", "-b", self.servers, "-t", TOPIC, "-K", corpora.FIELD_END.decode(), "-D", corpora.RECORD_END.decode(),
                        "-X", "enable.idempotence=true", "-X", "batch.num.messages=50"], input=corpora.RECORD_END.join(records), check=True,
                       capture_output=True, timeout=PATIENCE)

    def completed(self) -> int:
        """Records whose end the share coordinator has stored."""
        request = {"GroupId": self.group, "Topics": [{"TopicId": self.topic_id, "Partitions": [{"Partition": 0}]}]}
        state = self.ask(STATE_SUMMARY, 1, request, self.node("share coordinator"))["Results"][0]["Partitions"][0]
        return int(state["StartOffset"] + state["DeliveryCompleteCount"])


def check(offset: int, record: bytes, delivered: list[Delivery], confirmed: list[Delivery]) -> None:
    if {one.crc for one in delivered} != {zlib.crc32(record.split(corpora.FIELD_END, 1)[1])}:
        raise RuntimeError(f"record {offset} was not delivered as written: {delivered}")
    deliveries = max(one.number for one in delivered)
    if (offset + 1) % POISON_EVERY == 0:
        confirmed = [one for one in confirmed if one.number == DELIVERY_LIMIT]
        if deliveries != DELIVERY_LIMIT:
            raise RuntimeError(f"poison record {offset} stopped at delivery {deliveries}")
    elif not confirmed and deliveries >= DELIVERY_LIMIT - 1:
        # Below that, a record without confirmation can only have ended by an accept whose response was lost.
        raise RuntimeError(f"record {offset} may have been given up: {delivered}")
    if len(confirmed) > 1 or any(again.time > end.time for end in confirmed for again in delivered):
        raise RuntimeError(f"record {offset} returned after its confirmed end: delivered {delivered}, confirmed {confirmed}")


def kill_during(victim: str, records: list[bytes], queue: Queue, workers: Workers) -> None:
    """Kills while the first half of the records is written and consumed. The second half must be consumed without the victim."""
    before, half = workers.delivered(), len(records) // 2
    node = None if victim == "consumer" else queue.node(victim)
    with ThreadPoolExecutor(1) as pool:
        writing = pool.submit(queue.write, records[:half])
        until(LONG, "records being delivered", lambda: workers.delivered() >= before + half // 2)
        if node is None:
            workers.kill(max(workers.running, key=os.path.getmtime))
            workers.start()
        else:
            queue.quorum.kill(node)
        writing.result()
    queue.write(records[half:])
    until(LONG, f"work going on without the {victim}", lambda: workers.delivered() == before + len(records))
    if node is not None:
        queue.quorum.start([node])
        await_in_sync(queue.quorum)


def run(binary: str, apache: Apache, folder: str, entries: int | None, log: TextIO) -> str:
    begun = time.monotonic()
    with open(corpora.build(folder, entries).path, "rb") as file:
        records = file.read().split(corpora.RECORD_END)[:-1]
    with Cluster(folder, binary, None, dict.fromkeys((1, 2, 3), "highwater"), SETTINGS, roles=BOTH) as quorum:
        queue = Queue(quorum)
        await_in_sync(quorum)
        with closing(Workers(apache, folder, queue.servers, queue.group)) as workers:
            for _ in range(WORKERS):
                workers.start()
            # Each kill gets a part of the input, however long the recovery from the last one took.
            for step, victim in enumerate(VICTIMS):
                first, end = (len(records) * at // len(VICTIMS) for at in (step, step + 1))
                kill_during(victim, records[first:end], queue, workers)
                print(f"{time.monotonic() - begun:6.1f} s  {end} records are delivered; killed: {victim}", file=log, flush=True)
            until(LONG, "all records being complete", lambda: workers.delivered() and queue.completed() == len(records))
            workers.stop()
            workers.delivered()
    delivered, confirmed = workers.events["delivered"], workers.events["confirmed"]
    unconfirmed = len(records) - len(confirmed)
    for offset, record in enumerate(records):
        check(offset, record, delivered[offset], confirmed[offset])
    working = sum(position > 0 for position in workers.read_to.values())
    if working < WORKERS:
        raise RuntimeError(f"only {working} consumers got records")
    return (f"{len(records)} records, {len(records) // POISON_EVERY} of them poison, {len(VICTIMS)} kills, {working} consumers, "
            f"{sum(map(len, delivered.values())) - len(records)} redeliveries, {unconfirmed} accepts stored without a response")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--entries", type=int, help="of the package index; all without it")
    return run_alone("share-queue", parser, lambda given, apache, folder: "share consumers accept every record: " + run(
        given.binary, apache, folder, given.entries, sys.stdout))


if __name__ == "__main__":
    sys.exit(main())
