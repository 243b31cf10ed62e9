"""Ten days of events, and their counts by window."""

import json
import os
import random
from collections import Counter, defaultdict

from tests.harness.wire.kafka_wire import Connection, produce_when_led
from tests.sql.support.topics import TopicsTest

RECORDS = int(os.environ.get("RECORDS", "12000"))
PARTITIONS = 12
HOUR = 3_600_000
START = 1_700_000_000_000 // HOUR * HOUR
EXACTLY_ONCE = {"processing.guarantee": "exactly_once_v2"}
WINDOW = "WINDOW TUMBLING (SIZE 6 HOURS, RETENTION 30 DAYS, GRACE PERIOD 0 SECONDS)"


def window_of(event):
    return event["ts"] // (6 * HOUR) * 6 * HOUR


def ten_days(count, seed):
    """Events in time order. Their times are even for an even seed, and odd otherwise."""
    rng = random.Random(seed)
    return [{"item": f"i{rng.randrange(40)}", "shop": rng.randrange(5), "ts": START + 2 * half + seed % 2}
            for half in sorted(rng.sample(range(120 * HOUR), count))]


def counts(events):
    return [[*key, n] for key, n in Counter((event["shop"], window_of(event)) for event in events).items()]


class EventTimeTest(TopicsTest):
    def declare(self, name, partitions=PARTITIONS):
        self.ksql(f"CREATE STREAM {name} (item STRING, shop INT, ts BIGINT)"
                  f" WITH (KAFKA_TOPIC='{name}', VALUE_FORMAT='JSON', TIMESTAMP='ts', PARTITIONS={partitions});")

    def write(self, name, events, partitions=PARTITIONS):
        """The partitions differ in size, and of several the last one stays empty."""
        rng = random.Random(1)
        values = defaultdict(list)
        for event in events:
            values[min(rng.randrange(max(partitions - 1, 1)) for _ in range(2))].append(json.dumps(event).encode())
        with Connection(self.platform.node.port) as connection:
            for partition, own in values.items():
                for first in range(0, len(own), 2000):
                    produce_when_led(connection, name, partition, own[first:first + 2000])
