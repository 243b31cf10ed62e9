"""What a server has answered, and how two answers differ."""

import json
import re
from collections import Counter
from dataclasses import dataclass
from decimal import Decimal

from tests.sql.support.postgres_client import Client

JSONB, INTERVAL, NUMERIC, FLOATS = 3802, 1186, 1700, (700, 701)
# The types that the database has defined itself, and those as which they are sent.
OWN_TYPES = "SELECT oid, CASE typcategory WHEN 'A' THEN 1009 ELSE 25 END FROM pg_type WHERE oid >= 16384"
# Such a query may return any of several equal values.
CHOOSES = re.compile(r"GROUP BY|DISTINCT|UNION|INTERSECT|EXCEPT|ORDER BY|min\(|max\(|GREATEST|LEAST", re.IGNORECASE)


@dataclass(frozen=True)
class Answer:
    names: list[str]
    types: list[int]
    rows: list[list[str | None]]
    error: str = ""
    notices: tuple[str, ...] = ()

    def is_internal_error(self) -> bool:
        return " CXX" in self.error


@dataclass(frozen=True)
class Difference:
    kind: str  # a query shrinks to one with the same kind
    detail: str


def ask(client: Client, text: str) -> Answer:
    rows = client.exchange(b"Q", text + "\0")
    return Answer(client.names, client.types, rows, client.error, tuple(client.notices))


def cause_of(error: str) -> str:
    """The message without what is particular to one query."""
    message = re.sub(r"^.*? M(Line \d+, column \d+: )?| P\d+ *$", "", error, flags=re.IGNORECASE)
    return re.sub(r"'[^']*'|`[^`]*`|\b\w+\.\w+\b|\b[a-zA-Z]?\d+\b", "_", message)[:150].strip()


def interval_length(text: str) -> Decimal:
    days = sum(int(count) * {"year": 360, "mon": 30, "day": 1}[unit] for count, unit in re.findall(r"([-+]?\d+) (year|mon|day)", text))
    clock = re.search(r"(-?)(\d+):(\d+):([\d.]+)", text)
    return days * 86_400 + ((int(clock[2]) * 3600 + int(clock[3]) * 60 + Decimal(clock[4])) * (-1 if clock[1] else 1) if clock else Decimal(0))


def number_without_zeros(text: str) -> str:
    return text.rstrip("0").rstrip(".") if "." in text else text


def canonical(of: int, text: str | None, ignored: set[int]) -> str | None:
    if of in FLOATS and text == "-0":
        return "0"  # sums and the keys of views drop this sign
    if text is None or of not in ignored:
        return text
    if of not in (NUMERIC, INTERVAL, JSONB):
        return text.lower()  # a citext
    if of == JSONB:
        return repr(json.loads(text, parse_float=number_without_zeros, parse_int=str))
    return number_without_zeros(str(interval_length(text)) if of == INTERVAL else text)


def ignored_forms(query: str, citext: int) -> set[int]:
    """The types whose equal values count as the same in this query's answer."""
    return {NUMERIC, INTERVAL, JSONB, citext} if CHOOSES.search(query) else set()


def compare(ours: Answer, theirs: Answer, ignored: set[int], own_types: dict[int, int], *, is_ordered: bool) -> Difference | None:
    if ours.error:
        return Difference("error", ours.error)
    if ours.names != theirs.names:
        return Difference("names", f"{ours.names}, not {theirs.names}")
    if ours.types != [own_types.get(it, it) for it in theirs.types]:
        return Difference("types", f"{ours.types}, not {theirs.types}")
    got, expected = ([tuple(canonical(of, cell, ignored) for of, cell in zip(theirs.types, row, strict=True)) for row in it.rows] for it in (ours, theirs))
    extra, missing = Counter(got) - Counter(expected), Counter(expected) - Counter(got)
    if extra or missing:
        return Difference("rows", f"extra {list(extra.elements())[:3]}, missing {list(missing.elements())[:3]}")
    if is_ordered and got != expected:
        return Difference("order", f"{got[:8]}, not {expected[:8]}")
    return Difference("warning", ours.notices[0]) if ours.notices else None
