#include "common/machines/metadata/acl_index.h"

namespace highwater::metadata {
namespace {

AclKey acl_key(std::string_view section, const Uuid& id, const AclImage& acl) {
  return {section,           acl.resource_type,   acl.pattern_type,
          acl.resource_name, acl.principal,       acl.host,
          acl.operation,     acl.permission_type, id};
}

}  // namespace

void AclIndex::add(const Uuid& id, const AclImage& acl) {
  if (by_resource_.contains(acl_key({}, id, acl))) return;  // replacing the value would leave its key dangling
  const auto stored = std::make_shared<const AclImage>(acl);
  by_resource_.set(acl_key({}, id, *stored), stored);
  by_principal_.set(acl_key(stored->principal, id, *stored), stored);
}

void AclIndex::remove(const Uuid& id, const AclImage& acl) {
  by_resource_.erase(acl_key({}, id, acl));
  by_principal_.erase(acl_key(acl.principal, id, acl));
}

bool AclIndex::contains(const AclImage& acl) const {
  const auto at = by_resource_.lower_bound(acl_key({}, {}, acl));
  return at != by_resource_.end() && *at->second == acl;
}

}  // namespace highwater::metadata
