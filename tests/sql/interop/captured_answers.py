"""The Debian package index, with prices and times added, is captured from PostgreSQL. Views with ratios, rounding and time filters must give
pgjdbc and node-postgres PostgreSQL's types and values in three time zones: after the snapshot, after changes, and after retention has run."""

import argparse
import datetime
import os
import signal
import subprocess
from pathlib import Path

from tests.harness import corpus, downloads
from tests.harness.connect.connect_api import cluster_settings
from tests.harness.databases.postgres import PASSWORD, USER, Postgres, literal
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.storage import tiering
from tests.sql.interop.captured_view import Server, await_true
from tests.sql.oracle.deployment import BROKER
from tests.sql.oracle.topics import Topics
from tests.sql.support.converters import avro_converters
from tests.sql.support.postgres_client import ZONES

DRIVERS = Path(__file__).with_name("drivers")
SHORT_RETENTION = {"log.retention.ms": 2000, "log.retention.check.interval.ms": 200, "log.initial.task.delay.ms": 0}
# No upload lies within hours of a whole number of days before now.
TABLES = """CREATE TABLE listed (n serial, name text, section text, bytes bigint);
INSERT INTO listed (name, section, bytes) VALUES {};
CREATE TABLE packages (name text PRIMARY KEY, section text, bytes bigint, cents bigint, price numeric(9, 2), rating real, uploaded timestamptz, took interval);
INSERT INTO packages SELECT name, section, bytes, bytes % 9973, bytes % 99991 / 100.0, n % 1000 / 100.0,
  date_trunc('second', now()) - (n % 400 * 24 + 3) * interval '1 hour' - n % 997 * interval '1 minute', n % 211 * interval '1 minute' FROM listed;
CREATE TABLE sections (section text PRIMARY KEY, discount numeric(4, 3));
INSERT INTO sections SELECT section, length(section) / 40.0 FROM listed GROUP BY section"""
CHANGES = """UPDATE packages SET cents = cents * 3 + 1, price = price / 7, section = 'libs', uploaded = uploaded - interval '480 hours' WHERE name LIKE 'a%';
DELETE FROM packages WHERE name LIKE 'b%'; UPDATE packages SET price = NULL, took = NULL WHERE name LIKE 'c%';
UPDATE sections SET discount = 0.333 WHERE section LIKE 'd%'"""
VIEWS = {
    "euros": "SELECT section, SUM(cents) / 100 AS euros FROM packages GROUP BY section",
    "shares": "SELECT section, ROUND(COUNT(*) / SUM(COUNT(*)) OVER (), 6) AS share FROM packages GROUP BY section",
    "means": "SELECT section, ROUND(AVG(price) * 100) / 100 AS mean, CAST(AVG(cents) AS int) AS cents, AVG(bytes) AS bytes FROM packages GROUP BY section",
    "recent": "SELECT section, COUNT(*) AS n, MAX(uploaded) AS latest FROM packages WHERE uploaded > now() - INTERVAL '720 hours' GROUP BY section",
    "days": "SELECT CAST(uploaded AT TIME ZONE 'Europe/Berlin' AS date) AS day, SUM(price) AS revenue FROM packages GROUP BY 1",
    "slow": "SELECT section, ROUND(100.0 * COUNT(*) FILTER (WHERE took > INTERVAL '2 hours') / COUNT(*), 1) AS percent FROM packages GROUP BY section",
    "spans": "SELECT section, (EXTRACT(EPOCH FROM MAX(uploaded)) - EXTRACT(EPOCH FROM MIN(uploaded))) / 3600 AS hours FROM packages GROUP BY section",
    "ratings": "SELECT ROUND(rating::numeric, 1) AS stars, COUNT(*) AS n FROM packages GROUP BY 1",
    "discounts": "SELECT section, ROUND(SUM(price * (1 - discount)), 2) AS net FROM packages JOIN sections USING (section) GROUP BY section",
    "large": "SELECT name, ROUND(bytes / 1048576.0, 2) AS mebibytes, uploaded, uploaded + took AS built FROM packages WHERE bytes > 20000000"}
LATE_VIEW = {"late": "SELECT COUNT(*) AS n, SUM(cents) / 100 AS euros, MIN(uploaded) AS earliest FROM packages"}
# These depend on the session's time zone, or have a parameter.
SESSION_READS = ["SELECT date_trunc('day', uploaded) AS day, COUNT(*) AS n FROM large GROUP BY 1 ORDER BY 1",
                 "SELECT section, CAST(latest AS date) AS day, to_char(latest, 'HH24:MI') AS clock FROM recent ORDER BY 1",
                 "SELECT COUNT(*) AS n FROM large WHERE uploaded < $1"]


