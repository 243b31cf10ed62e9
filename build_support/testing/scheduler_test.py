"""The queue's order and limits, and what a run of real processes reports and leaves behind."""

import os
import select
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

from build_support.testing.costs import Cost, read_costs, write_costs
from build_support.testing.report import count_cases
from build_support.testing.scheduler import LOAD_PER_CORE, MIN_LOAD, Job, Queue
from build_support.testing.selection import Test

PATIENCE = 120
RUNNER = """
import signal, sys
from pathlib import Path
from build_support.testing.report import Report
from build_support.testing.scheduler import Job, Queue, run_queue
signal.signal(signal.SIGINT, signal.default_int_handler)
def job(name, script, **options):
    return Job(name, ["sh", "-c", script], Path({folder!r}, name + ".log"), {folder!r}, **options)
tests = [job(name, script, builds_needed=1, timeout={timeout}) for name, script in {tests!r}.items()]
queue = Queue([job("build", {build!r})], tests, 2)
report = Report(queue, dict.fromkeys({tests!r}, "broker"))
for result in run_queue(queue, report.print_progress):
    report.add(result)
sys.exit(report.print_summary(0))
"""


def job(name, seconds=10, cpu_seconds=1, **options):
    return Job(name, [], Path(), cost=Cost(seconds, cpu_seconds), **options)


def started(queue):
    return [job.name for job in iter(queue.take, None)]


class Order(unittest.TestCase):
    def test_the_longest_starts_first(self):
        self.assertEqual(started(Queue([], [job("b", 20), job("c", 10), job("a", 30)], 2)), ["a", "b", "c"])

    def test_more_waiting_tests_than_computing_ones_run_at_once(self):
        self.assertEqual(len(started(Queue([], [job("busy", 10, 10) for _ in range(99)], 2))), 3)
        self.assertEqual(len(started(Queue([], [job("idle", 10, 0) for _ in range(99)], 2))), 2 * LOAD_PER_CORE / MIN_LOAD)

    def test_half_load_ends_with_the_other_work(self):
        other_work = ["lint"]
        queue = Queue([], [job("light", 8, 2) for _ in range(99)], 2, lambda: bool(other_work))
        self.assertEqual(len(started(queue)), 5)
        other_work.clear()
        self.assertEqual(len(started(queue)), 5)

    def test_a_test_that_needs_more_than_the_machine_has_keeps_its_turn(self):
        heavy = job("heavy", 20, 80)
        queue = Queue([], [job("first", 30), heavy, job("last")], 1)
        self.assertEqual(started(queue), ["first", "heavy"])
        queue.finish(heavy, False)
        self.assertEqual(started(queue), ["last"])

    def test_a_test_waits_for_its_build_and_for_no_other_test(self):
        queue = Queue([job("broker"), job("services")], [job("sql", 99, builds_needed=2), job("kcat", builds_needed=1), job("tidy")], 2)
        self.assertEqual(started(queue), ["broker", "tidy"])
        queue.finish(queue.building, True)
        self.assertEqual(started(queue), ["services", "kcat"])
        queue.finish(queue.building, True)
        self.assertEqual(started(queue), ["sql"])

    def test_serial_tests_run_alone_after_the_builds(self):
        queue = Queue([job("build")], [job("readme", 99, is_serial=True), job("scripts", is_serial=True), job("kcat", builds_needed=1)], 2)
        for name in ("build", "kcat", "readme", "scripts"):
            self.assertEqual(started(queue), [name])
            queue.finish(queue.building or queue.running[0], True)


