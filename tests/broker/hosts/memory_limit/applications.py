"""Three nodes, each in 512 MiB and without io_uring, hold four copies of Debian's package index in ten topics of 100 partitions. 300 applications
of Java, librdkafka and kafkajs write more of it, run transactions, read and commit, catch up and stall, through a rolling restart and a kill.

Beyond the checks of every crowd: each writer goes on after the last restart, no aborted record is visible, and each group reads and commits all."""

import asyncio
import itertools
import signal
import subprocess
import time
from collections import Counter
from collections.abc import Callable
from contextlib import closing
from dataclasses import dataclass, field
from pathlib import Path

from tests.broker.hosts.memory_limit.batches import Records
from tests.broker.hosts.memory_limit.client import Client
from tests.broker.hosts.memory_limit.crowd import FILLING_PRODUCERS, Crowd, run
from tests.broker.hosts.memory_limit.ledger import Partition
from tests.broker.hosts.memory_limit.library_host import COMMANDS, LibraryHost
from tests.broker.hosts.memory_limit.limited_cluster import LimitedCluster
from tests.broker.hosts.memory_limit.options import Options
from tests.broker.hosts.memory_limit.producer import Producer
from tests.harness import corpus
from tests.harness.waiting import PATIENCE
from tests.harness.wire.group_client import FETCH, FIND_COORDINATOR, Speaker
from tests.harness.wire.kafka_wire import record_batch
from tests.harness.wire.keyed_records import HEADER_BYTES

TOPICS, PARTITIONS, COPIES = [f"packages-{number}" for number in range(10)], 100, 4
# Of each library.
PRODUCERS, TRANSACTORS, GROUPS, MEMBERS, LATE_CONSUMERS, STALLED_CONSUMERS = 30, 10, 10, 4, 10, 10
RESTARTS = ((1, signal.SIGTERM), (2, signal.SIGTERM), (3, signal.SIGTERM), (1, signal.SIGKILL))
PHASE_SECONDS = 25  # before and after each restart
STALL_SECONDS = 15
DONE_SECONDS = PATIENCE - 10  # before the crowd's own deadline, whose message names no application
RECORDS_PER_SECOND = 3  # of a writer


@dataclass
class Writer:
    host: LibraryHost
    name: str
    is_transactional: bool
    keys: set[int] = field(default_factory=set)  # that it was told to write

    def unanswered(self) -> set[int]:
        return self.keys.difference(*(self.host.reported(outcome, self.name) for outcome in ("written", "aborted", "failed", "skipped")))


@dataclass
class Group:
    host: LibraryHost
    name: str
    topic: str
    size: int = 1

    @property
    def members(self) -> list[str]:
        return [f"{self.name}-{number}" for number in range(self.size)]

    def start(self) -> None:
        for member in self.members:
            self.host.tell("consumer", member, self.topic, self.name)


def committed_offsets(cluster: LimitedCluster, group: str) -> dict[int, int]:
    with closing(Speaker(cluster.nodes[1].port)) as speaker:
        coordinator = speaker.call(FIND_COORDINATOR, 2, {"Key": group, "KeyType": 0})["NodeId"]
    with closing(Speaker(cluster.nodes[coordinator].port)) as speaker:
        topics = speaker.call(FETCH, 5, {"GroupId": group, "Topics": None})["Topics"]
    return {each["PartitionIndex"]: each["CommittedOffset"] for topic in topics for each in topic["Partitions"]}


