"""The section of table.py on one broker with 100,000 partitions, of which 1,000 are busy."""

import contextlib
import os
import signal
import statistics
import time
from collections.abc import Callable, Iterator

from bench.broker.brokers import process_cpu_ns
from bench.broker.table_run import Run, head, row
from bench.broker.windows import Window, disturbances, observe
from tests.harness.node import Node
from tests.harness.waiting import until
from tests.harness.wire.kafka_wire import Connection, record_batch
from tests.harness.wire.wide_topics import end_offsets, write_to_all

TITLE = "Many partitions"
SHARES = ()
TOPICS, PARTITIONS = 100, 1000
IDLE_SECONDS = 60  # the broker's longest round of checkpoints
BUSY_SECONDS, REQUESTS_PER_SECOND = 10, 5
PATIENCE = 300
SCRUB_BEGINS_SECONDS, SCRUB_SECONDS = 32, 5


class WideBroker:
    """One node with its default settings, and the end offset that each topic's partitions must have."""

    def __init__(self, run: Run) -> None:
        topics, self.partitions = (3, 100) if run.smoke else (TOPICS, PARTITIONS)
        self.ends = {f"wide-{number}": 0 for number in range(topics)}
        self.node = Node(run.folder, os.path.join(run.highwater.binaries, "highwater"))
        self.batch = record_batch([b"x" * 100], producer=(-1, -1, -1))
        self.pid = 0

    def connect(self) -> Connection:
        return Connection(self.node.port, timeout=PATIENCE)

    def launch(self) -> None:
        self.pid = self.node.launch().process.pid

    def serves(self, topic: str) -> bool:
        try:
            with self.connect() as connection:
                ends = end_offsets(connection, topic, self.partitions)
        except OSError:
            if self.node.process is None or self.node.process.process.poll() is not None:
                raise RuntimeError("the broker has ended") from None
            return False
        if ends is not None and set(ends) != {self.ends[topic]}:
            raise RuntimeError(f"the partitions of {topic} end at {sorted(set(ends))}, not at {self.ends[topic]}")
        return ends is not None

    def wait_until_served(self) -> None:
        for topic in self.ends:
            until(PATIENCE, f"that {topic} is served", lambda name=topic: self.serves(name))

    def start(self) -> None:
        self.launch()
        self.wait_until_served()

    def stop(self) -> None:
        assert self.node.process is not None
        self.node.process.send(signal.SIGTERM)
        if status := self.node.process.process.wait(PATIENCE):
            raise RuntimeError(f"the broker stopped with status {status}")
        self.node.kill()

    def create(self) -> None:
        with self.connect() as connection:
            for topic in self.ends:
                if error := connection.create_topic(topic, self.partitions):
                    raise RuntimeError(f"creating {topic} answered {error}")
        self.wait_until_served()

    def write(self, topic: str) -> None:
        with self.connect() as connection:
            write_to_all(connection, topic, self.partitions, self.batch)
        self.ends[topic] += 1

    def open_segments(self) -> int:
        count = 0
        for number in os.listdir(f"/proc/{self.pid}/fd"):
            with contextlib.suppress(FileNotFoundError):  # closed meanwhile
                count += os.readlink(f"/proc/{self.pid}/fd/{number}").startswith(os.path.join(os.path.realpath(self.node.data), "wide-"))
        return count

    def wait_until_closed(self) -> None:
        until(PATIENCE, "that no idle log has a descriptor", lambda: self.open_segments() == 0)

    def wait_until_opened(self) -> None:
        """Each core logs when it begins and when it has finished to open logs in the background."""

        def is_done() -> bool:
            assert self.node.process is not None
            log = self.node.process.output
            return bool(log.count("cleanly closed logs at their first use") == log.count("cleanly closed logs in "))

        until(PATIENCE, "that all logs are open", is_done)

    def mib(self, field: str) -> float:
        with open(f"/proc/{self.pid}/status", encoding="ascii") as status:
            return next(int(line.split()[1]) / 1024 for line in status if line.startswith(field))

    def usage_during(self, action: Callable[[], object]) -> str:
        began, before = time.monotonic(), process_cpu_ns(self.pid)
        action()
        share = (process_cpu_ns(self.pid) - before) / 1e9 / (time.monotonic() - began)
        return f"{share * 100:.1f} % of a core, {self.mib('VmRSS'):,.0f} MiB, {len(os.listdir(f'/proc/{self.pid}/fd')):,} descriptors"


