"""Loads Nexmark's events into a node, starts the queries on a SQL server, and compares result topics with DuckDB's batch answers."""

import json
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from bench.sql.nexmark_events import COLUMNS, generate
from bench.sql.nexmark_queries import QUERIES
from tests.harness import downloads
from tests.harness.services import Platform, Service
from tests.harness.wire.kafka_wire import Connection, leader_of

downloads.make_importable("duckdb")

import duckdb  # noqa: E402

DAY = 86_400_000


class Lab:
    """`prefix` begins the names of the input topics."""

    def __init__(self, platform: Platform, events: int, partitions: int, interval: int = 1, seed: int = 1, prefix: str = "") -> None:
        self.platform, self.partitions, self.prefix = platform, partitions, prefix
        self.folder = Path(platform.folder) / f"{prefix}events"
        self.folder.mkdir()
        # Recent enough for the retention of the topics, and around a midnight, so that the daily reports have two days.
        midnight = int(time.time()) * 1000 // DAY * DAY - DAY
        self.pause = generate(self.folder, events, midnight - events * interval // 2, interval, seed)
        self.database = duckdb.connect(config={"threads": 1, "temp_directory": str(self.folder / "spill")})
        self.counts = {}
        for topic, columns in COLUMNS.items():
            self.read_json(topic, self.folder / topic, dict(column.split() for column in columns.split(", ")))
            self.counts[topic] = self.database.sql(f"SELECT COUNT(*) FROM {topic}").fetchall()[0][0]
            self.produce(topic)

    def create_topic(self, topic: str) -> None:
        with Connection(self.platform.node.port) as connection:
            assert connection.create_topic(topic, self.partitions) == 0
            for partition in range(self.partitions):
                leader_of(connection, topic, partition)

    def produce(self, topic: str) -> None:
        """Events have no key, and go to the partitions in turn."""
        self.create_topic(self.prefix + topic)
        command = ["kcat", "-P", "-b", self.platform.bootstrap, "-t", self.prefix + topic, "-X", "enable.idempotence=true"]
        lines = (self.folder / topic).read_bytes().splitlines(keepends=True)
        if topic == "label":
            keyed = b"".join(b"%d|%s" % pair for pair in enumerate(lines))
            subprocess.run([*command, "-K", "|", "-X", "partitioner=murmur2"], input=keyed, check=True, timeout=600)
            return
        for partition in range(self.partitions):
            subprocess.run([*command, "-p", str(partition)], input=b"".join(lines[partition::self.partitions]), check=True, timeout=600)

    def read_json(self, table: str, path: Path, columns: dict[str, str]) -> None:
        self.database.execute(f"CREATE OR REPLACE TABLE {table} AS FROM read_json('{path}', format='newline_delimited', columns={columns})")

    def columns_of(self, name: str) -> dict[str, str]:
        """Of a query's result, with upper-case names, and types that Flink and DuckDB both know."""
        types = {"VARCHAR": "STRING", "DECIMAL": "DECIMAL(23, 3)"}
        described = self.database.sql(f"DESCRIBE {QUERIES[name].batch}").fetchall()
        return {row[0].upper(): types.get(row[1].split("(")[0], "BIGINT") for row in described}

    def declare_sources(self, server: Service) -> None:
        for topic, columns in COLUMNS.items():
            kind, columns = ("TABLE", columns.replace("id BIGINT", "id BIGINT PRIMARY KEY")) if topic == "label" else ("STREAM", columns)
            execute(server, f"CREATE {kind} {topic} ({columns}) WITH (kafka_topic='{self.prefix}{topic}', format='JSON', timestamp='ts')")

    def records(self, topic: str) -> Iterator[tuple[bytes, bytes]]:
        """Keys and values; null is empty."""
        command = ["kcat", "-Ceq", "-b", self.platform.bootstrap, "-t", topic, "-X", "fetch.wait.max.ms=10", "-X", "queued.min.messages=10000000",
                   "-X", "queued.max.messages.kbytes=2000000", "-f", r"%K %S\n%k%s"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, bufsize=1 << 20) as reader:
            assert reader.stdout
            while sizes := reader.stdout.readline().split():
                yield reader.stdout.read(max(int(sizes[0]), 0)), reader.stdout.read(max(int(sizes[1]), 0))
        assert reader.returncode == 0

    def difference(self, name: str, topic: str, keys: list[str]) -> str:
        """Empty if the topic holds the batch answer. `keys` names the columns that are only in the JSON of the records' keys."""
        query, decoder = QUERIES[name], json.JSONDecoder()
        with open(self.folder / "result", "wb") as file:
            for key, value in dict(self.records(topic)).items() if query.key else self.records(topic):
                if value and keys:
                    fields = decoder.raw_decode(key.decode(errors="replace"))[0] if key else None  # a window may follow it
                    value = json.dumps(fields if len(keys) > 1 else {keys[0]: fields})[:-1].encode() + b"," + value[1:]
                if value or not query.key:
                    file.write(value + b"\n")
        self.read_json("result", self.folder / "result", self.columns_of(name))
        actual, expected = (query.compared.format(result=result, pause=self.pause) for result in ("result", f"({query.batch})"))
        self.database.execute(f"CREATE OR REPLACE TABLE expected AS {expected}")
        count = self.database.sql("SELECT COUNT(*) FROM expected").fetchall()[0][0]
        assert count > 0, f"{name} has no result"
        missing = self.database.sql(f"FROM expected EXCEPT ALL {actual}")
        if self.database.sql(f"SELECT COUNT(*) FROM ({actual})").fetchall()[0][0] == count and not missing.limit(1).fetchall():
            return ""
        wrong = self.database.sql(f"{actual} EXCEPT ALL FROM expected")
        return (f"{name}: {len(missing)} of {count} rows are missing, such as {missing.limit(2).fetchall()}; "
                f"{len(wrong)} are wrong, such as {wrong.limit(2).fetchall()}")


def execute(server: Service, statement: str) -> list[dict]:
    response = server.post("/ksql", {"ksql": statement + ";", "streamsProperties": {"auto.offset.reset": "earliest"}})
    assert response.status == 200, f"{statement}\n{response}"
    return response.json()


def start_query(server: Service, name: str, topic: str) -> list[str]:
    """Returns the key columns of the result."""
    query = QUERIES[name]
    execute(server, f"CREATE {'TABLE' if query.key else 'STREAM'} {name} WITH (kafka_topic='{topic}') AS {query.ours}")
    return [field["name"] for field in execute(server, f"DESCRIBE {name}")[0]["sourceDescription"]["fields"] if field.get("type") == "KEY"]
