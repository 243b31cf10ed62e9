"""Runs seeded queries as persistent, push and pull queries, and compares their results with PostgreSQL's. Each seed has 25 queries."""

import argparse
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

from postgres import Postgres  # noqa: E402
from sql_oracle.scenario import Arrival, Scenario  # noqa: E402

# A tenth runs under crashes.
ARRIVALS = [Arrival.BACKLOG, Arrival.PAUSED, Arrival.SKEWED] * 2 + [Arrival.BACKLOG, Arrival.PAUSED, Arrival.LIVE, Arrival.CRASHES]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default="build/release/bin/highwater")
    parser.add_argument("--seed", type=int, default=0, help="the first")
    parser.add_argument("--seeds", type=int, default=1, help="how many")
    parser.add_argument("--arrival", choices=[each.value for each in Arrival], help="default: by the seed")
    parser.add_argument("--only", metavar="QUERY", help="run only this query and those that it reads")
    options = parser.parse_args()
    outcomes = []
    with Postgres() as database:
        for seed in range(options.seed, options.seed + options.seeds):
            scenario = Scenario(seed, Arrival(options.arrival or ARRIVALS[seed % len(ARRIVALS)]), only=options.only)
            outcome = scenario.run(options.binary, database)
            outcomes.append(outcome)
            kills = f", {outcome.interrupted} times interrupted by kill -9" * (scenario.arrival == Arrival.CRASHES)
            print(*outcome.failures, f"{scenario.title}: {outcome.queries} queries on {len(scenario.rows)} records and {scenario.servers} "
                  f"server(s){kills}; {len(outcome.failures)} wrong", sep="\n", flush=True)
    wrong = sum(len(each.failures) for each in outcomes)
    print(f"{'FAIL' if wrong else 'PASS'}: {wrong} of {sum(each.queries for each in outcomes)} queries differ from PostgreSQL; "
          f"{sum(each.rows for each in outcomes)} rows, {sum(each.empty_results for each in outcomes)} empty results")
    return int(wrong > 0)


if __name__ == "__main__":
    sys.exit(main())
