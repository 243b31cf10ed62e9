"""Emulators of Google Cloud Storage and Azure Blob Storage on loopback, without telemetry. Each has the bucket "bucket"."""

import base64
import hmac
import json
import time
import urllib.parse
import urllib.request
from xml.etree import ElementTree

from tests.harness import downloads
from tests.harness.security.certificates import Authority
from tests.harness.servers import Process
from tests.harness.storage.targets import Target
from tests.harness.waiting import PATIENCE, until


def fetch(url, method="GET", body=None, headers=None, context=None):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
    with opener.open(urllib.request.Request(url, body, headers or {}, method=method), timeout=PATIENCE) as response:
        return response.read()


class FakeGcs(Target):
    """It checks no token."""

    def __init__(self):
        super().__init__(1)

    def start(self):
        self.launch([f"{downloads.installed('fake-gcs-server')}/fake-gcs-server", "-scheme", "http", "-host", "127.0.0.1", "-port", str(self.port),
                     "-backend", "memory", "-log-level", "error", "-data", f"{self.folder}/none"], "/_internal/healthcheck")
        assert self.post("/storage/v1/b", {"name": "bucket"}).status == 200

    def paths(self, prefix):
        return [item["name"] for item in self.get("/storage/v1/b/bucket/o?prefix=" + urllib.parse.quote(prefix)).json().get("items", [])]

    def read(self, path):
        return fetch(f"{self.url}/download/storage/v1/b/bucket/o/{urllib.parse.quote(path, safe='')}?alt=media")


class Azurite(Target):
    """It checks signatures. With `takes_tokens` it has TLS, and checks the claims of tokens."""

    ACCOUNT, KEY = "highwater", base64.b64encode(b"the key of the tests").decode()

    def __init__(self, takes_tokens=False):
        super().__init__(1)
        self.authority = Authority(f"{self.folder}/authority") if takes_tokens else None
        self.url = f"{'https' if takes_tokens else 'http'}://127.0.0.1:{self.port}/{self.ACCOUNT}"
        self.connection_string = f"AccountName={self.ACCOUNT};AccountKey={self.KEY};BlobEndpoint={self.url}"

    def start(self):
        identity = self.authority and self.authority.issue("/CN=localhost")
        process = Process(["setsid", "env", "-C", self.folder, f"AZURITE_ACCOUNTS={self.ACCOUNT}:{self.KEY}",
                           f"{downloads.installed('azurite')}/node_modules/.bin/azurite-blob", "--disableTelemetry", "--inMemoryPersistence", "--silent",
                           "--blobHost", "127.0.0.1", "--blobPort", str(self.port),
                           *(["--oauth", "basic", "--cert", identity, "--key", identity] if identity else [])], f"{self.folder}/log")
        self.processes.append(process)
        until(5 * PATIENCE, "the start of Azurite", lambda: time.sleep(0.2) or "successfully listens" in process.output)
        self.call("?restype=container", "PUT")

    def sas(self, permissions="racwdl"):
        """For the account."""
        fields = {"sp": permissions, "ss": "b", "srt": "sco", "st": "", "se": "2099-01-01T00:00:00Z", "sip": "", "spr": "", "sv": "2019-12-12"}
        signature = hmac.digest(base64.b64decode(self.KEY), "\n".join([self.ACCOUNT, *fields.values(), ""]).encode(), "sha256")
        return urllib.parse.urlencode({name: value for name, value in fields.items() if value} | {"sig": base64.b64encode(signature)})

    @staticmethod
    def token():
        now = int(time.time())
        claims = {"aud": "https://storage.azure.com", "iss": "https://sts.windows.net/tenant/", "iat": now - 60, "nbf": now - 60, "exp": now + 3600}
        return ".".join(base64.urlsafe_b64encode(json.dumps(part).encode()).decode().rstrip("=") for part in ({"alg": "RS256"}, claims, "hunter2"))

    def call(self, target, method="GET"):
        return fetch(f"{self.url}/bucket{target}{'&' if '?' in target else '?'}{self.sas()}", method, context=self.authority and self.authority.context())

    def paths(self, prefix):
        return [name.text for name in ElementTree.fromstring(self.call("?restype=container&comp=list&prefix=" + urllib.parse.quote(prefix))).iter("Name")]

    def read(self, path):
        return self.call("/" + urllib.parse.quote(path))
