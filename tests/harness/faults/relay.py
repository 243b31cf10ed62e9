"""A TCP relay on loopback that adds latency and can drop its connections, as a proxy in front of a distant server does."""

import contextlib
import queue
import socket
import threading
import time


def hang_up(connection: socket.socket) -> None:
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)


class Relay:
    """Forwards `port` to `target_port`; `round_trip` is in seconds. With `record`, `recorded` holds what each client sent."""

    def __init__(self, target_port: int, round_trip: float, record: bool = False) -> None:
        self.target_port, self.round_trip, self.record = target_port, round_trip, record
        self.recorded: list[bytearray] = []
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.lock = threading.Lock()
        self.upstreams: list[socket.socket] = []
        self.refusing = False
        threading.Thread(target=self.accept, daemon=True).start()

    def drop(self) -> None:
        """The server sees its connections close at once, the clients half a round trip later."""
        with self.lock:
            while self.upstreams:
                hang_up(self.upstreams.pop())

    def close(self) -> None:
        self.refusing = True
        hang_up(self.listener)
        self.listener.close()
        self.drop()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client: socket.socket) -> None:
        with client, socket.socket() as server, contextlib.suppress(OSError):
            # A server accepts one and a half round trips after the SYN, when the first request arrives too.
            time.sleep(self.round_trip)
            requests = self.read(client, self.record)
            time.sleep(self.round_trip / 2)
            try:
                with self.lock:
                    if self.refusing:
                        return
                    server.connect(("127.0.0.1", self.target_port))
                    self.upstreams.append(server)
                threading.Thread(target=self.write, args=(requests, server), daemon=True).start()
                self.write(self.read(server), client)
            finally:
                hang_up(client)

    def read(self, source: socket.socket, record: bool = False) -> queue.Queue[tuple[float, bytes]]:
        """Queues each chunk with the time at which it is due. An empty chunk ends the stream."""
        chunks: queue.Queue[tuple[float, bytes]] = queue.Queue()
        copy = bytearray()
        if record:
            self.recorded.append(copy)

        def run() -> None:
            with contextlib.suppress(OSError):
                while data := source.recv(1 << 20):
                    if record:
                        copy.extend(data)
                    chunks.put((time.monotonic() + self.round_trip / 2, data))
            chunks.put((time.monotonic() + self.round_trip / 2, b""))

        threading.Thread(target=run, daemon=True).start()
        return chunks

    @staticmethod
    def write(chunks: queue.Queue[tuple[float, bytes]], sink: socket.socket) -> None:
        with contextlib.suppress(OSError):
            sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)  # Nagle's algorithm would add delays of its own
            while True:
                due, data = chunks.get()
                if (early := due - time.monotonic()) > 0:
                    time.sleep(early)
                if not data:
                    break
                sink.sendall(data)
        hang_up(sink)
