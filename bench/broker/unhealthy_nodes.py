"""unhealthy_nodes.py BINARY [CASE...]: measures how three combined nodes with default timeouts survive a disk that hangs, is full or is
slow; and, with early replacement, a leader that is paused or cut off for 4 s. CASE is `disks`, `chains` or `leases`. Prints each figure, and
fails if one misses its limit. Needs a quiet machine."""

import contextlib
import os
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping

from bench.broker.unresponsive_leaders import EARLY_REPLACEMENT
from tests.broker.support.faulty_cluster import FaultyCluster, Writer, faulty_cluster
from tests.harness.leader_changes import create_led_by, in_sync, leader_on, wait_for_new_leader, wait_in_sync

RESUME_SECONDS_MAX = 10
WATCH_SECONDS = 10
FAULT_SECONDS = 4

Finding = tuple[bool, str]


def one_bad_disk(cluster: FaultyCluster, fault: str, role: str) -> Finding:
    controller = cluster.quorum.leader()
    leader, follower = cluster.quorum.others(controller)
    victim = {"leader": leader, "follower": follower}.get(role, controller)
    leader = controller if role == "leading controller" else leader
    topic = f"{fault}-{role.replace(' ', '-')}"
    create_led_by(cluster.quorum, topic, leader)
    with Writer(cluster, topic, -1, leader) as writer:
        writer.wait_for(20)
        (cluster.disk.hang if fault == "hung" else cluster.disk.fill)(cluster.nodes[victim].data)
        try:
            writer.wait_for(100, 2 * RESUME_SECONDS_MAX)
        except AssertionError:
            return False, f"{fault} disk of the {role}: no writes for {2 * RESUME_SECONDS_MAX} s"
        finally:
            cluster.disk.heal()
        healed = time.monotonic()
        wait_in_sync(cluster.quorum, topic)
        back = time.monotonic() - healed
    gap, lost = writer.longest_gap(), cluster.lost(writer)
    return gap <= RESUME_SECONDS_MAX and not lost, (
        f"{fault} disk of the {role}: acks=all resumed after {gap:.1f} s, in sync {back:.1f} s after the repair, {len(lost)} records lost")


def controllers_elected(cluster: FaultyCluster) -> int:
    """Not the epoch, which also rises when a leader resigns."""
    return sum(node.process.output.count(f": node {number} leads the metadata quorum") for number, node in cluster.nodes.items() if node.process)


def no_chain(cluster: FaultyCluster, name: str, harm: Callable[[int], None]) -> Finding:
    controller, topic = cluster.quorum.leader(), name.replace(" ", "-")
    leader = cluster.quorum.others(controller)[0]
    create_led_by(cluster.quorum, topic, leader)
    elections, handovers = controllers_elected(cluster), cluster.metric("highwater_disk_handovers_total")
    with Writer(cluster, topic, -1, leader) as writer:
        writer.wait_for(20)
        harm(leader)
        time.sleep(WATCH_SECONDS)
        smallest = min(len(in_sync(node, topic)) for node in cluster.nodes.values())
        cluster.disk.heal()
        writer.wait_for(20)
    lost = cluster.lost(writer)
    cluster.quorum.leader()
    handovers = cluster.metric("highwater_disk_handovers_total") - handovers
    elections = controllers_elected(cluster) - elections
    return writer.leaders == [leader] and handovers == 0 and elections <= 1 and not lost, (
        f"{name} for {WATCH_SECONDS} s: {len(writer.leaders) - 1} leader changes, {handovers:.0f} handovers, {elections} controller elections, "
        f"{smallest} replicas in sync, {len(lost)} records lost")


def stalled_leader(cluster: FaultyCluster, fault: str, role: str) -> Finding:
    """The leader has a topic with steady acks=1 writes, one where they begin with the fault, and one with acks=all."""
    controller = cluster.quorum.leader()
    leader = controller if role == "controller" else cluster.quorum.others(controller)[0]
    for topic in ("steady", "late", "durable"):
        create_led_by(cluster.quorum, topic, leader)
    with contextlib.ExitStack() as stack:
        steady = stack.enter_context(Writer(cluster, "steady", 1, leader))
        steady.wait_for(200)
        with (cluster.paused if fault == "pause" else cluster.cut_off)(leader):
            began = time.monotonic()
            late = stack.enter_context(Writer(cluster, "late", 1, leader))
            wait_for_new_leader(cluster.quorum, "durable", leader)
            failover = time.monotonic() - began
            time.sleep(max(0, FAULT_SECONDS - failover))
            kept = leader_on(cluster.nodes[cluster.quorum.others(leader)[0]], "steady") == leader
        steady.wait_for(100)
        late.wait_for(20)
    last = max(at - began for _, at in steady.acknowledged if at < began + FAULT_SECONDS)
    lost = len(cluster.lost(steady)) + len(cluster.lost(late))
    return lost == 0 and failover < FAULT_SECONDS, (
        f"{FAULT_SECONDS} s {fault} of a leader on a {role}: {lost} of {len(steady.acknowledged) + len(late.acknowledged)} acks=1 records lost, "
        f"last acknowledgement {max(last, 0):.1f} s into the fault, leader {'kept' if kept else 'replaced'}; "
        f"acks=all failed over in {failover:.1f} s")


@contextlib.contextmanager
def fresh_cluster(binary: str, settings: Mapping[str, str] | None = None) -> Iterator[FaultyCluster]:
    with tempfile.TemporaryDirectory() as folder, faulty_cluster(folder, binary, {"highwater.cores": "2", **(settings or {})}) as cluster:
        yield cluster


def disks(binary: str) -> Iterator[Finding]:
    for fault in ("hung", "full"):
        for role in ("leader", "follower", "controller", "leading controller"):
            with fresh_cluster(binary) as cluster:
                yield one_bad_disk(cluster, fault, role)


def chains(binary: str) -> Iterator[Finding]:
    with fresh_cluster(binary) as cluster:
        disk, everywhere = cluster.disk, os.path.dirname(cluster.nodes[1].folder)
        yield no_chain(cluster, "500 ms syncs on the leader", lambda leader: disk.slow(cluster.nodes[leader].data, 500))
        yield no_chain(cluster, "500 ms syncs on all nodes", lambda _: disk.slow(everywhere, 500))
        yield no_chain(cluster, "hung disks on all nodes", lambda _: disk.hang(everywhere))
        yield no_chain(cluster, "full disks on all nodes", lambda _: disk.fill(everywhere))


def leases(binary: str) -> Iterator[Finding]:
    for fault in ("pause", "cut"):
        for role in ("broker", "controller"):
            with fresh_cluster(binary, EARLY_REPLACEMENT) as cluster:  # a pause raises the silence limit for minutes
                yield stalled_leader(cluster, fault, role)


def main(binary: str, *names: str) -> int:
    cases = {case.__name__: case for case in (disks, chains, leases)}
    failures = 0
    for name in names or cases:
        for passed, text in cases[name](binary):
            print("ok    " if passed else "FAILED", text, flush=True)
            failures += not passed
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]) if len(sys.argv) > 1 else __doc__)
