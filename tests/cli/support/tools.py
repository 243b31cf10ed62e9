"""Runs Kafka's tools against a node."""

import json
import os
import subprocess

from tests.harness.cases.node_case import NodeTest
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE
from tests.harness.wire.kafka_wire import Connection, produce_when_led

# A tool that waited for its own timeout would outlast the test's patience, so no test measures time.
HOUR_MS = "3600000"


class ToolTest(NodeTest):
    def file(self, name, content):
        path = os.path.join(self.folder, name)
        with open(path, "wb") as file:
            file.write(content.encode() if isinstance(content, str) else content)
        return path

    def tool(self, *words, status=0, data=""):
        config = self.file("client.properties", f"default.api.timeout.ms={HOUR_MS}\n")
        done = subprocess.run([BINARY, *words, "--bootstrap-server", f"127.0.0.1:{self.port}", "--command-config", config],
                              input=data, capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return done

    def groups(self, *words):
        return self.tool("consumer-groups", "--timeout", HOUR_MS, *words).stdout

    def committed(self, group):
        rows = json.loads(self.tool("group", "show", group, "--output", "json").stdout)["partitions"]
        return [row["committed"] for row in rows]

    def write(self, topic, values):
        with Connection(self.port) as connection:
            connection.create_topic(topic, 1)
            produce_when_led(connection, topic, 0, values)
