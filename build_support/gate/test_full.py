"""python3 -m build_support.gate.test_full [--fresh] TARGET... [NAME=VALUE...]: runs make targets in turn, and keeps their results.

A stopped run continues at the target that it was in. A run after a finished one repeats every target that has not passed on the
present sources. --fresh discards all results. Results and logs are in build/test-full.

Exit status: 0 if every target passed on the present sources, 1 if one failed on them, 3 if none failed but a result is missing,
incomplete or outdated, and 128 plus the signal's number after a stop.
"""

import argparse
import fcntl
import json
import os
import re
import signal
import sys
import time
from collections import Counter
from dataclasses import asdict, dataclass, field
from enum import StrEnum
from hashlib import sha256
from pathlib import Path

from build_support.gate.changes import content_of, git, git_entries
from build_support.gate.skips import skips_in
from build_support.gate.supervisor import PR_SET_PDEATHSIG, STOP_SIGNALS, prctl, supervise

ROOT = Path(__file__).resolve().parents[2]
FOLDER = ROOT / "build/test-full"
STATE = FOLDER / "state.json"
LEDGER = "sim/ledger.txt"  # tracked, but an output of `make sim`
MAX_REASONS = 10  # of one target in the table


class Outcome(StrEnum):
    PASSED = "passed"
    FAILED = "FAILED"
    PARTLY_RUN = "partly run"
    NOT_RUN = "not run"


@dataclass
class Result:
    outcome: Outcome
    reasons: list[str]
    seconds: int = 0
    commit: str = ""
    sources: str = ""  # their digest; empty if the target did not finish, or if they changed while it ran

    def is_outdated(self, sources: str) -> bool:
        return bool(self.commit) and self.sources != sources

    def has_passed(self, sources: str) -> bool:
        return self.outcome == Outcome.PASSED and self.sources == sources


@dataclass
class State:
    pending: list[str] = field(default_factory=list)  # what a stopped run has left to do
    results: dict[str, Result] = field(default_factory=dict)

    def result(self, target: str) -> Result:
        return self.results.get(target, Result(Outcome.NOT_RUN, ["not started"]))

    def save(self) -> None:
        temporary = STATE.with_suffix(".new")
        with temporary.open("w") as file:
            json.dump(asdict(self), file, indent=1)
            file.flush()
            os.fsync(file.fileno())
        temporary.replace(STATE)


def load_state() -> State:
    try:
        stored = json.loads(STATE.read_text())
        return State(list(stored["pending"]), {target: Result(**result) for target, result in stored["results"].items()})
    except FileNotFoundError:
        return State()
    except (ValueError, KeyError, TypeError, AttributeError):
        print(f"test-full: {STATE.relative_to(ROOT)} is unreadable, so every target runs.")
        return State()


def source_digest(variables: list[str]) -> str:
    """It covers contents and not commits, so a result stays valid when the change that it tested is committed."""
    digest = sha256(repr(variables).encode())
    for name in sorted(set(git_entries(ROOT, "ls-files", "--cached", "--others", "--exclude-standard")) - {LEDGER}):
        if os.path.lexists(path := ROOT / name):
            digest.update(os.fsencode(name) + bytes([0, os.access(path, os.X_OK)]) + sha256(content_of(path)).digest())
    return digest.hexdigest()


def commit_label() -> str:
    is_edited = git(ROOT, "--no-optional-locks", "status", "--porcelain", "--", f":!{LEDGER}")
    return "".join(git(ROOT, "rev-parse", "--short", "HEAD")) + ("+edits" if is_edited else "")


def log_of(target: str) -> Path:
    return FOLDER / f"{target}.log"


def judge(status: int, output: str) -> tuple[Outcome, list[str]]:
    """A target that cannot run, or that skips a part, says so in its output and exits with 0."""
    lines = [line.strip() for line in output.splitlines() if line.strip()]
    if status != 0:
        return Outcome.FAILED, lines[-3:] or [f"make ended with status {status}"]
    listed = [line.strip() for block in re.findall(r"(?m)^Not run:\n((?:  .*\n)+)", output) for line in block.splitlines()]  # by skips.py
    allowed = [line for line in listed if " [allowed: " in line]
    printed = [line for line in lines if "NOT RUN" in line]
    others = skips_in("\n".join(line for line in lines if "NOT RUN" not in line))
    reasons = [reason for reason in dict.fromkeys([*listed, *printed, *others]) if reason not in allowed]
    if not reasons:
        return Outcome.PASSED, [f"skips that allowed_skips.txt names: {len(allowed)}"] if allowed else []
    has_tested = re.search(r"(?m)^Ran [1-9]\d* test|\b[1-9]\d* passed|tests passed", output)
    return Outcome.NOT_RUN if reasons == lines[-1:] and not has_tested else Outcome.PARTLY_RUN, reasons


