"""One Kafka node for tests and benchmarks: writes its configuration, formats its directories, and starts and stops its
process. The server is Highwater or Apache Kafka, and may change between two starts."""

import base64
import os
import re
import signal
import subprocess
from collections.abc import Mapping, Sequence

from tests.harness.servers import Apache, Process, free_port, wait_for_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

BOTH = "broker,controller"
OTHER = {"apache": "highwater", "highwater": "apache"}
JOURNAL = "run-highwater-journal-replay"
START_SECONDS = 3 * PATIENCE  # several JVMs may start at once
# For `format`: feature levels that Highwater 1.0.0 and Apache Kafka 4.3 can read.
LEVELS_OF_4_3 = ("--release-version", "4.3")
# What a cluster of one broker needs.
SINGLE_NODE = {
    "offsets.topic.replication.factor": "1",
    "transaction.state.log.replication.factor": "1",
    "transaction.state.log.min.isr": "1",
    "share.coordinator.state.topic.replication.factor": "1",
    "share.coordinator.state.topic.min.isr": "1",
    "group.initial.rebalance.delay.ms": "0",
}

Settings = Mapping[str, object]


def random_id() -> str:
    """A cluster or directory id. Like Kafka's, it never begins with a dash."""
    return "A" + base64.urlsafe_b64encode(os.urandom(16)).decode()[1:22]


def write_config(path: str, data: str, port: int, controller_port: int, settings: Settings, number: int = 1, roles: str = BOTH) -> str:
    """Writes a server.properties and returns its path. `settings` take precedence, and a value of None removes a key."""
    broker = f"{settings.get('inter.broker.listener.name') or 'PLAINTEXT'}://127.0.0.1:{port}" if "broker" in roles else None
    controller = f"CONTROLLER://127.0.0.1:{controller_port}" if "controller" in roles else None
    values = {
        "process.roles": roles,
        "node.id": number,
        "listeners": ",".join(filter(None, (broker, controller))),
        "advertised.listeners": broker,
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.bootstrap.servers": f"127.0.0.1:{controller_port}",
        "log.dirs": data,
        **settings,
    }
    with open(path, "w", encoding="utf-8") as file:
        file.writelines(f"{key}={value}\n" for key, value in values.items() if value is not None)
    return path


def format_directories(command: Sequence[str], config: str, cluster_id: str | None, *options: str) -> str:
    """Returns the cluster id, which is a new one if none is given. `command` is the program that has `format`."""
    cluster_id = cluster_id or random_id()
    done = subprocess.run([*command, "format", "-t", cluster_id, "-c", config, *options], capture_output=True, text=True, timeout=START_SECONDS)
    if done.returncode != 0:
        raise RuntimeError(f"formatting {config} ended with status {done.returncode}:\n{(done.stdout + done.stderr)[-2000:]}")
    return cluster_id


class NodeProcess(Process):
    """One run of a server. If the system chooses the port, `wait_ready` reads it from the log."""

    def __init__(self, command: Sequence[str], log_path: str, port: int = 0, environment: Mapping[str, str] | None = None) -> None:
        super().__init__(command, log_path, environment)
        self.port = port

    @property
    def bootstrap(self) -> str:
        return f"127.0.0.1:{self.port}"

    def connect(self, **options: object) -> Connection:
        return Connection(self.port, **options)

    def wait_for(self, words: str) -> None:
        """Waits until the log holds them."""
        until(PATIENCE, f"a line with '{words}'", lambda: words in self.output)

    def wait_ready(self) -> "NodeProcess":
        self.port = self.port_of("PLAINTEXT")
        return self

    def port_of(self, listener: str) -> int:
        """Waits until Highwater logs it."""

        def look() -> re.Match[str] | None:
            ended = self.process.poll() is not None  # before the log is read, so that no line is missed
            found = re.search(rf"(?m)^  {listener} +\S+:(\d+) .*\n", self.output)
            if found is None and ended:
                raise AssertionError(f"the node ended with {self.process.returncode}:\n{self.output}")
            return found

        return int(until(PATIENCE, f"the port of {listener} in the log", look).group(1))


