"""MinIO and the emulators of Google's and Azure's stores: the contract of a store, tiering with each identity, and the sinks. HIGHWATER names the binary."""

import base64
import gzip
import json
import os
import re
import subprocess
import tempfile
import unittest
import unittest.mock
import urllib.parse
from pathlib import Path

from tests.broker.interop.tiered.tiered_fixture import TOPIC, s3_store
from tests.connect.support.iceberg_catalog import Table, sink
from tests.harness.connect.connector_fixture import PLAIN, Lab, worker_settings
from tests.harness.connect.connector_mocks import Mock, losing_response, numbered
from tests.harness.node import Node
from tests.harness.paths import BINARY, built_program
from tests.harness.services import Platform
from tests.harness.storage.cloud_mocks import forwarding_to, isolated
from tests.harness.storage.emulators import Azurite, FakeGcs
from tests.harness.storage.targets import Minio
from tests.harness.storage.tiering import PLUG_IN, SUFFIXES, TIERED_TOPIC, FetchError, Partition, intervals, plug_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import delete_records, produce_when_led

CHUNK = 256 << 10


def setUpModule():  # noqa: N802
    environment = isolated(unittest.enterModuleContext(tempfile.TemporaryDirectory()))
    os.environ.clear()
    os.environ.update(environment)


class Contract(unittest.TestCase):
    def check(self, kind, url, **variables):
        subprocess.run([built_program("common_test"), "--module=common/object_store", "--source-file=*/store_test.cc", "--minimal"], check=True,
                       env=os.environ | {"STORE_KIND": kind, "STORE_URL": url} | variables, timeout=5 * PATIENCE)

    def test_s3(self):
        with Minio() as minio, Mock(forwarding_to(minio.port), []) as relay:
            self.check("s3", relay.url, AWS_ACCESS_KEY_ID=minio.KEY, AWS_SECRET_ACCESS_KEY=minio.SECRET)
        # Of five purges, only that of an unfinished object looks for its parts.
        self.assertEqual(len(relay.seen("^GET .*uploads=")), 1)

    def test_gcs(self):
        with FakeGcs() as gcs:
            self.check("gcs", gcs.url)
            self.assertEqual(gcs.paths(".uploads/"), [])

    def test_azure(self):
        with Azurite() as azurite, Mock(forwarding_to(azurite.port), []) as relay:
            self.check("azure", azurite.connection_string.replace(f":{azurite.port}/", f":{relay.server_port}/"))
        # The third listing of the whole container begins in its second page, and does not read the first again.
        listings = [request for request in relay.seen("comp=list") if "prefix" not in request.query]
        self.assertEqual(["marker" in request.query for request in listings[:5]], [False, False, True, True, False])


class Google:
    """The emulator behind a server that hands out tokens for a service account's key, and requires one that is not revoked."""

    def __init__(self, gcs, folder, *faults):
        self.folder, self.forward = folder, forwarding_to(gcs.port)
        self.tokens, self.revoked = 0, 0  # numbers of the last one of each kind
        self.mock = Mock(self, faults)
        subprocess.run(["openssl", "genpkey", "-quiet", "-algorithm", "RSA", "-out", f"{folder}/key"], check=True)
        self.key = json.dumps({"type": "service_account", "client_email": "broker@example.test", "private_key": Path(folder, "key").read_text(),
                               "token_uri": self.mock.url + "/token"})

    def is_signed(self, assertion):
        text, signature = assertion.rsplit(".", 1)
        Path(self.folder, "signature").write_bytes(base64.urlsafe_b64decode(signature + "=="))
        verified = subprocess.run(["openssl", "dgst", "-sha256", "-prverify", f"{self.folder}/key", "-signature", f"{self.folder}/signature"],
                                  input=text.encode(), capture_output=True)
        return verified.returncode == 0 and json.loads(base64.urlsafe_b64decode(text.split(".")[1] + "=="))["iss"] == "broker@example.test"

    def __call__(self, request):
        if not request.path.endswith("/token"):
            is_known = re.fullmatch(r"Bearer hunter2-(\d+)", request.headers["Authorization"] or "")
            return self.forward(request) if is_known and int(is_known[1]) > self.revoked else (401, {"error": {"errors": [{"reason": "authError"}]}})
        if request.headers["Metadata-Flavor"] != "Google" and not self.is_signed(dict(urllib.parse.parse_qsl(request.body.decode()))["assertion"]):
            return 400, {"error": "invalid_grant"}
        self.tokens += 1
        return 200, {"access_token": f"hunter2-{self.tokens}", "expires_in": 3600}

    def keep_half(self, request):
        """Stores only the first half of a chunk."""
        first = int(re.search(r"\d+", request.headers["Content-Range"])[0])
        headers = {"Content-Range": f"bytes {first}-{first + CHUNK - 1}/*"}
        return self.forward(request._replace(headers=headers, body=request.body[:CHUNK]))


