// Tells whether the owner of a stored object, such as a query, has lost a permission. The owner's credentials are not
// stored, so this evaluates the cluster's ACLs, which the service lists with its own identity. Only a certain loss is
// reported: never for a super user, for a permission from another source than ACLs, or while ACLs cannot be listed.
// Thread-safe; calls block.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "foundation/json/json.h"
#include "services/frame/service.h"

namespace highwater::services {

// The permissions of an owner that the ACLs explained when they were recorded. Store it with the object.
struct OwnerGrants {
  struct Grant {
    api::AclOperation operation;
    api::AclResource resource;
    std::string name;

    bool operator==(const Grant&) const = default;
  };

  std::string principal;
  std::vector<Grant> grants;      // empty: no loss is ever reported
  bool allows_if_no_acl = false;  // the cluster has allow.everyone.if.no.acl.found

  // The format is in docs/formats/owner-grants.md. Whatever cannot be read is left out.
  Json to_json() const;
  static OwnerGrants from_json(const Json& json);
  bool operator==(const OwnerGrants&) const = default;
};

class OwnerRights {
 public:
  // Does not contact the cluster.
  explicit OwnerRights(Context& context);
  ~OwnerRights();

  // Call it when `user` creates, replaces or resumes the object, with permissions that User::may() has confirmed. A
  // failure means that the cluster did not respond: send a 503.
  Result<OwnerGrants> record(const User& user, std::span<const Permission> permissions);
  // "User:alice no longer has READ on topic orders.", or nothing. A failure means that the cluster did not respond:
  // change nothing. The ACLs are cached for Context::login_cache_time(), so one call per object is cheap.
  Result<std::optional<std::string>> find_loss(const OwnerGrants& owner);

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace highwater::services
