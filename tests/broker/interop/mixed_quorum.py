"""A quorum of three controllers, some of them ours and some Apache Kafka's: `mixed_quorum.py --binary PATH --jars DIR --classes DIR
[--kinds ahh] [--apart] [--dynamic]`.

Topics are made, changed and deleted all the time. Each controller leads once: the two others die in such an order that nobody else
has all that is committed. At the end every broker knows exactly the topics that were acknowledged, all metadata logs hold
the same batches, and each snapshot the same metadata as the log up to there."""

import argparse
import glob
import os
import re
import subprocess
import sys
import threading
import time
from collections.abc import Mapping
from functools import partial
from typing import TextIO

from tests.broker.interop.log_files import batches
from tests.cli.interop.tools import Runner
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH, Node
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.config_requests import SET, TOPIC, describe, incremental_alter
from tests.harness.wire.kafka_wire import Connection

KINDS = {"a": "apache", "h": "highwater"}
NO_ERROR, UNKNOWN_TOPIC, TOPIC_EXISTS = 0, 3, 36
SETTINGS = {
    "metadata.log.max.record.bytes.between.snapshots": "20000",
    "offsets.topic.replication.factor": "1",
}
# Of a snapshot and of the log up to there: where the image comes from, not what it says.
SHELL = ("find /image", "cat /image/topics/byName/*/0 /image/features/metadataVersion")


# How a change is asked for, and which answers mean that it is made: by this request, or by one whose answer was lost.
DONE = {"make": (NO_ERROR, TOPIC_EXISTS), "change": (NO_ERROR,), "delete": (NO_ERROR, UNKNOWN_TOPIC)}


def ask(client: Connection, what: str, topic: str, value: str) -> int:
    """The error code."""
    if what == "make":
        return int(client.create_topic(topic, 2, 10_000))
    if what == "change":
        return int(incremental_alter(client, [(TOPIC, topic, [("retention.ms", SET, value)])])[0][2])
    return int(client.delete_topic(topic, 10_000))


class TopicMaker(threading.Thread):
    """Makes topics, changes them, and deletes every third, through whichever broker answers."""

    def __init__(self, quorum: Cluster) -> None:
        super().__init__(daemon=True)
        self.quorum, self.ending = quorum, threading.Event()
        self.there: dict[str, str] = {}  # name -> retention.ms
        self.gone: set[str] = set()
        self.problem: str | None = None

    def run(self) -> None:
        count = 0
        while not self.ending.is_set() and self.problem is None:
            name, value = f"made-{count}", str(1_000_000 + count)
            self.insist("make", name)
            self.insist("change", name, value)
            self.there[name] = value
            if count % 3 == 2:
                victim = f"made-{count - 1}"
                self.insist("delete", victim)
                del self.there[victim]
                self.gone.add(victim)
            count += 1
            # Two hundred changes are as good as ten thousand, and machines have more to do.
            self.ending.wait(0.05)

    def insist(self, what: str, topic: str, value: str = "") -> None:
        deadline, turn, last = time.monotonic() + PATIENCE, 0, "nobody answers"
        while self.problem is None and time.monotonic() < deadline:
            turn += 1
            brokers = [member for member in self.quorum.running() if member.is_broker]
            try:
                with Connection(brokers[turn % len(brokers)].port, timeout=15) as client:
                    error = ask(client, what, topic, value)
                if error in DONE[what]:
                    return
                last = f"error {error}"
            except OSError as problem:
                last = repr(problem)
            time.sleep(0.02)
        self.problem = self.problem or f"{what} {topic}: {last}"

    def more(self, count: int = 5) -> None:
        """Waits for changes that are made from now on."""
        before = len(self.there) + len(self.gone)
        until(2 * PATIENCE, "topics being made", lambda: self.problem or len(self.there) + len(self.gone) >= before + count)
        if self.problem:
            raise RuntimeError(self.problem)

    def stop(self) -> None:
        self.ending.set()
        self.join()


def let_lead(quorum: Cluster, maker: TopicMaker, chosen: int) -> None:
    """One of the others misses what is committed without it, then the second dies: only `chosen` has everything."""
    others = [member.number for member in quorum.voters() if member.number != chosen]
    if quorum.leader() == others[0]:
        others.reverse()
    quorum.kill(others[0])
    maker.more()
    quorum.kill(others[1])
    quorum.start([others[0]])
    found = quorum.leader()
    if found != chosen:
        raise RuntimeError(f"node {found} leads, and lacks what is committed; node {chosen} has it")
    maker.more()
    quorum.start([others[1]])
    maker.more()


