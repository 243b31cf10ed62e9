"""Our client against three brokers that are killed all the time: `endurance.py --seconds 600 [--seed N]`.

One program writes numbered records, the members of two groups (one of each protocol) read them. Meanwhile brokers and members
are killed and come back. At the end nothing that was acknowledged may be missing or elsewhere, no record may stand twice or out
of order, and each group must have read everything.
"""

import argparse
import os
import random
import shutil
import signal
import sys
import tempfile
import time

from tests.harness.clusters import Cluster, placements_of
from tests.harness.paths import BINARY, built_program
from tests.harness.servers import Process
from tests.harness.waiting import PATIENCE, until

TOPIC, PARTITIONS, MEMBERS = "lasting", 6, 2
BROKERS = (1, 2, 3)
SETTINGS = {
    "offsets.topic.replication.factor": "3",
    "offsets.topic.num.partitions": "4",
    "min.insync.replicas": "2",
    "log.durability": "page-cache",
    "broker.session.timeout.ms": "2000",
    "broker.heartbeat.interval.ms": "200",
    "group.initial.rebalance.delay.ms": "0",
    "group.consumer.session.timeout.ms": "6000",
    "group.consumer.min.session.timeout.ms": "6000",
    "group.consumer.heartbeat.interval.ms": "1000",
    "group.consumer.min.heartbeat.interval.ms": "1000",
}


class Run:
    def __init__(self, cluster: Cluster, program: str, folder: str, rate: int) -> None:
        self.cluster, self.program, self.folder = cluster, program, folder
        self.servers = ",".join(node.bootstrap for node in cluster.brokers())
        self.logs: dict[str, list[str]] = {"classic": [], "consumer": []}
        self.count = 0
        self.writer = self.start("write", self.servers, TOPIC, str(PARTITIONS), str(rate))
        self.members = {(protocol, number): self.member(protocol) for protocol in self.logs for number in range(MEMBERS)}

    def start(self, *words: str) -> Process:
        self.count += 1
        return Process([self.program, *words], os.path.join(self.folder, f"{words[0]}-{self.count}"))

    def member(self, protocol: str) -> Process:
        started = self.start("read", self.servers, f"readers-{protocol}", TOPIC, protocol)
        self.logs[protocol].append(started.log_path)
        return started

    def disturb(self, choice: random.Random) -> None:
        """A broker dies and comes back, or a member of a group."""
        if choice.random() < 0.5:
            node = choice.choice(self.cluster.brokers())
            node.kill()
            time.sleep(choice.uniform(0, 3))
            node.start()
            # With two replicas away nothing could be written: the next one dies when this one has caught up.
            until(PATIENCE, "all replicas in sync",
                  lambda: [len(one.in_sync) for one in placements_of(self.cluster, TOPIC)] == [len(BROKERS)] * PARTITIONS)
        else:
            key = choice.choice(sorted(self.members))
            self.members[key].kill()
            self.members[key] = self.member(key[0])

    def end(self) -> None:
        for process in [self.writer, *self.members.values()]:
            process.kill()


def entries(path: str) -> list[tuple[int, int, str]]:
    """Lines `partition number offset`; what a killed process wrote half, and what it complained of, is left out."""
    found = []
    with open(path, encoding="utf-8") as file:
        for line in file:
            words = line.split()
            if len(words) == 3 and words[0].isdigit() and words[1].isdigit() and line.endswith("\n"):
                found.append((int(words[0]), int(words[1]), words[2]))
    return found


def check(run: Run) -> int:
    """The number of records that were acknowledged."""
    dump = run.start("dump", run.servers, TOPIC)
    assert dump.wait(600) == 0, dump.output[-2000:]
    stored = {(partition, int(offset)): number for partition, number, offset in entries(dump.log_path)}
    for partition in range(PARTITIONS):
        numbers = [stored[place] for place in sorted(stored) if place[0] == partition]
        assert all(one < other for one, other in zip(numbers, numbers[1:])), f"partition {partition} is out of order, or holds a record twice"
    acknowledged = 0
    for partition, number, offset in entries(run.writer.log_path):
        if offset in "?-":
            continue
        acknowledged += 1
        found = stored.get((partition, int(offset)))
        assert found == number, f"record {number} of partition {partition} was acknowledged at {offset}, where {found} stands"
    places = set(stored)
    for protocol, logs in run.logs.items():
        def missing(paths: list[str] = logs) -> set[tuple[int, int]]:
            return places - {(partition, int(offset)) for path in paths for partition, _, offset in entries(path)}

        deadline = time.monotonic() + PATIENCE
        while missing() and time.monotonic() < deadline:
            time.sleep(1)
        left = missing()
        assert not left, f"the {protocol} group has not read {len(left)} records, as {sorted(left)[:3]}"
    return acknowledged


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--program", default=built_program("endurance"))
    parser.add_argument("--seconds", type=int, default=600)
    parser.add_argument("--rate", type=int, default=2000)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    folder = tempfile.mkdtemp(prefix="highwater_endurance_")
    done = False
    try:
        with Cluster(folder, options.binary, None, {number: "highwater" for number in BROKERS}, SETTINGS) as cluster:
            cluster.create_topic(TOPIC, [[(first + i) % 3 + 1 for i in range(3)] for first in range(PARTITIONS)])
            run = Run(cluster, os.path.abspath(options.program), folder, options.rate)
            try:
                choice, disturbances = random.Random(options.seed), 0
                end = time.monotonic() + options.seconds
                while time.monotonic() < end:
                    time.sleep(choice.uniform(0.5, 3))
                    run.disturb(choice)
                    disturbances += 1
                status = run.writer.stop(signal.SIGTERM)
                assert status == 0, f"the writer ended with {status}: {run.writer.output[-2000:]}"
                acknowledged = check(run)
            finally:
                run.end()
        print(f"{acknowledged} records acknowledged in {options.seconds} s with {disturbances} kills: all there, in order, and read by both groups")
        assert acknowledged > 0
        done = True
    finally:
        if done:
            shutil.rmtree(folder, ignore_errors=True)
        else:
            print(f"what it left lies in {folder}")
    return 0


if __name__ == "__main__":
    sys.exit(main())
