"""`make test`: builds what the tests need in the release tree, and runs each as soon as its programs exist."""

import argparse
import fcntl
import os
import subprocess
import sys
import textwrap
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from difflib import get_close_matches
from pathlib import Path

from build_support import quick_edit
from build_support.testing.costs import Cost, default_cost, read_costs, write_costs
from build_support.testing.report import Report
from build_support.testing.scheduler import Job, Queue, run_queue
from build_support.testing.selection import SERVICES, Stage, Test, read_tests, select, stages

ROOT = Path(__file__).resolve().parents[2]
LOGS = "test-logs"


def build_job(tree: Path, number: int, stage: Stage) -> Job:
    title = f"build {stage.targets[0]}" if len(stage.targets) == 1 else f"build {len(stage.targets)} test programs"
    phase = ["bash", "-c", 'source build_support/gate/phases.sh; phase "$@"', "bash", title]
    return Job(title, [*phase, "nice", "-n", "10", "build_support/build.sh", tree.name, *stage.targets], tree / LOGS / f"build-{number}.log")


def test_jobs(tree: Path, plan: Sequence[Stage]) -> list[Job]:
    """highwater_test in tests.cmake writes the commands."""
    rows = (line.split("\t") for line in (tree / "test_commands.txt").read_text().splitlines())
    declared, costs, jobs = {name: fields for name, *fields in rows}, read_costs(), []
    for number, stage in enumerate(plan, 1):
        for test in stage.tests:
            timeout, serial, folder, *command = declared[test.name]
            jobs.append(Job(test.name, command, tree / LOGS / f"{test.name}.log", folder, float(timeout), costs.get(test.name, default_cost(test)),
                            builds_needed=number if test.needs and stage.targets else 0, is_serial=serial == "TRUE"))
    return jobs


def component_programs(tree: Path, component: str) -> Path:
    """Puts `highwater` and its other names beside the component's highwater-services, since it runs the one in its own folder."""
    folder = tree / "components" / component
    folder.mkdir(parents=True, exist_ok=True)
    for program in (tree / "bin").iterdir():
        if program.resolve().name == "highwater":
            (folder / program.name).unlink(missing_ok=True)
            os.link(program, folder / program.name, follow_symlinks=False)
    return folder


@contextmanager
def only_run_in_tree(tree: Path) -> Iterator[None]:
    """Two runs would overwrite each other's logs."""
    with open(tree / "tests.lock", "w", encoding="utf-8") as lock:
        try:
            fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            print("waiting for another `make test` in this tree", flush=True)
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def shares_the_machine() -> bool:
    """HIGHWATER_HALF_LOAD is 1, or names a file that exists for as long as the other work runs."""
    value = os.environ.get("HIGHWATER_HALF_LOAD", "")
    return value == "1" or os.path.exists(value)


def run_plan(tree: Path, plan: Sequence[Stage], jobs: Sequence[Job], half_load: bool, product: Path | None) -> Report:
    tests = [test for stage in plan for test in stage.tests]
    builds = [build_job(tree, number, stage) for number, stage in enumerate(plan, 1) if stage.targets]
    queue = Queue(builds, jobs, int(os.environ.get("JOBS") or len(os.sched_getaffinity(0))), lambda: half_load or shares_the_machine())
    report = Report(queue, {test.name: test.component for test in tests})
    is_one_component = not product and "highwater" in plan[0].targets and not any(SERVICES in stage.targets for stage in plan)
    os.environ["HIGHWATER_COMPONENT_BIN"] = str(product or "")
    (tree / LOGS).mkdir(exist_ok=True)
    for result in run_queue(queue, report.print_progress):
        report.add(result)
        if is_one_component and result.job is builds[0] and result.passed:
            component, = {test.component for test in tests if "highwater" in test.needs}
            os.environ["HIGHWATER_COMPONENT_BIN"] = str(component_programs(tree, component))
    return report


def refuse(name: str, tests: Sequence[Test]) -> int:
    components = sorted({test.component for test in tests})
    names = sorted(test.name.removeprefix("blackbox_") for test in tests)
    similar = get_close_matches(name.replace("/", "_"), {*components, *names}, 3)
    for title, words in ((f"There is no component or test named {name}. The tests are", names), ("The components are", components),
                         ("Similar names", similar)):
        if words:
            print(f"{title}:\n{textwrap.fill(' '.join(words), 120)}", file=sys.stderr)
    return 2


def main() -> int:
    started = time.monotonic()
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("name", nargs="?", help="a component (connect), a module (broker/engine/log/storage), a folder of modules or a black box (kcat)")
    parser.add_argument("--record-costs", action="store_true", help="run at half the load, and write the times of the passed tests to costs.txt")
    parser.add_argument("--preset", default="release", help="the build tree")
    parser.add_argument("--product", type=lambda folder: Path(folder).resolve(), help="run only the black boxes, on the programs in this folder")
    options = parser.parse_args()
    os.chdir(ROOT)
    tree = ROOT / "build" / options.preset
    if subprocess.run(["build_support/build.sh", tree.name, "generated"], check=False).returncode != 0:
        return 1
    # Before any selection, because the tests in a folder that is not declared would not run.
    if subprocess.run([sys.executable, "-B", "-m", "build_support.dependencies.check", tree], check=False).returncode != 0:
        print("make test FAILED: the sources do not match the declared dependencies")
        return 1
    tests = [test for test in read_tests(tree) if "blackbox" in test.labels or not options.product]
    if not (selected := select(tests, options.name) if options.name else tests):
        return refuse(options.name, tests)
    try:
        # The recorded costs are those of the optimized code, and quick edits are made only beside the release tree.
        program = None if options.record_costs or tree.name != "release" else quick_edit.build(tree, [test.name for test in selected])
    except subprocess.CalledProcessError:
        return 1
    plan = [Stage([], selected)] if program else stages(selected)
    jobs = test_jobs(tree, plan)
    if program:
        for job in jobs:
            job.command[0] = str(program)
    with only_run_in_tree(tree):
        report = run_plan(tree, plan, jobs, options.record_costs, options.product)
        if options.record_costs:
            write_costs(tests, read_costs() | {result.job.name: Cost(result.seconds, result.cpu_seconds) for result in report.results if result.passed})
        return report.print_summary(time.monotonic() - started)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
