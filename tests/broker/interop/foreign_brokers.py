"""Apache's brokers in a cluster of our controller: `foreign_brokers.py --binary PATH --jars DIR --classes DIR`.

They register, make topics, replicate; one is killed, its partitions move and its replicas leave the in-sync sets; it comes
back, and then holds everything. One that comes late begins with a snapshot. Who belongs elsewhere, or takes a node id that is
in use, is turned away."""

import argparse
import glob
import json
import os
import subprocess
import sys
from contextlib import closing
from typing import TextIO

from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import CONTROLLER, Cluster
from tests.harness.node import random_id
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until

TOPIC = "shared"
PARTITIONS = 4
RECORDS = 5_000
BROKER_SETTINGS = {"offsets.topic.replication.factor": "2", "initial.broker.registration.timeout.ms": "5000"}


class Scenario(Cluster):
    """Our controller, and Apache's brokers 2 and 3."""

    def __init__(self, binary: str, apache: Apache, folder: str) -> None:
        super().__init__(folder, binary, apache, {2: "apache", 3: "apache"}, BROKER_SETTINGS)
        self.configure(self.nodes[CONTROLLER], {"metadata.log.max.record.bytes.between.snapshots": "3000"})
        self.tools = apache

    def metadata(self, asked: int) -> tuple[set[int], list[tuple[int, set[int]]]]:
        """What this broker tells: who is alive, and leader and in-sync replicas of each partition."""
        done = subprocess.run(["kcat", "-L", "-J", "-b", self.nodes[asked].bootstrap], capture_output=True, timeout=30)
        if done.returncode != 0:
            return set(), []
        told = json.loads(done.stdout)
        partitions = [(part["leader"], {replica["id"] for replica in part["isrs"]})
                      for topic in told["topics"] if topic["topic"] == TOPIC for part in topic["partitions"]]
        return {broker["id"] for broker in told["brokers"]}, partitions

    def wait_for_sync(self, asked: int, nodes: set[int]) -> None:
        """Until all partitions have exactly these in-sync replicas, and one of them as leader."""

        def look() -> bool:
            alive, partitions = self.metadata(asked)
            return alive == nodes and len(partitions) == PARTITIONS and all(
                leader in nodes and in_sync == nodes for leader, in_sync in partitions)

        until(PATIENCE, f"all partitions being in sync on {sorted(nodes)} alone", look)

    def tool(self, name: str, *arguments: str) -> str:
        return str(self.tools.run(f"org.apache.kafka.tools.{name}", *arguments, text=True, check=True).stdout)

    def write(self, asked: int, numbers: range) -> None:
        done = subprocess.run(["kcat", "-P", "-b", self.nodes[asked].bootstrap, "-t", TOPIC, "-X", "acks=all"],
                              input="".join(f"{number}\n" for number in numbers), capture_output=True, text=True, timeout=PATIENCE)
        if done.returncode != 0:
            raise RuntimeError(f"records are not taken: {done.stderr[-500:]}")

    def read(self, asked: int) -> list[int]:
        done = subprocess.run(["kcat", "-C", "-q", "-e", "-b", self.nodes[asked].bootstrap, "-t", TOPIC, "-o", "beginning"],
                              capture_output=True, text=True, timeout=PATIENCE)
        return sorted(int(line) for line in done.stdout.split())


def check_equal(what: str, wanted: list[int], found: list[int]) -> None:
    if wanted != found:
        raise RuntimeError(f"{what}: {len(found)} instead of {len(wanted)}, or others")


def check_observers(cluster: Scenario, nodes: set[int]) -> None:
    told = cluster.tool("MetadataQuorumCommand", "--bootstrap-controller", cluster.nodes[CONTROLLER].controller, "describe",
                        "--replication")
    observers = {int(line.split()[0]) for line in told.splitlines() if "Observer" in line}
    if observers != nodes:
        raise RuntimeError(f"the controller knows other observers than {nodes}: {told}")


def check_refused(cluster: Scenario, number: int, name: str, cluster_id: str | None, words: str) -> None:
    """A broker that ends by itself, and says why."""
    node = cluster.new_node(number, "apache", "broker", name)
    cluster.configure(node, BROKER_SETTINGS)
    node.format(cluster_id)
    try:
        node.start().kill()
    except RuntimeError:
        with open(node.log, encoding="utf-8", errors="replace") as log:
            if words in log.read():
                return
    raise RuntimeError(f"the broker {name} was not turned away with {words}")


def live(cluster: Scenario, log: TextIO) -> None:
    def tell(what: str) -> None:
        print(what, file=log, flush=True)

    cluster.start([CONTROLLER, 2])
    cluster.tool("TopicCommand", "--bootstrap-server", cluster.nodes[2].bootstrap, "--create", "--topic", "many",
                 "--partitions", "200")
    tell("broker 2 is there, and makes topics")
    cluster.start([3])
    until(PATIENCE, "both brokers being alive", lambda: cluster.metadata(2)[0] == {2, 3})
    snapshots = [{os.path.basename(path) for path in glob.glob(f"{cluster.nodes[node].data}/__cluster_metadata-0/*.checkpoint")}
                 for node in (CONTROLLER, 3)]
    if not {name for name in snapshots[1] if not name.startswith("0" * 20)} & snapshots[0]:
        raise RuntimeError(f"broker 3 came late and took no snapshot: {snapshots}")
    tell("broker 3 began with a snapshot")

    cluster.tool("TopicCommand", "--bootstrap-server", cluster.nodes[3].bootstrap, "--create", "--topic", TOPIC,
                 "--partitions", str(PARTITIONS), "--replication-factor", "2")
    cluster.wait_for_sync(2, {2, 3})
    cluster.write(2, range(RECORDS))
    check_equal("records read", list(range(RECORDS)), cluster.read(3))
    check_observers(cluster, {2, 3})
    tell("records are replicated")

    check_refused(cluster, 2, "same-id", cluster.cluster_id, "DUPLICATE_BROKER_REGISTRATION")
    check_refused(cluster, 4, "stranger", random_id(), "INCONSISTENT_CLUSTER_ID")
    tell("strangers are turned away")

    cluster.kill(3)
    cluster.wait_for_sync(2, {2})
    cluster.write(2, range(RECORDS, 2 * RECORDS))
    tell("broker 2 goes on alone")
    cluster.start([3])
    cluster.wait_for_sync(2, {2, 3})
    cluster.kill(2)
    cluster.wait_for_sync(3, {3})
    check_equal("records read from the one that came back", list(range(2 * RECORDS)), cluster.read(3))
    tell("broker 3 came back and has everything")


def run(binary: str, apache: Apache, folder: str, log: TextIO) -> None:
    """Raises RuntimeError with what went wrong."""
    with closing(Scenario(binary, apache, folder)) as cluster:
        try:
            live(cluster, log)
        except AssertionError as problem:
            raise RuntimeError(str(problem)) from None


def main() -> int:
    def work(arguments: argparse.Namespace, apache: Apache, folder: str) -> str:
        run(arguments.binary, apache, folder, sys.stdout)
        return "brokers of Apache live and die in a cluster of our controller"

    return int(run_alone("foreign-brokers", argparse.ArgumentParser(), work))


if __name__ == "__main__":
    sys.exit(main())
