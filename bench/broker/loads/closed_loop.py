"""Loads whose clients send as soon as they may. Latency runs until the acknowledgement."""

from contextlib import nullcontext
from functools import partial

from bench.broker.clients import JAVA, RAW, VALUE_BYTES, Figures, Settings
from bench.broker.loads.trial import BOUNDED, Trial

RECORD_BYTES_MAX, BATCH_HEADER_BYTES = VALUE_BYTES + 20, 61
NEIGHBOUR_RECORDS_PER_SECOND = 100


def batch_settings(client: str, records: int) -> Settings:
    size = {"batch.size": BATCH_HEADER_BYTES + records * RECORD_BYTES_MAX} if client == JAVA else {"batch.num.messages": records, "socket.nagle.disable": "true"}
    return {**size, **({"linger.ms": 0} if records == 1 else {})}


def produce(trial: Trial, records: int, in_flight: int, partitions: int = 1, connections: int = 1, acks: int = -1, codec: str = "none",
            has_neighbour: bool = False, gap_us: int = 0, batches: int = 1) -> Figures:
    """Each connection has `in_flight` requests with batches of so many records. Only the raw client's batches always have that size; its requests
    have so many `batches`, are `gap_us` apart, and go to one broker."""
    topic = trial.topic(partitions, BOUNDED, has_one_leader=trial.client == RAW)
    if trial.client == RAW:
        file = trial.batch_file(records, codec)
    else:
        trial.clients.open_producers(topic, {**trial.address, "acks": acks, "compression.type": codec, **batch_settings(trial.client, records)}, connections)

    def send(seconds: float) -> Figures:
        if trial.client != RAW:
            sent = trial.clients.flood(seconds, in_flight * records)
            return sent | {"records": sent["count"]}
        sent = trial.raw("produce", topic, file=file, partitions=partitions, connections=connections, window=in_flight, acks=acks, gap_us=gap_us,
                         batches=batches, seconds=seconds)
        return sent | {"records": sent["count"] * batches * records}

    lead_in = send(trial.lead_in_seconds)
    with trial.beside_steady(NEIGHBOUR_RECORDS_PER_SECOND, {"linger.ms": 0}) if has_neighbour else nullcontext(Figures()) as beside:
        found = trial.measure(partial(send, trial.seconds))
    trial.check_stored(topic, lead_in["records"] + found["records"])
    if codec == "none":
        trial.check_retention(topic, BOUNDED)
    if round_trip := trial.testbed.layout.round_trip:
        found["round_trips"] = found["p50_ms"] / 1e3 / round_trip
    return found | beside
