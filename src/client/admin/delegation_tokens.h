// Admin calls about delegation tokens (KIP-48). Principals are "Type:name". A period of -1 stands for the broker's
// default, or in expire_token() for "now".
#pragma once

#include <string_view>

#include "client/admin/client.h"

namespace highwater::client::admin {

struct DelegationToken {
  std::string id;
  std::string hmac;  // binary; secret
  std::string owner;
  std::string requester;
  std::vector<std::string> renewers;
  WallTime issued;
  WallTime expires;
  WallTime renewable_until;
};

// An empty `owner` is the caller.
io::Task<Result<DelegationToken>> create_token(Client client, std::string_view owner,
                                               const std::vector<std::string>& renewers, std::int64_t lifetime_ms);
// These two return the new expiry time.
io::Task<Result<WallTime>> renew_token(Client client, std::string_view hmac, std::int64_t period_ms);
io::Task<Result<WallTime>> expire_token(Client client, std::string_view hmac, std::int64_t period_ms);
// Empty `owners`: all tokens that the caller may see.
io::Task<Result<std::vector<DelegationToken>>> describe_tokens(Client client, const std::vector<std::string>& owners);

}  // namespace highwater::client::admin
