"""unity_files FOLDER: writes the unity files for the requests in FOLDER/sources.txt, and lists them in FOLDER/units.txt.

Every build begins with this, so it reads only the targets in which a file has changed.
"""

import functools
import os
import pickle
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from build_support import unity

ROOT = Path(__file__).absolute().parents[1]
INCLUDE_FOLDERS = [str(ROOT / name) for name in ("src", "sim", "include", "")]

Plan = tuple[list[str], dict[str, int]]  # the names of the unity files, and the change time of each file that they depend on


class Request(NamedTuple):
    name: str
    lines_max: int  # of a unit with several sources
    precompiled: list[str]  # headers, with their quotes or angle brackets
    sources: list[str]


def read_requests(folder: Path) -> list[Request]:
    rows = [line.split(";") for line in (folder / "sources.txt").read_text().splitlines()]
    return [Request(name, int(size), precompiled.split(), sources) for name, size, precompiled, *sources in rows]


@functools.cache
def changed_ns(path: str) -> int:
    try:
        return os.stat(path).st_ctime_ns
    except FileNotFoundError:
        return 0


@functools.cache
def shared_reader() -> unity.Reader:
    return unity.Reader(INCLUDE_FOLDERS)


def write_units(folder: Path, request: Request) -> Plan:
    reader = shared_reader()
    direct = {header for name in request.precompiled if (header := reader.find(__file__, name))}
    precompiled = direct.union(*map(reader.headers, direct))
    sources = sorted(filter(changed_ns, request.sources))  # CMake learns of a deleted source only after this
    names = []
    for number, group in enumerate(unity.join(reader, sources, request.lines_max)):
        names.append(f"{request.name}_{number}.cc")
        unity.write(str(folder / names[-1]), unity.unity_text(reader, group, str(folder), precompiled))
    inputs = precompiled.union(request.sources, [__file__, unity.__file__], *map(reader.headers, sources))
    return names, {sys.intern(path): changed_ns(path) for path in inputs}


def update(folder: Path, requests: Sequence[Request]) -> dict[str, list[str]]:
    """Returns the unity files of each request."""
    cache = folder / "plans.pickle"
    known: dict[str, tuple[object, Plan]]
    try:
        known = pickle.loads(cache.read_bytes())
    except (OSError, EOFError, pickle.UnpicklingError):
        known = {}

    def is_current(request: Request) -> bool:
        earlier, (_, inputs) = known.get(request.name, (None, ([], {})))
        return earlier == request and all(changed_ns(path) == time for path, time in inputs.items())

    if stale := [request for request in requests if not is_current(request)]:
        write = functools.partial(write_units, folder)
        if sum(len(request.sources) for request in stale) < 500:
            plans = list(map(write, stale))
        else:
            from multiprocessing import Pool  # its import takes longer than a run without changes

            with Pool(min(4, len(os.sched_getaffinity(0)))) as pool:
                plans = pool.map(write, stale)
        known.update({request.name: (tuple(request), plan) for request, plan in zip(stale, plans)})
        cache.write_bytes(pickle.dumps(known))
    return {request.name: known[request.name][1][0] for request in requests}


def main() -> None:
    folder = Path(sys.argv[1])
    units = update(folder, read_requests(folder))
    unity.write(str(folder / "units.txt"), "".join(f"{target} {' '.join(names)}\n" for target, names in units.items()))


if __name__ == "__main__":
    main()
