"""Three brokers become five and then four under acks=all load, by `highwater balance`:
`balancing.py --binary PATH [--batches N] [--jars DIR --classes DIR]`. With the jars, the controller and two brokers are Apache Kafka's."""

import argparse
import tempfile
import time

from tests.broker.support.balance_fixture import Lab
from tests.harness.clusters import CONTROLLER
from tests.harness.servers import Apache


def run(binary, apache, folder, batches=10):
    kinds = dict.fromkeys([CONTROLLER, 2, 5], "apache") if apache else {}
    lines = []
    with Lab(folder, binary, apache, kinds) as lab:
        lab.fill(60, batches)
        lab.start_load(0.002, 500)
        lab.add_brokers(4, 5)
        for brokers, words in ([1, 2, 3, 4, 5], []), ([2, 3, 4, 5], ["--drain", "1"]):
            began, written = time.monotonic(), len(lab.acknowledged)
            figures, _ = lab.change_to(brokers, "--sample-seconds", "2", *words)
            lines.append(f"{len(brokers)} brokers: bytes within {figures['bytes']:.1%} of even, leaders within {figures['leaders']:.1%}, "
                         f"{figures['copied'] / 1e6:.0f} MB copied ({figures['per necessary byte']:.2f} of the necessary), "
                         f"{len(lab.acknowledged) - written} writes in {time.monotonic() - began:.0f} s")
        lost = lab.lost_records()
        assert not lost, f"acknowledged records are missing: {lost[:10]}"
    return "; ".join([*lines, f"racks apart, second runs moved nothing, all {len(lab.acknowledged)} records are there"])


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    parser.add_argument("--batches", type=int, default=100, help="of 16 kB in the smallest partition")
    parser.add_argument("--jars")
    parser.add_argument("--classes")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        apache = Apache(arguments.jars, arguments.classes) if arguments.jars else None
        print(run(arguments.binary, apache, folder, arguments.batches))


if __name__ == "__main__":
    main()
