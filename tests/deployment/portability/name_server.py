"""A DNS server on loopback, for a test that has a network namespace of its own."""

import socketserver
import struct
import threading

A, SRV = 1, 33
RESPONSE, NO_SUCH_NAME = 0x8580, 3
NAME_OF_QUESTION = b"\xc0\x0c"


class NameServer(socketserver.UDPServer):
    """Each of `hosts` has the address 127.0.0.1. `services` has the host and port of each SRV record."""

    def __init__(self, hosts: set[str], services: dict[str, tuple[str, int]]) -> None:
        super().__init__(("127.0.0.1", 53), socketserver.BaseRequestHandler)
        self.records = {(host, A): bytes([127, 0, 0, 1]) for host in hosts}
        for name, (host, port) in services.items():
            labels = b"".join(bytes([len(label)]) + label.encode() for label in [*host.split("."), ""])
            self.records[name, SRV] = struct.pack(">HHH", 0, 0, port) + labels
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def server_close(self) -> None:
        if hasattr(self, "records"):
            self.shutdown()
        super().server_close()

    def finish_request(self, request, client_address) -> None:  # type: ignore[no-untyped-def]
        query, connection = request
        labels, end = [], 12
        while length := query[end]:
            labels.append(query[end + 1:end + 1 + length].decode().lower())
            end += 1 + length
        name, (kind,) = ".".join(labels), struct.unpack_from(">H", query, end + 1)
        data = self.records.get((name, kind))
        flags = RESPONSE | (0 if any(name == known for known, _ in self.records) else NO_SUCH_NAME)
        answer = NAME_OF_QUESTION + struct.pack(">HHIH", kind, 1, 60, len(data)) + data if data else b""
        connection.sendto(query[:2] + struct.pack(">5H", flags, 1, bool(data), 0, 0) + query[12:end + 5] + answer, client_address)
