"""A lab that many courses on Kafka give, command by command with Apache's own tools: brokers 1 to 3 and a controller on one
machine, topics with and without replicas, brokers that stop and come back in another order, and an election that loses records.

course_exercise.py --binary PATH --jars DIR --classes DIR [--server highwater|apache] [--only WORD]"""

import argparse
import re
import sys
from collections.abc import Callable

from tests.cli.interop.tools import Runner
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import CONTROLLER, Cluster
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

NOT_ENOUGH_REPLICAS = 19
SETTINGS = {
    "offsets.topic.replication.factor": "1",
    "min.insync.replicas": "1",
    # Leaders return to the first replica by themselves within seconds, not within five minutes.
    "leader.imbalance.check.interval.seconds": "2",
    "broker.session.timeout.ms": "3000",
    "broker.heartbeat.interval.ms": "500",
    "replica.lag.time.max.ms": "3000",
    "unclean.leader.election.interval.ms": "2000",
}
PARTITION = re.compile(r"Partition: (\d+)\s+Leader: (\S+)\s+Replicas: (\S*)\s+Isr: (\S*)")


class Placement:
    """What `kafka-topics --describe` says of one partition."""

    def __init__(self, leader: str, replicas: str, in_sync: str) -> None:
        self.leader = None if leader == "none" else int(leader)
        self.replicas = [int(one) for one in replicas.split(",") if one]
        self.in_sync = {int(one) for one in in_sync.split(",") if one}

    def __repr__(self) -> str:
        return f"(leader {self.leader}, replicas {self.replicas}, in sync {sorted(self.in_sync)})"


class Lab:
    def __init__(self, cluster: Cluster, tools: Runner) -> None:
        self.cluster, self.tools = cluster, tools

    def bootstrap(self) -> str:
        return ",".join(node.bootstrap for node in self.cluster.brokers() if node.process is not None)

    def command(self, name: str, *arguments: str, through: int | None = None) -> str:
        """Standard output of a tool that must succeed."""
        bootstrap = self.bootstrap() if through is None else self.cluster.nodes[through].bootstrap
        status, out, error = self.tools.run(name, ["--bootstrap-server", bootstrap, *arguments])
        if status != 0:
            raise RuntimeError(f"{name} {' '.join(arguments)} ended with {status}: {out}{error}")
        return out

    def create(self, topic: str, *arguments: str, through: int | None = None) -> None:
        out = self.command("kafka-topics", "--create", "--topic", topic, *arguments, through=through)
        expect(f"Created topic {topic}." in out, f"creating {topic} said {out!r}")

    def describe(self, topic: str) -> dict[int, Placement]:
        """Nothing as long as the broker that is asked has not heard of the topic."""
        _, out, _ = self.tools.run("kafka-topics", ["--bootstrap-server", self.bootstrap(), "--describe", "--topic", topic])
        return {int(found[1]): Placement(found[2], found[3], found[4]) for found in PARTITION.finditer(out)}

    def until_placed(self, topic: str, what: str, holds: Callable[[Placement], bool]) -> dict[int, Placement]:
        """Waits until every partition of the topic is as it should be."""
        seen: dict[int, Placement] = {}

        def look() -> bool:
            seen.clear()
            seen.update(self.describe(topic))
            return bool(seen) and all(holds(place) for place in seen.values())

        try:
            until(PATIENCE, what, look)
        except Exception as problem:
            raise RuntimeError(f"{topic}: not {what}, but {seen}") from problem
        return seen

    def produce(self, topic: str, values: list[bytes], acks: int = -1) -> int:
        """The error code of the leader of partition 0, which must exist."""
        leader = self.describe(topic)[0].leader
        if leader is None:
            raise RuntimeError(f"{topic} has no leader")
        with Connection(self.cluster.nodes[leader].port) as connection:
            answer = connection.produce(topic, 0, values, acks, timeout_ms=10_000)
        return 0 if answer is None else answer[0]

    def end_of(self, topic: str) -> int:
        out = self.command("kafka-get-offsets", "--topic", topic)
        return int(out.strip().rsplit(":", 1)[1])

    def stop(self, *numbers: int) -> None:
        for number in numbers:
            self.cluster.nodes[number].stop()

    def start(self, number: int) -> None:
        self.cluster.nodes[number].start()


def expect(holds: bool, otherwise: str) -> None:
    if not holds:
        raise RuntimeError(otherwise)


def topics_through_any_broker(lab: Lab) -> None:
    lab.create("spread", "--partitions", "3", "--replication-factor", "1", through=1)
    lab.create("copied", "--partitions", "3", "--replication-factor", "3", through=2)
    lab.until_placed("copied", "copied to all three brokers", lambda place: place.in_sync == {1, 2, 3})
    leaders = {place.leader for place in lab.describe("copied").values()}
    expect(leaders == {1, 2, 3}, f"the leaders of three partitions are {leaders}")
    status, out, error = lab.tools.run("kafka-topics", ["--bootstrap-server", lab.bootstrap(), "--create", "--topic", "too-much",
                                                        "--partitions", "1", "--replication-factor", "4"])
    words = ("Unable to replicate the partition 4 time(s): The target replication factor of 4 cannot be reached because only 3 "
             "broker(s) are registered")
    expect(status == 1 and words in out + error, f"four replicas on three brokers: status {status}, {out}{error}")


