"""The single brokers of the section `reads`. Each has one CPU, and the client has the other."""

import os
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress

from bench.broker.brokers import BROKER_CPU, Apache, Broker, Highwater
from bench.broker.table_run import Run, System
from bench.broker.windows import Window, observe
from tests.harness import servers
from tests.harness.security.certificates import RSA, Authority

SINGLE = "single"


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
        servers.wait_for_port(self.tls_port, self.server.process, 60)


class HighwaterWithTls(WithTls, Highwater):
    pass


class ApacheWithTls(WithTls, Apache):
    pass


def single(run: Run, system: System) -> WithTls:
    """Apache's variants share one broker, whose settings the caller applies. Delete the topics that you create."""

    @contextmanager
    def make(folder: str) -> Iterator[WithTls]:
        authority, rawgen = Authority(os.path.join(folder, "ca"), RSA), os.path.join(run.binaries, "rawgen")
        os.sync()  # the start is timed, and its syncs must not wait for earlier writes
        broker: WithTls = (ApacheWithTls(authority, run.jars, folder, "page-cache", rawgen) if system.is_apache
                           else HighwaterWithTls(authority, system.binaries, folder, system.settings.get("log.durability", "fsync"), rawgen))
        try:
            yield broker
        finally:
            broker.node.kill()

    return run.shared(SINGLE, "apache" if system.is_apache else system.title, make)


def observe_single(run: Run, broker: Broker, load: Callable[[], Window]) -> Window:
    return observe(load, [broker.pid], [other.pid for other in run.open.get(SINGLE, {}).values() if other is not broker])


def pin(broker: Broker, cpus: set[int]) -> None:
    for thread in os.listdir(f"/proc/{broker.pid}/task"):
        with suppress(ProcessLookupError):
            os.sched_setaffinity(int(thread), cpus)


def warm_single(run: Run, broker: Broker, loads: Sequence[Callable[[], list[Window]]]) -> None:
    """On all CPUs, so that the JIT compiler does not wait for the load."""
    pin(broker, os.sched_getaffinity(0))
    run.warm(loads)
    pin(broker, {int(BROKER_CPU)})
