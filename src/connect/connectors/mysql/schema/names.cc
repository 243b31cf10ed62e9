#include "connect/connectors/mysql/schema/names.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "common/foundation/base/unicode.h"
#include "common/foundation/base/utf8.h"
#include "connect/connectors/mysql/schema/table.h"

namespace highwater::connect::mysql_schema {
namespace {

// Removes the first character and returns it in lower case. A byte that is not UTF-8 counts as Latin-1.
std::uint32_t take_lower(std::string_view& text) {
  const auto first = static_cast<unsigned char>(text.front());
  const std::optional<CodePoint> point = first < 0x80 ? std::nullopt : first_code_point(text);
  text.remove_prefix(point ? point->bytes : 1);
  if (!point) return first >= 'A' && first <= 'Z' ? first + 32U : first;
  return unicode::lower_letter(point->value);
}

}  // namespace

std::string lower_case(std::string_view name) {
  std::string lower;
  while (!name.empty()) append_utf8(lower, take_lower(name));
  return lower;
}

bool same_name(std::string_view left, std::string_view right) {
  while (!left.empty() && !right.empty()) {
    if (take_lower(left) != take_lower(right)) return false;
  }
  return left.empty() && right.empty();
}

std::optional<std::size_t> Table::find(std::string_view column) const {
  const auto found = std::ranges::find_if(columns, [&](const Column& one) { return same_name(one.name, column); });
  if (found == columns.end()) return std::nullopt;
  return static_cast<std::size_t>(found - columns.begin());
}

}  // namespace highwater::connect::mysql_schema
