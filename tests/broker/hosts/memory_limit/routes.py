"""A seeded crowd on every route of one service, with large bodies, until the service refuses. Its broker and the services that it calls have no limit."""

import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path

from tests.broker.hosts.memory_limit.options import MIB, Options
from tests.harness.faults.memory_limit import EnforcedLimit
from tests.harness.services import Platform, Service
from tests.platform.support.crowded_services import BROKER_SETTINGS, KNOWN, SERVERS, CrowdedServices
from tests.platform.support.route_crowd import REFUSALS, Action, RouteCrowd

CLIENTS = 4
REFUSALS_WANTED = 20  # by each client
LASTING_CALLS_MAX = 800  # by each client; sessions have a bound of their own, and may never fill the memory
WELL_BEHAVED = {"registry": ("POST", f"/subjects/{KNOWN}/versions", {"schema": '"string"'}), "rest": ("POST", f"/topics/{KNOWN}", {"records": [{"value": "eA=="}]}),
                "connect": ("GET", f"/connectors/{KNOWN}/status", None), "sql-server": ("POST", "/ksql", {"ksql": f"DESCRIBE {KNOWN};"}),
                "console": ("GET", f"/api/topics/{KNOWN}", None), "mirror-maker": ("GET", "/status", None)}


def served_in(server: Service, name: str) -> float:
    """The seconds until the well-behaved client has its answer."""
    began = time.monotonic()
    while (response := server.request(*WELL_BEHAVED[name])).status in REFUSALS and time.monotonic() - began < 60:
        time.sleep(0.1)
    assert response.status == 200, f"a well-behaved client of {name} got {response}"
    return time.monotonic() - began


def heap_mib(server: Service) -> int:
    """Without the pages of the program, which the kernel can reclaim."""
    return int(Path(f"/proc/{server.process.pid}/status").read_text().split("RssAnon:")[1].split()[0]) >> 10


def watch(server: Service, name: str, has_ended: threading.Event) -> str:
    longest, peak = served_in(server, name), 0
    while not has_ended.wait(0.05):
        longest, peak = max(longest, served_in(server, name)), max(peak, heap_mib(server))
    return f"{max(peak, heap_mib(server))} MiB, longest wait {longest * 1000:.0f} ms"


def fill(services: CrowdedServices, name: str, seed: int, text_bytes: int, share: slice) -> int:
    """Creates state until that is refused, and calls its share of the routes before and after. Returns the number of refusals."""
    with RouteCrowd(services, name, seed, text_bytes) as crowd:
        def is_refused(action: Action) -> bool:
            return action.run() in REFUSALS and b"short of memory" in crowd.last_body

        actions = crowd.actions()
        own = sorted(actions, key=lambda action: action.name)[share]
        # Most of the registry's other changes are small, and each costs a transaction.
        lasting = [action for action in actions if action.is_lasting for _ in range(30 if action.name.endswith("/versions") else 1)]
        refusals = sum(map(is_refused, own))
        for _ in range(LASTING_CALLS_MAX if lasting else 0):
            refusals += is_refused(crowd.random.choice(lasting))
            if refusals >= REFUSALS_WANTED:
                break
        return refusals + sum(map(is_refused, own))


def route_crowd(options: Options, seed: int) -> str:
    """Consecutive seeds take the services in turn."""
    draw = random.Random(seed)
    name, limit_bytes, text_bytes = SERVERS[seed % len(SERVERS)], options.limit(draw.choice((96, 128))), draw.choice((200_000, 400_000))
    clients = options.clients(CLIENTS)
    with closing(EnforcedLimit(limit_bytes)) as limit, Platform(options.binary, BROKER_SETTINGS) as platform:
        services = CrowdedServices(platform, lambda other, command: limit.around(command) if other == name else command)
        server, has_ended = services.start(name), threading.Event()
        try:
            with ThreadPoolExecutor(len(clients) + 1) as pool:
                figures = pool.submit(watch, server, name, has_ended)
                try:
                    refusals = sum(pool.map(lambda client: fill(services, name, seed * 1000 + client, text_bytes, slice(client, None, len(clients))), clients))
                finally:
                    has_ended.set()
            pressure = server.metrics()["highwater_memory_pressure"]
            server.kill()
            server.start()
            if name != "mirror-maker":
                server.wait_ready()
            served_in(server, name)
            return f"{name} in {limit_bytes // MIB} MiB: {figures.result()}, pressure {pressure:.0f}, {refusals} refusals; {heap_mib(server)} MiB after a kill"
        finally:
            server.kill()
            assert limit.kills() == 0, f"the kernel has killed {name} for its memory"
