"""The section of table.py on reads: from the page cache, plain and over TLS, and from a limited disk beside a producer."""

import glob
import os
import statistics
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial

from bench.broker.brokers import BareLoop, Broker, Highwater
from bench.broker.table_run import SINGLE, JitMeter, Run, WithTls, head, row
from tests.harness.faults.limited_disk import CLOUD_DISK, LimitedDisk, is_available
from tests.harness.wire.kafka_wire import Connection, produce_when_led

TITLE = "Reads"
SECONDS = 150
SHARES = (SINGLE,)
TOPIC, FETCH_BYTES = "history", 1 << 20
WARM_SECONDS, WINDOWS, WINDOW_SECONDS = 40, 3, 1.0
CACHED_BYTES, SMOKE_BYTES, PASS_SECONDS_MAX = 512 << 20, 128 << 20, 60
RECORDS_PER_SECOND, LEAD_IN_SECONDS, STEADY_SECONDS = 5000, 0.5, 3.0


def fill(broker: Broker, size: float) -> None:
    """One request at a time, because larger writes would bypass the page cache."""
    while size > 0:
        size -= broker.load("produce", TOPIC, 0.1, bytes=65536, window=1)["bytes"]


def read(broker: Broker, seconds: float, tls: bool = False, once: bool = False) -> float:
    """CPU seconds per GB."""
    port = broker.tls_port if tls and isinstance(broker, WithTls) else broker.port
    before = broker.cpu_ns()
    result = broker.load("history", TOPIC, seconds, port=port, bytes=FETCH_BYTES, tls=int(tls), once=int(once))
    return float((broker.cpu_ns() - before) / result["bytes"])


def restart(broker: Broker) -> None:
    broker.stop()
    broker.start()


def first_pass(broker: Broker, tls: bool) -> float:
    restart(broker)
    return read(broker, PASS_SECONDS_MAX, tls, once=True)


