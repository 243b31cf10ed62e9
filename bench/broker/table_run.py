"""What table.py gives each of its sections: the programs, a folder, servers that sections share, and the warm-up of a JVM.

A section is a module with
  TITLE     its heading
  SECONDS   what it takes, with its warm-up; it is ended after twice that
  SHARES    the names of what it takes from `Run.shared`, such as SINGLE; each is closed after the last section that names it
  measure(run) -> Iterator[str]   lines of Markdown: the method, then the table"""

import os
import sys
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager
from typing import Any, TypeVar

from bench.broker.brokers import JIT_SHARE_MAX, Apache, Broker, Highwater, compiler_cpu_ns, process_cpu_ns
from bench.broker.loaded_cluster import LoadedCluster
from tests.harness import servers
from tests.harness.security.certificates import RSA, Authority

SINGLE, CLUSTER = "single", "cluster"
NAMES = {"highwater": "Highwater", "apache": "Apache Kafka"}
SMOKE_SECONDS = 0.3
JIT_SPAN_SECONDS = 8

Shared = TypeVar("Shared")


class WithTls(Broker):
    """Has a listener with TLS 1.3 and AES-128-GCM beside the plain one."""

    def __init__(self, authority: Authority, *arguments: str) -> None:
        self.authority, self.tls_port = authority, int(servers.free_port())
        super().__init__(*arguments)

    def prepare(self) -> None:
        listeners = f"PLAINTEXT://127.0.0.1:{self.port},SSL://127.0.0.1:{self.tls_port}"
        self.node.add_settings({
            "listeners": f"{listeners},CONTROLLER://127.0.0.1:{self.controller_port}",
            "advertised.listeners": listeners,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            "ssl.cipher.suites": "TLS_AES_128_GCM_SHA256",
            **self.authority.pem_settings(self.authority.issue("/CN=broker")),
        })
        super().prepare()

    def start(self) -> None:
        super().start()
        self.mib_after_start = float(self.memory("VmRSS"))
        servers.wait_for_port(self.tls_port, self.server.process, 60)


class HighwaterWithTls(WithTls, Highwater):
    pass


class ApacheWithTls(WithTls, Apache):
    pass


class JitMeter:
    """Sums up, over all blocks `with meter:`, the CPU time of these JVMs and that of their compiler threads."""

    def __init__(self, pids: Iterable[int]) -> None:
        self.pids, self.compiler, self.total = list(pids), 0, 0

    def __enter__(self) -> "JitMeter":
        self.add(-1)
        return self

    def __exit__(self, *_: object) -> None:
        self.add(1)

    def add(self, sign: int) -> None:
        self.compiler += sign * sum(map(compiler_cpu_ns, self.pids))
        self.total += sign * sum(map(process_cpu_ns, self.pids))

    @property
    def share(self) -> float:
        return max(self.compiler, 0) / self.total if self.total else 0.0

    def sentence(self) -> str:
        verdict = "" if self.share <= JIT_SHARE_MAX else ", so it was not fully warm"
        return f"While it was measured, Apache's JIT compiler took {self.share * 100:.0f} % of its CPU time{verdict}."


class Run:
    def __init__(self, binaries: str, jars: str, root: str, smoke: bool, warm_factor: float) -> None:
        self.binaries, self.jars, self.root = os.path.abspath(binaries), jars, root
        self.smoke, self.warm_factor = smoke, warm_factor
        self.apache = servers.Apache(jars, ".") if jars else None  # for Java clients
        self.kinds = ["highwater", "apache"] if jars else ["highwater"]
        self.folder = root  # table.py gives each section an empty one
        self.stacks: dict[str, ExitStack] = {}
        self.open: dict[str, dict[str, Any]] = {}

    def seconds(self, full: float) -> float:
        """The length of a window."""
        return min(full, SMOKE_SECONDS) if self.smoke else full

    def shared(self, name: str, kind: str, make: Callable[[str], AbstractContextManager[Shared]]) -> Shared:
        """The first call enters `make(folder)`, and later ones get the same result, also in other sections."""
        of_name = self.open.setdefault(name, {})
        if kind not in of_name:
            folder = os.path.join(self.root, f"shared-{name}-{kind}-{time.monotonic_ns()}")
            os.makedirs(folder)
            of_name[kind] = self.stacks.setdefault(name, ExitStack()).enter_context(make(folder))
        found: Shared = of_name[kind]
        return found

    def close_shared(self, keep: Iterable[str] = ()) -> None:
        with ExitStack() as closing:
            for name in set(self.stacks) - set(keep):
                del self.open[name]
                closing.push(self.stacks.pop(name))

    def single(self, kind: str) -> WithTls:
        """One node on brokers.BROKER_CPU with its default durability. Delete the topics that you create."""

        @contextmanager
        def make(folder: str) -> Iterator[WithTls]:
            authority, rawgen = Authority(os.path.join(folder, "ca"), RSA), os.path.join(self.binaries, "rawgen")
            broker: WithTls = (ApacheWithTls(authority, self.jars, folder, "page-cache", rawgen) if kind == "apache"
                               else HighwaterWithTls(authority, self.binaries, folder, "fsync", rawgen))
            try:
                yield broker
            finally:
                broker.node.kill()

        return self.shared(SINGLE, kind, make)

    def cluster(self, kind: str) -> LoadedCluster:
        """A controller and three brokers with their defaults. Delete the topics that you create."""
        return self.shared(CLUSTER, kind, lambda folder: LoadedCluster(kind, folder, self.binaries, self.apache))

    def warm(self, pids: Iterable[int], load: Callable[[], object], most_seconds: float) -> None:
        """Repeats `load` until the JIT compilers of these JVMs are nearly idle, or the time is over."""
        pids, began = list(pids), time.monotonic()
        end = began + (0 if self.smoke else most_seconds * self.warm_factor)
        while time.monotonic() < end:
            span_end = min(end, time.monotonic() + JIT_SPAN_SECONDS)
            with JitMeter(pids) as meter:
                load()
                while time.monotonic() < span_end:
                    load()
            progress(f"warm-up, {time.monotonic() - began:.0f} s: the JIT compiler takes {meter.share:.1%}")
            if meter.share <= JIT_SHARE_MAX:
                return


def progress(text: str) -> None:
    """Standard output is for the Markdown only."""
    print(f"  [{text}]", file=sys.stderr, flush=True)


def row(*cells: object) -> str:
    return "| " + " | ".join(map(str, cells)) + " |"


def head(*cells: str) -> str:
    """With the empty line that Markdown needs before a table."""
    return f"\n{row(*cells)}\n|{'---|' * len(cells)}"
