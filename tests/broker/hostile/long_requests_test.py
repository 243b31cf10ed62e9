"""No request holds a core: while requests of eight megabytes are decided, another client of the same core asks for
ApiVersions a thousand times a second, and the longest of its waits, in the event loop's CPU time, is what counts (rule L1).

long_requests_test.py BINARY [--only TEXT] [--megabytes N] [--measure]   with --measure it judges nothing
"""

import argparse
import multiprocessing
import sys
import tempfile

from tests.broker.hostile import long_requests
from tests.broker.hostile.raw_wire import API_VERSIONS, Connection, create_topic, header, metadata
from tests.harness.cpu_time import loop_seconds_until_readable
from tests.harness.node import Node
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE

# Deleting eight megabytes of topic names took 95 to 158 ms on a slow machine.
WAIT_LIMIT_MS = 250


def ping(port, pid, pipe):
    """Says with each message how long the longest wait since the last one was, in milliseconds."""
    question, longest = header(API_VERSIONS, 0), 0.0
    with Connection(port, timeout=PATIENCE) as connection:
        while True:
            connection.frame(question)
            longest = max(longest, loop_seconds_until_readable(pid, connection.socket) * 1000)
            assert isinstance(connection.receive(), bytes)
            if pipe.poll(0.001):
                if pipe.recv() == "stop":
                    return
                pipe.send(longest)
                longest = 0.0


class Pinger:
    def __init__(self, port, pid):
        self.pipe, theirs = multiprocessing.Pipe()
        self.process = multiprocessing.Process(target=ping, args=(port, pid, theirs), daemon=True)
        self.process.start()
        self.longest()

    def longest(self):
        self.pipe.send("longest")
        assert self.pipe.poll(PATIENCE), "the other client is not served"
        return self.pipe.recv()

    def stop(self):
        self.pipe.send("stop")
        self.process.join(PATIENCE)


def longest_wait(port, pinger, body):
    with Connection(port, timeout=PATIENCE) as connection:
        pinger.longest()
        answer = connection.exchange(body, PATIENCE)
        assert isinstance(answer, bytes), answer
        return pinger.longest()


def cases(size):
    for make in long_requests.MAKERS:
        yield make.__name__, lambda make=make: long_requests.of_bytes(make, size)
    # What is decided and written: as many records as one batch of the metadata log holds.
    yield "written create_topics", lambda: long_requests.create_topics(5000, "made")
    yield "written alter_configs", lambda: long_requests.alter_configs(4999, "made")
    yield "metadata of all topics", lambda: header(3, 1) + b"\xff\xff\xff\xff"
    yield "written delete_topics", lambda: long_requests.delete_topics(5000, "made")
    yield "written alter_quotas", lambda: long_requests.alter_quotas(10_000, "made")
    yield "written alter_scram", lambda: long_requests.alter_scram(10_000, "made")


def run(target, pid, arguments):
    failures = []
    with Connection(target.port) as connection:
        assert create_topic(connection, "plain") == 0
        metadata(connection, ["plain"])
    pinger = Pinger(target.port, pid)
    for name, make in cases(arguments.megabytes * 1_000_000):
        if arguments.only not in name:
            continue
        wait = longest_wait(target.port, pinger, make())
        fits = wait <= WAIT_LIMIT_MS
        print(f"{'ok  ' if fits else 'FAIL'} {name}: {wait:.1f} ms", flush=True)
        if not fits:
            failures.append(name)
    pinger.stop()
    return failures


def main():
    parser = argparse.ArgumentParser()
    parser.add_argument("binary", nargs="?", default=BINARY)
    parser.add_argument("--only", default="")
    parser.add_argument("--megabytes", type=int, default=8)
    parser.add_argument("--measure", action="store_true")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="highwater-long-") as folder:
        node = Node(folder, arguments.binary, {"highwater.cores": "1", "log.cleaner.enable": "false"})
        node.format()
        server = node.start()
        try:
            failures = run(node, server.process.pid, arguments)
            alive = server.process.poll() is None
        finally:
            server.kill()
    return 1 if not alive or (failures and not arguments.measure) else 0


if __name__ == "__main__":
    sys.exit(main())
