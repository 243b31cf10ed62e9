"""The loads of table.py, by section. Heavy loads come first, and add to the warm-up of those that compare CPU time."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from bench.broker.clients import JAVA, LIBRDKAFKA, RAW, VALUE_BYTES, Figures
from bench.broker.durable_loop import DurableLoop
from bench.broker.loads.apache_tools import consumer_tool, latency_tool, producer_tool
from bench.broker.loads.backlogs import compaction, drain, new_replica
from bench.broker.loads.closed_loop import produce
from bench.broker.loads.paced import light, paced
from bench.broker.loads.trial import BOUNDED, MIB, Retention, Trial
from bench.broker.loads.waiting_clients import offset_commits, transactions

# The first is the load's usual client.
JAVA_FIRST, LIBRDKAFKA_FIRST, RAW_FIRST = (JAVA, LIBRDKAFKA), (LIBRDKAFKA, JAVA), (RAW, JAVA, LIBRDKAFKA)
MB = 1e6 / VALUE_BYTES  # in records

FIGURE_TITLES = {
    "per_s": "per s", "mb_per_s": "MB/s", "worst_mb_per_s": "worst second, MB/s", "pause_ms": "longest pause, ms",
    "mean_ms": "mean, ms", "p50_ms": "p50, ms", "p99_ms": "p99, ms", "p999_ms": "p99.9, ms", "max_ms": "max, ms", "second_worst_ms": "median of each second's max, ms",
    "round_trips": "p50, round trips", "cores": "cores", "cpu_s_per_gb": "CPU s per GB", "cpu_us": "CPU µs each", "mib": "peak MiB",
    "batches_per_s": "batches per s", "system_calls": "system calls per batch", "wake_ups": "wake-ups per batch", "from_disk": "disk reads per byte",
    "beside_p50_ms": "neighbour's p50, ms", "beside_p99_ms": "neighbour's p99, ms", "beside_mb_per_s": "neighbour's MB/s",
}
LATENCY = ("p50_ms", "p99_ms", "cores")
TAIL = ("p50_ms", "p99_ms", "p999_ms", "max_ms", "second_worst_ms", "cores")
REQUESTS = ("per_s", "p50_ms", "p99_ms", "cpu_us")
CROWDED = ("per_s", "beside_p50_ms", "beside_p99_ms", "cores")
RATE = ("mb_per_s", "cores")
COMPRESSED = (*RATE, "beside_p50_ms", "beside_p99_ms")
DRAINED = ("mb_per_s", "cpu_s_per_gb", "from_disk", "beside_p99_ms")
WRITTEN = ("mb_per_s", "p50_ms", "p99_ms", "cpu_s_per_gb")


@dataclass(frozen=True)
class Load:
    name: str
    description: str
    run: Callable[[Trial], Figures]
    clients: tuple[str, ...]
    figures: tuple[str, ...]
    seconds: float = 60  # less only where no latency is shown
    variants: tuple[str, ...] = ()  # further systems, unless --systems is given
    has_floors: bool = False  # the disk is measured in each round
    durable_loop: DurableLoop | None = None  # likewise, and it gets a row


def loop_for(partitions: int, records_in_flight: int, replicas: int = 1) -> DurableLoop:
    return DurableLoop(partitions, records_in_flight * VALUE_BYTES, BOUNDED.segment_bytes, BOUNDED.kept_bytes, replicas)


def flat_out(name: str, replicas: int) -> Load:
    return Load(name, "4 connections with 5 batches of 256 KiB each, to 6 partitions, which roll at 64 MiB and retain 256 MiB",
                partial(produce, records=256, in_flight=5, partitions=6, connections=4), RAW_FIRST,
                ("mb_per_s", "worst_mb_per_s", "p99_ms", "pause_ms", "mib", "cpu_s_per_gb"), durable_loop=loop_for(6, 4 * 5 * 256, replicas))


def default_batches(partitions: int) -> Load:
    return Load(f"batches-{partitions}", f"the requests of a Java producer with its defaults: 5 in flight, each with a batch of 16 KB for {partitions} partitions",
                partial(produce, records=15, in_flight=5, partitions=partitions, batches=partitions), (RAW,), WRITTEN, 20,
                durable_loop=loop_for(partitions, 5 * partitions * 15))


def producer_perf_test(name: str, replicas: int) -> Load:
    return Load(name, "`kafka-producer-perf-test` on 6 partitions, with 37,500 records for each second of the run", partial(producer_tool, partitions=6),
                (JAVA,), WRITTEN, 20, durable_loop=loop_for(6, 5 * 6 * 15, replicas))


def e2e_latency(name: str) -> Load:
    return Load(name, "`kafka-e2e-latency`, with 1,000 records for each second of the run", latency_tool, (JAVA,), ("mean_ms", "p99_ms"), 10)


def compressed(codec: str) -> Load:
    return Load(codec, f"4 connections send {codec} batches of 70 KiB to 6 partitions, beside a neighbour with 100 records/s. "
                "Sizes are before compression, and the bare loop writes the uncompressed bytes",
                partial(produce, records=70, in_flight=5, partitions=6, connections=4, codec=codec, has_neighbour=True), RAW_FIRST, COMPRESSED,
                durable_loop=loop_for(6, 4 * 5 * 70))


REPLICAS = (
    flat_out("flat-out-3", replicas=3),
    Load("new-replica", "a second replica copies 6 partitions from the leader's disk, 250 MB for each second of the run", new_replica, (RAW,),
         ("mb_per_s", "cpu_s_per_gb"), 10),
    producer_perf_test("producer-tool-3", replicas=3),
    e2e_latency("latency-tool-3"),
    Load("rolls", "25 MB/s to 6 partitions, which roll at 40 MiB and retain 16 MiB",
         partial(paced, rate=25 * MB, partitions=6, retention=Retention(40 * MIB, 16 * MIB)), LIBRDKAFKA_FIRST, TAIL, variants=("page-cache",), has_floors=True),
    Load("serial", "one record at a time", partial(produce, records=1, in_flight=1), (*JAVA_FIRST, RAW), REQUESTS),
    Load("serial-acks-1", "one record at a time, with `acks=1`", partial(produce, records=1, in_flight=1, acks=1), (*JAVA_FIRST, RAW), REQUESTS),
    Load("keyed", "1,000 records/s to 48 partitions", partial(paced, rate=1000, partitions=48), JAVA_FIRST, LATENCY),
    Load("light", "1,000 records/s (`--records-per-second`) to one partition", light, JAVA_FIRST,
         (*TAIL, "batches_per_s", "system_calls", "wake_ups"), variants=("page-cache", "bare-loop")),
)

NODE = (
    Load("crowd", "4 consumers' offset commits beside the crowd", partial(offset_commits, consumers=4, crowd=500), LIBRDKAFKA_FIRST, CROWDED, 3),
    Load("crowd-5000", "the load `crowd` on 5,000 partitions", partial(offset_commits, consumers=4, crowd=5000), LIBRDKAFKA_FIRST, CROWDED, 3),
    flat_out("flat-out", replicas=1),
    default_batches(6),
    default_batches(32),
    Load("small-batches", "50 connections with 5 batches of one record each, to 6 partitions",
         partial(produce, records=1, in_flight=5, partitions=6, connections=50), RAW_FIRST, RATE, 20, durable_loop=loop_for(6, 50 * 5)),
    compressed("lz4"),
    compressed("zstd"),
    Load("drain-recent", "reading 6 partitions of 16 KB batches that were just written, 250 MB for each second of the run, beside a neighbour with 20 MB/s",
         partial(drain, is_cold=False), RAW_FIRST, DRAINED, 10),
    Load("drain-cold", "the load `drain-recent`, after the backlog has left the page cache", partial(drain, is_cold=True), RAW_FIRST, DRAINED, 10, has_floors=True),
    producer_perf_test("producer-tool", replicas=1),
    Load("consumer-tool", "`kafka-consumer-perf-test` on 6 partitions that were just written, 250 MB for each second of the run", consumer_tool, (JAVA,),
         ("mb_per_s", "cpu_s_per_gb"), 10),
    e2e_latency("latency-tool"),
    Load("compaction-idle", "compacting records of 200 B, 400,000 for each second of the run, with about three for each key",
         partial(compaction, is_busy=False), LIBRDKAFKA_FIRST, ("per_s", "cpu_us"), 10),
    Load("compaction-busy", "the load `compaction-idle` beside `flat-out`", partial(compaction, is_busy=True), LIBRDKAFKA_FIRST, ("per_s", "beside_mb_per_s"), 10),
    Load("clients", "50 producers and a group of 50 consumers, 500 records/s to 50 partitions",
         partial(paced, rate=500, partitions=50, clients=50), LIBRDKAFKA_FIRST, LATENCY),
    Load("clients-tls", "the load `clients` over TLS", partial(paced, rate=500, partitions=50, clients=50, tls=True), LIBRDKAFKA_FIRST, LATENCY),
    Load("tls", "20 MB/s in and out over TLS, on 6 partitions", partial(paced, rate=20 * MB, partitions=6, tls=True), LIBRDKAFKA_FIRST, LATENCY),
    Load("transactions-1", "one producer's transactions of one record", partial(transactions, producers=1), JAVA_FIRST, REQUESTS),
    Load("transactions-16", "16 producers' transactions of one record", partial(transactions, producers=16), JAVA_FIRST, REQUESTS),
    Load("commits-1", "one consumer's offset commits", partial(offset_commits, consumers=1), LIBRDKAFKA_FIRST, REQUESTS),
    Load("commits-16", "16 consumers' offset commits", partial(offset_commits, consumers=16), LIBRDKAFKA_FIRST, REQUESTS),
)

LINKS = (
    Load("link-1", "one record at a time", partial(produce, records=1, in_flight=1), RAW_FIRST, ("p50_ms", "round_trips", "per_s")),
    # Requests that leave together would share one fetch.
    Load("link-5", "five requests of one record in flight, which the raw client sends at least 1 ms apart", partial(produce, records=1, in_flight=5, gap_us=1000),
         RAW_FIRST, ("p50_ms", "round_trips", "per_s")),
    Load("link-rate", "8 connections with 5 batches of 500 KiB each", partial(produce, records=500, in_flight=5, connections=8), RAW_FIRST, RATE, 20),
)

LOADS = {"replicas": REPLICAS, "node": NODE, "links": LINKS}
