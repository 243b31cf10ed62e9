#include "common/machines/metadata/acl_index.h"

namespace highwater::metadata {
namespace {

AclKey acl_key(std::string_view section, const Uuid& id, const AclImage& acl) {
  return {section,           acl.resource_type,   acl.pattern_type,
          acl.resource_name, acl.principal,       acl.host,
          acl.operation,     acl.permission_type, id};
}

AclKey range_key(const Uuid& id, const AclImage& acl, const AddressRange& range) {
  AclKey key = acl_key({}, id, acl);
  key.host = range.key();
  return key;
}

}  // namespace

void AclIndex::add(const Uuid& id, const AclImage& acl) {
  if (by_resource_.contains(acl_key({}, id, acl))) return;  // replacing the value would leave its key dangling
  const auto stored = std::make_shared<const IndexedAcl>(IndexedAcl{acl, AddressRange::parse(acl.host)});
  by_resource_.set(acl_key({}, id, *stored), stored);
  by_principal_.set(acl_key(stored->principal, id, *stored), stored);
  if (!stored->range) return;
  // Two spellings of one range have equal keys if the caller has no ids.
  const AclKey key = range_key(id, *stored, *stored->range);
  if (!by_range_.contains(key)) by_range_.set(key, stored);
}

void AclIndex::remove(const Uuid& id, const AclImage& acl) {
  by_resource_.erase(acl_key({}, id, acl));
  by_principal_.erase(acl_key(acl.principal, id, acl));
  if (const auto range = AddressRange::parse(acl.host)) by_range_.erase(range_key(id, acl, *range));
}

bool AclIndex::contains(const AclImage& acl) const {
  const auto at = by_resource_.lower_bound(acl_key({}, {}, acl));
  return at != by_resource_.end() && *at->second == acl;
}

}  // namespace highwater::metadata
