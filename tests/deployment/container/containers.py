"""Containers of the image, run by `buildah run` in network namespaces on one bridge. The caller has a namespace of its own without a
route out (`unshare --net`), so nothing else can be reached, and names resolve only through the containers' /etc/hosts."""

import atexit
import functools
import json
import os
import secrets
import signal
import socket
import socketserver
import subprocess
import threading
from collections import defaultdict
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from tests.harness.servers import Process
from tests.harness.waiting import PATIENCE, until

IMAGE = os.environ.get("IMAGE", "highwater")
SUBNET = "172.17.0"  # Docker's, because compose files name its gateway
GATEWAY = f"{SUBNET}.1"


def output_of(*command: str | Path) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True, timeout=PATIENCE).stdout.strip()


@functools.cache
def image_config() -> dict[str, Any]:
    return json.loads(output_of("buildah", "inspect", "--type", "image", IMAGE))["Docker"]["config"]


class Roots:
    """Buildah's containers. Each is a full copy of the image, which takes seconds, so a used one is restored and used again."""

    def __init__(self) -> None:
        self.unused: list[tuple[str, Path]] = []

    @staticmethod
    def copy_image() -> tuple[str, Path]:
        name = output_of("buildah", "from", "--pull=false", IMAGE)
        atexit.register(output_of, "buildah", "rm", name)
        # Buildah would mount the image's volumes over the user's. Container.create() makes them as Docker does.
        output_of("buildah", "config", *(f"--volume={target}-" for target in image_config()["Volumes"]), name)
        return name, Path(output_of("buildah", "mount", name))

    @functools.cached_property
    def original(self) -> Path:
        return self.copy_image()[1]

    def take(self) -> tuple[str, Path]:
        if not self.unused:
            return self.copy_image()
        name, root = self.unused.pop()
        output_of("rsync", "--archive", "--numeric-ids", "--delete", f"{self.original}/", root)
        return name, root


roots = Roots()


@dataclass
class Mount:
    source: Path
    target: str
    read_only: bool = False
    is_volume: bool = False  # gets the image's content and owner at its first use


@dataclass
class Specification:
    names: list[str]  # the host name first
    environment: dict[str, str] = field(default_factory=dict)
    mounts: list[Mount] = field(default_factory=list)
    command: list[str] = field(default_factory=list)
    entrypoint: list[str] | None = None
    user: str | None = None
    directory: str | None = None
    on_host_network: bool = False  # the caller's namespace stands for the host
    extra_hosts: dict[str, str] = field(default_factory=dict)
    ports: dict[int, int] = field(default_factory=dict)  # the container's, by the host's


class Network(ExitStack):
    """Owns the bridge, the namespaces and the containers."""

    def __init__(self, folder: Path) -> None:
        super().__init__()
        assert not output_of("ip", "route"), "run this in a network namespace of its own: unshare --net"
        self.folder = folder
        self.hosts = folder / "hosts"
        self.hosts.write_text(f"127.0.0.1 localhost\n{GATEWAY} host.docker.internal\n")
        self.count = 1
        output_of("ip", "link", "set", "lo", "up")
        output_of("ip", "link", "add", "bridge0", "up", "type", "bridge")
        self.callback(output_of, "ip", "link", "delete", "bridge0")
        output_of("ip", "address", "add", f"{GATEWAY}/24", "dev", "bridge0")

    def add_names(self, address: str, names: Sequence[str]) -> None:
        with self.hosts.open("a") as hosts:
            hosts.write(f"{address} {' '.join(names)}\n")

    def publish(self, port: int, target: tuple[str, int]) -> None:
        def copy(source: socket.socket, sink: socket.socket) -> None:
            with suppress(OSError):
                while data := source.recv(1 << 16):
                    sink.sendall(data)
            with suppress(OSError):
                sink.shutdown(socket.SHUT_RDWR)

        class Forwarder(socketserver.BaseRequestHandler):
            def handle(self) -> None:
                with suppress(OSError), socket.create_connection(target) as inner:
                    threading.Thread(target=copy, args=(inner, self.request), daemon=True).start()
                    copy(self.request, inner)

        class Server(socketserver.ThreadingTCPServer):
            allow_reuse_address = daemon_threads = True

        server = self.enter_context(Server((GATEWAY, port), Forwarder))
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.callback(server.shutdown)

    def attach(self, given: Specification) -> int:
        """Returns the id of a process in the container's namespace."""
        for name, address in given.extra_hosts.items():
            self.add_names(GATEWAY if address == "host-gateway" else address, [name])
        if given.on_host_network:
            self.add_names(GATEWAY, given.names)
            return os.getpid()
        self.count += 1
        holder = self.enter_context(subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE,
                                                     stdout=subprocess.PIPE))
        assert holder.stdout
        holder.stdout.readline()
        link = f"veth{holder.pid}"
        output_of("ip", "link", "add", link, "master", "bridge0", "up", "type", "veth", "peer", "eth0", "netns", str(holder.pid))
        output_of("nsenter", "-n", "-t", str(holder.pid), "sh", "-ec",
                  f"ip link set lo up; ip address add {SUBNET}.{self.count}/24 dev eth0; ip link set eth0 up")
        self.add_names(f"{SUBNET}.{self.count}", given.names)
        for port, inner in given.ports.items():
            self.publish(port, (f"{SUBNET}.{self.count}", inner))
        return holder.pid


