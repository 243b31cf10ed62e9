// Decides whether a principal may perform an operation on a resource. A decision costs O(log n) for each resource
// pattern that covers the name, and for each of the subject's groups that the pattern's ACLs could name. Address
// ranges cost as much again for each prefix length that those ACLs use.
// Kafka, which has no groups: StandardAuthorizerData, Authorizer.authorizeByResourceType.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "common/machines/access/groups.h"
#include "common/machines/metadata/acl_index.h"
#include "common/protocol/api/acl.h"

namespace highwater::access {

inline constexpr std::string_view cluster_name = "kafka-cluster";
inline constexpr std::string_view wildcard = "*";

struct Policy {
  std::set<std::string, std::less<>> super_users;  // as "User:name" or "Group:name"
  bool allow_if_no_acl = false;                    // allow.everyone.if.no.acl.found
};

struct Subject {
  std::string_view principal;  // "User:name"
  // As Java prints it: "0:0:0:0:0:0:0:1", not "::1". A range stands for its addresses that no narrower ACL names.
  std::string_view host;
  const Groups* groups = nullptr;  // null: none
  bool groups_grant = true;        // false: only the DENY of a group counts

  // Equal for subjects whose groups lead to equal decisions.
  Uuid groups_digest() const;
};

struct Action {
  api::AclOperation operation;
  api::AclResource resource;
  std::string_view name;
};

struct Decision {
  bool allowed = false;
  bool super_user = false;
  const metadata::AclImage* acl = nullptr;  // the ACL that decided, if any; owned by the index
  std::string_view super_principal = {};    // the entry of super.users that decided; owned by the policy
};

Decision decide(const Policy& policy, const metadata::AclIndex& acls, const Subject& subject, const Action& action);

// Whether the operation is allowed on at least one resource of the type. Reads only the subject's own ACLs.
bool allows_any(const Policy& policy, const metadata::AclIndex& acls, const Subject& subject,
                api::AclOperation operation, api::AclResource resource);

}  // namespace highwater::access
