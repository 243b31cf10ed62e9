"""Real input, shared by one group of three languages: the machine's package index in a topic of 12 partitions, read by a
Python client, Java's console consumer and kcat.

The Python client is killed in the middle, kcat joins late, and the node dies by kill -9. Together the members must write
exactly the input; no partition may belong to two members at a time; what was committed is never read again.

shared_group.py --binary PATH|apache --jars DIR [--records N]"""

import argparse
import io
import os
import shutil
import signal
import struct
import subprocess
import sys
import tempfile
import threading
import time
from typing import Any

from tests.broker.interop.clients import catalogue
from tests.harness import corpus as corpora
from tests.harness.node import Node
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import DESCRIBE, FETCH, NO_ERROR, Speaker
from tests.harness.wire.kafka_wire import Connection, leader_of

TOPIC, GROUP, PARTITIONS = "packages", "readers", 12
FIELD_END, RECORD_END = b"\x1f", b"\x1e"
Place = tuple[int, int]  # partition and offset


class Reader:
    """A member that writes what it reads; a thread takes it."""

    def __init__(self, name: str, command: list[str], folder: str) -> None:
        self.name = name
        self.records: dict[Place, bytes] = {}
        self.again: list[Place] = []
        self.log_path = os.path.join(folder, f"{name}.log")
        with open(self.log_path, "wb") as log:
            self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log)
        self.thread = threading.Thread(target=self.take)
        self.thread.start()

    def take(self) -> None:
        rest = b""
        assert isinstance(self.process.stdout, io.BufferedReader)
        while part := self.process.stdout.read1(1 << 20):
            *records, rest = (rest + part).split(RECORD_END)
            for record in records:
                partition, offset, key, value = record.split(FIELD_END, 3)
                place = int(partition.removeprefix(b"Partition:")), int(offset.removeprefix(b"Offset:"))
                if place in self.records:
                    self.again.append(place)
                self.records[place] = key + FIELD_END + value + RECORD_END

    def log(self) -> str:
        with open(self.log_path, encoding="utf-8", errors="replace") as file:
            return file.read()

    def end(self, number: int) -> None:
        if self.process.poll() is None:
            self.process.send_signal(number)
        try:
            self.process.wait(PATIENCE)
        except subprocess.TimeoutExpired:
            self.process.kill()
            raise RuntimeError(f"{self.name} does not end: {self.log()[-500:]}") from None
        finally:
            self.thread.join()


def assigned(data: bytes) -> list[int]:
    """The partitions of a ConsumerProtocolAssignment of one topic."""
    if not data:
        return []
    _, topics = struct.unpack_from(">hi", data)
    if topics == 0:
        return []
    (length,) = struct.unpack_from(">h", data, 6)
    (count,) = struct.unpack_from(">i", data, 8 + length)
    return list(struct.unpack_from(f">{count}i", data, 12 + length))


class Watch(threading.Thread):
    """Looks at the group all the time: who owns what."""

    def __init__(self, port: int) -> None:
        super().__init__()
        self.port, self.stopped = port, threading.Event()
        self.seen: list[dict[str, list[int]]] = []  # the owners, each time they changed
        self.problem: str | None = None

    def run(self) -> None:
        speaker = None
        while not self.stopped.wait(0.01):
            try:
                speaker = speaker or Speaker(self.port)
                group = speaker.call(DESCRIBE, 5, {"Groups": [GROUP]})["Groups"][0]
            except OSError:  # the node is down
                speaker = None
                continue
            if group["GroupState"] == "Stable":
                self.look({one["MemberId"]: assigned(one["MemberAssignment"]) for one in group["Members"]})
        if speaker:
            speaker.close()

    def look(self, owners: dict[str, list[int]]) -> None:
        if sorted(partition for owned in owners.values() for partition in owned) != list(range(PARTITIONS)):
            self.problem = f"not each partition has one owner: {owners}"
        if not self.seen or self.seen[-1] != owners:
            self.seen.append(owners)

    def until_shared_by(self, count: int, but: set[str]) -> set[str]:
        """Waits until so many members share the topic, none of them in `but`."""

        def shared() -> bool:
            return bool(self.seen) and len(self.seen[-1]) == count and not but & set(self.seen[-1])

        until(PATIENCE, f"a group of {count} members", shared)
        return set(self.seen[-1])


