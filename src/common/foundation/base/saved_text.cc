#include "common/foundation/base/saved_text.h"

#include <cstdint>

#include "common/foundation/base/utf8.h"

namespace highwater {
namespace {

enum class ByteOrder : std::uint8_t { little, big };

std::uint32_t unit_at(std::string_view bytes, std::size_t at, ByteOrder order) {
  const std::uint32_t first = static_cast<std::uint8_t>(bytes[at]);
  const std::uint32_t second = static_cast<std::uint8_t>(bytes[at + 1]);
  return order == ByteOrder::little ? first | second << 8U : first << 8U | second;
}

Result<SavedText> decode_utf16(std::string_view bytes, ByteOrder order) {
  const auto broken = [] { return failure("its text is invalid UTF-16: save the file as UTF-8"); };
  if (bytes.size() % 2 != 0) return broken();
  SavedText saved{{}, true};
  saved.text.reserve(bytes.size() / 2);
  for (std::size_t at = 0; at < bytes.size(); at += 2) {
    std::uint32_t point = unit_at(bytes, at, order);
    if (point >= 0xDC00 && point < 0xE000) return broken();
    if (point >= 0xD800 && point < 0xDC00) {
      at += 2;
      const std::uint32_t low = at < bytes.size() ? unit_at(bytes, at, order) : 0;
      if (low < 0xDC00 || low >= 0xE000) return broken();
      point = 0x10000 + ((point - 0xD800) << 10U) + (low - 0xDC00);
    }
    append_utf8(saved.text, point);
  }
  return saved;
}

}  // namespace

Result<SavedText> decode_saved_text(std::string_view bytes) {
  constexpr std::string_view utf8_mark = "\xEF\xBB\xBF", little_mark = "\xFF\xFE", big_mark = "\xFE\xFF";
  if (bytes.starts_with(utf8_mark)) {
    bytes.remove_prefix(utf8_mark.size());
    if (!is_utf8(bytes))
      return failure("it has a UTF-8 byte-order mark, but is not valid UTF-8: save the file as UTF-8");
    return SavedText{std::string(bytes), true};
  }
  if (bytes.starts_with(little_mark)) return decode_utf16(bytes.substr(2), ByteOrder::little);
  if (bytes.starts_with(big_mark)) return decode_utf16(bytes.substr(2), ByteOrder::big);
  if (bytes.size() >= 2 && bytes[0] != '\0' && bytes[1] == '\0') return decode_utf16(bytes, ByteOrder::little);
  if (bytes.size() >= 2 && bytes[0] == '\0' && bytes[1] != '\0') return decode_utf16(bytes, ByteOrder::big);
  return SavedText{std::string(bytes), false};
}

}  // namespace highwater
