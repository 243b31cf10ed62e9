"""Runs queries on a broker and SQL servers, waits until they have processed all input, and compares their results."""

import contextlib
import json
import re
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any, TypeVar

from tests.harness.node import Settings
from tests.harness.services import Platform, Service
from tests.harness.waiting import PATIENCE, until

from .model import DAY, LAST_MARKER, MARKER, START, Query, Row, Source, markers, writers
from .results import Change, Expected, PushQuery, Values, change_of, difference, final_rows, is_marker
from .topics import Offsets, Topics

# The input is old, and must not expire.
BROKER = {"log.retention.check.interval.ms": DAY, "log.initial.task.delay.ms": DAY, "log.cleaner.enable": "false", "group.min.session.timeout.ms": 1000,
          "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}
EARLIEST = {"auto.offset.reset": "earliest"}
EXACTLY_ONCE: dict[str, object] = {"ksql.streams.processing.guarantee": "exactly_once_v2"}
LOOKUPS = 5
POLL_SECONDS = 0.15
EVENT_TIME_DELAYS = {"FINAL_WINDOW", "NO_PARTNER", "SORTING", "OPEN_WINDOWS"}

# A server runs one change at a time, and refuses one that has waited for long.
CHANGES = threading.Lock()

Work = TypeVar("Work")


def await_none(remaining: Callable[[], Work]) -> Work:
    """Returns when nothing remains, or with what has not changed for PATIENCE."""
    begun = time.monotonic()
    last, since = remaining(), time.monotonic()
    while last and time.monotonic() - since < PATIENCE:
        # On a busy machine, the polls of many chains must leave the CPU to the servers.
        time.sleep(min(max(POLL_SECONDS, (time.monotonic() - begun) / 3), 3))
        before, last = last, remaining()
        since = since if last == before else time.monotonic()
    return last


class Deployment:
    def __init__(self, platform: Platform, sources: list[Source], queries: list[Query], end_time: int, servers: Iterable[Service] = ()) -> None:
        """No data is newer than `end_time`. Other deployments may use the same broker and `servers`."""
        self.platform, self.sources, self.queries = platform, sources, [query for query in queries if not query.is_inlined]
        self.topics = Topics(int(platform.bootstrap.rpartition(":")[2]))
        self.servers = list(servers)
        self.ids: dict[Query, str] = {}
        self.groups: dict[Query, str] = {}
        self.inputs: dict[Query, set[str]] = {}  # a lookup may read the sources of a table instead of its topic
        self.delayed: set[Query] = set()  # EXPLAIN says that they wait for event time
        self.partition_counts = {each.name: each.partitions for each in (*sources, *self.queries)}
        self.listed: set[Query] = set()  # their repartition topics are in partition_counts
        self.pushes: list[PushQuery] = []
        self.problems: list[tuple[Query, str]] = []
        # So many reach every partition, also after a repartition.
        self.marker_keys = [f"{MARKER}{number}" for number in range(12 * max(source.partitions for source in sources))]
        changing = [source for source in sources if not source.is_constant]
        sorting = {query for query in queries if not query.window and (query.is_table or "ROW_NUMBER" in query.select)
                   and any(each.holds_rows for each in query.lineage())}
        sorts = max((len(sorting.intersection(query.lineage())) for query in queries), default=0)
        self.markers: list[Row] = markers(changing, self.marker_keys, end_time + 2 * DAY, sorts)
        # An open window in any partition may hold the readers of a query back.
        self.last_markers: list[Row] = markers(changing, [LAST_MARKER], end_time + 6 * DAY, sorts)
        self.last_markers += [row for row in markers(changing, self.marker_keys, end_time + 6 * DAY, sorts) if row.time >= end_time + 8 * DAY]
        self.last_markers.sort(key=lambda row: row.time)

    def state_directory(self, index: int) -> Path:
        return Path(self.platform.folder, f"state{index}")

    def start_server(self, settings: Settings) -> None:
        own = {"ksql.streams.state.dir": self.state_directory(len(self.servers)), "ksql.streams.commit.interval.ms": 200}
        self.servers.append(self.platform.start("sql-server", {**own, **settings}))

    def execute(self, text: str, properties: dict[str, str] | None = None, server: int = 0) -> Any:
        with contextlib.nullcontext() if text.startswith("EXPLAIN") else CHANGES:
            response = self.servers[server].post("/ksql", {"ksql": text, "streamsProperties": properties or {}})
        assert response.status == 200, f"{text}: {response}"
        return response.json()

    def descriptions(self, server: int = 0, queries: Iterable[Query] | None = None) -> dict[Query, Any]:
        asked = list(self.ids if queries is None else queries)
        found = self.execute("".join(f"EXPLAIN {self.ids[query]};" for query in asked), server=server)
        return {query: each["queryDescription"] for query, each in zip(asked, found, strict=True)}

    def create_sources(self) -> None:
        self.topics.create(self.sources)
        self.topics.write(markers([source for source in self.sources if source.is_constant], [*self.marker_keys, LAST_MARKER], START - DAY))
        self.execute("".join(source.statement for source in self.sources))

    def skip_bad_records(self) -> None:
        """Some have no key or no time, which would fail reads."""
        self.execute("".join(f"ALTER {source.kind} {source.name} SET (ON_ERROR='SKIP');" for source in self.sources))

    def create_queries(self, queries: list[Query] | None = None) -> None:
        """In one script."""
        created, script = queries or writers(self.queries), ""
        for query in created:
            script += "".join(f"SET '{name}' = '{value}';" for name, value in query.properties.items()) + query.statement
            script += "".join(f"UNSET '{name}';" for name in query.properties)
        self.ids |= {query: each["commandStatus"]["queryId"] for query, each in zip(created, self.execute(script, EARLIEST), strict=True)}
        for query, found in self.descriptions(queries=created).items():
            self.groups[query] = found["consumerGroupId"]
            self.inputs[query] = set(re.findall(r"\(topics: \[(.+)\]\)", found["topology"]))
            delays = [delay for delay in found.get("delays", []) if delay["cause"] in EVENT_TIME_DELAYS]
            if delays:
                self.delayed.add(query)
            if delays and not query.may_delay:
                self.problems.append((query, f"needless delay: {delays}"))

    def control(self, verb: str, queries: Iterable[Query]) -> None:
        self.execute("".join(f"{verb} {self.ids[query]};" for query in queries))

    def await_all(self, what: str, condition: Callable[[Query, Any], bool]) -> None:
        """For the description of each query on each server."""
        for server in range(len(self.servers)):
            def others(server: int = server) -> list[str]:
                return [query.name for query, found in self.descriptions(server).items() if not condition(query, found)]

            assert not (left := await_none(others)), f"{what} did not come true for {left}"

    def pause(self) -> None:
        """Every server has tasks of each query with several partitions by then."""
        self.await_all("tasks on each server", lambda query, found: found["phase"] == "RUNNING" and (bool(found["tasksMetadata"]) or query.partitions == 1))
        self.control("PAUSE", self.ids)
        self.await_all("the pause", lambda _, found: found["phase"] == "PAUSED")

    @contextlib.contextmanager
    def paused(self) -> Iterator[None]:
        self.pause()
        yield
        self.control("RESUME", self.ids)

    def open_push_queries(self) -> None:
        self.pushes = [PushQuery(self.servers[index % len(self.servers)], query, EARLIEST | query.properties)
                       for index, query in enumerate(self.queries) if not query.inserts]

    def ends(self, is_committed: bool = False) -> Offsets:
        return self.topics.ends(self.partition_counts, is_committed)

    def unread(self) -> dict[Query, Offsets]:
        """For each query that has work left, its inputs with the number of records after its committed offset.

        A query commits after it has written its results, and the ends are listed after the commits. So if none has work left, all
        results are complete."""
        committed = self.topics.committed(self.groups.values())
        # A query creates its topics before its first commit.
        if not self.listed.issuperset(started := {query for query, group in self.groups.items() if committed[group]}):
            prefixes = tuple(f"{group}-" for group in self.groups.values())
            self.partition_counts |= {topic: count for topic, count in self.topics.partition_counts().items()
                                      if topic.startswith(prefixes) and topic.endswith("-repartition")}
            self.listed |= started
        ends = self.ends()
        found = {}
        for query, group in self.groups.items():
            names = self.inputs[query]
            lags = {(topic, index): end - max(committed[group].get((topic, index), 0), 0) for (topic, index), end in ends.items()
                    if topic in names or topic.startswith(f"{group}-")}
            if any(lags.values()):
                found[query] = {place: lag for place, lag in lags.items() if lag}
        return found

    def may_be_held(self, query: Query) -> bool:
        """A query does not pass a window that another one holds open, so it may never read its last markers."""
        return any(each.holds_rows for each in query.lineage()[:-1]) or (query.holds_rows and len(query.inputs) + bool(query.window) > 2)

    def fail_stalled(self, stalled: dict[Query, Any]) -> None:
        if stalled:
            raise AssertionError("\n".join(f"{query.name} has stalled in the phase {found['phase']} before {stalled[query]}: "
                                           f"{found['lastError']} {found.get('waits')}" for query, found in self.descriptions(queries=stalled).items()))

    def settle(self) -> None:
        self.fail_stalled(await_none(lambda: {query: lags for query, lags in self.unread().items() if not self.may_be_held(query)}))
        # A transaction's offsets can be visible before its records.
        until(PATIENCE, "the end of all transactions", lambda: self.ends(is_committed=True) == self.ends())

    def await_standstill(self, query: Query) -> None:
        """Until it has read all that there is, or says what it waits for."""
        def remaining() -> dict[Query, Offsets]:
            lags = self.unread().get(query)
            return {query: lags} if lags and not self.descriptions(queries=[query])[query].get("waits") else {}

        self.fail_stalled(await_none(remaining))

    def changes(self, query: Query, with_times: bool = False) -> list[Change]:
        """With times, each row ends with its own."""
        records = [(index, record) for (topic, index), end in self.topics.ends({query.name: query.partitions}, True).items()
                   for record in self.topics.read(topic, index, end)]
        changes = [change_of(query, index, record) for index, record in records]
        return [(key, row and [*row, record.timestamp]) for (key, row), (_, record) in zip(changes, records)] if with_times else changes

    def check_so_far(self, compute: Callable[[dict[Query, list[Values]]], Expected]) -> None:
        """Before the input ends, each query has the batch result of what its inputs have published. Only one that EXPLAIN shows as
        delayed may differ, and its status must then show the rows that it holds."""
        evaluated: list[Any] = [None, None]

        def differences() -> list[tuple[Query, str]]:
            rows = {query: [row for row in final_rows(query, self.changes(query, True)) if not is_marker(row)] for query in self.queries}
            published = {query: rows[query] for query in self.queries if self.delayed.intersection((query, *query.inserts))}
            if evaluated[0] != published:
                evaluated[:] = published, compute(published)
            texts = {query: difference(query, evaluated[1][query], [row[:-1] for row in rows[query]]) for query in self.queries}
            return [(query, f"persistent query, in the middle of the stream: {text}") for query, text in texts.items()
                    if text and not (query in published and self.descriptions(queries=[query])[query]["heldRows"])]

        self.settle()
        self.problems += await_none(differences)

    def await_markers(self, keys: list[str]) -> None:
        def missing() -> dict[PushQuery, tuple[int, set[str]]]:
            return {push: (len(push.changes), left) for push in self.pushes if push.reader.is_alive() and (left := set(keys) - push.markers)}

        def unwritten() -> dict[Query, set[str]]:
            return {query: left for query in self.queries if any(map(self.may_be_held, (query, *query.inserts)))
                    and (left := set(keys) - {row[0] for _, row in self.changes(query) if row and is_marker(row)})}

        self.fail_stalled(await_none(unwritten))
        self.problems += [(push.query, f"push query: {len(left)} of {len(keys)} markers did not arrive") for push, (_, left) in await_none(missing).items()]

    def finish(self) -> None:
        """Call it after `markers` were written. The last marker comes after anything that a cache emitted together with those."""
        self.settle()
        self.await_markers(self.marker_keys)
        self.topics.write_in_time_order(self.last_markers)
        self.settle()
        self.await_markers([LAST_MARKER])

    def pull(self, server: Service, query: Query, where: str = "") -> list[Values]:
        columns = ", ".join(column.name for column in query.columns)
        response = server.post("/query-stream", {"sql": f"SELECT {columns} FROM {query.name}{where};"})
        rows = [json.loads(line) for line in response.text.splitlines()[1:]]
        assert response.status == 200 and all(isinstance(row, list) for row in rows), f"{query.statement}: {response}"
        return rows

    def compare(self, expected: Expected) -> None:
        """Where a query keeps no order, a marker may overtake the rows of another partition."""
        self.problems += await_none(lambda: self.differences(expected))
        for push in self.pushes:
            push.close()
        self.problems += [(push.query, f"push query: {push.error}") for push in self.pushes if push.error]

    def differences(self, expected: Expected) -> list[tuple[Query, str]]:
        problems = []

        def check(query: Query, what: str, wanted: list[list[Values]], found: list[Values]) -> None:
            if text := difference(query, wanted, found):
                problems.append((query, f"{what}: {text}"))

        for query, results in expected.items():
            check(query, "persistent query", results, final_rows(query, self.changes(query)))
            for server in self.servers if query.is_table and query.keeps_rows else []:
                check(query, "pull query", results, self.pull(server, query))
                if query.key_width == 1:
                    keys = ["absent", *sorted({str(row[0]) for row in results[0]})[:LOOKUPS]]
                    where = f" WHERE {query.columns[0].name} IN ({', '.join(map(repr, keys))})"
                    check(query, f"pull query{where}", [[row for row in rows if row[0] in keys] for rows in results], self.pull(server, query, where))
        for push in self.pushes:
            check(push.query, "push query", expected[push.query], push.rows())
        return problems

    def report(self) -> list[str]:
        """For each query that is wrong although its inputs are right: what reproduces it, and the differences."""
        wrong = dict.fromkeys(query for query, _ in self.problems)
        wrong_topics = {query for query, text in self.problems if text.startswith("persistent")}
        texts = []
        for query in (each for each in wrong if wrong_topics.isdisjoint(each.lineage()[:-1])):
            texts.append("\n".join([f"{query.name}:", *(f"  {each.statement}" for each in query.sources()),
                                    *(f"  {each.statement} -- {each.properties}" for each in writers(query.lineage())), f"  PostgreSQL: {query.batch};",
                                    *(f"  {text}" for each, text in self.problems if each is query)]))
        return texts
