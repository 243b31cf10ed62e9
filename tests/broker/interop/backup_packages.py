"""Backups of a node while the machine's Debian package index is written to it, beside transactions, offset commits, retention, compaction
and changing topics. Each must restore with every record that was acknowledged before it began."""

import argparse
import os
import subprocess
import tempfile
import time

from tests.broker.support.backup_load import Load, node_in
from tests.harness.paths import BINARY

BATCH, BACKUPS = 20, 3


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    binary = parser.parse_args().binary
    packages = subprocess.check_output(["apt-cache", "dumpavail"]).strip().split(b"\n\n")
    assert len(packages) > 10_000, "the package index is missing: run apt-get update"
    with tempfile.TemporaryDirectory() as folder:
        node = node_in(os.path.join(folder, "node"), binary)
        node.format()
        node.start()
        taken = []
        try:
            with Load(node, (packages[at : at + BATCH] for at in range(0, len(packages), BATCH)), 1 << 20) as load:
                for number in range(BACKUPS):
                    goal = len(packages) * (number + 1) * 3 // (BACKUPS * 3 + 1)
                    load.wait_until(f"{goal} packages", lambda done, goal=goal: done.events >= goal)
                    backup, begun = os.path.join(folder, f"backup-{number}"), time.monotonic()
                    taken.append((backup, load.back_up(backup), time.monotonic() - begun))
        finally:
            node.kill()
        for backup, before, seconds in taken:
            restored = load.check_restore(backup, before, backup + "-restored")
            print(f"{before.events} of {len(packages)} packages and {sum(before.transactions.values())} transactions were acknowledged; "
                  f"the backup took {seconds:.2f} s, and restored {restored} packages")


if __name__ == "__main__":
    main()
