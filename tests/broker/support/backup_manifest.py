"""Edits of a backup's manifest."""

import re
from pathlib import Path

from tests.harness.wire.kafka_wire import crc32c


def edit_manifest(backup: str, pattern: bytes, replacement: bytes) -> None:
    manifest = Path(backup, "highwater-backup")
    body = re.sub(pattern, replacement, b"".join(manifest.read_bytes().splitlines(keepends=True)[:-1]))
    manifest.write_bytes(body + b"crc %d\n" % crc32c(body))


def forget_log_ends(backup: str) -> None:
    """Makes it a backup of 1.0.0."""
    edit_manifest(backup, rb".*/highwater-end-.*\n", b"")
