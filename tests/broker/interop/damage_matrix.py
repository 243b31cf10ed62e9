"""Each kind of file x each damage x a clean stop or kill -9 of all nodes, on the replica that leads next.

Three nodes, each broker and controller, hold the Debian package index. They are stopped, and every run starts from a copy of their
directories. A case passes if its partitions read back equal from the first leader and then from the damaged node, and the replicas end equal.
The cases of partition files share one run, with a partition each. Every other case has its own run on two of those partitions.
"""

import argparse
import contextlib
import fnmatch
import itertools
import json
import shutil
import subprocess
import sys
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from tests.broker.interop import damage_topics as topics
from tests.broker.interop.damage_kinds import DAMAGES, DIRECTORY_FILES, METADATA_FILES, PARTITION_FILES, harm, split_batches
from tests.broker.interop.damage_topics import COMPACTED, LATE, PLAIN, NotYet, Partition, Wrong
from tests.harness import corpus
from tests.harness.clusters import Cluster, placements_on
from tests.harness.faults.damage import log_bytes
from tests.harness.node import BOTH
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import apis

STOPS = ("stop", "kill")
PLACES = {"plain": PARTITION_FILES, "compacted": PARTITION_FILES, "directory": DIRECTORY_FILES, "metadata": METADATA_FILES}
TOPIC_OF = {"plain": PLAIN, "compacted": COMPACTED}
SHARES = 2 * len(PARTITION_FILES) * len(DAMAGES)
SETTINGS = {"highwater.cores": "1", "min.insync.replicas": "2", "transaction.state.log.num.partitions": "1", "log.cleaner.backoff.ms": "200",
            "highwater.scrub.interval.ms": "1000", "highwater.scrub.bytes.per.second": "100000000",
            "metadata.log.max.record.bytes.between.snapshots": "2000"}


@dataclass(frozen=True)
class Case:
    stop: str
    place: str
    kind: str
    damage: str

    def __str__(self):
        return f"{self.stop}/{self.place}/{self.kind}/{self.damage}"


@dataclass
class Image:
    """The directories of the stopped nodes, and an earlier copy of that of node 1."""

    folder: Path
    stop: str
    cluster_id: str


def cluster_in(folder, binary):
    return contextlib.closing(Cluster(str(folder), binary, None, dict.fromkeys((1, 2, 3), "highwater"), SETTINGS, roles=BOTH))


def shares_of_index(folder):
    records = Path(corpus.build(folder).path).read_bytes().split(corpus.RECORD_END)[:-1]
    if len(records) < 400 * SHARES:
        sys.exit(f"The package index has only {len(records)} entries. Run apt-get update.")
    return [[tuple(record.split(corpus.FIELD_END, 1)) for record in records[share::SHARES]] for share in range(SHARES)]


def stop_all(cluster, stop):
    """Node 1 is the last leader."""
    if stop == "kill":
        for node in cluster.running():
            node.process.process.kill()
    for number in (3, 2, 1):
        cluster.kill(number) if stop == "kill" else cluster.end(number)


