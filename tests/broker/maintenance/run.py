"""One run: the applications stay connected to one cluster while the operations follow each other."""

import json
import os
import shutil
import subprocess
import time
from bisect import bisect_right
from collections import Counter
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path

from tests.broker.maintenance.applications import FEED, FRUGAL_JVM, has_topic, hosting, is_producer
from tests.broker.maintenance.cells import FEED_PARTITIONS, Cell, cells_of
from tests.broker.maintenance.cluster import MaintainedCluster
from tests.broker.maintenance.operations import ARRANGE, LOW_LEVELS, OPERATIONS
from tests.broker.maintenance.pauses import FOLLOWER_PAUSES, SHORT_PAUSES, create_coordinators
from tests.broker.maintenance.report import START, Result
from tests.broker.maintenance.workload import Workload
from tests.harness import corpus
from tests.harness.servers import Apache, apache_jars
from tests.harness.waiting import PATIENCE, until

EARLIER = os.environ.get("HIGHWATER_EARLIER")
# Of three keys each. A producer that hashes them must have met every new leader before a pause begins.
ROUNDS_AFTER_ARRANGING = 8


@dataclass(frozen=True)
class Plan:
    applications: tuple[str, ...]
    operations: tuple[str, ...]
    rate: int = 1  # records per second, of the feed and of each producer
    uses_index: bool = False  # the feed carries the Debian package index
    jvm_flags: tuple[str, ...] = FRUGAL_JVM  # of Apache's nodes
    records_codes: bool = True  # which needs a relay, and so adds to each pause
    follower_wait_max: float | None = None  # seconds that a write may take while only a follower pauses


def index_entries(folder: Path) -> list[str]:
    path = Path(corpus.build(folder).path)
    entries = [json.dumps(record.partition(corpus.FIELD_END)[2].decode()) for record in path.read_bytes().split(corpus.RECORD_END)[:-1]]
    path.unlink()
    assert entries, "the package index is empty; run apt-get update"
    return entries


def set_up(cluster: MaintainedCluster, plan: Plan) -> None:
    for node in cluster.nodes.values() if "upgrade" in plan.operations else ():
        node.log = os.path.join(node.folder, "earlier-release.log")
        if node.kind == "apache":
            node.apache = cluster.apache.of_release("4.3")
        else:
            node.binary = os.path.abspath(EARLIER)
    cluster.format(*(LOW_LEVELS if {"upgrade", "features"} & set(plan.operations) else ()))
    cluster.start()
    cluster.await_health()
    for topic in filter(has_topic, (FEED, *plan.applications)):
        cluster.tool("topics", "--create", "--topic", topic, "--partitions", FEED_PARTITIONS)
    if "share" in plan.applications:
        cluster.tool("configs", "--alter", "--group", "share", "--add-config", "share.auto.offset.reset=earliest")
    cluster.await_health()
    if first := SHORT_PAUSES.get(plan.operations[0]):
        create_coordinators(cluster)
        first.arrange(cluster)


def written_keys(cluster: MaintainedCluster, workload: Workload, topic: str) -> Counter[int]:
    """Of the committed records. A wrong value is an error of the application."""
    command = ["kcat", "-C", "-q", "-e", "-b", cluster.running()[0].bootstrap, "-t", topic, "-f", "%k %s\n", "-X", "isolation.level=read_committed",
               "-X", "fetch.wait.max.ms=10"]
    keys: Counter[int] = Counter()
    for line in subprocess.run(command, capture_output=True, text=True, check=True, timeout=PATIENCE).stdout.splitlines():
        key, _, value = line.partition(" ")
        keys[int(key)] += 1
        if value != workload.value_of(int(key)):
            workload.record(f"{topic} error key {key} has a wrong value")
    return keys


def judge(cluster: MaintainedCluster, workload: Workload, name: str, starts: list[float]) -> list[Cell]:
    history = workload.histories[name]
    if name == "admin":  # its pause is the time between two rounds
        available = {key: history.done[key - 1][0] for key in list(history.done) if key > 0}
    elif is_producer(name):
        available = {key: workload.submitted[key] for key in list(history.done)}
    else:
        available = {key: times[0] for key, times in list(workload.histories[FEED].done.items())}
    return cells_of(history, starts, available, written_keys(cluster, workload, name) if has_topic(name) else None)


def codes_by_operation(workload: Workload, operations: list[str], starts: list[float]) -> dict[str, dict[str, int]]:
    counts = {operation: Counter() for operation in operations}
    for moment, error in list(workload.wire_errors):
        counts[operations[bisect_right(starts, moment) - 1]][f"{error.api} {error.code}"] += 1
    return {operation: dict(each) for operation, each in counts.items()}


def long_waits(result: Result, seconds: float) -> list[str]:
    return [f"{name} in {operation}: a write took {cell.pause:.2f} s, more than {seconds} s" for name in filter(is_producer, result.cells)
            for operation, cell in result.row(name) if operation in FOLLOWER_PAUSES and cell.pause > seconds]


def await_markers(cluster: MaintainedCluster) -> None:
    """A commit is acknowledged before readers can see its records."""
    until(PATIENCE, "the last commits", lambda: "PrepareCommit" not in cluster.tool("transactions", "list"))


def run(name: str, plan: Plan, folder: Path) -> Result:
    """On the cluster of this name. Replaces `folder`, and leaves all logs there."""
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    apache = None if name == "highwater" else Apache(apache_jars(), str(folder), plan.jvm_flags)
    libraries = hosting(plan.applications)
    for library in libraries:
        library.command()
    with (closing(Workload(folder / "applications", plan.rate, index_entries(folder) if plan.uses_index else ())) as workload,
          closing(MaintainedCluster(folder, name, apache, workload.note, workload.record_wire_error if plan.records_codes else None)) as cluster):
        set_up(cluster, plan)
        result, starts = Result([START]), [time.monotonic()]

        def begin(operation: str) -> None:
            workload.note(f"operator begins {operation}")
            result.operations.append(operation)
            starts.append(time.monotonic())

        workload.start(libraries, cluster.tls_servers, cluster.authority.certificate)
        workload.await_progress()
        try:
            workload.await_progress()  # the first records waited for the applications to start
            for operation in plan.operations:
                if operation in SHORT_PAUSES and not SHORT_PAUSES[operation].is_arranged(cluster):
                    begin(ARRANGE)
                    SHORT_PAUSES[operation].arrange(cluster)
                    for _ in range(ROUNDS_AFTER_ARRANGING):
                        workload.await_progress()
                begin(operation)
                effect = OPERATIONS[operation](cluster, workload.await_progress)
                workload.await_progress()
                print(f"{name}: {operation} took {time.monotonic() - starts[-1]:.0f} s: {effect}", flush=True)
        except (AssertionError, RuntimeError, OSError, subprocess.TimeoutExpired) as problem:
            result.failure = f"{result.operations[-1]} failed: {problem}"
            print(f"{name}: {result.failure}", flush=True)
        workload.finish()
        await_markers(cluster)
        result.records = len(workload.histories[FEED].done)
        result.cells = {each: judge(cluster, workload, each, starts) for each in (FEED, *plan.applications)}
        result.codes = codes_by_operation(workload, result.operations, starts) if plan.records_codes else {}
    if cluster.leader_changes_in_pauses:
        result.faults.append(f"{cluster.leader_changes_in_pauses} leader changes in short pauses")
    if plan.follower_wait_max and name == "highwater":
        result.faults += long_waits(result, plan.follower_wait_max)
    return result
