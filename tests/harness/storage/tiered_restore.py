"""Runs `highwater tiered`, and reads what a restore has to bring back."""

import json
import subprocess
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

from tests.harness.storage.tiering import LATEST, NOT_READY, Partition
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.access_control import errors
from tests.harness.wire.keyed_records import offset_after, records_in, whole_batches

OFFSET_FETCH, COORDINATOR_NOT_READY = 9, {14, 15}
CONTROL = 0x20
SKIPPED = 1_000_000_000  # offsets, behind the restored ones


def tiered(binary: str, command: str, config: str, port: int, *options: str, timeout: float = PATIENCE) -> subprocess.CompletedProcess[str]:
    return subprocess.run([binary, "tiered", command, "-c", config, "-b", f"127.0.0.1:{port}", "-o", "json", *options],
                          capture_output=True, text=True, timeout=timeout)


def rows_of(done: subprocess.CompletedProcess[str], status: int = 0) -> list[dict[str, Any]]:
    assert done.returncode == status, f"status {done.returncode}:\n{done.stdout}{done.stderr}"
    return list(json.loads(done.stdout))


def shown(log: Partition, offset: int = 0, max_bytes: int = 1 << 20) -> Iterator[tuple[int, bytes | None]]:
    """The offsets and values that a read_committed consumer gets up to the present end. Unlike Partition.records, it passes gaps."""
    end = log.offset(LATEST)
    while offset < end:
        response = until(PATIENCE, f"records of {log.topic} at {offset}", lambda at=offset: (found := log.fetch(at, max_bytes))["Records"] and found)
        waiting = sorted(((one["FirstOffset"], one["ProducerId"]) for one in response["AbortedTransactions"] or []), reverse=True)
        aborting = set()
        for batch in whole_batches(response["Records"]):
            while waiting and waiting[-1][0] < offset_after(batch):
                aborting.add(waiting.pop()[1])
            producer = int.from_bytes(batch[43:51], signed=True)
            if batch[22] & CONTROL:
                aborting.discard(producer)
            elif producer not in aborting:
                yield from ((at, record.value) for at, record in enumerate(records_in(batch), int.from_bytes(batch[:8])) if at >= offset)
            offset = offset_after(batch)


def committed_offset(log: Partition, group: str) -> tuple[int, str]:
    """With its metadata. The broker must coordinate the group."""
    request = {"GroupId": group, "Topics": [{"Name": log.topic, "PartitionIndexes": [log.index]}]}
    response = until(PATIENCE, f"the offsets of {group}",
                     lambda: not errors(found := log.call(OFFSET_FETCH, 5, request)) & (NOT_READY | COORDINATOR_NOT_READY) and found)
    assert not errors(response), response
    partition = response["Topics"][0]["Partitions"][0]
    return partition["CommittedOffset"], partition["Metadata"]


def saved_objects(root: Path, kind: str) -> list[Any]:
    """The JSON objects of a directory store. `kind` is "topics" or "groups"."""
    found = []
    for path in sorted(root.glob(f"highwater/{kind}/*/*.json")):
        with suppress(FileNotFoundError):
            found.append(json.loads(path.read_bytes()))
    return found
