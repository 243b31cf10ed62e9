#include "client/admin/acls.h"

#include "client/admin/call.h"
#include "common/protocol/messages/create_acls_request.h"
#include "common/protocol/messages/create_acls_response.h"
#include "common/protocol/messages/delete_acls_response.h"
#include "common/protocol/messages/describe_acls_response.h"

namespace highwater::client::admin {

namespace {

// A null principal or host matches all; an empty one would match none.
void match_all_rules(auto& filter, const AclTarget& target) {
  filter.resource_type_filter = std::to_underlying(target.resource);
  filter.resource_name_filter = wire::Text(target.name);
  filter.pattern_type_filter = std::to_underlying(target.pattern);
  filter.principal_filter.reset();
  filter.host_filter.reset();
  filter.operation = std::to_underlying(api::AclOperation::any);
  filter.permission_type = std::to_underlying(api::AclPermission::any);
}

}  // namespace

io::Task<Result<AclBindings>> describe_acls(Client client, const std::optional<AclTarget>& filter) {
  const auto parse = [](const auto& response, NodeId) {
    AclBindings bindings;
    for (const auto& one : response.resources) {
      AclRules& rules = bindings[{static_cast<api::AclResource>(one.resource_type), one.resource_name.str(),
                                  static_cast<api::AclPattern>(one.pattern_type)}];
      for (const auto& acl : one.acls)
        rules.insert({acl.principal.str(), acl.host.str(), static_cast<api::AclOperation>(acl.operation),
                      static_cast<api::AclPermission>(acl.permission_type)});
    }
    return unless_failed(response, std::move(bindings));
  };
  return call<messages::DescribeAclsResponse, AclBindings>(client, Target::any_broker(), describe_acls_request(filter),
                                                           parse);
}

io::Task<Status> create_acls(Client client, const AclTarget& target, const AclRules& rules) {
  return create_acl_bindings(client, {{target, rules}});
}

io::Task<Status> create_acl_bindings(Client client, const AclBindings& bindings) {
  messages::CreateAclsRequest request;
  for (const auto& [target, rules] : bindings)
    for (const AclRule& rule : rules)
      request.creations.push_back({.resource_type = std::to_underlying(target.resource),
                                   .resource_name = target.name,
                                   .resource_pattern_type = std::to_underlying(target.pattern),
                                   .principal = rule.principal,
                                   .host = rule.host,
                                   .operation = std::to_underlying(rule.operation),
                                   .permission_type = std::to_underlying(rule.permission)});
  const auto parse = [count = request.creations.size()](const auto& response, NodeId) -> Status {
    for (const auto& one : response.results)
      if (const Status status = status_of(one); !status) return status;
    return response.results.size() == count ? Status{} : malformed();
  };
  return call<messages::CreateAclsResponse>(client, Target::any_broker(), std::move(request), parse);
}

io::Task<Status> delete_acls(Client client, const AclTarget& filter, const AclRules& rules) {
  return delete_acl_bindings(client, {{filter, rules}});
}

io::Task<Status> delete_acl_bindings(Client client, const AclBindings& filters) {
  messages::DeleteAclsRequest request;
  for (const auto& [filter, rules] : filters)
    for (auto& entry : delete_acls_request(filter, rules).filters) request.filters.push_back(std::move(entry));
  const auto parse = [](const auto& response, NodeId) -> Status {
    if (response.filter_results.empty()) return malformed();
    for (const auto& one : response.filter_results) {
      if (const Status status = status_of(one); !status) return status;
      for (const auto& acl : one.matching_acls)
        if (const Status status = status_of(acl); !status) return status;
    }
    return {};
  };
  return call<messages::DeleteAclsResponse>(client, Target::any_broker(), std::move(request), parse);
}

messages::DescribeAclsRequest describe_acls_request(const std::optional<AclTarget>& filter) {
  messages::DescribeAclsRequest request;
  match_all_rules(request, filter.value_or(AclTarget{api::AclResource::any, "", api::AclPattern::any}));
  if (!filter) request.resource_name_filter.reset();
  return request;
}

messages::DeleteAclsRequest delete_acls_request(const AclTarget& filter, const AclRules& rules) {
  messages::DeleteAclsRequest request;
  if (rules.empty()) match_all_rules(request.filters.emplace_back(), filter);
  for (const AclRule& rule : rules) {
    auto& entry = request.filters.emplace_back();
    match_all_rules(entry, filter);
    entry.principal_filter = wire::Text(rule.principal);
    entry.host_filter = wire::Text(rule.host);
    entry.operation = std::to_underlying(rule.operation);
    entry.permission_type = std::to_underlying(rule.permission);
  }
  return request;
}

}  // namespace highwater::client::admin
