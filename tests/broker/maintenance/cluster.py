"""The cluster under maintenance: three nodes with both roles, and on demand a fourth broker. Applications connect with TLS."""

import json
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import closing
from pathlib import Path

from tests.broker.maintenance.wire_tap import WireError, WireTap
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH, Node, Settings
from tests.harness.paths import BINARY
from tests.harness.security.certificates import Authority
from tests.harness.servers import Apache, free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.placements import Placement, placements

VOTERS, EXTRA_BROKER = (1, 2, 3), 4
# The kinds of nodes 1 to 4 when they first start.
KINDS = {"apache": ("apache",) * 4, "highwater": ("highwater",) * 4, "mixed": ("highwater", "apache") * 2, "takeover": ("apache",) * 4}
DESCRIBE_QUORUM = 55
COORDINATORS = {"__consumer_offsets": "group", "__transaction_state": "transaction", "__share_group_state": "share"}
SETTINGS = {
    "default.replication.factor": 3,
    "min.insync.replicas": 2,
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
    "share.coordinator.state.topic.num.partitions": 3,
    "num.io.threads": 2,
    "num.network.threads": 2,
    "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,SSL:SSL",
}


def topic_of(partition: str) -> str:
    return partition.rpartition("-")[0]


def identity_of(node: Node) -> str:
    return os.path.join(node.folder, "identity.pem")


