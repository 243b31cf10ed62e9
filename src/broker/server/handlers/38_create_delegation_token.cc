// CreateDelegationToken: authorized here, decided by the controller.
// v3 a token for another owner (KIP-373)
#include "broker/server/handlers/authentication_handlers.h"
#include "broker/server/handlers/controller_call.h"
#include "common/protocol/api/principal_text.h"
#include "common/protocol/messages/create_delegation_token_request.h"
#include "common/protocol/messages/create_delegation_token_response.h"

namespace highwater::server {

io::Task<messages::CreateDelegationTokenResponse> create_delegation_token(
    const messages::CreateDelegationTokenRequest& request, RequestContext& context) {
  const engine::ControllerCaller caller = controller_caller(context);
  const std::string owner = api::token_owner(request, caller.principal);
  const auto refusal = [&](api::ErrorCode error) {
    messages::CreateDelegationTokenResponse response;
    response.error_code = api::wire_code(error);
    api::set_token_principals(response, owner, caller.principal);
    response.issue_timestamp_ms = response.expiry_timestamp_ms = response.max_timestamp_ms = -1;
    return response;
  };
  if (!may_use_token_apis(context.peer)) co_return refusal(api::ErrorCode::delegation_token_request_not_allowed);
  if (owner != caller.principal && !context.allows(Operation::create_tokens, Resource::user, owner))
    co_return refusal(api::ErrorCode::delegation_token_authorization_failed);
  // Services learn their users' principals from this refusal, which must not depend on the controller.
  for (const auto& renewer : request.renewers)
    if (renewer.principal_type != "User") co_return refusal(api::ErrorCode::invalid_principal_type);
  auto asked = ask_controller<messages::CreateDelegationTokenResponse>(request, context, caller);
  co_return co_await std::move(asked);
}

}  // namespace highwater::server
