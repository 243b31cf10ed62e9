"""A cluster whose nodes reach each other through relays on loopback, so that the way between two of them can be cut without
privileges. A cut holds bytes back and closes nothing, as a lost route does. Tests reach the nodes directly."""

import contextlib
import glob
import os
import socket
import struct
import threading
from collections.abc import Iterable, Mapping
from typing import Self

from tests.harness.clusters import Cluster
from tests.harness.faults.relay import hang_up
from tests.harness.node import BOTH, Node, Settings
from tests.harness.servers import Apache

NETLINK_SOCK_DIAG, SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST = 4, 20, 1
INODE_POSITION = 84  # in a response: nlmsghdr, then inet_diag_msg


def socket_name(local_port: int, remote_port: int) -> str | None:
    """What /proc/PID/fd shows for this end of a TCP connection on loopback. Asks sock_diag(7), because reading /proc/net/tcp
    takes seconds after a test that has closed many connections."""
    loopback = socket.inet_aton("127.0.0.1")
    query = struct.pack("=BBxxi", socket.AF_INET, socket.IPPROTO_TCP, -1)
    query += struct.pack(">HH16s16sIq", local_port, remote_port, loopback, loopback, 0, -1)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(struct.pack("=IHHII", 16 + len(query), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST, 0, 0) + query)
        response = kernel.recv(4096)
    if struct.unpack_from("=H", response, 4)[0] != SOCK_DIAG_BY_FAMILY:
        return None
    return f"socket:[{struct.unpack_from('=I', response, INODE_POSITION)[0]}]"


def holds(pid: int, name: str | None) -> bool:
    for path in glob.glob(f"/proc/{pid}/fd/*"):
        with contextlib.suppress(OSError):
            if os.readlink(path) == name:
                return True
    return False


class CuttableQuorum(Cluster):
    """The nodes are formatted at once, and the test starts them. By default, each is broker and controller."""

    def __init__(self, folder: str, binary: str, apache: Apache | None, kinds: Mapping[int, str], roles: Mapping[int, str] | None = None,
                 settings: Settings | None = None) -> None:
        self.cuts: set[tuple[int | None, int | None]] = set()  # from, to
        self.changed = threading.Condition()
        self.relays = {(number, name): socket.create_server(("127.0.0.1", 0)) for number in kinds for name in ("PLAINTEXT", "CONTROLLER")}
        super().__init__(folder, binary, apache, kinds, settings, roles=roles or BOTH)
        self.members = self.nodes
        self.format()
        for (number, name), listener in self.relays.items():
            member = self.nodes[number]
            port = member.port if name == "PLAINTEXT" else member.controller_port
            threading.Thread(target=self.accept, args=(listener, number, port), daemon=True).start()

    def configure(self, member: Node, settings: Settings) -> None:
        def address(number: int, name: str) -> str:
            return f"127.0.0.1:{self.relays[number, name].getsockname()[1]}"

        names = ["PLAINTEXT"] * member.is_broker + ["CONTROLLER"] * member.is_controller
        super().configure(member, {
            **settings, "advertised.listeners": ",".join(f"{name}://{address(member.number, name)}" for name in names),
            "controller.quorum.voters": ",".join(f"{each.number}@{address(each.number, 'CONTROLLER')}" for each in self.voters())})

    def __enter__(self) -> Self:
        return self

    def close(self) -> None:
        super().close()
        self.heal()
        for listener in self.relays.values():
            hang_up(listener)
            listener.close()

    def cut(self, senders: Iterable[int], receivers: Iterable[int]) -> None:
        """In this direction only."""
        with self.changed:
            self.cuts |= {(sender, receiver) for receiver in receivers for sender in senders}

    def others(self, number: int) -> list[int]:
        return [other for other in self.nodes if other != number]

    def isolate(self, number: int) -> None:
        self.cut([number], self.others(number))
        self.cut(self.others(number), [number])

    def heal(self) -> None:
        with self.changed:
            self.cuts = set()
            self.changed.notify_all()

    def accept(self, listener: socket.socket, number: int, port: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(listener.accept()[0], number, port), daemon=True).start()

    def serve(self, client: socket.socket, number: int, port: int) -> None:
        with client, contextlib.suppress(OSError):
            name = socket_name(client.getpeername()[1], client.getsockname()[1])
            caller = next((member.number for member in self.running() if member.process and holds(member.process.process.pid, name)), None)
            with socket.create_connection(("127.0.0.1", port)) as server:
                requests = threading.Thread(target=self.forward, args=(client, server, (caller, number)), daemon=True)
                requests.start()
                self.forward(server, client, (number, caller))
                requests.join()

    def forward(self, source: socket.socket, sink: socket.socket, way: tuple[int | None, int | None]) -> None:
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while data := source.recv(65536):
                self.wait_until_open(way)
                sink.sendall(data)
        self.wait_until_open(way)
        hang_up(sink)

    def wait_until_open(self, way: tuple[int | None, int | None]) -> None:
        with self.changed:
            self.changed.wait_for(lambda: way not in self.cuts)
