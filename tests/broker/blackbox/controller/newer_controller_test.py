"""The active controller is of a later release than a running node: what it writes and this release does not know ends the node
with a sentence that names it. The later release is played here: it takes the place of a real controller, with its log."""

import os
import socketserver
import struct
import threading
import time
import unittest

from tests.harness.cases.node_case import NodeTest
from tests.harness.clusters import Cluster
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.servers import Process
from tests.harness.wire.kafka_wire import record_batch, uvarint
from tests.harness.wire.messages import Reader, Writer, load_apis

APIS = load_apis()
FETCH, API_VERSIONS = 1, 18
FETCH_VERSION = 17
CONTROLLER, NODE = 1, 2
EPOCH_AT = 12


class Handler(socketserver.BaseRequestHandler):
    server: "Leader"

    def handle(self) -> None:
        try:
            while True:
                frame = self.read(struct.unpack(">i", self.read(4))[0])
                key, version, correlation, name = struct.unpack(">hhih", frame[:10])
                api = APIS[key]
                request = Reader(api.request, version, frame[10 + max(name, 0) :])
                # Of the header; nobody tags it.
                request.take(1)
                value = self.server.answer(key, request.struct(api.request.body))
                writer = Writer(api.response, version, None)
                writer.struct(api.response.body, value)
                head = struct.pack(">i", correlation) + (b"" if key == API_VERSIONS else b"\0")
                self.request.sendall(struct.pack(">i", len(head) + len(writer.out)) + head + writer.out)
        except OSError:
            pass

    def read(self, size: int) -> bytes:
        data = b""
        while len(data) < size:
            part = self.request.recv(size - len(data))
            if not part:
                raise ConnectionError
            data += part
        return data


class Leader(socketserver.ThreadingTCPServer):
    """Says of itself that it leads on, and gives its log with one record more. It knows two kinds of requests."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, member: Node, record: bytes) -> None:
        super().__init__(("127.0.0.1", member.controller_port), Handler)
        self.batches = []
        with open(os.path.join(member.metadata, "0" * 20 + ".log"), "rb") as file:
            log = file.read()
        at = 0
        while at < len(log):
            size = 12 + struct.unpack(">i", log[at + 8 : at + 12])[0]
            self.batches.append(log[at : at + size])
            at += size
        last = self.batches[-1]
        end = struct.unpack(">q", last[:8])[0] + struct.unpack(">i", last[23:27])[0] + 1
        self.epoch = struct.unpack(">i", last[EPOCH_AT : EPOCH_AT + 4])[0]
        batch = record_batch([record])
        self.batches.append(struct.pack(">q", end) + batch[8:EPOCH_AT] + struct.pack(">i", self.epoch) + batch[EPOCH_AT + 4 :])
        self.end = end + 1
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def answer(self, key: int, request: dict) -> dict:
        if key == API_VERSIONS:
            return {"ApiKeys": [{"ApiKey": API_VERSIONS, "MinVersion": 0, "MaxVersion": 4},
                                {"ApiKey": FETCH, "MinVersion": FETCH_VERSION, "MaxVersion": FETCH_VERSION}]}
        asked = request["Topics"][0]["Partitions"][0]["FetchOffset"]
        records = b"".join(batch for batch in self.batches if struct.unpack(">q", batch[:8])[0] >= asked)
        if not records:
            time.sleep(0.05)
        partition = {"HighWatermark": self.end, "LastStableOffset": self.end, "LogStartOffset": 0, "AbortedTransactions": None, "Records": records,
                     "CurrentLeader": {"LeaderId": CONTROLLER, "LeaderEpoch": self.epoch}}
        return {"Responses": [{"TopicId": request["Topics"][0]["TopicId"], "Partitions": [partition]}]}


class NewerController(NodeTest):
    def last_words(self, record: bytes) -> str:
        """Of a broker that gets this record from its leader; what it had of the log is as it was."""
        quorum = Cluster(self.folder, BINARY, None, dict.fromkeys((CONTROLLER, NODE), "highwater"), roles={CONTROLLER: "controller", NODE: "broker"})
        self.addCleanup(quorum.close)
        quorum.start()
        member = quorum.nodes[NODE]
        process = member.process
        assert isinstance(process, Process)
        quorum.kill(CONTROLLER)
        log = os.path.join(member.metadata, "0" * 20 + ".log")
        with open(log, "rb") as file:
            before = file.read()
        with Leader(quorum.nodes[CONTROLLER], record) as leader:
            self.assertNotEqual(process.wait(), 0, process.output)
            leader.shutdown()
        with open(log, "rb") as file:
            self.assertTrue(file.read().startswith(before))
        self.assertIn(member.metadata, process.output)
        return process.output

    def test_a_record_type_that_nobody_knows(self) -> None:
        self.assertIn("metadata record type 99 is unknown to this release", self.last_words(b"\x01\x63\x00"))

    def test_a_level_of_a_feature_that_this_release_lacks(self) -> None:
        name = b"metadata.version"
        level = b"\x01\x0c\x00" + uvarint(len(name) + 1) + name + struct.pack(">h", 34) + b"\0"
        self.assertIn("metadata.version is at level 34, but this release supports 7 to 33", self.last_words(level))


if __name__ == "__main__":
    unittest.main(verbosity=2)
