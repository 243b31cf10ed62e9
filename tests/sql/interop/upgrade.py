"""An earlier release starts seeded queries, and stops with unread records in their repartition topics. This release continues with
its broker's data and its state directory. The results must equal PostgreSQL's."""

import argparse
import sys
from pathlib import Path

from tests.harness.databases.postgres import Postgres
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.sql.oracle.deployment import BROKER, Deployment
from tests.sql.oracle.model import Query
from tests.sql.oracle.scenario import LONG_SESSIONS, Arrival, Scenario, split
from tests.sql.oracle.topics import Topics

# Every fetch takes this long, so a query commits its sources well before it reads its repartition topics.
SLOW_FETCHES = {"ksql.streams.consumer.fetch.min.bytes": 4_000_000, "ksql.streams.consumer.fetch.max.wait.ms": 15_000}


def stop_server(deployment: Deployment) -> None:
    server = deployment.servers.pop()
    assert server.stop() == 0, server.output


def with_unread_repartitions(deployment: Deployment) -> list[Query]:
    return [query for query, lags in deployment.unread().items() if any(topic.endswith("-repartition") for topic, _ in lags)]


def replace_broker(deployment: Deployment, binary: str) -> None:
    platform = deployment.platform
    deployment.topics.speaker.close()
    assert platform.node.stop() == 0
    platform.binary = platform.node.binary = str(Path(binary).resolve())
    platform.start_broker()
    deployment.topics = Topics(platform.node.port)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("old", type=Path, help="the folder with the earlier release's highwater and highwater-services")
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--seed", type=int, default=0)
    options = parser.parse_args()
    # Earlier releases do not align the tasks before a repartition, so windows after one get long grace periods.
    scenario = Scenario(options.seed, Arrival.BACKLOG, count=50, keeps_order=False)
    first, second, third = split(scenario.rows, 3)
    with Postgres() as database, Platform(str(options.old / "highwater"), BROKER) as platform:
        deployment = scenario.deploy(platform)
        deployment.start_server(LONG_SESSIONS)
        deployment.create_sources()
        deployment.topics.write(first)
        deployment.create_queries()
        deployment.settle()
        stop_server(deployment)

        deployment.topics.write(second)
        deployment.start_server(LONG_SESSIONS | SLOW_FETCHES)

        def is_midway() -> bool:
            behind = with_unread_repartitions(deployment)
            return sum(bool(query.window) for query in behind) >= 3 and sum(len(query.inputs) > 1 for query in behind) >= 3

        until(PATIENCE, "unread repartition records of windows and joins", is_midway)
        stop_server(deployment)
        behind = with_unread_repartitions(deployment)
        assert is_midway()
        databases = {path: path.read_text() for path in deployment.state_directory(0).glob("*/*/IDENTITY")}

        replace_broker(deployment, options.binary)
        deployment.topics.write(third + deployment.markers)
        deployment.start_server(LONG_SESSIONS)
        deployment.skip_bad_records()
        deployment.open_push_queries()
        outcome = scenario.conclude(deployment, database)
        assert databases and all(path.read_text() == identity for path, identity in databases.items()), "a store was rebuilt"
        complaints = [(each["id"], each["queryErrors"], each["queryWarnings"]) for each in deployment.descriptions().values()
                      if each["queryErrors"] or each["queryWarnings"]]
        assert not complaints, complaints
    print(*outcome.failures, f"{'FAIL' if outcome.failures else 'PASS'}: {len(outcome.failures)} of {outcome.queries} queries differ from PostgreSQL; "
          f"{len(databases)} databases kept; {len(behind)} queries had unread repartition records, {sum(bool(each.window) for each in behind)} "
          f"of them with a window and {sum(len(each.inputs) > 1 for each in behind)} with a join", sep="\n")
    return int(bool(outcome.failures))


if __name__ == "__main__":
    sys.exit(main())
