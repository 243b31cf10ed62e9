"""A TCP relay on loopback whose clients share one slow uplink."""

import contextlib
import select
import socket
import socketserver
import threading
import time

CHUNK = 32 << 10


class SlowLink(socketserver.ThreadingTCPServer):
    """`sent` counts the bytes towards the target. Responses are not slowed."""

    daemon_threads = True
    request_queue_size = 64

    def __init__(self, target_port: int, bits_per_second: float) -> None:
        super().__init__(("127.0.0.1", 0), Forwarder)
        # A large buffer would acknowledge bytes long before they have crossed the link.
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 * CHUNK)
        self.target_port, self.bits_per_second, self.port = target_port, bits_per_second, self.server_address[1]
        self.lock, self.free_at, self.sent = threading.Lock(), 0.0, 0
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_: object) -> None:
        self.shutdown()
        self.server_close()

    def transmit(self, size: int) -> None:
        with self.lock:
            now = time.monotonic()
            self.sent += size
            self.free_at = end = max(self.free_at, now) + size * 8 / self.bits_per_second
        time.sleep(end - now)


class Forwarder(socketserver.BaseRequestHandler):
    server: SlowLink

    def handle(self) -> None:
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.server.target_port)) as target:
            while data := (ready := select.select([target, self.request], [], [])[0][0]).recv(CHUNK):
                if ready is self.request:
                    self.server.transmit(len(data))
                (target if ready is self.request else self.request).sendall(data)
