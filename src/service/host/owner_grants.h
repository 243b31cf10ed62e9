// What is stored with a query or a connector to check its owner later. The format is in
// docs/dev/formats/owner-grants.md.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/foundation/json/json.h"
#include "service/host/user.h"

namespace highwater::services {

struct OwnerGrants {
  struct Grant {
    api::AclOperation operation;
    api::AclResource resource;
    std::string name;

    bool operator==(const Grant&) const = default;
  };

  using Grants = std::vector<Grant>;

  std::string principal;
  Grants grants;                   // the permissions that the ACLs explained when they were recorded
  bool allows_if_no_acl = false;   // the cluster has allow.everyone.if.no.acl.found
  std::optional<Account> account;  // none in the records of earlier releases
  bool may_be_super_user = false;  // nothing was denied to her; counts only if the brokers do not list super users

  bool has_left() const { return account && account->has_left; }
  Json to_json() const;
  // The same, or null for a user who acts as the service.
  Json to_stored_json() const;
  // Whatever cannot be read is left out.
  static OwnerGrants from_json(const Json& json);
  // Of the work of `principal`, for which `json` may be null.
  static OwnerGrants from_json(const Json& json, const std::string& principal);
  bool operator==(const OwnerGrants&) const = default;
};

OwnerGrants::Grants as_grants(std::span<const Permission> permissions);

}  // namespace highwater::services
