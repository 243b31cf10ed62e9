"""Two servers of an earlier release run seeded queries, and are replaced one at a time while records are unread. In between, the old
server takes all tasks back from the new one. The results must equal PostgreSQL's, so none may be repeated."""

import argparse
import sys
from pathlib import Path

from tests.harness.databases.postgres import Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform, services_program
from tests.harness.waiting import PATIENCE, until
from tests.sql.oracle.deployment import BROKER, EXACTLY_ONCE, Deployment
from tests.sql.oracle.scenario import LONG_SESSIONS, Arrival, Scenario, split

# Every fetch takes this long, so a server stops while records are on their way through the repartition topics.
SLOW_FETCHES: dict[str, object] = {"ksql.streams.consumer.fetch.min.bytes": 4_000_000, "ksql.streams.consumer.fetch.max.wait.ms": 1000}


def unread_repartitions(deployment: Deployment) -> int:
    return sum(any(topic.endswith("-repartition") for topic, _ in lags) for lags in deployment.unread().values())


def run(options: argparse.Namespace, database: Postgres, guarantee: dict[str, object]) -> bool:
    scenario = Scenario(options.seed, Arrival.BACKLOG, keeps_order=False)
    first, *later = split(scenario.rows, 4)
    with Platform(options.binary, BROKER) as platform:
        deployment = scenario.deploy(platform)
        later[-1] += deployment.markers
        platform.binary = str(options.old / "highwater")
        for _ in range(2):
            deployment.start_server(LONG_SESSIONS | SLOW_FETCHES | guarantee)
        deployment.create_sources()
        deployment.topics.write(first)
        deployment.create_queries()
        deployment.settle()
        behind = []
        # The second stop is that of the upgraded server.
        for index, rows in zip((0, 0, 1), later, strict=True):
            with deployment.paused():
                deployment.topics.write(rows)
            until(PATIENCE, "unread repartition records", lambda: unread_repartitions(deployment) >= 3)
            server = deployment.servers[index]
            assert server.stop() == 0, server.output
            behind.append(unread_repartitions(deployment))
            deployment.servers = [each for each in deployment.servers if each is not server]
            deployment.settle()
            server.command[0] = services_program(options.binary, "sql-server")
            deployment.servers.insert(index, server.start().wait_ready())
        assert all(behind), behind
        deployment.open_push_queries()
        outcome = scenario.conclude(deployment, database)
        complaints = [(each["id"], each["queryErrors"], each["queryWarnings"]) for each in deployment.descriptions().values()
                      if each["queryErrors"] or each["queryWarnings"]]
    print(*outcome.failures, *complaints, f"{'FAIL' if outcome.failures or complaints else 'PASS'}: {len(outcome.failures)} of {outcome.queries} "
          f"queries differ from PostgreSQL, {'exactly' if guarantee else 'at least'} once; at the stops, {behind} had unread repartition records",
          sep="\n", flush=True)
    return not outcome.failures and not complaints


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path, help="the folder with the earlier release's highwater and highwater-services")
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--seed", type=int, default=0)
    options = parser.parse_args()
    with Postgres() as database:
        results = [run(options, database, guarantee) for guarantee in (EXACTLY_ONCE, {})]
    return int(not all(results))


if __name__ == "__main__":
    sys.exit(main())
