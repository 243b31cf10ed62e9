#include "client/admin/delegation_tokens.h"

#include "client/admin/call.h"
#include "common/protocol/api/principal_text.h"
#include "common/protocol/messages/create_delegation_token_request.h"
#include "common/protocol/messages/create_delegation_token_response.h"
#include "common/protocol/messages/describe_delegation_token_request.h"
#include "common/protocol/messages/describe_delegation_token_response.h"
#include "common/protocol/messages/expire_delegation_token_request.h"
#include "common/protocol/messages/expire_delegation_token_response.h"
#include "common/protocol/messages/renew_delegation_token_request.h"
#include "common/protocol/messages/renew_delegation_token_response.h"

namespace highwater::client::admin {
namespace {

std::string principal_of(const auto& entry) {
  return api::principal_text(entry.principal_type.view(), entry.principal_name.view());
}

DelegationToken token_of(const auto& entry, std::int64_t issued, std::int64_t expires, std::int64_t last) {
  const std::string owner = principal_of(entry);
  // Brokers before KIP-373 name no requester.
  const std::string requester = entry.token_requester_principal_name.empty()
                                    ? owner
                                    : api::principal_text(entry.token_requester_principal_type.view(),
                                                          entry.token_requester_principal_name.view());
  return {
      entry.token_id.str(), std::string(as_text(entry.hmac.view())), owner, requester, {}, {issued}, {expires}, {last}};
}

constexpr auto parse_expiry = [](const auto& response, NodeId) {
  return unless_failed(response, WallTime{response.expiry_timestamp_ms});
};

}  // namespace

io::Task<Result<DelegationToken>> create_token(Client client, std::string_view owner,
                                               const std::vector<std::string>& renewers, std::int64_t lifetime_ms) {
  messages::CreateDelegationTokenRequest request;
  request.owner_principal_type = api::principal_type(owner);
  request.owner_principal_name = api::principal_name(owner);
  for (const std::string& renewer : renewers)
    request.renewers.push_back({api::principal_type(renewer), api::principal_name(renewer)});
  request.max_lifetime_ms = lifetime_ms;
  const auto parse = [renewers](const auto& response, NodeId) {
    DelegationToken token =
        token_of(response, response.issue_timestamp_ms, response.expiry_timestamp_ms, response.max_timestamp_ms);
    token.renewers = renewers;
    return unless_failed(response, std::move(token));
  };
  return call<messages::CreateDelegationTokenResponse, DelegationToken>(client, Target::any_broker(),
                                                                        std::move(request), parse);
}

io::Task<Result<WallTime>> renew_token(Client client, std::string_view hmac, std::int64_t period_ms) {
  const messages::RenewDelegationTokenRequest request{wire::Blob(as_bytes(hmac)), period_ms};
  return call<messages::RenewDelegationTokenResponse, WallTime>(client, Target::any_broker(), request, parse_expiry);
}

io::Task<Result<WallTime>> expire_token(Client client, std::string_view hmac, std::int64_t period_ms) {
  const messages::ExpireDelegationTokenRequest request{wire::Blob(as_bytes(hmac)), period_ms};
  return call<messages::ExpireDelegationTokenResponse, WallTime>(client, Target::any_broker(), request, parse_expiry);
}

io::Task<Result<std::vector<DelegationToken>>> describe_tokens(Client client, const std::vector<std::string>& owners) {
  messages::DescribeDelegationTokenRequest request;
  request.owners.emplace();
  for (const std::string& owner : owners)
    request.owners->push_back({api::principal_type(owner), api::principal_name(owner)});
  if (owners.empty()) request.owners.reset();
  const auto parse = [](const auto& response, NodeId) {
    std::vector<DelegationToken> tokens;
    for (const auto& entry : response.tokens) {
      tokens.push_back(token_of(entry, entry.issue_timestamp, entry.expiry_timestamp, entry.max_timestamp));
      for (const auto& renewer : entry.renewers) tokens.back().renewers.push_back(principal_of(renewer));
    }
    return unless_failed(response, std::move(tokens));
  };
  return call<messages::DescribeDelegationTokenResponse, std::vector<DelegationToken>>(client, Target::any_broker(),
                                                                                       std::move(request), parse);
}

}  // namespace highwater::client::admin
