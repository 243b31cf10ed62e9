"""Loads of Apache Kafka's own tools, with their default settings. Each run is a new JVM, as it is for a user."""

import re
import subprocess

from bench.broker.clients import VALUE_BYTES, Figures
from bench.broker.loads.backlogs import write_backlog
from bench.broker.loads.trial import BESIDE_SECONDS_MAX, BOUNDED, Trial

# Those of kafka-run-class.sh.
TOOL_FLAGS = ("-Xmx512M", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35")
# For each second of a run.
PRODUCED_RECORDS, TIMED_RECORDS = 37_500, 1000


def run_tool(trial: Trial, name: str, topic: str, records: int, pattern: str, *options: object) -> list[float]:
    """Returns the groups of the pattern in its output."""
    apache = trial.testbed.run.apache
    assert apache is not None
    words = ("--bootstrap-server", trial.address["bootstrap.servers"], "--topic", topic, "--num-records", records, *options)
    done = subprocess.run([*apache.java_with(*TOOL_FLAGS), f"org.apache.kafka.tools.{name}", *map(str, words)], capture_output=True, text=True,
                          timeout=BESIDE_SECONDS_MAX, check=False)
    if done.returncode != 0 or not (found := re.search(pattern, done.stdout)):
        raise RuntimeError(f"{name} failed: {done.stdout[-500:]}{done.stderr[-500:]}")
    return [float(group) for group in found.groups()]


def producer_tool(trial: Trial, partitions: int) -> Figures:
    topic, records = trial.topic(partitions, BOUNDED), int(trial.seconds * PRODUCED_RECORDS)

    def send() -> Figures:
        per_second, median, p99 = run_tool(trial, "ProducerPerformance", topic, records, r"([\d.]+) records/sec .* (\d+) ms 50th, .* (\d+) ms 99th",
                                           "--record-size", VALUE_BYTES, "--throughput", -1)
        return {"count": records, "elapsed": records / per_second, "p50_ms": median, "p99_ms": p99}

    found = trial.measure(send)
    trial.check_stored(topic, records)
    return found


def consumer_tool(trial: Trial) -> Figures:
    """The time leaves out the group's first rebalance, as the tool's `fetch.MB.sec` does."""
    topic, records = write_backlog(trial)

    def read() -> Figures:
        count, fetch_ms = run_tool(trial, "ConsumerPerformance", topic, records, r"(?m), (\d+), [\d.]+, -?\d+, (\d+), [\d.]+, [\d.]+$")
        if count != records:
            raise RuntimeError(f"{count:.0f} of {records} records were read")
        return {"count": records, "elapsed": fetch_ms / 1e3}

    return trial.measure(read)


def latency_tool(trial: Trial) -> Figures:
    topic, records = trial.topic(1), int(trial.seconds * TIMED_RECORDS)

    def send_and_receive() -> Figures:
        mean, p99 = run_tool(trial, "EndToEndLatency", topic, records, r"Avg latency: ([\d.]+) ms\s+Percentiles: .* 99th = (\d+),",
                             "--producer-acks", "all", "--record-size", VALUE_BYTES)
        return {"count": records, "elapsed": records * mean / 1e3, "mean_ms": mean, "p99_ms": p99}

    return trial.measure(send_and_receive)
