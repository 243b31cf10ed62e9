// The options of kafka-streams-groups.
#pragma once

#include "toolkit/framework/options.h"

namespace highwater::tools {

OptionRules streams_group_rules();
// Which options need and exclude each other.
Outcome<void> check_streams_options(const Options& options);

}  // namespace highwater::tools
