"""Runs seeded queries as persistent, push and pull queries, and compares their results with PostgreSQL's. Each seed has 25 queries, or
with --chains one chain of up to four."""

import argparse
import sys
from collections.abc import Iterator

from tests.harness.databases.postgres import Postgres
from tests.harness.paths import BINARY
from tests.sql.oracle.chains import Chain, run_together
from tests.sql.oracle.scenario import Arrival, Outcome, Scenario

# A tenth runs under crashes.
ARRIVALS = [Arrival.BACKLOG, Arrival.PAUSED, Arrival.SKEWED] * 2 + [Arrival.BACKLOG, Arrival.PAUSED, Arrival.LIVE, Arrival.CRASHES]


def run(options: argparse.Namespace, database: Postgres) -> Iterator[tuple[Scenario, Outcome]]:
    seeds = range(options.seed, options.seed + options.seeds)
    for first in range(0, len(seeds) * options.chains, options.together):
        chains = [Chain(seed, options.arrival, options.only, options.partitions, dict(each.split("=") for each in options.set))
                  for seed in seeds[first : first + options.together]]
        yield from zip(chains, run_together(options.binary, database, chains), strict=True)
    for seed in () if options.chains else seeds:
        scenario = Scenario(seed, options.arrival or ARRIVALS[seed % len(ARRIVALS)], only=options.only)
        yield scenario, scenario.run(options.binary, database)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--seed", type=int, default=0, help="the first")
    parser.add_argument("--seeds", type=int, default=1, help="how many")
    parser.add_argument("--arrival", type=Arrival, metavar="|".join(each.value for each in Arrival), help="default: by the seed")
    parser.add_argument("--only", metavar="QUERY", help="run only this query and those that it reads")
    parser.add_argument("--chains", action="store_true")
    parser.add_argument("--together", type=int, default=20, help="chains that share a broker and servers")
    parser.add_argument("--partitions", type=int, help="of a chain's sources; default: by the seed")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE", help="a property of all queries of a chain")
    options = parser.parse_args()
    if options.chains and options.arrival == Arrival.CRASHES:
        parser.error("chains share their servers, which cannot be killed")
    outcomes = []
    with Postgres() as database:
        for scenario, outcome in run(options, database):
            outcomes.append(outcome)
            kills = f", {outcome.interrupted} times interrupted by kill -9" * (scenario.arrival == Arrival.CRASHES)
            print(*outcome.failures, f"{scenario.title}: {outcome.queries} queries on {len(scenario.rows)} records and {scenario.servers} "
                  f"server(s){kills}; {len(outcome.failures)} wrong", sep="\n", flush=True)
    wrong = sum(len(each.failures) for each in outcomes)
    print(f"{'FAIL' if wrong else 'PASS'}: {wrong} of {sum(each.queries for each in outcomes)} queries of {len(outcomes)} seeds differ from "
          f"PostgreSQL; {sum(each.rows for each in outcomes)} rows, {sum(each.empty_results for each in outcomes)} empty results")
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(main())
