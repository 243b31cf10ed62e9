// A PATCH of the offsets ends a partition's mark. A sink that keeps a copy still needs it to tell what its tables lack,
// so until it stores another one, SinkContext::stored_mark() gives the text of a FormerMark.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/foundation/base/whole_number.h"

namespace highwater::connect {

struct FormerMark {
  std::int64_t start = 0;  // where the sink continues
  std::string mark;

  std::string text() const { return std::to_string(start) + " " + mark; }
  // Nothing for a current mark, which does not begin with a number.
  static std::optional<FormerMark> parse(std::string_view text) {
    const std::size_t blank = text.find(' ');
    const auto start = whole_number<std::int64_t>(text.substr(0, blank));
    if (!start || blank == std::string_view::npos) return std::nullopt;
    return FormerMark{*start, std::string(text.substr(blank + 1))};
  }
};

}  // namespace highwater::connect
