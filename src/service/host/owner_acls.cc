#include "service/host/owner_acls.h"

#include <utility>

namespace highwater::services {

metadata::AclIndex owner_acls(const client::admin::AclBindings& bindings) {
  metadata::AclIndex index;
  for (const auto& [target, rules] : bindings) {
    for (const client::admin::AclRule& rule : rules) {
      const auto range = metadata::AddressRange::parse(rule.host);
      const bool is_for_all = rule.permission == api::AclPermission::allow || (range && range->prefix_bits() == 0);
      const metadata::AclImage acl{std::to_underlying(target.resource), target.name,
                                   std::to_underlying(target.pattern),  rule.principal,
                                   is_for_all ? "*" : rule.host,        std::to_underlying(rule.operation),
                                   std::to_underlying(rule.permission)};
      if (!index.contains(acl)) index.add({}, acl);
    }
  }
  return index;
}

}  // namespace highwater::services
