#include "common/program/daemon/supervisor.h"

#include <stdlib.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>

namespace highwater::program {
namespace {

std::string take_variable(const char* name) {
  const char* value = getenv(name);
  std::string text = value == nullptr ? "" : value;
  unsetenv(name);
  return text;
}

std::optional<std::int64_t> number_in(std::string_view text) {
  std::int64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (text.empty() || error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return number;
}

}  // namespace

Supervisor Supervisor::from_environment() {
  Supervisor supervisor;
  supervisor.socket_ = take_variable("NOTIFY_SOCKET");
  const std::string state_directories = take_variable("STATE_DIRECTORY");
  supervisor.state_directory_ = state_directories.substr(0, state_directories.find(':'));
  const auto patience = number_in(take_variable("WATCHDOG_USEC"));
  const std::string meant = take_variable("WATCHDOG_PID");
  const bool is_meant = meant.empty() || number_in(meant) == getpid();
  if (!supervisor.socket_.empty() && is_meant && patience && *patience > 0)
    supervisor.patience_ = Duration::from_ms(std::max<std::int64_t>(*patience / 1000, 1));
  return supervisor;
}

void Supervisor::send(std::string_view line, Patience patience) const {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  if (socket_.empty() || socket_.size() > sizeof address.sun_path) return;
  std::ranges::copy(socket_, address.sun_path);
  if (socket_.front() == '@') address.sun_path[0] = '\0';
  const int sender = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (sender < 0) return;
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + socket_.size());
  const timeval limit{.tv_sec = 1, .tv_usec = 0};
  setsockopt(sender, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
  const int flags = MSG_NOSIGNAL | (patience == Patience::none ? MSG_DONTWAIT : 0);
  static_cast<void>(
      sendto(sender, line.data(), line.size(), flags, reinterpret_cast<const sockaddr*>(&address), length));
  close(sender);
}

}  // namespace highwater::program
