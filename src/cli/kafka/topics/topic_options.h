// What kafka-topics can be told.
#pragma once

#include "toolkit/framework/options.h"

namespace highwater::tools {

OptionRules topic_rules();
// Which options need and exclude each other.
Outcome<void> check_topic_options(const Options& options);

// The replicas of each partition, from "1:2,2:3".
using Assignments = std::vector<std::vector<std::int32_t>>;
Outcome<Assignments> parse_assignments(std::string_view text);

}  // namespace highwater::tools
