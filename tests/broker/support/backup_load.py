"""A load for backups of one node with two log directories, and the check of a node that was restored from one."""

import copy
import itertools
import os
import subprocess
import threading
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass, field

from tests.harness.faults.damage import QUICK_CHECKPOINTS, keyed_batch
from tests.harness.node import Node
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client, txn_client
from tests.harness.wire.config_requests import SET, TOPIC, incremental_alter
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, fetch_when_led, produce_when_led, record_batch
from tests.harness.wire.keyed_records import Record, offset_after, records_in, whole_batches

OFFSET_FETCH, ALTER_REPLICA_LOG_DIRS, OUT_OF_RANGE = 9, 34, 1
# The idle partitions lie between the ledgers, so that their ends are read at different times.
LEDGERS, IDLE_PARTITIONS = ("a-ledger", "z-ledger"), 60
WRITERS = {"old": False, "new": True}  # by transactional id: whether the broker adds the partitions
KEYS = 10


def node_in(folder: str, binary: str) -> Node:
    return Node(folder, binary, {
        "log.dirs": f"{folder}/one,{folder}/two", "metadata.log.dir": f"{folder}/metadata", "highwater.cores": 2,
        "offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 2, "highwater.journal.bytes": 1 << 20,
        "log.initial.task.delay.ms": 0, "log.retention.check.interval.ms": 50, "log.cleaner.backoff.ms": 50, "log.segment.delete.delay.ms": 0,
        **QUICK_CHECKPOINTS})


def create(client: Connection, topic: str, partitions: int = 1, settings: dict[str, str] | None = None) -> None:
    assert client.create_topic(topic, partitions) == 0
    changes = [(key, SET, value) for key, value in (settings or {}).items()]
    until(PATIENCE, f"the settings of {topic}", lambda: not changes or incremental_alter(client, [(TOPIC, topic, changes)])[0][2] == 0)
    fetch_when_ready(client, topic, 0)


def fetch_when_ready(client: Connection, topic: str, offset: int) -> tuple[int, int, bytes]:
    """Also right after a start, when the broker may not know the topic yet."""
    until(PATIENCE, f"the topic {topic}", lambda: client.metadata([topic], create=False)[1][topic][0] == 0)
    until(PATIENCE, f"the log of {topic}", lambda: client.fetch(topic, 0, offset, max_wait_ms=0)[0] not in txn_client.AGAIN)
    answer: tuple[int, int, bytes] = client.fetch(topic, 0, offset, max_wait_ms=0)
    return answer


def read_all(client: Connection, topic: str, offset: int = 0) -> list[Record]:
    """Partition 0, from `offset` to the high watermark."""
    records: list[Record] = []
    error, end, _ = fetch_when_ready(client, topic, offset)
    assert error == 0, f"{topic} answered {error} at offset {offset}"
    while offset < end:
        error, _, batches = fetch_when_led(client, topic, 0, offset)
        assert error == 0, f"{topic} answered {error} at offset {offset}"
        records += records_in(batches)
        offset = offset_after(list(whole_batches(batches))[-1])
    return records


def committed_offset(speaker: Speaker, group: str) -> int:
    group_client.find_coordinator(speaker, group)
    request = {"GroupId": group, "Topics": [{"Name": "events", "PartitionIndexes": [0]}], "RequireStable": True}

    def look() -> tuple[int] | None:
        answer = speaker.call(OFFSET_FETCH, 7, request)
        parts = [part for topic in answer["Topics"] for part in topic["Partitions"] if part["ErrorCode"] == 0]
        return (parts[0]["CommittedOffset"],) if parts and answer["ErrorCode"] == 0 else None

    return int(until(PATIENCE, f"the offset of {group}", look)[0])


@dataclass
class Acknowledged:
    events: int = 0
    group_offset: int = -1
    expiring: int = 0
    moving: int = 0
    table: dict[int, int] = field(default_factory=dict)  # the version of each key
    transactions: dict[str, int] = field(default_factory=dict)  # the last committed number of each writer


