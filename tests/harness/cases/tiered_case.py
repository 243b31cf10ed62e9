"""The base classes of the tests that harm a directory store and expect tiered storage to keep the last copy."""

import json
from pathlib import Path

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.monitoring import Scrape
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.storage.tiering import LAST_UPLOADED, LATEST, TIERED_TOPIC, Partition, directory_store, intervals, objects_in, plug_in
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, record_batch

TOPIC, METADATA = "history", "__remote_log_metadata"
KEEPS_LOCAL = TIERED_TOPIC | {"internal.segment.bytes": 4000, "local.retention.bytes": -2}
DISABLED = {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"}
SETTINGS = intervals(20) | {"highwater.cores": 1, "remote.log.manager.task.retry.backoff.ms": 20, "remote.log.manager.task.retry.backoff.max.ms": 200,
                            "rlmm.config.remote.log.metadata.topic.num.partitions": 1}


def flip(path: Path, position: int) -> None:
    data = bytearray(path.read_bytes())
    data[position] ^= 1
    path.write_bytes(data)


class GuardTest(NodeTest):
    log: Partition

    def setUp(self) -> None:
        super().setUp()
        self.root = Path(self.folder, "store")
        self.root.mkdir()
        self.written: list[bytes] = []

    def write(self, count: int, timestamp: int | None = None) -> None:
        """Six records fill a segment."""
        self.log.offset(LATEST)
        with Connection(self.log.port) as client:
            for number in range(len(self.written), len(self.written) + count):
                self.written.append(b"%05d" % number * 118)
                self.assertEqual(client.produce_batch(TOPIC, 0, record_batch(self.written[-1:], timestamp)), (0, number))

    def wait_uploaded(self, offset: int) -> None:
        until(PATIENCE, f"the upload of offset {offset}", lambda: self.log.offset(LAST_UPLOADED) >= offset)

    def objects(self) -> list[Path]:
        return objects_in(self.root, TOPIC)

    def wait_status(self, status: int, causes: set[str]) -> None:
        """The exit status, with all causes. Other problems, such as a full disk of the test machine, count only for a status of 0."""

        def is_reported() -> bool:
            done = run("status", "-b", f"127.0.0.1:{self.log.port}", "-o", "json")
            problems = json.loads(done.stdout)["problems"]
            found = {cause["code"] for problem in problems for cause in problem["causes"]}
            return found == causes and (done.returncode == status or [problem["code"] for problem in problems] == ["disks_almost_full"])

        until(PATIENCE, f"status {status} with {causes}", is_reported)


class OneNodeTest(GuardTest):
    def start(self, configs: dict[str, object], settings: dict[str, object] | None = None) -> None:
        self.http = free_port()
        own = {"highwater.http.listeners": f"http://127.0.0.1:{self.http}"}
        self.node = Node(f"{self.folder}/node", BINARY, plug_in(1, 1024) | directory_store(self.root) | SETTINGS | own | (settings or {}))
        self.addCleanup(self.node.kill)
        self.node.format()
        self.process = self.node.start()
        self.log = Partition(self.node.port, TOPIC)
        self.log.create(KEEPS_LOCAL | configs)

    def restart(self) -> None:
        self.assertEqual(self.node.stop(), 0)
        self.process = self.node.start()

    def metric(self, name: str) -> float:
        return float(Scrape(self.http).sum(f"highwater_remote_{name}"))
