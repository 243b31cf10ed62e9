"""Which steps follow each other. It depends only on the seed; how many of them fit into a period depends on the machine.

A restart hides a leak. So in the late period, only one member of each kind is ever ended, and none of a kind that has only one."""

import random
from typing import NamedTuple

from tests.platform.soak.level import SHORTEST_HALF_SECONDS

WARM_UP_SECONDS = 480  # for so long after its start, the memory of a node or a SQL server rises steeply


class Step(NamedTuple):
    action: str
    member: str = ""
    seconds: int = 0

    def __str__(self):
        return " ".join(filter(None, (self.action, self.member, self.seconds and f"for {self.seconds} s")))


def early_seconds(seconds):
    """In a run that is judged, the processes that outlive the early period have warmed up when the second half begins."""
    return seconds / 2 - WARM_UP_SECONDS if seconds / 2 >= SHORTEST_HALF_SECONDS else 0.4 * seconds


def mortal_members(seed, kinds):
    """Those that the late period may end. `kinds` has the names of each kind's members."""
    chance = random.Random(f"mortal {seed}")
    return [chance.choice(names) for names in kinds.values() if len(names) > 1]


def shuffled_forever(chance, items):
    """Each item comes once before any comes again."""
    while True:
        yield from chance.sample(items, len(items))


def steps(seed, kinds, is_late):
    """Without end. Every other step is a change of guests."""
    chance = random.Random(f"steps {seed} {is_late}")
    everyone = [name for names in kinds.values() for name in names]
    mortal = mortal_members(seed, kinds) if is_late else everyone
    victims = {"kill": mortal, "restart": mortal, "pause": everyone, "kill node": [name for name in kinds["node"] if name in mortal], "pause node": kinds["node"]}
    victims = {action: shuffled_forever(chance, names) for action, names in victims.items()}
    actions = ["kill", "kill", "kill", "kill node", "pause", "pause", "pause node", "restart", "renew certificates", "verify", "stop database", "kill store"]
    for action in shuffled_forever(chance, actions if is_late else [*actions, "rolling restart"]):
        if action in victims:
            yield Step(action.removesuffix(" node"), next(victims[action]), chance.randint(1, 20))
        else:
            yield Step(action, seconds=chance.randint(5, 20) if action in ("stop database", "kill store") else 0)
        yield Step("change guests")