def a_broker_leaves(lab: Lab) -> None:
    lab.stop(3)
    lab.until_placed("copied", "led and copied by brokers 1 and 2", lambda place: place.leader in (1, 2) and place.in_sync == {1, 2})
    lab.start(3)
    lab.until_placed("copied", "in sync again", lambda place: place.in_sync == {1, 2, 3})
    lab.until_placed("copied", "led by the first replicas again", lambda place: place.leader == place.replicas[0])


def one_survivor(lab: Lab) -> None:
    lab.create("guarded", "--replica-assignment", "1:2:3", "--config", "min.insync.replicas=2")
    lab.until_placed("guarded", "in sync", lambda place: place.in_sync == {1, 2, 3})
    expect(lab.produce("guarded", [b"kept by all"]) == 0, "three replicas refuse a record")
    lab.stop(3, 2)
    lab.until_placed("guarded", "left to broker 1", lambda place: place.leader == 1 and place.in_sync == {1})
    error = lab.produce("guarded", [b"refused"])
    expect(error == NOT_ENOUGH_REPLICAS, f"acks=all with one replica of two answered {error}")
    expect(lab.produce("guarded", [b"kept by one"], acks=1) == 0, "acks=1 is refused")
    lab.start(2)
    lab.start(3)
    lab.until_placed("guarded", "in sync again", lambda place: place.in_sync == {1, 2, 3})
    expect(lab.end_of("guarded") == 2, f"the topic ends at {lab.end_of('guarded')}")


def the_last_one_first(lab: Lab) -> None:
    """Broker 1 was the last in the ISR, so nobody else may lead before it is back."""
    lab.create("ordered", "--replica-assignment", "1:2:3,2:3:1,3:1:2")
    lab.until_placed("ordered", "in sync", lambda place: place.in_sync == {1, 2, 3})
    lab.stop(2)
    lab.until_placed("ordered", "without broker 2", lambda place: place.in_sync == {1, 3})
    lab.stop(3)
    lab.until_placed("ordered", "left to broker 1", lambda place: place.leader == 1 and place.in_sync == {1})
    lab.stop(1)
    lab.start(2)
    lab.until_placed("ordered", "without a leader", lambda place: place.leader is None)
    lab.start(1)
    lab.until_placed("ordered", "led", lambda place: place.leader is not None)
    lab.start(3)
    lab.until_placed("ordered", "in sync again", lambda place: place.in_sync == {1, 2, 3})
    lab.until_placed("ordered", "led by the first replicas again", lambda place: place.leader == place.replicas[0])


def an_unclean_election(lab: Lab) -> None:
    lab.create("unclean", "--replica-assignment", "1:2")
    lab.until_placed("unclean", "in sync", lambda place: place.in_sync == {1, 2})
    expect(lab.produce("unclean", [b"on both"] * 5) == 0, "two replicas refuse records")
    lab.stop(2)
    lab.until_placed("unclean", "left to broker 1", lambda place: place.in_sync == {1})
    expect(lab.produce("unclean", [b"on broker 1 alone"] * 3) == 0, "one replica refuses records")
    lab.stop(1)
    lab.start(2)
    lab.until_placed("unclean", "without a leader", lambda place: place.leader is None)
    lab.command("kafka-configs", "--alter", "--entity-type", "topics", "--entity-name", "unclean", "--add-config",
                "unclean.leader.election.enable=true")
    lab.until_placed("unclean", "led by broker 2, which lacks records", lambda place: place.leader == 2)
    expect(lab.end_of("unclean") == 5, f"the topic ends at {lab.end_of('unclean')}, and broker 2 had 5 records")
    lab.start(1)
    lab.until_placed("unclean", "in sync again", lambda place: place.in_sync == {1, 2})
    expect(lab.end_of("unclean") == 5, f"the topic ends at {lab.end_of('unclean')} once broker 1 is back")


STEPS = (topics_through_any_broker, a_broker_leaves, one_survivor, the_last_one_first, an_unclean_election)


def run(binary: str, apache: Apache, classes: str, folder: str, server: str, only: str = "") -> str:
    kinds = dict.fromkeys((CONTROLLER, 1, 2, 3), server)
    tools = Runner(apache.jars, classes)
    try:
        with Cluster(folder, binary, apache, kinds, SETTINGS) as cluster:
            for step in (one for one in STEPS if only in one.__name__):
                step(Lab(cluster, tools))
                print(f"     {step.__name__.replace('_', ' ')}", flush=True)
    finally:
        tools.close()
    return f"the lab of three brokers on {server}"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", choices=("highwater", "apache"), default="highwater")
    parser.add_argument("--only", default="", help="steps with this word in their name")
    sys.exit(run_alone("lab", parser, lambda given, apache, folder: run(given.binary, apache, given.classes, folder, given.server, given.only)))
