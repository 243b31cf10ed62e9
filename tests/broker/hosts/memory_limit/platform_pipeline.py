"""The package index goes from PostgreSQL through capture into views, and into four JDBC sinks and four S3 sinks."""

import itertools
import json
import re
import subprocess
from pathlib import Path
from typing import Any

from tests.broker.hosts.memory_limit.options import Options
from tests.harness import corpus
from tests.harness.connect.connect_api import create, status
from tests.harness.databases.postgres import PROGRAMS, Postgres, literal
from tests.harness.services import Service
from tests.harness.waiting import PATIENCE, until

TOPIC = "debian.public.packages"
COLUMNS = {"package": "text PRIMARY KEY", "version": "text", "section": "text", "priority": "text", "architecture": "text", "size": "bigint",
           "maintainer": "text", "description": "text"}
GLOBAL_VIEWS = [f"SELECT {column}, COUNT(*) AS n, SUM(size) AS bytes FROM packages GROUP BY {column}"
                for column in ("section", "maintainer", "priority", "architecture")]
# A view of the captured table writes all of its events twice more, so most views read the view of a section.
SECTION_VIEW = "SELECT package, version, priority, architecture, size, maintainer FROM packages WHERE section = {}"
VIEWS_OF_A_SECTION = ["SELECT maintainer, COUNT(*) AS n, SUM(size) AS bytes FROM {} GROUP BY maintainer",
                      "SELECT package, version, size FROM {} WHERE size > 100000",
                      "SELECT architecture, MIN(size) AS least, MAX(size) AS most FROM {} GROUP BY architecture",
                      "SELECT priority, COUNT(DISTINCT maintainer) AS maintainers FROM {} GROUP BY priority",
                      "SELECT version, COUNT(*) AS n FROM {} GROUP BY version HAVING COUNT(*) > 1",
                      "SELECT priority, COUNT(*) AS n, MAX(size) AS most FROM {} WHERE architecture = 'all' GROUP BY priority"]
SINKS_OF_A_KIND = 4
Row = dict[str, Any]


def worker_settings(folder: str, registry: Service) -> dict[str, str]:
    """Only those without a default."""
    settings = {"group.id": "connect", "highwater.file.allowed.paths": folder}
    for part in ("key", "value"):
        settings |= {f"{part}.converter": "io.confluent.connect.avro.AvroConverter", f"{part}.converter.schema.registry.url": registry.url}
    return settings | {f"{kind}.storage.topic": f"connect-{kind}" for kind in ("config", "offset", "status")}


