"""A node on MinIO with wrong credentials, bucket or key, or behind a faulty proxy. HIGHWATER names the binary."""

import http.client
import os
import subprocess
import tempfile
import threading
import unittest
from contextlib import closing, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from tests.broker.interop.tiered.tiered_fixture import TOPIC, s3_store
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.storage.targets import Minio
from tests.harness.storage.tiering import LOCAL_START, TIERED_TOPIC, FetchError, Partition, encryption, intervals, plug_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import produce_when_led

OUT_OF_RANGE = 1


class Forwarder(BaseHTTPRequestHandler):
    """A reverse proxy for the port `server.target`, with the fault `server.fault`."""

    def forward(self):
        fault, body = self.server.fault, self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, headers, content = 502 if fault == "down" else 200, {}, b"<html>Back soon</html>"
        if fault not in ("down", "page"):
            with closing(http.client.HTTPConnection("127.0.0.1", self.server.target)) as store:
                store.request(self.command, self.path, body, dict(self.headers))
                response = store.getresponse()
                status, headers, content = response.status, dict(response.getheaders()), response.read()
        threading.Event().wait(self.server.delay)
        headers.pop("Transfer-Encoding", None)
        with suppress(ConnectionError):
            if fault != "cut" or content:
                self.send_response_only(status)
                for name, value in (headers | {"Content-Length": len(content), "Connection": "close"}).items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(content[:len(content) // 2] if fault == "cut" else content)

    do_GET = do_PUT = do_POST = do_DELETE = forward


class WrongSettings(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="highwater-tiered-"))
        self.minio = self.enterContext(Minio())
        self.settings = plug_in(1, 1024) | s3_store(self.minio) | encryption(f"{self.folder}/key") | intervals(50)
        self.node = Node(self.folder, BINARY, self.settings)
        self.addCleanup(self.node.kill)
        self.node.format()
        self.node.start()
        self.log, self.written = Partition(self.node.port, TOPIC), []
        self.log.create(TIERED_TOPIC | {"internal.segment.bytes": 4000})
        self.write()
        self.log.wait_tiered(17)

    def write(self):
        """Six records fill a segment."""
        with self.node.process.connect() as client:
            for _ in range(20):
                self.written.append(b"%05d" % len(self.written) * 118)
                self.assertEqual(produce_when_led(client, TOPIC, 0, self.written[-1:])[0], 0)

    def restart(self, changes):
        self.assertEqual(self.node.stop(), 0)
        os.remove(self.node.log)
        self.node.configure(self.settings | changes)
        self.node.start()

    def assert_read_fails(self, *words):
        with self.assertRaises(FetchError) as caught:
            self.log.values()
        self.assertEqual(caught.exception.offset, 0)
        self.assertNotEqual(caught.exception.code, OUT_OF_RANGE)
        until(PATIENCE, f"a log line with {words}", lambda: any(all(word in line for word in words) for line in self.node.process.lines))

    def assert_nothing_is_lost(self, key, wrong, cause):
        self.restart({key: wrong})
        self.write()
        self.assert_read_fails(key, cause)
        self.node.process.wait_for("its local segments are kept in the meantime")
        self.assertEqual(self.log.offset(LOCAL_START), 18)
        self.assertEqual(self.log.values(18), self.written[18:])
        for secret in (self.minio.SECRET, "not-the-secret"):
            self.assertNotIn(secret, self.node.process.output)
        self.restart({})
        self.log.wait_tiered(35)
        self.assertEqual(self.log.values(), self.written)

    def use_proxy(self):
        proxy = self.enterContext(ThreadingHTTPServer(("127.0.0.1", 0), Forwarder))
        proxy.target, proxy.fault, proxy.delay = self.minio.port, None, 0
        threading.Thread(target=proxy.serve_forever).start()
        self.addCleanup(proxy.shutdown)
        self.settings["rsm.config.storage.s3.endpoint.url"] = f"http://127.0.0.1:{proxy.server_port}"
        return proxy

    def test_a_proxy_that_fails_or_answers_with_its_own_page_loses_nothing(self):
        proxy = self.use_proxy()
        for fault in ("down", "cut", "page"):
            with self.subTest(fault):
                proxy.fault, start = fault, self.log.offset(LOCAL_START)
                self.restart({})
                self.write()
                until(PATIENCE, "the end of an upload", lambda: any(words in self.node.process.output for words in ("is delayed", "Copied offsets")))
                self.assertNotIn("Copied offsets", self.node.process.output)
                self.assert_read_fails("0" * 20)
                self.assertEqual(self.log.offset(LOCAL_START), start)
                self.restart({"rsm.config.storage.s3.endpoint.url": self.minio.url})
                self.log.wait_tiered((len(self.written) - 1) // 6 * 6 - 1)
                self.assertEqual(self.log.values(), self.written)

    def test_a_store_that_is_slower_than_a_fetch_may_wait(self):
        """Aiven #470."""
        self.use_proxy().delay = 0.3
        self.restart({"remote.fetch.max.wait.ms": 50})
        read = subprocess.run(["kcat", "-C", "-b", self.node.bootstrap, "-t", TOPIC, "-e", "-q", "-X", "fetch.wait.max.ms=10"], capture_output=True,
                              check=True, timeout=PATIENCE)
        self.assertEqual(read.stdout.split(), self.written)
        self.assertNotIn(" ERROR ", self.node.process.output)

    def test_a_wrong_secret(self):
        self.assert_nothing_is_lost("rsm.config.storage.aws.secret.access.key", "not-the-secret", "SignatureDoesNotMatch")

    def test_a_wrong_access_key(self):
        self.assert_nothing_is_lost("rsm.config.storage.aws.access.key.id", "nobody", "InvalidAccessKeyId")

    def test_a_wrong_bucket(self):
        self.assert_nothing_is_lost("rsm.config.storage.s3.bucket.name", "another", "NoSuchBucket")

    def test_a_url_names_the_same_store(self):
        replaced = {key: None for key in self.settings if key.startswith(("rsm.config.storage.s3.", "rsm.config.storage.backend", "rsm.config.key."))}
        self.restart(replaced | {"highwater.remote.storage.url": f"s3://bucket/tiered?endpoint={self.minio.url}"})
        self.assertEqual(self.log.values(), self.written)

    def test_a_corrected_credentials_file_needs_no_restart(self):
        key, path = "rsm.config.storage.aws.", Path(self.folder, "credentials")
        path.write_text(f"aws.access.key.id={self.minio.KEY}\naws.secret.access.key=not-the-secret\n")
        self.restart({key + "access.key.id": None, key + "secret.access.key": None, key + "credentials.file": path})
        self.assert_read_fails(key + "credentials.file", "SignatureDoesNotMatch")
        path.write_text(f"{key}access.key.id={self.minio.KEY}\n{key}secret.access.key={self.minio.SECRET}\n")
        self.write()
        self.log.wait_tiered(35)

    def test_another_key_pair(self):
        self.restart(encryption(f"{self.folder}/other"))
        self.assert_read_fails("rsm.config.encryption.key.pairs.first.private.key.file", "0" * 20)
        self.restart({})
        self.assertEqual(self.log.values(), self.written)


if __name__ == "__main__":
    unittest.main(verbosity=2)
