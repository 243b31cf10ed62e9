"""Two mock DNS servers, which the C library's resolver uses with its default timeouts. They need root."""

import ctypes
import os
import select
import socket
import struct
import subprocess
import tempfile
import threading
from contextlib import ExitStack
from typing import Self

FIRST, SECOND = "127.0.53.1", "127.0.53.2"
# A source behind `dns`, like `myhostname` on RHEL, hides the failure of the name servers from getaddrinfo().
FILES = {"/etc/resolv.conf": f"nameserver {FIRST}\nnameserver {SECOND}\nsearch .\n", "/etc/nsswitch.conf": "hosts: files dns files\n"}
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
# RFC 1035, section 4.1
HEADER_BYTES, RESPONSE, SERVER_FAILURE, NAME_ERROR, TYPE_A, CLASS_IN, POINTER = 12, 0x8580, 2, 3, 1, 1, 0xC000


def is_available() -> bool:
    return all(map(os.path.exists, FILES)) and subprocess.run(["unshare", "--net", "--mount", "ip", "link"], capture_output=True).returncode == 0


def enter_namespaces() -> None:
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "cannot create namespaces")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True)
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


class NameServers:
    """Entering moves the calling thread, and all that it starts later, into new mount and network namespaces for good."""

    def __init__(self) -> None:
        self.addresses: dict[str, str] = {}
        self.silent: set[str] = set()  # servers and names whose queries get no answer
        self.unanswered = 0
        self.is_failing = False  # every query gets SERVFAIL

    def __enter__(self) -> Self:
        enter_namespaces()
        with ExitStack() as stack:
            for path, text in FILES.items():
                file = stack.enter_context(tempfile.NamedTemporaryFile(buffering=0))
                file.write(text.encode())
                subprocess.run(["mount", "--bind", file.name, path], check=True)
                stack.callback(subprocess.run, ["umount", "--lazy", path], check=True)
            servers = [stack.enter_context(socket.socket(type=socket.SOCK_DGRAM)) for _ in range(2)]
            for server, address in zip(servers, (FIRST, SECOND), strict=True):
                server.bind((address, 53))
            stop, stopped = map(stack.enter_context, socket.socketpair())
            thread = threading.Thread(target=self.serve, args=(servers, stopped), daemon=True)
            thread.start()
            stack.callback(thread.join)
            stack.callback(stop.close)
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *problem: object) -> None:
        self.stack.close()

    def serve(self, servers: list[socket.socket], stopped: socket.socket) -> None:
        while stopped not in (ready := select.select([*servers, stopped], [], [])[0]):
            for server in ready:
                self.answer(server)

    def answer(self, server: socket.socket) -> None:
        query, client = server.recvfrom(512)
        labels, at = [], HEADER_BYTES
        while length := query[at]:
            labels.append(query[at + 1 : at + 1 + length].decode())
            at += 1 + length
        name = ".".join(labels)
        if name in self.silent or server.getsockname()[0] in self.silent:
            self.unanswered += 1
            return
        address, record = None if self.is_failing else self.addresses.get(name), b""
        error = SERVER_FAILURE if self.is_failing else 0 if address else NAME_ERROR
        if address and int.from_bytes(query[at + 1 : at + 3]) == TYPE_A:
            record = struct.pack(">HHHIH", POINTER | HEADER_BYTES, TYPE_A, CLASS_IN, 30, 4) + socket.inet_aton(address)
        header = query[:2] + struct.pack(">5H", RESPONSE | error, 1, bool(record), 0, 0)
        server.sendto(header + query[HEADER_BYTES : at + 5] + record, client)
