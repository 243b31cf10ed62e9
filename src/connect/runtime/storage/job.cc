#include "connect/runtime/storage/job.h"

#include "common/foundation/base/whole_number.h"

namespace highwater::connect {

std::optional<JobId> JobId::parse_task(std::string_view text) {
  const std::size_t dash = text.rfind('-');
  const auto index = dash == std::string_view::npos ? std::nullopt : whole_number<int>(text.substr(dash + 1));
  if (!index) return std::nullopt;
  return JobId{std::string(text.substr(0, dash)), *index};
}

}  // namespace highwater::connect
