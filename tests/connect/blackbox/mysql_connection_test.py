"""Gives the unit tests of src/connect/connectors/mysql/client their servers: a real one with TLS, and three that only greet."""

import contextlib
import os
import shutil
import socket
import struct
import subprocess
import threading
import unittest

from tests.harness.cases.node_case import PATIENCE
from tests.harness.databases.mysql import FLAVOR, MARIADB, PASSWORD, MySql
from tests.harness.databases.postgres import unprivileged_folder
from tests.harness.paths import built_program
from tests.harness.security.certificates import Authority

TLS_CAPABILITY = 0x800
NOT_CACHED, KEY_REQUEST = b"\1\4", b"\1\0\0\3\2"  # of caching_sha2_password


class Greeter:
    """Sends a server's greeting and the answer to the first packet, and then only listens."""

    def __init__(self, capabilities, plugin=b"mysql_native_password", answer=b""):
        self.listener, self.received = socket.create_server(("127.0.0.1", 0)), b""
        self.port = self.listener.getsockname()[1]
        self.greeting = (b"\x0a8.4.0\0\1\0\0\0saltsalt\0" + struct.pack("<HBHHB10x", 0xA201 | capabilities, 45, 2, 0x8, 21)
                         + b"saltsaltsalt\0" + plugin + b"\0")
        self.answer = struct.pack("<I", len(answer) | 2 << 24) + answer if answer else b""
        self.thread = threading.Thread(target=self.serve, daemon=True)
        self.thread.start()

    def serve(self):
        with contextlib.suppress(OSError):
            while True:
                with self.listener.accept()[0] as client:
                    client.sendall(struct.pack("<I", len(self.greeting)) + self.greeting)
                    answer = self.answer
                    while data := client.recv(4096):
                        self.received += data
                        client.sendall(answer)
                        answer = b""

    def close(self):
        self.listener.shutdown(socket.SHUT_RDWR)
        self.thread.join()
        self.listener.close()


@unittest.skipUnless(MARIADB, "needs Debian's mariadb-server")
class Connection(unittest.TestCase):
    def test_the_cases_that_need_servers_pass(self):
        folder = unprivileged_folder()
        self.addCleanup(shutil.rmtree, folder)
        authority, other = Authority(f"{folder}/ca"), Authority(f"{folder}/other")
        identity = authority.issue("/CN=database", names="DNS:localhost")
        os.chmod(identity, 0o644)
        database = self.enterContext(MySql(gtids=True, options=[f"--ssl-ca={authority.certificate}", f"--ssl-cert={identity}", f"--ssl-key={identity}"]))
        database.sql(f"CREATE USER certified IDENTIFIED BY '{PASSWORD}' REQUIRE X509; GRANT SELECT ON shop.* TO certified")
        if database.is_mariadb:
            database.sql("INSTALL SONAME 'auth_ed25519'")
        login = f"VIA ed25519 USING PASSWORD('{PASSWORD}')" if database.is_mariadb else f"WITH caching_sha2_password BY '{PASSWORD}'"
        database.sql(f"CREATE USER modern IDENTIFIED {login}; GRANT SELECT ON shop.* TO modern")
        plain, stalling, asking = Greeter(0), Greeter(TLS_CAPABILITY), Greeter(0, b"caching_sha2_password", NOT_CACHED)
        variables = {"FLAVOR": FLAVOR, "PORT": database.port, "PID": database.server.process.pid, "PLAIN_PORT": plain.port, "STALLING_PORT": stalling.port,
                     "ASKING_PORT": asking.port, "CA": authority.certificate, "OTHER_CA": other.certificate, "IDENTITY": authority.issue("/CN=client")}
        done = subprocess.run([built_program("connect_test"), "--module=connect/connectors/mysql/client", "--test-suite=server"],
                              capture_output=True, text=True, timeout=PATIENCE,
                              env=os.environ | {f"HIGHWATER_MYSQL_{name}": str(value) for name, value in variables.items()})
        for greeter in (plain, stalling, asking):
            greeter.close()
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"test cases: +[1-9]")
        self.assertEqual(plain.received, b"")
        self.assertNotIn(b"owner", stalling.received)
        self.assertNotIn(PASSWORD.encode(), asking.received)
        self.assertIn(KEY_REQUEST, asking.received)


if __name__ == "__main__":
    unittest.main()
