"""Both kinds of mirror, and the tools, log in to a mock of Amazon MSK with an IAM identity."""

import os
import ssl
import subprocess
import tempfile
import unittest
from unittest import mock

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.paths import BINARY
from tests.harness.security.certificates import Authority
from tests.harness.servers import free_port
from tests.harness.services import Service, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.mirror.support.mirror_maker import MirrorMaker, Site, numbered, write_file
from tests.mirror.support.msk import OWN, REGION, ROLE, MskListener, Sts

PACKAGE = "software.amazon.msk.auth.iam"
IAM = {"sasl.mechanism": "AWS_MSK_IAM", "sasl.jaas.config": f"{PACKAGE}.IAMLoginModule required;",
       "sasl.client.callback.handler.class": f"{PACKAGE}.IAMClientCallbackHandler"}
BEARER = {"sasl.mechanism": "OAUTHBEARER", "sasl.jaas.config": "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;",
          **{f"sasl.{side}.callback.handler.class": f"{PACKAGE}.IAMOAuthBearerLoginCallbackHandler" for side in ("login", "client")}}
ROLE_ARN = "arn:aws:iam::123456789012:role/mirror"


class Msk(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.sts = Sts()
        cls.addClassCleanup(cls.sts.close)
        # Every source of credentials is a mock or is switched off.
        cls.enterClassContext(mock.patch.dict(os.environ, {
            "AWS_ACCESS_KEY_ID": OWN.key_id, "AWS_SECRET_ACCESS_KEY": OWN.secret, "AWS_REGION": REGION, "AWS_ENDPOINT_URL": cls.sts.url,
            "AWS_EC2_METADATA_DISABLED": "true", "AWS_CONFIG_FILE": os.devnull, "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "NO_PROXY": "*", "no_proxy": "*"}))
        authority = Authority(os.path.join(cls.folder, "authority"))
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(authority.issue("/CN=broker"))
        source, inner, outer = Site(os.path.join(cls.folder, "a"), BINARY), free_port(), free_port()
        source.node.add_settings({
            "listeners": f"PLAINTEXT://{source.bootstrap},IAM://127.0.0.1:{inner},CONTROLLER://{source.node.controller}",
            "advertised.listeners": f"PLAINTEXT://{source.bootstrap},IAM://127.0.0.1:{outer}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,IAM:PLAINTEXT,CONTROLLER:PLAINTEXT"})
        cls.a, cls.b = cls.enterClassContext(source), cls.enterClassContext(Site(os.path.join(cls.folder, "b"), BINARY))
        cls.msk = MskListener(outer, inner, tls)
        cls.addClassCleanup(cls.msk.close)
        cls.client = {"bootstrap.servers": cls.msk.bootstrap, "security.protocol": "SASL_SSL"} | authority.pem_settings()
        cls.a.create("orders")
        cls.a.write("orders", numbered(0, 5))

    def setUp(self):
        self.msk.logins.clear()
        self.msk.session_ms = 0

    def file(self, login):
        return write_properties(os.path.join(self.folder, "client.properties"), self.client | login)

    def highwater(self, *arguments, **variables):
        return subprocess.run([BINARY, *arguments], capture_output=True, text=True, timeout=PATIENCE, env=os.environ | variables)

    def test_a_mirror_assumes_a_role_despite_outages_and_renews_its_sessions(self):
        worker = Service(BINARY, "connect", self.folder, cluster_settings("connect") | {"bootstrap.servers": self.b.bootstrap})
        self.addCleanup(worker.kill)
        self.msk.throttled_logins, self.sts.outages, self.msk.session_ms = 2, 2, 1000
        login = self.file(IAM | {"sasl.jaas.config": f'{PACKAGE}.IAMLoginModule required awsRoleArn="{ROLE_ARN}" awsStsRegion="{REGION}";'})
        for arguments in (["create", "m", "--source", login, "--topics", "orders"], ["status", "m", "--wait"], ["verify", "m", "-b", self.b.bootstrap, "--source", login]):
            done = self.highwater("mirror", *arguments, "--url", worker.wait_ready().url)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.b.wait_for("orders", numbered(0, 5))
        until(PATIENCE, "a renewed session", lambda: ("AWS_MSK_IAM", ROLE.key_id, True) in self.msk.logins)
        self.assertEqual((self.msk.throttled_logins, self.sts.outages, self.sts.roles), (0, 0, {ROLE_ARN}))
        for secret in (OWN.secret, ROLE.secret, ROLE.token):
            self.assertNotIn(secret, worker.output)

    def test_mirror_maker_logs_in_with_either_mechanism(self):
        for alias, login in (("iam", IAM), ("bearer", BEARER)):
            settings = {f"{alias}.{key}": value for key, value in (self.client | login).items()} | {"topics": "orders", "emit.heartbeats.enabled": "false"}
            process = MirrorMaker(BINARY, write_file(os.path.join(self.folder, f"{alias}.properties"), alias, self.a, self.b, settings))
            self.addCleanup(process.kill)
            self.b.wait_for(f"{alias}.orders", numbered(0, 5))
            self.assertIn((login["sasl.mechanism"], OWN.key_id, False), self.msk.logins)

    def test_a_tool_names_the_cause_of_a_failed_login(self):
        for variables, words in (({"AWS_SECRET_ACCESS_KEY": "wrong"}, "Access denied"), ({"AWS_REGION": ""}, "contains no AWS region"),
                                 ({"AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""}, "no AWS credentials")):
            done = self.highwater("topic", "list", "-b", self.msk.bootstrap, "--command-config", self.file(IAM), **variables)
            self.assertEqual(done.returncode, 1)
            self.assertIn(words, done.stderr)


if __name__ == "__main__":
    unittest.main()
