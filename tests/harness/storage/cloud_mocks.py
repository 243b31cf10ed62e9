"""Proxies on loopback, and an environment in which no search for credentials leaves this machine."""

import http.client
import os
import select
import socket
import socketserver
import threading
from contextlib import closing

from tests.harness.servers import NOWHERE


def isolated(home, **variables):
    """Our environment without its credentials and proxies. The metadata and token services are off, or at a closed port of loopback."""
    prefixes = ("AWS_", "AZURE_", "GOOGLE_", "GCE_", "NO_GCE_", "CLOUDSDK_", "IDENTITY_")
    kept = {name: value for name, value in os.environ.items() if not name.startswith(prefixes) and not name.upper().endswith("_PROXY")}
    return kept | {"HOME": str(home), "AWS_EC2_METADATA_DISABLED": "true", "AWS_ENDPOINT_URL_STS": f"http://{NOWHERE}", "GCE_METADATA_HOST": NOWHERE,
                   "AZURE_POD_IDENTITY_AUTHORITY_HOST": f"http://{NOWHERE}", "AZURE_AUTHORITY_HOST": f"http://{NOWHERE}"} | variables


def forwarding_to(port):
    """A function for a Mock, which passes each request on to that port."""

    def forward(request):
        with closing(http.client.HTTPConnection("127.0.0.1", port)) as server:
            server.request(request.method, request.target, request.body, dict(request.headers))
            response = server.getresponse()
            headers = {name: value for name, value in response.getheaders() if name.lower() not in ("transfer-encoding", "content-length", "connection")}
            return response.status, response.read(), headers

    return forward


class Socks(socketserver.ThreadingTCPServer):
    """A SOCKS5 proxy with passwords (RFC 1928 and 1929). It connects every client to one port of loopback."""

    daemon_threads = True

    def __init__(self, target):
        super().__init__(("127.0.0.1", 0), SocksHandler)
        self.target, self.logins, self.port = target, set(), self.server_address[1]
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class SocksHandler(socketserver.BaseRequestHandler):
    def take(self, size):
        return self.request.recv(size, socket.MSG_WAITALL)

    def handle(self):
        self.take(self.take(2)[1])
        self.request.sendall(b"\5\2")
        self.server.logins.add((self.take(self.take(2)[1]).decode(), self.take(self.take(1)[0]).decode()))
        self.request.sendall(b"\1\0")
        self.take((4 if self.take(4)[3] == 1 else self.take(1)[0]) + 2)
        with socket.create_connection(("127.0.0.1", self.server.target)) as target:
            self.request.sendall(b"\5\0\0\1" + bytes(6))
            while data := (ready := select.select([self.request, target], [], [])[0][0]).recv(1 << 16):
                (target if ready is self.request else self.request).sendall(data)
