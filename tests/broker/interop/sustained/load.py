"""librdkafka writes the package index again and again with zstd to three nodes, into a compacted topic and one with retention, while
one new group after another reads both from the start, every other one over TLS. Disk use, and the memory that the parts of the budget do not explain, must be level
after the first third. Then all nodes lose their
power under load; they, and after a second cut Apache Kafka, must serve what was acknowledged. Needs root and confluent_kafka."""

import argparse
import collections
import itertools
import shutil
import statistics
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

from tests.broker.interop.power_cuts import check_no_alarm, cut_power, read_index, require
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import Cluster
from tests.harness.faults import damage
from tests.harness.faults.power_cut import Disk, is_available
from tests.harness.monitoring import get
from tests.harness.node import BOTH
from tests.harness.security.certificates import Authority
from tests.harness.servers import free_port
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection

TABLE, STREAM = "table", "stream"
SEGMENT_BYTES, RETENTION_BYTES = 8 << 20, 32 << 20
TOPICS = {TABLE: {"cleanup.policy": "compact"}, STREAM: {"retention.bytes": str(RETENTION_BYTES)}}
SETTINGS = {"min.insync.replicas": "2", "offsets.topic.replication.factor": "3", "offsets.topic.num.partitions": "3",
            "log.retention.check.interval.ms": "5000", "log.segment.delete.delay.ms": "5000"}
ASSIGNMENT = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]
# From the second third to the last. In less than an hour, the allocator's caches and the buffer of log lines are still filling.
GROWTH_MAX, MEMORY_GROWTH_IN_AN_HOUR_MAX = 1.1, 1.05
SAMPLE_SECONDS = 2


