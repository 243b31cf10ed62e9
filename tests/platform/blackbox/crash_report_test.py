"""What helps to diagnose a crash: the version, the stack trace, and the hardening of the executables."""

import ctypes
import signal
import subprocess
import unittest

from tests.harness.cases.node_case import NodeTest, run
from tests.harness.cpu_time import thread_names
from tests.harness.paths import BINARY
from tests.harness.waiting import PATIENCE

SERVICES = BINARY + "-services"


def thread_named(pid, name):
    """Not just any thread: the kernel's io_uring workers come and go, and take no signal."""
    for task, its_name in thread_names(pid).items():
        if its_name == name:
            return int(task.name)
    raise AssertionError(f"no thread is named {name}")


class CrashReport(NodeTest):
    def test_a_fault_in_any_thread_logs_the_version_and_a_stack_trace(self):
        commit = run("--version").stdout.split()[-1]
        for number, name in ((signal.SIGSEGV, "SIGSEGV"), (signal.SIGABRT, "SIGABRT")):
            node = self.dev()
            pid = node.process.pid
            # abort() unblocks its signal; sent from outside, it reaches only the main thread.
            thread = thread_named(pid, "hw-files") if number == signal.SIGSEGV else pid
            self.assertEqual(ctypes.CDLL(None).tgkill(pid, thread, number), 0)
            self.assertEqual(node.process.wait(PATIENCE), -number)
            self.assertRegex(node.output, rf"FATAL highwater \d+\.\d+\.\d+ \(commit {commit}\) crashed with {name}")
            self.assertRegex(node.output, r"  #\d+ \S*highwater\+0x[0-9a-f]+ highwater::")

    def test_both_executables_name_their_commit(self):
        for program in (BINARY, SERVICES):
            printed = subprocess.run([program, "--version"], capture_output=True, text=True, check=True).stdout
            self.assertRegex(printed, r"\ncommit ([0-9a-f]{12,}(-modified)?|unknown)\n$")

    def test_both_executables_are_hardened(self):
        for program in (BINARY, SERVICES):
            elf = subprocess.run(["readelf", "-Wdl", "--dyn-syms", program], capture_output=True, text=True, check=True).stdout
            if "__asan_init" in elf or "__tsan_init" in elf:
                self.skipTest("sanitizers replace the hardening")
            for mark in ("GNU_RELRO", "BIND_NOW", "PIE", "__stack_chk_fail", "libjemalloc"):
                self.assertIn(mark, elf, program)


if __name__ == "__main__":
    unittest.main()
