"""What 100,000 ACLs cost: small produce requests, where authorization weighs most, on a node without an authorizer and
on one where the client has its right through one of its 200 groups. The nodes take turns, and Debian's slapd checks the logins of both.

acls.py --bin DIR [--rounds N] [--seconds N] [--acls N] [--groups N]"""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
from contextlib import ExitStack

from tests.harness.node import Node
from tests.harness.security.certificates import Authority
from tests.harness.security.ldap_server import GROUPS, HANDLER, PASSWORD, READER, USERS, LdapServer, group, person, user_dn
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import LITERAL, PREFIXED, STANDARD_AUTHORIZER, Op
from tests.harness.wire.group_rights import acl, may_write, own_groups
from tests.harness.wire.sasl_client import SaslConnection, jaas

ALL_GROUPS = 1000


def login_settings(directory: LdapServer) -> dict[str, str]:
    return {"listener.security.protocol.map": "CONTROLLER:PLAINTEXT,SECURE:SASL_PLAINTEXT", "inter.broker.listener.name": "SECURE",
            "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.inter.broker.protocol": "PLAIN",
            "listener.name.secure.plain.sasl.jaas.config": jaas("PLAIN", username="node", password="node-secret"),
            "listener.name.secure.plain.sasl.server.callback.handler.class": HANDLER, "ldap.java.naming.provider.url": directory.url,
            "ldap.java.naming.security.principal": READER, "ldap.java.naming.security.credentials": PASSWORD, "ldap.user.search.base": USERS}


def add_acls(port: int, count: int, groups: int) -> None:
    """Ten for each topic name. Only the last of the user's groups may use all topics."""
    acls = [acl(f"Group:g{i % ALL_GROUPS}", Op.READ, f"load-{i // 10}", pattern=(LITERAL, PREFIXED)[i % 2]) for i in range(count - 1)]
    acls.append(acl(f"Group:g{groups - 1}", Op.ALL, "load-", pattern=PREFIXED))
    with SaslConnection(port) as admin:
        admin.plain("node")
        for first in range(0, count, 5_000):
            results = admin.request("CreateAcls", 3, Creations=acls[first : first + 5_000])["Results"]
            assert not any(result["ErrorCode"] for result in results), results[0]
    with SaslConnection(port) as user:
        assert len(own_groups(user.plain("ann")) or ()) == groups
        until(PATIENCE, "the last ACL", lambda: may_write(user, "load-x"))


def requests_per_second(rawgen: str, port: int, topic: str, seconds: int) -> float:
    def run(*words: str) -> str:
        return subprocess.run([rawgen, *words, f"port={port}", f"topic={topic}", "user=ann"], check=True,
                              stdout=subprocess.PIPE, text=True, timeout=seconds + 120).stdout

    result = json.loads(run("produce", f"seconds={seconds}", "bytes=900", "window=64", "connections=4"))
    run("delete")
    return float(result["requests"] / result["seconds"])


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    for name, default in (("rounds", 60), ("seconds", 1), ("acls", 100_000), ("groups", 200)):
        parser.add_argument(f"--{name}", type=int, default=default)
    arguments = parser.parse_args()
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-acls-"))
        entries = person("node") + person("ann") + "".join(group(f"g{i}", user_dn("ann" if i < arguments.groups else "node")) for i in range(ALL_GROUPS))
        directory = LdapServer(f"{folder}/directory", Authority(f"{folder}/authority").issue("/CN=directory"), entries)
        stack.callback(directory.kill)
        ports: list[int] = []
        for settings in ({}, {"authorizer.class.name": STANDARD_AUTHORIZER, "super.users": "User:node;User:ANONYMOUS", "ldap.group.search.base": GROUPS}):
            node = Node(f"{folder}/node-{len(ports)}", os.path.join(arguments.bin, "highwater"),
                        settings | login_settings(directory) | {"highwater.cores": "1", "log.durability": "page-cache", "log.segment.delete.delay.ms": "0"})
            node.format()
            stack.callback(node.start().kill)
            ports.append(node.port)
        add_acls(ports[1], arguments.acls, arguments.groups)
        rawgen, rounds = os.path.join(arguments.bin, "rawgen"), []
        for number in range(arguments.rounds):
            # Each goes first in half of the rounds.
            rates = {port: requests_per_second(rawgen, port, f"load-{1000 + number}", arguments.seconds) for port in (ports[::-1] if number % 2 else ports)}
            rounds.append([rates[port] for port in ports])
    without, guarded = (statistics.median(rates) for rates in zip(*rounds, strict=True))
    # A machine's speed drifts, so only the two runs of a round are comparable.
    low, cost, high = statistics.quantiles(1 - with_acls / plain for plain, with_acls in rounds)
    print(f"{without:,.0f} requests/s without an authorizer, {guarded:,.0f} with {arguments.acls:,} ACLs and {arguments.groups} groups: "
          f"median cost of a round {cost:.1%}, quartiles {low:.1%} and {high:.1%} (gate: 5 %)")
    return 0 if cost <= 0.05 else 1


if __name__ == "__main__":
    sys.exit(main())
