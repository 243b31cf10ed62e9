"""Enough of MySQL's protocol to run statements as a user without a password."""

import socket
import struct

from tests.harness.waiting import PATIENCE

MAX_PACKET = 0xFFFFFF
BINARY_COLLATION, UTF8MB4 = 63, 45
INTEGER_TYPES, BYTE_TYPES = {1, 2, 3, 8, 9, 13}, {15, 16, 242, 249, 250, 251, 252, 253, 254, 255}
# Long password, protocol 4.1, transactions, secure connection, several statements and results, authentication plugins.
CAPABILITIES = 0x1 | 0x200 | 0x2000 | 0x8000 | 0x10000 | 0x20000 | 0x80000
MORE_RESULTS = 8


class SqlError(AssertionError):
    def __init__(self, code, message):
        super().__init__(f"{message} (error {code})")
        self.code = code


def number_at(packet, at):
    """A length-encoded integer, and the position after it."""
    size = {252: 2, 253: 3, 254: 8}.get(packet[at])
    return (int.from_bytes(packet[at + 1:at + 1 + size], "little"), at + 1 + size) if size else (packet[at], at + 1)


def strings_of(packet):
    at = 0
    while at < len(packet):
        if packet[at] == 251:
            at += 1
            yield None
        else:
            size, start = number_at(packet, at)
            at = start + size
            yield packet[start:at]


class Session:
    """Values are None, int for integer columns, bytes for binary ones, and otherwise the server's text."""

    def __init__(self, port, database=None, user="root"):
        self.socket = socket.create_connection(("127.0.0.1", port), timeout=PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input, self.sequence, self.names = self.socket.makefile("rb"), 0, []
        try:
            greeting = self.read()
            self.id, = struct.unpack_from("<I", greeting, greeting.index(0) + 1)
            self.write(struct.pack("<IIB23x", CAPABILITIES, 1 << 30, UTF8MB4) + user.encode() + b"\0\0mysql_native_password\0")
            while self.read()[0] == 254:  # a change of the plugin
                self.write(b"")
            self.sql("SET NAMES utf8mb4" + (f"; USE `{database}`" if database else ""))
        except (OSError, SqlError):
            self.close()
            raise

    def write(self, payload):
        for start in range(0, len(payload) + 1, MAX_PACKET):
            part = payload[start:start + MAX_PACKET]
            self.socket.sendall(struct.pack("<I", len(part) | self.sequence % 256 << 24) + part)
            self.sequence += 1

    def read_exactly(self, size):
        data = self.input.read(size)
        if len(data) < size:
            raise ConnectionError("the server has closed the connection")
        return data

    def read(self):
        packet, size = b"", MAX_PACKET
        while size == MAX_PACKET:
            header = self.read_exactly(4)
            size, self.sequence = int.from_bytes(header[:3], "little"), header[3] + 1
            packet += self.read_exactly(size)
        if packet[0] == 255:
            raise SqlError(int.from_bytes(packet[1:3], "little"), packet[3:].decode(errors="replace"))
        return packet

    def read_column(self):
        packet = self.read()
        collation, _, kind = struct.unpack("<HIB", packet[-12:-5])
        name = list(strings_of(packet[:-13]))[4].decode()
        if kind in INTEGER_TYPES:
            return name, int
        return name, bytes if collation == BINARY_COLLATION and kind in BYTE_TYPES else lambda value: value.decode(errors="surrogateescape")

    def sql(self, statements):
        """Runs statements, given as text or bytes. Returns the last result that has columns, as a list of tuples."""
        self.sequence, rows, status = 0, [], MORE_RESULTS
        self.write(b"\3" + (statements.encode() if isinstance(statements, str) else statements))
        while status & MORE_RESULTS:
            packet = self.read()
            if packet[0] == 0:
                status = packet[number_at(packet, number_at(packet, 1)[1])[1]]
                continue
            self.names, readers = zip(*[self.read_column() for _ in range(number_at(packet, 0)[0])])
            self.read()
            rows = []
            while (packet := self.read())[0] != 254 or len(packet) >= 9:
                rows.append(tuple(None if value is None else read(value) for read, value in zip(readers, strings_of(packet))))
            status = packet[3]
        return rows

    def rows(self, query):
        """As dictionaries."""
        return [dict(zip(self.names, row)) for row in self.sql(query)]

    def value(self, query):
        return self.sql(query)[0][0]

    def close(self):
        self.input.close()
        self.socket.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()