class Trial:
    def __init__(self, platform: Platform, database: Postgres, packages: list[dict[str, str]]) -> None:
        self.platform, self.database, self.reads = platform, database, list(SESSION_READS)
        database.run("CREATE DATABASE debian LOCALE 'C' ENCODING 'UTF8' TEMPLATE template0")
        self.run(TABLES.format(",".join(f"({literal(it['package'])}, {literal(it.get('section', 'none'))}, {int(it.get('size', 0))})" for it in packages)))
        registry = platform.start("registry").url
        config = database.source("debian", "public.packages,public.sections") | {"database.dbname": "debian", "highwater.copy": "true"}
        assert platform.start("connect", cluster_settings("debian")).put("/connectors/debian/config", config | avro_converters(registry)).status == 201
        self.server, topics = Server(platform, registry), Topics(platform.node.port)
        for name in "packages", "sections":
            topic, count = f"debian.public.{name}", int(self.run(f"SELECT COUNT(*) FROM {name}"))
            await_true(f"the snapshot of {name}", lambda topic=topic, count=count: topic in topics.partition_counts()
                       and sum(topics.ends({topic: 1}).values()) >= count)
            self.server.psql(f"CREATE TABLE {name} WITH (kafka_topic='{topic}', format='AVRO', envelope='DEBEZIUM')")

    def run(self, text: str) -> str:
        answer: str = self.database.run(text, database="debian")
        return answer

    def create(self, views: dict[str, str]) -> None:
        for name, select in views.items():
            self.run(f"CREATE VIEW {name} AS {select}")
            self.server.psql(f"CREATE MATERIALIZED VIEW {name} AS {select}")
            self.reads.append(f"SELECT {'n, euros, earliest' if name in LATE_VIEW else '*'} FROM {name} ORDER BY 1")  # without the generated key

    def read(self, driver: str, zone: str, url: str, instant: str) -> list[str]:
        command = (["node", "read_answers.cjs"] if driver == "node-postgres" else
                   ["java", "-XX:TieredStopAtLevel=1", f"-Duser.timezone={zone}", "-cp", f"{downloads.installed('pgjdbc')}/libs/*", "ReadAnswers.java"])
        environment = os.environ | {"TZ": zone, "NODE_PATH": f"{downloads.installed('node-postgres')}/node_modules"}
        return subprocess.check_output([*command, url, instant, *self.reads], cwd=DRIVERS, env=environment, encoding="utf-8", timeout=900).splitlines()

    def assert_equal(self, when: str) -> None:
        instant = (datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=5))) - datetime.timedelta(days=100)).isoformat(timespec="seconds")
        theirs = f"postgresql://127.0.0.1:{self.database.port}/debian?user={USER}&password={PASSWORD}"
        ours = f"postgresql://127.0.0.1:{self.server.port}/debian?user=ann"
        for driver in "node-postgres", "pgjdbc":
            for zone in ZONES:
                expected = self.read(driver, zone, theirs, instant)
                assert len(expected) > 400, expected
                try:
                    await_true("equal answers", lambda driver=driver, zone=zone, expected=expected: self.read(driver, zone, ours, instant) == expected, 3)
                except AssertionError:
                    print(*sorted(set(expected) ^ set(self.read(driver, zone, ours, instant)))[:40], sep="\n")
                    raise
                print(f"{when}: {driver} in {zone} reads PostgreSQL's {len(expected)} rows of {len(self.reads)} queries", flush=True)

    def await_retention(self) -> None:
        """Of a topic with the brokers' defaults, whose record is newer than all events."""
        self.platform.tool("topic", "create", "ordinary", "-p", "1")
        self.platform.tool("produce", "ordinary", input="a record\n")
        await_true("retention", lambda: tiering.Partition(self.platform.node.port, "ordinary").offset(tiering.EARLIEST) > 0)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--packages", type=int, help="default: all")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    packages = corpus.packages(options.packages)
    with Postgres() as database, Platform(options.binary, BROKER | SHORT_RETENTION) as platform:
        trial = Trial(platform, database, packages)
        trial.create(VIEWS)
        trial.assert_equal("after the snapshot")
        trial.run(CHANGES)
        trial.await_retention()
        trial.create(LATE_VIEW)
        trial.assert_equal("after changes and retention")
    print(f"PASS: {len(packages)} packages")


if __name__ == "__main__":
    main()
