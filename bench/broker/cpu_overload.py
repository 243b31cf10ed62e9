"""Three combined nodes with default settings take writes with acks=all while busy processes compete for the CPUs. Fails if a
controller or partition leader is elected, a broker is fenced or a write fails. ISR changes are counted.

cpu_overload.py --binary PATH [--seconds N] [--busy N]"""

import argparse
import glob
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections import Counter
from contextlib import ExitStack

from tests.harness.clusters import Cluster
from tests.harness.leader_changes import create_led_by
from tests.harness.node import BOTH
from tests.harness.waiting import PATIENCE
from tests.harness.wire.kafka_wire import Connection

# Ends by itself, even if this script is killed.
BUSY = "import sys, time\nend = time.monotonic() + float(sys.argv[1])\nwhile time.monotonic() < end: pass"


def changes(quorum: Cluster) -> Counter[str]:
    """Since the cluster was created, by its metadata log."""
    files = ",".join(sorted(glob.glob(f"{quorum.nodes[quorum.leader()].metadata}/*.log")))
    dump = subprocess.run([quorum.binary, "dump-log", "--cluster-metadata-decoder", "--files", files], capture_output=True, text=True,
                          check=True, timeout=PATIENCE).stdout
    if "PARTITION_RECORD" not in dump:
        raise RuntimeError("the dump of the metadata log shows no partition")
    partition_changes = [line for line in dump.splitlines() if "PARTITION_CHANGE_RECORD" in line]
    return Counter({
        "controller elections": int(quorum.describe()["LeaderEpoch"]),
        "leader elections": sum('"leader":' in line for line in partition_changes),
        "fenced brokers": len(re.findall(r'"brokerEpoch":\d+,"fenced":1', dump)),
        "ISR changes": sum('"isr":' in line for line in partition_changes),
        "suspicions": sum(node.process.output.count("has not responded for") for node in quorum.nodes.values() if node.process),
    })


def write_for(quorum: Cluster, seconds: float, writes_per_second: float) -> tuple[list[float], int, list[float]]:
    """Returns the latency of each write, the number of failed ones, and the load averages."""
    latencies, failures, loads = [], 0, []
    with ExitStack() as stack:
        connections = {number: stack.enter_context(Connection(member.port)) for number, member in quorum.nodes.items()}
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            for number, connection in connections.items():
                start = time.monotonic()
                failures += connection.produce(f"led-by-{number}", 0, [bytes(100)])[0] != 0
                latencies.append(time.monotonic() - start)
                time.sleep(max(0.0, 1 / writes_per_second - latencies[-1]))
            loads.append(os.getloadavg()[0])
    return latencies, failures, loads


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    parser.add_argument("--seconds", type=float, default=600)
    parser.add_argument("--busy", type=int, default=8 * (os.cpu_count() or 1), help="busy processes; by default 8 per CPU")
    parser.add_argument("--writes-per-second", type=float, default=100)
    arguments = parser.parse_args()
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-overload-"))
        kinds = dict.fromkeys((1, 2, 3), "highwater")
        quorum = stack.enter_context(Cluster(folder, arguments.binary, None, kinds, {"min.insync.replicas": "2"}, roles=BOTH))
        for number in kinds:
            create_led_by(quorum, f"led-by-{number}", number)
        before = changes(quorum)
        for _ in range(arguments.busy):
            stack.callback(stack.enter_context(subprocess.Popen([sys.executable, "-c", BUSY, str(arguments.seconds)])).kill)
        latencies, failures, loads = write_for(quorum, arguments.seconds, arguments.writes_per_second)
        counts = changes(quorum)
        counts.subtract(before)
    print(f"{arguments.seconds:.0f} s with {arguments.busy} busy processes on {os.cpu_count()} CPUs; "
          f"load average: mean {statistics.mean(loads):.1f}, highest {max(loads):.1f}")
    print(f"{len(latencies)} writes, {failures} failed; median {1000 * statistics.median(latencies):.0f} ms, longest {1000 * max(latencies):.0f} ms")
    print(", ".join(f"{what}: {count}" for what, count in counts.items()))
    return 1 if failures or counts["controller elections"] or counts["leader elections"] or counts["fenced brokers"] else 0


if __name__ == "__main__":
    sys.exit(main())
