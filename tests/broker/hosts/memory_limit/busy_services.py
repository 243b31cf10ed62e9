"""Services of 512 MiB that start with a backlog, or get many queries at once. Their broker has no limit."""

import json
import re
import subprocess
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from tests.broker.hosts.memory_limit.options import Options
from tests.harness.connect.connector_fixture import PLAIN, worker_settings
from tests.harness.databases.postgres import PROGRAMS
from tests.harness.faults.memory_limit import EnforcedLimit
from tests.harness.services import Platform, Service
from tests.harness.waiting import until

PATIENCE = 900
STREAM = "CREATE STREAM t (k STRING KEY, amount INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON');"


def write_records(platform: Platform, count: int, padding: int) -> None:
    lines = "".join(f'k{number % 1000}:{{"amount":1,"pad":"{"x" * padding}"}}\n' for number in range(count))
    subprocess.run(["kcat", "-P", "-b", platform.bootstrap, "-t", "t", "-K", ":", "-X", "topic.partitioner=murmur2_random"], input=lines, text=True, check=True)


@contextmanager
def limited(options: Options, service: Service, figures: list[str]) -> Iterator[None]:
    """Starts the service, which must be stopped, under the limit."""
    with closing(EnforcedLimit(options.limit(512))) as limit:
        service.command = limit.around(service.command)
        try:
            service.start().wait_ready()
            yield
            status = Path(f"/proc/{service.process.pid}/status").read_text()
            figures.append(f"{int(status.split('VmHWM:')[1].split()[0]) >> 10} MiB")
        finally:
            service.kill()
            assert limit.kills() == 0, "the kernel has killed the service for its memory"


@contextmanager
def platform_with_topic(options: Options) -> Iterator[Platform]:
    with Platform(options.binary, {"group.initial.rebalance.delay.ms": 0}) as platform:
        platform.tool("topic", "create", "t", "--partitions", "12")
        yield platform


def start_sql(platform: Platform, statements: list[str]) -> Service:
    server: Service = platform.start("sql-server", {"ksql.streams.state.dir": f"{platform.folder}/state", "highwater.sql.postgres.listener": "127.0.0.1:0"})
    for text in statements:
        response = server.post("/ksql", {"ksql": text, "streamsProperties": {"auto.offset.reset": "earliest"}})
        assert response.status == 200, response
    return server


def start_file_sinks(platform: Platform, sinks: range, rotation_ms: int) -> Service:
    Path(platform.folder, "bucket").mkdir()
    worker: Service = platform.start("connect", worker_settings("memory") | {"highwater.file.allowed.paths": platform.folder})
    for sink in sinks:
        config = PLAIN | {"connector.class": "io.confluent.connect.s3.S3SinkConnector", "store.url": f"file://{platform.folder}", "topics": "t",
                          "s3.bucket.name": "bucket", "format.class": "io.confluent.connect.s3.format.json.JsonFormat", "flush.size": 100_000,
                          "topics.dir": f"sink{sink}", "rotate.schedule.interval.ms": rotation_ms, "timezone": "UTC"}
        assert worker.put(f"/connectors/sink{sink}/config", config).status == 201
    return worker


def rows_of(server: Service, query: str) -> list[Any] | None:
    response = server.post("/query-stream", {"sql": query})
    return [json.loads(line) for line in response.text.splitlines()[1:]] if response.status == 200 else None


def views_with_a_backlog(options: Options) -> str:
    """80 sums over 12 partitions and 1,000 keys, and 55 MB."""
    figures: list[str] = []
    views = options.clients(80)
    with platform_with_topic(options) as platform:
        server = start_sql(platform, [STREAM, *(f"CREATE TABLE v{view} AS SELECT k, SUM(amount) AS total FROM t GROUP BY k;" for view in views)])
        server.stop()
        write_records(platform, 250_000, 190)
        with limited(options, server, figures):
            for view in views:
                until(PATIENCE, f"view {view}", lambda view=view: rows_of(server, f"SELECT total FROM v{view};") == [[250]] * 1000)
    return ", ".join(figures)


def concurrent_scans(options: Options) -> str:
    """200 connections count a stream of 18 MB, and repeat the query while it is refused."""
    figures: list[str] = []
    clients = options.clients(200)
    with platform_with_topic(options) as platform:
        server = start_sql(platform, [STREAM])
        server.stop()
        write_records(platform, 80_000, 190)
        with limited(options, server, figures), ThreadPoolExecutor(len(clients)) as pool:
            port = re.findall(r"can connect to 127.0.0.1:(\d+)", server.output)[-1]

            def count() -> str:
                done = subprocess.run([f"{PROGRAMS}/psql", "-XAtw", f"host=127.0.0.1 port={port} user=ann", "-c", "SELECT COUNT(*) FROM t"],
                                      capture_output=True, text=True, timeout=PATIENCE)
                if done.returncode != 0:
                    assert re.search("too many|short of memory", done.stderr, re.IGNORECASE), done.stderr
                    time.sleep(1)
                return done.stdout.strip()

            assert set(pool.map(lambda _: until(PATIENCE, "a count", count), clients)) == {"80000"}
    return ", ".join(figures)


def file_sinks(options: Options) -> str:
    """Eight S3 sinks read 95 MB, and would each keep it all until their rotation."""
    figures: list[str] = []
    sinks, count = options.clients(8), 95_000
    with platform_with_topic(options) as platform:
        worker = start_file_sinks(platform, sinks, rotation_ms=60_000)
        worker.stop()
        write_records(platform, count, 970)
        with limited(options, worker, figures):
            for sink in sinks:
                def lines(sink: int = sink) -> int:
                    time.sleep(1)
                    return sum(path.read_bytes().count(b"\n") for path in Path(platform.folder).glob(f"bucket/sink{sink}/t/*/*.json"))

                until(PATIENCE, f"the files of sink {sink}", lambda lines=lines: lines() == count)
    return ", ".join(figures)


BUSY_SERVICES = {load.__name__.replace("_", "-"): load for load in (views_with_a_backlog, concurrent_scans, file_sinks)}
