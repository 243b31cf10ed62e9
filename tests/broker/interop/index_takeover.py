"""The rolling takeover of rolling_takeover.py, there and back, of a cluster that uses all that its release of Apache Kafka has:
`index_takeover.py --binary PATH --jars DIR --classes DIR [--release 4.4|4.3]`.

The cluster holds the package index. A share group consumes it throughout and rejects some records (java/IndexQueue.java), and ACLs admit
some addresses to a topic. With 4.4, the group has a dead-letter topic and the ACLs name CIDR ranges. No feature level may change."""

import argparse
import os
import sys
import time
from contextlib import ExitStack, closing
from dataclasses import dataclass
from typing import TextIO

from tests.broker.interop.dead_letters.missing_copies import check_missing_copies
from tests.broker.interop.rolling_takeover import NODES, SETTINGS, WISHES, Operator, check_same, replace, settle_group
from tests.broker.interop.secured_cluster import ACCOUNTS
from tests.harness import corpus
from tests.harness.apache.interop_node import Conversation, run_alone
from tests.harness.clusters import Cluster, placements_on
from tests.harness.node import BOTH
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import access_control
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import record_batch

INDEX, DEAD_LETTERS, GUARDED, GROUP = "packages", "dlq.packages", "guarded", "installers"
# Each node leads one partition of each topic, and the dead letters of a partition go to another node.
ASSIGNMENTS = {INDEX: "1:2:3,2:3:1,3:1:2", GUARDED: "1:2:3,2:3:1,3:1:2", DEAD_LETTERS: "2:3:1,3:1:2,1:2:3"}
ALLOWED, DENIED = ("127.0.1.0", "127.0.1.127"), ("127.0.1.128", "127.0.2.1")
PRODUCE, API_VERSIONS, ELECT_LEADERS = 0, 18, 43
TOPIC_AUTHORIZATION_FAILED = 29
PERCENT_PER_STEP = 13  # of the index; one step before the six replacements, and one after
# Only super users can elect a controller before the ACLs are loaded, and the clients, who are anonymous, must not be such.
CONTROLLER_LOGIN = {
    "listener.security.protocol.map": "CONTROLLER:SASL_PLAINTEXT,PLAINTEXT:PLAINTEXT",
    "sasl.mechanism.controller.protocol": "PLAIN",
    "listener.name.controller.sasl.enabled.mechanisms": "PLAIN",
    "listener.name.controller.plain.sasl.jaas.config": ACCOUNTS,
    "super.users": "User:node",
}


@dataclass
class Release:
    levels: dict[str, int]
    allowed_hosts: tuple[str, ...]
    denied_host: str
    has_dead_letters: bool


RELEASES = {"4.4": Release({"metadata.version": 33, "share.version": 2}, ("127.0.1.0/24",), "127.0.1.128/25", True),
            "4.3": Release({"metadata.version": 30, "share.version": 1}, (*ALLOWED, DENIED[0]), DENIED[0], False)}


def prepare(operator: Operator, release: Release) -> None:
    for wish in WISHES:
        operator.ask(*wish)
    for topic in (INDEX, GUARDED):
        operator.ask("topics", "--create", "--topic", topic, "--replica-assignment", ASSIGNMENTS[topic])
    group_settings = "share.auto.offset.reset=earliest"
    if release.has_dead_letters:
        operator.ask("topics", "--create", "--topic", DEAD_LETTERS, "--replica-assignment", ASSIGNMENTS[DEAD_LETTERS],
                     "--config", "errors.deadletterqueue.group.enable=true")
        group_settings += f",errors.deadletterqueue.topic.name={DEAD_LETTERS},errors.deadletterqueue.copy.record.enable=true"
    operator.ask("configs", "--alter", "--entity-type", "groups", "--entity-name", GROUP, "--add-config", group_settings)
    for permission, host in [("deny", release.denied_host), *(("allow", host) for host in ("127.0.0.1", *release.allowed_hosts))]:
        operator.ask("acls", "--add", f"--{permission}-principal", "User:ANONYMOUS", f"--{permission}-host", host, "--operation", "All", "--topic", GUARDED)
    operator.questions = (*operator.questions, ["acls", "--list"], ["configs", "--describe", "--entity-type", "groups", "--entity-name", GROUP])
    settle_group(operator.quorum, ["kcat"])


def finalized_levels(port: int) -> dict[str, int]:
    with closing(Speaker(port)) as speaker:
        return {one["Name"]: one["MaxVersionLevel"] for one in speaker.call(API_VERSIONS, 3, {
            "ClientSoftwareName": "tests", "ClientSoftwareVersion": "1"})["FinalizedFeatures"]}


