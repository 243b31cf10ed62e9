#include "common/machines/access/audit_line.h"

#include <fmt/format.h>

#include <utility>

#include "common/foundation/base/utf8.h"
#include "common/protocol/api/acl_names.h"

namespace highwater::access {
namespace {

namespace names = api::acl_names;

constexpr std::size_t logged_bytes_max = 512;

std::string escaped(std::string_view text) {
  return printable(text.substr(0, logged_bytes_max)) + (text.size() > logged_bytes_max ? "..." : "");
}

bool fits_command(std::string_view text) {
  return !text.empty() && text.size() <= logged_bytes_max && printable(text) == text;
}

// The `=` keeps a value that starts with a dash from being read as an option.
std::string option(std::string_view name, std::string_view value) {
  std::string result = fmt::format("--{}{}'", name, value.starts_with('-') ? '=' : ' ');
  for (const char c : value) result += c == '\'' ? "'\\''" : std::string(1, c);
  return result + "'";
}

// DESCRIBE_CONFIGS becomes DescribeConfigs.
std::string pascal_case(std::string_view name) {
  std::string result;
  char previous = '_';
  for (const char c : name) {
    if (c != '_') result += previous == '_' ? c : static_cast<char>(c - 'A' + 'a');
    previous = c;
  }
  return result;
}

std::string resource_option(api::AclResource resource, std::string_view name) {
  switch (resource) {
    case api::AclResource::topic:
      return option("topic", name);
    case api::AclResource::group:
      return option("group", name);
    case api::AclResource::transactional_id:
      return option("transactional-id", name);
    case api::AclResource::delegation_token:
      return option("delegation-token", name);
    case api::AclResource::user:
      return option("user-principal", name);
    case api::AclResource::cluster:
    case api::AclResource::any:
      break;
  }
  return "--cluster";
}

std::string rule_text(const Decision& decision) {
  if (decision.super_user) return "SuperUser";
  if (decision.acl == nullptr) return decision.allowed ? "DefaultAllow" : "DefaultDeny";
  const metadata::AclImage& acl = *decision.acl;
  return fmt::format(
      "MatchingAcl(acl=StandardAcl[resourceType={}, resourceName={}, patternType={}, principal={}, host={}, "
      "operation={}, permissionType={}])",
      names::name_of(names::resources, acl.resource_type), escaped(acl.resource_name),
      names::name_of(names::patterns, acl.pattern_type), escaped(acl.principal), escaped(acl.host),
      names::name_of(names::operations, acl.operation), names::name_of(names::permissions, acl.permission_type));
}

std::string_view group_note(const Subject& subject) {
  if (subject.groups == nullptr) return {};
  if (!subject.groups->are_known()) return ". The user's groups are unknown, so the DENY ACLs of all groups apply";
  return subject.groups_grant
             ? ""
             : ". ALLOW ACLs for groups are ignored while a node of the cluster does not support user groups";
}

std::string remedy(const Subject& subject, const Action& action, const metadata::AclImage* deny) {
  constexpr std::string_view tool = "kafka-acls --bootstrap-server \"$BROKER\" --command-config \"$ADMIN_CONFIG\"";
  if (!fits_command(subject.principal) || !fits_command(action.name)) return {};
  if (deny != nullptr) {
    const bool is_prefix = deny->pattern_type == std::to_underlying(api::AclPattern::prefixed);
    return fmt::format(
        ". To remove this DENY: {} --remove {} {} --operation {} {}{}", tool, option("deny-principal", deny->principal),
        option("deny-host", deny->host), pascal_case(names::name_of(names::operations, deny->operation)),
        resource_option(action.resource, deny->resource_name), is_prefix ? " --resource-pattern-type prefixed" : "");
  }
  // A client must not be able to suggest a wildcard grant. The tool trims blanks.
  const auto is_wild = [](std::string_view text) {
    return text.contains('*') && text.find_first_not_of("* ") == std::string_view::npos;
  };
  if (is_wild(action.name) || is_wild(subject.principal.substr(subject.principal.find(':') + 1))) return {};
  return fmt::format(". To allow it: {} --add {} --operation {} {}", tool, option("allow-principal", subject.principal),
                     pascal_case(names::name_of(names::operations, std::to_underlying(action.operation))),
                     resource_option(action.resource, action.name));
}

}  // namespace

std::string audit_line(const Subject& subject, const Action& action, const Decision& decision,
                       std::string_view request) {
  return fmt::format(
      "Principal = {} is {} operation = {} from host = {} on resource = {}:LITERAL:{} for request = {} with "
      "resourceRefCount = 1 based on rule {}{}{}",
      escaped(subject.principal), decision.allowed ? "Allowed" : "Denied",
      names::name_of(names::operations, std::to_underlying(action.operation)), subject.host,
      pascal_case(names::name_of(names::resources, std::to_underlying(action.resource))), escaped(action.name), request,
      rule_text(decision), decision.allowed ? "" : group_note(subject),
      decision.allowed ? "" : remedy(subject, action, decision.acl));
}

}  // namespace highwater::access
