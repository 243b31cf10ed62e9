// JoinGroup: a member enters or re-enters a classic group and waits for the others.
// v1 rebalance timeout · v4 the member comes back with its id (KIP-394) · v5 static members (KIP-345) · v6 flexible ·
// v7 protocol type (KIP-559) · v8 reason (KIP-800) · v9 assignment may be skipped (KIP-814)
#include "broker/server/handlers/group_call.h"
#include "broker/server/handlers/group_handlers.h"
#include "common/protocol/api/versions.h"
#include "common/protocol/messages/join_group_request.h"
#include "common/protocol/messages/join_group_response.h"

namespace highwater::server {
namespace {

using api::ErrorCode;
using messages::JoinGroupRequest;
using messages::JoinGroupResponse;

// An older client cannot read null, and a newer one expects it where no protocol was chosen.
JoinGroupResponse for_version(JoinGroupResponse response, std::int16_t version) {
  const bool has_name = response.protocol_name && !response.protocol_name->empty();
  if (has_name) return response;
  if (api::join_group_protocol_is_nullable(version)) {
    response.protocol_name.reset();
  } else {
    response.protocol_name = wire::Text();
  }
  return response;
}

}  // namespace

io::Task<JoinGroupResponse> join_group(const JoinGroupRequest& request, RequestContext& context) {
  const std::int16_t version = context.version();
  const std::string_view group = request.group_id.view();
  if (!context.allows(Operation::read, Resource::group, group))
    co_return for_version(failed<JoinGroupResponse>(ErrorCode::group_authorization_failed), version);
  if (group.empty()) {
    auto refused = failed<JoinGroupResponse>(ErrorCode::invalid_group_id);
    refused.member_id = request.member_id;
    co_return for_version(std::move(refused), version);
  }
  JoinGroupRequest wanted = request;
  if (!api::join_group_has_rebalance_timeout(version)) wanted.rebalance_timeout_ms = request.session_timeout_ms;
  auto answer = co_await ask_group<JoinGroupResponse>(group, wanted, context);
  co_return for_version(answer_or_error(std::move(answer)), version);
}

}  // namespace highwater::server
