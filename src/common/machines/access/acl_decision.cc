#include "common/machines/access/acl_decision.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace highwater::access {
namespace {

using api::AclOperation;
using metadata::AclImage;
using metadata::AclKey;
using metadata::AddressRange;
using AclMap = metadata::AclIndex::Map;

constexpr std::string_view any_user = "User:*";
constexpr std::int8_t literal = std::to_underlying(api::AclPattern::literal);
constexpr std::int8_t prefixed = std::to_underlying(api::AclPattern::prefixed);

bool is_allow(const AclImage& acl) { return acl.permission_type == std::to_underlying(api::AclPermission::allow); }

bool names_operation(const AclImage& acl, AclOperation operation) {
  const auto named = static_cast<AclOperation>(acl.operation);
  return named == operation || named == AclOperation::all;
}

// Only an ALLOW implies other operations.
bool applies_to(const AclImage& acl, AclOperation operation) {
  using enum api::AclOperation;
  if (names_operation(acl, operation)) return true;
  if (!is_allow(acl)) return false;
  const auto named = static_cast<AclOperation>(acl.operation);
  if (operation == describe) return named == read || named == write || named == remove || named == alter;
  return operation == describe_configs && named == alter_configs;
}

bool same_pattern(const AclKey& left, const AclKey& right) {
  return left.resource_type == right.resource_type && left.pattern_type == right.pattern_type &&
         left.resource_name == right.resource_name;
}

// The groups whose ALLOW counts.
std::span<const std::string> granting_groups(const Subject& subject) {
  if (subject.groups == nullptr || !subject.groups_grant) return {};
  return subject.groups->principals();
}

const std::string* find_super_principal(const Policy& policy, const Subject& subject) {
  const auto& supers = policy.super_users;
  if (const auto own = supers.find(subject.principal); own != supers.end()) return &*own;
  for (auto at = supers.lower_bound(group_prefix); at != supers.end() && at->starts_with(group_prefix); ++at)
    if (std::ranges::binary_search(granting_groups(subject), *at)) return &*at;
  return nullptr;
}

// The host of a subject. It is parsed only if some ACL names a range.
struct Origin {
  Origin(const metadata::AclIndex& acls, const Subject& subject)
      : host(subject.host), address(acls.by_range().empty() ? std::nullopt : parse_origin(host)) {}

  static std::optional<AddressRange> parse_origin(std::string_view text) {
    return text.contains('/') ? AddressRange::parse(text) : AddressRange::of_address(text);
  }

  bool is_named_by(const metadata::IndexedAcl& acl) const {
    if (acl.range) return address && acl.range->contains(*address);
    return acl.host == host || acl.host == wildcard;
  }

  std::string_view host;
  std::optional<AddressRange> address;
};

// Collects the subject's ACLs from the patterns that cover a resource.
struct Search {
  const metadata::AclIndex& index;
  const Subject& subject;
  AclOperation operation;
  std::int8_t resource_type;
  const AclMap& acls = index.by_resource();
  Origin origin{index, subject};
  bool covered = false;  // by anybody's ACL
  const AclImage* allow = nullptr;
  const AclImage* deny = nullptr;

  void add_literal(std::string_view name) {
    const AclKey pattern{{}, resource_type, literal, name};
    const auto at = acls.lower_bound(pattern);
    if (at != acls.end() && same_pattern(at->first, pattern)) add_pattern(pattern);
  }

  // Each probe finds the next stored name, and the part it shares with `name` needs no probes of its own.
  void add_prefixes_of(std::string_view name) {
    for (std::size_t length = 0; length <= name.size();) {
      const auto at = acls.lower_bound(AclKey{{}, resource_type, prefixed, name.substr(0, length)});
      if (at == acls.end() || at->first.resource_type != resource_type || at->first.pattern_type != prefixed) return;
      const std::string_view stored = at->first.resource_name;
      if (stored > name) return;
      const auto shared = static_cast<std::size_t>(std::ranges::mismatch(stored, name).in1 - stored.begin());
      if (shared == stored.size()) add_pattern({{}, resource_type, prefixed, stored});
      length = shared + 1;
    }
  }

  void add_pattern(const AclKey& pattern) {
    covered = true;
    for (const std::string_view principal : {subject.principal, any_user}) add_principal(pattern, principal, true);
    if (subject.groups == nullptr) return;
    if (subject.groups->are_known()) return add_groups(pattern, subject.groups->principals());
    add_all_group_denials(pattern);
  }

  // Both lists are sorted, so each skips what the other lacks.
  void add_groups(AclKey probe, std::span<const std::string> groups) {
    if (!groups.empty()) add_principal(probe, any_group, subject.groups_grant);
    for (auto own = groups.begin(); own != groups.end();) {
      probe.principal = *own;
      const auto at = acls.lower_bound(probe);
      if (at == acls.end() || !same_pattern(at->first, probe)) return;
      own = std::lower_bound(own, groups.end(), at->first.principal);
      if (own != groups.end() && *own == at->first.principal) add_principal(probe, *own++, subject.groups_grant);
    }
  }

