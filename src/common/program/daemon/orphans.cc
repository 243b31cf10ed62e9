#include "common/program/daemon/orphans.h"

#include <pthread.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <csignal>
#include <cstdint>
#include <filesystem>
#include <set>
#include <system_error>
#include <thread>

#include "common/foundation/base/whole_number.h"

namespace highwater::program {
namespace {

constexpr timespec scan_interval{3, 0};

// Leaves the status for whoever waits for the child.
bool has_ended(idtype_t kind, pid_t child) {
  siginfo_t status{};
  return waitid(kind, static_cast<id_t>(child), &status, WEXITED | WNOHANG | WNOWAIT) == 0 && status.si_pid != 0;
}

std::set<pid_t> ended_children() {
  std::set<pid_t> children;
  if (!has_ended(P_ALL, 0)) return children;
  std::error_code error;
  for (std::filesystem::directory_iterator entry("/proc", error); !error && entry != end(entry); entry.increment(error))
    if (const auto pid = whole_number<pid_t>(entry->path().filename().native()); pid && has_ended(P_PID, *pid))
      children.insert(*pid);
  return children;
}

// Nothing tells an orphan from a child of our own, except that somebody waits for the latter.
void reap_unclaimed() {
  const int timer = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
  const itimerspec period{scan_interval, scan_interval};
  if (timerfd_settime(timer, 0, &period, nullptr) != 0) return;
  std::set<pid_t> ended;
  for (std::uint64_t ticks = 0; read(timer, &ticks, sizeof ticks) > 0; ended = ended_children())
    for (const pid_t child : ended) waitpid(child, nullptr, WNOHANG);
}

}  // namespace

void reap_orphans_if_init() {
  if (getpid() != 1) return;
  // The thread inherits this mask, so that it takes no signal away from a signalfd.
  sigset_t all;
  sigset_t previous;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &previous);
  std::thread(reap_unclaimed).detach();
  pthread_sigmask(SIG_SETMASK, &previous, nullptr);
}

}  // namespace highwater::program
