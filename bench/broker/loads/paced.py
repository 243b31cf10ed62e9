"""Loads at a fixed rate, whose latency runs until a consumer has the record."""

import json
import os
import struct
from collections.abc import Callable, Sequence
from contextlib import closing
from functools import partial

from bench.broker.clients import Figures
from bench.broker.loads.testbed import Testbed
from bench.broker.loads.trial import Retention, Trial, measure_window
from bench.broker.process_counts import system_calls, wake_ups
from tests.harness.apache.interop_node import Conversation
from tests.harness.wire.kafka_wire import Connection

COUNTED_SECONDS = 2


def paced(trial: Trial, rate: float, partitions: int, retention: Retention | None = None, clients: int = 1, tls: bool = False) -> Figures:
    """`rate` is in records per second. Several `clients` are so many producers, and as many consumers in one group."""
    topic = trial.topic(partitions, retention)
    address = trial.testbed.tls_address(trial.leader, trial.client) if tls else trial.address
    group = {"group.id": topic, "auto.offset.reset": "earliest"} if clients > 1 else {}
    # A JIT compiler goes by the number of requests, and one partition gets few.
    trial.clients.open_producers(topic, {**address, **({"linger.ms": 0} if trial.is_warm_up and partitions == 1 else {})}, clients)
    trial.clients.open_consumers(topic, {**address, **group}, clients)
    lead_in = trial.clients.steady(rate, trial.lead_in_seconds)
    found = trial.measure(partial(trial.clients.steady, rate, trial.seconds))
    trial.check_stored(topic, lead_in["count"] + found["count"])
    if retention:
        trial.check_retention(topic, retention)
    return found | {"late_seconds": found["elapsed"] - trial.seconds}


def counts_per_batch(pids: Sequence[int], load: Callable[[], Figures], batches: Callable[[Figures], int]) -> Figures:
    """From a run of its own, because tracing costs CPU time."""
    found = Figures()

    def work() -> None:
        before = wake_ups(pids)
        found.update(load())
        found["wake_ups"] = sum(count - before.get(thread, 0) for thread, count in wake_ups(pids).items())

    calls, count = system_calls(pids, work), batches(found)
    return {"batches_per_s": count / found["elapsed"], "wake_ups": found["wake_ups"] / count} | ({"system_calls": calls / count} if calls else {})


def count_batches(port: int, topic: str, offset: int, end: int) -> int:
    count = 0
    with Connection(port) as connection:
        while offset < end:
            error, _, data = connection.fetch(topic, 0, offset)
            if error:
                raise RuntimeError(f"fetching {topic} answered {error}")
            at, header = 0, struct.Struct(">qi11xi")
            while at + header.size <= len(data):
                base, size, last_delta = header.unpack_from(data, at)
                at, offset, count = at + 12 + size, base + last_delta + 1, count + 1
    return count


def light(trial: Trial) -> Figures:
    rate = trial.testbed.run.options.records_per_second
    found = paced(trial, rate, 1)
    if trial.is_warm_up:
        return found
    [topic] = trial.topics
    first = trial.stored(topic)
    return found | counts_per_batch(trial.cluster.broker_pids(), partial(trial.clients.steady, rate, min(trial.seconds, COUNTED_SECONDS)),
                                    lambda run: count_batches(trial.leader.port, topic, first, first + run["count"]))


def bare_loop(testbed: Testbed, seconds: float) -> Figures:
    """The light load on bare_replicas.cc."""
    run = testbed.run
    with closing(Conversation(None, os.path.join(run.folder, "bare-loop.log"), os.path.join(run.binaries, "bare_replicas"), run.folder)) as program:

        def steady(length: float) -> Figures:
            return dict(json.loads(program("steady", length)))

        pids = json.loads(program("pids"))
        found = measure_window(partial(steady, seconds), pids, testbed.pids_apart_from(None))
        return found | counts_per_batch(pids, partial(steady, min(seconds, COUNTED_SECONDS)), lambda counted: counted["count"])