def timed(action: Callable[[], object]) -> float:
    began = time.monotonic()
    action()
    return time.monotonic() - began


def write_steadily(broker: WideBroker, seconds: float, latencies: list[float]) -> None:
    topic, began = next(iter(broker.ends)), time.monotonic()
    for number in range(max(round(seconds * REQUESTS_PER_SECOND), 1)):
        latencies.append(timed(lambda: broker.write(topic)))
        time.sleep(max(began + (number + 1) / REQUESTS_PER_SECOND - time.monotonic(), 0))


def lines(run: Run) -> Iterator[str]:
    broker = WideBroker(run)
    busy, idle_seconds = broker.partitions, run.seconds(IDLE_SECONDS)
    yield f"One Highwater node with its defaults and {len(broker.ends) * busy:,} partitions, each with one replica and a few records of 100 B. One run."
    yield "A start ends when every partition has answered with its right end offset."
    yield head("", "")
    broker.node.format()
    try:
        broker.launch()
        broker.node.wait_listening()
        yield row(f"creating them, as topics of {busy:,}", f"{timed(broker.create):.1f} s")
        for topic in broker.ends:
            broker.write(topic)
        highest = broker.mib("VmHWM")
        broker.node.kill()
        seconds = timed(broker.start)
        yield row("a start after a write to each and `kill -9`", f"{seconds:.1f} s")
        if not run.smoke:
            time.sleep(max(SCRUB_BEGINS_SECONDS - seconds, 0))
            broker.wait_until_closed()
            yield row("all idle, during the daily scrub", broker.usage_during(lambda: time.sleep(SCRUB_SECONDS)))
        highest = max(highest, broker.mib("VmHWM"))
        yield row("a clean stop", f"{timed(broker.stop):.1f} s")
        broker.node.configure({"highwater.scrub.bytes.per.second": 0})  # its pass would cover both windows
        began = time.monotonic()
        yield row("the next start", f"{timed(broker.start):.1f} s")
        yield row(f"then a first write to {busy:,} of them", f"{timed(lambda: broker.write(list(broker.ends)[-1])):.2f} s")
        broker.wait_until_opened()
        yield row("from that start until all logs are checked", f"{time.monotonic() - began:.1f} s")
        broker.wait_until_closed()
        yield row(f"all idle for {idle_seconds:g} s, without a scrub", broker.usage_during(lambda: time.sleep(idle_seconds)))
        latencies: list[float] = []
        usage = broker.usage_during(lambda: write_steadily(broker, run.seconds(BUSY_SECONDS), latencies))
        if (count := broker.open_segments()) > busy:
            raise RuntimeError(f"{count} files are open for {busy} busy logs")
        yield row(f"{busy:,} are busy, each with {REQUESTS_PER_SECOND} records of 100 B per second", usage)
        yield row("a request that writes to all busy ones, median", f"{statistics.median(latencies) * 1e3:.0f} ms")
        broker.wait_until_served()
        highest = max(highest, broker.mib("VmHWM"))
        yield row("a clean stop after that", f"{timed(broker.stop):.1f} s")
        yield row("highest resident memory", f"{highest:,.0f} MiB")
    finally:
        broker.node.kill()


def measure(run: Run) -> Iterator[str]:
    def collect() -> list[str]:
        found: list[str] = []

        def load() -> Window:
            found.extend(lines(run))
            return {}

        causes = disturbances(observe(load, []))
        return found + [f"\nThis run was disturbed ({', '.join(causes)})."] * bool(causes)

    yield from run.stored([run.highwater], ["many partitions"], collect)
