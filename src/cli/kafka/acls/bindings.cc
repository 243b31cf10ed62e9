#include "cli/kafka/acls/bindings.h"

#include <fmt/format.h>

#include <utility>

#include "toolkit/framework/shown.h"

namespace highwater::tools {

std::string acl_text(const AclTarget& target) {
  return fmt::format("ResourcePattern(resourceType={}, name={}, patternType={})",
                     acl_resource_name(std::to_underlying(target.resource)), shown(target.name),
                     acl_pattern_name(std::to_underlying(target.pattern)));
}

std::string acl_text(const AclRule& rule) {
  return fmt::format("(principal={}, host={}, operation={}, permissionType={})", shown(rule.principal),
                     shown(rule.host), acl_operation_name(std::to_underlying(rule.operation)),
                     acl_permission_name(std::to_underlying(rule.permission)));
}

Outcome<AclBindings> describe_acls(Session& session, const std::set<AclTarget>& filters) {
  if (filters.empty())
    return in_execution(session.call("describeAcls", admin::describe_acls(session.admin(), std::nullopt)));
  AclBindings bindings;
  for (const AclTarget& filter : filters) {
    auto found = session.call("describeAcls", admin::describe_acls(session.admin(), filter));
    if (!found) return std::unexpected(in_execution(found.error()));
    bindings.merge(*found);
  }
  return bindings;
}

Outcome<void> create_acls(Session& session, const AclTarget& target, const AclRules& rules) {
  return in_execution(session.call("createAcls", admin::create_acls(session.admin(), target, rules)));
}

Outcome<void> delete_acls(Session& session, const AclTarget& filter, const AclRules& rules) {
  return in_execution(session.call("deleteAcls", admin::delete_acls(session.admin(), filter, rules)));
}

}  // namespace highwater::tools
