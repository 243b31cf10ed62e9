"""The loads of table.py, by section. Heavy loads come first, and add to the warm-up of those that compare CPU time."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

from bench.broker.clients import JAVA, LIBRDKAFKA, RAW, VALUE_BYTES, Figures
from bench.broker.loads.backlogs import compaction, drain
from bench.broker.loads.closed_loop import offset_commits, produce, produce_with_defaults, transactions
from bench.broker.loads.paced import light, paced
from bench.broker.loads.trial import BOUNDED, MIB, Retention, Trial

# The first is the load's usual client.
JAVA_FIRST, LIBRDKAFKA_FIRST, RAW_FIRST = (JAVA, LIBRDKAFKA), (LIBRDKAFKA, JAVA), (RAW, JAVA, LIBRDKAFKA)
MB = 1e6 / VALUE_BYTES  # in records

FIGURE_TITLES = {
    "per_s": "per s", "mb_per_s": "MB/s", "worst_mb_per_s": "worst second, MB/s", "pause_ms": "longest pause, ms",
    "p50_ms": "p50, ms", "p99_ms": "p99, ms", "p999_ms": "p99.9, ms", "max_ms": "max, ms", "second_worst_ms": "median of each second's max, ms",
    "round_trips": "p50, round trips", "cores": "cores", "cpu_us": "CPU µs each", "mib": "peak MiB",
    "batches_per_s": "batches per s", "system_calls": "system calls per batch", "wake_ups": "wake-ups per batch", "from_disk": "disk reads per byte",
    "beside_p50_ms": "neighbour's p50, ms", "beside_p99_ms": "neighbour's p99, ms", "beside_mb_per_s": "neighbour's MB/s",
}
LATENCY = ("p50_ms", "p99_ms", "cores")
TAIL = ("p50_ms", "p99_ms", "p999_ms", "max_ms", "second_worst_ms", "cores")
REQUESTS = ("per_s", "p50_ms", "p99_ms", "cpu_us")
RATE = ("mb_per_s", "cores")
COMPRESSED = (*RATE, "beside_p50_ms", "beside_p99_ms")
DRAINED = (*RATE, "from_disk")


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


def compressed(codec: str) -> Load:
    return Load(codec, f"4 connections send {codec} batches of 70 KiB to 6 partitions, beside a neighbour with 100 records/s. Sizes are before compression",
                partial(produce, records=70, in_flight=5, partitions=6, connections=4, codec=codec, has_neighbour=True), RAW_FIRST, COMPRESSED)


REPLICAS = (
    Load("rolls", "25 MB/s to 6 partitions, which roll at 40 MiB and retain 16 MiB",
         partial(paced, rate=25 * MB, partitions=6, retention=Retention(40 * MIB, 16 * MIB)), LIBRDKAFKA_FIRST, TAIL, variants=("page-cache",), has_floors=True),
    Load("serial", "one record at a time", partial(produce, records=1, in_flight=1), (*JAVA_FIRST, RAW), REQUESTS),
    Load("serial-acks-1", "one record at a time, with `acks=1`", partial(produce, records=1, in_flight=1, acks=1), (*JAVA_FIRST, RAW), REQUESTS),
    Load("keyed", "1,000 records/s to 48 partitions", partial(paced, rate=1000, partitions=48), JAVA_FIRST, LATENCY),
    Load("light", "1,000 records/s (`--records-per-second`) to one partition", light, JAVA_FIRST,
         (*TAIL, "batches_per_s", "system_calls", "wake_ups"), variants=("page-cache", "bare-loop")),
    Load("highest-1", "one producer with its defaults, flat out to one partition",
         partial(produce_with_defaults, partitions=1, retention=BOUNDED), JAVA_FIRST, RATE, 20),
    Load("highest-100", "one producer with its defaults, flat out to 100 partitions",
         partial(produce_with_defaults, partitions=100, retention=Retention(32 * MIB, MIB)), JAVA_FIRST, RATE, 20),
)

NODE = (
    Load("flat-out", "4 connections with 5 batches of 256 KiB each, to 6 partitions, which roll at 64 MiB and retain 256 MiB",
         partial(produce, records=256, in_flight=5, partitions=6, connections=4), RAW_FIRST,
         ("mb_per_s", "worst_mb_per_s", "pause_ms", "mib", "cores"), has_floors=True),
    Load("small-batches", "50 connections with 5 batches of one record each, to 6 partitions",
         partial(produce, records=1, in_flight=5, partitions=6, connections=50), RAW_FIRST, RATE, 20),
    compressed("lz4"),
    compressed("zstd"),
    Load("drain-recent", "reading 6 partitions that were just written, 250 MB for each second of the run, beside a neighbour with 20 MB/s",
         partial(drain, is_cold=False), RAW_FIRST, DRAINED, 10),
    Load("drain-cold", "the load `drain-recent`, after the backlog has left the page cache", partial(drain, is_cold=True), RAW_FIRST, DRAINED, 10, has_floors=True),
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
