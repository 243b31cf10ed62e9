// ShareAcknowledge: accepts, releases, rejects or renews delivered records, or closes a share session (KIP-932).
// v2 renewal (KIP-1222)
#include <utility>

#include "broker/engine/share/share_node.h"
#include "broker/engine/share/share_partitions.h"
#include "broker/server/handlers/leader_hint.h"
#include "broker/server/handlers/share_call.h"
#include "common/protocol/messages/share_acknowledge_request.h"
#include "common/protocol/messages/share_acknowledge_response.h"

namespace highwater::server {

using messages::ShareAcknowledgeResponse;

io::Task<ShareAcknowledgeResponse> share_acknowledge(const messages::ShareAcknowledgeRequest& request,
                                                     RequestContext& context) {
  const engine::ShareError refusal = check_share_member(request.group_id, request.member_id, context);
  if (refusal.code != api::ErrorCode::none) co_return share_refusal<ShareAcknowledgeResponse>(refusal);
  engine::ShareNode& node = context.doors.share_partitions->node();
  auto member =
      node.begin_acknowledge({request.group_id->view(), request.member_id->view(), request.share_session_epoch});
  if (!member) co_return share_refusal<ShareAcknowledgeResponse>({member.error()});

  const engine::ShareCaller caller = share_caller(std::move(*member), context);
  ShareAcknowledging acknowledging(request);
  acknowledging.start(caller, context);
  const ShareAcknowledging::Results results = co_await acknowledging.finish(context);
  if (request.share_session_epoch == share::closing_epoch) node.close(caller.member);

  ShareAcknowledgeResponse response;
  response.acquisition_lock_timeout_ms = static_cast<std::int32_t>(caller.settings.lock_duration.ms());
  for (const auto& [partition, error] : results) {
    auto& data = last_topic(response.responses, partition.topic_id).partitions.emplace_back();
    data.partition_index = partition.index;
    data.error_code = api::wire_code(error.code);
    data.error_message = message_of(error);
    if (names_new_leader(error.code)) hint_leader(context, partition, data.current_leader, response.node_endpoints);
  }
  co_return response;
}

}  // namespace highwater::server
