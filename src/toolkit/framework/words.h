// Texts in pieces, and what a list holds.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "common/foundation/base/text.h"

namespace highwater::tools {

// As Java's String.split: empty pieces at the end are dropped, an empty text is one empty piece.
inline std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> pieces;
  for (std::size_t begin = 0; begin <= text.size();) {
    const std::size_t end = std::min(text.find(separator, begin), text.size());
    pieces.push_back(text.substr(begin, end - begin));
    begin = end + 1;
  }
  while (pieces.size() > 1 && pieces.back().empty()) pieces.pop_back();
  return pieces;
}

template <class Values, class Value>
bool holds(const Values& values, const Value& value) {
  return std::ranges::find(values, value) != std::ranges::end(values);
}

}  // namespace highwater::tools
