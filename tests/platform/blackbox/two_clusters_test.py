"""A command that names one cluster neither reads nor changes the one on the default ports. Runs in a network namespace of its own."""

import json
import os
import re
import signal
import socket
import subprocess
import sys
import unittest
from pathlib import Path

from tests.harness.cases.doc_runner import DocTest
from tests.harness.cases.page_runner import commands_of
from tests.harness.faults.relay import Relay
from tests.harness.paths import BINARY, load_script
from tests.harness.services import Platform, write_properties
from tests.harness.waiting import PATIENCE, until

help_text = load_script("packaging/help_text.py")

PORTS = {"registry": 8081, "connect": 8083, "sql-server": 8088}
KEYS = {"registry": "schema.registry.url", "connect": "highwater.connect.url", "sql-server": "highwater.sql.url"}
SMALL = {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "group.initial.rebalance.delay.ms": 0}
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users": "User:ANONYMOUS"}
# The examples that need more than this test has, with their errors.
FAILING_EXAMPLES = {"(mirror failover|(mirror|acl|schema) delete)": "--yes", "mirror failback": "neither promoted", "tiered": "server.properties",
                    "topic restore": "backups/monday", "grow": "other nodes", "spare": "only voter",
                    "connector verify": "not a JDBC", r"\w+ hand-over": "login|authentication",
                    "topic delete": "in use", "status --production": "voter|replica", "connector migrate": "--from", "produce": "has a schema"}
KAFKA_TOOLS = ("topics --list", "acls --list", "configs --describe --topic orders", "consumer-groups --list", "cluster cluster-id",
               "features describe", "metadata-quorum describe --status", "transactions list", "get-offsets --topic orders", "groups --list",
               "log-dirs --describe --broker-list 1", "broker-api-versions", "share-groups --list", "streams-groups --list",
               "reassign-partitions --list", "client-metrics --list", "console-producer --topic orders < orders.tsv",
               "console-consumer --topic orders --from-beginning --max-messages 1", "verifiable-producer --topic other --max-messages 1")


def is_isolated():
    return os.environ.get("HIGHWATER_TEST_NAMESPACE") == os.readlink("/proc/self/ns/net")


def record_schema(*fields):
    return json.dumps({"type": "record", "name": "Order", "fields": [{"name": name, "type": "int", "default": 0} for name in fields]})


def help_examples(*words):
    """Those of every command that connects to a cluster."""
    page = help_text.ask(BINARY, *words)
    if any(entry.name == "--command-config" for entry in page.entries) and not page.commands:
        assert page.examples, f"the help of {words} has no example"
        yield from (re.sub("(old|apache):8083", "127.0.0.1:1", re.sub(r" -b \S+", "", example)) for example in page.examples)
    for command in page.commands:
        if words or not Path(BINARY).with_name(f"kafka-{command}").exists():
            yield from help_examples(*words, command)


def waiting_connections():
    """The length of the accept queue of each listener on a default port."""
    rows = [line.split() for table in Path("/proc/net").glob("tcp*") for line in table.read_text().splitlines()[1:]]
    return {row[1]: int(row[4].split(":")[1], 16) for row in rows if row[3] == "0A" and int(row[1][-4:], 16) in (9092, *PORTS.values())}


