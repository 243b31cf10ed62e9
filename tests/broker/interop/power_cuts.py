"""The package index, keyed over 1,000 partitions on three nodes, through power cuts of all nodes at once; some cuts come during the replay
of the journal. Meanwhile a leader is truncated, a topic is deleted and created again, records are deleted and a table is compacted.
Nothing acknowledged may be lost, and nothing removed may return. At the end Apache Kafka serves the directories. Needs root."""

import argparse
import collections
import glob
import os
import shutil
import signal
import struct
import sys
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from typing import TextIO

from tests.harness import corpus
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import Cluster, placements_of, placements_on
from tests.harness.faults import damage
from tests.harness.faults.power_cut import Disk, is_available
from tests.harness.node import BOTH, Node, NodeProcess
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, delete_records, record_batch, string
from tests.harness.wire.keyed_records import Record, batch_of, murmur2, offset_after, whole_batches

PACKAGES, TRUNCATED, RECREATED, TRIMMED, TABLE = "packages", "truncated", "recreated", "trimmed", "table"
RECORDS_PER_STEP = 100
CHECKSUM_AT = 17  # the leader writes offset and epoch before it
OFFSET_OUT_OF_RANGE = 1
SETTINGS = {"min.insync.replicas": "2", "auto.create.topics.enable": "false", "log.cleaner.backoff.ms": "100",
            "log.cleaner.dedupe.buffer.size": str(8 << 20), "log.retention.check.interval.ms": "500", "log.initial.task.delay.ms": "100"}
# The journal of node 3 is small, so that its files are reused between two cuts.
JOURNAL_BYTES = {3: 4 << 20}

Partition = tuple[str, int]


def require(condition: object, problem: str) -> None:
    if not condition:
        raise RuntimeError(problem)


def read_index(folder: str, limit: int | None) -> list[Record]:
    now = int(time.time() * 1000)
    entries = damage.content(corpus.build(folder, limit).path).split(corpus.RECORD_END)[:-1]
    return [Record(key, value, now) for key, _, value in (entry.partition(corpus.FIELD_END) for entry in entries)]


class History:
    """What was sent to each partition, and what was acknowledged at which offset. Batches are kept from their checksum on."""

    def __init__(self) -> None:
        self.sent: dict[Partition, set[bytes]] = collections.defaultdict(set)
        self.acknowledged: dict[Partition, dict[int, bytes]] = collections.defaultdict(dict)
        self.starts: dict[Partition, int] = collections.defaultdict(int)

    def acknowledge(self, partition: Partition, offset: int, batch: bytes) -> None:
        require(offset not in self.acknowledged[partition], f"offset {offset} of {partition} was acknowledged twice")
        self.acknowledged[partition][offset] = batch[CHECKSUM_AT:]

    def forget(self, partition: Partition) -> None:
        del self.sent[partition], self.acknowledged[partition]

    def delete_before(self, partition: Partition, offset: int) -> None:
        self.starts[partition] = offset
        self.acknowledged[partition] = {base: batch for base, batch in self.acknowledged[partition].items() if base >= offset}

    def missing(self, partition: Partition, log: bytes) -> list[int]:
        found = {int.from_bytes(batch[:8]): batch[CHECKSUM_AT:] for batch in whole_batches(log)}
        return [offset for offset, batch in self.acknowledged[partition].items() if found.get(offset) != batch]

    def missing_on(self, node: Node) -> int:
        """How many acknowledged batches the segments of a stopped node lack."""
        return sum(len(self.missing(each, damage.log_bytes(node, f"{each[0]}-{each[1]}"))) for each in self.acknowledged)

    def check_served(self, nodes: dict[int, Node]) -> None:
        """Each leader serves all that was acknowledged, and nothing that was not sent."""
        with ExitStack() as stack:
            connections = {number: stack.enter_context(Connection(node.port)) for number, node in nodes.items()}
            for partition in self.sent:
                log = until(PATIENCE, f"the records of {partition}", lambda partition=partition: self.read(connections, partition))[0]
                missing = self.missing(partition, log)
                require(not missing, f"{partition} lacks the acknowledged offsets {missing[:10]}")
                for batch in whole_batches(log):
                    is_compacted = partition[0] == TABLE
                    require(is_compacted or batch[CHECKSUM_AT:] in self.sent[partition], f"{partition} has a removed or unknown batch: {batch[:200]!r}")

    def read(self, connections: dict[int, Connection], partition: Partition) -> tuple[bytes] | None:
        """None while no leader has a high watermark behind the acknowledged batches."""
        for connection in connections.values():
            log, offset = [], self.starts[partition]
            while True:
                error, watermark, data = connection.fetch(*partition, offset, max_wait_ms=0)
                if error or watermark <= max(self.acknowledged[partition], default=-1):
                    break
                for batch in whole_batches(data):
                    log.append(batch)
                    offset = offset_after(batch)
                if offset >= watermark or not data:
                    if self.starts[partition]:
                        require(connection.fetch(*partition, self.starts[partition] - 1)[0] == OFFSET_OUT_OF_RANGE, f"{partition} has deleted records")
                    return (b"".join(log),)
        return None