def restore_leaders(cluster: Cluster) -> None:
    """A restarted node leads nothing until an election."""

    def are_preferred() -> bool:
        with closing(Speaker(cluster.nodes[1].port)) as speaker:
            speaker.call(ELECT_LEADERS, 2, {"ElectionType": 0, "TopicPartitions": None, "TimeoutMs": 60_000})
        return all([one.leader for one in placements_on(node, topic)] == list(NODES) for node in cluster.brokers() for topic in (INDEX, GUARDED))

    until(PATIENCE, "preferred leaders", are_preferred)


def check_acls(cluster: Cluster) -> None:
    """Writes to the partition that each node leads, from addresses at the edges of the ranges."""
    for node in cluster.brokers():
        request = access_control.produce_request(GUARDED, record_batch([b"x"]))
        request["TopicData"][0]["PartitionData"][0]["Index"] = node.number - 1
        for address in ALLOWED:
            with closing(Speaker(node.port, source=address)) as speaker:
                access_control.succeed(speaker, PRODUCE, 9, request)
        for address in DENIED:
            with closing(Speaker(node.port, source=address)) as speaker:
                errors = access_control.errors(speaker.call(PRODUCE, 9, request))
            if errors != {TOPIC_AUTHORIZATION_FAILED}:
                raise RuntimeError(f"node {node.number} ({node.kind}) answers a write from {address} with the errors {errors}")


def play(cluster: Cluster, release: Release, operator: Operator, load: Conversation, queue: Conversation, log: TextIO) -> str:
    levels = finalized_levels(cluster.nodes[1].port)
    if not release.levels.items() <= levels.items():
        raise RuntimeError(f"the cluster begins with the levels {levels}")
    begun = time.monotonic()

    def check(moment: str) -> None:
        operator.until_whole()
        restore_leaders(cluster)
        check_same(before, operator.answers(), moment)
        check_acls(cluster)
        for node in cluster.brokers():
            if (found := finalized_levels(node.port)) != levels:
                raise RuntimeError(f"{moment}, node {node.number} has the levels {found} instead of {levels}")
        print(f"{time.monotonic() - begun:4.0f} s, {moment}: {queue('catch-up')}; load: {load('verify')}", file=log, flush=True)

    load("begin", "few")
    load("follow")
    queue("slowly", PERCENT_PER_STEP)
    operator.until_whole()
    before = operator.answers()
    check("at first")
    for step, number in enumerate((*NODES, *NODES), 2):
        queue("slowly", step * PERCENT_PER_STEP)
        replace(cluster, number)
        check(f"once node {number} runs {cluster.nodes[number].kind}")
        if number == NODES[-1]:
            print(queue("reread"), file=log, flush=True)
    finished = queue("finish")
    without_copy = [(int(partition), int(offset)) for partition, offset in (one.split(":") for one in queue("without-copy").split())]
    check_missing_copies(cluster, INDEX, without_copy)
    return f"{finished}, {len(without_copy)} that Apache Kafka wrote without a copy; load: {load('finish')}, {load('followed')}"


def run(binary: str, apache: Apache, folder: str, name: str, log: TextIO) -> str:
    release = RELEASES[name]
    servers = apache if name == "4.4" else apache.of_release(name)
    settings = SETTINGS | access_control.SETTINGS | CONTROLLER_LOGIN | {"share.coordinator.state.topic.num.partitions": "3"}
    with ExitStack() as stack:
        cluster = stack.enter_context(Cluster(folder, binary, servers, dict.fromkeys(NODES, "apache"), settings, roles=BOTH, dynamic=True))
        operator = Operator(cluster)

        def client(program: str, *arguments: object) -> Conversation:
            command = ("-Dpause.max.ms=500", program, operator.bootstrap, *arguments)  # the index is part of the load
            return stack.enter_context(closing(Conversation(apache, os.path.join(folder, f"{program}.log"), *command)))

        try:
            operator.until_whole()
            prepare(operator, release)
            queue = client("IndexQueue", corpus.build(folder).path, INDEX, GROUP, *[DEAD_LETTERS] * release.has_dead_letters)
            return f"from Apache Kafka {name} and back with unchanged levels: {play(cluster, release, operator, client('Load', 0, len(NODES)), queue, log)}"
        except AssertionError as problem:
            raise RuntimeError(str(problem)) from None


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--release", choices=RELEASES, default="4.4")
    sys.exit(run_alone("index-takeover", parser, lambda given, apache, folder: run(given.binary, apache, folder, given.release, sys.stdout)))
