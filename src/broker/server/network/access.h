// Who sends a request, and the access rule that every API declares.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/machines/access/acl_decision.h"
#include "common/protocol/api/access.h"
#include "common/protocol/api/acl.h"

namespace highwater::auth {
class AccountWatch;
}

namespace highwater::server {

struct Principal {
  std::string type = "User";
  std::string name = "ANONYMOUS";
  bool token_authenticated = false;       // logged in with a delegation token
  access::GroupsHandle groups = nullptr;  // null: none
  api::LoginSource source = api::LoginSource::other;
  std::shared_ptr<const auth::AccountWatch> watch = nullptr;  // null unless a directory can change the groups

  std::string text() const { return type + ":" + name; }
};

using Operation = api::AclOperation;
using Resource = api::AclResource;

inline constexpr std::string_view cluster_resource = access::cluster_name;

// A denial is not logged if it only filters a listing, or if another right may still allow the request.
enum class Audit : std::uint8_t { logged, quiet };

// Has no default: a handler cannot be registered without one.
struct AccessRule {
  enum class Kind : std::uint8_t { anyone, cluster, per_resource };

  constexpr AccessRule(Kind rule_kind, Operation cluster_operation) : kind(rule_kind), operation(cluster_operation) {}

  Kind kind;
  Operation operation;
};

namespace rule {

inline constexpr AccessRule anyone{AccessRule::Kind::anyone, Operation::unknown};
// The rights depend on the request's content, so the handler checks them with RequestContext::allows.
// tests/broker/support/access_matrix.py lists them, and its test fails for an API that is missing there.
inline constexpr AccessRule per_resource{AccessRule::Kind::per_resource, Operation::unknown};
// The pipeline checks the right; without it the handler does not run.
constexpr AccessRule cluster(Operation operation) { return {AccessRule::Kind::cluster, operation}; }
inline constexpr AccessRule nodes_only = cluster(Operation::cluster_action);

}  // namespace rule

}  // namespace highwater::server
