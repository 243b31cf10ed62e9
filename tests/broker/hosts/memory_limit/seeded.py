"""A crowd that a seed draws. The seed repeats the choices, but not the timing.

Node 1 alone holds a backlog that may exceed its memory. All nodes hold the live topic. Ordinary clients write and read that topic, and must
make progress among the others, also after the restarts."""

import asyncio
import itertools
import random
import signal
import time
from dataclasses import dataclass
from typing import Self

from tests.broker.hosts.memory_limit.batches import CODECS, records
from tests.broker.hosts.memory_limit.client import Client
from tests.broker.hosts.memory_limit.consumer import JAVA_RECEIVE_BUFFER_BYTES, PARTITION_BYTES, Consumer
from tests.broker.hosts.memory_limit.crowd import Crowd, run
from tests.broker.hosts.memory_limit.ledger import Partition
from tests.broker.hosts.memory_limit.limited_cluster import LimitedCluster
from tests.broker.hosts.memory_limit.options import MIB, Options
from tests.broker.hosts.memory_limit.producer import Producer
from tests.harness.security.certificates import EC
from tests.harness.waiting import PATIENCE

PHASE_SECONDS = 2  # at least, before and after each restart
LAGGING_BYTES_PER_SECOND = 300_000_000  # of all lagging consumers together, once their responses have begun
# The least and the most clients of each kind.
KINDS = {
    "ordinary producers": (2, 20),
    "transactional producers": (0, 6),
    "ordinary consumers": (2, 20),
    "new producers": (0, 200),
    "slow producers": (0, 40),
    "stalled producers": (0, 10),
    "lagging consumers": (0, 100),
    "slow consumers": (0, 60),
    "stalled consumers": (0, 400),
}


@dataclass(frozen=True)
class Plan:
    limit_mib: int
    nodes: int
    cores: int
    has_io_uring: bool
    tls_share: float
    live_partitions: int
    backlog_partitions: int
    backlog_mib: int
    backlog_batch_bytes: int
    clients: dict[str, int]
    restarts: tuple[tuple[int, signal.Signals], ...]

    @classmethod
    def draw(cls, chance: random.Random) -> Self:
        limit_mib, nodes = chance.choice((256, 256, 256, 384, 512, 512, 768, 1024)), chance.choice((1, 3, 3))
        restarts = [(chance.choice((1, chance.randint(1, nodes))), chance.choice((signal.SIGTERM, signal.SIGKILL))) for _ in range(chance.choice((0, 1, 1, 2)))]
        return cls(limit_mib, nodes, cores=chance.choice((1, 1, 2, 4)), has_io_uring=chance.random() < 0.5, tls_share=chance.choice((0, 0, 0.3, 1)),
                   live_partitions=chance.choice((3, 12, 60, 200)), backlog_partitions=chance.choice((8, 48, 400)),
                   backlog_mib=int(limit_mib * chance.choice((0.1, 0.5, 1.25))), backlog_batch_bytes=chance.choice((50_000, 200_000, 1_000_000)),
                   clients={kind: chance.choice((least, chance.randint(least, most), most)) for kind, (least, most) in KINDS.items()},
                   restarts=tuple(restarts))

    def __str__(self) -> str:
        restarts = "".join(f", {'a kill' if how == signal.SIGKILL else 'a restart'} of node {node}" for node, how in self.restarts)
        clients = ", ".join(f"{count} {kind}" for kind, count in self.clients.items() if count)
        return (f"{self.nodes} x {self.limit_mib} MiB, {self.cores} cores, {'' if self.has_io_uring else 'no '}io_uring, {self.tls_share:.0%} TLS, "
                f"{self.live_partitions} live partitions, {self.backlog_mib} MiB in {self.backlog_partitions} others{restarts}; {clients}")


