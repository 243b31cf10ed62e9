"""A cluster of 200,000 partitions as its controller and a broker that hosts none of them see it, beside Apache Kafka: how long
it takes to create a topic of 2,000 partitions, until the broker shows a change, and until either has started again from its
snapshot. The other brokers exist on paper: they register and send heartbeats, so that nothing is measured but the metadata.

many_partitions.py --bin DIR [--jars DIR] [--folder DIR] [--partitions N]"""

import argparse
import contextlib
import glob
import os
import shutil
import statistics
import sys
import tempfile
import threading
import time
import uuid
from typing import Any

from bench.broker.loaded_cluster import LoadedCluster, end_on_sigterm
from tests.harness.clusters import CONTROLLER
from tests.harness.node import Node
from tests.harness.servers import Apache
from tests.harness.waiting import until
from tests.harness.wire.kafka_wire import Connection
from tests.harness.wire.messages import load_apis

PARTITIONS, PER_TOPIC, CHANGES, STARTS = 200_000, 2_000, 20, 3
WATCHER, ON_PAPER = 1, (11, 12, 13)
SHARE = 0.25
PATIENCE = 300
CREATE_TOPICS, REGISTER, HEARTBEAT = 19, 62, 63
FEATURES = ("metadata.version", "kraft.version", "transaction.version", "group.version", "eligible.leader.replicas.version",
            "share.version", "streams.version")
APIS = load_apis()
SESSION_SECONDS = 3
# A snapshot is made soon after the last topic.
SETTINGS = {"broker.session.timeout.ms": str(SESSION_SECONDS * 1000), "broker.heartbeat.interval.ms": "500",
            "metadata.log.max.snapshot.interval.ms": "20000"}


def ask_timed(connection: Connection, key: int, version: int, request: dict[str, Any]) -> tuple[dict[str, Any], float]:
    """The answer, and the seconds until it came; writing and reading the messages here does not count."""
    connection.correlation += 1
    frame = APIS[key].frame(version, request, connection.correlation)
    began = time.monotonic()
    connection.socket.sendall(frame)
    answer = connection.receive()
    took = time.monotonic() - began
    return APIS[key].read(version, answer.data[answer.position :]), took


def ask(connection: Connection, key: int, version: int, request: dict[str, Any]) -> dict[str, Any]:
    return ask_timed(connection, key, version, request)[0]


class PaperBrokers:
    """A controller that sees their connections close may take them for dead: they stay open. Heartbeats go on by themselves."""

    def __init__(self, port: int, cluster_id: str) -> None:
        self.lock, self.ended = threading.Lock(), threading.Event()
        self.port, self.epochs, self.connections = port, dict.fromkeys(ON_PAPER, -1), [Connection(port) for _ in ON_PAPER]
        for broker, connection in zip(ON_PAPER, self.connections, strict=True):
            answer = ask(connection, REGISTER, 4, {
                "BrokerId": broker, "ClusterId": cluster_id, "IncarnationId": uuid.uuid4().bytes, "LogDirs": [uuid.uuid4().bytes],
                "Listeners": [{"Name": "PLAINTEXT", "Host": "127.0.0.1", "Port": 1, "SecurityProtocol": 0}],
                "Features": [{"Name": name, "MinSupportedVersion": 0, "MaxSupportedVersion": 1000} for name in FEATURES],
            })
            if answer["ErrorCode"]:
                raise RuntimeError(f"registering broker {broker} answered {answer['ErrorCode']}")
            self.epochs[broker] = answer["BrokerEpoch"]
        until(PATIENCE, "the brokers on paper being unfenced", self.beat)
        threading.Thread(target=self.beat_until_ended, daemon=True).start()

    def beat(self) -> bool:
        """Whether the controller counts all of them as alive."""
        with self.lock:
            answers = [ask(connection, HEARTBEAT, 1, {"BrokerId": broker, "BrokerEpoch": epoch, "CurrentMetadataOffset": epoch})
                       for connection, (broker, epoch) in zip(self.connections, self.epochs.items(), strict=True)]
        return all(not answer["ErrorCode"] and not answer["IsFenced"] for answer in answers)

    def beat_until_ended(self) -> None:
        while not self.ended.wait(0.5):
            with contextlib.suppress(OSError):  # the controller starts again
                self.beat()

    def come_back(self) -> None:
        """To a controller that has started again."""
        with self.lock:
            for connection in self.connections:
                connection.socket.close()
            self.connections = [Connection(self.port) for _ in ON_PAPER]


def create(connection: Connection, topic: str, partitions: int) -> tuple[int, float]:
    """The error code, and how many seconds it took."""
    places = [{"PartitionIndex": index, "BrokerIds": [ON_PAPER[(index + turn) % 3] for turn in range(3)]} for index in range(partitions)]
    request = {"Topics": [{"Name": topic, "NumPartitions": -1, "ReplicationFactor": -1, "Assignments": places}], "timeoutMs": 60_000}
    answer, took = ask_timed(connection, CREATE_TOPICS, 5, request)
    return answer["Topics"][0]["ErrorCode"], took


def must_create(connection: Connection, topic: str, partitions: int) -> float:
    """How many seconds it took."""
    error, took = create(connection, topic, partitions)
    if error:
        raise RuntimeError(f"creating {topic} with {partitions} partitions answered {error}")
    return took


