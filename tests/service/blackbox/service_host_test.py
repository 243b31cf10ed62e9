"""What all services share: settings, health, TLS, login and permissions."""

import base64
import os
import shutil
import ssl
import subprocess
import unittest
from contextlib import closing

from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.services import Http, Platform, unsigned_token, write_properties
from tests.harness.waiting import PATIENCE, until


class HostTest(unittest.TestCase):
    def assert_refused(self, settings, words, status=78):
        settings = self.platform.settings("sample") | {"listeners": f"http{'s' if self.platform.ca else ''}://127.0.0.1:0"} | settings
        done = self.platform.command("sample", write_properties(os.path.join(self.platform.folder, "bad.properties"), settings))
        self.assertEqual(done.returncode, status, done)
        self.assertIn(words, done.stderr)
        self.assertNotIn("hunter2", done.stdout + done.stderr)


class OpenCluster(HostTest):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY))

    def test_a_key_without_effect_gets_one_warning(self):
        service = self.platform.start("sample", {"greting": "x", "client.send.buffer.bytes": 5, "client.linger.ms": 1,
                                                 "client.bootstrap.servers": "PLAINTEXT://" + self.platform.bootstrap})
        self.assertEqual(service.put("/topics/first").status, 201)
        self.assertEqual(service.stop(), 0)
        self.assertEqual(service.output.count("no effect"), 2, service.output)
        self.assertIn("WARN The setting greting has no effect. Did you mean greeting?", service.output)

    def test_bad_values_and_ignored_security_keys_stop_the_start(self):
        for key, value in {"ssl.keystore.password": "hunter2", "client.sasl.jaas.config": "hunter2", "rest.extension.classes": "a.B",
                           "authentication.method": "BASIC", "authentcation.method": "BASIC", "listeners": "localhost:1",
                           "thread.pool.max": "many", "access.control.allow.origin": "example.test"}.items():
            self.assert_refused({key: value}, key)
        self.assert_refused({"listeners": "https://127.0.0.1:0"}, "ssl.keystore.location")
        self.assert_refused({"listeners": "http://" + self.platform.bootstrap}, "cannot listen", status=1)

    def test_files_read_the_same_in_every_encoding(self):
        secret = write_properties(os.path.join(self.platform.folder, "secret"), {"word": "dich"})
        service = self.platform.start("sample", {"greeting": f"grüß ${{file:{secret}:word}} "})
        with open(service.config, encoding="utf-8") as file:
            text = file.read()
        for encoding in ("utf-8", "utf-8-sig", "latin-1"):
            service.stop()
            with open(service.config, "w", encoding=encoding, newline="\r\n") as file:
                file.write(text)
            self.assertEqual(service.start().get("/greeting").json(), "grüß dich")

    def test_cors_and_extra_headers_are_configured(self):
        service = self.platform.start("sample", {"access.control.allow.origin": "https://app.test/",
                                                 "response.http.headers.config": 'add A: 1, "set B: 2, 3"'})
        headers = service.request("OPTIONS", "/echo", headers={"Origin": "https://app.test"}).headers
        self.assertEqual([headers[name] for name in ("Access-Control-Allow-Origin", "A", "B")], ["https://app.test", "1", "2, 3"])
        self.assertEqual(service.post("/echo", "", {"Origin": "https://other.test"}).status, 403)
        self.assertEqual(service.put("/topics/x", "", {"Origin": "https://app.test"}).status, 403)
        self.assertEqual(service.metrics()['highwater_http_requests_total{method="POST",route="/echo",status="403"}'], 1)

    def test_readiness_follows_the_cluster_and_a_failure_ends_the_process(self):
        service = self.platform.start("sample")
        self.platform.broker.stop()
        self.assertEqual((service.get("/healthz").status, service.get("/readyz").status), (200, 503))
        self.platform.start_broker()
        self.assertEqual(service.wait_ready().post("/fail").status, 500)
        self.assertEqual(service.wait(), 1)


