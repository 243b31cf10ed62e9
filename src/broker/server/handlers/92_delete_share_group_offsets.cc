// DeleteShareGroupOffsets (KIP-932): deletes the state that an empty share group has for some topics.
#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "broker/server/handlers/group_protocols.h"
#include "common/protocol/messages/delete_share_group_offsets_request.h"
#include "common/protocol/messages/delete_share_group_offsets_response.h"

namespace highwater::server {

io::Task<messages::DeleteShareGroupOffsetsResponse> delete_share_group_offsets(
    const messages::DeleteShareGroupOffsetsRequest& request, RequestContext& context) {
  using api::ErrorCode;
  using Response = messages::DeleteShareGroupOffsetsResponse;
  if (!serves_share_groups(context)) co_return explained<Response>(ErrorCode::unsupported_version);
  if (!context.allows(Operation::remove, Resource::group, request.group_id.view()))
    co_return explained<Response>(ErrorCode::group_authorization_failed);
  if (request.group_id.empty()) co_return explained<Response>(ErrorCode::invalid_group_id);

  messages::DeleteShareGroupOffsetsRequest allowed{request.group_id, {}};
  std::vector<Response::DeleteShareGroupOffsetsResponseTopic> denied;
  for (const auto& topic : request.topics) {
    if (context.allows(Operation::read, Resource::topic, topic.topic_name.view())) {
      allowed.topics.push_back(topic);
      continue;
    }
    denied.emplace_back().topic_name = topic.topic_name;
    explain(denied.back(), ErrorCode::topic_authorization_failed);
  }
  auto answer = co_await ask_group<Response>(request.group_id.view(), allowed, context);
  if (!answer) co_return explained<Response>(answer.error());
  if (answer->error_code == 0) answer->responses.insert(answer->responses.begin(), denied.begin(), denied.end());
  co_return std::move(*answer);
}

}  // namespace highwater::server
