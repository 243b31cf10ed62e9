"""Settings and statements for tests of teams' rights."""

import http.client
import time
from contextlib import suppress

from tests.harness.waiting import PATIENCE, until

BROKER = {"group.initial.rebalance.delay.ms": 0, "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1,
          "connection.failed.authentication.delay.ms": 0}
PREFIXED = ("--resource-pattern-type", "prefixed")


def eventually(what, attempt):
    return until(PATIENCE, what, lambda: time.sleep(0.05) or attempt())


def assert_fails_for_login(response: http.client.HTTPResponse) -> None:
    """The service cuts a deleted user's stream off, unless the broker has refused its client first. Then the stream ends with that error."""
    with suppress(http.client.IncompleteRead, ConnectionError):
        rest = response.read()
        assert b"Authentication failed" in rest, rest


def stream(name, topic, columns="(k STRING KEY, v INT)", more="VALUE_FORMAT='JSON'"):
    return f"CREATE STREAM {name} {columns} WITH (KAFKA_TOPIC='{topic}', PARTITIONS=1, {more});"


def copy(name, topic, source):
    return f"CREATE STREAM {name} WITH (KAFKA_TOPIC='{topic}') AS SELECT * FROM {source};"
