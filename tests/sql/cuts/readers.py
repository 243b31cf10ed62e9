"""Sessions that read views all the time, and compare each answer with the database's history."""

import collections
import contextlib
import http.client
import json
import random
import re
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor

from tests.harness.services import Service
from tests.harness.waiting import until
from tests.sql.cuts.databases import Row
from tests.sql.cuts.deployment import LIMIT_SECONDS, Deployment, as_text
from tests.sql.cuts.history import Answer, History, answer_of
from tests.sql.support.postgres_client import Client

# Returns the rows, and whether they came with a warning.
Read = Callable[[str], tuple[list[Row], bool]]


class Refusal(Exception):
    """The session goes on. Only a refusal that `is_temporary` may follow from a crash."""

    def __init__(self, message: str, *, is_temporary: bool) -> None:
        super().__init__(message)
        self.is_temporary = is_temporary


def postgres_session(stack: contextlib.ExitStack, port: int) -> Read:
    client = Client(stack, port)

    def read(query: str) -> tuple[list[Row], bool]:
        rows = client.exchange(b"Q", query + "\0")
        if client.error:
            raise Refusal(client.error, is_temporary=bool(re.search(r" C(08|40|5[3578])\w{3} ", client.error)))
        return list(map(tuple, rows)), bool(client.notices)

    return read


def http_session(stack: contextlib.ExitStack, server: Service) -> Read:
    connection = stack.enter_context(contextlib.closing(server.connect()))
    connection.connect()
    connection.auto_open = 0  # so that a restart of the server is noticed

    def read(query: str) -> tuple[list[Row], bool]:
        connection.request("POST", "/query-stream", json.dumps({"sql": query + ";"}).encode(), {"Content-Type": "application/json"})
        response = connection.getresponse()
        text = response.read().decode()
        if response.status != 200:
            raise Refusal(f"{response.status} {json.loads(text)['message']}", is_temporary=response.status in (429, 503))
        rows = json.loads(f"[{','.join(text.splitlines()[1:])}]")
        if rows and isinstance(rows[-1], dict):
            raise Refusal(f"after some rows: {rows[-1]}", is_temporary=True)
        return [tuple(map(as_text, row)) for row in rows], "Highwater-Notice" in response.headers

    return read


@contextlib.contextmanager
def running(actions: Sequence[Callable[[], object]], interval: float) -> Iterator[Callable[[], None]]:
    """Repeats each action in a thread. Gives a function that raises what any of them has raised."""
    stopped = threading.Event()

    def repeat(action: Callable[[], object]) -> None:
        due = time.monotonic()
        while not stopped.wait(max(0, due - time.monotonic())):
            action()
            due = max(due + random.uniform(0, 2 * interval), time.monotonic() - 1)

    with ThreadPoolExecutor(len(actions)) as pool:
        threads = [pool.submit(repeat, action) for action in actions]

        def check() -> None:
            for thread in threads:
                if thread.done():
                    thread.result()

        try:
            yield check
        finally:
            stopped.set()
    check()


class Reader:
    def __init__(self, name: str, connect: Callable[[contextlib.ExitStack], Read], history: History, queries: Sequence[str]) -> None:
        self.name, self.connect, self.history, self.queries = name, connect, history, queries
        self.round: list[str] = []
        self.stack = contextlib.ExitStack()
        self.read: Read | None = None
        self.floor = 0  # the earliest commit that explains the session's last answer
        self.floors: dict[str, int] = {}  # the same for each query
        self.last: dict[str, Answer] = {}  # the last right answer to each query
        self.commits: set[int] = set()
        self.answers = self.warnings = 0
        self.failures: collections.Counter[str] = collections.Counter()
        self.faults: list[tuple[str, str]] = []
        self.answered_at: float | None = None  # nothing before the first answer, and while the server is down
        self.longest_gap = 0.0

    def step(self) -> None:
        self.round = self.round or random.sample(self.queries, len(self.queries))
        query = self.round.pop()
        try:
            if self.read is None:
                self.read, self.floor, self.floors = self.connect(self.stack), 0, {}
            rows, has_warning = self.read(query)
        except Refusal as refusal:
            self.count_failure(str(refusal))
            if not refusal.is_temporary:
                self.faults.append(("a read fails for good", f"{self.name}: {query}: {refusal}"))
        except (OSError, AssertionError, http.client.HTTPException):
            self.count_failure("the connection is lost or refused")
            self.disconnect()
        else:
            now = time.monotonic()
            self.longest_gap, self.answered_at = max(self.longest_gap, now - (self.answered_at or now)), now
            self.answers, self.warnings = self.answers + 1, self.warnings + has_warning
            self.judge(query, rows)

    def disconnect(self) -> None:
        self.stack.close()
        self.read = self.answered_at = None

    def count_failure(self, message: str) -> None:
        self.failures[re.sub(r"(?<=[ _:-])\d+|CTAS_\w+", "…", message)[:200]] += 1
        time.sleep(0.2)

    def behind(self, commit: int) -> list[str]:
        """The queries whose last answer is not that of this commit or a later one."""
        return [query for query in self.queries if self.history.answers[query].first_with(self.last.get(query), commit) is None]

    def floor_of(self, query: str) -> int:
        return self.floor

    def judge(self, query: str, rows: list[Row]) -> None:
        answer, answers = answer_of(rows), self.history.answers[query]
        floor = self.floor_of(query)
        if (commit := answers.first_with(answer, floor)) is not None:
            self.floor = self.floors[query] = commit
            self.last[query] = answer
            self.commits.add(commit)
        elif answer in answers.changes:
            self.faults.append(("a session goes back", f"{self.name}: {query} has the answer of commits {answers.changes[answer][-2:]} after commit {floor}"))
        else:
            self.faults.append(("an answer was never true", f"{self.name}: {query} after commit {floor}: {str(answer)[:300]}"))


