// The question before a change that a person may regret.
#pragma once

#include <string_view>

#include "toolkit/framework/arguments.h"
#include "toolkit/framework/refusal.h"

namespace highwater::tools {

inline constexpr ArgumentRule no_question_rule{"--yes", "-y", Takes::nothing, Need::none,
                                               "Do not ask for confirmation."};

// Asks on stderr and reads the answer from stdin. Fails unless it is yes.
Outcome<void> ask_to_go_ahead(std::string_view consequence);
// Asks only on a terminal and without --yes. Otherwise it prints a warning and succeeds.
Outcome<void> ask_or_warn(const Arguments& arguments, std::string_view consequence);

}  // namespace highwater::tools
