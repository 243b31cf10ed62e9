#include "common/foundation/base/iso_duration.h"

#include <cmath>

#include "common/foundation/base/whole_number.h"

namespace highwater {

std::optional<std::int64_t> parse_iso_duration(std::string_view text) {
  const auto skip = [&text](std::string_view any_of) {
    const bool found = text.find_first_of(any_of) == 0;
    if (found) text.remove_prefix(1);
    return found;
  };
  const bool is_negative = text.starts_with('-');
  skip("+-");
  if (!skip("Pp") || text.empty()) return std::nullopt;
  bool in_time = false;
  double seconds = 0;
  while (!text.empty()) {
    in_time = in_time || skip("Tt");
    skip("+");
    const std::size_t end = text.find_first_not_of("-.0123456789");
    if (end == std::string_view::npos) return std::nullopt;
    const auto number = whole_number<double>(text.substr(0, end));
    text.remove_prefix(end);
    const int unit = !in_time ? (skip("Dd") ? 86'400 : 0) : skip("Hh") ? 3'600 : skip("Mm") ? 60 : skip("Ss") ? 1 : 0;
    if (!number || unit == 0) return std::nullopt;
    seconds += *number * unit;
    if (std::abs(seconds) * 1000 > 0x1p62) return std::nullopt;
  }
  return std::llround((is_negative ? -seconds : seconds) * 1000);
}

}  // namespace highwater
