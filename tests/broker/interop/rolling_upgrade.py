"""The steps of docs/upgrades.md: three nodes of an earlier release are upgraded one by one and rolled back, while clients write with
acks=all and groups read and commit. The checks are those of rolling_takeover.py.

rolling_upgrade.py --earlier PATH --binary PATH --jars DIR --classes DIR"""

import argparse
import os
import subprocess
import sys
from contextlib import closing
from typing import TextIO

from tests.broker.interop.rolling_takeover import NODES, SETTINGS, WISHES, Operator, check_same, settle_group
from tests.harness.apache.interop_node import Conversation, run_alone
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until

NEW_KEY = "confluent.value.schema.validation"


def is_healthy(operator: Operator) -> bool:
    return subprocess.run([operator.quorum.binary, "status", "--bootstrap-server", operator.bootstrap], capture_output=True, timeout=PATIENCE).returncode == 0


def roll(cluster: Cluster, binary: str, load: Conversation, log: TextIO) -> None:
    operator = Operator(cluster)
    before, active = operator.answers(), cluster.leader()
    for number in sorted(NODES, key=lambda one: one == active):
        node = cluster.nodes[number]
        cluster.end(number)
        node.binary = binary
        cluster.start([number])
        until(2 * PATIENCE, "a healthy cluster", lambda: is_healthy(operator))
        check_same(before, operator.answers(), f"once node {number} runs {binary}")
        print(f"node {number} runs {binary}: {load('verify')}", file=log, flush=True)


def use_new_key(operator: Operator) -> None:
    """Sets a topic key that the earlier release may lack, and deletes it as the page says."""
    before = operator.answers()
    operator.ask("configs", "--alter", "--topic", "configured", "--add-config", f"{NEW_KEY}=true")
    until(PATIENCE, "the key's listing", lambda: NEW_KEY in operator.ask("configs", "--describe", "--entity-type", "topics"))
    operator.ask("configs", "--alter", "--topic", "configured", "--delete-config", NEW_KEY)
    until(PATIENCE, "the key's removal", lambda: operator.answers() == before)


def play(cluster: Cluster, earlier: str, load: Conversation, log: TextIO) -> str:
    operator = Operator(cluster)
    for wish in WISHES:
        operator.ask(*wish)
    settle_group(cluster, ["kcat"])
    load("begin", "few")
    load("follow")
    operator.until_whole()
    roll(cluster, cluster.binary, load, log)
    use_new_key(operator)
    roll(cluster, earlier, load, log)
    told = f"{load('finish')}, {load('followed')}"
    for topic in operator.ask("topics", "--list", "--exclude-internal").split():
        operator.ask("verify", topic)
    return told


def run(binary: str, earlier: str, apache: Apache, folder: str, log: TextIO) -> str:
    earlier = os.path.abspath(earlier)
    with closing(Cluster(folder, binary, None, dict.fromkeys(NODES, "highwater"), SETTINGS, roles=BOTH, dynamic=True)) as cluster:
        for node in cluster.nodes.values():
            node.binary = earlier
        cluster.start()
        with closing(Conversation(apache, os.path.join(folder, "load.log"), "Load", Operator(cluster).bootstrap, 1, len(NODES))) as load:
            try:
                return f"upgraded and rolled back; {play(cluster, earlier, load, log)}"
            except AssertionError as problem:
                raise RuntimeError(str(problem)) from None


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--earlier", required=True, help="the program `highwater` of the earlier release")
    sys.exit(run_alone("rolling-upgrade", parser, lambda given, apache, folder: run(given.binary, given.earlier, apache, folder, sys.stdout)))
