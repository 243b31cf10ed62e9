"""Compares the responses of former leaders, replicas, coordinators and controllers with those of Apache Kafka.

With --record instead of --binary, it stores Apache's responses for the black box `former_roles`."""

import argparse
import os
import sys
import tempfile

from tests.broker.differential.role_responses import GOLDEN, compare, load, store, unexplained
from tests.broker.differential.role_scenario import play
from tests.harness.servers import Apache


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jars", required=True)
    mode = parser.add_mutually_exclusive_group(required=True)
    mode.add_argument("--binary")
    mode.add_argument("--record", action="store_true")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="highwater-roles-") as folder:
        theirs, _ = play(os.path.join(folder, "apache"), "", Apache(options.jars, folder, ["-XX:TieredStopAtLevel=1"]))
        if options.record:
            store(theirs)
            return 0
        ours, unlisted = play(os.path.join(folder, "highwater"), options.binary)
    problems = [*unexplained(theirs, ours), *(f"{GOLDEN.name} is outdated: {line}" for line in compare(load(), theirs)),
                *(f"{api} is served, but missing from role_requests.py" for api in sorted(unlisted))]
    print(*problems, f"{len(theirs)} requests after a change of roles, {len(problems)} unexplained differences", sep="\n")
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
