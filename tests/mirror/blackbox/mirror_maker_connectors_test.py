"""MirrorMaker's connectors on an ordinary worker with TLS, login and ACLs, and the commands of docs/migration/mirror-maker.md."""

import contextlib
import os
import shutil
import signal
import subprocess
import unittest
from pathlib import Path

from tests.harness.cases.page_runner import PageTest, commands_of
from tests.harness.connect.connect_api import cluster_settings, create, path_of, produce, wait_for_states, wait_for_task
from tests.harness.paths import BINARY
from tests.harness.servers import free_port, free_ports
from tests.harness.services import Http, Platform
from tests.harness.waiting import PATIENCE
from tests.harness.wire.txn_client import Producer
from tests.mirror.support.mirror_maker import Site, numbered, write_file
from tests.platform.support.teams import BROKER, PREFIXED, eventually

SOURCE = "org.apache.kafka.connect.mirror.MirrorSourceConnector"
BYTES = {f"{part}.converter": "org.apache.kafka.connect.converters.ByteArrayConverter" for part in ("key", "value", "header")}


def stop_writer_of(log):
    """A daemon does not tell its process id."""
    for output in Path("/proc").glob("[0-9]*/fd/1"):
        with contextlib.suppress(OSError):
            if output.readlink() == log.resolve():
                os.kill(int(output.parts[2]), signal.SIGKILL)


