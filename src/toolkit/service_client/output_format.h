// --output, as the short commands have it, for the services' commands. Some of them also have --json.
#pragma once

#include <string>

#include "common/foundation/base/result.h"
#include "toolkit/framework/arguments.h"

namespace highwater::services {

inline constexpr tools::ArgumentRule output_format_rule{"--output", "-o", tools::Takes::text, tools::Need::none,
                                                        "Output format: table or json (default: table)."};

inline Result<void> check_output_format(const tools::Arguments& arguments) {
  const std::string format = arguments.text("--output").value_or("table");
  if (format == "table" || format == "json") return {};
  return failure("--output must be table or json, not '" + format + "'.");
}

inline bool wants_json(const tools::Arguments& arguments) {
  return arguments.has("--json") || arguments.text("--output") == "json";
}

}  // namespace highwater::services
