"""What the database answered at each of its commits."""

import bisect
import collections
import threading
from collections.abc import Hashable, Iterable, Mapping

from tests.sql.cuts.databases import Row, Session

Answer = tuple[Row, ...]


def answer_of(rows: Iterable[Row]) -> Answer:
    return tuple(sorted(rows, key=repr))


class Presence:
    """At which commits the members of a changing set were in it."""

    def __init__(self) -> None:
        self.members: set[Hashable] = set()
        self.changes: dict[Hashable, list[int]] = {}  # a member enters at the even positions, and leaves at the odd ones

    def record(self, commit: int, members: set[Hashable]) -> None:
        for member in members ^ self.members:
            self.changes.setdefault(member, []).append(commit)
        self.members = members

    def first_with(self, member: Hashable, floor: int) -> int | None:
        return self.first(member, floor, 1)

    def first_without(self, member: Hashable, floor: int) -> int | None:
        return self.first(member, floor, 0)

    def first(self, member: Hashable, floor: int, parity: int) -> int | None:
        changes = self.changes.get(member, [])
        at = bisect.bisect_right(changes, floor)
        if at % 2 == parity:
            return floor
        return changes[at] if at < len(changes) else None


class History:
    """Commits are numbered in their order. A row's first column is its key."""

    def __init__(self) -> None:
        self.lock = threading.RLock()
        self.newest = -1
        self.latest: dict[str, Answer] = {}
        self.answers, self.rows, self.keys = (collections.defaultdict(Presence) for _ in range(3))

    def commit(self, session: Session, statements: str, queries: Iterable[str]) -> None:
        """`queries` are those whose answer the statements may change. Transactions overlap, except from these queries to the commit."""
        session(f"BEGIN; {statements}" if statements else "BEGIN")
        with self.lock:
            self.record({query: answer_of(session(query)) for query in queries})
            session("COMMIT")

    def record(self, answers: Mapping[str, Answer]) -> None:
        for query, answer in answers.items():
            self.answers[query].record(self.newest + 1, {answer})
            self.rows[query].record(self.newest + 1, set(answer))
            self.keys[query].record(self.newest + 1, {row[0] for row in answer})
        self.latest |= answers
        self.newest += 1

    def replay(self, query: str, changes: Iterable[tuple[int, str, Row | None]]) -> tuple[Answer, list[tuple[str, str]]]:
        """The table that a view's topic ends with, and its faults. No partition may go back, and so no key."""
        table: dict[str, Row] = {}
        floors: dict[int, int] = collections.defaultdict(int)
        faults = []
        for partition, key, row in changes:
            earlier = table.pop(key, None)
            if row is not None:
                table[key] = row
                commit, ever = (self.rows[query].first_with(row, floor) for floor in (floors[partition], 0))
            elif earlier is not None:
                # A ROWKEY is computed from the whole row.
                presence, member = (self.rows[query], earlier) if "ROWKEY" in key else (self.keys[query], earlier[0])
                commit, ever = (presence.first_without(member, floor) for floor in (floors[partition], 0))
            else:
                faults.append(("a topic deletes a row that it lacks", f"{query}: {key}"))
                continue
            if commit is None:
                faults.append(("a topic has a record that was never true" if ever is None else "a topic goes back",
                               f"{query}: {key} = {row} in partition {partition} after commit {floors[partition]}"))
            else:
                floors[partition] = commit
        return answer_of(table.values()), faults