def make_image(folder, binary, stop, partitions):
    count = max(len(partition.source) for partition in partitions)
    with cluster_in(folder, binary) as cluster, contextlib.ExitStack() as stack:
        cluster.start()
        for topic in {partition.topic for partition in partitions}:
            topics.create(cluster, topic, sum(partition.topic == topic for partition in partitions), topics.segment_bytes(partitions))
        writer = topics.Writer(cluster, partitions, stack)
        writer.load(0, count // 2)
        writer.delete_before(10)
        writer.wait_committed()
        stop_all(cluster, "stop")
        shutil.copytree(cluster.nodes[1].data, folder / "older")
        cluster.start()
        writer = topics.Writer(cluster, partitions, stack)
        writer.write_idempotently()
        writer.load(count // 2, count)
        for _ in range(3):  # so that the active segment has several batches
            writer.transact(lambda source: source[-1:])
        writer.delete_before(30)
        writer.wait_committed()
        topics.create(cluster, LATE, 1)
        if any(partition.topic == COMPACTED for partition in partitions):
            until(PATIENCE, "a compaction", Path(cluster.nodes[1].data, "cleaner-offset-checkpoint").exists)
        stop_all(cluster, stop)
    return Image(folder, stop, cluster.cluster_id)


def require_equal_replicas(cluster, partition):
    if partition.topic == PLAIN:
        logs = {b"".join(batch for batch in split_batches(log_bytes(node, partition.name) or b"")
                         if int.from_bytes(batch[:8], "big") >= partition.start) for node in cluster.brokers()}
        if len(logs) > 1:
            raise NotYet("the segment files of the replicas differ")
    command = [cluster.binary, "verify", partition.topic, "--partition", str(partition.index), "-b", cluster.nodes[1].bootstrap, "-o", "json"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE)
    if done.returncode != 0:
        raise NotYet(f"verify says {json.dumps(json.loads(done.stdout)) if done.stdout else done.stderr.strip()}")


def read_from_leader(cluster, partition):
    leader = topics.placement(cluster.nodes[2], partition).leader
    if leader < 0:
        raise NotYet("the partition has no leader")
    topics.read_back(cluster.nodes[leader], partition)


def read_from_first(cluster, partition):
    topics.require_first_leads(cluster, partition)
    topics.read_back(cluster.nodes[1], partition)


def require_last_topic(cluster, _):
    if unaware := [node.number for node in cluster.brokers() if not placements_on(node, LATE)]:
        raise NotYet(f"the nodes {unaware} do not know the topic that was created last")


def check(cluster, partitions, patience):
    """What is wrong, by the name of the partition. Gives up when no partition has advanced for `patience` seconds."""
    steps = {partition.name: [read_from_leader, require_equal_replicas, read_from_first, require_last_topic] for partition in partitions}
    problems, deadline = {}, time.monotonic() + patience
    while any(steps.values()) and time.monotonic() < deadline:
        for node in cluster.brokers():
            if (status := node.process.process.poll()) is not None:
                raise RuntimeError(f"node {node.number} ended with status {status}")
        for partition in partitions:
            left = steps[partition.name]
            try:
                while left:
                    left[0](cluster, partition)
                    left.pop(0)
                    problems.pop(partition.name, None)
                    deadline = time.monotonic() + patience
            except (NotYet, OSError) as problem:
                problems[partition.name] = f"after {patience} s, {problem} ({left[0].__name__})"
            except Wrong as problem:
                problems[partition.name] = f"{problem} ({left[0].__name__})"
                left.clear()
        time.sleep(0.1)
    return problems


def apply(case, image, data, partitions):
    inner = {"directory": "", "metadata": "__cluster_metadata-0"}.get(case.place, partitions[0].name)
    return harm(Path(data, inner), image.folder / "older" / inner, case.kind, case.damage)


def run(image, cases, folder, options):
    """`cases` maps each case to its partitions. Returns (verdict, case, reason) for each."""
    with cluster_in(folder, options.binary) as cluster:
        cluster.cluster_id = image.cluster_id
        for number, node in cluster.nodes.items():
            shutil.copytree(image.folder / f"node-{number}" / "data", node.data, dirs_exist_ok=True)
        applied = {case: partitions for case, partitions in cases.items() if apply(case, image, cluster.nodes[1].data, partitions)}
        partitions, problems = list(itertools.chain(*applied.values())), {}
        try:
            # After a clean stop the last leader leads again. After a crash, the replica that returns last is the likeliest.
            for numbers in ([(1, 2, 3)] if image.stop == "stop" else [(2, 3), (1,)]) if applied else []:
                cluster.start(numbers)
            problems = check(cluster, partitions, options.patience)
        except RuntimeError as problem:
            problems = {partition.name: f"{problem}: {''.join(cluster.nodes[1].process.lines[-1:] if cluster.nodes[1].process else [])}" for partition in partitions}
    results = []
    for case, own in cases.items():
        reasons = [f"{partition.name}: {problems[partition.name]}" for partition in own if partition.name in problems]
        results.append(("FAIL" if reasons else "ok" if case in applied else "n/a", case, "; ".join(reasons)))
    print("\n".join(f"{verdict:4} {case} {reason}".rstrip() for verdict, case, reason in results), flush=True)
    if problems and options.keep:
        shutil.copytree(folder, Path(options.keep, folder.name), dirs_exist_ok=True)
    shutil.rmtree(folder)
    return results


def plan(cases, shares):
    """For each image: its name, its stop, its partitions, and its runs by name."""
    for stop in STOPS:
        shared, partitions = {}, []
        for case in (case for case in cases if case.stop == stop and case.place in TOPIC_OF):
            topic = TOPIC_OF[case.place]
            partitions.append(Partition(topic, sum(each.topic == topic for each in partitions), shares[len(partitions)]))
            shared[case] = partitions[-1:]
        if shared:
            yield f"{stop}-large", stop, partitions, {f"{stop}-partitions": shared}
        pair = [Partition(PLAIN, 0, shares[0]), Partition(COMPACTED, 0, shares[1])]
        if runs := {str(case).replace("/", "-"): {case: pair} for case in cases if case.stop == stop and case.place not in TOPIC_OF}:
            yield f"{stop}-small", stop, pair, runs


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--only", action="append", metavar="PATTERN", help="cases whose name contains it, such as 'kill/plain/*.log'; repeatable")
    parser.add_argument("--list", action="store_true", help="print the names of the cases")
    parser.add_argument("--jobs", type=int, default=4, help="clusters at a time")
    parser.add_argument("--patience", type=int, default=30, metavar="SECONDS", help="how long a run may make no progress")
    parser.add_argument("--keep", metavar="FOLDER", help="where to keep the logs and data of failed runs")
    options = parser.parse_args()
    cases = [Case(stop, place, kind, damage) for stop in STOPS for place, kinds in PLACES.items() for kind in kinds for damage in DAMAGES]
    cases = [case for case in cases if any(fnmatch.fnmatch(str(case), f"*{pattern}*") for pattern in options.only or [""])]
    if not cases:
        parser.error("no case matches; --list prints their names")
    if options.list:
        print(*cases, sep="\n")
        return 0
    apis()  # loads the schemas before the threads need them
    begun = time.monotonic()
    with tempfile.TemporaryDirectory() as root, ThreadPoolExecutor(options.jobs) as pool:
        images = [(pool.submit(make_image, Path(root, name), options.binary, stop, partitions), runs)
                  for name, stop, partitions, runs in plan(cases, shares_of_index(root))]
        running = [pool.submit(run, image.result(), own, Path(root, name), options)
                   for image, runs in sorted(images, key=lambda each: -len(each[1])) for name, own in runs.items()]
        verdicts = [verdict for each in running for verdict, _, _ in each.result()]
    print(f"{verdicts.count('ok')} passed, {verdicts.count('FAIL')} failed, {verdicts.count('n/a')} do not apply; {time.monotonic() - begun:.0f} s")
    return 1 if "FAIL" in verdicts else 0


if __name__ == "__main__":
    sys.exit(main())
