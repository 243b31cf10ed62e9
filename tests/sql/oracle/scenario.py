"""What one seed stands for: inputs, queries, and how the inputs arrive."""

import bisect
import contextlib
import enum
import random
import shutil
from collections.abc import Iterable
from dataclasses import dataclass

from tests.harness.databases.postgres import Postgres
from tests.harness.services import Platform, Service
from tests.harness.waiting import PATIENCE, until

from .batch import batch_results
from .deployment import BROKER, EXACTLY_ONCE, Deployment
from .inputs import generate_rows, generate_sources, skewed
from .model import DAY, Order, Query, Row, writers
from .queries import generate_queries
from .results import Expected, Values
from .shapes import SHAPES

# A killed server stays in its groups until its sessions time out.
SHORT_SESSIONS: dict[str, object] = {"ksql.streams.consumer.session.timeout.ms": 3000, "ksql.streams.consumer.heartbeat.interval.ms": 500}
# Without exactly-once, a session that times out on a busy machine would repeat results.
LONG_SESSIONS: dict[str, object] = {"ksql.streams.consumer.session.timeout.ms": PATIENCE * 1000, "ksql.streams.consumer.heartbeat.interval.ms": 500}
KILLS = 4


class Arrival(enum.Enum):
    BACKLOG = "backlog"  # all records are there before the queries
    STEPWISE = "stepwise"  # the same, and each query is created when those before it have finished
    SHUFFLED = "shuffled"  # they come while the queries are paused, which then resume in any order
    PAUSED = "paused"  # the last ones come while the persistent queries are paused
    LIVE = "live"  # the last ones come while they run, in time order
    SKEWED = "skewed"  # they come in rounds, and the partitions are up to 12 days apart
    CRASHES = "crashes"  # exactly-once; the server is killed while it works, and more come before its restart


@dataclass
class Outcome:
    failures: list[str]
    queries: int
    empty_results: int
    rows: int
    interrupted: int  # how often a kill met a query with unread input


def cut(rows: list[Row], index: int) -> int:
    """Records of the same time stay together."""
    return bisect.bisect_left(rows, rows[index].time, key=lambda row: row.time)


