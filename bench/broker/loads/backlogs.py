"""Loads that work through records written before: reading, copying and compacting them. A trial's seconds set the size of the backlog."""

import glob
import math
import os
import time
from contextlib import closing, nullcontext, suppress

from bench.broker.clients import RAW, VALUE_BYTES, Figures
from bench.broker.loads.trial import BESIDE_SECONDS_MAX, MIB, Retention, Trial
from bench.broker.process_counts import bytes_from_disk
from tests.harness.clusters import placements_on
from tests.harness.waiting import until
from tests.harness.wire.access_control import succeed
from tests.harness.wire.group_client import Speaker

SECONDS_MAX = 20  # bounds the disk space
DRAIN_BYTES_PER_SECOND, DRAIN_PARTITIONS, BATCH_RECORDS = 250e6, 6, 15
FROM_DISK_MIN = 0.8
ALTER_PARTITION_REASSIGNMENTS = 45
COMPACTED_RECORDS_PER_SECOND, COMPACTED_VALUE_BYTES, COMPACTED_SEGMENTS = 400_000, 200, 8


def segments(trial: Trial, topic: str) -> list[str]:
    return sorted(glob.glob(os.path.join(glob.escape(trial.leader.data), f"{topic}-*", "*.log")))


def evict(paths: list[str]) -> None:
    for path in paths:
        with open(path, "rb") as segment:
            os.fdatasync(segment.fileno())
            os.posix_fadvise(segment.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def write_backlog(trial: Trial, topic: str = "") -> tuple[str, int]:
    """Returns the topic, which one broker must lead, and its records."""
    topic = topic or trial.topic(DRAIN_PARTITIONS)
    batches = math.ceil(min(trial.seconds, SECONDS_MAX) * DRAIN_BYTES_PER_SECOND / BATCH_RECORDS / VALUE_BYTES / DRAIN_PARTITIONS)
    records = batches * DRAIN_PARTITIONS * BATCH_RECORDS
    trial.raw("produce", topic, file=trial.batch_file(BATCH_RECORDS), partitions=DRAIN_PARTITIONS, batches=DRAIN_PARTITIONS, connections=8, window=8,
              requests=batches, seconds=BESIDE_SECONDS_MAX)
    trial.check_stored(topic, records)
    os.sync()
    return topic, records


def new_replica(trial: Trial) -> Figures:
    """From the reassignment until all new replicas are in sync."""
    leader, follower = (node.number for node in trial.cluster.brokers()[:2])
    topic = f"backlog-{next(trial.cluster.numbers)}"
    trial.cluster.create_topic(topic, [[leader]] * DRAIN_PARTITIONS, {"min.insync.replicas": "1"})
    trial.topics.append(topic)
    _, records = write_backlog(trial, topic)
    evict(segments(trial, topic))

    def copy() -> Figures:
        target = {"Name": topic, "Partitions": [{"PartitionIndex": index, "Replicas": [leader, follower]} for index in range(DRAIN_PARTITIONS)]}
        began = time.monotonic()
        with closing(Speaker(trial.leader.port)) as speaker:
            succeed(speaker, ALTER_PARTITION_REASSIGNMENTS, 0, {"TimeoutMs": 60_000, "Topics": [target]})
        until(BESIDE_SECONDS_MAX, "the new replicas", lambda: all(follower in one.in_sync for one in placements_on(trial.leader, topic)), is_timed=True)
        return {"count": records, "elapsed": time.monotonic() - began}

    return trial.measure(copy)


def drain(trial: Trial, is_cold: bool) -> Figures:
    (topic, records), pids = write_backlog(trial), trial.cluster.broker_pids()
    if is_cold:
        evict(segments(trial, topic))

    def read() -> Figures:
        if trial.client != RAW:
            return trial.clients.drain(topic, trial.address)
        # It checks that each response continues the one before, up to the end.
        got = trial.raw("history", topic, partitions=DRAIN_PARTITIONS, connections=DRAIN_PARTITIONS, bytes=MIB, once=1, seconds=BESIDE_SECONDS_MAX)
        return got | {"records": min(records, got["bytes"] // VALUE_BYTES)}

    before = bytes_from_disk(pids)
    with trial.beside_steady(20e6 / VALUE_BYTES, {}) as beside:
        found = trial.measure(read)
    if found["records"] != records:
        raise RuntimeError(f"{found['records']} of {records} records were read")
    from_disk = (bytes_from_disk(pids) - before) / (records * VALUE_BYTES)
    if is_cold and from_disk < FROM_DISK_MIN:
        raise RuntimeError(f"only {from_disk:.0%} of a cold backlog came from the disk")
    return found | beside | {"misses": 0 if is_cold else from_disk}


def cleaned_to(data: str, topic: str) -> int:
    with suppress(FileNotFoundError), open(os.path.join(data, "cleaner-offset-checkpoint"), encoding="ascii") as file:
        return next((int(line.split()[2]) for line in file if line.startswith(f"{topic} ")), 0)
    return 0


def survivors(records: int, keys: int, cleaned: int) -> list[range]:
    """The numbers that remain when the first `cleaned` records are compacted. `keys` is a multiple of 4; see Clients.open_producers."""
    return [range(0, cleaned - keys, 4), range(cleaned - keys, records)]


def compaction(trial: Trial, is_busy: bool) -> Figures:
    records = int(min(trial.seconds, SECONDS_MAX) * COMPACTED_RECORDS_PER_SECOND)
    keys = records // 32 * 4
    topic = trial.topic(1, Retention(max(records * COMPACTED_VALUE_BYTES // COMPACTED_SEGMENTS, MIB), -1))
    trial.clients.open_producers(topic, {**trial.address, "batch.size": 256 << 10}, value_bytes=COMPACTED_VALUE_BYTES, keys=keys)
    trial.clients.flood(BESIDE_SECONDS_MAX, records=records)
    trial.check_stored(topic, records)
    os.sync()
    active_base = int(os.path.basename(segments(trial, topic)[-1]).removesuffix(".log"))

    def compact() -> Figures:
        trial.alter(topic, {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0.01})
        began = time.monotonic()
        until(BESIDE_SECONDS_MAX, f"the compaction of {topic}", lambda: cleaned_to(trial.leader.data, topic) >= active_base, is_timed=True)
        return {"count": active_base, "elapsed": time.monotonic() - began}

    with trial.beside_flood(6, 4) if is_busy else nullcontext(Figures()) as beside:
        found = trial.measure(compact)
    left, expected = trial.clients.drain(topic, trial.address), survivors(records, keys, active_base)
    if (left["count"], left["sum"]) != (sum(map(len, expected)), sum(map(sum, expected))):
        raise RuntimeError(f"the {left['count']} records after compaction are not the latest of each key, of which there are {sum(map(len, expected))}")
    return found | beside
