"""Our node and Apache Kafka in turn on the same directories, each killed under load: `takeover.py --rounds N ...`.

A round: one of them runs under a client that notes what was acknowledged (java/Load.java); kill -9 at a random moment; a
torn write is imitated at the end of some logs; the directories are copied twice, Apache's recovery runs on one copy and our
node on the other, and what they leave is compared; then the other server takes the directories over, and everything that
was ever acknowledged must be there. Durability of our node: page-cache.
"""

import argparse
import os
import random
import shutil
import sys
import time

from tests.broker.interop import log_files
from tests.harness.apache.interop_node import Conversation, InteropNode, log_dirs, run_alone
from tests.harness.node import Node
from tests.harness.wire.kafka_wire import Connection

API_VERSIONS = 18
ROUNDS_PER_GENERATION = 5
SETTINGS = {
    "log.durability": "page-cache",
    "auto.create.topics.enable": "false",
    "log.flush.offset.checkpoint.interval.ms": "1000",
    # Else Apache waits nine seconds for the session of the broker that was killed.
    "broker.session.timeout.ms": "2000",
    "broker.heartbeat.interval.ms": "200",
}


class Recoverable(InteropNode):
    def recover_ours(self, root):
        """Our node starts on a copy and is stopped."""
        server = Node(os.path.join(self.folder, "recovery"), self.binary, self.settings | log_dirs(root)).start()
        # The port is there before the logs are recovered, an answer only afterwards.
        with Connection(server.port) as connection:
            connection.call(API_VERSIONS, 0, b"")
        status = server.stop()
        if status != 0:
            raise RuntimeError(f"our node ended with status {status} after its recovery:\n{server.output[-2000:]}")


def tear(root, choice):
    """Imitates what a torn write leaves behind the last batch of one log; what it was."""
    # A new partition may have a folder and no log file yet.
    logs = {name: path for name, path in log_files.partitions(root, "load-").items() if any(file.endswith(".log") for file in os.listdir(path))}
    if not logs:
        return "nothing"
    name = choice.choice(sorted(logs))
    last = max(file for file in os.listdir(logs[name]) if file.endswith(".log"))
    path = os.path.join(logs[name], last)
    content = log_files.read(path)
    kind = choice.choice(["junk", "zeros", "half", "unwritten sectors", "header"])
    batch = bytearray(first_batch(content))
    if not batch and kind in ("half", "unwritten sectors", "header"):
        kind = "junk"
    # A whole batch with only a flipped bit is damage, which Highwater refuses. A torn one ends in sectors of zeros.
    written = (len(content) + len(batch) - 64) // 512 * 512 - len(content)
    # If those sectors hold only zeros anyway, the batch would be valid, and its records duplicates.
    if kind == "unwritten sectors" and (written < 61 or not any(batch[written:])):
        kind = "half"
    if kind == "junk":
        tail = choice.randbytes(choice.randint(1, 300))
    elif kind == "zeros":
        tail = bytes(choice.randint(1, 8192))
    else:
        batch[0:8] = log_files.log_end(logs[name]).to_bytes(8, "big") if whole(logs[name]) else batch[0:8]
        if kind == "unwritten sectors":
            tail = bytes(batch[:written]).ljust(len(batch), b"\0")
        else:
            tail = bytes(batch[: choice.randint(1, 60 if kind == "header" else len(batch) - 1)])
    with open(path, "ab") as file:
        file.write(tail)
    return f"{kind} ({len(tail)} bytes) behind {name}/{last}"


def whole(directory):
    try:
        log_files.log_end(directory)
    except ValueError:
        return False
    return True


def first_batch(content):
    if len(content) < 12:
        return b""
    size = 12 + int.from_bytes(content[8:12], "big")
    return content[:size] if 61 < size <= len(content) else b""


def remove_new_logs(recovered, original):
    """Our node also creates the logs that the killed server had not created yet. Apache's recovery runs without the metadata."""
    existing = log_files.partitions(original, "load-")
    for name, path in log_files.partitions(recovered, "load-").items():
        if name not in existing and log_files.log_end(path) == 0:
            shutil.rmtree(path)


class Takeover:
    def __init__(self, cell, load, seed, log):
        self.cell, self.load, self.log = cell, load, log
        self.choice = random.Random(seed)
        self.compared = 0

    def compare_recoveries(self):
        ours, theirs = self.cell.copy("ours"), self.cell.copy("theirs")
        self.load("recover", theirs)
        self.cell.recover_ours(ours)
        remove_new_logs(ours, self.cell.root)
        count, problems = log_files.compare_all(ours, theirs, "load-")
        self.compared += count
        if problems:
            raise RuntimeError(f"{len(problems)} of {count} logs were recovered differently, the first: {problems[0]}")

    def tell(self, line):
        print(line, file=self.log, flush=True)

    def run(self, rounds):
        kinds = ["highwater", "apache"]
        self.server = self.cell.start(kinds[0])
        try:
            for number in range(rounds):
                if number % ROUNDS_PER_GENERATION == 0:
                    if number > 0:
                        self.tell(self.load("end"))
                    self.load("begin")
                started = time.monotonic()
                self.load("create", f"round-{number}")
                time.sleep(self.choice.uniform(0.3, 1.5))
                self.server.kill()
                torn = tear(self.cell.root, self.choice) if self.choice.random() < 0.7 else "nothing"
                self.compare_recoveries()
                self.server = self.cell.start(kinds[(number + 1) % 2])
                found = self.load("verify")
                self.tell(f"round {number}: {kinds[number % 2]} killed, {torn} torn, {kinds[(number + 1) % 2]} took over in "
                          f"{time.monotonic() - started:.1f} s: {found}")
            self.tell(self.load("end"))
        finally:
            self.server.kill()


def run(binary, apache, folder, rounds, seed, log):
    """Raises RuntimeError with what went wrong; else says how many logs were compared. A line per round goes to `log`."""
    cell = Recoverable(binary, apache, folder, SETTINGS)
    cell.format()
    load = Conversation(apache, cell.log_path("load"), "Load", cell.bootstrap, seed)
    try:
        takeover = Takeover(cell, load, seed, log)
        takeover.run(rounds)
        return takeover.compared
    finally:
        load.close()


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("--rounds", type=int, default=6)
    parser.add_argument("--seed", type=int, default=int(time.time()))

    def work(arguments, apache, folder):
        print(f"seed {arguments.seed}", flush=True)
        compared = run(arguments.binary, apache, folder, arguments.rounds, arguments.seed, sys.stdout)
        return f"{arguments.rounds} takeovers, {compared} recovered logs compared"

    return run_alone("takeover", parser, work)


if __name__ == "__main__":
    sys.exit(main())
