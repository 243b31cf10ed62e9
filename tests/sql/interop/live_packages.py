"""Sends the Debian package index with librdkafka's defaults through a filter, left joins, counts and a top-N. While it is arriving, pull
queries with GROUP BY must come to equal DuckDB on what was sent. With two servers, one is also killed and restarted.

The input gets at most three seconds ahead of the answers, so the test does not depend on the machine's speed. From there on it alternately
pauses and slows down: an answer may wait neither for later records nor for a pause."""

import argparse
import itertools
import json
import signal
import statistics
import threading
import time
from collections.abc import Iterator
from urllib.parse import urlsplit

from tests.harness import corpus, downloads
from tests.harness.paths import BINARY
from tests.harness.services import Platform, Service
from tests.harness.waiting import PATIENCE, until
from tests.sql.oracle.deployment import BROKER, EARLIEST, EXACTLY_ONCE
from tests.sql.oracle.scenario import SHORT_SESSIONS

downloads.make_importable("duckdb")
downloads.make_importable("confluent-kafka")

import duckdb  # noqa: E402
from confluent_kafka import Producer  # noqa: E402

TICK_SECONDS, LEAD_TICKS, CHECK_TICKS = 0.2, 15, 3
SLOW_SIZE = 10  # packages in a tick
SOURCES = {"packages": "name VARCHAR, tick BIGINT, section VARCHAR, bytes BIGINT", "homepages": "name VARCHAR, host VARCHAR",
           "installs": "name VARCHAR, kibibytes BIGINT"}
# Every package is installed, so no row has to wait for the window of that join.
VIEWS = {
    "STREAM large": "SELECT name, tick, section, bytes FROM packages WHERE bytes > 10000",
    "STREAM hosted": "SELECT l.name AS name, tick, section, bytes, host FROM large l LEFT JOIN homepages h ON l.name = h.name",
    "STREAM installed": "SELECT l.name AS name, tick, section, kibibytes FROM large l LEFT JOIN installs i {within} ON l.name = i.name",
    "TABLE counts": "SELECT tick, section, COUNT(*) AS n, COUNT(host) AS hosts, SUM(bytes) AS bytes FROM hosted GROUP BY tick, section",
    "TABLE spaces": "SELECT tick, section, COUNT(*) AS n, SUM(kibibytes) AS kibibytes FROM installed GROUP BY tick, section",
    "TABLE best": "SELECT tick, place, section, n FROM (SELECT tick, section, n, "
                  "ROW_NUMBER() OVER (PARTITION BY tick ORDER BY n DESC, section) AS place FROM counts) ranked WHERE place <= 3"}
WITHIN = "WITHIN 1 HOUR GRACE PERIOD 1 MINUTE"
PULLS = [
    "SELECT section, place, COUNT(*), SUM(n) FROM best WHERE tick <= {tick} GROUP BY section, place ORDER BY section, place",
    "SELECT section, SUM(n), SUM(hosts), SUM(bytes) FROM counts WHERE tick <= {tick} GROUP BY section ORDER BY section",
    "SELECT c.section, SUM(s.n) AS packages, SUM(kibibytes) FROM counts c LEFT JOIN spaces s ON c.tick = s.tick AND c.section = s.section "
    "WHERE c.tick <= {tick} GROUP BY c.section ORDER BY packages DESC, 1 LIMIT 50 OFFSET 1"]


def endless_index() -> Iterator[dict[str, dict]]:
    """The rows of each package, by topic. After its end the index begins again, with new names."""
    packages = corpus.packages()
    for repeat in itertools.count():
        for fields in packages:
            name = f"{fields['package']}/{repeat}"
            rows = {"packages": {"name": name, "section": fields.get("section", "none"), "bytes": int(fields.get("size", 0))},
                    "installs": {"name": name, "kibibytes": int(fields.get("installed-size", 0))}}
            yield rows | ({"homepages": {"name": name, "host": urlsplit(fields["homepage"]).netloc}} if "homepage" in fields else {})


class Feed(threading.Thread):
    """Sends packages in numbered ticks until it is stopped."""

    def __init__(self, bootstrap: str, rate: int) -> None:
        super().__init__(daemon=True)
        self.producer, self.size = Producer({"bootstrap.servers": bootstrap}), int(rate * TICK_SECONDS)
        self.stopped, self.errors = threading.Event(), []
        self.limit = (LEAD_TICKS, 0)  # the last full tick, and the size of later ones
        self.ticks: list[tuple[float, dict[str, list[dict]]]] = []  # when its first record was sent, and its rows by topic

    def run(self) -> None:
        index = endless_index()
        while not self.stopped.wait(TICK_SECONDS):
            last_full, later_size = self.limit
            packages = list(itertools.islice(index, self.size if len(self.ticks) <= last_full else later_size))
            if not packages:
                continue
            rows = {topic: [each[topic] for each in packages if topic in each] for topic in SOURCES}
            rows["packages"] = [row | {"tick": len(self.ticks)} for row in rows["packages"]]
            self.send(rows, "homepages")  # a lookup finds only what has arrived
            begun = time.monotonic()
            self.send(rows, "packages", "installs")
            self.ticks.append((begun, rows))
        self.producer.close()

    def send(self, rows: dict[str, list[dict]], *topics: str) -> None:
        for topic in topics:
            for row in rows[topic]:
                self.producer.produce(topic, json.dumps(row), row["name"], on_delivery=lambda error, _: error and self.errors.append(error))
        self.producer.flush()


