// What kafka-consumer-groups can be told.
#pragma once

#include "toolkit/framework/options.h"

namespace highwater::tools {

OptionRules group_rules();
// Which options need and exclude each other.
Outcome<void> check_group_options(const Options& options);
// Parts of that, which the tools for other kinds of groups have too.
Outcome<void> check_describe(const Options& options);
Outcome<void> check_one_scenario(const Options& options);

}  // namespace highwater::tools