class SeededLoad:
    def __init__(self, crowd: Crowd, options: Options, plan: Plan, chance: random.Random) -> None:
        self.crowd, self.options, self.plan, self.chance = crowd, options, plan, chance
        self.ordinary: list[Client] = []
        self.slow_producers: list[Producer] = []
        self.writes: list[asyncio.Task[None]] = []  # which end by themselves, so that no transaction stays open
        self.is_ending = False
        leaders = [chance.choice((1, chance.randint(1, plan.nodes))) for _ in range(plan.live_partitions)]
        self.live = crowd.watch.create_topic("live", [crowd.cluster.replicas_led_by(leader) for leader in leaders])
        self.backlog = crowd.watch.create_topic("backlog", [[1]] * plan.backlog_partitions)

    def each(self, kind: str) -> range:
        return self.options.clients(self.plan.clients[kind])

    def some(self, partitions: list[Partition], most: int) -> list[Partition]:
        return self.chance.sample(partitions, min(len(partitions), self.chance.choice((2, most // 4, most))))

    def producer(self, sizes: tuple[int, ...], codecs: tuple[str, ...] = CODECS, **options: object) -> Producer:
        batch = records(self.chance.choice(sizes), self.chance.choice(codecs))
        return self.crowd.add(Producer, batch, uses_tls=self.chance.random() < self.plan.tls_share, **options)

    def consumer(self, positions: dict[Partition, int], **options: object) -> Consumer:
        chance = self.chance
        consumer = self.crowd.add(Consumer, positions, uses_tls=chance.random() < self.plan.tls_share, is_read_committed=chance.random() < 0.5,
                                  receive_buffer_bytes=chance.choice((None, JAVA_RECEIVE_BUFFER_BYTES)),
                                  partition_bytes=chance.choice((PARTITION_BYTES, PARTITION_BYTES, 10 * MIB)), **options)
        self.crowd.start(consumer.read_for_ever())
        return consumer

    def place_in_backlog(self) -> dict[Partition, int]:
        share, ledger = self.chance.choice((0, self.chance.random())), self.crowd.watch.ledger
        return {partition: (offsets := ledger.offsets(partition))[int(share * len(offsets))] for partition in self.some(self.backlog, 400)}

    async def write(self, producer: Producer, partitions: list[Partition], is_idempotent: bool) -> None:
        if is_idempotent:
            await producer.become_idempotent()
        for partition in itertools.takewhile(lambda _: not self.is_ending, itertools.cycle(partitions)):
            await producer.write(partition)
            await asyncio.sleep(0.2)

    async def transact(self, producer: Producer, partitions: list[Partition], outcomes: list[bool]) -> None:
        for commits in itertools.takewhile(lambda _: not self.is_ending, itertools.cycle(outcomes)):
            await producer.transact(partitions, commits)
            await asyncio.sleep(0.2)

    def start_ordinary_clients(self) -> None:
        written = []
        for _ in self.each("ordinary producers"):
            self.ordinary.append(producer := self.producer((100, 16_000, 16_000, 100_000)))
            written.append(self.some(self.live, 40))
            self.writes.append(self.crowd.start(self.write(producer, written[-1], self.chance.random() < 0.7)))
        for number in self.each("transactional producers"):
            self.ordinary.append(producer := self.producer((100, 16_000, 100_000), transactional_id=f"crowd-{number}"))
            outcomes = [self.chance.random() < 0.7 for _ in range(8)]
            self.writes.append(self.crowd.start(self.transact(producer, self.some(self.live, 4), outcomes)))
        for _ in self.each("ordinary consumers"):
            self.ordinary.append(self.consumer(dict.fromkeys(self.chance.choice(written), 0)))

    def start_slow_producers(self) -> None:
        for _ in self.each("slow producers"):
            self.slow_producers.append(self.producer((200_000, 1_000_000), bytes_per_second=self.chance.choice((100_000, 500_000))))
            self.writes.append(self.crowd.start(self.write(self.slow_producers[-1], self.some(self.live, 4), False)))
        for _ in self.each("stalled producers"):
            self.crowd.start(self.producer((1_000_000,)).stall(self.chance.choice(self.live)))

    async def phase(self) -> None:
        """The clients that come all at once. Those of the phase before have lost their connections, or stay."""
        phases, chance = len(self.plan.restarts) + 1, self.chance
        lagging = self.each("lagging consumers")
        for _ in lagging[::phases]:
            self.consumer(self.place_in_backlog(), bytes_per_second=LAGGING_BYTES_PER_SECOND // len(lagging))
        for _ in self.each("slow consumers")[::phases]:
            self.consumer(self.place_in_backlog(), bytes_per_second=chance.choice((100_000, 1_000_000)))
        for _ in self.each("stalled consumers")[::phases]:
            self.consumer(self.place_in_backlog(), pause_seconds=chance.choice((1, 5, 60)), pauses=1000)
        for _ in self.each("new producers")[::phases]:
            producer = self.producer((1_000_000,), ("none", "none", chance.choice(CODECS)))
            self.writes.append(self.crowd.start(producer.write(chance.choice(self.live))))
        await asyncio.sleep(PHASE_SECONDS)
        since = time.monotonic()
        while waiting := [type(client).__name__.lower() for client in self.ordinary if client.progressed_at < since]:
            assert time.monotonic() < since + PATIENCE, f"an ordinary {waiting[0]} and {len(waiting) - 1} others made no progress for {PATIENCE} s"
            await asyncio.sleep(0.1)

    async def run(self) -> None:
        plan = self.plan
        batch_bytes = min(plan.backlog_batch_bytes, plan.backlog_mib * MIB // plan.backlog_partitions)
        await self.crowd.fill(self.backlog, plan.backlog_mib * MIB // plan.backlog_partitions // batch_bytes, batch_bytes)
        self.start_ordinary_clients()
        self.start_slow_producers()
        await self.phase()
        for node, how in plan.restarts:
            await asyncio.to_thread(self.crowd.watch.restart, node, how)
            await self.phase()
        self.is_ending = True
        for producer in self.slow_producers:
            producer.bytes_per_second = None
        await asyncio.gather(*self.writes)


def plan_of(seed: int) -> Plan:
    return Plan.draw(random.Random(seed))


def seeded_crowd(options: Options, plan: Plan, seed: int) -> str:
    """The seed draws what the plan leaves open."""
    settings = {"highwater.cores": plan.cores, "transaction.state.log.num.partitions": 6}
    cluster = LimitedCluster(options, plan.nodes, plan.limit_mib, settings, has_io_uring=plan.has_io_uring, tls_key=EC if plan.tls_share > 0 else None)
    return run(cluster, lambda crowd: SeededLoad(crowd, options, plan, random.Random(f"clients {seed}")).run())
