"""Prints the broker's tables of docs/performance.md as Markdown, from a comparison with Apache Kafka. Progress goes to standard error.
One system is under load at a time. With the defaults, this takes about half an hour. One load alone:

  --loads zstd=5 --systems highwater --rounds 1

A section that fails says so, the others still run, and the exit status is 1."""

import argparse
import contextlib
import importlib
import os
import platform
import shutil
import subprocess
import sys
import tempfile
import time
import traceback
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from types import ModuleType

from bench.broker.chart import draw
from bench.broker.clients import CLIENT_NAMES, RAW
from bench.broker.disk_floors import measure_floors
from bench.broker.loaded_cluster import end_on_sigterm
from bench.broker.loads.catalog import LOADS
from bench.broker.table_run import APACHE, SYSTEM_NAMES, Run, progress
from bench.broker.windows import LEGEND, RUNS_MIN, spread
from tests.harness.faults.power_cut import unmount

PUBLISHED = ("node", "replicas", "broker", "disk", "scale")
SECTIONS = (*PUBLISHED, "links", "reads")
REMOVERS, FLOOR_SECONDS = 64, 0.5


def disk_sentence(run: Run) -> str:
    floors = [run.stored([], ("floors", number), partial(measure_floors, run.root, FLOOR_SECONDS)) for number in range(RUNS_MIN)]
    return ("The disk appends {append_mb_per_s} MB/s durably, and a durable overwrite of 8 KiB takes {overwrite_ms} ms."
            .format_map({name: spread([one[name] for one in floors]) for name in floors[0]}))


def introduction(run: Run) -> str:
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        model = next((line.partition(":")[2].strip() for line in file if line.startswith("model name")), platform.machine())
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    lines = [f"Measured on {len(os.sched_getaffinity(0))} CPUs ({model}) with {memory:.0f} GiB and Linux {platform.release().partition('-')[0]}."]
    if run.options.xfs:
        lines.append("The logs lie on XFS, on a loop device.")
    if run.smoke:
        lines.append("**A smoke run: the figures mean nothing.**")
    elif not run.loads:
        lines.append(disk_sentence(run))
    if run.available(APACHE):
        lines.append(f"Apache is warmed up on the same loads, for up to about {run.options.warm_seconds:g} s. \"Flushing\" is `log.flush.interval.messages=1`.")
    return "\n".join([*lines, "", LEGEND])


@contextlib.contextmanager
def on_xfs(folder: str, gib: int) -> Iterator[str]:
    """The image is written once, so that the file system below it allocates nothing later, and it bypasses that one's page cache."""
    image, mounted = os.path.join(folder, "xfs.img"), os.path.join(folder, "xfs")
    call = partial(subprocess.run, check=True, capture_output=True, text=True)
    os.mkdir(mounted)
    call(["dd", "if=/dev/zero", f"of={image}", "bs=8M", f"count={gib * 128}", "oflag=direct"])
    call(["mkfs.xfs", "-K", image])
    with contextlib.ExitStack() as stack:
        device = call(["losetup", "--find", "--show", "--direct-io=on", image]).stdout.strip()
        stack.callback(call, ["losetup", "--detach", device])
        call(["mount", device, mounted])
        stack.callback(unmount, mounted)
        yield mounted


def remove_folder(folder: str) -> None:
    """With many threads, since a file system may wait for the disk to discard the blocks of each file."""
    with ThreadPoolExecutor(REMOVERS) as pool:
        for parent, children, _ in os.walk(folder):
            if os.path.basename(parent) == "data":
                pool.map(partial(shutil.rmtree, ignore_errors=True), [os.path.join(parent, child) for child in children])
                children.clear()
    shutil.rmtree(folder, ignore_errors=True)


def print_section(run: Run, section: ModuleType) -> None:
    print(f"\n### {section.TITLE}\n", flush=True)
    run.repeat_seconds = run.options.repeat_seconds
    run.folder = tempfile.mkdtemp(prefix=f"{section.__name__.rpartition('.')[2]}-", dir=run.root)
    try:
        with contextlib.closing(section.measure(run)) as lines:
            for line in lines:
                print(line, flush=True)
    finally:
        remove_folder(run.folder)


def report_failure(name: str, problem: Exception) -> None:
    traceback.print_exception(problem)
    print(f"\n**The section `{name}` FAILED:** {(str(problem) or repr(problem)).splitlines()[0]}", flush=True)


