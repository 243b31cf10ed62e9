"""A cluster of three nodes of Apache Kafka is replaced node by node by ours, on the same directories and ports, and given back,
while clients write with acks=all and groups read and commit: `rolling_takeover.py --binary PATH --jars DIR --classes DIR [--rounds N]
[--dynamic] [--secure]`.

These are the steps of docs/guide/takeover.md. Clients see errors only that may be tried again (java/Load.java, java/GroupReader.java),
every acknowledged record is there, and topics, configurations, quotas, users and offsets of groups are what they were. The
rounds have their voters in the configuration and in the metadata log in turn."""

import argparse
import os
import re
import subprocess
import sys
import time
from contextlib import closing
from typing import TextIO

from tests.broker.interop.secured_cluster import GRANTS, SecuredCluster
from tests.harness.apache.interop_node import Conversation, run_alone
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH, OTHER
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until

NODES = (1, 2, 3)
SETTINGS = {
    "default.replication.factor": "3",
    "min.insync.replicas": "2",
    "offsets.topic.replication.factor": "3",
    "offsets.topic.num.partitions": "5",
    "metadata.log.max.record.bytes.between.snapshots": "20000",
}
# What an operator has set, and asks for again after each step.
WISHES = (
    ["topics", "--create", "--topic", "configured", "--partitions", "4", "--config", "retention.ms=604800001", "--config", "max.message.bytes=2000000"],
    ["configs", "--alter", "--entity-type", "topics", "--entity-name", "configured", "--add-config", "segment.ms=86400001"],
    ["configs", "--alter", "--entity-default", "--entity-type", "brokers", "--add-config", "log.cleaner.threads=2"],
    ["configs", "--alter", "--entity-type", "users", "--entity-name", "alice", "--add-config", "producer_byte_rate=100000000"],
    ["configs", "--alter", "--entity-type", "clients", "--entity-default", "--add-config", "consumer_byte_rate=200000000"],
    ["configs", "--alter", "--entity-type", "users", "--entity-name", "bob", "--add-config", "SCRAM-SHA-512=[iterations=8192,password=water]"],
)
QUESTIONS = (
    ["topics", "--describe", "--topic", "configured"],
    ["configs", "--describe", "--entity-type", "topics", "--entity-name", "configured"],
    ["configs", "--describe", "--entity-type", "brokers", "--entity-default"],
    ["configs", "--describe", "--entity-type", "users"],
    ["configs", "--describe", "--entity-type", "clients"],
    ["consumer-groups", "--describe", "--group", "settled"],
    ["features", "describe"],
)
# Who leads changes when a node goes, and so does the moment at which somebody looks. With ZooKeeper, eligible replicas are N/A.
# The supported feature levels are those of the node that answers.
PASSING = re.compile(r"Leader: \d+|Epoch: \d+|Isr: [\d,]+|(?<=Elr: )N/A|SupportedMaxVersion: \S+")