class SecuredCluster(HostTest):
    @classmethod
    def setUpClass(cls):
        oauth = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="x";'
        broker = {"sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
                  "listener.name.sasl_ssl.oauthbearer.sasl.jaas.config": oauth, "connection.failed.authentication.delay.ms": 0,
                  "listener.name.sasl_ssl.oauthbearer.sasl.server.callback.handler.class":
                      "org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
                  "offsets.topic.num.partitions": 1}
        cls.platform = cls.enterClassContext(Platform(BINARY, broker, secure=True))
        cls.service = cls.platform.start("sample", {"highwater.login.cache.ms": 300})
        cls.keystore = cls.platform.tls["listeners.https.ssl.keystore.location"]

    def wait_for(self, client, path, status):
        until(PATIENCE, f"{status} from {path}", lambda: client.get(path).status == status)

    def test_only_the_clusters_users_get_in(self):
        self.assertEqual(self.service.get("/user").json(), "User:admin")
        self.assertEqual(self.service.as_user(unsigned_token("tom", 600)).get("/user").json(), "User:tom")
        for auth in (None, ("admin", "hunter2"), ("admin", ""), ('x" username="admin', self.platform.auth[1]), "hunter2",
                     unsigned_token("tom", -3600)):
            response = self.service.as_user(auth).get("/user")
            self.assertEqual((response.status, response.headers["WWW-Authenticate"]), (401, 'Basic realm="Highwater"'), auth)
        self.assertEqual([self.service.as_user(None).get(path).status for path in ("/healthz", "/readyz", "/metrics")], [200, 200, 401])
        self.assertNotIn("hunter2", self.service.output)

    def test_providers_resolve_the_file_but_never_the_password_of_a_request(self):
        store = write_properties(os.path.join(self.platform.folder, "store"), {"admin": self.platform.auth[1], "word": "hello"})
        login = self.platform.client["sasl.jaas.config"].replace(self.platform.auth[1], f"${{own:{store}:admin}}")
        declared = {"config.providers": "words,file", "config.providers.words.class": "FileConfigProvider",
                    "config.providers.words.param.allowed.paths": store,
                    "client.config.providers": "own", "client.config.providers.own.class": "FileConfigProvider"}
        service = self.platform.start("sample", declared | {"greeting": f"${{words:{store}:word}}", "client.sasl.jaas.config": login})
        self.assertEqual(service.get("/greeting").json(), "hello")
        for name in ("words", "file", "own"):
            self.assertEqual(service.as_user(("admin", f"${{{name}:{store}:admin}}")).get("/user").status, 401)
        self.assertNotIn("no effect", service.output)
        self.assert_refused(declared | {"greeting": f"${{words:{self.platform.client_file}:sasl.mechanism}}"}, "allowed.paths")
        self.assert_refused(declared | {"config.providers.words.class": "com.example.Vault"}, "cannot run")
        file = write_properties(os.path.join(self.platform.folder, "command"), {
            "config.providers": "file", "basic.auth.user.info": f"admin:${{file:{store}:admin}}", "ssl.truststore.location": self.platform.ca})
        self.assertEqual(self.platform.command("call", "/user", "--url", service.url, "--command-config", file).returncode, 0)

    def test_queued_requests_with_a_wrong_password_share_a_login(self):
        request = b"GET /user HTTP/1.1\r\nHost: localhost\r\nAuthorization: Basic " + base64.b64encode(b"repeater:wrong") + b"\r\n"
        with closing(self.service.connect()) as connection:
            connection.connect()
            connection.sock.sendall((request + b"\r\n") * 99 + request + b"Connection: close\r\n\r\n")
            responses = b"".join(iter(lambda: connection.sock.recv(65536), b""))
        self.assertEqual(responses.count(b"HTTP/1.1 401"), 100)
        self.assertLess(self.service.output.count("Login of repeater"), 50)

    def test_the_clusters_acls_decide(self):
        alice = self.service.as_user(self.platform.add_user("alice", 'a"b\\c:ü'))
        self.wait_for(alice, "/user", 200)
        self.assertEqual((alice.put("/topics/hers").status, alice.get("/metrics").status), (403, 403))
        self.assertEqual(alice.get("/check/topic/t").json()["message"], "User:alice needs READ on topic t.")
        for path, *acl in (("topic/a:b/%F0%9F%8C%8A", "Read", "--topic", "a:", "--resource-pattern-type", "prefixed"),
                           ("group/g", "Read", "--group", "g"), ("cluster", "Alter", "--cluster")):
            self.wait_for(self.service, "/check/" + path, 200)
            self.assertEqual(alice.get("/check/" + path).status, 403)
            self.platform.allow("alice", *acl)
            self.wait_for(alice, "/check/" + path, 200)
        self.assertEqual(alice.get("/check/topic/" + "x" * 40_000).status, 403)
        self.assertEqual(self.platform.tool("topics", "--list", "--exclude-internal").split(), [])
        self.platform.tool("acls", "--remove", "--force", "--group", "g")
        self.wait_for(alice, "/check/group/g", 403)
        self.platform.add_user("alice", "changed")
        self.wait_for(alice, "/user", 401)

    def test_a_kafka_certificate_is_not_lent_to_everyone(self):
        self.assert_refused({"client.security.protocol": "SSL", "client.ssl.keystore.location": self.keystore}, "authentication.method")

    def test_commands_log_in(self):
        def call(*options):
            done = self.platform.command("call", "/user", "--url", self.service.url, *options)
            return done.stdout + done.stderr

        self.assertEqual(call("--command-config", self.platform.client_file), "User:admin\n")
        self.assertEqual(call("--cacert", self.platform.ca, "--user", ":".join(self.platform.auth)), "User:admin\n")
        self.assertIn("--user", call("--cacert", self.platform.ca))
        self.assertIn("--cacert", call())

    def test_a_password_for_a_tls_cluster_is_not_sent_without_tls_by_default(self):
        client = write_properties(os.path.join(self.platform.folder, "public-ca"), self.platform.client | {"ssl.truststore.location": None})
        done = self.platform.command("call", "/user", "--url", f"127.0.0.1:{self.service.port}", "--command-config", client)
        self.assertIn(self.service.url, done.stderr)

    def test_tls_offers_http2(self):
        body = b"x" * (4 << 20)
        output = subprocess.check_output(["curl", "-sS", "--noproxy", "*", "--cacert", self.platform.ca, "-u", ":".join(self.platform.auth),
                                          "--data-binary", "@-", "-w", "%{http_version}", self.service.url + "/echo"], input=body)
        self.assertTrue(output == body + b"2")
        self.assertTrue(self.service.post("/echo", body).body == body)

    def test_client_certificates_can_be_required(self):
        port = free_port()
        secure = f"https://127.0.0.1:{free_port()}"
        self.platform.start("sample", {"listeners": f"http://127.0.0.1:{port},{secure}", "authentication.method": "NONE",
                                       "listeners.https.ssl.client.auth": "true"}, port=port, ca=None)
        # The server's alert, or its close if that arrives first.
        self.assertRaisesRegex(OSError, "certificate required|EOF|reset by peer|Broken pipe|closed connection", Http(secure, self.platform.ca).get, "/user")
        stores = write_properties(os.path.join(self.platform.folder, "stores"), {"ssl.keystore.location": self.keystore})
        done = self.platform.command("call", "/user", "--url", secure, "--cacert", self.platform.ca, "--command-config", stores)
        self.assertEqual(done.stdout, "User:ANONYMOUS\n", done)

    def test_a_replaced_certificate_is_reloaded(self):
        copy = shutil.copy(self.keystore, self.platform.folder)
        service = self.platform.start("sample", {"listeners.https.ssl.keystore.location": copy})
        before = ssl.get_server_certificate(("127.0.0.1", service.port))
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-subj", "/CN=new", "-keyout", copy, "-out", copy],
                       check=True, capture_output=True)
        until(PATIENCE, "the new certificate", lambda: ssl.get_server_certificate(("127.0.0.1", service.port)) != before)


if __name__ == "__main__":
    unittest.main()
