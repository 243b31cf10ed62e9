// StreamsGroupHeartbeat (KIP-1071): a member of a streams group joins, stays, moves tasks and leaves. Missing internal
// topics are created with the rights of the member that learns of them.
#include <fmt/format.h>

#include <utility>

#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/group_protocols.h"
#include "broker/server/handlers/topic_creation.h"
#include "broker/server/handlers/topology_topics.h"
#include "common/protocol/api/internal_topics.h"
#include "common/protocol/api/topic_name.h"
#include "common/protocol/messages/streams_group_heartbeat_request.h"
#include "common/protocol/messages/streams_group_heartbeat_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::StreamsGroupHeartbeatRequest;
using messages::StreamsGroupHeartbeatResponse;

// Keeps a message within the length of a protocol string.
template <class Text>
std::string first_few(const std::vector<Text>& items, std::string_view separator) {
  constexpr std::size_t shown_max = 3;
  std::string text;
  for (std::size_t i = 0; i < std::min(items.size(), shown_max); ++i)
    text += fmt::format("{}{:.1000}", i == 0 ? "" : separator, items[i]);
  return items.size() <= shown_max ? text : fmt::format("{} and {} more", text, items.size() - shown_max);
}

std::optional<StreamsGroupHeartbeatResponse> refuse_topology(const StreamsGroupHeartbeatRequest::Topology& topology,
                                                             const RequestContext& context) {
  const std::set<std::string_view> topics = topology_topics(topology.subtopologies);
  std::vector<std::string_view> internal, invalid;
  for (const std::string_view topic : topics) {
    if (api::is_internal_topic(topic)) internal.push_back(topic);
    if (!api::topic_name_problem(topic).empty()) invalid.push_back(topic);
  }
  if (!internal.empty())
    return explained<StreamsGroupHeartbeatResponse>(
        ErrorCode::streams_invalid_topology,
        fmt::format("Use of Kafka internal topics {} in a Kafka Streams topology is prohibited.",
                    first_few(internal, ",")));
  if (!invalid.empty())
    return explained<StreamsGroupHeartbeatResponse>(
        ErrorCode::streams_invalid_topology,
        fmt::format("Topic names {} are not valid topic names.", first_few(invalid, ",")));
  if (may_describe_all(topics, context)) return std::nullopt;
  return failed<StreamsGroupHeartbeatResponse>(ErrorCode::topic_authorization_failed);
}

// Returns why topics are not being created; empty if they are.
std::string create_missing_topics(const group::StreamsHeartbeatAnswer& answer, const RequestContext& context) {
  std::vector<std::string_view> denied;
  if (!context.allows(Operation::create, Resource::cluster, cluster_resource, Audit::quiet))
    for (const auto& topic : answer.missing_topics)
      if (!context.allows(Operation::create, Resource::topic, topic.name.view())) denied.push_back(topic.name.view());
  if (!denied.empty()) return fmt::format("Unauthorized to CREATE on topics {}.", first_few(denied, ", "));
  const Duration pause = Duration::from_ms(std::int64_t{2} * answer.response.heartbeat_interval_ms);
  const std::vector<std::string> failures =
      context.doors.topic_creation->ask_for_streams_topics(answer.missing_topics, pause, context);
  return failures.empty() ? "" : fmt::format("Creation failed: {}.", first_few(failures, ", "));
}

}  // namespace

io::Task<StreamsGroupHeartbeatResponse> streams_group_heartbeat(const StreamsGroupHeartbeatRequest& request,
                                                                RequestContext& context) {
  if (!serves_streams_groups(context)) co_return failed<StreamsGroupHeartbeatResponse>(ErrorCode::unsupported_version);
  if (!context.allows(Operation::read, Resource::group, request.group_id.view()))
    co_return failed<StreamsGroupHeartbeatResponse>(ErrorCode::group_authorization_failed);
  if (request.topology)
    if (auto refusal = refuse_topology(*request.topology, context)) co_return std::move(*refusal);
  auto answer = co_await ask_group<group::StreamsHeartbeatAnswer>(request.group_id.view(), request, context);
  if (!answer) co_return failed<StreamsGroupHeartbeatResponse>(answer.error());
  const std::string obstacle = answer->missing_topics.empty() ? "" : create_missing_topics(*answer, context);
  for (auto& status : *answer->response.status)
    if (status.status_code == std::to_underlying(group::StreamsStatus::missing_internal_topics) && !obstacle.empty())
      status.status_detail = fmt::format("{}; {}", status.status_detail.view(), obstacle);
  co_return std::move(answer->response);
}

}  // namespace highwater::server
