"""The loads of table.py, by section. Those with a table are published and run by default."""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial

from bench.broker.clients import JAVA, LIBRDKAFKA, RAW, VALUE_BYTES, Figures
from bench.broker.durable_loop import DurableLoop
from bench.broker.loads.apache_tools import consumer_tool, latency_tool, producer_tool
from bench.broker.loads.backlogs import compaction, drain, new_replica
from bench.broker.loads.closed_loop import produce
from bench.broker.loads.paced import light, paced
from bench.broker.loads.trial import BOUNDED, MIB, Retention
from bench.broker.loads.waiting_clients import offset_commits, single_records, transactions

# The first is the load's usual client.
JAVA_FIRST, LIBRDKAFKA_FIRST, RAW_FIRST = (JAVA, LIBRDKAFKA), (LIBRDKAFKA, JAVA), (RAW, JAVA, LIBRDKAFKA)
MB = 1e6 / VALUE_BYTES  # in records
CROWD_PARTITIONS = 500
WAITING, CROWDED, WRITES, FIXED_RATE, READS = "Waiting clients", "Beside the crowd", "Write rates", "A fixed rate", "Reads"
CHART_HEADINGS = {WAITING: "Waiting for each response", CROWDED: f"Beside writes to {CROWD_PARTITIONS} partitions", WRITES: "Writing flat out"}

FIGURE_TITLES = {
    "per_s": "per s", "mb_per_s": "MB/s", "mean_ms": "mean, ms", "p50_ms": "p50, ms", "p99_ms": "p99, ms", "p999_ms": "p99.9, ms", "max_ms": "max, ms",
    "round_trips": "p50, round trips", "cores": "cores", "cpu_s_per_gb": "CPU s per GB", "cpu_us": "CPU µs each",
    "beside_p50_ms": "neighbour's p50, ms", "beside_p99_ms": "neighbour's p99, ms", "beside_mb_per_s": "neighbour's MB/s",
    "crowd_p50_ms": "crowd's p50, ms", "crowd_p99_ms": "crowd's p99, ms",
}
LATENCY = ("p50_ms", "p99_ms", "cores")
REQUESTS = ("per_s", "p50_ms", "p99_ms", "cpu_us")
RATE = ("mb_per_s", "cpu_s_per_gb")
BESIDE_CROWD = ("per_s", "crowd_p50_ms", "crowd_p99_ms")


@dataclass(frozen=True)
class Load:
    name: str
    description: str
    run: Callable[..., Figures]  # takes a Trial
    clients: tuple[str, ...]
    figures: tuple[str, ...]
    seconds: float = 2
    table: str = ""
    label: str = ""  # in the chart, which compares the first figure
    has_crowd: bool = False
    warms: bool = True  # a JVM's warm-up includes it
    is_last: bool = False  # it leaves so many partitions that other loads would pay for them
    durable_loop: DurableLoop | None = None  # for the floor, which is the system `bare-loop`
    has_bare_replicas: bool = False  # likewise


def loop_for(partitions: int, records_in_flight: int, replicas: int = 1) -> DurableLoop:
    return DurableLoop(partitions, records_in_flight * VALUE_BYTES, BOUNDED.segment_bytes, BOUNDED.kept_bytes, replicas)


def waiting(name: str, description: str, run: Callable[..., Figures], clients: tuple[str, ...]) -> Load:
    return Load(name, description, run, clients, ("per_s",), 1.5, WAITING, description)


def beside_crowd(load: Load) -> Load:
    return replace(load, name=f"{load.name}-crowd", run=partial(load.run, crowd=CROWD_PARTITIONS), figures=BESIDE_CROWD[:2], table=CROWDED, has_crowd=True)


def crowd(name: str, partitions: int) -> Load:
    is_wide = partitions > CROWD_PARTITIONS
    return Load(name, f"4 consumers commit; the crowd has {partitions:,} partitions", partial(offset_commits, consumers=4, crowd=partitions), LIBRDKAFKA_FIRST,
                (*BESIDE_CROWD, "cores"), 3, CROWDED, f"the same with {partitions:,} partitions" if is_wide else "4 consumers commit",
                has_crowd=True, warms=not is_wide, is_last=is_wide)


def flat_out(name: str, replicas: int) -> Load:
    return Load(name, "4 connections with 5 batches of 256 KiB each", partial(produce, records=256, in_flight=5, partitions=6, connections=4), RAW_FIRST,
                RATE, 2, WRITES, "256 KiB batches", durable_loop=loop_for(6, 4 * 5 * 256, replicas))


def default_batches(partitions: int) -> Load:
    return Load(f"batches-{partitions}", f"5 requests in flight, each with 16 KB for each of {partitions} partitions",
                partial(produce, records=15, in_flight=5, partitions=partitions, batches=partitions), (RAW,), RATE[:1], 2, WRITES,
                f"16 KB batches on {partitions} partitions", durable_loop=loop_for(partitions, 5 * partitions * 15))


def producer_perf_test(name: str, replicas: int, table: str = "", label: str = "") -> Load:
    return Load(name, "`kafka-producer-perf-test`", partial(producer_tool, partitions=6), (JAVA,), RATE[:1], 6, table, label, warms=False,
                durable_loop=loop_for(6, 5 * 6 * 15, replicas))


def e2e_latency(name: str) -> Load:
    return Load(name, "`kafka-e2e-latency`, with 1,000 records for each second of the run", latency_tool, (JAVA,), ("mean_ms", "p99_ms"), 10)


