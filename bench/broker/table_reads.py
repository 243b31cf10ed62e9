"""The section of table.py on reads: from the page cache, plain and over TLS, and from a limited disk beside a producer."""

import glob
import os
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial

from bench.broker.brokers import BareLoop, Broker, Highwater
from bench.broker.process_counts import bytes_from_disk
from bench.broker.table_run import APACHE, Run, head, row
from bench.broker.table_single import SINGLE, WithTls, observe_single, single, warm_single
from bench.broker.windows import Window, cell, disturbed_sentence
from tests.harness.faults.limited_disk import CLOUD_DISK, LimitedDisk, is_available
from tests.harness.wire.kafka_wire import Connection, produce_when_led

TITLE = "Reads"
SHARES = (SINGLE,)
TOPIC, FETCH_BYTES = "history", 1 << 20
CACHED_BYTES, SMOKE_BYTES, PASS_SECONDS_MAX, WARM_SECONDS = 512 << 20, 128 << 20, 60, 2
RECORDS_PER_SECOND, LEAD_IN_SECONDS = 5000, 0.5

Reader = Callable[[], Window]


def segments(broker: Broker) -> list[str]:
    return glob.glob(os.path.join(broker.data, f"{TOPIC}.log" if isinstance(broker, BareLoop) else f"{TOPIC}-0/*.log"))


def fill(broker: Broker, size: float) -> None:
    while size > 0:
        size -= broker.load("produce", TOPIC, 0.1, bytes=65536, window=16)["bytes"]


def read(run: Run, broker: Broker, seconds: float, tls: bool = False, once: bool = False) -> Window:
    port = broker.tls_port if tls and isinstance(broker, WithTls) else broker.port

    def load() -> Window:
        return {"bytes": broker.load("history", TOPIC, seconds, port=port, bytes=FETCH_BYTES, tls=int(tls), once=int(once))["bytes"]}

    before = bytes_from_disk([broker.pid])
    found = observe_single(run, broker, load)
    return found | {"cpu_s_per_gb": found["cpu_seconds"] / found["bytes"] * 1e9, "misses": (bytes_from_disk([broker.pid]) - before) / found["bytes"]}


def cache(broker: Broker) -> None:
    """Some kernels evict pages that have been idle for a minute. Reading the files leaves the broker's state as it is."""
    for path in segments(broker):
        with open(path, "rb") as segment, open(os.devnull, "wb") as nowhere:
            while os.sendfile(nowhere.fileno(), segment.fileno(), None, 1 << 30):
                pass


def cached_read(run: Run, broker: Broker, tls: bool) -> Window:
    cache(broker)
    return read(run, broker, run.window_seconds, tls)


