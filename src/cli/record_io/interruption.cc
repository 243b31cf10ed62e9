#include "cli/record_io/interruption.h"

#include <signal.h>

#include <atomic>

namespace highwater::tools {
namespace {

// A signal handler has no other way to its program.
std::atomic<io::LinuxReactor*> stopped_reactor = nullptr;
std::atomic<int> caught = 0;

void take_signal(int number) {
  caught = number;
  if (io::LinuxReactor* reactor = stopped_reactor) reactor->stop();
}

}  // namespace

Interruption::Interruption(io::LinuxReactor& reactor) {
  stopped_reactor = &reactor;
  struct sigaction action{};
  action.sa_handler = take_signal;
  action.sa_flags = static_cast<int>(SA_RESETHAND);  // the second ^C ends the process at once
  sigaction(SIGINT, &action, nullptr);
  sigaction(SIGTERM, &action, nullptr);
}

Interruption::~Interruption() { stopped_reactor = nullptr; }

int Interruption::status() const { return caught == 0 ? 0 : 128 + caught; }

}  // namespace highwater::tools