class IndexWriter:
    """Writes the records by key, with one request to each leader at a time. A record without an acknowledgement is sent again."""

    def __init__(self, nodes: dict[int, Node], history: History, records: list[Record], partitions: int) -> None:
        self.nodes, self.history, self.total = nodes, history, len(records)
        self.pending = collections.deque((murmur2(record.key or b"") % partitions, record) for record in records)
        self.acknowledged = self.limit = 0
        self.is_stopping = False
        self.problem: BaseException | None = None

    @contextmanager
    def running(self) -> Iterator[None]:
        self.is_stopping = False
        thread = threading.Thread(target=self.run, daemon=True)
        thread.start()
        try:
            yield
        finally:
            self.is_stopping = True
        thread.join()

    def wait_for(self, count: int) -> None:
        self.limit = max(self.limit, count)
        until(5 * PATIENCE, f"{count} acknowledged records", lambda: self.acknowledged >= count or self.problem)
        require(self.problem is None, f"the writer failed: {self.problem}")

    def run(self) -> None:
        try:
            while not self.is_stopping:
                with suppress(OSError), ExitStack() as stack:
                    connections = {number: stack.enter_context(Connection(node.port)) for number, node in self.nodes.items()}
                    leaders = [each.leader for each in placements_on(self.nodes[1], PACKAGES)]
                    while leaders and self.wait_for_work() and self.step(connections, leaders):
                        pass
                time.sleep(0.05)
        except Exception as problem:
            self.problem = problem

    def wait_for_work(self) -> bool:
        until(10 * PATIENCE, "records to write", lambda: self.is_stopping or self.pending and self.acknowledged < self.limit)
        return not self.is_stopping

    def step(self, connections: dict[int, Connection], leaders: list[int]) -> bool:
        """Whether all of its records were acknowledged."""
        unanswered: dict[int, list[Record]] = collections.defaultdict(list)
        for _ in range(min(RECORDS_PER_STEP, len(self.pending))):
            index, record = self.pending.popleft()
            unanswered[index].append(record)
        batches = {index: batch_of(records) for index, records in unanswered.items()}
        for index, batch in batches.items():
            self.history.sent[PACKAGES, index].add(batch[CHECKSUM_AT:])
        requests = {number: led for number in connections if (led := [index for index in batches if leaders[index] == number])}
        try:
            for number, led in requests.items():
                parts = b"".join(struct.pack(">ii", index, len(batches[index])) + batches[index] for index in led)
                connections[number].send(0, 3, string(None) + struct.pack(">hii", -1, 30_000, 1) + string(PACKAGES) + struct.pack(">i", len(led)) + parts)
            for number in requests:
                answer = connections[number].receive()
                answer.take("i"), answer.string()
                for index, error, offset, _ in (answer.take("ihqq") for _ in range(answer.take("i"))):
                    if error == 0:
                        self.history.acknowledge((PACKAGES, index), offset, batches[index])
                        self.acknowledged += len(unanswered.pop(index))
        finally:
            self.pending.extendleft((index, record) for index, records in unanswered.items() for record in reversed(records))
        return not unanswered