def check_descriptions(quorum: Cluster, runner: Runner) -> None:
    """Every node names the same quorum, and every voter keeps up."""

    def told() -> set[tuple[str, ...]]:
        return {tuple(quorum.describe(member).get(key, "") for key in ("ClusterId", "LeaderId", "LeaderEpoch", "CurrentVoters"))
                for member in quorum.running()}

    until(PATIENCE, "all nodes describing the same quorum", lambda: len(told()) == 1)
    where = ["--bootstrap-controller", quorum.voters()[0].controller]
    status, out, error = runner.run("kafka-metadata-quorum", [*where, "describe", "--replication"])
    rows = [line.split() for line in out.splitlines()[1:]]
    voters = {int(row[0]): int(row[3]) for row in rows if row[-1] in ("Leader", "Follower")}
    if status != 0 or set(voters) != {member.number for member in quorum.voters()} or max(voters.values()) > 1000:
        raise RuntimeError(f"kafka-metadata-quorum describe --replication: {status} {out}{error}")


def check_topics(quorum: Cluster, maker: TopicMaker) -> None:
    """Each broker shows every change that was acknowledged."""
    for member in quorum.brokers():
        with Connection(member.port) as client:

            def is_right(client: Connection = client) -> bool:
                found = client.metadata([*maker.there, *maker.gone], create=False)[1]
                return all(found[name][0] == NO_ERROR for name in maker.there) and all(found[name][0] == UNKNOWN_TOPIC for name in maker.gone)

            until(PATIENCE, f"node {member.number} ({member.kind}) knowing every topic that was acknowledged", is_right)
            names = list(maker.there)
            for error, _, _, name, entries in describe(client, [(TOPIC, name, ["retention.ms"]) for name in names]):
                if error or entries["retention.ms"]["value"] != maker.there[name]:
                    raise RuntimeError(f"node {member.number} ({member.kind}) shows {entries} of {name}, not {maker.there[name]}: {error}")


def by_offset(member: Node) -> dict[int, bytes]:
    return {int.from_bytes(batch[:8], "big"): batch for batch in batches(member.metadata)}


def check_logs(quorum: Cluster) -> tuple[dict[int, bytes], int]:
    """All batches of the log, equal wherever two nodes have them up to where the shortest ends; that end."""
    logs = {member.number: by_offset(member) for member in quorum.nodes.values()}
    end = min(max(log) for log in logs.values())
    whole: dict[int, bytes] = {}
    for number, log in logs.items():
        for offset, batch in log.items():
            if offset <= end and whole.setdefault(offset, batch) != batch:
                raise RuntimeError(f"node {number} ({quorum.nodes[number].kind}) has another batch at offset {offset} of the metadata log")
        missing = [offset for offset in whole if min(log) <= offset <= end and offset not in log]
        if missing:
            raise RuntimeError(f"node {number} ({quorum.nodes[number].kind}) lacks the batch at offset {missing[0]} of the metadata log")
    return whole, end


def tree(quorum: Cluster, path: str) -> list[str]:
    said = []
    for command in SHELL:
        done = subprocess.run([quorum.binary, "metadata-shell", "--snapshot", path, *command.split()], capture_output=True, text=True, timeout=PATIENCE)
        if done.returncode != 0 or done.stderr:
            raise RuntimeError(f"metadata-shell {path}: {done.returncode} {done.stderr[-1000:]}")
        said += done.stdout.splitlines()
    return without_leftovers(said)


def without_leftovers(said: list[str]) -> list[str]:
    """Apache Kafka's image keeps the settings of a topic that came and went between two images (ConfigurationsDelta), and where one
    image ends is a matter of time."""
    topics = {line.split("/")[4] for line in said if line.startswith("/image/topics/byName/")}
    return [line for line in said if not line.startswith("/image/configs/TOPIC:") or line.split("/")[3].removeprefix("TOPIC:") in topics]


def snapshots_of(member: Node) -> dict[str, int]:
    """The end offset of each by its path, without the one that formatting wrote."""
    ends = {path: int(os.path.basename(path)[:20]) for path in sorted(glob.glob(f"{member.metadata}/*.checkpoint"))}
    return {path: end for path, end in ends.items() if end > 0}


