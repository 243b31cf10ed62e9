"""Settings and statements for tests of teams' rights."""

import time

from tests.harness.waiting import PATIENCE, until

BROKER = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1,
          "connection.failed.authentication.delay.ms": 0}
PREFIXED = ("--resource-pattern-type", "prefixed")


def eventually(what, attempt):
    return until(PATIENCE, what, lambda: time.sleep(0.05) or attempt())


def stream(name, topic, columns="(k STRING KEY, v INT)", more="VALUE_FORMAT='JSON'"):
    return f"CREATE STREAM {name} {columns} WITH (KAFKA_TOPIC='{topic}', PARTITIONS=1, {more});"


def copy(name, topic, source):
    return f"CREATE STREAM {name} WITH (KAFKA_TOPIC='{topic}') AS SELECT * FROM {source};"
