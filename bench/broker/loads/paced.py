"""Loads at a fixed rate, whose latency runs until a consumer has the record."""

import json
import os
from contextlib import closing
from functools import partial

from bench.broker.clients import Figures
from bench.broker.loads.testbed import Testbed
from bench.broker.loads.trial import Retention, Trial, measure_window
from tests.harness.apache.interop_node import Conversation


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
    return found


def light(trial: Trial) -> Figures:
    return paced(trial, trial.testbed.run.options.records_per_second, 1)


def bare_loop(testbed: Testbed, seconds: float) -> Figures:
    """The light load on bare_replicas.cc."""
    run = testbed.run
    with closing(Conversation(None, os.path.join(run.folder, "bare-loop.log"), os.path.join(run.binaries, "bare_replicas"), run.folder)) as program:
        return measure_window(lambda: json.loads(program("steady", seconds)), json.loads(program("pids")), testbed.pids_apart_from(None))
