"""A damaged Highwater leader among Apache nodes: Apache's controller takes its leadership, an Apache broker supplies the batch."""

from typing import TextIO

from tests.harness.clusters import CONTROLLER, Cluster
from tests.harness.faults import damage
from tests.harness.servers import Apache
from tests.harness.waiting import PATIENCE, until
from tests.harness.wire.kafka_wire import record_batch


def run(binary: str, apache: Apache, folder: str, log: TextIO) -> str:
    kinds = {CONTROLLER: "apache", 1: "highwater", 2: "apache"}
    with Cluster(folder, binary, apache, kinds, {"highwater.scrub.interval.ms": "500"}) as cluster:
        ours = cluster.nodes[1]
        damage.create(cluster, "events", [[1, 2]])
        damage.write(cluster, "events", 0, [record_batch([b"%05d" % number * 40]) for number in range(40)])
        original = damage.log_bytes(ours, "events-0")
        batches = damage.batches(ours, "events-0")
        damage.flip([damage.last_byte(batches[2]), (batches[-1].path, batches[-1].position + 10, 1)])
        until(PATIENCE, "the repair", lambda: damage.log_bytes(ours, "events-0") == original)
        until(PATIENCE, "Apache's broker leading", lambda: damage.wait_in_sync(cluster, "events")[0].leader == 2)
        done = damage.verify(cluster, "events")
        log.write(done.stdout + done.stderr)
        if done.returncode != 0:
            raise RuntimeError(f"the replicas are not equal: {done.stdout}{done.stderr}")
        cluster.nodes[2].stop()
        until(PATIENCE, "the repaired replica leading again", lambda: damage.placements_of(cluster, "events")[0].leader == 1)
    return "2 batches copied from Apache's broker; leadership handed over and taken back"
