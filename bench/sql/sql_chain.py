"""What waiting for progress adds to the latency of live records in a chain of four SQL queries.

The chain alternates between an aggregate after a repartition and a join of the input with that aggregate. It runs as it is, and with
all waiting turned off, which gives wrong results. A result's latency is from its record's timestamp until a read_committed consumer has it."""

import argparse
import json
import random
import statistics
import threading
import time
from collections.abc import Mapping

from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.wire.keyed_records import Record, offset_after, records_in, whole_batches
from tests.sql.oracle.topics import FETCH, Topics

PARTITIONS, KEYS, RATE, WARM_UP_SECONDS = 4, 50, 200, 3
JOIN = "CREATE STREAM {} AS SELECT e.item AS item, e.shop AS shop, t.n AS n FROM events e LEFT JOIN {} t ON e.item = t.item;"
CHAIN = {"Q1": "CREATE TABLE q1 AS SELECT item, COUNT(*) AS n FROM events GROUP BY item;", "Q2": JOIN.format("q2", "q1"),
         "Q3": "CREATE TABLE q3 AS SELECT shop AS item, MAX(n) AS n FROM q2 GROUP BY shop;", "Q4": JOIN.format("q4", "q3")}
NO_WAITING = {"highwater.time.order.timeout.ms": "0", "max.task.idle.ms": "-1"}
GUARANTEES = {"at_least_once": 1000, "exactly_once_v2": 100}  # with their default commit intervals


def produce(topics: Topics, seconds: float) -> None:
    draw, end = random.Random(1), time.time() + seconds
    while time.time() < end:
        value = json.dumps({"item": f"k{draw.randrange(KEYS)}", "shop": f"k{draw.randrange(KEYS)}"}).encode()
        topics.append("events", draw.randrange(PARTITIONS), [Record(None, value, int(time.time() * 1000))])
        time.sleep(draw.expovariate(RATE))


def latencies(binary: str, properties: Mapping[str, object], seconds: float) -> dict[str, list[float]]:
    """In ms, by query."""
    with Platform(binary, {"offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1}) as platform:
        server = platform.start("sql-server", {"ksql.streams.state.dir": f"{platform.folder}/state"})
        source = f"CREATE STREAM events (item STRING, shop STRING) WITH (KAFKA_TOPIC='events', VALUE_FORMAT='JSON', PARTITIONS={PARTITIONS});"
        response = server.post("/ksql", {"ksql": source + "".join(CHAIN.values()), "streamsProperties": properties})
        assert response.status == 200, response
        first = time.time() + WARM_UP_SECONDS
        producer = threading.Thread(target=produce, args=(Topics(platform.node.port), 2 * WARM_UP_SECONDS + seconds))
        producer.start()
        speaker, offsets = Topics(platform.node.port).speaker, {name: [0] * PARTITIONS for name in CHAIN}
        found: dict[str, list[float]] = {name: [] for name in CHAIN}
        newest = 0
        while producer.is_alive() or newest < (first + seconds) * 1000:
            assert time.time() < first + seconds + 60, "the results do not come"
            topics = [{"Topic": name, "Partitions": [{"Partition": index, "FetchOffset": offset, "PartitionMaxBytes": 1 << 20}
                                                     for index, offset in enumerate(own)]} for name, own in offsets.items()]
            answer = speaker.call(FETCH, 4, {"ReplicaId": -1, "MaxWaitMs": 200, "MinBytes": 1, "MaxBytes": 1 << 22, "IsolationLevel": 1, "Topics": topics})
            now = time.time() * 1000
            for name, part in ((topic["Topic"], part) for topic in answer["Responses"] for part in topic["Partitions"] if part["Records"]):
                offsets[name][part["PartitionIndex"]] = max(map(offset_after, whole_batches(part["Records"])))
                times = [record.timestamp for record in records_in(part["Records"])]
                found[name] += [now - each for each in times if first * 1000 <= each < (first + seconds) * 1000]
                newest = max([newest, *times]) if name == "Q4" else newest
        assert len(found["Q2"]) == len(found["Q4"]) > 0, "a join has not given one result for each record"
        return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--seconds", type=float, default=15)
    options = parser.parse_args()
    print("| guarantee, commit interval | after query | median, p99 without waiting (ms) | with waiting | commit intervals added per query |\n|---|---|---|---|---|")
    for guarantee, interval in GUARANTEES.items():
        without, waiting = (latencies(options.binary, {"processing.guarantee": guarantee} | more, options.seconds) for more in (NO_WAITING, {}))
        for depth, name in enumerate(CHAIN, 1):
            before, after = ([statistics.quantiles(run[name], n=100)[rank - 1] for rank in (50, 99)] for run in (without, waiting))
            added = ", ".join(f"{(slow - fast) / depth / interval:.2f}" for fast, slow in zip(before, after, strict=True))
            print(f"| {guarantee}, {interval} ms | {depth} | {before[0]:.0f}, {before[1]:.0f} | {after[0]:.0f}, {after[1]:.0f} | {added} |", flush=True)


if __name__ == "__main__":
    main()
