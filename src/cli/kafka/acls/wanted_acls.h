// What the options of kafka-acls ask for.
#pragma once

#include <set>
#include <string_view>

#include "cli/kafka/acls/bindings.h"
#include "toolkit/framework/options.h"

namespace highwater::tools {

// Resources that the options name: --topic, --group, --cluster and the like. May be none.
Outcome<std::set<AclTarget>> named_targets(const Options& options);
// Of --allow-principal and options like it, without blanks around; refuses what is no "User:name".
Outcome<std::set<std::string>> named_principals(const Options& options, std::string_view option);

// Rules for each resource: those of --operation, or those that --producer and --consumer need. Refuses operations that
// a resource does not have. No rules: no principal was named.
Outcome<AclBindings> wanted_acls(const Options& options);
// The same for --add, which needs patterns that name resources, and principals.
Outcome<AclBindings> acls_to_add(const Options& options);

}  // namespace highwater::tools
