"""A SQL server with its PostgreSQL port, and a client of that protocol's messages."""

import os
import re
import socket
import ssl
import struct
import subprocess
import unittest

from tests.harness.databases.postgres import PROGRAMS
from tests.harness.waiting import PATIENCE
from tests.sql.support.server import SqlTest, eventually

SSL_REQUEST = 80877103
needs_psql = unittest.skipUnless(PROGRAMS, "needs Debian's postgresql")


class Wire:
    def __init__(self, test, port, login=None):
        """A login is sent over TLS."""
        self.socket = test.enterContext(socket.create_connection(("127.0.0.1", port), PATIENCE))
        if login:
            self.send("", struct.pack(">i", SSL_REQUEST))
            test.assertEqual(self.socket.recv(1), b"S")
            self.socket = test.enterContext(ssl.create_default_context(cafile=test.platform.ca).wrap_socket(self.socket, server_hostname="127.0.0.1"))
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.input = test.enterContext(self.socket.makefile("rb"))
        self.send("", f"\0\3\0\0user\0{login[0] if login else 'ann'}\0\0".encode())
        if login:
            test.assertEqual(self.input.read(9), b"R\0\0\0\x08\0\0\0\3")
            self.send("p", f"{login[1]}\0".encode())
        self.greeting = self.read()

    def send(self, kind, body):
        self.socket.sendall(kind.encode() + struct.pack(">i", len(body) + 4) + body)

    def read(self):
        """The first column of each row, and the code of an error."""
        found = []
        while head := self.input.read(5):
            body = self.input.read(int.from_bytes(head[1:]) - 4)
            if head[:1] == b"Z":
                break
            if head[:1] == b"D":
                found.append(body[6:6 + int.from_bytes(body[2:6])].decode())
            if head[:1] == b"E":
                found.append(re.search(b"\0C(.....)", body)[1].decode())
        return found

    def run(self, text, *values):
        """Without a text, the last statement runs again."""
        if text:
            self.send("P", f"\0{text}\0\0\0".encode())
            self.send("D", b"S\0")
        self.send("B", struct.pack(">4xh", len(values)) + b"".join(struct.pack(">i", len(it)) + it for it in map(str.encode, values)) + bytes(2))
        self.send("E", bytes(5))
        self.send("S", b"")
        return self.read()


class PostgresTest(SqlTest):
    def start(self, settings=None):
        server = super().start({"highwater.sql.postgres.listener": "127.0.0.1:0"} | (settings or {}))
        self.port = int(eventually("the port", lambda: re.search(r"can connect to 127.0.0.1:(\d+)", server.output))[1])
        return server

    def open_psql(self, *commands, login=None, options=""):
        user, password = login or self.platform.auth or ("ann", "")
        tls = f"sslmode=verify-full sslrootcert={self.platform.ca}" if self.secure else ""
        command = [f"{PROGRAMS}/psql", "-XAtw", "-vVERBOSITY=verbose", f"host=127.0.0.1 port={self.port} user={user} {tls} {options}"]
        process = self.enterContext(subprocess.Popen(command + [f"-c{text}" for text in commands], stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                                                     encoding="utf-8", env=os.environ | {"PGPASSWORD": password, "LC_ALL": "C.UTF-8"}))
        self.addCleanup(process.kill)
        return process

    def psql(self, *commands, **options):
        return self.open_psql(*commands, **options).communicate(timeout=PATIENCE)[0].strip()

    def wait_for_push_queries(self, count):
        eventually(f"{count} push queries", lambda: f'highwater_sql_open_queries{{type="push"}} {count}' in self.sql.get("/metrics").text)