class Load:
    """Record n is entry n of the endless index, with n before its value."""

    def __init__(self, servers, tls_options, index):
        self.tls_options = tls_options
        self.servers, self.index, self.numbers = servers, index, itertools.count()
        self.acknowledged = collections.defaultdict(dict)  # (topic, partition): {offset: n}

    def key(self, number):
        return self.index[number % len(self.index)].key

    def value(self, number):
        return b"%12d" % number + self.index[number % len(self.index)].value

    def count(self):
        return sum(map(len, list(self.acknowledged.values())))

    def delivered(self, error, message):
        require(error is None, f"a write failed: {error}")
        offsets = self.acknowledged[message.topic(), message.partition()]
        require(message.offset() not in offsets, f"offset {message.offset()} was acknowledged twice")
        offsets[message.offset()] = int(message.value()[:12])

    def write(self, rate, stop):
        producer = Producer({"bootstrap.servers": self.servers, "compression.type": "zstd", "enable.idempotence": True,
                             "queue.buffering.max.messages": 1_000_000, "on_delivery": self.delivered, "log_level": 0})
        due = time.monotonic()
        while not stop.wait(due - time.monotonic()):
            for number in itertools.islice(self.numbers, rate // 20):
                for topic in TOPICS:
                    producer.produce(topic, self.value(number), self.key(number))
            producer.poll(0)
            due += 0.05
        producer.poll(0)

    def read_as_group(self, group, seconds, options):
        """Up to the offsets that are acknowledged now: under constant writes, a reader may never see an end."""
        ends = {place: max(offsets.copy()) for place, offsets in self.acknowledged.copy().items()}
        command = ["timeout", str(seconds), "kcat", *options, "-G", group, "-X", "auto.offset.reset=earliest", "-qf", r"%t %p %o %k\n"]
        missing = {each.key for each in self.index}
        with subprocess.Popen([*command, *TOPICS], stdout=subprocess.PIPE) as kcat, ExitStack() as stack:
            stack.callback(kcat.communicate)
            stack.callback(kcat.terminate)
            for topic, partition, offset, key in map(bytes.split, kcat.stdout):
                place = topic.decode(), int(partition)
                number = self.acknowledged[place].get(int(offset))
                require(number is None or key == self.key(number), f"{group} read {key} at {place} {offset}")
                if place[0] == TABLE:
                    missing.discard(key)
                if place in ends and int(offset) >= ends[place]:
                    del ends[place]
                if not ends and not missing:
                    return
        raise RuntimeError(f"{group} has not reached {ends}, and lacks {len(missing)} keys")

    def drain(self, pause, stop):
        """Returns how many groups have read both topics to their ends."""
        groups = 0
        while not stop.wait(pause):
            groups += 1
            began = time.monotonic()
            self.read_as_group(f"drain-{groups}", max(PATIENCE, 4 * pause), self.tls_options if groups % 2 else ["-b", self.servers])
            print(f"group {groups} read both topics in {time.monotonic() - began:.0f} s", flush=True)
        return groups

    def read(self, topic, partition):
        found = {}
        settings = {"bootstrap.servers": self.servers, "group.id": "check", "enable.auto.commit": False, "enable.partition.eof": True,
                    "auto.offset.reset": "earliest", "check.crcs": True}
        with closing(Consumer(settings)) as consumer:
            consumer.assign([TopicPartition(topic, partition)])
            while True:
                message = consumer.poll(PATIENCE)
                require(message is not None, f"{topic}-{partition} is not served")
                if message.error():
                    require(message.error().code() == KafkaError._PARTITION_EOF, str(message.error()))
                    return found, consumer.get_watermark_offsets(TopicPartition(topic, partition))[0]
                number = found[message.offset()] = int(message.value()[:12])
                require((message.key(), message.value()) == (self.key(number), self.value(number)), f"record {number} has changed")

    def check_served(self, cluster):
        for (topic, partition), offsets in self.acknowledged.items():
            wait_for_watermark(cluster, topic, partition, max(offsets))
            found, start = self.read(topic, partition)
            newest = {self.key(number): offset for offset, number in found.items()}
            for offset, number in offsets.items():
                may_be_removed = newest.get(self.key(number), -1) > offset if topic == TABLE else offset < start
                require(found.get(offset, number if may_be_removed else None) == number, f"{topic}-{partition} lacks offset {offset}")
            if topic == STREAM and start > 0:
                kept = max(len(damage.log_bytes(node, f"{topic}-{partition}") or b"") for node in cluster.nodes.values())
                require(kept >= RETENTION_BYTES, f"retention has left {kept} bytes of {topic}-{partition}")


def wait_for_watermark(cluster, topic, partition, offset):
    def is_served_by(node):
        with Connection(node.port) as connection:
            error, watermark, _ = connection.fetch(topic, partition, 1 + offset, max_wait_ms=0)
        return error == 0 and watermark > offset

    until(PATIENCE, f"offset {offset} of {topic}-{partition}", lambda: any(map(is_served_by, cluster.nodes.values())))


def anonymous_mib(pid):
    """The resident size also counts the program's and the segments' mapped pages, which come and go with the page cache."""
    return int(Path(f"/proc/{pid}/status").read_text().split("RssAnon:")[1].split()[0]) / 1024


def observe(nodes, http, seconds):
    """MiB of each node's disk, and of its memory beside the parts that the metrics name. What is allocated is only shown, because it
    includes untouched space."""
    samples = collections.defaultdict(list)
    began = time.monotonic()
    for due in range(SAMPLE_SECONDS, seconds + 1, SAMPLE_SECONDS):
        time.sleep(max(0, began + due - time.monotonic()))
        for node in nodes:
            lines = get(http[node.number], "/metrics")[1].splitlines()
            parts, allocated = (sum(float(line.split()[-1]) for line in lines if line.startswith(name)) / (1 << 20)
                                for name in ("highwater_memory_used_bytes", "highwater_allocator_allocated_bytes"))
            require(parts > 0 and allocated > 0, f"node {node.number} reports no memory: {lines[:3]}")
            samples[f"disk {node.number}"].append(shutil.disk_usage(node.data).used / (1 << 20))
            samples[f"unexplained memory {node.number}"].append(anonymous_mib(node.process.process.pid) - parts)
            samples[f"allocated beside the parts {node.number}"].append(allocated - parts)
    return samples


def level_of(name, samples):
    """The allocator keeps the pages of a compaction or a backlog read for ten seconds. That affects about half of the samples, so the
    median would jump between two levels. A leak raises the lower quartile too."""
    return statistics.mean(samples) if name.startswith("disk") else statistics.quantiles(samples, n=4)[0]


def add_tls_listener(node, authority, port):
    listeners = f"PLAINTEXT://{node.bootstrap},SSL://127.0.0.1:{port}"
    node.add_settings({"listeners": f"{listeners},CONTROLLER://{node.controller}", "advertised.listeners": listeners,
                       "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
                       **authority.pem_settings(authority.issue("/CN=broker"))})


def run(given, apache, folder):
    require(is_available(), "power cuts need root and loop devices")
    with ExitStack() as stack:
        cluster = Cluster(folder, given.binary, apache, dict.fromkeys((1, 2, 3), "highwater"), SETTINGS, roles=BOTH)
        nodes = list(cluster.nodes.values())
        http = {node.number: free_port() for node in nodes}
        authority, tls_ports = Authority(str(Path(folder, "authority"))), {node.number: free_port() for node in nodes}
        for node in nodes:
            add_tls_listener(node, authority, tls_ports[node.number])
            node.add_settings({"highwater.http.listeners": f"http://127.0.0.1:{http[node.number]}", "highwater.http.allow.anonymous": "true"})
        disks = [stack.enter_context(closing(Disk(node.data, 3 << 29))) for node in nodes]
        stack.enter_context(cluster)
        for topic, settings in TOPICS.items():
            damage.create(cluster, topic, ASSIGNMENT, {"internal.segment.bytes": str(SEGMENT_BYTES), **settings})
        tls_options = ["-b", f"127.0.0.1:{tls_ports[1]}", "-X", "security.protocol=SSL", "-X", f"ssl.ca.location={authority.certificate}"]
        load = Load(",".join(f"127.0.0.1:{node.port}" for node in nodes), tls_options, read_index(folder, None))
        threads = stack.enter_context(ThreadPoolExecutor())

        def begin(work, *arguments):
            stop = threading.Event()
            stack.callback(stop.set)
            result = threads.submit(work, *arguments, stop)
            return lambda: stop.set() or result.result()

        end_writes, end_drains = begin(load.write, given.rate), begin(load.drain, given.pause)
        samples = observe(nodes, http, given.seconds)
        groups = end_drains()
        cut_power(nodes, disks)
        end_writes()
        third = given.seconds // SAMPLE_SECONDS // 3
        levels = {name: [level_of(name, each[i * third:(i + 1) * third]) for i in range(3)] for name, each in samples.items()}
        for name, thirds in levels.items():
            print(f"{name}, MiB in each third:", *(f"{level:.1f}" for level in thirds), f"({thirds[2] / thirds[1] - 1:+.1%})", flush=True)
        cluster.start()
        load.check_served(cluster)
        check_no_alarm(nodes)

        enough = load.count() + 2 * len(load.index)
        end_writes = begin(load.write, given.rate)
        until(PATIENCE, "the index once more", lambda: load.count() >= enough)
        cut_power(nodes, disks)
        end_writes()
        for node in nodes:
            node.replay_journal()
            node.kind = "apache"
        cluster.start()
        load.check_served(cluster)
    for name, (_, before, after) in levels.items():
        growth_max = MEMORY_GROWTH_IN_AN_HOUR_MAX if "memory" in name and given.seconds >= 3600 else GROWTH_MAX
        require(after <= before * growth_max or name.startswith("allocated"), f"{name} grew from {before:.1f} to {after:.1f} MiB")
    return f"{load.count()} records in {given.seconds} s beside {groups} new groups; two power cuts lost none, and Apache Kafka serves them"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=600)
    parser.add_argument("--rate", type=int, default=8000, help="records per second for each topic")
    parser.add_argument("--pause", type=int, default=30, help="seconds between two groups")
    sys.exit(run_alone("sustained-load", parser, run))