class Runs(unittest.TestCase):
    def setUp(self):
        self.folder = self.enterContext(tempfile.TemporaryDirectory())

    def start(self, build="true", timeout=PATIENCE, strict="", **tests):
        script = RUNNER.format(folder=self.folder, build=build, timeout=timeout, tests=tests)
        runner = self.enterContext(subprocess.Popen([sys.executable, "-Bc", script], stdout=subprocess.PIPE, text=True,
                                                    env=os.environ | {"HIGHWATER_STRICT_SKIPS": strict}))
        self.addCleanup(runner.kill)
        return runner

    def output(self, status, **options):
        runner = self.start(**options)
        output = runner.communicate(timeout=PATIENCE)[0]
        self.assertEqual(runner.returncode, status, output)
        return output

    def test_the_summary_counts_tests_and_cases(self):
        output = self.output(0, build="touch built", a="test -e built && echo Ran 4 tests", b="true")
        self.assertTrue(output.endswith("2 tests with 5 cases\n2 passed, 0 failed\n"), output)

    def test_a_failure_shows_its_output_and_the_others_still_run(self):
        output = self.output(1, a=r"printf 'why \377' >&2; exit 3", b="kill -9 $$", c="true", d="true")
        for words in ("FAILED (status 3)\nwhy", "FAILED: b (status 137)", "\n2 passed, 2 failed\n"):
            self.assertIn(words, output)

    def test_the_mounts_of_a_test_stay_its_own(self):
        if subprocess.run(["unshare", "--mount", "true"], capture_output=True).returncode != 0:
            self.skipTest("needs the right to mount")
        self.addCleanup(subprocess.run, ["umount", f"{self.folder}/disk"], capture_output=True)
        self.output(0, a="mkdir disk && mount -t tmpfs none disk && touch disk/file")
        self.assertEqual(os.listdir(f"{self.folder}/disk"), [])

    def test_a_failed_build_starts_no_test(self):
        self.assertRegex(self.output(1, build="echo error: x; false", a="touch ran"), r"(?s)error: x.*\n0 passed, 1 failed\n$")
        self.assertFalse(Path(self.folder, "ran").exists())

    def test_a_timeout_fails_whatever_the_exit_status(self):
        self.assertIn("FAILED: a (timeout)", self.output(1, timeout=0, a="trap 'exit 0' INT; sleep 600"))

    def test_skips_are_listed_and_fail_a_strict_run(self):
        for status in (0, 1):
            output = self.output(status, strict=str(status), a="echo NOT RUN: no root", blackbox_b="true")
            self.assertIn("Not run:\n  a: no root\n  blackbox_b: no test ran", output)

    def test_a_server_ends_with_its_test(self):
        self.output(0, a="setsid sleep 600 & echo $! > pid")
        self.assertFalse(Path("/proc", Path(self.folder, "pid").read_text().strip()).exists())

    def test_a_server_ends_with_the_runner(self):
        for number, status in ((signal.SIGINT, 130), (signal.SIGTERM, 143), (signal.SIGKILL, -9)):
            os.mkfifo(pipe := Path(self.folder, number.name))
            runner = self.start(a=f"setsid sleep 600 & echo $! > {pipe}; wait")
            with pipe.open("rb", buffering=0) as reader:
                server = Path("/proc", reader.read().decode().strip())
            self.assertTrue(server.exists())
            ended = os.pidfd_open(int(server.name))
            self.addCleanup(os.close, ended)
            runner.send_signal(number)
            self.assertEqual(runner.wait(PATIENCE), status)
            self.assertTrue(select.select([ended], [], [], PATIENCE if number == signal.SIGKILL else 0)[0])


class Tables(unittest.TestCase):
    def test_costs_are_kept_unless_the_default_is_right_or_the_test_is_gone(self):
        tests = [Test(name, "broker", frozenset([label]), frozenset()) for name, label in
                 (("short", "unit"), ("long", "unit"), ("kcat", "blackbox"), ("new", "blackbox"))]
        table = Path(self.enterContext(tempfile.TemporaryDirectory()), "costs.txt")
        write_costs(tests, {"short": Cost(0.2, 0.1), "long": Cost(9.2, 8.04), "kcat": Cost(0.3, 0.2), "gone": Cost(9, 9)}, table)
        self.assertEqual(read_costs(table), {"long": Cost(9, 8), "kcat": Cost(1, 0.2)})

    def test_cases_are_counted_once(self):
        doctest = "[doctest] test cases:  9 |  9 passed | 0 failed | 0 skipped\n"
        self.assertEqual([count_cases(output) for output in (doctest, doctest + "Ran 2 tests in 1s\n", "3 passed, 1 failed\n", "")], [9, 2, 4, 1])


if __name__ == "__main__":
    unittest.main()
