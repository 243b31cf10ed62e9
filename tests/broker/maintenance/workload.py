"""Runs the applications' processes, gives the producers their input, and records what each application reports."""

import subprocess
import threading
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import datetime
from pathlib import Path

from tests.broker.maintenance.applications import WRITER_KEYS, WRITERS, Library, is_producer, writes
from tests.broker.maintenance.cells import History
from tests.broker.maintenance.wire_tap import WireError
from tests.harness.waiting import PATIENCE, until

PROGRESS_RECORDS = 3  # consecutive keys: one in each partition of the feed


class Host:
    """The process of one library."""

    def __init__(self, library: Library, arguments: list[str], folder: Path, record: Callable[[str], None]) -> None:
        self.library, self.folder, self.record = library, folder, record
        self.command = [*library.command(), *arguments, *library.applications]
        self.start()

    def start(self) -> None:
        with open(self.folder / f"{self.library.name}.log", "ab") as log:
            self.process = subprocess.Popen(self.command, cwd=self.folder, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=log, text=True, bufsize=1)
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self) -> None:
        with self.process.stdout as lines:
            for line in lines:
                if line.endswith("\n") and line.partition(" ")[0] in self.library.applications:
                    self.record(line.strip())

    def send(self, line: str) -> None:
        if any(map(is_producer, self.library.applications)):
            with suppress(BrokenPipeError, ValueError):  # it has ended, which `Workload.lagging` reports
                self.process.stdin.write(line + "\n")

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()
        self.reader.join()
        with suppress(BrokenPipeError):
            self.process.stdin.close()


class Workload:
    """The values are the keys 0, 1, 2 and so on, each followed by its entry of `payloads` if there are any. Those repeat if the run outlasts them."""

    def __init__(self, folder: Path, rate: int, payloads: Sequence[str]) -> None:
        folder.mkdir()
        self.folder, self.rate, self.payloads = folder, rate, payloads
        self.hosts: list[Host] = []
        self.histories: dict[str, History] = {}
        self.submitted: list[float] = []  # the time of each key
        self.wire_errors: list[tuple[float, WireError]] = []
        self.ending = threading.Event()
        self.pacer = threading.Thread(target=self.pace, daemon=True)
        self.log = open(folder.parent / "events.log", "ab", buffering=0)

    def start(self, libraries: list[Library], servers: str, authority: str) -> None:
        self.histories = {name: History() for library in libraries for name in library.applications}
        for library in libraries:
            self.hosts.append(Host(library, [servers, authority, str(2000 // self.rate)], self.folder, self.record))
        self.pacer.start()

    def close(self) -> None:
        self.ending.set()
        for host in self.hosts:
            host.kill()
        self.log.close()

    def note(self, line: str) -> None:
        self.log.write(f"{datetime.now().time().isoformat('milliseconds')} {line}\n".encode())

    def record(self, line: str) -> None:
        name, event, detail = f"{line} ".split(" ", 2)
        history, now = self.histories[name], time.monotonic()
        if event == "done":
            history.done[int(detail)] = [*history.done.get(int(detail), ()), now]
        elif event == "assigned":
            history.rebalances.append(now)
        else:
            history.errors.append((now, detail.strip()))
        self.note(line)

    def record_wire_error(self, error: WireError) -> None:
        self.wire_errors.append((time.monotonic(), error))
        self.note(f"node {error.node} gives {error.code} in {error.api} v{error.version} to {error.client}")

    def value_of(self, key: int) -> str:
        return f"{key} {self.payloads[key % len(self.payloads)]}" if self.payloads else str(key)

    def submit(self) -> None:
        line = self.value_of(len(self.submitted))
        self.submitted.append(time.monotonic())
        for host in self.hosts:
            host.send(line)

    def pace(self) -> None:
        begun = time.monotonic()
        while not self.ending.wait(begun + len(self.submitted) / self.rate - time.monotonic()):
            self.submit()

    def has_progressed(self, name: str, first_key: int, since: float) -> bool:
        done = self.histories[name].done
        if name == "admin":
            return sum(times[-1] > since for times in list(done.values())) > 1
        consecutive = 0
        for key in range(first_key, len(self.submitted)):
            consecutive = consecutive + 1 if key in done else 0
            if consecutive == PROGRESS_RECORDS:
                return True
        return False

    def lagging(self) -> set[str]:
        """The applications that finish no new records in time."""
        first_key, since, waiting = len(self.submitted), time.monotonic(), set(self.histories)

        def look() -> bool:
            time.sleep(0.1)  # the servers need the CPU
            waiting.difference_update([name for name in waiting if self.has_progressed(name, first_key, since)])
            return not any(waiting.intersection(host.library.applications) for host in self.hosts if host.process.poll() is None)

        with suppress(AssertionError):
            until(PATIENCE, "progress", look)
        return waiting

    def await_progress(self) -> None:
        """An application that hangs, or whose process has ended, gets an error and a new process."""
        if not (lagging := self.lagging()):
            return
        for host in self.hosts[1:]:
            if names := lagging.intersection(host.library.applications):
                for name in names:
                    self.record(f"{name} error {'no progress' if host.process.poll() is None else 'the process ended'}")
                host.kill()
                host.start()
        if lagging := self.lagging():
            raise RuntimeError(f"no progress even after a restart: {', '.join(sorted(lagging))}")

    def finish(self) -> None:
        """Submits the rest of the payloads, and waits for the last records. Those that do not arrive count as lost."""
        self.ending.set()
        self.pacer.join()
        while len(self.submitted) < len(self.payloads) or len(self.submitted) % WRITER_KEYS:
            self.submit()
        keys = range(len(self.submitted))[-WRITER_KEYS * len(WRITERS):]
        last = {name: [key for key in keys if not is_producer(name) or writes(name, key)][-PROGRESS_RECORDS:] for name in self.histories.keys() - {"admin"}}

        def unfinished() -> list[str]:
            return [name for name in last if any(key not in self.histories[name].done for key in last[name])]

        with suppress(AssertionError):
            until(PATIENCE, "the last records", lambda: not unfinished())
        for name in filter(is_producer, unfinished()):
            self.record(f"{name} error no progress")
