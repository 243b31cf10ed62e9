"""The steps of docs/migration/zookeeper.md: Apache Kafka 3.9 migrates two brokers from ZooKeeper to a KRaft controller, and Highwater takes over
node by node, while clients write with acks=all and a group reads and commits. The checks are those of rolling_takeover.py.

from_zookeeper.py --binary PATH --jars DIR --classes DIR"""

import argparse
import os
import re
import subprocess
import sys
from contextlib import ExitStack, closing
from pathlib import Path
from typing import TextIO

from tests.broker.interop import old_broker
from tests.broker.interop.rolling_takeover import QUESTIONS, WISHES, Operator, check_same, settle_group
from tests.harness.apache.interop_node import Conversation, run_alone
from tests.harness.clusters import CONTROLLER, Cluster, placement_of
from tests.harness.node import START_SECONDS, Node, Settings
from tests.harness.servers import Apache, Server, apache_jars
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, produce_when_led

BROKERS = (1, 2)
INVALID_RECORD = 87
COMMON = {
    "default.replication.factor": "2",
    "offsets.topic.replication.factor": "2",
    "offsets.topic.num.partitions": "3",
    "group.initial.rebalance.delay.ms": "0",
    "log.cleaner.dedupe.buffer.size": "8388608",
    "inter.broker.listener.name": "PLAINTEXT",
}
# Kafka 4.0 removed the second key. It is left in place, as by an operator who skipped that step.
OLD_TOPIC = {"Name": "old", "NumPartitions": 1, "ReplicationFactor": 2,
             "Configs": [{"Name": "cleanup.policy", "Value": "compact"}, {"Name": "message.downconversion.enable", "Value": "false"}]}


class Migration:
    def __init__(self, cluster: Cluster, zookeeper: str, log: TextIO) -> None:
        self.cluster, self.log = cluster, log
        self.controller = cluster.nodes[CONTROLLER]
        self.zookeeper = {"zookeeper.connect": zookeeper, "zookeeper.session.timeout.ms": "60000"}
        self.migrating = self.zookeeper | {"zookeeper.metadata.migration.enable": "true"}
        self.operator = Operator(cluster)
        self.operator.bootstrap = ",".join(node.bootstrap for node in cluster.brokers())
        self.operator.questions = tuple(question for question in QUESTIONS if question[0] != "features")
        self.before: dict[str, list[str]] = {}

    @staticmethod
    def without_kraft(node: Node) -> dict[str, object]:
        return {"process.roles": None, "node.id": None, "broker.id": node.number, "inter.broker.protocol.version": "3.9"}

    def start_brokers(self) -> None:
        no_quorum = {"controller.quorum.voters": None, "controller.listener.names": None}
        for node in self.cluster.brokers():
            self.cluster.configure(node, {**COMMON, **self.zookeeper, **self.without_kraft(node), **no_quorum})
            node.launch()
        for node in self.cluster.brokers():
            node.wait_listening()
            self.wait_for_log(node, f"[KafkaServer id={node.number}] started")

    @staticmethod
    def wait_for_log(node: Node, words: str) -> None:
        until(START_SECONDS, f"'{words}' in the log of node {node.number}", lambda: words in Path(node.log).read_text(errors="replace"))

    def restart(self, node: Node, settings: Settings, load: Conversation, kind: str = "apache") -> None:
        self.cluster.end(node.number)
        self.cluster.configure(node, {**COMMON, **settings})
        if kind == "highwater":
            report = subprocess.run([self.cluster.binary, "init", "--from", node.config], capture_output=True, text=True, timeout=PATIENCE)
            if report.returncode != 0 or "refused" in report.stdout:
                raise RuntimeError(f"init refuses node {node.number}: {report.stdout}{report.stderr}")
        node.start(kind)
        until(2 * PATIENCE, "all replicas being in sync",
              lambda: not self.operator.insist("topics", "--describe", "--under-replicated-partitions").strip())
        print(f"node {node.number} restarted as {kind}: {load('verify')}", file=self.log, flush=True)

    def check(self, moment: str) -> None:
        check_same(self.before, self.operator.answers(), moment)

    def migrate(self, load: Conversation) -> None:
        identity = Path(self.cluster.brokers()[0].data, "meta.properties").read_text(encoding="utf-8")
        self.cluster.configure(self.controller, {**COMMON, **self.migrating})
        self.cluster.cluster_id = self.controller.format(re.findall(r"(?m)^cluster\.id=(.*)", identity)[0])
        self.controller.start()
        for node in self.cluster.brokers():
            self.restart(node, {**self.migrating, **self.without_kraft(node)}, load)
        self.wait_for_log(self.controller, "Completed migration of metadata from ZooKeeper to KRaft")
        for node in (*self.cluster.brokers(), self.controller):
            self.restart(node, {}, load)
        self.wait_for_log(self.controller, "Completing the ZK migration")

    def take_over(self, load: Conversation) -> None:
        for node in (*self.cluster.brokers(), self.controller):
            self.restart(node, {}, load, "highwater")
            self.check(f"once node {node.number} is Highwater's")

    def check_old_topic(self) -> None:
        """It is still compacted, and the removed key can be deleted."""
        with Connection(self.cluster.nodes[placement_of(self.cluster, "old").leader].port) as connection:
            error, _ = produce_when_led(connection, "old", 0, [b"without a key"])
        if error != INVALID_RECORD:
            raise RuntimeError(f"a compacted topic answered {error} to a record without a key")
        self.operator.ask("configs", "--alter", "--topic", "old", "--add-config", "retention.ms=-1", "--delete-config", "message.downconversion.enable")


