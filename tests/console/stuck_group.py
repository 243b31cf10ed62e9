"""A group that reads the package index as JSON and as Avro. One member is stuck on its first record, in partition 2."""

import collections
import contextlib
import json
import subprocess
import time
import unittest
from pathlib import Path
from typing import Any

from tests.console.index_application import AGES_MS, AVRO_TOPIC, FIELDS, GROUP, JSON_TOPIC, PARTITIONS, STUCK
from tests.harness import corpus
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until

APPLICATION = ["/usr/bin/python3", "-B", str(Path(__file__).with_name("index_application.py"))]
TOPICS, STUCK_PARTITION = (AVRO_TOPIC, JSON_TOPIC), 2


class StuckGroup(contextlib.ExitStack):
    def start(self) -> "StuckGroup":
        if subprocess.run(["env", APPLICATION[0], "-c", "import confluent_kafka"], capture_output=True).returncode != 0:
            raise unittest.SkipTest("needs librdkafka (Debian: python3-confluent-kafka)")
        self.rows = [{name: row.get(name, "") for name in FIELDS} for row in corpus.packages()]
        self.counts = [len(self.rows[index::PARTITIONS]) for index in range(PARTITIONS)]
        self.platform = platform = self.enter_context(Platform(BINARY))
        self.registry = registry = platform.start("registry")
        self.console = platform.start("console", {"schema.registry.url": registry.url})
        schema = {"type": "record", "name": "Package", "fields": [{"name": name, "type": "string"} for name in FIELDS]}
        self.schema_id = registry.post(f"/subjects/{AVRO_TOPIC}-value/versions", {"schema": json.dumps(schema)}).json()["id"]
        for topic in TOPICS:
            platform.tool("topic", "create", topic, "-p", str(PARTITIONS))
        self.members = [self.enter_context(subprocess.Popen([*APPLICATION, "read", platform.bootstrap, client], stdin=subprocess.PIPE))
                        for client in ("indexer-1", STUCK)]
        for member in self.members:
            self.callback(member.kill)
        until(PATIENCE, "the assignment", lambda: [row["clients"] for row in self.partitions()] == [["indexer-1"], ["indexer-1"], [STUCK]] * 2)
        return self

    def partitions(self) -> list[dict[str, Any]]:
        response = self.console.get(f"/api/group?id={GROUP}")
        return list(response.json()["lag"]["partitions"]) if response.status == 200 else []

    def write_index(self) -> None:
        """Returns when the sound member has committed all of its records."""
        self.written_ms = int(time.time() * 1000)
        subprocess.run([*APPLICATION, "write", self.platform.bootstrap, str(self.schema_id), str(self.written_ms)],
                       input=json.dumps(self.rows), text=True, check=True, timeout=PATIENCE)
        until(PATIENCE, "the commits", lambda: [row["offset"] for row in self.partitions()] == [*self.counts[:2], None] * 2)

    def stuck_timestamp(self, topic: str) -> int:
        return self.written_ms - AGES_MS[topic] + STUCK_PARTITION

    def stop_members(self) -> None:
        for member in self.members:
            member.communicate(timeout=PATIENCE)

    def maintainer_with_umlaut(self) -> tuple[str, set[str]]:
        """The name of one with a few packages, and those packages."""
        names = collections.Counter(row["maintainer"].split(" <")[0] for row in self.rows)
        name = next(name for name, count in names.most_common() if count <= 25 and set(name) & set("äöü"))
        return name, {row["package"] for row in self.rows if name.lower() in row["maintainer"].lower()}

    def read_from_the_end(self) -> int:
        """How many records a new member gets, which skips any partition that lacks a commit."""
        command = ["kcat", "-b", self.platform.bootstrap, "-G", GROUP, "-X", "auto.offset.reset=latest", "-e", "-q", "-f", ".", *TOPICS]
        return len(subprocess.run(command, capture_output=True, check=True, timeout=PATIENCE).stdout)
