#include "common/program/daemon/crash_report.h"

#include <doctest/doctest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <string>

#include "common/io/linux/start_thread.h"

namespace highwater::program {
namespace {

std::size_t recurse(std::size_t depth) {
  const volatile std::size_t deeper = depth + 1;
  return deeper == 0 ? 0 : recurse(deeper) + deeper;
}

[[noreturn]] void overflow_a_thread() {
  const rlimit no_core{};
  setrlimit(RLIMIT_CORE, &no_core);
  signal(SIGSEGV, SIG_DFL);  // doctest and the sanitizers have handlers
  install_crash_report("sample");
  const auto body = [](void*) -> void* { _exit(static_cast<int>(recurse(0))); };
  if (pthread_t thread{}; io::start_thread(thread, body, nullptr)) pthread_join(thread, nullptr);
  _exit(0);
}

TEST_CASE("a thread that overflows its stack reports the crash") {
  std::array<int, 2> ends{};
  REQUIRE(pipe(ends.data()) == 0);
  const pid_t child = fork();
  if (child == 0) {
    dup2(ends[1], STDERR_FILENO);
    overflow_a_thread();
  }
  close(ends[1]);
  std::string report;
  std::array<char, 4096> part{};
  for (ssize_t size = 0; (size = read(ends[0], part.data(), part.size())) > 0;)
    report.append(part.data(), static_cast<std::size_t>(size));
  close(ends[0]);
  int status = 0;
  REQUIRE(waitpid(child, &status, 0) == child);
  CHECK(WTERMSIG(status) == SIGSEGV);
  CHECK(report.starts_with("FATAL sample "));
  CHECK(report.contains("crashed with SIGSEGV"));
}

}  // namespace
}  // namespace highwater::program
