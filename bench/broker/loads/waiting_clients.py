"""Loads of clients that wait for each response, alone or beside the crowd.

The crowd is a Java producer without linger that sends entries of the package index to many partitions at a fixed rate, and a consumer that
must get them all. Without a crowd, a short load on 100 other partitions precedes the run, since it must leave no delay behind."""

import os
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial

from bench.broker.clients import Figures
from bench.broker.loads.closed_loop import batch_settings
from bench.broker.loads.trial import BESIDE_SECONDS_MAX, Trial
from tests.harness.waiting import PATIENCE, until

CROWD_RECORDS_PER_SECOND, FILLING_RECORDS = 2000, 12  # the latter for each partition, whose first write creates files
EARLIER_PARTITIONS, EARLIER_REQUESTS = 100, 1000
SMOKE_PARTITIONS = 10

Work = Callable[[float], Figures]  # for so many seconds


def write_to_other_partitions(trial: Trial) -> None:
    def write(topic: str) -> None:
        trial.raw("produce", topic, file=trial.batch_file(1), partitions=EARLIER_PARTITIONS, connections=4, window=5,
                  requests=EARLIER_REQUESTS, seconds=BESIDE_SECONDS_MAX)

    write(trial.kept_topic(EARLIER_PARTITIONS, write))


def beside_crowd(trial: Trial, partitions: int, work: Work) -> Work:
    clients, settings = trial.testbed.crowd_clients(), {**trial.address, "linger.ms": 0}

    def fill(topic: str) -> None:
        clients.open_producers(topic, trial.address)
        clients.flood(BESIDE_SECONDS_MAX, records=FILLING_RECORDS * partitions)
        clients.reset()
        os.sync()

    def both(seconds: float) -> Figures:
        with ThreadPoolExecutor(1) as pool:
            running = pool.submit(clients.steady, CROWD_RECORDS_PER_SECOND, seconds)
            found, crowd = work(seconds), running.result()
        return found | {"crowd_p50_ms": crowd["p50_ms"], "crowd_p99_ms": crowd["p99_ms"]}

    topic = trial.kept_topic(partitions, fill)
    clients.open_producers(topic, settings)
    clients.open_consumers(topic, trial.address)
    return both


def repeat(trial: Trial, work: Work, crowd: int) -> tuple[Figures, int]:
    """`crowd` is its partitions, or 0. Also returns the operations including those of the lead-in."""
    if crowd:
        work = beside_crowd(trial, SMOKE_PARTITIONS if trial.testbed.run.smoke else crowd, work)
    else:
        write_to_other_partitions(trial)
    lead_in = work(trial.lead_in_seconds)
    found = trial.measure(partial(work, trial.seconds))
    return found, lead_in["count"] + found["count"]


def single_records(trial: Trial, crowd: int = 0) -> Figures:
    topic = trial.topic(1)
    trial.clients.open_producers(topic, {**trial.address, **batch_settings(trial.client, 1)})
    found, sent = repeat(trial, partial(trial.clients.flood, in_flight=1), crowd)
    trial.check_stored(topic, sent)
    return found


def transactions(trial: Trial, producers: int, crowd: int = 0) -> Figures:
    topic = trial.topic(6)
    trial.clients.open_producers(topic, {**trial.address, "transactional.id": topic, "linger.ms": 0}, producers)
    found, committed = repeat(trial, trial.clients.transact, crowd)
    # The last markers may follow the response to the commit.
    until(PATIENCE, f"reading exactly {committed} committed records", lambda: trial.clients.drain(topic, trial.address)["count"] == committed)
    return found


def offset_commits(trial: Trial, consumers: int, crowd: int = 0) -> Figures:
    topic = trial.topic(1)
    trial.clients.open_committers({**trial.address, "group.id": topic}, consumers)
    return repeat(trial, partial(trial.clients.commit, topic), crowd)[0]
