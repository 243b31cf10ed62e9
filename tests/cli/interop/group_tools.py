"""Apache's kafka-consumer-groups and kafka-groups alone, which tools.py runs behind the other tools.

group_tools.py --binary PATH --jars DIR --classes DIR [--against apache] [--show]. `--against apache` holds two nodes of
Apache Kafka against each other, which shows that what differs by nature is taken out of the answers, and nothing else."""

import argparse
import os
import shutil
import sys
import tempfile
import time
from typing import Any

from tests.cli.interop import group_lines, group_scenario, tools


def run_alone(options: argparse.Namespace, folder: str) -> int:
    """How many lines are equal; RuntimeError when some are not."""
    files = os.path.join(folder, "files")
    os.makedirs(files)
    tools.write_files(files, group_lines.FILES)
    sides: list[Any] = []
    try:
        for name in ("apache", "apache-too" if options.against == "apache" else "highwater"):
            sides.append(tools.Side(name, folder, options))

        def work(side: Any) -> None:
            side.start()
            group_scenario.play(side)

        tools.at_once(sides, work)
    finally:
        for side in sides:
            side.close()
    if options.show:
        for line, (status, out, err) in sides[0].answers:
            print(f"$ {line}\n" + "\n".join([f"  {text}" for text in out] + [f"  ! {text}" for text in err] + [f"  = {status}"]))
    different, _ = tools.compare(sides[0].answers, sides[1].answers, False, sys.stdout)
    lines = len(sides[0].answers)
    if different:
        raise RuntimeError(f"{len(different)} of {lines} command lines were answered differently")
    return lines


def main() -> int:
    parser = argparse.ArgumentParser()
    parser.add_argument("--binary", default="")
    parser.add_argument("--jars", required=True)
    parser.add_argument("--classes", required=True)
    parser.add_argument("--against", choices=["apache", "highwater"], default="highwater")
    parser.add_argument("--show", action="store_true", help="print what Apache answered")
    options = parser.parse_args()
    folder = tempfile.mkdtemp(prefix="highwater-group-tools-")
    begun = time.monotonic()
    try:
        lines = run_alone(options, folder)
    except RuntimeError as problem:
        print(f"FAIL {problem}")
        return 1
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    print(f"ok   {lines} command lines of kafka-consumer-groups and kafka-groups equal, {time.monotonic() - begun:.0f} s")
    return 0


if __name__ == "__main__":
    sys.exit(main())
