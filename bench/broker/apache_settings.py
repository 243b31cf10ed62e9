"""Changes the settings of running Apache brokers, so that one warm-up serves all its variants."""

import struct
from collections.abc import Mapping

from tests.harness.node import Node
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import Connection, string

DESCRIBE_CONFIGS, INCREMENTAL_ALTER_CONFIGS, BROKER, SET = 32, 44, 4, 0
DEFAULTS = {"num.network.threads": 3, "num.io.threads": 8, "log.flush.interval.messages": (1 << 63) - 1}
FEWER_THREADS = {"num.network.threads": 1, "num.io.threads": 2}
FLUSHES = {"log.flush.interval.messages": 1}
WEEK_MS = 7 * 24 * 3600 * 1000


def resource(node: Node, key: str) -> bytes:
    return bytes(struct.pack(">ib", 1, BROKER) + string(str(node.number)) + struct.pack(">i", 1) + string(key))


def value_of(node: Node, key: str) -> str | None:
    """None if the connection was closed, as happens when its network thread ends."""
    try:
        with Connection(node.port) as connection:
            answer = connection.call(DESCRIBE_CONFIGS, 1, resource(node, key) + b"\0")
    except OSError:
        return None
    answer.take("iih"), answer.string(), answer.take("b"), answer.string(), answer.take("i"), answer.string()
    return answer.string() or ""


def set_value(node: Node, key: str, value: object) -> None:
    def is_accepted() -> bool:
        try:
            with Connection(node.port) as connection:
                answer = connection.call(INCREMENTAL_ALTER_CONFIGS, 0, resource(node, key) + struct.pack(">b", SET) + string(str(value)) + b"\0")
        except OSError:
            return False
        if error := answer.take("iih")[2]:
            raise RuntimeError(f"setting {key} to {value} answered {error}: {answer.string()}")
        return True

    until(PATIENCE, f"an answer on {key}", is_accepted)
    until(PATIENCE, f"{key}={value} on node {node.number}", lambda: value_of(node, key) == str(value))


def apply_settings(node: Node, settings: Mapping[str, int]) -> None:
    """Keys of DEFAULTS that are missing go back to their defaults."""
    for key, wanted in (DEFAULTS | dict(settings)).items():
        value = int(until(PATIENCE, f"the value of {key}", lambda name=key: value_of(node, name)))
        while value != wanted:
            # A thread pool may at most halve or double in one step.
            value = min(max(wanted, value // 2), value * 2) if key.endswith(".threads") else wanted
            set_value(node, key, value)
            if key == "num.network.threads":
                # A broker shows a value before it has resized the pool, but applies one change after the other.
                set_value(node, "log.retention.ms", WEEK_MS + value)
