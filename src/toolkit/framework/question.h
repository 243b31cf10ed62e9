// The question before a change that a person may regret.
#pragma once

#include <string_view>

#include "toolkit/framework/arguments.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

inline constexpr ArgumentRule no_question_rule{"--yes", "-y", Takes::nothing, Need::none,
                                               "Do not ask for confirmation."};

// Succeeds with --yes, or if the user agrees at a terminal. A script without --yes fails.
Outcome<void> require_consent(const Arguments& arguments, std::string_view consequence);

}  // namespace highwater::tools
