"""The section of table.py on one broker with 100,000 partitions, of which 1,000 are busy."""

import contextlib
import os
import signal
import time
from collections.abc import Callable, Iterator
from functools import partial

from bench.broker.brokers import process_cpu_ns
from bench.broker.process_counts import field
from bench.broker.table_run import Run, System, head, row
from bench.broker.windows import Window, cell, disturbed_sentence, observe
from tests.harness.node import Node
from tests.harness.waiting import until
from tests.harness.wire.kafka_wire import Connection, record_batch
from tests.harness.wire.wide_topics import end_offsets, write_to_all

TITLE = "Many partitions"
SHARES = ()
TOPICS, PARTITIONS = 100, 1000
BUSY_SECONDS, REQUESTS_PER_SECOND = 3, 5
PATIENCE = 300
FIGURES = {"killed_s": "a start after a write to each and `kill -9`, s", "stop_s": "a clean stop, s", "start_s": "the next start, s",
           "checked_s": "from that start until all logs are checked, s", "busy_percent": f"one topic takes {REQUESTS_PER_SECOND} records a second in each partition, % of a core",
           "mib": "highest resident memory, MiB"}


class WideBroker:
    """One node without the daily scrub, and the end offset that each topic's partitions must have."""

    def __init__(self, run: Run) -> None:
        topics, self.partitions = (3, 100) if run.smoke else (TOPICS, PARTITIONS)
        self.ends = {f"wide-{number}": 0 for number in range(topics)}
        self.node = Node(run.folder, os.path.join(run.highwater.binaries, "highwater"), {"highwater.scrub.bytes.per.second": 0})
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
        self.node.format()
        self.launch()
        self.node.wait_listening()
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

    def peak_mib(self) -> float:
        return field(f"/proc/{self.pid}/status", "VmHWM") / 1024


def timed(action: Callable[[], object]) -> float:
    began = time.monotonic()
    action()
    return time.monotonic() - began


def busy_share(broker: WideBroker, seconds: float) -> float:
    """Of a core."""
    topic = next(iter(broker.ends))
    broker.write(topic)  # opens the files
    began, before = time.monotonic(), process_cpu_ns(broker.pid)
    for number in range(max(round(seconds * REQUESTS_PER_SECOND), 1)):
        broker.write(topic)
        time.sleep(max(began + (number + 1) / REQUESTS_PER_SECOND - time.monotonic(), 0))
    return float(process_cpu_ns(broker.pid) - before) / 1e9 / (time.monotonic() - began)


def cycle(run: Run, broker: WideBroker) -> Window:
    for topic in broker.ends:
        broker.write(topic)
    peaks = [broker.peak_mib()]
    broker.node.kill()
    found = {"killed_s": timed(broker.start)}
    peaks.append(broker.peak_mib())
    found["stop_s"] = timed(broker.stop)
    found["start_s"] = timed(broker.start)
    found["checked_s"] = found["start_s"] + timed(broker.wait_until_opened)
    broker.wait_until_closed()
    found["busy_percent"] = busy_share(broker, run.seconds(BUSY_SECONDS)) * 100
    if (count := broker.open_segments()) > broker.partitions:
        raise RuntimeError(f"{count} files are open for {broker.partitions} busy logs")
    broker.wait_until_served()
    return found | {"mib": max(*peaks, broker.peak_mib())}


def measure(run: Run) -> Iterator[str]:
    broker = WideBroker(run)

    def turn(_: System) -> Window:
        if not broker.pid:
            broker.create()
        return observe(partial(cycle, run, broker), [])

    try:
        [windows] = run.repeat([run.highwater], ["many partitions"], turn).values()
    finally:
        broker.node.kill()
    yield f"One Highwater node has {len(broker.ends)} topics of {broker.partitions:,} partitions, each with one replica and a few records of 100 B."
    yield "A start ends when every partition has answered with its right end offset."
    yield head("", "")
    for figure, title in FIGURES.items():
        yield row(title, cell(windows, figure))
    yield disturbed_sentence(windows)
