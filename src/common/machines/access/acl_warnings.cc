#include "common/machines/access/acl_warnings.h"

#include <fmt/core.h>

#include <algorithm>

#include "common/machines/access/acl_decision.h"
#include "common/machines/metadata/groups_feature.h"

namespace highwater::access {
namespace {

bool looks_like_java_address(std::string_view host) {
  const auto has_only = [host](std::string_view allowed) { return host.find_first_not_of(allowed) == host.npos; };
  if (std::ranges::count(host, '.') == 3) return has_only("0123456789.");
  return std::ranges::count(host, ':') == 7 && !host.contains("::") &&
         (host.contains('%') || has_only("0123456789abcdef:"));
}

}  // namespace

std::string acl_warning(std::string_view principal, std::string_view host, api::AclPermission permission,
                        const GroupUse& groups, RangeUse ranges) {
  const bool is_group = principal.starts_with(group_prefix);
  if (!is_group && !principal.starts_with("User:"))
    return "it matches nobody, because a principal must begin with User: or Group:";
  const bool is_range = metadata::AddressRange::parse(host).has_value();
  if (host != wildcard && !is_range && (host.contains('/') || !looks_like_java_address(host)))
    return "it matches nobody, because a host must be *, a range such as 10.0.0.0/8, or one full address, such as "
           "10.0.0.7 or 0:0:0:0:0:0:0:1";
  if (is_range && ranges == RangeUse::none)
    return "it matches nobody, because this cluster's release does not support address ranges";
  if (is_range && ranges == RangeUse::denials && permission == api::AclPermission::allow)
    return "it grants nothing until metadata.version is 4.4-IV1, because its host is an address range";
  if (!is_group) return {};
  if (!groups.has_source)
    return "it matches nobody, because no user has groups; set ldap.group.search.base or "
           "highwater.oauthbearer.groups.claim.name";
  if (groups.node_without_groups == no_node) return {};
  if (permission == api::AclPermission::deny)
    return fmt::format("node {} does not enforce it, because that node does not support user groups",
                       groups.node_without_groups);
  return fmt::format("it grants nothing until node {}, which does not support user groups, is upgraded or unregistered",
                     groups.node_without_groups);
}

NodeId find_node_without_groups(const metadata::MetadataImage& image, std::span<const NodeId> voters, NodeId self) {
  const std::string feature(metadata::groups_feature);
  for (const auto& [id, broker] : image.brokers())
    if (id != self && !broker.features.contains(feature)) return id;
  for (const auto& [id, controller] : image.controllers())
    if (id != self && !controller.features.contains(feature) && (voters.empty() || std::ranges::count(voters, id) > 0))
      return id;
  return no_node;
}

}  // namespace highwater::access
