// The admin calls of kafka-acls, and ACLs in the notation of Apache's tool.
#pragma once

#include <set>
#include <string>

#include "client/admin/acls.h"
#include "toolkit/formats/acl_names.h"
#include "toolkit/framework/session.h"

namespace highwater::tools {

using admin::AclBindings;
using admin::AclRule;
using admin::AclRules;
using admin::AclTarget;

std::string acl_text(const AclTarget& target);
std::string acl_text(const AclRule& rule);

// The ACLs that match any filter; all ACLs if there is no filter.
Outcome<AclBindings> describe_acls(Session& session, const std::set<AclTarget>& filters);
Outcome<void> create_acls(Session& session, const AclTarget& target, const AclRules& rules);
// Empty `rules`: all rules of the matching resources.
Outcome<void> delete_acls(Session& session, const AclTarget& filter, const AclRules& rules);

}  // namespace highwater::tools
