"""Nodes and services behind one interface. A member keeps its name, ports and folder while its process comes and goes.

Each process has its own session, as a daemon has. In a common one, the kernel would schedule them all like a single program."""

import signal
from pathlib import Path

from tests.harness.servers import free_port
from tests.harness.services import Http, Service

METRICS_TOKEN = "the-token-of-the-metrics"


class Member:
    """`process` is None while the soak has stopped it. `data` is the folder whose size counts, if any."""

    def __init__(self, name, kind, folder, data):
        self.name, self.kind, self.folder, self.data, self.process = name, kind, folder, data, None

    def stop(self, how=signal.SIGTERM):
        """Returns the exit status."""
        process, self.process = self.process, None
        return process.stop(how)

    def runs(self, binary: str) -> bool:
        """A service is a program beside it."""
        return Path(f"/proc/{self.process.process.pid}/exe").resolve().parent == Path(binary).resolve().parent

    def is_ready(self):
        try:
            return self.http.get(self.ready_path).status == 200
        except OSError:
            return False


class NodeMember(Member):
    ready_path = "/readyz/in-sync"

    def __init__(self, name, kind, node, limits):
        super().__init__(name, kind, node.folder, node.data)
        self.node, self.port, self.log, self.limits = node, node.port, node.log, limits
        self.http = Http(f"http://127.0.0.1:{free_port()}")

    def use(self, binary):
        self.node.command = self.limits.around(self, ["setsid", binary, "server", self.node.config])

    def start(self):
        self.process = self.node.start()

    def metrics(self):
        return self.http.as_user(METRICS_TOKEN).metrics()


class Daemon(Service):
    def start(self):
        self.command = ["setsid", *self.command]
        return super().start()


class ServiceMember(Member):
    ready_path = "/readyz"

    def __init__(self, name, kind, verb, folder, ca):
        super().__init__(name, kind, str(folder), str(folder / "state") if verb == "sql-server" else None)
        folder.mkdir()
        self.verb, self.port, self.settings, self.binary = verb, free_port(), {}, None
        self.log = f"{folder}/{verb}-{self.port}.log"
        self.http = Http(f"https://127.0.0.1:{self.port}", ca)

    def use(self, binary):
        self.binary = binary

    def start(self):
        self.process = Daemon(self.binary, self.verb, self.folder, self.settings, port=self.port, ca=self.http.ca)
