// What is stored with a query or a connector to check its owner later. The format is in docs/formats/owner-grants.md.
#pragma once

#include <optional>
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

  std::string principal;
  std::vector<Grant> grants;       // the permissions that the ACLs explained when they were recorded
  bool allows_if_no_acl = false;   // the cluster has allow.everyone.if.no.acl.found
  std::optional<Account> account;  // none in the records of earlier releases

  bool has_left() const { return account && account->has_left; }
  Json to_json() const;
  // The same, or null if nothing can ever be checked.
  Json to_stored_json() const;
  // Whatever cannot be read is left out.
  static OwnerGrants from_json(const Json& json);
  bool operator==(const OwnerGrants&) const = default;
};

}  // namespace highwater::services
