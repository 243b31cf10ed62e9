"""The HTTP server over sockets, with curl and nghttp as independent clients."""

import random
import socket
import subprocess
import threading
import unittest

from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.services import Platform, Service
from tests.harness.waiting import PATIENCE, until


class HttpServer(unittest.TestCase):
    def start(self, **limits):
        platform = self.enterContext(Platform(BINARY, bootstrap=f"127.0.0.1:{free_port()}"))
        settings = {"highwater.http." + key.replace("_", "."): value for key, value in limits.items()}
        self.service = Service(BINARY, "sample", platform.folder, platform.settings("sample") | settings | {"shutdown.graceful.ms": 50})
        self.addCleanup(lambda: self.assertEqual(self.service.stop(), 0, self.service.output))
        return self.service

    def send(self, data):
        connection = self.enterContext(socket.create_connection(("127.0.0.1", self.service.port), PATIENCE))
        connection.sendall(data)
        return connection

    def receive(self, connection, end=None):
        data = b""
        while (end is None or end not in data) and (part := connection.recv(1 << 20)):
            data += part
        return data

    def run_client(self, *command, body=None):
        return subprocess.run(command, input=body, capture_output=True, timeout=PATIENCE, check=True).stdout

    def curl(self, path, *options, body=None):
        return self.run_client("curl", "-sS", "--noproxy", "*", *options, self.service.url + path, body=body)

    def wait_for_handlers(self, count):
        until(PATIENCE, f"{count} handlers", lambda: self.service.metrics()["sample_waiting"] == count)

    def test_curl_works_in_every_protocol(self):
        self.start()
        body = random.Random(1).randbytes(5 << 20)
        for option, version in (("--http1.0", b"1.1"), ("--http1.1", b"1.1"), ("--http2", b"2"), ("--http2-prior-knowledge", b"2")):
            with self.subTest(option):
                self.assertEqual(self.curl("/echo", option, "-d", "{}", "-w", "%{http_version}"), b"{}" + version)
                self.assertTrue(self.curl("/echo", option, "--data-binary", "@-", body=body) == body)
                self.assertIn(b"content-length: 7", self.curl("/greeting", option, "-I").lower())
                self.assertIn(b'"error_code":500', self.curl("/throw", option))

    def test_http2_multiplexes_full_duplex_streams(self):
        service = self.start(max_body_bytes=1000, max_header_bytes=2000)
        body = random.Random(2).randbytes(3 << 20)
        self.assertTrue(self.run_client("nghttp", "-d", "-", service.url + "/duplex", body=body) == body)
        self.assertEqual(self.run_client("nghttp", "-m", "8", "-d", "-", service.url + "/duplex", body=b"x" * 600_000).count(b"x"), 4_800_000)
        self.assertIn(b":413", self.run_client("nghttp", "--no-content-length", "-d", "-", service.url + "/echo", body=body))
        self.assertIn(b":431", self.run_client("nghttp", "-H", "x: " + "y" * 3000, service.url + "/greeting"))
        self.assertIn(b":403", self.run_client("nghttp", "-H", "origin: http://other.test", service.url + "/greeting"))
        self.assertIn(b"2000 succeeded", self.run_client("h2load", "-n2000", "-c4", "-m50", service.url + "/user"))

    def test_http1_responds_while_the_body_arrives(self):
        self.start()
        connection = self.send(b"POST /duplex HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n")
        for word in (b"one", b"two"):
            connection.sendall(b"3\r\n%s\r\n" % word)
            self.assertIn(word, self.receive(connection, word))
        rest = (b"10000\r\n" + b"~" * 65536 + b"\r\n") * 300 + b"0\r\n\r\nGET /greeting HTTP/1.0\r\n\r\n"
        threading.Thread(target=connection.sendall, args=(rest,)).start()
        received = self.receive(connection)
        self.assertEqual((received.count(b"~"), received[-7:]), (300 * 65536, b'"hello"'))

    def test_pipelined_requests_are_served_after_a_half_close(self):
        self.start()
        connection = self.send(b"GET /user HTTP/1.1\r\nHost: localhost\r\n\r\nGET /greeting HTTP/1.1\r\nHost: localhost\r\n\r\n" * 1000)
        connection.shutdown(socket.SHUT_WR)
        self.assertEqual(self.receive(connection).split(b'"')[1::2], [b"User:ANONYMOUS", b"hello"] * 1000)

    def test_oversized_and_slow_requests_are_refused(self):
        service = self.start(max_body_bytes=1000)
        self.assertEqual(service.post("/echo", b"x" * (20 << 20)).status, 413)
        self.assertEqual(service.get("/" + "x" * 500_000).status, 431)
        self.doCleanups()
        self.start(read_timeout_ms=100)
        for start in (b"GET /greeting HTTP/1.1\r\nHo", b"POST /echo HTTP/1.0\r\nContent-Length: 9\r\n\r\nx"):
            self.assertIn(b" 408 ", self.receive(self.send(start)))

    def test_handlers_learn_of_disconnects_and_of_the_shutdown(self):
        service = self.start(max_streams=1)
        connections = [self.send(b"GET /%s HTTP/1.0\r\n\r\n" % path) for path in (b"wait", b"endless")]
        self.wait_for_handlers(2)
        self.assertEqual(service.get("/endless").status, 503)
        self.assertLess(service.metrics()["highwater_http_buffered_bytes"], 1 << 20)
        for connection in connections:
            connection.close()
        self.wait_for_handlers(0)
        self.send(b"GET /wait HTTP/1.0\r\n\r\n")
        self.wait_for_handlers(1)
        self.assertEqual(service.stop(), 0)

    def test_a_reader_that_stalls_is_disconnected(self):
        service = self.start(write_timeout_ms=100, read_timeout_ms=100)
        self.receive(self.send(b"GET /endless HTTP/1.0\r\n\r\n"), b"xxx")
        self.wait_for_handlers(0)
        self.assertIn(b"recv RST_STREAM", self.run_client("nghttp", "-nv", "-w", "0", service.url + "/endless"))
        self.wait_for_handlers(0)

    def test_idle_connections_give_way_and_busy_ones_do_not(self):
        service = self.start(max_connections=3)
        idle = [self.send(b"") for _ in range(20)]
        self.assertEqual(service.get("/greeting").status, 200)
        self.assertEqual(self.receive(idle[0]), b"")
        for _ in range(3):
            self.receive(self.send(b"POST /duplex HTTP/1.0\r\nContent-Length: 9\r\n\r\n"), b"\r\n\r\n")
        self.assertEqual(service.get("/greeting").status, 503)


if __name__ == "__main__":
    unittest.main()