class Tiering(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory(prefix="highwater-stores-"))
        self.node, self.written = Node(self.folder, BINARY), []
        self.addCleanup(self.node.kill)
        self.node.format()
        self.log = Partition(self.node.port, TOPIC)

    def start(self, settings, **variables):
        self.node.stop()
        self.node.configure(settings | intervals(50))
        self.node.environment = os.environ | variables
        self.node.start()

    def start_plug_in(self, backend, storage, **variables):
        keys = {"backend.class": f"{PLUG_IN}storage.{backend}"} | storage
        self.start(plug_in(1, 100_000) | {f"rsm.config.storage.{key}": value for key, value in keys.items()}, **variables)

    def tier_more(self, per_segment=4):
        if not self.written:
            self.log.create(TIERED_TOPIC | {"internal.segment.bytes": per_segment * 301_000})
        with self.node.process.connect() as client:
            for _ in range(per_segment + 1):
                self.written.append(os.urandom(300_000))
                self.assertEqual(produce_when_led(client, TOPIC, 0, self.written[-1:])[0], 0)
        self.log.wait_tiered((len(self.written) - 1) // per_segment * per_segment - 1)
        self.assertTrue(self.log.values() == self.written)

    def assert_read_fails(self, *words):
        with self.assertRaises(FetchError):
            self.log.values()
        until(PATIENCE, f"a log line with {words}", lambda: any(all(word in line for word in words) for line in self.node.process.lines))

    def assert_deletes(self, store, *secrets):
        self.assertTrue(store.paths(TOPIC))
        with self.node.process.connect() as client:
            delete_records(client, TOPIC, 0, len(self.written))
        until(PATIENCE, "the deletion of the objects", lambda: not any(path.endswith(".log") and "0" * 20 in path for path in store.paths(TOPIC)))
        for secret in ("hunter2", *secrets):
            self.assertNotIn(secret, self.node.process.output)

    def test_s3_encrypts_objects_and_parts_with_the_kms_key(self):
        with unittest.mock.patch.dict(os.environ, MINIO_KMS_SECRET_KEY="history:" + base64.b64encode(os.urandom(32)).decode()):
            minio = self.enterContext(Minio())
        settings = plug_in(1, 100_000) | s3_store(minio) | {"rsm.config.storage.s3.multipart.upload.part.size": 5 << 20}
        self.start(settings | {"rsm.config.storage.s3.sse.kms.key.id": "history"})
        self.tier_more(20)
        paths = [path for path in minio.paths("tiered") if TOPIC + "-" in path and path.endswith(SUFFIXES)]
        self.assertEqual(len(paths), 3)
        for path in paths:
            self.assertRegex(minio.read(path, "--head").decode().lower(), "encryption-aws-kms-key-id: .*history")

    def google(self, gcs, *faults):
        google = Google(gcs, self.folder, *faults)
        self.enterContext(google.mock)
        self.storage = {"gcs.bucket.name": "bucket", "gcs.endpoint.url": google.mock.url, "gcs.resumable.upload.chunk.size": 2 * CHUNK}
        return google

    def test_google_with_a_key_and_with_the_metadata_server(self):
        gcs = self.enterContext(FakeGcs())
        google = self.google(gcs, ("^PUT", (503, "")), ("^PUT", lambda request: google.keep_half(request)))
        Path(self.folder, "account.json").write_text(google.key)
        self.start_plug_in("gcs.GcsStorage", self.storage | {"gcs.credentials.path": f"{self.folder}/account.json"})
        self.tier_more()
        self.assertEqual([request.headers["Content-Range"].split("/")[0] for request in google.mock.seen("^PUT")[:4]],
                         ["bytes 0-524287", "bytes 0-524287", "bytes 262144-524287", "bytes 524288-1048575"])
        google.revoked = google.tokens
        self.tier_more()
        self.assertNotIn("is delayed", self.node.process.output)
        self.start_plug_in("gcs.GcsStorage", self.storage | {"gcs.credentials.default": "false"})
        self.assert_read_fails("401", "gcs.credentials.default")
        metadata = {"GCE_METADATA_HOST": google.mock.url.removeprefix("http://")}
        self.start_plug_in("gcs.GcsStorage", self.storage | {"gcs.bucket.name": "another"}, **metadata)
        self.assert_read_fails("404", "gcs.bucket.name")
        self.start({"highwater.remote.storage.url": f"gs://bucket?endpoint={google.mock.url}", "rlmm.config.remote.log.metadata.topic.num.partitions": 3},
                   **metadata)
        self.tier_more()
        self.assert_deletes(gcs, "PRIVATE KEY")

    def test_an_object_that_google_has_stored_wrongly_is_uploaded_again(self):
        google = self.google(self.enterContext(FakeGcs()), ("^PUT", lambda request: google(request._replace(body=request.body[::-1]))))
        self.start_plug_in("gcs.GcsStorage", self.storage, GCE_METADATA_HOST=google.mock.url.removeprefix("http://"))
        self.tier_more()
        self.assertIn("differs from what was sent", self.node.process.output)

    def test_azure_with_a_key_a_connection_string_and_a_sas(self):
        azurite = self.enterContext(Azurite())
        forward = forwarding_to(azurite.port)
        relay = self.enterContext(Mock(forward, [("comp=block$", (503, "")), ("comp=blocklist", losing_response(forward))]))
        container = {"azure.container.name": "bucket", "azure.upload.block.size": 500_000}
        account = container | {"azure.endpoint.url": f"{relay.url}/{azurite.ACCOUNT}", "azure.account.name": azurite.ACCOUNT}
        self.start_plug_in("azure.AzureBlobStorage", account | {"azure.account.key": azurite.KEY})
        self.tier_more()
        self.assertEqual([len(relay.seen(pattern)) for pattern in ("comp=block$", "comp=blocklist")], [4, 2])
        self.start_plug_in("azure.AzureBlobStorage", account | {"azure.account.key": "hunter2x"})
        self.assert_read_fails("403", "azure.account.key")
        self.start_plug_in("azure.AzureBlobStorage", account | {"azure.account.key": azurite.KEY, "azure.container.name": "another"})
        self.assert_read_fails("ContainerNotFound", "azure.container.name")
        self.start_plug_in("azure.AzureBlobStorage", account | {"azure.sas.token": azurite.sas("w")})
        self.assert_read_fails("403", "azure.sas.token")
        self.start_plug_in("azure.AzureBlobStorage", container | {"azure.connection.string": azurite.connection_string})
        self.tier_more()
        self.start_plug_in("azure.AzureBlobStorage", account | {"azure.sas.token": "?" + azurite.sas()})
        self.tier_more()
        self.assert_deletes(azurite, azurite.KEY, "sig=")

    def test_azure_with_each_identity_over_tls(self):
        azurite = self.enterContext(Azurite(takes_tokens=True))
        login = self.enterContext(Mock(lambda _: (200, {"access_token": azurite.token(), "expires_in": "3600"}), []))
        url = {"highwater.remote.storage.url": f"azblob://bucket?account={azurite.ACCOUNT}&endpoint={azurite.url}"}
        trusted = url | {f"rsm.config.storage.{key}": value for key, value in azurite.authority.pem_settings().items()}
        application = {"AZURE_AUTHORITY_HOST": login.url, "AZURE_TENANT_ID": "tenant", "AZURE_CLIENT_ID": "client"}
        Path(self.folder, "federated").write_text("hunter2")
        for variables, words in (({"AZURE_POD_IDENTITY_AUTHORITY_HOST": login.url}, "/metadata/identity/"),
                                 (application | {"AZURE_FEDERATED_TOKEN_FILE": f"{self.folder}/federated"}, "client_assertion=hunter2"),
                                 (application | {"AZURE_CLIENT_SECRET": "hunter2"}, "client_secret=hunter2")):
            self.start(trusted, **variables)
            self.tier_more()
            self.assertIn(words, login.requests[-1].target + login.requests[-1].body.decode())
        self.assert_deletes(azurite, azurite.token()[:30])
        self.start(url, AZURE_POD_IDENTITY_AUTHORITY_HOST=login.url)
        with self.node.process.connect() as client:
            for _ in range(5):
                produce_when_led(client, TOPIC, 0, self.written[:1])
        self.node.process.wait_for("check rsm.config.storage.ssl.truststore.location")


class Sinks(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.gcs, cls.azurite = cls.enterClassContext(FakeGcs()), cls.enterClassContext(Azurite())
        cls.platform = platform = cls.enterClassContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": "0"}))
        cls.lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("stores") | {"highwater.file.allowed.paths": platform.folder}))

    def tearDown(self):
        self.lab.delete_all()
        for secret in ("hunter2", self.azurite.KEY, "sig=", "PRIVATE KEY"):
            self.assertNotIn(secret, self.lab.worker.output)

    def gcs_sink(self, url):
        return PLAIN | {"connector.class": "io.confluent.connect.gcs.GcsSinkConnector", "format.class": "io.confluent.connect.gcs.format.json.JsonFormat",
                        "store.url": url, "gcs.bucket.name": "bucket", "flush.size": 2}

    def azure_sink(self, url):
        return PLAIN | {"connector.class": "io.confluent.connect.azure.blob.AzureBlobStorageSinkConnector", "store.url": url, "flush.size": 2,
                        "format.class": "io.confluent.connect.azure.blob.format.json.JsonFormat", "azblob.account.name": self.azurite.ACCOUNT,
                        "azblob.container.name": "bucket"}

    def assert_written_once(self, name, store, config, relay, publishing):
        """The first task fails between a commit and the publishing of its file. Later, the response of a publishing is lost."""
        relay.faults += [(publishing, (400, "")), (publishing, losing_response(relay.respond))]
        self.lab.produce(name, numbered(4))
        self.lab.create_sink(name, config)
        self.assertIn("400", self.lab.wait_for_failure(name))
        self.assertEqual(store.paths(f"topics/{name}/"), [])
        self.lab.produce(name, numbered(6)[4:])
        self.assertEqual(self.lab.worker.post(f"/connectors/{name}/tasks/0/restart").status, 204)
        paths = until(PATIENCE, "the files", lambda: len(found := store.paths(f"topics/{name}/")) == 3 and found)
        self.assertEqual([json.loads(line)["n"] for path in paths for line in gzip.decompress(store.read(path)).splitlines()], list(range(6)))

    def test_the_gcs_sink_writes_each_record_once(self):
        google = Google(self.gcs, self.platform.folder)
        config = self.gcs_sink(self.enterContext(google.mock).url) | {"gcs.credentials.json": google.key, "gcs.compression.type": "gzip"}
        self.assert_written_once("google", self.gcs, config, google.mock, "/compose")
        until(PATIENCE, "the removal of the parts", lambda: not self.gcs.paths(".uploads/"))

    def test_the_azure_sink_writes_each_record_once(self):
        relay = self.enterContext(Mock(forwarding_to(self.azurite.port), []))
        config = self.azure_sink(f"{relay.url}/{self.azurite.ACCOUNT}") | {"azblob.account.key": self.azurite.KEY, "az.compression.type": "gzip"}
        self.assert_written_once("azure", self.azurite, config, relay, "comp=blocklist")

    def test_a_connector_cannot_take_the_workers_files_or_identity(self):
        external = json.dumps({"type": "external_account", "credential_source": {"file": f"{self.platform.folder}/token"}, "token_url": self.gcs.url})
        self.assertEqual(list(self.lab.errors(self.gcs_sink(self.gcs.url) | {"topics": "t", "gcs.credentials.json": external})), ["gcs.credentials.json"])
        self.assertEqual(list(self.lab.errors(self.azure_sink(self.azurite.url) | {"topics": "t", "azblob.sas.token": "hunter2"})), ["azblob.sas.token"])
        self.lab.produce("restricted", numbered(2))
        endpoints = {"iceberg.catalog.gcs.service.host": self.gcs.url, "iceberg.catalog.adls.connection-string.highwater": self.azurite.url}
        tables = [sink(self.catalog(location).url) | endpoints for location in ("gs://bucket/t", "abfss://bucket@highwater.dfs.core.windows.net/t")]
        for number, config in enumerate([self.gcs_sink(self.gcs.url), self.azure_sink(self.azurite.url), *tables]):
            self.lab.create(f"restricted-{number}", config | {"topics": "restricted", "highwater.restricted": "true"})
            self.assertIn("cannot use the worker's credentials", self.lab.wait_for_failure(f"restricted-{number}"))
        self.lab.create("elsewhere", sink(self.catalog("abfss://bucket@localhost/t").url) | {"topics": "restricted"})
        self.assertIn("not one of Azure's", self.lab.wait_for_failure("elsewhere"))

    def catalog(self, location, access=dict):
        return self.enterContext(Mock(Table(location, access), []))

    def test_iceberg_tables_with_vended_credentials(self):
        google = Google(self.gcs, self.platform.folder)
        host = "highwater.dfs.core.windows.net"
        cases = [("lake-google", self.gcs, "gs://bucket", {"gcs.service.host": self.enterContext(google.mock).url, "gcs.oauth2.token": "hunter2-1"}),
                 ("lake-azure", self.azurite, f"abfss://bucket@{host}", {f"adls.connection-string.{host}": self.azurite.url,
                                                                         "adls.sas-token.highwater": self.azurite.sas()})]
        for name, store, root, vended in cases:
            catalog = self.catalog(f"{root}/{name}", lambda vended=vended: {"config": vended})
            self.lab.create_sink(name, sink(catalog.url))
            # The second commit reads the first one's list of manifests.
            for rows in (3, 6):
                self.lab.produce(name, numbered(3))
                self.lab.wait("the rows", lambda rows=rows, table=catalog.respond: table.rows == rows)
            self.assertEqual({store.read(path)[:4] for path in store.paths(f"{name}/data/")}, {b"PAR1"})
            self.assertEqual(store.read(catalog.respond.metadata["snapshots"][0]["manifest-list"].removeprefix(root + "/"))[:3], b"Obj")


if __name__ == "__main__":
    unittest.main(verbosity=2, warnings="ignore")