class OnAWorker(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.platform = platform = cls.enterClassContext(Platform(BINARY, BROKER, secure=True))
        cls.source = cls.enterClassContext(Site(os.path.join(platform.folder, "source"), BINARY))
        cls.files = os.path.join(platform.folder, "files")
        os.mkdir(cls.files)
        cls.worker = platform.start("connect", cluster_settings("connect") | {"highwater.file.allowed.paths": cls.files})
        cls.config = BYTES | {"connector.class": SOURCE, "source.cluster.alias": "A", "source.cluster.bootstrap.servers": cls.source.bootstrap,
                              "replication.factor": 1, "offset-syncs.topic.replication.factor": 1}

    def findings(self, changes):
        checked = self.worker.put(f"/connector-plugins/{SOURCE}/config/validate", self.config | {"name": "x"} | changes).json()
        return {one["value"]["name"]: one["value"]["errors"][0] for one in checked["configs"] if one["value"]["errors"]}

    def wait_for_copy(self, topic, values):
        eventually(topic, lambda: topic in self.platform.tool("topics", "--list").split())
        eventually(f"the records of {topic}", lambda: len(self.platform.committed(topic).split()) >= len(values))
        self.assertEqual(self.platform.committed(topic).encode().split(), values)

    def test_the_target_is_the_workers_cluster_and_offsets_can_be_changed(self):
        self.source.create("orders")
        self.source.write("orders", numbered(0, 5))
        create(self.worker, "orders", self.config | {"topics": "orders"})
        self.wait_for_copy("A.orders", numbered(0, 5))
        self.worker.put(path_of("orders", "stop"))
        wait_for_states(self.worker, "orders", "STOPPED")
        stored = eventually("the offset", lambda: [one for one in self.worker.get(path_of("orders", "offsets")).json()["offsets"]
                                                   if one["partition"]["topic"] != "heartbeats" and one["offset"]["offset"] == 4])[0]
        self.assertEqual(stored["partition"], {"cluster": "A", "partition": 0, "topic": "orders"})

        def change(offset):
            return self.worker.request("PATCH", path_of("orders", "offsets"), {"offsets": [stored | {"offset": offset}]}).status

        self.assertNotEqual(change({"position": 2}), 200)
        self.assertEqual(change(stored["offset"] | {"offset": 2}), 200)
        self.worker.put(path_of("orders", "resume"))
        self.wait_for_copy("A.orders", numbered(0, 5) + numbered(3, 5))

    def test_a_connector_copies_no_aborted_record(self):
        self.source.create("payments")
        writer = Producer(self.source.speaker, "payments", False)
        self.assertEqual(writer.begin(), 0)
        for value, commits in ((b"aborted", False), (b"committed", True)):
            self.assertEqual([writer.put("payments", 0, [value]), writer.end(commits)], [0, 0])
        create(self.worker, "payments", self.config | {"topics": "payments"})
        self.wait_for_copy("A.payments", [b"committed"])

    def test_the_command_copies_from_a_secure_source_in_the_background_and_shows_no_password(self):
        """Its files have relative names. The other cluster is the target here."""
        platform, password = self.platform, self.platform.auth[1]
        platform.tool("topics", "--create", "--topic", "secure")
        platform.tool("produce", "secure", input="one\n")
        login = {f"S.{key}": value for key, value in platform.client.items()} | {"S.ssl.truststore.location": os.path.relpath(platform.ca, platform.folder)}
        address = f"http://127.0.0.1:{free_port()}"
        write_file(os.path.join(platform.folder, "mm2.properties"), "S", platform, self.source, login | {
            "topics": "secure", "listeners": address, "sync.group.offsets.enabled": "true", "sync.topic.acls.enabled": "false"})
        subprocess.run([platform.binary, "connect-mirror-maker", "-daemon", "mm2.properties"], cwd=platform.folder, env=os.environ | {"LOG_DIR": "logs"},
                       check=True, timeout=PATIENCE)
        log = Path(platform.folder, "logs", "mirror-maker.out")
        self.addCleanup(stop_writer_of, log)
        self.source.wait_for("S.secure", [b"one"])
        platform.tool("consumer-groups", "--reset-offsets", "--execute", "--group", "secure", "--topic", "secure", "--to-latest")
        self.source.wait_for_offset("secure", "S.secure", 1)
        self.assertNotIn(password, log.read_text() + Http(address).get("/status").text + Http(address).get("/metrics").text)

    def test_transforms_apply_and_a_mirror_may_start_at_the_end(self):
        self.source.create("clicks")
        self.source.write("clicks", [b"old"])
        create(self.worker, "clicks", self.config | {
            "topics": "clicks", "source.consumer.auto.offset.reset": "latest", "transforms": "route", "transforms.route.regex": r"A\.(.*)",
            "transforms.route.type": "org.apache.kafka.connect.transforms.RegexRouter", "transforms.route.replacement": "from-a.$1"})
        eventually("the start", lambda: any(one["partition"]["topic"] == "clicks" for one in self.worker.get(path_of("clicks", "offsets")).json()["offsets"]))
        produce(self.source.bootstrap, "clicks", ["new"], "-H", "a=b")
        self.wait_for_copy("from-a.clicks", [b"new"])

    def test_a_target_that_is_not_the_workers_cluster_is_refused(self):
        create(self.worker, "wrong", self.config | {"target.cluster.bootstrap.servers": self.source.bootstrap})
        self.assertIn("but the worker writes to the cluster", wait_for_task(self.worker, "wrong", lambda task: task["state"] == "FAILED")["trace"])

    def test_the_workers_login_is_not_used_for_a_source(self):
        ca = shutil.copy(self.platform.ca, self.files)
        own = {"source.cluster.bootstrap.servers": self.platform.bootstrap, "source.cluster.security.protocol": "SASL_SSL",
               "source.cluster.sasl.mechanism": "PLAIN", "source.cluster.ssl.truststore.location": ca, "topics": "none"}
        create(self.worker, "own", self.config | own)
        self.assertIn("sasl.jaas.config", wait_for_task(self.worker, "own", lambda task: task["state"] == "FAILED")["trace"])

    def test_client_keys_reach_no_other_file_of_the_worker(self):
        for key, value in (("source.cluster.ssl.keystore.location", self.platform.ca), ("admin.ssl.truststore.location", "/etc/passwd"),
                           ("source.consumer.sasl.oauthbearer.token.endpoint.url", "file:///etc/passwd")):
            self.assertIn("highwater.file.allowed.paths", self.findings({key: value})[key])
        self.assertIn("target.cluster.bootstrap.servers", self.findings({"target.cluster.security.protocol": "PLAINTEXT"}).popitem()[1])

    def test_only_an_operator_creates_a_mirror(self):
        user = self.platform.add_user("team")
        self.platform.allow("team", "All", "--topic", "A.", "--group", "connect-team", *PREFIXED)
        team = self.worker.as_user(user)
        eventually("the user's rights", lambda: team.get(path_of("team")).status == 404)
        for name in ("Source", "Checkpoint", "Heartbeat"):
            for more in ({}, {"highwater.restricted": "true"}):
                response = team.put(path_of("team", "config"), self.config | more | {"connector.class": f"Mirror{name}Connector"})
                self.assertEqual(response.status, 400, response)
                self.assertIn("only an operator", response.text)
        self.assertEqual(self.worker.get(path_of("team")).status, 404)


class Page(PageTest):
    def test_the_commands_run(self):
        # `kill` would not reach the child of the runner's shell function.
        script = commands_of("migration/mirror-maker.md").replace("9192", str(free_ports(2))).replace("highwater dev", "env highwater dev")
        self.assertRegex(self.run_with_services(f"trap 'kill $(jobs -p) 2> /dev/null || true; wait' EXIT\n{script}"), r"(?m)^two apples$")


if __name__ == "__main__":
    unittest.main()
