"""Clusters of several controllers on one machine. Each node opens its directory with our server or Apache Kafka's, and may
change from one to the other between two starts."""

import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterable, Mapping

from clusters import commands_of
from servers import Apache, Process, free_port, wait_for_port
from waiting import PATIENCE, until

OTHER = {"apache": "highwater", "highwater": "apache"}
BOTH = "broker,controller"


class Member:
    """One node: its configuration and its directory stay, its process comes and goes."""

    def __init__(self, number: int, folder: str, roles: str, kind: str) -> None:
        self.number, self.roles, self.kind = number, roles, kind
        self.folder, self.data = folder, os.path.join(folder, "data")
        self.config, self.log = os.path.join(folder, "server.properties"), os.path.join(folder, "log")
        self.port, self.controller_port = free_port(), free_port()
        self.process: Process | None = None
        os.makedirs(folder)

    @property
    def is_broker(self) -> bool:
        return "broker" in self.roles

    @property
    def is_controller(self) -> bool:
        return "controller" in self.roles

    @property
    def bootstrap(self) -> str:
        return f"127.0.0.1:{self.port}"

    @property
    def controller(self) -> str:
        return f"127.0.0.1:{self.controller_port}"

    @property
    def metadata(self) -> str:
        return os.path.join(self.data, "__cluster_metadata-0")


class Quorum:
    """`roles` and `kinds` by the number of the node. The voters are those of controller.quorum.voters, or, when `dynamic`, of
    the metadata log. `guests` are controllers that do not vote yet: whoever lets one in or out changes that set."""

    environment: Mapping[str, str] | None = None  # of the servers

    def __init__(self, folder: str, binary: str, apache: Apache | None, kinds: Mapping[int, str], roles: Mapping[int, str] | None = None,
                 dynamic: bool = False, settings: Mapping[str, str] | None = None, guests: Iterable[int] = ()) -> None:
        self.binary, self.apache, self.dynamic, self.guests = os.path.abspath(binary), apache, dynamic, set(guests)
        self.members = {number: Member(number, os.path.join(folder, f"node-{number}"), (roles or {}).get(number, BOTH), kind)
                        for number, kind in kinds.items()}
        for member in self.members.values():
            self.configure(member, settings or {})
        self.format()

    def voters(self) -> list[Member]:
        return [member for member in self.members.values() if member.is_controller and member.number not in self.guests]

    def brokers(self) -> list[Member]:
        return [member for member in self.members.values() if member.is_broker]

    def configure(self, member: Member, settings: Mapping[str, str]) -> None:
        name = settings.get("inter.broker.listener.name", "PLAINTEXT")
        listeners = ([f"{name}://{member.bootstrap}"] if member.is_broker else []) + (
            [f"CONTROLLER://{member.controller}"] if member.is_controller else [])
        values = {
            "process.roles": member.roles,
            "node.id": str(member.number),
            "listeners": ",".join(listeners),
            "controller.listener.names": "CONTROLLER",
            "listener.security.protocol.map": "CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT",
            "log.dirs": member.data,
            **({"advertised.listeners": listeners[0]} if member.is_broker else {}),
            **settings,
        }
        if self.dynamic:
            values["controller.quorum.bootstrap.servers"] = ",".join(each.controller for each in self.voters())
        else:
            values["controller.quorum.voters"] = ",".join(f"{each.number}@{each.controller}" for each in self.voters())
        with open(member.config, "w", encoding="utf-8") as file:
            file.writelines(f"{key}={value}\n" for key, value in values.items())

    def format(self) -> None:
        """Each by the tool of its kind."""

        def random_id() -> str:
            return subprocess.run([self.binary, "format", "--random-uuid"], check=True, capture_output=True, text=True).stdout.strip()

        cluster = random_id()
        initial = ",".join(f"{member.number}@{member.controller}:{random_id()}" for member in self.voters())
        running = []
        for member in self.members.values():
            votes = member in self.voters()
            kind = ["--initial-controllers", initial] if self.dynamic and votes else ["--no-initial-controllers"] if self.dynamic else []
            command = [*commands_of(member.kind, self.binary, self.apache)[1], "-t", cluster, "-c", member.config, *kind]
            running.append(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True))
        for process in running:
            said = process.communicate(timeout=PATIENCE)[0]
            if process.returncode != 0:
                raise RuntimeError(f"formatting ended with {process.returncode}: {said[-2000:]}")

    def __enter__(self) -> "Quorum":
        return self

    def __exit__(self, *_: object) -> None:
        for member in self.members.values():
            if member.process is not None:
                try:
                    member.process.kill()
                except RuntimeError as problem:
                    print(problem, file=sys.stderr)

    def start(self, numbers: Iterable[int] | None = None) -> None:
        """They serve when this returns: none does before a majority has elected."""
        members = [self.members[number] for number in (self.members if numbers is None else numbers)]
        for member in members:
            command = [*commands_of(member.kind, self.binary, self.apache)[0], member.config]
            member.process = Process(command, member.log, self.environment)
        for member in members:
            if member.process is not None:
                wait_for_port(member.port if member.is_broker else member.controller_port, member.process.process, 2 * PATIENCE)

    def end(self, number: int, how: int = signal.SIGTERM) -> None:
        """An orderly stop, or what the signal does."""
        member = self.members[number]
        if member.process is None:
            return
        process, member.process = member.process, None
        status = process.stop(how)
        # Java tells the signal that it has obeyed.
        if how == signal.SIGTERM and status not in (0, 143):
            raise RuntimeError(f"node {number} ({member.kind}) ended with status {status}:\n{process.output[-3000:]}")

    def kill(self, number: int) -> None:
        self.end(number, signal.SIGKILL)

    def running(self) -> list[Member]:
        return [member for member in self.members.values() if member.process is not None]

    def describe(self, through: Member | None = None) -> dict[str, str]:
        """What `kafka-metadata-quorum describe --status` says through this node or any; empty while nobody answers."""
        for member in [through] if through is not None else self.running():
            where = ["--bootstrap-server", member.bootstrap] if member.is_broker else ["--bootstrap-controller", member.controller]
            told = subprocess.run([self.binary, "metadata-quorum", *where, "describe", "--status"], capture_output=True, text=True, timeout=PATIENCE)
            found = dict(re.findall(r"(?m)^(\w+):\s+(.*)$", told.stdout))
            if told.returncode == 0 and int(found.get("LeaderId", -1)) >= 0:
                return found
        return {}

    def leader(self) -> int:
        """Of the metadata log, as soon as there is one that runs."""

        def look() -> int | None:
            leader = int(self.describe().get("LeaderId", -1))
            return leader if leader >= 0 and self.members[leader].process is not None else None

        return int(until(PATIENCE, "an active controller", look) or -1)
