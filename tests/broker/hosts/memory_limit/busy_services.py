"""Services of 512 MiB that start with a backlog, or get many queries at once. Their broker has no limit. Meanwhile another client
writes small records to a topic of its own, and waits for each one's effect."""

import functools
import json
import re
import shutil
import socket
import statistics
import struct
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path
from typing import Any

from tests.broker.hosts.memory_limit.options import Options
from tests.broker.support.memory_loads import create_topics
from tests.harness.connect.connect_api import STRING, create, lines_in
from tests.harness.connect.connector_fixture import PLAIN, worker_settings
from tests.harness.faults.memory_limit import EnforcedLimit
from tests.harness.services import Platform, Service
from tests.harness.waiting import until
from tests.harness.wire.kafka_wire import Connection, record_batch
from tests.harness.wire.wide_topics import end_offsets

PATIENCE = 900
STREAM = "CREATE STREAM t (k STRING KEY, amount INT) WITH (KAFKA_TOPIC='t', VALUE_FORMAT='JSON');"
SMALL_VIEW = ["CREATE STREAM small (k STRING) WITH (KAFKA_TOPIC='small', VALUE_FORMAT='JSON');",
              "CREATE TABLE small_count AS SELECT k, COUNT(*) AS n FROM small GROUP BY k;"]


def write_records(platform: Platform, count: int, padding: int) -> None:
    lines = "".join(f'k{number % 1000}:{{"amount":1,"pad":"{"x" * padding}"}}\n' for number in range(count))
    subprocess.run(["kcat", "-P", "-b", platform.bootstrap, "-t", "t", "-K", ":", "-X", "topic.partitioner=murmur2_random"], input=lines, text=True, check=True)


