"""Share groups beside Apache Kafka: acknowledged records per second of the broker's CPU time. Eight members work through a backlog on two
partitions. As Java's consumer does by default, each takes 500 records per ShareFetch and accepts them in its next one. A record counts when
the broker has confirmed that. Ours has then synced the acknowledgement to disk; Apache leaves it in the page cache.

share.py --bin DIR --jars DIR [--records N] [--rounds N] [--warm SECONDS] [--folder DIR]"""

import argparse
import itertools
import os
import selectors
import statistics
import sys
import tempfile
import time
from contextlib import closing
from typing import Any

from bench.broker.brokers import CLIENT_CPU, Apache, Highwater
from bench.broker.loaded_cluster import end_on_sigterm
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import succeed
from tests.harness.wire.group_client import FIND_COORDINATOR, Speaker
from tests.harness.wire.kafka_wire import Connection, leader_of, record_batch
from tests.harness.wire.share_session import ACCEPT, ShareSession, acquired_in, partitions_in

METADATA, INITIALIZE_STATE = 3, 83
TOPIC, PARTITIONS, MEMBERS = "jobs", 2, 8
RECORD_BYTES, BATCH_RECORDS = 100, 100
GATE = 3.0


class Backlog:
    """A topic on one broker. Each pass over it is made by a new group."""

    def __init__(self, broker: Any, records: int) -> None:
        self.broker, self.groups = broker, (f"workers-{number}" for number in itertools.count())
        self.end = records // PARTITIONS // BATCH_RECORDS * BATCH_RECORDS
        batch = record_batch([bytes(RECORD_BYTES)] * BATCH_RECORDS)
        with Connection(broker.port) as connection:
            connection.create_topic(TOPIC, PARTITIONS)
            for partition in range(PARTITIONS):
                leader_of(connection, TOPIC, partition)
                for _ in range(self.end // BATCH_RECORDS):
                    until(PATIENCE, "a write", lambda index=partition: connection.produce_batch(TOPIC, index, batch)[0] == 0)
        with closing(Speaker(broker.port)) as admin:
            self.topic_id = succeed(admin, METADATA, 12, {"Topics": [{"Name": TOPIC}]})["Topics"][0]["TopicId"]
            succeed(admin, FIND_COORDINATOR, 6, {"KeyType": 2, "CoordinatorKeys": ["workers:AAAAAAAAAAAAAAAAAAAABw:0"]})

    def new_members(self) -> list[ShareSession]:
        group = next(self.groups)
        partitions = [{"Partition": index, "StateEpoch": 1, "StartOffset": 0} for index in range(PARTITIONS)]
        with closing(Speaker(self.broker.port)) as admin:
            succeed(admin, INITIALIZE_STATE, 0, {"GroupId": group, "Topics": [{"TopicId": self.topic_id, "Partitions": partitions}]})
        return [ShareSession(self.broker.port, group, f"member-{number}", self.topic_id, [number % PARTITIONS]) for number in range(MEMBERS)]

    def consume(self, members: list[ShareSession]) -> int:
        """Returns the number of confirmed records."""
        delivered, confirmed = [0] * PARTITIONS, 0
        unconfirmed = dict.fromkeys(members, 0)
        with selectors.DefaultSelector() as selector:
            for member in members:
                selector.register(member.speaker.socket, selectors.EVENT_READ, member)
                member.send_fetch(MaxWaitMs=100)
            while selector.get_map():
                for key, _ in selector.select():
                    member, partition = key.data, key.data.partitions[0]
                    response = member.receive()
                    ranges = acquired_in(response)
                    count = sum(last - first + 1 for first, last, _ in ranges)
                    entries = partitions_in(response)
                    if response["ErrorCode"] or any(one["ErrorCode"] or one["AcknowledgeErrorCode"] for one in entries):
                        raise RuntimeError(f"{self.broker.name}: {str(response)[:500]}")
                    if any(number != 1 for _, _, number in ranges) or sum(len(one["Records"]) for one in entries) < count * RECORD_BYTES:
                        raise RuntimeError(f"{self.broker.name} delivered {ranges} twice or without their bytes")
                    confirmed += unconfirmed[member]
                    unconfirmed[member] = count
                    delivered[partition] += count
                    if ranges or delivered[partition] < self.end:
                        member.send_fetch({partition: [(first, last, ACCEPT) for first, last, _ in ranges]}, MaxWaitMs=100,
                                          MaxRecords=500 if delivered[partition] < self.end else 0)
                    else:
                        selector.unregister(member.speaker.socket)
        return confirmed

    def measure(self) -> tuple[float, float]:
        """Records per CPU second of the broker, and per second."""
        members = self.new_members()
        cpu, begun = self.broker.cpu_ns(), time.monotonic()
        confirmed = self.consume(members)
        cpu, seconds = self.broker.cpu_ns() - cpu, time.monotonic() - begun
        for member in members:
            member.speaker.close()
        if confirmed != self.end * PARTITIONS:
            raise RuntimeError(f"{self.broker.name} confirmed {confirmed} of {self.end * PARTITIONS} records")
        return confirmed / cpu * 1e9, confirmed / seconds


def compare(brokers: list[Any], records: int, rounds: int, warm_seconds: float) -> float:
    """Prints the medians; returns the ratio per CPU second."""
    backlogs = [Backlog(broker, records) for broker in brokers]
    backlogs[0].measure()
    warm_until = time.monotonic() + warm_seconds
    while time.monotonic() < warm_until:
        backlogs[1].measure()
    passes: dict[Backlog, list[tuple[float, float]]] = {backlog: [] for backlog in backlogs}
    for _ in range(rounds):
        for backlog in backlogs + backlogs[::-1]:
            passes[backlog].append(backlog.measure())
    medians = []
    for backlog, figures in passes.items():
        per_cpu, per_second = (statistics.median(column) for column in zip(*figures, strict=True))
        print(f"{backlog.broker.name:10} {per_cpu:14,.0f} records per CPU second {per_second:12,.0f} per second")
        medians.append(per_cpu)
    return medians[0] / medians[1]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--jars", required=True)
    parser.add_argument("--records", type=int, default=2_000_000)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--warm", type=float, default=40, help="seconds for Apache's JIT compiler")
    parser.add_argument("--folder")
    given = parser.parse_args()
    end_on_sigterm()
    os.sched_setaffinity(0, {int(CLIENT_CPU)})
    brokers: list[Any] = []
    with tempfile.TemporaryDirectory(prefix="highwater-share-", dir=given.folder) as folder:
        try:
            brokers.append(Highwater(given.bin, os.path.join(folder, "highwater"), "fsync", None))
            brokers.append(Apache(given.jars, os.path.join(folder, "apache"), "page-cache", None))
            ratio = compare(brokers, given.records, given.rounds, given.warm)
        finally:
            for broker in brokers:
                broker.stop()
    print(f"ratio {ratio:.1f}; {'meets' if ratio >= GATE else 'MISSES'} the goal of {GATE:.0f}")
    return 0 if ratio >= GATE else 1


if __name__ == "__main__":
    sys.exit(main())
