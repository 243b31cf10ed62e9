// InitializeShareGroupState (83), ReadShareGroupState (84), WriteShareGroupState (85), DeleteShareGroupState (86) and
// ReadShareGroupStateSummary (87). 85 and 87: v1 the count of completed deliveries (KIP-1226)
#include "broker/server/handlers/share_state_handlers.h"

#include <algorithm>
#include <map>
#include <type_traits>
#include <utility>

#include "broker/engine/coordination/share_coordinator.h"
#include "broker/engine/coordination/share_state_router.h"
#include "broker/machines/share_state/messages.h"
#include "broker/server/network/pipeline.h"

namespace highwater::server {
namespace {

using share_state::MessagesOf;
using share_state::Outcome;

// Kafka returns no results at all for such a request.
template <class Kind>
bool is_incomplete(const typename MessagesOf<Kind>::Request& request) {
  const auto has_no_partitions = [](const auto& topic) { return topic.partitions.empty(); };
  return request.group_id.empty() ||
         (!std::is_same_v<Kind, share_state::Initialize> && std::ranges::any_of(request.topics, has_no_partitions));
}

template <class Kind>
io::Task<typename MessagesOf<Kind>::Response> serve_share_state(const typename MessagesOf<Kind>::Request& request,
                                                                RequestContext& context) {
  typename MessagesOf<Kind>::Response response;
  const bool is_allowed = context.allows(Operation::cluster_action, Resource::cluster, cluster_resource);
  if (is_allowed && is_incomplete<Kind>(request)) co_return response;
  // As in Kafka, a partition that is named twice gets the last result.
  std::map<TopicPartition, io::Future<Outcome>> calls;
  for (const auto& topic : request.topics) {
    for (const auto& entry : topic.partitions) {
      const TopicPartition id{topic.topic_id, entry.partition};
      calls.insert_or_assign(
          id,
          is_allowed
              ? context.doors.share_state->call({request.group_id.str(), id}, share_state::operation_of<Kind>(entry))
              : io::Future<Outcome>::ready(engine::failed_outcome(api::ErrorCode::cluster_authorization_failed)));
    }
  }
  for (auto& [id, call] : calls) {
    const Outcome outcome = co_await std::move(call);
    if (response.results.empty() || response.results.back().topic_id != id.topic_id)
      response.results.emplace_back().topic_id = id.topic_id;
    auto& result = response.results.back().partitions.emplace_back();
    result.partition = id.index;
    share_state::fill_result(outcome, result);
  }
  co_return response;
}

template <class Kind>
constexpr Handler share_state_handler() {
  return list_handler<typename MessagesOf<Kind>::Request, typename MessagesOf<Kind>::Response, serve_share_state<Kind>,
                      rule::per_resource>();
}

constexpr Handler share_state_table[] = {
    share_state_handler<share_state::Initialize>(),  share_state_handler<share_state::Read>(),
    share_state_handler<share_state::Write>(),       share_state_handler<share_state::Delete>(),
    share_state_handler<share_state::ReadSummary>(),
};

}  // namespace

std::span<const Handler> share_state_handlers() { return share_state_table; }

}  // namespace highwater::server