def committed(port: int) -> dict[int, int]:
    speaker = Speaker(port)

    def answer() -> Any:
        group = speaker.call(FETCH, 8, {"Groups": [{"GroupId": GROUP, "Topics": None}]})["Groups"][0]
        return group if group["ErrorCode"] == NO_ERROR else None

    group = until(PATIENCE, "committed offsets", answer)
    speaker.close()
    return {one["PartitionIndex"]: one["CommittedOffset"] for topic in group["Topics"] for one in topic["Partitions"]}


def lost(before: dict[int, int], after: dict[int, int]) -> dict[int, tuple[int, int]]:
    return {partition: (offset, after.get(partition, -1)) for partition, offset in before.items() if after.get(partition, -1) < offset}


class Sharing:
    def __init__(self, node: Node, corpus: Any, folder: str) -> None:
        self.node, self.folder = node, folder
        self.bootstrap = f"127.0.0.1:{node.port}"
        with open(corpus.path, "rb") as file:
            self.input = file.read().split(RECORD_END)[:-1]
        self.readers: list[Reader] = []

    def produce(self, part: int) -> None:
        """A third of the input, each package to the partition of its name."""
        size = -(-len(self.input) // 3)
        path = os.path.join(self.folder, f"part-{part}")
        with open(path, "wb") as file:
            file.writelines(record + RECORD_END for record in self.input[part * size : (part + 1) * size])
        command = ["kcat", "-P", "-b", self.bootstrap, "-t", TOPIC, "-K", "\x1f", "-D", "\x1e", "-z", "lz4", "-l", path,
                   "-X", "partitioner=murmur2", "-X", "queue.buffering.max.messages=200000"]
        subprocess.run(command, check=True, capture_output=True, timeout=PATIENCE)

    def read(self, name: str, command: list[str]) -> Reader:
        self.readers.append(Reader(name, command, self.folder))
        return self.readers[-1]

    def python(self, count: int) -> Reader:
        client = next(client for client in catalogue.CLIENTS if client.name == "kafka_python")
        reader = [catalogue.build(client)[0], "-B", "-m", "tests.broker.interop.clients.kafka_python.reader"]
        return self.read("python", [*reader, self.bootstrap, GROUP, TOPIC, str(count)])

    def java(self) -> Reader:
        words = ["--bootstrap-server", self.bootstrap, "--group", GROUP, "--topic", TOPIC, "--from-beginning"]
        for setting in ("print.partition=true", "print.offset=true", "print.key=true", "key.separator=\x1f", "line.separator=\x1e"):
            words += ["--formatter-property", setting]
        for setting in ("client.id=java", "auto.commit.interval.ms=200", "heartbeat.interval.ms=500"):
            words += ["--command-property", setting]
        return self.read("java", [*self.node.apache.java, "org.apache.kafka.tools.consumer.ConsoleConsumer", *words])

    def kcat(self) -> Reader:
        return self.read("kcat", ["kcat", "-b", self.bootstrap, "-f", "%p\x1f%o\x1f%k\x1f%s\x1e", "-u", "-X", "auto.offset.reset=earliest",
                                  "-X", "client.id=kcat", "-X", "auto.commit.interval.ms=200", "-X", "heartbeat.interval.ms=500", "-G", GROUP, TOPIC])

    def until_read(self, count: int) -> None:
        until(PATIENCE, f"{count} records read", lambda: len(set().union(*(reader.records for reader in self.readers))) >= count)

    def check(self, kept: dict[int, int]) -> int:
        """How many records came twice; each of them lay behind what was committed when someone died."""
        contents: dict[Place, bytes] = {}
        twice = [place for reader in self.readers for place in reader.again]
        for reader in self.readers:
            twice += [place for place in reader.records if place in contents]
            contents |= reader.records
        if early := [place for place in twice if place[1] < kept.get(place[0], 0)]:
            raise RuntimeError(f"{len(early)} records were committed and read again, the first at {min(early)}; committed was {kept}")
        if sorted(contents.values()) != sorted(record + RECORD_END for record in self.input):
            raise RuntimeError(f"{len(contents)} records were read of {len(self.input)}, or other ones")
        return len(twice)


def share(sharing: Sharing, watch: Watch) -> str:
    node, third = sharing.node, len(sharing.input) // 3
    server = node.start()
    watch.start()
    try:
        with Connection(node.port) as connection:
            connection.create_topic(TOPIC, PARTITIONS)
            for partition in range(PARTITIONS):
                leader_of(connection, TOPIC, partition)
        python = sharing.python(third // 10)
        java = sharing.java()
        both = watch.until_shared_by(2, set())
        sharing.produce(0)
        until(PATIENCE, "the Python client reading on", lambda: "read on" in python.log())
        kept = committed(node.port)
        python.end(signal.SIGKILL)
        kcat = sharing.kcat()
        watch.until_shared_by(2, {member for member in both if member.startswith("python")})
        sharing.until_read(third)
        sharing.produce(1)
        acknowledged = committed(node.port)
        server.kill()
        server = node.start()
        if gone := lost(acknowledged, committed(node.port)):
            raise RuntimeError(f"commits were lost with the node: {gone}")
        sharing.produce(2)
        sharing.until_read(len(sharing.input))
        for reader in (java, kcat):
            reader.end(signal.SIGTERM)
        behind = {partition: offset for partition, offset in committed(node.port).items()}
        if sum(behind.values()) != len(sharing.input):
            raise RuntimeError(f"the members left with {sum(behind.values())} of {len(sharing.input)} records committed: {behind}")
        twice = sharing.check(kept)
        if watch.problem:
            raise RuntimeError(watch.problem)
        shares = ", ".join(f"{reader.name} {len(reader.records)}" for reader in sharing.readers)
        return f"{len(sharing.input)} packages shared by a group ({shares}; {twice} twice), {len(watch.seen)} assignments"
    finally:
        watch.stopped.set()
        for reader in sharing.readers:
            reader.end(signal.SIGKILL)
        watch.join()
        server.kill()


def run(binary: str, jars: str, folder: str, records: int | None) -> str:
    """What was done; RuntimeError when a promise did not hold."""
    apache = Apache(jars, "", ["-Xmx512m", "-XX:TieredStopAtLevel=1"])
    node = Node(folder, binary, apache=apache, kind="apache" if binary == "apache" else "highwater")
    node.format()
    try:
        return share(Sharing(node, corpora.build(folder, records), folder), Watch(node.port))
    except (AssertionError, catalogue.Missing) as problem:
        raise RuntimeError(str(problem)) from problem


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--binary", required=True, help="`apache` runs Apache Kafka's server instead")
    parser.add_argument("--jars", required=True)
    parser.add_argument("--records", type=int, help="the first so many packages, not all")
    arguments = parser.parse_args()
    folder = tempfile.mkdtemp(prefix="highwater-shared-group-")
    begun = time.monotonic()
    try:
        print(f"ok   {run(arguments.binary, arguments.jars, folder, arguments.records)}, {time.monotonic() - begun:.0f} s")
        return 0
    except RuntimeError as problem:
        print(f"FAIL {problem}")
        return 1
    finally:
        shutil.rmtree(folder, ignore_errors=True)


if __name__ == "__main__":
    sys.exit(main())
