// `highwater sql owners` and `highwater sql hand-over`.
#pragma once

#include <span>
#include <string>

namespace highwater::sql {

// `words` begin with one of the two names. Returns the exit status.
int owner_command(std::span<const std::string> words);

}  // namespace highwater::sql
