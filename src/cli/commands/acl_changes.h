// `highwater acl list`, `allow`, `deny` and `delete`, on the rules of kafka-acls.
#pragma once

#include <span>

#include "toolkit/command/target.h"

namespace highwater::tools {

std::span<const ArgumentRule> acl_list_rules();
std::span<const ArgumentRule> acl_add_rules();
std::span<const ArgumentRule> acl_delete_rules();

Outcome<void> list_acl_rules(const Arguments& arguments);
// The command, allow or deny, is the permission.
Outcome<void> add_acl_rules(const Arguments& arguments);
Outcome<void> delete_acl_rules(const Arguments& arguments);

}  // namespace highwater::tools
