"""What 100,000 ACLs cost: small produce requests, where authorization weighs most, on a node without an authorizer and
on one where the client is no super user. The nodes take turns.

acls.py --bin DIR [--rounds N] [--seconds N] [--acls N]"""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
from contextlib import ExitStack, closing

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "tests", "support"))

from access_control import ALLOW, CREATE_ACLS, LITERAL, PREFIXED, SETTINGS, Kind, Op, Right, lock_down, succeed  # noqa: E402
from group_client import Speaker  # noqa: E402
from node import Node  # noqa: E402


def add_acls(port: int, count: int) -> None:
    acls = [Right(Op.WRITE, Kind.TOPIC, f"load-{i // 10}").acl("*", ALLOW, (LITERAL, PREFIXED)[i % 2]) | {"Principal": f"User:u{i % 1000}"}
            for i in range(count)]
    with closing(Speaker(port)) as admin:
        lock_down(admin)
        for first in range(0, count, 5_000):
            succeed(admin, CREATE_ACLS, 3, {"Creations": acls[first : first + 5_000]})


def requests_per_second(rawgen: str, port: int, topic: str, seconds: int) -> float:
    def run(*words: str) -> str:
        return subprocess.run([rawgen, *words, f"port={port}", f"topic={topic}"], check=True, stdout=subprocess.PIPE, text=True, timeout=seconds + 120).stdout

    result = json.loads(run("produce", f"seconds={seconds}", "bytes=900", "window=64", "connections=4"))
    run("delete")
    return float(result["requests"] / result["seconds"])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    for name, default in (("rounds", 9), ("seconds", 2), ("acls", 100_000)):
        parser.add_argument(f"--{name}", type=int, default=default)
    arguments = parser.parse_args()
    with ExitStack() as stack:
        ports = []
        for settings in ({}, SETTINGS):
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-acls-"))
            node = Node(folder, os.path.join(arguments.bin, "highwater"),
                             settings | {"highwater.cores": "1", "log.durability": "page-cache", "log.segment.delete.delay.ms": "0"})
            node.format()
            stack.callback(node.start().kill)
            ports.append(node.port)
        add_acls(ports[1], arguments.acls)
        rounds = [[requests_per_second(os.path.join(arguments.bin, "rawgen"), port, f"load-{1000 + number}", arguments.seconds) for port in ports]
                  for number in range(arguments.rounds)]
    without, guarded = (statistics.median(rates) for rates in zip(*rounds, strict=True))
    cost = 1 - guarded / without
    print(f"{without:,.0f} requests/s without an authorizer, {guarded:,.0f} with {arguments.acls:,} ACLs: cost {cost:.1%} (gate: 5 %)")
    return 0 if cost <= 0.05 else 1


if __name__ == "__main__":
    sys.exit(main())
