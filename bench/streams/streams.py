"""Nexmark-style filter, windowed aggregate and join, topic to topic, on the library, SQL, Kafka Streams and Flink.

All engines read the same JSON from one Highwater node with parallelism 1, keep state in RocksDB, and commit at least once every
second. Their results must equal a batch computation. Our engines are charged all CPU time from their start to their last commit;
the JVMs only the time from a third of their results to the last one. Memory is the peak resident size.

Build first: build_support/build.sh release highwater highwater-services streams_jobs"""

import argparse
import collections
import contextlib
import json
import os
import random
import re
import signal
import struct
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

from tests.harness.cpu_time import cpu_seconds
from tests.harness.paths import BINARY, JARS_SCRIPT, ROOT, built_program
from tests.harness.servers import Apache, Process, free_ports
from tests.harness.services import Platform
from tests.harness.wire.kafka_wire import Connection, leader_of, string

PARTITIONS = 2
CACHE = 32 << 20
STATE_CACHE = 4 << 20
COLUMNS = {"bids": "auction BIGINT, bidder BIGINT, price BIGINT, channel STRING, url STRING, ts BIGINT",
           "auctions": "auction BIGINT, seller BIGINT, item STRING, ts BIGINT"}
SQL = {
    "filter": "STREAM {} AS SELECT k, auction a, price b, ts c FROM bids WHERE price > 9000",
    "aggregate": "TABLE {} AS SELECT k, MAX(auction) a, COUNT(*) b, MAX(price) c FROM bids "
                 "WINDOW TUMBLING (SIZE 10 SECONDS, GRACE PERIOD 1 SECOND) GROUP BY k EMIT FINAL",
    "join": "STREAM {} AS SELECT x.k, x.auction a, price b, seller c FROM bids x JOIN auctions y "
            "WITHIN 10 SECONDS GRACE PERIOD 1 SECOND ON x.k = y.k",
    # With this grace period, a release that does not keep event time across tasks finds all rows too.
    "repartition": "STREAM {} AS SELECT x.auction k, AS_VALUE(x.auction) a, price b, seller c FROM bids x JOIN auctions y "
                   "WITHIN 10 SECONDS GRACE PERIOD 1 HOUR ON x.auction = y.auction",
}
FLINK = {
    "filter": "SELECT auction, price, ts FROM bids WHERE price > 9000",
    "aggregate": "SELECT auction, COUNT(*), MAX(price) FROM TABLE(TUMBLE(TABLE bids, DESCRIPTOR(t), INTERVAL '10' SECOND)) "
                 "GROUP BY auction, window_start, window_end",
    "join": "SELECT x.auction, price, seller FROM bids x JOIN auctions y ON x.auction = y.auction "
            "AND y.t BETWEEN x.t - INTERVAL '10' SECOND AND x.t + INTERVAL '10' SECOND",
}
Rows = list[tuple[int, ...]]


