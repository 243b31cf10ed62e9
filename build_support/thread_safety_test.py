"""The compiler refuses each misuse of common/foundation/base/mutex.h, and its correct use excludes other threads."""

import subprocess
import tempfile
import unittest
from pathlib import Path

COMPILER = ["clang++-19", "-std=c++20", "-Wthread-safety", f"-I{Path(__file__).resolve().parents[1]}/src", "-xc++", "-"]
COUNTER = """#include "common/foundation/base/mutex.h"
using highwater::MutexLock;
highwater::Mutex mutex, other;
int count HW_GUARDED_BY(mutex);
void increment() HW_REQUIRES(mutex) { ++count; }
"""
MISUSES = """
int without_lock() { return count; }  // expected-warning {{requires holding mutex}}
void call_without_lock() { increment(); }  // expected-warning {{requires holding mutex}}
void wrong_lock() { MutexLock lock(other); ++count; }  // expected-warning {{requires holding mutex}}
void after_unlock() { MutexLock lock(mutex); lock.unlock(); ++count; }  // expected-warning {{requires holding mutex}}
"""
TWO_THREADS = """#include <thread>
std::condition_variable changed;
void take_turns(int parity) {
  for (int round = 0; round < 50; ++round) {
    MutexLock lock(mutex);
    while (count % 2 != parity) lock.wait(changed);
    increment();
    lock.unlock();
    changed.notify_one();
  }
}
int main() {
  std::thread second(take_turns, 1);
  take_turns(0);
  second.join();
  const MutexLock lock(mutex);
  return count;
}
"""


class CheckedMutex(unittest.TestCase):
    def test_each_misuse_is_reported(self):
        done = subprocess.run([*COMPILER, "-fsyntax-only", "-Xclang", "-verify"], input=COUNTER + MISUSES, capture_output=True, text=True)
        self.assertEqual(done.returncode, 0, done.stderr)

    def test_two_threads_take_turns(self):
        program = Path(self.enterContext(tempfile.TemporaryDirectory()), "turns")
        subprocess.run([*COMPILER, "-Werror", "-o", program], input=COUNTER + TWO_THREADS, text=True, check=True)
        self.assertEqual(subprocess.run([program]).returncode, 100)


if __name__ == "__main__":
    unittest.main()
