"""Runs PostgreSQL's histories of history_copies.py into a real Elasticsearch, and kills the worker meanwhile. Two of three indexes only store their
documents, so that they take any change of a type, and must end equal. The others have the sink's mapping, and may end with a gap instead."""

import argparse
import base64
import contextlib
import datetime
import decimal
import json
import sys

from tests.connect.support.histories import History
from tests.connect.support.history_copies import DECLARED_COPY, Run
from tests.connect.support.search_copies import UNWRAP, gaps_of, routed
from tests.harness.connect.connector_fixture import ACCEPTS_GAPS
from tests.harness.paths import BINARY
from tests.harness.storage.targets import Search

DAY_MS = 86_400_000
INFINITY_MS = "9223372036825200"


def time_text(value, kind):
    """A field that is mapped as a date has milliseconds instead of days, and also for infinity."""
    if value == INFINITY_MS:
        return "infinity"
    if kind == "date" and isinstance(value, int) and value % DAY_MS == 0:
        value //= DAY_MS
    if isinstance(value, str):
        return value.removesuffix("Z").replace("T", " ")
    moment = datetime.datetime(1970, 1, 1) + (datetime.timedelta(days=value) if kind == "date" else datetime.timedelta(microseconds=value))
    return str(moment.time() if kind.startswith("time(") else moment)


def text_of(value, kind, family):
    """A field of a document, as PostgreSQL prints its column."""
    if value is None:
        return None
    if family == "time":
        return time_text(value, kind)
    if kind == "bytea":
        return "\\x" + base64.b64decode(value).hex()
    if kind == "bit(5)":
        return f"{base64.b64decode(value)[0]:05b}"
    if isinstance(value, dict):
        return f"{int.from_bytes(base64.b64decode(value['value']), signed=True)}e{-value['scale']}"
    if isinstance(value, list):
        return "{" + ",".join("NULL" if item is None else f'"{item}"' if isinstance(item, str) else str(item) for item in value) + "}"
    return str(int(value) if isinstance(value, bool) else value)


def is_mapped(history):
    return history.seed % 3 == 0


class SearchRun(Run):
    def __init__(self, stack, binary):
        super().__init__(stack, binary, "postgres")
        self.search, self.gaps = stack.enter_context(Search()), {}

    def connectors(self, histories):
        connectors = super().connectors(histories)
        for history in histories:
            source = connectors[self.source_of(history)]
            source |= DECLARED_COPY | {"time.precision.mode": source.get("time.precision.mode", "microseconds")}
            kept = {key: value for key, value in connectors[history.name].items() if key.startswith(("topics", "errors.", "consumer.", "batch.", "truncate."))}
            connectors[history.name] = self.search.sink() | UNWRAP | routed(r".*\.(h\d+[ab]).*", "$1") | kept | ACCEPTS_GAPS | {
                "schema.ignore": str(not is_mapped(history)).lower(), "write.method": "upsert" if history.seed % 7 == 0 else "insert"}
            for table in history.tables:
                self.search.put(f"/{table.name}", {"mappings": {"dynamic": is_mapped(history)}})
        return connectors

    def read_copies(self, tables):
        def row_of(table, document):
            try:
                return [text_of(document.get(name), table.columns[name].type if name != "id" else "", family) for name, family in table.families().items()]
            except OverflowError:  # it still has the column's former type
                return [str(document["id"])]

        self.search.post("/_refresh")
        found = json.loads(self.search.post("/_search", {"size": 10_000}).text, parse_float=decimal.Decimal)["hits"]["hits"]
        return {table.name: [row_of(table, hit["_source"]) for hit in found if hit["_index"] == table.name] for table in tables}

    def has_stopped(self, history):
        """A skipped record may be the one that is awaited."""
        if gaps := gaps_of(self.lab, history.name):
            self.gaps[history.seed] = "; ".join(gap["reason"].split(". ")[0] for gap in gaps)
        return super().has_stopped(history) or (is_mapped(history) and "skipped" in self.gaps.get(history.seed, ""))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--seeds", type=int, nargs="+", default=range(1, 51))
    parser.add_argument("--verbose", action="store_true", help="print the statements of wrong histories")
    given = parser.parse_args()
    histories = [History(seed, is_postgres=True, takes_given_copy=False) for seed in given.seeds]
    with contextlib.ExitStack() as stack:
        run = SearchRun(stack, given.binary)
        run.run_together(histories, kills=2, steps=8)
    for seed, gap in sorted(run.gaps.items()):
        print(f"seed {seed} has a gap: {gap}")
    for seed, fault in run.faults.items():
        print(f"seed {seed} is wrong: {fault}", *(sql[:200] for sql in run.log[seed] if given.verbose), sep="\n")
    listed = len(run.gaps.keys() - run.faults.keys())
    print(f"{len(histories)} histories, {len(histories) - listed - len(run.faults)} equal without a gap, {listed} with a gap, {len(run.faults)} wrong;",
          ", ".join(f"{count} {what}" for what, count in run.counts.items()))
    sys.exit(bool(run.faults))


if __name__ == "__main__":
    main()
