"""Relays the applications' TLS connections, and reports the error codes in the responses, including those that clients retry."""

import asyncio
import socket
import ssl
import struct
import threading
from collections.abc import Callable, Coroutine
from contextlib import closing, suppress
from dataclasses import dataclass
from typing import Any

from tests.harness.paths import FIXTURES
from tests.harness.waiting import PATIENCE
from tests.harness.wire.access_control import fields
from tests.harness.wire.group_client import apis
from tests.harness.wire.messages import API_VERSIONS, Malformed

ERROR_NAMES = {int(code): name for code, name, _ in map(str.split, (FIXTURES / "java_error_classes.txt").read_text(encoding="utf-8").splitlines())}


@dataclass(frozen=True)
class WireError:
    node: int
    client: str
    api: str
    version: int
    code: str


def codes_in(key: int, version: int, body: bytes) -> set[str]:
    """`body` follows the correlation id."""
    if key == API_VERSIONS:  # a refusal has version 0
        codes = set(struct.unpack_from(">h", body))
    else:
        try:
            codes = set(fields(apis()[key].read(version, body), "ErrorCode", "PartitionErrorCode", "AcknowledgeErrorCode"))
        except Malformed:
            return {"MALFORMED_RESPONSE"}
    return {ERROR_NAMES.get(code, str(code)) for code in codes - {0}}


def is_listening(port: int) -> bool:
    """Without connecting, which the node would notice."""
    with socket.socket() as probe, suppress(OSError):
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        probe.bind(("127.0.0.1", port))
        return False
    return True


async def copy_frames(source: asyncio.StreamReader, sink: asyncio.StreamWriter, inspect: Callable[[bytes], None]) -> None:
    with suppress(OSError, asyncio.IncompleteReadError):
        while True:
            size = await source.readexactly(4)
            frame = await source.readexactly(int.from_bytes(size))
            sink.write(size + frame)
            inspect(frame)
            await sink.drain()


class WireTap:
    """As without it, a node that is down refuses connections, and a paused one completes no handshake."""

    def __init__(self, trust: ssl.SSLContext, report: Callable[[WireError], None]) -> None:
        self.trust, self.report = trust, report
        self.acceptors: dict[int, asyncio.Task[None]] = {}
        self.relays: set[asyncio.Task[None]] = set()
        self.loop = asyncio.new_event_loop()
        self.thread = threading.Thread(target=self.loop.run_forever, daemon=True)
        apis()  # loading the schemas would delay the first response
        self.thread.start()

    def listen(self, node: int, port: int, node_port: int, identity: str) -> None:
        """`identity` is the node's PEM file. It is read for each connection, so clients see a renewal."""

        async def begin() -> None:
            self.acceptors[node] = asyncio.create_task(self.accept(listener, node, node_port, identity))

        listener = socket.create_server(("127.0.0.1", port))
        listener.setblocking(False)
        self.call(begin())

    def refuse(self, node: int) -> None:
        self.call(self.stop_accepting(node))

    def close(self) -> None:
        self.call(self.cancel(set(self.acceptors.values())))
        self.call(self.cancel(self.relays))
        self.loop.call_soon_threadsafe(self.loop.stop)
        self.thread.join()
        self.loop.close()

    def call(self, work: Coroutine[Any, Any, None]) -> None:
        asyncio.run_coroutine_threadsafe(work, self.loop).result(PATIENCE)

    @staticmethod
    async def cancel(tasks: set[asyncio.Task[None]]) -> None:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    async def stop_accepting(self, node: int) -> None:
        if node in self.acceptors:
            await self.cancel({self.acceptors[node]})
            self.acceptors.pop(node, None)

    async def accept(self, listener: socket.socket, node: int, node_port: int, identity: str) -> None:
        with listener:
            while True:
                client, _ = await self.loop.sock_accept(listener)
                task = asyncio.create_task(self.relay(client, node, node_port, identity))
                self.relays.add(task)
                task.add_done_callback(self.relays.discard)

    async def relay(self, client: socket.socket, node: int, node_port: int, identity: str) -> None:
        pending: dict[bytes, tuple[int, int, str]] = {}  # by correlation id

        def on_request(frame: bytes) -> None:
            key, version, correlation, length = struct.unpack_from(">hh4sh", frame)
            pending[correlation] = key, version, frame[10 : 10 + length].decode()

        def on_response(frame: bytes) -> None:
            key, version, name = pending.pop(frame[:4])
            for code in codes_in(key, version, frame[4:]):
                self.report(WireError(node, name, apis()[key].name, version, code))

        async def copy_responses() -> None:
            with closing(to_client):
                await copy_frames(responses, to_client, on_response)
                if not is_listening(node_port):  # before the client can reconnect
                    await self.stop_accepting(node)

        async def copy_requests() -> None:
            with closing(to_node):
                await copy_frames(requests, to_node, on_request)

        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        try:
            responses, to_node = await asyncio.open_connection("127.0.0.1", node_port, ssl=self.trust, ssl_handshake_timeout=PATIENCE)
        except OSError:
            client.close()
            return
        with closing(to_node), suppress(OSError):
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(identity)
            requests = asyncio.StreamReader()
            transport, protocol = await self.loop.connect_accepted_socket(lambda: asyncio.StreamReaderProtocol(requests), client, ssl=context)
            to_client = asyncio.StreamWriter(transport, protocol, requests, self.loop)
            await asyncio.gather(copy_requests(), copy_responses())
