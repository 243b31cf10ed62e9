"""No route of a service makes its memory grow with the requests, unless it creates a resource, and none does when memory has run out.

Files state the cgroup's limit and use. `SEED=n` runs another crowd.
"""

import os
import re
import time
import unittest
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.harness.faults.memory_limit import in_full_cgroup, state_memory_use
from tests.harness.faults.power_cut import is_available
from tests.harness.paths import BINARY
from tests.harness.services import Platform
from tests.harness.waiting import PATIENCE, until
from tests.platform.support.crowded_services import BROKER_SETTINGS, CrowdedServices
from tests.platform.support.route_crowd import Action, RouteCrowd

LIMIT = 256 << 20
SEED = int(os.environ.get("SEED", "1"))
TOLERATED_BYTES = 32  # for each request; a name has 200
# A route passes with the first round in which memory does not grow, so noise only costs further rounds. It fails if memory grows in all of them, also in
# those that end with an eviction of the caches, and is not released later either.
FIRST_ROUND, ROUNDS, ROUNDS_WITH_EVICTION = 4, (6, 12, 24), (48,) * 5
GROUP_SIZE = 4
EVICTIONS = b"highwater_memory_evictions_total"


class Meter:
    """The allocator's total of one service, and the pressure that it sees."""

    def __init__(self, crowd: RouteCrowd, cgroups: Path) -> None:
        self.crowd, self.cgroups, self.pressure = crowd, cgroups, 0

    def read(self, metric: bytes) -> int:
        assert self.crowd.call("GET", "/metrics") == 200
        return int(re.findall(rb"\n" + metric + rb" (\d+)", self.crowd.last_body)[0])

    def poll(self, metric: bytes) -> int:
        time.sleep(0.25)  # a scrape is costly for the service
        return self.read(metric)

    def allocated(self) -> int:
        return self.read(b"highwater_allocator_allocated_bytes")

    def press(self, pressure: int) -> None:
        if pressure == self.pressure:
            return
        self.pressure = pressure
        state_memory_use(self.cgroups, LIMIT * 89 // 100 if pressure else 1 << 20)
        until(PATIENCE, f"pressure {pressure}", lambda: self.poll(b"highwater_memory_pressure") == pressure)

    @contextmanager
    def exhausted(self) -> Iterator[None]:
        before = self.pressure
        self.press(5)
        try:
            yield
        finally:
            self.press(before)

    def allocated_after_eviction(self) -> int:
        with self.exhausted():
            before = self.read(EVICTIONS)
            until(PATIENCE, "an eviction", lambda: self.poll(EVICTIONS) > before)
            return self.allocated()

    def suspects(self, actions: list[Action]) -> Iterator[Action]:
        """Leaves out the groups of actions that pass their first round together, which saves most scrapes."""
        for start in range(0, len(actions), GROUP_SIZE):
            group = actions[start:start + GROUP_SIZE]
            for action in group * (1 if self.pressure else 2):  # the first requests open clients and add series
                action.run()
            before = self.allocated()
            for action in group * FIRST_ROUND:
                action.run()
            if self.allocated() >= before + FIRST_ROUND * TOLERATED_BYTES:
                yield from group

    def check(self, action: Action) -> None:
        for measure, rounds in ((self.allocated, ROUNDS), (self.allocated_after_eviction, ROUNDS_WITH_EVICTION)):
            after = measure()
            for repeats in rounds:
                for _ in range(repeats):
                    action.run()
                before, after = after, measure()
                if after < before + repeats * TOLERATED_BYTES:
                    return
        with self.exhausted():
            until(PATIENCE, f"the release of {(after - before) // repeats} bytes for each request",
                  lambda: self.allocated() < before + repeats * TOLERATED_BYTES)


@unittest.skipUnless(is_available(), "needs root and loop devices")
class RouteGrowth(unittest.TestCase):
    services: CrowdedServices

    @classmethod
    def setUpClass(cls) -> None:
        cls.services = CrowdedServices(cls.enterClassContext(Platform(BINARY, BROKER_SETTINGS)), cls.limited)

    @classmethod
    def cgroups(cls, name: str) -> Path:
        return Path(cls.services.platform.folder, f"cgroups-{name}")

    @classmethod
    def limited(cls, name: str, command: list[str]) -> list[str]:
        # The total would include the blocks in the threads' caches.
        return [*in_full_cgroup(cls.cgroups(name), LIMIT), "env", "MALLOC_CONF=tcache:false", *command]

    def check_service(self, name: str) -> None:
        crowd = self.enterContext(RouteCrowd(self.services, name, SEED))
        meter, actions = Meter(crowd, self.cgroups(name)), crowd.actions()
        for action in actions:
            if action.is_lasting:
                self.assertTrue(any(action.run() < 300 for _ in range(10)), f"no request of {action.name} was valid: {crowd.last_body[:500]!r}")
        for action in meter.suspects([action for action in actions if not action.is_lasting]):
            with self.subTest(action.name, pressure=0):
                meter.check(action)
        with meter.exhausted():
            for action in meter.suspects(actions):
                with self.subTest(action.name, pressure=5):
                    meter.check(action)

    def test_the_console(self) -> None:
        self.check_service("console")

    def test_connect(self) -> None:
        self.check_service("connect")

    def test_mirror_maker(self) -> None:
        self.check_service("mirror-maker")

    def test_the_registry(self) -> None:
        self.check_service("registry")

    def test_the_rest_proxy(self) -> None:
        self.check_service("rest")

    def test_the_sql_server(self) -> None:
        self.check_service("sql-server")


if __name__ == "__main__":
    unittest.main()
