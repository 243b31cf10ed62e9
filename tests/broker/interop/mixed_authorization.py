"""The access matrix on mixed clusters: its expectations hold for Apache's broker and Apache's controller, and each
implementation authorizes the requests that the other forwards."""

import argparse
import os
import sys

from tests.broker.support.access_matrix import CLUSTER_SETTINGS, Matrix
from tests.harness.apache.interop_node import run_alone
from tests.harness.clusters import CONTROLLER, Cluster
from tests.harness.servers import Apache


def run(binary: str, apache: Apache, folder: str) -> str:
    requests, problems = 0, []
    for controller, broker in (("apache", "highwater"), ("highwater", "apache")):
        with Cluster(os.path.join(folder, controller), binary, apache, {CONTROLLER: controller, 1: broker}, CLUSTER_SETTINGS) as cluster:
            matrix = Matrix(cluster)
            matrix.run()
        requests += matrix.requests
        problems += [f"{controller} controller, {broker} broker: {problem}" for problem in matrix.problems]
    if problems:
        raise RuntimeError("\n".join(problems))
    return f"{requests} requests allowed or denied alike in mixed clusters"


if __name__ == "__main__":
    sys.exit(run_alone("authorization", argparse.ArgumentParser(), lambda arguments, apache, folder: run(arguments.binary, apache, folder)))
