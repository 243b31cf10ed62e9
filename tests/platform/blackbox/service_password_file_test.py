"""Logins from a password file, on a cluster without SASL."""

import base64
import hashlib
import http.client
import os
import subprocess
import unittest
from contextlib import closing
from pathlib import Path
from unittest import mock

from tests.harness.connect.connect_api import cluster_settings
from tests.harness.paths import BINARY
from tests.harness.services import Platform, write_properties
from tests.harness.waiting import PATIENCE, until

CONNECT_PACKAGE = "org.apache.kafka.connect.rest.basic.auth.extension"


def salted(password):
    return subprocess.check_output(["openssl", "passwd", "-6", password], text=True).strip()


class PasswordFiles(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = cls.enterClassContext(Platform(BINARY, {"offsets.topic.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}))

    def write(self, name, text, encoding="utf-8"):
        """In one step, because a service that reloads the file would take an empty one for a change."""
        draft = Path(self.platform.folder, "draft")
        draft.write_bytes(text.encode(encoding))
        return draft.replace(draft.with_name(name))

    def start_with_jaas(self, verb, variable, entry, settings):
        with mock.patch.dict(os.environ, {variable: f"-Xmx1g -Djava.security.auth.login.config={self.write(verb + '.jaas', entry)}"}):
            return self.platform.start(verb, settings)

    def statuses(self, service, path, *users):
        return [service.as_user(user).get(path).status for user in users]

    def test_confluents_keys_and_jettys_format_work_unchanged(self):
        users = self.write("jetty", f"""# a comment
plain: secret ,user, admin
digest: MD5:{hashlib.md5(b"secret").hexdigest().upper()},admin
obfuscated: OBF:1v2j1uum1xtv1zej1zer1xtn1uvk1v1v,developer
admin: CRYPT:adpexzg3FUZAk,admin
salted={salted("secret")},admin
outsider: secret,user
""")
        registry = self.start_with_jaas(
            "registry", "SCHEMA_REGISTRY_OPTS", f'SchemaRegistry-Props {{ org.eclipse.jetty.jaas.spi.PropertyFileLoginModule required file="{users}"; }};',
            {"authentication.method": "BASIC", "authentication.realm": "SchemaRegistry-Props", "authentication.roles": "admin,developer"})
        accepted = [("plain", "secret"), ("digest", "secret"), ("obfuscated", "password"), ("admin", "admin"), ("salted", "secret")]
        self.assertEqual(self.statuses(registry, "/subjects", *accepted), [200] * 5)
        refused = [(name, "hunter2") for name, _ in accepted] + [("nobody", "admin"), ("admin", "CRYPT:adpexzg3FUZAk"), "token", None]
        self.assertEqual(self.statuses(registry, "/subjects", *refused, ("outsider", "secret")), [401] * 9 + [403])
        self.assertEqual(registry.get("/subjects").headers["WWW-Authenticate"], 'Basic realm="SchemaRegistry-Props"')
        self.assertEqual(registry.as_user(accepted[0]).post("/subjects/s/versions", {"schema": '"int"'}).status, 200)
        until(PATIENCE, "the audit line", lambda: 'user="User:plain" address=127.0.0.1 action="POST' in registry.output)

    def test_connects_extension_reads_the_whole_value_as_the_password(self):
        users = self.write("connect", "ann: MD5:a,b\n")
        worker = self.start_with_jaas(
            "connect", "KAFKA_OPTS", f'KafkaConnect {{ {CONNECT_PACKAGE}.PropertyFileLoginModule required file="{users}"; }};',
            cluster_settings("basic") | {"rest.extension.classes": f"{CONNECT_PACKAGE}.BasicAuthSecurityRestExtension"})
        self.assertEqual(self.statuses(worker, "/connectors", ("ann", "MD5:a,b"), ("ann", "MD5:a"), None), [200, 401, 401])

    def test_files_read_the_same_however_they_were_saved(self):
        for encoding in ("utf-8", "utf-8-sig", "latin-1"):
            with self.subTest(encoding):
                service = self.platform.start("sample", {"highwater.login.password.file": self.write(encoding, "zoë: pässword\r\nb: c", encoding)})
                self.assertEqual(service.as_user(("zoë", "pässword")).get("/user").json(), "User:zoë")

    def test_a_change_is_reloaded_and_ends_the_streams_of_a_removed_user(self):
        users = self.write("changing", "ann: one\nbob: two\n")
        service = self.platform.start("sample", {"highwater.login.password.file": users, "highwater.login.cache.ms": 600_000})
        upload = self.enterContext(closing(service.connect()))
        upload.request("POST", "/duplex", b"x", {"Authorization": "Basic " + base64.b64encode(b"bob:two").decode(), "Content-Length": "2"})
        stream = self.enterContext(upload.getresponse())
        self.assertEqual(stream.read(1), b"x")
        self.write("changing", "ann: three\ncy: MD5:\n")
        self.assertRaises((http.client.IncompleteRead, ConnectionError), stream.read)
        self.assertEqual(self.statuses(service, "/user", ("ann", "one"), ("ann", "three"), ("bob", "two"), ("cy", "MD5:")), [401, 200, 401, 401])
        users.unlink()
        until(PATIENCE, "the error", lambda: "Keeping the previous users" in service.output)
        self.assertEqual(self.statuses(service, "/user", ("ann", "three")), [200])

    def test_a_consoles_tail_ends_when_its_user_loses_the_role(self):
        users = self.write("roles", "ann: one,admin\n")
        console = self.platform.start("console", {"highwater.login.password.file": users, "authentication.roles": "admin"})
        self.assertEqual(console.as_user(("ann", "one")).post("/api/topics", {"name": "tailed"}).status, 200)
        tail = self.enterContext(closing(console.connect()))
        tail.request("POST", "/api/topics/tailed/tail", b"{}",
                     {"Authorization": "Basic " + base64.b64encode(b"ann:one").decode(), "Content-Type": "application/json"})
        stream = self.enterContext(tail.getresponse())
        self.assertEqual(stream.status, 200)
        self.write("roles", "ann: one,guest\n")
        until(PATIENCE, "the end of the tail", lambda: not stream.readline())
        self.assertEqual(self.statuses(console, "/api/topics", ("ann", "one")), [403])

    def test_a_file_that_cannot_be_used_stops_the_start(self):
        for text, words in (("ann: $apr1$salt$hunter2", "user ann: the hash is not"), ("ann: {SHA}hunter2", "user ann: the hash is not"),
                            ("ann: MD5:hunter2", "malformed"), ("ann:", "empty"), (None, "missing")):
            path = self.write("bad", text) if text else Path(self.platform.folder, "missing")
            settings = self.platform.settings("sample") | {"listeners": "http://127.0.0.1:0", "highwater.login.password.file": path}
            done = self.platform.command("sample", write_properties(os.path.join(self.platform.folder, "bad.properties"), settings))
            self.assertEqual(done.returncode, 78, done)
            self.assertIn(words, done.stderr)
            self.assertNotIn("hunter2", done.stderr)


if __name__ == "__main__":
    unittest.main()
