"""Prints the broker's tables of docs/performance.md as Markdown, from one run beside Apache Kafka. Progress goes to standard error.
Each line is printed when it is measured. A section that fails says so, the others still run, and the exit status is 1."""

import argparse
import contextlib
import glob
import importlib
import os
import platform
import shutil
import signal
import sys
import tempfile
import time
import traceback
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from types import ModuleType

from bench.broker.loaded_cluster import disk_rate, end_on_sigterm
from bench.broker.table_run import Run, progress

# Sections that share a server are neighbours, so that no other section runs beside its idle JVM.
SECTIONS = ("replicas", "disk", "broker", "reads", "scale")
REMOVERS = 16


def machine(run: Run) -> str:
    with open("/proc/cpuinfo", encoding="utf-8") as file:
        model = next((line.partition(":")[2].strip() for line in file if line.startswith("model name")), platform.machine())
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30
    text = f"Measured on {len(os.sched_getaffinity(0))} CPUs ({model}) with {memory:.0f} GiB and Linux {platform.release().partition('-')[0]}."
    if run.smoke:
        return f"{text}\n**A smoke run: the figures mean nothing.**"
    return f"{text}\nThe disk writes and syncs {disk_rate(run.root):.0f} MB/s."


@contextlib.contextmanager
def time_limit(seconds: float) -> Iterator[None]:
    def expire(*_: object) -> None:
        raise RuntimeError(f"the section took more than {seconds:.0f} s")

    signal.signal(signal.SIGALRM, expire)
    signal.alarm(int(seconds))
    try:
        yield
    finally:
        signal.alarm(0)


def remove_folder(folder: str) -> None:
    """With many threads, since a file system may wait for the disk to discard the blocks of each file."""
    with ThreadPoolExecutor(REMOVERS) as pool:
        pool.map(partial(shutil.rmtree, ignore_errors=True), glob.glob(os.path.join(glob.escape(folder), "data", "*")))
    shutil.rmtree(folder, ignore_errors=True)


def print_section(run: Run, section: ModuleType) -> None:
    print(f"\n### {section.TITLE}\n", flush=True)
    cpus = os.sched_getaffinity(0)
    run.folder = tempfile.mkdtemp(prefix=f"{section.__name__.rpartition('.')[2]}-", dir=run.root)
    try:
        with time_limit(2 * section.SECONDS * max(run.warm_factor, 1)), contextlib.closing(section.measure(run)) as lines:
            for line in lines:
                print(line, flush=True)
    finally:
        os.sched_setaffinity(0, cpus)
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
        progress(f"{name} took {time.monotonic() - began:.0f} s of {section.SECONDS}")
    return succeeded


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--bin", required=True, help="the folder of highwater and the benchmark programs")
    parser.add_argument("--jars", default="", help="Apache Kafka's jars; without them only Highwater is measured")
    parser.add_argument("--sections", nargs="+", choices=SECTIONS, default=SECTIONS)
    parser.add_argument("--folder", help="where the logs lie; the system's folder for temporary files without it")
    parser.add_argument("--warm-factor", type=float, default=1, help="multiplies the longest time for which a JVM is warmed up")
    parser.add_argument("--smoke", action="store_true", help="only checks that everything runs: small loads, short windows, no warm-up")
    arguments = parser.parse_args()
    if len(os.sched_getaffinity(0)) < 2 and list(arguments.sections) != ["scale"]:
        parser.error("broker and client need a CPU each")
    end_on_sigterm()
    with tempfile.TemporaryDirectory(prefix="highwater-table-", dir=arguments.folder) as root:
        run = Run(arguments.bin, arguments.jars, root, arguments.smoke, arguments.warm_factor)
        print(machine(run), flush=True)
        try:
            return 0 if print_sections(run, [name for name in SECTIONS if name in arguments.sections]) else 1
        finally:
            run.close_shared()


if __name__ == "__main__":
    sys.exit(main())
