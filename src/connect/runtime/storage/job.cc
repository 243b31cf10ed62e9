#include "connect/runtime/storage/job.h"

#include <chrono>

#include "common/foundation/base/whole_number.h"

namespace highwater::connect {

std::optional<JobId> JobId::parse_task(std::string_view text) {
  const std::size_t dash = text.rfind('-');
  const auto index = dash == std::string_view::npos ? std::nullopt : whole_number<int>(text.substr(dash + 1));
  if (!index) return std::nullopt;
  return JobId{std::string(text.substr(0, dash)), *index};
}

std::int64_t monotonic_ms() {
  return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}
std::int64_t wall_clock_ms() {
  return std::chrono::system_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
}

}  // namespace highwater::connect