class Checker:
    def __init__(self, feed: Feed) -> None:
        self.feed, self.database = feed, duckdb.connect(config={"threads": 1})
        self.loaded = 0  # ticks in DuckDB
        self.confirmed = -1  # the last tick whose results were right
        self.delays: list[float] = []  # from the start of each checked tick to its right answers
        for topic, columns in SOURCES.items():
            self.database.execute(f"CREATE TABLE {topic} ({columns})")
        for name, select in VIEWS.items():
            self.database.execute(f"CREATE VIEW {name.split()[1]} AS {select.format(within='')}")

    def expected(self, tick: int) -> list[list]:
        for topic, columns in SOURCES.items():
            shape = json.dumps([dict(column.split() for column in columns.split(", "))])
            rows = [row for _, sent in self.feed.ticks[self.loaded:tick + 1] for row in sent[topic]]
            self.database.execute(f"INSERT INTO {topic} SELECT unnest(from_json(?, '{shape}'), recursive := true)", [json.dumps(rows)])
        self.loaded = max(self.loaded, tick + 1)
        return [[list(row) for row in self.database.sql(text.format(tick=tick)).fetchall()] for text in PULLS]

    @staticmethod
    def answers(server: Service, tick: int) -> list[list | None]:
        """None stands for a table that is not available."""
        responses = [server.post("/query-stream", {"sql": text.format(tick=tick) + ";"}) for text in PULLS]
        assert all(response.status in (200, 503) for response in responses), responses
        return [list(map(json.loads, each.text.splitlines()[1:])) if each.status == 200 else None for each in responses]

    def check(self, server: Service, later_size: int) -> None:
        tick = max(self.confirmed, len(self.feed.ticks) - 1 - LEAD_TICKS) + CHECK_TICKS
        self.feed.limit = (tick + LEAD_TICKS, later_size)
        until(PATIENCE, "more input", lambda: len(self.feed.ticks) > tick)
        expected, deadline = self.expected(tick), time.monotonic() + PATIENCE
        assert all(expected), "a query has no rows"
        while (actual := self.answers(server, tick)) != expected:
            assert time.monotonic() < deadline, f"up to tick {tick}, with later ticks of {later_size}: {actual} instead of {expected}"
            time.sleep(TICK_SECONDS)
        self.confirmed = tick
        self.delays.append(time.monotonic() - self.feed.ticks[tick][0])

    def observe(self, servers: list[Service], checks: int) -> None:
        for _, (later_size, server) in zip(range(checks), itertools.cycle(itertools.product((0, SLOW_SIZE), servers))):
            self.check(server, later_size)
        self.feed.limit = (len(self.feed.ticks) + LEAD_TICKS, SLOW_SIZE)  # input also arrives while a server is killed or starts

    def check_old_rows(self, server: Service) -> None:
        """While partitions move, an answer is whole or refused."""
        for actual, expected in zip(self.answers(server, self.confirmed), self.expected(self.confirmed)):
            assert actual in (None, expected), f"up to tick {self.confirmed}: {actual} instead of {expected}"


def execute(server: Service, text: str) -> list[dict]:
    response = server.post("/ksql", {"ksql": text, "streamsProperties": EARLIEST})
    assert response.status == 200, response
    return response.json()


def create_queries(servers: list[Service]) -> None:
    for topic, columns in SOURCES.items():
        kind, key = ("TABLE", "PRIMARY KEY") if topic == "homepages" else ("STREAM", "KEY")
        execute(servers[0], f"CREATE {kind} {topic} ({columns.replace('VARCHAR', f'VARCHAR {key}', 1)}) "
                            f"WITH (kafka_topic='{topic}', value_format='JSON', partitions=4);")
    for name, select in VIEWS.items():
        options = "WITH (key_format='JSON')" if name.startswith("TABLE") else ""
        execute(servers[0], f"CREATE {name} {options} AS {select.format(within=WITHIN)};")


def await_shared_tasks(servers: list[Service]) -> None:
    for query in execute(servers[0], "SHOW QUERIES;")[0]["queries"]:
        for server in servers:
            until(PATIENCE, f"tasks of {query['id']} on each server",
                  lambda on=server, name=query["id"]: execute(on, f"EXPLAIN {name};")[0]["queryDescription"]["tasksMetadata"])


def run(binary: str, count: int, rate: int, checks: int) -> None:
    # After a crash, the default guarantee would count records twice.
    settings = EXACTLY_ONCE | SHORT_SESSIONS if count > 1 else {}
    with Platform(binary, BROKER) as platform:
        servers = [platform.start("sql-server", settings | {"ksql.streams.state.dir": f"{platform.folder}/state{n}"}) for n in range(count)]
        create_queries(servers)
        await_shared_tasks(servers)
        feed = Feed(platform.bootstrap, rate)
        checker = Checker(feed)
        feed.start()
        try:
            checker.observe(servers, checks if count == 1 else checks // 3)
            if count > 1:
                servers[0].kill()
                checker.check_old_rows(servers[1])
                checker.observe(servers[1:], checks // 3)
                servers[0].start().wait_ready()
                checker.check_old_rows(servers[0])
                await_shared_tasks(servers)
                checker.observe(servers, checks // 3)
        finally:
            feed.stopped.set()
            feed.join(PATIENCE)
    assert not feed.errors, feed.errors
    print(f"PASS: {count} server(s), {sum(len(rows['packages']) for _, rows in feed.ticks)} packages; half of {len(checker.delays)} checks "
          f"were right after {statistics.median(checker.delays):.1f} s, and all after {max(checker.delays):.1f} s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--servers", type=int, nargs="+", default=[1, 2], help="a run for each")
    parser.add_argument("--rate", type=int, default=2000, help="packages per second")
    parser.add_argument("--checks", type=int, default=50)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    for count in options.servers:
        run(options.binary, count, options.rate, options.checks)


if __name__ == "__main__":
    main()
