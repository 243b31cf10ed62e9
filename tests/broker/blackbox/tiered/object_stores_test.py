"""A broker's requests to a bucket that injects errors: checksums, credentials, retries, proxies and TLS. tests/broker/interop/tiered has the real servers."""

import base64
import hashlib
import json
import ssl
import subprocess
import threading
import unittest
from pathlib import Path

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.connect.connector_mocks import Bucket, Mock, s3_error
from tests.harness.faults.slow_link import SlowLink
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.security.certificates import Authority
from tests.harness.storage.cloud_mocks import NOWHERE, Socks, isolated
from tests.harness.storage.tiering import LATEST, TIERED_TOPIC, Partition, intervals
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import delete_records, produce_when_led

KEYS = {"aws.access.key.id": "id", "aws.secret.access.key": "hunter2"}
PARTS = {"s3.multipart.upload.part.size": 5 << 20}


class Stores(NodeTest):
    def configure(self, url, storage, **variables):
        settings = {"highwater.remote.storage.url": url, "rlmm.config.remote.log.metadata.topic.num.partitions": 1} | intervals(20)
        self.node = Node(self.folder, BINARY, settings | {f"rsm.config.storage.{key}": value for key, value in storage.items()})
        self.node.environment = isolated(self.folder, **variables)
        self.addCleanup(self.node.kill)

    def write(self, records=2, size=1000):
        """All but the last record fill one segment."""
        self.node.format()
        self.node.start()
        self.log, self.values = Partition(self.node.port, "t"), [bytes([number]) * size for number in range(records)]
        self.log.create(TIERED_TOPIC | {"internal.segment.bytes": (records - 1) * (size + 100)})
        with self.node.process.connect() as client:
            for value in self.values:
                self.assertEqual(produce_when_led(client, "t", 0, [value])[0], 0)

    def tier(self, endpoint, storage, records=2, size=1000, **variables):
        self.configure(f"s3://bucket?endpoint={endpoint}", storage, **variables)
        self.write(records, size)
        self.log.wait_tiered(0)
        self.assertEqual(self.log.values(), self.values)
        self.assertNotIn("hunter2", self.node.process.output)

    def bucket(self, *faults):
        return self.enterContext(Mock(Bucket(), faults))

    def test_each_object_and_part_has_its_checksum_and_the_kms_key(self):
        bucket = self.bucket()
        self.tier(bucket.url, KEYS | PARTS | {"s3.sse.kms.key.id": "alias/history"}, 8, 900_000)
        self.assertEqual(len(bucket.seen("partNumber")), 2)
        for request in bucket.seen("^PUT"):
            self.assertEqual(request.headers["Content-MD5"], base64.b64encode(hashlib.md5(request.body).digest()).decode())
        for request in bucket.seen(r"^PUT [^?]*$|^POST .*\?uploads"):
            self.assertEqual([request.headers["x-amz-server-side-encryption" + end] for end in ("", "-aws-kms-key-id")], ["aws:kms", "alias/history"])

    def test_a_throttled_part_is_repeated_alone_after_growing_pauses(self):
        bucket = self.bucket(*[("partNumber=2", s3_error(503, "SlowDown"))] * 4)
        self.tier(bucket.url, KEYS | PARTS, 8, 900_000)
        self.assertEqual(len(bucket.seen("partNumber=1")), 1)
        times = [request.time for request in bucket.seen("partNumber=2")]
        for number, least in enumerate((0.05, 0.1, 0.2, 0.4)):
            self.assertGreaterEqual(times[number + 1] - times[number], least)

    def test_a_completion_that_fails_after_its_status_is_repeated_alone(self):
        bucket = self.bucket(("POST .*uploadId", s3_error(200, "InternalError")))
        self.tier(bucket.url, KEYS | PARTS, 8, 900_000)
        self.assertEqual([len(bucket.seen(pattern)) for pattern in ("partNumber", "POST .*uploadId")], [2, 2])

    def test_uploads_that_take_longer_than_the_timeout_are_sent_once(self):
        """The two segments share the link for 7 s."""
        link, value = self.enterContext(SlowLink(self.bucket().server_port, 20e6)), bytes(900_000)
        self.configure(f"s3://bucket?endpoint=http://127.0.0.1:{link.port}", KEYS | {"s3.api.call.timeout": 5000})
        self.node.format()
        self.node.start()
        logs = [Partition(self.node.port, "t", index) for index in range(2)]
        logs[0].create(TIERED_TOPIC | {"internal.segment.bytes": 10 * (len(value) + 100)}, [[1]] * len(logs))
        with self.node.process.connect() as client:
            for log in logs * 11:
                self.assertEqual(produce_when_led(client, "t", log.index, [value])[0], 0)
        for log in logs:
            log.wait_tiered(0)
        self.assertLess(link.sent, 1.2 * len(logs) * 10 * len(value))

    def test_a_silent_store_times_out_and_the_error_names_the_setting(self):
        released = threading.Event()
        silent = self.enterContext(Mock(lambda _: released.wait() and None, []))
        self.addCleanup(released.set)
        self.configure(f"s3://bucket?endpoint={silent.url}", KEYS | {"s3.api.call.timeout": 200})
        self.assert_nothing_is_tiered("without progress", "rsm.config.storage.s3.api.call.timeout")

    def test_the_deletion_of_a_finished_segment_lists_no_uploads(self):
        bucket = self.bucket()
        self.tier(bucket.url, KEYS)
        with self.node.process.connect() as client:
            delete_records(client, "t", 0, 1)
        self.node.process.wait_for("Deleted s3://")
        self.assertEqual([len(bucket.seen(pattern)) for pattern in ("^DELETE /bucket/t-", "^GET .*uploads=")], [3, 0])

    def limited_bucket(self):
        """It refuses all writes while `self.is_full`."""
        bucket, self.is_full = Bucket(), False
        mock = Mock(lambda request: s3_error(400, "QuotaExceeded") if self.is_full and request.method == "PUT" else bucket(request), [])
        return self.enterContext(mock).url, bucket.files

    def test_each_core_still_deletes_when_the_store_is_full(self):
        url, files = self.limited_bucket()
        self.configure(f"s3://bucket?endpoint={url}", KEYS)
        self.node.add_settings({"highwater.cores": 2})
        self.node.format()
        self.node.start()
        Partition(self.node.port, "t").create(TIERED_TOPIC | {"internal.segment.bytes": 1100}, [[1]] * 4)
        with self.node.process.connect() as client:
            for index in [*range(4)] * 2:
                self.assertEqual(produce_when_led(client, "t", index, [bytes(1000)])[0], 0)
            until(PATIENCE, "the segments and the settings", lambda: sum(key.endswith((".rsm-manifest", ".json")) for key in list(files)) == 8)
            self.is_full = True
            for index in range(4):
                self.assertEqual(delete_records(client, "t", index, 1), (0, 1))
        until(PATIENCE, "the deletion", lambda: not any(key.endswith(".log") for key in list(files)))

    def test_a_broker_that_cannot_write_its_claim_says_that_it_deletes_nothing(self):
        self.tier(self.limited_bucket()[0], KEYS)
        self.is_full = True
        self.assertEqual(self.node.stop(), 0)
        self.node.start()
        self.log.offset(LATEST)
        with self.node.process.connect() as client:
            delete_records(client, "t", 0, 1)
        until(PATIENCE, "the cause", lambda: "store_failing" in run("status", "-b", self.node.bootstrap, "-o", "json").stdout)
        self.node.process.wait_for("deletes no remote objects until it has written its ownership claim")
        self.is_full = False
        self.node.process.wait_for("Deleted s3://")

    def profile(self, text):
        Path(self.folder, ".aws").mkdir()
        Path(self.folder, ".aws/config").write_text(f"[default]\n{text}\n")

    def test_the_profile_names_a_command_for_the_credentials(self):
        bucket = self.bucket()
        self.profile(f"credential_process = echo '{json.dumps({'Version': 1, 'AccessKeyId': 'process', 'SecretAccessKey': 'hunter2'})}'")
        self.tier(bucket.url, {})
        self.assertIn("Credential=process/", bucket.requests[0].headers["Authorization"])

    def test_the_profile_names_the_region(self):
        bucket = self.bucket()
        self.profile("region = eu-west-1")
        self.tier(bucket.url, KEYS)
        self.assertIn("/eu-west-1/s3/", bucket.requests[0].headers["Authorization"])

    def proxy_for(self, endpoint):
        bucket = Bucket()
        return self.enterContext(Mock(lambda request: bucket(request._replace(path=request.path.removeprefix(endpoint))), []))

    def test_a_proxy_from_the_settings(self):
        proxy = self.proxy_for(f"http://{NOWHERE}")
        self.tier(f"http://{NOWHERE}", KEYS | {"http.proxy.url": proxy.url.replace("//", "//user:hunter2@")})
        self.assertEqual(proxy.requests[0].headers["Proxy-Authorization"], "Basic " + base64.b64encode(b"user:hunter2").decode())

    def test_a_proxy_from_the_environment(self):
        endpoint = "http://127.0.0.2:1"  # the variables do not apply to 127.0.0.1
        self.tier(endpoint, KEYS, HTTP_PROXY=self.proxy_for(endpoint).url)

    def private_bucket(self):
        authority, bucket = Authority(f"{self.folder}/authority"), self.bucket()
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(authority.issue("/CN=localhost"))
        bucket.socket = context.wrap_socket(bucket.socket, server_side=True)
        return authority, bucket

    def test_a_private_authority_from_the_environment(self):
        authority, bucket = self.private_bucket()
        self.tier(f"https://127.0.0.1:{bucket.server_port}", KEYS, AWS_CA_BUNDLE=authority.certificate)

    def test_a_missing_bundle_is_named(self):
        self.configure(f"s3://bucket?endpoint=https://127.0.0.1:{self.private_bucket()[1].server_port}", KEYS, AWS_CA_BUNDLE=f"{self.folder}/missing")
        self.assert_nothing_is_tiered("certificate", f"cannot read {self.folder}/missing")

    def test_a_private_authority_behind_a_socks_proxy(self):
        authority, bucket = self.private_bucket()
        socks = self.enterContext(Socks(bucket.server_port))
        self.tier(f"https://{NOWHERE}", KEYS | authority.pem_settings() | {"proxy.host": "127.0.0.1", "proxy.port": socks.port, "proxy.username": "a@b",
                                                                          "proxy.password": "hunter2:/"})
        self.assertEqual(socks.logins, {("a@b", "hunter2:/")})

    def assert_nothing_is_tiered(self, *words):
        self.write()
        until(PATIENCE, f"a log line with {words}", lambda: any(all(word in line for word in words) for line in self.node.process.lines))
        self.assertNotIn("Copied offsets", self.node.process.output)
        self.assertNotIn("hunter2", self.node.process.output)

    def test_a_page_of_another_server_is_no_upload_to_google(self):
        page = self.enterContext(Mock((200, "<html>Back soon</html>"), []))
        self.configure(f"gs://bucket?endpoint={page.url}", {"gcs.credentials.json": json.dumps({"access_token": "hunter2"})})
        self.assert_nothing_is_tiered("gs://bucket/", "200", "check highwater.remote.storage.url")

    def test_a_page_of_another_server_is_no_upload_to_azure(self):
        page = self.enterContext(Mock((200, "<html>Back soon</html>"), []))
        self.configure(f"azblob://bucket?endpoint={page.url}", {"azure.sas.token": "sv=1&sig=hunter2"})
        self.assert_nothing_is_tiered("azblob://bucket/", "200", "check highwater.remote.storage.url")

    def test_settings_that_cannot_work_stop_the_start_and_are_not_shown(self):
        cases = [("gs", "gcs.credentials.json", "hunter2"), ("gs", "gcs.credentials.path", f"{self.folder}/missing"),
                 ("azblob", "azure.sas.token", "hunter2"), ("s3", "http.proxy.url", "http://user:hunter2/@127.0.0.1:1"),
                 ("s3", "ssl.truststore.location", f"{self.folder}/missing")]
        self.format(self.config())
        for scheme, key, value in cases:
            config = self.config(**{"highwater.remote.storage.url": f"{scheme}://bucket?endpoint=http://{NOWHERE}", f"rsm.config.storage.{key}": value})
            done = subprocess.run([BINARY, "server", config], capture_output=True, text=True, timeout=PATIENCE, env=isolated(self.folder))
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(f"rsm.config.storage.{key}", done.stderr + done.stdout)
            self.assertNotIn("hunter2", done.stderr + done.stdout)


if __name__ == "__main__":
    unittest.main()