  void add_all_group_denials(AclKey probe) {
    probe.principal = group_prefix;
    for (auto at = acls.lower_bound(probe); at != acls.end(); ++at) {
      const auto& [key, acl] = *at;
      if (!same_pattern(key, probe) || !key.principal.starts_with(group_prefix)) return;
      if (origin.is_named_by(*acl) && !is_allow(*acl) && applies_to(*acl, operation)) deny = acl.get();
    }
  }

  void add_principal(AclKey probe, std::string_view principal, bool may_grant) {
    probe.principal = principal;
    if (origin.address) add_ranges(probe, may_grant && index.ranges_grant());
    for (const std::string_view host : {subject.host, wildcard}) {
      probe.host = host;
      // A range is looked up only as a range.
      if (!origin.address || !host.contains('/')) add_entries(acls, probe, may_grant);
    }
  }

  // Only one range of each prefix length holds the address, so there is a lookup for each length that is in use.
  void add_ranges(AclKey probe, bool may_grant) {
    const AclMap& ranges = index.by_range();
    for (int bits = 0; bits <= origin.address->prefix_bits();) {
      const AddressRange around = origin.address->widened_to(bits);
      probe.host = around.key();
      const auto at = ranges.lower_bound(probe);
      if (at == ranges.end() || !same_pattern(at->first, probe) || at->first.principal != probe.principal) return;
      if (at->first.host == probe.host) add_entries(ranges, probe, may_grant);
      bits = std::max(bits + 1, at->second->range->prefix_bits());
    }
  }

  void add_entries(const AclMap& from, const AclKey& probe, bool may_grant) {
    for (auto at = from.lower_bound(probe); at != from.end(); ++at) {
      const auto& [key, acl] = *at;
      if (!same_pattern(key, probe) || key.principal != probe.principal || key.host != probe.host) return;
      if (applies_to(*acl, operation) && (may_grant || !is_allow(*acl))) (is_allow(*acl) ? allow : deny) = acl.get();
    }
  }
};

// Whether a DENY covers every resource that `granted` covers. The wildcard DENY is the caller's concern.
bool is_overruled(const AclImage& granted, Search search) {
  if (granted.pattern_type == literal) {
    if (granted.resource_name == wildcard) return false;
    search.add_literal(granted.resource_name);
  }
  search.add_prefixes_of(granted.resource_name);
  return search.deny != nullptr;
}

}  // namespace

Uuid Subject::groups_digest() const {
  if (groups == nullptr) return {};
  Uuid digest = groups->digest();
  if (!groups_grant) digest.bytes.back() ^= 1;
  return digest;
}

Decision decide(const Policy& policy, const metadata::AclIndex& acls, const Subject& subject, const Action& action) {
  if (const std::string* super = find_super_principal(policy, subject))
    return {.allowed = true, .super_user = true, .super_principal = *super};
  Search search{acls, subject, action.operation, std::to_underlying(action.resource)};
  search.add_literal(action.name);
  search.add_literal(wildcard);
  search.add_prefixes_of(action.name);
  if (search.deny != nullptr) return {.allowed = false, .acl = search.deny};
  if (search.allow != nullptr) return {.allowed = true, .acl = search.allow};
  return {.allowed = !search.covered && policy.allow_if_no_acl};
}

bool allows_any(const Policy& policy, const metadata::AclIndex& acls, const Subject& subject, AclOperation operation,
                api::AclResource resource) {
  // Kafka probes this very name, which admits super users and allow.everyone.if.no.acl.found.
  if (decide(policy, acls, subject, {operation, resource, "hardcode"}).allowed) return true;
  const std::int8_t type = std::to_underlying(resource);
  Search search{acls, subject, operation, type};
  search.add_literal(wildcard);
  if (search.deny != nullptr) return false;
  const auto groups = granting_groups(subject);
  std::vector<std::string_view> principals{subject.principal, any_user};
  principals.insert(principals.end(), groups.begin(), groups.end());
  if (!groups.empty()) principals.push_back(any_group);
  for (const std::string_view principal : principals) {
    for (auto at = acls.by_principal().lower_bound(AclKey{principal, type}); at != std::default_sentinel; ++at) {
      const metadata::IndexedAcl& acl = *at->second;
      if (acl.principal != principal || acl.resource_type != type) break;
      if (!search.origin.is_named_by(acl) || (acl.range && !acls.ranges_grant())) continue;
      if (is_allow(acl) && names_operation(acl, operation) && !is_overruled(acl, search)) return true;
    }
  }
  return false;
}

}  // namespace highwater::access
