#include "broker/server/handlers/authentication_handlers.h"

#include "broker/server/handlers/controller_call.h"
#include "broker/server/network/pipeline.h"
#include "common/protocol/messages/create_delegation_token_request.h"
#include "common/protocol/messages/create_delegation_token_response.h"
#include "common/protocol/messages/describe_delegation_token_request.h"
#include "common/protocol/messages/describe_delegation_token_response.h"
#include "common/protocol/messages/expire_delegation_token_request.h"
#include "common/protocol/messages/expire_delegation_token_response.h"
#include "common/protocol/messages/renew_delegation_token_request.h"
#include "common/protocol/messages/renew_delegation_token_response.h"
#include "common/protocol/messages/sasl_authenticate_request.h"
#include "common/protocol/messages/sasl_authenticate_response.h"
#include "common/protocol/messages/sasl_handshake_request.h"
#include "common/protocol/messages/sasl_handshake_response.h"

namespace highwater::server {
namespace {

using namespace messages;

// During a login, Login serves the SASL requests and they never get here.
template <class Request, class Response>
io::Task<Response> unexpected_sasl(const Request& request, RequestContext&) {
  co_return controller::refused<Response>(
      request,
      {api::ErrorCode::illegal_sasl_state, "SaslAuthenticate request received after successful authentication"});
}

// Renews or expires a token. The controller checks that the caller is its owner or a renewer.
template <class Request, class Response>
io::Task<Response> change_token(const Request& request, RequestContext& context) {
  if (!may_use_token_apis(context.peer))
    co_return Response{.error_code = api::wire_code(api::ErrorCode::delegation_token_request_not_allowed),
                       .expiry_timestamp_ms = -1};
  auto asked = ask_controller<Response>(request, context, controller_caller(context));
  co_return co_await std::move(asked);
}

constexpr Handler authentication_table[] = {
    handler<SaslHandshakeRequest, SaslHandshakeResponse, unexpected_sasl, rule::anyone>(ListenerReach::both),
    handler<SaslAuthenticateRequest, SaslAuthenticateResponse, unexpected_sasl, rule::anyone>(ListenerReach::both),
    list_handler<CreateDelegationTokenRequest, CreateDelegationTokenResponse, create_delegation_token,
                 rule::per_resource>(ListenerReach::both),
    list_handler<RenewDelegationTokenRequest, RenewDelegationTokenResponse, change_token, rule::per_resource>(
        ListenerReach::both),
    list_handler<ExpireDelegationTokenRequest, ExpireDelegationTokenResponse, change_token, rule::per_resource>(
        ListenerReach::both),
    list_handler<DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, describe_delegation_token,
                 rule::per_resource>(ListenerReach::both),
};

}  // namespace

bool may_use_token_apis(const Peer& peer) {
  return !peer.principal.token_authenticated && peer.principal.name != Principal().name;
}

std::span<const Handler> authentication_handlers() { return authentication_table; }

}  // namespace highwater::server
