#include "broker/engine/coordination/share_state_client.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "broker/engine/coordination/share_coordinator.h"
#include "broker/engine/quorum/membership/broker_channel.h"
#include "common/foundation/base/retry.h"

namespace highwater::engine {

using api::ErrorCode;
using share_state::Outcome;

namespace {

constexpr Duration retry_time_max = Duration::from_seconds(15);
constexpr Duration backoff_min = Duration::from_ms(5);
constexpr Duration backoff_max = Duration::from_ms(200);

link::ChannelOptions persister_channel(const ShareStateClient::Deps& deps) {
  link::ChannelOptions channel;
  channel.client_id = fmt::format("broker-{}-share-state-persister", deps.node_id);
  channel.connect_timeout = Duration::from_seconds(2);
  channel.request_timeout = Duration::from_seconds(6);  // above the default of share.coordinator.write.timeout.ms
  channel.security = deps.security;
  return channel;
}

bool is_coordinator_unavailable(ErrorCode error) {
  constexpr std::array errors = {ErrorCode::coordinator_not_available, ErrorCode::coordinator_load_in_progress,
                                 ErrorCode::not_coordinator, ErrorCode::network_exception,
                                 ErrorCode::request_timed_out};
  return std::ranges::find(errors, error) != errors.end();
}

}  // namespace

ShareStateClient::ShareStateClient(Deps deps)
    : deps_(std::move(deps)),
      peers_(deps_.reactor, persister_channel(deps_)),
      remote_(deps_.reactor,
              [this](NodeId node, std::vector<ShareStateCall> calls) { return send(node, std::move(calls)); }),
      tasks_(deps_.reactor.ready()) {}

io::Future<Outcome> ShareStateClient::call(share_state::Key key, share_state::Operation operation) {
  auto [promise, future] = deps_.reactor.make_future<Outcome>();
  tasks_.spawn(run({std::move(key), std::move(operation)}, std::move(promise)));
  return std::move(future);
}

io::Task<void> ShareStateClient::run(ShareStateCall call, io::Promise<Outcome> promise) {
  for (Retry retry({backoff_min, backoff_max}, deps_.reactor.now() + retry_time_max);;) {
    auto attempted = attempt(call);
    Outcome outcome = co_await std::move(attempted);
    const bool is_unavailable = is_coordinator_unavailable(outcome.error);
    const metadata::TopicImage* const topic = deps_.image->find_topic(call.key.partition.topic_id);
    // The coordinator's metadata may be older than this core's.
    const bool is_behind = outcome.error == ErrorCode::unknown_topic_or_partition && topic != nullptr &&
                           topic->find_partition(call.key.partition.index) != nullptr;
    const std::optional<Instant> next = retry.next_attempt(deps_.reactor.now());
    if ((!is_unavailable && !is_behind) || stopped_ || !next) {
      promise.complete(is_unavailable ? failed_outcome(ErrorCode::coordinator_not_available) : std::move(outcome));
      co_return;
    }
    co_await deps_.reactor.sleep_until(*next);
  }
}

io::Future<Outcome> ShareStateClient::attempt(const ShareStateCall& call) {
  const std::optional<StateHome> home = deps_.router.home(call.key);
  if (!home.has_value()) deps_.create_topic();
  if (!home.has_value() || home->leader == no_node)
    return io::Future<Outcome>::ready(failed_outcome(ErrorCode::coordinator_not_available));
  return home->leader == deps_.node_id ? deps_.router.call(call.key, call.operation) : remote_.call(home->leader, call);
}

io::Task<std::vector<Outcome>> ShareStateClient::send(NodeId node, std::vector<ShareStateCall> calls) {
  auto channel = co_await broker_channel(peers_, deps_.image, deps_.listener, node);
  if (!channel.has_value()) co_return std::vector<Outcome>(calls.size(), failed_outcome(ErrorCode::network_exception));
  auto outcomes = co_await send_share_state_calls(deps_.reactor, std::move(*channel), std::move(calls));
  co_return outcomes;
}

}  // namespace highwater::engine
