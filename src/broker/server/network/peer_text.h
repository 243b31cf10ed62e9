// What a peer says is shown in a log only after this: printable(), and cut at shown_text_max.
#pragma once

#include <string>
#include <string_view>

namespace highwater::server {

std::string shown(std::string_view text);

}  // namespace highwater::server
