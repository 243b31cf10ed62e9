// How a mirror has a topic's tail cut off; see docs/dev/formats/mirror.md#truncation.
#pragma once

#include <string_view>

namespace highwater::api {

// While the value of `highwater.mirror` ends like this, the topic takes no writes, and that mirror may truncate it.
inline constexpr std::string_view mirror_truncating_suffix = " (truncating)";
inline bool is_truncating_mirror(std::string_view value) { return value.ends_with(mirror_truncating_suffix); }

}  // namespace highwater::api
