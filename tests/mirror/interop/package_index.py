"""Two mirrors copy Debian's package index from Apache Kafka, each from a plain, a compacted and a transactional topic that are still written to.

The worker and a leader on each side are killed. Then one mirror is promoted, and the other is failed over after the source is killed. Each time,
the groups of four clients go on at the target, and a new producer writes there. At the end Apache Kafka serves the copies from our files.
"""

import argparse
import collections
import contextlib
import os
import re
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from tests.harness import corpus
from tests.harness.clusters import Cluster, placements_of
from tests.harness.faults import damage
from tests.harness.paths import BINARY
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection, delete_records
from tests.harness.wire.mirror_appends import create_topic
from tests.mirror.interop.sites import PASSWORD, READERS, Position, Sites, Writer, addresses, content, run

BEGUN = time.monotonic()
ASSIGNMENT = [[2, 1], [1, 2], [2, 1]]
SETTINGS = {"plain": {}, "transactional": {"segment.bytes": "1048576"}, "compacted": {"cleanup.policy": "compact"}}
DELETED = 100  # records at the start of the plain topic's first partition


def say(text: str) -> None:
    print(f"{time.monotonic() - BEGUN:4.0f} s  {text}", flush=True)


def assert_same(found: set[Position], expected: set[Position], what: str) -> None:
    assert found == expected, (f"{what}: {len(expected - found)} missing, such as {sorted(expected - found)[:3]}; "
                               f"{len(found - expected)} extra, such as {sorted(found - expected)[:3]}")


