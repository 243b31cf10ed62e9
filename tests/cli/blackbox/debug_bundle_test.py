"""A debug bundle has what its user may see, also with nodes down, and no secret or record."""

import json
import re
import signal
import subprocess
import tarfile
import tempfile
import unittest
from pathlib import Path

from tests.harness.clusters import Cluster
from tests.harness.paths import BINARY
from tests.harness.services import Platform, write_properties
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import ClassicMember, find_coordinator, gather

PROPERTIES = """node.id=7
# ssl.key.password was PLANTED
ssl.key.password=PLANTED
ssl.key.pasword=PLANTED
listener.name.a.plain.sasl.jaas.config=Module required user_ann="PLANTED";
rsm.config.aws.secret.access.key=PLANTED
sasl.oauthbearer.jwks.endpoint.url=https://ann:PLANTED@localhost/keys?sig=PLANTED
ssl.keystore.key=-----BEGIN PRIVATE KEY-----
PLANTED==
"""
LOG = """a.password = two PLANTED words
{"password": "PLANTED"}
Authorization: Basic PLANTED
a.PlainLoginModule required user_bob="PLANTED";
a.OtherLoginModule required
  pin="a;PLANTED"
  code=PLANTED;
user_bob="PLANTED"
s3://id:a/PLANTED@bucket
Bearer eyJhbGci.PLANTED.PLANTED
-----BEGIN RSA PRIVATE KEY-----
Proc-Type: 4,ENCRYPTED
PLANTED
-----END RSA PRIVATE KEY-----
the last line
"""


def run(*words, text=""):
    return subprocess.run([BINARY, *words], input=text, capture_output=True, text=True, timeout=PATIENCE, check=False)


def login_of(platform, user, password):
    login = f'org.apache.kafka.common.security.scram.ScramLoginModule required username="{user}" password="{password}";'
    file = write_properties(f"{platform.folder}/{user}", platform.client | {"sasl.mechanism": "SCRAM-SHA-512", "sasl.jaas.config": login})
    return "-b", platform.bootstrap, "--command-config", file


