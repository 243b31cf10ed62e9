"""The object store client against MinIO: TLS, encryption, roles and missing permissions. HIGHWATER names the broker's binary."""

import base64
import json
import os
import subprocess
import unittest

from tests.harness.connect.connector_fixture import PLAIN, Lab, worker_settings
from tests.harness.paths import BINARY
from tests.harness.security.certificates import Authority
from tests.harness.services import Platform
from tests.harness.storage.targets import Minio


class SecureMinio(Minio):
    def __init__(self):
        super().__init__()
        self.authority = Authority(f"{self.folder}/authority")
        identity = self.authority.issue("/CN=localhost")
        os.makedirs(f"{self.folder}/.minio/certs")
        for part, name in (("pkey", "private.key"), ("x509", "public.crt")):
            subprocess.run(["openssl", part, "-in", identity, "-out", f"{self.folder}/.minio/certs/{name}"], check=True)
        self.url = f"https://127.0.0.1:{self.port}"
        self.ca = self.authority.certificate

    def signed(self, target, *options):
        return super().signed(target, "--cacert", self.authority.certificate, *options)


class Access(unittest.TestCase):
    def start(self, minio):
        self.minio = self.enterContext(minio)
        platform = self.enterContext(Platform(BINARY))
        self.lab = Lab(platform.bootstrap, platform.start("connect", worker_settings("access") | {"highwater.file.allowed.paths": minio.folder}))

    def archive(self, name, settings):
        self.lab.produce(name, [("k", {"n": n}) for n in range(4)])
        self.lab.create_sink(name, PLAIN | self.minio.sink("json") | {"flush.size": 2} | settings)

    def restart_with_more(self, name):
        self.assertEqual(self.lab.worker.post(f"/connectors/{name}/tasks/0/restart").status, 204)
        self.lab.produce(name, [("k", {"n": n}) for n in range(4, 8)])

    def wait_for_files(self, name, count):
        return self.lab.wait("the files", lambda: len(found := self.minio.paths(f"topics/{name}")) == count and found, interval=0.2)

    def wait_for_numbers(self, name, count):
        lines = [line for path in self.wait_for_files(name, count // 2) for line in self.minio.read(path).splitlines()]
        self.assertEqual([json.loads(line)["n"] for line in lines], list(range(count)))

    def test_tls_a_role_and_a_customer_key(self):
        self.start(SecureMinio())
        trusted = {f"s3.{key}": value for key, value in self.minio.authority.pem_settings().items()}
        self.archive("role", trusted | {"s3.credentials.provider.class": "io.confluent.connect.s3.auth.AwsAssumeRoleCredentialsProvider",
                                        "s3.credentials.provider.sts.role.arn": "arn:aws:iam::1:role/archive", "highwater.sts.url": self.minio.url})
        self.wait_for_numbers("role", 4)

        # The restarted task reads its commit with the key. curl 7 cannot sign a request that has one.
        self.archive("encrypted", trusted | {"s3.ssea.name": "AES256", "s3.sse.customer.key": base64.b64encode(os.urandom(32)).decode()})
        self.wait_for_files("encrypted", 2)
        self.restart_with_more("encrypted")
        with self.assertRaises(subprocess.CalledProcessError) as refused:
            self.minio.read(self.wait_for_files("encrypted", 4)[0])
        self.assertIn(b"Server Side Encryption", refused.exception.stdout)

        other = Authority(f"{self.minio.folder}/other")
        self.archive("untrusted", trusted | {"s3.ssl.truststore.location": other.certificate})
        self.assertIn("certificate", self.lab.wait_for_failure("untrusted"))

    def limited_to(self, *actions):
        return dict(zip(("aws.access.key.id", "aws.secret.access.key", "aws.session.token"), self.minio.temporary_keys(*actions)))

    def test_deleting_is_optional_and_a_missing_permission_is_named(self):
        self.start(Minio())
        self.archive("kept", self.limited_to("s3:ListBucket", "s3:GetObject", "s3:PutObject", "s3:AbortMultipartUpload"))
        self.wait_for_numbers("kept", 4)
        self.restart_with_more("kept")
        self.wait_for_numbers("kept", 8)
        self.archive("denied", self.limited_to("s3:ListBucket", "s3:GetObject"))
        self.assertIn("needs s3:PutObject", self.lab.wait_for_failure("denied"))


if __name__ == "__main__":
    unittest.main(warnings="ignore")
