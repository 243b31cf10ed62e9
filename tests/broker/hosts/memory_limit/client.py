"""What the producers and consumers of a crowd share: a connection to each node, and retries."""

import asyncio
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from typing import TypeVar

from tests.broker.hosts.memory_limit.ledger import Partition
from tests.broker.hosts.memory_limit.link import Link
from tests.broker.hosts.memory_limit.watch import Watch

Result = TypeVar("Result")
BACKOFF_SECONDS = 0.1
# The error codes after which Kafka's clients try again.
RETRIABLE = {3, 5, 6, 7, 14, 15, 16, 19, 20, 51, 74, 75, 78}


class Retry(Exception):
    pass


def accept(error: int, what: str) -> None:
    if error in RETRIABLE:
        raise Retry
    assert error == 0, f"{what} failed with error {error}"


class Client:
    receive_buffer_bytes: int | None = None
    may_be_disconnected = True

    def __init__(self, watch: Watch, uses_tls: bool) -> None:
        self.watch, self.uses_tls = watch, uses_tls
        self.links: dict[int, tuple[Link, float]] = {}  # by node, with the time of connecting
        self.progressed_at = 0.0  # when a batch was last acknowledged or read
        self.disconnections = 0  # that no restart explains

    def close(self) -> None:
        while self.links:
            self.links.popitem()[1][0].close()

    def leader_of(self, partition: Partition) -> int:
        return self.watch.partitions[partition].leader

    @asynccontextmanager
    async def link(self, node: int) -> AsyncIterator[Link]:
        """Raises Retry if the connection fails."""
        if node < 0:
            raise Retry
        cluster, is_new = self.watch.cluster, node not in self.links
        if is_new:
            self.links[node] = Link(self.receive_buffer_bytes), time.monotonic()
        link, connected_at = self.links[node]
        try:
            if is_new:
                await link.connect(*((cluster.tls_ports[node], cluster.tls_context) if self.uses_tls else (cluster.nodes[node].port, None)))
            yield link
        except OSError as problem:
            del self.links[node]
            link.close()
            if self.watch.restarting is None and connected_at > self.watch.settled_at:
                self.disconnections += 1
                assert self.may_be_disconnected, f"node {node} has disconnected a producer: {problem}"
            raise Retry from problem

    @staticmethod
    async def retrying(attempt: Callable[[], Awaitable[Result]]) -> Result:
        while True:
            try:
                return await attempt()
            except Retry:
                await asyncio.sleep(BACKOFF_SECONDS)