def memory(node: Node) -> int:
    """Bytes that the node holds."""
    assert node.process is not None
    with open(f"/proc/{node.process.process.pid}/status", encoding="ascii") as status:
        return next(int(line.split()[1]) * 1024 for line in status if line.startswith("VmRSS"))


def shows(connection: Connection, topic: str, partitions: int) -> bool:
    error, found = connection.metadata([topic], create=False)[1][topic]
    return not error and len(found) == partitions


def is_shown(node: Node, topic: str, partitions: int) -> bool:
    """By a broker that has just started, and may not answer yet."""
    try:
        with Connection(node.port) as connection:
            return shows(connection, topic, partitions)
    except OSError:
        return False


def snapshot_end(node: Node) -> int:
    names = glob.glob(os.path.join(node.data, "__cluster_metadata-0", "*.checkpoint"))
    return max((int(os.path.basename(name).split("-")[0]) for name in names), default=0)


def is_back(node: Node, paper: PaperBrokers, topic: str) -> bool:
    """Whether the controller that started again decides: it creates a topic."""
    try:
        paper.come_back()
        with Connection(node.port) as connection:
            return paper.beat() and create(connection, topic, 1)[0] == 0
    except OSError:
        return False


def measure(cluster: LoadedCluster, partitions: int) -> dict[str, float]:
    """Seconds, and bytes for each partition that the broker does not host."""
    controller, watcher = cluster.nodes[CONTROLLER], cluster.nodes[WATCHER]
    with open(os.path.join(controller.data, "meta.properties"), encoding="utf-8") as file:
        cluster_id = next(line.split("=", 1)[1].strip() for line in file if line.startswith("cluster.id"))
    paper = PaperBrokers(controller.port, cluster_id)
    found: dict[str, float] = {}
    before = memory(watcher)
    with Connection(controller.port) as asking, Connection(watcher.port) as watching:
        topics = [f"many-{number}" for number in range(partitions // PER_TOPIC)]
        times = [must_create(asking, topic, PER_TOPIC) for topic in topics]
        found["create"] = statistics.median(times[-10:])
        until(PATIENCE, "the broker knowing the last topic", lambda: shows(watching, topics[-1], PER_TOPIC))
        found["memory"] = (memory(watcher) - before) / partitions
        changes = []
        for number in range(CHANGES):
            began = time.monotonic()
            must_create(asking, f"change-{number}", 1)
            while not shows(watching, f"change-{number}", 1):
                pass
            changes.append(time.monotonic() - began)
        found["change"] = statistics.median(changes)
    # Of what was written until now at least; records that say nothing go on, and call for snapshots.
    records = partitions + len(topics)
    until(PATIENCE, f"{cluster.name}: snapshots", lambda: min(snapshot_end(controller), snapshot_end(watcher)) > records)
    starts = []
    for _ in range(STARTS):
        watcher.stop()
        time.sleep(SESSION_SECONDS + 1)  # Apache's controller refuses a broker whose former session may still live
        began = time.monotonic()
        watcher.start()
        until(PATIENCE, f"{cluster.name}: a broker that knows all", lambda: is_shown(watcher, topics[-1], PER_TOPIC))
        starts.append(time.monotonic() - began)
    found["broker"] = statistics.median(starts)
    starts = []
    for number in range(STARTS):
        controller.kill()
        began = time.monotonic()
        controller.start()
        until(PATIENCE, f"{cluster.name}: a controller that decides", lambda at=number: is_back(controller, paper, f"start-{at}"))
        starts.append(time.monotonic() - began)
    found["controller"] = statistics.median(starts)
    paper.ended.set()
    return found


SENTENCES = {
    "create": f"a topic of {PER_TOPIC:,} partitions is created",
    "change": "a new topic is created and shown by a broker",
    "controller": "a controller starts from its snapshot and decides",
    "broker": "a broker starts from its snapshot and shows all",
}


def measure_many_partitions(binaries: str, jars: str, partitions: int = PARTITIONS, parent: str | None = None) -> list[str]:
    folder = tempfile.mkdtemp(prefix="highwater-many-", dir=parent)
    print(f"\nmetadata: {partitions:,} partitions on three brokers, none of them on the one that is asked", flush=True)
    found = {}
    try:
        for name in ("highwater", "apache") if jars else ("highwater",):
            with LoadedCluster(name, folder, binaries, Apache(jars, ".") if jars else None, (WATCHER,), SETTINGS) as cluster:
                found[name] = measure(cluster, partitions)
            print(f"  {name:10} " + ", ".join(f"{key} {value * 1e3:.1f} ms" for key, value in found[name].items() if key != "memory")
                  + f", {found[name]['memory']:.0f} bytes a partition on a broker without it", flush=True)
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    if "apache" not in found:
        return []
    missed = []
    for key, sentence in SENTENCES.items():
        share = found["highwater"][key] / found["apache"][key]
        print(f"  {'held  ' if share <= SHARE else 'MISSED'} {sentence}: {share:.3f} of Apache's time, at most {SHARE}")
        missed += [f"many partitions: {key}"] if share > SHARE else []
    return missed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--jars", default="")
    parser.add_argument("--folder", help="where the logs lie; the system's folder for such files without it")
    parser.add_argument("--partitions", type=int, default=PARTITIONS)
    arguments = parser.parse_args()
    end_on_sigterm()
    return 1 if measure_many_partitions(arguments.bin, arguments.jars, arguments.partitions, arguments.folder) else 0


if __name__ == "__main__":
    sys.exit(main())
