"""Settings and requests for tests of tiered storage. The settings are those of Aiven's plug-in, so they suit both servers."""

import os
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import closing
from pathlib import Path

from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import errors, succeed
from tests.harness.wire.group_client import Speaker, Value
from tests.harness.wire.keyed_records import Record, offset_after, records_in, whole_batches

FETCH, LIST_OFFSETS, CREATE_TOPICS, ALTER_CONFIGS, REASSIGN = 1, 2, 19, 44, 45
LATEST, EARLIEST, LOCAL_START, LAST_UPLOADED, FIRST_PENDING = -1, -2, -4, -5, -6
# A partition answers so until it has a leader that has read the remote metadata.
NOT_READY = {3, 5, 6, 9, 78}
PLUG_IN = "io.aiven.kafka.tieredstorage."
SUFFIXES = ("indexes", "log", "rsm-manifest")
# A topic that keeps on its brokers only what is not uploaded yet.
TIERED_TOPIC = {"remote.storage.enable": "true", "local.retention.bytes": "1", "retention.ms": "-1", "file.delete.delay.ms": "0"}


def intervals(ms: int) -> dict[str, object]:
    return {"remote.log.manager.task.interval.ms": ms, "log.retention.check.interval.ms": ms, "log.initial.task.delay.ms": 0}


def plug_in(replicas: int, chunk_bytes: int) -> dict[str, object]:
    metadata = "rlmm.config.remote.log.metadata.topic."
    return {"remote.log.storage.system.enable": "true", "remote.log.storage.manager.class.name": PLUG_IN + "RemoteStorageManager",
            "remote.log.metadata.manager.listener.name": "PLAINTEXT", "rsm.config.chunk.size": chunk_bytes,
            metadata + "num.partitions": 3, metadata + "replication.factor": replicas, metadata + "min.isr": min(replicas, 2)}


def directory_store(root: str | Path) -> dict[str, object]:
    return {"rsm.config.storage.backend.class": PLUG_IN + "storage.filesystem.FileSystemStorage", "rsm.config.storage.root": root}


def encryption(stem: str) -> dict[str, object]:
    """With a new key pair in STEM.private and STEM.public."""
    for command in (["genpkey", "-algorithm", "RSA", "-out", f"{stem}.private"], ["pkey", "-pubout", "-in", f"{stem}.private", "-out", f"{stem}.public"]):
        subprocess.run(["openssl", *command], check=True, capture_output=True, timeout=PATIENCE)
    keys = {"enabled": "true", "key.pair.id": "first", "key.pairs": "first",
            **{f"key.pairs.first.{part}.key.file": f"{stem}.{part}" for part in ("public", "private")}}
    return {f"rsm.config.encryption.{key}": value for key, value in keys.items()}


def objects_in(root: str | Path, topic: str) -> list[Path]:
    """Of a directory store, by partition and start offset. os.walk tolerates folders that vanish."""
    found = (Path(folder, name) for folder, _, names in os.walk(root) for name in names)
    return sorted(path for path in found if path.suffix[1:] in SUFFIXES and path.parent.parent.name[:-23].endswith(topic))


def wait_removed(data: str, topic: str, offset: int) -> None:
    """Until partition 0 has no segment file with this offset in that log directory. The files outlast `wait_tiered`."""
    until(PATIENCE, f"the removal of offset {offset} of {topic} from the disk",
          lambda: all(int(path.stem) > offset for path in Path(data, f"{topic}-0").glob("*.log")))


class FetchError(Exception):
    def __init__(self, offset: int, code: int) -> None:
        super().__init__(f"a fetch at offset {offset} failed with error {code}")
        self.offset, self.code = offset, code


