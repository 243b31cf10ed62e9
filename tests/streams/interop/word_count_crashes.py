"""Counts the words of the Debian package index on two instances and three brokers. While input arrives, each of the five is
killed, and one instance loses its state directory. The counts must equal a batch computation, and never repeat or go back."""

import argparse
import collections
import contextlib
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from tests.harness import corpus
from tests.harness.clusters import Cluster, placements_of, placements_on
from tests.harness.paths import BINARY, built_program
from tests.harness.servers import Apache, Process
from tests.harness.waiting import until

BROKER = {"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3", "min.insync.replicas": "2",
          "default.replication.factor": "3", "group.initial.rebalance.delay.ms": "0"}
FAULTS = [("none", 0), ("instance", 0), ("broker", 1), ("instance", 1), ("broker", 2), ("wipe", 0), ("broker", 3), ("none", 0)]


class Run:
    def __init__(self, cluster, folder, program, stack):
        self.cluster, self.folder, self.program, self.stack = cluster, folder, program, stack
        self.servers = ",".join(node.bootstrap for node in cluster.brokers())
        for topic in ("lines", "word-counts"):
            cluster.create_topic(topic, [[1, 2, 3], [2, 3, 1], [3, 1, 2], [1, 3, 2]])
        # Apache's brokers learn of a topic after its creation has returned, and kcat exits if the one that it asks does not know it.
        for node in cluster.brokers():
            until(300, "the topics on every broker", lambda node=node: self.knows_topics(node))
        self.instances = [self.start(0), self.start(1)]
        self.expected, self.counts, self.partial = collections.Counter(), {}, b""
        self.reader = subprocess.Popen(["kcat", "-CquE", "-m", "300", "-b", self.servers, "-t", "word-counts", "-f", "%k %s\n",
                                        "-X", "isolation.level=read_committed"], stdout=stack.enter_context(open(folder / "counts", "wb")),
                                       stderr=stack.enter_context(open(folder / "reader.log", "wb")))
        stack.callback(self.reader.kill)
        self.output = stack.enter_context(open(folder / "counts", "rb"))

    def knows_topics(self, node):
        return all(len(placements_on(node, topic)) == 4 for topic in ("lines", "word-counts"))

    def start(self, index):
        instance = Process([self.program, f"bootstrap.servers={self.servers}", f"state.dir={self.folder}/state{index}",
                            "num.stream.threads=2", "num.standby.replicas=1", "statestore.cache.max.bytes=2000000",
                            "session.timeout.ms=6000"], self.folder / f"instance{index}.log")
        self.stack.callback(instance.kill)
        return instance

    def produce(self, entries):
        subprocess.run(["kcat", "-Pq", "-b", self.servers, "-t", "lines", "-K", "\x1f", "-D", "\x1e", "-X", "enable.idempotence=true"],
                       input=corpus.RECORD_END.join(entries), check=True, timeout=300)

    def read(self):
        assert self.reader.poll() is None, (self.folder / "reader.log").read_text()
        for instance in self.instances:
            assert instance.process.poll() is None, instance.output
        *lines, self.partial = (self.partial + self.output.read()).split(b"\n")
        for word, count in (line.split() for line in lines):
            assert self.counts.get(word, 0) < int(count) <= self.expected[word], (word, self.counts.get(word), count, self.expected[word])
            self.counts[word] = int(count)
        return len(lines)

    def is_complete(self):
        time.sleep(0.2)
        self.read()
        return self.counts == self.expected

    def step(self, entries, fault, index):
        self.expected.update(word for entry in entries for word in entry.split(corpus.FIELD_END, 1)[1].split())
        self.produce(entries[::2])
        until(300, "first results", self.read)
        self.produce(entries[1::2])
        if fault == "broker":
            self.cluster.nodes[index].kill()
        elif fault != "none":
            self.instances[index].kill()
            if fault == "wipe":
                shutil.rmtree(self.folder / f"state{index}")
            self.instances[index] = self.start(index)
        self.read()
        pending = self.expected.total() - sum(self.counts.values())
        until(300, f"correct counts after {fault} {index}", self.is_complete)
        if fault == "broker":
            self.cluster.nodes[index].start()
            topics = ("lines", "word-counts", "word-count-counts-changelog", "word-count-counts-repartition", "__transaction_state")
            until(300, "all replicas in sync", lambda: self.is_complete() and all(
                len(partition.in_sync) == 3 for topic in topics for partition in placements_of(self.cluster, topic, index)))
        print(f"fault {fault} {index}, {pending} words in flight: {self.expected.total()} words and {len(self.counts)} counts equal", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--program", default=built_program("word_count_example"))
    parser.add_argument("--jars", help="run on Apache Kafka's brokers")
    parser.add_argument("--packages", type=int, help="default: all")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater_streams_")))
        entries = Path(corpus.build(folder, options.packages).path).read_bytes().split(corpus.RECORD_END)[:-1]
        apache = Apache(options.jars, str(folder), ["-XX:TieredStopAtLevel=1"]) if options.jars else None
        kinds = dict.fromkeys((100, 1, 2, 3), "apache" if apache else "highwater")
        run = Run(stack.enter_context(Cluster(str(folder), options.binary, apache, kinds, BROKER)), folder, options.program, stack)
        stack.callback(lambda: print(*(instance.output for instance in run.instances), sep="", end=""))
        for number, fault in enumerate(FAULTS):
            run.step(entries[number :: len(FAULTS)], *fault)
        assert [instance.stop() for instance in run.instances] == [0, 0]
        print(f"PASS: {len(entries)} packages on {kinds[1]}")


if __name__ == "__main__":
    main()
