"""Runs queries on a broker and SQL servers, waits until they have processed all input, and compares their results."""

import contextlib
import json
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, TypeVar

from node import Settings
from services import Platform, Service
from waiting import PATIENCE, until

from .model import DAY, LAST_MARKER, MARKER, START, Query, Row, Source, markers
from .results import PushQuery, Values, change_of, difference, final_rows
from .topics import Offsets, Topics

# The input is old, and must not expire.
BROKER = {"log.retention.check.interval.ms": DAY, "log.initial.task.delay.ms": DAY, "group.min.session.timeout.ms": 1000,
          "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
EARLIEST = {"auto.offset.reset": "earliest"}
EXACTLY_ONCE: dict[str, object] = {"ksql.streams.processing.guarantee": "exactly_once_v2"}
LOOKUPS = 5
POLL_SECONDS = 0.15

Work = TypeVar("Work")


def await_none(remaining: Callable[[], Work]) -> Work:
    """Returns when nothing remains, or with what has not changed for PATIENCE."""
    last, since = remaining(), time.monotonic()
    while last and time.monotonic() - since < PATIENCE:
        time.sleep(POLL_SECONDS)
        before, last = last, remaining()
        since = since if last == before else time.monotonic()
    return last


class Deployment:
    def __init__(self, platform: Platform, sources: list[Source], queries: list[Query], end_time: int) -> None:
        """No data is newer than `end_time`."""
        self.platform, self.sources, self.queries = platform, sources, queries
        self.topics = Topics(int(platform.bootstrap.rpartition(":")[2]))
        self.servers: list[Service] = []
        self.groups: dict[Query, str] = {}
        self.pushes: list[PushQuery] = []
        self.problems: list[tuple[Query, str]] = []
        # So many reach every partition, also after a repartition.
        self.marker_keys = [f"{MARKER}{number}" for number in range(12 * max(source.partitions for source in sources))]
        changing = [source for source in sources if not source.is_constant]
        self.markers: list[Row] = markers(changing, self.marker_keys, end_time + 2 * DAY)
        self.last_markers: list[Row] = markers(changing, [LAST_MARKER], end_time + 6 * DAY)

    def state_directory(self, index: int) -> Path:
        return Path(self.platform.folder, f"state{index}")

    def start_server(self, settings: Settings) -> None:
        own = {"ksql.streams.state.dir": self.state_directory(len(self.servers)), "ksql.streams.commit.interval.ms": 200}
        self.servers.append(self.platform.start("sql-server", {**own, **settings}))

    def execute(self, text: str, properties: dict[str, str] | None = None, server: int = 0) -> Any:
        response = self.servers[server].post("/ksql", {"ksql": text, "streamsProperties": properties or {}})
        assert response.status == 200, f"{text}: {response}"
        return response.json()

    def descriptions(self, server: int = 0) -> dict[str, Any]:
        """By the name of the result."""
        found = self.execute("SHOW QUERIES EXTENDED;", server=server)[0]["queryDescriptions"]
        return {each["sinks"][0].lower(): each for each in found if each["sinks"]}

    def create_sources(self) -> None:
        self.topics.create(self.sources)
        self.topics.write(markers([source for source in self.sources if source.is_constant], [*self.marker_keys, LAST_MARKER], START - DAY))
        self.execute("".join(source.statement for source in self.sources))

    def create_queries(self) -> None:
        for query in self.queries:
            self.execute(query.statement, EARLIEST | query.properties)
        described = self.descriptions()
        self.groups = {query: described[query.name]["consumerGroupId"] for query in self.queries}

    def await_all(self, what: str, condition: Callable[[Any], bool]) -> None:
        """For the description of each query on each server."""
        for server in range(len(self.servers)):
            until(PATIENCE, what, lambda: sum(map(condition, self.descriptions(server).values())) == len(self.queries))

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        """Every server has tasks of each query by then."""
        self.await_all("tasks on each server", lambda query: query["phase"] == "RUNNING" and bool(query["tasksMetadata"]))
        self.execute("PAUSE ALL;")
        self.await_all("the pause", lambda query: query["phase"] == "PAUSED")
        yield
        self.execute("RESUME ALL;")

    def open_push_queries(self) -> None:
        self.pushes = [PushQuery(self.servers[index % len(self.servers)], query, EARLIEST | query.properties)
                       for index, query in enumerate(self.queries)]

    def unread(self) -> dict[Query, Offsets]:
        """For each query that has work left, its inputs with the number of records after its committed offset.

        A query commits after it has written its results, and the ends are listed after the commits. So if none has work left, all
        results are complete."""
        committed = self.topics.committed(self.groups.values())
        ends = self.topics.ends()
        found = {}
        for query, group in self.groups.items():
            names = {each.name for each in query.inputs}
            lags = {(topic, index): end - max(committed[group].get((topic, index), 0), 0) for (topic, index), end in ends.items()
                    if topic in names or (topic.startswith(f"{group}-") and topic.endswith("-repartition"))}
            if any(lags.values()):
                found[query] = {place: lag for place, lag in lags.items() if lag}
        return found

    def has_open_transactions(self) -> bool:
        return self.topics.ends(is_committed=True) != self.topics.ends()

    def settle(self) -> None:
        if stalled := await_none(self.unread):
            described = self.descriptions()
            raise AssertionError("\n".join(f"{query.statement}\n  has stalled in the phase {described[query.name].get('phase')} before {lags}: "
                                           f"{described[query.name].get('lastError')}" for query, lags in stalled.items()))
        # A transaction's offsets can be visible before its records.
        until(PATIENCE, "the end of all transactions", lambda: not self.has_open_transactions())

    def await_markers(self, keys: list[str]) -> None:
        def missing() -> dict[PushQuery, tuple[int, set[str]]]:
            return {push: (len(push.changes), left) for push in self.pushes if push.reader.is_alive() and (left := set(keys) - push.markers)}

        self.problems += [(push.query, f"push query: {len(left)} of {len(keys)} markers did not arrive") for push, (_, left) in await_none(missing).items()]

    def finish(self) -> None:
        """Call it after `markers` were written. The last marker comes after anything that a cache emitted together with those."""
        self.settle()
        self.await_markers(self.marker_keys)
        # Live records could overtake each other in a repartition, and an outer join would then give rows without a label.
        closing_time = self.last_markers[-1].time
        for is_closing in False, True:
            self.topics.write_in_time_order([row for row in self.last_markers if (row.time == closing_time) == is_closing])
            self.settle()
        self.await_markers([LAST_MARKER])
        for push in self.pushes:
            push.close()
        self.problems += [(push.query, f"push query: {push.error}") for push in self.pushes if push.error]

    def pull(self, server: Service, query: Query, where: str = "") -> list[Values]:
        columns = ", ".join(column.name for column in query.columns)
        response = server.post("/query-stream", {"sql": f"SELECT {columns} FROM {query.name}{where};"})
        rows = [json.loads(line) for line in response.text.splitlines()[1:]]
        assert response.status == 200 and all(isinstance(row, list) for row in rows), f"{query.statement}: {response}"
        return rows

    def compare(self, expected: dict[Query, list[Values]]) -> None:
        def check(query: Query, what: str, wanted: list[Values], found: list[Values]) -> None:
            if text := difference(query, wanted, found):
                self.problems.append((query, f"{what}: {text}"))

        ends = self.topics.ends(is_committed=True)
        for query, rows in expected.items():
            changes = (change_of(query, index, record) for (topic, index), end in ends.items() if topic == query.name
                       for record in self.topics.read(topic, index, end))
            check(query, "persistent query", rows, final_rows(query, changes))
            for server in self.servers if query.is_table and query.keeps_rows else []:
                check(query, "pull query", rows, self.pull(server, query))
                if query.key_width == 1:
                    keys = ["absent", *sorted({str(row[0]) for row in rows})[:LOOKUPS]]
                    where = f" WHERE {query.columns[0].name} IN ({', '.join(map(repr, keys))})"
                    check(query, f"pull query{where}", [row for row in rows if row[0] in keys], self.pull(server, query, where))
        for push in self.pushes:
            check(push.query, "push query", expected[push.query], final_rows(push.query, push.changes))

    def report(self) -> list[str]:
        """For each query that is wrong although its inputs are right: what reproduces it, and the differences."""
        wrong = dict.fromkeys(query for query, _ in self.problems)
        wrong_topics = {query for query, text in self.problems if text.startswith("persistent")}
        texts = []
        for query in (each for each in wrong if wrong_topics.isdisjoint(each.lineage()[:-1])):
            sources = dict.fromkeys(read for each in query.lineage() for read in each.inputs if isinstance(read, Source))
            texts.append("\n".join([f"{query.name}:", *(f"  {each.statement}" for each in sources),
                                    *(f"  {each.statement} -- {each.properties}" for each in query.lineage()), f"  PostgreSQL: {query.batch};",
                                    *(f"  {text}" for each, text in self.problems if each is query)]))
        return texts
