// The metadata of a sink's own commit, which says how far it has read (docs/dev/formats/connect.md#offsets).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/whole_number.h"

namespace highwater::api {

inline constexpr std::string_view read_tag_prefix = "highwater.read=";

inline std::string read_tag(std::int64_t offset) { return std::string(read_tag_prefix) + std::to_string(offset); }

inline std::optional<std::int64_t> parse_read_tag(std::string_view metadata) {
  if (!metadata.starts_with(read_tag_prefix)) return std::nullopt;
  return whole_number<std::int64_t>(metadata.substr(read_tag_prefix.size()));
}

}  // namespace highwater::api
