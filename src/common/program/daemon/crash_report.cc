#include "common/program/daemon/crash_report.h"

#include <absl/debugging/symbolize.h>
#include <dlfcn.h>
#include <execinfo.h>
#include <fmt/format.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <utility>

#include "common/program/daemon/version.h"

namespace highwater::program {
namespace {

constexpr std::array crash_signals{SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGTRAP, SIGABRT};
constexpr int frames_max = 64;
constexpr unsigned report_seconds_max = 5;

// A signal handler gets no argument, so its state is global.
const char* crashed_program = "";
std::atomic_flag is_reporting;
std::array<char, 64 << 10> main_thread_signal_stack;

// Allocates nothing and takes no lock: the crash may have happened inside the allocator or the logger.
template <class... Args>
void write_line(fmt::format_string<Args...> format, Args&&... args) {
  std::array<char, 1024> line;
  const auto result = fmt::format_to_n(line.data(), line.size() - 1, format, std::forward<Args>(args)...);
  const std::size_t size = std::min(result.size, line.size() - 1);
  line[size] = '\n';
  if (write(STDERR_FILENO, line.data(), size + 1) < 0) return;
}

void write_frame(int number, const void* address) {
  Dl_info file{};
  if (dladdr(address, &file) == 0) file = {.dli_fname = "?"};
  std::array<char, 512> function;
  const bool is_named = absl::Symbolize(address, function.data(), function.size());
  write_line("  #{} {}+{:#x} {}", number, file.dli_fname,
             reinterpret_cast<std::uintptr_t>(address) - reinterpret_cast<std::uintptr_t>(file.dli_fbase),
             is_named ? function.data() : "");
}

void report_crash(int number) {
  // A second thread that crashes lets the first finish its report.
  while (is_reporting.test_and_set()) pause();
  // Standard error may be a full pipe, and another thread may hold the loader's lock.
  sigset_t timer;
  sigemptyset(&timer);
  sigaddset(&timer, SIGALRM);
  signal(SIGALRM, SIG_DFL);
  pthread_sigmask(SIG_UNBLOCK, &timer, nullptr);
  alarm(report_seconds_max);

  write_line("FATAL {} {} (commit {}) crashed with SIG{}. Please report it with this stack trace:", crashed_program,
             release_version, build_commit, sigabbrev_np(number));
  std::array<void*, frames_max> frames;
  const auto count = static_cast<std::size_t>(backtrace(frames.data(), frames_max));
  // Frames 0 and 1 are this handler and the kernel's trampoline. Those after 2 are return addresses, which lie
  // behind their call.
  for (std::size_t i = 2; i < count; ++i)
    write_frame(static_cast<int>(i - 2), static_cast<const char*>(frames[i]) - (i > 2 ? 1 : 0));

  alarm(0);
  signal(number, SIG_DFL);
  raise(number);  // delivered when the handler returns
}

}  // namespace

void install_crash_report(const char* program) {
  crashed_program = program;
  // The first call loads the unwinder, which allocates.
  void* frame = nullptr;
  backtrace(&frame, 1);
  stack_t stack{};
  if (sigaltstack(nullptr, &stack) == 0 && (stack.ss_flags & SS_DISABLE) != 0) {
    stack = {.ss_sp = main_thread_signal_stack.data(), .ss_flags = 0, .ss_size = main_thread_signal_stack.size()};
    sigaltstack(&stack, nullptr);
  }
  for (const int number : crash_signals) {
    struct sigaction action{};
    if (sigaction(number, nullptr, &action) != 0 || action.sa_handler != SIG_DFL) continue;
    action.sa_handler = report_crash;
    action.sa_flags = SA_ONSTACK;
    sigaction(number, &action, nullptr);
  }
}

}  // namespace highwater::program