class Pipeline:
    def __init__(self, options: Options, folder: str, database: Postgres, registry: Service, worker: Service, server: Service) -> None:
        self.options, self.folder, self.database = options, folder, database
        self.registry, self.worker, self.server = registry, worker, server
        self.views: list[str] = []
        self.changes = itertools.count(1)

    def fill(self) -> None:
        """The captured table gets the first hundredth of the index. The rest is for backlogs."""
        packages = corpus.packages()
        rows = [{name: fields.get(name) for name in COLUMNS} for fields in packages[::max(round(1 / self.options.factor), 1)]]
        self.database.run(f"""CREATE DATABASE copies; CREATE TABLE packages ({', '.join(map(' '.join, COLUMNS.items()))});
                              CREATE TABLE whole_index AS SELECT * FROM json_populate_recordset(NULL::packages, {literal(json.dumps(rows))})""")
        self.insert_up_to(1)

    def insert_up_to(self, percent: int) -> None:
        self.database.run(f"INSERT INTO packages SELECT * FROM whole_index WHERE abs(hashtext(package)::bigint) % 100 < {percent} ON CONFLICT DO NOTHING")

    def is_captured(self) -> bool:
        """Whether the first sink, and so the topic, has all changes."""
        return self.is_sink_right(self.sinks()[0])

    def start_connectors(self) -> None:
        create(self.worker, "debian", self.database.source("debian", "public.packages"))
        Path(self.folder, "bucket").mkdir()
        for sink in range(SINKS_OF_A_KIND):
            create(self.worker, f"table{sink}", self.database.change_event_sink(f"table{sink}") | {
                "topics": TOPIC, "connection.url": f"jdbc:postgresql://127.0.0.1:{self.database.port}/copies"})
            create(self.worker, f"files{sink}", {
                "connector.class": "io.confluent.connect.s3.S3SinkConnector", "topics": TOPIC, "store.url": f"file://{self.folder}",
                "s3.bucket.name": "bucket", "topics.dir": f"files{sink}", "format.class": "io.confluent.connect.s3.format.json.JsonFormat",
                "flush.size": 100_000, "rotate.schedule.interval.ms": 30_000, "timezone": "UTC", "behavior.on.null.values": "ignore"})

    def execute(self, statement: str) -> None:
        """Repeats a statement that is refused for now."""

        def is_done() -> bool:
            response = self.server.post("/ksql", {"ksql": f"{statement};"})
            assert response.status in (200, 429, 503), f"{statement}: {response}"
            return bool(response.status == 200)

        until(PATIENCE, statement, is_done)

    def start_views(self) -> None:
        until(PATIENCE, "the table's schema", lambda: self.registry.get(f"/subjects/{TOPIC}-value/versions").status == 200)
        self.execute(f"CREATE TABLE packages WITH (KAFKA_TOPIC='{TOPIC}', FORMAT='AVRO', ENVELOPE='DEBEZIUM')")
        sections = self.database.run("SELECT section FROM whole_index WHERE section IS NOT NULL GROUP BY 1 ORDER BY COUNT(*) DESC, 1").split("\n")
        views = {f"total{number}": query for number, query in enumerate(GLOBAL_VIEWS)}
        count = len(self.options.clients(200))
        for number, section in zip(range(count), itertools.cycle(sections)):
            views[f"section{number}"] = SECTION_VIEW.format(literal(section))
            views |= {f"section{number}_{kind}": query.format(f"section{number}") for kind, query in enumerate(VIEWS_OF_A_SECTION)}
        self.views = list(views)[:count]
        self.database.run("".join(f"CREATE VIEW {name} AS {views[name]};" for name in self.views))
        for name in self.views:
            self.execute(f"CREATE MATERIALIZED VIEW {name} AS {views[name]}")

    def change_rows(self) -> None:
        """Of each 200 rows, it updates two, moves one to another section, and deletes one."""
        number = next(self.changes)
        part = f"abs(hashtext(package || {number})::bigint) % 200"
        self.database.run(f"""UPDATE packages SET size = size + {number} WHERE {part} < 2; UPDATE packages SET section = 'libs' WHERE {part} = 2;
                              DELETE FROM packages WHERE {part} = 3""")

    def read_view(self, name: str) -> list[str] | None:
        port = re.findall(r"can connect to 127.0.0.1:(\d+)", self.server.output)[-1]
        done = subprocess.run([f"{PROGRAMS}/psql", "-XAtw", f"host=127.0.0.1 port={port} user=ann client_encoding=UTF8", "-c", f"SELECT * FROM {name}"],
                              capture_output=True, encoding="utf-8", timeout=PATIENCE)
        return sorted(done.stdout.splitlines()) if done.returncode == 0 else None

    def is_view_right(self, name: str) -> bool:
        return self.read_view(name) == sorted(self.database.run(f"TABLE {name}").splitlines())

    def digest(self, table: str, database: str) -> str:
        query = f"SELECT COUNT(*), SUM(hashtext(ROW({', '.join(COLUMNS)})::text)) FROM {table}"
        return str(self.database.run(query, check=False, database=database))

    def rows_in_files(self, sink: str) -> dict[str, Row]:
        rows: dict[str, Row] = {}
        for path in sorted(Path(self.folder).glob(f"bucket/{sink}/{TOPIC}/*/*.json")):
            for event in map(json.loads, path.read_bytes().splitlines()):
                if event["after"]:
                    rows[event["after"]["package"]] = event["after"]
                elif event["before"]:
                    rows.pop(event["before"]["package"], None)
        return rows

    def is_sink_right(self, name: str) -> bool:
        assert all(task["state"] != "FAILED" for task in status(self.worker, name)["tasks"]), status(self.worker, name)
        if name.startswith("table"):
            return self.digest(name, "copies") == self.digest("packages", "postgres")
        return self.rows_in_files(name) == {row["package"]: row for row in self.database.rows("TABLE packages")}

    @staticmethod
    def sinks() -> list[str]:
        return [f"{kind}{sink}" for kind in ("table", "files") for sink in range(SINKS_OF_A_KIND)]