def compressed(codec: str) -> Load:
    return Load(codec, f"4 connections send {codec} batches of 70 KiB to 6 partitions, beside a neighbour with 100 records/s. "
                "Sizes are before compression, and the floor writes the uncompressed bytes",
                partial(produce, records=70, in_flight=5, partitions=6, connections=4, codec=codec, has_neighbour=True), RAW_FIRST,
                (*RATE, "beside_p50_ms", "beside_p99_ms"), 20, durable_loop=loop_for(6, 4 * 5 * 70))


REPLICAS = (
    Load("serial", "one record at a time", partial(produce, records=1, in_flight=1), (*JAVA_FIRST, RAW), REQUESTS[:2], 2, WAITING, "one record at a time"),
    flat_out("flat-out-3", replicas=3),
    Load("light", "1,000 records a second to one partition", light, JAVA_FIRST, LATENCY, 4, FIXED_RATE, has_bare_replicas=True),
    Load("new-replica", "a second replica copies 6 partitions from the leader's disk, 250 MB for each second of the run", new_replica, (RAW,), RATE, 10),
    producer_perf_test("producer-tool-3", replicas=3),
    e2e_latency("latency-tool-3"),
    Load("rolls", "25 MB/s to 6 partitions, which roll at 40 MiB and retain 16 MiB",
         partial(paced, rate=25 * MB, partitions=6, retention=Retention(40 * MIB, 16 * MIB)), LIBRDKAFKA_FIRST, (*LATENCY, "p999_ms", "max_ms"), 60),
    Load("serial-acks-1", "one record at a time, with `acks=1`", partial(produce, records=1, in_flight=1, acks=1), (*JAVA_FIRST, RAW), REQUESTS, 10),
    Load("keyed", "1,000 records/s to 48 partitions", partial(paced, rate=1000, partitions=48), JAVA_FIRST, LATENCY, 10),
)

WAITING_CLIENTS = (
    waiting("commits-16", "16 consumers commit", partial(offset_commits, consumers=16), LIBRDKAFKA_FIRST),
    waiting("transactions-16", "16 transactional producers", partial(transactions, producers=16), JAVA_FIRST),
    waiting("commits-1", "one consumer commits", partial(offset_commits, consumers=1), LIBRDKAFKA_FIRST),
    waiting("transactions-1", "one transactional producer", partial(transactions, producers=1), JAVA_FIRST),
    waiting("serial-1", "one record at a time", single_records, JAVA_FIRST),
)

NODE = (
    *WAITING_CLIENTS,
    crowd("crowd", CROWD_PARTITIONS),
    crowd("crowd-5000", 5000),
    *map(beside_crowd, WAITING_CLIENTS),
    Load("small-batches", "50 connections with 5 batches of one record each", partial(produce, records=1, in_flight=5, partitions=6, connections=50), RAW_FIRST,
         RATE, 2, WRITES, "batches of one record", durable_loop=loop_for(6, 50 * 5)),
    default_batches(6),
    default_batches(32),
    flat_out("flat-out", replicas=1),
    producer_perf_test("producer-tool", 1, WRITES, "kafka-producer-perf-test"),
    Load("drain-recent", "a backlog that was just written", partial(drain, is_cold=False), RAW_FIRST, RATE, 3, READS),
    Load("drain-cold", "a backlog that has left the page cache", partial(drain, is_cold=True), RAW_FIRST, RATE, 3, READS, warms=False),
    Load("consumer-tool", "`kafka-consumer-perf-test` on a recent backlog", consumer_tool, (JAVA,), RATE[:1], 3, READS, warms=False),
    compressed("lz4"),
    compressed("zstd"),
    e2e_latency("latency-tool"),
    Load("compaction-idle", "compacting records of 200 B, 400,000 for each second of the run, with about three for each key",
         partial(compaction, is_busy=False), LIBRDKAFKA_FIRST, ("per_s", "cpu_us"), 10),
    Load("compaction-busy", "the load `compaction-idle` beside `flat-out`", partial(compaction, is_busy=True), LIBRDKAFKA_FIRST, ("per_s", "beside_mb_per_s"), 10),
    Load("clients", "50 producers and a group of 50 consumers, 500 records/s to 50 partitions",
         partial(paced, rate=500, partitions=50, clients=50), LIBRDKAFKA_FIRST, LATENCY, 10),
    Load("clients-tls", "the load `clients` over TLS", partial(paced, rate=500, partitions=50, clients=50, tls=True), LIBRDKAFKA_FIRST, LATENCY, 10),
    Load("tls", "20 MB/s in and out over TLS, on 6 partitions", partial(paced, rate=20 * MB, partitions=6, tls=True), LIBRDKAFKA_FIRST, LATENCY, 10),
)

LINKS = (
    Load("link-1", "one record at a time", partial(produce, records=1, in_flight=1), RAW_FIRST, ("p50_ms", "round_trips", "per_s"), 10),
    # Requests that leave together would share one fetch.
    Load("link-5", "five requests of one record in flight, which the raw client sends at least 1 ms apart", partial(produce, records=1, in_flight=5, gap_us=1000),
         RAW_FIRST, ("p50_ms", "round_trips", "per_s"), 10),
    Load("link-rate", "8 connections with 5 batches of 500 KiB each", partial(produce, records=500, in_flight=5, connections=8), RAW_FIRST, RATE, 20),
)

LOADS = {"replicas": REPLICAS, "node": NODE, "links": LINKS}
