// Text that somebody stored, on its way to a terminal.
#pragma once

#include <string>
#include <string_view>

namespace highwater::tools {

// The same as printable().
std::string shown(std::string_view text);

}  // namespace highwater::tools
