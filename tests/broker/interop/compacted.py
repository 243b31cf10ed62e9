"""Our compaction and Apache's on the same directories: `compacted.py --binary PATH --jars DIR --classes DIR`.

Apache's node writes tables with every codec, with tombstones, headers and transactions (java/Tables.java), and compacts
nothing. Then each server compacts a copy in one pass, takes more records, and compacts again: consumers must see the same
records at the same offsets, and what is not compressed must be the same batches; also when our node died by kill -9 again
and again while it compacted.
"""

import argparse
import glob
import os
import signal
import struct
import sys
import time
from collections.abc import Callable
from typing import TextIO, TypeVar

from tests.broker.interop.both_ways import format_node, read_lines
from tests.broker.interop.log_files import batches
from tests.harness.apache.interop_node import Conversation, InteropNode, run_alone
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until

T = TypeVar("T")

SETTINGS = {"log.cleaner.backoff.ms": "200", "log.index.interval.bytes": "1024", "log.segment.delete.delay.ms": "0"}
DELETE_HORIZON = 0x40
KILLS = 5


def tables(root: str) -> list[str]:
    return sorted(glob.glob(f"{root}/*/table-*-0"))


def is_compacted(root: str) -> bool:
    """Every table as far as a segment is closed, as the checkpoints say."""
    reached: dict[str, int] = {}
    for path in glob.glob(f"{root}/*/cleaner-offset-checkpoint"):
        reached |= {line.rsplit(" ", 1)[0]: int(line.rsplit(" ", 1)[1]) for line in read_lines(path)[2:] if line}
    for path in tables(root):
        topic = os.path.basename(path)[: -len("-0")]
        closed = max(int(name[:20]) for name in os.listdir(path) if name.endswith(".log"))
        if reached.get(f"{topic} 0", -1) < closed:
            return False
    return True


def comparable(batch: bytes) -> bytes:
    """The batch without what depends on when and how often a server started and compacted.

    Leader epochs after the first count as one. The time when tombstones are removed is left out. So is the largest timestamp of a
    batch without records, which is that of records which the pass before had left in the batch."""
    epoch, = struct.unpack_from(">i", batch, 12)
    attributes, = struct.unpack_from(">h", batch, 21)
    count, = struct.unpack_from(">i", batch, 57)
    place = batch[:12] + bytes([min(epoch, 1)])
    if count == 0:
        return place + batch[21:27] + batch[43:]
    return place + (batch[23:27] + batch[35:61] if attributes & DELETE_HORIZON else batch[16:])


def is_rewritten(root: str) -> bool:
    return any(glob.glob(f"{root}/*/table-*-0/*{ending}") for ending in (".cleaned", ".swap"))


class Sides:
    """The same tables, compacted by one server after the other."""

    def __init__(self, cell: InteropNode, apache: Apache, log: TextIO) -> None:
        self.cell, self.apache, self.log = cell, apache, log
        # Later than the transaction markers, so that every table rolls and gets a second pass. Without one, a table would lose its
        # tombstones only if a kill between the swap and the checkpoint made the first pass repeat.
        self.more_at = int(time.time() * 1000) + 1_800_000

    def serve(self, kind: str, work: Callable[[Conversation], T], how: int = signal.SIGTERM) -> T:
        server = self.cell.start(kind)
        program = Conversation(self.apache, self.cell.log_path("client"), "Tables", self.cell.bootstrap)
        try:
            result = work(program)
            server.stop(how)
            return result
        finally:
            program.close()
            server.kill()

    def throttle(self, bytes_per_second: str) -> None:
        self.cell.add_settings({"log.cleaner.io.max.bytes.per.second": bytes_per_second})

    def interrupt(self) -> int:
        """Kills our node whenever it has begun to write a segment anew, as long as there is one to write; how often."""

        def begin(program: Conversation) -> None:
            program("due")
            until(PATIENCE, "a pass", lambda: is_rewritten(self.cell.root))

        self.throttle("200000")
        self.serve("highwater", begin, signal.SIGKILL)
        count = 1
        while count < KILLS and not is_compacted(self.cell.root):
            server = self.cell.start("highwater")
            # A start removes or finishes what the last one left.
            until(PATIENCE, "another pass", lambda: is_rewritten(self.cell.root) or is_compacted(self.cell.root))
            server.kill()
            count += 1
        self.throttle("1.7976931348623157E308")
        return count

    def compact(self, kind: str, name: str) -> tuple[list[str], dict[str, list[bytes]]]:
        """What consumers see afterwards, and the batches of each table."""

        def once(program: Conversation) -> None:
            program("due")
            until(PATIENCE, f"{kind} compacting every table", lambda: is_compacted(self.cell.root))
            program("rest")

        def again(program: Conversation) -> list[str]:
            program("more", self.more_at)
            program("due")
            until(PATIENCE, f"{kind} compacting every table again", lambda: is_compacted(self.cell.root))
            path = os.path.join(self.cell.folder, f"inventory-{name}")
            program("inventory", path)
            return [line for line in read_lines(path) if line.startswith(("records ", "offsets ")) and "table-" in line]

        # The second pass over a tombstone removes it, so both servers must make the same number of passes.
        self.serve(kind, once)
        shown = self.serve(kind, again)
        print(f"{name}: every table is compacted", file=self.log, flush=True)
        return shown, {os.path.basename(path): [comparable(batch) for batch in batches(path)] for path in tables(self.cell.root)}


def compare(name: str, ours: tuple[list[str], dict[str, list[bytes]]], theirs: tuple[list[str], dict[str, list[bytes]]]) -> int:
    """How many batches are equal; RuntimeError with the first difference."""
    if ours[0] != theirs[0]:
        raise RuntimeError(f"consumers see different tables: only {name} {sorted(set(ours[0]) - set(theirs[0]))[:3]}, "
                           f"only Apache's {sorted(set(theirs[0]) - set(ours[0]))[:3]}")
    found, wanted = ours[1]["table-none-0"], theirs[1]["table-none-0"]
    for number, (here, there) in enumerate(zip(found, wanted)):
        if here != there:
            raise RuntimeError(f"batch {number} differs: {here[:80].hex()} {name}, {there[:80].hex()} there")
    if len(found) != len(wanted):
        raise RuntimeError(f"{len(found)} batches {name}, {len(wanted)} there")
    return len(found)


def run(binary: str, apache: Apache, folder: str, log: TextIO) -> str:
    """Raises RuntimeError with the first difference; else what was compared."""
    cell = InteropNode(binary, apache, folder, SETTINGS)
    format_node(cell, "apache")
    sides = Sides(cell, apache, log)
    sides.serve("apache", lambda program: program("fill"))
    filled, killed = cell.copy("filled"), cell.copy("killed")

    ours = sides.compact("highwater", "ours")
    os.rename(cell.root, os.path.join(folder, "ours"))
    os.rename(killed, cell.root)
    kills = sides.interrupt()
    after_kills = sides.compact("highwater", "ours-after-kills")
    os.rename(cell.root, killed)
    os.rename(filled, cell.root)
    theirs = sides.compact("apache", "theirs")

    equal = compare("here", ours, theirs)
    compare("here after kills", after_kills, theirs)
    return f"{len(ours[1])} tables, {len(ours[0])} lines and {equal} batches equal, also after {kills} times kill -9"


def main() -> int:
    def work(arguments: argparse.Namespace, apache: Apache, folder: str) -> str:
        return f"compacted like Apache: {run(arguments.binary, apache, folder, sys.stdout)}"

    return run_alone("compacted", argparse.ArgumentParser(), work)


if __name__ == "__main__":
    sys.exit(main())
