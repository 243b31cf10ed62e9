"""Runs loads on nodes whose cgroups enforce a memory limit. A crowd fails if a node ends, a leader is deposed, a producer is disconnected,
clients make no progress, or an acknowledged record does not read back. Each prints the highest resident memory of a node, and the median and
the longest wait of another client's small writes. Without --only, --seed and --seeds, it runs all loads and 30 seeds. Needs root, FUSE, a loop
device, 16 GB of disk and 20,000 file descriptors."""

import argparse
import resource
import shutil
import sys
import tempfile
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

from tests.broker.hosts.memory_limit.abandoned import ABANDONED, request_crowd
from tests.broker.hosts.memory_limit.applications import applications
from tests.broker.hosts.memory_limit.bursts import BURSTS
from tests.broker.hosts.memory_limit.busy_services import BUSY_SERVICES
from tests.broker.hosts.memory_limit.examples import EXAMPLES
from tests.broker.hosts.memory_limit.options import Options
from tests.broker.hosts.memory_limit.platform_load import platform
from tests.broker.hosts.memory_limit.routes import route_crowd
from tests.broker.hosts.memory_limit.seeded import plan_of, seeded_crowd
from tests.broker.hosts.memory_limit.starts_and_listings import burst, start
from tests.harness.paths import BINARY, ROOT


def client_crowd(options: Options, seed: int) -> str:
    print(f"     clients-{seed}: {plan_of(seed)}", flush=True)
    return seeded_crowd(options, plan=plan_of(seed), seed=seed)


Load = Callable[[Options], str]
LOADS: dict[str, Load] = {
    "160-partitions": partial(start, partitions=160),
    "1600-partitions": partial(start, partitions=1600),
    "3000-topics-1500-clients": partial(burst, topics=3000, clients=1500),
    "3000-topics-15000-clients": partial(burst, topics=3000, clients=15_000),
    "30000-topics-1500-clients": partial(burst, topics=30_000, clients=1500),
    **EXAMPLES,
    **ABANDONED,
    **BURSTS,
    **BUSY_SERVICES,
    "applications": applications,
    "platform": platform,
}
CROWDS: dict[str, Callable[..., str]] = {"clients": client_crowd, "requests": request_crowd, "routes": route_crowd}
KEPT_LOGS = ROOT / "build/memory-limit"


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="make memory-limit OPTIONS=...", description=__doc__)
    parser.add_argument("--only", action="append", default=[], choices=[*LOADS, "examples"], metavar="LOAD",
                        help=f"one of {', '.join(LOADS)}; or `examples` for those from {next(iter(EXAMPLES))} to {list(EXAMPLES)[-1]}")
    parser.add_argument("--seed", action="append", default=[], type=int, help="the crowd of this seed")
    parser.add_argument("--seeds", type=int, default=0, metavar="N", help="the crowds of the seeds 1 to N")
    parser.add_argument("--crowd", action="append", choices=CROWDS, help="the kind of crowd for those seeds; the default is every kind")
    parser.add_argument("--factor", type=float, default=1, help="multiplies the number of clients")
    parser.add_argument("--limit-mib", type=int, help="replaces the limit of each load")
    parser.add_argument("--binary", default=BINARY, help="the `highwater` program")
    given = parser.parse_args()
    if not (given.only or given.seed or given.seeds):
        given.only, given.seeds = list(LOADS), 30
    return given


def keep_logs(folder: str, name: str) -> Path:
    kept = KEPT_LOGS / name
    shutil.rmtree(kept, ignore_errors=True)
    kept.mkdir(parents=True)
    for log in Path(folder).glob("*/log"):
        shutil.copy(log, kept / f"{log.parent.name}.log")
    return kept


def passes(name: str, load: Load, given: argparse.Namespace) -> bool:
    began = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="highwater-memory-") as folder:
        try:
            figures = load(Options(folder, given.binary, given.limit_mib, given.factor))
        except (AssertionError, OSError, RuntimeError) as problem:
            print(f"FAIL {name} ({time.monotonic() - began:.0f} s): {problem}; the logs are in {keep_logs(folder, name)}", flush=True)
            return False
    print(f"ok   {name} ({time.monotonic() - began:.0f} s): {figures}", flush=True)
    return True


def main() -> int:
    given = parse()
    descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (descriptors, descriptors))
    names = [name for chosen in given.only for name in (EXAMPLES if chosen == "examples" else [chosen])]
    results = [passes(name, LOADS[name], given) for name in names]
    for seed in [*given.seed, *range(1, given.seeds + 1)]:
        results += [passes(f"{kind}-{seed}", partial(CROWDS[kind], seed=seed), given) for kind in given.crowd or CROWDS]
    print(f"{sum(results)} of {len(results)} passed")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())