class Applications:
    def __init__(self, options: Options) -> None:
        self.options = options
        self.commands = {library: command() for library, command in COMMANDS.items()}
        self.entries = [each.partition(corpus.FIELD_END)[2] for each in Path(corpus.build(options.folder).path).read_bytes().split(corpus.RECORD_END)[:-1]]
        assert len(self.entries) >= len(TOPICS) * PARTITIONS, "the package index is empty; run apt-get update"
        self.entries_file = Path(options.folder, "entries")
        self.entries_file.write_bytes(corpus.RECORD_END.join(self.entries))
        self.hosts: list[LibraryHost] = []
        self.stalled_hosts: list[LibraryHost] = []
        self.writers: list[Writer] = []
        self.groups: list[Group] = []
        self.late_groups: list[Group] = []
        self.next_key = 0
        self.figures = ""
        self.began = time.monotonic()

    def announce(self, step: str) -> None:
        print(f"     applications, after {time.monotonic() - self.began:.0f} s: {step}", flush=True)

    async def load_index(self, crowd: Crowd, partitions: list[Partition]) -> None:
        """Without keys."""

        async def write(first: int) -> None:
            producer = crowd.add(Producer, None)
            for number in range(first, len(partitions), FILLING_PRODUCERS):
                values = self.entries[number::len(partitions)]
                producer.records = Records("none", len(values), record_batch(values)[HEADER_BYTES:])
                for _ in range(COPIES):
                    await producer.write(partitions[number])

        await crowd.together(map(write, range(FILLING_PRODUCERS)))
        crowd.watch.waits.clear()

    def start_library(self, crowd: Crowd, library: str) -> None:
        host, stalled = (crowd.add(LibraryHost, name, self.commands[library], self.entries_file) for name in (library, f"{library}-stalled"))
        self.hosts += [host, stalled]
        self.stalled_hosts.append(stalled)
        each = self.options.clients
        for role, count in (("producer", PRODUCERS), ("transactor", TRANSACTORS)):
            for number in each(count):
                self.writers.append(Writer(host, f"{library}-{role}-{number}", role == "transactor"))
                host.tell(role, self.writers[-1].name, TOPICS[number % len(TOPICS)])
        early = [Group(host, f"{library}-group-{number}", TOPICS[number % len(TOPICS)], MEMBERS) for number in each(GROUPS)]
        early += [Group(stalled, f"{library}-stalled-{number}", TOPICS[number % len(TOPICS)]) for number in each(STALLED_CONSUMERS)]
        for group in early:
            group.start()
        self.groups += early
        self.late_groups += [Group(host, f"{library}-late-{number}", TOPICS[number % len(TOPICS)]) for number in each(LATE_CONSUMERS)]

    async def pace_writers(self) -> None:
        """A transactor aborts one transaction in five. A writer that lags is not told more."""
        for turn in itertools.count():
            for writer in self.writers:
                await asyncio.sleep(1 / len(self.writers))
                if len(writer.unanswered()) < 5 * RECORDS_PER_SECOND:
                    keys = range(self.next_key, self.next_key + RECORDS_PER_SECOND)
                    self.next_key = keys.stop
                    writer.keys.update(keys)
                    writer.host.tell("write" if not writer.is_transactional else "abort" if turn % 5 == 4 else "commit", writer.name, *keys)

    async def stall(self, host: LibraryHost) -> None:
        """Stops the process whenever it has read something, so that further responses are under way."""
        try:
            while True:
                since = time.monotonic()
                while host.progressed_at < since:
                    host.check()
                    await asyncio.sleep(0.05)
                host.process.send_signal(signal.SIGSTOP)
                await asyncio.sleep(STALL_SECONDS)
                host.process.send_signal(signal.SIGCONT)
                await asyncio.sleep(0.5)
        finally:
            host.process.send_signal(signal.SIGCONT)

    async def await_all(self, what: str, items: list, is_done: Callable[..., object]) -> None:
        """Fails if none of the remaining items gets done in time."""
        deadline = time.monotonic() + DONE_SECONDS
        while items:
            for host in self.hosts:
                host.check()
            left = await asyncio.to_thread(list, itertools.filterfalse(is_done, items))
            deadline, items = deadline if len(left) == len(items) else time.monotonic() + DONE_SECONDS, left
            assert time.monotonic() < deadline, f"{', '.join(each.name for each in items[:5])} ({len(items)} in all) did not {what}"
            await asyncio.sleep(1 if items else 0)

    async def await_writes(self) -> None:
        first = self.next_key
        await self.await_all("write", self.writers, lambda writer: max(writer.host.reported("written", writer.name), default=-1) >= first)

    def read_topic(self, reader: Client, topic: str) -> tuple[set[int], dict[int, int]]:
        """With kcat and read_committed: the keys, and the last offset of each partition."""
        command = ["kcat", "-C", "-e", "-q", "-b", reader.watch.cluster.nodes[1].bootstrap, "-t", topic, "-f", f"%p %o %k %s{corpus.RECORD_END.decode()}"]
        keys, last_offsets = set(), {}
        for record in subprocess.run(command, check=True, capture_output=True, timeout=PATIENCE).stdout.split(corpus.RECORD_END)[:-1]:
            partition, offset, key, value = record.split(b" ", 3)
            last_offsets[int(partition)] = int(offset)
            if key:
                assert value == self.entries[int(key) % len(self.entries)], f"the record {key} has another value"
                keys.add(int(key))
        reader.progressed_at = time.monotonic()
        return keys, last_offsets

    def reported(self, event: str) -> set[int]:
        return set().union(*(host.reported(event) for host in self.hosts))

    async def verify(self, crowd: Crowd) -> None:
        cluster, reader = crowd.cluster, crowd.add(Client, uses_tls=False)
        topics = {topic: await asyncio.to_thread(self.read_topic, reader, topic) for topic in TOPICS}
        stored = set().union(*(keys for keys, _ in topics.values()))
        lost = {host.name: len(missing) for host in self.hosts if (missing := host.reported("written") - stored)}
        assert not lost, f"acknowledged records are missing: {lost}"
        assert not (shown := self.reported("aborted") & stored), f"{len(shown)} aborted records are visible"

        def has_finished(group: Group) -> bool:
            keys, last_offsets = topics[group.topic]
            committed = committed_offsets(cluster, group.name)
            return keys <= group.host.reported("read", *group.members) and all(committed.get(index, -1) > last for index, last in last_offsets.items())

        self.announce("the records are read back")
        await self.await_all("read and commit all records", self.groups, has_finished)
        errors = sum((Counter({f"{host.name}: {text}": count for text, count in host.errors.items()}) for host in self.hosts), Counter())
        self.figures = (f"{len(self.writers) + sum(group.size for group in self.groups)} applications; all {len(self.reported('written'))} acknowledged "
                        f"records read back; kafkajs lost {len(self.reported('skipped') - stored)} that it reported as sent without an acknowledgement; "
                        f"{len(self.reported('failed'))} failed" + "".join(f"\n       {count} x {text}" for text, count in errors.most_common()))

    async def load(self, crowd: Crowd) -> None:
        partitions = [each for topic in TOPICS for each in crowd.watch.create_topic(topic, crowd.cluster.spread(PARTITIONS))]
        await self.load_index(crowd, partitions)
        self.announce("the index is loaded")
        for library in self.commands:
            self.start_library(crowd, library)
        background = [crowd.start(self.pace_writers()), *(crowd.start(self.stall(host)) for host in self.stalled_hosts)]
        phase_seconds = PHASE_SECONDS * min(1, self.options.factor)
        await asyncio.gather(asyncio.sleep(phase_seconds), self.await_writes())
        for number, (node, how) in enumerate(RESTARTS):
            self.announce(f"node {node} gets {how.name}")
            await asyncio.to_thread(crowd.watch.restart, node, how)
            self.announce(f"node {node} leads again")
            for group in self.late_groups[number::len(RESTARTS)]:
                group.start()
                self.groups.append(group)
            await asyncio.gather(asyncio.sleep(phase_seconds), self.await_writes())
        for task in background:
            task.cancel()
        await self.await_all("report every outcome", self.writers, lambda writer: not writer.unanswered())
        self.announce("the writers have ended")
        await self.verify(crowd)


def applications(options: Options) -> str:
    scenario = Applications(options)
    return f"{run(LimitedCluster(options, 3, 512, has_io_uring=False), scenario.load)}; {scenario.figures}"
