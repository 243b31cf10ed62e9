"""Drives the Java client (JavaClients.java) and librdkafka (rdkafka_clients.cc). A program lives for many loads, so that the JVM stays warm.

A run returns the figures of timeline.h: `count` operations in `elapsed` seconds, their `p50_ms`, `p99_ms` and `p999_ms`, the longest
`pause_ms` between two, and for each second `counts` and `worst_ms`. Any error of a client fails the run."""

import json
import os
import random
import signal
import tempfile
from collections.abc import Mapping
from functools import cache
from typing import Any

from tests.harness import corpus
from tests.harness.apache.interop_node import Conversation
from tests.harness.servers import Apache

JAVA, LIBRDKAFKA, RAW = "java", "librdkafka", "raw"
CLIENT_NAMES = {JAVA: "Java", LIBRDKAFKA: "librdkafka"}
VALUE_BYTES, VALUES = 1024, 1024
PACKAGES_MIN = 20_000
UNLIMITED = (1 << 31) - 1

Figures = dict[str, Any]
Settings = Mapping[str, object]


@cache
def values(size: int) -> list[bytes]:
    """JSON events, which zstd compresses to about a quarter."""
    chance, text = random.Random(1), bytearray()
    words = ["".join(chance.choices("abcdefghijklmnopqrstuvwxyz", k=chance.randint(3, 10))) for _ in range(500)]
    while len(text) < size * VALUES:
        text += json.dumps({"user": chance.randrange(10**6), "action": chance.choice(words[:8]), "page": "/".join(chance.choices(words, k=3)),
                            "duration_ms": chance.randrange(5000)}).encode()
    return [bytes(text[at:at + size]) for at in range(0, size * VALUES, size)]


class Clients:
    """Settings that a call does not name have the library's defaults."""

    def __init__(self, name: str, binaries: str, apache: Apache | None) -> None:
        self.name, self.folder = name, tempfile.TemporaryDirectory(prefix="highwater-clients-")
        program = os.path.join(os.path.dirname(__file__), "JavaClients.java") if name == JAVA else os.path.join(binaries, "rdkafka_clients")
        self.program = Conversation(apache if name == JAVA else None, os.path.join(self.folder.name, "log"), program)

    def call(self, *words: object, settings: Settings | None = None) -> Figures:
        return dict(json.loads(self.program(*words, *(f"{key}={value}" for key, value in (settings or {}).items()))))

    def use_package_index(self) -> None:
        """From now on, a record is an entry of the Debian package index after a stamp of 16 bytes, and its key is the package's name."""
        assert self.name == JAVA
        index = corpus.build(self.folder.name)
        if index.records < PACKAGES_MIN:
            raise RuntimeError(f"the package index has only {index.records} entries; run apt-get update")
        self.call("corpus", index.path)

    def open_producers(self, topic: str, settings: Settings, count: int = 1, value_bytes: int = VALUE_BYTES, keys: int = UNLIMITED) -> None:
        """Records are numbered from 0. Every fourth has its number as key, and the others their number modulo `keys`."""
        with open(os.path.join(self.folder.name, "values"), "wb") as file:
            file.writelines(values(value_bytes))
        self.call("producers", topic, count, file.name, value_bytes, keys, settings={"acks": "all", **settings})

    def open_consumers(self, topic: str, settings: Settings, count: int = 1) -> None:
        """Replaces the consumers, and returns when each has a partition. Without a group.id, one reads all partitions from their ends."""
        self.call("consumers", topic, count, settings=settings)

    def open_committers(self, settings: Settings, count: int) -> None:
        """Each has a group of its own."""
        self.call("committers", count, settings={"enable.auto.commit": "false", **settings})

    def steady(self, records_per_second: float, seconds: float) -> Figures:
        """The producers take turns, and every record must reach a consumer. Latency runs from when it was due until then."""
        return self.call("steady", int(records_per_second), seconds)

    def flood(self, seconds: float, in_flight: int = UNLIMITED, records: int = UNLIMITED) -> Figures:
        """Flat out, without consumers. The limits count each producer's records. Latency runs until the acknowledgement."""
        return self.call("flood", seconds, in_flight, records)

    def transact(self, seconds: float) -> Figures:
        """Each producer commits one transaction of one record after the other."""
        return self.call("transact", seconds)

    def commit(self, topic: str, seconds: float) -> Figures:
        """Each committer commits one offset after the other, and must then read back its last."""
        return self.call("commit", topic, seconds)

    def drain(self, topic: str, settings: Settings) -> Figures:
        """Reads all committed records. `sum` is that of their numbers."""
        return self.call("drain", topic, settings={"isolation.level": "read_committed", **settings})

    def interrupt(self) -> None:
        """Ends `steady` in another thread."""
        assert self.name == LIBRDKAFKA
        self.program.process.send_signal(signal.SIGUSR1)

    def reset(self) -> None:
        """Closes all producers and consumers."""
        self.call("close")

    def close(self) -> None:
        self.program.close()
        self.folder.cleanup()
