"""Kafka Streams counts the words of the package index, exactly once, on three of our nodes: `word_count.py --binary PATH --jars DIR
--classes DIR [--entries N] [--kills N] [--protocol classic|streams]`.

Two instances of java/WordCount.java share the work. Instances and nodes die by kill -9 in the middle and come back. A committed reader
watches all the time: no count may ever go back, and at the end each word is counted as often as it is in the input."""

import argparse
import itertools
import os
import re
import subprocess
import sys
import time
from collections import Counter
from contextlib import closing
from typing import TextIO

from tests.broker.interop.programs import CommittedReader, Programs
from tests.harness import corpus as corpora
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import Cluster
from tests.harness.node import BOTH
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.group_client import LIST, Speaker
from tests.harness.wire.placements import placements

INPUT, OUTPUT = "packages", "words"
SETTINGS = {"default.replication.factor": "3", "min.insync.replicas": "2", "num.partitions": "4", "group.initial.rebalance.delay.ms": "0",
            "group.streams.num.standby.replicas": "1",
            **{f"group.streams.{bound}{key}.ms": ms for bound in ("", "min.") for key, ms in (("session.timeout", "10000"), ("heartbeat.interval", "1000"))}}
INSTANCES = ("one", "two")
VICTIMS: tuple[str | int, ...] = ("one", 1, "two", 2, 3)
WORD = re.compile(rb"[A-Za-z0-9]+")
# Nothing may stand still for so long.
LONG = 3 * PATIENCE


def words_of(corpus: corpora.Corpus) -> Counter[bytes]:
    counts: Counter[bytes] = Counter()
    with open(corpus.path, "rb") as file:
        for record in file.read().split(corpora.RECORD_END)[:-1]:
            counts.update(WORD.findall(record.split(corpora.FIELD_END, 1)[1]))
    return counts


class Reader(CommittedReader):
    """What a committed reader knows of the counts."""

    def __init__(self, servers: str) -> None:
        self.counts: Counter[bytes] = Counter()
        self.total, self.problem = 0, ""
        super().__init__(servers, OUTPUT, "%k %s\n")

    def take(self, line: bytes) -> None:
        word, number = line.split()
        count = int(number)
        if count <= self.counts[word] and not self.problem:
            self.problem = f"after {self.counts[word]}, {word.decode()} was counted {count} times"
        self.total += count - self.counts[word]
        self.counts[word] = count


class Application(Programs):
    """The instances of the Streams program, each with a directory of its own."""

    def __init__(self, apache: Apache, folder: str, servers: str, protocol: str) -> None:
        super().__init__()
        self.apache, self.folder, self.servers, self.protocol = apache, folder, servers, protocol

    def start(self, name: str) -> None:
        small = [*self.apache.java[:1], "-Xmx600m", *(word for word in self.apache.java[1:] if not word.startswith("-Xmx"))]
        state = os.path.join(self.folder, f"state-{name}")
        self.begin(name, [*small, "WordCount", self.servers, state, INPUT, OUTPUT, self.protocol], os.path.join(self.folder, f"instance-{name}.log"))


def await_in_sync(quorum: Cluster) -> None:
    """Everybody has everything again, so that the next one may die."""

    def are_in_sync() -> bool:
        found = placements(quorum.running()[0].port)
        return all(len(place.in_sync) == len(place.replicas) and place.leader >= 0 for place in found.values())

    until(LONG, "all replicas in sync", are_in_sync)


def group_types(quorum: Cluster) -> set[str]:
    types = set()
    for member in quorum.running():
        with closing(Speaker(member.port)) as speaker:
            types |= {group["GroupType"].lower() for group in speaker.call(LIST, 5, {})["Groups"]}
    return types


def write(servers: str, corpus: corpora.Corpus) -> None:
    with open(corpus.path, "rb") as records:
        subprocess.run(["kcat", "-P", "-b", servers, "-t", INPUT, "-K", corpora.FIELD_END.decode(), "-D", corpora.RECORD_END.decode(),
                        "-X", "enable.idempotence=true"], stdin=records, check=True, capture_output=True, timeout=PATIENCE)


def difference(found: Counter[bytes], wanted: Counter[bytes]) -> str:
    wrong = [word for word in wanted | found if found[word] != wanted[word]]
    return ", ".join(f"{word.decode()} {found[word]} times instead of {wanted[word]}" for word in wrong[:5]) + f"; {len(wrong)} words in all"


def run(binary: str, apache: Apache, folder: str, entries: int | None, kills: int, log: TextIO, protocol: str = "classic") -> str:
    def tell(what: str) -> None:
        print(f"{time.monotonic() - begun:6.1f} s  {what}", file=log, flush=True)

    begun = time.monotonic()
    corpus = corpora.build(folder, entries)
    wanted = words_of(corpus)
    total = wanted.total()
    with Cluster(folder, binary, None, dict.fromkeys((1, 2, 3), "highwater"), SETTINGS, roles=BOTH) as quorum:
        servers = ",".join(member.bootstrap for member in quorum.brokers())
        for topic in (INPUT, OUTPUT):
            subprocess.run([quorum.binary, "topics", "--bootstrap-server", servers, "--create", "--topic", topic], check=True, capture_output=True,
                           timeout=PATIENCE)
        await_in_sync(quorum)
        write(servers, corpus)
        tell(f"{corpus.records} entries with {total} words are there")
        application, reader = Application(apache, folder, servers, protocol), Reader(servers)
        victims = itertools.cycle(VICTIMS)

        def counted(so_many: int) -> bool:
            application.check_alive()
            if reader.problem:
                raise RuntimeError(reader.problem)
            return reader.total >= so_many

        try:
            for name in INSTANCES:
                application.start(name)
            for number in range(kills):
                until(LONG, "words being counted", lambda after=total * (number + 1) // (kills + 2): counted(after))
                victim = next(victims)
                tell(f"{reader.total} words are counted; {victim} dies")
                if isinstance(victim, str):
                    application.kill(victim)
                    application.start(victim)
                else:
                    quorum.kill(victim)
                    quorum.start([victim])
                    await_in_sync(quorum)
            until(LONG, "all words being counted", lambda: counted(total))
            tell("all words are counted")
            until(PATIENCE, f"a group of type {protocol}", lambda: group_types(quorum) == {protocol})
            application.stop()
        except AssertionError as problem:
            raise RuntimeError(f"{problem}: {difference(reader.counts, wanted)}") from problem
        finally:
            application.close()
            reader.close()
        last = Reader(servers)
        try:
            until(PATIENCE, "everything being read once more", lambda: last.total >= total)
        finally:
            last.close()
        for counts in (reader.counts, last.counts):
            if counts != wanted:
                raise RuntimeError(f"wrong counts: {difference(counts, wanted)}")
        tell("the counts are right")
    return f"{total} words of {corpus.records} entries, {kills} kills, group.protocol={protocol}"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--entries", type=int, help="of the package index; all without it")
    parser.add_argument("--kills", type=int, default=5)
    parser.add_argument("--protocol", choices=("classic", "streams"), default="classic")
    return run_alone("word-count", parser, lambda given, apache, folder: "Kafka Streams counts each word exactly once: " + run(
        given.binary, apache, folder, given.entries, given.kills, sys.stdout, given.protocol))


if __name__ == "__main__":
    sys.exit(main())
