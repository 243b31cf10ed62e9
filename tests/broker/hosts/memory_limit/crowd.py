"""Runs the clients of a load on one event loop, and then reads back all that was acknowledged."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Sequence
from typing import Any, TypeVar

from tests.broker.hosts.memory_limit.batches import records
from tests.broker.hosts.memory_limit.client import Client
from tests.broker.hosts.memory_limit.consumer import Consumer
from tests.broker.hosts.memory_limit.ledger import Partition
from tests.broker.hosts.memory_limit.limited_cluster import LimitedCluster
from tests.broker.hosts.memory_limit.producer import Producer
from tests.broker.hosts.memory_limit.watch import Watch
from tests.harness.waiting import PATIENCE

Member = TypeVar("Member", bound=Client)
FILLING_PRODUCERS = 8


class Crowd:
    def __init__(self, watch: Watch) -> None:
        self.watch, self.cluster = watch, watch.cluster
        self.clients: list[Client] = []
        self.tasks: list[asyncio.Task[None]] = []

    def add(self, kind: Callable[..., Member], *arguments: Any, **options: Any) -> Member:
        client = kind(self.watch, *arguments, **options)
        self.clients.append(client)
        return client

    def start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """If the work fails, so does the load."""
        self.tasks.append(asyncio.create_task(work))
        return self.tasks[-1]

    async def together(self, works: Iterable[Coroutine[Any, Any, None]]) -> None:
        await asyncio.gather(*map(self.start, works))

    async def fill(self, partitions: Sequence[Partition], batches: int, batch_bytes: int) -> None:
        """Writes so many batches to each partition, as a backlog."""

        async def write(producer: Producer, some: Sequence[Partition]) -> None:
            for partition in list(some) * batches:
                await producer.write(partition)

        await self.together(write(self.add(Producer, records(batch_bytes)), partitions[first::FILLING_PRODUCERS]) for first in range(FILLING_PRODUCERS))
        self.watch.waits.clear()

    def last_offsets(self, partitions: Iterable[Partition]) -> dict[Partition, int]:
        return {partition: max(self.watch.ledger.offsets(partition), default=-1) for partition in partitions}

    async def read_back(self) -> None:
        ledger = self.watch.ledger
        for topic in {topic for topic, _ in list(ledger.batches)}:
            expected = {partition: ledger.offsets(partition) for partition in list(ledger.batches) if partition[0] == topic}
            reader = self.add(Consumer, dict.fromkeys(expected, 0), is_read_committed=True)
            await reader.read_through({partition: max(offsets, default=-1) for partition, offsets in expected.items()})
            assert reader.acknowledged_batches >= sum(map(len, expected.values())), f"acknowledged batches of {topic} are missing"

    async def supervise(self, work: Coroutine[Any, Any, None]) -> None:
        """Ends with the work, with the first failure, or when no client makes progress. Then ends all clients."""
        began, main = time.monotonic(), self.start(work)
        try:
            while True:
                await asyncio.wait([main], timeout=0.1)
                self.watch.check()
                for task in self.tasks:
                    if task.done() and not task.cancelled():
                        task.result()
                if main.done():
                    return
                last = max((client.progressed_at for client in self.clients), default=0)
                assert time.monotonic() < max(began, last) + PATIENCE, f"no client has made progress for {PATIENCE} s"
                assert time.monotonic() < began + 10 * PATIENCE, f"the load has not ended within {10 * PATIENCE} s"
        except BaseException:
            self.watch.ending.set()  # and with it a restart that is under way
            raise
        finally:
            for task in self.tasks:
                task.cancel()
            await asyncio.gather(*self.tasks, return_exceptions=True)
            self.tasks.clear()
            for client in self.clients:
                client.close()


def run(cluster: LimitedCluster, load: Callable[[Crowd], Awaitable[None]]) -> str:
    """Starts the cluster, and returns the figures of the load."""

    async def main(crowd: Crowd) -> str:
        await crowd.supervise(load(crowd))
        figures = await asyncio.to_thread(crowd.watch.figures)
        disconnections = sum(client.disconnections for client in crowd.clients)
        await crowd.supervise(crowd.read_back())
        return figures + (f"; {disconnections} disconnections" if disconnections else "")

    with cluster, Watch(cluster) as watch:
        return asyncio.run(main(Crowd(watch)))
