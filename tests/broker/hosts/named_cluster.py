"""Three combined nodes that know each other only by name."""

from tests.harness.clusters import Cluster
from tests.harness.faults.name_servers import NameServers
from tests.harness.node import BOTH, Node, Settings
from tests.harness.paths import BINARY


def name_of(node: Node) -> str:
    return f"node-{node.number}.test"


def listeners(node: Node, host: str) -> str:
    return f"PLAINTEXT://{host}:{node.port},CONTROLLER://{host}:{node.controller_port}"


class NamedCluster(Cluster):
    def __init__(self, folder: str, names: NameServers, settings: Settings | None = None) -> None:
        super().__init__(folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater"), {"min.insync.replicas": 2, **(settings or {})}, roles=BOTH)
        voters = ",".join(f"{node.number}@{name_of(node)}:{node.controller_port}" for node in self.voters())
        for node in self.voters():
            names.addresses[name_of(node)] = "127.0.0.1"
            node.add_settings({"controller.quorum.voters": voters, "advertised.listeners": listeners(node, name_of(node))})
