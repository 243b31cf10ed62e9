"""Runs the steps of ControllerAdmin.java against a cluster of each kind: a combined node, and a controller that does not vote."""

import argparse
import os
import socket
import sys
from contextlib import closing

from tests.harness.apache.interop_node import Conversation, run_alone
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH, LEVELS_OF_4_3, SINGLE_NODE
from tests.harness.servers import free_port
from tests.harness.wire.access_control import SETTINGS


def has_ipv6():
    try:
        with socket.create_server(("::1", 0), family=socket.AF_INET6):
            return True
    except OSError:
        return False


def check(kind, binary, apache, folder):
    with closing(Cluster(folder, binary, apache, {1: kind, 2: kind}, SINGLE_NODE | SETTINGS, roles={1: BOTH, 2: "controller"},
                         dynamic=True, guests=[2])) as cluster:
        node, ipv6 = cluster.nodes[1], f"[::1]:{free_port()}" if has_ipv6() else None
        if ipv6:
            advertised = f"PLAINTEXT://{node.bootstrap},SIX://{ipv6}"
            node.add_settings({"listeners": f"{advertised},CONTROLLER://{node.controller}", "advertised.listeners": advertised,
                               "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SIX:PLAINTEXT"})
        cluster.format(*LEVELS_OF_4_3)
        cluster.start()
        with closing(Conversation(apache, os.path.join(folder, "client.log"), "ControllerAdmin", node.bootstrap, node.controller)) as step:
            step("levels")
            step("forms")
            step("matching", node.bootstrap, 4)
            if ipv6:
                step("matching", ipv6, 6)
            else:
                print("NOT RUN: ranges with an IPv6 client, since this machine has no ::1")
            step("idempotence")
            step("unregister-running")
            cluster.end(2)
            step("unregister-stopped")


def work(arguments, apache, folder):
    kinds = [arguments.kind] if arguments.kind else ["apache", "highwater"]
    for kind in kinds:
        try:
            check(kind, arguments.binary, apache, os.path.join(folder, kind))
        except RuntimeError as problem:
            raise RuntimeError(f"{kind}: {problem}") from problem
    return f"address ranges and the unregistration of a controller on {' and '.join(kinds)}"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--kind", choices=("apache", "highwater"), help="default: both")
    sys.exit(run_alone("controller", parser, work))
