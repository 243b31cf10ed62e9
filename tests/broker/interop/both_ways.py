"""Our node and Apache Kafka in turn on the same directories, each stopped cleanly or, with `--killed`, by kill -9:
`both_ways.py --times N --first apache ...`.

Each server, once it is up, must show what the one before showed (java/Inventory.java: every record, offset, config, id,
quota, credential, transaction and group as Apache's clients see them). Then it writes more of everything (java/BothWays.java),
consumer groups go on from what they committed at the server before (java/Groups.java), and the transaction that was left open
at the server before is committed. After a clean stop Apache must find nothing to recover. No byte of an existing log may have
changed. `--only apache` shows that Apache itself passes.
"""

import argparse
import glob
import hashlib
import os
import re
import sys
import time

from tests.harness.apache.interop_node import Conversation, InteropNode, run_alone
from tests.harness.node import OTHER
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire import group_client

SETTINGS = {
    "log.segment.delete.delay.ms": "60000",
    "log.cleaner.backoff.ms": "300",
    "log.index.interval.bytes": "1024",
    "metadata.log.max.record.bytes.between.snapshots": "8000",
    "auto.create.topics.enable": "false",
    # Members stay from server to server, and what expires does so at once.
    "group.consumer.max.session.timeout.ms": "1800000",
    "group.consumer.session.timeout.ms": "1800000",
    "offsets.retention.check.interval.ms": "1000",
}
# Apache always reads the metadata log as if it had not been closed.
RECOVERY = re.compile(r"Recovering unflushed segment|Attempting recovery for all logs|no clean shutdown file|corrupt|orphaned|"
                      r"Corruption|truncating|Could not find|Found invalid|Deleting all segments|Reloading from producer snapshot"
                      r".*not clean|stray", re.IGNORECASE)
# Errors that Apache writes whatever it starts on: of each partition that is added to a topic, when it talks to its own
# controller before that is ready, and of producers whose first batches overtake each other.
ITS_OWN = re.compile(r"Exceptionally slow controller event|to exist, but it was missing. Creating|STALE_BROKER_EPOCH|Error processing append|\(kafka.server.ControllerApis\)")
SNAPSHOTS_WANTED = 3
DESCRIBE_TRANSACTIONS, END_TRANSACTION = 65, 26
LEFT_RECORDS = 10  # in each transaction that is left to the next server
DELETED_RECORDS = 150  # by each generation
LATER_MS = 3000
EXPIRING = "expires-"  # groups of this name vanish with their offsets
# Groups on their way out, and how far the logs go that tell of it; what these say of other groups is compared as `group`.
PASSING = re.compile(rf"{EXPIRING}|^(offsets|producer|directory|records) .*__consumer_offsets-")


def read_lines(path):
    with open(path, encoding="utf-8", errors="replace") as file:
        return file.read().split("\n")


def log_digests(root):
    """Path below `root` of every log file of a partition -> (size, SHA-256)."""
    found = {}
    for path in glob.glob(f"{root}/*/*/*.log"):
        if "/__cluster_metadata-0/" not in path and not path.split("/")[-2].endswith(("-delete", "-stray")):
            with open(path, "rb") as file:
                content = file.read().rstrip(b"\0")  # a killed server may leave preallocated space
            found[os.path.relpath(path, root)] = (len(content), hashlib.sha256(content).hexdigest())
    return found


def changed_log(root, before):
    """The first log that does not begin with what it was, or None."""
    for name, (size, digest) in sorted(before.items()):
        path = os.path.join(root, name)
        if os.path.exists(path):
            with open(path, "rb") as file:
                if hashlib.sha256(file.read(size)).hexdigest() != digest:
                    return name
    return None


