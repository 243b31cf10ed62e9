"""run [NAME]: `make test`. Builds what the tests need in the release tree, runs them, and lists the time of each component.

NAME is a component (connect), a module (broker/engine/log/storage), a folder of modules or a black box (kcat).
"""

import os
import subprocess
import sys
import textwrap
import time
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from difflib import get_close_matches
from pathlib import Path
from xml.etree import ElementTree

from build_support import quick_edit
from build_support.testing.costs import Cost, default_cost, read_costs, write_costs
from build_support.testing.report import Report
from build_support.testing.scheduler import Job, Queue, run_queue
from build_support.testing.selection import SERVICES, Stage, Test, read_tests, select, stages

ROOT = Path(__file__).resolve().parents[2]
BUILD = ROOT / "build/release"


def call(function: str, *arguments: str) -> list[str]:
    """The command that runs a function of gate/phases.sh."""
    return ["bash", "-c", 'source build_support/gate/phases.sh; "$@"', "bash", function, *arguments]


def build_command(number: int, stage: Stage) -> list[str]:
    title = f"build {stage.targets[0]}" if len(stage.targets) == 1 else "build test programs"
    return call("phase", title, *(["nice", "-n", "19"] if number > 0 else []), "build_support/build.sh", "release", *stage.targets)


def build_after(previous: Future[subprocess.CompletedProcess[str]] | None, command: list[str]) -> subprocess.CompletedProcess[str]:
    """Starts nothing after a build that failed or was interrupted, because the run would have to wait for it before it ends."""
    if previous and previous.result().returncode != 0:
        return previous.result()
    return subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)


def component_programs(component: str) -> Path:
    """Puts `highwater` and its other names beside the component's highwater-services, since it runs the one in its own folder."""
    folder = BUILD / "components" / component
    folder.mkdir(parents=True, exist_ok=True)
    for program in (BUILD / "bin").iterdir():
        if program.resolve().name == "highwater":
            (folder / program.name).unlink(missing_ok=True)
            os.link(program, folder / program.name, follow_symlinks=False)
    return folder


def run_tests(number: int, tests: Sequence[Test], environment: dict[str, str]) -> bool:
    jobs = int(os.environ.get("JOBS") or len(os.sched_getaffinity(0))) + 2  # black boxes spend most of their time waiting
    names = "|".join(test.name for test in tests)
    command = call("phase", f"run {len(tests)} tests", "run_ctest", "release", f"stage{number}", "-R", f"^({names})$", "-j", str(jobs), "--no-label-summary")
    return subprocess.run(command, env=environment, check=False).returncode == 0


def run_stages(plan: Sequence[Stage]) -> bool:
    environment = {name: value for name, value in os.environ.items() if name != "HIGHWATER_COMPONENT_BIN"}
    if plan[0].targets and subprocess.run(build_command(0, plan[0]), check=False).returncode != 0:
        return False
    if "highwater" in plan[0].targets and not any(SERVICES in stage.targets for stage in plan):
        component, = {test.component for stage in plan for test in stage.tests if "highwater" in test.needs}
        environment["HIGHWATER_COMPONENT_BIN"] = str(component_programs(component))
    passed = True
    with ThreadPoolExecutor(1) as builder:
        builds: dict[int, Future[subprocess.CompletedProcess[str]]] = {}
        for number in range(1, len(plan)):
            builds[number] = builder.submit(build_after, builds.get(number - 1), build_command(number, plan[number]))
        try:
            for number, stage in enumerate(plan):
                if number in builds:
                    if not builds[number].done():
                        print(f"Waiting for the build of {', '.join(stage.targets)}; its progress is in build/release.log.", flush=True)
                    built = builds[number].result()
                    print(*(line for line in built.stdout.splitlines() if not line.startswith("building ")), sep="\n", flush=True)
                    if built.returncode != 0:
                        return False
                if stage.tests:
                    passed &= run_tests(number, stage.tests, environment)
        finally:
            builder.shutdown(wait=False, cancel_futures=True)
    return passed


def print_summary(tests: Sequence[Test], reports: Sequence[Path]) -> None:
    component_of = {test.name: test.component for test in tests}
    results = [(component_of[case.attrib["name"]], case.attrib) for report in reports for case in ElementTree.parse(report).iter("testcase")]
    print(f"\n{'component':<14} {'tests':>5} {'seconds':>8}  failed")
    for component, count in sorted(Counter(component for component, _ in results).items()):
        own = [result for name, result in results if name == component]
        failed = " ".join(result["name"] for result in own if result["status"] != "run")
        print(f"{component:<14} {count:>5} {sum(float(result['time']) for result in own):>8.0f}  {failed}".rstrip(), flush=True)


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
    os.chdir(ROOT)
    if subprocess.run(["build_support/build.sh", "release", "generated"], check=False).returncode != 0:
        return 1
    # Before any selection, because the tests in a folder that is not declared would not run.
    if subprocess.run([sys.executable, "-B", "-m", "build_support.dependencies.check", BUILD], check=False).returncode != 0:
        print("make test FAILED: the sources do not match the declared dependencies")
        return 1
    tests = read_tests(BUILD)
    if not (selected := select(tests, options.name) if options.name else tests):
        return refuse(options.name, tests)
    try:
        # The recorded costs are those of the optimized code.
        program = None if options.record_costs else quick_edit.build(BUILD, [test.name for test in selected])
    except subprocess.CalledProcessError:
        return 1
    plan = [Stage([], selected)] if program else stages(selected)
    jobs = test_jobs(plan)
    if program:
        for job in jobs:
            job.command[0] = str(program)
    report = run_plan(plan, jobs, half_load=options.record_costs)
    if options.record_costs:
        write_costs(tests, read_costs() | {result.job.name: Cost(result.seconds, result.cpu_seconds) for result in report.results if result.passed})
    return report.print_summary(time.monotonic() - started)


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
