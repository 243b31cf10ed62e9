"""`make test-full` survives failures and stops, and never passes on results that are incomplete or of other sources."""

import os
import select
import signal
import subprocess
import sys
import unittest

from build_support.gate.scratch_repository import ScratchRepositoryTest
from build_support.gate.test_full import Outcome, judge

RUNNER = [sys.executable, "-m", "build_support.gate.test_full", "first", "second", "third", "SEEDS=200"]
# A target does what build/TARGET.sh says. Git ignores that file, so it is no source.
MAKEFILE = f"""test-full:
\t@exec {' '.join(RUNNER)}
first second third:
\t@echo $@ >> build/started; echo "$@ with $(SEEDS) seeds"; if [ -e build/$@.sh ]; then . build/$@.sh; fi
"""
SERVER = "setsid -f sh -c '%s echo server $$; exec sleep 600'\n"  # like a daemon, it leaves its parent and its process group
HANGS = SERVER % "" + "exec sleep 600"


class Runs(ScratchRepositoryTest):
    def setUp(self):
        super().setUp()
        self.copy(*(f"build_support/gate/{name}.py" for name in ("test_full", "changes", "skips", "supervisor")))
        self.commit({".gitignore": "/build/\n", "Makefile": MAKEFILE, "source": "1", "sim/ledger.txt": ""})

    def assert_run(self, expected_status, started, *options):
        self.write("build/started", "")
        status, output = self.execute(*RUNNER, *options)
        self.assertEqual((status, (self.root / "build/started").read_text().split()), (expected_status, started.split()), output)
        return output

    def start(self, *command):
        process = self.enterContext(subprocess.Popen(["env", "--default-signal", *command], cwd=self.root, env=self.environment(), text=True,
                                                     stdout=subprocess.PIPE, stderr=subprocess.STDOUT, start_new_session=True))
        self.addCleanup(process.kill)
        return process

    def await_line(self, process, prefix):
        return next(line for line in process.stdout if line.startswith(prefix))

    def start_and_hang(self, *command, script=HANGS):
        """The run, and a descriptor of the server that its second target has started."""
        self.write("build/second.sh", script)
        process = self.start(*command)
        server = os.pidfd_open(int(self.await_line(process, "server ").split()[1]))
        self.addCleanup(os.close, server)
        (self.root / "build/second.sh").unlink()
        return process, server

    def stop(self, process, server, kill, number):
        kill(process.pid, number)
        output = process.stdout.read()  # it ends with the supervisor
        process.wait()
        self.assertTrue(select.select([server], [], [], 0)[0], "the server has survived")
        return output

    def test_it_continues_after_a_failure_and_then_repeats_only_that(self):
        self.write("build/second.sh", "echo the cause; exit 1")
        output = self.assert_run(1, "first second third")
        self.assertRegex(output, r"\nfirst +passed +0:00:\d\d +\w+ +build/test-full/first.log\nsecond +FAILED .*\n(    .*\n)*    the cause\n")
        self.assertEqual((self.root / "build/test-full/third.log").read_text(), "third with 200 seeds\n")
        self.write("build/second.sh", "")
        self.assert_run(0, "second")
        self.assert_run(0, "")
        self.assert_run(0, "first second third", "--fresh")

    def test_a_run_that_is_stopped_in_its_second_target_resumes_there(self):
        for command, kill, number in ((RUNNER, os.kill, signal.SIGKILL), (RUNNER, os.kill, signal.SIGTERM), (RUNNER, os.kill, signal.SIGINT),
                                      (["make"], os.kill, signal.SIGKILL), (["make"], os.kill, signal.SIGTERM), (["make"], os.killpg, signal.SIGKILL),
                                      (["make"], os.killpg, signal.SIGTERM), (["make"], os.killpg, signal.SIGINT)):
            with self.subTest(command=command[0], kill=kill.__name__, signal=number.name):
                (self.root / "build/test-full/state.json").unlink(missing_ok=True)
                process, server = self.start_and_hang(*command)
                output = self.stop(process, server, kill, number)
                if number != signal.SIGKILL:
                    self.assertRegex(output, r"\nfirst +passed .*\nsecond +not run .*\n    stopped before its end\nthird +not run\n")
                    self.assertEqual(process.returncode, 128 + number if command == RUNNER else -number)
                self.assert_run(0, "second third")

    def test_a_server_that_ignores_sigterm_is_killed(self):
        path = self.root / "build_support/gate/test_full.py"
        path.write_text(path.read_text().replace("GRACE_SECONDS = 10", "GRACE_SECONDS = 0.2"))
        self.stop(*self.start_and_hang(*RUNNER, script=SERVER % 'trap "" TERM;' + "exec sleep 600"), os.kill, signal.SIGKILL)

    def test_a_server_that_a_target_leaves_behind_is_ended(self):
        self.write("build/second.sh", "sleep 600 & echo $! > build/pid")
        self.assert_run(0, "first second third")
        self.assertRaises(ProcessLookupError, os.kill, int((self.root / "build/pid").read_text()), 0)

    def test_a_second_run_waits_for_the_first(self):
        first, server = self.start_and_hang(*RUNNER)
        second = self.start(*RUNNER)
        self.await_line(second, "test-full: waiting for another run")
        self.stop(first, server, os.kill, signal.SIGTERM)
        self.assertIn("test-full passed", second.stdout.read())
        self.assertEqual((self.root / "build/started").read_text().split(), ["first", "second", "second", "third"])

    def test_a_fix_between_two_pieces_keeps_the_position_but_outdates_the_results(self):
        self.stop(*self.start_and_hang(*RUNNER), os.kill, signal.SIGTERM)
        self.write("source", "2")
        output = self.assert_run(3, "second third")
        self.assertRegex(output, r"\nfirst +passed \(outdated\) +\S+ +\w+ .*\nsecond +passed +\S+ +\w+\+edits ")
        self.commit({})
        self.assert_run(0, "first")

    def test_a_new_file_outdates_the_results_and_the_ledger_does_not(self):
        self.write("build/second.sh", "echo seeds >> sim/ledger.txt")
        self.assert_run(0, "first second third")
        self.write("untracked", "")
        self.assert_run(0, "first second third")

    def test_a_result_is_outdated_if_the_sources_changed_while_its_target_ran(self):
        self.write("build/second.sh", "printf 2 > source")
        self.write("build/third.sh", "printf 1 > source")
        self.assertIn("the sources changed while it ran", self.assert_run(3, "first second third"))

    def test_a_target_that_could_not_run_does_not_pass(self):
        self.write("build/second.sh", "echo 'NOT RUN: it needs root'")
        self.assertRegex(self.assert_run(3, "first second third"), r"\nsecond +not run .*\n    NOT RUN: it needs root\n")
        self.assert_run(3, "second")

    def test_an_unreadable_state_starts_afresh(self):
        self.write("build/test-full/state.json", "{")
        self.assertIn("is unreadable", self.assert_run(0, "first second third"))


