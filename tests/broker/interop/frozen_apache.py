"""A frozen broker of Apache Kafka keeps Kafka's timeouts in a cluster whose Highwater brokers are replaced early:
`frozen_apache.py --binary PATH --jars DIR --classes DIR`."""

import argparse
import signal
import sys

from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import Cluster
from tests.harness.leader_changes import create_led_by, in_sync, leader_on, wait_for_new_leader, wait_in_sync
from tests.harness.node import BOTH
from tests.harness.servers import Apache
from tests.harness.wire.kafka_wire import Connection

APACHE, FROZEN, WITNESS = 4, 3, 2
KINDS = {1: "highwater", WITNESS: "highwater", FROZEN: "highwater", APACHE: "apache"}
SETTINGS = {"broker.session.timeout.ms": "3600000", "replica.lag.time.max.ms": "3600000", "highwater.node.silence.min.ms": "1000"}
REQUEST_TIMED_OUT = 7


def send(quorum: Cluster, number: int, which: int) -> None:
    process = quorum.nodes[number].process
    if process is not None:
        process.send(which)


def run(binary: str, apache: Apache, folder: str) -> str:
    roles = {number: BOTH if number == 1 else "broker" for number in KINDS}
    with Cluster(folder, binary, apache, KINDS, SETTINGS, roles=roles) as quorum:
        for topic, leader in (("theirs", APACHE), ("followed", WITNESS), ("ours", FROZEN)):
            create_led_by(quorum, topic, leader)
        send(quorum, FROZEN, signal.SIGSTOP)
        wait_for_new_leader(quorum, "ours", FROZEN)
        send(quorum, FROZEN, signal.SIGCONT)
        wait_in_sync(quorum, "followed")

        send(quorum, APACHE, signal.SIGSTOP)
        witness = quorum.nodes[WITNESS]
        # Longer than any limit of Highwater's.
        with Connection(witness.port) as connection:
            error = connection.produce("followed", 0, [b"value"], timeout_ms=10_000)[0]
        if error != REQUEST_TIMED_OUT or APACHE not in in_sync(witness, "followed") or leader_on(witness, "theirs") != APACHE:
            raise RuntimeError(f"Apache's frozen broker was judged early; the write ended with error {error}")
        with open(quorum.nodes[APACHE].log, encoding="utf-8") as log:
            if any("InvalidRequestException" in line or "UnsupportedVersionException" in line for line in log):
                raise RuntimeError("Apache's broker got a request that it does not understand")
    return "a frozen Highwater broker is replaced early, and one of Apache is not"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    return int(run_alone("silent-apache", parser, lambda given, apache, folder: run(given.binary, apache, folder)))


if __name__ == "__main__":
    sys.exit(main())
