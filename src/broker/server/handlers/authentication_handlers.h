// SASL requests outside a login, and delegation tokens.
#pragma once

#include <span>

#include "broker/server/network/answer.h"
#include "common/protocol/messages/fwd.h"

namespace highwater::server {

io::Task<messages::CreateDelegationTokenResponse> create_delegation_token(
    const messages::CreateDelegationTokenRequest& request, RequestContext& context);
io::Task<messages::DescribeDelegationTokenResponse> describe_delegation_token(
    const messages::DescribeDelegationTokenRequest& request, RequestContext& context);

// The token APIs need an authenticated caller who did not log in with a token.
bool may_use_token_apis(const Peer& peer);

std::span<const Handler> authentication_handlers();

}  // namespace highwater::server
