#include "machines/access/acl_decision.h"

#include <algorithm>
#include <utility>

namespace highwater::access {
namespace {

using api::AclOperation;
using metadata::AclImage;
using metadata::AclKey;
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

// Collects the subject's ACLs from the patterns that cover a resource.
struct Search {
  const AclMap& acls;
  const Subject& subject;
  AclOperation operation;
  std::int8_t resource_type;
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

  void add_pattern(AclKey probe) {
    covered = true;
    for (const std::string_view principal : {subject.principal, any_user}) {
      for (const std::string_view host : {subject.host, wildcard}) {
        probe.principal = principal;
        probe.host = host;
        add_entries(probe);
      }
    }
  }

  void add_entries(const AclKey& probe) {
    for (auto at = acls.lower_bound(probe); at != acls.end(); ++at) {
      const auto& [key, acl] = *at;
      if (!same_pattern(key, probe) || key.principal != probe.principal || key.host != probe.host) return;
      if (applies_to(*acl, operation)) (is_allow(*acl) ? allow : deny) = acl.get();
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

Decision decide(const Policy& policy, const metadata::AclIndex& acls, const Subject& subject, const Action& action) {
  if (policy.super_users.contains(subject.principal)) return {.allowed = true, .super_user = true};
  Search search{acls.by_resource(), subject, action.operation, std::to_underlying(action.resource)};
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
  Search search{acls.by_resource(), subject, operation, type};
  search.add_literal(wildcard);
  if (search.deny != nullptr) return false;
  for (const std::string_view principal : {subject.principal, any_user}) {
    for (auto at = acls.by_principal().lower_bound(AclKey{principal, type}); at != std::default_sentinel; ++at) {
      const AclImage& acl = *at->second;
      if (acl.principal != principal || acl.resource_type != type) break;
      if (acl.host != subject.host && acl.host != wildcard) continue;
      if (is_allow(acl) && names_operation(acl, operation) && !is_overruled(acl, search)) return true;
    }
  }
  return false;
}

}  // namespace highwater::access
