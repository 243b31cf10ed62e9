// DescribeDelegationToken: the tokens that the caller owns, requested or may renew, and those that its ACLs show.
#include <algorithm>
#include <set>

#include "broker/server/handlers/authentication_handlers.h"
#include "common/foundation/crypto/delegation_token.h"
#include "common/io/reactor.h"
#include "common/machines/configs/broker_settings.h"
#include "common/machines/configs/values.h"
#include "common/protocol/api/error_code.h"
#include "common/protocol/api/principal_text.h"
#include "common/protocol/messages/describe_delegation_token_request.h"
#include "common/protocol/messages/describe_delegation_token_response.h"

namespace highwater::server {
namespace {

using messages::DescribeDelegationTokenResponse;

constexpr std::size_t token_owners_max = 10'000;  // in a request; beyond it: INVALID_REQUEST
constexpr std::size_t tokens_per_turn = 128;

bool involves(const metadata::DelegationTokenImage& token, const std::set<std::string>& principals) {
  return principals.contains(token.owner) || principals.contains(token.requester) ||
         std::ranges::any_of(token.renewers, [&](const std::string& renewer) { return principals.contains(renewer); });
}

auto described_token(const std::string& id, const metadata::DelegationTokenImage& token, std::string_view secret_key) {
  DescribeDelegationTokenResponse::DescribedDelegationToken entry;
  api::set_token_principals(entry, token.owner, token.requester);
  entry.issue_timestamp = token.issued_ms;
  entry.expiry_timestamp = token.expires_ms;
  entry.max_timestamp = token.max_ms;
  entry.token_id = id;
  entry.hmac = wire::Blob(as_bytes(crypto::delegation_token_hmac(secret_key, id)));
  for (const std::string& renewer : token.renewers)
    entry.renewers.push_back({api::principal_type(renewer), api::principal_name(renewer)});
  return entry;
}

}  // namespace

io::Task<DescribeDelegationTokenResponse> describe_delegation_token(
    const messages::DescribeDelegationTokenRequest& request, RequestContext& context) {
  const auto refusal = [](api::ErrorCode error) { return DescribeDelegationTokenResponse{api::wire_code(error)}; };
  if (!may_use_token_apis(context.peer)) co_return refusal(api::ErrorCode::delegation_token_request_not_allowed);
  const configs::ConfigReader config(configs::Scope::broker, context.doors.settings->text);
  const std::string secret_key(configs::trim(config.text("delegation.token.secret.key")));
  if (secret_key.empty()) co_return refusal(api::ErrorCode::delegation_token_auth_disabled);
  std::set<std::string> owners;
  if (request.owners) {
    if (request.owners->size() > token_owners_max) co_return refusal(api::ErrorCode::invalid_request);
    for (const auto& owner : *request.owners)
      owners.insert(api::principal_text(owner.principal_type.view(), owner.principal_name.view()));
  }

  const std::set<std::string> caller{context.peer.principal.text()};
  io::Reactor& reactor = *context.doors.reactor;
  DescribeDelegationTokenResponse response;
  std::size_t seen = 0;
  for (const auto& [id, token] : context.image->delegation_tokens()) {
    if (++seen % tokens_per_turn == 0) co_await reactor.sleep_until(reactor.now());
    if (request.owners && !involves(token, owners)) continue;
    if (involves(token, caller) || context.allows(Operation::describe, Resource::delegation_token, id, Audit::quiet) ||
        context.allows(Operation::describe_tokens, Resource::user, token.owner, Audit::quiet))
      response.tokens.push_back(described_token(id, token, secret_key));
  }
  if (response.tokens.size() > tokens_per_turn) context.answer_length = AnswerLength::long_list;
  co_return response;
}

}  // namespace highwater::server
