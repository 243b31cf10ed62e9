#include "cli/record_io/input_text.h"

#include <cstdint>
#include <utility>

#include "common/foundation/base/saved_text.h"
#include "common/foundation/base/try.h"

namespace highwater::tools {
namespace {

constexpr std::string_view utf8_mark = "\xEF\xBB\xBF", little_mark = "\xFF\xFE", big_mark = "\xFE\xFF";
constexpr std::string_view utf32_little_mark("\xFF\xFE\0\0", 4), utf32_big_mark("\0\0\xFE\xFF", 4);
constexpr std::size_t sample_bytes = 8;

std::size_t high_byte_of(std::string_view mark) { return mark == little_mark ? 1 : 0; }

bool is_latin_utf16(std::string_view bytes, std::string_view mark) {
  for (std::size_t at = 0; at < bytes.size(); ++at) {
    const auto byte = static_cast<std::uint8_t>(bytes[at]);
    const bool is_text = byte >= ' ' || byte == '\t' || byte == '\r' || byte == '\n';
    if (at % 2 == high_byte_of(mark) ? byte != 0 : !is_text) return false;
  }
  return true;
}

}  // namespace

Result<void> InputText::detect() {
  const std::string_view start = std::string_view(waiting_).substr(0, sample_bytes);
  for (const std::string_view mark : {utf32_little_mark, utf32_big_mark, utf8_mark, little_mark, big_mark}) {
    if (!has_ended_ && start.size() < mark.size() && mark.starts_with(start)) return {};
    if (!start.starts_with(mark)) continue;
    if (mark.size() == utf32_big_mark.size()) return failure("it is UTF-32: save the file as UTF-8");
    mark_ = mark == utf8_mark ? std::string_view() : mark;
    waiting_.erase(0, mark.size());
    return {};
  }
  for (const std::string_view mark : {little_mark, big_mark}) {
    // An empty line must not wait for the next one.
    if (start == "\n" || !is_latin_utf16(start, mark)) continue;
    if (!has_ended_ && start.size() < sample_bytes) return {};
    if (start.size() < sample_bytes / 2 || start.size() % 2 != 0) continue;
    mark_ = mark;
    return {};
  }
  mark_ = std::string_view();
  return {};
}

Result<std::string> InputText::convert(std::string_view piece) {
  waiting_.append(piece);
  has_ended_ = piece.empty();
  if (!mark_) HW_TRY(detect());
  if (!mark_) return std::string();
  if (mark_->empty()) return std::exchange(waiting_, {});
  std::size_t whole = waiting_.size();
  if (!has_ended_) {
    whole -= whole % 2;
    const bool ends_in_pair =
        whole > 0 && (static_cast<std::uint8_t>(waiting_[whole - 2 + high_byte_of(*mark_)]) & 0xFCU) == 0xD8;
    if (ends_in_pair) whole -= 2;
  }
  HW_ASSIGN(SavedText saved, decode_saved_text(std::string(*mark_).append(waiting_, 0, whole)));
  waiting_.erase(0, whole);
  return std::move(saved.text);
}

}  // namespace highwater::tools
