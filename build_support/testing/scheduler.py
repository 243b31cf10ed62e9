"""One queue for the builds and the tests. `Queue` decides what starts, and `run_queue` runs the processes."""

import math
import os
import signal
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from build_support.gate.supervisor import PR_SET_PDEATHSIG, STOP_SIGNALS, prctl, supervise
from build_support.testing.costs import SHORT, Cost

LOAD_PER_CORE = 1.25  # above 1, because tests use the CPU in bursts
MIN_LOAD = 0.125  # of one test, which limits how many run at once


@dataclass(eq=False)
class Job:
    name: str
    command: list[str]
    log: Path
    folder: str = "."
    timeout: float = math.inf
    cost: Cost = SHORT
    builds_needed: int = 0  # how many of the queue's builds, which run in their order
    is_serial: bool = False

    @property
    def load(self) -> float:
        """The cores that it uses on average."""
        return max(self.cost.cpu_seconds / self.cost.seconds, MIN_LOAD)

    def output(self) -> str:
        return self.log.read_text(errors="replace")


@dataclass(frozen=True)
class Result:
    job: Job
    failure: str  # empty if it passed
    seconds: float
    cpu_seconds: float

    @property
    def passed(self) -> bool:
        return not self.failure


class Queue:
    """Starts the longest test whose programs exist, while the running tests leave some of the cores' capacity unused.

    The test need not fit into what is left, so light tests never hold back a heavy one. Beside a build, and while
    `is_half_load` holds, tests get half of the capacity.
    """

    def __init__(self, builds: Sequence[Job], tests: Sequence[Job], cores: int, is_half_load: Callable[[], bool] = lambda: False) -> None:
        self.builds, self.cores, self.is_half_load = builds, cores, is_half_load
        self.built = 0
        self.building: Job | None = None  # builds[built], while it runs
        self.has_failed_build = False
        self.waiting = sorted(tests, key=lambda job: (job.is_serial, -job.cost.seconds))
        self.running: list[Job] = []  # only tests

    def take(self) -> Job | None:
        """The next job to start now."""
        if self.has_failed_build:
            return None
        if not self.building and self.built < len(self.builds):
            self.building = self.builds[self.built]
            return self.building
        capacity = self.cores * LOAD_PER_CORE / (2 if self.building or self.is_half_load() else 1)
        job = next((job for job in self.waiting if job.builds_needed <= self.built), None)
        if not job or sum(other.load for other in self.running) >= capacity or (job.is_serial and (self.running or self.building)):
            return None
        self.waiting.remove(job)
        self.running.append(job)
        return job

    def finish(self, job: Job, passed: bool) -> None:
        if job is self.building:
            self.building, self.built, self.has_failed_build = None, self.built + 1, not passed
        else:
            self.running.remove(job)


class Process:
    """The supervisor of a running job."""

    def __init__(self, job: Job) -> None:
        self.job, self.started, self.has_timed_out = job, time.monotonic(), False
        runner = os.getpid()
        job.log.unlink(missing_ok=True)  # it may be root's, from a run under sudo
        with job.log.open("ab") as log:
            self.pid = os.fork()
            if self.pid == 0:
                supervise(job.command, log.fileno(), runner, folder=job.folder, background=True)

    def stop(self) -> None:
        os.kill(self.pid, signal.SIGTERM)

    def poll(self) -> Result | None:
        """Also enforces the timeout."""
        ended, status, usage = os.wait4(self.pid, os.WNOHANG)
        seconds = time.monotonic() - self.started
        if ended:
            failure = "timeout" if self.has_timed_out else f"status {os.waitstatus_to_exitcode(status)}" if status else ""
            return Result(self.job, failure, seconds, usage.ru_utime + usage.ru_stime)
        if seconds > self.job.timeout and not self.has_timed_out:
            self.has_timed_out = True
            self.stop()
        return None


def run_queue(queue: Queue, tick: Callable[[], None]) -> Iterator[Result]:
    """Yields each result before it starts the next job, and calls `tick` at least once a second. A failed build or a signal ends all
    running jobs, which then have no result."""
    stops = {number for number in STOP_SIGNALS if signal.getsignal(number) != signal.SIG_IGN}  # nohup ignores one
    events = {signal.SIGCHLD, *stops}
    mask = signal.pthread_sigmask(signal.SIG_BLOCK, events)
    prctl(PR_SET_PDEATHSIG, signal.SIGTERM)  # a killed make cannot pass the signal on
    processes: list[Process] = []
    try:
        while not queue.has_failed_build:
            while job := queue.take():
                processes.append(Process(job))
            if not processes:
                return
            tick()
            if (event := signal.sigtimedwait(events, 1)) and event.si_signo in stops:
                raise SystemExit(128 + event.si_signo)
            for process in list(processes):
                if result := process.poll():
                    processes.remove(process)
                    queue.finish(result.job, result.passed)
                    yield result
    finally:
        for process in processes:
            process.stop()
        for process in processes:
            os.waitpid(process.pid, 0)
        signal.pthread_sigmask(signal.SIG_SETMASK, mask)