class Container:
    def __init__(self, network: Network, specification: Specification) -> None:
        self.network, self.specification = network, specification
        self.namespace = network.attach(specification)
        self.name = ""
        self.process: Process | None = None
        self.starts = 0
        network.callback(self.remove)

    def create(self) -> None:
        """A new container in place of the last, as after `docker compose down`: only the user's mounts stay."""
        self.remove()
        self.name, self.root = roots.take()
        mounts = {target: Mount(self.network.folder / secrets.token_hex(32) / "_data", target, is_volume=True)
                  for target in image_config()["Volumes"]}
        mounts |= {mount.target: mount for mount in self.specification.mounts}
        self.mounts = [mounts[target] for target in sorted(mounts)]
        for mount in self.mounts:
            if mount.is_volume and not mount.source.exists():
                mount.source.mkdir(parents=True)
                if (self.root / mount.target[1:]).is_dir():
                    output_of("cp", "-a", f"{self.root}{mount.target}/.", mount.source)

    def command_line(self, command: Sequence[str]) -> list[str]:
        given = self.specification
        line = ["nsenter", "-n", "-t", str(self.namespace), "buildah", "run", "--network=host", "--no-hosts", "--uts=private",
                f"--hostname={given.names[0]}", f"--volume={self.network.hosts}:/etc/hosts:ro"]
        line += [f"--volume={mount.source}:{mount.target}:{'ro' if mount.read_only else 'rw'}" for mount in self.mounts]
        line += [f"--user={given.user}"] if given.user else []
        line += [f"--workingdir={given.directory}"] if given.directory else []
        return [*line, self.name, "--", "env", *self.variables(), *command]

    def variables(self) -> list[str]:
        return [f"{name}={value}" for name, value in self.specification.environment.items()]

    def start(self) -> "Container":
        if not self.name:
            self.create()
        entrypoint = image_config()["Entrypoint"] if self.specification.entrypoint is None else self.specification.entrypoint
        self.starts += 1
        log = self.network.folder / f"{self.specification.names[0]}-{self.starts}.log"
        self.process = Process(self.command_line([*entrypoint, *self.specification.command]), log)
        return self

    @property
    def output(self) -> str:
        return self.process.output if self.process else ""

    def run(self, *command: str, text: str = "") -> subprocess.CompletedProcess[str]:
        """As `docker exec`. Joining a running process takes a small fraction of the time of `buildah run`."""
        line = self.command_line(command)
        for pid in self.processes()[:1]:
            with suppress(OSError):
                owner = os.stat(f"/proc/{pid}")
                line = ["nsenter", "-t", str(pid), "-m", "-n", "-u", "-r", "-w", "-S", str(owner.st_uid), "-G", str(owner.st_gid),
                        "/usr/bin/env", "-i", "PATH=/usr/sbin:/usr/bin", *self.variables(), *command]
        return subprocess.run(line, input=text, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              errors="replace", timeout=PATIENCE)

    def check(self, *command: str, text: str = "") -> str:
        done = self.run(*command, text=text)
        assert done.returncode == 0, f"{' '.join(command)} failed in {self.specification.names[0]}: {done.stdout[-600:]}"
        return done.stdout

    def wait(self) -> int:
        assert self.process
        return self.process.wait()

    def assert_running(self) -> None:
        assert self.process and self.process.process.poll() is None, f"{self.specification.names[0]} ended:\n{self.output[-1500:]}"

    def wait_for_line(self, text: str) -> None:
        until(PATIENCE, f"'{text}' from {self.specification.names[0]}", lambda: text in self.output or self.assert_running())

    def wait_healthy(self, command: Sequence[str] = ()) -> None:
        command = command or image_config()["Healthcheck"]["Test"][1:]
        until(PATIENCE, f"`{' '.join(command)}` in {self.specification.names[0]}",
              lambda: (self.processes() and self.run(*command).returncode == 0) or self.assert_running())

    def processes(self) -> list[int]:
        """Those below Buildah's own, parents first."""
        if not self.process or self.process.process.poll() is not None:
            return []
        children = defaultdict(list)
        for stat in Path("/proc").glob("[0-9]*/stat"):
            with suppress(OSError):
                children[int(stat.read_text().rpartition(")")[2].split()[1])].append(int(stat.parent.name))
        found, inside = [self.process.process.pid], []
        for pid in found:
            found += children[pid]
            with suppress(OSError):
                if "buildah" not in Path(f"/proc/{pid}/exe").readlink().name:
                    inside.append(pid)
        return inside

    def send(self, number: int) -> None:
        """To every process, because there is no PID namespace whose end would take them along."""
        for pid in self.processes():
            with suppress(ProcessLookupError):
                os.kill(pid, number)

    def stop(self) -> int:
        self.send(signal.SIGTERM)
        return self.wait()

    def remove(self) -> None:
        if self.process:
            process = self.process.process
            until(PATIENCE, "the end of a container", lambda: self.send(signal.SIGKILL) or process.poll() is not None)
        if self.name:
            roots.unused.append((self.name, self.root))
        self.name, self.process = "", None
