"""What one request costs a broker with 1, 4 and 16 reactors, by counts, so a machine with fewer CPUs will do. A topic has 64 partitions,
and requests go one at a time. Under load, requests share syncs and wake-ups, so these are upper bounds.

to all          one Produce request for all 64 partitions
to one          a request for one partition, another each time
to a consumer   the same, with the fetch of a consumer that waits on all partitions
to followers    the same with three replicas, with the fetches of both followers; the counts are the leader's

messages        between cores (highwater_core_messages_total), less those of an equally long time without requests
syncs           of journals and segments
system calls    of all threads; needs `perf` and the right to trace"""

import argparse
import os
import tempfile
import time
from collections.abc import Callable
from functools import partial

from bench.broker.loaded_cluster import end_on_sigterm
from bench.broker.process_counts import system_calls
from tests.broker.support.reactor_counts import CountedLeader, counted_leader


def measure(name: str, leader: CountedLeader, reactors: int, load: Callable[[int], None], requests: int) -> None:
    assert leader.node.process is not None
    load(requests // 2)
    before = [leader.messages(), leader.syncs()]
    began = time.monotonic()
    calls = system_calls([leader.node.process.process.pid], partial(load, requests))
    after = [leader.messages(), leader.syncs()]
    time.sleep(time.monotonic() - began)
    idle = leader.messages()
    counts = [None if first is None or last is None else last - first for first, last in zip(before, after, strict=True)]
    if counts[0] is not None and after[0] is not None and idle is not None:
        counts[0] -= idle - after[0]
    print(f"{name:14}{reactors:9}" + "".join(f"{'NOT RUN':>14}" if count is None else f"{count / requests:14.1f}" for count in (*counts, calls)), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", required=True, help="the folder of highwater")
    parser.add_argument("--folder", help="where the data lies; the system's folder for temporary files without it")
    parser.add_argument("--reactors", type=int, nargs="+", default=[1, 4, 16])
    parser.add_argument("--requests", type=int, default=256, help="for each row")
    arguments = parser.parse_args()
    end_on_sigterm()
    binary = os.path.join(arguments.bin, "highwater")
    print(f"{'request':14}{'reactors':>9}{'messages':>14}{'syncs':>14}{'system calls':>14}")
    for reactors in arguments.reactors:
        with tempfile.TemporaryDirectory(dir=arguments.folder) as folder, counted_leader(folder, binary, reactors, 1) as leader:
            measure("to all", leader, reactors, leader.write_to_all, arguments.requests)
            measure("to one", leader, reactors, leader.write_in_turn, arguments.requests)
            with leader.consumer() as consumer:
                measure("to a consumer", leader, reactors, partial(leader.write_to_consumer, consumer), arguments.requests)
        with tempfile.TemporaryDirectory(dir=arguments.folder) as folder, counted_leader(folder, binary, reactors, 3) as leader:
            measure("to followers", leader, reactors, leader.write_in_turn, arguments.requests)


if __name__ == "__main__":
    main()
