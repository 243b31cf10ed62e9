"""Joins the dependencies of the Debian package index with the packages within a time window, and aggregates the result per
section and hour, on two SQL servers and three brokers. While input arrives, each of the five is killed, and one server loses
its state directory. The output topic and pull queries on both servers must equal a batch computation."""

import argparse
import collections
import contextlib
import json
import re
import shutil
import subprocess
import tempfile
import time
from pathlib import Path

from tests.harness import corpus
from tests.harness.clusters import Cluster, placements_of
from tests.harness.paths import BINARY
from tests.harness.servers import Apache
from tests.harness.services import Platform
from tests.harness.waiting import until
from tests.harness.wire.kafka_wire import Connection

BROKER = {"offsets.topic.num.partitions": "3", "transaction.state.log.num.partitions": "3", "min.insync.replicas": "2",
          "default.replication.factor": "3", "group.initial.rebalance.delay.ms": "0"}
SERVER = {"ksql.streams.processing.guarantee": "exactly_once_v2", "ksql.streams.num.standby.replicas": 1,
          "ksql.streams.cache.max.bytes.buffering": 4_000_000, "ksql.streams.consumer.session.timeout.ms": 6000,
          "ksql.streams.commit.interval.ms": 300}
FAULTS = [("none", 0), ("server", 0), ("broker", 1), ("server", 1), ("broker", 2), ("wipe", 0), ("broker", 3), ("none", 0)]
HOUR = 3_600_000
# The index has no times, so each package gets one a second after the previous. They arrive up to a day out of order.
STATEMENTS = """
CREATE STREAM packages (name STRING KEY, section STRING, size BIGINT, ts BIGINT)
  WITH (KAFKA_TOPIC='packages', VALUE_FORMAT='JSON', TIMESTAMP='ts', PARTITIONS=4);
CREATE STREAM dependencies (package STRING KEY, target STRING, ts BIGINT)
  WITH (KAFKA_TOPIC='dependencies', VALUE_FORMAT='JSON', TIMESTAMP='ts', PARTITIONS=4);
CREATE TABLE uses AS
  SELECT p.section, AS_VALUE(p.section) AS name, WINDOWSTART AS since, COUNT(*) AS n, SUM(p.size) AS bytes
  FROM dependencies d JOIN packages p WITHIN 1 HOUR GRACE PERIOD 3 DAYS ON d.target = p.name
  WINDOW TUMBLING (SIZE 1 HOUR, GRACE PERIOD 3 DAYS)
  GROUP BY p.section;
"""


def read_index(folder, limit):
    """For each package, its record and those of its dependencies."""
    entries = Path(corpus.build(folder, limit).path).read_bytes().split(corpus.RECORD_END)[:-1]
    start = int(time.time() - len(entries)) * 1000
    for number, entry in enumerate(entries):
        fields = dict(re.findall(r"(?m)^([\w-]+): (.*)$", entry.split(corpus.FIELD_END)[1].decode()))
        name, ts = fields["Package"], start + 1000 * number
        yield ((name, {"section": fields.get("Section", "none"), "size": int(fields.get("Size", 0)), "ts": ts}),
               [(name, {"target": target, "ts": ts}) for target in re.findall(r"(?:^|[,|] )([\w.+-]+)", fields.get("Depends", ""))])


def batch_result(entries):
    packages, result = collections.defaultdict(list), {}
    for (name, package), _ in entries:
        packages[name].append(package)
    for _, dependency in (record for _, records in entries for record in records):
        for package in packages[dependency["target"]]:
            if abs(package["ts"] - dependency["ts"]) <= HOUR:
                key = package["section"], max(package["ts"], dependency["ts"]) // HOUR * HOUR
                count, size = result.get(key, (0, 0))
                result[key] = count + 1, size + package["size"]
    return result


