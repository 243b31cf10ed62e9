// Checks a state machine's invariants after each event, in unit tests and in the simulator. A server skips the checks:
// they may read a machine's whole state, and must never end a process over what a peer sent.
#pragma once

#include <optional>
#include <source_location>
#include <string_view>

namespace highwater {

// Says which invariant does not hold; null if all do.
using Violation = const char*;

// Null in a server. A test program sets it before anything runs.
inline void (*violation_handler)(Violation violation, const char* file, int line) = nullptr;

inline bool checks_invariants() { return violation_handler != nullptr; }

inline void report_violation(Violation violation, std::source_location event = std::source_location::current()) {
  if (violation != nullptr) violation_handler(violation, event.file_name(), static_cast<int>(event.line()));
}

// Lives as long as an event. `Machine::Before` holds what the rules about changes need of the earlier state.
template <class Machine>
class EventCheck {
 public:
  explicit EventCheck(const Machine& machine, std::source_location event = std::source_location::current())
      : machine_(machine), event_(event) {
    if (checks_invariants()) before_ = machine.before_event();
  }
  // For an event that concerns one group or transactional id.
  EventCheck(const Machine& machine, std::string_view key, std::source_location event = std::source_location::current())
      : machine_(machine), event_(event) {
    if (checks_invariants()) before_ = machine.before_event(key);
  }
  EventCheck(const EventCheck&) = delete;
  EventCheck& operator=(const EventCheck&) = delete;
  ~EventCheck() {
    if (before_.has_value()) report_violation(machine_.find_violation(*before_), event_);
  }

 private:
  const Machine& machine_;
  std::source_location event_;
  std::optional<typename Machine::Before> before_;
};

}  // namespace highwater
