// For those who get a topic event only as its text.
#pragma once

#include <string_view>

namespace highwater::client {

inline constexpr std::string_view removed_before_read = "were removed before they were read";

}  // namespace highwater::client
