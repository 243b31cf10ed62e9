// Text that somebody stored, on its way to a terminal.
#pragma once

#include <string>
#include <string_view>

namespace highwater::tools {

// Without what a terminal would obey: a line end is \n, an escape \x1b.
std::string shown(std::string_view text);

}  // namespace highwater::tools
