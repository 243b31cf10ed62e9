#include "broker/engine/coordination/share_state_requests.h"

#include <map>
#include <string_view>
#include <tuple>
#include <utility>
#include <variant>

#include "broker/engine/coordination/share_coordinator.h"
#include "broker/machines/share_state/messages.h"
#include "common/link/call.h"

namespace highwater::engine {
namespace {

using share_state::Outcome;
// The calls of one request: their positions in the list of all calls.
using RequestParts = std::map<TopicPartition, std::size_t>;

template <class Operation>
io::Task<void> send_request(std::shared_ptr<link::Channel> channel, const std::vector<ShareStateCall>& calls,
                            const RequestParts& parts, std::vector<Outcome>& outcomes) {
  using Messages = share_state::MessagesOf<Operation>;
  typename Messages::Request request;
  request.group_id = wire::Text::borrow(calls[parts.begin()->second].key.group);
  for (const auto& [id, position] : parts) {
    if (request.topics.empty() || request.topics.back().topic_id != id.topic_id)
      request.topics.emplace_back().topic_id = id.topic_id;
    auto& partition = request.topics.back().partitions.emplace_back();
    partition.partition = id.index;
    share_state::fill_request(std::get<Operation>(calls[position].operation), partition);
  }
  const link::CallOptions options;
  auto response = co_await link::call<typename Messages::Response>(std::move(channel), std::move(request), options);
  if (!response.has_value()) co_return;
  for (const auto& topic : response->value.results)
    for (const auto& result : topic.partitions)
      if (const auto found = parts.find({topic.topic_id, result.partition}); found != parts.end())
        outcomes[found->second] = share_state::outcome_of(result);
}

}  // namespace

io::Task<std::vector<Outcome>> send_share_state_calls(io::Reactor& reactor, std::shared_ptr<link::Channel> channel,
                                                      std::vector<ShareStateCall> calls) {
  // By kind, group and repetition: a request may name a partition only once.
  std::map<std::tuple<std::size_t, std::string_view, int>, RequestParts> requests;
  for (std::size_t i = 0; i < calls.size(); ++i) {
    const ShareStateCall& call = calls[i];
    int repetition = 0;
    while (!requests[{call.operation.index(), call.key.group, repetition}].emplace(call.key.partition, i).second)
      ++repetition;
  }
  std::vector<Outcome> outcomes(calls.size(), failed_outcome(api::ErrorCode::network_exception));
  io::TaskGroup sending(reactor.ready());
  for (const auto& request : requests) {
    const RequestParts& parts = request.second;
    const auto send = [&]<class Operation>(const Operation&) {
      return send_request<Operation>(channel, calls, parts, outcomes);
    };
    sending.spawn(std::visit(send, calls[parts.begin()->second].operation));
  }
  co_await sending.drained();
  co_return outcomes;
}

}  // namespace highwater::engine
