"""Runs CoordinatorCases.java against one node of Apache Kafka and one of Highwater."""

import argparse
import os
import sys

from tests.harness.apache.interop_node import run_alone
from tests.harness.node import Node

SETTINGS = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1,
            "group.consumer.max.size": 3, "group.consumer.assignment.interval.ms": 0, "group.share.assignment.interval.ms": 0,
            "group.consumer.migration.policy": "disabled"}


def work(arguments, apache, folder):
    passed = []
    for kind in arguments.servers:
        os.mkdir(os.path.join(folder, kind))
        node = Node(os.path.join(folder, kind), arguments.binary, SETTINGS, apache=apache, kind=kind)
        try:
            node.format()
            node.start()
            done = apache.run("CoordinatorCases", node.bootstrap, timeout=300, text=True)
        finally:
            node.kill()
        if done.returncode != 0:
            raise RuntimeError(f"on {kind}:\n{done.stdout}{done.stderr[-3000:]}")
        passed.append(f"{sum(line.startswith('ok ') for line in done.stdout.splitlines())} cases on {kind}")
    return "coordinator: " + ", ".join(passed)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--servers", nargs="+", choices=("apache", "highwater"), default=["apache", "highwater"])
    sys.exit(run_alone("coordinator", parser, work))