@unittest.skipUnless(is_isolated(), "no network namespace can be created")
class TwoClusters(DocTest):
    def setUp(self):
        super().setUp()
        os.environ["XDG_CONFIG_HOME"] = self.folder
        for name in ("PROFILE", "REGISTRY_URL", "CONNECT_URL", "SQL_URL", "TOKEN"):
            os.environ.pop(f"HIGHWATER_{name}", None)
        self.local_node = self.begin("dev", "--data", self.data, *(f"--override={key}={value}" for key, value in SMALL.items())).wait_ready()
        self.local = self.enterContext(Platform(BINARY, bootstrap="localhost:9092"))
        self.write("sink.json", json.dumps({"name": "sink", "config": {
            "connector.class": "FileStreamSink", "topics": "orders", "file": f"{self.folder}/out.txt",
            "value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter"}}))

    def write(self, name, text):
        Path(self.folder, name).write_text(text, encoding="utf-8")

    def start_services(self, platform, ports):
        settings = {"connect": {"offset.storage.partitions": 1, "status.storage.partitions": 1, "highwater.file.allowed.paths": self.folder},
                    "sql-server": {"ksql.streams.state.dir": f"{platform.folder}/state"}}
        return {KEYS[verb]: platform.start(verb, settings.get(verb), port=ports.get(verb)).url for verb in PORTS}

    def start_both(self):
        """The file and the profile `full` name the other cluster with its services; `bare`, only its brokers."""
        self.start_services(self.local, PORTS)
        self.other = self.enterContext(Platform(BINARY, SMALL | AUTHORIZER))
        self.urls = self.start_services(self.other, {})
        for name, urls in (("full", self.urls), ("bare", {})):
            write_properties(f"{self.folder}/{name}.properties", {"bootstrap.servers": self.other.bootstrap} | urls)
            self.shell(f"highwater profile create {name} --from {name}.properties")

    def test_no_command_connects_to_the_other_cluster(self):
        self.start_both()
        for server in (*self.local.processes, self.local_node):
            server.process.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, server.process.pid, os.WSTOPPED)
        before = waiting_connections()
        self.write("orders.tsv", "a\t1\n")
        self.write("first.avsc", record_schema("a"))
        self.write("order.avsc", record_schema("a", "b"))
        self.write("cluster.yaml", "topics: {declared: {partitions: 1}}\nregistry: {compatibility: FULL}\n")
        source = self.enterContext(Platform(BINARY, SMALL))
        source.tool("topic", "create", "orders-old")
        self.write("old.properties", f"bootstrap.servers={source.bootstrap}\n")
        examples = [*help_examples(), *help_examples("sql", "owners"), *help_examples("sql", "hand-over")]
        self.assertGreater(len(examples), 60)
        self.shell("highwater schema register orders-value first.avsc --profile full")
        for example in sorted(examples, key=lambda line: (" create " not in line, " delete " in line)):
            if example == "highwater group list":
                self.shell("highwater produce orders --schema --profile full <<< '{}'; highwater consume orders -g readers -e --profile full")
            excuse = next((error for start, error in FAILING_EXAMPLES.items() if re.match(f"highwater {start}", example)), None)
            with self.subTest(example):
                output = self.shell(f"exec < /dev/null; {example} --profile full || echo EXAMPLE FAILED")
                self.assertNotIn("--help", output)
                if "EXAMPLE FAILED" in output:
                    self.assertIsNotNone(excuse, output)
                    self.assertRegex(output, excuse)
                self.assertEqual(waiting_connections(), before)
        self.shell("highwater profile use full")
        for command in (*KAFKA_TOOLS, "produce orders --schema <<< '{}'", "export", "sql -e 'SHOW TOPICS;'", "acl explain --user alice",
                        "connector list", "avro-console-producer --topic numbers --property 'value.schema=\"int\"' <<< 1",
                        "avro-console-consumer --topic numbers --from-beginning --max-messages 1"):
            with self.subTest(command):
                self.shell(f"highwater {command} --profile full")
                self.shell(f"highwater {command} --command-config full.properties")
        self.assertIn("orders-value", self.shell("highwater export"))
        self.assertIn("orders", self.shell("highwater topics --list"))
        self.assertEqual(waiting_connections(), before)
        with socket.create_connection(("127.0.0.1", 8081)):
            until(PATIENCE, "a connection to be counted", lambda: waiting_connections() != before)

    def test_a_local_service_is_used_only_for_its_own_cluster(self):
        self.start_both()
        self.write("cents.avsc", record_schema("cents"))
        self.write("pieces.avsc", record_schema("pieces"))
        self.write("cluster.yaml", "registry: {compatibility: NONE}\n")
        self.write("local.properties", "bootstrap.servers=127.0.0.1:9092\nschema.registry.url=http://localhost:8081\n")
        self.shell("highwater topic create orders; highwater schema register orders-value cents.avsc; highwater connector create sink.json")
        self.shell("highwater schema register orders-value pieces.avsc --profile full")
        before = self.shell("highwater export")
        records = ("produce orders --schema <<< '{}'", "consume orders --schema -e", "mirror verify move")
        for naming in ("--profile bare", "--command-config bare.properties"):
            for command in (*records, "connector delete sink", "schema delete orders-value", "schema list", "mirror list", "sql owners",
                            "sql -e 'SHOW TOPICS;'", "avro-console-producer --topic orders --property 'value.schema=\"int\"' <<< 1",
                            "avro-console-consumer --topic orders"):
                self.assertIn("serves another cluster", self.shell(f"highwater {command} {naming}", 1))
            self.assertIn("--registry", self.shell(f"highwater apply cluster.yaml {naming}", 1))
            self.assertNotIn("orders", self.shell(f"highwater export {naming}"))
        for command in (*records, records[0] + " --command-config local.properties"):
            self.assertIn("serves another cluster", self.shell(f"highwater {command} -b {self.other.bootstrap}", 1))
        mirror = "highwater mirror create move --source local.properties --topics copied --allow-empty"
        self.assertIn("--target-registry", self.shell(f"{mirror} --url {self.urls[KEYS['connect']]}", 1))
        self.assertIn(f"target.schema.registry.url={self.urls[KEYS['registry']]}",
                      self.shell(f"export HIGHWATER_PROFILE=full; {mirror}; highwater connector show move"))
        self.shell("""highwater produce orders --schema --command-config <(cat full.properties) <<< '{"pieces": 5}'""")
        self.assertEqual(self.shell("highwater consume orders --schema -e --profile full"), '{"pieces":5}\n')
        self.shell("highwater apply cluster.yaml --command-config full.properties")
        variable = "HIGHWATER_CONNECT_URL=localhost:8083 HIGHWATER_PROFILE=full highwater connector"
        self.assertIn("not in the current profile", self.shell(f"{variable} delete sink", 1))
        self.assertNotIn("sink", self.shell(f"{variable} list --profile full"))
        self.assertIn("serves another cluster", self.shell(f"{variable} list --command-config bare.properties", 1))
        self.other.broker.kill()
        self.assertIn("Cannot tell", self.shell("highwater connector delete sink --profile bare", 1))
        self.assertIn("Cannot tell", self.shell("highwater connector show sink --command-config bare.properties", 1))
        self.assertEqual(self.shell("highwater export"), before)
        self.shell("highwater profile create own -b 127.0.0.1:9092; highwater profile use own; highwater produce orders --schema <<< '{}'")
        self.assertIn("sink", self.shell("highwater connector list; highwater sql owners"))
        self.assertEqual(self.shell("highwater consume orders --schema -e -b localhost:9092"), '{"cents":0}\n')

    def test_a_remedy_reaches_the_cluster_that_was_checked(self):
        self.start_both()
        self.write("bad.json", json.dumps({"name": "bad", "config": {
            "connector.class": "FileStreamSink", "topics": "orders", "file": f"{self.folder}/out.txt",
            "value.converter": "org.apache.kafka.connect.json.JsonConverter"}}))
        self.shell("highwater produce orders --profile full <<< '{'; highwater connector create bad.json --profile full || true")
        self.shell("highwater profile create own -b 127.0.0.1:9092; highwater profile use own")
        for naming in ("--profile full", "--command-config full.properties --json",
                       f"-b {self.other.bootstrap} --connect {self.urls[KEYS['connect']]}"):
            status = f"highwater status {naming} || true"
            remedy = until(PATIENCE, "a remedy", lambda status=status: re.search(r"highwater connector restart .*?bad\b", self.shell(status)))[0]
            shown = self.shell(remedy.replace("restart", "show"))
            self.assertIn("FileStreamSink", shown)
            self.assertIn(remedy, shown)
        self.shell(f"highwater profile create mixed -b {self.other.bootstrap} --connect http://localhost:8083")
        self.assertRegex(self.shell("highwater status --profile mixed"), "Connect.*serves another cluster")

    def test_a_login_stays_with_its_profile(self):
        secure = self.enterContext(Platform(BINARY, SMALL, secure=True))
        urls = self.start_services(secure, {})
        script = commands_of("tools/profiles.md").replace("staging:9092", secure.bootstrap).replace("client.properties", secure.client_file)
        for verb, port in PORTS.items():
            script = script.replace(f"https://staging:{port}", urls[KEYS[verb]])
        self.assertNotIn(secure.auth[1], self.shell(script))
        self.shell("highwater profile use staging; highwater topic create secured; highwater connector list; highwater sql owners")
        self.assertIn("secured", self.shell(f"highwater topic -b {secure.bootstrap}"))
        self.assertIn("secured", self.shell("highwater export"))
        registry = self.local.start("registry", port=8081)
        to_broker, to_registry = Relay(9092, 0, record=True), Relay(registry.port, 0, record=True)
        self.addCleanup(to_broker.close)
        self.addCleanup(to_registry.close)
        url = f"http://127.0.0.1:{to_registry.port}"
        self.assertNotIn("secured", self.shell(f"highwater topic -b 127.0.0.1:{to_broker.port}"))
        self.shell(f"highwater schema list --url {url}; highwater export --registry {url}; highwater topic show secured --registry {url}")
        for command in (f"topic -b 127.0.0.1:{to_broker.port}", f"schema list --url {url}"):
            self.assertIn("not in profile", self.shell(f"highwater {command} --profile staging", 1))
        self.assertIn("names no cluster", self.shell(f"highwater topic --command-config {secure.client_file}", 1))
        self.assertIn("--controller-config", self.shell(f"highwater status --controllers 127.0.0.1:{to_broker.port}", 1))
        sent = b"".join(to_broker.recorded + to_registry.recorded)
        self.assertIn(b"GET /schemas", sent)
        self.assertNotIn(b"authorization", sent.lower())
        self.assertNotIn(secure.auth[1].encode(), sent)
        # A secured service on a default port takes the login of a file, as scripts expect, but not that of a profile.
        registry.kill()
        secure.start("registry", {"kafkastore.topic": "_second"}, port=8081)
        write_properties(f"{self.folder}/login.properties", secure.client | {"bootstrap.servers": secure.bootstrap})
        self.shell("highwater schema list --command-config login.properties; highwater profile create bare --from login.properties")
        self.assertIn("schema.registry.url in profile 'bare'", self.shell("highwater schema list --profile bare", 1))


if __name__ == "__main__":
    isolate = ["unshare", *(["--map-root-user"] if os.geteuid() else []), "--net", "sh", "-c",
               'ip link set lo up && HIGHWATER_TEST_NAMESPACE=$(readlink /proc/self/ns/net) exec "$@"', "sh"]
    if not is_isolated() and subprocess.run([*isolate, "true"], capture_output=True).returncode == 0:
        os.execvp("unshare", [*isolate, *sys.orig_argv])
    unittest.main()
