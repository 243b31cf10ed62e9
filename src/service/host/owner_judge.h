// Decides on the permissions of one owner, as the brokers would. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

#include "service/host/owner_acls.h"
#include "service/host/owner_grants.h"

namespace highwater::services {

// What the brokers decide by.
struct AccessRules {
  metadata::AclIndex acls;
  std::optional<client::admin::AccessPolicy> policy;  // none if the broker does not tell it
};

class OwnerJudge {
 public:
  // The first two outlive the object. `account` counts instead of the owner's stored one.
  OwnerJudge(const AccessRules& rules, const OwnerGrants& owner, const std::optional<Account>& account);

  access::Decision decide(const Permission& permission) const;
  std::optional<std::size_t> first_lost_grant() const;

 private:
  const AccessRules& rules_;
  const OwnerGrants& owner_;
  access::Groups groups_;
  access::Policy policy_;
};

// What to record for work that was stored without grants. Both members are empty for a super user.
struct LateGrants {
  OwnerGrants::Grants grants;
  // Set instead if the ACLs do not allow this permission, but the owner may have it from another source.
  std::optional<OwnerGrants::Grant> unexplained;
};

// `needs` are the sets of permissions that each suffice for the work. If the owner certainly has none of them, the
// result is the first, so that its loss is found.
LateGrants find_late_grants(const AccessRules& rules, const OwnerGrants& owner, const std::optional<Account>& account,
                            std::span<const OwnerGrants::Grants> needs);

}  // namespace highwater::services
