"""The Debian package index is captured from PostgreSQL, and a view with a join and a subquery is created in psql. It must equal
PostgreSQL's answer after updates and a truncate. Then it is replaced under load on two servers, of which one is killed.

The load only changes a column that the view sums, so every other column of every answer must be exactly that of the old or the new query."""

import argparse
import contextlib
import json
import random
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor

from tests.harness.connect.connect_api import cluster_settings
from tests.harness import corpus
from tests.harness.databases.postgres import PROGRAMS, Postgres, literal
from tests.harness.paths import BINARY
from tests.harness.servers import free_port
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.sql.oracle.deployment import BROKER
from tests.sql.oracle.topics import Topics

TABLES = """CREATE TABLE packages (name text PRIMARY KEY, section text, bytes bigint, downloads bigint);
CREATE TABLE installs (name text PRIMARY KEY, kibibytes bigint);"""
SELECT = """SELECT p.section, SUM(p.downloads) AS downloads, COUNT(*) AS n, SUM(i.kibibytes) AS kibibytes {more}
FROM packages p JOIN installs i ON p.name = i.name WHERE p.bytes > (SELECT AVG(bytes) * {factor} FROM packages) GROUP BY p.section"""
FIRST = SELECT.format(more="", factor=1)
# By the stage in which a server is killed. The first one has fewer sections.
REPLACEMENTS = {"building": SELECT.format(more=", MAX(p.bytes) AS largest", factor=20),
                "publishing": SELECT.format(more=", MIN(p.bytes) AS smallest", factor=2)}
LIMIT_SECONDS = 10 * PATIENCE

Rows = list[tuple[str, ...]]


def parse(text: str) -> Rows:
    return sorted(tuple(line.split("|")) for line in text.splitlines())


def without_downloads(rows: Rows) -> Rows:
    return [(row[0], *row[2:]) for row in rows]


def await_true(what: str, condition: Callable[[], object], interval: float = 0.3) -> None:
    until(LIMIT_SECONDS, what, lambda: condition() or time.sleep(interval))


@contextlib.contextmanager
def repeated(action: Callable[[], object]) -> Iterator[None]:
    stopped = threading.Event()

    def run() -> None:
        while not stopped.wait(0.2):
            action()

    with ThreadPoolExecutor(1) as pool:
        done = pool.submit(run)
        try:
            yield
        finally:
            stopped.set()
            done.result()


class Server:
    def __init__(self, platform: Platform, registry: str) -> None:
        self.port = free_port()
        self.service = platform.start("sql-server", {
            "ksql.streams.state.dir": f"{platform.folder}/state{self.port}", "ksql.schema.registry.url": registry,
            "highwater.sql.postgres.listener": f"127.0.0.1:{self.port}"})

    def psql(self, text: str) -> Rows:
        done = subprocess.run([f"{PROGRAMS}/psql", "-XqAt", "-h", "127.0.0.1", "-p", str(self.port), "-c", text],
                              capture_output=True, encoding="utf-8", timeout=LIMIT_SECONDS, check=False)
        assert done.returncode == 0, f"{text}: {done.stderr}"
        return parse(done.stdout)

    def explain(self) -> dict:
        [query] = self.service.post("/ksql", {"ksql": "DESCRIBE large;"}).json()[0]["sourceDescription"]["writeQueries"]
        return self.service.post("/ksql", {"ksql": f"EXPLAIN {query['id']};"}).json()[0]["queryDescription"]