class Run:
    def __init__(self, cluster, platform, stack):
        self.cluster, self.platform, self.folder = cluster, platform, Path(platform.folder)
        self.servers = [platform.start("sql-server", SERVER | {"ksql.streams.state.dir": self.folder / f"state{index}"})
                        for index in range(2)]
        response = self.servers[0].post("/ksql", {"ksql": STATEMENTS})
        assert response.status == 200, response
        self.entries, self.expected, self.seen, self.partial = [], {}, {}, b""
        # kcat exits if the broker that it asks first does not know the topic yet.
        for node in cluster.brokers():
            with Connection(node.port) as connection:
                until(300, "the result's topic", lambda connection=connection: connection.metadata(["USES"], False)[1]["USES"][0] == 0)
        command = ["kcat", "-CquE", "-m", "300", "-b", platform.bootstrap, "-t", "USES", "-X", "isolation.level=read_committed"]
        self.reader = subprocess.Popen(command, stdout=stack.enter_context(open(self.folder / "uses", "wb")), stderr=subprocess.DEVNULL)
        stack.callback(self.reader.kill)
        self.output = stack.enter_context(open(self.folder / "uses", "rb"))

    def produce(self, entries):
        for topic, records in (("packages", [package for package, _ in entries]),
                               ("dependencies", [record for _, records in entries for record in records])):
            subprocess.run(["kcat", "-Pq", "-b", self.platform.bootstrap, "-t", topic, "-K", "\t", "-X", "enable.idempotence=true",
                            "-X", "partitioner=murmur2", "-m", "300"], check=True, timeout=300, text=True,
                           input="".join(f"{key}\t{json.dumps(value)}\n" for key, value in records))

    def read(self):
        """No count may repeat, go back or exceed the batch result."""
        time.sleep(0.2)
        assert self.reader.poll() is None, "kcat has exited"
        for server in self.servers:
            assert server.process.poll() is None, server.output
        *lines, self.partial = (self.partial + self.output.read()).split(b"\n")
        for row in map(json.loads, lines):
            key = row["NAME"], row["SINCE"]
            assert self.seen.get(key, (0,))[0] < row["N"] <= self.expected[key][0], (row, self.seen.get(key), self.expected[key])
            self.seen[key] = row["N"], row["BYTES"]
        return len(lines)

    def is_complete(self):
        self.read()
        return self.seen == self.expected

    def is_shared(self):
        self.read()
        return all(server.post("/ksql", {"ksql": "SHOW QUERIES EXTENDED;"}).json()[0]["queryDescriptions"][0]["tasksMetadata"]
                   for server in self.servers)

    def pulls_match(self):
        for server in self.servers:
            response = server.post("/query", {"ksql": "SELECT name, since, n, bytes FROM uses;"})
            if response.status == 503:
                return False
            rows = [item["row"]["columns"] for item in response.json()[1:]]
            assert sorted(rows) == sorted([*key, *value] for key, value in self.expected.items()), response
        return True

    def is_in_sync(self, broker):
        topics = self.servers[0].post("/ksql", {"ksql": "SHOW ALL TOPICS;"}).json()[0]["topics"]
        return all(len(partition.in_sync) == 3 for topic in [*(entry["name"] for entry in topics), "__transaction_state"]
                   for partition in placements_of(self.cluster, topic, broker))

    def step(self, entries, fault, index):
        self.entries += entries
        self.expected = batch_result(self.entries)
        until(300, "tasks on both servers", self.is_shared)
        self.produce(entries[::2])
        until(300, "first results", self.read)
        self.produce(entries[1::2])
        if fault == "broker":
            self.cluster.nodes[index].kill()
        elif fault != "none":
            self.servers[index].kill()
            if fault == "wipe":
                shutil.rmtree(self.folder / f"state{index}")
            self.servers[index].start()
        self.read()
        total = sum(count for count, _ in self.expected.values())
        pending = total - sum(count for count, _ in self.seen.values())
        until(300, f"correct output after {fault} {index}", self.is_complete)
        until(300, "pull queries", self.pulls_match)
        if fault == "broker":
            self.cluster.nodes[index].start()
            until(300, "all replicas in sync", lambda: self.is_complete() and self.is_in_sync(index))
        print(f"fault {fault} {index}, {pending} pairs in flight: {total} pairs in {len(self.seen)} rows equal", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--jars", help="run on Apache Kafka's brokers")
    parser.add_argument("--packages", type=int, help="default: all")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater_sql_"))
        entries = list(read_index(folder, options.packages))
        apache = Apache(options.jars, folder, ["-XX:TieredStopAtLevel=1"]) if options.jars else None
        kinds = dict.fromkeys((100, 1, 2, 3), "apache" if apache else "highwater")
        cluster = stack.enter_context(Cluster(folder, options.binary, apache, kinds, BROKER))
        platform = stack.enter_context(Platform(options.binary, bootstrap=",".join(node.bootstrap for node in cluster.brokers())))
        run = Run(cluster, platform, stack)
        stack.callback(lambda: print(*(server.output for server in run.servers), sep="", end=""))
        for number, fault in enumerate(FAULTS):
            run.step(entries[number :: len(FAULTS)], *fault)
        assert [server.stop() for server in run.servers] == [0, 0]
        print(f"PASS: {len(entries)} packages and {sum(len(records) for _, records in entries)} dependencies on {kinds[1]}")


if __name__ == "__main__":
    main()