def evict(broker: Broker) -> None:
    if isinstance(broker, Highwater):
        restart(broker)  # it maps the pages that it has checked, and the advice below leaves those out
    for path in glob.glob(os.path.join(broker.data, f"{TOPIC}.log" if isinstance(broker, BareLoop) else f"{TOPIC}-0/*.log")):
        with open(path, "rb") as segment:
            os.posix_fadvise(segment.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def pass_from_disk(broker: Broker) -> float:
    evict(broker)
    return read(broker, PASS_SECONDS_MAX, once=True)


def medians(windows: int, readers: list[Callable[[], float] | None]) -> list[str]:
    """The readers take turns, in changing order: a JVM goes on compiling during the window after its own."""
    figures: dict[Callable[[], float], list[float]] = {reader: [] for reader in readers if reader}
    order = list(figures)
    for _ in range(windows):
        for reader in order:
            figures[reader].append(reader())
        order.reverse()
    return [f"{statistics.median(figures[reader]):.3f}" if reader else "" for reader in readers]


def cached_reads(run: Run) -> Iterator[str]:
    seconds, windows = run.seconds(WINDOW_SECONDS), 1 if run.smoke else WINDOWS
    yield f"A raw client reads one partition, 1 MiB at a time. The broker's CPU seconds per GB, medians of {windows}"
    yield "alternating windows. Highwater checks an old segment, here one from before a restart, for its first reader. The others check nothing."
    with ExitStack() as stack:
        ours, *peers = map(run.single, run.kinds)
        bare = BareLoop(run.binaries, os.path.join(run.folder, "bare"), ours.rawgen)
        stack.callback(bare.stop)
        for broker in (ours, bare, *peers):
            fill(broker, SMOKE_BYTES if run.smoke else CACHED_BYTES)
            if broker is not bare:
                stack.callback(broker.delete, TOPIC)
        os.sync()
        pids = [peer.pid for peer in peers]
        if peers:
            run.warm(pids, lambda: [read(peers[0], seconds, tls) for tls in (False, True)], WARM_SECONDS)

        def compare(name: str, reader: Callable[[], float], tls: bool) -> str:
            others = [None if tls else partial(read, bare, seconds), *(partial(read, peer, seconds, tls) for peer in peers)]
            return row(name, *medians(windows, [reader, *others]))

        yield head("", "Highwater", "a bare `sendfile` loop", *["Apache Kafka"] * len(peers))
        with JitMeter(pids) as jit:
            yield compare("new segment", partial(read, ours, seconds), False)
            for tls, suffix in ((False, ""), (True, ", over TLS")):
                first = medians(windows, [partial(first_pass, ours, tls)])
                yield row(f"old segment, first reader{suffix}", *first, "", *[""] * len(peers))
                yield compare(f"old segment, further readers{suffix}", partial(read, ours, seconds, tls), tls)
            yield row("from the disk, first reader", *medians(windows, [partial(pass_from_disk, one) for one in (ours, bare, *peers)]))
            yield compare("from the disk, further readers", partial(read, ours, seconds), False)
        if peers:
            yield f"\n{jit.sentence()}"


def steady(broker: Broker, disk: LimitedDisk, seconds: float, has_reader: bool) -> tuple[float, float, float]:
    """The p50 and the p99 in ms, and the MB/s of the reader."""
    broker.topics += 1
    topic = f"steady-{broker.topics}"
    with disk.unlimited():
        evict(broker)
        with Connection(broker.port) as connection:
            for name in (topic, f"{topic}-lead-in"):
                connection.create_topic(name, 1)
            produce_when_led(connection, TOPIC, 0, [b""])  # waits until the log is open
        broker.load("steady", f"{topic}-lead-in", min(seconds, LEAD_IN_SECONDS), rate=RECORDS_PER_SECOND)
    before = disk.counts()
    with ThreadPoolExecutor(1) as pool:
        reader = pool.submit(broker.load, "history", TOPIC, seconds, bytes=FETCH_BYTES, once=1) if has_reader else None
        latency = broker.load("steady", topic, seconds, rate=RECORDS_PER_SECOND)
        got = reader.result() if reader else {"bytes": 0, "mb_per_s": 0}
    if (disk.counts() - before).bytes_read < got["bytes"]:
        raise RuntimeError("the reader was served from the page cache")
    return latency["p50_us"] / 1e3, latency["p99_us"] / 1e3, got["mb_per_s"]


def disk_reads(run: Run) -> Iterator[str]:
    if not is_available():
        yield "\nNOT RUN: the limited disk needs root, FUSE and loop devices"
        return
    seconds, windows = run.seconds(STEADY_SECONDS), 1 if run.smoke else WINDOWS
    yield f"\nOne broker on a limited disk (`tests/harness/faults/limited_disk.py`) takes {RECORDS_PER_SECOND:,} synced records of 1 KB a second. Latency runs"
    yield f"until a consumer has the record. Medians of {windows} alternating windows of {seconds:g} s."
    folder = os.path.join(run.folder, "limited")
    with ExitStack() as stack:
        disk = stack.enter_context(LimitedDisk(os.path.join(folder, "data")))
        with disk.unlimited():
            broker = Highwater(run.binaries, folder, "fsync", os.path.join(run.binaries, "rawgen"))
            stack.callback(broker.node.kill)
            fill(broker, seconds * CLOUD_DISK.bytes_per_second)
        rounds = [[steady(broker, disk, seconds, has_reader) for has_reader in (False, True)] for _ in range(windows)]
    yield head("", "p50, ms", "p99, ms", "the reader's MB/s")
    for name, results in zip(("alone", "beside a consumer that catches up from the disk"), zip(*rounds, strict=True), strict=True):
        p50_ms, p99_ms, mb_per_s = map(statistics.median, zip(*results, strict=True))
        yield row(name, f"{p50_ms:.1f}", f"{p99_ms:.1f}", f"{mb_per_s:.0f}" if mb_per_s else "")


def measure(run: Run) -> Iterator[str]:
    yield from cached_reads(run)
    yield from disk_reads(run)
