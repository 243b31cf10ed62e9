"""Programs of a test that share one task, and what a committed reader sees of it."""

import signal
import subprocess
import threading

from tests.harness.servers import Process


class Programs:
    """By name; each comes and goes."""

    def __init__(self) -> None:
        self.running: dict[str, Process] = {}

    def begin(self, name: str, command: list[str], log: str) -> None:
        self.running[name] = Process(command, log)

    def kill(self, name: str) -> None:
        self.running.pop(name).kill()

    def check_alive(self) -> None:
        for name, process in self.running.items():
            if process.process.poll() is not None:
                raise RuntimeError(f"{name} ended:\n{process.output[-5000:]}")

    def stop(self) -> None:
        """Virtual machines of Java end with this status when they are asked to."""
        for name, process in self.running.items():
            status = process.stop()
            if status != 128 + signal.SIGTERM:
                raise RuntimeError(f"{name} ended with status {status}:\n{process.output[-3000:]}")
        self.running.clear()

    def close(self) -> None:
        for process in self.running.values():
            process.kill()


class CommittedReader(threading.Thread):
    """Gives take() each record of the topic as one line, from the first on, until it is closed."""

    def __init__(self, servers: str, topic: str, layout: str) -> None:
        super().__init__(daemon=True)
        command = ["kcat", "-C", "-q", "-u", "-b", servers, "-t", topic, "-o", "beginning", "-f", layout, "-X", "isolation.level=read_committed"]
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.start()

    def take(self, line: bytes) -> None:
        raise NotImplementedError

    def run(self) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            self.take(line.rstrip(b"\n"))

    def close(self) -> None:
        self.process.kill()
        self.process.wait()
        self.join()
