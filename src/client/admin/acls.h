// Admin calls about access control lists (KIP-140).
#pragma once

#include <set>

#include "client/admin/client.h"
#include "common/protocol/api/acl.h"
#include "common/protocol/messages/delete_acls_request.h"
#include "common/protocol/messages/describe_acls_request.h"

namespace highwater::client::admin {

// A resource pattern, or a filter for such patterns.
struct AclTarget {
  api::AclResource resource = api::AclResource::topic;
  std::string name;
  api::AclPattern pattern = api::AclPattern::literal;

  auto operator<=>(const AclTarget&) const = default;
};

struct AclRule {
  std::string principal;
  std::string host;
  api::AclOperation operation = api::AclOperation::all;
  api::AclPermission permission = api::AclPermission::allow;

  auto operator<=>(const AclRule&) const = default;
};

using AclRules = std::set<AclRule>;
using AclBindings = std::map<AclTarget, AclRules>;

// Without `filter`: all ACLs.
io::Task<Result<AclBindings>> describe_acls(Client client, const std::optional<AclTarget>& filter);

// Returns the first error. Creating an ACL twice is harmless, so a retry sends all rules.
io::Task<Status> create_acls(Client client, const AclTarget& target, const AclRules& rules);

// Empty `rules`: all rules of the matching resources. Returns the first error.
io::Task<Status> delete_acls(Client client, const AclTarget& filter, const AclRules& rules);

// The same for several resources, in one request.
io::Task<Status> create_acl_bindings(Client client, const AclBindings& bindings);
io::Task<Status> delete_acl_bindings(Client client, const AclBindings& filters);

// The requests that describe_acls() and delete_acls() send.
messages::DescribeAclsRequest describe_acls_request(const std::optional<AclTarget>& filter);

messages::DeleteAclsRequest delete_acls_request(const AclTarget& filter, const AclRules& rules);

}  // namespace highwater::client::admin
