"""How long tests wait, and how: for what can be seen, never for a time."""

import resource
import time

# Seconds for what takes one on an idle machine. Tests share theirs with others, and a busy machine is no finding.
PATIENCE = 120


def cpu_seconds_used():
    """By this thread and by the commands that have ended."""
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.thread_time() + children.ru_utime + children.ru_stime


def until(seconds, what, attempt, *, is_timed=False):
    """Calls `attempt` until it gives something true; AssertionError with `what` after `seconds`. `is_timed` is for a wait whose length is a result."""
    begun = time.monotonic()
    while True:
        used = cpu_seconds_used()
        result = attempt()
        if result:
            return result
        waited = time.monotonic() - begun
        if waited > seconds:
            raise AssertionError(f"{what} did not come true within {seconds} s")
        # The longer the wait, the more CPU is left to the servers. An attempt that is cheap here may be costly there.
        pause = max(4 * (cpu_seconds_used() - used), 0 if is_timed else 0.05)
        time.sleep(max(0.005, min(pause, waited / 10, 0.2)))
