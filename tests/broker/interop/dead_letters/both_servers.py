"""Dead letters between an Apache broker and a Highwater broker: `both_servers.py --binary PATH --jars DIR --classes DIR`.

Each writes to the other over a SASL listener, and finishes the dead letters that the other has left pending."""

import argparse
import signal
import sys
from contextlib import closing

from tests.broker.interop.dead_letters.client import COPY, ENABLED, SETTINGS, Client, Letter
from tests.broker.interop.secured_cluster import ACCOUNTS
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import CONTROLLER, Cluster, placement_of
from tests.harness.servers import Apache, free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection


def secure(cluster: Cluster) -> None:
    for node in cluster.brokers():
        listeners = f"PLAINTEXT://{node.bootstrap},BROKERS://127.0.0.1:{free_port()}"
        node.add_settings({"listeners": listeners, "advertised.listeners": listeners, "inter.broker.listener.name": "BROKERS",
                           "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,BROKERS:SASL_PLAINTEXT",
                           "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN",
                           "listener.name.brokers.plain.sasl.jaas.config": ACCOUNTS})


def await_leader(cluster: Cluster, topic: str, leader: int) -> None:
    until(PATIENCE, f"the leader {leader} of {topic}", lambda: placement_of(cluster, topic).leader == leader)


def reject_one(client: Client, name: str) -> None:
    client("produce", name, 0, "zstd", 5, 7)
    client.join(name)
    client("work", "ar", 2)


def hand_over(cluster: Cluster, client: Client, successor: str) -> None:
    """Broker 1 is killed while the dead-letter topic has no leader."""
    name = f"to-{successor}"
    client.queue(name, COPY)
    client("topic", f"dlq.{name}", 2, ENABLED)
    cluster.end(2)
    await_leader(cluster, f"dlq.{name}", -1)
    reject_one(client, name)
    client("leave")
    cluster.end(1, signal.SIGKILL)
    cluster.nodes[1].kind = successor
    cluster.start([1, 2])
    await_leader(cluster, f"dlq.{name}", 2)
    client.join(name)
    client.finish(name, [Letter(1, 7)])


def run(binary: str, apache: Apache, folder: str) -> str:
    with closing(Cluster(folder, binary, apache, {1: "apache", 2: "highwater"}, SETTINGS)) as cluster:
        secure(cluster)
        cluster.start([CONTROLLER, 1])
        with closing(Client(apache, folder, cluster.nodes[1].bootstrap)) as client:
            # Places the coordinators on broker 1.
            client.queue("local", COPY)
            client("topic", "dlq.local", 1, ENABLED)
            reject_one(client, "local")
            client.finish("local", [Letter(1, 7)])
            cluster.start([2])
            with Connection(cluster.nodes[1].port) as connection:
                until(PATIENCE, "the registration of broker 2", lambda: len(connection.metadata([])[0]) == 2)
            for source, target in ((1, 2), (2, 1)):
                name = f"from-{source}"
                client("topic", f"dlq.{name}", target, ENABLED)
                client.queue(name, COPY, leaders=str(source))
                reject_one(client, name)
                client.finish(name, [Letter(1, 7)])
            hand_over(cluster, client, "highwater")
            hand_over(cluster, client, "apache")
    return "dead letters pass between Apache Kafka and Highwater, and each finishes those of the other"


def main() -> int:
    return run_alone("dead-letters", argparse.ArgumentParser(description=__doc__), lambda given, apache, folder: run(given.binary, apache, folder))


if __name__ == "__main__":
    sys.exit(main())
