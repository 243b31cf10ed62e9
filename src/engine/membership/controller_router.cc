#include "engine/membership/controller_router.h"

#include <algorithm>
#include <utility>

namespace highwater::engine {

namespace {

constexpr Duration longest_backoff = Duration::from_ms(100);
constexpr Duration retry_timeout = Duration::from_seconds(60);  // as in Kafka

}  // namespace

void ControllerRouter::send(std::unique_ptr<ControllerRequest> request) { tasks_.spawn(deliver(std::move(request))); }

io::Task<void> ControllerRouter::deliver(std::unique_ptr<ControllerRequest> request) {
  const Instant deadline = std::min(request->deadline(), reactor_.now() + retry_timeout);
  const auto traffic = request->is_forwarded() ? ControllerLink::Traffic::forwarded : ControllerLink::Traffic::own;
  Duration backoff = link_.options().retry_backoff;
  while (!link_.closed() && reactor_.now() < deadline) {
    auto outcome = ControllerRequest::Outcome::retry;
    if (local_.leader.is_active()) {
      outcome = co_await request->send_local();
    } else {
      auto channel = co_await link_.leader_channel(traffic);
      if (channel != nullptr) outcome = co_await request->send_remote(std::move(channel));
    }
    if (outcome == ControllerRequest::Outcome::done) co_return request->respond();
    if (link_.closed()) break;
    const Instant next_try = std::min(deadline, reactor_.now() + backoff);
    co_await reactor_.sleep_until(next_try);
    backoff = std::min(backoff + backoff, longest_backoff);
  }
  request->reject({api::ErrorCode::request_timed_out, std::nullopt});
  request->respond();
}

}  // namespace highwater::engine
