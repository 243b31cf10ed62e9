"""A mock of a Kafka 2.3 broker with one partition, whose log a test can replace. It has no topic ids, may hold messages of
magic 1, and throttles on request."""

import contextlib
import socket
import struct
import threading
import time
import zlib

from tests.harness.wire.group_client import Value, apis
from tests.harness.wire.messages import Reader, Writer

FETCH, LIST_OFFSETS, METADATA, LIST_GROUPS, API_VERSIONS, EPOCH_END, DESCRIBE_CONFIGS = 1, 2, 3, 16, 18, 23, 32
VERSIONS = {FETCH: 11, LIST_OFFSETS: 5, METADATA: 8, LIST_GROUPS: 2, API_VERSIONS: 2, EPOCH_END: 3, DESCRIBE_CONFIGS: 2}


def legacy_message(offset: int, value: bytes) -> bytes:
    body = struct.pack(">bbqii", 1, 0, int(time.time() * 1000), -1, len(value)) + value
    return struct.pack(">qiI", offset, len(body) + 4, zlib.crc32(body)) + body


class OldBroker:
    def __init__(self, topic: str) -> None:
        self.topic, self.epoch = topic, 0
        self.log: list[tuple[int, bytes]] = []  # the leader epoch and the batch of each offset; no bytes if it was compacted
        self.start, self.policy, self.has_topic = 0, "delete", True
        self.throttled_fetches = 0
        self.lock = threading.Lock()  # hold it to change more than one thing
        self.listener = socket.create_server(("127.0.0.1", 0))
        self.port = self.listener.getsockname()[1]
        self.bootstrap = f"127.0.0.1:{self.port}"
        self.connections: list[socket.socket] = []
        threading.Thread(target=self.accept, daemon=True).start()

    def append(self, batch: bytes) -> None:
        """A batch of magic 2 with one record."""
        self.log.append((self.epoch, struct.pack(">q", len(self.log)) + batch[8:12] + struct.pack(">i", self.epoch) + batch[16:]))

    def drop_connections(self) -> None:
        while self.connections:
            with contextlib.suppress(OSError):
                self.connections.pop().shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self.listener.shutdown(socket.SHUT_RDWR)
        self.listener.close()
        self.drop_connections()

    def accept(self) -> None:
        with contextlib.suppress(OSError):
            while True:
                connection = self.listener.accept()[0]
                self.connections.append(connection)
                threading.Thread(target=self.serve, args=(connection,), daemon=True).start()

    def serve(self, connection: socket.socket) -> None:
        with connection, connection.makefile("rb") as stream, contextlib.suppress(OSError):
            while len(size := stream.read(4)) == 4:
                frame = stream.read(int.from_bytes(size))
                key, version, correlation, name_size = struct.unpack(">hhih", frame[:10])
                api = apis()[key]
                if key == FETCH:
                    time.sleep(0.02)  # instead of a long poll
                if key == API_VERSIONS:
                    response = {"ErrorCode": 35 if version > VERSIONS[key] else 0,
                                "ApiKeys": [{"ApiKey": one, "MinVersion": 0, "MaxVersion": last} for one, last in VERSIONS.items()]}
                    version = 0 if version > VERSIONS[key] else version
                else:
                    with self.lock:
                        response = self.respond(key, Reader(api.request, version, frame[10 + max(name_size, 0):]).struct(api.request.body))
                writer = Writer(api.response, version, None)
                writer.struct(api.response.body, response)
                connection.sendall(struct.pack(">ii", len(writer.out) + 4, correlation) + writer.out)

    def respond(self, key: int, request: Value) -> Value:
        if key == METADATA:
            partition = {"LeaderId": 1, "LeaderEpoch": self.epoch, "ReplicaNodes": [1], "IsrNodes": [1]}
            others = [{"Name": topic["Name"], "ErrorCode": 3} for topic in request["Topics"] or [] if topic["Name"] != self.topic]
            return {"Brokers": [{"NodeId": 1, "Host": "127.0.0.1", "Port": self.port}], "ClusterId": "old", "ControllerId": 1,
                    "Topics": [{"Name": self.topic} | ({"Partitions": [partition]} if self.has_topic else {"ErrorCode": 3}), *others]}
        if key == DESCRIBE_CONFIGS:
            configs = {"cleanup.policy": self.policy, "delete.retention.ms": "86400000", "message.format.version": "0.10.2",
                       "redpanda.remote.read": "true", "retention.ms": "-1"}
            return {"Results": [{"ResourceType": 2, "ResourceName": self.topic,
                                 "Configs": [{"Name": name, "Value": value, "ConfigSource": 1} for name, value in configs.items()]}]}
        if key == LIST_GROUPS:
            return {}
        asked = request["Topics"][0]["Partitions"][0]
        error = 0 if asked["CurrentLeaderEpoch"] in (-1, self.epoch) else 74 if asked["CurrentLeaderEpoch"] < self.epoch else 75
        if key == LIST_OFFSETS:
            offset = self.start if asked["Timestamp"] == -2 else len(self.log)
            return {"Topics": [{"Name": self.topic, "Partitions": [{"ErrorCode": error, "Offset": offset}]}]}
        if key == EPOCH_END:
            end = next((offset for offset, (epoch, _) in enumerate(self.log) if epoch > asked["LeaderEpoch"]), len(self.log))
            return {"Topics": [{"Topic": self.topic, "Partitions": [{"ErrorCode": error, "LeaderEpoch": asked["LeaderEpoch"], "EndOffset": end}]}]}
        if self.throttled_fetches > 0:
            self.throttled_fetches -= 1
            return {"ThrottleTimeMs": 30}
        error = error or int(not self.start <= asked["FetchOffset"] <= len(self.log))
        records = b"" if error else b"".join(batch for _, batch in self.log[asked["FetchOffset"]:])
        return {"Responses": [{"Topic": self.topic, "Partitions": [{"ErrorCode": error, "HighWatermark": len(self.log),
                                                                    "LastStableOffset": len(self.log), "Records": records}]}]}