class Runner:
    """Runs one target at a time. A signal ends it and sets `stopped_by`."""

    def __init__(self, variables: list[str]) -> None:
        self.variables = variables
        self.stopped_by = 0
        self.supervisor = 0
        for number in STOP_SIGNALS:
            if signal.getsignal(number) != signal.SIG_IGN:  # as under nohup
                signal.signal(number, self.stop)

    def stop(self, number: int, _frame: object) -> None:
        self.stopped_by = self.stopped_by or number
        if self.supervisor:
            os.kill(self.supervisor, signal.SIGTERM)

    def make(self, target: str) -> int:
        reader, writer = os.pipe()
        runner = os.getpid()
        signal.pthread_sigmask(signal.SIG_BLOCK, STOP_SIGNALS)
        if (supervisor := os.fork()) == 0:
            supervise(["make", "--no-print-directory", "-j1", "-C", str(ROOT), target, *self.variables], writer, runner)
        self.supervisor = supervisor
        signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP_SIGNALS)
        if self.stopped_by:
            self.stop(self.stopped_by, None)
        os.close(writer)
        log_of(target).unlink(missing_ok=True)  # it may be root's, from a run under sudo
        with open(reader, "rb", buffering=0) as output, log_of(target).open("wb", buffering=0) as log:
            while chunk := output.read(65536):
                log.write(chunk)
                sys.stdout.buffer.write(chunk)
                sys.stdout.buffer.flush()
        self.supervisor = 0
        return os.waitstatus_to_exitcode(os.waitpid(supervisor, 0)[1])

    def run(self, state: State) -> None:
        while state.pending and not self.stopped_by:
            target = state.pending[0]
            state.results[target] = unfinished = Result(Outcome.NOT_RUN, ["stopped before its end"])
            state.save()
            print(f"\n== make {target} (to follow: {' '.join(state.pending[1:]) or 'nothing'})", flush=True)
            commit, sources, started = commit_label(), source_digest(self.variables), time.monotonic()
            status = self.make(target)
            seconds = round(time.monotonic() - started)
            if self.stopped_by:
                unfinished.seconds = seconds
                return
            outcome, reasons = judge(status, log_of(target).read_text(errors="replace"))
            if source_digest(self.variables) != sources:
                sources, reasons = "", ["the sources changed while it ran", *reasons]
            state.results[state.pending.pop(0)] = Result(outcome, reasons, seconds, commit, sources)
            state.save()


def print_table(state: State, targets: list[str], sources: str) -> None:
    width = max(map(len, ["target", *targets]))
    print(f"\n{'target':{width}}  {'result':21}  {'time':>8}  {'commit':14}  log")
    counts = Counter[str]()
    for target in targets:
        result = state.result(target)
        label = result.outcome + (" (outdated)" if result.is_outdated(sources) else "")
        counts[label] += 1
        duration = f"{result.seconds // 3600}:{result.seconds // 60 % 60:02}:{result.seconds % 60:02}"
        details = f"{duration:>8}  {result.commit:14}  {log_of(target).relative_to(ROOT)}" if target in state.results else ""
        print(f"{target:{width}}  {label:21}  {details}".rstrip())
        for reason in result.reasons[:MAX_REASONS]:
            print(f"    {reason[:200]}")
        if len(result.reasons) > MAX_REASONS:
            print(f"    and {len(result.reasons) - MAX_REASONS} more in the log")
    print("\n" + ", ".join(f"{count} {label}" for label, count in counts.items()))


def unpassed(state: State, targets: list[str], sources: str) -> list[str]:
    return [target for target in targets if not state.result(target).has_passed(sources)]


def conclude(state: State, targets: list[str], sources: str, stopped_by: int) -> int:
    if state.pending:
        print(f"test-full was stopped. The next run starts at {state.pending[0]}.")
        return 128 + stopped_by
    if not (remaining := unpassed(state, targets, sources)):
        print("test-full passed: every result is of the present sources.")
        return 0
    has_failed = any(result.outcome == Outcome.FAILED and result.sources == sources for result in map(state.result, targets))
    print(f"test-full {'FAILED' if has_failed else 'is incomplete'}. The next run repeats: {' '.join(remaining)}")
    return 1 if has_failed else 3


def wait_for_other_runs() -> None:
    """Supervisors inherit the lock, so it is held until the last process of a killed run has ended."""
    FOLDER.mkdir(parents=True, exist_ok=True)
    lock = os.open(FOLDER, os.O_RDONLY)
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except BlockingIOError:
        print("test-full: waiting for another run in this tree", flush=True)
        fcntl.flock(lock, fcntl.LOCK_EX)


def main() -> int:
    parser = argparse.ArgumentParser(prog="test_full", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--fresh", action="store_true")
    parser.add_argument("words", nargs="+", metavar="TARGET")
    options = parser.parse_intermixed_args()
    variables = [word for word in options.words if "=" in word]
    targets = list(dict.fromkeys(word for word in options.words if "=" not in word))
    if not targets:
        parser.error("no target")
    if not git(ROOT, "rev-parse", "HEAD"):
        parser.error("this needs a git checkout, to tell which sources a result is of")
    if "MAKELEVEL" in os.environ:
        prctl(PR_SET_PDEATHSIG, signal.SIGTERM)  # a killed make cannot pass the signal on
    try:
        wait_for_other_runs()
    except KeyboardInterrupt:
        return 128 + signal.SIGINT
    runner = Runner(variables)
    state = State() if options.fresh else load_state()
    state.pending = [target for target in state.pending if target in targets] or unpassed(state, targets, source_digest(variables))
    runner.run(state)
    state.save()
    sources = source_digest(variables)
    print_table(state, targets, sources)
    return conclude(state, targets, sources, runner.stopped_by)


if __name__ == "__main__":
    sys.exit(main())
