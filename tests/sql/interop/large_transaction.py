"""One transaction inserts millions of rows into a captured table. Two levels of sums and a view with every row must show none of it until they show
all, while each process has an enforced memory limit. Then that view is paused, and the others must go on. Needs root for the limit."""

import argparse
import contextlib
import re
import signal
import sys
import time
from pathlib import Path

from tests.harness.faults.memory_limit import can_enforce_limit
from tests.harness.paths import BINARY
from tests.sql.cuts.databases import Database
from tests.sql.cuts.deployment import Deployment, Layout
from tests.sql.cuts.readers import describe
from tests.sql.cuts.trials import read_during_large_transaction


def peak_mebibytes(pid: int) -> int:
    return int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())[0]) >> 10


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--database", choices=("postgresql", "mariadb"), default="postgresql")
    parser.add_argument("--rows", type=int, default=5_000_000)
    parser.add_argument("--mebibytes", type=int, default=1024, help="the limit of each process")
    parser.add_argument("--servers", type=int, default=1)
    parser.add_argument("--logs", help="a folder for the servers' logs")
    options = parser.parse_args()
    if not can_enforce_limit():
        print("NOT RUN: a large transaction, which needs a cgroup with a memory limit")
        return 0
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    with contextlib.ExitStack() as stack:
        database = Database(stack, options.database)
        deployment = Deployment(stack, Layout(options.binary, servers=options.servers, memory=options.mebibytes << 20, logs=options.logs))
        faults = read_during_large_transaction(deployment, database, options.rows, 20, lambda text: print(time.strftime("%T"), text, flush=True))
        print("peak MiB:", ", ".join(f"{name} {peak_mebibytes(it.process.pid)}" for name, it in deployment.processes().items()))
    print(*describe(faults), f"{'FAIL' if faults else 'PASS'}: {options.rows} rows from {options.database} in {options.mebibytes} MiB", sep="\n")
    return int(bool(faults))


if __name__ == "__main__":
    sys.exit(main())
