// AlterShareGroupOffsets (KIP-932): sets the start offsets of an empty share group, which is created if necessary.
#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/group_protocols.h"
#include "common/protocol/messages/alter_share_group_offsets_request.h"
#include "common/protocol/messages/alter_share_group_offsets_response.h"

namespace highwater::server {

io::Task<messages::AlterShareGroupOffsetsResponse> alter_share_group_offsets(
    const messages::AlterShareGroupOffsetsRequest& request, RequestContext& context) {
  using api::ErrorCode;
  using Response = messages::AlterShareGroupOffsetsResponse;
  if (!serves_share_groups(context)) co_return explained<Response>(ErrorCode::unsupported_version);
  if (!context.allows(Operation::read, Resource::group, request.group_id.view()))
    co_return explained<Response>(ErrorCode::group_authorization_failed);
  if (request.group_id.empty()) co_return explained<Response>(ErrorCode::invalid_group_id);

  messages::AlterShareGroupOffsetsRequest allowed{request.group_id, {}};
  std::vector<Response::AlterShareGroupOffsetsResponseTopic> denied;
  for (const auto& topic : request.topics) {
    if (context.allows(Operation::read, Resource::topic, topic.topic_name.view())) {
      allowed.topics.push_back(topic);
      continue;
    }
    denied.emplace_back().topic_name = topic.topic_name;
    for (const auto& partition : topic.partitions) {
      denied.back().partitions.emplace_back().partition_index = partition.partition_index;
      explain(denied.back().partitions.back(), ErrorCode::topic_authorization_failed);
    }
  }
  auto answer = co_await ask_group<Response>(request.group_id.view(), allowed, context);
  if (!answer) co_return explained<Response>(answer.error());
  if (answer->error_code == 0) answer->responses.insert(answer->responses.begin(), denied.begin(), denied.end());
  co_return std::move(*answer);
}

}  // namespace highwater::server
