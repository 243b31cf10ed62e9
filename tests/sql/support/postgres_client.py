"""A client that reads answers from PostgreSQL and from the SQL server alike."""

import contextlib
import hashlib
import re
import socket
import struct
import unittest
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from tests.harness.waiting import PATIENCE

ZONES = ["UTC", "Europe/Berlin", "America/New_York"]


@dataclass(frozen=True)
class Answer:
    """An error has no type, and its message as the text."""
    type: int | None
    text: str | None


class Client:
    """The simple protocol, with values as text."""

    def __init__(self, owner: unittest.TestCase | contextlib.ExitStack, port: int, zone: str = "UTC", user: str = "ann", password: str = "") -> None:
        self.secret = hashlib.md5(f"{password}{user}".encode()).hexdigest().encode()
        enter = owner.enter_context if isinstance(owner, contextlib.ExitStack) else owner.enterContext
        self.socket = enter(socket.create_connection(("127.0.0.1", port), PATIENCE))
        self.input = enter(self.socket.makefile("rb"))
        self.names: list[str] = []
        self.types: list[int] = []
        self.error = ""
        self.notices: list[str] = []
        self.exchange(b"", f"\0\3\0\0user\0{user}\0database\0postgres\0TimeZone\0{zone}\0\0")

    def exchange(self, kind: bytes, text: str) -> list[list[str | None]]:
        self.socket.sendall(kind + struct.pack(">i", len(text.encode()) + 4) + text.encode())
        rows, self.error, self.notices = [], "", []
        while (head := self.input.read(5))[:1] != b"Z":
            assert head, f"the connection ended during {text}"
            body = self.input.read(int.from_bytes(head[1:]) - 4)
            if head[:1] == b"T":
                columns = re.findall(b"(?s)([^\0]*)\0.{6}(.{4}).{8}", body[2:])
                self.names, self.types = [name.decode() for name, _ in columns], [int.from_bytes(it) for _, it in columns]
            elif head[:1] == b"D":
                rows.append(list(self.cells(body)))
            elif head[:1] == b"R" and body[3] == 5:
                self.socket.sendall(b"p\0\0\0\x28md5" + hashlib.md5(self.secret + body[4:]).hexdigest().encode() + b"\0")
            elif head[:1] == b"E":
                self.error = body.decode().replace("\0", " ")
            elif head[:1] == b"N":
                self.notices.append(body.decode().replace("\0", " "))
        self.input.read(1)
        return rows

    @staticmethod
    def cells(body: bytes) -> Iterator[str | None]:
        at = 2
        while at < len(body):
            size = int.from_bytes(body[at:at + 4], signed=True)
            yield None if size < 0 else body[at + 4:at + 4 + size].decode()
            at += 4 + max(size, 0)

    def query(self, text: str) -> list[list[str | None]]:
        rows = self.exchange(b"Q", text + "\0")
        assert not self.error, f"{text}: {self.error}"
        return rows

    def evaluate(self, expressions: Sequence[str]) -> list[Answer]:
        if not expressions:
            return []
        rows = self.exchange(b"Q", "SELECT " + ", ".join(f"{it} AS c{n}" for n, it in enumerate(expressions)) + "\0")
        if not self.error:
            return list(map(Answer, self.types, rows[0]))
        if len(expressions) == 1:
            return [Answer(None, self.error)]
        return [answer for it in expressions for answer in self.evaluate([it])]