def generate(folder: Path, count: int) -> dict[str, Rows]:
    """Writes 5000 bids per second of event time, up to 200 ms out of order, and one auction per 15 bids. Returns each job's results."""
    draw = random.Random(1)
    start = (int(time.time()) - 86_400) * 1000
    expected: dict[str, Rows] = {"filter": [], "join": []}
    windows = collections.defaultdict(list)
    with open(folder / "bids", "w") as bids, open(folder / "auctions", "w") as auctions:
        for index in range(count):
            now, newest = start + index // 5, index // 15
            if index % 15 == 0:
                auctions.write(f'{newest}|{{"auction":{newest},"seller":{newest * 7 % 1000},"item":"item {newest}","ts":{now}}}\n')
            auction, price, at = max(0, newest - draw.randrange(1000)), draw.randrange(10_000), now - draw.randrange(200)
            bids.write(f'{auction}|{{"auction":{auction},"bidder":{index % 9973},"price":{price},"channel":"channel-{index % 7}",'
                       f'"url":"/items/{auction}?query=1","ts":{at}}}\n')
            windows[auction, at // 10_000].append(price)
            expected["join"].append((auction, price, auction * 7 % 1000))
            if price > 9000:
                expected["filter"].append((auction, price, at))
        for key in range(-32, 0):  # closes the last window of each partition
            bids.write(f'{key}|{{"auction":{key},"price":0,"ts":{now // 10_000 * 10_000 + 15_000}}}\n')
    expected["aggregate"] = [(auction, len(prices), max(prices)) for (auction, _), prices in windows.items()]
    return {job: sorted(rows) for job, rows in expected.items()}


class Bench:
    def __init__(self, platform: Platform, options: argparse.Namespace) -> None:
        self.platform, self.options, self.folder = platform, options, Path(platform.folder)
        self.expected = generate(self.folder, options.bids)
        self.expected["state"] = self.expected["repartition"] = self.expected["join"]
        self.connection = Connection(platform.node.port)
        for topic in COLUMNS:
            self.create(topic)
            self.kcat("-P", "-t", topic, "-K", "|", "-X", "partitioner=murmur2", "-X", "enable.idempotence=true", "-l", str(self.folder / topic))

    def create(self, topic: str) -> None:
        self.connection.create_topic(topic, PARTITIONS)
        leader_of(self.connection, topic)

    def kcat(self, *arguments: str) -> bytes:
        return subprocess.check_output(["kcat", "-q", "-b", self.platform.bootstrap, *arguments], timeout=600)

    def records_in(self, topic: str) -> int:
        partitions = b"".join(struct.pack(">iq", index, -1) for index in range(PARTITIONS))
        response = self.connection.call(2, 1, struct.pack(">ii", -1, 1) + string(topic) + struct.pack(">i", PARTITIONS) + partitions)
        response.take("i"), response.string()
        return sum(response.take("ihqq")[3] for _ in range(response.take("i")))

    def program(self, command: list[str], job: str, output: str) -> Iterator[list[int]]:
        settings = {"bootstrap.servers": self.platform.bootstrap, "application.id": output, "state.dir": self.folder / "state",
                    "commit.interval.ms": 1000, "statestore.cache.max.bytes": STATE_CACHE if job == "state" else CACHE}
        process = Process([*command, job, output, *(f"{key}={value}" for key, value in settings.items())], self.folder / f"{output}.log")
        try:
            yield [process.process.pid]
        except BaseException:
            print(process.output[-3000:])
            raise
        finally:
            process.kill()

    def library(self, job: str, output: str) -> Iterator[list[int]]:
        return self.program([self.options.program], job, output)

    def kafka_streams(self, job: str, output: str) -> Iterator[list[int]]:
        jars = subprocess.check_output([JARS_SCRIPT], text=True).strip()
        if not (self.folder / "StreamsJobs.class").exists():
            subprocess.run(["javac", "-proc:none", "-cp", f"{jars}/*", "-d", self.folder, ROOT / "bench/streams/StreamsJobs.java"], check=True)
        return self.program([*Apache(jars, str(self.folder)).java, "StreamsJobs"], job, output)

    def sql(self, job: str, output: str) -> Iterator[list[int]]:
        server = self.platform.start("sql-server", {"ksql.service.id": output, "ksql.streams.state.dir": self.folder / "state",
                                                    "ksql.streams.processing.guarantee": "at_least_once",
                                                    "ksql.streams.statestore.cache.max.bytes": CACHE,
                                                    "ksql.streams.commit.interval.ms": 1000, "ksql.streams.num.stream.threads": 1})
        text = "".join(f"CREATE STREAM {topic} (k STRING KEY, {columns}) WITH (kafka_topic='{topic}', value_format='JSON', timestamp='ts');"
                       for topic, columns in COLUMNS.items())
        text += "CREATE " + SQL[job].format(f"results WITH (kafka_topic='{output}')") + ";"
        response = server.post("/ksql", {"ksql": text, "streamsProperties": {"auto.offset.reset": "earliest"}})
        assert response.status == 200, response
        yield [server.process.pid]
        server.kill()

    def baseline(self, job: str, output: str) -> Iterator[list[int]]:
        binary, self.platform.binary = self.platform.binary, self.options.baseline
        try:
            yield from self.sql(job, output)
        finally:
            self.platform.binary = binary

    def flink(self, job: str, output: str) -> Iterator[list[int]]:
        kafka = f"'connector'='kafka', 'format'='json', 'properties.bootstrap.servers'='{self.platform.bootstrap}'"
        settings = {"parallelism.default": "1", "pipeline.object-reuse": "true",
                    "state.backend.type": self.options.flink_state, "execution.checkpointing.incremental": "true",
                    "execution.checkpointing.interval": "1s", "execution.checkpointing.mode": "AT_LEAST_ONCE",
                    "execution.checkpointing.dir": f"file://{self.folder}/checkpoints"}
        statements = [f"SET '{key}' = '{value}'" for key, value in settings.items()]
        statements += [f"CREATE TABLE {topic} ({columns}, t AS TO_TIMESTAMP_LTZ(ts, 3), WATERMARK FOR t AS t - INTERVAL '1' SECOND) "
                       f"WITH ({kafka}, 'topic'='{topic}', 'scan.startup.mode'='earliest-offset')" for topic, columns in COLUMNS.items()]
        statements += [f"CREATE TABLE results (`A` BIGINT, `B` BIGINT, `C` BIGINT) WITH ({kafka}, 'topic'='{output}', "
                       "'properties.batch.size'='262144')", f"INSERT INTO results {FLINK[job]}"]
        (self.folder / "job.sql").write_text(";\n".join(statements) + ";\n")
        script, environment = self.options.flink, {**os.environ, "PEERS_DIR": str(self.folder)}
        with contextlib.ExitStack() as stack:
            stack.callback(subprocess.run, [script, "stop"], env=environment)
            subprocess.run([script, "start", str(free_ports(8))], env=environment, check=True, stdout=subprocess.DEVNULL)
            # The client waits for the job, which never ends. It is not measured.
            client = subprocess.Popen([script, "sql", self.folder / "job.sql"], env=environment, stdout=subprocess.DEVNULL, start_new_session=True)
            stack.callback(os.killpg, client.pid, signal.SIGKILL)
            yield [int(path.read_text()) for path in self.folder.glob("flink/run/*.pid")]

    def await_results(self, topic: str, count: int, pids: list[int]) -> tuple[int, float]:
        deadline = time.monotonic() + self.options.timeout
        while (seen := self.records_in(topic)) < count:
            assert time.monotonic() < deadline, f"{topic} has {seen} of {count} results"
            time.sleep(0.01)
        return seen, sum(map(cpu_seconds, pids))

    def measure(self, engine: str, job: str) -> tuple[float, float]:
        """Input records per CPU second, and MiB."""
        output, expected = f"{engine}-{job}", self.expected[job]
        self.create(output)
        with contextlib.contextmanager(getattr(self, engine))(job, output) as pids:
            skipped, before = self.await_results(output, len(expected) // 3, pids)
            _, after = self.await_results(output, len(expected), pids)
            if engine in ("library", "sql", "baseline"):
                time.sleep(1.5)
                skipped, before, after = 0, 0, sum(map(cpu_seconds, pids))
            memory = sum(int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) for pid in pids) / 1024
        rows = sorted((row["A"], row["B"], row["C"]) for row in map(json.loads, self.kcat("-Ce", "-t", output).splitlines()))
        assert rows == expected, f"{output} differs from the batch computation"
        inputs = self.options.bids * (16 / 15 if job in ("join", "repartition", "state") else 1)
        is_measurable = after - before >= 0.1 and skipped < 0.7 * len(expected)
        return inputs * (1 - skipped / len(expected)) / (after - before) if is_measurable else float("nan"), memory


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--program", default=built_program("streams_jobs"))
    parser.add_argument("--baseline", help="the highwater program of another build, whose SQL server is then a peer")
    parser.add_argument("--flink", help="a script with the commands 'start PORT', 'sql FILE' and 'stop', and pid files in $PEERS_DIR/flink/run")
    parser.add_argument("--flink-state", choices=["rocksdb", "hashmap"], default="rocksdb")
    parser.add_argument("--engines", nargs="+", default=["library", "sql", "kafka_streams", "flink"])
    parser.add_argument("--jobs", nargs="+", default=[*SQL, "state"], help="repartition: SQL's join on a value column; state: the library's join without expiry, with a small cache")
    parser.add_argument("--bids", type=int, default=1_500_000, help="a rate of nan needs more")
    parser.add_argument("--timeout", type=int, default=600)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    if "flink" in options.engines and not options.flink:
        print("NOT RUN: Flink (pass --flink)")
        options.engines.remove("flink")
    if options.baseline:
        options.engines.append("baseline")
    engines_of = {"state": ["library"], "repartition": [name for name in options.engines if name in ("sql", "baseline")]}
    with Platform(options.binary) as platform:
        bench = Bench(platform, options)
        for job in options.jobs:
            ours = {}
            for engine in engines_of.get(job, options.engines):
                rate, memory = bench.measure(engine, job)
                notes = ""
                if engine in ("library", "sql"):
                    ours[engine] = rate, memory
                else:
                    notes = "".join(f"; {name} {own[0] / rate:.2f}x in {own[1] / memory:.2f} of the memory" for name, own in ours.items())
                if job == "state":
                    logged = sum(path.stat().st_size for path in bench.folder.glob("data/library-state-*-changelog-*/*.log"))
                    notes = f"; the state is {logged / STATE_CACHE:.1f} times the cache"
                print(f"{job:12}{engine:14}{rate:12,.0f} records/CPU s {memory:6.0f} MiB, results equal{notes}", flush=True)


if __name__ == "__main__":
    main()
