"""A node and its services for one size of the input, and the CPU time of work on them."""

import contextlib
import functools
import os
import resource
import subprocess
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path

from bench.cli.tool_start import apache_tool
from bench.services.table import Work
from tests.harness.connect.connect_api import cluster_settings
from tests.harness.connect.mirrors import Site
from tests.harness.cpu_time import cpu_seconds
from tests.harness.servers import apache_jars, thread_states
from tests.harness.services import Platform, Service
from tests.harness.waiting import PATIENCE
from tests.harness.wire import idle_members
from tests.platform.support.routes import routes_of

SETTINGS = idle_members.SETTINGS | {"transaction.state.log.num.partitions": "1"}
SETTLING_PAUSES = 50
jars = functools.cache(apache_jars)


def require_all(what: str, measured: Iterable[str], existing: Iterable[str]) -> None:
    missing = sorted(set(existing) - set(measured))
    assert not missing, f"bench/services needs a case for each of these {what}: {', '.join(missing)}"


def expect(output: bytes, text: str, count: int = 1) -> None:
    found = output.count(text.encode())
    assert found >= count, f"expected '{text}' {count} times, and found it {found} times in: {output[:1000]!r}"


class Lab:
    def __init__(self, stack: contextlib.ExitStack, binary: str, settings: Mapping[str, object] | None = None) -> None:
        self.stack = stack
        self.platform = stack.enter_context(Platform(binary, SETTINGS | dict(settings or {})))
        self.binary, self.bootstrap, self.folder = self.platform.binary, self.platform.bootstrap, Path(self.platform.folder)
        self.site = Site(self.platform.node.port)
        self.other_clocks: list[Callable[[], float]] = []
        # Commands must find neither the user's profiles nor services on their default ports.
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder), "LC_ALL": "C.UTF-8"}
        self.registry = self.platform.start("registry")
        self.environment["HIGHWATER_REGISTRY_URL"] = self.registry.url

    def start(self, verb: str, *arguments: str) -> Service:
        settings = {"schema.registry.url": self.registry.url} if verb in ("rest", "console") else {}
        return self.platform.start(verb, settings, *arguments)

    @functools.cached_property
    def worker(self) -> Service:
        worker = self.platform.start("connect", cluster_settings("bench") | {"highwater.file.allowed.paths": self.folder, "heartbeat.interval.ms": None})
        self.environment["HIGHWATER_CONNECT_URL"] = worker.url
        return worker

    def routes(self, verb: str) -> list[str]:
        """From an instance of its own, because the log that lists them would slow the measured one."""
        service = self.start(verb, "--log-level", "debug")
        routes = [f"{route.method} {route.pattern}" for route in routes_of(verb, service, service)]
        service.stop()
        return routes

    def clock(self) -> float:
        """The CPU seconds of the servers, and of all commands that have ended."""
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        servers = (server.process for server in self.platform.processes if server.process.returncode is None)
        return ended.ru_utime + ended.ru_stime + sum(cpu_seconds(server.pid) for server in servers) + sum(clock() for clock in self.other_clocks)

    def settle(self) -> None:
        """Waits for what the servers do after they have responded. Besides, the kernel updates the clock of a running thread only at its ticks."""
        for _ in range(SETTLING_PAUSES):
            if not any(state == "R" for server in self.platform.processes if server.process.returncode is None for _, state in thread_states(server.process.pid)):
                return
            time.sleep(0.001)

    def seconds(self, action: Callable[[], object]) -> float:
        self.settle()
        before = self.clock()
        action()
        self.settle()
        return self.clock() - before

    def run(self, command: Sequence[object], data: bytes = b"", statuses: Sequence[int] = (0,)) -> bytes:
        done = subprocess.run(list(map(str, command)), input=data, capture_output=True, env=self.environment, timeout=5 * PATIENCE, check=False)
        assert done.returncode in statuses, f"{command} ended with {done.returncode}: {done.stdout[-1000:]!r} {done.stderr[-1000:]!r}"
        return done.stdout

    def printing(self, command: Callable[[], Sequence[object]], text: str, count: int = 1, statuses: Sequence[int] = (0,)) -> Work:
        """A command that prints the text at least that often. Making the command is not timed."""
        def work() -> float:
            words = command()
            return self.seconds(lambda: expect(self.run(words, statuses=statuses), text, count))

        return work

    def apache(self, class_name: str, *arguments: object) -> list[object]:
        return [*apache_tool(jars(), class_name), *arguments]

    def kcat(self, *arguments: object) -> list[object]:
        return ["kcat", "-b", self.bootstrap, *arguments]
