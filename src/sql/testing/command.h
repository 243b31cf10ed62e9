// `highwater sql test FILE...`
#pragma once

#include <span>
#include <string>

namespace highwater::sql {

// `words` follow "test". Prints one line per case, and returns 0 if all passed.
int test_command(std::span<const std::string> words);

}  // namespace highwater::sql
