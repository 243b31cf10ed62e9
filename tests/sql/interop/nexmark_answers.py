"""Runs the Nexmark queries of bench/ at once on one SQL server. Each result must equal DuckDB's batch answer."""

import argparse
import sys

from bench.sql.nexmark_fixture import Lab, start_query
from bench.sql.nexmark_queries import QUERIES
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--queries", nargs="+", choices=QUERIES, default=list(QUERIES), metavar="QUERY")
    parser.add_argument("--events", type=int, default=20_000)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--timeout", type=int, default=PATIENCE)
    options = parser.parse_args()
    with Platform(options.binary) as platform:
        lab = Lab(platform, options.events, partitions=4, interval=5, seed=options.seed)
        server = platform.start("sql-server", {"ksql.streams.state.dir": lab.folder / "state", "ksql.streams.commit.interval.ms": 500})
        lab.declare_sources(server)
        keys = {name: start_query(server, name, name) for name in options.queries}
        pending = list(keys)

        def all_are_right() -> bool:
            while pending and not lab.difference(pending[0], pending[0], keys[pending[0]]):
                pending.pop(0)
            return not pending

        try:
            until(options.timeout, "the batch answers", all_are_right)
        except AssertionError as error:
            print(error, server.output[-5000:], sep="\n")
        assert server.stop() == 0, server.output[-5000:]
        # Again, since a query might have written more after it was right.
        faults = [fault for name in keys if (fault := lab.difference(name, name, keys[name]))]
    print(*faults, f"{len(keys) - len(faults)} of {len(keys)} Nexmark queries equal the batch answer", sep="\n")
    return 1 if faults or pending else 0


if __name__ == "__main__":
    sys.exit(main())
