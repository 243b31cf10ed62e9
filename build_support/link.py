"""link COMMAND...: runs a link command in a build tree, with the objects in the order of their optimization.

The linker keeps the first copy of each template instance and inline function, and takes the members of archives in the order in
which they are needed. So an unoptimized copy could serve the produce path. A first run lists the objects, and a second one names them.
"""

import re
import subprocess
import sys
from collections.abc import Mapping, Sequence
from pathlib import Path

from build_support.targets import read_targets


def link(command: Sequence[str], levels: Mapping[str, str]) -> int:
    """`levels` has each target's optimization option."""

    def rank(path: str) -> int:
        level = levels[re.findall(r"CMakeFiles/([^/]+)\.dir/", path)[0]]
        return {"": 0, "-O0": 2}.get(level, 1)

    traced = subprocess.run([*command, "-Wl,--trace"], stdout=subprocess.PIPE, text=True, check=False)
    if traced.returncode != 0:
        return traced.returncode
    archives = {word for word in command if word.endswith(".a") and not word.startswith(("/", "-"))}
    objects = []
    for line in traced.stdout.splitlines():
        file, _, member = line.removesuffix(")").partition("(")
        if file in archives:
            objects.append(str(Path(file).parent / member))  # our archives are thin
        elif file.endswith(".o") and file in command:
            objects.append(file)
    ordered = sorted(objects, key=rank)
    if ordered == objects:
        return 0
    others = [word for word in command[1:] if word not in archives and word not in objects]
    return subprocess.run([command[0], *ordered, *others], check=False).returncode


if __name__ == "__main__":
    sys.exit(link(sys.argv[1:], {name: target.level for name, target in read_targets(Path()).items()}))
