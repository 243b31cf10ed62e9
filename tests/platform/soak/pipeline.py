"""What runs from the beginning to the end, owned by one restricted user:

    PostgreSQL -> capture -> Avro -> sink into a second database
                                  -> SQL: packages per section -> sink into that database
    REST proxy -> downloads -> SQL: downloads per section, in total and per window
    REST proxy -> visits, a wide topic that keeps 500 partitions of every node active

A mirror copies all of its topics, groups and schemas to the second cluster."""

import itertools
import json
from pathlib import Path

from tests.harness.connect.connect_api import create
from tests.harness.databases.postgres import literal
from tests.harness.security.oauth_platform import AVRO, prefixed
from tests.harness.services import write_properties
from tests.harness.waiting import PATIENCE
from tests.platform.soak import accounts, settings
from tests.platform.soak.accounts import OWNER
from tests.platform.soak.sites import PARTITIONS

PACKAGES, SECTIONS, DOWNLOADS, VISITS = "debian.public.packages", "debian.sections", "debian.downloads", "debian.visits"
EVENT_PARTITIONS = {DOWNLOADS: PARTITIONS, VISITS: 500}
TIERED = "remote.storage.enable=true"
COPY = {"database": "copy"}
SINK, MIRROR = "debian.copy", "standby"
CLOCK = "~clock"  # the name and section of a row whose size is the time of its last change
WINDOW_MS = 10_000
COLUMNS = {"package": "text PRIMARY KEY", "version": "text", "section": "text", "size": "bigint", "maintainer": "text", "description": "text"}
QUERIES = f"""
CREATE TABLE packages WITH (KAFKA_TOPIC='{PACKAGES}', KEY_FORMAT='AVRO', VALUE_FORMAT='AVRO');
CREATE TABLE sections WITH (KAFKA_TOPIC='{SECTIONS}') AS
  SELECT after->section AS section, COUNT(*) AS packages, SUM(after->size) AS bytes FROM packages WHERE after IS NOT NULL GROUP BY after->section;
CREATE STREAM downloads (package STRING KEY, section STRING) WITH (KAFKA_TOPIC='{DOWNLOADS}', VALUE_FORMAT='JSON');
CREATE TABLE totals WITH (KAFKA_TOPIC='debian.totals') AS SELECT section, COUNT(*) AS n FROM downloads GROUP BY section;
CREATE TABLE recent WITH (KAFKA_TOPIC='debian.recent') AS SELECT section, COUNT(*) AS n FROM downloads
  WINDOW TUMBLING (SIZE {WINDOW_MS} MILLISECONDS, RETENTION 4 MINUTES, GRACE PERIOD 3 MINUTES) GROUP BY section;
"""


def insert(packages):
    rows = (", ".join(literal(package[name]) if name in package else "NULL" for name in COLUMNS) for package in packages)
    return f"INSERT INTO packages VALUES ({'), ('.join(rows)}) ON CONFLICT DO NOTHING"


def execute(server, statements):
    response = server.post("/ksql", {"ksql": statements, "streamsProperties": {"auto.offset.reset": "earliest", "processing.guarantee": "exactly_once_v2"}})
    assert response.status == 200, response


def select(server, query):
    response = server.post("/query-stream", {"sql": query})
    assert response.status == 200, response
    rows = [json.loads(line) for line in response.text.splitlines()[1:] if line]
    assert all(isinstance(row, list) for row in rows), rows[-1]
    return rows


def avro_converter(site, user, part):
    """A team's connector brings its own login and authorities."""
    return {f"{part}.converter": AVRO} | prefixed(f"{part}.converter.", {
        "schema.registry.url": site.registry_urls(), "schema.registry.ssl.truststore.type": "PEM",
        "schema.registry.ssl.truststore.certificates": Path(site.ca).read_text(),
        "basic.auth.credentials.source": "USER_INFO", "basic.auth.user.info": ":".join(accounts.login(user))})


def into_copy(database):
    return {"connection.url": f"jdbc:postgresql://127.0.0.1:{database.port}/copy"}


class Pipeline:
    def __init__(self, source, target, database):
        self.source, self.target, self.database = source, target, database
        self.source_file = target.folder / "source.properties"

    def fill(self, packages):
        self.database.run(f"CREATE DATABASE copy; CREATE TABLE packages ({', '.join(f'{name} {kind}' for name, kind in COLUMNS.items())})")
        rows = iter([{"package": CLOCK, "section": CLOCK, "size": "0"}, *packages])
        while batch := list(itertools.islice(rows, 10_000)):
            self.database.run(insert(batch))

    def add_connector(self, name, config):
        create(self.source.http("connect", OWNER), name, config | avro_converter(self.source, OWNER, "key") | avro_converter(self.source, OWNER, "value"))

    def start_capture(self):
        for topic in PACKAGES, DOWNLOADS:
            self.source.create_topic(topic, TIERED)
        self.source.create_topic(VISITS, *(f"{key}={value}" for key, value in settings.WIDE_TOPIC.items()), partitions=EVENT_PARTITIONS[VISITS])
        self.add_connector("debian.capture", self.database.source(OWNER, "public.packages"))
        self.add_connector(SINK, self.database.change_event_sink("packages") | into_copy(self.database) | {"topics": PACKAGES, "tasks.max": 2})

    def has_schemas(self):
        return self.source.http("registry", OWNER).get(f"/subjects/{PACKAGES}-value/versions").status == 200

    def start_queries(self):
        execute(self.source.http("sql-server", OWNER), QUERIES)
        self.add_connector("debian.report", self.database.sink() | into_copy(self.database) | {
            "topics": SECTIONS, "table.name.format": "sections", "pk.mode": "record_key", "pk.fields": "SECTION", "auto.create": "true"})

    def start_mirror(self, binary):
        user = ":".join(accounts.login("mirror"))
        write_properties(self.source_file, self.source.client("mirror") | {
            "schema.registry.url": self.source.registry_urls(), "schema.registry.ssl.truststore.location": self.source.ca,
            "basic.auth.credentials.source": "USER_INFO", "basic.auth.user.info": user})
        self.target.connect_tool("mirror", "create", MIRROR, "--source", self.source_file, "--topics", r"debian\..*",
                                 "--target-registry", self.target.registry_urls(), "--set", f"target.schema.registry.basic.auth.user.info={user}",
                                 "--set", f"target.schema.registry.ssl.truststore.location={self.target.ca}", binary=binary)
        self.target.connect_tool("mirror", "status", MIRROR, "--wait", "--timeout", PATIENCE, binary=binary)

    def clocks(self):
        """The time in seconds that each sink's table has reached; 0 if unknown."""
        queries = {"copy": f"SELECT size FROM packages WHERE package = '{CLOCK}'", "sql-and-sink": f"""SELECT "BYTES" FROM sections WHERE "SECTION" = '{CLOCK}'"""}
        found = self.database.run(f"SELECT {', '.join(f'({query})' for query in queries.values())}", check=False, **COPY) or "|"
        return {name: int(value or 0) / 1000 for name, value in zip(queries, found.split("|"))}

    def slot_bytes(self):
        """Of the database's log that the capture keeps; None while the database is down."""
        found = self.database.run("SELECT pg_current_wal_lsn() - restart_lsn FROM pg_replication_slots", check=False)
        return int(found) if found else None