class Trial:
    def __init__(self, platform: Platform, database: Postgres, packages: list[dict[str, str]]) -> None:
        self.database, self.packages, self.topics = database, packages, Topics(platform.node.port)
        self.select = FIRST
        database.run(TABLES + "INSERT INTO packages VALUES " + ",".join(
            f"({literal(each['package'])}, {literal(each.get('section', 'none'))}, {int(each.get('size', 0))}, 0)" for each in packages))
        self.install(packages)
        registry = platform.start("registry").url
        config = database.source("debian", "public.packages,public.installs") | {
            "skipped.operations": "none", "topic.creation.default.partitions": 2, "topic.creation.default.replication.factor": 1}
        for part in "key", "value":
            config |= {f"{part}.converter": "io.confluent.connect.avro.AvroConverter", f"{part}.converter.schema.registry.url": registry}
        response = platform.start("connect", cluster_settings("debian")).post("/connectors", {"name": "debian", "config": config})
        assert response.status == 201, response
        # The server with the lowest URL writes the rows of a rebuilt view.
        self.victim, self.survivor = sorted((Server(platform, registry) for _ in range(2)), key=lambda server: server.service.url)

    def install(self, packages: list[dict[str, str]]) -> None:
        self.database.run("INSERT INTO installs VALUES " + ",".join(
            f"({literal(each['package'])}, {int(each.get('installed-size', 0))})" for each in packages))

    def assert_equal(self, when: str) -> None:
        expected = parse(self.database.run(self.select))
        copied = [(row[0], row[1], row[2]) for row in expected]
        await_true(f"PostgreSQL's answer {when}", lambda: self.victim.psql("SELECT * FROM large") == expected
                   and self.survivor.psql("SELECT * FROM dependent") == copied)
        print(f"{len(expected)} rows equal PostgreSQL's {when}", flush=True)

    def create_views(self) -> None:
        for name in "packages", "installs":
            topic = f"debian.public.{name}"
            await_true(f"the snapshot of {name}", lambda topic=topic: topic in self.topics.partition_counts()
                       and sum(self.topics.ends({topic: 2}).values()) >= len(self.packages))
            self.victim.psql(f"CREATE TABLE {name} WITH (kafka_topic='{topic}', format='AVRO', envelope='DEBEZIUM')")
        self.victim.psql(f"CREATE MATERIALIZED VIEW large AS {FIRST}")
        self.survivor.psql("CREATE MATERIALIZED VIEW dependent WITH (value_format='JSON', partitions=1) AS SELECT section, downloads, n FROM large")
        self.assert_equal("after the snapshot")

    def change_tables(self) -> None:
        self.database.run("UPDATE packages SET bytes = bytes * 3, section = 'moved' WHERE name LIKE 'a%'; DELETE FROM packages WHERE name LIKE 'b%';"
                          "UPDATE installs SET kibibytes = kibibytes + 1 WHERE name LIKE 'c%'")
        self.assert_equal("after updates")
        self.database.run("TRUNCATE installs")
        self.install(self.packages[::2])
        self.assert_equal("after a truncate")

    def download(self) -> None:
        names = ",".join(literal(each["package"]) for each in random.sample(self.packages, 100))
        self.database.run(f"UPDATE packages SET downloads = downloads + 1 WHERE name IN ({names})")

    def dependent_counts(self) -> list[tuple[str, str | None]]:
        """Each committed version of the dependent view's rows."""
        records = self.topics.read("DEPENDENT", 0, self.topics.ends({"DEPENDENT": 1}, is_committed=True)["DEPENDENT", 0])
        return [(json.loads(each.key)["SECTION"], each.value and str(json.loads(each.value)["N"])) for each in records]

    def replace(self, stage: str, select: str) -> None:
        old, new = (without_downloads(parse(self.database.run(text))) for text in (self.select, select))
        counts = [{row[0]: row[1] for row in rows} for rows in (old, new)]
        await_true("the dependent view's commit", lambda: {key: n for key, n in dict(self.dependent_counts()).items() if n} == counts[0])
        await_true("tasks on both servers", lambda: self.victim.explain()["tasksMetadata"] and self.survivor.explain()["tasksMetadata"])
        earlier, group = len(self.dependent_counts()), self.survivor.explain()["consumerGroupId"]
        answers: list[Rows] = []

        def is_at_stage() -> bool:
            query = self.survivor.explain()
            has_switched = query["consumerGroupId"] != group
            assert query["replacement"] or not has_switched, "the replacement has ended before the kill"
            return has_switched if stage == "publishing" else "records to read" in (query["replacementProgress"] or "")

        with repeated(self.download), repeated(lambda: answers.append(without_downloads(self.survivor.psql("SELECT * FROM large")))), \
                ThreadPoolExecutor(1) as pool:
            await_true("the first answer", lambda: answers)
            statement = pool.submit(self.survivor.psql, f"CREATE OR REPLACE MATERIALIZED VIEW large AS {select}")
            await_true(f"the stage {stage}", lambda: (statement.done() and statement.result()) or is_at_stage(), 0.03)
            self.victim.service.kill()
            await_true("the end of the replacement", lambda: self.survivor.explain()["replacement"] is None)
            self.victim.service.start().wait_ready()
        self.select = select
        self.assert_equal("after the replacement")
        assert new in answers and answers == [old] * answers.count(old) + [new] * answers.count(new), [
            set(each) - {*old, *new} or len(each) for each in answers]
        versions = self.dependent_counts()[earlier:]
        assert not (partial := [(key, n) for key, n in versions if all(n != each.get(key) for each in counts)]), partial
        print(f"kill -9 while {stage}: {answers.count(old)} old answers, then {answers.count(new)} new ones; "
              f"all {len(versions)} rows that the dependent view wrote are old or new", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--packages", type=int, help="default: all")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    packages = corpus.packages(options.packages)
    with Postgres() as database, Platform(options.binary, BROKER) as platform:
        trial = Trial(platform, database, packages)
        trial.create_views()
        trial.change_tables()
        for stage, select in REPLACEMENTS.items():
            trial.replace(stage, select)
    print(f"PASS: {len(packages)} packages")


if __name__ == "__main__":
    main()