class Load:
    """Runs within `with`. `batches` are the values for the topic `events`."""

    def __init__(self, node: Node, batches: Iterable[list[bytes]], segment_bytes: int) -> None:
        self.node, self.batches = node, batches
        self.sent: list[bytes] = []
        self.acknowledged = Acknowledged(table=dict.fromkeys(range(KEYS), -1), transactions=dict.fromkeys(WRITERS, -1))
        self.stopping = threading.Event()
        self.pool = ThreadPoolExecutor(16)
        self.tasks: list[Future[None]] = []
        small = {"internal.segment.bytes": "3000"}
        with Connection(node.port) as client:
            create(client, "events", 1, {"internal.segment.bytes": str(segment_bytes)})
            create(client, "expiring", 1, {**small, "retention.bytes": "10000"})
            create(client, "table", 1, {**small, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01"})
            create(client, "idle", IDLE_PARTITIONS)
            for topic in ("moving", *LEDGERS):
                create(client, topic)

    def __enter__(self) -> "Load":
        jobs: list[Callable[[], None]] = [self.write_events, self.write_others, self.change_topics]
        self.tasks = [*map(self.pool.submit, jobs), *(self.pool.submit(self.transact, name) for name in WRITERS)]
        return self

    def __exit__(self, *_: object) -> None:
        self.stopping.set()
        self.pool.shutdown()
        for task in self.tasks:
            task.result()

    def rounds(self) -> Iterator[int]:
        return itertools.takewhile(lambda _: not self.stopping.is_set(), itertools.count())

    def wait_until(self, what: str, condition: Callable[[Acknowledged], bool]) -> None:
        """Raises the failure of a client, if there is one."""
        until(PATIENCE, what, lambda: any(task.result() for task in self.tasks if task.done()) or condition(self.acknowledged))

    def write_events(self) -> None:
        with Connection(self.node.port) as client, closing(Speaker(self.node.port)) as speaker:
            for _, values in zip(self.rounds(), self.batches, strict=False):
                self.sent += values
                assert produce_when_led(client, "events", 0, values)[0] == 0
                self.acknowledged.events = len(self.sent)
                group_client.commit(speaker, "readers", {"events": {0: len(self.sent)}})
                self.acknowledged.group_offset = len(self.sent)

    def write_others(self) -> None:
        filler = record_batch([b"x" * 200])
        with Connection(self.node.port) as client:
            for number in self.rounds():
                assert client.produce_batch("table", 0, keyed_batch([(b"%d" % (number % KEYS), b"%d" % number)]))[0] == 0
                self.acknowledged.table[number % KEYS] = number
                assert client.produce_batch("expiring", 0, filler)[0] == 0
                self.acknowledged.expiring = number + 1

    def change_topics(self) -> None:
        with Connection(self.node.port) as client, closing(Speaker(self.node.port)) as speaker:
            for number in self.rounds():
                create(client, "passing")
                produce_when_led(client, "passing", 0, [b"soon gone"])
                assert client.delete_topic("passing") == 0
                until(PATIENCE, "the deletion", lambda: client.metadata(["passing"], create=False)[1]["passing"][0] != 0)
                assert produce_when_led(client, "moving", 0, [b"%d" % number])[0] == 0
                self.acknowledged.moving = number + 1
                target = os.path.join(self.node.folder, ("one", "two")[number % 2])
                speaker.call(ALTER_REPLICA_LOG_DIRS, 2, {"Dirs": [{"Path": target, "Topics": [{"Name": "moving", "Partitions": [0]}]}]})
                self.stopping.wait(0.1)  # the rate of this load

    def transact(self, name: str) -> None:
        """Every third transaction is aborted."""
        with closing(Speaker(self.node.port)) as speaker:
            producer = txn_client.Producer(speaker, name, WRITERS[name])
            group_client.find_coordinator(speaker, name)
            assert producer.begin() == 0
            for number in self.rounds():
                for topic in LEDGERS:
                    assert producer.put(topic, 0, [b"%s %d" % (name.encode(), number)]) == 0
                assert producer.put_offset(name, "events", 0, number) == 0
                assert producer.end(number % 3 != 2) == 0
                if number % 3 != 2:
                    self.acknowledged.transactions[name] = number

    def back_up(self, target: str) -> Acknowledged:
        """Returns what was acknowledged before."""
        before = copy.deepcopy(self.acknowledged)
        command(self.node, "backup", target)
        verified = subprocess.run([self.node.binary, "backup", "--verify", target], capture_output=True, text=True, timeout=PATIENCE)
        assert verified.returncode == 0, verified.stdout + verified.stderr
        return before

    def check_restore(self, backup: str, before: Acknowledged, folder: str) -> int:
        """Restores into `folder`, starts that node and checks it. Returns the number of its events."""
        node = node_in(folder, self.node.binary)
        node.add_settings({"log.retention.check.interval.ms": 600_000})
        command(node, "restore", "--accept-expiry", backup)
        process = node.start()
        try:
            with Connection(node.port) as client, closing(Speaker(node.port)) as speaker:
                events = [record.value for record in read_all(client, "events")]
                assert len(events) >= before.events and events == self.sent[: len(events)], (len(events), before.events)
                assert before.group_offset <= committed_offset(speaker, "readers") <= len(events)
                table = {int(record.key or b""): int(record.value or b"") for record in read_all(client, "table")}
                assert all(table.get(key, -1) >= version for key, version in before.table.items()), (table, before.table)
                assert len(read_all(client, "moving")) >= before.moving
                error, end, _ = fetch_when_ready(client, "expiring", before.expiring)
                assert (error == 0 and end >= before.expiring) or (error == OUT_OF_RANGE and log_start(node, "expiring") > before.expiring)
                check_transactions(speaker, before)
            problems = [line for line in process.output.splitlines() if "suspect" in line or "] ERROR" in line]
            assert not problems, problems
        finally:
            node.kill()
        return len(events)


def log_start(node: Node, topic: str) -> int:
    listed = subprocess.run([node.binary, "get-offsets", "--bootstrap-server", node.bootstrap, "--topic", topic, "--time", "earliest"],
                            capture_output=True, text=True, timeout=PATIENCE, check=True)
    return int(listed.stdout.split(":")[2])


def command(node: Node, verb: str, *arguments: str) -> str:
    done = subprocess.run([node.binary, verb, "-c", node.config, *arguments], capture_output=True, text=True, timeout=PATIENCE)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def check_transactions(speaker: Speaker, before: Acknowledged) -> None:
    """Each is in both ledgers and the offsets or in none, and none stays open once the writers have returned."""
    for name, joins in WRITERS.items():
        assert txn_client.Producer(speaker, name, joins).begin() == 0
    ledgers = [txn_client.read(speaker, topic) for topic in LEDGERS]
    assert all(ledger["stable"] == ledger["end"] for ledger in ledgers), [(ledger["stable"], ledger["end"]) for ledger in ledgers]
    for name in WRITERS:
        first, second = ([int(value.split()[1]) for value in ledger["values"] if value.startswith(name.encode())] for ledger in ledgers)
        last = max(first, default=-1)
        assert first == second == [number for number in range(last + 1) if number % 3 != 2], (name, first[-3:], second[-3:])
        assert before.transactions[name] <= last == committed_offset(speaker, name)