def process_of(node: Node) -> NodeProcess:
    assert node.process is not None, f"node {node.number} does not run"
    return node.process


def freeze(nodes: Iterable[Node]) -> None:
    processes = [process_of(node) for node in nodes]
    for process in processes:
        process.send(signal.SIGSTOP)
    for process in processes:
        os.waitid(os.P_PID, process.process.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)


def thaw(nodes: Iterable[Node]) -> None:
    for node in nodes:
        process_of(node).send(signal.SIGCONT)


def cut_power(nodes: Iterable[Node], disks: list[Disk]) -> None:
    """The nodes are frozen first, so that all disks fail at the same point of the run."""
    freeze(nodes)
    for disk in disks:
        disk.cut()
    for node in nodes:
        node.kill()
    for disk in disks:
        disk.restore()


def holds(node: Node, topic: str, text: bytes) -> bool:
    return text in until(PATIENCE, f"the segments of {topic}", lambda: damage.log_bytes(node, f"{topic}-0"))


class Removals:
    """Each way in which records leave a log, on topics with one partition. `removed` has a text from each removed record."""

    def __init__(self, cluster: Cluster, history: History) -> None:
        self.cluster, self.history = cluster, history
        self.removed: list[tuple[str, bytes]] = []
        small = {"internal.segment.bytes": "3000"}
        large = {"internal.segment.bytes": str(1 << 30)}
        for topic, settings in ((TRUNCATED, large), (TRIMMED, small), (TABLE, small | {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0"})):
            damage.create(cluster, topic, [list(cluster.nodes)], settings)

    def at_leader(self, topic: str, request: Callable[[Connection], tuple[int, int]], not_through: int | None = None) -> int:
        def attempt() -> tuple[int] | None:
            placements = placements_of(self.cluster, topic, not_through)
            if not placements or placements[0].leader in (-1, not_through):
                return None
            with Connection(self.cluster.nodes[placements[0].leader].port) as connection:
                error, offset = request(connection)
            return None if error else (offset,)

        return int(until(PATIENCE, f"a request to the leader of {topic}", attempt)[0])

    def write(self, topic: str, batch: bytes, not_through: int | None = None) -> int:
        self.history.sent[topic, 0].add(batch[CHECKSUM_AT:])
        offset = self.at_leader(topic, lambda connection: connection.produce_batch(topic, 0, batch), not_through)
        self.history.acknowledge((topic, 0), offset, batch)
        return offset

    def truncate(self, turn: int) -> None:
        """The leader is frozen and not killed, so that its journal still has the records when it truncates them."""
        leader = self.cluster.nodes[damage.wait_in_sync(self.cluster, TRUNCATED)[0].leader]
        followers = [node for node in self.cluster.nodes.values() if node is not leader]
        texts = [f"unreplicated {turn}.{number};".encode() for number in range(5)]
        batches = {text: record_batch([text * 20]) for text in texts}
        freeze(followers)
        with Connection(leader.port) as connection:
            for batch in batches.values():
                connection.produce_batch(TRUNCATED, 0, batch, timeout_ms=20)
        written = [text for text in texts if holds(leader, TRUNCATED, text)]
        freeze([leader])
        thaw(followers)
        successor = f"after truncation {turn};".encode()
        self.write(TRUNCATED, record_batch([successor]), not_through=leader.number)
        thaw([leader])
        until(PATIENCE, "the former leader following", lambda: holds(leader, TRUNCATED, successor))
        # The first ones may have answered a waiting fetch.
        for text in written:
            if holds(leader, TRUNCATED, text):
                self.history.sent[TRUNCATED, 0].add(batches[text][CHECKSUM_AT:])
            else:
                self.removed.append((TRUNCATED, text))

    def recreate(self, turn: int) -> None:
        """The second life is shorter than the first, so that no later write covers the old records."""
        for text, count in ((f"first life {turn};".encode(), 8), (f"second life {turn};".encode(), 2)):
            if (RECREATED, 0) in self.history.sent:
                with Connection(self.cluster.nodes[1].port) as connection:
                    require(connection.delete_topic(RECREATED) == 0, "the topic was not deleted")
                self.history.forget((RECREATED, 0))
                until(PATIENCE, "the deletion", lambda: not any(placements_on(node, RECREATED) for node in self.cluster.nodes.values()))
            self.cluster.create_topic(RECREATED, [list(self.cluster.nodes)])
            for _ in range(count):
                self.write(RECREATED, record_batch([text]))
        until(PATIENCE, "the second life", lambda: all(holds(node, RECREATED, text) for node in self.cluster.nodes.values()))
        self.removed += [(RECREATED, f"first life {turn};".encode()), (RECREATED, f"second life {turn - 1};".encode())]

    def trim(self, turn: int) -> None:
        offsets = [self.write(TRIMMED, record_batch([f"trimmed {turn}.{number};".encode() * 40])) for number in range(12)]
        start = self.at_leader(TRIMMED, lambda connection: delete_records(connection, TRIMMED, 0, offsets[-2]))
        self.history.delete_before((TRIMMED, 0), start)

    def compact(self, turn: int) -> None:
        """Each value is overwritten or deleted. Only the last record of a key stays in the history."""
        stale = f"stale {turn};".encode()
        for number in range(4):
            key = f"{turn}.{number}".encode()
            offsets = [self.write(TABLE, damage.keyed_batch([(key, value)])) for value in (stale * 30, None if number % 2 else b"fresh")]
            for offset in offsets if number % 2 else offsets[:1]:
                del self.history.acknowledged[TABLE, 0][offset]
        for number in range(3):
            self.write(TABLE, damage.keyed_batch([(f"{turn} roll {number}".encode(), bytes(2000))]))
        until(PATIENCE, "compaction", lambda: not any(holds(node, TABLE, stale) for node in self.cluster.nodes.values()))
        self.removed.append((TABLE, stale))

    def check_segments(self) -> None:
        for node in self.cluster.nodes.values():
            for topic, text in self.removed:
                require(not holds(node, topic, text), f"{text!r} has returned to {topic} on node {node.number}")


def segment_sizes(node: Node) -> dict[str, int]:
    return {path: os.path.getsize(path) for path in glob.glob(f"{node.data}/{PACKAGES}-*/*.log")}


def cut_during_replay(cluster: Cluster, disks: list[Disk]) -> bool:
    """Cuts as soon as a segment grows. Returns whether a node had then begun its replay and not finished it."""
    nodes = list(cluster.nodes.values())
    sizes = {node: segment_sizes(node) for node in nodes}
    watched = [entry for node in nodes for entry in sorted(sizes[node].items())[::20]]
    for node in nodes:
        node.launch()
    deadline = time.monotonic() + PATIENCE
    while all(os.path.getsize(path) == size for path, size in watched):
        require(time.monotonic() < deadline, "no replay began")
    freeze(nodes)
    is_replaying = any(node.has_journal() and segment_sizes(node) != sizes[node] for node in nodes)
    cut_power(nodes, disks)
    return is_replaying


def check_no_alarm(nodes: Iterable[Node]) -> None:
    """Repair from the peers would hide a wrong replay."""
    for node in nodes:
        for line in damage.content(node.log).decode(errors="replace").splitlines():
            require("is suspect" not in line and "FATAL" not in line, f"node {node.number} logged: {line}")


def run(binary: str, apache: Apache, folder: str, log: TextIO, cuts: int = 10, partitions: int = 1000, limit: int | None = None) -> str:
    records, history = read_index(folder, limit), History()
    with ExitStack() as stack:
        cluster = Cluster(folder, binary, apache, dict.fromkeys((1, 2, 3), "highwater"), SETTINGS, roles=BOTH)
        nodes = cluster.nodes
        disks = [stack.enter_context(closing(Disk(node.data))) for node in nodes.values()]
        for number, size in JOURNAL_BYTES.items():
            nodes[number].add_settings({"highwater.journal.bytes": size})
        stack.enter_context(cluster)
        cluster.create_topic(PACKAGES, [[(index + shift) % 3 + 1 for shift in range(3)] for index in range(partitions)])
        damage.wait_in_sync(cluster, PACKAGES)
        writer, removals = IndexWriter(nodes, history, records, partitions), Removals(cluster, history)
        share, short, during_replay = len(records) // (cuts + 1), [], 0
        for turn in range(cuts):
            with writer.running():
                writer.limit = turn * share + share // 2
                for removal in (removals.compact, removals.trim, removals.recreate, removals.truncate):
                    removal(turn)
                writer.limit = len(records)
                writer.wait_for((turn + 1) * share)
                cut_power(nodes.values(), disks)
            lacking = [history.missing_on(node) for node in nodes.values()]
            short.append(min(lacking))
            if turn % 3 == 1:
                during_replay += cut_during_replay(cluster, disks)
            cluster.start()
            damage.wait_in_sync(cluster, PACKAGES)
            history.check_served(nodes)
            removals.check_segments()
            check_no_alarm(nodes.values())
            print(f"cut {turn + 1}: {writer.acknowledged} records acknowledged; the segments lacked {lacking} batches", file=log, flush=True)
        # The controls: without a replay there would have been a loss, and each hard case has occurred.
        require(any(short), "no power cut left the segments of all nodes short")
        require(during_replay, "no power cut came during a replay")
        truncated = sum(topic == TRUNCATED for topic, _ in removals.removed)
        require(truncated, "no record was truncated")

        with writer.running():
            writer.wait_for(len(records))
            until(PATIENCE, "complete replicas", lambda: not any(history.missing_on(node) for node in nodes.values()))
            cut_power(nodes.values(), disks)
        for node in nodes.values():
            node.replay_journal()
            require(history.missing_on(node) == 0, f"the segments of node {node.number} are short after the command")
            node.kind = "apache"
            # Apache's controller needs about a minute to replay this many leader changes, and its brokers wait for it.
            node.add_settings({"num.recovery.threads.per.data.dir": 32, "initial.broker.registration.timeout.ms": 600_000})
        removals.check_segments()
        # Apache Kafka's recovery syncs each log several times, which takes minutes on nested disks.
        for disk in disks:
            shutil.copytree(disk.path, f"{disk.path}.copy")
            disk.close()
            os.rename(f"{disk.path}.copy", disk.path)
        cluster.start()
        damage.wait_in_sync(cluster, PACKAGES)
        history.check_served(nodes)
    return (f"{len(records)} records in {partitions} partitions survive {cuts + 1} power cuts under load and {during_replay} during a replay; "
            f"{sum(map(bool, short))} of {cuts} left the segments of all nodes short, {truncated} truncated batches stay away; Apache Kafka serves all")


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--cuts", type=int, default=10)
    parser.add_argument("--partitions", type=int, default=1000)
    parser.add_argument("--records", type=int, help="fewer than the whole index")

    def work(given: argparse.Namespace, apache: Apache, folder: str) -> str:
        require(is_available(), "power cuts need root and loop devices")
        return run(given.binary, apache, folder, sys.stdout, given.cuts, given.partitions, given.records)

    return int(run_alone("power-cuts", parser, work))


if __name__ == "__main__":
    sys.exit(main())
