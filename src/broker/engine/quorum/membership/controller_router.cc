#include "broker/engine/quorum/membership/controller_router.h"

#include <algorithm>
#include <utility>

#include "broker/engine/quorum/membership/remote_request.h"

namespace highwater::engine {

namespace {

constexpr Duration longest_backoff = Duration::from_ms(100);
constexpr Duration retry_timeout = Duration::from_seconds(60);  // as in Kafka

}  // namespace

void ControllerRouter::send(std::unique_ptr<ControllerRequest> request, ControllerChannel::Reach reach) {
  const std::shared_ptr<ControllerRequest> shared = std::move(request);
  // While this node leads as the only voter, no other controller can become active.
  if (reach == ControllerChannel::Reach::here || driver_.leads_alone()) {
    shared->submit(local_, [shared](LocalOutcome) { shared->respond(); });
  } else {
    tasks_.spawn(deliver(shared));
  }
}

io::Task<void> ControllerRouter::deliver(std::shared_ptr<ControllerRequest> request) {
  const Instant deadline = std::min(request->caller().deadline, reactor_.now() + retry_timeout);
  const auto traffic = request->is_forwarded() ? ControllerLink::Traffic::forwarded : ControllerLink::Traffic::own;
  Duration backoff = link_.options().retry_backoff;
  while (!link_.closed() && reactor_.now() < deadline) {
    auto outcome = Delivery::retry;
    if (local_.leader.is_active()) {
      auto [promise, future] = reactor_.make_future<Delivery>();
      request->submit(local_, [done = std::move(promise)](LocalOutcome local) mutable {
        done.complete(local == LocalOutcome::not_active ? Delivery::retry : Delivery::done);
      });
      outcome = co_await std::move(future);
    } else {
      auto channel = co_await link_.leader_channel(traffic);
      if (channel != nullptr) outcome = co_await send_remote(*request, std::move(channel));
    }
    if (outcome == Delivery::done) co_return request->respond();
    if (link_.closed()) break;
    const Instant next_try = std::min(deadline, reactor_.now() + backoff);
    co_await reactor_.sleep_until(next_try);
    backoff = std::min(backoff + backoff, longest_backoff);
  }
  request->reject({api::ErrorCode::request_timed_out, std::nullopt});
  request->respond();
}

}  // namespace highwater::engine