class Mirror:
    """One mirror with its topics, writer and groups."""

    def __init__(self, sites: Sites, name: str, index: corpus.Corpus, stack: contextlib.ExitStack) -> None:
        self.sites, self.name, self.index, self.stack = sites, name, index, stack
        self.topics = [f"{name}.{kind}" for kind in SETTINGS]
        self.read_before: dict[str, list[Position]] = {}
        self.copy: dict[Position, bytes] = {}
        with contextlib.closing(Speaker(sites.source.nodes[1].port)) as speaker:
            for topic, settings in zip(self.topics, SETTINGS.values(), strict=True):
                create_topic(speaker, topic, ASSIGNMENT, settings)
                damage.wait_in_sync(sites.source, topic)
        self.writer = self.start_writer(sites.source, index.records, "")

    def start_writer(self, cluster: Cluster, count: int, tag: str) -> Writer:
        return self.stack.enter_context(contextlib.closing(Writer(self.sites, cluster, self.index.path, self.name, count, tag)))

    def prepare_source(self) -> None:
        """Afterwards the source has gaps and a log start above 0, and loses no further records."""
        source, compacted = self.sites.source, f"{self.name}.compacted"
        self.writer.wait_until_loaded()
        self.sites.tool(source, "configs", "--alter", "--topic", compacted, "--add-config", "segment.ms=1000,min.cleanable.dirty.ratio=0.1")

        def is_compacted() -> bool:
            keys = run("kcat", "-C", "-b", addresses(source), "-t", compacted, "-e", "-q", "-X", "fetch.wait.max.ms=20", "-f", "%k\n").split()
            return len(keys) == len(set(keys))

        until(PATIENCE, f"the compaction of {compacted}", is_compacted)
        self.sites.tool(source, "configs", "--alter", "--topic", compacted, "--delete-config", "segment.ms,min.cleanable.dirty.ratio")
        with Connection(source.nodes[placements_of(source, self.topics[0])[0].leader].port) as leader:
            assert delete_records(leader, self.topics[0], 0, DELETED) == (0, DELETED)

    def create(self) -> None:
        done = self.sites.mirror("create", self.name, "--source", self.sites.login, "--topics", rf"{self.name}\..*", "--groups", f"{self.name}-.*")
        assert done.returncode == 0, done.stdout + done.stderr

    def read_at_source(self) -> None:
        self.read_before = self.read(self.sites.source, dict.fromkeys(READERS, self.index.records * 3 // 2))

    def read(self, cluster: Cluster, counts: dict[str, int]) -> dict[str, list[Position]]:
        with ThreadPoolExecutor(len(counts)) as pool:
            reads = {reader: pool.submit(self.sites.read, reader, cluster, f"{self.name}-{reader}", count, self.topics) for reader, count in counts.items()}
        return {reader: read.result() for reader, read in reads.items()}

    def original(self) -> dict[Position, bytes]:
        records = content(self.sites.source, self.topics)
        kept = {one for one in self.writer.acknowledged() if (one.topic, one.partition) != (self.topics[0], 0) or one.offset >= DELETED}
        assert kept <= records.keys() and not any(one.key == "aborted" for one in records), "the source itself is wrong"
        return records

    def assert_copy_of(self, expected: dict[Position, bytes]) -> None:
        assert_same(set(self.copy), set(expected), f"the copy of {self.name}")
        assert self.copy == expected, f"the content of {self.name} differs"

    def switch_groups(self) -> None:
        """Each group must get exactly the records that it has not read at the source."""
        unread = {reader: self.copy.keys() - set(before) for reader, before in self.read_before.items()}
        for reader, after in self.read(self.sites.target, {reader: len(records) for reader, records in unread.items()}).items():
            before = self.read_before[reader]
            # At the source, kafka-go hands out aborted records too.
            assert reader == "kafka-go" or set(before) <= self.copy.keys(), f"{reader} has read records that the copy lacks"
            assert_same(set(after), unread[reader], f"{reader} on {self.name}")
            say(f"{self.name}: {reader} read {len(before)} records at the source, and each of the other {len(after)} once at the target")

    def switch_producer(self) -> None:
        writer = self.start_writer(self.sites.target, 300, "+later")
        writer.wait_until_loaded()
        writer.stop()
        written = set(writer.acknowledged())
        earlier, self.copy = self.copy, content(self.sites.target, self.topics)
        assert written and not written & earlier.keys(), "a new record got the offset of a copied one"
        assert_same(written & self.copy.keys(), written, "the new producer's records")
        say(f"{self.name}: the target has all {len(written)} records of a new idempotent and a new transactional producer")


def kill_in_turn(sites: Sites, mirrors: list[Mirror]) -> None:
    topics = [topic for mirror in mirrors for topic in mirror.topics]

    def goes_on(after: str) -> None:
        for mirror in mirrors:
            mirror.writer.check()
            sites.wait_for_progress(mirror.name, after)
        say(f"all partitions advance after {after}")

    sites.worker.kill()
    sites.worker.start().wait_ready()
    goes_on("kill -9 of the worker")
    for side, cluster, number in (("target", sites.target, placements_of(sites.target, topics[0])[0].leader), ("source", sites.source, 2)):
        led = sum(one.leader == number for topic in topics for one in placements_of(cluster, topic))
        assert led, f"broker {number} of the {side} leads nothing"
        cluster.kill(number)
        until(PATIENCE, "new leaders", lambda cluster=cluster, number=number: all(
            one.leader not in (-1, number) for topic in topics for one in placements_of(cluster, topic)))
        goes_on(f"kill -9 of the leader of {led} partitions at the {side}")
        sites.rejoin(cluster, number, topics)


def promote(sites: Sites, mirror: Mirror) -> None:
    refused = sites.mirror("promote", mirror.name)
    assert refused.returncode == 1, f"promoted while the source is written to: {refused.stdout}{refused.stderr}"
    mirror.writer.stop()
    assert sites.mirror_json("promote", mirror.name)["state"] == "promoted"
    mirror.copy = content(sites.target, mirror.topics)
    mirror.assert_copy_of(mirror.original())
    verified = sites.mirror("verify", mirror.name, "-b", sites.target.nodes[1].bootstrap)
    assert verified.returncode == 0 and "were not compared" not in verified.stderr, verified.stdout + verified.stderr
    say(f"{mirror.name}: promoted; {len(mirror.copy)} records have the source's offsets, times, keys, headers and values")


def fail_over(sites: Sites, mirror: Mirror) -> None:
    groups = [f"{mirror.name}-{reader}" for reader in READERS]

    def offsets(cluster: Cluster) -> list[list[list[str]]]:
        tables = (sites.tool(cluster, "consumer-groups", "--describe", "--group", group) for group in groups)
        return [sorted(line.split()[1:4] for line in table.splitlines() if line.startswith(mirror.name)) for table in tables]

    committed = offsets(sites.source)
    until(PATIENCE, "the groups at the target", lambda: all(group in sites.tool(sites.target, "consumer-groups", "--list") for group in groups)
          and offsets(sites.target) == committed)
    sites.worker.kill()  # so that there is a tail in any case
    count = len(mirror.writer.acknowledged())
    until(PATIENCE, "more records", lambda: len(mirror.writer.acknowledged()) > count + 60)
    sites.source.close()
    mirror.writer.close()
    sites.worker.start().wait_ready()
    ends = {(one["topic"], one["partition"]): one["end"] for one in sites.mirror_json("failover", mirror.name, "--yes")["partitions"]}
    mirror.copy = content(sites.target, mirror.topics)
    mirror.switch_groups()

    sites.source.start()
    for topic in mirror.topics:
        damage.wait_in_sync(sites.source, topic)
    mirror.start_writer(sites.source, 11, "+never").stop()  # also ends the killed writer's transaction
    original = mirror.original()
    mirror.assert_copy_of({one: digest for one, digest in original.items() if one.offset < ends[one.topic, one.partition]})
    tails = collections.defaultdict(list)
    for one in sorted(original.keys() - mirror.copy.keys()):
        tails[one.topic, one.partition].append(one.offset)
    verified = sites.mirror("verify", mirror.name, "-b", sites.target.nodes[1].bootstrap)
    reported = re.findall(r"offsets? (\d+)(?: to (\d+))?: (\d+) records? on the source but never copied", verified.stdout + verified.stderr)
    assert verified.returncode == 1 and sorted((int(first), int(last or first), int(number)) for first, last, number in reported) == sorted(
        (tail[0], tail[-1], len(tail)) for tail in tails.values()), f"{dict(tails)}\n{verified.stdout}{verified.stderr}"
    say(f"{mirror.name}: failed over; the copy has all {len(mirror.copy)} records below the reported ends, "
        f"and verify names the other {sum(map(len, tails.values()))}")
    sites.source.close()


def open_with_apache(sites: Sites, mirrors: list[Mirror]) -> None:
    target, topics = sites.target, [topic for mirror in mirrors for topic in mirror.topics]
    sites.worker.stop()
    target.end(1)
    target.nodes[1].kind, earlier = "apache", os.path.getsize(target.nodes[1].log)
    sites.rejoin(target, 1, topics)
    complaints = re.findall(r"(?m)^.*(?:ERROR|[cC]orrupt|Truncating to offset).*", damage.content(target.nodes[1].log)[earlier:].decode())
    assert not complaints, complaints
    for number in (2, 3):
        target.end(number)
    for mirror in mirrors:
        mirror.assert_copy_of(content(target, mirror.topics))
    say("Apache Kafka serves the same records from the files of a target broker")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--records", type=int, help="use only the first packages")
    parser.add_argument("--folder", help="keeps the logs there")
    arguments = parser.parse_args()
    apache = Apache(os.environ["APACHE_JARS"], os.environ["APACHE_CLASSES"], ["-XX:TieredStopAtLevel=1"])
    with contextlib.ExitStack() as stack:
        folder = arguments.folder or stack.enter_context(tempfile.TemporaryDirectory())
        index = corpus.build(folder, arguments.records)
        sites = Sites(folder, BINARY, apache, stack)
        moved, standby = mirrors = [Mirror(sites, name, index, stack) for name in ("moved", "standby")]
        with ThreadPoolExecutor() as pool:
            list(pool.map(Mirror.prepare_source, mirrors))
            list(pool.map(Mirror.read_at_source, mirrors))
        say(f"the source has {index.records} packages in each of 6 topics")
        for mirror in mirrors:
            mirror.create()
        kill_in_turn(sites, mirrors)
        promote(sites, moved)
        moved.switch_groups()
        moved.switch_producer()
        fail_over(sites, standby)
        standby.switch_producer()
        assert PASSWORD not in sites.worker.output
        open_with_apache(sites, mirrors)


if __name__ == "__main__":
    main()