class MaintainedCluster(Cluster):
    """With `on_wire_error`, the nodes advertise the ports of a WireTap."""

    def __init__(self, folder: Path, name: str, apache: Apache | None, note: Callable[[str], None],
                 on_wire_error: Callable[[WireError], None] | None) -> None:
        self.kinds, self.note = dict(enumerate(KINDS[name], 1)), note
        self.authority = Authority(str(folder / "authority"))
        self.tls_ports = {number: free_port() for number in self.kinds}
        self.tap = WireTap(self.authority.context(), on_wire_error) if on_wire_error else None
        self.advertised_ports = {number: free_port() for number in self.kinds} if self.tap else self.tls_ports
        self.pauses = self.leader_changes_in_pauses = 0
        super().__init__(str(folder), BINARY, apache, {number: self.kinds[number] for number in VOTERS}, SETTINGS, roles=BOTH, dynamic=True)

    @property
    def tls_servers(self) -> str:
        return ",".join(f"127.0.0.1:{self.advertised_ports[number]}" for number in VOTERS)

    def configure(self, node: Node, settings: Settings) -> None:
        controller = f",CONTROLLER://{node.controller}" if node.is_controller else ""
        listeners, advertised = (f"PLAINTEXT://{node.bootstrap},SSL://127.0.0.1:{ports[node.number]}{controller}"
                                 for ports in (self.tls_ports, self.advertised_ports))
        stores = self.authority.pem_settings(self.issue_certificate(node))
        super().configure(node, {**settings, **stores, "listeners": listeners, "advertised.listeners": advertised})

    def start(self, numbers: Iterable[int] | None = None) -> None:
        super().start(numbers)
        for node in self.running():
            if self.tap and node.number not in self.tap.acceptors:
                self.tap.listen(node.number, self.advertised_ports[node.number], self.tls_ports[node.number], identity_of(node))

    def end(self, number: int, how: int = signal.SIGTERM) -> None:
        super().end(number, how)
        if self.tap:
            self.tap.refuse(number)

    def close(self) -> None:
        super().close()
        if self.tap:
            self.tap.close()

    def issue_certificate(self, node: Node) -> str:
        path = identity_of(node)
        os.replace(self.authority.issue(f"/CN=node-{node.number}"), path)
        return path

    def tool(self, name: str, *arguments: object) -> str:
        words = [str(each) for each in arguments]
        self.note(f"operator runs {name} {' '.join(words)}")
        servers = ",".join(node.bootstrap for node in self.running())
        done = subprocess.run([self.binary, *name.split(), "--bootstrap-server", servers, *words], capture_output=True, text=True, timeout=5 * PATIENCE)
        if done.returncode != 0:
            raise RuntimeError(f"`{name} {' '.join(words)}` ended with {done.returncode}: {done.stdout[-2000:]}{done.stderr}")
        return done.stdout

    def placements(self) -> dict[str, Placement]:
        return placements(self.running()[0].port)

    def await_placements(self, what: str, holds: Callable[[str, Placement], bool]) -> None:
        """Until all brokers agree, and it holds for every partition."""

        def look() -> bool:
            time.sleep(0.1)  # the servers need the CPU
            first = self.placements()
            return all(holds(*each) for each in first.items()) and all(placements(node.port) == first for node in self.running()[1:])

        until(PATIENCE, what, look)

    def quorum(self, node: Node) -> dict | None:
        """As this node sees it, if it is the active controller."""
        with closing(Speaker(node.controller_port)) as speaker:
            answer = speaker.call(DESCRIBE_QUORUM, 2, {"Topics": [{"TopicName": "__cluster_metadata", "Partitions": [{"PartitionIndex": 0}]}]})
        return next((part for topic in answer["Topics"] for part in topic["Partitions"] if part["ErrorCode"] == 0), None)

    def await_voters(self) -> None:
        """Until the quorum has exactly the expected voters, each with a small lag."""

        def look() -> bool:
            quorum = next(filter(None, map(self.quorum, self.voters())), {"CurrentVoters": []})
            is_close = {each["ReplicaId"]: each["LogEndOffset"] > max(0, quorum["HighWatermark"] - 10) for each in quorum["CurrentVoters"]}
            return is_close == {node.number: True for node in self.voters()}

        until(PATIENCE, "all voters having caught up", look)

    def await_health(self) -> None:
        def knows_all_brokers(node: Node) -> bool:
            with node.process.connect() as connection:
                return connection.metadata([])[0].keys() == self.nodes.keys()

        until(PATIENCE, "all brokers knowing each other", lambda: all(map(knows_all_brokers, self.running())))
        self.await_placements("all replicas being in sync", lambda _, each: each.leader >= 0 and each.in_sync == set(each.replicas))
        self.await_voters()

    def restart(self, node: Node, change: Callable[[Node], None]) -> None:
        """Calls `change` while the node is down."""
        self.note(f"operator stops node {node.number} ({node.kind})")
        self.end(node.number)
        self.await_placements(f"node {node.number} leaving every ISR", lambda _, each: node.number not in each.in_sync)
        change(node)
        self.note(f"operator starts node {node.number} ({node.kind})")
        self.start([node.number])
        self.await_health()

    def replace_disk(self, node: Node) -> None:
        shutil.rmtree(node.data)
        node.format_options = ["--no-initial-controllers"]
        node.format(self.cluster_id)

    def extra_broker(self) -> Node:
        if EXTRA_BROKER not in self.nodes:
            node = self.nodes[EXTRA_BROKER] = self.new_node(EXTRA_BROKER, self.kinds[EXTRA_BROKER], "broker")
            self.configure(node, SETTINGS)
            node.format(self.cluster_id)
            self.start([EXTRA_BROKER])
            self.await_health()
        return self.nodes[EXTRA_BROKER]

    def remove_extra_broker(self) -> None:
        self.end(EXTRA_BROKER)
        shutil.rmtree(self.nodes.pop(EXTRA_BROKER).data)
        self.tool("cluster unregister", "--id", EXTRA_BROKER)
        self.await_health()

    def reassign(self, replicas: Mapping[str, Sequence[int]]) -> None:
        """By names such as topic-0."""
        plan = Path(self.folder, "reassignment.json")
        moves = [{"topic": name.rpartition("-")[0], "partition": int(name.rpartition("-")[2]), "replicas": each} for name, each in replicas.items()]
        plan.write_text(json.dumps({"version": 1, "partitions": moves}), encoding="utf-8")
        self.tool("reassign-partitions", "--execute", "--reassignment-json-file", plan)
        self.await_placements("the reassignment", lambda name, each: each.replicas == tuple(replicas.get(name, each.replicas)))
        self.await_health()

    def elect_preferred(self) -> None:
        self.tool("leader-election", "--election-type", "preferred", "--all-topic-partitions")
        self.await_placements("the preferred replicas leading", lambda _, each: each.leader == each.replicas[0])

    def arrange(self, replicas: Mapping[str, Sequence[int]]) -> None:
        """The first replica of each partition becomes its leader."""
        self.reassign(replicas)
        self.elect_preferred()
