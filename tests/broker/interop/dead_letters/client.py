"""Apache's Java clients, which DeadLetters.java runs, and the dead letters that a test expects."""

import os
import time
from typing import NamedTuple

from tests.harness.apache.interop_node import Conversation
from tests.harness.servers import Apache

REJECTED, AT_LIMIT = "Offset rejected by client.", "Offset delivery count exceeded the threshold."
ENABLED, COPY = "errors.deadletterqueue.group.enable=true", "errors.deadletterqueue.copy.record.enable=true"
SETTINGS = {"group.share.min.heartbeat.interval.ms": "200", "group.share.heartbeat.interval.ms": "200", "group.share.min.record.lock.duration.ms": "1000",
            "group.share.assignment.interval.ms": "0", "offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1",
            "share.coordinator.state.topic.num.partitions": "1", "share.coordinator.state.topic.replication.factor": "1",
            "share.coordinator.state.topic.min.isr": "1"}


class Letter(NamedTuple):
    offset: int
    size: int | None = None  # of the copied value
    deliveries: int = 1
    message: str = REJECTED
    source_partition: int = 0
    partition: int = 0


class Client(Conversation):
    """A queue NAME is the topic NAME, the group NAME-workers and the dead-letter topic dlq.NAME."""

    def __init__(self, apache: Apache, folder: str, servers: str) -> None:
        super().__init__(apache, os.path.join(folder, "client.log"), "DeadLetters", servers)
        self.begun_ms = int(time.time() * 1000)

    def queue(self, name: str, *group_settings: str, leaders: str = "1") -> None:
        """`leaders` has the broker of each partition."""
        self("topic", name, leaders, "retention.ms=-1")
        self("configure", "GROUP", f"{name}-workers", "share.auto.offset.reset=earliest", f"errors.deadletterqueue.topic.name=dlq.{name}", *group_settings)

    def join(self, name: str) -> None:
        self("join", f"{name}-workers", name)

    def finish(self, name: str, expected: list[Letter]) -> None:
        """Waits until the member's group has no lag, leaves it, and compares the whole dead-letter topic."""
        self("finish", f"{name}-workers")
        self("leave")
        found = []
        for line in filter(None, self("letters", f"dlq.{name}", len(expected)).split(";")):
            partition, timestamp, *rest = line.split("|")
            if not self.begun_ms <= int(timestamp) <= time.time() * 1000:
                raise RuntimeError(f"a dead letter of {name} has the timestamp {timestamp}")
            found.append([partition, *rest])
        wanted = [[str(one.partition), *(["null", "null"] if one.size is None else [f"key{one.size}", "v" * one.size]),
                   f"__dlq.errors.topic={name}", f"__dlq.errors.partition={one.source_partition}", f"__dlq.errors.offset={one.offset}",
                   f"__dlq.errors.group={name}-workers", f"__dlq.errors.delivery.count={one.deliveries}", f"__dlq.errors.message={one.message}"]
                  for one in expected]
        if sorted(found) != sorted(wanted):
            raise RuntimeError(f"dlq.{name} has {len(found)} of {len(wanted)} dead letters; unexpected: {str([one for one in found if one not in wanted])[:1500]}; "
                               f"missing: {str([one for one in wanted if one not in found])[:1500]}")