class Outcomes(unittest.TestCase):
    def test_what_did_not_run_is_told_from_the_output(self):
        for output, outcome, reasons in (
                ("No test was skipped.\nmake test passed in 9 s\n", Outcome.PASSED, []),
                ("Not run:\n  io: an old kernel [allowed: why]\nmake test passed\n", Outcome.PASSED, ["skips that allowed_skips.txt names: 1"]),
                ("Not run:\n  a: b [allowed: why]\n  database: no server\nmake test passed\n", Outcome.PARTLY_RUN, ["database: no server"]),
                ("100% tests passed\nNot run:\n  database: NOT RUN: no root\n", Outcome.PARTLY_RUN, ["database: NOT RUN: no root"]),
                ("built release in 1 s\nkubernetes: NOT RUN, it needs root\n", Outcome.NOT_RUN, ["kubernetes: NOT RUN, it needs root"]),
                ("Ran 3 tests in 1s\n\nOK\ncompose files: NOT RUN, set COMPOSE\n", Outcome.PARTLY_RUN, ["compose files: NOT RUN, set COMPOSE"]),
                ("== archive\nNOT RUN: glibc 2.28\n== package\n", Outcome.PARTLY_RUN, ["NOT RUN: glibc 2.28"]),
                ("test_a (A.test_a) ... skipped 'no cgroups'\n\nOK (skipped=1)\n", Outcome.PARTLY_RUN, ["no cgroups"])):
            self.assertEqual(judge(0, output), (outcome, reasons), output)


if __name__ == "__main__":
    unittest.main()
