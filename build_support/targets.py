"""The libraries and programs of a build tree, as highwater_write_targets in cmake/modules.cmake lists them."""

from pathlib import Path
from typing import NamedTuple


class Target(NamedTuple):
    archive: str | None  # of a static library, relative to the tree
    level: str  # its optimization option, if that is not the preset's
    sources: list[str]
    links: list[str]  # targets, libraries and linker options


def read_targets(build: Path) -> dict[str, Target]:
    targets = {}
    for line in (build / "targets.txt").read_text().splitlines():
        name, kind, folder, level, sources, links = line.split("\t")
        archive = f"{folder}/lib{name}.a" if kind == "STATIC_LIBRARY" else None
        targets[name] = Target(archive, level, sources.split(";") if sources else [], links.split(";") if links else [])
    return targets
