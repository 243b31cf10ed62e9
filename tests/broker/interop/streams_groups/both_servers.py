"""Runs StreamsGroups.java on a node of each kind: `both_servers.py --binary PATH --jars DIR --classes DIR [--server KIND] [SCENARIO...]`."""

import argparse
import os
import sys

from tests.harness.apache.interop_node import run_alone
from tests.harness.node import Node
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE

KINDS = ("apache", "highwater")
SCENARIOS = ("static", "standby", "restart", "tags", "warmup")
SETTINGS = {"offsets.topic.num.partitions": "1", "group.streams.initial.rebalance.delay.ms": "0", "group.streams.assignment.interval.ms": "0",
            "group.streams.min.heartbeat.interval.ms": "200", "group.streams.heartbeat.interval.ms": "200",
            "group.streams.min.task.offset.interval.ms": "200", "group.streams.task.offset.interval.ms": "200"}


def run(given: argparse.Namespace, apache: Apache, folder: str) -> str:
    kinds, scenarios = given.server or KINDS, given.scenarios or SCENARIOS
    for kind in kinds:
        node = Node(os.path.join(folder, kind), given.binary, SETTINGS, apache=apache, kind=kind)
        node.format()
        server = node.start()
        try:
            done = apache.run("StreamsGroups", node.bootstrap, os.path.join(node.folder, "state"), kind, *scenarios, text=True,
                              timeout=10 * PATIENCE)
        finally:
            server.kill()
        print(done.stdout, end="", flush=True)
        if done.returncode != 0:
            raise RuntimeError(f"streams groups on {kind}:\n{done.stderr[-6000:]}")
    return f"streams groups on {' and '.join(kinds)}: {', '.join(scenarios)}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--server", choices=KINDS, action="append")
    parser.add_argument("scenarios", nargs="*")
    return run_alone("streams-groups", parser, run)


if __name__ == "__main__":
    sys.exit(main())