class Operator:
    """The command line tools, through whichever node answers."""

    def __init__(self, quorum: Cluster, secured: SecuredCluster | None = None) -> None:
        self.quorum = quorum
        self.login = ["--command-config", secured.admin_config] if secured else []
        self.questions = (*QUESTIONS, ["acls", "--list"]) if secured else QUESTIONS
        self.bootstrap = ",".join(member.bootstrap for member in quorum.nodes.values())

    def ask(self, name: str, *arguments: str) -> str:
        done = subprocess.run([self.quorum.binary, name, "--bootstrap-server", self.bootstrap, *self.login, *arguments],
                              capture_output=True, text=True, timeout=PATIENCE)
        if done.returncode != 0:
            raise RuntimeError(f"{name} {' '.join(arguments)} ended with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout

    def insist(self, *question: str) -> str:
        """A question that changes nothing, until there is an answer: a busy machine may leave the cluster without a leader."""
        failures = []

        def attempt() -> list[str] | None:
            try:
                return [self.ask(*question)]
            except (RuntimeError, subprocess.TimeoutExpired) as problem:
                failures.append(str(problem))
                return None

        try:
            return str(until(2 * PATIENCE, f"an answer to `{' '.join(question)}`", attempt)[0])
        except AssertionError as problem:
            raise RuntimeError(f"{problem}; the last time: {failures[-1]}") from None

    def answers(self) -> dict[str, list[str]]:
        """Words in order: Apache Kafka lists configurations in the order of a hash map."""
        return {" ".join(question): sorted(" ".join(sorted(re.split(r"[,\s]+", PASSING.sub("", line)))) for line in self.insist(*question).splitlines())
                for question in self.questions}

    def until_whole(self) -> None:
        """What the page tells to wait for between two nodes."""

        def look() -> bool:
            replication = self.insist("metadata-quorum", "describe", "--replication")
            lags = [int(line.split()[3]) for line in replication.splitlines()[1:] if line.split()[-1] == "Follower"]
            if len(lags) != len(NODES) - 1 or max(lags) >= 100:
                return False
            return not self.insist("topics", "--describe", "--under-replicated-partitions").strip()

        until(2 * PATIENCE, "all replicas being in sync", look)


def settle_group(quorum: Cluster, kcat: list[str]) -> None:
    """A group that has committed, and whose members are gone."""
    server = quorum.nodes[1].bootstrap
    lines = "".join(f"{number}\n" for number in range(100))
    subprocess.run([*kcat, "-P", "-b", server, "-t", "configured", "-X", "acks=all"], input=lines, text=True, check=True, capture_output=True, timeout=PATIENCE)
    command = [*kcat, "-b", server, "-G", "settled", "-X", "auto.offset.reset=earliest", "-c", "60", "configured"]
    subprocess.run(command, check=True, capture_output=True, timeout=PATIENCE)


def check_same(before: dict[str, list[str]], now: dict[str, list[str]], moment: str) -> None:
    for question, wanted in before.items():
        if now[question] != wanted:
            lines = sorted(set(wanted) ^ set(now[question]))
            raise RuntimeError(f"{moment}, `{question}` tells other things: {lines[:4]}")


def replace(quorum: Cluster, number: int) -> float:
    """The other server on the directory of this node; how long nobody was there."""
    member = quorum.nodes[number]
    begun = time.monotonic()
    quorum.end(number)
    member.kind = OTHER[member.kind]
    quorum.start([number])
    return time.monotonic() - begun


def play(quorum: Cluster, load: Conversation, log: TextIO, secured: SecuredCluster | None) -> str:
    operator = Operator(quorum, secured)
    for wish in WISHES:
        operator.ask(*wish)
    settle_group(quorum, secured.kcat("admin") if secured else ["kcat"])
    load("begin", "few")
    load("follow")
    operator.until_whole()
    before = operator.answers()
    for _ in ("there", "back"):
        for number in NODES:
            seconds = replace(quorum, number)
            operator.until_whole()
            kind = quorum.nodes[number].kind
            check_same(before, operator.answers(), f"once node {number} is {kind}'s")
            if secured:
                secured.check_guest(quorum.nodes[number].bootstrap)
            print(f"node {number} is {kind}'s after {seconds:.1f} s: {load('verify')}", file=log, flush=True)
    found = load("finish")
    return f"{found}, {load('followed')}"


def run(binary: str, apache: Apache, folder: str, rounds: int, log: TextIO, dynamic_first: bool = False, secure: bool = False) -> str:
    """Raises RuntimeError with what went wrong; a line for each node goes to `log`."""
    told = ""
    secured = SecuredCluster(os.path.join(folder, "security")) if secure else None
    settings = SETTINGS | secured.settings if secured else SETTINGS
    login = [f"-Dclient.config={secured.load_config}"] if secured else []
    for number in range(rounds):
        own = os.path.join(folder, f"round-{number}")
        os.mkdir(own)
        is_dynamic = (number % 2 == 1) != dynamic_first
        print(f"round {number}, voters in the {'metadata log' if is_dynamic else 'configuration'}", file=log, flush=True)
        with closing(Cluster(own, binary, apache, dict.fromkeys(NODES, "apache"), settings, roles=BOTH, dynamic=is_dynamic)) as quorum:
            for node in quorum.nodes.values():
                node.environment = secured.environment if secured else None
            quorum.start()
            for grant in GRANTS if secured else ():
                Operator(quorum, secured).ask(*grant)
            bootstrap = ",".join(member.bootstrap for member in quorum.nodes.values())
            load = Conversation(apache, os.path.join(own, "load.log"), *login, "Load", bootstrap, number, len(NODES))
            try:
                told = play(quorum, load, log, secured)
            except AssertionError as problem:
                raise RuntimeError(str(problem)) from None
            finally:
                load.close()
    return f"{rounds} times there and back; the last time {told}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=1)
    parser.add_argument("--dynamic", action="store_true", help="begin with a round whose voters are in the metadata log")
    parser.add_argument("--secure", action="store_true", help="use SASL_SSL, JKS stores and ACLs")
    return int(run_alone("rolling-takeover", parser,
                         lambda given, apache, folder: run(given.binary, apache, folder, given.rounds, sys.stdout, given.dynamic, given.secure)))


if __name__ == "__main__":
    sys.exit(main())