def split(rows: list[Row], parts: int) -> list[list[Row]]:
    starts = [cut(rows, len(rows) * index // parts) for index in range(parts)]
    return [rows[first:end] for first, end in zip(starts, [*starts[1:], len(rows)])]


class Scenario:
    live_rows = 80
    interrupted = 0

    def __init__(self, seed: int, arrival: Arrival, count: int = len(SHAPES), only: str | None = None, keeps_order: bool = True) -> None:
        """`only` names a query, which then runs with just those that it reads. `keeps_order` is false for an earlier release."""
        self.seed, self.arrival, self.rng = seed, arrival, random.Random(f"{seed} {arrival.value}")
        rng = self.rng
        self.sources = generate_sources(self.order, rng.randint(2, 4), has_ties=rng.random() < 0.7, has_time_column=rng.random() < 0.5)
        self.rows = generate_rows(rng, self.sources, rng.choice([600, 600, 900, 1500]), ties_tables=keeps_order)
        self.servers, self.settings = rng.choice([(1, LONG_SESSIONS), (1, LONG_SESSIONS), (1, EXACTLY_ONCE), (2, EXACTLY_ONCE)])
        if arrival == Arrival.CRASHES:
            self.servers, self.settings = 1, EXACTLY_ONCE | SHORT_SESSIONS
        self.queries = generate_queries(rng, self.sources, count, keeps_order)
        if only:
            self.queries = {query.name: query for query in self.queries}[only].lineage()

    @property
    def order(self) -> Order:
        return Order.PARTITION if self.arrival == Arrival.SKEWED else Order.ALL

    def deploy(self, platform: Platform, servers: Iterable[Service] = ()) -> Deployment:
        skew = 12 * DAY * (self.arrival == Arrival.SKEWED)
        return Deployment(platform, self.sources, self.queries, self.rows[-1].time + skew, servers)

    def run(self, binary: str, database: Postgres) -> Outcome:
        with Platform(binary, BROKER) as platform:
            deployment = self.deploy(platform)
            for _ in range(self.servers):
                deployment.start_server(self.settings)
            return self.play(deployment, database)

    def play(self, deployment: Deployment, database: Postgres) -> Outcome:
        try:
            deployment.create_sources()
            deployment.skip_bad_records()
            self.feed(deployment, database)
            return self.conclude(deployment, database)
        except Exception as error:
            error.add_note("\n".join([self.title, *[line for server in deployment.servers for line in server.lines if " INFO " not in line][-20:]]))
            raise
        finally:
            deployment.topics.speaker.close()

    @property
    def title(self) -> str:
        return f"--seed {self.seed} --arrival {self.arrival.value}"

    def expected(self, database: Postgres, rows: list[Row], published: dict[Query, list[Values]] | None = None) -> Expected:
        return {query: [result] for query, result in batch_results(database, self.sources, rows, self.queries, published).items()}

    def conclude(self, deployment: Deployment, database: Postgres) -> Outcome:
        expected = self.expected(database, self.rows)
        deployment.finish()
        deployment.compare(expected)
        sizes = [len(results[0]) for results in expected.values()]
        return Outcome([f"{self.title} --only {text}" for text in deployment.report()], len(sizes), sizes.count(0), sum(sizes), self.interrupted)

    def feed(self, deployment: Deployment, _: Postgres) -> None:
        whole = {Arrival.SKEWED: self.rounds, Arrival.CRASHES: self.crashes, Arrival.PAUSED: self.continued, Arrival.LIVE: self.continued}
        if self.arrival in whole:
            whole[self.arrival](deployment)
        else:
            self.start(deployment, self.rows + deployment.markers)

    def start(self, deployment: Deployment, rows: list[Row]) -> None:
        {Arrival.STEPWISE: self.stepwise, Arrival.SHUFFLED: self.shuffled}.get(self.arrival, self.begin)(deployment, rows)

    def begin(self, deployment: Deployment, rows: list[Row]) -> None:
        deployment.topics.write(rows)
        deployment.create_queries()
        deployment.open_push_queries()

    def stepwise(self, deployment: Deployment, rows: list[Row]) -> None:
        deployment.topics.write(rows)
        for query in writers(self.queries):
            deployment.create_queries([query])
            deployment.settle()
        deployment.open_push_queries()

    def shuffled(self, deployment: Deployment, rows: list[Row]) -> None:
        deployment.create_queries()
        deployment.pause()
        deployment.topics.write(rows)
        deployment.open_push_queries()
        for query in self.rng.sample(list(deployment.ids), len(deployment.ids)):
            deployment.control("RESUME", [query])
            deployment.await_standstill(query)

    def continued(self, deployment: Deployment) -> None:
        first = cut(self.rows, -self.live_rows)
        self.begin(deployment, self.rows[:first])
        deployment.settle()
        self.write_rest(deployment, self.rows[first:])

    def write_rest(self, deployment: Deployment, rows: list[Row]) -> None:
        with deployment.paused() if self.arrival == Arrival.PAUSED else contextlib.nullcontext():
            deployment.topics.write_in_time_order(rows + deployment.markers)

    def rounds(self, deployment: Deployment) -> None:
        sizes = list(map(len, split(self.rows, 3)))
        self.rows = skewed(self.rng, self.rows)
        self.begin(deployment, self.rows[: sizes[0]])
        for rows in self.rows[sizes[0] : -sizes[2]], self.rows[-sizes[2] :] + deployment.markers:
            deployment.settle()
            deployment.topics.write(rows)

    def crashes(self, deployment: Deployment) -> None:
        first, *later = split(self.rows, KILLS + 1)
        later[-1] += deployment.markers
        deployment.topics.write(first)
        deployment.create_queries()
        server, wiped = deployment.servers[0], self.rng.randrange(KILLS)
        for number, rows in enumerate(later):
            self.await_results(deployment, self.rng.randint(1, len(self.queries) // 2 + 1))
            server.kill()
            self.interrupted += len(deployment.unread())
            if number == wiped:
                shutil.rmtree(deployment.state_directory(0))
            deployment.topics.write(rows)
            server.start().wait_ready()
        deployment.open_push_queries()

    def await_results(self, deployment: Deployment, count: int) -> None:
        """Until so many queries have written more, committed or not."""
        before, names = deployment.ends(), {query.name for query in self.queries}

        def is_reached() -> bool:
            grown = {topic for (topic, index), end in deployment.ends().items() if end > before.get((topic, index), 0) + 1}
            return len(grown & names) >= count or all(map(deployment.may_be_held, deployment.unread()))

        until(PATIENCE, f"results of {count} queries", is_reached)
