"""What schema validation costs a broker, in records per second of its CPU time (user and system). The broker has one core and does not
wait for the disk, so that no other cost hides that of validation.

A shared machine's speed changes within a second, so the topics take turns in windows of a few milliseconds, and each window is compared
with its neighbour. The cost is the median of those comparisons, with its 95 % confidence interval. A control topic without validation is
measured in the same way: its cost is the method's error.

schema_validation.py --bin DIR [--rounds N]"""

import argparse
import itertools
import math
import os
import statistics
import struct
import sys
import time
import uuid
from contextlib import closing

from tests.harness.cpu_time import cpu_seconds
from tests.harness.schema_registry import ok, record, register
from tests.harness.servers import free_port
from tests.harness.services import Platform
from tests.harness.wire.access_control import produce_request, succeed, topics_request
from tests.harness.wire.group_client import Speaker
from tests.harness.wire.kafka_wire import Connection
from tests.harness.wire.keyed_records import Record, batch_of

IN_FLIGHT = 16
WINDOW_BYTES = 1_000_000
WINDOW_REQUESTS_MAX = 256
TOPICS = ("plain", "validated", "control")
GATE = 0.1
INVALID_RECORD = 87
# Name, bytes of a value, records of a batch, and whether the schema is named in a header.
SHAPES = (("100 B x 150", 100, 150, False), ("1 KB x 16", 1000, 16, False), ("1 KB x 500", 1000, 500, False),
          ("100 B x 1", 100, 1, False), ("100 B x 110, GUID in a header", 100, 110, True))


def measure_round(platform: Platform, batch: bytes) -> list[dict[str, float]]:
    """Writes to new topics. Returns, for each turn, the broker's CPU seconds per request by topic."""
    in_flight = min(IN_FLIGHT, max(WINDOW_BYTES // len(batch), 2))
    sends = max(min(WINDOW_BYTES // len(batch), WINDOW_REQUESTS_MAX) // in_flight, 1)
    with closing(Speaker(platform.node.port)) as speaker, Connection(platform.node.port) as connection:
        for topic in TOPICS:
            request = topics_request(topic)
            request["Topics"][0]["Configs"] = [{"Name": "confluent.value.schema.validation", "Value": str(topic == "validated")},
                                               {"Name": "file.delete.delay.ms", "Value": "0"}]
            succeed(speaker, 19, 7, request)
            succeed(speaker, 0, 9, produce_request(topic, batch))
        frames = {topic: (connection.produce_frame(topic, 0, batch, acks=1) * in_flight, connection.correlation) for topic in TOPICS}

        def window(topic: str) -> float:
            requests, correlation = frames[topic]
            begun = cpu_seconds(platform.broker.process.pid)
            for _ in range(sends):
                connection.socket.sendall(requests)
                if any(connection.produced(correlation)[0] for _ in range(in_flight)):
                    raise RuntimeError(f"a batch for {topic} was refused")
            return float(cpu_seconds(platform.broker.process.pid) - begun) / (sends * in_flight)

        turns = [{topic: window(topic) for topic in order} for order in list(itertools.permutations(TOPICS)) * 5]
        if connection.produce_batch("validated", 0, batch_of([Record(None, b"no id", int(time.time() * 1000))], []))[0] != INVALID_RECORD:
            raise RuntimeError("the broker does not validate")
        for topic in TOPICS:
            connection.delete_topic(topic)
    return turns


def cost_of(topic: str, turns: list[dict[str, float]]) -> tuple[float, str]:
    """The median share of throughput that the topic loses against the plain one, and a text with the sign test's interval."""
    costs = sorted(1 - turn["plain"] / turn[topic] for turn in turns)
    outside = max(int((len(costs) - 1.96 * math.sqrt(len(costs))) / 2) - 1, 0)
    median = statistics.median(costs)
    return median, f"{median:.1%} ({costs[outside]:.1%} to {costs[-1 - outside]:.1%})"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True)
    parser.add_argument("--rounds", type=int, default=20, help="each has 30 windows per topic")
    arguments = parser.parse_args()
    # The CPU clock of a process that is running on another CPU lags by up to a scheduler tick, which is longer than a window.
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    port, costs = free_port(), []
    settings = {"highwater.cores": "1", "log.durability": "page-cache", "confluent.schema.registry.url": f"http://127.0.0.1:{port}"}
    with Platform(os.path.join(arguments.bin, "highwater"), settings) as platform:
        registry = platform.start("registry", port=port)
        number = ok(register(registry, "validated-value", record(text="string")))["id"]
        guid = uuid.UUID(ok(registry.get(f"/schemas/ids/{number}"))["guid"])
        for name, size, count, in_header in SHAPES:
            one = Record(None, struct.pack(">bi", 0, number).ljust(size, b"x"), int(time.time() * 1000))
            batch = batch_of([one] * count, [(b"__value_schema_id", b"\1" + guid.bytes)] if in_header else [])
            turns = [turn for _ in range(arguments.rounds) for turn in measure_round(platform, batch)]
            cost, text = cost_of("validated", turns)
            costs.append(cost)
            print(f"{name}: {count / statistics.median(turn['plain'] for turn in turns):,.0f} records per CPU second without validation; "
                  f"it costs {text}, gate {GATE:.0%}; control {cost_of('control', turns)[1]}", flush=True)
    return 0 if max(costs) <= GATE else 1


if __name__ == "__main__":
    sys.exit(main())
