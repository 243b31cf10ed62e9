#include "connect/runtime/rest/verifications.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace highwater::connect {

ApiResult<Verifications::Pointer> Verifications::start(const TaskEnvironment& environment, verify::Request request) {
  const std::scoped_lock lock(mutex_);
  if (is_stopped_) return api_error(503, "The worker is stopping");
  const std::string sink = request.own.sink;
  if (by_sink_.contains(sink) && by_sink_.at(sink)->is_running())
    return api_error(409, fmt::format("A verification of {} is running; wait for it or cancel it", sink));
  if (std::cmp_greater_equal(
          std::ranges::count_if(by_sink_, [](const auto& entry) { return entry.second->is_running(); }), max_running))
    return api_error(409, fmt::format("{} verifications are running, which is the limit", max_running));
  if (by_sink_.size() >= max_kept)
    by_sink_.erase(std::ranges::min_element(by_sink_, {}, [](const auto& entry) {
      return std::pair(entry.second->is_running(), entry.second->started_ms());
    }));
  return by_sink_[sink] = std::make_shared<verify::Verification>(environment, std::move(request));
}

Verifications::Pointer Verifications::find(const std::string& sink) const {
  const std::scoped_lock lock(mutex_);
  return value_or_default(by_sink_, sink);
}

void Verifications::stop() {
  const std::scoped_lock lock(mutex_);
  is_stopped_ = true;
  for (const auto& entry : by_sink_) entry.second->cancel();
  by_sink_.clear();
}

}  // namespace highwater::connect
