// Who started this process and watches over it is told that the node serves, that it lives, and that it stops. Systemd
// asks for it with Type=notify and names a socket in the environment (sd_notify(3)); without one nobody is told.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/time.h"

namespace highwater::program {

class Supervisor {
 public:
  // Takes NOTIFY_SOCKET and its like out of the environment: no child shall speak for this process. To be called before
  // this process has a thread.
  static Supervisor from_environment();

  // That the node serves, and that it stops. Waits for a second at most when the supervisor is behind.
  void tell_ready() const { send("READY=1", Patience::a_second); }
  void tell_stopping() const { send("STOPPING=1", Patience::a_second); }
  // Never waits: the next one comes soon.
  void tell_alive() const { send("WATCHDOG=1", Patience::none); }
  // After how long without tell_alive() it ends the process.
  std::optional<Duration> patience() const { return patience_; }
  // The first StateDirectory= of the unit; empty without one.
  const std::string& state_directory() const { return state_directory_; }

 private:
  enum class Patience : std::uint8_t { none, a_second };
  void send(std::string_view line, Patience patience) const;

  std::string socket_;  // a path, or "@name" without a file; "" when there is no supervisor
  std::optional<Duration> patience_;
  std::string state_directory_;
};

}  // namespace highwater::program
