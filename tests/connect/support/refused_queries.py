"""A relay to MySQL that refuses some queries, as a proxy may."""

import contextlib
import queue
import socket

from tests.harness.faults.relay import Relay, hang_up


class QueryRefuser(Relay):
    """Without TLS. The server answers a query that has one of `texts` with a syntax error, unless `instead` takes its place."""

    def __init__(self, target_port: int, *texts: bytes, instead: bytes = b"") -> None:
        self.texts, self.instead = texts, instead
        super().__init__(target_port, 0)

    def write(self, chunks: queue.Queue[tuple[float, bytes]], sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            texts = self.texts if sink.getpeername()[1] == self.target_port else ()
            while data := chunks.get()[1]:
                for text in texts:
                    data = data.replace(text, self.instead.ljust(len(text), b"!"))
                sink.sendall(data)
        hang_up(sink)