class Bundles(unittest.TestCase):
    def bundle(self, *options, text=""):
        """The files by their paths, and what is missing."""
        path = Path(self.enterContext(tempfile.TemporaryDirectory()), "bundle.tar.gz")
        done = run("debug", "bundle", "--json", "--file", path, *options, text=text)
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)
        with tarfile.open(path) as archive:
            files = {member.name.split("/", 1)[1]: archive.extractfile(member).read().decode() for member in archive}
        missing = json.loads(done.stdout)["missing"]
        self.assertEqual(json.loads(files["manifest.json"])["missing"], missing)
        self.assertEqual([(name, line) for name, content in files.items() for line in content.splitlines() if "PLANTED" in line], [])
        return files, "\n".join(missing)

    def test_no_planted_password_key_token_or_record_appears(self):
        settings = {"delegation.token.secret.key": "PLANTED-master", "vendor.credential": "PLANTED",
                    "rsm.config.aws.secret.access.key": "PLANTED", "highwater.http.token": "PLANTED-metrics-token",
                    "sasl.oauthbearer.token.endpoint.url": "https://ann:PLANTED@localhost/token"}
        platform = self.enterContext(Platform(BINARY, settings, secure=True))
        as_admin = ("-b", platform.bootstrap, "--command-config", platform.client_file)
        platform.tool("configs", "--alter", "--broker-logger", "1", "--add-config", "root=TRACE,kafka.request.logger=TRACE")
        platform.tool("configs", "--alter", "--broker", "1", "--add-config", "listener.name.other.ssl.key.password=PLANTED")
        as_ann = login_of(platform, *platform.add_user("ann", "PLANTED-password"))
        token = platform.tool("delegation-tokens", "--create", "--max-life-time-period", "-1")
        platform.tool("topics", "--create", "--topic", "orders", "--config", "cleanup.policy=compact")
        platform.tool("produce", "orders", "-k", ":", input="PLANTED:PLANTED\n")
        self.assertIn("PLANTED", platform.tool("consume", "orders", "-e"))
        self.assertEqual(run("produce", "orders", *as_admin, text="PLANTED without a key\n").returncode, 1)
        self.assertEqual(run("top", *login_of(platform, "bob", "PLANTED-wrong")).returncode, 1)

        log = Path(platform.folder, "broker-0.log")
        files, missing = self.bundle(*as_admin, "--log", log)
        self.assertEqual(missing, "")
        key = re.search(r"BEGIN[A-Z ]* PRIVATE KEY-----\n.*\n(.*)", Path(platform.ca).with_name("node.pem").read_text(encoding="ascii"))[1]
        for secret in "PLANTED", platform.auth[1], key, re.search(r"\S{86}==", token)[0]:
            self.assertEqual([name for name, content in (files | {"the log": log.read_text(encoding="utf-8")}).items() if secret in content], [])
        for name, expected in (("status.json", "node_loss"), ("top.json", "INVALID_RECORD"), ("topics.json", "compact"),
                               ("brokers/1/settings.json", "https://[hidden]@localhost/token"), ("brokers/1/log.txt", "orders"),
                               ("brokers/1/metrics.txt", "# TYPE"), ("files/1.log", "kafka.request.logger"),
                               ("status.json", "services were not checked"), ("manifest.json", "services were not checked")):
            self.assertIn(expected, files[name])
        self.assertIn(json.loads(files["manifest.json"])["broker_versions"]["1"].split()[0], run("--version").stdout)

        self.assertEqual(run("top", *as_ann).stderr, "Listing the clients needs DESCRIBE on the cluster.\n")
        platform.allow("ann", "Describe", "--cluster")
        until(PATIENCE, "the right", lambda: run("top", *as_ann).returncode == 0)
        files, missing = self.bundle(*as_ann)
        self.assertIn("ALTER on the cluster", missing)
        self.assertEqual([name for name, content in files.items() if "orders" in content], [])

        for command in ("status", "top", "topic", "group") * 3:
            run(command, *as_ann)
        self.assertNotIn("denied:", run("top", *as_admin).stdout)
        as_eve = login_of(platform, *platform.add_user("eve", "password"))
        for login in (as_eve, login_of(platform, "bob", "wrong")) * 3:
            self.assertEqual(run("produce", "orders", *login, text="a\n").returncode, 1)
        for finding in "denied: .*User:eve.*TOPIC_AUTHORIZATION_FAILED", "failed logins: ":
            until(PATIENCE, finding, lambda finding=finding: re.search(finding, run("top", "--window", "60", *as_admin).stdout))

    def test_a_warning_outlasts_a_burst_of_other_lines(self) -> None:
        platform = self.enterContext(Platform(BINARY, {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1}))
        quiet, loud = (ClassicMember(platform.node.port, group, "member", ["t"]) for group in ("quiet", "loud" * 50))
        self.addCleanup(quiet.speaker.close)
        self.addCleanup(loud.speaker.close)
        find_coordinator(quiet.speaker, "quiet")
        quiet.join()
        quiet.joined()
        quiet.sync({})
        quiet.synced()
        for _ in range(600):  # each logs three lines
            gather([loud], [{"t": [0]}])
        log = self.bundle("-b", platform.bootstrap)[0]["brokers/1/log.txt"]
        self.assertEqual(("Stabilized group quiet" in log, log.count("The leader of group quiet assigned nothing")), (False, 1))

    def test_it_has_what_remains_while_nodes_are_down(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        cluster = self.enterContext(Cluster(folder, BINARY, None, dict.fromkeys((1, 2, 3), "highwater")))
        server = ("-b", cluster.nodes[1].bootstrap)
        for node in cluster.brokers():
            node.process.wait_for("has been unfenced")
        cluster.create_topic("orders", [[1, 2, 3]])
        cluster.kill(2)
        cluster.nodes[3].process.send(signal.SIGSTOP)
        files, missing = self.bundle(*server)
        self.assertLessEqual({"status.json", "topics.json", "brokers/1/log.txt", "brokers/1/settings.json"}, set(files))
        self.assertEqual(set(re.findall(r"broker (\d)", missing)), {"2", "3"})

        config, segment = Path(folder, "planted.properties"), next(Path(cluster.nodes[1].data).glob("__cluster_metadata-0/*.log"))
        config.write_text(PROPERTIES, encoding="ascii")
        self.assertIn("may hold records", run("debug", "bundle", *server, "--log", segment).stderr)
        cluster.kill(1)
        self.assertIn("File exists", run("debug", "bundle", *server, "--config", config, "--file", config).stderr)
        files, missing = self.bundle(*server, "--log", "/dev/stdin", "--config", config, text="an old line\n" * 400_000 + LOG)
        self.assertIn("the cluster: ", missing)
        self.assertTrue(files["files/1.log"].startswith("an old line\n") and files["files/1.log"].endswith("the last line\n"))
        self.assertLessEqual(len(files["files/1.log"]), 4 << 20)
        self.assertIn("node.id=7\n", files["files/2.properties"])


if __name__ == "__main__":
    unittest.main()
