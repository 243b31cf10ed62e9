"""A client's connection on an event loop. It has no buffer of its own, so a client that stalls leaves the bytes with the node."""

import asyncio
import socket
import ssl
import struct
from collections.abc import Callable
from typing import Any, TypeVar

from tests.harness.wire.group_client import Value, apis

Result = TypeVar("Result")
READ_BYTES = 120_000  # below the size at which malloc maps new pages


class Link:
    def __init__(self, receive_buffer_bytes: int | None = None) -> None:
        self.socket = socket.socket()
        self.socket.setblocking(False)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if receive_buffer_bytes is not None:
            self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, receive_buffer_bytes)

    async def connect(self, port: int, tls: ssl.SSLContext | None) -> None:
        await asyncio.get_running_loop().sock_connect(self.socket, ("127.0.0.1", port))
        if tls is not None:
            self.socket = tls.wrap_socket(self.socket, server_hostname="127.0.0.1", do_handshake_on_connect=False)
            await self.when_ready(False, self.socket.do_handshake)

    def close(self) -> None:
        self.socket.close()

    async def when_ready(self, is_write: bool, call: Callable[..., Result], *arguments: Any) -> Result:
        loop = asyncio.get_running_loop()
        while True:
            try:
                return call(*arguments)
            except (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError) as problem:
                writes = is_write if isinstance(problem, BlockingIOError) else isinstance(problem, ssl.SSLWantWriteError)
            ready, descriptor = asyncio.Event(), self.socket.fileno()
            (loop.add_writer if writes else loop.add_reader)(descriptor, ready.set)
            try:
                await ready.wait()
            finally:
                (loop.remove_writer if writes else loop.remove_reader)(descriptor)

    async def send(self, data: bytes | memoryview) -> None:
        rest = memoryview(data)
        while rest:
            rest = rest[await self.when_ready(True, self.socket.send, rest):]

    async def read_some(self, size: int) -> bytes:
        part = await self.when_ready(False, self.socket.recv, min(size, READ_BYTES))
        if not part:
            raise ConnectionError("the node closed the connection")
        return part

    async def read(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            data += await self.read_some(size - len(data))
        return data

    async def take(self, form: str) -> tuple[Any, ...]:
        return struct.unpack(">" + form, await self.read(struct.calcsize(">" + form)))

    async def response(self, key: int, version: int) -> Value:
        (size,) = await self.take("i")
        return apis()[key].read(version, (await self.read(size))[4:])

    async def call(self, key: int, version: int, request: Value) -> Value:
        await self.send(apis()[key].frame(version, request))
        return await self.response(key, version)
