"""Follows docs/guide/secure-cluster.md and shared-installation.md as printed, except for the ports and the folder of the shipped files."""

import os
import re
from unittest import mock

from tests.harness.cases.doc_runner import DocTest
from tests.harness.node import NodeProcess
from tests.harness.paths import DOCS, ROOT
from tests.harness.servers import free_ports
from tests.harness.waiting import PATIENCE, until

SERVICE_PORTS = {"registry": 8081, "rest": 8082, "connect": 8083, "sql-server": 8088, "console": 9021}
PORTS = (*range(9090, 9098), *range(9100, 9104), *SERVICE_PORTS.values())


class SharedInstallation(DocTest):
    def setUp(self) -> None:
        super().setUp()
        self.enterContext(mock.patch.dict(os.environ, XDG_CONFIG_HOME=self.folder))
        first = free_ports(len(PORTS))
        self.ports = {printed: first + index for index, printed in enumerate(PORTS)}
        self.certificates, self.servers, self.voters, *_ = self.blocks_of("secure-cluster.md")
        (self.listener, self.users, self.configure, self.services, self.teams, self.checks,
         self.new_team, self.avro_connector) = self.blocks_of("shared-installation.md")

    def blocks_of(self, page: str) -> list[str]:
        text = (DOCS / "guide" / page).read_text(encoding="utf-8").replace("/usr/share/highwater", str(ROOT / "packaging"))
        text = re.sub(r"\b\d{4}\b", lambda found: str(self.ports.get(int(found[0]), found[0])), text)
        return re.findall(r"(?s)```sh\n(.*?)```", text)

    def start_nodes(self) -> list[NodeProcess]:
        nodes = [self.serve(line) for line in self.servers.splitlines()]
        for node in nodes:
            node.wait_for("Kafka Server started")
        return nodes

    def start_service(self, name: str) -> NodeProcess:
        (line,) = (line for line in self.services.splitlines() if line.split()[1] == name)
        service: NodeProcess = self.serve(line)
        until(PATIENCE, f"the start of {name}", lambda: service.process.poll() is not None or "is listening on" in service.output)
        self.assertIsNone(service.process.poll(), service.output)
        return service

    def url_of(self, service: str) -> str:
        return f"https://localhost:{self.ports[SERVICE_PORTS[service]]}"