def evict(broker: Broker) -> None:
    for path in segments(broker):
        with open(path, "rb") as segment:
            os.posix_fadvise(segment.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def pass_from_disk(run: Run, broker: Broker) -> Window:
    evict(broker)
    return read(run, broker, PASS_SECONDS_MAX, once=True) | {"misses": 0}  # they are intended


def in_turns(run: Run, *readers: Reader | None) -> list[list[Window]]:
    found: list[list[Window]] = [[] for _ in readers]
    order = [(reader, windows) for reader, windows in zip(readers, found, strict=True) if reader]
    for _ in range(run.rounds):
        for reader, windows in order:
            windows.append(reader())
        order.reverse()
    return found


def cached_reads(run: Run) -> dict[str, list[list[Window]]]:
    """By row, the windows of Highwater, the bare loop and Apache."""
    with ExitStack() as stack:
        ours, *peers = (single(run, system) for system in run.available(run.highwater, APACHE))
        bare = BareLoop(run.binaries, os.path.join(run.folder, "bare"), ours.rawgen)
        stack.callback(bare.stop)
        for broker in (*peers, bare, ours):  # ours last, so that its pages are still those that it wrote
            fill(broker, SMOKE_BYTES if run.smoke else CACHED_BYTES)
            if broker is not bare:
                stack.callback(broker.delete, TOPIC)
            if broker in peers:
                warm_single(run, broker, [lambda: [read(run, peers[0], WARM_SECONDS, tls) for tls in (False, True)]])
        os.sync()

        def repeated(tls: bool) -> list[list[Window]]:
            return in_turns(run, *(None if tls and one is bare else partial(cached_read, run, one, tls) for one in (ours, bare, *peers)))

        rows = {"new segment": repeated(False)}
        ours.stop()
        ours.start()
        rows |= {"old segment": repeated(False), "old segment, over TLS": repeated(True)}
        rows["from the disk"] = in_turns(run, *(partial(pass_from_disk, run, one) for one in (ours, bare, *peers)))
    return rows


def steady(run: Run, broker: Broker, disk: LimitedDisk, has_reader: bool) -> Window:
    seconds = run.window_seconds
    broker.topics += 1
    topic = f"steady-{broker.topics}"
    with disk.unlimited():
        evict(broker)
        with Connection(broker.port) as connection:
            for name in (topic, f"{topic}-lead-in"):
                connection.create_topic(name, 1)
            produce_when_led(connection, TOPIC, 0, [b""])  # waits until the log is open
        broker.load("steady", f"{topic}-lead-in", min(seconds, LEAD_IN_SECONDS), rate=RECORDS_PER_SECOND)

    def load() -> Window:
        before = disk.counts()
        with ThreadPoolExecutor(1) as pool:
            reader = pool.submit(broker.load, "history", TOPIC, seconds, bytes=FETCH_BYTES, once=1) if has_reader else None
            latency = broker.load("steady", topic, seconds, rate=RECORDS_PER_SECOND)
            got = reader.result() if reader else {"bytes": 0, "mb_per_s": 0}
        if (disk.counts() - before).bytes_read < got["bytes"]:
            raise RuntimeError("the reader was served from the page cache")
        return {"p50_ms": latency["p50_us"] / 1e3, "p99_ms": latency["p99_us"] / 1e3, "mb_per_s": got["mb_per_s"]}

    return observe_single(run, broker, load)


def disk_reads(run: Run) -> list[list[Window]]:
    """Without a reader, and with one."""
    folder = os.path.join(run.folder, "limited")
    with ExitStack() as stack:
        disk = stack.enter_context(LimitedDisk(os.path.join(folder, "data")))
        with disk.unlimited():
            broker = Highwater(run.highwater.binaries, folder, "fsync", os.path.join(run.binaries, "rawgen"))
            stack.callback(broker.node.kill)
            fill(broker, run.window_seconds * CLOUD_DISK.bytes_per_second)
        return in_turns(run, *(partial(steady, run, broker, disk, has_reader) for has_reader in (False, True)))


def measure(run: Run) -> Iterator[str]:
    highwater, *peers = systems = run.available(run.highwater, APACHE)
    rows = run.stored(systems, ("reads", run.window_seconds, run.rounds), partial(cached_reads, run))
    yield "A raw client reads one partition, 1 MiB at a time. Highwater checks an old segment, here one from before a restart."
    yield "The others check nothing. The broker's CPU seconds per GB:"
    yield head("", "Highwater", "a bare `sendfile` loop", *["Apache"] * len(peers))
    for name, columns in rows.items():
        yield row(name, *(cell(windows, "cpu_s_per_gb") for windows in columns))
    if not is_available():
        yield "\nNOT RUN: the limited disk needs root, FUSE and loop devices"
        return
    alone, beside = run.stored([highwater], ("reads from a limited disk", run.window_seconds, run.rounds), partial(disk_reads, run))
    yield f"\nOne Highwater broker on a cloud disk takes {RECORDS_PER_SECOND:,} records of 1 KB a second."
    yield head("", "p50 / p99, ms")
    yield row("alone", cell(alone, "p50_ms", "p99_ms"))
    yield row(f"beside a consumer that catches up from the disk at {cell(beside, 'mb_per_s')} MB/s", cell(beside, "p50_ms", "p99_ms"))
    yield disturbed_sentence([window for columns in (*rows.values(), [alone, beside]) for windows in columns for window in windows])