class Node:
    """Its folder and ports stay while its process comes and goes. `kind` is "highwater" or "apache". A node that is not
    `in_cluster` is its own controller and has the SINGLE_NODE settings."""

    def __init__(self, folder: str, binary: str, settings: Settings | None = None, *, apache: Apache | None = None, kind: str = "highwater",
                 number: int = 1, roles: str = BOTH, in_cluster: bool = False) -> None:
        self.folder, self.binary, self.apache, self.kind = folder, os.path.abspath(binary), apache, kind
        self.number, self.roles, self.in_cluster = number, roles, in_cluster
        self.is_broker, self.is_controller = "broker" in roles, "controller" in roles
        self.data, self.config, self.log = (os.path.join(folder, name) for name in ("data", "server.properties", "log"))
        self.metadata = os.path.join(self.data, "__cluster_metadata-0")
        self.port = free_port()  # for clients: the broker's listener, else the controller's
        self.controller_port = free_port() if self.is_broker and self.is_controller else self.port
        self.format_options = ["--standalone"]
        self.own_command: list[str] | None = None
        self.environment: Mapping[str, str] | None = None
        self.process: NodeProcess | None = None
        os.makedirs(folder, exist_ok=True)
        self.configure(settings or {})

    @property
    def bootstrap(self) -> str:
        return f"127.0.0.1:{self.port}"

    @property
    def controller(self) -> str:
        return f"127.0.0.1:{self.controller_port}"

    def configure(self, settings: Settings) -> None:
        """Replaces the settings for the next start."""
        self.settings = dict(settings)
        defaults = {} if self.in_cluster else SINGLE_NODE
        write_config(self.config, self.data, self.port, self.controller_port, {**defaults, **settings}, self.number, self.roles)

    def add_settings(self, settings: Settings) -> None:
        self.configure({**self.settings, **settings})

    def java(self) -> list[str]:
        if self.apache is None:
            raise RuntimeError(f"node {self.number} needs Apache Kafka's jars")
        return self.apache.server_java("400m" if self.in_cluster else "1g")

    def format(self, cluster_id: str | None = None, *options: str) -> str:
        """With the tool of the node's kind. Returns the cluster id."""
        command = [self.binary] if self.kind == "highwater" else [*self.java(), "kafka.tools.StorageTool"]
        return format_directories(command, self.config, cluster_id, *self.format_options, *options)

    def directory_id(self) -> str:
        with open(os.path.join(self.data, "meta.properties"), encoding="utf-8") as file:
            return next(line.strip().partition("=")[2] for line in file if line.startswith("directory.id="))

    @property
    def command(self) -> list[str]:
        """Starts the server. Assign to it to run the server under another program, such as taskset."""
        server = [self.binary, "server"] if self.kind == "highwater" else [*self.java(), "kafka.Kafka"]
        return self.own_command or [*server, self.config]

    @command.setter
    def command(self, command: list[str]) -> None:
        self.own_command = command

    def has_journal(self) -> bool:
        return any(os.path.exists(os.path.join(root, JOURNAL)) for root in str(self.settings.get("log.dirs") or self.data).split(","))

    def replay_journal(self) -> str:
        """Returns what the command printed."""
        done = subprocess.run([self.binary, "journal", "replay", "-c", self.config], capture_output=True, text=True, timeout=START_SECONDS)
        if done.returncode != 0:
            raise RuntimeError(f"the replay on node {self.number} ended with status {done.returncode}:\n{(done.stdout + done.stderr)[-2000:]}")
        return done.stdout

    def launch(self) -> NodeProcess:
        """Starts the process without waiting for it. Apache Kafka follows a crashed Highwater as in docs/guide/takeover.md."""
        if self.kind == "apache" and self.has_journal():
            self.replay_journal()
        self.process = NodeProcess(self.command, self.log, self.port, self.environment)
        return self.process

    def wait_listening(self) -> None:
        assert self.process is not None, f"node {self.number} was not started"
        try:
            wait_for_port(self.port, self.process.process, START_SECONDS)
        except RuntimeError as problem:
            output = self.process.output
            self.kill()
            raise RuntimeError(f"node {self.number}: {problem}:\n{output[-3000:]}") from None

    def start(self, kind: str | None = None) -> NodeProcess:
        """Returns when the port accepts connections."""
        self.kind = kind or self.kind
        process = self.launch()
        self.wait_listening()
        return process

    def stop(self, how: int = signal.SIGTERM) -> int | None:
        """The exit status after this signal; None if the node was not running."""
        process, self.process = self.process, None
        return None if process is None else int(process.stop(how))

    def kill(self) -> None:
        self.stop(signal.SIGKILL)