def play(migration: Migration, zookeeper: Server, load: Conversation) -> str:
    for wish in WISHES:
        migration.operator.ask(*wish)
    for node in migration.cluster.brokers():  # only the one that is controller creates it
        with closing(Speaker(node.port)) as speaker:
            speaker.call(19, 7, {"Topics": [OLD_TOPIC], "timeoutMs": 60_000})
    migration.operator.insist("topics", "--describe", "--topic", "old")
    settle_group(migration.cluster, ["kcat"])
    load("begin", "few")
    for topic in ("load-1-zstd", "load-1-plain-none"):  # Apache's followers fetch one segment per request
        migration.operator.ask("configs", "--alter", "--topic", topic, "--delete-config", "segment.ms")
    load("follow", "classic")
    migration.before = migration.operator.answers()
    migration.migrate(load)
    zookeeper.kill()
    migration.check("after the migration to KRaft")
    migration.take_over(load)
    migration.check_old_topic()
    load("create", "new")
    return f"{load('verify')}, {load('finish')}, {load('followed')}"


def run(binary: str, apache: Apache, folder: str, log: TextIO) -> str:
    jars = apache_jars("3.9")
    last_with_zookeeper = Apache(jars, folder, ["-XX:TieredStopAtLevel=1"])
    with ExitStack() as stack:
        zookeeper = old_broker.start_zookeeper(jars, folder)
        stack.callback(zookeeper.kill)
        roles = {**dict.fromkeys(BROKERS, "broker"), CONTROLLER: "controller"}
        cluster = stack.enter_context(closing(Cluster(folder, binary, last_with_zookeeper, dict.fromkeys(roles, "apache"), roles=roles)))
        migration = Migration(cluster, zookeeper.bootstrap, log)
        try:
            migration.start_brokers()
            # A light load, so that a restarted JVM catches up on a busy machine.
            load = Conversation(apache, os.path.join(folder, "load.log"), "-Dpause.max.ms=2000", "Load", migration.operator.bootstrap, 1, len(BROKERS))
            stack.callback(load.close)
            return f"from ZooKeeper to KRaft to Highwater; {play(migration, zookeeper, load)}"
        except AssertionError as problem:
            raise RuntimeError(str(problem)) from None


if __name__ == "__main__":
    sys.exit(run_alone("zookeeper", argparse.ArgumentParser(description=__doc__), lambda given, apache, folder: run(given.binary, apache, folder, sys.stdout)))
