"""pgbench's bank and a ledger over the Debian package index are captured, and read through three levels of views while processes are killed.

The database answers every query within each transaction, just before its commit. Each read must equal one of those answers, and no session may
go back, also from one view to another. Each committed record in a view's topic must have been true at a commit, in their order."""

import argparse
import contextlib
import signal
import sys
import time

from tests.harness import corpus
from tests.harness.paths import BINARY
from tests.sql.cuts.bank import Bank
from tests.sql.cuts.databases import Database
from tests.sql.cuts.deployment import Deployment, Layout
from tests.sql.cuts.readers import describe
from tests.sql.cuts.trials import KILLS, read_through_kills


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--database", choices=("postgresql", "mariadb"), default="postgresql")
    parser.add_argument("--jars", help="run on Apache Kafka's brokers")
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--servers", type=int, default=2)
    parser.add_argument("--partitions", type=int, default=4)
    parser.add_argument("--packages", type=int, help="default: all")
    parser.add_argument("--accounts", type=int, default=100_000, help="of the bank; at most the default")
    parser.add_argument("--reads", type=int, default=100_000)
    parser.add_argument("--read-rate", type=float, default=500, help="a second, at most")
    parser.add_argument("--write-rate", type=float, default=1, help="transactions a second; on two cores, more leaves little for the reads")
    parser.add_argument("--kills", nargs="*", choices=KILLS, default=["worker", "server", "broker", "server-briefly", "worker", "broker"])
    parser.add_argument("--logs", help="a folder for the servers' logs")
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    sections = {package["package"]: package.get("section", "none") for package in corpus.packages(options.packages)}
    with contextlib.ExitStack() as stack:
        bank = Bank(Database(stack, options.database), sections, options.accounts)
        deployment = Deployment(stack, Layout(options.binary, options.nodes, options.servers, options.partitions, options.jars, logs=options.logs))
        faults = read_through_kills(deployment, bank, options.reads, options.kills, (options.write_rate, options.read_rate),
                                    lambda text: print(time.strftime("%T"), text, flush=True))
    print(*describe(faults), f"{'FAIL' if faults else 'PASS'}: {len(sections)} packages and {options.accounts} accounts in {options.database}", sep="\n")
    return int(bool(faults))


if __name__ == "__main__":
    sys.exit(main())