def service_peak_mib(service: Service) -> int:
    return int(Path(f"/proc/{service.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) >> 10


@contextmanager
def limited(options: Options, service: Service, figures: list[str]) -> Iterator[None]:
    """Starts the service, which must be stopped, under the limit."""
    with closing(EnforcedLimit(options.limit(512))) as limit:
        service.command = limit.around(service.command)
        try:
            service.start().wait_ready()
            yield
            figures.append(f"{service_peak_mib(service)} MiB")
        finally:
            service.kill()
            name = Path(service.log_path).stem
            Path(options.folder, name).mkdir()
            shutil.copy(service.log_path, Path(options.folder, name, "log"))
            assert limit.kills() == 0, f"the kernel has killed {name} for its memory"


@contextmanager
def small_writes(platform: Platform, count_effects: Callable[[], int], figures: list[str]) -> Iterator[None]:
    """The first wait includes the start of the service's queries or tasks."""
    ending, waits = threading.Event(), list[float]()

    def write() -> None:
        with Connection(platform.node.port) as client:
            while len(waits) < 2 or not ending.wait(0.5):
                began = time.monotonic()
                assert client.produce_batch("small", 0, record_batch([b'{"k":"a"}']))[0] == 0
                until(PATIENCE, "the effect of a small write", lambda: count_effects() > len(waits))
                waits.append(time.monotonic() - began)

    pool = ThreadPoolExecutor(1)
    writer = pool.submit(write)
    try:
        yield
    finally:
        ending.set()
        pool.shutdown(wait=False)  # after a failure, the end of the service ends the writer
    writer.result()
    figures.append(f"{len(waits)} small writes took effect after {statistics.median(waits):.1f} s, at most {max(waits[1:]):.1f} s, "
                   f"the first {waits[0]:.1f} s")


@contextmanager
def platform_with_topic(options: Options, partitions: int = 12) -> Iterator[Platform]:
    with Platform(options.binary, {"group.initial.rebalance.delay.ms": 0}) as platform:
        create_topics(platform.node.port, ["t"], partitions)
        create_topics(platform.node.port, ["small"], 1)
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


def rows_of(server: Service, query: str, properties: dict[str, str] | None = None) -> list[Any] | None:
    response = server.post("/query-stream", {"sql": query, "properties": properties or {}})
    return [json.loads(line) for line in response.text.splitlines()[1:]] if response.status == 200 else None


def small_count(server: Service) -> int:
    return sum(count for count, in rows_of(server, "SELECT n FROM small_count WHERE k = 'a';") or [])


def count_once(port: int) -> str:
    """Speaks PostgreSQL's protocol itself, since thousands of psql processes would starve the server. Returns "" after a refusal."""
    login, query = struct.pack(">i", 3 << 16) + b"user\0ann\0\0", b"SELECT COUNT(*) FROM t\0"
    with socket.create_connection(("127.0.0.1", port), PATIENCE) as server, server.makefile("rb") as messages:
        server.sendall(struct.pack(">i", 4 + len(login)) + login)
        while True:
            kind, length = struct.unpack(">ci", messages.read(5))
            body = messages.read(length - 4)
            if kind == b"Z":
                server.sendall(struct.pack(">ci", b"Q", 4 + len(query)) + query)
            elif kind == b"D":
                return body[6:].decode()
            elif kind == b"E":
                assert re.search(b"too many|short of memory", body, re.IGNORECASE), body
                return ""


def count_at_once(server: Service, clients: range) -> set[str]:
    """Each client counts the stream, and repeats the query while it is refused."""
    port = int(re.findall(r"can connect to 127.0.0.1:(\d+)", server.output)[-1])
    crowding = max(len(clients) / 200, 1)
    with ThreadPoolExecutor(len(clients)) as pool:
        return set(pool.map(lambda _: until(PATIENCE * crowding, "a count", lambda: count_once(port) or time.sleep(crowding)), clients))


def views_with_a_backlog(options: Options) -> str:
    """80 sums over 12 partitions and 1,000 keys, and 55 MB."""
    figures: list[str] = []
    views = options.clients(80)
    with platform_with_topic(options) as platform:
        server = start_sql(platform, [STREAM, *SMALL_VIEW, *(f"CREATE TABLE v{view} AS SELECT k, SUM(amount) AS total FROM t GROUP BY k;" for view in views)])
        server.stop()
        write_records(platform, 250_000, 190)
        with limited(options, server, figures), small_writes(platform, lambda: small_count(server), figures):
            # The views take turns, so the first may finish as late as the last.
            for view in views:
                until(PATIENCE * max(options.factor, 1), f"view {view}",
                      lambda view=view: rows_of(server, f"SELECT total FROM v{view};") == [[250]] * 1000 or time.sleep(1))
    return ", ".join(figures)


def concurrent_scans(options: Options) -> str:
    """200 connections count a stream of 18 MB."""
    figures: list[str] = []
    with platform_with_topic(options) as platform:
        server = start_sql(platform, [STREAM, *SMALL_VIEW])
        server.stop()
        write_records(platform, 80_000, 190)
        with limited(options, server, figures), small_writes(platform, lambda: small_count(server), figures):
            assert count_at_once(server, options.clients(200)) == {"80000"}
    return ", ".join(figures)


def wide_scans(options: Options) -> str:
    """24 connections count a stream whose 200 partitions each have one batch of 900 KB."""
    figures: list[str] = []
    partitions, records = 200, 900
    with platform_with_topic(options, partitions) as platform, Connection(platform.node.port) as client:
        server = start_sql(platform, [STREAM, *SMALL_VIEW])
        server.stop()
        until(PATIENCE, "every partition", lambda: end_offsets(client, "t", partitions))
        for index in range(partitions):
            assert client.produce_batch("t", index, record_batch([b'{"amount":1,"pad":"%s"}' % (b"x" * 970)] * records)) == (0, 0)
        with limited(options, server, figures), small_writes(platform, lambda: small_count(server), figures):
            assert count_at_once(server, options.clients(24)) == {str(partitions * records)}
    return ", ".join(figures)


def file_sinks(options: Options) -> str:
    """Eight S3 sinks read 95 MB, and would each keep it all until their rotation."""
    figures: list[str] = []
    sinks, count = options.clients(8), 95_000
    with platform_with_topic(options) as platform:
        worker = start_file_sinks(platform, sinks, rotation_ms=60_000)
        file = f"{platform.folder}/small.txt"
        create(worker, "small", {"connector.class": "FileStreamSink", "topics": "small", "file": file, "value.converter": STRING})
        worker.stop()
        write_records(platform, count, 970)
        count_lines = functools.cache(lambda path: path.read_bytes().count(b"\n"))  # a file appears only when it is complete

        def lines_of(sink: int) -> int:
            return sum(map(count_lines, Path(platform.folder).glob(f"bucket/sink{sink}/t/*/*.json")))

        with limited(options, worker, figures), small_writes(platform, lambda: len(lines_in(file)), figures):
            for sink in sinks:
                until(PATIENCE * max(options.factor, 1), f"the files of sink {sink}", lambda sink=sink: lines_of(sink) == count or time.sleep(1))
    return ", ".join(figures)


BUSY_SERVICES = {load.__name__.replace("_", "-"): load for load in (views_with_a_backlog, concurrent_scans, wide_scans, file_sinks)}
