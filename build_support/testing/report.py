"""What `make test` prints: a line for each result, the progress, and the summary."""

import os
import re
import time
from collections.abc import Mapping

from build_support.gate.skips import report_skips, skips_of_test
from build_support.testing.scheduler import Queue, Result

PROGRESS_SECONDS = 15
BUILD_PROGRESS = "building "  # begins those lines of build.sh


def count_cases(output: str) -> int:
    """From the closing line of unittest, doctest or one of our scripts. Any other program is one case."""
    for pattern in (r"^Ran (\d+) test", r"^\[doctest\] test cases: +(\d+)", r"^(\d+) passed, (\d+) failed"):
        if counts := [int(count) for line in re.finditer(pattern, output, re.MULTILINE) for count in line.groups()]:
            return sum(counts)
    return 1


class Report:
    def __init__(self, queue: Queue, component_of: Mapping[str, str]) -> None:
        self.queue, self.component_of = queue, component_of
        self.results: list[Result] = []  # only of tests
        self.started = self.last_progress = time.monotonic()

    def add(self, result: Result) -> None:
        if result.job in self.queue.builds:
            print(*(line for line in result.job.output().splitlines() if not line.startswith(BUILD_PROGRESS)), sep="\n", flush=True)
            return
        self.results.append(result)
        verdict = "passed" if result.passed else f"FAILED ({result.failure})\n{result.job.output()}"
        print(f"[{len(self.results):>3}/{len(self.component_of)}] {result.job.name:<56} {result.seconds:6.1f} s {result.cpu_seconds:6.1f} CPU s  {verdict}",
              flush=True)

    def failures(self) -> list[Result]:
        return [result for result in self.results if not result.passed]

    def print_progress(self) -> None:
        if time.monotonic() - self.last_progress < PROGRESS_SECONDS:
            return
        self.last_progress, queue = time.monotonic(), self.queue
        line = (f"after {self.last_progress - self.started:.0f} s: {len(self.results)} done ({len(self.failures())} failed), "
                f"{len(queue.waiting)} waiting, {len(queue.running)} running")
        if queue.running:
            line += f" (longest: {queue.running[0].name})"
        if queue.building:
            line += "; ".join(["", f"stage {queue.built + 1} of {len(queue.builds)}", *queue.building.output().splitlines()[-1:]])
        print(line, flush=True)

    def print_summary(self, seconds: float) -> int:
        """Returns the exit status."""
        outputs = {result: result.job.output() for result in self.results}
        cases = {result: count_cases(output) for result, output in outputs.items()}
        print(f"\n{'component':<14} {'tests':>5} {'cases':>6} {'seconds':>8} {'CPU s':>6}")
        for component in sorted(set(self.component_of.values())):
            own = [result for result in self.results if self.component_of[result.job.name] == component]
            print(f"{component:<14} {len(own):>5} {sum(cases[result] for result in own):>6} {sum(result.seconds for result in own):>8.0f} "
                  f"{sum(result.cpu_seconds for result in own):>6.0f}")
        if self.queue.has_failed_build:
            print(f"The build failed, so {len(self.component_of) - len(self.results)} tests have no result. They count as failed.")
            status = 1
        else:
            status = report_skips(skip for result, output in outputs.items() for skip in skips_of_test(result.job.name, output, result.passed))
        for result in self.failures():
            print(f"FAILED: {result.job.name} ({result.failure}); its output is in {os.path.relpath(result.job.log)}")
        passed = sum(result.passed for result in self.results)
        failed = len(self.component_of) - passed
        print(f"make test {'FAILED' if status or failed else 'passed'} in {seconds:.0f} s: {len(self.results)} tests with {sum(cases.values())} cases")
        print(f"{passed} passed, {failed} failed", flush=True)
        return 1 if failed else status