def wait_for_snapshots(quorum: Cluster, maker: TopicMaker) -> None:
    """Apache Kafka counts the bytes until its next snapshot from its start, so a node that was restarted may have none yet."""
    for member in quorum.nodes.values():
        until(PATIENCE, f"a snapshot of node {member.number} ({member.kind})", partial(snapshots_of, member))
    maker.more()


def check_snapshots(quorum: Cluster, whole: dict[int, bytes], folder: str) -> int:
    """How many snapshots there are; each says the same as the log up to its end, whoever wrote it."""
    count = 0
    for member in quorum.nodes.values():
        before = count
        for path, end in snapshots_of(member).items():
            if end > max(whole):
                continue
            log = os.path.join(folder, f"{end:020}.log")
            with open(log, "wb") as file:
                file.writelines(whole[offset] for offset in sorted(whole) if offset < end)
            here, there = tree(quorum, path), tree(quorum, log)
            if here != there:
                pair = next((pair for pair in zip(here, there, strict=False) if pair[0] != pair[1]), (len(here), len(there)))
                raise RuntimeError(f"{path} ({member.kind}) says other things than the log: {pair}")
            count += 1
        if count == before:
            raise RuntimeError(f"node {member.number} ({member.kind}) has made no snapshot")
    return count


def stop_and_compare(quorum: Cluster, maker: TopicMaker) -> tuple[dict[int, bytes], int]:
    """What check_logs() gives, of logs that nobody writes any more. The leader stops last: it has everything."""
    if maker.problem:
        raise RuntimeError(maker.problem)
    check_topics(quorum, maker)
    leader = quorum.leader()
    for number in sorted(quorum.nodes, key=lambda number: number == leader):
        quorum.kill(number)
    return check_logs(quorum)


def play(quorum: Cluster, folder: str, runner: Runner, log: TextIO) -> str:
    def tell(what: str) -> None:
        print(f"{time.monotonic() - begun:6.1f} s  {what}", file=log, flush=True)

    begun = time.monotonic()
    tell(f"node {quorum.leader()} leads first")
    maker = TopicMaker(quorum)
    maker.start()
    try:
        maker.more()
        for member in quorum.voters():
            let_lead(quorum, maker, member.number)
            check_descriptions(quorum, runner)
            tell(f"node {member.number} ({member.kind}) has led")
        wait_for_snapshots(quorum, maker)
    finally:
        maker.stop()
    whole, end = stop_and_compare(quorum, maker)
    snapshots = check_snapshots(quorum, whole, folder)
    return f"{len(maker.there) + len(maker.gone)} topics, equal logs up to offset {end}, {snapshots} snapshots"


def run(binary: str, apache: Apache, classes: str, folder: str, log: TextIO, kinds: str = "ahh", apart: bool = False, dynamic: bool = False,
        extra: Mapping[str, str] | None = None) -> str:
    """Raises RuntimeError with what went wrong; else says what was compared."""
    chosen = {number: KINDS[kind] for number, kind in enumerate(kinds, 1)}
    roles = dict.fromkeys(chosen, "controller" if apart else BOTH)
    if apart:
        # One broker of each kind.
        chosen |= {11: "highwater", 12: "apache"}
        roles |= {11: "broker", 12: "broker"}
    runner = Runner(apache.jars, classes)
    try:
        with Cluster(folder, binary, apache, chosen, SETTINGS | dict(extra or {}), roles=roles, dynamic=dynamic) as quorum:
            try:
                return play(quorum, folder, runner, log)
            except AssertionError as problem:
                raise RuntimeError(str(problem)) from None
    finally:
        runner.close()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kinds", default="ahh", help="of the controllers: a(pache) or h(ighwater) each")
    parser.add_argument("--apart", action="store_true", help="brokers are processes of their own")
    parser.add_argument("--dynamic", action="store_true", help="the voters are in the metadata log")

    def work(given: argparse.Namespace, apache: Apache, folder: str) -> str:
        if not re.fullmatch("[ah]{3}", given.kinds):
            raise RuntimeError("--kinds has three letters")
        return run(given.binary, apache, given.classes, folder, sys.stdout, given.kinds, given.apart, given.dynamic)

    return int(run_alone("mixed-quorum", parser, work))


if __name__ == "__main__":
    sys.exit(main())
