#include "client/admin/access.h"

#include <algorithm>

#include "client/admin/call.h"
#include "common/protocol/messages/describe_cluster_request.h"
#include "common/protocol/messages/describe_cluster_response.h"

namespace highwater::client::admin {
namespace {

using messages::DescribeClusterResponse;

std::vector<std::string> principal_list(const std::vector<wire::Text>& texts) {
  std::vector<std::string> principals;
  for (const wire::Text& text : texts) principals.push_back(text.str());
  return principals;
}

// A state of a later release must not be taken for a verdict.
api::DirectoryState directory_state(std::int8_t code) {
  const bool is_known = code >= 0 && code <= std::to_underlying(api::DirectoryState::unavailable);
  return is_known ? api::DirectoryState{code} : api::DirectoryState::unavailable;
}

io::Task<Result<std::optional<AccessFacts>>> describe_some(Client client, std::vector<std::string> principals) {
  messages::DescribeClusterRequest request{.include_policy = true};
  for (const std::string& principal : principals) request.principals.emplace_back(principal);
  const auto parse = [principals](const DescribeClusterResponse& response,
                                  NodeId) -> Result<std::optional<AccessFacts>> {
    if (const Status status = status_of(response); !status) return std::unexpected(status.error());
    if (!response.policy) return std::nullopt;
    if (response.principals.size() != principals.size()) return malformed();
    const auto& policy = *response.policy;
    AccessFacts facts{{policy.has_authorizer, policy.allow_if_no_acl, principal_list(policy.super_users),
                       policy.groups_from_directory, policy.groups_from_tokens, policy.node_without_groups}};
    for (std::size_t i = 0; i < principals.size(); ++i) {
      const auto& one = response.principals[i];
      facts.principals[principals[i]] = {directory_state(one.state), principal_list(one.related), one.is_complete,
                                         one.has_scram_credential};
    }
    return facts;
  };
  return call<DescribeClusterResponse, std::optional<AccessFacts>>(client, Target::any_broker(), std::move(request),
                                                                   parse);
}

}  // namespace

io::Task<Result<std::optional<LoginFacts>>> describe_login(Client client) {
  const auto parse = [](const DescribeClusterResponse& response, NodeId) {
    std::optional<LoginFacts> facts;
    if (const auto& login = response.login)
      facts = LoginFacts{login->principal.str(), api::LoginSource{login->source}, login->follows_directory,
                         principal_list(login->groups), login->are_groups_known};
    return unless_failed(response, std::move(facts));
  };
  return call<DescribeClusterResponse, std::optional<LoginFacts>>(
      client, Target::any_broker(), messages::DescribeClusterRequest{.include_login = true}, parse);
}

io::Task<Result<std::optional<AccessFacts>>> describe_access(Client client, std::vector<std::string> principals) {
  AccessFacts facts;
  auto next = principals.begin();
  do {
    const auto end = std::ranges::next(next, api::described_principals_max, principals.end());
    std::vector<std::string> some(next, end);
    next = end;
    auto part = co_await describe_some(client, std::move(some));
    if (!part || !*part) co_return part;
    facts.policy = std::move((*part)->policy);
    facts.principals.merge((*part)->principals);
  } while (next != principals.end());
  co_return std::optional(std::move(facts));
}

}  // namespace highwater::client::admin