class BothWays:
    def __init__(self, cell, program, log, groups=True, killed=False):
        self.cell, self.program, self.log, self.groups, self.killed = cell, program, log, groups, killed
        self.generation = 0
        self.shown = None  # by the server before: path of its inventory
        self.missing = set()
        self.lines = 0

    def tell(self, text):
        print(text, file=self.log, flush=True)

    def inventory(self, name):
        path = os.path.join(self.cell.folder, f"inventory-{name}")
        self.program("inventory", path)
        return path

    def compare(self, kind):
        if self.groups:
            speaker = group_client.Speaker(self.cell.port)
            self.until_expired(speaker, "later")
            speaker.close()
        now = self.inventory(f"{self.generation}-before-{kind}")
        if self.shown is None:
            return
        before, after = read_lines(self.shown), read_lines(now)
        for lines in (before, after):
            absent = {line.split(" ")[0] for line in lines if line.endswith(" unsupported")}
            self.missing |= absent
        before, after = ({line for line in lines if line.split(" ")[0] not in self.missing and not PASSING.search(line)}
                         for lines in (before, after))
        self.lines += len(after)
        if before != after:
            lost, new = sorted(before - after), sorted(after - before)
            raise RuntimeError(f"{kind} shows {len(lost)} lines less and {len(new)} more than the server before: {lost[:3]} {new[:3]}")

    def turn(self, kind, write):
        """One server from its start to its end."""
        self.generation += 1
        logs = log_digests(self.cell.root)
        log_start = os.path.getsize(self.cell.log_path(kind)) if os.path.exists(self.cell.log_path(kind)) else 0
        server = self.cell.start(kind)
        try:
            self.compare(kind)
            changed = changed_log(self.cell.root, logs)
            if changed:
                raise RuntimeError(f"{kind} changed what was in {changed}")
            said = self.write() if write else ""
            self.shown = self.inventory(f"{self.generation}-after-{kind}")
            if write:
                self.check_left()
            self.tell(f"{kind} wrote generation {self.generation} {said}")
            if self.killed and write and kind == "apache":
                self.until_start_checkpointed()
            status = 0 if self.killed else server.stop()
        finally:
            server.kill()
        if status not in (0, 143):
            raise RuntimeError(f"{kind} ended with status {status}")
        if self.generation > 1 and not self.killed:
            self.check_log(kind, log_start)

    def write(self):
        if self.generation > 1:
            self.commit_left()
        if self.groups:
            self.program("groups", self.generation, "transactions")
            self.expire()
        return self.program("fill", self.generation, "transactions")

    def until_start_checkpointed(self):
        """Apache Kafka answers DeleteRecords before it stores the new start, so an earlier kill undoes the deletion."""
        entry = f"records-deleted 0 {self.generation * DELETED_RECORDS}"
        until(PATIENCE, entry, lambda: any(entry in read_lines(path) for path in glob.glob(f"{self.cell.root}/*/log-start-offset-checkpoint")))

    def commit_left(self):
        """Commits the transaction that was left open at the server before. Only then do read_committed consumers see its records."""
        speaker = group_client.Speaker(self.cell.port)
        name = f"left-{self.generation - 1}"

        def described():
            return speaker.call(DESCRIBE_TRANSACTIONS, 0, {"TransactionalIds": [name]})["TransactionStates"][0]

        left = described()
        answer = speaker.call(END_TRANSACTION, 5, {"TransactionalId": name, "ProducerId": left["ProducerId"],
                                                   "ProducerEpoch": left["ProducerEpoch"], "Committed": True})
        if answer["ErrorCode"] != 0:
            raise RuntimeError(f"the end of {left} was answered with {answer}")
        until(PATIENCE, f"the end of {name}", lambda: described()["TransactionState"] == "CompleteCommit")
        speaker.close()

    def check_left(self):
        ended = self.generation - 1
        wanted = f"records read_committed transaction-left-0 end {ended * (LEFT_RECORDS + 1)} count {ended * LEFT_RECORDS} "
        if not any(line.startswith(wanted) for line in read_lines(self.shown)):
            raise RuntimeError(f"the inventory does not say `{wanted}`")

    def expire(self):
        """Offsets that expire here, and offsets that expire while no server runs."""
        speaker = group_client.Speaker(self.cell.port)
        for name, milliseconds in ((f"{EXPIRING}here-{self.generation}", 1), (f"{EXPIRING}later-{self.generation}", LATER_MS)):
            group_client.commit(speaker, name, {"group-input": {0: 7}}, retention_ms=milliseconds)
        self.until_expired(speaker, "here")
        speaker.close()

    def until_expired(self, speaker, word):
        def gone():
            answer = speaker.call(group_client.LIST, 0, {})
            return answer["ErrorCode"] == 0 and not any(one["GroupId"].startswith(EXPIRING + word) for one in answer["Groups"])

        until(PATIENCE, "the end of expired offsets", gone)

    def check_log(self, kind, start):
        with open(self.cell.log_path(kind), encoding="utf-8", errors="replace") as file:
            file.seek(start)
            lines = file.read().split("\n")
        for line in lines:
            if "__cluster_metadata" in line or ITS_OWN.search(line) or not re.match(r"\[?\d{4}-", line):
                continue
            if RECOVERY.search(line) or (kind == "apache" and re.search(r"\] (ERROR|FATAL) ", line)):
                raise RuntimeError(f"{kind} says: {line}")

    def run(self, first, times, other):
        kind = first
        for _ in range(2 * times):
            self.turn(kind, write=True)
            kind = other[kind]
        self.turn(kind, write=False)
        snapshots = glob.glob(f"{self.cell.root}/*/__cluster_metadata-0/*-*.checkpoint")
        if len(snapshots) < SNAPSHOTS_WANTED:
            raise RuntimeError(f"{len(snapshots)} metadata snapshots, not {SNAPSHOTS_WANTED}")


def run(binary, apache, folder, first, times, log, other=None, groups=True, killed=False):
    """Raises RuntimeError with what went wrong; (lines of inventories compared, sections that one side does not offer)."""
    cell = InteropNode(binary, apache, folder, SETTINGS)
    format_node(cell, first)
    program = Conversation(apache, cell.log_path("client"), "BothWays", cell.bootstrap)
    try:
        both = BothWays(cell, program, log, groups, killed)
        both.run(first, times, other or OTHER)
        return both.lines, sorted(both.missing)
    finally:
        program.close()


def format_node(cell, first):
    cell.kind = first
    cell.format()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--times", type=int, default=1)
    parser.add_argument("--first", choices=sorted(OTHER), default="apache")
    parser.add_argument("--only", choices=sorted(OTHER), help="this server takes every turn")
    parser.add_argument("--without-groups", action="store_true")
    parser.add_argument("--killed", action="store_true", help="servers end by kill -9")

    def work(arguments, apache, folder):
        started = time.monotonic()
        first = arguments.only or arguments.first
        other = {first: first} if arguments.only else OTHER
        lines, missing = run(arguments.binary, apache, folder, first, arguments.times, sys.stdout, other, not arguments.without_groups,
                             arguments.killed)
        return f"{arguments.times} times both ways, {lines} lines equal, not offered: {missing}, {time.monotonic() - started:.0f} s"

    return run_alone("both-ways", parser, work)


if __name__ == "__main__":
    sys.exit(main())
