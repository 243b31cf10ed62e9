// Logs one kind of event, such as rejected writes, with the client that it concerns. In each period, a client gets one
// line and only a few clients get any; the other events are counted. Used on one core.
#pragma once

#include <string_view>
#include <utility>
#include <vector>

#include "broker/server/network/client_usage.h"
#include "common/foundation/base/log.h"

namespace highwater::server {

class ClientWarnings {
 public:
  static constexpr Duration period = Duration::from_seconds(10);
  static constexpr std::size_t lines_per_period = 10;

  explicit ClientWarnings(Logger log) : log_(std::move(log)) {}

  // `text()` is called only if the line is written.
  template <class Text>
  void warn(const ClientUsage& client, Instant now, Text text) {
    if (admit(client, now)) write(client, text());
  }

 private:
  bool admit(const ClientUsage& client, Instant now);
  void write(const ClientUsage& client, std::string_view text);

  Logger log_;
  Instant period_end_;
  std::vector<activity::ClientKey> logged_;  // in this period
  std::uint64_t suppressed_ = 0;
};

}  // namespace highwater::server
