"""The chains of tests/streams/blackbox/streams_chain.cc on a broker of Apache Kafka."""

import argparse
import os
import re
import subprocess
import tempfile

from tests.harness.clusters import BOTH, Cluster
from tests.harness.paths import BINARY, built_program
from tests.harness.servers import Apache
from tests.harness.services import NO_RETENTION_CHECK

BROKER = NO_RETENTION_CHECK | {
    "offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1", "transaction.state.log.num.partitions": "1",
    "transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1", "group.initial.rebalance.delay.ms": "0"}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--program", default=built_program("streams_api"))
    parser.add_argument("--jars", required=True)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="highwater_streams_") as folder:
        apache = Apache(options.jars, folder, ["-XX:TieredStopAtLevel=1"])
        with Cluster(folder, options.binary, apache, {1: "apache"}, BROKER, roles=BOTH) as cluster:
            done = subprocess.run([options.program, "--source-file=*streams_chain.cc"], stdout=subprocess.PIPE, text=True, timeout=600, check=False,
                                  env=os.environ | {"SERVERS": cluster.nodes[1].bootstrap, "FOLDER": folder})
    # The output calls the cases of the other files skipped, so it is shown only after a failure.
    assert done.returncode == 0 and re.search(r"test cases: +[1-9]", done.stdout), done.stdout
    print("PASS: chains of applications on Apache Kafka")


if __name__ == "__main__":
    main()
