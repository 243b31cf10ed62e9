// The value of --keys in `produce` and `consume`.
#pragma once

#include <string>
#include <string_view>

namespace highwater::tools {

// Replaces \t, \n, \r, \xNN and \\, which a shell leaves as they are. Any other backslash stands for itself.
std::string unescape_separator(std::string_view text);

}  // namespace highwater::tools