def print_sections(run: Run, names: list[str]) -> bool:
    """Whether all succeeded."""
    sections = {}
    for name in names:
        try:
            sections[name] = importlib.import_module(f"bench.broker.table_{name}")
        except Exception as problem:
            report_failure(name, problem)
    succeeded = len(sections) == len(names)
    while sections:
        name = next(iter(sections))
        section, began = sections.pop(name), time.monotonic()
        try:
            print_section(run, section)
            run.close_shared(keep=[shared for later in sections.values() for shared in later.SHARES])
        except Exception as problem:
            succeeded = False
            report_failure(name, problem)
            run.close_shared()  # their state is unknown
        os.sync()  # the next section must not pay for this one's write-back
        progress(f"{name} took {time.monotonic() - began:.0f} s")
    return succeeded


def selected_load(word: str) -> tuple[str, float | None]:
    name, _, seconds = word.partition("=")
    if not any(load.name == name for loads in LOADS.values() for load in loads):
        raise argparse.ArgumentTypeError(f"there is no load {name}; --help lists them")
    return name, float(seconds) if seconds else None


def list_of_loads() -> str:
    return "\n\n".join(f"loads of the section {section} (* only with --loads):"
                       + "".join(f"\n  {one.name + '*' * (not one.table):23}{one.description} ({one.clients[0]}, {one.seconds:g} s)" for one in loads)
                       for section, loads in LOADS.items())


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, epilog=list_of_loads(), formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--bin", required=True, help="the folder of highwater and the benchmark programs")
    parser.add_argument("--jars", default="", help="Apache Kafka's jars; without them only Highwater is measured")
    parser.add_argument("--sections", nargs="+", choices=SECTIONS, default=[], help=f"by default {', '.join(PUBLISHED)}")
    parser.add_argument("--loads", nargs="+", type=selected_load, default=[], metavar="LOAD[=SECONDS]", help="only these of the loads below")
    parser.add_argument("--systems", nargs="+", choices=SYSTEM_NAMES, metavar="SYSTEM", help=f"only these of: {', '.join(SYSTEM_NAMES)}")
    parser.add_argument("--clients", nargs="+", choices=(*CLIENT_NAMES, RAW), help="instead of each load's usual client. The raw one repeats a prepared batch")
    parser.add_argument("--set", nargs="+", default=[], metavar="KEY=VALUE", help="further settings of the brokers under the loads below")
    parser.add_argument("--broker-bin", help="the folder of highwater, if it is not --bin")
    parser.add_argument("--folder", help="where the logs lie; the system's folder for temporary files without it")
    parser.add_argument("--xfs", type=int, metavar="GIB", help="put the logs on XFS without `discard`, in an image of that size in the folder; needs root")
    parser.add_argument("--earlier", help="the folder of an earlier highwater, which is measured too")
    parser.add_argument("--rounds", type=int, default=3, help="the undisturbed runs of each system on each load")
    parser.add_argument("--repeat-seconds", type=float, default=60, help="the most time of each section in runs that replace disturbed ones")
    parser.add_argument("--variant-rounds", type=int, help="fewer runs for the variants: other settings, disks without a cache, Apache on cloud disks")
    parser.add_argument("--skip", nargs="+", default=[], metavar="TITLE", help="variants that are not measured")
    parser.add_argument("--seconds", type=float, help="of a run; by default the load's own, or 2")
    parser.add_argument("--records-per-second", type=int, default=1000, help="the rate of the load `light`")
    parser.add_argument("--warm-seconds", type=float, default=170, help="no further load of a JVM's warm-up begins after this time")
    parser.add_argument("--results", help="a file that gets every run's figures as JSON. What it holds for the same programs and options is not measured again")
    parser.add_argument("--chart", metavar="SVG", help="draws the write loads of all four systems into this file")
    parser.add_argument("--smoke", action="store_true", help="only checks that everything runs: small loads, short windows, no warm-up")
    arguments = parser.parse_args()
    arguments.sections += [section for section, loads in LOADS.items() if any(load.name in dict(arguments.loads) for load in loads)]
    arguments.sections = arguments.sections or PUBLISHED
    if len(os.sched_getaffinity(0)) < 2 and list(arguments.sections) != ["scale"]:
        parser.error("broker and client need a CPU each")
    return arguments


def main() -> int:
    arguments = parse()
    end_on_sigterm()
    with contextlib.ExitStack() as stack:
        root = stack.enter_context(tempfile.TemporaryDirectory(prefix="highwater-table-", dir=arguments.folder))
        run = Run(arguments, stack.enter_context(on_xfs(root, arguments.xfs)) if arguments.xfs else root)
        print(introduction(run), flush=True)
        try:
            succeeded = print_sections(run, [name for name in SECTIONS if name in arguments.sections])
        finally:
            run.close_shared()
    if arguments.chart:
        if not run.charted:
            sys.exit(f"{arguments.chart} is not drawn, since no write load ran on all four systems")
        with open(arguments.chart, "w", encoding="utf-8") as file:
            print(*draw(run.charted), sep="\n", file=file)
    return 0 if succeeded else 1


if __name__ == "__main__":
    sys.exit(main())
