// The value of --keys in `produce` and `consume`.
#pragma once

#include <string>
#include <string_view>

namespace highwater::tools {

// Replaces \t, \n, \r, \xN and \xNN, as kcat does. Any other backslash stands for itself.
std::string unescape_separator(std::string_view text);

}  // namespace highwater::tools
