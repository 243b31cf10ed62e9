// How tools end: what is printed, and the exit status. Kafka: CommandLineUtils.
#pragma once

#include <optional>
#include <string_view>

#include "toolkit/framework/options.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

inline constexpr int success = 0;
inline constexpr int failed = 1;

// A sentence above the options.
int tell_usage(OptionRules rules, std::string_view sentence);
// The text, and under it the same as Java prints an exception.
int tell_thrown(const Refusal& refusal);
// Whichever of the two the refusal is.
int tell_refusal(OptionRules rules, const Refusal& refusal);
// Ends a tool that was called without options, or with --help or --version.
std::optional<int> help_or_version(const Options& options, std::string_view purpose);

}  // namespace highwater::tools
