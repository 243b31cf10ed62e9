#include "common/machines/access/acl_filter.h"

#include <utility>

#include "common/machines/access/acl_decision.h"

namespace highwater::access {
namespace {

template <class Code>
bool code_matches(Code filter, std::int8_t code) {
  return filter == Code::any || std::to_underlying(filter) == code;
}

template <class Code>
bool is_up_to(Code code, Code last) {
  return code >= Code::any && code <= last;
}

}  // namespace

std::string_view AclFilter::problem() const {
  if (!is_up_to(resource, api::AclResource::user) || !is_up_to(pattern, api::AclPattern::prefixed))
    return "Unknown patternFilter.";
  if (!is_up_to(operation, api::AclOperation::two_phase_commit) || !is_up_to(permission, api::AclPermission::allow))
    return "Unknown entryFilter.";
  return {};
}

bool AclFilter::matches(const metadata::AclImage& acl) const {
  if (!code_matches(resource, acl.resource_type) || !code_matches(operation, acl.operation) ||
      !code_matches(permission, acl.permission_type))
    return false;
  if ((principal && *principal != acl.principal) || (host && *host != acl.host)) return false;
  if (pattern != api::AclPattern::match)
    return code_matches(pattern, acl.pattern_type) && (!name || *name == acl.resource_name);
  if (!name) return true;
  if (code_matches(api::AclPattern::prefixed, acl.pattern_type)) return name->starts_with(acl.resource_name);
  return *name == acl.resource_name || acl.resource_name == wildcard;
}

AclCandidates::AclCandidates(const metadata::AclIndex& acls, const AclFilter& filter) {
  first_.section = filter.principal.value_or("");
  if (filter.resource != api::AclResource::any) {
    first_.resource_type = std::to_underlying(filter.resource);
    if (filter.pattern == api::AclPattern::literal || filter.pattern == api::AclPattern::prefixed) {
      first_.pattern_type = std::to_underlying(filter.pattern);
      first_.resource_name = filter.name.value_or("");
    }
  }
  at_ = (filter.principal ? acls.by_principal() : acls.by_resource()).lower_bound(first_);
}

const metadata::AclIndex::Map::Entry* AclCandidates::next() {
  if (at_ == std::default_sentinel) return nullptr;
  const auto& entry = *at_;
  const metadata::AclKey& key = entry.first;
  if (key.section != first_.section) return nullptr;
  if (first_.resource_type != 0 && key.resource_type != first_.resource_type) return nullptr;
  if (first_.pattern_type != 0 && key.pattern_type != first_.pattern_type) return nullptr;
  if (!first_.resource_name.empty() && key.resource_name != first_.resource_name) return nullptr;
  ++at_;
  return &entry;
}

}  // namespace highwater::access
