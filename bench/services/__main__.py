"""The CPU time of each interface of the tools and services, for an input and for ten times as much, beside a peer where there is one.

A figure includes the command and all servers that work for it, but not an HTTP or SQL client. Each call's result is checked.
The exit status is 1 if a row grows more than 12 times, or exceeds a limit of its own.
Needs Debian's postgresql and kcat, and for the peers Java and Maven; Apache's jars and DuckDB are downloaded once."""

import argparse
import contextlib
import re
import signal
import sys

from bench.services import commands, connectors, records, registry, rest, views
from bench.services.table import HEADER, measure
from tests.harness.paths import BINARY

# Each with the option that gives its size.
PARTS = {"commands": (commands.cases, "objects"), "registry": (registry.cases, "objects"), "rest": (rest.cases, "objects"), "records": (records.cases, "rows"),
         "connectors": (connectors.cases, "rows"), "reads": (views.read_cases, "rows"), "fills": (views.fill_cases, "rows")}


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--match", type=re.compile, default="", help="only the rows whose name has this regular expression")
    parser.add_argument("--objects", type=int, default=500, help="the smaller number of topics, groups, ACLs and subjects; at least 10 (default: %(default)s)")
    parser.add_argument("--rows", type=int, default=10_000, help="the smaller number of records and rows (default: %(default)s)")
    parser.add_argument("--turns", type=int, default=3, help="of each size, of whose calls the median counts; a peer has one (default: %(default)s)")
    parser.add_argument("--no-peers", action="store_true")
    options = parser.parse_args()
    if options.objects < 10 or options.rows < 1 or options.turns < 1:
        parser.error("--objects must be at least 10, and --rows and --turns at least 1")
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    rows = []
    for part in options.parts:
        cases, option = PARTS[part]
        print(f"\n## {part}\n\n{HEADER}", flush=True)
        with contextlib.ExitStack() as stack:
            for small, large in zip(*(cases(stack, options.binary, factor * getattr(options, option)) for factor in (1, 10)), strict=True):
                if options.match.search(small.name):
                    rows.append(measure(small, large, options.turns, not options.no_peers))
                    print(rows[-1], flush=True)
    misses = [miss for row in rows for miss in row.misses()] if rows else ["no row matches"]
    print(f"\n{len(rows)} rows", *(f"MISSED {miss}" for miss in misses), sep="\n")
    return 1 if misses else 0


if __name__ == "__main__":
    sys.exit(main())
