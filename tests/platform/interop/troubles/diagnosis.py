"""`highwater status` and `highwater top`, with their defaults, name the culprit of each trouble, blame no other client, and report nothing without one."""

import json
import os
import random
import time
import unittest
from collections.abc import Callable
from contextlib import ExitStack

from tests.harness.cases.node_case import run
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE
from tests.platform.interop.troubles.scenario import Scenario

WINDOW = 30  # seconds that both commands look back


class Diagnosis(unittest.TestCase):
    scenario: Scenario

    @classmethod
    def setUpClass(cls) -> None:
        seed = int(os.environ.get("SEED") or random.randrange(1 << 30))
        print(f"SEED={seed}", flush=True)
        cls.scenario = Scenario(cls.enterClassContext(ExitStack()), BINARY, seed)

    def report(self, command: str) -> dict:
        done = run(command, "-b", self.scenario.servers, "--json")
        self.assertTrue(done.stdout, done.stderr)
        return json.loads(done.stdout)

    def findings(self) -> list[str]:
        status = self.report("status")
        return [json.dumps(each) for each in (*status["problems"], *status["advice"], *self.report("top")["findings"])]

    def watch(self, is_done: Callable[[list[str]], bool]) -> list[str]:
        """At a person's pace, since the commands are clients too."""
        deadline = time.monotonic() + PATIENCE
        while not is_done(found := self.findings()):
            self.assertLess(time.monotonic(), deadline, found)
            time.sleep(3)
        return found

    def setUp(self) -> None:
        self.watch(lambda found: not found)
        self.assertEqual([each.name for each in self.scenario.applications if not each.is_alive()], [])

    def check(self, trouble: str, *kinds: str) -> None:
        """Each of `kinds` must be reported with the culprit."""
        with self.scenario.planted(trouble) as words:
            begun = time.monotonic()
            found = self.watch(lambda found: all(any(all(word in text for word in (f'"{kind}"', *words)) for text in found) for kind in kinds))
        print(f"named after {time.monotonic() - begun:.0f} s:", *found, sep="\n  ", flush=True)
        self.assertEqual([name for name in self.scenario.names if name not in words and name in str(found)], [])

    def test_a_cluster_without_trouble(self) -> None:
        end = time.monotonic() + WINDOW
        self.assertEqual(self.watch(lambda found: bool(found) or time.monotonic() > end), [])
        self.assertLessEqual(set(self.scenario.names), {client["client_id"] for client in self.report("top")["clients"]})

    def test_a_flooding_client(self) -> None:
        self.check("flood", "flood")

    def test_a_producer_per_request(self) -> None:
        self.check("producer per request", "producer per request")

    def test_invalid_records(self) -> None:
        self.check("invalid records", "rejected writes")

    def test_a_slow_disk(self) -> None:
        self.check("slow disk", "slow disk", "slow_disks")

    def test_a_slow_follower(self) -> None:
        self.check("slow follower", "slow follower")

    def test_an_open_transaction(self) -> None:
        self.check("open transaction", "open_transaction")

    def test_a_member_that_keeps_leaving(self) -> None:
        self.check("leaving member", "leaving member")

    def test_a_hot_partition(self) -> None:
        self.check("hot partition", "hot partition")


if __name__ == "__main__":
    unittest.main()
