"""What one seed stands for: inputs, queries, and how the inputs arrive."""

import contextlib
import enum
import random
import shutil
from dataclasses import dataclass

from postgres import Postgres
from services import Platform
from waiting import PATIENCE, until

from .batch import batch_results
from .deployment import BROKER, EXACTLY_ONCE, Deployment
from .inputs import generate_rows, generate_sources, skewed
from .model import Order, Row
from .queries import SHAPES, Alignment, generate_queries

# A killed server stays in its groups until its sessions time out.
SHORT_SESSIONS: dict[str, object] = {"ksql.streams.consumer.session.timeout.ms": 3000, "ksql.streams.consumer.heartbeat.interval.ms": 500}
# Without exactly-once, a session that times out on a busy machine would repeat results.
LONG_SESSIONS: dict[str, object] = {"ksql.streams.consumer.session.timeout.ms": PATIENCE * 1000, "ksql.streams.consumer.heartbeat.interval.ms": 500}
KILLS = 4


class Arrival(enum.Enum):
    BACKLOG = "backlog"  # all records are there before the queries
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


def split(rows: list[Row], parts: int) -> list[list[Row]]:
    return [rows[len(rows) * index // parts : len(rows) * (index + 1) // parts] for index in range(parts)]


class Scenario:
    def __init__(self, seed: int, arrival: Arrival, count: int = len(SHAPES), only: str | None = None, alignment: Alignment = Alignment.RESULTS) -> None:
        """`only` names a query, which then runs with just those that it reads. `alignment` is the most that the server can do."""
        self.seed, self.arrival, self.rng = seed, arrival, random.Random(f"{seed} {arrival.value}")
        rng = self.rng
        self.sources = generate_sources(rng, Order.PARTITION if arrival == Arrival.SKEWED else Order.ALL)
        self.rows = generate_rows(rng, self.sources, rng.choice([600, 600, 900, 1500]))
        if arrival == Arrival.SKEWED:
            self.rows = skewed(rng, self.rows)
        self.servers, self.settings = rng.choice([(1, LONG_SESSIONS), (1, LONG_SESSIONS), (1, EXACTLY_ONCE), (2, EXACTLY_ONCE)])
        if arrival == Arrival.CRASHES:
            self.servers, self.settings = 1, EXACTLY_ONCE | SHORT_SESSIONS
        if arrival == Arrival.LIVE:  # a task that has read all its input is not waited for
            alignment = Alignment.NONE
        elif self.servers > 1:
            alignment = min(alignment, Alignment.REPARTITIONS)
        self.queries = generate_queries(rng, self.sources, count, alignment)
        if only:
            self.queries = {query.name: query for query in self.queries}[only].lineage()
        self.interrupted = 0

    def deploy(self, platform: Platform) -> Deployment:
        return Deployment(platform, self.sources, self.queries, max(row.time for row in self.rows))

    def run(self, binary: str, database: Postgres) -> Outcome:
        with Platform(binary, BROKER) as platform:
            deployment = self.deploy(platform)
            try:
                for _ in range(self.servers):
                    deployment.start_server(self.settings)
                deployment.create_sources()
                feeds = {Arrival.BACKLOG: self.backlog, Arrival.SKEWED: self.rounds, Arrival.CRASHES: self.crashes}
                feeds.get(self.arrival, self.continued)(deployment)
                return self.conclude(deployment, database)
            except Exception as error:
                error.add_note("\n".join([self.title, *[line for server in deployment.servers for line in server.lines if " INFO " not in line][-20:]]))
                raise
            finally:
                deployment.topics.speaker.close()

    @property
    def title(self) -> str:
        return f"--seed {self.seed} --arrival {self.arrival.value}"

    def conclude(self, deployment: Deployment, database: Postgres) -> Outcome:
        expected = batch_results(database, self.sources, self.rows, self.queries)
        deployment.finish()
        deployment.compare(expected)
        sizes = list(map(len, expected.values()))
        return Outcome([f"{self.title} --only {text}" for text in deployment.report()], len(sizes), sizes.count(0), sum(sizes), self.interrupted)

    def begin(self, deployment: Deployment, rows: list[Row]) -> None:
        deployment.topics.write(rows)
        deployment.create_queries()
        deployment.open_push_queries()

    def backlog(self, deployment: Deployment) -> None:
        self.begin(deployment, self.rows + deployment.markers)

    def continued(self, deployment: Deployment) -> None:
        recent = 80
        self.begin(deployment, self.rows[:-recent])
        deployment.settle()
        with deployment.paused() if self.arrival == Arrival.PAUSED else contextlib.nullcontext():
            deployment.topics.write_in_time_order(self.rows[-recent:] + deployment.markers)

    def rounds(self, deployment: Deployment) -> None:
        first, second, third = split(self.rows, 3)
        self.begin(deployment, first)
        for rows in second, third + deployment.markers:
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
        before, names = deployment.topics.ends(), {query.name for query in self.queries}

        def is_reached() -> bool:
            grown = {topic for (topic, index), end in deployment.topics.ends().items() if end > before.get((topic, index), 0) + 1}
            return len(grown & names) >= count or not deployment.unread()

        until(PATIENCE, f"results of {count} queries", is_reached)