class HttpReader(Reader):
    """Each request is a session of its own, so it may read a view that is behind the last one. No query may go back."""

    def floor_of(self, query: str) -> int:
        return self.floors.get(query, 0)


class Readers:
    """One on each server's PostgreSQL port, and one on its HTTP port."""

    def __init__(self, deployment: Deployment, history: History, queries: Sequence[str]) -> None:
        self.history = history
        self.by_server = [[Reader(f"psql {number}", lambda stack, port=port: postgres_session(stack, port), history, queries),
                           HttpReader(f"HTTP {number}", lambda stack, server=server: http_session(stack, server), history, queries)]
                          for number, (port, server) in enumerate(zip(deployment.ports, deployment.servers))]
        self.all = [reader for pair in self.by_server for reader in pair]
        self.checks: list[Callable[[], None]] = []  # raise if a wait cannot end

    @contextlib.contextmanager
    def reading(self, rate: float) -> Iterator[None]:
        """At most `rate` reads a second in all."""
        try:
            with running([reader.step for reader in self.all], len(self.all) / rate) as check:
                self.checks.append(check)
                yield
        finally:
            for reader in self.all:
                reader.disconnect()

    def answers(self) -> int:
        return sum(reader.answers for reader in self.all)

    def faults(self) -> list[tuple[str, str]]:
        return [fault for reader in self.all for fault in reader.faults]

    def await_true(self, what: str, condition: Callable[[], object], seconds: float = LIMIT_SECONDS) -> float:
        """Returns how long it took."""
        begun = time.monotonic()
        try:
            until(seconds, what, lambda: any(check() for check in self.checks) or condition())
        except BaseException as error:
            error.add_note("\n".join([f"while waiting for {what}", *self.summary(), *describe(self.faults())]))
            raise
        return time.monotonic() - begun

    def await_newest(self, what: str, readers: Sequence[Reader] = (), seconds: float = LIMIT_SECONDS) -> float:
        """Until these readers, or all, have had the present answer to each query, or a later one."""
        newest = self.history.newest
        readers = readers or self.all
        try:
            return self.await_true(f"commit {newest} {what}", lambda: not any(reader.behind(newest) for reader in readers), seconds)
        except BaseException as error:
            error.add_note("\n".join(f"{reader.name} lacks it in {reader.behind(newest)}" for reader in readers))
            raise

    def await_progress(self, what: str, readers: Sequence[Reader] = ()) -> float:
        """The same for commits that are still to come."""
        newest = self.history.newest
        return self.await_true("further commits", lambda: self.history.newest > newest + 2) + self.await_newest(what, readers)

    def summary(self) -> list[str]:
        failures = sum((reader.failures for reader in self.all), collections.Counter())
        return [f"{self.answers()} answers, of which {sum(reader.warnings for reader in self.all)} warned, showed "
                f"{len(set().union(*(reader.commits for reader in self.all)))} of {self.history.newest + 1} commits. The longest time without an answer "
                f"from a running server was {max(reader.longest_gap for reader in self.all):.1f} s. {failures.total()} reads failed",
                *(f"  {count} times: {cause}" for cause, count in failures.most_common())]


def describe(faults: Sequence[tuple[str, str]]) -> list[str]:
    """The count of each kind, and its first examples."""
    kinds = collections.defaultdict(list)
    for kind, example in faults:
        kinds[kind].append(example)
    return [line for kind, examples in kinds.items() for line in (f"{len(examples)} times, {kind}:", *(f"  {it}" for it in examples[:5]))]
