"""The chains of tests/blackbox/streams_chain.cc on a broker of Apache Kafka."""

import argparse
import os
import subprocess
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

from clusters import BOTH, Cluster  # noqa: E402
from servers import Apache  # noqa: E402

BROKER = {"offsets.topic.num.partitions": "1", "offsets.topic.replication.factor": "1", "transaction.state.log.num.partitions": "1",
          "transaction.state.log.replication.factor": "1", "transaction.state.log.min.isr": "1", "group.initial.rebalance.delay.ms": "0"}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", default="build/release/bin/highwater")
    parser.add_argument("--program", default="build/release/bin/streams_api")
    parser.add_argument("--jars", required=True)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="highwater_streams_") as folder:
        apache = Apache(options.jars, folder, ["-XX:TieredStopAtLevel=1"])
        with Cluster(folder, options.binary, apache, {1: "apache"}, BROKER, roles=BOTH) as cluster:
            subprocess.run([options.program, "--source-file=*streams_chain.cc"], check=True, timeout=600,
                           env=os.environ | {"SERVERS": cluster.nodes[1].bootstrap, "FOLDER": folder})
    print("PASS: chains of applications on Apache Kafka")


if __name__ == "__main__":
    main()
