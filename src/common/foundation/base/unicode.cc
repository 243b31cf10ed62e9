#include "common/foundation/base/unicode.h"

#include <unicase.h>
#include <unistr.h>

#include <array>
#include <cstdlib>
#include <memory>

#include "common/foundation/base/check.h"
#include "common/foundation/base/utf8.h"

namespace highwater::unicode {
namespace {

std::string mapped_case(std::string_view text, decltype(&u8_tolower) map) {
  std::size_t size = 0;
  const std::unique_ptr<std::uint8_t, decltype(&std::free)> mapped(
      map(reinterpret_cast<const std::uint8_t*>(text.data()), text.size(), nullptr, nullptr, nullptr, &size),
      &std::free);
  HW_CHECK(mapped != nullptr);
  return {reinterpret_cast<const char*>(mapped.get()), size};
}

}  // namespace

std::string to_lower(std::string_view text) { return mapped_case(text, &u8_tolower); }

std::string to_upper(std::string_view text) { return mapped_case(text, &u8_toupper); }

std::uint32_t lower_letter(std::uint32_t point) { return uc_tolower(point); }

std::u16string to_utf16(std::string_view text) {
  std::u16string units;
  units.reserve(text.size());
  while (!text.empty()) {
    const CodePoint point = first_code_point(text).value_or(CodePoint{0xFFFD, 1});
    std::array<std::uint16_t, 2> pair{};
    const int count = u16_uctomb(pair.data(), point.value, pair.size());
    units += pair[0];
    if (count == 2) units += pair[1];
    text.remove_prefix(point.bytes);
  }
  return units;
}

}  // namespace highwater::unicode
