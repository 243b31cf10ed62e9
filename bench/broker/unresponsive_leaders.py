"""The time from killing, freezing or isolating a partition's leader until another broker acknowledges a write with acks=all. Clusters of three
combined nodes run side by side, behind the same relays: Highwater and Apache Kafka with their defaults, and Highwater with early
replacement. Run by failover.py."""

import os
import signal
import statistics
import tempfile
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

from tests.harness.faults.cut_network import CuttableQuorum
from tests.harness.leader_changes import create_led_by, leader_on, wait_for_new_leader, wait_in_sync
from tests.harness.servers import Apache

OUTAGE_SECONDS = 3  # at least; a shorter one counts as a pause and raises Highwater's limit
RATIO_MAX = 1 / 4  # of Apache's median, for a kill and with early replacement
EARLY_REPLACEMENT = {"highwater.node.silence.min.ms": "1000"}
SIDES = {"apache": ("apache", {}), "highwater": ("highwater", {}), "early": ("highwater", EARLY_REPLACEMENT)}
Fault = Callable[[CuttableQuorum, int], Callable[[], None]]


def kill(quorum: CuttableQuorum, number: int) -> Callable[[], None]:
    quorum.kill(number)
    return lambda: quorum.start([number])


def freeze(quorum: CuttableQuorum, number: int) -> Callable[[], None]:
    process = quorum.nodes[number].process
    if process is None:
        raise RuntimeError(f"node {number} does not run")
    process.send(signal.SIGSTOP)
    return lambda: process.send(signal.SIGCONT)


def isolate(quorum: CuttableQuorum, number: int) -> Callable[[], None]:
    quorum.isolate(number)
    return quorum.heal


# The fault, and whether the leader is also the active controller.
KINDS: dict[str, tuple[Fault, bool]] = {
    "a leader dies": (kill, False),
    "a leader freezes": (freeze, False),
    "a leader is isolated": (isolate, False),
    "a leader and controller dies": (kill, True),
    "a leader and controller freezes": (freeze, True),
    "a leader and controller is isolated": (isolate, True),
}


def time_to_new_leader(quorum: CuttableQuorum, topic: str, kind: str) -> float:
    fault, is_controller = KINDS[kind]
    controller = quorum.leader()
    victim = controller if is_controller else quorum.others(controller)[0]
    create_led_by(quorum, topic, victim)
    time.sleep(1)
    if leader_on(quorum.nodes[victim], topic) != victim or quorum.leader() != controller:
        raise RuntimeError(f"a leader changed before the fault: {kind}")
    start = time.monotonic()
    heal = fault(quorum, victim)
    wait_for_new_leader(quorum, topic, victim)
    seconds = time.monotonic() - start
    time.sleep(max(0.0, OUTAGE_SECONDS - seconds))
    heal()
    wait_in_sync(quorum, topic)
    return seconds


def measure_side(quorum: CuttableQuorum, faults: int, kinds: list[str]) -> dict[str, list[float]]:
    return {kind: [time_to_new_leader(quorum, f"topic-{index}-{turn}", kind) for turn in range(faults)] for index, kind in enumerate(kinds)}


def report(times: dict[str, dict[str, list[float]]]) -> list[str]:
    missed = []
    for kind in times["highwater"]:
        print(f"{kind}; seconds until a new leader takes a write:")
        for name, side in times.items():
            print(f"  {name:10} median {statistics.median(side[kind]):6.2f}   longest {max(side[kind]):6.2f}   of {len(side[kind])} times")
        for name in ("highwater", "early") if "apache" in times else ():
            theirs = times["apache"][kind]
            # The end of a session depends on the time of the last heartbeat, so equal servers have different medians.
            waits_for_session = name == "highwater" and KINDS[kind][0] is not kill
            limit = max(theirs) if waits_for_session else RATIO_MAX * statistics.median(theirs)
            is_held = statistics.median(times[name][kind]) <= limit
            print(f"  {'held  ' if is_held else 'MISSED'} median of {name} <= {limit:.2f}")
            if not is_held:
                missed.append(f"{kind}: {name}")
    return missed


def measure_silent_leaders(binary: str, jars: str, faults: int = 5, apache_faults: int = 2, kinds: list[str] | None = None) -> list[str]:
    """Prints the figures and returns the gates that were missed."""
    print("\nsilent leaders: three combined nodes")
    counts = {name: count for name, count in (("apache", min(faults, apache_faults)), ("highwater", faults), ("early", faults)) if count > 0}
    apache = Apache(jars, ".") if "apache" in counts else None
    with tempfile.TemporaryDirectory(prefix="highwater-silent-") as folder, ThreadPoolExecutor() as pool, ExitStack() as stack:
        quorums = {}
        for name in counts:
            server, settings = SIDES[name]
            quorums[name] = CuttableQuorum(os.path.join(folder, name), binary, apache, dict.fromkeys((1, 2, 3), server),
                                           settings={"min.insync.replicas": "2", **settings})
            stack.enter_context(quorums[name]).start()
        running = {name: pool.submit(measure_side, quorums[name], count, kinds or list(KINDS)) for name, count in counts.items()}
        return report({name: future.result() for name, future in running.items()})
