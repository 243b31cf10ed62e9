// The difference between two texts, in the unified format of diff(1).
#pragma once

#include <string>
#include <string_view>

namespace highwater::registry {

// The hunks, with three lines of context; empty for equal texts. If thousands of lines differ, the result is correct
// but not minimal.
std::string line_diff(std::string_view before, std::string_view after);

}  // namespace highwater::registry