class Partition:
    """Requests about one partition to one broker, each on a new connection, so that the broker may restart."""

    def __init__(self, port: int, topic: str, index: int = 0) -> None:
        self.port, self.topic, self.index = port, topic, index

    def call(self, key: int, version: int, request: Value) -> Value:
        with closing(Speaker(self.port)) as speaker:
            return speaker.call(key, version, request)

    def create(self, configs: Mapping[str, object], assignment: list[list[int]] | None = None) -> None:
        """Its topic, with one replica of one partition unless `assignment` lists the brokers of each partition."""
        places = [{"PartitionIndex": index, "BrokerIds": brokers} for index, brokers in enumerate(assignment or [])]
        count = -1 if places else 1
        topic = {"Name": self.topic, "NumPartitions": count, "ReplicationFactor": count, "Assignments": places,
                 "Configs": [{"Name": key, "Value": str(value)} for key, value in configs.items()]}
        request = {"Topics": [topic], "timeoutMs": 60_000}
        # Brokers may not have registered yet.
        response = until(PATIENCE, f"the topic {self.topic}", lambda: not errors(found := self.call(CREATE_TOPICS, 7, request)) & {38, 39} and found)
        assert not errors(response), response

    def configure(self, configs: Mapping[str, object]) -> None:
        changes = [{"Name": key, "Value": str(value)} for key, value in configs.items()]
        with closing(Speaker(self.port)) as speaker:
            succeed(speaker, ALTER_CONFIGS, 1, {"Resources": [{"ResourceType": 2, "ResourceName": self.topic, "Configs": changes}]})

    def reassign(self, brokers: list[int]) -> None:
        target = {"Name": self.topic, "Partitions": [{"PartitionIndex": self.index, "Replicas": brokers}]}
        with closing(Speaker(self.port)) as speaker:
            succeed(speaker, REASSIGN, 0, {"TimeoutMs": 60_000, "Topics": [target]})

    def offset(self, timestamp: int) -> int:
        request = {"ReplicaId": -1, "TimeoutMs": 60_000,
                   "Topics": [{"Name": self.topic, "Partitions": [{"PartitionIndex": self.index, "Timestamp": timestamp}]}]}
        response = until(PATIENCE, f"an offset of {self.topic}", lambda: not errors(found := self.call(LIST_OFFSETS, 11, request)) & NOT_READY and found)
        assert not errors(response), response
        return int(response["Topics"][0]["Partitions"][0]["Offset"])

    def wait_tiered(self, offset: int) -> None:
        """Until this offset is in the store only."""
        until(PATIENCE, f"the local log of {self.topic}-{self.index} starting after {offset}", lambda: self.offset(LOCAL_START) > offset)

    def fetch(self, offset: int, max_bytes: int = 1 << 20) -> Value:
        """With read_committed."""
        request = {"ReplicaId": -1, "MaxWaitMs": 500, "MinBytes": 1, "MaxBytes": max_bytes, "IsolationLevel": 1, "SessionEpoch": -1,
                   "Topics": [{"Topic": self.topic, "Partitions": [{"Partition": self.index, "FetchOffset": offset, "PartitionMaxBytes": max_bytes}]}]}
        response = until(PATIENCE, f"a fetch of {self.topic}", lambda: not errors(found := self.call(FETCH, 11, request)) & NOT_READY and found)
        partition: Value = response["Responses"][0]["Partitions"][0]
        if partition["ErrorCode"]:
            raise FetchError(offset, partition["ErrorCode"])
        return partition

    def records(self, offset: int = 0, max_bytes: int = 1 << 20) -> Iterator[Record]:
        """The committed records from the batch at `offset` to the present end. A gap is an error."""
        end = self.offset(LATEST)
        while offset < end:
            response = until(PATIENCE, f"records of {self.topic} at {offset}", lambda: (found := self.fetch(offset, max_bytes))["Records"] and found)
            for batch in whole_batches(response["Records"]):
                assert int.from_bytes(batch[:8]) <= offset < offset_after(batch), f"offset {offset} is not in the next batch"
                offset = offset_after(batch)
            yield from records_in(response["Records"], {(one["ProducerId"], one["FirstOffset"]) for one in response["AbortedTransactions"] or []})

    def values(self, offset: int = 0, max_bytes: int = 1 << 20) -> list[bytes | None]:
        return [record.value for record in self.records(offset, max_bytes)]
